//! The commands that problems suggest. Each case raises a problem, takes the commands from its next step, runs them with
//! the real program, and checks that they show or mend what the problem is about.

mod clients;
mod mailing;
mod messages;
mod process;
mod providers;

use std::cell::OnceCell;

use postrider_devtools::sandbox::smtp::{SmtpOptions, SmtpServer};
use postrider_monitoring::problem::ProblemCode;
use postrider_proto::v1::{Problem, Status};
use postrider_test_support::{
    app::TestApp,
    caller::{emails, until},
    problems::{commands, listed, problems},
    program::{CommandOutput, postrider, run},
    setup::Setup,
};
use secrecy::ExposeSecret;

/// Makes a test of each case, which is called with its codes.
macro_rules! cases {
    ($($(#[$attribute:meta])* $($code:literal)|+ => $module:ident::$case:ident,)*) => {
        const WITH_CASE: &[&str] = &[$($($code),+),*];
        $(
            #[tokio::test]
            $(#[$attribute])*
            async fn $case() {
                $module::$case($($code),+).await;
            }
        )*
    };
}

cases! {
    #[ignore = "slow"]
    "DATABASE_UNAVAILABLE" => process::the_session_that_stops_writes_is_shown,
    "DATABASE_UNAVAILABLE" => process::the_session_that_stops_the_list_is_shown,
    "NO_PARTITION" | "FEW_PARTITIONS" => process::the_tables_for_today_and_the_coming_days_are_created,
    "CONTENT_STORE_FAILING" => process::the_fault_of_the_content_store_is_shown,
    "SQL_INTAKE_FAILING" => process::a_source_is_installed,
    "RELOAD_FAILED" => process::the_wrong_setting_is_shown,
    "RESTART_NEEDED" => process::an_added_source_is_read_after_a_restart,
    "ALERT_CHANNEL_FAILING" => process::the_refusal_of_a_notice_is_shown,
    "ROLE_MISSING" => process::a_process_with_the_missing_role_is_started,
    "NOTHING_SENT" => providers::the_provider_at_which_emails_hang_is_shown,
    #[ignore = "slow"]
    "NOTHING_SENT" => providers::emails_that_all_providers_reject_are_listed,
    "NO_SECOND_PROVIDER" | "NOTHING_SENT" => providers::the_stopped_providers_are_shown,
    "PROVIDER_OFF" => providers::a_provider_is_turned_on,
    #[ignore = "slow"]
    "PROVIDER_FAILING" => providers::a_failing_provider_is_tested_and_put_back,
    #[ignore = "slow"]
    "PROVIDER_FAILING" => providers::a_refusal_that_no_check_sees_is_tested_with_an_email,
    "PROVIDER_FAILING" => providers::an_account_that_awaits_approval_is_tested_with_an_email,
    "PROVIDER_SLOW" => providers::draining_moves_emails_to_a_faster_provider,
    #[ignore = "slow"]
    "PROVIDER_SLOW" => providers::a_slow_backup_is_not_blamed_on_the_first_provider,
    #[ignore = "slow"]
    "MANY_ATTEMPTS_FAILED" => providers::emails_that_failed_over_are_listed,
    "PROVIDER_DEMOTED" | "EMAILS_NOT_DELIVERED" => providers::the_emails_of_a_demotion_are_listed_and_counted,
    "PROVIDER_DEMOTED" => providers::a_suspended_provider_is_put_back,
    "MANY_BOUNCES" => messages::bounced_emails_are_listed,
    "MESSAGES_FAILED" => messages::failed_messages_are_listed,
    "MANY_WRONG_ADDRESSES" => messages::wrong_addresses_are_listed,
    "MESSAGES_EXPIRED" => messages::expired_messages_are_listed,
    "LANE_PAUSED" => messages::a_lane_is_resumed,
    "LANE_DELAYED" => messages::the_oldest_message_says_what_it_waits_for,
    "EMAILS_REFUSED" => clients::many_refused_emails_are_listed,
    #[ignore = "slow"]
    "EMAILS_REFUSED" => clients::a_caller_without_a_key_gets_one,
    "RECENT_REFUSALS" => clients::one_refused_email_is_listed_and_marked_as_seen,
    "MANY_EMAILS_TO_ONE_ADDRESS" => clients::the_address_of_a_loop_is_shown,
    "CLIENT_REMOVED" => clients::the_reminders_of_a_removed_client_are_canceled,
    "WEBHOOKS_FAILED" => clients::failed_webhooks_are_listed_and_retried,
}

/// The codes that have no case here, each with the reason.
const WITHOUT_CASE: &[(&str, &str)] = &[
    ("GOOD_ADDRESSES_SUPPRESSED", "`events::suppression::outage` runs its command"),
    ("MANY_COMPLAINTS", "`console::silent_faults` runs its command"),
    ("EVENTS_REFUSED", "`console::silent_faults` runs its command"),
    ("RETENTION_FAILING", "`outbox::retention` runs its query"),
    ("RESTORED_EMAILS_HELD", "`database::restored` runs its commands"),
    ("RESTORE_MARKER_MISSING", "`database::restored` runs its statement"),
    ("LIST_INCOMPLETE", "no command: the log has the cause"),
    ("CONTENT_STORE_NOT_SWEPT", "no command: a process has to start, or the store needs a repair"),
    ("MESSAGES_STUCK", "no command: PostgreSQL needs a repair"),
    ("CERTIFICATE_EXPIRING", "no command: a file has to be replaced"),
    ("CALLS_FAILING", "no command: the log has the cause"),
    ("RECEIVER_SLOW", "no command: only the receiver can help"),
    ("EVENTS_MISSING", "no command: the webhook is set up at the provider"),
    ("MAPPING_MISSING", "no command: a setting has to change"),
    ("EMAILS_WITHOUT_BACKUP", "`checks::findings` runs its command"),
    ("TEST_SENDER_NOT_VALIDATED", "no command: the sender is validated at the provider"),
    ("SENDER_DOMAIN_MISSING", "no command: the domain is verified at the provider"),
    ("PROVIDER_MONTHLY_LIMIT", "no command: a setting has to change"),
    ("PROVIDER_DAILY_LIMIT", "no command: a setting has to change"),
    ("PROVIDER_HOURLY_LIMIT", "no command: a setting has to change"),
];

#[test]
fn every_code_has_a_case_or_a_reason() {
    let mut codes = ProblemCode::ALL.map(ProblemCode::as_str).to_vec();
    codes.retain(|code| WITH_CASE.contains(code) == WITHOUT_CASE.iter().any(|(other, _)| other == code));
    assert!(codes.is_empty(), "{codes:?} must be either in `cases!` or in `WITHOUT_CASE`");
}

/// A service with two providers that are known to work.
struct System {
    app: TestApp,
    setup: Setup,
    primary: SmtpServer,
    backup: SmtpServer,
}

impl System {
    async fn start() -> Self {
        Self::start_with(|setup| setup).await
    }

    async fn start_with(change: impl FnOnce(Setup) -> Setup) -> Self {
        let primary = SmtpServer::start(SmtpOptions::default()).await.unwrap();
        let backup = SmtpServer::start(SmtpOptions::default()).await.unwrap();
        let setup = Setup::new().smtp("primary", primary.address()).smtp("backup", backup.address());
        let setup = change(setup.set("database.acquire_timeout", "30s").set("retry.pause", "30m"));
        let app = TestApp::start(&setup).await;
        let passed = "insert into provider_check (provider, passed_at) values ('primary', now()), ('backup', now())
            on conflict (provider) do update set passed_at = now()";
        app.database.execute(passed).await;
        Self { app, setup, primary, backup }
    }

    /// Sends so many emails, waits until they have the status, and returns their IDs.
    async fn send(&self, name: &str, count: usize, status: Status) -> Vec<String> {
        let ids = self.app.send_all(emails(name, count)).await;
        self.app.wait_for_all(&ids, status).await;
        ids
    }

    /// Waits for the problem, and returns its commands.
    async fn advice<const N: usize>(&self, code: &str) -> [String; N] {
        commands(&listed(&self.app, code, |_| true).await)
    }

    /// Waits for a problem that needs time, with the service's clock ahead, and returns it.
    async fn problem_after(&self, time: time::Duration, is_it: impl Fn(&Problem) -> bool) -> Problem {
        let found = OnceCell::new();
        until("the problem is listed", || async {
            // Maintenance corrects the clock from time to time, and the process must not count as gone.
            self.app.set_clock_ahead(time);
            self.app.database.execute("update dispatcher set seen_at = now() + interval '1 day'").await;
            let problem = problems(&self.app).await.into_iter().find(&is_it);
            problem.is_some_and(|problem| found.set(problem).is_ok())
        })
        .await;
        found.into_inner().unwrap()
    }

    /// Runs a command as an operator who has the service's settings file.
    async fn run(&self, command: &str) -> CommandOutput {
        let folder = tempfile::tempdir().unwrap();
        self.setup.write(self.app.database.url.expose_secret(), &folder.path().join("postrider.toml"));
        let command = command.replace("--from SENDER --to RECIPIENT", "--from shop@example.com --to ops@example.org");
        let mut command = postrider(arguments(&command));
        command.current_dir(folder.path()).env("POSTRIDER_ADDRESS", self.app.url());
        run(command).await
    }

    /// Checks that a command lists these messages, and no others.
    async fn assert_lists(&self, command: &str, ids: &[String]) {
        let list = self.run(command).await;
        let rows = list.expect_success().lines().skip(1).count();
        assert!(rows == ids.len() && ids.iter().all(|id| list.out.contains(id)), "{command}: {list:#?}");
    }
}

fn arguments(command: &str) -> impl Iterator<Item = &str> {
    command.strip_prefix("postrider ").expect("a command of the program").split(' ').map(|word| word.trim_matches('\''))
}

fn set_fault(provider: &SmtpServer, fault: &str) {
    provider.set_fault(fault.parse().unwrap()).unwrap();
}
