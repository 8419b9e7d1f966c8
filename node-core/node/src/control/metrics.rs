//! Commands to read metrics of nodes and agents.

mod export;
mod history;
mod latest;
mod links;
mod load;
mod report;
mod series;
#[cfg(test)]
mod tests;
mod window;

use std::collections::BTreeSet;

use covey_node_logic::{
    metrics::{Metric, MetricSource, MetricUnit},
    node::NodeState,
};
use covey_os::clock;
use covey_types::{
    NodeId, Wall,
    alert::{MetricSubject, Subject},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

pub use export::*;
pub use latest::*;
pub use links::*;
pub use load::*;
pub use report::*;
pub use series::{SeriesPeak, SeriesSummary, SeriesView};

use self::{
    history::{HistoryRequest, MemberHistory},
    series::SeriesSum,
};
use super::{ApiResult, Control, ErrorCode, ListMetrics};
use crate::{
    observe::metrics::{SeriesSources, replica_number},
    rpc::PeerQuery,
};

/// Description of a metric.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct MetricRow {
    pub metric: Metric,
    pub subject_kind: MetricSubject,
    pub unit: MetricUnit,
    /// Description of one sentence.
    pub description: String,
}

/// Reads time series of a node or an agent. Series of an agent combine all nodes that ran the
/// agent, and those of a service are the sums over its replicas.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct GetMetrics {
    /// Node or agent.
    pub subject: Subject,
    /// Metrics to read; default: all metrics of the subject's kind, and those that the agent reports
    /// itself.
    pub metrics: Option<Vec<Metric>>,
    /// Time span in seconds, up to now: default 900, at most 31 days.
    pub span_s: Option<u32>,
    /// Length of a step in seconds: by default, a span has up to 180 steps. Spans above 20 minutes
    /// require whole minutes, and spans above two days whole quarters of an hour.
    pub step_s: Option<u32>,
}

/// Time series of the requested metrics.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct MetricsRead {
    /// Start of the first step, in milliseconds since the Unix epoch.
    pub from: Wall,
    /// Length of a step in seconds.
    pub step_s: u32,
    /// One series for each requested metric.
    pub series: Vec<SeriesView>,
    /// Members whose history is missing: they did not reply, and no member has a copy.
    pub silent: Vec<NodeId>,
}

/// Reads one metric of every node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct GetHeat {
    /// Metric of nodes.
    pub metric: Metric,
    /// See [`GetMetrics::span_s`].
    pub span_s: Option<u32>,
    /// See [`GetMetrics::step_s`].
    pub step_s: Option<u32>,
}

/// One metric of every member.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct HeatView {
    pub metric: Metric,
    /// Start of the first step, in milliseconds since the Unix epoch.
    pub from: Wall,
    /// Length of a step in seconds.
    pub step_s: u32,
    pub steps: u32,
    /// Members, ordered by name.
    pub rows: Vec<HeatRow>,
}

/// Values of a member.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct HeatRow {
    pub node: NodeId,
    pub name: String,
    /// `true` if the member itself replied; otherwise the values are from a copy.
    pub answered: bool,
    /// Mean of each step, `null` without a measurement.
    pub values: Vec<Option<f32>>,
}

pub(super) async fn list(control: &Control, _: ListMetrics) -> ApiResult<Vec<MetricRow>> {
    let now = now(control, GetMetricsNow::default()).await?;
    let values = now.iter().flat_map(|row| &row.values).map(|value| value.metric);
    let agent_defined_metrics: BTreeSet<Metric> =
        values.filter(|metric| matches!(metric, Metric::Own(_))).collect();
    let row = |metric: Metric| MetricRow {
        metric,
        subject_kind: metric.subject_kind(),
        unit: metric.unit(),
        description: metric.doc().to_owned(),
    };
    Ok(Metric::ALL.iter().copied().chain(agent_defined_metrics).map(row).collect())
}

