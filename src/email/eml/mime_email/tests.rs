//! Tests of repairs, headers and recipients, with what real clients submit.

use postrider_config as config;
use time::macros::datetime;

use super::*;
use crate::eml::fields;

pub(super) const NOW: OffsetDateTime = datetime!(2026-12-01 12:00 UTC);

/// With these headers present, the repairs add only the header `X-Postrider-Id`.
pub(super) const COMPLETE: &str =
    "From: a@shop.example\r\nDate: Mon, 5 Jan 2026 10:00:00 +0100\r\nMessage-ID: <1@shop>\r\n";

pub(in crate::eml) fn request(recipients: &[&str], data: impl AsRef<[u8]>) -> MimeRequest {
    let recipients = recipients.iter().map(|text| EmailAddress::parse(text).expect("an address")).collect();
    MimeRequest { mail_from: "bounce@shop.example".to_owned(), recipients, data: data.as_ref().to_vec() }
}

/// The draft if the policy accepts it, else the violations.
pub(in crate::eml) fn checked(settings: &config::Policy, request: &MimeRequest) -> Result<MimeDraft, Violations> {
    let policy = Policy::new(settings);
    let draft = read_mime(request, MessageId::new_at(NOW), NOW, &policy)?;
    policy.check_mime(&draft, NOW).map(|()| draft)
}

/// The violations on one line; empty if there are none.
pub(in crate::eml) fn refusal(settings: &config::Policy, request: &MimeRequest) -> String {
    let violations = checked(settings, request).err().unwrap_or_default();
    violations.listed().iter().map(|it| format!("{}: {}", it.field, it.description)).collect::<Vec<_>>().join("; ")
}

pub(super) fn to_ada(data: impl AsRef<[u8]>) -> MimeRequest {
    request(&["ada@example.com"], data)
}

pub(super) fn accepted(request: &MimeRequest) -> MimeDraft {
    checked(&config::Policy::default(), request).expect("it is accepted")
}

pub(super) fn original(email: &Email) -> &Original {
    let Origin::Mime(original) = &email.origin else { panic!("it has no original") };
    original
}

/// Returns the stored original without its first line, which holds the message ID. Elsewhere that ID is replaced by the
/// text `ID`.
fn repaired_text(data: &str) -> String {
    let mime = String::from_utf8(original(&accepted(&to_ada(data)).email).mime.to_vec()).expect("UTF-8");
    let (id, rest) = mime.strip_prefix("X-Postrider-Id: ").and_then(|it| it.split_once("\r\n")).expect("the ID");
    rest.replace(id, "ID")
}

pub(super) fn format_list(mailboxes: &[Mailbox]) -> String {
    mailboxes.iter().map(format_mailbox).collect::<Vec<_>>().join(", ")
}

#[test]
fn line_ends_and_the_end_of_the_headers_are_repaired() {
    for (input, expected) in [
        ("A:  b \r\n\tc\r\n\r\n.d \r\n\r\n", "A:  b \r\n\tc\r\n\r\n.d \r\n\r\n"),
        ("A: b\n c\n\nd\re\n\r\r\nf", "A: b\r\n c\r\n\r\nd\r\ne\r\n\r\nf\r\n"),
        ("A : b\r\nHello Ada: hi\r\nCc: c\r\n", "A : b\r\n\r\nHello Ada: hi\r\nCc: c\r\n"),
        ("A: b\r\n \r\nB: c", "A: b\r\n \r\nB: c\r\n\r\n"),
        ("", "\r\n"),
    ] {
        assert_eq!(repaired_text(&format!("{COMPLETE}{input}")), format!("{COMPLETE}{expected}"), "{input:?}");
    }
}

#[test]
fn an_email_may_have_as_many_headers_as_the_limit_says() {
    let text = repaired_text(&format!("{}\na", "A: b\n".repeat(1_000)));
    assert_eq!(text.matches("A: b\r\n").count(), 1_000);
}

#[test]
fn a_loop_ends_after_five_passes() {
    let mut data = Vec::from(format!("{COMPLETE}\r\na"));
    for _ in 0..5 {
        data = original(&accepted(&to_ada(data)).email).mime.to_vec();
    }
    assert_eq!(String::from_utf8_lossy(&data).matches("X-Passes-Through-Postrider").count(), 1);
    assert!(refusal(&config::Policy::default(), &to_ada(data)).contains("email: is in a mail loop"));
}

