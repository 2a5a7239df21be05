//! Sums up a list of emails in groups. It stores nothing, and `list/` decides about each email, so each count equals a list.

mod delays;
mod figures;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use postrider_email::filter::{Filter, Grouping};
use postrider_monitoring::wording;
use postrider_primitives::boxed;
use postrider_store::{ListQuery, PageCursor};
use time::OffsetDateTime;

pub use self::figures::{Count, CountedEmail, Figures};
use crate::{
    list::{self, Detail, LONG_PAGE_SIZE, ListRow},
    operator::{Error, Operator},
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
}

/// The figures of the emails that have been read so far.
pub struct Report {
    pub by: Vec<Grouping>,
    pub within: Duration,
    /// The key has a value for each grouping.
    pub rows: BTreeMap<Vec<String>, Figures>,
    pub rest: Figures,
    pub total: Figures,
    query: ListQuery,
    /// The time at which emails are judged as overdue.
    now: OffsetDateTime,
    reporting_providers: BTreeSet<String>,
    /// Why the filter may miss emails.
    warning: Option<String>,
    uncompared_subjects: u64,
    next: Option<PageCursor>,
    is_complete: bool,
}

impl Operator {
    /// Returns a report that has no emails yet.
    #[boxed]
    pub async fn begin_report(&self, request: ReportRequest) -> Result<Report, Error> {
        let ReportRequest { mut filter, by, within } = request;
        // Emails get their times from the database, and one that was just accepted must count.
        let now = self.store.outbox.database_time().await?;
        filter.due_before.get_or_insert(now);
        filter.lists_emails_once = true;
        Ok(Report {
            by,
            within: within.unwrap_or(DEFAULT_WITHIN),
            rows: BTreeMap::new(),
            rest: Figures::default(),
            total: Figures::default(),
            now,
            reporting_providers: self.reporting_providers().await?,
            warning: self.filter_hint(&filter).await?.or_else(|| self.retention_warning(&filter)),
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

    /// Says what the figures leave out. Each text is in lowercase, and has no full stop.
    pub fn notes(&self) -> Vec<String> {
        let providers = Vec::from_iter(self.reporting_providers.iter().map(String::as_str)).join(", ");
        let rate = if providers.is_empty() {
            "there is no delivery rate, since no provider reports deliveries".to_owned()
        } else {
            format!("the delivery rate counts only the emails of providers that report deliveries: {providers}")
        };
        let notes = [self.warning.clone(), wording::uncompared_subjects(self.uncompared_subjects), Some(rate)];
        notes.into_iter().flatten().collect()
    }

    /// The filter whose list has the emails of a row, or all of them if `groups` is empty.
    pub fn filter_of(&self, groups: &[String]) -> Filter {
        let mut filter = self.query.filter.clone();
        for (by, value) in self.by.iter().zip(groups) {
            list::narrow_to_group(&mut filter, by, value);
        }
        filter
    }

    fn add(&mut self, row: &ListRow) -> Option<CountedEmail> {
        let email = CountedEmail::new(row, self.within, &self.reporting_providers, self.now)?;
        self.total.add(&email);
        let mut is_in_rest = false;
        for key in self.keys(row) {
            if self.rows.len() < MAX_GROUPS || self.rows.contains_key(&key) {
                self.rows.entry(key).or_default().add(&email);
            } else {
                is_in_rest = true;
            }
        }
        if is_in_rest {
            self.rest.add(&email);
        }
        Some(email)
    }

    /// The keys of the rows that an email counts in.
    fn keys(&self, row: &ListRow) -> Vec<Vec<String>> {
        let mut keys = if self.by.is_empty() { Vec::new() } else { vec![Vec::new()] };
        for by in &self.by {
            let values = row.groups(by);
            let extend =
                |key: Vec<String>| values.iter().map(move |value| [&key[..], std::slice::from_ref(value)].concat());
            keys = keys.into_iter().flat_map(extend).collect();
        }
        keys
    }
}
