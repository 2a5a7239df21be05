//! Providers post events to the listener of a running service.

mod bounce_emails;
mod conformance;
mod disagreeing;
mod fuzz;
mod listener;
mod mailbox;
mod mapped;
mod particulars;
mod settings;

use std::net::SocketAddr;

use postrider_config::Retention;
use postrider_proto::v1::{DeliveryEvent, Mailbox, SendEmailRequest, Status};
use postrider_store::RetentionJob;
use postrider_test_support::{
    app::TestApp,
    caller::{email_to, until},
    events::{
        CLOSE, EventFormat, Sent,
        bodies::{Fact, Report},
        now,
        signing::{PASSWORD, Post, Signer, Signing, sns_certificate, sns_message},
    },
    http_peer::{Behaviour, HttpPeer, response},
    providers::{brevo, gateway, mailgun, mappings, postmark, resend, sendgrid, ses, smtp},
    setup::Setup,
    smtp_peer::SmtpPeer,
};
use serde_json::{Value, json};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Http,
    Smtp,
    Sendgrid,
    Mailgun,
    Postmark,
    Resend,
    Ses,
    Brevo,
    /// The kind `http` with a mapping.
    Mailjet,
    Mandrill,
}

impl Kind {
    fn format(self) -> &'static EventFormat {
        match self {
            Kind::Http => &gateway::EVENTS,
            Kind::Smtp => &smtp::EVENTS,
            Kind::Sendgrid => &sendgrid::EVENTS,
            Kind::Mailgun => &mailgun::EVENTS,
            Kind::Postmark => &postmark::EVENTS,
            Kind::Resend => &resend::EVENTS,
            Kind::Ses => &ses::EVENTS,
            Kind::Brevo => &brevo::EVENTS,
            Kind::Mailjet => &mappings::mailjet::EVENTS,
            Kind::Mandrill => &mappings::mandrill::EVENTS,
        }
    }

    fn has_batches(self) -> bool {
        self.format().has_batches
    }
}

/// A service with the provider "mail", and the servers of that provider.
struct Account {
    kind: Kind,
    setup: Setup,
    app: TestApp,
    api: HttpPeer,
    relay: SmtpPeer,
    sns: HttpPeer,
    client: reqwest::Client,
}

impl Account {
    async fn start(kind: Kind) -> Self {
        Self::start_with(kind, |setup| setup).await
    }

    /// The provider's ID of the first email is "first", in its own form.
    async fn start_with(kind: Kind, change: impl FnOnce(Setup) -> Setup) -> Self {
        let api = HttpPeer::start(&["first", "later"].map(kind.format().acceptance)).await;
        let relay = SmtpPeer::start([]).await;
        let certificate = if kind == Kind::Ses { sns_certificate() } else { "" };
        let sns = HttpPeer::start(&[Behaviour::Answer(response(200, CLOSE, certificate))]).await;
        let setup = Setup::new().set("events.listen", "127.0.0.1:0").set("server.call_timeout", "2m");
        let setup = match kind {
            Kind::Http => setup.http("mail", &api.url()),
            Kind::Mailjet => mappings::add(setup, "mail", "mailjet", &api.base()),
            Kind::Mandrill => mappings::add(setup, "mail", "mandrill", &api.base()),
            Kind::Smtp => setup.smtp("mail", relay.address).set("providers.mail.events.bounce_address", BOUNCES),
            _ => setup.api("mail", &format!("{kind:?}").to_lowercase(), &api.base()),
        };
        let setup = change((kind.format().settings)(setup, &sns.base()));
        let app = TestApp::start(&setup).await;
        let client = reqwest::Client::builder().no_proxy().tls_certs_only([]).build().unwrap();
        Self { kind, setup, app, api, relay, sns, client }
    }

    async fn send(&mut self, to: &[impl AsRef<str>]) -> Sent {
        self.send_request(email_to_all(to)).await
    }

    async fn send_request(&mut self, request: SendEmailRequest) -> Sent {
        let to = request.email.iter().flat_map(|email| &email.to).map(|to| to.address.clone()).collect();
        let id = self.app.send(request).await;
        self.app.wait_for(&id, Status::SuccessSent).await;
        Sent { id, to, custom: self.custom_fields().await }
    }

