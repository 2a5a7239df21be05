//! The reasons for refusing to send a message again, with their error texts.

use std::time::Duration;

use postrider_email::{
    delivery::{SuppressionEntry, SuppressionReason},
    message::{ClientId, MessageId},
    policy::Violations,
};
use postrider_primitives::plural::counted;

/// Why no copy is sent. Only the text of `Suppressed` contains an address. That refusal happens before an audit entry
/// is written, so the address does not reach the audit log.
#[derive(Debug, thiserror::Error)]
pub enum ResendRefusal {
    #[error("another recipient, or a removal from the suppression list, needs the scope operate")]
    NeedsOperate,
    #[error("the content of the message is not stored: it was erased or removed, or its request was invalid")]
    ContentGone,
    #[error("the email is marked as sensitive; only its application can send another one")]
    Sensitive,
    #[error("the message is still on its way, so a copy would arrive as well; wait for it, or cancel it first")]
    StillQueued,
    #[error("a recipient has a copy already, and it has not failed or bounced{}", earlier_copy_hint(*.0))]
    AlreadySent(Option<MessageId>),
    #[error("the recipient has a copy already, at a corrected address; send message {0} again, to either address")]
    Corrected(MessageId),
    #[error("another copy was made meanwhile, which is message {0}")]
    CopiedMeanwhile(MessageId),
    #[error("the message or one of its copies was retried, canceled, confirmed or erased meanwhile; look at it again")]
    Changed,
    #[error("client {0}, which the message belongs to, is not in the settings or lacks the scope send")]
    ClientGone(ClientId),
    #[error("the present settings for client {0} refuse the copy: {list}", list = describe_violations(.1))]
    Policy(ClientId, Violations),
    #[error("{}", describe_suppressions(.0))]
    Suppressed(Vec<SuppressionEntry>),
    #[error("the idempotency_key was used for a copy to other recipients, which is message {0}")]
    KeyReused(MessageId),
    #[error(
        "client {client} has used up its quota of {} a day; it is reset at midnight UTC",
        counted(*.messages_per_day, "message", "messages")
    )]
    QuotaUsedUp { client: ClientId, messages_per_day: u64, retry_after: Duration },
    #[error("too many messages are waiting to be stored; try again later")]
    Overloaded { retry_after: Duration },
}

fn earlier_copy_hint(copy: Option<MessageId>) -> String {
    copy.map(|copy| format!("; to send one more, send message {copy} again")).unwrap_or_default()
}

/// Names only the first violation and counts the rest, because gRPC sends the text in a header.
fn describe_violations(violations: &Violations) -> String {
    let first = violations.listed().first().map(|first| format!("{} {}", first.field, first.description));
    first.unwrap_or_default() + &more_suffix(violations.count())
}

/// Names only one entry and counts the rest, because gRPC sends the text in a header. A complaint comes first, since the
/// operator may go on to remove them all.
fn describe_suppressions(entries: &[SuppressionEntry]) -> String {
    let complaint = entries.iter().find(|entry| entry.reason == SuppressionReason::Complaint);
    let Some(entry) = complaint.or(entries.first()) else { return String::new() };
    let clients = entry.client.as_ref().map_or("all clients".to_owned(), |client| format!("client {client}"));
    let cause = format!("{}, since {}", entry.reason.as_str(), entry.created_at.date());
    format!("{} is on the suppression list for {clients} ({cause}){}", entry.address, more_suffix(entries.len()))
}

fn more_suffix(count: usize) -> String {
    if count > 1 { format!(", and {} more", count - 1) } else { String::new() }
}
