use postrider_email::{delivery::ProviderName, message::ClientId};
use postrider_store::LaneResult;

use super::*;
use postrider_chain::ReadyChain;

fn at(seconds: i64) -> OffsetDateTime {
    OffsetDateTime::UNIX_EPOCH + time::Duration::seconds(1_000_000 + seconds)
}

fn lane(id: i32, chain: &str, priority: Priority) -> Lane {
    let client = ClientId::new(&format!("client {id}"));
    Lane { id: LaneId::new(id), chain: chain.to_owned(), priority, client, paused: false, paused_since: None }
}

/// The chain `default`, which accepts this many messages.
fn chains(free: usize, probes: usize) -> BTreeMap<String, ReadyChain> {
    let ready =
        ReadyChain { provider: ProviderName::new("primary"), free, probes, capacity: free, is_for_high_only: false };
    BTreeMap::from([("default".to_owned(), ready)])
}

/// A lane index with a simulated outbox, which only counts the waiting messages of each lane.
struct TestLanes {
    lane_index: LaneIndex,
    waiting: BTreeMap<LaneId, usize>,
    now: OffsetDateTime,
}

impl TestLanes {
    /// Creates empty lanes with these priorities, numbered from 1.
    fn new(priorities: &[Priority]) -> Self {
        let mut lane_index = LaneIndex::default();
        let lanes = (1..).zip(priorities).map(|(id, priority)| lane(id, "default", *priority));
        lane_index.refresh(lanes.map(|lane| LaneDue { lane, earliest: None }).collect(), at(0));
        Self { lane_index, waiting: BTreeMap::new(), now: at(0) }
    }

    fn accept(&mut self, lane: i32, messages: usize) {
        *self.waiting.entry(LaneId::new(lane)).or_insert(0) += messages;
        assert!(self.lane_index.add_due(LaneId::new(lane), self.now, self.now));
    }

    /// Claims up to `messages` in one claim. Returns how many came from each lane.
    fn claim(&mut self, messages: usize) -> BTreeMap<i32, usize> {
        let plan = self.lane_index.plan(messages, usize::MAX, &chains(1000, 0), self.now);
        let (mut lanes, mut taken, mut left) = (Vec::new(), BTreeMap::new(), plan.messages);
        for claimed in &plan.lanes {
            if left == 0 {
                break;
            }
            let waiting = self.waiting.entry(claimed.lane).or_insert(0);
            let found = claimed.limit.min(*waiting).min(left);
            *waiting -= found;
            left -= found;
            let remaining =
                if found < claimed.limit && left > 0 { Remaining::Nothing } else { Remaining::From(self.now) };
            lanes.push(LaneResult { lane: claimed.lane, found, remaining });
            taken.insert(claimed.lane.as_i32(), found);
        }
        taken.retain(|_, found| *found > 0);
        self.lane_index
            .apply_claim(&plan, &ClaimResult { messages: Vec::new(), lanes, at: self.now, was_retried: false });
        taken
    }

    /// Claims one message at a time. Returns how many came from each lane.
    fn claim_one_by_one(&mut self, claims: usize) -> BTreeMap<i32, usize> {
        let mut taken = BTreeMap::new();
        for _ in 0..claims {
            for (lane, found) in self.claim(1) {
                *taken.entry(lane).or_insert(0) += found;
            }
        }
        taken
    }
}

#[test]
fn a_provider_is_probed_with_the_lowest_priority() {
    let mut test = TestLanes::new(&[Priority::High, Priority::Normal, Priority::Bulk, Priority::Bulk]);
    let planned = |test: &mut TestLanes, messages, free, probes| -> Vec<(i32, usize)> {
        let plan = test.lane_index.plan(messages, usize::MAX, &chains(free, probes), test.now);
        plan.lanes.iter().take(plan.messages).map(|claim| (claim.lane.as_i32(), claim.limit)).collect()
    };
    test.accept(1, 10);
    assert_eq!(planned(&mut test, 9, 2, 2), [(1, 2)], "nothing else waits");
    test.accept(2, 10);
    assert_eq!(planned(&mut test, 9, 2, 2), [(2, 2)]);
    test.accept(3, 10);
    test.accept(4, 10);
    assert_eq!(planned(&mut test, 9, 2, 2), [(3, 1), (4, 1)]);
    assert_eq!(planned(&mut test, 1, 2, 2), [(3, 1)]);
    // The messages besides the probes go to the next provider, and are shared by the weights of the priorities.
    let more = planned(&mut test, 15, 100, 2);
    assert_eq!((more[0], more[1]), ((3, 1), (4, 1)));
    assert!(more.iter().any(|(lane, share)| *lane == 1 && *share >= 8), "{more:?}");
}

