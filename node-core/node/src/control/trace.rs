//! Commands to read traces.
//!
//! A trace follows one request through services, agents and tasks, and a span is one of its steps.
//! The spans of a trace are spread over the nodes, so each command asks all members that are up
//! and merges their responses.

use std::{cmp::Reverse, collections::BTreeMap};

use covey_types::{NodeId, ids::TraceId};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, ListTraces, event::causal, metrics::query_live_members};
use crate::{
    observe::traces::{SpansQuery, TraceResponse, TraceSpan, TraceSummary, TracesQuery},
    rpc::PeerQuery,
};

/// Newest traces of all members that are up.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct TraceList {
    /// Traces, at most 100, newest first.
    pub traces: Vec<TraceSummary>,
    /// Nodes that did not reply.
    pub silent: Vec<NodeId>,
}

/// Reads a trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct GetTrace {
    pub trace: TraceId,
}

/// Spans of a trace, as far as members that are up still store them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct TraceView {
    /// Spans: parents before children, otherwise ordered by start. Times are on the clock of this
    /// node.
    pub spans: Vec<TraceSpan>,
    /// Nodes that did not reply.
    pub silent: Vec<NodeId>,
}

/// Maximum number of listed traces.
const MAX_LISTED: usize = 100;

pub(super) async fn list(control: &Control, _: ListTraces) -> ApiResult<TraceList> {
    let (parts, silent) = collect(control, &TracesQuery).await?;

    // A trace that crossed several nodes has a partial summary on each of them.
    let mut summaries: BTreeMap<TraceId, TraceSummary> = BTreeMap::new();
    for part in parts {
        let summary = match summaries.remove(&part.trace) {
            Some(earlier_part) => earlier_part.merged(part),
            None => part,
        };
        summaries.insert(summary.trace, summary);
    }

    let mut traces: Vec<TraceSummary> = summaries.into_values().collect();
    traces.sort_by_key(|trace| Reverse(trace.start_us));
    traces.truncate(MAX_LISTED);

    Ok(TraceList { traces, silent })
}

pub(super) async fn get(control: &Control, request: GetTrace) -> ApiResult<TraceView> {
    let (mut spans, silent) = collect(control, &SpansQuery { trace: request.trace }).await?;
    spans.sort_by_key(|span| span.start_us);
    Ok(TraceView { spans: causal(spans, |span| (span.id, span.parent)), silent })
}

/// Queries all members that are up. Returns their traces or spans, and the members that did not
/// reply.
async fn collect<T>(
    control: &Control,
    query: &impl PeerQuery<Response = TraceResponse<T>>,
) -> ApiResult<(Vec<T>, Vec<NodeId>)> {
    let mut items = Vec::new();
    let mut silent = Vec::new();
    for (node, response) in query_live_members(control, query).await? {
        match response {
            Some(response) => items.extend(response.items),
            None => silent.push(node),
        }
    }

    Ok((items, silent))
}
