//! Majority of this node's partition, and the time for which a lost partition may still run agents.
//!
//! An agent of class `majority_only` must never run on both sides of a network split (invariant S6
//! in `supervision`). The minority stops its instance as soon as it notices the split. The majority
//! cannot observe that, so it waits for a safety margin before it starts the agent. This file
//! tracks the times from which that margin is measured.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_types::{
    agent::AgentSpec,
    ids::NodeId,
    limits::{DETECT_INTERVAL, HEARTBEAT_INTERVAL, SILENCE_TIMEOUT, STALL_THRESHOLD},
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
    /// Start of this node. It counts as the time of loss for members that were never reachable.
    started: Instant,
    losses: BTreeMap<NodeId, MemberLoss>,
    /// Latest return of a member that had fallen silent.
    last_return: Option<Instant>,
    /// Members that have been offline since the last synchronization with them.
    unsynced: BTreeSet<NodeId>,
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
    /// The partition has had a majority since this time.
    Majority(Instant),
    /// All members were reachable when the first `majority_only` agent was created. No other
    /// partition can be running such an agent, so no safety margin is needed.
    Whole,
}

impl PartitionTracker {
    /// Time between the end of the grace period and the end of the agent. It covers one second from
    /// SIGTERM to SIGKILL, and one for a late report.
    pub(super) const KILL_TIMEOUT: Duration = Duration::from_millis(2_000);
    /// Maximum time from a member's connection to its second heartbeat, after which it counts as
    /// online.
    const MAX_RETURN_TIME: Duration = HEARTBEAT_INTERVAL.saturating_mul(2);
    /// Maximum time between the returns of two members after a partition heals: the longest delay
    /// between dial attempts, plus two heartbeats.
    const MAX_HEAL_TIME: Duration = Peer::BACKOFF.1.saturating_add(Self::MAX_RETURN_TIME);

    /// Creates an empty state.
    #[must_use]
    pub fn new(now: Now) -> Self {
        Self {
            started: now.at,
            losses: BTreeMap::new(),
            last_return: None,
            unsynced: BTreeSet::new(),
            majority: MajorityState::Minority,
        }
    }

    /// Records that a member came online or went offline.
    pub fn record_liveness(&mut self, node: NodeId, liveness: Liveness, view: LocalView<'_>) {
        let at = view.now.at;
        match liveness {
            Liveness::Present => {
                if self.losses.remove(&node).is_some_and(|loss| loss.silent) {
                    self.last_return = Some(at);
                }
            }
            Liveness::Absent => {
                // A computer that refuses connections shows that the node's process is gone.
                let silent = view
                    .membership
                    .peer(node)
                    .is_some_and(|peer| peer.state == PeerState::Down && peer.refused.is_none());
                self.losses.insert(node, MemberLoss { at, silent });
                self.unsynced.insert(node);
            }
        }
    }

    /// Returns `true` while a partition heals.
    ///
    /// Members reconnect one by one. An agent that seems to run nowhere may well be running on a
    /// member that is about to reconnect, or whose records are still on their way, so no agents are
    /// started during this time.
    #[must_use]
    pub fn is_healing(&self, view: LocalView<'_>) -> bool {
        let now = view.now.at;
        let has_recent_return =
            self.last_return.is_some_and(|at| now.since(at) < Self::MAX_HEAL_TIME);
        if has_recent_return && self.lacks_records(view) {
            return true;
        }

        for (node, loss) in &self.losses {
            if !loss.silent {
                continue;
            }

            let is_returning = view.membership.peer(*node).is_some_and(|peer| {
                peer.connected && peer.phi.silence(now) < Self::MAX_RETURN_TIME
            });
            if has_recent_return || is_returning {
                return true;
            }
        }

        false
    }

    /// Records that this node has all records of a member; returns `true` if it lacked some.
    pub(super) fn record_sync(&mut self, node: NodeId) -> bool {
        self.unsynced.remove(&node)
    }

    /// Returns `true` if a member is back, but its records from the time of its absence are not.
    pub(super) fn lacks_records(&self, view: LocalView<'_>) -> bool {
        self.unsynced.iter().any(|node| view.membership.is_present(*node))
    }

