//! Converts the deliveries of the overview to protobuf.

use crate::{
    contract::to_proto,
    operator::{Deliveries, DeliveryFigure},
    proto::v1 as pb,
};

pub(super) fn deliveries(deliveries: &Deliveries) -> pb::DeliveryOverview {
    let count = |figure: DeliveryFigure| pb::DeliveryCount {
        kind: to_proto::delivery_kind(figure.kind).into(),
        count: figure.count,
        recipients: figure.recipients,
    };
    pb::DeliveryOverview {
        since: Some(to_proto::timestamp(deliveries.statistics.counted_since)),
        counts: deliveries.figures.map(count).into(),
        events_are_set_up: deliveries.events_are_set_up,
    }
}
