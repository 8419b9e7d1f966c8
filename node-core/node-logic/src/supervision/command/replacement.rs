//! Commands that replace the specification of an existing agent.
//!
//! An edit takes effect in one of two ways. A *guarded* update tries the new version instance by
//! instance, and falls back to an earlier version if one of them fails. Otherwise we restart all
//! instances at once by writing a new *intent*: the record that says whether the agent runs, and to
//! which node it is pinned. This file chooses between the two, and refuses edits after which the
//! agent would not find its data.

use covey_types::{
    agent::{AgentSpec, ContinuityError, Intent, SpecError, image::ServiceImages},
    certificate::Role,
    event::EventKind,
    ids::{Name, NodeId},
};

use super::{
    AgentOrder, NamedTarget, delete_existing, delete_replica_intents, local_files,
    remove_assignments, resolve_target, write_intent,
};
use crate::{
    gossip::GossipState,
    outbox::{CommandError, Outbox},
    records::SharedKey,
    supervision::{
        Lineage, LocalView, Supervision, Update, owner_of, proven_host::proven_host, spec_of,
        versions,
    },
};

/// How an edit affects an existing agent.
#[derive(Clone, Copy)]
struct EditPlan {
    /// The specification and its owner stay the same, so no new version is written.
    is_unchanged: bool,
    /// The new version is tried, with an earlier version to fall back to.
    is_guarded: bool,
    /// The agent's chosen node stays the same.
    keeps_pin: bool,
    /// The new specification does not require restarting all instances at once.
    keeps_instances: bool,
}

impl AgentOrder {
    /// Returns the order that replaces the specification of an agent, and keeps its pin. A stopped
    /// agent stays stopped.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::NoAgent`] if the agent is unknown.
    pub(crate) fn update(spec: AgentSpec, gossip: &GossipState) -> Result<Self, CommandError> {
        let Intent { pin, run, .. } = resolve_target(&spec.name, gossip)?.intent;
        Ok(Self {
            spec,
            pin,
            replace: true,
            run,
            data_set: None,
            has_first_data: false,
            restores_data: false,
        })
    }
}

impl Supervision {
    /// Replaces an agent. `restart` is the intent that would restart all its instances at once.
    ///
    /// For a running agent we avoid writing that intent if we can, so that the guarded update gets
    /// to replace the instances one by one.
    pub(super) fn replace_agent(
        &self,
        spec: AgentSpec,
        restart: Intent,
        previous: &NamedTarget,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        let Intent { owner: actor, pin, .. } = restart;
        let gossip = view.gossip;
        let name = spec.name.clone();
        self.check_first_folder(&spec, pin, &previous.spec, view)?;

        let plan = self.plan_edit(&spec, &restart, previous, view);
        if must_check_pin(plan, &spec, pin, view) {
            self.check_pin(&spec, &name, &restart, view)?;
        }
        let EditPlan { is_unchanged, is_guarded, keeps_pin, keeps_instances } = plan;
        let is_dropped = |instance: &Name| spec.instances().all(|kept| kept != *instance);

        if keeps_instances && keeps_pin {
            // The intent stays. Only clean up after the replicas that the edit removes.
            let mut dropped = previous.replicas_with_intent.clone();
            dropped.retain(is_dropped);
            delete_replica_intents(&dropped, out);
        } else if keeps_instances && is_unchanged {
            // Only the pin changes, which is an ordinary move.
            let moved = self.pin(&name, pin, view)?;
            delete_replica_intents(&moved.replicas_with_intent, out);
            write_intent(name.clone(), moved.intent, out);
        }

        if !is_unchanged && (is_guarded || !restart.run) {
            out.event_by(actor, EventKind::AgentUpdateRequested { name: name.clone() });
        } else if restart.run {
            out.event_by(actor, EventKind::AgentStartRequested { name: name.clone() });
        }

        let changes_intent = !keeps_instances || (!keeps_pin && !is_unchanged);
        if changes_intent || !is_unchanged {
            // The nodes were assigned for the old specification or pin, so have them chosen anew.
            remove_assignments(&previous.spec, gossip, out);
            for key in
                [SharedKey::ProvenHost, SharedKey::LearnedAnswers, SharedKey::StoppedServices]
            {
                delete_existing(previous.spec.instances().filter(is_dropped).map(key), gossip, out);
            }
        }

        if !is_unchanged {
            versions::record_edit(&name, actor, view, out);
            versions::write_next(spec, actor, is_guarded, gossip, out);
        }

        if changes_intent {
            // Removing a pin leaves the agent where it is, so that needs no restart.
            let only_unpins = keeps_instances && pin.is_none();
            let intent = if only_unpins {
                Intent { pin, moved_from: None, ..previous.intent }
            } else {
                restart
            };
            delete_replica_intents(&previous.replicas_with_intent, out);
            write_intent(name, intent, out);
        }

        Ok(())
    }

