//! Catalog of one agent's data on one node: snapshots, the folder, and the last known primary.
//!
//! The catalog does no I/O: the runner reads and writes the files, records the result here, and
//! persists the catalog. See `docs/internals/data.md` for the design. These terms are used below:
//!
//! - The *primary* is the node that used the agent's data last, and the *standby* is the member
//!   that would take over from it. The *term* goes up when the primary changes, and the *round*
//!   when the same primary starts again.
//! - The data folder is *open* while it may have changes that are in no snapshot. It is *closed*
//!   once the program has stopped and its last snapshot is taken.
//! - A *version* is a version vector. Each of its entries belongs to a *writer*, a random id for
//!   one unbranched line of snapshots. An *amendment* is a snapshot that keeps its version, because
//!   only file metadata has changed.
//! - A *tip* is a snapshot without a descendant. Two tips of the same data are the *sides* of a
//!   conflict. The agent continues with one side, which *overrules* the other.
//! - A primary that has restarted is *provisional* until it learns that the standby has not taken
//!   over meanwhile; see [`Confirmation`].
//! - A *trial* is the time in which an update of the agent may still fail and be rolled back.
//! - A *replacement* overwrites the agent's files, either from an old snapshot (a *restore*) or
//!   with files from the user (a *put*).

mod commits;
mod edits;
mod floor;
mod recovery;
mod same_version;
#[cfg(test)]
mod tests;
mod undo_snapshots;
mod writer;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use serde::{Deserialize, Serialize};

pub use self::{
    edits::{CrashWindow, OutsideEdits},
    floor::{Attrition, LostFiles, MassChange},
    undo_snapshots::{BeforeUpdate, ClientUpdate},
};
use crate::{
    DurationExt as _,
    agent::{
        Amendment, Change, Confirmation, DataSetId, DataSnapshot, DataStart, DataTrial, Primary,
        PrimaryState, Replacement, ReplacementStage, SideRecord, SnapshotCause, SnapshotFiles,
        SnapshotId, Version,
    },
    hlc::Stamp,
    ids::NodeId,
    time::Wall,
};

/// Catalog of one agent's data on one node. The runner persists each change of the catalog before
/// acting on the change or reporting it. Its journal uses the wire format, so new fields go last.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Catalog {
    /// Counts the changes to the catalog, so that the runner's reports can be put in order.
    pub revision: u64,
    /// Snapshots with all of their files on this node, in the order of their arrival.
    pub snapshots: Vec<DataSnapshot>,
    /// State of the data folder; `None` if this node has no folder for the agent.
    pub folder: Option<FolderState>,
    /// Latest primary that this node knows.
    #[serde(rename = "holder")]
    pub primary: Option<Primary>,
    /// Patterns of the files in the folder that snapshots leave out.
    pub exclude: Vec<String>,
    /// Exclude patterns whose files this node has moved aside, so that they were not deleted along
    /// with the folder.
    #[serde(default)]
    pub stashed: BTreeSet<String>,
    /// `true` if the data includes a compose stack's own folders or volumes, used where they are.
    #[serde(default)]
    pub has_originals: bool,
    /// Change made by this node's latest snapshot. The next snapshot continues with the same
    /// writer, so setting this to `None` forces a new writer.
    last_change: Option<Change>,
    /// Value of [`Capture::boot_time`] at `last_change`; reveals a jump of the clock.
    #[serde(default)]
    boot_time: Wall,
    /// Snapshots that are known to have had a descendant. Versions drop their oldest writers, after
    /// which they no longer prove that they descend from an old snapshot. Without this set, such a
    /// snapshot would look like a conflict.
    #[serde(default)]
    ancestors: BTreeSet<SnapshotId>,
    /// Copies on other members, as this node last saw them.
    #[serde(default)]
    pub copies: KnownCopies,
    /// Sides that had lost a conflict when the agent last started. New snapshots list them, so that
    /// the decision cannot flip later.
    #[serde(default)]
    overruled: Vec<Change>,
    /// Trial that is in progress, which is recorded in each new snapshot.
    #[serde(default)]
    pub trial: Option<DataTrial>,
    /// Latest restore or put that this node has begun, and not abandoned.
    #[serde(default)]
    pub replacement: Option<ReplacementStage>,
    /// Snapshots that were available at a recent restore, each with the time of that restore.
    #[serde(default)]
    restore_sources: Vec<(SnapshotId, Wall)>,
    /// Standby of synchronous replication, which may hold a takeover lease of this node.
    #[serde(default)]
    pub synchronous_standby: Option<NodeId>,
    /// Result of [`Self::assess_losses`], which is recorded in the next snapshot.
    #[serde(default)]
    attrition: Option<Attrition>,
    /// `true` if the folder holds an agent's state. While such a folder is open, its snapshot is
    /// the only copy: commits go to the content store, and the files are written at the end.
    #[serde(default)]
    pub holds_state: bool,
}

