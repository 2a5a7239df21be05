//! Words the banner of a waiting message, in the order of a problem's card: the effect, one action, and then details.

use postrider_email::delivery::Status;
use postrider_monitoring::wording;
use postrider_shared_health::registry::ProviderRegistry;
use postrider_store::MessageStatus;
use time::OffsetDateTime;

use super::{ProviderAnswer, ProviderAnswers, WaitCause, provider_answers::last_reply};

/// Why no provider takes a message. No `Debug`, since a reply may have an address.
pub struct Banner {
    /// Each provider with its cause, as in "main is off".
    pub(crate) causes: String,
    pub effect: String,
    pub action: String,
    /// For each provider, the cause in detail and its last reply, which may be empty.
    pub details: Vec<(String, String)>,
}

impl Banner {
    /// `None` unless the message waits for its providers, and for nothing else.
    pub(crate) fn of(message: &MessageStatus, registry: &ProviderRegistry, now: OffsetDateTime) -> Option<Self> {
        let all = ProviderAnswers::new(message, registry, now);
        let answers = &all.answers;
        let is_waiting = matches!(message.status, Status::NotYetSent | Status::RequiredResend) && !message.is_scheduled;
        let has_other_reason =
            message.is_paused || message.is_restored || message.lacks_dispatcher || message.content_fault.is_some();
        let main = answers.iter().min_by_key(|answer| answer.cause);
        let main = main.filter(|_| is_waiting && all.finds_no_provider && !has_other_reason)?;
        let name = &main.provider;
        let action = match main.cause {
            WaitCause::RefusesSender => format!("Verify the sender's address or its domain at {name}."),
            WaitCause::AtLimit => format!("Wait, or raise the limit of {name} if its plan allows that."),
            WaitCause::Off => format!("Turn {name} on when it may send again."),
            WaitCause::Failing | WaitCause::Demoted => format!("Repair {name}; the overview says how."),
            _ => "Wait: Postrider keeps trying.".to_owned(),
        };
        let causes = all
            .all_failing()
            .unwrap_or_else(|| Vec::from_iter(answers.iter().map(ProviderAnswer::brief)).join(", and "));
        let details =
            answers.iter().map(|answer| (wording::capitalized(&answer.text), last_reply(message, &answer.provider)));
        Some(Self { effect: format!("It waits, since {causes}."), causes, action, details: details.collect() })
    }
}
