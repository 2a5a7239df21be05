//! `postrider show`.

use std::{
    fs::{self, File},
    io::{self, ErrorKind, Write as _},
    path::{Path, PathBuf},
};

use clap::Args;
use serde_json::{Value, json};

use super::{
    CommandError, ExitStatus,
    connection::ConnectionOptions,
    input_files,
    output::{self, Format},
    status::{self, or_null, strip},
};
use crate::{
    message::{safe_filename, split_extension},
    plural::counted,
    proto::v1::{Attachment, Email, GetMessageRequest, GetMessageResponse, Mailbox},
};

/// Show one message of any client, with its content.
///
/// It also shows what became of it, and its history. The object `request` of the JSON output can be sent again with `send
/// --request`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider show 01a231ab-bfb8-7e39-84bf-7aabb408eade
  postrider show 01a231ab-bfb8-7e39-84bf-7aabb408eade --eml > invoice.eml
  postrider show 01a231ab-bfb8-7e39-84bf-7aabb408eade --attachments files")]
pub(super) struct Show {
    /// The message ID.
    message_id: String,
    /// Write the email as the bytes that were, or would be, sent.
    ///
    /// Of an email that came by SMTP, this is the original. On a terminal, it is shown as text.
    #[arg(long, conflicts_with_all = ["json", "output"])]
    eml: bool,
    /// Save the attachments into this folder, and print their paths.
    ///
    /// No file is overwritten: a name that is taken gets a number.
    #[arg(long, value_name = "FOLDER", conflicts_with = "eml")]
    attachments: Option<PathBuf>,
    #[command(flatten)]
    format: Format,
    #[command(flatten)]
    service: ConnectionOptions,
}

impl Show {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let mut client = self.service.connect_as_operator().await?;
        let request =
            self.service.request(GetMessageRequest { message_id: self.message_id.clone(), ..Default::default() });
        let message = client.get_message(request).await?.into_inner();
        match &self.attachments {
            Some(folder) => self.save_attachments(&email_with_body(&message)?.attachments, folder)?,
            None if self.eml => email_with_body(&message).and_then(|_| output::print_file(&message.mime))?,
            None => self.format.print(&message_json(&message), &message_text(&message))?,
        }
        Ok(ExitStatus::Done)
    }

    fn save_attachments(&self, attachments: &[Attachment], folder: &Path) -> Result<(), CommandError> {
        if attachments.is_empty() {
            return output::print_note("the email has no attachments");
        }
        let failed = |error| CommandError::Other(format!("cannot save into {}: {error}", folder.display()));
        fs::create_dir_all(folder).map_err(failed)?;
        for attachment in attachments {
            let path = save(attachment, folder).map_err(failed)?.display().to_string();
            let json =
                json!({ "path": path, "filename": attachment.filename, "content_type": attachment.content_type });
            self.format.print_line(&json, &format!("{path}\n"))?;
        }
        Ok(())
    }
}

/// Shown if there is no content.
const ERASED: &str = "the content of the message was erased, or its request was invalid";

const SENSITIVE: &str = "the email is sensitive, so nobody is shown its body";

fn email_with_body(message: &GetMessageResponse) -> Result<&Email, CommandError> {
    match &message.request {
        Some(request) if request.sensitive => Err(SENSITIVE),
        request => request.as_ref().and_then(|request| request.email.as_ref()).ok_or(ERASED),
    }
    .map_err(|cause| CommandError::NotFound(cause.to_owned()))
}

/// Writes an attachment into a file that did not exist, and returns its path.
fn save(attachment: &Attachment, folder: &Path) -> io::Result<PathBuf> {
    let name = safe_filename(&attachment.filename);
    let (stem, extension) = split_extension(&name);
    let (mut path, mut number) = (folder.join(&name), 1_u64);
    loop {
        // `create_new` also refuses a symbolic link, which could point outside the folder.
        match File::create_new(&path) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
            created => return created?.write_all(&attachment.content).map(|()| path),
        }
        path = folder.join(format!("{stem}-{number}{extension}"));
    }
}

fn message_json(message: &GetMessageResponse) -> Value {
    json!({
        "summary": or_null(message.summary.clone()),
        "client": message.client,
        "idempotency_key": or_null(message.idempotency_key.clone()),
        "priority": priority(message),
        "submitted_by_smtp": message.submitted_by_smtp,
        "status": message.status.as_ref().map(status::to_json),
        "request": message.request.as_ref().map(input_files::to_json),
    })
}

/// The message's priority, or `None` if the server does not report it.
fn priority(message: &GetMessageResponse) -> Option<&'static str> {
    Some(strip(message.priority().as_str_name(), "PRIORITY_")).filter(|word| *word != "-")
}

fn message_text(message: &GetMessageResponse) -> String {
    let status = message.status.as_ref().map(status::for_people).unwrap_or_default();
    // The first line has the ID and the status.
    let (heading, status) = status.split_at(status.find('\n').map_or(0, |end| end + 1));
    let fact =
        |name: &str, value: &str| if value.is_empty() { String::new() } else { format!("  {name:<13} {value}\n") };
    let mut shown = [heading, &fact("summary", &message.summary), status].concat();
    shown += &fact("client", &message.client);
    shown += &fact("submitted by", if message.submitted_by_smtp { "SMTP" } else { "" });
    shown += &fact("priority", priority(message).unwrap_or_default());
    shown += &fact("idempotency", &message.idempotency_key);
    let Some((request, email)) = message.request.as_ref().and_then(|request| Some((request, request.email.as_ref()?)))
    else {
        return shown + &fact("email", ERASED);
    };
    shown.push_str("  email\n");
    let lines = facts(email).into_iter().chain(request.sensitive.then(|| ("body", SENSITIVE.to_owned())));
    shown.extend(lines.map(|(name, value)| format!("    {name:<11} {value}\n")));
    shown
}

/// The fields of an email, one per line.
fn facts(email: &Email) -> Vec<(&'static str, String)> {
    let lists = [("to", &email.to), ("cc", &email.cc), ("bcc", &email.bcc), ("reply to", &email.reply_to)];
    let mut facts = vec![("from", email.from.as_ref().map(mailbox).unwrap_or_default())];
    facts.extend(lists.into_iter().flat_map(|(name, list)| list.iter().map(move |each| (name, mailbox(each)))));
    facts.push(("subject", email.subject.clone()));
    facts.extend(email.headers.iter().map(|header| ("header", format!("{}: {}", header.name, header.value))));
    let bodies = [("text", &email.text), ("html", &email.html)];
    facts.extend(bodies.into_iter().filter(|(_, body)| !body.is_empty()).map(|(name, body)| (name, bytes(body.len()))));
    facts.extend(email.attachments.iter().map(|attachment| {
        let size = bytes(attachment.content.len());
        ("attachment", format!("{}  {}  {size}", attachment.filename, attachment.content_type))
    }));
    facts.extend(email.tags.iter().map(|tag| ("tag", tag.clone())));
    facts
}

fn mailbox(mailbox: &Mailbox) -> String {
    match mailbox.name.as_str() {
        "" => mailbox.address.clone(),
        name => format!("{name} <{}>", mailbox.address),
    }
}

fn bytes(count: usize) -> String {
    counted(count as u64, "byte", "bytes")
}
