//! An application's cancellation is final, and a bulk change says what it means.

use std::time::{Duration, SystemTime};

use postrider_email::delivery::{Bounce, BounceReason, DeliveryEventKind};
use postrider_proto::v1::{self as pb, EmailResult, NotArrivedReason, ProviderMode, Status, message_selection};
use postrider_test_support::{
    caller::{email_to, held},
    documents::read,
    events::reports::{event, record},
    program::{postrider, run},
};

use super::{ADA, BOB, System, again, assert_refused, described, operator, resend, with_key};

const NO_CONDITION: &str = "INVALID_REQUEST: the request is invalid: selection.filter: has no condition";

fn for_concert(address: &str) -> pb::SendEmailRequest {
    let mut request = pb::SendEmailRequest { idempotency_key: String::new(), ..email_to(address) };
    request.email.as_mut().unwrap().tags = vec!["concert".into()];
    request
}

fn for_tomorrow(request: pb::SendEmailRequest) -> pb::SendEmailRequest {
    pb::SendEmailRequest { send_at: Some((SystemTime::now() + Duration::from_hours(24)).into()), ..request }
}

fn selecting(filter: pb::MessageFilter) -> Option<pb::MessageSelection> {
    Some(pb::MessageSelection { selection: Some(message_selection::Selection::Filter(filter)) })
}

impl System {
    /// Sends an email that bounces, since the mailbox is full.
    pub(super) async fn bounced(&self, request: pb::SendEmailRequest) -> String {
        let id = self.sent(request).await;
        self.bounce(&id).await;
        id
    }

    pub(super) async fn bounce(&self, id: &str) {
        let mut bounce = event(id.parse().unwrap(), "relay", DeliveryEventKind::Bounced, "");
        bounce.event.bounce = Some(Bounce { permanent: false, reason: BounceReason::MailboxFull });
        record(&self.app.database, vec![bounce]).await;
    }

    /// Sends again what did not arrive, and returns why each recipient was skipped. Nobody may get a copy.
    async fn skips_of_bulk_resend(&self, statuses: &[Status]) -> Vec<String> {
        let filter = pb::MessageFilter {
            delivery: pb::DeliveryFilter::NotArrived.into(),
            statuses: statuses.iter().map(|status| *status as i32).collect(),
            ..Default::default()
        };
        let request = pb::ResendMessagesRequest { filter: Some(filter), ..Default::default() };
        let answer = operator(&self.app).resend_messages(request).await.unwrap().into_inner();
        assert_eq!(answer.count, 0, "{answer:?}");
        answer.skipped_recipients.into_iter().map(|skipped| skipped.reason).collect()
    }
}

#[tokio::test]
async fn a_reminder_that_is_canceled_after_its_bounce_is_sent_again_only_by_its_id() {
    let system = System::start().await;
    let id = system.bounced(email_to(ADA)).await;
    let before = system.app.status(&id).await;
    let answer = system.app.cancel(&id).await;
    assert_eq!((answer.status(), answer.result()), (Status::SuccessSent, EmailResult::NotArrived));
    assert_eq!(system.app.cancel(&id).await, answer);
    let after = system.app.status(&id).await;
    assert_eq!((&after.recipients, after.events.len()), (&before.recipients, before.events.len() + 1));
    assert_eq!(after.recipients[0].not_arrived_reason(), NotArrivedReason::MailboxFull);

    for statuses in [&[][..], &[Status::Canceled, Status::SuccessSent]] {
        assert_eq!(system.skips_of_bulk_resend(statuses).await, ["its application has canceled it"]);
    }
    let copy = resend(&system.app, "", again(&id, "")).await.unwrap();
    assert_eq!(copy.warnings, ["its application has canceled the email"]);
    system.received(&copy.message_id).await;
    system.bounce(&copy.message_id).await;
    assert_eq!(system.skips_of_bulk_resend(&[]).await, ["its application has canceled it"]);
    system.app.finish().await;
}

#[tokio::test]
async fn a_cancellation_ends_a_waiting_copy_and_forbids_the_retry_of_an_unknown_outcome() {
    let system = System::start().await;
    let bounced = system.bounced(email_to(ADA)).await;
    let unknown = system.sent_with_fault(held(email_to(BOB)), "drop-after-dot", Status::FailedOutcomeUnknown).await;
    system.app.set_provider_mode("relay", ProviderMode::Off).await.unwrap();
    let copy = resend(&system.app, "", again(&bounced, "")).await.unwrap().message_id;

    system.app.cancel(&bounced).await;
    system.app.wait_for(&copy, Status::Canceled).await;
    assert_eq!(system.app.cancel(&unknown).await.status(), Status::FailedOutcomeUnknown);
    system.app.set_provider_mode("relay", ProviderMode::On).await.unwrap();
    assert_eq!(system.skips_of_bulk_resend(&[]).await.len(), 1);
    let selection = selecting(pb::MessageFilter { client: "default".into(), ..Default::default() });
    let retry = pb::RetryMessagesRequest { selection, include_outcome_unknown: true, ..Default::default() };
    assert_eq!(operator(&system.app).retry_messages(retry).await.unwrap().into_inner().count, 0);
    system.app.finish().await;
}

