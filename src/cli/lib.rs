//! The commands of the `postrider` program. Client commands call the service over gRPC, as any client does.

mod any_client;
mod bench;
mod bounce;
mod bulk;
mod check_config;
mod config_file;
mod confirm;
mod confirmation;
mod connection;
mod demo;
mod dev;
mod duration;
mod eml;
mod erase;
mod events;
mod export;
mod filter;
mod input_files;
mod messages;
mod operator;
mod output;
mod overview_clients;
mod problems;
mod process;
mod proto;
mod provider_usage;
mod providers;
mod refused_emails;
mod release;
mod report;
mod resend;
mod resend_matching;
mod retry;
mod selection;
mod send;
mod serve;
mod show;
mod sourced;
mod sql_intake;
mod status;
mod status_output;
mod suppressions;
mod table;
mod transport;
mod values;
mod watch;
mod webhooks;

use std::{ffi::OsString, process::ExitCode};

use clap::{Args, CommandFactory as _, Parser, Subcommand};
use clap_complete::Shell;
use futures_util::FutureExt as _;
use postrider_config::KeyHash;
use postrider_monitoring::telemetry::version;
use rand::distr::{Alphanumeric, SampleString as _};

use config_file::ConfigFile;
pub(crate) use output::{CommandError, ExitStatus};

/// Runs the program. The first argument is the program's name.
///
/// This function starts the runtime itself and is not generic, to keep builds short. Otherwise the compiler would
/// generate the code of every command for `main.rs`, and much of it a second time for the library.
#[tokio::main]
pub async fn run(arguments: Vec<OsString>) -> ExitCode {
    let arguments = command_first(arguments);
    // SIGHUP may arrive right after startup, and without a handler it would end the process. Install the handler before
    // the command line is parsed, because parsing is slow.
    if arguments.get(1).is_some_and(|command| command == "serve") {
        serve::survive_hangups();
    }
    let cli = match Cli::read(arguments) {
        Ok(cli) => cli,
        Err(error) => {
            output::print_usage(&error);
            return ExitCode::from(u8::try_from(error.exit_code()).unwrap_or(2));
        }
    };
    match Box::pin(cli.run()).await {
        Ok(exit) => ExitCode::from(exit as u8),
        Err(failure) => {
            output::print_note(&failure.to_string()).ok();
            (&failure).into()
        }
    }
}

/// Sends transactional email for other services: a Postgres outbox, a chain of providers, failover.
#[derive(Debug, Parser)]
#[command(name = "postrider", version = version::text(), propagate_version = true, max_term_width = 100)]
#[command(after_help = output::EXIT_CODES_HELP)]
#[command(help_template = help_template())]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Serve(serve::Serve),
    /// Create or update the database tables.
    ///
    /// Run this before a new version starts. It needs only the database settings.
    #[command(after_help = "\
Examples:
  postrider migrate
  postrider migrate --config /etc/postrider/postrider.toml
  POSTRIDER_DATABASE__URL=postgres://postrider@localhost/postrider postrider migrate")]
    Migrate(ConfigFile),
    CheckConfig(check_config::CheckConfig),
    /// Create an API key for a client, and its hash for the server's settings.
    ///
    /// The setting clients.NAME.scopes says what the key may do. Applications need send and read, which is the default.
    /// With list, they can also list their own emails. Operators need operate, support (reads, and sends single emails
    /// again), inspect (only reads) or monitor (only reads, without addresses and content).
    #[command(after_help = "\
Examples:
  postrider key > api-key")]
    Key {
        /// Begin the key with re_, for an application that checks that it has a key of Resend.
        #[arg(long)]
        resend: bool,
    },
    /// Ask the service on this machine whether it is ready, for a health check.
    #[command(after_help = "\
Examples:
  postrider ready --config /etc/postrider/postrider.toml")]
    Ready(ConfigFile),
    Intake(sql_intake::IntakeCommand),
    Send(Box<send::Send>),
    Status(status::ShowStatus),
    List(messages::List),
    Report(report::ReportCommand),
    Show(show::Show),
    Retry(retry::Retry),
    Resend(resend::Resend),
    Providers(providers::Providers),
    Watch(watch::Watch),
    Events(events::Events),
    Cancel(bulk::Cancel),
    Confirm(confirm::Confirm),
    Erase(erase::Erase),
    Webhooks(webhooks::Webhooks),
    Suppressions(suppressions::Suppressions),
    Problems(problems::Problems),
    Overview(operator::Overview),
    Lanes(operator::Lanes),
    Release(release::Release),
    Bounce(bounce::ReportBounce),
    Dev(dev::Dev),
    Demo(demo::Demo),
    Completions(Completions),
    Proto(proto::Proto),
    Bench(bench::Bench),
    /// Print the version of this program.
    #[command(after_help = "\
Examples:
  postrider version")]
    Version,
}

