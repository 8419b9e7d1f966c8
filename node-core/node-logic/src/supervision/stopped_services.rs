//! Services that a person has stopped, for the next start of their stack on any node.
//!
//! A stack is an agent that consists of containers, its services. Its host publishes the stopped
//! ones as a shared value, so that they stay stopped when the stack moves to another node. A
//! restart of the whole stack discards the set. The host writes what it observes, so a service that
//! someone starts directly through the container engine is removed from the set too.

use std::{collections::BTreeSet, sync::Arc};

use covey_types::{
    agent::{AgentPhase, Intent},
    ids::Name,
};

use crate::{
    gossip::GossipState,
    outbox::Outbox,
    records::{SharedKey, SharedValue, StoppedServices},
    supervision::{HostedAgent, desired_state},
};

/// Returns the services that were stopped since a person last restarted their stack.
pub(crate) fn stopped_services(gossip: &GossipState, name: &Name) -> BTreeSet<String> {
    let value = gossip.shared().get(&SharedKey::StoppedServices(name.clone()));
    if let Some(SharedValue::StoppedServices(stopped)) = value
        && let Some(desired) = desired_state(gossip, name)
        && last_restart(desired.intent) == stopped.restart
    {
        return stopped.services.clone();
    }

    BTreeSet::new()
}

/// Publishes the stopped services of an instance, unless that instance is about to be replaced.
pub(super) fn record(
    hosted: &HostedAgent,
    services: BTreeSet<String>,
    gossip: &GossipState,
    out: &mut Outbox,
) {
    let name = &hosted.spec.name;
    let Some(desired) = desired_state(gossip, name) else {
        return;
    };

    let restart = last_restart(desired.intent);
    let is_restarting =
        hosted.status.phase == AgentPhase::Stopping && hosted.restart_reason.is_some();
    if hosted.status.serial < restart || is_restarting {
        return;
    }

    if services != stopped_services(gossip, name) {
        let value = SharedValue::StoppedServices(Arc::new(StoppedServices { restart, services }));
        out.write_shared(SharedKey::StoppedServices(name.clone()), value);
    }
}

/// Publishes the stopped services of a stack that has just been created.
pub(crate) fn record_first_stopped(name: Name, services: BTreeSet<String>, out: &mut Outbox) {
    if !services.is_empty() {
        let stopped = Arc::new(StoppedServices { restart: 0, services });
        out.write_shared(SharedKey::StoppedServices(name), SharedValue::StoppedServices(stopped));
    }
}

/// Identifies the latest restart by a user. The serial number grows with both restarts and moves,
/// so we subtract the moves since that restart.
fn last_restart(intent: Intent) -> u64 {
    intent.serial.saturating_sub(intent.moves)
}
