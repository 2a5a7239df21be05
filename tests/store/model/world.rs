//! One message, its dispatchers and providers: their state, and every action that can happen next.

use postrider_email::delivery::Status;

use super::{
    dispatcher::{Operation, Sender, Stage},
    record::{ClaimReply, Record, Token},
    values::{LEASE, Provider, Recipients, Setup, Tick, Try},
    write_back::{Held, WriteBack},
};

/// The maximum number of dispatchers.
pub const SENDERS: usize = 3;

/// The state of everything at one time.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct World {
    pub now: Tick,
    pub record: Record,
    pub senders: [Option<Sender>; SENDERS],
    pub crashes: u8,
    /// Whether a crashed dispatcher has left an attempt that the row still shows as started.
    pub is_orphaned: bool,
    /// Whether an attempt was started that will never be in the history.
    pub is_unaccounted: bool,
    /// Which recipients got the message, by provider.
    pub delivered: [Recipients; 2],
    /// Which recipients got it twice.
    pub twice: Recipients,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Time passes.
    Pass,
    /// The client or an operator cancels the message.
    Cancel,
    /// A dispatcher claims, in a chain whose first ready provider is this one.
    Claim { by: usize, first: Provider },
    /// Messages that must not wait any longer are ended, in a chain without a ready provider.
    Sweep,
    /// A dispatcher continues with its message.
    Do { by: usize, operation: Operation },
}

/// A response of the outbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Response {
    Nothing,
    Looked(ClaimReply),
    Held(Held),
    Settled(WriteBack),
    Released(bool),
    Renewed(Option<bool>),
    Canceled(Option<Status>),
}

impl World {
    /// A message that was just accepted.
    pub fn accepted(setup: &Setup) -> Self {
        Self {
            now: 0,
            record: Record::accept(setup, 0),
            senders: Default::default(),
            crashes: 0,
            is_orphaned: false,
            is_unaccounted: false,
            delivered: [Recipients::NONE; 2],
            twice: Recipients::NONE,
        }
    }

    /// A message that was accepted by a process that sends it immediately.
    pub fn accepted_leased(setup: &Setup) -> Self {
        let (record, claimed) = Record::accept_leased(setup, 0, Token::Of(0), Provider::First);
        let mut world = Self { record, ..Self::accepted(setup) };
        world.senders[0] = Some(Sender::new(setup, claimed));
        world
    }

    pub fn got(&self) -> Recipients {
        self.delivered[0].or(self.delivered[1])
    }

    /// The actions that can happen next.
    pub fn actions(&self, setup: &Setup) -> Vec<Action> {
        let mut actions = Vec::new();
        let due_at = self.record.row.and_then(|row| row.due_at);
        // After that nothing changes: the next claim ends the message.
        let is_over = setup.give_up_at <= self.now;
        if due_at.is_some_and(|due_at| (due_at > self.now && due_at < Tick::MAX) || !is_over) {
            actions.push(Action::Pass);
        }
        if setup.cancels && self.record.row.is_some_and(|row| row.is_cancelable(setup)) {
            actions.push(Action::Cancel);
        }
        let is_due = due_at.is_some_and(|due_at| due_at <= self.now);
        if is_due && self.record.row.is_some_and(|row| row.is_to_end(setup, self.now)) {
            actions.push(Action::Sweep);
        }
        let idle = self.senders[..setup.senders].iter().position(Option::is_none);
        if let Some(by) = idle.filter(|_| is_due) {
            actions.extend(Provider::ALL.map(|first| Action::Claim { by, first }));
        }
        for (by, sender) in self.senders.iter().enumerate() {
            let Some(sender) = sender else { continue };
            actions
                .extend(sender.operations(setup, self.now).into_iter().map(|operation| Action::Do { by, operation }));
            if self.would_renew(by, sender) && !is_over {
                actions.push(Action::Do { by, operation: Operation::Renew });
            }
            // A dispatcher that could only report late may as well never do so.
            let matters = self.is_holder(by) || !sender.is_accounted_for;
            if self.crashes < setup.crashes && matters {
                actions.push(Action::Do { by, operation: Operation::Crash });
            }
        }
        actions
    }

    pub fn is_holder(&self, by: usize) -> bool {
        self.record.row.is_some_and(|row| row.token == Some(Token::Of(by)))
    }

    /// Whether a renewal would have any effect.
    fn would_renew(&self, by: usize, sender: &Sender) -> bool {
        match self.record.row.filter(|row| row.token == Some(Token::Of(by))) {
            Some(row) => row.due_at < Some(self.now + LEASE) || row.cancel_requested && !sender.cancel_requested,
            None => sender.stage == Stage::Offering,
        }
    }

