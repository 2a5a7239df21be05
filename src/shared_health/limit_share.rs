//! How the processes divide the limits of a provider account.

/// One process's share of an account's limits: its slots (concurrent calls to the provider), and its messages per
/// second. The shares of all processes add up to the whole.
///
/// The processes are in a fixed order, and each computes its share from its position (rank), so they agree without
/// coordinating. With fewer slots than processes, the first processes get one slot each and the others none. No message
/// is delayed by that, since messages belong to no process: those with a slot claim them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LimitShare {
    rank: usize,
    processes: usize,
}

impl LimitShare {
    /// The share of a single process.
    pub const WHOLE: LimitShare = LimitShare { rank: 0, processes: 1 };

    /// The share of a process among `peers` other processes, of which `peers_ahead` rank ahead of it.
    pub fn new(peers_ahead: usize, peers: usize) -> Self {
        Self { rank: peers_ahead.min(peers), processes: peers + 1 }
    }

    /// How many processes there are.
    pub fn processes(self) -> usize {
        self.processes
    }

    /// Whether this process ranks first, and so runs the tasks that only one process should run.
    pub fn is_first(self) -> bool {
        self.rank == 0
    }

    /// How many of `total` slots this process has.
    pub fn slots(self, total: usize) -> usize {
        total / self.processes + usize::from(self.rank < total % self.processes)
    }

    /// How many of `total` messages per second this process may send. `slots` is the account's concurrency limit; the
    /// rate is divided only among the processes that have a slot.
    pub fn rate(self, total: f64, slots: usize) -> f64 {
        total / self.senders(slots) as f64
    }

    /// This process's position among those that divide the rate, from 0 to 1; `None` if one process has all of it.
    pub fn phase(self, slots: usize) -> Option<f64> {
        let senders = self.senders(slots);
        (senders > 1).then(|| (self.rank % senders) as f64 / senders as f64)
    }

    fn senders(self, slots: usize) -> usize {
        self.processes.min(slots.max(1))
    }
}

impl Default for LimitShare {
    fn default() -> Self {
        Self::WHOLE
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shares(processes: usize) -> impl Iterator<Item = LimitShare> {
        (0..processes).map(move |peers_ahead| LimitShare::new(peers_ahead, processes - 1))
    }

    #[test]
    fn the_shares_of_all_processes_add_up_to_the_whole() {
        for processes in 1..40 {
            for slots in [1, 2, 3, 7, 32, 33, 10_000] {
                let per_process: Vec<usize> = shares(processes).map(|share| share.slots(slots)).collect();
                assert_eq!(per_process.iter().sum::<usize>(), slots, "{processes} {slots}");
                assert!(per_process[0] - per_process[processes - 1] <= 1, "{per_process:?}");
                let has_slot = shares(processes).filter(|share| share.slots(slots) > 0);
                let rate: f64 = has_slot.map(|share| share.rate(0.5, slots)).sum();
                assert!((rate - 0.5).abs() < 1e-9, "{processes} {slots}: {rate}");
            }
        }
    }

    #[test]
    fn exactly_one_process_is_first_and_a_single_one_has_the_whole() {
        assert_eq!(shares(5).filter(|share| share.is_first()).count(), 1);
        assert_eq!((LimitShare::WHOLE.slots(32), LimitShare::WHOLE.rate(50.0, 32)), (32, 50.0));
    }
}
