//! Task state of the cluster, derived from the Raft log.
//!
//! [`Tasks`] stores the tasks, and indexes them by queue and by deadline. A task is *open* while it
//! waits or runs. After its end it is *retained*, so that its result can be read, until it is
//! *evicted* to keep the state bounded (invariant W5 in `tasks`). This file maintains the indexes
//! and the sizes; the commands that change tasks are in `apply.rs`.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use covey_types::ids::{Name, NodeId};
use serde::{Deserialize, Serialize};

use super::{
    Queue, StrategyKind, Task, TaskBill, TaskPayload, TaskRecord, TaskState,
    task::{TaskEnd, Urgency},
};

/// Open tasks, the latest ended tasks, and the statistics of agents.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tasks {
    /// Id of the last accepted task.
    pub(super) last: u64,
    pub(super) tasks: BTreeMap<u64, Task>,
    /// Open tasks of each queue.
    pub(super) open_by_queue: BTreeMap<Queue, OpenTasks>,
    /// Deadlines of the open tasks, as Raft clock and task id.
    pub(super) expiries: BTreeSet<(u64, u64)>,
    /// Retained ended tasks of each queue.
    ended_by_queue: BTreeMap<Queue, EndedTasks>,
    /// Number of retained ended tasks.
    ended_count: usize,
    /// Total sizes in bytes, as `(open tasks, retained tasks)`.
    pub(super) bytes: (usize, usize),
    /// Statistics of each agent.
    pub(super) records: BTreeMap<Name, TaskRecord>,
    /// Default strategy.
    pub(super) strategy: StrategyKind,
    /// Strategies of the queues that have their own.
    pub(super) queue_strategies: BTreeMap<Queue, StrategyKind>,
    /// For each node, the highest id among the tasks that it accepted without a majority and has
    /// since merged into the log; see `overlay_tasks.rs`.
    pub(super) last_overlay_ids: BTreeMap<NodeId, u64>,
}

/// Retained ended tasks of a queue.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct EndedTasks {
    /// Task ids in the order in which the tasks ended.
    tasks: VecDeque<u64>,
    /// Number of tasks at the front of `tasks` that no longer have a result. The next search for a
    /// result to evict starts there.
    evicted_count: usize,
    /// Size of all tasks in bytes.
    bytes: usize,
}

/// Open tasks of a queue.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenTasks {
    /// Waiting tasks, the most urgent first.
    pub(super) waiting: BTreeSet<Urgency>,
    /// Tasks assigned to an agent.
    pub(super) running: BTreeSet<u64>,
}

impl OpenTasks {
    /// Iterates over the ids of waiting tasks, the most urgent first.
    pub fn waiting(&self) -> impl ExactSizeIterator<Item = u64> {
        self.waiting.iter().map(|(_priority, _deadline, id)| *id)
    }

    /// Iterates over the ids of tasks assigned to an agent.
    pub fn running(&self) -> impl ExactSizeIterator<Item = u64> {
        self.running.iter().copied()
    }

    /// Iterates over the ids of the waiting tasks, and then of the running tasks.
    pub(super) fn ids(&self) -> impl Iterator<Item = u64> {
        self.waiting().chain(self.running())
    }
}

