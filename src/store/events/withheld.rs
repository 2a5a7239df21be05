//! Keeps back the bounces and delays that may only repeat a provider's refusal. [`StoredMessage::report_use`] says which
//! ones those are.
//!
//! Some wait in `withheld_bounce`, where nobody sees them: for the outcome of their attempt, or for an operator's
//! confirmation. Each change of their message looks at them again. A row has no address. It keeps its text, which may
//! quote one, only while it waits for the outcome.
//!
//! [`StoredMessage::report_use`]: postrider_email::delivery::StoredMessage::report_use

use postrider_config::ComplaintScope;
use postrider_email::{
    delivery::{
        DeliveryEvent, DeliveryEventKind, Event, EventCause, IncomingEvent, PartialReports, RecordedEvent, ReportUse,
        Verdict, one_line,
    },
    message::{MessageId, RecipientIndex},
};
use postrider_primitives::boxed;
use time::OffsetDateTime;
use uuid::Uuid;

use super::{
    EventLog, EventRow,
    record::{MatchedEvent, StoredEvents, find_messages, fingerprint, plausible_time, stored_code},
};
use crate::{
    Change, Extent, Mode, Outbox, StoreError,
    database::Tx,
    outbox::{change, envelopes},
};

/// A row of `withheld_bounce`. One without a `bounce_reason` is a delay.
struct WithheldBounce {
    message_id: Uuid,
    fingerprint: i64,
    occurred_at: OffsetDateTime,
    received_at: OffsetDateTime,
    bounce_reason: Option<String>,
    permanent: Option<bool>,
    recipient_index: Option<i16>,
    provider: String,
    code: String,
    detail: Option<String>,
    cause: Option<String>,
    is_about_other_address: bool,
}

impl Outbox {
    /// Looks again at the reports that wait for an outcome. The end of a round does that too, but not if it is
    /// put back, or if the previous release runs it. Runs one SQL statement if there is no such report.
    #[boxed]
    pub async fn release_withheld_bounces(&self) -> Result<(), StoreError> {
        let pool = &self.database().general_pool;
        let statement =
            || sqlx::query_scalar!("select message_id from withheld_bounce where detail is not null").fetch_all(pool);
        self.release_withheld_of(&pool.with_retries("record_events", statement).await?).await
    }

    /// Looks again at the withheld reports of these messages, as each change does. Runs no statement if there is none.
    pub(crate) async fn release_withheld_of(&self, ids: &[Uuid]) -> Result<(), StoreError> {
        self.change("record_events", ids, Mode::Write, |_| {}).await.map(drop)
    }
}

impl EventLog {
    /// Leaves the events that are to be recorded, and returns the messages whose withheld reports those may release. Runs
    /// no statement if none is a bounce or a delay of a message.
    pub(super) async fn retain_recordable(&self, events: &mut Vec<IncomingEvent>) -> Result<Vec<Uuid>, StoreError> {
        let mut messages = self.read_and_withhold(events, Mode::DryRun).await?;
        // Under the lock, an outcome or a confirmation either finds the bounce, or is found here.
        if events.iter().any(|incoming| is_wait(report_use(incoming, &messages))) {
            messages = self.read_and_withhold(events, Mode::Write).await?;
        }
        events.retain(|incoming| report_use(incoming, &messages) == ReportUse::Record);
        Ok(messages.iter().filter(|change| change.has_withheld_bounce).map(|change| change.id).collect())
    }

    /// Returns the messages of the bounces and delays.
    async fn read_and_withhold(&self, events: &[IncomingEvent], mode: Mode) -> Result<Vec<Change>, StoreError> {
        let ids = Vec::from_iter(events.iter().filter_map(doubted_message).map(MessageId::as_uuid));
        let mut all = Vec::new();
        for ids in &change::batches(&ids) {
            let transaction = || async {
                let (mut tx, mut messages) = change::begin(&self.database, ids, mode, Extent::History).await?;
                if mode == Mode::Write {
                    withhold(&mut tx, events, &mut messages).await?;
                }
                tx.commit().await.map(|()| messages)
            };
            all.extend(self.database.general_pool.with_retries("record_events", transaction).await?);
        }
        all.sort_unstable_by_key(|change| change.id);
        Ok(all)
    }

