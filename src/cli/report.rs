//! `postrider report`.

use std::{array, time::Duration};

use clap::Args;
use postrider_email::filter::{Grouping, Zone};
use postrider_monitoring::wording;
use postrider_operations::operator::csv_file;
use postrider_proto::v1::{GetReportRequest, MessageFilter, Report, ReportRow};
use serde_json::{Map, Value, json};

use super::{
    CommandError, ExitStatus,
    connection::{ConnectionOptions, OperatorClient},
    duration,
    filter::FilterArgs,
    messages::ListFormat,
    output::{self, Format, FormatArg, cell},
    values::{or_null, time_text, to_date_time},
};

/// The figures of a row: the name of each in CSV and JSON, its heading in the table, and how it is read. Programs may rely
/// on their order, so further ones go to the end.
const COLUMNS: [(&str, &str, ReadFigure); 18] = [
    ("emails", "EMAILS", |row| Figure::Count(row.emails)),
    ("delivered", "DELIVERED", |row| Figure::Count(row.delivered)),
    ("sent", "SENT", |row| Figure::Count(row.sent)),
    ("pending", "PENDING", |row| Figure::Count(row.pending)),
    ("not_arrived", "NOT ARRIVED", |row| Figure::Count(row.not_arrived)),
    ("unknown", "UNKNOWN", |row| Figure::Count(row.unknown)),
    ("canceled", "CANCELED", |row| Figure::Count(row.canceled)),
    ("bounced", "BOUNCED", |row| Figure::Count(row.bounced)),
    ("complained", "COMPLAINED", |row| Figure::Count(row.complained)),
    ("delivery_rate", "DELIVERY RATE", |row| Figure::Share(row.delivery_rate)),
    ("by_backup", "BY BACKUP", |row| Figure::Count(row.by_backup)),
    ("median_seconds", "MEDIAN", |row| Figure::delay(row.median_delay)),
    ("p99_seconds", "P99", |row| Figure::delay(row.p99_delay)),
    ("late", "LATE", |row| Figure::Count(row.late)),
    ("share_in_time", "IN TIME", |row| Figure::Share(row.share_in_time)),
    ("messages", "MESSAGES", |row| Figure::Count(row.messages)),
    ("bounce_rate", "BOUNCE RATE", |row| Figure::Share(row.bounce_rate)),
    ("complaint_rate", "COMPLAINT RATE", |row| Figure::Share(row.complaint_rate)),
];

type ReadFigure = fn(&ReportRow) -> Figure;

enum Figure {
    Count(u64),
    Share(Option<f64>),
    Delay(Option<Duration>),
}

/// Sum up emails: their results, bounces and delays.
///
/// An email counts once, whatever its copies, at the time when it was due. The rates are those of the messages that
/// providers have taken, copies included. A key with only the scope list gets the report of its own client.
#[derive(Debug, Args)]
#[command(
    mut_arg("since", |arg| arg.help("Due since: 1h (ago), 2026-12-24 (in --zone), or RFC 3339").conflicts_with("due_since")),
    mut_arg("before", |arg| arg.help("Due before this time [default: now]").conflicts_with("due_before")),
    after_help = "\
Examples:
  postrider report --since 7d --by tag:organiser-,document-type
  postrider report --since 3h --by hour,provider --priority high --within 10s
  postrider report --since 2026-12-01 --before 2027-01-01 --by day --zone Europe/Berlin --output csv"
)]
pub(super) struct ReportCommand {
    /// What to group by, or two of them with a comma.
    ///
    /// `client`, `tag`, `tag:PREFIX`, `document-type`, `sender-domain`, `recipient-domain`, `provider`, `priority`,
    /// `month`, `day` or `hour`.
    #[arg(long, value_name = "GROUPS")]
    by: Vec<String>,
    /// The time zone, such as Europe/Berlin [default: UTC].
    ///
    /// It is that of months, days and hours, and of the times in options that have no offset.
    #[arg(long, value_name = "NAME")]
    zone: Option<String>,
    /// The longest delay that counts as in time [default: 10s].
    #[arg(long, value_name = "DURATION", value_parser = duration::parser(0..=u64::from(u32::MAX)))]
    within: Option<Duration>,
    /// Output format.
    #[arg(long, short, value_enum, default_value_t, value_name = "FORMAT")]
    output: ListFormat,
    #[command(flatten)]
    filter: FilterArgs,
    #[command(flatten)]
    service: ConnectionOptions,
}

impl ReportCommand {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        self.filter.check_mistakes(&self.service)?;
        let by = Grouping::parse_all(self.by.iter().map(String::as_str));
        let by = by.map_err(|cause| CommandError::Usage(format!("--by: {:?} {cause}", self.by.join(","))))?;
        let by = Vec::from_iter(by.iter().map(Grouping::to_string));
        let zone = self.read_zone()?;
        let given = self.filter.read_in(&zone)?;
        let filter = MessageFilter {
            due_after: given.due_after.or(given.accepted_after),
            due_before: given.due_before.or(given.accepted_before),
            accepted_after: None,
            accepted_before: None,
            includes_due: false,
            ..given
        };
        let within = self.within.and_then(|within| within.try_into().ok());
        let time_zone = zone.name().to_owned();
        let request = GetReportRequest { filter: Some(filter), group_by: by.clone(), within, time_zone };
        let report = self.read(&mut self.filter.connect(&self.service).await?, request, &zone).await;
        output::clear_progress();

