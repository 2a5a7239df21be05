//! Failures of processes and databases under load: no message is lost, every duplicate is on record, and each end
//! of a message has one status event.
//!
//! Each test has a short form, and a long one for `POSTRIDER_TEST_ENDURANCE=long` (`make endurance`), which prints its
//! counts.

mod content;
mod failovers;
mod fleet;
mod follower;
mod kills;
mod ledger;
mod load;
mod outages;
mod silences;
mod sql_intake;
mod submission;
mod suspensions;
mod unsent;

use std::env;

use postrider_test_support::slow_provider::Protocol;

use self::{
    fleet::{Access, Fleet},
    ledger::{Ledger, Sums},
    load::Load,
};

/// The length of a test.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    Short,
    Long,
}

impl Form {
    /// The form that the environment selects.
    fn chosen() -> Self {
        match env::var("POSTRIDER_TEST_ENDURANCE").as_deref() {
            Ok("long") => Self::Long,
            Ok(other) => panic!("POSTRIDER_TEST_ENDURANCE is `long` or not set, and not {other:?}"),
            Err(_) => Self::Short,
        }
    }

    /// The value for this form.
    fn of<T>(self, short: T, long: T) -> T {
        match self {
            Self::Short => short,
            Self::Long => long,
        }
    }

    /// Prints the counts in the long form.
    fn report(self, what: &str, counted: &impl std::fmt::Display) {
        if self == Self::Long {
            eprintln!("{what}: {counted}");
        }
    }
}

/// Disturbs four processes under load, and checks every message. `disturb` returns how many emails were at the provider
/// at the time; there must be at least one.
async fn under_load(what: &str, form: Form, access: Access, disturb: impl AsyncFnOnce(&Fleet) -> usize) -> Sums {
    let fleet = Fleet::start(access, Protocol::Http).await;
    let load = Load::start(&fleet.test_bed).await;
    let under_way = disturb(&fleet).await;
    let ledger = Ledger::close(&fleet.test_bed, load.stop().await).await;

    let sums = ledger.check();
    form.report(what, &format_args!("{under_way} mails under way; {sums}"));
    assert!(under_way > 0, "no mail was with the provider at the time: this proves nothing");
    let (test_bed, arrived) = (fleet.test_bed.clone(), fleet.test_bed.provider.arrivals().len());
    fleet.finish().await;
    assert_eq!(test_bed.provider.arrivals().len(), arrived, "something was sent after all was finished");
    sums
}
