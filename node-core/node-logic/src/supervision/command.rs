//! Commands of users to supervision: a command changes only the desired state.

mod image_volumes;
mod local_files;
mod replacement;

use std::sync::Arc;

use covey_cluster_logic::cluster_state::Voters;
use covey_types::{
    agent::{
        AgentPhase, AgentSpec, DataSetId, Intent, PartitionClass, PlacementStrategy, RuntimeKind,
        SpecError,
    },
    event::EventKind,
    ids::{Name, NodeId},
};

use crate::{
    gossip::GossipState,
    outbox::{CommandError, Outbox},
    records::{Amendment, SharedKey, SharedValue},
    supervision::{
        LocalView, Supervision,
        desired::{amend, chosen_pin},
        desired_state, intent_of, placement,
        relations::cycle,
        start_failure::data_exclusion,
        stored_agent,
        tcp_ports::{choose_numbers, moves_by_hand_off},
        versions,
    },
};

/// Specification that a user submits.
#[derive(Clone, Debug)]
pub struct AgentOrder {
    pub spec: AgentSpec,
    /// Preferred node.
    pub pin: Option<NodeId>,
    /// `true` to permit replacing an agent of the same name.
    pub replace: bool,
    /// `false` to leave the agent stopped.
    pub run: bool,
    /// Data set that has the first files of a new agent already.
    pub first_data: Option<DataSetId>,
    /// `true` if the data that this specification had is restored with it.
    pub restores_data: bool,
}

/// Agent, replicated agent or replica behind a requested name.
struct NamedTarget {
    spec: Arc<AgentSpec>,
    /// Intent under exactly this name, without the pin of a planned move.
    intent: Intent,
    /// Effective intent. For a replica, its generation includes that of the replicated agent.
    effective: Intent,
    /// Replicas that have separate intents. A command for the whole replicated agent deletes these
    /// intents.
    replicas_with_intent: Vec<Name>,
}

impl Supervision {
    /// Requests the start of an agent.
    ///
    /// # Errors
    ///
    /// Fails if the specification is invalid, no quorum is reachable for an exclusive agent, a name
    /// or a port number is in use and may not be replaced, the relations are cyclic, or the chosen
    /// node cannot run the agent.
    pub fn start_agent(
        &self,
        actor: NodeId,
        AgentOrder { mut spec, pin, replace, run, first_data, restores_data }: AgentOrder,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        spec.check()?;
        self.check_quorum(&spec)?;
        // The server of an endpoint runs on the node of the user who shares it.
        let pin = pin.or((spec.runtime.kind() == RuntimeKind::Endpoint).then_some(actor));
        let gossip = view.gossip;
        let name = spec.name.clone();
        let previous = stored_agent(gossip, &name)
            .is_some()
            .then(|| resolve_target(&name, gossip))
            .transpose()?;
        if previous.is_some() && !replace {
            return Err(CommandError::AgentExists { name });
        }
        let copies = spec.instances().filter(|copy| spec.replica_count() > 1 && *copy != name);
        let new_names = copies.chain(previous.is_none().then(|| name.clone()));
        let is_taken = |copy: &Name| {
            stored_agent(gossip, copy).is_some()
                || desired_state(gossip, copy).is_some_and(|desired| desired.spec.name != name)
        };
        if let Some(name) = new_names.into_iter().find(is_taken) {
            return Err(CommandError::AgentExists { name });
        }
        if let Some(previous) = &previous {
            spec.inherit_data_folder(&previous.spec);
            local_files::inherit_new_home(&mut spec, &previous.spec, view);
        }
        let pin = self.pin_to_files(actor, &spec, pin, previous.as_ref(), view)?;
        choose_numbers(&mut spec, previous.as_ref().map(|previous| &*previous.spec), gossip)?;
        if let Some(path) = cycle(&spec, &self.relations, gossip) {
            return Err(SpecError::Cycle { path }.into());
        }
        let generation = previous.as_ref().map_or(0, |previous| previous.intent.generation + 1);
        let mut data_set = previous
            .as_ref()
            .map(|previous| previous.intent.data_set)
            .or(first_data)
            .unwrap_or_default();
        // Drawn before the agent has a folder, so that a command from a node that has missed the
        // first folder writes the same data set.
        let may_have_data =
            matches!(spec.runtime.kind(), RuntimeKind::Program | RuntimeKind::Project);
        if may_have_data && data_set == DataSetId::default() {
            data_set = DataSetId(1 + out.random_below(u64::MAX));
        }
        let has_first_data = first_data.is_some()
            || previous.as_ref().is_some_and(|previous| previous.intent.has_first_data);
        let intent =
            Intent { run, generation, moves: 0, pin, owner: actor, data_set, has_first_data };
        if let Some(previous) = previous {
            spec.runtime.inherit_images(&previous.spec.runtime);
            replacement::check_continuity(&spec, &previous, restores_data, view)?;
            replacement::skip_abandoned_images(&mut spec, gossip);
            return self.replace_agent(spec, intent, &previous, view, out);
        }
        self.check_pin(&spec, &name, &intent, view)?;
        if run {
            out.event_by(actor, EventKind::AgentStartRequested { name: name.clone() });
        }
        versions::write_first(spec, gossip, out);
        write_intent(name, intent, out);
        Ok(())
    }

