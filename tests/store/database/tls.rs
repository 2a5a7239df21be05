//! A URL gets the protection that it has in `psql`, or is refused with the cause and the cure.

use std::{fs, process::Command};

use postrider_proto::v1::Attachment;
use postrider_test_support::{
    caller::{email_to, until},
    certificates::Pair,
    intake_source::{ORDER, ORDERS, reading_by},
    process::Process,
    program::{CommandOutput, NOBODY, postrider, run},
};
use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, CertifiedIssuer, DnType, IsCa, KeyIdMethod,
    KeyPair, RevokedCertParams, date_time_ymd,
};

use super::server::{Server, connect};

const ONLY_TLS: &str = "hostssl all all all trust";
const ONLY_PLAIN: &str = "hostnossl all all all trust";
const EITHER: &str = "host all all all trust";

type TestCa = CertifiedIssuer<'static, KeyPair>;

/// OpenSSL takes a certificate that has the name of its issuer for self-signed, so each has a name of its own.
fn named(common_name: &str, hosts: &[&str]) -> CertificateParams {
    let mut params = CertificateParams::new(hosts.iter().map(|&host| host.to_owned()).collect::<Vec<_>>()).unwrap();
    params.distinguished_name.push(DnType::CommonName, common_name);
    params.serial_number = Some(7.into());
    params
}

fn ca(mut params: CertificateParams) -> TestCa {
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.serial_number = Some(1.into());
    CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap()
}

fn issue(ca: &TestCa, params: &CertificateParams) -> Pair {
    let key = KeyPair::generate().unwrap();
    Pair { certificate: params.signed_by(&key, ca).unwrap().pem(), key: key.serialize_pem() }
}

/// A server with a certificate for `localhost`. `~/right` has its CA, `~/wrong` another.
async fn server(rules: &str) -> (Server, TestCa, Pair) {
    let (server, right) = (Server::start().await, ca(named("right", &[])));
    server.file("right", &right.pem());
    server.file("wrong", &ca(named("wrong", &[])).pem());
    let certificate = issue(&right, &named("database", &["localhost"]));
    server.restart(Some(&certificate), rules, "").await;
    (server, right, certificate)
}

