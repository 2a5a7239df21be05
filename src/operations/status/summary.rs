//! Says in one sentence what has become of a message.

use std::collections::BTreeMap;

use postrider_email::{
    delivery::{DeliveryEvent, DeliveryEventKind, Doubt, Reach, RecipientState, Status, Verdict, text_after_code},
    message::RecipientIndex,
};
use postrider_monitoring::wording;
use postrider_primitives::{named_enum, rfc3339};
use postrider_store::{HistoryEntry, HistoryKind, MessageStatus};

use super::{
    EmailResult, MessageResult, Recipient, is_resolved_failure, possibly_reached, reason::bounce_reason,
    recipient_fates, recipients, was_canceled_for_copy,
};

/// How many characters of a provider's reply the sentence quotes. The history has all of it.
const MAX_REPLY_CHARS: usize = 200;

/// Whether the sentence may contain personal data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disclosure {
    /// The sentence may include addresses and the replies of providers.
    Full,
    /// The sentence includes neither addresses nor replies. This is for clients that have only the scope (permission)
    /// `monitor`.
    Anonymous,
}

named_enum! {
    /// The result for one recipient. The sentence lists results in the order of these variants.
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
    enum RecipientProgress {
        Delivered = "delivered",
        Unreported = "sent without a report",
        Unsubscribed = "unsubscribed",
        Delayed = "delayed",
        Unconfirmed = "possibly sent",
        Complained = "marked as spam",
        Bounced = "bounced",
        Rejected = "rejected",
        Suppressed = "suppressed",
        Open = "not sent",
    }
}

/// Builds the sentence. `waiting_for` describes what an unfinished message is waiting for.
pub(super) fn summary(
    message: &MessageStatus,
    result: &MessageResult,
    waiting_for: &str,
    disclosure: Disclosure,
) -> String {
    let recipients = recipients(message);
    let text = match (message.status, &recipients[..]) {
        (Status::SuccessSent, [only]) => describe_sent_to_one(only, disclosure),
        (Status::SuccessSent, all) => format!("Results for {}", describe_results(message, all, disclosure)),
        _ if is_resolved_failure(message, result) => describe_resolved(result).to_owned(),
        (_, all) => {
            describe_not_sent(message, result, all, waiting_for, disclosure)
                + &describe_reports(message, all, disclosure)
        }
    };
    let mut unmatched = message.delivery_events.iter().filter(|recorded| recorded.recipient_index.is_none());
    let has_unmatched_bounce = unmatched.any(|recorded| recorded.event.kind == DeliveryEventKind::Bounced);
    let bounce = if has_unmatched_bounce { "; a bounce was reported for an unknown recipient" } else { "" };
    format!("{text}{bounce}.")
}

/// Names the copies that decide the result, each in a sentence after a space. The sentences have addresses.
pub fn describe_copies(result: &MessageResult) -> String {
    let sentences = result
        .deciding_copies()
        .map(|copy| format!(" Its copy {} to {} is {}.", copy.id, copy.address.as_str(), copy.fate.as_str()));
    sentences.collect()
}

fn describe_sent_to_one(recipient: &Recipient<'_>, disclosure: Disclosure) -> String {
    let address = disclosure.address(recipient).unwrap_or("the recipient");
    let Some(event) = recipient.delivery else {
        let through = recipient.provider.map(|provider| format!(" through provider {provider}")).unwrap_or_default();
        let confirmed = if recipient.is_confirmed { ", as an operator has confirmed" } else { "" };
        return format!("Sent to {address}{through}{confirmed}; no delivery or bounce has been reported");
    };
    let reply = disclosure.reply(&event.code, &event.detail);
    match event.kind {
        DeliveryEventKind::Delivered => {
            format!("Delivered to {address} at {}", rfc3339::rounded_up(event.at.truncate_to_second()))
        }
        DeliveryEventKind::Delayed => {
            format!("Not delivered to {address} yet: provider {} keeps trying{reply}", event.provider)
        }
        DeliveryEventKind::Bounced => format!("Not delivered to {address}: it bounced{}{reply}", bounce_cause(event)),
        DeliveryEventKind::Complained => format!("Delivered to {address}, who marked it as spam"),
        DeliveryEventKind::Unsubscribed => format!("Delivered to {address}, who then unsubscribed"),
    }
}

