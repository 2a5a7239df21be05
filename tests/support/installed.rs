//! Finds files of the repository, and the third-party programs that `.ci/peers` installs.
//!
//! A test that uses such a program is marked `#[ignore = "needs …"]`, and fails if the program is missing.

use std::{
    path::{Path, PathBuf},
    process::Stdio,
};

use tokio::process::Command;

/// The virtual environment that `.ci/peers` makes, with the libraries that our scripts import.
pub const PYTHON: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/peers/python/bin/python3");

/// A file of the repository.
pub fn repository(path: &str) -> PathBuf {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("this crate is in tests/support");
    root.join(path)
}

/// An installed program or library, by its absolute path or its path in the repository. Panics if it is missing.
#[track_caller]
pub fn installed(path: &str) -> PathBuf {
    let file = repository(path);
    assert!(file.exists(), "{path} is missing: run .ci/peers");
    file
}

/// A command for a script of `tests/peers/openapi`, with the packages that it needs.
pub fn openapi_script(name: &str) -> Command {
    let mut node = Command::new("node");
    node.env("NODE_PATH", installed("target/peers/npm-openapi/node_modules"));
    node.arg(repository("tests/peers/openapi").join(name));
    node.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    node
}
