//! Metrics of the agents on this node.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use covey_core::monitor::Histogram;
use covey_types::{Epoch, Name, agent::ExitReason};
use parking_lot::Mutex;

use super::{Host, instance::Instance};

/// Metrics of one instance; `None` for values that cannot be measured.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgentMeasure {
    pub name: Name,
    pub epoch: Epoch,
    /// Messages in the mailbox or in progress, and their limit.
    pub mailbox: (u32, u32),
    /// Calls to the instance, failures included.
    pub calls: u64,
    /// Failed calls: answered with an error, timed out, or unanswered.
    pub failed: u64,
    /// Unexpected exits of the agent on this node since the node started.
    pub ended: u64,
    /// Processor time of its processes, in milliseconds.
    pub cpu_ms: Option<u64>,
    /// Resident memory of its processes, in KiB.
    pub memory_kib: Option<u64>,
    /// Latencies of answers since the last measurement; `None` if not requested or without answers.
    pub latency: Option<Histogram>,
}

/// Counts unexpected exits per agent.
#[derive(Debug, Default)]
pub(super) struct ExitCounts(Mutex<BTreeMap<Name, (u64, Instant)>>);

impl ExitCounts {
    /// Retention of the count after the last exit: the next instance may run elsewhere and come
    /// back.
    const MEMORY: Duration = Duration::from_mins(10);

    pub(super) fn note(&self, name: &Name, reason: &ExitReason) {
        if matches!(reason, ExitReason::Stopped | ExitReason::StopTimeout { .. }) {
            return;
        }
        let mut ends = self.0.lock();
        ends.retain(|_, (_, last)| last.elapsed() < Self::MEMORY);
        let (count, last) = ends.entry(name.clone()).or_insert((0, Instant::now()));
        (*count, *last) = (*count + 1, Instant::now());
    }

    fn of(&self, name: &Name) -> u64 {
        let ends = self.0.lock();
        ends.get(name).map_or(0, |(count, _)| *count)
    }
}

impl Host {
    /// Measures every agent on this node. With `latency`, takes the latencies since the last such
    /// call.
    #[must_use]
    pub fn measure(&self, latency: bool) -> Vec<AgentMeasure> {
        let of = |instance: &Instance| {
            let (calls, failed) = instance.meter.counts();
            AgentMeasure {
                name: instance.name.clone(),
                epoch: instance.epoch,
                mailbox: (instance.pending_messages(), instance.limits.mailbox),
                calls,
                failed,
                ended: self.0.exits.of(&instance.name),
                cpu_ms: instance.meter.cpu_ms(),
                memory_kib: instance.meter.memory_kib(),
                latency: latency.then(|| instance.meter.take_latency()).flatten(),
            }
        };
        self.0.table.all().iter().map(|instance| of(instance)).collect()
    }
}
