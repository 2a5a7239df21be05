//! `EmailService`: sends email, and returns the status of messages.

use std::{slice, sync::Arc};

use futures_util::{StreamExt as _, stream::BoxStream};
use http::Extensions;
use postrider_email::{
    message::{ClientId, MessageId},
    policy::EmailRequest,
};
use postrider_intake::{self as intake, Caller, IntakeResult, Protocol, RefusedCall};
use postrider_operations::status::EmailResult;
use postrider_proto::{may_have_been_sent, v1 as pb, v1::email_service_server::EmailService};
use prost::Message as _;
use tonic::{Code, Request, Response, Status};

use super::{
    batch_status::batch_status,
    connect::{ConnectCall, ResendCall, Scheduled},
    connections::connection::until_closing,
    context::{self, ApiContext, Reply, check_count, split_client},
    errors::{self, IntoStatus as _, OrStatus as _},
    idempotency_header,
    layers::refusals::caller_ip,
    send_call::SendCall,
    sensitive_header,
    stream_events::{EventStreams, StreamItem},
    watch_status::{StatusPoller, StatusUpdate, watch},
};
use crate::contract::{from_proto, to_proto};

#[derive(Clone)]
pub(super) struct EmailApi {
    pub(super) context: Arc<ApiContext>,
    pub(super) watchers: Arc<StatusPoller>,
    pub(super) event_streams: Arc<EventStreams>,
}

#[tonic::async_trait]
impl EmailService for EmailApi {
    type WatchStatusStream = BoxStream<'static, StatusUpdate>;
    type StreamEventsStream = BoxStream<'static, StreamItem>;

    async fn send_email(&self, request: Request<pb::SendEmailRequest>) -> Reply<pb::SendEmailResponse> {
        let (metadata, extensions, mut request) = request.into_parts();
        let caller = context::caller(metadata.as_ref());
        let marked = sensitive_header::apply(metadata.as_ref(), slice::from_mut(&mut request));
        let applied = idempotency_header::apply(metadata.as_ref(), &mut request);
        SendCall::of(&extensions).set_requests(slice::from_ref(&request), correlation_id_of(&caller));
        marked.and(applied)?;
        let size_bytes = request.encoded_len();
        let has_key = !request.idempotency_key.is_empty();
        let requests = email_requests(vec![request], &extensions);
        let mut answers = self.context.intake.accept(caller?, requests, size_bytes).await.or_status()?;
        let answer = answers.pop().unwrap_or(Err(intake::Error::Panicked));
        let result = answer.map_err(|error| send_error(error, has_key))?;
        Ok(Response::new(to_proto::intake_result(result)))
    }

    async fn get_status(&self, request: Request<pb::GetStatusRequest>) -> Reply<pb::GetStatusResponse> {
        let (client, request) = split_client(request)?;
        let id = self.context.resolve_id(&client, &request.message_id, &request.idempotency_key).await?;
        let message = self.context.statuses.find(id, Some(&client)).await.or_status()?;
        let message = message.ok_or_else(|| self.context.not_found(&client, id))?;
        let now = self.context.store.outbox.clock().now();
        tracing::Span::current().record("postrider.correlation_id", message.correlation_id.as_str());
        let is_scheduled = message.is_scheduled;
        let result = self.context.statuses.result(&message).await.or_status()?;
        let mut response = Response::new(self.context.status_response(id, message, result, now));
        if is_scheduled {
            response.extensions_mut().insert(Scheduled);
        }
        Ok(response)
    }

    async fn send_email_batch(&self, request: Request<pb::SendEmailBatchRequest>) -> Reply<pb::SendEmailBatchResponse> {
        use pb::send_email_batch_result::Result as ItemResult;
        let (metadata, extensions, mut request) = request.into_parts();
        let caller = context::caller(metadata.as_ref());
        let marked = sensitive_header::apply(metadata.as_ref(), &mut request.requests);
        let lacked_keys = Vec::from_iter(request.requests.iter().map(|request| request.idempotency_key.is_empty()));
        let checked = check_count("requests", request.requests.len())
            .and_then(|()| idempotency_header::apply_to_batch(metadata.as_ref(), &mut request.requests));
        let send_call = SendCall::of(&extensions);
        send_call.set_requests(&request.requests, correlation_id_of(&caller));
        marked.and(checked)?;
        let size_bytes = request.encoded_len();
        let caller = caller?;
        let client = caller.client.clone();
        let protocol = if extensions.get::<ConnectCall>().is_some() { Protocol::Http } else { Protocol::Grpc };
        let requests = email_requests(request.requests, &extensions).zip(lacked_keys);
        let requests = requests.map(|(request, is_key_by_position)| EmailRequest { is_key_by_position, ..request });
        let answers = if extensions.get::<ResendCall>().is_some_and(|call| call.is_strict) {
            let answers = self.context.intake.accept_if_all_valid(caller, requests, size_bytes).await.or_status()?;
            check_strict_batch(&answers, &send_call)?;
            answers
        } else {
            self.context.intake.accept(caller, requests, size_bytes).await.or_status()?
        };
        let mut response = pb::SendEmailBatchResponse::default();
        for (answer, email) in answers.into_iter().zip(send_call.take()) {
            let result = match answer.or_status() {
                Ok(result) => ItemResult::Response(to_proto::intake_result(result)),
                Err(error) => {
                    if let Some(email) = email {
                        let from = caller_ip(&extensions);
                        let reason = errors::reason_of(&error).as_str();
                        let call = RefusedCall {
                            client: Some(&client),
                            is_revoked: false,
                            from,
                            protocol,
                            reason,
                            detail: error.message(),
                        };
                        self.context.intake.refusals().record(call, vec![email]);
                    }
                    ItemResult::Error(errors::batch_item_error(&error))
                }
            };
            response.results.push(pb::SendEmailBatchResult { result: Some(result) });
        }
        Ok(Response::new(response))
    }

