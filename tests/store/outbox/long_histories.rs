//! Only a part of a long history is read, and each answer is that of the whole history.

use futures_util::future::join_all;
use postrider_config::Retention;
use postrider_email::{
    delivery::{
        DeliveryEventKind,
        OutcomeClass::{self, Accepted, Declined, Deferred, OutcomeUnknown, RecipientRejected, Unavailable},
        OutcomeScope, ProviderName, Skip, SkipEnd, SkipReason, Verdict,
    },
    message::{MessageId, RecipientIndex},
};
use postrider_operations::{
    operator::way::way,
    status::{Disclosure, EmailResult, Fate, HistoryItem, StatusLookup, history, recipient_fates, recipients},
};
use postrider_shared_health::registry::ProviderRegistry;
use postrider_store::{HistoryEntry, HistoryKind, MessageStatus};
use postrider_test_support::{
    events::reports::{event, record},
    outbox::{Draft, SECOND},
    postgres::Database,
};
use serde_json::{Value, json};
use time::{OffsetDateTime, format_description::well_known::Rfc3339, macros::datetime};

const START: OffsetDateTime = datetime!(2026-12-01 12:00 UTC);

#[tokio::test]
async fn a_long_history_gives_the_same_answers_from_a_bounded_number_of_entries() {
    let db = Database::new().await;
    let lookup = lookup(&db);
    let mut ids = Vec::new();
    let mut histories = Vec::new();
    for (name, middle) in middles() {
        let id = Draft { recipients: 2, ..Draft::default() }.accept(&db.outbox, 1).await[0];
        // A bounce resolves one lost reply of its provider, but not two.
        record(&db, vec![event(id, "backup", DeliveryEventKind::Bounced, "secret-0@example.org")]).await;
        let entries = [outage(120, &[0, 1]), middle, outage(120, &[1])].concat();
        histories.push((name, store(&db, id, entries).await));
        ids.push(id);
    }

    let waiting = "status = 'REQUIRED_RESEND', attempts = 1, last_attempt_at = now(), last_provider = 'primary',
        last_class = 'UNAVAILABLE'";
    let failed = "status = 'FAILED_RETRIES_EXHAUSTED', due_at = null, failed_at = now()";
    for change in [waiting, failed] {
        db.execute(&format!("update pending set {change}")).await;
        let messages = db.outbox.status(&ids, None).await.unwrap();
        let polled = join_all(ids.iter().map(|id| db.outbox.poll(*id, None))).await;
        for ((read, polled), (name, entries)) in messages.iter().zip(polled).zip(&histories) {
            let whole = MessageStatus { events: entries.clone(), ..read.clone() };
            assert_eq!(answers(&lookup, read).await, answers(&lookup, &whole).await, "{name}");
            assert!(read.events.len() <= 210, "{name}: {} entries", read.events.len());
            assert_eq!(polled.unwrap().as_ref(), Some(read), "{name}");
        }
    }

    for (wanted, expected) in [("a lost reply", EmailResult::NotArrived), ("three lost replies", EmailResult::Unknown)]
    {
        let index = histories.iter().position(|(name, _)| *name == wanted).unwrap();
        let message = db.outbox.poll(ids[index], None).await.unwrap().unwrap();
        assert_eq!(lookup.result(&message).await.unwrap().recipients[0].result, expected, "{wanted}");
    }
}

#[tokio::test]
async fn a_history_without_a_middle_is_read_whole() {
    let db = Database::new().await;
    let lengths = [0, 1, 99, 100, 101, 102, 199, 200, 201];
    let ids = Draft::default().accept(&db.outbox, lengths.len()).await;
    let mut histories = Vec::new();
    for (id, length) in ids.iter().zip(lengths) {
        histories.push(store(&db, *id, outage(length, &[0])).await);
    }
    let messages = db.outbox.status(&ids, None).await.unwrap();
    assert_eq!(Vec::from_iter(messages.into_iter().map(|message| message.events)), histories);
}

