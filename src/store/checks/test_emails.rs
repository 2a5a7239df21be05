//! Stores test emails, with the provider's answer and the result from its delivery events. Test emails belong to no
//! client, and are not in the outbox.

use postrider_email::{
    delivery::{
        BounceReason, DeliveryEventKind, IncomingEvent, ProviderName, TestAddresses, Verdict, is_mailbox_deferral,
        one_line, text_after_code,
    },
    message::{ERASED_ADDRESS, EmailAddress, MessageId},
};
use postrider_primitives::boxed;
use postrider_shared_health::FailureKind;
use time::OffsetDateTime;
use uuid::Uuid;

use super::CheckStore;
use crate::{StoreError, address_pattern::AddressPattern, database::Tx};

/// The result of handing a test email to its provider.
pub enum TestEmailAnswer {
    /// The provider has accepted it.
    Accepted {
        /// The ID that the provider gave the email.
        provider_message_id: Option<String>,
        /// The deadline for a delivery event, if the provider reports deliveries.
        awaited_until: Option<OffsetDateTime>,
    },
    /// It was not sent, or may not have been.
    Failed {
        /// The kind of failure. It determines what has to happen (a passed check, an accepted email) before the
        /// provider counts as working again.
        kind: FailureKind,
        /// The cause, in text that is safe to log.
        cause: String,
    },
}

/// What is known about the delivery of a test email.
pub struct TestEmailDelivery {
    /// `None` until an event reports a delivery or a bounce.
    pub delivered: Option<bool>,
    pub bounce_reply: String,
    /// The deadline for that event, if one is expected.
    pub awaited_until: Option<OffsetDateTime>,
}

impl CheckStore {
    /// Records a test email before it is sent, and removes old ones. Runs one SQL statement.
    ///
    /// It removes the provider's test emails that are older than its newest accepted test email from over a day ago.
    /// That one is kept so that a delivery result remains: all later ones may still be waiting for their delivery
    /// events.
    #[boxed]
    pub async fn add_test_email(
        &self,
        id: MessageId,
        provider: &ProviderName,
        addresses: &TestAddresses,
    ) -> Result<(), StoreError> {
        let statement = || {
            sqlx::query!(
                r#"
                with removed as (
                    delete from test_email
                    where provider = $2
                        and sent_at < (
                            select max(sent_at)
                            from test_email
                            where provider = $2
                                and accepted
                                and sent_at < now() - interval '1 day'
                        )
                )
                insert into test_email (id, provider, sender, recipient, sent_at)
                values ($1, $2, $3, $4, $5)
                on conflict (id) do nothing
                "#,
                id.as_uuid(),
                provider.as_str(),
                addresses.from,
                addresses.to,
                self.database.clock.now()
            )
        };
        self.database.general_pool.execute_with_retries("provider_checks", statement).await?;
        Ok(())
    }

    /// Adds the provider's answer, and the text of its reply. Runs one SQL statement.
    #[boxed]
    pub async fn finish_test_email(
        &self,
        id: MessageId,
        answer: &TestEmailAnswer,
        reply: &str,
    ) -> Result<(), StoreError> {
        let (provider_message_id, awaited_until, kind, cause) = match answer {
            TestEmailAnswer::Accepted { provider_message_id: id, awaited_until } => {
                (id.as_deref().filter(|id| !id.contains('\0')), *awaited_until, None, "")
            }
            TestEmailAnswer::Failed { kind, cause } => (None, None, Some(kind.as_str()), cause.as_str()),
        };
        let statement = || {
            sqlx::query!(
                r#"
                with finished as (
                    update test_email
                    set accepted = $4::text is null, provider_message_id = $2, awaited_until = $3, failure_kind = $4,
                        cause = case when $4 is null then cause else $5 end,
                        reply = case when $7 in (sender, recipient) then '' else $6 end
                    where id = $1
                    returning provider, accepted, sent_at
                )
                insert into provider_traffic as known (provider, accepted_at)
                select provider, sent_at
                from finished
                where accepted
                on conflict (provider) do update
                set accepted_at = greatest(known.accepted_at, excluded.accepted_at)
                "#,
                id.as_uuid(),
                provider_message_id,
                awaited_until,
                kind,
                cause,
                reply,
                ERASED_ADDRESS
            )
        };
        self.database.general_pool.execute_with_retries("provider_checks", statement).await?;
        Ok(())
    }

    /// Whether a test email of the provider's account was delivered. An awaited one counts too, since the delivered one
    /// before it is soon removed. Runs one SQL statement.
    #[boxed]
    pub async fn reports_test_emails(&self, provider: &str) -> Result<bool, StoreError> {
        let statement = sqlx::query_scalar!(
            r#"
            select count(*) > 0 as "reports!"
            from test_email
            left join provider_check using (provider)
            where provider = $1
                and (delivered or awaited_until is not null)
                and sent_at >= coalesce(account_changed_at, '-infinity')
            "#,
            provider
        );
        Ok(statement.fetch_one(&self.database.general_pool).await?)
    }

