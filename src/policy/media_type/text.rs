//! Tells text from binary files, and recognizes text formats by their beginning.
//!
//! Only a first line in the exact syntax of the format counts, not a sentence about it. This finds most renamed
//! scripts, but not all: scripts also run by their extension or declared type, which are checked too.

use std::borrow::Cow;

use super::markup;

/// The formats that are always recognized. Scripts are not among them, since they can begin in any way.
pub(super) const FORMS: [&str; 12] = [
    "application/pdf",
    "application/postscript",
    "application/rtf",
    "application/x-mso-xml",
    "application/x-url-shortcut",
    "application/xml",
    "image/svg+xml",
    "text/calendar",
    "text/html",
    "text/vcard",
    "text/x-ms-regedit",
    "text/x-shellscript",
];

/// First statements of a format, in lower case; nothing else may be on the line.
const STATEMENTS: [(&str, &str); 12] = [
    ("begin:vcalendar", "text/calendar"),
    ("begin:vcard", "text/vcard"),
    ("%!ps", "application/postscript"),
    ("[internetshortcut]", "application/x-url-shortcut"),
    ("[desktop entry]", "application/x-url-shortcut"),
    ("regedit4", "text/x-ms-regedit"),
    ("@echo off", "application/x-bat"),
    ("@echo on", "application/x-bat"),
    ("@setlocal", "application/x-bat"),
    ("on error resume next", "text/vbscript"),
    ("'use strict'", "text/javascript"),
    ("\"use strict\"", "text/javascript"),
];

/// Beginnings of a format, in lower case, that ordinary text never has.
const BEGINNINGS: [(&str, &str); 18] = [
    ("{\\rtf", "application/rtf"),
    ("%!ps-adobe", "application/postscript"),
    ("windows registry editor version 5", "text/x-ms-regedit"),
    ("@powershell ", "application/x-bat"),
    ("setlocal enable", "application/x-bat"),
    ("#requires -", "application/x-powershell"),
    ("param([", "application/x-powershell"),
    ("param($", "application/x-powershell"),
    ("param (\n", "application/x-powershell"),
    ("[cmdletbinding", "application/x-powershell"),
    ("set-strictmode -", "application/x-powershell"),
    ("$erroractionpreference", "application/x-powershell"),
    ("powershell -", "application/x-powershell"),
    ("powershell.exe -", "application/x-powershell"),
    ("invoke-expression $", "application/x-powershell"),
    ("#@~^", "text/vbscript"),
    ("<?php", "application/x-httpd-php"),
    ("<?=", "application/x-httpd-php"),
];

/// Decodes UTF-8, UTF-16, or any charset that extends ASCII without further control characters; `None` for a
/// binary file. Invalid characters are replaced.
pub(super) fn read(content: &[u8]) -> Option<Cow<'_, str>> {
    // DOS ended files with the character 1A, and some programs still do; others pad records with zeros.
    let end = content.iter().rposition(|byte| !matches!(byte, 0 | 0x1a)).map_or(0, |last| last + 1);
    match content {
        [0xff, 0xfe, units @ ..] => read_utf16(units, u16::from_le_bytes),
        [0xfe, 0xff, units @ ..] => read_utf16(units, u16::from_be_bytes),
        // UTF-16 without a byte-order mark is recognized if it begins with an ASCII character.
        [first, 0, _, ..] if *first != 0 => read_utf16(content, u16::from_le_bytes),
        _ if end == 0 && !content.is_empty() => None,
        _ if content[..end].iter().any(|b| b.is_ascii_control() && !is_layout(char::from(*b))) => None,
        _ => Some(String::from_utf8_lossy(&content[..end])),
    }
}

fn read_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Option<Cow<'_, str>> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let text: String = char::decode_utf16(pairs.iter().map(|pair| unit(*pair))).collect::<Result<_, _>>().ok()?;
    let is_text = rest.is_empty() && !text.chars().any(|c| c.is_control() && !is_layout(c));
    is_text.then_some(Cow::Owned(text))
}

/// The control characters used in text: tab, line breaks, vertical tab (a line break in a cell or paragraph), form
/// feed, and escape (coloured logs).
fn is_layout(c: char) -> bool {
    matches!(c, '\t' | '\n' | '\r' | '\x0b' | '\x0c' | '\x1b')
}

/// The media type of a text, if it is recognized.
pub(super) fn form(text: &str) -> Option<&'static str> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    if text.strip_prefix("#!").is_some_and(|interpreter| interpreter.trim_start_matches([' ', '\t']).starts_with('/')) {
        return Some("text/x-shellscript");
    }
    let text = text.trim_start();
    let behind = |beginning: &str| {
        let (start, rest) = text.split_at_checked(beginning.len())?;
        start.eq_ignore_ascii_case(beginning).then_some(rest)
    };
    let is_statement = |(statement, _): &&(&str, &str)| behind(statement).is_some_and(ends_statement);
    let is_beginning = |(beginning, _): &&(&str, &str)| behind(beginning).is_some();
    let found = STATEMENTS.iter().find(is_statement).or_else(|| BEGINNINGS.iter().find(is_beginning));
    let named = found.map(|(_, media)| *media);
    let marked = || text.starts_with('<').then(|| markup::form(text)).flatten();
    named.or_else(marked).or_else(|| is_javascript(text).then_some("text/javascript"))
}

/// Whether a statement ends here: at the end of the line, or at a character that begins a comment or the next
/// statement.
fn ends_statement(rest: &str) -> bool {
    let rest = rest.trim_start_matches([' ', '\t']);
    rest.is_empty() || rest.starts_with(['\r', '\n', ';', ':', '&', '|', '>', '\''])
}

/// Whether the first line is JavaScript: `const name = …;`, `function name(…) {`, `(function () {`.
fn is_javascript(text: &str) -> bool {
    let line = text.lines().next().unwrap_or_default().trim_end();
    let is_name = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '$' | ' '));
    let after = |keywords: &[&str]| keywords.iter().find_map(|keyword| line.strip_prefix(keyword));
    let assigned = after(&["var ", "let ", "const "]).and_then(|rest| rest.split_once('='));
    let declared =
        after(&["function ", "async function ", "(function", "!function"]).and_then(|rest| rest.split_once('('));
    // Mathematical texts also begin with "let x = 3".
    let is_statement =
        |value: &str| value.ends_with([';', '{', '(', '[']) || value.trim_start().starts_with("require(");
    let is_code = |rest: &str| rest.contains('{') && rest.ends_with(['{', '}', ')', ';', ',']);
    assigned.is_some_and(|(name, value)| is_name(name) && !name.trim().is_empty() && is_statement(value))
        || declared.is_some_and(|(name, rest)| is_name(name) && is_code(rest))
}
