//! A filter selects the same emails in a command, in the console and in the API.

use std::collections::BTreeSet;

use postrider_email::filter::{CONDITIONS, Condition, ValueKind};
use postrider_proto::v1::{
    self as pb, ListMessagesRequest, MessageFilter, SendEmailRequest, Status,
    operator_service_client::OperatorServiceClient,
};
use postrider_test_support::{
    program::{CommandOutput, postrider, run},
    visitor::Visitor,
};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};
use time::{Duration, OffsetDateTime, format_description::well_known::Rfc3339};

use super::{KEY, OUTAGE, System, email_about};

/// A condition as people write it, and what that means in the API.
struct Case {
    name: &'static str,
    text: String,
    set: Box<dyn Fn(&mut MessageFilter)>,
}

fn case(name: &'static str, text: &str, set: impl Fn(&mut MessageFilter) + 'static) -> Case {
    Case { name, text: text.to_owned(), set: Box::new(set) }
}

fn text_cases(name: &'static str, texts: &[&'static str], field: fn(&mut MessageFilter) -> &mut String) -> Vec<Case> {
    texts.iter().map(|&text| case(name, text, move |filter| *field(filter) = text.to_owned())).collect()
}

fn status_case(text: &str, statuses: &'static [Status]) -> Case {
    case("status", text, move |filter| filter.statuses = statuses.iter().map(|status| *status as i32).collect())
}

/// `middle` is a time between the first email and the last.
fn cases(middle: OffsetDateTime) -> Vec<Case> {
    let at = |time: OffsetDateTime| Some(std::time::SystemTime::from(time).into());
    let in_berlin = middle.to_offset(time::macros::offset!(+1)).format(&Rfc3339).unwrap();
    let hour_ago = OffsetDateTime::now_utc() - Duration::HOUR;
    let mut cases = vec![
        status_case("sent", &[Status::SuccessSent]),
        status_case("queued", &[Status::NotYetSent, Status::InProcess, Status::RequiredResend]),
        status_case("canceled,not-yet-sent", &[Status::Canceled, Status::NotYetSent]),
        case("last_outcome", "accepted", |filter| filter.set_last_outcome(pb::OutcomeClass::Accepted)),
        case("delivery", "not-arrived", |filter| filter.set_delivery(pb::DeliveryFilter::NotArrived)),
        case("delivery", "NONE", |filter| filter.set_delivery(pb::DeliveryFilter::None)),
        case("result", "pending,not-arrived", |filter| {
            filter.results = vec![pb::EmailResult::Pending.into(), pb::EmailResult::NotArrived.into()];
        }),
        case("cause", "ip", |filter| filter.set_cause(pb::EventCause::Ip)),
        case("scheduled", "only", |filter| filter.set_scheduled(pb::ScheduledFilter::Only)),
        case("held", "only", |filter| filter.held = true),
        case("copies", "only", |filter| filter.copies = true),
        case("late", "0s", |filter| filter.late = Some(prost_types::Duration::default())),
        case("by_backup", "only", |filter| filter.by_backup = true),
        case("accepted_after", &in_berlin, move |filter| filter.accepted_after = at(middle)),
        case("accepted_after", "1h", move |filter| filter.accepted_after = at(hour_ago)),
        case("accepted_before", &in_berlin, move |filter| filter.accepted_before = at(middle)),
        case("accepted_before", "1h", move |filter| filter.accepted_before = at(hour_ago)),
        case("due_after", &in_berlin, move |filter| filter.due_after = at(middle)),
        case("due_before", &in_berlin, move |filter| filter.due_before = at(middle)),
        case("priority", "high", |filter| filter.set_priority(pb::Priority::High)),
    ];
    cases.extend(text_cases("client", &["shop", "billing"], |filter| &mut filter.client));
    cases.extend(text_cases("provider", &["primary", "backup", "(none)"], |filter| &mut filter.provider));
    cases.extend(text_cases("failed_provider", &["primary"], |filter| &mut filter.failed_provider));
    cases.extend(text_cases("sender", &["News@example.org", "example.org"], |filter| &mut filter.sender));
    cases.extend(text_cases("recipient", &["ADA@example.net"], |filter| &mut filter.recipient));
    cases.extend(text_cases("recipient_domain", &["Bücher.example"], |filter| &mut filter.recipient_domain));
    cases.extend(text_cases("subject", &["MÄRZ & 1+1"], |filter| &mut filter.subject));
    cases.extend(text_cases("tag", &["vip"], |filter| &mut filter.tag));
    cases.extend(text_cases("correlation_id", &["order-1"], |filter| &mut filter.correlation_id));
    cases.extend(text_cases("document_type", &["invoice"], |filter| &mut filter.document_type));
    cases
}

