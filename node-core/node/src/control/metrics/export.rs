//! Exports metrics as text for other programs.

use covey_core::monitor::{Metric, Point, SeriesQuery, SubjectSeries};
use covey_os::clock;
use covey_types::{
    NodeId, Wall,
    alert::{MetricSubject, Subject},
};
use futures::future::try_join_all;
use serde::{Deserialize, Serialize};
use serde_json::json;
use ts_rs::TS;

use super::{
    ApiResult, Control, ErrorCode, MetricsWindow, live_members, select_metrics, series_in,
};
use crate::{
    base::csv,
    observe::monitor::{MetricQuery, MetricResponse, SeriesSubjects},
};

/// Maximum number of points of one node, because an export is held in memory. With the default
/// steps, it suffices for about 150 agents.
const MAX_NODE_POINTS: u64 = 500_000;

/// Exports the metrics of every member that is up.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct ExportMetrics {
    pub format: ExportFormat,
    /// Kind of subject: nodes or agents; default: nodes.
    pub subject_kind: Option<MetricSubject>,
    /// Metrics to export; default: all metrics of the subjects.
    pub metrics: Option<Vec<Metric>>,
    /// Time span in seconds, up to now: default 900, at most 31 days.
    pub span_s: Option<u32>,
    /// Length of a step in seconds: by default, a span has about 180 steps. Spans above 900 seconds
    /// require whole minutes, and spans above two days whole quarters of an hour.
    pub step_s: Option<u32>,
}

/// Format of exported metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ExportFormat {
    /// CSV with one line for each value (RFC 4180).
    Csv,
    /// JSON object with a list of values.
    Json,
}

/// Exported metrics.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct MetricsExport {
    /// Version of the columns.
    pub version: u32,
    pub text: String,
    /// Members that did not reply, and are missing in the text.
    pub silent: Vec<NodeId>,
}

impl MetricsExport {
    /// Version of the columns; increases when a column changes its meaning.
    pub const VERSION: u32 = 1;
}

/// Values of a metric in one step.
struct MetricsRow<'a> {
    at: Wall,
    /// Id and name of the node.
    node: (NodeId, &'a str),
    subject: &'a Subject,
    metric: Metric,
    point: Point,
}

/// Series of one node in a part of the exported range.
struct SeriesPage {
    /// Start of the first step, in seconds since the Unix epoch.
    from: u64,
    subjects: Vec<SubjectSeries>,
}

pub(crate) async fn export(control: &Control, request: ExportMetrics) -> ApiResult<MetricsExport> {
    let ExportMetrics { format, subject_kind, metrics, span_s, step_s } = request;
    let window = MetricsWindow::new(clock::wall(), span_s, step_s)?;
    let subject_kind = subject_kind.unwrap_or(MetricSubject::Node);
    let subjects = if subject_kind == MetricSubject::Node {
        SeriesSubjects::Node
    } else {
        SeriesSubjects::Agents
    };
    let includes_agent_defined = metrics.is_none();
    let metrics = select_metrics(metrics, subject_kind)?;
    let query = SeriesQuery { own: includes_agent_defined, ..window.to_query(metrics) };

    let members = live_members(control).await?;
    let reads: Vec<_> =
        members.iter().map(|(node, _)| read_pages(control, *node, &subjects, &query)).collect();
    let responses = try_join_all(reads).await?;

    let mut text = ExportText::new(format, window.step);
    let mut silent = Vec::new();
    for ((node, name), pages) in members.iter().zip(responses) {
        let Some(pages) = pages else {
            silent.push(*node);
            continue;
        };
        for page in pages {
            text.add_page((*node, name), &page, window.step);
        }
    }
    Ok(MetricsExport { version: MetricsExport::VERSION, text: text.finish(), silent })
}

