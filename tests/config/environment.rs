//! Routes, names, lists, certificates and keys in environment variables.

use postrider_test_support::{
    certificates::TestCa,
    program::{self, run},
    smtp_peer::SmtpPeer,
};

use super::*;

const HASH: &str = "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";

#[test]
fn a_variable_holds_a_table_or_list_in_toml() {
    let text = format!("{WHOLE}[intake.my-shop]\nclient = \"My.Shop\"\n[[routes]]\nchain = \"gone\"\n");
    let environment = [
        ("POSTRIDER_ROUTES", r#"'[{ chain = "Bulk-1", tags = ["a,b"] }, { chain = "default" }]'"#),
        ("POSTRIDER_CHAINS", r#"{ Bulk-1 = ["overridden"] }"#),
        ("POSTRIDER_CHAINS__BULK_1", "[{ relay = 2 }]"),
        ("POSTRIDER_CLIENTS", r#"{ "My.Shop" = {} }"#),
        ("POSTRIDER_CLIENTS__MY_SHOP__KEYS", HASH),
        ("POSTRIDER_CLIENTS__MY_SHOP__POLICY__SENDER_DOMAINS", "[]"),
        ("POSTRIDER_INTAKE__MY_SHOP__URL", "postgres://localhost/shop"),
        ("POSTRIDER_SERVER__LISTEN", "[::1]:7"),
        // Kubernetes sets these for services named postrider and postrider-web.
        ("POSTRIDER_PORT_50051_TCP", "tcp://[::1]:50051"),
        ("POSTRIDER_WEB_SERVICE_HOST", "127.0.0.1"),
    ];
    let settings = load(&text, &environment).unwrap();
    let chains: Vec<&str> = settings.routes.iter().map(|route| route.chain.as_str()).collect();
    assert_eq!(chains, ["Bulk-1", "default"]);
    assert_eq!(settings.routes[0].tags, ["a,b"]);
    assert_eq!(settings.chains["Bulk-1"], Chain::new(vec![Position::new([("relay", 2)])]));
    assert_eq!(settings.clients["My.Shop"].policy.sender_domains, Some(Vec::new()));
    assert_eq!(settings.intake["my-shop"].url.as_ref().unwrap().expose_secret(), "postgres://localhost/shop");
    assert_eq!((settings.chains.len(), settings.clients.len(), settings.intake.len()), (2, 1, 1));
}

#[test]
fn a_mistake_names_its_variable_and_shows_no_key() {
    let ca = TestCa::new();
    let (pair, other) = (ca.issue("localhost"), ca.issue("localhost"));
    let secret = other.key.lines().nth(2).unwrap();
    let valid =
        [("POSTRIDER_SERVER__TLS__CERTIFICATE", &*pair.certificate), ("POSTRIDER_SERVER__TLS__KEY", &*pair.key)];
    let unclosed = format!("{{ relay.password = \"{secret}");
    for (name, value, expected) in [
        ("POSTRIDER_SERVER__TLS__KEY", &*other.key, "server.tls.key: expected the private key of the certificate"),
        ("POSTRIDER_SERVER__TLS__KEY", secret, "server.tls.key: expected a private key in PEM"),
        ("POSTRIDER_SERVER__TLS__CLIENT_CA", &*other.key, "server.tls.client_ca: expected certificates in PEM"),
        ("POSTRIDER_PROVIDERS__RELAY__KEY_FILE", &*other.key, "the PEM itself belongs in providers.relay.key"),
        ("POSTRIDER_PROVIDERS__RELAY__HOST", &*other.key, "providers.relay.host = \"***\""),
        ("POSTRIDER_PROVIDERS", &*unclosed, "not valid TOML"),
        ("POSTRIDER_ROUTES", "[{ chain = \"bulk\" }]", "routes[0].chain = \"bulk\": there is no chain"),
        ("POSTRIDER_ROUTES__0__CHAIN", "default", "routes: expected all of them in POSTRIDER_ROUTES"),
        ("POSTRIDER_POLICY__RECIPIENTS", "[example.com]", "expected a list of texts"),
    ] {
        let errors = load(WHOLE, &[valid[0], valid[1], (name, value)]).unwrap_err();
        let [line] = errors.lines() else { panic!("{errors}") };
        assert!(line.contains(name) && line.contains(expected) && !line.contains(secret), "{line}");
    }
}

#[test]
fn pem_in_a_variable_is_masked_and_overrides_a_file_of_the_settings() {
    let pair = TestCa::new().issue("localhost");
    let text = format!("{WHOLE}[server.tls]\ncertificate_file = \"gone.crt\"\nkey_file = \"gone.key\"\n");
    let mut environment =
        vec![("POSTRIDER_SERVER__TLS__CERTIFICATE", &*pair.certificate), ("POSTRIDER_SERVER__TLS__KEY", &*pair.key)];
    let settings = load(&text, &environment).unwrap();
    assert!(settings.summary().contains("key = \"********\"\n# key_file is not set\n"));
    assert!(!format!("{settings:?}{}", settings.summary()).contains("BEGIN"));

    environment.push(("POSTRIDER_SERVER__TLS__KEY_FILE", "tls.key"));
    let errors = load(&text, &environment).unwrap_err().to_string();
    assert!(errors.contains("server.tls.key: given together with server.tls.key_file"), "{errors}");
}

#[tokio::test]
async fn a_service_without_a_file_has_tls_a_route_and_dkim() {
    let (ca, relay) = (TestCa::new(), SmtpPeer::start([]).await);
    let pair = ca.issue("127.0.0.1");
    let dkim_key = rcgen::KeyPair::generate_for(&rcgen::PKCS_ED25519).unwrap().serialize_pem();
    let workspace = program::Workspace::new("").await;
    fs::remove_file(workspace.path().join("postrider.toml")).unwrap();
    let variables = [
        ("POSTRIDER_SERVER__LISTEN", "127.0.0.1:0"),
        ("POSTRIDER_SERVER__TLS__CERTIFICATE", &pair.certificate.replace('\n', "\r\n")),
        ("POSTRIDER_SERVER__TLS__KEY", &format!("\"{}\"", pair.key.replace('\n', "\\n"))),
        ("POSTRIDER_TELEMETRY__LOG_FORMAT", "json"),
        ("POSTRIDER_CHECKS__INTERVAL", "0s"),
        ("POSTRIDER_PROVIDERS__PLAIN__KIND", "smtp"),
        ("POSTRIDER_PROVIDERS__PLAIN__HOST", "127.0.0.1"),
        ("POSTRIDER_PROVIDERS__PLAIN__PORT", &relay.address.port().to_string()),
        ("POSTRIDER_PROVIDERS__PLAIN__TLS", "none"),
        ("POSTRIDER_PROVIDERS", r#"{ signing = { kind = "smtp", host = "127.0.0.1", tls = "none" } }"#),
        ("POSTRIDER_PROVIDERS__SIGNING__PORT", &relay.address.port().to_string()),
        ("POSTRIDER_PROVIDERS__SIGNING__DKIM__SHOP__DOMAIN", "shop.example"),
        ("POSTRIDER_PROVIDERS__SIGNING__DKIM__SHOP__SELECTOR", "s1"),
        ("POSTRIDER_PROVIDERS__SIGNING__DKIM__SHOP__KEY", &dkim_key),
        ("POSTRIDER_CHAINS__DEFAULT", "plain"),
        ("POSTRIDER_CHAINS__SIGNED", "signing"),
        ("POSTRIDER_ROUTES", r#"[{ chain = "signed", tags = ["invoice"] }]"#),
    ];
    let program = workspace.serve_with(&variables).await;

    let ca_file = program.workspace.write("ca.pem", ca.pem());
    let mut send = program.postrider(["send", "--wait", "--tag", "invoice", "--subject", "Hi", "--text", "Hello"]);
    send.args(["--from", "billing@shop.example", "--to", "anna@example.com", "--ca-file"]).arg(ca_file);
    send.env("POSTRIDER_ADDRESS", program.address.replace("http://", "https://"));
    run(send).await.expect_success();
    let email = String::from_utf8(relay.seen().stored[0].clone()).unwrap();
    assert!(email.contains("DKIM-Signature:") && email.contains("d=shop.example"), "{email}");
    program.stop().await;
}

#[test]
fn case_spaces_and_quoted_numbers_do_not_matter() {
    let settings = |kind: &str, tls: &str, port: &str, write: &str, priority: &str, variables: &[(&str, &str)]| {
        let text = format!(
            "content_store.write = {write}\n{WHOLE}\
             [providers.spare]\nkind = {kind}\nhost = 'h'\ntls = {tls}\nport = {port}\n\
             [providers.api]\nkind = 'resend'\n\
             [[routes]]\nchain = 'default'\npriorities = [{priority}]\n"
        );
        load(&text, variables).unwrap()
    };
    let variables = |[compression, host, key, roles]: [&'static str; 4]| {
        [
            ("POSTRIDER_DATABASE__COMPRESSION", compression),
            ("POSTRIDER_PROVIDERS__RELAY__HOST", host),
            ("POSTRIDER_PROVIDERS__API__KEY", key),
            ("POSTRIDER_PROCESS__ROLES", roles),
        ]
    };
    let exact = variables(["true", "relay.example", "key", "api,dispatch"]);
    let loose = variables(["TRUE", "relay.example ", " key \n", "API, Dispatch"]);
    assert_eq!(
        settings("'SMTP'", "'StartTLS '", "'587'", "'False'", "'high'", &loose).summary(),
        settings("'smtp'", "'starttls'", "587", "false", "'HIGH'", &exact).summary()
    );
}

#[test]
fn a_route_for_a_client_that_is_not_configured_gets_a_warning() {
    let route = format!("{WHOLE}[[routes]]\nchain = 'default'\nclients = ['shop', 'Shop', 'billing']\n");
    assert!(load(&route, &[]).unwrap().warnings().is_empty(), "without clients, a caller chooses its name");
    assert_eq!(
        load(&route, &[("POSTRIDER_CLIENTS__SHOP__KEYS", HASH)]).unwrap().warnings(),
        [
            r#"routes[0].clients: the settings have no client "Shop", did you mean "shop"?"#,
            r#"routes[0].clients: the settings have no client "billing""#,
        ]
    );
}

const PLATFORM: [(&str, &str); 6] = [
    ("DATABASE_URL", "postgres://shop@localhost/shop"),
    ("PORT", "8123"),
    ("POSTRIDER_PROVIDERS__MAIN__KIND", "resend"),
    ("POSTRIDER_PROVIDERS__MAIN__KEY", "k3y"),
    ("POSTRIDER_CLIENTS__SHOP__KEYS", HASH),
    ("POSTRIDER_SERVER__PUBLIC_URL", "https://Mail.example.com/"),
];

#[test]
fn the_variables_of_a_platform_apply_only_where_no_setting_does() {
    let settings = load("", &PLATFORM).unwrap();
    assert_eq!(settings.database.url.unwrap().expose_secret(), PLATFORM[0].1);
    assert_eq!(settings.server.listen.to_string(), "[::]:8123");
    assert_eq!(settings.alerts.console_url.as_deref(), Some("https://mail.example.com/console/"));
    assert_eq!(settings.chains["default"], Chain::from_iter(["main"]));
    assert_eq!(load("", &PLATFORM[..5]).unwrap().server.listen.to_string(), "127.0.0.1:50051");

    let own = load("server.listen = \"127.0.0.1:7\"\ndatabase.url = \"postgres://localhost/own\"", &PLATFORM).unwrap();
    assert_eq!((own.server.listen.port(), own.database.url.unwrap().expose_secret()), (7, "postgres://localhost/own"));
    assert!(load(WHOLE, &[("DATABASE_URL", "mysql://localhost/shop"), ("PORT", "none")]).is_ok());
}

#[test]
fn a_mistake_on_a_platform_names_its_variable() {
    let url = "POSTRIDER_SERVER__PUBLIC_URL";
    for (name, value, expected) in [
        ("DATABASE_URL", "mysql://a:hidden@b/c", "(DATABASE_URL)"),
        ("PORT", "http", "PORT = \"http\": expected a number"),
        ("POSTRIDER_CLIENTS__SHOP__KEYS", "", "clients: missing, since server.public_url is given"),
        ("POSTRIDER_PROVIDERS__BACKUP__KIND", "brevo", "chains.default: missing"),
        (url, "mail.example.com", "expected https://HOST"),
        (url, "http://mail.example.com", "expected https://HOST"),
        (url, "https://example.com/mail", "without a path"),
        (url, "https://a:hidden@example.com", "expected https://HOST"),
    ] {
        let environment: Vec<_> =
            PLATFORM.into_iter().filter(|(other, _)| *other != name).chain([(name, value)]).collect();
        let errors = load("", &environment).unwrap_err().to_string();
        assert!(errors.contains(expected) && !errors.contains("hidden"), "{errors}");
    }
}
