//! Decides which agent gets each waiting task, and when to call that agent.
//!
//! The *steward* is the one node that currently acts for a queue. It runs [`Dispatcher::round`] and
//! carries out the result: it proposes the chosen assignments to the Raft log, and calls the agents
//! whose assignments have been committed.
//!
//! The dispatcher holds no authoritative state. It works from the tasks in the Raft log, the
//! available agents, and the calls that this node has in progress, so another node can take over as
//! steward at any time.
//!
//! A *job* is a task that a node runs as a command. For jobs, each "agent" below is really a node.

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
    reserved::computers_reserved_for,
};
use crate::market::reservation::ActiveReservation;

/// Agent that can do the tasks of a queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaskCandidate {
    pub agent: Name,
    pub node: NodeId,
    /// Number of capabilities that the agent has beyond those that the queue requires.
    pub extra_capabilities: u32,
    /// Load of the node; `None` if unknown.
    pub node_load: Option<NodeLoad>,
    /// Price of the node for one second of an agent's work; `None` if the node accepts no work by
    /// auction.
    pub ask: Option<Ask>,
    /// Number of messages that the agent handles concurrently; `None`: any number.
    pub concurrency: Option<u32>,
}

/// Call that the steward makes to an agent, for one attempt at a task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaskCall {
    pub task: u64,
    pub attempt: u32,
    pub agent: Name,
    /// Idempotency key. A repeated call joins the call in progress instead of redoing the work.
    pub key: String,
    pub method: String,
    /// Parameters as JSON.
    pub params: String,
    /// Priority in the mailbox of the agent.
    pub priority: TaskPriority,
    /// Timeout from the start of the attempt, in milliseconds.
    pub timeout_ms: u64,
    /// Trace context of the submission.
    pub trace: Option<TraceContext>,
    /// Submitting node.
    pub by: NodeId,
    /// Agent, job or client session that submitted the task.
    pub session: Option<Name>,
    /// `true` if the task fails once this attempt is lost or late.
    pub is_last_attempt: bool,
}

/// What the steward has to do after one round of dispatching.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DispatchRound {
    /// Calls to start.
    pub calls: Vec<TaskCall>,
    /// Tasks whose calls can be abandoned, because the attempt has ended in the log.
    pub dropped: Vec<u64>,
    /// Assignments to propose.
    pub choices: Vec<TaskAssignment>,
    /// Tasks whose deadline has passed. The steward proposes to expire them.
    pub expired: Vec<u64>,
    /// Raft clock at which the next round is due at the latest.
    pub next_round_at: Option<u64>,
    /// Reasons why tasks of a queue get no agent.
    pub stuck: BTreeMap<Queue, NoCandidate>,
}

impl DispatchRound {
    /// Makes the next round due at `clock`, unless it is due earlier already.
    fn schedule_next_round(&mut self, clock: u64) {
        if self.next_round_at.is_none_or(|due| clock < due) {
            self.next_round_at = Some(clock);
        }
    }
}

/// Agent that was selected for a task.
#[derive(Debug)]
pub(super) struct Selection {
    agent: Name,
    /// Price of the attempt; `None` for an unpaid task.
    price: Option<Credits>,
}

/// Dispatcher for the queues of one steward.
#[derive(Debug)]
pub struct Dispatcher {
    random: RandomSource,
    pools: BTreeMap<Queue, Pool>,
    /// Attempts that this node has called an agent for, and that have not ended in the log yet.
    /// Maps the task id to the attempt number.
    attempts_in_progress: BTreeMap<u64, u32>,
    reservations: Vec<ActiveReservation>,
}

impl Dispatcher {
    /// Maximum number of assignments in one round, so that they fit into one log entry.
    pub const MAX_CHOICES: usize = 256;

