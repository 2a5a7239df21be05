//! Compares the picture of the statuses in `docs/sending.md`, and the table of rare changes in `docs/reference.md`,
//! with the possible transitions.
//!
//! They come from the model, which [`super::interleavings`] compares with Postgres. The model has no operator and no
//! restore, so those run on Postgres here.

use std::{
    collections::{BTreeSet, HashSet},
    time::Duration,
};

use postrider_email::{
    delivery::{Next, OutcomeClass, Round, Status},
    message::{MessageId, RecipientIndex},
};
use postrider_store::{Mode, RetryOptions, Settlement};
use postrider_test_support::{
    documents::{blocks, read},
    outbox::{Draft, attempt, claim},
    postgres::Database,
};

use super::{
    explore::Model as _,
    properties::MessageModel,
    values::{
        Answer::{Told, TookSilently},
        Setup,
    },
    world::World,
};

/// The status before and after.
type Transition = (&'static str, &'static str);

const PAGE: &str = "docs/results.md";

/// The node at which the picture begins.
const START: &str = "SendEmail";

const ONE_RECIPIENT: Setup = Setup {
    recipients: 1,
    hold: false,
    keyed: &[],
    expire_at: None,
    give_up_at: 3,
    max_rounds: Some(2),
    senders: 1,
    cancels: true,
    crashes: 1,
    answers: &[
        Told(OutcomeClass::Accepted),
        Told(OutcomeClass::RecipientRejected),
        Told(OutcomeClass::Deferred),
        TookSilently,
    ],
    broken: None,
};

#[tokio::test]
#[ignore = "slow"]
async fn the_picture_and_its_table_show_every_transition_and_no_other() {
    let answers = &[Told(OutcomeClass::Accepted), Told(OutcomeClass::Deferred), Told(OutcomeClass::Declined)];
    let setups = [
        ONE_RECIPIENT,
        Setup { hold: true, expire_at: Some(1), ..ONE_RECIPIENT },
        Setup { recipients: 2, give_up_at: 2, crashes: 0, answers, ..ONE_RECIPIENT },
    ];
    let mut transitions = transitions_by_retry().await;
    transitions.extend(transitions_by_operator().await);
    transitions.extend(setups.into_iter().flat_map(transitions_of_model));

    let pictures = blocks(PAGE, "mermaid");
    let picture = &pictures[0];
    let page = read(PAGE);
    let mut not_drawn = transitions.clone();
    for (tail, head) in arrows(picture).into_iter().chain(table_rows(&page)) {
        let (sources, targets) = (statuses(picture, tail), statuses(picture, head));
        let is_shown = |(before, after): &Transition| sources.contains(before) && targets.contains(after);
        let shown: Vec<Transition> = transitions.iter().copied().filter(is_shown).collect();
        for source in &sources {
            assert!(shown.iter().any(|(before, _)| before == source), "no message goes from {source} to {head}");
        }
        for target in &targets {
            assert!(shown.iter().any(|(_, after)| after == target), "no message goes from {tail} to {target}");
        }
        not_drawn.retain(|transition| !is_shown(transition));
    }
    assert!(not_drawn.is_empty(), "the picture lacks {not_drawn:?}");
    for status in Status::ALL {
        assert!(transitions.iter().any(|(_, after)| *after == status.as_str()), "no message becomes {status}");
    }
}

/// The two ends of each arrow. The line `A & B -->|label| C` has two arrows.
fn arrows(picture: &str) -> Vec<(&str, &str)> {
    let mut arrows = Vec::new();
    for line in picture.lines().filter(|line| line.contains("->")) {
        let (tails, _) = line.split_once(" -").expect("an arrow follows a space");
        let (_, head) = line.rsplit_once('|').expect("an arrow has a label");
        arrows.extend(tails.split('&').map(|tail| (tail.trim(), head.trim())));
    }
    arrows
}

/// The two ends of each change in the table. A row has one for each entry in its first cell.
fn table_rows(page: &str) -> Vec<(&str, &str)> {
    let rows = page.lines().skip_while(|line| !line.starts_with("| from |")).skip(2);
    let mut changes = Vec::new();
    for row in rows.take_while(|line| line.starts_with('|')) {
        let [_, from, _, to, _] = Vec::from_iter(row.split('|'))[..] else { panic!("not three cells: {row}") };
        changes.extend(from.split(',').map(|from| (from.trim_matches([' ', '`']), to.trim_matches([' ', '`']))));
    }
    changes
}

