//! `postrider problems`.

use std::collections::BTreeMap;

use clap::Args;
use postrider_monitoring::problem::{NextStep, Span, json_object};
use postrider_proto::v1::{
    ChannelTest, ListProblemsRequest, ListProblemsResponse, MarkRefusedEmailsSeenRequest, Problem, TestAlertsRequest,
};
use serde_json::{Value, json};
use tonic::Code;

use super::{
    CommandError, ExitStatus,
    connection::{ConnectionOptions, OperatorClient},
    operator::read_queues_text,
    output::{Format, cell, table},
    providers::exit_status_of_tests,
    table::{line_width, wrapped},
    values::{enum_name, or_null, time_to_second},
};

/// The label of the further problems of an incident.
const RELATED: &str = "  related";

/// The room for a label or the name of a field.
const INDENT: &str = "          ";

/// Show what needs attention, and what to do. Exits with 1 if there is a problem.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  postrider problems
  postrider problems --output json
  postrider problems --test")]
pub(super) struct Problems {
    /// Instead, send a test notice to each of the server's alert channels.
    ///
    /// Exits with 1 if a channel fails.
    #[arg(long)]
    test: bool,
    /// Instead, mark this client's refused emails as seen.
    #[arg(long, value_name = "CLIENT", conflicts_with = "test")]
    mark_seen: Option<String>,
    #[command(flatten)]
    format: Format,
    #[command(flatten)]
    service: ConnectionOptions,
}

impl Problems {
    pub(super) async fn run(&self) -> Result<ExitStatus, CommandError> {
        let mut client = self.service.connect_as_operator().await?;
        if let Some(name) = &self.mark_seen {
            let request = self.service.request(MarkRefusedEmailsSeenRequest { client: name.clone() });
            let answer = client.mark_refused_emails_seen(request).await;
            let count = answer.map_err(|status| call_error(&status))?.into_inner().count;
            let text = match count {
                0 => format!("client {name} has no unseen refused emails\n"),
                _ => format!("{count} marked as seen\n"),
            };
            self.format.print(&json!({ "count": count }), &text)?;
            return Ok(ExitStatus::Done);
        }
        if self.test { self.send_test(&mut client).await } else { self.list(&mut client).await }
    }

    async fn list(&self, client: &mut OperatorClient) -> Result<ExitStatus, CommandError> {
        let answer = client.list_problems(self.service.request(ListProblemsRequest {})).await;
        let ListProblemsResponse { problems, headline } = answer.map_err(|status| call_error(&status))?.into_inner();
        let shown = labeled(&problems);
        let mut text = problems_text(&headline, &shown, line_width().unwrap_or(usize::MAX));
        if !self.format.is_json() {
            text += &read_queues_text(&self.service, client).await;
        }
        self.format.print(&problems.iter().map(problem_json).collect(), &text)?;
        match shown.len() {
            0 => Ok(ExitStatus::Done),
            1 => Err(CommandError::other("1 problem needs attention")),
            count => Err(CommandError::Other(format!("{count} problems need attention"))),
        }
    }

    async fn send_test(&self, client: &mut OperatorClient) -> Result<ExitStatus, CommandError> {
        let answer = client.test_alerts(self.service.request(TestAlertsRequest {})).await;
        let tests = answer.map_err(|status| call_error(&status))?.into_inner().tests;
        let text = table(["CHANNEL", "RESULT", "DETAIL"], tests.iter().map(test_row));
        self.format.print(&tests.iter().map(test_json).collect(), &text)?;
        exit_status_of_tests(tests.iter().filter(|test| test.failed).map(|test| test.channel.as_str()))
    }
}

fn call_error(status: &tonic::Status) -> CommandError {
    match status.code() {
        Code::Unimplemented => CommandError::other(
            "the process at this address does not have the call: it needs the role api, and this version of Postrider",
        ),
        _ => CommandError::from_status(status),
    }
}

fn test_row(test: &ChannelTest) -> [String; 3] {
    let result = if test.failed { "failed" } else { "sent" };
    [test.channel.clone(), result.to_owned(), cell(&test.detail)]
}

fn test_json(test: &ChannelTest) -> Value {
    json!({ "channel": test.channel, "failed": test.failed, "detail": test.detail })
}

fn severity_name(problem: &Problem) -> &'static str {
    enum_name(problem.severity().as_str_name(), "PROBLEM_SEVERITY_")
}

