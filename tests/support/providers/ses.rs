//! Amazon SES: the settings of an account, its responses and the format of its events.

use postrider_config::ApiService;
use serde_json::{Value, json};

use super::{JSON, Way, api, subject::Subject};
use crate::{
    events::{
        EventFormat, accepted,
        bodies::{Fact, Report, merge, rfc3339},
        parsed,
        signing::{TOPIC, sns_message},
    },
    http_peer::response,
};

pub const SUBJECT: Subject = Subject {
    kind: "ses",
    settings: |way: &Way| api(ApiService::ses("eu-central-1", "AKIDEXAMPLE"), way),
    accept: || response(200, JSON, r#"{"MessageId":"id-1"}"#),
    accept_status: 200,
    refuse: || response(400, MESSAGE_REJECTED, &refusal("Duplicate header 'Comments'.")),
    bad_credentials: || response(403, SIGNATURE, &refusal("The security token included in the request is invalid.")),
    throttle_body: r#"{"message":"Too many requests"}"#,
};

pub const MESSAGE_REJECTED: &str = "x-amzn-errortype: MessageRejected\r\n";

pub const SIGNATURE: &str = "x-amzn-errortype: UnrecognizedClientException:http://internal.amazon.com/coral/\r\n";

pub fn refusal(message: &str) -> String {
    json!({"message": message}).to_string()
}

pub const EVENTS: EventFormat = EventFormat {
    settings: |setup, sns_url| {
        setup
            .set("providers.mail.region", "eu-central-1")
            .set("providers.mail.access_key_id", "AKIDEXAMPLE")
            .set("providers.mail.events.topics", [TOPIC])
            .set("providers.mail.events.sns_url", sns_url)
    },
    acceptance: |id| accepted(&json!({"MessageId": id})),
    custom_fields: |body| {
        let body = parsed(body);
        let tags = body["EmailTags"].as_array().unwrap().iter();
        tags.map(|tag| (tag["Name"].as_str().unwrap(), json!([tag["Value"]]))).collect()
    },
    event,
    post: |signing| {
        let fields = json!({"Message": signing.first(), "Timestamp": rfc3339(signing.at)});
        sns_message(signing.sns_url, signing.signer, &fields)
    },
    has_batches: false,
};

fn event(report: &Report<'_>) -> Value {
    let failed = json!([{"emailAddress": report.recipient, "diagnosticCode": format!("smtp; {}", report.reply)}]);
    let all: Vec<Value> = report.sent.to.iter().map(|address| json!({"emailAddress": address})).collect();
    let details = match report.fact {
        Fact::Delivered => json!({"recipients": [report.recipient], "smtpResponse": report.reply}),
        Fact::Delayed => json!({"delayType": "General", "delayedRecipients": failed}),
        Fact::HardBounce(_) => {
            json!({"bounceType": "Permanent", "bounceSubType": "General", "bouncedRecipients": failed})
        }
        Fact::Complained => json!({"complainedRecipients": all, "complaintSubType": null}),
        Fact::Opened => json!({"ipAddress": "192.0.2.1"}),
    };
    let tags = merge(json!({"ses:configuration-set": ["events"]}), &report.sent.custom);
    let name = report.word(["delivery", "deliveryDelay", "bounce", "complaint", "open"]);
    json!({
        "eventType": report.word(["Delivery", "DeliveryDelay", "Bounce", "Complaint", "Open"]),
        "mail": {"messageId": "first", "destination": report.sent.to, "tags": tags},
        name: merge(details, &json!({"timestamp": rfc3339(report.at)})),
    })
}
