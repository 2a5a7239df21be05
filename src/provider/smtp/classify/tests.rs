use super::{
    ConnectionLoss::{Eof, InvalidReply, Reset, Resolve, Timeout},
    Stage::*,
    *,
};

fn reply(line: &str) -> Reply {
    Reply::parse(format!("{line}\r\n").as_bytes()).expect("a reply").expect("its end").0
}

fn classify_line(stage: Stage, line: &str) -> SmtpClassification {
    let actual = classify(&SmtpFailure::reply(stage, reply(line)));
    classification_of(&actual)
}

fn classification_of(actual: &ClassifiedReply) -> SmtpClassification {
    (actual.verdict.class, actual.verdict.scope, actual.signal)
}

fn check(table: &[(Stage, &str, SmtpClassification)]) {
    for (stage, line, expected) in table {
        assert_eq!(classify_line(*stage, line), *expected, "{stage:?}: {line}");
    }
}

#[test]
fn a_limit_on_failed_logins_is_a_refused_login_and_no_quota() {
    let mailgun = reply("421 Authentication failure per IP limit exceeded");
    let classified = classify(&SmtpFailure::reply(Auth, mailgun));
    assert_eq!(classification_of(&classified), UNAVAILABLE);
    assert_eq!(classified.cause, Some(HealthCause::CREDENTIALS_REFUSED));
}

#[test]
fn before_mail_a_refusal_is_about_the_server_or_our_account() {
    check(&[
        (Banner, "421 too many connections", CONNECTION_LIMIT),
        (Banner, "421 4.7.0 try again later", UNAVAILABLE),
        (Banner, "450 come back", UNAVAILABLE),
        (Banner, "554 5.7.1 your IP address is blocked", ACCOUNT_MISCONFIGURED),
        (Banner, "554 no", ACCOUNT_MISCONFIGURED),
        (Hello, "421 closing", UNAVAILABLE),
        (Hello, "451 local error", UNAVAILABLE),
        (Hello, "550 5.7.1 bad name", ACCOUNT_MISCONFIGURED),
        (Tls, "454 4.7.0 TLS not available", UNAVAILABLE),
        (Tls, "502 5.5.1 not implemented", ACCOUNT_MISCONFIGURED),
        (Auth, "535 5.7.8 authentication failed", ACCOUNT_MISCONFIGURED),
        (Auth, "534 5.7.9 mechanism too weak", ACCOUNT_MISCONFIGURED),
        (Auth, "530 must start TLS", ACCOUNT_MISCONFIGURED),
        (Auth, "538 encryption required", ACCOUNT_MISCONFIGURED),
        (Auth, "504 5.5.4 unrecognised mechanism", ACCOUNT_MISCONFIGURED),
        (Auth, "454 4.7.0 temporary authentication failure", UNAVAILABLE),
        (Auth, "421 closing", UNAVAILABLE),
        (Auth, "432 4.7.12 password transition needed", UNAVAILABLE),
    ]);
}

#[test]
fn a_connection_refused_without_a_reason_may_mean_the_connection_limit() {
    let refusals = [
        (Banner, "421 Too many concurrent SMTP connections", true),
        (Banner, "421 4.3.2 Service not available", true),
        (Banner, "421 4.7.0 try again later", true),
        (Banner, "554 no", true),
        (Banner, "554 5.3.2 no service", true),
        (Banner, "554 5.7.1 your IP address is blocked", false),
        (Banner, "421 4.7.0 sending rate exceeded", false),
        (Hello, "550 no", true),
        (Auth, "454 4.7.0 temporary authentication failure", true),
        (Auth, "535 5.7.8 authentication failed", false),
        (Auth, "535 no", false),
    ];
    for (stage, line, expected) in refusals {
        assert_eq!(may_be_connection_limit(&SmtpFailure::reply(stage, reply(line))), expected, "{stage:?}: {line}");
    }
    let refused = ConnectionLoss::Connect(std::io::ErrorKind::ConnectionRefused);
    let losses = [(refused, true), (Eof, true), (Reset, true), (Timeout, false), (Resolve, false)];
    for (loss, expected) in losses {
        assert_eq!(may_be_connection_limit(&SmtpFailure::lost(Banner, loss)), expected, "{loss:?}");
    }
}

#[test]
fn a_refused_sender_is_about_the_sender_domain_or_the_message_at_this_provider() {
    check(&[
        (Mail, "550 5.1.7 bad sender address syntax", SENDER_DOMAIN_MISCONFIGURED),
        (Mail, "550 5.1.8 sender domain not found", SENDER_DOMAIN_MISCONFIGURED),
        (Mail, "550 5.7.1 not owner", SENDER_DOMAIN_MISCONFIGURED),
        (Mail, "553 5.7.1 sender address not owned by user", SENDER_DOMAIN_MISCONFIGURED),
        (Mail, "553 mailbox name not allowed", SENDER_DOMAIN_MISCONFIGURED),
        (Mail, "550 sender verify failed", SENDER_DOMAIN_MISCONFIGURED),
        (Mail, "501 5.1.0 bad address", SENDER_DOMAIN_MISCONFIGURED),
        (Mail, "552 5.3.4 message too big", DECLINED),
        (Mail, "552 too big", DECLINED),
        (Mail, "554 5.3.4 message too big", DECLINED),
        (Mail, "550 no", DECLINED),
        (Mail, "554 5.7.1 <sender@shop.example>: not now", DECLINED),
        (Mail, "554 message from originator@shop.example refused", DECLINED),
        (Mail, "555 5.5.4 parameters not recognised", DECLINED),
        (Mail, "530 5.7.0 authentication required", ACCOUNT_MISCONFIGURED),
        (Mail, "535 5.7.8 no", ACCOUNT_MISCONFIGURED),
        (Mail, "503 5.5.1 bad sequence", UNAVAILABLE),
        (Mail, "421 closing", THROTTLED),
        (Mail, "421 4.7.0 too many messages", THROTTLED),
        (Mail, "421 4.3.2 shutting down", UNAVAILABLE),
        (Mail, "451 4.3.0 queue file write error", UNAVAILABLE),
        (Mail, "451 4.4.1 no answer from host", UNAVAILABLE),
        (Mail, "452 4.3.1 insufficient storage", UNAVAILABLE),
        (Mail, "451 local error", UNAVAILABLE),
        (Mail, "450 4.7.1 greylisted", DEFERRED),
        (Mail, "450 4.7.1 not now", DEFERRED_UNEXPLAINED),
        (Mail, "450 4.2.1 mailbox busy", DEFERRED_UNEXPLAINED),
        (Mail, "454 4.7.0 Throttling failure: Maximum sending rate exceeded.", THROTTLED),
    ]);
}

