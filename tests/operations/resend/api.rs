//! `ResendMessage`.

use futures_util::future::join_all;
use postrider_proto::v1::{
    Attachment, EraseMessagesRequest, GetMessageRequest, MessageFilter, MessageIds, MessageSelection, Priority,
    ResendMessageRequest, RetryMessagesRequest, SendEmailRequest, Status, message_selection::Selection,
};
use postrider_test_support::caller::{email_to, until};
use time::{OffsetDateTime, format_description::well_known::Rfc2822};

use super::{
    ADA, BOB, HIDDEN, OTHER, System, again, assert_refused, described, headers, operator, resend, to_three, with_key,
};

pub(super) fn in_an_hour() -> Option<prost_types::Timestamp> {
    Some(prost_types::Timestamp { seconds: OffsetDateTime::now_utc().unix_timestamp() + 3_600, nanos: 0 })
}

fn retry(selection: Selection) -> RetryMessagesRequest {
    RetryMessagesRequest { selection: Some(MessageSelection { selection: Some(selection) }), ..Default::default() }
}

#[tokio::test]
async fn a_copy_is_a_separate_message_with_the_same_content_and_both_name_each_other() {
    let system = System::start().await;
    let mut request = SendEmailRequest { ignore_suppression: true, expire_at: in_an_hour(), ..to_three() };
    request.set_priority(Priority::High);
    let email = request.email.as_mut().unwrap();
    email.tags = vec!["invoice".into()];
    email.attachments =
        vec![Attachment { filename: "a.pdf".into(), content: b"%PDF-1.7\n".to_vec().into(), ..Default::default() }];
    let first = system.sent(request).await;
    let resent = resend(&system.app, "", again(&first, "")).await.unwrap();
    assert_eq!(resent.recipients, [ADA, BOB, HIDDEN]);
    assert!(!resent.deduplicated && !resent.first_canceled && resent.warnings[0].contains("may arrive twice"));

    let copy = resent.message_id;
    let ((_, first_mime), (recipients, mime)) = (system.received(&first).await, system.received(&copy).await);
    assert_eq!(recipients, [ADA, BOB, HIDDEN]);
    assert_ne!(headers(&mime, "Message-ID"), headers(&first_mime, "Message-ID"));
    let read = async |id: &str| {
        let request = GetMessageRequest { message_id: id.into(), ..Default::default() };
        let message = operator(&system.app).get_message(request).await.unwrap().into_inner();
        (message.status.unwrap(), message.request.unwrap())
    };
    let ((of_first, asked), (of_copy, copied)) = (read(&first).await, read(&copy).await);
    assert_eq!(copied, SendEmailRequest { ignore_suppression: false, ..asked });
    assert_eq!((of_first.copies, of_first.copy_of), (vec![copy.clone()], String::new()));
    assert_eq!((of_copy.copies, of_copy.copy_of), (Vec::<String>::new(), first.clone()));
    let entry = format!(
        "audit_log where action = 'RESEND_MESSAGE' and messages = '{{{first},{copy}}}' and address is null \
         and target = '1 message, to the same recipients' and result = 'copy accepted'"
    );
    assert_eq!(system.count(&entry).await, 1);
    system.app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_date_is_the_later_of_acceptance_and_send_at_also_after_a_retry_and_a_copy_has_its_own() {
    let system = System::start().await;
    let accepted_at = async |id: &str| system.app.status(id).await.accepted_at.unwrap().seconds;
    let date_of = async |id: &str| {
        let (_, mime) = system.received(id).await;
        OffsetDateTime::parse(headers(&mime, "Date")[0], &Rfc2822).unwrap().unix_timestamp()
    };
    let scheduled = |address: &str, seconds: i64| SendEmailRequest {
        send_at: Some(prost_types::Timestamp { seconds, nanos: 0 }),
        ..email_to(address)
    };

    let overdue = system.sent(scheduled(BOB, 1_000_000_000)).await;
    assert_eq!(date_of(&overdue).await, accepted_at(&overdue).await);

    let send_at = OffsetDateTime::now_utc().unix_timestamp() + 3;
    let first = system.failed(scheduled(ADA, send_at)).await;
    let expected = send_at.max(accepted_at(&first).await);
    until("that second is over", || async { OffsetDateTime::now_utc().unix_timestamp() > expected }).await;
    let by_id = Selection::Ids(MessageIds { message_ids: vec![first.clone()] });
    operator(&system.app).retry_messages(retry(by_id)).await.unwrap();
    assert_eq!(date_of(&first).await, expected);

    let copy = resend(&system.app, "", again(&first, "")).await.unwrap().message_id;
    assert_eq!(date_of(&copy).await, accepted_at(&copy).await);
    system.app.finish().await;
}

#[tokio::test]
async fn copies_are_not_limited_for_one_address() {
    let system = System::start().await;
    let first = system.sent(email_to(ADA)).await;
    let app = system.with_clients(|setup| setup.set("policy.emails_per_recipient_per_hour", 1)).await;
    let mut latest = first;
    for _ in 0..2 {
        latest = resend(&app, "operate", again(&latest, "")).await.unwrap().message_id;
        system.app.wait_for(&latest, Status::SuccessSent).await;
    }
    tokio::join!(system.app.finish(), app.finish());
}

#[tokio::test]
#[ignore = "slow"]
async fn a_copy_for_one_address_names_nobody_else_and_only_operate_may_choose_another() {
    let system = System::start().await;
    let (first, app) = (system.sent(to_three()).await, system.with_clients(|setup| setup).await);
    assert_refused(
        resend(&app, "inspect", again(&first, "")).await,
        "SCOPE_MISSING: this client lacks the scope support",
    );
    for dry_run in [true, false] {
        let request = ResendMessageRequest { dry_run, ..again(&first, OTHER) };
        assert_refused(resend(&app, "support", request).await, "SCOPE_MISSING: another recipient");
    }
    assert_eq!(system.count("message").await, 1);
    for (key, to, expected) in
        [("support", "BOB@example.org", BOB), ("support", HIDDEN, HIDDEN), ("operate", OTHER, OTHER)]
    {
        let copy = resend(&app, key, again(&first, to)).await.unwrap().message_id;
        let (recipients, mime) = system.received(&copy).await;
        assert_eq!(recipients, [expected]);
        let named: Vec<_> = [ADA, BOB, HIDDEN, OTHER].into_iter().filter(|address| mime.contains(address)).collect();
        assert_eq!(named, [expected], "{mime}");
    }
    let entry = "audit_log where client = 'operate' and target = '1 message, to another address'";
    assert_eq!(system.count(&format!("{entry} and address = '{OTHER}'")).await, 1);
    operator(&system.app)
        .erase_messages(EraseMessagesRequest { address: OTHER.into(), ..Default::default() })
        .await
        .unwrap();
    assert_eq!(system.app.database.columns_containing(OTHER).await, [""; 0]);
    assert_eq!(system.app.status(&first).await.copies.len(), 3);
    tokio::join!(system.app.finish(), app.finish());
}

#[tokio::test]
async fn calls_with_one_key_send_one_copy_also_concurrently_and_at_two_processes() {
    let system = System::start().await;
    let (first, app) = (system.failed(email_to(ADA)).await, system.with_clients(|setup| setup).await);
    let request = ResendMessageRequest { idempotency_key: "ticket 7".into(), ..again(&first, "") };
    let calls = [&system.app, &app].into_iter().cycle().take(8).map(|app| resend(app, "support", request.clone()));
    let answers: Vec<_> = join_all(calls).await.into_iter().map(Result::unwrap).collect();
    let copy = answers[0].message_id.clone();
    assert!(answers.iter().all(|answer| answer.message_id == copy), "{answers:?}");
    assert_eq!(answers.iter().filter(|answer| !answer.deduplicated).count(), 1);
    system.received(&copy).await;
    assert_eq!((system.count("message").await, system.count("audit_log").await), (2, 1));

    // A duplicate gets its answer even if the request would be refused by now.
    system.suppress(ADA, "").await;
    assert_eq!(resend(&app, "support", request.clone()).await.unwrap().message_id, copy);
    let changed = ResendMessageRequest { to: OTHER.into(), extra: true, ..request };
    assert_refused(resend(&app, "operate", changed).await, "IDEMPOTENCY_KEY_REUSED");
    tokio::join!(system.app.finish(), app.finish());
}

#[tokio::test]
async fn a_failed_message_is_canceled_if_the_copy_takes_its_place() {
    let system = System::start().await;
    for (request, to, is_canceled) in [(email_to(ADA), OTHER, true), (to_three(), "", true), (to_three(), BOB, false)] {
        let first = system.failed(request).await;
        let planned =
            resend(&system.app, "", ResendMessageRequest { dry_run: true, ..again(&first, to) }).await.unwrap();
        assert_eq!(system.app.status(&first).await.status(), Status::FailedNotRetryable);
        let resent = resend(&system.app, "", again(&first, to)).await.unwrap();
        assert_eq!((planned.first_canceled, resent.first_canceled), (is_canceled, is_canceled), "{to}");
        assert_eq!(
            resent.warnings.concat().contains("a retry sends it to the recipients without a copy"),
            !is_canceled
        );
        system.received(&resent.message_id).await;
        let of_client = MessageFilter { client: "default".into(), ..Default::default() };
        let all = RetryMessagesRequest { dry_run: true, ..retry(Selection::Filter(of_client)) };
        assert_eq!(
            operator(&system.app).retry_messages(all).await.unwrap().into_inner().count,
            u64::from(!is_canceled)
        );
    }
    system.app.finish().await;
}

#[tokio::test]
async fn a_suppressed_recipient_is_named_and_only_operate_may_remove_the_entry() {
    let system = System::start().await;
    let (first, app) = (system.sent(to_three()).await, system.with_clients(|setup| setup).await);
    system.suppress(BOB, "").await;
    system.suppress(BOB, "news").await;
    let refusal = "RECIPIENT_SUPPRESSED: bob@example.org is on the suppression list for all clients (MANUAL, since 20";
    assert_refused(resend(&app, "support", again(&first, "")).await, refusal);
    let planned = resend(&app, "support", ResendMessageRequest { dry_run: true, ..again(&first, "") }).await.unwrap();
    let entries: Vec<_> = planned.suppressions.iter().map(|entry| (&*entry.address, &*entry.client)).collect();
    assert_eq!((planned.message_id.as_str(), entries), ("", vec![(BOB, "")]));
    let removing = ResendMessageRequest { remove_suppression: true, ..again(&first, BOB) };
    assert_refused(resend(&app, "support", removing.clone()).await, "SCOPE_MISSING");
    assert_eq!((system.count("message").await, system.count("suppression").await), (1, 2));

    let resent = resend(&app, "operate", removing).await.unwrap();
    assert_eq!(system.received(&resent.message_id).await.0, [BOB]);
    assert_eq!(system.app.database.scalar::<String>("select string_agg(client, ',') from suppression").await, "news");
    assert_eq!(system.count("audit_log where action = 'REMOVE_SUPPRESSION' and client = 'operate'").await, 1);
    tokio::join!(system.app.finish(), app.finish());
}

#[tokio::test]
async fn a_message_that_cannot_be_sent_again_is_refused_with_the_reason() {
    let system = System::start().await;
    let waiting = system.app.send(SendEmailRequest { send_at: in_an_hour(), ..email_to(BOB) }).await;
    let (erased, sent) = (system.sent(email_to(HIDDEN)).await, system.sent(email_to(ADA)).await);
    let erasure = EraseMessagesRequest { address: HIDDEN.into(), ..Default::default() };
    operator(&system.app).erase_messages(erasure).await.unwrap();
    let secret = system.failed(SendEmailRequest { sensitive: true, ..email_to(OTHER) }).await;
    let long_key = ResendMessageRequest { idempotency_key: "k".repeat(257), ..again(&sent, "") };
    for (request, refusal) in [
        (again(&waiting, ""), "RESEND_REFUSED: the message is still on its way"),
        (again(&secret, ""), "RESEND_REFUSED: the email is marked as sensitive"),
        (again(&erased, ""), "CONTENT_NOT_STORED"),
        (again("7fffffff-bfb8-7e39-84bf-7aabb408eade", ""), "MESSAGE_NOT_FOUND"),
        (again("x", ""), "INVALID_REQUEST: the request is invalid: message_id"),
        (again(&sent, "a@example.org\r\nBcc: b@example.org"), "INVALID_REQUEST: the request is invalid: to"),
        (long_key, "INVALID_REQUEST: the request is invalid: idempotency_key"),
    ] {
        assert_refused(resend(&system.app, "", request).await, refusal);
    }
    assert_eq!(
        (system.count("message").await, system.count("audit_log where action = 'RESEND_MESSAGE'").await),
        (4, 0)
    );
    system.app.finish().await;
}

#[tokio::test]
async fn the_present_policy_and_quota_of_the_client_apply() {
    let system = System::start().await;
    let (first, of_other) = (system.sent(email_to(ADA)).await, system.app.send_as("gone", email_to(BOB)).await);
    let app = system
        .with_clients(|setup| {
            setup
                .set("clients.default.policy.recipients", vec!["example.org"])
                .set("clients.default.messages_per_day", 1)
        })
        .await;
    until("both are sent", || async { system.count("pending").await == 0 }).await;
    assert_refused(resend(&app, "operate", again(&of_other, "")).await, "RESEND_REFUSED: client gone, which");
    let refusal = "RESEND_REFUSED: the present settings for client default refuse the copy: email.to[0]";
    assert_refused(resend(&app, "operate", again(&first, OTHER)).await, refusal);
    let copy = resend(&app, "operate", again(&first, "")).await.unwrap().message_id;
    system.received(&copy).await;
    assert_refused(resend(&app, "operate", again(&copy, "")).await, "QUOTA_USED_UP: client default has");
    assert_eq!(system.app.status(&first).await.copies, std::slice::from_ref(&copy));
    tokio::join!(system.app.finish(), app.finish());
}

#[tokio::test]
async fn support_retries_one_message_by_its_id_and_no_more() {
    let system = System::start().await;
    let ids = [system.failed(email_to(ADA)).await, system.failed(email_to(BOB)).await];
    let app = system.with_clients(|setup| setup).await;
    let by_ids = |ids: &[String]| Selection::Ids(MessageIds { message_ids: ids.to_vec() });
    let of_ada = Selection::Filter(MessageFilter { recipient: ADA.into(), ..Default::default() });
    for (key, selection, missing) in [
        ("support", by_ids(&ids), "operate"),
        ("support", of_ada, "operate"),
        ("inspect", by_ids(&ids[..1]), "support"),
    ] {
        let answer = operator(&app).retry_messages(with_key(retry(selection), key)).await;
        assert_refused(answer.map_err(described), &format!("SCOPE_MISSING: this client lacks the scope {missing}"));
    }
    operator(&app).retry_messages(with_key(retry(by_ids(&ids[..1])), "support")).await.unwrap();
    system.received(&ids[0]).await;
    assert_eq!(system.app.status(&ids[1]).await.status(), Status::FailedNotRetryable);
    tokio::join!(system.app.finish(), app.finish());
}

#[tokio::test]
#[ignore = "slow"]
async fn an_erasure_follows_copies_to_other_addresses_in_both_directions() {
    let system = System::start().await;
    let erase = async |address: &str| {
        let request = EraseMessagesRequest { address: address.into(), ..Default::default() };
        let erased = operator(&system.app).erase_messages(request).await.unwrap().into_inner();
        (erased.count, erased.still_on_their_way)
    };
    for (name, kept) in [("first", 0), ("second", 0), ("third", 0), ("nobody", 3)] {
        let address = |of: &str| format!("{of}@{name}.example");
        let mut last =
            system.sent(SendEmailRequest { idempotency_key: String::new(), ..email_to(&address("first")) }).await;
        for (wrong, to) in [("first", "second"), ("second", "third")] {
            let request = ResendMessageRequest { in_place_of: address(wrong), ..again(&last, &address(to)) };
            last = resend(&system.app, "", request).await.unwrap().message_id;
            system.received(&last).await;
        }
        let erased = address(name);
        assert_eq!([erase(&erased).await, erase(&erased).await], [(3 - kept, 0), (0, 0)], "{erased}");
        assert_eq!(system.count("message where content <> ''").await, kept as i64, "{erased}");
    }

    let first = system.sent(SendEmailRequest { idempotency_key: String::new(), ..email_to(HIDDEN) }).await;
    let api = system.with_clients(|setup| setup).await;
    system.app.finish().await;
    resend(&api, "operate", ResendMessageRequest { in_place_of: HIDDEN.into(), ..again(&first, OTHER) }).await.unwrap();
    let request = EraseMessagesRequest { address: HIDDEN.into(), ..Default::default() };
    let erased = operator(&api).erase_messages(with_key(request, "operate")).await.unwrap().into_inner();
    assert_eq!((erased.count, erased.still_on_their_way), (0, 1));
    api.finish().await;
}

#[tokio::test]
async fn a_second_copy_gets_a_warning_and_the_first_message_says_that_it_was_sent_again() {
    let system = System::start().await;
    let first = system.failed(email_to(ADA)).await;
    system.relay.set_fault("reject:*".parse().unwrap()).unwrap();
    let copy = resend(&system.app, "", again(&first, "")).await.unwrap();
    assert!(copy.first_canceled && copy.warnings.is_empty(), "{copy:?}");
    system.app.wait_for(&copy.message_id, Status::FailedNotRetryable).await;
    system.relay.set_fault("none".parse().unwrap()).unwrap();
    system.app.database.execute("delete from suppression").await;
    let second = resend(&system.app, "", again(&first, "")).await.unwrap();
    assert_eq!(second.warnings, [format!("it was sent again before, as message {}", copy.message_id)]);
    let request = GetMessageRequest { message_id: first, ..Default::default() };
    let summary = operator(&system.app).get_message(request).await.unwrap().into_inner().summary;
    assert!(summary.starts_with("Not sent: ") && summary.contains(" (55"), "{summary}");
    assert!(summary.contains("). Its copy ") && summary.contains(&format!(" to {ADA} is ")), "{summary}");
    system.app.finish().await;
}
