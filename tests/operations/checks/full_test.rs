//! `postrider providers test NAME --full`.

use std::sync::Arc;

use mail_parser::{AddressList, MessageParser};
use postrider_devtools::sandbox::events::{EventEndpoint, random_secret};
use postrider_email::message::MessageId;
use postrider_proto::v1::{GetTestDeliveryRequest, ProviderCondition::Working, ProviderTest, TestProviderRequest};
use postrider_test_support::{
    app::TestApp,
    caller::Caller,
    http_peer::{Behaviour, HttpPeer, response},
    postgres::Database,
    program::Program,
    setup::Setup,
};
use serde_json::{Value, json};
use time::OffsetDateTime;
use tonic::Code;

use super::{FROM, PASSWORD, TO, gateway, operator, provider, relay, with_relay};

async fn full_test(service: &Caller, provider: &str, from: &str, to: &str) -> Result<ProviderTest, tonic::Status> {
    let request = TestProviderRequest { provider: provider.into(), from: from.into(), to: to.into(), full: true };
    Ok(operator(service).await.test_provider(request).await?.into_inner().tests.remove(0))
}

fn details(test: &ProviderTest, name: &str) -> String {
    test.steps.iter().filter(|step| step.name == name).map(|step| step.detail.as_str()).collect()
}

fn only_mailbox<'a>(header: Option<AddressList<'a>>) -> (Option<&'a str>, &'a str) {
    let [mailbox] = Vec::from_iter(header.unwrap().mailboxes())[..] else { panic!("not one mailbox") };
    (mailbox.name(), mailbox.address().unwrap())
}

#[tokio::test]
async fn every_field_reaches_the_operator_alone_also_through_another_process() {
    let (database, relay) = (Arc::new(Database::new().await), relay().await);
    let sender = with_relay(Setup::new(), &relay, PASSWORD).set("process.roles", vec!["dispatch"]);
    let sender = TestApp::start_on(database.clone(), &sender).await;
    let api = Setup::new().set("process.roles", vec!["api"]).set("checks.from", FROM).set("checks.to", TO);
    let api = TestApp::start_on(database, &api).await;
    let tested = full_test(&api, "relay", "", "").await.unwrap();
    assert!(!tested.failed && details(&tested, "inbox").contains("green square"), "{tested:?}");

    let mail = relay.inbox().all().remove(0);
    assert_eq!((relay.inbox().count(), mail.duplicates, &mail.recipients[..]), (1, 0, &[TO.to_owned()][..]));
    assert_eq!(mail.id(), tested.full_email_id);
    let email = MessageParser::default().parse(&mail.content.bytes().unwrap()[..]).unwrap();
    let name = Some("Postrider Grüße");
    assert_eq!(
        [email.from(), email.to(), email.cc(), email.reply_to()].map(only_mailbox),
        [(name, FROM), (name, TO), (name, TO), (None, TO)]
    );
    assert!(email.bcc().is_none() && email.headers().contains("X-Full-Test"));
    let file = |name: &str| email.attachments().find(|file| file.attachment_name() == Some(name)).unwrap();
    assert_eq!(file("postrider.txt").decoded(), "Postrider Grüße".as_bytes());
    assert!(email.body_html(0).unwrap().contains(&format!("cid:{}", file("square.png").content_id().unwrap())));

    let request = GetTestDeliveryRequest { message_id: tested.full_email_id };
    let delivery = operator(&api).await.get_test_delivery(request).await.unwrap().into_inner();
    assert!(!delivery.awaited && delivery.step.unwrap().detail.contains("not set up to report"));
    tokio::join!(sender.finish(), api.finish());
}

#[tokio::test]
async fn fields_that_a_provider_cannot_carry_are_left_out_and_named() {
    let mut peer = HttpPeer::start(&[Behaviour::Answer(response(202, "", "{}"))]).await;
    let setup = Setup::new().api("sendgrid", "sendgrid", &peer.base()).api("brevo", "brevo", &peer.base());
    let app = TestApp::start(&setup).await;
    let mut run = async |name: &str| {
        let tested = full_test(&app, name, FROM, TO).await.unwrap();
        assert!(!tested.failed, "{tested:?}");
        loop {
            let request = peer.request().await;
            if request.line.starts_with("POST") {
                return (tested, request.json());
            }
        }
    };

    let (tested, sent) = run("sendgrid").await;
    assert!(details(&tested, "Cc and Bcc").starts_with("left out") && !details(&tested, "inbox").contains("Cc"));
    let lists = ["to", "cc", "bcc"].map(|list| &sent["personalizations"][0][list][0]["email"]);
    assert_eq!(lists, [&json!(TO), &Value::Null, &Value::Null]);
    assert_eq!(sent["attachments"][1]["disposition"], "inline");

    let (tested, sent) = run("brevo").await;
    assert!(details(&tested, "inline image").starts_with("left out") && !details(&tested, "inbox").contains("square"));
    assert_eq!(["to", "cc", "bcc"].map(|list| &sent[list][0]["email"]), [&json!(TO); 3]);
    assert_eq!(sent["attachment"].as_array().unwrap().len(), 1);
    assert!(!sent["htmlContent"].as_str().unwrap().contains("cid:"));
    app.finish().await;
}

