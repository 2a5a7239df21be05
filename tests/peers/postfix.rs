//! Debian's postfix, from its smtpd through its queue into mailboxes.

use postrider_test_support::{postfix::Postfix, program::Program};

use super::{assert_equals_specimen, send_specimens};

#[tokio::test]
#[ignore = "needs postfix, python and root"]
async fn postfix_delivers_the_sent_messages_and_no_others() {
    let postfix = Postfix::start("");
    let settings = format!(
        "[providers.relay]\nkind = \"smtp\"\nhost = \"localhost\"\nport = {}\ntls = \"starttls\"\nca_file = {:?}\n\
         [chains]\ndefault = [\"relay\"]\n",
        postfix.port,
        postfix.ca_file()
    );
    let program = Program::serve(&settings).await;
    let ids = send_specimens(&program, 1, &[]).await;
    let delivered = postfix.delivered(5).await;
    assert_eq!(delivered.len(), 5, "one copy for each recipient, and no message of its own");
    let mut owners = Vec::new();
    for copy in &delivered {
        let (content, owner) = without_trace(copy);
        assert_equals_specimen(&content, &ids[0], &[]).await;
        owners.push(owner);
    }
    owners.sort();
    let expected =
        ["ada@example.com", "anna@example.com", "archive@shop.example", "joerg@example.com", "plain@example.com"];
    assert_eq!(owners, expected);
    program.stop().await;
}

/// A delivered message without the headers that delivery added, with the line ends of SMTP, and its recipient.
fn without_trace(copy: &[u8]) -> (Vec<u8>, String) {
    let text = String::from_utf8(copy.to_vec()).expect("ASCII");
    let owner = text.lines().find_map(|line| line.strip_prefix("Delivered-To: ")).expect("whose it is");
    let own = text.find("\nFrom: ").expect("a sender") + 1;
    (text[own..].replace('\n', "\r\n").into_bytes(), owner.to_owned())
}
