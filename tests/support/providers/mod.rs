//! Each kind of provider as the tests imitate it: its settings, its responses and the format of its events.

pub mod brevo;
pub mod gateway;
pub mod graph;
pub mod mailgun;
pub mod mappings;
pub mod postmark;
pub mod resend;
pub mod sendgrid;
pub mod ses;
pub mod smtp;
pub mod subject;

use std::time::Duration;

use postrider_config::{self as config, ApiProvider, ApiService, ProviderKind};

/// The key of every account.
pub const KEY: &str = "k3y";

/// The headers of an answer of JSON.
pub const JSON: &str = "content-type: application/json\r\n";

/// How an account is reached in a test.
#[derive(Clone)]
pub struct Way {
    pub url: String,
    pub timeout: Duration,
    pub connect_timeout: Duration,
    pub ca_file: Option<postrider_config::Pem>,
}

impl Way {
    pub fn to(url: &str) -> Self {
        let long_timeout = Duration::from_secs(20);
        Self { url: url.to_owned(), timeout: long_timeout, connect_timeout: long_timeout, ca_file: None }
    }
}

/// An account at one of the services, by the settings that a user would give.
pub fn api(service: ApiService, way: &Way) -> config::Provider {
    let Way { url, timeout, connect_timeout, ca_file } = way.clone();
    let key = Some(KEY.to_owned().into());
    let api = ApiProvider { key, url: Some(url), timeout, connect_timeout, ca_file, ..ApiProvider::new(service) };
    config::Provider::new(ProviderKind::Api(api))
}
