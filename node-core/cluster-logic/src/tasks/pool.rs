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
    #[error("no running agent offers this kind of work")]
    NoSuitableAgent,
    /// All capable agents are at their limits: wait, start another agent, or raise the limits.
    #[error("all {agents} suitable agents are at their limits")]
    AllOverloaded { agents: u32 },
    /// No capable agent bids: wait until a new agent has ended its first task, or let nodes accept
    /// work by auction.
    #[error("none of the {agents} suitable agents bids")]
    NoBids { agents: u32 },
    /// All asks exceed the maximum price: pay more, or wait until an agent is less busy.
    #[error("the lowest ask is {lowest_ask} credits, and the maximum price is {max_price}")]
    TooExpensive {
        lowest_ask: Credits,
        /// Maximum price of the task.
        max_price: Credits,
    },
}

/// Agents that can do the tasks of one queue.
#[derive(Debug)]
pub struct Pool {
    kind: StrategyKind,
    strategy: Box<dyn TaskStrategy>,
    limits: LoadLimits,
    members: Vec<Option<PoolMember>>,
    names: BTreeMap<Name, PoolSlot>,
    /// Number of choices so far.
    turn: u64,
}

#[derive(Debug)]
struct PoolMember {
    name: Name,
    worker: AgentWorker,
    /// Number of tasks assigned since the agent entered the pool.
    assigned: u64,
    /// Value of `Pool::turn` at the latest choice of this agent; 0 if never chosen.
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
            members: Vec::new(),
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
        (0..self.members.len()).for_each(|index| self.update_strategy(PoolSlot(index)));
    }

    /// Adds or updates an agent.
    pub fn set(&mut self, name: &Name, worker: AgentWorker) {
        let slot = self.names.get(name).copied().unwrap_or_else(|| self.insert_member(name));
        let Some(Some(member)) = self.members.get_mut(slot.0) else { return };
        let is_new = member.turn == 0 && member.assigned == 0;
        if member.worker != worker || is_new {
            member.worker = worker;
            self.update_strategy(slot);
        }
    }

    /// Removes the agents for which `should_keep` is false.
    pub fn retain(&mut self, mut should_keep: impl FnMut(&Name) -> bool) {
        let removed_members: Vec<(Name, PoolSlot)> = self
            .names
            .iter()
            .filter(|(name, _)| !should_keep(name))
            .map(|(name, slot)| (name.clone(), *slot))
            .collect();
        for (name, slot) in removed_members {
            self.names.remove(&name);
            self.strategy.withdraw(slot);
            if let Some(entry) = self.members.get_mut(slot.0) {
                *entry = None;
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

    /// Selects the agent for a task with the maximum price `max_price`, and determines the price.
    ///
    /// # Errors
    ///
    /// See [`NoCandidate`].
    pub fn award(&mut self, max_price: Credits) -> Result<(Name, Credits), NoCandidate> {
        match self.strategy.award(max_price) {
            Award::Won { slot, price } => Ok((self.assign(slot)?, price)),
            Award::TooExpensive { lowest_ask } => {
                Err(NoCandidate::TooExpensive { lowest_ask, max_price })
            }
            Award::NoBids => Err(self.no_candidate()),
        }
    }

    /// Assigns a task to the agent `name` without consulting the strategy, because that agent may
    /// still be handling the task. Returns `None` if `name` is not in the pool.
    ///
    /// # Errors
    ///
    /// [`NoCandidate::AllOverloaded`] if `name` is at the limit of tasks in flight.
    pub fn assign_to(&mut self, name: &Name) -> Option<Result<Name, NoCandidate>> {
        let slot = self.names.get(name).copied()?;
        let member = self.members.get(slot.0)?.as_ref()?;
        let is_full = member.worker.in_flight >= self.limits.in_flight;
        Some(if is_full {
            Err(NoCandidate::AllOverloaded { agents: 1 })
        } else {
            self.assign(slot)
        })
    }

    /// Assigns a task to the agent `name` if that agent has room.
    pub(super) fn assign_if_free(&mut self, name: &Name) -> Option<Name> {
        let slot = self.names.get(name).copied()?;
        let worker = self.members.get(slot.0)?.as_ref()?.worker;
        if self.limits.admit(&worker) { self.assign(slot).ok() } else { None }
    }

    /// Assigns a task to the agent `name` if that agent has room, and is about as free as the least
    /// loaded agent. Returns `None` otherwise, and with any other strategy than the least load.
    pub(super) fn assign_if_equally_free(&mut self, name: &Name) -> Option<Name> {
        /// Difference of the CPU usage that counts like one task in flight, in percent.
        const CPU_TOLERANCE: u32 = 25;

        let slot = self.names.get(name).copied()?;
        let own = self.members.get(slot.0)?.as_ref()?.worker;
        let cpu = |worker: &AgentWorker| worker.node_load.unwrap_or_default().cpu_percent;
        let is_freer = |other: &AgentWorker| {
            other.in_flight < own.in_flight || cpu(other).saturating_add(CPU_TOLERANCE) < cpu(&own)
        };
        let is_preferred = self.kind == StrategyKind::LeastLoaded
            && self.limits.admit(&own)
            && !self.workers().any(|(_, other)| self.limits.admit(other) && is_freer(other));
        if is_preferred { self.assign(slot).ok() } else { None }
    }

    /// Runs `choose` with some agents excluded.
    ///
    /// The agents in `unable` are excluded unless no other agent is in the pool. `agent_to_avoid`
    /// is excluded if another agent could take a task now or later.
    ///
    /// # Errors
    ///
    /// Same as `choose`.
    pub fn choose_excluding<T>(
        &mut self,
        unable: &BTreeSet<Name>,
        agent_to_avoid: Option<&Name>,
        choose: impl FnOnce(&mut Self) -> Result<T, NoCandidate>,
    ) -> Result<T, NoCandidate> {
        let is_any_able = self.names.keys().any(|name| !unable.contains(name));
        let is_alternative = |(name, worker): (&Name, &AgentWorker)| {
            Some(name) != agent_to_avoid
                && !(is_any_able && unable.contains(name))
                && self.limits.has_spare_capacity(worker)
        };
        let agent_to_avoid = agent_to_avoid.filter(|_| self.workers().any(is_alternative));
        let excluded_names = unable.iter().filter(|_| is_any_able).chain(agent_to_avoid);
        let excluded_slots: Vec<PoolSlot> =
            excluded_names.filter_map(|name| self.names.get(name).copied()).collect();
        for slot in &excluded_slots {
            self.strategy.withdraw(*slot);
        }
        let result = choose(self);
        for slot in excluded_slots {
            self.update_strategy(slot);
        }
        result
    }

    /// Returns the reason why no agent was selected.
    fn no_candidate(&self) -> NoCandidate {
        let agents = u32::try_from(self.names.len()).unwrap_or(u32::MAX);
        let has_free_agent = self.workers().any(|(_, worker)| self.limits.admit(worker));
        let has_bidders = self.workers().any(|(_, worker)| worker.bid.is_some());
        match (agents, self.kind) {
            (0, _) => NoCandidate::NoSuitableAgent,
            (_, StrategyKind::Auction) if has_free_agent || !has_bidders => {
                NoCandidate::NoBids { agents }
            }
            _ => NoCandidate::AllOverloaded { agents },
        }
    }

    fn assign(&mut self, slot: PoolSlot) -> Result<Name, NoCandidate> {
        self.turn += 1;
        let member = self.members.get_mut(slot.0).and_then(Option::as_mut);
        let member = member.ok_or(NoCandidate::NoSuitableAgent)?;
        member.worker.in_flight += 1;
        member.assigned += 1;
        member.turn = self.turn;
        let name = member.name.clone();
        self.update_strategy(slot);
        Ok(name)
    }

    /// Records the end of a task of this agent.
    pub fn on_task_end(&mut self, name: &Name) {
        let Some(slot) = self.names.get(name).copied() else { return };
        if let Some(Some(member)) = self.members.get_mut(slot.0) {
            member.worker.in_flight = member.worker.in_flight.saturating_sub(1);
            self.update_strategy(slot);
        }
    }

    /// Iterates over the agents and their data.
    pub fn workers(&self) -> impl Iterator<Item = (&Name, &AgentWorker)> {
        self.members.iter().flatten().map(|member| (&member.name, &member.worker))
    }

    fn insert_member(&mut self, name: &Name) -> PoolSlot {
        let free_index = self.members.iter().position(Option::is_none);
        let slot = PoolSlot(free_index.unwrap_or(self.members.len()));
        if slot.0 == self.members.len() {
            self.members.push(None);
        }
        if let Some(entry) = self.members.get_mut(slot.0) {
            let worker = AgentWorker::default();
            *entry = Some(PoolMember { name: name.clone(), worker, assigned: 0, turn: 0 });
        }
        self.names.insert(name.clone(), slot);
        slot
    }

    /// Offers an agent to the strategy with its current state, or withdraws the agent if it is at
    /// its limits.
    fn update_strategy(&mut self, slot: PoolSlot) {
        let Some(Some(member)) = self.members.get(slot.0) else { return };
        if self.limits.admit(&member.worker) {
            let PoolMember { name, worker, assigned, turn } = member;
            let candidate = CandidateState { name, worker, assigned: *assigned, turn: *turn };
            self.strategy.offer(slot, candidate);
        } else {
            self.strategy.withdraw(slot);
        }
    }
}
