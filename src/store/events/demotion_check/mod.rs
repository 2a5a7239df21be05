//! The job that demotes providers and ends their demotions. It reads the input of [`decide`], and stores the decision.
//!
//! Every read follows an index and has a limit. So the work of a run does not depend on how many messages are stored,
//! and grows with the traffic only up to those limits.

mod state;

use std::{cmp::Reverse, collections::BTreeMap, time::Duration};

use postrider_email::{
    delivery::{DeliveryEventKind, EventCause, is_mailbox_deferral},
    message::ERASED_ADDRESS,
};
use postrider_primitives::{boxed, rfc3339, sha256};
use postrider_shared_health::demotion::{
    Decision, DecisionInput, Deferral, DeliveryHistory, Demotion, DemotionSettings, EmailFacts, MAX_EMAILS,
    MAX_EVIDENCE_AGE, MAX_REPORTS, ReportedEvent, SentEmail, decide, domain_of, mailbox_of,
};
use time::OffsetDateTime;

use super::{EventLog, newest_position::query_with_newest_position};
use crate::{
    StoreError,
    cluster::demotions::{DemotionColumns, lock_demotions, save_demotions},
    database::{BY_INDEX, InTurn, Tx},
    day::{IdRange, Span, id_spans},
    error::interval,
    outbox::tally::{self, SentDays},
};
use state::{read_history, read_state, write_state};

/// How many recent messages of all providers are scanned to find the latest ones of one provider.
const MAX_SCANNED_MESSAGES: i64 = 2_000;

/// Decides whether one provider is demoted, one run at a time. Any number of processes may run it concurrently.
pub struct DemotionCheck {
    /// The log that the delivery events are read from.
    pub events: EventLog,
    /// The provider's name.
    pub provider: String,
    /// The domain under which it sends all emails, if it has the setting `from`.
    pub sender_domain: Option<String>,
    /// The demotion settings of this provider.
    pub settings: DemotionSettings,
    /// The minimum time between the starts of two runs, over all processes. A run that starts too soon does nothing.
    pub min_gap: Duration,
}

impl EventLog {
    /// The providers that have stored demotions. Runs one SQL statement.
    #[boxed]
    pub async fn demoted_providers(&self) -> Result<Vec<String>, StoreError> {
        let statement = || {
            sqlx::query_scalar!("select provider from provider_state where demotions <> '[]'")
                .fetch_all(&self.database.general_pool)
        };
        self.database.general_pool.with_retries("demotion", statement).await
    }

    /// The delivery history of each provider that this job examines. Runs one SQL statement.
    #[boxed]
    pub async fn delivery_histories(&self) -> Result<BTreeMap<String, DeliveryHistory>, StoreError> {
        let pool = &self.database.general_pool;
        pool.with_retries("demotion", || read_histories(pool, "")).await
    }

    /// Removes demotions that ended over a day ago, and the saved state of providers for which this job has not run for
    /// a week. Both contain recipient domains and no longer affect any decision. Runs one SQL statement.
    #[boxed]
    pub async fn remove_old_demotions(&self) -> Result<(), StoreError> {
        let statement = || {
            sqlx::query!(
                "
                with ended as (
                    delete from ended_demotion
                    where ended_at < now() - interval '1 day'
                )
                delete from demotion_check
                where checked_at < now() - interval '7 days'
                "
            )
        };
        self.database.slow_query_pool.execute_with_retries("remove", statement).await.map(drop)
    }
}

impl DemotionCheck {
    /// Makes a decision, and logs the demotions that begin and end. Returns whether the provider's shared state has
    /// changed, so that processes should read it again. Runs one transaction.
    #[boxed]
    pub async fn run_once(&self) -> Result<bool, StoreError> {
        let database = &self.events.database.general_pool;
        let Some((decision, has_changed)) = database.with_retries("demotion", || self.decide_and_save()).await? else {
            return Ok(false);
        };
        self.log(&decision);
        Ok(has_changed)
    }

    /// Returns the decision and whether the demotions have changed, or `None` if the last run was too recent.
    async fn decide_and_save(&self) -> sqlx::Result<Option<(Decision, bool)>> {
        let mut tx = self.events.database.general_pool.begin(BY_INDEX).await?;
        let lock = sqlx::query!(
            r#"
            insert into demotion_check as known (provider)
            values ($1)
            on conflict (provider) do update
            set checked_at = clock_timestamp()
            where known.checked_at <= clock_timestamp() - $2::interval
                -- The clock was set back.
                or known.checked_at > clock_timestamp()
            returning event_position, memory, checked_at
            "#,
            self.provider,
            interval(self.min_gap)
        );
        let Some(check) = lock.fetch_optional(&mut tx).await? else {
            tx.commit().await?;
            return Ok(None);
        };
        // The column `memory` holds the state that the previous run has saved.
        let state = read_state(&check.memory);
        let (mut input, last_position) =
            self.read_input(&mut tx, &state.history, check.event_position, check.checked_at).await?;
        let others = read_histories(&mut tx, &self.provider).await?;

        // Lock the provider's demotions only after the reads. Otherwise the reads would delay others who need that
        // lock: an operator, or a message that claims a trial.
        let stored = lock_demotions(&mut tx, &self.provider).await?;
        // `put_back_at` is when an operator last set the provider to `on`.
        input.reenabled_at = stored.put_back_at;
        let before = stored.all();
        let decision = decide(before.clone(), state, &input, &Vec::from_iter(others.values()));
        let has_changed = decision.demotions != before;
        if has_changed {
            save_demotions(&mut tx, &self.provider, &decision.demotions).await?;
        }
        let save = sqlx::query!(
            "update demotion_check set event_position = $2, memory = $3 where provider = $1",
            self.provider,
            last_position,
            write_state(&decision.state)
        );
        save.execute(&mut tx).await?;
        tx.commit().await?;
        Ok(Some((decision, has_changed)))
    }

