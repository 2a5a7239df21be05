//! Checks whose answer tells the state of the account's sender domains.

use std::time::Duration;

use postrider_proto::v1::{
    ProviderCondition::{Failing, Unknown, Working},
    SendEmailRequest, Status,
};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, until},
    clock::skip_time,
    http_peer::{Behaviour, HttpPeer, response},
    problems::{listed, not_listed, problems},
    setup::Setup,
};
use serde_json::{Value, json};

use super::{TO, gateway, list, provider, test};

/// Checks a provider once for each answer. Each row has the domain for which it must then be failing, if any.
async fn assert_failing_domains(setup: Setup, kind: &str, rows: &[(Value, Option<&str>)]) {
    let answers: Vec<Behaviour> =
        rows.iter().map(|(answer, _)| Behaviour::Answer(response(200, "", &answer.to_string()))).collect();
    let peer = HttpPeer::start(&answers).await.scripting_checks();
    let app = TestApp::start(&setup.api("mail", kind, &peer.base())).await;
    for (answer, domain) in rows {
        let tested = test(&app, "mail", "", "").await.unwrap().remove(0);
        let listed = provider(&app, "mail").await;
        let condition = if domain.is_some() { Failing } else { Working };
        assert_eq!((tested.failed, listed.condition()), (domain.is_some(), condition), "{answer}");
        let summary = domain.map(|domain| format!("the check failed at domain {domain} (sender not verified)"));
        assert_eq!(listed.problem.map(|problem| problem.summary), summary);
    }
    app.finish().await;
}

fn resend(domains: &[(&str, &str)]) -> Value {
    let domains: Value = domains.iter().map(|(name, status)| json!({"name": name, "status": status})).collect();
    json!({"data": domains, "has_more": false})
}

fn mailgun(domains: &[(&str, &str)]) -> Value {
    let items: Value = domains.iter().map(|(name, state)| json!({"name": name, "state": state})).collect();
    json!({"items": items, "total_count": domains.len()})
}

#[tokio::test]
async fn resend_fails_for_a_domain_of_the_settings_that_may_not_send() {
    let with_other = |status| resend(&[("other.example", "verified"), ("Shop.example", status)]);
    let mut receives_only = with_other("verified");
    receives_only["data"][1]["capabilities"] = json!({"sending": "disabled", "receiving": "enabled"});
    let rows = [
        (with_other("failed"), Some("shop.example")),
        (with_other("verified"), None),
        (with_other("pending"), Some("shop.example")),
        (with_other("partially_verified"), None),
        (with_other("not_started"), Some("shop.example")),
        (with_other("temporary_failure"), None),
        (receives_only, Some("shop.example")),
        (resend(&[("old.example", "failed"), ("shop.example", "verified")]), None),
    ];
    assert_failing_domains(Setup::new().set("policy.sender_domains", vec!["shop.example"]), "resend", &rows).await;
}

#[tokio::test]
async fn mailgun_fails_for_a_domain_of_the_settings_that_may_not_send() {
    let with_other = |state| mailgun(&[("other.example", "active"), ("shop.example", state)]);
    let mut disabled = with_other("active");
    disabled["items"][1]["is_disabled"] = json!(true);
    let rows = [
        (with_other("unverified"), Some("shop.example")),
        (with_other("active"), None),
        (with_other("disabled"), Some("shop.example")),
        (disabled, Some("shop.example")),
    ];
    assert_failing_domains(Setup::new().set("policy.sender_domains", vec!["shop.example"]), "mailgun", &rows).await;
}

#[tokio::test]
async fn a_domain_that_the_settings_do_not_name_fails_only_if_no_other_may_send() {
    let mut first_page = resend(&[("shop.example", "failed")]);
    first_page["has_more"] = json!(true);
    let rows = [
        (resend(&[("shop.example", "failed")]), Some("shop.example")),
        (resend(&[("shop.example", "failed"), ("other.example", "verified")]), None),
        (first_page, None),
    ];
    assert_failing_domains(Setup::new(), "resend", &rows).await;

    let mut first_page = mailgun(&[("shop.example", "unverified")]);
    first_page["total_count"] = json!(2);
    let rows = [
        (mailgun(&[("sandbox1a.mailgun.org", "active"), ("shop.example", "unverified")]), Some("shop.example")),
        (first_page, None),
    ];
    assert_failing_domains(Setup::new(), "mailgun", &rows).await;
}

