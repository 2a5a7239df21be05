//! Reads Resend's webhooks. Each request has one event, and is signed according to the Standard Webhooks specification.
//!
//! Each event is about one recipient, the only address in `to`
//! (<https://resend.com/changelog/webhook-event-visibility>). We have not verified what `to` holds for a Bcc recipient.

use futures_util::future::BoxFuture;
use postrider_email::delivery::BounceReason;
use serde::Deserialize;
use serde_json::Value;

use super::HAS_CC_OR_BCC;
use crate::{
    events::{
        EventBatch, EventRefusal, EventRequest, EventSource,
        authentication::StandardWebhooks,
        batch::{
            CauseSource, RawEvent, RawEventKind, address, has_status_code, names_another_address, parse_rfc3339,
            permanent, temporary,
        },
    },
    http_api::fields::MESSAGE_ID_FIELD,
    ses,
};

pub(crate) struct ResendEvents(pub(crate) StandardWebhooks);

impl EventSource for ResendEvents {
    fn read<'a>(&'a self, request: &'a EventRequest<'a>) -> BoxFuture<'a, Result<EventBatch, EventRefusal>> {
        Box::pin(async move {
            let id = self.0.verify(request)?;
            Ok(EventBatch::from_items(request, &[request.parse_json()?], |event: ResendEvent| event.convert(id)))
        })
    }
}

#[derive(Deserialize)]
struct ResendEvent {
    r#type: String,
    created_at: Option<String>,
    data: EmailData,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct EmailData {
    email_id: Option<String>,
    to: Vec<String>,
    /// An object, or an array of names and values.
    tags: Value,
    bounce: Option<ResendBounce>,
    failed: Value,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct ResendBounce {
    r#type: String,
    sub_type: String,
    message: Option<String>,
    /// The replies of receiving servers, if Resend passes them on.
    diagnostic_code: Value,
}

impl ResendEvent {
    fn convert(mut self, id: &str) -> Option<RawEvent> {
        let bounce = self.data.bounce.take().unwrap_or_default();
        let kind = match self.r#type.strip_prefix("email.")? {
            "delivered" => RawEventKind::Delivered,
            "delivery_delayed" => RawEventKind::Delayed,
            "bounced" if bounce.is_automatic_reply() => return None,
            "bounced" => bounce.kind(),
            "failed" => RawEventKind::BounceWithFinalReason(temporary(BounceReason::Other)),
            "suppressed" => RawEventKind::BounceWithFinalReason(permanent(BounceReason::Other)),
            "complained" => RawEventKind::Complained,
            _ => return None,
        };
        let cause = match self.data.failed["reason"].as_str() {
            // Such as `reached_daily_quota`.
            Some(reason) if self.r#type == "email.failed" => CauseSource::from_provider_error(reason),
            _ if bounce.reply().is_some() => CauseSource::for_kind(kind),
            _ => CauseSource::Never,
        };
        // We set this tag on emails with Cc or Bcc recipients. A bounce of such an email may be about another recipient
        // than the one in `to`.
        let has_cc_or_bcc = self.data.tag(HAS_CC_OR_BCC).is_some();
        let is_recipient_certain = match &self.data.to[..] {
            [only] => !(has_cc_or_bcc && bounce.may_be_about_another(only)),
            _ => false,
        };
        let detail = bounce.reply().or(bounce.message.as_deref()).or(self.data.failed["reason"].as_str());
        let detail = detail.map(str::to_owned);
        Some(RawEvent {
            kind,
            cause,
            deduplication_key: id.to_owned(),
            message_id: self.data.tag(MESSAGE_ID_FIELD).map(str::to_owned),
            provider_message_id: self.data.email_id,
            at: self.created_at.as_deref().and_then(parse_rfc3339),
            recipient: self.data.to.pop().filter(|_| is_recipient_certain),
            detail,
            code: Some(bounce.sub_type),
        })
    }
}

impl EmailData {
    fn tag(&self, name: &str) -> Option<&str> {
        match &self.tags {
            Value::Array(tags) => tags.iter().find(|tag| tag["name"] == name)?["value"].as_str(),
            tags => tags[name].as_str(),
        }
    }
}

impl ResendBounce {
    /// Resend uses the bounce categories of Amazon SES. The category is normally a hint that the server's reply may
    /// overrule. Without a reply, it is final.
    fn kind(&self) -> RawEventKind {
        match ses::events::bounce_kind(&self.r#type, &self.sub_type) {
            RawEventKind::BounceWithHint(bounce) if self.reply().is_none() => {
                RawEventKind::BounceWithFinalReason(bounce)
            }
            kind => kind,
        }
    }

