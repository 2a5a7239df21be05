//! The messages that a command changes, in batches of one call each, and the preview of them.

use std::collections::{BTreeMap, HashSet};

use postrider_email::delivery::Status;
use postrider_monitoring::wording::SubjectCounts;
use postrider_operations::operator::{MAX_LISTED_MESSAGES, left_for_next_time};
use postrider_primitives::plural::counted;
use postrider_proto::v1::{
    DecidingMessage, ListMessagesRequest, MessageFilter, MessageIds, MessageSelection, MessageSummary,
    message_selection::Selection,
};
use postrider_server::contract::{
    from_proto::{awaiting_copy, has_condition, is_by_result},
    to_proto,
};
use prost_types::Timestamp;
use time::OffsetDateTime;

use super::{
    CommandError,
    bulk::BulkOptions,
    confirmation,
    connection::{ConnectionOptions, OperatorClient},
    filter::{note_uncompared, print_hint, subject_counts_table},
    output::{self, table},
    values::time_text,
};

pub(super) fn id_selection(message_ids: Vec<String>) -> MessageSelection {
    MessageSelection { selection: Some(Selection::Ids(MessageIds { message_ids })) }
}

/// The maximum number of messages per call, which keeps each call short.
pub(super) const BATCH_SIZE: usize = 1_000;

/// The selected messages that a command has not processed yet.
#[derive(Clone, Default)]
pub(super) struct SelectedMessages {
    /// Those whose IDs are known.
    found: Vec<Selected>,
    /// Those that a preview has left out. They get only another dry run, which says why.
    pub(super) skipped: Vec<Selected>,
    /// The lists that have the others, the next one last.
    lists: Vec<List>,
    /// How many messages the lists have left out so far, because their subjects are hidden or masked.
    pub(super) uncompared_subjects: u64,
}

/// The messages that a preview has shown, and the lists that it has found them in.
pub(super) struct Preview {
    ids: Vec<String>,
    lists: Vec<List>,
}

/// The messages that match `filter`, starting at the page `page_token`.
#[derive(Clone)]
struct List {
    filter: MessageFilter,
    /// The statuses that the action takes.
    eligible: Vec<i32>,
    page_token: String,
}

#[derive(Clone, Default)]
pub(super) struct Selected {
    id: String,
    client: String,
    /// `None` if the command names the message by its ID.
    subject: Option<String>,
    recipients: Vec<String>,
}

/// What a call has done to a batch.
pub(super) struct Changed {
    pub count: u64,
    /// In a dry run, the messages that would change.
    pub ids: Vec<String>,
}

impl Selected {
    /// The messages that an action takes for a row of a list.
    fn of_row(row: MessageSummary, eligible: &[i32]) -> Vec<Self> {
        let own = DecidingMessage { message_id: row.message_id, status: row.status };
        let messages = if row.deciding_messages.is_empty() { vec![own] } else { row.deciding_messages };
        let selected = |id| Self {
            id,
            client: row.client.clone(),
            subject: Some(row.subject.clone()),
            recipients: row.recipients.clone(),
        };
        messages.into_iter().filter(|one| eligible.contains(&one.status)).map(|one| selected(one.message_id)).collect()
    }

    /// A table of the messages with their recipients; empty if they are too many, or were named by their IDs.
    fn table(messages: &[Self]) -> String {
        let row = |one: &Self| Some([one.id.clone(), one.recipients.join(", "), one.subject.clone()?]);
        let rows = Vec::from_iter(messages.iter().filter_map(row));
        if !(1..=MAX_LISTED_MESSAGES).contains(&rows.len()) {
            return String::new();
        }
        format!("\n{}", table(["MESSAGE", "TO", "SUBJECT"], rows))
    }

    pub(super) fn selection(batch: &[Self]) -> MessageSelection {
        id_selection(batch.iter().map(|one| one.id.clone()).collect())
    }
}

