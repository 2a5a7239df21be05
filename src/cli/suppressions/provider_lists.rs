//! Takes the addresses of removed entries off the providers' own lists, which would go on refusing them.

use postrider_proto::v1;

use super::reason_name;
use crate::{
    CommandError,
    connection::{ConnectionOptions, OperatorClient},
    output,
};

/// Removes the address of an entry from the lists for its reason, and prints a note if a provider may still have it.
pub(super) async fn remove_or_warn(
    entry: &v1::Suppression,
    sender_domain: &str,
    service: &ConnectionOptions,
    client: &mut OperatorClient,
) -> Result<(), CommandError> {
    let address = &entry.address;
    let failures = remove(entry, sender_domain, service, client).await;
    for failure in failures.unwrap_or_else(|error| vec![error.to_string()]) {
        output::clear_progress();
        output::print_note(&format!("a provider may still have {address} on its own list: {failure}"))?;
        output::print_note(&format!("remove it there, or run: {}", retry_command(entry, sender_domain)))?;
    }
    Ok(())
}

/// Whether Postrider's list has any entry for the address.
pub(super) async fn is_suppressed(
    address: &str,
    service: &ConnectionOptions,
    client: &mut OperatorClient,
) -> Result<bool, CommandError> {
    let filter = Some(v1::SuppressionFilter { address: address.to_owned(), ..Default::default() });
    let request = v1::ListSuppressionsRequest { filter, ..Default::default() };
    Ok(!client.list_suppressions(service.request(request)).await?.into_inner().suppressions.is_empty())
}

/// The command that asks the providers for the same removal again.
fn retry_command(entry: &v1::Suppression, sender_domain: &str) -> String {
    let reason = reason_name(entry).to_ascii_lowercase();
    let mut command =
        format!("postrider suppressions remove --reason {reason} --reported-by {}", shell_word(&entry.provider));
    if !sender_domain.is_empty() {
        command += &format!(" --sender-domain {}", shell_word(sender_domain));
    }
    format!("{command} -- {}", shell_word(&entry.address))
}

/// An address can have characters that a shell would evaluate, such as `$` and `'`.
fn shell_word(text: &str) -> String {
    if text.chars().all(|c| c.is_ascii_alphanumeric() || "@._+-".contains(c)) {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}

/// Returns why providers have not removed the address.
async fn remove(
    entry: &v1::Suppression,
    sender_domain: &str,
    service: &ConnectionOptions,
    client: &mut OperatorClient,
) -> Result<Vec<String>, CommandError> {
    // An address with another entry stays at the providers. `RemoveSuppression` would remove that entry too.
    if is_suppressed(&entry.address, service, client).await? {
        return Ok(Vec::new());
    }
    let request = v1::RemoveSuppressionRequest {
        address: entry.address.clone(),
        sender_domain: sender_domain.to_owned(),
        provider_list_reason: entry.reason,
        reported_by: entry.provider.clone(),
        ..Default::default()
    };
    let removals = client.remove_suppression(service.request(request)).await?.into_inner().providers;
    let failed = removals.iter().filter(|removal| removal.result() == v1::RemovalResult::Failed);
    Ok(failed.map(|removal| format!("{}: {}", removal.provider, removal.detail)).collect())
}
