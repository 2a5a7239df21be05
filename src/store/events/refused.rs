//! Keeps back the bounces and delays that a provider reports for an email that it has refused. The attempt has recorded
//! the refusal already, and another provider may deliver the email. [`History::report_use`] says which ones those are.
//!
//! A bounce after a server error waits in `withheld_bounce`, where nobody sees it, until an operator confirms that the
//! email was sent. It is stored without its address and its text, so an erasure has nothing to remove there.
//!
//! [`History::report_use`]: postrider_email::delivery::History::report_use

use postrider_config::ComplaintScope;
use postrider_email::{
    delivery::{DeliveryEventKind, EventCause, IncomingEvent, ReportUse},
    message::{MessageId, RecipientIndex},
};
use time::OffsetDateTime;
use uuid::Uuid;

use super::{
    EventLog, EventRow,
    provider_ids::SECOND_LOOKUP_DELAY,
    record::{MatchedEvent, StoredEvents, find_messages, fingerprint, plausible_time, stored_code},
};
use crate::{Change, Extent, Mode, StoreError, database::Tx, outbox::change};

impl EventLog {
    /// Leaves the events that are to be recorded. Runs no statement if none is a bounce or a delay of a message.
    pub(super) async fn keep_back_refused(&self, events: &mut Vec<IncomingEvent>) -> Result<(), StoreError> {
        let mut messages = self.read_and_withhold(events, Mode::DryRun).await?;
        // An event can arrive before the refusal is stored.
        if events.iter().any(|incoming| message_of(incoming, &messages).is_some_and(|it| is_in_progress(it, incoming)))
        {
            tokio::time::sleep(SECOND_LOOKUP_DELAY).await;
            messages = self.read_and_withhold(events, Mode::DryRun).await?;
        }
        // Under the lock, a confirmation either finds the bounce, or is found here.
        if events.iter().any(|incoming| report_use(incoming, &messages, None) == ReportUse::Withhold) {
            messages = self.read_and_withhold(events, Mode::Write).await?;
        }
        events.retain(|incoming| report_use(incoming, &messages, None) == ReportUse::Record);
        Ok(())
    }

    /// Returns the messages of the bounces and delays.
    async fn read_and_withhold(&self, events: &[IncomingEvent], mode: Mode) -> Result<Vec<Change>, StoreError> {
        let ids = change::distinct(&Vec::from_iter(events.iter().filter_map(doubted_message).map(MessageId::as_uuid)));
        let mut all = Vec::new();
        for ids in ids.chunks(change::MAX_LOCKED) {
            let transaction = || async {
                let (mut tx, messages) = change::begin(&self.database, ids, mode, Extent::History).await?;
                for incoming in events.iter().filter(|_| mode == Mode::Write) {
                    if let Some(message) = message_of(incoming, &messages)
                        && report_use(incoming, &messages, None) == ReportUse::Withhold
                    {
                        withhold(&mut tx, incoming, message).await?;
                    }
                }
                tx.commit().await.map(|()| messages)
            };
            all.extend(self.database.general_pool.with_retries("record_events", transaction).await?);
        }
        Ok(all)
    }

