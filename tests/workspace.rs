//! Checks the manifests of the workspace, and which modules may use which.

use std::{collections::BTreeSet, fs, path::PathBuf, process::Command};

/// Runs `cargo tree`, and returns each package with its features.
fn tree(arguments: &[&str]) -> BTreeSet<String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["tree", "--frozen", "--color=never", "--prefix=none", "--format={p} {f}"]).args(arguments);
    let output = cargo.output().expect("Cargo starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).unwrap();
    text.lines().filter(|line| !line.is_empty()).map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
fn the_tests_of_one_crate_reuse_the_dependencies_of_all_tests() {
    let of_base = tree(&["--package=postrider-test-base"]);
    let of_all = tree(&[]);
    let missing: Vec<_> = of_all.difference(&of_base).filter(|package| !package.starts_with("postrider")).collect();
    assert!(missing.is_empty(), "tests/base/features lacks a dependency or a feature: {missing:#?}");

    let folders = fs::read_dir("src").unwrap().map(|entry| entry.unwrap().path()).filter(|path| path.is_dir());
    for folder in folders {
        let manifest = fs::read_to_string(folder.join("Cargo.toml")).unwrap();
        let has_tests = !manifest.contains("\ntest = false");
        assert!(!has_tests || manifest.contains("postrider-test-base"), "{} needs tests/base", folder.display());
    }
}

#[test]
fn macros_share_the_costly_dependencies_with_the_program() {
    let packages = tree(&[]);
    for name in ["prost-reflect ", "ring ", "rustls ", "sqlx-core ", "sqlx-postgres ", "tokio "] {
        let builds = Vec::from_iter(packages.iter().filter(|package| package.starts_with(name)));
        assert_eq!(builds.len(), 1, "tests/base/features lacks a feature: {builds:#?}");
    }
}

#[test]
fn a_plain_build_has_only_the_features_of_the_program() {
    assert_eq!(tree(&["--edges=no-dev"]), tree(&["--edges=no-dev", "--package=postrider"]));
}

#[test]
fn the_problems_and_what_they_read_do_not_use_the_operator() {
    let modules = ["problems", "providers", "queues.rs", "routes.rs"];
    let mut paths = Vec::from(modules.map(|module| PathBuf::from("src/operations").join(module)));
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            paths.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
            continue;
        }
        let text = fs::read_to_string(&path).unwrap();
        assert!(!text.contains("operator::") && !text.contains("::operator"), "{} uses it", path.display());
    }
}
