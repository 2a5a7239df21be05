//! Pastes the blocks of a page into a shell, and checks what each of them does.

use std::{env, fs};

use postrider_test_support::{
    caller::until, dev::Dev, installed::installed, json_caller::client_builder, program::run_with_input,
};
use serde_json::Value;
use tempfile::TempDir;

use super::{assert_shows, word_after};
use crate::peers::foreign;

/// What a reader of the manual has at hand.
pub(super) struct Reader<'a> {
    pub dev: &'a Dev,
    /// How many emails the examples have sent.
    pub emails: usize,
    /// The ID of the last of them.
    pub message_id: String,
    /// The working directory, with the file that the examples attach.
    folder: TempDir,
    /// The command that has set variables.
    exports: String,
    /// What the last example has printed.
    output: String,
}

impl<'a> Reader<'a> {
    pub(super) fn new(dev: &'a Dev) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        fs::write(folder.path().join("invoice.pdf"), "%PDF-1.7\n").expect("the file is written");
        Self { dev, emails: 0, message_id: String::new(), folder, exports: String::new(), output: String::new() }
    }

    /// Runs a block that is a request, and compares one that is an answer. Others, such as settings, are skipped.
    pub(super) async fn follow(&mut self, language: &str, block: &str) {
        let interpreter = match language {
            "json" => return self.expect_answer(block),
            "sh" if block.starts_with("export POSTRIDER_ADDRESS") => {
                self.exports = self.filled_in(block);
                return;
            }
            "sh" if block.contains("curl ") || block.starts_with("psql ") => "sh -e".to_owned(),
            "text" if block.contains("send_email(") => {
                format!("psql --no-psqlrc --set ON_ERROR_STOP=1 {}", word_after("  SQL ", &self.dev.printed))
            }
            _ => return,
        };
        self.output = self.paste(&interpreter, block).await;

        let is_invalid_on_purpose = block.contains(r#"{"address": "ada"}"#);
        let sends = ["/SendEmail", "send_email(", "smtp://"].iter().any(|word| block.contains(word));
        if sends && !is_invalid_on_purpose {
            assert!(!self.output.contains("\"code\""), "{block}\n{}", self.output);
            self.expect_an_email(block).await;
        } else if block.contains("/faults/") {
            assert_eq!(self.output, "", "{block}");
        }
    }

    fn expect_answer(&self, block: &str) {
        let shown: Value = serde_json::from_str(block).expect(block);
        assert_shows(&shown, &serde_json::from_str(&self.output).expect(&self.output), "answer");
    }

    /// Waits until one more email is in the inbox, and its status has the provider's report.
    pub(super) async fn expect_an_email(&mut self, example: &str) {
        self.emails += 1;
        let reader = &*self;
        until(&format!("an email arrives from {example}"), || async { reader.inbox().await.len() >= reader.emails })
            .await;
        let inbox = self.inbox().await;
        assert_eq!(inbox.len(), self.emails, "{example}");
        self.message_id = inbox[self.emails - 1]["id"].as_str().expect("an ID").to_owned();
        let reported = self.dev.caller.wait(&self.message_id, |status| {
            status.finished_at.is_some() && status.recipients.iter().all(|recipient| recipient.delivery.is_some())
        });
        reported.await;
    }

    async fn inbox(&self) -> Vec<Value> {
        let request = client_builder().build().unwrap().get(format!("{}inbox", self.dev.inbox));
        request.send().await.expect("answered").json().await.expect("a list")
    }

    /// Gives the block to a program, which must succeed. Returns its output.
    async fn paste(&self, interpreter: &str, block: &str) -> String {
        let grpcurl = installed("target/peers/conda/bin/grpcurl");
        let path = format!("{}:{}", env::var("PATH").expect("a PATH"), grpcurl.parent().expect("a folder").display());
        let mut shell = foreign("sh");
        shell.args(["-c", &format!("{}\nexec {interpreter}", self.exports)]);
        shell.current_dir(self.folder.path()).env_clear().env("PATH", path);
        let output = run_with_input(shell, format!("{}\n", self.filled_in(block)).as_bytes()).await;
        assert_eq!(output.code, 0, "{block}\n{output:?}");
        output.out
    }

    /// The block with the addresses of this `postrider dev`, and with the last message's ID.
    fn filled_in(&self, block: &str) -> String {
        block
            .replace("127.0.0.1:50051", self.dev.caller.url().trim_start_matches("http://"))
            .replace("127.0.0.1:2525", &self.dev.submission.to_string())
            .replace("http://127.0.0.1:8025/", &self.dev.inbox)
            .replace("postgres://shop:shop@127.0.0.1:25432/postrider", word_after("  SQL ", &self.dev.printed))
            .replace("MESSAGE_ID", &self.message_id)
    }
}
