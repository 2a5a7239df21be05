//! Validates the URLs in the settings, and classifies hosts as loopback or public.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use url::Url;

use super::reader::{SettingsProblems, Value};

/// The host as an IP address, which may be in square brackets.
pub(super) fn parse_ip(host: &str) -> Option<IpAddr> {
    let bracketed = host.strip_circumfix('[', ']');
    bracketed.unwrap_or(host).parse().ok()
}

/// Whether the host of a URL is this machine.
pub fn is_loopback(host: &str) -> bool {
    match parse_ip(host) {
        Some(address) => address.is_loopback(),
        None => host.eq_ignore_ascii_case("localhost"),
    }
}

/// Whether a host on the internet can have this address: it is not private, loopback, link-local or otherwise reserved.
pub fn is_public(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(address) => is_public_v4(address),
        IpAddr::V6(address) => is_public_v6(address),
    }
}

fn is_public_v4(address: Ipv4Addr) -> bool {
    // The reserved ranges, in order: "this network" (0/8), carrier-grade NAT (100.64/10), IETF protocol assignments
    // (192.0.0/24), benchmarking (198.18/15), and multicast with all higher addresses (224/3).
    let is_reserved = matches!(
        address.octets(),
        [0, ..] | [100, 64..=127, ..] | [192, 0, 0, _] | [198, 18 | 19, ..] | [224..=255, ..]
    );
    !(is_reserved
        || address.is_private()
        || address.is_loopback()
        || address.is_link_local()
        || address.is_documentation())
}

fn is_public_v6(address: Ipv6Addr) -> bool {
    match address.segments() {
        // NAT64 and 6to4 addresses are as public as the IPv4 address that they embed.
        [0x64, 0xff9b, 0, 0, 0, 0, high, low] | [0x2002, high, low, ..] => {
            is_public_v4(Ipv4Addr::from_bits(u32::from(high) << 16 | u32::from(low)))
        }
        // These ranges are reserved for IETF protocol assignments, such as Teredo, and for documentation.
        [0x2001, 0..0x200 | 0xdb8, ..] | [0x3fff, 0..0x1000, ..] => false,
        // Global unicast.
        [first, ..] => (0x2000..0x4000).contains(&first),
    }
}

/// Checks the URL of an API or a gateway. `path` names the setting, such as `providers.backup.url`. The URL must not
/// contain credentials. If it does, the error tells the user to put them into the setting that `secret` names.
pub(super) fn check_url(path: &str, text: &String, secret: &str, problems: &mut SettingsProblems) {
    if !problems.is_valid(path) {
        return;
    }
    // Refuse a URL without a host, such as `https:///path`. The URL parser would accept it, and take the first path
    // segment as the host.
    let has_host = !text.contains(":///");
    match Url::parse(text) {
        Ok(url) if matches!(url.scheme(), "http" | "https") && url.host().is_some() && has_host => {
            let has_no_credentials = url.username().is_empty() && url.password().is_none();
            let error_text = format!("expected no user and no password in it, give a {secret} instead");
            problems.require(has_no_credentials, &[path], text, &error_text);
        }
        _ => problems.add(path, Some(&text.show_redacted()), "expected an http:// or https:// URL"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_of_the_internet_are_public() {
        let public = "1.2.3.4 100.63.255.255 100.128.0.0 172.32.0.1 223.255.255.255 2a00:1::1 2001:200::1 \
            ::ffff:1.2.3.4 64:ff9b::1.2.3.4 2002:102:304::1";
        let others = "0.0.0.0 0.1.2.3 10.0.0.1 100.64.0.1 127.9.9.9 169.254.1.1 172.31.0.1 192.0.0.8 192.0.2.1 \
            192.168.1.1 198.19.0.1 224.0.0.1 255.255.255.255 :: ::1 ::10.0.0.1 ::ffff:127.0.0.1 64:ff9b::10.0.0.1 \
            64:ff9b:1::1 2001::1 2001:db8::1 2002:a00:1::1 fd00::1 fe80::1 fec0::1 ff02::1";
        for (addresses, expected) in [(public, true), (others, false)] {
            for address in addresses.split(' ') {
                assert_eq!(is_public(address.parse().unwrap()), expected, "{address}");
            }
        }
    }
}
