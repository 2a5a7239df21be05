//! Processes that share an outbox: notifications, membership, and messages whose chain no process has.

use std::collections::BTreeSet;

use postrider_config::Roles;
use postrider_email::{
    delivery::{ProviderName, Status},
    message::{ClientId, Priority},
};
use postrider_shared_health::LimitShare;
use postrider_store::{DueWork, LaneId, LaneMode, Member, Membership, Notifier};
use postrider_test_support::{
    outbox::{DAY, Draft, HOUR, claim, request},
    postgres::Database,
};

use super::{claimed_one, let_leases_run_out};

fn presence(roles: &str, chains: &[&str]) -> Member {
    let roles: Roles = roles.parse().unwrap();
    Member::new(&roles, chains.iter().map(|chain| (*chain).to_owned()))
}

/// Sends a heartbeat, and returns how many other processes send.
async fn others(db: &Database, presence: &Member) -> usize {
    db.store.cluster.heartbeat(presence).await.unwrap().others
}

async fn lane_of(db: &Database, client: &str) -> LaneId {
    let seen = db.outbox.list_lanes().await.unwrap();
    seen.into_iter().find(|seen| seen.lane.client == ClientId::new(client)).unwrap().lane.id
}

/// All notifications until the condition holds.
async fn heard(wake: &Notifier, is_that: impl Fn(&DueWork) -> bool) -> DueWork {
    let mut all = DueWork::default();
    while !is_that(&all) {
        wake.next_event().await;
        let DueWork { now, later, rescan: look_anew } = wake.take();
        all.now.extend(now);
        all.later.extend(later);
        all.rescan |= look_anew;
    }
    all
}

/// Ends the connections that listen, and returns how many there were.
async fn end_listeners(db: &Database) -> i64 {
    db.scalar(
        "select count(pg_terminate_backend(pid)) from pg_stat_activity
        where datname = current_database() and application_name = 'postrider listener'",
    )
    .await
}

#[tokio::test]
async fn one_statement_notifies_other_processes_of_accepted_messages() {
    let db = Database::new().await;
    let other = db.another_process().await.cluster;
    Draft { client: "now", ..Draft::default() }.accept(&db.outbox, 1).await;
    Draft { client: "later", ..Draft::default() }.accept(&db.outbox, 1).await;
    let (now, later) = (lane_of(&db, "now").await, lane_of(&db, "later").await);
    let (here, there) = (Notifier::new(db.outbox.clock().clone()), Notifier::new(other.clock().clone()));
    let listener = other.listener().await.unwrap().expect("it listens");
    let hearing = {
        let there = there.clone();
        tokio::spawn(async move { listener.forward_to(&there).await })
    };
    there.next_event().await;
    assert!(there.is_listening() && there.take().rescan, "earlier notifications were missed");

    let due_at = (db.outbox.clock().now() + HOUR).truncate_to_millisecond();
    for _ in 0..100 {
        here.accepted(now, db.outbox.clock().now());
        here.accepted(later, due_at);
    }
    db.store.cluster.notify_peers(&here).await.unwrap();
    let news = heard(&there, |news| !news.now.is_empty() && !news.later.is_empty()).await;
    let lanes: Vec<LaneId> = news.now.into_keys().collect();
    assert_eq!((lanes, news.later), (vec![now], BTreeSet::from([(due_at, later)])));
    db.store.cluster.notify_peers(&here).await.unwrap();
    here.lanes_changed();
    db.store.cluster.notify_peers(&here).await.unwrap();
    heard(&there, |news| news.rescan).await;

    assert_eq!(end_listeners(&db).await, 1);
    hearing.await.unwrap().expect("a lost connection is no failure");
    assert!(!there.is_listening(), "it has to poll");
}

