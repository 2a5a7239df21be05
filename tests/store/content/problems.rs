//! The list of problems has a store that fails, or that is not swept.

use postrider_proto::v1::{Problem, ProblemSeverity, Status};
use postrider_test_support::{
    faulty_store::FaultyStore,
    problems::{listed, not_listed},
};

use super::{TestBed, incompressible};

const FAILING: &str = "CONTENT_STORE_FAILING";
const NOT_SWEPT: &str = "CONTENT_STORE_NOT_SWEPT";

fn is_critical(problem: &Problem) -> bool {
    problem.severity() == ProblemSeverity::Critical
}

#[tokio::test]
#[ignore = "slow"]
async fn a_store_that_is_down_is_a_warning_and_critical_if_emails_are_refused() {
    let (bed, store) = tokio::join!(TestBed::new(), FaultyStore::start());
    store.state().is_down = true;
    let setup = store.add_to(bed.only_accepting());
    let app = bed.start(&setup).await;
    let problem = listed(&app, FAILING, |_| true).await;
    assert!(!is_critical(&problem) && problem.detail.contains("failed at list"), "{problem:?}");
    let refusing = bed.start(&setup.set("content_store.when_unavailable", "refuse")).await;
    assert_eq!(listed(&app, FAILING, is_critical).await.since, problem.since);
    store.state().is_down = false;
    not_listed(&app, FAILING).await;
    refusing.finish().await;
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn emails_that_wait_for_the_store_are_critical() {
    let (bed, store) = tokio::join!(TestBed::new(), FaultyStore::start());
    let app = bed.start(&store.add_to(bed.only_accepting())).await;
    let id = app.send(incompressible().0).await;
    store.state().is_down = true;
    let sending = bed.start(&store.add_to(bed.setup())).await;
    assert_eq!(listed(&app, FAILING, is_critical).await.message_id, id);
    store.state().is_down = false;
    app.wait_for(&id, Status::SuccessSent).await;
    sending.finish().await;
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_store_is_not_swept_without_maintenance_by_a_copy_or_if_it_denies_deletes() {
    let (bed, store) = tokio::join!(TestBed::new(), FaultyStore::start());
    let app = bed.start(&store.add_to(bed.only_accepting())).await;
    listed(&app, NOT_SWEPT, |problem| problem.summary.contains("role maintain")).await;
    bed.database.execute("update outbox_identity set owner = 'another database'").await;
    // Without `write`, its check deletes nothing, and so keeps passing.
    let setup = store.add_to(bed.setup()).set("content_store.write", false);
    let maintaining = bed.start(&setup.set("retention.interval", "200ms")).await;
    assert!(!is_critical(&listed(&app, NOT_SWEPT, |problem| problem.detail.contains("is a copy")).await));
    bed.database.execute("update outbox_identity set owner = null").await;
    not_listed(&app, NOT_SWEPT).await;

    // The old mark of the folder cannot be deleted.
    store.state().denies_deletes = true;
    listed(&app, NOT_SWEPT, |problem| problem.detail.contains("403")).await;
    maintaining.finish().await;
    app.finish().await;
}
