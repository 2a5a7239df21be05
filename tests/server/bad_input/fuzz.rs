//! Generated requests, valid and invalid in every field, and byte strings that are almost requests: none may end in an
//! internal error, and a refused one must store nothing.

use std::collections::BTreeMap;

use bytes::{Buf as _, BufMut as _, Bytes};
use postrider_devtools::sandbox::{
    Inbox,
    inbox::InboxLimits,
    smtp::{SmtpOptions, SmtpServer},
};
use postrider_proto::v1::{Attachment, Email, Header, Mailbox, SendEmailRequest, SendEmailResponse};
use postrider_test_base::generated;
use postrider_test_support::{caller::until, program::Program};
use proptest::{
    collection::{btree_map, vec},
    option,
    prelude::*,
    sample::select,
    test_runner::TestCaseError,
};
use prost::Message as _;
use prost_types::Timestamp;
use tokio::runtime::Handle;
use tonic::{
    Code, Request, Status,
    client::Grpc,
    codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder},
    transport::{Channel, Endpoint},
};
use tonic_types::StatusExt as _;

use super::wrong_fields;

/// The number of requests for one seed.
const CASES: u32 = 300;

/// Parts of generated texts, valid and invalid.
const PIECES: [&str; 34] = [
    "a",
    "Invoice",
    " ",
    ".",
    "@",
    "example.com",
    "\"",
    "\\",
    "\r\n",
    "\n.\r\n",
    "\r",
    "\0",
    "\t",
    "\u{7f}",
    "\u{85}",
    "\u{2028}",
    "\u{202e}",
    "\u{feff}",
    "я",
    "𝒳",
    "e\u{301}",
    "=?utf-8?Q?=41?=",
    "xn--",
    "-",
    "[127.0.0.1]",
    "/",
    "../",
    ";",
    "=",
    "<script>",
    ":",
    ",",
    ".exe",
    "Bcc: a@example.org",
];

fn text() -> impl Strategy<Value = String> + Clone {
    let pieces = |max: usize| vec(select(&PIECES[..]), 0..max).prop_map(|pieces| pieces.concat());
    prop_oneof![8 => pieces(6), 1 => pieces(400), 1 => ".{0,20}"]
}

/// Usually a text of this kind, sometimes any text.
fn mostly(good: &'static str) -> impl Strategy<Value = String> + Clone {
    prop_oneof![30 => good, 1 => text()]
}

fn mailbox() -> impl Strategy<Value = Mailbox> + Clone {
    let name = prop_oneof![15 => Just(String::new()), 15 => "[A-Za-zäя ,.]{1,12}", 1 => text()];
    (mostly("[a-z]{1,8}(\\.[a-z0-9+]{1,5})?@([a-z]{1,5}\\.)?example\\.(com|org)"), name)
        .prop_map(|(address, name)| Mailbox { address, name })
}

fn attachment() -> impl Strategy<Value = Attachment> {
    let starts: [&[u8]; 9] =
        [b"", b"text", b"%PDF-1.7\n", b"PK\x03\x04", b"MZ", b"\x7fELF", b"\x89PNG\r\n\x1a\n", b"<html>", b"\xff\xfe"];
    let content = (select(starts.to_vec()), vec(any::<u8>(), 0..40));
    let names = mostly("[a-z]{1,8}\\.(txt|pdf|png|csv)");
    let kinds = prop_oneof![15 => Just(String::new()), 4 => "(text/plain|application/pdf|image/png)", 1 => text()];
    let ids = prop_oneof![20 => Just(String::new()), 1 => text()];
    (names, kinds, ids, content).prop_map(|(filename, content_type, content_id, (start, rest))| Attachment {
        filename,
        content_type,
        content: [start, &rest].concat().into(),
        content_id,
    })
}

fn email() -> impl Strategy<Value = Email> {
    let header = (mostly("X-[A-Za-z]{1,8}"), mostly("[!-~ ]{0,20}")).prop_map(|(name, value)| Header { name, value });
    let addressed = (
        option::weighted(0.95, mailbox()),
        vec(mailbox(), 0..3),
        vec(mailbox(), 0..2),
        vec(mailbox(), 0..2),
        vec(mailbox(), 0..2),
    );
    let written = (mostly("[A-Za-z 0-9äя]{0,30}"), text(), text(), vec(attachment(), 0..2), vec(header, 0..2));
    let word = || mostly("[a-z-]{1,8}");
    let labels = (vec(word(), 0..2), btree_map(word(), word(), 0..2), mostly("[A-Z_]{0,8}"));
    (addressed, written, labels).prop_map(
        |(
            (from, to, cc, bcc, reply_to),
            (subject, text, html, attachments, headers),
            (tags, metadata, document_type),
        )| {
            let metadata = BTreeMap::into_iter(metadata).collect();
            Email {
                from,
                to,
                cc,
                bcc,
                reply_to,
                subject,
                text,
                html,
                attachments,
                headers,
                tags,
                metadata,
                document_type,
            }
        },
    )
}

