//! The events of a gateway, and those that the mappings in `deploy/gateway` read.

use futures_util::FutureExt as _;
use serde_json::json;

use super::*;
use crate::events::variants::{
    ADDRESS, BANNED, ID, PASSWORD, PROVIDER_ID, SUPPRESSED, UNKNOWN_USER, check, with_request,
};

const SECONDS: i64 = 1_800_000_000;
const TIME: &str = "2027-01-01T12:00:00Z";

const BLOCKED: &str = "550 5.7.1 Client host [192.0.2.1] blocked using Spamhaus";

fn read_event(event: &Value) -> EventBatch {
    with_request(&json!({"events": [event]}), read_json).expect("a batch")
}

fn bounce() -> Value {
    json!({"id": "1", "kind": "BOUNCED", "message_id": *ID, "recipient": ADDRESS, "detail": UNKNOWN_USER})
}

fn mapped(source: &str) -> MappedEvents {
    let settings = ProviderEvents::with_secret(PASSWORD);
    MappedEvents::new(Some(&SecretString::from(source)), None, &settings).expect("a mapping").expect("it has events")
}

fn try_mapped(mapping: &MappedEvents, body: &Value) -> Result<EventBatch, EventRefusal> {
    with_request(body, |request| mapping.read(request).now_or_never().expect("it waits for nothing"))
}

fn read_mapped(mapping: &MappedEvents, body: &Value) -> EventBatch {
    try_mapped(mapping, body).expect("a batch")
}

#[test]
fn a_gateway_may_classify_bounces_itself() {
    let variants = [
        (json!({"bounce_reason": "BLOCKED"}), "Bounced Blocked"),
        (json!({"bounce_reason": "BLOCKED", "detail": BANNED}), "Bounced Blocked Ip"),
        (json!({"bounce_reason": "CONTENT", "detail": BANNED}), "Bounced Content"),
        (json!({"kind": "DELAYED", "detail": BANNED}), "Delayed Ip"),
        (json!({"kind": "DELIVERED", "detail": BANNED}), "Delivered"),
        (json!({"permanent": false}), "Bounced NoSuchAddress"),
        (json!({"detail": null, "recipient": null, "permanent": true, "bounce_reason": "NO_SUCH_ADDRESS"}), SUPPRESSED),
        (json!({"kind": "unsubscribed"}), "Unsubscribed"),
    ];
    check(read_event, &bounce(), &variants);
}

#[test]
fn a_mapping_can_state_the_cause_of_a_bounce_or_a_delay() {
    let mapping = mapped("def events: .;");
    let variants = [
        (json!({"kind": "BOUNCED", "cause": "ACCOUNT"}), "Bounced Other Account"),
        (json!({"kind": "DELAYED", "cause": "ip"}), "Delayed Ip"),
        (json!({"kind": "DELIVERED", "cause": "ACCOUNT"}), "Delivered"),
        (json!({"kind": "BOUNCED", "cause": "a text of the gateway's own"}), "Bounced Other"),
    ];
    check(|event| read_mapped(&mapping, event), &json!({"message_id": *ID}), &variants);
}

#[test]
fn only_a_hard_bounce_of_mailjet_suppresses() {
    let mapping = mapped(include_str!("../../../../deploy/gateway/mailjet.jq"));
    let bounce = json!({
        "event": "bounce", "time": SECONDS, "MessageID": 7, "email": ADDRESS, "CustomID": *ID, "Payload": "",
        "hard_bounce": true, "error": "user unknown", "comment": UNKNOWN_USER,
    });
    let variants = [
        // The email is found by Mailjet's ID.
        (json!({"CustomID": "of another program"}), SUPPRESSED),
        (json!({"comment": null, "error": "user unknown"}), SUPPRESSED),
        (json!({"event": "blocked", "hard_bounce": null, "comment": null, "error": "user unknown"}), "Bounced Other"),
        (json!({"hard_bounce": false, "comment": null, "error": "quota exceeded"}), "Bounced MailboxFull"),
        (json!({"hard_bounce": false, "comment": null, "error": "greylisted"}), "Delayed"),
        (json!({"comment": BANNED, "error": "sender blocked"}), "Bounced Blocked Ip"),
        (json!({"event": "unsub"}), "Unsubscribed"),
    ];
    check(|event| read_mapped(&mapping, event), &bounce, &variants);
}