/// The commands as `--help` lists them.
const GROUPS: [(&str, &[&str]); 5] = [
    ("Service commands", &["serve", "migrate", "check-config", "ready", "key", "intake", "bounce"]),
    ("Client commands", &["send", "status", "watch", "events"]),
    ("Message commands", &["list", "report", "show", "resend", "retry", "cancel", "confirm", "erase"]),
    ("Operator commands", &["problems", "overview", "providers", "lanes", "suppressions", "webhooks", "release"]),
    ("Other commands", &["dev", "demo", "bench", "proto", "completions", "version"]),
];

/// The first steps, which `--help` shows above the commands.
const FIRST_STEPS: &str = "  \
  To try it, run `postrider dev` and open the inbox that it names. No email leaves this machine.
  To send real email, write postrider.toml as docs/production.md shows. Then run
  `postrider migrate`, `postrider check-config --connect` and `postrider serve`.
  If something is wrong, `postrider problems` says what to do.";

/// Builds the template for `--help`, with the commands in [`GROUPS`]. clap alone lists them all under one heading.
fn help_template() -> String {
    let commands = Command::augment_subcommands(clap::Command::new("commands"));
    let heading = commands.get_styles().get_header();
    let literal = commands.get_styles().get_literal();

    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n\n".to_owned();
    template += &format!("{heading}Where to start:{heading:#}\n{FIRST_STEPS}\n\n");
    for (title, names) in GROUPS {
        template += &format!("{heading}{title}:{heading:#}\n");
        for name in names {
            if let Some(about) = commands.find_subcommand(name).and_then(clap::Command::get_about) {
                template += &format!("  {literal}{name:<12}{literal:#}  {about}\n");
            }
        }
        template += "\n";
    }
    template += &format!("{heading}Options:{heading:#}\n");
    template + "{options}{after-help}"
}

impl Cli {
    /// Parses a command line. Options for the connection and the settings file may also stand before the command.
    ///
    /// # Errors
    ///
    /// If the command line is invalid, or asks for help.
    pub fn read(arguments: impl IntoIterator<Item = impl Into<OsString>>) -> Result<Self, clap::Error> {
        Self::try_parse_from(command_first(arguments.into_iter().map(Into::into).collect()))
    }

    /// Runs the command. Each command's future is boxed, so that the compiler does not inline all of them into one very
    /// large function.
    async fn run(self) -> Result<ExitStatus, CommandError> {
        if matches!(self.command, Command::Dev(_) | Command::Demo(_)) {
            process::remove_postgres_variables()?;
        }
        // These commands handle signals themselves, and stop in an orderly way.
        if !matches!(self.command, Command::Serve(_) | Command::Dev(_) | Command::Bench(_)) {
            process::exit_on_signals_as_init()?;
        }
        match self.command {
            Command::Serve(serve) => serve.run().boxed_local().await,
            Command::Migrate(file) => serve::migrate(&file).boxed_local().await,
            Command::CheckConfig(check) => check.run().boxed_local().await,
            Command::Key { resend } => run_key(if resend { "re_" } else { "" }),
            Command::Ready(file) => serve::run_ready(&file).boxed_local().await,
            Command::Intake(intake) => intake.run().boxed_local().await,
            Command::Send(send) => send.run().boxed_local().await,
            Command::Status(status) => status.run().boxed_local().await,
            Command::List(list) => list.run().boxed_local().await,
            Command::Report(report) => report.run().boxed_local().await,
            Command::Show(show) => show.run().boxed_local().await,
            Command::Retry(retry) => retry.run().boxed_local().await,
            Command::Resend(resend) => resend.run().boxed_local().await,
            Command::Providers(providers) => providers.run().boxed_local().await,
            Command::Watch(watch) => watch.run().boxed_local().await,
            Command::Events(events) => events.run().boxed_local().await,
            Command::Cancel(cancel) => cancel.run().boxed_local().await,
            Command::Erase(erase) => erase.run().boxed_local().await,
            Command::Webhooks(webhooks) => webhooks.run().boxed_local().await,
            Command::Suppressions(suppressions) => suppressions.run().boxed_local().await,
            Command::Problems(problems) => problems.run().boxed_local().await,
            Command::Overview(overview) => overview.run().boxed_local().await,
            Command::Lanes(lanes) => lanes.run().boxed_local().await,
            Command::Confirm(confirm) => confirm.run().boxed_local().await,
            Command::Release(release) => release.run().boxed_local().await,
            Command::Completions(completions) => completions.run(),
            Command::Proto(proto) => proto.run(),
            Command::Bounce(bounce) => bounce.run().boxed_local().await,
            Command::Dev(dev) => dev.run().boxed_local().await,
            Command::Demo(demo) => demo.run().boxed_local().await,
            Command::Bench(bench) => bench.run().boxed_local().await,
            Command::Version => output::print_result(&Self::command().render_version()).map(|()| ExitStatus::Done),
        }
    }
}

