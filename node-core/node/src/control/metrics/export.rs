//! Exports metrics as text for other programs.
//!
//! CSV and JSON carry the same rows: one for each member, time step, subject and metric.

use covey_node_logic::metrics::{Metric, MetricKind, MetricRecord, Point};
use covey_os::clock;
use covey_types::{
    NodeId, Wall,
    alert::{MetricSubject, Subject},
};
use serde::{Deserialize, Serialize};
use serde_json::json;
use ts_rs::TS;

use super::{
    ApiResult, Control, HistoryRequest, history, select_metrics, series::peak_time, window,
};
use crate::{base::csv, observe::metrics::SeriesSources};

/// Exports the metrics of every member.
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
    /// Length of a step in seconds: by default, a span has up to 180 steps. Spans above 20 minutes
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
    /// Members that are missing in the text: they did not reply, and no member has a copy.
    pub silent: Vec<NodeId>,
}

impl MetricsExport {
    /// Version of the columns; increases when a column changes its meaning.
    pub const VERSION: u32 = 1;
}

/// Values of a metric in one step.
struct MetricsRow<'a> {
    /// Start of the step.
    at: Wall,
    /// Node that measured the values.
    node: NodeId,
    node_name: &'a str,
    subject: &'a Subject,
    metric: Metric,
    point: Point,
}

pub(crate) async fn export(control: &Control, request: ExportMetrics) -> ApiResult<MetricsExport> {
    let ExportMetrics { format, subject_kind, metrics, span_s, step_s } = request;
    let window = window::until_now(clock::wall(), span_s, step_s)?;
    let kind = subject_kind.unwrap_or(MetricSubject::Node);
    let sources = if kind == MetricSubject::Node {
        SeriesSources::Node
    } else {
        SeriesSources::Agents
    };

    // Unless the client has chosen metrics, include the agents' own, self-reported ones.
    let own = metrics.is_none();
    let request = HistoryRequest { sources, window, metrics: select_metrics(metrics, kind)?, own };
    let only_member = None;
    let histories = request.read(control, only_member).await?;

    let mut text = ExportText::new(format, window.step);
    for history in &histories {
        for record in history.records() {
            text.add_step(history.node, &history.name, record, &request.metrics);
        }
    }

    let silent = history::missing(&histories);
    Ok(MetricsExport { version: MetricsExport::VERSION, text: text.finish(), silent })
}

/// Export that is being written. JSON is appended to a string just like CSV, because building a
/// `serde_json::Value` for the whole export would take several times the memory.
enum ExportText {
    Csv(String),
    Json(String),
}

impl ExportText {
    const HEADER: &str =
        "version,time,node,node_name,agent,metric,unit,min,mean,max,max_time,seconds,total\r\n";

    fn new(format: ExportFormat, step_s: u32) -> Self {
        match format {
            ExportFormat::Csv => Self::Csv(Self::HEADER.to_owned()),
            ExportFormat::Json => {
                let version = MetricsExport::VERSION;
                Self::Json(format!(r#"{{"version":{version},"step_s":{step_s},"values":["#))
            }
        }
    }

    /// Adds a row for each value that `node` measured in the step `record`.
    fn add_step(
        &mut self,
        node: NodeId,
        node_name: &str,
        record: &MetricRecord,
        requested: &[Metric],
    ) {
        let at = Wall(record.at.saturating_mul(1_000));

        for (source, summary) in &record.sources {
            let Some(subject) = source.subject(node) else { continue };

            // Percentiles are not among the stored points; they are computed on request.
            let percentiles = requested.iter().filter(|metric| metric.kind() != MetricKind::Value);
            for metric in summary.points.keys().chain(percentiles).copied() {
                let Some(point) = summary.point(metric) else { continue };
                self.add(&MetricsRow { at, node, node_name, subject: &subject, metric, point });
            }
        }
    }

    fn add(&mut self, row: &MetricsRow<'_>) {
        let MetricsRow { at, node, node_name, subject, metric, point } = row;
        let agent = subject.agent().map(ToString::to_string);
        let Point { min, max, .. } = *point;
        let mean = point.mean();
        let total = if metric.is_rate() { Some(point.sum) } else { None };

        // A percentile is not measured second by second, so it leaves these two columns empty.
        let mut max_time = None;
        let mut seconds = None;
        if metric.kind() == MetricKind::Value {
            max_time = Some(peak_time(at.0 / 1_000, *point).0);
            seconds = Some(point.seconds);
        }

        match self {
            Self::Csv(text) => {
                let fields = [
                    MetricsExport::VERSION.to_string(),
                    at.0.to_string(),
                    node.to_string(),
                    (*node_name).to_owned(),
                    agent.unwrap_or_default(),
                    metric.name().to_owned(),
                    metric.unit().symbol().to_owned(),
                    min.to_string(),
                    mean.to_string(),
                    max.to_string(),
                    cell(max_time),
                    cell(seconds),
                    cell(total),
                ];
                text.push_str(&csv::row(fields));
                text.push_str("\r\n");
            }
            Self::Json(text) => {
                let value = json!({
                    "time": at, "node": node, "node_name": node_name, "agent": agent,
                    "metric": metric.name(), "unit": metric.unit(),
                    "min": min, "mean": mean, "max": max,
                    "max_time": max_time, "seconds": seconds, "total": total,
                });

                // Every element of the array but the first needs a comma before it.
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

/// Formats an optional value for CSV, where a missing value is an empty cell.
fn cell(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_formats_state_their_version() {
        let subject = Subject::Node(NodeId([1; 32]));
        let row = MetricsRow {
            at: Wall(5_000),
            node: NodeId([1; 32]),
            node_name: "kitchen, left",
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
