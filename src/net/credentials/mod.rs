//! Temporary credentials: OAuth access tokens and the keys of AWS roles.
//!
//! All connections of a provider share one credential. It is renewed well before it expires, while messages still use
//! it. Each source of credentials implements [`Issuer`].

pub mod aws_endpoint;
mod aws_keys;
mod aws_role;
pub mod oauth;
mod token_server;

pub use aws_keys::AwsKeys;

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use postrider_email::{
    delivery::{HealthCause, Outcome, OutcomeClass, OutcomeScope, ProviderName, ProviderSignal, Verdict},
    message::RecipientIndex,
};
use tokio::{sync::OwnedMutexGuard, time::Instant};

pub trait Issuer: Send + Sync + 'static {
    type Credential: Send + Sync + 'static;

    /// Requests a credential. Must time out by itself, since a message waits for it.
    fn issue(&self) -> impl Future<Output = Result<IssuedCredential<Self::Credential>, CredentialError>> + Send;
}

pub struct IssuedCredential<T> {
    pub(crate) credential: T,
    pub(crate) lifetime: Duration,
}

/// Why there is no credential. The message was not sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CredentialError {
    /// What this says about the provider, which cannot be used without a credential.
    pub signal: ProviderSignal,
    /// Which server refused the credential and why, without secrets.
    pub cause: HealthCause,
}

impl CredentialError {
    /// Our account is misconfigured, so a retry does not help.
    pub fn refused(cause_text: &str) -> Self {
        Self::new(ProviderSignal::Misconfigured, cause_text)
    }

    /// The credential may be issued later.
    pub fn failing(cause_text: &str) -> Self {
        Self::new(ProviderSignal::Failing { retry_after: None }, cause_text)
    }

    /// The issuer throttles us, without naming a delay.
    pub(crate) fn throttled(cause_text: &str) -> Self {
        Self::new(ProviderSignal::Cooldown { retry_after: None }, cause_text)
    }

    fn new(signal: ProviderSignal, cause_text: &str) -> Self {
        let cause = HealthCause::from_code(cause_text).unwrap_or(HealthCause::CREDENTIALS_REFUSED);
        Self { signal, cause }
    }

    /// Who refused the credential and why, without secrets.
    pub fn cause(&self) -> &str {
        self.cause.as_str()
    }

    pub fn verdict(&self) -> Verdict {
        let (class, scope) = match self.signal {
            ProviderSignal::Misconfigured => (OutcomeClass::Misconfigured, OutcomeScope::Account),
            ProviderSignal::Cooldown { .. } => (OutcomeClass::Throttled, OutcomeScope::Provider),
            _ => (OutcomeClass::Unavailable, OutcomeScope::Provider),
        };
        Verdict::new(class, scope, "credentials", self.cause.as_str())
    }

    pub fn outcome(&self, recipients: &[RecipientIndex]) -> Outcome {
        Outcome::uniform(recipients, &self.verdict(), self.signal).with_cause(self.cause.clone())
    }
}

/// The current credential of a provider, renewed as needed.
pub struct CredentialCache<I: Issuer> {
    provider: ProviderName,
    issuer: I,
    cached: Mutex<Option<CachedCredential<I::Credential>>>,
    /// Locked during a request to the issuer, so that only one request runs at a time. Contains the last failure.
    renewal: Arc<tokio::sync::Mutex<Option<FailedRenewal>>>,
}

struct CachedCredential<T> {
    credential: Arc<T>,
    /// When to renew it.
    renew_at: Instant,
    /// When to stop using it.
    usable_until: Instant,
}

struct FailedRenewal {
    at: Instant,
    reason: CredentialError,
}

impl<I: Issuer> CredentialCache<I> {
    /// Creates an empty cache. The first credential is requested on first use.
    pub fn new(provider: ProviderName, issuer: I) -> Arc<Self> {
        Arc::new(Self { provider, issuer, cached: Mutex::default(), renewal: Arc::default() })
    }

