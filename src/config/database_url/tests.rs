use std::fs;

use secrecy::ExposeSecret as _;

use super::*;

fn parse(url: &str) -> Result<DatabaseUrl, String> {
    DatabaseUrl::parse_with(url, &|_| None, None)
}

/// Parses a URL with these parameters. Names that begin with `PG` are passed as environment variables.
fn parse_parameters(parameters: &str, home: Option<&Path>) -> Result<DatabaseUrl, String> {
    let (variables, query): (Vec<&str>, Vec<&str>) = parameters.split('&').partition(|pair| pair.starts_with("PG"));
    let variable = |name: &str| variables.iter().find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
    let url = format!("postgres://u:hemlig@a/db?{}", query.join("&"));
    DatabaseUrl::parse_with(&url, &|name| variable(name).map(str::to_owned), home)
}

fn mode(url: &DatabaseUrl) -> String {
    let SslMode::Verify(Verification { roots, checks_name, .. }) = &url.tls.mode else {
        return format!("{:?}", url.tls.mode);
    };
    let roots = roots.as_ref().map_or("the system".to_owned(), |roots| format!("{roots:?}"));
    format!("{} by {roots}", if *checks_name { "name" } else { "issuer" })
}

#[test]
fn each_server_gets_a_url_of_its_own() {
    let cases: [(&str, Target, &[&str]); 14] = [
        ("postgres://u:p%2C@a/db", Target::Any, &["user=u&password=p%2C&dbname=db&host=a"]),
        ("postgres://:p,q@a:1,b", Target::ReadWrite, &["password=p%2Cq&host=a&port=1", "password=p%2Cq&host=b"]),
        (
            "postgresql://a,[::1]:2?target_session_attrs=any&sslmode=require",
            Target::Any,
            &["host=a", "host=%3A%3A1&port=2"],
        ),
        ("postgres://u@/db?host=/run", Target::Any, &["user=u&dbname=db&host=%2Frun"]),
        ("postgres://%2Frun:7", Target::Any, &["host=%2Frun&port=7"]),
        (
            "postgres://?host=a,b&port=7&target_session_attrs=primary",
            Target::Primary,
            &["host=a&port=7", "host=b&port=7"],
        ),
        ("postgres://a?target_session_attrs=prefer-standby", Target::Any, &["host=a"]),
        (" postgres://a/ ", Target::Any, &["host=a"]),
        ("postgres://u:p@q@a", Target::Any, &["user=u&password=p%40q&host=a"]),
        ("postgres://a:1/db?user=b@c", Target::Any, &["dbname=db&host=a&port=1&user=b%40c"]),
        ("postgres://a?ssl-mode=REQUIRE&conect_timeout=5&options[a.b]=c", Target::Any, &["host=a&options%5Ba.b%5D=c"]),
        ("postgres://a?password=b+c&options=-c+d%3De", Target::Any, &["host=a&password=b%2Bc&options=-c+d%3De"]),
        ("postgres://a?hostaddr=127.0.0.1", Target::Any, &["host=a&hostaddr=127.0.0.1"]),
        ("postgres://?hostaddr=127.0.0.1", Target::Any, &["host=127.0.0.1&hostaddr=127.0.0.1"]),
    ];
    for (url, target, servers) in cases {
        let read = parse(url).unwrap_or_else(|error| panic!("{url}: {error}"));
        let urls: Vec<&str> = read.servers.iter().map(|url| url.expose_secret()).collect();
        assert_eq!(urls, servers.iter().map(|query| format!("postgres:///?{query}")).collect::<Vec<_>>());
        assert_eq!(read.target, target, "{url}");
    }
}

