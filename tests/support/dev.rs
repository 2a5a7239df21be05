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
}

impl Dev {
    /// Starts it on free ports.
    pub async fn start() -> Self {
        let mut command = postrider(["dev", "--listen=127.0.0.1:0", "--inbox=127.0.0.1:0", "--web=127.0.0.1:0"]);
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
        let (console, inbox) = (address_of("console").await, address_of("inbox").await);
        Self { process, caller, console, inbox }
    }
}
