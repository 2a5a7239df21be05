//! One test or row for each rule of the decision.

use postrider_email::delivery::DeliveryEventKind::{self, Bounced, Delayed, Delivered};
use time::macros::datetime;

use super::{decide::DemotionEnd, *};

const SECOND: Duration = Duration::from_secs(1);
const SLOW_AFTER: Duration = Duration::from_mins(5);
const TRIAL_INTERVAL: Duration = Duration::from_mins(15);

/// A provider, its emails and events, and the decisions about it.
struct Simulation {
    input: DecisionInput,
    sent: Vec<SentEmail>,
    last: Decision,
    backup: DeliveryHistory,
}

impl Simulation {
    /// A provider that has reported one delivery.
    fn new() -> Self {
        let mut simulation = Self::without_events(true);
        simulation.play("ok@first");
        simulation
    }

    fn without_events(can_report_deliveries: bool) -> Self {
        let input = DecisionInput {
            now: datetime!(2026-12-01 12:00 UTC),
            settings: DemotionSettings {
                slow_after: SLOW_AFTER,
                trial_interval: TRIAL_INTERVAL,
                can_report_deliveries,
            },
            reports: Vec::new(),
            emails: Vec::new(),
            trials: Vec::new(),
            last_event_at: None,
            posts_refused_at: None,
            suspended_at: None,
            reactivated_at: None,
            account_changed_at: None,
            reenabled_at: None,
        };
        Self { input, sent: Vec::new(), last: Decision::default(), backup: DeliveryHistory::default() }
    }

    /// Runs a scenario, a list of steps separated by spaces. The step `3*ip@a` means that three emails to different
    /// addresses at the domain `a` bounce with the cause `IP`; `send` lists the other results besides `ip`. `ip@a/news`
    /// is sent from the domain `news`, and `ip@a=7` goes to address 7. In `3*ip@?`, each email goes to a different
    /// domain, and in `3*ip@k#` to the domains `k0` to `k2`. `wait` lets `slow_after` pass. A decision follows each
    /// email, or each group that is joined by `+`.
    fn play(&mut self, scenario: &str) {
        for word in scenario.split_whitespace() {
            if word == "wait" {
                self.wait(SLOW_AFTER);
                continue;
            }
            for part in word.split('+') {
                let (count, email) = part.split_once('*').unwrap_or(("1", part));
                for index in 0..count.parse::<u32>().unwrap() {
                    self.send(&email.replace('#', &index.to_string()));
                    if !word.contains('+') {
                        self.wait(SECOND);
                    }
                }
            }
            self.wait(SECOND);
        }
    }

    fn send(&mut self, email: &str) -> Uuid {
        let number = u16::try_from(self.sent.len() + 100).unwrap();
        let (email, address_hash) =
            email.split_once('=').map_or((email, number), |(rest, n)| (rest, n.parse().unwrap()));
        let (email, sender) = email.split_once('/').unwrap_or((email, "shop"));
        let (result, domain) = email.split_once('@').unwrap();
        self.input.now += Duration::from_millis(1);
        let domain = domain.replace('?', &format!("d{number}"));
        let email = EmailFacts::new(sender.to_owned(), domain, address_hash, self.input.now, self.input.now);
        let id = Uuid::from_u128(number.into());
        let deferral = (result == "greylisted").then_some(Deferral::Mailbox);
        self.sent.push(SentEmail { deferral, is_test: email.recipient_domain == "test", ..SentEmail::new(id, email) });
        match result {
            "silent" => {}
            "ok" => self.report(id, Delivered, None),
            "full" => self.report(id, Bounced, None),
            "greylisted" | "held" => self.report(id, Delayed, None),
            "deferred" => self.report(id, Delayed, Some(EventCause::Ip)),
            "ip" => self.report(id, Bounced, Some(EventCause::Ip)),
            "dkim" => self.report(id, Bounced, Some(EventCause::Authentication)),
            "account" => self.report(id, Bounced, Some(EventCause::Account)),
            _ => unreachable!("{result}"),
        }
        id
    }

