//! The words for common incidents, made from facts. `tests/golden/incidents` has a file for each.

use std::{
    collections::{BTreeMap, HashMap},
    env, fs,
    path::{Path, PathBuf},
};

use postrider_config::LimitPeriod;
use postrider_email::{
    delivery::{
        EventCause, HealthCause, OutcomeClass, OutcomeScope, ProviderName, Refusal, Skip, SkipEnd, SkipReason, Status,
    },
    message::{ClientId, EmailAddress, MessageId, Priority},
};
use postrider_monitoring::problem::{ProblemCode, Span};
use postrider_shared_health::{
    Demotion, DemotionReason, DemotionScope, Evidence, Failure, FailureKind, HashedSender, LimitUsage, Observations,
    OpenCircuit, ProviderMode, ProviderStatus, SharedHealth, UnavailableReason,
    registry::{Assessed, ProviderRegistry},
};
use postrider_store::{
    AttemptCounts, Backlog, Dispatchers, HistoryEntry, HistoryKind, Lane, LaneBacklog, LaneDue, LaneId, MessageStatus,
    OldestWaiting, ProviderRecord, ProviderTimes, Statistics, WaitingSender,
};
use time::macros::datetime;

use super::{facts::WaitingEmails, *};
use crate::{
    notice::{
        Notice,
        wording::{Installation, email_text},
    },
    providers::ProviderSummary,
    status::{Banner, ProviderAnswers, pending_reason},
};

const NOW: OffsetDateTime = datetime!(2026-12-01 12:00 UTC);
const START: OffsetDateTime = datetime!(2026-12-01 11:52 UTC);
const SOON: OffsetDateTime = datetime!(2026-12-01 12:00:30 UTC);

/// The most words in the title, the effect and the action of a card.
const MAX_WORDS: usize = 45;

/// A card must not have a run of this many words twice.
const CLAUSE_WORDS: usize = 4;

/// What is known of one provider.
struct Provider {
    status: ProviderStatus,
    seen: Observations,
    limits: Vec<LimitUsage>,
    reply: &'static str,
    /// Why it does not take the waiting emails, although it takes others.
    refusal: Option<Refusal>,
}

impl Provider {
    fn working(name: &str) -> Self {
        let status = ProviderStatus {
            provider: ProviderName::new(name),
            kind: if name == "main" { "postmark" } else { "smtp" }.into(),
            mode: ProviderMode::On,
            known: SharedHealth::default(),
            demotions: Vec::new(),
            version: 1,
            reenabled_at_version: 0,
        };
        let seen = Observations { accepted_at: Some(NOW), ..Observations::default() };
        Self { status, seen, limits: Vec::new(), reply: "", refusal: None }
    }

    fn failed(mut self, kind: FailureKind, cause: HealthCause, reply: &'static str) -> Self {
        self.seen.accepted_at = Some(START - time::Duration::MINUTE);
        self.seen.failing_since = Some(START);
        self.seen.failed_email = Some((kind, Failure { cause: Some(cause), ..Failure::new(NOW, false) }));
        Self { reply, ..self }
    }

    fn down(mut self, code: &str, reply: &'static str) -> Self {
        let cause = HealthCause::from_code(code).unwrap();
        self.status.known.circuit = Some(OpenCircuit { until: SOON, reopened: 3 });
        self.status.known.causes.insert(UnavailableReason::CircuitOpen, cause.clone());
        self.failed(FailureKind::Outage, cause, reply)
    }

    fn misconfigured(mut self, kind: FailureKind, cause: HealthCause, reply: &'static str) -> Self {
        self.status.known.misconfigured_until = Some(SOON);
        self.status.known.causes.insert(UnavailableReason::Misconfigured, cause.clone());
        self.failed(kind, cause, reply)
    }

