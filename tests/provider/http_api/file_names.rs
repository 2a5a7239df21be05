//! File names of attachments in any script, as each provider gets them and a recipient reads them.

use base64::{Engine, prelude::BASE64_STANDARD};
use mail_parser::MessageParser;
use postrider_test_support::{providers::subject::SUBJECTS, specimen::attachment};

use super::{sent, to_one};

/// The name of the first file of an email, as a mail program reads it.
fn name_in(email: &[u8]) -> Option<String> {
    let email = MessageParser::new().parse(email)?;
    email.attachments().next()?.attachment_name().map(str::to_owned)
}

#[tokio::test]
#[ignore = "slow"]
async fn a_file_keeps_its_name_in_any_script() {
    let long = format!("{} März 2026.pdf", "Übersicht der Rechnungen ".repeat(5));
    for (name, latin) in [
        ("Rechnung März 2026.pdf", "Rechnung Marz 2026.pdf"),
        ("Счёт № 7.pdf", "Schiot No 7.pdf"),
        ("請求書.pdf", "Qing Qiu Shu.pdf"),
        ("Invoice 7, copy; old.pdf", "Invoice 7, copy; old.pdf"),
        (&long, &long.replace('Ü', "U").replace('ä', "a")),
    ] {
        for subject in SUBJECTS {
            let mut message = to_one();
            message.email.attachments.push(attachment(name, "application/pdf", None, b"%PDF-1.7\n".to_vec()));
            let request = sent(subject, message).await.0;
            let field = |list: &str, field: &str| request.json()[list][0][field].as_str().map(str::to_owned);
            let told = match subject.kind {
                "sendgrid" => {
                    // SendGrid puts it between the quotes of the header.
                    let told = field("attachments", "filename").unwrap();
                    assert!(told.is_ascii() && !told.contains([';', ',']), "{told}");
                    let part = format!("Content-Disposition: attachment; filename=\"{told}\"\r\n\r\na\r\n--b--\r\n");
                    name_in(format!("Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n{part}").as_bytes())
                }
                "mailgun" => {
                    let start = request.body.windows(6).position(|window| window == b"From: ").unwrap();
                    name_in(&request.body[start..])
                }
                "ses" => {
                    let email = request.json()["Content"]["Raw"]["Data"].as_str().unwrap().to_owned();
                    name_in(&BASE64_STANDARD.decode(email).unwrap())
                }
                "graph" => name_in(&BASE64_STANDARD.decode(&request.body).unwrap()),
                "postmark" => field("Attachments", "Name"),
                "brevo" => field("attachment", "name"),
                "mailjet" => request.json()["Messages"][0]["Attachments"][0]["Filename"].as_str().map(str::to_owned),
                "mandrill" => request.json()["message"]["attachments"][0]["name"].as_str().map(str::to_owned),
                _ => field("attachments", "filename"),
            };
            let expected = if subject.kind == "brevo" { latin } else { name };
            assert_eq!(told.as_deref(), Some(expected), "{}", subject.kind);
        }
    }
}