#[test]
fn headers_that_could_add_or_show_recipients_are_removed() {
    for header in [
        "Bcc: b@example.com,\r\n c@example.com",
        "BCC : b@example.com",
        "Resent-Bcc: b@example.com",
        "Return-Path: <b@example.com>",
        "x-postrider-id: 1",
        "X-Postrider-Tags: a",
        "X-SMTPAPI: {\"to\": [], \"category\": [\"a\"]}",
        "X-Mailgun-Drop-Message: no",
        "X-SES-CONFIGURATION-SET: a",
        "X-Mailgun-Recipient-Variables: {}",
        "X-PM-Message-Stream: a",
        "A: b\rBcc: b@example.com",
    ] {
        let kept = if header.starts_with("A:") { "A: b\r\n" } else { "" };
        let repaired = repaired_text(&format!("{COMPLETE}{header}\r\nSubject: a\r\n\r\nBcc: text\r\n"));
        assert_eq!(repaired, format!("{COMPLETE}{kept}Subject: a\r\n\r\nBcc: text\r\n"), "{header}");
    }
}

#[test]
fn bcc_never_becomes_text() {
    let email = format!("{COMPLETE}Bcc: bob@example.com\r\n\r\na\r\n");
    for start in ["\u{feff}", "From a@shop.example Mon Jan  5 10:00:00 2026\n"] {
        assert_eq!(repaired_text(&format!("{start}{email}")), format!("{COMPLETE}\r\na\r\n"));
    }
    let repair_line = "X-Repaired-By-Postrider: broken header joined\r\n";
    for (start, expected) in [("\n", ""), ("Subject: a\nfolded wrongly\n", "Subject: a\r\n folded wrongly\r\n")] {
        assert_eq!(repaired_text(&format!("{start}{email}")), format!("{repair_line}{expected}{COMPLETE}\r\na\r\n"));
    }
    let text = repaired_text("no header\nBCC : bob@example.com,\n cy@example.com\nA: b\n c\n\nd\n");
    assert!(text.starts_with("X-Repaired-By-Postrider: headers left out\r\n"), "{text}");
    assert!(text.ends_with("\r\n\r\nno header\r\nA: b\r\n c\r\n\r\nd\r\n"), "{text}");
    assert!(repaired_text("From today\nPrice: 5\n").ends_with("\r\n\r\nFrom today\r\nPrice: 5\r\n"));
    assert!(repaired_text("Subject: a\n\nBcc: quoted\n").ends_with("\r\n\r\nBcc: quoted\r\n"));
}

#[test]
fn a_line_break_in_the_subject_does_not_cut_off_the_mark_of_a_sensitive_email() {
    for subject in ["Your code", "Your\ncode", "Your code\n", "Your\n\ncode"] {
        for is_sensitive in [true, false] {
            let data = format!("Subject: {subject}\nx-postrider-sensitive: {is_sensitive}\n\n4711");
            assert_eq!(accepted(&to_ada(&data)).request.sensitive, is_sensitive, "{data}");
            assert_eq!(crate::eml::is_sensitive(data.into()), is_sensitive);
        }
    }
}

#[test]
fn an_encoded_word_ends_within_a_few_question_marks() {
    let subject = |word: &str| accepted(&to_ada(format!("Subject: {word}\n\na"))).email.subject;
    assert_eq!(subject("=?utf-8?q?Why?_Who??="), "Why? Who?");
    let endless = format!("=?utf-8?q?{}?=", "a?".repeat(20));
    assert_eq!(subject(&endless), endless);
}

#[test]
fn an_envelope_sender_that_would_need_smtputf8_is_not_used() {
    for (mail_from, expected) in [("jo@shop.example", "jo@shop.example"), ("jö@shop.example", "a@shop.example")] {
        let request = MimeRequest { mail_from: mail_from.to_owned(), ..to_ada(format!("{COMPLETE}\r\na")) };
        assert_eq!(accepted(&request).email.envelope_sender().as_str(), expected);
    }
}

#[test]
fn a_senders_name_needs_no_quotation_marks() {
    for (written, expected) in
        [("Shop, Inc.", "Shop, Inc."), ("Shop: Billing", "Shop: Billing"), ("=?utf-8?q?M=C3=BCller,_H?=", "Müller, H")]
    {
        let email = accepted(&to_ada(format!("From: {written} <a@shop.example>\n\na"))).email;
        assert_eq!(email.from.name.as_deref(), Some(expected));
    }
}

