//! `postrider dev`: the whole system on this machine, with a private Postgres and two test providers. `demo` uses it
//! too.

use std::{
    net::{SocketAddr, TcpListener},
    path::PathBuf,
    time::Duration,
};

use clap::Args;
use url::Url;

use super::{CommandError, ExitStatus, output, serve::StopSignals};
use crate::{
    app::{self, App, StartError},
    config::{
        self, Breaker, DEFAULT_CHAIN, HttpProvider, IntakeSource, KeyHash, Provider, ProviderEvents, ProviderKind,
        Settings, SmtpProvider, SmtpTls,
    },
    sandbox::{
        Inbox, SandboxError,
        events::{EventEndpoint, random_secret},
        http::{HttpOptions, HttpServer},
        inbox::InboxLimits,
        inbox_server::InboxServer,
        postgres::{Mode, Postgres, PostgresOptions},
        smtp::{SmtpCredentials, SmtpOptions, SmtpServer},
    },
    sql_intake, telemetry,
};

/// Run Postrider with a temporary database and two test providers, until Ctrl-C.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider dev
  postrider dev --data ~/postrider-data --listen 127.0.0.1:50052")]
pub(super) struct Dev {
    /// Address of the API: gRPC, and JSON over HTTP.
    #[arg(long, default_value = "127.0.0.1:50051", value_name = "ADDRESS")]
    listen: SocketAddr,
    /// Address for SMTP [default: 127.0.0.1:2525, else a free port].
    #[arg(long, value_name = "ADDRESS")]
    submission: Option<SocketAddr>,
    /// Address of the test providers' inbox.
    #[arg(long, visible_alias = "console", default_value = "127.0.0.1:8025", value_name = "ADDRESS")]
    inbox: SocketAddr,
    /// Address of the operator's console, metrics and health checks.
    #[arg(long, default_value = "127.0.0.1:9464", value_name = "ADDRESS")]
    web: SocketAddr,
    /// Keep the database in this folder instead of a temporary one.
    #[arg(long, value_name = "FOLDER")]
    data: Option<PathBuf>,
}

impl Dev {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let telemetry = telemetry::init(&config::Telemetry::default(), &config::Web { listen: Some(self.web) })
            .map_err(|error| CommandError::Usage(format!("telemetry: {error}")))?;
        let mut signals = StopSignals::new()?;
        // Check the ports first, since startup takes some seconds.
        self.ensure_ports_free()?;
        output::print_result(STARTING_TEXT)?;
        let system = LocalSystem::start(Some(self)).await?;
        let switches = vec![system.primary.switch(), system.backup.switch()];
        let inbox = InboxServer::start(Some(self.inbox), system.inbox.clone(), switches, system.sign_in_link()).await?;
        output::print_result(&welcome_text(&system, &inbox))?;
        signals.received().await;
        output::print_result("Stopping.\n")?;
        system.stop().await?;
        telemetry.shutdown().await;
        Ok(ExitStatus::Done)
    }

    /// Checks that the ports are free. Each stays bound until all are checked, so that a port given twice fails too.
    fn ensure_ports_free(&self) -> Result<(), CommandError> {
        let _api = bind_port("--listen", self.listen)?;
        let _inbox = bind_port("--inbox", self.inbox)?;
        let _web = bind_port("--web", self.web)?;
        if let Some(address) = self.submission {
            bind_port("--submission", address)?;
        }
        Ok(())
    }

    /// Starts the service with SMTP submission. Falls back to a free port if the default port is taken, but not if the
    /// user gave `--submission`.
    async fn start_app(&self, mut settings: Settings) -> Result<App, StartError> {
        let is_taken = [self.listen, self.inbox, self.web].iter().any(|other| other.port() == SUBMISSION_PORT);
        let port = if is_taken { 0 } else { SUBMISSION_PORT };
        settings.submission.listen = Some(self.submission.unwrap_or(([127, 0, 0, 1], port).into()));
        loop {
            match App::start(&settings).await {
                Err(StartError::Submission(error)) if self.submission.is_none() && error.address.port() != 0 => {
                    settings.submission.listen = Some(([127, 0, 0, 1], 0).into());
                }
                started => return started,
            }
        }
    }
}

fn bind_port(option: &str, address: SocketAddr) -> Result<TcpListener, CommandError> {
    let advice = format!("choose another address with {option} HOST:PORT");
    TcpListener::bind(address)
        .map_err(|error| CommandError::Other(format!("cannot listen on {address}: {error}\n  {advice}")))
}