/// Copies of an agent's data on other members, which may be offline by now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownCopies {
    /// Writer of the latest snapshot on each member. We never drop these writers from a version.
    /// Otherwise, a member that returns after months would seem to have a conflicting copy.
    pub writers: BTreeMap<NodeId, u64>,
    /// Member that would take over from this node.
    pub standby: Option<NodeId>,
}

/// State of a data folder on the disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FolderState {
    /// Primary record of this node, which states whether the folder is open or closed.
    #[serde(rename = "holder")]
    pub primary: Primary,
    /// Version that the folder had at its latest snapshot, or that it was restored from.
    pub version: Version,
    /// `true` if the latest attempt at a snapshot failed.
    pub is_behind: bool,
    /// Whether this node knows that no other node took over while it was off.
    #[serde(default)]
    pub confirmation: Confirmation,
    /// Tells which snapshot the folder is based on, if `version` has several.
    #[serde(default)]
    pub amendment: Amendment,
    /// `true` if the folder has [`OutsideEdits`] that still wait for a person's decision.
    #[serde(default)]
    pub has_edits: bool,
    /// `true` if the folder was closed after a crash. Its last snapshot does not show that if
    /// nothing had changed since the one before.
    #[serde(default)]
    pub has_crashed: bool,
}

impl FolderState {
    fn new(primary: Primary, version: Version) -> Self {
        Self {
            primary,
            version,
            is_behind: false,
            confirmation: Confirmation::Confirmed,
            amendment: Amendment::default(),
            has_edits: false,
            has_crashed: false,
        }
    }

    /// Returns `true` if a program may have made changes that are in no snapshot.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.primary.state == PrimaryState::Open
    }
}

/// Result of reading the data folder, from which the catalog makes a snapshot.
#[derive(Clone, Copy, Debug)]
pub struct Capture {
    pub files: SnapshotFiles,
    pub taken: Wall,
    /// Wall clock minus the uptime of the computer; changes only if the clock is set.
    pub boot_time: Wall,
    pub cause: SnapshotCause,
    /// Time for which the program was paused.
    pub pause: Option<Duration>,
    /// `true` if the instance has served a client.
    pub has_served: bool,
    /// `true` if the files changed only because the program started or stopped. Such changes lose a
    /// conflict against real work.
    pub is_incidental: bool,
    /// Random writer id, used if the snapshot starts a new line of snapshots.
    pub writer: u64,
    /// Operating system of the folder; `None` keeps that of the parent snapshot.
    pub os: Option<&'static str>,
}

impl Catalog {
    /// Number of latest snapshots that the history keeps. The same number applies to snapshots
    /// caused by a kill, a put or a restore.
    const RECENT_SNAPSHOTS: usize = 4;
    /// Retention rules as `(period in minutes, count)`: the history keeps the last snapshot of each
    /// of the latest `count` periods, as in restic's `forget`.
    ///
    /// Periods without a snapshot do not count, so the passing of time alone deletes nothing. The
    /// `+ 2` covers the current period, and one period for snapshots dated by a wrong clock.
    const RETENTION_PERIODS: [(u64, usize); 5] =
        [(1, 5 + 2), (10, 6 + 2), (60, 24 + 2), (24 * 60, 7 + 2), (7 * 24 * 60, 4 + 2)];

