//! Behaviour that all adapters of HTTP APIs share. The table of adapters and rows is printed.

mod checks;
mod damaged;
mod mime_email;
mod rows;

use std::time::Duration;

use base64::{Engine, prelude::BASE64_STANDARD};
use postrider_email::{
    delivery::Outcome,
    message::{Message, UnknownOutcome},
};
use postrider_provider::Provider;
use postrider_test_support::{
    clock::{TestClock, skip_time},
    providers::{
        Way, postmark,
        subject::{SUBJECTS, Subject},
    },
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpListener,
    task::JoinSet,
};

use self::rows::ROWS;
use super::{Behaviour, HttpPeer, build, carried_by_all, health, send_request, summary, to_one};

#[tokio::test]
async fn two_adapters_pass_every_row() {
    assert_rows(&SUBJECTS[..2]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn all_other_adapters_pass_every_row() {
    assert_rows(&SUBJECTS[2..]).await;
}

async fn assert_rows(subjects: &[&'static Subject]) {
    let _clock = TestClock::without_stalls();
    let mut cells = JoinSet::new();
    for (column, &subject) in subjects.iter().enumerate() {
        cells.spawn(async move {
            let mut found = Vec::new();
            for row in &ROWS {
                found.push(row.try_with(subject).await);
            }
            (column, found)
        });
    }
    let mut columns = cells.join_all().await;
    columns.sort_by_key(|(column, _)| *column);
    let columns: Vec<Vec<Result<(), String>>> = columns.into_iter().map(|(_, found)| found).collect();

    let kinds = subjects.iter().map(|subject| format!("{:>11}", subject.kind)).collect::<String>();
    eprintln!("{:<48}{kinds}", "");
    let mut wrong = Vec::new();
    for (line, row) in ROWS.iter().enumerate() {
        let cells = columns.iter().map(|column| if column[line].is_ok() { "ok" } else { "FAIL" });
        eprintln!("{:<48}{}", row.name, cells.map(|cell| format!("{cell:>11}")).collect::<String>());
        for (subject, column) in subjects.iter().zip(&columns) {
            wrong.extend(column[line].as_ref().err().map(|found| format!("{}, {}: {found}", subject.kind, row.name)));
        }
    }
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n"));
}

#[tokio::test]
async fn a_process_that_was_frozen_reads_the_response() {
    let (subject, listener) = (&postmark::SUBJECT, TcpListener::bind("127.0.0.1:0").await.unwrap());
    let account = build(&(subject.settings)(&Way::to(&format!("http://{}", listener.local_addr().unwrap()))));
    let serve = async {
        let (mut socket, _) = listener.accept().await.unwrap();
        socket.read_u8().await.unwrap();
        skip_time(Duration::from_mins(1)).await;
        socket.write_all((subject.accept)().as_bytes()).await.unwrap();
        socket
    };
    let (outcome, _socket) = tokio::join!(account.send(send_request(to_one(), &[0])), serve);
    assert_eq!(summary(&outcome), "ACCEPTED RECIPIENT 200 / healthy");
    assert!(outcome.provider_message_id.is_some());
}

/// A change to an email, and its name.
type Change = (&'static str, fn(&mut Message));

#[tokio::test]
async fn the_content_of_an_email_cannot_add_headers() {
    const EVIL: &str = "a\r\nBcc: eve@example.com";
    let changes: [Change; 8] = [
        ("the subject", |m| m.email.subject = EVIL.to_owned()),
        ("the sender's name", |m| m.email.from.name = Some(EVIL.to_owned())),
        ("a recipient's name", |m| m.email.bcc[0].name = Some(EVIL.to_owned())),
        ("the name for answers", |m| m.email.reply_to[0].name = Some(EVIL.to_owned())),
        ("the name of a header", |m| m.email.headers[0].name = EVIL.to_owned()),
        ("the value of a header", |m| m.email.headers[0].value = EVIL.to_owned()),
        ("the name of a file", |m| m.email.attachments[0].filename = format!("{EVIL}.pdf")),
        ("a tag", |m| m.email.tags[0] = EVIL.to_owned()),
    ];
    for subject in SUBJECTS {
        let mut peer = HttpPeer::start(&[Behaviour::Answer((subject.accept)())]).await;
        let account = build(&(subject.settings)(&Way::to(&peer.base())));
        for (what, change) in changes {
            let mut message = message(UnknownOutcome::Resend);
            change(&mut message);
            let found = uniform(&account.send(send_request(message, &[0, 1, 2, 3])).await);
            assert_eq!(found, "UNFIT_HERE MESSAGE_AT_PROVIDER encoding / neutral", "{}: {what}", subject.kind);
        }
        assert!(peer.is_quiet(), "{}", subject.kind);
    }
}

#[tokio::test]
async fn emails_above_the_size_limit_are_not_offered() {
    for subject in SUBJECTS {
        let mut peer = HttpPeer::start(&[Behaviour::Answer((subject.accept)())]).await;
        let account = build(&(subject.settings)(&Way::to(&peer.base())));
        let Some(limit) = account.capabilities().max_bytes else { continue };
        let mut message = message(UnknownOutcome::Resend);
        message.email.attachments[0].content = vec![0; usize::try_from(limit).unwrap() / 4 * 3].into();
        let found = uniform(&account.send(send_request(message, &[0, 1, 2, 3])).await);
        assert_eq!(found, "UNFIT_HERE MESSAGE_AT_PROVIDER size / neutral", "{}", subject.kind);
        assert!(peer.is_quiet(), "{}", subject.kind);
    }
}

#[tokio::test]
async fn without_a_separate_envelope_only_the_offered_recipients_are_named() {
    for subject in SUBJECTS {
        let mut peer = HttpPeer::start(&[Behaviour::Answer((subject.accept)())]).await;
        let account = build(&(subject.settings)(&Way::to(&peer.base())));
        if account.capabilities().separate_envelope {
            continue;
        }
        let message = message(UnknownOutcome::Resend);
        let outcome = account.send(send_request(message.clone(), &[1, 3])).await;
        assert_eq!(outcome.verdicts.len(), 2, "{}", subject.kind);
        let request = peer.request().await;
        let body = BASE64_STANDARD.decode(&request.body).unwrap_or(request.body);
        let text = String::from_utf8_lossy(&body).into_owned() + &format!("{:?}", request.headers);
        let named = ["anna", "boris", "vera", "archive"].map(|name| text.contains(&format!("{name}@")));
        assert_eq!(named, [false, true, false, true], "{}", subject.kind);
    }
}

/// The email of every row. It is larger than what a connection buffers.
fn message(unknown_outcome: UnknownOutcome) -> Message {
    Message { unknown_outcome, ..carried_by_all() }
}

async fn send(account: &dyn Provider, unknown_outcome: UnknownOutcome) -> Outcome {
    account.send(send_request(message(unknown_outcome), &[0, 1, 2, 3])).await
}

/// One line for an outcome that is the same for all recipients.
fn uniform(outcome: &Outcome) -> String {
    let verdict = |(_, verdict): &(_, postrider_email::delivery::Verdict)| {
        format!("{} {} {}", verdict.class.as_str(), verdict.scope.as_str(), verdict.code)
    };
    let mut verdicts: Vec<String> = outcome.verdicts.iter().map(verdict).collect();
    assert_eq!(verdicts.len(), 4, "a verdict for each recipient");
    verdicts.dedup();
    format!("{} / {}", verdicts.join(" | "), health(outcome.signal))
}
