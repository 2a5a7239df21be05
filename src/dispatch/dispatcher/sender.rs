//! The services and settings that all sends of a process share. [`super::send`] takes a message through its round.

use std::{sync::Arc, time::Duration};

use postrider_config::Reloadable;
use postrider_email::{delivery::RetryPolicy, policy::Policies};
use postrider_store::{Notifier, Outbox, StatisticsStore, SuppressionList};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use super::{
    capacity::SendSlots, content_memory::ContentMemory, hanging_calls::HangingCalls, leases::Leases,
    refusals::Refusals, settler::SettlerHandle, trials::Trials, unreadable_content::UnreadableContent,
};
use crate::chain::Chains;

pub(super) struct Sender {
    pub(super) outbox: Outbox,
    pub(super) suppressions: SuppressionList,
    pub(super) statistics: StatisticsStore,
    pub(super) trials: Trials,
    pub(super) unreadable: UnreadableContent,
    pub(super) hanging_calls: Arc<HangingCalls>,
    pub(super) refusals: Arc<Refusals>,
    pub(super) notifier: Notifier,
    pub(super) chains: Reloadable<Chains>,
    pub(super) policies: Reloadable<Policies>,
    pub(super) retry: RetryPolicy,
    pub(super) round_timeout: Duration,
    pub(super) suppresses_refusals: bool,
    pub(super) leases: Leases,
    pub(super) settler: SettlerHandle,
    pub(super) slots: SendSlots,
    pub(super) content_memory: ContentMemory,
    pub(super) tasks: TaskTracker,
    /// Cancelled when no more sends may start.
    pub(super) stop: CancellationToken,
    /// Cancelled when the drain limit is reached: the longest time that a shutdown waits for sends in progress.
    pub(super) abandon: CancellationToken,
}
