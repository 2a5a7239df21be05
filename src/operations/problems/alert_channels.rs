//! Finds the channels on which notices cannot be sent.

use postrider_monitoring::problem::{Problem, ProblemCode, ProblemSubject, Severity};
use postrider_store::{Store, StoreError};

use crate::notice::Channel;

/// Returns a problem for each channel of the settings on which the last notice has failed.
///
/// The failing channel is told of its problem too, so it is retried until it works.
pub(super) async fn find(store: &Store, channels: &[Channel]) -> Result<Vec<Problem>, StoreError> {
    let mut problems = Vec::new();
    if channels.is_empty() {
        return Ok(problems);
    }
    for failing in store.cluster.failing_channels().await? {
        let (way, causes) = match Channel::parse(&failing.channel).filter(|channel| channels.contains(channel)) {
            Some(Channel::Email) => ("by email", "that a provider works, and then `alerts.from` and `alerts.to`"),
            Some(Channel::Webhook) => ("to the webhook", "`alerts.webhook_url` and `alerts.webhook_format`"),
            None => continue,
        };
        let summary = format!("Notices about problems could not be sent {way}");
        let next_step = format!("Check {causes}. `postrider problems --test` sends a test notice.");
        problems.push(Problem {
            subject: ProblemSubject { name: Some(failing.channel), ..ProblemSubject::default() },
            since: Some(failing.since),
            detail: "You may miss other problems.".to_owned(),
            reply: failing.error,
            ..Problem::new(ProblemCode::AlertChannelFailing, Severity::Warning, summary, next_step)
        });
    }
    Ok(problems)
}
