//! Temporary keys of an AWS role, for processes on AWS without an access key.
//!
//! They come from the EC2 instance metadata, the container agent (ECS, EKS Pod Identity) or STS for a Kubernetes
//! service account. The endpoint is found through the same environment variables as in the AWS SDKs. This module is
//! used only if the settings name a role.
//!
//! The crate `reqsign-aws-core` has these sources too, but other classes of errors. It takes `IDPCommunicationError`
//! for wrong credentials, and most of [`THROTTLING_CODES`] for lasting faults.

use std::{
    io,
    net::IpAddr,
    path::PathBuf,
    time::{Duration, SystemTime},
};

use aws_credential_types::Credentials;
use postrider_config::{self as config, AwsRole};
use quick_xml::{Reader, events::Event};
use reqwest::{
    Method, Url,
    header::{AUTHORIZATION, HeaderMap, HeaderName, HeaderValue},
};
use secrecy::{ExposeSecret, SecretString};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};
use url::form_urlencoded;

use super::{
    CredentialError, IssuedCredential, Issuer,
    aws_endpoint::{AwsService, is_true},
    token_server::Server,
};
use crate::outbound::{
    ApiResponse, ClientOptions, Request, SettingsError, append_path, parse_url, proxy::require_https,
};

/// The instance metadata service.
const EC2_METADATA_URL: &str = "http://169.254.169.254";
const EC2_METADATA_IPV6_URL: &str = "http://[fd00:ec2::254]";

/// The credentials endpoint of ECS tasks.
const ECS_CREDENTIALS_URL: &str = "http://169.254.170.2";

/// Hosts besides loopback from which keys may be fetched without TLS: the endpoints of ECS and EKS.
const CONTAINER_AGENT_HOSTS: [&str; 3] = ["169.254.170.2", "169.254.170.23", "fd00:ec2::23"];

/// Error codes for throttling, as the AWS SDKs list them.
const THROTTLING_CODES: [&str; 9] = [
    "LimitExceededException",
    "PriorRequestNotComplete",
    "RequestLimitExceeded",
    "RequestThrottled",
    "RequestThrottledException",
    "ThrottledException",
    "Throttling",
    "ThrottlingException",
    "TooManyRequestsException",
];

/// Error codes of transient failures. The first means that STS could not reach the cluster's identity provider.
const TRANSIENT_CODES: [&str; 3] = ["IDPCommunicationError", "RequestTimeout", "RequestTimeoutException"];

/// The longest wait for a response. It is short because fetching the keys takes up to three requests, during which a
/// message waits.
const MAX_REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// The lifetime of a metadata token, in seconds. It is used immediately.
const METADATA_TOKEN_TTL_SECONDS: &str = "60";

pub(super) struct RoleKeys {
    server: Server,
    source: Source,
}

enum Source {
    /// The instance metadata service, version 2.
    Ec2 { base: Url },
    /// The URL of the container agent, and the value of `Authorization`.
    Container { url: Url, authorization: Option<Secret> },
    /// STS, with the token that Kubernetes writes to a file.
    WebIdentity { url: Url, role: String, session: String, token_file: PathBuf },
}

enum Secret {
    Value(SecretString),
    /// Read for each request, since the file is replaced when the token expires.
    File(PathBuf),
}

impl RoleKeys {
    /// Reads the environment variables that say where to fetch the keys. `variable` looks up one of them. It does not
    /// connect yet.
    pub(super) fn new(
        role: AwsRole,
        region: &str,
        options: &ClientOptions<'_>,
        variable: impl Fn(&str) -> Option<String>,
    ) -> Result<Self, SettingsError> {
        let name = match role {
            AwsRole::Ec2 => "the instance metadata service",
            AwsRole::Container => "the container agent",
            AwsRole::WebIdentity => "AWS STS",
        };
        let source = Source::read(role, region, |name| variable(name).filter(|value| !value.is_empty()))?;
        let proxy = match (&source, options.proxy) {
            (Source::WebIdentity { url, .. }, Some(proxy)) => require_https(proxy, url).map(|()| Some(proxy))?,
            // The other sources are local to this machine. Through a proxy, we would get the keys of the proxy's
            // machine.
            _ => None,
        };
        let options = ClientOptions { timeout: MAX_REQUEST_TIMEOUT.min(options.timeout / 4), proxy, ..*options };
        Ok(Self { server: Server::new(name, &options)?, source })
    }

