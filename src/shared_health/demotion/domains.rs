//! Tells who runs a recipient domain: the owner of its registrable domain, or a public mailbox provider.

/// The domain that somebody has registered: `example.co.uk` for `mail.example.co.uk`. The private part of the Public
/// Suffix List is ignored, since its owners hand out subdomains for free.
pub(super) fn registrable_domain(domain: &str) -> &str {
    let mut name = domain;
    while let Some(suffix) = psl::suffix(name.as_bytes())
        && suffix.typ() == Some(psl::Type::Private)
    {
        let suffix = &name[name.len() - suffix.as_bytes().len()..];
        let Some((_, parent)) = suffix.split_once('.') else { break };
        name = parent;
    }
    let suffix_labels = psl::suffix_str(name).map_or(1, |suffix| suffix.split('.').count());
    let dot = domain.rmatch_indices('.').nth(suffix_labels);
    dot.map_or(domain, |(index, _)| &domain[index + 1..])
}

/// The large public mailbox provider that has this domain. The list need not be complete: a domain that is missing
/// counts like a company's.
pub(crate) fn mailbox_provider(domain: &str) -> Option<&'static str> {
    let name = match domain {
        "gmail.com" | "googlemail.com" => "Google",
        "outlook.com" | "outlook.de" | "outlook.fr" | "live.com" | "live.co.uk" | "msn.com" => "Microsoft",
        "hotmail.com" | "hotmail.co.uk" | "hotmail.de" | "hotmail.es" | "hotmail.fr" | "hotmail.it" => "Microsoft",
        "yahoo.com" | "yahoo.co.uk" | "yahoo.de" | "yahoo.fr" | "ymail.com" | "aol.com" => "Yahoo",
        "icloud.com" | "me.com" | "mac.com" => "Apple",
        "gmx.de" | "gmx.net" | "gmx.at" | "gmx.com" | "web.de" | "mail.com" => "GMX",
        "proton.me" | "protonmail.com" => "Proton",
        "orange.fr" | "wanadoo.fr" => "Orange",
        "t-online.de" => "Telekom",
        "comcast.net" => "Comcast",
        "libero.it" => "Libero",
        "yahoo.co.jp" => "Yahoo Japan",
        "naver.com" => "Naver",
        "qq.com" => "Tencent",
        "163.com" | "126.com" => "NetEase",
        "mail.ru" => "Mail.ru",
        "yandex.ru" => "Yandex",
        _ => return None,
    };
    Some(name)
}

/// The address without what public mailbox providers ignore, so that one mailbox cannot pass for many: a tag after a
/// plus sign, and dots.
pub fn mailbox_of(address: &str) -> String {
    let key = address.to_lowercase();
    match key.rsplit_once('@') {
        Some((local_part, domain)) if mailbox_provider(domain).is_some() => {
            let name = local_part.split_once('+').map_or(local_part, |(name, _tag)| name);
            format!("{}@{domain}", name.replace('.', ""))
        }
        _ => key,
    }
}

/// The domain of an address, in lowercase.
pub fn domain_of(address: &str) -> String {
    address.rsplit_once('@').map_or("", |(_, domain)| domain).to_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subdomains_belong_to_the_domain_that_was_registered() {
        for (domain, expected) in [
            ("example.com", "example.com"),
            ("a.b.example.com", "example.com"),
            ("mail.example.co.uk", "example.co.uk"),
            ("mail.shop.example", "shop.example"),
            ("anybody.duckdns.org", "duckdns.org"),
            ("a.b.compute.amazonaws.com", "amazonaws.com"),
            ("co.uk", "co.uk"),
            ("localhost", "localhost"),
            ("", ""),
        ] {
            assert_eq!(registrable_domain(domain), expected);
        }
    }
}
