//! API keys and scopes: who may make which call, and who sees which messages.

use postrider_config::{Client, ClientScope, KeyHash};
use postrider_proto::v1::{
    AddSuppressionRequest, BatchGetStatusRequest, CancelEmailRequest, GetStatusRequest, SendEmailRequest,
    WatchStatusRequest, email_service_client::EmailServiceClient, operator_service_client::OperatorServiceClient,
};
use postrider_test_support::{
    caller::until,
    service::{Service, service_with},
};
use tokio_stream::StreamExt as _;
use tonic::{Code, Request, Status, Streaming, client::Grpc, codegen::http::uri::PathAndQuery, transport::Channel};
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse, health_client::HealthClient};
use tonic_prost::ProstCodec;
use tonic_reflection::pb::v1::{
    ServerReflectionRequest, server_reflection_client::ServerReflectionClient,
    server_reflection_request::MessageRequest,
};
use tonic_types::StatusExt as _;

use super::{
    admit, assert_authenticated, email, keyed, lazy, reason, scoped, unknown_message, with_key, with_metadata,
};

async fn shop() -> Service {
    service_with(|settings| {
        admit(settings, "billing", keyed("billing-key"));
        admit(settings, "orders", keyed("orders-key"));
    })
    .await
}

#[tokio::test]
async fn a_key_identifies_its_client() {
    let service = shop().await;
    let mut client = EmailServiceClient::new(lazy(&service));
    let sent = client.send_email(with_key(email(), "billing-key")).await.expect("accepted").into_inner();
    let owner: String = service.database.scalar("select client from message").await;
    assert_eq!(owner, "billing");
    let request = GetStatusRequest { message_id: sent.message_id, ..Default::default() };
    client.get_status(with_key(request, "billing-key")).await.expect("its own");
}

#[tokio::test]
async fn missing_and_wrong_keys_are_refused_without_details() {
    let service = shop().await;
    let mut client = EmailServiceClient::new(lazy(&service));
    let missing = client.get_status(unknown_message()).await.unwrap_err();
    assert_eq!(reason(&missing), (Code::Unauthenticated, "CREDENTIALS_MISSING".into()));
    // A client name does not replace the key.
    let named = client.get_status(with_metadata(unknown_message(), &[("x-client-id", "billing")])).await.unwrap_err();
    assert_eq!(reason(&named), (Code::Unauthenticated, "CREDENTIALS_MISSING".into()));

    let hash = KeyHash::from_key(b"billing-key").to_string();
    let guesses =
        ["Bearer billing-ke", "Bearer billing-key2", "Bearer BILLING-KEY", "Bearer ", "Bearer", "billing-key"];
    let guesses = guesses.map(str::to_owned).into_iter();
    let guesses = guesses.chain([format!("Bearer {hash}"), "Basic YmlsbGluZzpiaWxsaW5nLWtleQ==".into(), "é".into()]);
    let mut answers = Vec::new();
    for guess in guesses.chain((0..200).map(|n| format!("Bearer guess-{n}"))) {
        let mut request = Request::new(unknown_message());
        let value = tonic::codegen::http::HeaderValue::from_bytes(guess.as_bytes()).unwrap();
        let mut headers = request.metadata().clone().into_headers();
        headers.insert("authorization", value);
        *request.metadata_mut() = tonic::metadata::MetadataMap::from_headers(headers);
        let status = client.get_status(request).await.unwrap_err();
        assert_eq!(reason(&status), (Code::Unauthenticated, "CREDENTIALS_UNKNOWN".into()), "{guess}");
        answers.push((status.message().to_owned(), status.details().to_vec()));
    }
    answers.dedup();
    assert_eq!(answers.len(), 1, "the error does not show how wrong a key is");
    let twice = [("authorization", "Bearer billing-key"), ("authorization", "Bearer orders-key")];
    let twice = client.get_status(with_metadata(unknown_message(), &twice)).await.unwrap_err();
    assert_eq!(reason(&twice), (Code::Unauthenticated, "CREDENTIALS_UNKNOWN".into()));
}

