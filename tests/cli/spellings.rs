//! The spellings that users know from `kubectl` and `gh`.

use postrider_cli::Cli;

use super::{EMAIL, service};

#[test]
fn every_duration_is_accepted_in_seconds_and_with_a_unit() {
    for option in
        ["send --wait", "lanes --timeout", "providers test main --full --wait", "list --search-time", "bench --held"]
    {
        let parse = |value: &str| {
            let line = format!("postrider {option} {value}");
            Cli::read(line.split(' ')).map(|cli| format!("{cli:?}")).ok()
        };
        assert!(parse("120").is_some() && parse("soon").is_none(), "{option}");
        assert_eq!(parse("2m"), parse("120"), "{option}");
    }
}

#[tokio::test]
async fn a_noun_lists_without_the_verb_and_options_have_short_forms() {
    let (_gateway, program) = service().await;
    program.run(["suppressions", "add", "ada@example.org"]).await.expect_success();
    for (noun, shown) in
        [("providers", "gateway"), ("lanes", "CHAIN"), ("webhooks", "EVENT"), ("suppressions", "ada@example.org")]
    {
        for arguments in [&[noun][..], &[noun, "list"]] {
            let output = program.run(arguments).await;
            assert!(output.expect_success().contains(shown), "{arguments:?}: {output:?}");
        }
    }
    // `--client` is refused unless the command has seen `--of-client`.
    for line in ["webhooks list --of-client shop --limit 5 --client ops", "webhooks --of-client shop list --client ops"]
    {
        program.run(line.split(' ')).await.expect_success();
    }

    for command in [&EMAIL[..], &["list"], &["providers", "list"]] {
        let output = program.run([command, &["-o", "json"]].concat()).await;
        serde_json::from_str::<serde_json::Value>(output.expect_success()).expect("JSON");
    }
    program.run([&EMAIL[..], &["--wait", "1m", "--timeout", "30s"]].concat()).await.expect_success();
    program.stop().await;
}
