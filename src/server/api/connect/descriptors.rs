//! The protobuf descriptors of all methods on the API port, and of the error details.

use std::sync::LazyLock;

use postrider_proto as proto;
use prost_reflect::{DescriptorPool, MessageDescriptor, MethodDescriptor};

static POOL: LazyLock<DescriptorPool> = LazyLock::new(|| {
    let mut pool = DescriptorPool::new();
    for files in [
        proto::DESCRIPTORS,
        tonic_health::pb::FILE_DESCRIPTOR_SET,
        tonic_reflection::pb::v1::FILE_DESCRIPTOR_SET,
        tonic_reflection::pb::v1alpha::FILE_DESCRIPTOR_SET,
        tonic_types::pb::FILE_DESCRIPTOR_SET,
    ] {
        pool.decode_file_descriptor_set(files).expect("the descriptors in the program are valid");
    }
    pool
});

/// Finds the method for a path such as `/postrider.v1.EmailService/SendEmail`.
pub(super) fn method(path: &str) -> Option<MethodDescriptor> {
    let (service_name, method_name) = path.strip_prefix('/')?.split_once('/')?;
    // The pool also accepts a name with a leading dot, but the API's middleware and tonic's router do not. So require
    // the exact name.
    let service = POOL.get_service_by_name(service_name).filter(|service| service.full_name() == service_name)?;
    service.methods().find(|method| method.name() == method_name)
}

/// Finds a message type by its full name, such as `google.rpc.ErrorInfo`.
pub(super) fn message(name: &str) -> Option<MessageDescriptor> {
    POOL.get_message_by_name(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_is_found_only_by_its_exact_path() {
        assert_eq!(method("/postrider.v1.EmailService/SendEmail").expect("a call").name(), "SendEmail");
        for path in [
            "",
            "/",
            "/postrider.v1.EmailService",
            "/postrider.v1.EmailService/sendEmail",
            "/postrider.v1.EmailService/SendEmail/",
            "/.postrider.v1.EmailService/SendEmail",
            "//postrider.v1.EmailService/SendEmail",
        ] {
            assert!(method(path).is_none(), "{path}");
        }
    }
}