#[test]
fn a_refused_recipient_is_rejected_only_if_the_refusal_is_about_it() {
    check(&[
        (Rcpt, "550 user unknown", RECIPIENT_REJECTED),
        (Rcpt, "550 5.1.1 user unknown", RECIPIENT_REJECTED),
        (Rcpt, "550 5.1.2 bad domain", RECIPIENT_REJECTED),
        (Rcpt, "501 5.1.3 bad syntax", RECIPIENT_REJECTED),
        (Rcpt, "550 5.1.6 mailbox has moved", RECIPIENT_REJECTED),
        (Rcpt, "556 5.1.10 null MX", RECIPIENT_REJECTED),
        (Rcpt, "550 5.2.1 mailbox disabled", RECIPIENT_REJECTED),
        (Rcpt, "552 5.2.2 mailbox full, quota exceeded", RECIPIENT_REJECTED),
        (Rcpt, "552 5.2.2 daily quota of the mailbox exceeded", RECIPIENT_REJECTED),
        (Rcpt, "554 5.7.1 rejected by policy", RECIPIENT_DECLINED),
        (Rcpt, "550 Administrative prohibition - envelope blocked", RECIPIENT_DECLINED),
        (Rcpt, "554 no", RECIPIENT_DECLINED),
        (Rcpt, "550 5.7.1 Denied", RECIPIENT_DECLINED),
        (Rcpt, "550 5.7.26 unauthenticated", SENDER_DOMAIN_MISCONFIGURED),
        (Rcpt, "550 no", RECIPIENT_DECLINED),
        (Rcpt, "550", RECIPIENT_DECLINED),
        (Rcpt, "550 <x@policy.example> no", RECIPIENT_DECLINED),
        (Rcpt, "550 blocked@there.example: no", RECIPIENT_DECLINED),
        (Rcpt, "550 Requested action not taken: mailbox unavailable", RECIPIENT_REJECTED),
        (Rcpt, "550 No such user here", RECIPIENT_REJECTED),
        (Rcpt, "550 Unrouteable address", RECIPIENT_REJECTED),
        (Rcpt, "550 sorry, no mailbox here by that name. (#5.1.1)", RECIPIENT_REJECTED),
        (Rcpt, "550 5.4.1 [joe@there.example]: Recipient address rejected: Access denied", RECIPIENT_REJECTED),
        (Rcpt, "550 This account has been disabled", RECIPIENT_REJECTED),
        (Rcpt, "552 over quota", RECIPIENT_REJECTED),
        (Rcpt, "550 5.1.1 unable to relay, no such user", RECIPIENT_REJECTED),
        (Rcpt, "553 no", RECIPIENT_DECLINED),
        (Rcpt, "554 5.7.1 Relay access denied", AMBIGUOUS_REFUSAL),
        (Rcpt, "550 relay not permitted", AMBIGUOUS_REFUSAL),
        (Rcpt, "554 5.7.1 <joe@relay.example>: Recipient address rejected: Access denied", RECIPIENT_DECLINED),
        (Rcpt, "554 joe@relay.example access denied", RECIPIENT_DECLINED),
        (Rcpt, "554 5.7.1 <joe@shop.example>: Relay access denied", AMBIGUOUS_REFUSAL),
        (Rcpt, "451 Temporary local problem - please try later", UNAVAILABLE),
        (Rcpt, "451 4.7.1 greylisted, a local problem of yours", DEFERRED),
        (Rcpt, "450 4.7.1 <joe@daily.example>: over the limit", DEFERRED_UNEXPLAINED),
        (Rcpt, "550 5.7.54 SMTP; Unable to relay recipient in non-accepted domain", AMBIGUOUS_REFUSAL),
        (Rcpt, "530 5.7.0 authentication required", ACCOUNT_MISCONFIGURED),
        (Rcpt, "554 5.7.1 Service unavailable; Client host [192.0.2.1] blocked", AMBIGUOUS_REFUSAL),
        (Rcpt, "553 5.7.1 Sender address rejected: not owned by user", SENDER_DOMAIN_MISCONFIGURED),
        (Rcpt, "550 5.1.8 Sender address rejected: domain not found", SENDER_DOMAIN_MISCONFIGURED),
        (
            Rcpt,
            "550 5.1.0 <shop@example.com>: Sender address rejected: User unknown in local table",
            SENDER_DOMAIN_MISCONFIGURED,
        ),
        (
            Rcpt,
            "550-Verification failed for <shop@example.com>\r\n550 Sender verify failed",
            SENDER_DOMAIN_MISCONFIGURED,
        ),
        (Rcpt, "550 5.1.0 Address rejected", RECIPIENT_REJECTED),
        (Rcpt, "550 #5.1.0 Address rejected.", RECIPIENT_REJECTED),
        (Rcpt, "554 5.7.1 Recipient rejected", RECIPIENT_DECLINED),
        (Rcpt, "550 5.7.606 Access denied, banned sending IP [192.0.2.1]", AMBIGUOUS_REFUSAL),
        (Rcpt, "550 192.0.2.1 blocked using a list of dynamic addresses", AMBIGUOUS_REFUSAL),
        (Rcpt, "550 Authentication is required to send from here", ACCOUNT_MISCONFIGURED),
        (Rcpt, "552 5.3.4 message too big", DECLINED),
        (Rcpt, "454 4.7.1 <to@there.example>: Relay access denied", AMBIGUOUS_REFUSAL),
        (Rcpt, "450 4.7.1 rejected for now: greylisted, a mail relay comes again", DEFERRED),
        (Rcpt, "450 4.2.0 greylisted", DEFERRED),
        (Rcpt, "451 4.7.1 greylisted", DEFERRED),
        (Rcpt, "452 4.2.2 mailbox full", DEFERRED),
        (Rcpt, "452 4.5.3 too many recipients", DEFERRED),
        (Rcpt, "552 too many recipients", DEFERRED),
        (Rcpt, "450 4.1.1 unverified", DEFERRED),
        (Rcpt, "450 later", DEFERRED_UNEXPLAINED),
        (Rcpt, "451 4.3.0 mail server temporarily rejected message", UNAVAILABLE),
        (Rcpt, "451 4.4.3 name server timeout", UNAVAILABLE),
        (Rcpt, "421 too many errors", THROTTLED),
        (Rcpt, "454 Daily message quota exceeded", QUOTA_USED_UP),
        (Rcpt, "550 5.4.5 Daily user sending limit exceeded", QUOTA_USED_UP),
        (Rcpt, "503 5.5.1 need MAIL", UNAVAILABLE),
        (Rcpt, "554 5.7.0 Blocked - see https://ipcheck.example/?ip=192.0.2.1", AMBIGUOUS_REFUSAL),
        (Rcpt, "550 This address no longer accepts mail because of too much spam", RECIPIENT_REJECTED),
        (Rcpt, "550 5.7.1 This mailbox was closed due to abuse", RECIPIENT_REJECTED),
        (Rcpt, "550 5.7.1 joe@there.example is on the suppression list of your account", RECIPIENT_REJECTED),
        (Rcpt, "550 Please turn on SMTP Authentication in your mail client", ACCOUNT_MISCONFIGURED),
        (Rcpt, "550 Outgoing mail limit reached", QUOTA_USED_UP),
        (Rcpt, "554 5.7.1 <joe@there.example>: Recipient address rejected: Quota exceeded for sender", QUOTA_USED_UP),
        (
            Rcpt,
            "553 you are trying to use me as a relay, but I have not been configured to let you",
            RECIPIENT_DECLINED,
        ),
        (Rcpt, "550 Service suspended, unpaid invoice", RECIPIENT_DECLINED),
        (Rcpt, "550 Cannot find your hostname", RECIPIENT_DECLINED),
    ]);
}