    /// Whether there are replies for several recipients, or a text names another address.
    fn may_be_about_another(&self, recipient: &str) -> bool {
        let Ok(recipient) = address(recipient) else { return false };
        let texts = [self.reply(), self.message.as_deref()];
        self.diagnostic_code[1].is_string()
            || texts.into_iter().flatten().any(|text| names_another_address(text, &recipient))
    }

    /// Whether the bounce is really an automatic reply. This requires that the list of server replies is present but
    /// empty. If the list is missing, it may be a real bounce whose reply Resend did not pass on.
    fn is_automatic_reply(&self) -> bool {
        let has_no_reply = self.diagnostic_code.is_array() && self.reply().is_none_or(str::is_empty);
        has_no_reply && ses::events::may_be_automatic_reply(&self.r#type, &self.sub_type)
    }

    /// The receiving server's reply. `message` counts only if it has a status code: it is usually Resend's own advice,
    /// whose words ("your reputation as a sender") must not be classified.
    fn reply(&self) -> Option<&str> {
        let message = self.message.as_deref().filter(|text| has_status_code(text));
        self.diagnostic_code[0].as_str().or(self.diagnostic_code.as_str()).or(message)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::events::variants::{
        ABOUT_ACCOUNT, ADDRESS, BANNED, ID, OVER_QUOTA, SUPPRESSED, UNKNOWN_USER, assert_spares_account, check, merge,
        read_item,
    };

    fn read(event: &Value) -> EventBatch {
        read_item(event, |event: ResendEvent| event.convert("1"))
    }

    fn unknown_user() -> Value {
        let bounce = json!({
            "type": "Permanent", "subType": "General", "diagnosticCode": [format!("smtp; {UNKNOWN_USER}")],
            "message": "Remove this address. Hard bounces can harm your reputation as a sender.",
        });
        json!({"type": "email.bounced", "data": {"to": [ADDRESS], "tags": {"postrider_id": *ID}, "bounce": bounce}})
    }

    #[test]
    fn without_a_reply_the_category_of_resend_counts() {
        let bounce = |sub_type: &str| json!({"data": {"bounce": {"subType": sub_type, "diagnosticCode": null}}});
        let failed =
            |reason: &str| json!({"type": "email.failed", "data": {"bounce": null, "failed": {"reason": reason}}});
        let variants = [
            (failed("invalid_recipient"), "Bounced Other"),
            (json!({"data": {"bounce": {"diagnosticCode": [BANNED]}}}), "Bounced Blocked Ip"),
            (bounce("General"), SUPPRESSED),
            (bounce("Suppressed"), "Bounced Other"),
            (bounce("MailboxFull"), "Bounced MailboxFull"),
            (json!({"data": {"bounce": {"type": "Transient", "diagnosticCode": null}}}), "Bounced Other"),
            // An automatic reply.
            (json!({"data": {"bounce": {"type": "Transient", "diagnosticCode": [null]}}}), ""),
            (json!({"data": {"to": [format!("Anna Berg <{ADDRESS}>")]}}), SUPPRESSED),
            (failed("reached_daily_quota"), OVER_QUOTA),
        ];
        check(read, &unknown_user(), &variants);
    }

    #[test]
    fn no_reply_of_a_receiver_suspends_the_account() {
        for reply in ABOUT_ACCOUNT {
            let bounce = merge(unknown_user(), &json!({"data": {"bounce": {"diagnosticCode": [reply]}}}));
            assert_spares_account(&read(&bounce), reply);
            assert_spares_account(&read(&merge(bounce, &json!({"data": {"to": [], "tags": null}}))), reply);
        }
    }
}
