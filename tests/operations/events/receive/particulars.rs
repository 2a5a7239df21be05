//! What only one provider does.

use postrider_email::delivery::ProviderName;
use postrider_shared_health::ProviderMode;
use postrider_test_support::{
    caller::{email_to, until},
    events::{
        CLOSE, Sent,
        bodies::{Fact, merge},
        signing::{CERTIFICATE_PATH, Signer, TOPIC, sns_certificate},
    },
    http_peer::{Behaviour, HttpPeer, response},
    process::Process,
};
use serde_json::{Value, json};
use time::OffsetDateTime;

use super::{Account, Kind, UNKNOWN_USER, mailbox};

/// The tables beside each provider's parser have the other variants.
#[tokio::test]
async fn what_is_read_from_an_event_is_stored_and_shown() {
    let mut account = Account::start(Kind::Http).await;
    let variants = [
        (json!({"bounce_reason": "BLOCKED", "cause": "AUTHENTICATION"}), "Bounced Blocked Authentication", false),
        (json!({"kind": "DELAYED", "cause": "IP"}), "Delayed Ip", false),
        (json!({"permanent": false}), "Bounced NoSuchAddress", false),
        (json!({"recipient": null}), "Bounced NoSuchAddress", true),
        (json!({"kind": "UNSUBSCRIBED"}), "Unsubscribed", false),
    ];
    for (index, (patch, shown, is_suppressed)) in variants.into_iter().enumerate() {
        let sent = account.send(&[format!("variant-{index}@example.net")]).await;
        account.report(&[merge(account.event(&sent, UNKNOWN_USER), &patch)]).await;
        assert_eq!(account.latest(&sent.id).await, [shown], "{patch}");
        assert_eq!(account.is_suppressed(&sent.to[0]).await, is_suppressed, "{patch}");
    }
    account.app.finish().await;
}

/// When the provider last reported that the account is suspended, or an empty text.
pub(super) async fn suspended_at(account: &Account) -> String {
    let query = "select coalesce(max(suspended_at)::text, '') from provider_traffic where provider = 'mail'";
    account.app.database.scalar(query).await
}

#[tokio::test]
async fn a_suspension_at_sendgrid_is_recorded_once() {
    let account = Account::start(Kind::Sendgrid).await;
    let change = |kind: &str| json!({"event": "account_status_change", "type": kind, "sg_event_id": kind});
    let mut times: Vec<String> = Vec::new();
    for kind in ["reactivate", "compliance_suspend", "compliance_suspend", "compliance_ban"] {
        account.report(&[change(kind)]).await;
        times.push(suspended_at(&account).await);
    }
    assert!(times[0].is_empty() && !times[1].is_empty() && times[1] == times[2] && times[2] != times[3], "{times:?}");
    account.app.finish().await;
}

#[tokio::test]
async fn the_last_account_status_by_the_time_of_sendgrid_holds() {
    let account = Account::start(Kind::Sendgrid).await;
    let start = OffsetDateTime::now_utc().unix_timestamp() - 100;
    let change = |(kind, second): &(&str, i64)| {
        let timestamp = start + second;
        json!({"event": "account_status_change", "type": kind, "timestamp": timestamp})
    };
    for (events, is_suspended) in [
        (&[("compliance_suspend", 1)][..], true),
        (&[("reactivate", 0)], true),
        (&[("reactivate", 3)], false),
        (&[("compliance_suspend", 1), ("compliance_ban", 2)], false),
        (&[("compliance_suspend", 4), ("reactivate", 5)], false),
        (&[("compliance_suspend", 7), ("reactivate", 6)], true),
        (&[("reactivate", 5)], true),
    ] {
        account.report(&Vec::from_iter(events.iter().map(change))).await;
        let suspended = "provider_traffic where suspended_at > coalesce(reactivated_at, '-infinity')";
        assert_eq!(account.app.database.count(suspended).await == 1, is_suspended, "{events:?}");
    }
    account.app.finish().await;
}

/// The end of the provider's cooldown for its quota in seconds since 1970, or 0.
async fn quota_cooldown_end(account: &Account) -> i64 {
    let query = "select coalesce(extract(epoch from max(resting_until))::bigint, 0) from provider_state
        where resting_reason = 'QUOTA_USED_UP'";
    account.app.database.scalar(query).await
}

