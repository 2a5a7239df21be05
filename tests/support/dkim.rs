//! DKIM keys, and dkimpy to verify signatures with them.

use std::{collections::BTreeMap, path::PathBuf, process::Stdio};

use base64::{Engine, prelude::BASE64_STANDARD};
use postrider_config::Dkim;
use serde_json::json;
use tempfile::TempDir;
use tokio::process::Command;

use super::{
    installed::{PYTHON, repository},
    program::run_with_input,
};

/// Keys of both kinds for `shop.example`, and the records that publish them.
pub struct Keys {
    folder: TempDir,
    records: BTreeMap<String, String>,
}

impl Keys {
    pub async fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let mut keys = Self { folder, records: BTreeMap::new() };
        keys.make("rsa", "rsa", &["-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:2048"], 0).await;
        // The raw key is what follows the 12 bytes that name the algorithm (RFC 8410, section 4).
        keys.make("ed", "ed25519", &["-algorithm", "ED25519"], 12).await;
        keys
    }

    async fn make(&mut self, selector: &str, kind: &str, options: &[&str], skipped: usize) {
        let file = self.file(selector);
        openssl(&[&["genpkey", "-out", file.to_str().unwrap()], options].concat()).await;
        let public = openssl(&["pkey", "-in", file.to_str().unwrap(), "-pubout", "-outform", "DER"]).await;
        let public = BASE64_STANDARD.encode(&public[skipped..]);
        let name = format!("{selector}._domainkey.shop.example.");
        self.records.insert(name, format!("v=DKIM1; k={kind}; p={public}"));
    }

    pub fn file(&self, selector: &str) -> PathBuf {
        self.folder.path().join(format!("{selector}.pem"))
    }

    pub fn settings(&self) -> BTreeMap<String, Dkim> {
        let dkim =
            |selector: &str| Dkim { key_file: self.file(selector).into(), ..Dkim::new("shop.example", selector) };
        ["rsa", "ed"].into_iter().map(|selector| (selector.to_owned(), dkim(selector))).collect()
    }

    /// The selector of each signature of a message, and whether it is valid.
    pub async fn verify(&self, content: &[u8]) -> Vec<(String, bool)> {
        let mut python = Command::new(PYTHON);
        python.arg(repository("tests/support/verify_dkim.py")).env("PYTHONDONTWRITEBYTECODE", "1").kill_on_drop(true);
        python.stdout(Stdio::piped()).stderr(Stdio::piped());
        let input = json!({ "message": BASE64_STANDARD.encode(content), "records": self.records }).to_string();
        let said = run_with_input(python, input.as_bytes()).await;
        serde_json::from_str(said.expect_success()).unwrap()
    }
}

async fn openssl(arguments: &[&str]) -> Vec<u8> {
    let ended = Command::new("openssl").args(arguments).stdin(Stdio::null()).output().await.expect("openssl runs");
    assert!(ended.status.success(), "openssl {arguments:?}: {}", String::from_utf8_lossy(&ended.stderr));
    ended.stdout
}
