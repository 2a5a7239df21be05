//! Accepts emails, whichever way they came in: validates each one, chooses its chain, counts it against the client's
//! quota and its per-recipient limit, and commits it.
//!
//! A duplicate request gets the answer of the first one, even if it would be refused today.
//!
//! A server calls [`Intake::accept`] with fields, or [`Intake::accept_mime`] with MIME. The server itself checks the
//! client's rate limit, and records each refusal in [`Intake::refusals`]. `copy.rs` accepts copies of stored messages.

mod assigned;
mod call_results;
mod commit_queue;
mod copy;
mod fingerprint;
mod group_commit;
mod mime;
mod protocol;
mod quotas;
mod recipient_counts;
mod refusal_log;
mod refused_clients;
mod routes;
mod rules;
mod shifted_batch;

use std::{collections::HashSet, sync::Arc, time::Duration};

use futures_util::{TryFutureExt as _, future::join_all};
use postrider_config::{ClientScope, Reloadable, Settings};
use postrider_dispatch::ExpressPath;
use postrider_email::{
    delivery::Status,
    eml,
    message::{ClientId, Email, Message, MessageId, Priority, TraceContext},
    policy::{EmailRequest, Policy, Violations, request::is_idempotency_key, tracking},
};
use postrider_monitoring::{
    problem::{Problem, ProblemSource},
    telemetry,
};
use postrider_primitives::{blocking, boxed, plural::counted};
use postrider_store::{AcceptResult, IdempotencyKey, NewMessage, Notifier, Outbox, StoreError};
use time::OffsetDateTime;
use tracing::Span;

pub use assigned::RefusalCode;
pub use call_results::CallResults;
use commit_queue::IdOrigin;
pub use commit_queue::{CommitQueue, Receipt};
pub use copy::{CopyOptions, CopyRecipients, ProviderExclusion, copy_idempotency_key};
use fingerprint::{fingerprint, redacted_fingerprint};
pub use mime::DERIVED_KEY_PREFIX;
pub use postrider_email::policy::MimeRequest;
pub use protocol::Protocol;
use quotas::quota_key;
use recipient_counts::RecipientCounts;
pub use recipient_counts::RecipientLimited;
pub use refusal_log::RefusalLog;
pub use refused_clients::RefusedCall;
use routes::Routes;
pub use rules::IntakeRules;

pub use postrider_store::{EmailSummary, with_call_timeout};

/// Larger requests are hashed and checked on a blocking thread, so that they do not delay other calls.
pub const LARGE_REQUEST_BYTES: usize = 256 * 1024;

/// Accepts emails. Clones share their state.
#[derive(Clone)]
pub struct Intake {
    outbox: Outbox,
    rules: Reloadable<IntakeRules>,
    /// The clients that send by SQL.
    sql_clients: Arc<HashSet<ClientId>>,
    queue: CommitQueue,
    notifier: Notifier,
    refusals: RefusalLog,
    recipient_counts: RecipientCounts,
    calls: CallResults,
    longest_wait: time::Duration,
}

/// The client that makes a call, with the call's correlation id and trace context.
#[derive(Clone, Debug)]
pub struct Caller {
    pub client: ClientId,
    /// The correlation id of messages whose request has none.
    pub correlation_id: Option<String>,
    /// The trace that the messages continue.
    pub trace: TraceContext,
}

/// The result of a valid request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IntakeResult {
    /// The request is valid. Nothing was stored, because it set `validate_only`.
    Valid,
    /// The message with this id was committed.
    New(MessageId),
    /// The request is a duplicate of an earlier one with the same idempotency key.
    Duplicate {
        /// The message of the earlier request.
        id: MessageId,
        /// The status of that message, if it is known.
        status: Option<Status>,
    },
}

