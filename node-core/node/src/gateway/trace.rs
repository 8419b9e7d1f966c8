//! Spans of requests to services, for distributed tracing.
//!
//! The gateway records the time until a response begins. It passes the context of that span to the
//! service in the `traceparent` header (W3C Trace Context), so that the service can add its spans.

use axum::{
    extract::Request,
    http::{HeaderMap, HeaderName, StatusCode},
};
use covey_types::{Name, trace::TraceContext};

use super::Gateway;
use crate::observe::traces::OpenSpan;

/// Header with the trace context.
const TRACEPARENT: HeaderName = HeaderName::from_static("traceparent");
/// Header with additions of other systems to the trace context.
const TRACESTATE: HeaderName = HeaderName::from_static("tracestate");

/// Span of a request whose response has not begun.
pub(super) struct RequestSpan {
    span: OpenSpan,
    /// Method and path of the request.
    name: String,
}

impl Gateway {
    /// Continues the trace of a request, or begins a trace, and passes the context on to the
    /// service. Returns `None` if the trace is not recorded; a valid `traceparent` from the client
    /// then reaches the service unchanged.
    pub(super) fn begin_span(&self, request: &mut Request) -> Option<RequestSpan> {
        let headers = request.headers_mut();
        let span = match parent_of(headers) {
            Some(parent) => OpenSpan::child_of(parent)?,
            None => self.traces.begin()?,
        };
        headers.insert(TRACEPARENT, span.context.to_string().parse().ok()?);

        // The span's name omits the query string, which may contain secrets.
        let name = format!("{} {}", request.method(), request.uri().path());
        Some(RequestSpan { span, name })
    }

    /// Ends the span of a request to an agent once the response has begun. `instance` is the agent
    /// itself, or the replica that answered.
    pub(super) fn end_span(
        &self,
        request: RequestSpan,
        agent: &Name,
        instance: &Name,
        status: StatusCode,
    ) {
        let node = match self.rpc.routes().get(instance) {
            Some(route) => route.node,
            None => self.net.node(),
        };
        let error = if status.is_server_error() {
            Some(status.to_string())
        } else {
            None
        };

        self.traces
            .end(request.span, request.name, agent.clone(), node, error);
    }
}

/// Returns the trace context of a request. Without a valid one, removes both headers of a trace.
fn parent_of(headers: &mut HeaderMap) -> Option<TraceContext> {
    // Most requests have neither, and one pass over their names costs less than three lookups.
    if !headers.keys().any(|name| name.as_str().starts_with("trace")) {
        return None;
    }

    let traceparent = headers.get(TRACEPARENT).and_then(|value| value.to_str().ok());
    let parent = traceparent.and_then(|text| text.parse::<TraceContext>().ok());
    if parent.is_none() {
        headers.remove(TRACEPARENT);
        headers.remove(TRACESTATE);
    }
    parent
}
