//! Reads the request of an erasure, and writes its response. A page token is valid for the same address or filter only.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use postrider_operations::operator::{ErasePosition, EraseRequest, Erased, ErasedPage, input};
use postrider_proto::{v1 as pb, v1::message_selection::Selection};
use postrider_store::ErasureMode;
use tonic::Status;

use super::{
    messages::{read_page_token, read_selection, unknown_token, write_page_token},
    read_page_size,
};
use crate::api::errors::{self, OrStatus as _};

/// While an erasure counts, its token has the hashes of the other people before this separator.
const SEPARATOR: char = '.';

pub(super) fn read_request(request: &pb::EraseMessagesRequest) -> Result<EraseRequest, Status> {
    Ok(EraseRequest {
        erased: read_erased(request)?,
        page_size: read_page_size(request.page_size)?,
        from: read_position(request)?,
        mode: mode(request),
        allow_other_people: request.allow_other_people,
    })
}

fn read_erased(request: &pb::EraseMessagesRequest) -> Result<Erased, Status> {
    if request.selection.is_none() {
        return input::address("address", &request.address).or_status().map(Erased::Person);
    }
    // A process that does not know `selection` would erase all messages of the address. Without one, it refuses the call.
    if !request.address.is_empty() {
        return Err(errors::invalid_field("selection", "cannot be used together with address"));
    }
    read_selection(request.selection.clone()).map(Erased::Selection)
}

pub(super) fn response(request: &pb::EraseMessagesRequest, page: ErasedPage) -> pb::EraseMessagesResponse {
    let list = list_of(request);
    let next_page_token = match page.next {
        None => String::new(),
        Some(ErasePosition::Erasing(next)) => write_page_token(&list, next),
        Some(ErasePosition::Counting(next, others)) => {
            let hashes = URL_SAFE_NO_PAD.encode(Vec::from_iter(others).concat());
            format!("{hashes}{SEPARATOR}{}", write_page_token(&list, next))
        }
    };
    pb::EraseMessagesResponse {
        count: page.count,
        as_sender: page.as_sender,
        refused_emails: page.refused_emails,
        uncompared_subjects: page.uncompared_subjects,
        still_on_their_way: page.still_on_their_way,
        next_page_token,
    }
}

fn mode(request: &pb::EraseMessagesRequest) -> ErasureMode {
    if request.dry_run { ErasureMode::DryRun } else { ErasureMode::Erase }
}

fn read_position(request: &pb::EraseMessagesRequest) -> Result<Option<ErasePosition>, Status> {
    let list = list_of(request);
    let Some((hashes, token)) = request.page_token.split_once(SEPARATOR) else {
        return Ok(read_page_token(&list, &request.page_token)?.map(ErasePosition::Erasing));
    };
    let cursor = read_page_token(&list, token)?.ok_or_else(unknown_token)?;
    let hashes = URL_SAFE_NO_PAD.decode(hashes).map_err(|_| unknown_token())?;
    let (others, []) = hashes.as_chunks() else { return Err(unknown_token()) };
    Ok(Some(ErasePosition::Counting(cursor, others.iter().copied().collect())))
}

/// The list to which the page tokens are bound.
fn list_of(request: &pb::EraseMessagesRequest) -> pb::ListMessagesRequest {
    let of_address = || pb::MessageFilter { recipient: request.address.clone(), ..Default::default() };
    let filter = filter_of(request).cloned().unwrap_or_else(of_address);
    pb::ListMessagesRequest { filter: Some(filter), ..Default::default() }
}

fn filter_of(request: &pb::EraseMessagesRequest) -> Option<&pb::MessageFilter> {
    match request.selection.as_ref()?.selection.as_ref()? {
        Selection::Filter(filter) => Some(filter),
        Selection::Ids(_) => None,
    }
}
