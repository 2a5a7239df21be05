//! Settings from files and environments as a user writes them.

#![allow(clippy::unwrap_used)]

mod clients;
mod environment;
mod mistakes;
mod secrets;
mod submission;

use std::{fs, path::Path, time::Duration};

use postrider_config::{self as config, Chain, Position, ProviderKind, Settings, SettingsErrors, SmtpTls, WhenBusy};
use postrider_email::delivery::{Growth, RetryPolicy};
use secrecy::ExposeSecret;
use tempfile::TempDir;

/// The required settings: a database, a provider and a chain.
const WHOLE: &str = r#"
[database]
url = "postgres://postrider:DbPassword@localhost/postrider"
[providers.relay]
kind = "smtp"
host = "smtp.example.com"
[chains]
default = ["relay"]
"#;

struct Workspace(TempDir);

impl Workspace {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn write(&self, name: &str, text: &str) -> String {
        let path = self.0.path().join(name);
        fs::write(&path, text).unwrap();
        path.to_str().unwrap().to_owned()
    }

    /// Loads that text as the settings file, in that environment.
    fn load(&self, text: &str, environment: &[(&str, &str)]) -> Result<Settings, SettingsErrors> {
        let file = self.write("settings.toml", text);
        config::load(Some(file.as_ref()), environment.iter().copied())
    }
}

fn load(text: &str, environment: &[(&str, &str)]) -> Result<Settings, SettingsErrors> {
    Workspace::new().load(text, environment)
}

fn smtp<'a>(settings: &'a Settings, name: &str) -> &'a config::SmtpProvider {
    match &settings.providers[name].kind {
        ProviderKind::Smtp(smtp) => smtp,
        _ => panic!("{name} is not SMTP"),
    }
}

#[test]
fn no_secret_is_ever_printed() {
    let workspace = Workspace::new();
    let token = workspace.write("token", "TokenSecret\n");
    let text = format!(
        "{WHOLE}[providers.gateway]\nkind = \"http\"\nurl = \"https://host/mail?key=QuerySecret\"\ntoken_file = {token:?}\n"
    );
    let environment =
        [("POSTRIDER_PROVIDERS__RELAY__USERNAME", "user"), ("POSTRIDER_PROVIDERS__RELAY__PASSWORD", "RelaySecret")];
    let settings = workspace.load(&text, &environment).unwrap();
    let secrets = ["DbPassword", "TokenSecret", "QuerySecret", "RelaySecret"];
    for printed in [format!("{settings:?}"), format!("{settings:#?}"), settings.summary()] {
        assert!(printed.contains("relay") && secrets.iter().all(|secret| !printed.contains(secret)), "{printed}");
    }
    // Also in errors, when a secret is in its own setting or in another.
    for (name, value) in [
        ("POSTRIDER_DATABASE__URL", "DbPassword"),
        ("POSTRIDER_DATABASE__MAX_CONNECTIONS", "0"),
        ("POSTRIDER_PROVIDERS__RELAY__PASSWORD__X", "RelaySecret"),
        ("POSTRIDER_PROVIDERS__RELAY__PASWORD", "RelaySecret"),
        ("POSTRIDER_PROVIDERS__RELAY__HOST", "user:RelaySecret@host"),
        ("POSTRIDER_PROVIDERS__RELAY__PASSWORD_FILE", &token),
        ("POSTRIDER_PROVIDERS__GATEWAY__URL", "https://user:TokenSecret@host/?key=QuerySecret"),
        ("POSTRIDER_PROVIDERS__GATEWAY__TOKEN", "TokenSecret of two words"),
    ] {
        let mut environment = environment.to_vec();
        environment.push((name, value));
        let errors = workspace.load(&text, &environment).expect_err(name);
        for printed in [errors.to_string(), format!("{errors:?}")] {
            assert!(secrets.iter().all(|secret| !printed.contains(secret)), "{name}: {printed}");
        }
    }
}

#[test]
fn each_table_is_printed_once() {
    let oauth = r#"token_url = "https://login.example/token", client_id = "id", client_secret = "OAuthSecret""#;
    let relay = format!("username = \"billing@shop.example\"\noauth = {{ {oauth} }}\n[chains]");
    let printed = load(&WHOLE.replace("[chains]", &relay), &[]).unwrap().summary();
    let mut heads: Vec<&str> = printed.lines().filter(|line| line.starts_with('[')).collect();
    assert!(heads.contains(&"[providers.relay.oauth]") && !printed.contains("OAuthSecret"), "{printed}");
    let count = heads.len();
    heads.sort_unstable();
    heads.dedup();
    assert_eq!(heads.len(), count, "{printed}");
}

