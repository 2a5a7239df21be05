//! Two processes with a chain for each case of a test. The cases run concurrently.
//!
//! A chain sends one email at a time, and reports on it before the next. So a machine that stands still makes one email
//! overdue at most, which demotes no provider.

use std::{mem, net::SocketAddr, time::Duration};

use postrider_proto::v1::{OutcomeClass, Priority, SendEmailRequest, Status};
use postrider_shared_health::Demotion;
use postrider_test_support::{
    caller::{WAIT_TIMEOUT, email_to, until},
    events::Sent,
    postgres::Database,
    process::Process,
    setup::Setup,
    web::WebPort,
};
use serde_json::json;
use time::OffsetDateTime;
use tokio::time::{Instant, sleep};

use super::provider::{Event, Provider, reports_deliveries};

/// The positions in a chain.
pub const PRIMARY: usize = 0;
pub const BACKUP: usize = 1;

/// The domains of the emails for which a test names none.
const MAILBOX_PROVIDERS: [&str; 3] = ["gmail.com", "yahoo.com", "icloud.com"];

/// Longer than the delay of `until`, since many chains wait at the same time.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub struct Service {
    pub database: Database,
    nodes: [Node; 2],
    client: reqwest::Client,
}

struct Node {
    process: Process,
    events: SocketAddr,
    web: WebPort,
}

/// A primary and a backup, which get the emails from `NAME.example` and its subdomain `other`.
pub struct Chain {
    pub name: String,
    providers: [Provider; 2],
    faults: [Option<Fault>; 2],
    /// The emails that each provider has not reported on yet.
    unreported: [Vec<Sent>; 2],
    /// How many emails were made. It numbers their addresses.
    emails: usize,
    /// The index of the process that gets the next email.
    node: usize,
}

/// What a provider does with the emails that it accepts.
#[derive(Clone)]
pub enum Fault {
    Silent,
    Reports(Event),
}

/// How an email was sent.
#[derive(Debug)]
pub struct TakenRoute {
    /// The position of the provider that has accepted it.
    pub position: usize,
    /// Why providers were skipped, according to its history.
    pub skipped: String,
}

impl Service {
    pub async fn start(chains: &[Chain]) -> Self {
        Self::start_with(chains, Setup::new(), "1s").await
    }

    pub async fn start_with(chains: &[Chain], setup: Setup, slow_after: &str) -> Self {
        let mut setup = setup
            .set("events.listen", "127.0.0.1:0")
            .set("web.listen", "127.0.0.1:0")
            .set("events.slow_after", slow_after)
            .set("events.trial_interval", "1s")
            .set("dispatch.poll_shortest", "200ms")
            .set("dispatch.poll_longest", "1s")
            .set("dispatch.lease_renewal", "2s")
            .set("server.call_timeout", "2m");
        for Chain { name, providers, .. } in chains {
            let names = json!(providers.each_ref().map(|provider| &provider.name));
            setup = providers.iter().fold(setup, |setup, provider| provider.configure(setup));
            setup = setup.set("chains.default", names.clone()).set(&format!("chains.{name}"), names);
            let senders = json!(["", "other."].map(|subdomain| format!("{subdomain}{name}.example")));
            setup = setup.route(&format!("sender_domains = {senders}"), name);
        }
        let database = Database::new().await;
        // The second process learns of each demotion from the first.
        let other = setup.clone().set("process.roles", ["api", "dispatch"]);
        let nodes = [Node::start(&database, &setup).await, Node::start(&database, &other).await];
        drop(postrider_config::crypto_provider().install_default());
        Self { database, nodes, client: reqwest::Client::builder().no_proxy().tls_certs_only([]).build().unwrap() }
    }

    /// The process that does not decide about demotions.
    pub fn process(&self) -> &Process {
        &self.nodes[1].process
    }

    /// Posts to a provider's event endpoint, and returns the status.
    pub async fn post_without_signature(&self, provider: &str, body: &serde_json::Value) -> u16 {
        let url = format!("http://{}/events/{provider}", self.nodes[1].events);
        self.client.post(url).json(body).send().await.unwrap().status().as_u16()
    }

    /// Stops the processes, and checks that no email was sent twice.
    pub async fn finish(self, mut chains: Vec<Chain>) {
        for node in self.nodes {
            node.process.finish().await;
        }
        let emails: usize = chains.iter().map(|chain| chain.emails).sum();
        assert_eq!(self.database.count("message").await, i64::try_from(emails).unwrap(), "an email was copied");
        chains.iter_mut().flat_map(|chain| &mut chain.providers).for_each(Provider::assert_no_duplicate);
    }

    async fn demotions(&self, provider: &Provider) -> Vec<Demotion> {
        let states = self.database.store.cluster.provider_states().await.unwrap();
        let state = states.into_iter().find(|state| state.provider.as_str() == provider.name);
        state.map(|state| state.demotions).unwrap_or_default()
    }

