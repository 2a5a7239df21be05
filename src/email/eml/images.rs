//! Finds the images that the HTML of an email shows, by their Content-ID (RFC 2392) or their Content-Location
//! (RFC 2557).

use std::collections::HashMap;

use mail_parser::{Message, MessagePartId, MimeHeaders as _};
use percent_encoding::percent_decode_str;
use url::Url;

use crate::message::{html_urls::refer_to_ids, is_content_id};

/// Rewrites image URLs in the HTML as valid `cid:` URLs, and returns the Content-ID of each part that they refer to.
/// Two kinds of URL are rewritten: the Content-Location of a part, as in saved web pages, and a `cid:` URL whose
/// Content-ID Postrider would refuse.
pub(super) fn refer_by_id(html: &mut String, message: &Message<'_>) -> HashMap<MessagePartId, String> {
    let base = base_url(message);
    let mut locations = Vec::new();
    for (&id, part) in message.attachments.iter().filter_map(|id| Some((id, message.part(*id)?))) {
        let refused_id = part.content_id().filter(|id| !is_content_id(id)).map(|id| format!("cid:{id}"));
        let urls = part.content_location().map(str::to_owned).into_iter().chain(refused_id);
        locations.extend(urls.filter_map(|url| Some((resolve(&base, &url)?, id))));
    }
    let mut ids = HashMap::new();
    if locations.is_empty() {
        return ids;
    }
    refer_to_ids(html, |url| {
        let url = resolve(&base, url)?;
        let (_, part) = locations.iter().find(|(location, _)| *location == url)?;
        Some(ids.entry(*part).or_insert_with(|| valid_content_id(message, *part)).clone())
    });
    ids
}

/// Resolves `url` against `base`. The result is percent-decoded, since programs differ in which characters they encode.
fn resolve(base: &Url, url: &str) -> Option<String> {
    let absolute = base.join(url).ok()?;
    Some(percent_decode_str(absolute.as_str()).decode_utf8_lossy().into_owned())
}

/// The Content-ID of a part if it is valid, else a generated one.
fn valid_content_id(message: &Message<'_>, part: MessagePartId) -> String {
    match message.part(part).and_then(|part| part.content_id()) {
        Some(id) if is_content_id(id) => id.to_owned(),
        _ => format!("part{part}@postrider"),
    }
}

/// The base for relative URLs: the Content-Location of the HTML or of the whole email, else `thismessage:/`, the
/// default of RFC 2557.
fn base_url(message: &Message<'_>) -> Url {
    // Part 0 is the whole email.
    let parts = message.html_body.iter().chain([&0]).filter_map(|part| message.part(*part));
    let mut locations = parts.filter_map(|part| Url::parse(part.content_location()?).ok());
    locations.next().unwrap_or_else(|| Url::parse("thismessage:/").expect("it is a URL"))
}

#[cfg(test)]
mod tests {
    use mail_parser::MessageParser;

    use super::*;

    /// Builds an email with these images and runs `refer_by_id`. Returns the rewritten HTML and the Content-IDs.
    fn rewrite_images(page: &str, html: &str, images: &[&str]) -> (String, Vec<String>) {
        let images = images.iter().map(|headers| format!("--x\r\nContent-Type: image/png\r\n{headers}\r\n\r\npng\r\n"));
        let email = format!(
            "From: a@b.example\r\nContent-Type: multipart/related; boundary=x\r\n\r\n\
             --x\r\nContent-Type: text/html\r\n{page}\r\n<html>\r\n{}--x--\r\n",
            images.collect::<String>()
        );
        let message = MessageParser::new().parse(&email).expect("an email");
        let mut html = html.to_owned();
        let ids = refer_by_id(&mut html, &message);
        let ids = message.attachments.iter().filter_map(|part| ids.get(part).cloned());
        (html, ids.collect())
    }

    #[test]
    fn an_image_is_found_by_its_location() {
        let page = "Content-Location: file:///C:/letter.htm\r\n";
        for (page, html, url, location) in [
            ("", "<img src=\"URL\">", "image001.png", "image001.png"),
            ("", "<IMG SRC = URL>", "image%201.png", "image 1.png"),
            ("", "<td background='URL'>", "http://a.example/?a&amp;b", "http://a.example/?a&b"),
            ("", "<p style=\"background:url(&quot;URL&quot;)\">", "a.png", "a.png"),
            ("", "<style>p { background: url( URL ) }</style>", "a.png", "a.png"),
            (page, "<img src=\"URL\">", "files/a.png", "file:///C:/files/a.png"),
            (page, "<img src=\"URL\">", "file:///C:/a.png", "a.png"),
        ] {
            let found = rewrite_images(page, &html.replace("URL", url), &[&format!("Content-Location: {location}")]);
            assert_eq!(found, (html.replace("URL", "cid:part2@postrider"), vec!["part2@postrider".to_owned()]));
        }
        let (html, ids) = rewrite_images(
            "",
            "<img src=a.png><img src=b.png><img src=a.png>",
            &["Content-Location: a.png\r\nContent-ID: <a@b>", "Content-Location: b.png"],
        );
        assert_eq!(html, "<img src=cid:a@b><img src=cid:part3@postrider><img src=cid:a@b>");
        assert_eq!(ids, ["a@b", "part3@postrider"]);
    }

    #[test]
    fn other_urls_stay_as_they_are() {
        for html in
            ["<a href=\"a.png\">a.png</a>", "<img src=\"b.png\">", "<img src=\"cid:a.png\">", "<img src=\"a.png"]
        {
            let (found, ids) = rewrite_images("", html, &["Content-Location: a.png"]);
            assert_eq!((found.as_str(), ids.len()), (html, 0));
        }
    }
}
