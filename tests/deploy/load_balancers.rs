//! nginx and HAProxy with the settings of `docs/scaling.md`, before two processes. No call is retried.

use postrider_proto::v1::email_service_client::EmailServiceClient;
use postrider_test_support::{
    caller::{WAIT_TIMEOUT, email_to},
    documents::read,
    invoice::pdf_attachment,
    port::ReservedPort,
    program::{NOBODY, Program, Workspace},
    reverse_proxy::{ProxyKind, ReverseProxy},
};
use tonic::transport::{Certificate, Channel, ClientTlsConfig};

#[tokio::test]
#[ignore = "needs nginx"]
async fn nginx_balances_large_invoices_and_avoids_a_stopped_process() {
    balances_and_avoids_a_stopped_process(ProxyKind::Nginx).await;
}

#[tokio::test]
#[ignore = "needs haproxy"]
async fn haproxy_balances_large_invoices_and_avoids_a_stopped_process() {
    balances_and_avoids_a_stopped_process(ProxyKind::Haproxy).await;
}

#[tokio::test]
#[ignore = "needs nginx"]
async fn nginx_uses_a_process_as_soon_as_it_is_back() {
    let ports = [ReservedPort::any(), ReservedPort::any()];
    let second = serve(&ports[1]).await;
    let proxy = ReverseProxy::start(ProxyKind::Nginx, &[ports[0].address, ports[1].address]).await;
    let mut client = connect(&proxy).await;
    // One of these calls finds that the first process is down.
    send_two_invoices(&mut client).await;

    let first = serve(&ports[0]).await;
    second.stop().await;
    send_two_invoices(&mut client).await;
    assert_eq!(first.database().count("message").await, 2);
    first.stop().await;
}

async fn balances_and_avoids_a_stopped_process(kind: ProxyKind) {
    let ports = [ReservedPort::any(), ReservedPort::any()];
    let first = serve(&ports[0]).await;
    let second = serve(&ports[1]).await;
    let proxy = ReverseProxy::start(kind, &[ports[0].address, ports[1].address]).await;
    let mut client = connect(&proxy).await;
    send_two_invoices(&mut client).await;
    assert_eq!([first.database().count("message").await, second.database().count("message").await], [1, 1]);

    first.stop().await;
    send_two_invoices(&mut client).await;
    assert_eq!(second.database().count("message").await, 3);
    second.stop().await;
}

/// Starts a process with a database of its own, which shows the calls that it got.
async fn serve(port: &ReservedPort) -> Program {
    Workspace::new(NOBODY).await.serve_with(&[("POSTRIDER_SERVER__LISTEN", &port.address.to_string())]).await
}

/// All calls of the client share one connection.
async fn connect(proxy: &ReverseProxy) -> EmailServiceClient<Channel> {
    let ca = Certificate::from_pem(read(proxy.ca_file()));
    let tls = ClientTlsConfig::new().ca_certificate(ca);
    let endpoint = Channel::from_shared(format!("https://{}", proxy.address)).unwrap().tls_config(tls).unwrap();
    EmailServiceClient::new(endpoint.timeout(WAIT_TIMEOUT).connect().await.unwrap())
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
