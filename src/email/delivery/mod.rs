//! The delivery state of a message, the outcomes of its attempts, and the function that decides what happens next.
//!
//! Everything here is pure: no clock, no database, no provider.

/// Defines an enum whose values have names for SQL, logs, metrics and the command line.
#[macro_export]
macro_rules! named_enum {
    (
        $(#[$attribute:meta])*
        $vis:vis enum $type:ident { $($(#[$value_attribute:meta])* $value:ident = $name:literal,)* }
    ) => {
        $(#[$attribute])*
        $vis enum $type {
            $($(#[$value_attribute])* $value,)*
        }

        impl $type {
            /// All values, in the order of their definition.
            $vis const ALL: [Self; [$($name),*].len()] = [$(Self::$value),*];

            /// The name used in SQL, logs, metrics and on the command line.
            $vis fn as_str(self) -> &'static str {
                match self {
                    $(Self::$value => $name,)*
                }
            }

            /// The value with that name.
            #[allow(dead_code, reason = "some enums are only written")]
            $vis fn parse(name: &str) -> Option<Self> {
                Self::ALL.into_iter().find(|value| value.as_str() == name)
            }
        }
    };
}
pub use named_enum;

mod cause;
mod check;
mod events;
mod lane;
mod mailbox_deferral;
mod outcome;
mod quick_retry;
mod recipient;
mod retry;
mod round;
mod skip_reason;
mod status;
mod status_event;
mod suppression;
mod transition;

pub use cause::{HealthCause, ReplyClass};
pub use check::{
    Check, CheckStep, DomainCoverage, NoticeEmail, ProviderRequest, SenderDomains, StepResult, TEST_CLIENT,
    TestAddresses, TestEmail, TestEmailKind, ValidatedSenders, is_sender_lacking,
};
pub use events::{
    Bounce, BounceReason, DeliveryEvent, DeliveryEventKind, EventCause, IncomingEvent, RecordedEvent,
    SuppressionReason, latest_event,
};
pub use lane::{Lane, LaneId};
pub use mailbox_deferral::is_mailbox_deferral;
pub use outcome::{
    Outcome, OutcomeClass, OutcomeScope, ProviderName, ProviderSignal, Verdict, one_line, text_after_code,
};
pub use postrider_config::Growth;
pub use recipient::{RecipientState, RecordedVerdict, latest_verdicts};
pub use retry::RetryPolicy;
pub use round::{
    Attempt, BlockReason, DemotionKey, DemotionWait, LimitDemand, Round, Skip, SkipEnd, unknown_since, wait_end,
};
pub use skip_reason::{Refusal, SkipReason, UnavailableReason};
pub use status::Status;
pub use status_event::{RecipientResult, StatusEvent, StatusEventKind, recipient_results};
pub use suppression::{SUPPRESSED, SuppressedRecipients, SuppressionEntry};
pub use transition::{DeliveryState, EndReason, Next, ReclaimDecision, ReclaimFacts, next, reclaim, uses_up_round};
