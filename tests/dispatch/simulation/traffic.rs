//! The emails of a simulated shop, and what a working provider reports about them.

use std::{f64::consts::TAU, time::Duration};

use postrider_email::delivery::{DeliveryEventKind, EventCause};
use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus};

/// A generator whose numbers stay the same in later versions of `rand`.
pub type Random = Xoshiro256PlusPlus;

pub const MINUTE: Duration = Duration::from_mins(1);
pub const HOUR: Duration = Duration::from_hours(1);
pub const DAY: Duration = Duration::from_hours(24);

/// The large mailbox providers, with their shares of the emails.
pub const MAILBOX_PROVIDERS: [(&str, f64); 4] =
    [(LARGEST_DOMAIN, 0.35), (SECOND_DOMAIN, 0.15), ("yahoo.com", 0.08), ("icloud.com", 0.05)];
pub const LARGEST_DOMAIN: &str = "gmail.com";
pub const SECOND_DOMAIN: &str = "outlook.com";

pub const SENDER_DOMAIN: &str = "shop.example";
/// It sends every fifth email, if the shop has two.
pub const SECOND_SENDER_DOMAIN: &str = "news.example";

/// The domains of a hostile user, who decides how their mail servers answer.
pub const HOSTILE_DOMAINS: [&str; 3] = ["hostile-1.example", "hostile-2.example", "hostile-3.example"];

/// A company whose server takes 10 to 40 minutes, without any event until then.
pub const SLOW_DOMAIN: &str = "slow.example";
const SLOW_DOMAIN_SHARE: f64 = 0.05;

/// The remaining emails go to this many companies, a few of which get most.
const COMPANIES: f64 = 2_000.0;

/// Each of five kinds: full mailbox, unknown user, spam verdict, the sender's reputation, the provider's own list.
const HARMLESS_BOUNCES: f64 = 5.0 * 0.02;

/// A shared pool always has an IP address that some server blocks.
const SPORADIC_BLOCKS: f64 = 0.002;

const GREYLISTED: f64 = 0.03;

const MAX_EVENT_DELAY: Duration = Duration::from_mins(2);

pub const BURST_AT: Duration = Duration::from_hours(2);

/// An email to one address. Times count from midnight of the first day.
#[derive(Clone)]
pub struct Email {
    pub at: Duration,
    pub sender: &'static str,
    pub domain: String,
    pub address_hash: u16,
}

/// An endless series of emails. Nine in ten come at random, nine times as often at 14:00 as at 02:00. The others are a
/// nightly burst, whose first fifth goes to the slow domain.
pub struct Traffic {
    per_day: u32,
    random: Random,
    next_random_at: Duration,
    burst_at: Duration,
    sent_in_burst: u32,
}

impl Traffic {
    pub fn new(per_day: u32, start: Duration, seed: u64) -> Self {
        let burst_at = if start <= BURST_AT { BURST_AT } else { BURST_AT + DAY };
        let random = Random::seed_from_u64(seed);
        let mut traffic = Self { per_day, random, next_random_at: start, burst_at, sent_in_burst: 0 };
        traffic.draw_next_time();
        traffic
    }

    /// The next email, unless it comes after this time.
    pub fn next_until(&mut self, until: Duration) -> Option<Email> {
        let burst_size = self.per_day / 10;
        let gap = Duration::from_millis(100).min(10 * MINUTE / burst_size);
        let next_in_burst_at = self.burst_at + gap * self.sent_in_burst;
        let at = self.next_random_at.min(next_in_burst_at);
        if at > until {
            return None;
        }
        let is_in_burst = at == next_in_burst_at;
        let is_to_slow_domain = is_in_burst && self.sent_in_burst < burst_size / 5;
        if !is_in_burst {
            self.draw_next_time();
        } else if self.sent_in_burst + 1 < burst_size {
            self.sent_in_burst += 1;
        } else {
            (self.burst_at, self.sent_in_burst) = (self.burst_at + DAY, 0);
        }
        let domain = if is_to_slow_domain { SLOW_DOMAIN.to_owned() } else { self.draw_domain() };
        Some(Email { at, sender: SENDER_DOMAIN, domain, address_hash: self.random.random() })
    }

