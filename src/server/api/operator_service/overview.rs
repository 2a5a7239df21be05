//! Converts the delivery counts, the per-client statistics and the versions of `GetOverview` to protobuf, and the
//! queues of `ListLanes`.

use postrider_operations::{
    operator::{Deliveries, DeliveryFigure},
    queues::Queue,
};
use postrider_proto::v1 as pb;
use postrider_store::{ClientActivity, ClientCounts, ClientStatistics, RunningVersion, Statistics};
use tonic::Status;

use crate::{api::errors, contract::to_proto};

pub(super) fn read_hours(hours: u32) -> Result<u32, Status> {
    match hours {
        0 => Ok(Statistics::MAX_HOURS),
        1..=Statistics::MAX_HOURS => Ok(hours),
        _ => Err(errors::invalid_field("hours", format!("is more than {}", Statistics::MAX_HOURS))),
    }
}

pub(super) fn queue(queue: Queue) -> pb::ChainQueue {
    let (summary, remaining) = (queue.to_string(), queue.remaining().try_into().ok());
    pb::ChainQueue { chain: queue.chain, waiting: queue.waiting, remaining, summary }
}

pub(super) fn deliveries(deliveries: &Deliveries) -> pb::DeliveryOverview {
    pb::DeliveryOverview {
        since: Some(to_proto::timestamp(deliveries.statistics.counted_since)),
        counts: deliveries.figures.map(delivery_count).into(),
        events_are_set_up: deliveries.events_are_set_up,
    }
}

fn delivery_count(figure: DeliveryFigure) -> pb::DeliveryCount {
    pb::DeliveryCount {
        kind: to_proto::delivery_kind(figure.kind).into(),
        count: figure.count,
        recipients: figure.recipients,
    }
}

pub(super) fn clients(statistics: &ClientStatistics) -> pb::ClientOverview {
    pb::ClientOverview {
        since: Some(to_proto::timestamp(statistics.start)),
        interval: statistics.step.try_into().ok(),
        clients: statistics.clients.iter().map(client).collect(),
    }
}

fn client(activity: &ClientActivity) -> pb::ClientEmails {
    let refusals = activity.refusals.iter().cloned().map(|(reason, count)| pb::RefusalCount { reason, count });
    pb::ClientEmails {
        client: activity.client.clone(),
        total: Some(email_counts(activity.total)),
        intervals: activity.intervals.iter().copied().map(email_counts).collect(),
        refusals: refusals.collect(),
    }
}

fn email_counts(ClientCounts { accepted, bounced, refused }: ClientCounts) -> pb::EmailCounts {
    pb::EmailCounts { accepted, bounced, refused }
}

pub(super) fn running_version(RunningVersion { version, processes }: RunningVersion) -> pb::RunningVersion {
    pb::RunningVersion { version, processes }
}
