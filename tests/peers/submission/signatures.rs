//! Signatures of the client verify at the provider, under Postrider's own DKIM signature.

use postrider_devtools::sandbox::http::{HttpOptions, HttpServer};
use postrider_test_support::{
    dkim::Keys,
    installed::installed,
    program::{Program, run, run_with_input},
};

use super::{
    Folder, KEY, ONLY_THE_RELAY, RECIPIENTS, SENDER, Security, arrived, clients::curl, content, eml, port, relay,
    settings,
};

#[tokio::test]
#[ignore = "needs openssl, curl and python"]
async fn smime_signatures_verify() {
    let folder = Folder::new();
    let openssl = async |words: String| tool(&folder, "/usr/bin/openssl", &words).await;
    let new_key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout smime.key";
    openssl(format!("req -x509 {new_key} -subj /emailAddress={SENDER} -out smime.crt")).await;
    folder.write("invoice.part", invoice_part());
    // The first writes application/x-pkcs7-signature, the second application/pkcs7-signature.
    for command in ["smime", "cms"] {
        let signed = openssl(format!("{command} -sign -crlfeol -in invoice.part -signer smime.crt -inkey smime.key"));
        folder.write("arrived.eml", pass_signed(&folder, &signed.await).await);
        assert_eq!(openssl(format!("{command} -verify -in arrived.eml -CAfile smime.crt")).await, invoice_part());
    }
}

#[tokio::test]
#[ignore = "needs gpg, curl and python"]
async fn a_pgp_signature_verifies() {
    // Its agent ends when the folder is removed.
    let folder = Folder::new();
    let gpg = async |words: &str| tool(&folder, "/usr/bin/gpg", &format!("--batch --passphrase= {words}")).await;
    gpg(&format!("--quick-generate-key {SENDER} ed25519 sign never")).await;
    let part = invoice_part();
    folder.write("invoice.part", &part);
    let signature = gpg("--digest-algo SHA256 --armor --output - --detach-sign invoice.part").await;
    let signed = format!(
        "MIME-Version: 1.0\r\nContent-Type: multipart/signed; micalg=pgp-sha256;\r\n \
         protocol=\"application/pgp-signature\"; boundary=signed\r\n\r\n--signed\r\n{part}\r\n--signed\r\n\
         Content-Type: application/pgp-signature; name=signature.asc\r\n\r\n{}\r\n--signed--\r\n",
        signature.replace('\n', "\r\n")
    );

    let arrived = pass_signed(&folder, &signed).await;
    let parts: Vec<&str> = arrived.split("\r\n--signed\r\n").collect();
    folder.write("arrived.part", parts[1]);
    folder.write("arrived.asc", parts[2].split_once("\r\n\r\n").unwrap().1);
    let status = gpg("--status-fd 1 --verify arrived.asc arrived.part").await;
    assert!(status.contains("GOODSIG"), "{status}");
}

#[tokio::test]
#[ignore = "needs curl and python"]
async fn a_dkim_signature_verifies_after_the_repairs() {
    let (folder, keys, (relay, provider)) = (Folder::new(), Keys::new().await, relay().await);
    let program = Program::serve(&(settings() + &provider + ONLY_THE_RELAY)).await;
    // Bcc and the instruction are removed, the line ends change, and Message-ID is added.
    let email = format!("X-Postrider-Tags: invoice\n{DATE}\n{}", eml());
    send(&folder, &program, &with_dkim(&folder, &keys, &email).await).await;
    let mail = arrived(&relay.inbox(), 1).await;
    assert_eq!(keys.verify(content(&mail).as_bytes()).await, [("rsa".to_owned(), true)]);
    program.stop().await;
}

const DATE: &str = "Date: Tue, 01 Dec 2026 12:00:00 +0000";

/// The invoice without the headers of an email.
fn invoice_part() -> String {
    let email = eml();
    email[email.find("Content-Type").unwrap()..].replace('\n', "\r\n")
}

/// Sends signed MIME, with the client's DKIM signature, through a chain that begins with a provider that takes fields.
/// Returns what the SMTP provider after it has received.
async fn pass_signed(folder: &Folder, signed: &str) -> String {
    let (keys, (relay, provider)) = (Keys::new().await, relay().await);
    let gateway = HttpServer::start(HttpOptions::default()).await.unwrap();
    let (key_file, url) = (keys.file("ed"), gateway.url());
    let providers = format!(
        "{provider}[providers.relay.dkim.ours]\ndomain = \"shop.example\"\nselector = \"ed\"\nkey_file = {key_file:?}\n\
         [providers.gateway]\nkind = \"http\"\nurl = {url:?}\n[chains]\ndefault = [\"gateway\", \"relay\"]\n"
    );
    let program = Program::serve(&(settings() + &providers)).await;
    let email = format!("From: {SENDER}\r\nTo: {}\r\nSubject: Invoice\r\n{DATE}\r\n{signed}", RECIPIENTS[0]);
    send(folder, &program, &with_dkim(folder, &keys, &email).await).await;

    let mail = arrived(&relay.inbox(), 1).await;
    assert_eq!(keys.verify(content(&mail).as_bytes()).await, [("ed".to_owned(), true), ("rsa".to_owned(), true)]);
    assert_eq!(gateway.inbox().count(), 0);
    let id: String = program.database().scalar("select id::text from message").await;
    let as_shop = async |command: &str| {
        let mut command = program.postrider([command, id.as_str()]);
        command.env("POSTRIDER_API_KEY", KEY);
        run(command).await
    };
    as_shop("watch").await.expect_success();
    let status = as_shop("status").await;
    let skipped = |line: &str| line.contains("gateway") && line.contains("signed");
    assert!(status.expect_success().lines().any(skipped), "{status:?}");
    program.stop().await;
    content(&mail).to_owned()
}

/// The email with a signature of dkimpy.
async fn with_dkim(folder: &Folder, keys: &Keys, email: &str) -> String {
    let mut sign = folder.command(installed("target/peers/python/bin/dkimsign"));
    sign.args(["--hcanon", "simple", "--bcanon", "simple", "rsa", "shop.example"]).arg(keys.file("rsa"));
    run_with_input(sign, email.as_bytes()).await.expect_success().to_owned()
}

async fn send(folder: &Folder, program: &Program, email: &str) {
    folder.write("signed.eml", email);
    run(curl(folder, port(program, Security::None).await, Security::None, "signed.eml")).await.expect_success();
}

/// Runs a program in the folder, and returns its output.
async fn tool(folder: &Folder, program: &str, arguments: &str) -> String {
    let mut command = folder.command(installed(program));
    command.args(arguments.split(' '));
    run(command).await.expect_success().to_owned()
}
