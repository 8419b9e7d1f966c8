//! Selection among the agents that can do the tasks of a queue.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{credits::Credits, ids::Name};

use super::{
    AgentWorker, Award, CandidateState, LoadLimits, RandomSource, StrategyKind, TaskStrategy,
};

/// Index of an agent in a pool; reused after the agent has left.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PoolSlot(pub(super) usize);

/// Reason why a task gets no agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoCandidate {
    /// No running agent has the capabilities: start one, or wait.
    #[error("no running agent has the required capabilities")]
    NoSuitableAgent,
    /// All capable agents are at their limits: wait, start another agent, or raise the limits.
    #[error("all {agents} agents with the required capabilities are at their limits")]
    AllOverloaded { agents: u32 },
    /// No capable agent bids: wait until an agent on trial has ended its first task, or let nodes
    /// accept work by auction.
    #[error("none of the {agents} agents with the required capabilities bids")]
    NoBids { agents: u32 },
    /// All asks exceed the maximum price: pay more, or wait until an agent is less busy.
    #[error("the lowest ask is {least} credits, and the maximum price is {most}")]
    TooDear {
        least: Credits,
        /// Maximum price of the task.
        most: Credits,
    },
}

/// Agents that can do the tasks of one queue.
#[derive(Debug)]
pub struct Pool {
    kind: StrategyKind,
    strategy: Box<dyn TaskStrategy>,
    limits: LoadLimits,
    places: Vec<Option<PoolMember>>,
    names: BTreeMap<Name, PoolSlot>,
    /// Number of choices so far.
    turn: u64,
}

#[derive(Debug)]
struct PoolMember {
    name: Name,
    worker: AgentWorker,
    assigned: u64,
    turn: u64,
}

impl Pool {
    /// Creates an empty pool.
    #[must_use]
    pub fn new(kind: StrategyKind, limits: LoadLimits) -> Self {
        Self {
            kind,
            strategy: kind.build(),
            limits,
            places: Vec::new(),
            names: BTreeMap::new(),
            turn: 0,
        }
    }

    /// Returns the strategy.
    #[must_use]
    pub fn kind(&self) -> StrategyKind {
        self.kind
    }

    /// Replaces the strategy and the limits.
    pub fn set_rules(&mut self, kind: StrategyKind, limits: LoadLimits) {
        if (self.kind, self.limits) == (kind, limits) {
            return;
        }
        self.kind = kind;
        self.limits = limits;
        self.strategy = kind.build();
        (0..self.places.len()).for_each(|place| self.show(PoolSlot(place)));
    }

    /// Adds or updates an agent.
    pub fn set(&mut self, name: &Name, worker: AgentWorker) {
        let slot = self.names.get(name).copied().unwrap_or_else(|| self.enter(name));
        let Some(Some(place)) = self.places.get_mut(slot.0) else { return };
        let came = place.turn == 0 && place.assigned == 0;
        if place.worker != worker || came {
            place.worker = worker;
            self.show(slot);
        }
    }

    /// Removes the agents for which `stays` is false.
    pub fn retain(&mut self, mut stays: impl FnMut(&Name) -> bool) {
        let gone: Vec<(Name, PoolSlot)> = self
            .names
            .iter()
            .filter(|(name, _)| !stays(name))
            .map(|(name, slot)| (name.clone(), *slot))
            .collect();
        for (name, slot) in gone {
            self.names.remove(&name);
            self.strategy.withdraw(slot);
            if let Some(place) = self.places.get_mut(slot.0) {
                *place = None;
            }
        }
    }

    /// Selects the agent for the next task; the task is in flight at this agent from now on (W4).
    ///
    /// # Errors
    ///
    /// See [`NoCandidate`].
    pub fn choose(&mut self, random: &mut RandomSource) -> Result<Name, NoCandidate> {
        let slot = self.strategy.choose(random).ok_or_else(|| self.no_candidate())?;
        self.assign(slot)
    }

    /// Selects the agent for a task with the maximum price `most`, and determines the price.
    ///
    /// # Errors
    ///
    /// See [`NoCandidate`].
    pub fn award(&mut self, most: Credits) -> Result<(Name, Credits), NoCandidate> {
        match self.strategy.award(most) {
            Award::Won { slot, price } => Ok((self.assign(slot)?, price)),
            Award::TooDear { least } => Err(NoCandidate::TooDear { least, most }),
            Award::Nobody => Err(self.no_candidate()),
        }
    }

