//! Compiles the protobuf contract without protoc, and keeps the descriptors of its public part for server reflection.
//! Outside a checkout, it also tells `main.rs` the commit.

use std::{
    env,
    error::Error,
    fs,
    path::{Path, PathBuf},
};

use prost::Message;

const PROTOS: [&str; 4] =
    ["postrider/v1/email.proto", "postrider/v1/email_service.proto", "postrider/v1/operator_service.proto", STORED];

/// How the outbox keeps content, which is nobody else's matter.
const STORED: &str = "postrider/stored/v1/content.proto";

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed=proto");
    println!("cargo:rerun-if-changed=migrations");

    // Git would answer for a repository that the sources happen to be in.
    if !Path::new(".git").exists() {
        println!("cargo:rustc-env=PACKAGED_COMMIT={}", packaged_commit().unwrap_or_default());
    }

    let descriptors = protox::compile(PROTOS, ["proto"])?;
    let out = PathBuf::from(env::var("OUT_DIR")?);
    let mut public = descriptors.clone();
    public.file.retain(|file| file.name() != STORED);
    fs::write(out.join("postrider.bin"), public.encode_to_vec())?;

    // Attachments dominate a message's size: as `Bytes` they are slices of the buffer that the call arrived in.
    tonic_prost_build::configure()
        .bytes(".postrider")
        .codec_path("crate::server::api::CheckedCodec")
        .compile_fds(descriptors)?;
    Ok(())
}

/// The commit that `cargo package` has recorded, as `{"git": {"sha1": "…"}}`.
fn packaged_commit() -> Option<String> {
    let info = fs::read_to_string(".cargo_vcs_info.json").ok()?;
    info.split('"').skip_while(|word| *word != "sha1").nth(2).map(str::to_owned)
}
