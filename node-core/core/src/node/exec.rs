//! Right to run commands in an agent.

use covey_types::{
    agent::{AgentSpec, Intent},
    certificate::Role,
    ids::NodeId,
};

use crate::{
    node::Node,
    supervision::{desired_state, placement::is_permitted, summary_of},
};

impl Node {
    /// Checks that the user of `member` may run commands in the local instance with the
    /// specification `spec`: that user must be allowed to start the same agent on this node.
    ///
    /// `spec` is that of the instance, because any operator can replace the shared specification by
    /// one without secrets.
    ///
    /// # Errors
    ///
    /// Returns the missing right, as a fragment for the user of `member`.
    pub fn check_exec(&self, spec: &AgentSpec, member: NodeId) -> Result<(), String> {
        if self.role_of(member) < Some(Role::Operator) {
            return Err("only operators and admins may run commands".to_owned());
        }
        let Some(desired) = desired_state(&self.gossip, &spec.name) else {
            return Err("the agent was removed".to_owned());
        };
        let intent = Intent { owner: member, ..desired.intent };
        let summary = summary_of(&self.gossip, self.id());
        if !summary.is_some_and(|summary| is_permitted(spec, &intent, self.id(), summary)) {
            return Err("the computer of the agent accepts no such programs from other computers"
                .to_owned());
        }
        let rights = self.local_view().secret_rights();
        let denied_secret = spec.secrets.iter().find(|name| rights.denies_use(name, member));
        denied_secret.map_or(Ok(()), |name| {
            Err(format!("the agent has the secret {name}, which this computer may not read"))
        })
    }
}