    /// Returns the snapshots that have no descendant in this catalog.
    pub fn tips(&self) -> impl Iterator<Item = &DataSnapshot> {
        self.snapshots
            .iter()
            .filter(|snapshot| !self.has_descendant(snapshot))
    }

    /// Returns `true` if another snapshot in this catalog amends `snapshot` or descends from it.
    fn has_descendant(&self, snapshot: &DataSnapshot) -> bool {
        let is_known_ancestor = self.ancestors.contains(&snapshot.id());

        self.snapshots.iter().rev().any(|other| {
            // Skip the snapshot itself, and the earlier snapshots of the same version.
            if other.change == snapshot.change && other.amendment <= snapshot.amendment {
                return false;
            }

            // A known ancestor stays one, even after later versions have dropped its writer.
            if is_known_ancestor {
                other.version.may_descend_from(&snapshot.version)
            } else {
                other.version.descends_from(&snapshot.version)
            }
        })
    }

    /// Returns the latest snapshot with exactly this version.
    #[must_use]
    pub fn snapshot(&self, version: &Version) -> Option<&DataSnapshot> {
        self.snapshots
            .iter()
            .rev()
            .find(|snapshot| snapshot.version == *version)
    }

    /// Returns the snapshot that the data folder is based on.
    #[must_use]
    pub fn folder_snapshot(&self) -> Option<&DataSnapshot> {
        let FolderState { version, amendment, .. } = self.folder.as_ref()?;
        self.snapshots
            .iter()
            .rfind(|snapshot| snapshot.version == *version && snapshot.amendment == *amendment)
            .or_else(|| self.snapshot(version))
    }

    /// Returns `true` if an instance that begins with `start` can use the existing folder
    /// unchanged.
    #[must_use]
    pub fn has_folder_for(&self, start: &DataStart) -> bool {
        let Some(folder) = &self.folder else { return false };

        // If `start` has newer file metadata for the same version, a closed folder is out of date.
        // An open folder is kept even then, because it may have changes that are in no snapshot.
        let is_amended = start.snapshot.as_ref().is_some_and(|snapshot| {
            snapshot.version == folder.version && snapshot.amendment > folder.amendment
        });
        folder.version.descends_from(&start.version()) && (folder.is_open() || !is_amended)
    }

    /// Returns `true` if `files` have the same names and contents as the folder's snapshot.
    #[must_use]
    pub fn is_unchanged(&self, files: &SnapshotFiles) -> bool {
        if let Some(snapshot) = self.folder_snapshot() {
            return snapshot.files.digest == files.digest;
        }

        // Without a snapshot to compare with, only a folder that was always empty is unchanged.
        files.count == 0 && self.folder.as_ref().is_some_and(|folder| folder.version.is_empty())
    }

    /// Returns what another node needs to continue with this node's data. Returns `None` if there
    /// is no folder, or if it may still have changes that are in no snapshot.
    #[must_use]
    pub fn successor_start(&self) -> Option<DataStart> {
        let folder = self.folder.as_ref()?;
        if folder.is_open() {
            return None;
        }

        Some(DataStart {
            snapshot: self.folder_snapshot().cloned(),
            sources: vec![folder.primary.node],
            predecessor: Some(folder.primary.clone()),
            ..DataStart::empty(folder.version.set)
        })
    }

    /// Prepares a catalog that a starting node has read from its disk.
    ///
    /// The disk may have been restored from an old image. Other members may then have snapshots
    /// that we made after that image, under our last writer. To keep new snapshots apart from
    /// those, we switch to a new writer. The standby may also have taken over while we were off, so
    /// the folder becomes provisional.
    pub fn after_restart(&mut self) {
        self.last_change = None;

        let Some(folder) = &mut self.folder else { return };
        if folder.confirmation != Confirmation::Confirmed || self.copies.standby.is_none() {
            return;
        }
        folder.confirmation = Confirmation::Provisional;

        // An open folder means that the node crashed. Normally, the next snapshot is marked as
        // provisional. But if no file has changed since the last snapshot, there won't be a next
        // one, so we mark the existing snapshot.
        if folder.is_open() {
            for snapshot in &mut self.snapshots {
                if snapshot.version == folder.version && snapshot.term == folder.primary.term {
                    snapshot.precedence.is_provisional = true;
                }
            }
        }
    }

