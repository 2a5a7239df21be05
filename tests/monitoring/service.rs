//! The service that the tests run in a child process.

use std::{env, sync::Arc, time::Duration};

use http::{HeaderMap, HeaderValue};
use postrider_config as config;
use postrider_email::{
    delivery::{Outcome, OutcomeClass, OutcomeScope, ProviderName, ProviderSignal, Verdict},
    message::{ClientId, Email, EmailAddress, Mailbox, Message, RecipientIndex, TraceContext},
};
use postrider_monitoring::telemetry;
use time::OffsetDateTime;
use tokio::process::Command;

/// The trace of the caller.
pub const TRACE: &str = "0af7651916cd43dd8448eb211c80319c";
/// Its span.
pub const CALLER: &str = "b7ad6b7169203331";
/// The call.
pub const METHOD: &str = "postrider.v1.EmailService/SendEmail";
const AS_SERVICE: &str = "POSTRIDER_TEST_AS_SERVICE";

/// Whether this process acts as the service.
pub fn is_service() -> bool {
    env::var_os(AS_SERVICE).is_some()
}

/// The output of the service.
pub struct CommandOutput {
    pub out: String,
    pub err: String,
}

impl CommandOutput {
    /// The value after `name=` on a line of its own.
    pub fn value(&self, name: &str) -> &str {
        let prefix = format!("{name}=");
        let line = self.out.lines().find_map(|line| line.trim().strip_prefix(&prefix));
        line.unwrap_or_else(|| panic!("no {name} in {}\n{}", self.out, self.err))
    }
}

/// Runs that test as the service, which must succeed in time.
pub async fn run(test: &str, environment: &[(&str, &str)]) -> CommandOutput {
    let mut command = Command::new(env::current_exe().unwrap());
    command
        .args(["--exact", &format!("monitoring::{test}"), "--include-ignored", "--nocapture"])
        .env(AS_SERVICE, "1")
        .kill_on_drop(true);
    for (name, _) in env::vars().filter(|(name, _)| name.starts_with("OTEL_") || name == "RUST_LOG") {
        command.env_remove(name);
    }
    command.envs(environment.iter().copied());
    let output = tokio::time::timeout(Duration::from_secs(60), command.output()).await.expect("it ends").unwrap();
    let result = CommandOutput {
        out: String::from_utf8(output.stdout).unwrap(),
        err: String::from_utf8(output.stderr).unwrap(),
    };
    assert!(output.status.success(), "{}\n{}", result.out, result.err);
    assert!(result.out.contains("1 passed"), "{}", result.out);
    result
}

pub fn headers(pairs: &[(&'static str, &'static str)]) -> HeaderMap {
    pairs.iter().map(|&(name, value)| (name.parse().unwrap(), HeaderValue::from_static(value))).collect()
}

pub fn called_with_context() -> HeaderMap {
    headers(&[("traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"), ("tracestate", "shop=42")])
}

/// On a busy machine the last export may take long.
pub fn settings() -> config::Telemetry {
    config::Telemetry { flush_limit: Duration::from_secs(20), ..Default::default() }
}

pub fn message(trace: TraceContext) -> Arc<Message> {
    let mailbox = |address: &str| Mailbox { name: None, address: EmailAddress::parse(address).unwrap() };
    let now = OffsetDateTime::now_utc();
    let email = Email {
        subject: "Confidential".into(),
        text: Some("Confidential".into()),
        ..Email::new(mailbox("from@example.com"), vec![mailbox("to@example.com")])
    };
    Arc::new(Message { correlation_id: "order-7".into(), trace, ..Message::new(ClientId::new("shop"), now, email) })
}

/// Accepts a message in a call with these headers.
pub fn accept(headers: &HeaderMap) -> Arc<Message> {
    let call = telemetry::server_span("grpc", METHOD, headers);
    call.in_scope(|| {
        tracing::info_span!(target: "h2::client", "a library's span").in_scope(|| {});
        message(telemetry::context_for_new_message(headers))
    })
}

/// Makes an attempt in the current process, and returns the `traceparent` that it sends.
pub fn attempt(message: &Message, class: OutcomeClass) -> String {
    let span = telemetry::attempt_span(message, &ProviderName::new("relay"));
    let traceparent = telemetry::traceparent(&span, message);
    let verdict = Verdict::new(class, OutcomeScope::Provider, "421 4.3.0", "to@example.com said Confidential");
    telemetry::end_attempt(&span, &Outcome::uniform(&[RecipientIndex(0)], &verdict, ProviderSignal::Healthy));
    traceparent
}

/// Bytes as they are written in a header.
pub fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