    /// Takes them from the last request, so that an event has our ID only if the provider was given it.
    async fn custom_fields(&mut self) -> Value {
        let sent = match self.kind {
            Kind::Smtp => self.relay.seen().commands.concat().join("\n"),
            _ => String::from_utf8_lossy(&self.api.request().await.body).into_owned(),
        };
        (self.kind.format().custom_fields)(&sent)
    }

    /// An event about the first recipient.
    fn event(&self, sent: &Sent, fact: Fact) -> Value {
        self.event_at(sent, &sent.to[0], fact, now())
    }

    fn event_at(&self, sent: &Sent, recipient: &str, fact: Fact, at: i64) -> Value {
        let reply = match fact {
            Fact::Delivered => "250 2.0.0 Ok",
            Fact::Delayed => "451 4.3.0 Try again later",
            Fact::HardBounce(reply) => reply,
            Fact::Complained | Fact::Opened => "",
        };
        (self.kind.format().event)(&Report { sent, recipient, fact, reply, at, id: rand::random() })
    }

    fn signed(&self, events: &[Value]) -> Post {
        self.signed_by(Signer::Provider, now(), events)
    }

    fn signed_by(&self, signer: Signer, at: i64, events: &[Value]) -> Post {
        let password = [PASSWORD, "the-secret-of-a-stranger"][signer as usize];
        (self.kind.format().post)(&Signing { sns_url: &self.sns.base(), signer, password, at, events })
    }

    fn sns_message(&self, signer: Signer, fields: &Value) -> Post {
        sns_message(&self.sns.base(), signer, fields)
    }

    async fn post(&self, post: &Post) -> (u16, Value) {
        self.post_to(self.app.events_address(), post).await
    }

    async fn post_to(&self, address: SocketAddr, post: &Post) -> (u16, Value) {
        post.send(&self.client, address, "mail").await
    }

    /// Posts events in as few requests as the provider needs. All must be acknowledged and readable.
    async fn report(&self, events: &[Value]) {
        for events in events.chunks(if self.kind.has_batches() { events.len() } else { 1 }) {
            let (status, answer) = self.post(&self.signed(events)).await;
            assert_eq!((status, &answer["unreadable"]), (200, &json!(0)), "{answer}");
        }
    }

    /// What GetStatus shows for each recipient, in short.
    async fn latest(&self, id: &str) -> Vec<String> {
        let recipients = self.app.status(id).await.recipients;
        recipients.iter().map(|recipient| recipient.delivery.as_ref().map(in_short).unwrap_or_default()).collect()
    }

    async fn history(&self, id: &str) -> Vec<DeliveryEvent> {
        self.app.status(id).await.events.into_iter().filter_map(|event| event.delivery).collect()
    }

    /// Runs retention as it would a year from now.
    async fn remove_messages(&self) {
        let database = &self.app.database;
        until("retention has removed the messages", || async {
            let outbox = database.another_process().await.outbox;
            let later = outbox.clock().now() + time::Duration::days(365);
            // It may collide with the maintenance of the service.
            drop(RetentionJob::new(outbox.clone(), Retention::default()).run_at(later).await);
            outbox.database().close().await;
            database.count("message").await == 0
        })
        .await;
    }

    async fn is_suppressed(&self, address: &str) -> bool {
        self.app.database.count(&format!("suppression where address = '{address}'")).await > 0
    }
}

const UNKNOWN_USER: Fact = Fact::HardBounce("550 5.1.1 User unknown");

/// The longest mailbox name that is allowed.
const BOUNCES: &str = "bounces-of-shop@shop.example";

fn mailbox(address: impl AsRef<str>) -> Mailbox {
    Mailbox { address: address.as_ref().to_owned(), name: String::new() }
}

fn email_to_all(to: &[impl AsRef<str>]) -> SendEmailRequest {
    let mut request = email_to(to[0].as_ref());
    request.email.as_mut().unwrap().to = to.iter().map(mailbox).collect();
    request
}

/// "Delivered", or for a bounce "Bounced MailboxFull", followed by its cause.
fn in_short(event: &DeliveryEvent) -> String {
    format!("{:?} {:?} {:?}", event.kind(), event.bounce_reason(), event.cause()).replace(" Unspecified", "")
}
