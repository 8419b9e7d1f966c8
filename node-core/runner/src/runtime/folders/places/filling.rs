//! Empty and deleted places, which get their files from the snapshot of the data folder.
//!
//! A *place* is a folder, file or volume of the user that is part of a data folder. It is filled
//! when data moves there from the node's own folder, and when a restore finds it deleted. Until
//! all files are written, the `PlaceRecord` lists the place as unfilled. Otherwise a scan or a
//! start after a crash would take the incomplete place for the stack's data.
//!
//! A *grant* is the permission to use a place, and its `key` is its path within the data folder.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use covey_blobs::{OutsideFiles, OutsidePlace, PathKind, TreeOrigin};
use covey_types::{ContentId, Name};

use super::{DiskIdentity, Grants, PlaceGrant, writing::to_io_error};
use crate::runtime::folders::DataFolders;

/// The content of the data folder before and after its places are filled.
struct FillingTrees {
    /// Snapshot of the data folder without the places that are filled.
    without: ContentId,
    /// Snapshot of the whole data folder.
    whole: ContentId,
}

impl PlaceGrant {
    /// Returns `true` if Covey may create the place after its deletion.
    pub(super) fn may_recreate(&self) -> bool {
        // We must be sure that the place was deleted, and is not on an unmounted disk. If the grant
        // could not record its disk, the only evidence is that the parent folder exists.
        let knows_disk =
            self.disk != DiskIdentity::default() || self.path.parent().is_some_and(Path::is_dir);
        // A volume with driver options cannot be recreated: a new volume would have another path.
        let is_plain = self
            .volume
            .as_ref()
            .is_none_or(|volume| self.path.ends_with(format!("{volume}/_data")));

        knows_disk && is_plain && self.writable.contains(&self.data_path)
    }

    /// Returns `true` if the place is missing although its disk is there.
    fn is_deleted(&self, files: &OutsideFiles) -> bool {
        self.probe(files).is_ok_and(|probe| probe.kind == PathKind::Missing)
    }

    /// Creates the place as an empty folder or file.
    fn create(&self, files: &OutsideFiles) -> io::Result<()> {
        if self.kind == PathKind::Folder {
            return files.create_folder(&self.path);
        }

        if let Some(parent) = self.path.parent() {
            files.create_folder(parent)?;
        }
        files.write(&self.path, &[])
    }
}

impl DataFolders {
    /// Marks deleted places so that the next repair brings them back, and returns their grants.
    ///
    /// The caller has to create the places that are volumes.
    pub(crate) fn recover_deleted(&self, name: &Name) -> io::Result<Vec<PlaceGrant>> {
        if !self.has_grants(name) {
            return Ok(Vec::new());
        }

        let agent_entry = self.agent_entry(name);
        let _folder = agent_entry.folder.lock();

        let files = self.outside_files()?;
        let mut deleted = self.place_record(name)?.active;
        deleted.retain(|_, grant| grant.may_recreate() && grant.is_deleted(&files));
        let Some(first) = deleted.values().next() else {
            return Ok(Vec::new());
        };

        // Check the snapshot first. Once a place is marked as unfilled, every operation tries to
        // fill it, so a damaged snapshot would even block restoring an earlier one.
        let _guard = self.guard();
        let is_intact = self.filling_trees(name, &deleted).is_ok_and(|trees| {
            self.content
                .verify_changes(trees.without, trees.whole)
                .is_ok_and(|damaged| damaged.is_empty())
        });
        if !is_intact {
            return Err(io::Error::other(format!(
                "{} is missing, and its newest snapshot is damaged. Create it empty, and restore \
                 an earlier snapshot",
                first.path.display()
            )));
        }

        self.update_places(name, |record| record.unfilled.extend(deleted.keys().cloned()))?;
        tracing::info!(agent = %name, count = deleted.len(), "restoring deleted places");
        Ok(deleted.into_values().collect())
    }

    /// Moves data from the node's own folder, which has a fresh snapshot, into an empty place.
    pub(super) fn fill(&self, name: &Name, grant: PlaceGrant) -> io::Result<()> {
        let _guard = self.guard();
        let key = grant.data_path.clone();
        let mut grants = Grants::from([(key.clone(), grant)]);

        let places = self.locate_for_filling(&grants)?;
        let trees = self.filling_trees(name, &grants)?;
        self.with_update(&places, trees.without, trees.whole, |update| update.check())?;
        self.check_no_container(&places)?;

        // The repair does the writing, just as it would after a crash from here on.
        self.update_places(name, |record| {
            record.offered.remove(&key);
            record.active.append(&mut grants);
            record.unfilled.insert(key.clone());
        })?;
        self.repair_places(name)?;
        self.check_unedited(name)?;
        tracing::info!(agent = %name, "moved data from the node's folder into a place");

        // The copy in the node's folder is no longer used. Delete it, unless it may contain files
        // that are excluded from snapshots, because those were not moved.
        if self.catalog(name).exclude.is_empty() {
            let copy = self.path(name).join(key);
            // The copy is either a single file or a folder.
            if fs::remove_file(&copy).is_err() {
                self.remove(&copy)?;
            }
        }
        Ok(())
    }

    /// Creates and writes the places that the record lists as unfilled, and no others.
    pub(super) fn finish_filling(&self, name: &Name) -> io::Result<()> {
        let record = self.place_record(name)?;
        let mut grants = record.active;
        grants.retain(|key, _| record.unfilled.contains(key));
        if grants.is_empty() {
            return Ok(());
        }

        let paths: Vec<PathBuf> = grants.values().map(|grant| grant.path.clone()).collect();
        (self.container_check)(&paths)?;

        let files = self.outside_files()?;
        for grant in grants.values() {
            if grant.volume.is_none() && grant.is_deleted(&files) {
                grant.create(&files)?;
            }
        }

        let _guard = self.guard();
        let FillingTrees { without, whole } = self.filling_trees(name, &grants)?;
        let places = self.locate_for_filling(&grants)?;
        // An earlier attempt may have been interrupted anywhere between `without` and `whole`.
        self.make_whole(name, &places, whole, without, without, TreeOrigin::Snapshot)?;

        self.update_places(name, |record| record.unfilled.retain(|key| !grants.contains_key(key)))
    }

    /// Returns the places of `grants` as fully writable, because even a read-only place has to
    /// receive its first files.
    fn locate_for_filling(&self, grants: &Grants) -> io::Result<Vec<OutsidePlace>> {
        let mut grants = grants.clone();
        for (key, grant) in &mut grants {
            grant.writable.insert(key.clone());
        }
        self.locate(&grants)
    }

    /// Returns the trees for filling the places of `grants`. The caller holds an eviction guard.
    fn filling_trees(&self, name: &Name, grants: &Grants) -> io::Result<FillingTrees> {
        let whole = match self.catalog(name).folder_snapshot() {
            Some(snapshot) => snapshot.files.content,
            None => return Err(io::Error::other("it has no snapshot")),
        };

        let keys: Vec<&str> = grants.keys().map(String::as_str).collect();
        let without = self.content.replace_paths(whole, &keys, None).map_err(to_io_error)?;
        Ok(FillingTrees { without: without.content, whole })
    }
}