    /// The credential to use. One that is due for renewal is still returned, and renewed in the background.
    pub async fn get(self: &Arc<Self>) -> Result<Arc<I::Credential>, CredentialError> {
        let requested_at = Instant::now();
        if let Some((credential, is_due)) = self.usable_credential() {
            if is_due && let Ok(last_failure) = self.renewal.clone().try_lock_owned() {
                tokio::spawn(self.clone().renew(last_failure));
            }
            return Ok(credential);
        }
        let last_failure = self.renewal.clone().lock_owned().await;
        if let Some((credential, _)) = self.usable_credential() {
            return Ok(credential);
        }
        // A renewal failed while this caller waited for the lock, so share that failure instead of asking again.
        if let Some(failed) = last_failure.as_ref().filter(|failed| failed.at > requested_at) {
            return Err(failed.reason.clone());
        }
        self.renew_in_task(last_failure).await
    }

    /// The credential in use, without requesting one.
    pub fn current(&self) -> Option<Arc<I::Credential>> {
        self.usable_credential().map(|(credential, _)| credential)
    }

    /// Renews the credential even if it is not due. If the issuer refuses while the previous credential is still valid,
    /// the account is not marked as misconfigured, because messages can still be sent.
    pub async fn renew_now(self: &Arc<Self>) -> Result<(), CredentialError> {
        let last_failure = self.renewal.clone().lock_owned().await;
        match self.renew_in_task(last_failure).await {
            Err(reason) if self.usable_credential().is_some() && reason.signal == ProviderSignal::Misconfigured => {
                Err(CredentialError { signal: ProviderSignal::Neutral, ..reason })
            }
            renewed => renewed.map(drop),
        }
    }

    /// Stops using a credential that the provider refused.
    pub fn forget(&self, refused: &Arc<I::Credential>) {
        self.cached.lock().take_if(|cached| Arc::ptr_eq(&cached.credential, refused));
    }

    /// Stops using the current credential.
    pub fn forget_current(&self) {
        *self.cached.lock() = None;
    }

    /// Renews in a separate task: other callers get the credential even if this caller times out.
    async fn renew_in_task(
        self: &Arc<Self>,
        last_failure: OwnedMutexGuard<Option<FailedRenewal>>,
    ) -> Result<Arc<I::Credential>, CredentialError> {
        let renewal = tokio::spawn(self.clone().renew(last_failure));
        renewal.await.unwrap_or_else(|_| Err(CredentialError::failing("the request for credentials was aborted")))
    }

    async fn renew(
        self: Arc<Self>,
        mut last_failure: OwnedMutexGuard<Option<FailedRenewal>>,
    ) -> Result<Arc<I::Credential>, CredentialError> {
        match self.issuer.issue().await {
            Ok(IssuedCredential { credential, lifetime }) => {
                let (credential, now) = (Arc::new(credential), Instant::now());
                // Stop using it before it expires: it must still be valid when a request arrives, by the server's
                // clock.
                let usable_for = lifetime - (lifetime / 10).min(Duration::from_secs(30));
                let cached = CachedCredential {
                    credential: credential.clone(),
                    renew_at: now + lifetime * 3 / 4,
                    usable_until: now + usable_for,
                };
                *self.cached.lock() = Some(cached);
                *last_failure = None;
                Ok(credential)
            }
            Err(reason) => {
                let now = Instant::now();
                if let Some(cached) = self.cached.lock().as_mut().filter(|cached| cached.usable_until > now) {
                    let left = cached.usable_until - now;
                    cached.renew_at = now + (left / 4).max(Duration::from_secs(1));
                    let (provider, cause) = (&self.provider, &reason.cause);
                    tracing::warn!(%provider, %cause, valid_s = left.as_secs(), "credentials were not renewed; will retry");
                }
                *last_failure = Some(FailedRenewal { at: now, reason: reason.clone() });
                Err(reason)
            }
        }
    }

