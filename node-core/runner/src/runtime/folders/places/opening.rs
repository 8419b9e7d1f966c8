//! Adds and drops places when a stack starts with other mounts, or when its data is given up.
//!
//! - A *place* is a folder, file or volume of the user that is part of a data folder. Its *key* is
//!   its path within that data folder.
//! - A *grant* is the permission to use a place. A new grant is *offered*. A start makes the grants
//!   of the places that it mounts *active*, and the formerly active ones *dormant*.
//! - The node's *own copy* is data for a key that lies in the node's folder, because the mount had
//!   no grant so far. It moves into the place only if the place is empty.
//! - A *data set* identifies a stack's data. A new stack of the same name has another data set.

use std::{collections::BTreeSet, io};

use covey_blobs::{PathKind, ScanSource};
use covey_types::{
    Name,
    agent::{DataSetId, DataStart, Project, SnapshotCause},
};

use super::{Grants, PlaceGrant, PlaceRecord, data_sources};
use crate::runtime::folders::{
    DISCARDED, DataFolders, FILES, FileOwners, FolderUse, SnapshotContext, files_of, rename_away,
};

/// Describes what a data folder should contain when it is opened for an instance.
#[derive(Clone, Copy, Debug)]
pub(in crate::runtime::folders) struct FolderRequest<'a> {
    /// The snapshot to start from.
    pub(in crate::runtime::folders) start: &'a DataStart,
    /// Patterns of the files that snapshots leave out.
    pub(in crate::runtime::folders) exclude: &'a [String],
    pub(in crate::runtime::folders) owners: FileOwners,
    /// `true` if the data set holds the agent's state instead of a folder.
    pub(in crate::runtime::folders) holds_state: bool,
}

impl<'a> FolderRequest<'a> {
    /// Returns the request for a data folder.
    pub(in crate::runtime::folders) fn new(
        start: &'a DataStart,
        exclude: &'a [String],
        owners: FileOwners,
    ) -> Self {
        Self { start, exclude, owners, holds_state: false }
    }
}

impl PlaceRecord {
    /// Returns the grant that a start would use for a path of the data folder.
    pub(super) fn grant_of(&self, key: &str) -> Option<PlaceGrant> {
        let offer = self.offered.get(key);
        let mut grant = self.active.get(key).or(offer).or(self.dormant.get(key))?.clone();
        if let Some(offer) = offer {
            grant.permitted.extend(offer.permitted.iter().cloned());
        }
        Some(grant)
    }

    /// Withdraws the offered grants if they were made for another data set than `set`.
    pub(super) fn drop_offers_unless_for(&mut self, set: DataSetId) {
        if self.offered_set.is_some_and(|offered_set| offered_set != set) {
            self.offered_set = None;
            self.offered.clear();
        }
    }

    /// Returns the grants that `project` uses; fails if it needs more rights than they give.
    pub(super) fn used_by(&self, project: &Project) -> io::Result<Grants> {
        // An image can declare volumes that the compose file does not mention. The loop below could
        // miss them, so we start with their grants.
        let mut used = self.active.clone();
        used.retain(|key, _| may_be_image_volume(project, key));

        for (key, source) in data_sources(project) {
            let Some(grant) = self.grant_of(&key) else { continue };

            if !source.writable.iter().all(|path| grant.permits(path)) {
                return Err(io::Error::other(format!(
                    "Covey may only read {}. To allow writing, apply the compose file on this \
                     computer, with `--mount {}=data`",
                    grant.path.display(),
                    source.source
                )));
            }
            used.insert(key, PlaceGrant { writable: source.writable, ..grant });
        }

        Ok(used)
    }
}

