//! Ports for programs that must be told where to listen, and ports where nothing listens.

use std::net::SocketAddr;

use tokio::net::TcpSocket;

/// A port of loopback that the system gives to nobody else. A server that sets `SO_REUSEADDR` can listen on it. While
/// none does, connections are refused. Keep it until the server listens, or for as long as the server may restart.
pub struct ReservedPort {
    pub address: SocketAddr,
    _socket: TcpSocket,
}

impl ReservedPort {
    pub fn any() -> Self {
        let socket = bind(SocketAddr::from(([127, 0, 0, 1], 0)));
        Self { address: socket.local_addr().expect("an address"), _socket: socket }
    }

    pub fn number(&self) -> u16 {
        self.address.port()
    }

    /// Another socket at this port, on which the test itself can listen.
    pub fn socket(&self) -> TcpSocket {
        bind(self.address)
    }
}

fn bind(address: SocketAddr) -> TcpSocket {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.set_reuseaddr(true).expect("the option exists");
    socket.bind(address).expect("a free port");
    socket
}
