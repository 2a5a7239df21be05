//! Follows `docs/hosting.md`: sets its variables and runs its commands in their order.
//!
//! The platform is nginx, which speaks HTTP/1.1 to Postrider, and a PgBouncer that an application uses too.

use std::{collections::BTreeMap, env, fs, net::TcpListener, path::Path, process::Stdio, str::FromStr as _};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use postrider::config::Pooling;
use ring::hmac;
use secrecy::ExposeSecret as _;
use serde_json::json;
use sqlx::{ConnectOptions as _, postgres::PgConnectOptions};
use tempfile::TempDir;
use time::{OffsetDateTime, format_description::well_known::Rfc3339};
use tokio::process::{Child, Command};

use super::mocks::{Subjects, TOKEN, assert_lines, start_postmark, start_resend};
use crate::support::{
    browser::Browser,
    caller::until,
    certificates::TestCa,
    chromium::Scripts,
    documents::all_blocks,
    installed::installed,
    json_caller::client_builder,
    nginx::Nginx,
    pgbouncer::Pgbouncer,
    postgres::Database,
    program::{CommandOutput, NOBODY, Program, postrider, run, terminate},
};

const SIGNING_KEY: &[u8] = b"the signing key of Resend's events";

const SEND_BY_SDK: &str = r#"node -e '
    const email = { from: "shop@example.com", to: "gone@example.org", subject: "Invoice 4711", html: "<p>Hi</p>" };
    new (require("resend").Resend)().emails.send(email).then(({ error }) => require("assert").equal(error, null));'"#;

struct Platform {
    /// The operator's computer.
    home: TempDir,
    proxy: Nginx,
    variables: BTreeMap<String, String>,
    /// What stands in the page, and what the test uses instead.
    replacements: Vec<(&'static str, String)>,
    service: Option<Child>,
    /// The lines of the page so far that export variables.
    exports: String,
}

impl Platform {
    async fn new(database_url: &str) -> Self {
        let (home, ca) = (tempfile::tempdir().unwrap(), TestCa::new());
        fs::write(home.path().join("ca.crt"), ca.pem()).unwrap();
        let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let location = format!("location / {{ proxy_pass http://127.0.0.1:{port}; proxy_http_version 1.1; }}");
        let proxy = Nginx::start_with(&location, Some(&ca.issue("127.0.0.1")), "http2").await;
        let replacements = vec![
            ("postgres://shop:secret@db.example.com/shop", database_url.to_owned()),
            ("https://mail.example.com", proxy.url.clone()),
            ("RESEND-KEY", TOKEN.to_owned()),
            ("POSTMARK-TOKEN", TOKEN.to_owned()),
            ("SIGNING-SECRET", format!("whsec_{}", BASE64_STANDARD.encode(SIGNING_KEY))),
        ];
        let variables = BTreeMap::from([("PORT".to_owned(), port.to_string())]);
        Self { home, proxy, variables, replacements, service: None, exports: String::new() }
    }

    fn localized(&self, text: &str) -> String {
        self.replacements.iter().fold(text.to_owned(), |text, (from, to)| text.replace(from, to))
    }

    /// Sets the variables of a block, and restarts the service.
    async fn deploy(&mut self, block: &str) {
        for line in self.localized(block).lines() {
            let (name, value) = line.split_once('=').unwrap();
            self.variables.insert(name.to_owned(), value.to_owned());
        }
        // Otherwise the service would call a real host.
        for kind in self.variables.keys().filter(|name| name.ends_with("__KIND")) {
            assert!(self.variables.contains_key(&kind.replace("__KIND", "__URL")), "{kind}");
        }
        self.stop().await;
        let mut serve = postrider(["serve", "--migrate"]);
        serve.current_dir(self.home.path()).envs(&self.variables).stderr(Stdio::inherit()).env("RUST_LOG", "error");
        self.service = Some(serve.spawn().unwrap());
        let is_live =
            || async { self.client().get(format!("{}/livez", self.proxy.url)).send().await.unwrap().status() == 200 };
        until("the health check passes", is_live).await;
    }

    async fn stop(&mut self) {
        if let Some(mut service) = self.service.take() {
            assert!(terminate(&mut service).await.success());
        }
    }

    fn client(&self) -> reqwest::Client {
        let ca = reqwest::Certificate::from_pem(&fs::read(self.home.path().join("ca.crt")).unwrap()).unwrap();
        client_builder().tls_certs_only([ca]).build().unwrap()
    }

    /// Runs a block in the operator's shell, which stops at the first command that fails.
    async fn shell(&mut self, block: &str) -> CommandOutput {
        let block = self.localized(block);
        let programs = Path::new(env!("CARGO_BIN_EXE_postrider")).with_file_name("");
        let path = env::join_paths([programs].into_iter().chain(env::split_paths(&env::var_os("PATH").unwrap())));
        let mut shell = Command::new("/bin/bash");
        shell.args(["-euc", &format!("{}{block}", self.exports)]).current_dir(self.home.path()).env_clear();
        shell.env("PATH", path.unwrap()).env("HOME", self.home.path());
        shell.env("POSTRIDER_CA_FILE", "ca.crt").env("NODE_EXTRA_CA_CERTS", "ca.crt");
        shell.env("NODE_PATH", installed("target/peers/npm-resend/node_modules"));
        shell.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        self.exports.extend(block.lines().filter(|line| line.starts_with("export ")).map(|line| format!("{line}\n")));
        run(shell).await
    }

