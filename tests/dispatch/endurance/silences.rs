//! Database connections that stay open, but pass no data.

use std::time::Duration;

use futures_util::future::join_all;
use postrider_test_support::{database_relay::DatabaseRelay, postgres::Database};
use secrecy::ExposeSecret;
use tokio::time::sleep;

use super::{
    Form,
    fleet::{Access, FleetMember, PROCESSES},
    under_load,
};

/// How long a process runs between two faults, in milliseconds.
const WORKS: std::ops::RangeInclusive<u64> = 100..=1_000;
/// How long a fault lasts; a lease lasts two seconds.
const SILENCE: Duration = Duration::from_secs(3);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn nothing_is_lost_when_database_connections_stop_responding() {
    let form = Form::chosen();
    let database = Database::new().await;
    // Each process has its own relay, so that the others reclaim its messages.
    let relays = join_all((0..PROCESSES).map(|_| DatabaseRelay::before(&database))).await;
    let access = Access {
        processes: std::array::from_fn(|index| relays[index].url().expose_secret().to_owned()),
        test: database.url.expose_secret().to_owned(),
    };
    let sums = under_load("silent connections", form, access, async |fleet| {
        let disturbed = fleet.members.iter().zip(&relays).skip(1);
        let silences = disturbed.map(|(member, relay)| fall_silent_again_and_again(member, relay, form.of(2, 12)));
        join_all(silences).await.into_iter().sum()
    })
    .await;
    assert!(sums.late_outcomes > 0, "no outcome came late: this proves nothing");
}

/// Alternates two faults: all connections of the process are blocked for a while, and their data passes afterwards; or
/// only the current ones are blocked, and others can be opened. Returns how many emails of the process were at the
/// provider then.
async fn fall_silent_again_and_again(member: &FleetMember, relay: &DatabaseRelay, times: usize) -> usize {
    let mut under_way = 0;
    for index in 0..times {
        sleep(Duration::from_millis(rand::random_range(WORKS))).await;
        member.is_waiting_for_an_answer().await;
        let is_cut_off = index % 2 == 0;
        if is_cut_off {
            relay.freeze_all();
        } else {
            relay.freeze_connections();
        }
        let unanswered = member.unanswered();
        under_way += unanswered.len();
        sleep(SILENCE).await;
        if is_cut_off && !unanswered.is_empty() {
            member.loses_one_of(&unanswered).await;
        }
        relay.thaw();
    }
    under_way
}
