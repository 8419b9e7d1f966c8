//! Commands to read metrics of nodes and agents.

mod export;
mod latest;
mod links;
mod load;
mod report;

use std::collections::BTreeSet;

use covey_core::{
    monitor::{Metric, MetricKind, MetricUnit, Point, SeriesQuery, SubjectSeries},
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

use super::{ApiResult, Control, ErrorCode, ListMetrics};
use crate::{
    observe::monitor::{
        MetricQuery, MetricResponse, QUARTER_MINUTES, RETAINED_DAYS, RETAINED_HOURS, SeriesSubjects,
    },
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
    /// Length of a step in seconds: by default, a span has about 180 steps. Spans above 900 seconds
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
    /// Nodes that did not reply.
    pub silent: Vec<NodeId>,
}

/// Time series with one value for each step; `null` marks steps without a measurement.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct SeriesView {
    pub metric: Metric,
    /// Minimum of each step.
    pub min: Vec<Option<f32>>,
    /// Mean of each step.
    pub mean: Vec<Option<f32>>,
    /// Maximum of each step.
    pub max: Vec<Option<f32>>,
}

impl SeriesView {
    fn new(metric: Metric, points: &[Option<Point>]) -> Self {
        Self {
            metric,
            min: map_points(points, |point| point.min),
            mean: map_points(points, |point| point.mean),
            max: map_points(points, |point| point.max),
        }
    }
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
    /// `true` if the member replied.
    pub answered: bool,
    /// Mean of each step, `null` without a measurement; empty if the member did not reply.
    pub values: Vec<Option<f32>>,
}

/// Time range of a query, divided into equal steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct MetricsWindow {
    /// Start, in seconds since the Unix epoch.
    from: u64,
    /// Length of a step in seconds.
    step: u32,
    /// Number of steps.
    count: u32,
}

impl MetricsWindow {
    /// Maximum span in seconds, which equals the retention of metrics.
    const MAX_SPAN_S: u32 = RETAINED_DAYS * 86_400;
    const DEFAULT_SPAN_S: u32 = 900;
    /// Default number of steps, chosen for charts.
    const DEFAULT_STEPS: u32 = 180;
    const MINUTE_S: u32 = 60;
    /// Shortest step of a chart in seconds. Single seconds may lack a sample.
    const MIN_CHART_STEP_S: u32 = 5;

    /// Returns a window that ends now.
    fn new(now: Wall, span: Option<u32>, step: Option<u32>) -> ApiResult<Self> {
        let span = Self::checked_span(span)?;
        let resolution = Self::resolution(span.into());
        let step = step.unwrap_or(span.div_ceil(Self::DEFAULT_STEPS).next_multiple_of(resolution));
        if step == 0 || step > span || !step.is_multiple_of(resolution) {
            return Err(ErrorCode::bad_value("step_s", step.to_string()).into());
        }
        let count = span / step;
        // Long steps include the step in progress, so that the latest hours are not missing.
        let now_s = now.0 / 1_000;
        let end =
            if resolution == 1 { now_s / u64::from(step) } else { now_s.div_ceil(step.into()) };
        Ok(Self { from: end.saturating_sub(count.into()) * u64::from(step), step, count })
    }

    /// Returns a window for a chart that covers the `span` seconds before `until`.
    fn ending(now: Wall, until: Wall, span: Option<u32>) -> ApiResult<Self> {
        let span = Self::checked_span(span)?;
        let until = until.min(now).0 / 1_000;
        let from = until.saturating_sub(span.into());
        let resolution = Self::resolution((now.0 / 1_000).saturating_sub(from));
        let step = span
            .div_ceil(Self::DEFAULT_STEPS)
            .next_multiple_of(resolution.max(Self::MIN_CHART_STEP_S));
        let first = from / u64::from(step);
        let count =
            u32::try_from(until.div_ceil(step.into()) - first).unwrap_or(Self::DEFAULT_STEPS);
        Ok(Self { from: first * u64::from(step), step, count })
    }

    fn checked_span(span: Option<u32>) -> ApiResult<u32> {
        let span = span.unwrap_or(Self::DEFAULT_SPAN_S);
        if !(1..=Self::MAX_SPAN_S).contains(&span) {
            return Err(ErrorCode::bad_value("span_s", span.to_string()).into());
        }
        Ok(span)
    }

    /// Returns the seconds per value that nodes keep of metrics that are `age` seconds old.
    fn resolution(age: u64) -> u32 {
        if age <= u64::from(Self::DEFAULT_SPAN_S) {
            1
        } else if age <= u64::from(RETAINED_HOURS) * 3_600 {
            Self::MINUTE_S
        } else {
            QUARTER_MINUTES * Self::MINUTE_S
        }
    }