#[test]
fn priorities_share_by_weight() {
    for one_by_one in [false, true] {
        let mut test = TestLanes::new(&[Priority::High, Priority::Normal, Priority::Bulk]);
        for lane in 1..=3 {
            test.accept(lane, 1000);
        }
        let taken = if one_by_one { test.claim_one_by_one(130) } else { test.claim(130) };
        assert_eq!(taken, BTreeMap::from([(1, 80), (2, 40), (3, 10)]), "one by one: {one_by_one}");
    }
}

#[test]
fn the_lanes_of_a_priority_share_its_weight_equally() {
    for one_by_one in [false, true] {
        let mut test =
            TestLanes::new(&[Priority::High, Priority::Bulk, Priority::Bulk, Priority::Bulk, Priority::Bulk]);
        for lane in 1..=5 {
            test.accept(lane, 1000);
        }
        let taken = if one_by_one { test.claim_one_by_one(360) } else { test.claim(360) };
        assert_eq!(taken, BTreeMap::from([(1, 320), (2, 10), (3, 10), (4, 10), (5, 10)]));
    }
}

#[test]
fn a_client_that_floods_does_not_delay_another() {
    let mut test = TestLanes::new(&[Priority::Normal, Priority::Normal]);
    test.accept(1, 100_000);
    for _ in 0..50 {
        test.claim(100);
    }
    test.accept(2, 3);
    let taken = test.claim(10);
    assert_eq!(taken, BTreeMap::from([(1, 5), (2, 3)]), "its share, whatever the other lane got before");
    test.accept(2, 1);
    assert_eq!(test.claim_one_by_one(2).get(&2), Some(&1), "it waits for at most one message of the other lane");
}

#[test]
fn an_idle_lane_does_not_catch_up() {
    let mut test = TestLanes::new(&[Priority::Normal, Priority::Normal]);
    test.accept(1, 1_000_000);
    for _ in 0..1000 {
        test.claim(100);
    }
    test.accept(2, 1_000_000);
    assert_eq!(test.claim(100), BTreeMap::from([(1, 50), (2, 50)]));
}

#[test]
fn capacity_that_a_lane_does_not_use_goes_to_other_lanes() {
    let mut test = TestLanes::new(&[Priority::High, Priority::Bulk, Priority::Bulk]);
    // Lane 1 is reported as having a due message, but another process has claimed it.
    test.accept(1, 0);
    test.accept(2, 1);
    test.accept(3, 1);
    assert_eq!(test.claim(2), BTreeMap::from([(2, 1), (3, 1)]));
}

#[test]
fn bulk_lanes_stay_within_their_limit_and_do_not_catch_up_afterwards() {
    let mut test = TestLanes::new(&[Priority::Normal, Priority::Bulk, Priority::Bulk]);
    (1..=3).for_each(|lane| test.accept(lane, 1000));
    test.lane_index.lanes.get_mut(&LaneId::new(1)).unwrap().pass = 1000;
    for max_bulk in [5, 1, 0] {
        let plan = test.lane_index.plan(20, max_bulk, &chains(1000, 0), test.now);
        let bulk: usize = plan.lanes.iter().filter(|claim| claim.lane != LaneId::new(1)).map(|claim| claim.limit).sum();
        assert_eq!((plan.messages, bulk), (20, max_bulk));
    }
    assert_eq!(test.claim(20), BTreeMap::from([(1, 16), (2, 2), (3, 2)]));
}

