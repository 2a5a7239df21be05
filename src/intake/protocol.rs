//! Names the protocols by which clients send emails.

/// The protocol by which an email came in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Protocol {
    Grpc,
    Http,
    Smtp,
    /// The SQL function.
    Sql,
}

impl Protocol {
    /// The protocol's label in logs and metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Grpc => "grpc",
            Self::Http => "http",
            Self::Smtp => "smtp",
            Self::Sql => "sql",
        }
    }
}