    fn report(&mut self, id: Uuid, kind: DeliveryEventKind, cause: Option<EventCause>) {
        let received_at = self.input.now;
        let sent = self.sent.iter_mut().find(|sent| sent.id == id).unwrap();
        sent.has_cause |= cause.is_some();
        match kind {
            Delivered => sent.delivered_at = Some(received_at),
            Delayed => sent.deferral = sent.deferral.or(Some(Deferral::Other)),
            _ => sent.has_bounced = true,
        }
        self.input.last_event_at = Some(received_at);
        let report = ReportedEvent { email: sent.email.clone(), kind, cause, occurred_at: received_at, received_at };
        self.input.reports.insert(0, report);
    }

    fn backup_delivers_to(&mut self, domain: &str) {
        let now = self.input.now;
        let record =
            DomainRecord { sent_at: now, deliveries: 1, delivered_at: Some(now), failed_at: None, reported: None };
        self.backup.senders.insert("shop".to_owned(), DomainRecord { reported: Some((now, now)), ..record });
        self.backup.recipients.insert(domain.to_owned(), record);
        self.wait(SECOND);
    }

    /// Whether the first demotion is confirmed, and whether it is an outage.
    fn confirmation(&self) -> (bool, bool) {
        (self.last.demotions[0].is_confirmed, self.last.demotions[0].is_outage())
    }

    /// Lets time pass, and decides.
    fn wait(&mut self, time: Duration) {
        self.input.now += time;
        let until = self.last.state.history.sample_until(&self.input.settings, self.input.now);
        let sampled = self.sent.iter().rev().filter(|sent| sent.email.sent_at <= until);
        self.input.emails = sampled.take(MAX_EMAILS).cloned().collect();
        let Decision { demotions, state, .. } = std::mem::take(&mut self.last);
        let trials: Vec<Uuid> = demotions.iter().filter_map(|demotion| Some(demotion.trial?.id)).collect();
        self.input.trials = self.sent.iter().filter(|sent| trials.contains(&sent.id)).cloned().collect();
        self.last = decide(demotions, state, &self.input, &[&self.backup]);
        self.input.reports.clear();
    }

    /// Waits for the next trial, sends this email as the trial, and waits for its result.
    fn trial(&mut self, email: &str) {
        self.wait(self.last.demotions[0].trial_interval);
        let id = self.send(email);
        assert!(self.last.demotions[0].start_trial(id, self.input.now));
        self.wait(SLOW_AFTER);
    }

    fn demoted(&self) -> String {
        let describe = |demotion: &Demotion| format!("{}: {}", demotion.emails(), demotion.reason.as_str());
        self.last.demotions.iter().map(describe).collect::<Vec<_>>().join("; ")
    }

    fn ends(&self) -> Vec<DemotionEnd> {
        self.last.ended.iter().map(|(_, end)| *end).collect()
    }
}

fn check_scenarios(new_simulation: impl Fn() -> Simulation, scenarios: &[(&str, &str)]) {
    for (scenario, expected) in scenarios {
        let mut simulation = new_simulation();
        simulation.play(scenario);
        assert_eq!(simulation.demoted(), *expected, "{scenario}");
    }
}

