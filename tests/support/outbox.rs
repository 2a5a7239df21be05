//! Accepts, claims and settles messages directly in the outbox.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures_util::future::try_join_all;
use postrider_chain::{Chain, ManagedProviders};
use postrider_config::{self as config, Dispatch, ProviderKind, SmtpProvider};
use postrider_dispatch::{ExpressPath, ExpressReceiver};
use postrider_email::{
    delivery::{
        Attempt, Growth, Next, Outcome, OutcomeClass, OutcomeScope, ProviderName, ProviderSignal, RetryPolicy, Round,
        Verdict, next,
    },
    message::{
        ClientId, Email, EmailAddress, Mailbox, Message, MessageId, Priority, RecipientIndex, TraceContext,
        UnknownOutcome,
    },
};
use postrider_provider::registry;
use postrider_shared_health::registry::ProviderRegistry;
use postrider_store::{
    AcceptResult, ClaimRequest, ClaimedMessage, IdempotencyKey, LaneClaim, LaneDue, NewMessage, NewRow, Notifier,
    Outbox, Settlement, StoreError, encode_content,
};
use time::OffsetDateTime;
use tokio_util::sync::CancellationToken;

use super::{
    caller::{WAIT_TIMEOUT, until},
    postgres::Database,
};

pub const SECOND: Duration = Duration::from_secs(1);
pub const HOUR: Duration = Duration::from_secs(3600);
pub const DAY: Duration = Duration::from_secs(24 * 3600);

/// Stores messages without the intake, at whatever time their IDs have. Returns a result for each, in their order.
pub async fn insert(outbox: &Outbox, messages: &[NewMessage]) -> Result<Vec<AcceptResult>, StoreError> {
    let packing = messages.iter().map(|new| outbox.pack(new.message.id, encode_content(&new.message)));
    let contents = try_join_all(packing).await?;
    let mut lanes = outbox.lanes_of(messages).await?;
    let mut results = vec![None; messages.len()];
    // Another try is needed if the message that had a key is gone before it is read, or a cached lane is out of date.
    for _ in 0..3 {
        let open: Vec<usize> = (0..messages.len()).filter(|&i| results[i].is_none()).collect();
        if open.is_empty() {
            break;
        }
        let row = |&i: &usize| NewRow { new: &messages[i], content: &contents[i], lane: lanes[i], claim: None };
        let stored = outbox.insert_of_any_time(&open.iter().map(row).collect::<Vec<_>>()).await?;
        let (inserted, conflicts): (Vec<usize>, Vec<usize>) =
            open.into_iter().partition(|&i| stored.contains_key(&messages[i].message.id.as_uuid()));
        inserted.into_iter().for_each(|i| results[i] = Some(AcceptResult::New));
        if conflicts.is_empty() {
            break;
        }

        let with_used_keys: Vec<&NewMessage> = conflicts.iter().map(|&i| &messages[i]).collect();
        for (i, result) in conflicts.into_iter().zip(outbox.resolve_duplicates(&with_used_keys).await?) {
            results[i] = result;
        }
        if results.iter().any(Option::is_none) {
            lanes = outbox.read_lanes_of(&messages.iter().collect::<Vec<_>>()).await?;
        }
    }
    let results: Option<Vec<_>> = results.into_iter().collect();
    results.ok_or_else(|| StoreError::Unavailable("an idempotency key kept changing".into()))
}

/// Builds test messages.
#[derive(Clone)]
pub struct Draft {
    pub client: &'static str,
    pub chain: &'static str,
    pub key: Option<(String, &'static str)>,
    pub priority: Priority,
    pub unknown_outcome: UnknownOutcome,
    pub recipients: usize,
    pub wait: Duration,
    pub expire_in: Option<Duration>,
    pub age: Duration,
}

impl Default for Draft {
    fn default() -> Self {
        Self {
            client: "shop",
            chain: "default",
            key: None,
            priority: Priority::Normal,
            unknown_outcome: UnknownOutcome::Resend,
            recipients: 1,
            wait: Duration::ZERO,
            expire_in: None,
            age: Duration::ZERO,
        }
    }
}

impl Draft {
    pub fn keyed(key: impl Into<String>, request: &'static str) -> Self {
        Self { key: Some((key.into(), request)), ..Self::default() }
    }