#[test]
fn one_claim_reads_a_thousand_lanes_and_each_gets_its_turn() {
    let mut test = TestLanes::new(&[Priority::Normal; 1000]);
    for lane in 1..=1000 {
        test.accept(lane, 2);
    }
    assert_eq!(test.lane_index.plan(100, usize::MAX, &chains(1000, 0), test.now).lanes.len(), 1000);
    let mut taken: BTreeMap<i32, usize> = BTreeMap::new();
    for _ in 0..10 {
        for (lane, found) in test.claim(100) {
            *taken.entry(lane).or_insert(0) += found;
        }
    }
    assert!(taken.len() == 1000 && taken.values().all(|found| *found == 1), "each lane once before any lane twice");
}

#[test]
fn a_claim_never_exceeds_the_capacity_of_a_chain() {
    let mut lane_index = LaneIndex::default();
    let lane_due = |id, chain: &str| LaneDue { lane: lane(id, chain, Priority::Normal), earliest: Some(at(0)) };
    lane_index
        .refresh(vec![lane_due(1, "slow"), lane_due(2, "slow"), lane_due(3, "quick"), lane_due(4, "away")], at(0));
    let capacity = |free| ReadyChain {
        provider: ProviderName::new("its first"),
        free,
        probes: 0,
        capacity: free,
        is_for_high_only: false,
    };
    let capacities = BTreeMap::from([("slow".to_owned(), capacity(3)), ("quick".to_owned(), capacity(50))]);
    let plan = lane_index.plan(20, usize::MAX, &capacities, at(1));
    assert_eq!(plan.messages, 20);
    let limits: BTreeMap<i32, usize> =
        plan.lanes.iter().map(|claimed| (claimed.lane.as_i32(), claimed.limit)).collect();
    assert_eq!(limits, BTreeMap::from([(1, 2), (2, 1), (3, 17)]));

    let full = BTreeMap::from([("slow".to_owned(), capacity(0))]);
    assert_eq!(lane_index.plan(20, usize::MAX, &full, at(1)), ClaimPlan::default());
    assert!(lane_index.is_waiting(&full, at(1)), "it waits for capacity");
}

#[test]
fn a_lane_is_read_from_a_second_before_its_position() {
    let mut test = TestLanes::new(&[Priority::Normal]);
    let since = |test: &mut TestLanes| {
        test.lane_index.mark_all_maybe_due();
        test.lane_index.plan(1, usize::MAX, &chains(9, 0), test.now).lanes[0].since
    };
    assert_eq!(since(&mut test), None, "from its beginning while nothing is known");
    test.claim(1);
    test.now = at(1);
    assert_eq!(since(&mut test), Some(at(-1)));
    test.now = at(60);
    test.accept(1, 1);
    test.claim(1);
    test.now = at(61);
    assert_eq!(since(&mut test), Some(at(59)));

    let hidden = LaneDue { lane: lane(1, "default", Priority::Normal), earliest: Some(at(7)) };
    test.lane_index.refresh(vec![hidden], at(0));
    assert_eq!(since(&mut test), Some(at(6)), "a message is due before the position");
}

#[test]
fn claims_in_quick_succession_look_back_less_and_a_longer_look_back_follows() {
    let mut test = TestLanes::new(&[Priority::Normal]);
    let ms = |ms| at(0) + time::Duration::milliseconds(ms);
    let since = |test: &mut TestLanes, now| {
        test.now = now;
        test.accept(1, 1);
        let since = test.lane_index.plan(1, usize::MAX, &chains(9, 0), now).lanes[0].since;
        test.claim(9);
        since
    };
    assert_eq!(since(&mut test, ms(0)), None);
    assert_eq!(since(&mut test, ms(30)), Some(ms(-100)));
    assert_eq!(test.lane_index.next_due(ms(30)), Some(ms(130)), "then a claim looks for messages committed late");
    assert_eq!(since(&mut test, ms(99)), Some(ms(-70)));
    assert_eq!(since(&mut test, ms(110)), Some(ms(99 - 1000)));
    test.now = ms(130);
    test.claim(9);
    test.now = ms(300);
    test.claim(9);
    assert_eq!(test.lane_index.next_due(ms(300)), None, "no further claim is needed");
}

