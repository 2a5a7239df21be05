//! `postrider check-config`, `serve` and `migrate`: errors about invalid settings and unusable databases.

use std::path::PathBuf;

use clap::CommandFactory as _;
use postrider_cli::Cli;
use postrider_config::KeyHash;
use postrider_devtools::sandbox::smtp::{SmtpCredentials, SmtpOptions, SmtpServer};
use postrider_test_support::{
    certificates::TestCa,
    http_peer::{Behaviour, HttpPeer, response},
    port::ReservedPort,
    program::{DATABASE_PASSWORD, NOBODY, Workspace, postrider, run, terminate},
};
use secrecy::ExposeSecret;
use tempfile::TempDir;
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, BufReader},
    process::Command,
};

/// A folder with a settings file, for commands that never connect to the database.
struct Offline {
    folder: TempDir,
    database: ReservedPort,
}

impl Offline {
    fn new(settings: &str) -> Self {
        let offline = Self { folder: tempfile::tempdir().unwrap(), database: ReservedPort::any() };
        offline.write("postrider.toml", format!("[server]\nlisten = \"127.0.0.1:0\"\n{settings}"));
        offline
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) -> PathBuf {
        let path = self.folder.path().join(name);
        std::fs::write(&path, content).unwrap();
        path
    }

    fn postrider<const N: usize>(&self, arguments: [&str; N]) -> Command {
        let url = format!("postgres://postrider:{DATABASE_PASSWORD}@{}/postrider", self.database.address);
        let mut command = postrider(arguments);
        command.current_dir(self.folder.path()).env("POSTRIDER_DATABASE__URL", url);
        command
    }
}

/// Every setting here is wrong except the secrets.
const BROKEN: &str = "[retry]\nmax_rouns = 3\npause = \"soon\"\n\
                      [dispatch]\nconcurrency = 0\n\
                      [providers.relay]\nkind = \"smtp\"\nusername = \"user\"\npassword = \"Hemlig-relay\"\ntls = \"maybe\"\n\
                      [chains]\ndefault = [\"relay\", \"nowhere\"]\n";
const WRONG: [&str; 6] = [
    "retry.max_rouns",
    "retry.pause",
    "dispatch.concurrency",
    "providers.relay.host",
    "providers.relay.tls",
    "chains.default",
];

#[tokio::test]
async fn all_wrong_settings_are_reported_together_also_by_serve() {
    let workspace = Offline::new(BROKEN);
    let mut messages = Vec::new();
    for command in ["check-config", "serve"] {
        let output = run(workspace.postrider([command])).await;
        assert_eq!((output.code, output.out.as_str()), (2, ""), "{command}: {output:?}");
        assert!(output.err.starts_with("postrider: 6 problems in the settings"), "{command}: {}", output.err);
        for path in WRONG {
            assert!(output.err.contains(&format!("\n  {path}")), "{command}: {path} is not in {}", output.err);
        }
        assert!(!output.err.contains("Hemlig"), "{command}: {}", output.err);
        messages.push(output.err);
    }
    assert!(messages.iter().all(|message| *message == messages[0]), "each says the same");
}

/// Settings that name three files by relative paths.
const RELATIVE: &str = "[database]\nurl_file = \"secrets/url\"\n\
                        [providers.relay]\nkind = \"smtp\"\nhost = \"127.0.0.1\"\nusername = \"user\"\n\
                        password_file = \"./password\"\nca_file = \"ca.pem\"\n[chains]\ndefault = [\"relay\"]\n";

