//! Text format of Prometheus, version 0.0.4.

use std::{
    collections::BTreeMap,
    fmt::{self, Write as _},
};

use covey_node_logic::metrics::{Histogram, Metric, MetricKind, MetricUnit};
use covey_runner::AgentMeasure;
use covey_types::{
    Name, NodeId,
    alert::{MetricSubject, Subject},
};

/// Upper bounds of the response-time buckets in milliseconds, from an in-process call to a timeout.
const EDGES_MS: [f64; 14] =
    [0.01, 0.1, 0.5, 1.0, 2.5, 5.0, 10.0, 25.0, 50.0, 100.0, 250.0, 1_000.0, 5_000.0, 30_000.0];

/// Counter: its name, its description, and the function that reads its value.
type PrometheusCounter = (&'static str, &'static str, fn(&AgentMeasure) -> u64);

/// Formats the latest metrics, and the counters since the start of the node.
pub(super) fn text(
    me: NodeId,
    latest: &[(Subject, Vec<(Metric, f32)>)],
    agents: &[AgentMeasure],
    latency: &BTreeMap<Name, Histogram>,
) -> String {
    let mut text = PrometheusText::default();
    text.head("covey_build_info", "The version of Covey, and the id of the node.", "gauge");
    let node = me.to_string();
    let build = [("version", env!("CARGO_PKG_VERSION")), ("id", &node)];
    text.line("covey_build_info", &build, 1.0);
    for metric in Metric::ALL.iter().copied().filter(|metric| metric.kind() == MetricKind::Value) {
        let (name, scale) = name_of(metric);
        let values: Vec<(&Subject, f32)> = latest
            .iter()
            .flat_map(|(subject, values)| {
                values.iter().map(move |(sample_metric, value)| (subject, *sample_metric, *value))
            })
            .filter(|(_, sample_metric, _)| *sample_metric == metric)
            .map(|(subject, _, value)| (subject, value))
            .collect();
        if values.is_empty() {
            continue;
        }
        text.head(&name, metric.doc(), "gauge");
        for (subject, value) in values {
            let agent = subject.agent().map(|name| ("agent", name.as_str()));
            let labels: Vec<(&str, &str)> = agent.into_iter().collect();
            text.line(&name, &labels, f64::from(value) * scale);
        }
    }
    text.own_metrics(latest);
    let counters: [PrometheusCounter; 3] = [
        (
            "covey_agent_messages_total",
            "Messages handled by the current instance of the agent.",
            |agent| agent.calls,
        ),
        (
            "covey_agent_failures_total",
            "Failed messages of the current instance of the agent.",
            |agent| agent.failed,
        ),
        ("covey_agent_ends_total", "Unexpected exits of the agent on this node.", |agent| {
            agent.crashes
        }),
    ];
    for (name, doc, read_value) in counters {
        if !agents.is_empty() {
            text.head(name, doc, "counter");
        }
        for agent in agents {
            text.line(name, &[("agent", agent.name.as_str())], float(read_value(agent)));
        }
    }
    text.latency_histograms(latency);
    text.0
}

/// Returns the Prometheus name of a metric, and the factor to its base unit.
fn name_of(metric: Metric) -> (String, f64) {
    let (unit, scale) = match metric.unit() {
        MetricUnit::Percent => ("_ratio", 0.01),
        MetricUnit::Bytes => ("_bytes", 1.0),
        MetricUnit::BytesPerSecond => ("_bytes_per_second", 1.0),
        MetricUnit::PerSecond => ("_per_second", 1.0),
        MetricUnit::Count => ("", 1.0),
        MetricUnit::Milliseconds => ("_seconds", 0.001),
        MetricUnit::Celsius => ("_celsius", 1.0),
    };
    let prefix = match metric.subject_kind() {
        MetricSubject::Node => "node_",
        MetricSubject::Agent => "",
    };
    (format!("covey_{prefix}{}{unit}", metric.name()), scale)
}

#[derive(Debug, Default)]
pub(crate) struct PrometheusText(pub(crate) String);

impl PrometheusText {
    /// Writes the `HELP` and `TYPE` lines of a metric.
    pub(crate) fn head(&mut self, name: &str, doc: &str, kind: &str) {
        self.write(format_args!("# HELP {name} {}\n# TYPE {name} {kind}\n", escaped(doc, false)));
    }

