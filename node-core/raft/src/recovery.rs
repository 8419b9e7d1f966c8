//! Forced recovery: replaces a Raft group that lost its majority for good by a new generation,
//! which begins with the data of one member.
//!
//! Raft has no such operation: an admin decides that the lost voters no longer count. Entries that
//! only those voters acknowledged are lost. Returning voters learn of the new generation, leave
//! their old store in place, and follow (`docs/internals/consensus.md`).

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    time::Duration,
};

use covey_cluster_logic::cluster_state::ClusterState;
use covey_os::clock;
use covey_types::{NodeId, certificate::Role, wire};
use futures::future::join_all;
use openraft::{EntryPayload, Membership};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    disk::{LogDisk, LogWrite},
    error::ConsensusError,
    group::RaftGroup,
    packet::{RaftRequest, RaftResponse},
    types::{LogId, ProposalBatch, RaftId, RaftNode, SnapshotMeta, Vote, leader_id},
};

/// Data that a forced recovery on this node would keep, and may lose.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct RecoveryPreview {
    /// Reachable voters, including this node if it votes.
    pub voters_reachable: u32,
    /// Voters required for a majority.
    pub voters_needed: u32,
    /// Unreachable voters. Changes that one of them acknowledged while disconnected from this node
    /// are lost, like all later changes on their side.
    pub lost: Vec<NodeId>,
    /// Number of changes that this node has. The new group begins with all of them.
    pub revision: u64,
    /// Number of those changes that are not known to be committed. They are kept too, although
    /// their callers may have been told that the outcome is unknown.
    pub unconfirmed: u64,
}

/// Error of a forced recovery. Nothing changed.
#[derive(Debug, thiserror::Error)]
pub enum RecoveryError {
    /// A majority is reachable, so there is nothing to recover.
    #[error("enough computers are reachable, so there is nothing to recover")]
    HasQuorum,
    /// Only the node of an admin may force a recovery.
    #[error("the role of this computer does not allow it")]
    Forbidden,
    /// This node was never admitted to the Raft group.
    #[error("this computer has no cluster data")]
    Outside,
    /// Another member has a longer log. A recovery on that member loses fewer changes.
    #[error("{node:?} has a longer log")]
    LongerLog {
        /// Member with the longer log.
        node: NodeId,
    },
    /// A member is online, but has another log version. Its log may be the longest.
    #[error("a computer has an incompatible version; update Covey on the older computers first")]
    VersionRefused,
    /// The new group could not be written.
    #[error(transparent)]
    Store(#[from] ConsensusError),
}

/// Time that reachable members have to report the end of their log.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);

impl RaftGroup {
    /// Returns `true` if so many voters were removed from the cluster that no majority can return.
    #[must_use]
    pub fn needs_recovery(&self) -> bool {
        self.has_no_majority_without(|_, node| !self.is_member(node))
    }

    /// Returns the member on which a forced recovery has to run, because voters have lost their
    /// stores and no majority can refill them. That member may be this node.
    #[must_use]
    pub fn recovery_source(&self) -> Option<NodeId> {
        if self.has_lost_stores() {
            return Some(self.me);
        }

        let is_admitted = self
            .metrics()
            .membership_config
            .membership()
            .get_node(&self.id)
            .is_some();
        if is_admitted {
            None
        } else {
            *self.reported_recovery_source.lock()
        }
    }

    /// Returns `true` if no majority can return, and lost stores are among the reasons.
    pub(super) fn has_lost_stores(&self) -> bool {
        // A leader without a majority may still admit this node, beside its former Raft id.
        let is_own_former_id = |id, node| node == self.me && id != self.id;
        let is_lost = |id, node| {
            self.calls.is_replaced(id) || is_own_former_id(id, node) || !self.is_member(node)
        };
        self.has_no_majority_without(is_lost) && !self.needs_recovery()
    }

    /// Asks the live members whether they wait for a recovery, while this node's store is empty.
    pub(super) async fn find_recovery_source(&self) {
        let alive = self.membership.borrow().alive.clone();
        let queries = alive.into_iter().map(|node| async move {
            let request = RaftRequest::AwaitsRecovery;
            let response = self.calls.request(node, None, request, QUERY_TIMEOUT).await;
            matches!(response, Ok(RaftResponse::AwaitsRecovery(true))).then_some(node)
        });

        let source = join_all(queries).await.into_iter().flatten().next();
        *self.reported_recovery_source.lock() = source;
    }

    /// Returns `true` if this node is admitted, and the voters that are not lost are no majority.
    fn has_no_majority_without(&self, is_lost: impl Fn(RaftId, NodeId) -> bool) -> bool {
        let config = self.metrics().membership_config;
        let group = config.membership();
        if group.get_node(&self.id).is_none() {
            return false;
        }

        // While the voters change, there are two sets of them, and each needs its own majority.
        group.get_joint_config().iter().any(|voters| {
            let lost = voters
                .iter()
                .filter(|id| group.get_node(id).is_some_and(|peer| is_lost(**id, peer.node())))
                .count();
            !voters.is_empty() && lost * 2 >= voters.len()
        })
    }

    fn is_member(&self, node: NodeId) -> bool {
        self.membership.borrow().members.contains_key(&node)
    }

