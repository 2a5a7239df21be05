//! The email of a full test. It has every field that the provider can carry, and goes to one address only.

use bytes::Bytes;
use postrider_config::Settings;
use postrider_email::{
    delivery::{CheckStep, StepResult, TestAddresses},
    message::{Message, MessageId},
    policy::{Draft, DraftAttachment, DraftHeader, DraftMailbox, Violations},
};
use postrider_provider::{Capabilities, Provider};
use time::OffsetDateTime;

use super::steps::{draft_mailbox, internal_message};

const NAME: &str = "Postrider Grüße";
const HEADER: &str = "X-Full-Test";
const FILENAME: &str = "postrider.txt";
const IMAGE_ID: &str = "square@postrider.invalid";

/// A green square of 48 by 48 pixels, as PNG.
const IMAGE: &[u8] = b"\
    \x89\x50\x4e\x47\x0d\x0a\x1a\x0a\x00\x00\x00\x0d\x49\x48\x44\x52\x00\x00\x00\x30\x00\x00\x00\x30\x01\x03\x00\x00\
    \x00\x6d\xcc\x6b\xc4\x00\x00\x00\x03\x50\x4c\x54\x45\x2e\x9e\x44\x0b\xda\x74\x2d\x00\x00\x00\x0d\x49\x44\x41\x54\
    \x78\xda\x63\x60\x18\x05\xd4\x04\x00\x01\x50\x00\x01\x34\xb8\x3a\xd9\x00\x00\x00\x00\x49\x45\x4e\x44\xae\x42\x60\
    \x82";

/// Builds the email. It fails for the same addresses as [`test_message`](super::test_message).
pub(super) fn message(
    settings: &Settings,
    adapter: &dyn Provider,
    addresses: &TestAddresses,
    id: MessageId,
    now: OffsetDateTime,
) -> Result<Message, Violations> {
    let capabilities = adapter.capabilities();
    let introduction = "Postrider sent this email to test a provider. Check that:";
    let expectations = expectations(capabilities);
    let mut html =
        format!("<p><b>{introduction}</b></p>\n<ul>\n<li>{}</li>\n</ul>\n", expectations.join("</li>\n<li>"));
    let mut attachments = vec![DraftAttachment {
        filename: FILENAME.to_owned(),
        content_type: "text/plain; charset=utf-8".to_owned(),
        content: Bytes::from_static(NAME.as_bytes()),
        content_id: String::new(),
    }];
    if capabilities.inline_images {
        html = format!("{html}<p><img src=\"cid:{IMAGE_ID}\" alt=\"The image is missing.\"></p>\n");
        attachments.push(DraftAttachment {
            filename: "square.png".to_owned(),
            content_type: "image/png".to_owned(),
            content: Bytes::from_static(IMAGE),
            content_id: IMAGE_ID.to_owned(),
        });
    }

    let draft = Draft {
        from: Some(named_mailbox(&addresses.from)),
        to: vec![named_mailbox(&addresses.to)],
        reply_to: vec![draft_mailbox(&addresses.to)],
        subject: format!("Postrider full test of provider {}", adapter.name().as_str()),
        text: format!("{introduction}\n\n- {}\n", expectations.join("\n- ")),
        html,
        attachments,
        headers: vec![DraftHeader { name: HEADER.to_owned(), value: "yes".to_owned() }],
        ..Draft::default()
    };
    let mut message = Message { id, ..internal_message(settings, draft, now)? };
    // The policy removes duplicate recipients, so they are added after it.
    if capabilities.allows_duplicate_recipients {
        message.email.cc.clone_from(&message.email.to);
        message.email.bcc.clone_from(&message.email.to);
    }
    Ok(message)
}

/// The steps that follow the acceptance of the email: the fields that it lacks, and what only its reader can check.
pub(super) fn remaining_steps(capabilities: &Capabilities) -> Vec<CheckStep> {
    let mut steps = Vec::new();
    if !capabilities.allows_duplicate_recipients {
        steps.push(left_out("Cc and Bcc", "the provider refuses an email that has the same address twice"));
    }
    if !capabilities.inline_images {
        steps.push(left_out("inline image", "the provider does not show images inside the HTML"));
    }
    for expectation in expectations(capabilities) {
        steps.push(CheckStep::new(CheckStep::INBOX, StepResult::Inconclusive, expectation));
    }
    steps
}

/// What the reader sees if every field has arrived. The texts need no escaping in HTML.
fn expectations(capabilities: &Capabilities) -> Vec<String> {
    let mut expectations = vec![
        format!("the sender and the recipient are named {NAME}"),
        "a reply goes to the recipient's address, not to the sender's".to_owned(),
        "the first line is bold".to_owned(),
    ];
    if capabilities.inline_images {
        expectations.push("a green square is below the text".to_owned());
    }
    expectations.push(format!("the attachment {FILENAME} says {NAME}"));
    if capabilities.allows_duplicate_recipients {
        expectations.push("Cc has the recipient's address too; up to three copies may arrive".to_owned());
    }
    expectations.push(format!("the source has the header {HEADER}, and Authentication-Results says dmarc=pass"));
    expectations
}

fn left_out(field: &str, reason: &str) -> CheckStep {
    CheckStep::new(field, StepResult::Inconclusive, format!("left out: {reason}"))
}

fn named_mailbox(address: &str) -> DraftMailbox {
    DraftMailbox { name: NAME.to_owned(), ..draft_mailbox(address) }
}