    /// Checks that the Raft group can grant the agent, if the agent is exclusive.
    fn check_quorum(&self, spec: &AgentSpec) -> Result<(), CommandError> {
        let voters @ Voters { have, need } = self.voters();
        let lacks_quorum = spec.class == PartitionClass::Exclusive && !voters.has_quorum();
        if lacks_quorum { Err(CommandError::NoQuorum { have, need: need.max(1) }) } else { Ok(()) }
    }

    /// Requests the stop of an agent.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::NoAgent`] if the agent is unknown.
    pub fn stop_agent(
        &self,
        actor: NodeId,
        name: Name,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        let target = resolve_target(&name, view.gossip)?;
        out.event_by(actor, EventKind::AgentStopRequested { name: name.clone() });
        delete_replica_intents(&target.replicas_with_intent, out);
        write_intent(name, Intent { run: false, ..target.intent }, out);
        Ok(())
    }

    /// Requests a new instance of an agent, whether it runs or not.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::NoAgent`], or [`CommandError::NoQuorum`] for an exclusive agent.
    pub fn restart_agent(
        &self,
        actor: NodeId,
        name: Name,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        let target = resolve_target(&name, view.gossip)?;
        self.check_quorum(&target.spec)?;
        out.event_by(actor, EventKind::AgentRestartRequested { name: name.clone() });
        delete_replica_intents(&target.replicas_with_intent, out);
        let generation = target.intent.generation + 1;
        write_intent(name, Intent { run: true, generation, moves: 0, ..target.intent }, out);
        Ok(())
    }

    /// Requests that a stopped agent runs again, with the state of its last instance.
    ///
    /// # Errors
    ///
    /// Same as [`Self::restart_agent`].
    pub fn resume_agent(
        &self,
        actor: NodeId,
        name: Name,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        let phase = self.holder(&name, view).map(|(_, status)| status.phase);
        if matches!(phase, Some(AgentPhase::Finished | AgentPhase::Failed)) {
            // An ended instance is replaced only by one of a later generation.
            return self.restart_agent(actor, name, view, out);
        }
        let target = resolve_target(&name, view.gossip)?;
        self.check_quorum(&target.spec)?;
        out.event_by(actor, EventKind::AgentStartRequested { name: name.clone() });
        delete_replica_intents(&target.replicas_with_intent, out);
        write_intent(name, Intent { run: true, ..target.intent }, out);
        Ok(())
    }

    /// Requests that an agent runs on `to`; `None` leaves the choice to the placement strategy.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::NoAgent`], or [`CommandError::CannotPlace`] with the violated
    /// constraints.
    pub fn move_agent(
        &self,
        actor: NodeId,
        name: Name,
        to: Option<NodeId>,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        self.pin(name.clone(), to, view, out)?;
        if let Some(to) = to {
            out.event_by(actor, EventKind::AgentMoveRequested { name, to });
        }
        Ok(())
    }

    /// Pins an agent to `to`, or removes its pin. Without a hand-off, a new pin restarts the agent,
    /// and the removal of a pin leaves it on its node.
    fn pin(
        &self,
        name: Name,
        to: Option<NodeId>,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        let target = resolve_target(&name, view.gossip)?;
        // If the agent can move by a hand-off, its node does that, and no restart is needed.
        let holder = self.holder(&name, view).map(|(node, _)| node);
        let is_handed_off =
            holder.zip(to).is_some_and(|(from, to)| moves_by_hand_off(&name, from, to, view));
        let needs_restart = to.is_some() && !is_handed_off;
        let generation = target.intent.generation + u64::from(needs_restart);
        let moves = target.intent.moves + u64::from(needs_restart);
        let intent = Intent { pin: to, generation, moves, ..target.intent };
        self.check_pin(&target.spec, &name, &Intent { pin: to, ..target.effective }, view)?;
        delete_replica_intents(&target.replicas_with_intent, out);
        write_intent(name, intent, out);
        Ok(())
    }

    /// Pins an agent of this node to `to` for a planned move, which restarts it there; `None` ends
    /// the move.
    ///
    /// # Errors
    ///
    /// Same as [`Self::move_agent`].
    pub(crate) fn pin_as_host(
        &self,
        name: &Name,
        to: Option<NodeId>,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        let target = resolve_target(name, view.gossip)?;
        self.check_pin(&target.spec, name, &Intent { pin: to, ..target.effective }, view)?;
        let change = |amendment: &mut Amendment| {
            amendment.pin = to;
            amendment.moves = amendment.moves.saturating_add(u32::from(to.is_some()));
        };
        amend(view.gossip, name, change, out);
        Ok(())
    }