#[test]
fn events_with_a_cause_demote_for_the_emails_that_they_concern() {
    let scenarios = [
        ("2*ip@a", ""),
        ("3*ip@a", "emails to a: IP"),
        ("3*deferred@a", "emails to a: IP"),
        ("9*ip@a=7", ""),
        ("2*ip@a 3*ok@a ip@a", "emails to a: IP"),
        ("2*ip@a 4*ok@a ip@a", ""),
        ("ip@a 200*ok@b ip@a 200*ok@b ip@a", "emails to a: IP"),
        ("deferred@a=1 deferred@a=2 ok@a=1 deferred@a=3", ""),
        ("30*full@a 30*greylisted@? wait", ""),
        // One receiver speaks only for itself, whatever it says, and so do three.
        ("3*account@a", "emails to a: ACCOUNT"),
        (
            "3*ip@a 3*account@b 3*dkim@c 3*deferred@d",
            "emails to a: IP; emails to b: ACCOUNT; emails to c: AUTHENTICATION; emails to d: IP",
        ),
        ("10*ip@?.evil.example", "emails to evil.example: IP"),
        ("9*account@a 9*account@b 9*account@c", "emails to a: ACCOUNT; emails to b: ACCOUNT; emails to c: ACCOUNT"),
        ("3*ip@a 3*ip@b 3*ip@c ip@gmail.com", "emails to a: IP; emails to b: IP; emails to c: IP"),
        ("2*account@? ip@gmail.com", ""),
        ("2*ip@outlook.com 2*ip@hotmail.com", ""),
        // Several receivers in a row.
        ("3*ip@?", ""),
        ("4*ip@?", "all emails, except to first: IP"),
        ("4*ip@? ip@first", "all emails: IP"),
        ("6*ip@?", "all emails: IP"),
        ("ok@gmail.com 30*account@?", "all emails, except to gmail.com: ACCOUNT"),
        ("ok@gmail.com ok@yahoo.com 9*ip@? ip@gmail.com", "all emails, except to yahoo.com: IP"),
        ("ok@gmail.com ok@yahoo.com 9*ip@? 2*ip@gmail.com", "all emails: IP"),
        ("ip@gmail.com 2*ip@?", ""),
        ("2*ip@gmail.com ip@a", "all emails: IP"),
        ("account@gmail.com 2*account@?", "all emails: ACCOUNT"),
        ("dkim@gmail.com dkim@yahoo.com dkim@icloud.com", "all emails: AUTHENTICATION"),
        ("account@gmail.com account@a ok@b account@c", ""),
        // One receiver behind many domains.
        ("3*ip@? ok@gmail.com 2*ip@?", ""),
        ("3*ip@? ok@gmail.com 3*ip@?", "all emails, except to gmail.com: IP"),
        ("3*ip@? ok@gmail.com ok@a 3*ip@? ip@a", "all emails, except to gmail.com: IP"),
        ("3*ip@? 35*ok@gmail.com 3*ip@?", ""),
        ("3*ip@? ok@gmail.com 3*dkim@?", ""),
        // One sender domain of several.
        ("6*dkim@?", "all emails: AUTHENTICATION"),
        ("6*dkim@?/news", "emails from news: AUTHENTICATION"),
        ("6*ip@?/news", "all emails: IP"),
        ("dkim@a/news 9*ok@a dkim@a/news 9*ok@a dkim@a/news", "emails from news to a: AUTHENTICATION"),
        ("6*dkim@?/news 6*dkim@?/blog", "emails from news: AUTHENTICATION; emails from blog: AUTHENTICATION"),
        ("6*account@?/news account@?", "all emails: ACCOUNT"),
        ("3*dkim@a/news 6*ok@a 3*dkim@a/blog", "emails to a: AUTHENTICATION"),
        // Much traffic.
        ("9*ok@a+3*ip@a", "emails to a: IP"),
        ("10*ok@a+3*ip@a", ""),
    ];
    check_scenarios(Simulation::new, &scenarios);
}

