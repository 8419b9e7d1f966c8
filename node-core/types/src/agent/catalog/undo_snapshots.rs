//! Keeps the snapshots that a person needs in order to undo an update or a restore.
//!
//! The catalog normally thins out old snapshots. Two kinds are exempt from that for a week. One is
//! the last snapshot before an update, called its *way back*, which carries a [`BeforeUpdate`]
//! label. The other is the snapshots around a restore, or around a *put* of a user's own files.
//!
//! A database in a stack of its own is also changed by the updates of its *clients*, the stacks
//! that use it. Its snapshot from before such an update has a [`ClientUpdate`], and stays as long.

use std::{
    cmp::{Reverse, max_by_key},
    collections::BTreeSet,
    time::Duration,
};

use serde::{Deserialize, Serialize};

use super::Catalog;
use crate::{
    agent::{DataSnapshot, ReplacementStage, SnapshotCause, SnapshotId, Version},
    hlc::Stamp,
    ids::Name,
    time::Wall,
};

/// Number of recent restores and puts that can each be undone. Without a limit, a script that puts
/// files every minute would pile up thousands of snapshots.
const MAX_RESTORES: usize = 32;
/// Maximum number of snapshots kept in case more is restored from them: about twice a full history.
const MAX_SOURCES: usize = 100;
/// Maximum number of snapshots kept for the updates of clients: a week of nightly updates of nine.
const MAX_CLIENT_UPDATES: usize = 64;

/// Update of another stack that uses the agent as its database.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientUpdate {
    /// Stack that is updated.
    pub client: Name,
    /// Stamp of the update.
    pub update: Stamp,
}

/// Label on the last snapshot before an update. It says which version of the agent's specification
/// ran until then.
///
/// If the agent is updated from version 3 to 4 to 5 and its data does not change in between, one
/// snapshot is the way back to both 3 and 4. The label therefore holds a range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BeforeUpdate {
    /// First specification version in the range.
    pub first: u32,
    /// Last specification version in the range.
    pub last: u32,
    /// Time at which the next version started.
    pub at: Wall,
    /// Term of the primary that started the next version; set by [`Catalog::open`].
    #[serde(default)]
    pub term: u64,
}

impl BeforeUpdate {
    /// Time for which the snapshot is neither thinned out nor deleted to make room.
    pub const RETENTION: Duration = Duration::from_hours(7 * 24);

    /// Returns `true` if the snapshot has the data as the specification version `number` left it.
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
            // Take the term of the later update, or the lower term if both are for the same update.
            term: max_by_key(self, other, |label| (label.last, Reverse(label.term))).term,
        }
    }
}

impl Catalog {
    /// Returns the snapshots from before the updates of the last week, latest first.
    pub fn ways_back(&self) -> impl Iterator<Item = &DataSnapshot> {
        self.snapshots
            .iter()
            .rev()
            .filter(|snapshot| self.is_way_back(snapshot))
    }

    /// Returns `true` if this node should fetch `snapshot`, a way back that another member has.
    /// That is the case if we store data that descends from it, but lack its files or part of its
    /// label.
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

