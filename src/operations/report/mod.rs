//! Sums up a list of emails in groups. It stores nothing, and `list/` decides about each email, so each count equals a list.
//!
//! An email counts with its result and its delay at the provider by which it has left. Each of its messages counts for the
//! rates at the provider that has carried it.

mod delays;
mod figures;

use std::{collections::BTreeMap, time::Duration};

use postrider_email::{
    delivery::ProviderName,
    filter::{Filter, Grouping, Property, Zone},
};
use postrider_monitoring::wording;
use postrider_primitives::boxed;
use postrider_store::{ListQuery, PageCursor};
use time::OffsetDateTime;

pub use self::figures::{Count, CountedEmail, Figures, Rate};
use crate::{
    list::{self, Detail, LONG_PAGE_SIZE, ListRow},
    operator::{Error, Operator, ReportingProviders},
};

/// The emails of further groups are summed up in one row.
const MAX_GROUPS: usize = 10_000;

const DEFAULT_WITHIN: Duration = Duration::from_secs(10);

pub struct ReportRequest {
    /// Without `due_before`, its period ends at the time of the request.
    pub filter: Filter,
    pub by: Vec<Grouping>,
    /// An email is in time if a provider has accepted it at most this long after it was due.
    pub within: Option<Duration>,
    pub zone: Zone,
}

/// The figures of the emails that have been read so far.
pub struct Report {
    pub by: Vec<Grouping>,
    pub within: Duration,
    pub zone: Zone,
    /// Where it begins, if its period was asked to begin before all emails are kept.
    pub begins_at: Option<OffsetDateTime>,
    /// The key has a value for each grouping.
    pub rows: BTreeMap<Vec<String>, Figures>,
    pub rest: Figures,
    pub total: Figures,
    query: ListQuery,
    /// The time at which emails are judged as overdue.
    now: OffsetDateTime,
    reporting: ReportingProviders,
    /// Why it may have fewer emails than its reader expects.
    warnings: Vec<String>,
    uncompared_subjects: u64,
    next: Option<PageCursor>,
    is_complete: bool,
}

impl Operator {
    /// Returns a report that has no emails yet.
    #[boxed]
    pub async fn begin_report(&self, request: ReportRequest) -> Result<Report, Error> {
        let ReportRequest { mut filter, by, within, zone } = request;
        // Emails get their times from the database, and one that was just accepted must count.
        let now = self.store.outbox.database_time().await?;
        filter.due_before.get_or_insert(now);
        filter.lists_emails_once = true;
        let mut warnings = Vec::from_iter(self.filter_hint(&filter).await?);

        // Failed emails are usually kept longer than sent ones, and alone they would look like an outage.
        let retention = self.settings().retention.clone();
        let kept = retention.finished.min(retention.unresolved);
        let begins_at = self.complete_from(&filter, kept);
        if let Some(start) = begins_at {
            filter.due_after = Some(start);
            let setting = if kept == retention.finished { "finished" } else { "unresolved" };
            warnings.push(format!(
                "the report begins at {} ({}), since some emails are kept for only {} (retention.{setting})",
                zone.write(start),
                zone.name(),
                wording::retention(kept)
            ));
        }
        Ok(Report {
            by,
            within: within.unwrap_or(DEFAULT_WITHIN),
            zone,
            begins_at,
            rows: BTreeMap::new(),
            rest: Figures::default(),
            total: Figures::default(),
            now,
            reporting: self.reporting_providers().await?,
            warnings,
            query: ListQuery { filter, search: None },
            uncompared_subjects: 0,
            next: None,
            is_complete: false,
        })
    }

    /// Adds the next part of the list to a report, and returns those emails, newest first.
    #[boxed]
    pub async fn continue_report(&self, report: &mut Report) -> Result<Vec<CountedEmail>, Error> {
        let page = list::page(&self.store.outbox, &report.query, Detail::Ids, report.next, LONG_PAGE_SIZE).await?;
        (report.next, report.is_complete) = (page.next, page.next.is_none());
        report.uncompared_subjects += page.uncompared_subjects;
        Ok(page.messages.iter().filter_map(|row| report.add(row)).collect())
    }
}

impl Report {
    pub fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// Says which emails the report leaves out. Each text is in lowercase, and has no full stop.
    pub fn warnings(&self) -> Vec<String> {
        self.warnings.iter().cloned().chain(wording::uncompared_subjects(self.uncompared_subjects)).collect()
    }

    /// Says how to read the figures, in the same form.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if self.by.iter().any(|by| by.property.is_time()) {
            notes.push(format!("months, days and hours are in {}", self.zone.name()));
        }
        for (rate, events, providers) in [
            ("delivery rate", "deliveries", &self.reporting.deliveries),
            ("rate of bounces or complaints", "them", &self.reporting.bounces),
        ] {
            let names = Vec::from_iter(providers.iter().map(String::as_str)).join(", ");
            notes.push(if names.is_empty() {
                format!("there is no {rate}, since no provider reports {events}")
            } else {
                format!("a {rate} counts only the messages of providers that report {events}: {names}")
            });
        }
        notes
    }

    /// The filter whose list has the emails of a count in a row, or in the total if `groups` is empty. `None` if no filter
    /// has exactly those.
    pub fn filter_of(&self, groups: &[String], count: Count) -> Option<Filter> {
        let mut filter = count.narrow(&self.query.filter, self.within)?;
        for (by, value) in self.by.iter().zip(groups) {
            if by.property == Property::Provider && matches!(count, Count::Bounced | Count::Complained) {
                filter.carried_by = Some(ProviderName::new(value));
            } else {
                list::narrow_to_group(&mut filter, by, value, &self.zone);
            }
        }
        Some(filter)
    }

    fn add(&mut self, row: &ListRow) -> Option<CountedEmail> {
        let email = CountedEmail::new(row, self.within, self.now)?;
        self.total.add(&email, &self.reporting, |_| true);
        let mut further: Vec<Vec<String>> = Vec::new();
        for key in self.keys(row, &email) {
            if let Some(figures) = self.rows.get_mut(&key) {
                figures.add(&email, &self.reporting, |provider| covers(&self.by, &key, provider));
            } else if self.rows.len() < MAX_GROUPS {
                let mut figures = Figures::default();
                figures.add(&email, &self.reporting, |provider| covers(&self.by, &key, provider));
                self.rows.insert(key, figures);
            } else {
                further.push(key);
            }
        }
        self.rest.add(&email, &self.reporting, |provider| further.iter().any(|key| covers(&self.by, key, provider)));
        Some(email)
    }

    /// The keys of the rows in which an email or one of its messages counts.
    fn keys(&self, row: &ListRow, email: &CountedEmail) -> Vec<Vec<String>> {
        let mut keys = if self.by.is_empty() { Vec::new() } else { vec![Vec::new()] };
        for by in &self.by {
            let values = if by.property == Property::Provider { email.providers() } else { row.groups(by, &self.zone) };
            let extend =
                |key: Vec<String>| values.iter().map(move |value| [&key[..], std::slice::from_ref(value)].concat());
            keys = keys.into_iter().flat_map(extend).collect();
        }
        keys
    }
}

/// Whether the row with this key is about that provider, or about all.
fn covers(by: &[Grouping], key: &[String], provider: &str) -> bool {
    by.iter().zip(key).all(|(by, value)| by.property != Property::Provider || value == provider)
}
