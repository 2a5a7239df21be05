//! Defines a request as the caller wrote it, checks its options (such as `send_at`), and collects violations. A
//! violation is one reason why a request is invalid. A draft is an email, or a part of one, that is not checked yet.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use bytes::Bytes;
use time::{Duration, OffsetDateTime};

use crate::message::{Mailbox, Priority, UnknownOutcome, is_control};

/// The longest idempotency key in bytes, as at Resend. A position in a batch at its end does not count.
pub const MAX_IDEMPOTENCY_KEY_BYTES: usize = 256;

/// The longest correlation id in characters.
pub(crate) const MAX_CORRELATION_ID_CHARS: usize = 128;

/// How far in the future `send_at` can be.
pub(crate) const MAX_SEND_AHEAD: Duration = Duration::days(400);

/// A request to send an email, as the caller wrote it. An empty text means that the field is not set.
#[derive(Default)]
pub struct EmailRequest {
    /// The caller's key, by which a retry of this request is recognized as a duplicate.
    pub idempotency_key: String,
    /// The email to send. A request without one is refused.
    pub email: Option<Draft>,
    /// The earliest time to send.
    pub send_at: Option<OffsetDateTime>,
    /// A delay that takes the place of `send_at`. It is not part of the fingerprint, so a retry is the same request.
    pub send_after: Option<Duration>,
    /// Whether an email with only HTML gets a text that is derived from it, as it would at Resend.
    pub derives_text: bool,
    /// Whether it came by `SendEmail` or its batch, whose callers follow the message ID in `ALREADY_EXISTS`. To any other
    /// caller, that answer is a failure.
    pub is_from_send_email: bool,
    /// Whether it came by Resend's API.
    pub is_from_resend_api: bool,
    /// Whether its idempotency key, if it has one, was made of its batch's key and its position there.
    pub is_key_by_position: bool,
    /// The latest time to send.
    pub expire_at: Option<OffsetDateTime>,
    /// The priority that the caller has stated, if any.
    pub priority: Option<Priority>,
    /// What to do if it is unknown whether the email was sent, if the caller has stated that.
    pub unknown_outcome: Option<UnknownOutcome>,
    /// The correlation id, which links the message to the caller's own records.
    pub correlation_id: String,
    /// Whether to check the request only, and to store nothing.
    pub validate_only: bool,
    /// Whether to send it to recipients on the suppression list too.
    pub ignore_suppression: bool,
    /// Whether the body must not be shown to anyone, not even to operators.
    pub sensitive: bool,
    /// The names of the caller's headers that turn a provider's tracking off.
    pub tracking_opt_outs: BTreeSet<String>,
    /// The caller's trace, if the request itself names it.
    pub trace: Option<crate::message::TraceContext>,
    /// The violations for values that could not be parsed, such as a time after the year 9999. Their fields are left
    /// unset.
    pub unreadable: Violations,
}

impl EmailRequest {
    /// Checks the fields outside the email; `now` is the database's time.
    pub(super) fn check(&self, now: OffsetDateTime, violations: &mut Violations) {
        check_bytes("idempotency_key", without_position(&self.idempotency_key), MAX_IDEMPOTENCY_KEY_BYTES, violations);
        if !self.correlation_id.is_empty() && !is_correlation_id(&self.correlation_id) {
            let description = format!("must be at most {MAX_CORRELATION_ID_CHARS} printable ASCII characters");
            violations.add("correlation_id", description);
        }
        if self.send_at.is_some_and(|at| at - now > MAX_SEND_AHEAD) {
            let days = MAX_SEND_AHEAD.whole_days();
            violations.add("send_at", format!("is more than {days} days ahead, which is the limit"));
        }
        if let Some(expire_at) = self.expire_at {
            if expire_at <= now {
                violations.add("expire_at", "has passed");
            } else if self.send_at.is_some_and(|send_at| expire_at <= send_at) {
                violations.add("expire_at", "is not later than send_at");
            }
        }
    }
}

/// Whether the text is a valid idempotency key: not too long, and without control characters.
pub fn is_idempotency_key(text: &str) -> bool {
    without_position(text).len() <= MAX_IDEMPOTENCY_KEY_BYTES && !text.contains(is_control)
}

