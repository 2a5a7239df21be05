//! Defines the access that each method requires: none, an authenticated client, or a client with a certain scope (a
//! permission such as `send` or `operate`).

use postrider_config::ClientScope;

/// The size limit for health and reflection requests. They hold only a name, and unauthenticated clients may send them.
pub(in crate::api) const MAX_ANONYMOUS_REQUEST_BYTES: usize = 4 * 1024;

/// The access that a method requires. A method that `for_path` does not list requires an authenticated client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::api) enum RequiredAccess {
    /// No authentication. Health checks have no key, and reflection only returns the public API definition.
    Nothing,
    /// Any authenticated client.
    Client,
    /// A client that has this scope, or a wider scope that includes it.
    Scope(ClientScope),
    /// The scope `operate`, or `send` and `list` for the client's own messages.
    OperateOrOwner,
}

impl RequiredAccess {
    /// Takes the path of a call, such as `/postrider.v1.EmailService/SendEmail`.
    pub(in crate::api) fn for_path(path: &str) -> Self {
        let (service, method) = path.strip_prefix('/').and_then(|path| path.split_once('/')).unwrap_or_default();
        match (service, method) {
            ("postrider.v1.EmailService", "SendEmail" | "SendEmailBatch" | "CancelEmail") => {
                Self::Scope(ClientScope::Send)
            }
            ("postrider.v1.EmailService", "GetStatus" | "BatchGetStatus" | "WatchStatus" | "StreamEvents") => {
                Self::Scope(ClientScope::Read)
            }
            ("postrider.v1.OperatorService", "CancelMessages") => Self::OperateOrOwner,
            ("postrider.v1.OperatorService", _) => Self::Scope(match method {
                "GetOverview" | "ListProblems" | "ListProviders" | "ListLanes" => ClientScope::Monitor,
                "ListMessages" | "GetReport" => ClientScope::List,
                "ListRefusedEmails" | "GetMessage" | "ListFailedWebhooks" | "ListSuppressions" | "ExportMessages"
                | "ExportSuppressions" => ClientScope::Inspect,
                "RetryMessages" | "ResendMessage" => ClientScope::Support,
                _ => ClientScope::Operate,
            }),
            ("grpc.health.v1.Health", _) => Self::Nothing,
            ("grpc.reflection.v1.ServerReflection" | "grpc.reflection.v1alpha.ServerReflection", _) => Self::Nothing,
            _ => Self::Client,
        }
    }
}
