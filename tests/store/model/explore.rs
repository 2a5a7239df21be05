//! Explores every state of a model breadth first, and reports the shortest path to a violated property.
//!
//! `stateright` is not used: its properties (`always`, `sometimes`, `eventually`) cannot express that every state has a
//! path to an end, nor what a single step may change. It would also add 60 crates to every cold build.

use std::{
    collections::{HashMap, hash_map::Entry},
    fmt::Debug,
    hash::Hash,
};

/// A model to explore.
pub trait Model {
    type State: Clone + Debug + Eq + Hash;
    type Action: Copy + Debug;

    fn initial(&self) -> Vec<Self::State>;

    /// The actions that are possible in a state.
    fn actions(&self, state: &Self::State) -> Vec<Self::Action>;

    /// The state after an action.
    fn after(&self, state: &Self::State, action: Self::Action) -> Self::State;

    /// The same state without what no action and no property depends on.
    fn canonical(&self, state: Self::State) -> Self::State {
        state
    }

    /// The property that a state violates, if any.
    fn violation(&self, state: &Self::State) -> Option<String>;

    /// The property that a step violates, if any.
    fn step_violation(&self, before: &Self::State, action: Self::Action, after: &Self::State) -> Option<String>;

    /// Whether the state is final.
    fn is_end(&self, state: &Self::State) -> bool;

    /// Whether the action is progress that happens by itself, and not by a fault or by a person.
    fn is_progress(&self, action: Self::Action) -> bool;
}

/// The size of an explored model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Extent {
    pub states: usize,
    pub steps: usize,
    pub ends: usize,
    /// The length of the longest shortest path to a state.
    pub depth: usize,
}

impl std::fmt::Display for Extent {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Extent { states, steps, ends, depth } = self;
        write!(f, "{states} states, {steps} steps, {ends} ends, depth {depth}")
    }
}

/// A violated property, and the shortest path to it.
#[derive(Clone, Debug)]
pub struct Counterexample<M: Model> {
    pub violation: String,
    pub path: Vec<M::Action>,
    pub state: M::State,
}

/// A state as it was found.
struct Found<M: Model> {
    state: M::State,
    from: Option<(usize, M::Action)>,
    depth: usize,
    /// The states from which progress leads here.
    led_from: Vec<usize>,
}

struct Search<'a, M: Model> {
    model: &'a M,
    found: Vec<Found<M>>,
    numbers: HashMap<M::State, usize>,
    steps: usize,
}

/// Explores every reachable state.
pub fn explore<M: Model>(model: &M) -> Result<Extent, Box<Counterexample<M>>> {
    let mut search = Search { model, found: Vec::new(), numbers: HashMap::new(), steps: 0 };
    for state in model.initial() {
        search.meet(state, None)?;
    }
    let mut index = 0;
    while index < search.found.len() {
        search.go_on_from(index)?;
        index += 1;
    }
    search.check_paths_to_end()?;
    Ok(Extent {
        states: search.found.len(),
        steps: search.steps,
        ends: search.found.iter().filter(|found| model.is_end(&found.state)).count(),
        depth: search.found.last().map_or(0, |found| found.depth),
    })
}

