//! The queue of messages: they are accepted, claimed, settled, queried and removed here.
//!
//! What happens to a message is decided in `email/delivery/change.rs`, and written by [`change`].

mod accept;
mod accept_copies;
mod accept_keys;
mod aliases;
pub(crate) mod change;
mod content;
mod copy_links;
mod dispatch;
pub(crate) mod envelopes;
mod indexes;
mod lanes;
mod manage;
mod needless_copies;
mod partitions;
mod partly_sent;
pub(crate) mod plan_limits;
mod refuse;
mod restored;
mod retention;
pub(crate) mod tally;
mod write_probe;

use std::{sync::Arc, time::Duration};

use postrider_email::message::Clock;

use super::{Database, EventLog, RefusedEmails, StatisticsStore};
use content::Packing;
use dispatch::{overdue::OverdueLog, unconfirmed::UnconfirmedClaims, waits::LaneWaits};
use lanes::LaneCache;
use manage::polls::Polls;
use plan_limits::ChargeGroups;
use write_probe::WriteHealth;

pub use accept::{CommitError, NewRow, StoredMessages};
pub use accept_copies::CopyResult;
pub(crate) use change::Extent;
pub use change::{Change, Mode};
pub use content::{
    MessageRead, Metadata, RowContent, encode_message as encode_content, max_wait_for_memory, with_call_timeout,
};
pub use copy_links::{CopyLinks, NewCopy, RecipientCopy};
pub use dispatch::{
    AcceptResult, AttemptStart, ClaimRequest, ClaimResult, ClaimedMessage, EarlierAttempts, HistoryEntry, HistoryKind,
    IdempotencyKey, Lane, LaneClaim, LaneId, LaneResult, Lease, LeaseStatus, MessageStatus, NewMessage, Remaining,
    SettleResult, Settlement,
    block_reasons::{ContentFault, UnblockedLane},
    waits::{LANE_WAIT_INTERVAL, Wait},
};
pub use lanes::{LaneDue, LaneMode};
pub use manage::{
    StatusSnapshot, StatusVersion,
    acceptance::Acceptance,
    backlog::{Backlog, BacklogCache, FailedGroup, LaneBacklog, OldestWaiting, UnsentGroup, WrongAddresses},
    erase::ErasureMode,
    history::HISTORY_ENDS,
    list::{
        DeliveryFilter, Filter, LastProvider, ListQuery, Listed, Page, PageCursor, Phase, SearchText, Selector,
        Subjects, Summary,
    },
    page_token_key::PageTokenKey,
    requeue::{BackoffPosition, EndedBackoffs},
    retry::RetryOptions,
    short_histories::{LONG_HISTORIES_PER_READ, ShortHistories},
    waiting_senders::WaitingSender,
};
pub(super) use manage::{
    history::EntryRow,
    list::{comparable, sender_pattern, texts},
};
pub use partitions::PartitionStatus;
pub use partly_sent::PartlySentGroup;
pub use refuse::{RefusedRequest, SearchFields};
pub use restored::{Marker, ReleaseOptions};
pub use retention::{RetentionBacklog, RetentionJob, RetentionResult, purge::ContentPurge};
pub use tally::{QuotaKey, QuotaReservation};

/// The queue of messages. Clones share their state.
#[derive(Clone)]
pub struct Outbox {
    database: Arc<Database>,
    /// The status of a message includes its delivery events, and an erasure clears them.
    events: EventLog,
    statistics: StatisticsStore,
    refused_emails: RefusedEmails,
    lanes: Arc<LaneCache>,
    packing: Packing,
    write_health: WriteHealth,
    /// How much longer a message may wait if it has reached `retry.longest_wait` and was never tried; `None` if it gets
    /// no extra time.
    longest_wait: Option<Duration>,
    overdue: OverdueLog,
    unconfirmed: UnconfirmedClaims,
    lane_waits: LaneWaits,
    polls: Arc<Polls>,
    charges: Arc<ChargeGroups>,
}

impl Outbox {
    pub(super) fn new(database: Arc<Database>, events: EventLog, statistics: StatisticsStore) -> Self {
        Self {
            refused_emails: RefusedEmails::new(database.clone()),
            polls: Arc::new(Polls::new(&database)),
            charges: Arc::default(),
            database,
            events,
            statistics,
            lanes: Arc::default(),
            packing: Packing::default(),
            write_health: WriteHealth::default(),
            longest_wait: None,
            overdue: OverdueLog::default(),
            unconfirmed: UnconfirmedClaims::default(),
            lane_waits: LaneWaits::default(),
        }
    }

    /// The statistics for the console's overview page.
    pub fn statistics(&self) -> &StatisticsStore {
        &self.statistics
    }

    /// The emails that were refused, and so are not in the queue.
    pub fn refused_emails(&self) -> &RefusedEmails {
        &self.refused_emails
    }

    /// Prevents an outage from causing messages to be given up. A message that has waited for `longest_wait` and was
    /// never tried is still claimed as soon as its chain is available, and may then wait for `longest_wait` once more.
    pub fn with_longest_wait(self, longest_wait: Duration) -> Self {
        Self { longest_wait: Some(longest_wait), ..self }
    }

    /// The database that the outbox is in.
    pub fn database(&self) -> &Database {
        &self.database
    }

    /// The database's clock, as last measured.
    pub fn clock(&self) -> &Clock {
        self.database.clock()
    }

    /// The database's time, without the error of a measurement. Runs one SQL statement.
    pub async fn database_time(&self) -> Result<time::OffsetDateTime, crate::StoreError> {
        self.database.read_time().await
    }

    /// Logs the counts of overdue messages that were not logged yet.
    pub(super) fn log_overdue(&self) {
        self.overdue.log_counts();
    }
}
