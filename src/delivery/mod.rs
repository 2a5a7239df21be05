//! The delivery state of a message, the outcomes of its attempts, and the function that decides what happens next.
//!
//! Everything here is pure: no clock, no database, no provider.

/// Defines an enum whose values have names for SQL, logs, metrics and the command line.
macro_rules! named_enum {
    ($(#[$attribute:meta])* pub enum $type:ident { $($(#[$of_value:meta])* $value:ident = $name:literal,)* }) => {
        $(#[$attribute])*
        pub enum $type {
            $($(#[$of_value])* $value,)*
        }

        impl $type {
            /// All values, in the order of their definition.
            pub const ALL: [Self; [$($name),*].len()] = [$(Self::$value),*];

            /// The name used in SQL, logs, metrics and on the command line.
            pub fn as_str(self) -> &'static str {
                match self {
                    $(Self::$value => $name,)*
                }
            }

            /// The value with that name.
            pub fn parse(name: &str) -> Option<Self> {
                Self::ALL.into_iter().find(|value| value.as_str() == name)
            }
        }
    };
}
pub(crate) use named_enum;

mod cause;
mod check;
mod events;
mod outcome;
mod recipient;
mod retry;
mod round;
mod status;
mod status_event;
mod suppression;
mod transition;

pub use crate::config::Growth;
pub use cause::HealthCause;
pub use check::{Check, CheckStep, NoticeEmail, ProviderRequest, StepResult, TestAddresses};
pub use events::{
    Bounce, BounceReason, DeliveryEvent, DeliveryEventKind, EventCause, IncomingEvent, RecordedEvent,
    SuppressionReason, latest_event,
};
pub use outcome::{
    Outcome, OutcomeClass, OutcomeScope, ProviderName, ProviderSignal, Verdict, one_line, text_after_code,
};
pub use recipient::{RecipientState, RecordedVerdict, latest_verdicts};
pub use retry::{Deferral, RetryPolicy};
pub use round::{Attempt, BlockReason, Round, Skip, SkipEnd, unknown_since};
pub use status::Status;
pub use status_event::{RecipientResult, StatusEvent, StatusEventKind, recipient_results};
pub use suppression::{SUPPRESSED, SuppressedRecipients, SuppressionEntry};
pub use transition::{DeliveryState, EndReason, Next, ReclaimDecision, ReclaimFacts, next, reclaim};
