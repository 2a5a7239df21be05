//! Database outages while four processes send.

use std::time::Duration;

use postrider_devtools::sandbox::postgres::{Mode, Postgres};
use postrider_test_support::own_server::own_server;
use sqlx::{Connection, PgConnection};
use tokio::time::{Instant, interval, sleep, sleep_until};

use super::{
    Form,
    fleet::{Access, TestBed},
    under_load,
};

/// Stops the server as a crash does. Returns how many emails are at the provider then, whose answers come afterwards.
async fn crash(postgres: &Postgres, test_bed: &TestBed) -> usize {
    test_bed.provider.takes_mail_of(|_| true).await;
    test_bed.provider.hold_answers();
    postgres.stop(Mode::Immediate).await.expect("it stops");
    let under_way = test_bed.provider.unanswered(|_| true).len();
    test_bed.provider.release_answers();
    under_way
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn nothing_is_lost_when_the_database_crashes_every_few_seconds() {
    let form = Form::chosen();
    let (every, times) = form.of((Duration::from_millis(1_500), 2), (Duration::from_secs(5), 13));
    let postgres = own_server().await;
    under_load("database crashes", form, Access::by(&postgres.url("postrider")), async |fleet| {
        let (began, mut under_way) = (Instant::now(), 0);
        for index in 1..=times {
            sleep_until(began + every * index).await;
            under_way += crash(&postgres, &fleet.test_bed).await;
            postgres.restart(Mode::Fast).await.expect("it starts again");
        }
        under_way
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn nothing_is_lost_when_the_database_is_away_for_longer_than_a_lease() {
    let form = Form::chosen();
    let postgres = own_server().await;
    under_load("long outages", form, Access::by(&postgres.url("postrider")), async |fleet| {
        let mut under_way = 0;
        for _ in 0..form.of(1, 8) {
            sleep(Duration::from_secs(form.of(1, 4))).await;
            under_way += crash(&postgres, &fleet.test_bed).await;
            // The lease lasts two seconds.
            sleep(Duration::from_secs(form.of(3, 5))).await;
            postgres.restart(Mode::Fast).await.expect("it starts again");
        }
        under_way
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn nothing_is_lost_when_every_connection_is_closed_each_second() {
    let form = Form::chosen();
    let postgres = own_server().await;
    under_load("connections closed", form, Access::by(&postgres.url("postrider")), async |fleet| {
        let mut admin = PgConnection::connect(&postgres.url("postgres")).await.expect("the server is there");
        let mut seconds = interval(Duration::from_secs(1));
        seconds.tick().await;
        let mut under_way = 0;
        for index in 0.. {
            // On a slow machine the first of them may find no email at the provider.
            if index >= form.of(3, 60) && (under_way > 0 || index > 60) {
                break;
            }
            seconds.tick().await;
            let closed: i64 = sqlx::query_scalar(
                "select count(pg_terminate_backend(pid)) from pg_stat_activity where datname = 'postrider'",
            )
            .fetch_one(&mut admin)
            .await
            .expect("the statement is right");
            assert!(closed > 0, "there was no connection to close");
            under_way += fleet.test_bed.provider.unanswered(|_| true).len();
        }
        under_way
    })
    .await;
}