#[test]
fn late_emails_demote_only_where_a_stranger_cannot_have_caused_them() {
    let scenarios = [
        ("9*silent@gmail.com", ""),
        ("3*silent@gmail.com wait", ""),
        ("4*silent@gmail.com wait", "emails to gmail.com: SILENT"),
        ("4*held@gmail.com wait", "emails to gmail.com: SILENT"),
        ("4*greylisted@gmail.com wait", ""),
        ("9*silent@gmail.com=7 wait", ""),
        ("4*silent@gmail.com ok@gmail.com wait", ""),
        ("15*silent@gmail.com 30*ok@gmail.com wait", "emails to gmail.com: SILENT"),
        ("2*silent@gmail.com 2*silent@? wait", "all emails: SILENT"),
        ("2*held@gmail.com greylisted@a full@b 2*held@? wait", "all emails: SILENT"),
        ("2*silent@gmail.com 2*silent@? ok@a wait", ""),
        ("silent@gmail.com 3*silent@? wait", ""),
        ("5*ok@k# 5*silent@k# wait", "all emails: SILENT"),
        ("4*ok@k# 4*silent@k# wait", "all emails, except to first: SILENT"),
        // Domains that are always slow or do not exist, and one that was on time.
        ("30*silent@a 30*held@b wait", ""),
        ("7*silent@? wait", ""),
        ("ok@gmail.com ok@yahoo.com ok@icloud.com 2*silent@a 2*silent@b 4*silent@? wait", ""),
        ("30*silent@? wait", "all emails, except to first: SILENT"),
        ("30*silent@?.gmail.com wait", ""),
        ("ok@a 30*silent@a wait", "emails to a: SILENT"),
        // Some emails are on time.
        ("2*silent@gmail.com 9*ok@? 2*silent@yahoo.com silent@icloud.com wait", ""),
        ("3*silent@gmail.com 9*ok@? 3*silent@yahoo.com 2*silent@icloud.com wait", "all emails: SILENT"),
        ("5*held@? 5*ok@gmail.com 5*held@? ok@gmail.com wait", "all emails, except to first, gmail.com: SILENT"),
        // Each sender domain is judged by itself, if its deliveries are reported.
        ("2*silent@gmail.com/news 9*silent@yahoo.com/news wait", ""),
        ("ok@a/news 2*silent@gmail.com/news 2*silent@yahoo.com/news ok@a wait", "emails from news: SILENT"),
    ];
    check_scenarios(Simulation::new, &scenarios);
}

/// Late emails that move all emails.
const SILENCE: &str = "2*silent@gmail.com 2*silent@yahoo.com wait";

#[test]
fn lateness_counts_from_the_first_reported_delivery_until_a_week_after_the_last() {
    let scenarios = [(SILENCE, ""), ("full@a 9*silent@gmail.com wait", ""), ("9*silent@gmail.com ok@a wait", "")];
    check_scenarios(|| Simulation::without_events(true), &scenarios);
    for (days, expected) in [(6, "all emails: SILENT"), (7, "")] {
        let mut simulation = Simulation::new();
        simulation.wait(MAX_EVIDENCE_AGE * days);
        // The store reads no emails that are that old.
        simulation.sent.clear();
        simulation.play(SILENCE);
        assert_eq!(simulation.demoted(), expected, "after {days} days");
    }
}

#[test]
fn a_provider_that_has_reported_no_delivery_is_judged_by_its_deferrals() {
    let scenarios = [
        ("4*held@gmail.com", ""),
        ("silent@slow wait ok@a 4*silent@slow wait", ""),
        ("4*held@gmail.com wait", "emails to gmail.com: SILENT"),
        ("3*held@gmail.com silent@gmail.com held@gmail.com wait", ""),
    ];
    for can_report_deliveries in [true, false] {
        check_scenarios(|| Simulation::without_events(can_report_deliveries), &scenarios);
    }
}

#[test]
fn silence_is_confirmed_once_it_has_lasted_and_is_an_outage_until_an_email_is_delivered() {
    let mut simulation = Simulation::new();
    simulation.play(SILENCE);
    simulation.backup_delivers_to("gmail.com");
    simulation.play("wait wait");
    assert_eq!(simulation.confirmation(), (false, false));
    simulation.play("wait");
    assert_eq!(simulation.confirmation(), (true, true));
    simulation.trial("ok@a");
    assert_eq!(simulation.confirmation(), (true, false));
}

#[test]
fn silence_is_not_confirmed_while_the_posts_of_the_provider_are_refused() {
    let mut simulation = Simulation::new();
    simulation.play(SILENCE);
    simulation.input.posts_refused_at = Some(simulation.input.now);
    simulation.play("wait wait wait wait");
    assert_eq!(simulation.confirmation(), (false, false));
    // The refused post was a stranger's: the next email brings none.
    simulation.trial("silent@gmail.com");
    assert_eq!(simulation.confirmation(), (true, true));
}

