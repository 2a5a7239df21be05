//! Tells text from binary files, and recognizes text formats by their beginning.
//!
//! The first line must have the format's exact syntax; prose that mentions the format does not match. A script can
//! begin in any way, so one with a harmless file name may go undetected. The file's extension and declared type, which
//! can make a script run, are checked separately.

use std::borrow::Cow;

use super::markup;

/// The formats that are always recognized by their beginning. The only scripts among them are those with a `#!` line.
pub(super) const RECOGNIZED_TYPES: [&str; 12] = [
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

/// Statements that identify a format, in lower case. A text matches if it begins with the whole statement.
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
const PREFIXES: [(&str, &str); 18] = [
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

/// Decodes a text file; `None` for a binary file, which is one with control characters that text does not use. UTF-16
/// is recognized. Everything else is read as UTF-8, with invalid bytes replaced, so the ASCII in a charset such as
/// Latin-1 stays readable.
pub(super) fn read(content: &[u8]) -> Option<Cow<'_, str>> {
    // DOS ended files with the character 1A, and some programs still do; others pad records with zeros.
    let end = content.iter().rposition(|byte| !matches!(byte, 0 | 0x1a)).map_or(0, |last| last + 1);
    let is_only_padding = end == 0 && !content.is_empty();

    match content {
        [0xff, 0xfe, units @ ..] => read_utf16(units, u16::from_le_bytes),
        [0xfe, 0xff, units @ ..] => read_utf16(units, u16::from_be_bytes),
        // UTF-16 without a byte-order mark is recognized if it begins with an ASCII character.
        [first, 0, _, ..] if *first != 0 => read_utf16(content, u16::from_le_bytes),
        _ if is_only_padding => None,
        _ if has_binary_bytes(&content[..end]) => None,
        _ => Some(String::from_utf8_lossy(&content[..end])),
    }
}

fn has_binary_bytes(content: &[u8]) -> bool {
    content.iter().any(|byte| byte.is_ascii_control() && !is_text_control(char::from(*byte)))
}

fn read_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Option<Cow<'_, str>> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let text: String = char::decode_utf16(pairs.iter().map(|pair| unit(*pair))).collect::<Result<_, _>>().ok()?;
    let is_text = rest.is_empty() && !text.chars().any(|c| c.is_control() && !is_text_control(c));
    is_text.then_some(Cow::Owned(text))
}

/// The control characters used in text: tab, line breaks, vertical tab (a line break in a cell or paragraph), form
/// feed, and escape (coloured logs).
fn is_text_control(c: char) -> bool {
    matches!(c, '\t' | '\n' | '\r' | '\x0b' | '\x0c' | '\x1b')
}

/// The media type of a text, if it is recognized.
pub(super) fn detect(text: &str) -> Option<&'static str> {
    let text = text.trim_prefix('\u{feff}');
    if text.strip_prefix("#!").is_some_and(|interpreter| interpreter.trim_start_matches([' ', '\t']).starts_with('/')) {
        return Some("text/x-shellscript");
    }
    let text = text.trim_start();
    for (statement, media) in STATEMENTS {
        if strip_prefix_ignore_case(text, statement).is_some_and(ends_statement) {
            return Some(media);
        }
    }
    for (prefix, media) in PREFIXES {
        if strip_prefix_ignore_case(text, prefix).is_some() {
            return Some(media);
        }
    }
    if text.starts_with('<')
        && let Some(media) = markup::detect(text)
    {
        return Some(media);
    }
    is_javascript(text).then_some("text/javascript")
}

fn strip_prefix_ignore_case<'a>(text: &'a str, prefix: &str) -> Option<&'a str> {
    let (start, rest) = text.split_at_checked(prefix.len())?;
    start.eq_ignore_ascii_case(prefix).then_some(rest)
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
    is_assignment(line) || is_function(line)
}

fn is_assignment(line: &str) -> bool {
    let rest = strip_keyword(line, &["var ", "let ", "const "]);
    let Some((name, value)) = rest.and_then(|rest| rest.split_once('=')) else { return false };
    // Mathematical texts also begin with "let x = 3".
    let is_code = value.ends_with([';', '{', '(', '[']) || value.trim_start().starts_with("require(");
    is_code && has_only_name_characters(name) && !name.trim().is_empty()
}

fn is_function(line: &str) -> bool {
    let rest = strip_keyword(line, &["function ", "async function ", "(function", "!function"]);
    let Some((name, rest)) = rest.and_then(|rest| rest.split_once('(')) else { return false };
    has_only_name_characters(name) && rest.contains('{') && rest.ends_with(['{', '}', ')', ';', ','])
}

fn strip_keyword<'a>(line: &'a str, keywords: &[&str]) -> Option<&'a str> {
    keywords.iter().find_map(|keyword| line.strip_prefix(keyword))
}

fn has_only_name_characters(name: &str) -> bool {
    name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '$' | ' '))
}