#[test]
fn punctuation_in_an_encoded_name_is_part_of_the_name() {
    for name in ["Team:_Ada", "Team:_L.,_Ada", "L.;_Ada", "Ada_(EU)", "Ada_<EU>"] {
        let mailbox = format!("=?utf-8?Q?{name}?= <ada@example.com>");
        for rest in ["", ", root"] {
            let email =
                accepted(&to_ada(format!("From: {mailbox}\nTo: {mailbox}{rest}\nReply-To: {mailbox}\n\na"))).email;
            let names = [&email.from, &email.to[0], &email.reply_to[0]].map(|mailbox| mailbox.name.as_deref());
            assert_eq!(names, [Some(name.replace('_', " ").as_str()); 3], "{rest}");
        }
    }
}

#[test]
fn a_valid_list_with_encoded_names_is_not_rewritten() {
    for list in [
        "\"=?utf-8?Q?L.,_Ada?=\" <ada@example.com>",
        "ada@example.com (=?utf-8?Q?L.,_Ada?=)",
        "=?utf-8?Q?Team?=: =?utf-8?Q?Ada_L.?= <ada@example.com>, =?utf-8?Q?Bob?= <bob@example.com>;",
    ] {
        let data = format!("{COMPLETE}To: {list}\r\n\r\na\r\n");
        assert_eq!(repaired_text(&data), data);
    }
}

#[test]
fn a_signed_list_is_not_rewritten_only_for_a_name() {
    for name in ["Ada_(EU)", "Team:_Ada"] {
        let data = format!("DKIM-Signature: v=1\r\n{COMPLETE}To: =?utf-8?Q?{name}?= <ada@example.com>\r\n\r\na\r\n");
        assert_eq!(repaired_text(&data), data);
    }
}

#[test]
fn missing_headers_are_added_on_top() {
    let added = "Date: Tue, 01 Dec 2026 12:00:00 +0000\r\nMessage-ID: <ID@shop.example>\r\n";
    for (input, expected) in [
        ("Disk full", "From: bounce@shop.example\r\n\r\nDisk full\r\n"),
        (" Disk: full\r\n", "From: bounce@shop.example\r\n\r\n Disk: full\r\n"),
        ("\r\nDisk: full\r\n", "From: bounce@shop.example\r\n\r\nDisk: full\r\n"),
        ("from: a@shop.example\r\n\r\na\r\n", "from: a@shop.example\r\n\r\na\r\n"),
        ("Date:\r\nMessage-ID: \r\n\r\na\r\n", "From: bounce@shop.example\r\n\r\na\r\n"),
        ("From: <root@host>\r\n\r\na\r\n", "From: bounce@shop.example\r\n\r\na\r\n"),
        (
            "From: root (Cron Daemon)\nTo: root\n\na\n",
            "From: \"Cron Daemon\" <bounce@shop.example>\r\nTo: root\r\n\r\na\r\n",
        ),
        ("From: Shop, Inc. <a@shop.example>\n\na\n", "From: \"Shop, Inc.\" <a@shop.example>\r\n\r\na\r\n"),
        ("From: Alerts@prod <a@shop.example>\n\na\n", "From: \"Alerts@prod\" <a@shop.example>\r\n\r\na\r\n"),
        ("From: Jörg, A <a@shop.example>\n\na\n", "From: =?utf-8?b?SsO2cmcsIEE=?= <a@shop.example>\r\n\r\na\r\n"),
        ("from: \"A, B\" <a@shop.example>\n\na\n", "from: \"A, B\" <a@shop.example>\r\n\r\na\r\n"),
        ("From: Jörg <root>\n\na\n", "From: =?utf-8?b?SsO2cmc=?= <bounce@shop.example>\r\n\r\na\r\n"),
    ] {
        let note = if input.starts_with("From:") { "X-Repaired-By-Postrider: From rewritten\r\n" } else { "" };
        assert_eq!(repaired_text(input), format!("{note}{added}{expected}"), "{input:?}");
    }
}

