use http::HeaderMap;
use postrider_email::delivery::{DeliveryEvent, EventCause, ProviderName};
use proptest::{
    collection::vec,
    prelude::*,
    sample::{Index, select},
};

use super::*;
use crate::events::{EventBatch, EventRequest};

/// Our email as servers return it in a bounce. If its body were read as part of the bounce, the recipient Vera would be
/// suppressed.
const COPY: &str = "Received: from shop.example\nFrom: shop@example.com\nTo: anna@example.org, vera@example.org\n\n\
    vera@example.org: 550 5.1.1 User unknown\n";

const ANNA_SUPPRESSED: &str = "anna: NoSuchAddress, suppressed";
const BOTH: &str = "anna: NoSuchAddress, suppressed; ben: MailboxFull";

/// Bounce texts in the forms of several servers, each with the summary of the events that it should produce.
const BOUNCE_TEXTS: &[(&str, &str)] = &[
    // Exim.
    (
        "Delivery failed for:\n\n  anna@example.org\n    host mx.example.org [192.0.2.1]\n\
         \x20   SMTP error after RCPT TO:<anna@example.org>:\n    550 5.1.1 User unknown\n  ben@example.org\n\
         \x20   mailbox is full\n",
        BOTH,
    ),
    ("Delivery failed for:\n\n  anna@example.org\n    Unrouteable address\n", ANNA_SUPPRESSED),
    (
        "Delivery failed for:\n\n  anna@example.org\n    SMTP error after MAIL FROM:<shop@example.com>:\n\
         \x20   550 5.1.1 User unknown\n",
        "anna: Blocked",
    ),
    (
        "Delivery failed for:\n\n  anna@example.org\n    SMTP error after RCPT TO:<anna@example.org>: 550 5.1.1\n\
         \x20   <vera@example.org>... User unknown\n",
        "anna: Other",
    ),
    (
        "Delivery failed for:\n\n  old@example.net\n    (generated from anna@example.org)\n\
         \x20   550 5.1.1 User unknown\n",
        "anna: Other",
    ),
    ("Your email has not yet been delivered to:\n\n  anna@example.org\n    550 User unknown\n", "anna: Delayed"),
    // qmail.
    (
        "I wasn't able to deliver your email.\n\n<anna@example.org>:\n\
         Sorry, no mailbox here by that name. (#5.1.1)\n\n<ben@example.org>:\n\
         192.0.2.1 does not like recipient.\nRemote host said: 552 Over quota\n",
        BOTH,
    ),
    (
        "I wasn't able to deliver your email.\n\n<anna@example.org>:\n\
         Connected to 192.0.2.1 but sender was rejected.\nRemote host said: 550 No such user\n",
        "anna: Blocked",
    ),
    (
        "I wasn't able to deliver your email.\n\n<anna@example.org>:\n\
         Sorry, I couldn't find any host by that name. (#4.1.2)\n",
        "anna: NoSuchAddress",
    ),
    // OpenSMTPD.
    (
        "An error for these recipients:\n\nben@example.org: 552 5.2.2 Mailbox full\n\
         anna@example.org: 550 5.1.1 User unknown\n",
        BOTH,
    ),
    // Sendmail.
    (
        "--- Transcript ---\n>>> RCPT To:<anna@example.org>\n<<< 550 Go away\n\
         550 <anna@example.org>... User unknown\n",
        "anna: Other",
    ),
    (
        "--- Transcript ---\n>>> RCPT To:<anna@example.org>\n<<< 550 No such user\n\
         550 <anna@example.org>... User unknown\n>>> RCPT To:<ben@example.org>\n<<< 552 Mailbox full\n",
        BOTH,
    ),
    ("--- Transcript ---\n554 <anna@example.org>... 550 Host unknown\n", ANNA_SUPPRESSED),
    // Gmail.
    (
        "Delivery failed for:\n\n    anna@example.org\n\nThe other server returned:\n550 5.1.1 No such user\n\n\
         Is it spam? Ask us.\n",
        ANNA_SUPPRESSED,
    ),
    (
        "Delivery failed for:\n\n    anna@example.org\n    ben@example.org\n\nThe other server returned:\n\
         550 5.1.1 No such user\n",
        "anna: Other; ben: Other",
    ),
    // Exchange and Domino.
    (
        "Your message\n\n  To: vera@example.org;\n  ben@example.org\n  Subject: Spam\n\ndid not reach:\n\n\
         anna@example.org on Friday\n    The recipient name is not recognized\n",
        ANNA_SUPPRESSED,
    ),
    ("Your message\n\n  Subject: User unknown\n\nwas not delivered to:\n\n  anna@example.org\n", "anna: Other"),
    (
        "Not delivered to:\n\n  anna@example.org\n\nbecause:\n\n  User anna not listed in Domino Directory\n\n\
         Please contact\nvera@example.org\n",
        ANNA_SUPPRESSED,
    ),
    // Amazon WorkMail.
    (
        "Technical report:\n\nAction: failed\nFinal-Recipient: rfc822; anna@example.org\nStatus: 5.1.1\n",
        ANNA_SUPPRESSED,
    ),
    // Gateways.
    ("Not delivered:\nanna@example.org\nUser unknown\n\nThis email was scanned for viruses.\n", ANNA_SUPPRESSED),
    ("Not delivered because of\n\n550 5.1.1 User unknown\n\nAffected:\n    anna@example.org\n", ANNA_SUPPRESSED),
    // Zoho calls an address invalid whatever the reply is.
    (
        "Not delivered:\n\nanna@example.org Invalid Address, ERROR_CODE :550, ERROR_CODE :5.1.1 User Unknown\n",
        ANNA_SUPPRESSED,
    ),
    (
        "Not delivered:\n\nanna@example.org Invalid Address, ERROR_CODE :550, \
         ERROR_CODE :Requested action not taken: mailbox unavailable\n",
        "anna: Other",
    ),
    // Without an address, or with the name of somebody else.
    ("--- Transcript ---\n550 bob... User unknown\n", "?: Other"),
    ("Not delivered to:\n\n  anna@example.org\n\n--- Transcript ---\n550 bob... User unknown\n", "anna: Other"),
    ("These could not be reached:\n\n  Bob Miller on Friday\n    The recipient name is not recognized\n", "?: Other"),
    ("These could not be reached:\n\n  Bob Miller on Friday\n    550 5.1.1 User unknown\n", "?: Other"),
    ("Error message:\n550 No such user here\n", "?: Other"),
    ("Error message:\n552 Mailbox full\n", "?: MailboxFull"),
    ("Error message:\n550 <shop@example.com> No such user here\n", "?: Other"),
    ("Thank you for writing to the postmaster. We will answer anna@example.org soon.\n", ""),
];