fn welcome_text(system: &LocalSystem, inbox: &InboxServer) -> String {
    let service = system.app.address();
    let inbox = inbox.url();
    let program = std::env::args().next().unwrap_or_else(|| "postrider".to_owned());
    let address = if service.port() == 50051 { String::new() } else { format!(" --address http://{service}") };
    format!(
        r#"
Postrider is running. Press Ctrl-C to stop it.

  gRPC        {service}   (no TLS; reflection is on; also JSON over HTTP)
  SMTP        {submission}   (no TLS; any login or none)
  console     {console}   this link signs you in
  inbox       {inbox}   emails that the test providers received, and faults to switch on
  metrics     {metrics}   for Prometheus; /readyz is the health check
  {PRIMARY:<11} {primary}
  {BACKUP:<11} {backup}
  Postgres    {database}

Send an email:

  {program} send{address} --from shop@example.com --to ada@example.org \
    --subject 'Hello' --text 'Sent by Postrider.' --wait

The same by HTTP:

  curl -H 'content-type: application/json' -d '{REQUEST}' \
    http://{service}/postrider.v1.EmailService/SendEmail

Or from any gRPC client, for example grpcurl:

  grpcurl -plaintext -d '{REQUEST}' \
    {service} postrider.v1.EmailService/SendEmail

Or by SQL, which also works inside a transaction:

  psql postgres://shop:shop@127.0.0.1:{postgres_port}/{DATABASE} \
    -c "select postrider_intake.send_email('"'{REQUEST}'"')"

The test providers report each email as delivered:

  {program} status{address} MESSAGE_ID

An email to bounce@example.org bounces, and the next one is suppressed. Also try complaint@, full@, blocked@ and delay@.

Let the first provider fail, send again, and let it recover:

  curl -X POST {inbox}faults/{PRIMARY}/status:503
  curl -X POST {inbox}faults/{PRIMARY}/none

With the fault stall or blocked:*@example.org, it accepts emails and does not deliver them. Send to four different
addresses, and it is demoted within seconds. A stall counts only if it has delivered an email before.

"#,
        submission = system.app.submission_addresses().plain.map(|smtp| smtp.to_string()).unwrap_or_default(),
        console = system.sign_in_link(),
        metrics = system.app.web_address().map(|web| format!("http://{web}/metrics")).unwrap_or_default(),
        primary = system.primary.url(),
        backup = system.backup.url(),
        postgres_port = system.postgres.port(),
        database = system.postgres.url(DATABASE),
    )
}

/// The first provider of the chain, over HTTP.
pub(super) const PRIMARY: &str = "primary";

/// The second provider of the chain, over SMTP.
pub(super) const BACKUP: &str = "backup";

/// The third provider of the demo, which has a wrong password.
pub(super) const SPARE: &str = "spare";

const STARTING_TEXT: &str = "Starting a private Postgres, two providers and Postrider …\n";

const DATABASE: &str = "postrider";

/// The preferred port for Postgres. The examples in the README use it.
const POSTGRES_PORT: u16 = 25432;

/// The default port for SMTP.
const SUBMISSION_PORT: u16 = 2525;

/// The name of the SQL intake source, as in `[intake.NAME]`.
const SOURCE: &str = "sandbox";

/// Creates the database role that the README uses. Its password is public, so the role gets no more rights than the
/// unauthenticated gRPC port already gives.
const CREATE_ROLE_SQL: &str = "\
    do $$ begin create role shop login password 'shop'; exception when duplicate_object then null; end $$;
    grant usage on schema postrider_intake to shop;
    grant execute on all functions in schema postrider_intake to shop";

const REQUEST: &str = concat!(
    r#"{"email":{"from":{"address":"shop@example.com"},"to":[{"address":"ada@example.org"}],"#,
    r#""subject":"Hello","text":"Sent by Postrider."}}"#
);

/// The running service, its database and its providers.
pub(super) struct LocalSystem {
    pub(super) primary: HttpServer,
    pub(super) backup: SmtpServer,
    pub(super) inbox: Inbox,
    pub(super) app: App,
    /// The provider with the wrong password. Only the demo has it.
    _spare: Option<SmtpServer>,
    postgres: Postgres,
    console_key: String,
}

