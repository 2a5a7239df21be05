//! The rules of [`next_step`], by example.

use postrider_email::{
    delivery::{Outcome, OutcomeScope, Verdict},
    message::RecipientIndex,
};
use time::OffsetDateTime;

use super::*;
use crate::order::sort;

/// Each row has a chain in its configured order, the email, and the next step. The providers are `a` and `b`.
/// [`provider`] and [`step`] explain the words. A round may last 900 s, and `events.slow_after` is 300 s.
#[rustfmt::skip]
const EXAMPLES: &[(&[&str], &str, &str)] = &[
    // The first provider that takes the email gets it.
    (&["works", "works"],                   "",          "try a"),
    (&["incapable", "works"],               "",          "skip a: never"),
    (&["failing open", "works"],            "",          "skip a: circuit is open"),
    (&["failed", "works"],                  "",          "try b"),
    (&["works", "works"],                   "late",      "no time for a"),
    // A failing provider is asked last, but it is asked.
    (&["failing", "works"],                 "",          "try b"),
    (&["failing", "failed"],                "",          "try a"),
    (&["failing", "failing"],               "",          "try a"),
    // Among providers of equal rank, one that needs a repair is asked last.
    (&["repairs", "works"],                 "",          "try b"),
    (&["repairs", "failed"],                "",          "try a"),
    (&["failing", "repairs"],               "",          "try b"),
    (&["repairs first", "works"],           "",          "try a"),
    // Providers that may have sent the email take turns, unless one is suspended.
    (&["repairs copied", "copied"],         "",          "try a"),
    (&["slow waited copied", "copied"],     "",          "try a"),
    (&["slow waited copied", "works"],      "",          "try b, queue 0 s, in a diversion slot"),
    (&["suspended copied", "copied"],       "",          "try b, in a diversion slot"),
    // An email that has just failed there lets other emails probe the provider.
    (&["yields", "works"],                  "",          "skip a: being probed"),
    // Earlier rounds count for more than the rank.
    (&["works", "failing first"],           "",          "try b"),
    (&["last", "failing"],                  "",          "try b"),
    // With `when_busy = "next"`, the email takes the next provider, or else the first that becomes free.
    (&["overflows", "works"],               "",          "try a, queue 0 s"),
    (&["overflows busy", "works"],          "",          "try b or a"),
    (&["overflows busy", "overflows busy"], "",          "try a or b"),
    (&["overflows slotless", "works"],      "",          "skip a: full"),
    (&["overflows first", "works"],         "",          "try a"),
    // An urgent email leaves a rate limit only for a provider that works.
    (&["limited", "works"],                 "",          "try a, queue 3 s"),
    (&["limited", "failing"],               "",          "try a"),
    (&["limited", "incapable"],             "",          "try a"),
    (&["limited first", "works"],           "",          "try a"),
    (&["limited busy", "limited busy"],     "",          "try a or b"),
    // A blocked provider gets the email only if no better one is worth waiting for.
    (&["blocked", "works"],                 "",          "try b, queue 120 s, in a diversion slot"),
    (&["blocked", "no-diversion-slot"],     "",          "skip b: full"),
    (&["blocked", "busy"],                  "",          "try b, queue 120 s, in a diversion slot"),
    (&["blocked", "open over"],             "",          "skip a: withheld"),
    (&["blocked withheld", "open over"],    "",          "blocked by b and a, look again in 10 s"),
    (&["blocked waited", "open over"],      "",          "try a"),
    (&["blocked", "off over"],              "",          "try a"),
    (&["blocked", "declined"],              "",          "try a"),
    (&["blocked", "slow"],                  "",          "try b, queue 120 s, in a diversion slot"),
    // A suspended provider gets only trials. An email that reaches it becomes one only if it has no other way out.
    (&["suspended"],                        "",          "skip a: withheld"),
    (&["suspended first", "works"],         "",          "try b, in a diversion slot"),
    (&["suspended due", "failed"],          "",          "skip a: withheld"),
    (&["suspended due", "off over"],        "",          "claim the trial of a"),
    (&["works", "suspended claimed"],       "",          "try b"),
    // The round is over. The email is blocked only if no provider is available and it is not itself at fault.
    (&["failed", "failed"],                 "",          "wait"),
    (&["failed", "open over"],              "",          "wait, look again in 10 s"),
    (&["failed open", "off over"],          "",          "blocked by a and b, look again in 10 s"),
    (&["incapable over", "open over"],      "",          "blocked by b, look again in 10 s"),
    (&["lost", "works"],                    "held back", "wait, look again in 0 s, another is available"),
];

