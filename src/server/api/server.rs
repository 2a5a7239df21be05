//! The API server: the services, the layers around them, and the graceful stop.

use std::sync::Arc;

use http::Response;
use postrider_config::{self as config, Reloadable};
use postrider_monitoring::problem::ProblemSources;
use postrider_net::AnswerMemory;
use postrider_proto::{
    self as proto,
    v1::{email_service_server::EmailServiceServer, operator_service_server::OperatorServiceServer},
};
use prost::Message as _;
use prost_types::FileDescriptorSet;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tonic::{Code, Status, body::Body, codec::CompressionEncoding, service::Routes};
use tower::ServiceBuilder;

use super::{
    body_drainer::BodyDrainer,
    connect::{Connect, Translator},
    connections::Listener,
    context::ApiContext,
    email_service::EmailApi,
    errors,
    health::GrpcHealth,
    layers::{
        access::MAX_ANONYMOUS_REQUEST_BYTES,
        auth::Auth,
        deadline::Deadline,
        error_delivery::ErrorDelivery,
        grpc_web::GrpcWeb,
        memory_limit::MemoryLimit,
        middleware::Middleware as _,
        public_paths::{PublicPaths, WithPublicPaths},
        refusals::RecordRefusals,
        span::Traced,
        wire_check::RequestSchemas,
    },
    operator_service::OperatorApi,
    stream_events::EventStreams,
    watch_status::StatusPoller,
};
use crate::clients::ClientDirectory;

/// Why the server could not serve.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    #[error("the descriptors for reflection cannot be used")]
    Reflection(#[from] tonic_reflection::server::Error),
    /// The server's certificate, its key, or the CA certificates for clients cannot be used.
    #[error("the certificates of server.tls cannot be used")]
    Certificates(#[from] config::CertificateError),
}

/// The API server of a process.
pub struct Api {
    /// `None` in a process without the API.
    email: Option<EmailApi>,
    health: GrpcHealth,
    problems: ProblemSources,
    public_paths: Option<Arc<PublicPaths>>,
}

impl Api {
    /// Creates a server with all services.
    pub fn new(context: ApiContext) -> Self {
        let watchers = StatusPoller::new(context.store.outbox.clone(), context.max_watchers);
        let event_streams = EventStreams::new(context.store.events.clone(), context.max_watchers);
        Self {
            email: Some(EmailApi { context: Arc::new(context), watchers, event_streams }),
            health: GrpcHealth::new(true),
            problems: ProblemSources::default(),
            public_paths: None,
        }
    }

    /// Creates a server that only answers health checks, for a process without the API.
    pub fn health_only() -> Self {
        Self { email: None, health: GrpcHealth::new(false), problems: ProblemSources::default(), public_paths: None }
    }

    /// Registers the server's TLS certificate with `problems`, so that its expiry is reported.
    pub fn with_problem_sources(self, problems: ProblemSources) -> Self {
        Self { problems, ..self }
    }

    /// Also serves the console, providers' events and the probes.
    pub fn with_public_paths(self, paths: Option<PublicPaths>) -> Self {
        Self { public_paths: paths.map(Arc::new), ..self }
    }

    /// Returns the handle that sets the statuses of `grpc.health.v1`.
    pub fn readiness(&self) -> GrpcHealth {
        self.health.clone()
    }

    /// Serves until `shutdown` completes. It then returns once every call is answered and every commit has finished,
    /// but after `call_timeout` at the latest.
    ///
    /// The caller sets the health status to SERVING. At `shutdown`, the server sets it to NOT_SERVING, ends all
    /// streaming calls (`Health.Watch`, `WatchStatus` and `StreamEvents`), and accepts no more connections or calls.
    pub async fn serve(
        self,
        listener: TcpListener,
        settings: &config::Settings,
        clients: Reloadable<ClientDirectory>,
        shutdown: impl Future<Output = ()>,
    ) -> Result<(), ServeError> {
        let Self { email, health, problems, public_paths } = self;
        let server = &settings.server;
        let stopping = CancellationToken::new();
        let listener = Listener::new(listener, settings, &problems, stopping.clone())?;
        let memory = email.as_ref().map(|email| email.context.memory.clone());
        let translator = Arc::new(Translator::new(clients.clone(), server.max_request_bytes, memory));
        let record_refusals = RecordRefusals {
            clients: clients.clone(),
            log: email.as_ref().map(|email| email.context.intake.refusals().clone()).unwrap_or_default(),
            calls: email.as_ref().map(|email| email.context.intake.calls().clone()).unwrap_or_default(),
            is_public: server.public_url.is_some(),
        };
        // Apart from that of `Translator`, whose limit unknown callers can use up.
        let drainer = BodyDrainer::new(server.max_request_bytes);
        let error_delivery = ErrorDelivery { clients: clients.clone(), drainer, call_timeout: server.call_timeout };
        let service = ServiceBuilder::new()
            // Outermost, because these paths have their own authentication and limits.
            .layer_fn(|inner| WithPublicPaths { paths: public_paths.clone() }.around(inner))
            // Outside the translations, so that it wraps the response body in its final form.
            .map_response(hold_memory)
            // Outside the following layers, which know only gRPC and Connect.
            .layer_fn(|inner| GrpcWeb.around(inner))
            // Outside the following layers, so that they record a refusal without waiting for the rest of its request.
            .layer_fn(|inner| error_delivery.around(inner))
            // Outside the following layers, so that it sees their refusals.
            .layer_fn(|inner| record_refusals.around(inner))
            // Outside the remaining layers, so that they see only gRPC.
            .layer_fn(|inner| Connect { translator: translator.clone() }.around(inner))
            // Outside `Auth` and `Deadline`, so that spans include refused calls and passed deadlines.
            .layer_fn(|inner| Traced::new().around(inner))
            // Before any of the body is read.
            .layer_fn(|inner| Auth::new(clients.clone(), server).around(inner))
            // Outside the services, so that the time of a slow upload counts toward the deadline.
            .layer_fn(|inner| Deadline { max_timeout: server.call_timeout }.around(inner))
            // Innermost, next to tonic's services, whose errors it replaces.
            .map_response(add_error_details(server.max_request_bytes))
            .service(routes(email.clone(), &health, settings)?);
        let stop_timeout = async {
            shutdown.await;
            health.set_not_serving().await;
            health.end_watches().await;
            if let Some(email) = &email {
                email.watchers.stop();
                email.event_streams.stop();
            }
            stopping.cancel();
            tokio::time::sleep(server.call_timeout).await;
        };
        let drained = async {
            let served = listener.serve(service);
            let Some(email) = &email else { return served.await };
            tokio::join!(served, email.watchers.run(), email.event_streams.run());
            // Intake goes on storing an email after its caller has disconnected, so wait for those commits too.
            email.context.intake.finished().await;
        };
        tokio::select! {
            () = drained => {}
            () = stop_timeout => tracing::warn!("the time limit for stopping has passed; open calls are cut off"),
        }
        Ok(())
    }
}

fn routes(
    email: Option<EmailApi>,
    health: &GrpcHealth,
    settings: &config::Settings,
) -> Result<Routes, tonic_reflection::server::Error> {
    let routes = Routes::new(health.service().max_decoding_message_size(MAX_ANONYMOUS_REQUEST_BYTES));
    let Some(email) = email else { return Ok(routes.prepare()) };
    let operator = OperatorApi { context: ApiContext::clone(&email.context) };
    let rules = email.context.intake.rules().clone();
    let (budget, max_request_bytes) = (email.context.memory.clone(), settings.server.max_request_bytes);
    // This service compresses no answer. Nearly all are small, and tonic cannot exempt the small messages of a stream.
    let email = EmailServiceServer::new(email)
        .max_decoding_message_size(max_request_bytes)
        .accept_compressed(CompressionEncoding::Gzip)
        .accept_compressed(CompressionEncoding::Zstd);
    let operator = OperatorServiceServer::new(operator)
        .max_decoding_message_size(max_request_bytes)
        .accept_compressed(CompressionEncoding::Gzip)
        .accept_compressed(CompressionEncoding::Zstd)
        .send_compressed(CompressionEncoding::Gzip)
        .send_compressed(CompressionEncoding::Zstd);
    let files = FileDescriptorSet::decode(proto::DESCRIPTORS).expect("the build script writes valid descriptors");
    // This runs inside the deadline layer, so an upload that never completes is ended and releases its memory.
    let memory = MemoryLimit::new(budget, max_request_bytes, RequestSchemas::new(&files), rules);
    Ok(routes
        .add_service(memory.around(email))
        .add_service(memory.around(operator))
        .add_service(reflection().build_v1()?.max_decoding_message_size(MAX_ANONYMOUS_REQUEST_BYTES))
        // Widely used clients, grpcurl 1.8 among them, know only the older version.
        .add_service(reflection().build_v1alpha()?.max_decoding_message_size(MAX_ANONYMOUS_REQUEST_BYTES))
        .prepare())
}

/// Builds the reflection service for Postrider's API, the health protocol, and the error details of `google.rpc`.
/// Without the error details, a client that learns types by reflection could not print them.
fn reflection() -> tonic_reflection::server::Builder<'static> {
    tonic_reflection::server::Builder::configure()
        .register_encoded_file_descriptor_set(proto::DESCRIPTORS)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
        .register_encoded_file_descriptor_set(tonic_types::pb::FILE_DESCRIPTOR_SET)
}

