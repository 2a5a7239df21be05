//! nginx and HAProxy with the settings of `docs/scaling.md`, before two processes.

use std::{fs, net::TcpListener, path::Path, time::Duration};

use postrider_proto::v1::email_service_client::EmailServiceClient;
use postrider_test_support::{
    caller::{PATIENCE, email_to},
    certificates::TestCa,
    documents::blocks,
    installed::installed,
    invoice::pdf_attachment,
    program::{NOBODY, Program},
};
use tokio::{
    net::TcpStream,
    process::Command,
    time::{sleep, timeout},
};
use tonic::transport::{Certificate, Channel, ClientTlsConfig};

#[tokio::test]
#[ignore = "needs nginx"]
async fn nginx_balances_large_invoices_and_avoids_a_stopped_process() {
    check("nginx", |block, folder| {
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .map(|kind| format!("{kind}_temp_path {kind};"))
            .concat();
        let settings = format!(
            "daemon off; master_process off; pid pid; events {{ }} http {{ access_log off; {temporary}\n{block} }}"
        );
        fs::write(folder.join("nginx.conf"), settings).unwrap();
        let mut nginx = Command::new(installed("/usr/sbin/nginx"));
        nginx.arg("-p").arg(folder).args(["-c", "nginx.conf", "-e", "error.log"]);
        nginx
    })
    .await;
}

#[tokio::test]
#[ignore = "needs haproxy"]
async fn haproxy_balances_large_invoices_and_avoids_a_stopped_process() {
    check("haproxy", |block, folder| {
        fs::write(folder.join("haproxy.cfg"), format!("{block}\n")).unwrap();
        let mut haproxy = Command::new(installed("/usr/sbin/haproxy"));
        haproxy.args(["-db", "-q", "-f"]).arg(folder.join("haproxy.cfg"));
        haproxy
    })
    .await;
}

/// `command` gets the page's block in that language with the addresses of this test, and a folder for its files.
async fn check(language: &str, command: impl Fn(&str, &Path) -> Command) {
    // Each has a database of its own, which shows the calls that it got.
    let (first, second) = (Program::serve(NOBODY).await, Program::serve(NOBODY).await);
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let ca = TestCa::new();
    let pair = ca.issue("postrider.test");
    fs::write(folder.join("mail.pem"), pair.certificate + &pair.key).unwrap();

    // No other test listens on this host, so the port stays free.
    let address = TcpListener::bind("127.0.4.43:0").and_then(|free| free.local_addr()).unwrap();
    let block = blocks("docs/scaling.md", language)[0]
        .replace(" :443 ", " 443 ")
        .replace(" 443 ", &format!(" {address} "))
        .replace("10.0.0.11:50051", first.address.trim_start_matches("http://"))
        .replace("10.0.0.12:50051", second.address.trim_start_matches("http://"))
        .replace("/etc/ssl/private", folder.to_str().unwrap());
    assert!(!block.contains(" 10.") && block.contains(&address.to_string()), "{block}");
    let mut balancer = command(&block, folder).kill_on_drop(true).spawn().unwrap();
    let listening = async {
        while TcpStream::connect(address).await.is_err() {
            assert_eq!(balancer.try_wait().unwrap(), None);
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(PATIENCE, listening).await.expect("it listens in time");

    // All calls share this connection, and none is retried.
    let tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(ca.pem())).domain_name("postrider.test");
    let endpoint = Channel::from_shared(format!("https://{address}")).unwrap().tls_config(tls).unwrap();
    let mut client = EmailServiceClient::new(endpoint.timeout(PATIENCE).connect().await.unwrap());
    send_two_invoices(&mut client).await;
    assert_eq!([first.database().count("message").await, second.database().count("message").await], [1, 1]);

    first.stop().await;
    send_two_invoices(&mut client).await;
    assert_eq!(second.database().count("message").await, 3);
    second.stop().await;
}

async fn send_two_invoices(client: &mut EmailServiceClient<Channel>) {
    for _ in 0..2 {
        let mut request = email_to("ada@example.org");
        request.idempotency_key.clear();
        let pdf = [b"%PDF-1.7\n", &vec![0xfb; 5_000_000][..]].concat();
        request.email.as_mut().unwrap().attachments.push(pdf_attachment(pdf));
        client.send_email(request).await.unwrap();
    }
}
