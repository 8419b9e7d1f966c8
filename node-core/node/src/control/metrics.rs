//! Commands to read metrics of nodes and agents.
//!
//! Each node stores what it has measured itself, so a command asks the members for their histories
//! and combines the responses. The requested time range is called a *window*, and is divided into
//! *steps* of equal length. A series has one value for each step.

mod containers;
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

pub use containers::*;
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

/// Reads time series of a node or an agent. An agent's series combine the measurements of all nodes
/// that ran it. If the agent has replicas, their values are added up.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct GetMetrics {
    /// Node or agent.
    pub subject: Subject,
    /// Metrics to read; default: all metrics of the subject's kind, and those that the agent
    /// reports itself.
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

/// Reads one metric of every node, for a heat map.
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
    /// `true` if the member itself replied; otherwise any values come from another member's copy.
    pub answered: bool,
    /// Mean of each step, `null` without a measurement.
    pub values: Vec<Option<f32>>,
}

pub(super) async fn list(control: &Control, _: ListMetrics) -> ApiResult<Vec<MetricRow>> {
    // Agents can define metrics of their own. No list of those exists, so we collect them from the
    // values that were reported last.
    let latest = read_latest(control, GetMetricsNow::default()).await?;
    let agent_defined_metrics: BTreeSet<Metric> = latest
        .iter()
        .flat_map(|row| &row.values)
        .map(|value| value.metric)
        .filter(|metric| matches!(metric, Metric::Own(_)))
        .collect();

    let mut rows = Vec::new();
    for metric in Metric::ALL.iter().copied().chain(agent_defined_metrics) {
        rows.push(MetricRow {
            metric,
            subject_kind: metric.subject_kind(),
            unit: metric.unit(),
            description: metric.doc().to_owned(),
        });
    }
    Ok(rows)
}

/// Returns the requested metrics, or by default all metrics of that kind of subject. Fails for a
/// metric of another kind.
fn select_metrics(
    metrics: Option<Vec<Metric>>,
    subject_kind: MetricSubject,
) -> ApiResult<Vec<Metric>> {
    let Some(metrics) = metrics else {
        let all_metrics = Metric::ALL
            .iter()
            .copied()
            .filter(|metric| metric.subject_kind() == subject_kind)
            .collect();
        return Ok(all_metrics);
    };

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

    // Unless the client has chosen metrics, include the agent's own, self-reported ones.
    let own = metrics.is_none();
    let request = HistoryRequest { sources, window, metrics: select_metrics(metrics, kind)?, own };
    let histories = request.read(control, subject.node()).await?;

    // Replicas are recognized by their names: `web.2` is replica 2 of `web`. But a separate agent
    // may happen to be called `web.2` too, and its values must not be added to those of `web`.
    let views = control.view_now().await?;
    let unrelated_agents: BTreeSet<_> = views
        .agents
        .iter()
        .filter(|row| row.replica_of.is_none() && Some(&row.id) != subject.agent())
        .map(|row| MetricSource::Agent(row.id.clone()))
        .collect();

    let records = histories.iter().flat_map(MemberHistory::records);
    let sum = SeriesSum::new(window, records, |source| {
        replica_in_sum(source, &subject, &unrelated_agents)
    });

    // The selected metrics come first, followed by any that the agent reports itself.
    let mut series: Vec<_> = request.metrics.iter().map(|metric| sum.view(*metric)).collect();
    for metric in sum.metrics() {
        if !request.metrics.contains(&metric) {
            series.push(sum.view(metric));
        }
    }

    Ok(MetricsRead {
        from: window.start_time(),
        step_s: window.step,
        series,
        silent: history::missing(&histories),
    })
}

/// Returns which replica of `subject` the measurements of `source` count for, or `None` to leave
/// them out of the sum.
fn replica_in_sum(
    source: &MetricSource,
    subject: &Subject,
    unrelated_agents: &BTreeSet<MetricSource>,
) -> Option<u32> {
    let Some(agent) = subject.agent() else {
        // The subject is a node, which counts as its own first and only replica.
        return Some(1);
    };
    if unrelated_agents.contains(source) {
        return None;
    }

    replica_number(source, agent)
}

pub(super) async fn heat(control: &Control, request: GetHeat) -> ApiResult<HeatView> {
    let GetHeat { metric, span_s, step_s } = request;
    if metric.subject_kind() != MetricSubject::Node {
        return Err(ErrorCode::bad_value("metric", metric.name()).into());
    }

    let window = window::until_now(clock::wall(), span_s, step_s)?;
    let request =
        HistoryRequest { sources: SeriesSources::Node, window, metrics: vec![metric], own: false };

    let only_member = None;
    let mut rows = Vec::new();
    for history in request.read(control, only_member).await? {
        let series = SeriesSum::of(window, history.records(), &MetricSource::Node).view(metric);
        rows.push(HeatRow {
            values: series.mean,
            answered: history.is_from_member(),
            node: history.node,
            name: history.name,
        });
    }

    Ok(HeatView {
        metric,
        from: window.start_time(),
        step_s: window.step,
        steps: window.count,
        rows,
    })
}

/// Returns the members that are up.
pub(super) async fn live_members(control: &Control) -> ApiResult<Vec<NodeId>> {
    let views = control.view_now().await?;
    let members = views
        .nodes
        .iter()
        .filter(|node| {
            matches!(node.state, NodeState::Alive | NodeState::Suspect | NodeState::Resuming)
        })
        .map(|node| node.id)
        .collect();
    Ok(members)
}

/// Queries all members that are up; `None` marks a member without a response.
pub(super) async fn query_live_members<Q: PeerQuery>(
    control: &Control,
    query: &Q,
) -> ApiResult<Vec<(NodeId, Option<Q::Response>)>> {
    let nodes = live_members(control).await?;
    Ok(control.node.parts.rpc.query_all(&nodes, query).await)
}
