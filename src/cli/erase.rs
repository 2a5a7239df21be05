//! `postrider erase`.

use clap::Args;
use postrider_email::message::MessageId;
use postrider_primitives::plural::counted;
use postrider_proto::v1::{
    EraseMessagesRequest, EraseMessagesResponse, MessageFilter, MessageSelection, message_selection::Selection,
};
use serde_json::json;

use super::{
    CommandError, ExitStatus,
    bulk::{BulkOptions, run_batches},
    confirmation,
    connection::OperatorClient,
    filter::note_uncompared,
    output,
    selection::{SelectedMessages, id_selection},
};

/// How many messages one call examines, so that no call takes long in a large outbox.
const ERASE_PAGE_SIZE: i32 = 20_000;

/// Erase the content of messages, and keep a minimal record.
///
/// An address selects every message that has it in From, To, Cc, Bcc or Reply-To, and is removed from them. With IDs or
/// filters, every address is removed from the messages and their copies. The content cannot be shown or sent again
/// afterwards. Messages that are still to be sent are skipped: cancel them first.
#[derive(Debug, Args)]
#[command(
    override_usage = "postrider erase [OPTIONS] [ADDRESS | MESSAGE_ID...]",
    after_help = "\
Examples:
  postrider erase ada@example.org --dry-run
  postrider erase ada@example.org
  postrider erase --of-client shop --tag customer-42"
)]
pub(super) struct Erase {
    /// The person's address, in upper or lower case.
    #[arg(value_name = "ADDRESS")]
    person: Option<String>,
    /// Message IDs, in place of the address.
    #[arg(value_name = "MESSAGE_ID")]
    message_ids: Vec<String>,
    /// Erase even if the emails went to over ten other people.
    #[arg(long)]
    allow_other_people: bool,
    #[command(flatten)]
    options: BulkOptions,
}

/// The messages to erase.
enum Target {
    Person(String),
    Ids(Vec<String>),
    Matching(Box<MessageFilter>),
}

/// Whether a pass through the outbox only counts the messages (a dry run) or erases them.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Pass {
    Count,
    Erase,
}