#[test]
fn silence_is_not_confirmed_by_time_alone_if_a_backup_could_tell() {
    let mut simulation = Simulation::new();
    simulation.backup_delivers_to("a");
    simulation.play(&format!("{SILENCE} wait wait wait wait"));
    assert_eq!(simulation.confirmation(), (false, false));
    simulation.backup_delivers_to("yahoo.com");
    assert_eq!(simulation.confirmation(), (true, true));
}

#[test]
fn a_test_email_shows_the_total_failure_of_a_sender_with_few_domains() {
    for (scenario, is_outage) in [("4*silent@first", true), ("ok@other 4*silent@first", false)] {
        let mut simulation = Simulation::new();
        simulation.play(&format!("{scenario} silent@test wait wait wait wait"));
        assert_eq!(simulation.confirmation(), (is_outage, is_outage), "{scenario}");
    }
}

#[test]
fn neither_time_nor_silent_trials_end_a_suspension() {
    let mut simulation = Simulation::new();
    simulation.input.suspended_at = Some(simulation.input.now);
    simulation.wait(SECOND);
    for (trial, interval_minutes) in [("silent@gmail.com", 30), ("silent@gmail.com", 60), ("silent@test", 15)] {
        // After a week, its delivery is forgotten.
        simulation.wait(4 * MAX_EVIDENCE_AGE);
        simulation.trial(trial);
        assert_eq!(simulation.last.demotions[0].trial_interval, Duration::from_mins(interval_minutes));
    }
    assert_eq!((simulation.demoted().as_str(), simulation.confirmation()), ("all emails: ACCOUNT", (true, true)));
}

#[test]
fn weak_evidence_is_confirmed_only_by_a_test_email() {
    for (weak, test_email) in [("9*silent@? wait", "silent@test"), ("4*account@?", "account@test")] {
        let mut simulation = Simulation::new();
        simulation.play(&format!("{weak} wait wait wait wait"));
        assert_eq!(simulation.confirmation(), (false, false), "{weak}");
        simulation.play(&format!("{test_email} wait"));
        assert_eq!(simulation.confirmation(), (true, true), "{weak}");
    }
}

#[test]
fn bounces_are_confirmed_when_the_backup_delivers_there() {
    for (scenario, is_outage) in [("3*ip@gmail.com", false), ("2*ip@gmail.com ip@yahoo.com", true)] {
        let mut simulation = Simulation::new();
        simulation.play(scenario);
        simulation.backup_delivers_to("a");
        assert_eq!(simulation.confirmation(), (false, false), "{scenario}");
        simulation.backup_delivers_to("gmail.com");
        assert_eq!(simulation.confirmation(), (true, is_outage), "{scenario}");
    }
}

#[test]
fn without_a_backup_only_a_lasting_fault_at_a_known_receiver_is_confirmed() {
    for (scenario, expected) in [
        ("3*ip@a", (false, false)),
        ("ok@a 3*ip@a", (true, false)),
        ("ok@gmail.com 30*account@?", (false, false)),
        ("3*deferred@gmail.com", (false, false)),
        ("2*ip@gmail.com ip@yahoo.com", (true, true)),
        ("ok@a ok@a/news 2*account@gmail.com account@yahoo.com", (true, true)),
        ("ok@a ok@a/news 2*account@gmail.com/news account@yahoo.com/news", (true, false)),
    ] {
        let mut simulation = Simulation::new();
        simulation.play(&format!("{scenario} wait wait wait"));
        assert_eq!(simulation.confirmation(), expected, "{scenario}");
    }
}

#[test]
fn a_stronger_demotion_replaces_a_weaker_one() {
    let strengths = |simulation: &Simulation| Vec::from_iter(simulation.last.demotions.iter().map(Demotion::strength));
    let mut simulation = Simulation::new();
    simulation.play(SILENCE);
    assert_eq!(strengths(&simulation), [DemotionStrength::Slow]);
    simulation.play("6*ip@?");
    assert_eq!(strengths(&simulation), [DemotionStrength::Blocked]);
    simulation.input.suspended_at = Some(simulation.input.now);
    simulation.play("6*ip@? 6*dkim@a");
    assert_eq!(strengths(&simulation), [DemotionStrength::Suspended]);
}

