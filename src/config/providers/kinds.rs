//! The provider kinds: their names, and the settings that are specific to one provider's HTTP API.

use std::mem::discriminant;

use secrecy::SecretString;

use super::{
    ApiProvider, HttpProvider, OAuth, SmtpProvider, check_secret,
    events::Authentication::{self, PublicKeys, Secret, SnsTopics, StandardWebhooks},
    is_region, oauth,
};
use crate::config::reader::{
    EnumValue, RawValue, Section, SettingsProblems, Value, Visitor, is_domain, one_of, section,
};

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

    pub(super) fn is_graph(&self) -> bool {
        matches!(self, Self::Api(ApiProvider { service: ApiService::Graph(_), .. }))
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
pub(in crate::config) struct Kind(usize);

impl Kind {
    pub(in crate::config) fn all() -> impl Iterator<Item = Self> {
        (0..KINDS.len()).map(Self)
    }

    pub(super) fn from_settings(settings: &ProviderKind) -> Self {
        Self::all().find(|kind| is_same_kind(&kind.blank(), settings)).expect("each kind has a row in KINDS")
    }

    pub(in crate::config) fn name(self) -> &'static str {
        KINDS[self.0].0
    }

    pub(super) fn authentication(self) -> Authentication {
        KINDS[self.0].1
    }

    /// The default settings of this kind, in which the required settings are still empty.
    pub(in crate::config) fn blank(self) -> ProviderKind {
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

/// A provider with its own HTTP API.
#[derive(Clone, Debug)]
pub enum ApiService {
    /// Twilio SendGrid.
    Sendgrid {
        /// The account's region.
        region: SendgridRegion,
    },
    Mailgun {
        /// The account's region.
        region: MailgunRegion,
        /// The sending domain; by default the domain of each email's sender.
        domain: Option<String>,
    },
    Postmark {
        /// The message stream; by default the Postmark server's transactional stream.
        message_stream: Option<String>,
    },
    Resend,
    /// Amazon SES.
    Ses(SesAccount),
    Brevo,
    /// Microsoft Graph.
    Graph(GraphAccount),
}

section! {
    /// An application in a Microsoft 365 tenant.
    #[derive(Clone, Debug)]
    pub struct GraphAccount {
        /// The mailbox that sends all emails, given by its user principal name or object ID. By default, each email is
        /// sent from its sender's mailbox.
        mailbox: Option<String> => optional,
        /// How access tokens are obtained. Required.
        oauth: Box<OAuth> => section,
    }
}

section! {
    /// An Amazon SES account: an access key, or a role of the machine that Postrider runs on.
    #[derive(Clone, Debug)]
    pub struct SesAccount {
        /// The AWS region, such as `eu-central-1`. Required.
        region: String => required,
        /// The id of the access key whose secret is `key`. Required unless there is a role.
        access_key_id: Option<String> => optional,
        /// The session token of a temporary access key. Secret.
        session_token: Option<SecretString> => secret,
        /// Where the credentials of an AWS role come from, if a role is used instead of an access key.
        role: Option<AwsRole> => optional,
        /// The SES configuration set. If none is given, SES uses its default configuration set, if there is one.
        configuration_set: Option<String> => optional,
    }
}

/// Where the credentials of an AWS role come from.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub enum AwsRole {
    /// The EC2 instance.
    Ec2,
    /// The ECS task, or the EKS pod through Pod Identity.
    Container,
    /// The Kubernetes service account, through its web identity.
    WebIdentity,
}

/// The region of a SendGrid account.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub enum SendgridRegion {
    /// The account uses SendGrid's global API.
    Global,
    /// The account is a regional subuser in the European Union.
    Eu,
}

/// The region of a Mailgun account.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub enum MailgunRegion {
    /// The United States.
    Us,
    /// The European Union.
    Eu,
}

impl EnumValue for SendgridRegion {
    const WORDS: &'static [(Self, &'static str)] = &[(Self::Global, "global"), (Self::Eu, "eu")];
}

impl EnumValue for MailgunRegion {
    const WORDS: &'static [(Self, &'static str)] = &[(Self::Us, "us"), (Self::Eu, "eu")];
}

impl EnumValue for AwsRole {
    const WORDS: &'static [(Self, &'static str)] =
        &[(Self::Ec2, "ec2"), (Self::Container, "container"), (Self::WebIdentity, "web_identity")];
}

impl ApiService {
    /// SendGrid, with default settings.
    pub fn sendgrid() -> Self {
        Self::Sendgrid { region: SendgridRegion::Global }
    }

