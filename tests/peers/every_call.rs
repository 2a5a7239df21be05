//! Every call of both services, over TLS and with a key: by gRPC clients of two languages, by Connect's client, and
//! as the OpenAPI description has them.

use postrider_config::KeyHash;
use postrider_devtools::sandbox::{
    AddressPattern,
    http::{Fault, HttpServer},
};
use postrider_proto::DESCRIPTORS;
use postrider_test_support::{
    installed::{installed, openapi_script, repository},
    program::{Program, Workspace, run},
};
use tokio::process::Command;

use super::{foreign, gateway, python, stubs};

const KEY: &str = "the shop's own key";

/// A service with a certificate in `tls.crt`, one client, and a gateway that rejects everybody at bad.example.
async fn service() -> (HttpServer, Program) {
    let (sink, provider) = gateway().await;
    sink.set_fault(Fault::RejectRecipient(AddressPattern::new("*@bad.example"))).expect("a fault");
    let settings = format!(
        "[server.tls]\ncertificate_file = \"tls.crt\"\nkey_file = \"tls.key\"\n\
         [clients.shop]\nkeys = [\"{}\"]\nscopes = [\"send\", \"read\", \"operate\"]\n{provider}",
        KeyHash::from_key(KEY.as_bytes()),
    );
    let workspace = Workspace::new(&settings).await;
    let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate");
    workspace.write("tls.crt", made.cert.pem());
    workspace.write("tls.key", made.signing_key.serialize_pem());
    (sink, workspace.serve().await)
}

async fn makes_every_call(mut client: Command, program: Program) {
    client.arg(program.workspace.path().join("tls.crt")).arg(KEY);
    run(client).await.expect_success();
    program.stop().await;
}

#[tokio::test]
#[ignore = "needs python"]
async fn pythons_client_makes_every_call() {
    let (_sink, program) = service().await;
    let mut client = python("every_call.py");
    client.arg(&program.address).arg(stubs(&program));
    makes_every_call(client, program).await;
}

#[tokio::test]
#[ignore = "needs node"]
async fn nodes_client_makes_every_call() {
    let packages = installed("target/peers/npm/node_modules");
    let (_sink, program) = service().await;
    let mut client = foreign("node");
    client.env("NODE_PATH", packages).arg(repository("tests/peers/every_call.js")).arg(&program.address);
    makes_every_call(client, program).await;
}

#[tokio::test]
#[ignore = "needs node"]
async fn connects_client_makes_every_unary_call() {
    let packages = installed("target/peers/npm/node_modules");
    for (codec, version) in [("json", "1.1"), ("json", "2"), ("binary", "1.1"), ("binary", "2")] {
        let (_sink, program) = service().await;
        // Two encoded sets of files, one after the other, are one set.
        let descriptors = [DESCRIPTORS, tonic_types::pb::FILE_DESCRIPTOR_SET].concat();
        let mut client = foreign("node");
        client.env("NODE_PATH", &packages).arg(repository("tests/peers/connect.js")).args([codec, version]);
        client.arg(program.workspace.write("descriptors.bin", descriptors)).arg(&program.address);
        makes_every_call(client, program).await;
    }
}

#[tokio::test]
#[ignore = "needs node"]
async fn every_unary_call_conforms_to_the_openapi_description() {
    let (_sink, program) = service().await;
    let mut client = openapi_script("calls.js");
    client.env("NODE_EXTRA_CA_CERTS", program.workspace.path().join("tls.crt")).arg(&program.address);
    makes_every_call(client, program).await;
}
