//! Agent as a candidate for a task.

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
    pub in_flight: u32,
    /// Latency per task in microseconds; `None` before the first completed task.
    pub latency_us: Option<u64>,
    /// Mean time between two ends of tasks under load, in microseconds; `None` before the first
    /// end.
    pub pace_us: Option<u64>,
    /// Number of capabilities beyond those of the queue.
    pub extra: u32,
    /// Load of the node; `None` if unknown.
    pub node_load: Option<NodeLoad>,
    /// Bid of the node; `None` if the node accepts no work by auction.
    pub bid: Option<Bid>,
    /// Number of tasks that the agent starts at once or soon; `None`: any number.
    pub room: Option<u32>,
}

/// Price of a node for the work of its agents.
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
    /// Returns the agent with room beside `others`: tasks in flight that take no place.
    pub(super) fn beside(self, others: Option<&u32>) -> Self {
        let others = others.copied().unwrap_or(0);
        Self { room: self.room.map(|room| room.saturating_add(others)), ..self }
    }

    /// Returns the price of one more task: the ask for the time until its completion, after the
    /// tasks in flight. `None` without a bid, or before the first measurement.
    #[must_use]
    pub fn task_price(&self) -> Option<Cost> {
        let bid = self.bid?;
        let pace = self.pace_us?;
        Some(bid.ask.cost_of(pace.saturating_mul(u64::from(self.in_flight) + 1)))
    }
}

impl NodeLoad {
    /// Converts a load to percentages of a machine with these CPUs and this memory in MiB.
    #[must_use]
    pub fn of(load: MachineLoad, cpus: u16, memory_mib: u32) -> Self {
        let used = u64::from(load.used_mib) * 100 / u64::from(memory_mib.max(1));
        Self {
            cpu_percent: (load.cpu_percent / u32::from(cpus.max(1))).min(100),
            memory_percent: u32::try_from(used.min(100)).unwrap_or(100),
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
    /// Returns the limits for a queue: a node takes as many jobs as it has CPUs.
    #[must_use]
    pub fn of(self, queue: &Queue) -> Self {
        let in_flight = if queue.is_job() { u32::MAX } else { self.in_flight };
        Self { in_flight, ..self }
    }

    /// Returns `true` if the agent may take another task.
    #[must_use]
    pub fn admit(&self, worker: &AgentWorker) -> bool {
        let most = worker.room.unwrap_or(u32::MAX).min(self.in_flight);
        worker.in_flight < most && self.has_spare_capacity(worker)
    }

    /// Returns `true` if the node of the agent is not too busy for tasks.
    #[must_use]
    pub fn has_spare_capacity(&self, worker: &AgentWorker) -> bool {
        worker.node_load.is_none_or(|node_load| {
            node_load.cpu_percent <= self.cpu_percent
                && node_load.memory_percent <= self.memory_percent
        })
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
