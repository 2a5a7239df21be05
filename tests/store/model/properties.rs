//! What must be true of every state and of every step.

use postrider_email::delivery::{OutcomeClass, Status};

use super::{
    canonical::canonical,
    dispatcher::{Operation, Stage},
    explore::Model,
    record::{Record, Row},
    values::{Recipients, Setup},
    world::{Action, World},
};

/// The model of one message.
pub struct MessageModel {
    pub setup: Setup,
}

impl Model for MessageModel {
    type State = World;
    type Action = Action;

    fn initial(&self) -> Vec<World> {
        vec![World::accepted(&self.setup), World::accepted_leased(&self.setup)]
    }

    fn actions(&self, world: &World) -> Vec<Action> {
        world.actions(&self.setup)
    }

    fn after(&self, world: &World, action: Action) -> World {
        world.after(&self.setup, action).0
    }

    fn canonical(&self, world: World) -> World {
        canonical(&self.setup, world)
    }

    fn violation(&self, world: &World) -> Option<String> {
        violation(&self.setup, world)
    }

    fn step_violation(&self, before: &World, action: Action, after: &World) -> Option<String> {
        step_violation(&self.setup, before, action, after)
    }

    fn is_end(&self, world: &World) -> bool {
        let status = world.record.status();
        world.senders.iter().all(Option::is_none)
            && status.is_some_and(|status| status.is_finished() || status.is_failed())
    }

    fn is_progress(&self, action: Action) -> bool {
        !matches!(action, Action::Cancel | Action::Do { operation: Operation::Crash, .. })
    }
}

/// The property that a state violates, if any.
pub fn violation(setup: &Setup, world: &World) -> Option<String> {
    let record = &world.record;
    if record.row.is_some() == record.finished.is_some() {
        return Some("the message is lost, or there twice".into());
    }
    if let Some(check) = record.row.and_then(|row| row.refused_by()) {
        return Some(format!("the table refuses the row: {check}"));
    }
    if record.row.zip(setup.max_rounds).is_some_and(|(row, max)| row.rounds > max) {
        return Some("more rounds were spent than allowed".into());
    }
    if world.is_unaccounted {
        return Some("an attempt was begun that the history will never hold".into());
    }
    if !world.twice.is_empty() && setup.hold {
        return Some("sent twice although the caller asked not to risk it".into());
    }
    if !world.twice.is_empty() && !record.reported_unknown {
        return Some("sent twice without an unknown outcome in the history".into());
    }
    let got = world.got();
    match record.finished {
        Some(Status::Expired | Status::Canceled) if !got.is_empty() => Some("it says not sent, and was".into()),
        Some(Status::SuccessSent) if got.is_empty() => Some("it says sent, and was not".into()),
        _ => None,
    }
}

/// The property that a step violates, if any.
pub fn step_violation(setup: &Setup, before: &World, action: Action, after: &World) -> Option<String> {
    if before.record.finished.is_some() && (before.record.finished != after.record.finished) {
        return Some("what was finished has changed".into());
    }
    match action {
        Action::Cancel => after
            .record
            .row
            .filter(|row| row.token.is_none() && row.status != Status::FailedOutcomeUnknown)
            .map(|_| "a message that was called off goes on waiting".into()),
        Action::Claim { by, .. } => after.senders[by]
            .as_ref()
            .filter(|sender| !sender.claimed.open.and(after.record.reported_accepted).is_empty())
            .map(|_| "a claim hands out a recipient that was accepted".into()),
        Action::Do { by, operation } if !before.is_holder(by) => stale_violation(before, by, operation, after),
        Action::Do { operation: Operation::Settle { .. }, .. } => {
            // No answer of the model singles the message out.
            let has_time_left = before.now < setup.give_up_at && !setup.is_expired(before.now);
            let is_exhausted = after.record.status() == Some(Status::FailedRetriesExhausted);
            (setup.max_rounds.is_none() && has_time_left && is_exhausted)
                .then(|| "temporary answers have used up the message".into())
        }
        Action::Do { by, operation: Operation::HandOver { is_answered: true } } => after.senders[by]
            .as_ref()
            .filter(|sender| sender.stage == Stage::Offering)
            .filter(|sender| !sender.offered.and(after.record.reported_accepted).is_empty())
            .map(|_| "a recipient that was accepted is about to be offered".into()),
        _ => None,
    }
}

/// The property that a dispatcher without its lease violates, if any. It may only add to the history, and remove the
/// recipients that it reports as accepted.
fn stale_violation(before: &World, by: usize, operation: Operation, after: &World) -> Option<String> {
    let (was, is) = (&before.record, &after.record);
    if !matches!(operation, Operation::Settle { .. }) {
        return (was != is).then(|| "somebody without a lease changed the message".into());
    }
    let sender = before.senders[by].as_ref()?;
    let unwritten = &sender.tries[sender.written..];
    let accepted =
        unwritten.iter().filter(|one| !one.is_recorded).map(|one| one.left(|class| class == OutcomeClass::Accepted));
    let accepted = accepted.fold(Recipients::NONE, Recipients::or);
    match without(was, accepted) == (is.row, is.finished) {
        true => None,
        false if is.row == was.row => Some("an acceptance that came late is sent again".into()),
        false => Some("a stale holder changed something newer".into()),
    }
}

type Standing = (Option<Row>, Option<Status>);

/// The state of a message once these recipients are known to be accepted.
fn without(record: &Record, accepted: Recipients) -> Standing {
    let Some(mut row) = record.row else { return (None, record.finished) };
    if accepted.is_empty() {
        return (Some(row), None);
    }
    row.open = row.open.without(accepted);
    row.accepted_before = true;
    if row.open.is_empty() { (None, Some(Status::SuccessSent)) } else { (Some(row), None) }
}
