//! Compares the load of computers in a time range, and names its causes.

use covey_core::monitor::Metric;
use covey_os::clock;
use covey_types::{NodeId, Wall};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode, MetricsWindow, SeriesView, query_nodes, series_in};
use crate::observe::monitor::{MetricQuery, MetricResponse, SeriesSubjects, Workload};

/// Metrics of the hardware of a computer.
const HARDWARE_METRICS: [Metric; 9] = [
    Metric::Cpu,
    Metric::GpuLoad,
    Metric::MemoryShare,
    Metric::GpuMemoryShare,
    Metric::DiskShare,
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
    /// Logical CPUs.
    pub cpus: u16,
    /// `true` if the member replied.
    pub answered: bool,
    /// Series of CPU, GPU, memory, disk, network and temperature; only those with a measurement.
    pub series: Vec<SeriesView>,
    /// Agents and jobs with the highest CPU usage, the busiest first; `None` without a reply.
    pub workloads: Option<Vec<Workload>>,
}

pub(crate) async fn compare(control: &Control, request: GetLoad) -> ApiResult<LoadView> {
    let GetLoad { node, span_s, until } = request;
    let now = clock::wall();
    let window = MetricsWindow::ending(now, until.unwrap_or(now), span_s)?;
    let views = control.view_now().await?;
    let mut members: Vec<_> =
        views.nodes.iter().filter(|view| node.is_none_or(|node| node == view.id)).collect();
    if let Some(node) = node.filter(|_| members.is_empty()) {
        return Err(ErrorCode::bad_value("node", node.to_string()).into());
    }
    members.sort_by(|a, b| (&a.name, a.id).cmp(&(&b.name, b.id)));
    let nodes: Vec<NodeId> = members.iter().map(|view| view.id).collect();
    let series_query =
        MetricQuery::Series(SeriesSubjects::Node, window.to_query(HARDWARE_METRICS.to_vec()));
    let workload_query = MetricQuery::Workloads(window.to_query(Vec::new()));
    let (series, workloads) = tokio::try_join!(
        query_nodes(control, &nodes, &series_query),
        query_nodes(control, &nodes, &workload_query),
    )?;
    let responses = series.into_iter().zip(workloads);
    let computers =
        members.into_iter().zip(responses).map(|(view, ((_, series), (_, workloads)))| {
            ComputerLoad {
                node: view.id,
                name: view.name.clone(),
                cpus: view.cpus,
                answered: series.is_some(),
                series: series.map(measured_series).unwrap_or_default(),
                workloads: workloads.and_then(workloads_in),
            }
        });
    let computers = computers.collect();
    Ok(LoadView { from: window.start_time(), step_s: window.step, steps: window.count, computers })
}

fn measured_series(response: MetricResponse) -> Vec<SeriesView> {
    let series = series_in(response).into_iter().flat_map(|subject| subject.series);
    let measured = series.filter(|(_, points)| points.iter().any(Option::is_some));
    measured.map(|(metric, points)| SeriesView::new(metric, &points)).collect()
}

fn workloads_in(response: MetricResponse) -> Option<Vec<Workload>> {
    if let MetricResponse::Workloads(workloads) = response { Some(workloads) } else { None }
}