/// Moves the subcommand in front of any options that precede it. Each subcommand then parses its own options and
/// rejects the others.
fn command_first(mut arguments: Vec<OsString>) -> Vec<OsString> {
    let options = ConfigFile::augment_args(connection::ConnectionOptions::augment_args(clap::Command::new("options")));
    let options = options.arg(clap::Arg::new("output").short('o').long("output"));
    let mut command_index = 1;
    while let Some(argument) = arguments.get(command_index).and_then(|argument| argument.to_str()) {
        match argument.split_once('=') {
            Some((name, _)) if has_option(&options, name) => command_index += 1,
            None if has_option(&options, argument) => command_index += 2,
            _ => break,
        }
    }
    match arguments.get_mut(1..=command_index) {
        Some(options_and_command) => options_and_command.rotate_right(1),
        // Without a command, drop the options: clap then prints the help.
        None => arguments.truncate(1),
    }
    arguments
}

/// Whether `name`, such as `--config` or `-c`, is an option of the command.
fn has_option(command: &clap::Command, name: &str) -> bool {
    command.get_arguments().any(|option| {
        let is_long = option.get_long().is_some_and(|long| name.strip_prefix("--") == Some(long));
        is_long || option.get_short().is_some_and(|short| name == format!("-{short}"))
    })
}

/// Print a script that completes these commands and their options in a shell.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider completions bash > /etc/bash_completion.d/postrider")]
struct Completions {
    /// The shell.
    #[arg(value_enum)]
    shell: Shell,
}

impl Completions {
    fn run(&self) -> Result<ExitStatus, CommandError> {
        let mut script = Vec::new();
        clap_complete::generate(self.shell, &mut Cli::command(), "postrider", &mut script);
        output::print_result(&String::from_utf8_lossy(&script))?;
        Ok(ExitStatus::Done)
    }
}

/// The prefix of every API key, by which people and secret scanners recognize a leaked key.
const KEY_PREFIX: &str = "postrider_";

/// Creates a key of 256 random bits. Only the key goes to standard output, so that it can be redirected into a file.
fn run_key(beginning: &str) -> Result<ExitStatus, CommandError> {
    // 43 alphanumeric characters hold 256 bits. The key must stay short, since several applications truncate a password
    // at 64 characters.
    let key = format!("{beginning}{KEY_PREFIX}{}", Alphanumeric.sample_string(&mut rand::rng(), 43));
    output::print_result(&format!("{key}\n"))?;
    let hash = KeyHash::from_key(key.as_bytes());
    output::print_note(&format!(
        "the key is shown only once; add its hash to [clients.NAME] in the server's settings:\nkeys = [\"{hash}\"]"
    ))?;
    Ok(ExitStatus::Done)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_before_the_command_are_moved_behind_it() {
        for (input, expected) in [
            ("postrider status ID --output=json", "postrider status ID --output=json"),
            ("postrider --address URL status ID", "postrider status --address URL ID"),
            (
                "postrider --profile=a --key-file b list --output=json",
                "postrider list --profile=a --key-file b --output=json",
            ),
            ("postrider -c FILE serve", "postrider serve -c FILE"),
            ("postrider --refused list", "postrider --refused list"),
            ("postrider --address URL", "postrider"),
            ("postrider --address", "postrider"),
            ("postrider", "postrider"),
        ] {
            let arguments = command_first(input.split(' ').map(OsString::from).collect());
            assert_eq!(arguments, expected.split(' ').collect::<Vec<_>>(), "{input}");
        }
    }

    #[test]
    fn no_two_options_of_a_command_share_a_name() {
        Cli::command().debug_assert();
    }

    #[test]
    fn the_help_is_short_and_ends_with_examples() {
        fn check(command: &mut clap::Command, depth: usize) {
            let name = command.get_name().to_owned();
            let short = command.render_help().to_string();
            for option in command.get_arguments().filter(|option| !option.is_hide_set()) {
                let help = option.get_help().map(ToString::to_string).unwrap_or_default();
                assert!(!help.is_empty() && short.contains(&help), "{name}: {help:?} takes more than a line");
            }
            for help in [command.render_help(), command.render_long_help()].map(|help| help.to_string()) {
                assert!(help.lines().all(|line| line.chars().count() <= 100), "{help}");
                assert_eq!(help.contains("\nExamples:\n  postrider "), depth == 1, "{help}");
            }
            for listed in command.get_subcommands().filter(|command| command.get_name() != "help") {
                let about = listed.get_about().map(ToString::to_string);
                assert!(about.is_some_and(|about| short.contains(&about)), "{listed} has no line of its own: {short}");
            }
            command.get_subcommands_mut().filter(|command| command.get_name() != "help").for_each(|command| {
                check(command, depth + 1);
            });
        }
        let mut cli = Cli::command();
        cli.build();
        check(&mut cli, 0);
    }
}
