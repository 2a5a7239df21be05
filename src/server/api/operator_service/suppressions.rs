//! Reads the requests about the suppression list, and converts its entries.

use postrider_email::delivery::{ProviderName, SuppressionEntry, SuppressionReason};
use postrider_operations::{
    operator::{AddressRemoval, EntryRemoval, ImportRequest, input},
    suppression_csv::{DateOrder, ImportOptions},
};
use postrider_proto::v1 as pb;
use postrider_provider::{ListSelection, Removal};
use postrider_store::SuppressionFilter;
use prost_types::Timestamp;
use time::OffsetDateTime;
use tonic::Status;

use crate::{
    api::{
        context::check_count,
        errors::{self, OrStatus as _},
    },
    contract::{from_proto, to_proto},
};

pub(super) fn read_filter(filter: Option<pb::SuppressionFilter>) -> Result<SuppressionFilter, Status> {
    let filter = filter.unwrap_or_default();
    let text = input::suppression_filter(&filter.address, &filter.domain, &filter.client).or_status()?;
    Ok(SuppressionFilter {
        reason: read_reason("filter.reason", filter.reason)?,
        since: read_time("filter.created_after", filter.created_after)?,
        before: read_time("filter.created_before", filter.created_before)?,
        added_since: read_time("filter.added_after", filter.added_after)?,
        added_before: read_time("filter.added_before", filter.added_before)?,
        import_id: input::import_id("filter.import_id", &filter.import_id).or_status()?,
        ..text
    })
}

fn read_time(field: &str, time: Option<Timestamp>) -> Result<Option<OffsetDateTime>, Status> {
    from_proto::time(field, time).map_err(|violation| errors::invalid_field(field, violation.description))
}

pub(super) fn read_address_removal(request: pb::RemoveSuppressionRequest) -> Result<AddressRemoval, Status> {
    Ok(AddressRemoval {
        address: input::address("address", &request.address).or_status()?,
        client: input::client("client", &request.client).or_status()?,
        only_for_all_clients: false,
        lists: ListSelection {
            sender_domain: input::domain("sender_domain", &request.sender_domain).or_status()?,
            reason: read_reason("provider_list_reason", request.provider_list_reason)?,
            reported_by: (!request.reported_by.is_empty()).then(|| ProviderName::new(&request.reported_by)),
        },
        local_only: request.local_only,
    })
}

pub(super) fn read_entry_removal(request: &pb::RemoveSuppressionsRequest) -> Result<EntryRemoval, Status> {
    let mut filter = read_filter(request.filter.clone())?;
    if !request.addresses.is_empty() {
        check_count("addresses", request.addresses.len())?;
        let mut keys = Vec::new();
        for (index, text) in request.addresses.iter().enumerate() {
            keys.push(input::address(&format!("addresses[{index}]"), text).or_status()?.key());
        }
        filter.addresses = Some(keys);
    }
    Ok(EntryRemoval { filter, only_for_all_clients: request.only_for_all_clients, dry_run: request.dry_run })
}

/// Each condition of an import takes a pass through the file.
const MAX_CONDITIONS: usize = 20;

pub(super) fn read_import(request: pb::ImportSuppressionsRequest) -> Result<ImportRequest, Status> {
    let date_order = match pb::DateOrder::try_from(request.date_order) {
        Ok(pb::DateOrder::Unspecified) => None,
        Ok(pb::DateOrder::DayFirst) => Some(DateOrder::DayFirst),
        Ok(pb::DateOrder::MonthFirst) => Some(DateOrder::MonthFirst),
        Err(_) => return Err(errors::invalid_field("date_order", format!("has no value {}", request.date_order))),
    };
    let client = input::client("client", &request.client).or_status()?;
    let reason = read_reason("reason", request.reason)?;
    let pb::ImportSuppressionsRequest { csv, import_id, skip_invalid, dry_run, conditions, all_rows, .. } = request;
    if conditions.len() > MAX_CONDITIONS {
        return Err(errors::invalid_field("conditions", format!("has more than {MAX_CONDITIONS} entries")));
    }
    let chosen = (all_rows || !conditions.is_empty()).then_some(conditions);
    let options = ImportOptions { client, reason, date_order, chosen, all_rows };
    Ok(ImportRequest { csv, options, import_id, skip_invalid, dry_run })
}

pub(super) fn read_reason(field: &str, value: i32) -> Result<Option<SuppressionReason>, Status> {
    match SuppressionReason::ALL.into_iter().find(|&reason| to_proto::suppression_reason(reason) as i32 == value) {
        None if value != 0 => Err(errors::invalid_field(field, format!("has no value {value}"))),
        reason => Ok(reason),
    }
}

pub(super) fn entry(entry: SuppressionEntry) -> pb::Suppression {
    pb::Suppression {
        address: entry.address,
        client: entry.client.map(|client| client.to_string()).unwrap_or_default(),
        reason: to_proto::suppression_reason(entry.reason).into(),
        created_at: Some(to_proto::timestamp(entry.created_at)),
        provider: entry.provider.map(to_proto::name).unwrap_or_default(),
        message_id: entry.message_id.map(|id| id.to_string()).unwrap_or_default(),
        code: entry.code,
        detail: entry.detail,
    }
}

/// Converts the result of removing an address from a provider's own suppression list.
pub(super) fn removal((provider, removal): (ProviderName, Removal)) -> pb::ProviderRemoval {
    let (result, detail) = match removal {
        Removal::Removed => (pb::RemovalResult::Removed, String::new()),
        Removal::NotListed => (pb::RemovalResult::NotListed, String::new()),
        Removal::Failed(detail) => (pb::RemovalResult::Failed, detail),
    };
    pb::ProviderRemoval { provider: to_proto::name(provider), result: result.into(), detail }
}
