//! Files for the secrets that settings in documents and deployments name.

use std::fs;

use postrider_config::{self as config, Settings};
use rcgen::{KeyPair, PKCS_ED25519};
use tempfile::TempDir;

use super::{
    certificates::{Pair, TestCa},
    documents::mapping_of_the_manual,
    installed::repository,
};

/// The folders of secrets, in the settings of the files and in the variables of the systemd unit.
const FOLDERS: [&str; 6] =
    ["/run/secrets/postrider/", "/run/secrets/tls/", "/run/secrets/", "/etc/postrider/tls/", "/etc/postrider/", "%d/"];

/// A folder with every secret that a deployment has.
pub struct Secrets(TempDir);

impl Default for Secrets {
    fn default() -> Self {
        Self::new()
    }
}

impl Secrets {
    pub fn new() -> Self {
        let secrets = Self(tempfile::tempdir().unwrap());
        let ca = TestCa::new();
        let Pair { certificate, key } = ca.issue("postrider.example");
        for (name, content) in [
            ("database-url", "postgres://postrider@localhost/of_the_secret"),
            ("backup-password", "secret"),
            ("bounce-secret", "whsec_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"),
            ("events-password", "sixteen-characters"),
            ("primary-key", "secret"),
            ("gateway-events-secret", "whsec_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"),
            ("gateway-token", "secret"),
            ("relay-password", "secret"),
            ("smtp-password", "secret"),
            ("webhook-secret", "whsec_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"),
            ("corp.jq", &mapping_of_the_manual()),
            ("ca.crt", &ca.pem()),
            ("dkim-shop.pem", &KeyPair::generate_for(&PKCS_ED25519).unwrap().serialize_pem()),
            ("tls.crt", &certificate),
            ("tls.key", &key),
        ] {
            secrets.add(name, content);
        }
        secrets
    }

    pub fn add(&self, name: &str, content: &str) {
        fs::write(self.0.path().join(name), content).unwrap();
    }

    /// A text in which the paths of secrets lead to this folder, and those of installed mappings to the repository.
    fn localized(&self, text: &str) -> String {
        let here = format!("{}/", self.0.path().display());
        let text = text.replace("/usr/share/postrider/mappings", repository("deploy/gateway").to_str().unwrap());
        FOLDERS.iter().fold(text, |text, folder| text.replace(folder, &here))
    }

    /// Loads settings like a process with that settings file and those variables.
    #[track_caller]
    pub fn load(&self, settings: &str, variables: &[(String, String)]) -> Settings {
        let file = self.0.path().join("postrider.toml");
        fs::write(&file, self.localized(settings)).unwrap();
        let variables = variables.iter().map(|(name, value)| (name.clone(), self.localized(value)));
        config::load(Some(&file), variables).unwrap_or_else(|errors| panic!("{errors}\n{settings}"))
    }
}