    fn refusing_billing(mut self) -> Self {
        self.status.known.domains.insert("shop.example".into(), SOON);
        self.refusal = Some(Refusal::Sender);
        let reply = "550 5.7.1 login@relay.example may not send as <billing@shop.example>";
        let mut provider = self.failed(FailureKind::Refusal, HealthCause::SENDER_NOT_VERIFIED, reply);
        provider.seen.accepted_at = Some(NOW);
        let sender = HashedSender::new(&EmailAddress::parse("billing@shop.example").unwrap());
        provider.seen.refused_senders.insert(sender.hash, NOW);
        provider
    }

    fn at_daily_limit(mut self, recipients: u64) -> Self {
        let resets_at = datetime!(2026-12-02 00:00 UTC);
        self.limits = vec![LimitUsage { period: LimitPeriod::Day, limit: 1000, recipients, resets_at }];
        self
    }

    fn off(mut self) -> Self {
        self.status.mode = ProviderMode::Off;
        self
    }

    fn blocked_at(mut self, domain: &str) -> Self {
        let scope = DemotionScope { recipient_domain: Some(domain.into()), sender_domain: None };
        let demotion = Demotion::new(scope, DemotionReason::Cause(EventCause::Ip), START, Duration::from_mins(10));
        self.status.demotions.push(Demotion { affected: 8, examined: 10, is_confirmed: true, ..demotion });
        self
    }

    fn summary(&self) -> ProviderSummary {
        let record =
            ProviderRecord { evidence: self.seen.clone().into(), limits: self.limits.clone(), ..Default::default() };
        let mut provider = ProviderSummary::new(&self.status, record, NOW);
        if let Some(problem) = &mut provider.assessment.problem {
            problem.reply = self.reply.to_owned();
        }
        let times = ProviderTimes { mode_since: Some(START), unavailable_since: Some(START) };
        ProviderSummary { times, ..provider }
    }

    /// The waiting email's attempt there, and the skip that followed it.
    fn add_to_history(&self, email: &mut MessageStatus) {
        let Some((code, detail)) = self.reply.split_once(' ') else { return };
        let provider = self.status.provider.clone();
        email.events.push(HistoryEntry {
            cancel_cause: None,
            kind: HistoryKind::Attempt,
            at: START,
            duration: None,
            round: Some(1),
            provider: Some(provider.clone()),
            class: Some(OutcomeClass::Unavailable),
            scope: Some(OutcomeScope::Provider),
            code: Some(code.into()),
            detail: Some(detail.into()),
            provider_message_id: None,
            verdicts: Vec::new(),
            skipped: Vec::new(),
        });
        if let Some(refusal) = self.refusal {
            let until = SkipEnd::AfterRefusal { refused_at: START, until: SOON };
            email.skipped.push(Skip { provider, reason: SkipReason::SetAside(refusal), until, cause: None });
        }
    }
}

/// An installation in which `waiting` emails have waited since `START`.
struct Incident {
    facts: Facts,
    banner: Option<Banner>,
}

impl Incident {
    fn new(providers: [Provider; 2], waiting: u64) -> Self {
        let registry = registry(&providers);
        let mut email =
            MessageStatus { due_at: None, ..pending_reason::tests::message(Status::RequiredResend, NOW, None) };
        providers.iter().for_each(|provider| provider.add_to_history(&mut email));

        let lane = Lane {
            id: LaneId::new(1),
            chain: email.chain.clone(),
            priority: Priority::Normal,
            client: email.client.clone(),
            paused: false,
            paused_since: None,
        };
        let id = MessageId::from_uuid("019de1f0-5a00-7000-8000-000000000001".parse().unwrap()).unwrap();
        let oldest = (waiting > 0).then_some(OldestWaiting { id, since: START });
        let in_lane = LaneBacklog {
            waiting,
            not_deferred: waiting,
            not_in_backoff: waiting,
            oldest,
            oldest_not_deferred: oldest,
            ..Default::default()
        };
        let answers = ProviderAnswers::new(&email, &registry, NOW);
        let group = (waiting > 0 && answers.finds_no_provider).then(|| WaitingEmails {
            lane: lane.id,
            chain: lane.chain.clone(),
            count: waiting,
            oldest: id,
            answers,
        });
        let banner = Banner::of(&email, &registry, NOW).filter(|_| group.is_some());
        let counts = Counts {
            last_hour: no_statistics(),
            backlog: backlog([(lane.id, in_lane)].into()),
            waiting: Vec::from_iter(group),
            deferrals: BTreeMap::new(),
        };
        let settings = postrider_config::load(Some(&folder().join("postrider.toml")), [("", ""); 0]).unwrap();
        let facts = Facts {
            knows_chains: true,
            providers: providers.iter().rev().map(Provider::summary).collect(),
            lanes: vec![LaneDue { lane, earliest: None }],
            counts: Some(counts),
            ..Facts::new(Arc::new(settings), NOW, false)
        };
        Self { facts, banner }
    }