#[tokio::test]
async fn a_relative_path_is_tried_in_the_working_directory_and_then_beside_the_settings() {
    let root = tempfile::tempdir().unwrap();
    let here = root.path().canonicalize().unwrap();
    let write = |name: &str, content: &str| std::fs::write(here.join(name), content).unwrap();
    let check = || {
        let mut command = postrider(["check-config", "--show", "--config", "etc/postrider.toml"]);
        command.current_dir(&here);
        run(command)
    };
    std::fs::create_dir_all(here.join("etc/secrets")).unwrap();
    write("etc/postrider.toml", RELATIVE);
    let missing = check().await;
    let folders = format!("the path is relative to {here:?} or {:?}", here.join("etc"));
    assert!(missing.code == 2 && missing.err.matches(&folders).count() == 3, "{missing:?}");

    write("etc/secrets/url", "postgres://postrider@127.0.0.1:1/postrider");
    write("etc/password", "Hemlig-relay");
    write("etc/ca.pem", &TestCa::new().pem());
    let beside = check().await;
    assert!(beside.expect_success().contains(&format!("ca_file = {:?}", here.join("etc/ca.pem"))), "{beside:?}");

    write("ca.pem", "no certificate");
    let shadowed = check().await;
    assert!(shadowed.err.contains(&format!("in PEM; the path is relative to {here:?} (line")), "{shadowed:?}");
    write("ca.pem", &TestCa::new().pem());
    assert!(check().await.expect_success().contains("ca_file = \"ca.pem\""));

    write("etc/secrets/url", "postgres://postrider@127.0.0.1:1/postrider?sslmode=verify-full&sslrootcert=root.crt");
    let in_url = check().await;
    assert!(in_url.err.contains(&format!("the path is relative to {}", here.display())), "{in_url:?}");
}

#[tokio::test]
async fn a_certificate_from_openssl_serves_the_commands_and_the_warning_says_how_to_make_a_better_one() {
    let settings = format!("{NOBODY}[server.tls]\ncertificate_file = \"tls.crt\"\nkey_file = \"tls.key\"\n");
    let plain =
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key -out tls.crt -subj /CN=localhost";
    let advice = "-addext basicConstraints=critical,CA:FALSE -addext subjectAltName=DNS:HOST";
    for options in ["", advice] {
        let workspace = Workspace::new(&settings).await;
        let mut openssl = Command::new("openssl");
        openssl.args(plain.split(' ')).args(options.replace("HOST", "localhost").split_whitespace());
        assert!(openssl.current_dir(workspace.path()).output().await.unwrap().status.success());
        let warnings = run(workspace.postrider(["check-config"])).await.err;
        let is_warned = ["(CA:TRUE) and has no subjectAltName", advice].iter().all(|part| warnings.contains(part));
        assert!(if options.is_empty() { is_warned } else { warnings.is_empty() }, "{options}: {warnings}");

        let program = workspace.serve().await;
        let address = program.address.replace("http://127.0.0.1", "https://localhost");
        program.run(["overview", "--address", &address, "--ca-file", "tls.crt"]).await.expect_success();
        let untrusted = program.run(["overview", "--address", &address]).await;
        assert!(untrusted.code != 0 && untrusted.err.contains("--ca-file"), "{untrusted:?}");
        program.stop().await;
    }
}

#[tokio::test]
async fn effective_settings_are_printed_without_secrets() {
    let settings = format!(
        "{NOBODY}[providers.relay]\nkind = \"smtp\"\nhost = \"mail.example\"\nusername = \"user\"\n\
         password_file = \"password\"\n[retry]\nmax_rounds = 3\n"
    );
    let workspace = Offline::new(&settings);
    workspace.write("password", "Hemlig-relay\n");
    let mut command = workspace.postrider(["check-config", "--show"]);
    command.env("POSTRIDER_RETRY__PAUSE", "7s").env("POSTRIDER_PROVIDERS__NOBODY__TOKEN", "Hemlig-token");
    let output = run(command).await;
    for line in ["max_rounds = 3", "pause = \"7s\"", "host = \"mail.example\"", "default = [\"nobody\"]"] {
        assert!(output.expect_success().contains(line), "{line} is not in {}", output.out);
    }
    for secret in ["Hemlig-relay", "Hemlig-token", DATABASE_PASSWORD] {
        assert!(!output.out.contains(secret) && !output.err.contains(secret), "{secret}: {output:?}");
    }
    assert_eq!(output.err, "postrider: providers.relay: is in no chain, so it is never used\n");
}