    /// Records the gain or loss of a majority. `is_spec_change` is `true` if the call follows a
    /// change of a specification, which may add the first agent that requires a majority.
    pub fn record_majority(&mut self, now: Now, side: PartitionSide, is_spec_change: bool) {
        if !side.is_majority() {
            self.majority = MajorityState::Minority;
            return;
        }

        // A majority that continues keeps the time at which it was gained.
        if self.majority != MajorityState::Minority {
            return;
        }

        self.majority = if is_spec_change && side.reachable == side.members {
            MajorityState::Whole
        } else {
            MajorityState::Majority(now.at)
        };
    }

    /// Returns the time at which `node` was lost; `None` if it is reachable.
    pub(super) fn lost_since(&self, node: NodeId) -> Option<Instant> {
        self.losses.get(&node).map(|loss| loss.at)
    }

    fn loss_time(&self, node: NodeId) -> Instant {
        self.losses.get(&node).map_or(self.started, |loss| loss.at)
    }

    /// Returns the safety margin: the longest time that the other side of a split may need to
    /// notice the split and stop the agent.
    #[must_use]
    pub fn margin(spec: &AgentSpec) -> Duration {
        SILENCE_TIMEOUT + DETECT_INTERVAL + STALL_THRESHOLD + spec.stop_grace() + Self::KILL_TIMEOUT
    }
}

/// Partition of the cluster, as seen by one of its nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartitionSide {
    /// Number of the counted members that are reachable.
    pub reachable: usize,
    /// Number of members that count toward a majority.
    pub members: usize,
}

impl PartitionSide {
    /// Counts the members that have not shut down. Laptops count only if there is no stationary
    /// computer, so that taking a laptop away does not cost the cluster its majority.
    #[must_use]
    pub fn of(
        members: impl Iterator<Item = (NodeId, MemberReachability)>,
        view: LocalView<'_>,
    ) -> Self {
        let has_fixed = view.roster.iter().any(|(node, _)| !view.is_portable(node));

        let mut side = Self { reachable: 0, members: 0 };
        for (node, reachability) in members {
            let is_ignored_portable = has_fixed && view.is_portable(node);
            if reachability == MemberReachability::Left || is_ignored_portable {
                continue;
            }

            side.members += 1;
            if matches!(reachability, MemberReachability::Present | MemberReachability::Resuming) {
                side.reachable += 1;
            }
        }

        // If all stationary computers have shut down, report "0 of 1", since one has to return.
        Self { members: side.members.max(1), ..side }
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
        let members = self
            .candidates
            .iter()
            .map(|member| (member.node, member.reachability));
        PartitionSide::of(members, self.view)
    }

    /// Returns `true` if another member, portable or not, has not left.
    pub(super) fn has_remaining_peer(&self) -> bool {
        self.candidates
            .iter()
            .any(|member| member.node != self.me && member.reachability != MemberReachability::Left)
    }

    /// Returns what is left of the safety margin for a `majority_only` agent; `None` if the agent
    /// may start now.
    ///
    /// An unreachable member runs the agent until it has noticed the loss and stopped the agent. A
    /// newly gained majority waits for the same time, because its members may become unreachable
    /// again and join a different majority, or may not have reported their agents yet.
    #[must_use]
    pub fn margin(&self, spec: &AgentSpec) -> Option<Duration> {
        let now = self.view.now.at;
        let majority_since = match self.partition.majority {
            MajorityState::Minority => Some(now),
            MajorityState::Majority(since) => Some(since),
            MajorityState::Whole => None,
        };
        let latest_loss = self
            .candidates
            .iter()
            .filter(|member| self.may_run_agents_unseen(member))
            .map(|member| self.partition.loss_time(member.node))
            .max();

        // The wait runs from the later of the two times; without either, there is no wait.
        let wait_start = latest_loss.max(majority_since)?;
        let wait_end = wait_start + PartitionTracker::margin(spec);
        let remaining = wait_end.since(now);

        if remaining.is_zero() { None } else { Some(remaining) }
    }

    /// Returns `true` if a member may run agents unseen: it is unreachable, did not leave, and its
    /// process is not known to be gone.
    fn may_run_agents_unseen(&self, candidate: &PlacementCandidate<'_>) -> bool {
        let is_process_gone = self
            .view
            .membership
            .peer(candidate.node)
            .is_some_and(|peer| peer.state == PeerState::Down && peer.refused.is_some());
        let is_unreachable = matches!(
            candidate.reachability,
            MemberReachability::Awaited | MemberReachability::Away
        );

        is_unreachable && !is_process_gone
    }
}
