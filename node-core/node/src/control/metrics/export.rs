//! Exports metrics as text for other programs.

use covey_core::monitor::{Metric, Point, SeriesQuery};
use covey_os::clock;
use covey_types::{
    NodeId, Wall,
    alert::{MetricSubject, Subject},
};
use serde::{Deserialize, Serialize};
use serde_json::json;
use ts_rs::TS;

use super::{
    ApiResult, Control, MetricsWindow, live_members, query_nodes, select_metrics, series_in,
};
use crate::{
    base::csv,
    observe::monitor::{MetricQuery, SeriesSubjects},
};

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
    let members = live_members(control).await?;
    let nodes: Vec<NodeId> = members.iter().map(|(node, _)| *node).collect();
    let query = MetricQuery::Series(
        subjects,
        SeriesQuery { own: includes_agent_defined, ..window.to_query(metrics) },
    );
    let responses = query_nodes(control, &nodes, &query).await?;
    let silent_nodes = responses.iter().filter(|(_, response)| response.is_none());
    let silent_nodes = silent_nodes.map(|(node, _)| *node).collect();
    let mut text = ExportText::new(format);
    for ((node, response), (_, name)) in responses.into_iter().zip(&members) {
        for subject_series in response.into_iter().flat_map(series_in) {
            for (metric, points) in &subject_series.series {
                for (index, point) in (0_u64..).zip(points) {
                    let Some(point) = *point else { continue };
                    let second = window.from + index * u64::from(window.step);
                    let at = Wall(second * 1_000);
                    let node = (node, name.as_str());
                    text.add(&MetricsRow {
                        at,
                        node,
                        subject: &subject_series.subject,
                        metric: *metric,
                        point,
                    });
                }
            }
        }
    }
    Ok(MetricsExport {
        version: MetricsExport::VERSION,
        text: text.finish(window.step),
        silent: silent_nodes,
    })
}

enum ExportText {
    Csv(String),
    Json(Vec<serde_json::Value>),
}

impl ExportText {
    const HEADER: &str = "version,time,node,node_name,agent,metric,unit,min,mean,max,last\r\n";

    fn new(format: ExportFormat) -> Self {
        match format {
            ExportFormat::Csv => Self::Csv(Self::HEADER.to_owned()),
            ExportFormat::Json => Self::Json(Vec::new()),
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
            Self::Json(rows) => rows.push(json!({
                "time": at, "node": node, "node_name": name, "agent": agent,
                "metric": metric.name(), "unit": metric.unit(),
                "min": min, "mean": mean, "max": max, "last": last,
            })),
        }
    }

    fn finish(self, step_s: u32) -> String {
        match self {
            Self::Csv(text) => text,
            Self::Json(rows) => {
                json!({ "version": MetricsExport::VERSION, "step_s": step_s, "values": rows })
                    .to_string()
            }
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
            let mut text = ExportText::new(format);
            text.add(&row);
            text.finish(5)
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
