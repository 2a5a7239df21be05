//! The example in Rust.
//!
//! Its dependencies would take minutes to compile, so it reuses those of Postrider. They have more features than it asks
//! for: a feature that is missing in its manifest is not noticed here.

use std::{env, fs};

use postrider_test_support::documents::read;
use tokio::process::Command;

use super::{Example, KEY, Service, builds_and_sends_an_invoice, check, run_with};

const TARGET: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/..");

/// Follows each message whose ID is on its input, with one client of the example. Prints its result, or the error.
const KEEP_CALLING: &str = r#"
#[tokio::main]
async fn main() {
    let emails = connect().unwrap();
    for id in std::io::stdin().lines() {
        match follow(&emails, id.unwrap()).await {
            Ok(result) => println!("{}", result.as_str_name()),
            Err(error) => println!("{:?}", error.code()),
        }
    }
}
"#;

#[tokio::test]
#[ignore = "needs protoc"]
async fn the_rust_example_sends_one_email() {
    let example = compiled().await;
    let program = format!("{TARGET}/debug/examples/send-invoice");
    let send = || example.command(&[&program]);
    let service = Service::start().await;
    check(&service, send, example.command(&[&format!("{TARGET}/debug/examples/keep-calling")])).await;

    let refused = run_with(send(), &["4712", "nobody"], [&service.address, &service.ca_file, KEY]).await;
    assert_eq!(refused.out, "email.to[0].address: has no \"@\"\n", "{refused:?}");
    service.stop().await;
}

async fn compiled() -> Example {
    let example = Example::copy("rust").await;
    share_dependencies(&example);
    builds_and_sends_an_invoice(in_our_target(&mut example.readme())).await;

    let source = read("deploy/examples/rust/send_invoice.rs");
    let (functions, _) = source.split_once("#[tokio::main]").expect("main is last");
    fs::create_dir(example.folder.join("examples")).expect("a folder");
    fs::write(example.folder.join("examples/keep-calling.rs"), [functions, KEEP_CALLING].concat()).expect("a file");
    example.compile(in_our_target(&mut example.command(&["cargo", "build", "--example", "keep-calling"]))).await;
    example
}

/// Lets Cargo find the dependencies that it has compiled for Postrider.
fn in_our_target(command: &mut Command) -> &mut Command {
    command.env("CARGO_NET_OFFLINE", "true").env("CARGO_TARGET_DIR", TARGET);
    // These are set for a test. Build scripts watch them, and would run again.
    let is_of_this_package = |name: &str| {
        ["CARGO_PKG_", "CARGO_MANIFEST_", "OUT_DIR", "RUSTC_BOOTSTRAP"].iter().any(|p| name.starts_with(p))
    };
    for (name, _) in env::vars_os().filter(|(name, _)| name.to_str().is_some_and(is_of_this_package)) {
        command.env_remove(name);
    }
    command
}

/// Adds `tests/base` to the workspace of the example, so that Cargo selects the same versions, features and profile.
/// That crate itself is not compiled.
fn share_dependencies(example: &Example) {
    for file in ["Cargo.lock", "tests/base/Cargo.toml", "tests/base/features/Cargo.toml"] {
        example.add(file, file);
    }
    let manifest = example.folder.join("Cargo.toml");
    let is_shared = |table: &&str| ["workspace.", "profile.dev"].iter().any(|name| table.starts_with(name));
    let ours = format!("\n{}", read("Cargo.toml"));
    let shared: String = ours.split("\n[").filter(is_shared).flat_map(|table| ["\n[", table]).collect();
    let members = "members = [\"tests/base\"]\ndefault-members = [\".\", \"tests/base\"]\n";
    // Its last line is `[workspace]`.
    fs::write(&manifest, format!("{}{members}{shared}", read(&manifest))).expect("it is written");
}