/// Each bit of `bits` decides one field.
async fn send(system: &System, bits: u8, is_scheduled: bool) -> String {
    let pick = |bit: u8, choices: [&'static str; 2]| choices[usize::from(bits >> bit & 1)];
    let to = pick(0, ["ada@example.net", "bob@bücher.example"]);
    let mut request = email_about(to, pick(1, ["Für März & 1+1", "Hello"]));
    let email = request.email.as_mut().unwrap();
    email.from.as_mut().unwrap().address = pick(2, ["news@example.org", "shop@example.com"]).to_owned();
    email.tags = vec![pick(3, ["vip", "other"]).to_owned()];
    email.document_type = pick(4, ["INVOICE", ""]).to_owned();
    let send_at = is_scheduled.then(|| std::time::SystemTime::from(OffsetDateTime::now_utc() + Duration::HOUR).into());
    let request = SendEmailRequest { correlation_id: pick(5, ["order-1", "order-2"]).to_owned(), send_at, ..request };
    let priority = if bits & 0x80 == 0 { pb::Priority::Normal } else { pb::Priority::High }.into();
    let request = SendEmailRequest { idempotency_key: uuid::Uuid::now_v7().to_string(), priority, ..request };
    let id = system.app.send_as(pick(6, ["shop", "billing"]), request).await;
    if !is_scheduled {
        system.reach(std::slice::from_ref(&id), Status::SuccessSent).await;
    }
    id
}

async fn list_command(system: &System, options: &[&str]) -> CommandOutput {
    run_command(system, &[&["list", "--output", "json"], options].concat()).await
}

async fn run_command(system: &System, arguments: &[&str]) -> CommandOutput {
    let mut command = postrider(arguments.iter().copied());
    command.env("POSTRIDER_ADDRESS", system.app.url());
    run(command).await
}

#[tokio::test]
async fn a_filter_selects_the_same_emails_in_a_command_the_console_and_the_api() {
    let (system, mut rng) = (System::start().await, StdRng::seed_from_u64(1));
    let mut ids = Vec::new();
    for bits in [0, u8::MAX, rng.random(), rng.random(), rng.random()] {
        ids.push(send(&system, bits, false).await);
    }
    let middle = OffsetDateTime::now_utc();
    for _ in 0..3 {
        ids.push(send(&system, rng.random(), true).await);
    }
    system.set_fault(OUTAGE);
    ids.push(send(&system, rng.random(), false).await);
    let bounce = format!(
        "insert into delivery_event (
            message_id, fingerprint, occurred_at, kind, bounce_reason, cause, recipient_index, provider, code, detail
        ) values ('{}', 1, now(), 'BOUNCED', 'BLOCKED', 'IP', 0, 'primary', '550', '')",
        ids[2]
    );
    system.app.database.execute(&bounce).await;
    let hold = "update pending set obstacle = 'RESTORED', due_before_restore = due_at";
    system.app.database.execute(&format!("{hold} where id = '{}'", ids[5])).await;
    let link = "insert into copy_link (client, idempotency_key, first_id) select client, key, gen_random_uuid()";
    system.app.database.execute(&format!("{link} from idempotency where message_id = '{}'", ids[3])).await;

    let (cases, visitor) = (cases(middle), Visitor::signed_in(&system.app, KEY).await);
    let mut selections = Vec::from_iter(cases.iter().map(|case| vec![case]));
    for _ in 0..4 {
        let mut together = Vec::from_iter(cases.sample(&mut rng, 2));
        together.dedup_by_key(|case| case.name);
        selections.push(together);
    }
    let among_ids = |text: &str| BTreeSet::from_iter(ids.iter().filter(|id| text.contains(*id)).cloned());
    let mut selective = BTreeSet::new();
    for selection in selections {
        let (mut filter, mut options) = (MessageFilter::default(), Vec::new());
        let mut query = url::form_urlencoded::Serializer::new(String::new());
        for case in &selection {
            (case.set)(&mut filter);
            let condition = Condition::named(case.name).unwrap();
            options.push(condition.option.unwrap());
            options.extend((!matches!(condition.kind, ValueKind::Flag)).then_some(case.text.as_str()));
            query.append_pair(case.name, &case.text);
        }
        let request = ListMessagesRequest { filter: Some(filter), ..Default::default() };
        let page = OperatorServiceClient::new(system.app.channel()).list_messages(request).await.unwrap().into_inner();
        let by_api = BTreeSet::from_iter(page.messages.into_iter().map(|message| message.message_id));
        assert_eq!(among_ids(list_command(&system, &options).await.expect_success()), by_api, "{options:?}");
        let console = visitor.get(&format!("messages?{}", query.finish())).await;
        assert_eq!((console.status, among_ids(&console.body)), (200, by_api.clone()), "{options:?}");
        if selection.len() == 1 && (1..ids.len()).contains(&by_api.len()) {
            selective.insert(selection[0].name);
        }
        assert!(options != ["--provider", "(none)"] || by_api.len() == 3, "{by_api:?}");
    }
    let offered = CONDITIONS.iter().filter(|condition| condition.option.is_some());
    assert_eq!(selective, BTreeSet::from_iter(offered.map(|condition| condition.name)));
    system.app.finish().await;
}

