//! Node records of one incarnation, in one shard for each [`RecordKind`].
//!
//! An *incarnation* is one run of a node. Every member holds such a replica for every node, and
//! replaces it as a whole when that node restarts.

use covey_types::ids::{Incarnation, NodeId};

use crate::{
    gossip::{
        hash::{mix, words},
        shard::{Shard, ShardId},
    },
    message::NodeDigest,
    records::{NodeRecord, NodeRecordKey, RecordKind},
};

/// Replica of the records of a node in one incarnation.
#[derive(Clone, Debug)]
pub(super) struct NodeCopy {
    /// Node that writes the records.
    origin: NodeId,
    incarnation: Incarnation,
    node: Shard,
    agents: Shard,
    names: Shard,
}

impl NodeCopy {
    /// Creates an empty replica.
    pub(super) fn new(origin: NodeId, incarnation: Incarnation) -> Self {
        let shard = |kind| Shard::new(ShardId { origin, incarnation, kind });
        Self {
            origin,
            incarnation,
            node: shard(RecordKind::Node),
            agents: shard(RecordKind::Agents),
            names: shard(RecordKind::Names),
        }
    }

    pub(super) fn incarnation(&self) -> Incarnation {
        self.incarnation
    }

    pub(super) fn shard(&self, kind: RecordKind) -> &Shard {
        match kind {
            RecordKind::Node => &self.node,
            RecordKind::Agents => &self.agents,
            RecordKind::Names => &self.names,
        }
    }

    pub(super) fn shard_mut(&mut self, kind: RecordKind) -> &mut Shard {
        match kind {
            RecordKind::Node => &mut self.node,
            RecordKind::Agents => &mut self.agents,
            RecordKind::Names => &mut self.names,
        }
    }

    pub(super) fn get(&self, key: &NodeRecordKey) -> Option<&NodeRecord> {
        self.shard(key.kind()).get(key)
    }

    /// Iterates over all records, sorted by key.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&NodeRecordKey, &NodeRecord)> {
        self.node.iter().chain(self.agents.iter()).chain(self.names.iter())
    }

    /// Returns the digest; `None` without any records, as there is nothing to send.
    pub(super) fn digest(&self) -> Option<NodeDigest> {
        let shards = RecordKind::ALL.map(|kind| self.shard(kind).digest());
        if shards.iter().all(|shard| shard.version == 0) {
            return None;
        }

        Some(NodeDigest { origin: self.origin, incarnation: self.incarnation, shards })
    }

    /// Returns a hash over the versions and contents of all shards; 0 without any records.
    pub(super) fn fingerprint(&self) -> u64 {
        self.digest().map_or(0, |digest| digest.fingerprint())
    }
}

impl NodeDigest {
    /// Returns a hash over origin, incarnation and shard digests.
    fn fingerprint(&self) -> u64 {
        let shards = self.shards.iter().flat_map(|shard| [shard.version, shard.hash]);
        mix(words(&self.origin.0).chain([self.incarnation.0]).chain(shards))
    }
}
