//! `postrider providers test`, and `postrider check-config --connect`.

use postrider_config::KeyHash;
use postrider_devtools::sandbox::smtp::{SmtpCredentials, SmtpOptions, SmtpServer, SmtpTls};
use postrider_test_support::{
    certificates::TestCa,
    port::ReservedPort,
    program::{Program, Workspace, postrider, run},
};
use serde_json::Value;

use super::{FROM, PASSWORD, TO, relay};

/// The providers `good` and `bad`, which has a wrong password.
fn settings(relay: &SmtpServer) -> String {
    let provider = |name: &str, password: &str| {
        format!(
            "[providers.{name}]\nkind = \"smtp\"\nhost = \"127.0.0.1\"\nport = {}\ntls = \"none\"\n\
             username = \"shop\"\npassword = \"{password}\"\n",
            relay.address().port()
        )
    };
    provider("good", PASSWORD) + &provider("bad", "wrong-passw0rd") + "[chains]\ndefault = [\"good\", \"bad\"]\n"
}

#[track_caller]
fn assert_lines(text: &str, beginnings: &[&str]) {
    let lines: Vec<String> = text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
    for beginning in beginnings {
        assert!(lines.iter().any(|line| line.starts_with(beginning)), "{beginning}\n{text}");
    }
    assert!(!text.contains("passw0rd"), "{text}");
}

#[tokio::test]
async fn providers_test_prints_each_step_and_fails_if_one_does() {
    let relay = relay().await;
    let client = |name: &str| {
        format!("[clients.{name}]\nkeys = [\"{}\"]\nscopes = [\"{name}\"]\n", KeyHash::from_key(name.as_bytes()))
    };
    let program = Program::serve(&(settings(&relay) + &client("operate") + &client("monitor"))).await;
    let call = async |key: &str, words: &[&str]| program.run([&["providers", "--api-key", key], words].concat()).await;
    let all = call("operate", &["test"]).await;
    assert_eq!((all.code, all.err.trim()), (1, "postrider: the test has failed for: bad"));
    assert_lines(&all.out, &["bad connection passed", "bad login failed", "good login passed"]);
    assert_lines(
        call("operate", &["test", "good", "--from", FROM, "--to", TO]).await.expect_success(),
        &["good email passed"],
    );
    assert_eq!(relay.inbox().count(), 1);
    assert_eq!(call("operate", &["test", "good", "--to", TO]).await.code, 2);
    // As from a script whose variables are not set.
    assert_eq!(call("operate", &["test", "good", "--from", "", "--to", ""]).await.code, 2);
    assert_eq!(call("operate", &["test", ""]).await.code, 2);

    let shown = call("operate", &[]).await;
    assert_lines(shown.expect_success(), &["bad smtp failing - -", "bad: the check failed", "default no good"]);
    for (key, sees_reply) in [("operate", true), ("monitor", false)] {
        let json: Value = serde_json::from_str(call(key, &["--output=json"]).await.expect_success()).unwrap();
        assert_eq!(
            (json[0]["condition"].as_str(), json[0]["problem"]["reply"].is_string()),
            (Some("failing"), sees_reply)
        );
    }
    program.stop_allowing_errors(&["provider does not work"]).await;
}

#[tokio::test]
async fn check_config_tests_the_database_and_the_providers_and_changes_nothing() {
    let relay = relay().await;
    let workspace = Workspace::new(&settings(&relay)).await;
    let connect = |options: &[&str]| workspace.postrider([&["check-config", "--connect"], options].concat());
    let plain = run(workspace.postrider(["check-config"])).await;
    assert_eq!((plain.code, relay.connections()), (0, 0));
    let tested = run(connect(&["--from", FROM, "--to", TO])).await;
    assert_eq!((tested.code, &tested.out, relay.inbox().count()), (1, &plain.out, 1));
    assert_lines(&tested.err, &["database tables passed", "provider good email passed", "provider bad login failed"]);
    assert_eq!(workspace.database.count("provider_check").await + workspace.database.count("test_email").await, 0);

    let with = |name: &str, value: &str, options: &[&str]| {
        let mut command = connect(options);
        command.env("POSTRIDER_PROVIDERS__BAD__PASSWORD", PASSWORD).env(name, value);
        run(command)
    };
    assert_eq!(with("NO_COLOR", "1", &[]).await.code, 0);
    let empty = with("POSTRIDER_DATABASE__SCHEMA", "other", &["--from", FROM, "--to", TO]).await;
    assert_lines(&empty.err, &["database tables failed the database's tables are not up", "provider bad email passed"]);
    assert_eq!(workspace.database.count("pg_namespace where nspname = 'other'").await, 0);
    let away = with("POSTRIDER_DATABASE__URL", "postgres://shop@127.0.0.1:1/mail", &[]).await;
    assert_eq!(away.code, 1);
    assert_lines(&away.err, &["database connection failed", "provider good login passed"]);
    assert_eq!(run(connect(&["--from", "nobody", "--to", TO])).await.code, 2);
}