    /// Sets the confirmation of a folder that is not confirmed yet.
    pub fn confirm(&mut self, confirmation: Confirmation) {
        if let Some(folder) = &mut self.folder
            && folder.confirmation != Confirmation::Confirmed
        {
            folder.confirmation = confirmation;
        }
    }

    /// Adds a snapshot taken by another node. All of its files must be stored on this node.
    pub fn add(&mut self, snapshot: DataSnapshot) {
        self.branch_if_reverted(&snapshot.version);
        self.label(&snapshot.version, snapshot.before_update);
        self.label_mass_change(snapshot.change, snapshot.mass_change);

        let is_new = self
            .snapshot(&snapshot.version)
            .is_none_or(|own| own.amendment < snapshot.amendment);
        if is_new {
            // The snapshot may not be the latest: a retiring member passes on older history.
            self.insert(snapshot);
            self.prune();
        }
    }

    /// Records a primary, unless a later one is known. The primary of another data set replaces the
    /// known one.
    pub fn record_primary(&mut self, primary: Primary) {
        // If the record says that this node itself is the primary, with a later term or round, our
        // folder adopts those numbers. Whether the folder is open is a fact about our own disk, so
        // we don't take that from the record.
        if let Some(folder) = &mut self.folder
            && primary.state == PrimaryState::Open
            && primary.node == folder.primary.node
            && primary.supersedes(&folder.primary)
        {
            let state = folder.primary.state.clone();
            folder.primary = Primary { state, ..primary };
            let folder_primary = folder.primary.clone();
            self.store_primary_if_later(folder_primary);
        } else {
            self.store_primary_if_later(primary);
        }
    }

    /// Stores `primary` as the latest primary if it supersedes the known one, or belongs to another
    /// data set.
    fn store_primary_if_later(&mut self, primary: Primary) {
        let is_latest = match &self.primary {
            Some(current) => current.set != primary.set || primary.supersedes(current),
            None => true,
        };
        if is_latest {
            self.primary = Some(primary);
        }
    }

    /// Takes over a data folder whose history is unknown, for example because the catalog was lost.
    /// We treat it as an empty folder whose files have not been snapshotted yet.
    pub fn adopt_folder(&mut self, me: NodeId, set: DataSetId) {
        let version = Version::empty(set);
        let state = PrimaryState::Closed(version.clone());
        // Real terms begin at 1, so any other primary supersedes this record.
        let primary = Primary { set, node: me, term: 0, round: 0, state };
        self.folder = Some(FolderState { is_behind: true, ..FolderState::new(primary, version) });
    }

    /// Makes `me` the primary, before its program starts. Unless [`Self::has_folder_for`] is
    /// `true`, the caller must already have replaced the folder with the files of `start`.
    pub fn open(&mut self, me: NodeId, start: &DataStart) {
        let primary = self.become_primary(me, start, PrimaryState::Open);
        let term = primary.term;

        self.open_folder(primary, start);
        self.begin_trial(start, term);
    }

    /// Updates the folder's state for a start. `primary` is this node's new primary record.
    fn open_folder(&mut self, primary: Primary, start: &DataStart) {
        if self.has_folder_for(start)
            && let Some(folder) = &mut self.folder
        {
            // The folder may be provisional because another node might have taken over from our old
            // term. That doubt does not carry over to a new term.
            if folder.primary.term != primary.term {
                folder.confirmation = Confirmation::Confirmed;
            }
            folder.primary = primary;
            return;
        }

        let mut folder = FolderState::new(primary, start.version());
        if let Some(base) = &start.snapshot {
            folder.amendment = base.amendment;

            // Recreating the folder from our own provisional snapshot does not confirm anything.
            let is_of_same_primary =
                base.node == folder.primary.node && base.term == folder.primary.term;
            if is_of_same_primary && base.precedence.is_provisional {
                folder.confirmation = Confirmation::Provisional;
            }
        }
        self.folder = Some(folder);
    }

