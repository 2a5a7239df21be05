//! What a process does with a stored demotion, and how it shows it.

use std::time::Duration;

use postrider_email::delivery::{EventCause, ProviderName};
use postrider_proto::{
    v1 as pb,
    v1::{GetOverviewRequest, ProviderCondition, ProviderMode, Status, operator_service_client::OperatorServiceClient},
};
use postrider_shared_health::{Demotion, DemotionReason, DemotionScope};
use postrider_test_support::{
    caller::{email_to, until},
    postgres::Database,
    process::Process,
    setup::Setup,
    web::WebPort,
};

use super::{gateway, passed_over, taken_by};

#[tokio::test]
async fn a_demotion_moves_emails_and_is_shown_until_an_operator_ends_it() {
    let (database, primary, backup) = (Database::new().await, gateway("primary").await, gateway("backup").await);
    let setup = Setup::new().http("primary", &primary.url()).http("backup", &backup.url());
    // Without the role `maintain`, nothing but this test changes the demotion.
    let setup = setup.set("web.listen", "127.0.0.1:0").set("process.roles", vec!["api", "dispatch"]);
    let service = Process::start(&database, &setup).await;
    let (web, cluster) = (WebPort::of(&service).await, &database.store.cluster);
    until("the providers are known", || async { service.list_providers().await.len() == 2 }).await;
    let send = async |number: u32| {
        let id = service.send(email_to(&format!("reader-{number}@example.net"))).await;
        service.wait_for(&id, Status::SuccessSent).await
    };
    let labels = [("provider", "primary"), ("scope", "all"), ("reason", "ACCOUNT")];
    let demotions = async || web.metrics().await.value("postrider_provider_demotions", &labels);

    let reason = DemotionReason::Cause(EventCause::Account);
    let demotion = Demotion::new(DemotionScope::default(), reason, cluster.clock().now(), Duration::ZERO);
    cluster.change_demotions(&ProviderName::new("primary"), |all| all.push(demotion.clone())).await.unwrap();
    // This makes the process read all states before its next heartbeat.
    service.set_provider_mode("backup", ProviderMode::On).await.unwrap();
    until("the process knows of it", || async { demotions().await == 1.0 }).await;

    for number in 1..=9 {
        let sent = send(number).await;
        assert_eq!(taken_by(&sent), "backup");
        let skipped = passed_over(&sent.events[0].skipped).concat();
        assert!(skipped.starts_with("primary: demoted for all emails since "), "{skipped}");
        assert!(skipped.ends_with(&demotion.evidence()), "{skipped}");
    }
    let trial = send(10).await;
    assert_eq!(taken_by(&trial), "primary");
    assert!(passed_over(&trial.events[0].skipped)[0].starts_with("backup: this email is a trial of primary"));
    let states = cluster.provider_states().await.unwrap();
    let stored = states.iter().flat_map(|state| &state.demotions).find_map(|demotion| demotion.trial);
    assert_eq!(stored.map(|trial| trial.id.to_string()), Some(trial.message_id));
    assert_eq!(web.metrics().await.value("postrider_chain_failovers_total", &[]), 9.0);

    let shown = service.list_providers().await.into_iter().find(|provider| provider.name == "primary").unwrap();
    assert_eq!((shown.condition(), shown.demotions[0].cause()), (ProviderCondition::Failing, pb::EventCause::Account));
    let overview =
        OperatorServiceClient::new(service.channel()).get_overview(GetOverviewRequest::default()).await.unwrap();
    assert_eq!(overview.into_inner().demotions, shown.demotions);

    assert_eq!(service.set_provider_mode("primary", ProviderMode::On).await.unwrap().demotions, []);
    until("the process knows of the end", || async { demotions().await == 0.0 }).await;
    assert_eq!(taken_by(&send(11).await), "primary");
    service.finish().await;
}