    /// Mailgun, with default settings.
    pub fn mailgun() -> Self {
        Self::Mailgun { region: MailgunRegion::Us, domain: None }
    }

    /// Postmark, with default settings.
    pub fn postmark() -> Self {
        Self::Postmark { message_stream: None }
    }

    /// Amazon SES in this region, with this access key.
    pub fn ses(region: impl Into<String>, access_key_id: impl Into<String>) -> Self {
        let (region, access_key_id) = (region.into(), Some(access_key_id.into()));
        Self::Ses(SesAccount { region, access_key_id, ..SesAccount::default() })
    }

    pub(super) fn visit(self, v: &mut impl Visitor) -> Self {
        match self {
            Self::Sendgrid { region } => Self::Sendgrid { region: v.any("region", region) },
            Self::Mailgun { region, domain } => {
                Self::Mailgun { region: v.any("region", region), domain: v.optional("domain", domain) }
            }
            Self::Postmark { message_stream } => {
                Self::Postmark { message_stream: v.optional("message_stream", message_stream) }
            }
            Self::Ses(account) => Self::Ses(account.visit(v)),
            Self::Graph(account) => Self::Graph(account.visit(v)),
            Self::Resend | Self::Brevo => self,
        }
    }

    /// Whether this provider has the setting `key`. Graph uses OAuth instead.
    pub(super) fn has_key(&self) -> bool {
        !matches!(self, Self::Graph(_))
    }

    pub(super) fn check(&self, path: &str, problems: &mut SettingsProblems) {
        match self {
            Self::Mailgun { domain: Some(domain), .. } => {
                problems.require(is_domain(domain), &[&format!("{path}.domain")], domain, "expected a domain name");
            }
            Self::Ses(account) => check_ses(path, account, problems),
            Self::Graph(account) => check_graph(path, account, problems),
            _ => {}
        }
    }
}

fn check_graph(path: &str, account: &GraphAccount, problems: &mut SettingsProblems) {
    oauth::check(path, &account.oauth, problems);
    let Some(mailbox) = &account.mailbox else { return };
    let is_principal_name = mailbox.split_once('@').is_some_and(|(name, domain)| {
        !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_graphic()) && is_domain(domain)
    });
    let error_text = "expected the principal name of a user, such as \"shop@example.com\", or its object ID";
    let is_valid = is_principal_name || uuid::Uuid::try_parse(mailbox).is_ok();
    problems.require(is_valid, &[&format!("{path}.mailbox")], mailbox, error_text);
}

fn check_ses(path: &str, ses: &SesAccount, problems: &mut SettingsProblems) {
    let path_of = |key: &str| format!("{path}.{key}");
    let error_text = "expected the name of an AWS region, such as \"eu-central-1\"";
    problems.require(is_region(&ses.region), &[&path_of("region")], &ses.region, error_text);
    if let Some(id) = &ses.access_key_id {
        let is_id = !id.is_empty() && id.bytes().all(|byte| byte.is_ascii_alphanumeric());
        problems.require(is_id, &[&path_of("access_key_id")], id, "expected letters and digits");
    }
    check_aws_keys(path, ses.access_key_id.as_ref(), ses.session_token.as_ref(), ses.role, problems);
}

/// Checks that a settings table has either an AWS access key or an AWS role, but not both.
pub(in crate::config) fn check_aws_keys(
    path: &str,
    access_key_id: Option<&String>,
    session_token: Option<&SecretString>,
    role: Option<AwsRole>,
    problems: &mut SettingsProblems,
) {
    let path_of = |key: &str| format!("{path}.{key}");
    check_secret(&path_of("session_token"), session_token, problems);
    match &role {
        None if !problems.is_given(&path_of("access_key_id")) => {
            let error_text = "missing, expected the id of the access key, or a role in place of the key";
            problems.add(&path_of("access_key_id"), None, error_text);
        }
        None => {
            let is_temporary = access_key_id.is_some_and(|id| id.starts_with("ASIA"));
            if is_temporary && !problems.is_secret_given(&path_of("session_token")) {
                let error_text = "missing, since an access key whose id begins with ASIA is temporary";
                problems.add(&path_of("session_token"), None, error_text);
            }
        }
        Some(role) => {
            let keys = ["access_key_id", "key", "key_file", "session_token", "session_token_file"];
            let key_setting = keys.into_iter().find(|key| problems.is_given(&path_of(key)));
            let error_text = format!(
                "expected no {} together with it: a role has its own keys",
                path_of(key_setting.unwrap_or_default())
            );
            problems.require(key_setting.is_none(), &[&path_of("role")], role, &error_text);
        }
    }
}
