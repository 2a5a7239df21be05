//! `OperatorService`. Each call reads its request, calls [`Operator`], and converts the result.
//!
//! To add a call, declare it in `proto/` and implement it here. Its callers need the scope (permission) `operate`,
//! unless `server/api/layers/access.rs` names another scope. Its logic and its audit log entry belong in
//! [`postrider_operations::operator`].

mod erasure;
mod messages;
mod overview;
mod own_list;
mod problems;
mod providers;
mod refused_emails;
mod report;
mod resend;
mod suppressions;
mod webhooks;

use std::time::Duration;

use futures_util::{StreamExt as _, stream::BoxStream};
use postrider_config::{ClientScope, DEFAULT_CLIENT};
use postrider_email::{delivery::SuppressionReason, message::ClientId};
use postrider_operations::{
    list::{Detail, MAX_ROWS},
    operator::{BulkCounts, BulkRequest, ExportPosition, LaneName, MessageContent, Operator, Selection, input},
    problems::Findings,
    status::{Disclosure, describe_copies},
    suppression_csv::Import,
};
use postrider_proto::{
    v1 as pb,
    v1::{message_selection, operator_service_server::OperatorService},
};
use postrider_shared_health::ProviderMode;
use postrider_store::{Actor, AuditSource, LaneMode, MessageStatus, Metadata};
use tokio::time::timeout;
use tonic::{Request, Response, Status};

use super::{
    connections::connection::until_closing,
    context::{ApiContext, Reply, client_id, read_id, reply, with_memory},
    errors::{self, OrStatus as _},
    layers::auth::{HideAddresses, may_operate},
};
use crate::contract::{from_proto, to_proto};

/// How long `ListLanes` waits for the message counts before it answers without them. Counting is slow when millions of
/// messages are waiting, which is when operators need the list most.
const LANE_COUNT_WAIT: Duration = Duration::from_secs(5);

#[derive(Clone)]
pub(super) struct OperatorApi {
    pub(super) context: ApiContext,
}

impl OperatorApi {
    fn operator(&self) -> &Operator {
        &self.context.operator
    }
}

#[tonic::async_trait]
impl OperatorService for OperatorApi {
    type GetReportStream = BoxStream<'static, Result<pb::GetReportResponse, Status>>;

    #[expect(deprecated, reason = "the API promises these fields")]
    async fn list_messages(&self, request: Request<pb::ListMessagesRequest>) -> Reply<pb::ListMessagesResponse> {
        let (own_list, request) = own_list::restrict(self.operator(), request).await?;
        let page_size = read_page_size(request.page_size)?;
        let from = messages::read_page_token(&request, &request.page_token)?;
        let query = messages::read_query(&request)?;
        let page_size = page_size.map(|size| if request.with_fates { size.min(MAX_ROWS) } else { size });
        let detail = if request.with_fates { Detail::Results } else { Detail::Summaries };
        let page = self.operator().list_messages(&query, detail, from, page_size).await.or_status()?;
        let is_empty = page.messages.is_empty() && from.is_none();
        let hint = if is_empty { self.operator().filter_hint(&query.filter).await.or_status()? } else { None };
        let listed = if request.with_fates {
            let with_reason = |row| {
                let reason = self.operator().reason(&row, Disclosure::Full);
                messages::row(row, reason)
            };
            page.messages.into_iter().map(with_reason).collect()
        } else {
            page.messages.into_iter().map(messages::summary).collect()
        };
        let mut response = pb::ListMessagesResponse {
            messages: listed,
            next_page_token: page.next.map(|next| messages::write_page_token(&request, next)).unwrap_or_default(),
            searched_back_to: page.searched_back_to.map(to_proto::timestamp),
            searched_since: page.searched_since.map(to_proto::timestamp),
            search_applied: query.search.is_some() || request.delivery != 0,
            recipient_filter_applied: request.filter.as_ref().is_some_and(from_proto::has_recipient_filter),
            failed_provider_applied: query.filter.failed_provider.is_some(),
            subject_applied: query.filter.subject.is_some(),
            sender_applied: query.filter.sender.is_some(),
            retention: self.operator().settings().retention.finished.try_into().ok(),
            hint: hint.unwrap_or_default(),
            uncompared_subjects: page.uncompared_subjects,
        };
        if let Some(own_list) = own_list {
            own_list.hide_other_clients(&mut response);
        }
        self.context.reply_within_budget(response)
    }