/// Why a request was refused, or failed.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// The request cannot be read or violates the policy, or no provider of its chain can send it.
    #[error("the request is invalid")]
    Invalid(Violations),
    /// The idempotency key was used for a different request, whose message has this id.
    #[error("the idempotency key was used for message {0}")]
    KeyReused(MessageId),
    /// The idempotency key belongs to this sensitive email, whose body is removed. The request may have another body.
    #[error("the idempotency key was used for message {0}, whose body is removed")]
    BodyRemoved(MessageId),
    /// A position of a batch has a key that belongs to this message, which has other recipients.
    #[error("the batch has shifted: the key of a position was used for message {0}")]
    BatchShifted(MessageId),
    /// The request needs a scope that the client lacks.
    #[error("the client lacks the scope {}", .0.as_str())]
    ScopeMissing(ClientScope),
    /// The client has sent as many messages as it may in a day.
    #[error("the client has used up its quota of {} a day", counted(*.messages_per_day, "message", "messages"))]
    QuotaUsedUp {
        /// The client's daily quota.
        messages_per_day: u64,
        /// The time until the quota is reset, at midnight UTC.
        retry_after: Duration,
    },
    /// The client has sent as many emails to a recipient as it may in an hour.
    #[error(transparent)]
    RecipientLimited(RecipientLimited),
    /// Messages arrive faster than the database can store them.
    #[error("too many messages wait to be stored")]
    Overloaded {
        /// How long the caller should wait before it retries.
        retry_after: Duration,
    },
    #[error(transparent)]
    Outbox(#[from] StoreError),
    #[error("a task has panicked")]
    Panicked,
}

pub type Answer = Result<IntakeResult, Error>;

/// A subset of the requests of a call, each with its index in the call.
type Indexed<T> = Vec<(usize, T)>;

impl Intake {
    /// Creates the intake of a process. `express` is the express path to the dispatcher of this process, if it has one.
    pub fn new(
        settings: &Settings,
        outbox: Outbox,
        rules: Reloadable<IntakeRules>,
        express: Option<ExpressPath>,
        notifier: Notifier,
    ) -> Self {
        Self {
            refusals: RefusalLog::default().with_outbox(outbox.clone(), rules.clone()),
            rules,
            sql_clients: Arc::new(settings.intake.values().map(|source| ClientId::new(&source.client)).collect()),
            queue: CommitQueue::new(outbox.clone(), settings.budgets().waiting_bytes, express, notifier.clone()),
            notifier,
            calls: CallResults::default(),
            recipient_counts: RecipientCounts::new(),
            // How long a message may wait to be sent before it may be given up.
            longest_wait: settings.retry.longest_wait.try_into().unwrap_or(time::Duration::MAX),
            outbox,
        }
    }

    /// Accepts all valid requests. Returns one answer per request, in order, as if each had arrived alone.
    /// `size_bytes` is their total size. Stores nothing of a batch that [has shifted](Error::BatchShifted).
    ///
    /// A commit that has begun is finished even if the future is dropped.
    pub async fn accept(
        &self,
        caller: Caller,
        requests: impl Iterator<Item = EmailRequest> + Send + 'static,
        size_bytes: usize,
    ) -> Result<Vec<Answer>, Error> {
        let client = caller.client.clone();
        let requests = self.parse_call(caller, requests, size_bytes).await?;
        Ok(self.answer_all(&client, requests, IdOrigin::Generated).await)
    }

    /// Like [`Self::accept`], but stores nothing if a request is invalid or reuses an idempotency key. The answers are
    /// then those of `validate_only`. A quota or a failure can still refuse some requests and not others.
    pub async fn accept_if_all_valid(
        &self,
        caller: Caller,
        requests: impl Iterator<Item = EmailRequest> + Send + 'static,
        size_bytes: usize,
    ) -> Result<Vec<Answer>, Error> {
        let client = caller.client.clone();
        let requests = self.parse_call(caller, requests, size_bytes).await?;
        let trials = requests.iter().map(|request| ParsedRequest { validate_only: true, ..request.clone() }).collect();
        let answers = self.answer_all(&client, trials, IdOrigin::Generated).await;
        if answers.iter().any(Result::is_err) {
            return Ok(answers);
        }
        Ok(self.answer_all(&client, requests, IdOrigin::Generated).await)
    }