/// The key of a batch, if this is the key of one of its emails, such as `order-1[0]`.
fn without_position(key: &str) -> &str {
    match key.strip_suffix(']').and_then(|rest| rest.rsplit_once('[')) {
        Some((batch_key, position)) if position.len() <= 3 && position.parse::<u16>().is_ok() => batch_key,
        _ => key,
    }
}

/// Whether the text is a valid correlation id: 1 to 128 printable ASCII characters, including spaces. The same rule
/// applies to an ID in the headers (gRPC metadata) of a call, but an invalid ID there is replaced instead of refused.
pub fn is_correlation_id(text: &str) -> bool {
    (1..=MAX_CORRELATION_ID_CHARS).contains(&text.len()) && text.bytes().all(|b| (b' '..=b'~').contains(&b))
}

/// An email as the caller wrote it, not parsed or checked. The fields are those of the API's `Email`; an empty text
/// means that the field is not set.
#[derive(Clone, Default)]
pub struct Draft {
    /// The sender, for the header From. It is required.
    pub from: Option<DraftMailbox>,
    /// The recipients in the header To.
    pub to: Vec<DraftMailbox>,
    /// The recipients in the header Cc.
    pub cc: Vec<DraftMailbox>,
    /// The recipients that no header names.
    pub bcc: Vec<DraftMailbox>,
    pub reply_to: Vec<DraftMailbox>,
    /// The subject: one line, without encoding.
    pub subject: String,
    /// The body as plain text.
    pub text: String,
    /// The body as HTML.
    pub html: String,
    /// Files, and images shown in the HTML body.
    pub attachments: Vec<DraftAttachment>,
    /// Additional headers.
    pub headers: Vec<DraftHeader>,
    /// Tags, to find the message by.
    pub tags: Vec<String>,
    /// The caller's own keys and values.
    pub metadata: BTreeMap<String, String>,
    /// The caller's name for the kind of document, checked against `policy.document_types`.
    pub document_type: String,
}

/// An address and a name as the caller wrote them.
#[derive(Clone, Default)]
pub struct DraftMailbox {
    /// The address alone, as `local@domain`.
    pub address: String,
    /// The display name; empty if there is none.
    pub name: String,
}

impl From<Mailbox> for DraftMailbox {
    fn from(mailbox: Mailbox) -> Self {
        Self { address: mailbox.address.as_str().to_owned(), name: mailbox.name.unwrap_or_default() }
    }
}

/// An attachment as the caller gave it.
#[derive(Clone, Default)]
pub struct DraftAttachment {
    /// The file name that the recipient sees, without a path.
    pub filename: String,
    /// The declared media type. If it is empty, the type is detected from the content.
    pub content_type: String,
    /// The bytes of the file, without any transfer encoding.
    pub content: Bytes,
    /// The id that `cid:` links in the HTML refer to.
    pub content_id: String,
}

/// A header as the caller wrote it.
#[derive(Clone, Default)]
pub struct DraftHeader {
    /// The field name, without the colon.
    pub name: String,
    /// The field value, without encoding.
    pub value: String,
}

impl fmt::Debug for Draft {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Draft").field("attachments", &self.attachments.len()).finish_non_exhaustive()
    }
}

/// The maximum total size of the listed violations, in bytes: enough for any genuine request, and small enough for a
/// response. gRPC sends them in headers, and grpc-java by default refuses more than 8 KiB of headers, after base64.
const MAX_LISTED_BYTES: usize = 4_000;

/// The bytes that one violation takes in a response, in addition to its field and its description.
const OVERHEAD_BYTES: usize = 9;

/// The maximum size of a violation's field, and of its description, in bytes. Both may quote the request.
const MAX_TEXT_BYTES: usize = 230;

/// The maximum size of a summary in bytes. gRPC sends it in a header.
const MAX_SUMMARY_BYTES: usize = 500;

/// Something that is wrong with a request. It contains no content of the email, so it may be logged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The path of the field in the API, for example `email.to[2].address`. For a MIME email it is a header or
    /// a part, such as `From` or `part 2.1`.
    pub field: String,
    /// What is wrong, as a phrase that follows the field's name: "has no \"@\"".
    pub description: String,
}

impl Violation {
    pub fn new(field: impl Into<String>, description: impl Into<String>) -> Self {
        Self { field: field.into(), description: description.into() }
    }
}

