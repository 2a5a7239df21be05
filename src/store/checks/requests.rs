//! Requests between processes. A process that does not send through a provider stores a request to test it, or to send
//! a notice through it. A process that uses the provider claims the request and stores the answer.

use std::time::Duration;

use postrider_email::{
    delivery::{
        CheckStep, NoticeEmail, ProviderName, ProviderRequest, StepResult, TestAddresses, TestEmail, TestEmailKind,
    },
    message::MessageId,
};
use postrider_primitives::boxed;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::CheckStore;
use crate::{
    StoreError,
    error::{interval, unreadable},
};

/// A request older than this is assumed to come from a process that has stopped.
const ABANDONED_AFTER: Duration = Duration::from_secs(60);

#[derive(Deserialize, Serialize)]
struct StoredStep {
    name: String,
    result: String,
    detail: String,
}

impl From<CheckStep> for StoredStep {
    fn from(CheckStep { name, result, detail }: CheckStep) -> Self {
        Self { name, result: result.as_str().into(), detail }
    }
}

impl StoredStep {
    fn into_step(self) -> CheckStep {
        let result = StepResult::parse(&self.result).unwrap_or(StepResult::Inconclusive);
        CheckStep { name: self.name, result, detail: self.detail }
    }
}

#[derive(Deserialize, Serialize)]
struct StoredNotice {
    from: String,
    to: Vec<String>,
    subject: String,
    text: String,
}

impl CheckStore {
    /// Adds a request, and returns its ID. Runs one SQL statement.
    #[boxed]
    pub async fn add_request(&self, provider: &str, request: &ProviderRequest) -> Result<Uuid, StoreError> {
        let id = Uuid::now_v7();
        let (email, notice) = match request {
            ProviderRequest::Test(email) => (email.as_ref(), None),
            ProviderRequest::Notice(notice) => {
                let NoticeEmail { from, to, subject, text } = notice.clone();
                (None, Some(serde_json::to_value(StoredNotice { from, to, subject, text }).map_err(unreadable)?))
            }
        };
        let full_email_id = match email.map(|email| email.kind) {
            Some(TestEmailKind::Full(id)) => Some(id.as_uuid()),
            Some(TestEmailKind::Plain) | None => None,
        };
        let statement = sqlx::query!(
            r#"
            insert into provider_test_request (id, provider, sender, recipient, notice, full_email_id)
            values ($1, $2, $3, $4, $5, $6)
            "#,
            id,
            provider,
            email.map(|email| email.addresses.from.as_str()),
            email.map(|email| email.addresses.to.as_str()),
            notice,
            full_email_id
        );
        statement.execute(&self.database.general_pool).await?;
        Ok(id)
    }

    /// Takes the requests for a provider that no other process has taken. Runs one SQL statement.
    #[boxed]
    pub async fn claim_requests(&self, provider: &ProviderName) -> Result<Vec<(Uuid, ProviderRequest)>, StoreError> {
        let statement = sqlx::query!(
            r#"
            update provider_test_request
            set is_claimed = true
            where provider = $1
                and requested_at > now() - $2::interval
                and not is_claimed
            returning id, sender, recipient, notice, full_email_id
            "#,
            provider.as_str(),
            interval(ABANDONED_AFTER)
        );
        let mut requests = Vec::new();
        for row in statement.fetch_all(&self.database.general_pool).await? {
            let request = match row.notice.and_then(|notice| serde_json::from_value(notice).ok()) {
                Some(StoredNotice { from, to, subject, text }) => {
                    ProviderRequest::Notice(NoticeEmail { from, to, subject, text })
                }
                None => {
                    let full_email_id = row.full_email_id.and_then(|id| MessageId::from_uuid(id).ok());
                    let kind = full_email_id.map_or(TestEmailKind::Plain, TestEmailKind::Full);
                    let addresses = row.sender.zip(row.recipient).map(|(from, to)| TestAddresses { from, to });
                    ProviderRequest::Test(addresses.map(|addresses| TestEmail { addresses, kind }))
                }
            };
            requests.push((row.id, request));
        }
        Ok(requests)
    }

    /// Answers a request. Runs one SQL statement.
    #[boxed]
    pub async fn answer_request(&self, id: Uuid, steps: Vec<CheckStep>) -> Result<(), StoreError> {
        let steps: Vec<StoredStep> = steps.into_iter().map(StoredStep::from).collect();
        let steps = serde_json::to_value(steps).map_err(unreadable)?;
        let statement = sqlx::query!("update provider_test_request set steps = $2 where id = $1", id, steps);
        statement.execute(&self.database.general_pool).await?;
        Ok(())
    }

    /// Returns the answer to a request, or `None` if there is none yet. Runs one SQL statement.
    #[boxed]
    pub async fn request_answer(&self, id: Uuid) -> Result<Option<Vec<CheckStep>>, StoreError> {
        let statement = || {
            sqlx::query_scalar!("select steps from provider_test_request where id = $1", id)
                .fetch_optional(&self.database.general_pool)
        };
        let Some(steps) = self.database.general_pool.with_retries("provider_checks", statement).await?.flatten() else {
            return Ok(None);
        };
        let steps: Vec<StoredStep> =
            serde_json::from_value(steps).map_err(|_| unreadable("invalid steps of a test"))?;
        Ok(Some(steps.into_iter().map(StoredStep::into_step).collect()))
    }

    /// Deletes the requests that stopped processes have left, since they hold addresses. Runs one SQL statement.
    #[boxed]
    pub async fn remove_abandoned_requests(&self) -> Result<(), StoreError> {
        let statement = sqlx::query!(
            "delete from provider_test_request where requested_at <= now() - $1::interval",
            interval(ABANDONED_AFTER)
        );
        statement.execute(&self.database.general_pool).await?;
        Ok(())
    }

    /// Deletes a request, answered or not. Runs one SQL statement.
    #[boxed]
    pub async fn remove_request(&self, id: Uuid) -> Result<(), StoreError> {
        sqlx::query!("delete from provider_test_request where id = $1", id)
            .execute(&self.database.general_pool)
            .await?;
        Ok(())
    }
}
