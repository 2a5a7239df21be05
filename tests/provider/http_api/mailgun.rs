//! The adapter for Mailgun: its requests, and the outcomes of responses.

use mail_parser::MessageParser;
use postrider_config::{ApiService, MailgunRegion};
use postrider_email::message::{Message, mime};
use postrider_test_support::{
    checks::detail,
    providers::{
        JSON, Way, api,
        mailgun::{SUBJECT, refusal},
    },
    specimen::message as everything,
};

use super::{
    Behaviour, HttpPeer, Received, all_recipients, build, carried_by_all, response, send_request, sent, summary,
    to_one,
    verdicts::{assert_verdicts, assert_verdicts_for, assert_verdicts_under_hold},
};

/// The fields of the form in order, read by a third-party parser.
pub(super) fn fields(request: &Received) -> Vec<(String, String)> {
    let mut mail = format!("Content-Type: {}\r\n\r\n", request.header("content-type").unwrap()).into_bytes();
    mail.extend_from_slice(&request.body);
    let form = MessageParser::default().parse(&mail).unwrap();
    let part = |part: mail_parser::MessagePart<'_>| {
        let name = part.content_disposition()?.attribute("name")?.to_owned();
        Some((name, String::from_utf8_lossy(part.raw_body()).trim_end_matches("\r\n").to_owned()))
    };
    form.parts().filter_map(part).collect()
}

pub(super) fn of<'a>(fields: &'a [(String, String)], name: &str) -> Vec<&'a str> {
    fields.iter().filter(|(n, _)| n == name).map(|(_, value)| value.as_str()).collect()
}

#[tokio::test]
async fn an_email_is_sent_as_the_api_documents_it() {
    // Mailgun supports everything that SMTP does, including two headers of one name.
    let mut message = everything();
    message.email.tags = ["invoice", "счёт"].map(str::to_owned).to_vec();
    let (request, outcome) = sent(&SUBJECT, message.clone()).await;
    assert_eq!(outcome.provider_message_id.as_deref(), Some("id-1"));
    assert_eq!(request.line, "POST /v3/shop.example/messages.mime HTTP/1.1");
    assert_eq!(request.header("authorization"), Some("Basic YXBpOmszeQ=="));

    let (fields, id) = (fields(&request), message.id.to_string());
    let to = ["anna@example.com", "boris@xn--e1afmkfd.xn--p1ai", "vera@example.com", "archive@shop.example"];
    assert_eq!(of(&fields, "to"), to);
    assert_eq!(of(&fields, "v:postrider_id"), [id.as_str()]);
    assert_eq!(of(&fields, "o:tag"), ["invoice", "____"]);
    let content = String::from_utf8(mime::render(&message).unwrap()).unwrap();
    assert!(of(&fields, "message") == [content.trim_end_matches("\r\n")], "the MIME is not the one of SMTP");
    assert!(!content.contains("archive@shop.example"), "a blind copy is shown");
    assert_eq!(fields.len(), 8);
}

#[tokio::test]
async fn only_unfinished_recipients_are_in_the_envelope() {
    let mut peer = HttpPeer::start(&[Behaviour::Answer((SUBJECT.accept)())]).await;
    let outcome =
        build(&(SUBJECT.settings)(&Way::to(&peer.base()))).send(send_request(carried_by_all(), &[3, 1])).await;
    assert_eq!(summary(&outcome), "ACCEPTED ACCEPTED / healthy");
    assert_eq!(of(&fields(&peer.request().await), "to"), ["boris@example.com", "archive@shop.example"]);
}

#[tokio::test]
async fn the_domain_is_configured_or_that_of_the_sender() {
    let mut peer = HttpPeer::start(&[Behaviour::Answer((SUBJECT.accept)())]).await;
    let service = ApiService::Mailgun { region: MailgunRegion::Eu, domain: Some("mg.shop.example".to_owned()) };
    let account = build(&api(service, &Way::to(&format!("{}/relay/", peer.base()))));
    account.send(send_request(to_one(), &[0])).await;
    assert_eq!(peer.request().await.line, "POST /relay/v3/mg.shop.example/messages.mime HTTP/1.1");
}