#[tokio::test]
async fn both_keys_are_valid_during_a_key_rotation() {
    let keys = ["old", "new"].map(|key| KeyHash::from_key(key.as_bytes())).to_vec();
    let service = service_with(|settings| admit(settings, "billing", Client { keys, ..Client::default() })).await;
    let mut client = EmailServiceClient::new(lazy(&service));
    for key in ["old", "new"] {
        assert_authenticated(client.get_status(with_key(unknown_message(), key)).await);
    }
    let beside = service.beside(|settings| admit(settings, "billing", keyed("new"))).await;
    let mut client = EmailServiceClient::new(lazy(&beside));
    assert_authenticated(client.get_status(with_key(unknown_message(), "new")).await);
    let old = client.get_status(with_key(unknown_message(), "old")).await.unwrap_err();
    assert_eq!(reason(&old).1, "CREDENTIALS_UNKNOWN");
}

#[tokio::test]
async fn a_client_cannot_use_the_name_of_another() {
    let service = shop().await;
    let mut client = EmailServiceClient::new(lazy(&service));
    let key = ("authorization", "Bearer billing-key");
    assert_authenticated(client.get_status(with_metadata(unknown_message(), &[key, ("x-client-id", "billing")])).await);
    for names in [&["orders"][..], &["billing", "orders"], &["Billing"]] {
        let mut metadata = vec![key];
        metadata.extend(names.iter().map(|&name| ("x-client-id", name)));
        let status = client.get_status(with_metadata(unknown_message(), &metadata)).await.unwrap_err();
        assert_eq!(reason(&status), (Code::PermissionDenied, "CLIENT_MISMATCH".into()), "{names:?}");
    }
}

/// Calls the method with an empty request, and returns the error, if any.
async fn call(channel: Channel, method: &str, key: &str) -> Option<Status> {
    let mut client = Grpc::new(channel);
    client.ready().await.expect("it listens");
    let path = PathAndQuery::try_from(format!("/{method}")).unwrap();
    // An empty message is a valid encoding of every request.
    let codec = ProstCodec::<(), ()>::default();
    client.server_streaming(with_key((), key), path, codec).await.err()
}

#[tokio::test]
async fn each_call_needs_its_scope() {
    let service = service_with(|settings| {
        admit(settings, "sender", scoped("send", [ClientScope::Send]));
        admit(settings, "reader", scoped("read", [ClientScope::Read]));
        admit(settings, "operator", scoped("operate", [ClientScope::Operate]));
    })
    .await;
    let channel = lazy(&service);
    let calls = [
        ("send", "EmailService", &["SendEmail", "SendEmailBatch", "CancelEmail"][..]),
        ("read", "EmailService", &["GetStatus", "BatchGetStatus", "WatchStatus", "StreamEvents"]),
        (
            "operate",
            "OperatorService",
            &[
                "ListMessages",
                "ListRefusedEmails",
                "ExportMessages",
                "MarkRefusedEmailsSeen",
                "GetMessage",
                "RetryMessages",
                "ResendMessage",
                "ResendMessages",
                "CancelMessages",
                "ConfirmMessages",
                "EraseMessages",
                "ListFailedWebhooks",
                "RetryWebhooks",
                "ListSuppressions",
                "AddSuppression",
                "RemoveSuppression",
                "RemoveSuppressions",
                "ImportSuppressions",
                "ExportSuppressions",
                "GetOverview",
                "ListProblems",
                "ListProviders",
                "TestProvider",
                "GetTestDelivery",
                "TestAlerts",
                "SetProviderMode",
                "ListLanes",
                "SetLaneMode",
                "ReleaseRestoredMessages",
            ],
        ),
    ];
    for (scope, part, methods) in calls {
        for method in methods {
            let path = format!("postrider.v1.{part}/{method}");
            for key in ["send", "read", "operate"] {
                let refusal = call(channel.clone(), &path, key).await.filter(|s| s.code() == Code::PermissionDenied);
                assert_eq!(refusal.is_none(), key == scope, "{path} with the scope {key}: {refusal:?}");
                assert!(refusal.is_none_or(|refusal| reason(&refusal).1 == "SCOPE_MISSING"));
            }
            let unknown = call(channel.clone(), &path, "guess").await.expect("refused");
            assert_eq!(unknown.code(), Code::Unauthenticated, "{path}");
        }
    }
}