#[test]
fn refusals_of_one_message_are_distinguished_from_those_of_our_account() {
    check(&[
        (FinalDot, "554 5.7.1 Message contains a virus and was rejected. Your IP address has been logged.", DECLINED),
        (FinalDot, "554 5.7.1 Message contains a URL listed by Spamhaus DBL", DECLINED),
        (FinalDot, "554 Blacklisted URL in message", DECLINED),
        (FinalDot, "552 5.7.0 Attachment type blocked - see our policy", DECLINED),
        (FinalDot, "554 Message rejected: Address blacklisted.", DECLINED),
        (FinalDot, "550 5.7.606 Access denied, banned sending IP [192.0.2.1]", AMBIGUOUS_REFUSAL),
        (FinalDot, "403 You are not authorized to send from that email address", SENDER_DOMAIN_MISCONFIGURED),
        (FinalDot, "451 4.7.1 Your sending privileges are temporarily restricted", ACCOUNT_MISCONFIGURED),
        (Banner, "421 #4.4.5 Too many TLS sessions at this time", CONNECTION_LIMIT),
        (Banner, "421 Too many active SMTP sessions", CONNECTION_LIMIT),
        (Banner, "421 at most 3 parallel sessions", CONNECTION_LIMIT),
    ]);
}

#[test]
fn refused_content_is_declined_by_this_provider_or_rejected_for_all() {
    for stage in [Body, FinalDot] {
        check(&[
            (stage, "421 4.4.2 timeout", UNAVAILABLE),
            (stage, "421 closing", DEFERRED_UNEXPLAINED),
            (stage, "450 later", DEFERRED_UNEXPLAINED),
            (stage, "451 4.7.1 greylisted", DEFERRED),
            (stage, "452 4.2.2 full", DEFERRED),
            (stage, "451 4.3.0 queue error", UNAVAILABLE),
            (stage, "454 Throttling failure: Maximum sending rate exceeded.", THROTTLED),
            (stage, "550 5.6.0 bad MIME", MESSAGE_REJECTED),
            (stage, "552 5.6.0 bad MIME", MESSAGE_REJECTED),
            (stage, "554 5.6.2 conversion required", MESSAGE_REJECTED),
            (stage, "550 5.7.1 This message is not RFC 5322 compliant", MESSAGE_REJECTED),
            (stage, "554 transaction failed", DECLINED),
            (stage, "550 no", DECLINED),
            (stage, "552 too big", DECLINED),
            (stage, "552 5.3.4 too big", DECLINED),
            (stage, "554 5.2.3 longer than the mailbox takes", DECLINED),
            (stage, "554 5.7.1 spam", DECLINED),
            (stage, "550 5.7.1 spam", DECLINED),
            (stage, "550 5.7.26 unauthenticated", SENDER_DOMAIN_MISCONFIGURED),
            (stage, "550 5.7.23 SPF", SENDER_DOMAIN_MISCONFIGURED),
            (stage, "554 5.7.0 limit exceeded", QUOTA_USED_UP),
            (stage, "554 5.7.0 no", DECLINED),
            (stage, "503 5.5.1 no valid recipients", UNAVAILABLE),
        ]);
    }
    check(&[
        (Data, "554 5.5.1 no valid recipients", DECLINED),
        (Data, "554 5.7.0 limit exceeded", QUOTA_USED_UP),
        (Data, "451 4.3.0 queue error", UNAVAILABLE),
        (Data, "450 later", DEFERRED_UNEXPLAINED),
        (Data, "421 closing", THROTTLED),
    ]);
}

