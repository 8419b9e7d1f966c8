//! Reads the logs of agents.
//!
//! The latest lines come from the memory of the agent's node. Older lines are spread over the
//! cluster, because agents move and each node's lines are copied to another node, so a full read
//! asks all live nodes and merges their responses.

use std::time::Duration;

use covey_types::{
    Name, NodeId,
    agent::{LogFilter, LogLine},
};
use futures::future::join_all;

use super::NodeHandle;
use crate::rpc::{AgentCallError, MAX_LOG_LINES};

impl NodeHandle {
    /// Timeout for reading an agent's output from another node.
    pub const LOGS_TIMEOUT: Duration = Duration::from_secs(5);
    /// Timeout for collecting the lines of all nodes. It is short, because a node that has failed a
    /// moment ago never responds, and a person waits for the result.
    const COLLECT_TIMEOUT: Duration = Duration::from_secs(2);

    /// Returns the latest log lines of an agent, oldest first, from the memory of the node that
    /// runs or last ran the agent; at most [`MAX_LOG_LINES`].
    ///
    /// # Errors
    ///
    /// See [`AgentCallError`].
    pub async fn recent_logs(
        &self,
        name: &Name,
        lines: u32,
    ) -> Result<Vec<LogLine>, AgentCallError> {
        let node = match self.lookup(name) {
            Some(route) => route.node,
            None => self.last_node_of(name).await?,
        };
        let filter = None;
        self.parts
            .rpc
            .logs(node, name, lines, filter, Self::LOGS_TIMEOUT)
            .await
    }

    /// Collects an agent's log from all live nodes. Returns the newest lines that match `filter`
    /// (oldest first, at most [`MAX_LOG_LINES`]), and the nodes that could not be read.
    ///
    /// # Errors
    ///
    /// [`AgentCallError::Unknown`] if there is neither a line nor an agent of this name, and
    /// [`AgentCallError::Refused`] if the agent's owner does not allow this node to read its log.
    pub async fn logs(
        &self,
        name: &Name,
        lines: u32,
        filter: &LogFilter,
    ) -> Result<(Vec<LogLine>, Vec<NodeId>), AgentCallError> {
        let nodes = self.live_nodes();
        let responses = join_all(nodes.iter().map(|node: &NodeId| {
            self.parts
                .rpc
                .logs(*node, name, lines, Some(filter), Self::COLLECT_TIMEOUT)
        }))
        .await;

        let mut all_lines = Vec::new();
        let mut unread_nodes = Vec::new();
        let mut is_refused = false;
        for (node, response) in nodes.iter().zip(responses) {
            match response {
                Ok(node_lines) => all_lines.extend(node_lines),
                Err(error) => {
                    is_refused |= matches!(error, AgentCallError::Refused);
                    unread_nodes.push(*node);
                }
            }
        }

        let max_lines = usize::try_from(lines.min(MAX_LOG_LINES)).unwrap_or_default();
        let newest_lines = filter.newest(all_lines, max_lines);
        if newest_lines.is_empty() {
            // This call fails for an unknown agent, which must not look like an empty log.
            self.last_node_of(name).await?;
            if is_refused {
                return Err(AgentCallError::Refused);
            }
        }

        Ok((newest_lines, unread_nodes))
    }

    /// Returns this node and the other live members.
    fn live_nodes(&self) -> Vec<NodeId> {
        let mut nodes = vec![self.id];
        if let Some((_, membership)) = &*self.parts.consensus.membership().borrow() {
            nodes.extend(&membership.alive);
        }
        nodes
    }

    /// Looks up in the views where an agent runs or last ran, which works even if it has no route.
    /// Returns this node if the views name none.
    async fn last_node_of(&self, name: &Name) -> Result<NodeId, AgentCallError> {
        let views = self.view_now().await.map_err(|_| AgentCallError::NodeStopped)?;
        let Some(agent) = views.agents.iter().find(|agent| agent.id == *name) else {
            return Err(AgentCallError::Unknown { name: name.clone() });
        };

        Ok(agent.node.unwrap_or(self.id))
    }
}
