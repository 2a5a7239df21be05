//! Properties of the repairs of fields, on generated requests.

use mail_parser::MessageParser;
use postrider_config as config;
use postrider_test_base::generated;
use proptest::{collection::vec, prelude::*, sample::select};

use super::{Draft, DraftAttachment, DraftHeader, DraftMailbox, Policy};
use crate::message::{ClientId, Message, is_control, mime};

/// What could end a header, a quoted string or an encoded word, and what could follow.
const PIECES: [&str; 22] = [
    "\r\n",
    "\n",
    "\r",
    "\r\n ",
    "\r\n\r\n",
    "\t",
    "\0",
    "\u{85}",
    "\u{2028}",
    "\u{ffff}",
    "Evil: 1",
    "Bcc: e@e.example",
    "=?utf-8?q?=0D=0A?=",
    "\"",
    "\\",
    "/",
    ";",
    "<a@b>",
    " ",
    "a",
    "я",
    "text/plain",
];

const HEADER_NAMES: [&str; 5] = ["X-A", "References", "List-Unsubscribe", "Disposition-Notification-To", "Message-ID"];

/// The headers that Postrider writes for such a request.
const OWN_HEADERS: &str = "From To Subject Date Message-ID MIME-Version Content-Type Content-Transfer-Encoding \
                           Content-Disposition Content-ID";

#[test]
fn no_repaired_value_adds_a_header() {
    let policy = Policy::new(&config::Policy::default());
    let text = || vec(select(&PIECES[..]), 0..8).prop_map(|pieces| pieces.concat());
    generated::check(500, (prop::array::uniform7(text()), select(&HEADER_NAMES[..])), |(texts, header_name)| {
        let [name, subject, filename, content_type, content_id, value, tag] = texts;
        let mailbox = DraftMailbox { address: "ada@example.com".into(), name };
        let draft = Draft {
            from: Some(mailbox.clone()),
            to: vec![mailbox],
            subject,
            html: "<p>".into(),
            attachments: vec![DraftAttachment { filename, content_type, content: "a".into(), content_id }],
            headers: vec![DraftHeader { name: header_name.into(), value }],
            tags: vec![tag],
            ..Draft::default()
        };
        let email = match policy.admit(draft) {
            Ok(email) => email,
            Err(violations) => {
                prop_assert!(
                    violations.listed().iter().all(|it| it.description.contains("the limit")),
                    "{violations:?}"
                );
                return Ok(());
            }
        };
        // Providers that get fields write these values into headers themselves.
        let file = &email.attachments[0];
        let values = email.headers.iter().map(|header| &header.value).chain(&email.tags).chain(&email.from.name);
        let lines = values.chain([&email.subject, &file.filename, &file.content_type]).chain(&file.content_id);
        prop_assert!(!lines.cloned().collect::<String>().contains(is_control));

        let accepted_at = time::macros::datetime!(2026-12-01 12:00 UTC);
        let rendered = mime::render(&Message::new(ClientId::new("c"), accepted_at, email)).expect("it is rendered");
        let parsed = MessageParser::new().parse(&rendered).expect("it is an email");
        prop_assert_eq!(parsed.parts().len(), 3);
        prop_assert_eq!(parsed.body_html(0).unwrap_or_default(), "<p>");
        for header in parsed.parts().flat_map(|part| part.headers()) {
            let mut expected = OWN_HEADERS.split(' ').chain([header_name]);
            prop_assert!(expected.any(|name| name.eq_ignore_ascii_case(header.raw_name())), "{}", header.raw_name());
        }
        Ok(())
    });
}
