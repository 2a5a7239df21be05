//! What the job that demotes providers reads and writes. Time passes by moving the stored times back.

use std::time::Duration;

use futures_util::future::join_all;
use postrider_config::Roles;
use postrider_email::{
    delivery::{OutcomeClass, ProviderName, TestAddresses},
    message::MessageId,
};
use postrider_shared_health::{Demotion, DemotionScope, ProviderMode, demotion::DemotionSettings};
use postrider_store::{DemotionCheck, Member, TestEmailAnswer};
use postrider_test_support::{
    outbox::{DAY, Draft, attempt, claim, settlement},
    postgres::Database,
};

const HOUR: Duration = Duration::from_secs(3600);

/// The provider `east`, which has reported a delivery.
pub(super) struct East {
    pub(super) database: Database,
    name: ProviderName,
}

impl East {
    pub(super) async fn new() -> Self {
        let east = Self { database: Database::new().await, name: ProviderName::new("east") };
        let roles: Roles = "dispatch".parse().unwrap();
        let member = Member::new(&roles, []).with_providers([("east".to_owned(), "http".to_owned())]);
        east.database.store.cluster.heartbeat(&member).await.unwrap();
        let id = east.send("east", &["first@a.example"]).await;
        east.report("east", id, 0, "DELIVERED", None).await;
        east
    }

    /// Runs the job. Returns whether it has changed the provider's state.
    pub(super) async fn run(&self) -> bool {
        self.run_with_sender(None).await
    }

    async fn run_with_sender(&self, domain: Option<&str>) -> bool {
        let settings = DemotionSettings { slow_after: HOUR, trial_interval: HOUR, can_report_deliveries: true };
        let events = self.database.store.events.clone();
        let check = DemotionCheck {
            events,
            provider: "east".to_owned(),
            sender_domain: domain.map(str::to_owned),
            settings,
            min_gap: Duration::ZERO,
        };
        check.run_once().await.unwrap()
    }

    async fn demotions(&self) -> Vec<Demotion> {
        self.database.store.cluster.provider_states().await.unwrap().remove(0).demotions
    }

    /// A message that this provider has accepted.
    pub(super) async fn send(&self, provider: &str, recipients: &[&str]) -> MessageId {
        self.send_draft(provider, recipients, Draft::default()).await
    }

    /// The same for a reminder that was scheduled so many days ago.
    pub(super) async fn remind(&self, recipient: &str, days_ago: u32) -> MessageId {
        let age = days_ago * DAY;
        let outbox = &self.database.outbox;
        outbox.create_partitions_of((outbox.clock().now() - age).date()).await.unwrap();
        self.send_draft("east", &[recipient], Draft { age, wait: age, ..Draft::default() }).await
    }

    async fn send_draft(&self, provider: &str, recipients: &[&str], draft: Draft) -> MessageId {
        let database = &self.database;
        let draft = Draft { recipients: recipients.len(), ..draft };
        let id = draft.accept(&database.outbox, 1).await[0];
        let list = recipients.join(",");
        database.execute(&format!("update message set recipients = '{{{list}}}' where id = '{id}'")).await;
        database.execute("update pending set due_at = now() - interval '1 minute', give_up_at = 'tomorrow'").await;
        let claimed = claim(&database.outbox, 1).await;
        let accepted = attempt(provider, &vec![OutcomeClass::Accepted; recipients.len()]);
        database
            .outbox
            .settle(&[settlement(&claimed[0], recipients.len().try_into().unwrap(), vec![accepted])])
            .await
            .unwrap();
        id
    }

    pub(super) async fn report(&self, provider: &str, id: MessageId, index: u8, kind: &str, cause: Option<&str>) {
        let cause = cause.unwrap_or_default();
        let insert = format!(
            "insert into delivery_event (
                message_id, fingerprint, occurred_at, kind, cause, recipient_index, client, recipient, provider, code, detail
            )
            select id, {index}, now(), '{kind}', nullif('{cause}', ''), {index}, client, recipients[{index} + 1],
                '{provider}', '', ''
            from message where id = '{id}'"
        );
        self.database.execute(&insert).await;
    }

    pub(super) async fn block(&self, provider: &str, recipient: &str) -> MessageId {
        let id = self.send(provider, &[recipient]).await;
        self.report(provider, id, 0, "BOUNCED", Some("IP")).await;
        id
    }

    async fn make_trial_due(&self) {
        let cluster = &self.database.store.cluster;
        let due = |demotions: &mut Vec<Demotion>| demotions[0].next_trial_at = demotions[0].demoted_at - 9 * HOUR;
        cluster.change_demotions(&self.name, due).await.unwrap();
    }
}

