//! Messages are stored, once for each idempotency key.

use std::{sync::Arc, time::Duration};

use postrider_config as config;
use postrider_email::{
    delivery::{OutcomeClass, Status},
    message::{Attachment, EmailHeader, MessageId},
};
use postrider_store::{AcceptResult, NewMessage, Store, StoreError};
use postrider_test_support::{
    outbox::{DAY, Draft, HOUR, attempt, claim, insert, settlement},
    postgres::Database,
};
use tokio::{sync::Barrier, task::JoinSet};

use super::claimed_one;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_calls_with_one_key_store_one_message_and_return_its_id() {
    let db = Database::new().await;
    let other = db.another_process().await.outbox;
    let mut calls = JoinSet::new();
    for n in 0..64 {
        let outbox = if n % 2 == 0 { db.outbox.clone() } else { other.clone() };
        calls.spawn(async move {
            let new = Draft::keyed("invoice-7", "same").new_message(&outbox);
            (new.message.id, insert(&outbox, &[new]).await.unwrap().remove(0))
        });
    }
    let answers = calls.join_all().await;
    let winners: Vec<MessageId> =
        answers.iter().filter(|(_, answer)| *answer == AcceptResult::New).map(|(id, _)| *id).collect();
    assert_eq!(winners.len(), 1);
    for (id, answer) in &answers {
        let expected = AcceptResult::Duplicate { id: winners[0], status: Some(Status::NotYetSent) };
        assert!(*id == winners[0] || *answer == expected, "{answer:?}");
    }
    for table in ["message", "pending", "idempotency", "outbox"] {
        assert_eq!(db.count(table).await, 1, "{table}");
    }
}

#[tokio::test]
async fn a_key_used_for_another_request_is_refused_and_nothing_is_stored() {
    let db = Database::new().await;
    let id = Draft::keyed("k", "one").accept(&db.outbox, 1).await[0];
    let other = Draft::keyed("k", "two").new_message(&db.outbox);
    assert_eq!(insert(&db.outbox, &[other]).await.unwrap(), [AcceptResult::KeyReused { id }]);
    assert_eq!(db.count("message").await, 1);
}

#[tokio::test]
async fn a_key_belongs_to_its_client() {
    let db = Database::new().await;
    Draft::keyed("k", "one").accept(&db.outbox, 1).await;
    Draft { client: "other", ..Draft::keyed("k", "two") }.accept(&db.outbox, 1).await;
    assert_eq!(db.count("message").await, 2);
}

