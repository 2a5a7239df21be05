//! Clients that use HTTP/2 in unusual or wasteful ways.

use std::{net::SocketAddr, ops::Range, time::Duration};

use bytes::Bytes;
use h2::{
    SendStream,
    client::{ResponseFuture, SendRequest},
};
use postrider_proto::v1::email_service_client::EmailServiceClient;
use postrider_test_support::{
    caller::WAIT_TIMEOUT,
    clock::TestClock,
    program::{NOBODY, Program},
    service::{Service, service_with},
};
use prost::Message as _;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::{Instant, timeout},
};
use tonic::{Code, Status, codegen::http::Request};
use tonic_types::StatusExt as _;

use super::{admit, assert_authenticated, email, keyed, lazy, reason, unknown_message, with_key};

async fn guarded() -> Service {
    service_with(|settings| admit(settings, "billing", keyed("billing-key"))).await
}

pub(super) async fn connect(address: SocketAddr) -> SendRequest<Bytes> {
    let stream = TcpStream::connect(address).await.expect("it listens");
    let (client, connection) = h2::client::handshake(stream).await.expect("it speaks HTTP/2");
    tokio::spawn(connection);
    client
}

/// Starts a call of SendEmail whose body does not end.
pub(super) async fn begin(
    client: &SendRequest<Bytes>,
    metadata: &[(&str, &str)],
) -> (ResponseFuture, SendStream<Bytes>) {
    let request = Request::post("http://localhost/postrider.v1.EmailService/SendEmail");
    let request = request.header("content-type", "application/grpc").header("te", "trailers");
    let request = metadata.iter().fold(request, |request, (name, value)| request.header(*name, *value));
    let mut client = client.clone().ready().await.expect("the connection is open");
    client.send_request(request.body(()).unwrap(), false).expect("it is sent")
}

/// A connection after the HTTP/2 preface, once the server has sent its settings.
pub(super) async fn connect_raw(address: SocketAddr) -> TcpStream {
    let mut stream = TcpStream::connect(address).await.expect("it listens");
    stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.expect("it reads");
    stream.write_all(&frame(SETTINGS, 0, 0, &[])).await.expect("it reads");
    assert_eq!(read_frame(&mut stream).await, (SETTINGS, 0));
    stream
}

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;

fn frame(kind: u8, flags: u8, call: u32, payload: &[u8]) -> Vec<u8> {
    let length = u8::try_from(payload.len()).expect("a short one");
    [&[0, 0, length, kind, flags][..], &call.to_be_bytes(), payload].concat()
}

/// Type and stream of the next frame.
async fn read_frame(stream: &mut TcpStream) -> (u8, u32) {
    let mut header = [0; 9];
    stream.read_exact(&mut header).await.expect("the connection lives");
    let [a, b, c, kind, _, call @ ..] = header;
    let length = u32::from_be_bytes([0, a, b, c]) as usize;
    stream.read_exact(&mut vec![0; length]).await.expect("the whole frame");
    (kind, u32::from_be_bytes(call))
}

/// Type of the first frame of that call.
async fn first_frame_of(stream: &mut TcpStream, call: u32) -> u8 {
    let first = async {
        loop {
            let (kind, of_call) = read_frame(stream).await;
            if of_call == call {
                return kind;
            }
        }
    };
    timeout(WAIT_TIMEOUT, first).await.expect("in time")
}

/// The HEADERS frame that begins a health check.
fn health_check(call: u32, authority: &str) -> Vec<u8> {
    let field = |name: &[u8], value: &str| [name, &[u8::try_from(value.len()).unwrap()], value.as_bytes()].concat();
    // By RFC 7541, appendix A: POST, http, a path, an authority, a content type.
    let headers = [
        &[0x83, 0x86][..],
        &field(&[0x04], "/grpc.health.v1.Health/Check"),
        &field(&[0x41], authority),
        &field(&[0x0f, 0x10], "application/grpc"),
    ];
    frame(HEADERS, 4, call, &headers.concat())
}

/// The gRPC code of a response that comes before the request ends.
async fn code(answer: ResponseFuture) -> Code {
    let answer = timeout(WAIT_TIMEOUT, answer).await.expect("in time").expect("answered");
    Code::from_bytes(answer.headers().get("grpc-status").expect("a status").as_bytes())
}

