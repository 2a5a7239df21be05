//! Drives the rules of demotion with seeded traffic. `make simulation` prints the figures of the README in this folder.
//!
//! Some tests run a sample of their cases. The tests `..._at_every_size` of `make simulation` run all of them.

mod incidents;
mod provider;
mod traffic;
mod world;

use std::time::Duration;

use postrider_email::delivery::EventCause::{Account, Authentication, Ip};
use postrider_shared_health::{Demotion, DemotionStrength};

use self::{
    incidents::{BLOCK, CASES, Case, Course, HOSTED_BLOCK, LOSES_A_FIFTH, SILENCE, SUSPENSION, warm_world},
    provider::{Effect, Incident, Reporting},
    traffic::{
        BURST_AT, DAY, HOSTILE_DOMAINS, HOUR, LARGEST_DOMAIN, MINUTE, SECOND_DOMAIN, SECOND_SENDER_DOMAIN,
        SENDER_DOMAIN, SLOW_DOMAIN, sign_ups,
    },
    world::{Capacity, World},
};

const SIZES: [u32; 3] = [100, 10_000, 1_000_000];

const REPORTING: [Reporting; 5] = [
    Reporting::Everything,
    Reporting::NoDeferrals,
    Reporting::OnlyBounces,
    Reporting::InBatches,
    Reporting::OneSenderDomain,
];

/// What the mail servers of a hostile user do with the primary's emails.
const ATTACKS: [Effect; 6] = [
    Effect::Bounced(Account),
    Effect::Bounced(Authentication),
    Effect::Bounced(Ip),
    Effect::Deferred(Some(Ip)),
    Effect::Deferred(None),
    Effect::Held,
];

const NOON: Duration = Duration::from_hours(12);

/// Ordinary traffic: the emails a day, when it starts, and how long it lasts.
const QUIET_DAYS: (u32, Duration, Duration) = (100, Duration::ZERO, Duration::from_hours(3 * 24));
const BURST: (u32, Duration, Duration) = (10_000, BURST_AT.saturating_sub(HOUR), Duration::from_hours(2));

#[test]
#[ignore = "slow"]
fn ordinary_traffic_moves_no_email_and_is_never_critical() {
    for (reporting, traffic) in REPORTING.into_iter().zip([QUIET_DAYS, BURST].into_iter().cycle()) {
        assert_nothing_moves(reporting, traffic);
    }
}

fn assert_nothing_moves(reporting: Reporting, (per_day, start, time): (u32, Duration, Duration)) {
    let world = run_ordinary(per_day, reporting, start, time, 1);
    // A provider is demoted once at most before Postrider has seen that it posts in batches.
    let allowed = usize::from(reporting == Reporting::InBatches);
    assert!(world.primary.started.len() <= allowed, "{reporting:?}: {}", started(&world));
}

#[test]
#[ignore = "slow"]
fn an_incident_moves_traffic_until_it_ends() {
    assert_few_are_hit(&[SILENCE, BLOCK]);
}

fn assert_few_are_hit(cases: &[Case]) {
    for case in cases {
        let course = case.run(100, NOON, 1);
        assert!(course.hit <= 60, "{}: {} emails were hit", case.incident.name, course.hit);
    }
}

#[test]
#[ignore = "slow"]
fn a_small_backup_makes_emails_wait_and_not_go_back() {
    assert_emails_wait(&SILENCE, |_| Capacity::Throttled(3));
    assert_emails_wait(&BLOCK, short_outage);
}

fn short_outage(now: Duration) -> Capacity {
    Capacity::Down(now, now + 4 * MINUTE)
}

/// `capacity` gives that of the backup from the time at which traffic has moved.
fn assert_emails_wait(case: &Case, capacity: impl FnOnce(Duration) -> Capacity) {
    let mut world = warm_world(10_000, Reporting::Everything, NOON, 1);
    case.run_until_moved(&mut world);
    let hit = world.primary.hit;
    world.backup_capacity = capacity(world.now);
    world.run_for(HOUR);
    world.run_until(HOUR, |world| !world.has_waiting_emails()).expect("the backup catches up");
    let run = format!("{}, {:?}", case.incident.name, world.backup_capacity);
    assert!(world.waited > 0, "{run}");
    assert_eq!(world.primary.hit, hit, "{run}");
}