    /// Records the withheld bounces of these locked messages that count after their confirmation.
    pub(crate) async fn record_withheld(&self, tx: &mut Tx, confirmed: &[&Change]) -> sqlx::Result<StoredEvents> {
        let ids = Vec::from_iter(confirmed.iter().map(|change| change.id));
        let statement = sqlx::query!(
            "
            select
                message_id, fingerprint, occurred_at, bounce_reason, permanent, recipient_index, provider, code, cause,
                is_about_other_address, received_at
            from withheld_bounce
            where message_id = any ($1)
            ",
            &ids
        );
        let mut bounces = Vec::new();
        for row in statement.fetch_all(&mut *tx).await? {
            let Some(change) = confirmed.iter().find(|change| change.id == row.message_id) else { continue };
            let index = row.recipient_index.map(|index| usize::from(index.unsigned_abs()));
            let stored = EventRow {
                kind: DeliveryEventKind::Bounced.as_str().to_owned(),
                bounce_reason: row.bounce_reason,
                permanent: row.permanent,
                cause: row.cause,
                occurred_at: row.occurred_at,
                recipient: index.and_then(|index| change.addresses.get(index).cloned()),
                provider: row.provider,
                code: row.code,
                detail: String::new(),
            };
            let incoming = IncomingEvent {
                event: stored.into_event().map_err(|error| sqlx::Error::Decode(error.into()))?,
                deduplication_key: String::new(),
                message_id: MessageId::from_uuid(change.id).ok(),
                provider_message_id: None,
                is_about_other_address: row.is_about_other_address,
            };
            if report_use(&incoming, std::slice::from_ref(change), Some(row.received_at)) == ReportUse::Record {
                bounces.push((incoming, row.fingerprint, index));
            }
        }
        if bounces.is_empty() {
            return Ok(StoredEvents::default());
        }
        let messages = find_messages(tx, &Vec::from_iter(bounces.iter().map(|(incoming, ..)| incoming))).await?;
        let matched = Vec::from_iter(bounces.iter().map(|(incoming, fingerprint, recipient_index)| MatchedEvent {
            fingerprint: *fingerprint,
            recipient_index: *recipient_index,
            ..MatchedEvent::new(incoming, &messages)
        }));
        // No bounce is a complaint, so their scope does not matter.
        let counts = self.insert_events(tx, &matched, ComplaintScope::Client).await?;
        Ok(StoredEvents { counts, messages })
    }

    /// Removes the withheld bounces of the messages below this ID that are gone.
    pub(super) async fn remove_withheld(&self, below: Uuid) -> Result<(), StoreError> {
        let statement = || {
            sqlx::query!(
                "
                delete from withheld_bounce
                where message_id < $1
                    and (select true from message where id = message_id and id < $1 limit 1) is null
                ",
                below
            )
        };
        self.database.slow_query_pool.execute_with_retries("remove", statement).await.map(drop)
    }
}

async fn withhold(tx: &mut Tx, incoming: &IncomingEvent, message: &Change) -> sqlx::Result<()> {
    let event = &incoming.event;
    let statement = sqlx::query!(
        "
        insert into withheld_bounce (
            message_id, fingerprint, occurred_at, bounce_reason, permanent, recipient_index, provider, code, cause,
            is_about_other_address
        )
        values ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)
        on conflict do nothing
        ",
        message.id,
        fingerprint(incoming),
        plausible_time(event, message.now),
        event.bounce.map(|bounce| bounce.reason.as_str()),
        event.bounce.map(|bounce| bounce.permanent),
        event.find_recipient(&message.addresses).and_then(|index| i16::try_from(index).ok()),
        event.provider.as_str(),
        stored_code(event),
        event.cause.map(EventCause::as_str),
        incoming.is_about_other_address
    );
    statement.execute(tx).await.map(drop)
}

/// `withheld_since` is `None` for an event that has just arrived.
fn report_use(incoming: &IncomingEvent, messages: &[Change], withheld_since: Option<OffsetDateTime>) -> ReportUse {
    let Some(change) = message_of(incoming, messages).filter(|change| !is_in_progress(change, incoming)) else {
        return ReportUse::Record;
    };
    let event = &incoming.event;
    let history = change.message.history();
    let named = event.find_recipient(&change.addresses);
    // An event that names no recipient may be about any of them.
    let is_meant = |recipient: &RecipientIndex| named.is_none_or(|index| index == usize::from(recipient.0));
    let uses =
        history.recipients().filter(is_meant).map(|recipient| history.report_use(event, recipient, withheld_since));
    uses.max().unwrap_or(ReportUse::Record)
}

/// Whether the provider of the event is being called.
fn is_in_progress(change: &Change, incoming: &IncomingEvent) -> bool {
    let row = &change.message.row;
    row.begun_at.is_some() && row.provider.as_ref() == Some(&incoming.event.provider)
}

fn message_of<'a>(incoming: &IncomingEvent, messages: &'a [Change]) -> Option<&'a Change> {
    change::find(messages, doubted_message(incoming)?)
}

/// Returns `None` for an event that shows a delivery. A delivery counts whatever the provider has answered.
fn doubted_message(incoming: &IncomingEvent) -> Option<MessageId> {
    incoming.message_id.filter(|_| !incoming.event.kind.shows_delivery())
}