/// The lines in a node's box, or else the node itself.
fn statuses<'a>(picture: &'a str, node: &'a str) -> Vec<&'a str> {
    let label = picture.lines().find_map(|line| line.trim().strip_prefix(node)?.strip_prefix('[')?.strip_suffix(']'));
    label.unwrap_or(node).split("<br>").collect()
}

fn transitions_of_model(setup: Setup) -> BTreeSet<Transition> {
    let model = MessageModel { setup };
    let mut unexplored = model.initial();
    let mut transitions: BTreeSet<Transition> = unexplored.iter().map(|world| (START, status_in(world))).collect();
    let mut seen = HashSet::new();
    while let Some(before) = unexplored.pop() {
        for action in model.actions(&before) {
            let after = model.canonical(model.after(&before, action));
            if status_in(&before) != status_in(&after) {
                transitions.insert((status_in(&before), status_in(&after)));
            }
            if seen.insert(after.clone()) {
                unexplored.push(after);
            }
        }
    }
    transitions
}

fn status_in(world: &World) -> &'static str {
    world.record.status().expect("no message is lost").as_str()
}

async fn transitions_by_retry() -> BTreeSet<Transition> {
    let db = Database::new().await;
    let mut transitions = BTreeSet::new();
    for (status, class) in [
        (Status::FailedNotRetryable, Some(OutcomeClass::MessageRejected)),
        // Its content was damaged.
        (Status::FailedNotRetryable, None),
        (Status::FailedRetriesExhausted, Some(OutcomeClass::Deferred)),
        (Status::FailedRetriesExhausted, None),
        (Status::FailedOutcomeUnknown, Some(OutcomeClass::OutcomeUnknown)),
    ] {
        let ids = Draft::default().accept(&db.outbox, 1).await;
        let lease = claim(&db.outbox, 1).await[0].lease;
        let attempts = Vec::from_iter(class.map(|class| attempt("primary", &[class])));
        let next = Next::Failed { status, open: vec![RecipientIndex(0)] };
        let settlement = Settlement::new(lease, 1, Round { attempts, ..Round::default() }, next);
        db.outbox.settle(&[settlement]).await.expect("the failure is stored");

        let longest_wait = Duration::from_secs(3600);
        let options =
            RetryOptions { include_outcome_unknown: true, include_too_old: false, longest_wait, mode: Mode::Write };
        db.outbox.retry(&ids, options).await.expect("the message is retried");
        transitions.insert((status.as_str(), stored_status(&db, lease.id).await));
        // The next claim must not find this message.
        db.outbox.cancel_many(&ids, Mode::Write).await.expect("the message is canceled");
    }
    transitions
}

async fn transitions_by_operator() -> BTreeSet<Transition> {
    let db = Database::new().await;
    let expired = Draft::default().accept(&db.outbox, 1).await[0];
    let lease = claim(&db.outbox, 1).await[0].lease;
    let mut server_error = attempt("primary", &[OutcomeClass::Unavailable]);
    server_error.outcome.verdicts[0].1.code = "500".to_owned();
    let round = Round { attempts: vec![server_error], ..Round::default() };
    db.outbox.settle(&[Settlement::new(lease, 1, round, Next::Finished(Status::Expired))]).await.expect("it expires");
    let held = Draft::default().accept(&db.outbox, 2).await;
    db.execute("insert into restore_marker default values").await;
    db.outbox.hold_if_restored().await.expect("they are held");

    let mut transitions = BTreeSet::new();
    for (id, actions) in
        [(expired, &["confirm"][..]), (held[0], &["confirm"]), (held[1], &["CancelEmail", "cancel", "confirm"])]
    {
        for action in actions {
            let before = stored_status(&db, id).await;
            let result = match *action {
                "CancelEmail" => db.outbox.cancel(&[id], None).await.map(drop),
                "cancel" => db.outbox.cancel_many(&[id], Mode::Write).await.map(drop),
                _ => db.outbox.confirm(&[id], "it was sent", Mode::Write).await.map(drop),
            };
            result.expect(action);
            transitions.insert((before, stored_status(&db, id).await));
        }
    }
    transitions
}

async fn stored_status(db: &Database, id: MessageId) -> &'static str {
    let query = sqlx::query_scalar("select status::text from outbox where id = $1").bind(id.as_uuid());
    let stored: String = query.fetch_one(&db.sql).await.expect("the message has a status");
    Status::parse(&stored).expect("a known status").as_str()
}
