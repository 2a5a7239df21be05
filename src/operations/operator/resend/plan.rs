//! Plans a copy from the first message and its earlier copies: who gets it, and what happens to the first message.

use postrider_email::{
    delivery::{DeliveryEventKind, RecipientState, Status},
    message::{EmailAddress, RecipientIndex},
    policy::Violations,
};
use postrider_store::{CopyKind, CopyLinks, MessageStatus};

use super::exclusive::has_copy;
use crate::status::{self, Recipient};

/// The recipients of a copy, and its consequences.
pub struct ResendPlan {
    pub recipients: Vec<EmailAddress>,
    /// The recipients of the first message that are recorded as having a copy, so that a bulk or automatic resend skips
    /// them. For a copy to another address, this is the recipient whom that address replaces, if there is one.
    pub(crate) covered_recipients: Vec<RecipientIndex>,
    /// Whether the copy goes to an address that is not a recipient of the first message.
    pub(crate) is_to_another_address: bool,
    /// The recipients of the first message that no provider has accepted, or that have bounced.
    pub not_reached: Vec<EmailAddress>,
    /// Whether the first message has failed and the copy takes its place. It is then canceled, so that no retry sends
    /// it too.
    pub cancels_first: bool,
    /// Whether a provider has accepted the first message for some recipient.
    pub(crate) is_partly_sent: bool,
    /// Warnings for the operator. Each warning is a sentence without its full stop.
    pub warnings: Vec<String>,
}

impl ResendPlan {
    /// The plan for all recipients of the message, or for `to` alone.
    pub fn new(first: &MessageStatus, to: Option<&EmailAddress>) -> Self {
        Self::plan(first, to, None, &CopyLinks::default())
    }

    /// The same, in view of the earlier copies. A copy to another address stands in for the recipient `in_place_of`.
    pub(super) fn replacing(
        first: &MessageStatus,
        to: Option<&EmailAddress>,
        in_place_of: Option<&EmailAddress>,
        links: &CopyLinks,
    ) -> Result<Self, Violations> {
        let Some(in_place_of) = in_place_of else { return Ok(Self::plan(first, to, None, links)) };
        let Some(named) = first.recipients.iter().find(|address| is_same_address(address, in_place_of)) else {
            return Err(Violations::one("in_place_of", "is not a recipient of the message"));
        };
        Ok(Self::plan(first, to, Some(named), links))
    }

    fn plan(first: &MessageStatus, to: Option<&EmailAddress>, named: Option<&EmailAddress>, links: &CopyLinks) -> Self {
        let gets_copy = |address: &EmailAddress| to.is_none_or(|to| is_same_address(to, address));
        let is_to_another_address = to.is_some() && !first.recipients.iter().any(gets_copy);
        let (reached, missed): (Vec<_>, Vec<_>) = status::recipients(first).into_iter().partition(was_reached);

        // A recipient is missed if no provider has accepted the email for it, or if the email has bounced. A copy to
        // another address stands in for one recipient: the one that was named, or the only one that was missed, or the
        // message's only recipient.
        let obvious = match (&missed[..], &reached[..]) {
            ([only], _) | ([], [only]) => Some(only.address),
            _ => None,
        };
        let replaced = named.or(obvious).filter(|_| is_to_another_address);

        // Such a copy replaces the first message only if it stands in for the last missed recipient without a copy, and
        // that recipient was rejected. Otherwise it is an extra copy, and the first message still has to be sent.
        let replaces_first = if is_to_another_address {
            let (own, others): (Vec<&Recipient<'_>>, Vec<_>) =
                missed.iter().partition(|recipient| replaced == Some(recipient.address));
            own.first().is_some_and(|recipient| recipient.state == RecipientState::Rejected)
                && others.iter().all(|recipient| is_sent_again(first, recipient.address, links))
        } else {
            missed
                .iter()
                .all(|recipient| gets_copy(recipient.address) || is_sent_again(first, recipient.address, links))
        };
        let indexed = first.recipients.iter().zip((0..).map(RecipientIndex));
        let covered = indexed.filter(|&(address, _)| gets_copy(address) || replaced == Some(address));
        let covered_recipients = covered.map(|(_, index)| index).collect();
        let is_outcome_unknown = first.status == Status::FailedOutcomeUnknown;
        let cancels_first = first.status.is_failed() && !is_outcome_unknown && replaces_first;

        let mut warnings = Vec::new();
        if is_outcome_unknown {
            let text = "the first message may have been sent. It cannot be canceled, and a retry that includes unknown \
                        outcomes sends it too";
            warnings.push(text.to_owned());
        } else if first.status.is_failed() && !cancels_first {
            warnings.push("the first message stays failed, and a retry sends it too".to_owned());
        }
        if let Some(Recipient { address, .. }) = reached.iter().find(|recipient| gets_copy(recipient.address)) {
            let address = address.as_str();
            warnings.push(format!("the email may arrive twice: it was sent to {address} before, and did not bounce"));
        }
        if is_to_another_address && replaced.is_none() && !missed.is_empty() {
            let text = "this is an extra copy, and replaces none of the recipients who got nothing. To correct an \
                        address, select that recipient in the console, or use --in-place-of";
            warnings.push(text.to_owned());
        }
        if let Some(named) = named.filter(|named| !is_to_another_address && !gets_copy(named)) {
            let named = named.as_str();
            warnings
                .push(format!("this copy does not count for {named}, since it goes to one of the other recipients"));
        }
        warnings.extend(history_warning(first));

        Self {
            is_partly_sent: reached.iter().chain(&missed).any(|recipient| recipient.state == RecipientState::Accepted),
            recipients: to.map_or_else(|| first.recipients.clone(), |to| vec![to.clone()]),
            covered_recipients,
            is_to_another_address,
            not_reached: missed.iter().map(|recipient| recipient.address.clone()).collect(),
            cancels_first,
            warnings,
        }
    }

    /// `Single` is a copy that an operator requests for one message. It is refused if a bulk or automatic resend has
    /// sent a recipient a copy already. A `Redirected` copy goes to another address, and is not refused for that.
    pub(super) fn kind(&self) -> CopyKind {
        if self.is_to_another_address { CopyKind::Redirected } else { CopyKind::Single }
    }
}

/// Warns if the message already has a copy, was canceled, or has expired.
fn history_warning(first: &MessageStatus) -> Option<String> {
    if let Some(copy) = first.copies.last() {
        return Some(format!("it was sent again before, as message {copy}"));
    }
    if status::was_canceled(first) {
        return Some("the first message had been canceled".to_owned());
    }
    status::has_expired(first).then(|| "the first message had expired, and may be out of date".to_owned())
}

fn is_sent_again(first: &MessageStatus, recipient: &EmailAddress, links: &CopyLinks) -> bool {
    let mut indexed = first.recipients.iter().zip((0..).map(RecipientIndex));
    indexed.any(|(address, index)| address == recipient && has_copy(first, index, links))
}

fn was_reached(recipient: &Recipient<'_>) -> bool {
    recipient.state == RecipientState::Accepted
        && recipient.delivery.is_none_or(|event| event.kind != DeliveryEventKind::Bounced)
}

fn is_same_address(one: &EmailAddress, other: &EmailAddress) -> bool {
    one.key() == other.key()
}
