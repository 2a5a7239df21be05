use super::*;

const ACCOUNT_COOLDOWN: Duration = Duration::from_secs(300);

fn cooldown(reason: UnavailableReason, seconds: u64) -> CallReport {
    CallReport::Cooldown { reason, duration: Duration::from_secs(seconds), jitter: Duration::ZERO }
}

/// Cooldowns with their own clock.
struct CooldownTest {
    cooldowns: Cooldowns,
    now: Instant,
}

impl CooldownTest {
    fn new() -> Self {
        let now = Instant::now();
        Self { cooldowns: Cooldowns::new(ACCOUNT_COOLDOWN, now), now }
    }

    fn advance(&mut self, seconds: u64) {
        self.now += Duration::from_secs(seconds);
    }

    fn begin(&mut self, domain: &str) -> CooldownCall {
        self.cooldowns.admits(Some(Sender::whole_domain(domain)), self.now).expect("is admitted");
        self.cooldowns.start_call(Sender::whole_domain(domain))
    }

    fn end(&mut self, call: CooldownCall, domain: &str, report: CallReport) {
        self.cooldowns.finish_call(call, Sender::whole_domain(domain), report, self.now);
    }

    fn call(&mut self, domain: &str, report: CallReport) {
        let call = self.begin(domain);
        self.end(call, domain, report);
    }

    fn merge(&mut self, remote: SharedHealth<Instant>) {
        self.cooldowns.merge(remote, Duration::ZERO, self.now);
    }

    /// Why a call for this domain is not admitted, and in how many seconds it would be.
    fn wait(&self, domain: &str) -> Option<(UnavailableReason, u64)> {
        let wait = self.cooldowns.admits(Some(Sender::whole_domain(domain)), self.now).err()?;
        Some((wait.reason, (wait.until - self.now).as_secs()))
    }
}

#[test]
fn a_misconfigured_provider_is_probed_by_one_call_at_a_time() {
    let mut test = CooldownTest::new();
    test.call("a.example", CallReport::AccountMisconfigured);
    assert_eq!(test.wait("b.example"), Some((UnavailableReason::Misconfigured, 300)));

    test.advance(300);
    assert_eq!(test.cooldowns.probe_capacity(), Some(1));
    let probe = test.begin("a.example");
    assert_eq!(test.wait("b.example"), Some((UnavailableReason::Misconfigured, 1)));
    assert_eq!(test.cooldowns.probe_capacity(), Some(0));

    test.end(probe, "a.example", CallReport::AccountMisconfigured);
    assert_eq!(test.wait("b.example"), Some((UnavailableReason::Misconfigured, 300)));
    test.advance(300);
    test.call("a.example", CallReport::Works);
    assert_eq!(test.wait("b.example"), None);
    assert_eq!(test.cooldowns.probe_capacity(), None);
}

#[test]
fn a_neutral_probe_allows_the_next_one() {
    let mut test = CooldownTest::new();
    test.call("a.example", CallReport::AccountMisconfigured);
    test.advance(300);
    for _ in 0..3 {
        test.call("a.example", CallReport::Nothing);
        assert_eq!(test.wait("a.example"), None);
        assert_eq!(test.cooldowns.probe_capacity(), Some(1));
    }
}

#[test]
fn an_earlier_call_neither_ends_nor_starts_a_misconfiguration() {
    let mut test = CooldownTest::new();
    let [first, second] = [test.begin("a.example"), test.begin("a.example")];
    test.call("a.example", CallReport::AccountMisconfigured);
    test.end(first, "a.example", CallReport::Works);
    assert_eq!(test.wait("a.example"), Some((UnavailableReason::Misconfigured, 300)));

    test.advance(300);
    test.call("a.example", CallReport::Works);
    test.end(second, "a.example", CallReport::AccountMisconfigured);
    assert_eq!(test.wait("a.example"), None);
}

