//! Logs of agents: the latest lines from the agent's node, and all lines from every node.

use std::{iter, time::Duration};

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
        let read = |node: &NodeId| {
            self.parts.rpc.logs(*node, name, lines, Some(filter), Self::COLLECT_TIMEOUT)
        };
        let responses = join_all(nodes.iter().map(read)).await;
        let is_refused =
            responses.iter().any(|response| matches!(response, Err(AgentCallError::Refused)));
        let silent = nodes.iter().zip(&responses).filter(|(_, response)| response.is_err());
        let silent = silent.map(|(node, _)| *node).collect();
        let max_lines = usize::try_from(lines.min(MAX_LOG_LINES)).unwrap_or_default();
        let newest_lines = filter.newest(responses.into_iter().flatten().flatten(), max_lines);
        // Fails if the agent is unknown, which tells an unknown agent from an empty log.
        if newest_lines.is_empty() {
            self.last_node_of(name).await?;
            if is_refused {
                return Err(AgentCallError::Refused);
            }
        }
        Ok((newest_lines, silent))
    }

    /// Returns this node and the other live members.
    fn live_nodes(&self) -> Vec<NodeId> {
        let membership = self.parts.consensus.membership();
        let membership = membership.borrow();
        let others = membership.iter().flat_map(|(_, membership)| &membership.alive);
        iter::once(&self.id).chain(others).copied().collect()
    }

    /// Returns the node that runs or last ran an agent without a route; this node by default.
    async fn last_node_of(&self, name: &Name) -> Result<NodeId, AgentCallError> {
        let views = self.view_now().await.map_err(|_| AgentCallError::NodeStopped)?;
        let agent = views.agents.iter().find(|agent| agent.id == *name);
        let agent = agent.ok_or_else(|| AgentCallError::Unknown { name: name.clone() })?;
        Ok(agent.node.unwrap_or(self.id))
    }
}