    async fn wait_for(&self, provider: &Provider, what: &str, is_so: impl Fn(&[Demotion]) -> bool) -> Vec<Demotion> {
        let deadline = Instant::now() + WAIT_TIMEOUT;
        loop {
            let demotions = self.demotions(provider).await;
            if is_so(&demotions) {
                return demotions;
            }
            assert!(Instant::now() < deadline, "{}: not in time: {what}: {demotions:?}", provider.name);
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits until the metrics of both processes show so many demotions.
    async fn wait_until_known(&self, provider: &Provider, count: usize) {
        let deadline = Instant::now() + WAIT_TIMEOUT;
        for node in &self.nodes {
            while node.count_demotions(&provider.name).await != count {
                assert!(Instant::now() < deadline, "{}: a process does not show {count} demotions", provider.name);
                sleep(POLL_INTERVAL).await;
            }
        }
    }
}

impl Node {
    async fn start(database: &Database, setup: &Setup) -> Self {
        let process = Process::start(database, setup).await;
        Self { events: process.events_address().await, web: WebPort::of(&process).await, process }
    }

    async fn count_demotions(&self, provider: &str) -> usize {
        let metrics = self.web.metrics().await;
        let series = metrics.series("postrider_provider_demotions");
        series.iter().filter(|(labels, _)| labels["provider"] == provider).map(|(_, count)| *count as usize).sum()
    }
}

impl Chain {
    /// The primary has this kind, and is unavailable for its first `refusals` emails.
    pub async fn start(index: usize, kind: &'static str, refusals: usize) -> Self {
        let name = format!("{kind}-{index}");
        let primary = Provider::start(name.clone(), kind, refusals).await;
        let mut backup = Provider::start(format!("{name}-backup"), "http", 0).await;
        // Each provider with events costs four decisions a second.
        backup.posts_events = false;
        Self {
            name,
            providers: [primary, backup],
            faults: [None, None],
            unreported: [vec![], vec![]],
            emails: 0,
            node: 0,
        }
    }

    pub fn with_events_of_the_backup(mut self) -> Self {
        self.providers[BACKUP].posts_events = true;
        self
    }

    pub fn kind(&self) -> &'static str {
        self.providers[PRIMARY].kind
    }

    /// An email to a new address at this domain, or else at the mailbox providers in turn. It must be sent.
    pub fn email(&mut self, domain: Option<&str>) -> SendEmailRequest {
        self.emails += 1;
        let domain = domain.unwrap_or(MAILBOX_PROVIDERS[self.emails % MAILBOX_PROVIDERS.len()]);
        let request = email_to(&format!("{}-{}@{domain}", self.name, self.emails));
        with_sender(request, &format!("{}.example", self.name))
    }

    /// Sends an email, and lets the provider that accepts it report on it.
    pub async fn send(&mut self, service: &Service, request: SendEmailRequest) -> TakenRoute {
        let to = request.email.as_ref().unwrap().to[0].address.clone();
        let process = &service.nodes[self.node].process;
        let id = process.send(request).await;
        let attempts = process.wait_for(&id, Status::SuccessSent).await.events;
        let (accepted, refused) = attempts.split_last().unwrap();
        for attempt in refused {
            assert_eq!((attempt.outcome(), &attempt.provider), (OutcomeClass::Unavailable, &self.name), "{attempt:?}");
            self.providers[PRIMARY].take_refused().await;
        }
        let position = self.providers.iter().position(|provider| provider.name == accepted.provider).unwrap();
        let sent = self.providers[position].take_accepted(&id, &to).await;
        match &self.faults[position] {
            Some(Fault::Silent) => self.unreported[position].push(sent),
            Some(Fault::Reports(event)) => self.report(service, position, &sent, event).await,
            None if self.providers[position].posts_events && reports_deliveries(self.providers[position].kind) => {
                self.report(service, position, &sent, &Event::delivery()).await;
            }
            None => {}
        }
        TakenRoute { position, skipped: accepted.skipped.iter().map(|skipped| skipped.reason.as_str()).collect() }
    }

    /// Sends emails through both processes in turn, all of which the provider at this position must get. They are
    /// `HIGH`, so none is a trial.
    pub async fn expect(&mut self, service: &Service, position: usize, count: usize, domain: Option<&str>) {
        for _ in 0..count {
            self.node = 1 - self.node;
            let request = SendEmailRequest { priority: Priority::High.into(), ..self.email(domain) };
            let route = self.send(service, request).await;
            assert_eq!(route.position, position, "{}: email {}: {route:?}", self.name, self.emails);
        }
    }

    pub fn set_fault(&mut self, position: usize, fault: Fault) {
        self.faults[position] = Some(fault);
    }

    /// Ends the fault. The provider reports the emails about which it was silent as delivered.
    pub async fn end_fault(&mut self, service: &Service, position: usize) {
        self.end_fault_with(service, position, &Event::delivery()).await;
    }

    pub async fn end_fault_with(&mut self, service: &Service, position: usize, event: &Event) {
        self.faults[position] = None;
        for sent in mem::take(&mut self.unreported[position]) {
            self.report(service, position, &sent, event).await;
        }
    }

    pub async fn demotions(&self, service: &Service, position: usize) -> Vec<Demotion> {
        service.demotions(&self.providers[position]).await
    }

    /// Waits until both processes know that the provider is demoted. It must have only one demotion.
    pub async fn wait_until_demoted(&self, service: &Service, position: usize) -> Demotion {
        let provider = &self.providers[position];
        let mut demotions = service.wait_for(provider, "it is demoted", |all| !all.is_empty()).await;
        assert_eq!(demotions.len(), 1, "{}: {demotions:?}", provider.name);
        service.wait_until_known(provider, 1).await;
        demotions.remove(0)
    }

    /// Waits until both processes know that the provider is demoted for exactly these emails.
    pub async fn wait_until_demoted_for(&self, service: &Service, position: usize, emails: &[&str]) {
        let provider = &self.providers[position];
        let is_so = |all: &[Demotion]| {
            all.len() == emails.len() && all.iter().all(|demotion| emails.contains(&demotion.emails().as_str()))
        };
        service.wait_for(provider, &format!("it is demoted for {emails:?}"), is_so).await;
        service.wait_until_known(provider, emails.len()).await;
    }

    /// Waits until a decision about the primary has seen all emails so far, with their events due.
    pub async fn wait_until_sampled(&self, service: &Service) {
        let now = OffsetDateTime::now_utc().unix_timestamp_nanos() / 1_000;
        let name = &self.name;
        let rows = format!("demotion_check where provider = '{name}' and (memory -> 'sampled_until')::bigint > {now}");
        until("the emails are sampled", || async { service.database.count(&rows).await == 1 }).await;
    }

    /// Sends emails until one is a trial of the provider; the others must avoid it. Returns its demotion once the trial
    /// is judged, or `None` if that has ended.
    pub async fn run_trial(&mut self, service: &Service, position: usize, domain: Option<&str>) -> Option<Demotion> {
        self.wait_for_due_trial(service, position).await;
        self.node = 1 - self.node;
        let deadline = Instant::now() + WAIT_TIMEOUT;
        let route = loop {
            let request = self.email(domain);
            let route = self.send(service, request).await;
            if route.position == position {
                break route;
            }
            assert!(position == BACKUP || route.skipped.starts_with("demoted for"), "{}: {route:?}", self.name);
            assert!(Instant::now() < deadline, "{}: no email was a trial", self.name);
        };
        // An earlier trial that was slow to be sent may have ended the demotion meanwhile.
        let is_trial = route.skipped.contains("is a trial of");
        assert!(is_trial || self.demotions(service, position).await.is_empty(), "{}: {route:?}", self.name);
        let is_judged = |all: &[Demotion]| all.iter().all(|demotion| demotion.trial.is_none());
        service.wait_for(&self.providers[position], "the trial is judged", is_judged).await.pop()
    }

    /// Runs trials until both processes know that the demotion has ended, and returns their number. On a busy
    /// machine some are reported too late. One that has passed before this call counts too.
    pub async fn bring_back(&mut self, service: &Service, position: usize, domain: Option<&str>) -> usize {
        let deadline = Instant::now() + WAIT_TIMEOUT;
        let demotions = self.wait_for_due_trial(service, position).await;
        let mut trials = 1 + demotions.last().map_or(0, |demotion| demotion.trials_passed as usize);
        while let Some(demotion) = self.run_trial(service, position, domain).await {
            trials += 1;
            assert!(Instant::now() < deadline, "{}: it has not come back: {demotion:?}", self.name);
        }
        service.wait_until_known(&self.providers[position], 0).await;
        trials
    }

    async fn wait_for_due_trial(&self, service: &Service, position: usize) -> Vec<Demotion> {
        let is_due = |all: &[Demotion]| all.iter().all(|demotion| demotion.is_trial_due(OffsetDateTime::now_utc()));
        service.wait_for(&self.providers[position], "a trial is due", is_due).await
    }

    /// Posts to the process that has not got the email.
    async fn report(&self, service: &Service, position: usize, sent: &Sent, event: &Event) {
        let (provider, listener) = (&self.providers[position], service.nodes[1 - self.node].events);
        let (status, answer) = provider.report(sent, event).send(&service.client, listener, &provider.name).await;
        assert_eq!((status, &answer["unreadable"]), (200, &json!(0)), "{}: {answer}", provider.name);
    }
}

/// Replaces the domain of the sender.
pub fn with_sender(mut request: SendEmailRequest, domain: &str) -> SendEmailRequest {
    request.email.as_mut().unwrap().from.as_mut().unwrap().address = format!("billing@{domain}");
    request
}