#[test]
fn printed_settings_can_be_read_back_for_every_kind_of_provider() {
    let workspace = Workspace::new();
    let key = workspace.write("key.pem", &rcgen::KeyPair::generate().unwrap().serialize_pem());
    let api = |kind: &str, more: &str| format!("[providers.{kind}]\nkind = \"{kind}\"\nkey = \"k\"\n{more}");
    let text = [
        WHOLE.to_owned(),
        "[providers.gateway]\nkind = \"http\"\nurl = \"https://mail.example/v1\"\ntoken = \"t\"\nmax_bytes = 5000\n"
            .into(),
        "[providers.signed]\nkind = \"smtp\"\nhost = \"b\"\nusername = \"shop@b.example\"\npassword = \"p\"\n".into(),
        format!("dkim.\"shop.example\" = {{ domain = \"shop.example\", selector = \"a\", key_file = {key:?} }}\n"),
        format!(
            "dkim.two = {{ domain = \"two.example\", selector = \"b\", key_file = {key:?}, headers = [\"From\"] }}\n"
        ),
        "from = \"shop@b.example\"\nconcurrency = 7\nwhen_busy = \"next\"\nbreaker.open_for = \"7s\"\n".into(),
        "[providers.tokens]\nkind = \"smtp\"\nhost = \"c\"\nusername = \"shop@c.example\"\n".into(),
        "oauth = { token_url = \"https://login.example/\", client_id = \"i\", client_secret = \"s\" }\n".into(),
        api("sendgrid", "region = \"eu\"\n"),
        api("mailgun", "domain = \"mg.shop.example\"\n"),
        api("postmark", "message_stream = \"invoices\"\n"),
        api("resend", "timeout = \"7s\"\n"),
        api("ses", "region = \"eu-central-1\"\naccess_key_id = \"A\"\nconfiguration_set = \"c\"\n"),
        "[providers.graph]\nkind = \"graph\"\nmailbox = \"shop@c.example\"\n".into(),
        "oauth = { token_url = \"https://login.example/\", client_id = \"i\", client_secret = \"s\" }\n".into(),
        api("brevo", "url = \"https://proxy.example/\"\n"),
        format!("[clients.\"shop.example\"]\nkeys = [\"sha256:{}\"]\n", "0".repeat(64)),
        "policy.recipients = [\"tester@example.org\"]\n".into(),
    ];
    let database = [("POSTRIDER_DATABASE__URL", "postgres://localhost/postrider")];
    let settings = workspace.load(&text.concat(), &database).unwrap();
    let again =
        workspace.load(&settings.summary(), &database).unwrap_or_else(|e| panic!("{e}\n{}", settings.summary()));
    assert_eq!(again.summary(), settings.summary());
    assert_eq!(format!("{again:#?}"), format!("{settings:#?}"));
}

#[test]
fn database_commands_need_no_provider() {
    let workspace = Workspace::new();
    let load = |text: &str, environment: &[(&str, &str)]| {
        let file = workspace.write("settings.toml", text);
        config::load_for_database(Some(file.as_ref()), environment.iter().copied())
    };
    let database = "[database]\nurl = \"postgres://localhost/postrider\"\n";
    let settings = load(&format!("{database}schema = \"mail\"\n[chains]\ndefault = [\"nowhere\"]\n"), &[]).unwrap();
    assert_eq!(settings.database.schema, "mail");
    for (text, environment, expected) in [
        ("", &[][..], "database.url: missing"),
        ("", &[("POSTRIDER_DATABASE_URL", "x")], "did you mean POSTRIDER_DATABASE__URL?"),
        (&format!("{database}schema = \"Mail\"\n"), &[], "database.schema = \"Mail\""),
        (&format!("{database}[retry\n"), &[], "not valid TOML"),
        (&format!("{database}[telemetry]\nlog_level = \"inof\"\n"), &[], "did you mean info?"),
    ] {
        let errors = load(text, environment).unwrap_err().to_string();
        assert!(errors.contains(expected), "{errors}");
    }
}