    /// Draws times at the highest rate of the day, and keeps each with the share that its hour has of that rate.
    fn draw_next_time(&mut self) {
        let peak_per_day = 0.9 * f64::from(self.per_day) * 1.8;
        loop {
            self.next_random_at += DAY.mul_f64(-(1.0 - self.random.random::<f64>()).ln() / peak_per_day);
            let days_since_peak = self.next_random_at.div_duration_f64(DAY) - 14.0 / 24.0;
            if self.random.random::<f64>() * 1.8 < 1.0 + 0.8 * (TAU * days_since_peak).cos() {
                return;
            }
        }
    }

    fn draw_domain(&mut self) -> String {
        let mut rest: f64 = self.random.random();
        for (domain, share) in MAILBOX_PROVIDERS.into_iter().chain([(SLOW_DOMAIN, SLOW_DOMAIN_SHARE)]) {
            rest -= share;
            if rest < 0.0 {
                return domain.to_owned();
            }
        }
        format!("company-{}.example", COMPANIES.powf(self.random.random()) as u32)
    }
}

/// Whether one receiver, such as Microsoft 365, hosts this domain. It has half of the companies, and so a sixth of the
/// emails.
pub fn is_hosted(domain: &str) -> bool {
    let number = domain.strip_prefix("company-").and_then(|rest| rest.strip_suffix(".example"));
    number.is_some_and(|number| number.ends_with(['1', '3', '5', '7', '9']))
}

/// The sign-ups of a hostile user, one after each `gap`, at this many subdomains of the three domains in turn.
pub fn sign_ups(count: u16, subdomains: u16, start: Duration, gap: Duration) -> Vec<Email> {
    let sign_up = |index: u16| {
        let parent = HOSTILE_DOMAINS[usize::from(index) % HOSTILE_DOMAINS.len()];
        let domain = format!("host-{}.{parent}", index / 3 % subdomains);
        Email { at: start + gap * index.into(), sender: SENDER_DOMAIN, domain, address_hash: index }
    };
    (0..count).map(sign_up).collect()
}

/// An event, and when it reaches Postrider.
#[derive(Clone, Copy)]
pub struct Event {
    pub at: Duration,
    pub occurred_at: Duration,
    pub kind: DeliveryEventKind,
    pub cause: Option<EventCause>,
    pub is_greylisting: bool,
}

impl Event {
    /// The event about something that happens at this time.
    pub fn about(at: Duration, kind: DeliveryEventKind, cause: Option<EventCause>, random: &mut Random) -> Self {
        Self { at: at + MAX_EVENT_DELAY.mul_f64(random.random()), occurred_at: at, kind, cause, is_greylisting: false }
    }
}

/// What becomes of an email while the provider works.
pub fn ordinary_events(email: &Email, random: &mut Random) -> Vec<Event> {
    use DeliveryEventKind::{Bounced, Delayed, Delivered};
    let draw: f64 = random.random();
    let later = |min: u32, max: u32, random: &mut Random| {
        email.at + min * MINUTE + ((max - min) * MINUTE).mul_f64(random.random())
    };
    if email.domain == SLOW_DOMAIN {
        vec![Event::about(later(10, 40, random), Delivered, None, random)]
    } else if draw < GREYLISTED {
        let greylisted = Event { is_greylisting: true, ..Event::about(email.at, Delayed, None, random) };
        vec![greylisted, Event::about(later(5, 30, random), Delivered, None, random)]
    } else if draw < GREYLISTED + HARMLESS_BOUNCES {
        vec![Event::about(email.at, Bounced, None, random)]
    } else if draw < GREYLISTED + HARMLESS_BOUNCES + SPORADIC_BLOCKS {
        vec![Event::about(email.at, Bounced, Some(EventCause::Ip), random)]
    } else {
        vec![Event::about(email.at, Delivered, None, random)]
    }
}
