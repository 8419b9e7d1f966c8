//! Leases of exclusive agents.
//!
//! An *exclusive* agent must never run on two nodes at once, so its node holds a lock that is named
//! after the agent. This module only reads the lease of that lock.

use covey_cluster_logic::coordination::ActiveLease;
use covey_types::{
    DurationExt as _, Name, NodeId,
    lease::{LockKey, LockKind},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::Primitives;

/// Lease of an exclusive agent, as applied by this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AgentLeaseView {
    /// Node that holds the lease.
    pub node: NodeId,
    /// Fencing token of the lease.
    pub token: u64,
    /// Duration of the lease without renewal, in milliseconds.
    pub lease_ms: u64,
    /// Remaining time in milliseconds, counted from when this node applied the last renewal; `None`
    /// without a known renewal.
    pub remaining_ms: Option<u64>,
}

impl Primitives {
    /// Returns the lease of the exclusive agent `name`; `None` if this node knows of no lease.
    #[must_use]
    pub fn agent_lease(&self, name: &Name) -> Option<AgentLeaseView> {
        let group = self.group().ok()?;
        let lock = LockKey { kind: LockKind::Agent, name: name.clone() };

        let (held_lease, _revision) = group.read_local(|state| {
            let lock_state = state.coordination().lock_state(&lock)?;
            lock_state.leases.first().cloned()
        });
        let held_lease = held_lease?;

        let lease = ActiveLease { lock, token: held_lease.token, renewed: held_lease.renewed };
        Some(AgentLeaseView {
            node: held_lease.holder.node,
            token: held_lease.token,
            lease_ms: held_lease.lease.saturating_millis(),
            remaining_ms: group.remaining_lease(&lease).map(|time| time.saturating_millis()),
        })
    }
}