/// The violations of a request: a list of the first ones, and the total count.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Violations {
    listed: Vec<Violation>,
    bytes: usize,
    count: usize,
    is_too_large: bool,
    is_root_cause: bool,
}

impl Violations {
    pub fn one(field: impl Into<String>, description: impl Into<String>) -> Self {
        let mut violations = Self::default();
        violations.add(field, description);
        violations
    }

    /// Adds a violation. Once the list is too large for a response, further violations are only counted.
    pub fn add(&mut self, field: impl Into<String>, description: impl Into<String>) {
        let all_are_listed = self.listed.len() == self.count;
        self.count += 1;
        if all_are_listed {
            let field = truncate_with_ellipsis(field.into(), MAX_TEXT_BYTES);
            let description = truncate_with_ellipsis(description.into(), MAX_TEXT_BYTES);
            self.bytes += field.len() + description.len() + OVERHEAD_BYTES;
            if self.bytes <= MAX_LISTED_BYTES {
                self.listed.push(Violation { field, description });
            }
        }
    }

    /// Adds the violation that the email exceeds `policy.max_message_bytes`.
    pub(super) fn add_too_large(&mut self, description: String) {
        self.is_too_large = true;
        self.add("email", description);
    }

    /// Marks these violations as the cause of any others, such as a field that is empty because it could not be read.
    pub fn into_root_cause(self) -> Self {
        Self { is_root_cause: !self.is_empty(), ..self }
    }

    /// Adds all violations of another list. If that list is the root cause, it replaces this one.
    pub fn append(&mut self, other: Self) {
        if other.is_root_cause {
            *self = other;
            return;
        }
        let unlisted = other.count - other.listed.len();
        other.listed.into_iter().for_each(|Violation { field, description }| self.add(field, description));
        self.count += unlisted;
        self.is_too_large |= other.is_too_large;
    }

    /// Unwraps a result: returns the value, or adds the violation and returns `None`.
    pub fn take<T>(&mut self, value: Result<T, Violation>) -> Option<T> {
        value.map_err(|violation| self.add(violation.field, violation.description)).ok()
    }

    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Whether one of the violations is that the email exceeds `policy.max_message_bytes`.
    pub fn is_too_large(&self) -> bool {
        self.is_too_large
    }

    /// The total number of violations, including those that are not listed.
    pub fn count(&self) -> usize {
        self.count
    }

    /// The first violations, as many as fit into a response.
    pub fn listed(&self) -> &[Violation] {
        &self.listed
    }

    /// One sentence that names the first violations, for the message of an error.
    pub fn summary(&self) -> String {
        let start = match self.count {
            1 => "the request is invalid: ".to_owned(),
            count => format!("the request has {count} violations: "),
        };
        let texts: Vec<String> = self.listed.iter().map(|v| format!("{}: {}", v.field, v.description)).collect();
        truncate_with_ellipsis(start + &texts.join("; "), MAX_SUMMARY_BYTES)
    }
}

/// Checks that a time is in the range of `google.protobuf.Timestamp`. `None` stands for a value that is not a valid
/// time.
pub fn check_time(field: &str, time: Option<OffsetDateTime>) -> Result<OffsetDateTime, Violation> {
    let description = "is not a time between the years 1 and 9999";
    time.filter(|time| time.year() >= 1).ok_or_else(|| Violation::new(field, description))
}

/// Truncates a text that is longer than `limit` bytes, and then appends "…".
pub fn truncate_with_ellipsis(mut text: String, limit: usize) -> String {
    if text.len() > limit {
        text.truncate(text.floor_char_boundary(limit));
        text.push('…');
        text.shrink_to_fit();
    }
    text
}

/// Checks a text that must fit on one line: its length in characters, and that it has no control characters.
pub(super) fn check_line(field: &str, text: &str, max_chars: usize, violations: &mut Violations) {
    let chars = text.chars().count();
    if chars > max_chars {
        violations.add(field, format!("has {chars} characters; the limit is {max_chars}"));
    }
    check_controls(field, text, violations);
}

/// Like [`check_line`], with the length in bytes.
pub(super) fn check_bytes(field: &str, text: &str, max_bytes: usize, violations: &mut Violations) {
    if text.len() > max_bytes {
        violations.add(field, format!("has {} bytes; the limit is {max_bytes}", text.len()));
    }
    check_controls(field, text, violations);
}

