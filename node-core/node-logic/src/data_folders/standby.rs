//! Selection of the nodes that store a snapshot, called its keepers, and of the data that a node
//! may delete.
//!
//! Each node evaluates these functions by itself on the agent's *lineage*, the snapshots that all
//! members report. The *head* is the snapshot with which the agent continues, and a *standby* is a
//! keeper that could take the agent over.

use std::{cmp::Reverse, time::Duration};

use covey_types::{
    agent::{Catalog, DataSnapshot, PrimaryState, SnapshotId, Version},
    ids::NodeId,
    time::Wall,
};

use crate::{
    migration::may_have_state,
    supervision::{
        DesiredState, Lineage, LocalView,
        placement::{self, PlacementCandidate},
    },
};

/// Number of nodes that store a snapshot without a descendant.
const COPIES: usize = 2;
/// Age at which a former standby deletes its old snapshots. This is longer than the current keepers
/// retain theirs.
const HISTORY_RETENTION: Duration = Duration::from_hours(5 * 7 * 24);

/// Fitness of a node as a keeper. Fields are compared from the top, and the greater rank wins.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct KeeperRank {
    is_uncordoned: bool,
    took_snapshot: bool,
    /// Whether the node meets the requirements of the agent.
    is_capable: bool,
    is_pinned: bool,
    /// Whether the node suits the agent's specification, and its system suits the data.
    is_suitable: bool,
    /// Whether the computer is known not to be portable.
    is_stationary: bool,
    /// Placement score of the agent on the node.
    score: u32,
    node: NodeId,
}

/// Returns the online nodes that should store a snapshot: the node that took it, and those on
/// which the agent would continue.
///
/// Cordoned nodes, which are being drained or leave, rank last, so that their data is copied to
/// other nodes.
pub(super) fn keepers(
    snapshot: &DataSnapshot,
    desired: &DesiredState<'_>,
    lineage: &Lineage<'_>,
    candidates: &[PlacementCandidate<'_>],
    view: LocalView<'_>,
) -> Vec<NodeId> {
    let sources = lineage.sources(&snapshot.version);
    let mut eligible: Vec<&PlacementCandidate<'_>> = candidates
        .iter()
        .filter(|candidate| view.membership.is_present(candidate.node))
        .filter(|candidate| {
            let has_room = lineage
                .record(candidate.node)
                .is_none_or(|record| record.refusal.is_none());
            has_room || sources.contains(&candidate.node)
        })
        .filter(|candidate| may_have_state(desired, candidate.node, view))
        .collect();

    eligible.sort_by_key(|candidate| {
        let is_suitable = candidate
            .summary
            .is_some_and(|summary| placement::is_suitable(desired.spec, summary))
            && lineage.system_exclusion(desired.spec, candidate).is_none();

        Reverse(KeeperRank {
            is_uncordoned: !candidate.cordoned,
            took_snapshot: candidate.node == snapshot.node,
            is_capable: candidate.lacks(desired.spec).is_none(),
            is_pinned: desired.intent.pin == Some(candidate.node),
            is_suitable,
            is_stationary: candidate.summary.is_some_and(|summary| !summary.portable),
            score: candidate.score_for(&desired.name, desired.spec),
            node: candidate.node,
        })
    });

    eligible
        .into_iter()
        .take(COPIES)
        .map(|candidate| candidate.node)
        .collect()
}

/// Returns the version of this node's folder if the folder may be deleted.
///
/// That is the case if a person discarded it, or if the agent runs elsewhere and another member
/// stores the version or a descendant (invariant D4 in `data_folders`).
pub(super) fn deletable_folder<'c>(
    me: NodeId,
    catalog: &'c Catalog,
    lineage: &Lineage<'_>,
) -> Option<&'c Version> {
    let folder = catalog.folder.as_ref()?;
    let version = &folder.version;

    // An open folder may have unsaved changes, so it has to wait for its final snapshot. The
    // exception is a stack that works in a person's own folders, its originals: if the person has
    // deleted them, that snapshot will never succeed.
    let may_never_close = folder.is_behind && catalog.has_originals;
    if folder.is_open() && !may_never_close {
        return None;
    }

    // The original folders of a stack are needed until a person removes the stack.
    if catalog.has_originals {
        return if lineage.is_removed(version) {
            Some(version)
        } else {
            None
        };
    }
    if lineage.is_discarded(version) {
        return Some(version);
    }

    let runs_elsewhere = lineage
        .primary()
        .is_some_and(|primary| primary.node != me && primary.state == PrimaryState::Open);
    let is_replaced = runs_elsewhere || !lineage.is_current(version);
    let is_safe = version.is_empty() || lineage.sources(version).iter().any(|node| *node != me);
    let is_intact = lineage.damaged_member().is_none();

    if is_replaced && is_safe && is_intact {
        Some(version)
    } else {
        None
    }
}

/// Returns the snapshots that this node may delete:
///
/// - snapshots that a person has discarded;
/// - the empty first snapshot of a removed agent;
/// - old ancestors of the head, provided that two other members store the head.
///
/// `expire_history_at` is the current time, or `None` on a keeper, which retains the ancestors.
pub(super) fn obsolete_snapshots(
    me: NodeId,
    catalog: &Catalog,
    lineage: &Lineage<'_>,
    expire_history_at: Option<Wall>,
) -> Vec<SnapshotId> {
    let safe_head = lineage.head().filter(|head| {
        let other_copies = lineage
            .sources(&head.version)
            .into_iter()
            .filter(|node| *node != me)
            .count();
        other_copies >= COPIES && lineage.damaged_member().is_none()
    });
    let folder_snapshot = catalog.folder_snapshot();

    let mut obsolete = Vec::new();
    for snapshot in &catalog.snapshots {
        if Some(snapshot) == folder_snapshot {
            continue;
        }

        let version = &snapshot.version;
        let is_empty_leftover = version.is_empty() && !lineage.is_current(version);
        let is_expired = match (safe_head, expire_history_at) {
            (Some(head), Some(now)) => is_old_ancestor(snapshot, head, now),
            _ => false,
        };
        if lineage.is_discarded(version) || is_empty_leftover || is_expired {
            obsolete.push(snapshot.id());
        }
    }

    obsolete
}

/// Whether `snapshot` is an ancestor of `head`, and older than `HISTORY_RETENTION`.
fn is_old_ancestor(snapshot: &DataSnapshot, head: &DataSnapshot, now: Wall) -> bool {
    // Both the current time and the head's timestamp must show that the snapshot is old, so that
    // one wrong clock deletes nothing.
    let age = now.min(head.taken).since(snapshot.taken);
    age > HISTORY_RETENTION && head.version.descends_from(&snapshot.version)
}