const KEY: (&str, &str) = ("authorization", "Bearer billing-key");

#[tokio::test]
async fn unauthenticated_calls_are_refused_before_their_body_is_read() {
    let service = guarded().await;
    let client = connect(service.address).await;
    let (answer, _body) = begin(&client, &[]).await;
    assert_eq!(code(answer).await, Code::Unauthenticated);
}

#[tokio::test]
async fn the_trailers_of_a_request_cannot_name_another_client() {
    let service = guarded().await;
    let (answer, mut body) = begin(&connect(service.address).await, &[KEY]).await;
    let message = email().encode_to_vec();
    let length = u32::try_from(message.len()).unwrap().to_be_bytes();
    body.send_data([&[0], &length[..], &message].concat().into(), false).unwrap();
    body.send_trailers([("x-client-id".parse().unwrap(), "orders".parse().unwrap())].into_iter().collect()).unwrap();
    timeout(WAIT_TIMEOUT, answer).await.expect("in time").expect("answered");
    assert_eq!(service.database.scalar::<String>("select client from message").await, "billing");
}

#[tokio::test]
#[ignore = "slow"]
async fn ten_thousand_calls_on_one_connection_do_not_delay_others() {
    let service = guarded().await;
    let client = connect(service.address).await;
    let mut open = Vec::new();
    for index in 0..10_000 {
        // Every second call is authenticated, and never sends its request.
        open.push(begin(&client, if index % 2 == 0 { &[KEY] } else { &[] }).await);
    }
    let mut other = EmailServiceClient::new(lazy(&service));
    assert_authenticated(
        timeout(WAIT_TIMEOUT, other.get_status(with_key(unknown_message(), "billing-key"))).await.expect("in time"),
    );
    for (answer, _body) in open.into_iter().skip(1).step_by(2) {
        assert_eq!(code(answer).await, Code::Unauthenticated);
    }
}

#[tokio::test]
async fn the_number_of_calls_on_a_connection_is_limited() {
    let service = service_with(|settings| settings.server.max_connection_calls = 3).await;
    let mut client = connect(service.address).await;
    let (answer, _body) = begin(&client, &[("grpc-timeout", "0S")]).await;
    assert_eq!(code(answer).await, Code::DeadlineExceeded);
    client = client.ready().await.unwrap();
    assert_eq!(client.current_max_send_streams(), 3);
}

#[tokio::test]
#[ignore = "slow"]
async fn too_much_metadata_is_refused_and_the_connection_stays_open() {
    let service = guarded().await;
    let client = connect(service.address).await;
    let (other, _others_body) = begin(&client, &[KEY, ("grpc-timeout", "5S")]).await;
    for bytes in [20_000, 70_000, 90_000] {
        let much = "x".repeat(bytes);
        let (answer, _body) = begin(&client, &[KEY, ("x-much", &much)]).await;
        let answer = timeout(WAIT_TIMEOUT, answer).await.expect("in time").expect("answered");
        let status = Status::from_header_map(answer.headers()).expect("a refusal");
        assert_eq!(reason(&status), (Code::OutOfRange, "REQUEST_TOO_LARGE".into()), "{bytes}");
        assert_eq!(status.get_error_details().error_info().unwrap().metadata["limit_bytes"], "16384");
    }
    let (answer, _body) = begin(&client, &[KEY, ("x-little", &"x".repeat(15_000)), ("grpc-timeout", "0S")]).await;
    assert_eq!(code(answer).await, Code::DeadlineExceeded, "it was let in");
    assert_eq!(code(other).await, Code::DeadlineExceeded, "another call of the connection goes on");
}

#[tokio::test]
async fn connections_that_never_finish_their_headers_are_limited() {
    let service = guarded().await;
    let mut strangers = Vec::new();
    for _ in 0..=100 {
        let mut stranger = connect_raw(service.address).await;
        stranger.write_all(&frame(HEADERS, 0, 1, &[0x83])).await.expect("it reads");
        strangers.push(stranger);
    }
    drop(timeout(WAIT_TIMEOUT, strangers[0].read_to_end(&mut Vec::new())).await.expect("it is closed"));
    let mut known = EmailServiceClient::new(lazy(&service));
    assert_authenticated(known.get_status(with_key(unknown_message(), "billing-key")).await);
}

