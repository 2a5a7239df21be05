//! Whose failures move which emails, and what the operator is told. Each test runs two processes.

use postrider_proto::v1::{Priority, Problem, ProblemSeverity, SendEmailRequest};
use postrider_test_support::{
    caller::until,
    problems::{listed, not_listed, problems},
    setup::Setup,
};
use serde_json::json;

use super::{
    BANNED_ACCOUNT, BANNED_IP, HITS_AT_ONE_DOMAIN, HITS_FOR_SILENCE, OUTLOOK, TRY_LATER,
    provider::Event,
    replay::{BACKUP, Chain, Fault, PRIMARY, Service, with_sender},
    start,
};

/// Starts one chain of this kind, whose primary has delivered to each mailbox provider.
async fn start_warm(kind: &'static str) -> (Service, Chain) {
    let (service, mut chains) = start([kind], 0).await;
    chains[0].expect(&service, PRIMARY, 3, None).await;
    (service, chains.remove(0))
}

/// Sends an email from this subdomain of the chain's sender domain, and returns the position of the provider that
/// got it.
async fn send_from(chain: &mut Chain, service: &Service, subdomain: &str) -> usize {
    let request = with_sender(chain.email(None), &format!("{subdomain}.{}.example", chain.name));
    chain.send(service, SendEmailRequest { priority: Priority::High.into(), ..request }).await.position
}

/// Waits until the primary has exactly these demotions. Checks that no problem is critical, and that others stay.
async fn assert_only_moved(chain: &mut Chain, service: &Service, expected: &[&str]) {
    chain.wait_until_demoted_for(service, PRIMARY, expected).await;
    chain.set_fault(PRIMARY, Fault::Reports(Event::delivery()));
    chain.expect(service, PRIMARY, 3, None).await;
    let all = problems(service.process()).await;
    assert!(all.iter().all(|problem| !is_critical(problem)), "{all:#?}");
}

/// Lets a real block demote the primary for one domain. That shows that the rules have seen all emails before it.
async fn assert_nothing_moved(chain: &mut Chain, service: &Service) {
    chain.wait_until_sampled(service).await;
    chain.set_fault(PRIMARY, Fault::Reports(Event::bounce(BANNED_IP)));
    chain.expect(service, PRIMARY, HITS_AT_ONE_DOMAIN, Some(OUTLOOK)).await;
    assert_only_moved(chain, service, &[&format!("emails to {OUTLOOK}")]).await;
}

fn is_critical(problem: &Problem) -> bool {
    problem.severity() == ProblemSeverity::Critical
}

fn suggests_resend(problem: &Problem) -> bool {
    problem.next_step.contains("postrider resend")
}