#[test]
fn an_unescaped_at_sign_in_a_password_is_a_warning() {
    let text = WHOLE.replace("DbPassword", "Db@Password");
    let settings = load(&text, &[]).unwrap();
    let warnings = settings.warnings();
    assert!(warnings.len() == 1 && warnings[0].contains("write it as %40"), "{warnings:?}");
    assert!(load(&text.replace('@', "%40").replace("%40localhost", "@localhost"), &[]).unwrap().warnings().is_empty());
}

#[test]
fn settings_do_not_depend_on_the_editor_that_saved_the_file() {
    let workspace = Workspace::new();
    let text = format!("[policy]\n# für Köln\ndocument_types = [\"INVOICE\"]\n{WHOLE}");
    let expected = workspace.load(&text, &[]).unwrap().summary();
    let file = workspace.write("saved.toml", "");
    let load = || config::load(Some(file.as_ref()), std::iter::empty::<(String, String)>());
    let utf16 =
        |bytes: fn(u16) -> [u8; 2]| format!("\u{feff}{text}").encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
    let lines = |end: &str| text.replace('\n', end).into_bytes();
    let marked = [b"\xef\xbb\xbf", text.as_bytes()].concat();
    for saved in [marked, utf16(u16::to_le_bytes), utf16(u16::to_be_bytes), lines("\r\n")] {
        fs::write(&file, &saved).unwrap();
        assert_eq!(load().unwrap().summary(), expected, "{}", saved.escape_ascii());
    }
    fs::write(&file, lines("\r")).unwrap();
    let refusal = load().unwrap_err().to_string();
    assert!(refusal.contains("carriage return"), "{refusal}");
    let latin1: Vec<u8> = text.chars().map(|c| u8::try_from(u32::from(c)).unwrap()).collect();
    fs::write(&file, latin1).unwrap();
    let refusal = load().unwrap_err().to_string();
    assert!(refusal.contains("line 2 has characters that are not UTF-8; save the file as UTF-8"), "{refusal}");
}

#[test]
fn a_type_that_can_never_be_attached_is_a_warning() {
    let types = "attachment_types = [\"message/rfc822\", \"multipart/mixed\", \"image/*\"]";
    let settings = load(&format!("[policy]\n{types}\n{WHOLE}"), &[]).unwrap();
    let warning = "policy.attachment_types: \"multipart/mixed\" has no effect, since it cannot be attached";
    assert_eq!(settings.warnings(), [warning]);
}

#[test]
fn port_465_means_implicit_tls_unless_tls_is_set() {
    let (port, tls) = ("POSTRIDER_PROVIDERS__RELAY__PORT", "POSTRIDER_PROVIDERS__RELAY__TLS");
    for (environment, expected) in [
        (&[][..], "starttls"),
        (&[(port, "587")], "starttls"),
        (&[(port, "465")], "implicit"),
        (&[(port, "465"), (tls, "starttls")], "starttls"),
        (&[(port, "465"), (tls, "none")], "none"),
    ] {
        let settings = load(WHOLE, environment).unwrap();
        assert_eq!(format!("{:?}", smtp(&settings, "relay").tls).to_lowercase(), expected, "{environment:?}");
    }
}

#[test]
fn the_environment_overrides_the_file() {
    let settings = load(
        &format!("[retry]\nmax_rounds = 5\npause = \"10s\"\n{WHOLE}"),
        &[
            ("POSTRIDER_RETRY__MAX_ROUNDS", "7"),
            ("POSTRIDER_RETRY__JITTER", "0"),
            ("POSTRIDER_RETRY__PAUSE", ""),
            ("POSTRIDER_POLICY__DOCUMENT_TYPES", "INVOICE, REMINDER"),
            ("POSTRIDER_PROVIDERS__RELAY__BREAKER__MIN_CALLS", "20"),
            // Variables that Kubernetes adds for a service named postrider, and those of another program.
            ("POSTRIDER_PORT", "tcp://10.0.0.1:50051"),
            ("POSTRIDER_SERVICE_HOST", "10.0.0.1"),
            ("OTHER__THING", "x"),
        ],
    )
    .unwrap();
    assert_eq!(settings.retry.max_rounds, Some(7));
    assert_eq!(settings.retry.jitter, 0.0);
    assert_eq!(settings.retry.pause, Duration::from_secs(10));
    assert_eq!(settings.policy.document_types, ["INVOICE", "REMINDER"]);
    assert_eq!(settings.providers["relay"].breaker.min_calls, 20);
}

