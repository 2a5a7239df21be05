//! Records at intervals what holds back each lane, so that a message's trace can say it afterwards.

use std::collections::HashMap;

use postrider_monitoring::telemetry;
use postrider_shared_health::registry::QueueReason;
use postrider_store::{LANE_WAIT_INTERVAL, Lane};
use tokio::time::sleep;

use super::{Dispatcher, lane_index::SharedLaneIndex};

impl Dispatcher {
    /// Returns immediately if spans are not exported, and otherwise never.
    pub(crate) async fn record_lane_waits(&self, lane_index: SharedLaneIndex) {
        let (paused, database) =
            (QueueReason::blocked("its lane, which is paused"), QueueReason::blocked("the database"));
        while telemetry::is_exported() {
            let lanes: Vec<Lane> = lane_index.lock().lanes.values().map(|state| state.lane.clone()).collect();
            let now = self.outbox.clock().now();
            let mut chains = HashMap::new();
            for lane in &lanes {
                let reason = if lane.paused {
                    &paused
                } else if self.fault.borrow().is_some() {
                    &database
                } else {
                    &*chains.entry(&lane.chain).or_insert_with(|| self.registry.queue_reason(&lane.chain, now))
                };
                self.outbox.record_lane_wait(lane.id, reason);
            }
            sleep(LANE_WAIT_INTERVAL).await;
        }
    }
}
