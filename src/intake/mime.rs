//! Accepts a MIME email, and recognizes its duplicates.

use std::{iter, time::Duration};

use postrider_email::{
    eml,
    message::MessageId,
    policy::{MimeDraft, MimeRequest, request::is_idempotency_key},
};
use postrider_primitives::boxed;
use postrider_store::IdempotencyKey;

use super::{
    Answer, Caller, Error, IdOrigin, Intake, ParsedRequest, RequestParser,
    fingerprint::{data_fingerprint, parts_fingerprint, redacted_parts_fingerprint},
    parse_requests,
};

/// The prefix of an idempotency key that Postrider derives from the data of a MIME email. The statement
/// `store/outbox/retention/sensitive_keys.sql` depends on this format too.
pub const DERIVED_KEY_PREFIX: &str = "smtp:";

/// How long a derived key is used to deduplicate. A mail server retries within the first hour (RFC 5321, section
/// 4.5.4.1). If the same data arrives later, it is more likely a separate email from a device that never changes its
/// Message-ID and Date.
const DERIVED_KEY_LIFETIME: Duration = Duration::from_secs(60 * 60);

/// How long Resend remembers a key. Applications that were written for it may use the key again afterwards.
pub(crate) const RESEND_KEY_LIFETIME: Duration = Duration::from_hours(24);

/// A MIME email after parsing and validation.
struct ParsedMime {
    request: ParsedRequest,
    /// Whether Postrider derived the idempotency key, because the client gave none.
    is_key_derived: bool,
}

impl Intake {
    /// Accepts a MIME email. If it is invalid, the error names headers and parts, not fields of the API.
    ///
    /// A commit that has begun is finished even if the future is dropped.
    #[boxed]
    pub async fn accept_mime(&self, caller: Caller, request: MimeRequest) -> Answer {
        let client = caller.client.clone();
        let size_bytes = request.data.len();
        let parser = self.parser_for_known_client(caller)?;
        let parsed = parse_requests(iter::once_with(move || parser.parse_mime(request)), size_bytes).await?;
        let ParsedMime { request, is_key_derived } = parsed.into_iter().next().ok_or(Error::Panicked)?;

        let without_key = if is_key_derived { request.message.as_ref().ok().cloned() } else { None };
        let answer = self.answer_all(&client, vec![request], IdOrigin::Generated).await.pop();
        match (answer.ok_or(Error::Panicked)?, without_key) {
            // The client happens to have used the derived key for another request. Accept the email without a key.
            (Err(Error::KeyReused(_)), Some(message)) => {
                Box::pin(self.commit(message, IdOrigin::Generated, &tracing::Span::current())).await
            }
            (answer, _) => answer,
        }
    }
}

impl RequestParser {
    fn parse_mime(&self, request: MimeRequest) -> ParsedMime {
        let id = MessageId::new_at(self.now);
        let draft = eml::read_mime(&request, id, self.now, &self.policy);
        let key = draft.as_ref().ok().and_then(|draft| idempotency_key(draft, &request.data));
        drop(request);
        let has_client_key = draft.as_ref().is_ok_and(|draft| !draft.request.idempotency_key.is_empty());
        let is_key_derived = key.is_some() && !has_client_key;

        let message = draft.and_then(|draft| {
            self.policy.check_mime(&draft, self.now)?;
            // Free the parts first: choosing the chain may convert the email, which decodes them again.
            drop(draft.parts);
            self.route(draft.request, draft.email, id)
        });
        let message = message.map_err(Error::Invalid);
        let request = ParsedRequest { key, message, validate_only: false, is_key_by_position: false };
        ParsedMime { request, is_key_derived }
    }
}

/// Returns the client's idempotency key, or else derives one from the data. A key is derived only if the email has both
/// Message-ID and Date. Without those headers, two separate emails can have equal data, such as the same warning sent
/// an hour later.
fn idempotency_key(draft: &MimeDraft, data: &[u8]) -> Option<IdempotencyKey> {
    // `unreadable` lists the `X-Postrider-` headers that could not be parsed. Such an email cannot be a retry of an
    // accepted one, so it gets no key.
    if !draft.request.unreadable.is_empty() {
        return None;
    }

    let client_key = draft.request.idempotency_key.as_str();
    if client_key.is_empty() {
        return draft.has_id_and_date.then(|| derive_key(draft, data));
    }
    if !is_idempotency_key(client_key) {
        return None;
    }
    Some(IdempotencyKey {
        key: client_key.to_owned(),
        fingerprint: parts_fingerprint(draft),
        redacted_fingerprint: Some(redacted_parts_fingerprint(draft)),
        is_marked_by_caller: draft.request.sensitive,
        // A mail library takes a refusal for a failure, so a true retry must succeed.
        needs_body: false,
        lifetime: None,
        max_owner_age: draft.has_resend_key.then_some(RESEND_KEY_LIFETIME),
    })
}

