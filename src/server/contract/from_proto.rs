//! Converts requests from protobuf to domain types. It detects only invalid protobuf values, such as unknown enum
//! values and times out of range. The policy validates the rest.

use postrider_config::is_client_name;
use postrider_email::{
    message::{ClientId, Priority, UnknownOutcome},
    policy::{
        Draft, DraftAttachment, DraftHeader, DraftMailbox, EmailRequest, Violation, Violations, own_headers,
        request::check_time,
    },
};
use postrider_proto::v1 as pb;
use prost_types::Timestamp;
use time::{Duration, OffsetDateTime};

const EMPTY_TIME: &str = "is empty, which means 1970; pass a later time, or leave it out. \
                          In Node.js, pass {seconds: Math.floor(date.getTime() / 1000)} in place of a Date";

/// Converts a `SendEmail` request. Invalid times and enum values get their defaults, and are listed in `unreadable`.
pub(crate) fn email_request(request: pb::SendEmailRequest) -> EmailRequest {
    let mut unreadable = Violations::default();
    let sensitive = is_sensitive(&request);
    EmailRequest {
        send_after: None,
        derives_text: false,
        is_from_send_email: false,
        is_from_resend_api: false,
        is_key_by_position: false,
        idempotency_key: request.idempotency_key,
        email: request.email.map(draft),
        send_at: unreadable.take(time("send_at", request.send_at)).flatten(),
        expire_at: unreadable.take(time("expire_at", request.expire_at)).flatten(),
        priority: unreadable.take(priority(request.priority)).unwrap_or_default(),
        unknown_outcome: unreadable.take(unknown_outcome(request.unknown_outcome_policy)).flatten(),
        correlation_id: request.correlation_id,
        validate_only: request.validate_only,
        ignore_suppression: request.ignore_suppression,
        sensitive,
        tracking_opt_outs: [].into(),
        trace: None,
        unreadable,
    }
}

/// A mark among the email's headers is refused. It counts all the same, so that the refusal does not show the secret.
pub(crate) fn is_sensitive(request: &pb::SendEmailRequest) -> bool {
    let is_mark = |header: &pb::Header| {
        header.name.trim().eq_ignore_ascii_case(own_headers::SENSITIVE)
            && own_headers::is_sensitive_mark(header.value.as_bytes())
    };
    request.sensitive || request.email.iter().flat_map(|email| &email.headers).any(is_mark)
}

fn draft(email: pb::Email) -> Draft {
    Draft {
        from: email.from.map(mailbox),
        to: email.to.into_iter().map(mailbox).collect(),
        cc: email.cc.into_iter().map(mailbox).collect(),
        bcc: email.bcc.into_iter().map(mailbox).collect(),
        reply_to: email.reply_to.into_iter().map(mailbox).collect(),
        subject: email.subject,
        text: email.text,
        html: email.html,
        attachments: email.attachments.into_iter().map(attachment).collect(),
        headers: email
            .headers
            .into_iter()
            .map(|header| DraftHeader { name: header.name, value: header.value })
            .collect(),
        tags: email.tags,
        metadata: email.metadata.into_iter().collect(),
        document_type: email.document_type,
    }
}

fn mailbox(mailbox: pb::Mailbox) -> DraftMailbox {
    DraftMailbox { address: mailbox.address, name: mailbox.name }
}

fn attachment(attachment: pb::Attachment) -> DraftAttachment {
    DraftAttachment {
        filename: attachment.filename,
        content_type: attachment.content_type,
        content: attachment.content,
        content_id: attachment.content_id,
    }
}

/// Reads a time. It must lie in the years 1 to 9999, the range of `google.protobuf.Timestamp`.
///
/// An empty one is refused, because Node's proto-loader sends it in place of a `Date`. Next week's reminder would leave
/// immediately, and a cancellation of the last hour's emails would take all of them.
pub(crate) fn time(field: &str, time: Option<Timestamp>) -> Result<Option<OffsetDateTime>, Violation> {
    let Some(Timestamp { seconds, nanos }) = time else { return Ok(None) };
    if (seconds, nanos) == (0, 0) {
        return Err(Violation::new(field, EMPTY_TIME));
    }
    let is_valid_fraction = (0..1_000_000_000).contains(&nanos);
    let time = match OffsetDateTime::from_unix_timestamp(seconds) {
        Ok(whole_seconds) if is_valid_fraction => Some(whole_seconds + Duration::nanoseconds(i64::from(nanos))),
        _ => None,
    };
    check_time(field, time).map(Some)
}