#[tokio::test]
async fn a_batch_may_duplicate_its_own_and_earlier_requests() {
    let db = Database::new().await;
    let before = Draft::keyed("old", "one").accept(&db.outbox, 1).await[0];
    let drafts = [
        Draft::keyed("new", "one"),
        Draft::default(),
        Draft::keyed("new", "one"),
        Draft::keyed("new", "two"),
        Draft::keyed("old", "one"),
        Draft::default(),
    ];
    let messages: Vec<NewMessage> = drafts.iter().map(|draft| draft.new_message(&db.outbox)).collect();
    let first = messages[0].message.id;
    let status = Some(Status::NotYetSent);
    assert_eq!(
        insert(&db.outbox, &messages).await.unwrap(),
        [
            AcceptResult::New,
            AcceptResult::New,
            AcceptResult::Duplicate { id: first, status },
            AcceptResult::KeyReused { id: first },
            AcceptResult::Duplicate { id: before, status },
            AcceptResult::New,
        ]
    );
    assert_eq!(db.count("message").await, 4);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn batches_with_the_same_keys_in_different_orders_do_not_deadlock() {
    let db = Database::new().await;
    let together = Arc::new(Barrier::new(6));
    let mut calls = JoinSet::new();
    for n in 0..6 {
        let (outbox, together) = (db.outbox.clone(), together.clone());
        calls.spawn(async move {
            let mut new = 0;
            for round in 0..10 {
                let key = |k| format!("{round}-{k}");
                let mut messages: Vec<NewMessage> =
                    (0..200).map(|k| Draft::keyed(key(k), "same").new_message(&outbox)).collect();
                messages.rotate_left(n * 20);
                if n % 2 == 1 {
                    messages.reverse();
                }
                together.wait().await;
                let answers = insert(&outbox, &messages).await.unwrap();
                new += answers.iter().filter(|answer| **answer == AcceptResult::New).count();
            }
            new
        });
    }
    assert_eq!(calls.join_all().await.iter().sum::<usize>(), 2000);
    assert_eq!(db.count("message").await, 2000);
    assert_eq!(db.deadlocks().await, 0);
}

#[tokio::test]
async fn a_duplicate_returns_the_status_of_the_message() {
    let db = Database::new().await;
    let draft = Draft::keyed("k", "one");
    let claimed = claimed_one(&db, &draft).await;
    let id = claimed.lease.id;
    let again = || async { insert(&db.outbox, &[draft.new_message(&db.outbox)]).await.unwrap().remove(0) };
    assert_eq!(again().await, AcceptResult::Duplicate { id, status: Some(Status::InProcess) });
    db.outbox.settle(&[settlement(&claimed, 1, vec![attempt("primary", &[OutcomeClass::Accepted])])]).await.unwrap();
    assert_eq!(again().await, AcceptResult::Duplicate { id, status: Some(Status::SuccessSent) });
}

#[tokio::test]
async fn a_retried_accept_stores_nothing_twice() {
    let db = Database::new().await;
    let messages = [Draft::default().new_message(&db.outbox), Draft::keyed("k", "one").new_message(&db.outbox)];
    for _ in 0..2 {
        assert_eq!(insert(&db.outbox, &messages).await.unwrap(), [AcceptResult::New, AcceptResult::New]);
        assert_eq!(db.count("pending").await, 2);
    }
    // Nor does it restore finished messages.
    for claimed in claim(&db.outbox, 10).await {
        db.outbox
            .settle(&[settlement(&claimed, 1, vec![attempt("primary", &[OutcomeClass::Accepted])])])
            .await
            .unwrap();
    }
    assert_eq!(insert(&db.outbox, &messages).await.unwrap(), [AcceptResult::New, AcceptResult::New]);
    assert_eq!(db.count("pending").await, 0);
    assert_eq!(db.count("outbox").await, 2);
}

#[tokio::test]
async fn accepted_messages_are_read_back_unchanged() {
    let db = Database::new().await;
    let mut new = Draft { recipients: 2, ..Draft::default() }.new_message(&db.outbox);
    let message = Arc::make_mut(&mut new.message);
    let email = &mut message.email;
    email.bcc = email.to.split_off(1);
    email.subject = "Счёт".into();
    email.headers.push(EmailHeader { name: "X-A".into(), value: "1".into() });
    email.attachments.push(Attachment {
        filename: "счёт.pdf".into(),
        content_type: "application/pdf".into(),
        content: (0..3_000_000u32).map(|n| n.wrapping_mul(2_654_435_761) as u8).collect(),
        content_id: Some("logo".into()),
    });
    let unknown = MessageId::new_at(db.outbox.clock().now());
    insert(&db.outbox, std::slice::from_ref(&new)).await.unwrap();
    let read = db.outbox.contents(&[unknown, new.message.id]).await.unwrap();
    assert!(matches!(&read[0], (id, Err(StoreError::Unreadable(_))) if *id == unknown));
    let (id, Ok(message)) = &read[1] else { panic!("{:?}", read[1]) };
    assert_eq!(*id, new.message.id);
    assert!(message.email == new.message.email);
    assert_eq!(message.trace, new.message.trace);
    assert_eq!(message.client, new.message.client);
    assert_eq!(message.correlation_id, new.message.correlation_id);
    assert_eq!(message.priority, new.message.priority);
    assert_eq!(message.unknown_outcome, new.message.unknown_outcome);
    assert!((message.accepted_at - new.message.accepted_at).abs() < time::Duration::MICROSECOND);
    // The columns for searches.
    assert_eq!(
        db.scalar::<Vec<String>>("select recipients from message").await,
        ["secret-0@example.org", "secret-1@example.org"]
    );
    assert_eq!(db.scalar::<Vec<String>>("select tags from message").await, ["a", "b"]);
}

#[tokio::test]
async fn content_of_a_newer_version_is_not_decoded() {
    let db = Database::new().await;
    let ids = Draft::default().accept(&db.outbox, 2).await;
    db.execute(&format!("update message set content_version = 99 where id = '{}'", ids[0])).await;
    let read = db.outbox.contents(&ids).await.unwrap();
    assert!(matches!(read[0].1, Err(StoreError::NewerVersion { stored: 99, reads: 4 })), "it is not damaged");
    assert!(read[1].1.is_ok(), "the others can still be read");
}

#[tokio::test]
async fn a_message_is_due_at_its_time_or_when_it_expires() {
    let db = Database::new().await;
    let later = Draft { wait: HOUR, ..Draft::default() };
    let expiring = Draft { wait: 2 * DAY, expire_in: Some(DAY), ..Draft::default() };
    let ids = [later.accept(&db.outbox, 1).await[0], expiring.accept(&db.outbox, 1).await[0]];
    let statuses = db.outbox.status(&ids, None).await.unwrap();
    let waits: Vec<i64> = statuses.iter().map(|s| (s.due_at.unwrap() - s.accepted_at).whole_hours()).collect();
    assert_eq!(waits, [1, 24]);
    assert!(claim(&db.outbox, 10).await.is_empty());
}

#[tokio::test]
async fn errors_contain_no_values_of_the_row() {
    let db = Database::new().await;
    db.execute("alter table message add constraint no_secrets check (recipients[1] not like 'secret-%')").await;
    let new = Draft::default().new_message(&db.outbox);
    let error = insert(&db.outbox, std::slice::from_ref(&new)).await.unwrap_err();
    let text = format!("{error} {error:?}");
    assert!(matches!(error, StoreError::Refused(_)), "{text}");
    assert!(text.contains("no_secrets"), "it names the constraint: {text}");
    assert!(!text.contains("secret-0@"), "{text}");

    // Postgres itself does report them.
    let copy = "insert into message select (message).* from (select message from message) as copy";
    db.execute("alter table message drop constraint no_secrets").await;
    insert(&db.outbox, std::slice::from_ref(&new)).await.unwrap();
    db.execute("alter table message add constraint no_secrets check (recipients[1] not like 'secret-%') not valid")
        .await;
    let raw = sqlx::query(copy).execute(&db.sql).await.unwrap_err();
    assert!(format!("{raw:?}").contains("secret-0@"), "{raw:?}");
}

#[tokio::test]
async fn a_value_that_postgres_cannot_store_is_refused_without_being_quoted() {
    let db = Database::new().await;
    let mut new = Draft::default().new_message(&db.outbox);
    Arc::make_mut(&mut new.message).correlation_id = "secret\0".into();
    let error = insert(&db.outbox, &[new]).await.unwrap_err();
    assert!(matches!(error, StoreError::Refused(_)));
    assert!(!format!("{error:?}").contains("secret"), "{error:?}");
}

#[tokio::test]
async fn errors_of_a_database_that_refuses_access_contain_no_message_data() {
    let db = Database::new().await;
    let new = Draft::keyed("k", "one").new_message(&db.outbox);
    for refusal in ["alter table idempotency rename to keys", "alter table keys rename to idempotency"] {
        db.execute(refusal).await;
        let answer = insert(&db.outbox, std::slice::from_ref(&new)).await;
        let is_there = refusal.ends_with("idempotency");
        assert_eq!(matches!(answer, Err(StoreError::NotSetUp(_))), !is_there, "{answer:?}");
        assert_eq!(answer.is_ok(), is_there, "the same call may be made again");
    }
}

#[tokio::test]
async fn an_unreachable_database_is_unavailable() {
    let db = Database::new().await;
    db.store.close().await;
    let error = insert(&db.outbox, &[Draft::default().new_message(&db.outbox)]).await.unwrap_err();
    assert!(matches!(error, StoreError::Unavailable(_)), "{error:?}");
}

#[tokio::test]
async fn connecting_fails_after_the_maximum_wait_without_showing_the_password() {
    let settings = config::Database { acquire_timeout: Duration::from_millis(200), ..config::Database::default() };
    for url in ["postgres://user:hunter2@127.0.0.1:1/none", "postgres://user:hunter2@127.0.0.1:port/none"] {
        let error = Store::connect(&settings, &url.into()).await.err().unwrap();
        assert!(!format!("{error} {error:?}").contains("hunter2"), "{error:?}");
        assert_eq!(matches!(error, StoreError::Unavailable(_)), !url.contains("port"), "{error:?}");
    }
}

#[tokio::test]
async fn connections_that_the_server_closed_are_replaced() {
    let db = Database::new().await;
    Draft::default().accept(&db.outbox, 1).await;
    let closed: i64 = db
        .scalar(
            "select count(pg_terminate_backend(pid)) from pg_stat_activity
            where application_name = 'postrider' and datname = current_database()",
        )
        .await;
    assert!(closed > 0);
    Draft::default().accept(&db.outbox, 1).await;
    assert_eq!(claim(&db.outbox, 10).await.len(), 2);
}
