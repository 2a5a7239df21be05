//! The request of `docs/sending.md` that claims to have every field.

use std::collections::BTreeSet;

use postrider_proto::DESCRIPTORS;
use postrider_test_support::documents::blocks;
use prost_reflect::{DescriptorPool, MessageDescriptor};
use serde_json::Value;

#[test]
fn the_request_has_every_field_of_the_proto() {
    let command = &blocks("docs/sending.md", "sh")[0];
    let request: Value = serde_json::from_str(command.split('\'').nth(1).expect("a quoted body")).expect("JSON");
    let pool = DescriptorPool::decode(DESCRIPTORS).expect("valid descriptors");
    let message = pool.get_message_by_name("postrider.v1.SendEmailRequest").expect("the message exists");
    let (mut declared, mut shown) = (BTreeSet::new(), BTreeSet::new());
    collect_fields(&message, &request, &mut declared, &mut shown);
    assert_eq!(shown, declared);
}

/// Adds the full names of the fields that a message and those inside it have, in the proto files and in the example.
fn collect_fields(
    message: &MessageDescriptor,
    example: &Value,
    declared: &mut BTreeSet<String>,
    shown: &mut BTreeSet<String>,
) {
    for field in message.fields() {
        let value = &example[field.json_name()];
        declared.insert(field.full_name().to_owned());
        if !value.is_null() {
            shown.insert(field.full_name().to_owned());
        }
        let kind = field.kind();
        if let Some(inner) = kind.as_message().filter(|inner| inner.package_name() == "postrider.v1")
            && !field.is_map()
        {
            collect_fields(inner, if field.is_list() { &value[0] } else { value }, declared, shown);
        }
    }
}
