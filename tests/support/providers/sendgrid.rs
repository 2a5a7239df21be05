//! SendGrid: the settings of an account, its responses and the format of its events.

use std::sync::LazyLock;

use base64::{Engine, prelude::BASE64_STANDARD};
use postrider_config::ApiService;
use rcgen::{KeyPair, PKCS_ECDSA_P256_SHA256, PublicKeyData as _, SigningKey as _};
use serde_json::{Value, json};

use super::{JSON, Way, api, subject::Subject};
use crate::{
    events::{
        CLOSE, EventFormat,
        bodies::{Fact, Report, merge},
        parsed,
        signing::{Post, Signing},
    },
    http_peer::{Behaviour, response},
};

pub const SUBJECT: Subject = Subject {
    kind: "sendgrid",
    settings: |way: &Way| api(ApiService::sendgrid(), way),
    accept: || response(202, "x-message-id: id-1\r\n", ""),
    accept_status: 202,
    refuse: || response(400, JSON, &refusal("The subject is required", "subject")),
    bad_credentials: || response(401, JSON, &refusal("The provided authorization grant is invalid", "")),
    throttle_body: r#"{"errors":[{"field":null,"message":"too many requests"}]}"#,
};

pub fn refusal(message: &str, field: &str) -> String {
    let field = Some(field).filter(|field| !field.is_empty());
    json!({"errors": [{"message": message, "field": field, "help": null}]}).to_string()
}

pub const EVENTS: EventFormat = EventFormat {
    settings: |setup, _| {
        let key = BASE64_STANDARD.encode(ECDSA_KEYS[0].subject_public_key_info());
        setup.set("providers.mail.events.public_keys", [key])
    },
    acceptance: |id| Behaviour::Answer(response(202, &format!("{CLOSE}X-Message-Id: {id}\r\n"), "")),
    custom_fields: |body| parsed(body)["personalizations"][0]["custom_args"].clone(),
    event,
    post,
    has_batches: true,
};

fn event(report: &Report<'_>) -> Value {
    let event = json!({
        "event": report.word(["delivered", "deferred", "bounce", "spamreport", "open"]), "email": report.recipient,
        "timestamp": report.at, "sg_event_id": report.id.to_string(), "sg_message_id": "first.recvd-7c9f-1-65A-2.0",
        "smtp-id": "<x@mail.example>", "category": ["invoice"], "tls": 1,
    });
    let details = match report.fact {
        Fact::HardBounce(reply) => {
            json!({"type": "bounce", "status": "5.0.0", "reason": reply, "bounce_classification": "Invalid Address"})
        }
        _ => json!({"response": report.reply, "attempt": "1"}),
    };
    merge(merge(event, &details), &report.sent.custom)
}

static ECDSA_KEYS: LazyLock<[KeyPair; 2]> =
    LazyLock::new(|| [(); 2].map(|()| KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).unwrap()));

fn post(signing: &Signing<'_>) -> Post {
    let (at, all) = (signing.at, signing.all());
    let signature = ECDSA_KEYS[signing.signer as usize].sign(format!("{at}{all}").as_bytes()).unwrap();
    Post::new(all)
        .with("X-Twilio-Email-Event-Webhook-Signature", BASE64_STANDARD.encode(signature))
        .with("X-Twilio-Email-Event-Webhook-Timestamp", at)
}
