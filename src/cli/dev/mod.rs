//! `postrider dev`: the whole system on this machine, with a private Postgres and two test providers. `demo` uses the
//! same system.

mod system;
mod welcome;

use std::{
    collections::BTreeSet,
    env,
    net::{SocketAddr, TcpListener},
    path::{Path, PathBuf},
    time::Duration,
};

use clap::Args;
use postrider_app::{App, StartError};
use postrider_config::{self as config, Client, ClientScope, DEFAULT_CLIENT, DevSettings, KeyHash, Settings};
use postrider_devtools::sandbox::{
    events::random_secret,
    inbox_server::InboxServer,
    inbox_service::{InboxService, SampleEmail},
};
use postrider_monitoring::telemetry;
use secrecy::SecretString;

use super::{CommandError, ExitStatus, output, serve::StopSignals};
pub(super) use system::{BACKUP, LocalSystem, PRIMARY, SPARE};
use welcome::Welcome;

/// The default port for SMTP.
const SUBMISSION_PORT: u16 = 2525;

/// The client that signs in to the console, if the settings have clients.
const OPERATOR: &str = "dev-operator";

const INBOX_PORT: u16 = 8025;

const STARTING_TEXT: &str = "Starting a private Postgres, two providers and Postrider …\n";

/// Run Postrider with a temporary database and two test providers, until Ctrl-C.
///
/// It takes policy, clients, webhooks and other settings from the environment and from the file that --config names.
/// Whatever they say, it keeps its own database and test providers, and it prints which settings it ignores.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider dev
  postrider dev --config postrider.toml
  postrider dev --data ~/postrider-data --listen 127.0.0.1:50052
  POSTRIDER_EVENTS__WEBHOOK__URL=http://127.0.0.1:3000/events postrider dev")]
pub(super) struct Dev {
    /// The settings file [default: POSTRIDER_CONFIG, else none].
    #[arg(long, short, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Address of the API: gRPC, and JSON over HTTP.
    #[arg(long, default_value = "127.0.0.1:50051", value_name = "ADDRESS")]
    listen: SocketAddr,
    /// Address for SMTP [default: 127.0.0.1:2525, else a free port].
    #[arg(long, value_name = "ADDRESS")]
    submission: Option<SocketAddr>,
    /// Address of the inbox [default: 127.0.0.1:8025, else a free port].
    #[arg(long, visible_alias = "console", value_name = "ADDRESS")]
    inbox: Option<SocketAddr>,
    /// Address of the operator's console, metrics and health checks.
    #[arg(long, default_value = "127.0.0.1:9464", value_name = "ADDRESS")]
    web: SocketAddr,
    /// Keep the database in this folder instead of a temporary one.
    #[arg(long, value_name = "FOLDER")]
    data: Option<PathBuf>,
}

impl Dev {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let webhook_secret = SecretString::from(random_secret());
        let DevSettings { mut settings, ignored } = self.load_settings(&webhook_secret)?;
        let telemetry = telemetry::init(&settings.telemetry, &config::Web { listen: Some(self.web), is_public: false })
            .map_err(|error| CommandError::Usage(format!("telemetry: {error}")))?;
        config::raise_file_limit();
        for warning in settings.warnings().into_iter().chain(settings.file_warning()) {
            tracing::warn!("{warning}");
        }
        let mut signals = StopSignals::new()?;
        // Check the ports first, since startup takes some seconds.
        self.ensure_ports_free()?;
        for line in ignored {
            output::print_result(&format!("Ignoring {line}.\n"))?;
        }
        output::print_result(STARTING_TEXT)?;

