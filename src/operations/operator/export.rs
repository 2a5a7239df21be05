//! Writes a list as CSV for a spreadsheet, a page at a time, with one row for each recipient.

use std::{array, slice, time::Duration};

use postrider_email::message::address_key;
use postrider_monitoring::wording::list_horizon;
use postrider_primitives::boxed;
use postrider_store::{Actor, AuditAction, Filter, ListQuery, PageCursor, RefusedEmail, Summary};
use time::{OffsetDateTime, macros::format_description};
use uuid::Uuid;

use super::{Error, Operator, audit::target};
use crate::{
    formulas::escape_formulas,
    list::{Detail, LONG_PAGE_SIZE, ListRow, ListedRecipient, named_address},
    status::{EmailResult, Fate},
};

/// Without the byte order mark, Excel reads the file in a legacy encoding.
const HEADER: &str = "\u{feff}time_utc,sender,recipient,role,subject,document_type,idempotency_key,fate,reason,provider,message_id,\
     original_idempotency_key,result,tags,copies,last_copy_fate,accepted_by,sent_utc,delivered_utc,provider_message_id\r\n";

const COLUMNS: usize = 20;

/// Whoever writes the file adds this line if it cannot get the rest.
pub const INCOMPLETE_EXPORT: &str = "INCOMPLETE: the export was cut short here. Export the list again.\r\n";

/// The largest page of several messages. It is well below the 4 MiB that gRPC clients accept.
const MAX_PAGE_BYTES: usize = 1 << 20;

/// A caller calculates "the last 7 days" a moment before we do.
const PERIOD_TOLERANCE: time::Duration = time::Duration::MINUTE;

/// The list to export, and where to continue it; `None` stands for its beginning.
#[derive(Clone, Copy)]
pub enum ExportPosition {
    Messages(Option<PageCursor>),
    Refused(Option<Uuid>),
}

/// A part of the file.
pub struct ExportPage {
    pub csv: Vec<u8>,
    /// `None` if the file is complete.
    pub next: Option<ExportPosition>,
}

impl Operator {
    /// Returns the next part of an export. The first has the header, and is recorded in the audit log.
    #[boxed]
    pub async fn export(&self, actor: &Actor, query: &ListQuery, from: ExportPosition) -> Result<ExportPage, Error> {
        let mut size = LONG_PAGE_SIZE;
        let mut page = Box::pin(self.export_page(query, from, size)).await?;
        // Each row repeats the subject, so emails with very many recipients need a smaller page.
        while page.csv.len() > MAX_PAGE_BYTES && size > 1 {
            size /= 2;
            page = Box::pin(self.export_page(query, from, size)).await?;
        }
        if let ExportPosition::Messages(None) | ExportPosition::Refused(None) = from {
            let noun = if matches!(from, ExportPosition::Refused(_)) { "refused emails" } else { "messages" };
            self.record_export(actor, AuditAction::ExportMessages, target::list(query, noun)).await;
            page.csv = [HEADER.as_bytes(), &page.csv].concat();
        }
        Ok(page)
    }

    /// Warns if the filter's period begins before the time for which finished messages are kept. The text is in
    /// lowercase, and has no full stop.
    pub fn retention_warning(&self, filter: &Filter) -> Option<String> {
        let kept = self.settings().retention.finished;
        let complete_from = self.complete_from(filter, kept)?;
        Some(format!("emails from before {} UTC may be missing: {}", time_cell(complete_from), list_horizon(kept)))
    }

    /// The time since which all emails are stored, if they are `kept` so long; `None` if the filter's period is within that.
    pub(crate) fn complete_from(&self, filter: &Filter, kept: Duration) -> Option<OffsetDateTime> {
        let complete_from = self.store.outbox.clock().now() - kept;
        let start = filter.accepted_after.max(filter.due_after);
        start.is_none_or(|start| start + PERIOD_TOLERANCE < complete_from).then_some(complete_from)
    }

    async fn export_page(&self, query: &ListQuery, from: ExportPosition, size: usize) -> Result<ExportPage, Error> {
        let mut writer = csv_writer(Vec::new());
        let next = match from {
            ExportPosition::Messages(from) => {
                let page = self.list_messages(query, Detail::Results, from, Some(size)).await?;
                let rows = page.messages;
                let original_ids = Vec::from_iter(rows.iter().filter_map(|row| row.original));
                let originals = self.store.outbox.summaries(&original_ids).await?;
                for row in &rows {
                    write_message(&mut writer, row, row.original.and_then(|id| originals.get(&id)));
                }
                page.next.map(|next| ExportPosition::Messages(Some(next)))
            }
            ExportPosition::Refused(below) => {
                let (emails, next) = self.refused_emails(query, below, Some(size)).await?;
                emails.iter().for_each(|email| write_refused(&mut writer, email, named_address(query).as_deref()));
                next.map(|next| ExportPosition::Refused(Some(next)))
            }
        };
        Ok(ExportPage { csv: writer.into_inner().expect("a vector grows as needed"), next })
    }
}

