//! Sanitizes the HTML of an email for its preview. It keeps only allowlisted elements and attributes, and disables
//! links and remote images.
//!
//! The preview's content security policy already blocks scripts and requests, including requests from style sheets. But
//! it does not block all connections: browsers connect in advance for links, frames and `<link rel=preconnect>`, which
//! would tell the sender that the email was read.
//!
//! This builds no DOM tree, because that can take quadratic time and memory. It serializes each token again, with all
//! text escaped, so a browser cannot find an element in the result that is not listed here.

use std::collections::HashMap;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use html5gum::{StartTag, Token, naive_next_state};
use maud::ToHtml as _;
use percent_encoding::percent_decode_str;
use postrider_email::message::{Attachment, html_tokens::tokenize};
use url::Url;

/// How much of the HTML is shown.
pub(crate) const MAX_HTML_BYTES: usize = 2 * 1024 * 1024;

/// The limit on the total bytes of embedded images. Each use counts, since an email can show one image many times.
const MAX_IMAGE_BYTES: usize = 8 * 1024 * 1024;

const ALLOWED_ELEMENTS: &str = "a abbr address article aside b bdi bdo big blockquote body br caption center cite code \
    col colgroup dd del div dl dt em figcaption figure font footer h1 h2 h3 h4 h5 h6 header hr html i img ins kbd \
    label li main mark nav ol p pre q rp rt ruby s section small span strike strong style sub sup table tbody td \
    template tfoot th thead tr tt u ul wbr";

const ALLOWED_ATTRIBUTES: &str = "align alt bgcolor border cellpadding cellspacing class color colspan dir face height \
    hidden id lang media nowrap role rowspan size span start style text valign width";

/// Elements whose text is not part of the email's body.
const HIDDEN_ELEMENTS: &str = "desc iframe noembed script textarea title";

/// The schemes of URLs that run a script or hold a document of their own.
const SCRIPT_SCHEMES: [&str; 4] = ["blob", "data", "javascript", "vbscript"];

/// The start of the document. It styles links, because their `href` is removed and browsers would show them as plain
/// text.
const DOCUMENT_START: &str =
    "<!doctype html><title>Email</title><style>a{color:#00e;text-decoration:underline}</style>";

/// What becomes of the links of an email.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Links {
    /// A link only shows its URL.
    Disabled,
    /// Links work, and so do images from the web. This is for the sandbox, whose emails are the developer's own.
    Enabled,
}

/// The document of the preview.
pub fn document(html: &str, attachments: &[Attachment], links: Links) -> String {
    let images = attachments.iter().filter_map(|file| Some((file.content_id.as_deref()?, file))).collect();
    let mut writer = Writer { output: DOCUMENT_START.to_owned(), images, image_bytes_left: MAX_IMAGE_BYTES, links };
    let mut tokens = tokenize(&html[..html.floor_char_boundary(MAX_HTML_BYTES)]);
    // The name of the last start tag; any end tag clears it. No stack is needed, because `style` and the
    // `HIDDEN_ELEMENTS` elements are expected to hold only text.
    let mut open_element = String::new();
    while let Some(Ok(token)) = tokens.next() {
        match token {
            // Treat a self-closing raw-text element as empty, as SVG does. Waiting for its end tag would hide the rest
            // of the email.
            Token::StartTag(tag) if tag.self_closing && naive_next_state(&tag.name).is_some() => {}
            Token::StartTag(tag) => {
                open_element = String::from_utf8_lossy(&tag.name).into_owned();
                // Email programs run no scripts, so they show the content of `noscript`.
                if let Some(state) = naive_next_state(&tag.name).filter(|_| open_element != "noscript") {
                    tokens.set_state(state);
                }
                writer.start_tag(&tag);
            }
            Token::EndTag(tag) => {
                open_element.clear();
                if let Some(name) = find_in(ALLOWED_ELEMENTS, &tag.name) {
                    writer.output.extend(["</", name, ">"]);
                }
            }
            // HTML entities are not decoded in a style sheet, so `<` is written as a CSS escape.
            Token::String(text) if open_element == "style" => {
                writer.output += &String::from_utf8_lossy(&text).replace("<!--", "").replace('<', "\\3c ");
            }
            Token::String(text) if find_in(HIDDEN_ELEMENTS, open_element.as_bytes()).is_none() => {
                writer.output += &String::from_utf8_lossy(&text).to_html().into_string();
            }
            _ => {}
        }
    }
    writer.output
}

/// Whether a text is an absolute URL that opens a page or an app, and runs no script.
pub fn is_link(text: &str) -> bool {
    Url::parse(text).is_ok_and(|url| !SCRIPT_SCHEMES.contains(&url.scheme()))
}

fn is_web_url(text: &str) -> bool {
    text.split_once("://")
        .is_some_and(|(scheme, _)| ["http", "https"].iter().any(|web| web.eq_ignore_ascii_case(scheme)))
}

fn find_in(list: &'static str, name: &[u8]) -> Option<&'static str> {
    list.split_ascii_whitespace().find(|entry| entry.as_bytes() == name)
}

struct Writer<'a> {
    output: String,
    /// The attachments, by content ID.
    images: HashMap<&'a str, &'a Attachment>,
    image_bytes_left: usize,
    links: Links,
}

