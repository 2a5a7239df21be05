//! Finds providers whose emails many recipients mark as spam.

use postrider_monitoring::{
    problem::{AffectedMessages, Problem, ProblemCode, ProblemSubject, Severity},
    wording,
};
use postrider_store::{DeliveryFilter, RecentComplaints, Store, StoreError};

use super::{command, with_delivery};

/// So many different addresses must have complained in a day.
const MIN_RECIPIENTS: i64 = 5;

/// Amazon SES reviews an account at this rate of complaints, and may pause it at 0.5 %.
const COMPLAINT_PERCENT: f64 = 0.1;

pub(super) async fn find(store: &Store) -> Result<Vec<Problem>, StoreError> {
    let complaints = store.suppressions.recent_complaints(MIN_RECIPIENTS).await?;
    Ok(complaints.iter().filter_map(high_complaint_rate).collect())
}

/// Complaints come when emails are read, which can be days later. So they are compared with the busiest day of the
/// week. Otherwise a quiet day after a large mailing would have a high rate.
fn high_complaint_rate(complaints: &RecentComplaints) -> Option<Problem> {
    let RecentComplaints { provider, recipients, busiest_day, since, client } = complaints;
    let percent = 100.0 * *recipients as f64 / *busiest_day.max(recipients) as f64;
    if percent < COMPLAINT_PERCENT {
        return None;
    }
    let mut detail = format!(
        "{} complained in the last day. That is {} % of the recipients on its busiest day of the week. Providers may \
         review or suspend an account from {COMPLAINT_PERCENT} %.",
        wording::count(recipients.unsigned_abs(), "recipient"),
        wording::decimal(percent)
    );
    if let Some(client) = client {
        detail += &format!(" Client {client} has the most complaints.");
    }
    let messages = AffectedMessages::matching(with_delivery(provider, DeliveryFilter::Complained));
    let summary = format!("Many emails of provider {provider} are marked as spam");
    let next_step = format!("Stop the emails that recipients do not want. {} shows them.", command("list", &messages));
    Some(Problem {
        subject: ProblemSubject::provider(provider),
        since: Some(*since),
        detail,
        messages: Some(messages),
        ..Problem::new(ProblemCode::ManyComplaints, Severity::Warning, summary, next_step)
    })
}