    /// Waits until all commits have finished, including those whose callers have disconnected.
    #[boxed]
    pub async fn finished(&self) {
        self.queue.finished().await;
    }

    /// Each process reserves a part of the daily quotas in advance. This gives the unused part back to the outbox. Call
    /// it when the process stops.
    #[boxed]
    pub async fn release_quotas(&self) {
        self.rules.get().quotas.release(&self.outbox).await;
    }

    /// The policies, routes and quotas.
    pub fn rules(&self) -> &Reloadable<IntakeRules> {
        &self.rules
    }

    /// The log of the emails that this process refuses.
    pub fn refusals(&self) -> &RefusalLog {
        &self.refusals
    }

    /// The results of the calls to this process. The servers record them.
    pub fn calls(&self) -> &CallResults {
        &self.calls
    }

    async fn parse_call(
        &self,
        caller: Caller,
        requests: impl Iterator<Item = EmailRequest> + Send + 'static,
        size_bytes: usize,
    ) -> Result<Vec<ParsedRequest>, Error> {
        let client = caller.client.clone();
        let parser = self.parser_for_known_client(caller)?;
        let requests = parse_requests(requests.map(move |request| parser.parse(request, None)), size_bytes).await?;
        if requests.iter().any(|request| request.key_by_position().is_some()) {
            Box::pin(shifted_batch::check(&self.outbox, &client, &requests)).await?;
        }
        Ok(requests)
    }

    /// Creates the parser for a caller. Fails if a reload has removed the client since it was authenticated, because
    /// that client must not fall back to the general policy.
    fn parser_for_known_client(&self, caller: Caller) -> Result<RequestParser, Error> {
        let rules = self.rules.get();
        if !rules.has_client(&caller.client) {
            return Err(Error::ScopeMissing(ClientScope::Send));
        }
        Ok(self.parser(&rules, caller))
    }

    fn parser(&self, rules: &IntakeRules, caller: Caller) -> RequestParser {
        RequestParser {
            policy: rules.policies.for_client(&caller.client).clone(),
            routes: rules.routes.clone(),
            may_ignore_suppression: rules.may_ignore_suppression(&caller.client),
            longest_wait: self.longest_wait,
            now: self.outbox.clock().now(),
            caller,
        }
    }

    async fn answer_all(&self, client: &ClientId, requests: Vec<ParsedRequest>, origin: IdOrigin) -> Vec<Answer> {
        let mut answers: Vec<Option<Answer>> = requests.iter().map(|_| None).collect();
        let (messages, others) = split_duplicates(requests);
        self.commit_all(messages, origin, &mut answers).await;

        let with_free_keys = self.answer_duplicates(client, others, &mut answers).await;
        self.commit_all(with_free_keys, origin, &mut answers).await;

        answers.into_iter().map(|answer| answer.unwrap_or(Err(Error::Panicked))).collect()
    }

    async fn commit_all(&self, messages: Indexed<NewMessage>, origin: IdOrigin, answers: &mut [Option<Answer>]) {
        // The span records the message's ids only if the call has a single email.
        let span = if answers.len() == 1 { Span::current() } else { Span::none() };
        let span = &span;
        let commits = messages
            .into_iter()
            .map(|(index, message)| async move { (index, self.commit(message, origin, span).await) });
        for (index, answer) in join_all(commits).await {
            answers[index] = Some(answer);
        }
    }

    async fn commit(&self, message: NewMessage, origin: IdOrigin, span: &Span) -> Answer {
        span.record("postrider.correlation_id", message.message.correlation_id.as_str());
        let client = message.message.client.clone();
        let receipt = self.commit_within_limits(message, origin).await?;
        let (id, answer) = match receipt.accepted {
            AcceptResult::New => {
                self.refusals.record_accepted(&client);
                (receipt.id, Ok(IntakeResult::New(receipt.id)))
            }
            AcceptResult::Duplicate { id, status } => {
                // An SQL request that is read a second time finds its own message. That does not count as a duplicate.
                if id != receipt.id {
                    telemetry::count_duplicate(client.as_str());
                }
                (id, Ok(IntakeResult::Duplicate { id, status }))
            }
            AcceptResult::KeyReused { id } => (id, Err(Error::KeyReused(id))),
            AcceptResult::BodyRemoved { id } => (id, Err(Error::BodyRemoved(id))),
        };
        span.record("messaging.message.id", tracing::field::display(id));
        answer
    }

