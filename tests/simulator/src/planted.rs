//! Bugs that the simulator plants at the boundary of the nodes. The invariants must detect each of
//! them.

use std::time::Duration;

use covey_cluster_logic::cluster_state::LeaseUpdate;
use covey_node_logic::{
    Effect, Input,
    message::{GossipDelta, Message, Publication},
    records::RecordKind,
};
use covey_types::{Name, NodeId, lease};

/// Planted bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Planted {
    /// Drops every anti-entropy message.
    NoRepair,
    /// Drops the stop of a losing instance while another instance runs.
    LoserRunsOn,
    /// Acknowledges writes before they are durable.
    EarlyAcknowledgement,
    /// Applies a range of changes that starts beyond the receiver's version, so the changes in
    /// between are skipped.
    SkippedChanges,
    /// Removes the claims of a dead process two seconds late and by node alone, so that claims of
    /// the next process are removed too.
    StaleCleanup,
    /// Extends every lease on names by an hour and ignores its end.
    EndlessLease,
    /// Answers a call before its change is in a commit.
    EarlyAnswer,
    /// Runs a retried call again, although the state has its idempotency key.
    IgnoredKeys,
}

impl Planted {
    /// Returns `true` if the bug drops this effect. `runs_elsewhere` returns `true` if another machine runs
    /// the agent.
    pub(crate) fn drops_effect(
        self,
        effect: &Effect,
        runs_elsewhere: impl FnOnce(&Name) -> bool,
    ) -> bool {
        match (self, effect) {
            (Self::NoRepair, Effect::Send { message, .. }) => matches!(message, Message::Repair(_)),
            (Self::LoserRunsOn, Effect::StopAgent { name, .. }) => runs_elsewhere(name),
            _ => false,
        }
    }

    /// Returns `true` if the bug drops this input.
    pub(crate) fn drops_input(self, input: &Input) -> bool {
        let Input::Lease { lock, lease_update: LeaseUpdate::Lost { .. }, .. } = input else {
            return false;
        };
        self == Self::EndlessLease && lock.kind == lease::LockKind::Names
    }

    /// Modifies an input as the bug does. `version_of` returns the receiver's version of a shard.
    pub(crate) fn corrupt_input(
        self,
        input: &mut Input,
        version_of: impl FnOnce(NodeId, RecordKind) -> u64,
    ) {
        if self == Self::SkippedChanges
            && let Input::Published {
                publication: Publication::Delta(GossipDelta::Shard(delta)),
                ..
            } = input
        {
            let version = version_of(delta.origin, delta.kind);
            if delta.from > version {
                delta.from = version;
            }
        }
        if self == Self::EndlessLease
            && let Input::Lease { lock, lease_update: LeaseUpdate::Granted { until, .. }, .. } =
                input
            && lock.kind == lease::LockKind::Names
        {
            *until = *until + Duration::from_hours(1);
        }
    }
}