/// What becomes of a URL.
#[derive(Clone, Copy, Debug)]
enum Expected {
    BothConnect,
    /// With these words from Postrider.
    BothRefuse(&'static str),
    OnlyPsqlConnects(&'static str),
}
use Expected::{BothConnect, BothRefuse, OnlyPsqlConnects};

const UNTRUSTED: &str = "not signed by a trusted CA: name its CA in sslrootcert";

async fn compare(server: &Server, cases: &[(&str, Expected)]) {
    for (parameters, expected) in cases {
        let url = server.url(parameters);
        let (ours, psql) = (connect(&url).await.map(drop), server.psql_connects(&url).await);
        let is_right = match (expected, &ours) {
            (BothConnect, Ok(())) => psql,
            (BothRefuse(words), Err(error)) => !psql && error.contains(words),
            (OnlyPsqlConnects(words), Err(error)) => psql && error.contains(words),
            _ => false,
        };
        assert!(is_right, "{parameters}: expected {expected:?}, got {ours:?}; psql connects: {psql}");
    }
}

#[tokio::test]
async fn a_server_is_verified_where_psql_verifies_it() {
    let (server, right, _) = server(ONLY_TLS).await;
    let cases = [
        ("", BothConnect),
        ("sslmode=allow", BothConnect),
        ("sslmode=disable", BothRefuse("no pg_hba.conf entry")),
        ("sslmode=require", BothConnect),
        ("sslmode=require&sslrootcert=~/missing", BothConnect),
        ("sslmode=require&sslrootcert=~/right", BothConnect),
        ("sslmode=require&sslrootcert=~/wrong", BothRefuse(UNTRUSTED)),
        ("ssl=true&sslrootcert=~/wrong", BothRefuse(UNTRUSTED)),
        ("sslmode=verify-ca&sslrootcert=~/wrong", BothRefuse(UNTRUSTED)),
        ("sslmode=verify-ca", BothRefuse(UNTRUSTED)),
        ("sslmode=verify-ca&sslrootcert=~/right&host=other.example", BothConnect),
        ("sslmode=verify-full&sslrootcert=~/right", BothConnect),
        ("sslmode=verify-full&sslrootcert=~/right&host=other.example", BothRefuse("subjectAltName")),
        ("sslmode=verify-full&sslrootcert=~/missing", BothRefuse("sslrootcert: the file cannot be read")),
        ("sslmode=require&channel_binding=require", BothRefuse("in place of channel_binding=require")),
    ];
    compare(&server, &cases).await;

    let mut expired = named("database", &["localhost"]);
    expired.not_after = date_time_ymd(2001, 1, 1);
    server.restart(Some(&issue(&right, &expired)), ONLY_TLS, "").await;
    compare(&server, &[("sslmode=verify-ca&sslrootcert=~/right&host=other.example", BothRefuse("expired"))]).await;
}

#[tokio::test]
async fn plain_text_is_used_only_where_psql_uses_it() {
    let (server, ..) = server(ONLY_PLAIN).await;
    compare(&server, &[("", BothConnect), ("sslmode=require", BothRefuse("no pg_hba.conf entry"))]).await;
    server.restart(None, EITHER, "").await;
    let no_tls = BothRefuse("does not support TLS");
    let demands = ["ssl=true", "requiressl=1", "channel_binding=require", "sslmode=verify-ca&sslrootcert=~/right"];
    compare(&server, &demands.map(|demand| (demand, no_tls))).await;
    compare(&server, &[("", BothConnect), ("gssencmode=require", BothRefuse("is not supported"))]).await;
}

#[tokio::test]
async fn revoked_certificates_and_old_protocols_are_refused_on_request() {
    let (server, right, certificate) = server(ONLY_TLS).await;
    for (file, serial) in [("revoked", 7), ("others", 8)] {
        let (serial_number, revocation_time) = (serial.into(), date_time_ymd(2001, 1, 1));
        let revoked = RevokedCertParams { serial_number, revocation_time, reason_code: None, invalidity_date: None };
        let list = CertificateRevocationListParams {
            this_update: revocation_time,
            next_update: date_time_ymd(4000, 1, 1),
            crl_number: 1.into(),
            issuing_distribution_point: None,
            revoked_certs: vec![revoked],
            key_identifier_method: KeyIdMethod::Sha256,
        };
        server.file(file, &list.signed_by(&right).unwrap().pem().unwrap());
    }
    let tls13 = "sslmode=verify-full&sslrootcert=~/right&ssl_min_protocol_version=TLSv1.3";
    let cases = [
        ("sslmode=verify-ca&sslrootcert=~/right&sslcrl=~/revoked", BothRefuse("Revoked")),
        ("sslmode=verify-ca&sslrootcert=~/right&sslcrl=~/others", BothConnect),
        (tls13, BothConnect),
    ];
    compare(&server, &cases).await;
    server.restart(Some(&certificate), ONLY_TLS, "ssl_max_protocol_version = 'TLSv1.2'").await;
    let cases = [(tls13, BothRefuse("ProtocolVersion")), ("sslmode=verify-full&sslrootcert=~/right", BothConnect)];
    compare(&server, &cases).await;
}

#[tokio::test]
async fn a_self_signed_certificate_is_trusted_if_it_is_the_root() {
    let (server, ..) = server(ONLY_TLS).await;
    let mut params = named("database", &["localhost"]);
    let serve = async |own: TestCa| {
        server.file("own", &own.pem());
        server.restart(Some(&Pair { certificate: own.pem(), key: own.key().serialize_pem() }), ONLY_TLS, "").await;
    };
    serve(ca(params.clone())).await;
    let cases = [
        ("sslmode=require&sslrootcert=~/own", BothConnect),
        ("sslmode=verify-full&sslrootcert=~/own", BothConnect),
        ("sslmode=verify-full&sslrootcert=~/own&host=other.example", BothRefuse("subjectAltName")),
        ("sslmode=verify-ca&sslrootcert=~/wrong", BothRefuse("name this very certificate in sslrootcert")),
    ];
    compare(&server, &cases).await;
    params.not_after = date_time_ymd(2001, 1, 1);
    serve(ca(params)).await;
    compare(&server, &[("sslmode=verify-ca&sslrootcert=~/own", BothRefuse("expired"))]).await;
}

/// A certificate for `localhost` from `openssl x509 -req` with these options, if it knows them.
fn from_openssl(server: &Server, options: &str) -> Option<Pair> {
    let script = format!(
        "openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -subj /CN=localhost |
        openssl x509 -req -CA right -CAkey right.key -set_serial 9 -out certificate {options}"
    );
    let made = Command::new("sh").args(["-c", &script]).current_dir(server.home.path()).output().unwrap();
    let read = |file| fs::read_to_string(server.home.path().join(file)).unwrap();
    made.status.success().then(|| Pair { certificate: read("certificate"), key: read("key") })
}

#[tokio::test]
#[ignore = "slow"]
async fn a_certificate_that_only_psql_takes_is_explained_and_the_cure_works() {
    let (server, right, _) = server(EITHER).await;
    let full = "sslmode=verify-full&sslrootcert=~/right";
    server.restart(Some(&issue(&right, &named("localhost", &[]))), EITHER, "").await;
    let cases = [
        (full, OnlyPsqlConnects("the common name does not count")),
        ("sslmode=verify-ca&sslrootcert=~/right", BothConnect),
    ];
    compare(&server, &cases).await;

    server.file("right.key", &right.key().serialize_pem());
    // OpenSSL 3.2 and later make version 1 only on request.
    let first_version = from_openssl(&server, "-x509v1").or_else(|| from_openssl(&server, ""));
    server.restart(first_version.as_ref(), EITHER, "").await;
    let explained = OnlyPsqlConnects("X.509 version 1, which is not supported: issue it again as version 3");
    compare(&server, &["", "sslmode=require", full].map(|parameters| (parameters, explained))).await;

    server.file("extensions", "subjectAltName=DNS:localhost");
    server.restart(from_openssl(&server, "-extfile extensions").as_ref(), EITHER, "").await;
    compare(&server, &[(full, BothConnect)]).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn renewed_files_are_used_without_a_restart() {
    let (server, mut trusted, _) = server(ONLY_TLS).await;
    let mut stores = Vec::new();
    for name in ["first", "second"] {
        let client = issue(&trusted, &named("shop", &[]));
        server.file("client", &client.certificate);
        server.file("client.key", &client.key);
        server.file("right", &trusted.pem());
        server.put("clients.crt", &trusted.pem());
        let certificate = issue(&trusted, &named("database", &["localhost"]));
        server.restart(Some(&certificate), "hostssl all all all cert", "ssl_ca_file = 'clients.crt'").await;
        for mode in ["sslmode=require", "sslmode=verify-full&sslrootcert=~/right"] {
            compare(&server, &[(mode, BothRefuse("requires a valid client certificate"))]).await;
            stores.push(connect(&server.url(&format!("{mode}&sslcert=~/client&sslkey=~/client.key"))).await.unwrap());
        }
        for store in &stores {
            until(name, || async { store.database.ping().await.is_ok() }).await;
            store.cluster.listener().await.unwrap();
        }
        trusted = ca(named(name, &[]));
    }
}

/// Runs a command with a source at that URL, and with variables in which `~` is the home folder.
async fn with_source(server: &Server, command: &str, url: &str, variables: &[(&str, &str)]) -> CommandOutput {
    let (home, mut command) = (server.home.path().to_str().unwrap(), postrider(command.split(' ')));
    command.env("POSTRIDER_CONFIG", server.file("postrider.toml", NOBODY)).env("HOME", home);
    command.env("POSTRIDER_DATABASE__URL", server.url("sslmode=disable&sslrootcert="));
    command.env("POSTRIDER_INTAKE__SHOP__URL", url);
    command.envs(variables.iter().map(|(name, value)| (name, value.replace('~', home))));
    run(command).await
}

#[tokio::test]
#[ignore = "slow"]
async fn variables_and_default_files_count_for_a_source_too() {
    let (server, right, _) = server(ONLY_TLS).await;
    let install = async |parameters, variables: &[(&str, &str)], connects: bool| {
        let output = with_source(&server, "intake install", &server.url(parameters), variables).await;
        let is_right = if connects { output.code == 0 } else { output.err.contains(UNTRUSTED) };
        assert!(is_right, "{parameters} {variables:?}: {output:?}");
    };
    install("sslrootcert=system", &[], false).await;
    install("sslrootcert=system", &[("SSL_CERT_FILE", "~/right")], true).await;
    install("sslmode=verify-full", &[("SSL_CERT_FILE", "~/right")], true).await;
    // The file replaces all other CAs.
    install("sslmode=verify-ca&sslrootcert=~/wrong", &[("SSL_CERT_FILE", "~/right")], false).await;
    install("", &[("PGSSLMODE", "require"), ("PGSSLROOTCERT", "~/wrong")], false).await;
    server.file(".postgresql/root.crt", &ca(named("wrong", &[])).pem());
    install("sslmode=require", &[], false).await;
    server.file(".postgresql/root.crt", &right.pem());
    install("sslmode=verify-full", &[], true).await;

    let output = with_source(&server, "check-config", &server.url("sslmod=verify-full"), &[]).await;
    let warning = "intake.shop.url: the parameter \"sslmod\" is unknown and has no effect, did you mean sslmode?";
    assert!(output.err.contains(warning), "{output:?}");
    let output = with_source(&server, "check-config", &server.url("require_auth=md5"), &[]).await;
    assert!(output.code == 2 && output.err.contains("require_auth is not supported"), "{output:?}");
}

#[tokio::test]
#[ignore = "slow"]
async fn listener_and_log_reader_connect_in_the_same_way_as_the_rest() {
    for (rules, parameters) in [
        (ONLY_TLS, "sslmode=verify-ca&sslrootcert=~/right&host=other.invalid"),
        (ONLY_TLS, "sslmode=allow&host=other.invalid"),
        (ONLY_PLAIN, ""),
    ] {
        let (server, ..) = server(rules).await;
        let (url, file) = (server.url(parameters), server.file("postrider.toml", ""));
        let setup = reading_by("log").set("process.roles", vec!["api", "dispatch"]).set("database.compression", false);
        setup.write(&url, file.as_ref());
        run(postrider(["intake", "install", "--config", &file])).await.expect_success();
        let process = Process::start_at(&url, &setup).await;
        process.wrote("this process reads the log").await;
        let listens = "select from pg_stat_activity where application_name = 'postrider listener'";
        until("it listens", || async { server.rows(listens).await == 1 }).await;
        server.rows(&format!("{ORDERS}; {ORDER}")).await;
        until("the request is read", || async { server.rows("select from postrider.message").await == 1 }).await;

        // More than the buffers of the sockets hold.
        let mut large = email_to("ada@example.net");
        let content = vec![b'x'; 3 << 20].into();
        let attachment = Attachment { filename: "large.txt".into(), content, ..Default::default() };
        large.email.as_mut().unwrap().attachments.push(attachment);
        let id = process.send(large).await;
        run(postrider(["show", "--eml", &id, "--address", process.url()])).await.expect_success();
        process.finish().await;
    }
}