impl Changed {
    /// Fails if a dry run has counted messages without naming them, since the action could then take others.
    pub(super) fn checked(self) -> Result<Self, CommandError> {
        if self.count > 0 && self.ids.is_empty() {
            return Err(CommandError::other("the server is too old for a preview: upgrade it, or add --yes"));
        }
        Ok(self)
    }

    /// Splits a batch into the messages that would change, and the others.
    fn split(&self, batch: Vec<Selected>) -> (Vec<Selected>, Vec<Selected>) {
        let ids: HashSet<&String> = self.ids.iter().collect();
        batch.into_iter().partition(|one| ids.contains(&one.id))
    }

    /// Adds the messages of a batch that would change.
    pub(super) fn add_to(&self, batch: Vec<Selected>, shown: &mut ShownMessages) {
        shown.add(&self.split(batch).0);
    }
}

/// What a preview or a dry run shows of its messages.
#[derive(Default)]
pub(super) struct ShownMessages {
    subjects: SubjectCounts,
    /// One more than are listed, which shows that they are too many.
    first: Vec<Selected>,
}

impl ShownMessages {
    fn add(&mut self, messages: &[Selected]) {
        self.subjects.add(messages.iter().filter_map(|one| one.subject.clone()));
        let room = MAX_LISTED_MESSAGES + 1 - self.first.len();
        self.first.extend(messages.iter().take(room).cloned());
    }

    pub(super) fn tables(&self) -> String {
        subject_counts_table("MESSAGES", &self.subjects) + &Selected::table(&self.first)
    }
}

impl Preview {
    /// Says how many messages have come to match since, if any.
    pub(super) async fn note_left_out(
        self,
        service: &ConnectionOptions,
        client: &mut OperatorClient,
        dry_run: impl AsyncFn(&mut OperatorClient, MessageSelection) -> Result<Changed, CommandError>,
    ) -> Result<(), CommandError> {
        let mut again = SelectedMessages { lists: self.lists, ..SelectedMessages::default() };
        let matching = again.count(service, client, dry_run).await;
        note_left_out(&self.ids, matching.map(|all| all.found.into_iter().map(|one| one.id).collect()))
    }
}

/// Says how many messages have come to match since a preview. The action is done, so a failure of the second count is no
/// error.
pub(super) fn note_left_out(
    previewed: &[String],
    matching: Result<Vec<String>, CommandError>,
) -> Result<(), CommandError> {
    match matching.map(|matching| left_for_next_time(previewed, &matching)) {
        Ok(None) => Ok(()),
        Ok(Some(note)) => output::print_note(&note),
        Err(error) => output::print_note(&format!("it could not be checked whether more messages match: {error}")),
    }
}

impl SelectedMessages {
    /// Selects the messages with these IDs. Without IDs, selects those that match the filter and whose status
    /// `is_eligible`. Fails without IDs, a filter or `--all`, so that no command changes every message by mistake.
    pub(super) fn read(
        options: &BulkOptions,
        ids: &[String],
        all: bool,
        is_eligible: fn(Status) -> bool,
    ) -> Result<Self, CommandError> {
        if ids.is_empty() {
            options.filter.check_mistakes(&options.service)?;
        }
        let mut filter = options.filter.read()?;
        if !ids.is_empty() {
            if all || filter != MessageFilter::default() {
                return Err(CommandError::usage("use either message IDs or filter options, not both"));
            }
            return Ok(Self::ids(ids));
        }
        if !all && !has_condition(&filter) {
            return Err(CommandError::usage("select messages by their IDs, by filter options, or with --all"));
        }

        if !is_by_result(&filter) {
            let is_wanted = |status: &i32| filter.statuses.is_empty() || filter.statuses.contains(status);
            filter.statuses = statuses(is_eligible).into_iter().filter(is_wanted).collect();
            if filter.statuses.is_empty() {
                return Ok(Self::default());
            }
        }
        Ok(Self::default().preceded_by(filter, is_eligible))
    }

