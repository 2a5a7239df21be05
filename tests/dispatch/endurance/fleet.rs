//! Four processes on one database, and the provider that they all use.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, PoisonError, RwLock},
    time::Duration,
};

use futures_util::future::join_all;
use postrider_test_support::{
    caller::{Caller, until},
    process::Process,
    setup::Setup,
    slow_provider::{Protocol, SlowProvider},
};
use sqlx::{AssertSqlSafe, PgPool, postgres::PgPoolOptions};
use tokio::time::sleep;

pub const PROCESSES: usize = 4;

/// The URLs of the database.
pub struct Access {
    /// The URL of each process.
    pub processes: [String; PROCESSES],
    /// The URL by which the test reads the results, once the disturbances are over.
    pub test: String,
}

impl Access {
    /// The same URL for all.
    pub fn by(url: &str) -> Self {
        Self { processes: std::array::from_fn(|_| url.to_owned()), test: url.to_owned() }
    }
}

pub struct Fleet {
    pub test_bed: Arc<TestBed>,
    pub members: Vec<FleetMember>,
}

/// What the processes share.
pub struct TestBed {
    pub provider: SlowProvider,
    protocol: Protocol,
    database_urls: [String; PROCESSES],
    sql: PgPool,
    setup: Setup,
    /// A client of the current process of each member.
    callers: RwLock<Vec<Caller>>,
    /// The names of the processes that were killed.
    killed: Mutex<BTreeSet<String>>,
}

/// One of the four: a process, and after its end the next.
pub struct FleetMember {
    test_bed: Arc<TestBed>,
    index: usize,
    /// How many processes it has had before.
    life: usize,
    process: Process,
}

impl Fleet {
    /// Starts the processes on a database that may be empty, with a provider of that protocol.
    pub async fn start(access: Access, protocol: Protocol) -> Self {
        let provider = SlowProvider::start(protocol).await;
        let setup = match protocol {
            Protocol::Http => Setup::new().http("provider", &format!("http://{}/", provider.address)),
            Protocol::Smtp => Setup::new().smtp("provider", provider.address),
        };
        // Short leases, so that messages of a killed process are soon reclaimed.
        let setup = setup
            // On a busy machine, a process that is alone with all the work would finish nothing in time if it started
            // everything at the same time.
            .set("dispatch.concurrency", 16)
            .set("dispatch.lease", "2s")
            .set("dispatch.lease_renewal", "500ms")
            // Each kill can cost a message one round. On a busy machine, ten kills in a row can hit the same message.
            .set("retry.max_rounds", 100)
            .set("database.acquire_timeout", "1s")
            // Connections that do not respond are soon closed.
            .set("database.statement_timeout", "3s");
        let test_bed = Arc::new(TestBed {
            provider,
            protocol,
            database_urls: access.processes,
            sql: PgPoolOptions::new().max_connections(PROCESSES as u32).connect_lazy(&access.test).expect("a URL"),
            setup,
            callers: RwLock::default(),
            killed: Mutex::default(),
        });
        let members = join_all((0..PROCESSES).map(|index| FleetMember::start(test_bed.clone(), index))).await;
        let callers = members.iter().map(|member| Caller::clone(&member.process)).collect();
        *test_bed.callers.write().unwrap_or_else(PoisonError::into_inner) = callers;
        Self { test_bed, members }
    }

    /// Stops all processes. None may have failed or panicked.
    pub async fn finish(self) {
        join_all(self.members.into_iter().map(FleetMember::finish)).await;
    }
}

impl TestBed {
    /// A client of one of the processes, which may just have been killed.
    pub fn any_caller(&self) -> Caller {
        let callers = self.callers.read().unwrap_or_else(PoisonError::into_inner);
        callers[rand::random_range(..callers.len())].clone()
    }

    /// Whether the service may assume that the provider recognizes a message by its key.
    pub fn knows_keys(&self) -> bool {
        matches!(self.protocol, Protocol::Http)
    }

