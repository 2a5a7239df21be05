//! Everything that is stored in Postgres. Each group of tables has a type that is cheap to clone, so a caller holds
//! only the types that it uses. The only SQL outside this crate is in the benchmark, and in the SQL intake, which
//! queries the databases of callers.
//!
//! The docs of each call say how many statements or transactions it makes. All are committed when it returns.

mod activity;
mod address_pattern;
mod audit;
mod checks;
mod cluster;
pub mod content_store;
mod database;
mod day;
mod error;
mod events;
mod intake_position;
mod outbox;
mod read_position;
mod refused_emails;
mod sessions;
mod statistics;
mod suppressions;
mod webhooks;

use std::{sync::Arc, time::Duration};

use postrider_config as config;
use postrider_primitives::boxed;
use secrecy::SecretString;

use crate::outbox::Extent;

pub use audit::{
    Actor, AuditAction, AuditEntry, AuditFilter, AuditKey, AuditLog, AuditSource, AuditTarget, remove::AuditRetention,
};
pub use checks::{CheckStore, FailedAttempt, ProviderRecord, RefusedLogins, test_emails::TestEmailAnswer};
pub use cluster::{
    Cluster, Dispatchers, Member, Membership, ProcessReports, ReloadFailure, RunningVersion,
    alert_state::NoticeLease,
    ended_demotions::EndedDemotion,
    notifier::{DueWork, Notifier, PeerEvents},
    provider_state::ProviderTimes,
};
pub use database::{Database, IS_DIRECT, Servers, no_answer, within};
pub use error::{DatabaseFault, FaultKind, StoreError};
pub use events::{
    EventLog,
    blocked::{BlockedMessage, BlockedRecipients, ResendingClients},
    bounces::RecentBounces,
    client_event::{ClientEvent, EventBody, EventId},
    demotion_check::DemotionCheck,
    record::EventRecorder,
    remove::EventRetention,
    stream::{StreamBounds, StreamPosition, StreamSelection},
    undelivered::UndeliveredReader,
    unreported::ReportCheck,
};
pub use intake_position::{IntakePosition, IntakePositions};
pub use outbox::{
    AcceptResult, Acceptance, AttemptStart, Backlog, BacklogCache, BackoffPosition, Change, ClaimRequest, ClaimResult,
    ClaimedMessage, CommitError, ContentFault, ContentPurge, CopyLinks, CopyResult, DeliveryFilter, EarlierAttempts,
    EndedBackoffs, ErasureMode, FailedGroup, Filter, HISTORY_ENDS, HistoryEntry, HistoryKind, IdempotencyKey,
    LANE_WAIT_INTERVAL, LONG_HISTORIES_PER_READ, Lane, LaneBacklog, LaneClaim, LaneDue, LaneId, LaneMode, LaneResult,
    LastProvider, Lease, LeaseStatus, ListQuery, Listed, Marker, MessageRead, MessageStatus, Metadata, Mode, NewCopy,
    NewMessage, NewRow, OldestWaiting, Outbox, Page, PageCursor, PageTokenKey, PartitionStatus, PartlySentGroup, Phase,
    QuotaKey, QuotaReservation, RecipientCopy, RefusedRequest, ReleaseOptions, Remaining, RetentionBacklog,
    RetentionJob, RetentionResult, RetryOptions, RowContent, SearchFields, SearchText, Selector, SettleResult,
    Settlement, ShortHistories, StatusSnapshot, StatusVersion, StoredMessages, Subjects, Summary, UnblockedLane,
    UnsentGroup, Wait, WaitingSender, WrongAddresses, encode_content, max_wait_for_memory, with_call_timeout,
};
pub use refused_emails::{EmailSummary, NewRefusal, RefusedEmail, RefusedEmails};
pub use sessions::SessionStore;
pub use statistics::{
    AttemptCounts, ClientActivity, ClientCounts, ClientStatistics, DeliveryCounts, DeliveryStatistics, PeriodTotals,
    ProviderTotals, RecentTotals, SendingCounts, Statistics, StatisticsStore, StatisticsWriter, UnfinishedCounts,
};
pub use suppressions::{
    BounceBurst, SuppressionCursor, SuppressionFilter, SuppressionList, complaints::RecentComplaints, read_suppressed,
};
pub use webhooks::{
    ClaimedWebhook, WebhookLease, WebhookOutcome, WebhookQueue, WebhookSelection,
    manage::{FailedWebhook, FailedWebhookCount},
};

/// All parts of the store, over one database.
#[derive(Clone)]
pub struct Store {
    /// The connections, the clock and the migrations.
    pub database: Arc<Database>,
    /// The queue of messages.
    pub outbox: Outbox,
    /// Delivery events and status events.
    pub events: EventLog,
    /// The suppression list.
    pub suppressions: SuppressionList,
    /// The queue of webhooks.
    pub webhooks: WebhookQueue,
    /// The audit log.
    pub audit: AuditLog,
    /// The sessions of the console.
    pub sessions: SessionStore,
    /// The counts for the overview and its charts.
    pub statistics: StatisticsStore,
    /// The other processes, and the states of providers.
    pub cluster: Cluster,
    /// The evidence of whether providers work: checks and test emails.
    pub checks: CheckStore,
    /// How far the SQL intake has read its sources.
    pub intake_positions: IntakePositions,
}

impl Store {
    /// Connects to the database at `url` and measures its clock. Fails if the database does not answer within
    /// `acquire_timeout`, or if its version or encoding is unsuitable. Does not touch the tables: see [`Database::migrate`].
    #[boxed]
    pub async fn connect(settings: &config::Database, url: &SecretString) -> Result<Self, StoreError> {
        Database::connect(settings, url).await.map(Self::new)
    }

    /// For tests: a store that has not connected yet.
    #[doc(hidden)]
    pub fn unconnected(url: &str) -> Self {
        let servers = Servers::parse(&url.into(), None, "postrider").expect("tests pass a valid URL");
        Self::new(Database::new(&config::Database::default(), &servers, config::Pooling::Session, &[]))
    }

    fn new(database: Database) -> Self {
        let database = Arc::new(database);
        let statistics = StatisticsStore { database: database.clone(), counters: Arc::default() };
        let subscription_length = config::Events::default().retention;
        let events = EventLog {
            database: database.clone(),
            statistics: statistics.clone(),
            subscription_length,
            staged_position: Arc::default(),
        };
        Self {
            outbox: Outbox::new(database.clone(), events.clone(), statistics.clone()),
            webhooks: WebhookQueue { database: database.clone(), events: events.clone(), positions: Arc::default() },
            events,
            suppressions: SuppressionList { database: database.clone() },
            audit: AuditLog { database: database.clone() },
            sessions: SessionStore { database: database.clone() },
            statistics,
            cluster: Cluster { database: database.clone() },
            checks: CheckStore { database: database.clone() },
            intake_positions: IntakePositions { database: database.clone() },
            database,
        }
    }

    /// Sets how long a subscription to status events lasts after a stream or a webhook has last asked for it.
    pub fn set_subscription_length(&mut self, length: Duration) {
        self.events.subscription_length = length;
        self.webhooks.events = self.events.clone();
    }

    /// Logs how many messages have exceeded `retry.longest_wait` since that was last logged, and closes the
    /// connections. Later calls fail.
    #[boxed]
    pub async fn close(&self) {
        self.outbox.log_overdue();
        self.database.close().await;
    }
}