    /// Works out how replacing `previous` with `spec` affects the agent, without writing anything.
    fn plan_edit(
        &self,
        spec: &AgentSpec,
        restart: &Intent,
        previous: &NamedTarget,
        view: LocalView<'_>,
    ) -> EditPlan {
        let actor = restart.owner;
        let update = Update::of(view.gossip, &spec.name);
        let has_active_instance = previous.spec.instances().any(|instance| {
            self.host_of(&instance, view)
                .is_some_and(|(_, status)| status.phase.is_active())
        });
        let is_up = restart.run && previous.intent.run && has_active_instance;
        let keeps_pin = restart.pin == previous.intent.pin;

        // If another user submits the same specification, the owner stays as long as it is an
        // admin and the agent keeps running where it is.
        let keeps_owner = match owner_of(view.gossip, &spec.name) {
            Some(owner) if owner == actor => true,
            Some(owner) => is_up && keeps_pin && view.roster.role(owner) == Some(Role::Admin),
            None => false,
        };
        let has_failed_update = update.is_some_and(|update| update.failure().is_some());
        let is_unchanged = keeps_owner && *spec == *previous.spec && !has_failed_update;

        // Falling back is only useful if there is something to lose: a running agent, its data, or
        // the last good version of an update in progress.
        let has_unfinished_update = update.is_some_and(|update| !update.is_complete());
        let is_worth_guarding = is_up || previous.spec.keeps_state() || has_unfinished_update;
        let is_guarded =
            is_worth_guarding && versions::next_fallback(view.gossip, &spec.name, actor).is_some();

        let gains_folder = spec.data.is_some() && previous.spec.data.is_none();
        let keeps_instances = is_up && !gains_folder && (is_unchanged || is_guarded);

        EditPlan { is_unchanged, is_guarded, keeps_pin, keeps_instances }
    }

    /// Returns why an update to `spec` would be refused for the sake of the agent's data;
    /// `None` also for an unknown agent.
    pub(crate) fn continuity_error(spec: &AgentSpec, view: LocalView<'_>) -> Option<SpecError> {
        let previous = resolve_target(&spec.name, view.gossip).ok()?;
        let restores_data = false;
        check_continuity(spec, &previous, restores_data, view).err()
    }

    /// Checks an edit that gives a program its first data folder.
    ///
    /// The new folder starts with the files that the program has written so far, and those exist
    /// only on the node where it ran. The edit is refused unless each instance can start there.
    fn check_first_folder(
        &self,
        spec: &AgentSpec,
        pin: Option<NodeId>,
        previous: &AgentSpec,
        view: LocalView<'_>,
    ) -> Result<(), SpecError> {
        if spec.data.is_none() || !previous.has_temporary_folder() {
            return Ok(());
        }

        for name in previous.instances() {
            let host = match self.host_of(&name, view) {
                Some((node, _)) => Some(node),
                None => proven_host(view.gossip, &name),
            };
            let Some(host) = host else { continue };
            if view.roster.role(host).is_none() {
                continue;
            }

            let is_pinned_elsewhere =
                pin.is_some_and(|pin| pin != host && view.membership.is_present(pin));
            let is_kept = spec.instances().any(|instance| instance == name);
            let stays = is_kept && view.membership.is_present(host) && !is_pinned_elsewhere;
            if !stays {
                let computer = local_files::computer_name(host, view);
                return Err(ContinuityError::FirstFolder { name, computer }.into());
            }
        }

        Ok(())
    }

