//! The provider kinds. The *kind* is the setting that selects the type of a provider, such as `http`, `smtp` or
//! `sendgrid`.

use std::{mem::discriminant, time::Duration};

use self::Authentication::{PublicKeys, Secret, SnsTopics, StandardWebhooks};
use super::{ApiProvider, ApiService, GraphAccount, HttpProvider, SesAccount, SmtpProvider};
use crate::reader::{RawValue, Section, Value, Visitor, one_of};

/// The name of a kind, how its delivery events are authenticated, and a function that returns its default settings.
type KindRow = (&'static str, Authentication, fn() -> ProviderKind);

const KINDS: &[KindRow] = &[
    ("http", StandardWebhooks, || ProviderKind::Http(HttpProvider::new(""))),
    ("smtp", StandardWebhooks, || ProviderKind::Smtp(SmtpProvider::new(""))),
    ("sendgrid", PublicKeys, || api(ApiService::sendgrid())),
    ("mailgun", Secret, || api(ApiService::mailgun())),
    ("postmark", Secret, || api(ApiService::postmark())),
    ("resend", StandardWebhooks, || api(ApiService::Resend)),
    ("ses", SnsTopics, || api(ApiService::Ses(SesAccount::default()))),
    ("brevo", Secret, || api(ApiService::Brevo)),
    ("graph", StandardWebhooks, || api(ApiService::Graph(GraphAccount::default()))),
];

fn api(service: ApiService) -> ProviderKind {
    ProviderKind::Api(ApiProvider::new(service))
}

/// How a kind of provider authenticates its delivery events. This decides which settings its table `events` has.
#[derive(Clone, Copy)]
pub(super) enum Authentication {
    /// A signature as in Standard Webhooks, with a secret that begins with `whsec_`.
    StandardWebhooks,
    /// A password, or a signature with a key of any form.
    Secret,
    /// A signature that is verified with a public key.
    PublicKeys,
    /// The signature of Amazon SNS, for the listed topics.
    SnsTopics,
}

/// The kind of a provider. Code that depends on the kind belongs in the settings code, or in `provider/registry.rs`,
/// which builds the adapters.
#[derive(Clone, Debug)]
pub enum ProviderKind {
    /// The user's own mail gateway, called over HTTP.
    Http(HttpProvider),
    /// An SMTP server.
    Smtp(SmtpProvider),
    /// A provider with its own HTTP API.
    Api(ApiProvider),
}

impl ProviderKind {
    /// The name of the kind in the settings.
    pub fn as_str(&self) -> &'static str {
        Kind::from_settings(self).name()
    }

    pub fn is_graph(&self) -> bool {
        matches!(self, Self::Api(ApiProvider { service: ApiService::Graph(_), .. }))
    }

    /// The longest wait for the reply to an email: an API's `timeout`, or a relay's wait after the final dot.
    pub fn reply_timeout(&self) -> Duration {
        match self {
            Self::Http(http) => http.timeout,
            Self::Smtp(smtp) => smtp.max_data_wait(),
            Self::Api(api) => api.timeout,
        }
    }

    /// Microsoft Graph allows only four concurrent requests for a mailbox.
    pub(super) fn default_concurrency(&self) -> usize {
        if self.is_graph() { 4 } else { 32 }
    }

    pub(super) fn visit(self, v: &mut impl Visitor) -> Self {
        match self {
            Self::Http(http) => Self::Http(http.visit(v)),
            Self::Smtp(smtp) => Self::Smtp(smtp.visit(v)),
            Self::Api(api) => Self::Api(api.visit(v)),
        }
    }
}

/// The value of the setting `kind`, as an index into [`KINDS`].
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(crate) struct Kind(usize);

impl Kind {
    pub(crate) fn all() -> impl Iterator<Item = Self> {
        (0..KINDS.len()).map(Self)
    }

    pub(super) fn from_settings(settings: &ProviderKind) -> Self {
        Self::all().find(|kind| is_same_kind(&kind.blank(), settings)).expect("each kind has a row in KINDS")
    }

    pub(crate) fn name(self) -> &'static str {
        KINDS[self.0].0
    }

    pub(super) fn authentication(self) -> Authentication {
        KINDS[self.0].1
    }

    /// The default settings of this kind, in which the required settings are still empty.
    pub(crate) fn blank(self) -> ProviderKind {
        KINDS[self.0].2()
    }
}

fn is_same_kind(one: &ProviderKind, other: &ProviderKind) -> bool {
    match (one, other) {
        (ProviderKind::Api(one), ProviderKind::Api(other)) => {
            discriminant(&one.service) == discriminant(&other.service)
        }
        _ => discriminant(one) == discriminant(other),
    }
}

impl Value for Kind {
    fn expected() -> String {
        one_of(Self::all().map(Self::name))
    }

    fn read(raw: &RawValue) -> Option<Self> {
        let text = String::read(raw)?;
        Self::all().find(|kind| kind.name().eq_ignore_ascii_case(&text))
    }

    fn show(&self) -> String {
        format!("\"{}\"", self.name())
    }
}