/// What can have happened in the middle of an outage, to a message with two recipients.
fn middles() -> Vec<(&'static str, Vec<HistoryEntry>)> {
    use HistoryKind::{GaveUp, LateOutcome, Reclaim, Retried};

    let lost = attempt("backup", &[(0, OutcomeUnknown)]);
    let refusal = attempt("backup", &[(0, Declined), (1, Declined)]);
    let rejection = attempt("primary", &[(0, RecipientRejected), (1, Deferred)]);
    let skip = |reason| {
        let provider = ProviderName::new("backup");
        let backup = Skip { provider, reason: SkipReason::parse(reason), until: SkipEnd::Never, cause: None };
        let mut entry = outage(1, &[1]).remove(0);
        entry.skipped.push(backup);
        entry
    };
    let with_code = |code: &str| {
        let mut entry = attempt("primary", &[(1, Unavailable)]);
        entry.code = Some(code.to_owned());
        entry.verdicts[0].1.code = code.to_owned();
        entry
    };
    let late = |class| HistoryEntry { kind: LateOutcome, ..attempt("backup", &[(0, class)]) };
    let reclaim = HistoryEntry { kind: Reclaim, ..lost.clone() };
    vec![
        ("nothing", vec![]),
        ("an acceptance", vec![attempt("backup", &[(0, Accepted)])]),
        ("an acceptance beside a deferral", vec![attempt("primary", &[(0, Accepted), (1, Deferred)])]),
        ("repeated rejections", vec![rejection; 3]),
        ("repeated rejections of one recipient", vec![attempt("primary", &[(0, RecipientRejected)]); 3]),
        ("a lost reply", vec![lost.clone()]),
        ("three lost replies", vec![lost.clone(); 3]),
        ("many lost replies", vec![lost; 30]),
        ("many different verdicts", vec![attempt("primary", &[(0, Deferred), (1, Declined)]); 30]),
        ("refusals by the backup", vec![refusal.clone(); 30]),
        ("a retry after a refusal", vec![refusal, action(GaveUp), action(Retried)]),
        ("skips of the backup", vec![skip("is too large"), skip("has no such sender"), skip("has no attachments")]),
        ("other codes", ["502", "504", "500", "502"].map(with_code).into()),
        ("a late refusal", vec![reclaim.clone(), late(Declined)]),
        ("a late acceptance", vec![reclaim, late(Accepted)]),
    ]
}

/// Failed attempts at the primary, each with a skip that ends at another time.
fn outage(length: u32, recipients: &[u16]) -> Vec<HistoryEntry> {
    let failure = attempt("primary", &Vec::from_iter(recipients.iter().map(|index| (*index, Unavailable))));
    let skip = |number| Skip {
        provider: ProviderName::new("third"),
        reason: SkipReason::parse("circuit is open"),
        until: SkipEnd::At(START + SECOND * number),
        cause: None,
    };
    (0..length).map(|number| HistoryEntry { skipped: vec![skip(number)], ..failure.clone() }).collect()
}

fn attempt(provider: &str, classes: &[(u16, OutcomeClass)]) -> HistoryEntry {
    let verdict = |class: OutcomeClass| Verdict::new(class, OutcomeScope::Provider, class.as_str(), "");
    let overall = classes.iter().map(|(_, class)| *class).min_by_key(|class| class.is_final()).unwrap();
    HistoryEntry {
        round: Some(1),
        provider: Some(ProviderName::new(provider)),
        class: Some(overall),
        scope: Some(OutcomeScope::Provider),
        code: Some(overall.as_str().to_owned()),
        verdicts: classes.iter().map(|(index, class)| (RecipientIndex(*index), verdict(*class))).collect(),
        ..action(HistoryKind::Attempt)
    }
}

fn action(kind: HistoryKind) -> HistoryEntry {
    HistoryEntry {
        cancel_cause: None,
        kind,
        at: START,
        duration: None,
        round: None,
        provider: None,
        class: None,
        scope: None,
        code: None,
        detail: None,
        provider_message_id: None,
        verdicts: Vec::new(),
        skipped: Vec::new(),
    }
}

