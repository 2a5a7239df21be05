//! The adapter with Debian's postfix: TLS and authentication, refusals, and delivery.

use postrider_config::{SmtpProvider as Settings, SmtpTls};
use postrider_email::delivery::{OutcomeClass, ProviderSignal};
use postrider_proto::v1::Status;
use postrider_provider::Provider;
use postrider_test_support::{
    caller::email_to,
    postfix::Postfix,
    postfix_daemons::{PolicyServer, SaslServer},
    postgres::Database,
    process::Process,
    setup::Setup,
};

use super::{classes, message_from_to, provider, settings, verdict};

/// Settings for it, over TLS.
fn secured(postfix: &Postfix) -> Settings {
    Settings {
        host: "localhost".to_owned(),
        tls: SmtpTls::Starttls,
        ca_file: Some(postfix.ca_file().into()),
        ..settings(([127, 0, 0, 1], postfix.port).into())
    }
}

#[tokio::test]
#[ignore = "needs postfix and root"]
async fn messages_are_delivered_over_starttls_with_pipelining() {
    let postfix = Postfix::start("");
    let relay = provider(&secured(&postfix));
    let mut ids = Vec::new();
    for _ in 0..3 {
        let outcome = relay.send(message_from_to("from@sender.example", &["a@example.com", "b@example.com"])).await;
        assert_eq!((classes(&outcome), outcome.signal), (vec![OutcomeClass::Accepted; 2], ProviderSignal::Healthy));
        ids.push(outcome.provider_message_id.expect("an id"));
    }
    assert_eq!(postfix.delivered(6).await.len(), 6);
    // Its log comes a moment after its answers.
    for id in ids {
        assert!(postfix.log().contains(&format!("{id}: message-id=<")), "{id}: {}", postfix.log());
    }
    // Three messages, one connection.
    assert_eq!(postfix.log().matches(": connect from ").count(), 1, "{}", postfix.log());
}

#[tokio::test]
#[ignore = "needs postfix and root"]
async fn without_valid_credentials_nothing_is_sent() {
    let sasl = SaslServer::start("user", "secret").await;
    let wanted = format!(
        "smtpd_sasl_auth_enable = yes\nsmtpd_sasl_type = dovecot\nsmtpd_sasl_path = inet:127.0.0.1:{}\n\
         mynetworks = 192.0.2.0/24\nsmtpd_relay_restrictions = permit_sasl_authenticated, reject\n",
        sasl.port
    );
    let postfix = Postfix::start(&wanted);
    let message = || message_from_to("from@sender.example", &["a@example.com"]);
    let known = Settings { username: Some("user".to_owned()), ..secured(&postfix) };
    assert_eq!(verdict(&provider(&known).send(message()).await).0, OutcomeClass::Accepted);

    let stranger = Settings { username: Some("stranger".to_owned()), ..known.clone() };
    let outcome = provider(&stranger).send(message()).await;
    assert_eq!(verdict(&outcome), (OutcomeClass::Misconfigured, "535 5.7.8".to_owned()));
    assert_eq!(outcome.signal, ProviderSignal::Misconfigured);

    let anonymous = Settings { username: None, ..known };
    assert_ne!(verdict(&provider(&anonymous).send(message()).await).0, OutcomeClass::Accepted);
    assert_eq!(postfix.delivered(1).await.len(), 1);
}

#[tokio::test]
#[ignore = "needs postfix and root"]
async fn relay_access_denied_may_be_about_our_account_with_either_of_its_codes() {
    // By default postfix defers, so that a mistake in its settings loses no email. Most servers use "reject".
    for (restrictions, code) in
        [("", "454 4.7.1"), ("smtpd_relay_restrictions = permit_mynetworks, reject_unauth_destination\n", "554 5.7.1")]
    {
        let postfix = Postfix::start(&format!("mynetworks = 192.0.2.0/24\n{restrictions}"));
        let recipients = ["a@example.com", "a@elsewhere.example"];
        let outcome = provider(&secured(&postfix)).send(message_from_to("from@sender.example", &recipients)).await;
        assert_eq!(classes(&outcome), [OutcomeClass::Accepted, OutcomeClass::Misconfigured], "{}", postfix.log());

        let outcome = provider(&secured(&postfix)).send(message_from_to("from@sender.example", &recipients[1..])).await;
        assert_eq!(verdict(&outcome), (OutcomeClass::Misconfigured, code.to_owned()));
        assert_eq!(outcome.signal, ProviderSignal::Refusing);
    }
}

#[tokio::test]
#[ignore = "needs postfix and root"]
async fn an_unknown_sender_is_about_the_sender_domain_though_refused_at_the_recipient() {
    let known = "virtual_mailbox_maps = inline:{a@example.com=all/}\nsmtpd_reject_unlisted_sender = yes\n";
    let postfix = Postfix::start(known);
    let outcome = provider(&secured(&postfix)).send(message_from_to("gone@example.com", &["a@example.com"])).await;
    assert_eq!(verdict(&outcome), (OutcomeClass::Misconfigured, "550 5.1.0".to_owned()), "{}", postfix.log());
    assert_eq!(outcome.signal, ProviderSignal::MisconfiguredForSenderDomain);
}