#[test]
#[ignore = "slow"]
fn only_a_provider_that_is_not_suspended_gets_emails_while_the_backup_stays_down() {
    for (case, is_used) in [(SUSPENSION, false), (SILENCE, true)] {
        let mut world = warm_world(1_000, Reporting::Everything, NOON, 1);
        case.run_until_moved(&mut world);
        let hit = world.primary.hit;
        world.backup_capacity = Capacity::Down(world.now, world.now + DAY);
        world.run_for(HOUR);
        assert_eq!((world.primary.hit > hit, world.has_waiting_emails()), (is_used, !is_used));
    }
}

#[test]
#[ignore = "slow"]
fn a_backup_that_is_cold_at_one_receiver_is_still_better_than_a_suspended_account() {
    let mut world = warm_world(1_000, Reporting::Everything, NOON, 1);
    let cold = Incident { effect: Effect::Deferred(Some(Ip)), ..BLOCK.incident };
    world.backup.begin(cold, world.now);
    SUSPENSION.run_until_moved(&mut world);
    let hit = world.primary.hit;
    world.run_for(6 * HOUR);
    let of_backup = world.backup.demotion_for(SENDER_DOMAIN, SECOND_DOMAIN).expect("the backup is demoted there");
    assert_eq!((of_backup.strength(), world.primary.hit), (DemotionStrength::Slow, hit));
}

#[test]
fn traffic_returns_if_a_receiver_is_slow_for_the_backup_too() {
    let mut world = warm_world(1_000, Reporting::Everything, NOON, 1);
    let slow = Incident { effect: Effect::Deferred(None), ..BLOCK.incident };
    world.begin(slow);
    world.backup.begin(slow, world.now);
    let is_slow_for_both = |world: &World| world.backup.demotion_for(SENDER_DOMAIN, SECOND_DOMAIN).is_some();
    world.run_until(DAY, is_slow_for_both).expect("the backup is late too");
    let moved = world.backup.accepted;
    world.run_for(3 * HOUR);
    assert_eq!((world.backup.accepted, world.is_critical()), (moved, false));
}

#[test]
#[ignore = "slow"]
fn a_block_at_the_receiver_of_many_companies_leaves_the_mailbox_providers_where_they_are() {
    let mut world = warm_world(10_000, Reporting::Everything, NOON, 1);
    HOSTED_BLOCK.run_until_moved(&mut world);
    let (hit, emails) = (world.primary.hit, world.emails);
    world.run_for(HOUR);
    assert!(!world.is_demoted_for(LARGEST_DOMAIN) && !world.is_critical());
    // Without a demotion, it would hit a sixth.
    assert!((world.primary.hit - hit) * 50 < world.emails - emails, "{} more were hit", world.primary.hit - hit);
}

#[test]
#[ignore = "slow"]
fn a_fault_of_one_sender_domain_moves_only_its_emails() {
    assert_one_sender_moves(&[Effect::Held]);
}

