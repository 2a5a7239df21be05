//! `StreamEvents` and `postrider events`.

use std::{process::Stdio, time::Instant};

use futures_util::future::join_all;
use postrider_config::Suppression;
use postrider_devtools::sandbox::postgres::Mode;
use postrider_proto::v1::{
    DeliveryEventKind, StreamEventsRequest, StreamEventsResponse, StreamedEvent,
    email_service_client::EmailServiceClient,
};
use postrider_store::EventRecorder;
use postrider_test_support::{
    app::TestApp,
    caller::{WAIT_TIMEOUT, until},
    events::reports::{delays, message, of_client, record},
    own_server::own_server,
    postgres::Database,
    process::Process,
    program::run,
    web::WebPort,
};
use serde_json::Value;
use tokio::{
    io::{AsyncBufReadExt as _, BufReader, Lines},
    process::{Child, ChildStdout},
    time::timeout,
};
use tonic::{Status, Streaming, transport::Endpoint};
use tonic_types::StatusExt as _;

use super::reports::{command, remove, setup};

pub(super) type Events = Streaming<StreamEventsResponse>;

/// Opens a stream, and returns it with the cursor at which it begins.
pub(crate) async fn open(url: &str, client: &str, request: StreamEventsRequest) -> Result<(Events, String), Status> {
    let mut service = EmailServiceClient::connect(url.to_owned()).await.expect("a connection");
    let mut stream = service.stream_events(of_client(client, request)).await?.into_inner();
    let first = next(&mut stream).await?.expect("a first response");
    assert_eq!(first.events, []);
    Ok((stream, first.cursor))
}

async fn follow(url: &str, client: &str) -> Result<Events, Status> {
    Ok(open(url, client, StreamEventsRequest::default()).await?.0)
}

pub(super) async fn next(stream: &mut Events) -> Result<Option<StreamEventsResponse>, Status> {
    timeout(WAIT_TIMEOUT, stream.message()).await.expect("a response")
}

async fn next_codes(stream: &mut Events) -> Vec<String> {
    codes(&next(stream).await.expect("no error").expect("no end").events)
}

/// All events so far that follow the cursor.
pub(super) async fn read(url: &str, client: &str, cursor: &str) -> Result<Vec<StreamedEvent>, Status> {
    read_all(url, client, StreamEventsRequest { cursor: cursor.into(), ..Default::default() }).await
}

/// All events so far that the request selects.
pub(crate) async fn read_all(
    url: &str,
    client: &str,
    request: StreamEventsRequest,
) -> Result<Vec<StreamedEvent>, Status> {
    let request = StreamEventsRequest { until_caught_up: true, ..request };
    let (mut stream, mut events) = (open(url, client, request).await?.0, Vec::new());
    while let Some(response) = next(&mut stream).await? {
        assert_eq!(Some(&response.cursor), response.events.last().map(|event| &event.cursor));
        events.extend(response.events);
    }
    Ok(events)
}

fn codes(events: &[StreamedEvent]) -> Vec<String> {
    events.iter().map(|event| event.delivery.clone().expect("a report").code).collect()
}

pub(super) fn reason<T>(result: Result<T, Status>) -> String {
    let error = result.map(drop).expect_err("an error");
    error.get_details_error_info().unwrap_or_else(|| panic!("{error}")).reason
}

/// A running `postrider events --follow`.
struct Reader(Child, Lines<BufReader<ChildStdout>>);

