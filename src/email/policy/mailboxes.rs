//! Checks the sender and the recipients, and matches addresses and domains against the allowlists in the settings.

use std::collections::{BTreeSet, HashSet};

use super::{
    non_empty,
    request::{DraftMailbox, Violations, check_line},
};
use crate::message::{EmailAddress, EmailHeader, Mailbox, address_key, quoted, split_name};

/// The longest display name in characters.
pub(crate) const MAX_DISPLAY_NAME_CHARS: usize = 256;

/// The maximum number of reply-to addresses.
pub(crate) const MAX_REPLY_TO: usize = 25;

pub(super) const SENDER_NOT_ALLOWED: &str =
    "has a domain that the settings do not allow for this client (policy.sender_domains)";
pub(super) const RECIPIENT_NOT_ALLOWED: &str = "is not a recipient that the settings allow (policy.recipients)";

pub(super) fn sender(
    draft: Option<DraftMailbox>,
    domains: &DomainPatterns,
    violations: &mut Violations,
) -> Option<Mailbox> {
    let Some(draft) = draft else {
        violations.add("email.from", "is required");
        return None;
    };
    let from = parse("email.from", draft, violations)?;
    if !domains.matches(from.address.domain()) {
        violations.add("email.from.address", SENDER_NOT_ALLOWED);
    }
    Some(from)
}

/// Checks the header Sender as the sender is checked, and rewrites it so that it can be read only as that one mailbox.
pub(super) fn sender_header(headers: &mut [EmailHeader], domains: &DomainPatterns, violations: &mut Violations) {
    for (count, (index, header)) in headers.iter_mut().enumerate().filter(|(_, it)| it.is_sender()).enumerate() {
        let field = format!("email.headers[{index}].value");
        let (name, address) = split_name(&header.value).unwrap_or(("", header.value.as_str()));
        let address = EmailAddress::parse(address.trim_matches(['<', '>'])).ok();
        let Some(address) = address.filter(|address| address.is_ascii() && count == 0) else {
            return violations.add(field, "is not valid; an email has one Sender, with one address in ASCII");
        };
        if !domains.matches(address.domain()) {
            violations.add(field, SENDER_NOT_ALLOWED);
        }
        let name = if name.contains(|c| "()[]:;@\\,.".contains(c)) { quoted(name) } else { name.to_owned() };
        let address = address.as_str();
        header.value = if name.is_empty() { address.to_owned() } else { format!("{name} <{address}>") };
    }
}

/// Parses the three recipient lists, each given with its field name, and deduplicates them. An address that occurs
/// several times is kept only where it occurs first: receiving servers drop duplicate emails, and some providers refuse
/// duplicate addresses.
pub(super) fn recipients(
    lists: [(&str, Vec<DraftMailbox>); 3],
    max: usize,
    allowlist: &RecipientAllowlist,
    violations: &mut Violations,
) -> [Vec<Mailbox>; 3] {
    let count: usize = lists.iter().map(|(_, list)| list.len()).sum();
    if count == 0 {
        violations.add("email.to", "is empty, and so are email.cc and email.bcc; at least one recipient is required");
    }
    if count > max {
        let description = format!("names {count} recipients together with email.cc and email.bcc; the limit is {max}");
        violations.add("email.to", description);
        // Return early, so that thousands of recipients, which may all be valid, are not checked one by one.
        return Default::default();
    }
    let mut seen: HashSet<String> = HashSet::with_capacity(count);
    lists.map(|(name, list)| {
        let mut mailboxes = Vec::new();
        for (index, draft) in list.into_iter().enumerate() {
            let field = format!("email.{name}[{index}]");
            let Some(mailbox) = parse(&field, draft, violations) else { continue };
            if !allowlist.allows(&mailbox.address) {
                violations.add(format!("{field}.address"), RECIPIENT_NOT_ALLOWED);
                continue;
            }
            // RFC 5321 makes local parts case-sensitive, but real mailboxes are not. So `key()` ignores case.
            if seen.insert(mailbox.address.key()) {
                mailboxes.push(mailbox);
            }
        }
        mailboxes
    })
}