fn assert_one_sender_moves(effects: &[Effect]) {
    for &effect in effects {
        let mut world = World::new(1_000, Reporting::Everything, NOON, 1);
        world.has_two_senders = true;
        world.run_for(6 * HOUR);
        world.begin(Incident { name: "", hits: |email| email.sender == SECOND_SENDER_DOMAIN, share: 1.0, effect });
        let has_moved = |world: &World| world.primary.demotion_for(SECOND_SENDER_DOMAIN, "any.example").is_some();
        world.run_until(DAY, has_moved).unwrap_or_else(|| panic!("{effect:?}: traffic has not moved"));
        world.run_for(2 * HOUR);
        let senders = world.primary.started.iter().map(|demotion| demotion.scope.sender_domain.as_deref());
        assert!(senders.into_iter().all(|sender| sender == Some(SECOND_SENDER_DOMAIN)), "{}", started(&world));
        assert!(!world.is_critical(), "{effect:?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_pause_of_the_webhooks_is_not_critical() {
    for reporting in [Reporting::Everything, Reporting::InBatches] {
        let mut world = warm_world(10_000, reporting, NOON, 1);
        world.begin(Incident { effect: Effect::NotPosted, ..SILENCE.incident });
        world.run_for(10 * MINUTE);
        world.primary.end_incidents(world.now);
        world.run_until(3 * HOUR, |world| world.primary.demotions.is_empty()).expect("traffic returns");
        assert!(!world.is_critical(), "{reporting:?}: {}", started(&world));
    }
}

#[test]
#[ignore = "slow"]
fn a_hostile_user_moves_only_the_emails_to_their_own_domains() {
    assert_only_hostile_domains_move(&[0, 4]);
}

/// Each seed is also the index of its attack.
fn assert_only_hostile_domains_move(seeds: &[u8]) {
    for &seed in seeds {
        let effect = ATTACKS[usize::from(seed)];
        let world = run_attack(100, Reporting::Everything, effect, seed.into());
        let is_hostile = |domain: Option<&str>| domain.is_some_and(|domain| HOSTILE_DOMAINS.contains(&domain));
        let started = &world.primary.started;
        assert!(!started.is_empty(), "{effect:?}");
        assert!(
            started.iter().all(|demotion| is_hostile(demotion.scope.recipient_domain.as_deref())),
            "{}",
            self::started(&world)
        );
    }
}

#[test]
#[ignore = "slow"]
fn months_of_traffic_at_every_size() {
    for reporting in REPORTING {
        assert_nothing_moves(reporting, QUIET_DAYS);
        assert_nothing_moves(reporting, BURST);
    }
    eprintln!("| emails a day | the provider posts | days | demotions for a domain | for more | emails moved |");
    for (per_day, (runs, days)) in SIZES.into_iter().zip([(30, 30), (1, 30), (1, 2)]) {
        for reporting in REPORTING {
            let run = |seed| run_ordinary(per_day, reporting, Duration::ZERO, days * DAY, seed);
            let worlds: Vec<World> = (0..runs).map(run).collect();
            let started = worlds.iter().flat_map(|world| &world.primary.started);
            let (narrow, wide): (Vec<_>, Vec<_>) = started.partition(|one| one.scope.recipient_domain.is_some());
            let moved: u32 = worlds.iter().map(|world| world.backup.accepted).sum();
            let emails: u32 = worlds.iter().map(|world| world.emails).sum();
            let (days, narrow, wide) = (runs * u64::from(days), narrow.len(), wide.len());
            eprintln!("| {per_day} | {reporting:?} | {days} | {narrow} | {wide} | {moved} of {emails} |");
        }
    }
}

#[test]
#[ignore = "slow"]
fn hostile_users_at_every_size() {
    assert_only_hostile_domains_move(&[0, 1, 2, 3, 4, 5]);
    eprintln!("| emails a day | attacks | of which other domains moved | and a mailbox provider |");
    for (per_day, seeds) in SIZES.into_iter().zip([36, 12, 1]) {
        let (mut attacks, mut moved_others, mut moved_all) = (0, 0, 0);
        for reporting in [Reporting::Everything, Reporting::NoDeferrals, Reporting::OnlyBounces] {
            for (effect, seed) in ATTACKS.into_iter().flat_map(|effect| (0..seeds).map(move |seed| (effect, seed))) {
                let world = run_attack(per_day, reporting, effect, seed);
                let wide = world.primary.started.iter().filter(|demotion| demotion.scope.recipient_domain.is_none());
                attacks += 1;
                moved_others += u32::from(wide.clone().next().is_some());
                moved_all += u32::from(wide.into_iter().any(|demotion| demotion.spared.is_none()));
            }
        }
        eprintln!("| {per_day} | {attacks} | {moved_others} | {moved_all} |");
        // It takes two ordinary emails that are late by chance, just after the hostile ones.
        assert!(moved_others * 100 <= attacks);
    }
}

#[test]
#[ignore = "slow"]
fn incidents_at_every_size() {
    const RUNS: u32 = 21;
    assert_few_are_hit(&CASES);
    assert_one_sender_moves(&[Effect::Bounced(Authentication), Effect::Bounced(Account), Effect::Held]);
    for (case, per_step) in [(SUSPENSION, 2), (SILENCE, 3), (BLOCK, 1)] {
        assert_emails_wait(&case, |_| Capacity::Throttled(per_step));
        assert_emails_wait(&case, short_outage);
    }
    eprintln!("| the provider | emails a day | emails hit | minutes until moved | hit later | critical | until back |");
    let mut misses = Vec::new();
    for case in CASES {
        for (size, per_day) in SIZES.into_iter().enumerate() {
            let courses: Vec<Course> = (0..RUNS).map(|run| case.run(per_day, DAY * run / RUNS, run.into())).collect();
            let hit = Summary::of(courses.iter().map(|course| course.hit));
            let moved = Summary::of(courses.iter().map(|course| minutes(course.moved_after)));
            let later = Summary::of(courses.iter().map(|course| course.hit_later));
            let critical = Vec::from_iter(courses.iter().filter_map(|course| course.critical_after).map(minutes));
            let critical = format!("{} times, after {}", critical.len(), Summary::of(critical.into_iter()));
            let back = Summary::of(courses.iter().map(|course| minutes(course.back_after)));
            let name = case.incident.name;
            eprintln!("| {name} | {per_day} | {hit} | {moved} | {later} | {critical} | {back} |");

            let hits_more = case.hit_before.is_some_and(|before| hit.median * 4 > before[size] * 5);
            let moves_late = name == LOSES_A_FIFTH.incident.name && per_day == 10_000 && moved.median > 30;
            if hits_more || moves_late {
                misses.push((name, per_day));
            }
        }
    }
    assert_eq!(misses, []);
}

/// Runs a provider that works. Checks that nothing is critical, and that the slow domain is not demoted by itself.
fn run_ordinary(per_day: u32, reporting: Reporting, start: Duration, time: Duration, seed: u64) -> World {
    let mut world = World::new(per_day, reporting, start, seed);
    world.run_for(time);
    let started = &world.primary.started;
    let blames_slow_domain = started.iter().any(|one| one.scope.recipient_domain.as_deref() == Some(SLOW_DOMAIN));
    assert!(
        !world.is_critical() && !blames_slow_domain,
        "{per_day} a day, {reporting:?}, seed {seed}: {}",
        self::started(&world)
    );
    world
}

/// A hostile user signs up 300 times, at any time of the day and at a pace that depends on the seed. Their servers take
/// the first emails, so that their domains are known, and always take the backup's. Checks that nothing is critical,
/// and that a block at a mailbox provider still moves its emails afterwards.
fn run_attack(per_day: u32, reporting: Reporting, effect: Effect, seed: u64) -> World {
    let mut world = warm_world(per_day, reporting, HOUR * u32::try_from(seed * 5 % 24).unwrap(), seed);
    let gap = Duration::from_secs([1, 10, 60][usize::try_from(seed % 3).unwrap()]);
    let subdomains = [1, 33][usize::try_from(seed % 2).unwrap()];
    world.sign_ups = sign_ups(300, subdomains, world.now, gap).into();
    world.run_for(gap * 100);
    world.begin(Incident { name: "", hits: |email| email.domain.contains(".hostile-"), share: 1.0, effect });
    world.run_for(gap * 200 + HOUR);
    let run = format!("{per_day} a day, {reporting:?}, {effect:?}, seed {seed}");
    assert!(!world.is_critical(), "{run}: {}", started(&world));

    let started = world.primary.started.clone();
    BLOCK.run_until_moved(&mut world);
    world.primary.started = started;
    world
}

/// The demotions of the primary that have begun, a line for each.
fn started(world: &World) -> String {
    let describe = |one: &Demotion| {
        let witnesses = Vec::from_iter(one.witnesses.iter().map(|email| email.recipient_domain.as_str()));
        format!("\n{}: {}: {}: {witnesses:?}", one.demoted_at, one.emails(), one.evidence())
    };
    world.primary.started.iter().map(describe).collect()
}

/// The median and the maximum of some figures.
struct Summary {
    median: u32,
    max: u32,
}

impl Summary {
    fn of(figures: impl Iterator<Item = u32>) -> Self {
        let mut figures = Vec::from_iter(figures);
        figures.sort_unstable();
        Self { median: figures.get(figures.len() / 2).copied().unwrap_or(0), max: figures.last().copied().unwrap_or(0) }
    }
}

impl std::fmt::Display for Summary {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} ({})", self.median, self.max)
    }
}

fn minutes(time: Duration) -> u32 {
    time.as_secs().div_ceil(60).try_into().unwrap()
}
