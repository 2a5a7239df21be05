//! Collects what is known about the emails of a send call, so that a refusal can say which emails it was about.
//!
//! The layer that records refusals sees only headers. The code that decodes the request tells it the rest.

use std::sync::Arc;

use http::{Extensions, HeaderMap};
use parking_lot::Mutex;
use postrider_email::message::{SubjectPrivacy, TraceContext};
use postrider_intake::EmailSummary;
use postrider_proto::v1 as pb;

use super::{
    context::{MAX_ENTRIES, correlation_id},
    idempotency_header, sensitive_header,
};
use crate::contract::email_summary;

/// The emails of a call. It is an extension of the request, and clones share their state.
#[derive(Clone, Default)]
pub(super) struct SendCall(Arc<Mutex<Vec<Option<EmailSummary>>>>);

impl SendCall {
    /// Begins with one email, of which only the IDs in the headers are known.
    pub(super) fn from_headers(headers: &HeaderMap) -> Self {
        let key = headers.get(idempotency_header::HEADER).and_then(|key| key.to_str().ok());
        let email = EmailSummary {
            idempotency_key: EmailSummary::name(key.unwrap_or_default()),
            correlation_id: correlation_id(headers, &TraceContext::default()).unwrap_or_default(),
            privacy: SubjectPrivacy::of_request(sensitive_header::is_set(headers)),
            ..EmailSummary::default()
        };
        Self(Arc::new(Mutex::new(vec![Some(email)])))
    }

    pub(super) fn of(extensions: &Extensions) -> Self {
        extensions.get::<Self>().cloned().unwrap_or_default()
    }

    /// Describes the decoded requests. `correlation_id` is the one of the call.
    pub(super) fn set_requests(&self, requests: &[pb::SendEmailRequest], correlation_id: Option<&str>) {
        if !requests.is_empty() {
            let summarize = |request: &pb::SendEmailRequest| {
                (!request.validate_only).then(|| email_summary::of_request(request, correlation_id))
            };
            *self.0.lock() = requests.iter().take(MAX_ENTRIES).map(summarize).collect();
        }
    }

    /// Describes a request whose JSON does not fit the contract, by the fields that do.
    pub(super) fn set_invalid_json(&self, json: &[u8]) {
        let from_headers = self.0.lock().first().cloned().flatten().unwrap_or_default();
        let mut requests = email_summary::lenient_requests(json, &from_headers.idempotency_key);
        requests.iter_mut().for_each(|request| request.sensitive |= from_headers.privacy == SubjectPrivacy::Hidden);
        self.set_requests(&requests, Some(&from_headers.correlation_id));
    }

    /// Leaves an email out of the refusal of its call, because it was accepted.
    pub(super) fn set_accepted(&self, index: usize) {
        if let Some(email) = self.0.lock().get_mut(index) {
            *email = None;
        }
    }

    /// Takes one entry for each email of the call. It is `None` for an email with `validate_only`, whose error is not a
    /// refusal.
    pub(super) fn take(&self) -> Vec<Option<EmailSummary>> {
        std::mem::take(&mut *self.0.lock())
    }
}