impl DataFolders {
    /// Gives the data folder the places that `project` uses, and snapshots it if these change. The
    /// files of an added place are taken as they are, and a dropped place is left as it is.
    pub(in crate::runtime::folders) fn select_places(
        &self,
        name: &Name,
        folder: &mut FolderUse,
        request: FolderRequest<'_>,
        project: &Project,
    ) -> io::Result<()> {
        let start = request.start;
        let record = self.place_record(name)?;
        if record == PlaceRecord::default() {
            return Ok(());
        }

        // Grants and files of another data set belong to an earlier stack of this name.
        self.update_places(name, |record| record.drop_offers_unless_for(start.set))?;
        let folder_set = self.catalog(name).folder.as_ref().map(|folder| folder.version.set);
        let has_other_set = record.set.is_some_and(|set| set != start.set)
            || folder_set.is_some_and(|set| set != start.set);
        if has_other_set {
            self.end_grants(name, folder)?;
        }
        self.repair_places(name)?;

        // Offers count only on the home computer of the stack, and all used places must exist.
        let mut record = self.place_record(name)?;
        if project.home != Some(self.node) {
            record.offered.clear();
        }
        let used = record.used_by(project)?;
        self.locate(&used)?;

        // If the folder lacks the snapshot to start from, for example because the stack has run on
        // another node, that snapshot has to be written to the places.
        let must_write = start.snapshot.is_some() && !self.has_folder_for(name, start);
        if must_write {
            self.include_written_places(name, start, &used)?;
            self.check_places_unused(name)?;
        }

        // If no place is added or dropped, only the record changes.
        let active = self.place_record(name)?.active;
        let has_same_places = active.keys().eq(used.keys());
        if active == used || (has_same_places && !must_write) {
            return self.update_places(name, |record| {
                record.offered.retain(|key, _| !used.contains_key(key));
                record.active = used;
            });
        }

        // If this start is an update, hide that for now. A failed update is rolled back to the
        // snapshot from its beginning, and that snapshot has to include the added places.
        let start = &DataStart { trial: None, before_update: None, ..start.clone() };
        let request = FolderRequest { start, ..request };
        if must_write {
            self.open_folder(name, folder, request)?;
        }

        let occupied = self.activate(name, folder, request, used)?;
        match occupied.first() {
            None => Ok(()),
            Some(grant) => Err(io::Error::other(format!(
                "both {} and Covey's copy have files. Put those that you want at the first path, \
                 and move the copy {} out of Covey's folder",
                grant.path.display(),
                self.path(name).join(&grant.data_path).display()
            ))),
        }
    }

    /// Checks that the next start will use each bind mount at its real path, and not the node's own
    /// copy of it.
    pub(crate) fn check_in_place(&self, name: &Name, project: &Project) -> io::Result<()> {
        let record = self.place_record(name)?;
        for (key, mount) in data_sources(project) {
            if !mount.source.starts_with('/') || !self.has_own_copy(name, &record, &key) {
                continue;
            }

            let will_use_place = match record.offered.get(&key) {
                Some(grant) => self.can_fill(name, grant)? || self.replaces_copy(name, grant),
                None => false,
            };
            if !will_use_place {
                return Err(io::Error::other(format!(
                    "the stack uses Covey's copy {copy} instead of {place}. Rename {place} if it \
                     exists, and apply the stack again: Covey then moves its copy there",
                    copy = self.path(name).join(&key).display(),
                    place = mount.source
                )));
            }
        }

        Ok(())
    }

    /// Brings the places of a stopped stack to the snapshot of `start`, and fills offered places
    /// with the data that lies in the node's own folder.
    pub(crate) fn write_back(&self, name: &Name, start: &DataStart) -> io::Result<()> {
        let agent_entry = self.agent_entry(name);
        let mut folder = agent_entry.folder.lock();
        if folder.has_instance {
            return Err(io::Error::other(format!("{name} has not stopped yet")));
        }

        let record = self.place_record(name)?;
        if record.set.is_some_and(|set| set != start.set) {
            return Err(io::Error::other("its folders belong to an earlier stack of this name"));
        }

        self.expect_owners(name, FileOwners::Containers)?;
        self.restore_while_stopped(name, &mut folder, start)?;

        let mut used = record.offered;
        used.extend(record.active.clone());
        let adds_places = used.len() > record.active.len();
        if !adds_places {
            return Ok(());
        }

        let exclude = &self.catalog(name).exclude.clone();
        let request = FolderRequest::new(start, exclude, FileOwners::Containers);
        let occupied = self.activate(name, &mut folder, request, used)?;
        self.revoke(name)?;

        match occupied.first() {
            None => Ok(()),
            Some(grant) => Err(io::Error::other(format!(
                "{} contains files that differ from the stack's. Move them away, and try again",
                grant.path.display()
            ))),
        }
    }

