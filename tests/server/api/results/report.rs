//! Checks the reports of a generated outbox against its statuses and its lists.

use std::time::{Duration, SystemTime};

use postrider_email::{
    delivery::EmailResult as StoredResult,
    filter::{Grouping, Zone},
};
use postrider_operations::report::{Count, Report, ReportRequest};
use postrider_proto::v1::{self as pb, EmailResult};
use postrider_store::{DeliveryFilter, Filter, LastProvider};
use time::OffsetDateTime;

use super::{Outbox, RESULTS, by_id, ids, operator, request, send};

const HOUR: Duration = Duration::from_hours(1);

impl Outbox {
    pub(super) async fn check_reports(&self, seed: u64, max_reports: usize) {
        let all = self.statuses_in_a_batch().await;
        // Six reminders are due in 2, 4, … 12 hours. Every other one is canceled.
        for number in 1..=6 {
            let send_at = Some((SystemTime::now() + 2 * number * HOUR).into());
            let id =
                send(&self.service, pb::SendEmailRequest { send_at, priority: pb::Priority::High.into(), ..request() })
                    .await;
            if number.is_multiple_of(2) {
                let request = pb::CancelMessagesRequest { selection: by_id(&id), dry_run: false };
                operator(&self.service).await.cancel_messages(request).await.unwrap();
            }
        }

        let total = self.report_of(Filter::default(), "client").await.total;
        assert_eq!(total.emails, self.emails, "seed {seed}");
        for (result, stored) in RESULTS {
            let canceled = if result == EmailResult::NotArrived { total.canceled } else { 0 };
            let originals = ids(&all, |email| email.copy_of.is_empty() && email.result() == result);
            assert_eq!(total.get(Count::Result(stored)) + canceled, originals.len() as u64, "seed {seed}, {result:?}");
        }

        let now = OffsetDateTime::now_utc();
        let later = Filter { due_after: Some(now + 3 * HOUR), due_before: Some(now + 11 * HOUR), ..Filter::default() };
        let total = self.report_of(later.clone(), "hour").await.total;
        assert_eq!((total.emails, total.pending, total.canceled, total.late), (4, 2, 2, 0), "seed {seed}");

        let whole = Filter { due_before: Some(now + 24 * HOUR), ..Filter::default() };
        let reports = [
            (later, "hour,priority"),
            (whole.clone(), "tag:organiser-,document-type"),
            (whole.clone(), "provider,recipient-domain"),
            (whole.clone(), "day,sender-domain"),
            (Filter { tag: Some("organiser-a".into()), ..whole.clone() }, "tag,client"),
            (Filter { recipient_domain: Some("bob.example".into()), ..whole.clone() }, "provider"),
            (Filter { provider: Some(LastProvider::named("backup")), ..whole.clone() }, "provider"),
            (Filter { delivery: Some(DeliveryFilter::Bounced), ..whole }, "recipient-domain"),
        ];
        for (filter, by) in reports.into_iter().take(max_reports) {
            self.check_lists(&self.report_of(filter, by).await, &format!("seed {seed}, {by}")).await;
        }
    }

    async fn report_of(&self, filter: Filter, by: &str) -> Report {
        let by = Grouping::parse_all([by]).unwrap();
        // No email may become overdue between the report and its lists.
        let request = ReportRequest { filter, by, within: Some(HOUR), zone: Zone::parse("Asia/Kolkata").unwrap() };
        let mut report = self.service.operator.begin_report(request).await.unwrap();
        while !report.is_complete() {
            self.service.operator.continue_report(&mut report).await.unwrap();
        }
        report
    }

    /// Each count equals the list that it leads to.
    async fn check_lists(&self, report: &Report, name: &str) {
        assert!(!report.rows.is_empty(), "{name}");
        let counts = [Count::Emails, Count::Canceled, Count::Bounced, Count::Complained, Count::ByBackup, Count::Late];
        let counts = Vec::from_iter(counts.into_iter().chain(StoredResult::ALL.map(Count::Result)));
        for (groups, figures) in &report.rows {
            for (index, count) in counts.iter().enumerate().filter(|(_, count)| figures.get(**count) > 0) {
                if let Some(filter) = report.filter_of(groups, *count) {
                    assert_eq!(
                        self.count(filter).await as u64,
                        figures.get(*count),
                        "{name}, {groups:?}, count {index}"
                    );
                }
            }
        }
    }
}
