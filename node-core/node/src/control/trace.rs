//! Commands to read traces.

use std::{cmp::Reverse, collections::BTreeMap};

use covey_types::{NodeId, ids::TraceId};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    ApiResult, Control, ListTraces,
    event::causal,
    metrics::{present, query_nodes},
};
use crate::observe::{
    monitor::{MetricAnswer, MetricQuestion},
    traces::{TraceSpan, TraceSummary},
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
const LISTED: usize = 100;

pub(super) async fn list(control: &Control, _: ListTraces) -> ApiResult<TraceList> {
    let (answers, silent) = query(control, MetricQuestion::Traces).await?;
    let mut found: BTreeMap<TraceId, TraceSummary> = BTreeMap::new();
    for answer in answers {
        let MetricAnswer::Traces { traces, .. } = answer else { continue };
        for part in traces {
            let summary = match found.remove(&part.trace) {
                Some(other) => other.merged(part),
                None => part,
            };
            found.insert(summary.trace, summary);
        }
    }
    let mut traces: Vec<TraceSummary> = found.into_values().collect();
    traces.sort_by_key(|trace| Reverse(trace.start_us));
    traces.truncate(LISTED);
    Ok(TraceList { traces, silent })
}

pub(super) async fn get(control: &Control, request: GetTrace) -> ApiResult<TraceView> {
    let (answers, silent) = query(control, MetricQuestion::Spans(request.trace)).await?;
    let mut spans: Vec<TraceSpan> = Vec::new();
    for answer in answers {
        if let MetricAnswer::Spans { spans: part, .. } = answer {
            spans.extend(part);
        }
    }
    spans.sort_by_key(|span| span.start_us);
    Ok(TraceView { spans: causal(spans, |span| (span.id, span.parent)), silent })
}

/// Queries all members that are up. Returns their answers, and the nodes without one.
async fn query(
    control: &Control,
    question: MetricQuestion,
) -> ApiResult<(Vec<MetricAnswer>, Vec<NodeId>)> {
    let nodes: Vec<NodeId> = present(control).await?.into_iter().map(|(node, _)| node).collect();
    let (mut answers, mut silent) = (Vec::new(), Vec::new());
    for (node, answer) in query_nodes(control, &nodes, &question).await? {
        match answer {
            Some(answer) => answers.push(answer),
            None => silent.push(node),
        }
    }
    Ok((answers, silent))
}
