//! Errors for mistakes in the settings.

use postrider_config as config;

use super::{WHOLE, Workspace, load};

/// The errors for a valid settings file with that text added at its beginning.
fn wrong(text: &str, environment: &[(&str, &str)]) -> Vec<String> {
    load(&format!("{text}{WHOLE}"), environment).unwrap_err().lines().to_vec()
}

#[test]
fn one_error_lists_all_mistakes() {
    let errors = load(
        r#"
[server]
listen = "0.0.0.0:50051"
max_request_byte = 1
[database]
url = "mysql://root:DbPassword@localhost/x"
schema = "Mail"
max_connections = 1
[dispatch]
lease = "10s"
lease_renewal = "5s"
poll_shortest = "6s"
concurrency = "many"
claim_size = 0
settle_delay = 2
attempt_timeout = "10m"
[retry]
jitter = 1.5
growth = "quadratic"
pause = "2h"
[policy]
document_types = ["INVOICE", "order"]
attachment_types = ["pdf"]
[telemetry]
log_level = "loud,,=x"
[rety]
to = "x"
[providers.gateway]
kind = "http"
url = "ftp://user:GatewayPassword@host/x"
timeout = "soon"
[providers.gateway.breaker]
failure_ratio = 50
open_for = "10m"
open_longest = "5m"
[providers.relay]
kind = "smtp"
hots = "smtp.example.com"
tls = "maybe"
[providers.pigeon]
kind = "pigeon"
[chains]
default = ["gatway", "relay", "relay"]
spare = []
"#,
        &[("POSTRIDER_RETRY__MAX_ROUNDS", "0"), ("POSTRIDER_RETRY_PAUSE", "1s")],
    )
    .unwrap_err();
    let expected = [
        r#"server.max_request_byte: unknown setting, did you mean server.max_request_bytes? (line 4)"#,
        r#"database.max_connections = 1: expected a whole number from 2 to 1000 (line 8)"#,
        r#"dispatch.concurrency = "many": expected a whole number from 1 to 10000 (line 13)"#,
        r#"dispatch.claim_size = 0: expected a whole number from 1 to 1000 (line 14)"#,
        r#"dispatch.settle_delay = 2: expected a time with its unit, such as "500ms", "30s" or "1h 30m", from 0s to 1s (line 15)"#,
        r#"retry.max_rounds = "0": expected a whole number from 1 to 1000 (POSTRIDER_RETRY__MAX_ROUNDS)"#,
        r#"retry.growth = "quadratic": expected "linear" or "exponential" (line 19)"#,
        r#"retry.jitter = 1.5: expected a number from 0 to 1 (line 18)"#,
        r#"providers.gateway.timeout = "soon": expected a time with its unit, such as "500ms", "30s" or "1h 30m", from 10ms to 1h (line 31)"#,
        r#"providers.gateway.breaker.failure_ratio = 50: expected a number from 0.01 to 1 (line 33)"#,
        r#"providers.pigeon.kind = "pigeon": expected "http", "smtp", "sendgrid", "mailgun", "postmark", "resend", "ses", "brevo" or "graph" (line 41)"#,
        r#"providers.relay.host: missing, expected a text"#,
        r#"providers.relay.tls = "maybe": expected "starttls", "implicit" or "none" (line 39)"#,
        r#"providers.relay.hots: unknown setting, did you mean providers.relay.host? (line 38)"#,
        r#"rety: unknown setting, did you mean retry? (line 26)"#,
        r#"POSTRIDER_RETRY_PAUSE: unknown setting, did you mean POSTRIDER_RETRY__PAUSE?"#,
        r#"server.listen = "0.0.0.0:50051": expected a loopback address, since there are no [clients] and so calls are not authenticated (line 3)"#,
        r#"database.url: its scheme is not postgres; expected postgres://user:password@host:port/database (the value is not shown, it is a secret) (line 6)"#,
        r#"database.schema = "Mail": expected a name of lower-case letters, digits and _, up to 63 of them, not beginning with a digit or with pg_ (line 7)"#,
        r#"dispatch.poll_shortest = "6s": expected dispatch.poll_longest ("5s") at most (line 12)"#,
        r#"dispatch.lease_renewal = "5s": expected less than half of dispatch.lease ("10s"), so that one renewal may fail (line 11)"#,
        r#"retry.pause = "2h": expected retry.ceiling ("1h") at most (line 20)"#,
        r#"policy.document_types = "order": expected up to 64 of A-Z, 0-9 and _ (line 22)"#,
        r#"policy.attachment_types = "pdf": expected a media type in small letters, such as "application/pdf" or "image/*" (line 23)"#,
        r#"telemetry.log_level = "loud,,=x": "x" is not a level; expected error, warn, info, debug or trace, or directives such as "info,postrider::chain=debug" (line 25)"#,
        r#"providers.gateway.breaker.open_for = "10m": expected providers.gateway.breaker.open_longest ("5m") at most (line 34)"#,
        r#"providers.gateway.url = "ftp://***@host/x": expected an http:// or https:// URL (line 30)"#,
        r#"dispatch.attempt_timeout = "10m": expected "15m 10s" at least, the sum of providers.relay.connect_timeout, providers.relay.command_timeout, providers.relay.data_timeout (line 16)"#,
        r#"chains.default = "gatway": there is no provider of that name, did you mean "gateway"? (line 43)"#,
        r#"chains.default = "relay": is listed twice, expected once (line 43)"#,
        r#"chains.spare = []: expected at least one provider (line 44)"#,
    ];
    assert_eq!(errors.lines(), expected);
    let message = errors.to_string();
    assert!(message.starts_with("31 problems in the settings ("), "{message}");
    assert!(!message.contains("Password"), "{message}");
}

