//! Tests of the conversion of JSON requests to protobuf, and of its errors.

use postrider_test_base::generated;
use proptest::prelude::*;
use serde_json::{Value, json};
use tonic_types::StatusExt as _;

use super::*;
use crate::api::connect::descriptors;

const LIST: &str = "postrider.v1.ListMessagesRequest";
const RETRY: &str = "postrider.v1.RetryMessagesRequest";
const IMPORT: &str = "postrider.v1.ImportSuppressionsRequest";

/// The request as protobuf, or its violation as `field: description`.
fn read(name: &str, json: impl Into<Vec<u8>>) -> Result<Vec<u8>, String> {
    let request = JsonRequest::new(json.into(), descriptors::message(name).unwrap(), None);
    request.and_then(|request| request.encode(Vec::new())).map_err(|status| {
        let violation = &status.get_details_bad_request().unwrap().field_violations[0];
        format!("{}: {}", violation.field, violation.description)
    })
}

#[test]
fn a_request_is_read_in_protobufs_mapping() {
    let json = r#"{"pageSize": "7", "page_token": null, "filter": {
        "statuses": ["STATUS_EXPIRED", 8], "acceptedAfter": "1970-01-01T01:00:02+01:00"}}"#;
    let filter = pb::MessageFilter {
        statuses: vec![pb::Status::Expired.into(), pb::Status::Canceled.into()],
        accepted_after: Some(prost_types::Timestamp { seconds: 2, nanos: 0 }),
        ..Default::default()
    };
    let expected = pb::ListMessagesRequest { filter: Some(filter), page_size: 7, ..Default::default() };
    assert_eq!(pb::ListMessagesRequest::decode(&*read(LIST, json).unwrap()).unwrap(), expected);
    for empty in ["", "{}", "\u{feff}", "\u{feff}{}\r\n"] {
        assert_eq!(read(LIST, empty), Ok(Vec::new()), "{empty:?}");
    }
}

