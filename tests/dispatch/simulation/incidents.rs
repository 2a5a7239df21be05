//! The incidents of the primary, how many emails each may hit, and how one is run.

use std::time::Duration;

use postrider_email::delivery::EventCause::{Account, Authentication, Ip};
use postrider_shared_health::Demotion;

use super::{
    provider::{Effect, Incident, Reporting},
    traffic::{DAY, Email, HOUR, LARGEST_DOMAIN, MAILBOX_PROVIDERS, MINUTE, SECOND_DOMAIN, is_hosted},
    world::World,
};

/// An incident, and what is expected of the rules.
#[derive(Clone, Copy)]
pub struct Case {
    pub incident: Incident,
    /// Traffic has moved when the primary is demoted for these domains.
    moves: &'static [&'static str],
    /// Whether it must become a critical problem.
    is_total: bool,
    /// The median number of emails that it hit under the rules of version 0.4.0, at each size. A quarter more is allowed.
    pub hit_before: Option<[u32; 3]>,
}

/// Stands for the domains to which nothing was ever sent.
const ANY_DOMAIN: &str = "any.example";
const ALL_DOMAINS: &[&str] = &[ANY_DOMAIN, LARGEST_DOMAIN, SECOND_DOMAIN];
const LARGE_DOMAINS: [&str; 4] =
    [MAILBOX_PROVIDERS[0].0, MAILBOX_PROVIDERS[1].0, MAILBOX_PROVIDERS[2].0, MAILBOX_PROVIDERS[3].0];

pub const SILENCE: Case = total("goes silent, or its webhooks are down", Effect::Held).before([5, 40, 3_383]);
pub const SUSPENSION: Case = total("reports that the account is suspended", Effect::Suspended).before([0, 7, 290]);
pub const LOSES_A_FIFTH: Case = at_random("holds a fifth of the emails", 0.2);
pub const BLOCK: Case = at(
    "is blocked by a domain with 15 %",
    |email| email.domain == SECOND_DOMAIN,
    &[SECOND_DOMAIN],
    Effect::Bounced(Ip),
)
.before([3, 4, 80]);
pub const HOSTED_BLOCK: Case = at(
    "is deferred by the receiver of a sixth, at 1,000 domains",
    to_hosted,
    &[ANY_DOMAIN],
    Effect::Deferred(Some(Ip)),
);

pub const CASES: [Case; 12] = [
    SILENCE,
    total("defers every email without a reason", Effect::Deferred(None)),
    at_random("holds half of the emails", 0.5).before([12, 36, 1_695]),
    LOSES_A_FIFTH,
    at("goes silent for a domain with 35 %", |email| email.domain == LARGEST_DOMAIN, &[LARGEST_DOMAIN], Effect::Held)
        .before([15, 26, 1_211]),
    SUSPENSION,
    total("bounces every email with `ACCOUNT`", Effect::Bounced(Account)).before([3, 14, 588]),
    BLOCK,
    Case {
        incident: Incident { name: "is deferred by that domain", effect: Effect::Deferred(Some(Ip)), ..BLOCK.incident },
        ..BLOCK
    },
    at("fails DKIM at four domains with 63 %", to_large_domain, &LARGE_DOMAINS, Effect::Bounced(Authentication))
        .before([10, 14, 315]),
    HOSTED_BLOCK,
    at("is deferred there without a reason", to_hosted, &[ANY_DOMAIN], Effect::Deferred(None)),
];

const fn at(name: &'static str, hits: fn(&Email) -> bool, moves: &'static [&'static str], effect: Effect) -> Case {
    Case { incident: Incident { name, hits, share: 1.0, effect }, moves, is_total: false, hit_before: None }
}

const fn total(name: &'static str, effect: Effect) -> Case {
    Case { is_total: true, ..at(name, |_| true, ALL_DOMAINS, effect) }
}

const fn at_random(name: &'static str, share: f64) -> Case {
    let case = at(name, |_| true, ALL_DOMAINS, Effect::Held);
    Case { incident: Incident { share, ..case.incident }, ..case }
}

fn to_large_domain(email: &Email) -> bool {
    LARGE_DOMAINS.contains(&email.domain.as_str())
}

fn to_hosted(email: &Email) -> bool {
    is_hosted(&email.domain)
}

/// How an incident went.
pub struct Course {
    /// The emails that were hit before traffic moved.
    pub hit: u32,
    pub moved_after: Duration,
    /// The emails that were hit in the two hours after that, without trials.
    pub hit_later: u32,
    /// The time from the beginning of a total failure until it was a critical problem.
    pub critical_after: Option<Duration>,
    /// The time from the end of the incident to the end of its demotions.
    pub back_after: Duration,
}

/// A world that has had 200 ordinary emails, and at least two hours of them unless it is very busy.
pub fn warm_world(per_day: u32, reporting: Reporting, start: Duration, seed: u64) -> World {
    let mut world = World::new(per_day, reporting, start, seed);
    world.run_for(if per_day > 100_000 { 10 * MINUTE } else { 2 * HOUR });
    world.run_until(7 * DAY, |world| world.emails >= 200).expect("there is traffic");
    world
}

impl Case {
    const fn before(self, hit: [u32; 3]) -> Self {
        Self { hit_before: Some(hit), ..self }
    }

    /// Begins the incident, and returns how long it takes until traffic has moved.
    pub fn run_until_moved(&self, world: &mut World) -> Duration {
        world.begin(self.incident);
        let moved_after = world.run_until(14 * DAY, |world| {
            let has_all_moved = world.primary.demotions.iter().any(Demotion::covers_all);
            self.moves.iter().all(|to| world.is_demoted_for(to)) && (has_all_moved || !self.is_total)
        });
        moved_after.unwrap_or_else(|| panic!("{}: traffic has not moved", self.incident.name))
    }

    /// Ends the incident two hours after traffic has moved. Checks that traffic moves, stays away, and returns, and that
    /// a total failure becomes critical.
    pub fn run(&self, per_day: u32, start: Duration, seed: u64) -> Course {
        let run = format!("{}, {per_day} emails a day, seed {seed}", self.incident.name);
        let mut world = warm_world(per_day, Reporting::Everything, start, seed);
        let began_at = world.now;
        let moved_after = self.run_until_moved(&mut world);
        let hit = world.primary.hit;

        world.run_for(2 * HOUR);
        let hit_later = world.primary.hit - hit;
        // A trial can pass by luck if the fault spares some of the emails that have moved.
        assert!(hit_later == 0 || !(self.is_total || self.moves == [SECOND_DOMAIN]), "{run}: traffic has returned");
        if self.is_total {
            world.run_until(DAY, World::is_critical).unwrap_or_else(|| panic!("{run}: it is not critical"));
        }
        let critical_after = world.primary.critical_at.map(|at| at - began_at);

        world.primary.end_incidents(world.now);
        let back_after = world.run_until(3 * DAY, |world| !self.moves.iter().any(|to| world.is_demoted_for(to)));
        let back_after = back_after.unwrap_or_else(|| panic!("{run}: traffic has not returned"));
        Course { hit, moved_after, hit_later, critical_after, back_after }
    }
}