    /// The credential if it is still valid, and whether it is due for renewal.
    fn usable_credential(&self) -> Option<(Arc<I::Credential>, bool)> {
        let now = Instant::now();
        self.cached
            .lock()
            .as_ref()
            .filter(|cached| cached.usable_until > now)
            .map(|cached| (cached.credential.clone(), cached.renew_at <= now))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::time::{advance, sleep};

    use super::*;

    const HOUR: Duration = Duration::from_secs(60 * 60);

    /// Issues consecutive numbers as credentials. Each takes a second to issue and is valid for an hour. The numbers in
    /// `refused` fail instead.
    #[derive(Default)]
    struct Numbers {
        asked: AtomicUsize,
        refused: &'static [usize],
    }

    impl Issuer for Numbers {
        type Credential = usize;

        async fn issue(&self) -> Result<IssuedCredential<usize>, CredentialError> {
            let number = self.asked.fetch_add(1, Ordering::SeqCst) + 1;
            sleep(Duration::from_secs(1)).await;
            match self.refused.contains(&number) {
                true => Err(CredentialError::refused("no")),
                false => Ok(IssuedCredential { credential: number, lifetime: HOUR }),
            }
        }
    }

    fn numbers(refused: &'static [usize]) -> Arc<CredentialCache<Numbers>> {
        CredentialCache::new(ProviderName::new("relay"), Numbers { refused, ..Numbers::default() })
    }

    async fn get(renewed: &Arc<CredentialCache<Numbers>>) -> Result<usize, CredentialError> {
        renewed.get().await.map(|credential| *credential)
    }

    #[tokio::test(start_paused = true)]
    async fn concurrent_callers_get_the_same_credential() {
        let renewed = numbers(&[1]);
        let all = || futures_util::future::join_all((0..50).map(|_| get(&renewed)));
        assert!(all().await.iter().all(|got| *got == Err(CredentialError::refused("no"))));
        assert!(all().await.iter().all(|got| *got == Ok(2)), "later callers do not get an old failure");
        assert!(all().await.iter().all(|got| *got == Ok(2)));
    }

    #[tokio::test(start_paused = true)]
    async fn a_credential_is_renewed_in_the_background_before_it_expires() {
        let renewed = numbers(&[2]);
        assert_eq!(get(&renewed).await, Ok(1));
        advance(HOUR * 3 / 4).await;
        let started = Instant::now();
        assert_eq!((get(&renewed).await, get(&renewed).await), (Ok(1), Ok(1)));
        assert_eq!(started.elapsed(), Duration::ZERO);
        sleep(Duration::from_secs(2)).await;
        // The second was refused: the first is still valid, and the next attempt comes later.
        assert_eq!((get(&renewed).await, renewed.issuer.asked.load(Ordering::SeqCst)), (Ok(1), 2));
        advance(HOUR / 8).await;
        assert_eq!(get(&renewed).await, Ok(1));
        sleep(Duration::from_secs(2)).await;
        assert_eq!(get(&renewed).await, Ok(3));
    }

    #[tokio::test(start_paused = true)]
    async fn expired_and_refused_credentials_are_not_used_again() {
        let renewed = numbers(&[]);
        assert_eq!(get(&renewed).await, Ok(1));
        advance(HOUR - Duration::from_secs(30)).await;
        assert_eq!(get(&renewed).await, Ok(2));
        let second = renewed.get().await.expect("a number");
        renewed.forget(&second);
        assert_eq!(get(&renewed).await, Ok(3));
        renewed.forget(&second);
        assert_eq!(get(&renewed).await, Ok(3), "only the one that was refused is forgotten");
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_continues_after_its_caller_is_canceled() {
        let renewed = numbers(&[]);
        let hasty = tokio::time::timeout(Duration::from_millis(10), get(&renewed)).await;
        assert!(hasty.is_err());
        assert_eq!(get(&renewed).await, Ok(1));
    }
}
