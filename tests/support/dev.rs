//! A running `postrider dev`.

use tokio::{
    io::{AsyncBufReadExt, BufReader},
    process::Child,
    time::timeout,
};

use super::{
    caller::{Caller, PATIENCE},
    program::postrider,
};

/// The process, with the addresses that it printed.
pub struct Dev {
    pub process: Child,
    pub caller: Caller,
    /// The link that signs in to the console.
    pub console: String,
    pub inbox: String,
    /// The address for SMTP.
    pub submission: std::net::SocketAddr,
}

impl Dev {
    /// Starts it on free ports.
    pub async fn start() -> Self {
        Self::start_with(&["--submission=127.0.0.1:0"]).await
    }

    /// With these options, and free ports for gRPC, the inbox and the console.
    pub async fn start_with(options: &[&str]) -> Self {
        let mut command = postrider(["dev", "--listen=127.0.0.1:0", "--inbox=127.0.0.1:0", "--web=127.0.0.1:0"]);
        command.args(options);
        let mut process = command.spawn().expect("the program starts");
        let mut lines = BufReader::new(process.stdout.as_mut().expect("its output")).lines();
        let mut address_of = async |name: &str| loop {
            let line = timeout(PATIENCE, lines.next_line()).await.expect("in time").unwrap().expect("it runs");
            let mut words = line.split_whitespace();
            if words.next() == Some(name) {
                break words.next().expect("an address").to_owned();
            }
        };
        let caller = Caller::at(format!("http://{}", address_of("gRPC").await));
        let submission = address_of("SMTP").await.parse().expect("an address");
        let (console, inbox) = (address_of("console").await, address_of("inbox").await);
        Self { process, caller, console, inbox, submission }
    }
}
