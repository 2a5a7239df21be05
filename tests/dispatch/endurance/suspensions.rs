//! Processes that are suspended for longer than their leases, and then continue.

use std::time::Duration;

use futures_util::future::join_all;
use postrider_test_support::{postgres::Database, slow_provider::Protocol};
use secrecy::ExposeSecret;
use tokio::time::sleep;

use super::{
    Form,
    fleet::{Access, Fleet, FleetMember},
    ledger::Ledger,
    load::Load,
};

/// How long a process runs between two freezes, in milliseconds.
const WORKS: std::ops::RangeInclusive<u64> = 100..=1_000;
/// How long a freeze lasts; a lease lasts two seconds.
const FREEZE: Duration = Duration::from_secs(3);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn nothing_is_lost_when_processes_are_suspended_and_their_outcomes_come_late() {
    let form = Form::chosen();
    let database = Database::new().await;
    let fleet = Fleet::start(Access::by(database.url.expose_secret()), Protocol::Http).await;
    let load = Load::start(&fleet.test_bed).await;
    // One process is never suspended, to reclaim messages of the others.
    join_all(fleet.members[1..].iter().map(|member| freeze_again_and_again(member, form.of(1, 12)))).await;
    let ledger = Ledger::close(&fleet.test_bed, load.stop().await).await;

    let sums = ledger.check();
    form.report("suspensions", &sums);
    assert!(sums.late_outcomes > 0, "no outcome came late: this proves nothing");
    fleet.finish().await;
}

async fn freeze_again_and_again(member: &FleetMember, times: usize) {
    for _ in 0..times {
        sleep(Duration::from_millis(rand::random_range(WORKS))).await;
        member.is_waiting_for_an_answer().await;
        member.freeze(FREEZE).await;
    }
}
