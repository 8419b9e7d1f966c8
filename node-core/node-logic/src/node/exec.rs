//! Right to run commands in an agent.

use covey_types::{agent::AgentSpec, ids::NodeId};

use crate::{node::Node, supervision::check_exec};

impl Node {
    /// Checks that the user of `member` may run commands in the local instance with the
    /// specification `spec`: that user must be allowed to start the same agent on this node.
    ///
    /// `spec` must be the specification with which the instance was started, not the latest one.
    /// Otherwise an admin could publish a version without secrets, pass this check, and read the
    /// secrets from the instance that is still running.
    ///
    /// # Errors
    ///
    /// Returns the missing right, as part of a sentence to show to the user of `member`.
    pub fn check_exec(&self, spec: &AgentSpec, member: NodeId) -> Result<(), String> {
        check_exec(spec, self.id(), member, self.local_view())
    }
}
