//! Reads the .eml file of `postrider send --eml` as a request of the API.

use std::{panic, path::Path};

use postrider_email::{
    eml::{self, EmlFile},
    policy::{Draft, DraftAttachment, DraftMailbox},
};
use postrider_proto::v1;

use super::{CommandError, input_files::read_file, output};

pub(super) fn read(path: &Path) -> Result<v1::SendEmailRequest, CommandError> {
    let file = read_file(path)?;
    let sensitive = eml::is_sensitive(file.clone());
    // `eml::read` catches a panic of the parser and returns an error. Silence the panic hook meanwhile, so that the
    // user sees only that error.
    let hook = panic::take_hook();
    panic::set_hook(Box::new(|_| {}));
    let result = eml::read(file);
    panic::set_hook(hook);
    let EmlFile { draft, idempotency_key, warnings } =
        result.map_err(|cause| CommandError::Usage(format!("{}: {cause}", path.display())))?;
    for warning in warnings {
        output::print_note(&format!("{}: {warning}", path.display()))?;
    }
    Ok(v1::SendEmailRequest { email: Some(email(draft)), idempotency_key, sensitive, ..Default::default() })
}

fn email(draft: Draft) -> v1::Email {
    v1::Email {
        from: draft.from.map(mailbox),
        to: draft.to.into_iter().map(mailbox).collect(),
        cc: draft.cc.into_iter().map(mailbox).collect(),
        bcc: draft.bcc.into_iter().map(mailbox).collect(),
        reply_to: draft.reply_to.into_iter().map(mailbox).collect(),
        subject: draft.subject,
        text: draft.text,
        html: draft.html,
        attachments: draft.attachments.into_iter().map(attachment).collect(),
        headers: draft
            .headers
            .into_iter()
            .map(|header| v1::Header { name: header.name, value: header.value })
            .collect(),
        tags: draft.tags,
        metadata: draft.metadata.into_iter().collect(),
        document_type: draft.document_type,
    }
}

fn mailbox(DraftMailbox { address, name }: DraftMailbox) -> v1::Mailbox {
    v1::Mailbox { address, name }
}

fn attachment(DraftAttachment { filename, content_type, content, content_id }: DraftAttachment) -> v1::Attachment {
    v1::Attachment { filename, content_type, content, content_id }
}
