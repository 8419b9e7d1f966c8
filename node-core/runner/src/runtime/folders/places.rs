//! Places: folders, files and engine volumes of this computer that are parts of a data folder.
//!
//! Places let a stack keep its data where its compose file says, outside of the node's own folder.
//! For example, the bind mount `/srv/app/db` is a place: its files stay there, but snapshots show
//! them as a subfolder of the data folder.
//!
//! The node uses a place only with a *grant*, a permission that has to be requested on this very
//! computer. Specifications and snapshots can come from other nodes, so neither can add a grant.
//! No place is ever renamed, deleted or emptied.
//!
//! A new grant is *offered*. It becomes *active* with the first start that mounts its place, and
//! *dormant* with a start that no longer does.

mod disk;
mod filling;
mod granting;
mod links;
mod live;
mod offers;
mod opening;
#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;
mod writing;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

use covey_blobs::{OutsideFiles, OutsidePlace, PathKind, PathProbe};
use covey_os::{folder, mount_table::MountTable, volume};
use covey_types::{Name, agent::DataSetId};
use serde::{Deserialize, Serialize};

pub(crate) use self::granting::data_sources;
pub use self::offers::GrantNeed;
pub(super) use self::opening::FolderRequest;
use self::{disk::DiskIdentity, writing::WriteIntent};
use super::DataFolders;

/// Name of the [`PlaceRecord`] in the directory of its agent.
pub(super) const RECORD: &str = "places.json";
/// Name of the file in which a scan notes file metadata, so that the next scan can skip unchanged
/// files.
pub(super) const FINGERPRINTS: &str = "stamps";
/// Limit for `probe` that examines only the path itself, and counts no files below it.
const COUNT_NO_FILES: u64 = 0;

/// Function that fails if a running container can write to one of the paths. Blocks.
pub(crate) type ContainerCheck = fn(&[PathBuf]) -> io::Result<()>;

/// Permission to use a folder or file of this computer as a part of a data folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlaceGrant {
    /// Relative path in the data folder, and so in its snapshots.
    pub data_path: String,
    /// Path on this computer, without symbolic links.
    pub path: PathBuf,
    /// Name of the engine's volume with these files.
    pub volume: Option<String>,
    /// Whether the place is a folder or a file.
    kind: PathKind,
    /// File system on which the place was granted.
    disk: DiskIdentity,
    /// What the user has allowed: the stack may mount these paths of the data folder with write
    /// access, and anything below them. A start that asks for more fails.
    permitted: BTreeSet<String>,
    /// What the stack uses of that permission: the paths that it now mounts with write access. For
    /// example, adding `:ro` to a mount removes its path from here, but not from `permitted`.
    writable: BTreeSet<String>,
    /// Whether the node may move the stack's existing files into the place while it is empty, even
    /// if the mount is read-only. This is set if the node's own folder held those files when the
    /// grant was made, because the stack would otherwise no longer see them.
    may_fill: bool,
}

/// Grants by their path in the data folder.
type Grants = BTreeMap<String, PlaceGrant>;

/// Durable record of the grants for one agent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PlaceRecord {
    /// Grants that become active at the next start that mounts their places.
    offered: Grants,
    /// Data set that the `offered` grants are for. A stack that is removed and created again gets a
    /// new data set, so this id keeps it from inheriting the old stack's offers.
    ///
    /// It is `None` while the request that makes the offers is still running.
    offered_set: Option<DataSetId>,
    /// Data set that the `active` and `dormant` grants are for.
    set: Option<DataSetId>,
    /// Grants of the places that are now parts of the data folder.
    active: Grants,
    /// Grants of places that are no longer mounted. A rollback of the stack would need them again.
    dormant: Grants,
    /// Set while a snapshot is being written to the places, so that a crash can be undone.
    intent: Option<WriteIntent>,
    /// Places that have yet to get their files from the snapshot of the data folder.
    #[serde(default)]
    unfilled: BTreeSet<String>,
}

impl PlaceGrant {
    /// Returns `true` if the stack may change files of the place.
    #[must_use]
    pub fn is_writable(&self) -> bool {
        !self.writable.is_empty()
    }

    /// Returns `true` if a path in the data folder may be written.
    fn permits(&self, path: &str) -> bool {
        self.permitted.iter().any(|scope| Path::new(path).starts_with(scope))
    }

