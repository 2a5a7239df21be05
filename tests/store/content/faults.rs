//! A store that is slow, is down, fails for one object, or lacks a feature.

use std::{fs, time::Duration};

use axum::http::StatusCode;
use postrider_email::delivery::StepResult;
use postrider_proto::v1::{
    ListMessagesRequest, Status, email_service_client::EmailServiceClient,
    operator_service_client::OperatorServiceClient,
};
use postrider_test_support::{
    caller::email_to,
    faulty_store::FaultyStore,
    invoice::{Invoice, SENDER},
    postgres::Database,
    process::Process,
    smtp_client::SmtpClient,
};

use super::TestBed;

/// Accepts invoices without sending them, each into an object of its own. Returns their IDs and objects.
async fn store_invoices(bed: &TestBed, store: &FaultyStore, count: usize) -> Vec<(String, String)> {
    let accepting = bed.start(&store.add_to(bed.only_accepting())).await;
    let mut stored = Vec::new();
    for number in 0..count {
        let id = accepting.send(Invoice(number).request()).await;
        let object = bed.database.content_row(&id).await.part.unwrap().object;
        stored.push((id, format!("postrider/{object}")));
    }
    accepting.finish().await;
    stored
}

#[tokio::test]
#[ignore = "slow"]
async fn a_body_goes_to_the_database_in_time_for_the_deadline_of_its_call() {
    let (bed, store) = tokio::join!(TestBed::new(), FaultyStore::start());
    let setup = store.add_to(bed.setup()).submission().set("server.call_timeout", "10s");
    let service = Process::start(&bed.database, &setup).await;
    let mut smtp = SmtpClient::connect(service.submission_address().await).await;
    store.state().holds_uploads = true;
    let mut request = tonic::Request::new(Invoice(0).request());
    request.set_timeout(Duration::from_secs(5));
    let mut client = EmailServiceClient::new(service.channel());
    let submit = async move { smtp.send(SENDER, &[&Invoice(1).recipient()], &Invoice(1).mime()).await };
    let (by_grpc, by_smtp) = tokio::join!(client.send_email(request), submit);
    for (number, id) in [by_grpc.unwrap().into_inner().message_id, by_smtp].iter().enumerate() {
        assert!(bed.database.content_row(id).await.part.is_none());
        Invoice(number).assert_whole(&bed.received(&service, id).await);
    }
    service.wrote("an upload to the content store took longer than its caller can wait").await;
    service.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn messages_go_on_when_the_store_does_and_not_after_the_retry_backoff() {
    let (bed, store) = tokio::join!(TestBed::new(), FaultyStore::start());
    let stored = store_invoices(&bed, &store, 10).await;
    let (earlier, later) = stored.split_at(5);
    let is_later = format!("id >= '{}'", later[0].0);
    bed.database.execute(&format!("update pending set due_at = now() + '1 day' where {is_later}")).await;
    let is_blocked = "because the content store is unavailable";
    store.state().is_down = true;
    let sending = store.add_to(bed.setup()).set("retry.pause", "1h");
    let first = bed.start(&sending).await;
    for (id, _) in earlier {
        first.wait(id, |status| status.waiting_for.contains(is_blocked)).await;
    }
    bed.received(&first, &first.send(email_to("small@example.net")).await).await;
    first.finish().await;

    // Another process finds what the first one has blocked.
    let second = bed.start(&sending).await;
    store.state().is_down = false;
    for (id, _) in earlier {
        bed.received(&second, id).await;
    }

    // It also resumes what it has blocked itself.
    store.state().is_down = true;
    bed.database.execute(&format!("update pending set due_at = now() where {is_later}")).await;
    for (id, _) in later {
        second.wait(id, |status| status.waiting_for.contains(is_blocked)).await;
    }
    store.state().is_down = false;
    for (number, (id, _)) in stored.iter().enumerate() {
        Invoice(number).assert_whole(&bed.received(&second, id).await);
    }
    second.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_failing_object_affects_only_its_messages_and_a_missing_one_is_named_as_the_cause() {
    let (bed, store) = tokio::join!(TestBed::new(), FaultyStore::start());
    let stored = store_invoices(&bed, &store, 6).await;
    let [(denied, denied_object), (broken, broken_object), (gone, gone_object), others @ ..] = &stored[..] else {
        unreachable!()
    };
    store.state().failing.insert(denied_object.clone(), StatusCode::FORBIDDEN);
    store.state().failing.insert(broken_object.clone(), StatusCode::INTERNAL_SERVER_ERROR);
    store.state().objects.remove(gone_object);
    // Only the faulty objects are read at first.
    bed.database.execute(&format!("update pending set due_at = now() + '1 day' where id > '{gone}'")).await;
    let app = bed.start(&store.add_to(bed.setup()).set("retry.pause", "1h")).await;
    for id in [denied, broken] {
        app.wait(id, |status| status.waiting_for.starts_with("its content, which could not be read; the next")).await;
    }
    bed.database.execute(&format!("update pending set due_at = now() where id > '{gone}'")).await;
    for (id, _) in others {
        bed.received(&app, id).await;
        assert_eq!(app.status(id).await.rounds, 1);
    }
    assert_eq!(bed.database.count("pending where obstacle = 'CONTENT_STORE_UNAVAILABLE'").await, 0);

    let cause = "because its body is missing from the content store";
    app.wait(gone, |status| status.waiting_for.contains(cause)).await;
    let listed = OperatorServiceClient::new(app.channel()).list_messages(ListMessagesRequest::default()).await;
    let summary = listed.unwrap().into_inner().messages.into_iter().find(|message| message.message_id == *gone);
    assert!(summary.unwrap().next_attempt_at.is_some());
    let give_up =
        format!("update pending set due_at = now(), give_up_at = now(), waits_again = true where id = '{gone}'");
    bed.database.execute(&give_up).await;
    let failed = app.wait_for(gone, Status::FailedRetriesExhausted).await;
    assert!(failed.waiting_for.ends_with(cause), "{}", failed.waiting_for);

    store.state().failing.clear();
    for id in [denied, broken] {
        bed.received(&app, id).await;
    }
    app.finish().await;
}

#[tokio::test]
async fn the_check_leaves_at_most_one_object_and_warns_of_versions() {
    let (database, store) = tokio::join!(Database::new(), FaultyStore::start());
    let client = store.client(&database);
    let check = async || {
        let delete = client.check().await.pop().unwrap();
        assert_eq!(delete.name, "delete");
        (delete.result, store.state().objects.len())
    };
    assert_eq!(check().await, (StepResult::Passed, 0));
    store.state().denies_deletes = true;
    assert_eq!([check().await, check().await], [(StepResult::Failed, 1); 2]);
    store.state().denies_deletes = false;
    store.state().lacks_delete_objects = true;
    assert_eq!([check().await, check().await], [(StepResult::Passed, 0); 2]);
    store.state().has_versions = true;
    assert_eq!(check().await, (StepResult::Inconclusive, 0));
    assert!(client.is_up());
}

#[tokio::test]
#[ignore = "slow"]
async fn changed_secrets_are_used_without_a_restart_but_only_for_the_same_store() {
    let (bed, store) = tokio::join!(TestBed::new(), FaultyStore::start());
    let folder = tempfile::tempdir().unwrap();
    let (key, token) = (folder.path().join("key"), folder.path().join("token"));
    let write_secrets = |secret: &str| [&key, &token].map(|file| fs::write(file, secret).unwrap());
    write_secrets("first");
    store.state().token = Some("first");
    let setup = store.add_to(bed.setup()).unset("content_store.key").set("content_store.key_file", key.to_str());
    let service = Process::start(&bed.database, &setup.set("content_store.session_token_file", token.to_str())).await;
    let is_uploaded = async |number| {
        let id = service.send(Invoice(number).request()).await;
        bed.received(&service, &id).await;
        bed.database.content_row(&id).await.part.is_some()
    };

    write_secrets("second");
    let line = service.wrote("content_store.session_token").await;
    assert!(line.contains("settings reloaded") && service.log().contains("content_store.key"), "{line}");
    store.state().token = Some("second");
    assert!(is_uploaded(0).await);

    service.reload("content_store.bucket = \"mail\"", "content_store.bucket = \"other\"");
    service.wrote("changed settings need a restart").await;
    write_secrets("third");
    service.hang_up();
    service.wrote("content_store.bucket, content_store.key, content_store.session_token").await;
    assert!(is_uploaded(1).await);
    service.finish().await;
}
