//! Makes new grants, and copies the granted files into the store ahead of the first snapshot.
//!
//! Applying or adopting a stack on this computer *grants* its data mounts: it allows the node to
//! use these folders, files and volumes as *places*, which are parts of the stack's data folder.
//! The *pre-copy* stores their files while they may still be in use, so that the first snapshot is
//! quick.
//!
//! A new grant is *offered*. It is *active* once a start has mounted its place, and *dormant* when
//! the stack no longer mounts it.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::PathBuf,
    sync::Arc,
};

use covey_blobs::{CopyProgress, PathKind, ScanSource};
use covey_os::mount_table::MountTable;
use covey_types::{Name, agent::Project};

use super::{COUNT_NO_FILES, DiskIdentity, FINGERPRINTS, Grants, PlaceGrant, create_parents};
use crate::runtime::folders::DataFolders;

/// Name of the empty folder that stands for the data folder during a pre-copy.
const PRECOPY: &str = "precopy";

/// A volume or host path that a project mounts as data, and that can therefore become a place.
#[derive(Clone, Debug)]
pub(crate) struct DataSource<'a> {
    /// Name of a volume in the project, or absolute path.
    pub(crate) source: &'a str,
    /// Paths in the data folder that services may change.
    pub(super) writable: BTreeSet<String>,
}

/// Returns the outermost data mounts of a project, by their path in the data folder. If it mounts
/// both `/srv/app` and `/srv/app/db`, for example, only `/srv/app` is returned.
pub(crate) fn data_sources(project: &Project) -> BTreeMap<String, DataSource<'_>> {
    let mounted = project.mount_sources();
    // An image can declare a volume that no service mounts explicitly. Such a volume appears only
    // in `project.mounts`, and always counts as writable.
    let recorded = project
        .mounts
        .keys()
        .map(String::as_str)
        .filter(|it| !it.starts_with('/'));

    let mut sources = BTreeMap::new();
    for inner in mounted.iter().copied().chain(recorded) {
        let (source, _) = project.data_root_of(inner);
        let Some(key) = project.data_path(source) else { continue };

        let root = sources
            .entry(key)
            .or_insert(DataSource { source, writable: BTreeSet::new() });
        if project.writes_to(inner) || !mounted.contains(inner) {
            root.writable.extend(project.data_path(inner));
        }
    }
    sources
}

impl DataFolders {
    /// Offers grants for the data mounts of a project: for its bind mounts, and for the volumes in
    /// `volumes`, which maps their sources to their folders.
    pub(crate) fn grant(
        &self,
        name: &Name,
        project: &Project,
        volumes: &BTreeMap<String, PathBuf>,
    ) -> io::Result<()> {
        let record = self.place_record(name)?;

        let mut grants = Grants::new();
        for (data_path, DataSource { source, writable }) in data_sources(project) {
            let (path, volume) = match volumes.get(source) {
                Some(path) => (path.clone(), Some(project.engine_source(source).to_owned())),
                None if source.starts_with('/') => (source.into(), None),
                None => continue,
            };

            // `complete_grant` fills in the kind and the disk.
            let request = PlaceGrant {
                data_path: data_path.clone(),
                path,
                volume,
                kind: PathKind::Missing,
                disk: DiskIdentity::default(),
                permitted: writable.clone(),
                writable,
                may_fill: self.has_own_copy(name, &record, &data_path),
            };
            let grant = self.complete_grant(name, request, record.active.get(&data_path))?;
            grants.insert(data_path, grant);
        }
        check_separate_volumes(&grants)?;

        self.update_places(name, |record| {
            // Update the active grants too: the user may have moved the engine's folder with its
            // volumes, or replaced a disk.
            for (key, grant) in &grants {
                if let Some(active) = record.active.get_mut(key) {
                    active.path.clone_from(&grant.path);
                    active.disk = grant.disk.clone();
                }
            }

            // All grants are offered, because the active grants may belong to a removed stack of
            // this name.
            record.offered.extend(grants);
            // `narrow_offers` ties the offers to the stack's data once the request has ended.
            record.offered_set = None;
        })
    }

