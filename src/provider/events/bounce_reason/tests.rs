use proptest::{collection::vec, prelude::*, sample::select};

use super::*;

fn anna() -> EmailAddress {
    EmailAddress::parse("anna@example.org").unwrap()
}

fn hard_bounce(reply: &str) -> Bounce {
    classify(Bounce { permanent: true, reason: NoSuchAddress }, SmtpStatus::find("", reply), reply, None).bounce
}

#[test]
fn the_reply_decides_even_if_the_provider_reports_a_hard_bounce() {
    let cases = [
        (NoSuchAddress, "550-5.1.1 The email account that you tried to reach does not exist. Please try"),
        (NoSuchAddress, "550 5.1.1 <spam@blocked.example>: Recipient address rejected: User unknown in table"),
        (NoSuchAddress, "550 5.1.10 RESOLVER.ADR.RecipientNotFound; Recipient not found by SMTP address lookup"),
        (NoSuchAddress, "550 5.4.1 Recipient address rejected: Access denied. AS(201806281)"),
        (NoSuchAddress, "550 5.5.0 Requested action not taken: mailbox unavailable (S2017062302)."),
        (NoSuchAddress, "554 delivery error: dd This user doesn't have a yahoo.com account"),
        // The recipient is not known, so this may be our own domain.
        (Other, "5.4.4 Host or domain name not found. Name service error for name=a.example type=A"),
        (NoSuchAddress, "host mx.antispam.example[192.0.2.1] said: 550 No Such User Here"),
        (NoSuchAddress, "550 5.7.1 No such user!"),
        (NoSuchAddress, ""),
        (MailboxFull, "552 5.2.2 Postfach voll"),
        (MailboxFull, "550 5.1.1 Mailbox is full"),
        (MailboxFull, "552 Requested mail action aborted: exceeded storage allocation"),
        (MailboxFull, "The recipient's inbox is out of storage space"),
        (Blocked, "550 5.1.1 <a@shop.example>: Sender address rejected: User unknown in virtual mailbox table"),
        (Blocked, "553 5.1.8 Domain does not exist"),
        (Blocked, "550 5.1.1 192.0.2.1 is banned"),
        (Blocked, "554 5.7.1 Recipient address rejected: Access denied"),
        (Blocked, "550 5.7.26 Unauthenticated email is not accepted due to the domain's DMARC policy"),
        (Blocked, "550 Requested action not taken: mailbox unavailable. Reject due to policy restrictions"),
        (Content, "552 5.3.4 Nachricht zu lang"),
        (Content, "550 5.1.1 Rejected as spam"),
        (Other, "550 5.2.1 The email account that you tried to reach is disabled"),
        (Other, "550 5.1.1 The address is on the suppression list"),
        (Other, "554 5.4.14 Hop count exceeded"),
        (Other, "550 Administrative prohibition"),
        (Other, "Nachricht abgelehnt"),
    ];
    let found = cases.map(|(expected, reply)| (expected, hard_bounce(reply).reason, reply));
    let wrong: Vec<_> = found.iter().filter(|(expected, reason, _)| expected != reason).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn words_about_unknown_addresses_do_not_count_within_other_refusals() {
    let unknown = Bounce { permanent: true, reason: NoSuchAddress };
    let cases = [
        (false, "5.1.0 - Unknown address error 554-'5.7.1 Message refused'"),
        (false, "5.1.0 - Unknown address error 550-'Administrative prohibition' (delivery attempts: 0)"),
        (true, "5.1.0 - Unknown address error 550-'5.1.1 User unknown'"),
        (false, "550-Requested action not taken: mailbox unavailable 550 invalid DNS MX or A/AAAA record"),
        (false, "550 Mailbox unavailable or access denied"),
        (true, "550 Requested action not taken: mailbox unavailable (in reply to RCPT TO command)"),
        (false, "550 5.1.1 User unknown (in reply to MAIL FROM command)"),
        (false, "550-Verification failed for <shop@example.com> 550-Unrouteable address"),
        (false, "554 Too many invalid recipients"),
        (false, "550 5.1.1 Not enough disk space"),
        (false, "550 5.1.1 undeliverable address: connect to mx.example.net: Connection timed out"),
        (false, "Remote Server returned '450 4.1.1 Recipient address rejected: User unknown'"),
        (false, "554 5.4.7 [internal] message timeout (last transfail: 450 4.1.1 User unknown)"),
        (false, "Host or domain name not found. Name service error: Host not found, try again"),
        (true, "550 #5.1.0 Address rejected."),
        (true, "554 5.4.4 Invalid domain"),
    ];
    let wrong: Vec<_> = cases.iter().filter(|(expected, reply)| (hard_bounce(reply) == unknown) != *expected).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
    assert_eq!(bounce_of_reply("5.0.0", "550 5.4.1 Recipient address rejected: Access denied.", None), unknown);
}

#[test]
fn a_temporary_status_is_never_permanent() {
    assert!(!hard_bounce("450 4.1.1 User unknown").permanent);
    assert!(!hard_bounce("554 4.4.7 Message expired: domain not found").permanent);
}

#[test]
fn the_status_is_taken_from_the_reply_before_the_code() {
    for (code, reply, status) in [
        ("5.0.0", "smtp; 550-5.1.1 no", Some("550 5.1.1")),
        ("550", "5.2.2 full", Some("550 5.2.2")),
        ("5.1.1", "", Some("5.1.1")),
        ("605", "5.1.1.7 is listed", None),
        ("", "RecipientError: 550 5.5.0 no", Some("550 5.5.0")),
        ("", "550 no mailbox here (#5.1.1)", Some("550 5.1.1")),
        ("", "250 2.0.0 queued as: 512", Some("250 2.0.0")),
        ("", "If so, please call us: 480-555-0100. Size: 512 bytes. Host mx.example.org:587 is down", None),
    ] {
        assert_eq!(SmtpStatus::find(code, reply).text().as_deref(), status, "{reply}");
    }
}

/// Whether a hard bounce with this reply puts anna@example.org on the suppression list.
fn suppresses(reply: &str) -> bool {
    let unknown = Bounce { permanent: true, reason: NoSuchAddress };
    classify(unknown, SmtpStatus::find("", reply), reply, Some(&anna())).bounce == unknown
}

#[test]
fn a_reply_about_another_cause_address_or_domain_suppresses_nobody() {
    let replies = [
        "550 5.1.1 Refused by the preferences of the recipient",
        "550 5.1.1 user mailbox exceeds quota",
        "550 5.1.1 TLS required",
        "550 5.1.1 Go away",
        "550 5.1.1 <Mailbox is full>",
        "550 5.1.2 <anna@example.org>... Host unknown (Name server: relay.example.com: host not found)",
        "550 5.1.1 Postfach gesperrt",
        "550 5.1.1 Ящик переполнен",
        "550 5.1.1 Invalid message format",
        "550 5.1.1 Recipient address rejected: Access denied",
        "550 5.1.1 mailbox full.Try tomorrow",
        "550 5.1.1 Mailbox temporarily not found",
        "550 5.1.1 The user may not exist",
        "550 5.1.1 <shop@example.com>... User unknown",
        "550 5.1.1 <anna@example.com>: User unknown",
        "550 5.1.1 support@example.com does not exist, so nothing goes to <anna@example.org>",
        "RCPT TO:<anna@example.org>: 550 No such user (contact@example.com)",
        "550 5.7.1 Your domain does not exist",
        "550 5.7.1 Domain does not exist",
        "550 Your address does not exist",
        "550 5.1.2 Domain example.com does not exist",
        "550 5.1.1 example.com does not exist",
        "5.4.4 Host or domain name not found. Name service error for name=relay.example.com type=A",
        "SMTP error from remote mail server after MAIL FROM:<>: 550 5.1.1 User unknown",
        "Connected to 192.0.2.1 but sender was rejected. Remote host said: 550 5.1.1 User unknown",
        "550 5.1.1 User unknown (in reply to EHLO command)",
        "550 5.1.1 User unknown, see zen.spamhaus.org",
        "550 5.4.1 Recipient address rejected: Access denied for external mail",
        "550 5.4.1 All recipient addresses rejected : Access denied for external mail",
        "554 5.7.1 <anna@example.org>: Recipient address rejected: Unknown error",
        "550 5.1.1 <anna@example.org>: Recipient address rejected: Unknown error",
        "550 Recipient address rejected: not found in the list of partners",
        "550 Address book not found",
        "550 User database does not exist",
        "550 Invalid mailbox format",
        "550 Account lookup failed: the file does not exist",
        "554 Connections from unknown hosts are refused",
        "554 Unknown hosts are refused",
        "554 Unknown host [192.0.2.1]",
        "550 5.2.1 Mailbox not found, database offline",
        "550 5.1.1 User unknown (database is down)",
        "550 5.1.1 LDAP lookup error: user not found",
        "550 5.1.1 LDAP query failed: no such user",
        "550 5.1.1 Invalid recipient count",
        "550 5.1.1 Invalid number of recipients",
        "550 5.1.1 Bad recipient list",
        "550 bob... User unknown",
        "550 5.1.1 Bob Miller... User unknown",
        "550 5.1.1 <bob>: Recipient address rejected: User unknown",
        "5.1.1 unknown user: \"bob\"",
        "550 5.1.1 User bob not found",
        "550 No such user (bob.miller)",
    ];
    assert_eq!(replies.into_iter().filter(|reply| suppresses(reply)).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn names_of_servers_and_prefixes_of_providers_are_no_reason() {
    let replies = [
        "550 5.5.0 Requested action not taken: mailbox unavailable. [AB1EUR01FT001.prod.protection.outlook.com]",
        "RecipientError: 550 5.5.0 Requested action not taken: mailbox unavailable.",
        "bounce reported: 550 Requested action not taken: mailbox unavailable (mx1.antispam.example)",
        "smtp; 550 5.4.1 Recipient address rejected: Access denied. AS(201806281) [AB1.eop-EUR01.prod.outlook.com]",
        "550 5.4.1 Recipient address rejected: Access denied. For more information see https://aka.ms/EXOSmtpErrors \
         [AB1PEPF01.eurprd04.prod.outlook.com 2026-12-01T10:11:12.000Z 08DEB6EF] (in reply to RCPT TO command)",
        "550 5.4.1 All recipient addresses rejected : Access denied. AS(201806271) [AB1.eop-EUR01.prod.outlook.com] \
         (in reply to end of DATA command)",
        "550 Host unknown",
        "550 User anna not found",
        "550 5.7.1 No such user a12si3456789abc",
        "550 Anna+shop... User unknown",
        "550 Sorry... no such user here",
        "5.1.1 unknown user: \"anna\"",
        "550 5.1.1 User not found in the database",
        "550 User account is unknown, no such local user",
        "550 Unrouteable address",
        "550 5.1.2 <anna@example.org>: Recipient address rejected: Domain not found",
        "550-anna@example.org is not an active address\n550 at this host",
        "550 5.5.0 Requested action not taken: mailbox unavailable [mx.example.net] (in reply to RCPT TO command)",
        "550 Unknown local part anna in <anna@example.org>",
        "550 <Anna@Example.org> does not exist",
        "550 5.1.1 <anna@mail.example.org>... User unknown",
        "550 5.1.1 No such user. Please contact postmaster@example.org",
        "550 5.1.1 <a***@example.org>: Recipient address rejected: example.org",
        "550 5.1.1 Empfänger unbekannt",
        "550 5.1.1 Not our customer",
        "550 5.1.1 RESOLVER.ADR.ExRecipNotFound; not found",
        "550 5.1.1 https://help.example/mail?answer=1 ad1si1997204pbd.83 - gsmtp",
        "550-5.1.1 The email account that you tried to reach does not\n550 5.1.1 exist.",
        "550 5.1.1 User unknown (in reply to end of DATA command)",
        "550 5.1.2 Domain example.org does not exist",
        "5.4.4 Host or domain name not found. Name service error for name=example.org type=A: Host not found",
    ];
    assert_eq!(replies.into_iter().filter(|reply| !suppresses(reply)).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn a_refusal_needs_a_permanent_smtp_status_to_suppress() {
    for (code, text, expected) in [
        ("550", "No such user here", true),
        ("550 5.1.10", "RESOLVER.ADR.RecipientNotFound", true),
        ("550 5.1.1", "192.0.2.1 is banned", false),
        ("550", "Requested action not taken: mailbox unavailable", false),
        ("450 4.1.1", "User unknown", false),
        ("550 5.1.1", "<anna@example.org> does not exist", true),
        ("550", "Unrouteable address", false),
        ("550 5.1.1", "Unrouteable address", false),
        ("550 5.1.2", "<anna@example.org>: Recipient address rejected: Domain not found", false),
        ("550 5.1.1", "Invalid domain", false),
        ("556 5.1.10", "Recipient address has null MX", false),
        ("invalid_parameter", "Invalid recipient", false),
    ] {
        assert_eq!(is_unknown_address(code, text, Some(&anna())), expected, "{text}");
    }
}

#[test]
#[ignore = "slow"]
fn no_generated_reply_suppresses_if_it_has_a_sign_of_another_cause() {
    let prefix = select(&["", "smtp; ", "host mx.example.org[192.0.2.1] said: ", "Error: "][..]);
    let code = select(&["550 ", "550 5.1.1 ", "553-5.1.10 ", "554 5.0.0 ", "5.1.2 ", "450 4.1.1 ", "550 4.1.1 "][..]);
    let phrase = |lists: &[&[&'static str]]| select(lists.concat()).prop_map(|phrase| phrase.replace(" _ ", " "));
    let noise = prop_oneof![".{0,12}", "[45.:#'() \n-]{0,8}", Just("<anna@example.org>".to_owned())];
    let words = vec(prop_oneof![phrase(&[UNKNOWN_MAILBOX, UNKNOWN_DOMAIN, AMBIGUOUS]), noise], 0..5);
    let cause = phrase(&[MAILBOX_FULL, PROBABLY_MAILBOX_FULL, BLOCKED, GAVE_UP, &["disabled", "suspended"], UNCERTAIN]);
    let replies = (prefix, code, words, cause, any::<prop::sample::Index>(), any::<String>());
    postrider_test_base::generated::check(500, replies, |(prefix, code, mut words, cause, position, any_text)| {
        let plain = format!("{prefix}{code}{}", words.join(" "));
        prop_assert!(!code.contains("4.1.1") || !suppresses(&plain));
        words.insert(position.index(words.len() + 1), format!("and {} too", cause.replace('*', " ")));
        for reply in [format!("{prefix}{code}{}", words.join(" ")), format!("{code}{}", words.join(" ").to_uppercase())]
        {
            prop_assert!(!suppresses(&reply), "{reply}");
        }
        let about_us = format!("{prefix}{code}<shop@example.com> {any_text} User unknown");
        prop_assert!(!suppresses(&about_us), "{about_us}");
        Ok(())
    });
}

#[test]
fn a_missing_domain_counts_only_if_the_reply_names_no_other_than_the_recipients() {
    let others = "shop.app shop.dev my.shop shop.email shop.cloud relay.internal [relay.example.com] relay.example.org \
                  mailrelay mx1 [192.0.2.1]";
    for reply in [
        "550 5.1.2 Domain NAME does not exist",
        "550 5.1.2 <anna@example.org>... Host unknown (Name server: NAME: host not found)",
        "5.4.4 Host or domain name not found. Name service error for name=NAME type=A: Host not found",
        "550 Host not found: NAME",
        "550 Domain example.org: lookup of NAME returned NXDOMAIN",
    ] {
        assert!(suppresses(&reply.replace("NAME", "example.org")), "{reply}");
        for name in others.split(' ') {
            assert!(!suppresses(&reply.replace("NAME", name)), "{reply}: {name}");
        }
    }
    let shop_address = EmailAddress::parse("anna@shop.app").unwrap();
    assert_eq!(bounce_of_reply("", "550 Domain shop.app does not exist", Some(&shop_address)).reason, NoSuchAddress);
}