#[tokio::test]
async fn a_clients_filter_needs_a_condition_cancels_finished_emails_too_and_is_audited() {
    let system = System::start().await;
    let api = system.with_clients(|setup| setup.set("clients.default.scopes", vec!["send", "list"])).await;
    system.bounced(for_concert(ADA)).await;
    let waiting = system.app.send(for_tomorrow(for_concert(BOB))).await;
    let other = system.app.send(for_tomorrow(email_to(BOB))).await;
    let cancel = async |key, filter| {
        let request = pb::CancelMessagesRequest { selection: selecting(filter), dry_run: false };
        let answer = operator(&api).cancel_messages(with_key(request, key)).await;
        answer.map(|answer| answer.into_inner().count).map_err(described)
    };

    let empty = pb::MessageFilter::default();
    let of_client = pb::MessageFilter { client: "default".into(), ..empty.clone() };
    let with_scheduled = pb::MessageFilter { scheduled: pb::ScheduledFilter::Included.into(), ..empty.clone() };
    for (key, filter) in
        [("default", &empty), ("default", &of_client), ("default", &with_scheduled), ("operate", &empty)]
    {
        assert_refused(cancel(key, filter.clone()).await, NO_CONDITION);
    }
    assert_refused(
        cancel("operate", of_client).await,
        "INVALID_REQUEST: the request is invalid: selection.filter.scheduled: is needed",
    );
    let selection = selecting(empty.clone());
    let mut as_operator = operator(&system.app);
    let retry = pb::RetryMessagesRequest { selection: selection.clone(), ..Default::default() };
    let confirm = pb::ConfirmMessagesRequest { selection: selection.clone(), ..Default::default() };
    assert_refused(as_operator.retry_messages(retry).await.map_err(described), NO_CONDITION);
    assert_refused(as_operator.confirm_messages(confirm).await.map_err(described), NO_CONDITION);
    assert_eq!(system.count("audit_log").await, 0);

    assert_eq!(cancel("default", pb::MessageFilter { tag: "concert".into(), ..empty }).await, Ok(1));
    system.app.wait_for(&waiting, Status::Canceled).await;
    system.app.wait_for(&other, Status::NotYetSent).await;
    assert_eq!(system.count("audit_log where client = 'default' and result = '1 canceled'").await, 1);
    assert_eq!(system.skips_of_bulk_resend(&[]).await, ["its application has canceled it"; 2]);
    let release = pb::ReleaseRestoredMessagesRequest { selection, ..Default::default() };
    as_operator.release_restored_messages(release).await.expect("a release needs no condition");
    tokio::join!(system.app.finish(), api.finish());
}

#[tokio::test]
async fn the_runbooks_command_for_a_paused_lane_spares_reminders_and_other_lanes() {
    let system = System::start().await;
    system.app.set_provider_mode("relay", ProviderMode::Off).await.unwrap();
    let in_lane = system.app.send(for_concert(ADA)).await;
    let code = pb::SendEmailRequest { priority: pb::Priority::High.into(), ..for_concert(ADA) };
    let others = system.app.send_all([code, for_tomorrow(for_concert(BOB))]).await;

    let runbook = read("deploy/runbook.md");
    let (_, section) = runbook.split_once("## LANE_PAUSED").unwrap();
    let line = section.split('`').find_map(|code| code.strip_prefix("postrider cancel")).unwrap();
    let line = line.replace("NAME", "default").replace("--dry-run", "");
    let line = format!("cancel {line} --address {}", system.app.url());
    system.app.wait_for_all(&others, Status::NotYetSent).await;
    system.app.wait_for(&in_lane, Status::NotYetSent).await;
    assert_eq!(run(postrider(line.split_whitespace())).await.expect_success(), "1 was canceled\n");
    system.app.wait_for(&in_lane, Status::Canceled).await;

    let unstated = run(postrider(["cancel", "--all", "--address", system.app.url()])).await;
    assert!(unstated.code != 0 && unstated.err.contains("--scheduled excluded"), "{unstated:?}");
    system.app.wait_for_all(&others, Status::NotYetSent).await;
    system.app.finish().await;
}
