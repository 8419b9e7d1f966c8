//! API views of tasks, queues and agents.
//!
//! The panel and the command line show tasks in these forms. Any node can build them from its copy
//! of the cluster state. The functions take the current Raft `clock` in nanoseconds, and report
//! times relative to it.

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

/// Task as the panel and the command line show it.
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
    /// Client session that submitted the task, if known.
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
    /// Tasks that are still stored, in the requested order.
    pub tasks: Vec<TaskView>,
    /// Ids of tasks that have ended, and have since been dropped to save space.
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

/// Summary of one queue.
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

/// Load and statistics of an agent that has had tasks, or could take some.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(optional_fields)]
pub struct AgentLoadView {
    pub agent: Name,
    /// Node of the agent; absent if the agent can do no task of an open queue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeId>,
    pub in_flight: u32,
    /// Recent latency per task in microseconds; absent before the first completed task.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub latency_us: Option<u64>,
    pub assigned: u64,
    /// Number of completed tasks.
    pub done: u64,
    /// Number of failed attempts.
    pub failed: u64,
    /// `true` if the agent gets no more tasks for now.
    pub overloaded: bool,
    /// Mean busy time per task in microseconds; absent until an attempt has ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pace_us: Option<u64>,
    /// Price that the agent asks for its next task, in thousandths of a credit, rounded up. Absent
    /// before the first task, or if the node accepts no work by auction.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ask_thousandths: Option<u64>,
}

/// Overview of how tasks are distributed over queues and agents.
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
        let submission = &task.spec;

        let (agent, elapsed_until) = match &task.state {
            TaskState::Queued { .. } => (None, clock),
            TaskState::Running { agent, .. } => (Some(agent.clone()), clock),
            TaskState::Ended { agent, at, .. } => (agent.clone(), *at),
        };
        let value = match &task.state {
            TaskState::Ended { ending: TaskEnd::Done { value: Some(value) }, .. } => {
                value.to_json()
            }
            _ => None,
        };
        let deadline = if task.is_over() { None } else { task.expires };

        Self {
            task: id,
            queue: submission.queue.to_string(),
            is_job: submission.queue.is_job(),
            method: submission.payload.method().to_owned(),
            priority: submission.priority,
            state: task.phase(),
            agent,
            attempt: task.attempt,
            failures: task.failures,
            attempts: submission.attempts,
            by: task.by,
            session: submission.session.clone(),
            at: task.at,
            remaining_ms: deadline.map(|expires| expires.saturating_sub(clock) / 1_000_000),
            elapsed_ms: elapsed_until.saturating_sub(task.accepted) / 1_000_000,
            value,
            reason: reason_for(&task.state),
            pay: submission.pay.as_ref().map(|pay| pay.max),
            price: task.price(),
        }
    }
}

/// Explains why a task is queued again, or why it has no result.
fn reason_for(state: &TaskState) -> Option<String> {
    match state {
        TaskState::Queued { last, .. } => last.clone(),
        TaskState::Running { .. } => None,
        TaskState::Ended { ending, .. } => match ending {
            TaskEnd::Done { value: None } => Some("its result is no longer kept".to_owned()),
            TaskEnd::Failed(failure) => Some(failure.to_string()),
            TaskEnd::Done { value: Some(_) } | TaskEnd::Expired | TaskEnd::Cancelled => None,
        },
    }
}

impl TaskFilter {
    /// Returns `true` if `task` has the requested queue and state.
    fn matches(&self, task: &Task) -> bool {
        self.queue.as_ref().is_none_or(|queue| task.spec.queue == *queue)
            && self.state.is_none_or(|state| task.phase() == state)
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

        let mut tasks = Vec::new();
        let mut evicted = Vec::new();
        for &id in ids {
            match self.get(id) {
                Some(task) => tasks.push(TaskView::new(id, task, clock)),
                None => evicted.push(id),
            }
        }

        Ok(TasksWaited { tasks, evicted })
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
        let mut tasks: Vec<TaskView> = Vec::new();
        let mut next = None;

        let before = filter.before.unwrap_or(u64::MAX);
        for (id, task) in self.tasks.range(..before).rev() {
            if !filter.matches(task) {
                continue;
            }

            // A match beyond the limit means that there is another page.
            if tasks.len() == filter.limit {
                next = tasks.last().map(|view| view.task);
                break;
            }

            tasks.push(TaskView::new(*id, task, clock));
        }

        TaskPage { tasks, next, open: saturating_u32(self.open_count()) }
    }

