//! An outgoing HTTP request, and a function that builds its URL.

use reqwest::{
    Method, Url,
    header::{CONTENT_TYPE, HeaderMap, HeaderValue},
};

use super::body::{Piece, RequestBody};

/// A request to a provider. Credentials that differ for each request, such as a signature, are added later.
#[derive(Clone, Debug)]
pub struct Request {
    pub method: Method,
    pub url: Url,
    pub headers: HeaderMap,
    pub body: RequestBody,
    /// The size in bytes that is compared with the provider's size limit (`Capabilities::max_bytes`). It is the length
    /// of the body, unless the adapter sets it to that of the MIME message inside the body.
    pub size: u64,
}

impl Request {
    /// Creates a POST request whose `size` is the length of the whole body.
    pub fn post(url: Url, headers: HeaderMap, body: RequestBody) -> Self {
        let size = body.remaining();
        Self { method: Method::POST, url, headers, body, size }
    }

    /// A POST of URL-encoded fields.
    pub(crate) fn post_form(url: Url, fields: String) -> Self {
        let form = HeaderValue::from_static("application/x-www-form-urlencoded");
        let body = RequestBody::new(vec![Piece::Plain(fields.into())]);
        Self::post(url, HeaderMap::from_iter([(CONTENT_TYPE, form)]), body)
    }

    pub fn get(url: Url, headers: HeaderMap) -> Self {
        Self { method: Method::GET, ..Self::post(url, headers, RequestBody::new(Vec::new())) }
    }
}

/// Appends segments to the path of a URL; each is escaped.
pub fn append_path(base: &Url, path: &[&str]) -> Url {
    let mut url = base.clone();
    if let Ok(mut segments) = url.path_segments_mut() {
        segments.pop_if_empty().extend(path);
    }
    url
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outbound::parse_url;

    #[test]
    fn path_segments_are_escaped_and_appended_to_the_base_url() {
        for (base, path, expected) in [
            ("https://api.example", &["v3", "mail"][..], "https://api.example/v3/mail"),
            ("https://api.example/", &["v3"], "https://api.example/v3"),
            ("https://gw.example/mail/", &["v3"], "https://gw.example/mail/v3"),
            (
                "https://api.example",
                &["v3", "a/../b?c#d", "messages"],
                "https://api.example/v3/a%2F..%2Fb%3Fc%23d/messages",
            ),
        ] {
            let base = parse_url(base).expect("a URL");
            assert_eq!(append_path(&base, path).as_str(), expected);
        }
    }
}
