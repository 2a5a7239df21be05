//! Reads why a server has refused a post to a secret URL. Servers quote the request in their errors, in any encoding
//! and often only in part, so every run of letters and digits that could come from the URL is masked.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use percent_encoding::percent_decode_str;
use postrider_net::outbound::ApiResponse;
use reqwest::Url;

/// A run that shares this many consecutive characters with the URL is masked. A shorter one must occur in it whole.
const SHARED_CHARS: usize = 8;

/// Where Google Chat and Teams, Discord, and ntfy put the explanation in their JSON.
const MESSAGE_POINTERS: [&str; 3] = ["/error/message", "/message", "/error"];

/// Returns the explanation in the response. It is empty if there is none, or only a web page.
pub(super) fn explanation(response: &ApiResponse, url: &Url) -> String {
    let text = match response.json() {
        Some(json) => {
            let message = MESSAGE_POINTERS.iter().find_map(|pointer| json.pointer(pointer)?.as_str());
            message.map_or_else(|| json.to_string(), str::to_owned)
        }
        None if response.is_web_page() => String::new(),
        None => String::from_utf8_lossy(response.bytes()).into_owned(),
    };
    let secrets = secrets(url);
    let mut masked = String::new();
    for piece in decode(text.trim()).split_inclusive(is_separator) {
        let run = piece.trim_end_matches(is_separator);
        masked.push_str(if is_secret(run, &secrets) { "***" } else { run });
        masked.push_str(&piece[run.len()..]);
    }
    masked
}

/// The URL's parts in lowercase, and its login as the request's header has it. The names of parameters are left out,
/// since errors need words such as "key" and "token".
fn secrets(url: &Url) -> String {
    let login = decode(&format!("{}:{}", url.username(), url.password().unwrap_or_default()));
    let host = url.host_str().unwrap_or_default().to_owned();
    let mut parts = vec![STANDARD.encode(&login), login, host, decode(url.path())];
    for (name, value) in url.query_pairs() {
        parts.push(String::from(if value.is_empty() { name } else { value }));
    }
    parts.join(" ").to_lowercase()
}

fn is_secret(run: &str, secrets: &str) -> bool {
    let run = run.to_lowercase();
    let is_whole_part = !run.is_empty() && secrets.split(is_separator).any(|part| part == run);
    let is_shared = |window: &[u8]| secrets.as_bytes().windows(SHARED_CHARS).any(|secret| secret == window);
    is_whole_part || run.as_bytes().windows(SHARED_CHARS).any(is_shared)
}

fn is_separator(character: char) -> bool {
    !character.is_alphanumeric()
}

fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_explanation_is_kept_without_any_part_of_the_url() {
        let url = Url::parse("https://bot:pa55@chat.example/ops/Zx81kQ77mmPw?token=s3%2Fcr3t&b4re").unwrap();
        for (body, expected) in [
            (r#"{"message": "Invalid Webhook Token", "code": 50027}"#, "Invalid Webhook Token"),
            (r#"{"error": {"code": 400, "message": "Unknown name \"test\""}}"#, "Unknown name \"test\""),
            (r#"{"code": 40301, "error": "forbidden"}"#, "forbidden"),
            (r#"{"path": "\u002fops\/Zx81kQ77mmPw"}"#, r#"{"path":"/***/***"}"#),
            ("Cannot POST /ops/Zx81kQ77mmPw?token=s3%2Fcr3t&b4re\n", "Cannot POST /***/***?token=***/***&***"),
            ("no %2Fops%2Fzx81kq77m... at chat.example", "no /***/***... at ***.***"),
            ("bot:pa55 (Basic Ym90OnBhNTU=)", "***:*** (Basic ***=)"),
            ("<html>/ops</html>", ""),
        ] {
            assert_eq!(explanation(&ApiResponse::example(400, &[], body), &url), expected);
        }
    }
}