    /// Assigns another task to `name`, regardless of other agents: `name` may already handle the
    /// task. `None` if `name` is not in the pool.
    ///
    /// # Errors
    ///
    /// [`NoCandidate::AllOverloaded`] if `name` is at the limit of tasks in flight.
    pub fn give(&mut self, name: &Name) -> Option<Result<Name, NoCandidate>> {
        let slot = self.names.get(name).copied()?;
        let place = self.places.get(slot.0)?.as_ref()?;
        let full = place.worker.in_flight >= self.limits.in_flight;
        Some(if full { Err(NoCandidate::AllOverloaded { agents: 1 }) } else { self.assign(slot) })
    }

    /// Selects with `choose` among the agents outside `unable`, or among all if none is left. Also
    /// skips `last`, unless no other agent could take a task now or later.
    ///
    /// # Errors
    ///
    /// Same as `choose`.
    pub fn without<T>(
        &mut self,
        unable: &BTreeSet<Name>,
        last: Option<&Name>,
        choose: impl FnOnce(&mut Self) -> Result<T, NoCandidate>,
    ) -> Result<T, NoCandidate> {
        let is_any_able = self.names.keys().any(|name| !unable.contains(name));
        let other = |(name, worker): (&Name, &AgentWorker)| {
            Some(name) != last
                && !(is_any_able && unable.contains(name))
                && self.limits.has_spare_capacity(worker)
        };
        let last = last.filter(|_| self.workers().any(other));
        let names = unable.iter().filter(|_| is_any_able).chain(last);
        let left_out: Vec<PoolSlot> =
            names.filter_map(|name| self.names.get(name).copied()).collect();
        for slot in &left_out {
            self.strategy.withdraw(*slot);
        }
        let chosen = choose(self);
        for slot in left_out {
            self.show(slot);
        }
        chosen
    }

    /// Returns the reason why no agent was selected.
    fn no_candidate(&self) -> NoCandidate {
        let agents = u32::try_from(self.names.len()).unwrap_or(u32::MAX);
        let free = self.workers().any(|(_, worker)| self.limits.admit(worker));
        let bidders = self.workers().any(|(_, worker)| worker.bid.is_some());
        match (agents, self.kind) {
            (0, _) => NoCandidate::NoSuitableAgent,
            (_, StrategyKind::Auction) if free || !bidders => NoCandidate::NoBids { agents },
            _ => NoCandidate::AllOverloaded { agents },
        }
    }

    fn assign(&mut self, slot: PoolSlot) -> Result<Name, NoCandidate> {
        self.turn += 1;
        let place = self.places.get_mut(slot.0).and_then(Option::as_mut);
        let place = place.ok_or(NoCandidate::NoSuitableAgent)?;
        place.worker.in_flight += 1;
        place.assigned += 1;
        place.turn = self.turn;
        let name = place.name.clone();
        self.show(slot);
        Ok(name)
    }

    /// Records the end of a task of this agent.
    pub fn on_task_end(&mut self, name: &Name) {
        let Some(slot) = self.names.get(name).copied() else { return };
        if let Some(Some(place)) = self.places.get_mut(slot.0) {
            place.worker.in_flight = place.worker.in_flight.saturating_sub(1);
            self.show(slot);
        }
    }

    /// Iterates over the agents and their data.
    pub fn workers(&self) -> impl Iterator<Item = (&Name, &AgentWorker)> {
        self.places.iter().flatten().map(|place| (&place.name, &place.worker))
    }

    fn enter(&mut self, name: &Name) -> PoolSlot {
        let free = self.places.iter().position(Option::is_none);
        let slot = PoolSlot(free.unwrap_or(self.places.len()));
        if slot.0 == self.places.len() {
            self.places.push(None);
        }
        if let Some(place) = self.places.get_mut(slot.0) {
            let worker = AgentWorker::default();
            *place = Some(PoolMember { name: name.clone(), worker, assigned: 0, turn: 0 });
        }
        self.names.insert(name.clone(), slot);
        slot
    }

    /// Passes the state of an agent to the strategy.
    fn show(&mut self, slot: PoolSlot) {
        let Some(Some(place)) = self.places.get(slot.0) else { return };
        if self.limits.admit(&place.worker) {
            let PoolMember { name, worker, assigned, turn } = place;
            let candidate = CandidateState { name, worker, assigned: *assigned, turn: *turn };
            self.strategy.offer(slot, candidate);
        } else {
            self.strategy.withdraw(slot);
        }
    }
}