    /// Begins a trial if `start` belongs to an update, and clears any earlier trial otherwise. Also
    /// labels the folder's snapshot as the one to return to if the update is rolled back.
    fn begin_trial(&mut self, start: &DataStart, term: u64) {
        let base = self.folder_snapshot();

        // An instance that restarts during a trial continues that trial. A rollback must still
        // return to the files from before the update, not to those from before the restart.
        if let Some(begun) = base.and_then(|base| base.trial)
            && start.trial == Some(begun.update)
        {
            self.trial = Some(begun);
            return;
        }

        let trial = start.trial.map(|update| DataTrial {
            update,
            before: base.map(|base| base.files),
            position: base.map_or(0, |base| base.change.count),
        });
        if let Some(base) = base {
            let version = base.version.clone();
            self.label(&version, start.before_update.map(|label| BeforeUpdate { term, ..label }));
        }
        self.trial = trial;
    }

    /// Stops marking snapshots as taken during the trial of `update`.
    pub fn end_trial(&mut self, update: Stamp) {
        self.trial.take_if(|trial| trial.update == update);
    }

    /// Rolls back the data after a failed update, and returns the data to start the agent with.
    ///
    /// `capture` has the files from before the trial. They become a new snapshot that branches off
    /// where the trial began, so whatever the trial wrote is kept as a conflict rather than lost.
    pub fn undo_trial(&mut self, me: NodeId, start: &DataStart, capture: &Capture) -> DataStart {
        let fork = start.fork.or(start.trial_to_undo().map(|trial| trial.position));
        self.put(me, &DataStart { fork, ..start.clone() }, capture);

        DataStart {
            snapshot: self.snapshots.last().cloned(),
            sources: vec![me],
            predecessor: self.primary.clone(),
            undoes_trial: false,
            ..start.clone()
        }
    }

    /// Records a snapshot of the folder. The version normally changes only if the files have.
    pub fn capture(&mut self, capture: &Capture) {
        let has_same_files = self.is_unchanged(&capture.files);
        let capture =
            Capture { is_incidental: capture.is_incidental || has_same_files, ..*capture };
        let keeps_version = has_same_files && !self.has_overdue_changes();
        self.record(&capture, keeps_version);
    }

    /// Records a snapshot in which only file permissions have changed.
    ///
    /// It gets a new version, so that a diverging copy shows up as a conflict instead of silently
    /// replacing it. It is marked as incidental, so that it loses against real changes.
    pub fn capture_modes(&mut self, capture: &Capture) {
        let keeps_version = false;
        self.record(&Capture { is_incidental: true, ..*capture }, keeps_version);
    }

    /// Adds `capture` to the folder's history, as a new version unless `keeps_version`. Closes the
    /// folder if the program no longer runs.
    fn record(&mut self, capture: &Capture, keeps_version: bool) {
        let parent = self.folder_snapshot().cloned();
        let Some(mut folder) = self.folder.take() else { return };

        if !keeps_version {
            // A `Crashed` or incidental snapshot counts for little in a conflict, because it is
            // assumed to hold only a few changes. If the previous snapshot failed, this one may
            // hold much more, so we record it as an ordinary snapshot.
            let is_late = folder.is_behind && capture.cause == SnapshotCause::Crashed;
            let cause = if is_late { SnapshotCause::Stopped } else { capture.cause };
            let is_incidental = capture.is_incidental && !folder.is_behind;
            let capture = Capture { cause, is_incidental, ..*capture };

            folder.version =
                self.add_child(&folder.version, parent.as_ref(), &folder.primary, &capture);
            self.mark_confirmation(&mut folder);
            let replicated = self.replicated_since(parent.as_ref(), folder.primary.term);
            if let Some(snapshot) = self.snapshots.last_mut() {
                snapshot.precedence.replicated = replicated;
            }
            folder.amendment = Amendment::default();
        } else if let Some(base) = parent {
            self.amend(&mut folder, base, capture);
        } else {
            self.add_empty(&folder, capture);
        }

        if folder.is_open() || !keeps_version {
            folder.has_crashed = capture.cause == SnapshotCause::Crashed && !folder.is_behind;
        }
        folder.is_behind = false;
        if capture.cause != SnapshotCause::Running {
            // A change to a closed folder starts a new round, so that the new primary record
            // supersedes the old one.
            if !keeps_version && !folder.is_open() {
                folder.primary.round += 1;
            }
            folder.primary.state = PrimaryState::Closed(folder.version.clone());

            if self
                .primary
                .as_ref()
                .is_some_and(|current| folder.primary.supersedes(current))
            {
                self.primary = Some(folder.primary.clone());
            }
        }

        self.folder = Some(folder);
        self.prune();
    }