#[test]
fn an_email_has_one_sender_of_an_allowed_domain() {
    let settings = config::Policy { sender_domains: vec!["shop.example".to_owned()], ..Default::default() };
    let (several, none) = ("From: names more than one sender", "From: is missing or has no valid address");
    for (mail_from, headers, expected) in [
        ("", "From: a@shop.example", ""),
        ("a@other.example", "From: Shop, Inc. <a@shop.example>", ""),
        ("", "From: A@shop.example <a@shop.example>", ""),
        ("", "From: \"b@other.example\" <a@shop.example>\nSender: b@shop.example", ""),
        ("", "Subject: a", none),
        ("", "From: a@shop.example\nFrom: Shop <a@shop.example>", ""),
        ("", "From: www-data@3f2a1b9c0d4e", "From: has an address whose domain needs a dot"),
        ("root@host", "From: root (Cron Daemon)", &format!("{none}, and MAIL FROM has an address whose domain needs")),
        ("", "From: <boss>, a@shop.example", several),
        ("", "From: boss, a@shop.example", several),
        ("", "From: Shop <a@shop.example>, boss", several),
        ("", "From: <a@shop><.example>", none),
        ("", "From: a@shop.example, b@shop.example", several),
        ("", "From: a@shop.example, b@other.example c", several),
        ("", "From: b@other.example <a@shop.example>", ""),
        ("", "From: a@shop.example\nFROM : b@other.example", several),
        ("a@shop.example", "From: =?utf-8?q?B_=3Cb=40other.example=3E?=", "From: has a domain that"),
        ("", "From: a@shop.example\nSender: =?utf-8?q?b=40other.example?=", "Sender: has a domain that"),
        ("", "From: Bank\nFrom: a@shop.example", several),
        ("a@shop.example", "From: b@other.example", "From: has a domain that"),
        ("b@other.example", "From: root", "From: has a domain that"),
        ("", "From: a@shop.example\nSender: a@shop.example\nSender: b@other.example", "Sender: has a domain that"),
        ("", "From: a@shop.example\nSender: <b@other.example> c", "Sender: has a domain that"),
        ("", "From: a@shop.example\nResent-From: b@other.example", "Resent-From: has a domain that"),
        ("", "From: a@shop.example\nResent-Sender: b@other.example", "Resent-Sender: has a domain that"),
    ] {
        let request = MimeRequest { mail_from: mail_from.to_owned(), ..to_ada(format!("{headers}\n\na")) };
        let found = refusal(&settings, &request);
        assert!(found.starts_with(expected) && found.is_empty() == expected.is_empty(), "{headers}: {found}");
    }
    accepted(&to_ada("Sender: root@host\n\nWithout a list of domains, it is not checked."));
}

#[test]
fn the_requirement_follows_from_the_bytes() {
    let line = |length: usize| format!("Subject: a\r\n\r\n{}{}\r\nb", "a\r\n".repeat(500), "a".repeat(length));
    for (data, expected) in [
        (&b"To: undisclosed-recipients:;\r\nSubject: =?utf-8?Q?K=C3=B6ln?=\r\n\r\na"[..], Requirement::SevenBit),
        (line(998).as_bytes(), Requirement::SevenBit),
        (b"Bcc: K\xf6ln\r\n\r\na", Requirement::SevenBit),
        (b"Subject: a\r\n\r\nK\xf6ln", Requirement::EightBitBody),
        ("Subject: Köln\r\n\r\na".as_bytes(), Requirement::Utf8Headers),
        (b"Subject: K\xf6ln\r\n\r\na", Requirement::Conversion),
        (line(999).as_bytes(), Requirement::Conversion),
        (format!("Subject: {}", "a".repeat(990)).as_bytes(), Requirement::Conversion),
        (b"Subject: a\r\n\r\na\0", Requirement::Conversion),
        (b"To: root\r\n\r\na", Requirement::Conversion),
        (b"Cc: a@example.com, L., Ada <ada@example.com>\r\n\r\na", Requirement::SevenBit),
    ] {
        assert_eq!(original(&accepted(&to_ada(data)).email).requirement, expected, "{}", data.escape_ascii());
    }
}

