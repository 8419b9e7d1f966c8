//! Reads the metric histories of members.
//!
//! Each member stores its own history, and other members, its *keepers*, store copies of it. A
//! history is read from the member itself if it responds, and otherwise from the newest copy.

use covey_node_logic::{
    metrics::{Metric, MetricRecord},
    node::{NodeState, NodeView},
};
use covey_types::{NodeId, Wall};
use futures::future::try_join_all;

use super::{ApiResult, Control, ErrorCode};
use crate::{
    observe::metrics::{
        MetricQuery, MetricResponse, MetricsWindow, SeriesQuery, SeriesSources, may_keep_copies,
    },
    rpc::NodeRpc,
};

/// Maximum number of pages read for one history: twice as many as the largest allowed query needs.
const MAX_PAGES: usize = 64;

/// Query for each member; see [`SeriesQuery`].
pub(super) struct HistoryRequest {
    pub(super) sources: SeriesSources,
    pub(super) window: MetricsWindow,
    pub(super) metrics: Vec<Metric>,
    /// Whether to include the metrics that agents report themselves.
    pub(super) own: bool,
}

/// History of one member in a window.
pub(super) struct MemberHistory {
    pub(super) node: NodeId,
    pub(super) name: String,
    /// Steps with measurements, oldest first; `None` if neither the member nor a keeper supplied
    /// them.
    steps: Option<Vec<MetricRecord>>,
    /// If the steps came from a keeper, the time up to which its copy reaches.
    pub(super) copy_until: Option<Wall>,
}

impl MemberHistory {
    pub(super) fn records(&self) -> &[MetricRecord] {
        self.steps.as_deref().unwrap_or_default()
    }

    /// Whether the member itself supplied the history, rather than a keeper.
    pub(super) fn is_from_member(&self) -> bool {
        self.steps.is_some() && self.copy_until.is_none()
    }
}

/// Returns the members whose history could not be read.
pub(super) fn missing(histories: &[MemberHistory]) -> Vec<NodeId> {
    histories
        .iter()
        .filter(|history| history.steps.is_none())
        .map(|history| history.node)
        .collect()
}

impl HistoryRequest {
    /// Reads the history of the member `only`, or those of all members, ordered by name.
    ///
    /// # Errors
    ///
    /// [`ErrorCode::TooManyPoints`] if a node finds the query too large, and
    /// [`ErrorCode::BadValue`] if `only` is not a member.
    pub(super) async fn read(
        &self,
        control: &Control,
        only: Option<NodeId>,
    ) -> ApiResult<Vec<MemberHistory>> {
        let views = control.view_now().await?;
        let mut members: Vec<_> = views
            .nodes
            .iter()
            .filter(|view| only.is_none_or(|node| node == view.id))
            .collect();
        if let Some(node) = only
            && members.is_empty()
        {
            return Err(ErrorCode::bad_value("node", node.to_string()).into());
        }
        members.sort_by_key(|view| (&view.name, view.id));

        let rpc = &control.node.parts.rpc;
        let reads: Vec<_> = members
            .into_iter()
            .map(|member| self.read_member(rpc, member, &views.nodes))
            .collect();
        try_join_all(reads).await
    }

    /// Reads the history of `member`, from the member itself or else from a keeper.
    async fn read_member(
        &self,
        rpc: &NodeRpc,
        member: &NodeView,
        all: &[NodeView],
    ) -> ApiResult<MemberHistory> {
        let node = member.id;
        let mut history =
            MemberHistory { node, name: member.name.clone(), steps: None, copy_until: None };

        // Don't ask a member that seems to be down, because we would only wait for the timeout.
        if member.this || matches!(member.state, NodeState::Alive | NodeState::Resuming) {
            let read_from = node;
            history.steps = self.read_pages(rpc, read_from, node).await?;
        }
        if history.steps.is_some() {
            return Ok(history);
        }

        let Some(copy) = newest_copy(rpc, node, all).await else {
            return Ok(history);
        };
        history.steps = self.read_pages(rpc, copy.keeper, node).await?;
        if history.steps.is_some() {
            history.copy_until = Some(Wall(copy.end_s.saturating_mul(1_000)));
        }

        Ok(history)
    }

    /// Reads `node`'s history page by page from `read_from`, which is either that node or one of
    /// its keepers. Returns `None` unless all pages arrive.
    async fn read_pages(
        &self,
        rpc: &NodeRpc,
        read_from: NodeId,
        node: NodeId,
    ) -> ApiResult<Option<Vec<MetricRecord>>> {
        let mut steps = Vec::new();
        let mut page_from = 0;

        for _ in 0..MAX_PAGES {
            match rpc
                .query(read_from, &MetricQuery::Series(self.query(node, page_from)))
                .await
            {
                Some(MetricResponse::Series { records, next }) => {
                    steps.extend(records);
                    let Some(next) = next else { return Ok(Some(steps)) };
                    page_from = next;
                }
                Some(MetricResponse::TooMuch { points, max }) => {
                    return Err(ErrorCode::TooManyPoints { points, max }.into());
                }
                _ => break,
            }
        }

        Ok(None)
    }

    /// Returns the query for the page of `node`'s history that starts at the second `page_from`.
    pub(super) fn query(&self, node: NodeId, page_from: u64) -> SeriesQuery {
        SeriesQuery {
            node,
            sources: self.sources.clone(),
            window: self.window,
            metrics: self.metrics.clone(),
            own: self.own,
            page_from,
        }
    }
}

/// Copy of a member's history on another member.
struct HistoryCopy {
    keeper: NodeId,
    /// End of the copy, in seconds since the Unix epoch.
    end_s: u64,
}

/// Asks the other members how far their copies of `node`'s history reach, and picks the newest.
async fn newest_copy(rpc: &NodeRpc, node: NodeId, members: &[NodeView]) -> Option<HistoryCopy> {
    let keepers: Vec<NodeId> = members
        .iter()
        .filter(|other| other.id != node && may_keep_copies(other))
        .map(|other| other.id)
        .collect();

    let mut copies = Vec::new();
    for (keeper, response) in rpc.query_all(&keepers, &MetricQuery::CopyEnd(node)).await {
        if let Some(MetricResponse::CopyEnd(Some(end_s))) = response {
            copies.push(HistoryCopy { keeper, end_s });
        }
    }

    copies.into_iter().max_by_key(|copy| (copy.end_s, copy.keeper))
}
