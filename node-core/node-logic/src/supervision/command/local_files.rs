//! Choice of the computer for an agent that writes to files of that computer.
//!
//! Files outside an agent's data folder do not follow it to another computer. An agent that writes
//! to such folders or volumes (*places*) is therefore pinned to one node. A stack of containers may
//! also have a *home*: the computer whose folders it mounts. The commands that start and edit
//! agents call these functions, so that an edit does not separate an agent from its files.

use covey_types::{
    agent::{AgentSpec, ContinuityError, SpecError, UnprotectedLocation},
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
    /// Returns [`CommandError::CannotPlace`] if moving to the requested node would leave the
    /// agent's files behind.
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
        let uses_local_files = !spec.pinning_places().is_empty();

        let Some(previous) = previous else {
            let default_pin = if uses_local_files { Some(actor) } else { None };
            return Ok(requested.or(home).or(default_pin));
        };

        // For an existing agent, the home takes precedence over the request.
        let requested = home.or(requested);

        // Even if the new version uses no local files, the update may fail and bring the previous
        // version back. The agent must then still be on the computer that has that version's files.
        if let Some(places) = UnprotectedLocation::list(&previous.spec.pinning_places())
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

        if requested.is_some() || !uses_local_files {
            return Ok(requested);
        }

        let current_host = previous
            .spec
            .instances()
            .find_map(|name| self.host_of(&name, view))
            .map(|(node, _)| node);
        Ok(current_host.or(previous.intent.pin).or(Some(actor)))
    }
}

/// Gives `spec` the agent's current home, if `spec` names a home that has left the cluster. This
/// happens in a rollback to a version from before the home computer was replaced.
pub(super) fn inherit_new_home(spec: &mut AgentSpec, previous: &AgentSpec, view: LocalView<'_>) {
    if let Some(home) = home_of(previous)
        && !has_lost_home(previous, view)
        && has_lost_home(spec, view)
    {
        spec.set_home(home);
    }
}

/// Returns the copy of `previous` against which the edit `spec` is checked.
///
/// An edit may replace a home that has left the cluster. The copy then gets the new home too, so
/// that this change is not refused.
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

    // The agent is new to this home, so all its mounts count, as at a first start.
    if let Some((_, mount)) = spec.needed_home(None) {
        check_data_is_at_home(spec, home, mount, view)?;
    }
    previous.set_home(home);
    Ok(previous)
}

/// Refuses an edit of the home computer's mounts while another node has the agent's data, because
/// the files at home are out of date during that time.
pub(super) fn check_at_home(
    spec: &AgentSpec,
    previous: &AgentSpec,
    view: LocalView<'_>,
) -> Result<(), SpecError> {
    let Some((home, mount)) = spec.needed_home(Some(previous)) else {
        return Ok(());
    };
    if view.roster.role(home).is_none() {
        return Err(ContinuityError::HomeGone { name: spec.name.clone(), mount }.into());
    }

    check_data_is_at_home(spec, home, mount, view)
}

fn home_of(spec: &AgentSpec) -> Option<NodeId> {
    spec.compose_project()?.home
}

/// Whether the home computer of `spec` is no longer a member.
fn has_lost_home(spec: &AgentSpec, view: LocalView<'_>) -> bool {
    home_of(spec).is_some_and(|home| view.roster.role(home).is_none())
}

/// Fails if a node other than `home` used the agent's data last. `mount` is named in the error.
fn check_data_is_at_home(
    spec: &AgentSpec,
    home: NodeId,
    mount: String,
    view: LocalView<'_>,
) -> Result<(), SpecError> {
    if Lineage::of(&spec.name, view)
        .primary()
        .is_none_or(|primary| primary.node == home)
    {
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
