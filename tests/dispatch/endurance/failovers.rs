//! A standby that replaces the primary while four processes send.
//!
//! Each commit waits for the standby, so every accepted message must exist after the promotion.

use std::time::Duration;

use postrider_devtools::sandbox::postgres::{Mode, Postgres};
use postrider_test_support::{
    own_server::own_server,
    standby::{say, signal_all, standby_of},
};
use rustix::process::Signal;
use tokio::time::sleep;

use super::{Form, fleet::Access, under_load};

/// Makes the primary fail in that way, and promotes its standby. The long form repeats this, each time with another
/// pair.
async fn fail_over(what: &str, fail: impl AsyncFn(&Postgres)) {
    let form = Form::chosen();
    for _ in 0..form.of(1, 6) {
        let primary = own_server().await;
        let folder = tempfile::tempdir().expect("a folder");
        let standby = standby_of(&primary, folder.path()).await;
        let hosts = format!("127.0.0.1:{},127.0.0.1:{}", primary.port(), standby.port());
        let url = format!("postgres://postgres@{hosts}/postrider?target_session_attrs=read-write");
        let access = Access { test: standby.url("postrider"), ..Access::by(&url) };
        under_load(what, form, access, async |fleet| {
            sleep(Duration::from_secs(form.of(1, 4))).await;
            let provider = &fleet.test_bed.provider;
            provider.takes_mail_of(|_| true).await;
            provider.hold_answers();
            fail(&primary).await;
            let under_way = provider.unanswered(|_| true).len();
            say(&standby, "select pg_promote()").await;
            provider.release_answers();
            under_way
        })
        .await;
        if primary.pid().is_some() {
            signal_all(&primary, Signal::CONT);
            primary.stop(Mode::Immediate).await.expect("it stops");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn nothing_is_lost_when_the_primary_fails_and_its_standby_is_promoted() {
    fail_over("failover, primary dead", async |primary| {
        // Its host either closes the connections, or does not respond.
        match rand::random() {
            true => primary.stop(Mode::Immediate).await.expect("it stops"),
            false => signal_all(primary, Signal::STOP),
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn nothing_is_lost_when_the_primary_becomes_read_only_and_its_standby_is_promoted() {
    fail_over("failover, primary read-only", async |primary| {
        say(primary, "alter system set default_transaction_read_only = on").await;
        say(primary, "select pg_reload_conf()").await;
    })
    .await;
}
