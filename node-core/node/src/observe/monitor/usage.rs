//! Ranking of the agents and jobs of a node by their usage in a time range.

use std::collections::BTreeMap;

use covey_core::monitor::{Metric, SubjectMinute};
use covey_types::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Usage of an agent, or of all jobs of one name, in a time range.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct Workload {
    pub kind: WorkloadKind,
    /// Name of the agent or the jobs. Jobs without a name have that of their program.
    pub name: Name,
    /// CPU usage in percent of one CPU, averaged over the time in which the node ran; `None` if not
    /// measured.
    pub cpu_percent: Option<f32>,
    /// Highest resident memory in bytes; `None` if not measured.
    pub memory_bytes: Option<f32>,
}

/// Kind of a workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum WorkloadKind {
    /// Agent.
    Agent,
    /// Jobs of one name.
    Job,
}

/// Sums over the summaries of a time range.
#[derive(Debug, Default)]
pub(super) struct UsageTotals {
    /// Seconds in which the node was measured.
    node_seconds: f64,
    workloads: BTreeMap<(WorkloadKind, Name), WorkloadTotal>,
}

#[derive(Debug, Default)]
struct WorkloadTotal {
    /// Sum of the CPU usage of each second, in percent of one CPU.
    cpu: Option<f64>,
    peak_memory: Option<f32>,
}

impl UsageTotals {
    /// Maximum length of a ranking.
    const MAX_WORKLOADS: usize = 10;

    /// Adds summaries of the node, and of its workloads of one kind.
    pub(super) fn add(&mut self, kind: WorkloadKind, summaries: &[SubjectMinute]) {
        for summary in summaries {
            let seconds = f64::from(summary.seconds);
            let Some(name) = summary.subject.agent() else {
                self.node_seconds += seconds;
                continue;
            };
            let cpu = summary.point(Metric::AgentCpu);
            let memory = summary.point(Metric::AgentMemory);
            if cpu.is_none() && memory.is_none() {
                continue;
            }
            let total = self.workloads.entry((kind, name.clone())).or_default();
            if let Some(cpu) = cpu {
                *total.cpu.get_or_insert_default() += f64::from(cpu.mean) * seconds;
            }
            if let Some(memory) = memory {
                total.peak_memory = Some(memory.max.max(total.peak_memory.unwrap_or(0.0)));
            }
        }
    }

    /// Returns the busiest workloads, ordered by CPU usage and then by memory.
    #[expect(
        clippy::cast_possible_truncation,
        reason = "a percentage needs no more than seven digits"
    )]
    pub(super) fn ranking(self) -> Vec<Workload> {
        let seconds = self.node_seconds.max(1.0);
        let workloads = self.workloads.into_iter().map(|((kind, name), total)| Workload {
            kind,
            name,
            cpu_percent: total.cpu.map(|cpu| (cpu / seconds) as f32),
            memory_bytes: total.peak_memory,
        });
        let mut ranking: Vec<Workload> = workloads.collect();
        let descending =
            |a: Option<f32>, b: Option<f32>| b.unwrap_or(-1.0).total_cmp(&a.unwrap_or(-1.0));
        ranking.sort_by(|a, b| {
            descending(a.cpu_percent, b.cpu_percent)
                .then(descending(a.memory_bytes, b.memory_bytes))
        });
        ranking.truncate(Self::MAX_WORKLOADS);
        ranking
    }
}
