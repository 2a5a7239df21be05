//! Decides whether a message waits for a better provider instead of going to a blocked or slow one, and for how long.
//! These are pure functions: the time is an argument.

use std::time::Duration;

use postrider_shared_health::{Demotion, DemotionStrength, UnavailableReason};
use time::OffsetDateTime;

/// The times of a message that limit its wait for a better provider.
#[derive(Clone, Copy, Debug)]
pub struct MessageTimes {
    /// When it was to be sent.
    pub due_since: OffsetDateTime,
    /// The time after which it must not be sent.
    pub expire_at: Option<OffsetDateTime>,
    /// When its wait ends, if the wait began in an earlier round.
    pub wait_ends_at: Option<OffsetDateTime>,
}

/// The state of a provider that can send the message, and is less demoted for it than another.
#[derive(Clone, Debug, Default)]
pub struct BetterProvider {
    /// Why it admits no call; `None` if it does, even if it is busy or has just failed.
    pub reason: Option<UnavailableReason>,
    /// For how long it will admit no call; zero if that is not known.
    pub unavailable_for: Duration,
    /// For how long its circuit has not been closed.
    pub down_for: Duration,
}

impl MessageTimes {
    /// When the provider with this demotion may get the message. `progress_at` is when a better provider last accepted
    /// an email.
    pub fn wait_end(
        &self,
        demotion: &Demotion,
        progress_at: Option<OffsetDateTime>,
        slow_after: Duration,
        now: OffsetDateTime,
    ) -> OffsetDateTime {
        // While a provider is demoted for all emails, messages are claimed only as fast as the better provider takes
        // them, so their time in the queue is part of the wait. With a narrower demotion, that time says nothing about
        // the better provider: the last emails of a mailing may be hours old when they are first offered to it.
        let start = if demotion.covers_all() { self.due_since.max(demotion.demoted_at).min(now) } else { now };
        let end = self.wait_ends_at.map_or(start + slow_after, |earlier| earlier.min(start + slow_after));
        // Under a confirmed block the message would certainly bounce, so it waits while the backup makes progress.
        let would_bounce = demotion.is_confirmed && demotion.strength() == DemotionStrength::Blocked;
        let end = progress_at.filter(|_| would_bounce).map_or(end, |at| end.max(at + slow_after));
        self.expire_at.map_or(end, |expire_at| end.min(self.due_since + (expire_at - self.due_since) / 2))
    }
}

impl BetterProvider {
    /// Whether it may well take a message that can wait for `time_left`.
    pub fn is_worth_waiting_for(&self, time_left: Duration, slow_after: Duration) -> bool {
        use UnavailableReason::{Draining, Misconfigured, MisconfiguredForSenderDomain, QuotaUsedUp, TurnedOff};
        // These may be probed soon, but seldom end soon.
        let is_lasting = matches!(
            self.reason,
            Some(TurnedOff | Draining | Misconfigured | MisconfiguredForSenderDomain(_) | QuotaUsedUp)
        );
        !is_lasting && self.down_for < slow_after && self.unavailable_for < time_left
    }
}

#[cfg(test)]
mod tests {
    use postrider_shared_health::{DemotionReason, DemotionScope};
    use time::macros::datetime;

    use super::*;

    const SLOW_AFTER: Duration = Duration::from_secs(300);

    fn at(second: i64) -> OffsetDateTime {
        datetime!(2026-12-01 12:00 UTC) + time::Duration::seconds(second)
    }

    #[test]
    fn a_wait_lasts_slow_after_and_at_most_half_of_the_time_until_the_message_expires() {
        let (all, one_domain) = (None, Some("outlook.example"));
        // The scope, when it was demoted, the times of the message, and the end of the wait. The time is second 0.
        for (domain, demoted_at, due_since, expire_at, wait_ends_at, expected) in [
            (one_domain, -900, 0, None, None, 300),
            (one_domain, -900, -600, None, None, 300),
            (one_domain, -900, -600, None, Some(100), 100),
            (one_domain, -900, -600, None, Some(-1), -1),
            (one_domain, -900, 0, None, Some(9_000), 300),
            (one_domain, -900, 0, Some(120), None, 60),
            (one_domain, -900, -100, Some(20), None, -40),
            (one_domain, -900, 0, Some(9_000), None, 300),
            (all, -900, 0, None, None, 300),
            (all, -900, -600, None, None, -300),
            (all, -10, -600, None, None, 290),
        ] {
            let scope = DemotionScope { recipient_domain: domain.map(str::to_owned), sender_domain: None };
            let demotion = Demotion::new(scope, DemotionReason::Silent, at(demoted_at), Duration::ZERO);
            let times = MessageTimes {
                due_since: at(due_since),
                expire_at: expire_at.map(at),
                wait_ends_at: wait_ends_at.map(at),
            };
            assert_eq!(times.wait_end(&demotion, Some(at(0)), SLOW_AFTER, at(0)), at(expected), "{domain:?} {times:?}");
        }
    }

    #[test]
    fn under_a_confirmed_block_the_wait_lasts_while_the_backup_makes_progress() {
        let reason = DemotionReason::Cause(postrider_email::delivery::EventCause::Ip);
        let block = Demotion::new(DemotionScope::default(), reason, at(-900), Duration::ZERO);
        let times = MessageTimes { due_since: at(-600), expire_at: None, wait_ends_at: Some(at(-300)) };
        for (is_confirmed, progress_at, expected) in [(true, -10, 290), (true, -700, -300), (false, -10, -300)] {
            let block = Demotion { is_confirmed, ..block.clone() };
            assert_eq!(times.wait_end(&block, Some(at(progress_at)), SLOW_AFTER, at(0)), at(expected));
        }
    }

    #[test]
    fn a_provider_is_waited_for_if_it_may_take_the_message_in_time() {
        use UnavailableReason as Reason;
        // Why it is unavailable and for how many seconds, for how long it has been down, and the time left to wait.
        for (reason, unavailable_for, down_for, time_left, expected) in [
            (None, 0, 0, 300, true),
            (None, 0, 0, 0, false),
            (None, 0, 300, 300, false),
            (Some(Reason::BeingProbed), 0, 20, 300, true),
            (Some(Reason::Throttled), 10, 0, 300, true),
            (Some(Reason::Throttled), 10, 0, 5, false),
            (Some(Reason::QuotaUsedUp), 3_600, 0, 300, false),
            (Some(Reason::CircuitOpen), 10, 299, 300, true),
            (Some(Reason::CircuitOpen), 10, 300, 300, false),
            (Some(Reason::TurnedOff), 0, 0, 300, false),
            (Some(Reason::Draining), 0, 0, 300, false),
            (Some(Reason::Misconfigured), 10, 0, 300, false),
            (Some(Reason::MisconfiguredForSenderDomain("shop.example".into())), 10, 0, 300, false),
        ] {
            let [unavailable_for, down_for, time_left] =
                [unavailable_for, down_for, time_left].map(Duration::from_secs);
            let better = BetterProvider { reason, unavailable_for, down_for };
            assert_eq!(better.is_worth_waiting_for(time_left, SLOW_AFTER), expected, "{better:?} {time_left:?}");
        }
    }
}