#[test]
fn a_lost_reply_is_unknown_only_after_the_final_dot() {
    let refused = ConnectionLoss::Connect(std::io::ErrorKind::ConnectionRefused);
    for loss in [Resolve, refused, ConnectionLoss::Tls, Timeout, Eof, Reset, InvalidReply] {
        for stage in [Connect, Banner, Hello, Tls, Auth, Mail, Rcpt, Data, Body, FinalDot] {
            let actual = classify(&SmtpFailure::lost(stage, loss));
            let expected = if stage == FinalDot { OUTCOME_UNKNOWN } else { UNAVAILABLE };
            assert_eq!(classification_of(&actual), expected, "{loss:?} at {stage:?}");
            assert_eq!(actual.verdict.code, loss.describe(stage).0);
        }
    }
}

#[test]
fn a_refused_client_certificate_is_about_our_account() {
    for stage in [Tls, Hello] {
        let actual = classify(&SmtpFailure::lost(stage, ConnectionLoss::ClientCertificate));
        assert_eq!(
            (classification_of(&actual), actual.verdict.code.as_str()),
            (ACCOUNT_MISCONFIGURED, "tls"),
            "{stage:?}"
        );
    }
}

#[test]
fn the_signal_follows_from_class_and_scope() {
    let table = [
        (Rcpt, "550 user unknown", ProviderSignal::Healthy),
        (Rcpt, "450 greylisted", ProviderSignal::Healthy),
        (Rcpt, "450 later", ProviderSignal::Deferring),
        (FinalDot, "554 no", ProviderSignal::Healthy),
        (FinalDot, "552 too big", ProviderSignal::Healthy),
        (Mail, "451 4.3.0 no", ProviderSignal::Failing { retry_after: None }),
        (Mail, "421 no", ProviderSignal::Cooldown { retry_after: None }),
        (FinalDot, "554 5.7.0 limit exceeded", ProviderSignal::Cooldown { retry_after: None }),
        (Auth, "535 no", ProviderSignal::Misconfigured),
        (FinalDot, "550 5.7.26 no", ProviderSignal::MisconfiguredForSenderDomain),
    ];
    for (stage, line, expected) in table {
        assert_eq!(classify(&SmtpFailure::reply(stage, reply(line))).signal, expected, "{stage:?}: {line}");
    }
    assert_eq!(classify_acceptance(&reply("250 2.0.0 OK")).signal, ProviderSignal::Healthy);
}

#[test]
fn local_refusals_are_classified() {
    let table = [
        (LocalRefusal::NoStartTls, ACCOUNT_MISCONFIGURED, "tls"),
        (LocalRefusal::UnacceptableTls { detail: "expired".to_owned(), cause: None }, ACCOUNT_MISCONFIGURED, "tls"),
        (LocalRefusal::PlaintextAfterStartTls, ACCOUNT_MISCONFIGURED, "tls"),
        (LocalRefusal::NoMechanism, ACCOUNT_MISCONFIGURED, "auth"),
        (LocalRefusal::CredentialsInClearText, ACCOUNT_MISCONFIGURED, "auth"),
        (LocalRefusal::TooLarge, DECLINED, "size"),
        (LocalRefusal::NeedsSmtpUtf8, DECLINED, "smtputf8"),
        (LocalRefusal::UnsafeAddress, RECIPIENT_DECLINED, "address"),
        (LocalRefusal::UnsafeContent, neutral(DECLINED), "content"),
        (LocalRefusal::DeadlinePassed, neutral(UNAVAILABLE), "timeout"),
    ];
    for (refusal, expected, code) in table {
        let actual = classify(&SmtpFailure::local(Mail, refusal.clone()));
        assert_eq!((classification_of(&actual), actual.verdict.code.as_str()), (expected, code), "{refusal:?}");
    }
}

#[test]
fn the_code_of_a_verdict_includes_the_enhanced_code() {
    let table = [("550 5.1.1 no", "550 5.1.1"), ("550 no", "550"), ("451 4.3.0 no", "451 4.3.0")];
    for (line, code) in table {
        assert_eq!(classify(&SmtpFailure::reply(Rcpt, reply(line))).verdict.code, code);
    }
}

#[test]
fn a_full_envelope_is_distinguished_from_a_full_mailbox() {
    let table = [
        ("452 4.5.3 no", true),
        ("452 Too many recipients", true),
        ("552 5.5.3 too many recipients", true),
        ("552 too many recipients", true),
        ("452 4.2.2 full", false),
        ("452 no", false),
        ("451 too many recipients", true),
        ("450 Too many recipient attempts", true),
        ("455 4.5.3 Too many recipients.", true),
        ("550 Rejected for too many bad recipients", true),
        ("421 too many recipients", false),
        ("452 Too many recipients received this hour (throttled)", false),
        ("452 <too many recipients@there.example> no", false),
    ];
    for (line, expected) in table {
        assert_eq!(is_envelope_full(&reply(line)), expected, "{line}");
    }
}