#[tokio::test]
async fn roles_on_the_command_line_override_the_settings() {
    // Without a provider nothing can be sent.
    let workspace = Workspace::new("[process]\nroles = [\"api\", \"maintain\"]\n").await;
    assert!(run(workspace.postrider(["check-config"])).await.expect_success().starts_with("The settings are valid."));
    let output = run(workspace.postrider(["serve", "--roles", "api,dispatch"])).await;
    assert_eq!(output.code, 2, "{output:?}");
    assert!(output.err.contains("chains.default"), "{}", output.err);
    let output = run(workspace.postrider(["serve", "--roles", "api,mail"])).await;
    assert_eq!(output.code, 2, "{output:?}");
    assert!(output.err.contains("one or more of \"api\", \"dispatch\" or \"maintain\""), "{}", output.err);

    let mut command = workspace.postrider(["serve", "--roles", "maintain"]);
    let mut process = command.env("POSTRIDER_PROCESS__ROLES", "api").spawn().expect("the program starts");
    let mut lines = BufReader::new(process.stderr.take().expect("its log")).lines();
    let serving = loop {
        let line = lines.next_line().await.expect("its log").expect("it serves");
        if line.contains("\"serving\"") {
            break line;
        }
    };
    assert!(serving.contains("\"roles\":\"maintain\""), "{serving}");
    assert!(terminate(&mut process).await.success());
}

#[tokio::test]
async fn check_config_refuses_what_serve_refuses_at_start() {
    let signed = "[providers.signed]\nkind = \"smtp\"\nhost = \"127.0.0.1\"\n\
                  dkim.a = { domain = \"a.example\", selector = \"a\", key_file = \"ec.pem\" }\n";
    let workspace = Workspace::new(&format!("{signed}{NOBODY}")).await;
    // A type of key that DKIM does not support.
    workspace.write("ec.pem", rcgen::KeyPair::generate().expect("a key").serialize_pem());
    let held = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = held.local_addr().expect("an address").to_string();
    let url = with_parameter(&workspace, "sslmode=requires");
    for (environment, expected) in [
        (&[][..], "provider signed: "),
        (&[("POSTRIDER_DATABASE__URL", &url)], "sslmode is disable, allow, prefer, require, verify-ca or verify-full"),
        (
            &[("POSTRIDER_SERVER__LISTEN", &address), ("POSTRIDER_WEB__LISTEN", &address)],
            "expected another port than that of server.listen",
        ),
    ] {
        for command in ["check-config", "serve"] {
            let mut command = workspace.postrider([command]);
            command.envs(environment.iter().copied());
            let output = run(command).await;
            assert_eq!((output.code, output.out.as_str()), (2, ""), "{output:?}");
            assert!(output.err.contains(expected), "{output:?}");
        }
    }
}

#[tokio::test]
async fn check_config_prints_the_warnings_that_serve_logs_at_start() {
    let workspace = Workspace::new(NOBODY).await;
    let url = with_parameter(&workspace, "conect_timeout=5");
    let warning = "database.url: the parameter \"conect_timeout\" is unknown and has no effect";
    let mut command = workspace.postrider(["check-config"]);
    command.env("POSTRIDER_DATABASE__URL", &url).env("OTEL_TRACES_EXPORTER", "zipkin");
    let output = run(command).await;
    output.expect_success();
    let exporter = "OTEL_TRACES_EXPORTER: zipkin is not supported and is ignored";
    assert_eq!(output.err, format!("postrider: {exporter}\npostrider: {warning}\n"));

    let mut command = workspace.postrider(["migrate"]);
    command.env("POSTRIDER_DATABASE__URL", &url);
    let output = run(command).await;
    output.expect_success();
    assert_eq!(output.err.lines().count(), 1, "{output:?}");
    assert!(output.err.contains("conect_timeout"), "{output:?}");
}

