//! Compiles the protobuf contract without protoc, and keeps the descriptors of its public part for server reflection.
//! It is the build script of `src/proto`, and runs in that folder.

use std::{env, error::Error, fs, path::PathBuf};

use prost::Message;

const PROTO_FOLDER: &str = "../../proto";

const PROTOS: [&str; 4] =
    ["postrider/v1/email.proto", "postrider/v1/email_service.proto", "postrider/v1/operator_service.proto", STORED];

/// How the outbox keeps content, which is nobody else's matter.
const STORED: &str = "postrider/stored/v1/content.proto";

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed={PROTO_FOLDER}");

    let descriptors = protox::compile(PROTOS, [PROTO_FOLDER])?;
    let out = PathBuf::from(env::var("OUT_DIR")?);
    let mut public = descriptors.clone();
    public.file.retain(|file| file.name() != STORED);
    fs::write(out.join("postrider.bin"), public.encode_to_vec())?;

    // Attachments dominate a message's size: as `Bytes` they are slices of the buffer that the call arrived in.
    tonic_prost_build::configure()
        .bytes(".postrider")
        .codec_path("crate::codec::CheckedCodec")
        .compile_fds(descriptors)?;
    Ok(())
}
