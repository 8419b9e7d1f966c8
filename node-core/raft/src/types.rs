//! Type configuration of openraft.

use std::{fmt, sync::Arc};

use covey_cluster_logic::cluster_state::{ApplyResult, ProposalEntry};
use covey_types::{ClusterId, NodeId};
use openraft::type_config::alias;
use serde::{Deserialize, Serialize};

openraft::declare_raft_types!(
    /// Types of the Raft group.
    pub(super) Types:
        D = ProposalBatch,
        R = AppliedResults,
        NodeId = RaftId,
        Node = RaftNode,
        AsyncRuntime = super::runtime::Runtime,
);

/// Raft id of a member: drawn at random for a new store, and never reused.
pub(super) type RaftId = u64;

/// Proposals that arrived together. They share one log entry, and so cost one disk write per
/// member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ProposalBatch(pub(super) Arc<[ProposalEntry]>);

impl fmt::Display for ProposalBatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} proposals", self.0.len())
    }
}

/// Outcomes of an entry's proposals; empty for the entries of openraft itself.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct AppliedResults(pub(super) Vec<ApplyResult>);

/// Identifies a Raft group: cluster and generation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RaftGroupId {
    pub cluster: ClusterId,
    /// Zero for the cluster's first Raft group. A group that lost its majority for good, or whose
    /// store was damaged, is replaced by a new generation.
    pub generation: u64,
}

impl fmt::Display for RaftGroupId {
    /// Formats the folder name of the Raft group's store.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.generation {
            0 => write!(f, "{}", self.cluster),
            number => write!(f, "{}-{number:016x}", self.cluster),
        }
    }
}

/// Node behind a Raft id.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RaftNode {
    key: [u8; 32],
}

impl RaftNode {
    pub(super) fn node(self) -> NodeId {
        NodeId(self.key)
    }
}

impl From<NodeId> for RaftNode {
    fn from(node: NodeId) -> Self {
        Self { key: node.0 }
    }
}

/// Returns the id of the member `node_id` as the leader of `term`.
pub(super) fn leader_id(term: u64, node_id: RaftId) -> alias::LeaderIdOf<Types> {
    alias::LeaderIdOf::<Types> { term, node_id }
}

pub(super) type LogEntry = alias::EntryOf<Types>;
pub(super) type LogId = alias::LogIdOf<Types>;
pub(super) type Vote = alias::VoteOf<Types>;
pub(super) type Metrics = openraft::RaftMetrics<Types>;
pub(super) type ServerMetrics = openraft::metrics::RaftServerMetrics<Types>;
pub(super) type Membership = alias::StoredMembershipOf<Types>;
pub(super) type SnapshotMeta = alias::SnapshotMetaOf<Types>;
/// Snapshot, with the encoded cluster state.
pub(super) type Snapshot = alias::SnapshotOf<Types, Vec<u8>>;
/// Receiver of one of openraft's watch channels.
pub(super) type Watched<T> = alias::WatchReceiverOf<Types, T>;