/// Real replies of providers and mail servers that are about our account, sender, IP address or limits.
#[test]
fn reasons_that_concern_us_are_recognized_at_every_command() {
    let at_every_command = [
        // Amazon SES.
        ("454 Throttling failure: Maximum sending rate exceeded.", THROTTLED),
        ("454 Throttling failure: Daily message quota exceeded.", QUOTA_USED_UP),
        (
            "554 Message rejected: Email address is not verified. The following identities failed the check",
            SENDER_DOMAIN_MISCONFIGURED,
        ),
        ("554 Sending paused for this account. For more information, please check the inbox", ACCOUNT_MISCONFIGURED),
        ("554 Access denied: User is not authorized to perform ses:SendRawEmail", ACCOUNT_MISCONFIGURED),
        ("421 Too many concurrent SMTP connections; please try again later.", CONNECTION_LIMIT),
        // Exchange Online.
        ("432 4.3.2 Concurrent connections limit exceeded. Visit https://aka.ms/concurrent_sending", CONNECTION_LIMIT),
        (
            "421 4.3.2 The maximum number of concurrent connections per resource forest has exceeded a limit",
            CONNECTION_LIMIT,
        ),
        ("451 4.7.500 Server busy. Please try again later from [192.0.2.1]. (S77719)", THROTTLED),
        ("550 5.1.90 Your message can't be sent because you've reached your daily limit", QUOTA_USED_UP),
        (
            "550 5.7.232 Your message can't be sent because your trial tenant has exceeded its daily limit",
            QUOTA_USED_UP,
        ),
        ("554 5.2.0 STOREDRV.Submission.Exception:SubmissionQuotaExceededException; Failed to process", QUOTA_USED_UP),
        ("550 5.7.60 SMTP; Client does not have permissions to send as this sender", SENDER_DOMAIN_MISCONFIGURED),
        (
            "554 5.2.252 SendAsDenied; user@outlook.com not allowed to send as shop@example.com",
            SENDER_DOMAIN_MISCONFIGURED,
        ),
        ("550 5.7.501 Service unavailable. Spam abuse detected from IP range. Contact support", ACCOUNT_MISCONFIGURED),
        ("550 5.7.705 Access denied, tenant has exceeded threshold", ACCOUNT_MISCONFIGURED),
        ("550 5.7.708 Service unavailable. Access denied, traffic not accepted from this IP.", AMBIGUOUS_REFUSAL),
        ("550 5.7.30 Basic authentication is not supported for Client Submission.", ACCOUNT_MISCONFIGURED),
        ("530 5.7.57 Client not authenticated to send mail.", ACCOUNT_MISCONFIGURED),
        // Gmail and its relay.
        ("550 5.4.5 Daily SMTP relay sending limit exceeded for user.", QUOTA_USED_UP),
        ("450 4.2.1 Peak SMTP relay limit exceeded for customer.", QUOTA_USED_UP),
        ("550 5.7.0 Mail relay denied [192.0.2.1].", AMBIGUOUS_REFUSAL),
        ("550 5.7.1 Invalid credentials for relay [192.0.2.1].", ACCOUNT_MISCONFIGURED),
        ("421 4.7.28 Our system has detected an unusual rate of unsolicited mail", THROTTLED),
        // SendGrid, Mailgun, Brevo, Zoho, SMTP2GO.
        (
            "550 The from address does not match a verified Sender Identity. Mail cannot be sent",
            SENDER_DOMAIN_MISCONFIGURED,
        ),
        ("550 Unauthenticated senders not allowed", SENDER_DOMAIN_MISCONFIGURED),
        ("451 You've exceeded your messaging limits", QUOTA_USED_UP),
        ("451 Authentication failed: Maximum credits exceeded", QUOTA_USED_UP),
        ("452 Too many recipients received this hour (throttled)", QUOTA_USED_UP),
        ("550 This API key is not authorized to send emails from shop.example", SENDER_DOMAIN_MISCONFIGURED),
        ("550 Domain shop.example is not allowed to send large batches yet", DECLINED),
        ("550 5.7.1 Domain shop.example is not allowed to send: The domain is unverified", SENDER_DOMAIN_MISCONFIGURED),
        (
            "421 Domain shop.example is not allowed to send: recipient limit exceeded, try again after 9 minutes",
            THROTTLED,
        ),
        ("421 Domain shop.example is not allowed to send: daily request limit (100) exceeded", QUOTA_USED_UP),
        ("550 Please activate your Mailgun account.", ACCOUNT_MISCONFIGURED),
        ("525 5.7.1 Unauthorized IP address", AMBIGUOUS_REFUSAL),
        ("553 Relaying disallowed as shop@example.com", SENDER_DOMAIN_MISCONFIGURED),
        ("550 5.4.6 Unusual sending activity detected. Please try after sometime", THROTTLED),
        ("550 From header sender domain not verified", SENDER_DOMAIN_MISCONFIGURED),
        // Postfix, Exim, Sendmail, qmail, cPanel.
        ("450 4.7.1 Error: too much mail from 192.0.2.10", THROTTLED),
        ("450 4.7.1 Error: too many recipients from 192.0.2.10", THROTTLED),
        ("421 4.7.0 mail.example.com Error: too many connections from 192.0.2.10", CONNECTION_LIMIT),
        ("553 5.7.1 <shop@example.com>: Sender address rejected: not owned by user shop", SENDER_DOMAIN_MISCONFIGURED),
        ("450 4.1.8 <shop@example.com>: Sender address rejected: Domain not found", SENDER_DOMAIN_MISCONFIGURED),
        ("554 5.7.1 <ada@example.org>: Relay access denied", AMBIGUOUS_REFUSAL),
        ("421 4.3.2 Connection rate limit exceeded.", THROTTLED),
        ("421 4.3.2 Too many open connections.", CONNECTION_LIMIT),
        ("553 sorry, that domain isn't in my list of allowed rcpthosts (#5.7.1)", AMBIGUOUS_REFUSAL),
        ("550 I cannot deliver mail for <ada@example.org>", AMBIGUOUS_REFUSAL),
        ("550 Domain shop.example has exceeded the max emails per hour (200/200 (100%)) allowed.", QUOTA_USED_UP),
        // Mimecast and others.
        ("550 Rejected by header based manually Blocked Senders - block for manual block", SENDER_DOMAIN_MISCONFIGURED),
        ("550 SPF Sender Invalid - envelope rejected", SENDER_DOMAIN_MISCONFIGURED),
        ("550 Exceeding outbound thread limit", CONNECTION_LIMIT),
        ("554 5.7.1 Your account has been suspended", ACCOUNT_MISCONFIGURED),
        ("554 5.7.1 Service unavailable; Client host [192.0.2.1] blocked using zen.spamhaus.org", AMBIGUOUS_REFUSAL),
    ];
    for stage in [Mail, Rcpt, Data, FinalDot] {
        for (line, expected) in at_every_command {
            assert_eq!(classify_line(stage, line), expected, "{stage:?}: {line}");
        }
    }
    for stage in [Banner, Hello, Auth] {
        for (line, expected) in at_every_command
            .iter()
            .filter(|(_, expected)| [CONNECTION_LIMIT, THROTTLED, QUOTA_USED_UP].contains(expected))
        {
            assert_eq!(classify_line(stage, line), *expected, "{stage:?}: {line}");
        }
    }
}

