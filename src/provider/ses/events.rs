//! Reads the delivery events of Amazon SES, which arrive inside Amazon SNS messages.
//!
//! SES has two similar formats, and both are read: the events of a configuration set (a named group of sending
//! options), and the notifications of an identity (a verified address or domain).

use futures_util::future::BoxFuture;
use postrider_email::delivery::{Bounce, BounceReason, EventCause};
use serde::Deserialize;

use super::sns::SnsEndpoint;
use crate::events::{
    EventBatch, EventRefusal, EventRequest, EventSource,
    batch::{CauseSource, RawEvent, RawEventKind, parse_rfc3339, permanent, temporary},
};

pub(crate) struct SesEvents(pub(crate) SnsEndpoint);

impl EventSource for SesEvents {
    fn read<'a>(&'a self, request: &'a EventRequest<'a>) -> BoxFuture<'a, Result<EventBatch, EventRefusal>> {
        Box::pin(async move {
            let Some(notification) = self.0.receive(request).await? else { return Ok(EventBatch::ignored()) };
            // Ignore a message that is not JSON: SES sends one in plain text to test a topic.
            let Ok(item) = serde_json::from_str(&notification.message) else { return Ok(EventBatch::ignored()) };
            Ok(EventBatch::from_items(request, &[item], |event: SesEvent| event.convert(&notification.message_id)))
        })
    }
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct SesEvent {
    #[serde(alias = "notificationType")]
    event_type: String,
    mail: SentMail,
    #[serde(alias = "delivery", alias = "deliveryDelay", alias = "bounce", alias = "complaint", alias = "reject")]
    details: Details,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct SentMail {
    message_id: Option<String>,
    destination: Vec<String>,
    /// Only in the events of a configuration set.
    tags: Tags,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Tags {
    postrider_id: Vec<String>,
}

/// The details of an event. Their JSON key depends on the event type, such as `bounce` or `delivery`. Each type sets
/// only some of these fields.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Details {
    timestamp: Option<String>,
    recipients: Vec<String>,
    #[serde(alias = "bouncedRecipients", alias = "delayedRecipients", alias = "complainedRecipients")]
    affected: Vec<AffectedRecipient>,
    #[serde(alias = "smtpResponse")]
    reason: Option<String>,
    bounce_type: String,
    #[serde(alias = "bounceSubType", alias = "complaintSubType", alias = "delayType")]
    sub_type: Option<String>,
    complaint_feedback_type: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct AffectedRecipient {
    email_address: String,
    action: Option<String>,
    status: Option<String>,
    diagnostic_code: Option<String>,
}

impl SesEvent {
    fn convert(self, id: &str) -> Vec<RawEvent> {
        let Some(kind) = self.kind() else { return Vec::new() };
        let Self { event_type, mut mail, mut details } = self;
        if may_be_automatic_reply(&details.bounce_type, details.sub_type.as_deref().unwrap_or_default()) {
            details.affected.retain(AffectedRecipient::has_report);
        }
        // A cause is a fault on the provider's side. For some delays SES states it (`Stated`), or rules it out
        // (`Never`). Otherwise the receiving server's reply, if there is one, is searched for it.
        let cause = match (kind, details.sub_type.as_deref()) {
            (RawEventKind::Delayed, Some("IPFailure")) => CauseSource::Stated(EventCause::Ip),
            (RawEventKind::Delayed, Some("InternalFailure")) => CauseSource::Stated(EventCause::Account),
            (RawEventKind::Delayed, Some("SpamDetected" | "MailboxFull")) => CauseSource::Never,
            _ => CauseSource::for_kind(kind),
        };
        let event = RawEvent {
            kind,
            cause,
            deduplication_key: id.to_owned(),
            message_id: mail.tags.postrider_id.pop(),
            provider_message_id: mail.message_id,
            at: details.timestamp.as_deref().and_then(parse_rfc3339),
            recipient: None,
            code: details.sub_type.or(details.complaint_feedback_type),
            detail: details.reason,
        };
        let for_address = |address| RawEvent { recipient: Some(address), ..event.clone() };
        match kind {
            RawEventKind::Delivered => details.recipients.into_iter().map(for_address).collect(),
            _ if event_type == "Reject" => mail.destination.into_iter().map(for_address).collect(),
            // SES lists all recipients at the domain that the complaint came from. Unless there is exactly one, we
            // cannot tell who complained, so the event names no recipient.
            RawEventKind::Complained if details.affected.len() != 1 => vec![event],
            _ => details.affected.into_iter().filter_map(|recipient| recipient.into_event(event.clone())).collect(),
        }
    }

    fn kind(&self) -> Option<RawEventKind> {
        let sub_type = self.details.sub_type.as_deref().unwrap_or_default();
        let feedback_type = self.details.complaint_feedback_type.as_deref();
        Some(match self.event_type.as_str() {
            "Delivery" => RawEventKind::Delivered,
            "DeliveryDelay" => RawEventKind::Delayed,
            "Bounce" => bounce_kind(&self.details.bounce_type, sub_type),
            // SES found a virus.
            "Reject" => RawEventKind::BounceWithFinalReason(temporary(BounceReason::Content)),
            // SES did not send the email, because of an earlier complaint.
            "Complaint" if sub_type.contains("Suppress") => {
                RawEventKind::BounceWithFinalReason(permanent(BounceReason::Other))
            }
            "Complaint" if !matches!(feedback_type, Some("not-spam" | "auth-failure")) => RawEventKind::Complained,
            _ => return None,
        })
    }
}

impl AffectedRecipient {
    /// Whether a mail server has reported on this recipient.
    fn has_report(&self) -> bool {
        [&self.action, &self.status, &self.diagnostic_code].into_iter().flatten().any(|text| !text.is_empty())
    }

    fn into_event(self, event: RawEvent) -> Option<RawEvent> {
        // A bounce may list recipients for whom delivery has not failed.
        let kind = match self.action.map(|action| action.to_ascii_lowercase()).as_deref() {
            Some("delayed") => RawEventKind::Delayed,
            Some("delivered" | "relayed" | "expanded") => return None,
            _ => event.kind,
        };
        let recipient = Some(self.email_address);
        let code = self.status.or(event.code);
        Some(RawEvent { kind, recipient, code, detail: self.diagnostic_code, ..event })
    }
}

/// Whether the bounce has the type that SES also uses for automatic replies. An automatic reply, such as an
/// out-of-office message, has no status code and no server reply.
pub(crate) fn may_be_automatic_reply(bounce_type: &str, sub_type: &str) -> bool {
    (bounce_type, sub_type) == ("Transient", "General")
}

pub(crate) fn bounce_kind(bounce_type: &str, sub_type: &str) -> RawEventKind {
    let permanent = bounce_type == "Permanent";
    let reason = match sub_type {
        "General" | "NoEmail" if permanent => BounceReason::NoSuchAddress,
        "MailboxFull" => BounceReason::MailboxFull,
        "MessageTooLarge" | "ContentRejected" | "AttachmentRejected" => BounceReason::Content,
        // The other permanent types are emails that SES did not send. SES still gives them the status 5.1.1 (no such
        // mailbox), so the status must not be used to classify them.
        _ if permanent => {
            return RawEventKind::BounceWithFinalReason(Bounce { permanent, reason: BounceReason::Other });
        }
        _ => BounceReason::Other,
    };
    RawEventKind::BounceWithHint(Bounce { permanent, reason })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::events::variants::{ADDRESS, BANNED, ID, SUPPRESSED, UNKNOWN_USER, check, read_item};

    fn read(event: &Value) -> EventBatch {
        read_item(event, |event: SesEvent| event.convert("1"))
    }

    fn bounce() -> Value {
        let failed = json!([{"emailAddress": ADDRESS, "diagnosticCode": format!("smtp; {UNKNOWN_USER}")}]);
        json!({
            "eventType": "Bounce",
            "mail": {"destination": [ADDRESS], "tags": {"postrider_id": [*ID]}},
            "bounce": {"bounceType": "Permanent", "bounceSubType": "General", "bouncedRecipients": failed},
        })
    }

    #[test]
    fn an_automatic_reply_that_ses_reports_as_a_bounce_is_ignored() {
        let transient =
            |recipient: Value| json!({"bounce": {"bounceType": "Transient", "bouncedRecipients": [recipient]}});
        let variants = [
            (transient(json!({"emailAddress": ADDRESS})), ""),
            (transient(json!({"emailAddress": ADDRESS, "action": "failed", "status": "4.4.7"})), "Bounced Other"),
        ];
        check(read, &bounce(), &variants);
    }

    #[test]
    fn not_every_bounce_or_complaint_of_ses_is_one() {
        let complaint = |field: &str, value: &str| {
            let details = json!({"complainedRecipients": [{"emailAddress": ADDRESS}], field: value});
            json!({"eventType": "Complaint", "bounce": null, "complaint": details})
        };
        let delay = |delay_type: &str, reply: &str| {
            let recipients = json!([{"emailAddress": ADDRESS, "diagnosticCode": reply}]);
            let details = json!({"delayType": delay_type, "delayedRecipients": recipients});
            json!({"eventType": "DeliveryDelay", "bounce": null, "deliveryDelay": details})
        };
        let variants = [
            (delay("General", BANNED), "Delayed Ip"),
            (delay("IPFailure", ""), "Delayed Ip"),
            (delay("InternalFailure", ""), "Delayed Account"),
            (delay("SpamDetected", BANNED), "Delayed"),
            (json!({"eventType": null, "notificationType": "Bounce"}), SUPPRESSED),
            (json!({"bounce": {"bounceSubType": "OnAccountSuppressionList"}}), "Bounced Other"),
            (json!({"bounce": {"bouncedRecipients": [{"emailAddress": ADDRESS, "action": "delayed"}]}}), "Delayed"),
            (json!({"eventType": "Reject", "bounce": null, "reject": {"reason": "Bad content"}}), "Bounced Content"),
            (complaint("complaintFeedbackType", "not-spam"), ""),
            (complaint("complaintSubType", "OnAccountSuppressionList"), "Bounced Other"),
        ];
        check(read, &bounce(), &variants);
    }
}
