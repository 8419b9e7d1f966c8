//! Spans of requests to services.

use axum::{
    extract::Request,
    http::{HeaderName, StatusCode},
};
use covey_types::{Name, trace::TraceContext};

use super::Gateway;
use crate::observe::traces::OpenSpan;

/// Header with the trace context.
const TRACEPARENT: HeaderName = HeaderName::from_static("traceparent");
/// Header with additions of other systems to the trace context.
const TRACESTATE: HeaderName = HeaderName::from_static("tracestate");

/// Span of a request, and its name.
pub(super) type RequestSpan = (OpenSpan, String);

impl Gateway {
    /// Continues the trace of a request, or begins a trace, and passes the context on to the
    /// service. The context of a trace that is not recorded passes unchanged.
    pub(super) fn begin_span(&self, request: &mut Request) -> Option<RequestSpan> {
        let headers = request.headers_mut();
        let traceparent = headers.get(TRACEPARENT).and_then(|value| value.to_str().ok());
        let span = match traceparent.and_then(|text| text.parse::<TraceContext>().ok()) {
            Some(parent) => OpenSpan::child_of(parent)?,
            None => {
                headers.remove(TRACEPARENT);
                headers.remove(TRACESTATE);
                self.traces.begin()?
            }
        };
        headers.insert(TRACEPARENT, span.context.to_string().parse().ok()?);
        // The span's name omits the query string, which may contain secrets.
        Some((span, format!("{} {}", request.method(), request.uri().path())))
    }

    /// Ends the span of a request to an agent once the response has begun. `instance` is the agent
    /// itself, or the replica that answered.
    pub(super) fn end_span(
        &self,
        (span, name): RequestSpan,
        agent: &Name,
        instance: &Name,
        status: StatusCode,
    ) {
        let node = self.rpc.routes().get(instance).map_or(self.net.node(), |route| route.node);
        let error = status.is_server_error().then(|| status.to_string());
        self.traces.end(span, name, agent.clone(), node, error);
    }
}
