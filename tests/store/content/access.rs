//! The credentials for the store, and `postrider check-config --connect`.

use std::time::Duration;

use postrider_test_support::{
    aws::{Aws, IDENTITY},
    bucket::Bucket,
    http_peer::{Behaviour, HttpPeer, response},
    program::{CommandOutput, postrider, run},
    seaweed::READER,
    setup::Setup,
};
use secrecy::ExposeSecret as _;

use super::TestBed;

async fn check_config(bed: &TestBed, setup: &Setup) -> CommandOutput {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("postrider.toml");
    setup.write(bed.database.url.expose_secret(), &file);
    let mut command = postrider(["check-config", "--connect", "--config"]);
    command.arg(&file).envs(setup.environment.iter().cloned());
    run(command).await
}

/// The steps of the store's check, each with its result: `list passed, write failed`.
fn steps(output: &CommandOutput) -> String {
    let lines = output.err.lines().filter_map(|line| line.trim_start().strip_prefix("content store"));
    let steps: Vec<String> = lines.map(|line| line.split_whitespace().take(2).collect::<Vec<_>>().join(" ")).collect();
    steps.join(", ")
}

#[tokio::test]
#[ignore = "needs weed"]
async fn check_config_names_the_step_that_a_key_or_a_bucket_fails() {
    let (bed, bucket) = tokio::join!(TestBed::new(), Bucket::new());
    let setup = || bucket.add_to(bed.setup());
    let reader = || setup().set("content_store.access_key_id", READER.0).set("content_store.key", READER.1);
    for (setup, code, expected) in [
        (setup(), 0, "list passed, write passed, read passed, delete passed"),
        (reader().set("content_store.write", false), 0, "list passed"),
        (reader(), 1, "list passed, write failed"),
        (setup().set("content_store.key", "s3cret-of-nobody"), 1, "list failed, write failed"),
        (setup().set("content_store.bucket", "missing"), 1, "list failed"),
    ] {
        let output = check_config(&bed, &setup).await;
        assert_eq!((output.code, steps(&output).as_str()), (code, expected), "{}", output.err);
        assert!(!format!("{output:?}").contains("s3cret"), "{output:?}");
    }
    assert_eq!(bucket.objects().await.len(), 0, "the check leaves no object");
}

/// SeaweedFS accepts only session tokens that it has issued itself, so a scripted server is the store.
#[tokio::test]
async fn the_keys_of_a_role_sign_requests() {
    let (bed, aws) = (TestBed::new().await, Aws::start(Duration::from_secs(60 * 60)).await);
    let empty = "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>";
    let mut store = HttpPeer::start(&[Behaviour::Answer(response(200, "", empty))]).await;
    let folder = tempfile::tempdir().unwrap();
    let token_file = folder.path().join("token");
    std::fs::write(&token_file, IDENTITY).unwrap();
    let mut setup = bed.setup().set("content_store.url", store.base()).set("content_store.timeout", "1m");
    for (name, value) in [("bucket", "mail"), ("region", "eu-north-1"), ("role", "container")] {
        setup = setup.set(&format!("content_store.{name}"), value);
    }
    for (name, value) in aws.environment(token_file.to_str().unwrap()) {
        setup = setup.env(name, &value);
    }

    let output = check_config(&bed, &setup).await;
    assert_eq!((output.code, steps(&output).as_str()), (0, "list passed"), "{output:?}");
    let request = store.request().await;
    assert!(request.line.starts_with("GET /mail?"), "{}", request.line);
    let (day, authorization) = (&request.header("x-amz-date").unwrap()[..8], request.header("authorization").unwrap());
    let credential = format!("Credential=ASIAEKS/{day}/eu-north-1/s3/aws4_request");
    assert!(authorization.contains(&credential) && authorization.contains("x-amz-security-token"), "{authorization}");
    assert_eq!(request.header("x-amz-security-token"), Some("session+EKS=="));
}