    /// Finds places that have disappeared and that `project` no longer mounts, and makes their
    /// grants dormant. Returns `true` if there were any.
    pub(crate) fn drop_missing_places(&self, name: &Name, project: &Project) -> io::Result<bool> {
        let agent_entry = self.agent_entry(name);
        let _folder = agent_entry.folder.lock();

        let record = self.place_record(name)?;
        let used = record.used_by(project)?;

        let mut missing = record.active;
        missing.retain(|key, _| !used.contains_key(key));
        let is_being_written = record.intent.is_some();
        if missing.is_empty() || is_being_written || self.catalog(name).is_folder_outdated() {
            return Ok(false);
        }

        let files = self.outside_files()?;
        missing.retain(|_, grant| grant.locate(&files).is_err());
        self.update_places(name, |record| {
            record.active.retain(|key, _| !missing.contains_key(key));
            record.dormant.extend(missing.clone());
        })?;

        Ok(!missing.is_empty())
    }

    /// Withdraws the grants that no start has activated, and frees their pre-copy.
    pub(crate) fn revoke(&self, name: &Name) -> io::Result<()> {
        self.update_places(name, |record| record.offered.clear())?;
        self.free_precopy(name)
    }

    /// Stores the files of the offered places, so that their first snapshot reads only changes.
    pub(crate) fn precopy(&self, name: &Name, progress: &Arc<CopyProgress>) -> io::Result<()> {
        let record = self.place_record(name)?;
        let mut grants = record.active;
        let mut added = record.offered;
        added.retain(|key, _| !grants.contains_key(key));
        if added.is_empty() {
            return Ok(());
        }

        if self.catalog(name).snapshots.is_empty() {
            self.check_room(name, &added)?;
        }

        // Each scan overwrites the fingerprint file, which lets the next scan skip unchanged files.
        // So the active places are scanned too, or all their files would have to be read again.
        grants
            .retain(|_, grant| self.outside_files().and_then(|files| grant.locate(&files)).is_ok());
        grants.append(&mut added);

        let folder = self.agent_path(name).join(PRECOPY);
        let fingerprint_file = self.agent_path(name).join(FINGERPRINTS);
        create_parents(&folder, &grants)?;

        let proxy = self.running_proxy()?;
        let catalog = self.catalog(name);
        let source = ScanSource {
            folder: &folder,
            exclude: &catalog.exclude,
            proxy: proxy.as_ref(),
            places: &self.locate(&grants)?,
            fingerprint_file: Some(&fingerprint_file),
            progress: Some(progress),
            watch: None,
        };

        let _guard = self.guard();
        let previous_tree = None;
        let stored = self
            .content
            .scan_data(name, source, previous_tree)
            .map_err(io::Error::other)?;
        self.content
            .keep(&precopy_owner(name), &[stored.content])
            .map_err(io::Error::other)?;

        self.remove(&folder)
    }

    /// Lets the store delete the pre-copied files, as far as no snapshot uses them.
    pub(super) fn free_precopy(&self, name: &Name) -> io::Result<()> {
        self.content.release(&precopy_owner(name)).map_err(io::Error::other)
    }

