//! One email holds up no other: calls that hang leave memory and slots, and a refused process leaves its emails to
//! another. Retries, circuit breakers and the limits of providers have their defaults.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst},
    },
    time::Duration,
};

use postrider_proto::v1::{
    ListProblemsRequest, ListProblemsResponse, Priority, ProblemSeverity, SendEmailRequest, Status,
    operator_service_client::OperatorServiceClient,
};
use postrider_test_support::{
    caller::{Caller, email_to, emails, history, until},
    database_relay::DatabaseRelay,
    invoice::pdf_attachment,
    line::Line,
    postgres::Database,
    problems::{listed, not_listed},
    process::Process,
    setup::Setup,
    smtp_peer::{Script, SmtpPeer},
};
use secrecy::ExposeSecret as _;
use tokio::{
    sync::watch,
    time::{sleep, timeout},
};

use super::relay;

/// Longer than the 30 seconds that are promised, for a busy machine. Whatever is held up waits for minutes.
const LIMIT: Duration = Duration::from_secs(50);

/// A relay that does not answer the final dot of emails to `hang…`, until it is released.
struct HangingRelay {
    peer: SmtpPeer,
    hanging: Arc<AtomicUsize>,
    released: watch::Sender<bool>,
}

impl HangingRelay {
    async fn start() -> Self {
        let (hanging, released) = (Arc::<AtomicUsize>::default(), watch::Sender::new(false));
        let (count, release) = (hanging.clone(), released.clone());
        let script = Script::default().taking(move |email| {
            let hangs = email.content.windows(4).take(500).any(|word| word == b"hang");
            count.fetch_add(usize::from(hangs), SeqCst);
            let mut release = release.subscribe();
            async move { drop(release.wait_for(|is_released| *is_released || !hangs).await) }
        });
        Self { peer: SmtpPeer::start(vec![script; 200]).await, hanging, released }
    }

    async fn holds(&self, count: usize) {
        until("the calls hang", || async { self.hanging.load(SeqCst) >= count }).await;
    }

    /// Answers, and checks that each of these emails is then sent with one attempt.
    async fn release(&self, process: &Process, ids: &[String]) {
        self.released.send_replace(true);
        for status in process.wait_for_all(ids, Status::SuccessSent).await {
            assert_eq!(history(&status).len(), 1, "{:?}", history(&status));
        }
    }
}

fn setup(relay: &SmtpPeer) -> Setup {
    let mut setup = Setup::new().smtp("relay", relay.address);
    for key in ["concurrency", "command_timeout", "data_timeout", "breaker.min_calls", "breaker.consecutive_failures"] {
        setup = setup.unset(&format!("providers.relay.{key}"));
    }
    for key in ["poll_shortest", "poll_longest", "lease", "lease_renewal", "attempt_timeout"] {
        setup = setup.unset(&format!("dispatch.{key}"));
    }
    setup.unset("retry.pause")
}

fn with_attachment(mut request: SendEmailRequest, bytes: usize) -> SendEmailRequest {
    request.email.as_mut().unwrap().attachments.push(pdf_attachment(vec![b'x'; bytes]));
    request
}

fn with_priority(request: SendEmailRequest, priority: Priority) -> SendEmailRequest {
    SendEmailRequest { priority: priority.into(), ..request }
}

async fn leaves(caller: &Caller, request: SendEmailRequest) {
    let id = caller.send(request).await;
    if timeout(LIMIT, caller.wait_for(&id, Status::SuccessSent)).await.is_err() {
        panic!("it waits for {}", caller.status(&id).await.waiting_for);
    }
}

async fn problems(caller: &Caller) -> ListProblemsResponse {
    OperatorServiceClient::new(caller.channel()).list_problems(ListProblemsRequest {}).await.unwrap().into_inner()
}

fn is_calm(list: &ListProblemsResponse) -> bool {
    let is_critical = list.problems.iter().any(|problem| problem.severity() == ProblemSeverity::Critical);
    !is_critical && !list.headline.contains("No email")
}

