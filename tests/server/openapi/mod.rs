//! Generates `proto/openapi.json` from the proto files, and holds the two equal. `make openapi` rewrites the file.
//!
//! `base.json` has what the proto files do not describe: errors, headers and webhooks. There, a description may be a
//! list of lines, and `x-values-of` names a protobuf enum whose values a string has, without their prefix.
//! `examples.json` has examples of calls, and those of webhooks come from the manual.
//! `peers/http.rs` and `peers/manual` check the result against the real service.

mod comments;
mod schemas;

use std::{env, fs};

use postrider_proto::DESCRIPTORS;
use postrider_test_support::documents::{blocks, read};
use prost_reflect::{DescriptorPool, MethodDescriptor};
use serde_json::{Value, json};

use self::{
    comments::comment,
    schemas::{Direction, Schemas, add_known_values},
};

const FILE: &str = "proto/openapi.json";

/// The calls that read the header `Idempotency-Key`.
const WITH_IDEMPOTENCY_HEADER: [&str; 2] = ["SendEmail", "SendEmailBatch"];

#[test]
fn the_description_matches_the_proto_files() {
    let generated = format!("{:#}\n", document());
    if read(FILE) != generated && env::var_os("POSTRIDER_TEST_REWRITE").is_some() {
        fs::write(FILE, &generated).expect("the file can be written");
    }
    assert!(read(FILE) == generated, "{FILE} is out of date: run `make openapi`");
}

fn document() -> Value {
    let pool = DescriptorPool::decode(DESCRIPTORS).expect("valid descriptors");
    let mut document: Value = serde_json::from_str(&read("tests/server/openapi/base.json")).expect("JSON");
    expand(&mut document, &pool);
    document["info"]["version"] = json!(env!("CARGO_PKG_VERSION"));

    let services: Vec<_> = pool.services().collect();
    let methods = services.iter().flat_map(|service| service.methods());
    let methods: Vec<_> = methods.filter(|call| !call.is_client_streaming() && !call.is_server_streaming()).collect();
    let mut schemas = Schemas::default();
    // Requests come first, because the name of a schema in answers depends on whether requests have it too.
    let requests: Vec<Value> = methods.iter().map(|call| schemas.message(&call.input(), Direction::Request)).collect();
    for (method, request) in methods.iter().zip(&requests) {
        let answer = schemas.message(&method.output(), Direction::Answer);
        let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
        document["paths"][path]["post"] = operation(method, request, &answer);
    }
    for (name, schema) in schemas.finish() {
        let entry = &mut document["components"]["schemas"][&name];
        assert!(entry.is_null(), "base.json has a schema {name} too");
        *entry = schema;
    }
    let tags = document["tags"].as_array_mut().expect("base.json has tags");
    for (index, service) in services.iter().enumerate() {
        let description = comment(&service.parent_file(), service.path());
        tags.insert(index, json!({"name": service.name(), "description": description}));
    }
    add_examples(&mut document);
    document
}

fn add_examples(document: &mut Value) {
    let set = |body: &mut Value, example: &Value| {
        assert!(body.is_object(), "the description has no place for {example}");
        body["content"]["application/json"]["example"] = example.clone();
    };
    let examples: Vec<Value> = serde_json::from_str(&read("tests/server/openapi/examples.json")).expect("JSON");
    for example in examples {
        if example["status"] == 200 {
            let operation = &mut document["paths"][example["path"].as_str().expect("a path")]["post"];
            set(&mut operation["requestBody"], &example["request"]);
            set(&mut operation["responses"]["200"], &example["answer"]);
        } else {
            set(&mut document["components"]["responses"]["Error"], &example["answer"]);
        }
    }
    for block in blocks("docs/events.md", "json") {
        let event: Value = serde_json::from_str(&block).expect("JSON");
        let webhook = if event["data"]["status"].is_null() { "deliveryEvent" } else { "statusEvent" };
        set(&mut document["webhooks"][webhook]["post"]["requestBody"], &event);
    }
}

fn operation(method: &MethodDescriptor, request: &Value, answer: &Value) -> Value {
    let name = method.name();
    let error = json!({"$ref": "#/components/responses/Error"});
    let mut operation = json!({
        "operationId": name[..1].to_lowercase() + &name[1..],
        "summary": name,
        "description": comment(&method.parent_file(), method.path()),
        "tags": [method.parent_service().name()],
        "requestBody": {"required": true, "content": {"application/json": {"schema": request}}},
        "responses": {
            "200": {"description": "The call has succeeded.", "content": {"application/json": {"schema": answer}}},
            // Some generators do not read the body of a `default` response.
            "4XX": error,
            "5XX": error,
        },
    });
    if WITH_IDEMPOTENCY_HEADER.contains(&name) {
        operation["parameters"] = json!([{"$ref": "#/components/parameters/IdempotencyKey"}]);
    }
    operation
}

/// Replaces the two abbreviations of `base.json`.
fn expand(node: &mut Value, pool: &DescriptorPool) {
    match node {
        Value::Array(items) => items.iter_mut().for_each(|item| expand(item, pool)),
        Value::Object(members) => members.values_mut().for_each(|member| expand(member, pool)),
        _ => {}
    }
    if let Some(lines) = node["description"].as_array() {
        let lines: Vec<&str> = lines.iter().map(|line| line.as_str().expect("a line")).collect();
        let text = lines.join("\n");
        node["description"] = json!(text);
    }
    if let Some(name) = node.as_object_mut().and_then(|members| members.remove("x-values-of")) {
        let name = format!("postrider.v1.{}", name.as_str().expect("a name"));
        let values = pool.get_enum_by_name(&name).expect("the enum exists");
        let unspecified = values.default_value();
        let prefix = unspecified.name().trim_end_matches("UNSPECIFIED");
        add_known_values(node, values.values().filter(|value| value.number() != 0), prefix);
    }
}
