//! The problem of a provider says its cause, its effect and one action.

use postrider_devtools::sandbox::smtp::{SmtpCredentials, SmtpOptions, SmtpServer};
use postrider_proto::v1::{ListProblemsRequest, Problem, Status, operator_service_client::OperatorServiceClient};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, until},
    certificates::Pair,
    http_peer::{Behaviour, HttpPeer, response},
    problems::{listed, problems},
    setup::Setup,
    smtp_peer::{Action, Script, SmtpPeer},
};
use rcgen::{CertificateParams, DnType, IsCa, KeyPair, PKCS_ED25519};
use serde_json::json;

use super::checks::test;

const UNVERIFIED: &str = "status:mail:550 5.7.1 Sender address is not verified";

async fn relay(fault: &str) -> SmtpServer {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    relay.set_fault(fault.parse().unwrap()).unwrap();
    relay
}

async fn headline_becomes(app: &TestApp, expected: &str) {
    until(expected, || async {
        let answer = OperatorServiceClient::new(app.channel()).list_problems(ListProblemsRequest {}).await;
        answer.unwrap().into_inner().headline == expected
    })
    .await;
}

#[tokio::test]
async fn a_wrong_password_names_its_setting_and_where_emails_go() {
    let credentials = Some(SmtpCredentials { username: "shop".into(), password: "right".into() });
    let main = SmtpServer::start(SmtpOptions { credentials, ..SmtpOptions::default() }).await.unwrap();
    let backup = relay("none").await;
    let alone = Setup::new().smtp("main", main.address()).set("checks.interval", "1s");
    let alone = alone.set("providers.main.username", "shop").set("providers.main.password", "wrong");
    for (setup, effect) in [
        (alone.clone(), "Emails wait, since no other provider can take them."),
        (
            alone.smtp("backup", backup.address()),
            "Emails that it does not take go through backup. If that fails too, emails have to wait.",
        ),
    ] {
        let app = TestApp::start(&setup).await;
        let problem = listed(&app, "PROVIDER_FAILING", |problem| problem.detail == effect).await;
        assert_eq!(problem.summary, "Provider main refuses our user name or password");
        assert_eq!(
            problem.next_step,
            "Correct `providers.main.password`, and reload Postrider. \
             `postrider providers test main` tests the provider."
        );
        app.finish().await;
    }
}

/// Tests the provider `main`, and returns its problem.
async fn problem_after_test(setup: &Setup) -> Problem {
    let app = TestApp::start(setup).await;
    test(&app, "main", "", "").await.unwrap();
    let problem = listed(&app, "PROVIDER_FAILING", |_| true).await;
    app.finish().await;
    problem
}