/// Postfix names the recipient before the reason, even for the reply of a policy service.
#[test]
fn a_refusal_that_names_an_address_is_classified_by_its_reason() {
    check(&[
        (
            Rcpt,
            "554 5.7.1 <a@b.example>: Recipient address rejected: You have exceeded your Outmail quota",
            QUOTA_USED_UP,
        ),
        (Rcpt, "554 5.7.1 <a@b.example>: Recipient address rejected: Policy Rejection- Quota Exceeded.", QUOTA_USED_UP),
        (Rcpt, "450 4.7.1 <a@b.example>: Recipient address rejected: Sending rate exceeded", THROTTLED),
        (Rcpt, "554 5.7.1 <a@b.example>: Recipient address rejected: This ip has been blacklisted", AMBIGUOUS_REFUSAL),
        (
            Rcpt,
            "550 5.7.1 <a@b.example>: Recipient address rejected: SPF fail - not authorized",
            SENDER_DOMAIN_MISCONFIGURED,
        ),
        (Rcpt, "550 Invalid recipient: <ada@example.org>", RECIPIENT_DECLINED),
        (Rcpt, "550 5.1.1 Invalid recipient: <ada@example.org>", RECIPIENT_REJECTED),
        (Rcpt, "451 4.3.5 <a@b.example>: Recipient address rejected: Server configuration problem", UNAVAILABLE),
        (Rcpt, "550 5.1.1 <a@b.example>: Recipient address rejected: User unknown", RECIPIENT_REJECTED),
        (Rcpt, "554 5.7.1 <a@b.example>: Recipient address rejected: This account is disabled", RECIPIENT_REJECTED),
        (Rcpt, "552 5.2.2 <a@b.example>: Recipient address rejected: Quota exceeded", RECIPIENT_REJECTED),
        (Rcpt, "552 <a@b.example>: Recipient address rejected: Quota exceeded (mailbox is full)", RECIPIENT_REJECTED),
        (Rcpt, "554 5.7.1 <shop@b.example>: Sender address rejected: You have exceeded your quota", QUOTA_USED_UP),
        (Rcpt, "554 5.7.1 <shop@b.example>: Sender address rejected: domain blacklisted", SENDER_DOMAIN_MISCONFIGURED),
        (
            Rcpt,
            "554 5.7.1 <shop@b.example>: Sender address rejected: this account is disabled",
            SENDER_DOMAIN_MISCONFIGURED,
        ),
        (Rcpt, "554 5.7.1 <unknown[192.0.2.1]>: Client host rejected: You have exceeded your quota", QUOTA_USED_UP),
        (Rcpt, "554 5.7.1 <unknown[192.0.2.1]>: Client host rejected: Access denied", AMBIGUOUS_REFUSAL),
        (Rcpt, "504 5.5.2 <shop>: Helo command rejected: need fully-qualified hostname", AMBIGUOUS_REFUSAL),
    ]);
}

