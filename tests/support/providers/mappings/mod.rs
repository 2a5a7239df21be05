//! Accounts with the mappings in `deploy/gateway`, set up as the comment of each mapping shows.

pub mod mailersend;
pub mod mailjet;
pub mod mandrill;

use postrider_config::{self as config, ProviderKind};
use serde_json::Value;

use super::{KEY, Way};
use crate::{documents::read, http_peer::Received, installed::repository, setup::Setup};

pub const NAMES: [&str; 3] = ["mailjet", "mandrill", "mailersend"];

/// The settings in the comment of a mapping.
fn shown_settings(mapping: &str) -> Vec<(String, Value)> {
    let text = read(format!("deploy/gateway/{mapping}.jq"));
    let settings = text.lines().filter_map(|line| line.strip_prefix("#   ")?.split_once(" = "));
    let parse = |value: &str| value.parse().or_else(|_| value.replace('_', "").parse()).unwrap();
    settings.map(|(key, value)| (key.to_owned(), parse(value))).collect()
}

/// Adds the next provider of the chain: an account with that mapping, whose API is at `base`. It gets no events.
pub fn add(setup: Setup, name: &str, mapping: &str, base: &str) -> Setup {
    let mut setup = setup.http(name, base);
    for (key, value) in shown_settings(mapping) {
        let text = value.as_str().unwrap_or_default();
        let (key, value): (&str, Value) = match key.as_str() {
            "url" => ("url", format!("{}/{}", base.trim_end_matches('/'), text.splitn(4, '/').last().unwrap()).into()),
            "mapping_file" => {
                let file = repository(&text.replace("/usr/share/postrider/mappings/", "deploy/gateway/"));
                ("mapping_file", file.to_str().into())
            }
            "events.secret_file" => continue,
            // A test that needs access tokens brings its own server.
            other if other.starts_with("oauth.") => continue,
            "token_file" | "password_file" => (key.trim_end_matches("_file"), KEY.into()),
            other => (other, value.clone()),
        };
        setup = setup.set(&format!("providers.{name}.{key}"), value);
    }
    setup
}

pub fn settings(mapping: &str, way: &Way) -> config::Provider {
    let file = tempfile::NamedTempFile::new().unwrap();
    add(Setup::new(), "account", mapping, &way.url).write("postgres://127.0.0.1/unused", file.path());
    let settings = config::load::<&str, &str>(Some(file.path()), []).unwrap_or_else(|errors| panic!("{errors}"));
    let mut provider = settings.providers.into_values().next().unwrap();
    let ProviderKind::Http(http) = &mut provider.kind else { panic!("{mapping} is not of kind http") };
    (http.timeout, http.connect_timeout, http.ca_file) = (way.timeout, way.connect_timeout, way.ca_file.clone());
    provider
}

/// The object with the fields of the email, in the JSON of any provider.
pub fn email_in(kind: &str, request: &Received) -> Value {
    match kind {
        "mailjet" => request.json()["Messages"][0].take(),
        "mandrill" => request.json()["message"].take(),
        _ => request.json(),
    }
}
