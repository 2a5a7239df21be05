//! Settings, commands and the removal of events, for the tests of streams and webhooks.

use postrider_test_support::{postgres::Database, program::postrider, setup::Setup};
use tokio::process::Command;

/// Settings with a provider that is never called, since each message is scheduled for tomorrow.
pub fn setup() -> Setup {
    Setup::new().http("primary", "http://127.0.0.1:1/")
}

/// Removes the event with that number as retention does.
pub async fn remove(database: &Database, number: usize) {
    let gone = format!("delete from delivery_event where code = '{number}' returning client, position");
    database.execute(&format!("with gone as ({gone}) insert into delivery_event_removed table gone")).await;
}

/// A command that calls the service at that URL.
pub fn command(url: &str, arguments: &str) -> Command {
    postrider(arguments.split(' ').chain(["--address", url, "--timeout", "120"]))
}
