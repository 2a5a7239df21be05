//! Recognizes from a refusal's text that it is about our account: the quota is used up, or the account may not send.
//!
//! Most providers have a code for this, which their adapters know. Many also report it with a plain 400, which
//! otherwise means a problem of the message.

use postrider_primitives::phrase::Fit;

use super::request_context::RequestContext;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AccountFault {
    QuotaUsedUp,
    /// The account is suspended, blocked, not activated or not paid for.
    MayNotSend,
    /// The account has a list of allowed IP addresses, which lacks ours.
    IpNotAllowed,
}

const QUOTA_PHRASES: &[&str] = &[
    "quota",
    "credit",
    "hourly",
    "daily",
    "monthly",
    "per hour",
    "per day",
    "per month",
    "sending limit",
    "messaging limit",
];

/// The words of Brevo and SendGrid, which give the same status and code as for a wrong key.
const IP_PHRASES: &[&str] = &["unrecognised ip address", "ip not authorized", "ip address is not whitelisted"];

/// States in which an account may not send.
const BLOCKED_STATES: &[&str] = &[
    "activated",
    "blocked",
    "closed",
    "deactivated",
    "disabled",
    "frozen",
    "inactive",
    "locked",
    "not active",
    "paused",
    "suspended",
    "terminated",
    "unpaid",
];

/// Returns the problem with our account that a refusal reports, if any.
pub(super) fn account_fault(context: &RequestContext<'_>, refusal: &str) -> Option<AccountFault> {
    // An address may contain any word.
    let words: Vec<&str> = refusal.split_whitespace().filter(|word| !word.contains('@')).collect();
    let refusal = separate_words(&words.join(" ")).to_lowercase();
    // A mailbox that is over its quota or disabled is the recipient's problem, not our account's.
    if refusal.contains("mailbox") {
        return None;
    }

    if mentions(context, &refusal, QUOTA_PHRASES) {
        return Some(AccountFault::QuotaUsedUp);
    }
    if mentions(context, &refusal, IP_PHRASES) {
        return Some(AccountFault::IpNotAllowed);
    }
    let after_account = refusal.split_once("account").map_or("", |(_, state)| state);
    let may_not_send = mentions(context, after_account, BLOCKED_STATES)
        || mentions(
            context,
            &refusal,
            &["sending paused", "sending suspended", "authenticated user is not authorized"],
        );
    may_not_send.then_some(AccountFault::MayNotSend)
}

/// Puts spaces between the words of codes such as `AccountSendingPausedException`.
fn separate_words(text: &str) -> String {
    let mut separated = String::with_capacity(text.len());
    for next in text.chars() {
        if next.is_uppercase() && separated.ends_with(char::is_lowercase) {
            separated.push(' ');
        }
        separated.push(next);
    }
    separated
}

/// Whether the text has one of the phrases. A phrase that is also in one of the email's single-line texts
/// (`context.lines`: the subject, names, headers) does not count, since the refusal may quote it: a subject may say
/// that an account is suspended.
fn mentions(context: &RequestContext<'_>, text: &str, phrases: &[&str]) -> bool {
    let mut in_text = phrases.iter().copied().filter(|phrase| Fit::Inflected.contains(text, phrase));
    in_text.any(|phrase| !context.lines.iter().any(|line| line.to_lowercase().contains(phrase)))
}

#[cfg(test)]
mod tests {
    use postrider_email::message::UnknownOutcome;

    use super::*;

    #[test]
    fn refusals_about_our_account_are_distinguished_from_those_about_a_message() {
        let mut context = RequestContext::example(&["anna@example.com"], UnknownOutcome::Resend);
        context.lines = vec!["Your account is suspended", "X-Daily-Report", "credit note.exe"];
        let table = [
            // SendGrid.
            ("You have exceeded your messaging limits", Some(AccountFault::QuotaUsedUp)),
            // Mailgun.
            ("free accounts are limited to 100 messages per day", Some(AccountFault::QuotaUsedUp)),
            ("Account shop.example is disabled", Some(AccountFault::MayNotSend)),
            // Amazon SES.
            ("Sending paused for this account. For more information, check the inbox", Some(AccountFault::MayNotSend)),
            ("AccountSendingPausedException", Some(AccountFault::MayNotSend)),
            // Resend.
            ("monthly_quota_exceeded", Some(AccountFault::QuotaUsedUp)),
            ("The subject 'Your account is suspended' is not allowed", None),
            ("The header X-Daily-Report exceeds the length limit", None),
            ("Credit Note.exe: attachments of this type are not taken", None),
            ("There is a limit of 1000 total recipients per request", None),
            ("Attachments of this type are disabled for your account", None),
            ("The recipient's mailbox is over quota", None),
            ("'monthly-report@example.com' is not allowed", None),
            ("Unbalanced quotation marks", None),
            ("no MX for accredited.example", None),
            ("bad request", None),
        ];
        for (refusal, expected) in table {
            assert_eq!(account_fault(&context, refusal), expected, "{refusal}");
        }
    }
}
