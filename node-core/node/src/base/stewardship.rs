//! Work that one member, the steward, does for the whole cluster.
//!
//! The state of this work is in the Raft log. Each piece of work has a key, and the steward of that
//! key proposes the changes that are due. Rendezvous hashing selects the steward among the members
//! that are up. Two nodes may act as steward at once, or none for a while. This is safe, because
//! the log alone decides which proposals take effect.
//!
//! When one of only two nodes fails, the other has no majority and can't write to the log. To keep
//! tasks and schedules running, it continues in an *overlay*, a local copy of the cluster state. It
//! is then the steward of all tasks and schedules.

use std::{collections::BTreeSet, future::pending, sync::Arc};

use covey_cluster_logic::{
    cluster_state::{ApplyResponse, ClusterState, Proposal, StatePart},
    request_key::IdempotencyKey,
};
use covey_node_logic::Input;
use covey_raft::{ConsensusHandle, MembershipSnapshot, PROPOSE_TIMEOUT, ProposeError, RaftGroup};
use covey_types::{ClusterId, NodeId};
use tokio::sync::{mpsc, watch};

/// Tells a background task whether this node is the steward, and lets it read and change the state.
#[derive(Debug)]
pub(crate) struct Stewardship {
    me: NodeId,
    /// The part of the cluster state that the task works on, such as the schedules.
    part: StatePart,
    consensus: ConsensusHandle,
    /// Signals that a Raft group was opened.
    group_opened: watch::Receiver<()>,
    membership: watch::Receiver<Option<(ClusterId, MembershipSnapshot)>>,
    /// Current Raft group, and a receiver that signals changes of `part`.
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
        let group_opened = consensus.subscribe();
        let membership = consensus.membership();

        let mut stewardship =
            Self { me, part, consensus, group_opened, membership, group: None, inputs };
        stewardship.refresh_group();
        stewardship
    }

    /// Returns `true` if this node is the steward of `key`.
    pub(crate) fn is_steward(&self, key: &str) -> bool {
        if self.has_overlay() {
            return true;
        }

        let membership = self.membership.borrow();
        membership
            .as_ref()
            .is_some_and(|(_, membership)| membership.is_steward(self.me, key))
    }

    /// Returns `true` if a member is up and may run programs, as this node sees it.
    pub(crate) fn can_run_programs(&self, node: NodeId) -> bool {
        let membership = self.membership.borrow();
        let Some((_, members)) = membership.as_ref() else {
            return false;
        };

        members.eligible_members(self.me).any(|member| member == node)
    }

    /// Returns `true` if this node does the work alone in an overlay, outside the Raft log.
    pub(crate) fn has_overlay(&self) -> bool {
        self.is_overlay_part() && self.group.as_ref().is_some_and(|(group, _)| group.has_overlay())
    }

    /// Returns the other members that are up, as this node sees it.
    pub(crate) fn live_peers(&self) -> BTreeSet<NodeId> {
        let membership = self.membership.borrow();
        match membership.as_ref() {
            Some((_, members)) => members.alive.clone(),
            None => BTreeSet::new(),
        }
    }

    /// Returns the id of this node.
    pub(crate) fn node(&self) -> NodeId {
        self.me
    }

    /// Reads the cluster state as applied by this node; `None` without a [group](Self::group).
    pub(crate) fn read_local<T>(&self, read: impl FnOnce(&ClusterState) -> T) -> Option<T> {
        let group = self.group()?;
        if self.is_overlay_part() {
            return Some(group.read_tasks(read));
        }

        let (value, _revision) = group.read_local(read);
        Some(value)
    }

    /// Returns the Raft group, or `None` if there is none.
    ///
    /// Also returns `None` while the group replays its log. The state is then out of date, and the
    /// task would repeat work that looks pending but has long been done.
    pub(crate) fn group(&self) -> Option<Arc<RaftGroup>> {
        let (group, _) = self.group.as_ref()?;
        if !self.has_overlay() && group.is_replaying() {
            return None;
        }

        Some(Arc::clone(group))
    }

    /// Returns a lower bound of the Raft clock in nanoseconds; 0 without a Raft group.
    pub(crate) fn clock(&self) -> u64 {
        let Some((group, _)) = &self.group else { return 0 };
        if self.is_overlay_part() {
            group.task_clock()
        } else {
            group.raft_clock()
        }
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
        let Self { group_opened, membership, group, inputs, .. } = self;
        let applied = async {
            if let Some((_, changes)) = group
                && changes.changed().await.is_ok()
            {
                return;
            }
            // There is no open group, so wait until `group_opened` announces the next one.
            pending::<()>().await;
        };

        let is_running = tokio::select! {
            () = inputs.closed() => false,
            () = applied => true,
            changed = membership.changed() => changed.is_ok(),
            changed = group_opened.changed() => changed.is_ok(),
        };

        self.refresh_group();
        is_running
    }

    /// Returns `true` if `part` is one of the parts of the cluster state that an overlay contains.
    fn is_overlay_part(&self) -> bool {
        matches!(self.part, StatePart::Tasks | StatePart::Schedules)
    }

    /// Subscribes to the current Raft group if the group has been replaced.
    fn refresh_group(&mut self) {
        let current = self.consensus.group();
        let previous = self.group.as_ref().map(|(group, _)| Arc::as_ptr(group));
        if current.as_ref().map(Arc::as_ptr) == previous {
            return;
        }

        self.group = current.map(|group| {
            let changes = group.follow(self.part);
            (group, changes)
        });
    }
}