#[tokio::test]
async fn an_email_that_is_dropped_for_a_quota_bounces_and_starts_one_cooldown() {
    let patch = json!({"event": "dropped", "reason": "Recipient List over Package Quota"});
    let mut account = Account::start_with(Kind::Sendgrid, |setup| setup.set("providers.mail.account_rest", "4m")).await;
    let (earlier, sent) = (account.send(&["bob@example.net"]).await, account.send(&["anna@example.net"]).await);
    let now = OffsetDateTime::now_utc().unix_timestamp();
    let dropped_at = |sent: &Sent, at| [merge(account.event_at(sent, &sent.to[0], UNKNOWN_USER, at), &patch)];
    account.report(&dropped_at(&earlier, now - 241)).await;
    assert_eq!(quota_cooldown_end(&account).await, 0, "an old event");

    let dropped = dropped_at(&sent, now);
    for _ in 0..2 {
        account.report(&dropped).await;
        assert_eq!(quota_cooldown_end(&account).await, now + 240);
    }
    let costly_failures = "select count(*) from provider_traffic where is_failure_costly and provider = 'mail'";
    assert_eq!(account.app.database.scalar::<i64>(costly_failures).await, 1, "it is asked last");
    assert_eq!(account.latest(&sent.id).await, ["Bounced Other Account"]);
    assert!(!account.is_suppressed("anna@example.net").await);
    assert_eq!(suspended_at(&account).await, "");

    let cluster = &account.app.database.store.cluster;
    cluster.set_provider_mode(&ProviderName::new("mail"), ProviderMode::On).await.unwrap().unwrap();
    account.report(&dropped).await;
    assert_eq!(quota_cooldown_end(&account).await, 0, "an operator has ended it");
    account.app.finish().await;
}

#[tokio::test]
async fn a_bounce_at_resend_is_about_the_only_address_that_it_lists() {
    let mut account = Account::start(Kind::Resend).await;
    let mut request = email_to("anna@example.net");
    request.email.as_mut().unwrap().cc = vec![mailbox("gone@example.net")];
    let sent = account.send_request(request).await;
    let lists = |to: Value| merge(account.event(&sent, UNKNOWN_USER), &json!({"data": {"to": to}}));
    account.report(&[lists(json!(["gone@example.net", "anna@example.net"])), lists(json!(["gone@example.net"]))]).await;
    assert_eq!(account.latest(&sent.id).await, ["", "Bounced NoSuchAddress"]);
    assert!(account.is_suppressed("gone@example.net").await && !account.is_suppressed("anna@example.net").await);

    let of_another_program = json!({"data": {"to": ["other@example.net"], "tags": null, "email_id": "other"}});
    account.report(&[merge(account.event(&sent, UNKNOWN_USER), &of_another_program)]).await;
    assert!(account.is_suppressed("other@example.net").await);
    account.app.finish().await;
}

#[tokio::test]
async fn a_late_bounce_at_sendgrid_finds_its_message_only_by_our_message_id_header() {
    let mut account = Account::start(Kind::Sendgrid).await;
    for (address, has_header, shown) in [("a@example.net", true, "Bounced NoSuchAddress"), ("b@example.net", false, "")]
    {
        let sent = account.send(&[address]).await;
        let header = has_header.then(|| format!("<{}@shop.example>", sent.id));
        let late = json!({"postrider_id": null, "sg_message_id": "", "smtp-id": header});
        account.report(&[merge(account.event(&sent, UNKNOWN_USER), &late)]).await;
        assert_eq!(account.latest(&sent.id).await, [shown]);
        assert!(account.is_suppressed(address).await);
    }
    account.app.finish().await;
}

#[tokio::test]
async fn the_end_of_an_sns_subscription_is_logged_as_a_warning() {
    let account = Account::start(Kind::Ses).await;
    let process = Process::start(&account.app.database, &account.setup).await;
    let log = process.log();
    let listener: Value =
        log.lines().find(|line| line.contains("delivery events are received")).unwrap().parse().unwrap();
    let address = listener["address"].as_str().unwrap().parse().unwrap();
    let ended = json!({"Type": "UnsubscribeConfirmation", "Token": "t", "SubscribeURL": account.sns.base()});
    assert_eq!(account.post_to(address, &account.sns_message(Signer::Provider, &ended)).await.0, 200);
    let is_warning =
        |line: &str| ["WARN", "an SNS subscription was ended", TOPIC].iter().all(|part| line.contains(part));
    until("the warning is logged", || async { process.log().lines().any(is_warning) }).await;
    drop(process);
    account.app.finish().await;
}

#[tokio::test]
async fn an_sns_subscription_is_confirmed_and_the_certificate_is_downloaded_once() {
    let mut account = Account::start(Kind::Ses).await;
    let url = account.sns.base() + "/?Action=ConfirmSubscription&Token=t";
    let subscription = |kind: &str| json!({"Type": kind, "Token": "t", "SubscribeURL": url, "SignatureVersion": "1"});
    let plain_text = json!({"Subject": "Amazon SES Email Event Notification"});
    for fields in [subscription("SubscriptionConfirmation"), plain_text, subscription("UnsubscribeConfirmation")] {
        assert_eq!(account.post(&account.sns_message(Signer::Forger, &fields)).await.0, 401);
        assert_eq!(account.post(&account.sns_message(Signer::Provider, &fields)).await.0, 200);
    }
    assert_eq!(account.sns.request().await.line, format!("GET {CERTIFICATE_PATH} HTTP/1.1"));
    assert_eq!(account.sns.request().await.line, "GET /?Action=ConfirmSubscription&Token=t HTTP/1.1");
    assert!(account.sns.is_quiet());
    account.app.finish().await;
}

