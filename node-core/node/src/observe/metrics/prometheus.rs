//! Text format of Prometheus, version 0.0.4.
//!
//! A node formats its own metrics as one page, in the base units that Prometheus expects (seconds,
//! bytes, ratios). The pages of several nodes can be merged into one page for the whole cluster.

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

/// Counter that is exported for every agent.
struct AgentCounter {
    name: &'static str,
    doc: &'static str,
    read: fn(&AgentMeasure) -> u64,
}

const AGENT_COUNTERS: [AgentCounter; 3] = [
    AgentCounter {
        name: "covey_agent_messages_total",
        doc: "Messages handled by the current instance of the agent.",
        read: |agent| agent.calls,
    },
    AgentCounter {
        name: "covey_agent_failures_total",
        doc: "Failed messages of the current instance of the agent.",
        read: |agent| agent.failed,
    },
    AgentCounter {
        name: "covey_agent_ends_total",
        doc: "Unexpected exits of the agent on this node.",
        read: |agent| agent.crashes,
    },
];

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

    for metric in Metric::ALL.iter().filter(|metric| metric.kind() == MetricKind::Value) {
        text.built_in_metric(*metric, latest);
    }
    text.custom_metrics(latest);
    text.agent_counters(agents);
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

/// Page of metrics that is being written.
#[derive(Debug, Default)]
pub struct PrometheusText(pub String);

impl PrometheusText {
    /// Writes the `HELP` and `TYPE` lines of a metric.
    pub fn head(&mut self, name: &str, doc: &str, kind: &str) {
        let escape_quotes = false;
        self.write(format_args!(
            "# HELP {name} {}\n# TYPE {name} {kind}\n",
            escaped(doc, escape_quotes)
        ));
    }

    /// Writes a gauge without labels.
    pub(crate) fn gauge(&mut self, name: &str, doc: &str, value: u64) {
        self.head(name, doc, "gauge");
        self.line(name, &[], float(value));
    }

    /// Merges the pages of several nodes, given as `(node name, page)`, and adds a `node` label to
    /// each sample. The pages cannot just be concatenated: Prometheus requires each metric to be
    /// declared once, with all its samples right after. It calls such a group a *family*.
    pub(crate) fn merge(pages: &[(String, String)]) -> Self {
        let mut families: BTreeMap<&str, Self> = BTreeMap::new();
        for (node, page) in pages {
            let escape_quotes = true;
            let node = escaped(node, escape_quotes);
            let mut name = "";
            let mut is_declared = false;

            for line in page.lines() {
                // A `HELP` line begins the next metric, which an earlier page may have declared.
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
    pub fn line(&mut self, name: &str, labels: &[(&str, &str)], value: f64) {
        let escape_quotes = true;
        self.write(format_args!("{name}"));
        for (index, (label, label_value)) in labels.iter().enumerate() {
            let open = if index == 0 { '{' } else { ',' };
            self.write(format_args!("{open}{label}=\"{}\"", escaped(label_value, escape_quotes)));
        }
        let close = if labels.is_empty() { "" } else { "}" };
        self.write(format_args!("{close} {value}\n"));
    }

    /// Writes a built-in metric as a gauge, with a sample for each subject that has a value.
    fn built_in_metric(&mut self, metric: Metric, latest: &[(Subject, Vec<(Metric, f32)>)]) {
        let mut samples = Vec::new();
        for (subject, values) in latest {
            for (sample_metric, value) in values {
                if *sample_metric == metric {
                    samples.push((subject, *value));
                }
            }
        }
        if samples.is_empty() {
            return;
        }

        let (name, scale) = name_of(metric);
        self.head(&name, metric.doc(), "gauge");
        for (subject, value) in samples {
            let agent_label = subject.agent().map(|agent| ("agent", agent.as_str()));
            self.line(&name, agent_label.as_slice(), f64::from(value) * scale);
        }
    }

    /// Writes the custom metrics that agents report. They all share one Prometheus metric, and are
    /// told apart by a `name` label.
    fn custom_metrics(&mut self, latest: &[(Subject, Vec<(Metric, f32)>)]) {
        const NAME: &str = "covey_agent_metric";

        let mut is_declared = false;
        for (subject, values) in latest {
            let Some(agent) = subject.agent() else { continue };

            for (metric, value) in values {
                if !matches!(metric, Metric::Own(_)) {
                    continue;
                }

                if !is_declared {
                    self.head(NAME, "Metrics that agents report themselves.", "gauge");
                    is_declared = true;
                }
                let labels = [("agent", agent.as_str()), ("name", metric.name())];
                self.line(NAME, &labels, f64::from(*value));
            }
        }
    }

    fn agent_counters(&mut self, agents: &[AgentMeasure]) {
        if agents.is_empty() {
            return;
        }

        for AgentCounter { name, doc, read } in AGENT_COUNTERS {
            self.head(name, doc, "counter");
            for agent in agents {
                self.line(name, &[("agent", agent.name.as_str())], float(read(agent)));
            }
        }
    }

    /// Writes a histogram of the response times of each agent, in seconds.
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
            for edge_ms in EDGES_MS {
                let below = histogram.at_most(nanos(edge_ms));
                let edge_s = (edge_ms / 1_000.0).to_string();
                self.line(&bucket, &[("agent", agent), ("le", &edge_s)], float(below));
            }

            self.line(&bucket, &[("agent", agent), ("le", "+Inf")], float(histogram.count()));
            let sum = float(histogram.sum()) / 1e9;
            self.line(&format!("{NAME}_sum"), &[("agent", agent)], sum);
            self.line(&format!("{NAME}_count"), &[("agent", agent)], float(histogram.count()));
        }
    }

    fn write(&mut self, arguments: fmt::Arguments<'_>) {
        // Writing to a string cannot fail.
        let _ = self.0.write_fmt(arguments);
    }
}

/// Escapes a text. Quotes must be escaped in the value of a label, but not in a `HELP` line.
fn escaped(text: &str, escape_quotes: bool) -> String {
    let text = text.replace('\\', "\\\\").replace('\n', "\\n");
    if escape_quotes { text.replace('"', "\\\"") } else { text }
}

/// Converts a count to the value of a sample.
#[expect(clippy::cast_precision_loss, reason = "Prometheus counts in floats")]
pub fn float(count: u64) -> f64 {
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