        let console_key = self.add_console_key(&mut settings);
        let system = Box::pin(LocalSystem::start_dev(self, settings.clone())).await?;
        let switches = vec![system.primary.switch(), system.backup.switch()];
        let sign_in_link = system.sign_in_link(&console_key);
        let sample = match example_client(&settings) {
            Some((name, client)) => SampleEmail::new(name, &client.policy.applied_to(&settings.policy)),
            None => SampleEmail::new(DEFAULT_CLIENT, &settings.policy),
        };
        let service = InboxService::new(system.app.intake().clone(), system.app.operator().clone(), sample);
        let inbox = InboxServer::start(
            Some(self.inbox_address()?),
            system.inbox.clone(),
            switches,
            sign_in_link,
            Some(service),
        )
        .await?;
        let welcome = Welcome {
            system: &system,
            settings: &settings,
            inbox: inbox.address(),
            console_key: &console_key,
            webhook_secret: &webhook_secret,
        };
        output::print_result(&welcome.text())?;
        signals.received().await;
        output::print_result("Stopping.\n")?;
        system.stop().await?;
        telemetry.shutdown().await;
        Ok(ExitStatus::Done)
    }

    fn load_settings(&self, webhook_secret: &SecretString) -> Result<DevSettings, CommandError> {
        let named_by_variable = env::var_os("POSTRIDER_CONFIG").filter(|file| !file.is_empty());
        let file = self.config.clone().or(named_by_variable.map(PathBuf::from));
        // Use a short interval, so that the user sees a demotion begin and end within seconds.
        let defaults = system::quick_settings(Duration::from_secs(10));
        let loaded = config::load_for_dev(file.as_deref(), env::vars_os(), defaults, webhook_secret);
        let mut loaded = loaded.map_err(CommandError::usage)?;
        if file.is_none() && Path::new("postrider.toml").exists() {
            loaded.ignored.push("./postrider.toml: dev reads only a file that --config names".to_owned());
        }
        Ok(loaded)
    }

    /// Adds a random key that signs in to the console and may do everything, and returns it.
    fn add_console_key(&self, settings: &mut Settings) -> String {
        let key = hex::encode(rand::random::<[u8; 16]>());
        let hash = KeyHash::from_key(key.as_bytes());
        if settings.clients.is_empty() {
            settings.console.keys.push(hash);
        } else {
            let operator = settings.clients.entry(OPERATOR.to_owned()).or_default();
            operator.keys.push(hash);
            operator.scopes = BTreeSet::from([ClientScope::Send, ClientScope::Read, ClientScope::Operate]);
        }
        settings.console.allows_key_in_link = true;
        // If the console does not listen on loopback, `dev` probably runs in a container, whose user may never see the
        // printed key. So the sign-in page then offers the key to every visitor.
        settings.console.public_key = (!self.web.ip().to_canonical().is_loopback()).then(|| key.clone());
        key
    }

    /// Checks that the ports are free. Each stays bound until all are checked, so that a port given twice fails too.
    fn ensure_ports_free(&self) -> Result<(), CommandError> {
        let _api = bind_port("--listen", self.listen)?;
        let _inbox = self.inbox.map(|address| bind_port("--inbox", address)).transpose()?;
        let _web = bind_port("--web", self.web)?;
        if let Some(address) = self.submission {
            bind_port("--submission", address)?;
        }
        Ok(())
    }

    /// Falls back to a free port if the default one is taken, and says so. Mailpit has the same port.
    fn inbox_address(&self) -> Result<SocketAddr, CommandError> {
        let address = self.inbox.unwrap_or(([127, 0, 0, 1], INBOX_PORT).into());
        if self.inbox.is_some() || TcpListener::bind(address).is_ok() {
            return Ok(address);
        }
        output::print_result(&format!(
            "Port {INBOX_PORT} is in use, so the inbox has another one. Use the link below.\n"
        ))?;
        Ok(SocketAddr::new(address.ip(), 0))
    }

    /// Starts the service at the addresses of the options. Falls back to a free port if the default port for SMTP is
    /// taken, but not if the user gave `--submission`.
    async fn start_app(&self, mut settings: Settings) -> Result<App, StartError> {
        let is_taken =
            [self.listen, self.web].into_iter().chain(self.inbox).any(|other| other.port() == SUBMISSION_PORT);
        let port = if is_taken { 0 } else { SUBMISSION_PORT };
        settings.server.listen = self.listen;
        settings.web.listen = Some(self.web);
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

/// The client that the sample email and the SQL function send as; `None` if the settings have no clients. A client
/// with a webhook is preferred, so that the user sees its events arrive.
fn example_client(settings: &Settings) -> Option<(&String, &Client)> {
    let needed = BTreeSet::from([ClientScope::Send, ClientScope::Read]);
    let senders = settings.clients.iter().filter(|(_, client)| client.scopes.is_superset(&needed));
    senders.min_by_key(|(name, client)| (*name == OPERATOR, client.webhook.url.is_none()))
}
