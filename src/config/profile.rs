//! Loads profiles for the CLI's client commands. A profile is a named set of settings for connecting to a Postrider
//! server. Profiles have their own file, and only the requested profile is validated.

use std::path::{Path, PathBuf};

use secrecy::SecretString;

use super::{
    SettingsErrors,
    reader::{RawValue, SettingsProblems, SettingsReader, Table, section, source},
};

section! {
    /// How to connect to a service, and as which client.
    #[derive(Clone, Debug)]
    pub struct Profile {
        /// The API key.
        api_key: Option<SecretString> => secret,
        /// The service's URL; `https://` for TLS.
        address: Option<String> => optional,
        /// The client id, for services without authentication.
        client_id: Option<String> => optional,
        /// The CA certificates to trust (PEM). They replace the default: the CAs that browsers trust.
        ca_file: Option<PathBuf> => optional,
        /// The name in the service's certificate, if it differs from the address.
        server_name: Option<String> => optional,
        /// The client certificate (PEM).
        certificate_file: Option<PathBuf> => optional,
        /// The private key of the client certificate (PEM).
        key_file: Option<PathBuf> => optional,
    }
}

impl Profile {
    /// Loads the profile `name`, or `None` if there is none. Paths are relative to the file's directory; `~/` is the
    /// home directory.
    ///
    /// # Errors
    ///
    /// The error lists all problems, and contains no secret.
    pub fn load(file: &Path, name: &str, home: Option<&Path>) -> Result<Option<Self>, SettingsErrors> {
        let mut problems = SettingsProblems::default();
        let mut tree = source::read_file(file, &mut problems);
        let profile = match tree.remove(name).map(|node| node.value) {
            Some(RawValue::Table(mut table)) => {
                locate_files(&mut table, file.parent().unwrap_or(Path::new(".")), home);
                Some(SettingsReader::read(format!("{name}."), table, Self::default(), &mut problems))
            }
            Some(_) => {
                problems.add(name, None, "expected a table");
                None
            }
            None => None,
        };
        if problems.is_empty() { Ok(profile) } else { Err(problems.into_errors(Some(file.to_owned()))) }
    }
}

/// Makes file paths independent of the working directory.
fn locate_files(table: &mut Table, folder: &Path, home: Option<&Path>) {
    for (_, node) in table.iter_mut().filter(|(key, _)| key.ends_with("_file")) {
        if let RawValue::Text(path) = &mut node.value
            && !path.is_empty()
        {
            let located = match (path.strip_prefix("~/"), home) {
                (Some(rest), Some(home)) => home.join(rest),
                _ => folder.join(&*path),
            };
            *path = located.to_string_lossy().into_owned();
        }
    }
}

#[cfg(test)]
mod tests {
    use secrecy::ExposeSecret;

    use super::*;

    fn load(text: &str, name: &str) -> Result<Option<Profile>, SettingsErrors> {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("profiles.toml");
        std::fs::write(&file, text).unwrap();
        std::fs::write(folder.path().join("key"), "s3cret\n").unwrap();
        Profile::load(&file, name, Some(Path::new("/home/ada")))
    }

    #[test]
    fn only_the_requested_profile_is_read() {
        let text = "[one]\naddress = \"https://a.example\"\napi_key_file = \"key\"\nca_file = \"~/ca.pem\"\n\
                    [two]\napi_key_file = \"missing\"\ncolour = 7\n";
        let one = load(text, "one").unwrap().unwrap();
        assert_eq!(one.address.as_deref(), Some("https://a.example"));
        assert_eq!(one.api_key.as_ref().unwrap().expose_secret(), "s3cret");
        assert_eq!(one.ca_file.as_deref(), Some(Path::new("/home/ada/ca.pem")));
        assert!(!format!("{one:?}").contains("s3cret"));
        assert!(load(text, "three").unwrap().is_none());
        let errors = load(text, "two").unwrap_err();
        assert_eq!(errors.lines().len(), 2, "{errors}");
    }

    #[test]
    fn no_error_quotes_a_secret() {
        for text in [
            "[a]\napi_key = 1234567",
            "[a]\napi_key = [\"1234567\"]",
            "[a]\napi_key = \"1234567",
            "[a]\napi_key = \"1234567\"\napi_key_file = \"key\"",
        ] {
            let errors = load(text, "a").unwrap_err();
            assert!(!errors.to_string().contains("1234567"), "{errors}");
        }
    }
}