#[tokio::test]
async fn processes_know_how_many_others_send() {
    let db = Database::new().await;
    let (one, two, api) = (
        presence("dispatch,maintain", &["default"]),
        presence("api,dispatch", &["default", "bulk"]),
        presence("api", &[]),
    );
    assert_eq!(others(&db, &one).await, 0);
    assert_eq!(others(&db, &two).await, 1);
    assert_eq!(others(&db, &api).await, 2);
    assert_eq!(others(&db, &one).await, 1, "a process that does not send is not counted");
    assert_eq!(db.count("dispatcher").await, 3);
    db.execute("update dispatcher set seen_at = now() - interval '31 seconds' where 'maintain' = any (roles)").await;
    assert_eq!(others(&db, &api).await, 1, "a process without a heartbeat is gone");
    db.execute("update dispatcher set seen_at = now() - interval '2 hours' where 'maintain' = any (roles)").await;
    assert_eq!(others(&db, &api).await, 1);
    assert_eq!(db.count("dispatcher").await, 2, "and forgotten");
    db.store.cluster.leave(&two).await.unwrap();
    assert_eq!(others(&db, &api).await, 0);
    assert_eq!(others(&db, &one).await, 0, "it comes back as it went");
    assert_eq!(db.count("dispatcher").await, 3, "its chains are remembered for a while");
}

#[tokio::test]
async fn an_account_is_shared_by_the_processes_that_send_through_it() {
    let db = Database::new().await;
    let through = |providers: &[&str]| {
        let kinds: Vec<_> = providers.iter().map(|name| ((*name).to_owned(), "http".to_owned())).collect();
        presence("dispatch", &["default"]).with_providers(kinds)
    };
    let share = |company: &Membership, provider: &str| company.shares[&ProviderName::new(provider)];
    let (both, one) = (through(&["a", "b"]), through(&["b"]));
    let alone = db.store.cluster.heartbeat(&both).await.unwrap();
    assert_eq!((share(&alone, "a"), share(&alone, "b")), (LimitShare::WHOLE, LimitShare::WHOLE));
    let second = db.store.cluster.heartbeat(&one).await.unwrap();
    assert_eq!((share(&second, "b"), second.shares.len()), (LimitShare::new(1, 1), 1));
    let first = db.store.cluster.heartbeat(&both).await.unwrap();
    assert_eq!((share(&first, "a"), share(&first, "b")), (LimitShare::WHOLE, LimitShare::new(0, 1)));

    // A process that does not send has no share.
    db.store.cluster.heartbeat(&presence("api", &[])).await.unwrap();
    let first = db.store.cluster.heartbeat(&both).await.unwrap();
    assert_eq!((share(&first, "a"), share(&first, "b")), (LimitShare::WHOLE, LimitShare::new(0, 1)));
}

#[tokio::test]
async fn messages_whose_chain_no_process_has_move_to_the_default_chain() {
    let db = Database::new().await;
    let old = Draft { chain: "old", priority: Priority::High, client: "shop", ..Draft::default() };
    let waiting = old.accept(&db.outbox, 2500).await;
    let later = Draft { wait: DAY, ..old.clone() }.accept(&db.outbox, 1).await[0];
    assert_eq!(db.outbox.requeue_orphans().await.unwrap(), 0, "no process sends for the default chain yet");
    let both = presence("dispatch", &["default", "old"]);
    db.store.cluster.heartbeat(&both).await.unwrap();
    assert_eq!(db.outbox.requeue_orphans().await.unwrap(), 0, "a process has the chain");
    db.store.cluster.leave(&both).await.unwrap();
    db.store.cluster.heartbeat(&presence("dispatch", &["default"])).await.unwrap();
    db.store.cluster.heartbeat(&presence("api", &["old"])).await.unwrap();
    assert_eq!(db.outbox.requeue_orphans().await.unwrap(), 0, "the process may only be restarting");
    db.execute("update dispatcher set seen_at = seen_at - interval '10 minutes' where roles = '{dispatch}' and 'old' = any (chains)").await;

    assert_eq!(db.outbox.requeue_orphans().await.unwrap(), 2501);
    assert_eq!(db.outbox.requeue_orphans().await.unwrap(), 0);
    let status = db.outbox.status(&[waiting[7], later], None).await.unwrap();
    assert!(status.iter().all(|status| status.chain == "default"));
    let claimed = claim(&db.outbox, 3000).await;
    assert_eq!(claimed.len(), 2500);
    assert_eq!(claimed.iter().map(|one| one.lease.id).collect::<BTreeSet<_>>(), waiting.into_iter().collect());
    let lanes = db.count("lane where chain = 'default' and priority = 'HIGH' and client = 'shop'").await;
    assert_eq!((lanes, db.count("lane").await), (1, 2));
}

