//! Task dispatch by the steward of a queue: selection of agents, and the requests to them.
//!
//! The dispatcher holds no authoritative state: all decisions follow from the tasks in the Raft
//! log, the available agents and the running requests of this node, so a successor reaches the same
//! decisions.

use std::collections::BTreeMap;

use covey_types::{
    agent::TaskPriority,
    credits::{Ask, Credits},
    ids::{Name, NodeId},
    trace::TraceContext,
};

use super::{
    AgentWorker, Bid, LoadLimits, NoCandidate, NodeLoad, Pool, Preference, Price, Queue,
    RandomSource, Task, TaskAssignment, TaskPayload, TaskState, Tasks,
};

/// Agent that can do the tasks of a queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaskCandidate {
    pub agent: Name,
    pub node: NodeId,
    /// Number of capabilities beyond those of the queue.
    pub extra: u32,
    /// Load of the node; `None` if unknown.
    pub node_load: Option<NodeLoad>,
    /// Price of the node for one second of an agent's work; `None` if the node accepts no work by
    /// auction.
    pub ask: Option<Ask>,
    /// Number of messages that the agent handles concurrently; `None`: any number.
    pub places: Option<u32>,
}

/// Request of the steward to an agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaskCall {
    pub task: u64,
    pub attempt: u32,
    pub agent: Name,
    /// Idempotency key: a repeated request attaches to the running one.
    pub key: String,
    pub method: String,
    /// Parameters as JSON.
    pub params: String,
    /// JSON Schema of the response.
    pub check: Option<String>,
    /// Priority in the mailbox of the agent.
    pub priority: TaskPriority,
    /// Timeout from the start of the attempt, in milliseconds.
    pub timeout_ms: u64,
    /// Trace context of the submission.
    pub trace: Option<TraceContext>,
}

/// Actions due now.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DispatchRound {
    /// Requests to start.
    pub calls: Vec<TaskCall>,
    /// Tasks whose requests are obsolete.
    pub dropped: Vec<u64>,
    pub choices: Vec<TaskAssignment>,
    /// Expired tasks to propose.
    pub expired: Vec<u64>,
    /// Raft clock of the next round at the latest.
    pub again: Option<u64>,
    /// Reasons why tasks of a queue get no agent.
    pub stuck: BTreeMap<Queue, NoCandidate>,
}

/// Dispatcher for the queues of one steward.
#[derive(Debug)]
pub struct Dispatcher {
    chance: RandomSource,
    pools: BTreeMap<Queue, Pool>,
    /// Attempts with a running request, or with an unreported end.
    carried: BTreeMap<u64, u32>,
}

impl Dispatcher {
    /// Maximum number of assignments in one round: they fit into one log entry.
    pub const MAX_CHOICES: usize = 256;

