//! Cooperation with other processes on the same database: heartbeats, notifications, and the shared state and limits of
//! provider accounts.
//!
//! A failed task is retried. Correctness does not depend on these tasks, because processes also poll the database.

use std::{
    collections::{BTreeMap, BTreeSet},
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicI64, AtomicU64, Ordering},
    },
    time::Duration,
};

use parking_lot::Mutex;
use postrider_chain::ManagedProviders;
use postrider_config::Reloadable;
use postrider_email::delivery::ProviderName;
use postrider_monitoring::{
    problem::{Problem, ProblemSources, Severity},
    telemetry::OutboxGauges,
};
use postrider_primitives::backoff::Backoff;
use postrider_shared_health::LimitShare;
use postrider_store::{Cluster, Member, Membership, Notifier, Outbox, StoreError};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_util::sync::CancellationToken;

/// The minimum time between two updates for other processes. It batches the changes of a provider whose health flaps.
const SHARE_INTERVAL: Duration = Duration::from_secs(1);

/// Shares the state and limits of provider accounts with other processes. It exists in a process that sends, and in one
/// that serves the API, which tells clients why their messages are waiting.
pub(super) struct ProviderSync {
    cluster: Cluster,
    /// Wakes the dispatcher of this process, and collects notifications for other processes.
    notifier: Notifier,
    providers: ManagedProviders,
    /// This process's share of each provider's limits, which are divided among the processes that use the account.
    shares: Mutex<BTreeMap<ProviderName, LimitShare>>,
    /// The version of the shared state that was last read.
    states_version: AtomicI64,
    /// The number of provider calls at the last run of `read_if_sending`.
    calls_at_last_read: AtomicU64,
    /// Held while state is written or read, so that older state from the database does not replace what is being
    /// written.
    lock: tokio::sync::Mutex<()>,
}

impl ProviderSync {
    pub(super) fn new(cluster: Cluster, notifier: Notifier, providers: ManagedProviders) -> Self {
        Self {
            cluster,
            notifier,
            providers,
            shares: Mutex::default(),
            states_version: AtomicI64::new(0),
            calls_at_last_read: AtomicU64::new(0),
            lock: Default::default(),
        }
    }

    /// Shares changes of provider health, and regularly checks misconfigured accounts. Never returns.
    pub(super) async fn run(&self) {
        let share = async {
            loop {
                self.providers.changed().await;
                self.share_changes().await;
                sleep(SHARE_INTERVAL).await;
            }
        };
        tokio::join!(share, self.providers.check_accounts());
    }

    /// Writes the changes of provider health that this process has not shared yet.
    pub(super) async fn share_changes(&self) {
        let _lock = self.lock.lock().await;
        for (provider, change) in self.providers.take_unshared() {
            match self.cluster.save_health_change(&provider, &change).await {
                Ok(state) => {
                    if let Some(state) = state {
                        self.providers.merge(state);
                    }
                    self.notifier.provider_health_changed();
                }
                Err(error) => {
                    tracing::debug!(provider = provider.as_str(), %error, "a provider's state was not shared; retrying");
                    self.providers.restore_unshared(&provider, change);
                }
            }
        }
    }

