//! Removing many entries: to undo an import or a wrong hour, or by a file.

use postrider_config::{ComplaintScope, Suppression};
use postrider_email::delivery::{Bounce, BounceReason, DeliveryEvent, DeliveryEventKind, IncomingEvent, ProviderName};
use postrider_store::{EventRecorder, SuppressionCursor, SuppressionFilter};
use postrider_test_support::{
    postgres::Database,
    program::{CommandOutput, postrider, run_with_input},
};
use time::{Duration, OffsetDateTime};

use super::*;

/// Runs `postrider suppressions` with a file on its standard input.
async fn command(app: &TestApp, line: &str, file: &str) -> CommandOutput {
    let words = ["suppressions"].into_iter().chain(line.split(' ')).chain(["--address", app.url(), "--timeout", "120"]);
    run_with_input(postrider(words), file.as_bytes()).await
}

/// Each entry as "local part:client".
async fn listed(app: &TestApp) -> String {
    let name = |entry: &pb::Suppression| format!("{}:{}", entry.address.split('@').next().unwrap(), entry.client);
    entries(app).await.iter().map(name).collect::<Vec<_>>().join(" ")
}

#[tokio::test]
#[ignore = "slow"]
async fn undoing_an_import_keeps_the_entries_from_before_it() {
    let (_gateway, app) = service(Setup::new()).await;
    command(&app, "import -", "email\nu1@example.net\n").await.expect_success();
    command(&app, "add u2@example.net --reason complaint --for-client shop --note angry", "").await.expect_success();
    let before = entries(&app).await;
    let rows: String = (0..1500).map(|n| format!("Anna,u{n}@example.net,1 Main Street,,2019-03-14\n")).collect();
    let file = format!("Name,Email,Address,Tags,Created\n{rows}");

    let refused = command(&app, "import -", &file).await;
    assert!(refused.code == 2 && refused.err.contains("columns or words that Postrider does not know"), "{refused:?}");
    let imported = command(&app, "import - --all-rows --reason manual", &file).await;
    assert!(imported.expect_success().contains("1499 added"), "{imported:?}");
    let undo = imported.err.lines().find_map(|line| line.split_once("to undo it: postrider suppressions ")).unwrap().1;
    let too_much = command(&app, "remove --file -", &file).await;
    // That advice is for every choice of rows from this file, so it has only the beginning of the import's ID.
    let advice = too_much.err.trim_end().split_once("to undo the import: postrider suppressions ");
    assert!(too_much.code == 2 && advice.is_some_and(|(_, command)| undo.starts_with(command)), "{too_much:?}");
    let counted = command(&app, "remove --imported-from - --dry-run", &file).await;
    assert!(
        counted.expect_success().ends_with("(all)   MANUAL  1499\nentries that would be removed: 1499\n"),
        "{counted:?}"
    );
    let edited = command(&app, "remove --imported-from -", &format!("{file}Ben,ben@example.net,,,\n")).await;
    assert!(edited.code == 4 && edited.err.contains("was changed") && edited.err.contains("--import-id"), "{edited:?}");
    assert_eq!(
        command(&app, &format!("{undo} --domain other.example"), "").await.expect_success(),
        "entries removed: 0\n"
    );
    assert_eq!(command(&app, undo, "").await.expect_success(), "entries removed: 1499\n");
    assert_eq!(command(&app, undo, "").await.code, 4);
    assert_eq!(entries(&app).await, before);
    app.finish().await;
}

#[tokio::test]
async fn an_address_stays_until_both_of_its_imports_are_undone() {
    let (_gateway, app) = service(Setup::new()).await;
    let files = ["ada@x.example\nben@x.example\n", "ada@x.example\ncy@x.example\n"];
    for undone in [[(0, "ada: cy:"), (1, "")], [(1, "ada: ben:"), (0, "")]] {
        for file in files {
            command(&app, "import -", file).await.expect_success();
        }
        for (file, left) in undone {
            command(&app, "remove --imported-from -", files[file]).await.expect_success();
            assert_eq!(listed(&app).await, left);
        }
    }
    app.finish().await;
}

