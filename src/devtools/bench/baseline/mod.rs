//! Measures baselines: the rates that this machine reaches without the Postrider service. They are measured in the same
//! run as the service, for comparison.

pub(super) mod smtp;
pub(super) mod sql;

use std::{future::ready, sync::Arc};

use axum::Router;
use postrider_proto::v1::{SendEmailRequest, SendEmailResponse};
use prost::Message as _;
use tonic::Status;

use super::{
    BenchError, Figure,
    database::Schema,
    grpc::{GrpcServer, answer},
    load::Callers,
    provider::{Protocol, TestProvider},
    testbed::Testbed,
};
use crate::sandbox::{Inbox, inbox::InboxLimits};

/// Starts a gRPC server that commits one plain insert of the email per call, and connects `callers` callers to it.
pub(super) async fn insert_callers(
    schema: &Schema,
    connections: u32,
    callers: usize,
) -> Result<(GrpcServer, Callers), BenchError> {
    let table = Arc::new(schema.plain_table(connections).await?);
    let insert = move |request: SendEmailRequest| {
        let table = table.clone();
        async move {
            let content = request.email.unwrap_or_default().encode_to_vec();
            table.insert(&content).await.map_err(|error| Status::unavailable(error.to_string()))?;
            Ok(SendEmailResponse::default())
        }
    };
    let server = GrpcServer::start(Router::new().fallback(move |request| answer(request, insert.clone()))).await?;
    let callers = Callers::connected(server.address, callers).await?;
    Ok((server, callers))
}

/// Measures the gRPC calls per second to a handler that does nothing. `Testbed::medians` repeats a measurement, and
/// returns the median of each of its values.
async fn echo(testbed: &Testbed<'_>, callers: usize, messages: u64) -> Result<f64, BenchError> {
    let handle = |_: SendEmailRequest| ready(Ok(SendEmailResponse::default()));
    let server = GrpcServer::start(Router::new().fallback(move |request| answer(request, handle))).await?;
    let callers = Callers::connected(server.address, callers).await?;
    let [echo] = testbed.medians("gRPC baseline", messages, async |n| Ok([callers.send(n).await?])).await?;
    Ok(echo)
}

/// The rate of a bare gRPC call followed by the outbox insert. The two are measured separately, and their times are
/// added. The inserts use the largest batches that `callers` concurrent callers can fill.
pub(super) async fn call_and_insert(
    testbed: &Testbed<'_>,
    callers: usize,
    messages: u64,
) -> Result<Figure, BenchError> {
    let outbox = testbed.schema(&Inbox::new(InboxLimits::COUNTS)).await?.outbox;
    let clients = sql::CLIENTS.min(callers);
    let insert = async |n| Ok([sql::accept_in_batches(&outbox, 0..n, clients, callers / clients).await?]);
    let [insert] = testbed.medians("statement baseline", messages, insert).await?;
    let echo = echo(testbed, callers, messages).await?;
    Ok(Figure::from_steps("call_and_insert", &[Figure::per_second("echo", echo), Figure::per_second("insert", insert)]))
}

/// Measures each step of an email's path separately: the gRPC call, accept, claim, settle, and the send over
/// `protocol`.
pub(super) async fn steps(testbed: &Testbed<'_>, protocol: Protocol) -> Result<[Figure; 5], BenchError> {
    // Drop the schemas of earlier measurements, so that they cannot affect this one.
    testbed.remove_schemas().await?;
    let scale = testbed.scale;
    let echo = echo(testbed, scale.callers, scale.messages).await?;

    let outbox = testbed.schema(&Inbox::new(InboxLimits::COUNTS)).await?.outbox;
    let statements = async |n| sql::measure_statements(&outbox, n).await;
    let [accept, claim, settle] = testbed.medians("statement baseline", scale.messages, statements).await?;
    testbed.remove_schemas().await?;

    let provider = TestProvider::start(protocol, protocol.as_str(), &Inbox::new(InboxLimits::COUNTS)).await?;
    let adapter = smtp::adapter(&provider)?;
    let connections = provider.settings().concurrency;
    let send = async |n| Ok([smtp::send(&adapter, connections, n).await?]);
    let [send] = testbed.medians("send baseline", scale.messages, send).await?;
    let steps = [("echo", echo), ("accept", accept), ("claim", claim), ("settle", settle), ("send", send)];
    Ok(steps.map(|(name, rate)| Figure::per_second(name, rate)))
}