/// Keeps the memory that a service reserved for its response until the body has been sent.
fn hold_memory(mut response: Response<Body>) -> Response<Body> {
    match response.extensions_mut().remove::<AnswerMemory>() {
        Some(memory) => response.map(|body| Body::new(memory.hold_until_sent(body))),
        None => response,
    }
}

/// Replaces the errors that tonic itself produces. It recognizes them by their missing error details.
///
/// For a request that is too large, tonic answers OUT_OF_RANGE or RESOURCE_EXHAUSTED, depending on compression. Callers
/// would retry after RESOURCE_EXHAUSTED, in vain. For an unreadable request tonic answers INTERNAL, as if the server
/// were at fault. For an unknown method it answers UNIMPLEMENTED without a message. UNIMPLEMENTED with a message means
/// something else, such as an unknown compression, and is left alone.
fn add_error_details(max_request_bytes: usize) -> impl Fn(Response<Body>) -> Response<Body> + Clone {
    move |response| {
        let refusal = Status::from_header_map(response.headers()).filter(|refusal| refusal.details().is_empty());
        let Some(refusal) = refusal else { return response };
        match refusal.code() {
            Code::OutOfRange | Code::ResourceExhausted => errors::request_too_large(max_request_bytes).into_http(),
            Code::Internal => errors::decoding_failed(refusal.message()).into_http(),
            Code::Unimplemented if refusal.message().is_empty() => errors::call_not_implemented().into_http(),
            _ => response,
        }
    }
}
