//! Choice of the computer for an agent that writes to files of that computer.

use covey_types::{
    agent::{AgentSpec, UnprotectedPlace},
    ids::NodeId,
};

use super::NamedTarget;
use crate::{
    outbox::CommandError,
    supervision::{LocalView, Supervision},
};

impl Supervision {
    /// Returns the pin for a submitted specification. Without a `requested` one, an agent with
    /// [pinning places](AgentSpec::pinning_places) stays where it is, or starts on the node of `actor`.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::CannotPlace`] if the requested node would give the agent other files
    /// under the same path.
    pub(super) fn pin_to_files(
        &self,
        actor: NodeId,
        spec: &AgentSpec,
        requested: Option<NodeId>,
        previous: Option<&NamedTarget>,
        view: LocalView<'_>,
    ) -> Result<Option<NodeId>, CommandError> {
        let is_bound = !spec.pinning_places().is_empty();
        let Some(previous) = previous else { return Ok(requested.or(is_bound.then_some(actor))) };

        // The former places count also if the new version has none, because its update may fail.
        let former_places = UnprotectedPlace::list(&previous.spec.pinning_places());
        if let Some((places, home)) = former_places.zip(previous.intent.pin) {
            let other_node = requested.filter(|node| *node != home);
            let Some(node) = other_node else { return Ok(Some(home)) };
            if !spec.placement.shared_folders {
                let reason = format!(
                    "its files in {places} would stay behind; copy them, and use `covey move --force`"
                );
                let name = spec.name.clone();
                return Err(CommandError::CannotPlace { name, node, reasons: vec![reason] });
            }
        }

        if requested.is_some() || !is_bound {
            return Ok(requested);
        }
        let holder = previous.spec.instances().find_map(|name| Some(self.holder(&name, view)?.0));
        Ok(holder.or(previous.intent.pin).or(Some(actor)))
    }
}