#[test]
fn errors_do_not_quote_the_url() {
    for (url, words) in [
        ("mysql://u:hemlig@a/db", "its scheme is not postgres"),
        ("hemlig", "it has no scheme"),
        ("postgres://u:hemlig@a:http/db", "invalid port number"),
        ("postgres://u:hemlig@[::1/db", "invalid IPv6 address"),
        ("postgres://u:7/hemlig@a/db", "the password has a \"/\" that is not escaped: write %2F"),
        ("postgres://u:p@7/hemlig@a/db", "the password has a \"/\" that is not escaped: write %2F"),
        ("postgres://u:hemlig#7@a/db", "the password has a \"#\" that is not escaped: write %23"),
        ("postgres://u:hemlig?@a/db", "the password has a \"?\" that is not escaped: write %3F"),
        ("postgres://u:hemlig@a,b/db?port=1,2,3", "it has fewer values for host than servers"),
        ("postgres://u:hemlig@a/db?target_session_attrs=standby", "asks for a server that takes no writes"),
        ("postgres://u:hemlig@a/db?target_session_attrs=hemlig", "is read-write, primary or any"),
        ("postgres://u:hemlig%e9@a/db", "a plain \"%\" is written %25"),
    ] {
        let error = parse(url).unwrap_err();
        assert!(error.contains(words) && !error.contains("hemlig"), "{error}");
    }
}

#[test]
fn a_value_that_is_invalid_or_asks_for_missing_protection_is_refused() {
    for (parameters, expected) in [
        ("sslmode=requires", "sslmode is disable, allow, prefer, require, verify-ca or verify-full"),
        ("ssl-mode=", "ssl-mode is disable, allow"),
        ("PGSSLMODE=verify_full", "PGSSLMODE is disable, allow"),
        ("port=5432,", "port is a number up to 65535"),
        ("port=70000", "port is a number up to 65535"),
        ("hostaddr=db.internal", "hostaddr is an IP address"),
        ("statement-cache-capacity=-1", "statement-cache-capacity is a whole number"),
        ("ssl=require", "ssl is true or false"),
        ("channel_binding=required", "channel_binding is disable, prefer or require"),
        ("sslmode=require&sslrootcert=system", "sslrootcert=system needs sslmode=verify-full"),
        ("sslmode=disable&channel_binding=require", "channel_binding=require needs TLS"),
        ("host=/run&channel_binding=require", "channel_binding=require needs TLS"),
        ("host=/run&requirepeer=postgres", "requirepeer is not supported"),
        ("require_auth=scram-sha-256", "require_auth is not supported"),
        ("PGREQUIREAUTH=md5", "PGREQUIREAUTH is not supported"),
        ("gssencmode=require", "gssencmode=require is not supported"),
        ("sslcertmode=require", "sslcertmode=require is not supported"),
        ("sslcertmode=disable&sslcert=a", "sslcertmode=disable excludes sslcert"),
        ("sslmode=verify-full&sslcrldir=/lists", "sslcrldir is not supported"),
        ("sslmode=require&ssl_min_protocol_version=TLSv1.3", "ssl_min_protocol_version=TLSv1.3 is supported only"),
        ("sslnegotiation=direct", "sslnegotiation=direct needs sslmode=require"),
        ("PGSERVICE=shop", "PGSERVICE is not supported"),
    ] {
        let error = parse_parameters(parameters, None).unwrap_err();
        assert!(error.starts_with(expected), "{parameters}: {error}");
    }
}

