//! Keeps the list of problems, the longest waits and the results of rehearsals up to date for metrics.
//!
//! An export never waits for the database: it gets the last list, and asks for the next one. So a process whose metrics
//! nobody collects reads no list.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;
use postrider_email::message::Priority;
use postrider_monitoring::{
    problem::{Problem, ProblemCode, Situation},
    telemetry::{self, ProblemGauges, ProblemLabels},
};
use postrider_operations::operator::Operator;
use tokio::{
    sync::Notify,
    time::{Instant, sleep},
};

/// An older list is not exported. Prometheus, too, drops a sample at this age.
const MAX_AGE: Duration = Duration::from_mins(5);

/// Runs until dropped. It waits at least `interval` between two lists.
pub(super) async fn run(operator: &Operator, interval: Duration) {
    let last = Arc::new(Mutex::new((Instant::now(), ProblemGauges::default())));
    let wanted = Arc::new(Notify::new());
    let (exported, request) = (last.clone(), wanted.clone());
    telemetry::observe_problems(move || {
        request.notify_one();
        let (read_at, gauges) = exported.lock().clone();
        if read_at.elapsed() < MAX_AGE { gauges } else { ProblemGauges::default() }
    });
    loop {
        wanted.notified().await;
        let findings = operator.findings().await;
        let mut gauges = gauges(&findings.problems, &findings.situation);
        if let Some(facts) = findings.facts {
            gauges.oldest_waiting = Priority::ALL.map(|priority| (priority, facts.longest_wait(priority))).to_vec();
        }
        // Otherwise the database has a fault, and waiting for it would delay that news.
        if gauges.is_complete {
            gauges.rehearsals = rehearsal_rows(operator).await;
        }
        *last.lock() = (Instant::now(), gauges);
        sleep(interval).await;
    }
}

/// Returns no rows if they cannot be read.
async fn rehearsal_rows(operator: &Operator) -> Vec<(String, &'static str, u64)> {
    let mut rows = Vec::new();
    // The counts do not depend on the state of the providers.
    for coverage in operator.backup_coverage(&[]).await.unwrap_or_default() {
        let ready = coverage.with_backup() - coverage.repaired;
        let counts =
            [("ready", ready), ("repaired", coverage.repaired), ("none", coverage.emails - coverage.with_backup())];
        rows.extend(counts.map(|(backup, count)| (coverage.chain.clone(), backup, count)));
    }
    rows
}

fn gauges(problems: &[Problem], situation: &Situation) -> ProblemGauges {
    let is_complete = !problems.iter().any(|problem| problem.code.makes_list_incomplete());
    let mut gauges = ProblemGauges { is_complete, ..ProblemGauges::default() };
    for incident in situation.incidents(problems) {
        *gauges.counts.entry(labels(incident.lead, None)).or_default() += 1;
        for problem in incident.related {
            // The alert about a plan limit can fire for weeks, and must not silence a fault of that provider.
            let is_own_fault = incident.lead.code.is_plan_limit() && problem.subject.provider.is_some();
            *gauges.counts.entry(labels(problem, (!is_own_fault).then_some(incident.lead))).or_default() += 1;
        }
    }
    gauges
}

/// The severity, code, provider and chain of the problem that leads an incident. The alerting rules join the same labels
/// of the firing alerts, to find the incidents that are told already.
fn lead_label(lead: &Problem) -> String {
    let [provider, chain] =
        [&lead.subject.provider, &lead.subject.chain].map(|name| name.as_deref().unwrap_or_default());
    format!("{}/{}/{provider}/{chain}", lead.severity.as_str().to_lowercase(), lead.code.as_str())
}

/// Leaves out what has no limit of values: domains, which anybody can choose, and the end time of a demotion.
fn labels(problem: &Problem, lead: Option<&Problem>) -> ProblemLabels {
    let subject = &problem.subject;
    let name = subject.name.clone().filter(|_| problem.code != ProblemCode::EmailsNotDelivered);
    [
        ("severity", problem.severity.as_str().to_lowercase()),
        ("code", problem.code.as_str().to_owned()),
        ("provider", subject.provider.clone().unwrap_or_default()),
        ("chain", subject.chain.clone().unwrap_or_default()),
        ("client", subject.client.clone().unwrap_or_default()),
        ("priority", subject.priority.clone().unwrap_or_default()),
        ("status", subject.status.clone().unwrap_or_default()),
        ("name", name.unwrap_or_default()),
        ("lead", lead.map(lead_label).unwrap_or_default()),
    ]
}

#[cfg(test)]
mod tests {
    use postrider_monitoring::problem::{ProblemSubject, Severity};

    use super::*;

    #[test]
    fn domains_and_times_make_no_series() {
        let problem = |index: u32| Problem {
            subject: ProblemSubject {
                recipient_domain: Some(format!("to-{index}.example")),
                sender_domain: Some(format!("from-{index}.example")),
                name: Some(index.to_string()),
                ..ProblemSubject::provider("relay")
            },
            ..Problem::new(ProblemCode::EmailsNotDelivered, Severity::Warning, "They are lost", "Look.")
        };
        let problems: Vec<Problem> = (0..50).map(problem).collect();
        assert_eq!(Vec::from_iter(gauges(&problems, &Situation::default()).counts.into_values()), [50]);
    }

    #[test]
    fn the_other_problems_of_an_incident_name_its_lead() {
        let problem =
            |code, subject| Problem { subject, ..Problem::new(code, Severity::Critical, "It fails", "Look.") };
        let problems = [
            problem(ProblemCode::NothingSent, ProblemSubject::default()),
            problem(ProblemCode::ProviderFailing, ProblemSubject::provider("relay")),
        ];
        let series = gauges(&problems, &Situation::default()).counts.into_keys();
        assert_eq!(Vec::from_iter(series.map(|[.., (_, lead)]| lead)), ["", "critical/NOTHING_SENT//"]);
    }
}