    #[expect(deprecated, reason = "the API promises these fields")]
    async fn list_refused_emails(
        &self,
        request: Request<pb::ListRefusedEmailsRequest>,
    ) -> Reply<pb::ListRefusedEmailsResponse> {
        let request = request.into_inner();
        let page_size = read_page_size(request.page_size)?;
        let (query, below) = refused_emails::read_request(request)?;
        let (emails, next) = self.operator().refused_emails(&query, below, page_size).await.or_status()?;
        self.context.reply_within_budget(pb::ListRefusedEmailsResponse {
            sender_applied: query.filter.sender.is_some(),
            emails: emails.into_iter().map(refused_emails::refused_email).collect(),
            next_page_token: next.map(|id| id.to_string()).unwrap_or_default(),
        })
    }

    async fn export_messages(&self, request: Request<pb::ExportMessagesRequest>) -> Reply<pb::ExportMessagesResponse> {
        let (actor, pb::ExportMessagesRequest { filter, search, refused, page_token }) = split_actor(request);
        let list = pb::ListMessagesRequest { filter: filter.clone(), search: search.clone(), ..Default::default() };
        let (query, from) = if refused {
            let (query, below) = refused_emails::read_request(pb::ListRefusedEmailsRequest {
                filter,
                search,
                page_token,
                ..Default::default()
            })?;
            (query, ExportPosition::Refused(below))
        } else {
            (messages::read_query(&list)?, ExportPosition::Messages(messages::read_page_token(&list, &page_token)?))
        };
        let page = self.operator().export(&actor, &query, from).await.or_status()?;
        let next_page_token = match page.next {
            Some(ExportPosition::Messages(Some(next))) => messages::write_page_token(&list, next),
            Some(ExportPosition::Refused(Some(next))) => next.to_string(),
            _ => String::new(),
        };
        let warning = match from {
            ExportPosition::Messages(None) => self.operator().retention_warning(&query.filter).unwrap_or_default(),
            _ => String::new(),
        };
        self.context.reply_within_budget(pb::ExportMessagesResponse { csv: page.csv.into(), next_page_token, warning })
    }

    async fn get_report(&self, request: Request<pb::GetReportRequest>) -> Reply<Self::GetReportStream> {
        let owner = own_list::owner(&request)?;
        let (_, extensions, mut request) = request.into_parts();
        if let Some(owner) = &owner {
            own_list::narrow(request.filter.get_or_insert_default(), owner, ClientScope::Inspect)?;
        }
        let report = self.operator().begin_report(report::read_request(request)?).await.or_status()?;
        Ok(Response::new(until_closing(&extensions, report::responses(self.operator().clone(), report)).boxed()))
    }

    async fn mark_refused_emails_seen(
        &self,
        request: Request<pb::MarkRefusedEmailsSeenRequest>,
    ) -> Reply<pb::MarkRefusedEmailsSeenResponse> {
        let (actor, request) = split_actor(request);
        let client =
            webhooks::read_client(&request.client)?.ok_or_else(|| errors::invalid_field("client", "is missing"))?;
        let count = self.operator().mark_refused_emails_seen(&actor, &client).await.or_status()?;
        Ok(reply(pb::MarkRefusedEmailsSeenResponse { count: count.try_into().unwrap_or(i64::MAX) }))
    }

