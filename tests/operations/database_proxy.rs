//! Databases that refuse logins or a setting, imitated by a proxy in front of a real one.

use std::{net::SocketAddr, time::Duration};

use postrider_config::{self as config, Pooling};
use postrider_store::{FaultKind, Store, StoreError};
use postrider_test_support::{
    caller::email_to, database_relay::DatabaseRelay, postgres::Database, problems::listed, process::Process,
    setup::Setup,
};
use secrecy::ExposeSecret;
use tokio::{
    io::{self, AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::watch,
    task::JoinSet,
};

#[derive(Clone, Copy, PartialEq)]
enum Behaviour {
    Relay,
    /// Answers each login with this SQLSTATE and message.
    RefuseLogins(&'static str, &'static str),
    /// Makes the value of `client_connection_check_interval` invalid, so that the server answers as on Windows.
    RefuseConnectionCheck,
}

const WAKING_UP: Behaviour = Behaviour::RefuseLogins("XX000", "Couldn't connect to compute node");
const ROTATED: Behaviour = Behaviour::RefuseLogins("28P01", "password authentication failed for user \"postgres\"");

struct Proxy {
    url: String,
    /// A change ends the open connections.
    behaviour: watch::Sender<Behaviour>,
    _relay: DatabaseRelay,
    _task: JoinSet<()>,
}

impl Proxy {
    async fn before(database: &Database, behaviour: Behaviour) -> Self {
        let relay = DatabaseRelay::before(database).await;
        let server = relay.address();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = relay.url().expose_secret().replace(&server.to_string(), &listener.local_addr().unwrap().to_string());
        let behaviour = watch::Sender::new(behaviour);
        let changes = behaviour.subscribe();
        let mut task = JoinSet::new();
        task.spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let mut changes = changes.clone();
                let behaviour = *changes.borrow_and_update();
                tokio::spawn(async move {
                    tokio::select! {
                        _ = serve(client, server, behaviour) => {}
                        _ = changes.changed() => {}
                    }
                });
            }
        });
        Self { url: format!("{url}?sslmode=disable"), behaviour, _relay: relay, _task: task }
    }

    async fn connect(&self, settings: &config::Database) -> Result<Store, StoreError> {
        Store::connect(settings, &self.url.as_str().into()).await
    }
}

async fn serve(mut client: TcpStream, server: SocketAddr, behaviour: Behaviour) -> io::Result<()> {
    client.set_nodelay(true)?;
    let startup = read_message(&mut client).await?;
    if let Behaviour::RefuseLogins(code, message) = behaviour {
        let fields = format!("SFATAL\0VFATAL\0C{code}\0M{message}\0\0");
        return client.write_all(&[b"E".to_vec(), with_length(fields.as_bytes())].concat()).await;
    }
    let mut server = TcpStream::connect(server).await?;
    server.set_nodelay(true)?;
    server.write_all(&with_length(&startup)).await?;
    let (mut from_client, mut to_client) = client.split();
    let (mut from_server, mut to_server) = server.split();
    let requests = async {
        while let Ok(kind) = from_client.read_u8().await {
            let mut body = read_message(&mut from_client).await?;
            if kind == b'Q' && behaviour == Behaviour::RefuseConnectionCheck {
                let sql = String::from_utf8(body).unwrap();
                body =
                    sql.replace("client_connection_check_interval = '", "client_connection_check_interval = '-").into();
            }
            to_server.write_all(&[vec![kind], with_length(&body)].concat()).await?;
        }
        Ok(())
    };
    tokio::select! {
        ended = requests => ended,
        ended = io::copy(&mut from_server, &mut to_client) => ended.map(drop),
    }
}

/// Reads a message of PostgreSQL's protocol, from its length on.
async fn read_message(stream: &mut (impl AsyncReadExt + Unpin)) -> io::Result<Vec<u8>> {
    let mut body = vec![0; stream.read_u32().await? as usize - 4];
    stream.read_exact(&mut body).await?;
    Ok(body)
}

fn with_length(body: &[u8]) -> Vec<u8> {
    [&u32::try_from(body.len() + 4).unwrap().to_be_bytes(), body].concat()
}

fn only_api() -> Setup {
    Setup::new().http("unused", "http://127.0.0.1:1/v1/emails").set("process.roles", vec!["api"])
}

#[tokio::test]
async fn an_internal_error_at_login_is_an_outage_that_a_call_outlasts() {
    let database = Database::new().await;
    let proxy = Proxy::before(&database, WAKING_UP).await;
    let error = proxy.connect(&database.settings).await.err().unwrap();
    assert!(matches!(error, StoreError::Unavailable(_)) && error.to_string().contains("XX000"), "{error}");
    assert_eq!(error.database_fault(), Some(FaultKind::Unreachable));

    proxy.behaviour.send_replace(ROTATED);
    assert!(matches!(proxy.connect(&database.settings).await, Err(StoreError::NotSetUp(_))));

    proxy.behaviour.send_replace(Behaviour::Relay);
    let settings = config::Database { acquire_timeout: Duration::from_secs(60), ..database.settings.clone() };
    let store = proxy.connect(&settings).await.unwrap();
    proxy.behaviour.send_replace(WAKING_UP);
    let wake_up = async {
        tokio::time::sleep(Duration::from_millis(500)).await;
        // Without a notification, so that no connection ends.
        proxy.behaviour.send_if_modified(|behaviour| {
            *behaviour = Behaviour::Relay;
            false
        });
    };
    let (answer, ()) = tokio::join!(store.outbox.block_reasons(), wake_up);
    answer.unwrap();
}

#[tokio::test]
async fn a_server_that_cannot_check_its_clients_connections_is_used() {
    let database = Database::new().await;
    let proxy = Proxy::before(&database, Behaviour::RefuseConnectionCheck).await;
    for pooling in [Pooling::Session, Pooling::Transaction] {
        let settings = config::Database { pooling: Some(pooling), ..database.settings.clone() };
        let store = proxy.connect(&settings).await.unwrap();
        store.database.migrate().await.unwrap();
        store.outbox.block_reasons().await.unwrap();
    }
}

#[tokio::test]
async fn a_rotated_password_is_reported_as_a_refused_login() {
    let database = Database::new().await;
    let proxy = Proxy::before(&database, Behaviour::Relay).await;
    let process = Process::start_at(&proxy.url, &only_api()).await;
    proxy.behaviour.send_replace(ROTATED);
    process.try_send(email_to("ada@example.net")).await.unwrap_err();
    let problem = listed(&process, "DATABASE_UNAVAILABLE", |problem| problem.summary.contains("refuses")).await;
    assert_eq!(problem.summary, "The database refuses our login");
    assert!(problem.next_step.contains("database.url"), "{problem:?}");
    process.kill().await;
}
