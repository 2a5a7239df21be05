//! Errors of failed calls: what happened, and what to do.

use postrider_config::KeyHash;
use postrider_test_support::program::{NOBODY, Program, run};

use super::{EMAIL, service};

#[tokio::test]
async fn an_error_about_a_key_says_what_to_do_and_names_its_source_but_not_the_key() {
    let clients = format!("[clients.shop]\nkeys = [\"{}\"]\n", KeyHash::from_key(b"s3cret"));
    let program = Program::serve(&format!("{NOBODY}{clients}")).await;
    for (options, advice) in [
        (&[][..], "use --api-key-file"),
        (&["--api-key", "another"], "check the API key or the certificate"),
        (&["--api-key", "s3cret"], "call as a client that has the scope"),
        (&["--api-key", "s3cret", "--client", "other"], "leave out --client"),
    ] {
        let output = program.run([&["overview"], options].concat()).await;
        assert_eq!((output.code, output.out.as_str()), (5, ""), "{output:?}");
        assert!(output.err.contains(&format!("\n  {advice}")), "{output:?}");
    }

    program.workspace.write("old.key", "s3cret-old\n");
    program.workspace.write("profiles.toml", "[default]\napi_key = \"s3cret-old\"\n");
    for (line, variable, code, expected) in [
        ("overview --api-key s3cret-old", None, 5, "the API key came from --api-key\n"),
        ("overview --api-key-file old.key", None, 5, "the API key came from --api-key-file (old.key)\n"),
        ("overview --profiles profiles.toml", None, 5, "the API key came from the profile \"default\"\n"),
        ("overview --api-key-file old.key", Some("POSTRIDER_API_KEY"), 5, "came from --api-key-file (old.key)\n"),
        // This key is known, but lacks the scope.
        ("overview", Some("POSTRIDER_API_KEY"), 5, "the API key came from POSTRIDER_API_KEY\n"),
        ("overview", Some("POSTRIDER_API_KEY_FILE"), 2, "POSTRIDER_API_KEY_FILE: the API key's file ***"),
    ] {
        let mut command = program.postrider(line.split(' '));
        command.envs(variable.map(|name| (name, "s3cret")));
        let output = run(command).await;
        assert!(output.code == code && output.err.contains(expected), "{line}: {output:?}");
        assert!(!output.err.contains("s3cret"), "{line}: {output:?}");
    }
    program.stop().await;
}

#[tokio::test]
async fn errors_for_wrong_calls_name_the_right_one() {
    let (_gateway, program) = service().await;
    let sent = program.run([&EMAIL[..], &["--client", "shop"]].concat()).await;
    let id = sent.expect_success().split(' ').next().expect("an id");
    let output = program.run(["status", id]).await;
    assert!(output.code == 4 && output.err.contains("postrider show ID"), "{output:?}");

    let address = program.address.trim_start_matches("http://");
    program.run(["overview", "--address", address]).await.expect_success();
    let output = program.run(["overview", "--address", &format!("https://{address}")]).await;
    assert!(output.code == 1 && output.err.contains("begin the address with http://"), "{output:?}");
    let output = program.run(["overview", "--address", &format!("grpc://{address}")]).await;
    assert!(output.code == 2 && output.err.contains("is not a URL such as http://"), "{output:?}");

    let output = program.run(["status", "nonsense"]).await;
    assert_eq!(output.err.matches("is not a UUID").count(), 1, "{output:?}");
    let output = program.run(["list", "--status", "lost"]).await;
    assert!(
        output.code == 2 && output.err.contains("\"lost\" is not one of FAILED, QUEUED, NOT_YET_SENT, "),
        "{output:?}"
    );
    program.stop().await;
}

#[tokio::test]
async fn an_operator_is_told_how_to_find_an_idempotency_key() {
    let client = |name: &str| format!("[clients.{name}]\nkeys = [\"{}\"]\n", KeyHash::from_key(name.as_bytes()));
    let program = Program::serve(&format!("{NOBODY}{}{}scopes = [\"operate\"]\n", client("shop"), client("ops"))).await;
    let sent = program.run([&EMAIL[..], &["--api-key", "shop", "--idempotency-key", "invoice-4711"]].concat()).await;
    let id = sent.expect_success().split(' ').next().expect("an id");
    for command in ["status", "cancel"] {
        let output = program.run([command, "--idempotency-key", "invoice-4711", "--api-key", "ops"]).await;
        assert!(output.code == 5 && output.err.contains("postrider list --search KEY"), "{output:?}");
    }
    let found = program.run(["list", "--search", "invoice-4711", "--api-key", "ops"]).await;
    assert!(found.expect_success().contains(id), "{found:?}");
    program.stop().await;
}
