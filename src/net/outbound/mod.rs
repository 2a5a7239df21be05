//! Building blocks for outgoing connections: the HTTP client, trusted certificates and the forward proxy.
//!
//! Provider adapters, webhooks, the content store and the requests for credentials all use them.

pub mod body;
mod client;
mod connector;
mod progress;
pub mod proxy;
mod reply_timeout;
mod request;
pub mod response;
mod settings;
mod socket;
pub mod tls;

pub(crate) use self::reply_timeout::await_reply;
pub use self::{
    client::{Client, RequestFailure, http_client_builder},
    connector::ClientOptions,
    progress::CallProgress,
    request::{Request, append_path},
    response::ApiResponse,
    settings::{SettingsError, api_key, authorization_header, parse_url, secret_header},
    socket::{DEAD_AFTER, Socket, Stream},
};