#[tokio::test]
#[ignore = "slow"]
async fn a_receiver_that_blames_the_account_moves_only_its_own_emails() {
    let (service, mut chain) = start_warm("http").await;
    chain.set_fault(PRIMARY, Fault::Reports(Event::bounce(BANNED_ACCOUNT)));
    chain.expect(&service, PRIMARY, 3, Some("hostile.example")).await;
    assert_only_moved(&mut chain, &service, &["emails to hostile.example"]).await;
    chain.expect(&service, BACKUP, 2, Some("hostile.example")).await;
    assert!(!suggests_resend(&listed(service.process(), "PROVIDER_DEMOTED", |_| true).await));
    service.finish(vec![chain]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn blocks_at_the_subdomains_of_one_domain_move_that_domain() {
    let (service, mut chain) = start_warm("http").await;
    chain.set_fault(PRIMARY, Fault::Silent);
    for index in 0..10 {
        chain.expect(&service, PRIMARY, 1, Some(&format!("host-{}.hostile.example", index % 3))).await;
    }
    chain.end_fault_with(&service, PRIMARY, &Event::bounce(BANNED_IP)).await;
    assert_only_moved(&mut chain, &service, &["emails to hostile.example"]).await;
    chain.expect(&service, BACKUP, 2, Some("another.hostile.example")).await;
    service.finish(vec![chain]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_sender_domain_without_a_webhook_moves_nothing_and_is_shown_as_not_watched() {
    let (service, mut chain) = start_warm("http").await;
    chain.set_fault(PRIMARY, Fault::Silent);
    for _ in 0..2 * HITS_FOR_SILENCE {
        assert_eq!(send_from(&mut chain, &service, "other").await, PRIMARY);
    }
    assert_nothing_moved(&mut chain, &service).await;
    let providers = service.process().list_providers().await;
    let not_watched = |name: &str| &providers.iter().find(|provider| provider.name == name).unwrap().not_watched;
    assert!(not_watched("http-0").starts_with("Deliveries are not watched for emails from other.http-0.example:"));
    assert_eq!(not_watched("http-0-backup"), "Deliveries are not watched: its events are not set up.");
    service.finish(vec![chain]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_pause_of_the_webhooks_moves_traffic_quietly() {
    let mut chain = Chain::start(0, "brevo", 0).await.with_events_of_the_backup();
    // The demotion would be confirmed after three times as long.
    let service = Service::start_with(std::slice::from_ref(&chain), Setup::new(), "10s").await;
    chain.expect(&service, PRIMARY, 3, None).await;
    chain.set_fault(PRIMARY, Fault::Silent);
    chain.expect(&service, PRIMARY, HITS_FOR_SILENCE, None).await;
    chain.wait_until_demoted_for(&service, PRIMARY, &["all emails"]).await;
    chain.expect(&service, BACKUP, 3, None).await;
    let problem = listed(service.process(), "PROVIDER_DEMOTED", |_| true).await;
    assert!(!is_critical(&problem) && !suggests_resend(&problem), "{problem:#?}");

    chain.end_fault(&service, PRIMARY).await;
    let is_refuted = || async { !chain.demotions(&service, PRIMARY).await[0].is_total };
    until("the late events have refuted the outage", is_refuted).await;
    assert!(!chain.demotions(&service, PRIMARY).await[0].is_confirmed);
    service.finish(vec![chain]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_provider_that_defers_every_email_without_a_reason_is_left_and_becomes_critical() {
    let (service, mut chain) = start_warm("resend").await;
    chain.set_fault(PRIMARY, Fault::Reports(Event::delay(TRY_LATER)));
    chain.expect(&service, PRIMARY, HITS_FOR_SILENCE, None).await;
    chain.wait_until_demoted_for(&service, PRIMARY, &["all emails"]).await;
    chain.expect(&service, BACKUP, 2, None).await;
    let problem = listed(service.process(), "PROVIDER_DEMOTED", is_critical).await;
    assert_eq!(problem.summary, "Emails were deferred at provider resend-0");
    assert!(problem.next_step.contains("resend --dry-run --provider resend-0 --delivery DELAYED"), "{problem:#?}");
    service.finish(vec![chain]).await;
}

/// Posts as a primary whose signature is not accepted.
async fn refuse_event_of_latest_email(service: &Service) {
    let id: String = service.database.scalar("select max(id::text) from message").await;
    let accepted = format!("event where message_id = '{id}' and class = 'ACCEPTED'");
    until("its attempt is stored", || async { service.database.count(&accepted).await == 1 }).await;
    let body = json!({"events": [{"type": "delivered", "message_id": id}]});
    assert_eq!(service.post_without_signature("http-0", &body).await, 401);
}

#[tokio::test]
#[ignore = "slow"]
async fn the_posts_of_a_stranger_do_not_change_the_advice_about_silence() {
    let (service, mut chain) = start_warm("http").await;
    let reported: String = service.database.scalar("select min(message_id::text) from delivery_event").await;
    chain.set_fault(PRIMARY, Fault::Silent);
    chain.expect(&service, PRIMARY, HITS_FOR_SILENCE, None).await;
    let guessed = uuid::Uuid::now_v7().to_string();
    for body in [json!({}), json!({"events": [{"message_id": guessed}]}), json!({"events": [{"message_id": reported}]})]
    {
        assert_eq!(service.post_without_signature("http-0", &body).await, 401);
    }
    let is_explained = |problem: &Problem| problem.detail.contains("may have arrived.");
    let problem =
        listed(service.process(), "PROVIDER_DEMOTED", |found| is_critical(found) || is_explained(found)).await;
    assert!(suggests_resend(&problem) && !is_explained(&problem), "{problem:#?}");
    assert_eq!(service.database.count("provider_traffic where post_refused_at is not null").await, 0);
    service.finish(vec![chain]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn silence_suggests_no_resend_while_the_posts_of_the_provider_are_refused() {
    let (service, mut chain) = start_warm("http").await;
    chain.set_fault(PRIMARY, Fault::Silent);
    chain.expect(&service, PRIMARY, HITS_FOR_SILENCE, None).await;
    refuse_event_of_latest_email(&service).await;
    let is_explained = |problem: &Problem| problem.detail.contains("Postrider refuses the posts to its event endpoint");
    let problem = listed(service.process(), "PROVIDER_DEMOTED", is_explained).await;
    assert!(!suggests_resend(&problem) && problem.next_step.ends_with("Send nothing again."), "{problem:#?}");
    service.finish(vec![chain]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_webhook_whose_posts_were_always_refused_is_a_problem() {
    let mut chain = Chain::start(0, "http", 0).await;
    let service = Service::start_with(std::slice::from_ref(&chain), Setup::new(), "2s").await;
    chain.set_fault(PRIMARY, Fault::Silent);
    chain.wait_until_sampled(&service).await;
    chain.expect(&service, PRIMARY, 1, None).await;
    refuse_event_of_latest_email(&service).await;
    listed(service.process(), "EVENTS_MISSING", |problem| problem.detail.starts_with("Postrider refuses the posts"))
        .await;
    service.finish(vec![chain]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn traffic_returns_to_the_primary_if_a_receiver_is_slow_for_the_backup_too() {
    let mut chain = Chain::start(0, "http", 0).await.with_events_of_the_backup();
    let service = Service::start(std::slice::from_ref(&chain)).await;
    let moved = format!("emails to {OUTLOOK}");
    chain.expect(&service, PRIMARY, 3, Some(OUTLOOK)).await;
    for position in [PRIMARY, BACKUP] {
        // The backup has never delivered an email.
        chain.set_fault(position, Fault::Reports(Event::delay(TRY_LATER)));
        chain.expect(&service, position, HITS_FOR_SILENCE, Some(OUTLOOK)).await;
        chain.wait_until_demoted_for(&service, position, &[&moved]).await;
    }
    chain.expect(&service, PRIMARY, 2, Some(OUTLOOK)).await;
    let problem = listed(service.process(), "RECEIVER_SLOW", |problem| !is_critical(problem)).await;
    assert_eq!(problem.summary, format!("{OUTLOOK} is slow for all providers"));
    not_listed(service.process(), "PROVIDER_DEMOTED").await;
    service.finish(vec![chain]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_block_at_the_receiver_of_many_companies_moves_all_domains_where_the_provider_does_not_deliver() {
    let (service, mut chain) = start_warm("http").await;
    let busy = Event::delay("451 4.7.500 Server busy. Please try again later from [192.0.2.1]. (S77719)");
    for company in 0..6 {
        chain.set_fault(PRIMARY, Fault::Reports(Event::delivery()));
        chain.expect(&service, PRIMARY, 3, Some("gmail.com")).await;
        chain.set_fault(PRIMARY, Fault::Reports(busy.clone()));
        chain.expect(&service, PRIMARY, 1, Some(&format!("company-{company}.example"))).await;
    }
    chain.wait_until_demoted_for(&service, PRIMARY, &["all emails, except to gmail.com, icloud.com, yahoo.com"]).await;
    chain.set_fault(PRIMARY, Fault::Reports(Event::delivery()));
    chain.expect(&service, BACKUP, 2, Some("another-company.example")).await;
    chain.expect(&service, PRIMARY, 2, Some("gmail.com")).await;
    service.finish(vec![chain]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_provider_that_takes_emails_and_never_reports_is_a_problem_until_an_event_arrives() {
    let (service, mut chains) = start(["http"], 0).await;
    let chain = &mut chains[0];
    chain.set_fault(PRIMARY, Fault::Silent);
    chain.wait_until_sampled(&service).await;
    chain.expect(&service, PRIMARY, 1, None).await;
    let problem = listed(service.process(), "EVENTS_MISSING", |problem| !is_critical(problem)).await;
    assert_eq!(problem.summary, "Provider http-0 takes emails and reports nothing");
    chain.end_fault(&service, PRIMARY).await;
    not_listed(service.process(), "EVENTS_MISSING").await;
    service.finish(chains).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_demotion_does_not_hide_that_the_emails_of_its_provider_fail() {
    let (service, mut chain) = start_warm("http").await;
    chain.set_fault(PRIMARY, Fault::Silent);
    chain.expect(&service, PRIMARY, HITS_FOR_SILENCE, None).await;
    chain.wait_until_demoted_for(&service, PRIMARY, &["all emails"]).await;
    let fail = "update provider_traffic
        set accepted_at = now() - interval '1 minute', failed_at = now(), failure_kind = 'OUTAGE', failure_cause = '503'
        where provider = 'http-0'";
    until("the failure is listed", || async {
        service.database.execute(fail).await;
        problems(service.process()).await.iter().any(|problem| problem.code == "PROVIDER_FAILING")
    })
    .await;
    listed(service.process(), "PROVIDER_DEMOTED", |_| true).await;
    service.finish(vec![chain]).await;
}