    /// Writes a gauge without labels.
    pub(crate) fn gauge(&mut self, name: &str, doc: &str, value: u64) {
        self.head(name, doc, "gauge");
        self.line(name, &[], float(value));
    }

    /// Merges pages, each given after the name of its node. The format demands that a metric is
    /// declared once, and that all of its samples follow.
    pub(crate) fn merge(pages: &[(String, String)]) -> Self {
        let mut families: BTreeMap<&str, Self> = BTreeMap::new();
        for (node, page) in pages {
            let node = escaped(node, true);
            let mut name = "";
            let mut is_declared = false;
            for line in page.lines() {
                if let Some(help) = line.strip_prefix("# HELP ") {
                    name = help.split(' ').next().unwrap_or_default();
                    is_declared = families.contains_key(name);
                }
                let family = families.entry(name).or_default();
                if line.starts_with('#') {
                    if !is_declared {
                        family.write(format_args!("{line}\n"));
                    }
                } else if let Some((series, rest)) = line.split_once('{') {
                    family.write(format_args!("{series}{{node=\"{node}\",{rest}\n"));
                } else if let Some((series, value)) = line.split_once(' ') {
                    family.write(format_args!("{series}{{node=\"{node}\"}} {value}\n"));
                }
            }
        }
        Self(families.into_values().map(|family| family.0).collect())
    }

    /// Writes one sample.
    pub(crate) fn line(&mut self, name: &str, labels: &[(&str, &str)], value: f64) {
        self.write(format_args!("{name}"));
        for (index, (label, label_value)) in labels.iter().enumerate() {
            let open = if index == 0 { '{' } else { ',' };
            self.write(format_args!("{open}{label}=\"{}\"", escaped(label_value, true)));
        }
        let close = if labels.is_empty() { "" } else { "}" };
        self.write(format_args!("{close} {value}\n"));
    }

    /// Writes the metrics that agents report themselves; their names are labels.
    fn own_metrics(&mut self, latest: &[(Subject, Vec<(Metric, f32)>)]) {
        const NAME: &str = "covey_agent_metric";
        let values = latest.iter().flat_map(|(subject, values)| {
            let custom_values =
                values.iter().filter(|(metric, _)| matches!(metric, Metric::Own(_)));
            custom_values
                .filter_map(move |(metric, value)| Some((subject.agent()?, metric, *value)))
        });
        for (index, (agent, metric, value)) in values.enumerate() {
            if index == 0 {
                self.head(NAME, "Metrics that agents report themselves.", "gauge");
            }
            let labels = [("agent", agent.as_str()), ("name", metric.name())];
            self.line(NAME, &labels, f64::from(value));
        }
    }

    fn latency_histograms(&mut self, latency: &BTreeMap<Name, Histogram>) {
        const NAME: &str = "covey_agent_answer_seconds";
        if latency.is_empty() {
            return;
        }
        self.head(
            NAME,
            "Response time of the agent: from the delivery of a message, or the arrival of a request.",
            "histogram",
        );
        for (agent, histogram) in latency {
            let agent = agent.as_str();
            let bucket = format!("{NAME}_bucket");
            for edge in EDGES_MS {
                let below = histogram.at_most(nanos(edge));
                let edge = (edge / 1_000.0).to_string();
                self.line(&bucket, &[("agent", agent), ("le", &edge)], float(below));
            }
            self.line(&bucket, &[("agent", agent), ("le", "+Inf")], float(histogram.count()));
            let sum = float(histogram.sum()) / 1e9;
            self.line(&format!("{NAME}_sum"), &[("agent", agent)], sum);
            self.line(&format!("{NAME}_count"), &[("agent", agent)], float(histogram.count()));
        }
    }

    fn write(&mut self, arguments: fmt::Arguments<'_>) {
        // Writing to a string cannot fail.
        let _result = self.0.write_fmt(arguments);
    }
}

fn escaped(text: &str, escape_quotes: bool) -> String {
    let text = text.replace('\\', "\\\\").replace('\n', "\\n");
    if escape_quotes { text.replace('"', "\\\"") } else { text }
}

#[expect(clippy::cast_precision_loss, reason = "Prometheus counts in floats")]
pub(crate) fn float(count: u64) -> f64 {
    count as f64
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "half a minute in nanoseconds fits"
)]
fn nanos(ms: f64) -> u64 {
    (ms * 1e6) as u64
}
