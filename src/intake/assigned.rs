//! Accepts requests whose ids were assigned before they arrived, such as those of the SQL function.
//!
//! No caller waits for the result, so each result is stored under the id: a message, a failed message with the reason
//! for the refusal, or an alias of an earlier message. A request whose id is known already changes nothing.

use std::collections::HashSet;

use super::{Caller, Error, IdOrigin, Intake, IntakeResult, ParsedRequest, Protocol, RequestParser, parse_requests};
use crate::{
    message::{ClientId, EmailAddress, MessageId, TraceContext},
    policy::{DraftMailbox, EmailRequest, ListLimits, Violations, request::is_correlation_id},
    store::{AcceptResult, NewMessage, RefusedRequest, SearchFields, StoreError},
};

/// The most bytes of a tag or a document type that is kept of an invalid request.
const LABEL_BYTES: usize = 256;

/// How long a request may take to arrive after its id was assigned.
const EXPECTED_FOR: time::Duration = time::Duration::minutes(10);

/// Why a request became a failed message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RefusalCode(&'static str);

impl RefusalCode {
    /// The request cannot be read, or violates the policy.
    pub const INVALID: Self = Self("INVALID_REQUEST");
    const KEY_REUSED: Self = Self("IDEMPOTENCY_KEY_REUSED");
    const SCOPE_MISSING: Self = Self("SCOPE_MISSING");
    /// The client's quota is used up. A retry sends the message.
    pub const QUOTA_USED_UP: Self = Self("QUOTA_USED_UP");
    /// The client has reached its limit for one address. A retry sends the message.
    pub const RATE_LIMITED: Self = Self("RATE_LIMITED");
    const NOT_STORED: Self = Self("INTERNAL_ERROR");

    /// Every code that a refused request can be stored with.
    pub const ALL: [Self; 6] = [
        Self::INVALID,
        Self::KEY_REUSED,
        Self::SCOPE_MISSING,
        Self::QUOTA_USED_UP,
        Self::RATE_LIMITED,
        Self::NOT_STORED,
    ];

    /// The code as the history shows it. It equals the reason that `SendEmail` would return.
    pub fn as_str(self) -> &'static str {
        self.0
    }

    /// Returns `None` if the request did not cause the error. The request must then be retried.
    fn of(error: &Error) -> Option<Self> {
        match error {
            Error::Invalid(_) => Some(Self::INVALID),
            Error::KeyReused(_) => Some(Self::KEY_REUSED),
            Error::ScopeMissing(_) => Some(Self::SCOPE_MISSING),
            Error::QuotaUsedUp { .. } => Some(Self::QUOTA_USED_UP),
            Error::RecipientLimited(_) => Some(Self::RATE_LIMITED),
            Error::Outbox(error) if error.is_refusal() => Some(Self::NOT_STORED),
            Error::Overloaded { .. } | Error::Outbox(_) | Error::Panicked => None,
        }
    }
}

/// What is stored of a request if it is refused.
struct RequestRecord {
    id: MessageId,
    fields: SearchFields,
    /// `None` if the request is invalid.
    message: Option<NewMessage>,
}

impl Intake {
    /// Stores the answer to each request under its id, and calls `on_refusal` for each failed message that it stores.
    /// `read` decodes a request. The call is idempotent: it can be retried with the same requests, also by several
    /// processes concurrently.
    ///
    /// The content of a request never causes an error. After an error, some of the answers may already be stored.
    pub async fn accept_assigned<T: AsRef<[u8]> + Send + 'static>(
        &self,
        client: &ClientId,
        mut requests: Vec<(MessageId, T)>,
        read: fn(&[u8]) -> Result<EmailRequest, Violations>,
        on_refusal: impl Fn(MessageId, RefusalCode),
    ) -> Result<(), Error> {
        let ids: Vec<MessageId> = requests.iter().map(|(id, _)| *id).collect();
        self.outbox.create_partitions_for(&ids).await?;
        let mut known: HashSet<MessageId> = self.outbox.known_ids(&ids).await?;
        requests.retain(|(id, _)| known.insert(*id));

        let size_bytes = requests.iter().map(|(_, encoded)| encoded.as_ref().len()).sum();
        let caller = Caller { client: client.clone(), correlation_id: None, trace: TraceContext::default() };
        let parser = self.parser(&self.rules.get(), caller);
        let parsed = requests.into_iter().map(move |(id, encoded)| parser.parse_assigned(id, read(encoded.as_ref())));
        let (records, parsed): (Vec<_>, Vec<_>) = parse_requests(parsed, size_bytes).await?.into_iter().unzip();
        let answers = self.answer_all(client, parsed, IdOrigin::Assigned).await;

        let mut aliases = Vec::new();
        for (record, answer) in records.into_iter().zip(answers) {
            let original = match answer {
                Ok(IntakeResult::Duplicate { id, .. }) => Some(id),
                Ok(IntakeResult::New(_) | IntakeResult::Valid) => None,
                Err(error) => self.refuse(client, &record, error, &on_refusal).await?,
            };
            aliases.extend(original.filter(|&original| original != record.id).map(|original| (record.id, original)));
        }
        Ok(self.outbox.store_aliases(&aliases).await?)
    }

    /// Whether the client sends by SQL, and the id is so recent that its request may not have been read yet.
    pub fn may_still_arrive(&self, client: &ClientId, id: MessageId) -> bool {
        self.with_source.contains(client) && (self.outbox.clock().now() - id.time()).abs() < EXPECTED_FOR
    }

    /// Stores a failed message. If an equal request has taken the idempotency key meanwhile, returns its id instead.
    async fn refuse(
        &self,
        client: &ClientId,
        record: &RequestRecord,
        mut error: Error,
        on_refusal: &impl Fn(MessageId, RefusalCode),
    ) -> Result<Option<MessageId>, Error> {
        // Runs at most twice: a request that reuses a key is stored without it.
        loop {
            let Some(code) = RefusalCode::of(&error) else { return Err(error) };
            let retryable = record.message.as_ref().filter(|_| code != RefusalCode::KEY_REUSED);
            let RequestRecord { id, fields, .. } = record;
            let detail = &describe(&error);
            let refused = RefusedRequest { id: *id, client, fields, retryable, code: code.0, detail };
            if self.store_refused(refused).await? {
                if code == RefusalCode::NOT_STORED {
                    tracing::error!(message_id = %id, %error, "the database refused to store a message");
                }
                self.refusals.record(Some(client), None, Protocol::Sql, code.0, detail);
                on_refusal(*id, code);
                return Ok(None);
            }
            let Some(key) = retryable.and_then(|new| new.idempotency.as_ref()) else { return Ok(None) };
            error = match self.outbox.find_by_key(client, &[key]).await?.pop().flatten() {
                Some(AcceptResult::Duplicate { id, .. }) => return Ok(Some(id)),
                Some(AcceptResult::KeyReused { id }) => Error::KeyReused(id),
                Some(AcceptResult::New) | None => {
                    StoreError::Unavailable("an idempotency key has changed".into()).into()
                }
            };
        }
    }

    /// Stores a refused request. If the database rejects the row, stores it without the values of the request.
    async fn store_refused(&self, refused: RefusedRequest<'_>) -> Result<bool, StoreError> {
        match self.outbox.store_refused(refused).await {
            Err(error) if error.is_refusal() => {
                let (fields, detail) =
                    (&SearchFields::default(), &refused.detail.replace(|c: char| !c.is_ascii(), "?"));
                self.outbox.store_refused(RefusedRequest { fields, detail, retryable: None, ..refused }).await
            }
            result => result,
        }
    }
}

