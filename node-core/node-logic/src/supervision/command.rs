//! Commands of users: start, stop, restart, move and remove agents.
//!
//! A command only validates the request and writes the desired state; each node then adjusts its
//! own instances. The desired state is a specification and an intent. The intent says whether the
//! agent runs and on which node (its pin), and raising its serial number restarts the agent.
//! `actor` is always the node whose user gave the command.
//!
//! The replicas of an agent share one intent. A command for a single replica gives it a separate
//! intent, and the replica's serial number is then the sum of the two.

mod failover_groups;
mod image_volumes;
mod local_files;
mod replacement;
mod synchronous;

use std::sync::Arc;

use covey_types::{
    agent::{
        AgentPhase, AgentSpec, DataSetId, Intent, PartitionClass, PlacementStrategy, Requirement,
        RuntimeKind, SpecError,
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
        unmet_of, versions,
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
    /// Data set of a new agent; `None` draws a random one.
    pub data_set: Option<DataSetId>,
    /// `true` if the first snapshots of `data_set` were stored in advance, as by a restore.
    pub has_first_data: bool,
    /// `true` for a rollback that restores the earlier data together with this specification.
    pub restores_data: bool,
}

/// Agent, replicated agent or replica behind a requested name.
struct NamedTarget {
    spec: Arc<AgentSpec>,
    /// Intent to modify and write back. Its pin is the one that a user chose, never the temporary
    /// pin of a planned move.
    intent: Intent,
    /// Effective intent. For a replica, its serial number includes that of the replicated agent.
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
        order: AgentOrder,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        let AgentOrder { mut spec, mut pin, replace, run, data_set, has_first_data, restores_data } =
            order;
        spec.check()?;
        self.check_quorum(&spec)?;

        let gossip = view.gossip;
        let name = spec.name.clone();
        let previous = match stored_agent(gossip, &name) {
            Some(_) => Some(resolve_target(&name, gossip)?),
            None => None,
        };
        if previous.is_some() && !replace {
            return Err(CommandError::AgentExists { name });
        }
        let is_new = previous.is_none();
        check_names_are_free(&spec, is_new, gossip)?;

        // An endpoint shares a server that already runs on the user's computer, so it belongs
        // there.
        if pin.is_none() && spec.runtime.kind() == RuntimeKind::Endpoint {
            pin = Some(actor);
        }

        // Fill in what the order leaves open: the data folder, the node and the port numbers.
        if let Some(previous) = &previous {
            spec.inherit_data_folder(&previous.spec);
            local_files::inherit_new_home(&mut spec, &previous.spec, view);
        }
        let pin = self.pin_to_files(actor, &spec, pin, previous.as_ref(), view)?;
        self.check_ties_of_order(&spec, pin, previous.as_ref(), gossip)?;
        choose_numbers(&mut spec, previous.as_ref().map(|previous| &*previous.spec), gossip)?;

        if let Some(path) = cycle(&spec, &self.relations, gossip) {
            return Err(SpecError::Cycle { path }.into());
        }

        let mut intent = Intent {
            run,
            serial: 0,
            moves: 0,
            pin,
            owner: actor,
            data_set: data_set.unwrap_or_default(),
            has_first_data,
            moved_from: None,
        };
        if let Some(previous) = &previous {
            intent.serial = previous.intent.serial + 1;
            intent.data_set = previous.intent.data_set;
            intent.has_first_data |= previous.intent.has_first_data;
        }

        // The data set is a random id for the agent's data, where zero means none. We choose it
        // even if the agent has no data folder yet. If we waited, a node that has not heard of the
        // new folder could overwrite the intent with a different id. A state that was saved under
        // zero stays there.
        let may_have_data =
            matches!(spec.runtime.kind(), RuntimeKind::Program | RuntimeKind::Project);
        let had_state = previous.as_ref().is_some_and(|previous| previous.spec.handoff.state);
        let needs_set = is_new || (may_have_data && !had_state);
        if needs_set && intent.data_set == DataSetId::default() {
            intent.data_set = DataSetId(1 + out.random_below(u64::MAX));
        }

        if let Some(previous) = previous {
            spec.runtime.inherit_image_state(&previous.spec.runtime);
            replacement::check_continuity(&spec, &previous, restores_data, view)?;
            synchronous::check_keeps_waiting(&spec, pin, previous.spec.instances(), view)?;
            replacement::skip_abandoned_images(&mut spec, gossip);
            return self.replace_agent(spec, intent, &previous, view, out);
        }

        self.check_pin(&spec, &name, &intent, view)?;
        if run {
            out.event_by(actor, EventKind::AgentStartRequested { name: name.clone() });
        }
        // After an undone removal, the data is no longer unused on purpose.
        delete_existing(data_set.map(SharedKey::RemovedData).into_iter(), gossip, out);
        versions::write_first(spec, gossip, out);
        write_intent(name, intent, out);
        Ok(())
    }

    /// Checks that an exclusive agent could get its lease, which requires a Raft quorum.
    fn check_quorum(&self, spec: &AgentSpec) -> Result<(), CommandError> {
        let voters = self.voters();
        if spec.class == PartitionClass::Exclusive && !voters.has_quorum() {
            return Err(CommandError::NoQuorum { have: voters.have, need: voters.need.max(1) });
        }

        Ok(())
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
        write_intent(name, Intent { run: false, moved_from: None, ..target.intent }, out);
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
        let serial = target.intent.serial + 1;
        write_intent(name, Intent { run: true, serial, moves: 0, ..target.intent }, out);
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
        let phase = self.host_of(&name, view).map(|(_, status)| status.phase);
        if matches!(phase, Some(AgentPhase::Finished | AgentPhase::Failed)) {
            // A finished or failed agent only starts again if its serial number is raised.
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
        if let Some(node) = to {
            self.check_ties(&name, node, view)?;
        }

        let moved = self.pin(&name, to, view)?;
        write_move(actor, name, &moved, out);
        Ok(())
    }

    /// Returns an agent with the intent that pins it to `to`, which moves it there. With `None`, the
    /// pin is removed and the agent stays where it is.
    fn pin(
        &self,
        name: &Name,
        to: Option<NodeId>,
        view: LocalView<'_>,
    ) -> Result<NamedTarget, CommandError> {
        // Other requirements are settled by an attempt, but a stack starts without its address.
        if let Some(node) = to
            && self.host_of(name, view).is_none_or(|(host, _)| host != node)
            && let Some(unmet) = unmet_of(view.gossip, node)
            && let Some(cause) = unmet.get(&Requirement::Address(name.clone()))
        {
            let (name, reasons) = (name.clone(), vec![cause.clone()]);
            return Err(CommandError::CannotPlace { name, node, reasons });
        }

        let target = resolve_target(name, view.gossip)?;

        let is_moved = |instance: &Name| *name == target.spec.name || name == instance;
        let instances = target.spec.instances().filter(is_moved);
        synchronous::check_keeps_waiting(&target.spec, to, instances, view)?;

        // In a hand-off, the current host passes the running agent on by itself. If that is not
        // possible, we have to force a restart on the new node.
        let needs_restart = match (self.host_of(name, view), to) {
            // A stack that needs another one stops by itself when that stack leaves.
            (Some(_), Some(_)) if self.failover_groups().providers(name).next().is_some() => false,
            (Some((from, _)), Some(to)) => !moves_by_hand_off(name, from, to, view),
            (None, Some(_)) => true,
            (_, None) => false,
        };
        let moved_from = to.and_then(|to| self.move_origin(name, to, view));
        let mut intent = Intent { pin: to, moved_from, ..target.intent };
        if needs_restart {
            intent.serial += 1;
            intent.moves += 1;
        }

        self.check_pin(&target.spec, name, &Intent { pin: to, ..target.effective }, view)?;
        Ok(NamedTarget { intent, ..target })
    }

    /// Moves an agent of this node to `to` on the node's own initiative, by a temporary pin that
    /// restarts the agent there. `None` removes that pin again.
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
            if to.is_some() {
                amendment.moves = amendment.moves.saturating_add(1);
            }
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
        delete_existing(target.spec.instances().map(SharedKey::LearnedAnswers), view.gossip, out);
        delete_existing(target.spec.instances().map(SharedKey::ProvenHost), view.gossip, out);
        delete_existing(target.spec.instances().map(SharedKey::StoppedServices), view.gossip, out);
        versions::delete_versions(&name, view.gossip, out);

        // The data outlives the agent. This mark says that it is unused on purpose, so that it is
        // not reported as a problem.
        let has_snapshots = |name: Name| {
            let lineage = super::Lineage::of(&name, view);
            lineage.earlier().any(|tip| tip.version.set == target.intent.data_set)
        };
        if target.spec.keeps_state() || target.spec.instances().any(has_snapshots) {
            out.write_shared(
                SharedKey::RemovedData(target.intent.data_set),
                SharedValue::RemovedData,
            );
        }

        delete_existing(target.spec.instances().map(SharedKey::Replacement), view.gossip, out);
        delete_existing(target.spec.instances().map(SharedKey::Conversion), view.gossip, out);
        delete_existing(target.spec.instances().map(SharedKey::UpdatePass), view.gossip, out);
        delete_existing(target.spec.instances().map(SharedKey::UnusedTrials), view.gossip, out);
        let update_keys = [
            SharedKey::UpdateDecision(name.clone()),
            SharedKey::Update(name.clone()),
            SharedKey::UpdateFailure(name.clone()),
        ];
        delete_existing(update_keys.into_iter(), view.gossip, out);

        out.write_shared(SharedKey::Spec(name.clone()), SharedValue::Deleted);
        out.write_shared(SharedKey::Intent(name), SharedValue::Deleted);
        Ok(())
    }

    /// Checks that the node to which `intent` pins the agent can run it, or else that the agent
    /// needs no pin.
    fn check_pin(
        &self,
        spec: &AgentSpec,
        name: &Name,
        intent: &Intent,
        view: LocalView<'_>,
    ) -> Result<(), CommandError> {
        let Some(node) = intent.pin else {
            return check_needs_no_pin(spec);
        };

        let candidates = self.candidates(view);
        let Some(pinned_candidate) = candidates.iter().find(|candidate| candidate.node == node)
        else {
            return Err(CommandError::NoNode { node });
        };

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

/// Checks that the agent may be placed without a chosen computer.
fn check_needs_no_pin(spec: &AgentSpec) -> Result<(), CommandError> {
    if spec.placement.strategy == PlacementStrategy::Pinned {
        let needs = "a computer that is chosen for it";
        return Err(SpecError::Needs { field: "the strategy pinned", needs }.into());
    }

    if spec.is_pinned() {
        let field = "an agent that writes to folders or volumes of its computer";
        let needs = "a chosen computer, or placement.shared_folders for a network share";
        return Err(SpecError::Needs { field, needs }.into());
    }

    Ok(())
}

/// Checks that no other agent or replica uses the name of a replica of `spec`, nor the name of the
/// agent itself if it `is_new`.
fn check_names_are_free(
    spec: &AgentSpec,
    is_new: bool,
    gossip: &GossipState,
) -> Result<(), CommandError> {
    let mut names: Vec<Name> = Vec::new();
    if spec.replica_count() > 1 {
        names.extend(spec.instances().filter(|replica| *replica != spec.name));
    }
    if is_new {
        names.push(spec.name.clone());
    }

    for name in names {
        let is_agent = stored_agent(gossip, &name).is_some();
        let is_foreign_replica =
            desired_state(gossip, &name).is_some_and(|desired| desired.spec.name != spec.name);
        if is_agent || is_foreign_replica {
            return Err(CommandError::AgentExists { name });
        }
    }

    Ok(())
}

/// Resolves `name` to an agent, a replicated agent or a replica.
fn resolve_target(name: &Name, gossip: &GossipState) -> Result<NamedTarget, CommandError> {
    let pin = chosen_pin(gossip, name);

    if let Some((spec, intent)) = stored_agent(gossip, name) {
        let mut replicas_with_intent = Vec::new();
        let mut max_serial: u64 = 0;
        for replica in spec.instances().filter(|replica| replica != name) {
            if let Some(replica_intent) = intent_of(gossip, &replica) {
                max_serial = max_serial.max(replica_intent.serial);
                replicas_with_intent.push(replica);
            }
        }

        // The caller is going to delete the replicas' separate intents. A replica's serial number
        // is the sum of both intents and must never decrease, so we add the highest one here.
        let intent = Intent { serial: intent.serial + max_serial, pin, ..intent };
        return Ok(NamedTarget {
            spec: Arc::clone(spec),
            intent,
            effective: intent,
            replicas_with_intent,
        });
    }

    // No agent is stored under this name, so it can only be a replica.
    let Some(desired) = desired_state(gossip, name) else {
        return Err(CommandError::NoAgent { name: name.clone() });
    };
    let effective = desired.intent;
    let intent = match intent_of(gossip, name) {
        Some(replica_intent) => Intent { pin, ..replica_intent },
        // A separate intent counts its serial number on top of the shared one, so it starts at
        // zero.
        None => Intent { serial: 0, ..effective },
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

/// Writes the result of [`Supervision::pin`].
fn write_move(actor: NodeId, name: Name, moved: &NamedTarget, out: &mut Outbox) {
    delete_replica_intents(&moved.replicas_with_intent, out);
    write_intent(name.clone(), moved.intent, out);

    if let Some(to) = moved.intent.pin {
        out.event_by(actor, EventKind::AgentMoveRequested { name, to });
    }
}

fn write_intent(name: Name, intent: Intent, out: &mut Outbox) {
    out.write_shared(SharedKey::Intent(name), SharedValue::Intent(Arc::new(intent)));
}
