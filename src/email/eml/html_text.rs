//! Derives a plain text from HTML.

use std::mem;

use html5gum::{StartTag, Token, naive_next_state};

use crate::message::html_tokens::tokenize;

/// The elements that get lines of their own.
#[rustfmt::skip]
const BLOCK_ELEMENTS: [&str; 44] = [
    "address", "article", "aside", "blockquote", "caption", "center", "dd", "details", "dialog", "dir", "div", "dl",
    "dt", "fieldset", "figcaption", "figure", "footer", "form", "h1", "h2", "h3", "h4", "h5", "h6", "header", "hgroup",
    "hr", "legend", "li", "listing", "main", "menu", "nav", "ol", "p", "plaintext", "pre", "search", "section",
    "summary", "table", "tr", "ul", "xmp",
];

/// The elements whose content is not shown.
const HIDDEN_ELEMENTS: [&str; 4] = ["script", "style", "title", "xml"];

/// What stands between two table cells that have text on the same line.
const CELL_SEPARATOR: &str = " | ";

/// A cell with only one of these separates its neighbours by itself. A dash does not, since it can stand for an amount.
const SEPARATING_MARKS: [&str; 3] = ["|", "•", "·"];

/// The invisible characters with which templates pad the preview of an email. Within a word or an emoji, they join or
/// separate its parts.
const ZERO_WIDTH: [char; 7] = ['\u{ad}', '\u{34f}', '\u{200b}', '\u{200c}', '\u{200d}', '\u{2060}', '\u{feff}'];

/// This many of them without a visible character in between are padding.
const MIN_PADDING: usize = 4;

/// The text that HTML shows, with the URL of each link after it.
pub fn to_text(html: &str) -> String {
    let mut writer = TextWriter::default();
    let mut hidden_element = None;
    let mut tokens = tokenize(html);
    while let Some(Ok(token)) = tokens.next() {
        match token {
            // The end of the head also ends a title that is not closed.
            Token::EndTag(tag) if hidden_element.as_ref() == Some(&tag.name) || tag.name == b"head" => {
                hidden_element = None;
            }
            _ if hidden_element.is_some() => {}
            Token::String(shown) => writer.add(&String::from_utf8_lossy(&shown)),
            Token::StartTag(tag) if is_hidden(&tag.name) && !tag.self_closing => {
                if let Some(state) = naive_next_state(&tag.name).filter(|_| tag.name != b"title") {
                    tokens.set_state(state);
                }
                hidden_element = Some(tag.name);
            }
            Token::StartTag(tag) => writer.start_tag(&tag),
            Token::EndTag(tag) => writer.end_tag(&tag.name),
            _ => {}
        }
    }
    writer.finish()
}

#[derive(Default)]
struct TextWriter {
    /// The finished lines, and the finished cells of the current line.
    text: String,
    /// What has been read since the current line or table cell began, with the white space of the HTML.
    pending: String,
    /// Whether a browser would show the current line. It may still look empty, as with `&nbsp;`.
    is_line_begun: bool,
    is_preformatted: bool,
    /// Whether the last finished cell is one of the [`SEPARATING_MARKS`].
    follows_mark: bool,
    /// The URL of the open link, or nothing.
    link: String,
}

impl TextWriter {
    fn add(&mut self, shown: &str) {
        self.is_line_begun |= !shown.trim_ascii().is_empty();
        self.pending.push_str(shown);
    }

    fn start_tag(&mut self, tag: &StartTag<()>) {
        match tag.name.as_slice() {
            b"a" => self.link = absolute_url(tag).unwrap_or_default(),
            b"td" | b"th" => self.write_pending(),
            b"br" | b"p" => self.break_line(),
            name if is_block(name) => self.end_line(),
            _ => {}
        }
        self.is_preformatted |= tag.name == b"pre";
    }

    fn end_tag(&mut self, name: &[u8]) {
        match name {
            b"a" => self.end_link(),
            b"br" => self.break_line(),
            name if is_block(name) => self.end_line(),
            _ => {}
        }
        self.is_preformatted &= name != b"pre";
    }

    fn end_link(&mut self) {
        let link = mem::take(&mut self.link);
        if !self.pending.ends_with(link.trim_start_matches("mailto:")) {
            self.add(&format!(" <{link}>"));
        }
    }

