//! Desired state under a name, of an agent or of a replica.
//!
//! The desired state is assembled from several shared values. The specification says what to run,
//! unless a failed update has put an earlier version, its fallback, into effect. The intent says
//! whether and where a user wants it to run. An amendment holds the changes that the agent's host
//! has made to that intent, and is ignored once the user writes a new intent.
//!
//! Every shared value has a *stamp*: the time of its latest write, and the node that signed it. The
//! signer of the specification is the agent's owner.

use std::sync::Arc;

use covey_types::{
    agent::{
        AgentSpec, Intent,
        replica::{base_of, number_of},
    },
    hlc::Stamp,
    ids::{Name, NodeId},
    wire::OpenEnum as _,
};

use crate::{
    gossip::GossipState,
    outbox::Outbox,
    records::{Amendment, SharedKey, SharedValue},
    supervision::{
        LocalView, Update, placement, summary_of,
        versions::{KnownVersion, written_spec},
    },
};

/// Desired state under a name.
#[derive(Clone, Debug)]
pub struct DesiredState<'a> {
    pub name: Name,
    /// Specification; replicas share the specification of the replicated agent.
    pub spec: &'a Arc<AgentSpec>,
    /// Effective intent; its owner is the signer of the specification.
    pub intent: Intent,
}

impl DesiredState<'_> {
    /// Returns the specification, under the name of the instance.
    #[must_use]
    pub fn instance_spec(&self) -> Arc<AgentSpec> {
        if self.spec.name == self.name {
            Arc::clone(self.spec)
        } else {
            Arc::new(AgentSpec { name: self.name.clone(), ..AgentSpec::clone(self.spec) })
        }
    }

    /// Whether the agent has data and is pinned to a portable computer. Such an agent stays on that
    /// computer while it sleeps or is away from home, unless a user chooses otherwise.
    #[must_use]
    pub fn travels(&self, view: LocalView<'_>) -> bool {
        let Some(pin) = self.intent.pin else { return false };
        let Some(summary) = summary_of(view.gossip, pin) else {
            return false;
        };

        placement::travels_with(self.spec, &self.intent, pin, summary)
    }
}

/// Returns the specification and the intent stored under exactly this name.
#[must_use]
pub fn stored_agent<'a>(
    gossip: &'a GossipState,
    name: &Name,
) -> Option<(&'a Arc<AgentSpec>, Intent)> {
    Some((spec_of(gossip, name)?, intent_of(gossip, name)?))
}

/// Returns the desired state under `name`.
///
/// A specification with replicas has no desired state under its own name; each replica has one. A
/// replica follows the common intent, unless a user gave it a separate intent. Its serial number is
/// then the sum of both serial numbers, so that a restart through either intent takes effect.
#[must_use]
pub fn desired_state<'a>(gossip: &'a GossipState, name: &Name) -> Option<DesiredState<'a>> {
    let Some((written, spec)) = stamped_spec(gossip, name) else {
        return replica_state(gossip, name);
    };
    if spec.replica_count() != 1 {
        return None;
    }

    let intent = Intent { owner: written.node, ..intent_of(gossip, name)? };
    Some(DesiredState { name: name.clone(), spec, intent })
}

/// Returns the desired state of the replica `name`; `None` if no agent has such a replica.
fn replica_state<'a>(gossip: &'a GossipState, name: &Name) -> Option<DesiredState<'a>> {
    let base = base_of(name)?;
    let (spec, common_intent) = stored_agent(gossip, &base)?;
    let number = number_of(name)?;
    if spec.replica_count() == 1 || number > spec.replica_count() {
        return None;
    }

    let mut intent = match intent_of(gossip, name) {
        Some(replica_intent) => Intent {
            serial: common_intent.serial + replica_intent.serial,
            data_set: common_intent.data_set,
            ..replica_intent
        },
        None => common_intent,
    };
    intent.owner = owner_of(gossip, &base)?;

    Some(DesiredState { name: name.clone(), spec, intent })
}

/// Returns the signer of the specification that is in effect under exactly this name.
#[must_use]
pub fn owner_of(gossip: &GossipState, name: &Name) -> Option<NodeId> {
    let stamp = match fallback_in_effect(gossip, name) {
        Some(fallback) => fallback.written,
        None => gossip.shared().stamp(&SharedKey::Spec(name.clone()))?,
    };
    Some(stamp.node)
}

