//! The operator's console: web pages below `/console/`. This file routes requests and checks who may make them.
//!
//! The pages change things only through [`Operator`], so the console and gRPC have the same rules and the same audit
//! log. All page URLs are in one directory and all links are relative, so any path prefix works.
//!
//! A session has an access level, which comes from its client's scopes. From lowest to highest, the levels are
//! `monitor`, `inspect`, `support` and `operate`.
//!
//! To add a page:
//!
//! 1. Write it in a file in `pages/`, and link to it in `layout.rs`.
//! 2. Route it in `show` below. **The scope `monitor` can open it** unless the route requires more, so pass addresses,
//!    content and provider responses through `hide_from_monitor` or `hide_if_address`. A slow page takes one of the
//!    `message_permits`.
//! 3. Route its form in `change`. It needs the scope `operate`, unless `access_to_change` names another. A form can be
//!    submitted twice: if that does harm, guard it as `pages/bulk.rs` does.
//! 4. Add it to the lists in `tests/server/console/guards.rs` and `tests/server/console/accessibility.rs`.

mod charts;
mod error;
pub mod format;
mod forms;
pub mod headers;
mod layout;
mod pages;
mod parameters;
pub mod preview;
mod request;
mod revocation;
mod session;

use std::{sync::Arc, time::Duration};

use axum::{extract::Request, response::Response};
use futures_util::future::BoxFuture;
use http::Method;
use postrider_config::{Reloadable, Settings};
use postrider_monitoring::readiness::{DatabaseState, ProcessState};
use postrider_net::UnauthenticatedConnection;
use postrider_operations::operator::{ExportPosition, Operator};
use tokio::{sync::Semaphore, time::timeout};

use error::PageError;
use format::Severity;
use layout::{Layout, PageReply};
use pages::{bulk::BulkAction, sign_in};
use request::{PageContext, ParsedRequest};
pub use revocation::Revocations;
use session::{Access, Sessions};

/// The timeout of a page or an action, counted after the session lookup. It is shorter than the 30 s or more that
/// common reverse proxies wait.
const PAGE_TIMEOUT: Duration = Duration::from_secs(25);

const STILL_RUNNING_TEXT: &str = "The action is still running. Its result will appear here.";

/// The timeout of the test query that is made while the database is reported as unreachable.
const TEST_QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// The number of permits in each of `message_permits` and `page_permits`. It is small because pages compete with the
/// sending of email for database connections and memory.
const MAX_CONCURRENT_PAGES: usize = 2;

/// The console of one process.
pub struct Console {
    operator: Operator,
    settings: Reloadable<Settings>,
    sessions: Sessions,
    /// Limits how many pages that search or show messages are rendered concurrently. They can be slow, so they must not
    /// use up `page_permits`.
    message_permits: Semaphore,
    /// Limits how many of the other pages are rendered concurrently.
    page_permits: Semaphore,
    /// Counting the messages of a filter can hold a connection for seconds, so only one count runs at a time.
    count_permit: Arc<Semaphore>,
}

impl Console {
    /// Creates the console. It does nothing until it gets a request.
    pub fn new(settings: &Reloadable<Settings>, operator: Operator) -> Self {
        Self {
            sessions: Sessions::new(settings, operator.store.sessions.clone(), operator.store.audit.clone()),
            operator,
            settings: settings.clone(),
            message_permits: Semaphore::new(MAX_CONCURRENT_PAGES),
            page_permits: Semaphore::new(MAX_CONCURRENT_PAGES),
            count_permit: Arc::new(Semaphore::new(1)),
        }
    }

    /// Answers a request for `/console/` or a page in it.
    pub fn answer(self: Arc<Self>, request: Request, process: ProcessState) -> BoxFuture<'static, Response> {
        Box::pin(async move {
            if let Some(asset) = headers::asset(request.uri().path()) {
                return headers::protect(asset);
            }
            let mut layout = Layout::new(&request, self.operator.store.outbox.clock().now());
            let reply = self.route(request, process, &mut layout).await;
            let reply = reply.unwrap_or_else(|error| error.page(process).into());
            headers::protect(layout.render(reply))
        })
    }

    async fn route(
        self: Arc<Self>,
        request: Request,
        process: ProcessState,
        layout: &mut Layout,
    ) -> Result<PageReply, PageError> {
        // On the API's port, this keeps strangers from evicting the request.
        if let Some(sender) = request.extensions().get::<Arc<UnauthenticatedConnection>>()
            && self.sessions.verify(request.headers()).is_some()
        {
            sender.mark_authenticated();
        }
        let input = ParsedRequest::read(request).await?;
        if input.page == "sign-out" && input.method == Method::POST {
            return sign_in::sign_out(&self, &input).await;
        }
        // The database is also reported as `Unreachable` when only commits hang. Pages can still be shown then, so test
        // it with a read before giving up.
        if matches!(process.readiness.database, DatabaseState::Unreachable | DatabaseState::Locked) {
            let read = self.operator.store.cluster.dispatchers();
            timeout(TEST_QUERY_TIMEOUT, read).await.map_err(|_| PageError::DatabaseUnavailable)??;
        }
        if input.page == "sign-in" {
            return sign_in::answer(&self, &input).await;
        }

        let Some(session) = self.sessions.find(&input.headers).await? else { return Ok(sign_in::redirect(&input)) };
        layout.session = Some(session.clone());
        let context = PageContext { settings: self.settings.get(), console: self, input, session, now: layout.now };
        if context.input.method != Method::POST {
            return timeout(PAGE_TIMEOUT, Box::pin(show(&context))).await.map_err(|_| PageError::TooSlow)?;
        }

        context.input.check_form_token(&context.session.form_token())?;
        // The action runs in its own task, so that closing the browser does not abort it halfway.
        match timeout(PAGE_TIMEOUT, tokio::spawn(async move { change(&context).await })).await {
            Ok(result) => result.map_err(|_| PageError::Internal)?,
            Err(_) => Ok(PageReply::flash("audit", Severity::Warning, STILL_RUNNING_TEXT)),
        }
    }
}

