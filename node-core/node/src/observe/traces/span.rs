//! Spans, and summaries of traces.

use covey_types::{
    Name, NodeId,
    ids::{SpanId, TraceId},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Step of a trace: a request to a service, a call of an agent, or an attempt of a task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct TraceSpan {
    pub id: SpanId,
    /// Span that caused this span. It may be missing from the trace, because Covey does not store
    /// the spans that programs create themselves.
    pub parent: Option<SpanId>,
    /// Operation, such as `GET /photos`, `agent.call greet` or `task 17`.
    pub name: String,
    pub agent: Name,
    /// Node that ran the agent or, if that is unknown, the node that sent the message.
    pub node: NodeId,
    /// Start in microseconds since the Unix epoch.
    pub start_us: u64,
    /// Time until the response, in microseconds.
    pub duration_us: u64,
    /// Reason of a failure.
    pub error: Option<String>,
}

/// Summary of a trace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct TraceSummary {
    pub trace: TraceId,
    /// Name of the first span.
    pub name: String,
    /// Start of the first span, in microseconds since the Unix epoch.
    pub start_us: u64,
    /// Time until the end of the last span, in microseconds.
    pub duration_us: u64,
    /// Number of spans.
    pub spans: u32,
    /// Number of failed spans.
    pub errors: u32,
    /// Agent of the first span; `None` from a node of an earlier version.
    #[serde(default)]
    pub agent: Option<Name>,
}

impl TraceSummary {
    /// Summarizes a single span.
    pub(super) fn from_span(trace: TraceId, span: &TraceSpan) -> Self {
        Self {
            trace,
            name: span.name.clone(),
            start_us: span.start_us,
            duration_us: span.duration_us,
            spans: 1,
            errors: span.error.is_some().into(),
            agent: Some(span.agent.clone()),
        }
    }

    /// Combines two summaries of different spans of a trace.
    pub(crate) fn merged(self, other: Self) -> Self {
        let end = self.end_us().max(other.end_us());
        let spans = self.spans.saturating_add(other.spans);
        let errors = self.errors.saturating_add(other.errors);

        let first = if other.start_us < self.start_us { other } else { self };
        Self { duration_us: end.saturating_sub(first.start_us), spans, errors, ..first }
    }

    fn end_us(&self) -> u64 {
        self.start_us.saturating_add(self.duration_us)
    }
}