/// Such a client sends all addresses as the authority of its calls, which no HTTP/2 library would do.
#[tokio::test]
async fn a_client_that_balances_over_several_addresses_is_answered() {
    let service = guarded().await;
    let mut stream = connect_raw(service.address).await;
    let call = [health_check(1, "127.0.0.1:50051,127.0.0.1:50052"), frame(DATA, 1, 1, &[0; 5])].concat();
    stream.write_all(&call).await.expect("it reads");
    assert_eq!(first_frame_of(&mut stream, 1).await, HEADERS, "the call is answered, not reset");
}

/// Calls that are canceled as soon as they are made. `numbers` counts the calls of the connection from 0.
fn canceled_calls(numbers: Range<u32>) -> Vec<u8> {
    const CANCEL: [u8; 4] = [0, 0, 0, 8];
    let calls = numbers.map(|number| 2 * number + 1);
    calls.flat_map(|call| [health_check(call, "localhost"), frame(RST_STREAM, 0, call, &CANCEL)].concat()).collect()
}

async fn connect_raw_to(program: &Program) -> TcpStream {
    connect_raw(program.address.trim_start_matches("http://").parse().expect("an address")).await
}

/// After a standstill, the server reads the calls together with their resets, as it does here.
#[tokio::test]
async fn a_pile_up_of_canceled_calls_does_not_end_the_others() {
    let program = Program::serve(NOBODY).await;
    let mut stream = connect_raw_to(&program).await;
    let frames = [health_check(1, "localhost"), canceled_calls(1..2_001), frame(DATA, 1, 1, &[0; 5])].concat();
    stream.write_all(&frames).await.expect("it reads");
    assert_eq!(first_frame_of(&mut stream, 1).await, HEADERS);
    drop(stream);
    program.stop().await;
}

#[tokio::test]
async fn a_flood_of_resets_ends_its_connection() {
    let program = Program::serve(NOBODY).await;
    let (mut reader, mut writer) = connect_raw_to(&program).await.into_split();
    let flood = canceled_calls(0..50_000);
    let mut received = Vec::new();
    // Either half may fail, since the server closes the connection with unread data.
    let exchange = async { tokio::join!(writer.write_all(&flood), reader.read_to_end(&mut received)) };
    drop(timeout(WAIT_TIMEOUT, exchange).await.expect("it is closed"));
    assert!(received.ends_with(b"too_many_resets"), "GOAWAY names the cause");
    program.stop().await;
}

#[tokio::test]
async fn a_slow_body_ends_at_the_deadline_of_its_call() {
    let service = service_with(|settings| {
        admit(settings, "billing", keyed("billing-key"));
        settings.server.call_timeout = Duration::from_millis(300);
    })
    .await;
    let client = connect(service.address).await;
    let (answer, mut body) = begin(&client, &[KEY]).await;
    // A message of a megabyte, a byte at a time.
    body.send_data(Bytes::from_static(&[0, 0, 16, 0, 0]), false).unwrap();
    let trickle = async {
        while body.send_data(Bytes::from_static(b"x"), false).is_ok() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        std::future::pending::<()>().await;
    };
    tokio::select! {
        code = code(answer) => assert_eq!(code, Code::DeadlineExceeded),
        () = trickle => {}
    }
}

#[tokio::test]
async fn silent_connections_are_closed_and_do_not_delay_others() {
    let service = service_with(|settings| settings.server.handshake_timeout = Duration::from_millis(500)).await;
    let clock = TestClock::slow();
    let started = Instant::now();
    let mut silent = Vec::new();
    for _ in 0..100 {
        silent.push(TcpStream::connect(service.address).await.unwrap());
    }
    assert_authenticated(EmailServiceClient::new(lazy(&service)).get_status(unknown_message()).await);
    assert!(started.elapsed() < Duration::from_millis(500), "the call waited for the silent connections");
    drop(clock);
    for mut stream in silent {
        // The server may send its own preface before it closes.
        drop(timeout(WAIT_TIMEOUT, stream.read_to_end(&mut Vec::new())).await.expect("it is closed"));
    }
    assert!(started.elapsed() >= Duration::from_millis(500));
}
