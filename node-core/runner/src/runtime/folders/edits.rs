//! Changes that people make to the original folders of a stack while no instance uses them.
//!
//! After a crash, only the times of files tell such edits from the last writes of the instance.

use std::{
    fs::{self, File},
    io,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use covey_blobs::{ContentError, FileChange};
use covey_types::{
    ContentId, DurationExt as _, Name, Wall,
    agent::{Capture, Catalog, CrashWindow, DataSnapshot, SnapshotCause},
};

use super::DataFolders;

/// Name of an empty file whose modification time is the end of the [`CrashWindow`].
const WRITES_UNTIL: &str = "writes-until";
/// Age that the time of a file may have at a write through mapped memory, in milliseconds: twice the
/// delay after which Linux writes dirty pages back.
const MAPPED_TIME_LAG_MS: u64 = 60_000;

impl DataFolders {
    /// Records that the running instance may write to original folders for another `span`. The record
    /// is not synced: if it is lost, the last writes count as edits, and a person decides.
    pub(crate) fn expect_writes(&self, name: &Name, span: Duration) -> io::Result<()> {
        let end = SystemTime::now().checked_add(span).ok_or(io::ErrorKind::InvalidInput)?;
        File::create(self.agent_path(name).join(WRITES_UNTIL))?.set_modified(end)
    }

    /// Snapshots outdated original folders, and checks that a stack may return to them.
    pub(crate) fn check_return(&self, name: &Name) -> io::Result<()> {
        self.snapshot_closed(name)?;
        self.check_places_unused(name)
    }

    /// Refuses a folder with edits about which no person has decided.
    pub(crate) fn check_unedited(&self, name: &Name) -> io::Result<()> {
        if self.catalog(name).folder.as_ref().is_some_and(|folder| folder.has_edits) {
            return Err(io::Error::other(
                "its original folders have changes to use or discard first; see `covey status`",
            ));
        }
        Ok(())
    }

    /// Records a capture of original folders that a person may have changed. Returns `false`, and
    /// records nothing, for any other capture.
    pub(super) fn record_edits(&self, name: &Name, capture: &Capture) -> io::Result<bool> {
        let catalog = self.catalog(name);
        let Some((folder, parent)) = catalog.folder.as_ref().zip(catalog.folder_snapshot()) else {
            return Ok(false);
        };
        if folder.is_open() && capture.cause != SnapshotCause::Crashed || !self.has_grants(name) {
            return Ok(false);
        }

        let (before, after) = (parent.files.content, capture.files.content);
        if catalog.is_unchanged(&capture.files) {
            if !catalog.is_folder_outdated() {
                return Ok(false);
            }
            if !self.content.differs_in_modes(before, after).unwrap_or(false) {
                // An amendment would pass the owners and times of old files on to an idle stack.
                let unchanged = Capture { files: parent.files, ..*capture };
                return self.update(name, |catalog| catalog.capture(&unchanged)).map(|_| true);
            }
        }

        let crash = folder.is_open().then(|| self.crash_window(name, parent, capture));
        if crash.is_some_and(|window| self.is_within(window, before, after).unwrap_or(false)) {
            return Ok(false);
        }
        let record = |catalog: &mut Catalog| catalog.capture_edits(capture, crash);
        self.update(name, record).map(|_| true)
    }

    fn crash_window(&self, name: &Name, parent: &DataSnapshot, capture: &Capture) -> CrashWindow {
        let record = fs::metadata(self.agent_path(name).join(WRITES_UNTIL)).ok();
        let end = record.and_then(|file| file.modified().ok()?.duration_since(UNIX_EPOCH).ok());
        let mut until = end.map_or(parent.taken, |end| Wall(end.saturating_millis()));
        // No instance outlives a restart of its computer.
        if capture.boot_time > parent.taken {
            until = until.min(capture.boot_time);
        }

        CrashWindow { from: Wall(parent.taken.0.saturating_sub(MAPPED_TIME_LAG_MS)), until }
    }

    /// Returns `true` if all differences between two trees arose within `window`.
    fn is_within(
        &self,
        window: CrashWindow,
        before: ContentId,
        after: ContentId,
    ) -> Result<bool, ContentError> {
        // A file that is deleted or moved changes only the time of its folder.
        let latest = self.content.last_modified(after)?;
        if latest > Some(window.until) && latest != self.content.last_modified(before)? {
            return Ok(false);
        }

        Ok(self.content.diff(before, after)?.iter().all(|change| match change {
            FileChange::Changed { after, .. } => {
                after.modified.is_none_or(|at| window.contains(at))
            }
            FileChange::Added(file) => file.modified <= Some(window.until),
            FileChange::Removed(_) => true,
        }))
    }
}
