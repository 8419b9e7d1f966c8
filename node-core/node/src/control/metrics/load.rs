//! Compares the load of computers in a time range, and names its causes.
//!
//! For each computer the reply has the series of its hardware, and its busiest *workloads*. A
//! workload is an agent, all jobs of one name, or a Compose project, container or program that
//! Covey did not start.

use std::collections::{BTreeMap, BTreeSet};

use covey_node_logic::metrics::{Metric, MetricRecord, MetricSource, narrow};
use covey_os::clock;
use covey_types::{NodeId, Wall};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, HistoryRequest, MemberHistory, SeriesSum, SeriesView, window};
use crate::observe::metrics::{MAX_WORKLOADS, MetricsWindow, SeriesSources, is_plain_name};

/// Metrics from which the shares of workloads are computed.
const WORKLOAD_METRICS: [Metric; 3] = [Metric::AgentCpu, Metric::AgentMemory, Metric::Memory];
/// Metrics of the hardware of a computer.
const HARDWARE_METRICS: [Metric; 11] = [
    Metric::Cpu,
    Metric::GpuLoad,
    Metric::MemoryShare,
    Metric::GpuMemoryShare,
    Metric::DiskShare,
    Metric::DiskRead,
    Metric::DiskWrite,
    Metric::NetworkIn,
    Metric::NetworkOut,
    Metric::CpuTemperature,
    Metric::GpuTemperature,
];

/// Reads the load of computers in a time range, with their busiest agents and jobs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct GetLoad {
    /// Member to read; default: all members.
    pub node: Option<NodeId>,
    /// Length of the range in seconds: default 900, at most 31 days.
    pub span_s: Option<u32>,
    /// End of the range; default: now.
    pub until: Option<Wall>,
}

/// Load of computers in a time range, which is widened to whole steps.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct LoadView {
    /// Start of the first step.
    pub from: Wall,
    /// Length of a step in seconds.
    pub step_s: u32,
    pub steps: u32,
    /// Members, ordered by name.
    pub computers: Vec<ComputerLoad>,
}

/// Load of one member.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct ComputerLoad {
    pub node: NodeId,
    pub name: String,
    /// `true` if the member itself replied.
    pub answered: bool,
    /// If the values come from another member's copy of the history, the time at which it ends.
    pub copy_until: Option<Wall>,
    /// Series of CPU, GPU, memory, disk, network and temperature; only those with a measurement.
    pub series: Vec<SeriesView>,
    /// Disks that agents use, other than the one that holds Covey's data folder.
    pub disks: Vec<DiskLoad>,
    /// Workloads with the most CPU time or memory, ordered by CPU time.
    pub workloads: Vec<Workload>,
}

/// Space on a disk.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct DiskLoad {
    pub mount_point: String,
    /// Space in use, in percent.
    pub used: SeriesView,
}

/// Usage of a workload in a time range.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct Workload {
    pub kind: WorkloadKind,
    /// Name of the workload. Jobs without a name are listed under the name of their program.
    pub name: String,
    /// Percent of all CPUs, averaged over the time in which the node ran; `None` if not measured.
    pub cpu_percent: Option<f32>,
    /// Highest resident memory in bytes; `None` if not measured.
    pub memory_bytes: Option<f32>,
    /// Percent of all CPUs in each step.
    pub cpu: Vec<Option<f32>>,
    /// Mean memory in each step, in bytes.
    pub memory: Vec<Option<f32>>,
}

/// Kind of a workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum WorkloadKind {
    /// Agent.
    Agent,
    /// Jobs of one name.
    Job,
    /// Processes of one name that Covey did not start, while they were busy.
    Program,
    /// Compose project that Covey does not run.
    Stack,
    /// Container that belongs to no agent and no Compose project.
    Container,
    /// Sum of the workloads that are too small to be listed. Its name has their number.
    Rest,
}

pub(crate) async fn compare(control: &Control, request: GetLoad) -> ApiResult<LoadView> {
    let GetLoad { node, span_s, until } = request;
    let now = clock::wall();
    let window = window::ending(now, until.unwrap_or(now), span_s)?;

    let histories = load_request(window).read(control, node).await?;
    let computers = histories
        .into_iter()
        .map(|history| computer_load(window, history))
        .collect();
    Ok(LoadView { from: window.start_time(), step_s: window.step, steps: window.count, computers })
}