/// Returns the specification that is in effect under exactly this name: the latest one, or the
/// fallback of its failed update.
#[must_use]
pub fn spec_of<'a>(gossip: &'a GossipState, name: &Name) -> Option<&'a Arc<AgentSpec>> {
    stamped_spec(gossip, name).map(|(_, spec)| spec)
}

/// Like [`spec_of`], with the stamp of the specification.
fn stamped_spec<'a>(gossip: &'a GossipState, name: &Name) -> Option<(Stamp, &'a Arc<AgentSpec>)> {
    match fallback_in_effect(gossip, name) {
        Some(fallback) => Some((fallback.written, fallback.spec)),
        None => written_spec(gossip, name),
    }
}

/// Returns all specifications that are in effect, ordered by name.
pub fn specs(gossip: &GossipState) -> impl Iterator<Item = &Arc<AgentSpec>> {
    written_specs(gossip).map(move |spec| in_effect(gossip, spec))
}

/// Returns the specifications of the agents that exist, ordered by name. If one user edits an agent
/// while another removes it, a specification without an intent can remain. Those are skipped.
pub fn agent_specs(gossip: &GossipState) -> impl Iterator<Item = &Arc<AgentSpec>> {
    // Both lists are ordered by name, so a merge join saves a look-up for each agent.
    let mut intents = written_specs(gossip)
        .take(1)
        .flat_map(move |first| names_with_intent(gossip, first.name.clone()))
        .peekable();

    written_specs(gossip)
        .filter(move |spec| {
            while intents.next_if(|name| **name < spec.name).is_some() {}
            intents.next_if(|name| **name == spec.name).is_some()
        })
        .map(move |spec| in_effect(gossip, spec))
}

/// Returns the specification that a user wrote last under each name, ordered by name.
fn written_specs(gossip: &GossipState) -> impl Iterator<Item = &Arc<AgentSpec>> {
    gossip
        .shared()
        .iter()
        .skip_while(|(key, _)| !matches!(key, SharedKey::Spec(_)))
        .take_while(|(key, _)| matches!(key, SharedKey::Spec(_)))
        .filter_map(|(_, value)| match value {
            SharedValue::Spec(spec) => Some(spec),
            _ => None,
        })
}

/// Returns the names under which a user has written an intent, in order from `first` on.
fn names_with_intent(gossip: &GossipState, first: Name) -> impl Iterator<Item = &Name> {
    gossip
        .shared()
        .range(SharedKey::Intent(first)..)
        .take_while(|(key, _)| matches!(key, SharedKey::Intent(_)))
        .filter_map(|entry| match entry {
            (SharedKey::Intent(name), SharedValue::Intent(_)) => Some(name),
            _ => None,
        })
}

fn in_effect<'a>(gossip: &'a GossipState, latest: &'a Arc<AgentSpec>) -> &'a Arc<AgentSpec> {
    fallback_in_effect(gossip, &latest.name).map_or(latest, |fallback| fallback.spec)
}

/// Returns the version that an agent has fallen back to, without the ports that its update has
/// closed; `None` unless that update has failed.
fn fallback_in_effect<'a>(gossip: &'a GossipState, name: &Name) -> Option<KnownVersion<'a>> {
    let update = Update::of(gossip, name)?;
    update.failure()?;

    let fallback = update.fallback()?;
    Some(KnownVersion { spec: gossip.shared().as_fallback(fallback.spec), ..fallback })
}

/// Returns the intent under exactly this name, with its amendment. A replica has one only if a user
/// or its host has changed the common intent for it.
#[must_use]
pub fn intent_of(gossip: &GossipState, name: &Name) -> Option<Intent> {
    match amendment_of(gossip, name) {
        Some(amendment) => {
            requested_intent(gossip, name).map(|(_, intent)| amendment.apply(intent))
        }
        None => stored_intent(gossip, name).map(|(_, intent)| intent),
    }
}

/// Returns the stamp of the last change of [`intent_of`], by a user or a host.
pub(super) fn intent_stamp(gossip: &GossipState, name: &Name) -> Option<Stamp> {
    let key = match amendment_of(gossip, name) {
        // The outcome of a move alone is no new request.
        Some(amendment) if amendment.finished || amendment.moves > 0 => {
            SharedKey::Amendment(name.clone())
        }
        _ => SharedKey::Intent(name.clone()),
    };
    gossip.shared().stamp(&key)
}