        self.snapshots
            .iter()
            .any(|later| later.version.descends_from(&snapshot.version))
    }

    /// Returns `true` if a snapshot is labelled as the last one before `update`.
    #[must_use]
    pub fn has_snapshot_before(&self, update: &ClientUpdate) -> bool {
        self.snapshots
            .iter()
            .any(|snapshot| snapshot.client_updates.contains(update))
    }

    /// Labels the snapshot of the folder as the last one before `update`. Does nothing if `update`
    /// has its snapshot, because a client that restarts during its trial may have written already.
    pub fn label_before(&mut self, update: ClientUpdate) {
        let id = self.folder_snapshot().map(DataSnapshot::id);
        if self.has_snapshot_before(&update) {
            return;
        }

        if let Some(snapshot) = self.snapshots.iter_mut().find(|own| Some(own.id()) == id) {
            snapshot
                .client_updates
                .retain(|earlier| earlier.client != update.client);
            snapshot.client_updates.push(update);
        }
    }

    /// Returns the snapshots from before the last week's updates of clients, latest first.
    pub(super) fn before_client_updates(&self) -> impl Iterator<Item = &DataSnapshot> {
        let latest = self.snapshots.last().map(|latest| latest.taken).unwrap_or_default();
        let is_recent =
            move |label: &ClientUpdate| latest.since(label.update.wall) <= BeforeUpdate::RETENTION;

        self.snapshots
            .iter()
            .rev()
            .filter(move |snapshot| snapshot.client_updates.iter().any(is_recent))
            .take(MAX_CLIENT_UPDATES)
    }

    /// Adds a label to the snapshot with this version, if both exist.
    pub(super) fn label(&mut self, version: &Version, label: Option<BeforeUpdate>) {
        let snapshot = self
            .snapshots
            .iter_mut()
            .rfind(|snapshot| snapshot.version == *version);
        let (Some(snapshot), Some(label)) = (snapshot, label) else {
            return;
        };

        snapshot.before_update = match snapshot.before_update {
            Some(existing) => Some(existing.merged(label)),
            None => Some(label),
        };
    }

    /// Keeps all current snapshots for a week. A person who has restored one file often wants more,
    /// from the same snapshot or from those around it.
    pub(super) fn keep_sources(&mut self, now: Wall) {
        self.restore_sources
            .retain(|(_, at)| now.since(*at) <= BeforeUpdate::RETENTION);

        for id in self.snapshots.iter().map(DataSnapshot::id) {
            if self.restore_sources.iter().all(|(kept, _)| *kept != id) {
                self.restore_sources.push((id, now));
            }
        }

        self.restore_sources.truncate(MAX_SOURCES);
    }

    /// Returns the snapshots to keep because of the last week's restores and puts: those that
    /// existed at the time of a restore, and those right before and after each restore or put. If
    /// there were many, we consider only the latest `MAX_RESTORES`, and the first in each hour.
    pub(super) fn ids_around_restores(&self) -> Vec<SnapshotId> {
        let Some(latest) = self.snapshots.last() else {
            return Vec::new();
        };
        let is_recent = |at: Wall| latest.taken.since(at) <= BeforeUpdate::RETENTION;
        let mut ids = Vec::new();

        for &(id, restored_at) in &self.restore_sources {
            if is_recent(restored_at) {
                ids.push(id);
            }
        }

        // A restore is about to be applied. Stopping the agent for it adds a snapshot, and the
        // thinning that follows must not remove the very snapshot that is being restored.
        if self.replacement.and_then(ReplacementStage::prepared_tree).is_some() {
            ids.extend(self.snapshots.iter().take(MAX_SOURCES).map(DataSnapshot::id));
        }

        let results = self.snapshots.iter().filter(|snapshot| {
            matches!(snapshot.cause, SnapshotCause::Put | SnapshotCause::Restored)
                && is_recent(snapshot.taken)
        });
        let mut hours = BTreeSet::new();
        let first_of_each_hour = results
            .clone()
            .filter(|result| hours.insert(result.taken.0 / 3_600_000));
        for result in results.rev().take(MAX_RESTORES).chain(first_of_each_hour) {
            ids.push(result.id());
            ids.extend(result.parent);
        }

        ids
    }

    /// Returns `true` if `snapshot` precedes an update of the last week. We count back from the
    /// latest snapshot rather than from now, so an agent that is idle keeps its way back.
    fn is_way_back(&self, snapshot: &DataSnapshot) -> bool {
        let Some(label) = snapshot.before_update else {
            return false;
        };
        let Some(latest) = self.snapshots.last() else {
            return false;
        };

        latest.taken.since(label.at) <= BeforeUpdate::RETENTION
    }
}
