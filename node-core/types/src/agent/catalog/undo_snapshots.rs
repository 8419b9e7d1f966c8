//! Snapshots from before updates and restores, by which a person undoes them.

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

/// Label of the snapshot that versions of a specification left to an update. It names several
/// versions if the data did not change between their updates.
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
        let own_label = self.snapshot(&snapshot.version).and_then(|own| own.before_update);
        let labels = own_label.zip(snapshot.before_update);
        self.is_way_back(snapshot)
            && labels.is_none_or(|(own, other)| own.merged(other) != own)
            && self.snapshots.iter().any(|later| later.version.descends_from(&snapshot.version))
    }

    /// Adds a label to the snapshot with this version, if both exist.
    pub(super) fn label(&mut self, version: &Version, label: Option<BeforeUpdate>) {
        let snapshot = self.snapshots.iter_mut().rfind(|snapshot| snapshot.version == *version);
        if let Some((snapshot, label)) = snapshot.zip(label) {
            snapshot.before_update = Some(snapshot.before_update.unwrap_or(label).merged(label));
        }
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

    /// Returns the snapshots from which the restores of the last week could take their files, and
    /// those that restores and puts replaced. Of a long series, the first of each hour stays.
    pub(super) fn ids_around_restores(&self) -> Vec<SnapshotId> {
        let Some(latest) = self.snapshots.last() else { return Vec::new() };
        let is_recent = |at: Wall| latest.taken.since(at) <= BeforeUpdate::RETENTION;
        let mut ids = Vec::new();

        let sources = self.restore_sources.iter().filter(|(_, at)| is_recent(*at));
        ids.extend(sources.map(|(id, _)| *id));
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

    /// The latest snapshot measures the age, so the passing of time alone ends no retention.
    fn is_way_back(&self, snapshot: &DataSnapshot) -> bool {
        let ends = snapshot.before_update.zip(self.snapshots.last());
        ends.is_some_and(|(label, latest)| latest.taken.since(label.at) <= BeforeUpdate::RETENTION)
    }
}