/// Returns the request for all metrics that a [`ComputerLoad`] is computed from.
pub(super) fn load_request(window: MetricsWindow) -> HistoryRequest {
    let metrics = HARDWARE_METRICS.into_iter().chain(WORKLOAD_METRICS).collect();
    HistoryRequest { sources: SeriesSources::Load, window, metrics, own: false }
}

fn computer_load(window: MetricsWindow, history: MemberHistory) -> ComputerLoad {
    let records = history.records();
    let hardware = SeriesSum::of(window, records, &MetricSource::Node);
    let series = HARDWARE_METRICS
        .into_iter()
        .map(|metric| hardware.view(metric))
        .filter(|series| series.summary.is_some())
        .collect();

    ComputerLoad {
        series,
        disks: disks(window, records),
        workloads: workloads(window, records),
        answered: history.is_from_member(),
        copy_until: history.copy_until,
        node: history.node,
        name: history.name,
    }
}

/// Returns the used space of each disk that appears in `records`.
fn disks(window: MetricsWindow, records: &[MetricRecord]) -> Vec<DiskLoad> {
    let sources: BTreeSet<_> = records.iter().flat_map(|record| record.sources.keys()).collect();

    let mut disks = Vec::new();
    for source in sources {
        if let MetricSource::Disk(mount_point) = source {
            let used = SeriesSum::of(window, records, source).view(Metric::DiskShare);
            disks.push(DiskLoad { mount_point: mount_point.clone(), used });
        }
    }

    disks
}

/// Returns the usage of each workload that appears in `records`, with the most CPU time first.
pub(super) fn workloads(window: MetricsWindow, records: &[MetricRecord]) -> Vec<Workload> {
    // The totals come from one record for the whole window, and the series from the single steps.
    let mut whole = MetricRecord::new(window.from);
    for record in records {
        whole.add(record);
    }
    let steps: BTreeMap<u64, &MetricRecord> =
        records.iter().map(|record| (record.at, record)).collect();

    let mut workloads = Vec::new();
    for source in whole.sources.keys() {
        let (kind, name) = match source {
            MetricSource::Agent(name) => (WorkloadKind::Agent, name.to_string()),
            MetricSource::Job(name) => (WorkloadKind::Job, name.to_string()),
            MetricSource::Program(name) => (WorkloadKind::Program, name.clone()),
            MetricSource::Stack(name) if is_plain_name(name) => (WorkloadKind::Stack, name.clone()),
            MetricSource::Container(name) if is_plain_name(name) => {
                (WorkloadKind::Container, name.clone())
            }
            MetricSource::Rest(count) => (WorkloadKind::Rest, format!("{count} more")),
            MetricSource::Node
            | MetricSource::Disk(_)
            | MetricSource::Stack(_)
            | MetricSource::Container(_) => continue,
        };

        // Only a lying member sends more, or names that are not plain.
        if workloads.len() == MAX_WORKLOADS {
            break;
        }

        workloads.push(Workload {
            kind,
            name,
            cpu_percent: cpu_share(&whole, source),
            memory_bytes: whole.point(source, Metric::AgentMemory).map(|point| point.max),
            cpu: window.steps().map(|at| cpu_share(steps.get(&at)?, source)).collect(),
            memory: window
                .steps()
                .map(|at| mean_memory(steps.get(&at)?, source))
                .collect(),
        });
    }

    // Workloads without a CPU measurement come last.
    workloads.sort_by(|left, right| {
        let left_cpu = left.cpu_percent.unwrap_or(-1.0);
        let right_cpu = right.cpu_percent.unwrap_or(-1.0);
        right_cpu.total_cmp(&left_cpu)
    });
    workloads
}

/// Returns how much of the computer's total CPU capacity `source` used in `record`, in percent.
/// Only the seconds in which the node took measurements count towards the capacity.
fn cpu_share(record: &MetricRecord, source: &MetricSource) -> Option<f32> {
    let seconds = record.point(&MetricSource::Node, Metric::Cpu)?.seconds;
    let capacity = f64::from(seconds.max(1)) * f64::from(record.cpus.max(1));

    let used = record.point(source, Metric::AgentCpu)?.sum;
    Some(narrow(used / capacity))
}

/// Returns the memory of `source` in bytes, averaged over the seconds of `record` in which the node
/// took measurements.
fn mean_memory(record: &MetricRecord, source: &MetricSource) -> Option<f32> {
    let seconds = record.point(&MetricSource::Node, Metric::Memory)?.seconds;
    let used = record.point(source, Metric::AgentMemory)?.sum;
    Some(narrow(used / f64::from(seconds.max(1))))
}