fn request() -> impl Strategy<Value = SendEmailRequest> {
    let time = || {
        let time = prop_oneof![3 => 0..4_000_000_000_i64, 1 => any::<i64>()];
        option::weighted(0.05, (time, prop_oneof![4 => Just(0), 1 => any::<i32>()]))
            .prop_map(|time| time.map(|(seconds, nanos)| Timestamp { seconds, nanos }))
    };
    let number = || prop_oneof![30 => 0..3, 1 => any::<i32>()];
    let key = prop_oneof![15 => Just(String::new()), 15 => "[a-c]{1,2}", 1 => text()];
    let correlation_id = mostly("[a-z]{0,5}");
    (key, option::weighted(0.98, email()), time(), time(), number(), number(), any::<bool>(), correlation_id).prop_map(
        |(idempotency_key, email, send_at, expire_at, priority, unknown, validate_only, correlation_id)| {
            SendEmailRequest {
                idempotency_key,
                email,
                send_at,
                expire_at,
                priority,
                unknown_outcome_policy: unknown,
                validate_only,
                correlation_id,
                ignore_suppression: false,
                sensitive: false,
            }
        },
    )
}

/// An encoded request, in which some bytes may be changed.
fn bytes() -> impl Strategy<Value = Vec<u8>> {
    let spoilt = vec((any::<prop::sample::Index>(), any::<u8>()), 0..3);
    (request(), prop_oneof![9 => Just(Vec::new()), 1 => spoilt]).prop_map(|(request, spoilt)| {
        let mut bytes = request.encode_to_vec();
        for (position, byte) in spoilt.into_iter().filter(|_| !bytes.is_empty()).collect::<Vec<_>>() {
            let position = position.index(bytes.len());
            bytes[position] = byte;
        }
        bytes
    })
}

/// A codec that passes bytes through unchanged.
#[derive(Clone, Default)]
struct AsTheyAre;

impl Codec for AsTheyAre {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for AsTheyAre {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, bytes: Bytes, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put(bytes);
        Ok(())
    }
}

impl Decoder for AsTheyAre {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }
}

async fn send(channel: Channel, bytes: Vec<u8>) -> Result<SendEmailResponse, Status> {
    let mut grpc = Grpc::new(channel);
    grpc.ready().await.expect("it listens");
    let path = "/postrider.v1.EmailService/SendEmail".parse().expect("a path");
    let answer = grpc.unary(Request::new(bytes.into()), path, AsTheyAre).await?.into_inner();
    Ok(SendEmailResponse::decode(answer).expect("an answer of the contract"))
}

/// Checks that a response is allowed, and returns whether a new message was accepted.
fn check_response(answer: Result<SendEmailResponse, Status>) -> Result<bool, TestCaseError> {
    match answer {
        Ok(answer) => Ok(!answer.deduplicated && !answer.message_id.is_empty()),
        Err(status) if status.code() == Code::AlreadyExists => Ok(false),
        Err(status) => {
            prop_assert_eq!(status.code(), Code::InvalidArgument, "{:?}", status);
            let is_unreadable =
                status.get_error_details().bad_request().is_some_and(|bad| bad.field_violations.is_empty());
            prop_assert!(is_unreadable || !wrong_fields(&status, "made up").is_empty());
            Ok(false)
        }
    }
}

/// Sends the requests, and returns how many were accepted.
fn run(channel: &Channel) -> i64 {
    let accepted = std::cell::Cell::new(0);
    generated::check(CASES, bytes(), |bytes| {
        let answer = Handle::current().block_on(send(channel.clone(), bytes));
        accepted.set(accepted.get() + i64::from(check_response(answer)?));
        Ok(())
    });
    accepted.get()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn generated_requests_are_accepted_or_refused_without_traces() {
    let inbox = Inbox::new(InboxLimits::COUNTS);
    let sink =
        SmtpServer::start(SmtpOptions { inbox: inbox.clone(), ..SmtpOptions::default() }).await.expect("a relay");
    let relay = format!(
        "[providers.relay]\nkind = \"smtp\"\nhost = \"127.0.0.1\"\nport = {}\ntls = \"none\"\n\
         [chains]\ndefault = [\"relay\"]\n",
        sink.address().port()
    );
    let program = Program::serve(&relay).await;
    let channel = Endpoint::from_shared(program.address.clone()).expect("a URL").connect().await.expect("it listens");

    let accepted = tokio::task::block_in_place(|| run(&channel));
    assert_eq!(program.stored().await[0], accepted, "the stored messages differ from the accepted ones");
    assert!(accepted > 12, "only {accepted} valid requests were generated");

    let database = program.database();
    let due = "select count(*) = 0 from pending where due_at <= now() or status = 'IN_PROCESS'";
    until("what was accepted is sent", || database.scalar::<bool>(due)).await;
    let lost = "select count(*) from pending where status::text like 'FAILED%' and last_class <> 'UNFIT_HERE'";
    assert_eq!(database.scalar::<i64>(lost).await, 0, "the relay takes every accepted message");
    program.stop().await;
}
