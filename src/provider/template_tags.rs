//! Keeps a provider from evaluating users' text as a template. `{{`, `{%` and `{#` open a tag in Django's template
//! language, which Brevo's follows.
//!
//! Brevo documents a `verbatim` tag. It is not used, since the reader would see it wherever Brevo evaluates nothing.

/// Whether the text opens a tag.
pub(super) fn has_tag(text: &str) -> bool {
    tag_starts(text).next().is_some()
}

/// Puts a space between the two characters that open a tag.
pub(super) fn split_tags(text: &str) -> String {
    replace_opening_braces(text, "{ ")
}

/// Returns HTML that looks the same, but opens no tag. A style sheet has no character references, so it gets spaces.
pub(super) fn escape_in_html(html: &str) -> String {
    let lowercase = html.to_ascii_lowercase();
    let find = |text: &str, from: usize| lowercase[from..].find(text).map_or(html.len(), |index| from + index);
    let mut escaped = String::with_capacity(html.len());
    let mut start = 0;
    while start < html.len() {
        let style_start = find("<style", start);
        let style_end = find("</style", style_start);
        escaped += &replace_opening_braces(&html[start..style_start], "&#123;");
        escaped += &split_tags(&html[style_start..style_end]);
        start = style_end;
    }
    escaped
}

fn replace_opening_braces(text: &str, replacement: &str) -> String {
    let mut replaced = String::with_capacity(text.len());
    let mut start = 0;
    for index in tag_starts(text) {
        replaced += &text[start..index];
        replaced += replacement;
        start = index + 1;
    }
    replaced + &text[start..]
}

/// The byte offsets of the braces that open a tag.
fn tag_starts(text: &str) -> impl Iterator<Item = usize> {
    let braces = text.match_indices('{').map(|(index, _)| index);
    braces.filter(move |index| text[index + 1..].starts_with(['{', '%', '#']))
}
