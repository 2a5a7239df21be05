//! Reads responses of HTTP APIs: a limited part of the body, and the delay that the provider asks for.

use std::time::{Duration, SystemTime};

use postrider_primitives::letter_case::starts_with_ignore_case;
use reqwest::{
    Response,
    header::{CONTENT_TYPE, HeaderMap},
};
use serde_json::Value;
use tokio::time::Instant;

use super::await_reply;

/// A response. The status and the headers are complete; the body may not be.
#[derive(Debug)]
pub struct ApiResponse {
    pub status: u16,
    pub headers: HeaderMap,
    /// The body, truncated at `MAX_BODY_BYTES`; `None` if the connection broke or timed out before its end.
    pub body: Option<Vec<u8>>,
    /// When the response arrived, by the local clock.
    pub received_at: SystemTime,
    /// How long the request has taken until then, apart from its upload; zero if that was not measured.
    pub waited: Duration,
}

/// How many bytes of a body are read.
pub const MAX_BODY_BYTES: usize = 64 * 1024;

async fn read_body(mut response: Response) -> Option<Vec<u8>> {
    let mut body = Vec::new();
    while body.len() < MAX_BODY_BYTES {
        let Some(chunk) = response.chunk().await.ok()? else { break };
        body.extend_from_slice(&chunk[..chunk.len().min(MAX_BODY_BYTES - body.len())]);
    }
    Some(body)
}

impl ApiResponse {
    /// Reads the body until `deadline`.
    pub async fn read(response: Response, deadline: Instant) -> Self {
        let (status, received_at) = (response.status().as_u16(), SystemTime::now());
        let headers = response.headers().clone();
        let body = await_reply(deadline, read_body(response)).await.ok().flatten();
        Self { status, headers, body, received_at, waited: Duration::ZERO }
    }

    /// The body; empty if it is incomplete.
    pub fn bytes(&self) -> &[u8] {
        self.body.as_deref().unwrap_or_default()
    }

    /// The body, if it is a JSON object.
    pub fn json(&self) -> Option<Value> {
        json_object(self.bytes())
    }

    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok().map(str::trim)
    }

    /// The time of the response. Uses the provider's Date header if there is one, so that clock skew does not matter.
    pub fn sent_at(&self) -> SystemTime {
        self.header("date").and_then(|date| httpdate::parse_http_date(date).ok()).unwrap_or(self.received_at)
    }

    /// The delay that Retry-After asks for (RFC 9110, section 10.2.3): seconds, or an HTTP-date in any of its three
    /// forms. `None` if it is missing, invalid, zero or in the past.
    pub fn retry_after(&self) -> Option<Duration> {
        let text = self.header("retry-after")?;
        let delay = if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()) {
            // The text is all digits, so parsing fails only on overflow.
            Duration::from_secs(text.parse().unwrap_or(u64::MAX))
        } else {
            httpdate::parse_http_date(text).ok()?.duration_since(self.sent_at()).ok()?
        };
        (!delay.is_zero()).then_some(delay)
    }

    /// The delay that a provider-specific header asks for. The value is either seconds to wait, or a Unix timestamp in
    /// seconds or milliseconds. The size of the number shows which of the three it is, because no provider asks for a
    /// delay of years.
    pub fn delay_from_header(&self, name: &str) -> Option<Duration> {
        let number: u64 = self.header(name)?.parse().ok()?;
        let now = self.sent_at().duration_since(SystemTime::UNIX_EPOCH).ok()?.as_secs();
        let now = Duration::from_secs(now);
        let retry_after = match number {
            // Less than about three years, so this is a number of seconds to wait.
            ..100_000_000 => Duration::from_secs(number),
            // A timestamp in milliseconds: in seconds it would be after the year 5000.
            100_000_000_000.. => Duration::from_millis(number).checked_sub(now)?,
            _ => Duration::from_secs(number).checked_sub(now)?,
        };
        (!retry_after.is_zero()).then_some(retry_after)
    }

    pub fn is_incomplete(&self) -> bool {
        self.body.is_none()
    }

    /// Whether the body is a web page. That comes from a proxy or a login portal, for example, and not from the API.
    pub fn is_web_page(&self) -> bool {
        let content_type = self.headers.get(CONTENT_TYPE).map_or(&[][..], |value| value.as_bytes());
        let body = self.bytes().trim_prefix(b"\xef\xbb\xbf").trim_ascii_start();
        // Some frameworks label every response as HTML. An empty body or JSON is not a page.
        let may_be_text = !matches!(body.first(), None | Some(b'{' | b'['));
        let has_html_type = starts_with_ignore_case(content_type, "text/html")
            || starts_with_ignore_case(content_type, "application/xhtml");
        let has_html_start = starts_with_ignore_case(body, "<!doctype html") || starts_with_ignore_case(body, "<html");
        (may_be_text && has_html_type) || has_html_start
    }
}

