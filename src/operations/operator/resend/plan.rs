//! Plans a copy from the first message and its earlier copies: who gets it, and what happens to the first message.

use postrider_email::{
    delivery::{self, DeliveryEvent, Doubt, Reach, Status},
    message::{EmailAddress, MessageId, RecipientIndex},
    policy::Violations,
};
use postrider_intake::CopyRecipients;
use postrider_store::MessageStatus;

use super::{exclusive::may_have_been_sent, skip::ResendSkip};
use crate::status::{self, Copies, Recipient};

/// For whom a copy to another address counts.
pub enum InPlaceOf {
    /// Only a copy to recipients of the message may leave that open.
    Unstated,
    Recipient(EmailAddress),
    /// It is an extra copy.
    Nobody,
}

/// The recipients of a copy, and its consequences.
pub struct ResendPlan {
    /// Where a copy has corrected an address, this is the corrected one.
    pub recipients: Vec<EmailAddress>,
    /// The recipients of the first message that are recorded as having a copy, so that a bulk or automatic resend skips
    /// them. For a copy to another address, this is the recipient whom that address replaces, if there is one.
    pub(crate) covered_recipients: Vec<RecipientIndex>,
    /// The addresses of those recipients.
    pub counts_for: Vec<EmailAddress>,
    /// Whether the copy goes to an address that is not a recipient of the first message.
    pub is_to_another_address: bool,
    /// The recipients of the first message that no provider has accepted, or that have bounced.
    pub not_reached: Vec<EmailAddress>,
    /// Whether the first message has failed and the copy takes its place. It is then canceled, so that no retry sends
    /// it too.
    pub cancels_first: bool,
    /// Why an earlier copy prevents this one.
    pub(crate) conflict: Option<Conflict>,
    /// Warnings for the operator. Each warning is a sentence without its full stop.
    pub warnings: Vec<String>,
}

#[derive(Clone, Copy)]
pub(crate) enum Conflict {
    /// This copy has arrived, may have, or is on its way; `None` if retention has removed it.
    Standing(Option<MessageId>),
    /// The request names an address in whose place this copy went to another one.
    Corrected(MessageId),
}

impl ResendPlan {
    /// The plan for all recipients of the message, or for `to` alone.
    pub fn new(first: &MessageStatus, to: Option<&EmailAddress>) -> Self {
        Self::plan(first, to, &InPlaceOf::Unstated, &Copies::default())
    }

    /// The same, in view of the earlier copies.
    pub(super) fn replacing(
        first: &MessageStatus,
        to: Option<&EmailAddress>,
        in_place_of: &InPlaceOf,
        copies: &Copies,
    ) -> Result<Self, Violations> {
        let cause = match in_place_of {
            InPlaceOf::Recipient(named) if !contains(&first.recipients, named) => "is not a recipient of the message",
            InPlaceOf::Recipient(named)
                if to.is_some_and(|to| to.key() != named.key() && contains(&first.recipients, to)) =>
            {
                "cannot be corrected to another recipient of the message; to send it to that recipient again, leave \
                 out whom it counts for"
            }
            InPlaceOf::Unstated if is_another_address(first, to) => {
                "is needed for a copy to another address: name the recipient whose address it corrects \
                 (--in-place-of), or set extra (--extra) if it counts for nobody"
            }
            _ => return Ok(Self::plan(first, to, in_place_of, copies)),
        };
        Err(Violations::one("in_place_of", cause))
    }