    /// Records the exact digests of `images` in the specification of an agent that `actor` owns,
    /// without a new version or a restart.
    ///
    /// Does nothing during an update, whose instances may run other images, or before this node has
    /// synchronized, when it could overwrite a later specification.
    pub(crate) fn fix_images(
        &self,
        actor: NodeId,
        name: &Name,
        images: &ServiceImages,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        let Some(current) = spec_of(gossip, name) else { return };
        let is_updating = Update::of(gossip, name).is_some_and(|update| !update.is_complete());
        let is_own = owner_of(gossip, name) == Some(actor);
        if is_updating || !self.is_settled() || !is_own {
            return;
        }

        let mut spec = AgentSpec::clone(current);
        spec.runtime.add_missing_pins(images);
        if spec != **current && spec.check().is_ok() {
            versions::rewrite_latest(spec, gossip, out);
        }
    }
}

/// Whether an edit requires that the chosen node `pin` can run the agent right now.
fn must_check_pin(
    plan: EditPlan,
    spec: &AgentSpec,
    pin: Option<NodeId>,
    view: LocalView<'_>,
) -> bool {
    if !plan.keeps_pin {
        return true;
    }
    if plan.keeps_instances && plan.is_unchanged {
        return false;
    }
    let Some(node) = pin else { return true };

    // A chosen node that is off does not keep a user from changing the agent.
    let is_off = !view.membership.is_present(node);
    if is_off && (plan.keeps_instances || pin == spec.home_of_data()) {
        return false;
    }

    // A stack may also be unable to return to its chosen node because its folders there were
    // changed in the meantime. That must not block the edit either.
    Lineage::of(&spec.name, view).originals_exclusion(node).is_none()
}

/// If `spec` goes back to earlier images, marks the newer images as skipped, so that automatic
/// updates don't install them again.
pub(super) fn skip_abandoned_images(spec: &mut AgentSpec, gossip: &GossipState) {
    let versions = versions::versions_of(gossip, &spec.name);
    let images: Vec<_> = versions.iter().map(|version| version.spec.runtime.images()).collect();
    if let Some((latest, earlier)) = images.split_last() {
        spec.runtime.skip_abandoned_images(latest, earlier);
    }
}

/// Refuses an edit after which an agent would not find its data, unless the edit leads back to data
/// that the agent had.
pub(super) fn check_continuity(
    spec: &AgentSpec,
    previous: &NamedTarget,
    restores_data: bool,
    view: LocalView<'_>,
) -> Result<(), SpecError> {
    // It is always safe to go back to the version from before an update that no instance has
    // completed. Whatever the new version did to the data will be undone.
    if let Some(update) = Update::of(view.gossip, &spec.name)
        && !update.is_complete()
        && !update.spec.instances().any(|name| update.has_passed(&name))
        && let Some(fallback) = update.fallback()
        && (**fallback.spec == *spec || fallback.spec.without_reopening(spec) == *spec)
    {
        return Ok(());
    }

    let base = local_files::with_new_home(spec, &previous.spec, view)?;
    local_files::check_at_home(spec, &base, view)?;

    // Changing between one and several replicas renames the instances, which would strand their
    // data. But concurrent edits may have stranded it already, and this edit may lead back to it.
    let has_stranded_data = spec.instances().next().is_some_and(|first| {
        Lineage::of(&first, view)
            .earlier()
            .any(|tip| tip.version.set == previous.intent.data_set)
    });
    let restores_folder = restores_data && spec.data.is_some();

    match spec.check_continuity(&base) {
        Ok(()) => Ok(()),
        Err(ContinuityError::Replicas { .. }) if has_stranded_data => Ok(()),
        Err(ContinuityError::Volume { .. } | ContinuityError::Path { .. }) if restores_folder => {
            Ok(())
        }
        Err(error) => Err(error.into()),
    }
}