#[test]
fn one_table_is_read_despite_mistakes_in_others() {
    let workspace = Workspace::new();
    let file = workspace.write("settings.toml", "[server]\nlisten = 7\n[web]\nlisten = \"127.0.0.1:9464\"\n[retry\n");
    let port = |file: &str, environment: &[(&str, &str)]| {
        let settings = config::load_table("web", Some(file.as_ref()), environment.iter().copied());
        settings.map(|settings| settings.web.listen.map(|address| address.port())).map_err(|errors| errors.to_string())
    };
    assert_eq!(port(&file, &[("POSTRIDER_SERVER__LISTEN__PORT", "x")]), Ok(Some(9464)));
    assert_eq!(port(&file, &[("POSTRIDER_WEB__LISTEN", "127.0.0.1:9465")]), Ok(Some(9465)));
    assert!(port(&file, &[("POSTRIDER_WEB__LISTEN", "here")]).unwrap_err().contains("web.listen = \"here\""));
    assert!(port("/nonexistent/postrider.toml", &[]).unwrap_err().contains("cannot be read"));
    assert_eq!(port(&workspace.write("empty.toml", ""), &[]), Ok(None));
}

#[test]
fn provider_names_in_the_environment_ignore_case_and_dashes() {
    let text = WHOLE.replace("relay", "EU-relay_2");
    let settings = load(
        &text,
        &[
            ("POSTRIDER_PROVIDERS__EU_RELAY_2__USERNAME", "12345"),
            ("POSTRIDER_PROVIDERS__EU_RELAY_2__PASSWORD", "007"),
            ("POSTRIDER_PROVIDERS__EU_RELAY_2__TLS", "implicit"),
        ],
    )
    .unwrap();
    assert_eq!(settings.providers.keys().collect::<Vec<_>>(), ["EU-relay_2"]);
    let smtp = smtp(&settings, "EU-relay_2");
    assert_eq!(smtp.username.as_deref(), Some("12345"));
    assert_eq!(smtp.password.as_ref().unwrap().expose_secret(), "007");
    assert_eq!(smtp.tls, SmtpTls::Implicit);
}

#[test]
fn everything_can_come_from_the_environment() {
    let nowhere = Workspace::new();
    let settings = config::load_in(
        nowhere.0.path(),
        None,
        [
            ("POSTRIDER_DATABASE__URL", "postgres://localhost/postrider"),
            ("POSTRIDER_PROVIDERS__GATEWAY__KIND", "http"),
            ("POSTRIDER_PROVIDERS__GATEWAY__URL", "http://localhost:8025"),
            ("POSTRIDER_CHAINS__DEFAULT", "gateway"),
        ],
    )
    .unwrap();
    assert_eq!(settings.chains["default"].providers().collect::<Vec<_>>(), ["gateway"]);
    assert_eq!(settings.providers["gateway"].concurrency, 32);
}

#[test]
fn a_secret_can_be_read_from_a_file() {
    let workspace = Workspace::new();
    let url = workspace.write("url", "postgres://localhost/from_file\r\n");
    let password = workspace.write("password", " with spaces \n");
    let text = WHOLE.replace("url = \"postgres://postrider:DbPassword@localhost/postrider\"", "");
    let settings = workspace
        .load(
            &text,
            &[
                ("POSTRIDER_DATABASE__URL_FILE", &url),
                ("POSTRIDER_PROVIDERS__RELAY__USERNAME", "user"),
                ("POSTRIDER_PROVIDERS__RELAY__PASSWORD_FILE", &password),
            ],
        )
        .unwrap();
    assert_eq!(settings.database.url.as_ref().unwrap().expose_secret(), "postgres://localhost/from_file");
    let relay = smtp(&settings, "relay");
    assert_eq!(relay.password.as_ref().unwrap().expose_secret(), " with spaces ");
    assert!(["url", "password"].iter().all(|key| settings.summary().contains(&format!("# {key}_file is not set"))));
}

