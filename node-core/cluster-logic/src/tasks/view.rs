//! API views of tasks, queues and agents.

use std::collections::BTreeMap;

use covey_types::{
    agent::TaskPriority,
    credits::Credits,
    ids::{Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    LoadLimits, NoCandidate, Pool, Queue, RandomSource, StrategyKind, Task, TaskCandidate,
    TaskError, TaskState, Tasks,
    dispatch::{select_agent, worker},
    task::TaskEnd,
};

/// State of a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum TaskPhase {
    /// Waiting for an agent.
    Queued,
    /// Assigned to an agent.
    Running,
    /// Completed.
    Done,
    /// Failed permanently.
    Failed,
    /// Expired before completion.
    Expired,
    /// Cancelled.
    Cancelled,
}

/// Task.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[ts(optional_fields)]
pub struct TaskView {
    pub task: u64,
    /// Required capabilities, joined by `+`.
    pub queue: String,
    /// `true` for a job, which a node runs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(as = "Option<bool>", optional)]
    pub is_job: bool,
    pub method: String,
    pub priority: TaskPriority,
    pub state: TaskPhase,
    /// Current or last agent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub agent: Option<Name>,
    /// Number of the last attempt; 0 before the first.
    pub attempt: u32,
    /// Number of failed attempts.
    pub failures: u32,
    /// Maximum number of failed attempts.
    pub attempts: u32,
    /// Submitting node.
    pub by: NodeId,
    /// Submitting session, if stated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub session: Option<Name>,
    /// Time of the submission, by the clock of that node.
    pub at: Wall,
    /// Time until expiry in milliseconds; absent for tasks that have ended or never expire.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remaining_ms: Option<u64>,
    /// Time from acceptance to end, or until now, in milliseconds of the Raft clock.
    pub elapsed_ms: u64,
    /// Result; absent for a completed task whose result was evicted.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "unknown")]
    pub value: Option<serde_json::Value>,
    /// Reason of the failure, outcome of the last attempt, or a note that the result was evicted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Maximum price in credits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pay: Option<Credits>,
    /// Agreed or paid price.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub price: Option<Credits>,
}

/// Page of tasks, the newest first.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct TaskPage {
    pub tasks: Vec<TaskView>,
    /// Upper bound for the ids of the next page; `null` on the last page.
    pub next: Option<u64>,
    /// Number of open tasks in total.
    pub open: u32,
}

/// Result of waiting for tasks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct TasksWaited {
    /// Open and retained tasks, in the requested order.
    pub tasks: Vec<TaskView>,
    /// Ids of ended tasks that were evicted.
    pub evicted: Vec<u64>,
}

/// Filter for a list of tasks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TaskFilter {
    pub queue: Option<Queue>,
    pub state: Option<TaskPhase>,
    /// Upper bound of the ids, exclusive.
    pub before: Option<u64>,
    /// Maximum number of results.
    pub limit: usize,
}

/// Queue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(optional_fields)]
pub struct QueueView {
    /// Required capabilities of the tasks, joined by `+`.
    pub queue: String,
    /// `true` for a queue of jobs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(as = "Option<bool>", optional)]
    pub is_job: bool,
    pub strategy: StrategyKind,
    /// `true` if the queue has its own strategy.
    pub own: bool,
    pub waiting: u32,
    /// Number of tasks assigned to an agent.
    pub running: u32,
    /// Number of capable agents.
    pub agents: u32,
    /// Reason why waiting tasks get no agent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stuck: Option<Stuck>,
}

/// Reason why no agent is selected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum Stuck {
    /// No running agent has the capabilities.
    NoSuitableAgent,
    /// All capable agents are at their limits.
    AllOverloaded,
    /// No capable agent bids: the nodes accept no work by auction, or the agents have not ended
    /// their first task.
    NoBids,
    /// All capable agents ask for more than the maximum price.
    TooExpensive,
    /// All suitable computers are reserved for others.
    Reserved,
}

/// Agent with past, current or possible tasks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(optional_fields)]
pub struct AgentLoadView {
    pub agent: Name,
    /// Node of the agent; absent if the agent can do no task of an open queue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeId>,
    pub in_flight: u32,
    /// Latency per task in microseconds, as peak EWMA; absent before the first completed task.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub latency_us: Option<u64>,
    pub assigned: u64,
    /// Number of completed tasks.
    pub done: u64,
    /// Number of failed attempts.
    pub failed: u64,
    /// `true` if the agent gets no more tasks for now.
    pub overloaded: bool,
    /// Mean time between two ends of tasks under load, in microseconds; absent before the first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pace_us: Option<u64>,
    /// Ask for the next task in an auction, in thousandths of a credit, rounded up. Absent before
    /// the first task, or if the node accepts no work by auction.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ask_thousandths: Option<u64>,
}

