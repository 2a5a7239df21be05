//! Tests which notices the ledger (the record of which problems were seen and reported) produces as problems come and
//! go. Most tests poll every 30 seconds.

use std::{ops::Range, time::Duration};

use postrider_monitoring::problem::{AffectedMessages, Problem, ProblemCode, ProblemSubject, Severity};
use time::{OffsetDateTime, macros::datetime};

use super::{
    ledger::{Ledger, Observation},
    timing::Timing,
};
use crate::notice::{Channel, Notice};

const START: OffsetDateTime = datetime!(2026-12-01 12:00 UTC);
const TIMING: Timing = Timing { confirm_after: Duration::from_mins(5) };
const DAY: u64 = 24 * 60;

/// A problem and the minutes in which it is present. A lowercase letter is a warning, and its capital is the same
/// problem as a critical one. During `?` the list of problems cannot be read, and during `!` notices by email fail. `N`
/// is the problem that nothing is sent. It supersedes the other letters: while it is listed, their absence does not
/// mean that they have ended. `r` is the count of refused emails. `l` is a delayed lane, which `a` implies.
type Span = (char, Range<u64>);

fn problem(letter: char) -> Problem {
    let severity = if letter.is_uppercase() { Severity::Critical } else { Severity::Warning };
    let code = match letter {
        'N' => ProblemCode::NothingSent,
        'r' => ProblemCode::RecentRefusals,
        'l' => ProblemCode::LaneDelayed,
        _ => ProblemCode::ProviderFailing,
    };
    Problem {
        subject: ProblemSubject::provider(&letter.to_lowercase().to_string()),
        reply: "550 ada@example.com".to_owned(),
        ..Problem::new(code, severity, letter, "Look.")
    }
}

/// Formats a notice as, for example, `+a =b -c`: problem `a` has begun, `b` still lasts, and `c` has ended.
fn describe(notice: &Notice) -> String {
    let mut words = Vec::new();
    for (sign, problems) in [('+', &notice.begun), ('=', &notice.lasting), ('-', &notice.ended)] {
        words.extend(problems.iter().map(|problem| format!("{sign}{}", problem.summary)));
    }
    words.join(" ")
}

/// Simulates the polls, and returns each notice on `channel` with its minute, followed by `!` if sending failed. The
/// ledger is written as JSON and read back after each poll, as if another process took over.
fn play(spans: &[Span], channel: Channel) -> Vec<String> {
    let (mut ledger, mut notices) = (Ledger::default(), Vec::new());
    let minutes = spans.iter().map(|(_, span)| span.end).max().unwrap() + 90;
    for poll in 0..2 * minutes {
        let now = START + Duration::from_secs(30 * poll);
        let active: Vec<char> =
            spans.iter().filter(|(_, span)| span.contains(&(poll / 2))).map(|(letter, _)| *letter).collect();
        let is_complete = !active.contains(&'?');
        let problems = active.iter().copied().filter(|letter| letter.is_alphabetic() && is_complete).map(problem);
        let cause = active.iter().find(|letter| letter.eq_ignore_ascii_case(&'a')).map(|&letter| problem(letter).key());
        let problems = problems.map(|one| Problem { counted_by: cause.clone().filter(|_| one.summary == "l"), ..one });
        let observation = Observation { problems: problems.collect(), is_complete };
        ledger.observe(&observation, &Channel::ALL, TIMING, now);
        for polled_channel in Channel::ALL {
            let Some(notice) = ledger.due_notice(polled_channel, &observation.problems, now) else { continue };
            let fails = polled_channel == Channel::Email && active.contains(&'!');
            if fails {
                ledger.record_failure(polled_channel, TIMING, now);
            } else {
                ledger.record_sent(polled_channel, &notice, now);
            }
            if polled_channel == channel {
                let minute = (now - START).as_seconds_f64() / 60.0;
                notices.push(format!("{minute} {}{}", describe(&notice), if fails { "!" } else { "" }));
            }
        }
        let json = serde_json::to_string(&ledger).unwrap();
        assert!(!json.contains("ada@"), "{json}");
        ledger = serde_json::from_str(&json).unwrap();
    }
    notices
}

