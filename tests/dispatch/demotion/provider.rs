//! A provider of any kind, which accepts emails and reports on them in the format of that kind.

use postrider_test_support::{
    events::{
        CLOSE, EventFormat, Sent,
        bodies::{Fact, Report, merge},
        signing::{PASSWORD, Post, Signer, Signing, sns_certificate},
    },
    http_peer::{Behaviour, HttpPeer, response},
    providers::{brevo, gateway, mailgun, postmark, resend, sendgrid, ses, smtp},
    setup::Setup,
    smtp_peer::{Action, Script, SmtpPeer},
};
use serde_json::Value;
use time::OffsetDateTime;

pub const KINDS: [&str; 9] = ["http", "smtp", "graph", "sendgrid", "mailgun", "postmark", "resend", "ses", "brevo"];

/// Its bounces come as email, and have only the Message-ID.
const GRAPH: EventFormat = EventFormat {
    acceptance: |_| Behaviour::Answer(response(202, CLOSE, "")),
    custom_fields: |_| Value::Null,
    ..smtp::EVENTS
};

const TOKEN: &str = r#"{"token_type": "Bearer", "expires_in": 3599, "access_token": "token"}"#;

/// What a provider reports about an email.
#[derive(Clone)]
pub struct Event {
    fact: Fact,
    reply: &'static str,
    patch: Value,
}

impl Event {
    pub fn delivery() -> Self {
        Self { fact: Fact::Delivered, reply: "250 2.0.0 Ok", patch: Value::Null }
    }

    pub fn bounce(reply: &'static str) -> Self {
        Self { fact: Fact::HardBounce(reply), reply, patch: Value::Null }
    }

    pub fn delay(reply: &'static str) -> Self {
        Self { fact: Fact::Delayed, reply, patch: Value::Null }
    }

    /// Changes its JSON, for an event that only one kind has.
    pub fn with(self, patch: Value) -> Self {
        Self { patch, ..self }
    }
}

/// Whether this kind reports deliveries, and not only bounces and delays.
pub fn reports_deliveries(kind: &str) -> bool {
    !matches!(kind, "smtp" | "graph")
}

pub struct Provider {
    pub name: String,
    pub kind: &'static str,
    pub posts_events: bool,
    api: HttpPeer,
    relay: SmtpPeer,
    /// Serves the certificate of SNS, or the token for Graph.
    credentials: HttpPeer,
    /// How many emails it has accepted according to their histories.
    accepted: usize,
}

impl Provider {
    /// It is unavailable for the first `refusals` requests or connections.
    pub async fn start(name: String, kind: &'static str, refusals: usize) -> Self {
        let mut answers = vec![Behaviour::Answer(response(503, CLOSE, "")); refusals];
        answers.push((format_of(kind).acceptance)("first"));
        let closing = Script::default().on("banner", Action::SayAndClose("421 4.3.2 Service not available".to_owned()));
        let credential = if kind == "ses" { sns_certificate() } else { TOKEN };
        Self {
            name,
            kind,
            posts_events: true,
            api: HttpPeer::start(&answers).await,
            relay: SmtpPeer::start(vec![closing; refusals]).await,
            credentials: HttpPeer::start(&[Behaviour::Answer(response(200, CLOSE, credential))]).await,
            accepted: 0,
        }
    }

    /// Adds it to the settings.
    pub fn configure(&self, setup: Setup) -> Setup {
        let setup = match self.kind {
            "http" => setup.http("mail", &self.api.url()),
            "smtp" => {
                setup.smtp("mail", self.relay.address).set("providers.mail.events.bounce_address", "b@shop.example")
            }
            "graph" => setup
                .api("mail", "graph", &self.api.base())
                .unset("providers.mail.key")
                .set("providers.mail.oauth.token_url", self.credentials.base())
                .set("providers.mail.oauth.client_id", "id")
                .set("providers.mail.oauth.client_secret", "secret"),
            kind => setup.api("mail", kind, &self.api.base()),
        };
        let with_events = format_of(self.kind).settings;
        let setup = if self.posts_events { with_events(setup, &self.credentials.base()) } else { setup };
        setup.moved("providers.mail.", &format!("providers.{}.", self.name))
    }

    /// Takes the request that it has refused.
    pub async fn take_refused(&mut self) {
        if self.kind != "smtp" {
            self.api.request().await;
        }
    }

    /// Takes the email that it has just accepted.
    pub async fn take_accepted(&mut self, id: &str, to: &str) -> Sent {
        self.accepted += 1;
        let request = if self.kind == "smtp" {
            let sessions = self.relay.seen().commands;
            sessions.iter().map(|commands| commands.join("\n")).find(|commands| commands.contains(to)).unwrap()
        } else {
            String::from_utf8_lossy(&self.api.request().await.body).into_owned()
        };
        Sent { id: id.to_owned(), to: vec![to.to_owned()], custom: (format_of(self.kind).custom_fields)(&request) }
    }

    /// The signed request that reports this event.
    pub fn report(&self, sent: &Sent, event: &Event) -> Post {
        let (format, at) = (format_of(self.kind), OffsetDateTime::now_utc().unix_timestamp());
        let report =
            Report { sent, recipient: &sent.to[0], fact: event.fact, reply: event.reply, at, id: rand::random() };
        let events = &[merge((format.event)(&report), &event.patch)];
        let sns_url = &self.credentials.base();
        (format.post)(&Signing { sns_url, signer: Signer::Provider, password: PASSWORD, at, events })
    }

    /// Checks that it got no email besides those that were taken.
    pub fn assert_no_duplicate(&mut self) {
        let over_smtp = if self.kind == "smtp" { self.accepted } else { 0 };
        assert!(self.api.is_quiet() && self.relay.seen().stored.len() == over_smtp, "{} got a duplicate", self.name);
    }
}

fn format_of(kind: &str) -> &'static EventFormat {
    match kind {
        "http" => &gateway::EVENTS,
        "smtp" => &smtp::EVENTS,
        "graph" => &GRAPH,
        "sendgrid" => &sendgrid::EVENTS,
        "mailgun" => &mailgun::EVENTS,
        "postmark" => &postmark::EVENTS,
        "resend" => &resend::EVENTS,
        "ses" => &ses::EVENTS,
        "brevo" => &brevo::EVENTS,
        _ => panic!("{kind} is no kind of provider"),
    }
}
