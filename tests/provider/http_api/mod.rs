//! The adapters of HTTP APIs, each with a test server that implements the provider's API over real HTTP.

mod brevo;
mod broken_backups;
mod checks;
mod conformance;
mod file_names;
mod graph;
mod mailgun;
mod mailgun_limit;
mod mappings;
mod nginx;
mod old_tls;
mod own_sender;
mod plain_text;
mod postmark;
mod proxy;
mod quotes;
mod real_replies;
mod rehearsal;
mod resend;
mod sdks;
mod sender_header;
mod sendgrid;
mod service;
mod ses;
mod verdicts;

use std::{sync::Arc, time::Duration};

use postrider_config as config;
use postrider_email::{
    delivery::{Outcome, ProviderSignal},
    message::Message,
};
use postrider_provider::{Provider, registry};
use postrider_test_support::{
    http_peer::{Behaviour, HttpPeer, Received, response},
    providers::{self, Way, subject::Subject},
    specimen::{mailbox, message, send_request},
};
use serde_json::Value;

fn build(settings: &config::Provider) -> Arc<dyn Provider> {
    registry::build("account", settings).expect("valid settings")
}

/// An email that every provider can carry: to Anna and Boris, with copies to Vera and, blind, to the archive.
fn carried_by_all() -> Message {
    let mut message = message();
    message.email.to[1] = mailbox(None, "boris@example.com");
    message.email.attachments.truncate(1);
    message.email.headers.truncate(1);
    message
}

/// The same to one recipient, without attachments.
fn to_one() -> Message {
    let mut message = carried_by_all();
    message.email.to.truncate(1);
    message.email.cc.clear();
    message.email.bcc.clear();
    message.email.attachments.clear();
    message
}

fn all_recipients(message: &Message) -> Vec<u16> {
    message.email.recipients().map(|(index, _)| index.0).collect()
}

/// Sends the message by that account, and returns the request and the outcome.
async fn sent(subject: &Subject, message: Message) -> (Received, Outcome) {
    let mut peer = HttpPeer::start(&[Behaviour::Answer((subject.accept)())]).await;
    let account = build(&(subject.settings)(&Way::to(&peer.base())));
    let recipients = all_recipients(&message);
    let outcome = account.send(send_request(message, &recipients)).await;
    assert!(!outcome.verdicts.is_empty() && outcome.signal == ProviderSignal::Healthy, "{}", summary(&outcome));
    (peer.request().await, outcome)
}

/// An outcome on one line: class, scope and code of the only recipient, or the classes of several; and the provider
/// health.
fn summary(outcome: &Outcome) -> String {
    let verdicts = match outcome.verdicts.as_slice() {
        [(_, only)] => format!("{} {} {}", only.class.as_str(), only.scope.as_str(), only.code),
        several => several.iter().map(|(_, verdict)| verdict.class.as_str()).collect::<Vec<_>>().join(" "),
    };
    format!("{verdicts} / {}", health(outcome.signal))
}

fn health(health: ProviderSignal) -> String {
    let after = |time: Option<Duration>| time.map(|time| format!(" {}s", time.as_secs())).unwrap_or_default();
    match health {
        ProviderSignal::Healthy => "healthy".to_owned(),
        ProviderSignal::Failing { retry_after } => format!("failing{}", after(retry_after)),
        ProviderSignal::Cooldown { retry_after } => format!("cooldown{}", after(retry_after)),
        ProviderSignal::Misconfigured => "misconfigured".to_owned(),
        ProviderSignal::MisconfiguredForSenderDomain => "misconfigured for domain".to_owned(),
        ProviderSignal::Neutral => "neutral".to_owned(),
        other => format!("{other:?}"),
    }
}

/// Removes a field from JSON, and returns it.
fn take(json: &mut Value, field: &str) -> Value {
    json.as_object_mut().unwrap().remove(field).unwrap_or_default()
}

#[tokio::test]
async fn tracking_is_turned_off_for_a_sensitive_email_and_for_no_other() {
    for (subject, option) in [
        (&providers::sendgrid::SUBJECT, r#""click_tracking":{"enable":false,"enable_text":false}"#),
        (&providers::postmark::SUBJECT, r#""TrackLinks":"None""#),
        (&providers::mailgun::SUBJECT, "name=\"o:tracking-clicks\"\r\n\r\nno\r\n"),
        (
            &providers::ses::SUBJECT,
            r#"{"Tracking":{"ClickTrackingEnabled":"DISABLED","OpenTrackingEnabled":"DISABLED"}}"#,
        ),
        (&providers::mappings::mailjet::SUBJECT, r#""TrackClicks":"disabled""#),
        (&providers::mappings::mandrill::SUBJECT, r#""track_clicks":false"#),
        (&providers::mappings::mailersend::SUBJECT, r#""track_clicks":false"#),
    ] {
        for sensitive in [true, false] {
            let (request, _) = sent(subject, Message { sensitive, ..to_one() }).await;
            assert_eq!(String::from_utf8_lossy(&request.body).contains(option), sensitive, "{}", subject.kind);
        }
    }
}

#[tokio::test]
async fn the_opt_out_for_one_vendor_turns_tracking_off_at_the_others() {
    for (subject, option) in [
        (&providers::sendgrid::SUBJECT, r#""click_tracking":{"enable":false"#),
        (&providers::postmark::SUBJECT, r#""TrackLinks":"None""#),
        (&providers::mailgun::SUBJECT, "o:tracking-clicks"),
        (&providers::ses::SUBJECT, r#""ClickTrackingEnabled":"DISABLED""#),
        (&providers::mappings::mailjet::SUBJECT, r#""TrackClicks":"disabled""#),
    ] {
        let (request, _) = sent(subject, Message { tracking_opt_outs: ["X-MC-Track".into()].into(), ..to_one() }).await;
        assert!(String::from_utf8_lossy(&request.body).contains(option), "{}", subject.kind);
    }
}