#[tokio::test]
#[ignore = "needs postfix and root"]
async fn a_message_above_its_size_limit_is_unfit_there_whether_the_limit_is_announced_or_not() {
    let small = "message_size_limit = 10000\n";
    let large = "x".repeat(70).repeat(300);
    let recipients = ["a@example.com"];
    let large = || super::with_text(message_from_to("from@sender.example", &recipients), &large);

    let postfix = Postfix::start(small);
    let outcome = provider(&secured(&postfix)).send(large()).await;
    assert_eq!(
        (verdict(&outcome), outcome.signal),
        ((OutcomeClass::Declined, "size".to_owned()), ProviderSignal::Healthy)
    );

    let postfix = Postfix::start(&format!("{small}smtpd_discard_ehlo_keywords = size\n"));
    let relay = provider(&secured(&postfix));
    let outcome = relay.send(large()).await;
    assert_eq!(
        (verdict(&outcome), outcome.signal),
        ((OutcomeClass::Declined, "552 5.3.4".to_owned()), ProviderSignal::Healthy)
    );
    assert_eq!(
        verdict(&relay.send(message_from_to("from@sender.example", &recipients)).await).0,
        OutcomeClass::Accepted
    );
    assert_eq!(postfix.delivered(1).await.len(), 1);
}

#[tokio::test]
#[ignore = "needs postfix and root"]
async fn a_greylisted_recipient_is_deferred_alone_and_accepted_the_next_time() {
    let policy = PolicyServer::greylisting("grey@example.com").await;
    let restrictions = format!("smtpd_recipient_restrictions = check_policy_service inet:127.0.0.1:{}\n", policy.port);
    let postfix = Postfix::start(&restrictions);
    let relay = provider(&secured(&postfix));
    let mut request = message_from_to("from@sender.example", &["a@example.com", "grey@example.com"]);
    let outcome = relay.send(request.clone()).await;
    assert_eq!(classes(&outcome), [OutcomeClass::Accepted, OutcomeClass::Deferred], "{}", postfix.log());
    assert_eq!(outcome.signal, ProviderSignal::Healthy);

    request.recipients.remove(0);
    assert_eq!(relay.send(request).await.verdicts[0].1.class, OutcomeClass::Accepted);
    assert_eq!(postfix.delivered(2).await.len(), 2);
}

#[tokio::test]
#[ignore = "needs postfix and root"]
async fn it_relays_only_for_our_client_certificate() {
    let ours = super::encryption::ClientCertificate::new();
    let postfix = Postfix::start(&format!(
        "smtpd_tls_ask_ccert = yes\nsmtpd_tls_CAfile = {}\nmynetworks = 192.0.2.0/24\n\
         smtpd_relay_restrictions = permit_tls_all_clientcerts, reject_unauth_destination\n\
         default_transport = virtual\n",
        ours.ca_file().display()
    ));
    let message = || message_from_to("from@sender.example", &["a@elsewhere.example"]);
    let known = Settings {
        certificate_file: Some(ours.certificate_file().into()),
        key_file: Some(ours.key_file().into()),
        ..secured(&postfix)
    };
    assert_eq!(verdict(&provider(&known).send(message()).await).0, OutcomeClass::Accepted, "{}", postfix.log());
    let outcome = provider(&secured(&postfix)).send(message()).await;
    assert_eq!(verdict(&outcome), (OutcomeClass::Misconfigured, "554 5.7.1".to_owned()));
    assert_eq!(postfix.delivered(1).await.len(), 1);
}

#[tokio::test]
#[ignore = "needs postfix, nss_wrapper and root"]
async fn a_host_without_a_domain_greets_with_its_address() {
    let strict = "smtpd_helo_restrictions = reject_invalid_helo_hostname, reject_non_fqdn_helo_hostname\n";
    for (host, hello_name, restrictions, expected) in [
        ("3f2a9c1b7d4e", None, strict, "[127.0.0.1]"),
        ("app.shop.example", None, strict, "app.shop.example"),
        ("3f2a9c1b7d4e", Some("shop"), "", "shop"),
    ] {
        let postfix = Postfix::start(&format!("smtpd_tls_security_level = none\n{restrictions}"));
        let mut setup = Setup::new()
            .smtp("relay", ([127, 0, 0, 1], postfix.port).into())
            .env("LD_PRELOAD", "libnss_wrapper.so")
            .env("NSS_WRAPPER_HOSTNAME", host);
        if let Some(name) = hello_name {
            setup = setup.set("providers.relay.hello_name", name);
        }
        let database = Database::new().await;
        let service = Process::start(&database, &setup).await;
        let id = service.send(email_to("ada@example.com")).await;
        let delivered = String::from_utf8(postfix.delivered(1).await.remove(0)).unwrap();
        assert!(delivered.contains(&format!("Received: from {expected} (")), "{delivered}");
        service.wait_for(&id, Status::SuccessSent).await;
        service.finish().await;
    }
}
