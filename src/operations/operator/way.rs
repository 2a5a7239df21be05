//! Describes the way of a message through the providers in a few words, such as "primary: 503, then backup".

use postrider_email::delivery::{OutcomeClass, Status};
use postrider_monitoring::wording::label;
use postrider_store::{HistoryEntry, HistoryKind, MessageStatus};

/// The providers that were asked or skipped; empty if there were none. Each step is named once, so that the retries of
/// a long outage do not make it longer. If the message is the copy of one that has `bounced`, it begins with that one.
pub fn way(message: &MessageStatus, bounced: Option<&MessageStatus>) -> String {
    let earlier = bounced.map_or(&[][..], |first| &first.events);
    let entries = Vec::from_iter(earlier.iter().chain(&message.events));
    let mut steps = Vec::new();
    for (index, entry) in entries.iter().enumerate() {
        // A provider that has already failed for this email is not listed again as skipped.
        let is_asked = |name| entries.iter().any(|other| other.provider.as_ref() == Some(name));
        let skipped = entry.skipped.iter().filter(|skip| !is_asked(&skip.provider));
        let skipped = skipped.map(|skip| format!("{}: skipped", skip.provider));
        let if_accepted = if index < earlier.len() { ": bounced" } else { "" };
        for step in skipped.chain(attempt(entry, if_accepted)) {
            if !steps.contains(&step) {
                steps.push(step);
            }
        }
    }
    if message.status == Status::InProcess {
        steps.extend(message.provider.iter().map(|provider| format!("waiting for {provider}")));
    }
    steps.join(", then ")
}

fn attempt(entry: &HistoryEntry, if_accepted: &str) -> Option<String> {
    let provider = entry.provider.as_ref().filter(|_| entry.kind == HistoryKind::Attempt)?;
    // The code begins with the HTTP status or the SMTP reply, if the provider has answered.
    let code = entry.code.as_deref().and_then(|code| code.split(' ').next()?.parse::<u16>().ok());
    Some(match (entry.class?, code) {
        (OutcomeClass::Accepted, _) => format!("{provider}{if_accepted}"),
        (_, Some(code @ 300..)) => format!("{provider}: {code}"),
        (OutcomeClass::OutcomeUnknown, None) => format!("{provider}: no answer"),
        (OutcomeClass::Unavailable, _) => format!("{provider}: failed"),
        (class, _) => format!("{provider}: {}", label(class.as_str()).to_lowercase()),
    })
}