fn write_message(writer: &mut csv::Writer<Vec<u8>>, row: &ListRow, original: Option<&Summary>) {
    let summary = &row.summary;
    let origin = row.copy_of().map(|first| format!("a copy of {first}"));
    // The file for one address may be given to that person, so it has no rows of others.
    let is_listed = |(index, _): &(usize, &str)| row.named.is_none_or(|named| named == *index);
    for (index, address) in addresses(&summary.recipients).enumerate().filter(is_listed) {
        let recipient = row.recipients.get(index);
        let own = recipient.map(|recipient| &recipient.own);
        let reason = own.map(|own| own.reason).filter(|reason| !reason.is_empty());
        let copy = recipient.is_some_and(|recipient| recipient.is_sent_again).then_some("sent again");
        let tries = recipient.map(|recipient| &recipient.tries);
        let of_copy = recipient.and_then(|recipient| describe_copy(recipient, address));
        let departure = row.departure(index);
        let left = departure.as_ref();
        let cells: [&str; COLUMNS] = [
            &time_cell(summary.accepted_at),
            &summary.sender,
            address,
            recipient.map_or("", |recipient| recipient.role),
            summary.subject.as_deref().unwrap_or_default(),
            summary.document_type.as_deref().unwrap_or_default(),
            summary.request.idempotency_key.as_deref().unwrap_or_default(),
            own.map(|own| own.fate).or(row.fate).map_or("", Fate::as_str),
            &Vec::from_iter([reason, origin.as_deref(), of_copy.as_deref(), copy].into_iter().flatten()).join("; "),
            own.and_then(|own| own.provider.as_ref()).map_or("", |provider| provider.as_str()),
            &summary.id.to_string(),
            original.and_then(|original| original.request.idempotency_key.as_deref()).unwrap_or_default(),
            recipient
                .map(|recipient| recipient.result)
                .or(row.headline().map(|headline| headline.result))
                .map_or("", EmailResult::as_str),
            &summary.tags.join(", "),
            &tries.map(|tries| tries.count.to_string()).unwrap_or_default(),
            tries.and_then(|tries| tries.last.as_ref()).map_or("", |copy| copy.fate.as_str()),
            left.and_then(|left| left.provider.as_ref()).map_or("", |provider| provider.as_str()),
            &left.map(|left| time_cell(left.began_at)).unwrap_or_default(),
            &left.and_then(|left| left.delivered_at).map(time_cell).unwrap_or_default(),
            left.and_then(|left| left.provider_message_id.as_deref()).unwrap_or_default(),
        ];
        write_row(writer, cells);
    }
}

/// What the row of the deciding copy would add: its address if that differs, and its reason.
fn describe_copy(recipient: &ListedRecipient, address: &str) -> Option<String> {
    let to = recipient.deciding_copy.as_ref()?.address.as_str();
    match (to == address, recipient.reason) {
        (true, "") => None,
        (true, reason) => Some(format!("its copy: {reason}")),
        (false, "") => Some(format!("its copy went to {to}")),
        (false, reason) => Some(format!("its copy to {to}: {reason}")),
    }
}

/// The message ID is that under which the email was accepted after all, if it was. Only a message has a result.
fn write_refused(writer: &mut csv::Writer<Vec<u8>>, email: &RefusedEmail, named: Option<&str>) {
    let RefusedEmail { sender, subject, idempotency_key, detail, .. } = email;
    let time = time_cell(email.refused_at);
    let id = email.accepted_as.map(|id| id.to_string()).unwrap_or_default();
    let own = email.recipients.iter().find(|address| named == Some(&address_key(address)));
    for address in addresses(own.map_or(&email.recipients, slice::from_ref)) {
        let cells: [&str; _] = [&time, sender, address, "", subject, "", idempotency_key, "REFUSED", detail, "", &id];
        write_row(writer, array::from_fn(|column| cells.get(column).copied().unwrap_or_default()));
    }
}

/// An email whose recipients could not be read still gets a row.
fn addresses(recipients: &[String]) -> impl Iterator<Item = &str> {
    recipients.iter().map(String::as_str).chain(recipients.is_empty().then_some(""))
}

/// Writes rows of equal length as a whole file for a spreadsheet.
pub fn csv_file(rows: impl IntoIterator<Item = Vec<String>>) -> Vec<u8> {
    let mut writer = csv_writer("\u{feff}".into());
    for row in rows {
        writer
            .write_record(row.iter().map(|cell| as_text(cell)))
            .expect("rows of equal length can be written to a vector");
    }
    writer.into_inner().expect("a vector grows as needed")
}

fn csv_writer(file: Vec<u8>) -> csv::Writer<Vec<u8>> {
    csv::WriterBuilder::new().terminator(csv::Terminator::CRLF).from_writer(file)
}

fn write_row(writer: &mut csv::Writer<Vec<u8>>, cells: [&str; COLUMNS]) {
    writer.write_record(cells.map(as_text)).expect("rows of equal length can be written to a vector");
}

/// Keeps a spreadsheet from running a cell as a formula, and from dropping digits of a key.
fn as_text(cell: &str) -> String {
    const MAX_EXACT_DIGITS: usize = 15;
    let has_leading_zero = cell.len() > 1 && cell.starts_with('0');
    if cell.bytes().all(|byte| byte.is_ascii_digit()) && (has_leading_zero || cell.len() > MAX_EXACT_DIGITS) {
        return format!("'{cell}");
    }
    // A space is no separator here, so that "Invoice - March" stays as it is.
    escape_formulas(cell, |c| c == ';' || c.is_control())
}

/// The form that spreadsheets read as a time.
fn time_cell(time: OffsetDateTime) -> String {
    time.to_utc().format(format_description!("[year]-[month]-[day] [hour]:[minute]:[second]")).unwrap_or_default()
}
