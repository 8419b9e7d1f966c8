//! Selection among the agents that can do the tasks of a queue.
//!
//! The dispatcher keeps one [`Pool`] per queue. The pool enforces the load limits, and its strategy
//! makes the choice: an agent is *offered* to the strategy while it may take another task, and
//! *withdrawn* while it may not. Strategies know an agent by its [`PoolSlot`].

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
    /// All agents ask for more than the maximum price: pay more, or wait until one is less busy.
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
    /// Agents by slot; `None` marks a slot that is free for reuse.
    members: Vec<Option<PoolMember>>,
    names: BTreeMap<Name, PoolSlot>,
    /// Number of assignments so far. Serves as a clock that tells which agent was chosen when.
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
        if self.kind == kind && self.limits == limits {
            return;
        }

        self.kind = kind;
        self.limits = limits;
        self.strategy = kind.build();

        // The new strategy knows no agents yet.
        for index in 0..self.members.len() {
            self.update_strategy(PoolSlot(index));
        }
    }

    /// Adds or updates an agent.
    pub fn set(&mut self, name: &Name, worker: AgentWorker) {
        let slot = match self.names.get(name) {
            Some(slot) => *slot,
            None => self.insert_member(name),
        };
        let Some(member) = self.member_mut(slot) else { return };

        // We skip the update if nothing has changed. But a new agent starts out with default
        // values, and the strategy must learn about it even if its real values are the same.
        let is_new = member.turn == 0 && member.assigned == 0;
        if member.worker != worker || is_new {
            member.worker = worker;
            self.update_strategy(slot);
        }
    }

    /// Removes the agents for which `should_keep` is false.
    pub fn retain(&mut self, mut should_keep: impl FnMut(&Name) -> bool) {
        self.names.retain(|name, slot| {
            if should_keep(name) {
                return true;
            }

            self.strategy.withdraw(*slot);
            if let Some(entry) = self.members.get_mut(slot.0) {
                *entry = None;
            }
            false
        });
    }

    /// Selects the agent for the next task. The task counts towards that agent's load at once, so
    /// that a burst of tasks is spread out (invariant W4 in `tasks`).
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
    /// still be handling the task.
    ///
    /// Returns `None` if the agent has left the pool, in which case the caller may choose another.
    /// An error means that the agent is there but busy, so the task has to wait for it.
    ///
    /// # Errors
    ///
    /// [`NoCandidate::AllOverloaded`] if `name` is at the limit of tasks in flight.
    pub fn assign_to(&mut self, name: &Name) -> Option<Result<Name, NoCandidate>> {
        let (slot, worker) = self.find(name)?;
        if worker.in_flight >= self.limits.in_flight {
            return Some(Err(NoCandidate::AllOverloaded { agents: 1 }));
        }

        Some(self.assign(slot))
    }

    /// Assigns a task to the agent `name` if that agent has room.
    pub(super) fn assign_if_free(&mut self, name: &Name) -> Option<Name> {
        let (slot, worker) = self.find(name)?;
        if !self.limits.admit(&worker) {
            return None;
        }

        self.assign(slot).ok()
    }

    /// Assigns a task to the agent `name` if that agent has room, and is about as free as the least
    /// loaded agent. Returns `None` otherwise, or if the strategy is not `least_loaded`.
    pub(super) fn assign_if_equally_free(&mut self, name: &Name) -> Option<Name> {
        /// Difference in CPU usage, in percentage points, up to which two nodes count as equally
        /// busy. `least_loaded` weighs this much CPU like one task.
        const CPU_TOLERANCE: u32 = 25;

        let (slot, preferred) = self.find(name)?;
        if self.kind != StrategyKind::LeastLoaded || !self.limits.admit(&preferred) {
            return None;
        }

        let preferred_cpu = preferred.node_load.unwrap_or_default().cpu_percent;
        for (_, other) in self.workers() {
            let other_cpu = other.node_load.unwrap_or_default().cpu_percent;
            let has_fewer_tasks = other.in_flight < preferred.in_flight;
            let has_less_load = other_cpu.saturating_add(CPU_TOLERANCE) < preferred_cpu;
            if self.limits.admit(other) && (has_fewer_tasks || has_less_load) {
                return None;
            }
        }

        self.assign(slot).ok()
    }

    /// Runs `choose` with some agents excluded.
    ///
    /// `unable` lists the agents that have reported that they cannot do the task. They are
    /// excluded, unless that would leave no agent at all. `agent_to_avoid` has failed the last
    /// attempt. It is excluded if another agent could take the task, even if that means waiting for
    /// a free slot.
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
        let excluded_slots = self.slots_to_exclude(unable, agent_to_avoid);

        // The agents are hidden from the strategy for this one choice only.
        for slot in &excluded_slots {
            self.strategy.withdraw(*slot);
        }
        let result = choose(self);
        for slot in excluded_slots {
            self.update_strategy(slot);
        }

        result
    }

    /// Returns the slots that `choose_excluding` hides from the strategy.
    fn slots_to_exclude(
        &self,
        unable: &BTreeSet<Name>,
        agent_to_avoid: Option<&Name>,
    ) -> Vec<PoolSlot> {
        let mut excluded: Vec<&Name> = Vec::new();

        let is_any_able = self.names.keys().any(|name| !unable.contains(name));
        if is_any_able {
            excluded.extend(unable);
        }

        if let Some(avoided) = agent_to_avoid {
            let has_alternative = self.workers().any(|(name, worker)| {
                let is_excluded = is_any_able && unable.contains(name);
                name != avoided && !is_excluded && self.limits.has_spare_capacity(worker)
            });
            if has_alternative {
                excluded.push(avoided);
            }
        }

        excluded
            .into_iter()
            .filter_map(|name| self.names.get(name).copied())
            .collect()
    }

    /// Returns the reason why no agent was selected.
    fn no_candidate(&self) -> NoCandidate {
        let agents = u32::try_from(self.names.len()).unwrap_or(u32::MAX);
        if agents == 0 {
            return NoCandidate::NoSuitableAgent;
        }

        // If an auction finds no winner although some agent has room, the problem is a lack of
        // bids rather than overload. The same goes if no agent bids at all.
        let has_free_agent = self.workers().any(|(_, worker)| self.limits.admit(worker));
        let has_bidders = self.workers().any(|(_, worker)| worker.bid.is_some());
        if self.kind == StrategyKind::Auction && (has_free_agent || !has_bidders) {
            return NoCandidate::NoBids { agents };
        }

        NoCandidate::AllOverloaded { agents }
    }

    /// Counts one more task in flight at the agent in `slot`, and returns the name of the agent.
    fn assign(&mut self, slot: PoolSlot) -> Result<Name, NoCandidate> {
        self.turn += 1;
        let turn = self.turn;

        let member = self.member_mut(slot).ok_or(NoCandidate::NoSuitableAgent)?;
        member.worker.in_flight += 1;
        member.assigned += 1;
        member.turn = turn;
        let name = member.name.clone();

        self.update_strategy(slot);
        Ok(name)
    }

    /// Records the end of a task of this agent.
    pub fn on_task_end(&mut self, name: &Name) {
        let Some(slot) = self.names.get(name).copied() else {
            return;
        };
        let Some(member) = self.member_mut(slot) else { return };

        member.worker.in_flight = member.worker.in_flight.saturating_sub(1);
        self.update_strategy(slot);
    }

    /// Iterates over the agents and their data.
    pub fn workers(&self) -> impl Iterator<Item = (&Name, &AgentWorker)> {
        self.members
            .iter()
            .flatten()
            .map(|member| (&member.name, &member.worker))
    }

    /// Returns the slot and the current state of an agent; `None` if it is not in the pool.
    fn find(&self, name: &Name) -> Option<(PoolSlot, AgentWorker)> {
        let slot = *self.names.get(name)?;
        let member = self.members.get(slot.0)?.as_ref()?;
        Some((slot, member.worker))
    }

    fn member_mut(&mut self, slot: PoolSlot) -> Option<&mut PoolMember> {
        self.members.get_mut(slot.0)?.as_mut()
    }

    /// Puts a new agent into the first free slot, or into a new slot if none is free.
    fn insert_member(&mut self, name: &Name) -> PoolSlot {
        let worker = AgentWorker::default();
        let member = PoolMember { name: name.clone(), worker, assigned: 0, turn: 0 };

        let free_index = self.members.iter().position(Option::is_none);
        let slot = PoolSlot(free_index.unwrap_or(self.members.len()));
        match self.members.get_mut(slot.0) {
            Some(entry) => *entry = Some(member),
            None => self.members.push(Some(member)),
        }

        self.names.insert(name.clone(), slot);
        slot
    }

    /// Offers an agent to the strategy with its current state, or withdraws the agent if it is at
    /// its limits.
    fn update_strategy(&mut self, slot: PoolSlot) {
        let Some(Some(member)) = self.members.get(slot.0) else {
            return;
        };

        if self.limits.admit(&member.worker) {
            let PoolMember { name, worker, assigned, turn } = member;
            let candidate = CandidateState { name, worker, assigned: *assigned, turn: *turn };
            self.strategy.offer(slot, candidate);
        } else {
            self.strategy.withdraw(slot);
        }
    }
}