    async fn get_message(&self, request: Request<pb::GetMessageRequest>) -> Reply<pb::GetMessageResponse> {
        let (actor, request) = split_actor(request);
        let id = read_id(&request.message_id)?;
        let (found, content) = if request.status_only {
            (self.operator().message(id).await.or_status()?, None)
        } else {
            self.operator().message_with_content(&actor, id).await.or_status()?
        };
        let memory = content.as_ref().map(|content| content.memory.clone());
        let note = content.as_ref().and_then(|content| content.message.marking_note()).map(|note| format!(" {note}"));
        let (request, mime) =
            content.map(|MessageContent { message, mime, .. }| (messages::original_request(message), mime)).unzip();
        let acceptance = self.operator().acceptance(&found).await.or_status()?;
        let now = self.context.store.outbox.clock().now();
        // The whole metadata is shown only with the content, whose views are audited.
        let found = MessageStatus { metadata: Metadata::default(), ..found };

        let result = self.context.statuses.result(&found).await.or_status()?;
        let summary =
            self.context.statuses.summary(&found, &result, now, Disclosure::Full) + describe_copies(&result).as_str();

        let answer = pb::GetMessageResponse {
            summary: summary + note.as_deref().unwrap_or(""),
            idempotency_key: acceptance.idempotency_key.unwrap_or_default(),
            priority: to_proto::priority(acceptance.priority).into(),
            submitted_by_smtp: acceptance.is_submitted,
            client: found.client.as_str().to_owned(),
            status: Some(self.context.status_response(id, found, result, now)),
            request,
            mime: mime.unwrap_or_default(),
        };
        Ok(with_memory(answer, memory))
    }

    async fn retry_messages(&self, request: Request<pb::RetryMessagesRequest>) -> Reply<pb::RetryMessagesResponse> {
        let may_operate = may_operate(&request);
        let (actor, pb::RetryMessagesRequest { selection, dry_run, include_outcome_unknown, explain, from_list }) =
            split_actor(request);
        let selection = messages::read_selection(selection)?;
        // The scope `support` may only retry a single message by its ID. Anything more needs `operate`.
        if !may_operate && !matches!(&selection, Selection::Ids(ids) if ids.len() == 1) {
            return Err(errors::scope_missing(ClientScope::Operate));
        }
        let request =
            BulkRequest { selection, dry_run, include_outcome_unknown, is_from_list: from_list, previewed: None };
        let skipped = if explain { self.operator().not_retryable(&request).await.or_status()? } else { Vec::new() };
        let is_preview = request.is_preview_of_ids();
        let result = self.operator().retry(&actor, request).await.or_status()?;
        let skipped = skipped.into_iter().map(messages::skipped).collect();
        Ok(reply(pb::RetryMessagesResponse {
            count: result.messages,
            skipped,
            may_have_arrived: result.skipped,
            message_ids: previewed_ids(&result, is_preview),
            uncompared_subjects: result.uncompared_subjects,
        }))
    }

    async fn resend_message(&self, request: Request<pb::ResendMessageRequest>) -> Reply<pb::ResendMessageResponse> {
        let may_operate = may_operate(&request);
        let (actor, request) = split_actor(request);
        let resent = self.operator().resend(&actor, resend::read_request(request, may_operate)?).await.or_status()?;
        Ok(reply(resend::response(resent)))
    }

    async fn resend_messages(&self, request: Request<pb::ResendMessagesRequest>) -> Reply<pb::ResendMessagesResponse> {
        let (actor, request) = split_actor(request);
        let page = self.operator().resend_matching(&actor, resend::read_bulk_request(&request)?).await.or_status()?;
        Ok(reply(resend::bulk_response(&request, page)))
    }

