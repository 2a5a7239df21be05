//! Checks a property on generated input.
//!
//! A normal run uses one fixed seed. `make fuzz` runs each test with `fuzz` in its name, and sets
//! `POSTRIDER_TEST_FUZZ` to the minutes for which it goes on with further seeds.

use std::{
    env,
    io::{self, Write as _},
    iter, thread,
    time::{Duration, Instant},
};

use proptest::{
    strategy::Strategy,
    test_runner::{Config, RngSeed, TestCaseResult, TestRunner},
};

/// Checks `cases` values for each seed. Panics with the seed and the smallest value that fails.
pub fn check<S: Strategy>(cases: u32, values: S, property: impl Fn(S::Value) -> TestCaseResult) {
    let minutes = env::var("POSTRIDER_TEST_FUZZ").map_or(0, |minutes| minutes.parse().expect("a number of minutes"));
    let end = Instant::now() + Duration::from_secs(60 * minutes);
    let mut checked = 0;
    for seed in iter::once(0).chain(iter::from_fn(|| (Instant::now() < end).then(rand::random))) {
        let rng_seed = RngSeed::Fixed(seed);
        // If a service is stuck, each step of shrinking waits for a timeout.
        let limits = Config { max_shrink_iters: 2_000, max_shrink_time: 60_000, ..Config::default() };
        let config = Config { cases, rng_seed, failure_persistence: None, ..limits };
        TestRunner::new(config).run(&values, &property).unwrap_or_else(|failure| panic!("seed {seed}: {failure}"));
        checked += u64::from(cases);
    }
    if minutes > 0 {
        let test = thread::current();
        writeln!(io::stderr(), "{}: {checked} cases", test.name().unwrap_or_default()).expect("it can be written");
    }
}