#[tokio::test]
async fn inspect_and_monitor_allow_only_their_reading_calls() {
    let service = service_with(|settings| {
        for scope in [ClientScope::Read, ClientScope::Monitor, ClientScope::Inspect] {
            admit(settings, scope.as_str(), scoped(scope.as_str(), [scope]));
        }
    })
    .await;
    let channel = lazy(&service);
    let changes = "ResendMessages CancelMessages EraseMessages RetryWebhooks AddSuppression RemoveSuppression \
        RemoveSuppressions ImportSuppressions TestProvider GetTestDelivery TestAlerts SetProviderMode SetLaneMode \
        MarkRefusedEmailsSeen ReleaseRestoredMessages ConfirmMessages";
    let reads = "ListRefusedEmails GetMessage ListFailedWebhooks ListSuppressions ExportSuppressions ExportMessages";
    // The scope that the error names for a client with read, with monitor and with inspect.
    for (part, methods, missing) in [
        ("OperatorService", "GetOverview ListProblems ListProviders ListLanes", [Some("monitor"), None, None]),
        ("OperatorService", "ListMessages", [Some("list"), Some("list"), None]),
        ("OperatorService", reads, [Some("inspect"), Some("inspect"), None]),
        ("OperatorService", changes, [Some("operate"); 3]),
        ("OperatorService", "RetryMessages ResendMessage", [Some("support"); 3]),
        ("EmailService", "SendEmail CancelEmail", [Some("send"); 3]),
        ("EmailService", "GetStatus", [None, Some("read"), Some("read")]),
    ] {
        for method in methods.split(' ') {
            for (key, missing) in ["read", "monitor", "inspect"].into_iter().zip(missing) {
                let refusal = call(channel.clone(), &format!("postrider.v1.{part}/{method}"), key).await;
                let info = refusal.and_then(|refusal| refusal.get_details_error_info());
                let info = info.filter(|info| info.reason == "SCOPE_MISSING");
                assert_eq!(info.as_ref().map(|info| info.metadata["scope"].as_str()), missing, "{method} with {key}");
            }
        }
    }
}

#[tokio::test]
async fn support_may_make_the_calls_of_inspect_and_two_more() {
    let service = service_with(|settings| {
        for scope in [ClientScope::Inspect, ClientScope::Support] {
            admit(settings, scope.as_str(), scoped(scope.as_str(), [scope]));
        }
    })
    .await;
    let may = async |path: &str, key| {
        call(lazy(&service), path, key).await.is_none_or(|it| it.code() != Code::PermissionDenied)
    };
    let files = <prost_types::FileDescriptorSet as prost::Message>::decode(postrider_proto::DESCRIPTORS).unwrap().file;
    let mut further = Vec::new();
    for part in files.iter().flat_map(|file| &file.service) {
        for method in &part.method {
            let path = format!("postrider.v1.{}/{}", part.name(), method.name());
            if may(&path, "support").await != may(&path, "inspect").await {
                further.push(method.name());
            }
        }
    }
    assert_eq!(further, ["RetryMessages", "ResendMessage"]);
}

#[tokio::test]
async fn list_allows_only_the_list_and_the_report() {
    let service = service_with(|settings| admit(settings, "shop", scoped("list", [ClientScope::List]))).await;
    let files = <prost_types::FileDescriptorSet as prost::Message>::decode(postrider_proto::DESCRIPTORS).unwrap().file;
    let mut allowed = Vec::new();
    for part in files.iter().flat_map(|file| &file.service) {
        for method in &part.method {
            let path = format!("postrider.v1.{}/{}", part.name(), method.name());
            if call(lazy(&service), &path, "list").await.is_none_or(|it| it.code() != Code::PermissionDenied) {
                allowed.push(method.name());
            }
        }
    }
    assert_eq!(allowed, ["ListMessages", "GetReport"]);
}

#[tokio::test]
async fn the_audit_log_names_the_client_of_the_key() {
    let service = service_with(|settings| admit(settings, "grace", scoped("key", [ClientScope::Operate]))).await;
    let request = AddSuppressionRequest { address: "ada@example.com".into(), ..Default::default() };
    OperatorServiceClient::new(lazy(&service)).add_suppression(with_key(request, "key")).await.unwrap();
    assert_eq!(service.database.scalar::<String>("select client from audit_log").await, "grace");
}

#[tokio::test]
async fn a_health_check_needs_no_key() {
    let service = shop().await;
    let mut health = HealthClient::new(lazy(&service));
    health.check(HealthCheckRequest { service: String::new() }).await.expect("answered");
    let unknown = call(lazy(&service), "postrider.v1.EmailService/Nothing", "guess").await.expect("refused");
    assert_eq!(unknown.code(), Code::Unauthenticated);
}