    /// Commits a message if the quota and the per-recipient limit allow it. Only stored messages count against these
    /// limits, and a duplicate gets its answer even if they are reached.
    async fn commit_within_limits(&self, new: NewMessage, origin: IdOrigin) -> Result<Receipt, Error> {
        let client = new.message.client.clone();
        let (quotas, limit) = {
            let rules = self.rules.get();
            (rules.quotas.clone(), rules.policies.for_client(&client).emails_per_recipient_per_hour())
        };

        let recipients = match self.recipient_counts.reserve(&new.message, limit).await {
            Ok(recipients) => recipients,
            Err(refusal) => {
                let earlier = self.queue.find_earlier(&new).await?;
                if earlier.is_none() {
                    self.recipient_counts.record_refusal(&new.message, refusal);
                }
                return earlier.ok_or(Error::RecipientLimited(refusal));
            }
        };
        let quota = quota_key(&new.message);
        if let Err(refusal) = quotas.count(&quota, &self.outbox).await {
            drop(recipients);
            return self.queue.find_earlier(&new).await?.ok_or(refusal);
        }

        let receipt = self.queue.commit(new, origin, Some(recipients)).await;
        if !matches!(receipt, Ok(Receipt { accepted: AcceptResult::New, .. })) {
            quotas.refund(&quota, &self.outbox).await;
        }
        receipt
    }

    /// Answers the requests that `split_duplicates` set aside: invalid requests, those with `validate_only`, and those
    /// that repeat a key of the same call. Returns the valid requests that must be stored after all, because the
    /// earlier request with their idempotency key was not stored.
    async fn answer_duplicates(
        &self,
        client: &ClientId,
        requests: Indexed<ParsedRequest>,
        answers: &mut [Option<Answer>],
    ) -> Indexed<NewMessage> {
        let keys: Vec<&IdempotencyKey> = requests.iter().filter_map(|(_, request)| request.key.as_ref()).collect();
        let lookup = if keys.is_empty() { Ok(Vec::new()) } else { self.outbox.find_by_key(client, &keys).await };
        // The lookup has one result for each request that has a key.
        let mut lookup = lookup.map(Vec::into_iter);

        let mut with_free_keys = Vec::new();
        for (index, ParsedRequest { key, message, validate_only, .. }) in requests {
            let earlier = match &mut lookup {
                _ if key.is_none() => None,
                Ok(results) => results.next().flatten(),
                Err(error) => {
                    answers[index] = Some(Err(error.clone().into()));
                    continue;
                }
            };

            let answer = match (earlier, message) {
                (Some(AcceptResult::Duplicate { id, status }), _) => {
                    if !validate_only {
                        telemetry::count_duplicate(client.as_str());
                    }
                    Ok(IntakeResult::Duplicate { id, status })
                }
                (_, Err(refusal)) => Err(refusal),
                (Some(AcceptResult::KeyReused { id }), Ok(_)) => Err(Error::KeyReused(id)),
                (Some(AcceptResult::BodyRemoved { id }), Ok(_)) => Err(Error::BodyRemoved(id)),
                (Some(AcceptResult::New) | None, Ok(_)) if validate_only => Ok(IntakeResult::Valid),
                (Some(AcceptResult::New) | None, Ok(message)) => {
                    with_free_keys.push((index, NewMessage { idempotency: key, ..message }));
                    continue;
                }
            };
            answers[index] = Some(answer);
        }
        with_free_keys
    }
}

impl ProblemSource for Intake {
    fn problems(&self, now: OffsetDateTime) -> Vec<Problem> {
        let lifetime = self.rules.get().problem_lifetime;
        [self.refusals.problems(now, lifetime), self.recipient_counts.problems(now, lifetime)].concat()
    }
}

