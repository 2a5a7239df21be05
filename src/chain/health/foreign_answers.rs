//! Reports a gateway that answers with JSON of its own. Only a mapping can tell whether it has sent the email.
//!
//! A reload that changes the provider's settings starts afresh, so adding a mapping ends the problem.

use postrider_email::{
    delivery::{HealthCause, Outcome, OutcomeClass, ProviderName},
    message::MessageId,
};
use postrider_monitoring::problem::{Problem, ProblemCode, ProblemSubject, Severity};
use time::{Duration, OffsetDateTime};

/// An answer by the contract ends the problem only this long after the last foreign one. A gateway may use its own JSON
/// only for errors, and these must last until a notice is sent.
const MIN_AGE: Duration = Duration::minutes(15);

/// The problem of a gateway that gets no further email ends after this time. Its probes can be two days apart.
const MAX_AGE: Duration = Duration::days(3);

/// The recent foreign answers of one provider.
#[derive(Default)]
pub(super) struct ForeignAnswers(Option<Seen>);

#[derive(Clone, Copy)]
struct Seen {
    first_at: OffsetDateTime,
    last_at: OffsetDateTime,
    last_message: MessageId,
}

impl ForeignAnswers {
    pub(super) fn record(&mut self, message: MessageId, outcome: &Outcome, now: OffsetDateTime) {
        if outcome.cause == Some(HealthCause::FOREIGN_ANSWER) {
            let first_at = self.0.filter(|seen| now - seen.last_at < MAX_AGE).map_or(now, |seen| seen.first_at);
            self.0 = Some(Seen { first_at, last_at: now, last_message: message });
        } else if outcome.has_class(OutcomeClass::Accepted) {
            self.0.take_if(|seen| now - seen.last_at >= MIN_AGE);
        }
    }

    pub(super) fn problem(&self, name: &ProviderName, now: OffsetDateTime) -> Option<Problem> {
        let seen = self.0.filter(|seen| now - seen.last_at < MAX_AGE)?;
        let summary = format!("Provider {name} answers with JSON that Postrider does not understand");
        let detail = "Its emails may or may not have been sent. Each goes on to a backup, and so may arrive twice. \
                      Without one, or under HOLD, it fails with an unknown outcome.";
        let next_step = format!(
            "Set `providers.{name}.mapping` or `mapping_file` to a mapping whose function `response` reads its answers. \
             A test email prints one to start from."
        );
        Some(Problem {
            subject: ProblemSubject::provider(name.as_str()),
            since: Some(seen.first_at),
            detail: detail.to_owned(),
            example: Some(seen.last_message),
            ..Problem::new(ProblemCode::MappingMissing, Severity::Critical, summary, next_step)
        })
    }
}
