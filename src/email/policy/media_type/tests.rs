//! Tests of type detection, and of which files are allowed under which name and type.

mod files;

use std::io::Write;

use flate2::{Compression, write::DeflateEncoder};
use postrider_config as config;
use rand::{RngExt, SeedableRng, rngs::StdRng};

use super::{AllowedTypes, DOCX, Detected, OCTET_STREAM, XLSX, check, detect, is_executable, program_extensions};
use crate::{message::MediaType, policy::tests::with_listed_types};

const DOCM: &str = "application/vnd.ms-word.document.macroenabled.12";
const EXE: &str = "application/vnd.microsoft.portable-executable";
const ODT: &str = "application/vnd.oasis.opendocument.text";
const TYPES: &str = "[Content_Types].xml";
const DOCX_TYPES: &str = r#"<Types><Override PartName="/word/document.xml" ContentType="application/vnd.openxmlformats-officedocument.wordprocessingml.document.main+xml"/></Types>"#;
const DOCM_TYPES: &str = r#"<Types><Override PartName="/word/document.xml" ContentType="application/vnd.ms-word.document.macroEnabled.main+xml"/></Types>"#;
const RENAMED_VBA: &str = r#"<Types><Override PartName="/word/document.xml" ContentType="application/vnd.openxmlformats-officedocument.wordprocessingml.document.main+xml"/><Override PartName="/word/x.bin" ContentType="application/vnd.ms-office.vbaProject"/></Types>"#;
const SPELLED_VBA: &str = r#"<Types><Override PartName="/word/document.xml" ContentType="application/vnd.openxmlformats-officedocument.wordprocessingml.document.main+xml"/><Override PartName="/word/x.bin" ContentType="application/vnd.ms-office.vba&#80;roject"/></Types>"#;

const UNUSED_VBA: &str = r#"<Types><Default Extension="bin" ContentType="application/vnd.ms-office.vbaProject"/><Override PartName="/word/document.xml" ContentType="application/vnd.openxmlformats-officedocument.wordprocessingml.document.main+xml"/></Types>"#;

/// Converts an archive to the ZIP64 form, as written by programs that do not know its size in advance.
fn with_zip64(archive: &[u8]) -> Vec<u8> {
    let (files, end) = archive.split_at(archive.len() - 22);
    let number = |at: usize| u64::from(u32::from_le_bytes(end[at..at + 4].try_into().expect("four bytes")));
    let (count, size, start) = (u64::from(end[10]), number(12), number(16));
    let numbers = [count, count, size, start].map(u64::to_le_bytes).concat();
    let record = [&b"PK\x06\x06"[..], &44_u64.to_le_bytes(), &[45, 0, 45, 0], &[0; 8], &numbers].concat();
    let locator = [&b"PK\x06\x07\0\0\0\0"[..], &(files.len() as u64).to_le_bytes(), &[1, 0, 0, 0]].concat();
    [files, &record, &locator, b"PK\x05\x06\0\0\0\0", &[0xff; 12], &[0, 0]].concat()
}

/// A zip file of these entries; every second one is compressed.
fn zip(entries: &[(&str, &str)]) -> Vec<u8> {
    let (mut file, mut directory) = (Vec::new(), Vec::new());
    for (index, (name, content)) in entries.iter().enumerate() {
        let (method, data) = if index % 2 == 0 { (0_u16, content.as_bytes().to_vec()) } else { (8, deflate(content)) };
        let offset = u32::try_from(file.len()).expect("is small");
        let size = u32::try_from(data.len()).expect("is small").to_le_bytes();
        let full = u32::try_from(content.len()).expect("is small").to_le_bytes();
        let name_len = u16::try_from(name.len()).expect("is small").to_le_bytes();
        let common = [&[20, 0, 0, 0][..], &method.to_le_bytes(), &[0; 8], &size, &full, &name_len, &[0, 0]].concat();
        file.extend([&b"PK\x03\x04"[..], &common[..], name.as_bytes(), &data].concat());
        directory.extend(
            [&b"PK\x01\x02"[..], &[20, 0], &common[..], &[0; 10], &offset.to_le_bytes(), name.as_bytes()].concat(),
        );
    }
    let count = u16::try_from(entries.len()).expect("is small").to_le_bytes();
    let (start, size) = (file.len() as u32, directory.len() as u32);
    let ends = [&start.to_le_bytes()[..], &[0, 0]].concat();
    file.extend([&directory[..], b"PK\x05\x06\0\0\0\0", &count, &count, &size.to_le_bytes(), &ends].concat());
    file
}

fn deflate(content: &str) -> Vec<u8> {
    let mut encoder = DeflateEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(content.as_bytes()).expect("memory takes all");
    encoder.finish().expect("memory takes all")
}

fn utf16(text: &str) -> Vec<u8> {
    [vec![0xff, 0xfe], text.encode_utf16().flat_map(u16::to_le_bytes).collect()].concat()
}

fn exe() -> Vec<u8> {
    [b"MZ\x90\0\x03\0\0\0\x04\0\0\0\xff\xff\0\0".as_slice(), &[0; 200]].concat()
}