#[tokio::test]
async fn a_claimed_message_is_moved_when_its_lease_has_expired() {
    let db = Database::new().await;
    let held = claimed_one(&db, &Draft::default()).await;
    db.execute("update lane set chain = 'old'").await;
    db.store.cluster.heartbeat(&presence("dispatch", &["default"])).await.unwrap();
    assert_eq!(db.outbox.requeue_orphans().await.unwrap(), 0);
    let_leases_run_out(&db).await;
    assert_eq!(db.outbox.requeue_orphans().await.unwrap(), 1);
    let taken_over = claim(&db.outbox, 10).await;
    assert_eq!((taken_over[0].lease.id, taken_over[0].state.rounds), (held.lease.id, 1));
}

#[tokio::test]
async fn a_lane_is_paused_immediately_for_all_processes() {
    let db = Database::new().await;
    let other = db.another_process().await.outbox;
    let ids = Draft::default().accept(&db.outbox, 2).await;
    let asked = request(&other, 10).await;
    let (shop, normal) = (ClientId::new("shop"), Priority::Normal);
    assert!(db.outbox.set_lane_mode("default", normal, &shop, LaneMode::Paused).await.unwrap());
    assert!(other.claim(&asked).await.unwrap().messages.is_empty(), "it had asked before it could know");
    assert!(db.outbox.set_lane_mode("default", normal, &shop, LaneMode::Open).await.unwrap());
    assert_eq!(other.claim(&asked).await.unwrap().messages.len(), 2);
    assert_eq!(db.outbox.status(&ids, None).await.unwrap()[0].status, Status::InProcess);

    assert!(
        !db.outbox.set_lane_mode("defualt", normal, &shop, LaneMode::Paused).await.unwrap(),
        "no process has that chain"
    );
    assert!(
        db.outbox.set_lane_mode("default", Priority::Bulk, &shop, LaneMode::Paused).await.unwrap(),
        "before anything comes"
    );
    assert_eq!(db.count("lane where paused").await, 1);
    Draft { priority: Priority::Bulk, ..Draft::default() }.accept(&db.outbox, 1).await;
    assert!(claim(&db.outbox, 10).await.is_empty());
}

#[tokio::test]
async fn a_paused_lane_whose_chain_is_removed_keeps_its_messages_until_it_is_resumed() {
    let db = Database::new().await;
    Draft { chain: "old", priority: Priority::High, client: "shop", ..Draft::default() }.accept(&db.outbox, 20).await;
    let shop = ClientId::new("shop");
    assert!(db.outbox.set_lane_mode("old", Priority::High, &shop, LaneMode::Paused).await.unwrap());
    db.store.cluster.heartbeat(&presence("dispatch", &["default", "renamed"])).await.unwrap();
    assert_eq!(db.outbox.requeue_orphans().await.unwrap(), 0);
    assert!(claim(&db.outbox, 100).await.is_empty());

    assert!(db.outbox.set_lane_mode("old", Priority::High, &shop, LaneMode::Open).await.unwrap());
    assert_eq!(db.outbox.requeue_orphans().await.unwrap(), 20);
    assert_eq!(claim(&db.outbox, 100).await.len(), 20);
}
