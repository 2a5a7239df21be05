//! Follows `docs/production.md`: runs its commands in their order, with its settings file.
//!
//! The folder of the settings, the addresses and the providers are the test's own. `production.sh` stands in for the
//! commands that need root.

use std::{
    env, fs,
    net::{Ipv4Addr, TcpListener},
    path::Path,
    process::Stdio,
};

use postrider_devtools::sandbox::{
    postgres::Postgres,
    smtp::{SmtpCredentials, SmtpOptions, SmtpServer, SmtpTls},
};
use postrider_test_support::{
    caller::until,
    certificates::TestCa,
    documents::{blocks, blocks_under, read},
    installed::installed,
    own_server::own_server,
    program::{CommandOutput, postrider, run},
};
use tempfile::TempDir;
use tokio::process::Command;

use super::mocks::{Subjects, TOKEN, assert_lines, start_postmark};

const PAGE: &str = "docs/production.md";
const PASSWORD: &str = r#"a pass\word with $igns and "quotes""#;

/// Starts a relay that takes only `PASSWORD`, after STARTTLS.
async fn start_relay(ca: &TestCa) -> SmtpServer {
    let pair = ca.issue("localhost");
    let tls = Some(SmtpTls { certificate_pem: pair.certificate, key_pem: pair.key, implicit: false });
    let credentials = Some(SmtpCredentials { username: "postrider".to_owned(), password: PASSWORD.to_owned() });
    SmtpServer::start(SmtpOptions { tls, credentials, ..SmtpOptions::default() }).await.unwrap()
}

/// The machine that is set up.
struct Machine {
    home: TempDir,
    postgres: Postgres,
    ip: Ipv4Addr,
    /// What stands in the page, and what the test uses instead.
    replacements: Vec<(String, String)>,
}

impl Machine {
    async fn new() -> Self {
        let (home, postgres) = (tempfile::tempdir().unwrap(), own_server().await);
        postgres.execute("postgres", "alter database postrider rename to unused").await.unwrap();
        let settings = home.path().join("etc");
        fs::create_dir(&settings).unwrap();
        // On a loopback address of its own, no other test takes the ports before the service does.
        let ip = Ipv4Addr::new(127, 34, rand::random(), rand::random_range(1..255));
        let listeners = [(); 2].map(|()| TcpListener::bind((ip, 0)).unwrap());
        let [own, public] = listeners.each_ref().map(|free| free.local_addr().unwrap().to_string());
        let replacements = vec![
            ("/etc/postrider".to_owned(), settings.display().to_string()),
            ("127.0.0.1:50051".to_owned(), own),
            ("mail.example.com".to_owned(), public),
        ];
        Self { home, postgres, ip, replacements }
    }

    /// Replaces all words in one pass, so that no replacement is replaced again.
    fn localized(&self, text: &str) -> String {
        let found = self.replacements.iter().filter_map(|(from, to)| Some((text.find(from)?, from.len(), to))).min();
        found.map_or(text.to_owned(), |(at, length, to)| {
            format!("{}{to}{}", &text[..at], self.localized(&text[at + length..]))
        })
    }

    /// Runs blocks of the page in one shell, which stops at the first command that fails.
    async fn follow(&self, blocks: &[String]) -> CommandOutput {
        let script = self.localized(&format!("{}\n{}", include_str!("production.sh"), blocks.join("\n")));
        let programs = [Path::new(env!("CARGO_BIN_EXE_postrider")).to_owned(), self.postgres.program("psql")];
        let folders = programs.map(|program| program.with_file_name(""));
        let path = env::join_paths(folders.into_iter().chain(["/usr/bin".into(), "/bin".into()])).unwrap();
        let administrator: url::Url = self.postgres.url("postgres").parse().unwrap();
        let mut shell = Command::new("/bin/bash");
        shell.args(["-euo", "pipefail", "-c", &script]).current_dir(self.home.path()).env_clear();
        shell.env("PATH", path).env("HOME", self.home.path()).env("ADMINISTRATOR", administrator.username());
        shell.env("PGHOST", "127.0.0.1").env("PGPORT", self.postgres.port().to_string());
        let ca = self.home.path().join("ca.crt");
        shell.env("CURL_CA_BUNDLE", &ca).env("POSTRIDER_CA_FILE", &ca);
        shell.env("GRPCURL", installed("target/peers/conda/bin/grpcurl"));
        shell.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        let output = run(shell).await;
        assert_eq!(output.code, 0, "{}\n{}", output.out, output.err);
        output
    }

    /// Ends the `wait_for_alert` of that word once an alert has it in its subject.
    async fn report_alert(&self, word: &str, subjects: impl Fn() -> Vec<String>) {
        until(word, || async { subjects().iter().any(|subject| subject.contains(word)) }).await;
        fs::write(self.home.path().join(word), "").unwrap();
    }