/// Returns the requested metrics, or by default all metrics of that kind of subject. Fails for a
/// metric of another kind.
fn select_metrics(
    metrics: Option<Vec<Metric>>,
    subject_kind: MetricSubject,
) -> ApiResult<Vec<Metric>> {
    let all_metrics = || {
        Metric::ALL.iter().copied().filter(|metric| metric.subject_kind() == subject_kind).collect()
    };
    let metrics: Vec<Metric> = metrics.unwrap_or_else(all_metrics);
    if let Some(mismatch) = metrics.iter().find(|metric| metric.subject_kind() != subject_kind) {
        return Err(ErrorCode::bad_value("metrics", mismatch.name()).into());
    }
    Ok(metrics)
}

pub(super) async fn get(control: &Control, request: GetMetrics) -> ApiResult<MetricsRead> {
    let GetMetrics { subject, metrics, span_s, step_s } = request;
    let window = window::until_now(clock::wall(), span_s, step_s)?;
    let (kind, sources) = match &subject {
        Subject::Node(_) => (MetricSubject::Node, SeriesSources::Node),
        Subject::Agent(name) => (MetricSubject::Agent, SeriesSources::Agent(name.clone())),
        Subject::Schedule(_) | Subject::Cluster(_) => {
            return Err(ErrorCode::bad_value("subject", subject.kind()).into());
        }
    };
    let own = metrics.is_none();
    let request = HistoryRequest { sources, window, metrics: select_metrics(metrics, kind)?, own };
    let histories = request.read(control, subject.node()).await?;

    // An agent of its own may have a name like that of a replica.
    let views = control.view_now().await?;
    let others = views
        .agents
        .iter()
        .filter(|row| row.replica_of.is_none() && Some(&row.id) != subject.agent());
    let others: BTreeSet<_> = others.map(|row| MetricSource::Agent(row.id.clone())).collect();
    let records = histories.iter().flat_map(MemberHistory::records);
    let sum = SeriesSum::new(window, records, |source| match subject.agent() {
        Some(service) => replica_number(source, service).filter(|_| !others.contains(source)),
        None => Some(1),
    });

    let custom = sum.metrics().into_iter().filter(|metric| !request.metrics.contains(metric));
    let metrics = request.metrics.iter().copied().chain(custom);
    Ok(MetricsRead {
        from: window.start_time(),
        step_s: window.step,
        series: metrics.map(|metric| sum.view(metric)).collect(),
        silent: history::missing(&histories),
    })
}

pub(super) async fn heat(control: &Control, request: GetHeat) -> ApiResult<HeatView> {
    let GetHeat { metric, span_s, step_s } = request;
    if metric.subject_kind() != MetricSubject::Node {
        return Err(ErrorCode::bad_value("metric", metric.name()).into());
    }
    let window = window::until_now(clock::wall(), span_s, step_s)?;
    let request =
        HistoryRequest { sources: SeriesSources::Node, window, metrics: vec![metric], own: false };

    let row = |history: MemberHistory| HeatRow {
        values: SeriesSum::of(window, history.records(), &MetricSource::Node).view(metric).mean,
        answered: history.is_from_member(),
        node: history.node,
        name: history.name,
    };
    let rows = request.read(control, None).await?.into_iter().map(row).collect();
    let from = window.start_time();
    let step_s = window.step;
    let steps = window.count;
    Ok(HeatView { metric, from, step_s, steps, rows })
}

/// Returns the id and the name of every member that is up.
pub(super) async fn live_members(control: &Control) -> ApiResult<Vec<(NodeId, String)>> {
    let views = control.view_now().await?;
    let live_nodes = views.nodes.iter().filter(|node| {
        matches!(node.state, NodeState::Alive | NodeState::Suspect | NodeState::Resuming)
    });
    Ok(live_nodes.map(|node| (node.id, node.name.clone())).collect())
}

/// Queries all members that are up; `None` marks a member without a response.
pub(super) async fn query_present<Q: PeerQuery>(
    control: &Control,
    query: &Q,
) -> ApiResult<Vec<(NodeId, Option<Q::Response>)>> {
    let nodes: Vec<NodeId> =
        live_members(control).await?.into_iter().map(|(node, _)| node).collect();
    Ok(control.node.parts.rpc.query_all(&nodes, query).await)
}
