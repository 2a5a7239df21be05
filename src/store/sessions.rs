//! Stores the sessions of the console, keyed by the hash of their cookie. Each method runs one SQL statement.

use std::{sync::Arc, time::Duration};

use postrider_email::message::MessageId;
use postrider_primitives::boxed;

use super::{Database, StoreError, error::read_id};

/// How many confirmation pages a session can have open at a time.
const KEPT_PREVIEWS: i64 = 20;

/// How many submitted forms a session remembers, in order to recognize a form that is submitted twice.
const REMEMBERED_FORMS: i32 = 100;

/// The sessions of the console.
#[derive(Clone)]
pub struct SessionStore {
    pub(super) database: Arc<Database>,
}

impl SessionStore {
    /// Stores a session, and removes those that have expired. `key_id` identifies the API key that was used to sign in.
    #[boxed]
    pub async fn begin_session(&self, cookie_hash: &[u8], key_id: &[u8], lifetime: Duration) -> Result<(), StoreError> {
        let statement = || {
            sqlx::query!(
                "with expired as (
                    delete from console_session
                    where expires_at < now()
                )
                insert into console_session (cookie_hash, key_id, expires_at)
                values ($1, $2, now() + make_interval(secs => $3))
                on conflict do nothing",
                cookie_hash,
                key_id,
                lifetime.as_secs_f64()
            )
        };
        self.database.general_pool.execute_with_retries("begin_session", statement).await.map(drop)
    }

    /// The time since a session began or was renewed; `None` if it has ended or expired.
    #[boxed]
    pub async fn session_idle_time(&self, cookie_hash: &[u8]) -> Result<Option<Duration>, StoreError> {
        let statement = || {
            sqlx::query_scalar!(
                r#"select extract(epoch from now() - used_at)::double precision as "seconds!"
                from console_session
                where cookie_hash = $1
                    and expires_at > now()"#,
                cookie_hash
            )
            .fetch_optional(&self.database.general_pool)
        };
        let seconds = self.database.general_pool.with_retries("find_session", statement).await?;
        Ok(seconds.map(|seconds| Duration::try_from_secs_f64(seconds).unwrap_or_default()))
    }

    /// Restarts the idle time of a session.
    #[boxed]
    pub async fn renew_session(&self, cookie_hash: &[u8]) -> Result<(), StoreError> {
        let statement = sqlx::query!("update console_session set used_at = now() where cookie_hash = $1", cookie_hash);
        statement.execute(&self.database.general_pool).await?;
        Ok(())
    }

    /// Stores the messages that a form applies to. A session keeps its last [`KEPT_PREVIEWS`].
    #[boxed]
    pub async fn save_preview(
        &self,
        cookie_hash: &[u8],
        form_hash: &[u8],
        ids: &[MessageId],
    ) -> Result<(), StoreError> {
        let ids = Vec::from_iter(ids.iter().map(|id| id.as_uuid()));
        let statement = || {
            sqlx::query!(
                "with older as (
                    delete from console_preview
                    where cookie_hash = $1
                        and form_hash in (
                            select form_hash
                            from console_preview
                            where cookie_hash = $1
                            order by created_at desc
                            offset $4
                        )
                )
                insert into console_preview (cookie_hash, form_hash, messages)
                select cookie_hash, $2, $3
                from console_session
                where cookie_hash = $1
                on conflict do nothing",
                cookie_hash,
                form_hash,
                &ids,
                KEPT_PREVIEWS - 1
            )
        };
        self.database.general_pool.execute_with_retries("save_preview", statement).await.map(drop)
    }

    /// The messages that a form applies to; `None` if they are not kept.
    #[boxed]
    pub async fn preview(&self, cookie_hash: &[u8], form_hash: &[u8]) -> Result<Option<Vec<MessageId>>, StoreError> {
        let statement = || {
            sqlx::query_scalar!(
                "select messages from console_preview where cookie_hash = $1 and form_hash = $2",
                cookie_hash,
                form_hash
            )
            .fetch_optional(&self.database.general_pool)
        };
        let ids = self.database.general_pool.with_retries("find_session", statement).await?;
        ids.map(|ids| ids.into_iter().map(read_id).collect()).transpose()
    }

    /// Like [`preview`](Self::preview), but only one caller gets the messages. After a lost reply, a retry would find
    /// nothing, so there is none.
    #[boxed]
    pub async fn take_preview(
        &self,
        cookie_hash: &[u8],
        form_hash: &[u8],
    ) -> Result<Option<Vec<MessageId>>, StoreError> {
        let statement = sqlx::query_scalar!(
            "delete from console_preview where cookie_hash = $1 and form_hash = $2 returning messages",
            cookie_hash,
            form_hash
        );
        let ids = statement.fetch_optional(&self.database.general_pool).await?;
        ids.map(|ids| ids.into_iter().map(read_id).collect()).transpose()
    }

    /// Records a form as submitted. Returns `false` if it was submitted before, or if the session has ended.
    ///
    /// This does not use `Runner::with_retries`: if the connection broke after the commit, a retry would find the form
    /// that the first try recorded, and wrongly return `false`.
    #[boxed]
    pub async fn record_submitted_form(&self, cookie_hash: &[u8], form_hash: &[u8]) -> Result<bool, StoreError> {
        let statement = sqlx::query!(
            "update console_session
            set submitted_forms = (array_prepend($2::bytea, submitted_forms))[:$3]
            where cookie_hash = $1
                and $2 <> all (submitted_forms)",
            cookie_hash,
            form_hash,
            REMEMBERED_FORMS
        );
        Ok(statement.execute(&self.database.general_pool).await?.rows_affected() > 0)
    }

    /// Removes the sessions that were opened with a key not in `key_ids`. Sessions from an older version record no key,
    /// and are kept.
    #[boxed]
    pub async fn end_sessions_except(&self, key_ids: &[Vec<u8>]) -> Result<(), StoreError> {
        let statement =
            sqlx::query!("delete from console_session where key_id is not null and key_id <> all ($1)", key_ids);
        statement.execute(&self.database.general_pool).await?;
        Ok(())
    }

    #[boxed]
    pub async fn end_session(&self, cookie_hash: &[u8]) -> Result<(), StoreError> {
        let statement = || sqlx::query!("delete from console_session where cookie_hash = $1", cookie_hash);
        self.database.general_pool.execute_with_retries("end_session", statement).await.map(drop)
    }
}
