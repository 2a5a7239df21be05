//! Content that is compressed, or kept in an object store. `endurance::content` tests the store under load.

mod access;
mod compression;
mod copies;
mod faults;
mod operating;
mod outages;
mod problems;
mod sweep;
mod unreadable;
mod uploads;

use std::{ops::Range, sync::Arc};

use bytes::Bytes;
use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_proto::v1::{
    GetMessageRequest, GetMessageResponse, ResendMessageRequest, SendEmailRequest, Status,
    operator_service_client::OperatorServiceClient,
};
use postrider_sql_intake as sql_intake;
use postrider_test_support::{
    app::TestApp,
    caller::{Caller, email_to, history, until},
    invoice::{Invoice, SENDER, pdf_attachment},
    postgres::Database,
    setup::Setup,
    smtp_client::SmtpClient,
};
use uuid::Uuid;

/// A database with the SQL function, a provider, and the settings of services that use both.
struct TestBed {
    database: Arc<Database>,
    provider: SmtpServer,
    /// Without the express path, so every email that arrives was read from where it is stored.
    setup: Setup,
}

impl TestBed {
    async fn new() -> Self {
        let provider = SmtpServer::start(SmtpOptions::default()).await.unwrap();
        provider.set_fault("reject:*@bad.example".parse().unwrap()).unwrap();
        let setup = Setup::new().smtp("relay", provider.address()).set("dispatch.express", false);
        let setup = setup.set("database.acquire_timeout", "30s");
        let database = Arc::new(Database::new().await);
        sql_intake::install(&with_every_way_in(setup.clone()).settings(&database), "shop").await.unwrap();
        Self { database, provider, setup }
    }

    fn setup(&self) -> Setup {
        self.setup.clone()
    }

    /// The settings of a service that accepts emails and sends none.
    fn only_accepting(&self) -> Setup {
        self.setup().set("process.roles", vec!["api"])
    }

    async fn start(&self, setup: &Setup) -> TestApp {
        TestApp::start_on(self.database.clone(), setup).await
    }

    async fn request_by_sql(&self, invoice: Invoice) -> String {
        let call = sqlx::query_scalar("select postrider_intake.send_email($1)").bind(invoice.json());
        let id: Uuid = call.fetch_one(&self.database.sql).await.unwrap();
        id.to_string()
    }

    /// Sends an invoice by each way in, and checks that they arrive whole. Returns their IDs. Only the last one was
    /// submitted by SMTP.
    async fn send_by_every_way_in(&self, app: &TestApp) -> Vec<String> {
        let without_key = |number| SendEmailRequest { idempotency_key: String::new(), ..Invoice(number).request() };
        let mut ids = vec![app.send(Invoice(0).request()).await, app.send(without_key(1)).await];
        let batch = app.send_batch(vec![Invoice(2).request(), without_key(3)]).await;
        ids.extend(batch.into_iter().map(Result::unwrap));
        ids.push(self.request_by_sql(Invoice(4)).await);
        ids.push(submit(app, Invoice(5)).await);
        for (number, id) in ids.iter().enumerate() {
            Invoice(number).assert_whole(&self.received(app, id).await);
        }
        assert_eq!(self.received(app, &ids[5]).await, format!("X-Postrider-Id: {}\r\n{}", ids[5], Invoice(5).mime()));
        ids
    }

    /// Waits until the message is sent, which must be by its first attempt. Returns what has arrived.
    async fn received(&self, caller: &Caller, id: &str) -> Bytes {
        // A request by SQL has no row until a service has read it.
        let row = format!("message where id = '{id}'");
        until("it is stored", || async { self.database.count(&row).await == 1 }).await;
        assert_eq!(history(&caller.wait_for(id, Status::SuccessSent).await), ["1 ATTEMPT relay ACCEPTED"]);
        let mail = self.provider.inbox().all().into_iter().find(|mail| mail.id() == id).expect("it has arrived");
        mail.content.bytes().unwrap().clone()
    }
}

fn with_every_way_in(setup: Setup) -> Setup {
    setup.submission().set("intake.shop.reader", "table")
}

async fn submit(app: &TestApp, invoice: Invoice) -> String {
    submit_mime(app, invoice, &invoice.mime()).await
}

/// Submits that email for the recipient of the invoice.
async fn submit_mime(app: &TestApp, invoice: Invoice, mime: &str) -> String {
    SmtpClient::connect(app.submission_address()).await.send(SENDER, &[&invoice.recipient()], mime).await
}

/// Sends the invoices with these numbers in one call, and returns their IDs.
async fn send_batch(caller: &Caller, numbers: Range<usize>) -> Vec<String> {
    let requests = numbers.map(|number| Invoice(number).request()).collect();
    caller.send_batch(requests).await.into_iter().map(Result::unwrap).collect()
}

/// A request that compression does not shrink, and its attachment.
fn incompressible() -> (SendEmailRequest, Vec<u8>) {
    let pdf: Vec<u8> = b"%PDF-1.7\n".iter().copied().chain((0..100_000).map(|_| rand::random::<u8>())).collect();
    let mut request = email_to("scans@example.net");
    request.email.as_mut().unwrap().attachments = vec![pdf_attachment(pdf.clone())];
    (request, pdf)
}

fn first_attachment(mime: &[u8]) -> Vec<u8> {
    let email = mail_parser::MessageParser::default().parse(mime).expect("an email");
    email.attachments().next().expect("an attachment").decoded().to_vec()
}

async fn show(caller: &Caller, id: &str) -> Result<GetMessageResponse, tonic::Status> {
    let request = GetMessageRequest { message_id: id.into(), ..Default::default() };
    Ok(OperatorServiceClient::new(caller.channel()).get_message(request).await?.into_inner())
}

/// Returns the ID of the copy.
async fn resend(caller: &Caller, id: &str) -> Result<String, tonic::Status> {
    let request = ResendMessageRequest { message_id: id.into(), ..Default::default() };
    Ok(OperatorServiceClient::new(caller.channel()).resend_message(request).await?.into_inner().message_id)
}
