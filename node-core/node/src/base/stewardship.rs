//! Work that one member, the steward, does for the whole cluster.
//!
//! The state of this work is in the Raft log; the steward of its key proposes due changes.
//! Rendezvous hashing selects the steward among the members that are up. Two nodes may act as
//! steward at once, or none for a while: only the log decides on proposals.

use std::{future::pending, sync::Arc};

use covey_core::Input;
use covey_raft::{ConsensusHandle, MembershipSnapshot, PROPOSE_TIMEOUT, ProposeError, RaftGroup};
use covey_state::{
    cluster_state::{ApplyResponse, ClusterState, Proposal, StatePart},
    request_key::IdempotencyKey,
};
use covey_types::{ClusterId, NodeId};
use tokio::sync::{mpsc, watch};

/// State that a steward task follows.
#[derive(Debug)]
pub(crate) struct Stewardship {
    me: NodeId,
    part: StatePart,
    consensus: ConsensusHandle,
    opened: watch::Receiver<()>,
    membership: watch::Receiver<Option<(ClusterId, MembershipSnapshot)>>,
    group: Option<(Arc<RaftGroup>, watch::Receiver<u64>)>,
    /// Input queue of the node; closes when the node ends.
    inputs: mpsc::Sender<Input>,
}

impl Stewardship {
    /// Creates the stewardship for work whose state is `part` of the cluster state.
    pub(crate) fn new(
        me: NodeId,
        part: StatePart,
        consensus: ConsensusHandle,
        inputs: mpsc::Sender<Input>,
    ) -> Self {
        let opened = consensus.subscribe();
        let membership = consensus.membership();
        let mut new = Self { me, part, consensus, opened, membership, group: None, inputs };
        new.find_group();
        new
    }

    /// Returns `true` if this node is the steward of `key`.
    pub(crate) fn is_steward(&self, key: &str) -> bool {
        if self.has_overlay() {
            return true;
        }
        let membership = self.membership.borrow();
        membership.as_ref().is_some_and(|(_, membership)| membership.is_steward(self.me, key))
    }

    /// Returns `true` if a member is up and may run programs, as this node sees it.
    pub(crate) fn is_able(&self, node: NodeId) -> bool {
        let membership = self.membership.borrow();
        let mut eligible = membership.iter().flat_map(|(_, members)| members.able_members(self.me));
        eligible.any(|eligible| eligible == node)
    }

    /// Returns `true` if this node does the work alone, outside the log.
    pub(crate) fn has_overlay(&self) -> bool {
        self.is_of_tasks() && self.group.as_ref().is_some_and(|(group, _)| group.has_overlay())
    }

    /// Returns the id of this node.
    pub(crate) fn node(&self) -> NodeId {
        self.me
    }

    /// Reads the cluster state as applied by this node; `None` without a [group](Self::group).
    pub(crate) fn read_local<T>(&self, look: impl FnOnce(&ClusterState) -> T) -> Option<T> {
        let group = self.group()?;
        Some(if self.is_of_tasks() { group.read_tasks(look) } else { group.read_local(look).0 })
    }

    /// Returns the Raft group; `None` also while it replays its log, since work that was open in an
    /// earlier state would be done twice.
    pub(crate) fn group(&self) -> Option<Arc<RaftGroup>> {
        let (group, _) = self.group.as_ref()?;
        (self.has_overlay() || !group.is_replaying()).then(|| Arc::clone(group))
    }

    /// Returns a lower bound of the group clock in nanoseconds; 0 without a Raft group.
    pub(crate) fn clock(&self) -> u64 {
        let Some((group, _)) = &self.group else { return 0 };
        if self.is_of_tasks() { group.task_clock() } else { group.raft_clock() }
    }

    /// Proposes a change; proposals with the same key are applied once, whichever node makes them.
    pub(crate) async fn propose(
        &self,
        proposal: impl Into<Proposal>,
        key: Option<IdempotencyKey>,
    ) -> Result<ApplyResponse, ProposeError> {
        let (group, _) = self.group.as_ref().ok_or(ProposeError::NoLeader)?;
        group.propose(proposal, key, PROPOSE_TIMEOUT).await
    }

    /// Waits until its part of the cluster state, the Raft group or the live members change;
    /// returns `false` once the node has stopped.
    pub(crate) async fn changed(&mut self) -> bool {
        let Self { opened, membership, group, inputs, .. } = self;
        let applied = async {
            if let Some((_, changes)) = group
                && changes.changed().await.is_ok()
            {
                return;
            }
            // The group is closed; `opened` announces the next one.
            pending::<()>().await;
        };
        let runs = tokio::select! {
            () = inputs.closed() => false,
            () = applied => true,
            changed = membership.changed() => changed.is_ok(),
            changed = opened.changed() => changed.is_ok(),
        };
        self.find_group();
        runs
    }

    /// Returns `true` for the parts of the cluster state that an overlay continues.
    fn is_of_tasks(&self) -> bool {
        matches!(self.part, StatePart::Tasks | StatePart::Schedules)
    }

    fn find_group(&mut self) {
        let current = self.consensus.group();
        let known = self.group.as_ref().map(|(group, _)| Arc::as_ptr(group));
        if current.as_ref().map(Arc::as_ptr) != known {
            self.group = current.map(|group| {
                let changes = group.follow(self.part);
                (group, changes)
            });
        }
    }
}
