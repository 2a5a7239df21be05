//! Checks the setting `mapping`, which the kinds `http` and `smtp` have.

use postrider_primitives::jq::Program;
use secrecy::{ExposeSecret as _, SecretString};

use crate::reader::SettingsProblems;

pub(super) fn defines(mapping: Option<&SecretString>, function: &str) -> bool {
    let program = mapping.and_then(|mapping| Program::parse(mapping.expose_secret()).ok());
    program.is_some_and(|program| program.line_of(function).is_some())
}

/// Checks that the mapping of the provider at `path` compiles, and has the functions that its kind needs.
pub(super) fn check(
    path: &str,
    mapping: Option<&SecretString>,
    check_functions: fn(&Program<'_>) -> Result<(), String>,
    problems: &mut SettingsProblems,
) {
    let Some(source) = mapping else { return };
    let program = Program::parse(source.expose_secret()).and_then(|program| program.check().map(|()| program));
    if let Err(error_text) = program.map_err(|error| error.to_string()).and_then(|program| check_functions(&program)) {
        let file_path = format!("{path}.mapping_file");
        let given_path = if problems.is_given(&file_path) { file_path } else { format!("{path}.mapping") };
        problems.add(&given_path, None, &error_text);
    }
}
