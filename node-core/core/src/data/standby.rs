//! Nodes that store a snapshot, and what the others may delete.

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
const HISTORY_TIME: Duration = Duration::from_hours(5 * 7 * 24);

/// Returns the present nodes that should store a snapshot: the node that took it, and those on which
/// the agent would continue. Nodes that are drained or leave come last, so that their data is copied.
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
        .filter(|it| view.membership.is_present(it.node))
        .filter(|it| sources.contains(&it.node) || has_room(it.node))
        .filter(|it| may_have_state(desired, it.node, view))
        .collect();
    eligible.sort_by_key(|it| {
        let fits = it.summary.is_some_and(|it| placement::is_suitable(&desired.spec.placement, it));
        let is_fixed = it.summary.is_some_and(|summary| !summary.portable);
        let is_preferred = desired.intent.pin == Some(it.node);
        let score = placement::score(desired.name.as_str(), it.node, it.weight());
        Reverse((
            !it.cordoned,
            it.node == snapshot.node,
            is_preferred,
            fits,
            is_fixed,
            score,
            it.node,
        ))
    });
    eligible.into_iter().take(COPIES).map(|it| it.node).collect()
}

/// Returns the version of the closed folder of `me` if the folder is no longer needed (D4): a person
/// discarded it, or the agent runs elsewhere and another member stores the version or a descendant.
pub(super) fn spare_folder<'c>(
    me: NodeId,
    catalog: &'c Catalog,
    lineage: &Lineage<'_>,
) -> Option<&'c Version> {
    let folder = catalog.folder.as_ref().filter(|folder| !folder.is_open())?;
    let version = &folder.version;
    let is_replaced = !lineage.is_current(version)
        || lineage.holder().is_some_and(|it| it.node != me && it.state == HolderState::Open);
    let is_safe = version.is_empty() || lineage.sources(version).iter().any(|node| *node != me);
    (lineage.is_discarded(version) || is_replaced && is_safe).then_some(version)
}

/// Returns the snapshots to delete: discarded ones, and on a node that is no keeper, old ancestors of a
/// head that two other members store. Two clocks have to agree that a snapshot is old.
pub(super) fn obsolete(
    me: NodeId,
    catalog: &Catalog,
    lineage: &Lineage<'_>,
    former_keeper_at: Option<Wall>,
) -> Vec<SnapshotId> {
    let others =
        |head: &DataSnapshot| lineage.sources(&head.version).into_iter().filter(|it| *it != me);
    let head = lineage.head().filter(|head| others(head).count() >= COPIES);
    let is_outlived = |snapshot: &DataSnapshot| {
        head.zip(former_keeper_at).is_some_and(|(head, now)| {
            let age = now.min(head.taken).0.saturating_sub(snapshot.taken.0);
            Duration::from_millis(age) > HISTORY_TIME
                && head.version.descends_from(&snapshot.version)
        })
    };
    let base = catalog.folder_snapshot();
    let spare = catalog.snapshots.iter().filter(|snapshot| Some(*snapshot) != base);
    let spare = spare.filter(|it| lineage.is_discarded(&it.version) || is_outlived(it));
    spare.map(DataSnapshot::id).collect()
}
