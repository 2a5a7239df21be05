//! Renews and releases leases, and records under a lease which provider is tried next.

use std::{collections::HashMap, time::Duration};

use postrider_email::delivery::{self, Event, HistoryEntry, HistoryKind, Next, OutcomeClass, Round};
use postrider_primitives::boxed;
use sqlx::types::Json;
use uuid::Uuid;

use super::{
    history,
    records::AttemptRecord,
    refused_text::{TextFallback, retry_if_refused},
};
use crate::{
    AttemptStart, Change, ContentFault, Extent, Lease, LeaseStatus, Mode, Outbox, Settlement, StoreError,
    error::interval, outbox::change,
};

/// The metric label of the statements that record and read the start of an attempt. It keeps its released name.
const ATTEMPT_START_LABEL: &str = "hand_over";

impl Outbox {
    /// Records the finished attempts of a round, the recipients that are still open, and the provider that is tried
    /// next. After this call sending may have begun. So if the message is reclaimed, the attempt with that provider
    /// counts as one with an unknown outcome.
    ///
    /// If the lease is lost, nothing is written. If the message was canceled, the attempts are written, but no provider
    /// may be tried. Runs one SQL statement if `finished` is empty, otherwise a transaction. A retry writes nothing
    /// twice.
    ///
    /// A process that lost an earlier lease on the message may have reported meanwhile that one of the recipients was
    /// accepted (a late outcome). Then the current lease ends and the round is interrupted: the attempts are settled in
    /// another transaction, and the other recipients are due immediately.
    ///
    /// If Postgres cannot store the provider's reply text, the write is retried with less of it.
    #[boxed]
    pub async fn record_attempt_start(
        &self,
        lease: &Lease,
        start: &AttemptStart<'_>,
    ) -> Result<LeaseStatus, StoreError> {
        let recorded = self.try_record_attempt_start(lease, *start).await;
        let retry = |fallback: TextFallback| async move {
            let finished = fallback.reduce_attempts(start.finished);
            self.try_record_attempt_start(lease, AttemptStart { finished: &finished, ..*start }).await
        };
        retry_if_refused(*lease, recorded, retry).await
    }

    async fn try_record_attempt_start(
        &self,
        lease: &Lease,
        start: AttemptStart<'_>,
    ) -> Result<LeaseStatus, StoreError> {
        let AttemptStart { round, finished, open, provider, account_hash, possible_copies } = start;
        let stored_copies = possible_copies.and_then(history::stored_copies).map(Json);
        let entries =
            Vec::from_iter(finished.iter().map(|one| HistoryEntry::of_attempt(HistoryKind::Attempt, round, one)));
        let attempts = Vec::from_iter(entries.iter().map(|entry| Json(AttemptRecord::new(entry))));
        let open_indexes: Vec<i16> = open.iter().map(|recipient| recipient.0.cast_signed()).collect();
        let accepted = finished.iter().any(|attempt| attempt.has_class(OutcomeClass::Accepted));
        let unknown_since = delivery::unknown_since(finished);
        let (id, token) = (lease.id.as_uuid(), lease.token);
        let query = || {
            sqlx::query_file!(
                "outbox/dispatch/record_attempt.sql",
                &attempts as _,
                id,
                token,
                provider.as_str(),
                &open_indexes,
                accepted,
                unknown_since,
                account_hash,
                stored_copies.as_ref() as _
            )
        };
        let statement = || async {
            // This adds nothing to the history, so it is safe to retry without a lock on the message.
            if finished.is_empty() {
                return query().fetch_optional(&self.database.general_pool).await;
            }
            let mut tx = self.database.general_pool.begin("").await?;
            change::lock_history(&mut tx, id).await?;
            let held = query().fetch_optional(&mut tx).await?;
            tx.commit().await?;
            Ok(held)
        };
        match self.database.general_pool.with_retries(ATTEMPT_START_LABEL, statement).await? {
            // `is_narrowed` means that one of the open recipients was accepted meanwhile. Nothing was written.
            Some(held) if held.is_narrowed => {
                let partial_round = Round { attempts: finished.to_vec(), ..Round::default() };
                let settlement = Settlement::new(
                    *lease,
                    round,
                    partial_round,
                    Next::resume(open, provider, self.database.clock.now()),
                );
                let possible_copies = possible_copies.cloned().unwrap_or_default();
                // The round resumes at the next claim, so it does not count yet.
                self.settle(&[Settlement { round_spent: false, possible_copies, ..settlement }]).await?;
                Ok(LeaseStatus::Lost)
            }
            Some(held) => Ok(LeaseStatus::Held { cancel_requested: held.cancel_requested }),
            None => Ok(LeaseStatus::Lost),
        }
    }

    /// Extends leases to `length` from the current time, and returns the status of each, in input order. Runs one SQL
    /// statement, which waits for no locked row.
    #[boxed]
    pub async fn renew(&self, leases: &[Lease], length: Duration) -> Result<Vec<(Lease, LeaseStatus)>, StoreError> {
        let (ids, tokens) = lease_columns(leases);
        let statement = || sqlx::query_file!("outbox/dispatch/renew.sql", &ids, &tokens, interval(length));
        let mut held = HashMap::new();
        for row in self.database.hot_path_pool.fetch_all_with_retries("lease", statement).await? {
            let cancel_requested = row.cancel_requested;
            let status = if row.is_renewed {
                LeaseStatus::Held { cancel_requested }
            } else {
                LeaseStatus::Locked { cancel_requested }
            };
            held.insert((row.id, row.token), status);
        }
        let status = |lease: &Lease| held.get(&(lease.id.as_uuid(), lease.token)).copied().unwrap_or(LeaseStatus::Lost);
        Ok(leases.iter().map(|lease| (*lease, status(lease))).collect())
    }

    /// Releases messages whose sending has not begun. They are due immediately, as before the claim, and no round is
    /// counted. Returns how many were released; the leases of the others were lost. Runs one transaction.
    #[boxed]
    pub async fn release(&self, leases: &[Lease]) -> Result<u64, StoreError> {
        self.release_after(leases, Duration::ZERO, None).await
    }

    /// Releases messages like [`release`](Self::release), but makes them due after `delay`, or at their deadline if
    /// that is earlier. Use it for messages whose content may be readable later or by another process.
    #[boxed]
    pub async fn postpone(&self, leases: &[Lease], delay: Duration, fault: ContentFault) -> Result<u64, StoreError> {
        self.release_after(leases, delay, Some(fault)).await
    }

    async fn release_after(
        &self,
        leases: &[Lease],
        delay: Duration,
        fault: Option<ContentFault>,
    ) -> Result<u64, StoreError> {
        let (ids, tokens) = lease_columns(leases);
        let reason = fault.map(|fault| fault.as_str());
        let put_back = |change: &mut Change| {
            let id = change.id;
            for (_, &token) in ids.iter().zip(&tokens).filter(|(leased, _)| **leased == id) {
                change.apply(Event::PutBack { token, delay, reason });
            }
        };
        let changes = self.change_with("lease", &ids, Mode::Write, Extent::Row, put_back).await?;
        Ok(changes.iter().filter(|change| change.is_applied()).count() as u64)
    }
}

fn lease_columns(leases: &[Lease]) -> (Vec<Uuid>, Vec<i64>) {
    leases.iter().map(|lease| (lease.id.as_uuid(), lease.token)).unzip()
}