    /// Records files that a user put into the folder as a child snapshot of `start`. No program
    /// runs meanwhile.
    pub fn put(&mut self, me: NodeId, start: &DataStart, capture: &Capture) {
        self.put_after(me, start, start.version(), capture);
    }

    /// Records the result of a replacement as [`Self::put`] does, and marks it as applied.
    pub fn replace(
        &mut self,
        me: NodeId,
        start: &DataStart,
        replacement: &Replacement,
        capture: &Capture,
    ) {
        // A result that descends from both sides of a conflict ends the conflict.
        let mut base = start.version();
        if let Some(side) = &replacement.resolves
            && side.set == start.set
        {
            base = base.merged(side);
        }

        if replacement.cause == SnapshotCause::Restored {
            self.keep_sources(capture.taken);
            if replacement.paths.is_empty() {
                self.mark_mass_changes_restored();
            }
        }
        self.put_after(me, start, base, capture);

        // In a rollback, the replaced data becomes the losing side of a conflict. A person asked
        // for that, so we mark the side as undone, and it is reported only as a notice.
        if replacement.fork.is_some()
            && let Some(replaced) = &start.snapshot
            && let Some(result) = self.snapshots.last_mut()
            && result.overrules(replaced)
        {
            result.precedence.undone.push(replaced.change);
        }

        self.replacement = Some(ReplacementStage::Applied { id: replacement.id });
    }

    /// Gives up the replacement `id` if it is only prepared, so that its files need not be kept.
    pub fn abandon_replacement(&mut self, id: u64) {
        self.replacement
            .take_if(|stage| stage.id() == id && stage.prepared_tree().is_some());
    }

    /// Records files from a user as a child of `base`, with `me` as the primary.
    ///
    /// For a rollback, `start.fork` names an earlier position in the history. The new snapshot then
    /// branches off there, and overrules the snapshot of `start`.
    fn put_after(&mut self, me: NodeId, start: &DataStart, mut base: Version, capture: &Capture) {
        let mut primary = self.become_primary(me, start, PrimaryState::Open);
        // In a conflict, a person's change counts like serving a client. The agent did not write
        // these files here, so they keep the parent's operating system, and belong to no trial.
        let capture = Capture { has_served: true, os: None, ..*capture };
        self.trial = None;
        self.attrition = None;

        if let Some(fork) = start.fork
            && fork < base.position()
        {
            if let Some(replaced) = &start.snapshot {
                self.overruled.push(replaced.change);
            }
            base = base.up_to(fork);
        }

        let version = self.add_child(&base, start.snapshot.as_ref(), &primary, &capture);

        // Putting files tells us nothing about whether the standby has taken over. So if the folder
        // was provisional in this term, the new snapshot is too.
        if let Some(folder) = &self.folder
            && let Some(snapshot) = self.snapshots.last_mut()
        {
            snapshot.precedence.is_provisional = folder.primary.set == primary.set
                && folder.primary.term == primary.term
                && folder.confirmation == Confirmation::Provisional;
        }

        primary.state = PrimaryState::Closed(version);
        self.store_primary_if_later(primary);
        self.prune();
    }

    /// Deletes the snapshots `ids`, except the one that the folder is based on. If neither a
    /// snapshot nor a folder remains, the primary is forgotten too.
    pub fn forget(&mut self, ids: &[SnapshotId]) {
        let base = self.folder_snapshot().map(DataSnapshot::id);
        self.snapshots
            .retain(|snapshot| !ids.contains(&snapshot.id()) || Some(snapshot.id()) == base);

        if self.snapshots.is_empty() && self.folder.is_none() {
            self.primary = None;
        }
    }

