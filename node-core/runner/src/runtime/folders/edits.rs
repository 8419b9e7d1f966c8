//! Changes that people make to the original folders of a stack while no instance uses them.
//!
//! The *original folders* are the user's own folders on the stack's home computer. If they are
//! edited while the stack runs elsewhere, a person has to decide about the edits before the stack
//! returns.
//!
//! After a crash, the folders also differ from their snapshot because of the stack's own last
//! writes. Only modification times can tell these from edits. The *crash window* is the time in
//! which the stack may still have been writing, and changes within it count as the stack's own.

use std::{
    fs::{self, File},
    io,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use covey_blobs::{ContentError, FileChange};
use covey_types::{
    ContentId, DurationExt as _, Name, Wall,
    agent::{Capture, CrashWindow, DataSnapshot, SnapshotCause},
};

use super::DataFolders;

/// Name of an empty file whose modification time is the end of the [`CrashWindow`].
const WRITES_UNTIL: &str = "writes-until";
/// How much older a file's modification time can be than its last write through mapped memory, in
/// milliseconds. This is twice the delay after which Linux writes dirty pages back.
const MAPPED_TIME_LAG_MS: u64 = 60_000;

impl DataFolders {
    /// Records that the running instance may write to original folders for another `span`.
    ///
    /// The record is not synced: if it is lost, the last writes count as edits, and a person
    /// decides.
    pub(crate) fn expect_writes(&self, name: &Name, span: Duration) -> io::Result<()> {
        let end = SystemTime::now()
            .checked_add(span)
            .ok_or(io::ErrorKind::InvalidInput)?;
        File::create(self.agent_path(name).join(WRITES_UNTIL))?.set_modified(end)
    }

    /// Snapshots outdated original folders, and checks that a stack may return to them.
    pub(crate) fn check_return(&self, name: &Name) -> io::Result<()> {
        self.snapshot_closed(name)?;
        self.check_places_unused(name)
    }

    /// Fails if the folder has edits that the user has neither accepted nor discarded yet.
    pub(crate) fn check_unedited(&self, name: &Name) -> io::Result<()> {
        if self
            .catalog(name)
            .folder
            .as_ref()
            .is_some_and(|folder| folder.has_edits)
        {
            return Err(io::Error::other(
                "its original folders have changes to use or discard first; see `covey status`",
            ));
        }
        Ok(())
    }

    /// Handles a scan result (`capture`) that may contain edits to original folders.
    ///
    /// Returns `true` if it has recorded the capture. Returns `false` if the caller should record
    /// it as an ordinary snapshot.
    pub(super) fn record_edits(&self, name: &Name, capture: &Capture) -> io::Result<bool> {
        let catalog = self.catalog(name);
        let (Some(folder), Some(parent)) = (&catalog.folder, catalog.folder_snapshot()) else {
            return Ok(false);
        };

        let is_written_by_instance = folder.is_open() && capture.cause != SnapshotCause::Crashed;
        if is_written_by_instance || !self.has_grants(name) {
            return Ok(false);
        }

        let before = parent.files.content;
        let after = capture.files.content;
        if catalog.is_unchanged(&capture.files) {
            if !catalog.is_folder_outdated() {
                return Ok(false);
            }

            if !self.content.differs_in_modes(before, after).unwrap_or(false) {
                // At most owners and times differ. These files are outdated, and their metadata
                // must not spread to the stack on its current node. So record the previous files.
                let same_as_parent = Capture { files: parent.files, ..*capture };
                self.update(name, |catalog| catalog.capture(&same_as_parent))?;
                return Ok(true);
            }
        }

        // If the folder is still marked as open (in use), its instance has crashed. Changes within
        // the crash window are then that instance's last writes, and not edits.
        let crash = if folder.is_open() {
            Some(self.crash_window(name, parent, capture))
        } else {
            None
        };
        if let Some(window) = crash
            && self.changed_only_within(window, before, after).unwrap_or(false)
        {
            return Ok(false);
        }

        self.update(name, |catalog| catalog.capture_edits(capture, crash))?;
        Ok(true)
    }

    /// Returns the time in which a crashed instance may have written after its snapshot `parent`.
    fn crash_window(&self, name: &Name, parent: &DataSnapshot, capture: &Capture) -> CrashWindow {
        let mut until = self.writes_until(name).unwrap_or(parent.taken);

        // No instance outlives a restart of its computer.
        if capture.boot_time > parent.taken {
            until = until.min(capture.boot_time);
        }

        CrashWindow { from: Wall(parent.taken.0.saturating_sub(MAPPED_TIME_LAG_MS)), until }
    }

    /// Reads the time that [`Self::expect_writes`] has recorded last.
    fn writes_until(&self, name: &Name) -> Option<Wall> {
        let record = fs::metadata(self.agent_path(name).join(WRITES_UNTIL)).ok()?;
        let since_epoch = record.modified().ok()?.duration_since(UNIX_EPOCH).ok()?;
        Some(Wall(since_epoch.saturating_millis()))
    }

    /// Returns `true` if all differences between two trees arose within `window`.
    fn changed_only_within(
        &self,
        window: CrashWindow,
        before: ContentId,
        after: ContentId,
    ) -> Result<bool, ContentError> {
        // Deleting or moving a file changes only the time of its parent folder, which the diff
        // below does not show. So first look at the latest time anywhere in the tree.
        let latest = self.content.last_modified(after)?;
        let has_later_change = latest.is_some_and(|at| at > window.until);
        if has_later_change && latest != self.content.last_modified(before)? {
            return Ok(false);
        }

        let changes = self.content.diff(before, after)?;
        Ok(changes.iter().all(|change| match change {
            FileChange::Changed { after, .. } => {
                after.modified.is_none_or(|at| window.contains(at))
            }
            FileChange::Added(file) => file.modified.is_none_or(|at| at <= window.until),
            FileChange::Removed(_) => true,
        }))
    }
}
