//! The conditions of a filter that hold for one recipient, and what a list says about bounces and copies.

#![expect(deprecated, reason = "the API promises these fields")]

use postrider_email::delivery::{
    Attempt, EventCause,
    OutcomeClass::{Accepted, Declined, RecipientRejected},
    ProviderName,
};
use postrider_operations::list::{self, Detail};
use postrider_proto::{
    v1 as pb,
    v1::{ListMessagesRequest, MessageFilter, SendEmailRequest},
};
use postrider_store::{DeliveryFilter, Filter, LastProvider, ListQuery};
use postrider_test_support::{
    outbox::{attempt, claim, settlement},
    service::{Service, service},
};

use super::{
    mailbox,
    messages::{operator, send},
    request, wrong_fields,
};

/// An event of the provider `primary`: the index of its recipient, its kind and its cause, each as SQL.
type Event = (&'static str, &'static str, &'static str);

/// Stores an email to two domains with these attempts and events. Its subject is `name`.
async fn store(service: &Service, name: &str, attempts: Vec<Attempt>, events: &[Event]) -> String {
    let mut request = SendEmailRequest { idempotency_key: name.into(), ..request() };
    let email = request.email.as_mut().expect("an email");
    email.to = vec![mailbox("ada@x.example", ""), mailbox("bob@bücher.example", "")];
    email.subject = name.into();
    let (id, outbox) = (send(service, request).await, &service.database.outbox);
    if !attempts.is_empty() {
        let claimed = claim(outbox, 1).await.remove(0);
        outbox.settle(&[settlement(&claimed, 2, attempts)]).await.expect("settled");
    }
    for (index, (recipient, kind, cause)) in events.iter().enumerate() {
        let reason = if *kind == "BOUNCED" { "'BLOCKED'" } else { "null" };
        let sql = format!(
            "insert into delivery_event (
                message_id, fingerprint, occurred_at, kind, bounce_reason, cause, recipient_index, provider, code, detail
            )
            values ('{id}', {index}, now(), '{kind}', {reason}, {cause}, {recipient}, 'primary', '550', 'text {index}')"
        );
        service.database.execute(&sql).await;
    }
    id
}

fn accepted() -> Vec<Attempt> {
    vec![attempt("primary", &[Accepted, Accepted])]
}

/// The same filter for the API and for the store, from its domain, delivery, cause and provider.
fn filters([domain, delivery, cause, provider]: [&str; 4]) -> (MessageFilter, Filter) {
    let of_api = MessageFilter {
        recipient_domain: domain.into(),
        delivery: pb::DeliveryFilter::from_str_name(&format!("DELIVERY_FILTER_{delivery}")).unwrap_or_default().into(),
        cause: pb::EventCause::from_str_name(&format!("EVENT_CAUSE_{cause}")).unwrap_or_default().into(),
        provider: provider.into(),
        ..Default::default()
    };
    let of_store = Filter {
        recipient_domain: (!domain.is_empty()).then(|| domain.to_lowercase().replace("bücher", "xn--bcher-kva")),
        delivery: DeliveryFilter::parse(delivery),
        cause: EventCause::parse(cause),
        provider: (!provider.is_empty()).then(|| LastProvider::Named(ProviderName::new(provider))),
        ..Filter::default()
    };
    (of_api, of_store)
}

async fn list(service: &Service, filter: MessageFilter) -> pb::ListMessagesResponse {
    let request = ListMessagesRequest { filter: Some(filter), ..Default::default() };
    operator(service).await.list_messages(request).await.expect("listed").into_inner()
}

