//! Commands that replace the specification of an existing agent.

use covey_types::{
    agent::{AgentSpec, ContinuityError, Intent, SpecError, image::ServiceImages},
    certificate::Role,
    event::EventKind,
    ids::{Name, NodeId},
};

use super::{
    AgentOrder, NamedTarget, delete_existing, delete_replica_intents, remove_assignments,
    resolve_target, write_intent,
};
use crate::{
    gossip::GossipState,
    outbox::{CommandError, Outbox},
    records::SharedKey,
    supervision::{
        Lineage, LocalView, Supervision, Update, name_of, owner_of, proven_host::proven_host,
        spec_of, versions,
    },
};

impl AgentOrder {
    /// Returns the order that replaces the specification of an agent, and keeps its pin. A stopped
    /// agent stays stopped.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::NoAgent`] if the agent is unknown.
    pub(crate) fn update(spec: AgentSpec, gossip: &GossipState) -> Result<Self, CommandError> {
        let Intent { pin, run, .. } = resolve_target(&spec.name, gossip)?.intent;
        Ok(Self { spec, pin, replace: true, run, first_data: None, restores_data: false })
    }
}

impl Supervision {
    /// Replaces an agent. `restart` is the intent that would restart all its instances at once.
    ///
    /// An agent that runs keeps its intent if possible, so that only the update changes instances.
    pub(super) fn replace_agent(
        &self,
        spec: AgentSpec,
        restart: Intent,
        previous: &NamedTarget,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        let Intent { owner: actor, pin, .. } = restart;
        let (gossip, name) = (view.gossip, spec.name.clone());
        self.check_first_folder(&spec, pin, &previous.spec, view)?;
        let update = Update::of(gossip, &name);
        let is_active = |instance: Name| {
            self.holder(&instance, view).is_some_and(|(_, status)| status.phase.is_active())
        };
        let is_up = restart.run && previous.intent.run && previous.spec.instances().any(is_active);
        let keeps_pin = pin == previous.intent.pin;
        // The same specification from another user changes the owner only if there is a reason.
        let keeps_owner = owner_of(gossip, &name).is_some_and(|owner| {
            owner == actor || is_up && keeps_pin && view.roster.role(owner) >= Some(Role::Operator)
        });
        let is_unchanged = keeps_owner
            && spec == *previous.spec
            && update.is_none_or(|update| update.failure().is_none());
        let is_worth_guarding = is_up
            || previous.spec.data.is_some()
            || update.is_some_and(|update| !update.is_complete());
        let is_guarded =
            is_worth_guarding && versions::next_fallback(gossip, &name, actor).is_some();
        let gains_folder = spec.data.is_some() && previous.spec.data.is_none();
        let keeps_instances = is_up && !gains_folder && (is_unchanged || is_guarded);
        // A chosen node that is off does not keep a user from changing the agent.
        let is_pin_off = pin.is_some_and(|node| !view.membership.is_present(node));
        // Neither do original folders to which it cannot return.
        let is_pin_barred = is_pin_off && pin == spec.home_of_data()
            || pin.is_some_and(|node| Lineage::of(&name, view).originals_exclusion(node).is_some());
        if !(keeps_pin && (is_pin_barred || keeps_instances && (is_unchanged || is_pin_off))) {
            self.check_pin(&spec, &name, &restart, view)?;
        }

        if keeps_instances && keeps_pin {
            let is_dropped = |replica: &&Name| spec.instances().all(|kept| kept != **replica);
            let dropped: Vec<Name> =
                previous.replicas_with_intent.iter().filter(is_dropped).cloned().collect();
            delete_replica_intents(&dropped, out);
        } else if keeps_instances && is_unchanged {
            self.pin(name.clone(), pin, view, out)?;
        }
        let changes_intent = !keeps_instances || !keeps_pin && !is_unchanged;
        if !is_unchanged && (is_guarded || !restart.run) {
            out.event_by(actor, EventKind::AgentUpdateRequested { name: name.clone() });
        } else if restart.run {
            out.event_by(actor, EventKind::AgentStartRequested { name: name.clone() });
        }
        if changes_intent || !is_unchanged {
            remove_assignments(&previous.spec, gossip, out);
            let is_dropped = |instance: &Name| spec.instances().all(|kept| kept != *instance);
            for key in [SharedKey::ProvenHost, SharedKey::StoppedServices] {
                delete_existing(previous.spec.instances().filter(is_dropped).map(key), gossip, out);
            }
        }
        if !is_unchanged {
            versions::record_edit(&name, actor, view, out);
            versions::write_next(spec, actor, is_guarded, gossip, out);
        }
        if changes_intent {
            let only_unpins = keeps_instances && pin.is_none();
            let intent = if only_unpins { Intent { pin, ..previous.intent } } else { restart };
            delete_replica_intents(&previous.replicas_with_intent, out);
            write_intent(name, intent, out);
        }
        Ok(())
    }