    pub(super) fn ids(ids: &[String]) -> Self {
        let found = ids.iter().map(|id| Selected { id: id.clone(), ..Selected::default() });
        Self { found: found.collect(), ..Self::default() }
    }

    /// Puts the messages first that match a filter and whose status `is_eligible`.
    pub(super) fn preceded_by(mut self, filter: MessageFilter, is_eligible: fn(Status) -> bool) -> Self {
        self.lists.push(List { filter, eligible: statuses(is_eligible), page_token: String::new() });
        self
    }

    /// Puts the emails of a filter first whose automatic copy is still to be made.
    pub(super) fn preceded_by_awaiting_copies(self, filter: &MessageFilter) -> Self {
        match awaiting_copy(filter).filter(|_| self.found.is_empty()) {
            Some(awaiting) => self.preceded_by(awaiting, |status| status == Status::SuccessSent),
            None => self,
        }
    }

    /// The filter of the next list, if there is one.
    pub(super) fn filter(&mut self) -> Option<&mut MessageFilter> {
        self.lists.last_mut().map(|list| &mut list.filter)
    }

    /// Says how many messages have become due in the period of the next list, and are not in that list.
    pub(super) async fn note_due_left_out(
        self,
        service: &ConnectionOptions,
        client: &mut OperatorClient,
    ) -> Result<(), CommandError> {
        let Some(list) = self.lists.last().cloned() else { return Ok(()) };
        let Some(filter) = only_due(&list.filter) else { return Ok(()) };
        let due = Self { lists: vec![List { filter, ..list }], ..Self::default() };
        let due = due.all_ids(service, client).await?;
        if due.is_empty() {
            return Ok(());
        }
        // A filter by provider has some of them already, since they were sent in its period.
        let count = due.difference(&self.all_ids(service, client).await?).count();
        if count == 0 {
            return Ok(());
        }
        output::print_note(&format!(
            "left out {} accepted earlier and due in this period; \
             to select by due time, use --due-since with --scheduled excluded",
            counted(count as u64, "message that was", "messages that were")
        ))
    }

    async fn all_ids(
        mut self,
        service: &ConnectionOptions,
        client: &mut OperatorClient,
    ) -> Result<HashSet<String>, CommandError> {
        let mut ids = HashSet::new();
        while let Some(batch) = self.next_batch(service, client).await? {
            ids.extend(batch.into_iter().map(|one| one.id));
        }
        output::clear_progress();
        Ok(ids)
    }

    /// A table of the most frequent subjects. It is empty if nothing matches.
    pub(super) async fn subjects_table(
        mut self,
        service: &ConnectionOptions,
        client: &mut OperatorClient,
    ) -> Result<String, CommandError> {
        let mut counts = SubjectCounts::default();
        while let Some(batch) = self.next_batch(service, client).await?
            && !counts.stop_at_limit()
        {
            counts.add(batch.into_iter().filter_map(|one| one.subject));
        }
        output::clear_progress();
        Ok(subject_counts_table("MATCHING", &counts))
    }

    /// Shows the messages that would change, and asks for confirmation. `verb` starts the question, as in "Cancel 3
    /// messages?". `dry_run` runs the action. Afterwards it selects only the messages that were shown. Asks nothing if
    /// none would change, or if the command names them.
    pub(super) async fn confirm(
        &mut self,
        verb: &str,
        service: &ConnectionOptions,
        client: &mut OperatorClient,
        dry_run: impl AsyncFn(&mut OperatorClient, MessageSelection) -> Result<Changed, CommandError>,
    ) -> Result<Option<Preview>, CommandError> {
        if self.lists.is_empty() {
            return Ok(None);
        }
        let lists = self.lists.clone();
        let counted_messages = self.count(service, client, dry_run).await?;
        note_uncompared(self.uncompared_subjects)?;
        *self = counted_messages;
        if self.found.is_empty() {
            return Ok(None);
        }
        let messages = counted(self.found.len() as u64, "message", "messages");
        confirmation::ask(service, &self.preview(), &format!("{verb} {messages}?"))?;
        Ok(Some(Preview { ids: self.found.iter().map(|one| one.id.clone()).collect(), lists }))
    }