#[tokio::test]
async fn a_refused_field_fails_the_test_and_not_the_provider() {
    let refusal = response(422, "", r#"{"ErrorCode":411,"Message":"Attachment file type not allowed."}"#);
    let peer = HttpPeer::start(&[Behaviour::Answer(refusal)]).await;
    let app = TestApp::start(&Setup::new().api("postmark", "postmark", &peer.base())).await;
    let tested = full_test(&app, "postmark", FROM, TO).await.unwrap();
    assert!(tested.failed && details(&tested, "full email").starts_with("422 411"), "{tested:?}");
    assert!(tested.full_email_id.is_empty() && details(&tested, "inbox").is_empty());
    assert_eq!(provider(&app, "postmark").await.condition(), Working);
    app.finish().await;
}

#[tokio::test]
async fn bad_requests_are_refused_and_send_nothing() {
    let gateway = gateway().await;
    let setup = Setup::new().http("gateway", &gateway.url()).set("policy.recipients", vec![TO]);
    let app = TestApp::start(&setup).await;
    for (name, from, to, field) in [
        ("", FROM, TO, "provider"),
        ("gateway", "", "", "to"),
        ("gateway", "", TO, "from"),
        ("gateway", FROM, "other@example.org", "to"),
    ] {
        let refusal = full_test(&app, name, from, to).await.unwrap_err();
        assert_eq!(refusal.code(), Code::InvalidArgument);
        assert!(refusal.message().contains(&format!("{field}: ")), "{refusal}");
    }
    let unknown = MessageId::new_at(OffsetDateTime::now_utc()).to_string();
    for (message_id, code) in [(unknown, Code::NotFound), ("7".to_owned(), Code::InvalidArgument)] {
        let refusal = operator(&app).await.get_test_delivery(GetTestDeliveryRequest { message_id }).await.unwrap_err();
        assert_eq!(refusal.code(), code);
    }
    assert_eq!(gateway.inbox().count(), 0);
    app.finish().await;
}

#[tokio::test]
async fn the_command_waits_for_the_event_and_says_what_to_look_for() {
    let (gateway, secret) = (gateway().await, random_secret());
    let settings = format!(
        "[events]\nlisten = \"127.0.0.1:0\"\n\
         [providers.gateway]\nkind = \"http\"\nurl = \"{}\"\nevents.secret = \"{secret}\"\n\
         [chains]\ndefault = [\"gateway\"]\n",
        gateway.url()
    );
    let program = Program::serve(&settings).await;
    let run = async |to: &str, wait: &str| {
        let words = ["providers", "test", "gateway", "--full", "--from", FROM, "--to", to, "--wait", wait];
        let output = program.run(words).await;
        (output.code, output.out.split_whitespace().collect::<Vec<_>>().join(" "))
    };
    let (code, out) = run(TO, "0").await;
    assert!(code == 0 && out.contains("gateway delivery inconclusive no event yet"), "{out}");

    let events = program.logged_address("delivery events are received").await;
    let endpoint = EventEndpoint::new(events, "gateway", &secret).unwrap();
    gateway.report_to(endpoint);
    let (code, out) = run(TO, "60").await;
    assert!(code == 0 && out.contains("gateway full email passed") && out.contains("gateway delivery passed"), "{out}");
    assert!(out.contains("check that: - the sender and the recipient are named Postrider Grüße"), "{out}");
    let (code, out) = run("blocked@example.org", "60").await;
    assert!(code == 1 && out.contains("gateway delivery failed bounced: 554"), "{out}");

    assert_eq!(program.run(["providers", "test", "--full"]).await.code, 2);
    assert_eq!(program.run(["providers", "test", "gateway", "--wait", "5"]).await.code, 2);
    program.stop_allowing_errors(&["provider does not work"]).await;
}
