//! The archive and the Debian package, built from the program under test. Neither is installed here.

use std::{path::Path, process::Stdio};

use postrider_test_support::{
    documents::{files, read},
    installed::{installed, repository},
    program::run,
};
use tokio::process::Command;

/// Replaces the output of `deploy/packages/notices`, which compiles a tool and checks its own result.
const NOTICES: &str = "The notices of the crates.\n";

async fn shell(folder: &Path, commands: &str) -> String {
    let mut shell = Command::new("bash");
    shell.args(["-euc", commands]).current_dir(folder).stdout(Stdio::piped()).stderr(Stdio::piped());
    shell.env("PROGRAM", env!("CARGO_BIN_EXE_postrider")).env("BUILD", repository("deploy/packages/build"));
    run(shell).await.expect_success().to_owned()
}

/// Checks the files that are installed under `prefix`, and were unpacked into `folder`.
async fn assert_complete(folder: &Path, prefix: &str) {
    let version = shell(folder, "bin/postrider --version").await;
    assert!(version.starts_with(concat!("postrider ", env!("CARGO_PKG_VERSION"))), "{version}");

    let unit = read(folder.join("lib/systemd/system/postrider.service"));
    assert!(unit.contains(&format!("\nExecStart={prefix}/bin/postrider serve --migrate\n")), "{unit}");
    assert!(unit.contains("\nDynamicUser=yes\n") && unit.contains("\n[Unit]\n"), "{unit}");
    assert!(!unit.contains("database-url") && !unit.contains("cargo install"), "{unit}");

    for file in files(Path::new("proto/postrider/v1")) {
        assert_eq!(read(folder.join("include").join(file.strip_prefix("proto").unwrap())), read(&file));
    }
    for name in ["mailjet", "mandrill", "mailersend", "smtp2go", "azure", "cloudflare"] {
        let file = format!("share/postrider/mappings/{name}.jq");
        let mapping = read(folder.join(&file));
        assert!(mapping.contains(&format!("mapping_file = \"{prefix}/{file}\"")), "{mapping}");
        assert_eq!(mapping.replace(prefix, "/usr"), read(format!("deploy/gateway/{name}.jq")));
    }
    let completed = "source share/bash-completion/completions/postrider; COMP_WORDS=(postrider che); COMP_CWORD=1
                     _postrider postrider che postrider; echo ${COMPREPLY[@]}";
    assert_eq!(shell(folder, completed).await, "check-config\n");
    for file in ["docs/production.md", "deploy/postrider.toml", "deploy/prometheus/alerts.yml", "LICENSE-MIT"] {
        assert_eq!(read(folder.join("share/doc/postrider").join(file)), read(file));
    }
    assert_eq!(read(folder.join("share/doc/postrider/LICENSE-THIRD-PARTY")), NOTICES);
}

#[tokio::test]
#[ignore = "needs dpkg-dev"]
async fn both_packages_are_complete_and_match_their_checksums() {
    let work = tempfile::tempdir().unwrap();
    let work = work.path();
    std::fs::write(work.join("notices"), NOTICES).unwrap();
    // Compressing a debug build well would take most of the time.
    let build =
        r#"strip -o program "$PROGRAM" && GZIP=-1 DPKG_DEB_COMPRESSOR_LEVEL=1 "$BUILD" program notices 'the packages'"#;
    shell(work, build).await;
    let checked = shell(work, "cd 'the packages' && sha256sum --check SHA256SUMS").await;
    assert_eq!(checked.matches(": OK\n").count(), 2, "{checked}");

    shell(work, "mkdir archive && tar --extract --strip-components=1 -C archive --file the*/*.tar.gz").await;
    assert_complete(&work.join("archive"), "/usr/local").await;

    shell(work, "dpkg-deb --raw-extract the*/*.deb debian && cd debian && md5sum --check DEBIAN/md5sums").await;
    assert_complete(&work.join("debian/usr"), "/usr").await;
    assert_eq!(read(work.join("debian/etc/postrider/postrider.toml")), read("deploy/postrider.toml"));
    assert_eq!(read(work.join("debian/DEBIAN/conffiles")), "/etc/postrider/postrider.toml\n");
    assert!(read(work.join("debian/usr/share/doc/postrider/copyright")).ends_with(NOTICES));
    let depends = shell(work, "dpkg-deb --field the*/*.deb Depends").await;
    assert!(depends.starts_with("libc6 (>= "), "{depends}");
}

/// Replaces the commands with which `postinst` reads or changes the machine.
const STAND_INS: &str = r#"
    getent() { echo postrider:x; }
    systemctl() { case $1 in cat) cat unit ;; is-active) $is_running ;; esac; }
    runuser() { echo "$*"; $migrates; }
    deb-systemd-invoke() { echo "$*"; }
    is_running=true migrates=true
    set -- configure 0.9.0
"#;

#[tokio::test]
async fn an_upgrade_migrates_before_it_stops_the_running_process() {
    let work = tempfile::tempdir().unwrap();
    let postinst = read("deploy/packages/debian/postinst").replace("/run/systemd/system", ".");
    let unit = read("deploy/systemd/postrider.service").replace("/usr/local/", "/usr/");
    let unit: Vec<&str> = unit.lines().filter(|line| !line.contains("database-url")).collect();
    let migration = "-u postrider -- env -i /usr/bin/postrider migrate --config /etc/postrider/postrider.toml";
    let restart = "try-restart postrider.service";
    for (change, expected) in [
        ("", vec![migration, restart]),
        ("echo SupplementaryGroups=ssl-cert >> unit", vec![migration, restart]),
        ("migrates=false", vec![migration]),
        ("is_running=false", vec![restart]),
        ("echo Environment=POSTRIDER_DATABASE__URL_FILE=%d/url >> unit", vec![restart]),
        ("echo EnvironmentFile=/etc/default/postrider >> unit", vec![restart]),
        ("echo User=mail >> unit", vec![restart]),
    ] {
        std::fs::write(work.path().join("unit"), unit.join("\n") + "\n").unwrap();
        let commands = shell(work.path(), &format!("{STAND_INS}\n{change}\n{postinst}")).await;
        assert_eq!(commands.lines().collect::<Vec<_>>(), expected, "{change}");
    }
}

#[test]
fn a_failed_platform_or_image_does_not_block_the_release() {
    let workflow = read(".github/workflows/release.yml");
    let jobs: Vec<&str> = workflow.split_once("\njobs:\n").expect("its jobs").1.split("\n\n").collect();
    for job in &jobs {
        assert!(job.contains("timeout-minutes:"), "{job}");
        assert_eq!(job.contains("matrix:"), job.contains("fail-fast: false"), "{job}");
        assert_eq!(job.contains("needs:"), job.contains("if: ${{ !cancelled() && "), "{job}");
    }
    let release = jobs.iter().find(|job| job.starts_with("  release:")).expect("the job that publishes");
    assert!(release.contains("!cancelled() && needs.tests.result == 'success' }}"), "{release}");
    assert!(!release.contains("images") && !release.contains("docker"), "{release}");
}

#[tokio::test]
#[ignore = "needs actionlint"]
async fn every_workflow_passes_actionlint() {
    let actionlint = installed("target/peers/conda/bin/actionlint");
    shell(&repository("."), &format!("{actionlint:?} .github/workflows/*")).await;
}