#[tokio::test]
async fn a_check_says_that_it_cannot_tell_about_a_domain_beyond_the_first_page() {
    let mut of_mailgun = mailgun(&[("shop.example", "active")]);
    of_mailgun["total_count"] = json!(51);
    let mut of_resend = resend(&[("shop.example", "verified")]);
    of_resend["has_more"] = json!(true);
    for (kind, first_page) in [("mailgun", of_mailgun), ("resend", of_resend)] {
        let peer = HttpPeer::start(&[Behaviour::Answer(response(200, "", &first_page.to_string()))]).await;
        let peer = peer.scripting_checks();
        let setup = Setup::new().set("policy.sender_domains", vec!["shop.example", "other.example"]);
        let app = TestApp::start(&setup.api("mail", kind, &peer.base())).await;
        let tested = test(&app, "mail", "", "").await.unwrap().remove(0);
        let steps = tested.steps.iter().filter(|step| step.detail.contains("a test email shows"));
        assert_eq!(Vec::from_iter(steps.map(|step| step.name.as_str())), ["domain other.example"], "{kind}");
        assert_eq!(provider(&app, "mail").await.condition(), Working, "{kind}");
        app.finish().await;
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_backup_that_cannot_send_is_failing_and_one_that_may_not_ask_is_unknown() {
    let (scopes, account) = ((200, json!({"scopes": ["mail.send"]})), (200, json!({})));
    let credits = |credits| vec![scopes.clone(), (200, credits)];
    let senders = |email, active, domain| {
        let domains = json!({"domains": [{"domain_name": "shop.example", "authenticated": domain}]});
        vec![account.clone(), (200, json!({"senders": [{"email": email, "active": active}]})), (200, domains)]
    };
    let rows = [
        ("mailgun", vec![(200, mailgun(&[("mg.shop.example", "active")]))], Failing, "the provider's setting `domain`"),
        ("mailgun", vec![(200, mailgun(&[]))], Failing, "if your domain is in the EU, set region"),
        ("resend", vec![(200, resend(&[]))], Failing, "the account has no domain"),
        ("resend", vec![(200, resend(&[("other.example", "verified")]))], Failing, "but other.example"),
        ("resend", vec![(401, json!({"name": "restricted_api_key"}))], Unknown, "may not list"),
        ("sendgrid", credits(json!({"remain": 0, "total": 0})), Failing, "has no credits"),
        ("sendgrid", credits(json!({"remain": 0, "total": 100, "is_hard_limit": true})), Failing, "has no credits"),
        ("sendgrid", credits(json!({"remain": 0, "total": 100, "overage": 7})), Working, "may send"),
        ("sendgrid", credits(json!({"remain": 5, "total": 100})), Working, "may send"),
        ("sendgrid", vec![scopes.clone(), (403, json!({}))], Unknown, "credits cannot be read"),
        ("brevo", senders("me@mail.example", true, false), Failing, "but mail.example"),
        ("brevo", senders("a@shop.example", false, false), Failing, "has no domain"),
        ("brevo", senders("a@shop.example", true, false), Working, ""),
        ("brevo", senders("me@mail.example", true, true), Working, ""),
        ("brevo", vec![account.clone(), (403, json!({}))], Unknown, "may not list"),
    ];
    let mut setup = Setup::new().set("policy.sender_domains", vec!["shop.example"]);
    let mut peers = Vec::new();
    for (index, (kind, answers, ..)) in rows.iter().enumerate() {
        let answers: Vec<Behaviour> =
            answers.iter().map(|(status, json)| Behaviour::Answer(response(*status, "", &json.to_string()))).collect();
        let peer = HttpPeer::start(&answers).await.scripting_checks().scripting_further_checks();
        setup = setup.api(&format!("mail-{index}"), kind, &peer.base());
        peers.push(peer);
    }
    let app = TestApp::start(&setup).await;
    for (index, (kind, answers, expected, words)) in rows.into_iter().enumerate() {
        let name = format!("mail-{index}");
        let steps = format!("{:?}", test(&app, &name, "", "").await.unwrap().remove(0));
        let condition = provider(&app, &name).await.condition();
        assert!(condition == expected && steps.contains(words), "{kind} {answers:?}: {condition:?} {steps}");
    }
    app.finish().await;
    drop(peers);
}

#[tokio::test]
async fn a_provider_with_its_own_sender_needs_only_that_domain() {
    let rows = [
        (resend(&[("backup.example", "verified"), ("shop.example", "failed")]), None),
        (resend(&[("shop.example", "verified")]), Some("backup.example")),
        (resend(&[("backup.example", "verified")]), None),
    ];
    let setup = Setup::new().set("policy.sender_domains", vec!["shop.example"]);
    assert_failing_domains(setup.set("providers.mail.from", "office@Backup.example"), "resend", &rows).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_account_that_lacks_some_of_the_domains_works_and_gets_a_warning_for_each() {
    let shop = ("shop.example", "verified");
    let allowing = |domains: &[&str]| Setup::new().set("policy.sender_domains", domains.to_vec());
    let three = allowing(&["shop.example", "a.example", "b.example", "*.c.example"]);
    let alerts = |setup: Setup| setup.set("alerts.from", "ops@a.example").set("alerts.to", vec!["ops@example.org"]);
    let complete = resend(&[shop, ("a.example", "verified"), ("b.example", "verified")]);
    for (setup, answer, expected) in [
        (three, resend(&[shop, ("b.example", "pending")]), vec!["a.example", "b.example"]),
        (alerts(Setup::new()), resend(&[shop]), vec!["a.example"]),
        (alerts(allowing(&["shop.example", "a.example"])), resend(&[shop]), vec!["a.example"]),
    ] {
        let answers = [(200, &answer), (503, &json!({})), (200, &complete)]
            .map(|(status, json)| Behaviour::Answer(response(status, "", &json.to_string())));
        let peer = HttpPeer::start(&answers).await.scripting_checks();
        let app = TestApp::start(&setup.api("mail", "resend", &peer.base())).await;
        // A check that fails for another cause leaves the warnings as they are.
        for (condition, warned) in [(Working, expected.as_slice()), (Failing, &expected), (Working, &[])] {
            let tested = test(&app, "mail", "", "").await.unwrap().remove(0);
            assert_eq!((tested.failed, provider(&app, "mail").await.condition()), (condition == Failing, condition));
            let listed = problems(&app).await;
            let missing = listed.iter().filter(|problem| problem.code == "SENDER_DOMAIN_MISSING");
            assert_eq!(Vec::from_iter(missing.map(|problem| &problem.subject["sender_domain"])), warned);
            assert!(condition == Failing || listed.len() == warned.len(), "{listed:#?}");
        }
        app.finish().await;
    }
}

/// Sends an email from each domain, and returns how many of the chain's `total` emails have had a backup.
async fn emails_with_backup(app: &TestApp, domains: &[&str], total: u64) -> u64 {
    for domain in domains {
        let mut request = SendEmailRequest { idempotency_key: rand::random::<u64>().to_string(), ..email_to(TO) };
        request.email.as_mut().unwrap().from.as_mut().unwrap().address = format!("office@{domain}");
        app.wait_for(&app.send(request).await, Status::SuccessSent).await;
    }
    // The statistics are written every three seconds.
    skip_time(Duration::from_secs(3)).await;
    let coverage = || async { list(app).await.chains.remove(0).coverage.unwrap_or_default() };
    until("the emails are counted", || async { coverage().await.emails == total }).await;
    coverage().await.with_backup
}

/// The settings name no domain. `listing` builds the provider's answer, with its words for the two states.
async fn assert_rehearsed_by_domain(kind: &str, listing: fn(&[(&str, &str)]) -> Value, good: &str, bad: &str) {
    let faulty = listing(&[("Shop.example", good), ("news.example", bad)]);
    let corrected = listing(&[("shop.example", good), ("news.example", good), ("mail.shop.example", good)]);
    let answers = [(200, faulty), (503, json!({})), (200, corrected)]
        .map(|(status, json)| Behaviour::Answer(response(status, "", &json.to_string())));
    let (main, peer) = (gateway().await, HttpPeer::start(&answers).await.scripting_checks());
    let setup = Setup::new().http("main", &main.url()).api("backup", kind, &peer.base());
    let setup = setup.set("database.acquire_timeout", "30s");
    let app = TestApp::start(&setup.set("chains.default", ["main", "backup"])).await;

    assert!(!test(&app, "backup", "", "").await.unwrap()[0].failed);
    assert_eq!(emails_with_backup(&app, &["shop.example", "news.example", "mail.shop.example"], 3).await, 1);
    let names_cause = "backup has not validated their sender";
    listed(&app, "EMAILS_WITHOUT_BACKUP", |problem| problem.summary.contains(names_cause)).await;

    // A check without an answer leaves the list as it is.
    assert!(test(&app, "backup", "", "").await.unwrap()[0].failed);
    assert_eq!(emails_with_backup(&app, &["news.example"], 4).await, 1);

    assert!(!test(&app, "backup", "", "").await.unwrap()[0].failed);
    not_listed(&app, "EMAILS_WITHOUT_BACKUP").await;
    assert_eq!(emails_with_backup(&app, &["news.example"], 5).await, 2);
    app.finish().await;
}

#[tokio::test]
async fn an_email_from_a_failed_or_missing_domain_has_no_backup_at_resend() {
    assert_rehearsed_by_domain("resend", resend, "verified", "failed").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_email_from_an_unverified_or_missing_domain_has_no_backup_at_mailgun() {
    assert_rehearsed_by_domain("mailgun", mailgun, "active", "unverified").await;
}

#[tokio::test]
async fn a_provider_is_still_asked_for_a_domain_that_its_list_lacks() {
    let answers = [resend(&[("other.example", "verified")]), json!({"id": "id-1"})]
        .map(|json| Behaviour::Answer(response(200, "", &json.to_string())));
    let (peer, backup) = (HttpPeer::start(&answers).await.scripting_checks(), gateway().await);
    let setup = Setup::new().api("main", "resend", &peer.base()).http("backup", &backup.url());
    let app = TestApp::start(&setup.set("chains.default", ["main", "backup"])).await;
    assert!(!test(&app, "main", "", "").await.unwrap()[0].failed);
    let sent = app.wait_for(&app.send(email_to(TO)).await, Status::SuccessSent).await;
    assert_eq!((sent.events.last().unwrap().provider.as_str(), backup.inbox().count()), ("main", 0));
    app.finish().await;
}