    /// Requests a token, the name of the role, and its keys
    /// (<https://docs.aws.amazon.com/AWSEC2/latest/UserGuide/instance-metadata-security-credentials.html>).
    async fn fetch_from_instance(&self, base: &Url) -> Result<IssuedCredential<Credentials>, CredentialError> {
        let role_url = |name| append_path(base, &["latest", "meta-data", "iam", "security-credentials", name]);
        let lifetime = HeaderName::from_static("x-aws-ec2-metadata-token-ttl-seconds");
        let headers = HeaderMap::from_iter([(lifetime, HeaderValue::from_static(METADATA_TOKEN_TTL_SECONDS))]);
        let request = Request::get(append_path(base, &["latest", "api", "token"]), headers);
        let token = self.first_line(&self.server.send(Request { method: Method::PUT, ..request }).await?)?;
        let token = HeaderMap::from_iter([(
            HeaderName::from_static("x-aws-ec2-metadata-token"),
            sensitive_header(&token.into())?,
        )]);

        let names = self.server.send(Request::get(role_url(""), token.clone())).await?;
        if names.status == 404 {
            return Err(CredentialError::refused("the instance has no role"));
        }
        let response = self.server.send(Request::get(role_url(&self.first_line(&names)?), token)).await?;
        self.read_json(&response)
    }

    /// The first line of a text response.
    fn first_line(&self, response: &ApiResponse) -> Result<String, CredentialError> {
        let text = std::str::from_utf8(response.bytes()).ok().and_then(|text| text.lines().next()).map(str::trim);
        match text {
            Some(text) if response.status == 200 && !text.is_empty() => Ok(text.to_owned()),
            _ => Err(self.server.unexpected_response_error(response)),
        }
    }

    /// Reads the JSON response of the instance metadata service or the container agent, which contains keys or an error
    /// code.
    fn read_json(&self, response: &ApiResponse) -> Result<IssuedCredential<Credentials>, CredentialError> {
        let json = response.json().unwrap_or_default();
        let field = |name: &str| json[name].as_str();
        let keys = parse_credentials(["AccessKeyId", "SecretAccessKey", "Token", "Expiration"].map(field));
        let code = field("Code").or(field("code")).filter(|code| *code != "Success");
        keys.ok_or_else(|| self.error_for_code(response, "the role", code))
    }

    /// Reads the XML response of STS
    /// (<https://docs.aws.amazon.com/STS/latest/APIReference/API_AssumeRoleWithWebIdentity.html>).
    fn read_xml(&self, response: &ApiResponse) -> Result<IssuedCredential<Credentials>, CredentialError> {
        let xml = String::from_utf8_lossy(response.bytes());
        let names = ["AccessKeyId", "SecretAccessKey", "SessionToken", "Expiration"];
        let fields = names.map(|name| element_text(&xml, name));
        let keys = parse_credentials(fields.each_ref().map(Option::as_deref));
        keys.ok_or_else(|| self.error_for_code(response, "the web identity", element_text(&xml, "Code").as_deref()))
    }

    /// The error for a response without keys. `code` is the error code in it, if it has one.
    fn error_for_code(&self, response: &ApiResponse, refused_item: &str, code: Option<&str>) -> CredentialError {
        let Some(code) = code else { return self.server.unexpected_response_error(response) };
        match code {
            _ if THROTTLING_CODES.contains(&code) => {
                CredentialError::throttled(&format!("{} gets too many requests", self.server.name))
            }
            _ if TRANSIENT_CODES.contains(&code) => {
                CredentialError::failing(&format!("{} fails, {code}", self.server.name))
            }
            _ => self.server.refusal_error(refused_item, code),
        }
    }
}

impl Issuer for RoleKeys {
    type Credential = Credentials;

    async fn issue(&self) -> Result<IssuedCredential<Credentials>, CredentialError> {
        match &self.source {
            Source::Ec2 { base } => self.fetch_from_instance(base).await,
            Source::Container { url, authorization } => {
                let mut request = Request::get(url.clone(), HeaderMap::new());
                if let Some(secret) = authorization {
                    request.headers.insert(AUTHORIZATION, sensitive_header(&secret.read()?)?);
                }
                let response = self.server.send(request).await?;
                self.read_json(&response)
            }
            Source::WebIdentity { url, role, session, token_file } => {
                let token = read_file(token_file)?;
                let form = form_urlencoded::Serializer::new(String::new())
                    .append_pair("Action", "AssumeRoleWithWebIdentity")
                    .append_pair("Version", "2011-06-15")
                    .append_pair("RoleArn", role)
                    .append_pair("RoleSessionName", session)
                    .append_pair("WebIdentityToken", token.expose_secret())
                    .finish();
                self.read_xml(&self.server.send(Request::post_form(url.clone(), form)).await?)
            }
        }
    }
}

