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
        self.parts.rpc.logs(node, name, lines, None, Self::LOGS_TIMEOUT).await
    }

    /// Returns the newest selected log lines of an agent, oldest first, from all nodes that have
    /// original or replicated lines; at most [`MAX_LOG_LINES`]. Also returns the live nodes that
    /// did not respond.
    ///
    /// # Errors
    ///
    /// [`AgentCallError::Unknown`] if there is neither a line nor an agent of this name, and
    /// [`AgentCallError::Refused`] if the owner of the agent keeps its lines from this node.
    pub async fn logs(
        &self,
        name: &Name,
        lines: u32,
        filter: &LogFilter,
    ) -> Result<(Vec<LogLine>, Vec<NodeId>), AgentCallError> {
        let nodes = self.live_nodes();
        let responses = join_all(nodes.iter().map(|node: &NodeId| {
            self.parts.rpc.logs(*node, name, lines, Some(filter), Self::COLLECT_TIMEOUT)
        }))
        .await;

        let mut all_lines = Vec::new();
        let mut silent = Vec::new();
        let mut is_refused = false;
        for (node, response) in nodes.iter().zip(responses) {
            match response {
                Ok(node_lines) => all_lines.extend(node_lines),
                Err(error) => {
                    is_refused |= matches!(error, AgentCallError::Refused);
                    silent.push(*node);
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

        Ok((newest_lines, silent))
    }

    /// Returns this node and the other live members.
    fn live_nodes(&self) -> Vec<NodeId> {
        let mut nodes = vec![self.id];
        if let Some((_, membership)) = &*self.parts.consensus.membership().borrow() {
            nodes.extend(&membership.alive);
        }
        nodes
    }

    /// Returns the node that runs or last ran an agent without a route; this node by default.
    async fn last_node_of(&self, name: &Name) -> Result<NodeId, AgentCallError> {
        let views = self.view_now().await.map_err(|_| AgentCallError::NodeStopped)?;
        let Some(agent) = views.agents.iter().find(|agent| agent.id == *name) else {
            return Err(AgentCallError::Unknown { name: name.clone() });
        };

        Ok(agent.node.unwrap_or(self.id))
    }
}
