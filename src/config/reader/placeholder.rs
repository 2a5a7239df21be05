//! Recognizes a variable or a template that nothing has replaced with its secret. Anybody can guess such a text.
//!
//! A random password may contain `$` and braces, so each form also needs a plausible name.

/// How shells, Compose, Kubernetes, CI systems and template engines enclose an expression.
const DELIMITERS: [(&str, &str); 6] =
    [("${{", "}}"), ("{{", "}}"), ("${", "}"), ("$(", ")"), ("#{", "}"), ("<%=", "%>")];

/// Forms that count only around a name in capitals. The last is one of our own variables without its `$`.
const BARE_FORMS: [(&str, &str); 7] =
    [("$env:", ""), ("$", ""), ("%", "%"), ("<", ">"), ("{", "}"), ("__", "__"), ("POSTRIDER_", "")];

pub(super) fn is_unexpanded(secret: &str) -> bool {
    let text = secret.trim().trim_matches(['"', '\'']);
    let mut enclosed = DELIMITERS.iter().filter_map(|(open, close)| text.strip_circumfix(open, close));
    let mut embedded = text.split("${").skip(1).filter_map(|rest| rest.split_once('}'));
    let bare = BARE_FORMS.iter().find_map(|(open, close)| text.strip_circumfix(open, close));
    enclosed.any(is_expression) || embedded.any(|(name, _)| is_variable(name)) || bare.is_some_and(is_variable)
}

/// Whether it begins with a whole name, as `KEY:-default`, `.Values.key | quote` and `secret(32)` do.
fn is_expression(text: &str) -> bool {
    let name = text.trim().split([' ', ':', '(', '[', '|']).next().unwrap_or_default();
    !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "_.-/".contains(c))
}

/// Whether it is written like `POSTMARK_TOKEN`.
fn is_variable(name: &str) -> bool {
    let has_words = name.contains('_') || ["KEY", "TOKEN", "SECRET", "PASSWORD"].iter().any(|end| name.ends_with(end));
    has_words && name.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_')
}
