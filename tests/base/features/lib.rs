//! Gives each dependency one set of features, so that it is compiled once.
//!
//! Cargo chooses the features of a dependency by the packages that a command selects. So `cargo test --package …` would
//! compile most dependencies again for each crate. This crate prevents that by depending on all of them.
//!
//! Cargo also chooses separately for macros and build scripts, so it would compile sqlx, tokio and rustls twice. To
//! prevent that, this crate depends on what those use, and `tests/base` also names it as a build dependency.
