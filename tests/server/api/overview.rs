//! `GetOverview`: the outbox in numbers.

use postrider_proto::v1::{
    GetOverviewRequest, GetOverviewResponse, Priority, Status, operator_service_client::OperatorServiceClient,
};
use postrider_test_support::service::{Service, service, service_without_database};

use super::{client, request};

async fn overview(service: &Service) -> GetOverviewResponse {
    let mut operator = OperatorServiceClient::new(service.channel().await);
    operator.get_overview(GetOverviewRequest::default()).await.expect("answered").into_inner()
}

fn count(overview: &GetOverviewResponse, status: Status) -> u64 {
    overview.counts.iter().find(|count| count.status() == status).expect("every status is told").count
}

#[tokio::test]
async fn an_overview_has_counts_by_status_and_the_age_of_the_oldest_due_message() {
    let service = service().await;
    let empty = overview(&service).await;
    assert_eq!(empty.counts.len(), 9);
    assert!(empty.counts.iter().all(|of| of.count == 0), "{empty:?}");
    for _ in 0..3 {
        client(&service).await.send_email(request()).await.expect("accepted");
    }
    service.database.execute("update pending set due_at = now() - interval '1 hour'").await;
    let told = overview(&service).await;
    assert_eq!((count(&told, Status::NotYetSent), count(&told, Status::SuccessSent)), (3, 0));
    let ages: Vec<(Priority, i64)> =
        told.oldest_due.iter().map(|of| (of.priority(), of.age.as_ref().expect("an age").seconds / 3600)).collect();
    assert_eq!(ages, [(Priority::High, 0), (Priority::Normal, 1), (Priority::Bulk, 0)]);
}

#[tokio::test]
async fn the_period_of_the_clients_is_at_most_a_day() {
    let service = service().await;
    let mut operator = OperatorServiceClient::new(service.channel().await);
    for (hours, minutes) in [(0, 20), (1, 1), (2, 5), (24, 20)] {
        let overview = operator.get_overview(GetOverviewRequest { hours }).await.expect("answered").into_inner();
        assert_eq!(overview.clients.unwrap().interval.unwrap().seconds, minutes * 60, "{hours}");
    }
    let status = operator.get_overview(GetOverviewRequest { hours: 25 }).await.expect_err("it is not kept");
    assert!(status.code() == tonic::Code::InvalidArgument && status.message().contains("hours: is more than 24"));
}

#[tokio::test]
async fn without_a_database_there_is_no_overview() {
    let service = service_without_database().await;
    let mut operator = OperatorServiceClient::new(service.channel().await);
    let status = operator.get_overview(GetOverviewRequest::default()).await.expect_err("nothing to count");
    assert_eq!(status.code(), tonic::Code::Unavailable);
}
