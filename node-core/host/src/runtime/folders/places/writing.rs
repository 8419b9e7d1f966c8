//! Writes to places, as transactions with an undo record.
//!
//! The write of the catalog commits. Until then, a crash or an error brings the places back to the
//! snapshot that the catalog names, before anything reads or uses them. The next start then writes
//! again, from the head of that time.

use std::{
    cell::Cell,
    fs, io,
    time::{Duration, Instant},
};

use covey_content::{ContentError, OutsidePlace, PlaceUpdate, TreeOrigin};
use covey_os::folder;
use covey_types::{
    ContentId, Name,
    agent::{DataSnapshot, Replacement, Version},
};
use serde::{Deserialize, Serialize};

use super::{Grants, PlaceGrant, crash_point, create_parents};
use crate::runtime::folders::{DataFolders, FileOwners, FolderUse, STAGED};

/// Interval at which a long write looks for containers that have started on its files.
const CONTAINER_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Record of a write during which the places equal no snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct WriteIntent {
    /// Tree to which the places are brought unless the write is committed.
    fallback: ContentId,
    /// Tree that is being written.
    target: ContentId,
    /// Version whose opening commits the write; `None` if an empty place is being filled.
    commit: Option<Version>,
}

impl DataFolders {
    /// Changes the places from their fresh snapshot to `snapshot`. The caller commits by
    /// opening its version, and then calls [`Self::repair_places`].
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
        let result = self.with_update(&places, [fallback, target], |update| {
            update.check()?;
            self.check_places_unused(name)?;

            let intent = WriteIntent { fallback, target, commit: Some(snapshot.version.clone()) };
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

    /// Checks that the result `target` of a replacement can be written to the places.
    pub(in crate::runtime::folders) fn check_writable(
        &self,
        name: &Name,
        folder: &mut FolderUse,
        replacement: &Replacement,
        target: ContentId,
    ) -> io::Result<()> {
        let places = self.places(name)?;
        let is_skipped = |place: &&OutsidePlace| {
            replacement.paths.first().is_some_and(|path| place.protects(path))
        };
        if let Some(place) =
            places.iter().find(is_skipped).filter(|_| replacement.resolves.is_none())
        {
            return Err(io::Error::other(format!(
                "{} is mounted read-only, so Covey never writes there. Download the file from the \
                 snapshot, and copy it yourself",
                place.path().display()
            )));
        }

        self.check_places_unused(name)?;
        let present = self.scan_folder(name, folder)?.content;
        self.with_update(&places, [present, target], |update| update.check())
    }

    /// Makes a data folder with places whole again after a crash. The caller holds its lock.
    pub(in crate::runtime::folders) fn repair_places(&self, name: &Name) -> io::Result<()> {
        let active = self.place_record(name)?.active;
        if active.is_empty() {
            return Ok(());
        }

        if !self.folder_exists(name)? {
            let agent_entry = self.agent_entry(name);
            let _staging = agent_entry.staging.lock();
            let content = self.catalog(name).folder_snapshot().map(|it| it.files.content);
            self.write_staged(name, content)?;
            self.restore_owners(name, content, FileOwners::Containers)?;
            fs::rename(self.agent_path(name).join(STAGED), self.path(name))?;
            folder::sync(&self.agent_path(name))?;
        }
        create_parents(&self.path(name), &active)?;
        self.end_intent(name)
    }

    /// Returns the part of a tree that lies in the node's own folder. The caller holds a guard.
    pub(in crate::runtime::folders) fn own_part(
        &self,
        name: &Name,
        tree: ContentId,
    ) -> io::Result<ContentId> {
        let keys = self.granted_paths(name)?;
        let keys: Vec<&str> = keys.iter().map(String::as_str).collect();
        if keys.is_empty() {
            return Ok(tree);
        }
        Ok(self.content.replace_paths(tree, &keys, None).map_err(to_io_error)?.content)
    }

    /// Moves data from the node's own folder, which has a fresh snapshot, into an empty place.
    pub(super) fn fill(&self, name: &Name, grant: PlaceGrant) -> io::Result<()> {
        let _guard = self.guard();
        let key = grant.data_path.clone();
        let mut grants = Grants::from([(key.clone(), grant)]);
        let places = self.locate(&grants)?;

        let target = self.catalog(name).folder_snapshot().map(|snapshot| snapshot.files.content);
        let target = target.ok_or_else(|| io::Error::other("it has no snapshot"))?;
        let without = self.content.replace_paths(target, &[&key], None).map_err(to_io_error)?;
        self.with_update(&places, [without.content, target], |update| update.check())?;
        self.check_no_container(&places)?;

        self.update_places(name, |record| {
            record.offered.remove(&key);
            record.active.append(&mut grants);
            record.intent = Some(WriteIntent { fallback: target, target, commit: None });
        })?;
        self.repair_places(name)?;

        // The place covers the former copy, which is kept if it may have excluded files.
        if self.catalog(name).exclude.is_empty() {
            self.remove(&self.path(name).join(key))?;
        }
        Ok(())
    }

    /// Brings the places to the fallback of an uncommitted write, and deletes its record.
    fn end_intent(&self, name: &Name) -> io::Result<()> {
        let Some(intent) = self.place_record(name)?.intent else { return Ok(()) };
        let is_committed = self.catalog(name).folder.as_ref().is_some_and(|folder| {
            folder.is_open() && intent.commit.as_ref() == Some(&folder.version)
        });

        if !is_committed {
            self.check_places_unused(name)?;
            let _guard = self.guard();
            let present = self.scan_unrepaired(name, intent.fallback)?;
            let origin =
                if intent.commit.is_some() { TreeOrigin::OwnScan } else { TreeOrigin::Snapshot };

            self.with_update(&self.places(name)?, [present, intent.fallback], |update| {
                if let Some(files) = update.foreign_files(intent.target)? {
                    self.stash_tree(name, files)?;
                }
                self.write(PlaceUpdate { origin, ..update })
            })?;
        }

        self.update_places(name, |record| record.intent = None)?;
        self.content.release(&intent_owner(name)).map_err(io::Error::other)
    }

    fn with_update(
        &self,
        places: &[OutsidePlace],
        [present, target]: [ContentId; 2],
        operation: impl FnOnce(PlaceUpdate<'_>) -> Result<(), ContentError>,
    ) -> io::Result<()> {
        let (store, files, origin) = (&self.content, &self.outside()?, TreeOrigin::Snapshot);
        operation(PlaceUpdate { store, files, places, present, target, origin, exclude: &[] })
            .map_err(to_io_error)
    }

    /// Performs an update, until a container starts on its places.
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

fn intent_owner(name: &Name) -> String {
    format!("intent/{name}")
}

/// Converts an error. The kind `InvalidData` makes a start fetch its snapshot again.
fn to_io_error(error: ContentError) -> io::Error {
    let is_missing = matches!(error, ContentError::Missing(_));
    io::Error::new(
        if is_missing { io::ErrorKind::InvalidData } else { io::ErrorKind::Other },
        error,
    )
}