fn problem_json(problem: &Problem) -> Value {
    let subject: BTreeMap<_, _> = problem.subject.iter().map(|(name, text)| (name.as_str(), text.clone())).collect();
    let since = Some(time_to_second(problem.since)).filter(|since| !since.is_empty());
    let mut json = json_object(&problem.code, severity_name(problem), subject, since.as_deref(), &problem.summary);
    json["detail"] = or_null(problem.detail.clone());
    json["reply"] = or_null(problem.reply.clone());
    json["next_step"] = json!(problem.next_step);
    json["message_id"] = or_null(problem.message_id.clone());
    json
}

/// The problems that people are shown, each with its label.
fn labeled(problems: &[Problem]) -> Vec<(&'static str, &Problem)> {
    let mut problems = Vec::from_iter(problems);
    problems.sort_by_key(|problem| problem.incident);
    let mut shown = Vec::new();
    for incident in problems.chunk_by(|one, other| one.incident == other.incident) {
        let labels = std::iter::once(severity_name(incident[0])).chain(std::iter::repeat(RELATED));
        let causes = incident.iter().filter(|problem| !problem.is_implied);
        shown.extend(labels.zip(causes.copied()));
    }
    shown
}

fn problems_text(headline: &str, problems: &[(&str, &Problem)], width: usize) -> String {
    let mut text = wrapped(headline, width, "\n") + "\n";
    if problems.is_empty() {
        text += "\nNothing needs attention.\n";
    }
    for &(label, problem) in problems {
        text += if label == RELATED { "" } else { "\n" };
        text += &problem_text(label, problem, width.saturating_sub(INDENT.len()));
    }
    text
}

fn problem_text(label: &str, problem: &Problem, width: usize) -> String {
    let fill = |text: &str| wrapped(text, width, "\n");
    let command = |command: &str| {
        let line_break = if command.starts_with("postrider ") { " \\\n    " } else { "\n    " };
        // A line break would change a quoted value.
        let width = if command.contains('\'') { usize::MAX } else { width };
        format!("  {}", wrapped(command, width.saturating_sub(line_break.len()), line_break))
    };
    let fields = [
        (label, fill(&problem.summary)),
        ("  detail", fill(&problem.detail)),
        ("  next", NextStep::from(problem.next_step.as_str()).lines(|spans| fill(&Span::join(spans)), command)),
        ("  reply", Vec::from_iter(problem.reply.lines().map(fill)).join("\n")),
        ("  message", problem.message_id.clone()),
        ("  since", time_to_second(problem.since)),
        ("  code", problem.code.clone()),
    ];
    let mut text = String::new();
    for (name, value) in fields.into_iter().filter(|(_, value)| !value.is_empty()) {
        // Indent every line of the value, so that a provider's multi-line reply cannot look like another problem.
        text += &format!("{name:<9} {}\n", value.replace('\n', &format!("\n{INDENT}")));
    }
    text
}

#[cfg(test)]
mod tests {
    use postrider_proto::v1::ProblemSeverity;

    use super::*;

    #[test]
    fn each_incident_is_a_paragraph_without_its_empty_fields() {
        let stopped = Problem {
            code: "NOTHING_SENT".to_owned(),
            severity: ProblemSeverity::Critical.into(),
            summary: "Nothing is sent".to_owned(),
            next_step: "Start a process.".to_owned(),
            incident: 1,
            ..Problem::default()
        };
        let failing = Problem {
            code: "PROVIDER_FAILING".to_owned(),
            severity: ProblemSeverity::Warning.into(),
            since: Some(prost_types::Timestamp { seconds: 1_798_137_000, nanos: 5_000_000 }),
            summary: "backup does not work".to_owned(),
            reply: "535 no\nCRITICAL  forged".to_owned(),
            next_step: "Test it: `postrider providers test`.".to_owned(),
            incident: 1,
            ..Problem::default()
        };
        let expected = "\
No email is going out.

CRITICAL  Nothing is sent
  next    Start a process.
  code    NOTHING_SENT
  related backup does not work
  next    Test it:
            postrider providers test
  reply   535 no
          CRITICAL  forged
  since   2026-12-24T18:30:00Z
  code    PROVIDER_FAILING
";
        assert_eq!(problems_text("No email is going out.", &labeled(&[stopped, failing]), 80), expected);
    }
}