fn bounce_cause(event: &DeliveryEvent) -> String {
    let reason = event.bounce.and_then(|bounce| bounce_reason(bounce.reason));
    reason.map(|reason| format!(" because {}", reason.text)).unwrap_or_default()
}

fn describe_resolved(result: &MessageResult) -> &'static str {
    if result.recipients.iter().any(|recipient| recipient.copy.is_some()) {
        "No action is needed, since it was sent again"
    } else {
        "No action is needed, since a provider has reported on it"
    }
}

/// Describes a message that has not been sent, or not to all of its recipients.
fn describe_not_sent(
    message: &MessageStatus,
    result: &MessageResult,
    all: &[Recipient<'_>],
    waiting_for: &str,
    disclosure: Disclosure,
) -> String {
    let reply = last_failure(message, all).map(|(code, detail)| disclosure.reply(code, detail));
    let waiting = wording::waiting(waiting_for);
    let history = message.history();
    let has_server_error = history.recipients().any(|index| history.reach(index) == Reach::Maybe(Doubt::ServerError));
    let mut entries = message.events.iter().filter(|entry| entry.kind != HistoryKind::LateOutcome);
    let is_since_restore = entries.next_back().is_some_and(HistoryEntry::is_restore);
    let ending = if message.status == Status::Expired { "Expired" } else { "Canceled" };
    match (message.status, reply) {
        (Status::Canceled | Status::Expired, _) if has_server_error => {
            format!("{ending} after a server error, so it may have been sent")
        }
        (Status::Canceled | Status::Expired, _) if !history.unconfirmed().is_empty() => {
            format!("{ending}, but it may have been sent")
        }
        (Status::Canceled | Status::Expired, _) if result.result == EmailResult::Unknown => {
            format!("{ending}, but a copy may have been sent")
        }
        (status, reply) if status.is_failed() && has_server_error => {
            format!("Needs {waiting_for}{}; after a server error, it may have been sent", reply.unwrap_or_default())
        }
        // A resend cancels a failed message. That must not hide why it has failed.
        (Status::Canceled, reply) if was_canceled_for_copy(message) => {
            format!("{}{}", describe_failure(message), reply.unwrap_or_default())
        }
        (Status::Canceled, _) => "Canceled before it was sent".to_owned(),
        (Status::Expired, _) => "Expired before it could be sent".to_owned(),
        (Status::InProcess, _) => format!("Being sent: {waiting}"),
        (status, reply) if status.is_failed() => format!("Needs {waiting_for}{}", reply.unwrap_or_default()),
        _ if is_since_restore => format!("It may have been sent: {waiting}"),
        (_, Some(reply)) => format!("The last attempt failed{reply}; {waiting}"),
        (_, None) => format!("Not sent yet: {waiting}"),
    }
}

/// What the status of such a message does not tell about its recipients, after a semicolon; empty if there is nothing.
fn describe_reports(message: &MessageStatus, all: &[Recipient<'_>], disclosure: Disclosure) -> String {
    let progress = RecipientProgress::of_all(message, all);
    match (all, &progress[..]) {
        // A delivery event shows that an attempt with an unknown outcome did reach the provider.
        ([only], [reported]) if only.delivery.is_some() => {
            format!("; a provider has reported it as {}", reported.as_str())
        }
        (_, [first, others @ ..]) if others.iter().any(|other| other != first) => {
            format!("; results for {}", describe_results(message, all, disclosure))
        }
        _ => String::new(),
    }
}

fn describe_failure(message: &MessageStatus) -> String {
    let reason = recipient_fates(message).iter().map(|fate| fate.reason).find(|reason| !reason.is_empty());
    reason.map_or_else(|| "Not sent".to_owned(), |reason| format!("Not sent: {reason}"))
}

/// Returns the code and the text of the last failure. The failure of an open recipient is preferred to that of a
/// rejected recipient.
fn last_failure<'a>(message: &'a MessageStatus, all: &[Recipient<'a>]) -> Option<(&'a str, &'a str)> {
    if all.is_empty() {
        // A message without recipients is an SQL request that could not be parsed.
        let refusal = message.events.first()?;
        return Some((refusal.code.as_deref()?, refusal.detail.as_deref().unwrap_or_default()));
    }
    let verdict = first_verdict(all, RecipientState::Open).or_else(|| first_verdict(all, RecipientState::Rejected))?;
    Some((&verdict.code, &verdict.detail))
}

/// The first verdict of a recipient in that state. Suppressed recipients do not count.
fn first_verdict<'a>(recipients: &[Recipient<'a>], state: RecipientState) -> Option<&'a Verdict> {
    let mut candidates = recipients.iter().filter(|recipient| recipient.state == state && !recipient.is_suppressed());
    candidates.find_map(|recipient| recipient.verdict)
}