    /// Creates a dispatcher without state.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            random: RandomSource::new(seed),
            pools: BTreeMap::new(),
            attempts_in_progress: BTreeMap::new(),
            reservations: Vec::new(),
        }
    }

    /// Sets the reservations in force. The jobs of a user who has reserved a computer go to that
    /// computer first.
    pub fn set_reservations(&mut self, active: Vec<ActiveReservation>) {
        self.reservations = active;
    }

    /// Returns the actions due at `clock`. `candidates` has an entry for each queue that this node
    /// is the steward of, with the agents that can do its tasks.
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

        // Each steward watches only the deadlines in its own queues.
        let is_in_own_queue = |id: &u64| {
            tasks
                .get(*id)
                .is_some_and(|task| candidates.contains_key(&task.spec.queue))
        };
        round.expired = tasks
            .expired(clock)
            .filter(is_in_own_queue)
            .take(Tasks::MAX_SUBMISSION)
            .collect();
        round.next_round_at =
            tasks.expiries().find(|(_, id)| is_in_own_queue(id)).map(|(at, _)| at);

        for (queue, agents) in candidates {
            let candidates_by_name =
                agents.iter().map(|candidate| (&candidate.agent, candidate)).collect();
            self.add_calls_for_assignments(tasks, queue, &mut round);
            self.refresh_pool(tasks, clock, queue, &candidates_by_name, limits);
            self.assign_waiting(tasks, clock, queue, &candidates_by_name, &mut round);
        }

        round
    }

    /// Returns the number of attempts that this node has called an agent for, and that have not
    /// ended in the log yet.
    #[must_use]
    pub fn active_attempts(&self) -> usize {
        self.attempts_in_progress.len()
    }

    /// Returns the agents of a queue, in the state of the last round.
    #[must_use]
    pub fn pool(&self, queue: &Queue) -> Option<&Pool> {
        self.pools.get(queue)
    }

    /// Forgets the attempts that have ended according to the log, and adds them to `round.dropped`.
    fn drop_ended(&mut self, tasks: &Tasks, round: &mut DispatchRound) {
        self.attempts_in_progress.retain(|id, attempt| {
            let is_running = tasks.get(*id).is_some_and(|task| {
                matches!(task.state, TaskState::Running { .. }) && task.attempt == *attempt
            });
            if !is_running {
                round.dropped.push(*id);
            }
            is_running
        });
    }

    /// Adds a call to `round` for each committed assignment that this node has not acted on yet,
    /// including those made by an earlier steward. Jobs need no call: each node picks up its own.
    fn add_calls_for_assignments(
        &mut self,
        tasks: &Tasks,
        queue: &Queue,
        round: &mut DispatchRound,
    ) {
        if queue.is_job() {
            return;
        }
        let Some(open_tasks) = tasks.open_tasks_of(queue) else {
            return;
        };

        for id in open_tasks.running() {
            let Some(task) = tasks.get(id) else { continue };
            let TaskState::Running { agent, .. } = &task.state else {
                continue;
            };
            if self.attempts_in_progress.contains_key(&id) {
                continue;
            }

            self.attempts_in_progress.insert(id, task.attempt);
            round.calls.extend(task_call(id, task, agent));
        }
    }

    /// Brings the pool of a queue up to date with its candidates, strategy and limits.
    fn refresh_pool(
        &mut self,
        tasks: &Tasks,
        clock: u64,
        queue: &Queue,
        candidates_by_name: &BTreeMap<&Name, &TaskCandidate>,
        limits: LoadLimits,
    ) {
        let kind = tasks.strategy(queue);
        let limits = limits.for_queue(queue);
        let pool = self
            .pools
            .entry(queue.clone())
            .or_insert_with(|| Pool::new(kind, limits));
        pool.set_rules(kind, limits);
        pool.retain(|name| candidates_by_name.contains_key(name));

        let other_class_jobs = tasks.jobs_of_other_classes(queue);
        for candidate in candidates_by_name.values() {
            let mut worker = worker(tasks, clock, candidate);
            if let Some(&other_jobs) = other_class_jobs.get(&candidate.agent) {
                // Each class of jobs has its own slots on a node. A large batch may keep all CPUs
                // busy for hours, but a scheduled backup should still start. So neither the number
                // of jobs in other classes nor their CPU load may rule out the node.
                worker = worker.with_extra_room(other_jobs).within_cpu_limit(limits);
            }
            pool.set(&candidate.agent, worker);
        }
    }

    /// Selects agents for the waiting tasks of a queue, the most urgent first.
    fn assign_waiting(
        &mut self,
        tasks: &Tasks,
        clock: u64,
        queue: &Queue,
        candidates_by_name: &BTreeMap<&Name, &TaskCandidate>,
        round: &mut DispatchRound,
    ) {
        let Some(open_tasks) = tasks.open_tasks_of(queue) else {
            return;
        };
        let Some(pool) = self.pools.get_mut(queue) else { return };

        for id in open_tasks.waiting() {
            if round.choices.len() >= Self::MAX_CHOICES {
                return;
            }

            let Some(task) = tasks.get(id) else { continue };
            let TaskState::Queued { not_before, .. } = task.state else {
                continue;
            };

            // An unreachable node may still be running this task until its lease runs out. No other
            // node may get the task before then.
            let awaits_lease_expiry = task
                .lease_holder(clock)
                .is_some_and(|agent| !candidates_by_name.contains_key(agent));
            let not_before = if awaits_lease_expiry {
                not_before.max(task.held_until)
            } else {
                not_before
            };
            if not_before > clock {
                // The task could continue as soon as that node is back. So we report that the queue
                // lacks an agent, rather than only setting a timer.
                if awaits_lease_expiry {
                    round
                        .stuck
                        .entry(queue.clone())
                        .or_insert(NoCandidate::NoSuitableAgent);
                }
                round.schedule_next_round(not_before);
                continue;
            }

            let selection = match select_reserved(pool, &self.reservations, task) {
                Some(computer) => Ok(Selection { agent: computer, price: None }),
                None => select_agent(pool, &mut self.random, task),
            };
            match selection {
                Ok(Selection { agent, price }) => {
                    let attempt = task.attempt.saturating_add(1);
                    let price = match (candidates_by_name.get(&agent), price) {
                        (Some(candidate), Some(amount)) => {
                            Some(Price { to: candidate.node, amount })
                        }
                        _ => None,
                    };
                    round.choices.push(TaskAssignment { task: id, attempt, agent, price });
                }
                Err(error) => {
                    // If this task offers too little, or is particular about its agent, the next
                    // task may have more luck. Any other error would hit all remaining tasks too,
                    // so we stop here.
                    let is_specific_to_task =
                        task.prefers.is_some() || matches!(error, NoCandidate::TooExpensive { .. });
                    if !is_specific_to_task {
                        round.stuck.insert(queue.clone(), error);
                        return;
                    }

                    round.stuck.entry(queue.clone()).or_insert(error);
                }
            }
        }
    }
}