/// Gives each entry its own time and text, and stores them as the history of the message. Returns them.
async fn store(db: &Database, id: MessageId, mut entries: Vec<HistoryEntry>) -> Vec<HistoryEntry> {
    for (entry, number) in entries.iter_mut().zip(0..) {
        let detail = format!("reply {number}");
        entry.at = START + SECOND * number;
        entry.verdicts.iter_mut().for_each(|(_, verdict)| verdict.detail.clone_from(&detail));
        entry.detail = Some(detail);
    }
    let insert = "insert into event (message_id, kind, at, round, provider, class, scope, code, detail, offered, verdicts, skipped)
        select $1, kind, at, round, provider, class, scope, code, detail, offered, verdicts, skipped
        from jsonb_populate_recordset(null::event, $2)";
    let rows = Value::from_iter(entries.iter().map(row));
    sqlx::query(insert).bind(id.as_uuid()).bind(rows).execute(&db.sql).await.unwrap();
    entries
}

fn row(entry: &HistoryEntry) -> Value {
    let text = |time: OffsetDateTime| time.format(&Rfc3339).unwrap();
    let is_uniform = entry.verdicts.iter().all(|(_, verdict)| Some(verdict.class) == entry.class);
    let offered = entry.verdicts.iter().map(|(recipient, _)| recipient.0);
    let verdicts = entry.verdicts.iter().map(|(recipient, Verdict { class, scope, code, detail, .. })| {
        json!({"recipient": recipient.0, "class": class.as_str(), "scope": scope.as_str(), "code": code, "detail": detail})
    });
    let skipped = entry.skipped.iter().map(|Skip { provider, reason, until, .. }| {
        json!({"provider": provider.as_str(), "reason": reason.to_string(), "until": until.time().map(text)})
    });
    json!({
        "kind": entry.kind.as_str(), "at": text(entry.at), "round": entry.round,
        "provider": entry.provider.as_ref().map(ProviderName::as_str),
        "class": entry.class.map(|class| class.as_str()), "scope": entry.scope.map(|scope| scope.as_str()),
        "code": entry.code, "detail": entry.detail,
        "offered": is_uniform.then(|| Value::from_iter(offered)),
        "verdicts": (!is_uniform).then(|| Value::from_iter(verdicts)),
        "skipped": (!entry.skipped.is_empty()).then(|| Value::from_iter(skipped)),
    })
}

fn lookup(db: &Database) -> StatusLookup {
    let registry = ProviderRegistry::default();
    registry.set_chain("default", ["primary", "backup", "third"].map(ProviderName::new).into());
    StatusLookup::new(db.outbox.clone(), registry, &Retention::default())
}

/// All that callers and operators are told about a message, a line for each part.
async fn answers(lookup: &StatusLookup, message: &MessageStatus) -> Vec<String> {
    let result = lookup.result(message).await.unwrap();
    let mut lines = vec![
        format!("{:?}", (result.result, result.reason, Fate::of_message(message))),
        format!("{:?}", lookup.waiting_for(message, &result, START)),
        lookup.summary(message, &result, START, Disclosure::Full),
        way(message, None),
    ];
    for ((recipient, fate), person) in recipients(message).iter().zip(recipient_fates(message)).zip(result.recipients) {
        let reply = recipient.verdict.map(|verdict| (verdict.class, &verdict.detail));
        lines.push(format!("{:?}", (recipient.state, recipient.provider, reply, person.result, person.reason)));
        lines.push(format!("{:?}", (fate.fate, fate.reason, fate.provider, fate.code, fate.detail)));
    }
    for provider in ["primary", "backup"].map(ProviderName::new) {
        let latest = message.events.iter().rfind(|entry| entry.provider.as_ref() == Some(&provider));
        lines.push(format!("{:?}", latest.map(|entry| &entry.detail)));
    }
    lines.extend(history(message.events.clone(), message.delivery_events.clone()).iter().map(|item| match item {
        HistoryItem::Entry(entry) => format!("{entry:?}"),
        HistoryItem::Delivery(recorded) => format!("{:?}", recorded.event.kind),
    }));
    lines
}