#[tokio::test]
async fn the_conditions_hold_for_the_same_recipient() {
    let service = service().await;
    let mut to_bob = attempt("backup", &[Accepted, Accepted]);
    to_bob.outcome.verdicts.remove(0);
    let deferrals = [("0", "DELAYED", "'IP'"), ("0", "DELIVERED", "null"), ("1", "DELAYED", "'IP'")];
    store(&service, "silent", accepted(), &[]).await;
    store(&service, "half", accepted(), &[("0", "DELIVERED", "null")]).await;
    store(&service, "blocked", accepted(), &[("0", "BOUNCED", "null"), ("1", "BOUNCED", "'IP'")]).await;
    store(&service, "crossed", accepted(), &[("0", "BOUNCED", "'ACCOUNT'"), ("1", "DELIVERED", "null")]).await;
    store(&service, "deferred", accepted(), &deferrals).await;
    store(&service, "unnamed", accepted(), &[("null", "DELIVERED", "null")]).await;
    store(&service, "rejected", vec![attempt("primary", &[Accepted, RecipientRejected])], &[]).await;
    store(&service, "split", vec![attempt("primary", &[Accepted, Declined]), to_bob], &[]).await;
    store(&service, "queued", Vec::new(), &[]).await;

    let cases = [
        (["", "NONE", "", ""], "silent ada bob, half bob, rejected ada, split ada bob"),
        (["", "NONE", "", "primary"], "silent ada bob, half bob, rejected ada, split ada"),
        (["", "NONE", "", "backup"], "split bob"),
        (["X.example", "NONE", "", ""], "silent ada, rejected ada, split ada"),
        (["", "BLOCKED", "", ""], "blocked bob, crossed ada"),
        (["", "BLOCKED", "", "backup"], ""),
        (["bücher.example", "BLOCKED", "", "primary"], "blocked bob"),
        (["", "BOUNCED", "", ""], "blocked ada bob, crossed ada"),
        (["bücher.example", "BOUNCED", "", ""], "blocked bob"),
        (["bücher.example", "DELIVERED", "", ""], "crossed bob"),
        (["", "", "IP", ""], "blocked bob, deferred bob"),
        (["", "DELAYED", "IP", ""], "deferred bob"),
        (["x.example", "", "IP", ""], ""),
        (["", "NONE", "IP", ""], ""),
        (["x.example", "", "", "backup"], "split ada"),
        (["", "UNSENT", "", ""], "rejected bob"),
        (["", "UNSENT", "", "primary"], "rejected bob"),
        (["", "UNSENT", "", "backup"], ""),
        (["x.example", "UNSENT", "", ""], ""),
        (["kva.example", "", "", ""], ""),
    ];
    for (conditions, expected) in cases {
        let (of_api, of_store) = filters(conditions);
        let (page, mut found) = (list(&service, of_api).await, Vec::new());
        assert!(page.recipient_filter_applied);
        let query = ListQuery { filter: of_store, search: None };
        let rows = list::page(&service.database.outbox, &query, Detail::Results, None, 50).await.expect("listed");
        assert_eq!(rows.messages.len(), page.messages.len());
        for (summary, row) in page.messages.iter().zip(&rows.messages).rev() {
            let matching = summary.recipients.iter().zip(&row.recipients).filter(|(_, listed)| listed.is_matching);
            let names = Vec::from_iter(matching.filter_map(|(address, _)| address.split('@').next()));
            found.push(format!("{} {}", summary.subject, names.join(" ")));
        }
        assert_eq!(found.join(", "), expected, "{conditions:?}");
    }
    let of_ada = MessageFilter { recipient: "ADA@x.example".into(), ..filters(["", "BLOCKED", "", ""]).0 };
    let listed = list(&service, of_ada).await.messages;
    assert_eq!(listed.iter().map(|message| message.subject.as_str()).collect::<Vec<_>>(), ["crossed"]);
}

#[tokio::test]
async fn a_summary_has_the_event_of_the_matching_recipient_and_says_whether_there_is_a_copy() {
    let service = service().await;
    let first = store(&service, "first", accepted(), &[("0", "BOUNCED", "null"), ("1", "BOUNCED", "'IP'")]).await;
    let copy = store(&service, "copy", Vec::new(), &[]).await;
    let links = format!(
        "insert into copy_link (client, idempotency_key, first_id)
        select client, link.key, link.first_id::uuid
        from message, (values ('copy', '{first}'), ('lost', '{first}'), ('gone', '{copy}')) as link (key, first_id)
        where id = '{first}'"
    );
    service.database.execute(&links).await;

    let all = list(&service, MessageFilter::default()).await;
    let shown = all.messages.iter().map(|each| (each.has_copy, each.delivery_event.as_ref().map(|it| &*it.detail)));
    assert_eq!(shown.collect::<Vec<_>>(), [(false, None), (true, Some("text 0"))]);
    assert!(!all.recipient_filter_applied);
    let blocked = list(&service, filters(["", "BLOCKED", "", ""]).0).await.messages.remove(0);
    let event = blocked.delivery_event.expect("an event");
    assert_eq!((event.bounce_reason(), event.cause()), (pb::BounceReason::Blocked, pb::EventCause::Ip));
    assert_eq!([event.provider, event.code, event.detail], ["primary", "550", "text 1"]);
}

#[tokio::test]
async fn a_delivery_is_given_once_and_the_older_field_takes_only_kinds_of_events() {
    let service = service().await;
    let both = (Some(filters(["", "NONE", "", ""]).0), pb::DeliveryEventKind::Bounced.into());
    for (filter, delivery) in [both, (None, i32::from(pb::DeliveryFilter::None))] {
        let request = ListMessagesRequest { filter, delivery, ..Default::default() };
        let status = operator(&service).await.list_messages(request).await.expect_err("refused");
        assert_eq!(wrong_fields(&status), ["delivery"]);
    }
}