pub(super) fn reply_to(list: Vec<DraftMailbox>, violations: &mut Violations) -> Vec<Mailbox> {
    if list.len() > MAX_REPLY_TO {
        violations.add("email.reply_to", format!("names {} mailboxes; the limit is {MAX_REPLY_TO}", list.len()));
        return Vec::new();
    }
    let mut seen = HashSet::new();
    let mut mailboxes = Vec::new();
    for (index, draft) in list.into_iter().enumerate() {
        let Some(mailbox) = parse(&format!("email.reply_to[{index}]"), draft, violations) else { continue };
        if seen.insert(mailbox.address.key()) {
            mailboxes.push(mailbox);
        }
    }
    mailboxes
}

fn parse(field: &str, draft: DraftMailbox, violations: &mut Violations) -> Option<Mailbox> {
    let address = EmailAddress::parse(&draft.address);
    if let Err(error) = address {
        violations.add(format!("{field}.address"), error.to_string());
    }
    check_line(&format!("{field}.name"), &draft.name, MAX_DISPLAY_NAME_CHARS, violations);
    Some(Mailbox { address: address.ok()?, name: non_empty(draft.name) })
}

/// Domain patterns: `example.com` matches that domain, and `*.example.com` matches its subdomains. An empty list
/// matches every domain.
#[derive(Clone, Debug)]
pub struct DomainPatterns {
    exact: BTreeSet<String>,
    /// The suffixes of the wildcard patterns, with the leading dot: `.example.com`.
    suffixes: Vec<String>,
}

impl DomainPatterns {
    /// Parses the patterns of the settings.
    pub fn new(patterns: &[String]) -> Self {
        // Domains of addresses are in lower case.
        let patterns = patterns.iter().map(|pattern| pattern.to_ascii_lowercase());
        let (suffixes, exact): (BTreeSet<_>, _) = patterns.partition(|pattern| pattern.starts_with('*'));
        Self { exact, suffixes: suffixes.iter().map(|pattern| pattern[1..].to_owned()).collect() }
    }

    /// Whether a domain, in lower case, matches.
    pub fn matches(&self, domain: &str) -> bool {
        self.is_empty() || self.has_pattern_for(domain)
    }

    fn is_empty(&self) -> bool {
        self.exact.is_empty() && self.suffixes.is_empty()
    }

    /// Whether a pattern matches the domain. Unlike `matches`, this is false for an empty list.
    fn has_pattern_for(&self, domain: &str) -> bool {
        self.exact.contains(domain) || self.suffixes.iter().any(|suffix| domain.ends_with(suffix.as_str()))
    }
}

/// Addresses and domains that may get email. An empty list allows everybody.
#[derive(Clone, Debug)]
pub(super) struct RecipientAllowlist {
    /// The allowed addresses, in lower case.
    addresses: BTreeSet<String>,
    domains: DomainPatterns,
}

impl RecipientAllowlist {
    /// Parses the entries of the settings.
    pub(super) fn new(names: &[String]) -> Self {
        let (addresses, domains): (Vec<String>, Vec<String>) = names.iter().cloned().partition(|n| n.contains('@'));
        let addresses = addresses.into_iter().map(|address| address_key(&address)).collect();
        Self { addresses, domains: DomainPatterns::new(&domains) }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.addresses.is_empty() && self.domains.is_empty()
    }

    /// Whether the address may get email. Case is ignored.
    pub(super) fn allows(&self, address: &EmailAddress) -> bool {
        let has_allowed_domain = self.domains.has_pattern_for(address.domain()) && !is_source_route(address.local());
        self.is_empty() || has_allowed_domain || self.addresses.contains(&address.key())
    }
}

/// Whether a local part contains the address of another mailbox. The local parts `ada%shop.example`,
/// `"ada@shop.example"` and `shop.example!ada` do. If Postfix receives one of them at one of its own domains, it
/// forwards the email to `ada@shop.example` by default.
fn is_source_route(local: &str) -> bool {
    local.contains(['%', '!', '@'])
}
