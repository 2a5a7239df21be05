//! A minimal client for the `/readyz` of a process on this machine.
//!
//! It writes the HTTP request itself, so that a health check every few seconds costs next to nothing.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    time::Duration,
};

use postrider_primitives::boxed;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    time::timeout,
};

/// The timeout for the whole request. It is shorter than the usual health check timeout of a supervisor.
const TIMEOUT: Duration = Duration::from_secs(4);

const MAX_ANSWER_BYTES: u64 = 64 * 1024;

/// The answer of `/readyz`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadinessAnswer {
    pub is_ready: bool,
    /// The response body: "ready" or "not ready", then one reason on each line.
    pub text: String,
}

/// Asks the process that listens on the address `listens_on` whether it is ready.
#[boxed]
pub async fn ask_readiness(listens_on: SocketAddr) -> io::Result<ReadinessAnswer> {
    let answer = async {
        // Without IPv6, a process listens on all addresses of IPv4 instead.
        let ipv4 = listens_on.ip().is_unspecified().then(|| SocketAddr::from((Ipv4Addr::LOCALHOST, listens_on.port())));
        let addresses: Vec<SocketAddr> = [on_this_machine(listens_on)].into_iter().chain(ipv4).collect();
        let mut stream = TcpStream::connect(addresses.as_slice()).await?;
        // With HTTP/1.0 the server closes the connection after the response, so reading to the end is enough.
        stream.write_all(b"GET /readyz HTTP/1.0\r\nHost: localhost\r\n\r\n").await?;
        let mut answer = String::new();
        stream.take(MAX_ANSWER_BYTES).read_to_string(&mut answer).await?;
        Ok::<_, io::Error>(answer)
    };
    let answer = timeout(TIMEOUT, answer).await.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;
    parse_answer(&answer).ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "the answer is not from Postrider"))
}

/// Replaces a wildcard address with the loopback address.
pub fn on_this_machine(address: SocketAddr) -> SocketAddr {
    let ip = match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    SocketAddr::new(ip, address.port())
}

fn parse_answer(answer: &str) -> Option<ReadinessAnswer> {
    let (head, text) = answer.split_once("\r\n\r\n")?;
    let is_ready = match head.split(' ').nth(1)? {
        "200" => true,
        "503" => false,
        _ => return None,
    };
    Some(ReadinessAnswer { is_ready, text: text.to_owned() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wildcard_address_becomes_loopback() {
        for (listens_on, expected) in
            [("0.0.0.0:9464", "127.0.0.1:9464"), ("[::]:9464", "[::1]:9464"), ("192.0.2.1:9464", "192.0.2.1:9464")]
        {
            assert_eq!(listens_on.parse().map(on_this_machine), expected.parse());
        }
    }

    #[test]
    fn only_answers_of_postrider_are_accepted() {
        let parse = |answer| parse_answer(answer).map(|readiness| (readiness.is_ready, readiness.text));
        assert_eq!(parse("HTTP/1.0 200 OK\r\na: b\r\n\r\nready\n"), Some((true, "ready\n".to_owned())));
        assert_eq!(parse("HTTP/1.1 503 X\r\n\r\nnot ready\n"), Some((false, "not ready\n".to_owned())));
        assert_eq!(parse("HTTP/1.0 404 Not Found\r\n\r\n"), None);
        assert_eq!(parse("SSH-2.0"), None);
    }
}
