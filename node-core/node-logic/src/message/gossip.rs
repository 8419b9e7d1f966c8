//! Messages of gossip and anti-entropy.
//!
//! Gossip pushes changes to all members; anti-entropy compares the data of two members to repair
//! what gossip has lost. Both carry *shards*, the versioned records that one node (their *origin*)
//! writes about itself, and *shared values*, of which the write with the latest *stamp* wins.

use covey_types::{
    hlc::Stamp,
    ids::{Incarnation, NodeId},
};
use serde::{Deserialize, Serialize};

use crate::{
    message::{EventBatch, SeqRange},
    records::{NodeRecord, NodeRecordKey, RecordKind, SharedKey, SharedWrite},
};

/// Changes, pushed by gossip or sent by anti-entropy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GossipDelta {
    /// Contiguous changes of one shard.
    Shard(ShardDelta),
    /// Shared values, in any order.
    Shared(Vec<SharedWrite>),
    /// Keys of shared values too large for gossip; receivers request the missing ones.
    SharedHints(Vec<(SharedKey, Stamp)>),
}

/// Changes of one shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardDelta {
    pub origin: NodeId,
    pub incarnation: Incarnation,
    /// Kind of the shard, and of every key in `changes`.
    pub kind: RecordKind,
    /// Version before the first change; 0 if `whole` is set.
    pub from: u64,
    /// Version after the last change.
    pub to: u64,
    /// `true` for the whole shard instead of changes. Sent to receivers that missed removals whose
    /// tombstones are gone.
    pub whole: bool,
    /// Changes as version, key and new value; a value of `None` is a removal.
    pub changes: Vec<(u64, NodeRecordKey, Option<NodeRecord>)>,
}

/// Message of a sync session, which compares hashes first and exact digests only where the hashes
/// differ.
///
/// One node offers a session, and the other reports equality or the differing groups; both then
/// send the missing data:
///
/// ```text
/// A → B  Offer              one hash of all of A's data
/// A ← B  Differ             B's hashes per group (or Equal, which ends the session)
/// A → B  Buckets, Compare   A's exact versions in the groups that differ
/// A ← B  Changes, Lack      what A lacks, then B's exact versions
/// A → B  Changes, Complete  what B lacks
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SyncMessage {
    /// Offers a session; [`Self::Equal`] is the response to an equal hash.
    Offer {
        /// Session number of the offering node; delayed messages of earlier sessions are ignored.
        session: u64,
        /// Hash over shards, shared values and event ranges.
        hash: u64,
    },
    /// Reports equal hashes.
    Equal,
    /// Declines or ends a session, as for one with another peer; the sender will offer one later.
    Busy { session: u64 },
    /// Reports different hashes, with the sender's hashes per group.
    Differ { session: u64, outline: StateOutline },
    /// Sends the digest of the differing groups and requests the missing data.
    Compare { session: u64, digest: Digest },
    /// Sends the sender's digest, so that the receiver can reply with what the sender lacks.
    Lack(Digest),
    /// Reports that all missing data has been sent.
    Complete,
    /// Sends changes that the receiver lacks.
    Changes(GossipDelta),
    /// Sends the keys and stamps in the differing buckets of shared values. The receiver sends the
    /// values that are newer on its side, and requests those that are older.
    Buckets(Vec<(u8, Vec<(SharedKey, Stamp)>)>),
    /// Requests shared values.
    WantShared(Vec<SharedKey>),
    /// Requests the changes of a shard after version `from`.
    WantShard {
        origin: NodeId,
        incarnation: Incarnation,
        kind: RecordKind,
        /// Version that the sender holds.
        from: u64,
    },
    /// Requests a whole shard, because the sender's replica has diverged.
    WantWhole { origin: NodeId, kind: RecordKind },
    /// Requests the events of `origin` from a sequence number on.
    WantEvents {
        origin: NodeId,
        /// First sequence number.
        from: u64,
    },
    /// Sends events of one origin, or reports that they are lost.
    Events(EventBatch),
}

/// Hashes of all data of a node, in a few kilobytes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateOutline {
    /// Hash of the shards and event ranges of each group. A group consists of the nodes whose ids
    /// have the same first byte.
    pub groups: Vec<(u8, u64)>,
    /// Hash of keys and stamps for each used bucket of shared values, out of 256.
    pub shared: Vec<(u8, u64)>,
}

/// Digest of the node records and events in some groups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest {
    /// Groups in this digest: first bytes of node ids.
    pub groups: Vec<u8>,
    /// Digests of the records of each node in the groups.
    pub nodes: Vec<NodeDigest>,
    /// Range of held events for each origin in the groups.
    pub events: Vec<(NodeId, SeqRange)>,
}

/// Digest of the records of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeDigest {
    /// Node that writes the records.
    pub origin: NodeId,
    pub incarnation: Incarnation,
    /// Digests of the shards, in the order of [`RecordKind::ALL`].
    pub shards: [ShardDigest; 3],
}

/// Digest of one shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardDigest {
    /// Number of changes.
    pub version: u64,
    /// Hash over keys and values; equal versions with different hashes are a fault, repaired by
    /// sending the whole shard.
    pub hash: u64,
}

impl StateOutline {
    /// Returns the groups that differ from `other`.
    #[must_use]
    pub fn differing_groups(&self, other: &Self) -> Vec<u8> {
        let only_here = self.groups.iter().filter(|entry| !other.groups.contains(entry));
        let only_there = other.groups.iter().filter(|entry| !self.groups.contains(entry));

        let mut groups: Vec<u8> = only_here.chain(only_there).map(|(group, _)| *group).collect();
        groups.sort_unstable();
        groups.dedup();
        groups
    }
}
