//! What the tests of every crate depend on: generated input, and one set of features.
//!
//! Cargo chooses the features of a dependency by the packages that a command selects. So `cargo test --package …` would
//! compile most dependencies again for each crate. This crate prevents that by depending on all of them.

pub mod generated;
