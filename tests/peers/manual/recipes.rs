//! Follows each page of `docs/recipes` on a `postrider dev` of its own, and compares the output that the page shows.

use std::{env, fs, path::Path};

use postrider_test_support::{
    caller::until,
    dev::Dev,
    documents::{all_blocks, blocks},
    installed::installed,
    program::{run, terminate},
};
use serde_json::Value;
use tempfile::TempDir;

use crate::peers::foreign;

/// A reader's terminal. It keeps the shell functions that earlier blocks have defined.
struct Terminal<'a> {
    dev: &'a Dev,
    folder: TempDir,
}

impl Terminal<'_> {
    /// Runs a block, which must succeed. Returns its output.
    async fn paste(&self, block: &str) -> String {
        let programs = [Path::new(env!("CARGO_BIN_EXE_postrider")), &installed("target/peers/conda/bin/grpcurl")];
        let [postrider, grpcurl] = programs.map(|program| program.with_file_name("").display().to_string());
        let script = block
            .replace("127.0.0.1:50051", self.dev.caller.url().trim_start_matches("http://"))
            .replace("http://127.0.0.1:8025/", &self.dev.inbox);
        let mut shell = foreign("bash");
        shell.args(["-eo", "pipefail", "-c", &format!("touch defined; . ./defined\n{script}\ndeclare -f > defined")]);
        shell.current_dir(self.folder.path()).env_clear().env("POSTRIDER_ADDRESS", self.dev.caller.url());
        shell.env("PATH", format!("{postrider}:{grpcurl}:/usr/bin:/bin"));
        let output = run(shell).await;
        assert_eq!(output.code, 0, "{block}\n{output:?}");
        output.out
    }
}

/// Whether the real output has what the page shows: these fields of an answer, or exactly this table.
fn is_shown(language: &str, shown: &str, real: &str) -> bool {
    if language == "json" {
        let [shown, real]: [Value; 2] = [shown, real].map(|text| serde_json::from_str(text).expect(text));
        return shown.as_object().expect("an object").iter().all(|(name, value)| real[name] == *value);
    }
    words_without_durations(shown) == words_without_durations(real)
}

/// Durations, such as `12 ms` or `1.5 s`, differ from run to run.
fn words_without_durations(table: &str) -> Vec<&str> {
    let mut words = Vec::new();
    for word in table.split_whitespace() {
        if matches!(word, "ms" | "s") {
            words.pop();
        } else {
            words.push(word);
        }
    }
    words
}

async fn follow(page: &str) {
    let mut dev = Dev::start_with(&["--submission=127.0.0.1:0"]).await;
    let terminal = Terminal { dev: &dev, folder: tempfile::tempdir().expect("a folder") };
    let (mut command, mut output) = (String::new(), String::new());
    let mut compared = 0;
    for (language, block) in all_blocks(page) {
        match language.as_str() {
            "sh" => {
                output = terminal.paste(&block).await;
                command = block;
            }
            "json" | "text" => {
                compared += 1;
                if is_shown(&language, &block, &output) {
                    continue;
                }
                // A reader is slower than the providers, so a question is asked until they have answered.
                let is_question = command.contains("/GetStatus") || command.starts_with("postrider report");
                assert!(is_question, "{command}\n{output}");
                let expected = format!("{command}\nprints\n{block}\nand not\n{output}");
                until(&expected, || async { is_shown(&language, &block, &terminal.paste(&command).await) }).await;
            }
            _ => {}
        }
    }
    assert!(compared >= 2, "{page}");
    assert!(terminate(&mut dev.process).await.success());
}

#[tokio::test]
#[ignore = "needs curl, grpcurl and jq"]
async fn a_code_arrives_while_a_mailing_waits() {
    follow("docs/recipes/codes.md").await;
}

#[tokio::test]
#[ignore = "needs grpcurl"]
async fn reminders_are_scheduled_moved_and_canceled() {
    follow("docs/recipes/reminders.md").await;
}

#[tokio::test]
#[ignore = "needs curl and grpcurl"]
async fn the_weekly_report_shows_the_organisers_and_the_outage() {
    follow("docs/recipes/weekly-report.md").await;
}

/// `monitoring::prometheus` runs the rule's query on real metrics.
#[tokio::test]
#[ignore = "needs promtool"]
async fn the_alert_counts_the_first_codes_of_a_process_and_forgets_old_ones() {
    let folder = tempfile::tempdir().expect("a folder");
    let files = blocks("docs/recipes/codes.md", "yaml");
    let cases = include_str!("codes_alert.yml");
    let files = [("prometheus.yml", &*files[0]), ("codes.yml", &files[1]), ("monitor.key", "a"), ("cases.yml", cases)];
    for (name, text) in files {
        fs::write(folder.path().join(name), text).expect("the file is written");
    }
    for arguments in [["check", "config", "prometheus.yml"], ["test", "rules", "cases.yml"]] {
        let mut promtool = foreign("promtool");
        promtool.args(arguments).current_dir(folder.path());
        run(promtool).await.expect_success();
    }
}