#[test]
fn the_mode_is_at_least_that_of_libpq() {
    for (parameters, expected) in [
        ("", "Prefer"),
        ("sslmode=allow", "Allow"),
        ("ssl=true", "Require"),
        ("requiressl=1", "Require"),
        ("PGREQUIRESSL=1", "Require"),
        ("PGREQUIRESSL=1&PGSSLMODE=disable", "Disable"),
        ("PGSSLMODE=unknown&sslmode=disable", "Disable"),
        ("sslmode=require&sslnegotiation=direct&gssencmode=disable&requirepeer=postgres", "Require"),
        ("sslmode=require&sslrootcert=/nonexistent", "Require"),
        ("sslmode=require&sslrootcert=Cargo.toml", "issuer by sslrootcert"),
        ("ssl=true&PGSSLROOTCERT=Cargo.toml", "issuer by PGSSLROOTCERT"),
        ("sslmode=verify-ca&ssl-ca=a", "issuer by ssl-ca"),
        ("sslmode=verify-full&ssl=true&sslrootcert=a", "name by sslrootcert"),
        ("sslmode=verify-ca", "name by the system"),
        ("sslrootcert=system", "name by the system"),
        ("sslmode=require&channel_binding=require", "name by the system"),
        ("PGCHANNELBINDING=require&sslrootcert=a", "name by sslrootcert"),
    ] {
        assert_eq!(mode(&parse_parameters(parameters, None).unwrap()), expected, "{parameters}");
    }
}

#[test]
fn the_default_files_of_libpq_are_used() {
    let home = tempfile::tempdir().unwrap();
    let folder = home.path().join(".postgresql");
    fs::create_dir(&folder).unwrap();
    for file in ["root.crt", "root.crl", "postgresql.crt"] {
        fs::write(folder.join(file), "").unwrap();
    }
    let url = parse_parameters("sslmode=require", Some(home.path())).unwrap();
    assert_eq!(mode(&url), "issuer by ~/.postgresql/root.crt");
    assert!(matches!(url.tls.mode, SslMode::Verify(Verification { revoked: Some(_), .. })));
    let unusable =
        "~/.postgresql/postgresql.crt: expected a file with certificates in PEM; no client certificate is sent";
    assert_eq!(url.warnings, [unusable]);
    assert_eq!(parse_parameters("sslcertmode=disable", Some(home.path())).unwrap().warnings, [""; 0]);
}

#[test]
fn a_file_that_every_connection_needs_must_be_readable() {
    let checked = |parameters: &str| parse_parameters(parameters, None).unwrap().tls.check_files();
    for parameters in [
        "sslmode=verify-full&sslrootcert=/nonexistent",
        "sslmode=verify-full&sslcrl=/nonexistent",
        "sslmode=verify-ca&ssl-cert=/nonexistent",
        "sslmode=Require&PGSSLCERT=/nonexistent",
    ] {
        let error = checked(parameters).unwrap_err();
        assert!(error.contains(": the file cannot be read: No such file"), "{parameters}: {error}");
    }
    for parameters in [
        "sslrootcert=/nonexistent",
        "sslmode=require&sslrootcert=/nonexistent",
        "sslmode=prefer&sslcert=/nonexistent",
        "sslmode=verify-full&sslrootcert=-----BEGIN%20CERTIFICATE-----%0AAAAA%0A-----END%20CERTIFICATE-----",
    ] {
        assert_eq!(checked(parameters), Ok(()), "{parameters}");
    }
}

#[test]
fn a_parameter_without_its_usual_effect_is_a_warning() {
    let warnings = |parameters: &str| parse_parameters(parameters, None).unwrap().warnings;
    assert_eq!(warnings("options[a]=b&target_session_attrs=any&gssencmode=disable"), [""; 0]);
    for (parameters, expected) in [
        ("conect_timeout=5", "the parameter \"conect_timeout\" is unknown and has no effect"),
        ("sslmod=require", "the parameter \"sslmod\" is unknown and has no effect, did you mean sslmode?"),
        ("sslrootcert=a", "sslrootcert has no effect with sslmode=prefer: use sslmode=verify-full"),
        ("ssl=true&sslrootcert=/nonexistent", "sslrootcert: the file does not exist, so the server is not verified"),
        (
            "channel_binding=require",
            "channel_binding=require is not supported: sslmode=verify-full applies in its place",
        ),
    ] {
        assert_eq!(warnings(parameters), [expected]);
    }
    assert!(!parse("postgres://u:7?hemlig=x@a/db").unwrap().warnings[0].contains("hemlig"));
}