    /// Checks that the place is where it was granted, and returns it for scans and writes.
    fn locate(&self, files: &OutsideFiles) -> io::Result<OutsidePlace> {
        let probe = self.probe(files)?;
        self.check_kind(&probe)?;

        let table = MountTable::read();
        let writable: Vec<&str> = self.writable.iter().map(String::as_str).collect();
        let mount_points: Vec<PathBuf> = table.below(&self.path).map(Path::to_owned).collect();
        OutsidePlace::new(&self.data_path, probe, &writable, &mount_points)
            .map_err(io::Error::other)
    }

    /// Describes the path of the place; fails if it leads through a link, or to another disk.
    fn probe(&self, files: &OutsideFiles) -> io::Result<PathProbe> {
        // Touch the path, in case its disk is mounted on demand. The probe cannot trigger that when
        // it runs in the proxy's container, because an automounter serves only its own namespace.
        let _ = fs::metadata(self.path.join("."));
        let probe = files.probe(&self.path, COUNT_NO_FILES)?;

        self.check_path(&probe)?;
        self.disk
            .check(&DiskIdentity::of(&probe, &MountTable::read()), &self.path)?;
        Ok(probe)
    }

    /// Fails if a link now redirects the path of the place.
    fn check_path(&self, probe: &PathProbe) -> io::Result<()> {
        if probe.path == self.path {
            return Ok(());
        }

        Err(io::Error::other(format!(
            "the mount of {} now points to {}, and Covey doesn't follow new links. Put the files \
             back, or write the new path into the compose file and apply it",
            self.path.display(),
            probe.path.display()
        )))
    }

    /// Fails if the place is missing, or has turned into another kind of file.
    fn check_kind(&self, probe: &PathProbe) -> io::Result<()> {
        if probe.kind == self.kind {
            return Ok(());
        }

        let kind = if self.kind == PathKind::File { "file" } else { "folder" };
        let place = match &self.volume {
            Some(name) => format!("the volume {name}"),
            None => format!("the {kind} {}", self.path.display()),
        };
        let remedy = if probe.kind != PathKind::Missing {
            "Move away what is at its path now"
        } else if self.may_recreate() {
            "Put it back, or restore a snapshot. If the stack is on another computer, create it empty"
        } else {
            "Put it back, or download it from a snapshot"
        };

        Err(io::Error::other(format!("{place} is missing. {remedy}")))
    }
}

impl DataFolders {
    /// Returns the grants of the places that are parts of an agent's data folder.
    pub(crate) fn grants(&self, name: &Name) -> io::Result<Vec<PlaceGrant>> {
        Ok(self.place_record(name)?.active.into_values().collect())
    }

    /// Returns `true` if the data folder of an agent has places, or if that is unknown.
    pub(crate) fn has_grants(&self, name: &Name) -> bool {
        match self.grants(name) {
            Ok(grants) => !grants.is_empty(),
            Err(_) => true,
        }
    }

    /// Returns the paths within the data folder of all active and dormant places.
    pub(crate) fn granted_paths(&self, name: &Name) -> io::Result<Vec<String>> {
        let record = self.place_record(name)?;
        Ok(record.active.into_keys().chain(record.dormant.into_keys()).collect())
    }

    /// Returns `true` if `path` lies in a place for which an agent has a grant of any kind.
    pub(super) fn has_place_around(&self, name: &Name, path: &Path) -> bool {
        let PlaceRecord { offered, active, dormant, .. } =
            self.place_record(name).unwrap_or_default();
        let mut grants = offered.values().chain(active.values()).chain(dormant.values());
        grants.any(|grant| path.starts_with(&grant.path))
    }

    /// Returns the places of a data folder; fails if one of them, or its disk, is missing.
    pub(crate) fn places(&self, name: &Name) -> io::Result<Vec<OutsidePlace>> {
        self.locate(&self.place_record(name)?.active)
    }

    /// Runs an operation on files outside of the node's folder, first with the node's own rights.
    /// Only if permission is denied does it run again, with the access of `outside_files`.
    pub(crate) fn with_proxy_fallback<T>(
        &self,
        operation: impl Fn(&OutsideFiles) -> io::Result<T>,
    ) -> io::Result<T> {
        let no_proxy = None;
        match operation(&OutsideFiles::new(no_proxy)?) {
            Err(error) if error.kind() == ErrorKind::PermissionDenied => {
                operation(&self.outside_files()?)
            }
            result => result,
        }
    }