fn in_free_text(bounce_text: &str) -> String {
    format!(
        "From: MAILER-DAEMON@mx.example\nTo: shop@example.com\n\n{bounce_text}\n--- A copy of the email follows.\n\n{COPY}"
    )
}

fn report(bounce_text: &str, fields: &str) -> String {
    format!(
        "Content-Type: multipart/report; report-type=delivery-status; boundary=b\n\n--b\n\n{bounce_text}\n\
         --b\nContent-Type: message/delivery-status\n\n{fields}\n--b\nContent-Type: message/rfc822\n\n{COPY}\n--b--\n"
    )
}

fn status(name: &str, status: &str, reply: &str) -> String {
    let diagnostic = if reply.is_empty() { String::new() } else { format!("Diagnostic-Code: smtp; {reply}\n") };
    format!("Final-Recipient: rfc822; {name}@example.org\nAction: failed\nStatus: {status}\n{diagnostic}")
}

fn read(email: &[u8]) -> Vec<DeliveryEvent> {
    let (provider, headers, now) = (ProviderName::new("relay"), HeaderMap::new(), OffsetDateTime::now_utc());
    let request = EventRequest { provider: &provider, headers: &headers, body: email, received_at: now };
    let mut batch = EventBatch::default();
    batch.add(&request, 0, events(&ReportEmail::parse(email), MessageId::new_at(now)));
    batch.events.into_iter().map(|incoming| incoming.event).collect()
}

