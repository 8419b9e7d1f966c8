//! Evidence that the data folder of an agent would survive the loss of a computer.
//!
//! The evidence comes from the agent's *lineage*: the snapshots that the members report, and the
//! *primary*, which used the folder last. In case of doubt, a folder does not count as copied.

use crate::{
    data_folders::{DataRisk, DataStatus, ReplicationStatus},
    supervision::{DataGate, Lineage},
};

/// How well a data folder is protected right now. Unlike [`DataRisk`], it has no grace period.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protection {
    /// A copy of the newest snapshot, or of a conflict, is damaged.
    Damaged,
    /// With synchronous replication, an offline member may have the same data, or newer data.
    Awaited,
    /// No online member has a snapshot.
    NoSnapshot,
    /// Only one computer has some of the changes, and more of them than a takeover may lose.
    OneComputer,
    /// The folder may be ahead of its second copy.
    Lagging,
    /// The second copy is on an offline member, whose disk may be gone.
    CopyAbsent,
    /// Two online members have the newest snapshot, and the folder matched it a moment ago.
    Copied,
}

impl Protection {
    /// Returns the protection of a data folder; `None` if it has never had a file.
    pub(crate) fn of(lineage: &Lineage<'_>) -> Option<Self> {
        if lineage.damaged_member().is_some() {
            return Some(Self::Damaged);
        }
        if lineage.awaits_writes() {
            return Some(Self::Awaited);
        }

        let status = DataStatus::from_lineage(lineage);
        let is_at_risk = matches!(
            status.risk,
            Some(DataRisk::SnapshotsFail { .. } | DataRisk::NoSecondCopy { .. })
        );
        if is_at_risk || matches!(lineage.gate(), DataGate::Awaits(_)) {
            return Some(Self::OneComputer);
        }

        let Some(head) = lineage.head() else {
            return Some(Self::NoSnapshot);
        };

        // Without a recent report from the primary, its folder may have changed since the snapshot.
        let lacks_primary = status.primary.is_some_and(|node| {
            lineage.gate() == DataGate::Closing(node) && lineage.record(node).is_none()
        });
        if lacks_primary || lineage.present().any(|(_, record)| record.is_unverified) {
            return Some(Self::Lagging);
        }

        // A commit reaches the standby at once, but the two publish it up to a second apart.
        let is_in_sync = matches!(
            status.replication,
            Some(ReplicationStatus::InSync { standby })
                if lineage.present().any(|(node, _)| node == standby)
        );
        let is_prompt = lineage
            .replication()
            .is_some_and(|replication| !replication.is_delayed);
        let head = if is_in_sync && is_prompt && head.is_commit {
            None
        } else {
            Some(head)
        };

        // Conflicts need a second copy as much as the newest snapshot does. `sources` lists only
        // the online members with a copy, while `members_with` includes the offline ones.
        let mut versions = head.into_iter().chain(lineage.conflicts()).map(|tip| &tip.version);
        match versions.find(|version| lineage.sources(version).len() < 2) {
            None => Some(Self::Copied),
            Some(version) if version.is_empty() => None,
            Some(version) if lineage.members_with(version).count() >= 2 => Some(Self::CopyAbsent),
            Some(_) => Some(Self::Lagging),
        }
    }
}