#[test]
fn a_rejection_by_smtp2go_is_about_the_account_unless_it_is_about_the_recipient() {
    let mapping = mapped(include_str!("../../../../deploy/gateway/smtp2go.jq"));
    let unverified = "550 From header sender domain not verified (bounce.shop.example)";
    let variants = [
        (json!({"event": "processed"}), ""),
        (json!({"event": "delivered", "message": "250 OK"}), "Delivered"),
        (json!({"event": "bounce", "bounce": "hard", "message": UNKNOWN_USER}), SUPPRESSED),
        (json!({"event": "bounce", "bounce": "soft", "message": BLOCKED}), "Bounced Blocked Ip"),
        (json!({"event": "reject", "message": UNKNOWN_USER}), "Bounced Other"),
        (json!({"event": "reject", "context": format!("{ADDRESS} is suppressed")}), "Bounced Other"),
        (json!({"event": "reject", "message": unverified}), "Bounced Other Account"),
        (json!({"event": "reject"}), "Bounced Other Account"),
        (json!({"event": "spam"}), "Complained, suppressed"),
    ];
    let common = json!({"email_id": PROVIDER_ID, "rcpt": ADDRESS, "time": TIME});
    check(|event| read_mapped(&mapping, event), &common, &variants);
}

#[test]
fn a_rejection_by_mandrill_is_about_the_account_unless_its_reason_is_the_address_or_a_rule() {
    let mapping = mapped(include_str!("../../../../deploy/gateway/mandrill.jq"));
    let event = |reject: Value| {
        let message = json!({"email": ADDRESS, "state": "rejected", "reject": reject});
        let events = json!([{"event": "reject", "_id": PROVIDER_ID, "ts": SECONDS, "msg": message}]);
        json!({"mandrill_events": events.to_string()})
    };
    let variants = [
        (event(Value::Null), "Bounced Other Account"),
        (event(json!({"reason": "unsigned"})), "Bounced Other Account"),
        (event(json!({"reason": "hard-bounce"})), "Bounced Other"),
        (event(json!({"reason": "soft-bounce"})), "Bounced Other"),
        (event(json!({"reason": "rule"})), "Bounced Other"),
    ];
    check(|event| read_mapped(&mapping, event), &json!({}), &variants);
}

#[test]
fn the_events_of_mailersend_are_read() {
    let mapping = mapped(include_str!("../../../../deploy/gateway/mailersend.jq"));
    let event = |kind: &str, meta: Value| {
        let data = json!({"id": kind, "type": kind, "message_id": PROVIDER_ID, "recipient": ADDRESS, "meta": meta});
        json!({"type": format!("activity.{kind}"), "created_at": TIME, "data": data})
    };
    let variants = [
        (json!({"type": "webhook.test"}), ""),
        (event("sent", json!([])), ""),
        (event("delivered", json!([])), "Delivered"),
        (event("deferred", json!([])), "Delayed"),
        (event("hard_bounced", json!({"bounce_code": 550, "bounce_reason": UNKNOWN_USER})), SUPPRESSED),
        (event("soft_bounced", json!({"bounce_reason": BLOCKED})), "Bounced Blocked Ip"),
        (event("suppressed", json!([])), "Bounced Other"),
        (event("spam_complaints", json!([])), "Complained, suppressed"),
    ];
    check(|event| read_mapped(&mapping, event), &json!({}), &variants);
}

#[test]
fn a_failure_names_the_line_of_the_mistake() {
    let source = r#"def lower:
        ascii_downcase;
    def place: .text;
    def events:
        if .line == 2 then [.text, 1] | map(lower)
        elif .line == 4 then place = 1 | .text.field
        elif .line == 8 then {kind: .text,
            recipient: (.missing | ascii_downcase),
            id: .text}
        elif .line == 11 then {text} | del(.a) | .b = 1 | (try error catch .)
            | .text.field
        elif .line == 12 then .text + 1
        elif .line == 13 then "\(.text | fromjson)"
        else error("no") end;"#;
    let mapping = mapped(source);
    // After an update through a function, only the first line of `events` is known.
    for line in [2, 4, 8, 11, 12, 13, 14] {
        let refusal = try_mapped(&mapping, &json!({"line": line, "text": "x"})).map(drop).expect_err("it fails");
        assert!(refusal.to_string().contains(&format!("(line {line})")), "{line}: {refusal}");
    }
}