    pub fn after(&self, setup: &Setup, action: Action) -> (World, Response) {
        let mut world = self.clone();
        let response = match action {
            Action::Pass => {
                world.now += 1;
                Response::Nothing
            }
            Action::Cancel => Response::Canceled(world.record.cancel(setup, self.now)),
            Action::Claim { by, first } => Response::Looked(world.claim(setup, by, first)),
            Action::Sweep => {
                let (look, accounted) = world.record.claim(setup, world.now, Token::Dead, Provider::First);
                world.account_for(accounted);
                Response::Looked(look)
            }
            Action::Do { by, operation } => world.run_operation(setup, by, operation),
        };
        world.record_late_end(self, action);
        if world.is_orphaned && world.record.row.is_none_or(|row| row.token != Some(Token::Dead)) {
            world.is_orphaned = false;
            world.is_unaccounted = true;
        }
        (world, response)
    }

    fn claim(&mut self, setup: &Setup, by: usize, first: Provider) -> ClaimReply {
        let (look, accounted) = self.record.claim(setup, self.now, Token::Of(by), first);
        self.account_for(accounted);
        if let ClaimReply::Claimed(claimed) = look {
            self.senders[by] = Some(Sender::new(setup, claimed));
        }
        look
    }

    /// Records that a reclaim in the history accounts for the attempt started under this lease.
    fn account_for(&mut self, token: Option<Token>) {
        match token {
            Some(Token::Of(whose)) => {
                if let Some(sender) = &mut self.senders[whose] {
                    sender.is_accounted_for = true;
                }
            }
            Some(Token::Dead) => self.is_orphaned = false,
            None => {}
        }
    }

    /// Whether an acceptance that came late has ended the message while another dispatcher had it.
    fn record_late_end(&mut self, before: &World, action: Action) {
        let Action::Do { by, operation: Operation::Settle { .. } } = action else { return };
        let holder = before.record.row.and_then(|row| row.token).filter(|token| *token != Token::Of(by));
        if self.record.row.is_some() || holder.is_none() {
            return;
        }
        self.account_for(holder);
    }

    fn run_operation(&mut self, setup: &Setup, by: usize, operation: Operation) -> Response {
        let (token, now) = (Token::Of(by), self.now);
        let Some(mut sender) = self.senders[by].take() else { return Response::Nothing };
        let mut response = Response::Nothing;
        match operation {
            Operation::Skip => sender.skip(setup),
            Operation::CallOff => sender.stage = Stage::Over { was_stopped: false },
            Operation::Stop => sender.stage = Stage::Over { was_stopped: true },
            Operation::Decide => sender.decide(setup, now),
            Operation::Ask(answers) => {
                let asked = sender.ask(setup, now, answers);
                self.deliver(setup, &asked);
            }
            Operation::HandOver { is_answered } => {
                let Some(to) = sender.next_provider(setup) else { return Response::Nothing };
                let held = self.record.hand_over(setup, now, token, sender.hand_over(to));
                sender.hear_of_hand_over(is_answered.then_some(held), to);
                response = Response::Held(held);
            }
            Operation::Settle { is_answered } => {
                let Stage::Settling(decision) = sender.stage else { return Response::Nothing };
                response = Response::Settled(self.record.settle(setup, now, token, sender.outcome(decision)));
                if is_answered {
                    self.let_go(by, &sender);
                    return response;
                }
            }
            Operation::Release => return Response::Released(self.record.release(setup, now, token)),
            Operation::Renew => {
                let held = self.record.renew(now, token);
                sender.hear_of_renewal(held);
                response = Response::Renewed(held);
            }
            Operation::Crash => {
                self.crashes += 1;
                self.let_go(by, &sender);
                return Response::Nothing;
            }
        }
        self.senders[by] = Some(sender);
        response
    }

    /// Records that the attempt of this dispatcher will never be reported.
    fn let_go(&mut self, by: usize, sender: &Sender) {
        let leaves_untold = sender.tries.iter().any(|one| !one.is_recorded) && !sender.is_accounted_for;
        match self.record.held(Token::Of(by)) {
            Some(row) => {
                row.token = Some(Token::Dead);
                self.is_orphaned |= leaves_untold && row.begun_at.is_some();
                self.is_unaccounted |= leaves_untold && row.begun_at.is_none();
            }
            None => self.is_unaccounted |= leaves_untold,
        }
    }

    fn deliver(&mut self, setup: &Setup, asked: &Try) {
        let taken = asked.answers.iter().zip(0u8..).filter(|(answer, _)| answer.is_some_and(|one| one.is_delivery()));
        for (_, recipient) in taken {
            let by_it = &mut self.delivered[asked.provider as usize];
            let recognizes = setup.key_window(asked.provider).is_some() && by_it.contains(recipient);
            let had_it = self.delivered.iter().any(|got| got.contains(recipient));
            if had_it && !recognizes {
                self.twice = self.twice.with(recipient);
            }
            let by_it = &mut self.delivered[asked.provider as usize];
            *by_it = by_it.with(recipient);
        }
    }
}