    fn with(mut self, change: impl FnOnce(&mut Facts)) -> Self {
        change(&mut self.facts);
        self
    }

    /// The notice that tells of all its problems.
    fn notice(&self) -> Notice {
        let judgment = Judgment::new(&self.facts);
        let begun = list(word(&judgment), &self.facts.settings);
        let situation = Situation::new(&begun, judgment.routes());
        Notice { begun, lasting: Vec::new(), ended: Vec::new(), situation, is_test: false }
    }

    fn text(&self) -> String {
        let notice = self.notice();
        let mut text = format!("HEADLINE\n{}\n", notice.situation.headline);
        for incident in notice.situation.incidents(&notice.begun) {
            text += &format!("\nCARD ({})\n", incident.lead.severity.as_str());
            for problem in incident.problems() {
                text += &card(problem);
                text.extend(problem.refused_senders.iter().map(|sender| format!("  refused sender: {sender}\n")));
                text.extend(problem.reply.lines().map(|reply| format!("  folded: {reply}\n")));
            }
        }
        let installation = Installation { name: "shop".into(), console_url: None };
        text += &format!("\nNOTICE\n{}\n", email_text(&notice, &installation).trim_end());
        if let Some(Banner { effect, action, details, .. }) = &self.banner {
            text += &format!("\nBANNER OF A WAITING EMAIL\n{effect}\n{action}\n");
            for (cause, reply) in details {
                text += &format!("{}\n", format!("  folded: {cause}. {reply}").trim_end());
            }
        }
        text
    }
}

fn registry(providers: &[Provider]) -> ProviderRegistry {
    let registry = ProviderRegistry::default();
    registry.set_chain("default", providers.iter().map(|provider| provider.status.provider.clone()).collect());
    registry.publish_shared(&Vec::from_iter(providers.iter().map(|provider| provider.status.clone())));
    let mut assessed = BTreeMap::new();
    for Provider { status, seen, limits, .. } in providers {
        registry.set_limit_usage(&status.provider, limits.clone());
        let failing_after = Evidence::from(seen.clone()).failing_after(&status.known, NOW);
        assessed.insert(status.provider.clone(), Assessed { failing_after, ..Assessed::default() });
    }
    registry.replace_assessed(assessed);
    registry
}

fn no_statistics() -> Statistics {
    let step = Duration::from_mins(1);
    Statistics { start: NOW, step, now: NOW, accepted: Vec::new(), unfinished: Vec::new(), providers: BTreeMap::new() }
}

fn backlog(lanes: HashMap<LaneId, LaneBacklog>) -> Arc<Backlog> {
    let emails = lanes.values().map(|lane| lane.waiting).sum::<u64>();
    Arc::new(Backlog {
        counted_at: NOW,
        lanes,
        unsent: Vec::new(),
        failed: Vec::new(),
        wrong_addresses: Vec::new(),
        partly_sent: Vec::new(),
        waiting_senders: Vec::from_iter((emails > 0).then(|| WaitingSender {
            emails,
            chain: "default".into(),
            address: EmailAddress::parse("billing@shop.example").unwrap(),
            has_waited_long: false,
            is_domain_accepted: false,
        })),
        restored: 0,
    })
}

fn folder() -> PathBuf {
    Path::new(&env::var("CARGO_MANIFEST_DIR").unwrap()).join("../../tests/golden/incidents")
}