/// Distribution of tasks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct BalancerView {
    /// Default selection strategy.
    pub strategy: StrategyKind,
    /// Maximum number of tasks in flight at one agent, by the settings of this node.
    pub max_in_flight: u32,
    /// Queues with open tasks or their own strategy.
    pub queues: Vec<QueueView>,
    pub agents: Vec<AgentLoadView>,
    pub strategies: Vec<StrategyView>,
}

/// Selection strategy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct StrategyView {
    pub strategy: StrategyKind,
    pub label: String,
    /// Description in one sentence.
    pub description: String,
}

impl TaskView {
    /// Returns the view of a task at `clock`.
    #[must_use]
    pub fn new(id: u64, task: &Task, clock: u64) -> Self {
        let Task { spec: submission, by, at, accepted, expires, attempt, failures, state, .. } =
            task;
        let mut agent = None;
        let mut end = clock;
        let mut value = None;
        let mut reason = None;
        let phase = match state {
            TaskState::Queued { last, .. } => {
                reason.clone_from(last);
                TaskPhase::Queued
            }
            TaskState::Running { agent: current_agent, .. } => {
                agent = Some(current_agent.clone());
                TaskPhase::Running
            }
            TaskState::Ended { ending, agent: last_agent, at } => {
                agent.clone_from(last_agent);
                end = *at;
                match ending {
                    TaskEnd::Done { value: Some(result) } => {
                        value = result.to_json();
                        TaskPhase::Done
                    }
                    TaskEnd::Done { value: None } => {
                        reason = Some("its result is no longer kept".to_owned());
                        TaskPhase::Done
                    }
                    TaskEnd::Failed(failure) => {
                        reason = Some(failure.to_string());
                        TaskPhase::Failed
                    }
                    TaskEnd::Expired => TaskPhase::Expired,
                    TaskEnd::Cancelled => TaskPhase::Cancelled,
                }
            }
        };
        let deadline = expires.filter(|_| !task.is_over());
        Self {
            task: id,
            queue: submission.queue.to_string(),
            is_job: submission.queue.is_job(),
            method: submission.payload.method().to_owned(),
            priority: submission.priority,
            state: phase,
            agent,
            attempt: *attempt,
            failures: *failures,
            attempts: submission.attempts,
            by: *by,
            session: submission.session.clone(),
            at: *at,
            remaining_ms: deadline.map(|expires| expires.saturating_sub(clock) / 1_000_000),
            elapsed_ms: end.saturating_sub(*accepted) / 1_000_000,
            value,
            reason,
            pay: submission.pay.as_ref().map(|pay| pay.max),
            price: task.price(),
        }
    }
}

impl Task {
    /// Returns the state of the task.
    #[must_use]
    pub fn phase(&self) -> TaskPhase {
        match &self.state {
            TaskState::Queued { .. } => TaskPhase::Queued,
            TaskState::Running { .. } => TaskPhase::Running,
            TaskState::Ended { ending, .. } => match ending {
                TaskEnd::Done { .. } => TaskPhase::Done,
                TaskEnd::Failed(_) => TaskPhase::Failed,
                TaskEnd::Expired => TaskPhase::Expired,
                TaskEnd::Cancelled => TaskPhase::Cancelled,
            },
        }
    }
}

impl Tasks {
    /// Returns the views of the tasks with these ids at `clock`.
    ///
    /// # Errors
    ///
    /// [`TaskError::UnknownTask`] for an id that was never assigned.
    pub fn views(&self, ids: &[u64], clock: u64) -> Result<TasksWaited, TaskError> {
        if let Some(task) = ids.iter().find(|id| !self.was_accepted(**id)) {
            return Err(TaskError::UnknownTask { task: *task });
        }
        let (retained_ids, evicted) =
            ids.iter().partition::<Vec<u64>, _>(|id| self.get(**id).is_some());
        let view = |id: &u64| Some(TaskView::new(*id, self.get(*id)?, clock));
        Ok(TasksWaited { tasks: retained_ids.iter().filter_map(view).collect(), evicted })
    }

    /// Returns the view of one task at `clock`.
    ///
    /// # Errors
    ///
    /// [`TaskError::UnknownTask`] and [`TaskError::Evicted`].
    pub fn view(&self, id: u64, clock: u64) -> Result<TaskView, TaskError> {
        let mut views = self.views(&[id], clock)?;
        views.tasks.pop().ok_or(TaskError::Evicted { task: id })
    }

    /// Returns the tasks that match `filter` at `clock`, the newest first.
    #[must_use]
    pub fn page(&self, filter: &TaskFilter, clock: u64) -> TaskPage {
        let TaskFilter { queue, state, before, limit } = filter;
        let matches_filter = |task: &Task| {
            queue.as_ref().is_none_or(|queue| task.spec.queue == *queue)
                && state.is_none_or(|state| task.phase() == state)
        };
        let id_range = ..before.unwrap_or(u64::MAX);
        let mut matching_tasks =
            self.tasks.range(id_range).rev().filter(|(_, task)| matches_filter(task));
        let tasks: Vec<TaskView> = matching_tasks
            .by_ref()
            .take(*limit)
            .map(|(id, task)| TaskView::new(*id, task, clock))
            .collect();
        let has_more = matching_tasks.next().is_some();
        let next = tasks.last().filter(|_| has_more).map(|task| task.task);
        TaskPage { tasks, next, open: saturating_u32(self.open_count()) }
    }