    /// Saves the Caddyfile of a page, with a certificate of the test.
    fn write_caddyfile(&self, page: &str, ca: &TestCa) {
        let pair = ca.issue(&self.ip.to_string());
        fs::write(self.home.path().join("caddy.pem"), pair.certificate + &pair.key).unwrap();
        let own = format!("{{\nbind {}\ntls caddy.pem caddy.pem\n", self.ip);
        let site = self.localized(&blocks(page, "caddyfile")[0]).replacen('{', &own, 1);
        let options = "{\nadmin off\nauto_https off\nocsp_stapling off\nservers {\nprotocols h1 h2\n}\n}\n";
        fs::write(self.home.path().join("Caddyfile"), format!("{options}https://{site}")).unwrap();
    }

    /// Saves the page's settings with the values that were printed, and with the addresses of the providers.
    fn write_settings(&self, printed: &CommandOutput, postmark: &str, relay: &SmtpServer, ca: &TestCa) {
        let hashes: Vec<&str> = printed.err.split("sha256:").skip(1).map(|rest| &rest[..64]).collect();
        let ca_file = self.home.path().join("ca.crt");
        fs::write(&ca_file, ca.pem()).unwrap();
        let mut settings = self.localized(&blocks(PAGE, "toml")[0]);
        for (from, to) in [
            ("SERVER-TOKEN".into(), TOKEN.to_owned()),
            ("RELAY-PASSWORD".into(), PASSWORD.to_owned()),
            ("PASSWORD-FOR-EVENTS".into(), printed.out.trim().to_owned()),
            ("0".repeat(64), hashes[0].to_owned()),
            ("1".repeat(64), hashes[1].to_owned()),
            ("/postrider?host=/run/postgresql".into(), format!("127.0.0.1:{}/postrider", self.postgres.port())),
            // The page on the backup adds this limit.
            ("\n[chains]".into(), "messages_per_day = 1000\n\n[chains]".into()),
            ("[alerts]".into(), "[alerts]\nafter = \"3s\"".into()),
            ("\"postmark\"".into(), format!("\"postmark\"\nurl = {postmark:?}")),
            (
                "\"smtp.example.net\"".into(),
                format!("\"localhost\"\nport = {}\nca_file = {ca_file:?}", relay.address().port()),
            ),
        ] {
            // Without one of these replacements, the service would call a real host.
            assert_eq!(settings.matches(&from).count(), 1, "{from}");
            settings = settings.replace(&from, &to);
        }
        fs::write(self.home.path().join("etc/postrider.toml"), settings).unwrap();
    }
}

#[test]
fn the_page_has_at_most_15_commands_before_the_drill() {
    let page = read(PAGE).replace("\\\n", "");
    let (before, _) = page.split_once(". Failover drill").unwrap();
    let scripts = before.split("```").filter_map(|block| block.strip_prefix("sh\n"));
    let commands = scripts.flat_map(|script| script.split("<<END").next().unwrap().lines());
    assert!((10..=15).contains(&commands.count()));
}

#[tokio::test]
#[ignore = "needs caddy"]
async fn the_page_leads_to_an_email_and_an_alert_through_the_second_provider() {
    let (at_postmark, ca) = (Subjects::default(), TestCa::new());
    let (postmark, relay) = (start_postmark(at_postmark.clone()).await, start_relay(&ca).await);
    let machine = Machine::new().await;
    let mut commands = blocks(PAGE, "sh");
    let events = commands.iter().position(|block| block.starts_with("postrider problems --test")).unwrap();
    commands.insert(events, "open_console\nreport_delivery\ncall_by_grpc".to_owned());
    let problems = commands.iter_mut().find(|block| block.trim() == "postrider problems").unwrap();
    *problems = "wait_for_alert Warning\npostrider problems || echo \"exit code $?\"".to_owned();
    commands.extend(blocks_under("docs/backup-provider.md", "Keep it warm", "sh"));
    commands.push("wait_for_alert Resolved".to_owned());
    let (before, after) = commands.split_at(commands.iter().position(|block| block.contains(" check-config")).unwrap());

    let prepared = machine.follow(before).await;
    machine.write_settings(&prepared, &postmark, &relay, &ca);
    machine.write_caddyfile(PAGE, &ca);
    let at_relay = || relay.inbox().all().iter().map(|mail| mail.subject.clone()).collect::<Vec<_>>();
    let at_either = || [at_relay(), at_postmark.lock().clone()].concat();
    let (CommandOutput { out, .. }, (), ()) = tokio::join!(
        machine.follow(after),
        machine.report_alert("Warning", at_relay),
        machine.report_alert("Resolved", at_either),
    );

    let is_test = |subject: &&String| subject.starts_with("Postrider test of provider ");
    let is_notice = |subject: &&String| subject.starts_with("[Postrider on ");
    for (subjects, sent) in [(at_relay(), "Failover drill"), (at_postmark.lock().clone(), "First email")] {
        let emails: Vec<&String> = subjects.iter().filter(|it| !is_test(it) && !is_notice(it)).collect();
        assert_eq!(emails, [sent]);
        // One test email is that of `providers test`, and one is the regular one.
        assert!(subjects.iter().filter(is_test).count() >= 2, "{subjects:?}");
    }
    assert!(at_either().iter().any(|subject| subject.ends_with("] Test notice")), "{:?}", at_either());
    let settings = fs::read_to_string(machine.home.path().join("etc/postrider.toml")).unwrap();
    assert!(settings.contains("default = [{ primary = 19, backup = 1 }]"), "{settings}");
    assert_lines(
        &out,
        &[
            &["ready"],
            &["  SENT"],
            &["ATTEMPT", "primary", "ACCEPTED"],
            &["<title>Sign in"],
            &["DELIVERED", "you@example.org"],
            &["\"status\"", "STATUS_SUCCESS_SENT"],
            &["email", " sent "],
            &["ATTEMPT", "primary", "MISCONFIGURED"],
            &["ATTEMPT", "backup", "ACCEPTED"],
            &["WARNING", "primary"],
            &["exit code 1"],
            &["backup", "smtp", " working "],
            &["primary", "postmark", " working "],
            &["USED", "LIMIT"],
            &["backup", " 1000 ", "day"],
        ],
    );
}

