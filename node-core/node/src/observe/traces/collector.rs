//! Export of spans to an OpenTelemetry collector, over HTTP with JSON.
//!
//! While the setting `traces.endpoint` names a collector, a background task sends it the new spans
//! of this node in batches. A batch that fails for a temporary reason is sent again. New spans wait
//! in a bounded queue meanwhile.

use std::{collections::BTreeMap, future::pending, sync::Arc, time::Duration};

use covey_cluster_logic::settings::Values;
use covey_node_logic::{Input, Node};
use covey_runner::http_client;
use covey_types::{NodeId, ids::TraceId};
use hyper::StatusCode;
use tokio::{
    sync::{mpsc, watch},
    time::{sleep, timeout},
};

use super::{TraceSpan, Traces, otlp, recorder::OutgoingSpans};
use crate::base::requests::RequestQueue;

/// Interval between two requests. People look for a trace some seconds after its end, so one second
/// is soon enough.
const INTERVAL: Duration = Duration::from_secs(1);
/// Timeout of a request; the default of OpenTelemetry.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Responses after which a request is repeated, by the OTLP specification.
const RETRYABLE: [StatusCode; 4] = [
    StatusCode::TOO_MANY_REQUESTS,
    StatusCode::BAD_GATEWAY,
    StatusCode::SERVICE_UNAVAILABLE,
    StatusCode::GATEWAY_TIMEOUT,
];

/// Sends the spans of this node to the collector that the settings name, until the node stops.
pub(crate) async fn export(
    traces: Traces,
    mut values: watch::Receiver<Arc<Values>>,
    requests: RequestQueue,
    inputs: mpsc::Sender<Input>,
) {
    // The current batch. It is kept for retries until the collector accepts it or rejects it for
    // good.
    let mut spans = Vec::new();
    loop {
        let collector = values.borrow_and_update().trace_endpoint.clone();
        traces.set_exported(collector.origin().is_some());

        let next_export = async {
            match collector.origin() {
                Some(origin) => {
                    sleep(INTERVAL).await;
                    origin
                }
                // No collector is configured, so wait until the settings change.
                None => pending().await,
            }
        };

        tokio::select! {
            () = inputs.closed() => return,
            changed = values.changed() => if changed.is_err() { return },
            origin = next_export => {
                if spans.is_empty() {
                    spans = take_spans(&traces);
                }
                if !spans.is_empty() && send(origin, &spans, &requests).await {
                    spans.clear();
                }
            }
        }
    }
}

/// Takes the next batch from the queue, and warns if the queue has overflowed.
fn take_spans(traces: &Traces) -> Vec<(TraceId, TraceSpan)> {
    let OutgoingSpans { spans, dropped } = traces.take_outgoing();
    if dropped > 0 {
        tracing::warn!(dropped, "spans exceed the capacity of the collector");
    }
    spans
}

/// Sends spans to the collector at `origin`. Returns `true` if we are done with them, because they
/// were accepted or rejected for good, and `false` if they should be sent again.
async fn send(origin: &str, spans: &[(TraceId, TraceSpan)], requests: &RequestQueue) -> bool {
    // The read fails only while the node stops. The ids then stand in for the names.
    let names = requests.read(node_names).await.unwrap_or_default();

    let url = format!("{origin}/v1/traces");
    let headers = [("Content-Type", "application/json")];
    let request = http_client::post(&url, &headers, otlp::document(spans, &names).to_string());

    let (reason, is_retryable) = match timeout(TIMEOUT, request).await {
        Ok(Ok((status, _))) if status.is_success() => return true,
        Ok(Ok((status, _))) => (status.to_string(), RETRYABLE.contains(&status)),
        Ok(Err(error)) => (error.to_string(), true),
        Err(_elapsed) => ("no answer in time".to_owned(), true),
    };

    let count = spans.len();
    tracing::warn!(collector = origin, reason, count, is_retryable, "spans were not accepted");
    !is_retryable
}

fn node_names(node: &Node) -> BTreeMap<NodeId, String> {
    node.nodes()
        .into_iter()
        .map(|member| (member.id, member.name))
        .collect()
}
