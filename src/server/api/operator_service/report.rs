//! Reads the request of `GetReport`, and makes its responses.

use std::time::Duration;

use futures_util::{Stream, stream};
use postrider_email::filter::{Grouping, Zone};
use postrider_operations::{
    operator::Operator,
    report::{Figures, Report, ReportRequest},
};
use postrider_proto::v1 as pb;
use tonic::Status;

use super::messages::read_filter;
use crate::{
    api::errors::{self, OrStatus as _},
    contract::to_proto,
};

pub(super) fn read_request(request: pb::GetReportRequest) -> Result<ReportRequest, Status> {
    let by = Grouping::parse_all(request.group_by.iter().map(String::as_str));
    let within = request.within.map(Duration::try_from).transpose();
    let zone = if request.time_zone.is_empty() { Ok(Zone::default()) } else { Zone::parse(&request.time_zone) };
    Ok(ReportRequest {
        filter: read_filter("filter", request.filter)?,
        by: by.map_err(|cause| errors::invalid_field("group_by", cause))?,
        within: within.map_err(|_| errors::invalid_field("within", "is below 0"))?,
        zone: zone.map_err(|cause| errors::invalid_field("time_zone", cause))?,
    })
}

/// One response for each part of the list. The next part is read only when the caller has room for its response.
pub(super) fn responses(
    operator: Operator,
    report: Report,
) -> impl Stream<Item = Result<pb::GetReportResponse, Status>> {
    stream::try_unfold((operator, report), |(operator, mut report)| async move {
        if report.is_complete() {
            return Ok(None);
        }
        let emails = operator.continue_report(&mut report).await.or_status()?;
        let response = pb::GetReportResponse {
            emails_counted: report.total.emails,
            counted_back_to: emails.last().map(|email| to_proto::timestamp(email.accepted_at)),
            report: report.is_complete().then(|| complete(&report)),
        };
        Ok(Some((response, (operator, report))))
    })
}

fn complete(report: &Report) -> pb::Report {
    pb::Report {
        rows: report.rows.iter().map(|(groups, figures)| row(groups, figures)).collect(),
        rest: (!report.rest.is_empty()).then(|| row(&[], &report.rest)),
        total: Some(row(&[], &report.total)),
        within: report.within.try_into().ok(),
        notes: [report.warnings(), report.notes()].concat(),
        time_zone: report.zone.name().to_owned(),
        begins_at: report.begins_at.map(to_proto::timestamp),
    }
}

fn row(groups: &[String], figures: &Figures) -> pb::ReportRow {
    let percentile = |percent| figures.delays.percentile(percent)?.try_into().ok();
    pb::ReportRow {
        groups: groups.to_vec(),
        emails: figures.emails,
        pending: figures.pending,
        sent: figures.sent,
        delivered: figures.delivered,
        not_arrived: figures.not_arrived,
        unknown: figures.unknown,
        canceled: figures.canceled,
        bounced: figures.bounced,
        complained: figures.complained,
        by_backup: figures.by_backup,
        in_time: figures.in_time,
        late: figures.late,
        share_in_time: figures.share_in_time(),
        delivery_rate: figures.delivery_rate.share(),
        median_delay: percentile(50),
        p99_delay: percentile(99),
        messages: figures.messages,
        bounce_rate: figures.bounce_rate.share(),
        complaint_rate: figures.complaint_rate.share(),
    }
}
