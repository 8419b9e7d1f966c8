//! Majority of this node's partition, and the time for which a lost partition may still run agents.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{
    agent::AgentSpec,
    ids::NodeId,
    limits::{DETECT_INTERVAL, HEARTBEAT_INTERVAL, SILENCE_TIMEOUT, STALL},
    time::{Instant, Now},
};

use crate::{
    membership::Peer,
    outbox::Liveness,
    records::PeerState,
    supervision::{
        LocalView,
        decision_inputs::DecisionInputs,
        placement::{MemberReachability, PlacementCandidate},
    },
};

/// Times at which members became unreachable.
#[derive(Clone, Debug)]
pub struct PartitionTracker {
    /// Time of loss for members that were never reachable.
    started: Instant,
    since: BTreeMap<NodeId, MemberLoss>,
    /// Latest return of a member that had fallen silent.
    healed: Option<Instant>,
    majority: MajorityState,
}

/// Loss of a member.
#[derive(Clone, Copy, Debug)]
struct MemberLoss {
    at: Instant,
    /// `true` if the member may still run: it did not leave, and its process is not known to be
    /// gone.
    silent: bool,
}

/// Majority state of this node's partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MajorityState {
    Minority,
    /// Start of the majority.
    Majority(Instant),
    /// All members were reachable when the first agent that requires a majority appeared: no other
    /// partition could run such an agent.
    Whole,
}

impl PartitionTracker {
    /// Time between the end of the grace period and the end of the agent. It covers one second from
    /// SIGTERM to SIGKILL, and one for a late report.
    pub(super) const KILL: Duration = Duration::from_millis(2_000);
    /// Maximum time from the connection of a member to its second heartbeat, which makes it
    /// present.
    const MAX_RETURN_TIME: Duration = HEARTBEAT_INTERVAL.saturating_mul(2);
    /// Maximum time between the returns of two partitions: the longest delay between dial attempts,
    /// and two heartbeats.
    const MAX_HEAL_TIME: Duration = Peer::BACKOFF.1.saturating_add(Self::MAX_RETURN_TIME);

    /// Creates an empty state.
    #[must_use]
    pub fn new(now: Now) -> Self {
        Self {
            started: now.at,
            since: BTreeMap::new(),
            healed: None,
            majority: MajorityState::Minority,
        }
    }

    /// Records that a member became present or absent.
    pub fn note(&mut self, node: NodeId, liveness: Liveness, view: LocalView<'_>) {
        let at = view.now.at;
        match liveness {
            Liveness::Present => {
                if self.since.remove(&node).is_some_and(|loss| loss.silent) {
                    self.healed = Some(at);
                }
            }
            Liveness::Absent => {
                let silent = |peer: &Peer| peer.state == PeerState::Down && peer.refused.is_none();
                let silent = view.membership.peer(node).is_some_and(silent);
                self.since.insert(node, MemberLoss { at, silent });
            }
        }
    }

    /// Returns `true` while a partition heals: members that may have kept running return one by
    /// one, and an agent missing on the returned members may run on the next (S7).
    #[must_use]
    pub fn is_healing(&self, view: LocalView<'_>) -> bool {
        let now = view.now.at;
        let mut silent = self.since.iter().filter(|(_, loss)| loss.silent).map(|(node, _)| *node);
        let returns = |node| {
            let fresh =
                |peer: &Peer| peer.connected && peer.phi.silence(now) < Self::MAX_RETURN_TIME;
            view.membership.peer(node).is_some_and(fresh)
        };
        let recent = self.healed.is_some_and(|at| now.since(at) < Self::MAX_HEAL_TIME);
        silent.any(|node| recent || returns(node))
    }

    /// Records the gain or loss of a majority; `first` marks the first agent that requires a
    /// majority.
    pub fn record_majority(&mut self, now: Now, side: PartitionSide, first: bool) {
        self.majority = match self.majority {
            _ if !side.is_majority() => MajorityState::Minority,
            MajorityState::Minority if first && side.reachable == side.members => {
                MajorityState::Whole
            }
            MajorityState::Minority => MajorityState::Majority(now.at),
            stands @ (MajorityState::Majority(_) | MajorityState::Whole) => stands,
        };
    }

    /// Returns the time at which `node` was lost; `None` if it is reachable.
    pub(super) fn lost_since(&self, node: NodeId) -> Option<Instant> {
        self.since.get(&node).map(|loss| loss.at)
    }

    fn of(&self, node: NodeId) -> Instant {
        self.since.get(&node).map_or(self.started, |loss| loss.at)
    }

    /// Returns the time after the loss of a member for which the opposite partition may still run
    /// an instance: until it has noticed the loss, and its host has stopped the agent.
    #[must_use]
    pub fn margin(spec: &AgentSpec) -> Duration {
        SILENCE_TIMEOUT + DETECT_INTERVAL + STALL + spec.stop_grace() + Self::KILL
    }
}

/// Partition of the cluster, as seen by one of its nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartitionSide {
    /// Reachable members, including this node.
    pub reachable: usize,
    /// Members that have not left.
    pub members: usize,
}

impl PartitionSide {
    /// Counts the members.
    #[must_use]
    pub fn of(members: impl Iterator<Item = MemberReachability>) -> Self {
        let stay = members.filter(|reachability| *reachability != MemberReachability::Left);
        stay.fold(Self { reachable: 0, members: 0 }, |side, reachability| Self {
            reachable: side.reachable
                + usize::from(matches!(
                    reachability,
                    MemberReachability::Present | MemberReachability::Waking
                )),
            members: side.members + 1,
        })
    }

    /// Returns `true` if no other partition can contain as many members.
    #[must_use]
    pub fn is_majority(self) -> bool {
        self.reachable * 2 > self.members
    }
}

impl DecisionInputs<'_> {
    /// Returns the partition of this node.
    #[must_use]
    pub fn side(&self) -> PartitionSide {
        PartitionSide::of(self.candidates.iter().map(|candidate| candidate.reachability))
    }

    /// Returns the time for which an unreachable member may still run an agent that requires a
    /// majority; `None` if it cannot.
    ///
    /// An unreachable member runs the agent until it has noticed the loss and stopped the agent. A
    /// new majority must last for the same time: its members may be unreachable again and belong to
    /// a different majority, or may not have reported their agents yet.
    #[must_use]
    pub fn margin(&self, spec: &AgentSpec) -> Option<Duration> {
        let now = self.view.now.at;
        let gained = match self.partition.majority {
            MajorityState::Minority => Some(now),
            MajorityState::Majority(since) => Some(since),
            MajorityState::Whole => None,
        };
        let silent = self.candidates.iter().filter(|candidate| self.may_run_on(candidate));
        let lost = silent.map(|place| self.partition.of(place.node)).max();
        let until = lost.max(gained)? + PartitionTracker::margin(spec);
        let left = until.since(now);
        (!left.is_zero()).then_some(left)
    }

    /// Returns `true` if a member may run agents unseen: it is unreachable, did not leave, and its
    /// process is not known to be gone.
    fn may_run_on(&self, candidate: &PlacementCandidate<'_>) -> bool {
        let gone = self
            .view
            .membership
            .peer(candidate.node)
            .is_some_and(|peer| peer.state == PeerState::Down && peer.refused.is_some());
        matches!(candidate.reachability, MemberReachability::Awaited | MemberReachability::Away)
            && !gone
    }
}