    /// Returns the data that a forced recovery would keep, and may lose.
    ///
    /// # Errors
    ///
    /// See [`RecoveryError`]; not [`RecoveryError::Store`].
    pub async fn recovery(&self) -> Result<RecoveryPreview, RecoveryError> {
        let metrics = self.metrics();
        let quorum = self.quorum(&metrics);
        let members = metrics.membership_config.membership();

        if members.get_node(&self.id).is_none() {
            return Err(RecoveryError::Outside);
        }
        if quorum.is_reached() {
            return Err(RecoveryError::HasQuorum);
        }
        if !self.membership.borrow().refused.is_empty() {
            return Err(RecoveryError::VersionRefused);
        }

        // The recovery must run on the reachable member with the longest log, which loses least.
        let alive = self.membership.borrow().alive.clone();
        for (id, peer) in members.nodes() {
            let node = peer.node();
            if !alive.contains(&node) {
                continue;
            }

            let response = self
                .calls
                .request(node, Some(*id), RaftRequest::Identify, QUERY_TIMEOUT)
                .await;
            if let Ok(RaftResponse::Identity { last, .. }) = response
                && last > self.log.last()
            {
                return Err(RecoveryError::LongerLog { node });
            }
        }

        let (state, unconfirmed) = self.latest_state();

        let mut lost = BTreeSet::new();
        for id in members.voter_ids() {
            if let Some(peer) = members.get_node(&id)
                && !self.is_reachable(id, peer.node())
            {
                lost.insert(peer.node());
            }
        }

        Ok(RecoveryPreview {
            voters_reachable: quorum.have,
            voters_needed: quorum.need,
            lost: lost.into_iter().collect(),
            revision: state.change_count(),
            unconfirmed,
        })
    }

    /// Applies this member's whole log, committed or not, to a copy of the cluster state. Returns
    /// that copy, and the number of proposals in it that are not known to be committed.
    pub(super) fn latest_state(&self) -> (ClusterState, u64) {
        let (mut state, applied) = self.state.copy();
        let applied_revision = state.revision();

        for entry in self.log.after(applied) {
            if let EntryPayload::Normal(ProposalBatch(proposals)) = entry.payload {
                for proposal in proposals.iter() {
                    // Only the resulting state matters; no caller waits for the response.
                    let _ = state.apply(proposal.clone());
                }
            }
        }

        let unconfirmed = state.revision() - applied_revision;
        (state, unconfirmed)
    }

    /// Writes the data of this member to a new store at `path`, as a new generation with this node
    /// as the only voter; returns the number of changes. The current group runs until closed.
    ///
    /// # Errors
    ///
    /// See [`RecoveryError`].
    pub async fn recover(&self, path: &Path) -> Result<u64, RecoveryError> {
        // The preview fails if a recovery is not needed, or should run on another member.
        self.recovery().await?;
        let own_role = self.membership.borrow().members.get(&self.me).copied();
        if own_role < Some(Role::Admin) {
            return Err(RecoveryError::Forbidden);
        }

        let (mut state, _unconfirmed) = self.latest_state();
        state.begin_generation(clock::wall());
        let (term, index) = self.log.last();
        let last = LogId::new(leader_id(term, self.id), index);
        write_generation(path, self.me, &state, last).await?;

        Ok(state.change_count())
    }
}

/// Writes a generation with an empty cluster state to a new store at `path`; `me` is the only
/// voter.
pub(super) async fn create_empty_generation(path: &Path, me: NodeId) -> Result<(), ConsensusError> {
    let mut state = ClusterState::default();
    state.begin_generation(clock::wall());
    let (term, leader, index) = (0, 0, 0);
    let first = LogId::new(leader_id(term, leader), index);
    write_generation(path, me, &state, first).await
}

/// Writes a generation with the cluster state `state`, as of entry `last`; `me` is the only voter.
async fn write_generation(
    path: &Path,
    me: NodeId,
    state: &ClusterState,
    last: LogId,
) -> Result<(), ConsensusError> {
    let (disk, loaded) = LogDisk::open(path).await?;

    let nodes = BTreeMap::from([(loaded.id, RaftNode::from(me))]);
    let voters = BTreeSet::from([loaded.id]);
    let membership = Membership::new(vec![voters], nodes)
        .map_err(|error| ConsensusError::Raft(error.to_string()))?;
    let meta = SnapshotMeta {
        last_log_id: Some(last),
        last_membership: openraft::StoredMembership::new(Some(last), membership),
    };

    // The new store looks like a store whose whole log was purged after a snapshot.
    let snapshot = wire::to_bytes(state).and_then(|bytes| wire::to_bytes(&(meta, bytes)));
    let vote = Vote::new(last.leader_id.term + 1, loaded.id);
    let encoding_error = |source| ConsensusError::Damaged {
        path: path.to_owned(),
        what: "the metadata to be written",
        source,
    };
    let writes = vec![
        LogWrite::Meta(LogDisk::SNAPSHOT, snapshot.map_err(encoding_error)?),
        LogWrite::Meta(LogDisk::PURGED, wire::to_bytes(&last).map_err(encoding_error)?),
        LogWrite::Meta(LogDisk::VOTE, wire::to_bytes(&vote).map_err(encoding_error)?),
    ];

    let result = disk.write_durable(writes).await;
    disk.close().await;
    result.map_err(|error| ConsensusError::Raft(error.to_string()))
}