impl RequestParser {
    fn parse_assigned(
        &self,
        id: MessageId,
        request: Result<EmailRequest, Violations>,
    ) -> (RequestRecord, ParsedRequest) {
        let (fields, parsed) = match request {
            Ok(mut request) => {
                if std::mem::take(&mut request.validate_only) {
                    request.unreadable.add("validate_only", "is only supported by SendEmail");
                }
                (search_fields(&request, self.policy.list_limits()), self.parse(request, Some(id)))
            }
            Err(violations) => {
                let message = Err(Error::Invalid(violations));
                (SearchFields::default(), ParsedRequest { key: None, message, validate_only: false })
            }
        };
        let message =
            parsed.message.as_ref().ok().map(|new| NewMessage { idempotency: parsed.key.clone(), ..new.clone() });
        let fields = message.as_ref().map_or(fields, search_fields_of_valid);
        (RequestRecord { id, fields, message }, parsed)
    }
}

/// The search fields of a valid request. Verdicts refer to recipients by position, so the recipients must be exactly
/// those of the stored content.
fn search_fields_of_valid(new: &NewMessage) -> SearchFields {
    let email = &new.message.email;
    SearchFields {
        sender: Some(email.from.address.clone()),
        recipients: email.recipients().map(|(_, mailbox)| mailbox.address.clone()).collect(),
        tags: email.tags.clone(),
        document_type: email.document_type.clone(),
        correlation_id: Some(new.message.correlation_id.clone()),
    }
}

/// The search fields of a request that may be invalid. Values that cannot be used are left out.
fn search_fields(request: &EmailRequest, limits: ListLimits) -> SearchFields {
    let correlation_id = Some(&request.correlation_id).filter(|id| is_correlation_id(id)).cloned();
    let Some(email) = &request.email else { return SearchFields { correlation_id, ..SearchFields::default() } };
    let address = |mailbox: &DraftMailbox| EmailAddress::parse(&mailbox.address).ok();
    let is_label = |text: &&String| (1..=LABEL_BYTES).contains(&text.len()) && !text.contains(char::is_control);
    let recipients = email.to.iter().chain(&email.cc).chain(&email.bcc);
    SearchFields {
        sender: email.from.as_ref().and_then(address),
        recipients: recipients.take(limits.recipients).filter_map(address).collect(),
        tags: email.tags.iter().take(limits.tags).filter(is_label).cloned().collect(),
        document_type: Some(&email.document_type).filter(is_label).cloned(),
        correlation_id,
    }
}

/// Describes the error for the message's history. Callers can read the history, so database errors are not quoted.
fn describe(error: &Error) -> String {
    match error {
        Error::Invalid(violations) => {
            let listed = violations.listed().iter().map(|each| format!("{}: {}", each.field, each.description));
            let unlisted = violations.count() - violations.listed().len();
            listed.chain((unlisted > 0).then(|| format!("and {unlisted} more"))).collect::<Vec<_>>().join("; ")
        }
        Error::Outbox(error @ StoreError::Unencodable) => error.to_string(),
        Error::Outbox(_) => "the database refused to store the message; the server's log has the details".to_owned(),
        other => other.to_string(),
    }
}
