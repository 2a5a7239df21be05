//! `postrider list` with the key of an application.

use std::time::{Duration, SystemTime};

use postrider_config::KeyHash;
use postrider_primitives::rfc3339;
use postrider_test_support::program::{NOBODY, Program};
use serde_json::{Value, json};

use super::EMAIL;

#[tokio::test]
async fn a_key_with_the_scope_list_lists_its_own_emails_with_their_tags() {
    let clients = ["shop", "other"].map(|name| {
        format!(
            "[clients.{name}]\nkeys = [\"{}\"]\nscopes = [\"send\", \"list\"]\n",
            KeyHash::from_key(name.as_bytes())
        )
    });
    let program = Program::serve(&format!("{NOBODY}{}", clients.concat())).await;
    let send_at = rfc3339::seconds((SystemTime::now() + Duration::from_secs(3600)).into()).unwrap();
    for key in ["shop", "other"] {
        let options = ["--api-key", key, "--tag", "customer-42", "--tag", key, "--send-at", &send_at.to_string()];
        program.run([&EMAIL[..], &options].concat()).await.expect_success();
    }
    let list = async |options: &str| program.run(format!("list --api-key shop {options}").split(' ')).await;

    for options in ["--output=json", "--output=json --tag customer-42", "--output=json --search anna@example.com"] {
        let listed: Value = serde_json::from_str(list(options).await.expect_success()).expect("one line of JSON");
        assert_eq!((&listed["client"], &listed["tags"]), (&json!("shop"), &json!(["customer-42", "shop"])));
    }
    let table = list("--recipient anna@example.com").await;
    assert!(table.expect_success().contains("PENDING") && !table.out.contains("other"), "{table:?}");
    for options in ["--of-client other", "--refused", "--output csv"] {
        let refused = list(options).await;
        assert!(refused.code == 5 && refused.err.contains("lacks the scope inspect"), "{refused:?}");
    }
    program.stop().await;
}
