//! Generates the client from the files that `postrider proto proto` writes. Needs protoc.

fn main() -> std::io::Result<()> {
    tonic_prost_build::configure()
        .build_server(false)
        .build_transport(false)
        .compile_protos(&["proto/postrider/v1/email_service.proto"], &["proto"])
}
