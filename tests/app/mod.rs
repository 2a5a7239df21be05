//! The assembled program: reloads, the sandbox and the benchmark.

mod bench;
mod reload;
mod sandbox;
