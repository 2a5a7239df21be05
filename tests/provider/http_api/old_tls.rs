//! A relay or an API that has only the ciphers or versions of TLS that Postrider lacks.

use std::process::Stdio;

use postrider_config::{self as config, HttpProvider, ProviderKind, SmtpProvider, SmtpTls};
use postrider_test_support::certificates::TestCa;
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::Command,
};

use super::{build, send_request, to_one};

#[tokio::test]
async fn the_history_and_the_cause_say_that_no_cipher_or_version_is_in_common() {
    let folder = tempfile::tempdir().unwrap();
    let pair = TestCa::new().issue("localhost");
    std::fs::write(folder.path().join("server.pem"), pair.certificate + &pair.key).unwrap();
    for options in ["-tls1_2 -cipher ECDHE-ECDSA-AES128-SHA", "-tls1 -cipher DEFAULT@SECLEVEL=0"] {
        let mut server = Command::new("openssl");
        server.args(["s_server", "-www", "-accept", "127.0.0.1:0"]).args(options.split(' ')).current_dir(&folder);
        let mut server = server.stdout(Stdio::piped()).stderr(Stdio::null()).kill_on_drop(true).spawn().unwrap();
        let mut lines = BufReader::new(server.stdout.take().unwrap()).lines();
        let port: u16 = loop {
            let line = lines.next_line().await.unwrap().expect("openssl names its port");
            if let Some(port) = line.strip_prefix("ACCEPT 127.0.0.1:") {
                break port.parse().unwrap();
            }
        };

        let api = HttpProvider::new(format!("https://127.0.0.1:{port}/"));
        let relay = SmtpProvider { port: Some(port), tls: SmtpTls::Implicit, ..SmtpProvider::new("127.0.0.1") };
        for kind in [ProviderKind::Http(api), ProviderKind::Smtp(relay)] {
            let outcome = build(&config::Provider::new(kind)).send(send_request(to_one(), &[0])).await;
            for text in [&outcome.verdicts[0].1.detail, &outcome.cause.unwrap().to_string()] {
                assert!(text.starts_with("no cipher or TLS version in common"), "{options}: {text}");
            }
        }
    }
}