impl Erase {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let target = self.target()?;
        let BulkOptions { dry_run, format, service, .. } = &self.options;
        let mut client = self.options.filter.connect(service).await?;
        if self.options.needs_confirmation() {
            self.confirm(&target, &mut client).await?;
        }
        let pass = if *dry_run { Pass::Count } else { Pass::Erase };
        let totals = self.erase(&target, &mut client, pass).await?;
        if *dry_run && !format.is_json() {
            output::prompt(&self.subjects(&target, &mut client).await?)?;
        }
        let status = self.report(&target, &totals)?;
        Box::pin(target.listed().note_due_left_out(service, &mut client)).await?;
        Ok(status)
    }

    fn target(&self) -> Result<Target, CommandError> {
        let BulkOptions { filter: options, service, .. } = &self.options;
        let filter = options.read_by_acceptance()?;
        let has_filter = filter != MessageFilter::default();
        match &self.person {
            None if has_filter => options.check_mistakes(service).map(|()| Target::Matching(filter.into())),
            // The first argument lands in `person`, even if it is an ID.
            Some(first) if !has_filter && first.parse::<MessageId>().is_ok() => {
                Ok(Target::Ids([first].into_iter().chain(&self.message_ids).cloned().collect()))
            }
            Some(address) if !has_filter && self.message_ids.is_empty() => {
                service.refuse_client_option("erase covers the messages of every client")?;
                Ok(Target::Person(address.clone()))
            }
            _ => Err(CommandError::usage("select messages either by one address, by their IDs, or by filter options")),
        }
    }

    async fn confirm(&self, target: &Target, client: &mut OperatorClient) -> Result<(), CommandError> {
        let found = self.erase(target, client, Pass::Count).await?;
        note_uncompared(found.uncompared_subjects)?;
        let warning = sender_warning(found.as_sender).map(|warning| warning + "\n").unwrap_or_default();
        let details = self.subjects(target, client).await? + &warning;
        let messages = counted(found.count, "message", "messages") + &and_refused(found.refused_emails);
        let which = match target {
            Target::Person(_) => " with this address, of every client".to_owned(),
            Target::Ids(_) => String::new(),
            Target::Matching(filter) if filter.client.is_empty() => " of every client".to_owned(),
            Target::Matching(filter) => format!(" of client {}", filter.client),
        };
        confirmation::ask(&self.options.service, &details, &format!("Erase {messages}{which}?"))
    }

    /// A table of the subjects that a filter selects; empty without a filter.
    async fn subjects(&self, target: &Target, client: &mut OperatorClient) -> Result<String, CommandError> {
        if !matches!(target, Target::Matching(_)) {
            return Ok(String::new());
        }
        target.listed().subjects_table(&self.options.service, client).await
    }

    /// Calls `EraseMessages` page by page, and returns the totals. A filter is sent as it is, and not as the IDs of a
    /// list: during an upgrade, that list could come from a process that ignores a condition.
    async fn erase(
        &self,
        target: &Target,
        client: &mut OperatorClient,
        pass: Pass,
    ) -> Result<EraseMessagesResponse, CommandError> {
        let dry_run = pass == Pass::Count;
        let mut totals = EraseMessagesResponse::default();
        let mut next_page = Some(String::new());
        let count = run_batches(dry_run, erased_text, async || {
            let Some(page_token) = next_page.take() else { return Ok(None) };
            let request = EraseMessagesRequest {
                dry_run,
                page_size: ERASE_PAGE_SIZE,
                page_token,
                allow_other_people: self.allow_other_people,
                ..target.request()
            };
            let page = client.erase_messages(self.options.service.request(request)).await?.into_inner();
            totals.as_sender += page.as_sender;
            totals.uncompared_subjects += page.uncompared_subjects;
            totals.refused_emails += page.refused_emails;
            totals.still_on_their_way += page.still_on_their_way;
            next_page = Some(page.next_page_token).filter(|token| !token.is_empty());
            Ok(Some(page.count))
        });
        let count = count.await?;
        Ok(EraseMessagesResponse { count, ..totals })
    }

    fn report(&self, target: &Target, totals: &EraseMessagesResponse) -> Result<ExitStatus, CommandError> {
        let &EraseMessagesResponse { count, as_sender, still_on_their_way, refused_emails, .. } = totals;
        let dry_run = self.options.dry_run;
        let summary = if dry_run { format!("{count} would be erased") } else { erased_text(count) };
        let json = json!({
            "count": count,
            "as_sender": as_sender,
            "still_on_their_way": still_on_their_way,
            "refused_emails": refused_emails,
            "dry_run": dry_run,
        });
        self.options.format.print_line(&json, &format!("{summary}{}\n", and_refused(refused_emails)))?;
        note_uncompared(totals.uncompared_subjects)?;
        if let Some(warning) = sender_warning(as_sender) {
            output::print_note(&warning)?;
        }
        if still_on_their_way == 0 {
            return Ok(ExitStatus::Done);
        }
        let skipped = counted(
            still_on_their_way,
            "more is still to be sent: cancel it",
            "more are still to be sent: cancel them",
        );
        let selection = match target {
            Target::Person(_) => "--recipient ADDRESS",
            Target::Ids(_) => "ID",
            Target::Matching(_) => "with the same filters and --scheduled included",
        };
        output::print_note(&format!("{skipped} (postrider cancel {selection}) or wait, then erase again"))?;
        Ok(if dry_run { ExitStatus::Done } else { ExitStatus::Waiting })
    }
}

impl Target {
    /// The messages that its filter selects, and that can be erased; none without a filter.
    fn listed(&self) -> SelectedMessages {
        let Self::Matching(filter) = self else { return SelectedMessages::default() };
        SelectedMessages::default().preceded_by(MessageFilter::clone(filter), |status| !status.is_queued())
    }

    fn request(&self) -> EraseMessagesRequest {
        let selection = match self {
            Self::Person(address) => return EraseMessagesRequest { address: address.clone(), ..Default::default() },
            Self::Ids(ids) => id_selection(ids.clone()),
            Self::Matching(filter) => {
                MessageSelection { selection: Some(Selection::Filter(MessageFilter::clone(filter))) }
            }
        };
        EraseMessagesRequest { selection: Some(selection), ..Default::default() }
    }
}

fn erased_text(count: u64) -> String {
    counted(count, "was erased", "were erased")
}

/// What follows the number of messages if an erasure covers refused emails too.
fn and_refused(count: u64) -> String {
    if count == 0 {
        return String::new();
    }
    format!(" (and {})", counted(count, "refused email", "refused emails"))
}

/// Returns a warning if the address has sent any of the counted emails. `as_sender` is how many it has sent. The
/// warning matters if the address belongs to an application: erasing it also erases that application's emails to many
/// other people.
fn sender_warning(as_sender: u64) -> Option<String> {
    let emails = counted(as_sender, "email", "emails");
    (as_sender > 0).then(|| format!("this address is a sender: the count includes {emails} from it, to any recipient"))
}
