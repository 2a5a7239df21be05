//! `postrider proto`: writes the public gRPC contract that this program was built from.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use clap::Args;

use super::{CommandError, ExitStatus, output};

/// The path under which the proto files import each other.
const PACKAGE: &str = "postrider/v1";

const FILES: [(&str, &str); 3] = [
    ("email.proto", include_str!("../../proto/postrider/v1/email.proto")),
    ("email_service.proto", include_str!("../../proto/postrider/v1/email_service.proto")),
    ("operator_service.proto", include_str!("../../proto/postrider/v1/operator_service.proto")),
];

/// Write the proto files from which gRPC clients are generated.
///
/// They go into FOLDER/postrider/v1, and replace files of the same names. Applications need email.proto and
/// email_service.proto.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider proto proto
  postrider proto src/main/proto")]
pub(super) struct Proto {
    /// The import path of your protobuf compiler. It is created if needed.
    folder: PathBuf,
}

impl Proto {
    pub(super) fn run(&self) -> Result<ExitStatus, CommandError> {
        let folder = self.folder.join(PACKAGE);
        fs::create_dir_all(&folder).map_err(|error| cannot_write(&folder, &error))?;
        for (name, text) in FILES {
            let path = folder.join(name);
            fs::write(&path, text).map_err(|error| cannot_write(&path, &error))?;
            output::print_result(&format!("{}\n", path.display()))?;
        }
        Ok(ExitStatus::Done)
    }
}

fn cannot_write(path: &Path, error: &io::Error) -> CommandError {
    CommandError::Other(format!("cannot write {}: {error}", path.display()))
}
