//! Reports providers that leave a call unanswered. The statistics have a call only when it has ended.
//!
//! The outbox cannot show this: a message that waits for a busy provider is still stored with the previous one.

use time::{Duration, OffsetDateTime};

use super::leases::Leases;
use crate::monitoring::problem::{Problem, ProblemSource};

/// A provider is slow if a call to it has been running for longer than this.
const LONG_CALL: Duration = Duration::seconds(30);

pub(super) struct HangingCalls(pub(super) Leases);

impl ProblemSource for HangingCalls {
    fn problems(&self, now: OffsetDateTime) -> Vec<Problem> {
        let detail = format!("A call has had no answer for more than {} s.", LONG_CALL.whole_seconds());
        let hanging = self.0.calls().into_iter().filter(|(_, since)| now - *since > LONG_CALL);
        hanging.map(|(provider, since)| Problem::slow_provider(provider.as_str(), since, detail.clone())).collect()
    }
}
