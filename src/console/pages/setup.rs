//! The steps of a new installation: their list on the overview, and the page with the settings that they need.

use maud::{Html, html};
use postrider_operations::providers::ProviderSummary;
use postrider_shared_health::ChainCondition;

use crate::{layout::Page, parameters::link, request::PageContext, session::Access};

/// The steps that need settings: the anchor, the heading, an explanation and an example.
const SETTINGS: [(&str, &str, &str, &str); 3] = [
    (
        "providers",
        "A provider and a backup",
        "Postrider tries the providers of a chain in order. The step is done when both have passed a check or taken \
         an email.",
        "[providers.main]\nkind = \"resend\"\nkey_file = \"/run/secrets/resend-key\"\n\n\
         [providers.backup]\nkind = \"postmark\"\nkey_file = \"/run/secrets/postmark-key\"\n\n\
         [chains]\ndefault = [\"main\", \"backup\"]",
    ),
    (
        "events",
        "Delivery events",
        "Events tell Postrider which emails were delivered and which bounced. Put a proxy with TLS in front of this \
         port; with server.public_url, the API’s port takes events instead. At the provider, create a webhook for \
         https://YOUR-HOST/events/main. The step is done when the first event arrives.",
        "[events]\nlisten = \"0.0.0.0:8080\"\n\n\
         [providers.main.events]\nsecret_file = \"/run/secrets/resend-signing-secret\"",
    ),
    (
        "alerts",
        "Alerts",
        "Postrider sends a notice when a problem begins, and when it is over.",
        "[alerts]\nfrom = \"postrider@example.com\"\nto = [\"ops@example.com\"]",
    ),
];

/// Lists the steps for users who can act on them; nothing once all are done. A step asks what has ever worked, so an
/// outage does not bring it back.
pub(crate) fn steps(context: &PageContext, providers: &[ProviderSummary]) -> Html {
    let working = Vec::from_iter(providers.iter().filter(|one| has_worked(one)).map(|one| one.name.as_str()));
    let has_sent = providers.iter().any(|provider| provider.evidence.accepted_at().is_some());
    let chains = context.operator().chains(providers);
    let has_backup = chains.iter().any(|chain| has_two(chain, &working));
    let all = Vec::from_iter(providers.iter().map(|provider| provider.name.as_str()));
    let is_backup_added = chains.iter().any(|chain| has_two(chain, &all));
    let has_events = providers.iter().any(|provider| provider.last_event_at.is_some());
    let test_email = link("test-provider", &[("provider", working.first().copied().unwrap_or_default())]);
    let (test, add) = (("Test the providers…", "test-provider"), "setup#providers");
    let steps = [
        ("A working provider", !working.is_empty(), if providers.is_empty() { ("Add a provider", add) } else { test }),
        ("The first email", has_sent, ("Send a test email…", test_email.as_str())),
        ("A backup provider", has_backup, if is_backup_added { test } else { ("Add a backup", add) }),
        ("Delivery events", has_events, ("Receive events", "setup#events")),
        ("Alerts", context.settings.alerts.is_enabled(), ("Set up alerts", "setup#alerts")),
    ];
    let done = steps.iter().filter(|(_, is_done, _)| *is_done).count();
    if done == steps.len() || !context.may(Access::Operate) {
        return Html::default();
    }
    html! {
        // The last step may stay open for good, so it gets only a line.
        @if done + 1 == steps.len() {
            p.buttons {
                span.muted { "Set up Postrider: " (done) " of " (steps.len()) " steps are done." }
                @for (_, _, (action, url)) in steps.iter().filter(|(_, is_done, _)| !is_done) { " " a href=(url) { (action) } }
            }
        } @else {
            div.heading { h2 { "Set up Postrider" } p.muted { (done) " of " (steps.len()) " steps are done." } }
            ol.card.steps {
                @for (name, is_done, (action, url)) in steps {
                    li.done[is_done] {
                        strong { (name) } " "
                        @if is_done { span.muted { "Done" } } @else { a href=(url) { (action) } }
                    }
                }
            }
        }
    }
}

fn has_worked(provider: &ProviderSummary) -> bool {
    provider.assessment.worked_at.is_some() || provider.evidence.accepted_at().is_some()
}

/// Whether at least two of these providers are in the chain.
fn has_two(chain: &ChainCondition, providers: &[&str]) -> bool {
    let members = [&chain.working, &chain.failing, &chain.unknown, &chain.off].into_iter().flatten();
    members.filter(|member| providers.contains(&member.as_str())).count() >= 2
}

pub(crate) fn page() -> Page {
    let body = html! {
        p {
            "Adapt these examples, add them to the settings file, and reload Postrider: "
            code { "systemctl reload postrider" } ". In the environment, "
            code { "alerts.to" } " is " code { "POSTRIDER_ALERTS__TO" } ". A variable or a port needs a restart instead."
        }
        @for (anchor, heading, text, example) in SETTINGS {
            section.stack id=(anchor) { h2 { (heading) } p { (text) } pre { (example) } }
        }
        div.buttons { a.button href="./" { "Back to the overview" } a.button href="providers" { "Show providers" } }
    };
    Page::dialog("Set up Postrider", body)
}