impl<M: Model> Search<'_, M> {
    fn go_on_from(&mut self, index: usize) -> Result<(), Box<Counterexample<M>>> {
        let before = self.found[index].state.clone();
        for action in self.model.actions(&before) {
            self.steps += 1;
            let after = self.model.after(&before, action);
            if let Some(violation) = self.model.step_violation(&before, action, &after) {
                return Err(self.counterexample(violation, Some((index, action)), after));
            }
            let number = self.meet(after, Some((index, action)))?;
            if self.model.is_progress(action) && number != index {
                self.found[number].led_from.push(index);
            }
        }
        Ok(())
    }

    /// The number of a state, which is checked if it was not known.
    fn meet(&mut self, state: M::State, from: Option<(usize, M::Action)>) -> Result<usize, Box<Counterexample<M>>> {
        if let Some(violation) = self.model.violation(&state) {
            return Err(self.counterexample(violation, from, state));
        }
        let state = self.model.canonical(state);
        let number = self.found.len();
        match self.numbers.entry(state) {
            Entry::Occupied(known) => Ok(*known.get()),
            Entry::Vacant(new) => {
                let depth = from.map_or(0, |(index, _)| self.found[index].depth + 1);
                self.found.push(Found { state: new.key().clone(), from, depth, led_from: Vec::new() });
                new.insert(number);
                Ok(number)
            }
        }
    }

    /// Checks that every state has a path to an end, by searching backwards from the ends.
    fn check_paths_to_end(&self) -> Result<(), Box<Counterexample<M>>> {
        let mut has_way: Vec<bool> = self.found.iter().map(|found| self.model.is_end(&found.state)).collect();
        let mut open: Vec<usize> = (0..has_way.len()).filter(|&index| has_way[index]).collect();
        while let Some(index) = open.pop() {
            for &from in &self.found[index].led_from {
                if !std::mem::replace(&mut has_way[from], true) {
                    open.push(from);
                }
            }
        }
        match has_way.iter().position(|has| !has) {
            None => Ok(()),
            Some(index) => {
                let found = &self.found[index];
                Err(self.counterexample("there is no path to an end".into(), found.from, found.state.clone()))
            }
        }
    }

    fn counterexample(
        &self,
        violation: String,
        mut from: Option<(usize, M::Action)>,
        state: M::State,
    ) -> Box<Counterexample<M>> {
        let mut path = Vec::new();
        while let Some((index, action)) = from {
            path.push(action);
            from = self.found[index].from;
        }
        path.reverse();
        Box::new(Counterexample { violation, path, state })
    }
}

impl<M: Model> std::fmt::Display for Counterexample<M> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        writeln!(f, "{}, after {} steps:", self.violation, self.path.len())?;
        for action in &self.path {
            writeln!(f, "  {action:?}")?;
        }
        write!(f, "{:?}", self.state)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A model for tests: numbers that grow by one or by two, up to a limit.
    struct Walk {
        wall: u8,
        pit: Option<u8>,
        forbidden: Option<u8>,
    }

    impl Model for Walk {
        type State = u8;
        type Action = u8;

        fn initial(&self) -> Vec<u8> {
            vec![0]
        }

        fn actions(&self, state: &u8) -> Vec<u8> {
            if Some(*state) == self.pit { Vec::new() } else { (1..=2).filter(|by| state + by <= self.wall).collect() }
        }

        fn after(&self, state: &u8, action: u8) -> u8 {
            state + action
        }

        fn violation(&self, state: &u8) -> Option<String> {
            (Some(*state) == self.forbidden).then(|| "forbidden".into())
        }

        fn step_violation(&self, before: &u8, _: u8, after: &u8) -> Option<String> {
            (after < before).then(|| "backwards".into())
        }

        fn is_end(&self, state: &u8) -> bool {
            *state == self.wall
        }

        fn is_progress(&self, _: u8) -> bool {
            true
        }
    }

    #[test]
    fn every_state_is_explored_once() {
        let extent = explore(&Walk { wall: 10, pit: None, forbidden: None }).map_err(|found| found.violation);
        assert_eq!(extent, Ok(Extent { states: 11, steps: 19, ends: 1, depth: 5 }));
    }

    #[test]
    fn the_path_to_a_violation_is_the_shortest() {
        let found = explore(&Walk { wall: 10, pit: None, forbidden: Some(7) }).expect_err("it is forbidden");
        assert_eq!((&*found.violation, found.path.len(), found.state), ("forbidden", 4, 7));
    }

    #[test]
    fn a_state_without_an_exit_is_found() {
        let found = explore(&Walk { wall: 10, pit: Some(9), forbidden: None }).expect_err("one state has no exit");
        assert_eq!((&*found.violation, found.state), ("there is no path to an end", 9));
    }
}