    /// Returns the queues with open or recent tasks, or with their own strategy.
    #[must_use]
    pub fn queues(&self) -> Vec<Queue> {
        let mut queues: Vec<Queue> = self
            .open_by_queue
            .keys()
            .chain(self.queue_strategies.keys())
            .cloned()
            .collect();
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
        let queues = candidates
            .iter()
            .map(|(queue, agents)| self.queue_view(clock, queue, agents, limits))
            .collect();
        let strategies = StrategyKind::ALL.iter().map(|kind| StrategyView {
            strategy: *kind,
            label: kind.label().to_owned(),
            description: kind.description().to_owned(),
        });

        BalancerView {
            strategy: self.strategy,
            max_in_flight: limits.in_flight,
            queues,
            agents: self.loads(clock, candidates, limits),
            strategies: strategies.collect(),
        }
    }

    /// Returns the view of a queue whose tasks `agents` can do.
    fn queue_view(
        &self,
        clock: u64,
        queue: &Queue,
        agents: &[TaskCandidate],
        limits: LoadLimits,
    ) -> QueueView {
        let (waiting, running) = match self.open_tasks_of(queue) {
            Some(open_tasks) => (open_tasks.waiting().len(), open_tasks.running().len()),
            None => (0, 0),
        };

        QueueView {
            queue: queue.to_string(),
            is_job: queue.is_job(),
            strategy: self.strategy(queue),
            own: self.queue_strategies.contains_key(queue),
            waiting: saturating_u32(waiting),
            running: saturating_u32(running),
            agents: saturating_u32(agents.len()),
            stuck: self.stuck_reason(clock, queue, agents, limits),
        }
    }

    /// Returns the reason why the most urgent task of a queue gets no agent; `None` if it would get
    /// an agent, or if no task waits.
    fn stuck_reason(
        &self,
        clock: u64,
        queue: &Queue,
        agents: &[TaskCandidate],
        limits: LoadLimits,
    ) -> Option<Stuck> {
        let first_id = self.open_tasks_of(queue)?.waiting().next()?;
        let first_task = self.get(first_id)?;

        // The real pool is on the node that dispatches this queue, which may not be us. So we build
        // a temporary pool in the same way as `Dispatcher::refresh_pool`, and try a selection.
        let limits = limits.for_queue(queue);
        let mut pool = Pool::new(self.strategy(queue), limits);
        let other_class_jobs = self.jobs_of_other_classes(queue);
        for candidate in agents {
            let mut worker = worker(self, clock, candidate);
            if let Some(&other_jobs) = other_class_jobs.get(&candidate.agent) {
                worker = worker.with_extra_room(other_jobs).within_cpu_limit(limits);
            }
            pool.set(&candidate.agent, worker);
        }

        // Any seed will do: we only want to know whether an agent is found, not which one.
        let mut random = RandomSource::new(0);
        let selection = select_agent(&mut pool, &mut random, first_task);
        selection.err().map(Stuck::from)
    }

    /// Returns the loads of all candidates and of all agents that had a task, ordered by name.
    fn loads(
        &self,
        clock: u64,
        candidates: &BTreeMap<Queue, Vec<TaskCandidate>>,
        limits: LoadLimits,
    ) -> Vec<AgentLoadView> {
        // An agent that serves several queues is shown with the limits of the last of them.
        let mut loads: BTreeMap<&Name, AgentLoadView> = BTreeMap::new();
        for (queue, agents) in candidates {
            for candidate in agents {
                let worker = worker(self, clock, candidate);
                let load = AgentLoadView {
                    node: Some(candidate.node),
                    overloaded: !limits.for_queue(queue).admit(&worker),
                    ask_thousandths: worker.task_price().map(|price| price.thousandths()),
                    ..self.recorded_load(clock, &candidate.agent)
                };
                loads.insert(&candidate.agent, load);
            }
        }

        for agent in self.records.keys() {
            loads.entry(agent).or_insert_with(|| self.recorded_load(clock, agent));
        }

        loads.into_values().collect()
    }

    /// Returns an agent's statistics from the log. The fields that depend on its node stay empty.
    fn recorded_load(&self, clock: u64, agent: &Name) -> AgentLoadView {
        let record = self.record(agent);
        AgentLoadView {
            agent: agent.clone(),
            node: None,
            in_flight: record.in_flight,
            latency_us: record.latency.map(|latency| latency.value(clock)),
            assigned: record.assigned,
            done: record.done,
            failed: record.failed,
            overloaded: false,
            pace_us: record.interval_us(clock),
            ask_thousandths: None,
        }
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
