//! Commands that change many things change only what their user named, and ask first on a terminal.

use std::{
    process::Stdio,
    time::{Duration, SystemTime},
};

use postrider_devtools::sandbox::http::Fault;
use postrider_primitives::rfc3339;
use postrider_test_support::program::{CommandOutput, Program, postrider, run, run_with_input};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};

use super::{EMAIL, service, terminal::with_a_terminal};

const UNKNOWN: &str = "01a231ab-bfb8-7e39-84bf-7aabb408eade";

async fn send(program: &Program, options: &[&str]) -> String {
    program.run([&EMAIL[..], options].concat()).await.out.split(' ').next().expect("an id").to_owned()
}

async fn schedule(program: &Program, client: &str) -> String {
    let send_at = rfc3339::seconds((SystemTime::now() + Duration::from_secs(86_400)).into()).unwrap();
    send(program, &["--client", client, "--send-at", &send_at]).await
}

async fn answering(program: &Program, arguments: &str, answer: &str) -> CommandOutput {
    run_with_input(with_a_terminal(program, arguments, &[]), format!("{answer}\n").as_bytes()).await
}

#[tokio::test]
async fn an_option_that_only_looks_like_a_filter_is_refused() {
    let with_id = format!("cancel {UNKNOWN} --tag news");
    for (line, cause) in [
        ("cancel --client news --all", "use --of-client"),
        ("--client news cancel --tag news", "use --of-client"),
        ("retry --client=news --all", "use --of-client"),
        ("list --client nobody", "use --of-client"),
        ("erase --client news ada@example.org", "of every client"),
        ("erase --client news --tag news", "use --of-client"),
        ("erase ada@example.org --tag news", "either by one address"),
        ("erase ada@example.org bob@example.org", "either by one address"),
        ("erase --dry-run", "either by one address"),
        ("webhooks --client news", "use --of-client"),
        ("webhooks --of-client news retry shop", "not to retry"),
        ("webhooks --limit 1 retry shop", "not to retry"),
        ("suppressions add ada@example.org --client news", "use --for-client"),
        ("suppressions --client news remove ada@example.org", "use --for-client"),
        ("--client news suppressions import -", "use --for-client"),
        ("suppressions list --client news", "use --for-client"),
        ("suppressions export --client news", "use --for-client"),
        ("suppressions remove --reason bounce --address ada@localhost", "does not select an email address"),
        ("suppressions remove ada@example.org --reason bounce", "cannot be used with"),
        ("suppressions remove --for-client news --dry-run", "for all entries of a client, add --since"),
        ("suppressions remove --dry-run", "<ADDRESS>"),
        (&with_id, "not both"),
        ("list --status DELAYED", "--delivery DELAYED selects"),
    ] {
        let output = run(postrider(line.split(' '))).await;
        assert!(output.code == 2 && output.err.contains(cause), "{line}: {output:?}");
    }
}

#[tokio::test]
async fn a_wildcard_gets_a_note_with_the_filter_for_a_domain() {
    let (_gateway, program) = service().await;
    for (line, hint) in [
        ("list --status WAITING_TO_RETRY --sender *@example.com", "--sender example.com selects"),
        ("cancel --dry-run --recipient *@example.org", "--recipient-domain example.org selects"),
    ] {
        let output = program.run(line.split(' ')).await;
        assert!(output.code == 0 && output.err.contains(hint), "{line}: {output:?}");
    }
}

#[tokio::test]
async fn an_empty_filter_is_refused() {
    let of_messages = "--of-client --provider --recipient --tag --correlation-id --document-type --status --outcome \
                       --since --before --recipient-domain --delivery --cause";
    let of_entries = "--domain --for-client --reason --since --before --added-since --added-before --imported-from \
                      --import-id";
    for (command, options) in [
        ("cancel --all", of_messages),
        ("retry --all", "--of-client"),
        ("list", "--recipient"),
        ("webhooks", "--of-client"),
        ("suppressions list", "-- --domain"),
        ("suppressions remove", of_entries),
        ("suppressions remove", "-- --file"),
    ] {
        for option in options.split_whitespace() {
            let output = run(postrider(command.split(' ').chain([option, ""]))).await;
            assert_eq!(output.code, 2, "{command} {option}: {output:?}");
        }
    }
}