#[test]
fn a_future_due_time_triggers_a_claim_and_is_then_forgotten() {
    let mut test = TestLanes::new(&[Priority::Normal]);
    let (first, capacities) = (LaneId::new(1), chains(9, 0));
    for due in [9, 5, 7] {
        assert!(test.lane_index.add_due(first, at(due), test.now));
    }
    assert!(!test.lane_index.add_due(LaneId::new(77), at(0), test.now), "the lane is unknown");
    assert_eq!(test.lane_index.next_due(test.now), Some(at(5)));
    assert!(!test.lane_index.is_waiting(&capacities, at(4)) && test.lane_index.is_waiting(&capacities, at(5)));
    // Not due yet by the database's clock.
    test.now = at(5);
    let plan = test.lane_index.plan(1, usize::MAX, &capacities, test.now);
    let lanes = vec![LaneResult { lane: first, found: 0, remaining: Remaining::Nothing }];
    test.lane_index.apply_claim(&plan, &ClaimResult { messages: Vec::new(), lanes, at: at(4), was_retried: false });
    assert!(test.lane_index.is_waiting(&capacities, test.now), "it is claimed from again");
    test.claim(1);
    assert_eq!(test.lane_index.next_due(test.now), Some(at(7)));
}

#[test]
fn the_next_due_time_is_queried_when_the_known_one_has_passed() {
    let mut test = TestLanes::new(&[Priority::Normal]);
    let capacities = chains(9, 0);
    let lane_due = LaneDue { lane: lane(1, "default", Priority::Normal), earliest: Some(at(5)) };
    test.lane_index.refresh(vec![lane_due], at(0));
    assert_eq!(test.lane_index.next_due(test.now), Some(at(5)));
    assert!(test.lane_index.lanes_to_query(&capacities, test.now).is_empty());
    test.now = at(5);
    test.claim(1);
    let unknown = test.lane_index.lanes_to_query(&capacities, test.now);
    assert_eq!(unknown, [(LaneId::new(1), at(5))]);
    test.lane_index.record_next_due(&unknown, vec![(LaneId::new(1), at(8))]);
    assert_eq!(test.lane_index.next_due(test.now), Some(at(8)));
    test.now = at(8);
    test.claim(1);
    let unknown = test.lane_index.lanes_to_query(&capacities, test.now);
    test.lane_index.record_next_due(&unknown, Vec::new());
    assert_eq!(
        (test.lane_index.next_due(test.now), test.lane_index.lanes_to_query(&capacities, test.now)),
        (None, Vec::new())
    );
}

#[test]
fn only_the_next_due_times_are_kept_and_later_ones_are_queried() {
    let mut test = TestLanes::new(&[Priority::Normal]);
    for due in (1..=2 * MAX_LATER_TIMES as i64).rev() {
        test.lane_index.add_due(LaneId::new(1), at(due), test.now);
    }
    assert_eq!(test.lane_index.next_due(test.now), Some(at(1)));
    assert_eq!(test.lane_index.lanes[&LaneId::new(1)].later.len(), MAX_LATER_TIMES);
    assert_eq!(test.lane_index.lanes_to_query(&chains(9, 0), test.now).len(), 1);
}

#[test]
fn a_paused_lane_is_not_claimed_from_but_its_messages_expire() {
    let mut test = TestLanes::new(&[Priority::Normal, Priority::Normal]);
    test.accept(1, 5);
    test.accept(2, 5);
    let pause =
        |paused| LaneDue { lane: Lane { paused, ..lane(1, "default", Priority::Normal) }, earliest: Some(at(0)) };
    test.lane_index.refresh(vec![pause(true)], at(0));
    let capacities = chains(9, 0);
    assert_eq!(test.lane_index.unclaimable_lanes(&capacities, &capacities, test.now), [LaneId::new(1)]);
    assert_eq!(test.claim(100), BTreeMap::from([(2, 5)]));
    assert!(!test.lane_index.is_waiting(&capacities, test.now));
    test.lane_index.refresh(vec![pause(false)], at(0));
    assert_eq!(test.claim(100), BTreeMap::from([(1, 5)]));
}

