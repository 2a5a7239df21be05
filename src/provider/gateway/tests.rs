use postrider_email::{delivery::ProviderSignal, message::UnknownOutcome};

use super::*;

const ADDRESSES: [&str; 3] = ["anna@example.com", "boris@example.com", "vera@example.com"];

fn context(recipients: usize, unknown_outcome: UnknownOutcome) -> RequestContext<'static> {
    RequestContext::example(&ADDRESSES[..recipients], unknown_outcome)
}

/// An outcome on one line: class, scope, code, signal.
fn summary(outcome: &Outcome) -> String {
    let (_, verdict) = &outcome.verdicts[0];
    let health = match outcome.signal {
        ProviderSignal::Healthy => "healthy".to_owned(),
        ProviderSignal::Failing { retry_after: None } => "failing".to_owned(),
        ProviderSignal::Failing { retry_after: Some(time) } => format!("failing {}s", time.as_secs()),
        ProviderSignal::Cooldown { retry_after: None } => "cooldown".to_owned(),
        ProviderSignal::Cooldown { retry_after: Some(time) } => format!("cooldown {}s", time.as_secs()),
        ProviderSignal::Misconfigured => "misconfigured".to_owned(),
        ProviderSignal::MisconfiguredForSenderDomain => "misconfigured for domain".to_owned(),
        ProviderSignal::Neutral => "neutral".to_owned(),
        other => format!("{other:?}"),
    };
    format!("{} {} {} / {health}", verdict.class.as_str(), verdict.scope.as_str(), verdict.code)
}

fn summary_of(status: u16, headers: &[(&'static str, &'static str)], body: &str) -> String {
    summary(&outcome(&context(1, UnknownOutcome::Resend), &ApiResponse::example(status, headers, body)))
}

#[test]
fn statuses_are_classified_by_the_contract() {
    let resend = context(1, UnknownOutcome::Resend);
    let table = [
        (&[200, 201, 202, 204, 207][..], "ACCEPTED RECIPIENT", "healthy"),
        (&[301, 302, 304, 308, 404, 405, 406, 410, 415, 501], "MISCONFIGURED PROVIDER", "misconfigured"),
        (&[400, 413, 418, 422, 431], "UNFIT_HERE MESSAGE_AT_PROVIDER", "healthy"),
        (&[401, 403, 407, 511], "MISCONFIGURED ACCOUNT", "misconfigured"),
        (&[402], "QUOTA_USED_UP ACCOUNT", "cooldown"),
        (&[408, 425, 500, 503], "UNAVAILABLE PROVIDER", "failing"),
        (&[409, 502, 504, 520, 999], "OUTCOME_UNKNOWN WIRE", "failing"),
        (&[429], "THROTTLED PROVIDER", "cooldown"),
    ];
    for (statuses, class_and_scope, signal) in table {
        for status in statuses {
            let outcome = outcome(&resend, &ApiResponse::example(*status, &[], ""));
            assert_eq!(summary(&outcome), format!("{class_and_scope} {status} / {signal}"));
        }
    }
}

