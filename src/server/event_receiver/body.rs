//! Reads request bodies, with a size limit for each body and one memory budget for all of them.

use std::{future::poll_fn, pin::Pin};

use http_body::Body as _;
use hyper::body::Incoming;

use crate::{
    primitives::byte_budget::{ByteBudget, ReservedBytes},
    provider::events::EventRefusal,
};

const MAX_BODY_BYTES: usize = 4 * 1024 * 1024;

/// The memory for all bodies together.
const BUDGET_BYTES: usize = 64 * 1024 * 1024;

/// The first bytes of each body do not count against the budget, so that large bodies cannot lock out small requests.
const UNCOUNTED_BYTES: usize = 32 * 1024;

pub(super) struct BodyBudget(ByteBudget);

/// A complete body. Its bytes count against the budget until it is dropped.
pub(super) struct BufferedBody {
    pub(super) bytes: Vec<u8>,
    reserved: ReservedBytes,
}

impl BodyBudget {
    pub(super) fn new() -> Self {
        Self(ByteBudget::new(BUDGET_BYTES))
    }

    /// Reads a whole body. Memory is reserved as bytes arrive, not in advance by `Content-Length`.
    pub(super) async fn read(&self, mut incoming: Incoming) -> Result<BufferedBody, EventRefusal> {
        let mut body = Some(self.empty_body());
        let mut length = 0;
        while incoming.size_hint().lower().saturating_add(length) <= MAX_BODY_BYTES as u64 {
            let Some(frame) = poll_fn(|context| Pin::new(&mut incoming).poll_frame(context)).await else {
                return body.ok_or(EventRefusal::Unavailable("too many concurrent large requests"));
            };
            let frame = frame.map_err(|_| EventRefusal::Malformed("body: incomplete".to_owned()))?;
            let data = frame.into_data().unwrap_or_default();
            length += data.len() as u64;
            // If the budget is exhausted, still drain the body, or the provider might not see the status that asks for
            // a retry.
            body = body.and_then(|body| body.append(&data));
        }
        Err(EventRefusal::TooLarge(MAX_BODY_BYTES))
    }

    fn empty_body(&self) -> BufferedBody {
        BufferedBody { bytes: Vec::new(), reserved: self.0.empty_reservation() }
    }
}

impl BufferedBody {
    /// Returns `None`, and so releases the body, if the budget has no room for `data`.
    fn append(mut self, data: &[u8]) -> Option<Self> {
        let length = self.bytes.len() + data.len();
        if length > self.bytes.capacity() {
            let capacity = length.next_power_of_two();
            let growth = capacity.saturating_sub(self.bytes.capacity().max(UNCOUNTED_BYTES));
            if !self.reserved.try_grow(growth) {
                return None;
            }
            self.bytes.reserve_exact(capacity - self.bytes.len());
        }
        self.bytes.extend_from_slice(data);
        Some(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn when_the_budget_is_used_up_only_small_bodies_are_read() {
        let budget = BodyBudget(ByteBudget::new(3 * UNCOUNTED_BYTES));
        let body_of = |length| budget.empty_body().append(&vec![0; length]);
        let large = body_of(2 * UNCOUNTED_BYTES).expect("there is room").append(&[0]).expect("there is room");
        assert!(body_of(UNCOUNTED_BYTES + 1).is_none());
        assert!(body_of(UNCOUNTED_BYTES).is_some());
        drop(large);
        assert!(body_of(4 * UNCOUNTED_BYTES).is_some());
    }
}
