//! Preview of the state that a node takes along or archives when it joins another cluster.

use covey_node_logic::Node;

use super::NodeHandle;
use crate::{
    base::requests::AskError,
    former_cluster::{ArchivedGroup, JoinPlan},
};

impl NodeHandle {
    /// Returns the state that this node would take to another cluster, and the state that would be
    /// archived.
    ///
    /// # Errors
    ///
    /// [`AskError::Stopped`].
    pub async fn join_plan(&self) -> Result<JoinPlan, AskError> {
        let state = self.read(Node::exported_state).await?;
        let group = self.parts.consensus.group();
        let group = group.map(|group| group.read_local(|state| ArchivedGroup::from(state)).0);
        Ok(JoinPlan::new(&state, &group.unwrap_or_default()))
    }
}