    /// Goes through the lists, and returns the messages that would change and those that would not.
    async fn count(
        &mut self,
        service: &ConnectionOptions,
        client: &mut OperatorClient,
        dry_run: impl AsyncFn(&mut OperatorClient, MessageSelection) -> Result<Changed, CommandError>,
    ) -> Result<Self, CommandError> {
        let mut all = Self::default();
        while let Some(batch) = self.next_batch(service, client).await? {
            let changed = dry_run(client, Selected::selection(&batch)).await?;
            let (changed, skipped) = changed.split(batch);
            all.found.extend(changed);
            all.skipped.extend(skipped);
            output::show_progress(&format!("{} counted …", all.found.len()));
        }
        output::clear_progress();
        Ok(all)
    }

    /// Tables of the messages that were found, and of their clients.
    fn preview(&self) -> String {
        let mut shown = ShownMessages::default();
        shown.add(&self.found);
        let mut by_client = BTreeMap::<&str, u64>::new();
        self.found.iter().for_each(|one| *by_client.entry(&one.client).or_default() += 1);
        let rows = by_client.into_iter().map(|(name, count)| [name.to_owned(), count.to_string()]);
        shown.tables() + "\n" + &table(["CLIENT", "MESSAGES"], rows)
    }

    /// The messages for the next call; `None` at the end.
    pub(super) async fn next_batch(
        &mut self,
        service: &ConnectionOptions,
        client: &mut OperatorClient,
    ) -> Result<Option<Vec<Selected>>, CommandError> {
        // A page may be empty although more pages follow.
        while self.found.is_empty() {
            let Some(list) = self.lists.pop() else { return Ok(None) };
            let request = ListMessagesRequest {
                filter: Some(list.filter.clone()),
                page_size: i32::try_from(BATCH_SIZE).unwrap_or(i32::MAX),
                page_token: list.page_token,
                ..Default::default()
            };
            let page = client.list_messages(service.request(request)).await?.into_inner();
            if self.lists.is_empty() {
                print_hint(&page)?;
            }
            self.uncompared_subjects += page.uncompared_subjects;
            self.found.extend(page.messages.into_iter().flat_map(|row| Selected::of_row(row, &list.eligible)));
            if self.found.is_empty() && page.searched_back_to.is_some() {
                output::show_progress(&format!("searched back to {} …", time_text(page.searched_back_to)));
            }
            if !page.next_page_token.is_empty() {
                self.lists.push(List { page_token: page.next_page_token, ..list });
            }
        }
        Ok(Some(self.found.drain(..self.found.len().min(BATCH_SIZE)).collect()))
    }
}

/// [`Filter::only_due`](postrider_email::filter::Filter::only_due) for a filter of the API.
fn only_due(filter: &MessageFilter) -> Option<MessageFilter> {
    let order = |time: &Timestamp| (time.seconds, time.nanos);
    let since = filter.accepted_after?;
    let now = to_proto::timestamp(OffsetDateTime::now_utc());
    let start = filter.due_after.into_iter().chain([since]).max_by_key(order)?;
    let end = filter.accepted_before.into_iter().chain(filter.due_before).chain([now]).min_by_key(order)?;
    (order(&start) < order(&end)).then(|| MessageFilter {
        accepted_after: None,
        accepted_before: Some(since),
        due_after: Some(start),
        due_before: Some(end),
        ..filter.clone()
    })
}

fn statuses(is_eligible: fn(Status) -> bool) -> Vec<i32> {
    Status::ALL
        .into_iter()
        .filter(|status| is_eligible(*status))
        .map(|status| to_proto::status(status).into())
        .collect()
}
