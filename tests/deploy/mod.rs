//! Checks the files of `deploy` against the program: settings, variables, commands and SQL statements.
//!
//! Docker, systemd and clusters are not run here. Alerts and dashboards are checked in `telemetry`.

mod hosting;
mod load_balancers;
mod mocks;
mod packages;
mod production;

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    os::unix::process::ExitStatusExt as _,
    path::{Path, PathBuf},
    time::Duration,
};

use clap::{Command, CommandFactory};
use postrider_cli::Cli;
use postrider_config::{KeyHash, Settings};
use postrider_test_support::{
    documents::{blocks, blocks_under, commands, files, is_understood, read},
    installed::installed,
    postgres::Database,
    secrets::Secrets,
};
use secrecy::ExposeSecret;
use tokio::signal::unix::{SignalKind, signal};

const COMPOSE: &str = "deploy/compose.yaml";
const PRODUCTION_COMPOSE: &str = "deploy/compose.production.yaml";
const RUNBOOK: &str = "deploy/runbook.md";

/// Every file that shows commands and variables.
fn documents() -> Vec<PathBuf> {
    let folders = ["deploy", "docs"].into_iter().flat_map(|folder| files(Path::new(folder)));
    folders.chain(["README.md".into()]).collect()
}

/// The variables that a file sets: `NAME: VALUE`, `NAME=VALUE`, or a name and a value in lines of their own.
fn variables(file: &str) -> Vec<(String, String)> {
    let text = read(file);
    let lines: Vec<&str> = text.lines().map(str::trim).filter(|line| !line.starts_with('#')).collect();
    let text = lines.join(" ").replace(" value: ", "=").replace(": ", "=");
    let words = text.split_whitespace().filter_map(|word| word[word.find("POSTRIDER_")?..].split_once('='));
    let variables: Vec<_> = words.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    assert!(!variables.is_empty(), "{file} sets no variable");
    variables
}

/// The settings in the Compose file.
fn compose_settings() -> String {
    let compose = read(COMPOSE);
    let (_, settings) = compose.split_once("\n  postrider:\n    content: |\n").expect("its settings");
    let lines = settings.lines().take_while(|line| line.is_empty() || line.starts_with("      "));
    lines.map(|line| line.trim_start().to_owned() + "\n").collect()
}

/// The default settings of the image.
fn image_settings() -> String {
    let dockerfile = read("deploy/Dockerfile");
    let (_, settings) = dockerfile.split_once("printf '").expect("its settings");
    settings.split('\'').next().unwrap().replace("\\n", "\n")
}

#[test]
fn the_settings_of_every_container_are_valid_and_match_its_ports() {
    let secrets = Secrets::new();
    let whole = [
        ("POSTRIDER_DATABASE__URL", "postgres://postrider@localhost/postrider"),
        ("POSTRIDER_PROVIDERS__RELAY__KIND", "smtp"),
        ("POSTRIDER_PROVIDERS__RELAY__HOST", "smtp.example.com"),
        ("POSTRIDER_CHAINS__DEFAULT", "relay"),
    ];
    for (settings, variables) in [
        (compose_settings(), variables(COMPOSE)),
        (read("deploy/kubernetes/production/postrider.toml"), Vec::new()),
        (image_settings(), whole.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec()),
    ] {
        let loaded = secrets.load(&settings, &variables);
        let ports = (loaded.server.listen.port(), loaded.web.listen.as_ref().map(SocketAddr::port));
        assert_eq!(ports, (50051, Some(9464)), "{settings}");
        assert_eq!(loaded.warnings(), Vec::<String>::new(), "{settings}");
    }
}

