//! Snapshots from before updates and restores, by which a person undoes them.
//!
//! The last snapshot before an update is the *way back* from that update, and carries a
//! [`BeforeUpdate`] label. Ways back, and the snapshots around a restore or a put, are exempt from
//! the thinning of the history for a week.

use std::{
    cmp::{Reverse, max_by_key},
    collections::BTreeSet,
    time::Duration,
};

use serde::{Deserialize, Serialize};

use super::Catalog;
use crate::{
    agent::{DataSnapshot, ReplacementStage, SnapshotCause, SnapshotId, Version},
    time::Wall,
};

/// Number of latest restores and puts that can each be undone. It bounds the history of an agent
/// into which a script puts files every minute.
const MAX_RESTORES: usize = 32;
/// Number of snapshots that stay for further restores: about twice a full history.
const MAX_SOURCES: usize = 100;

/// Label of the last snapshot before an update, which names the version of the specification that
/// ran until then. It names several versions if the data did not change between their updates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BeforeUpdate {
    /// Number of the first version.
    pub first: u32,
    /// Number of the last version.
    pub last: u32,
    /// Time at which the next version started.
    pub at: Wall,
    /// Term of the holder that started the next version; set by [`Catalog::open`].
    #[serde(default)]
    pub term: u64,
}

impl BeforeUpdate {
    /// Time for which the snapshot is neither thinned out nor deleted to make room.
    pub const RETENTION: Duration = Duration::from_hours(7 * 24);

    /// Returns `true` if the version with this number left the snapshot.
    #[must_use]
    pub fn covers(self, number: u32) -> bool {
        (self.first..=self.last).contains(&number)
    }

    /// Returns a label that covers the versions of both labels.
    fn merged(self, other: Self) -> Self {
        Self {
            first: self.first.min(other.first),
            last: self.last.max(other.last),
            at: self.at.max(other.at),
            term: max_by_key(self, other, |label| (label.last, Reverse(label.term))).term,
        }
    }
}

impl Catalog {
    /// Returns the snapshots from before the updates of the last week, latest first.
    pub fn ways_back(&self) -> impl Iterator<Item = &DataSnapshot> {
        self.snapshots.iter().rev().filter(|snapshot| self.is_way_back(snapshot))
    }

    /// Returns `true` if `snapshot` is the way back of a snapshot in this catalog, and the catalog
    /// lacks its files or its label.
    #[must_use]
    pub fn lacks_way_back(&self, snapshot: &DataSnapshot) -> bool {
        if !self.is_way_back(snapshot) {
            return false;
        }

        let own_label = self.snapshot(&snapshot.version).and_then(|own| own.before_update);
        if let (Some(own), Some(offered)) = (own_label, snapshot.before_update)
            && own.merged(offered) == own
        {
            return false;
        }

        self.snapshots.iter().any(|later| later.version.descends_from(&snapshot.version))
    }

    /// Adds a label to the snapshot with this version, if both exist.
    pub(super) fn label(&mut self, version: &Version, label: Option<BeforeUpdate>) {
        let snapshot = self.snapshots.iter_mut().rfind(|snapshot| snapshot.version == *version);
        let (Some(snapshot), Some(label)) = (snapshot, label) else { return };

        snapshot.before_update = match snapshot.before_update {
            Some(existing) => Some(existing.merged(label)),
            None => Some(label),
        };
    }

    /// Keeps the present history for a week, because a person who has restored one file often wants
    /// further ones, from the same snapshot or from those around it.
    pub(super) fn keep_sources(&mut self, now: Wall) {
        self.restore_sources.retain(|(_, at)| now.since(*at) <= BeforeUpdate::RETENTION);

        for id in self.snapshots.iter().map(DataSnapshot::id) {
            if self.restore_sources.iter().all(|(kept, _)| *kept != id) {
                self.restore_sources.push((id, now));
            }
        }

        self.restore_sources.truncate(MAX_SOURCES);
    }

    /// Returns the snapshots that were available to the restores of the last week, and the
    /// snapshots right before and after each restore or put. In a long series of these, only the
    /// latest and the first of each hour count.
    pub(super) fn ids_around_restores(&self) -> Vec<SnapshotId> {
        let Some(latest) = self.snapshots.last() else { return Vec::new() };
        let is_recent = |at: Wall| latest.taken.since(at) <= BeforeUpdate::RETENTION;
        let mut ids = Vec::new();

        for &(id, restored_at) in &self.restore_sources {
            if is_recent(restored_at) {
                ids.push(id);
            }
        }

        // The stop for a restore adds a snapshot, which must not displace the source.
        if self.replacement.and_then(ReplacementStage::prepared_tree).is_some() {
            ids.extend(self.snapshots.iter().take(MAX_SOURCES).map(DataSnapshot::id));
        }

        let results = self.snapshots.iter().filter(|snapshot| {
            matches!(snapshot.cause, SnapshotCause::Put | SnapshotCause::Restored)
                && is_recent(snapshot.taken)
        });
        let mut hours = BTreeSet::new();
        let first_of_each_hour =
            results.clone().filter(|result| hours.insert(result.taken.0 / 3_600_000));
        for result in results.rev().take(MAX_RESTORES).chain(first_of_each_hour) {
            ids.push(result.id());
            ids.extend(result.parent);
        }

        ids
    }

    /// Returns `true` if `snapshot` precedes an update of the last week. The age is measured up to
    /// the latest snapshot, so the passing of time alone ends no retention.
    fn is_way_back(&self, snapshot: &DataSnapshot) -> bool {
        let Some(label) = snapshot.before_update else { return false };
        let Some(latest) = self.snapshots.last() else { return false };

        latest.taken.since(label.at) <= BeforeUpdate::RETENTION
    }
}