    /// Drops all snapshots after their files were lost. The folder counts as open until its next
    /// snapshot.
    pub fn lose_snapshots(&mut self) {
        self.snapshots.clear();
        if let Some(folder) = &mut self.folder {
            folder.primary.state = PrimaryState::Open;
            folder.is_behind = true;
        }
    }

    /// Returns the next snapshot to delete for room, as a rule the oldest. Tips, the snapshot of the
    /// folder, snapshots from before recent updates and the [floor](Self::floor) are never returned.
    #[must_use]
    pub fn expendable(&self, now: Wall) -> Option<&DataSnapshot> {
        let mut required_ids = self.required_snapshot_ids();
        required_ids.extend(self.floor(now).into_iter().map(DataSnapshot::id));

        // If the oldest always went first, none would ever become yesterday's.
        let heir = self.heir_of_yesterday().map(DataSnapshot::id);
        self.snapshots
            .iter()
            .filter(|snapshot| !required_ids.contains(&snapshot.id()))
            .min_by_key(|snapshot| Some(snapshot.id()) == heir)
    }

    /// Makes `me` the primary after `start.predecessor`, and returns the new primary record.
    ///
    /// We may have learned of an even later primary since `start` was decided. We deliberately
    /// don't pick a term above that node's, because we are not continuing from its data.
    fn become_primary(&mut self, me: NodeId, start: &DataStart, state: PrimaryState) -> Primary {
        let folder_primary = self.folder.as_ref().map(|folder| &folder.primary);
        let own_records = self
            .primary
            .iter()
            .chain(folder_primary)
            .filter(|primary| primary.node == me);
        let latest = start
            .predecessor
            .iter()
            .chain(own_records)
            .filter(|primary| primary.set == start.set)
            .reduce(|latest, next| if next.supersedes(latest) { next } else { latest });

        let min_term = start.snapshot.as_ref().map_or(0, |snapshot| snapshot.term);
        let (term, round) = match latest {
            // A node that is still the latest primary keeps its term, and starts a new round.
            Some(previous) if previous.node == me && previous.term >= min_term.max(1) => {
                (previous.term, previous.round + 1)
            }
            Some(previous) => (previous.term.max(min_term) + 1, 0),
            None => (min_term + 1, 0),
        };

        let primary = Primary { set: start.set, node: me, term, round, state };
        self.store_primary_if_later(primary.clone());
        self.overruled.clone_from(&start.conflicts);
        primary
    }

    /// Adds a snapshot that is a child of `base`, and returns its version.
    fn add_child(
        &mut self,
        base: &Version,
        parent: Option<&DataSnapshot>,
        primary: &Primary,
        capture: &Capture,
    ) -> Version {
        let change = self.next_change(base, parent, capture);
        let work = if capture.is_incidental { None } else { Some(change) };
        let served = if capture.has_served {
            Some(change)
        } else {
            parent.and_then(|parent| parent.served)
        };

        // Limit the size of the version, but keep the writers of other members' copies. We need
        // those to recognize the copies as ancestors.
        let mut version = base.with(change);
        version.trim(|writer| self.copies.writers.values().any(|copied| *copied == writer));

        self.snapshots.push(DataSnapshot {
            version: version.clone(),
            change,
            parent: parent.map(DataSnapshot::id),
            files: capture.files,
            node: primary.node,
            taken: capture.taken,
            cause: capture.cause,
            pause_us: capture.pause.map(|pause| pause.saturating_micros()),
            term: primary.term,
            served,
            trial: self.trial,
            os: capture.os.map(str::to_owned).or_else(|| parent?.os.clone()),
            precedence: SideRecord::inherit(parent, &self.overruled, work),
            before_update: None,
            amendment: Amendment::default(),
            outward_links: Vec::new(),
            is_commit: false,
            client_updates: Vec::new(),
            attrition: self.attrition,
            mass_change: None,
        });
        version
    }