#[test]
fn an_error_names_the_field_and_quotes_no_value() {
    for (name, json, expected) in [
        (LIST, r#"{"limit": "secret"}"#, "limit: is not a known field"),
        (LIST, r#"{"filter": {"it's": "secret"}}"#, "filter.it's: is not a known field"),
        (LIST, r#"{"filter": "secret"}"#, "filter: is not an object"),
        (LIST, r#"{"filter": {"statuses": "secret"}}"#, "filter.statuses: is not a list"),
        (
            LIST,
            r#"{"filter": {"statuses": [1, "secret"]}}"#,
            "filter.statuses[1]: is not a value of Status, such as STATUS_NOT_YET_SENT",
        ),
        (LIST, r#"{"filter": {"acceptedAfter": "secret"}}"#, "filter.acceptedAfter: is not a time like"),
        (LIST, r#"{"filter": {"tag": 7}}"#, "filter.tag: is not a string"),
        (LIST, r#"{"pageSize": "secret"}"#, "pageSize: is not a number of the type int32"),
        (LIST, r#"{"pageSize": 3000000000}"#, "pageSize: is not a number of the type int32"),
        (LIST, r#""secret""#, "request: is not an object"),
        (LIST, "{} secret", "request: is not JSON: trailing characters at line 1 column 4"),
        (LIST, r#"{"filter": {"#, "request: is not JSON: EOF"),
        (RETRY, r#"{"dryRun": "secret"}"#, "dryRun: is not true or false"),
        (RETRY, r#"{"selection": {"ids": {}, "filter": {}}}"#, "selection: has several fields of which only one"),
        (IMPORT, r#"{"csv": "secret,a"}"#, "csv: is not base64"),
        (SEND_EMAIL_BATCH, r#"{"emails": ["secret"]}"#, "emails: is not a known field"),
        (SEND_EMAIL_BATCH, r#"{"requests": "secret"}"#, "requests: is not a list"),
        (SEND_EMAIL_BATCH, r#"{"requests": null}"#, "requests: is empty"),
        (SEND_EMAIL_BATCH, r#"{"requests": [{}, "secret"]}"#, "requests[1]: is not an object"),
        (
            SEND_EMAIL_BATCH,
            r#"{"requests": [{"email": {"body": "secret"}}]}"#,
            "requests[0].email.body: is not a known",
        ),
        (SEND_EMAIL_BATCH, r#"{"requests": [{}]} secret"#, "request: is not JSON"),
        (SEND_EMAIL_BATCH, r#"{"requests": [{}"#, "request: is not JSON"),
    ] {
        let error = read(name, json).expect_err(json);
        assert!(error.starts_with(expected) && !error.contains("secret"), "{json}: {error}");
    }
    assert_eq!(read(LIST, *b"{\"pageToken\": \"\xe4\"}").unwrap_err(), "request: is not UTF-8 at byte 16");
}

#[test]
fn a_long_name_or_value_is_refused_before_it_is_decoded() {
    let long = "x".repeat(100_000);
    for (name, json, expected) in [
        (LIST, r#"{"filter": {"LONG": 1}}"#, "x…: is not a known field"),
        (LIST, r#"{"filter": "LONG"}"#, "filter: is not an object"),
        (LIST, r#"{"filter": {"statuses": ["LONG"]}}"#, "filter.statuses[0]: is not a value of Status"),
        (LIST, r#"{"search": "LONG"]"#, "at line 1 column 100014"),
        (SEND_EMAIL_BATCH, r#"{"LONG": []}"#, "x…: is not a known field"),
        (SEND_EMAIL_BATCH, r#"{"requests": "LONG"}"#, "requests: is not a list"),
    ] {
        let violations = check_shortened(&json.replace("LONG", &long), &descriptors::message(name).unwrap());
        let summary = violations.expect_err(json).summary();
        assert!(summary.contains(expected), "{json}: {summary}");
    }
    let import = read(IMPORT, format!(r#"{{"csv": "{long}"}}"#)).unwrap();
    assert_eq!(pb::ImportSuppressionsRequest::decode(&*import).unwrap().csv.len(), 75_000);
}

#[test]
fn wide_and_deep_requests_are_refused() {
    let list = |count: usize| vec!["{}"; count].join(",");
    let email = |count| format!(r#"{{"email": {{"to": [{}]}}}}"#, list(count));
    let batch = |requests: &str| format!(r#"{{"requests": [{requests}]}}"#);
    let deep = format!("{}{}", "[".repeat(40_000), "]".repeat(40_000));
    for (name, json, expected) in [
        (SEND_EMAIL, email(25_000), "request: has more than 50000 values"),
        (LIST, format!("[{}]", list(25_001)), "request: has more than 50000 values"),
        (SEND_EMAIL_BATCH, batch(&email(25_000)), "requests[0]: has more than 50000 values"),
        (SEND_EMAIL_BATCH, batch(&list(1_001)), "requests: has 1001 entries; the limit is 1000"),
        (SEND_EMAIL_BATCH, batch(&list(250_000)), "request: has more than 500000 values"),
        (SEND_EMAIL, format!(r#"{{"priority": {deep}}}"#), "request: is not JSON: recursion limit exceeded"),
        (SEND_EMAIL_BATCH, batch(&deep), "requests[0]: is not JSON: recursion limit exceeded"),
        (LIST, format!(r#"{{"filter": {{"statuses": {deep}}}}}"#), "filter.statuses[0]: is not a value"),
    ] {
        let error = read(name, json).expect_err(expected);
        assert!(error.starts_with(expected), "{error}");
    }
}

/// If another request type gains emails, it must be added to [`JsonRequest::encode`].
#[test]
fn only_the_requests_that_send_have_emails() {
    fn has_email(message: &MessageDescriptor) -> bool {
        message.name() == "Email" || message.fields().any(|field| field.kind().as_message().is_some_and(has_email))
    }
    let pool = descriptors::message(SEND_EMAIL).unwrap().parent_pool().clone();
    let requests = pool.services().flat_map(|service| service.methods().map(|call| call.input()).collect::<Vec<_>>());
    let names: Vec<String> = requests.filter(has_email).map(|request| request.full_name().to_owned()).collect();
    assert_eq!(names, [SEND_EMAIL, SEND_EMAIL_BATCH]);
}

/// Generates JSON that combines field names and values of the API at random.
fn any_json() -> impl Strategy<Value = Value> {
    let names = ["email", "to", "address", "sendAt", "seconds", "priority", "attachments", "content", "path", "filter"];
    let names = [&names[..], &["selection", "ids", "message_ids", "statuses", "acceptedAfter", "csv", "x'"]].concat();
    let texts = vec!["", "high", "STATUS_EXPIRED", "2026-12-24T18:00:00Z", "QQ==", "7", "\"\\,[{"];
    let leaf = prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        (-1..4).prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        prop::sample::select(texts).prop_map(Value::from),
    ];
    leaf.prop_recursive(4, 24, 2, move |inner| {
        let fields = prop::collection::vec((prop::sample::select(names.clone()), inner.clone()), 0..3);
        prop_oneof![
            1 => prop::collection::vec(inner, 0..3).prop_map(Value::from),
            4 => fields.prop_map(Value::from_iter),
        ]
    })
}

#[test]
fn generated_emails_are_read_as_by_sql_alone_and_in_a_batch() {
    generated::check(1_000, any_json(), |json| {
        let by_sql = json_request::read(json.to_string().as_bytes(), None).map_err(|error| {
            let violations = Violations::from(error);
            format!("{}: {}", violations.listed()[0].field, violations.listed()[0].description)
        });
        prop_assert_eq!(read(SEND_EMAIL, json.to_string()), by_sql.clone().map(|request| request.encode_to_vec()));
        let batch = by_sql.ok().map(|request| pb::SendEmailBatchRequest { requests: vec![request] }.encode_to_vec());
        prop_assert_eq!(read(SEND_EMAIL_BATCH, json!({"requests": [json]}).to_string()).ok(), batch);
        Ok(())
    });
}

#[test]
fn other_generated_requests_become_protobuf_or_a_violation() {
    generated::check(1_000, (prop::sample::select(vec![LIST, RETRY, IMPORT]), any_json()), |(name, json)| {
        match read(name, json.to_string()) {
            Ok(encoded) => prop_assert!(DynamicMessage::decode(descriptors::message(name).unwrap(), &*encoded).is_ok()),
            Err(violation) => prop_assert!(violation.contains(": is not ") || violation.contains(": has several")),
        }
        Ok(())
    });
}
