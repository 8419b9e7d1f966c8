//! Disks that have failed a repeated write-and-read test.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{ids::Name, time::Wall};

/// Disk in use that answers with errors, has turned read-only, or is gone. A disk that is slow,
/// asleep or full has no fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskFault {
    /// Mount point and device, for people.
    pub disk: String,
    /// Phrase such as "it is read-only".
    pub reason: String,
    /// Time of the first failed test.
    pub since: Wall,
    /// `true` if the node's own folder is on the disk, which every agent needs.
    pub has_node_folder: bool,
    /// `true` if the node's snapshots, or their catalogs, are on the disk.
    pub has_snapshots: bool,
    /// Agents with data on the disk.
    pub agents: BTreeSet<Name>,
}

impl DiskFault {
    /// Returns `true` if an agent needs the disk in order to run on its node.
    #[must_use]
    pub fn affects(&self, agent: &Name) -> bool {
        self.has_node_folder || self.agents.contains(agent)
    }
}
