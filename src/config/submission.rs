//! Settings of the SMTP server.

use std::{net::SocketAddr, time::Duration};

use super::{
    PlainText, Role, Settings,
    reader::{DAY, MINUTE, SettingsProblems, Value, is_domain, millis, section},
    server::addresses_conflict,
};

section! {
    /// Where and how emails are accepted by SMTP, in a process with the role `api`.
    #[derive(Clone, Debug)]
    pub struct Submission {
        /// The address for SMTP, with STARTTLS if `server.tls` has a certificate; port 0 takes any free port.
        listen: Option<SocketAddr> => optional,
        /// The address for SMTP with TLS from the first byte.
        listen_tls: Option<SocketAddr> => optional,
        /// From where sessions without TLS are allowed: from this machine (`Loopback`) or from anywhere. If this is
        /// `Loopback` and the server has a certificate, even local sessions need TLS.
        plain_text: PlainText = PlainText::Loopback => any,
        /// The name in the greeting; by default the host name of the machine.
        hostname: Option<String> => optional,
        /// The maximum number of concurrent sessions. At the limit, a session that has not logged in is closed to make
        /// room for the next connection.
        max_connections: usize = 1_000 => within(1..=1_000_000),
        /// The longest wait for a command after the login, and for the data of one email.
        idle_timeout: Duration = 5 * MINUTE => within(millis(100)..=DAY),
    }
}

impl Submission {
    /// The name in the greeting.
    pub fn greeting_name(&self) -> String {
        self.hostname.clone().or_else(machine_name).unwrap_or_else(|| "localhost".to_owned())
    }
}

/// The host name of this machine, if it is a valid DNS name.
fn machine_name() -> Option<String> {
    let name = hostname::get().ok()?.into_string().ok()?;
    is_domain(&name).then_some(name)
}

/// Checks that clients on other machines must log in, and that no API key is sent unencrypted by mistake.
pub(super) fn check(settings: &Settings, problems: &mut SettingsProblems) {
    let submission = &settings.submission;
    if let Some(name) = &submission.hostname {
        let error_text = "expected a host name such as \"mail.example.com\"";
        problems.require(is_domain(name), &["submission.hostname"], name, error_text);
    }
    // A process without the role `api` may share these settings, but opens no SMTP port.
    if !settings.process.roles.has(Role::Api) {
        return;
    }
    let mut listeners = vec![
        ("server.listen", Some(settings.server.listen)),
        ("web.listen", settings.web.listen),
        ("events.listen", settings.events.listen),
    ];
    for (path, address) in [("submission.listen", submission.listen), ("submission.listen_tls", submission.listen_tls)]
    {
        let Some(address) = address else { continue };
        for (other_path, other) in listeners.iter().filter_map(|(path, other)| Some((*path, (*other)?))) {
            let error_text = format!("expected another port than that of {other_path} ({})", other.show());
            problems.require(!addresses_conflict(address, other), &[path, other_path], &address, &error_text);
        }
        listeners.push((path, Some(address)));
        let error_text = "expected a loopback address, since there are no [clients] and so anyone could send";
        problems.require(
            address.ip().is_loopback() || !settings.clients.is_empty(),
            &[path, "clients"],
            &address,
            error_text,
        );
    }
    check_tls(settings, problems);
}

fn check_tls(settings: &Settings, problems: &mut SettingsProblems) {
    let (submission, tls) = (&settings.submission, &settings.server.tls);
    if submission.listen_tls.is_some() && tls.certificate_file.is_none() {
        problems.add_missing("server.tls.certificate_file", "submission.listen_tls");
    }
    let Some(listen) = submission.listen else { return };
    let is_anywhere = submission.plain_text == PlainText::Anywhere;
    let error_text = "expected a loopback address, or a certificate in [server.tls], or plain_text = \"anywhere\" where the \
                network is trusted or a proxy speaks TLS";
    let is_protected = listen.ip().is_loopback() || tls.certificate_file.is_some() || is_anywhere;
    problems.require(is_protected, &["submission.listen", "submission.plain_text", "server.tls"], &listen, error_text);
    let error_text =
        "expected \"loopback\", since server.tls.require_client_certificate is set and only TLS has certificates";
    let paths = ["submission.plain_text", "server.tls"];
    problems.require(!(is_anywhere && tls.require_client_certificate), &paths, &submission.plain_text, error_text);
}
