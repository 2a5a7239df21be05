//! Random choice of the next action.
//!
//! The kind of action is drawn first, so that the many answers of a provider do not crowd out the other kinds.

use std::mem::{Discriminant, discriminant};

use postrider_email::delivery::OutcomeClass;
use proptest::prelude::*;

use super::{
    dispatcher::Operation,
    values::{Answer, Provider, Setup},
    world::{Action, SENDERS, World},
};

/// Everything that a provider can answer. Answers that continue the message's life occur more than once.
const ANSWERS: &[Answer] = &[
    Answer::Told(OutcomeClass::Accepted),
    Answer::Told(OutcomeClass::Accepted),
    Answer::Told(OutcomeClass::Unavailable),
    Answer::TookSilently,
    Answer::Told(OutcomeClass::Accepted),
    Answer::Told(OutcomeClass::RecipientRejected),
    Answer::Told(OutcomeClass::MessageRejected),
    Answer::Told(OutcomeClass::Declined),
    Answer::Told(OutcomeClass::Deferred),
    Answer::Told(OutcomeClass::Unavailable),
    Answer::Told(OutcomeClass::Throttled),
    Answer::Told(OutcomeClass::QuotaUsedUp),
    Answer::Told(OutcomeClass::Misconfigured),
    Answer::Told(OutcomeClass::OutcomeUnknown),
];

/// Random numbers for one step: the kind of the action, the action of that kind, and whether another one runs at the
/// same time.
#[derive(Clone, Copy, Debug)]
pub struct Dice {
    kind: u8,
    which: u8,
    second: Option<u8>,
}

pub fn dice() -> impl Strategy<Value = Dice> {
    (any::<u8>(), any::<u8>(), prop::option::weighted(0.3, any::<u8>())).prop_map(|(kind, which, second)| Dice {
        kind,
        which,
        second,
    })
}

/// Random settings of a message and its world.
pub fn setups() -> impl Strategy<Value = Setup> {
    let keyed = prop::sample::select(vec![&[][..], &[Provider::First][..], &Provider::ALL[..]]);
    let expire_at = prop::option::weighted(0.3, 1u8..6);
    (1u8..=2, any::<bool>(), keyed, expire_at, 4u8..9, prop::option::of(1u8..4)).prop_map(
        |(recipients, hold, keyed, expire_at, give_up_at, max_rounds)| Setup {
            recipients,
            hold,
            keyed,
            expire_at,
            give_up_at,
            max_rounds,
            senders: SENDERS,
            cancels: true,
            crashes: 2,
            answers: ANSWERS,
            broken: None,
        },
    )
}

/// The next action, and perhaps another one at the same time. `None`: the message is finished, or the rest is known to
/// fail.
pub fn choose(setup: &Setup, world: &World, dice: Dice) -> Option<(Action, Option<Action>)> {
    let first = draw(&world.actions(setup), dice)?;
    let second = dice.second.and_then(|which| companion(setup, world, first, which));
    Some((first, second))
}

/// Draws a kind of action, then an action of that kind.
fn draw(actions: &[Action], dice: Dice) -> Option<Action> {
    let mut kinds: Vec<Vec<Action>> = Vec::new();
    for action in actions {
        match kinds.iter_mut().find(|kind| kind_of(&kind[0]) == kind_of(action)) {
            Some(kind) => kind.push(*action),
            None => kinds.push(vec![*action]),
        }
    }
    let weights = kinds.iter().map(|kind| weight(&kind[0]));
    let mut turn = u32::from(dice.kind) % weights.clone().sum::<u32>().max(1);
    let chosen = weights.enumerate().find(|(_, weight)| match turn.checked_sub(*weight) {
        Some(rest) => {
            turn = rest;
            false
        }
        None => true,
    });
    let kind = &kinds[chosen?.0];
    kind.get(usize::from(dice.which) % kind.len()).copied()
}

fn kind_of(action: &Action) -> (Discriminant<Action>, Option<(usize, Discriminant<Operation>)>) {
    let operation = match action {
        Action::Do { by, operation } => Some((*by, discriminant(operation))),
        _ => None,
    };
    (discriminant(action), operation)
}

/// Actions that end a walk early are rare, so that walks are long.
fn weight(action: &Action) -> u32 {
    match action {
        Action::Cancel | Action::Sweep => 1,
        Action::Do {
            operation: Operation::Crash | Operation::Stop | Operation::Skip | Operation::Release | Operation::Renew,
            ..
        } => 2,
        Action::Pass => 3,
        Action::Claim { .. } => 10,
        Action::Do { .. } => 12,
    }
}

/// An action of another actor that can run at the same time, if both use the outbox.
fn companion(setup: &Setup, world: &World, first: Action, which: u8) -> Option<Action> {
    let by = actor(setup, first)?;
    let mut others: Vec<Action> = world.actions(setup);
    let idle = (0..setup.senders).filter(|&by| world.senders[by].is_none());
    others.extend(idle.map(|by| Action::Claim { by, first: Provider::Second }));
    others.retain(|other| actor(setup, *other).is_some_and(|other| other != by));
    others.get(usize::from(which) % others.len().max(1)).copied()
}

/// Who uses the outbox in this action, in one statement as far as others can see: a dispatcher or, as the last number,
/// whoever cancels the message.
fn actor(setup: &Setup, action: Action) -> Option<usize> {
    match action {
        Action::Cancel => Some(SENDERS),
        Action::Claim { by, .. } => Some(by),
        // After a late acceptance of a recipient, two statements are necessary.
        Action::Do { by, operation: Operation::HandOver { .. } } => (setup.recipients == 1).then_some(by),
        Action::Do { by, operation: Operation::Settle { .. } | Operation::Release | Operation::Renew } => Some(by),
        _ => None,
    }
}
