//! Leases of this node on exclusive agents, granted by the Raft group.
//!
//! An exclusive agent must never run twice, so a node runs it only while it holds a lease. In this
//! file, a *claim* is this node's request for a lease, whether or not it has been granted yet.
//!
//! The Raft group measures a lease (Gray and Cheriton, *Leases*, 1989) from the time at which the
//! grant was applied. This node measures it from the time of the request, which is earlier. The
//! agent has therefore ended here before it may start elsewhere.

use std::{collections::BTreeMap, time::Duration};

use covey_cluster_logic::cluster_state::{LeaseUpdate, RENEWAL_TIMEOUT, Voters};
use covey_types::{
    agent::AgentSpec,
    ids::{Epoch, Name, NodeId},
    time::Instant,
};

use crate::supervision::PartitionTracker;

/// Lease requests of this node, with the grants.
#[derive(Clone, Debug, Default)]
pub struct AgentLeases {
    claims: BTreeMap<Name, AgentLease>,
    /// Agents whose lease was denied to this node, each with the node that has it, if known.
    refused: BTreeMap<Name, Option<NodeId>>,
    voters: Voters,
}

/// Claim of this node on an agent.
#[derive(Clone, Copy, Debug)]
struct AgentLease {
    /// Unique identifier of the claim.
    claim: Epoch,
    /// Time that the agent needs to end.
    end_timeout: Duration,
    /// `None` until the Raft group has granted the claim.
    granted: Option<Grant>,
}

#[derive(Clone, Copy, Debug)]
struct Grant {
    /// Fencing token of the lease.
    token: u64,
    /// Expiry of the lease, by the clock of this node.
    until: Instant,
}

impl AgentLeases {
    /// Returns the duration of a lease: the time for renewal attempts, and the time to end the
    /// agent.
    #[must_use]
    pub fn lease(spec: &AgentSpec) -> Duration {
        RENEWAL_TIMEOUT + Self::end_timeout(spec)
    }

    fn end_timeout(spec: &AgentSpec) -> Duration {
        spec.stop_grace() + PartitionTracker::KILL_TIMEOUT
    }

    /// Returns the fencing token of an agent; `None` if the remaining lease is too short to end the
    /// agent.
    #[must_use]
    pub fn token(&self, name: &Name, now: Instant) -> Option<u64> {
        let lease = self.claims.get(name)?;
        let grant = lease.granted?;
        if now + lease.end_timeout >= grant.until {
            return None;
        }

        Some(grant.token)
    }

    /// Whether this node has requested the agent's lease, and has not lost or released it since.
    #[must_use]
    pub fn has_claim(&self, name: &Name) -> bool {
        self.claims.contains_key(name)
    }

    /// Returns `true` if this node was granted an agent and has not released it, even if the lease
    /// expired.
    #[must_use]
    pub fn was_granted(&self, name: &Name) -> bool {
        self.claims.get(name).is_some_and(|lease| lease.granted.is_some())
    }

    /// Returns the reachable voters.
    #[must_use]
    pub fn voters(&self) -> Voters {
        self.voters
    }

    /// Returns `Some` if this node's latest request for the agent's lease was denied. The inner
    /// value is the node that has the lease instead, or `None` if that node is unknown.
    #[must_use]
    pub fn refused(&self, name: &Name) -> Option<Option<NodeId>> {
        self.refused.get(name).copied()
    }

    /// Records the reachable voters.
    pub(super) fn set_voters(&mut self, voters: Voters) {
        self.voters = voters;
    }

    /// Records a claim on an agent.
    pub(super) fn add_claim(&mut self, spec: &AgentSpec, claim: Epoch) {
        let lease = AgentLease { claim, end_timeout: Self::end_timeout(spec), granted: None };
        self.claims.insert(spec.name.clone(), lease);
    }

    /// Applies the update of a lease; returns `false` if the claim is obsolete.
    pub(super) fn on_lease_update(
        &mut self,
        name: &Name,
        claim: Epoch,
        lease_update: LeaseUpdate,
    ) -> bool {
        let Some(lease) = self.claims.get_mut(name) else {
            return false;
        };
        if lease.claim != claim {
            return false;
        }

        match lease_update {
            LeaseUpdate::Granted { token, until } => {
                lease.granted = Some(Grant { token, until });
                self.refused.remove(name);
            }
            LeaseUpdate::Lost { holder } => {
                self.claims.remove(name);
                self.refused.insert(name.clone(), holder);
            }
        }

        true
    }

    /// Removes and returns the claim on an agent.
    pub(super) fn release(&mut self, name: &Name) -> Option<Epoch> {
        self.refused.remove(name);
        self.claims.remove(name).map(|lease| lease.claim)
    }

    /// Marks all grants as expired, because the clock was paused for an unknown time.
    pub(super) fn invalidate(&mut self) {
        for lease in self.claims.values_mut() {
            if let Some(grant) = &mut lease.granted {
                let long_ago = Instant::default();
                grant.until = long_ago;
            }
        }
    }

