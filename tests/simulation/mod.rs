//! Drives the decision about demotions with seeded traffic. `make simulation` prints the tables of `docs/demotion.md`.

mod traffic;
mod world;

use std::time::Duration;

use postrider::delivery::EventCause::{Account, Authentication, Ip};

use self::{
    traffic::{BURST_AT, DAY, HOUR, LARGEST_DOMAIN, MAILBOX_PROVIDERS, MINUTE, SECOND_DOMAIN, SLOW_DOMAIN},
    world::{Effect, Incident, Reporting, SENDER_DOMAIN, World},
};

const SIZES: [u32; 3] = [100, 10_000, 1_000_000];

const LARGE_DOMAINS: [&str; 4] =
    [MAILBOX_PROVIDERS[0].0, MAILBOX_PROVIDERS[1].0, MAILBOX_PROVIDERS[2].0, MAILBOX_PROVIDERS[3].0];

const INCIDENTS: [Incident; 8] = [
    incident("goes silent, or its webhooks are down", &[], 1.0, Effect::Held),
    incident("holds half of the emails", &[], 0.5, Effect::Held),
    incident("goes silent for a domain with 35 % of the emails", &[LARGEST_DOMAIN], 1.0, Effect::Held),
    incident("reports that the account is suspended", &[], 1.0, Effect::Suspended),
    incident("bounces every email with `ACCOUNT`", &[], 1.0, Effect::Bounced(Account)),
    incident("is blocked by a domain with 15 %", &[SECOND_DOMAIN], 1.0, Effect::Bounced(Ip)),
    incident("is deferred by that domain", &[SECOND_DOMAIN], 1.0, Effect::Deferred(Ip)),
    incident("fails DKIM at four domains with 63 %", &LARGE_DOMAINS, 1.0, Effect::Bounced(Authentication)),
];

const fn incident(name: &'static str, domains: &'static [&'static str], share: f64, effect: Effect) -> Incident {
    Incident { name, domains, share, effect }
}

#[test]
fn ordinary_traffic_demotes_no_provider_for_all() {
    run_ordinary(100, Reporting::NoDeferrals, Duration::ZERO, 30 * DAY, 1);
    run_ordinary(10_000, Reporting::NoDeferrals, BURST_AT - HOUR, 3 * HOUR, 1);
}

#[test]
fn each_incident_moves_traffic_until_it_ends() {
    for incident in INCIDENTS {
        let course = run_incident(100, incident, 12 * HOUR, 1);
        assert!(course.hit <= 60, "{}: {} emails were hit", incident.name, course.hit);
    }
}

#[test]
#[ignore = "slow"]
fn months_of_traffic_at_every_size() {
    eprintln!("| emails a day | the provider posts | months | demotions for a domain | emails moved |");
    for (per_day, months) in SIZES.into_iter().zip([30, 3, 1]) {
        for reporting in [Reporting::Everything, Reporting::NoDeferrals, Reporting::OnlyBounces] {
            let (mut demotions, mut moved, mut emails) = (0, 0, 0);
            for seed in 0..months {
                let world = run_ordinary(per_day, reporting, Duration::ZERO, 30 * DAY, seed);
                demotions += world.started.len();
                (moved, emails) = (moved + world.moved, emails + world.emails);
            }
            eprintln!("| {per_day} | {reporting:?} | {months} | {demotions} | {moved} of {emails} |");
        }
    }
}

#[test]
#[ignore = "slow"]
fn incidents_at_every_size() {
    const RUNS: u32 = 21;
    eprintln!("| the provider | emails a day | emails hit | minutes until moved | minutes until back | relapses |");
    for incident in INCIDENTS {
        for per_day in SIZES {
            let run = |index| run_incident(per_day, incident, DAY * index / RUNS, index.into());
            let courses: Vec<Course> = (0..RUNS).map(run).collect();
            let summary = |figure: fn(&Course) -> u64| {
                let mut figures: Vec<u64> = courses.iter().map(figure).collect();
                figures.sort_unstable();
                format!("{} ({})", figures[figures.len() / 2], figures[figures.len() - 1])
            };
            let hit = summary(|course| course.hit.into());
            let moved = summary(|course| course.moved_after.as_secs().div_ceil(60));
            let back = summary(|course| course.back_after.as_secs().div_ceil(60));
            let relapses = courses.iter().filter(|course| course.has_relapsed).count();
            eprintln!("| {} | {per_day} | {hit} | {moved} | {back} | {relapses} |", incident.name);
        }
    }
}

/// Runs a provider that works, and checks that it is demoted neither for all emails nor for the slow domain.
fn run_ordinary(per_day: u32, reporting: Reporting, start: Duration, time: Duration, seed: u64) -> World {
    let mut world = World::new(per_day, reporting, start, seed);
    world.run_for(time);
    let wrong: Vec<_> =
        world.started.iter().filter(|started| started.scope.covers(SENDER_DOMAIN, SLOW_DOMAIN)).collect();
    assert!(wrong.is_empty(), "{per_day} emails a day, {reporting:?}, seed {seed}: {wrong:#?}");
    world
}

/// How an incident went.
struct Course {
    /// The emails that were hit before traffic moved.
    hit: u32,
    moved_after: Duration,
    /// Whether traffic has returned during the incident.
    has_relapsed: bool,
    /// The time from the end of the incident to the end of its demotions.
    back_after: Duration,
}

/// Begins the incident after 200 ordinary emails, and ends it two hours after traffic has moved. Checks that traffic
/// moves, stays away, and returns.
fn run_incident(per_day: u32, incident: Incident, start: Duration, seed: u64) -> Course {
    let run = format!("{}, {per_day} emails a day, seed {seed}", incident.name);
    let domains = if incident.domains.is_empty() { &["any.example"] } else { incident.domains };
    let mut world = World::new(per_day, Reporting::Everything, start, seed);
    world.run_for(10 * MINUTE);
    world.run_until(7 * DAY, |world| world.emails >= 200).expect("there is traffic");

    world.begin(incident);
    let moved_after = world.run_until(7 * DAY, |world| domains.iter().all(|domain| world.is_demoted_for(domain)));
    let moved_after = moved_after.unwrap_or_else(|| panic!("{run}: traffic has not moved"));
    let hit = world.hit;

    world.run_for(2 * HOUR);
    let has_relapsed = world.hit > hit;
    // Where a demotion for all emails answers a fault that spares some, these can pass its trials.
    let spares_some = incident.share < 1.0 || incident.domains.len() > 1;
    assert!(!has_relapsed || spares_some, "{run}: traffic has returned too early");

    world.end_incident();
    let back_after = world.run_until(2 * DAY, |world| !domains.iter().any(|domain| world.is_demoted_for(domain)));
    let back_after = back_after.unwrap_or_else(|| panic!("{run}: traffic has not returned"));
    Course { hit, moved_after, has_relapsed, back_after }
}