    /// Brings a folder that no instance uses to the snapshot of `start`.
    fn restore_while_stopped(
        &self,
        name: &Name,
        folder: &mut FolderUse,
        start: &DataStart,
    ) -> io::Result<()> {
        self.repair_places(name)?;
        if self.has_folder_for(name, start) {
            return Ok(());
        }

        let exclude = &self.catalog(name).exclude.clone();
        let request = FolderRequest::new(start, exclude, FileOwners::Containers);
        // Opening writes the files, and the snapshot marks the folder as unused again.
        self.open_folder(name, folder, request)?;
        self.snapshot_stopped(name, folder)
    }

    /// Gives up the data folder and its grants. An interrupted write is still repaired. Apart from
    /// that, the places are neither read nor written, because Compose may be using them again.
    pub(in crate::runtime::folders) fn end_grants(
        &self,
        name: &Name,
        folder: &mut FolderUse,
    ) -> io::Result<()> {
        self.repair_places(name)?;
        let path = self.files_parent(name);
        let catalog = self.catalog(name);

        if catalog.folder.is_some() && self.folder_exists(name)? {
            self.check_unused(name)?;
            self.snapshot_own_part(name)?;
            let no_extra_patterns = &[];
            self.stash_unsaved(name, no_extra_patterns)?;
            self.remove(&path.join(DISCARDED))?;
            rename_away(&path, FILES)?;
        }
        self.update(name, |catalog| catalog.folder = None)?;
        folder.scanned = None;

        self.update_places(name, |record| {
            // Clear the record, but keep offers that were made for a new stack of this name.
            let PlaceRecord { offered, offered_set, set, .. } = std::mem::take(record);
            if offered_set.is_none() || offered_set != set {
                record.offered = offered;
                record.offered_set = offered_set;
            }
        })?;

        tracing::info!(agent = %name, "gave up the data folder and its grants");
        self.remove(&path.join(DISCARDED))
    }

    /// Takes a snapshot without reading the places: only the node's own folder is scanned, and the
    /// files of the places are taken from the previous snapshot.
    fn snapshot_own_part(&self, name: &Name) -> io::Result<()> {
        let _guard = self.guard();
        let path = self.path(name);
        let catalog = self.catalog(name);
        let proxy = self.proxy_for(name)?;

        let last = catalog.folder_snapshot().map(|snapshot| snapshot.files.content);
        let active = self.place_record(name)?.active;
        let keys: Vec<&str> = active.keys().map(String::as_str).collect();

        let source = ScanSource {
            exclude: &catalog.exclude,
            proxy: proxy.as_ref(),
            ..ScanSource::new(&path)
        };
        let own = self.content.scan_data(name, source, last).map_err(io::Error::other)?;
        let whole = self
            .content
            .replace_paths(own.content, &keys, last)
            .map_err(io::Error::other)?;

        let context = SnapshotContext::without_instance(SnapshotCause::Stopped);
        self.record(name, files_of(whole), context)
    }

    /// Extends the next write to everything that the stack may have changed on another node: places
    /// that have become writable, and dormant places that are in use again.
    fn include_written_places(
        &self,
        name: &Name,
        start: &DataStart,
        used: &Grants,
    ) -> io::Result<()> {
        let dormant = self.place_record(name)?.dormant;

        // A dormant place was in use on the other node if the snapshot contains it.
        let mut resumed = BTreeSet::new();
        if let Some(snapshot) = &start.snapshot {
            let tree = snapshot.files.content;
            for key in dormant.into_keys() {
                if self.content.has_path(tree, key.as_ref()).map_err(io::Error::other)? {
                    resumed.insert(key);
                }
            }
        }

        self.update_places(name, |record| {
            for (key, grant) in used {
                if let Some(active) = record.active.get_mut(key) {
                    active.writable.extend(grant.writable.iter().cloned());
                } else if resumed.contains(key) {
                    record.dormant.remove(key);
                    record.active.insert(key.clone(), grant.clone());
                }
            }
        })
    }