    /// Returns the queues with open or recent tasks, or with their own strategy.
    #[must_use]
    pub fn queues(&self) -> Vec<Queue> {
        let mut queues: Vec<Queue> =
            self.open_by_queue.keys().chain(self.queue_strategies.keys()).cloned().collect();
        let recent_tasks = self.tasks.values().rev().take(100);
        queues.extend(recent_tasks.map(|task| task.spec.queue.clone()));
        queues.sort_unstable();
        queues.dedup();
        queues
    }

    /// Returns the distribution of tasks at `clock`; `candidates` lists the capable agents of
    /// [`Self::queues`].
    #[must_use]
    pub fn balancer_view(
        &self,
        clock: u64,
        candidates: &BTreeMap<Queue, Vec<TaskCandidate>>,
        limits: LoadLimits,
    ) -> BalancerView {
        let queue_view = |(queue, agents): (&Queue, &Vec<TaskCandidate>)| {
            let queue_tasks = self.open_tasks_of(queue);
            let first_task =
                queue_tasks.and_then(|queue_tasks| self.get(queue_tasks.waiting().next()?));
            let mut pool = Pool::new(self.strategy(queue), limits.for_queue(queue));
            let other_class_jobs = self.jobs_of_other_classes(queue);
            for candidate in agents {
                let worker = worker(self, clock, candidate)
                    .with_extra_room(other_class_jobs.get(&candidate.agent));
                pool.set(&candidate.agent, worker);
            }
            let stuck = first_task
                .and_then(|task| select_agent(&mut pool, &mut RandomSource::new(0), task).err());
            QueueView {
                queue: queue.to_string(),
                is_job: queue.is_job(),
                strategy: self.strategy(queue),
                own: self.queue_strategies.contains_key(queue),
                waiting: saturating_u32(
                    queue_tasks.map_or(0, |queue_tasks| queue_tasks.waiting().len()),
                ),
                running: saturating_u32(
                    queue_tasks.map_or(0, |queue_tasks| queue_tasks.running().len()),
                ),
                agents: saturating_u32(agents.len()),
                stuck: stuck.map(Into::into),
            }
        };
        let strategies = StrategyKind::ALL.iter().map(|kind| StrategyView {
            strategy: *kind,
            label: kind.label().to_owned(),
            description: kind.description().to_owned(),
        });
        BalancerView {
            strategy: self.strategy,
            max_in_flight: limits.in_flight,
            queues: candidates.iter().map(queue_view).collect(),
            agents: self.loads(clock, candidates, limits),
            strategies: strategies.collect(),
        }
    }

    fn loads(
        &self,
        clock: u64,
        candidates: &BTreeMap<Queue, Vec<TaskCandidate>>,
        limits: LoadLimits,
    ) -> Vec<AgentLoadView> {
        let candidates_by_name: BTreeMap<&Name, (&TaskCandidate, LoadLimits)> = candidates
            .iter()
            .flat_map(|(queue, agents)| {
                agents.iter().map(move |candidate| (candidate, limits.for_queue(queue)))
            })
            .map(|(candidate, limits)| (&candidate.agent, (candidate, limits)))
            .collect();
        let former_agents =
            self.records.keys().filter(|name| !candidates_by_name.contains_key(name));
        let names = candidates_by_name.keys().copied().chain(former_agents);
        let mut loads: Vec<AgentLoadView> = names
            .map(|name| {
                let record = self.record(name);
                let (candidate, limits) = candidates_by_name.get(name).copied().unzip();
                let worker = candidate.map(|candidate| worker(self, clock, candidate));
                let is_full = |worker| limits.is_some_and(|limits| !limits.admit(&worker));
                AgentLoadView {
                    agent: name.clone(),
                    node: candidate.map(|candidate| candidate.node),
                    in_flight: record.in_flight,
                    latency_us: record.latency.map(|latency| latency.value(clock)),
                    assigned: record.assigned,
                    done: record.done,
                    failed: record.failed,
                    overloaded: worker.is_some_and(is_full),
                    pace_us: record.interval_us(clock),
                    ask_thousandths: worker
                        .and_then(|worker| Some(worker.task_price()?.thousandths())),
                }
            })
            .collect();
        loads.sort_by(|a, b| a.agent.cmp(&b.agent));
        loads
    }
}

impl From<NoCandidate> for Stuck {
    fn from(reason: NoCandidate) -> Self {
        match reason {
            NoCandidate::NoSuitableAgent => Self::NoSuitableAgent,
            NoCandidate::AllOverloaded { .. } => Self::AllOverloaded,
            NoCandidate::NoBids { .. } => Self::NoBids,
            NoCandidate::TooExpensive { .. } => Self::TooExpensive,
        }
    }
}

fn saturating_u32(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}
