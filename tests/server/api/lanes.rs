//! `ListLanes` and `SetLaneMode`.

use std::time::{Duration, SystemTime};

use postrider_proto::v1::{Lane, ListLanesRequest, Priority, SendEmailRequest, SetLaneModeRequest};
use postrider_test_support::service::{Service, service};

use super::{
    client,
    messages::{operator, send},
    request, with_metadata,
};

async fn lanes(service: &Service) -> Vec<Lane> {
    operator(service).await.list_lanes(ListLanesRequest {}).await.expect("listed").into_inner().lanes
}

#[tokio::test]
async fn every_lane_is_listed_with_its_waiting_messages() {
    let service = service().await;
    assert_eq!(lanes(&service).await, []);
    let send_at = prost_types::Timestamp::from(SystemTime::now() + Duration::from_secs(3600));
    send(&service, SendEmailRequest { send_at: Some(send_at), ..request() }).await;
    let urgent = SendEmailRequest { priority: Priority::High.into(), ..request() };
    let urgent = with_metadata(urgent, &[("x-client-id", "orders")]);
    let id = client(&service).await.send_email(urgent).await.expect("accepted").into_inner().message_id;

    let listed = lanes(&service).await;
    let keys: Vec<_> = listed.iter().map(|lane| (lane.priority(), lane.client.as_str(), lane.paused)).collect();
    assert_eq!(keys, [(Priority::High, "orders", false), (Priority::Normal, "default", false)]);
    assert_eq!(listed[1].next_due_at.expect("something waits").seconds, send_at.seconds);
    let [due, later] = [0, 1].map(|index| listed[index].counts.clone().expect("counts"));
    assert_eq!((due.waiting, due.scheduled, due.longest_wait.is_some(), due.oldest_message_id), (1, 0, true, id));
    assert_eq!((later.waiting, later.scheduled, later.failed, later.longest_wait), (0, 1, 0, None));

    let pause = SetLaneModeRequest {
        chain: "default".into(),
        priority: Priority::High.into(),
        client: "orders".into(),
        paused: true,
    };
    assert!(operator(&service).await.set_lane_mode(pause).await.expect("paused").into_inner().paused);
    assert_eq!(lanes(&service).await.iter().map(|lane| lane.paused).collect::<Vec<_>>(), [true, false]);

    let fail = "update pending set status = 'FAILED_RETRIES_EXHAUSTED', failed_at = now(), due_at = null";
    service.database.execute(fail).await;
    let counts = lanes(&service).await.remove(0).counts.expect("counts");
    assert_eq!((counts.waiting, counts.failed, counts.longest_wait), (0, 1, None));
}