/// The due time from which the next claim reads the only lane.
fn since_of(lane_index: &mut LaneIndex, now: OffsetDateTime) -> OffsetDateTime {
    let plan = lane_index.plan(9, usize::MAX, &chains(9, 0), now);
    assert_eq!(plan.lanes.len(), 1);
    plan.lanes[0].since.unwrap_or(OffsetDateTime::UNIX_EPOCH)
}

#[test]
fn a_future_due_time_does_not_hide_a_message_that_is_due_now() {
    let mut lane_index = LaneIndex::default();
    // The lane holds only a leased or a scheduled message.
    lane_index.refresh(vec![LaneDue { lane: lane(1, "default", Priority::Normal), earliest: Some(at(30)) }], at(0));
    assert!(lane_index.add_due(LaneId::new(1), at(1), at(1)));
    assert!(since_of(&mut lane_index, at(1)) <= at(1));
}

#[test]
fn a_message_committed_long_after_it_was_due_is_found_if_reported() {
    let mut lane_index = LaneIndex::default();
    lane_index.refresh(vec![LaneDue { lane: lane(1, "default", Priority::Normal), earliest: None }], at(0));
    assert!(lane_index.add_due(LaneId::new(1), at(10), at(10)));
    let plan = lane_index.plan(9, usize::MAX, &chains(9, 0), at(10));
    let found = LaneResult { lane: LaneId::new(1), found: 0, remaining: Remaining::Nothing };
    lane_index
        .apply_claim(&plan, &ClaimResult { messages: Vec::new(), lanes: vec![found], at: at(10), was_retried: false });
    // The message is committed late: it waited in a queue, or was stored again after a lost connection.
    assert!(lane_index.add_due(LaneId::new(1), at(6), at(11)));
    assert!(since_of(&mut lane_index, at(11)) <= at(6));
}

#[test]
fn express_messages_overtake_only_messages_reported_a_moment_ago() {
    const MOMENT: Duration = Duration::from_millis(50);
    let lane = LaneId::new(1);
    let mut test = TestLanes::new(&[Priority::Normal]);
    assert!(test.lane_index.allows_express(lane, test.now, MOMENT), "nothing waits");
    assert!(!test.lane_index.allows_express(LaneId::new(2), test.now, MOMENT), "the lane is unknown");

    test.accept(1, 3);
    assert!(test.lane_index.allows_express(lane, test.now, MOMENT), "it is about to be claimed");
    assert!(!test.lane_index.allows_express(lane, test.now + MOMENT, MOMENT), "it should have been claimed");
    test.claim(2);
    assert!(!test.lane_index.allows_express(lane, test.now, MOMENT), "the claim left a message behind");
    test.claim(2);
    assert!(test.lane_index.allows_express(lane, test.now, MOMENT), "nothing is waiting any more");

    test.now = at(1);
    test.claim(2);
    let due_at = at(10);
    assert!(test.lane_index.add_due(lane, due_at, test.now));
    assert!(test.lane_index.allows_express(lane, due_at, MOMENT), "what is due later is due now");
    assert!(!test.lane_index.allows_express(lane, due_at + MOMENT, MOMENT), "it should have been claimed");

    let normal = self::lane(1, "default", Priority::Normal);
    test.lane_index.refresh(vec![LaneDue { lane: Lane { paused: true, ..normal }, earliest: None }], test.now);
    assert!(!test.lane_index.allows_express(lane, test.now, MOMENT), "paused");
}

#[test]
fn the_express_path_passes_a_backlog_only_within_the_share_of_its_lane() {
    for (priority, share) in [(Priority::High, 80), (Priority::Normal, 40), (Priority::Bulk, 10)] {
        let (mut lanes, single) = (TestLanes::new(&[Priority::High, priority]), LaneId::new(2));
        assert!(!lanes.lane_index.take_turn(single), "there is no backlog");
        lanes.accept(1, 1000);
        // A lane that waits for another chain makes no difference.
        let stuck = LaneDue { lane: lane(3, "unavailable", Priority::Normal), earliest: Some(at(0)) };
        lanes.lane_index.refresh(vec![stuck], at(0));
        let mut turns = 0;
        for _ in 0..80 {
            lanes.claim(1);
            turns += (0..5).filter(|_| lanes.lane_index.take_turn(single)).count();
        }
        assert_eq!(turns, share, "{priority:?}");
    }
}
