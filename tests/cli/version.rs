//! `postrider --version` and `postrider version`.

use std::{path::Path, process::Command};

use postrider_test_support::program::{postrider, run};

/// Whether git knows this commit. It need not be the last one: somebody may have committed since the build.
fn is_commit(hash: &str) -> bool {
    Command::new("git").args(["cat-file", "-t", hash]).output().is_ok_and(|output| output.stdout == b"commit\n")
}

#[tokio::test]
async fn the_version_is_followed_by_the_commit_of_the_checkout() {
    let output = run(postrider(["--version"])).await;
    let rest = output.expect_success().trim_end().strip_prefix(concat!("postrider ", env!("CARGO_PKG_VERSION")));
    let rest = rest.expect("the name and the number come first");
    let commit = rest.strip_prefix(" (").and_then(|rest| rest.strip_suffix(')'));
    if Path::new(".git").exists() && is_commit("HEAD") {
        assert!(commit.is_some_and(|commit| commit.len() == 12 && is_commit(commit)), "{output:?}");
    } else {
        assert!(commit.is_some() || rest.is_empty(), "{output:?}");
    }
}

#[tokio::test]
async fn the_command_prints_the_same_as_the_option() {
    let option = run(postrider(["--version"])).await;
    assert_eq!(run(postrider(["version"])).await.expect_success(), option.expect_success());
}
