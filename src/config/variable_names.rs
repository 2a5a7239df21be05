//! Warns of environment variables that are ignored because they have one underscore between levels instead of two.
//!
//! For a setting that exists, such a variable is an error. This module finds those that would add a client, a provider
//! or another entry whose name the user chooses.

use std::{collections::BTreeSet, env};

use super::{
    Client, Dkim, IntakeSource, Provider, ProviderKind, Route, Settings, providers::kinds::Kind,
    reader::section::entries,
};

/// The patterns for a chain, and for settings whose key is misspelled too.
const GENERAL_PATTERNS: [&str; 4] = ["CHAINS__*", "CLIENTS__*__*", "INTAKE__*__*", "PROVIDERS__*__*"];

pub(super) fn warnings() -> Vec<String> {
    let patterns = patterns();
    let mut warnings = Vec::new();
    for (name, value) in env::vars_os() {
        let Some(name) = name.to_str().and_then(|name| name.strip_prefix("POSTRIDER_")) else { continue };
        if name.contains("__") || value.is_empty() || is_from_kubernetes(name, &value.to_string_lossy()) {
            continue;
        }
        if let Some(intended) = patterns.iter().find_map(|pattern| with_levels(name, pattern)) {
            warnings.push(format!("POSTRIDER_{name}: is ignored, did you mean POSTRIDER_{intended}?"));
        }
    }
    warnings.sort();
    warnings
}

/// The default settings, with one entry in each table whose keys the user chooses. There is a provider of each kind,
/// named after its kind. The client, the source and the DKIM entry are called `name`.
pub(super) fn with_every_table(name: &str) -> Settings {
    let mut settings = Settings { routes: vec![Route::default()], ..Settings::default() };
    settings.clients.insert(name.to_owned(), Client::default());
    settings.intake.insert(name.to_owned(), IntakeSource::default());
    for kind in Kind::all() {
        let mut blank = kind.blank();
        match &mut blank {
            // An HTTP provider without a URL would count as a provider whose kind is not known yet.
            ProviderKind::Http(http) => http.url = "EXAMPLE".to_owned(),
            ProviderKind::Smtp(smtp) => smtp.dkim = [(name.to_owned(), Dkim::default())].into(),
            ProviderKind::Api(_) => {}
        }
        settings.providers.insert(kind.name().to_owned(), Provider::new(blank));
    }
    settings
}

/// The names of the variables without their prefix, the most specific first. `*` stands for a name that the user
/// chooses.
fn patterns() -> Vec<String> {
    let mut patterns = BTreeSet::from(GENERAL_PATTERNS.map(str::to_owned));
    for entry in entries(with_every_table("*")) {
        let mut levels: Vec<&str> = entry.table.split('.').chain([entry.key.as_str()]).collect();
        if levels[0] == "providers" {
            levels[1] = "*";
        }
        patterns.insert(levels.join("__").to_uppercase());
    }
    let mut patterns = Vec::from_iter(patterns);
    patterns.sort_by_key(|pattern| std::cmp::Reverse(pattern.len()));
    patterns
}

/// The name with two underscores between its levels, if it matches the pattern.
fn with_levels(name: &str, pattern: &str) -> Option<String> {
    let Some((before, after)) = pattern.split_once('*') else {
        return (name == pattern.replace("__", "_")).then(|| pattern.to_owned());
    };
    let rest = name.strip_prefix(&before.replace("__", "_"))?;
    (1..=rest.len()).find_map(|end| {
        let (chosen, rest) = rest.split_at_checked(end)?;
        Some(format!("{before}{chosen}{}", with_levels(rest, after)?))
    })
}

/// Whether Kubernetes sets such a variable for a service: `NAME_SERVICE_HOST`, `NAME_SERVICE_PORT…`,
/// `NAME_PORT=tcp://…` or `NAME_PORT_80_TCP…`.
fn is_from_kubernetes(name: &str, value: &str) -> bool {
    let has_port_number = name.split("_PORT_").skip(1).any(|rest| rest.starts_with(|c: char| c.is_ascii_digit()));
    let is_address = ["tcp://", "udp://", "sctp://"].iter().any(|scheme| value.starts_with(scheme));
    name.ends_with("_SERVICE_HOST") || name.contains("_SERVICE_PORT") || has_port_number || is_address
}
