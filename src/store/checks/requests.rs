//! Passes a test of a provider from a process that does not send through it to one that does.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::CheckStore;
use crate::{
    delivery::{CheckStep, ProviderName, StepResult, TestAddresses},
    store::{
        StoreError,
        error::{interval, unreadable},
    },
};

/// A request of this age was left by a process that has stopped.
const ABANDONED_AFTER: Duration = Duration::from_secs(60);

#[derive(Deserialize, Serialize)]
struct StoredStep {
    name: String,
    result: String,
    detail: String,
}

impl CheckStore {
    /// Asks for a test, and returns the ID of the request. One statement.
    pub async fn request_test(&self, provider: &str, email: Option<&TestAddresses>) -> Result<Uuid, StoreError> {
        let id = Uuid::now_v7();
        let statement = sqlx::query!(
            "insert into provider_test_request (id, provider, sender, recipient) values ($1, $2, $3, $4)",
            id,
            provider,
            email.map(|email| email.from.as_str()),
            email.map(|email| email.to.as_str())
        );
        statement.execute(&self.database.general).await?;
        Ok(id)
    }

    /// Takes the requests for a provider that no other process has taken. One statement.
    pub async fn claim_requests(
        &self,
        provider: &ProviderName,
    ) -> Result<Vec<(Uuid, Option<TestAddresses>)>, StoreError> {
        let statement = sqlx::query!(
            r#"
            update provider_test_request
            set is_claimed = true
            where provider = $1
                and requested_at > now() - $2::interval
                and not is_claimed
            returning id, sender, recipient
            "#,
            provider.as_str(),
            interval(ABANDONED_AFTER)
        );
        let rows = statement.fetch_all(&self.database.general).await?.into_iter();
        Ok(rows
            .map(|row| (row.id, row.sender.zip(row.recipient).map(|(from, to)| TestAddresses { from, to })))
            .collect())
    }

    /// Answers a request. One statement.
    pub async fn answer_request(&self, id: Uuid, steps: Vec<CheckStep>) -> Result<(), StoreError> {
        let stored = |CheckStep { name, result, detail }| StoredStep { name, result: result.as_str().into(), detail };
        let steps = serde_json::to_value(steps.into_iter().map(stored).collect::<Vec<_>>()).map_err(unreadable)?;
        let statement = sqlx::query!("update provider_test_request set steps = $2 where id = $1", id, steps);
        statement.execute(&self.database.general).await?;
        Ok(())
    }

    /// The answer to a request, if it is there. One statement.
    pub async fn request_answer(&self, id: Uuid) -> Result<Option<Vec<CheckStep>>, StoreError> {
        let statement = || {
            sqlx::query_scalar!("select steps from provider_test_request where id = $1", id)
                .fetch_optional(&self.database.general)
        };
        let Some(steps) = self.database.general.repeat("provider_checks", statement).await?.flatten() else {
            return Ok(None);
        };
        let steps: Vec<StoredStep> =
            serde_json::from_value(steps).map_err(|_| unreadable("invalid steps of a test"))?;
        let step = |StoredStep { name, result, detail }| CheckStep {
            name,
            result: StepResult::parse(&result).unwrap_or(StepResult::Inconclusive),
            detail,
        };
        Ok(Some(steps.into_iter().map(step).collect()))
    }

    /// Deletes the requests that stopped processes have left, since they hold addresses. One statement.
    pub async fn remove_abandoned_requests(&self) -> Result<(), StoreError> {
        let statement = sqlx::query!(
            "delete from provider_test_request where requested_at <= now() - $1::interval",
            interval(ABANDONED_AFTER)
        );
        statement.execute(&self.database.general).await?;
        Ok(())
    }

    /// Deletes a request, answered or not. One statement.
    pub async fn remove_request(&self, id: Uuid) -> Result<(), StoreError> {
        sqlx::query!("delete from provider_test_request where id = $1", id).execute(&self.database.general).await?;
        Ok(())
    }
}