    /// Applies the shares of the limits and the use of the plan limits, and reads the shared state if it has changed.
    pub(super) async fn apply_membership(&self, membership: &Membership) -> Result<(), StoreError> {
        self.apply_shares(&membership.shares);
        self.providers.set_limit_usage(membership.limit_usage.clone());
        if self.states_version.load(Ordering::Relaxed) != membership.states_version {
            self.read_shared_state(membership.others == 0).await?;
            self.states_version.store(membership.states_version, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Reads the shared state of the providers, including the modes (on, off, drain) that operators have set.
    pub(super) async fn read(&self) -> Result<(), StoreError> {
        self.read_shared_state(false).await
    }

    /// Like `read`, but only if this process has called a provider since the last call of this function.
    pub(super) async fn read_if_sending(&self) -> Result<(), StoreError> {
        let calls = self.providers.calls();
        let previous_calls = self.calls_at_last_read.swap(calls, Ordering::Relaxed);
        if previous_calls == calls {
            return Ok(());
        }
        self.read().await
    }

    async fn read_shared_state(&self, is_alone: bool) -> Result<(), StoreError> {
        let _lock = self.lock.lock().await;
        let mut states = self.cluster.provider_states().await?;
        if is_alone {
            // If no other process sends, probe providers with an open circuit immediately. Their failures may be the
            // reason why the process was restarted.
            for circuit in states.iter_mut().filter_map(|state| state.known.circuit.as_mut()) {
                circuit.until = circuit.until.min(self.cluster.clock().now());
            }
        }
        self.providers.merge_all(states);
        // Wake the dispatcher, since a provider may have been turned on again.
        self.notifier.wake();
        Ok(())
    }

    fn apply_shares(&self, shares: &BTreeMap<ProviderName, LimitShare>) {
        let mut previous = self.shares.lock();
        // Set the shares even if they are unchanged: a reload may have removed a provider and added it again.
        self.providers.set_shares(shares);
        if *previous == *shares {
            return;
        }
        for (provider, share) in shares {
            let processes = share.processes();
            if processes != previous.get(provider).copied().unwrap_or_default().processes() {
                tracing::info!(
                    provider = provider.as_str(),
                    processes,
                    "the number of processes that share a provider account has changed"
                );
            }
        }
        *previous = shares.clone();
        // With a larger share, waiting messages may be sent.
        self.notifier.wake();
    }
}

/// How often a process sends a heartbeat. Other processes consider it gone only after more than two intervals.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(12);

/// The delay before a failed heartbeat is retried.
const HEARTBEAT_RETRY_DELAY: Duration = Duration::from_secs(1);

/// How often a process asks its own parts which problems they have. A problem that begins or ends triggers a heartbeat.
const PROBLEMS_INTERVAL: Duration = Duration::from_secs(1);

/// How often to look for orphans: messages whose chain is not in the settings of any process that sends.
const ORPHAN_INTERVAL: Duration = Duration::from_secs(4 * HEARTBEAT_INTERVAL.as_secs());

/// The delay before looking for orphans after a reload has removed a chain from this process.
const REMOVED_CHAIN_DELAY: Duration = Duration::from_secs(1);

/// How often a process that sends reads the state of providers while it cannot listen for notifications. A process that
/// does not send reads it with each heartbeat.
const PROVIDER_POLL_INTERVAL: Duration = Duration::from_secs(2);

/// The shortest time between two notifications. Messages accepted in between are announced together.
const NOTIFY_INTERVAL: Duration = Duration::from_millis(10);

/// The bounds of the backoff between attempts to listen for notifications.
const MIN_LISTEN_DELAY: Duration = Duration::from_millis(50);
const MAX_LISTEN_DELAY: Duration = Duration::from_secs(5);

const LEAVE_TIMEOUT: Duration = Duration::from_secs(1);

/// This process as a member of the cluster.
pub(super) struct ClusterMember {
    pub(super) cluster: Cluster,
    pub(super) outbox: Outbox,
    pub(super) notifier: Notifier,
    pub(super) member: Reloadable<Member>,
    /// This is set if the process sends, or tells clients why their messages are waiting.
    pub(super) providers: Option<ProviderSync>,
    /// Whether this process sends, and so takes messages that others accept.
    pub(super) sends: bool,
    /// Whether this process has the role `maintain`, and so moves orphans to the default chain.
    pub(super) maintains: bool,
    pub(super) gauges: OutboxGauges,
    pub(super) problems: ProblemSources,
    /// The [`problem_keys`] of the problems in the last heartbeat.
    pub(super) reported_problems: Mutex<BTreeSet<(String, Severity)>>,
}

impl ClusterMember {
    /// Sends the first heartbeat, and reads the shared state. This comes before the first claim, so that providers
    /// known to be down are not called. Returns the `Member` record that the heartbeat announced.
    pub(super) async fn join(&self) -> Arc<Member> {
        let member = self.member.get();
        if let Err(error @ StoreError::NotSetUp(_)) = self.send_heartbeat(&member).await {
            tracing::warn!(%error, "the heartbeat was refused; until that is repaired, this process counts as stopped");
        }
        self.notifier.membership_changed();
        member
    }

    /// Runs until stopped, then leaves the cluster.
    pub(super) async fn run(self, joined: Arc<Member>, stop: CancellationToken) {
        let sync = async {
            if let Some(providers) = self.providers.as_ref().filter(|_| self.sends) {
                providers.run().await;
            }
        };
        let work = async { tokio::join!(self.send_heartbeats(joined), self.notify_peers(), self.listen(), sync) };
        stop.run_until_cancelled(Box::pin(work)).await;
        // If the database is unavailable, others notice the missing heartbeats.
        drop(timeout(LEAVE_TIMEOUT, self.leave()).await);
    }

    async fn leave(&self) {
        if let Some(providers) = &self.providers {
            providers.share_changes().await;
        }
        log_and_continue("leave the cluster", self.cluster.leave(&self.member.get()).await);
        // Notify the others of the last messages that this process accepted.
        if self.notifier.others() > 0 {
            self.notifier.membership_changed();
            log_and_continue("notify other processes", self.cluster.notify_peers(&self.notifier).await);
        }
    }

    /// Sends a heartbeat, and applies the membership that it returns.
    async fn send_heartbeat(&self, member: &Member) -> Result<(), StoreError> {
        let problems = self.problems.current(self.cluster.clock().now());
        *self.reported_problems.lock() = problem_keys(&problems);
        let member = member.clone().with_problems(problems);
        let membership = self.cluster.heartbeat(&member).await?;
        self.notifier.set_others(membership.others);
        self.gauges.set_dispatchers(membership.others + usize::from(self.sends));
        let Some(providers) = &self.providers else { return Ok(()) };
        providers.apply_membership(&membership).await
    }

    async fn send_heartbeats(&self, joined: Arc<Member>) {
        let mut delay = HEARTBEAT_INTERVAL;
        // Wait one heartbeat interval before looking for orphans, so that processes that have just started can announce
        // their chains.
        let mut requeue_at = Instant::now() + HEARTBEAT_INTERVAL;
        let mut member = joined.clone();
        let mut announced = joined;
        loop {
            self.wait_for_change(&member, Instant::now() + delay).await;
            member = self.member.get();
            if log_and_continue("send a heartbeat", self.send_heartbeat(&member).await).is_none() {
                delay = HEARTBEAT_RETRY_DELAY;
                continue;
            }
            delay = HEARTBEAT_INTERVAL;
            if !Arc::ptr_eq(&member, &announced) {
                self.announce_reload().await;
                if announced.chains().iter().any(|chain| !member.chains().contains(chain)) {
                    // Do not requeue immediately: messages may still be on their way into the removed chain.
                    delay = REMOVED_CHAIN_DELAY;
                    requeue_at = Instant::now() + REMOVED_CHAIN_DELAY;
                }
                announced = member.clone();
            }
            if self.maintains && requeue_at <= Instant::now() {
                requeue_at = Instant::now() + ORPHAN_INTERVAL;
                self.requeue_orphans().await;
            }
        }
    }

    /// Tells the other processes to recompute their shares of the limits, and reads the shared state of providers that
    /// the reload added.
    async fn announce_reload(&self) {
        self.notifier.membership_changed();
        self.notifier.provider_health_changed();
        if let Some(providers) = &self.providers {
            log_and_continue("read the state of providers", providers.read().await);
        }
    }

    /// Waits until `until`, until a process joins or leaves, or until this process is reloaded or its problems change.
    /// Meanwhile it reads changes of provider state.
    async fn wait_for_change(&self, member: &Arc<Member>, until: Instant) {
        let mut problems_changed = pin!(self.problems_changed());
        loop {
            let cannot_listen = self.sends && !self.notifier.is_listening();
            tokio::select! {
                () = sleep_until(until) => return,
                _ = self.member.replaced(member) => return,
                () = &mut problems_changed => return,
                received = self.notifier.received() => {
                    if received.providers && let Some(providers) = &self.providers {
                        log_and_continue("read the state of providers", providers.read().await);
                    }
                    if received.membership {
                        return;
                    }
                }
                () = sleep(PROVIDER_POLL_INTERVAL), if cannot_listen => {
                    if let Some(providers) = &self.providers {
                        log_and_continue("read the state of providers", providers.read_if_sending().await);
                    }
                }
            }
        }
    }

    async fn problems_changed(&self) {
        loop {
            sleep(PROBLEMS_INTERVAL).await;
            let current = problem_keys(&self.problems.current(self.cluster.clock().now()));
            if current != *self.reported_problems.lock() {
                return;
            }
        }
    }

    /// Moves messages to the default chain if their chain is not in the settings of any process that sends.
    async fn requeue_orphans(&self) {
        if let Some(moved) = log_and_continue("move messages of unknown chains", self.outbox.requeue_orphans().await)
            && moved > 0
        {
            tracing::warn!(messages = moved, "messages of chains that no process has go on in the default chain");
            self.notifier.lanes_changed();
        }
    }

    /// Notifies other processes of accepted messages.
    async fn notify_peers(&self) {
        loop {
            self.notifier.peer_message_ready().await;
            // A process that does not send always notifies, since another may have just started to send.
            if self.notifier.others() == 0 && self.sends {
                self.notifier.discard_peer_message();
            } else {
                log_and_continue("notify other processes", self.cluster.notify_peers(&self.notifier).await);
            }
            sleep(NOTIFY_INTERVAL).await;
        }
    }

    async fn listen(&self) {
        if self.providers.is_none() {
            return;
        }
        let mut backoff = Backoff::new(MIN_LISTEN_DELAY, MAX_LISTEN_DELAY);
        loop {
            let received = match self.cluster.listener().await {
                Ok(Some(listener)) => {
                    backoff.reset();
                    listener.forward_to(&self.notifier).await
                }
                Ok(None) => return,
                Err(error) => Err(error),
            };
            log_and_continue("listen for notifications", received);
            sleep(backoff.next_delay()).await;
        }
    }
}

/// The keys and severities of problems. A change of their texts can wait for the next regular heartbeat.
fn problem_keys(problems: &[Problem]) -> BTreeSet<(String, Severity)> {
    problems.iter().map(|problem| (problem.key(), problem.severity)).collect()
}

/// Logs a failed cluster task and ignores it. Processes also poll the database, which makes up for the failure.
fn log_and_continue<T>(task: &str, result: Result<T, StoreError>) -> Option<T> {
    result.inspect_err(|error| tracing::debug!(what = task, %error, "a cluster task failed; it is tried again")).ok()
}