#[tokio::test]
async fn other_topics_and_urls_outside_sns_are_refused() {
    let account = Account::start(Kind::Ses).await;
    let mut other = HttpPeer::start(&[Behaviour::Answer(response(200, "", sns_certificate()))]).await;
    for (field, value) in [
        ("TopicArn", TOPIC.replace("1234", "4321")),
        ("SigningCertURL", other.base() + CERTIFICATE_PATH),
        ("SigningCertURL", account.sns.base() + CERTIFICATE_PATH + "?Action=Publish"),
        ("SigningCertURL", account.sns.base() + "/other.pem"),
        ("SigningCertURL", "blob:".repeat(12_000)),
        ("SigningCertURL", format!("blob:{}{CERTIFICATE_PATH}", account.sns.base())),
        ("SigningCertURL", format!("{}@{}{CERTIFICATE_PATH}", account.sns.base(), &other.base()["http://".len()..])),
        ("SigningCertURL", format!("{}/SimpleNotificationService-{}.pem", account.sns.base(), "1".repeat(3_000))),
        ("SubscribeURL", other.base()),
    ] {
        let fields = json!({"Type": "SubscriptionConfirmation", "Token": "t", field: value});
        let (status, answer) = account.post(&account.sns_message(Signer::Provider, &fields)).await;
        assert!(status == 401 && answer["error"].as_str().unwrap().starts_with(field), "{value}: {answer}");
    }
    assert!(other.is_quiet());
    account.app.finish().await;
}

#[tokio::test]
async fn sns_is_asked_to_retry_until_the_certificate_comes_without_a_redirect() {
    let redirect = response(302, &format!("{CLOSE}Location: /moved.pem\r\n"), "");
    let sns = HttpPeer::start(&[redirect, response(200, CLOSE, sns_certificate())].map(Behaviour::Answer)).await;
    let mut account =
        Account::start_with(Kind::Ses, |setup| setup.set("providers.mail.events.sns_url", sns.base())).await;
    account.sns = sns;
    let sent = account.send(&["anna@example.net"]).await;
    let post = account.signed(&[account.event(&sent, Fact::Delivered)]);
    assert_eq!([account.post(&post).await.0, account.post(&post).await.0], [503, 200]);
    assert_eq!(account.latest(&sent.id).await, ["Delivered"]);
    account.app.finish().await;
}

#[tokio::test]
async fn a_bounce_at_resend_suppresses_nobody_if_its_reply_may_be_about_a_copy() {
    let mut account = Account::start(Kind::Resend).await;
    let mut request = email_to("anna@example.net");
    request.email.as_mut().unwrap().bcc = vec![mailbox("gone@example.net")];
    let sent = account.send_request(request).await;
    for (replies, message) in [
        (json!(["smtp; 550 5.1.1 <gone@example.net>: User unknown"]), ""),
        (json!(["smtp; 550 5.1.1 Email to anna@example.net: user unknown: gone@example.net"]), ""),
        (json!(["smtp; 550 5.1.1 User unknown", "smtp; 552 5.2.2 Mailbox full"]), ""),
        (json!([]), "gone@example.net does not exist"),
    ] {
        let tags = json!({"postrider_id": sent.id, "postrider_copies": "true"});
        let bounce = json!({"diagnosticCode": replies, "message": message});
        let data = json!({"data": {"to": ["anna@example.net"], "tags": tags, "bounce": bounce}});
        account.report(&[merge(account.event(&sent, UNKNOWN_USER), &data)]).await;
        assert_eq!(account.latest(&sent.id).await, ["", ""], "{data}");
    }
    assert!(!account.is_suppressed("gone@example.net").await && !account.is_suppressed("anna@example.net").await);
    account.app.finish().await;
}

#[tokio::test]
async fn an_event_counts_for_the_provider_that_has_sent_the_email_through_the_same_account() {
    for kind in [Kind::Ses, Kind::Postmark] {
        let api = HttpPeer::start(&[(kind.format().acceptance)("first")]).await;
        let name = format!("{kind:?}").to_lowercase();
        let mut account = Account::start_with(kind, |mut setup| {
            if kind == Kind::Ses {
                setup = setup
                    .set("providers.other.region", "eu-central-1")
                    .set("providers.other.access_key_id", "AKIDEXAMPLE");
            }
            setup.api("other", &name, &api.base()).set("chains.default", vec!["other", "mail"])
        })
        .await;
        account.api = api;
        let sent = account.send(&["ada@example.net"]).await;
        account.report(&[account.event(&sent, Fact::Delivered)]).await;
        assert_eq!(account.history(&sent.id).await[0].provider, "other", "{kind:?}");
        account.app.finish().await;
    }
}
