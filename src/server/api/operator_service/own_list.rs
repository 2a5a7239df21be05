//! Restricts the calls of a client with the scope `list` to its own messages.
//!
//! A filter on the client is not enough. A list goes through the messages of all clients, and a page can end at any of
//! them. So a plain page token can hold the ID of another client's message, and `searched_back_to` its time.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use postrider_config::ClientScope;
use postrider_email::message::ClientId;
use postrider_operations::operator::Operator;
use postrider_proto::v1 as pb;
use postrider_store::PageTokenKey;
use tonic::{Request, Status};

use super::messages::unknown_token;
use crate::api::{
    context::client_id,
    errors::{self, OrStatus as _},
    layers::auth::OnlyOwnMessages,
};

/// A call that lists only its client's messages.
pub(super) struct OwnList {
    key: PageTokenKey,
}

/// The caller, if the call may concern only its own messages.
pub(super) fn owner<T>(request: &Request<T>) -> Result<Option<ClientId>, Status> {
    request.extensions().get::<OnlyOwnMessages>().map(|_| client_id(request.metadata().as_ref())).transpose()
}

/// Narrows a filter to the messages of their owner. To name another client takes the scope `needed`.
pub(super) fn narrow(filter: &mut pb::MessageFilter, owner: &ClientId, needed: ClientScope) -> Result<(), Status> {
    if !filter.client.is_empty() && filter.client != owner.as_str() {
        return Err(errors::scope_missing(needed));
    }
    filter.client = owner.to_string();
    Ok(())
}

/// Narrows the request to the caller's messages, and decrypts its page token. A caller who may see every client gets no
/// `OwnList`, and the request as it is.
pub(super) async fn restrict(
    operator: &Operator,
    request: Request<pb::ListMessagesRequest>,
) -> Result<(Option<OwnList>, pb::ListMessagesRequest), Status> {
    let owner = owner(&request)?;
    let mut request = request.into_inner();
    let Some(owner) = owner else { return Ok((None, request)) };
    narrow(request.filter.get_or_insert_default(), &owner, ClientScope::Inspect)?;

    let key = operator.store.outbox.page_token_key().await.or_status()?;
    if !request.page_token.is_empty() {
        let encrypted = URL_SAFE_NO_PAD.decode(&request.page_token).map_err(|_| unknown_token())?;
        request.page_token = key.decrypt(encrypted).ok_or_else(unknown_token)?;
    }
    Ok((Some(OwnList { key }), request))
}

impl OwnList {
    /// Encrypts the page token, and clears the fields that are computed from the messages or names of all clients.
    pub(super) fn hide_other_clients(&self, page: &mut pb::ListMessagesResponse) {
        if !page.next_page_token.is_empty() {
            page.next_page_token = URL_SAFE_NO_PAD.encode(self.key.encrypt(&page.next_page_token));
        }
        page.searched_back_to = None;
        page.searched_since = None;
        page.hint.clear();
    }
}
