//! A relay from a port to a Unix socket. It can refuse connections. Its connections can stop passing data without being
//! closed, like those through a firewall that dropped them, or to a host that failed.

use std::{
    collections::BTreeSet,
    io,
    net::{Shutdown, SocketAddr},
    os::fd::{AsFd as _, OwnedFd},
    path::PathBuf,
};

use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    net::{TcpListener, TcpStream, UnixStream},
    sync::watch,
    task::{AbortHandle, JoinSet},
};

use super::{clock::TestClock, port::ReservedPort};

/// A relay on a port of its own. It ends, and its connections with it, when it is dropped.
pub struct SocketRelay {
    port: ReservedPort,
    socket: PathBuf,
    state: watch::Sender<State>,
    /// The task that serves, and a copy of its listener.
    serving: Option<(AbortHandle, OwnedFd)>,
}

#[derive(Default)]
struct State {
    /// Connections before this one are blocked.
    frozen_before: u64,
    connections: u64,
    /// The connections on which the server has received data and has not answered yet.
    unanswered: BTreeSet<u64>,
}

impl SocketRelay {
    /// Starts a relay to that socket.
    pub fn to(socket: PathBuf) -> Self {
        let mut relay = Self { port: ReservedPort::any(), socket, state: watch::Sender::default(), serving: None };
        relay.open();
        relay
    }

    pub fn address(&self) -> SocketAddr {
        self.port.address
    }

    /// A clock that is slow while the server works on a request, so that only a blocked connection times out.
    pub fn clock(&self) -> TestClock {
        let state = self.state.subscribe();
        TestClock::slow_while(move || !state.borrow().unanswered.is_empty())
    }

    /// Blocks the present connections, in both directions. Later ones work.
    pub fn freeze_connections(&self) {
        self.state.send_modify(|state| state.frozen_before = state.connections);
    }

    /// Blocks all connections, in both directions, including later ones.
    pub fn freeze_all(&self) {
        self.state.send_modify(|state| state.frozen_before = u64::MAX);
    }

    /// Unblocks all connections, and passes on what was held back.
    pub fn thaw(&self) {
        self.state.send_modify(|state| state.frozen_before = 0);
    }

    /// Closes its connections, and refuses further ones until [`SocketRelay::open`].
    pub fn close(&mut self) {
        if let Some((task, listener)) = self.serving.take() {
            task.abort();
            // Otherwise the port stays open until the last copy is dropped, which a child process may have.
            drop(std::net::TcpStream::from(listener).shutdown(Shutdown::Both));
        }
    }

    /// Accepts connections.
    pub fn open(&mut self) {
        if self.serving.is_none() {
            let listener = self.port.socket().listen(1024).expect("the port is reserved");
            let copy = listener.as_fd().try_clone_to_owned().expect("a copy");
            let task = tokio::spawn(serve(listener, self.socket.clone(), self.state.clone()));
            self.serving = Some((task.abort_handle(), copy));
        }
    }
}

impl Drop for SocketRelay {
    fn drop(&mut self) {
        self.close();
    }
}

async fn serve(listener: TcpListener, socket: PathBuf, state: watch::Sender<State>) {
    let mut connections = JoinSet::new();
    while let Ok((client, _)) = listener.accept().await {
        let index = state.borrow().connections;
        state.send_modify(|state| state.connections += 1);
        let socket = socket.clone();
        let passage = Passage { index, state: state.clone() };
        connections.spawn(async move {
            // Either side may disconnect at any time.
            drop(connect(client, socket, &passage).await);
            passage.end_request();
        });
    }
}

async fn connect(client: TcpStream, socket: PathBuf, passage: &Passage) -> io::Result<()> {
    passage.is_open().await;
    client.set_nodelay(true)?;
    let ((from_client, to_client), (from_server, to_server)) =
        (client.into_split(), UnixStream::connect(socket).await?.into_split());
    let requests = pass(from_client, to_server, Direction::ToServer, passage);
    let answers = pass(from_server, to_client, Direction::ToClient, passage);
    tokio::try_join!(requests, answers)?;
    Ok(())
}

#[derive(Clone, Copy, PartialEq)]
enum Direction {
    ToServer,
    ToClient,
}

async fn pass(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    direction: Direction,
    passage: &Passage,
) -> io::Result<()> {
    let mut buffer = vec![0; 64 * 1024];
    loop {
        let read = from.read(&mut buffer).await;
        if direction == Direction::ToClient {
            passage.end_request();
        }
        passage.is_open().await;
        match read? {
            0 => return to.shutdown().await,
            read => to.write_all(&buffer[..read]).await?,
        }
        if direction == Direction::ToServer {
            passage.begin_request();
        }
    }
}

/// Whether one connection passes data, and whether it waits for the server.
struct Passage {
    index: u64,
    state: watch::Sender<State>,
}

impl Passage {
    fn begin_request(&self) {
        self.state.send_modify(|state| {
            state.unanswered.insert(self.index);
        });
    }

    fn end_request(&self) {
        self.state.send_if_modified(|state| state.unanswered.remove(&self.index));
    }

    async fn is_open(&self) {
        let index = self.index;
        let mut changes = self.state.subscribe();
        changes.wait_for(|state| index >= state.frozen_before).await.expect("the passage has a sender");
    }
}
