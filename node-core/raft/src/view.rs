//! Views of the Raft group for users.

use covey_types::{ClusterId, NodeId};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Raft group as this node sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct GroupView {
    pub cluster: ClusterId,
    pub role: RaftRole,
    pub leader: Option<NodeId>,
    /// Latest term known to this node.
    pub term: u64,
    /// Index of the last applied entry.
    pub applied: u64,
    /// Index of the last entry on this node.
    pub last: u64,
    /// Reachable voters, including this node.
    pub voters_reachable: u32,
    /// Voters required for a majority.
    pub voters_needed: u32,
    /// Members, in order of their ids.
    pub members: Vec<RaftMemberView>,
    /// Reason, if the Raft group has stopped on this node.
    pub stopped: Option<String>,
}

/// Raft role of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum RaftRole {
    /// Not admitted yet.
    Outside,
    /// Receives all entries, and has no vote.
    Learner,
    /// Receives all entries, and votes.
    Voter,
    /// Orders the entries.
    Leader,
}

/// Member of the Raft group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct RaftMemberView {
    pub node: NodeId,
    pub role: RaftRole,
    /// Set if the member is reachable.
    pub reachable: bool,
    /// Number of entries by which the member is behind; `None` if unknown. Only the leader knows
    /// it.
    pub lag: Option<u64>,
}
