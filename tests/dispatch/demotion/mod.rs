//! The ways in which providers have failed in public incidents, each replayed with two processes and with every kind of
//! provider that can report it.

mod asking_again;
mod evidence;
mod provider;
mod replay;
mod waiting;

use futures_util::future::join_all;
use postrider_email::delivery::EventCause;
use postrider_shared_health::{DemotionReason, DemotionScope};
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
const TENANT_LIMIT: &str =
    "550 5.7.233 Your message can't be sent because your tenant has exceeded its daily limit for external recipients.";
const FAILED_DMARC: &str = "550 5.7.26 Unauthenticated email is not accepted due to the domain's DMARC policy.";

/// Replies that say nothing about the cause, for events whose category does.
const REFUSED: &str = "550 Refused";
const TRY_LATER: &str = "451 4.3.0 Try again later";

/// A fault of a primary that accepts every email.
struct Incident {
    reason: DemotionReason,
    /// The only recipient domain that is hit.
    domain: Option<&'static str>,
}

/// The kind of the primary, what it does, and how many emails that hits before traffic moves.
type Case = (&'static str, Fault, usize);

/// A case for each kind.
fn of_all_kinds(event: &Event, hits: usize) -> Vec<Case> {
    KINDS.map(|kind| (kind, Fault::Reports(event.clone()), hits)).into()
}

async fn start(kinds: impl IntoIterator<Item = &'static str>, refusals: usize) -> (Service, Vec<Chain>) {
    let chains = join_all(kinds.into_iter().enumerate().map(|(index, kind)| Chain::start(index, kind, refusals))).await;
    (Service::start(&chains).await, chains)
}

impl Incident {
    async fn replay(&self, cases: Vec<Case>) {
        let (service, mut chains) = start(cases.iter().map(|(kind, ..)| *kind), 0).await;
        let replays = chains.iter_mut().zip(cases);
        join_all(replays.map(|(chain, (_, fault, hits))| self.replay_in(&service, chain, fault, hits))).await;
        service.finish(chains).await;
    }

    async fn replay_in(&self, service: &Service, chain: &mut Chain, fault: Fault, hits: usize) {
        chain.expect(service, PRIMARY, 3, self.domain).await;
        chain.set_fault(PRIMARY, fault);
        chain.expect(service, PRIMARY, hits, self.domain).await;
        let demotion = chain.wait_until_demoted(service, PRIMARY).await;
        let scope = DemotionScope { recipient_domain: self.domain.map(str::to_owned), sender_domain: None };
        assert_eq!((&demotion.scope, demotion.reason), (&scope, self.reason), "{}", chain.name);
        chain.expect(service, BACKUP, 2, self.domain).await;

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
        let is_reported = self.reason == DemotionReason::Cause(EventCause::Account) && hits == 1;
        assert!(trials >= if is_reported { 1 } else { 2 }, "{}: it came back after {trials} trials", chain.name);
        chain.expect(service, PRIMARY, 2, self.domain).await;
    }
}

#[tokio::test]
async fn the_backup_takes_over_while_a_provider_refuses() {
    let (service, mut chains) = start(KINDS, 4).await;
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
async fn the_backup_takes_over_while_a_provider_holds_what_it_accepts() {
    let kinds = KINDS.into_iter().filter(|kind| reports_deliveries(kind));
    let cases = kinds.map(|kind| (kind, Fault::Silent, HITS_FOR_SILENCE)).collect();
    Incident { reason: DemotionReason::Silent, domain: None }.replay(cases).await;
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
    chat.expect_notices(&notices).await;
    service.finish(chains).await;
    chat.expect_notices(&notices).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_backup_takes_over_while_an_account_is_suspended_behind_a_success() {
    let suspension = json!({
        "event": "account_status_change", "type": "compliance_suspend",
        "email": null, "postrider_id": null, "sg_message_id": null, "smtp-id": null, "status": null, "reason": null,
    });
    let sender = json!({"event": "error", "reason": "The sender you used is not valid"});
    let internal = json!({"deliveryDelay": {"delayType": "InternalFailure"}});
    let mut cases = of_all_kinds(&Event::bounce(BANNED_ACCOUNT), HITS_FOR_THE_ACCOUNT);
    cases.extend([
        ("smtp", Fault::Reports(Event::bounce(TENANT_LIMIT)), HITS_FOR_THE_ACCOUNT),
        ("graph", Fault::Reports(Event::bounce(TENANT_LIMIT)), HITS_FOR_THE_ACCOUNT),
        ("sendgrid", Fault::Reports(Event::bounce(REFUSED).with(suspension)), 1),
        ("brevo", Fault::Reports(Event::bounce(REFUSED).with(sender)), HITS_FOR_THE_ACCOUNT),
        ("ses", Fault::Reports(Event::delay(TRY_LATER).with(internal)), HITS_FOR_THE_ACCOUNT),
    ]);
    Incident { reason: DemotionReason::Cause(EventCause::Account), domain: None }.replay(cases).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_backup_takes_over_for_a_receiver_that_blocks_a_provider() {
    let cases = of_all_kinds(&Event::bounce(BANNED_IP), HITS_AT_ONE_DOMAIN);
    Incident { reason: DemotionReason::Cause(EventCause::Ip), domain: Some(OUTLOOK) }.replay(cases).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_backup_takes_over_for_a_receiver_that_defers_a_provider() {
    let mut cases = of_all_kinds(&Event::delay(LIMITED_IP), HITS_AT_ONE_DOMAIN);
    // Its delays have no reply.
    cases.retain(|(kind, ..)| *kind != "resend");
    let ip_failure = Event::delay(TRY_LATER).with(json!({"deliveryDelay": {"delayType": "IPFailure"}}));
    cases.push(("ses", Fault::Reports(ip_failure), HITS_AT_ONE_DOMAIN));
    Incident { reason: DemotionReason::Cause(EventCause::Ip), domain: Some(OUTLOOK) }.replay(cases).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_backup_takes_over_while_the_signatures_of_a_provider_are_broken() {
    let mut cases = of_all_kinds(&Event::bounce(FAILED_DMARC), HITS_AT_MANY_DOMAINS);
    let policy = Event::bounce(REFUSED).with(json!({"Type": "DMARCPolicy"}));
    cases.push(("postmark", Fault::Reports(policy), HITS_AT_MANY_DOMAINS));
    Incident { reason: DemotionReason::Cause(EventCause::Authentication), domain: None }.replay(cases).await;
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

#[tokio::test]
#[ignore = "slow"]
async fn bounces_that_are_not_the_fault_of_the_provider_move_nothing() {
    let (service, mut chains) = start(KINDS, 0).await;
    let replays = chains.iter_mut().map(async |chain| {
        for (index, event) in harmless_events(chain.kind()).into_iter().enumerate() {
            chain.set_fault(PRIMARY, Fault::Reports(event));
            chain.expect(&service, PRIMARY, HITS_AT_ONE_DOMAIN, Some(&format!("harmless-{index}.example"))).await;
        }
        // The demotion for a real block shows that the events before it were read.
        chain.set_fault(PRIMARY, Fault::Reports(Event::bounce(BANNED_IP)));
        chain.expect(&service, PRIMARY, HITS_AT_ONE_DOMAIN, Some(OUTLOOK)).await;
        let demotion = chain.wait_until_demoted(&service, PRIMARY).await;
        assert_eq!(demotion.scope.to_string(), format!("emails to {OUTLOOK}"), "{}", chain.name);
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
        // As many trials as would bring it back.
        for _ in 0..2 {
            chain.run_trial(&service, silent, None).await.expect("the trial has no event");
            chain.expect(&service, other, 2, None).await;
        }
    }
    for position in [BACKUP, PRIMARY] {
        let demotions = chain.demotions(&service, position).await;
        assert_eq!(demotions.iter().map(|demotion| demotion.demoted_at).collect::<Vec<_>>(), [demoted_at[position]]);
        chain.end_fault(&service, position).await;
        chain.bring_back(&service, position, None).await;
        chain.expect(&service, position, 2, None).await;
    }
    service.finish(chains).await;
}