impl Reader {
    fn start(url: &str, cursor: &str) -> Self {
        let mut command = command(url, &format!("events --follow --output=json --cursor={cursor}"));
        let mut child =
            command.stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true).spawn().expect("it starts");
        let lines = BufReader::new(child.stdout.take().expect("a pipe")).lines();
        Self(child, lines)
    }

    /// The code and the cursor of the next event.
    async fn next(&mut self) -> [String; 2] {
        let line = timeout(WAIT_TIMEOUT, self.1.next_line()).await.expect("an event").expect("text").expect("no end");
        let event: Value = serde_json::from_str(&line).expect("JSON");
        ["code", "cursor"].map(|name| event[name].as_str().expect("a text").to_owned())
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_reader_that_is_killed_misses_nothing_of_20_writers_with_slow_commits() {
    let app = TestApp::start(&setup()).await;
    let (database, id) = (&app.database, &message(app.url(), "default").await);
    // The delay comes after a position was drawn, so only the writers' lock keeps the commits in order.
    let slow_commits = "
        create function slow_commit() returns trigger language plpgsql
            as $$ begin perform pg_sleep(random() * 0.02); return null; end $$;
        create constraint trigger slow_commit after insert on delivery_event initially deferred
            for each row execute function slow_commit()";
    database.execute(slow_commits).await;
    let write = async |writer: usize| {
        let recorder = EventRecorder::new(database.another_process().await.events, &Suppression::default());
        for event in delays(id, writer * 10..writer * 10 + 10) {
            recorder.record(vec![event], &[]).await.expect("recorded");
        }
    };
    let reading = async {
        let (mut seen, mut cursor) = (Vec::new(), String::new());
        for _ in 0..8 {
            let mut reader = Reader::start(app.url(), &cursor);
            for _ in 0..25 {
                let [code, after] = reader.next().await;
                seen.push(code);
                cursor = after;
            }
            reader.0.kill().await.expect("it is killed");
        }
        seen
    };
    let (seen, _) = tokio::join!(reading, join_all((0..20).map(write)));
    assert_eq!(
        seen,
        database.scalar::<Vec<String>>("select array_agg(code order by position) from delivery_event").await
    );
    app.finish().await;
}

#[tokio::test]
async fn a_client_reads_its_own_events_from_the_oldest_from_a_cursor_or_from_now() {
    let app = TestApp::start(&setup()).await;
    let url = app.url();
    let (own, other) = (message(url, "billing").await, message(url, "orders").await);
    record(&app.database, [delays(&own, 0..450), delays(&other, 900..901)].concat()).await;

    let all = read(url, "billing", "").await.unwrap();
    assert_eq!(all.len(), 450);
    assert!(all.iter().all(|event| event.message_id == own));
    assert_eq!((&*all[0].correlation_id, &*all[0].idempotency_key), ("order-4711", "invoice of anna@example.net"));
    let report = all[0].delivery.as_ref().unwrap();
    assert_eq!((report.kind(), &*report.recipient), (DeliveryEventKind::Delayed, "anna@example.net"));
    assert_eq!(read(url, "billing", &all[99].cursor).await.unwrap(), all[100..]);

    let from_now = StreamEventsRequest { from_now: true, ..Default::default() };
    let (mut stream, start) = open(url, "billing", from_now).await.unwrap();
    record(&app.database, delays(&own, 450..451)).await;
    assert_eq!(next_codes(&mut stream).await, ["450"]);
    assert_eq!(codes(&read(url, "billing", &start).await.unwrap()), ["450"]);

    let printed = run(command(url, "events --client orders")).await;
    assert!(
        printed.expect_success().ends_with(&format!("  {other}  DELAYED  anna@example.net  900  später\n")),
        "{printed:?}"
    );
    app.finish().await;
}

#[tokio::test]
async fn a_cursor_that_would_leave_a_gap_is_refused() {
    let database = Database::new().await;
    let service = Process::start(&database, &setup()).await;
    let url = service.url();
    let id = message(url, "billing").await;
    for number in 0..3 {
        record(&database, delays(&id, number..number + 1)).await;
    }
    record(&database, delays(&message(url, "orders").await, 3..4)).await;
    let all = read(url, "billing", "").await.unwrap();
    assert_eq!(reason(read(url, "orders", &all[0].cursor).await), "INVALID_REQUEST");
    for damaged in ["1", "ä\0", &all[0].cursor[..16], &all[0].cursor.repeat(1000)] {
        assert_eq!(reason(read(url, "billing", damaged).await), "INVALID_REQUEST");
    }

    remove(&database, 1).await;
    database.execute("delete from message").await;
    assert_eq!(reason(read(url, "billing", &all[0].cursor).await), "CURSOR_EXPIRED");
    let rest = [StreamedEvent { correlation_id: String::new(), idempotency_key: String::new(), ..all[2].clone() }];
    assert_eq!(read(url, "billing", &all[1].cursor).await.unwrap(), rest);
    assert_eq!(read(url, "billing", "").await.unwrap(), rest);

    // As after a restore from a backup.
    database.execute("delete from delivery_event").await;
    assert_eq!(reason(read(url, "billing", &all[2].cursor).await), "INVALID_REQUEST");

    // Retention removes events that an open stream has not sent.
    let mut stream = follow(url, "billing").await.unwrap();
    database.execute("update delivery_event_removed set position = nextval('delivery_event_position_seq')").await;
    assert_eq!(reason(next(&mut stream).await), "CURSOR_EXPIRED");
    service.kill().await;
}

#[tokio::test]
async fn streams_are_limited_share_one_poll_and_end_when_the_process_stops() {
    let database = Database::new().await;
    let service =
        Process::start(&database, &setup().set("server.max_watchers", 40).set("web.listen", "127.0.0.1:0")).await;
    let (url, web) = (service.url(), WebPort::of(&service).await);
    let mut streams = Vec::new();
    for _ in 0..35 {
        streams.push(follow(url, "billing").await.unwrap());
    }
    assert_eq!(reason(follow(url, "billing").await), "TOO_MANY_WATCHERS");
    streams.push(follow(url, "orders").await.expect("an eighth is reserved for others"));

    let statements = || async {
        let metrics = web.metrics().await;
        let series = metrics.series("db_client_operation_duration_seconds_count").into_iter();
        series
            .filter(|(labels, _)| labels["db_operation_name"].starts_with("stream_"))
            .map(|(_, count)| count)
            .sum::<f64>()
    };
    let (began, before) = (Instant::now(), statements().await);
    until("three polls", || async { statements().await >= before + 3.0 }).await;
    // Four a second at most. A slow machine only makes them fewer.
    assert!(statements().await - before <= began.elapsed().as_secs_f64() * 4.0 + 2.0);

    streams.drain(..2);
    until("closed streams no longer count", || async { follow(url, "billing").await.is_ok() }).await;
    service.terminate();
    for mut stream in streams {
        assert_eq!(reason(next(&mut stream).await), "STOPPING");
    }
    assert!(service.ended().await.success());
}

#[tokio::test]
#[ignore = "slow"]
async fn callers_that_take_nothing_delay_no_other_stream_and_lose_nothing() {
    let app = TestApp::start(&setup()).await;
    record(&app.database, delays(&message(app.url(), "default").await, 0..3_000)).await;
    let endpoint = Endpoint::from_shared(app.url().to_owned()).unwrap().initial_stream_window_size(16 * 1024);
    let mut service = EmailServiceClient::connect(endpoint).await.unwrap();
    let mut stalled = Vec::new();
    for _ in 0..4 {
        let request = StreamEventsRequest { until_caught_up: true, ..Default::default() };
        stalled.push(service.stream_events(request).await.unwrap().into_inner());
    }
    let all = read(app.url(), "default", "").await.unwrap();
    assert_eq!(all.len(), 3_000);
    for mut stream in stalled {
        let mut events = Vec::new();
        while let Some(response) = next(&mut stream).await.unwrap() {
            events.extend(response.events);
        }
        assert!(events == all);
    }
    app.finish().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn a_stream_stays_open_while_the_database_is_down() {
    let server = own_server().await;
    let database = Database::on(&server).await;
    let service =
        Process::start(&database, &setup().set("telemetry.log_level", "info,postrider::server::api=debug")).await;
    let id = message(service.url(), "default").await;
    let mut stream = follow(service.url(), "default").await.unwrap();
    server.stop(Mode::Immediate).await.unwrap();
    service.wrote("events could not be polled").await;
    assert_eq!(reason(follow(service.url(), "default").await), "DATABASE_UNAVAILABLE");
    server.restart(Mode::Immediate).await.unwrap();
    let recorder = EventRecorder::new(database.store.events.clone(), &Suppression::default());
    until("the event is stored", || async { recorder.record(delays(&id, 0..1), &[]).await.is_ok() }).await;
    assert_eq!(next_codes(&mut stream).await, ["0"]);
    service.kill().await;
}

#[tokio::test]
async fn the_command_resumes_on_another_connection_and_ends_when_its_pipe_is_closed() {
    let app = TestApp::start(&setup()).await;
    let id = message(app.url(), "default").await;
    let relay = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut reader = Reader::start(&format!("http://{}", relay.local_addr().unwrap()), "");
    // Passes on one connection, which breaks when this is dropped.
    let connection = async || {
        let mut inbound = relay.accept().await.unwrap().0;
        let mut outbound = tokio::net::TcpStream::connect(app.url().trim_start_matches("http://")).await.unwrap();
        drop(tokio::io::copy_bidirectional(&mut inbound, &mut outbound).await);
    };
    for number in 0..2 {
        record(&app.database, delays(&id, number..number + 1)).await;
        tokio::select! {
            [code, _] = reader.next() => assert_eq!(code, number.to_string()),
            () = connection() => panic!("the command has disconnected"),
        }
    }
    let Reader(mut child, output) = reader;
    drop(output);
    // A process that another test is starting may hold the pipe open for a moment, so one event may not be enough.
    let more_events = async {
        for number in 2..usize::MAX {
            record(&app.database, delays(&id, number..number + 1)).await;
            tokio::time::sleep(std::time::Duration::from_millis(200)).await;
        }
    };
    tokio::select! {
        ended = timeout(WAIT_TIMEOUT, child.wait()) => assert!(ended.expect("it ends").unwrap().success()),
        _ = async { tokio::join!(connection(), more_events) } => {}
    }
    app.finish().await;
}