#[test]
fn a_subject_is_read_in_any_charset() {
    for (headers, expected) in [
        ("Subject: Grüße".as_bytes(), "Grüße"),
        (b"Subject: Gr\xfc\xdfe \x80\r\nContent-Type: text/plain; charset=utf-8", "Grüße €"),
        (b"Subject: \xcf\xf0\xe8\r\nContent-Type: text/plain; charset=windows-1251", "При"),
        (b"Subject:\r\n =?utf-8?Q?Gr=C3?=\r\n =?utf-8?Q?=BC=C3=9Fe?=\r\n\taus", "Grüße aus"),
        (b"Subject: =?iso-8859-1?Q?Gr\xfc\xdfe?=", "Grüße"),
        (b"Subject: K\xf6ln =?koi8-r?q?\xf0=D2\xc9?=", "Köln При"),
        (b"Subject: =?x-klingon?Q?K=F6ln=0Aa?=", "Köln a"),
        (b"Subject: Gr\xc3\xbc\xc3\x9fe f\xc3", "GrÃ¼ÃŸe fÃ"),
        (b"Subject: =?UTF-8?B?R3LDvMOfZSBhdXMgS8M=?=", "Grüße aus K\u{fffd}"),
        (b"Subject: Shop \xa4\r\nContent-Type: text/plain; charset=iso-8859-15", "Shop €"),
        (b"Subject: K\xc3\xb6ln\r\nContent-Type: text/plain; charset=iso-8859-15", "Köln"),
        (b"Subject: K\xf6ln\r\nContent-Type: text/plain; charset=utf-16", "Köln"),
        (
            b"From: a@shop.jp\r\nSubject: \x90\xbf\x8b\x81\x8f\x91\r\nContent-Type: text/plain; charset=iso-2022-jp",
            "請求書",
        ),
        (b"Subject: \x84Gru\xdf\x93 f\xfcr", "„Gruß“ für"),
        (b"Subject: Disk\nfull\nContent-Type: text/html\n\n<p>a", "Disk full"),
        (b"Content-Type: text/plain\nSubject: Disk\nfull\nContent-Type: text/html\n\na", "Disk"),
        (b"To: ada@example.com", ""),
    ] {
        assert_eq!(accepted(&to_ada(headers)).email.subject, expected, "{}", headers.escape_ascii());
    }
}

#[test]
fn only_the_envelope_decides_who_gets_the_email() {
    let (ada, bob, cy) = ("ada@example.com", "bob@example.com", "cy@example.com");
    for (envelope, headers, expected, others) in [
        (&[ada][..], "Subject: a", [ada, "", ""], ""),
        (&[ada, "ADA@example.com"], "To: root", [ada, "", ""], ""),
        (&[ada], "To: bob@example.com\nBcc: ada@example.com, cy@example.com", [ada, "", ""], bob),
        (&[ada], "To: bob@example.com\nCc: Ada <ADA@example.com>", ["", "\"Ada\" <ada@example.com>", ""], bob),
        (&[ada, bob], "Subject: a", ["", "", "ada@example.com, bob@example.com"], ""),
        (&[cy, bob, ada], "To: ada@example.com\nCc: ada@example.com, bob@example.com", [ada, bob, cy], ""),
        (&[bob, ada], "To: A: ada@example.com;\nTo: bob@example.com", ["ada@example.com, bob@example.com", "", ""], ""),
        (
            &[ada],
            "Resent-To: bob@example.com\nReply-To: cy@example.com\nIn-Reply-To: <1@a.example>",
            [ada, "", ""],
            bob,
        ),
        (&[ada], "To: bob@example.com cy@example.com", [ada, "", ""], "bob@example.com, cy@example.com"),
        (&[ada], "Cc: Bob <bob@example.com", [ada, "", ""], bob),
        (&[ada], "Sender: bob@example.com\nDisposition-Notification-To: Bob <BOB@example.com>", [ada, "", ""], bob),
    ] {
        let email = accepted(&request(envelope, format!("{headers}\n\na"))).email;
        assert_eq!([&email.to, &email.cc, &email.bcc].map(|list| format_list(list)), expected, "{headers}");
        let found: Vec<_> = original(&email).other_addresses.iter().map(EmailAddress::as_str).collect();
        assert_eq!(found.join(", "), others, "{headers}");
    }
}

