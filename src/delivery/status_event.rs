//! Status events: how a message ended, and what had become of each recipient by then.

use time::OffsetDateTime;

use super::{ProviderName, RecipientState, RecordedVerdict, Status, Verdict, latest_verdicts};

/// The maximum number of recipients in one event that keep the provider's text. With more, the event might not fit into
/// a response.
const MAX_DETAILS: usize = 100;

named_enum! {
    /// How a message ended.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum StatusEventKind {
        /// A provider accepted it for at least one recipient.
        Sent = "SENT",
        /// It needs manual action.
        Failed = "FAILED",
        /// Its `expire_at` passed.
        Expired = "EXPIRED",
        /// It was canceled.
        Canceled = "CANCELED",
    }
}

impl StatusEventKind {
    /// The kind of event for a message that ends with that status; `None` for a message that is still to be sent.
    pub fn of(status: Status) -> Option<Self> {
        match status {
            Status::SuccessSent => Some(Self::Sent),
            Status::Expired => Some(Self::Expired),
            Status::Canceled => Some(Self::Canceled),
            _ => status.is_failed().then_some(Self::Failed),
        }
    }
}

/// The event that records the end of a message. A failed message can end again later, so it can have several.
#[derive(Clone)]
pub struct StatusEvent {
    /// How it ended.
    pub kind: StatusEventKind,
    /// Its status at that time.
    pub status: Status,
    /// When it ended, by the database's clock.
    pub at: OffsetDateTime,
    /// The result of each recipient, in the order to, cc, bcc. It is empty once the message is removed.
    pub recipients: Vec<RecipientResult>,
}

/// What had become of a recipient when its message ended.
#[derive(Clone)]
pub struct RecipientResult {
    /// Its address, as it is stored.
    pub address: String,
    /// Whether it was accepted, rejected or neither.
    pub state: RecipientState,
    /// The verdict from which the state follows.
    pub verdict: Option<Verdict>,
    /// The provider that gave it.
    pub provider: Option<ProviderName>,
}

/// The result of each recipient of a message that ended with `status`. `history` has the verdicts up to that end,
/// oldest first. If there are more than 100 recipients, only the first 100 that were not accepted keep the provider's
/// text.
pub fn recipient_results<'a>(
    addresses: Vec<String>,
    status: Status,
    history: impl Iterator<Item = RecordedVerdict<'a>>,
) -> Vec<RecipientResult> {
    let latest = latest_verdicts(addresses.len(), history);
    let (has_many, mut details) = (addresses.len() > MAX_DETAILS, 0..MAX_DETAILS);
    let result = |(address, latest): (String, Option<RecordedVerdict<'_>>)| {
        let state = RecipientState::of(latest.map(|latest| latest.verdict), status);
        let verdict = latest.map(|RecordedVerdict { verdict, .. }| {
            let has_detail = !has_many || (state != RecipientState::Accepted && details.next().is_some());
            Verdict::new(verdict.class, verdict.scope, &verdict.code, if has_detail { &verdict.detail } else { "" })
        });
        RecipientResult { address, state, verdict, provider: latest.and_then(|latest| latest.provider.cloned()) }
    };
    addresses.into_iter().zip(latest).map(result).collect()
}
