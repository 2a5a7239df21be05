//! The refused emails in `postrider list`. They are printed only with `--refused`, so that no script takes one for a
//! message.

use postrider_primitives::plural::counted;
use postrider_proto::v1::{DeliveryFilter, EmailResult, ListRefusedEmailsRequest, MessageFilter, RefusedEmail};
use serde_json::{Value, json};

use super::{
    CommandError, ExitStatus,
    connection::{ConnectionOptions, OperatorClient},
    output::{self, Format, SUBJECT_WIDTH, cell, one_line, recipients_cell},
    table::Table,
    values::{or_null, time_cell, time_text},
};

const HEADERS: [&str; 8] = ["REFUSED", "CLIENT", "REASON", "ACCEPTED LATER", "TO", "SUBJECT", "ID", "DETAIL"];

/// The order in which the columns get room on a terminal.
const BY_IMPORTANCE: [&str; 8] = ["REFUSED", "REASON", "TO", "ACCEPTED LATER", "CLIENT", "SUBJECT", "DETAIL", "ID"];

/// The refusals that match the search and the filter of a list of messages.
pub(super) struct RefusedList<'a> {
    pub(super) service: &'a ConnectionOptions,
    pub(super) filter: MessageFilter,
    pub(super) search: String,
}

impl RefusedList<'_> {
    pub(super) async fn print(
        &self,
        client: &mut OperatorClient,
        format: &Format,
        limit: usize,
    ) -> Result<ExitStatus, CommandError> {
        let mut table = Table::fitted(HEADERS, BY_IMPORTANCE);
        let mut remaining = limit;
        let mut page_token = String::new();
        while remaining > 0 {
            let request = ListRefusedEmailsRequest { page_token, ..self.request(remaining) };
            let page = client.list_refused_emails(self.service.request(request)).await?.into_inner();
            let printed = if format.is_json() {
                let lines: Vec<String> = page.emails.iter().map(|email| format!("{}\n", email_json(email))).collect();
                output::print_part(&lines.concat())?
            } else {
                output::print_part(&table.format_rows(page.emails.iter().map(email_row)))?
            };
            if printed.is_break() || page.next_page_token.is_empty() {
                return Ok(ExitStatus::Done);
            }
            remaining = remaining.saturating_sub(page.emails.len());
            page_token = page.next_page_token;
        }
        output::print_note(&format!("there may be more: --limit {limit} is reached"))?;
        Ok(ExitStatus::Done)
    }

    /// Tells a user who looks for a certain email that a refused one matches. An error of the call is ignored: it needs
    /// the scope `inspect`, and it refuses filters that only messages can match.
    pub(super) async fn note_match(&self, client: &mut OperatorClient) -> Result<(), CommandError> {
        let filter = &self.filter;
        if filter.delivery() == DeliveryFilter::NotArrived || filter.results().any(|it| it == EmailResult::NotArrived) {
            return self.note_count(client).await;
        }
        if self.search.is_empty() && filter.recipient.is_empty() && filter.correlation_id.is_empty() {
            let is_wanted = !filter.subject.is_empty() || !filter.sender.is_empty() || !filter.document_type.is_empty();
            return if is_wanted { self.note_count(client).await } else { Ok(()) };
        }
        let Ok(page) = client.list_refused_emails(self.service.request(self.request(1))).await else { return Ok(()) };
        let Some(email) = page.into_inner().emails.pop() else { return Ok(()) };
        let (time, later) = (time_cell(email.refused_at), accepted_later(&email));
        output::print_note(&format!(
            "a matching email was refused at {time} as {} (accepted later: {later}); add --refused to list such emails",
            email.reason
        ))
    }

    /// Says how many refused emails match, if any do.
    async fn note_count(&self, client: &mut OperatorClient) -> Result<(), CommandError> {
        // A refused email has neither a document type nor tags, so it may be one of those that are wanted.
        let filter = MessageFilter { document_type: String::new(), tag: String::new(), ..self.filter.clone() };
        let except = if filter == self.filter { "" } else { ", and leave out --document-type and --tag" };
        let request = ListRefusedEmailsRequest { filter: Some(filter), ..self.request(usize::MAX) };
        let answer = client.list_refused_emails(self.service.request(request)).await;
        let page = answer.map(tonic::Response::into_inner).unwrap_or_default();
        if page.emails.is_empty() {
            return Ok(());
        }
        let more = if page.next_page_token.is_empty() { "" } else { "more than " };
        let count = counted(page.emails.len() as u64, "refused email", "refused emails");
        output::print_note(&format!("not in this list: {more}{count}; add --refused to list such emails{except}"))
    }

    fn request(&self, page_size: usize) -> ListRefusedEmailsRequest {
        ListRefusedEmailsRequest {
            filter: Some(self.filter.clone()),
            search: self.search.clone(),
            page_size: i32::try_from(page_size).unwrap_or(i32::MAX),
            page_token: String::new(),
        }
    }
}

fn accepted_later(email: &RefusedEmail) -> String {
    match email.accepted_as.as_str() {
        "" if email.temporary && email.recipients.is_empty() => "unknown".to_owned(),
        "" if email.temporary => "not yet".to_owned(),
        "" => "no".to_owned(),
        id if email.reason == "IDEMPOTENCY_KEY_REUSED" => format!("earlier, as {id}"),
        id => id.to_owned(),
    }
}

fn email_row(email: &RefusedEmail) -> [String; 8] {
    let ids = [&email.idempotency_key, &email.message_id_header, &email.correlation_id];
    let row = [
        time_cell(email.refused_at),
        email.client.clone(),
        email.reason.clone(),
        accepted_later(email),
        recipients_cell(&email.recipients),
        one_line(&email.subject, SUBJECT_WIDTH),
        ids.into_iter().find(|id| !id.is_empty()).cloned().unwrap_or_default(),
        email.detail.clone(),
    ];
    // No text of a refused email was validated, and a newline would look like the start of another row.
    row.map(|text| cell(&text.replace('\n', " ")))
}

fn email_json(email: &RefusedEmail) -> Value {
    json!({
        "refused_at": or_null(time_text(email.refused_at)),
        "client": email.client,
        "protocol": email.protocol,
        "reason": email.reason,
        "detail": email.detail,
        "temporary": email.temporary,
        "accepted_as": or_null(email.accepted_as.clone()),
        "sender": or_null(email.sender.clone()),
        "recipients": email.recipients,
        "subject": or_null(email.subject.clone()),
        "message_id_header": or_null(email.message_id_header.clone()),
        "idempotency_key": or_null(email.idempotency_key.clone()),
        "correlation_id": or_null(email.correlation_id.clone()),
    })
}
