//! Starts and stops what `dev` and `demo` run: a private Postgres, the test providers and the service.

use std::{net::SocketAddr, time::Duration};

use postrider_app::{self as app, App};
use postrider_config::{
    Breaker, DEFAULT_CHAIN, HttpProvider, IntakeSource, Provider, ProviderEvents, ProviderKind, Settings, SmtpProvider,
    SmtpTls,
};
use postrider_devtools::sandbox::{
    Inbox, SandboxError,
    events::{EventEndpoint, random_secret},
    http::{HttpOptions, HttpServer, IDEMPOTENCY},
    inbox::InboxLimits,
    postgres::{Mode, Postgres, PostgresOptions},
    smtp::{SmtpCredentials, SmtpOptions, SmtpServer},
};
use postrider_server::web::on_this_machine;
use postrider_sql_intake as sql_intake;
use url::Url;

use super::{CommandError, Dev, example_client};

/// The first provider of the chain, over HTTP.
pub(crate) const PRIMARY: &str = "primary";

/// The second provider of the chain, over SMTP.
pub(crate) const BACKUP: &str = "backup";

/// The third provider of the demo, which has a wrong password.
pub(crate) const SPARE: &str = "spare";

pub(super) const DATABASE: &str = "postrider";

/// The preferred port for Postgres. The examples in the README use it.
const POSTGRES_PORT: u16 = 25432;

/// The name of the SQL intake source, as in `[intake.NAME]`.
const SOURCE: &str = "sandbox";

/// Creates the database role for an application. Its password is public, so it gets only a schema for its own tables,
/// and the right to send, which the unauthenticated gRPC port also gives.
const CREATE_ROLE_SQL: &str = "\
    do $$ begin create role shop login password 'shop'; exception when duplicate_object then null; end $$;
    create schema if not exists authorization shop;
    grant usage on schema postrider_intake to shop;
    grant execute on all functions in schema postrider_intake to shop";

/// The running service, its database and its providers.
pub(crate) struct LocalSystem {
    pub primary: HttpServer,
    pub backup: SmtpServer,
    pub inbox: Inbox,
    pub app: App,
    /// The provider with the wrong password. Only the demo has it.
    _spare: Option<SmtpServer>,
    pub(super) postgres: Postgres,
}

impl LocalSystem {
    /// Starts the system for `dev`. Its own database, providers and chain replace those in `settings`.
    pub(super) async fn start_dev(options: &Dev, mut settings: Settings) -> Result<Self, CommandError> {
        let postgres =
            PostgresOptions { dir: options.data.clone(), preferred_port: Some(POSTGRES_PORT), ..Default::default() };
        let backends = Backends::start(postgres, InboxLimits::CONTENT, &mut settings).await?;
        install_function(&mut settings, &backends.postgres).await?;
        settings.server.allows_proxy_without_clients = true;
        let app = Box::pin(options.start_app(settings)).await?;
        backends.report_to(app, None)
    }

    /// Starts the system for the demo. It uses a temporary database and a free port, and adds a broken third provider.
    /// It has no SMTP submission, console, metrics or SQL function.
    pub(crate) async fn start_demo() -> Result<Self, CommandError> {
        let interval = Duration::from_secs(1);
        let mut settings = quick_settings(interval);
        // An email waits this long for a throttled backup, and the demo has to see it wait.
        settings.events.slow_after = 2 * interval;
        settings.server.listen = ([127, 0, 0, 1], 0).into();
        // Shorten the maintenance interval too. An email to a blocked recipient may wait that long before it is resent.
        settings.retention.interval = interval;
        // The demo checks every email that it has sent, so its inbox has no limit on their number.
        let limits = InboxLimits { mails: usize::MAX, ..InboxLimits::CONTENT };
        let backends = Backends::start(PostgresOptions::default(), limits, &mut settings).await?;
        for provider in settings.providers.values_mut() {
            provider.throttle_rest = interval / 4;
        }
        let spare = add_spare(&mut settings).await?;
        let app = App::start(&settings).await?;
        backends.report_to(app, Some(spare))
    }

    pub(super) fn web_address(&self) -> SocketAddr {
        self.app.web_address().expect("`dev` sets web.listen")
    }

    pub(super) fn submission_address(&self) -> SocketAddr {
        self.app.submission_addresses().plain.expect("`dev` sets submission.listen")
    }

    /// The link that signs in to the console with this key.
    pub(super) fn sign_in_link(&self, key: &str) -> Url {
        let web = on_this_machine(self.web_address());
        // Rebuilding the address drops its IPv6 zone ID, which a URL cannot contain.
        let web = SocketAddr::new(web.ip(), web.port());
        format!("http://{web}/console/sign-in?key={key}").parse().expect("an address is a valid host")
    }

