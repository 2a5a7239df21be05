//! Due messages are claimed once, and expired or abandoned ones are handled.

use std::{
    collections::{BTreeSet, HashMap},
    time::Duration,
};

use postrider_email::{
    delivery::{Attempt, DeliveryState, Next, OutcomeClass, ProviderName, RetryPolicy, Round, Status, next},
    message::{ClientId, MessageId, RecipientIndex, UnknownOutcome},
};
use postrider_store::{
    AttemptStart, ClaimRequest, ClaimResult, ClaimedMessage, HistoryKind, LaneClaim, LaneResult, LeaseStatus,
    MessageStatus, Outbox, Remaining, Store,
};
use postrider_test_support::{
    database_relay::DatabaseRelay,
    outbox::{DAY, Draft, HOUR, MAX_ROUNDS, SECOND, attempt, claim, policy, request, request_of, until_blocked_on},
    postgres::Database,
};
use sqlx::PgPool;
use time::OffsetDateTime;
use tokio::{task::JoinSet, time::sleep};

use super::{begin, claimed_one, let_leases_run_out};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_claims_take_each_message_once() {
    let db = Database::new().await;
    let ids: BTreeSet<MessageId> = Draft::default().accept(&db.outbox, 400).await.into_iter().collect();
    let mut claimers = JoinSet::new();
    for n in 0..8 {
        let outbox = if n % 2 == 0 { db.outbox.clone() } else { db.another_process().await.outbox };
        let sql = db.sql.clone();
        claimers.spawn(async move {
            let mut mine = Vec::new();
            loop {
                let claimed = claim(&outbox, 7).await;
                // A claim skips rows that another one has locked, so an empty result is not the end.
                if claimed.is_empty() && !is_any_due(&sql).await {
                    return mine;
                }
                mine.extend(claimed.iter().map(|claimed| claimed.lease));
            }
        });
    }
    let leases: Vec<_> = claimers.join_all().await.into_iter().flatten().collect();
    assert_eq!(leases.len(), 400);
    assert_eq!(leases.iter().map(|lease| lease.id).collect::<BTreeSet<_>>(), ids);
    assert_eq!(leases.iter().map(|lease| lease.token).collect::<BTreeSet<_>>().len(), 400, "tokens are unlike");
}

async fn is_any_due(sql: &PgPool) -> bool {
    sqlx::query_scalar("select exists (select from pending where due_at <= now())").fetch_one(sql).await.unwrap()
}

#[tokio::test]
async fn a_claim_returns_the_accepted_message_and_its_lease() {
    let db = Database::new().await;
    let draft = Draft { unknown_outcome: UnknownOutcome::Hold, expire_in: Some(DAY), ..Draft::default() };
    let before = db.outbox.clock().now();
    let claimed = claimed_one(&db, &draft).await;
    assert!(claimed.leased_until > before + 29 * SECOND && claimed.leased_until < before + 31 * SECOND);
    assert_eq!(claimed.chain, "default");
    assert_eq!(claimed.provider, ProviderName::new("primary"));
    assert_eq!((claimed.state.try_first.is_some(), claimed.state.untried, claimed.state.rounds), (false, true, 0));
    assert_eq!((claimed.open.clone(), claimed.state.accepted_before, claimed.state.unknown_since), (None, false, None));
    assert_eq!(claimed.state.unknown_outcome, UnknownOutcome::Hold);
    assert!(claimed.state.expire_at.is_some_and(|at| at > before + 23 * HOUR));
    assert!(claimed.state.give_up_at > before + 2 * DAY);
    assert!(claim(&db.outbox, 10).await.is_empty(), "it is claimed once");
}

#[tokio::test]
async fn only_the_requested_lanes_are_claimed_from() {
    let db = Database::new().await;
    Draft { chain: "other", ..Draft::default() }.accept(&db.outbox, 1).await;
    assert!(claim(&db.outbox, 10).await.is_empty());
    let request = request_of(&db.outbox, "other", "second", 10).await;
    let claimed = db.outbox.claim(&request).await.unwrap().messages;
    assert_eq!((claimed[0].chain.as_str(), claimed[0].provider.as_str()), ("other", "second"));
    assert_eq!(claimed[0].lane, request.lanes[0].lane);
}

