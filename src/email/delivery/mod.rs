//! The delivery state of a message, the outcomes of its attempts, and the function that decides what happens next.
//!
//! [`change`] decides what becomes of a stored message, and [`reach`] whether a recipient has it. Everything here is
//! pure: no clock, no database, no provider.

mod arrival;
mod attribution;
mod cause;
mod change;
mod check;
mod copy_limit;
mod email_result;
mod entry;
mod events;
mod history;
mod lane;
mod mailbox_deferral;
mod outcome;
mod quick_retry;
mod reach;
mod recipient;
mod refusal;
mod report_use;
mod retry;
mod round;
mod settlement;
mod skip_reason;
mod status;
mod status_event;
mod stored;
mod suppression;
mod transition;

pub use cause::{HealthCause, ReplyClass};
pub use change::{Canceler, Event, NEVER_DUE, PartialReports, Reclaim, Retry, Unchanged, confirmable, gives_way};
pub use check::{
    Check, CheckStep, DomainCoverage, NoticeEmail, ProviderRequest, SenderDomains, StepResult, TEST_CLIENT,
    TestAddresses, TestEmail, TestEmailKind, ValidatedSenders, is_sender_lacking,
};
pub use copy_limit::{ChainFacts, CopyLimit, HoldBack, PossibleCopies, PossibleCopy};
pub use email_result::EmailResult;
pub use entry::{CancelCause, HistoryEntry, HistoryKind};
pub use events::{
    Bounce, BounceReason, DeliveryEvent, DeliveryEventKind, EventCause, IncomingEvent, RecordedEvent, SuppressionReason,
};
pub use history::{Handover, History, KEY_REUSED};
pub use lane::{Lane, LaneId};
pub use mailbox_deferral::is_mailbox_deferral;
pub use outcome::{
    Outcome, OutcomeClass, OutcomeScope, ProviderName, ProviderSignal, Verdict, one_line, text_after_code,
};
pub use postrider_config::Growth;
pub use reach::{Carrier, Doubt, Reach};
pub use recipient::{RecipientOutcome, RecipientState};
pub use refusal::refusal;
pub use report_use::ReportUse;
pub use retry::RetryPolicy;
pub use round::{
    Attempt, BlockReason, Conclusion, DemotionKey, DemotionWait, LimitDemand, Round, Skip, SkipEnd, unknown_since,
    wait_end,
};
pub use settlement::{Lease, Settlement};
pub use skip_reason::{Refusal, SkipReason, UnavailableReason};
pub use status::Status;
pub use status_event::{RecipientResult, StatusEvent, StatusEventKind, recipient_results};
pub use stored::{LastAttempt, Row, StoredMessage, WaitReason};
pub use suppression::{SUPPRESSED, SuppressedRecipients, SuppressionEntry};
pub use transition::{DeliveryState, EndReason, Next, ReclaimDecision, ReclaimFacts, next, reclaim, uses_up_round};
