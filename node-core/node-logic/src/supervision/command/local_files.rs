//! Choice of the computer for an agent that writes to files of that computer.
//!
//! Files outside an agent's data folder do not follow it to another computer. An agent that writes
//! to such places, folders or volumes, is therefore pinned to one node. A stack may also have a
//! home: the computer whose folders it mounts. The commands that start and edit agents call these
//! functions, so that an edit does not separate an agent from its files.

use covey_types::{
    agent::{AgentSpec, ContinuityError, SpecError, UnprotectedPlace},
    ids::NodeId,
};

use super::NamedTarget;
use crate::{
    outbox::CommandError,
    supervision::{Lineage, LocalView, Supervision, name_of},
};

impl Supervision {
    /// Returns the pin for a submitted specification. If no pin is `requested`, an agent with
    /// [pinning places](AgentSpec::pinning_places) stays where it is, or starts on the node of
    /// `actor`. A stack that takes files from its home computer starts there.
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
        let home = spec
            .needed_home(previous.map(|previous| &*previous.spec))
            .map(|(node, _)| node)
            .filter(|node| view.roster.role(*node).is_some());
        let is_bound = !spec.pinning_places().is_empty();

        let Some(previous) = previous else {
            let default_pin = if is_bound { Some(actor) } else { None };
            return Ok(requested.or(home).or(default_pin));
        };

        // For an existing agent, the home takes precedence over the request.
        let requested = home.or(requested);

        // The former places count even if the new version has none, because its update may fail.
        if let Some(places) = UnprotectedPlace::list(&previous.spec.pinning_places())
            && let Some(former_pin) = previous.intent.pin
        {
            let node = requested.unwrap_or(former_pin);
            if node == former_pin {
                return Ok(Some(former_pin));
            }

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

        let holder = previous
            .spec
            .instances()
            .find_map(|name| self.holder(&name, view))
            .map(|(node, _)| node);
        Ok(holder.or(previous.intent.pin).or(Some(actor)))
    }
}

/// Gives `spec` the present home of the agent, if `spec` is an old version whose home computer has
/// been replaced since.
pub(super) fn inherit_new_home(spec: &mut AgentSpec, previous: &AgentSpec, view: LocalView<'_>) {
    if let Some(home) = home_of(previous)
        && !has_lost_home(previous, view)
        && has_lost_home(spec, view)
    {
        spec.set_home(home);
    }
}

/// Returns a copy of `previous`. If its home is no longer a member, it gets the home of `spec`.
///
/// # Errors
///
/// Fails if the new home does not hold the data.
pub(super) fn with_new_home(
    spec: &AgentSpec,
    previous: &AgentSpec,
    view: LocalView<'_>,
) -> Result<AgentSpec, SpecError> {
    let mut previous = previous.clone();
    let Some(home) = home_of(spec) else { return Ok(previous) };
    let is_replaced = has_lost_home(&previous, view) && !has_lost_home(spec, view);
    if !is_replaced {
        return Ok(previous);
    }

    if let Some((_, mount)) = spec.needed_home(None) {
        check_holder(spec, home, mount, view)?;
    }
    previous.set_home(home);
    Ok(previous)
}

/// Refuses an edit that concerns the files of the home computer, while the data is elsewhere.
pub(super) fn check_at_home(
    spec: &AgentSpec,
    previous: &AgentSpec,
    view: LocalView<'_>,
) -> Result<(), SpecError> {
    let Some((home, mount)) = spec.needed_home(Some(previous)) else { return Ok(()) };
    if view.roster.role(home).is_none() {
        return Err(ContinuityError::HomeGone { name: spec.name.clone(), mount }.into());
    }

    check_holder(spec, home, mount, view)
}

fn home_of(spec: &AgentSpec) -> Option<NodeId> {
    spec.compose_project()?.home
}

/// Whether the home computer of `spec` is no longer a member.
fn has_lost_home(spec: &AgentSpec, view: LocalView<'_>) -> bool {
    home_of(spec).is_some_and(|home| view.roster.role(home).is_none())
}

/// Fails if a node other than `home` used the agent's data last. `mount` is named in the error.
fn check_holder(
    spec: &AgentSpec,
    home: NodeId,
    mount: String,
    view: LocalView<'_>,
) -> Result<(), SpecError> {
    if Lineage::of(&spec.name, view).holder().is_none_or(|holder| holder.node == home) {
        return Ok(());
    }

    let computer = computer_name(home, view);
    Err(ContinuityError::Away { name: spec.name.clone(), mount, computer }.into())
}

/// Returns the name of `node` for an error message, or its short id if the name is unknown.
pub(super) fn computer_name(node: NodeId, view: LocalView<'_>) -> String {
    match name_of(view.gossip, node) {
        Some(name) => name.to_owned(),
        None => node.short(),
    }
}
