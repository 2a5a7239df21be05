//! Passes a test of a provider from a process that does not send through it to one that does.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{CheckStore, test_emails::TestAddresses};
use crate::{
    delivery::{CheckStep, ProviderName, StepResult},
    store::{
        StoreError,
        error::{interval, unreadable},
    },
};

/// A request of this age was left by a process that has stopped.
const ABANDONED_AFTER: Duration = Duration::from_secs(60);

/// One step of a test of a provider, or of the database. No `Debug`, since the detail may hold an address.
#[derive(Clone)]
pub struct TestStep {
    /// What was tried.
    pub name: String,
    /// How it ended.
    pub result: StepResult,
    /// One line for operators.
    pub detail: String,
}

impl TestStep {
    /// A step that has ended in that way.
    pub fn new(name: &str, result: StepResult, detail: impl Into<String>) -> Self {
        Self { name: name.to_owned(), result, detail: detail.into() }
    }
}

impl From<CheckStep> for TestStep {
    fn from(step: CheckStep) -> Self {
        Self::new(step.name, step.result, step.detail)
    }
}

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

    /// Takes the requests for a provider that no other process has taken, and deletes abandoned ones. One statement.
    pub async fn claim_requests(
        &self,
        provider: &ProviderName,
    ) -> Result<Vec<(Uuid, Option<TestAddresses>)>, StoreError> {
        let statement = sqlx::query!(
            r#"
            with abandoned as (
                delete from provider_test_request
                where provider = $1
                    and requested_at <= now() - $2::interval
            )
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
    pub async fn answer_request(&self, id: Uuid, steps: Vec<TestStep>) -> Result<(), StoreError> {
        let stored = |TestStep { name, result, detail }| StoredStep { name, result: result.as_str().into(), detail };
        let steps = serde_json::to_value(steps.into_iter().map(stored).collect::<Vec<_>>()).map_err(unreadable)?;
        let statement = sqlx::query!("update provider_test_request set steps = $2 where id = $1", id, steps);
        statement.execute(&self.database.general).await?;
        Ok(())
    }

    /// The answer to a request, if it is there. One statement.
    pub async fn request_answer(&self, id: Uuid) -> Result<Option<Vec<TestStep>>, StoreError> {
        let statement = || {
            sqlx::query_scalar!("select steps from provider_test_request where id = $1", id)
                .fetch_optional(&self.database.general)
        };
        let Some(steps) = self.database.general.repeat("provider_checks", statement).await?.flatten() else {
            return Ok(None);
        };
        let steps: Vec<StoredStep> =
            serde_json::from_value(steps).map_err(|_| unreadable("invalid steps of a test"))?;
        let step = |StoredStep { name, result, detail }| TestStep {
            name,
            result: StepResult::parse(&result).unwrap_or(StepResult::Inconclusive),
            detail,
        };
        Ok(Some(steps.into_iter().map(step).collect()))
    }

    /// Deletes a request, answered or not. One statement.
    pub async fn remove_request(&self, id: Uuid) -> Result<(), StoreError> {
        sqlx::query!("delete from provider_test_request where id = $1", id).execute(&self.database.general).await?;
        Ok(())
    }
}
