//! Settings of the SMTP server, and the errors for mistakes in them.

use postrider_config::KeyHash;
use postrider_test_support::certificates::TestCa;

use super::{WHOLE, Workspace};

#[test]
fn smtp_is_off_by_default_and_its_settings_are_printed() {
    let workspace = Workspace::new();
    let submission = workspace.load(WHOLE, &[]).unwrap().submission;
    assert_eq!((submission.listen, submission.listen_tls), (None, None));
    let settings = workspace.load(WHOLE, &[("POSTRIDER_SUBMISSION__LISTEN", "127.0.0.1:2525")]).unwrap();
    assert!(settings.summary().contains("[submission]\nlisten = \"127.0.0.1:2525\"\n"), "{}", settings.summary());
}

#[test]
fn each_mistake_in_the_settings_of_smtp_is_reported() {
    let (workspace, ca) = (Workspace::new(), TestCa::new());
    let pair = ca.issue("localhost");
    let (certificate, key) = (workspace.write("tls.crt", &pair.certificate), workspace.write("tls.key", &pair.key));
    let tls = format!("[server.tls]\ncertificate_file = {certificate:?}\nkey_file = {key:?}\n");
    let mutual =
        format!("{tls}client_ca_file = {:?}\nrequire_client_certificate = true\n", workspace.write("ca", &ca.pem()));
    let client = format!("[clients.billing]\nkeys = [\"{}\"]\n", KeyHash::from_key(b"key"));
    let (outside, local, anywhere) =
        ("listen = \"0.0.0.0:587\"\n", "listen = \"127.0.0.1:587\"\n", "plain_text = \"anywhere\"\n");
    let cases: [(&[&str], &str); 14] = [
        (&[local], ""),
        (&[outside, &tls, &client], ""),
        (&[outside, anywhere, &client], ""),
        (&["listen_tls = \"0.0.0.0:465\"\n", anywhere, &mutual, &client], ""),
        (&[outside, "listen_tls = \"0.0.0.0:465\"\n[process]\nroles = [\"dispatch\"]\n"], ""),
        (
            &[outside, &tls],
            "submission.listen = \"0.0.0.0:587\": expected a loopback address, since there are no [clients]",
        ),
        (
            &["listen_tls = \"[::]:465\"\n", &tls],
            "submission.listen_tls = \"[::]:465\": expected a loopback address, since",
        ),
        (&[outside, &client], "submission.listen = \"0.0.0.0:587\": expected a loopback address, or a certificate"),
        (
            &["listen_tls = \"127.0.0.1:465\"\n"],
            "server.tls.certificate_file: missing, since submission.listen_tls is given",
        ),
        (
            &[local, anywhere, &mutual],
            "submission.plain_text = \"anywhere\": expected \"loopback\", since server.tls.require",
        ),
        (&["listen = \"127.0.0.1:50051\"\n"], "expected another port than that of server.listen"),
        (&[local, "[events]\n", outside], "expected another port than that of events.listen"),
        (&[local, "listen_tls = \"127.0.0.1:587\"\n", &tls], "expected another port than that of submission.listen"),
        (&["hostname = \"a\\r\\n250 b\"\n"], "expected a host name"),
    ];
    for (parts, expected) in cases {
        let text = format!("[submission]\n{}{WHOLE}", parts.concat());
        let lines = workspace.load(&text, &[]).err().map(|errors| errors.lines().to_vec()).unwrap_or_default();
        assert_eq!(lines.len(), usize::from(!expected.is_empty()), "{text}: {lines:?}");
        assert!(lines.concat().contains(expected), "{text}: {lines:?}");
    }
}
