//! Spans that this node measured.
//!
//! A caller begins an `OpenSpan` before it sends a message, and ends it when the response has
//! arrived. Finished spans are kept in memory, grouped by trace. If an OpenTelemetry collector is
//! configured, they are also queued for export.

use std::{
    collections::{BTreeMap, VecDeque},
    mem,
    sync::Arc,
    time::{Duration, Instant},
};

use covey_cluster_logic::call_limits::{Bucket, Quota};
use covey_os::{clock, entropy};
use covey_types::{
    DurationExt as _, Name, NodeId,
    ids::{SpanId, TraceId},
    trace::TraceContext,
};
use parking_lot::Mutex;

use super::{TraceSpan, TraceSummary};

/// Maximum number of spans in memory: a thousand requests of ten steps take some 3 MB.
const MAX_SPANS: usize = 10_000;
/// Maximum number of traces in memory, which is twenty times as many as the user sees in a list.
const MAX_TRACES: usize = 2_000;
/// Maximum number of spans of one trace.
const MAX_SPANS_OF_TRACE: usize = 1_000;
/// Maximum length of a name or an error, in bytes: a path, or a sentence.
const MAX_TEXT: usize = 200;
/// Maximum encoded size of a span without its texts, in bytes.
const SPAN_OVERHEAD: usize = 200;
/// Maximum number of traces in a response. This is twice as many as the user sees in a list,
/// because each node knows different traces, and their responses are merged.
const MAX_SUMMARIES: usize = 200;
/// Maximum number of spans that wait for the collector; the default of OpenTelemetry.
const MAX_OUTGOING: usize = 2_048;
/// Maximum rate of new traces for requests without a context. The rate is high enough to sample
/// every kind of request, and low enough to cost little under load.
const NEW_TRACES: Quota = Quota { count: 10, per: Duration::from_secs(1), burst: 10 };

// All spans of a trace must fit into one response.
const _: () =
    assert!(MAX_SPANS_OF_TRACE * (2 * MAX_TEXT + SPAN_OVERHEAD) < crate::rpc::MAX_BODY_LEN);

/// The spans that this node has measured, grouped by trace; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Traces(Arc<TracesInner>);

#[derive(Debug)]
struct TracesInner {
    /// Instant from which the rate limiter `new_traces` measures time.
    started: Instant,
    state: Mutex<TracesState>,
}

#[derive(Debug, Default)]
struct TracesState {
    traces: BTreeMap<TraceId, Vec<TraceSpan>>,
    /// Keys of `traces`, the oldest first.
    order: VecDeque<TraceId>,
    /// Number of spans in `traces`.
    count: usize,
    /// Rate limiter for the traces that this node begins.
    new_traces: Bucket,
    /// Spans that wait for the collector; `None` without a collector.
    outgoing: Option<OutgoingSpans>,
}

/// Spans that wait for the collector.
#[derive(Debug, Default)]
pub(super) struct OutgoingSpans {
    pub(super) spans: Vec<(TraceId, TraceSpan)>,
    /// Number of spans beyond [`MAX_OUTGOING`], which were dropped.
    pub(super) dropped: u64,
}

/// Span that has begun.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OpenSpan {
    /// Context to attach to the messages sent during this span, so that their spans become its
    /// children.
    pub(crate) context: TraceContext,
    parent: Option<SpanId>,
    start_us: u64,
    started_at: Instant,
}

impl OpenSpan {
    /// Begins a child span of `parent`; `None` if the trace is not recorded.
    pub(crate) fn child_of(parent: TraceContext) -> Option<Self> {
        if parent.sampled {
            Self::begin(parent.trace, Some(parent.span))
        } else {
            None
        }
    }

    fn begin(trace: TraceId, parent: Option<SpanId>) -> Option<Self> {
        let context = TraceContext { trace, span: SpanId(entropy::bytes().ok()?), sampled: true };
        Some(Self { context, parent, start_us: clock::wall_micros(), started_at: Instant::now() })
    }
}

impl Traces {
    pub(crate) fn new() -> Self {
        Self(Arc::new(TracesInner { started: Instant::now(), state: Mutex::default() }))
    }

    /// Begins a new trace, and returns its root span; `None` if the rate limit `NEW_TRACES` is used
    /// up.
    pub(crate) fn begin(&self) -> Option<OpenSpan> {
        let now = self.0.started.elapsed().saturating_nanos();
        let granted_tokens = self.0.state.lock().new_traces.take(now, &NEW_TRACES, 1);
        let is_admitted = granted_tokens == 1;
        if !is_admitted {
            return None;
        }

        let trace = TraceId(entropy::bytes().ok()?);
        OpenSpan::begin(trace, None)
    }

    /// Ends a span of `agent` on `node`, and stores it.
    pub(crate) fn end(
        &self,
        span: OpenSpan,
        name: String,
        agent: Name,
        node: NodeId,
        error: Option<String>,
    ) {
        let OpenSpan { context, parent, start_us, started_at } = span;
        let span = TraceSpan {
            id: context.span,
            parent,
            name: shorten(name),
            agent,
            node,
            start_us,
            duration_us: started_at.elapsed().saturating_micros(),
            error: error.map(shorten),
        };

        self.0.state.lock().store(context.trace, span);
    }

