//! Runs the actions of the model on the real outbox.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};

use postrider_email::{
    delivery::{Attempt, Next, OutcomeClass},
    message::{ClientId, Email, EmailAddress, Mailbox, Message, MessageId, UnknownOutcome},
};
use postrider_store::{
    self as store, AttemptStart, ClaimRequest, LaneClaim, LaneId, Lease, LeaseStatus, NewMessage, Outbox, SettleResult,
    Settlement, StoreError,
};
use postrider_test_support::{outbox::insert, postgres::Database};
use time::OffsetDateTime;

use super::{
    dispatcher::{Operation, Sender, Stage},
    record::{ClaimReply, Claimed},
    values::{Decision, LEASE, Provider, Recipients, STEP, Setup, Tick, tick},
    world::{Action, Response, SENDERS, World},
    write_back::{Held, WriteBack},
};

/// The client of all messages.
const CLIENT: &str = "shop";

/// The processes of a run, each with its own connections. They handle one message after the other.
pub struct Processes {
    pub(super) db: Database,
    outboxes: Vec<Outbox>,
    messages: AtomicU32,
}

/// One message in Postgres, and the leases that the dispatchers of the model hold.
pub struct OutboxDriver<'a> {
    pub(super) processes: &'a Processes,
    pub(super) setup: Setup,
    pub(super) id: MessageId,
    chain: String,
    pub(super) holdings: [Option<Hold>; SENDERS],
    /// Each attempt has its own start time, by which the outbox distinguishes them.
    started: u32,
}

/// A lease, and when the attempts under it began.
pub struct Hold {
    pub(super) lease: Lease,
    started_at: Vec<OffsetDateTime>,
}

/// A response of the outbox that the driver has not processed yet.
pub struct Reply {
    pub response: Response,
    lease: Option<Lease>,
}

impl Processes {
    pub async fn start() -> Self {
        let db = Database::new().await;
        let mut outboxes = Vec::new();
        for _ in 0..SENDERS {
            outboxes.push(db.another_process().await.outbox);
        }
        Self { db, outboxes, messages: AtomicU32::new(0) }
    }

    /// Accepts a message, alone in its chain.
    pub async fn accept(&self, setup: &Setup) -> OutboxDriver<'_> {
        let chain = format!("chain-{}", self.messages.fetch_add(1, Ordering::Relaxed));
        let new = new_message(setup, &chain, self.db.outbox.clock().now() - Duration::from_secs(1));
        let id = new.message.id;
        let accepted = insert(&self.db.outbox, &[new]).await.expect("it is accepted");
        assert_eq!(accepted, [store::AcceptResult::New]);
        OutboxDriver { processes: self, setup: *setup, id, chain, holdings: Default::default(), started: 0 }
    }
}

fn new_message(setup: &Setup, chain: &str, accepted_at: OffsetDateTime) -> NewMessage {
    let mailbox = |text: String| Mailbox { name: None, address: EmailAddress::parse(&text).expect("an address") };
    let to = (0..setup.recipients).map(|n| mailbox(format!("secret-{n}@example.org"))).collect();
    let email = Email {
        subject: "Invoice".into(),
        text: Some("Please find it attached.".into()),
        ..Email::new(mailbox("billing@example.com".into()), to)
    };
    let message = Message {
        correlation_id: "order-7".into(),
        unknown_outcome: if setup.hold { UnknownOutcome::Hold } else { UnknownOutcome::Resend },
        ..Message::new(ClientId::new(CLIENT), accepted_at, email)
    };
    NewMessage {
        message: Arc::new(message),
        chain: chain.into(),
        idempotency: None,
        send_at: accepted_at,
        expire_at: setup.expire_at.map(|at| accepted_at + STEP * u32::from(at)),
        give_up_at: accepted_at + STEP * u32::from(setup.give_up_at),
    }
}

