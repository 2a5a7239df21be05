//! Settings of the forward proxy through which a provider is reached.

use std::fmt;

use secrecy::SecretString;
use url::Url;

use super::{Provider, ProviderKind};
use crate::config::{
    SmtpTls,
    addresses::check_url,
    reader::{SettingsProblems, section},
};

section! {
    /// An HTTP proxy that opens tunnels (`CONNECT`).
    #[derive(Clone)]
    pub struct Proxy {
        /// The proxy's scheme, host and port. If it is not set, connections are direct.
        url: Option<String> => optional,
        /// The user name, if the proxy requires Basic authentication.
        username: Option<String> => optional,
        /// The password. Secret.
        password: Option<SecretString> => secret,
    }
}

impl fmt::Debug for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        section::debug("Proxy", self.clone(), f)
    }
}

pub(super) fn check(path: &str, provider: &Provider, problems: &mut SettingsProblems) {
    let (proxy, provider_url) = match &provider.kind {
        ProviderKind::Http(http) => (&http.proxy, Some(&http.url)),
        ProviderKind::Api(api) => (&api.proxy, api.url.as_ref()),
        ProviderKind::Smtp(smtp) => (&smtp.proxy, None),
    };
    check_table(&format!("{path}.proxy"), proxy, problems);
    if proxy.url.is_none() {
        return;
    }
    // Behind a proxy, URLs must use HTTPS. Plain HTTP would not be tunnelled, so an error response from the proxy would
    // look like one from the provider.
    let sns_url = provider.events.as_ref().and_then(|events| events.sns_url.as_ref());
    for (key, url) in [("url", provider_url), ("events.sns_url", sns_url)] {
        let Some(url) = url.filter(|url| Url::parse(url).is_ok_and(|url| url.scheme() == "http")) else { continue };
        let error_text = format!("expected an https:// URL, since {path}.proxy is given");
        problems.require(false, &[&format!("{path}.{key}")], url, &error_text);
    }
    if let ProviderKind::Smtp(smtp) = &provider.kind {
        let error_text =
            "expected \"starttls\" or \"implicit\": credentials are not sent through a proxy in clear text";
        let is_protected = smtp.tls != SmtpTls::None || smtp.username.is_none();
        problems.require(is_protected, &[&format!("{path}.tls")], &smtp.tls, error_text);
    }
}

fn check_table(path: &str, proxy: &Proxy, problems: &mut SettingsProblems) {
    let [url_path, username_path, password_path] = ["url", "username", "password"].map(|key| format!("{path}.{key}"));
    if let Some(url) = &proxy.url {
        check_url(&url_path, url, "username and a password", problems);
        let is_bare = Url::parse(url).is_ok_and(|url| url.path() == "/" && url.query().is_none());
        let error_text = "expected only a scheme, a host and a port, such as \"http://proxy.example.com:3128\"";
        problems.require(is_bare, &[&url_path], url, error_text);
    }
    match (&proxy.username, problems.is_secret_given(&password_path)) {
        (Some(username), true) => {
            // Basic authentication allows no colon in the user name (RFC 7617, section 2).
            problems.require(!username.contains(':'), &[&username_path], username, "expected a name without a colon");
            if proxy.url.is_none() {
                problems.add_missing(&url_path, &username_path);
            }
        }
        (Some(_), false) => problems.add_missing(&password_path, &username_path),
        (None, true) => problems.add_missing(&username_path, &password_path),
        (None, false) => {}
    }
}
