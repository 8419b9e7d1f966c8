//! Disks that a person has chosen for the snapshots of this computer.
//!
//! In the chosen folder, the node creates a folder with a random name, here called a *disk*. It has
//! a marker, the content store, and the files of those agents whose data has arrived from a
//! snapshot. Catalogs, journals and grants always stay in the node's own folder, for which `None`
//! stands in place of a disk.
//!
//! The store moves as a whole. The files of an agent are never copied: an agent changes its disk
//! only while it has neither a data folder nor a stash.

mod choice;
mod upkeep;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

use covey_blobs::{ContentStore, StoreLocation};
use covey_os::{folder, volume};
use covey_types::Name;
use parking_lot::{Mutex, RwLock};
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use super::{DISCARDED, DataFolders, FILES, SENT, STAGED, crash_point, directory_name};

/// Name of the `DiskRecord`, beside the root of the data folders.
pub(super) const RECORD: &str = "disks.json";
/// Name of the folder on a disk that has a directory for each of its agents.
const AGENTS: &str = "data";
/// Folders of an agent that are deleted when it changes its disk.
const CACHES: [&str; 3] = [STAGED, DISCARDED, SENT];

/// Place of the snapshots of this computer, as last observed.
#[derive(Clone, Debug)]
pub struct SnapshotDisk {
    /// Folder that has the snapshots.
    pub folder: PathBuf,
    /// `true` if that is the node's own folder.
    pub is_default: bool,
    /// Free space of a chosen disk in bytes; `None` for the node's own folder, or a missing disk.
    pub free_bytes: Option<u64>,
    /// Folders with snapshots or files of agents whose disks are not mounted.
    pub missing: Vec<PathBuf>,
    /// Folder to which the snapshots are moving.
    pub target: Option<PathBuf>,
    /// Copied share of that move, in percent.
    pub percent: u64,
    /// Cause of the failure of the last attempt at that move.
    pub failure: Option<String>,
    /// Agents whose files are still on a disk that was chosen earlier, each with its folder.
    pub stragglers: Vec<(Name, PathBuf)>,
}

/// Durable record of the disks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct DiskRecord {
    /// Disk of the content store.
    store: Option<PathBuf>,
    /// Disk that a person has chosen. A move is due while it differs from `store`.
    chosen: Option<PathBuf>,
    /// Disks of the agents whose files are not in the node's own folder.
    agents: BTreeMap<Name, PathBuf>,
    /// All of these disks, and those that have yet to be emptied.
    known: BTreeSet<PathBuf>,
}

/// Findings of the upkeep, for readers that must not wait for a disk.
#[derive(Clone, Debug, Default)]
struct Observation {
    free_bytes: Option<u64>,
    missing: Vec<PathBuf>,
    percent: u64,
    failure: Option<String>,
}

/// Disks of this node. The locks are taken in the order of the fields.
#[derive(Debug)]
pub(crate) struct Disks {
    /// Held while a store is moved, emptied or given up.
    moving: Mutex<()>,
    /// Held while the record is written.
    writing: Mutex<()>,
    record: RwLock<DiskRecord>,
    observation: Mutex<Observation>,
    /// Path of the record.
    file: PathBuf,
    own_store: StoreLocation,
    /// Notified after each choice.
    pub(crate) choices: Notify,
}

impl Disks {
    /// Reads the record beside `root`, and leads `content`, which is still unused, to its disk.
    pub(super) fn load(root: &Path, content: &ContentStore) -> Self {
        let file = root.with_file_name(RECORD);
        let text = fs::read(&file);
        let record = match text.and_then(|text| Ok(serde_json::from_slice::<DiskRecord>(&text)?)) {
            Ok(record) => record,
            Err(error) if error.kind() == ErrorKind::NotFound => DiskRecord::default(),
            Err(error) => {
                tracing::error!(%error, "record of the disks for snapshots is damaged");
                DiskRecord::unknown(root, &file)
            }
        };

        let disks = Self {
            moving: Mutex::default(),
            writing: Mutex::default(),
            record: RwLock::new(record),
            observation: Mutex::default(),
            file,
            own_store: StoreLocation::new(content.folder()),
            choices: Notify::new(),
        };
        content.set_location(disks.location(disks.store().as_deref()));
        disks
    }

    /// Returns the place of the snapshots. Does not block.
    pub(crate) fn status(&self) -> SnapshotDisk {
        let DiskRecord { store, chosen, agents, .. } = self.record();
        let Observation { free_bytes, missing, percent, failure } = self.observation.lock().clone();
        let own_folder = self.file.parent().unwrap_or(&self.file);
        let folder_of = |disk: Option<&Path>| disk.unwrap_or(own_folder).to_owned();
        let is_moving = chosen != store;

        SnapshotDisk {
            folder: folder_of(store.as_deref()),
            is_default: store.is_none(),
            free_bytes,
            missing,
            target: is_moving.then(|| folder_of(chosen.as_deref())),
            percent,
            failure: failure.filter(|_| is_moving),
            stragglers: agents
                .into_iter()
                .filter(|(_, disk)| store.as_ref() != Some(disk))
                .collect(),
        }
    }

    /// Returns the folders of this node on chosen disks. Does not block.
    pub(crate) fn folders(&self) -> Vec<PathBuf> {
        self.record.read().known.iter().cloned().collect()
    }