    /// Stops the service, then its database.
    pub(crate) async fn stop(self) -> Result<(), CommandError> {
        Box::pin(self.app.stop()).await;
        self.postgres.stop(Mode::Fast).await?;
        Ok(())
    }
}

/// Default settings, except that a demotion begins and ends after `interval`, and blocked emails are sent again.
pub(super) fn quick_settings(interval: Duration) -> Settings {
    let mut settings = Settings::default();
    settings.events.slow_after = interval;
    settings.events.trial_interval = interval;
    settings.policy.resend_blocked = true;
    settings
}

/// What must run before the service starts.
struct Backends {
    postgres: Postgres,
    inbox: Inbox,
    primary: HttpServer,
    backup: SmtpServer,
    /// The secret with which the providers sign their delivery events.
    event_secret: String,
}

impl Backends {
    /// Starts the database and the providers, enters them in the settings, and creates the tables.
    async fn start(
        options: PostgresOptions,
        limits: InboxLimits,
        settings: &mut Settings,
    ) -> Result<Self, CommandError> {
        let postgres = Postgres::start(options).await?;
        postgres.create_database(DATABASE).await?;
        let inbox = Inbox::new(limits);
        let primary =
            HttpServer::start(HttpOptions { name: PRIMARY.to_owned(), inbox: inbox.clone(), token: None }).await?;
        let backup =
            SmtpServer::start(SmtpOptions { name: BACKUP.to_owned(), inbox: inbox.clone(), ..SmtpOptions::default() })
                .await?;

        let event_secret = random_secret();
        settings.database.url = Some(postgres.url(DATABASE).into());
        settings.events.listen = Some(([127, 0, 0, 1], 0).into());
        settings.providers = [
            (PRIMARY.to_owned(), provider(ProviderKind::Http(gateway(&primary)), &event_secret)),
            (BACKUP.to_owned(), provider(ProviderKind::Smtp(relay(backup.address())), &event_secret)),
        ]
        .into();
        settings.chains = [(DEFAULT_CHAIN.to_owned(), [PRIMARY, BACKUP].into_iter().collect())].into();
        app::migrate(settings).await?;
        Ok(Self { postgres, inbox, primary, backup, event_secret })
    }

    /// Lets the providers post their delivery events to the service.
    fn report_to(self, app: App, spare: Option<SmtpServer>) -> Result<LocalSystem, CommandError> {
        let Self { postgres, inbox, primary, backup, event_secret } = self;
        if let Some(listener) = app.events_address() {
            primary.report_to(EventEndpoint::new(listener, PRIMARY, &event_secret)?);
            backup.report_to(EventEndpoint::new(listener, BACKUP, &event_secret)?);
        }
        Ok(LocalSystem { primary, backup, inbox, app, _spare: spare, postgres })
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
    let mut source = IntakeSource::default();
    if let Some((name, _)) = example_client(settings) {
        source.client.clone_from(name);
    }
    settings.intake.insert(SOURCE.to_owned(), source);
    let installed = sql_intake::install(settings, SOURCE).await;
    installed.map_err(|error| CommandError::Other(format!("cannot install the SQL function: {error}")))?;
    Ok(postgres.execute(DATABASE, CREATE_ROLE_SQL).await?)
}

/// A provider whose circuit breaker opens and recovers within seconds, for demonstration.
fn provider(kind: ProviderKind, event_secret: &str) -> Provider {
    let breaker = Breaker {
        window: Duration::from_secs(3),
        open_for: Duration::from_secs(1),
        open_longest: Some(Duration::from_secs(10)),
        slow_call: Some(Duration::from_secs(5)),
        ..Breaker::default()
    };
    Provider { breaker, events: Some(ProviderEvents::with_secret(event_secret)), ..Provider::new(kind) }
}

/// The timeout is short, so that an email soon leaves a provider that hangs. It outlasts the fault `delay:5s`.
fn gateway(server: &HttpServer) -> HttpProvider {
    HttpProvider { timeout: Duration::from_secs(8), idempotency: IDEMPOTENCY, ..HttpProvider::new(server.url()) }
}

fn relay(address: SocketAddr) -> SmtpProvider {
    let mut relay = SmtpProvider::new(address.ip().to_string());
    relay.port = Some(address.port());
    relay.tls = SmtpTls::None;
    relay.command_timeout = Some(Duration::from_secs(10));
    relay.data_timeout = Some(Duration::from_secs(20));
    relay
}

impl From<SandboxError> for CommandError {
    fn from(error: SandboxError) -> Self {
        let causes = std::iter::successors(std::error::Error::source(&error), |cause| cause.source());
        let text = causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}"));
        Self::Other(text)
    }
}
