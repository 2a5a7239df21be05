//! How a process reports on itself: logs, traces, metrics, problems and readiness.

pub mod problem;
pub mod readiness;
pub mod telemetry;
pub mod wording;