    /// Returns the disk of the content store.
    pub(super) fn store(&self) -> Option<PathBuf> {
        self.record.read().store.clone()
    }

    fn of_agent(&self, name: &Name) -> Option<PathBuf> {
        self.record.read().agents.get(name).cloned()
    }

    fn record(&self) -> DiskRecord {
        self.record.read().clone()
    }

    fn location(&self, disk: Option<&Path>) -> StoreLocation {
        disk.map_or_else(|| self.own_store.clone(), StoreLocation::below)
    }

    /// Changes the record durably, unless `change` fails.
    fn update(&self, change: impl FnOnce(&mut DiskRecord) -> io::Result<()>) -> io::Result<()> {
        let _writing = self.writing.lock();
        let former = self.record();
        let mut record = former.clone();
        change(&mut record)?;
        if record == former {
            return Ok(());
        }

        crash_point();
        if let Err(error) = volume::replace(&self.file, &serde_json::to_vec(&record)?) {
            // The file may have changed all the same, and the next start would follow it.
            let _ = volume::replace(&self.file, &serde_json::to_vec(&former)?);
            return Err(error);
        }
        crash_point();

        *self.record.write() = record;
        Ok(())
    }
}

impl DiskRecord {
    /// Stands in for the unreadable record `file`: all that is not in the node's own folder counts
    /// as being on a missing disk.
    fn unknown(root: &Path, file: &Path) -> Self {
        let disk = file.with_file_name(format!("the disk in the damaged file {RECORD}"));

        let mut agents = BTreeMap::new();
        for entry in fs::read_dir(root).into_iter().flatten().flatten() {
            if let Ok(name) = Name::new(&entry.file_name().to_string_lossy().replace('+', "/"))
                && entry.path().join(FILES).symlink_metadata().is_err()
            {
                agents.insert(name, disk.clone());
            }
        }

        Self { store: Some(disk.clone()), chosen: Some(disk.clone()), agents, known: [disk].into() }
    }

    fn uses(&self, disk: &Path) -> bool {
        let mut used = self.store.iter().chain(&self.chosen).chain(self.agents.values());
        used.any(|other| other == disk)
    }
}

impl DataFolders {
    /// Returns the directory that has the data folder, the staged files and the stashes of an agent.
    pub(super) fn files_parent(&self, name: &Name) -> PathBuf {
        self.files_root(name).join(directory_name(name))
    }

    /// Returns the parent of [`Self::files_parent`].
    pub(super) fn files_root(&self, name: &Name) -> PathBuf {
        self.disks
            .of_agent(name)
            .map_or_else(|| self.root.clone(), |disk| disk.join(AGENTS))
    }

    /// Returns the folder of agents' directories that contains `path`.
    pub(super) fn root_above(&self, path: &Path) -> PathBuf {
        let disk = self.disks.folders().into_iter().find(|disk| path.starts_with(disk));
        disk.map_or_else(|| self.root.clone(), |disk| disk.join(AGENTS))
    }

    /// Checks that the disk with the files of an agent is mounted.
    pub(super) fn check_disk(&self, name: &Name) -> io::Result<()> {
        self.disks.location(self.disks.of_agent(name).as_deref()).check()
    }

    /// Lets the next files of an agent go to `disk`, unless it has files that are more than a cache.
    /// The caller holds the staging lock, without which no data folder appears.
    pub(super) fn settle(&self, name: &Name, disk: Option<&Path>) -> io::Result<()> {
        self.check_disk(name)?;
        let former = self.disks.of_agent(name);
        if former.as_deref() == disk || !self.is_vacant(name)? {
            return Ok(());
        }

        if let Some(disk) = disk {
            StoreLocation::below(disk).check()?;
            let root = disk.join(AGENTS);
            folder::create_private(&root.join(directory_name(name)))?;
            folder::sync(&root)?;
        }

        let former_parent = self.files_parent(name);
        let root = disk.map_or_else(|| self.root.clone(), |disk| disk.join(AGENTS));
        for cache in CACHES {
            // A read-only disk must not hold the agent, so a return to it may find stale caches.
            self.remove(&root.join(directory_name(name)).join(cache))?;
            if let Err(error) = self.remove(&former_parent.join(cache)) {
                tracing::warn!(agent = %name, %error, "cannot delete a cache on the former disk");
            }
        }

        self.disks.update(|record| {
            match disk {
                Some(disk) if !record.known.contains(disk) => {
                    return Err(io::Error::other("the disk for snapshots has just changed"));
                }
                Some(disk) => record.agents.insert(name.clone(), disk.to_owned()),
                None => record.agents.remove(name),
            };
            Ok(())
        })
    }

    /// Returns `true` if an agent has neither a data folder nor a stash.
    fn is_vacant(&self, name: &Name) -> io::Result<bool> {
        Ok(self.catalog(name).folder.is_none()
            && !self.folder_exists(name)?
            && !self.has_stash(name)?)
    }

    /// Returns the agents that have a catalog or a disk.
    fn agent_names(&self) -> BTreeSet<Name> {
        let mut names: BTreeSet<Name> = self.disks.record().agents.into_keys().collect();
        names.extend(self.agents.lock().keys().cloned());
        names
    }
}

fn is_mounted(disk: &Path) -> bool {
    StoreLocation::below(disk).check().is_ok()
}
