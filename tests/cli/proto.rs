//! `postrider proto`.

use std::{fs, path::Path};

use postrider_test_support::{
    documents::{files, read},
    program::{CommandOutput, postrider, run},
};

async fn write_into(folder: &Path) -> CommandOutput {
    run(postrider([Path::new("proto"), folder])).await
}

#[tokio::test]
async fn the_public_contract_is_written_and_replaces_an_older_one() {
    let project = tempfile::tempdir().unwrap();
    let folder = project.path().join("my project/proto");
    write_into(&folder).await.expect_success();
    fs::write(folder.join("postrider/v1/email.proto"), "older").unwrap();
    fs::write(folder.join("shop.proto"), "mine").unwrap();

    let output = write_into(&folder).await;

    let mut public = files(Path::new("proto/postrider/v1"));
    public.extend(["proto/openapi.json".into(), "proto/service-config.json".into()]);
    for file in &public {
        let written = folder.join(file.strip_prefix("proto").unwrap());
        assert_eq!(read(&written), read(file));
        assert!(output.expect_success().lines().any(|line| Path::new(line) == written), "{output:?}");
    }
    assert_eq!(read(folder.join("shop.proto")), "mine");
    assert_eq!(files(&folder).len(), public.len() + 1);
}

#[tokio::test]
async fn a_folder_that_cannot_be_created_is_named() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let output = write_into(file.path()).await;
    assert_eq!((output.code, output.out.as_str()), (1, ""));
    assert!(output.err.contains(&format!("cannot write {}/postrider/v1: ", file.path().display())), "{output:?}");
}