/// Selects a computer that the submitter of a job has reserved, if one has a free slot.
fn select_reserved(pool: &mut Pool, active: &[ActiveReservation], task: &Task) -> Option<Name> {
    // A retry follows its own preference, and a paid task needs an auction to set its price.
    if task.prefers.is_some() || task.spec.pay.is_some() {
        return None;
    }

    for reserved in computers_reserved_for(active, &task.spec.queue) {
        let computer = Name::from_node_id(reserved.node);
        if !task.unable.contains(&computer)
            && let Some(assignee) = pool.assign_if_free(&computer)
        {
            return Some(assignee);
        }
    }

    None
}

/// Selects an agent for a task, and the price if it is a paid task.
pub(super) fn select_agent(
    pool: &mut Pool,
    random: &mut RandomSource,
    task: &Task,
) -> Result<Selection, NoCandidate> {
    // An agent that may still be handling the task gets it again, as long as it is in the pool.
    if let Some(Preference::Same(agent)) = &task.prefers
        && let Some(assigned) = pool.assign_to(agent)
    {
        return Ok(Selection { agent: assigned?, price: task.last_price() });
    }

    // Prefer the node that already has a job's input files, because that saves a transfer.
    if let Some(node) = node_with_input_files(task)
        && let Some(agent) = pool.assign_if_equally_free(&node)
    {
        return Ok(Selection { agent, price: None });
    }

    let agent_to_avoid = match &task.prefers {
        Some(Preference::Other(agent)) => Some(agent),
        _ => None,
    };
    pool.choose_excluding(&task.unable, agent_to_avoid, |pool| select_any_agent(pool, random, task))
}

/// Returns the node that has a job's input files; `None` if the job needs no files, is paid, or has
/// been attempted before.
///
/// That node is always the submitter. This also holds in a workflow, because each step sends its
/// output files to the submitter.
fn node_with_input_files(task: &Task) -> Option<Name> {
    if task.attempt > 0 || task.spec.pay.is_some() {
        return None;
    }

    let needs_files = task.spec.job_inputs().next().is_some();
    if needs_files {
        Some(Name::from_node_id(task.by))
    } else {
        None
    }
}

/// Leaves the choice to the pool's strategy, which holds an auction for a paid task.
fn select_any_agent(
    pool: &mut Pool,
    random: &mut RandomSource,
    task: &Task,
) -> Result<Selection, NoCandidate> {
    match &task.spec.pay {
        Some(pay) => {
            let (agent, price) = pool.award(pay.max)?;
            Ok(Selection { agent, price: Some(price) })
        }
        None => Ok(Selection { agent: pool.choose(random)?, price: None }),
    }
}

/// Describes an agent for the pool. Its tasks in flight and its speed come from the log; the load
/// and the price come from what its node reports.
#[must_use]
pub fn worker(tasks: &Tasks, clock: u64, candidate: &TaskCandidate) -> AgentWorker {
    /// Amount of extra work that may wait at an agent, in microseconds.
    ///
    /// Each assignment takes a Raft commit, during which a fast agent would sit idle. So we give it
    /// a small backlog, short enough that no task waits long behind others.
    const EXTRA_TASK_HORIZON_US: u64 = 250_000;

    let record = tasks.record(&candidate.agent);
    let backlog = record.pace.tasks_within(EXTRA_TASK_HORIZON_US);

    AgentWorker {
        in_flight: record.in_flight,
        latency_us: record.latency.map(|latency| latency.value(clock)),
        pace_us: record.interval_us(clock),
        extra_capabilities: candidate.extra_capabilities,
        node_load: candidate.node_load,
        bid: candidate.ask.map(|ask| Bid { node: candidate.node, ask }),
        room: candidate
            .concurrency
            .map(|concurrency| concurrency.saturating_add(backlog)),
    }
}

/// Returns the call for the current attempt; `None` for a job.
fn task_call(id: u64, task: &Task, agent: &Name) -> Option<TaskCall> {
    let TaskPayload::Call { method, params } = &task.spec.payload else {
        return None;
    };

    Some(TaskCall {
        task: id,
        attempt: task.attempt,
        agent: agent.clone(),
        key: task.call_key(id),
        method: method.clone(),
        params: params.clone(),
        priority: task.spec.priority,
        timeout_ms: task.spec.timeout_ms,
        trace: task.spec.trace,
        by: task.by,
        session: task.spec.session.clone(),
        is_last_attempt: task.failures.saturating_add(1) >= task.spec.attempts,
    })
}