    fn to_query(self, metrics: Vec<Metric>) -> SeriesQuery {
        SeriesQuery { from: self.from, step: self.step, count: self.count, metrics, own: false }
    }

    fn start_time(self) -> Wall {
        Wall(self.from.saturating_mul(1_000))
    }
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
    let window = MetricsWindow::new(clock::wall(), span_s, step_s)?;
    let subject_kind =
        if subject.node().is_some() { MetricSubject::Node } else { MetricSubject::Agent };
    let includes_agent_defined = metrics.is_none();
    let metrics = select_metrics(metrics, subject_kind)?;
    let (mut nodes, subjects): (Vec<NodeId>, Vec<SeriesSubjects>) = match &subject {
        Subject::Node(node) => (vec![*node], vec![SeriesSubjects::Node]),
        Subject::Agent(name) => {
            let nodes = live_members(control).await?.into_iter().map(|(node, _)| node).collect();
            let views = control.view_now().await?;
            let replicas = views.agents.iter().filter(|row| row.replica_of.as_ref() == Some(name));
            let names = replicas.map(|row| &row.id).chain([name]);
            (nodes, names.cloned().map(SeriesSubjects::Agent).collect())
        }
        Subject::Schedule(_) | Subject::Cluster(_) => {
            return Err(ErrorCode::bad_value("subject", subject.kind()).into());
        }
    };
    let series_query =
        SeriesQuery { own: includes_agent_defined, ..window.to_query(metrics.clone()) };
    let mut silent = Vec::new();
    let mut total = Vec::new();
    for subjects in subjects {
        let query = MetricQuery::Series(subjects, series_query.clone());
        let responses = query_nodes(control, &nodes, &query).await?;
        let unanswered = responses.iter().filter(|(_, response)| response.is_none());
        silent.extend(unanswered.map(|(node, _)| *node));
        // A silent node costs a timeout once, and not for each replica.
        nodes.retain(|node| !silent.contains(node));
        let series = responses.into_iter().filter_map(|(_, response)| response).flat_map(series_in);
        add_replica(&mut total, merge(series, &metrics, window.count));
    }
    let series = total.iter().map(|(metric, points)| SeriesView::new(*metric, points)).collect();
    Ok(MetricsRead { from: window.start_time(), step_s: window.step, series, silent })
}