        let report = report?;
        // A process of 0.18.0 ignores the zone, and its answer names none.
        if self.zone.is_some() && report.time_zone.is_empty() {
            return Err(CommandError::other("the service does not know --zone: upgrade it first"));
        }
        match self.output {
            ListFormat::Text => output::print_result(&table(&by, &report))?,
            ListFormat::Csv => output::print_file(&csv(&by, &report))?,
            ListFormat::Json => Format { output: FormatArg::Json }.print(&to_json(&by, &report), "")?,
        }
        let within = Figure::delay(report.within).text();
        output::print_note(&format!("in time means accepted by a provider within {within} of being due"))?;
        report.notes.iter().try_for_each(|note| output::print_note(note))?;
        Ok(ExitStatus::Done)
    }

    fn read_zone(&self) -> Result<Zone, CommandError> {
        let Some(name) = &self.zone else { return Ok(Zone::default()) };
        Zone::parse(name).map_err(|cause| CommandError::Usage(format!("--zone: {name:?} {cause}")))
    }

    /// Shows the progress until the report arrives. `--timeout` applies to each step.
    async fn read(
        &self,
        client: &mut OperatorClient,
        request: GetReportRequest,
        zone: &Zone,
    ) -> Result<Report, CommandError> {
        let mut responses = client.get_report(self.service.request(request)).await?.into_inner();
        while let Ok(next) = tokio::time::timeout(self.service.timeout(), responses.message()).await
            && let Some(response) = next?
        {
            if let Some(report) = response.report {
                return Ok(report);
            }
            if let Some(time) = response.counted_back_to.and_then(to_date_time) {
                let emails = wording::count(response.emails_counted, "email");
                output::show_progress(&format!("counted {emails}, back to {}", zone.write(time)));
            }
        }
        Err(CommandError::other("the service has stopped answering before the report was complete"))
    }
}

impl Figure {
    fn delay(delay: Option<prost_types::Duration>) -> Self {
        Self::Delay(delay.and_then(|delay| delay.try_into().ok()))
    }

    fn text(self) -> String {
        match self {
            Self::Count(count) => wording::number(count),
            Self::Share(share) => cell(&share.map(wording::share).unwrap_or_default()),
            Self::Delay(delay) => cell(&delay.map(wording::delay).unwrap_or_default()),
        }
    }

    fn value(self) -> Value {
        match self {
            Self::Count(count) => json!(count),
            Self::Share(share) => json!(share),
            Self::Delay(delay) => json!(delay.map(|delay| delay.as_millis() as f64 / 1e3)),
        }
    }
}

/// The rows of the groups, of the rest and of the total. Each comes with a label for each grouping, or with one.
fn labeled<'a>(by: &[String], report: &'a Report) -> Vec<(Vec<String>, &'a ReportRow)> {
    let label = |value: &String| if value.is_empty() { "(none)".to_owned() } else { value.clone() };
    let groups = report.rows.iter().map(|row| (row.groups.iter().map(label).collect(), row));
    let sums = [("(rest)", &report.rest), ("(total)", &report.total)].into_iter();
    let sums = sums.filter_map(|(name, row)| Some((vec![name.to_owned(); by.len().max(1)], row.as_ref()?)));
    groups.chain(sums).collect()
}

fn table(by: &[String], report: &Report) -> String {
    const WIDTH: usize = COLUMNS.len() + 1;
    let groups = if by.is_empty() { "GROUP".to_owned() } else { by.join(" / ").to_uppercase() };
    let headers: [&str; WIDTH] = array::from_fn(|index| if index == 0 { &groups } else { COLUMNS[index - 1].1 });
    let rows = labeled(by, report).into_iter().map(|(labels, row)| {
        let label = if row.groups.is_empty() { labels[0].clone() } else { labels.join(" / ") };
        array::from_fn(|index| if index == 0 { label.clone() } else { COLUMNS[index - 1].2(row).text() })
    });
    output::table(headers, rows)
}

fn csv(by: &[String], report: &Report) -> Vec<u8> {
    let groups = if by.is_empty() { vec!["group".to_owned()] } else { by.to_vec() };
    let header = Vec::from_iter(groups.into_iter().chain(COLUMNS.map(|(name, ..)| name.to_owned())));
    let rows = labeled(by, report).into_iter().map(|(labels, row)| {
        let figures = COLUMNS.map(|(.., read)| read(row).value());
        let cells = figures.map(|figure| if figure.is_null() { String::new() } else { figure.to_string() });
        labels.into_iter().chain(cells).collect()
    });
    csv_file(std::iter::once(header).chain(rows))
}

fn to_json(by: &[String], report: &Report) -> Value {
    let row = |row: &ReportRow| {
        let figures = COLUMNS.map(|(name, _, read)| (name.to_owned(), read(row).value()));
        Map::from_iter([("groups".to_owned(), json!(row.groups))].into_iter().chain(figures))
    };
    json!({
        "by": by,
        "within_seconds": Figure::delay(report.within).value(),
        "time_zone": or_null(report.time_zone.clone()),
        "begins_at": or_null(time_text(report.begins_at)),
        "rows": Vec::from_iter(report.rows.iter().map(row)),
        "rest": report.rest.as_ref().map(row),
        "total": report.total.as_ref().map(row),
        "notes": report.notes,
    })
}