#[test]
fn without_settings_the_error_lists_what_is_missing() {
    let empty = Workspace::new();
    let errors = config::load_in(empty.0.path(), None, [("HOME", "/root")]).unwrap_err();
    assert_eq!(
        errors.to_string(),
        "2 problems in the settings (from the environment, there is no file):\n  \
         database.url: missing, expected postgres://user:password@host:port/database\n  \
         chains.default: missing, expected the names of providers, in the order in which they are tried"
    );
}

#[test]
fn each_kind_of_mistake_is_reported() {
    for (text, line) in [
        ("server = 5\n", r#"server: expected a table (line 1)"#),
        (
            "[server]\nlisten = \"localhost\"\n",
            r#"server.listen = "localhost": expected an IP address and a port, such as "127.0.0.1:50051" (line 2)"#,
        ),
        (
            "[server]\nmax_request_bytes = 100000\n",
            r#"server.max_request_bytes = 100000: expected policy.max_message_bytes (26214400) at least (line 2)"#,
        ),
        (
            "[server]\ncall_timeout = \"1 parsec\"\n",
            r#"server.call_timeout = "1 parsec": expected a time with its unit, such as "500ms", "30s" or "1h 30m", from 100ms to 10m (line 2)"#,
        ),
        (
            "[server]\ncall_timeout = 1979-05-27\n",
            r#"server.call_timeout = a date: expected a time with its unit, such as "500ms", "30s" or "1h 30m", from 100ms to 10m (line 2)"#,
        ),
        (
            "[server.listen]\nport = 1\n",
            r#"server.listen = a table: expected an IP address and a port, such as "127.0.0.1:50051" (line 1)"#,
        ),
        ("[retry]\nmax_rounds = -1\n", r#"retry.max_rounds = -1: expected a whole number from 1 to 1000 (line 2)"#),
        (
            "[retry]\nmax_rounds = 99999999999999999999\n",
            r#"retry.max_rounds = 99999999999999999999: expected a whole number from 1 to 1000 (line 2)"#,
        ),
        ("[retry]\njitter = nan\n", r#"retry.jitter = NaN: expected a number from 0 to 1 (line 2)"#),
        (
            "[policy]\ndocument_types = \"INVOICE\"\n",
            r#"policy.document_types = "INVOICE": expected a list of texts, such as ["a", "b"] (line 2)"#,
        ),
        ("[providers]\nspare = 1\n", r#"providers.spare: expected a table (line 2)"#),
        (
            "[providers.spare]\nurl = \"http://localhost\"\n",
            r#"providers.spare.kind: missing, expected "http", "smtp", "sendgrid", "mailgun", "postmark", "resend", "ses", "brevo" or "graph""#,
        ),
        (
            "[providers.spare__x]\nkind = \"smtp\"\nhost = \"h\"\n",
            r#"providers.spare__x: expected a name of up to 40 letters and digits, with single - or _ between them (line 1)"#,
        ),
        (
            "[providers.Relay]\nkind = \"smtp\"\nhost = \"h\"\n",
            r#"providers.relay: differs from providers.Relay only by case, - or _: expected another name (line 7)"#,
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"smtp.example.com:25\"\n",
            r#"providers.spare.host = "smtp.example.com:25": expected a host name or an IP address, without a port (line 3)"#,
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"h\"\nhello_name = \"my host\"\n",
            r#"providers.spare.hello_name = "my host": expected a host name or an address in square brackets (line 4)"#,
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"h\"\nusername = \"u\"\n",
            r#"providers.spare.password: missing, since providers.spare.username is given"#,
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"h\"\npassword = \"p\"\n",
            r#"providers.spare.username: missing, since a password is given"#,
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"h\"\nusername = \"u\"\npassword = \"p\"\nauth = \"xoauth2\"\n",
            r#"providers.spare.auth = "xoauth2": expected providers.spare.oauth as well, which configures access tokens (line 6)"#,
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"h\"\nusername = \"u\"\n\
             oauth = { token_url = \"https://t\", client_id = \"c\" }\n",
            "providers.spare.oauth.client_secret: missing, expected the secret that belongs to client_id, here or in \
             client_secret_file",
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"h\"\nusername = \"u\"\n\
             oauth = { token_url = \"http://t/\", client_id = \"c\", client_secret = \"s\" }\n",
            r#"providers.spare.oauth.token_url = "http://t/": expected an https:// URL: the secret is not sent to another machine in clear text (line 5)"#,
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"h\"\n\
             oauth = { token_url = \"https://t\", client_id = \"c\", client_secret = \"s\" }\n",
            "providers.spare.username: missing, since providers.spare.oauth is given: expected the mailbox that the token is \
             used for",
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"h\"\nusername = \"u\"\npassword = \"p\"\n\
             oauth = { token_url = \"https://t\", client_id = \"c\", client_secret = \"s\" }\n",
            "providers.spare.password: given together with providers.spare.oauth, expected only one of the two \
             (line 5)",
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"h\"\nauth = \"login\"\n",
            r#"providers.spare.auth = "login": expected a username as well (line 4)"#,
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"h\"\nport = 0\n",
            r#"providers.spare.port = 0: expected a whole number from 1 to 65535 (line 4)"#,
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"h\"\nurl = \"x\"\n",
            r#"providers.spare.url: unknown setting (line 4)"#,
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"h\"\ntls = \"none\"\nusername = \"u\"\npassword = \"p\"\n",
            r#"providers.spare.tls = "none": expected "starttls" or "implicit": credentials are not sent to another machine in clear text (line 4)"#,
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"h\"\nca_file = \"/nonexistent/ca.pem\"\n",
            r#"providers.spare.ca_file: the file cannot be read: No such file or directory (os error 2) (line 4)"#,
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"h\"\nca_file = \"/dev/null\"\n",
            r#"providers.spare.ca_file = "/dev/null": expected a file with certificates in PEM (line 4)"#,
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"h\"\nkey_file = \"/dev/null\"\n",
            r#"providers.spare.key_file = "/dev/null": expected a file with a private key in PEM (line 4)"#,
        ),
        (
            "[providers.spare.dkim.shop]\ndomain = \"shop.example\"\nselector = \"s1\"\nkey_file = \"/dev/null\"\n\
             [providers.spare]\nkind = \"smtp\"\nhost = \"h\"\n",
            r#"providers.spare.dkim.shop.key_file = "/dev/null": expected a file with a private key in PEM (line 4)"#,
        ),
        ("[providers.spare]\nkind = \"http\"\n", r#"providers.spare.url: missing, expected a text"#),
        (
            "[providers.spare]\nkind = \"sendgrid\"\n",
            "providers.spare.key: missing, expected the account's key, here or in key_file",
        ),
        (
            "[providers.spare]\nkind = \"sendgrid\"\nkey = \"k\"\nregion = \"mars\"\n",
            r#"providers.spare.region = "mars": expected "global" or "eu" (line 4)"#,
        ),
        (
            "[providers.spare]\nkind = \"postmark\"\nkey = \"k k\"\n",
            "providers.spare.key: expected printable ASCII without spaces, as it goes into a header (line 3)",
        ),
        (
            "[providers.spare]\nkind = \"resend\"\nkey_file = \"/dev/null\"\n",
            r#"providers.spare.key_file = "/dev/null": the file is empty (line 3)"#,
        ),
        (
            "[providers.spare]\nkind = \"brevo\"\nkey = \"k\"\nurl = \"https://u:p@host/\"\n",
            r#"providers.spare.url = "https://***@host/": expected no user and no password in it, give a key instead (line 4)"#,
        ),
        (
            "[providers.spare]\nkind = \"mailgun\"\nkey = \"k\"\ndomain = \"a/b\"\n",
            r#"providers.spare.domain = "a/b": expected a domain name (line 4)"#,
        ),
        (
            "[providers.spare]\nkind = \"mailgun\"\nkey = \"k\"\nmessage_stream = \"x\"\n",
            r#"providers.spare.message_stream: unknown setting (line 4)"#,
        ),
        (
            "[providers.spare]\nkind = \"ses\"\nkey = \"k\"\nregion = \"eu-central-1\"\n",
            "providers.spare.access_key_id: missing, expected the id of the access key, or a role in place of the key",
        ),
        (
            "[providers.spare]\nkind = \"ses\"\nkey = \"k\"\nregion = \"eu-central-1\"\naccess_key_id = \"ASIAX\"\n",
            "providers.spare.session_token: missing, since an access key whose id begins with ASIA is temporary",
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"mail.example\"\nusername = \"\"\npassword = \"p\"\n",
            r#"providers.spare.username = "": expected a text that is not empty (line 4)"#,
        ),
        (
            "[providers.spare]\nkind = \"ses\"\nkey = \"k\"\nregion = \"eu-central-1\"\nrole = \"ec2\"\n",
            r#"providers.spare.role = "ec2": expected no providers.spare.key together with it: a role has its own keys (line 5)"#,
        ),
        (
            "[providers.spare]\nkind = \"ses\"\nkey = \"k\"\naccess_key_id = \"A\"\nregion = \"eu.evil.example/\"\n",
            r#"providers.spare.region = "eu.evil.example/": expected the name of an AWS region, such as "eu-central-1" (line 5)"#,
        ),
        (
            "[providers.spare]\nkind = \"http\"\nurl = \"http:///mail\"\n",
            r#"providers.spare.url = "http:///mail": expected an http:// or https:// URL (line 3)"#,
        ),
        (
            "[providers.spare]\nkind = \"http\"\nurl = \"http://localhost/\"\ntoken = \"t\u{f6}ken\"\n",
            "providers.spare.token: expected printable ASCII without spaces, as it goes into a header (line 4)",
        ),
        (
            "[providers.spare]\nkind = \"smtp\"\nhost = \"\"\n",
            r#"providers.spare.host = "": expected a host name or an IP address, without a port (line 3)"#,
        ),
        (
            "[providers.spare]\nkind = \"http\"\nurl = \"https://u:p@host/\"\n",
            r#"providers.spare.url = "https://***@host/": expected no user and no password in it, give a token instead (line 3)"#,
        ),
        (
            "[providers.spare]\nkind = \"http\"\nurl = \"https://h\"\ntoken = 5\n",
            r#"providers.spare.token: expected a text that is not empty (line 4)"#,
        ),
        (
            "[providers.spare]\nkind = \"http\"\nurl = \"https://h\"\ntoken_file = \"/nonexistent/token\"\n",
            r#"providers.spare.token_file: the file cannot be read: No such file or directory (os error 2) (line 4)"#,
        ),
        (
            "[providers.spare]\nkind = \"http\"\nurl = \"https://h\"\ntoken_file = \"/dev/null\"\n",
            r#"providers.spare.token_file = "/dev/null": the file is empty (line 4)"#,
        ),
        (
            "[providers.spare]\nkind = \"http\"\nurl = \"https://h\"\ntoken = \"t\"\ntoken_file = \"/dev/null\"\n",
            r#"providers.spare.token: given together with providers.spare.token_file, expected only one of the two (line 4)"#,
        ),
    ] {
        assert_eq!(wrong(text, &[]), [line], "{text}");
    }
}

#[test]
fn each_mistake_in_chains_and_routes_is_reported() {
    let route = |line: &str| format!("[[routes]]\n{line}\n");
    for (text, line) in [
        (
            "[[routes]]\nchain = \"bulk\"\n[[routes]]\ntags = [\"a\"]\n".to_owned(),
            vec![
                r#"routes[1].chain: missing, expected a text"#,
                r#"routes[0].chain = "bulk": there is no chain of that name (line 2)"#,
            ],
        ),
        (
            route("chain = \"defualt\""),
            vec![r#"routes[0].chain = "defualt": there is no chain of that name, did you mean "default"? (line 2)"#],
        ),
        (
            route("chain = \"default\"\ntag = [\"a\"]"),
            vec!["routes[0].tag: unknown setting, did you mean routes[0].tags? (line 3)"],
        ),
        (
            route("chain = \"default\"\nclients = \"shop\""),
            vec![r#"routes[0].clients = "shop": expected a list of texts, such as ["a", "b"] (line 3)"#],
        ),
        (
            route("chain = \"default\"\nsender_domains = [\"shop example\"]"),
            vec![
                r#"routes[0].sender_domains = "shop example": expected a domain such as "example.com", or "*.example.com" for all its subdomains; in ASCII (xn--…) (line 3)"#,
            ],
        ),
        (
            route("chain = \"default\"\npriorities = [\"URGENT\"]"),
            vec![r#"routes[0].priorities = "URGENT": expected "HIGH", "NORMAL" or "BULK" (line 3)"#],
        ),
        (
            "[routes]\nchain = \"default\"\n".to_owned(),
            vec!["routes: expected tables, each under [[routes]] in the file (line 1)"],
        ),
        ("routes = [\"default\"]\n".to_owned(), vec![r#"routes = "default": expected a table (line 1)"#]),
    ] {
        assert_eq!(wrong(&text, &[]), line, "{text}");
    }

    let chain = |line: &str| load(&format!("{WHOLE}{line}\n"), &[]).unwrap_err().lines().to_vec();
    let expected = "expected a list of providers, such as [\"a\", \"b\"], where { a = 3, b = 1 } is a position shared \
                    by weights from 1 to 1000000 (line 9)";
    assert_eq!(chain("bulk = [{ relay = 0 }]"), [format!("chains.bulk = [a table]: {expected}")]);
    assert_eq!(chain("bulk = [{}]"), [format!("chains.bulk = [a table]: {expected}")]);
    assert_eq!(chain("bulk = \"relay\""), [format!("chains.bulk = \"relay\": {expected}")]);
    let twice = r#"chains.bulk = "relay": is listed twice, expected once (line 9)"#;
    assert_eq!(chain("bulk = [\"relay\", { relay = 2 }]"), [twice]);
    let name =
        "chains.bulk__x: expected a name of up to 40 letters and digits, with single - or _ between them (line 9)";
    assert_eq!(chain("bulk__x = [\"relay\"]"), [name]);
}

#[test]
fn a_chain_without_providers_is_refused() {
    let errors = load(&WHOLE.replace("[\"relay\"]", "[]"), &[]).unwrap_err();
    assert_eq!(errors.lines(), ["chains.default = []: expected at least one provider (line 8)"]);
}

#[test]
fn an_invalid_value_is_not_compared_with_others() {
    let lines = wrong("[dispatch]\nlease = \"never\"\nlease_renewal = \"40s\"\n", &[]);
    assert_eq!(lines.len(), 1, "{lines:?}");
    assert!(lines[0].starts_with("dispatch.lease = \"never\":"), "{lines:?}");
}

#[test]
fn a_malformed_file_is_reported_without_its_text() {
    let workspace = Workspace::new();
    let text = "[database]\nurl = postgres://u:DbPassword@h/d\n[retry]\nmax_rounds = = 5\n";
    let errors = workspace.load(text, &[]).unwrap_err();
    let message = errors.to_string();
    assert!(message.contains("not valid TOML") && message.contains("(line 2)"), "{message}");
    assert!(message.contains("(line 4)"), "{message}");
    assert!(!message.contains("DbPassword") && !format!("{errors:?}").contains("DbPassword"), "{message}");
}

#[test]
fn typographic_characters_are_reported_with_their_position() {
    for (text, expected) in [
        (
            "[server]\nlisten = “127.0.0.1:50051”\n",
            "line 2, column 10 has U+201C \"“\": write a straight quotation mark",
        ),
        ("[server]\nlisten\u{a0}= 7\n", "line 2, column 7 has U+00A0 \"\u{a0}\": write a plain space instead"),
        ("[server]\nlisten =\u{a0}\"127.0.0.1:50051\"\n", "line 2, column 9 has U+00A0"),
        ("[server]\nlisten = \"127.0.0.1:50051”\n", "line 2, column 26 has U+201D"),
        ("[policy]\ndocument_types = [“A”, “B”]\n", "line 2, column 19 has U+201C"),
    ] {
        let lines = wrong(text, &[]);
        assert_eq!(lines.len(), 1, "{lines:?}");
        assert!(lines[0].contains(&format!("not valid TOML: {expected}")), "{lines:?}");
    }
}

#[test]
fn an_explicit_settings_file_must_exist() {
    let errors = config::load(Some("/nonexistent/postrider.toml".as_ref()), [("A", "b")]).unwrap_err();
    assert_eq!(
        errors.to_string(),
        "1 problem in the settings (/nonexistent/postrider.toml and the environment):\n  \
         /nonexistent/postrider.toml: cannot be read: No such file or directory (os error 2)"
    );
}

#[test]
fn a_key_without_its_certificate_and_a_signature_without_its_sender_are_mistakes() {
    let workspace = Workspace::new();
    let key = workspace.write("key.pem", &rcgen::KeyPair::generate().unwrap().serialize_pem());
    let text = format!(
        "{WHOLE}[providers.spare]\nkind = \"smtp\"\nhost = \"h\"\nkey_file = {key:?}\n\
         [providers.spare.dkim.shop]\ndomain = \"a b\"\nselector = \"a;b\"\nheaders = [\"Subject\"]\n"
    );
    let errors = workspace.load(&text, &[]).expect_err("it is no settings").to_string();
    for expected in [
        "providers.spare.certificate_file: missing, since providers.spare.key_file is given",
        r#"providers.spare.dkim.shop.domain = "a b": expected a domain"#,
        r#"providers.spare.dkim.shop.selector = "a;b": expected the part of the key's name in the DNS"#,
        "providers.spare.dkim.shop.key_file: missing, expected the path of a file",
        r#"providers.spare.dkim.shop.headers = ["Subject"]: expected names of header fields, From among them"#,
    ] {
        assert!(errors.contains(expected), "{expected}\nin {errors}");
    }
}

#[test]
fn plan_limits_are_positive_numbers_and_a_billing_day_is_a_day_of_a_limited_month() {
    let positive = "expected a whole number from 1 to 1000000000000";
    for (setting, value, expected) in [
        ("messages_per_hour", "-1", positive),
        ("messages_per_day", "0", positive),
        ("messages_per_month", "0", positive),
        ("billing_day", "0", "expected a whole number from 1 to 31"),
        ("billing_day", "32", "expected a whole number from 1 to 31"),
        ("billing_day", "31", "providers.relay.messages_per_month"),
    ] {
        let errors = wrong("", &[(&format!("POSTRIDER_PROVIDERS__RELAY__{}", setting.to_uppercase()), value)]);
        assert!(
            errors[0].contains(&format!("providers.relay.{setting}")) && errors[0].contains(expected),
            "{errors:?}"
        );
    }
}

#[test]
fn the_sender_of_a_provider_is_one_plain_address() {
    for from in ["office", "Office <office@example.com>", "a@example.com, b@example.com", "büro@example.com", ""] {
        let text = format!("{WHOLE}[providers.mailbox]\nkind = \"smtp\"\nhost = \"a\"\nfrom = {from:?}\n");
        let errors = load(&text, &[]).unwrap_err().lines().join("\n");
        assert!(errors.contains("providers.mailbox.from"), "{errors}");
    }
}