#[test]
fn a_secret_in_the_environment_overrides_that_of_the_settings_file() {
    let workspace = Workspace::new();
    let url = workspace.write("url", "postgres://localhost/from_file");
    let given_as_file = format!("[database]\nurl_file = {url:?}\n{}", &WHOLE[WHOLE.find("[providers").unwrap()..]);
    for (text, variable, value, expected) in [
        (WHOLE, "POSTRIDER_DATABASE__URL_FILE", url.as_str(), "postgres://localhost/from_file"),
        (&given_as_file, "POSTRIDER_DATABASE__URL", "postgres://localhost/x", "postgres://localhost/x"),
    ] {
        let settings =
            workspace.load(text, &[(variable, value)]).unwrap_or_else(|errors| panic!("{variable}: {errors}"));
        assert_eq!(settings.database.url.as_ref().unwrap().expose_secret(), expected);
    }
    let both = [("POSTRIDER_DATABASE__URL_FILE", url.as_str()), ("POSTRIDER_DATABASE__URL", "postgres://localhost/x")];
    let errors = workspace.load(WHOLE, &both).unwrap_err().to_string();
    assert!(errors.contains("given together with database.url_file, expected only one of the two"), "{errors}");
}

#[test]
fn the_settings_file_is_that_of_the_option_then_the_variable_then_the_default() {
    let workspace = Workspace::new();
    let rounds = |rounds: u32| format!("[retry]\nmax_rounds = {rounds}\n{WHOLE}");
    let asked_for = workspace.write("asked-for.toml", &rounds(1));
    let named = workspace.write("named.toml", &rounds(2));
    workspace.write("postrider.toml", &rounds(3));
    let found = |file: Option<&str>, environment: &[(&str, &str)]| {
        let settings = config::load_in(workspace.0.path(), file.map(Path::new), environment.iter().copied()).unwrap();
        settings.retry.max_rounds.unwrap()
    };
    assert_eq!(found(Some(&asked_for), &[("POSTRIDER_CONFIG", &named)]), 1);
    assert_eq!(found(None, &[("POSTRIDER_CONFIG", &named)]), 2);
    assert_eq!(found(None, &[]), 3);
}

#[test]
fn probable_mistakes_are_warnings() {
    let text = format!("{WHOLE}[providers.gateway]\nkind = \"http\"\nurl = \"http://gateway/\"\ntoken = \"t\"\n");
    assert_eq!(
        load(&text, &[]).unwrap().warnings(),
        [
            "providers.gateway: is in no chain, so it is never used",
            "providers.gateway.url: the token is sent over it without TLS",
        ]
    );
}

#[test]
fn a_key_read_from_a_file_is_never_printed_and_requires_tls() {
    let workspace = Workspace::new();
    let key = workspace.write("key", "KeySecret\n");
    let text = format!(
        "{WHOLE}[providers.mail]\nkind = \"postmark\"\nkey_file = {key:?}\nurl = \"http://proxy.example/?k=UrlSecret\"\n"
    );
    let settings = workspace.load(&text, &[("POSTRIDER_CHAINS__DEFAULT", "relay,mail")]).unwrap();
    let ProviderKind::Api(api) = &settings.providers["mail"].kind else { panic!("not an API") };
    assert_eq!(api.key.as_ref().unwrap().expose_secret(), "KeySecret");
    for printed in [format!("{settings:?}"), settings.summary()] {
        assert!(printed.contains("proxy.example"), "{printed}");
        assert!(!printed.contains("KeySecret") && !printed.contains("UrlSecret"), "{printed}");
    }
    assert_eq!(settings.warnings(), ["providers.mail.url: the key is sent over it without TLS"]);
}

#[test]
fn unreachable_chains_and_routes_are_warnings() {
    let routes = "[[routes]]\nchain = \"bulk\"\n[[routes]]\nchain = \"default\"\ntags = [\"a\"]\n";
    let text = format!("{WHOLE}bulk = [\"relay\"]\nspare = [\"relay\"]\n{routes}");
    let warnings = [
        "routes[1]: is never used, since every message matches routes[0]",
        "chains.spare: no route leads to it, so no message takes it",
    ];
    assert_eq!(load(&text, &[]).unwrap().warnings(), warnings);
    // A process that accepts no calls does not need the routes.
    let sends = load(&text, &[("POSTRIDER_PROCESS__ROLES", "dispatch")]).unwrap();
    assert_eq!(sends.warnings(), warnings[..1]);
}

