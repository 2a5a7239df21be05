//! Creates adapters from the settings. Each kind of provider is one line here for sending, and one for its events.
//!
//! Each kind also has its own folder, with a `mod` line in `provider/lib.rs`, and its settings in
//! `config/providers/kinds.rs` and `config/providers/api.rs`.

use std::sync::Arc;

use postrider_config::{self as config, ApiProvider, ApiService, GraphAccount, ProviderEvents, ProviderKind};
use postrider_email::{delivery::ProviderName, message::EmailAddress};
use postrider_net::outbound::SettingsError;

use super::{
    HttpApiProvider, Provider,
    brevo::{Brevo, events::BrevoEvents},
    events::{
        EventSource,
        authentication::{Passwords, StandardWebhooks},
    },
    gateway,
    graph::Graph,
    http_api::Api,
    mailgun::{Mailgun, events::MailgunEvents},
    odd_credential::OddCredential,
    postmark::{Postmark, events::PostmarkEvents},
    resend::{Resend, events::ResendEvents},
    sendgrid::{Sendgrid, events::SendgridEvents},
    ses::{Ses, events::SesEvents, sns::SnsEndpoint},
    smtp::{SmtpProvider, events::SmtpEvents, verp::Verp},
};

/// Why an adapter could not be created from its settings.
#[derive(Debug, thiserror::Error)]
#[error("provider {name}: {reason}")]
pub struct BuildError {
    name: ProviderName,
    reason: SettingsError,
}

/// Creates an adapter. Reads the certificate files of the settings; opens no connection.
pub fn build(name: &str, settings: &config::Provider) -> Result<Arc<dyn Provider>, BuildError> {
    let name = ProviderName::new(name);
    let adapter = adapter(name.clone(), settings).map_err(|reason| BuildError { name, reason })?;
    match settings.odd_credential() {
        Some((setting, oddity)) => Ok(Arc::new(OddCredential { adapter, setting, oddity })),
        None => Ok(adapter),
    }
}

/// Valid settings of a provider that are probably a mistake, as far as only its adapter can tell.
pub fn warnings(name: &str, settings: &config::Provider) -> Vec<String> {
    let ProviderKind::Http(http) = &settings.kind else { return Vec::new() };
    let warnings = gateway::warnings(http).unwrap_or_default();
    warnings.into_iter().map(|warning| format!("providers.{name}.mapping: {warning}")).collect()
}

/// Creates the adapter for a provider's delivery events; `None` if the settings accept none.
pub fn build_event_source(name: &str, settings: &config::Provider) -> Result<Option<Box<dyn EventSource>>, BuildError> {
    let source = settings.events.as_ref().map(|events| event_source(&settings.kind, events));
    source.transpose().map_err(|reason| BuildError { name: ProviderName::new(name), reason })
}

fn adapter(name: ProviderName, settings: &config::Provider) -> Result<Arc<dyn Provider>, SettingsError> {
    let sender = settings.from.as_deref().map(EmailAddress::parse).transpose();
    let sender = sender.map_err(|error| SettingsError::new("from", error))?;
    Ok(match &settings.kind {
        ProviderKind::Http(http) => Arc::new(gateway::provider(name, http)?.with_sender(sender)),
        ProviderKind::Smtp(smtp) => {
            let verp = settings.events.as_ref().and_then(Verp::new);
            Arc::new(SmtpProvider::new(name, smtp)?.with_verp(verp).with_sender(sender))
        }
        ProviderKind::Api(api) => Arc::new(api_adapter(name, api, settings.from.as_deref())?.with_sender(sender)),
    })
}

fn api_adapter(
    name: ProviderName,
    settings: &ApiProvider,
    from: Option<&str>,
) -> Result<HttpApiProvider, SettingsError> {
    let api: Box<dyn Api> = match &settings.service {
        ApiService::Sendgrid { region } => Box::new(Sendgrid::new(settings, *region)?),
        ApiService::Mailgun { region, domain } => Box::new(Mailgun::new(settings, *region, domain.as_deref())?),
        ApiService::Postmark { message_stream } => Box::new(Postmark::new(settings, message_stream.as_deref())?),
        ApiService::Resend => Box::new(Resend::new(settings)?),
        ApiService::Ses(ses) => Box::new(Ses::new(&name, settings, ses)?),
        ApiService::Brevo => Box::new(Brevo::new(settings)?),
        ApiService::Graph(account) => {
            // All emails leave through the mailbox of `from`, so checks must ask for that one.
            let mailbox = account.mailbox.as_deref().or(from).map(str::to_owned);
            Box::new(Graph::new(&name, settings, &GraphAccount { mailbox, ..account.clone() })?)
        }
    };
    HttpApiProvider::new(name, settings.into(), api)
}

