//! Which provider gets a message, and what is reported of the others: a whole service with real providers.

mod busy;
mod capabilities;
mod decisions;
mod demotions;
mod guide;
mod mailing;
mod own_sender;
mod plan_limits;
mod routes;
mod shared_rate;
mod shares;
mod staging;
mod unknown;

use postrider_devtools::sandbox::{
    http::{Fault, HttpOptions, HttpServer},
    smtp::{SmtpOptions, SmtpServer},
};
use postrider_proto::v1::{GetStatusResponse, SkippedProvider};

/// A gateway with an inbox of its own.
async fn gateway(name: &str) -> HttpServer {
    HttpServer::start(HttpOptions { name: name.into(), ..HttpOptions::default() }).await.expect("a gateway")
}

/// A relay with an inbox of its own.
async fn relay(name: &str) -> SmtpServer {
    SmtpServer::start(SmtpOptions { name: name.into(), ..SmtpOptions::default() }).await.expect("a relay")
}

fn status(code: u16) -> Fault {
    Fault::Status { code, retry_after: None }
}

/// The skipped providers and the reasons: `first: circuit is open`.
fn passed_over(skipped: &[SkippedProvider]) -> Vec<String> {
    skipped.iter().map(|skip| format!("{}: {}", skip.provider, skip.reason)).collect()
}

/// The provider that accepted the message.
fn taken_by(status: &GetStatusResponse) -> String {
    status.events.last().expect("it was sent").provider.clone()
}