#[test]
fn events_are_missing_after_an_hour_of_emails_without_one() {
    let is_missing = |simulation: &Simulation| {
        simulation.last.state.history.missing_events(SLOW_AFTER, None, simulation.input.now).is_some()
    };
    for (mut simulation, scenario, expected) in [
        (Simulation::without_events(true), "wait silent@a", true),
        (Simulation::without_events(true), "wait silent@a full@b", false),
        (Simulation::without_events(false), "wait 9*silent@a", false),
        (Simulation::new(), "wait 2*silent@a", false),
        (Simulation::new(), "wait 3*silent@a", true),
    ] {
        simulation.play(scenario);
        simulation.wait(11 * SLOW_AFTER);
        assert!(!is_missing(&simulation), "{scenario}");
        simulation.wait(SLOW_AFTER);
        assert_eq!(is_missing(&simulation), expected, "{scenario}");
        simulation.play("full@a");
        assert!(!is_missing(&simulation), "{scenario}");
    }
}

#[test]
fn where_only_bounces_are_reported_an_email_without_one_counts_as_delivered() {
    let scenarios =
        [("ok@a 30*silent@? wait", ""), ("3*ip@a", "emails to a: IP"), ("2*ip@a 4*silent@a ip@a 9*silent@a ip@a", "")];
    check_scenarios(|| Simulation::without_events(false), &scenarios);

    let mut simulation = Simulation::without_events(false);
    simulation.play("3*ip@a");
    for (email, expected) in [("silent@a", 1), ("ip@a", 0), ("silent@a", 1)] {
        simulation.trial(email);
        assert_eq!(simulation.last.demotions[0].trials_passed, expected);
    }
    simulation.trial("silent@a");
    assert_eq!(simulation.ends(), [DemotionEnd::Recovered]);
}

#[test]
fn hits_that_are_more_than_a_day_apart_do_not_add_up() {
    let mut simulation = Simulation::new();
    simulation.play("2*ip@a");
    simulation.wait(MAX_EVIDENCE_AGE);
    assert!(simulation.last.state.windows.is_empty());
    simulation.play("ip@a");
    assert_eq!(simulation.demoted(), "");
}

#[test]
fn a_demotion_has_its_evidence_and_the_time_of_the_first_hit() {
    for (scenario, evidence) in [
        ("ip@a 3*ok@a 2*ip@a", "3 of the last 6 addresses were blocked or deferred because of its IP address"),
        ("30*deferred@a+ok@b", "the last 6 addresses were blocked or deferred because of its IP address"),
        (SILENCE, "it reported nothing about the emails to the last 4 addresses"),
        ("4*held@gmail.com wait", "it deferred the emails to the last 4 addresses"),
    ] {
        let mut simulation = Simulation::new();
        simulation.play(scenario);
        let demotion = &simulation.last.demotions[0];
        assert_eq!((demotion.evidence().as_str(), demotion.since), (evidence, simulation.sent[1].email.accepted_at));
    }
}

#[test]
fn the_start_of_a_silence_is_found_when_more_emails_are_sent_than_a_decision_reads() {
    let mut simulation = Simulation::new();
    simulation.play("200*silent@?+200*silent@?");
    simulation.wait(SLOW_AFTER - 10 * SECOND);
    simulation.wait(10 * SECOND);
    let (since, first) = (simulation.last.demotions[0].since, simulation.sent[1].email.accepted_at);
    assert!(first - 70 * SECOND <= since && since <= first, "{since} {first}");
}

#[test]
fn two_trials_in_a_row_end_a_demotion() {
    let mut simulation = Simulation::new();
    simulation.play(SILENCE);
    let trials = [
        ("ok@a", 1),
        ("silent@a", 0),
        ("ok@a", 1),
        ("ip@a", 0),
        ("ok@a", 1),
        ("held@a", 0),
        ("ok@a", 1),
        ("full@a", 1),
        ("greylisted@a", 1),
        ("silent@a/news", 1),
        ("silent@made-up", 1),
    ];
    for (email, passed) in trials {
        simulation.trial(email);
        assert_eq!(simulation.last.demotions[0].trials_passed, passed, "{email}");
    }
    simulation.trial("ok@a");
    assert_eq!((simulation.demoted().as_str(), simulation.ends()), ("", vec![DemotionEnd::Recovered]));
}

