//! What happens to a submitted email after its commit: it is sent, reported on, shown and removed like any other.

mod events;
mod operating;
mod repairs;
mod sending;

use postrider_devtools::sandbox::{
    http::{HttpOptions, HttpServer},
    inbox::Mail,
    smtp::{SmtpOptions, SmtpServer},
};
use postrider_email::message::Requirement;
use postrider_proto::v1::{GetStatusResponse, Status, operator_service_client::OperatorServiceClient};
use postrider_test_support::{
    app::TestApp,
    original::{self, ENVELOPE, MAIL_FROM},
    setup::Setup,
    smtp_client::SmtpClient,
};
use tonic::transport::Channel;

/// A service with a provider that takes MIME and one that takes fields.
struct System {
    app: TestApp,
    relay: SmtpServer,
    gateway: HttpServer,
}

impl System {
    /// The chain has the providers `relay` and `gateway` in that order, unless the settings are changed.
    async fn start(change: impl FnOnce(Setup) -> Setup) -> Self {
        let relay = SmtpServer::start(SmtpOptions::default()).await.unwrap();
        let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
        let setup = Setup::new().submission().smtp("relay", relay.address()).http("gateway", &gateway.url());
        Self { app: TestApp::start(&change(setup)).await, relay, gateway }
    }

    async fn client(&self) -> SmtpClient {
        SmtpClient::connect(self.app.submission_address()).await
    }

    /// Submits an email for the usual envelope, and waits until it has that status.
    async fn submit(&self, mime: &str, status: Status) -> GetStatusResponse {
        let id = self.client().await.send(MAIL_FROM, &ENVELOPE, mime).await;
        self.app.wait_for(&id, status).await
    }

    fn operator(&self) -> OperatorServiceClient<Channel> {
        OperatorServiceClient::new(self.app.channel())
    }
}

/// The usual email. Another number makes it another email with the same Message-ID.
fn email(number: usize) -> String {
    format!("X-Number: {number}\r\n{}", original::mime(Requirement::EightBitBody))
}

/// What the service stores as the original of an email that needs no other repair than its ID.
fn original_of(id: &str, submitted: &str) -> String {
    format!("X-Postrider-Id: {id}\r\n{submitted}")
}

fn content(mail: &Mail) -> &str {
    std::str::from_utf8(mail.content.bytes().unwrap()).unwrap()
}