    async fn cancel_messages(&self, request: Request<pb::CancelMessagesRequest>) -> Reply<pb::CancelMessagesResponse> {
        let owner = own_list::owner(&request)?;
        let (actor, pb::CancelMessagesRequest { mut selection, dry_run }) = split_actor(request);
        if let Some(owner) = &owner
            && let Some(pb::MessageSelection { selection: Some(message_selection::Selection::Filter(filter)) }) =
                &mut selection
        {
            own_list::narrow(filter, owner, ClientScope::Operate)?;
            // Its own name is no condition. `cancel_own` adds it again.
            filter.client.clear();
        }
        let selection = messages::read_selection(selection)?;
        let request = BulkRequest { dry_run, ..BulkRequest::new(selection) };
        let is_preview = request.is_preview_of_ids();
        let result = match &owner {
            Some(owner) => self.operator().cancel_own(&actor, owner, request).await.or_status()?,
            None => self.operator().cancel(&actor, request).await.or_status()?,
        };
        Ok(reply(pb::CancelMessagesResponse {
            count: result.messages,
            may_have_been_sent: result.may_have_been_sent,
            message_ids: previewed_ids(&result, is_preview),
            uncompared_subjects: result.uncompared_subjects,
        }))
    }

    async fn confirm_messages(
        &self,
        request: Request<pb::ConfirmMessagesRequest>,
    ) -> Reply<pb::ConfirmMessagesResponse> {
        let (actor, pb::ConfirmMessagesRequest { selection, dry_run, note }) = split_actor(request);
        let request = BulkRequest { dry_run, ..BulkRequest::new(messages::read_selection(selection)?) };
        let skipped = self.operator().not_confirmable(&request).await.or_status()?;
        let is_preview = request.is_preview_of_ids();
        let result = self.operator().confirm(&actor, request, &note).await.or_status()?;
        let skipped = skipped.into_iter().map(messages::skipped).collect();
        Ok(reply(pb::ConfirmMessagesResponse {
            count: result.messages,
            skipped,
            message_ids: previewed_ids(&result, is_preview),
            uncompared_subjects: result.uncompared_subjects,
        }))
    }

    async fn erase_messages(&self, request: Request<pb::EraseMessagesRequest>) -> Reply<pb::EraseMessagesResponse> {
        let (actor, request) = split_actor(request);
        let page = self.operator().erase(&actor, erasure::read_request(&request)?).await;
        Ok(reply(erasure::response(&request, page.or_status()?)))
    }

    async fn list_failed_webhooks(
        &self,
        request: Request<pb::ListFailedWebhooksRequest>,
    ) -> Reply<pb::ListFailedWebhooksResponse> {
        let request = request.into_inner();
        let client = webhooks::read_client(&request.client)?;
        let page_size = read_page_size(request.page_size)?;
        let page =
            self.operator().failed_webhooks(client.as_ref(), &request.page_token, page_size).await.or_status()?;
        self.context.reply_within_budget(pb::ListFailedWebhooksResponse {
            webhooks: page.entries.into_iter().map(webhooks::failed_webhook).collect(),
            next_page_token: page.next_token.unwrap_or_default(),
        })
    }

    async fn retry_webhooks(&self, request: Request<pb::RetryWebhooksRequest>) -> Reply<pb::RetryWebhooksResponse> {
        let (actor, request) = split_actor(request);
        let (client, event) = webhooks::read_retry(&request)?;
        let count = self.operator().retry_webhooks(&actor, &client, event).await.or_status()?;
        Ok(reply(pb::RetryWebhooksResponse { count: count.try_into().unwrap_or(i64::MAX) }))
    }

    async fn list_suppressions(
        &self,
        request: Request<pb::ListSuppressionsRequest>,
    ) -> Reply<pb::ListSuppressionsResponse> {
        let request = request.into_inner();
        let page_size = read_page_size(request.page_size)?;
        let filter = suppressions::read_filter(request.filter)?;
        let page = self.operator().list_suppressions(&filter, &request.page_token, page_size).await.or_status()?;
        self.context.reply_within_budget(pb::ListSuppressionsResponse {
            suppressions: page.entries.into_iter().map(suppressions::entry).collect(),
            next_page_token: page.next_token.unwrap_or_default(),
        })
    }