    /// Records or drops the withheld reports of these locked messages that need not wait any more, and applies them.
    pub(crate) async fn release_withheld(&self, tx: &mut Tx, changes: &mut [Change]) -> sqlx::Result<StoredEvents> {
        let mut released = Vec::new();
        for row in read_withheld(tx, changes).await? {
            let Some(index) = change::position(changes, row.message_id) else { continue };
            let change = &mut changes[index];
            let report = row.to_report(change)?;
            match change.message.report_use(&report, change.now) {
                ReportUse::AwaitOutcome => {}
                ReportUse::AwaitConfirmation => row.remove_detail(tx).await?,
                ReportUse::Drop => row.delete(tx).await?,
                ReportUse::Record => {
                    row.delete(tx).await?;
                    released.push((row.to_incoming(report.event.clone()), row));
                    change.message.reports.push(report);
                    // It may be all that is known of an attempt whose reply was lost.
                    change.apply_without_result(Event::Reported(PartialReports::Ignore)).ok();
                }
            }
        }
        if released.is_empty() {
            return Ok(StoredEvents::default());
        }
        let messages = find_messages(tx, &Vec::from_iter(released.iter().map(|(incoming, _)| incoming))).await?;
        let matched = Vec::from_iter(released.iter().map(|(incoming, row)| MatchedEvent {
            fingerprint: row.fingerprint,
            recipient_index: row.recipient().map(|recipient| recipient.0.into()),
            ..MatchedEvent::new(incoming, &messages)
        }));
        // None of them is a complaint, so their scope does not matter.
        let counts = self.insert_events(tx, &matched, ComplaintScope::Client).await?;
        Ok(StoredEvents { counts, messages })
    }

    /// Removes the withheld bounces of the messages below this ID that are gone.
    pub(super) async fn remove_withheld(&self, below: Uuid) -> Result<(), StoreError> {
        let pool = &self.database.slow_query_pool;
        let old = || {
            sqlx::query_scalar!("select distinct message_id from withheld_bounce where message_id < $1", below)
                .fetch_all(pool)
        };
        let mut gone = pool.with_retries("remove", old).await?;
        let stored = envelopes::read(pool, "remove", gone.clone()).await?;
        gone.retain(|id| !stored.contains_key(id));
        let statement = || sqlx::query!("delete from withheld_bounce where message_id = any ($1)", &gone);
        self.database.slow_query_pool.execute_with_retries("remove", statement).await.map(drop)
    }
}

impl WithheldBounce {
    fn recipient(&self) -> Option<RecipientIndex> {
        self.recipient_index.map(|index| RecipientIndex(index.unsigned_abs()))
    }

    fn to_report(&self, message: &Change) -> sqlx::Result<RecordedEvent> {
        let kind = if self.bounce_reason.is_some() { DeliveryEventKind::Bounced } else { DeliveryEventKind::Delayed };
        let stored = EventRow {
            kind: kind.as_str().to_owned(),
            bounce_reason: self.bounce_reason.clone(),
            permanent: self.permanent,
            cause: self.cause.clone(),
            occurred_at: self.occurred_at,
            recipient: self.recipient().and_then(|index| message.addresses.get(usize::from(index.0)).cloned()),
            provider: self.provider.clone(),
            code: self.code.clone(),
            detail: self.detail.clone().unwrap_or_default(),
        };
        Ok(RecordedEvent {
            event: stored.into_event().map_err(|error| sqlx::Error::Decode(error.into()))?,
            recipient_index: self.recipient(),
            received_at: self.received_at,
            is_about_other_address: self.is_about_other_address,
        })
    }

    fn to_incoming(&self, event: DeliveryEvent) -> IncomingEvent {
        IncomingEvent {
            event,
            deduplication_key: String::new(),
            message_id: MessageId::from_uuid(self.message_id).ok(),
            provider_message_id: None,
            is_about_other_address: self.is_about_other_address,
        }
    }