    /// Whether the process of that name was killed.
    pub fn was_killed(&self, name: &str) -> bool {
        self.killed.lock().unwrap_or_else(PoisonError::into_inner).contains(name)
    }

    /// A text for each row.
    pub async fn select(&self, sql: &str) -> Vec<String> {
        sqlx::query_scalar(AssertSqlSafe(sql.to_owned())).fetch_all(&self.sql).await.expect("the statement is right")
    }
}

impl FleetMember {
    async fn start(test_bed: Arc<TestBed>, index: usize) -> Self {
        let process = start(&test_bed, index, 0).await;
        Self { test_bed, index, life: 0, process }
    }

    /// Waits until the provider has taken an email from the process, and not answered it yet.
    pub async fn is_waiting_for_an_answer(&self) {
        let name = name(self.index, self.life);
        self.test_bed.provider.takes_mail_of(|by| by == name).await;
    }

    /// Waits until the provider has taken an email from the process that it will never answer.
    pub async fn waits_for_ever(&self) {
        self.test_bed.provider.fall_silent_to(&name(self.index, self.life));
        self.is_waiting_for_an_answer().await;
    }

    /// The messages that the provider has taken from the process without answering.
    pub fn unanswered(&self) -> Vec<String> {
        let name = name(self.index, self.life);
        self.test_bed.provider.unanswered(|by| by == name)
    }

    /// Waits until other processes have reclaimed one of these messages.
    pub async fn loses_one_of(&self, messages: &[String]) {
        let messages = messages.join(",");
        let taken_over = format!(
            "select message_id::text from postrider.event where kind = 'TAKEOVER' and message_id = any('{{{messages}}}')"
        );
        until("it is taken over", || async { !self.test_bed.select(&taken_over).await.is_empty() }).await;
    }

    /// Kills the process. Returns the messages that the provider had taken from it without answering, and that were
    /// still in process in the database afterwards.
    pub async fn kill(self) -> (StoppedMember, Vec<String>) {
        let Self { test_bed, index, life, process } = self;
        process.kill().await;
        let name = name(index, life);
        // The dead process cannot receive an answer.
        let taken = test_bed.provider.unanswered(|by| by == name);
        test_bed.killed.lock().unwrap_or_else(PoisonError::into_inner).insert(name);
        let in_process = test_bed.select("select id::text from postrider.pending where status = 'IN_PROCESS'").await;
        let caught = taken.into_iter().filter(|id| in_process.contains(id)).collect();
        (StoppedMember { test_bed, index, life: life + 1 }, caught)
    }

    /// Suspends the process for that time, while it holds leases.
    pub async fn freeze(&self, time: Duration) {
        self.process.freeze();
        sleep(time).await;
        self.process.thaw();
    }

    async fn finish(self) {
        assert!(!self.process.log().contains("\"panicked\""), "{}", self.process.log());
        self.process.finish().await;
    }
}

/// A member without a process.
pub struct StoppedMember {
    test_bed: Arc<TestBed>,
    index: usize,
    life: usize,
}

impl StoppedMember {
    /// Starts the next process.
    pub async fn restart(self) -> FleetMember {
        let Self { test_bed, index, life } = self;
        let process = start(&test_bed, index, life).await;
        test_bed.callers.write().unwrap_or_else(PoisonError::into_inner)[index] = Caller::clone(&process);
        FleetMember { test_bed, index, life, process }
    }
}

/// The name by which the provider knows a process. It must not be in a setting that identifies the account, such as the
/// URL: a message under HOLD fails if a process with another account takes it over.
fn name(index: usize, life: usize) -> String {
    format!("process-{index}-{life}.example")
}

async fn start(test_bed: &TestBed, index: usize, life: usize) -> Process {
    let (setup, name) = (test_bed.setup.clone(), name(index, life));
    let setup = match test_bed.protocol {
        Protocol::Http => setup.set("providers.provider.token", name),
        Protocol::Smtp => setup.set("providers.provider.hello_name", name),
    };
    Process::start_at(&test_bed.database_urls[index], &setup).await
}
