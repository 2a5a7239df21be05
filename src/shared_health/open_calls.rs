//! The calls that this process is making or waiting to make. They show which of a provider's limits holds messages back.

use std::{
    collections::BTreeMap,
    pin::pin,
    sync::{Arc, Weak},
    time::{Instant, SystemTime},
};

use futures_util::FutureExt as _;
use parking_lot::Mutex;
use postrider_email::{delivery::ProviderName, message::MessageId};
use postrider_monitoring::telemetry::MessageTrace;

use super::UnavailableReason;

/// Clones share the calls.
#[derive(Clone, Debug, Default)]
pub struct OpenCalls {
    /// For each call, the limit that it waits for, if any.
    calls: Arc<Mutex<BTreeMap<CallKey, Option<UnavailableReason>>>>,
    providers: Arc<Mutex<BTreeMap<ProviderName, Weak<dyn ClaimLimit>>>>,
}

/// A limit can also keep messages from being claimed, and then no call waits for it.
pub trait ClaimLimit: Send + Sync {
    /// The limit because of which no more messages are claimed for the provider, if there is one.
    fn reached(&self) -> Option<UnavailableReason>;
}

/// A call that is not made for a stored message has no ID.
type CallKey = (Option<MessageId>, ProviderName);

/// One call, which is listed until this is dropped.
pub struct OpenCall {
    list: OpenCalls,
    key: CallKey,
}

impl OpenCalls {
    pub fn watch(&self, provider: &ProviderName, limit: Weak<impl ClaimLimit + 'static>) {
        self.providers.lock().insert(provider.clone(), limit);
    }

    pub fn open(&self, message: Option<MessageId>, provider: &ProviderName) -> OpenCall {
        let call = OpenCall { list: self.clone(), key: (message, provider.clone()) };
        call.set_limit(None);
        call
    }

    /// What a claimed message waits for; `None` if this process has no call for it.
    pub fn claimed_text(&self, message: MessageId) -> Option<String> {
        let is_its = |((id, _), _): &(&CallKey, _)| *id == Some(message);
        let (provider, is_waiting) =
            self.calls.lock().iter().find(is_its).map(|(key, limit)| (key.1.clone(), limit.is_some()))?;
        let limit = if is_waiting { self.limit_text(&provider) } else { None };
        Some(limit.unwrap_or_else(|| format!("the answer of provider {provider}")))
    }

    /// What a due message waits for, if one of these providers is available. A process that has no call at any of them
    /// cannot tell whether other processes are at a limit.
    pub(crate) fn turn_text(&self, providers: &[ProviderName]) -> String {
        let is_called = |provider: &&ProviderName| self.calls.lock().keys().any(|(_, called)| called == *provider);
        let called: Vec<&ProviderName> = providers.iter().filter(is_called).collect();
        if called.is_empty() {
            return "a free dispatcher, or its turn at a provider's rate or concurrency limit".to_owned();
        }
        let limit = |provider| self.limit_text(provider).or_else(|| self.claim_limit_text(provider));
        let limits: Vec<String> = called.into_iter().filter_map(limit).collect();
        if limits.is_empty() { "a free dispatcher".to_owned() } else { limits.join("; ") }
    }

    fn claim_limit_text(&self, provider: &ProviderName) -> Option<String> {
        let limit = self.providers.lock().get(provider)?.upgrade()?;
        Some(limit.reached()?.describe_for(provider))
    }

    /// The limit that calls to a provider wait for. A call that waits for the rate holds a slot, so the concurrency
    /// counts only if no call does.
    fn limit_text(&self, provider: &ProviderName) -> Option<String> {
        let calls = self.calls.lock();
        let limits = calls.iter().filter(|(key, _)| key.1 == *provider).filter_map(|(_, limit)| limit.as_ref());
        let limit = limits.min_by_key(|limit| **limit == UnavailableReason::ConcurrencyLimit)?;
        Some(limit.describe_for(provider))
    }
}

impl OpenCall {
    /// Waits for the permit of a limit. A wait is listed while it lasts, and then gets a span.
    pub async fn wait<T>(&self, limit: UnavailableReason, permit: impl Future<Output = T>) -> T {
        let mut permit = pin!(permit);
        if let Some(permit) = permit.as_mut().now_or_never() {
            return permit;
        }
        self.set_limit(Some(limit));
        let (message, provider) = &self.key;
        let trace = message.and_then(MessageTrace::current);
        let span = trace.and_then(|trace| Some((trace, self.list.limit_text(provider)?, Instant::now())));
        let _wait = LimitWait { call: self, span };
        permit.await
    }

    fn set_limit(&self, limit: Option<UnavailableReason>) {
        self.list.calls.lock().insert(self.key.clone(), limit);
    }
}

impl Drop for OpenCall {
    fn drop(&mut self) {
        self.list.calls.lock().remove(&self.key);
    }
}

/// A wait for a limit, which ends when this is dropped.
struct LimitWait<'a> {
    call: &'a OpenCall,
    /// The trace, reason and start of its span, if spans are exported.
    span: Option<(MessageTrace, String, Instant)>,
}

impl Drop for LimitWait<'_> {
    fn drop(&mut self) {
        self.call.set_limit(None);
        if let Some((trace, reason, started_at)) = &self.span {
            let duration = started_at.elapsed();
            trace.write_wait(reason, SystemTime::now() - duration, duration);
        }
    }
}