#[test]
fn a_problem_is_reported_when_it_has_lasted_each_day_and_when_it_is_over() {
    let cases: [(&str, &[Span], &[&str]); 18] = [
        ("part of an outage", &[('N', 0..20), ('A', 5..40)], &["1 +N", "25 +A -N", "45 -A"]),
        ("a warning", &[('a', 0..20)], &["5 +a", "25 -a"]),
        ("a critical one", &[('A', 0..20)], &["1 +A", "25 -A"]),
        ("brief ones", &[('a', 0..5), ('B', 10..11), ('a', 20..25)], &[]),
        ("for days", &[('a', 0..2 * DAY + 10)], &["5 +a", "1445 =a", "2885 =a", "2895 -a"]),
        ("one reminder", &[('a', 0..1600), ('b', 60..1600)], &["5 +a", "65 +b", "1445 =a =b", "1605 -a -b"]),
        ("together", &[('a', 0..20), ('b', 1..21)], &["5 +a +b", "25 -a -b"]),
        ("with a critical one", &[('a', 0..20), ('B', 0..20)], &["1 +a +B", "25 -a -B"]),
        ("apart", &[('a', 0..20), ('b', 3..30)], &["5 +a", "8 +b", "25 -a", "35 -b"]),
        ("a brief one beside", &[('a', 0..20), ('b', 4..7)], &["5 +a", "25 -a"]),
        ("becomes critical", &[('a', 0..10), ('A', 10..20)], &["5 +a", "11 +A", "25 -A"]),
        ("critical twice", &[('A', 0..10), ('a', 10..20), ('A', 20..30)], &["1 +A", "35 -A"]),
        ("a short gap", &[('a', 0..10), ('a', 14..20)], &["5 +a", "25 -a"]),
        ("an unread list", &[('a', 0..60), ('?', 10..50)], &["5 +a", "65 -a"]),
        ("superseded", &[('a', 0..10), ('N', 10..40)], &["5 +a", "11 +N", "45 -N -a"]),
        ("superseded for a time", &[('a', 0..10), ('N', 10..40), ('a', 40..60)], &["5 +a", "11 +N", "45 -N", "65 -a"]),
        ("superseded before it is reported", &[('a', 0..1), ('N', 1..40)], &["2 +N", "45 -N"]),
        ("again much later", &[('A', 0..10), ('A', 100..110)], &["1 +A", "15 -A", "101 +A", "115 -A"]),
    ];
    for (name, spans, expected) in cases {
        assert_eq!(play(spans, Channel::Webhook), expected, "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn a_problem_that_comes_and_goes_all_day_gives_few_notices() {
    for (letter, present, absent, expected) in [('a', 2, 2, 2), ('A', 2, 2, 2), ('A', 10, 10, 4), ('A', 5, 45, 6)] {
        let starts = (0..DAY - 100).step_by(present + absent);
        let spans: Vec<Span> = starts.map(|start| (letter, start..start + present as u64)).collect();
        let notices = play(&spans, Channel::Webhook);
        assert_eq!(notices.len(), expected, "{present} and {absent} minutes: {notices:?}");
    }
}

#[test]
fn an_implied_problem_causes_no_notice_while_its_cause_is_reported() {
    let cases: [(&str, &[Span], &[&str]); 6] = [
        ("later", &[('a', 0..30), ('l', 5..30)], &["5 +a", "35 -a"]),
        ("it ends first", &[('A', 0..30), ('l', 5..15)], &["1 +A", "35 -A"]),
        ("together", &[('a', 0..30), ('l', 0..30)], &["5 +a +l", "35 -l -a"]),
        ("beside other news", &[('a', 0..30), ('l', 5..30), ('B', 15..30)], &["5 +a", "16 +B", "35 -a -B"]),
        ("it outlasts its cause", &[('a', 0..30), ('l', 5..60)], &["5 +a", "35 +l -a", "65 -l"]),
        ("its cause is missed once", &[('a', 0..15), ('a', 16..30), ('l', 5..30)], &["5 +a", "35 -a"]),
    ];
    for (name, spans, expected) in cases {
        assert_eq!(play(spans, Channel::Webhook), expected, "{name}");
    }
}

#[test]
fn a_channel_that_fails_is_retried_with_backoff_and_does_not_affect_the_other() {
    let spans = [('A', 0..20), ('!', 0..4)];
    assert_eq!(play(&spans, Channel::Email), ["1 +A!", "1.5 +A!", "2 +A!", "3 +A!", "5 +A", "25 -A"]);
    assert_eq!(play(&spans, Channel::Webhook), ["1 +A", "25 -A"]);
}

#[test]
fn a_problem_that_could_not_be_reported_while_it_lasted_is_reported_as_over() {
    let mut notices = play(&[('A', 0..600), ('!', 0..600)], Channel::Email);
    notices.retain(|notice| !notice.ends_with('!'));
    assert_eq!(notices, ["605 -A"]);
}

#[test]
fn a_time_without_polls_does_not_confirm_a_warning() {
    let mut ledger = Ledger::default();
    let observation = Observation { problems: vec![problem('a')], is_complete: true };
    let later = START + Duration::from_hours(1);
    for now in [START, later] {
        ledger.observe(&observation, &Channel::ALL, TIMING, now);
    }
    assert_eq!(ledger.due_notice(Channel::Email, &observation.problems, later), None);
}

#[test]
fn a_problem_of_a_newer_version_is_kept_and_not_ended() {
    let stored = r#"{"later": 1, "open": {"LATER": {"description": {"code": "LATER"}, "is_confirmed": true}}}"#;
    let mut ledger: Ledger = serde_json::from_str(stored).unwrap();
    let observation = Observation { problems: Vec::new(), is_complete: true };
    for minute in 0..60 {
        ledger.observe(&observation, &Channel::ALL, TIMING, OffsetDateTime::UNIX_EPOCH + Duration::from_mins(minute));
    }
    assert_eq!(serde_json::to_value(&ledger).unwrap()["open"]["LATER"]["is_confirmed"], true);
}

/// Lists each problem for a minute, and returns the minutes in which a notice is sent. The ledger loses
/// the fields in `dropped` after each poll.
fn notice_minutes(problems: impl IntoIterator<Item = Problem>, dropped: &[&str]) -> Vec<u64> {
    let (mut ledger, mut minutes) = (Ledger::default(), Vec::new());
    let timing = Timing { confirm_after: Duration::from_mins(3) };
    for (minute, problem) in (0..).zip(problems) {
        let observation = Observation { problems: vec![problem], is_complete: true };
        for second in (0..60).step_by(15) {
            let now = START + Duration::from_secs(60 * minute + second);
            ledger.observe(&observation, &[Channel::Webhook], timing, now);
            if let Some(notice) = ledger.due_notice(Channel::Webhook, &observation.problems, now) {
                ledger.record_sent(Channel::Webhook, &notice, now);
                minutes.push(minute);
            }
            let json = serde_json::to_string(&ledger).unwrap();
            let json = dropped.iter().fold(json, |json, field| json.replace(field, "unknown"));
            ledger = serde_json::from_str(&json).unwrap();
        }
    }
    minutes
}

#[test]
fn failed_emails_are_reported_again_when_they_have_become_several_times_as_many() {
    let failed = |&count: &u64| Problem {
        messages: Some(AffectedMessages { count, ..AffectedMessages::default() }),
        ..Problem::new(ProblemCode::MessagesFailed, Severity::Warning, "Some failed", "Look.")
    };
    let cases: [(&str, &[u64], &[u64]); 5] = [
        ("a few more", &[1, 1, 1, 1, 2, 5, 10, 10], &[3]),
        ("many more", &[1, 1, 1, 1, 1, 1, 1, 61, 62, 99, 200, 243, 244], &[3, 7, 12]),
        ("a burst", &[1, 1, 1, 1, 20, 200, 2000, 2000], &[3, 6]),
        ("twice as many", &[50, 50, 50, 50, 100, 100, 100, 100], &[3]),
        ("after most were dealt with", &[50, 50, 50, 50, 1, 1, 1, 50], &[3, 7]),
    ];
    for (name, counts, expected) in cases {
        assert_eq!(notice_minutes(counts.iter().map(failed), &[]), expected, "{name}");
    }
    assert_eq!(notice_minutes([50; 9].iter().map(failed), &["count"]), [3], "a stored entry may lack the count");
}

#[test]
fn a_critical_demotion_and_an_outage_that_spreads_are_not_confirmed_twice() {
    let notice_after = |problems: &[Problem]| {
        let (mut ledger, mut notice) = (Ledger::default(), None);
        for (poll, problem) in (0..).zip(problems) {
            let now = START + TIMING.poll_interval() * poll;
            let observation = Observation { problems: vec![problem.clone()], is_complete: true };
            ledger.observe(&observation, &Channel::ALL, TIMING, now);
            notice = ledger.due_notice(Channel::Email, &observation.problems, now);
        }
        notice.map(|notice| describe(&notice))
    };
    let demoted = |severity| Problem::new(ProblemCode::ProviderDemoted, severity, "D", "Look.");
    assert_eq!(notice_after(&[demoted(Severity::Warning)]), None);
    assert_eq!(notice_after(&[demoted(Severity::Warning), demoted(Severity::Critical)]).unwrap(), "+D");

    let all = Problem::new(ProblemCode::NothingSent, Severity::Critical, "N", "Look.");
    let one = Problem { subject: ProblemSubject::from_fields([("chain", "a")]), ..all.clone() };
    assert_eq!(notice_after(&[vec![one; 4], vec![all; 2]].concat()).unwrap(), "+N");
}

#[test]
fn refused_emails_cause_one_notice_a_day_and_none_when_they_end() {
    let spans = [('r', 0..20), ('r', 200..300), ('r', 600..DAY + 60), ('r', 3 * DAY..3 * DAY + 10)];
    assert_eq!(play(&spans, Channel::Email), ["5 +r", "1445 =r", "4325 +r"]);
}
