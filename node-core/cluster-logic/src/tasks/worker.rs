//! Agent as a candidate for a task.
//!
//! In each round, the dispatcher describes every capable agent as an [`AgentWorker`], from the
//! statistics in the log and the report of the agent's node. [`LoadLimits`] decides whether the
//! agent may take another task at all, and a strategy compares the agents that may.

use covey_types::{
    credits::{Ask, Cost},
    ids::NodeId,
    node_summary::MachineLoad,
};
use serde::{Deserialize, Serialize};

use super::Queue;
use crate::settings::Values;

/// Load, speed and price of an agent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AgentWorker {
    /// Number of tasks that the agent is working on, over all queues.
    pub in_flight: u32,
    /// Latency per task in microseconds; `None` before the first completed task.
    pub latency_us: Option<u64>,
    /// Mean busy time per task in microseconds; `None` until an attempt has ended.
    pub pace_us: Option<u64>,
    /// Number of capabilities that the agent has beyond those that the queue requires.
    pub extra_capabilities: u32,
    /// Load of the node; `None` if unknown.
    pub node_load: Option<NodeLoad>,
    /// Bid of the node; `None` if the node accepts no work by auction.
    pub bid: Option<Bid>,
    /// Number of tasks that the agent can have in flight: its concurrency plus a short backlog.
    /// `None` if unlimited.
    pub room: Option<u32>,
}

/// Price that a node charges for its agents' work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bid {
    pub node: NodeId,
    /// Price per second.
    pub ask: Ask,
}

/// Load of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeLoad {
    /// CPU usage in percent of all CPUs.
    pub cpu_percent: u32,
    /// Memory usage in percent.
    pub memory_percent: u32,
}

impl AgentWorker {
    /// Raises `room` by the number of jobs that the node runs in other job classes. Each class has
    /// its own slots, but `in_flight` counts the jobs of all classes, so we make up for that here.
    pub(super) fn with_extra_room(self, other_class_jobs: u32) -> Self {
        Self { room: self.room.map(|room| room.saturating_add(other_class_jobs)), ..self }
    }

    /// Caps the node's CPU usage at the limit. A strategy still sees the node as busy, but the CPU
    /// limit no longer rules it out.
    pub(super) fn within_cpu_limit(mut self, limits: LoadLimits) -> Self {
        if let Some(load) = &mut self.node_load {
            load.cpu_percent = load.cpu_percent.min(limits.cpu_percent);
        }
        self
    }

    /// Returns the price of one more task; `None` without a bid, or before the first measurement.
    ///
    /// The price covers the time until that task would be done, including the wait for the tasks
    /// in flight. A busy agent is therefore more expensive than an idle one.
    #[must_use]
    pub fn task_price(&self) -> Option<Cost> {
        let bid = self.bid?;
        let pace_us = self.pace_us?;

        let until_completion_us = pace_us.saturating_mul(u64::from(self.in_flight) + 1);
        Some(bid.ask.cost_of(until_completion_us))
    }
}

impl NodeLoad {
    /// Converts a machine's load to percentages of its total CPUs and memory.
    #[must_use]
    pub fn from_machine_load(load: MachineLoad, cpus: u16, memory_mib: u32) -> Self {
        let used_percent = u64::from(load.used_mib) * 100 / u64::from(memory_mib.max(1));
        Self {
            cpu_percent: (load.cpu_percent / u32::from(cpus.max(1))).min(100),
            memory_percent: u32::try_from(used_percent.min(100)).unwrap_or(100),
        }
    }
}

/// Limits beyond which an agent gets no task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LoadLimits {
    /// Maximum number of tasks in flight at one agent.
    pub in_flight: u32,
    /// Maximum CPU usage of the node, in percent.
    pub cpu_percent: u32,
    /// Maximum memory usage of the node, in percent.
    pub memory_percent: u32,
}

impl LoadLimits {
    /// Returns the limits for a queue. A queue of jobs has no limit of tasks in flight, because the
    /// number of CPUs limits the jobs of a node.
    #[must_use]
    pub fn for_queue(self, queue: &Queue) -> Self {
        let in_flight = if queue.is_job() { u32::MAX } else { self.in_flight };
        Self { in_flight, ..self }
    }

    /// Returns `true` if the agent may take another task.
    #[must_use]
    pub fn admit(&self, worker: &AgentWorker) -> bool {
        let max_in_flight = worker.room.unwrap_or(u32::MAX).min(self.in_flight);
        worker.in_flight < max_in_flight && self.has_spare_capacity(worker)
    }

    /// Returns `true` if the node of the agent is not too busy for tasks.
    #[must_use]
    pub fn has_spare_capacity(&self, worker: &AgentWorker) -> bool {
        // A node whose load is unknown is not held back.
        let Some(load) = worker.node_load else { return true };
        load.cpu_percent <= self.cpu_percent && load.memory_percent <= self.memory_percent
    }
}

impl Default for LoadLimits {
    /// Returns the default settings.
    fn default() -> Self {
        Self::from(&Values::default())
    }
}

impl From<&Values> for LoadLimits {
    fn from(values: &Values) -> Self {
        Self {
            in_flight: values.tasks_in_flight,
            cpu_percent: values.tasks_cpu_percent,
            memory_percent: values.tasks_memory_percent,
        }
    }
}