    fn end_line(&mut self) {
        if self.is_line_begun {
            self.break_line();
        }
        self.pending.clear();
    }

    /// Ends the line even if it is empty, but writes at most one empty line in a row.
    fn break_line(&mut self) {
        self.write_pending();
        if !self.text.is_empty() && !self.text.ends_with("\n\n") {
            self.text.push('\n');
        }
        self.is_line_begun = false;
    }

    /// Moves `pending` to the text, unless it shows nothing, as the cells that only lay out an email do.
    fn write_pending(&mut self) {
        let pending = mem::take(&mut self.pending);
        if pending.chars().all(is_blank) {
            return;
        }
        let is_mark = SEPARATING_MARKS.contains(&pending.trim());
        if !self.text.is_empty() && !self.text.ends_with('\n') {
            self.text.push_str(if self.follows_mark || is_mark { " " } else { CELL_SEPARATOR });
        }
        self.follows_mark = is_mark;
        let shown = without_padding(&pending);
        if self.is_preformatted {
            return self.text.push_str(&shown.trim_start_matches('\n').trim_end().replace('\u{a0}', " "));
        }
        for (index, word) in shown.split_whitespace().enumerate() {
            if index > 0 {
                self.text.push(' ');
            }
            self.text.push_str(word);
        }
    }

    fn finish(mut self) -> String {
        self.write_pending();
        self.text.truncate(self.text.trim_end().len());
        self.text
    }
}

fn is_hidden(name: &[u8]) -> bool {
    HIDDEN_ELEMENTS.iter().any(|element| element.as_bytes() == name)
}

fn is_block(name: &[u8]) -> bool {
    BLOCK_ELEMENTS.iter().any(|element| element.as_bytes() == name)
}

fn absolute_url(link: &StartTag<()>) -> Option<String> {
    let url = String::from_utf8_lossy(link.attributes.get(b"href".as_slice())?);
    url.contains(':').then(|| url.replace(['\r', '\n'], " "))
}

/// Whether a character shows nothing. Padding also has the left-to-right and right-to-left marks.
fn is_blank(c: char) -> bool {
    c.is_whitespace() || ZERO_WIDTH.contains(&c) || matches!(c, '\u{200e}' | '\u{200f}')
}

