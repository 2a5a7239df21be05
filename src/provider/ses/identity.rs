//! Finds out which identity a refusal from Amazon SES is about, over its API or over SMTP. An identity is an address or
//! a domain that must be verified at SES.
//!
//! SES checks the addresses in From, Sender and Return-Path, and also the recipients while the account is in the SES
//! sandbox (not approved for production). It uses the same error text for all of them
//! (<https://docs.aws.amazon.com/ses/latest/dg/troubleshoot-smtp.html>). AWS IAM also uses a single error text for any
//! identity that the access policy does not allow.

use crate::http_api::request_context::contains_address;

/// The text that precedes the unverified identities in a refusal.
const BEFORE_UNVERIFIED_IDENTITIES: &str = "identities failed the check";

/// The text that precedes the name of an identity in its ARN.
const BEFORE_IDENTITY_IN_ARN: &str = ":identity/";

/// The identity that a refusal names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RefusedIdentity {
    /// The sender's address or domain.
    Sender,
    /// A recipient that is not verified: the account is in the sandbox.
    UnverifiedRecipient,
    /// Some other identity. The sender's other emails might not use it, so the refusal applies only to this email.
    Other,
}

impl RefusedIdentity {
    /// `None` if the refusal names no identity.
    pub(crate) fn find<'a>(
        refusal: &str,
        senders: &[&str],
        mut recipients: impl Iterator<Item = &'a str>,
    ) -> Option<Self> {
        let refusal = refusal.to_lowercase();
        let unverified = refusal.split_once(BEFORE_UNVERIFIED_IDENTITIES).map(|(_, identities)| identities);
        let identities = unverified.or_else(|| denied_identity(&refusal))?;
        // Text without a dot is not an address or a domain, so it names no identity.
        if !identities.trim_end_matches('.').contains('.') {
            return None;
        }
        if senders.iter().any(|sender| contains_address(identities, sender) || names_domain_of(identities, sender)) {
            Some(Self::Sender)
        } else if unverified.is_some() && recipients.any(|recipient| contains_address(identities, recipient)) {
            Some(Self::UnverifiedRecipient)
        } else {
            Some(Self::Other)
        }
    }
}

/// The identity in "… is not authorized to perform 'ses:SendRawEmail' on resource 'arn:…:identity/shop.example'".
fn denied_identity(refusal: &str) -> Option<&str> {
    let (_, rest) = refusal.split_once(BEFORE_IDENTITY_IN_ARN)?;
    Some(rest.split_whitespace().next()?.trim_end_matches(['\'', '`', '"', '.']))
}

/// Whether one of the identities is the domain of the address, or a parent of that domain.
fn names_domain_of(identities: &str, address: &str) -> bool {
    let domain = format!(".{}", address.rsplit('@').next().unwrap_or_default().to_lowercase());
    let mut identities = identities.split([' ', ',']).map(|word| word.trim_end_matches('.'));
    identities.any(|identity| identity.contains('.') && domain.ends_with(&format!(".{identity}")))
}

#[cfg(test)]
mod tests {
    use super::{RefusedIdentity::*, *};

    fn find(refusal: &str) -> Option<RefusedIdentity> {
        RefusedIdentity::find(refusal, &["billing@mail.shop.example"], ["anna@example.com"].into_iter())
    }

    #[test]
    fn a_refusal_is_about_the_sender_only_if_it_names_its_address_or_domain() {
        // Each row has an identity, the result if SES calls it unverified, and the result if IAM denies it.
        let table = [
            ("Billing@mail.shop.example", Some(Sender), Some(Sender)),
            ("mail.shop.example", Some(Sender), Some(Sender)),
            ("shop.example", Some(Sender), Some(Sender)),
            ("anna@example.com", Some(UnverifiedRecipient), Some(Other)),
            ("root@mail.shop.example", Some(Other), Some(Other)),
            ("hop.example", Some(Other), Some(Other)),
            ("*", None, None),
        ];
        for (identity, unverified, denied) in table {
            let refusal = format!("The following identities failed the check in region EU-WEST-1: {identity}");
            assert_eq!(find(&refusal), unverified, "{identity}");
            let arn = format!("arn:aws:ses:eu-west-1:1:identity/{identity}");
            for resource in [format!("`{arn}'"), format!("{arn} because no policy allows it.")] {
                let refusal = format!("User is not authorized to perform ses:SendRawEmail on resource {resource}");
                assert_eq!(find(&refusal), denied, "{resource}");
            }
        }
    }
}
