//! Writes to places, as transactions with an undo record.
//!
//! A *place* is a folder, file or volume of the user that is part of a data folder. It cannot be
//! replaced by a rename, so its files are changed one by one, after an *intent* has been recorded.
//!
//! The transaction commits when the agent's catalog records the new version. After a crash or an
//! error before that, the places are rolled back before anything reads or uses them. If another
//! program has changed them meanwhile, a rollback would destroy its changes. They then stay as they
//! are, and the user has to resolve the conflict. A *tree* is a folder's content in the store.

use std::{
    cell::Cell,
    fs, io,
    time::{Duration, Instant},
};

use covey_blobs::{ContentError, OutsidePlace, PlaceUpdate, TreeOrigin};
use covey_os::folder;
use covey_types::{
    ContentId, Name,
    agent::{DataSnapshot, OutsideEdits, Replacement, SnapshotCause, Version},
};
use serde::{Deserialize, Serialize};

use super::{crash_point, create_parents};
use crate::runtime::folders::{
    DataFolders, FileOwners, FolderUse, STAGED, SnapshotContext, files_of,
};

/// Interval at which a long write looks for containers that have started on its files.
const CONTAINER_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Undo record of a write in progress, during which the places are a mixture of two trees.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct WriteIntent {
    /// Tree to roll back to.
    fallback: ContentId,
    /// Tree that is being written.
    target: ContentId,
    /// The write is committed once the catalog shows the folder in use at this version or later.
    commit: Version,
}

impl DataFolders {
    /// Writes `snapshot` to the places, which must just have been snapshotted themselves.
    ///
    /// The caller then commits by recording the new version in the catalog, and calls
    /// [`Self::repair_places`] to clear the intent.
    pub(in crate::runtime::folders) fn write_places(
        &self,
        name: &Name,
        folder: &FolderUse,
        snapshot: &DataSnapshot,
        exclude: &[String],
    ) -> io::Result<()> {
        let places = self.places(name)?;
        if places.is_empty() {
            return Ok(());
        }

        let fallback = folder.scanned.ok_or_else(|| io::Error::other("it has no snapshot"))?;
        let target = snapshot.files.content;
        let result = self.with_update(&places, fallback, target, |update| {
            update.check()?;
            self.check_places_unused(name)?;
            update.sync()?;

            // Both trees and the intent must be durable before the first file changes.
            let intent = WriteIntent { fallback, target, commit: snapshot.version.clone() };
            self.content.keep(&intent_owner(name), &[fallback, target])?;
            self.update_places(name, |record| record.intent = Some(intent))?;

            self.write(PlaceUpdate { exclude, ..update })
        });

        if result.is_err()
            && let Err(error) = self.end_intent(name)
        {
            tracing::warn!(agent = %name, %error, "a failed write is not undone yet");
        }
        result
    }

    /// Checks that the places are unused, and that a replacement names no read-only part of them.
    pub(in crate::runtime::folders) fn check_writable(
        &self,
        name: &Name,
        replacement: &Replacement,
    ) -> io::Result<()> {
        let places = self.places(name)?;
        if replacement.resolves.is_none()
            && let Some(path) = replacement.paths.first()
            && let Some(place) = places.iter().find(|place| place.protects(path))
        {
            return Err(io::Error::other(format!(
                "{} is mounted read-only, so Covey never writes there. Download the file from the \
                 snapshot, and copy it yourself",
                place.path().display()
            )));
        }

        self.check_places_unused(name)
    }

    /// Finishes or undoes whatever a crash has left half done in a data folder with places. The
    /// caller holds the folder's lock.
    pub(in crate::runtime::folders) fn repair_places(&self, name: &Name) -> io::Result<()> {
        let active = self.place_record(name)?.active;
        if active.is_empty() {
            return Ok(());
        }

        // The node's own part is missing after a crash between the two renames of a replacement.
        if !self.folder_exists(name)? {
            let agent_entry = self.agent_entry(name);
            let _staging = agent_entry.staging.lock();

            let content = self
                .catalog(name)
                .folder_snapshot()
                .map(|snapshot| snapshot.files.content);
            self.write_staged(name, content)?;
            self.restore_owners(name, content, FileOwners::Containers)?;
            fs::rename(self.files_parent(name).join(STAGED), self.path(name))?;
            folder::sync(&self.files_parent(name))?;
        }

        create_parents(&self.path(name), &active)?;
        self.finish_filling(name)?;
        self.end_intent(name)
    }