#[test]
fn each_domain_is_unavailable_and_probed_separately() {
    let mut test = CooldownTest::new();
    test.call("a.example", CallReport::DomainMisconfigured);
    test.call("b.example", CallReport::DomainMisconfigured);
    assert_eq!(test.wait("c.example"), None);
    assert_eq!(test.cooldowns.admits(None, test.now), Ok(()));
    assert_eq!(test.cooldowns.unavailable(test.now), None);

    test.advance(300);
    let [a, b] = [test.begin("a.example"), test.begin("b.example")];
    let misconfigured =
        |domain: &str, seconds| Some((UnavailableReason::MisconfiguredForSenderDomain(domain.into()), seconds));
    assert_eq!(test.wait("a.example"), misconfigured("a.example", 1));
    test.end(a, "a.example", CallReport::Works);
    test.end(b, "b.example", CallReport::DomainMisconfigured);
    assert_eq!(test.wait("a.example"), None);
    assert_eq!(test.wait("b.example"), misconfigured("b.example", 300));
}

#[test]
fn a_misconfigured_domain_shows_that_the_account_works() {
    let mut test = CooldownTest::new();
    test.call("a.example", CallReport::AccountMisconfigured);
    test.advance(300);
    test.call("a.example", CallReport::DomainMisconfigured);
    assert_eq!(test.wait("b.example"), None);
    assert!(test.wait("a.example").is_some());
}

#[test]
fn a_cooldown_is_never_shortened_and_the_longest_wait_is_named() {
    let mut test = CooldownTest::new();
    let [first, second] = [test.begin("a.example"), test.begin("a.example")];
    test.end(first, "a.example", cooldown(UnavailableReason::QuotaUsedUp, 100));
    test.end(second, "a.example", cooldown(UnavailableReason::Throttled, 10));
    assert_eq!(test.wait("a.example"), Some((UnavailableReason::QuotaUsedUp, 100)));
    test.advance(100);
    assert_eq!(test.wait("a.example"), None);
}

#[test]
fn slow_start_admits_one_call_and_more_with_each_success() {
    let mut test = CooldownTest::new();
    let [first, late] = [test.begin("a.example"), test.begin("a.example")];
    test.end(first, "a.example", cooldown(UnavailableReason::Throttled, 10));
    test.advance(10);
    for capacity in [1, 2, 4, 8, 16] {
        assert_eq!(test.cooldowns.slow_start_capacity(), Some(capacity));
        let calls: Vec<CooldownCall> = (0..capacity).map(|_| test.begin("a.example")).collect();
        assert_eq!(test.wait("a.example"), Some((UnavailableReason::BeingProbed, 1)));
        for (index, call) in calls.into_iter().enumerate() {
            // Only the first call raises the limit. The success of `late` does not, because it began before the
            // cooldown. Nor does a call that reports `Nothing`.
            test.end(if index == 0 { call } else { late }, "a.example", CallReport::Works);
            if index > 0 {
                test.end(call, "a.example", CallReport::Nothing);
            }
        }
    }
    assert_eq!(test.cooldowns.slow_start_capacity(), None);
    assert_eq!(test.wait("a.example"), None);
}

#[test]
fn slow_start_begins_again_after_another_cooldown() {
    let mut test = CooldownTest::new();
    test.call("a.example", cooldown(UnavailableReason::Throttled, 10));
    test.advance(10);
    test.call("a.example", CallReport::Works);
    let [one, other] = [test.begin("a.example"), test.begin("a.example")];
    test.end(one, "a.example", cooldown(UnavailableReason::Throttled, 10));
    test.end(other, "a.example", CallReport::Works);
    assert_eq!(test.wait("a.example"), Some((UnavailableReason::Throttled, 10)));
    test.advance(10);
    assert_eq!(test.cooldowns.slow_start_capacity(), Some(1));
}

#[test]
fn a_cooldown_has_jitter_here_and_is_shared_without_it() {
    let mut test = CooldownTest::new();
    let (duration, jitter) = (Duration::from_secs(20), Duration::from_secs(2));
    test.call("a.example", CallReport::Cooldown { reason: UnavailableReason::Throttled, duration, jitter });
    assert_eq!(test.wait("a.example"), Some((UnavailableReason::Throttled, 22)));
    assert_eq!(
        test.cooldowns.snapshot().cooldown.map(|cooldown| cooldown.until - test.now),
        Some(Duration::from_secs(20))
    );
}

