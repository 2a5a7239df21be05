//! The adapter for a mail gateway (kind `http`), against a peer over real HTTP.

mod answers;
mod failures;
mod logins;
mod mapping;
mod schema;
mod sent;
mod settings;
mod tls;

use std::{collections::BTreeMap, time::Duration};

use postrider_config as config;
use postrider_email::{
    delivery::{Outcome, OutcomeClass, OutcomeScope, ProviderName, ProviderSignal},
    message::{Email, Message, UnknownOutcome},
};
use postrider_provider::{HttpApiProvider, Provider, SendRequest, gateway};
use postrider_test_support::{
    clock::TestClock,
    http_peer::{Behaviour, HttpPeer, response},
    specimen::{TRACEPARENT, mailbox, message, send_request},
};
use tokio::time::Instant;

const FAILING: ProviderSignal = ProviderSignal::Failing { retry_after: None };

fn bare(unknown_outcome: UnknownOutcome) -> Message {
    let mut message = Message { unknown_outcome, ..message() };
    message.email.attachments.clear();
    message
}

fn settings(url: &str, change: impl FnOnce(&mut config::HttpProvider)) -> config::HttpProvider {
    let mut settings = config::HttpProvider::new(url);
    settings.timeout = Duration::from_secs(10);
    settings.connect_timeout = Duration::from_secs(10);
    change(&mut settings);
    settings
}

fn provider(url: &str) -> HttpApiProvider {
    provider_with(url, |_| {})
}

fn provider_with(url: &str, change: impl FnOnce(&mut config::HttpProvider)) -> HttpApiProvider {
    gateway::provider(ProviderName::new("gateway"), &settings(url, change)).expect("valid settings")
}

async fn outcome_of(behaviour: Behaviour, message: Message) -> Outcome {
    let peer = HttpPeer::start(&[behaviour]).await;
    provider(&peer.url()).send(send_request(message, &[0])).await
}

/// The outcome with a gateway that does not finish in time.
async fn outcome_at_the_timeout(behaviour: Behaviour) -> Outcome {
    let _clock = TestClock::without_stalls();
    let peer = HttpPeer::start(&[behaviour]).await;
    let request = send_request(bare(UnknownOutcome::Resend), &[0]);
    provider_with(&peer.url(), |s| s.timeout = Duration::from_millis(500)).send(request).await
}

#[track_caller]
fn assert_outcome(outcome: &Outcome, class: OutcomeClass, scope: OutcomeScope, code: &str, health: ProviderSignal) {
    let (_, verdict) = &outcome.verdicts[0];
    assert_eq!((verdict.class, verdict.scope, verdict.code.as_str()), (class, scope, code), "{}", verdict.detail);
    assert_eq!(outcome.signal, health);
}