#[test]
fn lists_past_their_limit_refuse_the_whole_email() {
    let settings =
        config::Policy { max_recipients: 2, recipients: vec!["example.com".to_owned()], ..Default::default() };
    let many = |name: &str, count: usize| {
        let addresses: Vec<String> = (0..count).map(|index| format!("{index}@other.example")).collect();
        to_ada(format!("{name}: {}\n\na", addresses.join(",\n ")))
    };
    let [a, b, c] = ["a@example.com", "b@example.com", "c@example.com"];
    for (request, expected) in [
        (request(&[a, b, a], "a"), ""),
        (request(&[a, b, c], "a"), "RCPT TO: names 3 recipients; the limit is 2"),
        (request(&[], "a"), "RCPT TO: is missing; at least one recipient is required"),
        (request(&["a@b.example"], "a"), "RCPT TO: is not a recipient that the settings allow (policy.recipients)"),
        (many("To", 1_000), ""),
        (many("Cc", 1_001), "email: names more than 1000 addresses in headers besides recipients"),
        (many("Reply-To", 26), ""),
        (to_ada("A: b\n".repeat(1_001)), format!("email: {}", fields::TOO_MANY).as_str()),
        (to_ada(format!("A: {}\n", "b".repeat(1 << 20))), format!("email: {}", fields::TOO_MANY).as_str()),
    ] {
        assert_eq!(refusal(&settings, &request), expected);
    }
}

#[test]
fn postrider_headers_stand_for_the_fields_of_a_request() {
    // Python writes a long value as encoded words.
    let draft = accepted(&to_ada(
        "X-Postrider-Idempotency-Key:\n =?utf-8?q?order-4711-?=\n =?utf-8?q?a=5Fb?=\nx-postrider-priority: bulk \n\
         X-Postrider-Tags: a, b c,\nX-POSTRIDER-TAGS: Köln,\n d\nX-Postrider-Correlation-Id: c 1\n\
         X-Postrider-Document-Type: INVOICE\nX-Postrider-Document-Type: INVOICE\nX-Postrider-Id: 7\n\na",
    ));
    let EmailRequest { idempotency_key, priority, correlation_id, .. } = draft.request;
    assert_eq!((&*idempotency_key, priority, &*correlation_id), ("order-4711-a_b", Some(Priority::Bulk), "c 1"));
    assert_eq!(draft.email.tags, ["a", "b c", "Köln", "d"]);
    assert_eq!(draft.email.document_type.as_deref(), Some("INVOICE"));
}

#[test]
fn an_invalid_postrider_header_is_named() {
    for (name, value, expected) in [
        ("Send-At", "tomorrow", "is not a header that Postrider knows"),
        ("Priority", "urgent", "must be HIGH, NORMAL or BULK"),
        ("Priority", "HIGH\nX-Postrider-Priority: BULK", "is given twice, with different values"),
        ("Sensitive", "yes", "must be true or false"),
        ("Idempotency-Key", &"k".repeat(257), "has 257 bytes; the limit is 256"),
        ("Idempotency-Key", "=?utf-8?q?a=0Ab?=", "has a control character, such as a line end or a tab"),
        ("Correlation-Id", "é", "must be at most 128 printable ASCII characters"),
        ("Tags", &"a,".repeat(11), "has 11 tags; the limit is 10"),
        ("Tags", &"a".repeat(65), "has 65 characters; the limit is 64"),
        ("Tags", &",".repeat(9_000), "has more than 8192 bytes"),
        ("Document-Type", "invoice", "must be at most 64 of A-Z, 0-9 and \"_\""),
    ] {
        let found = refusal(&config::Policy::default(), &to_ada(format!("X-Postrider-{name}: {value}\n\na")));
        assert_eq!(found, format!("X-Postrider-{name}: {expected}"));
    }
}