#[tokio::test]
async fn a_period_selects_what_has_become_due_in_it_except_to_cancel_or_erase() {
    let system = System::start().await;
    system.set_fault("reject:*");
    let mut ids = Vec::new();
    for to in ["due@example.net", "later@example.net", "ordinary@example.net"] {
        ids.push(system.app.send(email_about(to, "Hello")).await);
    }
    system.reach(&ids, Status::FailedNotRetryable).await;
    let start = OffsetDateTime::now_utc();
    let since = start.format(&Rfc3339).unwrap();
    for (id, send_at) in [(&ids[0], "now()"), (&ids[1], "now() + interval '1 hour'")] {
        system.app.database.execute(&format!("update message set send_at = {send_at} where id = '{id}'")).await;
    }
    let among_ids = |text: &str| Vec::from_iter(ids.iter().filter(|id| text.contains(*id)).cloned());

    // Each of these finds its candidates in another way.
    for option in ["--of-client=default", "--status=failed", "--provider=primary", "--recipient=due@example.net"] {
        let listed = list_command(&system, &["--since", &since, option]).await;
        assert_eq!(among_ids(listed.expect_success()), ids[..1], "{option}");
    }
    let ended = list_command(&system, &["--since", &since, "--before", &since]).await;
    assert!(among_ids(ended.expect_success()).is_empty());
    for (verb, count, has_note) in [("retry", 1, false), ("cancel", 0, true), ("erase", 0, true)] {
        let output = run_command(&system, &[verb, "--since", &since, "--dry-run"]).await;
        assert!(output.expect_success().starts_with(&format!("{count} ")), "{output:?}");
        assert_eq!(output.err.contains("left out 1 message that was accepted earlier"), has_note, "{output:?}");
    }

    let visitor = Visitor::signed_in(&system.app, KEY).await;
    assert_eq!(among_ids(&visitor.get(&format!("messages?accepted_after={since}")).await.body), ids[..1]);
    let cancel = visitor.get(&format!("cancel?all=1&accepted_after={since}")).await;
    cancel.assert(200, "Nothing to cancel");
    cancel.assert(200, "leaves out 1 message accepted earlier");

    let mut operator = OperatorServiceClient::new(system.app.channel());
    let accepted_after = Some(std::time::SystemTime::from(start).into());
    let filter = Some(MessageFilter { accepted_after, ..Default::default() });
    let page = operator.list_messages(ListMessagesRequest { filter, ..Default::default() }).await.unwrap();
    assert!(page.into_inner().messages.is_empty());
    let no_condition =
        pb::message_selection::Selection::Filter(MessageFilter { includes_due: true, ..Default::default() });
    let selection = Some(pb::MessageSelection { selection: Some(no_condition) });
    operator.cancel_messages(pb::CancelMessagesRequest { selection, dry_run: true }).await.unwrap_err();
    system.app.finish().await;
}

#[tokio::test]
async fn a_filter_that_cannot_match_gets_a_hint() {
    let system = System::start().await;
    send(&system, 0, false).await;
    let visitor = Visitor::signed_in(&system.app, KEY).await;
    for (options, query, hint) in [
        (&["--of-client", "shpo"][..], "client=shpo", "client is named shpo; the most similar name is shop"),
        (
            &["--since", "2026-12-24", "--before", "2026-12-24"],
            "accepted_after=2026-12-24&accepted_before=2026-12-24",
            "period is empty",
        ),
    ] {
        let output = list_command(&system, options).await;
        assert!(output.code == 0 && output.err.contains(hint), "{output:?}");
        visitor.get(&format!("messages?{query}")).await.assert(200, hint);
    }
    let output = list_command(&system, &["--of-client", "shop", "--status", "failed"]).await;
    assert!(!output.err.contains("client"), "{output:?}");
    system.app.finish().await;
}
