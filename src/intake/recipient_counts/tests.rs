use futures_util::FutureExt as _;
use postrider_email::message::{Email, EmailAddress, Mailbox};
use tokio::time::advance;

use super::*;

const MINUTE: Duration = Duration::from_secs(60);
const PROBLEM_LIFETIME: Duration = Duration::from_secs(600);

/// Builds an email. `recipients` has the form `"TO; CC; BCC"`, where each list has local parts separated by spaces.
fn email(recipients: &str) -> Email {
    let mailbox =
        |local: &str| Mailbox { name: None, address: EmailAddress::parse(&format!("{local}@example.org")).unwrap() };
    let mut lists = recipients.split(';').map(|list| list.split_whitespace().map(mailbox).collect::<Vec<_>>());
    let mut email = Email::new(mailbox("shop"), lists.next().unwrap());
    email.cc = lists.next().unwrap_or_default();
    email.bcc = lists.next().unwrap_or_default();
    email
}

fn message(client: &str, recipients: &str) -> Message {
    Message::new(ClientId::new(client), OffsetDateTime::UNIX_EPOCH, email(recipients))
}

fn any_id() -> MessageId {
    MessageId::new_at(OffsetDateTime::now_utc())
}

fn send(counts: &RecipientCounts, client: &str, recipients: &str, limit: u32) -> Result<MessageId, RecipientLimited> {
    let (message, id) = (message(client, recipients), any_id());
    let reserved = counts.reserve(&message, limit).now_or_never().unwrap();
    reserved.inspect_err(|refusal| counts.record_refusal(&message, *refusal))?.confirm(id);
    Ok(id)
}

fn problems(counts: &RecipientCounts) -> Vec<Problem> {
    counts.problems(OffsetDateTime::now_utc(), PROBLEM_LIFETIME)
}

#[test]
fn the_limit_is_for_one_client_and_one_address() {
    let counts = RecipientCounts::new();
    // The cases run in order, with a limit of 2. Each gives the position of the recipient that causes a refusal.
    let cases = [
        ("shop", "ada ADA; ada; archive", None),
        ("shop", "bob; Ada; archive", None),
        ("shop", "ada", Some(0)),
        ("shop", "bob; ada", Some(1)),
        ("shop", "bob;; archive", None),
        ("shop", "cleo;; archive", None),
        ("shop", ";; cleo ada", Some(1)),
        ("cron", "ada", None),
    ];
    for (client, recipients, expected) in cases {
        let refused = send(&counts, client, recipients, 2).err().map(|refusal| refusal.index);
        assert_eq!(refused, expected, "{client} to {recipients}");
    }
}

#[test]
fn an_email_counts_for_the_hour_in_which_it_is_due() {
    let counts = RecipientCounts::new();
    // The cases run in order, with a limit of 1. All are accepted at the start of an hour, and are due minutes later.
    for (minutes, is_accepted) in [(60, true), (119, false), (120, true), (10_080, true), (0, true), (59, false)] {
        let scheduled_for = Some(OffsetDateTime::UNIX_EPOCH + Duration::from_mins(minutes));
        let message = Message { scheduled_for, ..message("shop", "ada") };
        let reserved = counts.reserve(&message, 1).now_or_never().unwrap();
        assert_eq!(reserved.map(|reservation| reservation.confirm(any_id())).is_ok(), is_accepted, "{minutes}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_refusal_says_when_the_hour_ends_and_does_not_extend_it() {
    let counts = RecipientCounts::new();
    // Emails from before the limit was set count too.
    send(&counts, "shop", "ada", 0).unwrap();
    advance(20 * MINUTE).await;
    send(&counts, "shop", "bob", 1).unwrap();
    assert_eq!(send(&counts, "shop", "ada", 1).unwrap_err().retry_after, 40 * MINUTE);
    assert_eq!(send(&counts, "shop", "ada bob", 1).unwrap_err().retry_after, 60 * MINUTE);
    advance(40 * MINUTE).await;
    send(&counts, "shop", "ada", 1).unwrap();
    assert_eq!(send(&counts, "shop", "ada", 1).unwrap_err().retry_after, 60 * MINUTE);
}

#[test]
fn only_a_stored_email_uses_up_the_limit() {
    let (counts, message) = (RecipientCounts::new(), message("shop", "ada"));
    let [first, mut second, mut third] = [(); 3].map(|()| Box::pin(counts.reserve(&message, 1)));
    let duplicate = first.now_or_never().unwrap().unwrap();
    assert!(second.as_mut().now_or_never().is_none() && third.as_mut().now_or_never().is_none());
    drop(duplicate);
    let stored = second.now_or_never().unwrap().unwrap();
    assert!(third.as_mut().now_or_never().is_none());
    stored.confirm(any_id());
    assert!(third.now_or_never().unwrap().is_err());
}

#[tokio::test(start_paused = true)]
async fn a_loop_is_a_problem_that_leads_to_a_message_and_ends_by_itself() {
    let counts = RecipientCounts::new();
    for index in 0..500 {
        send(&counts, "shop", &format!("customer{index};; archive"), 0).unwrap();
    }
    assert!(problems(&counts).is_empty());

    let ids: Vec<MessageId> = (0..200).map(|_| send(&counts, "shop", "lovelace;; archive", 0).unwrap()).collect();
    let [problem] = problems(&counts).try_into().unwrap();
    assert_eq!(problem.key(), "MANY_EMAILS_TO_ONE_ADDRESS client=shop");
    assert_eq!(problem.example, ids.last().copied());
    assert!(
        ![&problem.summary, &problem.detail, &problem.next_step.to_string()]
            .iter()
            .any(|text| text.contains("lovelace"))
    );

    advance(PROBLEM_LIFETIME - MINUTE).await;
    send(&counts, "shop", "lovelace", 0).unwrap();
    assert_eq!(problems(&counts), [problem]);
    advance(MINUTE).await;
    assert!(problems(&counts).is_empty());
}

#[test]
fn a_loop_that_the_limit_stops_is_a_problem_too() {
    let counts = RecipientCounts::new();
    let id = send(&counts, "shop", "ada", 1).unwrap();
    for _ in 0..MANY_REFUSALS {
        assert!(problems(&counts).is_empty());
        send(&counts, "shop", "ada", 1).unwrap_err();
    }
    let [problem] = problems(&counts).try_into().unwrap();
    assert!(problem.summary.contains("has reached its limit"), "{problem:?}");
    assert_eq!(problem.example, Some(id));
}