/// A request after validation and routing.
#[derive(Clone)]
struct ParsedRequest {
    /// `None` if the request has no valid idempotency key.
    key: Option<IdempotencyKey>,
    /// The message to store, still without the key.
    message: Result<NewMessage, Error>,
    validate_only: bool,
    /// See [`EmailRequest::is_key_by_position`].
    is_key_by_position: bool,
}

impl ParsedRequest {
    fn key_by_position(&self) -> Option<&IdempotencyKey> {
        self.key.as_ref().filter(|_| self.is_key_by_position)
    }
}

/// Validates the requests of one caller, and turns them into messages.
struct RequestParser {
    caller: Caller,
    policy: Arc<Policy>,
    may_ignore_suppression: bool,
    routes: Routes,
    longest_wait: time::Duration,
    now: OffsetDateTime,
}

impl RequestParser {
    fn parse(&self, request: EmailRequest, assigned: Option<MessageId>) -> ParsedRequest {
        // Compute the key even if the request is refused: it may be a retry of an accepted request whose `expire_at`
        // has since passed, or the settings may have changed.
        let key = idempotency_key(&request).map(|key| IdempotencyKey { needs_body: self.needs_body(&request), ..key });
        let EmailRequest { validate_only, is_key_by_position, .. } = request;
        let message = if request.ignore_suppression && !self.may_ignore_suppression {
            Err(Error::ScopeMissing(ClientScope::IgnoreSuppression))
        } else {
            self.message(request, assigned).map_err(Error::Invalid)
        };
        ParsedRequest { key, message, validate_only, is_key_by_position }
    }

    /// Whether a request must be refused if its key belongs to an email whose body is removed. It may be a second
    /// sign-in code, which an OK would drop. A client's blanket mark also covers its invoices, whose retries must succeed.
    fn needs_body(&self, request: &EmailRequest) -> bool {
        let has_phrase =
            || request.email.as_ref().is_some_and(|email| self.policy.sensitive.phrase_in(&email.subject).is_some());
        request.is_from_send_email && (request.sensitive || has_phrase())
    }

    /// Validates a request, and creates its message. `assigned` is the message's id, if that came with the request, as
    /// it does from the SQL function.
    fn message(&self, mut request: EmailRequest, assigned: Option<MessageId>) -> Result<NewMessage, Violations> {
        // A request with an assigned id may expire while it waits to be read. It is then validated as of the time when
        // it was made.
        let has_expired = request.expire_at.is_some_and(|at| at <= self.now);
        let checked_at = match assigned {
            Some(id) if has_expired => id.time(),
            _ => self.now,
        };
        request.send_at = request.send_after.map(|delay| self.now.saturating_add(delay)).or(request.send_at);
        let mut email = self.policy.check(&mut request, checked_at)?;
        if request.derives_text && email.text.is_none() && email.content_bytes() < self.max_bytes_to_derive_text() {
            email.text = email.html.as_deref().map(eml::to_text).filter(|text| !text.trim().is_empty());
        }
        self.route(request, email, assigned.unwrap_or_else(|| MessageId::new_at(self.now)))
    }

    /// A derived text is about as large as the HTML at most, so below this size the email stays within its limit.
    fn max_bytes_to_derive_text(&self) -> u64 {
        self.policy.max_message_bytes() as u64 / 2
    }

