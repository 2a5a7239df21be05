//! The express path: messages that are stored already claimed for this dispatcher, and sent directly from memory.
//!
//! It is used only if no message has been waiting in the lane for long, and both a provider and this process have
//! capacity. If the backlog of other lanes takes all of the provider's capacity, a few express messages may exceed that
//! capacity, but only within the fair share of their lanes. An urgent message also overtakes a backlog that waits for a
//! busy provider, if another provider can take it. Claims do that only for the `HIGH` lanes, and an email that expires
//! soon can be in any lane.

use std::{sync::Arc, time::Duration};

use postrider_config::{self as config, Reloadable};
use postrider_email::{
    delivery::{ProviderName, SuppressedRecipients},
    message::Message,
};
use postrider_primitives::boxed;
use postrider_store::{ClaimedMessage, LaneDue, LaneId, Lease, NewMessage, Notifier};
use time::OffsetDateTime;
use tokio::sync::{
    OwnedSemaphorePermit, Semaphore,
    mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
};
use tokio_util::sync::CancellationToken;

use super::{
    capacity::{SendSlot, SendSlots},
    content_memory::{ContentMemory, ContentMemoryPermit},
    lane_index::{LaneIndex, SharedLaneIndex},
    sender::Sender,
};
use postrider_chain::{CapacityReservation, Chain, ChainCapacity, Chains, ReadyChain};

/// An express message may overtake messages of its lane that have waited less than this, since those are about to be
/// claimed. Otherwise one waiting message would force the next to wait too, and under a steady load the express path
/// would stay closed. The path also closes, for all lanes, if the claim loop has left a notification of due messages
/// unread for this long.
const MAX_OVERTAKEN_WAIT: Duration = Duration::from_millis(50);

/// How many express messages may exceed the capacity of their chains concurrently.
pub(crate) const MAX_OVER_CAPACITY: usize = 8;

/// The receiving end of the express path, which the dispatcher runs.
pub struct ExpressReceiver {
    pub(crate) slots: SendSlots,
    pub(crate) content_memory: ContentMemory,
    pub(crate) lane_index: SharedLaneIndex,
    receiver: UnboundedReceiver<ExpressMessage>,
}

/// A message that was stored already claimed. It holds its send slot until it is dropped.
pub struct ExpressMessage {
    /// The lease and delivery state that the message was stored with.
    pub claimed: ClaimedMessage,
    /// The content, which saves reading it back from the outbox.
    pub message: Arc<Message>,
    /// Its suppressed recipients; `None` if they still have to be looked up.
    pub(crate) suppressed: Option<SuppressedRecipients>,
    permits: ExpressPermits,
}

struct ExpressPermits {
    slot: SendSlot,
    reservation: Option<CapacityReservation>,
    memory: ContentMemoryPermit,
    over_capacity: Option<OwnedSemaphorePermit>,
}

/// The sending end of the express path, which intake uses when it stores messages.
pub struct ExpressPath {
    is_enabled: bool,
    lease: Duration,
    stop: CancellationToken,
    chains: Reloadable<Chains>,
    slots: SendSlots,
    content_memory: ContentMemory,
    lane_index: SharedLaneIndex,
    over_capacity: Arc<Semaphore>,
    notifier: Notifier,
    channel: UnboundedSender<ExpressMessage>,
}

/// A send slot for one message, which is about to be stored. It is released when it is dropped.
pub struct ExpressSlot {
    /// The provider to try first.
    pub provider: ProviderName,
    permits: ExpressPermits,
    channel: UnboundedSender<ExpressMessage>,
}

impl ExpressSlot {
    /// Passes the stored message to the dispatcher. If the dispatcher has stopped, the error contains the message's
    /// lease.
    pub fn deliver(
        self,
        claimed: ClaimedMessage,
        message: Arc<Message>,
        suppressed: Option<SuppressedRecipients>,
    ) -> Result<(), Lease> {
        let express_message = ExpressMessage { claimed, message, suppressed, permits: self.permits };
        self.channel.send(express_message).map_err(|unsent| unsent.0.claimed.lease)
    }
}

impl ExpressPath {
    /// The lease duration for express messages. It is the same as for messages from the claim loop.
    pub fn lease(&self) -> Duration {
        self.lease
    }