#[test]
fn findings_of_others_apply_and_are_not_shared_again() {
    let mut test = CooldownTest::new();
    let remote = SharedHealth {
        cooldown: Some(Cooldown { reason: UnavailableReason::QuotaUsedUp, until: test.now + Duration::from_secs(60) }),
        misconfigured_until: Some(test.now + Duration::from_secs(300)),
        domains: [("b.example".to_owned(), test.now + Duration::from_secs(300))].into(),
        ..SharedHealth::default()
    };
    let before = test.cooldowns.revision();
    test.merge(remote);
    assert_eq!(test.cooldowns.revision(), before);
    assert_eq!(test.wait("a.example"), Some((UnavailableReason::QuotaUsedUp, 60)), "the provider's own word");

    // The account may work with our settings, so it is probed as soon as the cooldown ends.
    test.advance(60);
    let probe = test.begin("a.example");
    assert_eq!(test.wait("c.example"), Some((UnavailableReason::Misconfigured, 1)));
    test.end(probe, "a.example", CallReport::Works);
    let domain_probe = test.begin("b.example");
    assert!(matches!(test.wait("b.example"), Some((UnavailableReason::MisconfiguredForSenderDomain(_), 1))));
    test.end(domain_probe, "b.example", CallReport::Works);
    assert_eq!(test.wait("b.example"), None);
}

/// The shared health after another process has just found that the account and a domain are misconfigured.
fn misconfigured_at(now: Instant) -> SharedHealth<Instant> {
    let until = now + ACCOUNT_COOLDOWN;
    SharedHealth {
        misconfigured_until: Some(until),
        domains: [("b.example".to_owned(), until)].into(),
        ..SharedHealth::default()
    }
}

#[test]
fn a_misconfiguration_found_by_others_applies_here() {
    let mut test = CooldownTest::new();
    test.advance(10);
    let found = misconfigured_at(test.now);
    test.advance(1);
    test.merge(found);
    assert_eq!(test.wait("a.example"), Some((UnavailableReason::Misconfigured, 299)));
    assert_eq!(test.cooldowns.unavailable(test.now).map(|wait| wait.until - test.now), Some(Duration::from_secs(299)));

    // Another process has checked the account again, and found it still misconfigured.
    test.advance(60);
    test.merge(misconfigured_at(test.now));
    assert_eq!(test.wait("a.example"), Some((UnavailableReason::Misconfigured, 300)));
    test.advance(300);
    test.call("a.example", CallReport::Works);
    assert_eq!(test.wait("a.example"), None);
}

#[test]
fn credentials_that_work_here_are_probed_whatever_others_found() {
    let mut test = CooldownTest::new();
    test.advance(10);
    test.call("a.example", CallReport::Works);
    test.advance(299);
    test.merge(misconfigured_at(test.now));
    assert_eq!((test.wait("a.example"), test.cooldowns.probe_capacity()), (None, Some(1)));
    test.call("a.example", CallReport::AccountMisconfigured);
    assert_eq!(test.wait("a.example"), Some((UnavailableReason::Misconfigured, 300)));
}

#[test]
fn a_misconfiguration_ended_by_others_is_probed_immediately() {
    let mut test = CooldownTest::new();
    test.call("a.example", CallReport::DomainMisconfigured);
    test.call("b.example", CallReport::AccountMisconfigured);
    test.merge(SharedHealth::default());
    assert_eq!(test.wait("b.example"), None);
    assert_eq!(test.cooldowns.probe_capacity(), Some(1));
    test.call("a.example", CallReport::Works);
    assert_eq!((test.wait("a.example"), test.cooldowns.probe_capacity()), (None, None));
}

#[test]
fn a_cooldown_ended_by_an_operator_is_over_but_a_short_unshared_one_is_not() {
    let mut test = CooldownTest::new();
    test.call("a.example", cooldown(UnavailableReason::QuotaUsedUp, 300));
    test.merge(SharedHealth::default());
    assert_eq!((test.wait("a.example"), test.cooldowns.slow_start_capacity()), (None, Some(1)));
    test.call("a.example", cooldown(UnavailableReason::Throttled, 2));
    test.merge(SharedHealth::default());
    assert_eq!(test.wait("a.example"), Some((UnavailableReason::Throttled, 2)));
}

#[test]
fn unused_domains_are_forgotten() {
    let mut test = CooldownTest::new();
    for n in 0..1000 {
        test.call(&format!("{n}.example"), CallReport::DomainMisconfigured);
        test.advance(60);
    }
    assert!(test.cooldowns.domains.len() <= 11, "{}", test.cooldowns.domains.len());
}