    /// Summarizes the newest traces.
    pub(crate) fn newest(&self) -> Vec<TraceSummary> {
        let state = self.0.state.lock();
        state
            .order
            .iter()
            .rev()
            .take(MAX_SUMMARIES)
            .filter_map(|trace| state.summary(*trace))
            .collect()
    }

    /// Returns the spans of a trace; none if the trace is unknown.
    pub(crate) fn spans(&self, trace: TraceId) -> Vec<TraceSpan> {
        self.0.state.lock().traces.get(&trace).cloned().unwrap_or_default()
    }

    /// Turns the queue of spans for the collector on or off. Turning it off drops the queued spans.
    pub(super) fn set_exported(&self, is_exported: bool) {
        let mut state = self.0.state.lock();
        if !is_exported {
            state.outgoing = None;
        } else if state.outgoing.is_none() {
            state.outgoing = Some(OutgoingSpans::default());
        }
    }

    /// Takes the spans that wait for the collector.
    pub(super) fn take_outgoing(&self) -> OutgoingSpans {
        self.0
            .state
            .lock()
            .outgoing
            .as_mut()
            .map(mem::take)
            .unwrap_or_default()
    }
}

impl TracesState {
    /// Summarizes the spans of a trace; `None` if the trace is unknown.
    fn summary(&self, trace: TraceId) -> Option<TraceSummary> {
        let spans = self.traces.get(&trace)?;
        spans
            .iter()
            .map(|span| TraceSummary::from_span(trace, span))
            .reduce(TraceSummary::merged)
    }

    /// Stores a span. Beyond the capacity, the oldest trace is evicted as a whole.
    fn store(&mut self, trace: TraceId, span: TraceSpan) {
        if let Some(outgoing) = &mut self.outgoing {
            if outgoing.spans.len() < MAX_OUTGOING {
                outgoing.spans.push((trace, span.clone()));
            } else {
                outgoing.dropped += 1;
            }
        }

        // Most traces have a single span, but the first push to an empty `Vec` would allocate room
        // for four.
        let spans = self.traces.entry(trace).or_insert_with(|| Vec::with_capacity(1));
        if spans.is_empty() {
            self.order.push_back(trace);
        }
        if spans.len() >= MAX_SPANS_OF_TRACE {
            return;
        }

        spans.push(span);
        self.count += 1;

        while (self.count > MAX_SPANS || self.order.len() > MAX_TRACES)
            && let Some(oldest) = self.order.pop_front()
        {
            self.count -= self.traces.remove(&oldest).map_or(0, |spans| spans.len());
        }
    }
}

fn shorten(mut text: String) -> String {
    text.truncate(text.floor_char_boundary(MAX_TEXT));
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn oldest_traces_are_evicted_whole() {
        let traces = Traces::new();
        let ids: Vec<TraceId> = (0..=10).map(|number| TraceId([number; 16])).collect();
        for trace in &ids {
            for _ in 0..=MAX_SPANS_OF_TRACE {
                end(&traces, OpenSpan::begin(*trace, None));
            }
        }

        let counts: Vec<usize> = ids.iter().map(|trace| traces.spans(*trace).len()).collect();

        assert_eq!(counts, [[0].as_slice(), &[MAX_SPANS_OF_TRACE; 10]].concat());
        assert_eq!(traces.newest().first().map(|newest| newest.trace), Some(ids[10]));
    }

    #[test]
    fn traces_of_one_span_take_bounded_memory() {
        let traces = Traces::new();

        for number in (0..u128::MAX).take(MAX_TRACES + 1) {
            end(&traces, OpenSpan::begin(TraceId(number.to_be_bytes()), None));
        }

        let capacity: usize = traces.0.state.lock().traces.values().map(Vec::capacity).sum();
        assert_eq!(capacity, MAX_TRACES);
        assert!(traces.spans(TraceId([0; 16])).is_empty());
    }

    #[test]
    fn requests_beyond_the_rate_begin_no_trace() {
        let traces = Traces::new();

        let trace_count = (0..1_000).filter(|_| traces.begin().is_some()).count();

        assert!((10..1_000).contains(&trace_count), "{trace_count}");
    }

    #[test]
    fn trace_that_is_not_recorded_has_no_spans() {
        let parent = OpenSpan::begin(TraceId([1; 16]), None).unwrap().context;

        assert!(OpenSpan::child_of(TraceContext { sampled: false, ..parent }).is_none());
        let child = OpenSpan::child_of(parent).unwrap();
        assert_eq!((child.context.trace, child.parent), (parent.trace, Some(parent.span)));
    }

    fn end(traces: &Traces, span: Option<OpenSpan>) {
        let agent = Name::new("greeter").unwrap();
        traces.end(span.unwrap(), "agent.call greet".to_owned(), agent, NodeId([1; 32]), None);
    }
}
