//! Certificates and private keys in PEM, as settings give them: as a file (`ca_file`) or as text (`ca`).

use std::{
    fmt, fs, io,
    path::{Path, PathBuf},
};

use super::{MASK, RawValue, Value};
use crate::text_file::decode_text;

/// The dashes before and after `BEGIN LABEL` and `END LABEL`.
const DASHES: &str = "-----";

/// Certificates or a private key. The text is never printed, since a certificate may come together with its key.
#[derive(Clone, PartialEq, Eq, PartialOrd)]
pub enum Pem {
    /// A file, which is read at each use.
    File(PathBuf),
    /// The PEM itself.
    Text(String),
}

impl Pem {
    /// Reads the file, or returns the text.
    pub fn bytes(&self) -> io::Result<Vec<u8>> {
        match self {
            Self::File(file) => read_pem(file),
            Self::Text(text) => Ok(restore_lines(text).into_bytes()),
        }
    }

    /// The name of the setting that gave this value. `file_setting` is the name that ends in `_file`.
    pub fn setting<'a>(&self, file_setting: &'a str) -> &'a str {
        match self {
            Self::File(_) => file_setting,
            Self::Text(_) => text_setting(file_setting),
        }
    }
}

/// An empty path, which stands for a required setting that is missing.
impl Default for Pem {
    fn default() -> Self {
        Self::File(PathBuf::new())
    }
}

impl<P: AsRef<Path>> From<P> for Pem {
    fn from(file: P) -> Self {
        Self::File(file.as_ref().to_owned())
    }
}

impl fmt::Debug for Pem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.show())
    }
}

/// The value of a setting that ends in `_file`.
impl Value for Pem {
    fn expected() -> String {
        PathBuf::expected()
    }

    fn read(raw: &RawValue) -> Option<Self> {
        PathBuf::read(raw).map(Self::File)
    }

    fn show(&self) -> String {
        match self {
            Self::File(file) => file.show(),
            Self::Text(_) => MASK.to_owned(),
        }
    }

    fn unredacted(&self) -> String {
        match self {
            Self::File(file) => file.show(),
            Self::Text(text) => text.clone(),
        }
    }

    fn file(&self) -> Option<&Path> {
        match self {
            Self::File(file) => Some(file),
            Self::Text(_) => None,
        }
    }

    /// It may be the secret that belongs in the file.
    fn show_wrong_type(_: &RawValue) -> Option<String> {
        None
    }
}

/// Reads a PEM file. Converts it to UTF-8 if an editor has saved it in another text encoding.
pub fn read_pem(file: &Path) -> io::Result<Vec<u8>> {
    let bytes = fs::read(file)?;
    Ok(decode_text(&bytes).map_or(bytes, String::into_bytes))
}

/// The name of the setting that takes the text, such as `ca` for `ca_file`.
pub(crate) fn text_setting(file_setting: &str) -> &str {
    file_setting.trim_suffix("_file")
}

/// Returns the PEM blocks of the text, with plain line breaks. On its way into an environment variable, PEM is often
/// quoted or indented, or its line breaks become spaces or the two characters `\n`.
pub(crate) fn restore_lines(text: &str) -> String {
    let text = text.replace("\\r", "\n").replace("\\n", "\n");
    let mut lines = Vec::new();
    let mut is_in_block = false;
    for part in text.split(DASHES) {
        if part.starts_with("BEGIN ") || part.starts_with("END ") {
            is_in_block = part.starts_with("BEGIN ");
            lines.push(format!("{DASHES}{part}{DASHES}\n"));
        } else if is_in_block {
            lines.extend(part.split_whitespace().map(|line| format!("{line}\n")));
        }
    }
    lines.concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pem_is_restored_from_the_forms_that_it_has_in_variables() {
        let pem = "-----BEGIN EC PRIVATE KEY-----\nAAnr\nEND=\n-----END EC PRIVATE KEY-----\n".repeat(2);
        for line_break in ["\n", "\r\n", "\\n", "\\r\\n", " ", "\n    "] {
            for quote in ["", "\"", "'"] {
                let given = format!("{quote}{}{quote}", pem.trim_end().replace('\n', line_break));
                assert_eq!(restore_lines(&given), pem, "{given}");
            }
        }
    }
}
