//! Writes the log to standard error on a thread of its own, so that email goes on if nobody reads it.

use std::{
    io::{self, Write},
    sync::{Arc, OnceLock},
};

use tracing_appender::non_blocking::{ErrorCounter, NonBlockingBuilder, WorkerGuard};
use tracing_subscriber::fmt::writer::BoxMakeWriter;

/// How many lines may wait to be written. Further lines are dropped.
const WAITING_LINES: usize = 8192;

/// Starts the thread. Dropping the guard writes the lines that wait, for up to a second, and ends the log.
pub(super) fn start() -> (BoxMakeWriter, WorkerGuard) {
    let dropped = Arc::new(OnceLock::new());
    let builder = NonBlockingBuilder::default().buffered_lines_limit(WAITING_LINES).thread_name("log");
    let (output, guard) = builder.finish(StandardError { dropped: dropped.clone(), reported: 0 });
    dropped.get_or_init(|| output.error_counter());
    (BoxMakeWriter::new(output), guard)
}

struct StandardError {
    dropped: Arc<OnceLock<ErrorCounter>>,
    /// How many of the dropped lines the log has reported.
    reported: usize,
}

impl Write for StandardError {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        io::stderr().write(line)
    }

    /// The thread calls this when no line waits, so there is room for the warning.
    fn flush(&mut self) -> io::Result<()> {
        let dropped = self.dropped.get().map_or(0, ErrorCounter::dropped_lines);
        if dropped > self.reported {
            tracing::warn!(
                count = dropped - self.reported,
                "log lines were dropped, because the log was not read in time"
            );
            self.reported = dropped;
        }
        Ok(())
    }
}