    async fn batch_get_status(&self, request: Request<pb::BatchGetStatusRequest>) -> Reply<pb::BatchGetStatusResponse> {
        let (client, request) = split_client(request)?;
        Box::pin(batch_status(&self.context, &client, request.message_ids)).await
    }

    async fn watch_status(&self, request: Request<pb::WatchStatusRequest>) -> Reply<Self::WatchStatusStream> {
        let (metadata, extensions, request) = request.into_parts();
        let updates = Box::pin(watch(&self.context, &self.watchers, &metadata.into_headers(), request)).await?;
        Ok(Response::new(until_closing(&extensions, updates).boxed()))
    }

    async fn stream_events(&self, request: Request<pb::StreamEventsRequest>) -> Reply<Self::StreamEventsStream> {
        let (metadata, extensions, request) = request.into_parts();
        let events = self.event_streams.open(context::client_id(metadata.as_ref())?, request).await?;
        Ok(Response::new(until_closing(&extensions, events).boxed()))
    }

    async fn cancel_email(&self, request: Request<pb::CancelEmailRequest>) -> Reply<pb::CancelEmailResponse> {
        let (client, request) = split_client(request)?;
        let id = self.context.resolve_id(&client, &request.message_id, &request.idempotency_key).await?;
        let outbox = &self.context.store.outbox;
        let mut status = outbox.cancel(&[id], Some(&client)).await.or_status()?.pop().flatten();
        let mut canceled_id = id;
        // The ID may belong to a duplicate request. In that case, cancel the message that it duplicates.
        if status.is_none()
            && let Some(original) = outbox.resolve_alias(id).await.or_status()?
        {
            canceled_id = original;
            status = outbox.cancel(&[original], Some(&client)).await.or_status()?.pop().flatten();
        }
        let status = status.ok_or_else(|| self.context.not_found(&client, id))?;
        tracing::debug!(message_id = %id, status = status.as_str(), "a message was canceled");
        let status = to_proto::status(status);
        let (result, of_recipients) = self.results_of(id, &client).await?;
        let results = of_recipients.into_iter().chain([result]).map(to_proto::email_result);
        Ok(Response::new(pb::CancelEmailResponse {
            status: status.into(),
            may_have_been_sent: may_have_been_sent(status, results),
            result: to_proto::email_result(result).into(),
            message_id: canceled_id.to_string(),
        }))
    }
}

impl EmailApi {
    /// The result of a message, and that of each recipient. A message that cannot be read can still be canceled, and
    /// its result is unknown.
    async fn results_of(&self, id: MessageId, client: &ClientId) -> Result<(EmailResult, Vec<EmailResult>), Status> {
        let statuses = &self.context.statuses;
        let Some(Ok(message)) = statuses.find_all(&[id], Some(client)).await.or_status()?.remove(&id) else {
            return Ok((EmailResult::Unknown, Vec::new()));
        };
        let decided = statuses.result(&message).await.or_status()?;
        Ok((decided.result, decided.recipients.iter().map(|recipient| recipient.result).collect()))
    }
}

/// Converts the error of `SendEmail`. After UNAVAILABLE the email may be stored, so without an idempotency key a gRPC
/// library must not retry it.
fn send_error(error: intake::Error, has_key: bool) -> Status {
    let mut status = error.into_status();
    if status.code() == Code::Unavailable && !has_key {
        status.metadata_mut().insert(errors::PUSHBACK, errors::NO_RETRY.into());
    }
    status
}

/// Converts the requests of a call, and adds the faults and the options that were found in their JSON.
fn email_requests(
    requests: Vec<pb::SendEmailRequest>,
    extensions: &Extensions,
) -> impl Iterator<Item = EmailRequest> + Send + use<> {
    let resend_call = extensions.get::<ResendCall>();
    let is_from_resend_api = resend_call.is_some();
    let is_from_send_email = resend_call.is_none();
    let mut readers = resend_call.map(ResendCall::take_readers).unwrap_or_default().into_iter();
    requests.into_iter().map(move |request| {
        let mut request = EmailRequest { is_from_send_email, is_from_resend_api, ..from_proto::email_request(request) };
        readers.next().unwrap_or_default().complete(&mut request);
        request
    })
}

/// Fails with the first error of a batch. Other emails can be stored if that error is a limit or a failure.
fn check_strict_batch(answers: &[intake::Answer], send_call: &SendCall) -> Result<(), Status> {
    let first_error = answers.iter().enumerate().find_map(|(index, answer)| Some((index, answer.as_ref().err()?)));
    let Some((index, error)) = first_error else { return Ok(()) };
    let mut accepted = 0;
    for (index, answer) in answers.iter().enumerate() {
        if matches!(answer, Ok(IntakeResult::New(_) | IntakeResult::Duplicate { .. })) {
            send_call.set_accepted(index);
            accepted += 1;
        }
    }
    Err(errors::batch_error(index, &error.clone().into_status(), accepted))
}

fn correlation_id_of(caller: &Result<Caller, Status>) -> Option<&str> {
    caller.as_ref().ok()?.correlation_id.as_deref()
}
