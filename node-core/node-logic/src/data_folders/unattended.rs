//! The choice "Continue without asking, even if the last changes may be missing".
//!
//! An agent whose newest data may be on an offline member waits for that member, or for a person who
//! accepts the loss. An *unattended* agent accepts it by itself. The choice is a shared value, so it
//! restarts nothing, and can be made while the agent waits.

use std::time::Duration;

use covey_types::ids::{Name, NodeId};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    gossip::GossipState,
    membership::Membership,
    outbox::{CommandError, Outbox},
    records::{SharedKey, SharedValue},
    supervision::{
        DesiredState, Lineage, LocalView, desired_state, intent_of, lease_hold, summary_of,
    },
};

/// Agents for which a person makes the choice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum UnattendedTarget {
    /// One agent, with all its replicas.
    Agent(Name),
    /// Agents that last ran on this computer, or are pinned to it.
    Node(NodeId),
}

/// Makes or withdraws the choice.
pub(crate) fn set(
    target: UnattendedTarget,
    on: bool,
    view: LocalView<'_>,
    out: &mut Outbox,
) -> Result<(), CommandError> {
    let key = match target {
        UnattendedTarget::Agent(name) => {
            agent_key(view.gossip, &name).ok_or(CommandError::NoAgent { name })?
        }
        UnattendedTarget::Node(node) if view.roster.role(node).is_none() => {
            return Err(CommandError::NoNode { node });
        }
        UnattendedTarget::Node(node) => SharedKey::UnattendedNode(node),
    };

    out.write_shared(
        key,
        if on {
            SharedValue::Unattended
        } else {
            SharedValue::Deleted
        },
    );
    Ok(())
}

/// Returns `true` if the choice was made for this agent itself.
pub(crate) fn is_set_for_agent(gossip: &GossipState, name: &Name) -> bool {
    agent_key(gossip, name).is_some_and(|key| is_set(gossip, &key))
}

/// Returns `true` if the choice was made for the agents of a computer.
pub(crate) fn is_set_for_node(gossip: &GossipState, node: NodeId) -> bool {
    is_set(gossip, &SharedKey::UnattendedNode(node))
}

/// Returns the time for which an agent still waits for its offline member, if it has waited for
/// `waited`. `None` if `me` does not end that wait without a person.
pub(super) fn time_left(
    me: NodeId,
    desired: &DesiredState<'_>,
    lineage: &Lineage<'_>,
    waited: Duration,
    view: LocalView<'_>,
) -> Option<Duration> {
    let awaited = lineage.awaited_member()?;
    let primary = lineage.primary()?.node;
    let is_chosen = is_set_for_agent(view.gossip, &desired.name)
        || is_set_for_node(view.gossip, primary)
        || desired
            .intent
            .pin
            .is_some_and(|pin| is_set_for_node(view.gossip, pin));
    if !is_chosen || !desired.intent.run {
        return None;
    }

    // The choice gives up the last changes. It does not cover a start without any data.
    if lineage.head().is_none() || lineage.needs_originals() {
        return None;
    }

    // An agent that is tied to its computer may well be running there.
    let is_tied = desired.spec.is_pinned()
        || (desired.intent.pin == Some(awaited) && view.is_portable(awaited));
    let is_away = summary_of(view.gossip, me).is_some_and(|summary| summary.away_since.is_some());
    if is_tied || is_away || lease_hold(view, desired, primary).is_some() {
        return None;
    }

    // A node without its router is probably the one that is cut off, so that time does not count.
    let reachable_for = view.now.at.since(view.membership.reachable_since(view.now, awaited)?);
    Some(Membership::RETURN_TIME.saturating_sub(waited.min(reachable_for)))
}

/// Returns the key of an agent or a replica. It names the data set, which a later agent of the same
/// name does not share.
fn agent_key(gossip: &GossipState, name: &Name) -> Option<SharedKey> {
    let intent = match desired_state(gossip, name) {
        Some(desired) => desired.intent,
        None => intent_of(gossip, name)?,
    };
    Some(SharedKey::UnattendedData(intent.data_set))
}

fn is_set(gossip: &GossipState, key: &SharedKey) -> bool {
    gossip.shared().get(key) == Some(&SharedValue::Unattended)
}