    /// Makes `used` the active grants, and takes a snapshot with their places. The caller has
    /// already written the snapshot to start from, if that was necessary.
    ///
    /// Data that lies in the node's own folder moves only into an empty place. Returns the grants
    /// that stay offered because both the place and the node's folder have files.
    fn activate(
        &self,
        name: &Name,
        folder: &mut FolderUse,
        request: FolderRequest<'_>,
        mut used: Grants,
    ) -> io::Result<Vec<PlaceGrant>> {
        // Places that must receive the node's own copy wait until that copy has a snapshot.
        let record = self.place_record(name)?;
        let to_fill: Grants = used
            .extract_if(.., |key, grant| {
                self.has_own_copy(name, &record, key) && !self.replaces_copy(name, grant)
            })
            .collect();

        self.update_places(name, |record| {
            record.dormant.append(&mut record.active);
            record.dormant.retain(|key, _| !used.contains_key(key));
            record.offered.retain(|key, _| !used.contains_key(key));
            record.set = Some(request.start.set);
            record.active = used;
        })?;

        self.repair_places(name)?;
        self.open_folder(name, folder, request)?;
        self.snapshot_stopped(name, folder)?;
        self.free_precopy(name)?;

        let mut occupied = Vec::new();
        for grant in to_fill.into_values() {
            if self.can_fill(name, &grant)? {
                self.fill(name, grant)?;
            } else {
                occupied.push(grant);
            }
        }
        Ok(occupied)
    }

    /// Returns `true` if the files of `key` lie in the node's own folder.
    pub(super) fn has_own_copy(&self, name: &Name, record: &PlaceRecord, key: &str) -> bool {
        !record.active.contains_key(key)
            && !record.dormant.contains_key(key)
            && self.path(name).join(key).symlink_metadata().is_ok()
    }

    /// Returns `true` if the node's own copy can move into the place of `grant`.
    fn can_fill(&self, name: &Name, grant: &PlaceGrant) -> io::Result<bool> {
        // Counting a single entry is enough to tell whether a folder is empty.
        let probe = self.outside_files()?.probe(&grant.path, 1)?;
        let is_empty_file = probe.kind == PathKind::File && probe.size == 0;
        let is_empty = is_empty_file || probe.is_empty_folder();
        Ok(is_empty && grant.kind == self.own_kind(name, grant))
    }

    /// Returns `true` if the place is read-only and already has files. The stack then uses these
    /// files, and the node's own copy is ignored.
    fn replaces_copy(&self, name: &Name, grant: &PlaceGrant) -> bool {
        !grant.is_writable()
            && grant.kind == self.own_kind(name, grant)
            && matches!(self.can_fill(name, grant), Ok(false))
    }

    /// Returns whether the node's own copy for `grant` is a file or a folder. Returns `Missing` if
    /// there is no copy, or if the grant does not allow moving it into the place.
    pub(super) fn own_kind(&self, name: &Name, grant: &PlaceGrant) -> PathKind {
        let may_move = grant.may_fill || grant.writable.contains(&grant.data_path);
        match self.path(name).join(&grant.data_path).symlink_metadata() {
            Ok(copy) if may_move && copy.is_dir() => PathKind::Folder,
            Ok(copy) if may_move && copy.is_file() => PathKind::File,
            _ => PathKind::Missing,
        }
    }
}

/// Returns `true` if `key` is named like a volume that the image of a service declares.
fn may_be_image_volume(project: &Project, key: &str) -> bool {
    let Some((Project::VOLUMES_FOLDER, volume)) = key.split_once('/') else {
        return false;
    };

    project.data_path(volume).is_some()
        && project
            .services
            .keys()
            .any(|service| volume.starts_with(&format!("{service}.")))
}
