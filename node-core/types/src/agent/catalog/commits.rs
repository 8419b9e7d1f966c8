//! Commits: the snapshots that synchronous replication takes before it releases a response.
//!
//! A busy program causes a hundred commits a second. Each replaces the one before it, so that the
//! history stays as dense as that of periodic snapshots.

use super::{Capture, Catalog};
use crate::agent::{DataSnapshot, Primary, PrimaryState, ReplicatedSince, SnapshotCause};

impl Catalog {
    /// Period of which the history keeps the last commit, in milliseconds. This is the default
    /// interval of snapshots.
    const COMMIT_PERIOD_MS: u64 = 5_000;

    /// Records a commit of the open folder, which [`Self::folder_snapshot`] then returns. The
    /// version changes only if the files have. Does nothing if the folder is closed.
    pub fn commit(&mut self, capture: &Capture) {
        if !self.folder.as_ref().is_some_and(|folder| folder.is_open()) {
            return;
        }

        let cause = SnapshotCause::Running;
        let capture = Capture { cause, has_served: true, is_incidental: false, ..*capture };
        let is_unchanged = self.is_unchanged(&capture.files);
        self.record(&capture, is_unchanged);

        if !is_unchanged && let Some(snapshot) = self.snapshots.last_mut() {
            snapshot.is_commit = true;
        }
    }

    /// Returns `true` if a standby may acknowledge a commit of the folder that `sender` holds. It
    /// must not once another node may continue without that commit.
    #[must_use]
    pub fn accepts_commits_of(&self, sender: &Primary) -> bool {
        let Some(known) = self.primary.as_ref().filter(|known| known.supersedes(sender)) else {
            return true;
        };

        (known.node, known.term) == (sender.node, sender.term)
            && matches!(known.state, PrimaryState::Open | PrimaryState::Closed(_))
    }

    /// Returns since when the folder is replicated, for a new child of `parent` in `term`.
    pub(super) fn replicated_since(
        &self,
        parent: Option<&DataSnapshot>,
        term: u64,
    ) -> Option<ReplicatedSince> {
        let standby = self.synchronous_standby?;
        let inherited = parent
            .filter(|parent| parent.term == term)
            .and_then(|parent| parent.precedence.replicated)
            .filter(|since| since.standby == standby);

        inherited.or(Some(ReplicatedSince { standby, change: parent.map(|parent| parent.change) }))
    }

    /// Drops the commits that the newest snapshot follows within the same period.
    pub(super) fn drop_superseded_commits(&mut self) {
        let Some((newest, earlier)) = self.snapshots.split_last() else {
            return;
        };
        if newest.cause != SnapshotCause::Running {
            return;
        }

        // The last commit before a restore, a put or a kill is the only way back to its files.
        let mut kept_ids = self.ids_around_restores();
        let interruptions = earlier.iter().filter(|old| old.cause != SnapshotCause::Running);
        kept_ids.extend(interruptions.filter_map(|old| old.parent));
        kept_ids.extend(self.before_client_updates().map(DataSnapshot::id));
        kept_ids.extend(self.folder_snapshot().map(DataSnapshot::id));
        kept_ids.extend(self.floor_candidates().map(DataSnapshot::id));

        let period = |snapshot: &DataSnapshot| snapshot.taken.0 / Self::COMMIT_PERIOD_MS;
        let superseded_ids: Vec<_> = earlier
            .iter()
            .filter(|old| old.is_commit && old.before_update.is_none() && old.term == newest.term)
            .filter(|old| period(old) == period(newest) && newest.includes(old))
            .map(DataSnapshot::id)
            .filter(|id| !kept_ids.contains(id))
            .collect();
        self.snapshots
            .retain(|snapshot| !superseded_ids.contains(&snapshot.id()));
    }
}