    /// Returns access to the files outside of the node's folder. If the node needs it, this goes
    /// through the *proxy*, a helper container that may access the files of other users.
    pub(crate) fn outside_files(&self) -> io::Result<OutsideFiles> {
        OutsideFiles::new(self.running_proxy()?.as_ref())
    }

    /// Checks that no container and no process writes to the writable places of a data folder.
    pub(super) fn check_places_unused(&self, name: &Name) -> io::Result<()> {
        let places = self.places(name)?;
        self.check_no_container(&places)?;

        for place in places.iter().filter(|place| place.is_writable()) {
            self.outside_files()?.check_unused(place)?;
        }
        Ok(())
    }

    /// Returns the mount points of other file systems within the places. Snapshots skip these.
    pub(super) fn inner_mounts(&self, name: &Name) -> Vec<PathBuf> {
        let grants = self.grants(name).unwrap_or_default();

        let mut points = Vec::new();
        for grant in &grants {
            points.extend(MountTable::read().below(&grant.path).map(Path::to_owned));
        }

        // A mount point that is a place itself is part of the snapshots.
        points.retain(|point| !grants.iter().any(|grant| grant.path == *point));
        points
    }

    /// Fails if a running container can write to one of the writable `places`.
    fn check_no_container(&self, places: &[OutsidePlace]) -> io::Result<()> {
        let paths: Vec<PathBuf> = places
            .iter()
            .filter(|place| place.is_writable())
            .map(|place| place.path().to_owned())
            .collect();

        if paths.is_empty() {
            Ok(())
        } else {
            (self.container_check)(&paths)
        }
    }

    /// Checks and returns the places of `grants`.
    fn locate(&self, grants: &Grants) -> io::Result<Vec<OutsidePlace>> {
        // A folder without places must not start the proxy.
        if grants.is_empty() {
            return Ok(Vec::new());
        }

        let files = self.outside_files()?;
        grants.values().map(|grant| grant.locate(&files)).collect()
    }

    /// Reads the record of an agent, which is empty if the agent has never had a grant.
    fn place_record(&self, name: &Name) -> io::Result<PlaceRecord> {
        let path = self.agent_path(name).join(RECORD);
        let text = match fs::read(&path) {
            Ok(text) => text,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(PlaceRecord::default()),
            Err(error) => return Err(error),
        };

        serde_json::from_slice(&text)
            .map_err(|error| io::Error::other(format!("{} is damaged: {error}", path.display())))
    }

    /// Changes the record durably.
    fn update_places(&self, name: &Name, change: impl FnOnce(&mut PlaceRecord)) -> io::Result<()> {
        self.load_if_missing(name)?;
        let agent_entry = self.agent_entry(name);
        let _writing = agent_entry.writing.lock();

        let former = self.place_record(name)?;
        let mut record = former.clone();
        change(&mut record);
        if record == former {
            return Ok(());
        }

        let path = self.agent_path(name);
        // The first record may come before the agent has a directory.
        if former == PlaceRecord::default() {
            folder::create_private(&path)?;
            self.sync_root()?;
        }

        crash_point();
        volume::replace(&path.join(RECORD), &serde_json::to_vec(&record)?)?;
        crash_point();
        Ok(())
    }
}

/// Creates the parent folders of the places in `data_folder`. A scan inserts each place at its path
/// in the snapshot, and needs the parent to exist for that.
fn create_parents(data_folder: &Path, grants: &Grants) -> io::Result<()> {
    for parent in grants.keys().filter_map(|key| Path::new(key).parent()) {
        let parent = data_folder.join(parent);
        if parent.is_symlink() {
            return Err(io::Error::other(format!("{} has to be a folder", parent.display())));
        }
        fs::create_dir_all(parent)?;
    }
    Ok(())
}

/// Marks a point at which tests simulate a power failure. Does nothing outside of tests.
pub(super) fn crash_point() {
    #[cfg(all(test, target_os = "linux"))]
    tests::cut_power_if_due();
}