    async fn add_suppression(&self, request: Request<pb::AddSuppressionRequest>) -> Reply<pb::AddSuppressionResponse> {
        let (actor, request) = split_actor(request);
        let address = input::address("address", &request.address).or_status()?;
        let reason = suppressions::read_reason("reason", request.reason)?.unwrap_or(SuppressionReason::Manual);
        let client = input::client("client", &request.client).or_status()?;
        let added =
            self.operator().add_suppression(&actor, &address, client, reason, request.detail).await.or_status()?;
        Ok(reply(pb::AddSuppressionResponse { added }))
    }

    async fn remove_suppression(
        &self,
        request: Request<pb::RemoveSuppressionRequest>,
    ) -> Reply<pb::RemoveSuppressionResponse> {
        let (actor, request) = split_actor(request);
        let result = self
            .operator()
            .unsuppress_address(&actor, suppressions::read_address_removal(request)?)
            .await
            .or_status()?;
        let providers = result.providers.into_iter().map(suppressions::removal).collect();
        Ok(reply(pb::RemoveSuppressionResponse { removed: result.count, providers }))
    }

    async fn remove_suppressions(
        &self,
        request: Request<pb::RemoveSuppressionsRequest>,
    ) -> Reply<pb::RemoveSuppressionsResponse> {
        let (actor, request) = split_actor(request);
        let removal = suppressions::read_entry_removal(&request)?;
        let (removed, page) =
            self.operator().remove_matching_entries(&actor, removal, &request.page_token).await.or_status()?;
        Ok(reply(pb::RemoveSuppressionsResponse {
            removed,
            suppressions: page.entries.into_iter().map(suppressions::entry).collect(),
            next_page_token: page.next_token.unwrap_or_default(),
        }))
    }

    async fn import_suppressions(
        &self,
        request: Request<pb::ImportSuppressionsRequest>,
    ) -> Reply<pb::ImportSuppressionsResponse> {
        let (actor, request) = split_actor(request);
        let result =
            self.operator().import_suppressions(&actor, suppressions::read_import(request)?).await.or_status()?;
        let Import { format, found, skipped, invalid, row_errors, entries: _ } = result.file;
        Ok(reply(pb::ImportSuppressionsResponse {
            found,
            added: result.added,
            skipped,
            invalid,
            problems: row_errors,
            format: format.into(),
            import_id: result.import_id,
        }))
    }

    async fn export_suppressions(
        &self,
        request: Request<pb::ExportSuppressionsRequest>,
    ) -> Reply<pb::ExportSuppressionsResponse> {
        let (actor, request) = split_actor(request);
        let filter = suppressions::read_filter(request.filter)?;
        let (csv, next) =
            self.operator().export_suppressions(&actor, &filter, &request.page_token).await.or_status()?;
        self.context.reply_within_budget(pb::ExportSuppressionsResponse {
            csv: csv.into(),
            next_page_token: next.unwrap_or_default(),
        })
    }

    async fn get_overview(&self, request: Request<pb::GetOverviewRequest>) -> Reply<pb::GetOverviewResponse> {
        let hours = overview::read_hours(request.into_inner().hours)?;
        let (counts, oldest_due) =
            tokio::try_join!(self.context.store.outbox.counts(), self.context.store.outbox.oldest_due()).or_status()?;
        let deliveries = Some(overview::deliveries(&self.operator().deliveries().await.or_status()?));
        let states = self.context.store.cluster.provider_states().await.or_status()?;
        let demotions =
            states.iter().flat_map(|state| providers::demotions(state.provider.as_str(), &state.demotions)).collect();
        let clients = Some(overview::clients(&self.context.store.statistics.clients(hours).await.or_status()?));
        let running = self.context.store.cluster.running_versions().await.or_status()?;
        let versions = running.into_iter().map(overview::running_version).collect();
        let saved_by_failover = self.context.store.statistics.recent_totals().await.or_status()?.saved_by_failover();
        let overview = to_proto::overview(&counts, &oldest_due);
        Ok(reply(pb::GetOverviewResponse { deliveries, demotions, clients, versions, saved_by_failover, ..overview }))
    }

