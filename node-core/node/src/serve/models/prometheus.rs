//! Use of models, in the text format of Prometheus.

use super::{ModelUsage, ModelUser};
use crate::observe::metrics::prometheus::{PrometheusText, float};

/// Metric of models: name, description, type and source.
type ModelMetric = (&'static str, &'static str, &'static str, fn(&ModelUsage) -> f64);

/// Formats the requests of this node's programs to models.
pub(crate) fn prometheus_text(uses: &[(ModelUser, ModelUsage)]) -> String {
    let metrics: [ModelMetric; 5] = [
        ("covey_model_requests", "Requests in flight.", "gauge", |usage| usage.in_flight.into()),
        ("covey_model_requests_total", "Answered requests.", "counter", |usage| {
            float(usage.requests)
        }),
        ("covey_model_input_tokens_total", "Tokens of the requests.", "counter", |usage| {
            float(usage.input_tokens)
        }),
        ("covey_model_output_tokens_total", "Tokens of the answers.", "counter", |usage| {
            float(usage.output_tokens)
        }),
        (
            "covey_model_output_seconds_total",
            "Time in which models answered.",
            "counter",
            |usage| float(usage.output_ms) / 1_000.0,
        ),
    ];
    let mut text = PrometheusText::default();
    for (name, doc, kind, value_of) in metrics.into_iter().filter(|_| !uses.is_empty()) {
        text.head(name, doc, kind);
        for (ModelUser { agent, model, program }, usage) in uses {
            let model = model.as_str();
            let program = program.as_str();
            let labels = [("agent", agent.as_str()), ("model", model), ("program", program)];
            text.line(name, &labels, value_of(usage));
        }
    }
    text.0
}