#[tokio::test]
async fn blocks_add_up_over_runs_and_demote_once_for_their_domain() {
    let east = East::new().await;
    let first = east.block("east", "ada@b.example").await;
    assert!(!east.run().await);
    east.block("east", "ADA@b.example").await;
    east.block("east", "bob@b.example").await;
    east.block("west", "cy@b.example").await;
    assert!(!east.run().await, "one address counts once, and another provider's not at all");

    east.block("east", "dee@b.example").await;
    let changes = join_all((0..3).map(|_| east.run())).await;
    assert_eq!(changes.into_iter().filter(|has_changed| *has_changed).count(), 1);
    let [demotion] = east.demotions().await.try_into().unwrap();
    assert_eq!(demotion.scope.to_string(), "emails to b.example");
    assert_eq!(demotion.evidence(), "the last 3 addresses were blocked or deferred because of its IP address");
    assert_eq!(demotion.since.truncate_to_millisecond(), first.time());
    let state = "select memory::text || demotions::text from demotion_check natural join provider_state";
    assert!(!east.database.scalar::<String>(state).await.contains('@'));

    east.database.store.cluster.change_demotions(&east.name, |demotions| demotions.clear()).await.unwrap();
    let age = "update ended_demotion set ended_at = ended_at - interval '2 days';
        update demotion_check set checked_at = checked_at - interval '8 days'";
    for rows in [1, 0] {
        east.database.store.events.remove_old_demotions().await.unwrap();
        assert_eq!(east.database.count("ended_demotion").await, rows);
        assert_eq!(east.database.count("demotion_check").await, rows);
        east.database.execute(age).await;
    }
}

#[tokio::test]
async fn the_emails_of_a_provider_with_its_own_sender_count_for_that_domain() {
    let east = East::new().await;
    east.block("east", "ada@b.example").await;
    east.run_with_sender(Some("mailbox.example")).await;
    let memory: String = east.database.scalar("select memory::text from demotion_check").await;
    let original: String = east.database.scalar("select split_part(min(sender), '@', 2) from message").await;
    assert!(memory.contains("mailbox.example") && !memory.contains(&original), "{memory}");
}

#[tokio::test]
async fn one_mailbox_at_a_public_mailbox_provider_counts_once() {
    let east = East::new().await;
    for recipient in ["ada@gmail.com", "ada+1@gmail.com", "a.d.a@gmail.com", "bob@gmail.com"] {
        east.block("east", recipient).await;
    }
    assert!(!east.run().await);
    east.block("east", "cy@gmail.com").await;
    assert!(east.run().await);
}

#[tokio::test]
async fn one_message_gets_each_trial_and_only_its_recipients_in_the_scope_count() {
    let east = East::new().await;
    for recipient in ["ada@b.example", "bob@b.example", "cy@b.example"] {
        east.block("east", recipient).await;
    }
    east.run().await;
    let (cluster, scope) = (&east.database.store.cluster, east.demotions().await.remove(0).scope);
    assert!(!cluster.claim_trial(&east.name, &scope, MessageId::new_at(cluster.clock().now())).await.unwrap());

    for passed in [1, 2] {
        east.make_trial_due().await;
        let id = east.send("east", &["ada@a.example", "dee@b.example"]).await;
        assert!(!cluster.claim_trial(&east.name, &DemotionScope::default(), id).await.unwrap());
        let claims = join_all((0..3).map(|_| cluster.claim_trial(&east.name, &scope, id))).await;
        assert_eq!(claims.into_iter().filter(|claim| matches!(claim, Ok(true))).count(), 1);
        east.report("east", id, 0, "DELIVERED", None).await;
        east.run().await;
        assert_eq!(east.demotions().await[0].trials_passed, passed - 1);
        east.report("east", id, 1, "DELIVERED", None).await;
        assert!(east.run().await);
    }
    assert_eq!(east.demotions().await, []);
}

#[tokio::test]
async fn silence_demotes_after_slow_after_and_test_emails_are_evidence_and_trials() {
    let east = East::new().await;
    let checks = &east.database.store.checks;
    let send_test_email = async || {
        let id = MessageId::new_at(east.database.outbox.clock().now());
        let addresses = TestAddresses { from: "test@example.com".into(), to: "inbox@z.example".into() };
        checks.add_test_email(id, &east.name, &addresses).await.unwrap();
        let answer = TestEmailAnswer::Accepted { provider_message_id: None, awaited_until: None };
        checks.finish_test_email(id, &answer, "").await.unwrap();
        id
    };
    for recipient in ["ada@gmail.com", "bob@gmail.com", "cy@c.example"] {
        east.send("east", &[recipient]).await;
    }
    east.send("west", &["dee@d.example"]).await;
    east.database.execute("update event set finished_at = finished_at - interval '30 minutes'").await;
    assert!(!east.run().await);
    east.database.execute("update event set finished_at = finished_at - interval '5 hours'").await;
    east.database.execute("update delivery_event set occurred_at = occurred_at - interval '330 minutes'").await;
    east.database.execute("delete from demotion_check").await;
    assert!(!east.run().await);

    send_test_email().await;
    east.database.execute("update test_email set sent_at = now() - interval '5 hours'").await;
    assert!(east.run().await);
    let [demotion] = east.demotions().await.try_into().unwrap();
    assert!(demotion.scope.is_all());
    assert_eq!(demotion.evidence(), "it reported nothing about the emails to the last 4 addresses");

    let due = |demotions: &mut Vec<Demotion>| demotions[0].next_trial_at -= 5 * HOUR + HOUR / 2;
    east.database.store.cluster.change_demotions(&east.name, due).await.unwrap();
    for hours in [4, 2] {
        let id = send_test_email().await;
        let deliver = format!(
            "update test_email set delivered = true, sent_at = now() - interval '{hours} hours' where id = '{id}'"
        );
        east.database.execute(&deliver).await;
        assert!(east.run().await);
    }
    assert_eq!(east.demotions().await, []);
}

