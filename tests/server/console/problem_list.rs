//! The list of problems that the console shares with the other front ends.

use postrider_chain::Chains;
use postrider_config::{Reloadable, Settings};
use postrider_intake::{Intake, IntakeRules};
use postrider_monitoring::problem::{Problem, ProblemCode, Severity};
use postrider_net::MemoryBudget;
use postrider_operations::{operator::Operator, status::StatusLookup};
use postrider_shared_health::registry::ProviderRegistry;
use postrider_store::{Notifier, Store};
use postrider_test_support::{
    caller::{emails, until},
    postgres::Database,
    statements::StatementCounter,
    visitor::Visitor,
};

use super::{KEY, System};

/// The operator of a process with these settings.
pub(super) fn operator(store: Store, settings: Settings) -> Operator {
    let notifier = Notifier::new(store.database.clock().clone());
    let statuses = StatusLookup::new(store.outbox.clone(), ProviderRegistry::default(), &settings.retention);
    let rules = Reloadable::new(IntakeRules::new(&settings, Chains::new()));
    let intake = Intake::new(&settings, store.outbox.clone(), rules, None, notifier.clone());
    let memory = MemoryBudget::new(settings.budgets());
    Operator::new(&Reloadable::new(settings), store, statuses, intake, Default::default(), notifier, memory)
}

async fn codes(operator: &Operator) -> Vec<ProblemCode> {
    operator.problems().await.iter().map(|problem| problem.code).collect()
}

#[tokio::test]
async fn a_failed_message_and_a_provider_with_a_backup_are_not_critical_in_any_process() {
    let system = System::start().await;
    let (visitor, database) = (Visitor::signed_in(&system.app, KEY).await, &system.app.database);
    let with_chains = operator(database.store.clone(), system.setup.settings(database));
    let without_chains = operator(database.store.clone(), Settings::default());
    database.execute("update provider_check set chains = '{default}'").await;
    let list = async || {
        let entry = |problem: &Problem| (problem.severity, problem.key());
        let entries: Vec<_> = with_chains.problems().await.iter().map(entry).collect();
        assert_eq!(without_chains.problems().await.iter().map(entry).collect::<Vec<_>>(), entries);
        entries
    };
    assert_eq!(list().await, Vec::new());

    system.refused("shop", emails("a", 1)).await;
    let key = "MESSAGES_FAILED provider=backup client=shop status=FAILED_NOT_RETRYABLE outcome=MESSAGE_REJECTED";
    let failed = [(Severity::Warning, key.to_owned())];
    assert_eq!(list().await, failed);
    system.refused("shop", emails("b", 1)).await;
    assert_eq!(list().await, failed, "the key does not depend on the count");
    let command = "postrider list --status FAILED_NOT_RETRYABLE --of-client shop --provider backup --outcome";
    assert!(visitor.get("").await.body.contains(&format!("<code>{command} MESSAGE_REJECTED</code>")));

    visitor.post("provider-mode", "provider=primary&mode=off").await;
    let entries = list().await;
    assert!(entries.iter().all(|(severity, _)| *severity == Severity::Warning), "{entries:?}");
    assert!(entries.iter().any(|(_, key)| key == "PROVIDER_OFF provider=primary"), "{entries:?}");
    visitor.post("provider-mode", "provider=backup&mode=off").await;
    assert_eq!(list().await[0], (Severity::Warning, "NOTHING_SENT".to_owned()));
    until("both are off", || async { ["primary", "backup"].iter().all(|name| system.app.mode_is(name, "off")) }).await;
    system.app.send_all(emails("waiting", 1)).await;
    assert_eq!(list().await[0].0, Severity::Critical);
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_list_takes_at_most_17_statements_and_says_what_it_could_not_read() {
    let database = Database::new().await;
    let store = database.another_process().await;
    let operator = operator(store.clone(), Settings::default());
    assert_eq!(codes(&operator).await, [ProblemCode::NothingSent]);
    let statements = StatementCounter::start();
    operator.problems().await;
    let count = statements.take();
    assert!((1..=17).contains(&count), "{count} statements");

    database.execute("alter table ended_demotion rename to gone").await;
    assert_eq!(codes(&operator).await, [ProblemCode::NothingSent, ProblemCode::ListIncomplete]);

    // The database hangs, and then is gone.
    let mut tx = database.sql.begin().await.unwrap();
    sqlx::query("lock table dispatcher").execute(&mut *tx).await.unwrap();
    assert_eq!(codes(&operator).await, [ProblemCode::DatabaseUnavailable]);
    tx.rollback().await.unwrap();
    store.close().await;
    assert_eq!(codes(&operator).await, [ProblemCode::DatabaseUnavailable]);
}