#[test]
fn a_fault_that_hits_only_some_emails_needs_five_trials() {
    let mut simulation = Simulation::new();
    simulation.play("3*ip@? ok@gmail.com 3*ip@?");
    for _ in 0..5 {
        assert_eq!(simulation.last.demotions.len(), 1);
        simulation.trial("ok@?");
    }
    assert_eq!(simulation.ends(), [DemotionEnd::Recovered]);
}

#[test]
fn a_trial_that_went_through_another_provider_is_replaced() {
    let mut simulation = Simulation::new();
    simulation.play("3*ip@a");
    assert!(!simulation.last.demotions[0].start_trial(Uuid::nil(), simulation.input.now));
    simulation.wait(TRIAL_INTERVAL);
    assert!(simulation.last.demotions[0].start_trial(Uuid::nil(), simulation.input.now));
    assert!(!simulation.last.demotions[0].start_trial(Uuid::max(), simulation.input.now + TRIAL_INTERVAL));
    simulation.wait(TRIAL_INTERVAL);
    assert!(simulation.last.demotions[0].is_trial_due(simulation.input.now));
}

#[test]
fn an_email_that_the_provider_gets_while_a_trial_is_due_is_the_trial() {
    let mut simulation = Simulation::new();
    simulation.play("3*ip@a 5*ok@a wait wait wait 5*ok@b wait");
    assert_eq!(simulation.last.demotions[0].trials_passed, 0);
    simulation.play("5*ok@a wait wait wait");
    assert_eq!(simulation.last.demotions[0].trials_passed, 1);
    simulation.play("ok@a wait");
    assert_eq!(simulation.demoted(), "");
}

#[test]
fn late_events_of_old_emails_neither_end_a_demotion_nor_begin_another() {
    let mut simulation = Simulation::new();
    simulation.play("6*deferred@a");
    let old: Vec<Uuid> = simulation.sent[1..].iter().map(|sent| sent.id).collect();
    simulation.wait(TRIAL_INTERVAL);
    old[..3].iter().for_each(|id| simulation.report(*id, Delivered, None));
    simulation.wait(SLOW_AFTER);
    assert_eq!(simulation.last.demotions[0].trials_passed, 0);

    simulation.trial("ok@a");
    simulation.trial("ok@a");
    old[3..].iter().for_each(|id| simulation.report(*id, Delayed, Some(EventCause::Ip)));
    simulation.play("ip@a");
    assert_eq!(simulation.demoted(), "");
}

#[test]
fn the_time_between_trials_doubles_with_each_relapse_within_an_hour() {
    let mut simulation = Simulation::new();
    for (healthy_minutes, interval_minutes) in [(0, 15), (59, 30), (0, 60), (0, 120), (0, 240), (0, 240), (60, 15)] {
        simulation.wait(Duration::from_mins(healthy_minutes));
        simulation.play("3*ip@a");
        assert_eq!(simulation.last.demotions[0].trial_interval, Duration::from_mins(interval_minutes));
        simulation.trial("ok@a");
        simulation.trial("ok@a");
    }
}

#[test]
fn a_demotion_ends_a_day_after_its_fault_was_last_seen() {
    let mut simulation = Simulation::new();
    simulation.play(SILENCE);
    simulation.wait(MAX_EVIDENCE_AGE / 2);
    simulation.trial("silent@gmail.com");
    simulation.wait(MAX_EVIDENCE_AGE - SECOND);
    assert_eq!(simulation.demoted(), "all emails: SILENT");
    simulation.wait(SECOND);
    assert_eq!((simulation.demoted().as_str(), simulation.ends()), ("", vec![DemotionEnd::Expired]));
}

