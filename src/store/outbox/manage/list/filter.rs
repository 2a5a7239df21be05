//! Turns a filter into the parameters of statements.

use postrider_email::{
    delivery::{DeliveryEventKind, EmailResult},
    filter::{DeliveryFilter, Filter, LastProvider, Scheduled},
};
use time::OffsetDateTime;
use uuid::Uuid;

use crate::{
    address_pattern::{AddressPattern, domain_pattern},
    outbox::dispatch::history::NO_PROVIDER,
};

pub(super) fn stored_provider(provider: &LastProvider) -> &str {
    match provider {
        LastProvider::NotCalled => NO_PROVIDER,
        LastProvider::Named(name) => name.as_str(),
    }
}

pub(super) fn lane_id(filter: &Filter) -> Option<i32> {
    filter.lane.as_ref().map(|lane| lane.id.as_i32())
}

pub(super) fn recipient_pattern(filter: &Filter) -> Option<String> {
    filter.recipient.as_deref().map(|address| AddressPattern::new(address).exact())
}

pub(crate) fn sender_pattern(filter: &Filter) -> Option<String> {
    let sender = filter.sender.as_deref()?;
    Some(if sender.contains('@') { AddressPattern::new(sender).exact() } else { domain_pattern(sender) })
}

/// Whether a message must wait for its `send_at`, or must not; `None` for either.
pub(super) fn is_scheduled(filter: &Filter) -> Option<bool> {
    match filter.scheduled? {
        Scheduled::Included => None,
        Scheduled::Excluded => Some(false),
        Scheduled::Only => Some(true),
    }
}

/// The names of the statuses; `None` for any status.
pub(super) fn status_names(filter: &Filter) -> Option<Vec<String>> {
    if filter.statuses.is_empty() {
        return None;
    }
    Some(filter.statuses.iter().map(|status| status.as_str().to_owned()).collect())
}

/// The kind of delivery event without which no message matches.
pub(super) fn required_event(filter: &Filter) -> Option<DeliveryEventKind> {
    // The cause is that of the latest event, and a bounce or a complaint may be an earlier one.
    if filter.cause.is_some() && filter.lasting_event().is_some() {
        return None;
    }
    match filter.delivery? {
        DeliveryFilter::Blocked => Some(DeliveryEventKind::Bounced),
        DeliveryFilter::Arrived => Some(DeliveryEventKind::Delivered),
        other => other.kind(),
    }
}

/// Whether only unfinished messages can match.
pub(super) fn is_for_unfinished(filter: &Filter) -> bool {
    let Filter { statuses, lane, is_held, .. } = filter;
    lane.is_some() || *is_held || (!statuses.is_empty() && statuses.iter().all(|status| !status.is_finished()))
}

/// Whether only messages that are queued, or that wait for a copy of their own, can match. In a list for one domain, a
/// copy to a corrected address may wait for another copy of its original.
pub(super) fn is_for_pending(filter: &Filter) -> bool {
    filter.results == [EmailResult::Pending] && filter.recipient_domain.is_none()
}

/// Returns the range of ids that the time conditions allow. The upper bound is exclusive. Older messages can match too if
/// they were [sent later](Filter::includes_sent_later), [have become due](Filter::includes_due) or are
/// [scheduled](scheduled_since).
pub(super) fn id_range(filter: &Filter) -> (Uuid, Uuid) {
    let before = filter.accepted_before.into_iter().chain(filter.due_before).min();
    (
        filter.accepted_after.max(filter.due_after).map_or(Uuid::nil(), |time| first_id_at(time, 0)),
        // An id has only whole milliseconds, so the millisecond of the time itself must be included.
        before.map_or(Uuid::max(), |time| first_id_at(time, 1)),
    )
}

/// If the range of ids begins with `due_after`, that time. An older message matches only if its `send_at` is as late.
pub(super) fn scheduled_since(filter: &Filter) -> Option<OffsetDateTime> {
    filter.due_after.filter(|_| filter.due_after >= filter.accepted_after)
}

/// Returns the lowest possible id for `time` plus `later_ms`. The first 48 bits of a UUIDv7 are its time in
/// milliseconds.
fn first_id_at(time: OffsetDateTime, later_ms: i128) -> Uuid {
    let ms = time.unix_timestamp_nanos().div_euclid(1_000_000) + later_ms;
    Uuid::from_u128(u128::try_from(ms).unwrap_or(0) << 80)
}