    pub fn new_message(&self, outbox: &Outbox) -> NewMessage {
        let accepted_at = outbox.clock().now() - self.age;
        let mailbox = |text: String| Mailbox { name: None, address: EmailAddress::parse(&text).unwrap() };
        let email = Email {
            from: mailbox("billing@example.com".into()),
            to: (0..self.recipients).map(|n| mailbox(format!("secret-{n}@example.org"))).collect(),
            cc: Vec::new(),
            bcc: Vec::new(),
            reply_to: Vec::new(),
            subject: "Invoice".into(),
            text: Some("Please find it attached.".into()),
            html: None,
            attachments: Vec::new(),
            headers: Vec::new(),
            tags: vec!["a".into(), "b".into()],
            metadata: BTreeMap::new(),
            document_type: Some("INVOICE".into()),
            origin: Default::default(),
            repairs: Vec::new(),
            has_invalid_pdf: false,
        };
        let message = Message {
            id: MessageId::new_at(accepted_at),
            client: ClientId::new(self.client),
            accepted_at,
            correlation_id: "order-7".into(),
            trace: TraceContext { traceparent: "00-a-b-01".into(), tracestate: "x=1".into() },
            priority: self.priority,
            unknown_outcome: self.unknown_outcome,
            ignores_suppression: false,
            sensitive: false,
            scheduled_for: (!self.wait.is_zero()).then(|| accepted_at + self.wait),
            expire_at: None,
            not_through: None,
            marked_by: None,
            blanket_mark: None,
            phrase: None,
            tracking_opt_outs: [].into(),
            email,
        };
        NewMessage {
            message: Arc::new(message),
            chain: self.chain.into(),
            idempotency: self.key.as_ref().map(|(key, request)| IdempotencyKey {
                key: key.clone(),
                fingerprint: request.as_bytes().to_vec(),
                ..Default::default()
            }),
            send_at: accepted_at + self.wait,
            expire_at: self.expire_in.map(|wait| accepted_at + wait),
            give_up_at: accepted_at + 3 * DAY,
        }
    }