impl Tasks {
    /// Maximum number of open tasks.
    pub const MAX_OPEN: usize = 20_000;
    /// Maximum size in bytes of all open tasks, which are part of each Raft snapshot.
    pub const MAX_BYTES: usize = 8 << 20;
    /// Maximum number of retained ended tasks of a queue. Beyond this number, the queue evicts its
    /// oldest task.
    pub const MAX_ENDED: usize = 10_000;
    /// Maximum size in bytes of the retained tasks of a queue. Beyond it, the queue evicts its
    /// oldest results.
    pub const MAX_RETAINED_BYTES: usize = 8 << 20;
    /// Number of queues that may reach [`Self::MAX_ENDED`] and [`Self::MAX_RETAINED_BYTES`] at
    /// once.
    ///
    /// This bounds the total of all queues, since retained tasks are part of each Raft snapshot.
    /// Beyond the total, the largest queue evicts its oldest entries. A queue that stays within an
    /// equal share of the total thus loses no result to other queues.
    pub const FULL_QUEUES: usize = 4;
    /// Maximum number of tasks in one submission.
    pub const MAX_SUBMISSION: usize = 1_000;
    /// Maximum size of a log entry in bytes. Sixteen such entries fit into one message between
    /// members.
    pub const MAX_ENTRY: usize = 64 << 10;
    /// Maximum size of the parameters, result or reason of a task, in bytes.
    pub const MAX_TEXT: usize = 32 << 10;
    /// Maximum number of agents with statistics.
    pub const MAX_AGENTS: usize = 10_000;
    /// Maximum number of queues with their own strategy.
    pub const MAX_QUEUE_STRATEGIES: usize = 1_000;
    /// Delay before the second attempt, in nanoseconds; doubles with each attempt.
    pub const BACK_OFF: u64 = 100_000_000;
    /// Delay after an attempt whose agent may still handle the task, in nanoseconds. The delay lets
    /// the other nodes detect the failure of a killed node.
    pub const LATE_BACK_OFF: u64 = 1_000_000_000;
    /// Maximum delay between two attempts, in nanoseconds.
    pub const MAX_BACK_OFF: u64 = 10_000_000_000;

    /// Returns a task that is open or retained.
    #[must_use]
    pub fn get(&self, id: u64) -> Option<&Task> {
        self.tasks.get(&id)
    }

    /// Returns a task unless it has ended.
    pub(super) fn open_task(&self, id: u64) -> Option<&Task> {
        self.get(id).filter(|task| !task.is_over())
    }

    /// Returns the id that the next task will get.
    #[must_use]
    pub fn next_id(&self) -> u64 {
        self.last + 1
    }

    /// Returns `true` if a task with this id was ever accepted, including evicted tasks.
    #[must_use]
    pub fn was_accepted(&self, id: u64) -> bool {
        (1..=self.last).contains(&id)
    }