#[test]
fn each_example_has_its_next_step() {
    for (chain, email, expected) in EXAMPLES {
        assert_eq!(step(chain, email), *expected, "{chain:?} {email}");
    }
}

#[test]
fn a_code_is_cut_only_for_a_backup_that_works_and_is_not_slow() {
    for (chain, email, expected) in [
        (["works", "works"], "code", Some(8)),
        (["works", "busy"], "code", Some(8)),
        (["works", "lagged"], "code", Some(8)),
        (["lagged", "works"], "code", Some(15)),
        (["works", "works"], "urgent", None),
        (["works", "works"], "code with a lost reply", None),
        (["works", "lagging"], "code", None),
        (["works", "failing"], "code", None),
        (["works", "failed"], "code", None),
        (["works", "open"], "code", None),
        (["works", "blocked waited"], "code", None),
        (["works", "incapable"], "code", None),
        (["works", "slotless"], "code", None),
    ] {
        let (now, mut attempts) = (Instant::now(), Vec::new());
        let candidates = [0, 1].map(|index| provider(index, chain[index], now, &mut attempts));
        let situation = RoundSituation {
            attempts: &attempts,
            prefers_duplicate_to_delay: email != "code with a lost reply",
            is_code: email != "urgent",
            ..RoundSituation::outside_round(seconds(300), now)
        };
        assert_eq!(cut_after(&candidates, 0, &situation), expected.map(seconds), "{chain:?} {email}");
    }
}

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

/// The provider that these words describe. Adds its attempt of this round, if it had one.
fn provider(position: usize, words: &str, now: Instant, attempts: &mut Vec<Attempt>) -> Candidate {
    let has = |word: &str| words.split(' ').any(|other| other == word);
    let name = ProviderName::new(["a", "b"][position]);
    let outcomes = [
        ("failed", OutcomeClass::Unavailable, ProviderSignal::Failing { retry_after: None }),
        ("lost", OutcomeClass::OutcomeUnknown, ProviderSignal::Failing { retry_after: None }),
        ("declined", OutcomeClass::Declined, ProviderSignal::Neutral),
    ];
    let outcome = outcomes.into_iter().find(|(word, ..)| has(word));
    attempts.extend(outcome.map(|(_, class, signal)| Attempt {
        provider: Some(name.clone()),
        started_at: OffsetDateTime::UNIX_EPOCH,
        duration: Duration::ZERO,
        recognizes_key_for: None,
        outcome: Outcome::uniform(&[RecipientIndex(0)], &Verdict::new(class, OutcomeScope::Provider, "", ""), signal),
        skipped: Vec::new(),
    }));
    let ranks = [
        ("failing", Rank::Failing),
        ("slow", Rank::Demoted(DemotionStrength::Slow)),
        ("blocked", Rank::Demoted(DemotionStrength::Blocked)),
        ("suspended", Rank::Demoted(DemotionStrength::Suspended)),
    ];
    let reasons = [
        ("open", Unavailable::ends_at(now + seconds(10), UnavailableReason::CircuitOpen)),
        ("off", Unavailable::recheck_at(now + seconds(30), UnavailableReason::TurnedOff)),
    ];
    let turn = pick(words, [("busy", Turn::Busy), ("withheld", Turn::Withheld), ("over", Turn::Over)]);
    let email = EmailConstraints {
        incapable: has("incapable").then(String::new),
        needs_repair: has("repairs").then_some(MissingCapability::InlineImages),
        preference: pick(words, [("first", Preference::First), ("last", Preference::Last)]).unwrap_or_default(),
        has_possible_copy: has("copied"),
        busy_wait_end: has("limited").then_some(now + seconds(3)),
        wait_end: (has("blocked") || has("slow")).then_some(if has("waited") { now } else { now + seconds(120) }),
    };
    let provider = ProviderSnapshot {
        availability: Availability { unavailable: pick(words, reasons), rank: pick(words, ranks).unwrap_or_default() },
        overflows: has("overflows"),
        has_slots: !has("slotless"),
        has_diversion_slot: !has("no-diversion-slot"),
        down_for: Duration::ZERO,
        failing_for: Duration::ZERO,
        is_down: has("open"),
        yields_until: has("yields").then_some(now + seconds(1)),
        is_prompt: !has("lagging"),
        was_last_call_slow: has("lagging") || has("lagged"),
    };
    let round = Progress {
        turn: turn.unwrap_or(if outcome.is_some() { Turn::Over } else { Turn::Open }),
        trial: pick(words, [("due", Trial::Due), ("claimed", Trial::Claimed)]).unwrap_or(Trial::No),
    };
    Candidate { name, position, email, provider, round }
}

