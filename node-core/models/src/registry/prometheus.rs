//! Use of models, in the text format of Prometheus.

use covey_node::observe::metrics::prometheus::{PrometheusText, float};

use super::{ModelUsage, ModelUser};

/// Metric with one value for each combination of server, model and program.
struct ModelMetric {
    name: &'static str,
    description: &'static str,
    /// Metric type of Prometheus.
    kind: &'static str,
    value_of: fn(&ModelUsage) -> f64,
}

/// All metrics of models, in the order of the output.
const METRICS: [ModelMetric; 5] = [
    ModelMetric {
        name: "covey_model_requests",
        description: "Requests in flight.",
        kind: "gauge",
        value_of: |usage| usage.in_flight.into(),
    },
    ModelMetric {
        name: "covey_model_requests_total",
        description: "Answered requests.",
        kind: "counter",
        value_of: |usage| float(usage.requests),
    },
    ModelMetric {
        name: "covey_model_input_tokens_total",
        description: "Tokens of the requests.",
        kind: "counter",
        value_of: |usage| float(usage.input_tokens),
    },
    ModelMetric {
        name: "covey_model_output_tokens_total",
        description: "Tokens of the answers.",
        kind: "counter",
        value_of: |usage| float(usage.output_tokens),
    },
    ModelMetric {
        name: "covey_model_output_seconds_total",
        description: "Time in which models answered.",
        kind: "counter",
        value_of: |usage| float(usage.output_ms) / 1_000.0,
    },
];

/// Formats the requests of this node's programs to models.
pub(crate) fn prometheus_text(uses: &[(ModelUser, ModelUsage)]) -> String {
    if uses.is_empty() {
        return String::new();
    }

    let mut text = PrometheusText::default();
    for ModelMetric { name, description, kind, value_of } in METRICS {
        text.head(name, description, kind);
        for (ModelUser { agent, model, program }, usage) in uses {
            let labels = [
                ("agent", agent.as_str()),
                ("model", model.as_str()),
                ("program", program.as_str()),
            ];
            text.line(name, &labels, value_of(usage));
        }
    }

    text.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_metric_is_declared_once_and_documented() {
        let guide = include_str!("../../../../docs/reference/metrics.md");
        let user = ModelUser {
            agent: "ollama".parse().unwrap(),
            model: "llama".to_owned(),
            program: "curl".to_owned(),
        };

        let text = prometheus_text(&[(user, ModelUsage::default())]);

        let labels = r#"{agent="ollama",model="llama",program="curl"}"#;
        for ModelMetric { name, kind, .. } in METRICS {
            assert_eq!(text.matches(&format!("# TYPE {name} {kind}\n")).count(), 1, "{text}");
            assert!(text.contains(&format!("\n{name}{labels} 0\n")), "{text}");
            assert!(guide.contains(&format!("`{name}`")), "{name}");
        }
    }
}
