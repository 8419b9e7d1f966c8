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
        let addresses = self.read(Node::exported_address_names).await?;
        let Some(group) = self.parts.consensus.group() else {
            return Ok(JoinPlan::new(&state, &addresses, &ArchivedGroup::default()));
        };

        let (archived_group, _revision) = group.read_local(|cluster| ArchivedGroup::from(cluster));
        Ok(JoinPlan::new(&state, &addresses, &archived_group))
    }
}