    /// Reserves a send slot if a message of that lane can be sent immediately. Returns `None` if other messages have
    /// waited too long, or if no provider, slot or memory is available.
    pub fn reserve(&self, lane: LaneId, new: &NewMessage) -> Option<ExpressSlot> {
        if !self.is_enabled || self.stop.is_cancelled() {
            return None;
        }

        let chains = self.chains.get();
        let chain = chains.get(&new.chain)?;
        let overtakes = chain.may_overtake(&new.message)
            && self.slots.free() > MAX_OVER_CAPACITY
            && self.lane_index.lock().is_running(lane);
        if !overtakes && self.notifier.unread_since().is_some_and(|since| since.elapsed() >= MAX_OVERTAKEN_WAIT) {
            return None;
        }
        // If a provider is to be probed (tested with a few messages after a failure), leave that to the claim loop,
        // which chooses the messages for the probes.
        let ChainCapacity::Ready(ReadyChain { provider, free, probes: 0, capacity: 1.., .. }) = chain.readiness()
        else {
            return None;
        };
        let provider = chain.first_for_new(&new.message).unwrap_or(provider);
        if !overtakes && !self.lane_index.lock().allows_express(lane, new.send_at, MAX_OVERTAKEN_WAIT) {
            return None;
        }

        let Message { id, priority, email, .. } = &*new.message;
        let demand = self.content_memory.demand(*id, &new.chain, *priority, email.content_bytes())?;
        let memory = self.content_memory.try_take(&demand)?;
        let slot = self.slots.take(1).pop()?;
        let over_capacity = if free == 0 && !overtakes { Some(self.exceed_capacity(chain, lane)?) } else { None };
        let slot = self.slots.assign(slot);
        let reservation = chain.reserve(&provider);
        let permits = ExpressPermits { slot, reservation, memory, over_capacity };
        Some(ExpressSlot { provider, permits, channel: self.channel.clone() })
    }

    /// Returns a permit to exceed the chain's capacity, if one is free and it is the lane's turn.
    fn exceed_capacity(&self, chain: &Chain, lane: LaneId) -> Option<OwnedSemaphorePermit> {
        // The last send slots are left to other chains, in case this one's provider has stopped answering.
        if self.chains.get().len() > 1 && self.slots.free() < MAX_OVER_CAPACITY {
            return None;
        }
        let permit = self.over_capacity.clone().try_acquire_owned().ok()?;
        let may_exceed = chain.queues_messages() && self.lane_index.lock().take_turn(lane);
        may_exceed.then_some(permit)
    }
}

impl ExpressReceiver {
    /// Creates both ends of the express path, which is open until `stop` is cancelled.
    pub fn new(
        settings: &config::Dispatch,
        budgets: config::Budgets,
        chains: &Reloadable<Chains>,
        notifier: &Notifier,
        stop: CancellationToken,
    ) -> (ExpressPath, Self) {
        let slots = SendSlots::new(settings.concurrency);
        let content_memory = ContentMemory::new(budgets.content_bytes as u64, chains.get().keys().cloned().collect());
        // Starts empty: the express path is closed for unknown lanes, in which messages may be waiting.
        let lane_index = SharedLaneIndex::new(LaneIndex::default());
        let (channel, receiver) = unbounded_channel();
        let express_path = ExpressPath {
            is_enabled: settings.express,
            lease: settings.lease,
            stop,
            chains: chains.clone(),
            slots: slots.clone(),
            content_memory: content_memory.clone(),
            lane_index: lane_index.clone(),
            over_capacity: Arc::new(Semaphore::new(MAX_OVER_CAPACITY)),
            notifier: notifier.clone(),
            channel,
        };
        (express_path, Self { slots, content_memory, lane_index, receiver })
    }

    /// Opens the express path for lanes in which nothing is waiting. The claim loop does the same whenever it reads the
    /// due times of all lanes.
    pub fn refresh(&self, lanes: Vec<LaneDue>, now: OffsetDateTime) {
        self.lane_index.lock().refresh(lanes, now);
    }

    /// Receives the next stored message. Returns `None` once the channel is closed and empty.
    #[boxed]
    pub async fn next(&mut self) -> Option<ExpressMessage> {
        self.receiver.recv().await
    }

    /// Sends the messages that arrive, until `stop` is cancelled. Messages that are still in the channel then are
    /// released, so that they can be claimed again.
    pub(crate) async fn run(mut self, sender: Arc<Sender>, stop: CancellationToken) {
        loop {
            let express_message = tokio::select! {
                express_message = self.next() => express_message,
                () = stop.cancelled() => {
                    self.receiver.close();
                    self.next().await
                }
            };
            let Some(ExpressMessage { claimed, message, suppressed, permits }) = express_message else { return };
            let ExpressPermits { slot, reservation, memory, over_capacity } = permits;
            let job = sender.reserved_job(claimed, slot, reservation);
            let task = sender.clone();
            sender.tasks.spawn(async move {
                task.send(job, message, suppressed).await;
                drop((memory, over_capacity));
            });
        }
    }
}
