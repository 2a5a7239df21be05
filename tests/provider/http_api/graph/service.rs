//! A service that sends through Graph, from its settings to `GetStatus`.

use postrider_config as config;
use postrider_proto::v1::{Attachment, DeliveryEventKind, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, emails, history},
    program::{postrider, run_with_input},
    providers::graph::{SUBJECT, refusal},
    setup::Setup,
    smtp_peer::SmtpPeer,
};

use super::{DENIED, issued, permitted};
use crate::http_api::{Behaviour, HttpPeer, response};

fn setup(graph: &HttpPeer, entra: &HttpPeer) -> Setup {
    Setup::new()
        .api("mail", "graph", &graph.base())
        .unset("providers.mail.key")
        .set("providers.mail.oauth.token_url", entra.base())
        .set("providers.mail.oauth.client_id", "id")
        .set("providers.mail.oauth.client_secret", "secret")
}

#[test]
fn settings_need_tokens_and_no_key_and_allow_four_concurrent_requests() {
    let load = |more: &str| {
        let file = tempfile::NamedTempFile::new().unwrap();
        let start =
            "database.url = \"postgres://127.0.0.1:1/x\"\nchains.default = [\"m\"]\n[providers.m]\nkind = \"graph\"";
        std::fs::write(&file, format!("{start}\n{more}")).unwrap();
        config::load(Some(file.path()), [("", ""); 0])
    };
    let errors = load("key = \"k\"\nmailbox = \"..\"").unwrap_err();
    let wrong: Vec<&str> = errors.lines().iter().filter_map(|line| line.split([':', ' ']).next()).collect();
    let expected = ["key", "oauth.token_url", "oauth.client_id", "oauth.client_secret", "mailbox"];
    assert_eq!(wrong, expected.map(|key| format!("providers.m.{key}")), "{errors}");
    let oauth = "oauth = { token_url = \"http://127.0.0.1:1/\", client_id = \"i\", client_secret = \"s\" }\n";
    assert_eq!(load(oauth).unwrap().providers["m"].concurrency, 4);
    assert_eq!(load(&format!("{oauth}concurrency = 32")).unwrap().providers["m"].concurrency, 32);
}

#[tokio::test]
async fn refused_senders_fail_over_and_others_are_still_sent_by_graph() {
    let unknown = refusal(404, "ErrorInvalidUser", "The requested user is invalid.");
    let denied = refusal(403, "ErrorAccessDenied", DENIED);
    let full = refusal(403, "ErrorQuotaExceeded", "The mailbox is full.");
    let answers = [unknown, denied.clone(), denied.clone(), denied, full, (SUBJECT.accept)()];
    let graph = HttpPeer::start(&answers.map(Behaviour::Answer)).await;
    let (entra, relay) = (HttpPeer::start(&[issued(&permitted())]).await, SmtpPeer::start([]).await);
    let app = TestApp::start(&setup(&graph, &entra).smtp("relay", relay.address)).await;
    let classes = ["UNFIT_HERE", "UNFIT_HERE", "UNFIT_HERE", "UNFIT_HERE", "UNAVAILABLE", "ACCEPTED"];
    for (email, class) in emails("customer", classes.len()).into_iter().zip(classes) {
        let id = app.send(email).await;
        assert_eq!(history(&app.wait_for(&id, Status::SuccessSent).await)[0], format!("1 ATTEMPT mail {class}"));
    }
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn graph_decides_whether_a_scan_is_too_large() {
    let too_large = refusal(400, "ErrorMessageSizeExceeded", "The message exceeds the maximum supported size.");
    let answers = [too_large, response(413, "", ""), response(200, "", ""), (SUBJECT.accept)()];
    let graph = HttpPeer::start(&answers.map(Behaviour::Answer)).await;
    let (entra, relay) = (HttpPeer::start(&[issued(&permitted())]).await, SmtpPeer::start([]).await);
    let app = TestApp::start(&setup(&graph, &entra).smtp("relay", relay.address)).await;
    let mut content = b"%PDF-1.4\n".to_vec();
    content.resize(3_000_000, b' ');
    let scan = Attachment {
        filename: "scan.pdf".to_owned(),
        content_type: "application/pdf".to_owned(),
        content: content.into(),
        ..Attachment::default()
    };
    let classes = ["UNFIT_HERE", "UNFIT_HERE", "UNFIT_HERE", "ACCEPTED"];
    for (mut request, class) in emails("customer", classes.len()).into_iter().zip(classes) {
        request.email.as_mut().unwrap().attachments.push(scan.clone());
        let status = app.wait_for(&app.send(request).await, Status::SuccessSent).await;
        assert_eq!(history(&status)[0], format!("1 ATTEMPT mail {class}"), "{status:?}");
    }
    assert_eq!(relay.seen().stored.len(), 3);
    app.finish().await;
}

#[tokio::test]
async fn a_bounce_from_the_mailbox_is_matched_by_its_message_id() {
    const SECRET: &str = "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=";
    let graph = HttpPeer::start(&[Behaviour::Answer((SUBJECT.accept)())]).await;
    let entra = HttpPeer::start(&[issued("one")]).await;
    let setup = setup(&graph, &entra).set("events.listen", "127.0.0.1:0").set("providers.mail.events.secret", SECRET);
    let app = TestApp::start(&setup).await;
    let id = app.send(email_to("gone@example.net")).await;
    app.wait_for(&id, Status::SuccessSent).await;
    let bounce = format!(
        "From: postmaster@shop.example\nTo: billing@shop.example\nSubject: Undeliverable\n\
         Content-Type: multipart/report; report-type=delivery-status; boundary=b\n\n--b\n\nDelivery has failed.\n\n\
         --b\nContent-Type: message/delivery-status\n\nReporting-MTA: dns;mail.shop.example\n\n\
         Final-Recipient: rfc822;gone@example.net\nAction: failed\nStatus: 5.1.1\n\n\
         --b\nContent-Type: text/rfc822-headers\n\nMessage-ID: <{id}@shop.example>\n\n--b--\n"
    );
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, SECRET).unwrap();
    let mut command = postrider(["bounce", "--url", &format!("http://{}/events/mail", app.events_address())]);
    command.arg("--secret-file").arg(file.path());
    run_with_input(command, bounce.as_bytes()).await.expect_success();
    let delivery = app.status(&id).await.recipients.remove(0).delivery;
    assert_eq!(delivery.map(|event| event.kind()), Some(DeliveryEventKind::Bounced));
    app.finish().await;
}
