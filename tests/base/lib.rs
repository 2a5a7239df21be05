//! What the tests of every crate depend on: generated input, and the one set of features in `features/`.

pub mod generated;

// The crate has no items, and only turns on features.
use postrider_test_features as _;
