//! A copy of the server's files deletes nothing while the original runs, and a promoted standby goes on sweeping.

use bytes::Bytes;
use postrider_config::Retention;
use postrider_email::message::MessageId;
use postrider_store::{Outbox, RetentionJob, Store};
use postrider_test_support::{
    faulty_store::FaultyStore,
    own_server::own_server,
    postgres::Database,
    standby::{say, standby_of},
};
use sqlx::{Connection as _, PgConnection};
use time::{Duration, OffsetDateTime, macros::format_description};
use uuid::Uuid;

#[tokio::test]
#[ignore = "slow"]
async fn a_copy_of_the_files_deletes_only_once_the_original_is_gone() {
    let (primary, store) = tokio::join!(own_server(), FaultyStore::start());
    let database = Database::on(&primary).await;
    let original = store.outbox(&database, &database.store).await;
    let identity: Uuid = database.scalar("select id from outbox_identity").await;
    // Whether a sweep deletes an old object that no row of that database names.
    let deletes = async |outbox: &Outbox| {
        let then = OffsetDateTime::now_utc() - Duration::days(30);
        let day = then.format(format_description!("[year][month][day]")).unwrap();
        let name = format!("postrider/{identity}/{day}/{}", MessageId::new_at(then));
        store.state().objects.insert(name.clone(), (Bytes::new(), then));
        let mut job = RetentionJob::new(outbox.clone(), Retention::default());
        job.run_once().await.unwrap();
        job.sweep().await.unwrap();
        store.state().objects.remove(&name).is_none()
    };
    assert!(deletes(&original).await && deletes(&original).await);
    assert_eq!(store.state().objects.len(), 1, "only the last mark stays");

    let folder = tempfile::tempdir().unwrap();
    let standby = standby_of(&primary, folder.path()).await;
    say(&primary, "alter system reset synchronous_standby_names").await;
    say(&primary, "select pg_reload_conf()").await;
    say(&standby, "select pg_promote()").await;
    let url = standby.url("postrider_test");
    let copy = store.outbox(&database, &Store::connect(&database.settings, &url.clone().into()).await.unwrap()).await;
    assert!(!deletes(&copy).await && !deletes(&copy).await, "it waits for a mark of the original");
    let mut session = PgConnection::connect(&url).await.unwrap();
    sqlx::raw_sql("update postrider.outbox_identity set sweeps_from = now()").execute(&mut session).await.unwrap();
    assert!(deletes(&copy).await, "without one it has replaced the original");

    assert!(!deletes(&original).await && !deletes(&copy).await, "each sees a mark of the other");
    let age_marks = |days| store.state().objects.values_mut().for_each(|(_, at)| *at -= Duration::days(days));
    age_marks(6);
    assert!(!deletes(&copy).await, "the original may be down for some days");
    age_marks(2);
    assert!(deletes(&copy).await);

    assert!(!deletes(&original).await);
    database.execute("update outbox_identity set owner = null").await;
    assert!(deletes(&original).await && deletes(&original).await, "an operator has said that the copy is gone");
}
