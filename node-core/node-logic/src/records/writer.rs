//! Identity of a node as a writer of replicated counters and variables.
//!
//! Each writer keeps its own entry in a counter or variable, under this identity.

use covey_types::{hlc::Stamp, ids::NodeId, time::Wall};
use serde::{Deserialize, Serialize};

/// Identity of a writer: a node, and the time of its first write in this cluster with its current
/// disk.
///
/// A node that starts with an empty disk, or that left the cluster, becomes a new writer. It
/// therefore never overwrites the entries that it wrote before.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct WriterId {
    pub node: NodeId,
    /// Time of the first write, by the hybrid clock of the node.
    pub since: (Wall, u32),
}

impl WriterId {
    /// Lower bound of all writers.
    pub(crate) const FIRST: Self = Self { node: NodeId([0; 32]), since: (Wall(0), 0) };
    /// Upper bound of all writers.
    pub(crate) const LAST: Self =
        Self { node: NodeId([u8::MAX; 32]), since: (Wall(u64::MAX), u32::MAX) };

    /// Creates a writer that starts at `stamp`.
    #[must_use]
    pub fn starting_at(stamp: Stamp) -> Self {
        Self { node: stamp.node, since: (stamp.wall, stamp.counter) }
    }
}
