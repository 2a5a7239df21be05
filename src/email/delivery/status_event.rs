//! Status events: how a message ended, and what had become of each recipient by then.

use postrider_primitives::named_enum;
use time::OffsetDateTime;

use super::{History, ProviderName, RecipientOutcome, RecipientState, Status, Verdict};

/// An event includes the text of the provider's reply for at most this many recipients. With more, the event might not
/// fit into an API response.
const MAX_RECIPIENTS_WITH_DETAIL: usize = 100;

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
        Canceled = "CANCELED",
    }
}

impl StatusEventKind {
    /// The kind of event for a message that ends with that status; `None` for a message that is still to be sent.
    pub fn from_status(status: Status) -> Option<Self> {
        match status {
            Status::SuccessSent => Some(Self::Sent),
            Status::Expired => Some(Self::Expired),
            Status::Canceled => Some(Self::Canceled),
            _ => status.is_failed().then_some(Self::Failed),
        }
    }
}

/// The event that records the end of a message. A failed message can end again, for example after an operator retries
/// it, so one message can have several such events.
#[derive(Clone)]
pub struct StatusEvent {
    pub kind: StatusEventKind,
    /// The status of the message at that time.
    pub status: Status,
    /// When it ended, by the database's clock.
    pub at: OffsetDateTime,
    /// The result of each recipient, in the order to, cc, bcc. It is empty once the message is removed.
    pub recipients: Vec<RecipientResult>,
}

/// What had become of a recipient when its message ended.
#[derive(Clone)]
pub struct RecipientResult {
    pub address: String,
    pub state: RecipientState,
    /// The verdict from which the state follows.
    pub verdict: Option<Verdict>,
    /// As in [`RecipientOutcome`].
    pub provider: Option<ProviderName>,
}

/// The result of each recipient of a message that ended with `status`, from its history up to that end. If there are
/// more than 100 recipients, the text of the provider's reply is included only for the first 100 that were not accepted.
pub fn recipient_results(addresses: Vec<String>, status: Status, history: History<'_>) -> Vec<RecipientResult> {
    let exceeds_detail_limit = addresses.len() > MAX_RECIPIENTS_WITH_DETAIL;
    let mut details_left = MAX_RECIPIENTS_WITH_DETAIL;

    let mut results = Vec::with_capacity(addresses.len());
    for (address, outcome) in addresses.into_iter().zip(history.outcomes(status)) {
        let RecipientOutcome { state, provider, .. } = outcome;
        let mut result = RecipientResult { address, state, verdict: None, provider: provider.cloned() };
        if let Some(verdict) = outcome.verdict {
            let mut detail = "";
            if details_left > 0 && (!exceeds_detail_limit || state != RecipientState::Accepted) {
                details_left -= 1;
                detail = &verdict.detail;
            }
            result.verdict = Some(Verdict::new(verdict.class, verdict.scope, &verdict.code, detail));
        }
        results.push(result);
    }
    results
}