    async fn remove_detail(&self, tx: &mut Tx) -> sqlx::Result<()> {
        if self.detail.is_none() {
            return Ok(());
        }
        let statement = sqlx::query!(
            "update withheld_bounce set detail = null where message_id = $1 and fingerprint = $2",
            self.message_id,
            self.fingerprint
        );
        statement.execute(tx).await.map(drop)
    }

    async fn delete(&self, tx: &mut Tx) -> sqlx::Result<()> {
        let statement = sqlx::query!(
            "delete from withheld_bounce where message_id = $1 and fingerprint = $2",
            self.message_id,
            self.fingerprint
        );
        statement.execute(tx).await.map(drop)
    }
}

/// The latest comes first, since it can release earlier ones. Runs no statement if none of the messages has any.
async fn read_withheld(tx: &mut Tx, changes: &[Change]) -> sqlx::Result<Vec<WithheldBounce>> {
    let ids = Vec::from_iter(changes.iter().filter(|change| change.has_withheld_bounce).map(|change| change.id));
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let statement = sqlx::query_as!(
        WithheldBounce,
        "
        select
            message_id, fingerprint, occurred_at, received_at, bounce_reason, permanent, recipient_index, provider, code,
            detail, cause, is_about_other_address
        from withheld_bounce
        where message_id = any ($1)
        order by received_at desc
        ",
        &ids
    );
    statement.fetch_all(tx).await
}

/// Stores those of the events that have to wait, and are about these locked messages.
async fn withhold(tx: &mut Tx, events: &[IncomingEvent], messages: &mut [Change]) -> sqlx::Result<()> {
    for incoming in events {
        let Some(index) = doubted_message(incoming).and_then(|id| change::position(messages, id.as_uuid())) else {
            continue;
        };
        let change = &mut messages[index];
        let report = as_report(incoming, change);
        let detail = match change.message.report_use(&report, change.now) {
            ReportUse::AwaitOutcome => {
                change.apply(Event::ReportWithheld);
                Some(one_line(&report.event.detail, Verdict::DETAIL_LIMIT))
            }
            ReportUse::AwaitConfirmation => None,
            ReportUse::Drop | ReportUse::Record => continue,
        };
        change.has_withheld_bounce = true;
        let event = &report.event;
        let statement = sqlx::query!(
            "
            insert into withheld_bounce (
                message_id, fingerprint, occurred_at, received_at, bounce_reason, permanent, recipient_index, provider,
                code, detail, cause, is_about_other_address
            )
            values ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12)
            on conflict do nothing
            ",
            change.id,
            fingerprint(incoming),
            event.at,
            report.received_at,
            event.bounce.map(|bounce| bounce.reason.as_str()),
            event.bounce.map(|bounce| bounce.permanent),
            report.recipient_index.map(|index| index.0.cast_signed()),
            event.provider.as_str(),
            stored_code(event),
            detail,
            event.cause.map(EventCause::as_str),
            report.is_about_other_address
        );
        statement.execute(&mut *tx).await?;
    }
    change::write(tx, messages).await.map(drop)
}

fn report_use(incoming: &IncomingEvent, messages: &[Change]) -> ReportUse {
    let change = doubted_message(incoming).and_then(|id| change::find(messages, id));
    change.map_or(ReportUse::Record, |change| change.message.report_use(&as_report(incoming, change), change.now))
}

fn is_wait(report_use: ReportUse) -> bool {
    matches!(report_use, ReportUse::AwaitOutcome | ReportUse::AwaitConfirmation)
}

/// The event as it would be stored.
fn as_report(incoming: &IncomingEvent, change: &Change) -> RecordedEvent {
    let index = incoming.event.find_recipient(&change.addresses);
    RecordedEvent {
        event: DeliveryEvent { at: plausible_time(&incoming.event, change.now), ..incoming.event.clone() },
        recipient_index: index.and_then(|index| index.try_into().ok()).map(RecipientIndex),
        received_at: change.now,
        is_about_other_address: incoming.may_be_about_other_address(&change.addresses),
    }
}

/// Returns `None` for an event that shows a delivery. A delivery counts whatever the provider has answered.
fn doubted_message(incoming: &IncomingEvent) -> Option<MessageId> {
    incoming.message_id.filter(|_| !incoming.event.kind.shows_delivery())
}
