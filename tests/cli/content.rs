//! Emails and files as people and programs save them, sent with `postrider send` and compared with what arrives.

use base64::{Engine, prelude::BASE64_STANDARD};
use postrider_devtools::sandbox::http::HttpServer;
use postrider_test_support::program::Program;
use serde_json::{Value, json};

use super::{EMAIL, service};

/// Runs the command, and returns the email that arrives.
async fn arriving(gateway: &HttpServer, program: &Program, arguments: &[&str]) -> Value {
    let before = gateway.inbox().count();
    program.run([&["send", "--wait"], arguments].concat()).await.expect_success();
    assert_eq!(gateway.inbox().count(), before + 1, "{arguments:?}");
    let mail = gateway.inbox().all().into_iter().max_by_key(|mail| mail.number).expect("a mail");
    serde_json::from_slice(mail.content.bytes().expect("it is kept")).expect("JSON")
}

/// Runs the command, and returns the error of the service.
async fn refusal(program: &Program, arguments: &[&str]) -> String {
    let output = program.run([&["send"], arguments].concat()).await;
    assert_ne!(output.code, 0, "{output:?}");
    output.err
}

fn utf16(text: &str) -> Vec<u8> {
    [&b"\xff\xfe"[..], &text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>()].concat()
}

/// The attachments of an email, each with its name, type and content.
fn files(mail: &Value) -> Vec<(String, String, Vec<u8>)> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let content = |file: &Value| BASE64_STANDARD.decode(text(&file["content"])).expect("base64");
    let files = mail["attachments"].as_array().expect("a list");
    files.iter().map(|file| (text(&file["filename"]), text(&file["content_type"]), content(file))).collect()
}

#[tokio::test]
async fn the_type_of_a_file_follows_from_its_content() {
    let (gateway, program) = service().await;
    let invitation = "BEGIN:VCALENDAR\r\nMETHOD:REQUEST\r\nBEGIN:VEVENT\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n";
    for (name, content, expected) in [
        ("chat.txt", b"<Ada> Hello\n<html> is the first tag of a page\n".to_vec(), "text/plain"),
        ("help.txt", b"@echo off is a command of DOS\n".to_vec(), "text/plain"),
        ("rows.csv", b"MZ;<script>\r\n1;2\r\n\x1a".to_vec(), "text/csv"),
        ("scan.pdf", b"\xef\xbb\xbf\r\n%PDF-1.4\n\xe2\xe3".to_vec(), "application/pdf"),
        ("invite.ics", utf16(invitation), "text/calendar; method=REQUEST; charset=utf-16"),
        ("old.ics", invitation.replace("\r\n", "\r").into_bytes(), "text/calendar; method=REQUEST"),
    ] {
        program.workspace.write(name, &content);
        let mail = arriving(&gateway, &program, &[&EMAIL[1..], &["--attach", name]].concat()).await;
        assert_eq!(files(&mail), [(name.to_owned(), expected.to_owned(), content)]);
    }
    for (name, content, expected) in [
        ("notes.txt", "#!/bin/sh\nrm -r data\n", "is detected as text/x-shellscript"),
        ("batch.txt", "@echo off\r\ndel *.*\r\n", "is detected as application/x-bat"),
        ("report.csv.exe", "a;b\r\n", "ends in \".exe\""),
    ] {
        program.workspace.write(name, content);
        let output = refusal(&program, &[&EMAIL[1..], &["--attach", name]].concat()).await;
        assert!(output.contains(expected), "{name}: {output}");
    }
    program.stop().await;
}

#[tokio::test]
async fn an_eml_file_keeps_its_text_in_any_charset_and_a_recipient_that_is_no_address_is_named() {
    let (gateway, program) = service().await;
    program.workspace.write("mail.eml", "From: shop@example.com\nTo: ada@example.org, bob.example.org\n\nHello\n");
    let output = program.run(["send", "--eml", "mail.eml", "--wait"]).await;
    let warning = "postrider: mail.eml: \"bob.example.org\" in To is not read as an address\n";
    assert_eq!((output.code, output.err.as_str()), (0, warning));
    assert_eq!(gateway.inbox().get(0).expect("an email").recipients, ["ada@example.org"]);

    // An encoded word and a file name that are split within a character, and a body in a legacy charset.
    let email = b"From: =?cp932?B?kL+LgQ==?= =?cp932?B?j5E=?= <shop@example.com>\r\nTo: \"ada b\"@example.org\r\n\
        Subject: =?utf-8?Q?Gr=C3?=\r\n =?utf-8?Q?=BC=C3=9Fe?=\r\nAuto-Submitted: auto-generated\r\n\
        Content-Type: multipart/signed; boundary=a\r\n\r\n--a\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n\
        --b\r\nContent-Type: text/plain; charset=koi8-r; format=flowed\r\n\r\n\xf0\xd2\xc9 \r\n\xd7\xc5\xd4\r\n\
        --b\r\nContent-Type: application/pdf\r\nContent-Disposition: attachment;\r\n filename*0*=utf-8''M%C3;\r\n\
        \tfilename*1*=%A4rz.pdf\r\n\r\n%PDF-1.4\r\n--b--\r\n\
        --a\r\nContent-Type: application/pkcs7-signature; name=smime.p7s\r\n\r\n0\x82\r\n--a--\r\n";
    program.workspace.write("mail.eml", email);
    let mail = arriving(&gateway, &program, &["--eml", "mail.eml"]).await;
    assert_eq!(mail["from"], json!({ "address": "shop@example.com", "name": "請求書" }));
    assert_eq!(mail["to"], json!([{ "address": "\"ada b\"@example.org" }]));
    assert_eq!((&mail["subject"], &mail["text"]), (&json!("Grüße"), &json!("При вет")));
    assert_eq!(mail["headers"], json!([{ "name": "Auto-Submitted", "value": "auto-generated" }]));
    assert_eq!(files(&mail), [("März.pdf".to_owned(), "application/pdf".to_owned(), b"%PDF-1.4".to_vec())]);
    program.stop().await;
}