/// What the console shows of a problem without a click.
fn card(problem: &Problem) -> String {
    let action = String::from_iter(problem.next_step.action().map(|step| Span::join(&step.spans)));
    let lines = [&problem.summary, &problem.detail, &action].into_iter().filter(|line| !line.is_empty());
    lines.flat_map(|line| [line.trim(), "\n"]).collect()
}

fn incidents() -> Vec<(&'static str, Incident)> {
    let main = || Provider::working("main");
    let backup = || Provider::working("backup");
    let main_down = || main().down("503", "503 Service Unavailable");
    let backup_down = || backup().down("421", "421 4.3.2 Service not available");
    let revoked = main().misconfigured(FailureKind::Setup, HealthCause::CREDENTIALS_REFUSED, "401 Invalid token");
    let blocked = main().misconfigured(FailureKind::Refusal, HealthCause::ACCOUNT_BLOCKED, "422 Account is suspended");
    let declining = Provider { reply: "552 5.3.4 Message too big", refusal: Some(Refusal::Declined), ..backup() };
    let mut declining_all = Provider { reply: declining.reply, refusal: declining.refusal, ..backup() };
    declining_all.seen.accepted_at = Some(START - time::Duration::MINUTE);
    let stopped = |facts: &mut Facts| facts.dispatchers = Dispatchers::Stopped { since: Some(START) };
    let paused =
        |facts: &mut Facts| (facts.lanes[0].lane.paused, facts.lanes[0].lane.paused_since) = (true, Some(START));
    vec![
        ("first_provider_down", Incident::new([main_down(), backup()], 0)),
        ("backup_down", Incident::new([main(), backup_down()], 0)),
        ("both_providers_down", Incident::new([main_down(), backup_down()], 120)),
        ("key_revoked", Incident::new([revoked, backup()], 0)),
        ("account_blocked_and_backup_off", Incident::new([blocked, backup().off()], 35)),
        ("backup_refuses_sender", Incident::new([main_down(), backup().refusing_billing()], 4)),
        ("both_refuse_sender", Incident::new([main().refusing_billing(), backup().refusing_billing()], 12)),
        ("backup_declines", Incident::new([main_down(), declining], 3)),
        ("first_provider_down_and_backup_declines_all", Incident::new([main_down(), declining_all], 6)),
        ("plan_used_up", Incident::new([main().at_daily_limit(1000), backup()], 0)),
        ("plan_used_up_and_backup_down", Incident::new([main().at_daily_limit(1000), backup_down()], 60)),
        ("receiver_blocks_provider", Incident::new([main().blocked_at("outlook.com"), backup()], 0)),
        ("dispatcher_stopped", Incident::new([main(), backup()], 80).with(stopped)),
        ("lane_paused", Incident::new([main(), backup()], 9).with(paused)),
    ]
}

#[test]
fn each_incident_has_the_words_of_its_file() {
    for (name, incident) in incidents() {
        let (file, text) = (folder().join(format!("{name}.txt")), incident.text());
        if env::var_os("POSTRIDER_TEST_REWRITE").is_some() {
            fs::write(&file, &text).unwrap();
        }
        assert_eq!(text, fs::read_to_string(file).unwrap(), "{name} is out of date: run `make golden`");
    }
}

#[test]
fn a_card_is_short_and_repeats_no_clause() {
    for (name, incident) in incidents() {
        let problems = incident.notice().begun;
        assert!(!problems.is_empty(), "{name}");
        for card in problems.iter().map(card) {
            let words = card.split_whitespace().map(|word| word.trim_matches(['.', ',', ';', ':']).to_lowercase());
            let words = Vec::from_iter(words);
            assert!(words.len() <= MAX_WORDS, "{name} has {} words: {card}", words.len());
            let mut clauses = HashSet::new();
            let repeated = words.windows(CLAUSE_WORDS).find(|clause| !clauses.insert(*clause));
            assert_eq!(repeated, None, "{name}: {card}");
        }
    }
}