#[tokio::test]
async fn the_list_of_domains_tells_a_wrong_key_from_a_domain_that_the_account_lacks() {
    const DOMAIN: &str = "MISCONFIGURED SENDER_DOMAIN 401 / misconfigured for domain";
    const KEY: &str = "MISCONFIGURED ACCOUNT 401 / misconfigured";
    for (domain, list_status, expected) in [
        (None, 200, DOMAIN),
        (None, 403, DOMAIN),
        (None, 503, DOMAIN),
        (None, 401, KEY),
        (Some("mg.example"), 200, KEY),
    ] {
        let answers = [(SUBJECT.bad_credentials)(), response(list_status, JSON, "{}")].map(Behaviour::Answer);
        let mut peer = HttpPeer::start(&answers).await.scripting_checks();
        let service = ApiService::Mailgun { region: MailgunRegion::Us, domain: domain.map(str::to_owned) };
        let outcome = build(&api(service, &Way::to(&peer.base()))).send(send_request(to_one(), &[0])).await;
        assert_eq!(summary(&outcome), expected, "{domain:?} {list_status}");
        peer.request().await;
        if domain.is_none() {
            assert_eq!(peer.request().await.line, "GET /v4/domains?limit=50 HTTP/1.1");
        }
        assert!(peer.is_quiet());
    }
}