    /// Requests the removal of an agent.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::NoAgent`], or [`SpecError::Replica`] for a replica.
    pub fn remove_agent(
        &self,
        actor: NodeId,
        name: Name,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        let target = resolve_target(&name, view.gossip)?;
        if target.spec.name != name {
            return Err(SpecError::Replica { of: target.spec.name.clone() }.into());
        }
        out.event_by(actor, EventKind::AgentRemoved { name: name.clone() });
        delete_replica_intents(&target.replicas_with_intent, out);
        remove_assignments(&target.spec, view.gossip, out);
        delete_existing(target.spec.instances().map(SharedKey::ProvenHost), view.gossip, out);
        delete_existing(target.spec.instances().map(SharedKey::StoppedServices), view.gossip, out);
        versions::delete_versions(&name, view.gossip, out);
        if target.spec.data.is_some() {
            out.write_shared(
                SharedKey::RemovedData(target.intent.data_set),
                SharedValue::RemovedData,
            );
        }
        delete_existing(target.spec.instances().map(SharedKey::Replacement), view.gossip, out);
        let verdicts = target.spec.instances().map(SharedKey::UpdatePass);
        let update = [SharedKey::Update(name.clone()), SharedKey::UpdateFailure(name.clone())];
        delete_existing(verdicts.chain(update), view.gossip, out);
        for key in [SharedKey::Spec(name.clone()), SharedKey::Intent(name)] {
            out.write_shared(key, SharedValue::Deleted);
        }
        Ok(())
    }

    fn check_pin(
        &self,
        spec: &AgentSpec,
        name: &Name,
        intent: &Intent,
        view: LocalView<'_>,
    ) -> Result<(), CommandError> {
        let Some(node) = intent.pin else {
            if spec.placement.strategy == PlacementStrategy::Pinned {
                let needs = "a computer that is chosen for it";
                return Err(SpecError::Needs { field: "the strategy pinned", needs }.into());
            }
            if spec.is_pinned() {
                let field = "an agent that writes to folders or volumes of its computer";
                let needs = "a chosen computer, or placement.shared_folders for a network share";
                return Err(SpecError::Needs { field, needs }.into());
            }
            return Ok(());
        };
        let candidates = self.candidates(view);
        let pinned_candidate = candidates.iter().find(|candidate| candidate.node == node);
        let pinned_candidate = pinned_candidate.ok_or(CommandError::NoNode { node })?;
        let reasons: Vec<String> = placement::exclusions(spec, intent, pinned_candidate)
            .iter()
            .chain(&data_exclusion(view, name, spec, pinned_candidate))
            .map(ToString::to_string)
            .collect();
        if reasons.is_empty() {
            Ok(())
        } else {
            Err(CommandError::CannotPlace { name: name.clone(), node, reasons })
        }
    }
}

/// Resolves `name` to an agent, a replicated agent or a replica.
fn resolve_target(name: &Name, gossip: &GossipState) -> Result<NamedTarget, CommandError> {
    let pin = chosen_pin(gossip, name);
    if let Some((spec, intent)) = stored_agent(gossip, name) {
        let generation_of = |copy: &Name| intent_of(gossip, copy).map(|intent| intent.generation);
        let copies = spec.instances().filter(|copy| copy != name);
        let generations: Vec<(Name, u64)> = copies
            .filter_map(|copy| generation_of(&copy).map(|generation| (copy, generation)))
            .collect();
        // The common generation absorbs the highest one of a replica, so that no replica's
        // generation decreases when the separate intents are deleted.
        let max_generation =
            generations.iter().map(|(_, generation)| *generation).max().unwrap_or(0);
        let intent = Intent { generation: intent.generation + max_generation, pin, ..intent };
        let replicas = generations.into_iter().map(|(copy, _)| copy).collect();
        return Ok(NamedTarget {
            spec: Arc::clone(spec),
            intent,
            effective: intent,
            replicas_with_intent: replicas,
        });
    }
    let no_agent = || CommandError::NoAgent { name: name.clone() };
    let desired = desired_state(gossip, name).ok_or_else(no_agent)?;
    let effective = desired.intent;
    let intent = match intent_of(gossip, name) {
        Some(replica_intent) => Intent { pin, ..replica_intent },
        None => Intent { generation: 0, ..effective },
    };
    Ok(NamedTarget {
        spec: Arc::clone(desired.spec),
        intent,
        effective,
        replicas_with_intent: Vec::new(),
    })
}

/// Deletes the separate intents of replicas.
fn delete_replica_intents(replicas: &[Name], out: &mut Outbox) {
    for name in replicas {
        let key = SharedKey::Intent(name.clone());
        out.write_shared(key, SharedValue::Deleted);
    }
}

fn remove_assignments(spec: &AgentSpec, gossip: &GossipState, out: &mut Outbox) {
    delete_existing(spec.instances().map(SharedKey::Assignment), gossip, out);
}

/// Deletes the values that exist among `keys`.
fn delete_existing(keys: impl Iterator<Item = SharedKey>, gossip: &GossipState, out: &mut Outbox) {
    for key in keys {
        if gossip.shared().get(&key).is_some() {
            out.write_shared(key, SharedValue::Deleted);
        }
    }
}

fn write_intent(name: Name, intent: Intent, out: &mut Outbox) {
    out.write_shared(SharedKey::Intent(name), SharedValue::Intent(Arc::new(intent)));
}