#[test]
fn a_suspension_demotes_once() {
    let mut simulation = Simulation::new();
    simulation.input.suspended_at = Some(simulation.input.now);
    simulation.wait(SECOND);
    assert_eq!(simulation.last.started[0].evidence(), "it reported that the account is suspended");
    simulation.trial("ok@a");
    assert_eq!(simulation.ends(), [DemotionEnd::Recovered]);
    simulation.wait(SECOND);
    assert_eq!(simulation.demoted(), "");
}

#[test]
fn a_later_reactivation_or_change_of_credentials_ends_a_suspension() {
    for end in [DemotionEnd::Reactivated, DemotionEnd::AccountChanged] {
        let lift = |input: &mut DecisionInput| {
            let time =
                if end == DemotionEnd::Reactivated { &mut input.reactivated_at } else { &mut input.account_changed_at };
            *time = Some(input.now);
        };
        let mut simulation = Simulation::new();
        simulation.input.suspended_at = Some(simulation.input.now - SECOND);
        lift(&mut simulation.input);
        simulation.wait(SECOND);
        assert_eq!(simulation.demoted(), "", "{end:?} before the first decision");

        simulation.input.suspended_at = Some(simulation.input.now);
        simulation.play("3*ip@a");
        assert_eq!(simulation.demoted(), "all emails: ACCOUNT");
        lift(&mut simulation.input);
        simulation.wait(SECOND);
        assert_eq!((simulation.demoted().as_str(), simulation.ends()), ("", vec![end]));
    }
}

#[test]
fn a_silent_trial_ends_the_suspension_of_a_provider_that_reports_no_deliveries() {
    let mut never_has = Simulation::without_events(true);
    never_has.input.suspended_at = Some(never_has.input.now);
    never_has.wait(SECOND);
    never_has.trial("silent@a");
    never_has.wait(MAX_EVIDENCE_AGE);
    assert_eq!(never_has.demoted(), "all emails: ACCOUNT");
    never_has.trial("silent@a");
    assert_eq!(never_has.ends(), [DemotionEnd::Recovered]);

    let mut cannot = Simulation::new();
    cannot.input.suspended_at = Some(cannot.input.now);
    cannot.wait(SECOND);
    cannot.input.settings.can_report_deliveries = false;
    cannot.trial("silent@a");
    assert_eq!(cannot.ends(), [DemotionEnd::Recovered]);
}

#[test]
fn an_operator_ends_demotions_and_discards_their_evidence() {
    let mut simulation = Simulation::new();
    simulation.play(&format!("3*ip@a {SILENCE}"));
    simulation.input.reenabled_at = Some(simulation.input.now);
    simulation.wait(SECOND);
    assert_eq!(simulation.ends(), [DemotionEnd::Reenabled; 2]);
    simulation.play("2*ip@a wait");
    assert_eq!(simulation.demoted(), "");
    simulation.play("ip@a");
    assert_eq!(simulation.last.demotions[0].since, simulation.sent[8].email.accepted_at);
}

#[test]
fn a_slow_after_of_zero_ends_demotions_and_begins_none() {
    let mut simulation = Simulation::new();
    simulation.play("3*ip@a");
    simulation.input.settings.slow_after = Duration::ZERO;
    simulation.wait(SECOND);
    assert_eq!(simulation.ends(), [DemotionEnd::TurnedOff]);
    simulation.play("20*ip@?");
    assert_eq!(simulation.demoted(), "");
}

#[test]
fn demotions_and_windows_are_limited() {
    let mut simulation = Simulation::new();
    for domain in 0..110 {
        simulation.play(&format!("3*ip@d{domain}+40*ok@?"));
    }
    assert_eq!(simulation.last.demotions.len(), 100);
    simulation.play("3*ip@gmail.com");
    assert!(simulation.demoted().ends_with("emails to gmail.com: IP"), "small domains have their own room");
    simulation.play("300*ip@?+300*ip@?");
    assert_eq!((simulation.demoted().as_str(), simulation.last.state.windows.len()), ("all emails: IP", 200));
    assert_eq!(simulation.last.state.history.recipients.len(), 200);
}