#[tokio::test]
async fn the_first_steps_of_the_help_pass_on_an_empty_database() {
    let relay = relay().await;
    let workspace = Workspace::new(&settings(&relay).replace("wrong-passw0rd", PASSWORD)).await;
    let help = run(postrider(["--help"])).await.out;
    let (_, steps) = help.split_once("To send real email").unwrap();
    let steps = steps.split('`').skip(1).step_by(2).take_while(|step| !step.starts_with("postrider serve"));
    let steps: Vec<&str> = steps.collect();
    assert!(steps.contains(&"postrider check-config --connect"), "{steps:?}");
    for step in steps {
        let mut command = workspace.postrider(step.split(' ').skip(1));
        command.env("POSTRIDER_DATABASE__SCHEMA", "empty");
        run(command).await.expect_success();
    }
}

async fn relay_with_tls(implicit: bool) -> SmtpServer {
    let pair = TestCa::new().issue("localhost");
    let tls = Some(SmtpTls { certificate_pem: pair.certificate, key_pem: pair.key, implicit });
    let credentials = Some(SmtpCredentials { username: "shop".into(), password: PASSWORD.into() });
    SmtpServer::start(SmtpOptions { tls, credentials, ..SmtpOptions::default() }).await.unwrap()
}

#[tokio::test]
#[ignore = "slow"]
async fn check_config_names_the_server_and_the_remedy_of_each_failure() {
    let plain = relay().await;
    let starttls = relay_with_tls(false).await;
    let implicit = relay_with_tls(true).await;
    let closed = ReservedPort::any();
    let cases = [
        ("good", plain.address().port(), "none", PASSWORD, None),
        ("password", plain.address().port(), "none", "wrong-passw0rd", Some("`providers.password.password`")),
        ("port", closed.number(), "none", PASSWORD, Some("`providers.port.port`")),
        ("silent", implicit.address().port(), "starttls", PASSWORD, Some("`providers.silent.tls` to \"implicit\"")),
        ("plain", plain.address().port(), "implicit", PASSWORD, Some("`providers.plain.tls` to \"starttls\"")),
        ("issuer", starttls.address().port(), "starttls", PASSWORD, Some("`providers.issuer.ca_file`")),
        ("login", starttls.address().port(), "none", PASSWORD, Some("`providers.login.tls` to \"starttls\"")),
    ];
    let mut settings = format!("[chains]\ndefault = {:?}\n", cases.map(|case| case.0));
    for (name, port, tls, password, _) in cases {
        settings += &format!(
            "[providers.{name}]\nkind = 'smtp'\nhost = '127.0.0.1'\nport = {port}\ntls = '{tls}'\n\
             username = 'shop'\npassword = '{password}'\n"
        );
    }
    let workspace = Workspace::new(&settings).await;
    let tested = run(workspace.postrider(["check-config", "--connect"])).await;
    assert_eq!(tested.code, 1, "{}", tested.err);
    for (name, port, _, _, remedy) in cases {
        let advice = tested.err.lines().find(|line| line.contains(&format!("Provider {name} (127.0.0.1:{port}) ")));
        assert_eq!(advice.is_some(), remedy.is_some(), "{name}\n{}", tested.err);
        assert!(advice.unwrap_or_default().contains(remedy.unwrap_or_default()), "{name}\n{}", tested.err);
    }
    assert!(!tested.err.contains("passw0rd"), "{}", tested.err);
}
