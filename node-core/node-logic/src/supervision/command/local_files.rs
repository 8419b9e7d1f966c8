//! Choice of the computer for an agent that writes to files of that computer.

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
    /// Returns the pin for a submitted specification. Without a `requested` one, an agent with
    /// [pinning places](AgentSpec::pinning_places) stays where it is, or starts on the node of `actor`.
    /// A stack that takes files from its home computer starts there.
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
        let home = spec.needed_home(previous.map(|previous| &*previous.spec));
        let home = home.map(|(node, _)| node).filter(|node| view.roster.role(*node).is_some());
        let requested = if previous.is_some() { home.or(requested) } else { requested.or(home) };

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

/// Gives a version from before the replacement of a home computer the present home.
pub(super) fn inherit_new_home(spec: &mut AgentSpec, previous: &AgentSpec, view: LocalView<'_>) {
    let home = home_of(previous).filter(|_| !has_lost_home(previous, view));
    if let Some(home) = home.filter(|_| has_lost_home(spec, view)) {
        spec.set_home(home);
    }
}

/// Returns `previous` with the home of `spec`, if that replaces a computer which is no member.
///
/// # Errors
///
/// The new home does not hold the data.
pub(super) fn with_new_home(
    spec: &AgentSpec,
    previous: &AgentSpec,
    view: LocalView<'_>,
) -> Result<AgentSpec, SpecError> {
    let mut previous = previous.clone();
    let is_replaced = has_lost_home(&previous, view) && !has_lost_home(spec, view);
    let Some(home) = home_of(spec).filter(|_| is_replaced) else { return Ok(previous) };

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

fn has_lost_home(spec: &AgentSpec, view: LocalView<'_>) -> bool {
    home_of(spec).is_some_and(|home| view.roster.role(home).is_none())
}

fn check_holder(
    spec: &AgentSpec,
    home: NodeId,
    mount: String,
    view: LocalView<'_>,
) -> Result<(), SpecError> {
    if Lineage::of(&spec.name, view).holder().is_none_or(|holder| holder.node == home) {
        return Ok(());
    }

    let computer = name_of(view.gossip, home).map_or_else(|| home.short(), str::to_owned);
    Err(ContinuityError::Away { name: spec.name.clone(), mount, computer }.into())
}
