//! Decides which recipients of a message get an exclusive copy, and why the others are skipped.
//!
//! Everything here is pure. `exclusive.rs` reads the facts, and sends the copies. It also has the reasons that concern
//! a whole message, such as that it is sensitive.

use postrider_email::{delivery::ProviderName, message::RecipientIndex};

/// The recipients that may get a copy.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Eligible {
    /// Those that a provider has accepted. No retry goes to them.
    Accepted,
    /// Also those that got nothing. The store cancels a failed first message, so that no retry sends it too.
    Unsent,
    /// Like `Unsent`, even if an operator has canceled the message.
    UnsentOrCanceled,
}

/// Why a message gets no copy.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ResendSkip {
    #[error("the recipient has a copy")]
    AlreadySent,
    #[error("it is reported as delivered")]
    Delivered,
    #[error("it is still on its way to other recipients")]
    Pending,
    /// With the reason why its result is unknown.
    #[error("it may have arrived: {0}")]
    MayHaveArrived(&'static str),
    #[error("no events of deliveries are set up for provider {0}, so it may have arrived")]
    NoEvents(ProviderName),
    #[error("its expire_at has passed")]
    Expired,
    #[error("it is marked as sensitive")]
    Sensitive,
    #[error("no provider has accepted it for the recipient; retry it if it has failed, or send it again by its ID")]
    NotAccepted,
    #[error("it was canceled; to send it anyway, send this one email again")]
    Canceled,
    #[error("its application has canceled it")]
    CanceledByApplication,
    #[error("it has failed, and has further recipients to reach; retry it")]
    NeedsRetry,
    #[error("it may have been sent; retry it if it has failed, or else send it again by its ID to that recipient")]
    MaybeSent,
    #[error("the recipient is on the suppression list")]
    Suppressed,
    #[error("the provider has dropped it, since the recipient has marked an earlier email as spam")]
    Complained,
    #[error("it was retried, canceled, confirmed or erased meanwhile")]
    Changed,
    #[error("it cannot be read")]
    Unreadable,
    /// The text of a [`ResendRefusal`](super::ResendRefusal).
    #[error("{0}")]
    Refused(String),
}

/// What is known about one recipient for whom a copy is requested.
pub(super) struct RecipientFacts {
    pub index: RecipientIndex,
    pub is_delivered: bool,
    /// The skip that follows from the recipient's result, if the caller has asked for that.
    pub skip_by_result: Option<ResendSkip>,
    pub has_copy: bool,
    pub has_complained: bool,
    pub is_accepted: bool,
    pub has_expired: bool,
    pub is_canceled: bool,
    pub is_suppressed: bool,
}

impl RecipientFacts {
    /// The first reason against a copy; `None` if the recipient gets one.
    fn skip(&self, eligible: Eligible) -> Option<ResendSkip> {
        let reasons = [
            self.is_delivered.then_some(ResendSkip::Delivered),
            self.skip_by_result.clone(),
            self.has_copy.then_some(ResendSkip::AlreadySent),
            self.has_complained.then_some(ResendSkip::Complained),
            (eligible == Eligible::Accepted && !self.is_accepted).then_some(ResendSkip::NotAccepted),
            self.has_expired.then_some(ResendSkip::Expired),
            (eligible == Eligible::Unsent && self.is_canceled).then_some(ResendSkip::Canceled),
            self.is_suppressed.then_some(ResendSkip::Suppressed),
        ];
        reasons.into_iter().flatten().next()
    }
}

/// Returns the recipients that get a copy. If there are none, returns why one of them is skipped.
pub(super) fn choose(recipients: &[RecipientFacts], eligible: Eligible) -> Result<Vec<RecipientIndex>, ResendSkip> {
    let allowed = recipients.iter().filter(|recipient| recipient.skip(eligible).is_none());
    let allowed: Vec<_> = allowed.map(|recipient| recipient.index).collect();
    if !allowed.is_empty() {
        return Ok(allowed);
    }
    // One recipient's result would not explain why the others get no copy, so any other reason comes first.
    let is_result =
        |skip: &ResendSkip| matches!(skip, ResendSkip::Delivered | ResendSkip::Pending | ResendSkip::MayHaveArrived(_));
    let skips = recipients.iter().filter_map(|recipient| recipient.skip(eligible));
    Err(skips.min_by_key(is_result).unwrap_or(ResendSkip::Delivered))
}

#[cfg(test)]
mod tests {
    use Eligible::{Accepted, Unsent, UnsentOrCanceled};

    use super::*;

    /// Each row has the recipients, who is eligible, and the indexes that get a copy or the skip. A provider has
    /// accepted each recipient that is not `unsent`.
    #[rustfmt::skip]
    const EXAMPLES: &[(&[&str], Eligible, &str)] = &[
        (&["-"],                        Accepted,         "[0]"),
        // Who is eligible matters only for recipients that are unsent or canceled.
        (&["unsent"],                   Accepted,         "NotAccepted"),
        (&["unsent"],                   Unsent,           "[0]"),
        (&["unsent canceled"],          Unsent,           "Canceled"),
        (&["unsent canceled"],          UnsentOrCanceled, "[0]"),
        (&["canceled"],                 Accepted,         "[0]"),
        // Each reason comes before the next.
        (&["delivered pending"],        Unsent,           "Delivered"),
        (&["pending copied"],           Unsent,           "Pending"),
        (&["copied complained"],        Unsent,           "AlreadySent"),
        (&["complained unsent"],        Accepted,         "Complained"),
        (&["unsent expired"],           Accepted,         "NotAccepted"),
        (&["expired canceled"],         Unsent,           "Expired"),
        (&["canceled suppressed"],      Unsent,           "Canceled"),
        (&["canceled suppressed"],      UnsentOrCanceled, "Suppressed"),
        // A skipped recipient keeps no other from its copy.
        (&["delivered", "-", "-"],      Accepted,         "[1, 2]"),
        (&["unsent", "suppressed"],     Unsent,           "[0]"),
        // If nobody is left, the first reason counts that is not just a recipient's result.
        (&["delivered", "suppressed"],  Unsent,           "Suppressed"),
        (&["pending", "copied"],        Unsent,           "AlreadySent"),
        (&["expired", "suppressed"],    Unsent,           "Expired"),
        (&["pending", "delivered"],     Unsent,           "Pending"),
        (&[],                           Unsent,           "Delivered"),
    ];

    fn recipient(index: RecipientIndex, words: &str) -> RecipientFacts {
        let has = |word: &str| words.split(' ').any(|other| other == word);
        RecipientFacts {
            index,
            is_delivered: has("delivered"),
            skip_by_result: has("pending").then_some(ResendSkip::Pending),
            has_copy: has("copied"),
            has_complained: has("complained"),
            is_accepted: !has("unsent"),
            has_expired: has("expired"),
            is_canceled: has("canceled"),
            is_suppressed: has("suppressed"),
        }
    }

    #[test]
    fn each_example_has_its_recipients_or_its_skip() {
        for (described, eligible, expected) in EXAMPLES {
            let recipients = (0..).zip(*described).map(|(index, words)| recipient(RecipientIndex(index), words));
            let chosen = match choose(&Vec::from_iter(recipients), *eligible) {
                Ok(allowed) => format!("{:?}", Vec::from_iter(allowed.iter().map(|index| index.0))),
                Err(skip) => format!("{skip:?}"),
            };
            assert_eq!(chosen, *expected, "{described:?}");
        }
    }
}