impl Writer<'_> {
    fn start_tag(&mut self, tag: &StartTag<()>) {
        let Some(element) = find_in(ALLOWED_ELEMENTS, &tag.name) else { return };
        self.output.extend(["<", element]);
        for (name, value) in &tag.attributes {
            let value = String::from_utf8_lossy(value);
            let is_enabled = self.links == Links::Enabled;
            let attribute = match (element, name.as_slice()) {
                ("a", b"href") if is_enabled && is_link(&value) => Some(("href", value.into_owned())),
                ("a", b"href") => Some(("title", value.into_owned())),
                ("img", b"src") => self.image(value.trim()).map(|url| ("src", url)),
                (_, b"background") => self.image(value.trim()).map(|url| ("background", url)),
                _ => find_in(ALLOWED_ATTRIBUTES, name).map(|name| (name, value.into_owned())),
            };
            if let Some((name, value)) = attribute {
                self.output.extend([" ", name, "=\"", &value.to_html().into_string(), "\""]);
            }
        }
        self.output.push('>');
    }

    /// The URL from which an image is loaded, if it may be shown.
    fn image(&mut self, url: &str) -> Option<String> {
        if self.links == Links::Enabled && is_web_url(url) { Some(url.to_owned()) } else { self.embedded_image(url) }
    }

    /// The `data:` URL of an image that is part of the email.
    fn embedded_image(&mut self, url: &str) -> Option<String> {
        let (scheme, rest) = url.split_once(':').filter(|(_, rest)| !rest.is_empty())?;
        if !scheme.eq_ignore_ascii_case("cid") {
            return scheme.eq_ignore_ascii_case("data").then(|| url.to_owned());
        }
        let image =
            self.images.get(rest).or_else(|| self.images.get(&*percent_decode_str(rest).decode_utf8_lossy()))?;
        self.image_bytes_left = self.image_bytes_left.checked_sub(image.content_type.len() + image.content.len())?;
        Some(format!("data:{};base64,{}", image.content_type, STANDARD.encode(&image.content)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn logo(content: Vec<u8>) -> [Attachment; 1] {
        let (content_type, content_id) = ("image/png".to_owned(), Some("logo@shop".to_owned()));
        [Attachment { content_type, content_id, content: content.into(), filename: "logo.png".to_owned() }]
    }

    #[test]
    fn the_layout_stays_and_everything_that_loads_or_runs_is_removed() {
        for (html, expected) in [
            ("<TD Width=5 onclick=x()>a &amp; b &lt;i></td>", r#"<td width="5">a &amp; b &lt;i&gt;</td>"#),
            ("<a href='https://a.example/?\"' ping=x>go</a>", r#"<a title="https://a.example/?&quot;">go</a>"#),
            ("<img src=https://a.example/ srcset=x alt=Logo>", r#"<img alt="Logo">"#),
            ("<img src='CID:logo%40shop'><img src=cid:x>", r#"<img src="data:image/png;base64,AQID"><img>"#),
            ("<td background=https://a.example/><a href=myapp://a>", r#"<td><a title="myapp://a">"#),
            ("<td background=cid:logo@shop>", r#"<td background="data:image/png;base64,AQID">"#),
            ("<title>a</title><script>b('<p>')</script><iframe src=x>c</iframe>d", "d"),
            ("<link rel=preconnect href=x><meta http-equiv=refresh><base href=x><!-- <p> -->", ""),
            ("<style><!-- p > b { color: red } --></style>", "<style> p > b { color: red } --></style>"),
            ("<svg><style><img src=x></style></svg>", "<style>\\3c img src=x></style>"),
            ("<style><<!--/style><link></style>", "<style>\\3c /style>\\3c link></style>"),
            ("<svg><title/><style/><desc>a</desc></svg><p>b", "<p>b"),
            ("<noscript><b>a</b></noscript><template>b</template>", "<b>a</b><template>b</template>"),
            ("<xmp><link></xmp><p class='a", "&lt;link&gt;"),
        ] {
            assert_eq!(
                document(html, &logo(vec![1, 2, 3]), Links::Disabled).strip_prefix(DOCUMENT_START),
                Some(expected),
                "{html}"
            );
        }
    }

    #[test]
    fn enabled_links_open_pages_and_apps_but_run_no_script() {
        for (html, expected) in [
            ("<td background=https://a.example/a.png>", r#"<td background="https://a.example/a.png">"#),
            ("<td background=javascript:a()>", "<td>"),
            ("<a href=myapp://reset/1>", r#"<a href="myapp://reset/1">"#),
            ("<a href=mailto:a@b.example>", r#"<a href="mailto:a@b.example">"#),
            ("<a href=' Java\tScript:a()'>", "<a title=\" Java\tScript:a()\">"),
            ("<a href=data:text/html,a>", r#"<a title="data:text/html,a">"#),
            ("<a href=/empty>", r#"<a title="/empty">"#),
        ] {
            assert_eq!(document(html, &[], Links::Enabled).strip_prefix(DOCUMENT_START), Some(expected), "{html}");
        }
    }

    #[test]
    fn an_image_that_is_shown_many_times_is_embedded_up_to_the_limit() {
        let preview =
            document(&"<img src=cid:logo@shop>".repeat(1_000), &logo(vec![0; MAX_IMAGE_BYTES / 3]), Links::Disabled);
        assert_eq!((preview.matches("<img").count(), preview.matches("data:").count()), (1_000, 2));
    }
}