/// Returns the pin that a user chose for an agent or a replica.
pub(super) fn chosen_pin(gossip: &GossipState, name: &Name) -> Option<NodeId> {
    let (_, intent) = requested_intent(gossip, name)?;
    match amendment_of(gossip, name) {
        Some(amendment) => amendment.chosen_pin(&intent),
        None => intent.pin,
    }
}

/// Amends the intent of an agent or a replica, as its host.
pub(super) fn amend(
    gossip: &GossipState,
    name: &Name,
    change: impl FnOnce(&mut Amendment),
    out: &mut Outbox,
) {
    let Some((stamp, _)) = requested_intent(gossip, name) else {
        return;
    };

    let empty_amendment =
        Amendment { of: stamp, finished: false, moves: 0, pin: None, move_outcome: None };
    let mut amendment = amendment_of(gossip, name).cloned().unwrap_or(empty_amendment);
    change(&mut amendment);

    let value = SharedValue::Amendment(Arc::new(amendment));
    out.write_shared(SharedKey::Amendment(name.clone()), value);
}

/// Returns the amendment under `name`, unless a user has written a newer intent since.
pub(super) fn amendment_of<'a>(gossip: &'a GossipState, name: &Name) -> Option<&'a Amendment> {
    let value = gossip.shared().get(&SharedKey::Amendment(name.clone()))?;
    let SharedValue::Amendment(amendment) = value else {
        return None;
    };

    let (stamp, _) = requested_intent(gossip, name)?;
    if stamp == amendment.of { Some(amendment) } else { None }
}

/// Returns the intent that a user wrote for `name`, with its stamp and without any amendment.
///
/// A replica without an intent of its own gets a copy of the common one. The copy's serial number
/// is zero, because `replica_state` adds the common serial number to it.
pub(super) fn requested_intent(gossip: &GossipState, name: &Name) -> Option<(Stamp, Intent)> {
    if let Some(own_intent) = stored_intent(gossip, name) {
        return Some(own_intent);
    }

    // A name with its own specification is not a replica, even if it looks like one.
    let base = base_of(name)?;
    if spec_of(gossip, name).is_some() {
        return None;
    }

    let (stamp, common_intent) = stored_intent(gossip, &base)?;
    Some((stamp, Intent { serial: 0, ..common_intent }))
}

fn stored_intent(gossip: &GossipState, name: &Name) -> Option<(Stamp, Intent)> {
    let (stamp, value) = gossip.shared().entry(&SharedKey::Intent(name.clone()))?;
    match value.known() {
        SharedValue::Intent(intent) => Some((stamp, **intent)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use covey_types::{
        agent::{Builtin, DataSetId, Runtime},
        ids::Incarnation,
        time::{Instant, Now, Wall},
    };

    use super::*;
    use crate::records::SharedWrite;

    #[test]
    fn agent_needs_both_a_specification_and_an_intent() {
        let me = NodeId([1; 32]);
        let now = Now { at: Instant(0), wall: Wall(1) };
        let stamp = Stamp { wall: now.wall, counter: 0, node: me };
        let name = |text: &str| Name::new(text).unwrap();
        let intent = Intent {
            run: true,
            serial: 0,
            moves: 0,
            pin: None,
            owner: me,
            data_set: DataSetId::default(),
            has_first_data: false,
            moved_from: None,
        };

        let mut writes = Vec::new();
        let mut write = |key, value| writes.push(SharedWrite::new(key, stamp, value));
        for text in ["b", "c", "d", "f", "g"] {
            let spec = AgentSpec::new(name(text), Runtime::Builtin { agent: Builtin::Echo });
            write(SharedKey::Spec(name(text)), SharedValue::Spec(Arc::new(spec)));
        }
        for text in ["a", "b", "b.1", "b.2", "e", "f"] {
            write(SharedKey::Intent(name(text)), SharedValue::Intent(Arc::new(intent)));
        }
        write(SharedKey::Intent(name("d")), SharedValue::Deleted);
        write(SharedKey::Spec(name("e")), SharedValue::Deleted);
        let gossip = GossipState::new(now, me, Incarnation(1), writes);

        let agents: Vec<&str> = agent_specs(&gossip).map(|spec| spec.name.as_str()).collect();
        assert_eq!(agents, ["b", "f"]);
    }
}
