//! Selection of the nodes that store a snapshot, called its keepers, and of the data that a node
//! may delete.

use std::{cmp::Reverse, time::Duration};

use covey_types::{
    agent::{Catalog, DataSnapshot, HolderState, SnapshotId, Version},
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
/// Age at which a former standby deletes its history. It exceeds the history that the current
/// standbys keep.
const HISTORY_RETENTION: Duration = Duration::from_hours(5 * 7 * 24);

/// Returns the present nodes that should store a snapshot: the node that took it, and those on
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
    let has_room = |node| lineage.record(node).is_none_or(|record| record.refusal.is_none());
    let mut eligible: Vec<&PlacementCandidate<'_>> = candidates
        .iter()
        .filter(|candidate| view.membership.is_present(candidate.node))
        .filter(|candidate| sources.contains(&candidate.node) || has_room(candidate.node))
        .filter(|candidate| may_have_state(desired, candidate.node, view))
        .collect();
    eligible.sort_by_key(|candidate| {
        let is_suitable =
            candidate.summary.is_some_and(|summary| placement::is_suitable(desired.spec, summary))
                && lineage.system_exclusion(desired.spec, candidate).is_none();
        let is_capable = candidate.lacks(desired.spec).is_none();
        let is_fixed = candidate.summary.is_some_and(|summary| !summary.portable);
        let is_preferred = desired.intent.pin == Some(candidate.node);
        let score = placement::score(desired.name.as_str(), candidate.node, candidate.weight());
        Reverse((
            !candidate.cordoned,
            candidate.node == snapshot.node,
            is_capable,
            is_preferred,
            is_suitable,
            is_fixed,
            score,
            candidate.node,
        ))
    });
    eligible.into_iter().take(COPIES).map(|candidate| candidate.node).collect()
}

/// Returns the version of the closed folder of `me` if the folder is no longer needed (D4): a person
/// discarded it, or the agent runs elsewhere and another member stores the version or a descendant.
/// The original folders of a stack are needed until a person removes the stack.
pub(super) fn spare_folder<'c>(
    me: NodeId,
    catalog: &'c Catalog,
    lineage: &Lineage<'_>,
) -> Option<&'c Version> {
    // Original folders that a person has deleted never get their last snapshot.
    let folder = catalog.folder.as_ref();
    let folder = folder.filter(|it| !it.is_open() || it.is_behind && catalog.has_originals)?;
    let version = &folder.version;
    if catalog.has_originals {
        return lineage.is_removed(version).then_some(version);
    }

    let is_replaced = !lineage.is_current(version)
        || lineage
            .holder()
            .is_some_and(|holder| holder.node != me && holder.state == HolderState::Open);
    let is_safe = version.is_empty() || lineage.sources(version).iter().any(|node| *node != me);
    let is_intact = lineage.damaged_member().is_none();
    (lineage.is_discarded(version) || is_replaced && is_safe && is_intact).then_some(version)
}

/// Returns the snapshots to delete: discarded ones, the empty first one of a removed agent, and old
/// ancestors of a head that two other members store.
///
/// Old ancestors are deleted only if `former_keeper_at` is set: it holds the current time on a node
/// that is no keeper. Both that time and the head's timestamp must show that a snapshot is old, so
/// that one wrong clock deletes nothing.
pub(super) fn obsolete_snapshots(
    me: NodeId,
    catalog: &Catalog,
    lineage: &Lineage<'_>,
    former_keeper_at: Option<Wall>,
) -> Vec<SnapshotId> {
    let other_sources =
        |head: &DataSnapshot| lineage.sources(&head.version).into_iter().filter(|node| *node != me);
    let head = lineage.head().filter(|head| other_sources(head).count() >= COPIES);
    let head = head.filter(|_| lineage.damaged_member().is_none());
    let is_expired = |snapshot: &DataSnapshot| {
        head.zip(former_keeper_at).is_some_and(|(head, now)| {
            let age = now.min(head.taken).0.saturating_sub(snapshot.taken.0);
            Duration::from_millis(age) > HISTORY_RETENTION
                && head.version.descends_from(&snapshot.version)
        })
    };
    let is_void = |version: &Version| version.is_empty() && !lineage.is_current(version);
    let base = catalog.folder_snapshot();
    let deletable = catalog.snapshots.iter().filter(|snapshot| Some(*snapshot) != base);
    let deletable = deletable.filter(|snapshot| {
        lineage.is_discarded(&snapshot.version)
            || is_void(&snapshot.version)
            || is_expired(snapshot)
    });
    deletable.map(DataSnapshot::id).collect()
}