#[tokio::test]
async fn headers_and_media_types_are_normalized() {
    let (gateway, program) = service().await;
    let references: Vec<String> = (0..70).map(|n| format!("<{n}@mail.example.com>")).collect();
    let request = json!({ "email": {
        "from": { "address": " shop@example.com\u{a0}", "name": null }, "to": [{ "address": "ada@example.org" }], "text": "t",
        "html": "<img src=\"cid:a@b\">",
        "headers": [
            { "name": "List-Unsubscribe", "value": "<https://example.com/u>,  <mailto:u@example.com>\r\n" },
            { "name": "List-Unsubscribe-Post", "value": "List-Unsubscribe=One-Click " },
            { "name": "In-Reply-To", "value": "1@mail.example.com" },
            { "name": "References", "value": references.join("\r\n\t") },
        ],
        "attachments": [
            { "filename": "a.csv", "content_type": "application/vnd.ms-excel", "content": "YTti\nCg==\n" },
            { "filename": "a.ics", "content_type": "application/ics; method=CANCEL", "content": "QkVHSU46VkNBTEVOREFSDQo=" },
            { "filename": "a.jpg", "content_type": "image/jpg", "content": "/9j/4AAQSkZJRgA=", "content_id": "<a@b>" },
        ],
    }});
    program.workspace.write("request.json", request.to_string());
    let mail = arriving(&gateway, &program, &["--request", "request.json"]).await;
    assert_eq!(mail["from"], json!({ "address": "shop@example.com" }));
    let headers: Vec<_> = mail["headers"].as_array().expect("a list").iter().map(|header| &header["value"]).collect();
    let one_line = references.join(" ");
    let urls = "<https://example.com/u>, <mailto:u@example.com>";
    assert_eq!(headers, [urls, "List-Unsubscribe=One-Click", "<1@mail.example.com>", &one_line]);
    let types: Vec<String> = files(&mail).into_iter().map(|(_, content_type, _)| content_type).collect();
    assert_eq!(types, ["text/csv", "text/calendar; method=CANCEL", "image/jpeg"]);
    assert_eq!(mail["attachments"][2]["content_id"], "a@b");
    program.stop().await;
}

#[tokio::test]
async fn a_file_saved_by_another_editor_is_the_same_email() {
    let (gateway, program) = service().await;
    let json = "{\"email\": {\"from\": {\"address\": \"shop@example.com\"}, \"to\": [{\"address\": \"ada@example.org\"}],\n\
                \"subject\": \"Grüße\", \"text\": \"Köln\\n\"}}\n";
    let eml = "From: shop@example.com\nTo: ada@example.org\nSubject: Grüße\n\nKöln\n";
    for (option, text) in [("--request", json), ("--eml", eml)] {
        for saved in [
            text.as_bytes().to_vec(),
            format!("\u{feff}{}", text.replace('\n', "\r\n")).into_bytes(),
            text.replace('\n', "\r").into_bytes(),
            utf16(&text.replace('\n', "\r\n")),
        ] {
            program.workspace.write("saved", &saved);
            let mail = arriving(&gateway, &program, &[option, "saved"]).await;
            let told = (&mail["subject"], &mail["text"], &mail["to"][0]["address"]);
            let expected = (&json!("Grüße"), &json!("Köln\n"), &json!("ada@example.org"));
            assert_eq!(told, expected, "{option} {}", saved.escape_ascii());
        }
    }
    let latin1 = |text: &str| text.chars().map(|c| c as u8).collect::<Vec<u8>>();
    program.workspace.write("saved", latin1(json));
    let output = refusal(&program, &["--request", "saved"]).await;
    assert!(output.contains("saved: ") && output.contains("not UTF-8"), "{output}");
    program.workspace.write("saved", latin1(eml));
    let mail = arriving(&gateway, &program, &["--eml", "saved"]).await;
    assert_eq!((&mail["subject"], &mail["text"]), (&json!("Grüße"), &json!("Köln\n")));
    program.stop().await;
}
