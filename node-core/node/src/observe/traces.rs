//! Traces: the path of a request through services, agents and tasks, across nodes.
//!
//! A trace begins at the gateway, or with a message that states a trace context. The context
//! travels with each message that follows. Each step is a span, measured by the node that sends the
//! message, and stored there in memory. A reader collects the spans of a trace from all nodes. With
//! the setting `traces.endpoint`, each node also sends its spans to an OpenTelemetry collector.
//!
//! Calls without a trace context cause no allocation for traces, and no reading of a clock.
//!
//! # Invariants
//!
//! - **Y1 Bounded.** The spans in memory, and the spans that wait for the collector, are limited in
//!   number. At the limit of the memory, the oldest trace is evicted as a whole.
//!
//! # Not here
//!
//! Trace context: `covey_types::trace`. Spans of requests to services: `gateway`; of calls and
//! tasks: `handle`.

mod collector;
mod otlp;
mod queries;
mod recorder;
mod span;

pub(crate) use queries::{SpansQuery, TraceResponse, TracesQuery};
pub(crate) use recorder::{OpenSpan, Traces};
pub use span::{TraceSpan, TraceSummary};

use crate::{base::Base, rpc::NodeRpc, settings::NodeSettings};

/// Answers the queries for the traces of this node, and starts their export.
pub(crate) fn start(base: &Base, rpc: &NodeRpc, settings: NodeSettings) -> Traces {
    let traces = Traces::new();
    queries::register(rpc, &traces);

    let export_traces = traces.clone();
    base.supervise("trace export", move |base| {
        collector::export(export_traces.clone(), settings.changes(), base.requests, base.inputs)
    });

    traces
}