    /// Returns the reason why an update to `spec` would be refused for the sake of the agent's data;
    /// `None` also for an unknown agent.
    pub(crate) fn continuity_error(spec: &AgentSpec, view: LocalView<'_>) -> Option<SpecError> {
        let previous = resolve_target(&spec.name, view.gossip).ok()?;
        check_continuity(spec, &previous, false, view).err()
    }

    /// Refuses a first data folder with which a program would start away from the files it wrote.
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
            let host = self.holder(&name, view).map(|(node, _)| node);
            let host = host.or_else(|| proven_host(view.gossip, &name));
            let Some(host) = host.filter(|node| view.roster.role(*node).is_some()) else {
                continue;
            };
            let stays = view.membership.is_present(host)
                && pin.is_none_or(|pin| pin == host || !view.membership.is_present(pin))
                && spec.instances().any(|instance| instance == name);
            if !stays {
                let computer =
                    name_of(view.gossip, host).map_or_else(|| host.short(), str::to_owned);
                return Err(ContinuityError::FirstFolder { name, computer }.into());
            }
        }
        Ok(())
    }

    /// Adds the pins of `images` to an agent of `actor`, without a new version or a restart.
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
        let Some(present) = spec_of(gossip, name) else { return };
        let mut spec = AgentSpec::clone(present);
        spec.runtime.fill_pins(images);
        let is_at_rest =
            self.is_settled() && Update::of(gossip, name).is_none_or(|update| update.is_complete());
        let is_own = owner_of(gossip, name) == Some(actor);
        if is_at_rest && is_own && spec != **present && spec.check().is_ok() {
            versions::rewrite_latest(spec, gossip, out);
        }
    }
}

/// Records in `spec` the images of the latest version from which it goes back to earlier ones.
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
    // The changes of an unfinished update are undone, so the data is that of its fallback.
    let is_untried = |update: &Update<'_>| {
        !update.is_complete() && !update.spec.instances().any(|name| update.has_passed(&name))
    };
    let update = Update::of(view.gossip, &spec.name).filter(is_untried);
    let fallback = update.and_then(|update| update.fallback());
    if fallback.is_some_and(|fallback| **fallback.spec == *spec) {
        return Ok(());
    }

    let base = super::local_files::with_new_home(spec, &previous.spec, view)?;
    super::local_files::check_at_home(spec, &base, view)?;

    // Concurrent edits can leave data under the name of an instance that no longer exists.
    let has_stranded_data = spec.instances().next().is_some_and(|first| {
        Lineage::of(&first, view).earlier().any(|tip| tip.version.set == previous.intent.data_set)
    });
    match spec.check_continuity(&base) {
        Err(ContinuityError::Replicas { .. }) if has_stranded_data => Ok(()),
        Err(ContinuityError::Volume { .. } | ContinuityError::Path { .. })
            if restores_data && spec.data.is_some() =>
        {
            Ok(())
        }
        result => Ok(result?),
    }
}
