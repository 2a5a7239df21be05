//! Requests of many small parts: an empty list entry takes two bytes on the wire and hundreds in memory. The memory of
//! the service must stay near the maximum request size, whatever a request consists of.

use std::{collections::HashMap, env, io::Write as _};

use flate2::{Compression, write::GzEncoder};
use postrider_devtools::sandbox::http::{HttpOptions, HttpServer};
use postrider_proto::DESCRIPTORS;
use postrider_test_support::program::{NOBODY, Program};
use proptest::{
    collection::vec,
    prelude::*,
    test_runner::{Config, RngAlgorithm, TestRng, TestRunner},
};
use prost::{
    Message as _,
    encoding::{WireType, encode_key, encode_varint},
};
use prost_types::{
    DescriptorProto, FieldDescriptorProto, FileDescriptorSet,
    field_descriptor_proto::{Label, Type},
};
use tokio::runtime::Handle;
use tonic::Code;

use super::{case, client, goes_on};

const MEGABYTE: usize = 1024 * 1024;

/// The maximum request size in these tests.
const REQUEST_BYTES: usize = 4 * MEGABYTE;

/// How much more memory the service may use than after its first call: for requests as frames, uncompressed and
/// decoded, some of each at the same time.
const MEMORY: usize = 64 * MEGABYTE;

async fn serve() -> Program {
    serve_with(NOBODY).await
}

async fn serve_with(providers: &str) -> Program {
    let limits = format!(
        "[server]\nlisten = \"127.0.0.1:0\"\nmax_request_bytes = {REQUEST_BYTES}\nmax_inflight_bytes = {}\n\
         [policy]\nmax_message_bytes = {REQUEST_BYTES}\n",
        4 * REQUEST_BYTES
    );
    // The settings that every test needs have a section of that name too.
    let workspace = postrider_test_support::program::Workspace::new("").await;
    workspace.write(
        "postrider.toml",
        format!("{limits}[telemetry]\nlog_format = \"json\"\n[checks]\ninterval = \"0s\"\n{providers}"),
    );
    workspace.serve().await
}

/// The messages and methods of the contract.
struct Contract {
    types: HashMap<String, DescriptorProto>,
    /// Path and request type of each method.
    calls: Vec<(String, String)>,
}

impl Contract {
    fn read() -> Self {
        let files = FileDescriptorSet::decode(DESCRIPTORS).expect("descriptors").file;
        let mut contract = Self { types: HashMap::new(), calls: Vec::new() };
        for file in files {
            let package = file.package().to_owned();
            for service in &file.service {
                let path = |method: &str| format!("/{package}.{}/{method}", service.name());
                let calls = service.method.iter().map(|method| (path(method.name()), method.input_type().to_owned()));
                contract.calls.extend(calls);
            }
            contract.add(&format!(".{package}"), file.message_type);
        }
        contract
    }

    fn add(&mut self, scope: &str, messages: Vec<DescriptorProto>) {
        for message in messages {
            let name = format!("{scope}.{}", message.name());
            self.add(&name, message.nested_type.clone());
            self.types.insert(name, message);
        }
    }

    fn fields(&self, message: &str) -> &[FieldDescriptorProto] {
        &self.types[message].field
    }

    /// For each list below that message: its path, and a request with only that list and as many empty entries as fit.
    fn longest_lists(&self, message: &str) -> Vec<(String, Vec<u8>)> {
        let mut lists = Vec::new();
        for field in self.fields(message) {
            let name = field.name();
            if field.label() == Label::Repeated {
                // Numbers are packed, so an entry needs a value.
                let entry = of_length(field, if field.r#type() == Type::Enum { &[1] } else { &[] });
                lists.push((name.to_owned(), entry.repeat((REQUEST_BYTES - 100) / entry.len())));
            }
            if field.r#type() == Type::Message {
                let below = self.longest_lists(field.type_name());
                lists.extend(below.into_iter().map(|(path, list)| (format!("{name}.{path}"), of_length(field, &list))));
            }
        }
        lists
    }

    /// A message whose fields are chosen by those numbers.
    fn composed(&self, message: &str, choices: &mut impl Iterator<Item = u16>, room: usize) -> Vec<u8> {
        let fields = self.fields(message);
        let mut bytes = Vec::new();
        while let Some(choice) = choices.next()
            && !fields.is_empty()
            && choice % 7 != 0
        {
            let field = &fields[usize::from(choice / 7) % fields.len()];
            let content = match field.r#type() {
                Type::Message => self.composed(field.type_name(), choices, room / 2),
                _ => vec![b'a'; usize::from(choice % 3)],
            };
            let part = of_length(field, &content);
            let max = (room.saturating_sub(bytes.len()) / part.len()).max(1);
            let times = [1, 2, 60, 1_100, usize::MAX][usize::from(choices.next().unwrap_or(0)) % 5];
            bytes.extend(part.repeat(times.min(max)));
        }
        bytes
    }
}

/// A length-delimited field: a text, a message or packed numbers.
fn of_length(field: &FieldDescriptorProto, content: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode_key(u32::try_from(field.number()).expect("a number"), WireType::LengthDelimited, &mut bytes);
    encode_varint(content.len() as u64, &mut bytes);
    [bytes, content.to_vec()].concat()
}

