//! Writes a list as CSV for a spreadsheet, a page at a time, with one row for each recipient.

use std::{
    array,
    collections::{BTreeSet, HashMap},
};

use postrider_email::{
    delivery::{DeliveryEventKind, Reach},
    message::{MessageId, RecipientIndex},
};
use postrider_monitoring::wording::list_horizon;
use postrider_primitives::boxed;
use postrider_store::{Actor, AuditAction, Filter, ListQuery, MessageStatus, PageCursor, RefusedEmail, Summary};
use time::{OffsetDateTime, macros::format_description};
use uuid::Uuid;

use super::{Error, Operator, audit::target};
use crate::{
    formulas::escape_formulas,
    list::{Detail, ListRow, ListedRecipient, MAX_ROWS, read_histories},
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
        let mut size = MAX_ROWS;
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
        let complete_from = self.store.outbox.clock().now() - kept;
        if filter.accepted_after.is_some_and(|start| start + PERIOD_TOLERANCE >= complete_from) {
            return None;
        }
        Some(format!("emails from before {} UTC may be missing: {}", time_cell(complete_from), list_horizon(kept)))
    }

    async fn export_page(&self, query: &ListQuery, from: ExportPosition, size: usize) -> Result<ExportPage, Error> {
        let mut writer = csv::WriterBuilder::new().terminator(csv::Terminator::CRLF).from_writer(Vec::new());
        let next = match from {
            ExportPosition::Messages(from) => {
                let page = self.list_messages(query, Detail::Results, from, Some(size)).await?;
                let rows = page.messages;
                let original_ids = Vec::from_iter(rows.iter().filter_map(|row| row.original));
                let originals = self.store.outbox.summaries(&original_ids).await?;
                let copies = self.deciding_copies(&rows).await?;
                for row in &rows {
                    write_message(&mut writer, row, row.original.and_then(|id| originals.get(&id)), &copies);
                }
                page.next.map(|next| ExportPosition::Messages(Some(next)))
            }
            ExportPosition::Refused(below) => {
                let (emails, next) = self.refused_emails(query, below, Some(size)).await?;
                emails.iter().for_each(|email| write_refused(&mut writer, email));
                next.map(|next| ExportPosition::Refused(Some(next)))
            }
        };
        Ok(ExportPage { csv: writer.into_inner().expect("a vector grows as needed"), next })
    }

    /// The copies whose results the rows of a list by result have.
    async fn deciding_copies(&self, rows: &[ListRow]) -> Result<HashMap<MessageId, MessageStatus>, Error> {
        let recipients = rows.iter().filter(|row| row.is_by_result).flat_map(|row| &row.recipients);
        let ids = BTreeSet::from_iter(recipients.filter_map(|one| Some(one.deciding_copy.as_ref()?.id)));
        Ok(read_histories(&self.store.outbox, &Vec::from_iter(ids)).await?.0)
    }
}

fn write_message(
    writer: &mut csv::Writer<Vec<u8>>,
    row: &ListRow,
    original: Option<&Summary>,
    copies: &HashMap<MessageId, MessageStatus>,
) {
    let summary = &row.summary;
    let origin = row.copy_of().map(|first| format!("a copy of {first}"));
    for (index, address) in (0..).zip(addresses(&summary.recipients)) {
        let recipient = row.recipients.get(usize::from(index));
        let own = recipient.map(|recipient| &recipient.own);
        let reason = own.map(|own| own.reason).filter(|reason| !reason.is_empty());
        let copy = recipient.is_some_and(|recipient| recipient.is_sent_again).then_some("sent again");
        let tries = recipient.map(|recipient| &recipient.tries);
        let deciding = recipient.and_then(|recipient| recipient.deciding_copy.as_ref());
        let of_copy = recipient.filter(|_| row.is_by_result).and_then(|recipient| describe_copy(recipient, address));
        let by_copy = deciding.and_then(|copy| Some((copies.get(&copy.id)?, copy.recipient)));
        let sent = by_copy.or(row.status.as_ref().map(|message| (message, RecipientIndex(index))));
        let accepted = sent.and_then(|(message, index)| message.history().handover(index));
        let cells: [&str; COLUMNS] = [
            &time_cell(summary.accepted_at),
            &summary.request.sender,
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
            &summary.request.tags.join(", "),
            &tries.map(|tries| tries.count.to_string()).unwrap_or_default(),
            tries.and_then(|tries| tries.last.as_ref()).map_or("", |copy| copy.fate.as_str()),
            accepted.and_then(|handover| handover.provider).map_or("", |provider| provider.as_str()),
            &accepted.map(|handover| time_cell(handover.at)).unwrap_or_default(),
            &sent.and_then(|(message, index)| delivered_at(message, index)).map(time_cell).unwrap_or_default(),
            accepted.and_then(|handover| handover.provider_message_id).unwrap_or_default(),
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

/// The time of the first delivery, unless a bounce overrules it.
fn delivered_at(message: &MessageStatus, recipient: RecipientIndex) -> Option<OffsetDateTime> {
    let own = message.delivery_events.iter().filter(|recorded| recorded.recipient_index == Some(recipient));
    let deliveries = own.map(|recorded| &recorded.event).filter(|event| event.kind == DeliveryEventKind::Delivered);
    deliveries.map(|event| event.at).min().filter(|_| message.history().reach(recipient) == Reach::Delivered)
}

/// The message ID is that under which the email was accepted after all, if it was. Only a message has a result.
fn write_refused(writer: &mut csv::Writer<Vec<u8>>, email: &RefusedEmail) {
    let RefusedEmail { sender, subject, idempotency_key, detail, .. } = email;
    let time = time_cell(email.refused_at);
    let id = email.accepted_as.map(|id| id.to_string()).unwrap_or_default();
    for address in addresses(&email.recipients) {
        let cells: [&str; _] = [&time, sender, address, "", subject, "", idempotency_key, "REFUSED", detail, "", &id];
        write_row(writer, array::from_fn(|column| cells.get(column).copied().unwrap_or_default()));
    }
}

/// An email whose recipients could not be read still gets a row.
fn addresses(recipients: &[String]) -> impl Iterator<Item = &str> {
    recipients.iter().map(String::as_str).chain(recipients.is_empty().then_some(""))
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