/// The text decides whose account, quota, domain or address a refusal is about, regardless of the stage and the code.
#[test]
fn a_refusal_is_attributed_to_the_party_that_its_text_names() {
    check(&[
        // Our account.
        (FinalDot, "550 5.2.253 Sender throttled due to continuous invalid license errors", ACCOUNT_MISCONFIGURED),
        (Rcpt, "550 5.7.1 <a@b.example>: Recipient address rejected: Sending account locked", ACCOUNT_MISCONFIGURED),
        (Rcpt, "550 5.7.1 The sender's account has been disabled", ACCOUNT_MISCONFIGURED),
        (
            Data,
            "502 5.7.0 Your SMTP account is not yet activated. Please contact us at a@b.example",
            ACCOUNT_MISCONFIGURED,
        ),
        (Rcpt, "550 Your account is pending approval", ACCOUNT_MISCONFIGURED),
        (FinalDot, "550 The account is not activated", ACCOUNT_MISCONFIGURED),
        (Rcpt, "550 Outgoing mail from \"shop@b.example\" has been suspended.", ACCOUNT_MISCONFIGURED),
        (Rcpt, "550 Domain b.example has an outgoing mail suspension. Message discarded.", ACCOUNT_MISCONFIGURED),
        (FinalDot, "552 Message would take you over your relay quota of 500 Current quota used: 487", QUOTA_USED_UP),
        (Rcpt, "550 This message takes you over your quota", QUOTA_USED_UP),
        // Our sender domain.
        (FinalDot, "550 5.7.1 Unconfigured Sending Domain <b.example>", SENDER_DOMAIN_MISCONFIGURED),
        // The recipient.
        (Rcpt, "550 The account is not activated", RECIPIENT_REJECTED),
        (Rcpt, "550 Your message to this account was refused: it is locked", RECIPIENT_REJECTED),
        (Rcpt, "550 5.7.1 <a@b.example>... Address is a spam trap", RECIPIENT_REJECTED),
        (Rcpt, "550 Requested action not taken: mailbox unavailable (state 14)", RECIPIENT_REJECTED),
        (Rcpt, "550-Requested action not taken: mailbox unavailable\r\n550 No such user here", RECIPIENT_REJECTED),
        // The content.
        (FinalDot, "554 5.7.9 Message not accepted for policy reasons. See https://b.example/errors", DECLINED),
    ]);
}

#[test]
fn a_refusal_that_may_be_about_us_or_about_the_message_is_unclear() {
    check(&[
        (
            Rcpt,
            "550-Requested action not taken: mailbox unavailable\r\n550 Failure sending mail. Try again later",
            AMBIGUOUS_REFUSAL,
        ),
        (Rcpt, "550 5.7.1 Free accounts are for test purposes only", AMBIGUOUS_REFUSAL),
        (FinalDot, "554 Transaction failed. Try again later.", AMBIGUOUS_REFUSAL),
        (Mail, "554 5.7.1 you send spam", AMBIGUOUS_REFUSAL),
    ]);
}

#[test]
fn a_receiver_speaks_only_for_its_recipient() {
    check(&[
        (
            Rcpt,
            "550-Callout verification failed:\r\n550 550 Blocked - sender IP has poor reputation",
            RECIPIENT_DECLINED,
        ),
        (Rcpt, "550 5.1.1 <a@b.example>: Recipient address rejected: Daily quota exceeded", RECIPIENT_REJECTED),
        (FinalDot, "554 host mx.b.example said: 550 5.7.26 DMARC", DECLINED),
        (Rcpt, "554 5.7.1 unknown at spfarms", RECIPIENT_DECLINED),
        // The server that was asked is that of our sender.
        (
            Rcpt,
            "550 5.1.0 <shop@b.example>: Sender address rejected: undeliverable address: host b.example said: 550 no",
            SENDER_DOMAIN_MISCONFIGURED,
        ),
        (FinalDot, "554 5.2.2 STOREDRV.Submission.Exception:SubmissionQuotaExceededException", QUOTA_USED_UP),
        (Rcpt, "550 192.0.2.1 is listed at zen.spamhaus.org.", AMBIGUOUS_REFUSAL),
    ]);
}

#[test]
fn an_outage_is_distinguished_from_greylisting_and_from_unknown_reasons() {
    for stage in [Mail, Rcpt, Data, FinalDot] {
        let about_recipient = if stage == Mail { DEFERRED_UNEXPLAINED } else { DEFERRED };
        check(&[
            (stage, "451 Temporary service failure", UNAVAILABLE),
            (stage, "451 4.7.1 Service unavailable - try again later", UNAVAILABLE),
            (stage, "421 4.7.0 Temporary System Problem. Try again later.", UNAVAILABLE),
            (stage, "450 4.2.0 <ada@example.org>: Recipient address rejected: Greylisted", DEFERRED),
            (stage, "451 4.7.1 Greylisting in action, please come back in 00:05:00", DEFERRED),
            (stage, "450 4.2.1 The user you are trying to contact is receiving mail too quickly.", about_recipient),
            (
                stage,
                "450 4.2.1 <a@example.org>: Sender address rejected: You are sending too many emails too fast.",
                THROTTLED,
            ),
            (stage, "450 4.2.1 You are sending too many emails too fast.", THROTTLED),
            (stage, "432 4.3.2 STOREDRV.Deliver; recipient thread limit exceeded", about_recipient),
            (stage, "450 4.7.0 come back later", DEFERRED_UNEXPLAINED),
        ]);
    }
}

#[test]
fn a_spam_refusal_is_marked_as_about_the_content() {
    let table = [
        (FinalDot, "554 5.7.1 spam", DECLINED, true),
        (FinalDot, "550 High probability of spam", DECLINED, true),
        (FinalDot, "552 5.7.0 This message was blocked because its content presents a security issue", DECLINED, true),
        (FinalDot, "554 Email rejected due to security policies", DECLINED, true),
        (FinalDot, "550 5.7.1 Our system has detected that this message is likely suspicious", DECLINED, true),
        (FinalDot, "554 transaction failed", DECLINED, false),
        (FinalDot, "552 5.3.4 too big", DECLINED, false),
        // The server has not seen the message yet.
        (Rcpt, "550 5.7.1 policy", RECIPIENT_DECLINED, false),
        (Rcpt, "554 5.7.1 blocked as a source of spam", AMBIGUOUS_REFUSAL, false),
    ];
    for (stage, line, expected, is_about_content) in table {
        let actual = classify(&SmtpFailure::reply(stage, reply(line)));
        assert_eq!(
            (classification_of(&actual), actual.verdict.is_about_content()),
            (expected, is_about_content),
            "{line}"
        );
    }
}