/// Reads a body as a JSON object. Parsing is lenient, because a refusal that cannot be read would be mistaken for an
/// acceptance. Some bodies start with a byte order mark, which a parser may ignore (RFC 8259, section 8.1), and some
/// are not valid UTF-8.
pub fn json_object(body: &[u8]) -> Option<Value> {
    json_value(body).filter(Value::is_object)
}

/// Like [`json_object`], for JSON of any type.
pub fn json_value(body: &[u8]) -> Option<Value> {
    let body = body.trim_prefix(b"\xef\xbb\xbf");
    serde_json::from_str(&String::from_utf8_lossy(body)).ok()
}

impl ApiResponse {
    /// Builds a complete response for tests, received at the Unix epoch.
    #[doc(hidden)]
    pub fn example(status: u16, headers: &[(&'static str, &'static str)], body: &str) -> Self {
        use reqwest::header::{HeaderName, HeaderValue};
        let header = |&(name, value)| (HeaderName::from_static(name), HeaderValue::from_static(value));
        let (headers, body) = (headers.iter().map(header).collect(), Some(body.as_bytes().to_vec()));
        Self { status, headers, body, received_at: SystemTime::UNIX_EPOCH, waited: Duration::ZERO }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn web_pages_are_recognized_by_type_and_content() {
        let html = &[("content-type", "text/html; charset=UTF-8")][..];
        let table = [
            (html, "<p>Log in</p>", true),
            (html, "Forbidden", true),
            (&[][..], "\u{feff} <!DOCTYPE html><title>x</title>", true),
            (html, "{\"id\":\"gw-1\"}", false),
            (html, "", false),
            (&[][..], "Forbidden", false),
        ];
        for (headers, body, expected) in table {
            assert_eq!(ApiResponse::example(200, headers, body).is_web_page(), expected, "{body}");
        }
    }

    #[test]
    fn json_is_read_after_a_byte_order_mark_and_in_other_encodings() {
        for body in [&b"\xef\xbb\xbf{\"error\":\"no\"}"[..], b" {\"error\":\"no\",\"detail\":\"n\xe3o\"}\r\n"] {
            assert_eq!(json_object(body).expect("an object")["error"], "no", "{body:?}");
        }
        for body in [&b"[]"[..], b"", b"\xef\xbb\xbf", b"{\"error\":"] {
            assert_eq!(json_object(body), None, "{body:?}");
        }
    }

    #[test]
    fn retry_after_is_relative_to_the_date_of_the_response() {
        let retry = ("retry-after", "Thu, 01 Jan 1970 01:00:30 GMT");
        for (date, retry_after) in [("Thu, 01 Jan 1970 01:00:00 GMT", 30), ("nonsense", 3630)] {
            let response = ApiResponse::example(429, &[retry, ("date", date)], "");
            assert_eq!(response.retry_after(), Some(Duration::from_secs(retry_after)), "{date}");
        }
    }

    #[test]
    fn provider_headers_contain_a_duration_or_a_time() {
        let table = [
            ("30", Some(30)),
            ("0", None),
            ("-1", None),
            ("soon", None),
            ("1796126430", Some(30)),
            ("1000000000", None),
            ("1796126430000", Some(30)),
            ("1796126400000", None),
        ];
        for (text, retry_after) in table {
            let mut response = ApiResponse::example(429, &[("x-reset", text)], "");
            response.received_at += Duration::from_secs(1_796_126_400);
            assert_eq!(response.delay_from_header("x-reset"), retry_after.map(Duration::from_secs), "{text}");
        }
        assert_eq!(ApiResponse::example(429, &[], "").delay_from_header("x-reset"), None);
    }

    #[test]
    fn retry_after_contains_seconds_or_a_date() {
        let date = ("date", "Tue, 01 Dec 2026 12:00:00 GMT");
        let table = [
            ("120", Some(120)),
            (" 7 ", Some(7)),
            ("0", None),
            ("-5", None),
            ("", None),
            ("soon", None),
            ("99999999999999999999999", Some(u64::MAX)),
            ("Tue, 01 Dec 2026 12:01:30 GMT", Some(90)),
            ("Tuesday, 01-Dec-26 12:01:30 GMT", Some(90)),
            ("Tue Dec  1 12:01:30 2026", Some(90)),
            ("Tue, 01 Dec 2026 11:00:00 GMT", None),
            ("Fri, 01 Dec 2028 12:00:00 GMT", Some(731 * 86_400)),
        ];
        for (text, expected) in table {
            let response = ApiResponse::example(429, &[date, ("retry-after", text)], "");
            assert_eq!(response.retry_after(), expected.map(Duration::from_secs), "{text:?}");
        }
        assert_eq!(ApiResponse::example(429, &[date], "").retry_after(), None);
    }
}
