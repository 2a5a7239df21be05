//! A process adds a check to its own `Evidence`, and `save_check.sql` adds it to the stored one. Both must agree.

use std::{mem, time::Duration};

use postrider_email::delivery::{
    Check, CheckStep, DomainCoverage, HealthCause, ProviderName, ProviderSignal, SenderDomains, StepResult,
    ValidatedSenders,
};
use postrider_shared_health::{Evidence, FinishedCheck};
use postrider_test_support::postgres::Database;
use time::{OffsetDateTime, macros::datetime};

const START: OffsetDateTime = datetime!(2030-01-01 12:00 UTC);

/// A late check began before the others, and has ended after them.
const KINDS: [&str; 11] = [
    "passed",
    "first",
    "late pass",
    "refused",
    "late refusal",
    "slow",
    "sandbox",
    "inconclusive",
    "forbidden",
    "no credits",
    "lacking",
];

fn check(kind: &str) -> Check {
    let (step, result, cause) = match kind {
        "passed" | "first" | "late pass" | "lacking" => ("login", StepResult::Passed, None),
        "refused" | "late refusal" => ("login", StepResult::Failed, Some("the account's key (or token) is refused")),
        "slow" => ("connection", StepResult::Failed, None),
        "sandbox" => ("login", StepResult::Failed, Some("account is a sandbox")),
        "no credits" => ("login", StepResult::Failed, Some("quota used up")),
        _ => ("login", StepResult::Inconclusive, None),
    };
    Check {
        steps: vec![CheckStep::new(step, result, "the provider's\0reply")],
        signal: ProviderSignal::Neutral,
        cause: cause.map(HealthCause::new),
        backoff: (kind == "forbidden").then_some(Duration::from_secs(3_600)),
        domains: SenderDomains {
            lacking: Vec::from_iter((kind == "lacking").then(|| "shop.example".to_owned())),
            senders: matches!(kind, "lacking" | "no credits").then(|| ValidatedSenders(vec![format!("*@{kind}")])),
            usable: vec![kind.to_owned()],
            coverage: if matches!(kind, "lacking" | "no credits") { DomainCoverage::All } else { DomainCoverage::Some },
            ..SenderDomains::default()
        },
        accepts_anyway: matches!(kind, "sandbox" | "no credits"),
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn any_three_checks_leave_the_same_evidence_in_memory_and_in_the_database() {
    let database = Database::new().await;
    let checks = &database.store.checks;
    // Each series of checks is a provider. It continues a copy of a shorter series, so no check is saved twice.
    let copy = "insert into provider_check
        select longer.*
        from provider_check as known, unnest($1::text[]) as kind,
            jsonb_populate_record(known, jsonb_build_object('provider', known.provider || ', ' || kind)) as longer
        where known.provider = any ($2::text[])";
    let mut series = vec![("no check".to_owned(), Evidence::default())];
    for minutes in 1..=3 {
        let shorter = Vec::from_iter(series.iter().map(|(name, _)| name.clone()));
        sqlx::query(copy).bind(KINDS.to_vec()).bind(shorter).execute(&database.sql).await.unwrap();
        for (earlier, evidence) in mem::take(&mut series) {
            for kind in KINDS {
                let finished = FinishedCheck {
                    check: &check(kind),
                    began_at: START + time::Duration::minutes(if kind.starts_with("late") { 0 } else { minutes }),
                    duration: Duration::from_secs(if matches!(kind, "slow" | "inconclusive") { 15 } else { 0 }),
                    is_first: matches!(kind, "first" | "refused"),
                };
                let name = format!("{earlier}, {kind}");
                let mut local = evidence.clone();
                local.record_check(finished);
                checks.save_check(&ProviderName::new(&name), finished).await.unwrap();
                series.push((name, local));
            }
        }
        let names = Vec::from_iter(series.iter().map(|(name, _)| name.as_str()));
        let stored = checks.records(&names).await.unwrap();
        for (name, local) in &series {
            assert!(stored[name.as_str()].evidence == *local, "the evidence differs after: {name}");
        }
    }
}

#[tokio::test]
async fn the_cause_of_a_check_is_stored_as_the_text_that_earlier_versions_read_and_write() {
    let database = Database::new().await;
    for (kind, text) in
        [("sandbox", "login (account is a sandbox)"), ("slow", "connection"), ("passed", ""), ("inconclusive", "")]
    {
        let finished = FinishedCheck { check: &check(kind), began_at: START, duration: Duration::ZERO, is_first: true };
        database.store.checks.save_check(&ProviderName::new("main"), finished).await.unwrap();
        assert_eq!(database.scalar::<String>("select cause from provider_check").await, text);
    }
}

#[tokio::test]
async fn another_finding_is_not_stored_as_a_sandbox() {
    let database = Database::new().await;
    let checks = &database.store.checks;
    let finished =
        FinishedCheck { check: &check("no credits"), began_at: START, duration: Duration::ZERO, is_first: true };
    checks.save_check(&ProviderName::new("main"), finished).await.unwrap();
    assert_eq!(database.count("provider_check where sandbox_at is not null").await, 0);
    assert!(checks.records(&["main"]).await.unwrap()["main"].evidence.finding_for_all().is_some());
}