/// Answers a GET. For an action, this is the confirmation page: it shows the effect, and has the form to post.
async fn show(context: &PageContext) -> Result<PageReply, PageError> {
    let _permit = match context.input.page.as_str() {
        // These pages take `count_permit` themselves if they need it.
        "retry" | "cancel" | "confirm" | "release" | "resend-all" => None,
        "messages" | "count" | "refused" | "address" | "message" | "resend" | "preview" | "download" | "attachment"
        | "export" | "export-refused" | "report" => context.console.message_permits.acquire().await.ok(),
        _ => context.console.page_permits.acquire().await.ok(),
    };
    let inspect = || context.require(Access::Inspect);
    let operate = || context.require(Access::Operate);
    match context.input.page.as_str() {
        "" => pages::overview::show(context).await,
        "providers" => pages::providers::show(context).await,
        "clients" => pages::clients::show(context).await,
        "messages" => pages::messages::show(context).await,
        "count" => pages::messages::count(context).await,
        "message" => pages::message::show(context).await,
        "refused" => pages::refused::show(context).await,
        "setup" => Ok(pages::setup::page().into()),
        "lanes" => pages::lanes::show(context).await,
        "audit" => pages::audit::show(context).await,
        "address" => pages::address::show(inspect()?).await,
        "report" => pages::report::show(inspect()?).await,
        "export" => pages::export::download(inspect()?, ExportPosition::Messages(None)).await,
        "export-refused" => pages::export::download(inspect()?, ExportPosition::Refused(None)).await,
        "preview" => pages::content::preview(inspect()?).await,
        "download" => pages::content::download(inspect()?).await,
        "attachment" => pages::content::attachment(inspect()?).await,
        "suppressions" => pages::suppressions::show(inspect()?).await,
        "webhooks" => pages::webhooks::show(inspect()?).await,
        "retry" => pages::bulk::confirm(context.require(access_to_change(context))?, BulkAction::Retry).await,
        "resend" => pages::resend::confirm(context.require(Access::Support)?).await,
        "resend-all" => pages::bulk_resend::confirm(operate()?).await,
        "cancel" => pages::bulk::confirm(operate()?, BulkAction::Cancel).await,
        "provider-mode" => pages::provider_mode::confirm(operate()?).await,
        "test-provider" => pages::provider_checks::confirm(operate()?).await,
        "lane-mode" => pages::lanes::confirm(operate()?).await,
        "confirm" => pages::bulk::confirm(operate()?, BulkAction::Confirm).await,
        "release" => pages::bulk::confirm(operate()?, BulkAction::Release).await,
        "retry-webhooks" => pages::webhooks::confirm(operate()?).await,
        "add-suppression" => Ok(pages::suppressions::add_form(operate()?, None).into()),
        "remove-suppression" => pages::suppressions::confirm_removal(operate()?).await,
        "remove-and-retry" => pages::suppressed::confirm(operate()?).await,
        _ => Err(PageError::no_such_page()),
    }
}

/// The access level that is needed to post the form of this request.
fn access_to_change(context: &PageContext) -> Access {
    let parameters = context.parameters();
    match context.input.page.as_str() {
        "retry" if parameters.all("id").count() == 1 && !parameters.has("all") => Access::Support,
        "resend" => Access::Support,
        _ => Access::Operate,
    }
}

/// Answers a POST, whose form token has been checked.
async fn change(context: &PageContext) -> Result<PageReply, PageError> {
    context.require(access_to_change(context))?;
    let reply = match context.input.page.as_str() {
        "retry" => pages::bulk::run(context, BulkAction::Retry).await,
        "resend" => Box::pin(pages::resend::send(context)).await,
        "resend-all" => Box::pin(pages::bulk_resend::send(context)).await,
        "cancel" => pages::bulk::run(context, BulkAction::Cancel).await,
        "provider-mode" => pages::provider_mode::set_mode(context).await,
        "test-provider" => pages::provider_checks::test(context).await,
        "lane-mode" => pages::lanes::set_mode(context).await,
        "confirm" => pages::bulk::run(context, BulkAction::Confirm).await,
        "release" => pages::bulk::run(context, BulkAction::Release).await,
        "mark-seen" => Box::pin(pages::refused::mark_seen(context)).await,
        "retry-webhooks" => pages::webhooks::retry(context).await,
        "add-suppression" => pages::suppressions::add(context).await,
        "remove-suppression" => pages::suppressions::remove(context).await,
        "remove-and-retry" => pages::suppressed::remove_and_retry(context).await,
        _ => Err(PageError::no_such_page()),
    };
    // The action may have changed the numbers of waiting and failed messages, so drop their cached counts.
    context.operator().backlog.clear();
    reply
}