#[tokio::test]
async fn a_wildcard_is_not_added() {
    let (_gateway, app) = service(Setup::new()).await;
    let refused = command(&app, "add *@bots.example", "").await;
    assert!(refused.code == 5 && refused.err.contains("not a wildcard"), "{refused:?}");
    assert_eq!(listed(&app).await, "");
    app.finish().await;
}

#[tokio::test]
async fn filters_remove_only_the_entries_that_they_name() {
    let (_gateway, app) = service(Setup::new()).await;
    let rows = "('early@a.example', '', 'BOUNCE', '2026-03-14 08:59Z', null),
        ('wrong@a.example', '', 'BOUNCE', '2026-03-14 09:00Z', null),
        ('wrong@a.example', 'shop', 'COMPLAINT', '2026-03-14 09:30Z', null),
        ('other@b.example', '', 'BOUNCE', '2026-03-14 09:30Z', null),
        ('late@a.example', '', 'BOUNCE', '2026-03-14 10:00Z', null)";
    let columns = "address, client, reason, created_at, added_at";
    app.database.execute(&format!("insert into suppression ({columns}) values {rows}")).await;
    command(&app, "import - --reason manual", "email,date\nold@a.example,2019-01-01\nahead@a.example,2099-01-01\n")
        .await
        .expect_success();
    let hour = "--since 2026-03-14T09:00:00Z --before 2026-03-14T10:00:00Z";
    for (line, left) in [
        ("remove --added-since 2026-03-14T10:00:01Z", "early: late: other: wrong: wrong:shop"),
        ("remove wrong@a.example --dry-run", "early: late: other: wrong: wrong:shop"),
        (&format!("remove --domain a.example --reason bounce {hour}"), "early: late: other: wrong:shop"),
        ("remove --domain a.example --for-client shop", "early: late: other:"),
        ("remove --added-before 2026-03-14T09:00:00Z", "late: other:"),
    ] {
        command(&app, line, "").await.expect_success();
        assert_eq!(listed(&app).await, left, "{line}");
    }
    let target = "suppressions: one domain, only for shop";
    assert_eq!(app.database.count(&format!("audit_log where target = '{target}' and result = '1 removed'")).await, 1);
    let everything = operator(&app).remove_suppressions(pb::RemoveSuppressionsRequest::default()).await.unwrap_err();
    assert!(everything.message().contains("filter: is empty"), "{everything:?}");
    app.finish().await;
}

#[tokio::test]
async fn a_file_removes_its_addresses_and_an_export_exactly_its_entries() {
    let (_gateway, app) = service(Setup::new()).await;
    let all = "address,client,reason\na@x.example,,bounce\na@x.example,shop,complaint\n\
               b@x.example,,bounce\nb@x.example,shop,complaint\nc@x.example,,bounce\nc@x.example,shop,complaint\n";
    assert_eq!(command(&app, "import - --for-client news", all).await.code, 2);
    command(&app, "import -", all).await.expect_success();
    for (file, code, left) in [
        ("email\nc@x.example\nnobody\n", 2, "a: a:shop b: b:shop c: c:shop"),
        ("email\n", 0, "a: a:shop b: b:shop c: c:shop"),
        ("address,client,reason\na@x.example,,bounce\nb@x.example,shop,complaint\n", 0, "a:shop b: c: c:shop"),
        ("Name;Email;Town\nCy;C@x.example;Bonn\n", 0, "a:shop b:"),
    ] {
        assert_eq!((command(&app, "remove --file -", file).await.code, listed(&app).await.as_str()), (code, left));
    }
    app.finish().await;
}

/// Records an event of a message with one recipient, which happened that many minutes from now.
async fn report(app: &TestApp, id: &str, kind: DeliveryEventKind, minutes: i64) {
    let unknown = Bounce { permanent: true, reason: BounceReason::NoSuchAddress };
    let event = DeliveryEvent {
        kind,
        bounce: (kind == DeliveryEventKind::Bounced).then_some(unknown),
        cause: None,
        at: OffsetDateTime::now_utc() + Duration::minutes(minutes),
        recipient: None,
        provider: ProviderName::new("first"),
        code: String::new(),
        detail: String::new(),
    };
    let (deduplication_key, message_id) = (minutes.to_string(), Some(id.parse().unwrap()));
    let settings = Suppression { complaints: ComplaintScope::All, ..Suppression::default() };
    let incoming = IncomingEvent {
        event,
        deduplication_key,
        message_id,
        provider_message_id: None,
        is_about_other_address: false,
    };
    EventRecorder::new(app.database.store.events.clone(), &settings).record(vec![incoming], &[]).await.unwrap();
}