    /// Returns the agents that have to end by now.
    pub(super) fn expired(&self, now: Instant) -> impl Iterator<Item = &Name> {
        self.claims
            .keys()
            .filter(move |name| self.was_granted(name) && self.token(name, now).is_none())
    }

    /// Returns the next time at which an agent has to end.
    pub(super) fn next_expiry(&self, now: Instant) -> Option<Instant> {
        self.claims
            .values()
            .filter_map(AgentLease::stop_time)
            .filter(|at| *at > now)
            .min()
    }
}

impl AgentLease {
    /// Returns the time at which the agent must begin to stop, so that it ends within the lease.
    fn stop_time(&self) -> Option<Instant> {
        let grant = self.granted?;
        Some(grant.until.ago(self.end_timeout))
    }
}

#[cfg(test)]
mod tests {
    use covey_types::agent::{Builtin, Runtime};

    use super::*;

    #[test]
    fn token_expires_while_the_agent_can_still_be_stopped() {
        let mut agent_leases = leases_with_grant(7, 60_000);
        let name = spec().name;
        let end_timeout = AgentLeases::lease(&spec()) - RENEWAL_TIMEOUT;
        let stop_time = at(60_000).ago(end_timeout);

        assert_eq!(agent_leases.token(&name, stop_time.ago(Duration::from_millis(1))), Some(7));
        assert_eq!(agent_leases.token(&name, stop_time), None);
        assert_eq!(agent_leases.next_expiry(at(0)), Some(stop_time));
        assert_eq!(agent_leases.expired(stop_time).collect::<Vec<_>>(), [&name]);
        agent_leases.on_lease_update(
            &name,
            CLAIM,
            LeaseUpdate::Granted { token: 7, until: at(90_000) },
        );
        assert_eq!(agent_leases.expired(stop_time).count(), 0, "it was renewed");
    }

    #[test]
    fn lease_update_of_another_claim_changes_nothing() {
        let mut agent_leases = leases_with_grant(7, 60_000);
        let name = spec().name;

        let is_applied =
            agent_leases.on_lease_update(&name, Epoch(2), LeaseUpdate::Lost { holder: None });

        assert!(!is_applied);
        assert_eq!(agent_leases.token(&name, at(0)), Some(7));
    }

    #[test]
    fn refusal_is_remembered_until_the_lease_is_granted_or_released() {
        let mut agent_leases = leases_with_grant(7, 60_000);
        let name = spec().name;
        let holder = Some(NodeId([9; 32]));

        assert!(agent_leases.on_lease_update(&name, CLAIM, LeaseUpdate::Lost { holder }));
        assert_eq!(
            (agent_leases.refused(&name), agent_leases.has_claim(&name)),
            (Some(holder), false)
        );
        agent_leases.add_claim(&spec(), CLAIM);
        assert_eq!(
            agent_leases.refused(&name),
            Some(holder),
            "a new claim does not clear the refusal"
        );
        agent_leases.on_lease_update(
            &name,
            CLAIM,
            LeaseUpdate::Granted { token: 8, until: at(60_000) },
        );
        assert_eq!(agent_leases.refused(&name), None);
        assert_eq!(agent_leases.release(&name), Some(CLAIM));
        assert_eq!((agent_leases.was_granted(&name), agent_leases.release(&name)), (false, None));
    }

    /// After a clock pause, only a renewal proves that a lease is still valid.
    #[test]
    fn grants_are_void_after_a_clock_pause() {
        let mut agent_leases = leases_with_grant(7, 60_000);
        let name = spec().name;

        agent_leases.invalidate();

        assert_eq!(agent_leases.token(&name, at(0)), None);
        assert!(
            agent_leases.was_granted(&name),
            "the agent must still be stopped, and its lease released"
        );
        assert_eq!(agent_leases.expired(at(0)).count(), 1);
        agent_leases.on_lease_update(
            &name,
            CLAIM,
            LeaseUpdate::Granted { token: 7, until: at(60_000) },
        );
        assert_eq!(agent_leases.token(&name, at(0)), Some(7));
    }

    #[test]
    fn quorum_is_unknown_until_the_voters_are_set() {
        let mut agent_leases = AgentLeases::default();
        assert!(!agent_leases.voters().has_quorum());

        agent_leases.set_voters(Voters { have: 2, need: 2 });

        assert!(agent_leases.voters().has_quorum());
    }

    const CLAIM: Epoch = Epoch(3);

    /// Returns leases in which one agent was granted under `token`.
    fn leases_with_grant(token: u64, until_ms: u64) -> AgentLeases {
        let mut agent_leases = AgentLeases::default();
        agent_leases.add_claim(&spec(), CLAIM);
        let lease_update = LeaseUpdate::Granted { token, until: at(until_ms) };
        assert!(agent_leases.on_lease_update(&spec().name, CLAIM, lease_update));
        agent_leases
    }

    fn spec() -> AgentSpec {
        AgentSpec::new(Name::new("main").unwrap(), Runtime::Builtin { agent: Builtin::Echo })
    }

    fn at(ms: u64) -> Instant {
        Instant(ms * 1_000)
    }
}