#[test]
fn an_instruction_that_the_email_cannot_do_without_is_refused_by_name() {
    for (name, value) in [
        ("X-SMTPAPI", r#"{"category": ["a"],\n "to": ["b@example.com"]}"#.replace("\\n", "\n").as_str()),
        ("x-smtpapi", r#"{"filters": {"templates": {"settings": {"enable": 1}}}}"#),
        ("X-SMTPAPI", r#"{"send_at": 1798761600}"#),
        ("X-Mailgun-Drop-Message", "yes"),
        ("X-Mailgun-Deliver-By", "Thu, 24 Dec 2026 18:00:00 GMT"),
        ("X-MC-Template", "welcome"),
    ] {
        let found = refusal(&config::Policy::default(), &to_ada(format!("{name}: {value}\n\na")));
        assert!(found.starts_with(&format!("{name}: tells a provider who gets the email, when, or")), "{found}");
    }
}

#[test]
fn resends_key_is_used_and_other_instructions_are_named() {
    let headers = "Resend-Idempotency-Key: welcome/1\nX-PM-Message-Stream: a\nX-Mailgun-Track: no\nBcc: b@example.com";
    let draft = accepted(&to_ada(format!("{headers}\n\na")));
    assert_eq!(draft.request.idempotency_key, "welcome/1");
    assert_eq!(draft.email.repairs, ["removed X-Mailgun-Track, X-PM-Message-Stream"]);

    let draft = accepted(&to_ada("Resend-Idempotency-Key: a\nX-Postrider-Idempotency-Key: b\n\na"));
    assert_eq!(draft.request.idempotency_key, "b");
    assert_eq!(draft.email.repairs, ["removed Resend-Idempotency-Key"]);
}

#[test]
fn a_pdf_that_is_none_is_accepted_with_a_warning() {
    for (content, is_invalid) in [("[object Promise]", true), ("Notice\n%PDF-1.7", false)] {
        let draft = accepted(&to_ada(format!("Content-Type: application/pdf; name=invoice.pdf\n\n{content}")));
        assert_eq!((draft.email.has_invalid_pdf, draft.email.repairs.len()), (is_invalid, 0));
    }
}

#[test]
fn an_attached_email_gets_the_same_answer_by_the_api_and_by_smtp() {
    let inner = |part: &str| format!("From: a@b.example\r\nSubject: a\r\n{part}\r\n");
    let beside_text = |part: &str| {
        inner(&format!("Content-Type: multipart/mixed; boundary=i\r\n\r\n--i\r\n\r\na\r\n--i\r\n{part}\r\n--i--"))
    };
    let program = beside_text("Content-Type: application/octet-stream; name=a.exe\r\n\r\na");
    let policy = Policy::new(&config::Policy::default());
    for (content, content_type, is_refused) in [
        (beside_text("Content-Type: text/javascript\r\n\r\nrun()"), "message/rfc822", true),
        (beside_text("Content-Disposition: attachment\r\n\r\n#!/bin/sh"), "message/rfc822", true),
        (inner("Content-Type: text/x-shellscript\r\n\r\n#!/bin/sh"), "message/rfc822", true),
        (inner("Content-Type: text/plain; name=run.bat\r\n\r\ndel a"), "message/rfc822", true),
        (inner("Content-Type: text/html; name=run.hta\r\n\r\n<p>a"), "message/rfc822", true),
        (
            inner("Content-Type: text/plain; name=run.bat\r\nContent-Disposition: inline; filename=a.txt\r\n\r\na"),
            "message/rfc822",
            true,
        ),
        (program.clone(), "text/plain", true),
        (program, "application/octet-stream", true),
        (beside_text("Content-Type: text/calendar\r\n\r\nBEGIN:VCALENDAR"), "message/rfc822", false),
        (inner("Content-Type: text/plain; name=a.txt\r\n\r\nHello"), "message/rfc822", false),
        (inner("\r\n#!/bin/sh is the first line"), "text/plain", false),
    ] {
        let file = crate::policy::DraftAttachment {
            filename: "a.eml".to_owned(),
            content_type: content_type.to_owned(),
            content: content.clone().into(),
            ..Default::default()
        };
        let by_api = policy.admit(crate::policy::Draft { attachments: vec![file], ..crate::policy::tests::draft() });
        assert_eq!(by_api.is_err(), is_refused, "by the API: {content_type} {content}");

        let head = "Content-Type: multipart/mixed; boundary=o\r\n\r\n--o\r\n\r\na\r\n--o";
        let data = format!("{head}\r\nContent-Type: {content_type}; name=a.eml\r\n\r\n{content}\r\n--o--\r\n");
        let by_smtp = refusal(&config::Policy::default(), &to_ada(data));
        assert_eq!(!by_smtp.is_empty(), is_refused, "by SMTP: {content_type} {content} {by_smtp}");
    }
}

#[test]
fn an_equal_second_header_is_dropped_if_only_one_is_allowed() {
    let once = "To: ada@example.com\r\nSubject: Hello Ada\r\nComments: a\r\nComments: a\r\n";
    let again = "subject:  Hello\r\n Ada\r\nTo: <ada@example.com>\r\nMessage-ID: <1@shop>\r\n";
    let draft = accepted(&to_ada(format!("{COMPLETE}{once}{again}\r\na\r\n")));
    let original = draft.email.original().expect("an original");
    assert!(original.mime.ends_with(format!("{COMPLETE}{once}\r\na\r\n").as_bytes()), "{:?}", original.mime);
    assert_eq!(repairs_at_intake(original), [Repair::RepeatedHeader].into());
}