fn event_source(kind: &ProviderKind, settings: &ProviderEvents) -> Result<Box<dyn EventSource>, SettingsError> {
    Ok(match kind {
        ProviderKind::Http(http) => gateway::events::source(http, settings)?,
        ProviderKind::Smtp(smtp) => Box::new(SmtpEvents::new(settings, smtp.mapping.as_ref())?),
        ProviderKind::Api(api) => match api.service {
            ApiService::Sendgrid { .. } => Box::new(SendgridEvents::new(settings)),
            ApiService::Mailgun { .. } => Box::new(MailgunEvents::new(settings)),
            ApiService::Postmark { .. } => Box::new(PostmarkEvents(Passwords::new(settings))),
            ApiService::Resend => Box::new(ResendEvents(StandardWebhooks::new(settings)?)),
            ApiService::Ses(_) => Box::new(SesEvents(SnsEndpoint::new(api, settings)?)),
            ApiService::Brevo => Box::new(BrevoEvents(Passwords::new(settings))),
            // Graph's bounces arrive as email.
            ApiService::Graph(_) => Box::new(SmtpEvents::new(settings, None)?),
        },
    })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use postrider_config::{HttpProvider, SmtpProvider};
    use postrider_email::{delivery::OutcomeClass, message::UnknownOutcome};
    use postrider_net::outbound::ApiResponse;

    use super::*;
    use crate::http_api::RequestContext;

    fn http(url: &str) -> config::Provider {
        config::Provider::new(ProviderKind::Http(HttpProvider::new(url)))
    }

    fn api(service: ApiService) -> config::Provider {
        let api = ApiProvider { key: Some("k3y".to_owned().into()), ..ApiProvider::new(service) };
        config::Provider::new(ProviderKind::Api(api))
    }

    #[test]
    fn adapters_of_each_kind_have_the_name_in_the_settings() {
        let smtp = config::Provider::new(ProviderKind::Smtp(SmtpProvider::new("relay.example")));
        let services = [
            ApiService::sendgrid(),
            ApiService::mailgun(),
            ApiService::postmark(),
            ApiService::Resend,
            ApiService::ses("eu-central-1", "AKIDEXAMPLE"),
            ApiService::Brevo,
        ];
        for settings in [http("https://gateway.example/"), smtp].into_iter().chain(services.map(api)) {
            let provider = build("primary", &settings).expect("valid settings");
            assert_eq!(provider.name().as_str(), "primary");
        }
    }

    #[test]
    fn a_late_503_may_have_been_sent_unless_it_has_an_error_of_the_vendor() {
        let settings = ApiProvider { key: Some("k3y".to_owned().into()), ..ApiProvider::new(ApiService::Resend) };
        let adapters: [(Box<dyn Api>, &str); 4] = [
            (Box::new(Resend::new(&settings).unwrap()), r#"{"name": "application_error", "message": "a"}"#),
            (Box::new(Brevo::new(&settings).unwrap()), r#"{"code": "unavailable", "message": "a"}"#),
            (Box::new(Postmark::new(&settings, None).unwrap()), r#"{"ErrorCode": 100, "Message": "a"}"#),
            (
                Box::new(Sendgrid::new(&settings, config::SendgridRegion::Global).unwrap()),
                r#"{"errors": [{"message": "a"}]}"#,
            ),
        ];
        let context = RequestContext::example(&["ada@example.com"], UnknownOutcome::Hold);
        let class = |api: &dyn Api, body: &str| {
            let late = ApiResponse { waited: Duration::from_secs(30), ..ApiResponse::example(503, &[], body) };
            api.outcome(&context, &late).verdicts[0].1.class
        };
        let of_proxy = r#"{"message": "Service Unavailable"}"#;
        for (api, own_error) in adapters {
            assert_eq!(class(&*api, own_error), OutcomeClass::Unavailable, "{own_error}");
            assert_eq!(class(&*api, of_proxy), OutcomeClass::OutcomeUnknown, "{own_error}");
            let of_envoy = own_error.replace(r#""a""#, r#""reset reason: remote reset""#);
            assert_eq!(class(&*api, &of_envoy), OutcomeClass::OutcomeUnknown, "{of_envoy}");
        }
        let mailgun = Mailgun::new(&settings, config::MailgunRegion::Us, None).unwrap();
        assert_eq!(class(&mailgun, of_proxy), OutcomeClass::OutcomeUnknown);
    }

    #[test]
    fn an_error_names_the_provider_and_the_setting() {
        let error = build("primary", &http("gateway")).err().expect("an error");
        assert_eq!(error.to_string(), "provider primary: url: not a URL");
        let keyless = config::Provider::new(ProviderKind::Api(ApiProvider::new(ApiService::Brevo)));
        let error = build("primary", &keyless).err().expect("an error");
        assert_eq!(error.to_string(), "provider primary: key: is missing");
    }
}
