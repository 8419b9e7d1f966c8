//! Desired state under a name, of an agent or of a replica.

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
    supervision::{LocalView, Update, placement, summary_of, versions::KnownVersion},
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

    /// Returns `true` for an agent with data whose chosen node is a portable computer: the agent stays
    /// there during a sleep and away from home, and is taken over only by choice.
    #[must_use]
    pub fn travels(&self, view: LocalView<'_>) -> bool {
        self.intent.pin.is_some_and(|pin| {
            let summary = summary_of(view.gossip, pin);
            summary.is_some_and(|summary| {
                placement::travels_with(self.spec, &self.intent, pin, summary)
            })
        })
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
/// replica follows the common intent, unless a user gave it a separate intent. Its generation is
/// then the sum of both generations, so that a restart through either intent takes effect.
#[must_use]
pub fn desired_state<'a>(gossip: &'a GossipState, name: &Name) -> Option<DesiredState<'a>> {
    if let Some(spec) = spec_of(gossip, name) {
        let intent = Intent { owner: owner_of(gossip, name)?, ..intent_of(gossip, name)? };
        return (spec.replica_count() == 1).then(|| DesiredState {
            name: name.clone(),
            spec,
            intent,
        });
    }
    let base = base_of(name)?;
    let (spec, common_intent) = stored_agent(gossip, &base)?;
    let number = number_of(name)?;
    if spec.replica_count() == 1 || number > spec.replica_count() {
        return None;
    }
    let intent = match intent_of(gossip, name) {
        Some(replica_intent) => Intent {
            generation: common_intent.generation + replica_intent.generation,
            data_set: common_intent.data_set,
            ..replica_intent
        },
        None => common_intent,
    };
    let intent = Intent { owner: owner_of(gossip, &base)?, ..intent };
    Some(DesiredState { name: name.clone(), spec, intent })
}

/// Returns the signer of the specification that is in effect under exactly this name.
#[must_use]
pub fn owner_of(gossip: &GossipState, name: &Name) -> Option<NodeId> {
    let fallback_stamp = fallback_in_effect(gossip, name).map(|fallback| fallback.written);
    let stamp = fallback_stamp.or_else(|| gossip.shared().stamp(&SharedKey::Spec(name.clone())));
    stamp.map(|stamp| stamp.node)
}

/// Returns the specification that is in effect under exactly this name: the latest one, or the
/// fallback of its failed update.
#[must_use]
pub fn spec_of<'a>(gossip: &'a GossipState, name: &Name) -> Option<&'a Arc<AgentSpec>> {
    let value = gossip.shared().get(&SharedKey::Spec(name.clone()))?;
    if let SharedValue::Spec(spec) = value { Some(in_effect(gossip, spec)) } else { None }
}

/// Returns all specifications that are in effect, ordered by name.
pub fn specs(gossip: &GossipState) -> impl Iterator<Item = &Arc<AgentSpec>> {
    gossip.shared().iter().filter_map(move |(_, value)| {
        if let SharedValue::Spec(spec) = value { Some(in_effect(gossip, spec)) } else { None }
    })
}

/// Returns the specifications of the agents that exist, ordered by name. An edit that is concurrent
/// with a removal leaves a specification without an intent, and that is no agent.
pub fn agent_specs(gossip: &GossipState) -> impl Iterator<Item = &Arc<AgentSpec>> {
    specs(gossip).filter(move |spec| intent_of(gossip, &spec.name).is_some())
}

fn in_effect<'a>(gossip: &'a GossipState, latest: &'a Arc<AgentSpec>) -> &'a Arc<AgentSpec> {
    fallback_in_effect(gossip, &latest.name).map_or(latest, |fallback| fallback.spec)
}

fn fallback_in_effect<'a>(gossip: &'a GossipState, name: &Name) -> Option<KnownVersion<'a>> {
    Update::of(gossip, name).filter(|update| update.failure().is_some())?.fallback()
}

/// Returns the intent under exactly this name, with its amendment. A replica has one only if a user
/// or its host has changed the common intent for it.
#[must_use]
pub fn intent_of(gossip: &GossipState, name: &Name) -> Option<Intent> {
    match amendment_of(gossip, name) {
        Some(amendment) => Some(amendment.apply(requested_intent(gossip, name)?.1)),
        None => stored_intent(gossip, name).map(|(_, intent)| intent),
    }
}

/// Returns the stamp of the last change of [`intent_of`], by a user or a host.
pub(super) fn intent_stamp(gossip: &GossipState, name: &Name) -> Option<Stamp> {
    let is_amended = amendment_of(gossip, name).is_some();
    let key = if is_amended { SharedKey::Amendment } else { SharedKey::Intent };
    gossip.shared().stamp(&key(name.clone()))
}

/// Returns the pin that a user chose for an agent or a replica.
pub(super) fn chosen_pin(gossip: &GossipState, name: &Name) -> Option<NodeId> {
    requested_intent(gossip, name)?.1.pin
}

/// Amends the intent of an agent or a replica, as its host.
pub(super) fn amend(
    gossip: &GossipState,
    name: &Name,
    change: impl FnOnce(&mut Amendment),
    out: &mut Outbox,
) {
    let Some((of, _)) = requested_intent(gossip, name) else { return };
    let unchanged = Amendment { of, finished: false, moves: 0, pin: None };
    let mut amendment = amendment_of(gossip, name).unwrap_or(unchanged);
    change(&mut amendment);
    let value = SharedValue::Amendment(Arc::new(amendment));
    out.write_shared(SharedKey::Amendment(name.clone()), value);
}

/// Returns the amendment under `name`, unless it has lapsed.
fn amendment_of(gossip: &GossipState, name: &Name) -> Option<Amendment> {
    let value = gossip.shared().get(&SharedKey::Amendment(name.clone()))?;
    let SharedValue::Amendment(amendment) = value else { return None };
    (requested_intent(gossip, name)?.0 == amendment.of).then_some(**amendment)
}

/// Returns the intent of a user that applies to `name`, with its stamp. For a replica without a
/// separate intent, that is the common one, with the generation 0.
fn requested_intent(gossip: &GossipState, name: &Name) -> Option<(Stamp, Intent)> {
    stored_intent(gossip, name).or_else(|| {
        let base = base_of(name).filter(|_| spec_of(gossip, name).is_none())?;
        let (stamp, common_intent) = stored_intent(gossip, &base)?;
        Some((stamp, Intent { generation: 0, ..common_intent }))
    })
}

fn stored_intent(gossip: &GossipState, name: &Name) -> Option<(Stamp, Intent)> {
    let (stamp, value) = gossip.shared().entry(&SharedKey::Intent(name.clone()))?;
    if let SharedValue::Intent(intent) = value.known() { Some((stamp, **intent)) } else { None }
}