fn derive_key(draft: &MimeDraft, data: &[u8]) -> IdempotencyKey {
    let fingerprint = data_fingerprint(&draft.email, data);
    // The fingerprint is a hash of the sender, the recipients and the data. Skip its first byte, which is the version
    // of its format.
    let key = format!("{DERIVED_KEY_PREFIX}{}", hex::encode(&fingerprint[1..]));
    IdempotencyKey { key, fingerprint, lifetime: Some(DERIVED_KEY_LIFETIME), ..IdempotencyKey::default() }
}

#[cfg(test)]
mod tests {
    use postrider_email::message::EmailAddress;
    use time::OffsetDateTime;

    use super::*;

    const EMAIL: &str = "From: a@shop.example\nSubject: Invoice\nMessage-ID: <1@a>\nDate: 5 Jan 2026 10:00:00 GMT\n\
        Content-Type: multipart/signed; boundary=one\n\n--one\nContent-Type: multipart/mixed; boundary=two\n\n\
        --two\nContent-Transfer-Encoding: quoted-printable\n\nHel=6Co\n\
        --two\nContent-Type: text/csv; name=a.csv\n\na;b\n--two--\n\
        --one\nContent-Type: application/pgp-signature\n\nsigned at 10\n--one--\n";

    const RECIPIENTS: &str = "ada@example.com bob@example.com";

    fn key_of(recipients: &str, data: &str) -> Option<(String, Vec<u8>)> {
        let recipients = recipients.split(' ').map(|text| EmailAddress::parse(text).expect("an address")).collect();
        let request = MimeRequest { mail_from: "a@shop.example".to_owned(), recipients, data: data.into() };
        let now = OffsetDateTime::now_utc();
        let draft = eml::read_mime(
            &request,
            MessageId::new_at(now),
            now,
            &postrider_email::policy::Policy::new(&Default::default()),
        )
        .expect("it can be read");
        idempotency_key(&draft, &request.data).map(|key| (key.key, key.fingerprint))
    }

    #[test]
    fn with_a_key_only_addresses_subject_and_decoded_parts_count() {
        let email = format!("X-Postrider-Idempotency-Key: order-1\n{EMAIL}");
        let first = key_of(RECIPIENTS, &email).expect("a key");
        assert_eq!(first.0, "order-1");
        for (old, new, is_same) in [
            ("two", "other", true),
            ("<1@a>", "<2@a>", true),
            ("10:00:00", "10:00:05", true),
            ("signed at 10", "signed at 11", true),
            ("quoted-printable\n\nHel=6Co", "base64\n\nSGVsbG8=", true),
            ("Invoice", "=?utf-8?Q?Invoice?=", true),
            ("\n", "\r\n", true),
            ("a@shop", "b@shop", false),
            ("Invoice", "Reminder", false),
            ("Hel=6Co", "Hel=6Co!", false),
            ("a;b", "a;c", false),
            ("a.csv", "b.csv", false),
            ("From:", "X-Postrider-Sensitive: false\nFrom:", true),
            ("From:", "X-Postrider-Sensitive: true\nFrom:", false),
        ] {
            assert_eq!(key_of(RECIPIENTS, &email.replace(old, new)).expect("a key") == first, is_same, "{new}");
        }
        assert_eq!(key_of("BOB@example.com ada@example.com", &email).as_ref(), Some(&first));
        assert_ne!(key_of("ada@example.com", &email), Some(first));
    }

    #[test]
    fn without_a_key_only_equal_bytes_with_an_id_and_a_date_are_a_duplicate() {
        let first = key_of(RECIPIENTS, EMAIL).expect("a key");
        assert_eq!((&first.0[..5], first.0.len()), ("smtp:", 69));
        assert_eq!(key_of("bob@example.com ada@example.com bob@example.com", EMAIL).as_ref(), Some(&first));
        // Some clients use a separate SMTP transaction for each recipient, all with the same Message-ID.
        assert_ne!(key_of("ada@example.com", EMAIL).expect("a key").0, first.0);
        assert_ne!(key_of(RECIPIENTS, &EMAIL.replace("two", "other")).expect("a key").0, first.0);
        for (old, new) in [("Message-ID:", "X-Id:"), ("Date:", "X-Date:"), ("<1@a>", "")] {
            assert_eq!(key_of(RECIPIENTS, &EMAIL.replace(old, new)), None, "{old}");
        }
    }

    #[test]
    fn the_format_is_that_of_stored_keys() {
        let with_key = key_of(RECIPIENTS, &format!("X-Postrider-Idempotency-Key: a\n{EMAIL}")).expect("a key");
        // If this fails, a retry across an upgrade is refused or sent again.
        assert_eq!(hex::encode(with_key.1), "011252a2f887dfb08b850f408803389df9312a1fc19ca0d2c82df006623beec31b");
        assert_eq!(
            key_of(RECIPIENTS, EMAIL).expect("a key").0,
            "smtp:9a0ee13d792df29a3d9123d74ae4a4b7ced0df55c12a379373eda799b0e1ca66"
        );
    }
}