#[tokio::test]
async fn a_later_delivery_removes_no_entry() {
    let (_gateway, app) = service(Setup::new()).await;
    let (bounced, other) = (send(&app, to(GONE)).await.message_id, send(&app, to(GONE)).await.message_id);
    report(&app, &bounced, DeliveryEventKind::Bounced, 0).await;
    report(&app, &other, DeliveryEventKind::Delivered, 10).await;
    assert_eq!(listed(&app).await, "gone:");
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn an_address_that_was_added_a_second_time_stays_when_its_first_entry_is_removed() {
    use pb::SuppressionReason::{Manual, Unsubscribe};
    let (_gateway, app) = service(Setup::new()).await;
    let (bounce, unsubscribe) = ("add a@x.example --reason bounce", "add a@x.example --reason unsubscribe");
    for (first, second, removal, left) in [
        (bounce, unsubscribe, "remove --reason bounce --since 2020-01-01T00:00:00Z", Some(Unsubscribe)),
        (bounce, "import -", "remove --reason bounce", Some(Manual)),
        ("import -", "add a@x.example --reason manual", "remove --imported-from -", Some(Manual)),
        ("import -", "import - --reason complaint", "remove --imported-from -", None),
        (bounce, bounce, "remove --reason bounce", None),
        (bounce, unsubscribe, "remove --domain x.example", None),
    ] {
        let run = async |line: &str| {
            command(&app, line, if line.split(' ').any(|word| word == "-") { "a@x.example\n" } else { "" })
                .await
                .expect_success();
        };
        run(first).await;
        let before = entries(&app).await;
        run(second).await;
        assert_eq!(entries(&app).await, before, "{second}");
        run(removal).await;
        assert_eq!(entries(&app).await.first().map(pb::Suppression::reason), left, "{first}; {second}; {removal}");
        app.database.execute("delete from suppression").await;
    }
    app.finish().await;
}

#[tokio::test]
async fn a_complaint_outlasts_a_delivery_and_the_undoing_of_an_import() {
    let (_gateway, app) = service(Setup::new()).await;
    let ids = [send(&app, to(GONE)).await.message_id, send(&app, to(ADA)).await.message_id];
    command(&app, "add gone@example.net --reason bounce", "").await.expect_success();
    command(&app, "import -", ADA).await.expect_success();
    for id in &ids {
        report(&app, id, DeliveryEventKind::Complained, 0).await;
        report(&app, id, DeliveryEventKind::Delivered, 10).await;
    }
    assert_eq!(command(&app, "remove --imported-from -", ADA).await.code, 4);
    let reasons: Vec<_> = entries(&app).await.iter().map(pb::Suppression::reason).collect();
    assert_eq!(reasons, [pb::SuppressionReason::Complaint; 2]);
    app.finish().await;
}

#[tokio::test]
async fn undoing_a_page_of_an_import_does_not_read_the_rest_of_the_list() {
    // Right after an import, the table's statistics are missing or out of date.
    for statistics in ["", "analyze suppression"] {
        let database = Database::new().await;
        let import = format!(
            "alter table suppression set (autovacuum_enabled = false);
            insert into suppression (address, client, reason, created_at, import_id)
            select md5(n::text) || '@example.org', '', 'BOUNCE', now(), 'wrong'
            from generate_series(1, 20000) as n;
            {statistics}"
        );
        database.execute(&import).await;
        let list = &database.store.suppressions;
        let filter = SuppressionFilter { import_id: Some("wrong".into()), ..Default::default() };
        let page = list.list(&filter, &SuppressionCursor::default(), 1_000).await.unwrap();
        assert_eq!(list.remove_entries(&page, &filter).await.unwrap(), 1_000);
        database.store.close().await;
        database.sessions_ended().await;

        let read = "select seq_tup_read + idx_tup_fetch from pg_stat_user_tables where relname = 'suppression'";
        let read: i64 = database.scalar(read).await;
        assert!((1_000..10_000).contains(&read), "{read} rows were read; {statistics}");
    }
}
