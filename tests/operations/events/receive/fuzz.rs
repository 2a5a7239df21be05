//! Signed events of every provider, with generated changes.

use postrider_test_base::generated;
use postrider_test_support::events::{
    Sent,
    bodies::Fact,
    now,
    signing::{Post, Signer},
};
use proptest::{
    collection::vec,
    prelude::*,
    sample::{Index, select},
};
use serde_json::{Value, json};

use super::{Account, Kind, UNKNOWN_USER};

const KINDS: [Kind; 7] =
    [Kind::Http, Kind::Sendgrid, Kind::Mailgun, Kind::Postmark, Kind::Resend, Kind::Ses, Kind::Brevo];

const FACTS: [Fact; 5] =
    [Fact::Delivered, Fact::Delayed, UNKNOWN_USER, Fact::HardBounce("552 5.2.2 Mailbox full"), Fact::Complained];

/// A location in an event, and its new value; `None` removes it.
type Change = (Index, Option<Value>);

fn values() -> impl Strategy<Value = Value> {
    let texts = [
        "",
        "\0",
        "550 5.1.1 \0",
        "stranger@example.net",
        "Anna <>",
        "0000-01-01T00:00:00+23:59",
        "9999-12-31T23:59:59-23:59",
        "ffffffff-ffff-7fff-bfff-ffffffffffff",
        "Permanent",
        "bounce",
    ];
    let plain = prop_oneof![
        select(texts.to_vec()).prop_map(Value::from),
        any::<String>().prop_map(Value::from),
        "[5ö<@. ]".prop_map(|text| text.repeat(5_000).into()),
        any::<i64>().prop_map(Value::from),
        any::<f64>().prop_map(Value::from),
        select(vec![json!(null), json!(true), json!({}), json!(253_402_300_799_u64)]),
    ];
    plain.prop_recursive(2, 4, 2, |inner| vec(inner, 0..3).prop_map(Value::from))
}

/// The JSON pointers of everything within a value.
fn pointers(value: &Value, path: &str) -> Vec<String> {
    let children: Vec<(String, &Value)> = match value {
        Value::Object(fields) => fields.iter().map(|(name, value)| (format!("{path}/{name}"), value)).collect(),
        Value::Array(items) => {
            items.iter().enumerate().map(|(index, item)| (format!("{path}/{index}"), item)).collect()
        }
        _ => Vec::new(),
    };
    children.into_iter().flat_map(|(path, child)| pointers(child, &path).into_iter().chain([path])).collect()
}

fn changed(mut event: Value, changes: &[Change]) -> Value {
    for (position, value) in changes {
        let pointers = pointers(&event, "");
        let Some(path) = pointers.get(position.index(pointers.len().max(1))) else { break };
        let (parent, name) = path.rsplit_once('/').unwrap();
        match (value, event.pointer_mut(parent).unwrap()) {
            (None, Value::Object(fields)) => drop(fields.remove(name)),
            _ => *event.pointer_mut(path).unwrap() = value.clone().unwrap_or_default(),
        }
    }
    event
}

async fn check(account: &Account, sent: &Sent, fact: Fact, changes: &[Change]) -> Result<(), TestCaseError> {
    let event = changed(account.event_at(sent, "named@example.net", fact, now() - 100), changes);
    // SES lists all recipients in a complaint. A change may leave only one.
    let event = event.to_string().replace("bystander@", "named@").parse().unwrap();
    let post = account.signed(&[event]);
    let (status, answer) = account.post(&post).await;
    // A retry would bring the same event, so no event may make the database fail.
    prop_assert_eq!(status, 200, "{} {}", answer, post.body);
    prop_assert!(answer.to_string().len() < 4_000);
    let others = "delivery_event where recipient <> 'named@example.net' or length(detail) > 500 or length(code) > 64";
    prop_assert_eq!(account.app.database.count(others).await, 0);
    prop_assert!(!account.is_suppressed("bystander@example.net").await);
    if account.kind == Kind::Ses {
        let envelope = account.sns_message(Signer::Provider, &json!({}));
        let original: Value = envelope.body.parse().unwrap();
        let forged = changed(original.clone(), changes);
        let (status, _) = account.post(&Post::new(&forged)).await;
        prop_assert_eq!(status, if forged == original { 200 } else { 401 }, "{}", forged);
    }
    Ok(())
}

#[test]
#[ignore = "slow"]
fn a_changed_event_is_acknowledged_and_touches_no_recipient_that_it_does_not_name() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let accounts = KINDS.map(|kind| {
        runtime.block_on(async {
            let mut account = Account::start(kind).await;
            let sent = account.send(&["bystander@example.net", "named@example.net"]).await;
            (account, sent)
        })
    });
    let changes = vec((any::<Index>(), prop::option::weighted(0.8, values())), 1..4);
    generated::check(100, (0..KINDS.len(), select(FACTS.to_vec()), changes), |(index, fact, changes)| {
        runtime.block_on(check(&accounts[index].0, &accounts[index].1, fact, &changes))
    });
    for (account, _) in accounts {
        runtime.block_on(account.app.finish());
    }
}