fn check_controls(field: &str, text: &str, violations: &mut Violations) {
    if text.chars().any(is_control) {
        violations.add(field, "has a control character, such as a line end or a tab");
    }
}

/// A part of a MIME email.
pub struct DraftPart {
    /// The name of the part in a violation, such as `part 2.1`.
    pub(crate) label: String,
    pub role: PartRole,
    /// Whether it is inside a forwarded email. The forwarded email as a whole is listed as a part too.
    pub is_forwarded: bool,
    /// Whether it has a Content-ID or the disposition `inline`.
    pub(crate) is_inline: bool,
    /// Type and subtype in lower case; empty if it declares no valid ones.
    pub content_type: String,
    /// Every name that a mail client may give it, the usual one first.
    pub filenames: Vec<String>,
    /// Its decoded content. Exception: a text or HTML body may still be encoded. Bodies are decoded only if the
    /// request has an idempotency key, or if the encoded email exceeds the size limit.
    pub content: Bytes,
}

/// What a part is for, which decides whether `policy.attachment_types` applies to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartRole {
    /// The text, the HTML, or another form of them. It has no file name.
    Body,
    /// An attachment or an inline image.
    File,
    /// An S/MIME or PGP signature beside its text.
    Signature,
    /// A part of a report such as a bounce: the delivery status, or the email that it is about.
    Report,
    /// Encrypted content, which cannot be checked. Holds its media type, which the settings must allow by name: a
    /// wildcard such as `application/*` is not enough.
    Encrypted(&'static str),
}

#[cfg(test)]
mod tests {
    use time::macros::datetime;

    use super::*;

    const NOW: OffsetDateTime = datetime!(2026-12-01 12:00 UTC);

    fn violations_of(request: &EmailRequest) -> Vec<String> {
        let mut violations = Violations::default();
        request.check(NOW, &mut violations);
        violations.listed().iter().map(|v| format!("{} {}", v.field, v.description)).collect()
    }

    fn with_ids(key: &str, correlation_id: &str) -> EmailRequest {
        EmailRequest { idempotency_key: key.into(), correlation_id: correlation_id.into(), ..Default::default() }
    }

    #[test]
    fn each_field_is_checked_against_its_limit() {
        let times = |send_at, expire_at| EmailRequest { send_at, expire_at, ..Default::default() };
        let at = |days, seconds| Some(NOW + Duration::days(days) + Duration::seconds(seconds));
        let bad_id = Some("correlation_id must be at most 128 printable ASCII characters");
        for (request, expected) in [
            (EmailRequest::default(), None),
            (with_ids(&"k".repeat(255), &"~".repeat(128)), None),
            (with_ids("счёт-7 ", "order 7"), None),
            (times(at(400, 0), at(401, 0)), None),
            (times(at(-400, 0), at(0, 1)), None),
            (with_ids(&"k".repeat(257), ""), Some("idempotency_key has 257 bytes; the limit is 256")),
            (with_ids(&format!("{}[999]", "k".repeat(256)), ""), None),
            (with_ids("a\nb", ""), Some("idempotency_key has a control character, such as a line end or a tab")),
            (with_ids("", &"i".repeat(129)), bad_id),
            (with_ids("", "a\r\nX-Evil: b"), bad_id),
            (with_ids("", "é"), bad_id),
            (times(at(400, 1), None), Some("send_at is more than 400 days ahead, which is the limit")),
            (times(None, at(0, 0)), Some("expire_at has passed")),
            (times(at(0, 1), at(0, 1)), Some("expire_at is not later than send_at")),
        ] {
            assert_eq!(violations_of(&request), expected.as_slice());
        }
    }

    #[test]
    fn all_violations_are_listed() {
        let send_at = Some(NOW + Duration::days(401));
        assert_eq!(violations_of(&EmailRequest { send_at, expire_at: Some(NOW), ..with_ids("\0", "\0") }).len(), 4);
    }

    #[test]
    fn extreme_times_do_not_panic() {
        let ends = [datetime!(-9999-01-01 0:00 UTC), datetime!(9999-12-31 23:59:59.999999999 UTC)];
        for send_at in ends {
            for expire_at in ends {
                for now in ends {
                    let request =
                        EmailRequest { send_at: Some(send_at), expire_at: Some(expire_at), ..Default::default() };
                    request.check(now, &mut Violations::default());
                }
            }
        }
    }
}
