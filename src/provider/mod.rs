//! Adapters for providers: the trait [`Provider`], what a provider can carry, and what an adapter is given to send.

mod brevo;
mod capabilities;
mod check;
pub mod events;
mod fitting;
mod form;
pub mod gateway;
mod graph;
mod http_api;
mod login_gate;
mod mailgun;
mod postmark;
mod proxy;
pub mod registry;
mod resend;
mod sendgrid;
mod ses;
pub mod smtp;
mod suppression_lists;
mod temporary_credentials;
mod tls;

pub use capabilities::{AttachmentNames, Capabilities, Encoding, MissingCapability, OtherRecipients, RepeatedHeaders};
pub use form::{ConversionCache, missing_at_all};
pub use http_api::{HttpApiProvider, Removal};
pub(crate) use http_api::{
    client::{RequestFailure, http_client_builder},
    response::ApiResponse,
};
pub use login_gate::LoginGate;
pub(crate) use ses::AwsKeys;
pub use suppression_lists::ProviderLists;

use std::{fmt::Display, sync::Arc};

use futures_util::future::BoxFuture;
use tokio::time::Instant;

use crate::{
    delivery::{Check, Outcome, ProviderName},
    message::{EmailAddress, Message, RecipientIndex, mime::MimeCache},
};

/// An account at an email provider.
///
/// An adapter has no error type: every result is an [`Outcome`], so failover covers all of them. It has its own
/// timeouts, finishes by the deadline and reports how far it got. Its future is dropped during a send only when the
/// process stops and the shutdown time has run out.
pub trait Provider: Send + Sync {
    /// The provider's name in the settings.
    fn name(&self) -> &ProviderName;

    /// What the provider can carry.
    fn capabilities(&self) -> &Capabilities;

    /// Sends the message to the recipients of the submission only.
    fn send(&self, submission: Submission) -> BoxFuture<'_, Outcome>;

    /// Checks whether the provider works, without sending an email and on a connection of its own. Gives up after 15
    /// seconds, whatever the server does.
    fn check(&self) -> BoxFuture<'_, Check>;

    /// For a provider that may ban us after refused logins: what keeps the adapter from retrying them.
    fn login_gate(&self) -> Option<&LoginGate> {
        None
    }

    /// Removes an address from the suppression lists that the provider keeps itself; `None` if it keeps none.
    /// `sender_domain` is for a provider that has lists for each sending domain.
    fn unsuppress(&self, _address: &EmailAddress, _sender_domain: Option<&str>) -> Option<BoxFuture<'_, Removal>> {
        None
    }

    /// A reload has removed or replaced the adapter. It still sends, but should keep no idle connection. Dropping it
    /// closes them too, but that waits for its last send.
    fn retire(&self) {}
}

/// Why an adapter cannot be created: the setting, and what is wrong with it. A value that may be a secret is not shown.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct SettingsError(String);

impl SettingsError {
    pub(crate) fn new(setting: impl Display, reason: impl Display) -> Self {
        Self(format!("{setting}: {reason}"))
    }
}

/// What an adapter is given to send.
#[derive(Clone)]
pub struct Submission {
    /// The message. A submitted email has no bodies or attachments until `choose_form` has converted it.
    pub message: Arc<Message>,
    /// The forms of a submitted email, which the attempts of a round share.
    pub conversion: ConversionCache,
    /// Its MIME form, which the attempts of a round share.
    pub mime: MimeCache,
    /// The recipients that are still open, at least one. An adapter without a separate envelope names only these in the
    /// headers. It gets a part of the recipients only if nobody else has the email.
    pub recipients: Vec<RecipientIndex>,
    /// When the adapter must have finished.
    pub deadline: Instant,
    /// The `traceparent` of this attempt; empty if there is none.
    pub traceparent: String,
}