    /// Accepts that many messages, and returns their ids.
    pub async fn accept(&self, outbox: &Outbox, count: usize) -> Vec<MessageId> {
        let messages: Vec<NewMessage> = (0..count).map(|_| self.new_message(outbox)).collect();
        let accepted = insert(outbox, &messages).await.unwrap();
        assert!(accepted.iter().all(|answer| *answer == AcceptResult::New), "{accepted:?}");
        messages.iter().map(|new| new.message.id).collect()
    }
}

/// A request for up to `limit` messages of every lane of a chain, from the beginning.
pub async fn request_of(outbox: &Outbox, chain: &str, provider: &str, limit: usize) -> ClaimRequest {
    let seen = outbox.list_lanes().await.unwrap().into_iter().filter(|seen| seen.lane.chain == chain);
    let from_beginning = |seen: LaneDue| LaneClaim {
        lane: seen.lane.id,
        chain: seen.lane.chain,
        provider: ProviderName::new(provider),
        since: None,
        limit,
    };
    ClaimRequest {
        lanes: seen.map(from_beginning).collect(),
        limit,
        lease: 30 * SECOND,
        max_rounds: Some(MAX_ROUNDS),
        idempotent: Vec::new(),
        may_reclaim: true,
        own_tokens: Vec::new(),
    }
}

pub async fn request(outbox: &Outbox, limit: usize) -> ClaimRequest {
    request_of(outbox, "default", "primary", limit).await
}

/// Claims up to that many messages from any lane. The outbox's clock may be slightly ahead of the database's, so this
/// waits until messages that were just accepted are due.
pub async fn claim(outbox: &Outbox, limit: usize) -> Vec<ClaimedMessage> {
    let now = outbox.clock().now();
    loop {
        let claims = outbox.claim(&request(outbox, limit).await).await.unwrap();
        let is_a_moment_behind = claims.at < now && now - claims.at < SECOND;
        if !claims.messages.is_empty() || !is_a_moment_behind {
            return claims.messages;
        }
    }
}

/// An attempt with an outcome class for each recipient.
pub fn attempt(provider: &str, classes: &[OutcomeClass]) -> Attempt {
    let verdict =
        |class: OutcomeClass| Verdict::new(class, OutcomeScope::Provider, format!("code {class:?}"), "so it said");
    let verdicts = (0u16..).zip(classes).map(|(index, &class)| (RecipientIndex(index), verdict(class))).collect();
    Attempt {
        provider: Some(ProviderName::new(provider)),
        // Postgres stores microseconds.
        started_at: OffsetDateTime::now_utc().truncate_to_microsecond(),
        duration: Duration::from_micros(12_345),
        recognizes_key_for: None,
        outcome: Outcome {
            verdicts,
            provider_message_id: Some("their-id".into()),
            signal: ProviderSignal::Healthy,
            cause: None,
        },
        skipped: Vec::new(),
    }
}

/// An attempt whose reply was lost, at a provider that recognizes a retry. Only such a provider is asked first again.
pub fn lost_reply_with_key(provider: &str) -> Attempt {
    Attempt { recognizes_key_for: Some(DAY), ..attempt(provider, &[OutcomeClass::OutcomeUnknown]) }
}

/// The value of `retry.max_rounds` in [`policy`] and in claims.
pub const MAX_ROUNDS: u32 = 3;

pub fn policy() -> RetryPolicy {
    RetryPolicy {
        max_rounds: Some(MAX_ROUNDS),
        base_delay: 60 * SECOND,
        growth: Growth::Linear,
        ceiling: HOUR,
        jitter: 0.0,
        longest_wait: 72 * HOUR,
    }
}

/// What a dispatcher writes back after these attempts.
pub fn settlement(claimed: &ClaimedMessage, recipients: u16, attempts: Vec<Attempt>) -> Settlement {
    let round = Round { attempts, ..Round::default() };
    let open = claimed.open.clone().unwrap_or_else(|| (0..recipients).map(RecipientIndex).collect());
    let decided = next(&claimed.state, &open, &round, &policy(), OffsetDateTime::now_utc(), 0.5);
    settlement_of(claimed, round.attempts, decided)
}

pub fn settlement_of(claimed: &ClaimedMessage, attempts: Vec<Attempt>, next: Next) -> Settlement {
    Settlement::new(claimed.lease, claimed.state.rounds + 1, Round { attempts, ..Round::default() }, next)
}

/// The express path to a dispatcher with so many send slots, which knows the lane of the default draft and that nothing
/// waits in it. Its provider is never called.
pub async fn express_path(db: &Database, settings: &Dispatch, wake: &Notifier) -> (ExpressPath, ExpressReceiver) {
    db.execute(
        "insert into lane (chain, priority, client) values ('default', 'NORMAL', 'shop') on conflict do nothing",
    )
    .await;
    let clock = db.outbox.clock();
    let provider = config::Provider::new(ProviderKind::Smtp(SmtpProvider::new("localhost")));
    let adapter = registry::build("primary", &provider).unwrap();
    let providers = ManagedProviders::new([(adapter, provider)], &ProviderRegistry::default(), clock);
    let chain = Chain::new("default", &config::Chain::from_iter(["primary"]), &providers).unwrap();
    let chains = config::Reloadable::new(BTreeMap::from([("default".to_owned(), chain)]));
    let (path, receiver) =
        ExpressReceiver::new(settings, config::Settings::default().budgets(), &chains, wake, CancellationToken::new());
    let lanes = db.outbox.list_lanes().await.unwrap().into_iter().map(|seen| LaneDue { earliest: None, ..seen });
    receiver.refresh(lanes.collect(), clock.now());
    (path, receiver)
}

/// Waits until a session of this database waits for a lock on the table.
pub async fn until_blocked_on(database: &Database, table: &str) {
    // The databases of all tests are copies of one, so their tables have the same OIDs.
    let waiting = format!(
        "pg_locks where relation = '{table}'::regclass and not granted
        and database = (select oid from pg_database where datname = current_database())"
    );
    // A sleep would be long on a slow `TestClock`.
    let started_at = std::time::Instant::now();
    while database.count(&waiting).await == 0 {
        assert!(started_at.elapsed() < WAIT_TIMEOUT, "no statement waits for {table}");
    }
}

/// Ends the leases of a process that was killed or frozen. No other process may be running.
pub async fn end_leases(database: &Database) {
    // A renewal that is still running would extend them again.
    let running = "pg_stat_activity where datname = current_database() and application_name = 'postrider'
        and state = 'active' and wait_event_type is distinct from 'Client'";
    until("its statements have ended", || async { database.count(running).await == 0 }).await;
    database.execute("update pending set due_at = now() where status = 'IN_PROCESS'").await;
}