    /// Creates a dispatcher without state.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self { chance: RandomSource::new(seed), pools: BTreeMap::new(), carried: BTreeMap::new() }
    }

    /// Returns the actions due at `clock`, for the queues in `candidates`: these belong to this node.
    pub fn round(
        &mut self,
        tasks: &Tasks,
        clock: u64,
        candidates: &BTreeMap<Queue, Vec<TaskCandidate>>,
        limits: LoadLimits,
    ) -> DispatchRound {
        let mut round = DispatchRound::default();
        self.drop_ended(tasks, &mut round);
        self.pools.retain(|queue, _| candidates.contains_key(queue));
        let mine =
            |id: &u64| tasks.get(*id).is_some_and(|t| candidates.contains_key(&t.wanted.queue));
        round.expired = tasks.expired(clock).filter(mine).take(Tasks::MAX_SUBMISSION).collect();
        round.again = tasks.expiries().find(|(_, id)| mine(id)).map(|(at, _)| at);
        for (queue, agents) in candidates {
            let there = agents.iter().map(|candidates| (&candidates.agent, candidates)).collect();
            self.start_assigned(tasks, queue, &mut round);
            self.refresh(tasks, clock, queue, &there, limits);
            self.choose(tasks, clock, queue, &there, &mut round);
        }
        round
    }

    /// Returns the number of attempts with a running request, or with an unreported end.
    #[must_use]
    pub fn active_attempts(&self) -> usize {
        self.carried.len()
    }

    /// Returns the agents of a queue, in the state of the last round.
    #[must_use]
    pub fn pool(&self, queue: &Queue) -> Option<&Pool> {
        self.pools.get(queue)
    }

    /// Drops attempts that are over.
    fn drop_ended(&mut self, tasks: &Tasks, round: &mut DispatchRound) {
        self.carried.retain(|id, attempt| {
            let stays = tasks.get(*id).is_some_and(|task| {
                matches!(task.state, TaskState::Running { .. }) && task.attempt == *attempt
            });
            if !stays {
                round.dropped.push(*id);
            }
            stays
        });
    }

    /// Starts requests for committed assignments of any steward; nodes take their jobs themselves.
    fn start_assigned(&mut self, tasks: &Tasks, queue: &Queue, round: &mut DispatchRound) {
        let Some(line) = tasks.line(queue).filter(|_| !queue.is_job()) else { return };
        for id in line.running() {
            let Some(task) = tasks.get(id) else { continue };
            let TaskState::Running { agent, .. } = &task.state else { continue };
            if self.carried.contains_key(&id) {
                continue;
            }
            self.carried.insert(id, task.attempt);
            round.calls.extend(task_call(id, task, agent));
        }
    }

    fn refresh(
        &mut self,
        tasks: &Tasks,
        clock: u64,
        queue: &Queue,
        there: &BTreeMap<&Name, &TaskCandidate>,
        limits: LoadLimits,
    ) {
        let kind = tasks.strategy(queue);
        let limits = limits.of(queue);
        let pool = self.pools.entry(queue.clone()).or_insert_with(|| Pool::new(kind, limits));
        pool.set_rules(kind, limits);
        pool.retain(|name| there.contains_key(name));
        let others = tasks.jobs_of_other_classes(queue);
        for candidates in there.values() {
            let worker = worker(tasks, clock, candidates).beside(others.get(&candidates.agent));
            pool.set(&candidates.agent, worker);
        }
    }

    fn choose(
        &mut self,
        tasks: &Tasks,
        clock: u64,
        queue: &Queue,
        there: &BTreeMap<&Name, &TaskCandidate>,
        round: &mut DispatchRound,
    ) {
        let Some(line) = tasks.line(queue) else { return };
        let Some(pool) = self.pools.get_mut(queue) else { return };
        for id in line.waiting() {
            if round.choices.len() >= Self::MAX_CHOICES {
                return;
            }
            let Some(task) = tasks.get(id) else { continue };
            let TaskState::Queued { not_before, .. } = task.state else { continue };
            let is_held = task.lease_holder(clock).is_some_and(|agent| !there.contains_key(agent));
            let not_before = if is_held { not_before.max(task.held_until) } else { not_before };
            if not_before > clock {
                // The holder may return at any moment.
                if is_held {
                    round.stuck.entry(queue.clone()).or_insert(NoCandidate::NoSuitableAgent);
                }
                round.again = Some(round.again.map_or(not_before, |at| at.min(not_before)));
                continue;
            }
            match choice(pool, &mut self.chance, task) {
                Ok((agent, amount)) => {
                    let attempt = task.attempt.saturating_add(1);
                    let node = there.get(&agent).map(|candidates| candidates.node);
                    let price = node.zip(amount).map(|(to, amount)| Price { to, amount });
                    round.choices.push(TaskAssignment { task: id, attempt, agent, price });
                }
                // Later tasks may pay more, or accept the agent that this task rejects.
                Err(error)
                    if task.prefers.is_some() || matches!(error, NoCandidate::TooDear { .. }) =>
                {
                    round.stuck.entry(queue.clone()).or_insert(error);
                }
                Err(error) => {
                    round.stuck.insert(queue.clone(), error);
                    return;
                }
            }
        }
    }
}

/// Selects an agent, and the price if the task pays.
pub(super) fn choice(
    pool: &mut Pool,
    random: &mut RandomSource,
    task: &Task,
) -> Result<(Name, Option<Credits>), NoCandidate> {
    let last = match &task.prefers {
        Some(Preference::Same(agent)) => match pool.give(agent) {
            Some(given) => return given.map(|agent| (agent, task.last_price())),
            None => None,
        },
        Some(Preference::Other(agent)) => Some(agent),
        None => None,
    };
    pool.without(&task.unable, last, |pool| any(pool, random, task))
}

fn any(
    pool: &mut Pool,
    random: &mut RandomSource,
    task: &Task,
) -> Result<(Name, Option<Credits>), NoCandidate> {
    match &task.wanted.pay {
        Some(pay) => pool.award(pay.max).map(|(agent, price)| (agent, Some(price))),
        None => Ok((pool.choose(random)?, None)),
    }
}

/// Combines the statistics of the log with the report of the agent's node.
#[must_use]
pub fn worker(tasks: &Tasks, clock: u64, candidates: &TaskCandidate) -> AgentWorker {
    /// Amount of extra work that is queued at an agent, in microseconds. A fast agent then need not
    /// wait for the Raft group after each task, and no task waits long behind others.
    const EXTRA_TASK_HORIZON_US: u64 = 250_000;
    let record = tasks.record(&candidates.agent);
    let soon = record.pace.tasks_within(EXTRA_TASK_HORIZON_US);
    AgentWorker {
        in_flight: record.in_flight,
        latency_us: record.latency.map(|latency| latency.value(clock)),
        pace_us: record.interval_us(clock),
        extra: candidates.extra,
        node_load: candidates.node_load,
        bid: candidates.ask.map(|ask| Bid { node: candidates.node, ask }),
        room: candidates.places.map(|places| places.saturating_add(soon)),
    }
}

/// Returns the request for the current attempt; `None` for a job.
fn task_call(id: u64, task: &Task, agent: &Name) -> Option<TaskCall> {
    let TaskPayload::Call { method, params } = &task.wanted.payload else { return None };
    Some(TaskCall {
        task: id,
        attempt: task.attempt,
        agent: agent.clone(),
        key: task.call_key(id),
        method: method.clone(),
        params: params.clone(),
        check: task.wanted.check.clone(),
        priority: task.wanted.priority,
        timeout_ms: task.wanted.timeout_ms,
        trace: task.wanted.trace,
    })
}