    async fn list_problems(&self, request: Request<pb::ListProblemsRequest>) -> Reply<pb::ListProblemsResponse> {
        let Findings { problems: mut found, situation, .. } = self.operator().findings().await;
        // The auth layer sets `HideAddresses` if the caller's scope does not allow it to see email addresses.
        if request.extensions().get::<HideAddresses>().is_some() {
            found.iter_mut().for_each(problems::hide_addresses);
        }
        Ok(reply(problems::list(&found, &situation)))
    }

    async fn list_providers(&self, request: Request<pb::ListProvidersRequest>) -> Reply<pb::ListProvidersResponse> {
        let mut providers = self.operator().providers().await.or_status()?;
        if request.extensions().get::<HideAddresses>().is_some() {
            for problem in providers.iter_mut().flat_map(|provider| &mut provider.assessment.problem) {
                problem.reply.clear();
            }
        }
        let coverage = self.operator().backup_coverage(&providers).await.or_status()?;
        let chains = self.operator().chains(&providers);
        let chains = chains.into_iter().map(|chain| providers::chain(chain, &coverage)).collect();
        let usage = self.operator().provider_usage(&providers, &coverage).await.or_status()?;
        let providers = providers.into_iter().zip(usage).map(providers::provider_with_usage).collect();
        Ok(reply(pb::ListProvidersResponse { providers, chains }))
    }

    async fn test_provider(&self, request: Request<pb::TestProviderRequest>) -> Reply<pb::TestProviderResponse> {
        let (actor, pb::TestProviderRequest { provider, from, to, full }) = split_actor(request);
        let tests = if full {
            self.operator().test_provider_in_full(&actor, &provider, &from, &to).await.or_status()?
        } else {
            self.operator().test_providers(&actor, &provider, &from, &to).await.or_status()?
        };
        Ok(reply(pb::TestProviderResponse { tests: tests.into_iter().map(providers::test).collect() }))
    }

    async fn get_test_delivery(
        &self,
        request: Request<pb::GetTestDeliveryRequest>,
    ) -> Reply<pb::GetTestDeliveryResponse> {
        let delivery = self.operator().test_delivery(read_id(&request.get_ref().message_id)?).await.or_status()?;
        let step = Some(providers::test_step(delivery.step));
        Ok(reply(pb::GetTestDeliveryResponse { step, awaited: delivery.is_awaited }))
    }

    async fn test_alerts(&self, request: Request<pb::TestAlertsRequest>) -> Reply<pb::TestAlertsResponse> {
        let (actor, _) = split_actor(request);
        let tests = self.operator().test_alerts(&actor).await.or_status()?.into_iter().map(|test| pb::ChannelTest {
            channel: test.channel.as_str().to_owned(),
            failed: test.has_failed,
            detail: test.detail,
        });
        Ok(reply(pb::TestAlertsResponse { tests: tests.collect() }))
    }

    async fn set_provider_mode(
        &self,
        request: Request<pb::SetProviderModeRequest>,
    ) -> Reply<pb::SetProviderModeResponse> {
        let (actor, request) = split_actor(request);
        let state = self
            .operator()
            .set_provider_mode(&actor, &request.provider, parse_mode(request.mode)?)
            .await
            .or_status()?;
        Ok(reply(pb::SetProviderModeResponse { provider: Some(providers::provider(state)) }))
    }

    async fn list_lanes(&self, _: Request<pb::ListLanesRequest>) -> Reply<pb::ListLanesResponse> {
        let lanes = self.context.store.outbox.list_lanes().await.or_status()?;
        // If counting fails or times out, list the lanes anyway, so that an operator can still pause them.
        let backlog = timeout(LANE_COUNT_WAIT, self.operator().backlog.get()).await.ok().and_then(Result::ok);
        let lanes = to_proto::lanes(lanes, backlog.as_deref(), self.context.store.outbox.clock().now());
        let queues = match &backlog {
            Some(backlog) => self.operator().long_queues(backlog).await,
            None => Vec::new(),
        };
        Ok(reply(pb::ListLanesResponse { lanes, queues: queues.into_iter().map(overview::queue).collect() }))
    }