    /// Returns the part of a tree that lies in the node's own folder. The caller holds an eviction
    /// guard.
    pub(in crate::runtime::folders) fn own_part(
        &self,
        name: &Name,
        tree: ContentId,
    ) -> io::Result<ContentId> {
        let granted = self.granted_paths(name)?;
        let keys: Vec<&str> = granted.iter().map(String::as_str).collect();
        if keys.is_empty() {
            return Ok(tree);
        }

        let without_places = self.content.replace_paths(tree, &keys, None).map_err(to_io_error)?;
        Ok(without_places.content)
    }

    /// Ends the recorded write, if there is one, and undoes it unless it was committed.
    fn end_intent(&self, name: &Name) -> io::Result<()> {
        let Some(intent) = self.place_record(name)?.intent else {
            return Ok(());
        };
        let WriteIntent { fallback, target, commit } = intent;

        let catalog = self.catalog(name);
        let is_committed = catalog
            .folder
            .as_ref()
            .is_some_and(|folder| folder.is_open() && folder.version.descends_from(&commit));

        if !is_committed {
            // Work out which tree the stack will not continue with. If the target is a recorded
            // snapshot, the next start writes it again. But the target of a replacement, such as a
            // restore, is recorded only by its commit, so the stack then stays with the fallback.
            let is_recorded = catalog.tips().any(|tip| tip.version.descends_from(&commit));
            let abandoned = if is_recorded { fallback } else { target };
            let places = self.places(name)?;
            self.make_whole(name, &places, fallback, target, abandoned, TreeOrigin::OwnScan)?;
            tracing::info!(agent = %name, "abandoned an uncommitted write to places");
        }

        self.update_places(name, |record| record.intent = None)?;
        self.content.release(&intent_owner(name)).map_err(io::Error::other)
    }

    /// Repairs places that an interrupted write has left as a mixture of the trees `goal` and
    /// `other`, by writing `goal`.
    ///
    /// If another program has changed the places, nothing is written. The whole folder is then
    /// recorded as edits, which the user can merge or discard. The edits are computed relative to
    /// `abandoned`, the tree that the stack does not continue with. That way, files left over from
    /// that tree do not count as edits, and a merge does not bring them back.
    pub(super) fn make_whole(
        &self,
        name: &Name,
        places: &[OutsidePlace],
        goal: ContentId,
        other: ContentId,
        abandoned: ContentId,
        origin: TreeOrigin,
    ) -> io::Result<()> {
        self.check_places_unused(name)?;
        let _guard = self.guard();
        let present = self.scan_unrepaired(name, goal)?;

        self.with_update(places, present.content, goal, |update| {
            if !update.has_foreign_changes(other)? {
                // A rollback skips the check for disk space, because its files did fit before.
                if origin == TreeOrigin::Snapshot {
                    update.check()?;
                }
                return self.write(PlaceUpdate { origin, ..update });
            }

            let context = SnapshotContext::without_instance(SnapshotCause::Stopped);
            let capture = self.capture(present, context)?;
            let before = files_of(self.content.summary(abandoned)?);
            let edits = OutsideEdits { before, crash: None, is_undone: false };
            if !self.catalog(name).is_unchanged(&present) {
                self.update(name, |catalog| catalog.capture_conflict(&capture, edits))?;
                tracing::warn!(agent = %name, "another program changed places during a write");
            }
            Ok(())
        })
    }

    /// Calls `operation` with the update that turns `places` from the tree `present` into `target`.
    pub(super) fn with_update(
        &self,
        places: &[OutsidePlace],
        present: ContentId,
        target: ContentId,
        operation: impl FnOnce(PlaceUpdate<'_>) -> Result<(), ContentError>,
    ) -> io::Result<()> {
        let files = self.outside_files()?;
        let update = PlaceUpdate {
            store: &self.content,
            files: &files,
            places,
            present,
            target,
            origin: TreeOrigin::Snapshot,
            exclude: &[],
        };

        operation(update).map_err(to_io_error)
    }

    /// Performs an update. Fails as soon as a container is found to have started on its places.
    fn write(&self, update: PlaceUpdate<'_>) -> Result<(), ContentError> {
        let checked_at = Cell::new(Instant::now());
        update.write(&|| {
            crash_point();
            if checked_at.get().elapsed() > CONTAINER_CHECK_INTERVAL {
                self.check_no_container(update.places)?;
                checked_at.set(Instant::now());
            }
            Ok(())
        })?;

        Ok(self.check_no_container(update.places)?)
    }
}

/// Returns the owner under which the content store keeps the two trees of an intent.
fn intent_owner(name: &Name) -> String {
    format!("intent/{name}")
}

/// Converts an error. The kind `InvalidData` makes a start fetch its snapshot again.
pub(super) fn to_io_error(error: ContentError) -> io::Error {
    let kind = match error {
        ContentError::Missing(_) => io::ErrorKind::InvalidData,
        _ => io::ErrorKind::Other,
    };
    io::Error::new(kind, error)
}