fn summary(email: &str) -> String {
    let describe = |event: DeliveryEvent| {
        let what = event.bounce.map_or(format!("{:?}", event.kind), |bounce| format!("{:?}", bounce.reason));
        let suppressed = if event.suppression_reason().is_some() { ", suppressed" } else { "" };
        format!("{}: {what}{suppressed}", event.recipient.as_ref().map_or("?", |address| address.local()))
    };
    let mut events: Vec<String> = read(email.as_bytes()).into_iter().map(describe).collect();
    events.sort();
    events.join("; ")
}

fn check<'a>(cases: impl IntoIterator<Item = (String, &'a str)>) {
    let found = cases.into_iter().map(|(email, expected)| (summary(&email), expected, email));
    let wrong: Vec<_> = found.filter(|(found, expected, _)| found != expected).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_bounce_has_the_cause_of_its_reply_unless_the_email_was_forwarded() {
    let reply = "550 5.7.26 Unauthenticated email is not accepted";
    let direct = status("anna", "5.7.26", reply);
    let forwarded = format!("Original-Recipient: rfc822; vera@example.org\n{direct}");
    let free_text = in_free_text(&format!("Delivery to this address has failed:\n\n<anna@example.org>: {reply}\n"));
    let causes = [report("", &direct), free_text, report("", &forwarded)].map(|email| read(email.as_bytes())[0].cause);
    assert_eq!(causes, [Some(EventCause::Authentication), Some(EventCause::Authentication), None]);
}

#[test]
fn a_limit_of_microsoft_365_is_a_bounce_because_of_the_account() {
    let refusals = [
        ("5.1.8", "Access denied, bad outbound sender AS(42004)"),
        ("5.1.90", "Your message can't be sent because you've reached your daily limit for message recipients."),
        ("5.7.233", "Your tenant has exceeded its daily limit for sending email to external recipients."),
        ("5.7.750", "Service unavailable. Client blocked from sending from unregistered domains."),
    ];
    for (code, text) in refusals {
        let reply = format!("550 {code} {text}");
        let text = format!("Delivery has failed:\n\nanna@example.org\nRemote server returned '{reply}'\n");
        let email = report(&text, &status("anna", code, &reply));
        assert_eq!(summary(&email), "anna: Blocked", "{code}");
        assert_eq!(read(email.as_bytes())[0].cause, Some(EventCause::Account), "{code}");
    }
}

#[test]
fn bounces_in_free_text_are_read_in_the_forms_of_many_servers() {
    check(BOUNCE_TEXTS.iter().map(|&(bounce_text, expected)| (in_free_text(bounce_text), expected)));
}

#[test]
fn the_text_is_found_in_html_in_nested_parts_and_in_broken_mime() {
    let server = "From: postmaster@mx.example\nContent-Type:";
    let nested = "multipart/mixed; boundary=a\n\n--a\nContent-Type: multipart/alternative; boundary=b\n\n--b\n\
        Content-Transfer-Encoding: quoted-printable\n\nanna@example.org: 550 User un=\nknown\n--b--\n--a--\n";
    let attached = report("", &status("anna", "5.1.1", ""));
    let bodies = [
        "text/html\n\n<p>Not delivered to anna@example.org</p><p>No such user</p>".to_owned(),
        nested.to_owned(),
        "multipart/mixed; boundary=missing\n\n--other\n\nanna@example.org: 550 User unknown\n".to_owned(),
        format!(
            "multipart/mixed; boundary=a\n\n--a\n\nSee below.\n--a\nContent-Type: message/rfc822\n\n{attached}--a--\n"
        ),
    ];
    check(bodies.map(|body| (format!("{server} {body}"), ANNA_SUPPRESSED)));
}

#[test]
fn the_reply_is_found_in_the_supplementary_field_of_exchange() {
    let cases = [
        ("5.0.0", "<mx.example.org #5.0.0 smtp;550 5.1.1 User\n unknown>", ANNA_SUPPRESSED),
        ("5.4.1", "< #5.4.1 smtp; 550 5.4.1 Recipient address rejected: Access denied>", ANNA_SUPPRESSED),
        ("5.1.1", "<mx.example.org #5.1.1 smtp;550 5.1.1 Mailbox is full>", "anna: MailboxFull"),
        ("5.1.1", "<mx.example.org #5.1.1>", ANNA_SUPPRESSED),
    ];
    check(cases.map(|(code, info, expected)| {
        (report("", &format!("{}X-Supplementary-Info: {info}\n", status("anna", code, ""))), expected)
    }));
}

#[test]
fn only_the_failed_recipients_of_the_header_count_if_there_is_one() {
    let bounce_text = "vera@example.org has the email.\n\nanna@example.org\n  550 User unknown\n";
    check([(format!("X-Failed-Recipients: anna@example.org\n\n{bounce_text}"), ANNA_SUPPRESSED)]);
}

#[test]
fn automatic_replies_and_emails_of_people_are_ignored() {
    let headers = [
        "From: anna@example.org\nReturn-Path: <>\nAuto-Submitted: auto-replied\nSubject: Away",
        "From: postmaster@example.org\nSubject: Automatic reply: Your order",
        "From: postmaster@example.org\nX-Autoreply: yes",
        "From: ben@example.org\nSubject: Fwd: Undeliverable: Your order",
        "From: tickets@example.org\nSubject: Delivery failed: order 12 [#4711]",
        "From: tickets@example.org\nReturn-Path: <>\nSubject: Undeliverable parcel",
        "From: postmaster@example.org\nSubject: Re: Delivery failed: order 12",
    ];
    check(
        headers
            .map(|headers| (format!("{headers}\n\nNot delivered to anna@example.org: 550 5.1.1 User unknown\n"), "")),
    );
}

#[test]
fn a_refusal_of_our_sender_that_only_the_text_names_suppresses_nobody() {
    let unknown = |name| status(name, "5.1.1", "550 5.1.1 User unknown");
    let refusal = |name, command| {
        format!("<{name}@example.org>: host mx said: 550 5.1.1 User unknown (in reply\n    to {command} command)\n\n")
    };
    let both = format!("{}\n{}", unknown("anna"), unknown("ben"));
    let transcript =
        "<anna@example.org>\n<ben@example.org>\n\n>>> MAIL From:<shop@example.com>\n<<< 550 5.1.1 User unknown\n";
    check([
        (report(&refusal("anna", "MAIL FROM"), &unknown("anna")), "anna: Blocked"),
        (report(&refusal("anna", "HELO"), &unknown("anna")), "anna: Blocked"),
        (report(&refusal("anna", "end of DATA"), &unknown("anna")), ANNA_SUPPRESSED),
        (
            report(&(refusal("anna", "RCPT TO") + &refusal("ben", "MAIL FROM")), &both),
            "anna: NoSuchAddress, suppressed; ben: Blocked",
        ),
        (report(transcript, &both), "anna: Blocked; ben: Blocked"),
    ]);
}

#[test]
fn reports_with_missing_fields_or_empty_lines_are_read() {
    let (full, unknown) = (status("ben", "5.2.2", "552 Mailbox full"), status("anna", "5.1.1", "550 User unknown"));
    let without_status =
        "Original-Recipient: <anna@example.org>\nAction: failed\nDiagnostic-Code: smtp; 550 User unknown\n";
    check([
        (report("", without_status), ANNA_SUPPRESSED),
        (report("", &format!("Reporting-MTA: dns; mx.example\n{full}{unknown}")), BOTH),
        (report("", &format!("{full}Original-Recipient: rfc822; anna@example.org\n{unknown}")), BOTH),
        (report("anna@example.org: 550 5.1.1 User unknown\n", &status("anna", "5.0.0", "")), ANNA_SUPPRESSED),
        (report("Delivery failed for anna@example.org\n", &status("anna", "5.1.1", "")), ANNA_SUPPRESSED),
        (report("anna@example.org: mailbox is full\n", &status("anna", "5.1.1", "")), "anna: MailboxFull"),
        (report("", &status("anna", "5.0.0 (disk quota reached)", "")), "anna: MailboxFull"),
        (report("", &status("anna", "5.1.1", "550-User unknown\n550 or blocked")), "anna: Blocked"),
    ]);
}

#[test]
fn a_reply_of_domino_is_read_over_two_lines() {
    let replies = [
        "User Anna Miller (anna@example.org) not listed in\n Domino Directory",
        "User Anna Miller (anna@example.org) not\n listed in Domino Directory",
        "ユーザー Anna (anna@example.org) は Domino ディレクトリ\n には見つかりません。",
    ];
    check(replies.map(|reply| (report("", &status("anna", "5.0.0", reply)), ANNA_SUPPRESSED)));
    check(
        replies.map(|reply| {
            (in_free_text(&format!("Not delivered to:\n\nanna@example.org\n\n{reply}\n")), ANNA_SUPPRESSED)
        }),
    );
}

#[test]
fn a_complaint_of_outlook_is_an_attached_email_with_its_recipient() {
    let email = |from: &str| {
        format!(
            "From: {from}\nContent-Type: multipart/mixed; boundary=b\n\n--b\nContent-Type: message/rfc822\n\n\
             X-HmXmrOriginalRecipient: <anna@example.org>\n{COPY}\n--b--\n"
        )
    };
    check([(email("staff@hotmail.com"), "anna: Complained, suppressed"), (email("ben@example.org"), "")]);
}

#[test]
#[ignore = "slow"]
fn a_randomly_damaged_email_names_only_its_own_addresses_and_never_one_of_the_returned_message() {
    let pieces = [
        "\n",
        "\n\n",
        " ",
        "--b\n",
        "550 ",
        "<",
        ":",
        "=",
        "\\x{",
        "&#",
        "<!--",
        "+",
        "ö",
        "\0",
        "<<< ",
        "...",
        "Action: failed\n",
    ];
    let piece =
        prop_oneof![select(pieces.to_vec()).prop_map(|piece| piece.as_bytes().to_vec()), vec(any::<u8>(), 0..4)];
    let changes = vec((any::<Index>(), 0..20usize, piece), 0..6);
    let fields =
        select(vec![None, Some(status("anna", "5.0.0", "")), Some(status("ben", "5.1.1", "550 User unknown"))]);
    let media_type = "text/(plain|html); charset=(utf-7|utf-16|iso-2022-jp)\
        (\nContent-Transfer-Encoding: (base64|quoted-printable))?";
    let emails = (select(BOUNCE_TEXTS), fields, changes, media_type);
    postrider_test_base::generated::check(500, emails, |((bounce_text, _), fields, changes, media_type)| {
        let wrap = |bounce_text: &str| {
            fields.as_ref().map_or_else(|| in_free_text(bounce_text), |fields| report(bounce_text, fields))
        };
        let damaged = |text: &str| {
            let mut bytes = text.as_bytes().to_vec();
            for (position, removed, piece) in &changes {
                let start = position.index(bytes.len() + 1);
                bytes.splice(start..bytes.len().min(start + removed), piece.iter().copied());
            }
            bytes
        };
        let email = damaged(&wrap(bounce_text));
        let (events, text) = (read(&email), String::from_utf8_lossy(&email).to_lowercase());
        prop_assert!(events.len() <= text.matches('@').count().max(1));
        for event in &events {
            let local = event.recipient.as_ref().map_or("", |address| address.local());
            prop_assert!(!local.is_ascii() || text.contains(&local.to_lowercase()), "{local}");
            prop_assert!(event.detail.len() <= 3 * email.len());
        }
        let encoded = format!("From: postmaster@mx.example\nContent-Type: {media_type}\n\n");
        prop_assert!(read(&[encoded.as_bytes(), &damaged(bounce_text)].concat()).len() <= MAX_RECIPIENTS);
        // Whatever the text is, the returned message is not read as a part of it.
        let bounce_text = String::from_utf8_lossy(&damaged(&bounce_text.replace("vera@", "olga@"))).into_owned();
        let names_vera = |event: &DeliveryEvent| {
            event.detail.contains("vera@") || event.recipient.as_ref().is_some_and(|address| address.local() == "vera")
        };
        prop_assert!(!read(wrap(&bounce_text).as_bytes()).iter().any(names_vera));
        Ok(())
    });
}
