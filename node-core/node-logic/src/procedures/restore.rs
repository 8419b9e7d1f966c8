//! Decisions of a restore: which snapshots a person can choose, and what the choice orders.
//!
//! A restore changes the cluster by a single command, so it needs no journal. The shell collects
//! the snapshots of the members, and lists those with a *standing*: a known relation to the current
//! data. It submits the [`replacement`] for the chosen one, and polls
//! [`Node::replacement_progress`]. A *tip* is a snapshot from which no other snapshot descends.

use std::collections::BTreeSet;

use covey_types::{
    Name, NodeId,
    agent::{DataSnapshot, Replacement, SnapshotCause},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    Node,
    data_folders::{DataStatus, StoredSnapshot},
};

/// Relation of a snapshot to the agent's current data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum SnapshotStanding {
    Newest,
    /// Ancestor of the newest snapshot.
    Earlier,
    /// Changes that the running agent lacks; kept until a person decides.
    Conflict,
    /// Minor conflict: only what a computer wrote in the last seconds before it crashed.
    LastSeconds,
    /// Minor conflict: what synchronous replication had not copied when a computer was lost.
    Unreplicated,
    /// Changes of a failed update that no client could reach. They need no decision.
    FailedUpdate,
    /// Data of a removed agent of the same name.
    Removed,
    /// Ancestor of a snapshot that stays until a person discards it.
    Superseded,
}

impl SnapshotStanding {
    /// Returns `true` for a snapshot that stays until a person discards it.
    #[must_use]
    pub fn is_undecided(self) -> bool {
        matches!(
            self,
            Self::Conflict
                | Self::LastSeconds
                | Self::Unreplicated
                | Self::FailedUpdate
                | Self::Removed
        )
    }
}

/// State of the data of one agent name, as this node knows it without querying other members.
#[derive(Clone, Debug)]
pub struct KnownData {
    pub name: Name,
    /// `true` if an agent or replica of this name exists, and has a state or a data folder.
    pub has_agent: bool,
    pub status: DataStatus,
}

impl KnownData {
    /// Reads the state of the data of `name`.
    #[must_use]
    pub fn from_node(node: &Node, name: Name) -> Self {
        let has_agent = node.spec(&name).is_some_and(|spec| {
            spec.keeps_state() && spec.instances().any(|instance| instance == name)
        });
        Self { status: node.data_status(&name).unwrap_or_default(), has_agent, name }
    }

    /// Reads the state of all names with data: the `agents` with a data folder, and any other name
    /// that still has snapshots.
    #[must_use]
    pub fn all(node: &Node, agents: Vec<Name>) -> Vec<Self> {
        let names: BTreeSet<Name> = agents.into_iter().chain(node.data_names()).collect();
        names
            .into_iter()
            .map(|name| Self::from_node(node, name))
            .filter(|known| known.has_agent || !known.tips().is_empty())
            .collect()
    }

    /// Returns the snapshots from which no other snapshot descends.
    #[must_use]
    pub fn tips(&self) -> Vec<StoredSnapshot> {
        let DataStatus { newest, conflicts, earlier, wait, .. } = &self.status;

        // An agent waits if its newest data may be on an absent primary. The "offer" is the
        // snapshot from which it could start instead.
        let mut tips = Vec::new();
        if let Some(wait) = wait
            && let Some(offer) = &wait.offer
        {
            tips.push(StoredSnapshot { snapshot: offer.clone(), nodes: Vec::new() });
        }
        tips.extend(newest.clone());
        tips.extend_from_slice(earlier);
        for conflict in conflicts {
            tips.push(StoredSnapshot {
                snapshot: conflict.snapshot.clone(),
                nodes: conflict.nodes.clone(),
            });
        }

        tips
    }

    /// Returns the standing of a snapshot; `None` if the snapshot is later than the newest one that
    /// this node knows.
    #[must_use]
    pub fn standing(&self, snapshot: &DataSnapshot) -> Option<SnapshotStanding> {
        let status = &self.status;
        let id = snapshot.id();

        if let Some(conflict) = status.conflicts.iter().find(|stored| stored.snapshot.id() == id) {
            return Some(if conflict.is_unused {
                SnapshotStanding::FailedUpdate
            } else if conflict.is_unreplicated {
                SnapshotStanding::Unreplicated
            } else if conflict.is_minor {
                SnapshotStanding::LastSeconds
            } else {
                SnapshotStanding::Conflict
            });
        }
        // `status.earlier` is the data of earlier agents of this name, which have been removed.
        if status.earlier.iter().any(|stored| stored.snapshot.id() == id) {
            return Some(SnapshotStanding::Removed);
        }

        // The snapshot is not one of those tips, so find out which tip it is an ancestor of.
        let precedes = |tip: &DataSnapshot| tip.version.may_descend_from(&snapshot.version);
        let is_removed = status.earlier.iter().any(|stored| precedes(&stored.snapshot));
        let is_on_side_branch =
            is_removed || status.conflicts.iter().any(|stored| precedes(&stored.snapshot));

        match status.newest.as_ref().map(|newest| &newest.snapshot) {
            Some(newest) if newest.id() == id => Some(SnapshotStanding::Newest),
            Some(newest) if precedes(newest) => Some(SnapshotStanding::Earlier),
            // No agent has the name now, so the removed agent's history counts as the main one.
            None if is_removed && !self.has_agent => Some(SnapshotStanding::Earlier),
            _ if is_on_side_branch => Some(SnapshotStanding::Superseded),
            _ => None,
        }
    }
}

/// Returns the request to restore all files of a snapshot from the nodes in `sources`. `id` must be
/// random.
#[must_use]
pub fn replacement(
    id: u64,
    snapshot: &DataSnapshot,
    standing: SnapshotStanding,
    sources: Vec<NodeId>,
) -> Replacement {
    // Restoring a snapshot that awaits a decision is that decision, so it must not be asked again.
    let resolves = if standing.is_undecided() {
        Some(snapshot.version.clone())
    } else {
        None
    };

    Replacement {
        id,
        content: snapshot.files.content,
        sources,
        // No paths means all files.
        paths: Vec::new(),
        cause: SnapshotCause::Restored,
        resolves,
        fork: None,
        discards_unsaved: false,
    }
}
