//! Takes the addresses of removed entries off the providers' own lists, which would go on refusing them.

use postrider_proto::v1;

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
    output::clear_progress();
    output::show_progress(&format!("at the providers: {address} …"));
    let failures = remove(entry, sender_domain, service, client).await;
    for failure in failures.unwrap_or_else(|error| vec![error.to_string()]) {
        output::clear_progress();
        output::print_note(&format!("a provider may still have {address} on its own list: {failure}"))?;
        output::print_note(&format!(
            "remove it there, or run `postrider suppressions remove {address}`, which also removes its unsubscribes \
             and complaints at all providers"
        ))?;
    }
    Ok(())
}

/// Returns why providers have not removed the address.
async fn remove(
    entry: &v1::Suppression,
    sender_domain: &str,
    service: &ConnectionOptions,
    client: &mut OperatorClient,
) -> Result<Vec<String>, CommandError> {
    // An address with another entry stays at the providers. `RemoveSuppression` would remove that entry too.
    let filter = Some(v1::SuppressionFilter { address: entry.address.clone(), ..Default::default() });
    let request = v1::ListSuppressionsRequest { filter, ..Default::default() };
    if !client.list_suppressions(service.request(request)).await?.into_inner().suppressions.is_empty() {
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