#[tokio::test]
#[ignore = "needs caddy"]
async fn the_certificate_for_smtp_can_be_added_behind_caddy() {
    let (at_postmark, ca) = (Subjects::default(), TestCa::new());
    let (postmark, relay) = (start_postmark(at_postmark.clone()).await, start_relay(&ca).await);
    let machine = Machine::new().await;
    let commands = blocks(PAGE, "sh");
    let start = commands.iter().position(|block| block.contains(" check-config")).unwrap();
    let prepared = machine.follow(&commands[..start]).await;
    machine.write_settings(&prepared, &postmark, &relay, &ca);
    machine.write_caddyfile("docs/smtp.md", &ca);

    let (folder, pair) = (machine.home.path().join("etc"), ca.issue(&machine.ip.to_string()));
    fs::create_dir(folder.join("tls")).unwrap();
    fs::write(folder.join("tls/tls.crt"), pair.certificate).unwrap();
    fs::write(folder.join("tls/tls.key"), pair.key).unwrap();
    let added = machine.localized(&blocks("docs/smtp.md", "toml")[0]).replace("0.0.0.0", &machine.ip.to_string());
    let settings = fs::read_to_string(folder.join("postrider.toml")).unwrap();
    fs::write(folder.join("postrider.toml"), format!("{settings}\n{added}")).unwrap();

    let by_smtp = format!(
        "printf 'Subject: By SMTP\\r\\n\\r\\nHello.\\r\\n' | curl --silent --show-error --ssl-reqd smtp://{}:2525 \
         --user \"shop:$(cat shop.key)\" --mail-from shop@example.com --mail-rcpt you@example.org --upload-file -",
        machine.ip
    );
    let checks = ["open_console\nreport_delivery\ncall_by_grpc".to_owned(), by_smtp, "wait_for_alert SMTP".to_owned()];
    let steps = [&commands[start..start + 2], &checks[..]].concat();
    let (output, ()) =
        tokio::join!(machine.follow(&steps), machine.report_alert("SMTP", || at_postmark.lock().clone()));
    assert_lines(&output.out, &[&["ready"], &["  SENT"], &["<title>Sign in"], &["STATUS_SUCCESS_SENT"]]);
    assert!(output.err.contains("the proxy of server.public_url must connect to it with https://"), "{}", output.err);
}

#[tokio::test]
#[ignore = "needs grpcurl"]
async fn after_the_page_a_command_works_or_its_error_gives_one_that_does() {
    let ca = TestCa::new();
    let postmark = start_postmark(Subjects::default()).await;
    let relay = start_relay(&ca).await;
    let machine = Machine::new().await;
    let commands = blocks(PAGE, "sh");
    let start = commands.iter().position(|block| block.contains(" check-config")).unwrap();
    let prepared = machine.follow(&commands[..start]).await;
    machine.write_settings(&prepared, &postmark, &relay, &ca);

    for command in ["check-config", "migrate", "check-config --connect"] {
        let refused = machine.follow(&[format!("postrider {command} || [ $? = 2 ]")]).await;
        let offered = refused.err.lines().last().unwrap();
        assert!(offered.contains("runuser -u postrider") && offered.ends_with(command), "{refused:?}");
        machine.follow(&[offered.to_owned()]).await;
    }
    let backup = blocks_under("docs/operations.md", "Backup and restore", "sh").remove(0);
    let listed = machine.follow(&[backup, "pg_restore --list postrider.dump".to_owned()]).await;
    assert!(listed.out.contains("TABLE DATA postrider pending"), "{listed:?}");
}

#[tokio::test]
async fn only_a_command_without_any_settings_is_pointed_to_those_of_the_package() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("empty.toml"), "").unwrap();
    for (variable, is_offered) in [
        (None, true),
        (Some(("POSTRIDER_CONFIG", "empty.toml")), false),
        (Some(("POSTRIDER_RETENTION__FINISHED", "31days")), false),
    ] {
        let mut command = postrider(["intake", "resume", "Ada's shop"]);
        command.current_dir(folder.path()).envs(variable);
        let output = run(command).await;
        assert_eq!(output.code, 2, "{output:?}");
        assert_eq!(output.err.contains(r"postrider.toml intake resume 'Ada'\''s shop'"), is_offered, "{output:?}");
    }
}
