use super::*;
use crate::delivery::{Doubt, Reach, Row, reach::tests::steps};

const ONE: RecipientIndex = RecipientIndex(0);
const NOW: OffsetDateTime = datetime!(2026-01-02 0:00 UTC);
const HOUR: Duration = Duration::from_hours(1);

/// A message with one recipient, this status, and the history of these steps.
fn message(status: Status, text: &str) -> StoredMessage {
    let mut message = StoredMessage::new(Row::new(status, NOW + HOUR), 1);
    (message.entries, message.reports) = steps(text);
    for entry in &message.entries {
        message.row.count_attempt(entry);
        if entry.class == Some(OutcomeClass::OutcomeUnknown) {
            message.row.unknown_since.get_or_insert(entry.at);
        }
    }
    message
}

fn retry(includes_unknown: bool) -> Event<'static> {
    let (copied, served) = (&[], &[]);
    Event::Retried(Retry {
        includes_unknown,
        includes_too_old: false,
        longest_wait: HOUR,
        is_copy: false,
        copied,
        served,
    })
}

#[test]
fn a_cancellation_ends_the_attempts_and_stores_its_cause() {
    use CancelCause::{Application as ByApplication, ApplicationTooLate, Closed, Withdrawn};
    use Canceler::{Application, Operator};
    for (status, text, by, after, cause) in [
        (Status::NotYetSent, "", Application, Status::Canceled, Some(ByApplication)),
        (Status::RequiredResend, "a:503", Operator, Status::Canceled, Some(Withdrawn)),
        (Status::RequiredResend, "a:500", Application, Status::Canceled, Some(ByApplication)),
        (Status::RequiredResend, "a:500", Operator, Status::Canceled, Some(Closed)),
        (Status::FailedRetriesExhausted, "a:503", Operator, Status::Canceled, Some(Closed)),
        (Status::RequiredResend, "a:lost", Application, Status::FailedOutcomeUnknown, Some(ByApplication)),
        (Status::RequiredResend, "a:lost", Operator, Status::Canceled, Some(Closed)),
        (Status::FailedOutcomeUnknown, "a:lost", Application, Status::FailedOutcomeUnknown, Some(ApplicationTooLate)),
        (Status::FailedOutcomeUnknown, "a:lost", Operator, Status::Canceled, Some(Closed)),
        (Status::InProcess, "", Operator, Status::InProcess, None),
        (Status::SuccessSent, "a:accepted", Operator, Status::SuccessSent, None),
        (Status::InProcess, "", Application, Status::InProcess, Some(ApplicationTooLate)),
        (Status::SuccessSent, "a:accepted", Application, Status::SuccessSent, Some(ApplicationTooLate)),
        (Status::Expired, "a:503", Application, Status::Expired, Some(ApplicationTooLate)),
    ] {
        let mut message = message(status, text);
        let reach = message.history().reach(ONE);
        message.apply(Event::Canceled(by), NOW).ok();
        let stored_cause = message.entries.last().and_then(|entry| entry.cancel_cause);
        assert_eq!((message.row.status, stored_cause), (after, cause), "{status:?}, {text}, {by:?}");
        assert_eq!(message.history().reach(ONE), reach, "{status:?}, {text}, {by:?}");
        assert_eq!(message.history().is_canceled_by_application(), by == Application);
        assert!(message.clone().apply(retry(true), NOW).is_err());

        let once = message.clone();
        message.apply(Event::Canceled(by), NOW).ok();
        assert_eq!(message, once, "a second call changes nothing: {status:?}, {text}, {by:?}");
    }
}

#[test]
fn an_email_that_is_canceled_after_a_lost_reply_is_not_retried_but_can_be_confirmed() {
    let mut message = message(Status::RequiredResend, "a:lost");
    message.apply(Event::Canceled(Canceler::Application), NOW).unwrap();
    assert_eq!(message.apply(retry(true), NOW), Err(Unchanged::Canceled));
    assert_eq!(message.history().reach(ONE), Reach::Maybe(Doubt::LostReply));

    message.apply(Event::Confirmed("the log shows it"), NOW).unwrap();
    assert_eq!((message.row.status, message.history().reach(ONE)), (Status::SuccessSent, Reach::Accepted));
    assert_eq!(message.row.last_attempt.unwrap().provider, Some(ProviderName::new("a")));
}

#[test]
fn a_retry_that_may_double_an_email_needs_the_operators_consent() {
    for (status, text, without_consent) in [
        (Status::FailedRetriesExhausted, "a:503", Ok(())),
        (Status::FailedRetriesExhausted, "a:500", Err(Unchanged::MayHaveArrived)),
        (Status::FailedOutcomeUnknown, "a:lost", Err(Unchanged::MayHaveArrived)),
    ] {
        assert_eq!(message(status, text).apply(retry(false), NOW), without_consent, "{text}");
        let mut message = message(status, text);
        message.apply(retry(true), NOW).unwrap();
        assert_eq!((message.row.status, message.row.due_at), (Status::RequiredResend, Some(NOW)), "{text}");
    }
}

#[test]
fn a_failed_email_that_has_given_way_to_its_copy_is_not_retried() {
    let mut message = message(Status::FailedRetriesExhausted, "a:503");
    message.apply(Event::Copied(&[ONE]), NOW).unwrap();
    assert_eq!(message.entries.last().unwrap().cancel_cause, Some(CancelCause::Replaced));
    assert_eq!(message.apply(retry(true), NOW), Err(Unchanged::Finished));
}

#[test]
fn a_bounce_from_before_a_restore_ends_the_hold_for_a_confirmation_and_a_release_alike() {
    let release = Event::Released { includes_unknown: true, longest_wait: HOUR };
    for event in [Event::Confirmed(""), release] {
        let mut message = message(Status::InProcess, "a:blocked");
        message.apply(Event::Restored, NOW).unwrap();
        assert_eq!(message.apply(event, NOW), Err(Unchanged::Reported));
        assert_eq!((message.row.status, message.history().reach(ONE)), (Status::SuccessSent, Reach::No));
    }
}
