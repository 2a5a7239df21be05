//! Finds the images that the HTML of an email shows, by their Content-ID (RFC 2392) or their Content-Location
//! (RFC 2557).

use std::collections::HashMap;

use percent_encoding::percent_decode_str;
use url::Url;

use super::structure::Part;
use crate::message::{bare_content_id, html_urls::refer_to_ids, is_content_id};

/// Rewrites image URLs in the HTML as valid `cid:` URLs, and returns the Content-ID of each part that they refer to.
/// Two kinds of URL are rewritten: the Content-Location of a part, as in saved web pages, and a `cid:` URL whose
/// Content-ID Postrider would refuse.
pub(super) fn refer_by_id(html: &mut String, parts: &[Part], html_parts: &[usize]) -> HashMap<usize, String> {
    let base = base_url(parts, html_parts);
    let mut locations = Vec::new();
    for (index, Part { headers, .. }) in parts.iter().enumerate().filter(|(_, part)| part.is_file()) {
        let ids = headers.content_id.iter().flat_map(|id| [id.as_str(), bare_content_id(id)]);
        let refused_ids = ids.filter(|id| !is_content_id(id)).map(|id| format!("cid:{id}"));
        let urls = headers.location.clone().into_iter().chain(refused_ids);
        locations.extend(urls.filter_map(|url| Some((resolve(&base, &url)?, index))));
    }
    let mut ids = HashMap::new();
    if locations.is_empty() {
        return ids;
    }
    refer_to_ids(html, |url| {
        let url = resolve(&base, url)?;
        let &(_, index) = locations.iter().find(|(location, _)| *location == url)?;
        Some(ids.entry(index).or_insert_with(|| valid_content_id(&parts[index], index)).clone())
    });
    ids
}

/// Resolves `url` against `base`. The result is percent-decoded, since programs differ in which characters they encode.
fn resolve(base: &Url, url: &str) -> Option<String> {
    let absolute = base.join(url).ok()?;
    Some(percent_decode_str(absolute.as_str()).decode_utf8_lossy().into_owned())
}

/// The Content-ID of a part if it is valid, else a generated one.
fn valid_content_id(part: &Part, index: usize) -> String {
    match part.headers.content_id.as_deref().map(bare_content_id) {
        Some(id) if !id.is_empty() && is_content_id(id) => id.to_owned(),
        _ => format!("part{index}@postrider"),
    }
}

/// The base for relative URLs: the Content-Location of the HTML or of the whole email, else `thismessage:/`, the
/// default of RFC 2557.
fn base_url(parts: &[Part], html_parts: &[usize]) -> Url {
    // Part 0 is the whole email.
    let parts = html_parts.iter().chain([&0]).filter_map(|index| parts.get(*index));
    let mut locations = parts.filter_map(|part| Url::parse(part.headers.location.as_deref()?).ok());
    locations.next().unwrap_or_else(|| Url::parse("thismessage:/").expect("it is a URL"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::eml::structure::Reader;

    /// Builds an email with these images and runs `refer_by_id`. Returns the rewritten HTML and the Content-IDs.
    fn rewrite_images(page: &str, html: &str, images: &[&str]) -> (String, Vec<String>) {
        let images = images.iter().map(|headers| format!("--x\r\nContent-Type: image/png\r\n{headers}\r\n\r\npng\r\n"));
        let email = format!(
            "From: a@b.example\r\nContent-Type: multipart/related; boundary=x\r\n\r\n\
             --x\r\nContent-Type: text/html\r\n{page}\r\n<html>\r\n{}--x--\r\n",
            images.collect::<String>()
        );
        let parts = Reader::new().read(&email.into()).expect("an email");
        let mut html = html.to_owned();
        let ids = refer_by_id(&mut html, &parts, &[1]);
        let ids = (0..parts.len()).filter_map(|index| ids.get(&index).cloned());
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