#[tokio::test]
async fn a_period_that_ends_before_it_begins_is_refused() {
    for (since, before) in [("--since", "--before"), ("--added-since", "--added-before")] {
        let period = [since, "2026-03-14T10:00:01Z", before, "2026-03-14T11:00:00+01:00"];
        let output = run(postrider(["suppressions", "remove"].into_iter().chain(period))).await;
        assert!(output.code == 2 && output.err.contains(&format!("{since} is later than {before}")), "{output:?}");
    }
}

#[tokio::test]
async fn the_caller_can_still_be_named_beside_a_filter() {
    let (_gateway, program) = service().await;
    let own = schedule(&program, "news").await;
    for client in ["news", "shop", "billing"] {
        schedule(&program, client).await;
    }
    assert_eq!(program.run(["cancel", "--client", "news", &own]).await.expect_success(), format!("{own}  CANCELED\n"));
    assert_eq!(
        program
            .run(["cancel", "--client", "ops", "--of-client", "news", "--scheduled=included"])
            .await
            .expect_success(),
        "1 was canceled\n"
    );

    program.workspace.write("profiles.toml", "[default]\nclient_id = \"news\"\n");
    let of_profile =
        program.run(["cancel", "--all", "--scheduled=included", "--dry-run", "--profiles", "profiles.toml"]).await;
    assert_eq!(of_profile.expect_success(), "2 would be canceled\n");
    for (line, result) in
        [("cancel --all --scheduled=included", "2 were canceled\n"), ("suppressions add ada@example.org", "added\n")]
    {
        let mut command = program.postrider(line.split(' '));
        command.env("POSTRIDER_CLIENT", "news");
        assert_eq!(run(command).await.expect_success(), result);
    }
    program.stop().await;
}

#[tokio::test]
#[ignore = "needs script"]
async fn a_terminal_shows_the_count_for_each_client_and_asks() {
    let (gateway, program) = service().await;
    gateway.set_fault(Fault::Status { code: 422, retry_after: None }).expect("a fault");
    send(&program, &["--client", "shop", "--wait"]).await;
    gateway.set_fault(Fault::None).expect("no fault");
    schedule(&program, "news").await;
    schedule(&program, "news").await;
    program.workspace.write("list.csv", "ada@example.org\nben@example.org\n");
    let changes = async || program.database().count("audit_log").await;

    for (line, question, result) in [
        ("suppressions import list.csv", "(all) MANUAL 2 SERVER Suppress 2 addresses? [y/N]", "2 added"),
        (
            "suppressions remove --domain example.org",
            "(all) MANUAL 2 SERVER Remove 2 entries? [y/N]",
            "entries removed: 2",
        ),
        (
            "cancel --status not_yet_sent --scheduled included",
            "CLIENT MESSAGES news 2 SERVER Cancel 2 messages? [y/N]",
            "2 were canceled",
        ),
        ("retry --all", "CLIENT MESSAGES shop 1 SERVER Retry 1 message? [y/N]", "1 will be retried"),
        (
            "erase nobody@example.com",
            "SERVER Erase 0 messages with this address, of every client? [y/N]",
            "0 were erased",
        ),
        ("erase --of-client news", "SERVER Erase 2 messages of client news? [y/N]", "2 were erased"),
    ] {
        let question = question.replace("SERVER", &format!("Server: {}", program.address));
        let before = changes().await;
        let declined = answering(&program, line, "").await;
        let shown = declined.out.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(declined.code == 1 && shown.contains(&question), "{line}: {declined:?}");
        assert_eq!(changes().await, before, "{line}");
        let confirmed = answering(&program, line, "y").await;
        assert!(confirmed.expect_success().contains(result), "{line}: {confirmed:?}");
    }

    schedule(&program, "news").await;
    schedule(&program, "billing").await;
    let both = answering(&program, "cancel --status not_yet_sent --scheduled included", "no").await;
    assert!(both.out.contains("billing  1\r\nnews     1\r\n"), "{both:?}");
    let piped = answering(&program, "cancel --all --scheduled included | cat", "no").await;
    assert!(piped.out.contains("[y/N]") && piped.out.contains("nothing was changed"), "{piped:?}");
    for line in ["--of-client news --yes", "--of-client billing </dev/null"] {
        let output = run(with_a_terminal(&program, &format!("cancel --scheduled included {line}"), &[])).await;
        assert!(output.expect_success().contains("1 was canceled") && !output.out.contains("[y/N]"), "{output:?}");
    }
    program.stop().await;
}

