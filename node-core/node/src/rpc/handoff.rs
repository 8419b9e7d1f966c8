//! Transfer of stored responses in a hand-off, the planned move of an agent to another node.
//!
//! A node remembers the responses to calls with an idempotency key. The new node of an agent
//! fetches them from the old node, so that a retry after the move is not executed again
//! (invariant C4 in `rpc`).

use std::time::Duration;

use covey_types::{Name, NodeId, certificate::Role};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::{Agents, FrameTransport, NodeRpc, PeerQuery, Rpc, window::StoredResponse};
use crate::base::Base;

/// Query for a page of the stored responses of an agent; an empty page is the last.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ResponsesQuery {
    agent: Name,
    /// Last key of the previous page; empty for the first page.
    after: String,
}

impl PeerQuery for ResponsesQuery {
    const NAME: &'static str = "responses";
    const ROLE: Role = Role::Worker;
    /// Limit for all pages together, since callers wait meanwhile. A node stores at most 64 MiB of
    /// responses, which a gigabit link transfers in a third of this time.
    const TIMEOUT: Duration = Duration::from_secs(2);
    type Response = Vec<StoredResponse>;
}

/// Lets the node to which an agent is moving fetch that agent's stored responses.
pub(crate) fn start(base: &Base, rpc: &NodeRpc) {
    let requests = base.requests.clone();
    rpc.offer_responses(move |agent| {
        let requests = requests.clone();
        async move {
            requests
                .read(move |node| node.hand_off_target(&agent))
                .await
                .ok()
                .flatten()
        }
    });
}

impl<A: Agents, W: FrameTransport> Rpc<A, W> {
    /// Serves the stored responses of an agent to the node that `target_of` returns for the agent.
    pub(super) fn offer_responses<F>(&self, target_of: impl Fn(Name) -> F + Send + Sync + 'static)
    where
        F: Future<Output = Option<NodeId>> + Send + 'static,
    {
        let window = self.shared.window.clone();
        self.register(move |from, ResponsesQuery { agent, after }| {
            let target = target_of(agent.clone());
            let window = window.clone();
            async move {
                if target.await != Some(from) {
                    return None;
                }
                timeout(ResponsesQuery::TIMEOUT, window.export(&agent, &after))
                    .await
                    .ok()
            }
        });
    }

    /// Fetches an agent's stored responses from `source`, its old node. The move cannot be undone
    /// at this point, so after a failure the responses are lost, just as if `source` had crashed.
    pub(crate) async fn fetch_responses(&self, source: NodeId, agent: &Name) {
        if timeout(ResponsesQuery::TIMEOUT, self.import_pages(source, agent)).await != Ok(true) {
            tracing::warn!(%agent, peer = ?source, "stored responses did not move with the agent");
        }
    }

    /// Imports all pages of stored responses; returns `false` if `source` fails to send a page.
    async fn import_pages(&self, source: NodeId, agent: &Name) -> bool {
        let mut query = ResponsesQuery { agent: agent.clone(), after: String::new() };
        loop {
            let Some(page) = self.query(source, &query).await else {
                return false;
            };
            let Some(last) = page.last() else { return true };

            query.after.clone_from(&last.key);
            for response in page {
                self.shared.window.import(agent, response);
            }
        }
    }
}
