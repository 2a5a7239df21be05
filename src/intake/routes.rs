//! Chooses the chain of a message by client, domains, tags, document type and priority. This happens once, when the
//! message is accepted.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use postrider_chain::Chain;
use postrider_config::{self as config, DEFAULT_CHAIN};
use postrider_email::{
    delivery::ProviderName,
    message::{ClientId, Email, Priority},
    policy::{DomainPatterns, Violations},
};

/// Chooses the chain of a message, and checks that a provider of that chain can send the email. Clones share their
/// data.
#[derive(Clone)]
pub(super) struct Routes {
    routes: Arc<[ParsedRoute]>,
    chains: Arc<BTreeMap<String, Chain>>,
}

/// A route; a message must meet all its conditions.
#[derive(Clone, Debug)]
struct ParsedRoute {
    clients: BTreeSet<String>,
    senders: DomainPatterns,
    recipients: DomainPatterns,
    tags: BTreeSet<String>,
    document_types: BTreeSet<String>,
    priorities: Vec<Priority>,
    chain: String,
}

impl Routes {
    /// Builds the routes of the settings, in order. If a chain is missing from `chains`, its providers' capabilities
    /// are not checked.
    pub(super) fn new(settings: &[config::Route], chains: BTreeMap<String, Chain>) -> Self {
        Self { routes: settings.iter().map(ParsedRoute::new).collect(), chains: Arc::new(chains) }
    }

    /// The chain of a message. Fails if none of its providers can send the email; the error says what each of them
    /// lacks.
    pub(super) fn choose_chain(
        &self,
        client: &ClientId,
        priority: Priority,
        email: &Email,
    ) -> Result<&str, Violations> {
        let name = self.chain(client, priority, email);
        let incapable = self.chains.get(name).map(|chain| chain.missing_capabilities(email)).unwrap_or_default();
        if incapable.is_empty() {
            return Ok(name);
        }
        let mut violations = Violations::default();
        if email.original().is_some() {
            // A MIME email has no API fields to point at, and an SMTP reply has only one line for all providers.
            let reasons: Vec<String> =
                incapable.iter().map(|(provider, missing)| format!("{provider} ({missing})")).collect();
            let reasons = reasons.join(", ");
            violations.add("email", format!("cannot be carried by any provider of chain {name}: {reasons}"));
            return Err(violations);
        }
        for (provider, missing) in incapable {
            let description =
                format!("cannot be carried by provider {provider} ({missing}), nor by any other of chain {name}");
            violations.add(missing.field(email), description);
        }
        Err(violations)
    }

    /// Whether the chain has a provider other than `provider` that can send the email. Returns `None` if this process
    /// does not know the chain.
    pub(super) fn has_alternative_to(&self, chain: &str, provider: &ProviderName, email: &Email) -> Option<bool> {
        Some(self.chains.get(chain)?.has_alternative_to(provider, email))
    }

    /// The chain of the first matching route, else the default chain.
    fn chain(&self, client: &ClientId, priority: Priority, email: &Email) -> &str {
        let route = self.routes.iter().find(|route| route.matches(client, priority, email));
        route.map_or(DEFAULT_CHAIN, |route| &route.chain)
    }
}

impl ParsedRoute {
    fn new(settings: &config::Route) -> Self {
        Self {
            clients: settings.clients.iter().cloned().collect(),
            senders: DomainPatterns::new(&settings.sender_domains),
            recipients: DomainPatterns::new(&settings.recipient_domains),
            tags: settings.tags.iter().cloned().collect(),
            document_types: settings.document_types.iter().cloned().collect(),
            priorities: settings.priorities.iter().filter_map(|name| Priority::parse(name)).collect(),
            chain: settings.chain.clone(),
        }
    }

