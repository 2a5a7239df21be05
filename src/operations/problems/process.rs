//! Describes the problems of the database and of the processes.

use std::collections::HashSet;

use postrider_config::Role;
use postrider_monitoring::{
    problem::{Problem, ProblemCode, ProblemSubject, Severity},
    readiness::DatabaseState,
    wording::capitalized,
};
use postrider_store::ReloadFailure;
use time::{Duration, OffsetDateTime};

use super::{facts::Facts, providers};

/// The role `maintain` may be missing for this long, as it is during a restart.
const MAINTAINER_GRACE_PERIOD: Duration = Duration::MINUTE;

/// The problems of the processes, and those that they report about anything but the state of a provider.
pub(super) fn find(facts: &Facts) -> Vec<Problem> {
    let reported = facts.reports.problems.iter().filter(|report| !providers::words_report(report.code));
    let mut problems = Vec::from_iter(reported.cloned());
    problems.extend(reload_failed(&facts.reports.reload_failures));
    // Only a process with the role `maintain` deletes unused objects from the content store.
    if facts.reports.without_maintainer_since.is_some() && facts.settings.content_store.bucket.is_some() {
        problems.push(no_sweeper());
    }
    if !facts.has_database_fault {
        problems.extend(facts.reports.without_api_since.map(no_api));
        problems.extend(facts.reports.without_maintainer_since.and_then(|since| no_maintainer(since, facts.now)));
    }
    problems
}

/// The problem for a database that has been in `state` since `since`; `None` if it is healthy.
pub fn database_problem(state: DatabaseState, since: OffsetDateTime) -> Option<Problem> {
    (state != DatabaseState::Healthy).then(|| Problem { since: Some(since), ..problem_for_state(state) })
}

/// Has no start, so it also serves if the first query for the list fails before the readiness check notices an outage.
pub(super) fn problem_for_state(state: DatabaseState) -> Problem {
    let next_step = match state {
        DatabaseState::OutOfConnections => "Close other connections to PostgreSQL, or raise its max_connections.",
        DatabaseState::Locked => {
            "Let the transaction that holds the lock finish, or end it with pg_terminate_backend. In psql, `select pid, \
             xact_start, query from pg_stat_activity where datname = current_database() order by xact_start limit 5` \
             shows the oldest ones."
        }
        DatabaseState::ReadOnly => {
            "If it is a standby whose primary has died, promote it, or point database.url at the primary. Otherwise \
             check its disk: many hosts make a server read-only when the disk is full."
        }
        DatabaseState::DiskFull => "Give the database more disk space.",
        DatabaseState::LoginRefused => {
            "Correct the user name and password in database.url, and restart Postrider. With database.url_file, it is \
             enough to correct that file. If both are right, check pg_hba.conf. The log has the database's error."
        }
        DatabaseState::Refuses => "Look for the database's error in the log.",
        DatabaseState::Healthy | DatabaseState::Unreachable => {
            "Check that PostgreSQL and any synchronous standby are running, and that this host can reach the database. \
             The log has the error."
        }
    };
    let summary = capitalized(&state.to_string());
    let mut problem = Problem::new(ProblemCode::DatabaseUnavailable, Severity::Critical, summary, next_step);
    if state == DatabaseState::Locked {
        problem.detail += "Until the lock ends, new emails may be refused, and accepted ones may have to wait.";
    }
    problem
}

/// Rewords the problem of a read-only database, if other hosts of its URL are `missing`.
pub(super) fn with_missing_servers(problem: Problem, missing: &[&str]) -> Problem {
    if missing.is_empty() {
        return problem;
    }
    let summary = format!("The database at {} does not answer, and the others are read-only", missing.join(", "));
    let next_step = "If the primary has died, promote its standby. If something does that for you, wait for it.";
    Problem { since: problem.since, ..Problem::new(problem.code, problem.severity, summary, next_step) }
}

pub(super) fn list_incomplete(cause: &str) -> Problem {
    let summary = "Some problems may be missing from this list";
    let next_step = "If this lasts, check the load of the database, and look for errors in the log.";
    Problem {
        detail: format!("{cause} This stops no email by itself, but a problem that does may go unnoticed."),
        ..Problem::new(ProblemCode::ListIncomplete, Severity::Warning, summary, next_step)
    }
}

fn no_api(since: OffsetDateTime) -> Problem {
    let effect = "No email is accepted. If it was stopped on purpose, this problem ends a day later.";
    missing_role(Role::Api, Severity::Critical, since, effect)
}

fn no_maintainer(since: OffsetDateTime, now: OffsetDateTime) -> Option<Problem> {
    let effect = "Silent providers go unnoticed, old and sensitive data stays, and emails are refused once the last daily \
        table is used.";
    (now - since >= MAINTAINER_GRACE_PERIOD).then(|| missing_role(Role::Maintain, Severity::Warning, since, effect))
}

fn missing_role(role: Role, severity: Severity, since: OffsetDateTime, effect: &str) -> Problem {
    Problem {
        subject: ProblemSubject { name: Some(role.as_str().to_owned()), ..ProblemSubject::default() },
        since: Some(since),
        ..without_role(ProblemCode::RoleMissing, severity, role, effect)
    }
}

/// The problem to report if no process deletes unused objects from the content store, which is called sweeping.
fn no_sweeper() -> Problem {
    let effect = "This stops no email, but the store keeps bodies that are not needed.";
    let summary = "No process with the role maintain sweeps the content store".to_owned();
    Problem { summary, ..without_role(ProblemCode::ContentStoreNotSwept, Severity::Warning, Role::Maintain, effect) }
}

fn without_role(code: ProblemCode, severity: Severity, role: Role, effect: &str) -> Problem {
    let (summary, next_step) = role_texts(role);
    Problem { detail: effect.to_owned(), ..Problem::new(code, severity, summary, next_step) }
}

/// The summary and the next step if no process has this role.
pub(super) fn role_texts(role: Role) -> (String, String) {
    let role = role.as_str();
    let summary = format!("No process with the role {role} is running");
    let next_step =
        format!("Start one. If one has stopped, its log says why. `postrider serve --roles {role}` starts one.");
    (summary, next_step)
}

/// `failures` has one entry for each process. The detail has each error once, the oldest first.
fn reload_failed(failures: &[ReloadFailure]) -> Option<Problem> {
    let mut failures = Vec::from_iter(failures);
    failures.sort_by_key(|failure| failure.at);
    let oldest = failures.first()?;
    let mut seen = HashSet::new();
    let errors = failures.iter().map(|failure| failure.error.as_str()).filter(|error| seen.insert(*error));
    let summary = match failures.len() {
        1 => "A process could not reload its settings, and keeps the previous ones".to_owned(),
        processes => format!("{processes} processes could not reload their settings, and keep the previous ones"),
    };
    let next_step = "Correct the settings, and reload each process. `postrider check-config` checks them.";
    Some(Problem {
        detail: errors.collect::<Vec<_>>().join("; "),
        since: Some(oldest.at),
        ..Problem::new(ProblemCode::ReloadFailed, Severity::Warning, summary, next_step)
    })
}