#[tokio::test]
async fn a_suspension_ends_with_a_reactivation_or_with_other_credentials() {
    for lift in [
        "update provider_traffic set reactivated_at = now()",
        "insert into provider_check (provider, account_changed_at) values ('east', now())",
    ] {
        let east = East::new().await;
        east.database.execute("delete from provider_traffic").await;
        east.database.execute("insert into provider_traffic (provider, suspended_at) values ('east', now())").await;
        assert!(east.run().await);
        east.database.execute(lift).await;
        assert!(east.run().await);
        assert!(!east.run().await);
        assert_eq!(east.demotions().await, [], "{lift}");
    }
}

#[tokio::test]
async fn setting_the_provider_to_on_ends_a_demotion_whichever_version_does_it() {
    let east = East::new().await;
    let cluster = &east.database.store.cluster;
    for is_released_version in [false, true] {
        east.database.execute("delete from provider_traffic").await;
        east.database.execute("insert into provider_traffic (provider, suspended_at) values ('east', now())").await;
        assert!(east.run().await);
        let drained = cluster.set_provider_mode(&east.name, ProviderMode::Drain).await.unwrap().unwrap();
        assert_eq!(drained.demotions[0].evidence(), "it reported that the account is suspended");

        if is_released_version {
            let put_back = "update provider_state set version = version + 1, put_back_at_version = version + 1";
            east.database.execute(put_back).await;
        } else {
            let on = cluster.set_provider_mode(&east.name, ProviderMode::On).await.unwrap().unwrap();
            assert_eq!(on.demotions, []);
        }
        assert_eq!(east.demotions().await, []);
        east.run().await;
        assert!(!east.run().await);
        assert_eq!(east.database.store.events.demoted_providers().await.unwrap(), Vec::<String>::new());
    }
}

#[tokio::test]
async fn blocks_of_emails_that_another_provider_sent_demote_nobody() {
    let east = East::new().await;
    let addresses = ["ada@b.example", "bob@b.example", "cy@b.example"];
    for address in addresses {
        let id = east.send("west", &[address]).await;
        east.report("east", id, 0, "BOUNCED", Some("IP")).await;
    }
    assert!(!east.run().await);
    for address in addresses {
        east.block("east", address).await;
    }
    assert!(east.run().await);
}

#[tokio::test]
async fn a_delivered_copy_hides_no_silence() {
    const ARCHIVE: &str = "archive@shop.example";
    let at_one_domain = ["ada@a.example", "bob@a.example", "cy@a.example", "dee@a.example"];
    let at_many = ["ada@gmail.com", "bob@gmail.com", "cy@c.example", "dee@d.example"];
    for (customers, archive_index, domain) in
        [(at_one_domain, 1, Some("a.example")), (at_one_domain, 0, Some("a.example")), (at_many, 1, None)]
    {
        let east = East::new().await;
        for customer in customers {
            let mut recipients = vec![customer];
            recipients.insert(archive_index.into(), ARCHIVE);
            let id = east.send("east", &recipients).await;
            east.report("east", id, archive_index, "DELIVERED", None).await;
        }
        east.database.execute("update event set finished_at = finished_at - interval '5 hours'").await;
        east.database.execute("update delivery_event set occurred_at = occurred_at - interval '5 hours'").await;
        east.run().await;
        let [demotion] = east.demotions().await.try_into().unwrap();
        assert_eq!(demotion.scope.recipient_domain.as_deref(), domain);
    }
}

#[tokio::test]
async fn one_silent_email_to_many_demotes_nobody() {
    let east = East::new().await;
    east.send("east", &["ada@a.example", "bob@a.example", "cy@a.example", "dee@a.example", "eve@a.example"]).await;
    east.database.execute("update event set finished_at = finished_at - interval '5 hours'").await;
    east.database.execute("update delivery_event set occurred_at = occurred_at - interval '5 hours'").await;
    assert!(!east.run().await);
}

#[tokio::test]
async fn reminders_that_a_provider_drops_demote_it_from_when_they_were_due() {
    let east = East::new().await;
    east.database.execute("update event set finished_at = finished_at - interval '3 hours'").await;
    east.database.execute("update delivery_event set received_at = now() - interval '3 hours'").await;
    east.run().await;
    for number in 0..12 {
        east.remind(&format!("patient-{number}@{number}.example"), 5 + number % 2 * 60).await;
    }
    east.database.execute("update event set finished_at = finished_at - interval '2 hours'").await;
    east.database.outbox.compact_tally().await.unwrap();
    assert!(east.run().await);
    let since = east.demotions().await[0].since;
    assert!(since > east.database.outbox.clock().now() - DAY, "{since}");
}
