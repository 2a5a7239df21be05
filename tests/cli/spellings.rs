//! The spellings that users know from `kubectl` and `gh`.

use postrider_cli::Cli;

use super::{EMAIL, service};

#[tokio::test]
async fn every_duration_is_accepted_in_seconds_and_with_a_unit() {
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
    let (_gateway, program) = service().await;
    program.run([&EMAIL[..], &["--wait", "1m", "--timeout", "30s"]].concat()).await.expect_success();
    program.stop().await;
}