/// The value of the first choice whose word is among these words.
fn pick<T>(words: &str, choices: impl IntoIterator<Item = (&'static str, T)>) -> Option<T> {
    choices.into_iter().find(|(word, _)| words.split(' ').any(|other| other == *word)).map(|(_, value)| value)
}

/// The next step as text. A `late` email has passed its round's deadline. One that is `held back` may go to no other
/// provider in this round. The time in the queue is named only if it ends before the round does.
fn step(chain: &[&str], email: &str) -> String {
    let (now, mut attempts) = (Instant::now(), Vec::new());
    let described = chain.iter().enumerate();
    let mut candidates: Vec<_> = described.map(|(index, words)| provider(index, words, now, &mut attempts)).collect();
    sort(&mut candidates);
    let situation = RoundSituation {
        attempts: &attempts,
        may_continue: email != "held back",
        prefers_duplicate_to_delay: false,
        is_code: false,
        expires_in: None,
        slow_after: seconds(300),
        deadline: if email == "late" { now } else { now + seconds(900) },
        now,
    };
    let name = |index: usize| candidates[index].name.as_str();
    let parts = match next_step(&candidates, &situation) {
        Step::Try(Queue { providers, until, needs_diversion_slot, .. }) => vec![
            Some(format!("try {}", Vec::from_iter(providers.iter().map(|(index, _)| name(*index))).join(" or "))),
            (until < situation.deadline).then(|| format!("queue {} s", (until - now).as_secs())),
            needs_diversion_slot.then(|| "in a diversion slot".to_owned()),
        ],
        Step::Wait(Wait { ready_at, has_other_provider, blocked_by }) => {
            let names = Vec::from_iter(blocked_by.into_iter().map(name)).join(" and ");
            vec![
                Some(if names.is_empty() { "wait".to_owned() } else { format!("blocked by {names}") }),
                ready_at.map(|at| format!("look again in {} s", (at - now).as_secs())),
                has_other_provider.then(|| "another is available".to_owned()),
            ]
        }
        Step::ClaimTrial(index) => return format!("claim the trial of {}", name(index)),
        Step::OutOfTime(index) => return format!("no time for {}", name(index)),
        Step::Skip(index, Answer::Never(_)) => return format!("skip {}: never", name(index)),
        Step::Skip(index, Answer::Unavailable(why)) => return format!("skip {}: {}", name(index), why.reason),
        Step::Skip(index, answer) => return format!("skip {}: {answer:?}", name(index)).to_lowercase(),
    };
    Vec::from_iter(parts.into_iter().flatten()).join(", ")
}

#[test]
fn a_code_with_a_backup_does_not_wait_for_a_retry_after() {
    let verdict = Verdict::new(OutcomeClass::Throttled, OutcomeScope::Provider, "429", "");
    let signal = ProviderSignal::Cooldown { retry_after: Some(Duration::from_secs(2)) };
    let attempt = Attempt {
        provider: None,
        started_at: OffsetDateTime::UNIX_EPOCH,
        duration: Duration::ZERO,
        outcome: Outcome::uniform(&[RecipientIndex(0)], &verdict, signal),
        skipped: Vec::new(),
        recognizes_key_for: None,
    };
    for (may_be_cut, turn) in [(false, Turn::Open), (true, Turn::Busy)] {
        assert_eq!(
            turn_after(&attempt, AttemptFacts { earlier: 0, is_throttled: true, waits: false, may_be_cut }),
            turn
        );
    }
}
