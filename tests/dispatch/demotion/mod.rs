//! The ways in which providers have failed in public incidents, each replayed with two processes. Every kind of provider
//! is demoted by its own events. The rules have their tables in `src/shared_health/demotion/tests.rs`.

mod asking_again;
mod evidence;
mod provider;
mod replay;
mod waiting;

use futures_util::future::join_all;
use postrider_email::delivery::EventCause;
use postrider_shared_health::{Demotion, DemotionReason, DemotionScope};
use postrider_test_support::{chat::Chat, setup::Setup};
use serde_json::json;

use self::{
    provider::{Event, KINDS, reports_deliveries},
    replay::{BACKUP, Chain, Fault, PRIMARY, Service, with_sender},
};

/// How many emails a fault hits before traffic moves.
const HITS_FOR_SILENCE: usize = 4;
const HITS_FOR_THE_ACCOUNT: usize = 3;
const HITS_AT_ONE_DOMAIN: usize = 3;
const HITS_AT_MANY_DOMAINS: usize = 3;

const OUTLOOK: &str = "outlook.example";

const BANNED_IP: &str = "550 5.7.1 Unfortunately, messages from [192.0.2.1] weren't sent. Please contact your Internet \
    service provider since part of their network is on our block list (S3150).";
const LIMITED_IP: &str =
    "451 4.7.650 The mail server [192.0.2.1] has been temporarily rate limited due to IP reputation.";
const BANNED_ACCOUNT: &str = "550 5.7.501 Access denied, spam abuse detected";
const FAILED_DMARC: &str = "550 5.7.26 Unauthenticated email is not accepted due to the domain's DMARC policy.";

/// Replies that say nothing about the cause, for events whose category does.
const REFUSED: &str = "550 Refused";
const TRY_LATER: &str = "451 4.3.0 Try again later";

/// A fault of a primary that accepts every email.
struct Incident {
    kind: &'static str,
    fault: Fault,
    /// How many emails it hits before traffic moves.
    hits: usize,
    reason: DemotionReason,
    /// The only recipient domain that is hit.
    domain: Option<&'static str>,
}

async fn start(kinds: impl IntoIterator<Item = &'static str>, refusals: usize) -> (Service, Vec<Chain>) {
    let chains = join_all(kinds.into_iter().enumerate().map(|(index, kind)| Chain::start(index, kind, refusals))).await;
    (Service::start(&chains).await, chains)
}

impl Incident {
    /// Bounces with this reply, of the emails to all domains.
    fn bounces(kind: &'static str, reply: &'static str, cause: EventCause, hits: usize) -> Self {
        Self {
            kind,
            fault: Fault::Reports(Event::bounce(reply)),
            hits,
            reason: DemotionReason::Cause(cause),
            domain: None,
        }
    }

    /// Replays it until traffic has moved.
    async fn begin(&self, service: &Service, chain: &mut Chain) -> Demotion {
        chain.expect(service, PRIMARY, 3, self.domain).await;
        chain.set_fault(PRIMARY, self.fault.clone());
        chain.expect(service, PRIMARY, self.hits, self.domain).await;
        let demotion = chain.wait_until_demoted(service, PRIMARY).await;
        let scope = DemotionScope { recipient_domain: self.domain.map(str::to_owned), sender_domain: None };
        assert_eq!((&demotion.scope, demotion.reason), (&scope, self.reason), "{}", chain.name);
        chain.expect(service, BACKUP, 2, self.domain).await;
        demotion
    }

    /// Replays it until traffic has returned.
    async fn replay(&self, service: &Service, chain: &mut Chain) {
        let demotion = self.begin(service, chain).await;
        // A trial fails in the same way for all kinds.
        if chain.kind() == "http" {
            let after = chain.run_trial(service, PRIMARY, self.domain).await.expect("the fault lasts");
            assert_eq!((after.demoted_at, after.trials_passed), (demotion.demoted_at, 0));
        }
        chain.end_fault(service, PRIMARY).await;
        if self.domain.is_some() {
            chain.expect(service, PRIMARY, 2, None).await;
        }
        let trials = chain.bring_back(service, PRIMARY, self.domain).await;
        // The provider's own report of a suspension needs one email to begin, and one delivered trial to end.
        let is_reported = self.reason == DemotionReason::Cause(EventCause::Account) && self.hits == 1;
        assert!(trials >= if is_reported { 1 } else { 2 }, "{}: it came back after {trials} trials", chain.name);
        chain.expect(service, PRIMARY, 2, self.domain).await;
    }
}