fn priority(value: i32) -> Result<Option<Priority>, Violation> {
    match pb::Priority::try_from(value) {
        Ok(pb::Priority::Unspecified) => Ok(None),
        Ok(pb::Priority::High) => Ok(Some(Priority::High)),
        Ok(pb::Priority::Normal) => Ok(Some(Priority::Normal)),
        Ok(pb::Priority::Bulk) => Ok(Some(Priority::Bulk)),
        Err(_) => Err(unknown_enum_value("priority", value)),
    }
}

/// Reads the priority and the client of a lane.
pub(crate) fn lane(priority: i32, client: &str) -> Result<(Priority, ClientId), Violations> {
    let mut violations = Violations::default();
    let priority =
        self::priority(priority).and_then(|stated| stated.ok_or_else(|| Violation::new("priority", "is missing")));
    let priority = violations.take(priority);
    if !is_client_name(client) {
        violations.add("client", "is not the name of a client");
    }
    match priority {
        Some(priority) if violations.is_empty() => Ok((priority, ClientId::new(client))),
        _ => Err(violations),
    }
}

fn unknown_outcome(value: i32) -> Result<Option<UnknownOutcome>, Violation> {
    use pb::UnknownOutcomePolicy as Wire;
    match Wire::try_from(value) {
        Ok(Wire::Unspecified) => Ok(None),
        Ok(Wire::Resend) => Ok(Some(UnknownOutcome::Resend)),
        Ok(Wire::Hold) => Ok(Some(UnknownOutcome::Hold)),
        Err(_) => Err(unknown_enum_value("unknown_outcome_policy", value)),
    }
}

/// Whether a list for this filter may have an email in place of the copy that an action applies to.
pub fn is_by_result(filter: &pb::MessageFilter) -> bool {
    let is_about_results = !filter.results.is_empty() || filter.late.is_some() || filter.by_backup;
    filter.statuses.is_empty()
        && !filter.copies
        && (is_about_results || filter.delivery() == pb::DeliveryFilter::NotArrived)
}

/// As [`Filter::awaiting_copy`](postrider_email::filter::Filter::awaiting_copy).
pub fn awaiting_copy(filter: &pb::MessageFilter) -> Option<pb::MessageFilter> {
    let pending = pb::EmailResult::Pending.into();
    let allows_sent = filter.statuses.is_empty() || filter.statuses.contains(&pb::Status::SuccessSent.into());
    let allows_pending = filter.results.is_empty() || filter.results.contains(&pending);
    let delivery = if filter.delivery == 0 { pb::DeliveryFilter::Blocked.into() } else { filter.delivery };
    let narrowed = || pb::MessageFilter {
        statuses: Vec::new(),
        results: vec![pending],
        delivery,
        copies: false,
        ..filter.clone()
    };
    (allows_sent && allows_pending && !filter.held).then(narrowed)
}

/// Whether the filter narrows an action. Saying what to do with scheduled messages does not, unless it selects only them.
pub fn has_condition(filter: &pb::MessageFilter) -> bool {
    filter.scheduled() == pb::ScheduledFilter::Only
        || pb::MessageFilter { scheduled: 0, includes_due: false, ..filter.clone() } != pb::MessageFilter::default()
}

/// Whether the filter selects by recipient domain, delivery event or cause.
pub fn has_recipient_filter(filter: &pb::MessageFilter) -> bool {
    !filter.recipient_domain.is_empty() || filter.delivery != 0 || filter.cause != 0
}

/// The violation for an enum field with an unknown value.
pub(crate) fn unknown_enum_value(field: &str, value: i32) -> Violation {
    Violation::new(field, format!("has no value {value}"))
}

#[cfg(test)]
mod tests {
    use postrider_config as config;
    use postrider_email::{message::Email, policy::Policy};
    use time::macros::datetime;

    use super::*;

    const NOW: OffsetDateTime = datetime!(2026-12-01 12:00 UTC);

