//! An application's headers that turn tracking off, on their way to a relay.

use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_email::policy::tracking::headers_for_relay;
use postrider_proto::v1::{
    Header, ResendMessageRequest, SendEmailRequest, Status, operator_service_client::OperatorServiceClient,
};
use postrider_test_support::{app::TestApp, caller::email_to, setup::Setup, smtp_client::SmtpClient};

const SENDGRID_OFF: &str =
    r#"{"filters":{"clicktrack":{"settings":{"enable":0,"enable_text":false}},"opentrack":{"settings":{"enable":0}}}}"#;
const SPARKPOST_OFF: &str = r#"{"options":{"click_tracking":false,"open_tracking":false}}"#;

/// A header, its value, and the value that the relay gets.
const HEADERS: [(&str, &str, Option<&str>); 14] = [
    ("X-SMTPAPI", r#"{"category": "own", "filters": {"clicktrack": {"settings": {"enable": 0}}}}"#, Some(SENDGRID_OFF)),
    ("X-SMTPAPI", "{\"filters\": {\"open\r\n track\": {\"settings\": {\"enable\": \"0\"}}}}", Some(SENDGRID_OFF)),
    ("X-SMTPAPI", r#"{"filters": {"clicktrack": {"settings": {"enable": 1}}}}"#, None),
    ("X-SMTPAPI", "{", None),
    ("X-MSYS-API", r#"{"options": {"click_tracking": false}}"#, Some(SPARKPOST_OFF)),
    ("X-Mailgun-Track-Clicks", "No", Some("no")),
    ("X-Mailgun-Track-Clicks", "htmlonly", None),
    ("X-Mailgun-Track", "", None),
    ("X-PM-TrackLinks", "None", Some("None")),
    ("X-PM-TrackOpens", "true", None),
    ("X-MC-Track", "opens", Some("none")),
    ("X-MC-Track", "opens, clicks_all", None),
    ("X-Mailjet-TrackClick", "0", Some("0")),
    ("X-Mailjet-TrackClick", "1", Some("1")),
];

/// The values of a header in the email that the relay has received.
fn values(relay: &SmtpServer, id: &str, name: &str) -> Vec<String> {
    let mail = relay.inbox().all().into_iter().find(|mail| mail.id() == id).unwrap();
    let text = String::from_utf8_lossy(mail.content.bytes().unwrap()).into_owned();
    let fields = text.split_once("\r\n\r\n").unwrap().0.lines().filter_map(|line| line.split_once(": "));
    fields.filter(|(found, _)| found.eq_ignore_ascii_case(name)).map(|(_, value)| value.to_owned()).collect()
}

#[tokio::test]
#[ignore = "slow"]
async fn an_opt_out_is_stored_and_reaches_the_relay_also_with_a_copy() {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let setup = Setup::new().submission().smtp("relay", relay.address()).set("dispatch.express", false);
    let app = TestApp::start(&setup).await;
    let mut smtp = SmtpClient::connect(app.submission_address()).await;
    for (index, (name, value, expected)) in HEADERS.into_iter().enumerate() {
        let (to, name) = (format!("user{index}@example.net"), name.to_lowercase());
        let mut request = email_to(&to);
        request.email.as_mut().unwrap().headers.push(Header { name: name.clone(), value: value.into() });
        let by_smtp = smtp.send("shop@example.com", &[&to], format!("{name}: {value}\r\n\r\nHello")).await;
        for id in [app.send(request).await, by_smtp] {
            app.wait_for(&id, Status::SuccessSent).await;
            let resend = ResendMessageRequest { message_id: id.clone(), ..Default::default() };
            let copy = OperatorServiceClient::new(app.channel()).resend_message(resend).await.unwrap().into_inner();
            app.wait_for(&copy.message_id, Status::SuccessSent).await;
            for id in [id, copy.message_id] {
                assert_eq!(values(&relay, &id, &name), expected.as_slice(), "{name}: {value}");
            }
        }
    }
    app.finish().await;
}

#[tokio::test]
async fn a_header_cannot_turn_tracking_on_for_a_sensitive_email() {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let app = TestApp::start(&Setup::new().submission().smtp("relay", relay.address())).await;
    let mut smtp = SmtpClient::connect(app.submission_address()).await;
    let mut request = email_to("ada@example.net");
    request.sensitive = true;
    let headers = [("X-Mailjet-TrackOpen", "0"), ("X-Mailjet-TrackClick", "1")];
    request.email.as_mut().unwrap().headers =
        headers.map(|(name, value)| Header { name: name.into(), value: value.into() }).into();
    let mime = "X-Postrider-Sensitive: true\r\nX-Mailjet-TrackOpen: 0\r\nx-mailjet-trackclick: 1\r\n\r\nHello";
    for id in [app.send(request).await, smtp.send("shop@example.com", &["bob@example.net"], mime).await] {
        app.wait_for(&id, Status::SuccessSent).await;
        assert_eq!(values(&relay, &id, "X-Mailjet-TrackOpen"), ["0"]);
        assert_eq!(values(&relay, &id, "X-Mailjet-TrackClick"), Vec::<String>::new());
    }
    app.finish().await;
}

#[test]
fn the_relay_of_a_known_vendor_gets_only_its_own_headers() {
    let postmark = "X-PM-TrackLinks: None\r\nX-PM-TrackOpens: false\r\n";
    assert_eq!(headers_for_relay("smtp.postmarkapp.com", &["X-SMTPAPI".into()].into()), postmark);
    assert_eq!(headers_for_relay("SMTP.PostmarkApp.com.", &[].into()), postmark);
    assert_eq!(headers_for_relay("smtp.postmarkapp.com.example", &[].into()), "");
}

#[tokio::test]
async fn a_relay_gets_the_headers_of_its_settings_and_they_do_not_track_a_sensitive_email() {
    let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
    let lines = vec!["X-SES-CONFIGURATION-SET: events", "X-MC-Track: clicks"];
    let app = TestApp::start(&Setup::new().smtp("relay", relay.address()).set("providers.relay.headers", lines)).await;
    for (sensitive, tracking) in [(false, "clicks"), (true, "none")] {
        let mut request = SendEmailRequest { sensitive, ..email_to(&format!("{sensitive}@example.net")) };
        let own = Header { name: "X-SES-CONFIGURATION-SET".into(), value: "other".into() };
        request.email.as_mut().unwrap().headers.push(own);
        let id = app.send(request).await;
        app.wait_for(&id, Status::SuccessSent).await;
        assert_eq!(values(&relay, &id, "X-SES-CONFIGURATION-SET"), ["events"]);
        assert_eq!(values(&relay, &id, "X-MC-Track"), [tracking]);
    }
    app.finish().await;
}