#[test]
fn a_process_that_does_not_send_needs_no_chains() {
    let text = "[database]\nurl = \"postgres://localhost/postrider\"\n[[routes]]\nchain = \"bulk\"\n";
    let settings = load(text, &[("POSTRIDER_PROCESS__ROLES", "api")]).unwrap();
    assert_eq!(settings.routes[0].chain, "bulk");
    load(text, &[("POSTRIDER_PROCESS__ROLES", "api,dispatch")]).unwrap_err();
}

#[test]
fn routes_keep_their_order_and_positions_are_shared_by_weight() {
    let routes = "[[routes]]\nchain = \"bulk\"\npriorities = [\"BULK\"]\n[[routes]]\nchain = \"default\"\n";
    let text = format!(
        "{WHOLE}bulk = [{{ relay = 3, east = 1 }}, \"west\"]\n\
         [providers.east]\nkind = \"smtp\"\nhost = \"east\"\nwhen_busy = \"next\"\n\
         [providers.west]\nkind = \"smtp\"\nhost = \"west\"\n{routes}"
    );
    let settings = load(&text, &[]).unwrap();
    let chains: Vec<&str> = settings.routes.iter().map(|route| route.chain.as_str()).collect();
    assert_eq!(chains, ["bulk", "default"]);
    let shared = Chain::new(vec![Position::new([("relay", 3), ("east", 1)]), Position::new([("west", 1)])]);
    assert_eq!(settings.chains["bulk"], shared);
    assert_eq!(settings.providers["east"].when_busy, WhenBusy::Next);
    let summary = settings.summary();
    assert!(summary.contains("bulk = [{ east = 1, relay = 3 }, \"west\"]\n"), "{summary}");
    assert!(
        summary.ends_with(
            "[[routes]]\nchain = \"default\"\nclients = []\nsender_domains = []\n\
        recipient_domains = []\ntags = []\ndocument_types = []\npriorities = []\n"
        ),
        "{summary}"
    );
    let again = load(&summary.replace("url = \"********\"", "url = \"postgres://localhost/postrider\""), &[]).unwrap();
    assert_eq!(again.summary(), summary);

    let environment = [("POSTRIDER_CHAINS__BULK", "east|relay=3,west")];
    assert_eq!(load(&text, &environment).unwrap().chains["bulk"], shared);
}

#[test]
fn credentials_may_be_sent_in_clear_text_to_loopback() {
    for host in ["127.0.0.1", "localhost", "::1", "[::1]"] {
        let text = format!(
            "[providers.spare]\nkind = \"smtp\"\nhost = {host:?}\ntls = \"none\"\nusername = \"u\"\npassword = \"p\"\n{WHOLE}"
        );
        load(&text, &[]).unwrap_or_else(|errors| panic!("{errors}"));
    }
}

#[test]
fn the_summary_can_be_read_back() {
    let workspace = Workspace::new();
    let settings = workspace.load(&format!("[retry]\nmax_rounds = 5\ngrowth = \"exponential\"\n{WHOLE}"), &[]).unwrap();
    let summary = settings.summary();
    let again = workspace
        .load(&summary.replace("url = \"********\"", "url = \"postgres://localhost/postrider\""), &[])
        .unwrap_or_else(|errors| panic!("{errors}\n{summary}"));
    assert_eq!(again.summary(), summary);
    assert!(summary.contains("max_rounds = 5\npause = \"1m\"\ngrowth = \"exponential\"\n"), "{summary}");
}

#[test]
fn the_retry_policy_follows_the_settings() {
    let settings = load(&format!("[retry]\ngrowth = \"exponential\"\nceiling = \"2h\"\n{WHOLE}"), &[]).unwrap();
    assert_eq!(
        RetryPolicy::from(&settings.retry),
        RetryPolicy {
            max_rounds: None,
            base_delay: Duration::from_secs(60),
            growth: Growth::Exponential,
            ceiling: Duration::from_secs(7200),
            jitter: 0.1,
            longest_wait: Duration::from_hours(72),
        }
    );
}

#[test]
fn a_written_pause_changes_only_the_first_delay() {
    let policy = |line: &str| RetryPolicy::from(&load(&format!("[retry]\n{line}\n{WHOLE}"), &[]).unwrap().retry);
    assert_eq!(policy("pause = \"1m\""), policy(""));
    assert_eq!(policy("pause = \"2s\""), RetryPolicy { base_delay: Duration::from_secs(2), ..policy("") });
}