    fn plan(first: &MessageStatus, to: Option<&EmailAddress>, in_place_of: &InPlaceOf, copies: &Copies) -> Self {
        let links = copies.links();
        let asked = to.map_or_else(|| first.recipients.clone(), |to| vec![to.clone()]);
        let is_to_another_address = is_another_address(first, to);
        let persons = match in_place_of {
            _ if !is_to_another_address => asked.clone(),
            InPlaceOf::Recipient(named) => vec![named.clone()],
            InPlaceOf::Nobody | InPlaceOf::Unstated => Vec::new(),
        };
        let indexed = first.recipients.iter().cloned().zip((0..).map(RecipientIndex));
        let (counts_for, covered_recipients): (Vec<_>, Vec<_>) =
            indexed.filter(|(address, _)| contains(&persons, address)).unzip();

        let tries = Vec::from_iter(covered_recipients.iter().map(|index| copies.tries(first, *index)));
        let conflict = match to {
            Some(to) if is_to_another_address => {
                let standing = covered_recipients.iter().find_map(|index| copies.standing_at(first, *index, to));
                standing.map(|copy| Conflict::Standing(Some(copy)))
            }
            _ => tries.iter().find_map(|tries| match (tries.standing(), tries.latest(), to) {
                (Some(standing), ..) => Some(Conflict::Standing(standing.copy.as_ref().map(|copy| copy.id))),
                (_, Some(copy), Some(to)) if copy.address.key() != to.key() => Some(Conflict::Corrected(copy.id)),
                _ => None,
            }),
        };
        let recipients = if to.is_some() { asked } else { tries.into_iter().map(|tries| tries.address).collect() };

        let copied = [links.copied(first.id, first.history()), covered_recipients.clone()].concat();
        let all = status::recipients(first);
        let mut plan = Self {
            recipients,
            cancels_first: delivery::gives_way(first.status, first.history(), &copied),
            covered_recipients,
            counts_for,
            is_to_another_address,
            not_reached: not_reached(first),
            conflict,
            warnings: Vec::new(),
        };
        for (address, corrected) in plan.counts_for.iter().zip(&plan.recipients) {
            if to.is_none() && address.key() != corrected.key() {
                let (address, corrected) = (address.as_str(), corrected.as_str());
                plan.warnings.push(format!("it goes to {corrected}, to which {address} was corrected"));
            }
        }
        plan.warnings.extend(plan.retry_warning(first).map(str::to_owned));
        plan.warnings.extend(plan.recipient_warnings(&all));
        for address in &plan.recipients {
            if let Some(copy) = copies.any_standing_at(first.id, address) {
                let address = address.as_str();
                plan.warnings.push(format!("the email may arrive twice: {address} may have got its copy {copy}"));
            }
        }
        if copies.is_canceled_by_application(first) {
            plan.warnings.push("its application has canceled the email".to_owned());
        }
        plan.warnings.extend(history_warning(first, links.latest_copy(first.id, &plan.covered_recipients)));
        plan
    }

    /// Says what a retry of the first message would do, if it stays failed.
    fn retry_warning(&self, first: &MessageStatus) -> Option<&'static str> {
        if !first.status.is_failed() || self.cancels_first {
            return None;
        }
        Some(if first.status == Status::FailedOutcomeUnknown {
            "the first message may have been sent and stays failed; a retry that includes unknown outcomes sends it too"
        } else if self.counts_for.is_empty() || may_have_been_sent(first, &self.covered_recipients) {
            "the first message stays failed, and a retry sends it too"
        } else {
            "the first message stays failed, and a retry sends it to the recipients without a copy"
        })
    }

    fn recipient_warnings(&self, all: &[Recipient<'_>]) -> Vec<String> {
        let mut warnings = Vec::new();
        let mut with_copy = all.iter().filter(|recipient| contains(&self.recipients, recipient.address));
        if let Some(Recipient { address, .. }) = with_copy.clone().find(|one| !contains(&self.not_reached, one.address))
        {
            let address = address.as_str();
            warnings.push(format!("the email may arrive twice: it was sent to {address} before, and did not bounce"));
        }
        if with_copy.any(|recipient| recipient.delivery.is_some_and(DeliveryEvent::is_dropped_for_complaint)) {
            warnings.push(ResendSkip::Complained.to_string());
        }
        warnings
    }

    /// `is_for_one` says whether the request names an address.
    pub(super) fn copy_recipients(&self, first: &MessageStatus, is_for_one: bool) -> CopyRecipients {
        match &self.recipients[..] {
            [only] if is_for_one || first.recipients != self.recipients => CopyRecipients::Only(only.clone()),
            all if all == first.recipients => CopyRecipients::All,
            all => CopyRecipients::Corrected(all.to_vec()),
        }
    }
}

/// Warns if these recipients already have a copy, or if the message was canceled or has expired.
fn history_warning(first: &MessageStatus, earlier_copy: Option<MessageId>) -> Option<String> {
    if let Some(copy) = earlier_copy {
        return Some(format!("it was sent again before, as message {copy}"));
    }
    if status::was_canceled(first) && !first.history().is_canceled_by_application() {
        return Some("the first message had been canceled".to_owned());
    }
    status::has_expired(first).then(|| "the first message had expired, and may be out of date".to_owned())
}

pub(super) fn is_another_address(first: &MessageStatus, to: Option<&EmailAddress>) -> bool {
    to.is_some_and(|to| !contains(&first.recipients, to))
}

/// The recipients for whom no provider has accepted the email, or whose email has bounced.
fn not_reached(first: &MessageStatus) -> Vec<EmailAddress> {
    let has_it = |index| {
        matches!(first.history().reach(index), Reach::Delivered | Reach::Accepted | Reach::Maybe(Doubt::UnnamedBounce))
    };
    let all = first.recipients.iter().zip(first.history().recipients());
    all.filter(|(_, index)| !has_it(*index)).map(|(address, _)| address.clone()).collect()
}

fn contains(addresses: &[EmailAddress], wanted: &EmailAddress) -> bool {
    let key = wanted.key();
    addresses.iter().any(|address| address.key() == key)
}