    fn request() -> pb::SendEmailRequest {
        let mailbox = |address: &str, name: &str| pb::Mailbox { address: address.into(), name: name.into() };
        pb::SendEmailRequest {
            email: Some(pb::Email {
                from: Some(mailbox("billing@example.com", "Billing")),
                to: vec![mailbox("ada@example.com", "Ada")],
                bcc: vec![mailbox("archive@example.com", "")],
                subject: "Invoice".into(),
                text: "Enclosed.".into(),
                ..Default::default()
            }),
            ..Default::default()
        }
    }

    fn read(request: pb::SendEmailRequest) -> Result<(Email, EmailRequest), Violations> {
        let mut request = email_request(request);
        Ok((Policy::new(&config::Policy::default()).check(&mut request, NOW)?, request))
    }

    fn fields(request: pb::SendEmailRequest) -> Vec<String> {
        read(request).err().unwrap_or_default().listed().iter().map(|violation| violation.field.clone()).collect()
    }

    #[test]
    fn unset_fields_get_their_defaults() {
        let (email, read) = read(request()).expect("valid");
        assert_eq!((read.priority, read.unknown_outcome), (None, None));
        assert_eq!((read.send_at, read.expire_at, read.correlation_id.as_str()), (None, None, ""));
        assert_eq!(email.to[0].name.as_deref(), Some("Ada"));
        assert_eq!(email.bcc[0].address.as_str(), "archive@example.com");
    }

    #[test]
    fn set_fields_are_converted() {
        let request = pb::SendEmailRequest {
            send_at: Some(Timestamp { seconds: NOW.unix_timestamp() + 60, nanos: 1_999 }),
            expire_at: Some(Timestamp { seconds: NOW.unix_timestamp() + 120, nanos: 0 }),
            priority: pb::Priority::Bulk as i32,
            unknown_outcome_policy: pb::UnknownOutcomePolicy::Hold as i32,
            correlation_id: "order 4711".into(),
            ..request()
        };
        let (_, read) = read(request).expect("valid");
        assert_eq!(read.send_at, Some(datetime!(2026-12-01 12:01:00.000_001_999 UTC)));
        assert_eq!(read.expire_at, Some(datetime!(2026-12-01 12:02 UTC)));
        assert_eq!((read.priority, read.unknown_outcome), (Some(Priority::Bulk), Some(UnknownOutcome::Hold)));
        assert_eq!(read.correlation_id, "order 4711");
    }

    #[test]
    fn all_violations_are_reported_together() {
        let mut request = request();
        request.idempotency_key = "k".repeat(257);
        request.email.as_mut().expect("an email").to[0].address = "nobody".into();
        request.send_at = Some(Timestamp { seconds: i64::MAX, nanos: 0 });
        request.expire_at = Some(Timestamp { seconds: NOW.unix_timestamp() - 1, nanos: 0 });
        request.priority = 77;
        request.unknown_outcome_policy = -1;
        request.correlation_id = "a\nb".into();
        assert_eq!(
            fields(request),
            [
                "email.to[0].address",
                "idempotency_key",
                "correlation_id",
                "expire_at",
                "send_at",
                "priority",
                "unknown_outcome_policy"
            ]
        );
    }

    #[test]
    fn an_empty_request_lacks_an_email() {
        assert_eq!(fields(pb::SendEmailRequest::default()), ["email"]);
    }

    #[test]
    fn times_outside_the_range_of_a_timestamp_are_refused() {
        let now = NOW.unix_timestamp();
        let cases = [
            (i64::MAX, 0, true),
            (i64::MIN, 0, true),
            (-62_135_596_801, 0, true),
            (253_402_300_800, 0, true),
            (now, 1_000_000_000, true),
            (now, -1, true),
            (now, i32::MIN, true),
            (-62_135_596_800, 0, false),
            (now, 999_999_999, false),
        ];
        for (seconds, nanos, refused) in cases {
            let request = pb::SendEmailRequest { send_at: Some(Timestamp { seconds, nanos }), ..request() };
            let expected: &[&str] = if refused { &["send_at"] } else { &[] };
            assert_eq!(fields(request), expected, "{seconds} s {nanos} ns");
        }
    }

    #[test]
    fn unknown_enum_values_are_refused() {
        let request = pb::SendEmailRequest { priority: 4, ..request() };
        assert_eq!(read(request).err(), Some(Violations::one("priority", "has no value 4")));
    }
}