/// A lane for each client, with that many messages, in the given order.
async fn lanes_of(db: &Database, clients: &[(&'static str, usize)]) -> (Vec<LaneClaim>, Vec<Vec<MessageId>>) {
    let (mut ids, mut lanes) = (Vec::new(), Vec::new());
    for &(client, count) in clients {
        ids.push(Draft { client, ..Draft::default() }.accept(&db.outbox, count).await);
    }
    let all = request(&db.outbox, 100).await.lanes;
    let seen = db.outbox.list_lanes().await.unwrap();
    for (client, _) in clients {
        let lane = seen.iter().find(|seen| seen.lane.client == ClientId::new(client)).unwrap().lane.id;
        lanes.push(all.iter().find(|asked| asked.lane == lane).unwrap().clone());
    }
    (lanes, ids)
}

async fn accepted_at(db: &Database, id: MessageId) -> OffsetDateTime {
    db.outbox.status(&[id], None).await.unwrap()[0].accepted_at
}

fn ids_of(claims: &ClaimResult) -> Vec<MessageId> {
    claims.messages.iter().map(|one| one.lease.id).collect()
}

#[tokio::test]
async fn lanes_are_claimed_from_in_the_given_order_up_to_the_limit() {
    let db = Database::new().await;
    let (lanes, ids) = lanes_of(&db, &[("a", 3), ("b", 3), ("c", 3)]).await;
    let [a, b, c] = [&lanes[0], &lanes[1], &lanes[2]];
    let limited = |asked: &LaneClaim, limit| LaneClaim { limit, ..asked.clone() };
    let asked = vec![limited(c, 2), limited(a, 5), limited(b, 5)];
    let claims = db.outbox.claim(&ClaimRequest { lanes: asked, ..request(&db.outbox, 4).await }).await.unwrap();
    assert_eq!(ids_of(&claims), [ids[2][0], ids[2][1], ids[0][0], ids[0][1]]);
    let (of_c, of_a) = (accepted_at(&db, ids[2][1]).await, accepted_at(&db, ids[0][1]).await);
    let found = |asked: &LaneClaim, remaining| LaneResult { lane: asked.lane, found: 2, remaining };
    assert_eq!(claims.lanes, [found(c, Remaining::From(of_c)), found(a, Remaining::From(of_a))], "b was not scanned");

    let claims = db.outbox.claim(&ClaimRequest { lanes, ..request(&db.outbox, 100).await }).await.unwrap();
    assert_eq!(ids_of(&claims), [vec![ids[0][2]], ids[1].clone(), vec![ids[2][2]]].concat());
    let left: Vec<(usize, Remaining)> = claims.lanes.iter().map(|lane| (lane.found, lane.remaining)).collect();
    assert_eq!(left, [(1, Remaining::Nothing), (3, Remaining::Nothing), (1, Remaining::Nothing)]);
}

#[tokio::test]
async fn messages_due_before_the_position_are_not_claimed() {
    let db = Database::new().await;
    Draft { age: HOUR, ..Draft::default() }.accept(&db.outbox, 1).await;
    let after = Draft { age: SECOND, ..Draft::default() }.accept(&db.outbox, 1).await;
    let mut request = request(&db.outbox, 10).await;
    request.lanes[0].since = Some(db.outbox.clock().now() - HOUR / 2);
    let claims = db.outbox.claim(&request).await.unwrap();
    assert_eq!(ids_of(&claims), after);
    assert_eq!(claims.lanes[0].remaining, Remaining::Nothing);
}

#[tokio::test]
async fn a_lane_with_a_reclaimed_message_is_scanned_again_from_there() {
    let db = Database::new().await;
    let held = claimed_one(&db, &Draft::default()).await;
    Draft::default().accept(&db.outbox, 3).await;
    let_leases_run_out(&db).await;
    let claims = db.outbox.claim(&request(&db.outbox, 10).await).await.unwrap();
    assert_eq!(claims.messages.len(), 4);
    let reclaimed = claims.messages.iter().find(|one| one.lease.id == held.lease.id).unwrap();
    assert_eq!((reclaimed.state.rounds, reclaimed.state.try_first.is_some(), reclaimed.lane), (1, true, held.lane));
    assert!(
        matches!(claims.lanes[0], LaneResult { found: 4, remaining: Remaining::From(_), .. }),
        "{:?}",
        claims.lanes
    );
}

#[tokio::test]
async fn a_thousand_lanes_are_claimed_from_in_one_call() {
    let db = Database::new().await;
    db.execute(
        "insert into lane (chain, priority, client)
        select 'default', 'NORMAL', 'client ' || n from generate_series(1, 1000) as n;
        insert into pending (id, lane, status, due_at, give_up_at, hold)
        select
            (substr('0190d7ac-0000-7000-8000-000000000000', 1, 24) || lpad(lane.id::text, 12, '0'))::uuid,
            lane.id, 'NOT_YET_SENT', now(), now() + interval '1 day', false
        from lane",
    )
    .await;
    let claims = db.outbox.claim(&request(&db.outbox, 900).await).await.unwrap();
    assert_eq!((claims.messages.len(), claims.lanes.len()), (900, 900));
    let claims = db.outbox.claim(&request(&db.outbox, 900).await).await.unwrap();
    assert_eq!((claims.messages.len(), claims.lanes.len()), (100, 1000));
}

#[tokio::test]
async fn paused_lanes_are_not_claimed_from_but_their_expired_messages_end() {
    let db = Database::new().await;
    let (lanes, ids) = lanes_of(&db, &[("a", 5), ("b", 5)]).await;
    db.execute("update lane set paused = true where client = 'a'").await;
    assert_eq!(claim(&db.outbox, 50).await.iter().map(|one| one.lease.id).collect::<Vec<_>>(), ids[1]);
    db.execute(&format!("update pending set expire_at = now() where id = '{}'", ids[0][0])).await;
    assert_eq!(db.outbox.end_overdue(&[lanes[0].lane], &[]).await.unwrap(), 1);
    assert!(claim(&db.outbox, 50).await.is_empty());
    let seen = db.outbox.list_lanes().await.unwrap();
    let is_paused = |lane| seen.iter().find(|seen| seen.lane.id == lane).unwrap().lane.paused;
    assert!(is_paused(lanes[0].lane) && !is_paused(lanes[1].lane));
}

#[tokio::test]
async fn a_scan_reports_the_earliest_due_time_of_every_lane() {
    let db = Database::new().await;
    let due = Draft { client: "due", age: HOUR, ..Draft::default() };
    let later = Draft { client: "later", wait: HOUR, ..Draft::default() };
    let (due, later) = (due.accept(&db.outbox, 2).await, later.accept(&db.outbox, 2).await);
    let none = Draft { client: "none", ..Draft::default() }.accept(&db.outbox, 1).await;
    db.execute(&format!("delete from pending where id = '{}'", none[0])).await;
    let seen = db.outbox.list_lanes().await.unwrap();
    let expected = [Some(accepted_at(&db, due[0]).await), Some(accepted_at(&db, later[0]).await + HOUR), None];
    assert_eq!(seen.iter().map(|seen| seen.earliest).collect::<Vec<_>>(), expected);

    let now = db.outbox.clock().now();
    let asked: Vec<_> = seen.iter().map(|seen| (seen.lane.id, now)).collect();
    let next = db.outbox.next_due(&asked).await.unwrap();
    assert_eq!(next, [(seen[1].lane.id, expected[1].unwrap())]);
}

/// A state in which a claim may find a message.
#[derive(Clone, Copy, Debug)]
struct ClaimSituation {
    hold: bool,
    taken: bool,
    begun: bool,
    idempotent: bool,
    canceled: bool,
    expired: bool,
    gave_up: bool,
    accepted_before: bool,
    unknown_before: bool,
    rounds: u32,
}

impl ClaimSituation {
    /// All possible states.
    fn all() -> Vec<Self> {
        let mut all = Vec::new();
        for bits in 0..1024u32 {
            let bit = |n: u32| bits & (1 << n) != 0;
            let situation = Self {
                hold: bit(0),
                taken: bit(1),
                begun: bit(2),
                idempotent: bit(3),
                canceled: bit(4),
                expired: bit(5),
                gave_up: bit(6),
                accepted_before: bit(7),
                unknown_before: bit(8),
                rounds: if bit(9) { MAX_ROUNDS - 1 } else { 1 },
            };
            // Only a claimed message can have a started attempt.
            if situation.taken || !situation.begun {
                all.push(situation);
            }
        }
        all
    }

    fn provider(self) -> &'static str {
        if self.idempotent { "knows-keys" } else { "primary" }
    }

    async fn arrange(self, db: &Database, id: MessageId) {
        let sql = format!(
            "update pending set
                status = '{status}', token = {token}, provider = '{provider}', ask_first = {unknown},
                begun_at = {begun_at}, cancel_requested = {canceled}, accepted_before = {accepted},
                unknown_since = case when {unknown} then now() - interval '1 hour' end,
                expire_at = case when {expired} then now() - interval '1 second' end,
                give_up_at = case when {gave_up} then now() - interval '1 second' else now() + interval '1 day' end,
                due_at = now() - interval '1 second', rounds = {rounds}, hold = {hold}, open_recipients = '{{0}}',
                attempts = 1, last_attempt_at = now(), last_provider = 'x', last_class = 'UNAVAILABLE'
            where id = '{id}'",
            status = if self.taken { "IN_PROCESS" } else { "REQUIRED_RESEND" },
            token = if self.taken { "7" } else { "null" },
            provider = self.provider(),
            unknown = self.unknown_before,
            begun_at = if self.begun { "now() - interval '1 minute'" } else { "null" },
            canceled = self.canceled,
            accepted = self.accepted_before,
            expired = self.expired,
            gave_up = self.gave_up,
            rounds = self.rounds,
            hold = self.hold,
        );
        db.execute(&sql).await;
    }

    /// The decision of the transition function: reclaiming a started attempt is a round with an unknown outcome,
    /// anything else a round without an attempt.
    fn next(self) -> Next {
        let now = OffsetDateTime::now_utc();
        // An interrupted round always counts, but a lost reply only in a message's first round. So the earlier rounds
        // are taken off the limit instead.
        let earlier_rounds = if self.begun { self.rounds } else { 0 };
        let policy = RetryPolicy { max_rounds: Some(MAX_ROUNDS - earlier_rounds), ..policy() };
        let standing = DeliveryState {
            try_first: None,
            skipped: Vec::new(),
            rounds: self.rounds - earlier_rounds,
            accepted_before: self.accepted_before,
            unknown_since: self.unknown_before.then_some(now - HOUR),
            unknown_provider: None,
            possible_copies: Default::default(),
            untried: false,
            cancel_requested: self.canceled,
            expire_at: self.expired.then_some(now - SECOND),
            give_up_at: if self.gave_up { now - SECOND } else { now + DAY },
            longest_wait: None,
            unknown_outcome: if self.hold { UnknownOutcome::Hold } else { UnknownOutcome::Resend },
        };
        let cut_off = Attempt {
            recognizes_key_for: self.idempotent.then_some(DAY),
            ..attempt(self.provider(), &[OutcomeClass::OutcomeUnknown])
        };
        let attempts = if self.begun { vec![cut_off] } else { Vec::new() };
        next(&standing, &[RecipientIndex(0)], &Round { attempts, ..Round::default() }, &policy, now, 0.5)
    }
}

/// Checks that the claim did what the transition function says.
fn check_fate(situation: ClaimSituation, claimed: Option<&ClaimedMessage>, after: &MessageStatus) {
    match situation.next() {
        Next::Retry { .. } => {
            let claimed = claimed.unwrap_or_else(|| panic!("{situation:?}: not claimed, {}", after.status));
            assert_eq!(after.status, Status::InProcess);
            assert_eq!(claimed.state.rounds, situation.rounds + u32::from(situation.begun), "{situation:?}");
            assert_eq!(claimed.state.try_first.is_some(), situation.begun || situation.unknown_before, "{situation:?}");
            let provider = if claimed.state.try_first.is_some() { situation.provider() } else { "primary" };
            assert_eq!(claimed.provider.as_str(), provider, "{situation:?}");
            assert_eq!(
                claimed.state.unknown_since.is_some(),
                situation.begun || situation.unknown_before,
                "{situation:?}"
            );
        }
        Next::Finished(status) | Next::Failed { status, .. } => {
            assert!(claimed.is_none(), "{situation:?}: claimed, not {status}");
            assert_eq!(after.status, status, "{situation:?}");
            assert_eq!(after.finished_at.is_some(), status.is_finished(), "{situation:?}");
            assert_eq!(after.due_at, None, "{situation:?}");
        }
    }
    let kinds: Vec<HistoryKind> = after.events.iter().map(|event| event.kind).collect();
    let reclaimed = situation.taken.then_some(HistoryKind::Reclaim);
    let ended = match situation {
        ClaimSituation { canceled: true, .. } => Some(HistoryKind::Canceled),
        ClaimSituation { expired: true, .. } => Some(HistoryKind::Expired),
        ClaimSituation { gave_up: true, .. } => Some(HistoryKind::GaveUp),
        _ => None,
    };
    assert_eq!(kinds, reclaimed.into_iter().chain(ended).collect::<Vec<_>>(), "{situation:?}");
    let reclaimed = after.events.iter().find(|event| event.kind == HistoryKind::Reclaim);
    assert_eq!(
        reclaimed.and_then(|event| event.class),
        situation.begun.then_some(OutcomeClass::OutcomeUnknown),
        "a reclaim is an attempt of unknown outcome if sending had begun: {situation:?}"
    );
}

#[tokio::test]
async fn a_claim_and_the_transition_function_agree_in_every_situation() {
    let db = Database::new().await;
    let situations = ClaimSituation::all();
    let ids = Draft::default().accept(&db.outbox, situations.len()).await;
    for (situation, id) in situations.iter().zip(&ids) {
        situation.arrange(&db, *id).await;
    }
    let idempotent = vec![ProviderName::new("knows-keys")];
    let request = ClaimRequest { idempotent, ..request(&db.outbox, 2000).await };
    let claimed = db.outbox.claim(&request).await.unwrap().messages;
    let claimed: HashMap<MessageId, &ClaimedMessage> = claimed.iter().map(|one| (one.lease.id, one)).collect();
    let after = db.outbox.status(&ids, None).await.unwrap();
    for (situation, after) in situations.iter().zip(&after) {
        check_fate(*situation, claimed.get(&after.id).copied(), after);
    }
}

#[tokio::test]
async fn a_sweep_ends_the_same_messages_as_a_claim_and_claims_nothing() {
    let db = Database::new().await;
    let over: Vec<ClaimSituation> =
        ClaimSituation::all().into_iter().filter(|s| s.canceled || s.expired || s.gave_up).step_by(7).collect();
    let ids = Draft::default().accept(&db.outbox, over.len() + 2).await;
    for (situation, id) in over.iter().zip(&ids) {
        situation.arrange(&db, *id).await;
    }
    let lane = db.outbox.list_lanes().await.unwrap()[0].lane.id;
    assert_eq!(db.outbox.end_overdue(&[], &[]).await.unwrap(), 0);
    assert_eq!(db.outbox.end_overdue(&[lane], &[]).await.unwrap(), over.len() as u64);
    let after = db.outbox.status(&ids, None).await.unwrap();
    for (situation, after) in over.iter().zip(&after) {
        check_fate(*situation, None, after);
    }
    assert!(after[over.len()..].iter().all(|rest| rest.status == Status::NotYetSent), "the rest waits");
    assert_eq!(db.outbox.end_overdue(&[lane], &[]).await.unwrap(), 0);
}

#[tokio::test]
async fn untried_messages_expire_or_fail_before_they_are_sent() {
    let db = Database::new().await;
    let expired = Draft { age: HOUR, expire_in: Some(SECOND), ..Draft::default() }.accept(&db.outbox, 1).await[0];
    let given_up = Draft { age: 4 * HOUR, ..Draft::default() }.accept(&db.outbox, 1).await[0];
    db.execute(&format!("update pending set give_up_at = now() where id = '{given_up}'")).await;
    assert!(claim(&db.outbox, 10).await.is_empty());
    let after = db.outbox.status(&[expired, given_up], None).await.unwrap();
    assert_eq!(after[0].status, Status::Expired);
    assert_eq!(after[1].status, Status::FailedRetriesExhausted);
    let pending: Vec<MessageId> =
        db.outbox.status(&[expired, given_up], None).await.unwrap().iter().map(|s| s.id).collect();
    assert_eq!(pending, [expired, given_up], "both are still in the outbox");
    assert_eq!(db.count("pending").await, 1, "only one of them needs manual action");
}

#[tokio::test]
async fn claims_continue_past_expired_messages() {
    let db = Database::new().await;
    Draft { age: HOUR, expire_in: Some(SECOND), ..Draft::default() }.accept(&db.outbox, 20).await;
    let alive = Draft::default().accept(&db.outbox, 1).await;
    let mut claimed = Vec::new();
    loop {
        let claims = db.outbox.claim(&request(&db.outbox, 5).await).await.unwrap();
        claimed.extend(ids_of(&claims));
        if !claims.has_remaining() {
            break;
        }
    }
    assert_eq!(claimed, alive);
    assert_eq!(db.count("event where kind = 'EXPIRED'").await, 20);
}

#[tokio::test]
async fn a_message_that_crashes_its_dispatcher_fails_after_the_last_round() {
    let db = Database::new().await;
    let id = claimed_one(&db, &Draft::default()).await.lease.id;
    for round in 1..MAX_ROUNDS {
        let_leases_run_out(&db).await;
        let again = claim(&db.outbox, 10).await;
        assert_eq!((again.len(), again[0].state.rounds), (1, round));
        assert!(again[0].state.try_first.is_some(), "the provider that may have it is asked first");
        begin(&db, &again[0]).await;
    }
    let_leases_run_out(&db).await;
    assert!(claim(&db.outbox, 10).await.is_empty());
    let after = db.outbox.status(&[id], None).await.unwrap().remove(0);
    assert_eq!((after.status, after.rounds), (Status::FailedRetriesExhausted, 3));
    let rounds: Vec<_> = after.events.iter().map(|e| (e.kind, e.round, e.class)).collect();
    let reclaim = |round| (HistoryKind::Reclaim, Some(round), Some(OutcomeClass::OutcomeUnknown));
    assert_eq!(rounds, [reclaim(1), reclaim(2), reclaim(3)]);
    assert_eq!(after.events[0].verdicts.len(), 1, "it covers the unfinished recipients");
}

#[tokio::test]
async fn a_message_claimed_by_crashing_processes_loses_at_most_one_round() {
    let db = Database::new().await;
    let id = claimed_one(&db, &Draft::default()).await.lease.id;
    for _ in 0..2 * MAX_ROUNDS {
        let_leases_run_out(&db).await;
        let again = claim(&db.outbox, 10).await;
        assert_eq!((again.len(), again[0].state.rounds, again[0].is_start_recorded), (1, 1, false));
    }
    let after = db.outbox.status(&[id], None).await.unwrap().remove(0);
    let unknown = after.events.iter().filter(|event| event.class == Some(OutcomeClass::OutcomeUnknown)).count();
    assert_eq!((after.status, after.rounds, unknown), (Status::InProcess, 1, 1));
}

#[tokio::test]
async fn a_reclaim_leaves_a_message_alone_that_changed_after_it_was_read() {
    let db = Database::new().await;
    Draft::default().accept(&db.outbox, 2).await;
    let held = claim(&db.outbox, 10).await;
    let_leases_run_out(&db).await;
    // Of the statements of a claim only the last writes to the history, so both claims have read when they wait.
    let mut lock = db.sql.begin().await.unwrap();
    sqlx::raw_sql("lock table event in share mode").execute(&mut *lock).await.unwrap();
    let waits = "pg_stat_activity where datname = current_database() and wait_event = 'relation'";
    let mut claims = Vec::new();
    for waiting in 1..=2 {
        let outbox = db.outbox.clone();
        claims.push(tokio::spawn(async move { claim(&outbox, 10).await }));
        while db.count(waits).await < waiting {
            tokio::task::yield_now().await;
        }
    }
    db.outbox.renew(&[held[0].lease], HOUR).await.unwrap();
    lock.commit().await.unwrap();
    let mut reclaimed = Vec::new();
    for claim in claims {
        reclaimed.extend(claim.await.unwrap().iter().map(|one| (one.lease.id, one.state.rounds)));
    }
    assert_eq!(reclaimed, [(held[1].lease.id, 1)]);
    assert_eq!(db.count("event where kind = 'TAKEOVER'").await, 1);
}

#[tokio::test]
async fn concurrent_sweeps_end_each_message_of_several_batches_once() {
    let db = Database::new().await;
    Draft { age: HOUR, expire_in: Some(SECOND), ..Draft::default() }.accept(&db.outbox, 2500).await;
    let lanes = [db.outbox.list_lanes().await.unwrap()[0].lane.id];
    let (one, other) = tokio::join!(db.outbox.end_overdue(&lanes, &[]), db.outbox.end_overdue(&lanes, &[]));
    assert_eq!(one.unwrap() + other.unwrap(), 2500);
    assert_eq!(db.count("event where kind = 'EXPIRED'").await, 2500);
}

#[tokio::test]
async fn a_claim_without_reclaim_leaves_expired_leases_alone() {
    let db = Database::new().await;
    let held = claimed_one(&db, &Draft::default()).await;
    let waiting = Draft::default().accept(&db.outbox, 1).await;
    let_leases_run_out(&db).await;

    let request = ClaimRequest { may_reclaim: false, ..request(&db.outbox, 10).await };
    let claimed = db.outbox.claim(&request).await.unwrap().messages;
    assert_eq!(claimed.iter().map(|one| one.lease.id).collect::<Vec<_>>(), waiting);
    let holding = db.outbox.renew(&[held.lease], HOUR).await.unwrap();
    assert!(matches!(holding[..], [(_, LeaseStatus::Held { .. })]), "{holding:?}");
}

#[tokio::test]
async fn of_the_expired_leases_only_those_of_the_caller_are_left_alone() {
    let db = Database::new().await;
    let own = claimed_one(&db, &Draft::default()).await;
    let abandoned = claimed_one(&db, &Draft::default()).await;
    let_leases_run_out(&db).await;

    let request = ClaimRequest { own_tokens: vec![own.lease.token], ..request(&db.outbox, 10).await };
    let claims = db.outbox.claim(&request).await.unwrap();
    assert_eq!(claims.messages.iter().map(|one| one.lease.id).collect::<Vec<_>>(), [abandoned.lease.id]);
    assert_eq!(claims.lanes[0].found, 1, "the caller would claim nonstop");

    db.execute("update pending set cancel_requested = true").await;
    assert_eq!(db.outbox.end_overdue(&[own.lane], &request.own_tokens).await.unwrap(), 0);
    assert_eq!(db.outbox.end_overdue(&[own.lane], &[]).await.unwrap(), 1);
}

#[tokio::test]
async fn a_delayed_claim_reclaims_nothing() {
    let db = Database::new().await;
    let relay = DatabaseRelay::before(&db).await;
    let outbox = Store::connect(&db.settings, relay.url()).await.unwrap().outbox;
    claimed_one(&db, &Draft::default()).await;
    let_leases_run_out(&db).await;
    let request = ClaimRequest { lease: 2 * SECOND, ..request(&outbox, 10).await };
    relay.freeze_all();
    let held_up = tokio::spawn({
        let outbox = outbox.clone();
        async move { outbox.claim(&request).await }
    });
    sleep(2 * SECOND).await;
    relay.thaw();
    assert!(held_up.await.unwrap().unwrap().messages.is_empty());
    assert_eq!(db.count("event where kind = 'TAKEOVER'").await, 0);
    assert_eq!(claim(&outbox, 10).await.len(), 1, "the next claim does");
}

#[tokio::test]
async fn under_hold_a_reclaim_before_the_first_attempt_uses_no_round() {
    let db = Database::new().await;
    let hold = Draft { unknown_outcome: UnknownOutcome::Hold, ..Draft::default() };
    let first = claimed_one(&db, &hold).await;
    let_leases_run_out(&db).await;
    let second = claim(&db.outbox, 10).await.remove(0);
    assert_ne!(second.lease.token, first.lease.token);
    assert_eq!((second.state.rounds, second.state.untried, second.state.unknown_since), (0, true, None));

    let provider = ProviderName::new("primary");
    db.outbox
        .record_attempt_start(&second.lease, &AttemptStart::new(1, &[], &[RecipientIndex(0)], &provider))
        .await
        .unwrap();
    let_leases_run_out(&db).await;
    assert!(claim(&db.outbox, 10).await.is_empty());
    let after = db.outbox.status(&[second.lease.id], None).await.unwrap().remove(0);
    assert_eq!(after.status, Status::FailedOutcomeUnknown);
    assert_eq!(after.provider, Some(provider), "the row names the provider that may have it");
}

#[tokio::test]
async fn an_unreadable_row_fails_and_the_others_are_claimed() {
    let db = Database::new().await;
    let ids = Draft::default().accept(&db.outbox, 3).await;
    // An id without a time in it.
    db.execute(&format!("update pending set id = '8e0d3e1c-1111-4111-8111-111111111111' where id = '{}'", ids[1]))
        .await;
    let claimed = claim(&db.outbox, 10).await;
    let claimed: BTreeSet<MessageId> = claimed.iter().map(|one| one.lease.id).collect();
    assert_eq!(claimed, BTreeSet::from([ids[0], ids[2]]));
    assert_eq!(db.count("pending where status = 'FAILED_NOT_RETRYABLE'").await, 1);
    let_leases_run_out(&db).await;
    assert_eq!(claim(&db.outbox, 10).await.len(), 2, "and it does not come again");
}

#[tokio::test]
async fn the_clock_of_the_database_decides_what_is_due() {
    let db = Database::new().await;
    let exact = db.outbox.clock().now();
    db.outbox.clock().correct(time::Duration::hours(5));
    db.store.database.measure_clock().await.unwrap();
    assert!((db.outbox.clock().now() - exact).abs() < Duration::from_secs(60), "measured anew");
    Draft { wait: HOUR, ..Draft::default() }.accept(&db.outbox, 1).await;
    db.outbox.clock().correct(time::Duration::hours(5));
    assert!(claim(&db.outbox, 10).await.is_empty());
}

/// Claims over connections that fall silent while a statement waits for that table: it is committed, and nobody is told.
async fn claim_without_answer(db: &Database, relay: &DatabaseRelay, outbox: &Outbox, table: &str) {
    let request = ClaimRequest { lease: HOUR, ..request(outbox, 10).await };
    let mut lock = db.sql.begin().await.unwrap();
    let sql = format!("lock table {table} in share mode");
    sqlx::raw_sql(sqlx::AssertSqlSafe(sql)).execute(&mut *lock).await.unwrap();
    let claiming = tokio::spawn({
        let outbox = outbox.clone();
        async move { outbox.claim(&request).await }
    });
    until_blocked_on(db, table).await;
    relay.freeze_connections();
    lock.commit().await.unwrap();
    let claims = claiming.await.unwrap().unwrap();
    assert!(claims.messages.is_empty(), "the second try finds nothing");
    assert_eq!(db.count("pending where status = 'IN_PROCESS'").await, 3);
}

#[tokio::test]
async fn messages_whose_claim_was_never_answered_are_released_immediately() {
    let db = Database::new().await;
    let relay = DatabaseRelay::before(&db).await;
    let _clock = relay.clock();
    let outbox = relay.store(&db).await.outbox;
    // The connection knows the statement by now, and sends it without another question.
    Draft { wait: HOUR, ..Draft::default() }.accept(&outbox, 1).await;
    assert!(claim(&outbox, 10).await.is_empty());
    assert_eq!(outbox.next_unconfirmed_lookup(), None);
    let ids = Draft::default().accept(&outbox, 3).await;
    claim_without_answer(&db, &relay, &outbox, "pending").await;

    assert!(outbox.next_unconfirmed_lookup().is_some());
    assert_eq!(db.outbox.release_unconfirmed().await.unwrap(), 0, "another process knows nothing of them");
    assert_eq!(outbox.release_unconfirmed().await.unwrap(), 3);
    let after = db.outbox.status(&ids, None).await.unwrap();
    assert!(after.iter().all(|one| (one.status, one.events.len()) == (Status::NotYetSent, 0)));
    let claimed = claim(&outbox, 10).await;
    assert_eq!(claimed.len(), 3);

    // The claim is looked up again after a delay, since its statement could still have been running.
    tokio::time::sleep_until(outbox.next_unconfirmed_lookup().unwrap()).await;
    assert_eq!(outbox.release_unconfirmed().await.unwrap(), 0, "what was claimed since then is left alone");
    assert_eq!(db.count("pending where status = 'IN_PROCESS'").await, 3);
}

#[tokio::test]
async fn messages_whose_reclaim_was_never_answered_are_released_and_it_is_on_record_once() {
    let db = Database::new().await;
    let relay = DatabaseRelay::before(&db).await;
    let _clock = relay.clock();
    let outbox = relay.store(&db).await.outbox;
    let ids = Draft::default().accept(&outbox, 3).await;
    for _ in 0..2 {
        assert_eq!(claim(&outbox, 10).await.len(), 3);
        let_leases_run_out(&db).await;
    }
    // Only a reclaim writes to the history. The connection knows its statement by now.
    claim_without_answer(&db, &relay, &outbox, "event").await;
    assert_eq!(outbox.release_unconfirmed().await.unwrap(), 3);
    let again = claim(&outbox, 10).await;
    assert!(again.len() == 3 && again.iter().all(|one| one.state.rounds == 1), "{again:?}");
    for status in db.outbox.status(&ids, None).await.unwrap() {
        assert_eq!(status.events.iter().map(|event| event.kind).collect::<Vec<_>>(), [HistoryKind::Reclaim; 2]);
    }
}
