//! Traces: the path of a request through services, agents and tasks, across nodes.
//!
//! A trace begins at the gateway, or with a message that carries a trace context. The context is
//! passed on with each message that follows. Each step is a span, which the node that sends the
//! message measures and keeps in memory. To show a trace, a node collects its spans from all
//! members. With the setting `traces.endpoint`, each node also sends its spans to an OpenTelemetry
//! collector.
//!
//! For a call without a trace context, tracing neither allocates nor reads a clock.
//!
//! # Invariants
//!
//! - **Y1 Bounded.** The spans in memory, and the spans that wait for the collector, are limited in
//!   number. When the limit for memory is reached, the oldest trace is evicted as a whole.
//!
//! # Not here
//!
//! The trace context is defined in `covey_types::trace`. The spans themselves are begun by the code
//! that sends a message, such as `gateway` for requests to services.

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