#[test]
fn the_problem_about_a_sender_leaves_out_the_emails_that_wait_for_another_reason() {
    let main = Provider { reply: "450 4.2.0 Greylisted", ..Provider::working("main") };
    let refusing = Provider::working("backup").refusing_billing();
    let backup = Provider { reply: "554 5.7.1 Relay access denied", refusal: Some(Refusal::Unclear), ..refusing };
    let problems = Incident::new([main, backup], 1).notice().begun;
    let problem = problems.iter().find(|problem| problem.summary.contains("refuses a sender address")).unwrap();
    assert_eq!(problem.reply, "");
}

#[test]
fn a_lacking_domain_does_not_hide_the_emails_that_wait_for_a_demotion() {
    let detail = |backup: Provider| {
        let main = Provider { reply: "450 4.2.0 Greylisted", ..Provider::working("main") };
        let backup = Provider { reply: "", refusal: None, ..backup.blocked_at("gmail.com") };
        let problems = Incident::new([main, backup], 7).notice().begun;
        problems.into_iter().find(|problem| problem.code == ProblemCode::ProviderDemoted).unwrap().detail
    };
    let mut lacking = Provider::working("backup").refusing_billing();
    lacking.seen.lacking_domains.push("shop.example".into());
    for detail in [Provider::working("backup"), lacking].map(detail) {
        assert!(detail.contains("7 emails"), "{detail}");
    }
}

#[test]
fn many_failed_attempts_are_no_problem_if_they_are_those_of_an_outage_that_is_over() {
    // The accepted and the failed attempts of each minute.
    for (minutes, is_reported) in [
        (&[(30, 40)][..], false),
        (&[(9, 32), (30, 4)], false),
        (&[(9, 32), (0, 6), (0, 6), (30, 4)], false),
        (&[(9, 9), (9, 9), (9, 9)], true),
    ] {
        let mut main = Provider::working("main").failed(FailureKind::Outage, HealthCause::UNKNOWN, "");
        main.seen.accepted_at = Some(NOW);
        let counts = minutes.iter().map(|&(sent, failures)| {
            let mut counts = AttemptCounts::default();
            counts.sent = sent;
            counts.failures = failures;
            counts
        });
        let incident = Incident::new([main, Provider::working("backup")], 0).with(|facts| {
            facts.counts.as_mut().unwrap().last_hour.providers.insert("main".to_owned(), counts.collect());
        });
        let codes = Vec::from_iter(incident.notice().begun.into_iter().map(|problem| problem.code));
        assert_eq!(codes, Vec::from_iter(is_reported.then_some(ProblemCode::ManyAttemptsFailed)), "{minutes:?}");
    }
}

#[test]
fn an_outage_of_all_providers_stays_critical_after_the_waiting_emails_have_expired() {
    let providers = ["main", "backup"].map(|name| Provider::working(name).down("503", "503 Service Unavailable"));
    let problems = Incident::new(providers, 0).notice().begun;
    let outage = problems.iter().find(|problem| problem.code == ProblemCode::NothingSent).unwrap();
    assert_eq!(outage.severity, postrider_monitoring::problem::Severity::Critical);
}

#[test]
fn a_refused_address_is_only_in_the_reply() {
    for (name, incident) in incidents() {
        let text = incident.text();
        let notice = text.split("NOTICE").nth(1).unwrap().split("BANNER").next().unwrap();
        assert!(!notice.contains('@'), "{name}: {notice}");
        for problem in incident.notice().begun {
            assert!(!format!("{}{}", card(&problem), problem.key()).contains('@'), "{name}");
        }
    }
}

#[test]
fn a_command_has_the_options_of_its_filter() {
    let messages = AffectedMessages::matching(Filter {
        statuses: vec![Status::Expired],
        client: Some(ClientId::new("shop")),
        provider: Some(LastProvider::NotCalled),
        ..Filter::default()
    });
    assert_eq!(command("list", &messages), "`postrider list --status EXPIRED --of-client shop --provider '(none)'`");
}