async fn large_emails_hold_up_no_other(memory_bytes: Option<u64>, size_bytes: usize) {
    let (database, first, backup) = (Database::new().await, HangingRelay::start().await, relay().await);
    let setup = setup(&first.peer).smtp("backup", backup.address());
    let setup = memory_bytes.into_iter().fold(setup, |setup, bytes| setup.set("process.memory_bytes", bytes));
    let process = Process::start(&database, &setup).await;
    let hanging = process.send(with_attachment(email_to("hang@example.net"), size_bytes)).await;
    first.holds(1).await;
    let second = process.send(with_attachment(email_to("large@example.net"), size_bytes)).await;

    leaves(&process, email_to("reset@example.net")).await;
    leaves(&process, with_attachment(email_to("invoice@example.net"), 400_000)).await;
    process.wait(&second, |status| status.waiting_for.contains("hold the memory")).await;
    let list = problems(&process).await;
    assert!(is_calm(&list), "{list:#?}");
    first.release(&process, &[hanging, second]).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_large_email_that_hangs_on_a_small_host_holds_up_no_smaller_one() {
    large_emails_hold_up_no_other(Some(256 << 20), 7_500_000).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_large_email_that_waits_for_memory_holds_up_no_smaller_one() {
    large_emails_hold_up_no_other(None, 15_000_000).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn invoices_at_a_slow_relay_hold_up_no_reset() {
    let (database, relay) = (Database::new().await, HangingRelay::start().await);
    let process = Process::start(&database, &setup(&relay.peer).set("process.memory_bytes", 256 << 20)).await;
    let mut invoices = Vec::new();
    // More than are claimed at a time.
    for request in emails("hang", 80) {
        invoices.push(process.send(with_priority(with_attachment(request, 400_000), Priority::Bulk)).await);
    }
    relay.holds(12).await;

    leaves(&process, email_to("reset@example.net")).await;
    // From then on, the relay gets only probes.
    process.wrote("circuit opened").await;
    leaves(&process, with_priority(with_attachment(email_to("urgent@example.net"), 400_000), Priority::High)).await;
    assert!(relay.hanging.load(SeqCst) <= 17, "each takes about 1 of the 16 MiB");
    relay.release(&process, &invoices).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn emails_leave_while_the_calls_in_all_slots_hang() {
    let (database, relay) = (Database::new().await, HangingRelay::start().await);
    let process = Process::start(&database, &setup(&relay.peer)).await;
    let mut ids = process.send_all(emails("hang", 32)).await;
    relay.holds(32).await;
    let mailing = emails("mailing", 80).into_iter().map(|request| with_priority(request, Priority::Bulk));
    let mailing = process.send_all(mailing).await;

    leaves(&process, with_priority(email_to("reset@example.net"), Priority::High)).await;
    process.wait_for_all(&mailing, Status::SuccessSent).await;
    listed(&process, "PROVIDER_SLOW", |_| true).await;
    until("nothing is critical", || async { is_calm(&problems(&process).await) }).await;
    ids.extend(mailing);
    relay.release(&process, &ids).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn one_email_that_hangs_is_no_outage() {
    let (database, relay) = (Database::new().await, HangingRelay::start().await);
    let process = Process::start(&database, &setup(&relay.peer)).await;
    leaves(&process, email_to("before@example.net")).await;
    let hanging = process.send(email_to("hang@example.net")).await;
    relay.holds(1).await;
    // The call counts as slow after 15 seconds, and could be an outage after 30.
    for _ in 0..40 {
        let list = problems(&process).await;
        assert!(is_calm(&list), "{list:#?}");
        sleep(Duration::from_secs(1)).await;
    }
    listed(&process, "PROVIDER_SLOW", |_| true).await;
    leaves(&process, email_to("after@example.net")).await;
    relay.release(&process, &[hanging]).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn uploads_that_advance_are_no_outage() {
    let (database, relay) = (Database::new().await, HangingRelay::start().await);
    let line = Line::with_uplink(relay.peer.address, 2);
    let process = Process::start(&database, &setup(&relay.peer).set("providers.relay.port", line.address.port())).await;
    // Together they take about 45 seconds.
    let mut ids = Vec::new();
    for request in emails("customer", 2) {
        ids.push(process.send(with_attachment(request, 4_000_000)).await);
    }
    for _ in 0..40 {
        let list = problems(&process).await;
        assert!(is_calm(&list), "{list:#?}");
        sleep(Duration::from_secs(1)).await;
    }
    relay.release(&process, &ids).await;
    process.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn the_emails_of_a_refused_process_leave_through_another() {
    let is_allowed = Arc::<AtomicBool>::default();
    // Like Postfix, it refuses a client only when that names a recipient.
    let script = |_| {
        let (is_allowed, is_stranger) = (is_allowed.clone(), AtomicBool::new(false));
        Script::default().answering(move |line| {
            is_stranger.fetch_or(line == "EHLO refused.example", SeqCst);
            let is_refused = line.starts_with("RCPT") && is_stranger.load(SeqCst) && !is_allowed.load(SeqCst);
            is_refused.then(|| "554 5.7.1 <unknown[192.0.2.1]>: Client host rejected: Access denied".to_owned())
        })
    };
    let (database, relay) = (Database::new().await, SmtpPeer::start((0..200).map(script)).await);
    let named = |name: &str| setup(&relay).set("providers.relay.hello_name", name);
    let served = Process::start(&database, &named("served.example")).await;
    let refused = Process::start(&database, &named("refused.example")).await;

    // Either process may claim an email, so it can take some until three are refused.
    let is_notice = |code: &str, summary: &str| code == "PROVIDER_FAILING" && summary.contains("refuses the process");
    let notice = async || problems(&served).await.problems.into_iter().find(|one| is_notice(&one.code, &one.summary));
    let mut sent = 0;
    while notice().await.is_none() {
        assert!(sent < 30, "there is no notice");
        leaves(&refused, email_to(&format!("ada-{sent}@example.net"))).await;
        sent += 1;
    }
    assert_eq!(notice().await.unwrap().severity(), ProblemSeverity::Warning);
    assert_eq!(relay.seen().stored.len(), sent);
    until("nothing is critical", || async { is_calm(&problems(&served).await) }).await;

    is_allowed.store(true, SeqCst);
    served.finish().await;
    leaves(&refused, email_to("allowed@example.net")).await;
    not_listed(&refused, "PROVIDER_FAILING").await;
    refused.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
#[cfg(target_os = "linux")]
async fn a_process_that_cannot_reach_the_relay_is_one_steady_warning() {
    let is_down = Arc::<AtomicBool>::default();
    let is_down_for_all = is_down.clone();
    let script =
        Script::default().answering(move |_| is_down_for_all.load(SeqCst).then(|| "421 4.3.2 Down".to_owned()));
    let (database, relay) = (Database::new().await, SmtpPeer::start(vec![script; 200]).await);
    // This port drops every packet: the filter's only instruction is BPF_RET with a length of 0.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    socket2::SockRef::from(&silent).attach_filter(&[socket2::SockFilter::new(0x06, 0, 0, 0)]).unwrap();
    let blocked = setup(&relay).set("providers.relay.port", silent.local_addr().unwrap().port());
    let cut_off = Process::start(&database, &blocked).await;
    let served = Process::start(&database, &setup(&relay)).await;
    let send_and_list = async || {
        for process in [&served, &cut_off] {
            process.send(email_to(&format!("ada-{}@example.net", rand::random::<u32>()))).await;
        }
        sleep(Duration::from_secs(1)).await;
        [problems(&served).await, problems(&cut_off).await]
    };
    let warning = format!("The process on {} cannot reach provider relay", hostname::get().unwrap().display());
    let warns = |list: &ListProblemsResponse| {
        let failing = list.problems.iter().filter(|problem| problem.code == "PROVIDER_FAILING");
        failing.map(|problem| &problem.summary).eq([&warning])
    };

    until(&warning, || async { send_and_list().await.iter().all(warns) }).await;
    for _ in 0..20 {
        for list in send_and_list().await {
            assert!(is_calm(&list) && warns(&list), "{list:#?}");
        }
    }

    is_down.store(true, SeqCst);
    until("an outage for both is critical", || async { !send_and_list().await.iter().any(is_calm) }).await;
    served.kill().await;
    cut_off.kill().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_process_that_has_lost_the_database_speaks_only_of_itself() {
    let (database, relay) = (Database::new().await, HangingRelay::start().await);
    let mut line = DatabaseRelay::before(&database).await;
    let served = Process::start(&database, &setup(&relay.peer)).await;
    let cut_off = Process::start_at(line.url().expose_secret(), &setup(&relay.peer)).await;
    line.close();

    until("it has noticed", || async { problems(&cut_off).await.headline.contains("its database") }).await;
    let list = problems(&cut_off).await;
    let start = format!("This process, on host {}, sends", hostname::get().unwrap().display());
    assert!(list.headline.starts_with(&start) && list.problems[0].next_step.contains("standby"), "{list:#?}");
    leaves(&served, email_to("ada@example.net")).await;
    assert!(is_calm(&problems(&served).await));
    cut_off.kill().await;
    served.finish().await;
}