    /// Reads the input of the decision, with the delivery events after `position` (an event's sequence number). Returns
    /// the input, and the position up to which events were read.
    async fn read_input(
        &self,
        tx: &mut Tx,
        history: &DeliveryHistory,
        position: i64,
        now: OffsetDateTime,
    ) -> sqlx::Result<(DecisionInput, i64)> {
        let row = query_with_newest_position!(
            r#"
            select
                (select greatest($2::bigint, position) from newest) as "last_position!",
                traffic.suspended_at as "suspended_at?",
                traffic.reactivated_at as "reactivated_at?",
                (select account_changed_at from provider_check where provider = $1) as "account_changed_at?",
                traffic.last_event_at as "last_event_at?",
                traffic.unmatched_event_at as "unmatched_event_at?",
                traffic.post_refused_at as "post_refused_at?",
                (select demotions from provider_state where provider = $1) as "demotions?"
            from (select) as one_row
            left join provider_traffic as traffic
                on traffic.provider = $1
            "#,
            self.provider,
            position
        );
        let row = row.fetch_one(&mut *tx).await?;
        let mut input = DecisionInput {
            now,
            settings: self.settings,
            reports: Vec::new(),
            emails: Vec::new(),
            trials: Vec::new(),
            last_event_at: row.last_event_at,
            posts_refused_at: row.post_refused_at.filter(|at| row.last_event_at.is_none_or(|event_at| event_at < *at)),
            suspended_at: row.suspended_at,
            reactivated_at: row.reactivated_at,
            account_changed_at: row.account_changed_at,
            reenabled_at: None,
        };
        if row.last_position > position {
            input.reports = self.read_reports(tx, position, row.last_position).await?;
        }
        let demotions = DemotionColumns { demotions: row.demotions.unwrap_or_default(), put_back_at: None }.all();
        let sample_until = history.sample_until(&self.settings, now);
        (input.emails, input.trials) = self.read_emails(tx, &demotions, sample_until, now).await?;
        if let Some(at) = row.unmatched_event_at {
            input.allow_for_unmatched_event(at);
        }
        if let Some(domain) = &self.sender_domain {
            let sent = input.emails.iter_mut().chain(&mut input.trials).map(|sent| &mut sent.email);
            for email in sent.chain(input.reports.iter_mut().map(|report| &mut report.email)) {
                email.sender_domain.clone_from(domain);
            }
        }
        Ok((input, row.last_position))
    }

    async fn read_reports(&self, tx: &mut Tx, after: i64, last: i64) -> sqlx::Result<Vec<ReportedEvent>> {
        let reported = sqlx::query_file_scalar!(
            "events/demotion_check/reported.sql",
            self.provider,
            after,
            last,
            MAX_REPORTS as i64
        );
        let mut spans = InTurn::new(id_spans(reported.fetch_all(&mut *tx).await?));
        let mut rows = Vec::new();
        while let Some(Span { range, .. }) = spans.next(tx).await? {
            let statement = sqlx::query_file!(
                "events/demotion_check/reports.sql",
                self.provider,
                after,
                last,
                MAX_REPORTS as i64,
                ERASED_ADDRESS,
                range.min(),
                range.max()
            );
            rows.extend(statement.fetch_all(&mut *tx).await?);
        }
        rows.sort_by_key(|row| Reverse(row.position));
        let reports = rows.into_iter().filter_map(|row| {
            Some(ReportedEvent {
                email: email_facts(&row.sender, &row.recipient, row.accepted_at, row.sent_at),
                kind: DeliveryEventKind::parse(&row.kind)?,
                cause: row.cause.as_deref().and_then(EventCause::parse),
                occurred_at: row.occurred_at,
                received_at: row.received_at,
            })
        });
        Ok(reports.collect())
    }