    async fn set_lane_mode(&self, request: Request<pb::SetLaneModeRequest>) -> Reply<pb::SetLaneModeResponse> {
        let (actor, pb::SetLaneModeRequest { chain, priority, client, paused }) = split_actor(request);
        let (priority, client) = from_proto::lane(priority, &client).or_status()?;
        let mode = if paused { LaneMode::Paused } else { LaneMode::Open };
        let warning = self.operator().settings().unknown_client_warning(client.as_str()).unwrap_or_default();
        self.operator().set_lane_mode(&actor, LaneName { chain, priority, client }, mode).await.or_status()?;
        Ok(reply(pb::SetLaneModeResponse { paused, warning }))
    }

    async fn release_restored_messages(
        &self,
        request: Request<pb::ReleaseRestoredMessagesRequest>,
    ) -> Reply<pb::ReleaseRestoredMessagesResponse> {
        let (actor, pb::ReleaseRestoredMessagesRequest { selection, dry_run, include_outcome_unknown }) =
            split_actor(request);
        let selection = if selection.is_some() {
            messages::read_any_selection(selection)?
        } else {
            Selection::Filter(Box::default())
        };
        let request = BulkRequest { dry_run, include_outcome_unknown, ..BulkRequest::new(selection) };
        let is_preview = request.is_preview_of_ids();
        let result = self.operator().release(&actor, request).await.or_status()?;
        Ok(reply(pb::ReleaseRestoredMessagesResponse {
            count: result.messages.try_into().unwrap_or(i64::MAX),
            still_held: result.skipped,
            too_old: result.too_old,
            message_ids: previewed_ids(&result, is_preview),
            uncompared_subjects: result.uncompared_subjects,
        }))
    }
}

/// Splits a request into the actor (the caller, as the audit log records it) and the protobuf message. If the settings
/// have no `[clients]`, callers choose their own name; an invalid name is recorded as `default`.
fn split_actor<T>(request: Request<T>) -> (Actor, T) {
    let client = client_id(request.metadata().as_ref()).unwrap_or_else(|_| ClientId::new(DEFAULT_CLIENT));
    (Actor { client, source: AuditSource::Grpc }, request.into_inner())
}

fn previewed_ids(result: &BulkCounts, is_preview: bool) -> Vec<String> {
    result.changed.iter().filter(|_| is_preview).map(ToString::to_string).collect()
}

/// Reads a page size. Returns `None` for 0, which means "not set".
fn read_page_size(size: i32) -> Result<Option<usize>, Status> {
    let size = usize::try_from(size).map_err(|_| errors::invalid_field("page_size", "is below 0"))?;
    Ok((size > 0).then_some(size))
}

fn parse_mode(mode: i32) -> Result<ProviderMode, Status> {
    match pb::ProviderMode::try_from(mode) {
        Ok(pb::ProviderMode::On) => Ok(ProviderMode::On),
        Ok(pb::ProviderMode::Off) => Ok(ProviderMode::Off),
        Ok(pb::ProviderMode::Drain) => Ok(ProviderMode::Drain),
        Ok(pb::ProviderMode::Unspecified) => Err(errors::invalid_field("mode", "is missing")),
        Err(_) => Err(errors::invalid_field("mode", format!("has no value {mode}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_modes_are_refused() {
        for mode in [pb::ProviderMode::On, pb::ProviderMode::Off, pb::ProviderMode::Drain] {
            assert_eq!(parse_mode(mode.into()).map(to_proto::mode).ok(), Some(mode));
        }
        for invalid in [0, 4, -1] {
            assert!(parse_mode(invalid).is_err(), "{invalid}");
        }
    }
}