/// Reads the series of a node in as many responses as they need, oldest first. Returns `None` if
/// a response is missing.
async fn read_pages(
    control: &Control,
    node: NodeId,
    subjects: &SeriesSubjects,
    query: &SeriesQuery,
) -> ApiResult<Option<Vec<SeriesPage>>> {
    let mut pages = Vec::new();
    let mut steps_read = 0;
    let mut steps_per_page = query.count;

    while steps_read < query.count {
        let from = query.from + u64::from(steps_read) * u64::from(query.step);
        let count = steps_per_page.min(query.count - steps_read);
        let range = SeriesQuery { from, count, ..query.clone() };
        let request = MetricQuery::Series(subjects.clone(), range);

        match control.node.parts.rpc.query(node, &request).await {
            None => return Ok(None),
            Some(MetricResponse::TooMuch { points, max }) if count == 1 => {
                return Err(ErrorCode::TooManyPoints { points, max }.into());
            }
            Some(MetricResponse::TooMuch { points, .. }) => {
                let points = (points / u64::from(count)).saturating_mul(query.count.into());
                if points > MAX_NODE_POINTS {
                    return Err(ErrorCode::TooManyPoints { points, max: MAX_NODE_POINTS }.into());
                }
                steps_per_page = count.div_ceil(2);
            }
            Some(response) => {
                pages.push(SeriesPage { from, subjects: series_in(response) });
                steps_read += count;
            }
        }
    }
    Ok(Some(pages))
}

/// Text of an export so far. As a tree of values, JSON would take several times the memory.
enum ExportText {
    Csv(String),
    Json(String),
}

impl ExportText {
    const HEADER: &str = "version,time,node,node_name,agent,metric,unit,min,mean,max,last\r\n";

    fn new(format: ExportFormat, step_s: u32) -> Self {
        match format {
            ExportFormat::Csv => Self::Csv(Self::HEADER.to_owned()),
            ExportFormat::Json => {
                let version = MetricsExport::VERSION;
                Self::Json(format!(r#"{{"version":{version},"step_s":{step_s},"values":["#))
            }
        }
    }

    /// Adds a row for each measured point of a page. `node` is the id and the name of its node.
    fn add_page(&mut self, node: (NodeId, &str), page: &SeriesPage, step_s: u32) {
        for SubjectSeries { subject, series } in &page.subjects {
            for (metric, points) in series {
                for (index, point) in (0_u64..).zip(points) {
                    let Some(point) = *point else { continue };
                    let at = Wall((page.from + index * u64::from(step_s)) * 1_000);
                    self.add(&MetricsRow { at, node, subject, metric: *metric, point });
                }
            }
        }
    }

    fn add(&mut self, row: &MetricsRow<'_>) {
        let MetricsRow { at, node: (node, name), subject, metric, point } = row;
        let agent = subject.agent().map(ToString::to_string);
        let Point { min, mean, max, last } = *point;
        match self {
            Self::Csv(text) => {
                let fields = [
                    MetricsExport::VERSION.to_string(),
                    at.0.to_string(),
                    node.to_string(),
                    (*name).to_owned(),
                    agent.unwrap_or_default(),
                    metric.name().to_owned(),
                    metric.unit().symbol().to_owned(),
                ];
                let values = [min, mean, max, last].map(|value| value.to_string());
                text.push_str(&csv::row(fields.into_iter().chain(values)));
                text.push_str("\r\n");
            }
            Self::Json(text) => {
                let value = json!({
                    "time": at, "node": node, "node_name": name, "agent": agent,
                    "metric": metric.name(), "unit": metric.unit(),
                    "min": min, "mean": mean, "max": max, "last": last,
                });
                if !text.ends_with('[') {
                    text.push(',');
                }
                text.push_str(&value.to_string());
            }
        }
    }

    fn finish(self) -> String {
        match self {
            Self::Csv(text) => text,
            Self::Json(text) => text + "]}",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_formats_state_their_version() {
        let subject = Subject::Node(NodeId([1; 32]));
        let row = MetricsRow {
            at: Wall(5_000),
            node: (NodeId([1; 32]), "kitchen, left"),
            subject: &subject,
            metric: Metric::Cpu,
            point: Point::of(12.5),
        };

        let [csv, json] = [ExportFormat::Csv, ExportFormat::Json].map(|format| {
            let mut text = ExportText::new(format, 5);
            text.add(&row);
            text.finish()
        });

        let line = csv.lines().nth(1).unwrap();
        assert!(line.starts_with("1,5000,") && line.contains(",\"kitchen, left\",,cpu,%,12.5,"));
        let parsed_json: serde_json::Value = serde_json::from_str(&json).unwrap();
        assert_eq!(
            (&parsed_json["version"], &parsed_json["values"][0]["mean"]),
            (&json!(1), &json!(12.5))
        );
    }
}