    /// Returns `true` if we need a new version even though no file has changed.
    ///
    /// Once a provisional primary has run for long enough, its changes should win a conflict. Other
    /// nodes learn that only from a new snapshot, so we take one if the program has changed
    /// anything since the node restarted.
    fn has_overdue_changes(&self) -> bool {
        let Some(folder) = &self.folder else { return false };
        if folder.confirmation != Confirmation::Overdue {
            return false;
        }

        // A `Crashed` snapshot is taken after the restart, but its changes were made before it.
        let Some(snapshot) = self.folder_snapshot() else {
            return false;
        };
        Some(snapshot.change) == self.last_change && snapshot.cause != SnapshotCause::Crashed
    }

    /// Records in the newest snapshot whether the folder is provisional. If the folder has waited
    /// long enough for its standby (`Overdue`), this snapshot makes it `Established`.
    fn mark_confirmation(&mut self, folder: &mut FolderState) {
        let Some(snapshot) = self.snapshots.last_mut() else {
            return;
        };

        snapshot.precedence.is_provisional = folder.confirmation == Confirmation::Provisional;
        if folder.confirmation == Confirmation::Overdue {
            snapshot.precedence.established = Some((snapshot.change, snapshot.term));
            folder.confirmation = Confirmation::Established;
        }
    }

    /// Returns the snapshots that must stay: the tips, the snapshot of the folder, and snapshots
    /// from before recent updates. Recovered snapshots stay too, because any may have been a tip.
    fn required_snapshot_ids(&self) -> BTreeSet<SnapshotId> {
        self.tips()
            .chain(self.folder_snapshot())
            .chain(self.ways_back())
            .chain(self.before_client_updates())
            .chain(
                self.snapshots
                    .iter()
                    .filter(|own| own.version.set == DataSetId::RECOVERED),
            )
            .map(DataSnapshot::id)
            .collect()
    }

    /// Thins out the history of each data set.
    fn prune(&mut self) {
        self.drop_superseded_commits();
        self.drop_outdated_amendments();

        let mut retained_ids = self.required_snapshot_ids();
        retained_ids.extend(self.ids_around_restores());
        retained_ids.extend(self.floor_candidates().map(DataSnapshot::id));
        let sets: BTreeSet<DataSetId> =
            self.snapshots.iter().map(|snapshot| snapshot.version.set).collect();
        for set in sets {
            retained_ids.extend(self.retained_history(set));
        }

        // Remember which snapshots are not tips, while their versions still prove it.
        let tip_ids = self.tips().map(DataSnapshot::id).collect();
        self.ancestors = &retained_ids - &tip_ids;
        self.snapshots
            .retain(|snapshot| retained_ids.contains(&snapshot.id()));
    }

    /// Returns the snapshots of `set` that the retention rules keep; an id may appear repeatedly.
    fn retained_history(&self, set: DataSetId) -> Vec<SnapshotId> {
        use SnapshotCause::{Killed, Put, Restored};

        let newest_first = || {
            self.snapshots
                .iter()
                .rev()
                .filter(|snapshot| snapshot.version.set == set)
        };
        let mut ids: Vec<SnapshotId> = newest_first()
            .take(Self::RECENT_SNAPSHOTS)
            .map(DataSnapshot::id)
            .collect();

        // These causes may have damaged or replaced files, so the parent snapshot stays too.
        let notable =
            newest_first().filter(|snapshot| matches!(snapshot.cause, Killed | Put | Restored));
        for snapshot in notable.take(Self::RECENT_SNAPSHOTS) {
            ids.push(snapshot.id());
            ids.extend(snapshot.parent);
        }

        // A snapshot from before an update is protected for a week. A wrong clock could end that
        // week early, so we keep the latest few regardless of their age.
        let before_updates = newest_first().filter(|snapshot| snapshot.before_update.is_some());
        ids.extend(before_updates.take(Self::RECENT_SNAPSHOTS).map(DataSnapshot::id));

        for (minutes, count) in Self::RETENTION_PERIODS {
            let mut periods = BTreeSet::new();
            for snapshot in newest_first() {
                let period = snapshot.taken.0 / 60_000 / minutes;
                if periods.len() < count && periods.insert(period) {
                    ids.push(snapshot.id());
                }
            }
        }

        ids
    }
}