impl OutboxDriver<'_> {
    /// Runs an action. `before`: the world in which it runs.
    pub async fn call(&self, before: &World, action: Action) -> Result<Reply, StoreError> {
        let response = match action {
            Action::Pass => self.let_time_pass().await,
            Action::Cancel => {
                let canceled = self.outbox(0).cancel(&[self.id], Some(&ClientId::new(CLIENT))).await?;
                Response::Canceled(canceled[0])
            }
            Action::Claim { by, first } => return self.claim(by, first).await,
            Action::Sweep => {
                let ended = self.outbox(0).end_overdue(&self.lanes().await?, &[]).await?;
                Response::Looked(if ended > 0 { ClaimReply::Ended } else { ClaimReply::Nothing })
            }
            Action::Do { by, operation } => match &before.senders[by] {
                Some(sender) => self.run_operation(before.now, by, sender.clone(), operation).await?,
                None => Response::Nothing,
            },
        };
        Ok(Reply { response, lease: None })
    }

    /// Records the result of an action.
    pub fn record(&mut self, action: Action, reply: &Reply) {
        match action {
            Action::Claim { by, .. } => {
                if let Some(lease) = reply.lease {
                    self.holdings[by] = Some(Hold { lease, started_at: Vec::new() });
                }
            }
            Action::Do { by, operation: Operation::Ask(_) } => {
                self.started += 1;
                let now = OffsetDateTime::now_utc().truncate_to_microsecond();
                let started_at = now + Duration::from_micros(u64::from(self.started));
                self.holdings[by].as_mut().expect("it was claimed").started_at.push(started_at);
            }
            Action::Do {
                by,
                operation: Operation::Crash | Operation::Release | Operation::Settle { is_answered: true },
            } => {
                self.holdings[by] = None;
            }
            _ => {}
        }
    }

    /// The lanes of this world.
    async fn lanes(&self) -> Result<Vec<LaneId>, StoreError> {
        let seen = self.outbox(0).list_lanes().await?.into_iter().filter(|seen| seen.lane.chain == self.chain);
        Ok(seen.map(|seen| seen.lane.id).collect())
    }

    async fn claim(&self, by: usize, first: Provider) -> Result<Reply, StoreError> {
        let lane = |lane| LaneClaim { lane, chain: self.chain.clone(), provider: first.name(), since: None, limit: 1 };
        let request = ClaimRequest {
            lanes: self.lanes().await?.into_iter().map(lane).collect(),
            limit: 1,
            lease: STEP * u32::from(LEASE),
            max_rounds: self.setup.max_rounds.map(u32::from),
            idempotent: self.setup.keyed.iter().map(|provider| provider.name()).collect(),
            may_reclaim: true,
            own_tokens: Vec::new(),
        };
        let claimed = self.outbox(by).claim(&request).await?.messages.pop();
        let lease = claimed.as_ref().map(|claimed| claimed.lease);
        let look = claimed.map_or(ClaimReply::Nothing, |claimed| ClaimReply::Claimed(self.claimed(&claimed)));
        Ok(Reply { response: Response::Looked(look), lease })
    }

    fn claimed(&self, claimed: &store::ClaimedMessage) -> Claimed {
        assert_eq!(claimed.lease.id, self.id);
        Claimed {
            provider: Provider::named(claimed.provider.as_str()).expect("one of ours"),
            try_first: claimed.state.try_first.is_some(),
            is_start_recorded: claimed.is_start_recorded,
            untried: claimed.state.untried,
            rounds: u8::try_from(claimed.state.rounds).expect("few rounds"),
            open: claimed.open.as_deref().map_or(Recipients::first(self.setup.recipients), Recipients::of),
            accepted_before: claimed.state.accepted_before,
            unknown_since: claimed.state.unknown_since.map(|_| 0),
            unknown_at: claimed.state.unknown_provider.as_ref().and_then(|name| Provider::named(name.as_str())),
        }
    }

    async fn run_operation(
        &self,
        now: Tick,
        by: usize,
        mut sender: Sender,
        operation: Operation,
    ) -> Result<Response, StoreError> {
        let outbox = self.outbox(by);
        let Some(Hold { lease, .. }) = self.holdings[by] else { return Ok(Response::Nothing) };
        Ok(match operation {
            Operation::HandOver { .. } => self.hand_over(by, &mut sender).await?,
            Operation::Settle { .. } => {
                let Stage::Settling(decision) = sender.stage else { return Ok(Response::Nothing) };
                let settlement = self.settlement(now, by, &mut sender, decision);
                match outbox.settle(&[settlement]).await?[..] {
                    [SettleResult::Done] => Response::Settled(WriteBack::Done),
                    [SettleResult::Late] => Response::Settled(WriteBack::Late),
                    ref other => panic!("{other:?}"),
                }
            }
            Operation::Release => Response::Released(outbox.release(&[lease]).await? == 1),
            // A renewal skips a row that a concurrent action has locked. The next one follows that action.
            Operation::Renew => loop {
                match outbox.renew(&[lease], STEP * u32::from(LEASE)).await?[..] {
                    [(_, LeaseStatus::Held { cancel_requested })] => break Response::Renewed(Some(cancel_requested)),
                    [(_, LeaseStatus::Lost)] => break Response::Renewed(None),
                    [(_, LeaseStatus::Locked { .. })] => {}
                    ref other => panic!("{other:?}"),
                }
            },
            // Operations that do not use the outbox.
            Operation::Skip
            | Operation::Ask(_)
            | Operation::CallOff
            | Operation::Stop
            | Operation::Decide
            | Operation::Crash => Response::Nothing,
        })
    }

    async fn hand_over(&self, by: usize, sender: &mut Sender) -> Result<Response, StoreError> {
        let Some(to) = sender.next_provider(&self.setup) else { return Ok(Response::Nothing) };
        let attempts = self.unwritten(by, sender);
        let (round, open) = {
            let step = sender.hand_over(to);
            (u32::from(step.round), step.open.indices())
        };
        let lease = self.hold(by).lease;
        let held =
            self.outbox(by).record_attempt_start(&lease, &AttemptStart::new(round, &attempts, &open, &to.name())).await;
        Ok(Response::Held(match held? {
            LeaseStatus::Held { cancel_requested } => Held::Held { cancel_requested },
            LeaseStatus::Lost => Held::Lost,
            LeaseStatus::Locked { .. } => panic!("only a renewal skips a locked row"),
        }))
    }

    fn settlement(&self, now: Tick, by: usize, sender: &mut Sender, decision: Decision) -> Settlement {
        let attempts = self.unwritten(by, sender);
        let started_at = &self.hold(by).started_at;
        let unknown = sender.tries.iter().position(|one| one.has_class(OutcomeClass::OutcomeUnknown));
        let mut settlement = sender.outcome(decision).settlement(self.hold(by).lease, attempts);
        settlement.unknown_since = unknown.map(|index| started_at[index]);
        if let Next::Retry { due_at, .. } = &mut settlement.next {
            *due_at = self.time_of(now, tick(*due_at));
        }
        settlement
    }

    /// Converts a time of the model. Now is a little earlier, so that a due message is certainly due.
    fn time_of(&self, now: Tick, tick: Tick) -> OffsetDateTime {
        let steps = i32::from(tick) - i32::from(now);
        self.outbox(0).clock().now() - Duration::from_secs(1) + time::Duration::hours(steps.into())
    }

    fn unwritten(&self, by: usize, sender: &Sender) -> Vec<Attempt> {
        let started = sender.tries.iter().zip(&self.hold(by).started_at);
        started.skip(sender.written).map(|(one, started_at)| one.attempt(&self.setup, *started_at)).collect()
    }

    fn hold(&self, by: usize) -> &Hold {
        self.holdings[by].as_ref().expect("it was claimed")
    }

    pub(super) fn outbox(&self, by: usize) -> &Outbox {
        &self.processes.outboxes[by]
    }

    /// Lets one step of time pass, by moving the times of the message.
    async fn let_time_pass(&self) -> Response {
        self.execute(
            "update pending
            set
                due_at = due_at - interval '1 hour',
                expire_at = expire_at - interval '1 hour',
                give_up_at = give_up_at - interval '1 hour'",
        )
        .await
    }

    async fn execute(&self, update: &str) -> Response {
        self.processes.db.execute(&format!("{update} where id = '{}'", self.id)).await;
        Response::Nothing
    }
}