/// Counts the recipients by their progress, as in "3 recipients: 2 delivered, 1 bounced (ada@example.org)". A recipient
/// is named if it is the only one with a bad result of its kind.
fn describe_results(message: &MessageStatus, all: &[Recipient<'_>], disclosure: Disclosure) -> String {
    let mut groups: BTreeMap<RecipientProgress, Vec<&Recipient<'_>>> = BTreeMap::new();
    for (recipient, progress) in all.iter().zip(RecipientProgress::of_all(message, all)) {
        groups.entry(progress).or_default().push(recipient);
    }

    let mut parts = Vec::new();
    for (progress, members) in groups {
        let address = match members[..] {
            // `Delayed` and all later variants are bad results.
            [only] if progress >= RecipientProgress::Delayed => disclosure.address(only),
            _ => None,
        };
        let suffix = address.map(|address| format!(" ({address})")).unwrap_or_default();
        parts.push(format!("{} {}{suffix}", members.len(), progress.as_str()));
    }
    format!("{} recipients: {}", all.len(), parts.join(", "))
}

impl RecipientProgress {
    fn of_all(message: &MessageStatus, all: &[Recipient<'_>]) -> Vec<Self> {
        let possibly_reached = possibly_reached(message);
        let progress = all.iter().zip(0..).map(|(recipient, index)| match Self::from_recipient(recipient) {
            Self::Open if possibly_reached.contains(&RecipientIndex(index)) => Self::Unconfirmed,
            progress => progress,
        });
        progress.collect()
    }

    fn from_recipient(recipient: &Recipient<'_>) -> Self {
        match (recipient.delivery.map(|event| event.kind), recipient.state) {
            (Some(DeliveryEventKind::Delivered), _) => Self::Delivered,
            (Some(DeliveryEventKind::Delayed), _) => Self::Delayed,
            (Some(DeliveryEventKind::Bounced), _) => Self::Bounced,
            (Some(DeliveryEventKind::Complained), _) => Self::Complained,
            (Some(DeliveryEventKind::Unsubscribed), _) => Self::Unsubscribed,
            (None, RecipientState::Accepted) => Self::Unreported,
            (None, RecipientState::Rejected) if recipient.is_suppressed() => Self::Suppressed,
            (None, RecipientState::Rejected) => Self::Rejected,
            (None, RecipientState::Open) => Self::Open,
        }
    }
}

impl Disclosure {
    fn address<'a>(self, recipient: &Recipient<'a>) -> Option<&'a str> {
        (self == Self::Full).then(|| recipient.address.as_str())
    }

    /// A provider's code and text in parentheses, after a space; empty if there is nothing to disclose.
    fn reply(self, code: &str, detail: &str) -> String {
        let reply = format!("{code} {}", text_after_code(code, detail));
        let reply = reply.trim();
        if self == Self::Anonymous || reply.is_empty() {
            return String::new();
        }
        format!(" ({})", wording::shorten(reply, MAX_REPLY_CHARS))
    }
}

#[cfg(test)]
pub(super) mod tests;