    fn matches(&self, client: &ClientId, priority: Priority, email: &Email) -> bool {
        (self.clients.is_empty() || self.clients.contains(client.as_str()))
            && (self.priorities.is_empty() || self.priorities.contains(&priority))
            && (self.tags.is_empty() || email.tags.iter().any(|tag| self.tags.contains(tag)))
            && (self.document_types.is_empty()
                || email.document_type.as_ref().is_some_and(|name| self.document_types.contains(name)))
            && self.senders.matches(email.from.address.domain())
            && email.recipients().all(|(_, mailbox)| self.recipients.matches(mailbox.address.domain()))
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use postrider_chain::ManagedProviders;
    use postrider_email::message::{Clock, EmailAddress, Mailbox};
    use postrider_provider::registry;
    use postrider_shared_health::registry::ProviderRegistry;

    use super::*;

    fn mailbox(address: &str) -> Mailbox {
        Mailbox { name: None, address: EmailAddress::parse(address).unwrap() }
    }

    /// An email from a shop to one reader.
    fn email(change: impl FnOnce(&mut Email)) -> Email {
        let mut email = Email {
            from: mailbox("billing@shop.example"),
            to: vec![mailbox("ada@example.net")],
            cc: Vec::new(),
            bcc: Vec::new(),
            reply_to: Vec::new(),
            subject: "Invoice".into(),
            text: Some("Enclosed.".into()),
            html: None,
            attachments: Vec::new(),
            headers: Vec::new(),
            tags: vec!["invoice".into(), "eu".into()],
            metadata: BTreeMap::new(),
            document_type: Some("INVOICE".into()),
            origin: Default::default(),
            repairs: Vec::new(),
            has_invalid_pdf: false,
        };
        change(&mut email);
        email
    }

    fn plain() -> Email {
        email(|_| ())
    }

    fn strings<const N: usize>(strings: [&str; N]) -> Vec<String> {
        strings.map(str::to_owned).to_vec()
    }

    /// A route to the chain `other`.
    fn route(change: impl FnOnce(&mut config::Route)) -> config::Route {
        let mut route = config::Route { chain: "other".into(), ..config::Route::default() };
        change(&mut route);
        route
    }

    fn chosen_chain(settings: &[config::Route], email: &Email) -> String {
        let routes = Routes::new(settings, BTreeMap::new());
        routes.choose_chain(&ClientId::new("shop"), Priority::Normal, email).unwrap().to_owned()
    }

    #[test]
    fn each_condition_selects_only_matching_messages() {
        let to = |addresses: &[&str]| {
            let to = addresses.iter().map(|address| mailbox(address)).collect();
            email(|e| e.to = to)
        };
        let from = |address: &str| email(|e| e.from = mailbox(address));
        let senders = || route(|r| r.sender_domains = strings(["Shop.example", "*.group.example"]));
        let recipients = || route(|r| r.recipient_domains = strings(["example.net", "*.xn--mnchen-3ya.example"]));
        let table = [
            (route(|_| ()), plain(), true),
            (route(|r| r.clients = strings(["web", "shop"])), plain(), true),
            (route(|r| r.clients = strings(["web"])), plain(), false),
            (senders(), plain(), true),
            (senders(), from("billing@a.shop.example"), false),
            (senders(), from("billing@a.group.example"), true),
            (senders(), from("billing@a.b.group.example"), true),
            (senders(), from("billing@group.example"), false),
            (senders(), from("billing@othergroup.example"), false),
            (recipients(), plain(), true),
            (recipients(), to(&["ada@example.net", "bob@EXAMPLE.net"]), true),
            (recipients(), to(&["ada@example.net", "bob@example.org"]), false),
            (recipients(), to(&["ada@post.münchen.example"]), true),
            (recipients(), email(|e| e.bcc.push(mailbox("archive@example.org"))), false),
            (route(|r| r.tags = strings(["us", "eu"])), plain(), true),
            (route(|r| r.tags = strings(["us"])), plain(), false),
            (route(|r| r.tags = strings(["us"])), email(|e| e.tags.clear()), false),
            (route(|r| r.document_types = strings(["INVOICE"])), plain(), true),
            (route(|r| r.document_types = strings(["REMINDER"])), plain(), false),
            (route(|r| r.document_types = strings(["INVOICE"])), email(|e| e.document_type = None), false),
            (route(|r| r.priorities = strings(["BULK", "NORMAL"])), plain(), true),
            (route(|r| r.priorities = strings(["BULK"])), plain(), false),
        ];
        for (route, email, is_match) in table {
            let expected = if is_match { "other" } else { "default" };
            assert_eq!(chosen_chain(std::slice::from_ref(&route), &email), expected, "{route:?}");
        }
    }

    #[test]
    fn all_conditions_of_a_route_must_be_met() {
        let both = |tag: &str| {
            route(|r| {
                r.clients = strings(["shop"]);
                r.tags = strings([tag]);
            })
        };
        assert_eq!(chosen_chain(&[both("eu")], &plain()), "other");
        assert_eq!(chosen_chain(&[both("us")], &plain()), "default");
    }

    #[test]
    fn the_first_matching_route_is_taken() {
        let to =
            |chain: &str, tag: &str| config::Route { chain: chain.into(), tags: strings([tag]), ..Default::default() };
        assert_eq!(chosen_chain(&[to("first", "us"), to("second", "eu"), to("third", "invoice")], &plain()), "second");
        assert_eq!(chosen_chain(&[to("third", "invoice"), to("second", "eu")], &plain()), "third");
        assert_eq!(chosen_chain(&[], &plain()), "default");
    }

    #[test]
    fn an_email_that_its_chain_cannot_send_is_refused() {
        let mut resend = config::ApiProvider::new(config::ApiService::Resend);
        resend.key = Some("key".into());
        let settings = config::Provider::new(config::ProviderKind::Api(resend));
        let adapter = registry::build("resend", &settings).unwrap();
        let providers = ManagedProviders::new([(adapter, settings)], &ProviderRegistry::default(), &Clock::default());
        let chain = Chain::new("other", &config::Chain::from_iter(["resend"]), &providers).unwrap();
        let bulk_only = [route(|r| r.priorities = strings(["BULK"]))];
        let routes = Routes::new(&bulk_only, BTreeMap::from([("other".to_owned(), chain)]));

        let shop = ClientId::new("shop");
        let many = email(|e| e.to = vec![mailbox("ada@example.net"); 60]);
        assert_eq!(routes.choose_chain(&shop, Priority::Normal, &many).unwrap(), "default");
        assert_eq!(routes.choose_chain(&shop, Priority::Bulk, &plain()).unwrap(), "other");
        let violations = routes.choose_chain(&shop, Priority::Bulk, &many).unwrap_err();
        let [violation] = violations.listed() else { panic!("{violations:?}") };
        assert_eq!(violation.field, "email.to");
        assert_eq!(
            violation.description,
            "cannot be carried by provider resend (more recipients than the 50 that it takes), nor by any other of \
             chain other"
        );
    }
}