#[test]
fn a_recipient_may_be_rejected_after_the_content() {
    check(&[
        (FinalDot, "550 5.1.1 user unknown", RECIPIENT_REJECTED),
        (FinalDot, "550 No such user", RECIPIENT_REJECTED),
        (FinalDot, "554 5.2.2 mailbox full", RECIPIENT_REJECTED),
    ]);
}

#[test]
fn a_fault_of_our_own_mailbox_at_microsoft_365_is_about_our_account() {
    let full = "554 5.2.2 mailbox full; STOREDRV.Submission.Exception:QuotaExceededException.MapiException";
    let with_link = "554 5.2.2 Mailbox full. Visit https://aka.ms/mailboxfull for more information.; \
        STOREDRV.Submission.Exception:QuotaExceededException.MapiExceptionQuotaExceeded; Failed to process message";
    check(&[
        (FinalDot, &format!("{full}ShutoffQuotaExceeded"), ACCOUNT_MISCONFIGURED),
        (FinalDot, &format!("{full}QuotaExceeded"), ACCOUNT_MISCONFIGURED),
        (FinalDot, with_link, ACCOUNT_MISCONFIGURED),
        (FinalDot, "430 4.2.0 STOREDRV; mailbox logon failure", ACCOUNT_MISCONFIGURED),
        // These are about the recipient's mailbox.
        (FinalDot, "554 5.2.2 mailbox full; STOREDRV.Deliver.Exception:QuotaExceededException", RECIPIENT_REJECTED),
        (FinalDot, "550 5.1.1 RESOLVER.ADR.RecipNotFound; not found", RECIPIENT_REJECTED),
        (FinalDot, "554 host mx.b.example said: 430 4.2.0 STOREDRV; mailbox logon failure", DECLINED),
    ]);
}

#[test]
fn the_cause_tells_operators_why_a_provider_does_not_work() {
    let table = [
        ("550 5.7.60 no permission", Some("sender not verified")),
        ("421 too many connections", Some("too many connections")),
        ("554 5.7.1 relay access denied", Some("relaying denied")),
        ("451 not now", None),
    ];
    for (line, cause) in table {
        assert_eq!(classify(&SmtpFailure::reply(Mail, reply(line))).cause, cause.map(HealthCause::new), "{line}");
    }
}

#[test]
fn a_refusal_that_may_come_from_the_relay_itself_lets_another_provider_try() {
    for line in
        ["554 Connections from unknown hosts are refused", "550 Sorry, host unknown", "554 5.4.4 Invalid domain"]
    {
        assert_eq!(classify_line(Rcpt, line), RECIPIENT_DECLINED, "{line}");
    }
}

#[test]
fn a_refusal_in_unknown_words_is_final_only_for_a_fault_of_the_mailbox_and_otherwise_counts_against_the_relay() {
    let codes = "421 4.7.0, 450, 450 4.1.2, 450 4.2.0, 450 4.2.1, 450 4.7.1, 451 4.3.0, 451 4.4.3, 452 4.2.2, 452 4.5.3, \
                 454 4.7.0, 530 5.7.0, 550, 550 5.1.1, 550 5.4.1, 550 5.7.1, 552 5.2.2, 552 5.3.4, 553 5.1.8, 554, \
                 554 5.6.0, 554 5.7.1";
    let recipient_prefixes = ["Recipient address rejected: ", "Recipient rejected: ", "Address rejected: "];
    let other_prefixes = [
        "",
        "Sender address rejected: ",
        "Client host rejected: ",
        "Helo command rejected: ",
        "Requested action not taken: mailbox unavailable ",
        "host mx.example.net said: ",
    ];
    for prefix in recipient_prefixes.into_iter().chain(other_prefixes) {
        for stage in [Mail, Rcpt, FinalDot] {
            for code in codes.split(", ") {
                let line = format!("{code} {prefix}the moon is in the wrong phase");
                let verdict = classify(&SmtpFailure::reply(stage, reply(&line))).verdict;
                let is_microsofts = code == "550 5.4.1" && recipient_prefixes.contains(&prefix);
                let is_final = stage != Mail && (["550 5.1.1", "552 5.2.2"].contains(&code) || is_microsofts);
                assert_eq!(verdict.class == OutcomeClass::RecipientRejected, is_final, "{stage:?}: {line}");
                // After each of these, the next provider is asked, and the operator is told if that goes on.
                let counts = verdict.refuses_without_blame()
                    || verdict.claims_invalid
                    || matches!(verdict.class, OutcomeClass::Misconfigured | OutcomeClass::QuotaUsedUp);
                assert_eq!(counts, !is_final, "{stage:?}: {line}");
            }
        }
    }
}

#[test]
fn only_an_unexplained_failure_after_the_content_may_have_queued_the_email() {
    for (stage, line, expected) in [
        (FinalDot, "450 Try again later", true),
        (FinalDot, "451 4.3.0 Error: queue file write error", true),
        (FinalDot, "451 4.7.1 Greylisted, try again later", false),
        (FinalDot, "454 Throttling failure: Maximum sending rate exceeded", false),
        (Rcpt, "451 4.3.0 Temporary failure", false),
    ] {
        let verdict = classify(&SmtpFailure::reply(stage, reply(line))).verdict;
        assert_eq!(verdict.is_unclear_after_content, expected, "{stage:?}: {line}");
    }
}