/// The ports on which a process listens, under the names that they have in Kubernetes.
fn ports(settings: &Settings) -> [(&'static str, u16); 4] {
    let addresses = [
        ("grpc", Some(settings.server.listen)),
        ("smtp", settings.submission.listen),
        ("events", settings.events.listen),
        ("web", settings.web.listen),
    ];
    addresses.map(|(name, address)| {
        let address = address.unwrap_or_else(|| panic!("nothing listens on the port {name}"));
        assert!(address.ip().is_unspecified(), "{address} cannot be reached from outside the container");
        (name, address.port())
    })
}

#[test]
fn every_port_of_the_cluster_is_declared_served_and_allowed() {
    let settings = Secrets::new().load(&read("deploy/kubernetes/production/postrider.toml"), &[]);
    let manifest = |name: &str| {
        let text = read(format!("deploy/kubernetes/{name}.yaml"));
        text.split_whitespace().collect::<Vec<_>>().join(" ") + " "
    };
    for (name, port) in ports(&settings) {
        assert!(manifest("base/deployment").contains(&format!("name: {name} containerPort: {port} ")), "{name}");
        assert!(manifest("base/service").contains(&format!("name: {name} port: {port} targetPort: {name} ")), "{name}");
        assert!(manifest("base/network-policy").contains(&format!("- port: {name} ")), "{name}");
    }
    assert!(manifest("production/kustomization").contains("- ingress.yaml "));
    assert!(manifest("production/ingress").contains("service: name: postrider port: name: events "));
    assert!(settings.providers["gateway"].events.is_some());
}

/// The pods of the old version still run while the scheduler chooses the nodes for the new ones.
#[test]
fn a_rollout_spreads_the_new_pods_regardless_of_the_old_ones() {
    let deployment = read("deploy/kubernetes/base/deployment.yaml");
    let (_, rest) = deployment.split_once("topologySpreadConstraints:\n").expect("a constraint");
    let constraint = Vec::from_iter(rest.lines().map_while(|line| line.strip_prefix("        ")).map(str::trim));
    assert!(constraint.contains(&"matchLabelKeys: [pod-template-hash]"), "{constraint:#?}");
}

#[test]
fn a_pod_has_time_to_stop_after_its_sleep() {
    let settings = Secrets::new().load(&read("deploy/kubernetes/production/postrider.toml"), &[]);
    let deployment = read("deploy/kubernetes/base/deployment.yaml");
    let words = deployment.split_whitespace().collect::<Vec<_>>().join(" ");
    let seconds_after = |field: &str| {
        let (_, rest) = words.split_once(field).expect(field);
        Duration::from_secs(rest.split(' ').next().unwrap().parse().unwrap())
    };
    let stop = 2 * settings.dispatch.drain_limit + settings.telemetry.flush_limit;
    assert!(seconds_after("preStop: sleep: seconds: ") + stop < seconds_after("terminationGracePeriodSeconds: "));
}

#[test]
fn the_documented_environment_is_valid_and_compose_publishes_its_ports_only_locally() {
    let documented = blocks_under("docs/hosting.md", "Containers", "ini").concat().replace("HASH", &"0".repeat(64));
    let documented = documented.lines().map(|line| line.split_once('=').expect("a variable"));
    let mut environment: BTreeMap<String, String> =
        documented.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let alone = Secrets::new().load(&image_settings(), &Vec::from_iter(environment.clone()));
    environment.extend(variables(PRODUCTION_COMPOSE));
    let composed = Secrets::new().load(&image_settings(), &Vec::from_iter(environment));
    assert_eq!(composed.warnings(), Vec::<String>::new());
    assert_eq!(ports(&alone), ports(&composed));

    let ports = ports(&composed).map(|(_, port)| port.to_string());
    assert!(read("deploy/Dockerfile").contains(&format!("\nEXPOSE {}\n", ports.join(" "))));
    let compose = read(PRODUCTION_COMPOSE);
    let published = compose.lines().skip_while(|line| line.trim() != "ports:").skip(1);
    let published: Vec<&str> = published.map_while(|line| line.split('"').nth(1)).collect();
    assert_eq!(published, ports.map(|port| format!("127.0.0.1:{port}:{port}")));
    assert_eq!(compose.matches("ports:").count(), 1);
}

#[test]
fn the_trial_image_runs_a_valid_command_and_exposes_its_ports() {
    let dockerfile = read("deploy/Dockerfile");
    let stage = dockerfile.split("\nFROM ").find(|stage| stage.contains(" AS dev\n")).expect("the stage");
    let (_, command) = stage.split_once("\nCMD ").expect("its command");
    let words: Vec<&str> = command.split(']').next().unwrap().split('"').skip(1).step_by(2).collect();
    is_understood(&words.join(" "));
    let ports: Vec<&str> = words.iter().filter_map(|word| word.strip_prefix("0.0.0.0:")).collect();
    assert!(stage.contains(&format!("\nEXPOSE {}\n", ports.join(" "))), "{ports:?}");
}

#[test]
fn a_build_without_a_target_makes_the_production_image() {
    let dockerfile = read("deploy/Dockerfile");
    let last_stage = dockerfile.lines().rfind(|line| line.starts_with("FROM "));
    assert_eq!(last_stage, Some("FROM ${PRODUCTION_BASE} AS production"));
}

#[test]
fn both_images_have_the_mappings() {
    let copy = "\nCOPY --from=build /build/deploy/gateway/*.jq /usr/share/postrider/mappings/\n";
    assert_eq!(read("deploy/Dockerfile").matches(copy).count(), 2);
    assert!(read("deploy/Dockerfile.dockerignore").contains("\n!deploy/gateway/*.jq\n"));
}

#[test]
fn both_images_have_the_licences() {
    let dockerfile = read("deploy/Dockerfile");
    assert!(dockerfile.contains("\nRUN deploy/packages/notices LICENSE-THIRD-PARTY\n"));
    assert_eq!(dockerfile.matches("\nCOPY --from=build /build/LICENSE-* /usr/share/doc/postrider/\n").count(), 2);
    for file in ["LICENSE-APACHE", "LICENSE-MIT", "deploy/packages/notices"] {
        assert!(read("deploy/Dockerfile.dockerignore").contains(&format!("\n!{file}\n")), "{file}");
    }
}

#[test]
fn commands_in_the_compose_file_use_the_key_of_their_client() {
    let variables = variables(COMPOSE);
    let settings = Secrets::new().load(&compose_settings(), &variables);
    let (_, key) = variables.iter().find(|(name, _)| name == "POSTRIDER_API_KEY").expect("the key");
    assert_eq!(settings.clients["local"].keys, [KeyHash::from_key(key.as_bytes())]);
}

#[test]
fn the_systemd_service_takes_its_database_from_the_secret() {
    let documented = blocks("docs/configuration.md", "toml");
    let settings = documented.iter().find(|block| block.contains("[database]\nurl = ")).expect("whole settings");
    let settings = Secrets::new().load(settings, &variables("deploy/systemd/postrider.service"));
    assert!(settings.database.url.unwrap().expose_secret().ends_with("/of_the_secret"));
}

#[test]
fn the_migration_in_a_cluster_needs_only_the_database_settings() {
    Secrets::new().load(&image_settings(), &variables("deploy/kubernetes/base/migrate.yaml"));
}

/// A namespace with a quota of memory refuses a pod that lacks either.
#[test]
fn every_container_of_the_cluster_has_a_request_and_a_limit_of_memory() {
    let mut containers = 0;
    for file in files(Path::new("deploy/kubernetes")) {
        let text = read(&file);
        let lines = Vec::from_iter(text.lines().map(str::trim).filter(|line| !line.starts_with('#')));
        for container in lines.join(" ").split(" image: ").skip(1) {
            containers += 1;
            for field in ["requests: memory: ", "limits: memory: "] {
                assert!(container.contains(field), "{} lacks `{field}`", file.display());
            }
        }
    }
    assert_eq!(containers, 2);
}

#[test]
fn pods_reach_the_keys_of_an_aws_role_and_nothing_else_without_tls() {
    let policy = read("deploy/kubernetes/base/network-policy.yaml");
    let rules: Vec<&str> = policy.split("\n    - ").filter(|rule| rule.contains("port: 80\n")).collect();
    let hosts: Vec<&str> =
        rules.iter().flat_map(|rule| rule.lines()).filter_map(|l| l.trim().strip_prefix("cidr: ")).collect();
    let expected = vec!["169.254.170.23/32", "fd00:ec2::23/128", "169.254.169.254/32", "fd00:ec2::254/128"];
    assert_eq!((rules.len(), hosts), (1, expected));
}

#[test]
fn the_program_is_built_on_the_debian_release_that_it_runs_on() {
    let dockerfile = read("deploy/Dockerfile");
    for base in ["/rust:${RUST}-slim-trixie\n", "/debian:trixie-slim\n", "/cc-debian13:nonroot\n"] {
        assert!(dockerfile.contains(base), "{base}");
    }
}

#[test]
fn images_and_packages_are_built_with_the_rust_of_the_tests() {
    let version_after = |file: &str, prefix: &str| {
        let text = read(file);
        text.split_once(prefix).expect(prefix).1.split(['-', '\n']).next().unwrap().to_owned()
    };
    let tested = version_after(".github/workflows/ci.yml", "library/rust:");
    assert_eq!(version_after("deploy/Dockerfile", "ARG RUST="), tested);
    for image in read(".github/workflows/release.yml").split("library/rust:").skip(1) {
        assert_eq!(image.split('-').next(), Some(tested.as_str()));
    }
    for workflow in ["ci", "release"] {
        assert_eq!(version_after(&format!(".github/workflows/{workflow}.yml"), "rustup default "), tested);
    }
}

/// SIGHUP ends a process that has no handler yet, and `Restart=on-failure` takes that for a clean exit.
#[test]
fn the_systemd_service_is_restarted_if_a_reload_ends_it() {
    let unit = read("deploy/systemd/postrider.service");
    let forced = unit.lines().find_map(|line| line.strip_prefix("RestartForceExitStatus="));
    assert_eq!(forced, Some("SIGHUP"));
}

/// A minimal Debian has no procps, and so no program `kill`.
#[tokio::test]
async fn the_systemd_service_is_reloaded_with_only_a_shell() {
    let unit = read("deploy/systemd/postrider.service");
    let reload = unit.lines().find_map(|line| line.strip_prefix("ExecReload=")).expect("a command");
    assert!(reload.starts_with("/bin/sh "), "{reload}");
    // Under `nohup`, children would inherit that the signal is ignored. With a handler here, they get the default.
    let _handler = signal(SignalKind::hangup()).unwrap();
    let mut service = std::process::Command::new("sleep").arg("60").spawn().unwrap();
    let mut shell = std::process::Command::new("/bin/sh");
    shell.args(["-c", reload]).env("PATH", "/nonexistent").env("MAINPID", service.id().to_string());
    let reloaded = shell.status().unwrap();
    let ended = service.wait().unwrap();
    assert!(reloaded.success());
    assert_eq!(ended.signal(), Some(rustix::process::Signal::HUP.as_raw()));
}

#[test]
#[ignore = "needs kubectl"]
fn the_folder_that_the_manual_says_to_copy_works_elsewhere() {
    let manual = read("docs/hosting.md");
    let (_, rest) = manual.split_once("Copy [the folder `").expect("the step");
    let name = rest.split('`').next().unwrap();
    let kubernetes = files(Path::new("deploy/kubernetes"));
    let original = kubernetes.iter().flat_map(|file| file.ancestors()).find(|path| path.ends_with(name)).expect(name);
    let folder = tempfile::tempdir().unwrap();
    assert!(std::process::Command::new("cp").arg("-r").arg(original).arg(folder.path()).status().unwrap().success());

    let copy = files(folder.path()).into_iter().find(|file| file.ends_with("production/kustomization.yaml")).unwrap();
    let mut kubectl = std::process::Command::new(installed("target/peers/conda/bin/kubectl"));
    let built = kubectl.arg("kustomize").arg(copy.parent().unwrap()).output().unwrap();
    assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
}

#[test]
#[ignore = "needs kubectl"]
fn the_migration_job_is_named_after_the_version_however_the_image_is_named() {
    let (usual, digest) = ("registry.example.com/postrider", format!("sha256:{}", "0".repeat(64)));
    let (version, with_port) = (env!("CARGO_PKG_VERSION"), "registry.example.com:5000/postrider");
    for (new_name, image) in [
        (usual.to_owned(), format!("{usual}:{version}")),
        (format!("{usual}\n    digest: {digest}"), format!("{usual}:{version}@{digest}")),
        (with_port.to_owned(), format!("{with_port}:{version}")),
    ] {
        let folder = tempfile::tempdir().unwrap();
        for file in files(Path::new("deploy/kubernetes")) {
            let copy = folder.path().join(&file);
            std::fs::create_dir_all(copy.parent().unwrap()).unwrap();
            std::fs::write(copy, read(&file).replace(usual, &new_name)).unwrap();
        }
        let mut kubectl = std::process::Command::new(installed("target/peers/conda/bin/kubectl"));
        let built = kubectl.arg("kustomize").arg(folder.path().join("deploy/kubernetes/production")).output().unwrap();
        let (manifests, errors) = (String::from_utf8_lossy(&built.stdout), String::from_utf8_lossy(&built.stderr));
        assert!(manifests.contains(&format!("\n  name: postrider-migrate-{version}\n")), "{manifests}{errors}");
        assert_eq!(manifests.matches(&format!(" image: {image}\n")).count(), 2, "{manifests}");
    }
}

#[test]
#[ignore = "needs kubectl"]
fn the_prometheus_operator_gives_the_processes_the_job_that_the_alerts_select() {
    let folder = tempfile::tempdir().unwrap();
    for file in files(Path::new("deploy/kubernetes")) {
        let copy = folder.path().join(&file);
        std::fs::create_dir_all(copy.parent().unwrap()).unwrap();
        let text = read(&file).replace("#components:", "components:").replace("#  - monitoring", "  - monitoring");
        std::fs::write(copy, text).unwrap();
    }
    let mut kubectl = std::process::Command::new(installed("target/peers/conda/bin/kubectl"));
    let built = kubectl.arg("kustomize").arg(folder.path().join("deploy/kubernetes/production")).output().unwrap();
    assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
    let manifests = String::from_utf8_lossy(&built.stdout);
    let manifest = |kind: &str| {
        let line = format!("\nkind: {kind}\n");
        manifests.split("\n---\n").find(|manifest| manifest.contains(&line)).expect(kind)
    };
    let value = |text: &str, key: &str| {
        text.lines().find_map(|line| line.trim().strip_prefix(key)?.strip_prefix(": ")).expect(key).to_owned()
    };
    let monitor = manifest("PodMonitor");
    let (_, pod) = manifest("Deployment").split_once("\n  template:\n").unwrap();

    let (_, selector) = monitor.split_once("matchLabels:\n").unwrap();
    assert!(selector.lines().all(|label| pod.contains(label.trim())), "{selector}");
    assert!(pod.contains(&format!("containerPort: 9464\n          name: {}\n", value(monitor, "port"))), "{pod}");
    // The operator takes the job from the label of the pod that `jobLabel` names.
    let job = value(pod, &value(monitor, "jobLabel"));
    assert!(read("deploy/prometheus/alerts.yml").contains(&format!(r#"absent(up{{job="{job}"}} == 1)"#)), "{job}");
}

#[test]
fn every_variable_is_a_setting_or_is_read_by_a_command() {
    fn heeded(command: &Command) -> BTreeSet<String> {
        let own = command.get_arguments().filter_map(|argument| Some(argument.get_env()?.to_str()?.to_owned()));
        own.chain(command.get_subcommands().flat_map(heeded)).collect()
    }
    let mut heeded = heeded(&Cli::command());
    // This one holds a whole section of the settings as inline TOML.
    heeded.insert("POSTRIDER_ROUTES".to_owned());
    let mut tried = 0;
    for file in documents() {
        let text = read(&file);
        let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        // The path of a setting has two underscores between its levels; the prefix stands for all of them.
        let is_no_setting =
            |word: &&str| word.starts_with("POSTRIDER_") && !word.contains("__") && !word.ends_with('_');
        for variable in words.filter(is_no_setting) {
            tried += 1;
            assert!(heeded.contains(variable), "{}: nothing reads {variable}", file.display());
        }
    }
    assert!(tried > 5);
}

#[test]
#[ignore = "slow"]
fn every_documented_command_is_valid() {
    let found: Vec<(PathBuf, Vec<String>)> =
        documents().into_iter().map(|file| (file.clone(), commands(&file))).collect();
    for (file, min) in
        [("docs/production.md", 12), ("docs/operations.md", 25), (RUNBOOK, 30), (COMPOSE, 1), ("docs/upgrade.md", 3)]
    {
        let (_, commands) = found.iter().find(|(found, _)| found == Path::new(file)).expect("the file");
        assert!(commands.len() >= min, "{file}: {commands:#?}");
    }
    let distinct = BTreeSet::from_iter(found.iter().flat_map(|(_, commands)| commands));
    distinct.into_iter().for_each(|command| is_understood(command));
}

#[tokio::test]
async fn every_statement_of_the_runbook_runs_and_is_read_only() {
    let database = Database::new().await;
    for statement in blocks(RUNBOOK, "sql") {
        database.execute(&format!("begin read only;\n{statement}\ncommit;")).await;
    }
}