impl Source {
    fn read(role: AwsRole, region: &str, variable: impl Fn(&str) -> Option<String>) -> Result<Self, SettingsError> {
        let role_error = |description| SettingsError::new("role", description);
        match role {
            AwsRole::Ec2 if is_true(variable("AWS_EC2_METADATA_DISABLED")) => {
                Err(role_error("AWS_EC2_METADATA_DISABLED turns off the role of the instance"))
            }
            AwsRole::Ec2 => {
                let mode = variable("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE").map(|mode| mode.to_lowercase());
                let base = match (variable("AWS_EC2_METADATA_SERVICE_ENDPOINT"), mode.as_deref()) {
                    (Some(base), _) => base,
                    (None, None | Some("ipv4")) => EC2_METADATA_URL.to_owned(),
                    (None, Some("ipv6")) => EC2_METADATA_IPV6_URL.to_owned(),
                    _ => return Err(role_error("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE is neither IPv4 nor IPv6")),
                };
                let invalid_url = role_error("AWS_EC2_METADATA_SERVICE_ENDPOINT is not an http:// or https:// URL");
                Ok(Self::Ec2 { base: parse_url(&base).or(Err(invalid_url))? })
            }
            AwsRole::Container => {
                let relative = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")
                    .map(|path| format!("{ECS_CREDENTIALS_URL}{path}"));
                let url = relative.or_else(|| variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")).ok_or(role_error(
                    "neither AWS_CONTAINER_CREDENTIALS_RELATIVE_URI nor AWS_CONTAINER_CREDENTIALS_FULL_URI is set",
                ))?;
                let url = parse_url(&url).or(Err(role_error("AWS_CONTAINER_CREDENTIALS_FULL_URI is not a URL")))?;
                if !is_safe_from_eavesdropping(&url) {
                    return Err(role_error("AWS_CONTAINER_CREDENTIALS_FULL_URI needs https:// for another machine"));
                }
                let file = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE").map(|file| Secret::File(file.into()));
                let value = || variable("AWS_CONTAINER_AUTHORIZATION_TOKEN").map(|token| Secret::Value(token.into()));
                Ok(Self::Container { url, authorization: file.or_else(value) })
            }
            AwsRole::WebIdentity => {
                let token_file = variable("AWS_WEB_IDENTITY_TOKEN_FILE");
                Ok(Self::WebIdentity {
                    url: AwsService::Sts.url(region, &variable)?,
                    role: variable("AWS_ROLE_ARN").ok_or(role_error("AWS_ROLE_ARN is not set"))?,
                    session: variable("AWS_ROLE_SESSION_NAME").unwrap_or_else(|| "postrider".to_owned()),
                    token_file: token_file.ok_or(role_error("AWS_WEB_IDENTITY_TOKEN_FILE is not set"))?.into(),
                })
            }
        }
    }
}

impl Secret {
    fn read(&self) -> Result<SecretString, CredentialError> {
        match self {
            Secret::Value(value) => Ok(value.clone()),
            Secret::File(file) => read_file(file),
        }
    }
}

fn read_file(file: &std::path::Path) -> Result<SecretString, CredentialError> {
    let secret = config::read_secret(file).and_then(|secret| secret.ok_or(io::ErrorKind::InvalidData.into()));
    secret.map_err(|error| {
        CredentialError::refused(&format!("the token file of the role cannot be read, {}", error.kind()))
    })
}

fn sensitive_header(secret: &SecretString) -> Result<HeaderValue, CredentialError> {
    let value = HeaderValue::from_str(secret.expose_secret());
    let mut value = value.map_err(|_| CredentialError::refused("the token of the role is invalid in a header"))?;
    value.set_sensitive(true);
    Ok(value)
}

/// Whether keys fetched from this URL are safe from eavesdropping.
fn is_safe_from_eavesdropping(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    let is_loopback = host.parse().map_or(host == "localhost", |address: IpAddr| address.is_loopback());
    url.scheme() == "https" || is_loopback || CONTAINER_AGENT_HOSTS.contains(&host)
}

/// Credentials from the access key id, the secret, the session token and the expiration.
fn parse_credentials(fields: [Option<&str>; 4]) -> Option<IssuedCredential<Credentials>> {
    let [Some(id), Some(secret), Some(token), Some(expiration)] = fields else { return None };
    let expiration = SystemTime::from(OffsetDateTime::parse(expiration, &Rfc3339).ok()?);
    let lifetime = expiration.duration_since(SystemTime::now()).unwrap_or(Duration::ZERO);
    let credential = Credentials::new(id, secret, Some(token.to_owned()), Some(expiration), "role");
    Some(IssuedCredential { credential, lifetime })
}

/// The text of the first element with this name.
fn element_text(xml: &str, name: &str) -> Option<String> {
    let mut reader = Reader::from_str(xml);
    let mut is_inside = false;
    loop {
        match reader.read_event().ok()? {
            Event::Start(element) => is_inside = element.local_name().into_inner() == name,
            Event::Text(text) if is_inside => return Some(text.trim().to_owned()),
            Event::End(_) => is_inside = false,
            Event::Eof => return None,
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests;