/// Watches health with that much additional metadata until refused. Returns the watches.
async fn watch_until_refused(channel: &Channel, metadata: &str) -> Vec<Streaming<HealthCheckResponse>> {
    let mut health = HealthClient::new(channel.clone());
    let mut watches = Vec::new();
    loop {
        match health.watch(with_metadata(HealthCheckRequest::default(), &[("x-more", metadata)])).await {
            Ok(watch) => watches.push(watch.into_inner()),
            Err(status) => {
                assert_eq!(reason(&status), (Code::ResourceExhausted, "TOO_MANY_WATCHERS".into()));
                return watches;
            }
        }
    }
}

#[tokio::test]
async fn a_connection_without_a_client_has_few_open_calls() {
    let service = shop().await;
    let channel = service.channel().await;
    let many = watch_until_refused(&channel, "").await;
    assert_eq!(many.len(), 8);
    drop(many);
    let check = async || HealthClient::new(channel.clone()).check(HealthCheckRequest::default()).await.is_ok();
    until("there is room again", check).await;

    let with_much_metadata = watch_until_refused(&service.channel().await, &"x".repeat(7_000)).await;
    assert_eq!(with_much_metadata.len(), 2);

    assert_authenticated(
        EmailServiceClient::new(channel.clone()).get_status(with_key(unknown_message(), "billing-key")).await,
    );
    assert_eq!(watch_until_refused(&channel, "").await.len(), 100, "a client is known");
}

#[tokio::test]
async fn every_health_service_can_be_watched_beside_reflection_without_a_client() {
    let service = shop().await;
    let channel = service.channel().await;
    let mut watches = Vec::new();
    for name in [
        "",
        "postrider.v1.EmailService",
        "postrider.v1.OperatorService",
        "postrider.outbox.days_ahead",
        "postrider.providers",
    ] {
        let request = HealthCheckRequest { service: name.to_owned() };
        let mut watch = HealthClient::new(channel.clone()).watch(request).await.expect("watched").into_inner();
        watch.message().await.expect("no error").expect("the present state");
        watches.push(watch);
    }
    let list = ServerReflectionRequest {
        host: String::new(),
        message_request: Some(MessageRequest::ListServices(String::new())),
    };
    // Like grpcurl, which keeps the request open until it has all responses.
    let requests = tokio_stream::once(list).chain(tokio_stream::pending());
    let answers = ServerReflectionClient::new(channel.clone()).server_reflection_info(requests).await;
    answers.expect("answered").into_inner().message().await.expect("no error").expect("an answer");
    HealthClient::new(channel).check(HealthCheckRequest::default()).await.expect("answered");
}

#[tokio::test]
async fn messages_of_another_client_are_not_found() {
    let service = shop().await;
    let mut client = EmailServiceClient::new(lazy(&service));
    let keyed = SendEmailRequest { idempotency_key: "invoice-1".into(), ..email() };
    let theirs = client.send_email(with_key(keyed.clone(), "orders-key")).await.expect("accepted").into_inner();
    let id = theirs.message_id;
    let not_found = (Code::NotFound, "MESSAGE_NOT_FOUND".to_owned());

    let status = client
        .get_status(with_key(GetStatusRequest { message_id: id.clone(), ..Default::default() }, "billing-key"))
        .await;
    assert_eq!(reason(&status.unwrap_err()), not_found);
    let watch = WatchStatusRequest { message_id: id.clone(), ..Default::default() };
    assert_eq!(reason(&client.watch_status(with_key(watch, "billing-key")).await.unwrap_err()), not_found);
    let cancel = CancelEmailRequest { message_id: id.clone(), ..Default::default() };
    assert_eq!(reason(&client.cancel_email(with_key(cancel, "billing-key")).await.unwrap_err()), not_found);
    let batch = BatchGetStatusRequest { message_ids: vec![id.clone()] };
    let batch = client.batch_get_status(with_key(batch, "billing-key")).await.expect("answered").into_inner();
    assert!(batch.messages.is_empty() && batch.not_found == [id.clone()], "{batch:?}");
    // Their idempotency key does not reveal it either.
    let ours = client.send_email(with_key(keyed, "billing-key")).await.expect("accepted").into_inner();
    assert!(ours.message_id != id && !ours.deduplicated);

    let still =
        client.get_status(with_key(GetStatusRequest { message_id: id, ..Default::default() }, "orders-key")).await;
    let still = still.expect("its own").into_inner();
    assert_ne!(still.status(), postrider_proto::v1::Status::Canceled);
}
