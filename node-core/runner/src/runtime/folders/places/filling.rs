//! Empty and deleted places, which get their files from the snapshot of the data folder.
//!
//! The record lists such a place until it is complete, so no scan or start takes it for empty data.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use covey_blobs::{OutsideFiles, OutsidePlace, PathKind, TreeOrigin};
use covey_types::{ContentId, Name};

use super::{DiskIdentity, Grants, PlaceGrant, writing::to_io_error};
use crate::runtime::folders::DataFolders;

impl PlaceGrant {
    /// Returns `true` if Covey may create the place after its deletion.
    pub(super) fn may_recreate(&self) -> bool {
        // Without a table of mounts, only the parent folder shows that the disk is there.
        let knows_disk =
            self.disk != DiskIdentity::default() || self.path.parent().is_some_and(Path::is_dir);
        // A volume with options has another path than a new one of its name.
        let is_plain = |volume: &String| self.path.ends_with(format!("{volume}/_data"));

        knows_disk && self.writable.contains(&self.data_path) && self.volume.iter().all(is_plain)
    }

    /// Returns `true` if the place is missing although its disk is there.
    fn is_deleted(&self, files: &OutsideFiles) -> bool {
        self.probe(files).is_ok_and(|probe| probe.kind == PathKind::Missing)
    }

    fn create(&self, files: &OutsideFiles) -> io::Result<()> {
        if self.kind == PathKind::Folder {
            return files.create_folder(&self.path);
        }
        self.path.parent().map_or(Ok(()), |parent| files.create_folder(parent))?;
        files.write(&self.path, &[])
    }
}

impl DataFolders {
    /// Lets the next repair bring deleted places back, and returns their grants. The caller creates
    /// those that are volumes.
    pub(crate) fn recover_deleted(&self, name: &Name) -> io::Result<Vec<PlaceGrant>> {
        if !self.has_grants(name) {
            return Ok(Vec::new());
        }

        let agent_entry = self.agent_entry(name);
        let _folder = agent_entry.folder.lock();
        let (files, mut deleted) = (self.outside()?, self.place_record(name)?.active);
        deleted.retain(|_, grant| grant.may_recreate() && grant.is_deleted(&files));
        let Some(first) = deleted.values().next() else { return Ok(Vec::new()) };

        // A filling that cannot succeed would also block the restore of an earlier snapshot.
        let _guard = self.guard();
        let is_intact = self.trees_around(name, &deleted).is_ok_and(|[without, whole]| {
            self.content.verify_changes(without, whole).is_ok_and(|damaged| damaged.is_empty())
        });
        if !is_intact {
            return Err(io::Error::other(format!(
                "{} is missing, and its newest snapshot is damaged. Create it empty, and restore \
                 an earlier snapshot",
                first.path.display()
            )));
        }

        self.update_places(name, |record| record.unfilled.extend(deleted.keys().cloned()))?;
        Ok(deleted.into_values().collect())
    }

    /// Moves data from the node's own folder, which has a fresh snapshot, into an empty place.
    pub(super) fn fill(&self, name: &Name, grant: PlaceGrant) -> io::Result<()> {
        let _guard = self.guard();
        let key = grant.data_path.clone();
        let mut grants = Grants::from([(key.clone(), grant)]);
        let places = self.locate_for_filling(&grants)?;
        self.with_update(&places, self.trees_around(name, &grants)?, |update| update.check())?;
        self.check_no_container(&places)?;

        self.update_places(name, |record| {
            record.offered.remove(&key);
            record.active.append(&mut grants);
            record.unfilled.insert(key.clone());
        })?;
        self.repair_places(name)?;
        self.check_unedited(name)?;

        // The place covers the former copy, which is kept if it may have excluded files.
        if self.catalog(name).exclude.is_empty() {
            let copy = self.path(name).join(key);
            fs::remove_file(&copy).or_else(|_| self.remove(&copy))?;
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
        let files = self.outside()?;
        for grant in grants.values().filter(|it| it.volume.is_none() && it.is_deleted(&files)) {
            grant.create(&files)?;
        }

        let _guard = self.guard();
        let [without, whole] = self.trees_around(name, &grants)?;
        let places = self.locate_for_filling(&grants)?;
        self.make_whole(name, &places, [whole, without], without, TreeOrigin::Snapshot)?;
        self.update_places(name, |record| record.unfilled.retain(|key| !grants.contains_key(key)))
    }

    /// Returns places that are writable as a whole, as a read-only one is only for its first files.
    fn locate_for_filling(&self, grants: &Grants) -> io::Result<Vec<OutsidePlace>> {
        let mut grants = grants.clone();
        for (key, grant) in &mut grants {
            grant.writable.insert(key.clone());
        }
        self.locate(&grants)
    }

    /// Returns the snapshot of the folder without and with some places. The caller holds a guard.
    fn trees_around(&self, name: &Name, grants: &Grants) -> io::Result<[ContentId; 2]> {
        let whole = self.catalog(name).folder_snapshot().map(|snapshot| snapshot.files.content);
        let whole = whole.ok_or_else(|| io::Error::other("it has no snapshot"))?;

        let keys: Vec<&str> = grants.keys().map(String::as_str).collect();
        let without = self.content.replace_paths(whole, &keys, None).map_err(to_io_error)?;
        Ok([without.content, whole])
    }
}