    /// Returns the provider's most recently sent emails, and the undecided trials of these demotions.
    async fn read_emails(
        &self,
        tx: &mut Tx,
        demotions: &[Demotion],
        sample_until: OffsetDateTime,
        now: OffsetDateTime,
    ) -> sqlx::Result<(Vec<SentEmail>, Vec<SentEmail>)> {
        let mut since = now - MAX_EVIDENCE_AGE;
        let mut days = tally::sent_since(&mut *tx, since, now).await?;
        // A trial counts however long ago it was sent.
        let trial_ids = demotions.iter().filter_map(|demotion| Some(demotion.trial?.id));
        let older_trials = id_spans(trial_ids.filter(|id| days.iter().all(|days| !days.range.contains(*id))));
        days.extend(older_trials.into_iter().map(|span| SentDays { range: span.range, until: since }));

        let (mut emails, mut trials) = (Vec::<SentEmail>::new(), Vec::<SentEmail>::new());
        let mut days = InTurn::new(days);
        while let Some(SentDays { range, until }) = days.next(tx).await? {
            let has_trial =
                demotions.iter().any(|demotion| demotion.trial.is_some_and(|trial| range.contains(trial.id)));
            if until <= since && !has_trial {
                continue;
            }
            let found = self.read_range(tx, demotions, since, sample_until, range).await?;
            // Test emails are in no partition, so each range returns them.
            for (all, found) in [(&mut emails, found.0), (&mut trials, found.1)] {
                let known = Vec::from_iter(all.iter().map(|email| email.id));
                all.extend(found.into_iter().filter(|email| !known.contains(&email.id)));
                all.sort_by_key(|sent| Reverse(sent.email.sent_at));
            }
            emails.truncate(MAX_EMAILS);
            // Once the sample is full, only a later email can enter it.
            since = emails.get(MAX_EMAILS - 1).map_or(since, |oldest| oldest.email.sent_at);
        }
        Ok((emails, trials))
    }

    /// As [`read_emails`](Self::read_emails), for the messages of one range.
    async fn read_range(
        &self,
        tx: &mut Tx,
        demotions: &[Demotion],
        since: OffsetDateTime,
        sample_until: OffsetDateTime,
        range: IdRange,
    ) -> sqlx::Result<(Vec<SentEmail>, Vec<SentEmail>)> {
        let (mut trial_ids, mut trial_domains) = (Vec::new(), Vec::new());
        for demotion in demotions {
            if let Some(trial) = demotion.trial {
                trial_ids.push(trial.id);
                trial_domains.push(demotion.scope.recipient_domain.as_deref());
            }
        }
        let statement = sqlx::query_file!(
            "events/demotion_check/emails.sql",
            self.provider,
            since,
            sample_until,
            MAX_EMAILS as i64,
            MAX_SCANNED_MESSAGES,
            &trial_ids,
            &trial_domains as _,
            range.min(),
            range.max()
        );
        let (mut emails, mut trials) = (Vec::new(), Vec::new());
        for row in statement.fetch_all(tx).await?.into_iter().filter(|row| row.recipient != ERASED_ADDRESS) {
            let list = if row.is_trial { &mut trials } else { &mut emails };
            let deferral = row.deferral_code.zip(row.deferral_detail).map(|(code, detail)| {
                if is_mailbox_deferral(&code, &detail) { Deferral::Mailbox } else { Deferral::Other }
            });
            list.push(SentEmail {
                id: row.id,
                email: email_facts(&row.sender, &row.recipient, row.accepted_at, row.sent_at),
                is_test: row.is_test,
                has_bounced: row.has_bounced,
                deferral,
                has_cause: row.has_cause,
                delivered_at: row.delivered_at,
            });
        }
        Ok((emails, trials))
    }

    fn log(&self, decision: &Decision) {
        let provider = self.provider.as_str();
        for demotion in &decision.started {
            let (scope, reason, evidence) = (&demotion.scope, demotion.reason.as_str(), demotion.evidence());
            let since = rfc3339::rounded_up(demotion.since.truncate_to_second());
            tracing::warn!(provider, %scope, reason, evidence, since, "a provider is demoted");
        }
        for (demotion, end) in &decision.ended {
            let (scope, reason) = (&demotion.scope, demotion.reason.as_str());
            tracing::info!(provider, %scope, reason, because = end.as_str(), "a provider's demotion has ended");
        }
    }
}

/// Reads the histories of the providers that were examined in the last hour, except for one.
async fn read_histories(
    executor: impl sqlx::PgExecutor<'_>,
    except: &str,
) -> sqlx::Result<BTreeMap<String, DeliveryHistory>> {
    let statement = sqlx::query!(
        "
        select provider, memory -> 'history' as history
        from demotion_check
        where provider <> $1
            and checked_at > now() - interval '1 hour'
        ",
        except
    );
    let rows = statement.fetch_all(executor).await?;
    Ok(rows.into_iter().map(|row| (row.provider, read_history(&row.history.unwrap_or_default()))).collect())
}

fn email_facts(sender: &str, recipient: &str, accepted_at: OffsetDateTime, sent_at: OffsetDateTime) -> EmailFacts {
    let hash = sha256::hash(mailbox_of(recipient));
    let address_hash = u16::from_be_bytes([hash[0], hash[1]]);
    EmailFacts::new(domain_of(sender), domain_of(recipient), address_hash, accepted_at, sent_at)
}