#[tokio::test]
async fn check_config_says_which_events_a_webhook_leaves_out() {
    let workspace = Offline::new(NOBODY);
    let advice = "; list SENT, FAILED and EXPIRED to learn of each recipient who was not sent an email";
    let note = |text: &str| format!("postrider: events.webhook.kinds: leaves out {text}\n");
    let delivery = r#""DELIVERED", "DELAYED", "BOUNCED", "COMPLAINED", "UNSUBSCRIBED""#;
    for (kinds, expected) in [
        (None, String::new()),
        (Some(r#""CANCELED""#), note(&format!("SENT, FAILED, EXPIRED{advice}"))),
        (Some(r#""FAILED", "EXPIRED""#), note(&format!("SENT, CANCELED{advice}"))),
        (Some(r#""SENT", "FAILED", "EXPIRED""#), String::new()),
        (Some(r#""SENT", "FAILED", "EXPIRED", "CANCELED""#), String::new()),
    ] {
        let mut command = workspace.postrider(["check-config"]);
        command.env("POSTRIDER_EVENTS__WEBHOOK__URL", "https://shop.example/events");
        command.env("POSTRIDER_EVENTS__WEBHOOK__SECRET", "whsec_dGhlIGtleSB0aGF0IHNpZ25zIHRvZGF5Li4u");
        command.envs(kinds.map(|kinds| ("POSTRIDER_EVENTS__WEBHOOK__KINDS", format!("[{delivery}, {kinds}]"))));
        let output = run(command).await;
        output.expect_success();
        assert_eq!(output.err, expected);
    }
}

#[tokio::test]
async fn the_variables_of_an_aws_role_may_be_missing_where_settings_are_checked() {
    let role = "[providers.ses]\nkind = \"ses\"\nregion = \"eu-central-1\"\nrole = \"web_identity\"\n";
    let workspace = Workspace::new(&format!("{role}{NOBODY}")).await;
    let output = run(workspace.postrider(["check-config"])).await;
    output.expect_success();
    assert!(output.err.contains("provider ses: role: AWS_ROLE_ARN is not set"), "{output:?}");
    let output = run(workspace.postrider(["serve"])).await;
    assert_eq!(output.code, 2, "{output:?}");
}

/// The URL of the test database with another parameter.
fn with_parameter(workspace: &Workspace, parameter: &str) -> String {
    let url = workspace.database.url.expose_secret();
    format!("{url}{}{parameter}", if url.contains('?') { '&' } else { '?' })
}

#[tokio::test]
async fn a_missing_or_malformed_settings_file_is_reported() {
    let workspace = Offline::new(NOBODY);
    workspace.write("broken.toml", "[server\n");
    for (file, expected) in [("missing.toml", "missing.toml"), ("broken.toml", "broken.toml")] {
        let output = run(workspace.postrider(["check-config", "--config", file])).await;
        assert_eq!(output.code, 2, "{output:?}");
        assert!(output.err.contains(expected), "{output:?}");
    }
}

#[tokio::test]
async fn a_database_without_tables_is_refused_until_it_is_migrated() {
    let workspace = Workspace::new(NOBODY).await;
    workspace.database.execute("drop schema postrider cascade").await;
    let refused = run(workspace.postrider(["serve"])).await;
    assert_eq!((refused.code, refused.out.as_str()), (2, ""), "{refused:?}");
    assert!(refused.err.contains("run `postrider migrate` first"), "{refused:?}");
    // Only the settings of the database are required.
    workspace.write("empty.toml", "");
    for (file, expected) in [("empty.toml", "migrations were applied"), ("postrider.toml", "there was nothing to do")] {
        let output = run(workspace.postrider(["migrate", "--config", file])).await;
        assert!(
            output.expect_success().starts_with("The tables are up to date; ") && output.out.contains(expected),
            "{output:?}"
        );
        assert_eq!(output.err, "");
    }
    let program = workspace.serve().await;
    program.run(super::EMAIL).await.expect_success();
    program.stop().await;
}

#[tokio::test]
async fn a_role_without_permission_is_told_who_owns_the_tables() {
    let workspace = Workspace::new(NOBODY).await;
    let role: String = workspace.database.scalar("select 'guest_of_' || current_database()").await;
    workspace.database.execute(&format!("create role {role} login")).await;
    let mut url: url::Url = workspace.database.url.expose_secret().parse().expect("a URL");
    url.set_username(&role).expect("a URL with a host");
    for command in ["serve", "migrate"] {
        let mut command = workspace.postrider([command]);
        command.env("POSTRIDER_DATABASE__URL", url.as_str());
        let output = run(command).await;
        assert_eq!(output.code, 1, "{output:?}");
        assert!(output.err.contains("no permission on schema postrider, which belongs to the role "), "{output:?}");
    }
    workspace.database.execute(&format!("drop role {role}")).await;
}

#[tokio::test]
async fn a_variable_without_the_table_of_its_setting_is_pointed_out() {
    let workspace = Offline::new(NOBODY);
    let mut command = workspace.postrider(["check-config"]);
    command.env("POSTRIDER_LOG_LEVEL", "debug");
    // Those of the client commands are no mistakes.
    let cli = Cli::command();
    let options = cli.find_subcommand("send").unwrap().get_arguments();
    command.envs(options.filter_map(|option| Some((option.get_env()?, "localhost"))));
    let output = run(command).await;
    output.expect_success();
    let expected = "postrider: POSTRIDER_LOG_LEVEL: is ignored, did you mean POSTRIDER_TELEMETRY__LOG_LEVEL?\n";
    assert_eq!(output.err, expected);
}

#[tokio::test]
async fn variables_that_would_have_no_effect_are_pointed_out() {
    let workspace = Offline::new(NOBODY);
    let unlimited = "is empty, so it does not limit who gets email";
    for (name, value, code, expected) in [
        ("POSTRIDER_ROUTES", "[{chain: \"bulk\"}]", 2, "not valid TOML"),
        ("POSTRIDER_CHAINS", "bulk=relay", 0, "is ignored, expected a variable for each setting"),
        ("POSTRIDER_RETRY", "pause=1s", 0, "is ignored, expected a variable for each setting"),
        ("POSTRIDER_POLICY__RECIPIENTS", "", 0, unlimited),
        ("POSTRIDER_CLIENTS__SHOP__POLICY__RECIPIENTS", "", 0, unlimited),
    ] {
        let mut command = workspace.postrider(["check-config"]);
        command.env(name, value);
        let output = run(command).await;
        assert!(output.code == code && output.err.contains(&format!("{name}: {expected}")), "{output:?}");
    }
}

#[tokio::test]
async fn a_variable_with_single_underscores_is_pointed_out_with_its_right_name() {
    let mut command = postrider(["check-config"]);
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("postrider.toml"), NOBODY).unwrap();
    command.current_dir(&folder).env("POSTRIDER_DATABASE__URL", "postgres://postrider@127.0.0.1:1/postrider");
    // Kubernetes sets these for services such as postrider-clients-api and postrider-database.
    command.envs([
        ("POSTRIDER_CLIENTS_API_SERVICE_HOST", "127.0.0.1"),
        ("POSTRIDER_CLIENTS_API_SERVICE_PORT_GRPC", "1"),
        ("POSTRIDER_DATABASE_SERVICE_PORT", "1"),
        ("POSTRIDER_PROVIDERS_RELAY_PORT", "tcp://127.0.0.1:1"),
        ("POSTRIDER_PROVIDERS_RELAY_PORT_1_TCP_PORT", "1"),
        ("POSTRIDER_WEB_PORT_1_UDP_ADDR", "127.0.0.1"),
    ]);
    let names = [
        "CHAINS__HIGH_VOLUME",
        "CLIENTS__MY_SHOP__POLICY__SENDER_DOMAINS",
        "CLIENTS__SHOP__KEYS",
        "INTAKE__SHOP__URL_FILE",
        "PROVIDERS__BACKUP__PORT",
        "PROVIDERS__MAIL__EVENTS__SECRET",
        "PROVIDERS__RELAY__DKIM__SHOP__SELECTOR",
    ];
    let mut expected = String::new();
    for name in names {
        let given = format!("POSTRIDER_{}", name.replace("__", "_"));
        expected += &format!("postrider: {given}: is ignored, did you mean POSTRIDER_{name}?\n");
        command.env(given, "Hemlig");
    }
    let output = run(command).await;
    output.expect_success();
    assert_eq!(output.err, expected);
}

#[tokio::test]
async fn a_secret_in_place_of_its_file_is_never_printed() {
    let workspace = Offline::new(NOBODY);
    for secret in ["Hemlig", "/Hemlig+base64/A=", "postgres://user:Hemlig@127.0.0.1:1/postrider"] {
        for (command, variable) in [
            ("check-config", "POSTRIDER_PROVIDERS__NOBODY__TOKEN_FILE"),
            ("check-config", "POSTRIDER_SERVER__TLS__KEY_FILE"),
            ("status", "POSTRIDER_API_KEY_FILE"),
            ("status", "POSTRIDER_KEY_FILE"),
        ] {
            let mut failing = workspace.postrider([command]);
            if command == "status" {
                let certificate = workspace.write("client.pem", TestCa::new().pem());
                failing.args(["0190163d-8694-739b-aea5-966c26f8ad91", "--address=https://127.0.0.1:1"]);
                failing.arg("--certificate-file").arg(certificate);
            }
            failing.env(variable, secret);
            let output = run(failing).await;
            assert!(output.code == 2 && output.err.contains("No such file"), "{variable}: {output:?}");
            assert!(!output.err.contains("Hemlig"), "{variable}: {output:?}");

            let mut help = workspace.postrider([command, "--help"]);
            help.env(variable, secret);
            assert!(!run(help).await.expect_success().contains("Hemlig"), "{variable}");
        }
    }
}

#[tokio::test]
async fn a_line_end_is_no_part_of_a_password_and_a_refused_login_mentions_what_was_pasted_with_it() {
    let credentials = Some(SmtpCredentials { username: "shop".to_owned(), password: "Hemlig ".to_owned() });
    let relay = SmtpServer::start(SmtpOptions { credentials, ..SmtpOptions::default() }).await.unwrap();
    let api = HttpPeer::start(&[Behaviour::Answer(response(401, "", ""))]).await.scripting_checks();
    let smtp = format!(
        "kind = 'smtp'\nhost = '127.0.0.1'\nport = {}\ntls = 'none'\nusername = 'shop'",
        relay.address().port()
    );
    let resend = format!("kind = 'resend'\nurl = '{}'", api.base());
    let workspace = Workspace::new("").await;
    let common = std::fs::read_to_string(workspace.path().join("postrider.toml")).unwrap();
    for (provider, key, secret, code, has_hint) in [
        (&smtp, "PASSWORD", "Hemlig \r\n", 0, false),
        (&smtp, "PASSWORD", "Hemlig", 1, false),
        (&smtp, "PASSWORD", "\"Hemlig \"", 1, true),
        (&smtp, "PASSWORD", "Hemlig \u{a0}", 1, true),
        (&smtp, "PASSWORD", "Hemlig \u{200b}", 1, true),
        (&resend, "KEY", "'Hemlig'\n", 1, true),
    ] {
        workspace
            .write("postrider.toml", format!("{common}[providers.one]\n{provider}\n[chains]\ndefault = ['one']\n"));
        let mut command = workspace.postrider(["check-config", "--connect"]);
        command.env(format!("POSTRIDER_PROVIDERS__ONE__{key}"), secret);
        let output = run(command).await;
        let is_mentioned = output.err.lines().any(|line| line.contains("failed") && line.contains("as a part of it"));
        assert_eq!((output.code, is_mentioned), (code, has_hint), "{secret:?}: {}", output.err);
        assert!(!output.err.contains("Hemlig"), "{}", output.err);
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn an_unreachable_database_is_retried_for_a_while_and_then_reported() {
    let workspace = Offline::new(NOBODY);
    let output = run(workspace.postrider(["migrate"])).await;
    assert_eq!((output.code, output.out.as_str()), (3, ""), "{output:?}");
    assert!(output.err.matches("the database is not available yet").count() > 3, "{output:?}");
    assert!(output.err.ends_with("Connection refused (os error 111)\n"), "{output:?}");
    assert!(!output.err.contains(DATABASE_PASSWORD), "{output:?}");
}

#[tokio::test]
async fn waiting_for_a_database_can_be_interrupted() {
    let workspace = Workspace::new(NOBODY).await;
    let mut command = workspace.postrider(["serve"]);
    command.env("POSTRIDER_DATABASE__URL", "postgres://u@127.0.0.1:1/postrider");
    let mut process = command.spawn().expect("the program starts");
    let mut log = BufReader::new(process.stderr.take().expect("its log"));
    let (mut waits, mut rest) = (String::new(), String::new());
    log.read_line(&mut waits).await.expect("a line");
    assert!(waits.contains("the database is not available yet"), "{waits}");
    assert!(terminate(&mut process).await.success());
    log.read_to_string(&mut rest).await.expect("the rest");
    assert!(!rest.contains("postrider: "), "it did not wait to the end: {rest}");
}

#[tokio::test]
async fn an_address_in_use_is_reported() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = taken.local_addr().expect("an address").to_string();
    let workspace = Workspace::new(NOBODY).await;
    let mut command = workspace.postrider(["serve"]);
    command.env("POSTRIDER_SERVER__LISTEN", &address);
    let output = run(command).await;
    assert_eq!(output.code, 1, "{output:?}");
    assert!(output.err.contains(&format!("cannot listen on {address}")), "{output:?}");
}

#[tokio::test]
async fn the_help_lists_the_exit_codes() {
    let workspace = Offline::new(NOBODY);
    let output = run(workspace.postrider(["--help"])).await;
    for code in ["0", "1", "2", "3", "4", "5", "10", "11", "12", "13"] {
        assert!(output.expect_success().contains(&format!("\n  {code:<2} ")), "{code} is not in {}", output.out);
    }
}

#[tokio::test]
async fn a_key_is_printed_to_stdout_and_its_hash_to_stderr() {
    let [one, other] = [run(postrider(["key"])).await, run(postrider(["key"])).await];
    let key = one.expect_success().trim_end();
    assert!(key.starts_with("postrider_") && key.len() == 53 && key != other.expect_success().trim_end(), "{one:?}");
    assert!(one.err.ends_with(&format!("\nkeys = [\"{}\"]\n", KeyHash::from_key(key.as_bytes()))), "{one:?}");
    assert!(!one.err.contains(key));
    assert!(run(postrider(["key", "--resend"])).await.expect_success().starts_with("re_postrider_"));
}

#[tokio::test]
async fn an_invalid_log_level_is_reported_wherever_it_is_set() {
    let workspace = Offline::new(NOBODY);
    for (name, value) in [("POSTRIDER_TELEMETRY__LOG_LEVEL", "inof"), ("RUST_LOG", "inof")] {
        for command in ["check-config", "serve"] {
            let mut command = workspace.postrider([command]);
            command.env(name, value);
            let output = run(command).await;
            assert_eq!((output.code, output.out.as_str()), (2, ""), "{output:?}");
            assert!(output.err.contains("\"inof\" is not a level, did you mean info?"), "{output:?}");
        }
    }
    let mut command = workspace.postrider(["check-config"]);
    command.env("POSTRIDER_TELEMETRY__LOG_LEVEL", "warning");
    run(command).await.expect_success();
}

#[tokio::test]
async fn a_port_in_use_is_reported_with_its_option_before_startup() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = taken.local_addr().expect("an address").to_string();
    for (option, advised) in
        [("--listen", "--listen"), ("--console", "--inbox"), ("--web", "--web"), ("--submission", "--submission")]
    {
        let arguments = ["--listen", "--console", "--web", "--submission"].map(|each| match each == option {
            true => [each, &address],
            false => [each, "127.0.0.1:0"],
        });
        let output = run(postrider([&["dev"], arguments.as_flattened()].concat())).await;
        assert_eq!((output.code, output.out.as_str()), (1, ""), "{output:?}");
        assert!(output.err.contains(&format!("cannot listen on {address}")), "{output:?}");
        assert!(output.err.contains(&format!("with {advised} ")), "{output:?}");
    }
}

#[tokio::test]
async fn log_lines_have_only_the_first_words_of_a_statement() {
    let workspace = Workspace::new(NOBODY).await;
    let mut command = workspace.postrider(["migrate"]);
    command.env("RUST_LOG", "debug");
    let output = run(command).await;
    output.expect_success();
    assert!(output.err.contains("\"summary\":\"") && !output.err.contains("db.statement"), "{}", output.err);
}
