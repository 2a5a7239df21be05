//! Defines the errors of console requests, and renders the error page for each.

use http::StatusCode;
use maud::{Html, html};
use postrider_monitoring::readiness::DatabaseState;
use postrider_operations::{operator, problems::database_problem};
use postrider_store::StoreError;

use super::{ProcessState, format, layout::Page, parameters::InvalidField, session::Access};

/// Why a request was not carried out.
#[derive(Debug)]
pub(crate) enum PageError {
    Invalid(InvalidField),
    NotFound(String),
    ScopeMissing(Access),
    /// The form's CSRF token is wrong, or another site has posted the form.
    CsrfCheckFailed,
    MethodNotAllowed,
    DatabaseUnavailable,
    ContentStoreUnavailable,
    /// Other requests are using the memory that is needed to read the email's content.
    MemoryFull,
    TooSlow,
    /// An unexpected error, whose cause has already been logged.
    Internal,
}

impl PageError {
    pub(crate) fn invalid(name: &str, cause: impl Into<String>) -> Self {
        Self::Invalid(InvalidField::new(name, cause))
    }

    pub(crate) fn no_such_page() -> Self {
        Self::NotFound("the console has no such page".to_owned())
    }

    /// Extracts the invalid field, so that a page can show the error beside its form. Any other error is returned as
    /// `Err`.
    pub(crate) fn into_field(self) -> Result<InvalidField, Self> {
        match self {
            Self::Invalid(field) => Ok(field),
            other => Err(other),
        }
    }

    pub(crate) fn page(self, process: ProcessState) -> Page {
        let (status, title, body) = match self {
            Self::DatabaseUnavailable => return database_page(process),
            Self::Internal if process.readiness.database != DatabaseState::Healthy => return database_page(process),
            Self::Invalid(field) => (StatusCode::BAD_REQUEST, "The request is invalid", field.notice()),
            Self::NotFound(text) => (StatusCode::NOT_FOUND, "Not found", paragraph(&text)),
            Self::ScopeMissing(access) => {
                let text = format!("this needs a key with the scope {}", access.scope().as_str());
                (StatusCode::FORBIDDEN, "Not allowed", paragraph(&text))
            }
            Self::CsrfCheckFailed => {
                let text = "it is from another session or another site, or cookies are blocked. Nothing was changed. \
                            Open the page again";
                (StatusCode::FORBIDDEN, "The form was refused", paragraph(text))
            }
            Self::MethodNotAllowed => {
                (StatusCode::METHOD_NOT_ALLOWED, "The request is invalid", paragraph("use GET, HEAD or POST"))
            }
            Self::ContentStoreUnavailable => {
                let text = "it has the body and the attachments of this email. Try again later";
                (StatusCode::SERVICE_UNAVAILABLE, "The content store is not available", paragraph(text))
            }
            Self::MemoryFull => {
                let text = "other requests take the memory that this email needs. Try again later";
                (StatusCode::SERVICE_UNAVAILABLE, "The process is busy", paragraph(text))
            }
            Self::TooSlow => {
                let text = "nothing was changed. Try again. With a filter, a shorter range of time helps";
                (StatusCode::GATEWAY_TIMEOUT, "The database took too long", paragraph(text))
            }
            Self::Internal => {
                (StatusCode::INTERNAL_SERVER_ERROR, "Internal error", paragraph("the log of the process has the cause"))
            }
        };
        error_page(status, title, body)
    }
}

/// The error page for a database outage. Like `/readyz`, it is shown without sign-in, because sessions cannot be
/// checked while the database is down.
fn database_page(process: ProcessState) -> Page {
    let is_outage_known = process.readiness.database != DatabaseState::Healthy;
    let state = if is_outage_known {
        process.readiness.database.to_string()
    } else {
        "the database is not available".to_owned()
    };
    let body = html! {
        @if is_outage_known {
            p.notice.bad {
                "Since " (format::time(process.database_since)) " " (format::zone())
                ", this process cannot accept or send email."
            }
        }
        @if let Some(problem) = database_problem(process.readiness.database, process.database_since) {
            p { (problem.next_step.to_string()) }
        }
        p { "Messages that were accepted before are sent when the database works again." }
        p { "If you have just changed something, check in the audit log later whether it took effect." }
    };
    error_page(StatusCode::SERVICE_UNAVAILABLE, &format::capitalized(&state), body)
}

fn paragraph(text: &str) -> Html {
    html! { p { (format::capitalized(text)) "." } }
}

fn error_page(status: StatusCode, title: &str, body: Html) -> Page {
    Page::dialog(title, html! { (body) p { a href="./" { "Go to the overview" } } }).with_status(status)
}

impl From<operator::Error> for PageError {
    fn from(error: operator::Error) -> Self {
        match error {
            // Page parameters are named like the API's fields, but without the path prefix.
            operator::Error::Invalid(violations) => {
                let Some(first) = violations.listed().first() else { return Self::Internal };
                let name = first.field.rsplit('.').next().unwrap_or_default();
                Self::invalid(name, &first.description)
            }
            operator::Error::NotFound(missing) => Self::NotFound(missing.to_string()),
            operator::Error::Resend(refusal) => Self::invalid("id", refusal.to_string()),
            operator::Error::DatabaseUnavailable => Self::DatabaseUnavailable,
            operator::Error::ContentStoreUnavailable => Self::ContentStoreUnavailable,
            operator::Error::MemoryFull => Self::MemoryFull,
            operator::Error::Internal(_) => Self::Internal,
        }
    }
}

impl From<InvalidField> for PageError {
    fn from(field: InvalidField) -> Self {
        Self::Invalid(field)
    }
}

impl From<StoreError> for PageError {
    fn from(error: StoreError) -> Self {
        operator::Error::from(error).into()
    }
}
