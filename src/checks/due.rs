//! Decides when the next check and the next regular test email of a provider are due.

use std::time::Duration;

use time::OffsetDateTime;

use super::steps::LIMIT;
use crate::{config, provider_health::FailureKind, store::ProviderRecord};

/// After a failure, the next check or test email is due this many times sooner.
pub(super) const SOONER: u32 = 5;

/// A check that was claimed and has no result after this long is due again: its process has stopped.
const CLAIM_LASTS: Duration = LIMIT.saturating_add(Duration::from_secs(10));

pub(super) fn is_check_due(
    interval: Duration,
    provider: &config::Provider,
    record: &ProviderRecord,
    now: OffsetDateTime,
) -> bool {
    let found = &record.evidence;
    let checked_at = found.check.map(|(at, _)| at);
    if record.check_claimed_at > checked_at {
        return record.check_claimed_at <= Some(now - CLAIM_LASTS);
    }
    if !found.has_recent_failure() {
        let has_failed_before_clearing = found.failed_check.as_ref().is_some_and(|failure| {
            Some(failure.at) == checked_at && found.accepted_at < checked_at && checked_at < found.cleared_at
        });
        return has_failed_before_clearing || checked_at.max(found.accepted_at) <= Some(now - interval);
    }
    let refused_at = email_refused_at(record);
    if provider.counts_failed_logins() && (record.failed_step == "login" || refused_at.is_some()) {
        // A little longer after an email, so that no check is added while emails try the login in each interval.
        return checked_at <= Some(now - interval) && refused_at <= Some(now - interval - interval / SOONER);
    }
    checked_at <= Some(now - interval / SOONER)
}

/// Whether this process should check now. `own_failure` is the age of its last check, if that failed.
///
/// A provider may fail for one process only, which has an old key or another network. So that process repeats its
/// check, and the others, whose success would hide the failure, wait twice as long.
pub(super) fn is_own_turn(
    interval: Duration,
    own_failure: Option<Duration>,
    record: &ProviderRecord,
    is_due_after: impl Fn(Duration) -> bool,
) -> bool {
    match (own_failure, record.failed_step.is_empty()) {
        (Some(age), true) => age >= interval,
        (None, false) => is_due_after(interval.saturating_mul(2)),
        _ => is_due_after(interval),
    }
}

pub(super) fn is_email_due(
    interval: Duration,
    provider: &config::Provider,
    record: &ProviderRecord,
    now: OffsetDateTime,
) -> bool {
    let pause = match record.evidence.failed_test_email {
        None => interval,
        Some((FailureKind::Setup, _)) if provider.counts_failed_logins() => {
            provider.account_rest.clamp(interval / SOONER, interval)
        }
        Some(_) => interval / SOONER,
    };
    record.email_claimed_at <= Some(now - pause)
}

/// When an email or a test email last failed because of our credentials or settings, if nothing has worked since.
fn email_refused_at(record: &ProviderRecord) -> Option<OffsetDateTime> {
    let found = &record.evidence;
    let failures = found.failed_email.iter().chain(&found.failed_test_email);
    let refused_at = failures.filter(|(kind, _)| *kind == FailureKind::Setup).map(|(_, failure)| failure.at).max();
    refused_at.filter(|at| Some(*at) > found.accepted_at.max(found.passed_at))
}

#[cfg(test)]
mod tests {
    use time::macros::datetime;

    use super::*;
    use crate::{
        config::{HttpProvider, ProviderKind, SmtpProvider},
        delivery::StepResult,
        provider_health::{Evidence, Failure},
    };

    const INTERVAL: Duration = Duration::from_secs(300);

    fn at(seconds: u64) -> OffsetDateTime {
        datetime!(2026-12-01 12:00 UTC) + Duration::from_secs(seconds)
    }

    fn failure(second: u64) -> Failure {
        Failure { at: at(second), cause: String::new(), reply: String::new() }
    }

    fn relay() -> config::Provider {
        config::Provider::new(ProviderKind::Smtp(SmtpProvider::new("relay.example")))
    }

    fn passed() -> Evidence {
        Evidence { check: Some((at(0), StepResult::Passed)), passed_at: Some(at(0)), ..Evidence::default() }
    }

    fn failed() -> Evidence {
        Evidence { check: Some((at(0), StepResult::Failed)), failed_check: Some(failure(0)), ..Evidence::default() }
    }

    fn first_check(provider: &config::Provider, evidence: Evidence, failed_step: &str) -> Option<u64> {
        let record = ProviderRecord { evidence, failed_step: failed_step.into(), ..ProviderRecord::default() };
        (0..1_000).find(|second| is_check_due(INTERVAL, provider, &record, at(*second)))
    }

    #[test]
    fn a_check_is_due_after_a_time_without_emails_and_sooner_after_a_failure() {
        let due = |evidence, step| first_check(&relay(), evidence, step);
        assert_eq!(due(passed(), ""), Some(300));
        assert_eq!(due(Evidence { accepted_at: Some(at(200)), ..passed() }, ""), Some(500));
        assert_eq!(due(failed(), "connection"), Some(60));
        assert_eq!(due(Evidence { accepted_at: Some(at(9)), ..failed() }, "connection"), Some(309));
        assert_eq!(due(Evidence { cleared_at: Some(at(1)), ..failed() }, "login"), Some(0));
    }

    #[test]
    fn a_check_is_due_again_if_the_process_that_claimed_it_has_stopped() {
        let record = ProviderRecord { evidence: passed(), check_claimed_at: Some(at(300)), ..Default::default() };
        assert_eq!((300..1_000).find(|second| is_check_due(INTERVAL, &relay(), &record, at(*second))), Some(330));
    }

    #[test]
    fn a_login_that_a_relay_has_refused_is_tried_once_in_an_interval() {
        let refused = Some((FailureKind::Setup, failure(100)));
        assert_eq!(first_check(&relay(), failed(), "login"), Some(300));
        assert_eq!(first_check(&relay(), Evidence { failed_email: refused.clone(), ..passed() }, ""), Some(460));
        assert_eq!(first_check(&relay(), Evidence { failed_email: refused.clone(), ..failed() }, "login"), Some(460));
        let gateway = config::Provider::new(ProviderKind::Http(HttpProvider::new("https://gateway.example")));
        assert_eq!(first_check(&gateway, failed(), "login"), Some(60));

        let evidence = Evidence { failed_test_email: refused, ..Evidence::default() };
        let record = ProviderRecord { evidence, email_claimed_at: Some(at(0)), ..ProviderRecord::default() };
        let first_email =
            |provider| (0..1_000).find(|second| is_email_due(INTERVAL * 2, provider, &record, at(*second)));
        let relay = relay();
        assert_eq!((first_email(&relay), first_email(&gateway)), (Some(300), Some(120)));
    }

    #[test]
    fn the_process_that_has_seen_a_failure_checks_before_the_others() {
        // Each row: how long before the last check its own one failed, the last check's failed step, when it is due.
        for (own_failure, step, due) in [(None, "", 300), (Some(0), "TLS", 300), (None, "TLS", 600), (Some(9), "", 291)]
        {
            let record = ProviderRecord { failed_step: step.to_owned(), ..ProviderRecord::default() };
            let is_turn = |second: &u64| {
                let age = own_failure.map(|before: u64| Duration::from_secs(before + second));
                is_own_turn(Duration::from_secs(300), age, &record, |interval| interval.as_secs() <= *second)
            };
            assert_eq!((0..1_000).find(is_turn), Some(due), "{own_failure:?} {step}");
        }
    }
}
