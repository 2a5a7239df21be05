//! Why a source could not be set up, sorted by what the operator does next.

use postrider_store::StoreError;

use super::problems::{Reason, SourceFault};

/// Why a source could not be set up.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    /// The settings have to be changed.
    #[error("{0}")]
    Settings(&'static str),
    /// The failure is temporary, so a retry may succeed.
    #[error("{0}")]
    Unavailable(String),
    /// The source or the outbox has a lasting fault, such as a rejected statement. An operator must fix that database
    /// before a retry.
    #[error("{0}")]
    Refused(String),
}

impl From<sqlx::Error> for SetupError {
    fn from(error: sqlx::Error) -> Self {
        // The SQLSTATE classes for connection errors, insufficient resources and operator intervention.
        let code = error.as_database_error().and_then(|error| error.code());
        let is_temporary = code.is_none_or(|code| matches!(code.get(..2), Some("08" | "53" | "57")));
        let detail = SourceFault::from(error).detail;
        if is_temporary { Self::Unavailable(detail) } else { Self::Refused(detail) }
    }
}

impl From<StoreError> for SetupError {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Unavailable(_) => Self::Unavailable(error.to_string()),
            _ => Self::Refused(error.to_string()),
        }
    }
}

impl From<SourceFault> for SetupError {
    fn from(SourceFault { reason, detail }: SourceFault) -> Self {
        match reason {
            Reason::Unreadable | Reason::NotAccepted => Self::Unavailable(detail),
            _ => Self::Refused(detail),
        }
    }
}
