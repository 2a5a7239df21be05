//! Faults of providers: a whole service, called over gRPC, with real providers.

mod accounts;
mod bursts;
mod classes;
mod codes;
mod copy_limit;
mod deferred;
mod failing;
mod failover;
mod invalid;
mod late;
mod lines;
mod long_outages;
mod mapped;
mod recipients;
mod refusals;
mod refused_sender;
mod reported;
mod retry;
mod sessions;
mod set_aside;
mod strangers;
mod times;
mod unknown;
mod uploads;
mod waiting;

use postrider_devtools::sandbox::{
    Inbox,
    http::{HttpOptions, HttpServer},
    smtp::{SmtpOptions, SmtpServer},
};

/// A gateway with an inbox of its own.
async fn gateway(name: &str) -> HttpServer {
    HttpServer::start(HttpOptions { name: name.into(), ..HttpOptions::default() }).await.expect("a gateway")
}

/// A relay with an inbox of its own.
async fn relay(name: &str) -> SmtpServer {
    SmtpServer::start(SmtpOptions { name: name.into(), ..SmtpOptions::default() }).await.expect("a relay")
}

/// How often each email arrived, including the first time.
fn arrivals(inbox: &Inbox) -> Vec<u32> {
    inbox.all().iter().map(|mail| 1 + mail.duplicates).collect()
}