#[test]
fn with_hold_a_server_error_leaves_the_outcome_unknown() {
    let hold = context(1, UnknownOutcome::Hold);
    let error = r#"{"error":"out of memory"}"#;
    let table = [
        (200, "", OutcomeClass::Accepted),
        (200, error, OutcomeClass::OutcomeUnknown),
        (408, "", OutcomeClass::OutcomeUnknown),
        (429, "", OutcomeClass::Throttled),
        (500, "", OutcomeClass::OutcomeUnknown),
        (500, r#"{"error":{"class":"unavailable"}}"#, OutcomeClass::Unavailable),
        (502, "", OutcomeClass::OutcomeUnknown),
        (503, "", OutcomeClass::Unavailable),
    ];
    for (status, body, class) in table {
        let outcome = outcome(&hold, &ApiResponse::example(status, &[], body));
        assert_eq!(outcome.verdicts[0].1.class, class, "{status} {body}");
    }
}

#[test]
fn the_body_is_classified_with_the_status() {
    let rejected = r#"{"error":{"class":"message_rejected","code":"content","detail":"no"}}"#;
    let domain = r#"{"error":{"class":"misconfigured","scope":"sender_domain"}}"#;
    let table = [
        // A 200 is not an acceptance if the body reports an error.
        (200, r#"{"id":"7","status":"accepted"}"#, "ACCEPTED RECIPIENT 200 / healthy"),
        (200, "thank you", "ACCEPTED RECIPIENT 200 / healthy"),
        (200, r#"{"status":"error"}"#, "UNAVAILABLE PROVIDER 200 / failing"),
        (200, r#"{"success":false}"#, "UNAVAILABLE PROVIDER 200 / failing"),
        (200, r#"{"status":"rejected"}"#, "MESSAGE_REJECTED MESSAGE 200 / healthy"),
        (202, r#"{"status":"deferred"}"#, "DEFERRED RECIPIENT_AT_PROVIDER 202 / healthy"),
        (200, rejected, "MESSAGE_REJECTED MESSAGE 200 content / healthy"),
        (200, r#"{"error":{"class":"throttled"}}"#, "THROTTLED PROVIDER 200 / cooldown"),
        // The class in the body takes precedence over the status.
        (400, r#"{"error":{"class":"unavailable"}}"#, "UNAVAILABLE PROVIDER 400 / failing"),
        (403, domain, "MISCONFIGURED SENDER_DOMAIN 403 / misconfigured for domain"),
        (429, r#"{"error":{"class":"quota_used_up"}}"#, "QUOTA_USED_UP ACCOUNT 429 / cooldown"),
        (502, r#"{"error":{"class":"unavailable"}}"#, "UNAVAILABLE PROVIDER 502 / failing"),
        (503, r#"{"error":{"class":"outcome_unknown"}}"#, "OUTCOME_UNKNOWN WIRE 503 / failing"),
        // A redirect does not come from the gateway.
        (302, r#"{"error":{"class":"unavailable"}}"#, "MISCONFIGURED PROVIDER 302 / misconfigured"),
        // An error without a class rejects the message only if it has the form of the contract.
        (400, r#"{"error":{"code":"subject"}}"#, "MESSAGE_REJECTED MESSAGE 400 subject / healthy"),
        (422, r#"{"error":{"detail":"a phishing link"}}"#, "MESSAGE_REJECTED MESSAGE 422 / healthy"),
        (422, r#"{"title":"Bad subject","status":422}"#, "UNFIT_HERE MESSAGE_AT_PROVIDER 422 / healthy"),
        (400, r#"{"status":400,"error":"Bad Request","path":"/"}"#, "UNFIT_HERE MESSAGE_AT_PROVIDER 400 / healthy"),
        (400, r#"{"error":{"code":400,"message":"no"}}"#, "UNFIT_HERE MESSAGE_AT_PROVIDER 400 400 / healthy"),
        (400, r#"{"errors":["no"]}"#, "UNFIT_HERE MESSAGE_AT_PROVIDER 400 / healthy"),
        (400, r#"{"success":false}"#, "UNFIT_HERE MESSAGE_AT_PROVIDER 400 / healthy"),
        (422, "bad subject", "UNFIT_HERE MESSAGE_AT_PROVIDER 422 / healthy"),
        (422, r#"{"error":{"class":"recipient_rejected"}}"#, "RECIPIENT_REJECTED RECIPIENT 422 / healthy"),
        (409, r#"{"status":"in_progress"}"#, "OUTCOME_UNKNOWN WIRE 409 / healthy"),
        (409, "conflict", "OUTCOME_UNKNOWN WIRE 409 / failing"),
        // An unknown class, or one that contradicts the error, is ignored.
        (503, r#"{"error":{"class":"tired"}}"#, "UNAVAILABLE PROVIDER 503 / failing"),
        (503, r#"{"error":{"class":"accepted"}}"#, "UNAVAILABLE PROVIDER 503 / failing"),
        (503, r#"{"id":"7","status":"accepted"}"#, "UNAVAILABLE PROVIDER 503 / failing"),
    ];
    for (status, body, expected) in table {
        assert_eq!(summary_of(status, &[], body), expected, "{status} {body}");
    }
}

#[test]
fn a_web_page_is_not_an_acceptance() {
    let html = [("content-type", "text/html; charset=utf-8")];
    let json = [("content-type", "application/json")];
    let table = [
        (200, &html[..], "<p>Sign in</p>", "MISCONFIGURED PROVIDER 200 / misconfigured"),
        // Some frameworks label every response as HTML.
        (200, &html[..], "", "ACCEPTED RECIPIENT 200 / healthy"),
        (200, &html[..], r#"{"id":"gw-1"}"#, "ACCEPTED RECIPIENT 200 / healthy"),
        (200, &[], "\u{feff}\n<!DOCTYPE HTML><p>Sign in</p>", "MISCONFIGURED PROVIDER 200 / misconfigured"),
        (200, &json[..], "<html></html>", "MISCONFIGURED PROVIDER 200 / misconfigured"),
        (200, &[], "<xml/>", "ACCEPTED RECIPIENT 200 / healthy"),
        (400, &html[..], "<h1>Bad Request</h1>", "MISCONFIGURED PROVIDER 400 / misconfigured"),
        (413, &html[..], "<h1>Too Large</h1>", "UNFIT_HERE MESSAGE_AT_PROVIDER 413 / healthy"),
        (429, &html[..], "<h1>Slow down</h1>", "THROTTLED PROVIDER 429 / cooldown"),
        (502, &html[..], "<h1>Bad Gateway</h1>", "OUTCOME_UNKNOWN WIRE 502 / failing"),
        (503, &html[..], "<h1>Unavailable</h1>", "UNAVAILABLE PROVIDER 503 / failing"),
    ];
    for (status, headers, body, expected) in table {
        assert_eq!(summary_of(status, headers, body), expected, "{status} {body}");
    }
}

#[test]
fn retry_after_is_part_of_the_signal() {
    let seconds = [("retry-after", "120")];
    let table = [
        (429, "", "THROTTLED PROVIDER 429 / cooldown 120s"),
        (402, "", "QUOTA_USED_UP ACCOUNT 402 / cooldown 120s"),
        (500, "", "UNAVAILABLE PROVIDER 500 / failing 120s"),
        (503, "", "UNAVAILABLE PROVIDER 503 / failing 120s"),
        (504, "", "OUTCOME_UNKNOWN WIRE 504 / failing 120s"),
        (200, r#"{"error":{"class":"throttled"}}"#, "THROTTLED PROVIDER 200 / cooldown 120s"),
        (202, "", "ACCEPTED RECIPIENT 202 / healthy"),
    ];
    for (status, body, expected) in table {
        assert_eq!(summary_of(status, &seconds, body), expected, "{status} {body}");
    }
    let date = [("retry-after", "Thu, 01 Jan 1970 00:00:30 GMT")];
    assert_eq!(summary_of(429, &date, ""), "THROTTLED PROVIDER 429 / cooldown 30s");
}

#[test]
fn an_incomplete_response_is_classified_by_its_status_unless_that_is_an_acceptance() {
    let table = [
        (200, "OUTCOME_UNKNOWN WIRE 200 / failing"),
        (401, "MISCONFIGURED ACCOUNT 401 / misconfigured"),
        (413, "UNFIT_HERE MESSAGE_AT_PROVIDER 413 / failing"),
        (503, "UNAVAILABLE PROVIDER 503 / failing"),
    ];
    for (status, expected) in table {
        let broken = ApiResponse { body: None, ..ApiResponse::example(status, &[], "") };
        assert_eq!(summary(&outcome(&context(1, UnknownOutcome::Resend), &broken)), expected);
    }
}

#[test]
fn each_recipient_has_its_own_verdict() {
    use OutcomeClass::*;
    let [a, r, d, u, n] = [Accepted, RecipientRejected, Deferred, OutcomeUnknown, Declined];
    let [m, x] = [MessageRejected, Unavailable];
    let table = [
        (200, r#"{"recipients":[{"index":1,"status":"rejected"},{"index":2,"status":"deferred"}]}"#, [a, r, d]),
        (200, r#"{"recipients":[{"address":"Boris@example.com","status":"rejected"}]}"#, [a, r, a]),
        (200, r#"{"recipients":[{"index":0,"address":"vera@example.com","status":"deferred"}]}"#, [d, a, a]),
        (200, r#"{"recipients":[{"index":7,"status":"rejected"},{"status":"rejected"}]}"#, [a, a, a]),
        (200, r#"{"recipients":[{"index":0,"status":"suppressed"}]}"#, [u, a, a]),
        // Nothing was sent, and recipients that are not named were not rejected.
        (422, r#"{"error":{"class":"recipient_rejected"},"recipients":[{"index":0,"status":"rejected"}]}"#, [r, n, n]),
        (422, r#"{"error":{"code":"to"},"recipients":[{"index":0,"status":"rejected"}]}"#, [r, n, n]),
        (422, r#"{"recipients":[{"index":0,"status":"rejected"}]}"#, [r, n, n]),
        // No recipient is named: another provider may name the one that is rejected.
        (422, r#"{"error":{"class":"recipient_rejected"}}"#, [n, n, n]),
        // An accepted recipient is never offered again, whatever the status.
        (503, r#"{"recipients":[{"index":0,"status":"accepted"},{"index":1,"status":"deferred"}]}"#, [a, d, x]),
        (422, r#"{"error":{"class":"message_rejected"},"recipients":[{"index":0,"status":"rejected"}]}"#, [r, m, m]),
    ];
    for (status, body, classes) in table {
        let outcome = outcome(&context(3, UnknownOutcome::Resend), &ApiResponse::example(status, &[], body));
        let actual: Vec<OutcomeClass> = outcome.verdicts.iter().map(|(_, verdict)| verdict.class).collect();
        assert_eq!(actual, classes, "{status} {body}");
    }
}

#[test]
fn a_rejected_recipient_leaves_the_gateway_healthy() {
    let bodies = [
        (200, r#"{"recipients":[{"index":0,"status":"rejected","code":"550 5.1.1","detail":"no such user"}]}"#),
        (422, r#"{"error":{"class":"recipient_rejected","code":"550 5.1.1","detail":"no such user"}}"#),
    ];
    for (status, body) in bodies {
        let outcome = outcome(&context(1, UnknownOutcome::Resend), &ApiResponse::example(status, &[], body));
        assert_eq!(outcome.signal, ProviderSignal::Healthy, "{body}");
        assert_eq!(outcome.verdicts[0].1.class, OutcomeClass::RecipientRejected, "{body}");
        assert_eq!(outcome.verdicts[0].1.detail, "no such user", "{body}");
        assert!(outcome.verdicts[0].1.code.ends_with("550 5.1.1"), "{body}");
    }
}

#[test]
fn the_error_text_is_kept_except_for_web_pages() {
    let table = [
        (503, "down for\r\nmaintenance", "down for  maintenance"),
        (500, r#"{"error":{"detail":"disk full"}}"#, "disk full"),
        (302, "", "a redirect, which is not followed"),
        (404, "<html><body>secret</body></html>", "a web page instead of a response"),
        (200, "queued as 12", ""),
        (503, r#"{"uptime":3}"#, ""),
    ];
    for (status, body, detail) in table {
        let outcome = outcome(&context(1, UnknownOutcome::Resend), &ApiResponse::example(status, &[], body));
        assert_eq!(outcome.verdicts[0].1.detail, detail, "{status} {body}");
    }
}

#[test]
fn the_message_id_of_the_gateway_is_kept() {
    let id =
        |body| outcome(&context(1, UnknownOutcome::Resend), &ApiResponse::example(200, &[], body)).provider_message_id;
    assert_eq!(id(r#"{"id":"abc"}"#).as_deref(), Some("abc"));
    assert_eq!(id("{}"), None);
    assert_eq!(id("garbage \u{fffd}"), None);
}

/// The example responses in the contract (`deploy/gateway/openapi.yaml`), each with its status and the result that it
/// describes.
fn published_examples() -> Vec<(u16, String, String)> {
    let mut examples = Vec::new();
    let (mut status, mut expected) = (0, String::new());
    for line in include_str!("../../../deploy/gateway/openapi.yaml").lines() {
        if let Some(code) = line.strip_circumfix("        '", "':") {
            status = code.parse().expect("a status");
        } else if let Some(text) = line.trim().strip_prefix("x-postrider: ") {
            expected = text.to_owned();
        } else if let Some(body) = line.trim().strip_prefix("value: {").filter(|_| !expected.is_empty()) {
            examples.push((status, format!("{{{body}"), std::mem::take(&mut expected)));
        }
    }
    examples
}

#[test]
fn examples_of_the_contract_are_classified_as_described() {
    let examples = published_examples();
    assert!(examples.len() >= 17, "only {} examples were found", examples.len());
    for (status, body, expected) in examples {
        let outcome = outcome(&context(2, UnknownOutcome::Resend), &ApiResponse::example(status, &[], &body));
        let health = match outcome.signal {
            ProviderSignal::Failing { .. } => "Failing".to_owned(),
            ProviderSignal::Cooldown { .. } => "Cooldown".to_owned(),
            other => format!("{other:?}"),
        };
        let actual = format!("{} / {health}", outcome.verdicts[0].1.class.as_str());
        assert_eq!(actual, expected, "{status} {body}");
    }
}

#[test]
fn a_late_503_may_have_been_sent_unless_it_has_an_error_of_the_contract() {
    for (body, expected) in [
        (r#"{"message": "Service Unavailable"}"#, "OUTCOME_UNKNOWN WIRE 503 PASSED_ON / failing"),
        (r#"{"error": "upstream timed out"}"#, "OUTCOME_UNKNOWN WIRE 503 PASSED_ON / failing"),
        (r#"{"error": {"detail": "reset reason: remote reset"}}"#, "OUTCOME_UNKNOWN WIRE 503 PASSED_ON / failing"),
        (r#"{"error": {"detail": "maintenance"}}"#, "UNAVAILABLE PROVIDER 503 / failing"),
        (r#"{"error": {"class": "unavailable"}}"#, "UNAVAILABLE PROVIDER 503 / failing"),
    ] {
        let late = ApiResponse { waited: std::time::Duration::from_secs(30), ..ApiResponse::example(503, &[], body) };
        assert_eq!(summary(&outcome(&context(1, UnknownOutcome::Hold), &late)), expected, "{body}");
    }
}

#[test]
fn a_rejected_recipient_and_a_named_class_are_final_and_no_claim_against_the_gateway() {
    use OutcomeClass::{MessageRejected, RecipientRejected};
    for (body, class, claims_invalid) in [
        (r#"{"error":{"code":"UNKNOWN_FIELD"}}"#, MessageRejected, true),
        (r#"{"error":{"class":"message_rejected","code":"content"}}"#, MessageRejected, false),
        (r#"{"error":{"class":"recipient_rejected"}}"#, RecipientRejected, false),
        (r#"{"error":{"code":"to"},"recipients":[{"index":0,"status":"rejected"}]}"#, RecipientRejected, false),
    ] {
        let outcome = outcome(&context(1, UnknownOutcome::Resend), &ApiResponse::example(400, &[], body));
        assert_eq!((outcome.verdicts[0].1.class, outcome.claims_invalid()), (class, claims_invalid), "{body}");
    }
}