    /// Returns `None` if no test email with this ID was accepted. Runs one SQL statement.
    #[boxed]
    pub async fn test_email_delivery(&self, id: MessageId) -> Result<Option<TestEmailDelivery>, StoreError> {
        let statement = || {
            sqlx::query_as!(
                TestEmailDelivery,
                "select delivered, bounce_reply, awaited_until from test_email where id = $1 and accepted",
                id.as_uuid()
            )
            .fetch_optional(&self.database.general_pool)
        };
        self.database.general_pool.with_retries("provider_checks", statement).await
    }

    /// Erases the addresses and the provider's replies from all test emails that were sent from or to this address.
    /// Runs one SQL statement.
    #[boxed]
    pub async fn erase_test_emails(&self, address: &EmailAddress) -> Result<(), StoreError> {
        let statement = || {
            sqlx::query!(
                r#"
                with requests as (
                    delete from provider_test_request
                    where sender ~ $1 or recipient ~ $1
                )
                update test_email
                set sender = $2, recipient = $2, reply = '', bounce_reply = '', provider_message_id = null
                where sender ~ $1 or recipient ~ $1
                "#,
                AddressPattern::new(address.as_str()).exact(),
                ERASED_ADDRESS
            )
        };
        self.database.general_pool.execute_with_retries("provider_checks", statement).await?;
        Ok(())
    }
}

/// Marks test emails as delivered or bounced, according to the delivery events that refer to them. A bounce overrides
/// an earlier delivery. If the recipient is why an email is not delivered, that is stored as its cause, and `read.sql`
/// does not hold it against the provider. Runs one SQL statement, or none if there are no events.
pub(crate) async fn record_test_events(tx: &mut Tx, events: impl Iterator<Item = &IncomingEvent>) -> sqlx::Result<()> {
    let events: Vec<_> = events.collect();
    if events.is_empty() {
        return Ok(());
    }
    let ids: Vec<Option<Uuid>> = events.iter().map(|incoming| incoming.message_id.map(MessageId::as_uuid)).collect();
    let providers: Vec<&str> = events.iter().map(|incoming| incoming.event.provider.as_str()).collect();
    let provider_ids = events.iter().map(|incoming| incoming.provider_message_id.as_deref());
    let provider_ids: Vec<Option<&str>> = provider_ids.map(|id| id.filter(|id| !id.contains('\0'))).collect();
    let bounces = events.iter().map(|IncomingEvent { event, .. }| {
        let text = text_after_code(&event.code, &event.detail);
        event.bounce.map(|_| one_line(format!("{} {text}", event.code).trim(), Verdict::DETAIL_LIMIT))
    });
    let delivered = events.iter().map(|IncomingEvent { event, .. }| {
        (event.kind != DeliveryEventKind::Delayed).then_some(event.bounce.is_none())
    });
    let about_recipient = events.iter().map(|IncomingEvent { event, .. }| {
        event.cause.is_none()
            && match event.bounce {
                Some(bounce) => matches!(bounce.reason, BounceReason::NoSuchAddress | BounceReason::MailboxFull),
                None => is_mailbox_deferral(&event.code, &event.detail),
            }
    });
    let statement = sqlx::query!(
        r#"
        update test_email
        set delivered = coalesce(matched.delivered, test_email.delivered),
            bounce_reply = case when recipient = $7 then '' else coalesce(matched.bounce, '') end,
            cause = case
                when accepted is false then cause
                when is_about_recipient and coalesce(matched.delivered, test_email.delivered) is not true then 'recipient'
                else ''
            end
        from (
            select
                sent.id,
                max(reported.bounce) as bounce,
                bool_and(reported.delivered) as delivered,
                bool_and(reported.is_about_recipient) as is_about_recipient
            from unnest($1::uuid[], $2::text[], $3::text[], $4::text[], $5::boolean[], $6::boolean[])
                as reported (id, provider, provider_id, bounce, delivered, is_about_recipient)
            join test_email as sent
                on sent.id = reported.id
                or (sent.provider = reported.provider and sent.provider_message_id = reported.provider_id
                    and reported.id is null)
            group by sent.id
        ) as matched
        where test_email.id = matched.id
            and test_email.delivered is not false
        "#,
        &ids as _,
        &providers as _,
        &provider_ids as _,
        &bounces.collect::<Vec<_>>() as _,
        &delivered.collect::<Vec<_>>() as _,
        &about_recipient.collect::<Vec<_>>(),
        ERASED_ADDRESS
    );
    statement.execute(tx).await.map(drop)
}