pub(super) async fn heat(control: &Control, request: GetHeat) -> ApiResult<HeatView> {
    let GetHeat { metric, span_s, step_s } = request;
    if metric.subject_kind() != MetricSubject::Node {
        return Err(ErrorCode::bad_value("metric", metric.name()).into());
    }
    let window = MetricsWindow::new(clock::wall(), span_s, step_s)?;
    let query = MetricQuery::Series(SeriesSubjects::Node, window.to_query(vec![metric]));
    let views = control.view_now().await?;
    let nodes: Vec<NodeId> = views.nodes.iter().map(|node| node.id).collect();
    let responses = query_nodes(control, &nodes, &query).await?;
    let row = |(node, response): (NodeId, Option<MetricResponse>)| {
        let name = views.nodes.iter().find(|view| view.id == node);
        let answered = response.is_some();
        let points = merge(response.into_iter().flat_map(series_in), &[metric], window.count);
        let points = points.first().map(|(_, points)| map_points(points, |point| point.mean));
        let values = points.filter(|_| answered).unwrap_or_default();
        let name = name.map_or_else(|| node.short(), |view| view.name.clone());
        HeatRow { node, name, answered, values }
    };
    let mut rows: Vec<HeatRow> = responses.into_iter().map(row).collect();
    rows.sort_by(|a, b| (&a.name, a.node).cmp(&(&b.name, b.node)));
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

/// Queries the metrics of nodes concurrently; `None` marks a node without a reply.
///
/// # Errors
///
/// [`ErrorCode::TooManyPoints`] if a node reports the limit.
pub(super) async fn query_nodes(
    control: &Control,
    nodes: &[NodeId],
    query: &MetricQuery,
) -> ApiResult<Vec<(NodeId, Option<MetricResponse>)>> {
    let responses = control.node.parts.rpc.query_all(nodes, query).await;
    for (_, response) in &responses {
        if let Some(MetricResponse::TooMuch { points, max }) = response {
            return Err(ErrorCode::TooManyPoints { points: *points, max: *max }.into());
        }
    }
    Ok(responses)
}

fn series_in(response: MetricResponse) -> Vec<SubjectSeries> {
    if let MetricResponse::Series(series) = response { series } else { Vec::new() }
}

/// Merges series by metric. If several nodes measured the same step, the value of the first node is
/// used.
fn merge(
    series: impl IntoIterator<Item = SubjectSeries>,
    metrics: &[Metric],
    count: u32,
) -> Vec<(Metric, Vec<Option<Point>>)> {
    let empty = vec![None; usize::try_from(count).unwrap_or_default()];
    let mut merged: Vec<(Metric, Vec<Option<Point>>)> =
        metrics.iter().map(|metric| (*metric, empty.clone())).collect();
    for (metric, points) in series.into_iter().flat_map(|subject_series| subject_series.series) {
        let Some((_, merged_points)) =
            merged.iter_mut().find(|(candidate, _)| *candidate == metric)
        else {
            merged.push((metric, points));
            continue;
        };
        for (slot, point) in merged_points.iter_mut().zip(points) {
            *slot = slot.or(point);
        }
    }
    merged
}

/// Adds the series of a replica to `total`. Response times have no sum, so the slowest replica counts.
fn add_replica(
    total: &mut Vec<(Metric, Vec<Option<Point>>)>,
    replica: Vec<(Metric, Vec<Option<Point>>)>,
) {
    for (metric, points) in replica {
        let Some((_, sums)) = total.iter_mut().find(|(candidate, _)| *candidate == metric) else {
            total.push((metric, points));
            continue;
        };
        let add = |a: f32, b: f32| match metric.kind() {
            MetricKind::Value => a + b,
            MetricKind::Quantile(_) => a.max(b),
        };
        for (sum, point) in sums.iter_mut().zip(points) {
            *sum = sum.take().into_iter().chain(point).reduce(|a, b| Point {
                min: add(a.min, b.min),
                mean: add(a.mean, b.mean),
                max: add(a.max, b.max),
                last: add(a.last, b.last),
            });
        }
    }
}

fn map_points(points: &[Option<Point>], value_of: impl Fn(&Point) -> f32) -> Vec<Option<f32>> {
    points.iter().map(|point| point.as_ref().map(&value_of)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fifteen_minutes_are_read_in_steps_of_five_seconds() {
        let window = MetricsWindow::new(Wall(1_700_000_003_999), None, None).unwrap();

        assert_eq!(window, MetricsWindow { from: 1_699_999_100, step: 5, count: 180 });
    }

    #[test]
    fn day_is_read_in_whole_minutes() {
        let window = MetricsWindow::new(Wall(1_700_000_003_999), Some(86_400), None).unwrap();

        assert_eq!((window.step, window.count), (480, 180));
        assert_eq!(window.from % 60, 0);
        assert!(
            MetricsWindow::new(Wall(0), Some(86_400), Some(30)).is_err(),
            "half a minute is not kept"
        );
    }

    #[test]
    fn month_is_read_in_whole_quarters_up_to_the_present() {
        let now = Wall(1_700_000_003_999);

        let window = MetricsWindow::new(now, Some(30 * 86_400), None).unwrap();

        assert_eq!((window.step, window.count), (14_400, 180));
        assert!(window.to_query(Vec::new()).until() >= now.0 / 1_000);
        assert!(MetricsWindow::new(now, Some(30 * 86_400), Some(600)).is_err());
    }

    #[test]
    fn steps_of_a_past_range_depend_on_its_age() {
        let now = Wall(1_700_000_000_000);
        let step_before = |hours: u64| {
            let until = Wall(now.0 - hours * 3_600_000);
            MetricsWindow::ending(now, until, Some(900)).unwrap().step
        };

        assert_eq!([0, 12, 72].map(step_before), [5, 60, 900]);
    }

    #[test]
    fn replicas_add_up_except_for_response_times_and_gaps() {
        let mut total = Vec::new();

        for values in [[None, Some(1.0), None, Some(2.0)], [None, Some(3.0), Some(4.0), None]] {
            let points = values.map(|value| value.map(Point::of));
            let metrics = [Metric::AgentRequests, Metric::AgentLatencyP95];
            add_replica(&mut total, metrics.map(|metric| (metric, points.to_vec())).into());
        }

        let means = |index: usize| map_points(&total[index].1, |point| point.mean);
        assert_eq!(means(0), [None, Some(4.0), Some(4.0), Some(2.0)]);
        assert_eq!(means(1), [None, Some(3.0), Some(4.0), Some(2.0)]);
    }

    #[test]
    fn gaps_of_one_node_are_filled_by_the_other() {
        let series_with = |points: Vec<Option<f32>>| SubjectSeries {
            subject: Subject::Agent("adder".parse().unwrap()),
            series: vec![(
                Metric::AgentCpu,
                points.into_iter().map(|value| value.map(Point::of)).collect(),
            )],
        };
        let before = series_with(vec![Some(1.0), Some(2.0), None, None]);
        let after = series_with(vec![None, Some(9.0), Some(3.0), None]);

        let merged = merge([before, after], &[Metric::AgentCpu], 4);

        let means = map_points(&merged[0].1, |point| point.mean);
        assert_eq!(means, [Some(1.0), Some(2.0), Some(3.0), None]);
    }
}