impl LocalSystem {
    /// Starts the system for `dev`, or for the demo if `options` is `None`.
    ///
    /// The demo uses a temporary database and a free port, adds a broken third provider, and resends blocked emails. It
    /// has no SMTP submission, console, metrics or SQL function.
    pub(super) async fn start(options: Option<&Dev>) -> Result<Self, CommandError> {
        let dir = options.and_then(|options| options.data.clone());
        let preferred_port = options.map(|_| POSTGRES_PORT);
        let postgres = Postgres::start(PostgresOptions { dir, preferred_port, ..PostgresOptions::default() }).await?;
        postgres.create_database(DATABASE).await?;
        // The demo checks every email that it has sent, so its inbox has no limit on their number.
        let mails = if options.is_some() { InboxLimits::CONTENT.mails } else { usize::MAX };
        let inbox = Inbox::new(InboxLimits { mails, ..InboxLimits::CONTENT });
        let primary =
            HttpServer::start(HttpOptions { name: PRIMARY.to_owned(), inbox: inbox.clone(), token: None }).await?;
        let backup =
            SmtpServer::start(SmtpOptions { name: BACKUP.to_owned(), inbox: inbox.clone(), ..SmtpOptions::default() })
                .await?;

        let mut settings = Settings::default();
        settings.database.url = Some(postgres.url(DATABASE).into());
        settings.server.listen = options.map_or(([127, 0, 0, 1], 0).into(), |options| options.listen);
        settings.web.listen = options.map(|options| options.web);
        let console_key = hex::encode(rand::random::<[u8; 16]>());
        settings.console.keys = vec![KeyHash::from_key(console_key.as_bytes())];
        settings.console.allows_key_in_link = true;
        settings.retry.pause = Duration::from_secs(2);
        settings.events.listen = Some(([127, 0, 0, 1], 0).into());
        // Use short intervals, so that the user sees a demotion begin and end within seconds.
        let interval = Duration::from_secs(if options.is_some() { 10 } else { 1 });
        settings.events.slow_after = interval;
        settings.events.trial_interval = interval;
        if options.is_none() {
            settings.policy.resend_blocked = true;
            // Shorten the maintenance interval too. An email to a blocked recipient may wait that long before it is
            // resent.
            settings.retention.interval = interval;
        }
        let secret = random_secret();
        settings.providers = [
            (PRIMARY.to_owned(), provider(ProviderKind::Http(HttpProvider::new(primary.url())), &secret)),
            (BACKUP.to_owned(), provider(ProviderKind::Smtp(relay(backup.address())), &secret)),
        ]
        .into();
        settings.chains = [(DEFAULT_CHAIN.to_owned(), [PRIMARY, BACKUP].into_iter().collect())].into();
        let spare = match options {
            Some(_) => None,
            None => Some(add_spare(&mut settings).await?),
        };

        app::migrate(&settings).await?;
        if options.is_some() {
            install_function(&mut settings, &postgres).await?;
        }
        let app = match options {
            Some(options) => Box::pin(options.start_app(settings)).await?,
            None => App::start(&settings).await?,
        };
        if let Some(listener) = app.events_address() {
            primary.report_to(EventEndpoint::new(listener, PRIMARY, &secret)?);
            backup.report_to(EventEndpoint::new(listener, BACKUP, &secret)?);
        }
        Ok(Self { primary, backup, inbox, app, _spare: spare, postgres, console_key })
    }

    /// The link that signs in to the console.
    fn sign_in_link(&self) -> Url {
        let web = self.app.web_address().expect("`dev` sets web.listen");
        // Rebuilding the address drops its IPv6 zone ID, which a URL cannot contain.
        let web = SocketAddr::new(if web.ip().is_unspecified() { [127, 0, 0, 1].into() } else { web.ip() }, web.port());
        format!("http://{web}/console/sign-in?key={}", self.console_key).parse().expect("an address is a valid host")
    }

    /// Stops the service, then its database.
    pub(super) async fn stop(self) -> Result<(), CommandError> {
        self.app.stop().await;
        self.postgres.stop(Mode::Fast).await?;
        Ok(())
    }
}

/// Starts a relay, and makes it the last provider of the chain, with a password that it refuses.
async fn add_spare(settings: &mut Settings) -> Result<SmtpServer, CommandError> {
    let credentials = Some(SmtpCredentials { username: "shop".to_owned(), password: random_secret() });
    let server =
        SmtpServer::start(SmtpOptions { name: SPARE.to_owned(), credentials, ..SmtpOptions::default() }).await?;
    let mut spare = relay(server.address());
    spare.username = Some("shop".to_owned());
    spare.password = Some(random_secret().into());
    settings.providers.insert(SPARE.to_owned(), Provider::new(ProviderKind::Smtp(spare)));
    settings.chains.insert(DEFAULT_CHAIN.to_owned(), [PRIMARY, BACKUP, SPARE].into_iter().collect());
    Ok(server)
}

/// Sets up SQL intake in the database, and creates a role that may call the function.
async fn install_function(settings: &mut Settings, postgres: &Postgres) -> Result<(), CommandError> {
    settings.intake.insert(SOURCE.to_owned(), IntakeSource::default());
    let installed = sql_intake::install(settings, SOURCE).await;
    installed.map_err(|error| CommandError::Other(format!("cannot install the SQL function: {error}")))?;
    Ok(postgres.execute(DATABASE, CREATE_ROLE_SQL).await?)
}

/// A provider whose circuit breaker opens and recovers within seconds, for demonstration.
fn provider(kind: ProviderKind, event_secret: &str) -> Provider {
    let breaker = Breaker {
        window: Duration::from_secs(3),
        open_for: Duration::from_secs(1),
        open_longest: Duration::from_secs(10),
        slow_call: Duration::from_secs(5),
        ..Breaker::default()
    };
    Provider { breaker, events: Some(ProviderEvents::with_secret(event_secret)), ..Provider::new(kind) }
}

fn relay(address: SocketAddr) -> SmtpProvider {
    let mut relay = SmtpProvider::new(address.ip().to_string());
    relay.port = Some(address.port());
    relay.tls = SmtpTls::None;
    relay.command_timeout = Duration::from_secs(10);
    relay.data_timeout = Duration::from_secs(20);
    relay
}

impl From<SandboxError> for CommandError {
    fn from(error: SandboxError) -> Self {
        let causes = std::iter::successors(std::error::Error::source(&error), |cause| cause.source());
        let text = causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}"));
        Self::Other(text)
    }
}