    /// Creates the message for a validated email: chooses its chain, and sets its correlation id and its times.
    fn route(&self, request: EmailRequest, email: Email, id: MessageId) -> Result<NewMessage, Violations> {
        let Caller { client, correlation_id, trace } = &self.caller;
        let marked_by = self.policy.sensitive.setting_for(&email.subject);
        let sensitive = request.sensitive || marked_by.is_some();
        let blanket_mark = self.policy.sensitive.blanket_mark(&email.subject).filter(|_| !request.sensitive);
        // Routes see only what the caller has stated, so that marking an email does not change its providers.
        let priority = request.priority.unwrap_or(Priority::Normal);
        let chain = self.routes.choose_chain(client, priority, &email)?.to_owned();
        let correlation_id = if request.correlation_id.is_empty() {
            correlation_id.clone().unwrap_or_else(|| id.to_string())
        } else {
            request.correlation_id
        };

        // The database stores microseconds.
        let scheduled_for = request.send_at.map(OffsetDateTime::truncate_to_microsecond);
        // Move a past expiry to the present. A message is due no later than its expiry, so a past expiry would give it
        // a past due time. Claims would then find the message only after a delay, because each claim reads a lane from
        // the due time at which the previous claim stopped.
        let expire_at = request.expire_at.map(|at| at.max(self.now).truncate_to_microsecond());

        let mut message = Message {
            id,
            client: client.clone(),
            accepted_at: self.now,
            correlation_id,
            trace: request.trace.unwrap_or_else(|| trace.clone()),
            priority,
            unknown_outcome: request.unknown_outcome.unwrap_or(self.policy.unknown_outcome),
            ignores_suppression: request.ignore_suppression,
            sensitive,
            marked_by: marked_by.map(str::to_owned),
            blanket_mark,
            phrase: self.policy.sensitive.phrase_in(&email.subject).map(str::to_owned),
            tracking_opt_outs: request.tracking_opt_outs,
            scheduled_for,
            expire_at,
            not_through: None,
            email,
        };
        message.priority = request.priority.unwrap_or(message.default_priority());
        if message.is_untracked() {
            tracking::remove_opt_ins(&mut message.email);
        }
        let send_at = message.first_due_at();
        Ok(NewMessage {
            message: Arc::new(message),
            chain,
            idempotency: None,
            send_at,
            expire_at,
            give_up_at: send_at.saturating_add(self.longest_wait),
        })
    }
}

/// The valid idempotency key of a request, with its fingerprints (hashes that show whether a later request is the
/// same). A request with values that could not be parsed (`unreadable`) gets no key, because it cannot be a retry of an
/// accepted request.
fn idempotency_key(request: &EmailRequest) -> Option<IdempotencyKey> {
    let key = &request.idempotency_key;
    if key.is_empty() || !is_idempotency_key(key) || !request.unreadable.is_empty() {
        return None;
    }
    Some(IdempotencyKey {
        key: key.clone(),
        fingerprint: fingerprint(request),
        redacted_fingerprint: redacted_fingerprint(request),
        is_marked_by_caller: request.sensitive,
        max_owner_age: request.is_from_resend_api.then_some(mime::RESEND_KEY_LIFETIME),
        ..IdempotencyKey::default()
    })
}

/// Collects an iterator that parses requests, on a blocking thread if their total `size_bytes` is large.
fn parse_requests<T: Send + 'static>(
    parsed: impl Iterator<Item = T> + Send + 'static,
    size_bytes: usize,
) -> impl Future<Output = Result<Vec<T>, Error>> {
    // An `async fn` would hold a second copy of the iterator, which can contain a whole request.
    blocking::run_if(size_bytes > LARGE_REQUEST_BYTES, move || parsed.collect::<Vec<T>>()).map_err(|_| Error::Panicked)
}

/// Separates messages to accept from the other requests. Of several requests with the same idempotency key, only the
/// first valid one is accepted; the others are duplicates of it, or reuse the key by mistake.
fn split_duplicates(requests: Vec<ParsedRequest>) -> (Indexed<NewMessage>, Indexed<ParsedRequest>) {
    let mut messages = Vec::new();
    let mut others = Vec::new();
    let mut keys = HashSet::new();
    for (index, request) in requests.into_iter().enumerate() {
        match request {
            ParsedRequest { key, message: Ok(message), validate_only: false, .. }
                if key.as_ref().is_none_or(|key| keys.insert(key.key.clone())) =>
            {
                messages.push((index, NewMessage { idempotency: key, ..message }));
            }
            request => others.push((index, request)),
        }
    }
    (messages, others)
}