/// Posts a compressed message, and returns code and message of the response.
async fn post(http: &reqwest::Client, program: &Program, path: &str, message: &[u8]) -> (Code, String) {
    let mut packed = GzEncoder::new(Vec::new(), Compression::fast());
    packed.write_all(message).expect("memory");
    let packed = packed.finish().expect("memory");
    let length = u32::try_from(packed.len()).expect("a short message").to_be_bytes();
    let request = http.post(format!("{}{path}", program.address)).header("content-type", "application/grpc");
    let request = request.header("te", "trailers").header("grpc-encoding", "gzip");
    let response = request.body([&[1], &length[..], &packed].concat()).send().await.expect("answered");
    let text = |name: &str| response.headers().get(name).map(|value| value.to_str().expect("ASCII").to_owned());
    // A successful response has its code in the trailers.
    let code = text("grpc-status").map_or(Code::Ok, |code| Code::from_bytes(code.as_bytes()));
    let words = text("grpc-message").unwrap_or_default();
    // A stream of events has no end.
    if !path.ends_with("/StreamEvents") {
        response.bytes().await.expect("the whole answer");
    }
    (code, words)
}

fn http() -> reqwest::Client {
    // The client needs a crypto provider. Another test may have installed it already.
    drop(postrider_config::crypto_provider().install_default());
    reqwest::Client::builder().http2_prior_knowledge().build().expect("a client")
}

#[tokio::test]
#[ignore = "slow"]
async fn the_longest_list_of_every_request_stays_within_the_memory_limit() {
    let (contract, http, program) = (Contract::read(), http(), serve().await);
    let idle = program.peak_memory();
    let mut lists = 0;
    for (path, request) in &contract.calls {
        for (list, bytes) in contract.longest_lists(request) {
            let (code, words) = post(&http, &program, path, &bytes).await;
            assert_eq!(code, Code::InvalidArgument, "{path}, {list}: {words}");
            let name = list.rsplit('.').next().expect("a name").replace("bcc", "to").replace("cc", "to");
            assert!(words.contains(&name), "{path}, {list}: {words}");
            let taken = program.peak_memory() - idle;
            assert!(taken < MEMORY, "{path}, {list}: {} MB", taken / MEGABYTE);
            lists += 1;
        }
    }
    assert!(lists > 20, "only {lists} lists were found");
    goes_on(&program, &mut client(&program).await).await;
    program.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn fuzzed_requests_stay_within_the_memory_limit() {
    // Some requests test the provider, and one that fails is logged as an error.
    let gateway = HttpServer::start(HttpOptions::default()).await.expect("it starts");
    let providers = NOBODY.replace("http://127.0.0.1:1/v1/emails", &gateway.url());
    let (contract, http, program) = (Contract::read(), http(), serve_with(&providers).await);
    let idle = program.peak_memory();
    // `make fuzz` sets the variable.
    let cases = if env::var_os("POSTRIDER_TEST_FUZZ").is_some() { 150 } else { 50 };
    let config = Config { cases, failure_persistence: None, max_shrink_iters: 100, ..Config::default() };
    let rng = TestRng::deterministic_rng(RngAlgorithm::ChaCha);
    let requests = (any::<prop::sample::Index>(), vec(any::<u16>(), 1..40));
    let outcome = tokio::task::block_in_place(|| {
        TestRunner::new_with_rng(config, rng).run(&requests, |(call, choices)| {
            let (path, request) = call.get(&contract.calls);
            let bytes = contract.composed(request, &mut choices.into_iter(), REQUEST_BYTES / 2);
            let (code, words) = Handle::current().block_on(post(&http, &program, path, &bytes));
            prop_assert!(!matches!(code, Code::Internal | Code::Unknown), "{path}: {words}");
            let taken = program.peak_memory() - idle;
            prop_assert!(taken < MEMORY, "{path}, {} bytes: {} MB", bytes.len(), taken / MEGABYTE);
            Ok(())
        })
    });
    outcome.unwrap_or_else(|failure| panic!("{failure}"));
    program.stop().await;
}

/// A thousand emails with the maximum number of empty attachments: 100 KB that become 12 MB.
#[tokio::test]
#[ignore = "slow"]
async fn many_such_concurrent_requests_stay_within_the_memory_limit() {
    let (http, program) = (http(), serve().await);
    let idle = program.peak_memory();
    let mut email = case("", &[], |_, _| {}).request;
    email.email.as_mut().expect("an email").attachments = vec![Default::default(); 50];
    let batch = postrider_proto::v1::SendEmailBatchRequest { requests: vec![email; 1_000] }.encode_to_vec();
    let path = "/postrider.v1.EmailService/SendEmailBatch";
    let calls = (0..60).map(|_| post(&http, &program, path, &batch));
    let answers = futures_util::future::join_all(calls).await;
    for (code, words) in &answers {
        assert!(matches!(code, Code::Ok | Code::ResourceExhausted), "{code:?} {words}");
    }
    assert!(answers.iter().any(|(code, _)| *code == Code::Ok), "{answers:?}");
    let taken = program.peak_memory() - idle;
    assert!(taken < 2 * MEMORY, "{} MB", taken / MEGABYTE);
    program.stop().await;
}