    async fn post_bounce(&self) {
        let now = OffsetDateTime::now_utc();
        let bounce = json!({"type": "Permanent", "subType": "General", "message": "550 5.1.1 no such user"});
        let data = json!({"email_id": hex::encode("Invoice 4711"), "to": ["gone@example.org"], "bounce": bounce});
        let event = json!({"type": "email.bounced", "created_at": now.format(&Rfc3339).unwrap(), "data": data});
        let signed = format!("msg_1.{}.{event}", now.unix_timestamp());
        let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, SIGNING_KEY), signed.as_bytes());
        let request = self.client().post(format!("{}/events/main", self.proxy.url)).header("svix-id", "msg_1");
        let request = request.header("svix-timestamp", now.unix_timestamp()).body(event.to_string());
        let answer = request.header("svix-signature", format!("v1,{}", BASE64_STANDARD.encode(signature))).send().await;
        assert!(answer.unwrap().text().await.unwrap().contains("\"accepted\":1"));
    }

    async fn find_bounce_in_console(&self) {
        let browser = Browser::start(Scripts::On).await;
        browser.open(&self.proxy.url).await;
        browser.fill("API key", fs::read_to_string(self.home.path().join("operator.key")).unwrap().trim()).await;
        browser.press("Sign in").await;
        browser.open(&format!("{}/console/providers", self.proxy.url)).await;
        browser.sees(&format!("{}/events/main", self.proxy.url)).await;
        browser.search("invoice 4711").await;
        browser.sees("Bounced").await;
        browser.finish().await;
    }
}

#[tokio::test]
#[ignore = "needs nginx, pgbouncer, node and chromium"]
async fn the_page_leads_from_a_few_variables_to_a_bounce_in_the_console_and_a_failover() {
    let database = Database::new().await;
    database.execute("drop schema postrider cascade; create table public.orders ()").await;
    let pooler = Pgbouncer::for_clients(20, Pooling::Transaction, &database.url).await;
    let url = pooler.url(Some(&database.scalar::<String>("select current_database()::text").await));
    let application = PgConnectOptions::from_str(url.expose_secret()).unwrap().extra_float_digits(None);
    let mut application = application.connect().await.unwrap();
    let (at_main, at_backup) = (Subjects::default(), Subjects::default());
    let urls = [("MAIN", start_resend(at_main.clone()).await), ("BACKUP", start_postmark(at_backup.clone()).await)];
    let mut platform = Platform::new(url.expose_secret()).await;

    let blocks = all_blocks("docs/hosting.md");
    assert!(blocks.iter().find(|(language, _)| language == "ini").unwrap().1.lines().count() <= 6);
    let mut printed = String::new();
    for (language, block) in blocks {
        if language == "ini" {
            for (name, url) in urls.iter().filter(|(name, _)| block.contains(&format!("{name}__KIND"))) {
                platform.variables.insert(format!("POSTRIDER_PROVIDERS__{name}__URL"), url.clone());
            }
            platform.deploy(&block).await;
        } else {
            if block.starts_with("postrider events") {
                platform.post_bounce().await;
                platform.find_bounce_in_console().await;
            }
            let output = platform.shell(&block).await;
            assert_eq!(output.code, i32::from(block.contains("Failover drill")), "{block}\n{output:?}");
            let hashes = output.err.split("sha256:").skip(1).map(|rest| rest[..64].to_owned());
            platform.replacements.extend(["SHOP-HASH", "OPERATOR-HASH"].into_iter().zip(hashes));
            printed += &output.out;
            if block.contains("RESEND_BASE_URL") {
                platform.shell(SEND_BY_SDK).await.expect_success();
                until("Resend has it", || async { at_main.lock().len() == 2 }).await;
            }
        }
        sqlx::raw_sql("select from orders").execute(&mut application).await.expect("the application is not disturbed");
    }
    platform.stop().await;

    assert_eq!(at_main.lock()[..2], ["First email", "Invoice 4711"]);
    assert!(at_backup.lock().contains(&"Failover drill".to_owned()), "{at_backup:?}");
    assert_lines(
        &printed,
        &[
            &["ATTEMPT", "main", "ACCEPTED"],
            &["BOUNCED", "gone@example.org"],
            &["ATTEMPT", "backup", "ACCEPTED"],
            &["WARNING", "main"],
            &["backup", "postmark", " working "],
            &["main", "resend", " working "],
        ],
    );
}

#[tokio::test]
#[ignore = "needs nginx"]
async fn commands_and_their_streams_pass_a_proxy_that_has_only_http1() {
    let program = Program::serve(NOBODY).await;
    let ca = TestCa::new();
    let ca_file = program.workspace.write("ca.crt", ca.pem());
    let location = format!("location / {{ proxy_pass {}; }}", program.address);
    for tls in [None, Some(ca.issue("mail.internal"))] {
        let proxy = Nginx::start(&location, tls.as_ref()).await;
        let command = async |arguments: &str| {
            let mut command = program.postrider(arguments.split(' '));
            command.env("POSTRIDER_ADDRESS", &proxy.url);
            if tls.is_some() {
                command.env("POSTRIDER_CA_FILE", &ca_file).env("POSTRIDER_SERVER_NAME", "mail.internal");
            }
            run(command).await
        };
        program.workspace.write("large.txt", "A line.\n".repeat(200_000));
        let sent = command("send --from a@example.com --to b@example.org --text Hi --attach large.txt").await;
        let id = sent.expect_success().split(' ').next().unwrap();
        assert!(command(&format!("show {id}")).await.expect_success().contains("large.txt"));
        assert_eq!(command("send --from a@example.com --to nobody --text Hi").await.code, 5);

        let watch = format!("watch {id}");
        let (watched, canceled) = tokio::join!(command(&watch), async { command(&format!("cancel {id}")).await });
        canceled.expect_success();
        assert!(watched.out.contains("CANCELED"), "{watched:?}");
        command("events").await.expect_success();
    }
    program.stop().await;
}