#[tokio::test]
async fn retry_says_why_it_skips_a_message() {
    let (gateway, program) = service().await;
    let (sent, waiting) = (send(&program, &["--wait"]).await, schedule(&program, "shop").await);
    gateway.set_fault(Fault::Status { code: 422, retry_after: None }).expect("a fault");
    let (failed, late) = (send(&program, &["--wait"]).await, send(&program, &["--wait"]).await);
    program.database().execute(&format!("update pending set expire_at = now() where id = '{late}'")).await;
    for (id, code, cause) in [
        (&*sent, 13, "it was sent"),
        (&waiting, 10, "it has not failed"),
        (&late, 11, "its expire_at has passed"),
        (UNKNOWN, 4, "there is no such message"),
    ] {
        let output = program.run(["retry", id]).await;
        assert_eq!((output.code, output.out.as_str()), (code, "0 will be retried\n"), "{output:?}");
        assert!(output.err.contains(&format!("{id}: {cause}")), "{output:?}");
    }
    assert_eq!(program.run(["retry", "--dry-run", &failed, UNKNOWN]).await.code, 4);
    let told: Value =
        serde_json::from_str(program.run(["retry", "--output=json", &failed, &sent]).await.expect_success())
            .expect("JSON");
    assert_eq!((&told["count"], &told["skipped"][0]["status"]), (&1.into(), &"SUCCESS_SENT".into()));
    assert_eq!(program.run(["retry", "--tag", "none"]).await.expect_success(), "0 will be retried\n");
    program.stop().await;
}

#[tokio::test]
async fn an_option_for_scheduled_messages_selects_nothing_and_the_start_of_1970_everything() {
    let (_gateway, program) = service().await;
    for command in ["cancel", "resend"] {
        let refused = program.run([command, "--scheduled", "included"]).await;
        assert!(refused.code != 0 && refused.err.contains("select messages by"), "{refused:?}");
    }

    // The API refuses an empty time.
    program.run(["suppressions", "add", "ada@example.org"]).await.expect_success();
    let output = program.run(["suppressions", "remove", "--since", "1970-01-01T00:00:00Z", "--dry-run"]).await;
    assert!(output.expect_success().ends_with("would be removed: 1\n"), "{output:?}");
    program.stop().await;
}

#[tokio::test]
#[ignore = "needs script"]
async fn a_confirmed_command_changes_what_it_has_listed_and_says_how_many_it_has_left() {
    let (gateway, program) = service().await;
    gateway.set_fault(Fault::Status { code: 422, retry_after: None }).expect("a fault");
    for (line, client) in [("resend --result not-arrived", "resent"), ("cancel --status failed", "canceled")] {
        let fail = async || send(&program, &["--client", client, "--wait"]).await;
        let shown = fail().await;
        let mut command = with_a_terminal(&program, &format!("{line} --of-client {client}"), &[]);
        let mut terminal = command.stdin(Stdio::piped()).kill_on_drop(true).spawn().expect("it starts");
        let mut screen = BufReader::new(terminal.stdout.take().expect("its output"));
        let mut preview = Vec::new();
        while !preview.ends_with(b"[y/N]") {
            assert!(screen.read_until(b']', &mut preview).await.expect("it writes") > 0, "{}", preview.escape_ascii());
        }
        let preview = String::from_utf8(preview).expect("text");
        assert!(preview.lines().any(|row| row.contains(&shown) && row.contains("anna@example.com")), "{preview}");

        let later = fail().await;
        terminal.stdin.as_mut().expect("its input").write_all(b"y\n").await.expect("it reads");
        let mut result = String::new();
        screen.read_to_string(&mut result).await.expect("it writes");
        assert!(result.contains("1 more message matches, and was left for the next time"), "{result}");
        for (id, status) in [(shown, "CANCELED"), (later, "FAILED_NOT_RETRYABLE")] {
            assert_eq!(program.database().count(&format!("outbox where id = '{id}' and status = '{status}'")).await, 1);
        }
    }
    program.stop().await;
}