#[tokio::test]
async fn a_setting_from_the_environment_is_named_by_its_variable_and_needs_a_restart() {
    let credentials = Some(SmtpCredentials { username: "shop".into(), password: "right".into() });
    let main = SmtpServer::start(SmtpOptions { credentials, ..SmtpOptions::default() }).await.unwrap();
    let setup = Setup::new().smtp("main", main.address()).set("providers.main.username", "shop");
    for (variable, value, named) in [
        ("POSTRIDER_PROVIDERS__MAIN__PASSWORD", "wrong", "`POSTRIDER_PROVIDERS__MAIN__PASSWORD`"),
        ("POSTRIDER_PROVIDERS", "{ main.password = 'wrong' }", "`providers.main.password` in `POSTRIDER_PROVIDERS`"),
    ] {
        let problem = problem_after_test(&setup.clone().env(variable, value)).await;
        assert!(problem.next_step.starts_with(&format!("Correct {named}, and restart Postrider.")), "{problem:#?}");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_fault_of_tls_names_its_cause_and_its_setting() {
    let address_of =
        |peer: &HttpPeer| ([127, 0, 0, 1], peer.base().rsplit(':').next().unwrap().parse().unwrap()).into();
    let plain = relay("none").await;
    let as_ca = HttpPeer::start_tls(&[Behaviour::Silent], Pair::self_signed("localhost", |_| {}).serving()).await;
    let certificate = Pair::self_signed("localhost", |params| params.is_ca = IsCa::NoCa);
    let as_server = HttpPeer::start_tls(&[Behaviour::Silent], certificate.serving()).await;
    // Many machines trust a certificate of their own with this name, and another kind of key.
    let mut namesake = CertificateParams::default();
    namesake.distinguished_name.push(DnType::CommonName, "localhost");
    let namesake = namesake.self_signed(&KeyPair::generate_for(&PKCS_ED25519).unwrap()).unwrap().pem();

    let rows = [
        (plain.address(), "implicit", "answers without TLS", "`providers.NAME.tls` to \"starttls\""),
        (plain.address(), "starttls", "offers no STARTTLS", "`providers.NAME.tls` to \"none\""),
        (address_of(&as_ca), "starttls", "sends no greeting", "`providers.NAME.tls` to \"implicit\""),
        (address_of(&as_ca), "implicit", "self-signed", "`providers.NAME.ca_file`"),
        (address_of(&as_server), "implicit", "self-signed", "`providers.NAME.ca_file`"),
    ];
    let mut setup = Setup::new();
    for (index, (address, tls, ..)) in rows.into_iter().enumerate() {
        setup = setup.smtp(&format!("relay-{index}"), address).set(&format!("providers.relay-{index}.tls"), tls);
        setup = setup.set(&format!("providers.relay-{index}.ca"), namesake.as_str());
    }
    let app = TestApp::start(&setup).await;
    test(&app, "", "", "").await.unwrap();
    let failing = async || {
        let mut all = problems(&app).await;
        all.retain(|problem| problem.code == "PROVIDER_FAILING");
        all
    };
    until("each has its problem", || async { failing().await.len() == rows.len() }).await;
    let failing = failing().await;
    app.finish().await;
    for (index, (_, _, cause, setting)) in rows.into_iter().enumerate() {
        let name = format!("relay-{index}");
        let problem = failing.iter().find(|problem| problem.subject["provider"] == name).unwrap();
        let setting = setting.replace("NAME", &name);
        assert!(problem.summary.contains(cause) && problem.next_step.contains(&setting), "{problem:#?}");
        assert!(!problem.reply.contains(['{', '[']), "{problem:#?}");
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_late_greeting_is_called_late_and_names_the_timeout() {
    let relay = SmtpPeer::start([Script::default().on("banner", Action::Silence)]).await;
    let problem = problem_after_test(&Setup::new().smtp("main", relay.address)).await;
    assert_eq!(problem.summary, "Provider main sends no greeting in time");
    let (first, _) = problem.next_step.split_once("TLS").unwrap();
    assert!(first.contains("late") && first.contains("15 s"));
}

#[tokio::test]
async fn an_api_without_tls_at_an_https_url_names_the_url() {
    let plain = relay("none").await;
    let problem = problem_after_test(&Setup::new().http("main", &format!("https://{}", plain.address()))).await;
    assert_eq!(problem.summary, "Provider main answers without TLS on this port");
    assert!(problem.next_step.starts_with("Correct `providers.main.url`"), "{problem:#?}");
    assert!(!problem.reply.contains("InvalidContentType"), "{problem:#?}");
}

#[tokio::test]
async fn a_gateway_that_refuses_its_token_with_a_code_of_its_own_names_the_token() {
    let refusal = response(401, "", &json!({"error": {"code": "BAD_TOKEN"}}).to_string());
    let peer = HttpPeer::start(&[Behaviour::Answer(refusal)]).await.scripting_checks();
    let app = TestApp::start(&Setup::new().http("main", &peer.url()).set("providers.main.token", "wrong")).await;
    test(&app, "main", "", "").await.unwrap();
    let problem = listed(&app, "PROVIDER_FAILING", |problem| problem.reply.contains("BAD_TOKEN")).await;
    assert_eq!(problem.summary, "Provider main refuses our token");
    assert!(problem.next_step.starts_with("Correct `providers.main.token`"), "{problem:#?}");
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_provider_that_refuses_a_sender_is_said_to_send_only_other_emails() {
    let (main, backup) = (relay(UNVERIFIED).await, relay("none").await);
    let alone = Setup::new().smtp("main", main.address()).set("retry.pause", "1h");
    let app = TestApp::start(&alone.clone().smtp("backup", backup.address())).await;
    app.wait_for(&app.send(email_to("ada@example.net")).await, Status::SuccessSent).await;
    let effect = "Emails from that address go through backup.";
    let problem = listed(&app, "PROVIDER_FAILING", |problem| problem.detail.starts_with(effect)).await;
    assert!(problem.summary.starts_with("Provider main refuses a sender address at "), "{problem:#?}");
    headline_becomes(&app, "Email is going out through main and backup.").await;
    app.finish().await;

    let app = TestApp::start(&alone).await;
    app.send(email_to("ada@example.net")).await;
    headline_becomes(&app, "Some email may not be going out through main.").await;
    listed(&app, "PROVIDER_FAILING", |problem| problem.detail.contains("no other provider can take them")).await;
    app.finish().await;
}

#[tokio::test]
async fn a_refused_sender_of_the_settings_names_its_setting() {
    let (main, backup) = (relay(UNVERIFIED).await, relay("none").await);
    let setup = Setup::new().smtp("main", main.address()).smtp("backup", backup.address());
    let app = TestApp::start(&setup.set("providers.main.from", "ofice@shop.example")).await;
    app.wait_for(&app.send(email_to("ada@example.net")).await, Status::SuccessSent).await;
    let problem = listed(&app, "PROVIDER_FAILING", |problem| problem.detail.starts_with("Emails go through")).await;
    assert!(problem.next_step.starts_with("Correct `providers.main.from`"), "{problem:#?}");
    assert!(!problem.summary.contains("ofice"), "{problem:#?}");
    app.finish().await;
}

#[tokio::test]
async fn a_domain_that_the_account_lacks_is_one_problem_even_after_a_refusal() {
    let domains = json!({"data": [{"name": "shop.example", "status": "verified"}], "has_more": false});
    let peer = HttpPeer::start(&[Behaviour::Answer(response(200, "", &domains.to_string()))]).await.scripting_checks();
    let setup = Setup::new().set("policy.sender_domains", vec!["shop.example", "a.example"]);
    let app = TestApp::start(&setup.api("mail", "resend", &peer.base())).await;
    test(&app, "mail", "", "").await.unwrap();
    let refuse = async |domain: &str| {
        let refused = json!({ domain: "2999-01-01T00:00:00Z" });
        app.database.execute(&format!("update provider_state set domains = '{refused}'")).await;
        Vec::from_iter(problems(&app).await.into_iter().map(|problem| problem.code))
    };
    assert_eq!(refuse("a.example").await, ["SENDER_DOMAIN_MISSING"]);
    assert_eq!(refuse("shop.example").await, ["PROVIDER_FAILING", "SENDER_DOMAIN_MISSING"]);
    let problem = listed(&app, "SENDER_DOMAIN_MISSING", |_| true).await;
    assert_eq!(problem.detail, "Emails from that domain wait, since no other provider can take them.");
    app.finish().await;
}

#[tokio::test]
async fn emails_that_a_mapping_cannot_send_name_the_mapping() {
    let peer = HttpPeer::start(&[Behaviour::Silent]).await;
    let mapping = r#"def request: error("no"); def response: {};"#;
    let setup = Setup::new().http("api", &peer.url()).set("providers.api.mapping", mapping);
    let app = TestApp::start(&setup).await;
    app.wait_for(&app.send(email_to("ada@example.net")).await, Status::FailedNotRetryable).await;
    listed(&app, "MESSAGES_FAILED", |problem| problem.next_step.starts_with("Correct `providers.api.mapping`")).await;
    app.finish().await;
}