#[tokio::test]
async fn the_backup_takes_over_while_a_provider_refuses() {
    let (service, mut chains) = start(["http", "smtp"], 4).await;
    let replays = chains.iter_mut().map(async |chain| {
        // On a busy machine, a refusal can take a second. Then all emails rightly stay away.
        let slow_refusals = format!("event where provider = '{}' and duration_us >= 1000000", chain.name);
        // Urgent emails would stay away after the first refusal.
        for position in [BACKUP, BACKUP, BACKUP, BACKUP, PRIMARY] {
            if position == PRIMARY && service.database.count(&slow_refusals).await > 0 {
                break;
            }
            let email = chain.email(None);
            let route = chain.send(&service, email).await;
            assert_eq!(route.position, position, "{}: {route:?}", chain.name);
        }
    });
    join_all(replays).await;
    service.finish(chains).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_backup_takes_over_while_a_provider_does_not_deliver_what_it_accepts() {
    let silence = |kind| Incident {
        kind,
        fault: Fault::Silent,
        hits: HITS_FOR_SILENCE,
        reason: DemotionReason::Silent,
        domain: None,
    };
    let mut incidents = Vec::from_iter(KINDS.into_iter().filter(|kind| reports_deliveries(kind)).map(silence));
    incidents.push(Incident::bounces("graph", BANNED_ACCOUNT, EventCause::Account, HITS_FOR_THE_ACCOUNT));
    incidents.push(Incident::bounces("http", FAILED_DMARC, EventCause::Authentication, HITS_AT_MANY_DOMAINS));
    let (service, mut chains) = start(incidents.iter().map(|incident| incident.kind), 0).await;
    join_all(incidents.iter().zip(&mut chains).map(|(incident, chain)| incident.begin(&service, chain))).await;
    service.finish(chains).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_demotion_gives_one_notice_and_one_at_its_end() {
    let notices = ["BEGUN PROVIDER_DEMOTED", "ENDED PROVIDER_DEMOTED"];
    let (chat, mut chains) = (Chat::start().await, vec![Chain::start(0, "http", 0).await]);
    let service = Service::start_with(&chains, chat.add_to(Setup::new()).set("alerts.after", "10s"), "1s").await;
    let chain = &mut chains[0];
    chain.expect(&service, PRIMARY, 3, None).await;
    chain.set_fault(PRIMARY, Fault::Silent);
    chain.expect(&service, PRIMARY, HITS_FOR_SILENCE, None).await;
    chat.expect_notices(&notices[..1]).await;
    chain.end_fault(&service, PRIMARY).await;
    chain.bring_back(&service, PRIMARY, None).await;
    chain.expect(&service, PRIMARY, 2, None).await;
    chat.expect_notices(&notices).await;
    service.finish(chains).await;
    chat.expect_notices(&notices).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn traffic_returns_after_a_suspension_or_a_block_at_one_receiver() {
    let suspension = json!({
        "event": "account_status_change", "type": "compliance_suspend",
        "email": null, "postrider_id": null, "sg_message_id": null, "smtp-id": null, "status": null, "reason": null,
    });
    let suspended = Incident {
        fault: Fault::Reports(Event::bounce(REFUSED).with(suspension)),
        ..Incident::bounces("sendgrid", REFUSED, EventCause::Account, 1)
    };
    let blocked = |kind| Incident {
        domain: Some(OUTLOOK),
        ..Incident::bounces(kind, BANNED_IP, EventCause::Ip, HITS_AT_ONE_DOMAIN)
    };
    // A relay reports no deliveries, so its trials pass in another way.
    let incidents = [suspended, blocked("http"), blocked("smtp")];
    let (service, mut chains) = start(incidents.iter().map(|incident| incident.kind), 0).await;
    join_all(incidents.iter().zip(&mut chains).map(|(incident, chain)| incident.replay(&service, chain))).await;
    service.finish(chains).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn broken_signatures_of_one_sender_domain_leave_the_other_where_it_is() {
    let (service, mut chains) = start(["http"], 0).await;
    let chain = &mut chains[0];
    let position_of_other_sender = async |chain: &mut Chain| {
        let request = with_sender(chain.email(None), &format!("other.{}.example", chain.name));
        chain.send(&service, request).await.position
    };
    assert_eq!(position_of_other_sender(chain).await, PRIMARY);
    chain.set_fault(PRIMARY, Fault::Reports(Event::bounce(FAILED_DMARC)));
    chain.expect(&service, PRIMARY, HITS_AT_MANY_DOMAINS, None).await;
    let demotion = chain.wait_until_demoted(&service, PRIMARY).await;
    assert_eq!(demotion.scope.to_string(), format!("emails from {}.example", chain.name));
    chain.expect(&service, BACKUP, 2, None).await;
    assert_eq!(position_of_other_sender(chain).await, PRIMARY);
    service.finish(chains).await;
}

/// Bounces and delays that another provider would get too, or that none should get around.
fn harmless_events(kind: &str) -> Vec<Event> {
    let mut events = vec![
        Event::bounce("552 5.2.2 Mailbox full"),
        Event::bounce("550 5.1.1 The email account that you tried to reach does not exist."),
        Event::bounce("550 5.7.1 [192.0.2.1 12] This message is likely unsolicited mail, and has been blocked."),
        Event::bounce("550 5.7.1 [192.0.2.1 19] Blocked due to the very low reputation of the sending domain."),
        Event::delay("450 4.2.0 Client host rejected: 192.0.2.1 is deferred by greylisting"),
    ];
    // The provider's own suppression list, which may quote the bounce that put the address there.
    let suppressed = match kind {
        "sendgrid" => json!({"event": "dropped"}),
        "mailgun" => json!({"reason": "suppress-bounce"}),
        "postmark" => json!({"Type": "ManuallyDeactivated"}),
        "resend" => json!({"type": "email.suppressed"}),
        "ses" => json!({"bounce": {"bounceSubType": "OnAccountSuppressionList"}}),
        "brevo" => json!({"event": "blocked"}),
        _ => return events,
    };
    events.push(Event::bounce(BANNED_IP).with(suppressed));
    events
}

/// Events with a cause, each with a recipient domain of its own.
fn harmful_events(kind: &str) -> Vec<(Event, &'static str, EventCause)> {
    let mut events = vec![
        (Event::bounce(BANNED_IP), OUTLOOK, EventCause::Ip),
        (Event::bounce(BANNED_ACCOUNT), "bans.example", EventCause::Account),
        (Event::bounce(FAILED_DMARC), "verifies.example", EventCause::Authentication),
    ];
    // The delays of Resend have no reply.
    if kind != "resend" {
        events.push((Event::delay(LIMITED_IP), "defers.example", EventCause::Ip));
    }
    events
}

#[tokio::test]
#[ignore = "slow"]
async fn with_every_kind_only_the_events_that_are_the_fault_of_the_provider_move_traffic() {
    let (service, mut chains) = start(KINDS, 0).await;
    let replays = chains.iter_mut().map(async |chain| {
        for (index, event) in harmless_events(chain.kind()).into_iter().enumerate() {
            chain.set_fault(PRIMARY, Fault::Reports(event));
            chain.expect(&service, PRIMARY, HITS_AT_ONE_DOMAIN, Some(&format!("harmless-{index}.example"))).await;
        }
        // The first demotion shows that the events before it were read.
        let mut expected = Vec::new();
        for (event, domain, cause) in harmful_events(chain.kind()) {
            chain.set_fault(PRIMARY, Fault::Reports(event));
            chain.expect(&service, PRIMARY, HITS_AT_ONE_DOMAIN, Some(domain)).await;
            expected.push((format!("emails to {domain}"), DemotionReason::Cause(cause)));
            let emails = Vec::from_iter(expected.iter().map(|(emails, _)| emails.as_str()));
            chain.wait_until_demoted_for(&service, PRIMARY, &emails).await;
        }
        for demotion in chain.demotions(&service, PRIMARY).await {
            assert!(expected.contains(&(demotion.emails(), demotion.reason)), "{}: {demotion:?}", chain.name);
        }
        chain.expect(&service, BACKUP, 1, Some(OUTLOOK)).await;
    });
    join_all(replays).await;
    service.finish(chains).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn traffic_moves_once_for_each_provider_whose_webhooks_are_down() {
    let mut chains = vec![Chain::start(0, "http", 0).await.with_events_of_the_backup()];
    let service = Service::start(&chains).await;
    let chain = &mut chains[0];
    let mut demoted_at = Vec::new();
    for (silent, other) in [(PRIMARY, BACKUP), (BACKUP, PRIMARY)] {
        chain.expect(&service, silent, 3, None).await;
        chain.set_fault(silent, Fault::Silent);
        chain.expect(&service, silent, HITS_FOR_SILENCE, None).await;
        demoted_at.push(chain.wait_until_demoted(&service, silent).await.demoted_at);
        let after = chain.run_trial(&service, silent, None).await.expect("the trial has no event");
        assert_eq!(after.trials_passed, 0);
        chain.expect(&service, other, 2, None).await;
    }
    for position in [BACKUP, PRIMARY] {
        let demotions = chain.demotions(&service, position).await;
        assert_eq!(demotions.iter().map(|demotion| demotion.demoted_at).collect::<Vec<_>>(), [demoted_at[position]]);
    }
    chain.end_fault(&service, BACKUP).await;
    chain.bring_back(&service, BACKUP, None).await;
    chain.expect(&service, BACKUP, 2, None).await;
    service.finish(chains).await;
}
