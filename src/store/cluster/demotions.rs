//! Stores and updates the demotions of providers in `provider_state`, and decides which message becomes a trial.

use std::time::Duration;

use postrider_email::{delivery::ProviderName, message::MessageId};
use postrider_primitives::boxed;
use postrider_shared_health::demotion::{Demotion, DemotionReason, DemotionScope, EmailFacts, Trial};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use time::OffsetDateTime;
use uuid::Uuid;

use super::Cluster;
use crate::{StoreError, database::Tx};

impl Cluster {
    /// Makes a message the trial of a demotion, if a trial is due. Only one caller gets `true` for each trial. Runs one
    /// transaction. `scope` selects the demotion by the set of emails that it applies to.
    #[boxed]
    pub async fn claim_trial(
        &self,
        provider: &ProviderName,
        scope: &DemotionScope,
        message_id: MessageId,
    ) -> Result<bool, StoreError> {
        self.change_demotions(provider, |demotions| {
            let demotion = demotions.iter_mut().find(|demotion| demotion.scope == *scope);
            demotion.is_some_and(|demotion| demotion.start_trial(message_id.as_uuid(), self.clock().now()))
        })
        .await
    }

    /// Changes the demotions of a provider under a lock. Other processes are not notified. Runs one transaction, which
    /// may be retried.
    pub async fn change_demotions<T>(
        &self,
        provider: &ProviderName,
        change: impl Fn(&mut Vec<Demotion>) -> T,
    ) -> Result<T, StoreError> {
        let transaction = || async {
            let mut tx = self.database.general_pool.begin("").await?;
            let before = lock_demotions(&mut tx, provider.as_str()).await?.current();
            let mut after = before.clone();
            let result = change(&mut after);
            if after != before {
                save_demotions(&mut tx, provider.as_str(), &after).await?;
            }
            tx.commit().await?;
            Ok(result)
        };
        self.database.general_pool.with_retries("provider_state", transaction).await
    }
}

/// The columns of `provider_state` that hold a provider's demotions.
#[derive(Default)]
pub(crate) struct DemotionColumns {
    pub(crate) demotions: Value,
    /// When an operator last set the provider to `on`, which ends all earlier demotions.
    pub(crate) put_back_at: Option<OffsetDateTime>,
}

impl DemotionColumns {
    /// The demotions, including those that an operator has ended. Demotions in a format that only a newer version can
    /// read are left out.
    pub(crate) fn all(&self) -> Vec<Demotion> {
        let stored = self.demotions.as_array().into_iter().flatten();
        stored.filter_map(|stored| StoredDemotion::deserialize(stored).ok()?.into_demotion()).collect()
    }

    /// The demotions that are in effect.
    pub(super) fn current(&self) -> Vec<Demotion> {
        let mut demotions = self.all();
        demotions.retain(|demotion| self.put_back_at.is_none_or(|at| at < demotion.demoted_at));
        demotions
    }
}

/// Locks the provider's row and reads its demotions. A provider that no process has sent through has no row.
pub(crate) async fn lock_demotions(tx: &mut Tx, provider: &str) -> sqlx::Result<DemotionColumns> {
    let statement = sqlx::query_as!(
        DemotionColumns,
        "select demotions, put_back_at from provider_state where provider = $1 for update",
        provider
    );
    Ok(statement.fetch_optional(tx).await?.unwrap_or_default())
}

/// Replaces the demotions that [`lock_demotions`] has returned.
pub(crate) async fn save_demotions(tx: &mut Tx, provider: &str, demotions: &[Demotion]) -> sqlx::Result<()> {
    let stored: Vec<StoredDemotion> = demotions.iter().map(StoredDemotion::new).collect();
    let statement = sqlx::query!(
        r#"
        update provider_state
        set demotions = $2,
            version = version + 1,
            changed_at = now()
        where provider = $1
        "#,
        provider,
        serde_json::to_value(stored).expect("texts and numbers can be written as JSON")
    );
    statement.execute(tx).await.map(drop)
}

/// A time in JSON: microseconds since 1970.
#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(into = "i64", try_from = "i64")]
pub(crate) struct StoredTime(pub(crate) OffsetDateTime);

impl From<StoredTime> for i64 {
    fn from(time: StoredTime) -> Self {
        Self::try_from(time.0.unix_timestamp_nanos() / 1_000).unwrap_or(Self::MAX)
    }
}

