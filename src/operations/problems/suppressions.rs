//! Finds receivers that have claimed that good addresses do not exist. Those addresses get no more email until an
//! operator removes them from the suppression list.

use std::time::Duration;

use postrider_monitoring::problem::{Problem, ProblemCode, ProblemSubject, Severity};
use postrider_primitives::plural::counted;
use postrider_store::{BounceBurst, Store, StoreError};

use super::filter_time;

/// How long the problem is listed. It also ends when the entries are removed.
const MAX_AGE: Duration = Duration::from_hours(7 * 24);

/// So many of the rejected addresses must have had a delivery.
const MIN_GOOD_ADDRESSES: u32 = 10;

/// The domain must have rejected this percentage of the recipients of that time.
const MIN_REJECTED_PERCENT: u32 = 20;

pub(super) async fn find(store: &Store) -> Result<Vec<Problem>, StoreError> {
    let bursts = store.suppressions.bounce_bursts(MAX_AGE, MIN_GOOD_ADDRESSES, MIN_REJECTED_PERCENT).await?;
    Ok(bursts.iter().map(good_addresses_suppressed).collect())
}

fn good_addresses_suppressed(burst: &BounceBurst) -> Problem {
    let BounceBurst { domain, count, delivered, since, before } = burst;
    let addresses = counted(count.unsigned_abs(), "address", "addresses");
    let summary = format!("{domain} has rejected {addresses} as unknown");
    let period = format!("--since {} --before {}", filter_time(*since), filter_time(*before));
    let next_step = format!(
        "Once the domain accepts email again, take them off the suppression list, and send their emails again. \
         `postrider suppressions remove --domain {domain} --reason bounce {period} --at-providers` takes them off."
    );
    Problem {
        subject: ProblemSubject { recipient_domain: Some(domain.clone()), ..ProblemSubject::default() },
        since: Some(*since),
        detail: format!(
            "Emails had been delivered to at least {delivered} of them, so its mail server may have answered wrongly. \
             They get no more email."
        ),
        ..Problem::new(ProblemCode::GoodAddressesSuppressed, Severity::Warning, summary, next_step)
    }
}