/// A domain exists in one region. The other one answers 401 or 404 for it, and lists at most the account's sandbox.
#[tokio::test]
async fn what_an_account_in_the_other_region_gets_names_the_setting() {
    let unknown = response(404, JSON, &refusal("Domain not found: shop.example"));
    let only_sandbox = response(200, JSON, r#"{"total_count":1,"items":[{"name":"sandbox1a.mailgun.org"}]}"#);
    let no_domains = response(200, JSON, r#"{"total_count":0,"items":[]}"#);
    let refused = (SUBJECT.bad_credentials)();
    for (region, advice) in [(MailgunRegion::Us, r#"region = "eu""#), (MailgunRegion::Eu, r#"region = "us""#)] {
        for (domain, to_email, to_check) in [
            (Some("shop.example"), &refused, &refused),
            (Some("shop.example"), &unknown, &unknown),
            (None, &refused, &refused),
            (None, &refused, &only_sandbox),
            (None, &refused, &no_domains),
        ] {
            let answers = [to_email, to_check].map(|answer| Behaviour::Answer(answer.clone()));
            let peer = HttpPeer::start(&answers).await.scripting_checks();
            let service = ApiService::Mailgun { region, domain: domain.map(str::to_owned) };
            let account = build(&api(service, &Way::to(&peer.base())));
            let outcome = account.send(send_request(to_one(), &[0])).await;
            assert_eq!(outcome.verdicts[0].1.detail.matches(advice).count(), 1, "{domain:?} {to_email}");
            let check = account.check().await;
            let told = format!("{}{}", detail(&check), check.domains.advice);
            assert_eq!(told.matches(advice).count(), 1, "{told}");
        }
    }
}

#[tokio::test]
async fn each_response_has_its_outcome() {
    let to = refusal("'to' parameter is not a valid address. please check documentation");
    let sandbox = refusal("Sandbox subdomains are for test purposes only. Please add your own domain");
    let inactive = refusal("Domain shop.example is not activated. Please activate your account.");
    let rate = refusal(
        "Domain shop.example is not allowed to send: recipient limit (26) exceeded, try again after \
         Tue, 01 Dec 2026 12:00:30 UTC",
    );
    let daily = refusal(
        "Domain shop.example is not allowed to send: daily request limit (100) exceeded, try again after \
         Wed, 02 Dec 2026 00:00:00 UTC",
    );
    let unverified =
        refusal("Domain shop.example is not allowed to send: The domain is unverified and requires DNS configuration.");
    let batch = refusal("Domain daily.example is not allowed to send large batches yet");
    let unexplained = refusal("Domain shop.example is not allowed to send: for another reason");
    let size = refusal("The total size of o:, h:, v: parameters exceeds 16kB");
    // The peer refuses the list of domains too, as long as its next answer is a 401.
    let wrong_key = |headers| (401, headers, "Forbidden", "MISCONFIGURED ACCOUNT 401 / misconfigured");
    assert_verdicts(&SUBJECT, &["", "content-type: text/html\r\n"].map(wrong_key)).await;
    assert_verdicts(
        &SUBJECT,
        &[
            (200, JSON, r#"{"id":"<a@b>","message":"Queued. Thank you."}"#, "ACCEPTED RECIPIENT 200 / healthy"),
            (200, JSON, r#"{"message":"Queued. Thank you."}"#, "ACCEPTED RECIPIENT 200 / healthy"),
            (200, JSON, &refusal("Something else"), "OUTCOME_UNKNOWN WIRE 200 / failing"),
            (200, "", "Mailgun Magnificent API", "MISCONFIGURED PROVIDER 200 / misconfigured"),
            (200, JSON, r#""Mailgun Magnificent API""#, "MISCONFIGURED PROVIDER 200 / misconfigured"),
            (403, JSON, &refusal("forbidden"), "MISCONFIGURED ACCOUNT 403 / Refusing"),
            (403, JSON, &batch, "UNFIT_HERE MESSAGE_AT_PROVIDER 403 / healthy"),
            (403, JSON, &unexplained, "MISCONFIGURED ACCOUNT 403 / Refusing"),
            (403, JSON, &sandbox, "MISCONFIGURED ACCOUNT 403 / Refusing"),
            (400, JSON, &inactive, "MISCONFIGURED ACCOUNT 400 / misconfigured"),
            (
                404,
                JSON,
                &refusal("Domain not found: shop.example"),
                "MISCONFIGURED SENDER_DOMAIN 404 / misconfigured for domain",
            ),
            (403, JSON, &unverified, "MISCONFIGURED SENDER_DOMAIN 403 / misconfigured for domain"),
            (400, JSON, &unverified, "MISCONFIGURED SENDER_DOMAIN 400 / misconfigured for domain"),
            (400, JSON, &refusal("Account shop is disabled"), "MISCONFIGURED ACCOUNT 400 / misconfigured"),
            (
                400,
                "content-type: application/json\r\ndate: Tue, 01 Dec 2026 12:00:00 GMT\r\n",
                &daily,
                "QUOTA_USED_UP ACCOUNT 400 / cooldown 43200s",
            ),
            (404, "", "404 page not found", "MISCONFIGURED PROVIDER 404 / misconfigured"),
            (
                420,
                "content-type: application/json\r\ndate: Tue, 01 Dec 2026 12:00:00 GMT\r\n",
                &rate,
                "THROTTLED PROVIDER 420 / cooldown 30s",
            ),
            (420, JSON, &refusal("limit exceeded"), "QUOTA_USED_UP ACCOUNT 420 / cooldown"),
            (402, JSON, &refusal("payment required"), "QUOTA_USED_UP ACCOUNT 402 / cooldown"),
            (429, JSON, SUBJECT.throttle_body, "THROTTLED PROVIDER 429 / cooldown"),
            (
                429,
                "content-type: application/json\r\ndate: Tue, 01 Dec 2026 12:00:00 GMT\r\n",
                &daily,
                "QUOTA_USED_UP ACCOUNT 429 / cooldown 43200s",
            ),
            (429, "retry-after: 4\r\n", "", "THROTTLED PROVIDER 429 / cooldown 4s"),
            (
                429,
                "date: Tue, 01 Dec 2026 12:00:00 GMT\r\nx-ratelimit-reset: 1796126430000\r\n",
                SUBJECT.throttle_body,
                "THROTTLED PROVIDER 429 / cooldown 30s",
            ),
            (400, JSON, &to, "RECIPIENT_REJECTED RECIPIENT 400 / healthy"),
            (400, JSON, &to.replace("'to'", "to"), "RECIPIENT_REJECTED RECIPIENT 400 / healthy"),
            (400, JSON, &size, "UNFIT_HERE MESSAGE_AT_PROVIDER 400 / healthy"),
            (413, "", "Request Entity Too Large", "UNFIT_HERE MESSAGE_AT_PROVIDER 413 / healthy"),
            (400, JSON, &refusal("from parameter is missing"), "UNFIT_HERE MESSAGE_AT_PROVIDER 400 / healthy"),
            (400, "", "bad request", "UNFIT_HERE MESSAGE_AT_PROVIDER 400 / healthy"),
            (500, JSON, &refusal("internal error"), "UNAVAILABLE PROVIDER 500 / failing"),
        ],
    )
    .await;
    assert_verdicts_under_hold(
        &SUBJECT,
        &[(500, JSON, &refusal("internal error"), "OUTCOME_UNKNOWN WIRE 500 / failing")],
    )
    .await;
}

#[tokio::test]
async fn one_bad_address_fails_the_request_and_finishes_only_that_recipient() {
    let to = refusal("'to' parameter is not a valid address. please check documentation");
    let named = refusal("'to' parameter is not a valid address: boris@example.com");
    let message: Message = carried_by_all();
    assert_eq!(all_recipients(&message).len(), 4);
    assert_verdicts_for(
        &SUBJECT,
        &message,
        &[
            (400, JSON, &to, "UNFIT_HERE UNFIT_HERE UNFIT_HERE UNFIT_HERE / healthy"),
            (400, JSON, &named, "UNFIT_HERE RECIPIENT_REJECTED UNFIT_HERE UNFIT_HERE / healthy"),
        ],
    )
    .await;
}