impl TryFrom<i64> for StoredTime {
    type Error = time::error::ComponentRange;

    fn try_from(microseconds: i64) -> Result<Self, Self::Error> {
        OffsetDateTime::from_unix_timestamp_nanos(i128::from(microseconds) * 1_000).map(Self)
    }
}

/// The facts of an email as they are stored in JSON.
#[derive(Serialize, Deserialize)]
pub(crate) struct StoredEmail {
    sender_domain: String,
    recipient_domain: String,
    address_hash: u16,
    accepted_at: StoredTime,
    sent_at: StoredTime,
}

impl StoredEmail {
    pub(crate) fn new(email: &EmailFacts) -> Self {
        Self {
            sender_domain: email.sender_domain.clone(),
            recipient_domain: email.recipient_domain.clone(),
            address_hash: email.address_hash,
            accepted_at: StoredTime(email.accepted_at),
            sent_at: StoredTime(email.sent_at),
        }
    }

    pub(crate) fn into_facts(self) -> EmailFacts {
        EmailFacts::new(
            self.sender_domain,
            self.recipient_domain,
            self.address_hash,
            self.accepted_at.0,
            self.sent_at.0,
        )
    }
}

/// A demotion as it is stored in JSON. Do not rename the fields: their names are the JSON keys.
#[derive(Serialize, Deserialize)]
struct StoredDemotion {
    recipient_domain: Option<String>,
    sender_domain: Option<String>,
    reason: String,
    since: StoredTime,
    demoted_at: StoredTime,
    /// Stores [`Demotion::seen_at`].
    confirmed_at: StoredTime,
    /// Stores [`Demotion::affected`].
    hit: u32,
    /// Stores [`Demotion::examined`].
    of: u32,
    is_deferral: bool,
    next_trial_at: StoredTime,
    trial_interval: Duration,
    trial_id: Option<String>,
    trial_started_at: Option<StoredTime>,
    trials_passed: u32,
    // A stored demotion may lack the remaining fields.
    #[serde(default)]
    witnesses: Vec<StoredEmail>,
    spared: Option<Vec<String>>,
    #[serde(default)]
    is_confirmed: bool,
    #[serde(default)]
    is_total: bool,
}

impl StoredDemotion {
    fn new(demotion: &Demotion) -> Self {
        Self {
            recipient_domain: demotion.scope.recipient_domain.clone(),
            sender_domain: demotion.scope.sender_domain.clone(),
            reason: demotion.reason.as_str().to_owned(),
            since: StoredTime(demotion.since),
            demoted_at: StoredTime(demotion.demoted_at),
            confirmed_at: StoredTime(demotion.seen_at),
            hit: demotion.affected,
            of: demotion.examined,
            is_deferral: demotion.is_deferral,
            next_trial_at: StoredTime(demotion.next_trial_at),
            trial_interval: demotion.trial_interval,
            trial_id: demotion.trial.map(|trial| trial.id.to_string()),
            trial_started_at: demotion.trial.map(|trial| StoredTime(trial.started_at)),
            trials_passed: demotion.trials_passed,
            witnesses: demotion.witnesses.iter().map(StoredEmail::new).collect(),
            spared: demotion.spared.as_deref().map(<[String]>::to_vec),
            is_confirmed: demotion.is_confirmed,
            is_total: demotion.is_total,
        }
    }

    fn into_demotion(self) -> Option<Demotion> {
        let trial_id = self.trial_id.and_then(|id| Uuid::parse_str(&id).ok());
        Some(Demotion {
            scope: DemotionScope { recipient_domain: self.recipient_domain, sender_domain: self.sender_domain },
            reason: DemotionReason::parse(&self.reason)?,
            since: self.since.0,
            demoted_at: self.demoted_at.0,
            seen_at: self.confirmed_at.0,
            affected: self.hit,
            examined: self.of,
            is_deferral: self.is_deferral,
            next_trial_at: self.next_trial_at.0,
            trial_interval: self.trial_interval,
            trial: trial_id.zip(self.trial_started_at).map(|(id, at)| Trial { id, started_at: at.0 }),
            trials_passed: self.trials_passed,
            witnesses: self.witnesses.into_iter().map(StoredEmail::into_facts).collect(),
            spared: self.spared.map(Into::into),
            is_confirmed: self.is_confirmed,
            is_total: self.is_total,
        })
    }
}
