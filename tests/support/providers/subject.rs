//! The adapters that run the shared tests.

use postrider_config as config;

use super::{Way, brevo, gateway, graph, mailgun, mappings, postmark, resend, sendgrid, ses};

/// A kind of provider, with the responses that differ between providers.
pub struct Subject {
    /// Its name in the settings, or the name of its mapping.
    pub kind: &'static str,
    /// The settings of an account.
    pub settings: fn(&Way) -> config::Provider,
    /// The response that accepts an email, with the id `id-1`.
    pub accept: fn() -> String,
    /// The status of that response.
    pub accept_status: u16,
    /// A response that refuses a message for a reason specific to this provider.
    pub refuse: fn() -> String,
    /// The response to a wrong key.
    pub bad_credentials: fn() -> String,
    /// The body of a response that throttles, which has no headers of its own.
    pub throttle_body: &'static str,
}

impl Subject {
    /// Whether it is the kind `http` with a mapping of `deploy/gateway`.
    pub fn is_mapped(&self) -> bool {
        mappings::NAMES.contains(&self.kind)
    }
}

/// Every adapter of an HTTP API, and every mapping. Each is one line here.
pub const SUBJECTS: &[&Subject] = &[
    &gateway::SUBJECT,
    &sendgrid::SUBJECT,
    &mailgun::SUBJECT,
    &postmark::SUBJECT,
    &resend::SUBJECT,
    &ses::SUBJECT,
    &brevo::SUBJECT,
    &graph::SUBJECT,
    &mappings::mailjet::SUBJECT,
    &mappings::mandrill::SUBJECT,
    &mappings::mailersend::SUBJECT,
];