    /// Iterates over all open and retained tasks by id.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (u64, &Task)> {
        self.tasks.iter().map(|(id, task)| (*id, task))
    }

    /// Iterates over the queues with open tasks.
    pub fn open_queues(&self) -> impl Iterator<Item = (&Queue, &OpenTasks)> {
        self.open_by_queue.iter()
    }

    /// Returns the open tasks of a queue.
    #[must_use]
    pub fn open_tasks_of(&self, queue: &Queue) -> Option<&OpenTasks> {
        self.open_by_queue.get(queue)
    }

    /// Returns the number of open tasks.
    #[must_use]
    pub fn open_count(&self) -> usize {
        self.tasks.len() - self.ended_count
    }

    /// Returns the size of all open tasks.
    pub(super) fn open_bytes(&self) -> usize {
        self.bytes.0
    }

    /// Returns the size of all retained ended tasks.
    fn ended_bytes(&self) -> usize {
        self.bytes.1
    }

    /// Iterates over the open tasks whose deadline has passed at `clock`.
    pub fn expired(&self, clock: u64) -> impl Iterator<Item = u64> {
        // Entries are `(deadline, id)`, so this bound covers every deadline up to `clock`.
        let first_unexpired = (clock.saturating_add(1), 0);
        self.expiries.range(..first_unexpired).map(|(_, id)| *id)
    }

    /// Iterates over `(deadline, task id)` for the open tasks that have a deadline, earliest first.
    pub fn expiries(&self) -> impl Iterator<Item = (u64, u64)> {
        self.expiries.iter().copied()
    }

    /// Returns the statistics of an agent.
    #[must_use]
    pub fn record(&self, agent: &Name) -> TaskRecord {
        self.records.get(agent).copied().unwrap_or_default()
    }

    /// Iterates over the statistics of all agents that had a task.
    pub fn records(&self) -> impl Iterator<Item = (&Name, &TaskRecord)> {
        self.records.iter()
    }

    /// Returns the strategy of the queues that have none of their own.
    #[must_use]
    pub fn default_strategy(&self) -> StrategyKind {
        self.strategy
    }

    /// Returns the selection strategy of a queue.
    #[must_use]
    pub fn strategy(&self, queue: &Queue) -> StrategyKind {
        // Measured latencies say nothing about jobs, whose duration depends on their command.
        let default = if queue.is_job() {
            StrategyKind::LeastLoaded
        } else {
            self.strategy
        };
        self.queue_strategies.get(queue).copied().unwrap_or(default)
    }

    /// Iterates over the queues with their own strategy.
    pub fn chosen(&self) -> impl Iterator<Item = (&Queue, StrategyKind)> {
        self.queue_strategies.iter().map(|(queue, kind)| (queue, *kind))
    }

    /// Stores a new open task, and adds it to its queue and to the deadlines.
    pub(super) fn insert_open(&mut self, id: u64, task: Task) {
        if let Some(expires) = task.expires {
            self.expiries.insert((expires, id));
        }

        let (open_bytes, _) = &mut self.bytes;
        *open_bytes += task.size();

        let state = task.state.clone();
        self.tasks.insert(id, task);
        self.add_to_queue(id, state);
    }

    /// Removes an open task from the waiting or running tasks of its queue.
    pub(super) fn remove_from_queue(&mut self, id: u64, clock: u64) {
        let Some(task) = self.tasks.get(&id) else { return };
        let queue = task.spec.queue.clone();

        if let TaskState::Running { agent, .. } = &task.state
            && let Some(record) = self.records.get_mut(agent)
        {
            record.record_end(clock);
        }

        if let Some(queue_tasks) = self.open_by_queue.get_mut(&queue) {
            queue_tasks.waiting.remove(&task.urgency(id));
            queue_tasks.running.remove(&id);
            if queue_tasks.waiting.is_empty() && queue_tasks.running.is_empty() {
                self.open_by_queue.remove(&queue);
            }
        }
    }

    /// Sets the state of an open task, and adds the task to its queue.
    pub(super) fn add_to_queue(&mut self, id: u64, state: TaskState) {
        let Some(task) = self.tasks.get_mut(&id) else { return };
        debug_assert!(!task.is_over(), "W2: task {id} is queued after its end");

        // The size of a task includes its state, which may contain the reason of a failure.
        let (open_bytes, _) = &mut self.bytes;
        *open_bytes = open_bytes.saturating_sub(task.size());
        task.state = state;
        *open_bytes += task.size();

        let queue_tasks = self.open_by_queue.entry(task.spec.queue.clone()).or_default();
        if matches!(task.state, TaskState::Running { .. }) {
            queue_tasks.running.insert(id);
        } else {
            queue_tasks.waiting.insert(task.urgency(id));
        }
    }

    /// Ends an open task. If it is a paid task that was not completed, its credits are refunded.
    /// For a completed task, the caller takes care of the payment.
    pub(super) fn end(
        &mut self,
        id: u64,
        ending: TaskEnd,
        agent: Option<Name>,
        at: u64,
        bills: &mut Vec<TaskBill>,
    ) {
        self.remove_from_queue(id, at);
        let Some(task) = self.tasks.get_mut(&id) else { return };
        debug_assert!(!task.is_over(), "W2: task {id} ends twice");

        if matches!(ending, TaskEnd::Done { .. }) {
            // The program has finished, so a schedule's next run need not wait for a lease to
            // expire.
            task.held_until = 0;
        } else {
            task.prices.clear();
            if task.spec.pay.is_some() {
                bills.push(TaskBill::Return { task: id });
            }
        }

        let (open_bytes, ended_bytes) = &mut self.bytes;
        *open_bytes = open_bytes.saturating_sub(task.size());
        if let Some(expires) = task.expires {
            self.expiries.remove(&(expires, id));
        }

        task.state = TaskState::Ended { ending, agent, at };

        // Drop the data that only further attempts would need. A job keeps its specification,
        // because job lists show it.
        if let TaskPayload::Call { params, .. } = &mut task.spec.payload {
            params.clear();
        }
        task.unable.clear();

        // From now on, the task counts towards the history of its queue.
        let queue = task.spec.queue.clone();
        let bytes = task.size();
        *ended_bytes += bytes;
        let history = self.ended_by_queue.entry(queue.clone()).or_default();
        history.tasks.push_back(id);
        history.bytes += bytes;
        self.ended_count += 1;

        self.evict(&queue);
        debug_assert!(self.ended_count <= self.tasks.len(), "W5: ended tasks are miscounted");
    }

    /// Evicts old results and tasks after the history of `queue` has grown. First `queue` shrinks
    /// to its own bounds, then the largest queues shrink until the total fits. See
    /// [`Self::FULL_QUEUES`].
    fn evict(&mut self, queue: &Queue) {
        while let Some(history) = self.ended_by_queue.get(queue)
            && history.bytes > Self::MAX_RETAINED_BYTES
        {
            self.evict_result_or_task(queue);
        }
        while let Some(history) = self.ended_by_queue.get(queue)
            && history.tasks.len() > Self::MAX_ENDED
        {
            self.evict_oldest_task(queue);
        }

        while self.ended_bytes() > Self::FULL_QUEUES * Self::MAX_RETAINED_BYTES {
            let Some(largest) = self.largest_queue(|history| history.bytes) else {
                return;
            };
            self.evict_result_or_task(&largest);
        }
        while self.ended_count > Self::FULL_QUEUES * Self::MAX_ENDED {
            let Some(largest) = self.largest_queue(|history| history.tasks.len()) else {
                return;
            };
            self.evict_oldest_task(&largest);
        }
    }

    /// Returns the queue with the largest retained history.
    fn largest_queue(&self, size: impl Fn(&EndedTasks) -> usize) -> Option<Queue> {
        let (queue, _) = self.ended_by_queue.iter().max_by_key(|(_, history)| size(history))?;
        Some(queue.clone())
    }

    /// Evicts the oldest result of a queue, or the oldest task if no result is left.
    fn evict_result_or_task(&mut self, queue: &Queue) {
        if !self.evict_oldest_result(queue) {
            self.evict_oldest_task(queue);
        }
    }

    /// Evicts the oldest result of a queue; returns `false` if no result is left.
    fn evict_oldest_result(&mut self, queue: &Queue) -> bool {
        let Some(history) = self.ended_by_queue.get_mut(queue) else {
            return false;
        };

        // Only completed tasks have a result, so the loop passes over all other tasks.
        while let Some(id) = history.tasks.get(history.evicted_count) {
            history.evicted_count += 1;

            if let Some(task) = self.tasks.get_mut(id)
                && let TaskState::Ended { ending: TaskEnd::Done { value }, .. } = &mut task.state
                && let Some(result) = value.take()
            {
                let (_, ended_bytes) = &mut self.bytes;
                *ended_bytes = ended_bytes.saturating_sub(result.size());
                history.bytes = history.bytes.saturating_sub(result.size());
                return true;
            }
        }

        false
    }

    /// Evicts the oldest task of a queue.
    fn evict_oldest_task(&mut self, queue: &Queue) {
        let Some(history) = self.ended_by_queue.get_mut(queue) else {
            return;
        };

        // `evicted_count` is a position in the history, which is about to lose its first task.
        history.evicted_count = history.evicted_count.saturating_sub(1);
        if let Some(id) = history.tasks.pop_front()
            && let Some(task) = self.tasks.remove(&id)
        {
            let (_, ended_bytes) = &mut self.bytes;
            *ended_bytes = ended_bytes.saturating_sub(task.size());
            history.bytes = history.bytes.saturating_sub(task.size());
            self.ended_count -= 1;
        }

        if history.tasks.is_empty() {
            self.ended_by_queue.remove(queue);
        }
    }

    /// Returns the statistics of an agent, and creates them if needed. If the table is full, the
    /// agent that has been idle for the longest time is evicted to make room.
    pub(super) fn record_mut(&mut self, agent: &Name) -> &mut TaskRecord {
        let needs_room =
            self.records.len() >= Self::MAX_AGENTS && !self.records.contains_key(agent);
        if needs_room && let Some(idle_agent) = self.longest_idle_agent() {
            self.records.remove(&idle_agent);
        }

        self.records.entry(agent.clone()).or_default()
    }

    /// Returns the agent that has been without a task for the longest time.
    fn longest_idle_agent(&self) -> Option<Name> {
        self.records
            .iter()
            .filter(|(_, record)| record.in_flight == 0)
            .min_by_key(|(_, record)| record.last)
            .map(|(name, _)| name.clone())
    }
}