/// Leaves only the white space of each run of blank characters that is padding.
fn without_padding(mut text: &str) -> String {
    let mut kept = String::with_capacity(text.len());
    while !text.is_empty() {
        let (blanks, rest) = text.split_at(text.find(|c| !is_blank(c)).unwrap_or(text.len()));
        let (word, rest) = rest.split_at(rest.find(is_blank).unwrap_or(rest.len()));
        let is_padding = blanks.matches(ZERO_WIDTH).count() >= MIN_PADDING;
        kept.extend(blanks.chars().filter(|c| !is_padding || c.is_whitespace()));
        kept.push_str(word);
        text = rest;
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn html_is_converted_to_the_text_that_it_shows() {
        for (html, expected) in [
            ("<html><head><title>x</title></head><body><br>Kind regards</body></html>", "Kind regards"),
            ("<p><b>Note:</b> a &lt; b &amp;\n c</p>\n<p>Bye</P>", "Note: a < b & c\n\nBye"),
            ("Hello<div>Ada</div>\n <div>Bob<br/></div><!-- <p>no</p> -->", "Hello\nAda\nBob"),
            ("<p>Orders < 50 EUR: we <3 you.</p>", "Orders < 50 EUR: we <3 you."),
            ("<a title=\"a > b\" href=\"https://a.example\">Pay</a>", "Pay <https://a.example>"),
            // Mail clients also read the rest as the value of the attribute.
            ("Hi<p class=\"x>Hello</p>", "Hi"),
            ("<head><title>Reset</head><body>Your code", "Your code"),
            ("<title/><script>if (a<b) {}</script><xml><o:dpi>96</o:dpi></xml>Hello", "Hello"),
            ("<tr><td>Total</td><td>40&nbsp;EUR</td></tr><style type=x>p {}</style>", "Total | 40 EUR"),
            ("<a class=x href=\"https://a.example/?b&amp;c\">Pay</a> now", "Pay <https://a.example/?b&c> now"),
            ("<a href='mailto:a@b.example'>a@b.example</a> <a name=x>here</a>", "a@b.example here"),
        ] {
            assert_eq!(to_text(html), expected, "{html}");
        }
    }

    #[test]
    fn every_block_element_ends_a_line() {
        let elements = "address article aside caption center dd details dl dt fieldset figcaption figure footer form h5 \
                        h6 header legend main nav pre section summary";
        for name in elements.split(' ') {
            assert_eq!(to_text(&format!("a<{name}>b</{name}>c")), "a\nb\nc", "{name}");
        }
        for (html, expected) in [
            ("<code>ab12-cd34</code><hr>Shop", "ab12-cd34\nShop"),
            ("<a href=https://a.example/1>https://a.example/1</a><hr/>Shop", "https://a.example/1\nShop"),
            ("a</br>b", "a\nb"),
            ("a<br><br><br>b<div>&nbsp;</div>c", "a\n\nb\n\nc"),
            ("<b>a</b><span>b</span>", "ab"),
        ] {
            assert_eq!(to_text(html), expected, "{html}");
        }
    }

    #[test]
    fn preformatted_text_keeps_its_lines_and_its_spaces() {
        for (html, expected) in [
            ("Codes:<pre>\r\n1111\r\n2222\r\n</pre>Keep\n  them.", "Codes:\n1111\n2222\nKeep them."),
            ("<pre>a&nbsp;=&nbsp;1</pre>", "a = 1"),
            ("<pre>  Tea   <b>4</b>\n\n  Book 10<br>  Pen   1</pre>", "  Tea   4\n\n  Book 10\n  Pen   1"),
        ] {
            assert_eq!(to_text(html), expected, "{html}");
        }
    }

    #[test]
    fn only_cells_with_text_on_the_same_line_are_separated() {
        for (cells, expected) in [
            ("<td>Book 2</td> <td>3</td> <td>10.00</td>", "Book 2 | 3 | 10.00"),
            ("<th>Item<th>Price<tr><td>Tea<td>4", "Item | Price\nTea | 4"),
            ("<td>&nbsp;</td><td>Hello</td><td><img src=a.png></td><td>&zwnj;</td>", "Hello"),
            ("<td>Tea</td><td></td><td><b>4</b> EUR</td>", "Tea | 4 EUR"),
            ("<td>Privacy</td><td>|</td><td>Terms</td><td>·</td><td>Help</td>", "Privacy | Terms · Help"),
            ("<td>&nbsp;• </td><td>Tea</td><td>3</td><td>-</td><td>10.00</td>", "• Tea | 3 | - | 10.00"),
            ("<td><div>Left</div></td><td>Right<br></td><td>End</td>", "Left\nRight\nEnd"),
            ("<td>Logo</td><td><table><tr><td>Menu</td></tr></table></td>", "Logo\nMenu"),
        ] {
            assert_eq!(to_text(&format!("<table><tr>{cells}</tr></table>")), expected, "{cells}");
        }
    }

    #[test]
    fn the_invisible_padding_of_a_preview_is_left_out() {
        let react_email = "\u{a0}\u{200c}\u{200b}\u{200d}\u{200e}\u{200f}\u{feff}";
        for unit in [react_email, "&zwnj;&nbsp;", "&#847; ", "&#8199;&#65279;&#847; &shy;", "&#8203;"] {
            let padding = unit.repeat(100);
            let own_block = format!("<div>Your code<div>{padding}</div></div><p>Hello</p>");
            assert_eq!(to_text(&own_block), "Your code\n\nHello", "{unit}");
            assert_eq!(to_text(&format!("<div>Your code{padding}</div>Hello")), "Your code\nHello", "{unit}");
        }
    }

    #[test]
    fn invisible_characters_that_shape_a_text_stay() {
        for text in [
            "می\u{200c}خواهم",
            "👨\u{200d}👩\u{200d}👧\u{200d}👦 ❤\u{fe0f}\u{200d}🔥",
            "അവന്\u{200d} വന്നു",
            "\u{200f} Shop \u{200e}+49 30\u{200e} \u{2067}שלום\u{2069}\u{200f}",
        ] {
            assert_eq!(to_text(&format!("<p>{text}</p>")), text);
        }
    }
}
