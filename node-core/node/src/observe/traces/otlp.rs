//! Documents of the OpenTelemetry protocol in JSON.
//!
//! Source: [OTLP Specification](https://opentelemetry.io/docs/specs/otlp/), section "JSON Protobuf
//! Encoding".

use std::collections::BTreeMap;

use covey_types::{Name, NodeId, ids::TraceId};
use serde_json::{Value, json};

use super::TraceSpan;

/// `SPAN_KIND_SERVER`: the agent handles the request of another program.
const SERVER: u32 = 2;
/// `STATUS_CODE_ERROR`.
const ERROR: u32 = 2;

/// Encodes spans as an `ExportTraceServiceRequest`. Each agent becomes an OpenTelemetry *service*,
/// and each node a *host*, whose name is looked up in `names`.
pub(super) fn document(spans: &[(TraceId, TraceSpan)], names: &BTreeMap<NodeId, String>) -> Value {
    let mut services: BTreeMap<(&Name, NodeId), Vec<Value>> = BTreeMap::new();
    for (trace, span) in spans {
        services
            .entry((&span.agent, span.node))
            .or_default()
            .push(encode(*trace, span));
    }

    let mut resources = Vec::new();
    for ((agent, node), spans) in services {
        let host = names.get(&node).cloned().unwrap_or_else(|| node.short());
        let attributes = [
            attribute("service.name", agent.as_str()),
            attribute("host.id", &node.to_string()),
            attribute("host.name", &host),
        ];
        resources.push(json!({
            "resource": { "attributes": attributes },
            "scopeSpans": [{
                "scope": { "name": "covey", "version": env!("CARGO_PKG_VERSION") },
                "spans": spans,
            }],
        }));
    }

    json!({ "resourceSpans": resources })
}

fn attribute(key: &str, value: &str) -> Value {
    json!({ "key": key, "value": { "stringValue": value } })
}

fn encode(trace: TraceId, span: &TraceSpan) -> Value {
    let status = match &span.error {
        Some(error) => json!({ "code": ERROR, "message": error }),
        None => json!({}),
    };

    json!({
        "traceId": trace,
        "spanId": span.id,
        "parentSpanId": span.parent.map(|parent| parent.to_string()).unwrap_or_default(),
        "name": span.name,
        "kind": SERVER,
        "startTimeUnixNano": nanoseconds(span.start_us),
        "endTimeUnixNano": nanoseconds(span.start_us.saturating_add(span.duration_us)),
        "status": status,
    })
}

/// Converts microseconds to nanoseconds. OTLP encodes 64-bit integers as strings.
fn nanoseconds(us: u64) -> String {
    (u128::from(us) * 1_000).to_string()
}

#[cfg(test)]
mod tests {
    use covey_types::ids::SpanId;

    use super::*;

    #[test]
    fn document_has_the_form_of_the_protocol() {
        let root = TraceSpan {
            id: SpanId([1; 8]),
            parent: None,
            name: "GET /photos".to_owned(),
            agent: Name::new("site").unwrap(),
            node: NodeId([7; 32]),
            start_us: 1_700_000_000_000_001,
            duration_us: 2_500,
            error: None,
        };
        let child = TraceSpan {
            id: SpanId([2; 8]),
            parent: Some(SpanId([1; 8])),
            name: "agent.call resize".to_owned(),
            error: Some("resizer did not answer in time".to_owned()),
            ..root.clone()
        };
        let names = BTreeMap::from([(NodeId([7; 32]), "kitchen".to_owned())]);

        let document = document(&[root, child].map(|span| (TraceId([0xab; 16]), span)), &names);

        let expected = json!({ "resourceSpans": [{
            "resource": { "attributes": [
                { "key": "service.name", "value": { "stringValue": "site" } },
                { "key": "host.id", "value": { "stringValue": "07".repeat(32) } },
                { "key": "host.name", "value": { "stringValue": "kitchen" } },
            ] },
            "scopeSpans": [{
                "scope": { "name": "covey", "version": env!("CARGO_PKG_VERSION") },
                "spans": [
                    {
                        "traceId": "abababababababababababababababab",
                        "spanId": "0101010101010101",
                        "parentSpanId": "",
                        "name": "GET /photos",
                        "kind": 2,
                        "startTimeUnixNano": "1700000000000001000",
                        "endTimeUnixNano": "1700000000002501000",
                        "status": {},
                    },
                    {
                        "traceId": "abababababababababababababababab",
                        "spanId": "0202020202020202",
                        "parentSpanId": "0101010101010101",
                        "name": "agent.call resize",
                        "kind": 2,
                        "startTimeUnixNano": "1700000000000001000",
                        "endTimeUnixNano": "1700000000002501000",
                        "status": { "code": 2, "message": "resizer did not answer in time" },
                    },
                ],
            }],
        }] });
        assert_eq!(document, expected);
    }
}
