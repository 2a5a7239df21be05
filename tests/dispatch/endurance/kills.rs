//! Processes that are killed and restarted, several at a time.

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

/// The messages that the provider had accepted when a process was killed, before their outcomes were recorded.
type Caught = Vec<String>;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn nothing_is_lost_when_processes_that_use_a_gateway_are_killed() {
    kill_under_load("kills, gateway", Protocol::Http).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn nothing_is_lost_when_processes_that_use_a_relay_are_killed() {
    kill_under_load("kills, relay", Protocol::Smtp).await;
}

async fn kill_under_load(what: &str, protocol: Protocol) {
    let form = Form::chosen();
    let database = Database::new().await;
    let Fleet { test_bed, members } = Fleet::start(Access::by(database.url.expose_secret()), protocol).await;
    let load = Load::start(&test_bed).await;
    let killing = members.into_iter().map(|member| kill_again_and_again(member, form));
    let (members, kills): (Vec<FleetMember>, Vec<Vec<Caught>>) = join_all(killing).await.into_iter().unzip();
    let kills = kills.concat();
    let ledger = Ledger::close(&test_bed, load.stop().await).await;

    let sums = ledger.check();
    for id in kills.iter().flatten() {
        assert!(ledger.has_unknown(id), "{id} was accepted and its process killed, of which its history says nothing");
    }
    let between = kills.iter().filter(|caught| !caught.is_empty()).count();
    form.report(what, &format_args!("{} kills, {between} between acceptance and settle; {sums}", kills.len()));
    assert!(kills.len() >= form.of(8, 60));
    assert!(between >= 1, "no kill came between acceptance and settle: this proves nothing");
    let arrived = test_bed.provider.arrivals().len();
    Fleet { test_bed: test_bed.clone(), members }.finish().await;
    assert_eq!(test_bed.provider.arrivals().len(), arrived, "something was sent after all was finished");
}

/// Kills and restarts the process many times: every other time while it waits for an answer, else at any moment.
async fn kill_again_and_again(mut member: FleetMember, form: Form) -> (FleetMember, Vec<Caught>) {
    let (times, longest_life) = form.of((2, 800), (16, 3_000));
    let mut kills = Vec::new();
    for index in 0..times {
        sleep(Duration::from_millis(rand::random_range(100..=longest_life))).await;
        if index % 2 == 0 {
            member.waits_for_ever().await;
        }
        let (stopped, caught) = member.kill().await;
        kills.push(caught);
        member = stopped.restart().await;
    }
    (member, kills)
}
