//! The kind `smtp` in the tests of delivery events. Its own tests are in `tests/provider/smtp`.

use serde_json::Value;
use time::{OffsetDateTime, format_description::well_known::Rfc2822};

use super::gateway;
use crate::events::{
    EventFormat,
    bodies::{Fact, Report},
    signing::standard_webhook,
};

pub const EVENTS: EventFormat = EventFormat {
    custom_fields: envelope_sender,
    event,
    post: |signing| {
        standard_webhook("webhook", signing.password, signing.at, signing.first())
            .with("content-type", "message/rfc822")
    },
    has_batches: false,
    ..gateway::EVENTS
};

fn event(report: &Report<'_>) -> Value {
    let Report { recipient, reply, .. } = report;
    let part = match report.fact {
        Fact::Complained => format!("message/feedback-report\n\nFeedback-Type: abuse\nOriginal-Rcpt-To: <{recipient}>"),
        Fact::Opened => format!("message/disposition-notification\n\nFinal-Recipient: rfc822; {recipient}"),
        _ => format!(
            "Message/Delivery-Status\n\nReporting-MTA: dns; mx.example\n\nFinal-Recipient: rfc822; {recipient}\n\
             Action: {}\nStatus: {}.0.0 (no details)\nDiagnostic-Code: smtp;\n    {reply}",
            report.word(["delivered", "delayed", "failed", "", ""]),
            &reply[..1],
        ),
    };
    let email = format!(
        "From: MAILER-DAEMON@mx.example\nTo: <{}>\nDate: {}\nContent-Type: multipart/report;\n\tboundary=\"b/1\"\n\n\
         --b/1\n\nA report about your email.\n\n--b/1\nContent-Type: {part}\n\n\
         --b/1\nContent-Type: text/rfc822-headers\n\nMessage-ID: <{}@shop.example>\n\n--b/1--\n",
        report.sent.custom.as_str().unwrap_or("billing@shop.example"),
        OffsetDateTime::from_unix_timestamp(report.at).unwrap().format(&Rfc2822).unwrap(),
        report.sent.id,
    );
    email.replace('\n', "\r\n").into()
}

fn envelope_sender(commands: &str) -> Value {
    let sender = commands.lines().rev().find_map(|command| command.strip_prefix("MAIL FROM:<")).unwrap();
    sender.split('>').next().into()
}