    /// Checks a requested grant, and completes it with the real path, kind and disk of its place.
    ///
    /// A missing place is created, unless it already has an `active` grant.
    fn complete_grant(
        &self,
        name: &Name,
        grant: PlaceGrant,
        active: Option<&PlaceGrant>,
    ) -> io::Result<PlaceGrant> {
        let refuse = |reason: &str| {
            io::Error::other(format!("{} cannot be data: {reason}", grant.path.display()))
        };

        let files = self.outside_files()?;
        let mut probe = match active {
            Some(_) => files.probe(&grant.path, COUNT_NO_FILES)?,
            None => self.resolve_path(&grant.path)?,
        };
        let table = MountTable::read();
        let disk = DiskIdentity::of(&probe, &table);

        let mut own_folders = self.disks.folders();
        own_folders.push(files.probe(&self.root, COUNT_NO_FILES)?.path);
        if own_folders
            .iter()
            .any(|own| own.starts_with(&probe.path) || probe.path.starts_with(own))
        {
            return Err(refuse("it overlaps Covey's own folder"));
        }
        if let Some(point) = table.missing_above(&probe.path) {
            return Err(refuse(&format!("the disk at {} is not mounted", point.display())));
        }

        // A granted path normally must not change. The exception is a volume, because users do move
        // the engine's whole folder, often leaving a link. We accept a link only if it still leads
        // to `<volume>/_data`: any other link may have been planted by a container or a snapshot.
        let may_move = grant.volume.as_ref().is_some_and(|volume| {
            probe.links.is_empty() || probe.path.ends_with(format!("{volume}/_data"))
        });
        if let Some(active) = active {
            let is_moved = may_move && active.volume == grant.volume && active.path != probe.path;
            if !is_moved {
                active.check_path(&probe)?;
                active.disk.check_mounted(&disk, &active.path)?;
                active.check_kind(&probe)?;
            }
        }

        match probe.kind {
            PathKind::Folder | PathKind::File => {}
            PathKind::Special => return Err(refuse("it is a socket, a pipe or a device")),
            PathKind::Missing if grant.volume.is_some() => {
                return Err(refuse("the engine keeps this volume where Covey cannot see it"));
            }
            // The data that will move here from the node's folder is a single file.
            PathKind::Missing if self.own_kind(name, &grant) == PathKind::File => {
                if let Some(parent) = probe.path.parent() {
                    files.create_folder(parent)?;
                }
                files.write(&probe.path, &[])?;
                probe.kind = PathKind::File;
            }
            PathKind::Missing => {
                files.create_folder(&probe.path)?;
                probe.kind = PathKind::Folder;
            }
        }

        Ok(PlaceGrant { path: probe.path, kind: probe.kind, disk, ..grant })
    }

    /// Fails if the places would not fit into the store, so that the user does not learn that only
    /// after hours of copying.
    fn check_room(&self, name: &Name, grants: &Grants) -> io::Result<()> {
        let files = self.outside_files()?;
        let mut size: u64 = 0;
        for grant in grants.values() {
            size += files.probe(&grant.path, u64::MAX)?.size;
        }

        // Only the first attempt is refused, because an earlier one may have stored most files.
        let is_first = !self.agent_path(name).join(FINGERPRINTS).exists();
        let deficit = self.content.deficit(size).map_err(io::Error::other)?;
        if is_first && deficit > 0 {
            return Err(io::Error::other(format!(
                "there is no room for a snapshot of its {} MiB. Free {} MiB on the disk of {}, \
                 raise the setting `content.quota`, choose another disk with `covey data disk`, or \
                 let a large mount stay here",
                size.div_ceil(1 << 20),
                deficit.div_ceil(1 << 20),
                self.content.folder().display()
            )));
        }
        Ok(())
    }
}

/// Returns the owner under which the content store keeps the pre-copy of an agent.
fn precopy_owner(name: &Name) -> String {
    format!("precopy/{name}")
}

/// Refuses a volume whose folder overlaps another place. A snapshot would have two versions of the
/// same files, and writing one could make the other unreachable.
fn check_separate_volumes(grants: &Grants) -> io::Result<()> {
    let writable: Vec<&PlaceGrant> = grants.values().filter(|grant| grant.is_writable()).collect();

    for grant in &writable {
        let Some(volume) = &grant.volume else { continue };

        let overlapping = writable.iter().find(|other| {
            other.volume != grant.volume
                && (other.path.starts_with(&grant.path) || grant.path.starts_with(&other.path))
        });
        if let Some(other) = overlapping {
            return Err(io::Error::other(format!(
                "the volume {volume} shares its files with {}. Mount its folder {} by that path, \
                 or let the inner of the two stay here",
                other.path.display(),
                grant.path.display()
            )));
        }
    }
    Ok(())
}