#[test]
fn types_are_detected_from_content() {
    let known: [(&[u8], &str); 69] = [
        (b"%PDF-1.7\n%\xe2\xe3\xcf\xd3\n", "application/pdf"),
        (b"%PDF-1.4\nall ASCII", "application/pdf"),
        (b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR", "image/png"),
        (b"\xff\xd8\xff\xe0\0\x10JFIF\0", "image/jpeg"),
        (b"GIF89a\x01\0\x01\0\0\0\0", "image/gif"),
        (b"RIFF\x24\0\0\0WEBPVP8 \0", "image/webp"),
        (&exe(), EXE),
        (b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0\x02\0\x3e\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0", "application/x-executable"),
        (b"\xcf\xfa\xed\xfe\x07\0\0\x01\x03\0\0\0", "application/x-mach-binary"),
        (b"\xca\xfe\xba\xbe\0\0\0\x34", "application/java"),
        (b"\0asm\x01\0\0\0", "application/wasm"),
        (b"\x4c\0\0\0\x01\x14\x02\0\0\0\0\0\xc0\0\0\0", "application/x-ms-shortcut"),
        (b"#!/bin/sh\nrm -rf ~\n", "text/x-shellscript"),
        (b"\xef\xbb\xbf#!/usr/bin/env python3\n", "text/x-shellscript"),
        (b"@echo off\r\ndel *.*\r\n", "application/x-bat"),
        (b"  @ECHO OFF\r\n", "application/x-bat"),
        (b"param([string]$a)\n", "application/x-powershell"),
        (b"#Requires -Version 5\n", "application/x-powershell"),
        (&utf16("Invoke-Expression $x"), "application/x-powershell"),
        (b"On Error Resume Next\r\n", "text/vbscript"),
        (b"var shell = new ActiveXObject('WScript.Shell');", "text/javascript"),
        (b"const fs = require('fs')\n", "text/javascript"),
        (b"function run() { }", "text/javascript"),
        (b"(function () { })()", "text/javascript"),
        (b"<?php system($_GET[0]);", "application/x-httpd-php"),
        (b"<!DOCTYPE html><p>", "text/html"),
        (b"\r\n <script>alert(1)</script>", "text/html"),
        (b"<!-- hello --><html>", "text/html"),
        (&utf16("<html></html>"), "text/html"),
        (b"<?xml version=\"1.0\"?><r xmlns:h=\"http://www.w3.org/1999/xhtml\"><h:script/></r>", "text/html"),
        (b"<?xml version=\"1.0\"?>\n<svg xmlns=\"http://www.w3.org/2000/svg\"/>", "image/svg+xml"),
        (b"<svg onload=\"alert(1)\">", "image/svg+xml"),
        (b"\r\n%PDF-1.4\n", "application/pdf"),
        (b"<!-- a page -->hello", "text/html"),
        (b"<?xml version=\"1.0\"?><archive><header><date/></header></archive>", "application/xml"),
        (b"<Catalogue><Brand>a</Brand><Table/><Description/></Catalogue>\n", "application/xml"),
        (b"<!-- exported --><Invoice>http://www.w3.org/1999/xhtml &lt;script&gt;</Invoice>", "application/xml"),
        (b"<?xml version=\"1.0\"?><?xml-stylesheet type=\"text/xsl\" href=\"a.xsl\"?><Fattura/>", "application/xml"),
        (b"<Patient><div xmlns=\"http://www.w3.org/1999/xhtml\"><p>Ada</p></div></Patient>", "application/xml"),
        (b"<Patient><div xmlns=\"http://www.w3.org/1999/xhtm&#108;\"><p onclick=\"a()\"/></div></Patient>", "text/html"),
        (b"<r><a xmlns=\"http://www.w3.org/1999/xhtml\" href=\"Java&#9;Script:a()\"/></r>", "text/html"),
        (b"<?xml-stylesheet type=\"text/xsl\" href=\"DATA:text/xml,a\"?><r/>", "text/html"),
        (b"<?xml-stylesheet type=\"text/xsl\" href=\"&#100;ata:text/xml,a\"?><r/>", "text/html"),
        (b"<a:t xmlns:a=\"http://www.w3.org/1999/XSL/Transform\"/>", "text/html"),
        (b"<!DOCTYPE r [<!ENTITY x \"<script/>\">]><r>&x;</r>", "text/html"),
        (b"<?xml version=\"1.0\"?><r><broken>", "application/xml"),
        (b"<?xml version=\"1.0\"?><Invoice/>", "application/xml"),
        (b"<?xml version=\"1.0\"?><?mso-application progid=\"Word.Document\"?><w/>", "application/x-mso-xml"),
        (
            b"<?xml version=\"1.0\"?><?mso-application a?>\
              <document mimetype=\"application/vnd.oasis.opendocument.text\"/>",
            "application/x-mso-xml",
        ),
        (b"{\\rtf1 hello}", "application/rtf"),
        (b"<p>Hello</p>", "text/html"),
        (b"<a onclick=alert(1)>", "text/html"),
        (b"<b> <http://a/onclick=alert(1)?>", "text/html"),
        (b"<b> <http://a/?b=c< onclick=alert(1)>", "text/html"),
        (b"<b> <http://a/?b=\"c\"onclick=alert(1)>", "text/html"),
        (b"<body onload = 'a()'", "text/html"),
        (b"<Table><Row><Cell/></Row></Table>", "application/xml"),
        (b"<Table><Row onclick=\"a()\"/></Table>", "text/html"),
        (b"<title><Author>Ada</Author></title>", "application/xml"),
        (b"@echo off & del *.*", "application/x-bat"),
        (b"\"use strict\"; alert(1)", "text/javascript"),
        (b"#! /usr/bin/perl\nunlink;", "text/x-shellscript"),
        (b"%!PS-Adobe-3.0\n", "application/postscript"),
        (b"BEGIN:VCALENDAR\r\nVERSION:2.0\r\n", "text/calendar"),
        (b"BEGIN:VCARD\r\n", "text/vcard"),
        (b"[InternetShortcut]\r\nURL=file://a\r\n", "application/x-url-shortcut"),
        (&utf16("Windows Registry Editor Version 5.00\r\n"), "text/x-ms-regedit"),
        (b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1 anything", "application/x-ole-storage"),
        (
            b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1..._\0V\0B\0A\0_\0P\0R\0O\0J\0E\0C\0T\0...",
            "application/vnd.ms-office.vbaproject",
        ),
    ];
    for (content, media) in known {
        assert_eq!(detect(content), Detected::Known(media), "{}", content.escape_ascii());
    }
}

#[test]
fn text_is_distinguished_from_unknown_data() {
    let texts: [&[u8]; 41] = [
        b"Hello",
        b"a;b\r\n1;2\r\n",
        b"\xcf\xf0\xe8\xe2\xe5\xf2; 1251",
        "Привет".as_bytes(),
        &utf16("a\tb\r\n"),
        b"MZ-2000: a manual",
        b"let me know when the function (sic) is due",
        b"var. 7 of the song",
        b"<ann@example.com> wrote: >",
        b"PowerShell is a shell",
        b"<Ada> Hello\n<Support> How can I help?\n",
        b"<ann@example.com>, <bob@example.com>",
        b"<3 this shop",
        b"@echo can you look at document.write(x)?",
        b"Run: (New-Object Net.WebClient).DownloadString('http://a')",
        b"x = 1\r\nSet s = CreateObject(\"WScript.Shell\")\r\n",
        b"let x = 3 (see page 4)",
        b"function keys (F1 to F12) do nothing",
        b"param (a) is the first",
        b"order;note\r\n1;macrosPresent=yes <script>\r\n",
        b"a;b\r\n1;2\r\n\x1a",
        b"a;b\r\n\0\0\0",
        b"one\x0btwo",
        b"a\0;\0b\0\r\0\n\0",
        // Sentences about files of other types.
        b"<html> is the first tag of a page, he said.",
        b"<a href> is a link",
        b"<p>",
        b"<b>;<i>\n1;2\n",
        b"<b> look at <http://example.com/?a=b>",
        b"@echo off is a command of DOS",
        b"\"use strict\" is what scripts begin with",
        b"On error resume next to the door",
        b"%!PS is what PostScript begins with",
        b"%PDF- is what a PDF begins with",
        b"#! is called shebang",
        b"#!Wichtig: bitte heute/morgen lesen",
        b"BEGIN:VCARD is the first line of a contact",
        b"[Desktop Entry] is the first line",
        b"Windows Registry Editor Version is shown there",
        b"function f(x) { x + 1 } is continuous.",
        b"var = 5;",
    ];
    for content in texts {
        assert_eq!(detect(content), Detected::Text, "{}", content.escape_ascii());
    }
    for content in [&b"\0"[..], b"a\0b", b"\0\0\x1a", b"a\0\x01\0", b"\x01\x02\x03", b"\xff\xfea", b"\xff\xfe\x00\xd8"]
    {
        assert_eq!(detect(content), Detected::Unknown, "{}", content.escape_ascii());
    }
}

#[test]
fn content_types_that_are_too_long_are_not_accepted() {
    let padded = |types: &str, padding: usize| types.replacen("<Types>", &format!("<Types>{}", " ".repeat(padding)), 1);
    // The part with macros is listed after the first megabyte, which is all that is read.
    let hidden = DOCX_TYPES.replace("</Types>", &" ".repeat(1024 * 1024)) + &RENAMED_VBA["<Types>".len()..];
    for (types, expected) in [(hidden, "application/zip"), (padded(DOCX_TYPES, 1_000_000), DOCX)] {
        // Once stored and once compressed.
        for entries in [[(TYPES, types.as_str()), ("word/x.bin", "x")], [("word/x.bin", "x"), (TYPES, types.as_str())]]
        {
            assert_eq!(detect(&zip(&entries)), Detected::Known(expected), "{} bytes", types.len());
        }
    }
}

#[test]
fn documents_are_distinguished_from_archives_and_macros() {
    let table: [(Vec<u8>, &str); 23] = [
        (zip(&[(TYPES, DOCX_TYPES), ("word/document.xml", "<w/>")]), DOCX),
        (zip(&[("word/document.xml", "<w/>"), (TYPES, DOCX_TYPES)]), DOCX),
        (zip(&[(TYPES, DOCM_TYPES), ("word/vbaProject.bin", "x")]), DOCM),
        (zip(&[(TYPES, DOCX_TYPES), ("word/vbaProject.bin", "x")]), DOCM),
        (zip(&[(TYPES, DOCX_TYPES), ("word\\VBAPROJECT.BIN", "x")]), DOCM),
        (zip(&[(TYPES, RENAMED_VBA), ("word/x.bin", "x")]), DOCM),
        (zip(&[("word/x.bin", "x"), (TYPES, SPELLED_VBA)]), DOCM),
        (zip(&[(TYPES, DOCX_TYPES), ("word/activeX/activeX1.bin", "x")]), DOCM),
        (zip(&[(TYPES, DOCX_TYPES), ("META-INF/MANIFEST.MF", "x")]), "application/java-archive"),
        (zip(&[(TYPES, DOCX_TYPES), (TYPES, DOCM_TYPES)]), "application/zip"),
        (zip(&[(TYPES, "<Types/>")]), "application/zip"),
        (zip(&[("mimetype", ODT), ("content.xml", "<o/>")]), ODT),
        (zip(&[("content.xml", "<o/>"), ("META-INF/manifest.xml", "<m/>"), ("mimetype", ODT)]), ODT),
        // A type declared for an extension that no part has.
        (zip(&[("word/document.xml", "<w/>"), (TYPES, UNUSED_VBA)]), DOCX),
        (zip(&[("word/a.bin", "x"), (TYPES, UNUSED_VBA)]), DOCM),
        // Suspicious words in the text of a document, or in the names of its pictures.
        (
            zip(&[("word/document.xml", "vbaProject.bin"), (TYPES, DOCX_TYPES), ("word/activex.png", "macroEnabled")]),
            DOCX,
        ),
        (with_zip64(&zip(&[("word/document.xml", "<w/>"), (TYPES, DOCX_TYPES)])), DOCX),
        (zip(&[(TYPES, &format!("<!DOCTYPE Types>{DOCX_TYPES}"))]), "application/zip"),
        (zip(&[("mimetype", ODT), ("Basic/Standard/Module1.xml", "<b/>")]), "application/x-opendocument-macros"),
        (zip(&[("pass.json", "{}"), ("manifest.json", "{}"), ("signature", "s")]), "application/vnd.apple.pkpass"),
        (zip(&[("AndroidManifest.xml", "x")]), "application/vnd.android.package-archive"),
        (zip(&[("invoice.exe", "MZ")]), "application/zip"),
        (zip(&[]), "application/zip"),
    ];
    for (index, (content, media)) in table.into_iter().enumerate() {
        assert_eq!(detect(&content), Detected::Known(media), "number {index}");
    }
}

#[test]
fn an_ambiguous_archive_is_not_a_document() {
    let docx = zip(&[(TYPES, DOCX_TYPES), ("word/document.xml", "<w/>")]);
    let cut = docx[..docx.len() - 1].to_vec();
    let longer = [&docx[..], b"x"].concat();
    let two = [&docx[..], &docx[..]].concat();
    let changed = |archive: &[u8], from_end: usize| {
        let mut archive = archive.to_vec();
        let at = archive.len() - from_end;
        archive[at] ^= 1;
        archive
    };
    let moved = changed(&docx, 6);
    let wrong_size = changed(&docx, 10);
    let wrong_count = changed(&docx, 12);
    let wrong_zip64_size = changed(&with_zip64(&docx), 58);
    let other_local_name = changed(&docx, docx.len() - 30);
    for content in [cut, longer, moved, two, wrong_size, wrong_count, wrong_zip64_size, other_local_name] {
        assert_eq!(detect(&content), Detected::Known("application/zip"));
    }
}

#[test]
fn a_damaged_archive_does_not_panic() {
    let docx = zip(&[(TYPES, DOCX_TYPES), ("word/document.xml", DOCX_TYPES), ("mimetype", ODT)]);
    let mut rng = StdRng::seed_from_u64(3);
    for _ in 0..20_000 {
        let mut damaged = docx.clone();
        for _ in 0..rng.random_range(1..6) {
            // The directory is at the end, so most damage is done there.
            let back = rng.random_range(1..=damaged.len()).min(rng.random_range(1..=damaged.len()));
            let at = damaged.len() - back;
            damaged[at] = rng.random();
        }
        damaged.truncate(damaged.len() - rng.random_range(0..3));
        let found = detect(&damaged);
        assert!(matches!(found, Detected::Known(_) | Detected::Unknown), "{found:?}");
    }
}

/// Checks a file under the default settings, with `extra_type` allowed too. Returns the detected type, and whether the
/// content, the declared type and the file name are refused.
fn check_file(content: &[u8], filename: &str, declared: &str, extra_type: &str) -> (String, [bool; 3]) {
    let mut patterns = with_listed_types().attachment_types.unwrap();
    patterns.push(extra_type.to_owned());
    let declared = Some(declared).filter(|d| !d.is_empty()).map(|d| MediaType::parse(d).expect("is a media type"));
    let checked = check(content, filename, declared.as_ref(), &AllowedTypes::new(&patterns));
    let declared_refused = !checked.declared_allowed || checked.names_program;
    let refused = [!checked.content_allowed, declared_refused, checked.refused_extension.is_some()];
    (checked.detected.to_owned(), refused)
}

#[test]
fn content_declared_type_and_name_must_all_be_allowed() {
    let exe = exe();
    let pdf = b"%PDF-1.7\n\xe2\n".as_slice();
    let gif = b"GIF89a\x01\0\x01\0\0\0\0".as_slice();
    let svg = b"<svg xmlns='http://www.w3.org/2000/svg'/>".as_slice();
    let none = [false; 3];
    let table = [
        (pdf, "invoice.pdf", "application/pdf", "", "application/pdf", none),
        (pdf, "invoice.pdf", "", "", "application/pdf", none),
        (pdf, "invoice", OCTET_STREAM, "", "application/pdf", none),
        (pdf, "invoice.pdf", "image/png", "", "application/pdf", none),
        (pdf, "invoice.pdf", "application/x-msdownload", "", "application/pdf", [false, true, false]),
        (pdf, "invoice.pdf.exe", "application/pdf", "", "application/pdf", [false, false, true]),
        (pdf, "invoice.EXE. .", "application/pdf", "", "application/pdf", [false, false, true]),
        (pdf, "invoice.exe::$DATA", "application/pdf", "", "application/pdf", [false, false, true]),
        (pdf, "a.b:invoice.exe", "application/pdf", "", "application/pdf", [false, false, true]),
        (pdf, "Invoice 10:30.pdf", "application/pdf", "", "application/pdf", none),
        (&exe, "invoice.pdf", "application/pdf", "", EXE, [true, false, false]),
        (gif, "logo.js", "image/gif", "", "image/gif", [false, false, true]),
        (svg, "logo.svg", "image/svg+xml", "", "image/svg+xml", [true, true, true]),
        (svg, "logo.svg", "image/svg+xml", "image/svg+xml", "image/svg+xml", none),
        (svg, "logo.svg", "image/svg+xml", "*/*", "image/svg+xml", none),
        (b"a;b", "rows.csv", "", "", "text/csv", none),
        (b"a;b", "rows.csv", "text/csv; charset=utf-8", "", "text/csv", none),
        (b"a;b", "rows.txt", "", "", "text/plain", none),
        (b"a {}", "a.css", "text/css", "", "text/css", [true, true, false]),
        (b"a {}", "a.css", "text/css", "Text/CSS", "text/css", none),
        (pdf, "Invoice shop.example.com", "application/pdf; name=\"a shop.com\"", "", "application/pdf", none),
        (pdf, "setup.com", "application/pdf", "", "application/pdf", [false, false, true]),
        (pdf, "invoice.pdf.com", "application/pdf", "", "application/pdf", [false, false, true]),
        (b"\xb4\x09\xba\0\x01\xcd!\xc3%PDF-1.4\n", "a b.com", "", "", "application/pdf", [false, false, true]),
        (b"hello\n", "report shop.example.com", "text/plain", "", "text/plain", none),
        (b"\xb4\x4c\xcd!", "report shop.example.com", "text/plain", "", "text/plain", [false, false, true]),
        (b"<p align=\"center\">Logo</p>\n\n# Title\n", "README.md", "text/markdown", "", "text/markdown", none),
        (b"<!-- generated -->\n# Title\n", "notes.md", "", "", "text/markdown", none),
        (b"<!-- generated -->\n# Title\n", "notes.txt", "", "", "text/html", [true, false, false]),
        (b"<!-- a --><SCRIPT>a()</SCRIPT>", "a.md", "text/markdown", "", "text/html", [true, false, false]),
        (b"<p/onclick = a()>b</p>", "a.md", "text/markdown", "", "text/html", [true, false, false]),
        (b"<a href=\"&#106;avascript:a()\">b</a>", "a.md", "text/markdown", "", "text/html", [true, false, false]),
        (pdf, "a.com:b.exe", "application/pdf", "", "application/pdf", [false, false, true]),
        (pdf, "shop.pl", "application/pdf", "", "application/pdf", [false, false, true]),
        (b"X5O!P%", "a.com", "image/x-a", "", "image/x-a", [false, false, true]),
        (&exe, "shop.com", "application/pdf", "", EXE, [true, false, true]),
        (&exe, "a.exe", "application/x-msdownload", "*/*", EXE, none),
        (b"<Project/>", "a.csproj", "text/xml", "", "application/xml", [false, false, true]),
        (b"<r/>", "a.xml", "application/xhtml+xml", "", "application/xml", [false, true, false]),
        (b"hello", "a.txt", "text/html", "", "text/plain", [false, true, false]),
        (b"hello", "a.html", "text/plain", "", "text/plain", [false, false, true]),
        (b"dir", "a.txt", "text/plain; name=\"a.bat\"", "", "text/plain", [false, true, false]),
        (b"dir", "a.txt", "text/plain; filename*=utf-8''a.bat", "", "text/plain", [false, true, false]),
        (b"dir", "a.txt", "text/plain; name=b.txt; format=flowed", "", "text/plain", none),
        (b"alert(1)", "a.txt", "text/ecmascript", "text/*", "text/ecmascript", [true, true, false]),
        (b"alert(1)", "a.txt", "application/javascript", "", "application/javascript", [true, true, false]),
        (b"\0\x01\x02", "a.bin", "", "", OCTET_STREAM, [true, false, false]),
        (b"\0\x01\x02", "a.acme", "application/vnd.acme", "", OCTET_STREAM, [true, true, false]),
        (b"\0\x01\x02", "a.acme", "application/vnd.acme", "application/vnd.acme", "application/vnd.acme", none),
        (b"\0\x01\x02", "a.acme", "application/vnd.acme", "application/*", OCTET_STREAM, [true, false, false]),
        (b"\0\x01\x02", "a.png", "image/png", "image/png", OCTET_STREAM, [true, false, false]),
        (b"\0\x01\x02", "a.bin", "", OCTET_STREAM, OCTET_STREAM, none),
    ];
    for (content, filename, declared, extra_type, found, expected) in table {
        assert_eq!(
            check_file(content, filename, declared, extra_type),
            (found.to_owned(), expected),
            "{filename} {declared} {extra_type}"
        );
    }
}

#[test]
fn the_default_allows_inert_data_but_not_an_archive_declared_as_such() {
    let archive = zip(&[("invoice.exe", "MZ")]);
    let table: [(&[u8], &str, &str); 15] = [
        (b"<?xml version=\"1.0\"?><rsm:CrossIndustryInvoice xmlns:rsm=\"urn:un\"/>", "xrechnung.xml", "text/xml"),
        (b"<?xml version=\"1.0\"?><gpx/>", "tour.gpx", "application/gpx+xml"),
        (b"{\"orders\": []}", "export.json", "application/json"),
        (b"{\"type\": \"Point\"}", "shop.geojson", "application/geo+json"),
        (b"{}\n{}\n", "events.ndjson", "application/x-ndjson"),
        (b"a: 1\n", "values.yml", "application/x-yaml"),
        (b"a\tb\n", "rows.tsv", "text/tab-separated-values"),
        (b"# Notes\n", "notes.md", "text/markdown"),
        (b"started\n", "backup.log", "text/x-log"),
        (b"--- a/run.sh\n+++ b/run.sh\n", "0001-run.patch", "text/x-patch"),
        (b"diff --git a/a b/a\n", "a.diff", "text/x-diff"),
        (b"RIFF\x24\0\0\0WAVEfmt \x10\0\0\0\x01\0", "msg0001.WAV", "audio/x-wav"),
        (b"-----BEGIN PGP PUBLIC KEY BLOCK-----\n", "key.asc", "application/pgp-keys"),
        (b"-----BEGIN PGP SIGNATURE-----\n", "invoice.pdf.asc", "application/pgp-signature"),
        (b"Subject: a\r\n\r\nb", "a.eml", "message/rfc822"),
    ];
    for (content, filename, declared) in table {
        for declared in [declared, OCTET_STREAM] {
            assert_eq!(check_file(content, filename, declared, "").1, [false; 3], "{filename} {declared}");
            let (found, [is_refused, ..]) = check_file(&archive, filename, declared, "");
            assert_eq!((found.as_str(), is_refused), ("application/zip", true), "{filename} {declared}");
        }
    }
}

#[test]
fn an_alias_counts_as_the_registered_type() {
    let docx = zip(&[(TYPES, DOCX_TYPES), ("word/document.xml", "<w/>")]);
    let xlsx_types = DOCX_TYPES.replace("wordprocessingml.document", "spreadsheetml.sheet").replace("word/", "xl/");
    let xlsx = zip(&[(TYPES, &xlsx_types), ("xl/document.xml", "<w/>")]);
    let table: [(&[u8], &str, &str, &str); 25] = [
        (b"a;b", "a.csv", "application/octetstream", "text/csv"),
        (b"a;b", "a.csv", "text/*", "text/csv"),
        (&xlsx, "a.xlsx", "application/xlsx", XLSX),
        (b"BEGIN:VCALENDAR\r\n", "a.ics", "application/x-ical", "text/calendar"),
        (b"BEGIN:VCARD\r\n", "a.vcf", "text/vcf", "text/vcard"),
        (b"a;b", "a.csv", "application/vnd.ms-excel", "text/csv"),
        (b"a;b", "a.csv", "application/vnd.msexcel", "text/csv"),
        (b"a;b", "a.csv", "application/x-octet-stream", "text/csv"),
        (b"a;b", "a.csv", "application/x-force-download", "text/csv"),
        (&xlsx, "a.xlsx", "application/zip", XLSX),
        (&xlsx, "a.xlsx", "application/x-zip-compressed", XLSX),
        (&xlsx, "a.xlsx", "application/wps-office.xlsx", XLSX),
        (&xlsx, "a.xlsx", "application/haansoftxlsx", XLSX),
        (&docx, "a.docx", "application/haansoftdocx", DOCX),
        (b"a;b", "a.csv", "text/comma-separated-values", "text/csv"),
        (b"BEGIN:VCALENDAR\r\n", "a.ics", "application/ics", "text/calendar"),
        (b"BEGIN:VCARD\r\n", "a.vcf", "text/x-vcard", "text/vcard"),
        (b"%PDF-1.7\n", "a.pdf", "application/x-pdf", "application/pdf"),
        (b"\xff\xd8\xff\xe0\0\x10JFIF\0", "a.jpg", "image/jpg", "image/jpeg"),
        (&docx, "a.docx", "application/msword", DOCX),
        (&docx, "a.docx", "application/force-download", DOCX),
        (b"Subject: a\r\n\r\nb", "a.eml", "", "message/rfc822"),
        (b"<a href=x>", "a.txt", "text/plain", "text/html"),
        (b"<r/>", "a.xml", "text/xml", "application/xml"),
        (b"%PDF-1.7\n", "a.eml", "message/rfc822", "application/pdf"),
    ];
    for (content, filename, declared, found) in table {
        let extra_type = if found == "application/xml" { "text/xml" } else { "image/jpeg" };
        let refused = [found == "text/html", declared == "message/rfc822", false];
        assert_eq!(
            check_file(content, filename, declared, extra_type),
            (found.to_owned(), refused),
            "{filename} {declared}"
        );
    }
}

#[test]
fn unrecognized_content_has_a_type_that_the_settings_name() {
    let pages = zip(&[("Index/Document.iwa", "x"), ("Metadata/Properties.plist", "x")]);
    let signed = b"\x30\x82\x01\0\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x02\0".as_slice();
    for (content, filename, declared, media) in [
        (&pages[..], "a.pages", "", "application/vnd.apple.pages"),
        (&pages, "a", "application/x-iwork-pages-sffpages", "application/vnd.apple.pages"),
        (signed, "invoice.xml.p7m", "", "application/pkcs7-mime"),
        (signed, "smime.p7s", "application/x-pkcs7-signature", "application/pkcs7-signature"),
    ] {
        assert_eq!(check_file(content, filename, declared, media), (media.to_owned(), [false; 3]), "{filename}");
        let (found, [is_refused, ..]) = check_file(content, filename, declared, "text/plain");
        assert!(is_refused && ["application/zip", OCTET_STREAM].contains(&found.as_str()), "{found}");
    }
    // A declared type is ignored if its content would have been recognized.
    assert_eq!(check_file(&pages, "a.docx", DOCX, DOCX), ("application/zip".to_owned(), [true, false, false]));
}

#[test]
fn an_ole_file_without_a_type_has_the_one_that_it_is_declared_as_or_named_like() {
    let ole = b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1 anything";
    let [excel, outlook] = ["application/vnd.ms-excel", "application/vnd.ms-outlook"];
    for (filename, declared, media) in [
        ("a.xls", excel, excel),
        ("a.xls", OCTET_STREAM, excel),
        ("a.xls", "application/vnd.ms-office", excel),
        ("a.docx", "application/encrypted", DOCX),
        ("a.xls", "", excel),
        ("a.msg", "", outlook),
        // A password-protected document is stored as an OLE file.
        ("a.docx", DOCX, DOCX),
        ("a.docx", "", DOCX),
    ] {
        assert_eq!(check_file(ole, filename, declared, media), (media.to_owned(), [false; 3]), "{filename} {declared}");
    }
    for (filename, declared, extra_type) in
        [("a.msg", "", "application/*"), ("a.xls", "", ""), ("a.pdf", "application/pdf", ""), ("a.msi", "", excel)]
    {
        let (found, [is_refused, ..]) = check_file(ole, filename, declared, extra_type);
        assert_eq!((found.as_str(), is_refused), ("application/x-ole-storage", true), "{filename} {declared}");
    }
}

#[test]
fn files_in_a_forwarded_email_are_checked() {
    let allowed = AllowedTypes::from_settings(&with_listed_types());
    let email = |part: &str| {
        format!("Subject: a\r\nContent-Type: multipart/mixed; boundary=x\r\n\r\n--x\r\n{part}\r\n--x--\r\n")
    };
    let refused_part = |content: &str| check(content.as_bytes(), "a.eml", None, &allowed).refused_part;
    let file = |name: &str, content: &str| {
        format!(
            "Content-Type: application/octet-stream\r\nContent-Disposition: attachment; filename={name}\r\n\r\n{content}"
        )
    };
    let split = |first: &str, second: &str| {
        file("", "a").replace("filename=", &format!("filename*0=\"{first}\"; filename*1=\"{second}\""))
    };
    let program = email(&file("a.pdf", "#!/bin/sh"));
    let encoded = |inside: String, _| {
        let head = "Subject: a\r\nContent-Type: message/rfc822\r\nContent-Transfer-Encoding: base64\r\n\r\n";
        head.to_owned() + &base64_simd::STANDARD.encode_to_string(inside)
    };
    let in_files = |n| {
        let head = format!("Subject: a\r\nContent-Type: multipart/mixed; boundary=b{n}.\r\n\r\n--b{n}.\r\n");
        head + &file("a.eml", "")
    };
    let quoted = |name: &str, levels: usize, bytes: usize| {
        let head = format!("From: a@b.example\r\nSubject: a\r\nContent-Type: message/rfc822{name}\r\n");
        (head + "Content-Transfer-Encoding: quoted-printable\r\n\r\n").repeat(levels)
            + "\r\n"
            + &"a\r\n".repeat(bytes / 3)
    };
    let in_latin1 = "From: a@b.example\r\nSubject: a\r\nContent-Type: text/plain; charset=latin1\r\n\
                     Content-Disposition: attachment; filename=a.eml\r\n\r\n";
    let too_deep = "emails attached inside each other more than 10 levels deep";
    let too_large = "emails inside each other that together have over 4 times its size";
    for (content, expected) in [
        ((0..50).map(in_files).collect(), Some(too_deep)),
        ((0..5_000).map(in_files).collect(), Some(too_large)),
        (quoted("", 30, 10), Some(too_deep)),
        (quoted("", 30, 200_000), Some(too_large)),
        (quoted("; name=a.eml", 30, 200_000), Some(too_large)),
        (quoted("; name=a.eml", 6, 200_000), None),
        (quoted("; name=\"About Node.js\"", 3, 0) + "From: a@b.example\r\nSubject: a\r\n\r\nb", None),
        // Reading each level as Latin-1 doubles the bytes.
        (in_latin1.repeat(9) + &"é".repeat(10_000), Some(too_large)),
        (email("Content-Type: text/html\r\n\r\n<script>"), None),
        (email("Content-Type: text/html; name=a.html\r\n\r\n<script>"), None),
        (email("\r\na\r\n--x\r\nContent-Type: text/html; name=a.html\r\n\r\n<script>"), Some("a file \".html\"")),
        (
            email("\r\na\r\n--x\r\nContent-Type: text/html; name=a.html\r\n\r\n<p>").replace("mixed", "alternative"),
            None,
        ),
        (email("\r\na\r\n--x\r\nContent-Type: image/png; name=a.exe\r\n\r\na"), Some("a file \".exe\"")),
        (email(&file("a.pdf", "%PDF-1.7")), None),
        (email(&file("smime.p7s", "\0\x01")), None),
        (
            email(
                "Content-Type: application/pkcs7-signature; name=smime.p7s\r\nContent-Transfer-Encoding: base64\r\n\r\n\
                 MIIBAAYJKoZIhvcNAQcC",
            ),
            None,
        ),
        (
            email("Content-Type: application/pgp-signature; name=signature.asc\r\n\r\n-----BEGIN PGP SIGNATURE-----"),
            None,
        ),
        (email("Content-Type: message/delivery-status\r\n\r\nReporting-MTA: dns; a.example"), None),
        (email("Content-Type: text/javascript; name=a.txt\r\n\r\nrun()"), Some("text/javascript")),
        (program.clone(), Some("text/x-shellscript")),
        ((0..9).fold(program.clone(), encoded), Some("text/x-shellscript")),
        ((0..9).fold(email("\r\nHello"), encoded), None),
        (
            email(&format!("\r\nHello--x\r\n{}", file("a.eml", "From: a@b.example\r\nSubject: a\r\n\r\nb"))),
            Some("parts with unclear boundaries"),
        ),
        (email(&format!("\r\nHello--x\r\n{}", file("a.exe", "a"))), Some("a file \".exe\"")),
        (email(&format!("\r\nHello\r\n--x.\r\n{}", file("a.exe", "a"))), Some("a file \".exe\"")),
        (
            email("\r\nHello").replacen("--x", &format!("--x.\r\n{}\r\n--x", file("a.exe", "a")), 1),
            Some("a file \".exe\""),
        ),
        (email(&format!("\r\nHello--x\r\n{}", file("a.pdf", "%PDF-1.7"))), None),
        (email(&file("a.pdf.exe", "a")), Some("a file \".exe\"")),
        (email(&split("=?utf-8?Q?a=2Ee", "xe?=")), Some("a file \".exe\"")),
        (email(&split("=?utf-8?Q?a", "=2Eex?= =?utf-8?Q?e?=")), Some("a file \".exe\"")),
        (email(&split("=?utf-8?Q?a=2Et", "xt?=")), None),
        (
            email(
                &format!("Content-Type: message/rfc822\r\n\r\n{program}")
                    .replace("boundary=x", "boundary=y")
                    .replace("--x", "--y"),
            ),
            Some("text/x-shellscript"),
        ),
        ("Content-Type: message/rfc822\r\n\r\n".repeat(1_000), Some("emails nested more than 100 levels deep")),
    ] {
        assert_eq!(refused_part(&content).as_deref(), expected, "{}", &content[..content.len().min(300)]);
    }
}

#[test]
fn no_listed_type_and_no_wildcard_covers_a_program() {
    let defaults = AllowedTypes::from_settings(&with_listed_types());
    let everything = AllowedTypes::new(&["image/*".to_owned(), "application/*".to_owned(), "text/*".to_owned()]);
    let names =
        ["a.exe", "a.bat", "a.PS1", "a.docm", "a.xls", "a.html", "a.svg", "a.jar", "a.lnk", "a.reg", "a.sh", "a.iso"];
    for name in names {
        let media = program_extensions(name).pop().unwrap_or_else(|| panic!("{name} is a program")).media_type;
        assert!(is_executable(media) && !defaults.covers(media) && !everything.covers(media), "{name}");
    }
    for media in [OCTET_STREAM, "application/zip"] {
        assert!(!defaults.covers(media), "{media}");
    }
    assert!(everything.covers("application/zip") && !everything.covers(OCTET_STREAM));
    assert!(!AllowedTypes::new(&["pdf".to_owned(), "*".to_owned(), String::new()]).covers("application/pdf"));
}

fn is_allowed(settings: &config::Policy, filename: &str, content: &[u8]) -> bool {
    let checked = check(content, filename, None, &AllowedTypes::from_settings(settings));
    checked.content_allowed && checked.refused_part.is_none() && checked.refused_extension.is_none()
}

#[test]
fn the_default_allows_everything_but_programs_scripts_and_macros() {
    let ole = [b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1".as_slice(), &[0; 600]].concat();
    let invoices = zip(&[("2026/0007.pdf", "%PDF-1.7"), ("shop.example.com/report.html", "<html>")]);
    let everyday: [(&str, &[u8]); 9] = [
        ("invoices.zip", &invoices),
        ("rows.csv.gz", b"\x1f\x8b\x08\0\0\0\0\0"),
        ("sales.xls", &ole),
        ("letter.doc", &ole),
        ("letter.rtf", b"{\\rtf1 a}"),
        ("report.html", b"<!doctype html><p>a</p>"),
        ("logo.svg", b"<svg/>"),
        ("photos.7z", b"7z\xbc\xaf\x27\x1c\0\x04"),
        ("invoice.xml.p7m", b"\x30\x82\x01\0\x06"),
    ];
    for (name, content) in everyday {
        assert!(is_allowed(&config::Policy::default(), name, content), "{name}");
        assert!(!is_allowed(&with_listed_types(), name, content), "{name}");
    }

    let with_program = zip(&[("a.pdf", "%PDF-1.7"), ("tools/Setup.EXE", "")]);
    let programs: [(&str, &[u8]); 9] = [
        ("invoice.pdf", &exe()),
        ("invoice.js", b"a"),
        ("notes.txt", b"#!/bin/sh\n"),
        ("letter.docx", &zip(&[(TYPES, DOCM_TYPES)])),
        ("sales.xls", &[&ole[..], &utf16("_VBA_PROJECT")[2..]].concat()),
        ("sales.iqy", b"WEB"),
        ("setup.msi", &ole),
        ("letters.zip", &zip(&[("a.docm", "")])),
        ("tools.zip", &with_program),
    ];
    for (name, content) in programs {
        assert!(!is_allowed(&config::Policy::default(), name, content), "{name}");
    }
    let with_any_zip = config::Policy { extra_attachment_types: vec!["application/zip".into()], ..Default::default() };
    assert!(is_allowed(&with_any_zip, "tools.zip", &with_program));
}
