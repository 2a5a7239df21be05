//! Takes the addresses of removed entries off the providers' own lists, which would go on refusing them.

use postrider_proto::v1;

use crate::{
    CommandError,
    connection::{ConnectionOptions, OperatorClient},
    output,
};

/// Removes an address, and prints a note if a provider may still have it.
pub(super) async fn remove_or_warn(
    address: &str,
    sender_domain: &str,
    service: &ConnectionOptions,
    client: &mut OperatorClient,
) -> Result<(), CommandError> {
    output::clear_progress();
    output::show_progress(&format!("at the providers: {address} …"));
    let failures = remove(address, sender_domain, service, client).await;
    for failure in failures.unwrap_or_else(|error| vec![error.to_string()]) {
        output::clear_progress();
        output::print_note(&format!("a provider may still have {address} on its own list: {failure}"))?;
        output::print_note(&format!("`postrider suppressions remove {address}` tries again"))?;
    }
    Ok(())
}

/// Returns why providers have not removed the address.
async fn remove(
    address: &str,
    sender_domain: &str,
    service: &ConnectionOptions,
    client: &mut OperatorClient,
) -> Result<Vec<String>, CommandError> {
    // An address with another entry stays at the providers. `RemoveSuppression` would remove that entry too.
    let filter = Some(v1::SuppressionFilter { address: address.to_owned(), ..Default::default() });
    let request = v1::ListSuppressionsRequest { filter, ..Default::default() };
    if !client.list_suppressions(service.request(request)).await?.into_inner().suppressions.is_empty() {
        return Ok(Vec::new());
    }
    let request = v1::RemoveSuppressionRequest {
        address: address.to_owned(),
        sender_domain: sender_domain.to_owned(),
        ..Default::default()
    };
    let removals = client.remove_suppression(service.request(request)).await?.into_inner().providers;
    let failed = removals.iter().filter(|removal| removal.result() == v1::RemovalResult::Failed);
    Ok(failed.map(|removal| format!("{}: {}", removal.provider, removal.detail)).collect())
}
