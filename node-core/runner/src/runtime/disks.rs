//! Watches the disks that the node and its agents use, and reports those that have failed.
//!
//! A write every few seconds would wear a flash card out, and keep a hard disk awake. So the monitor
//! only looks at what the kernel knows, and runs the write-and-read test when there is a reason:
//! the kernel has given the file system up, snapshots fail, or the disk is being read anyway.
//!
//! A test that does not end is no failure. The kernel turns a dead disk into errors after a while.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use covey_os::{
    disk_test,
    mount_table::{MountEntry, MountTable},
};
use covey_types::{Name, Wall, disk_fault::DiskFault};
use parking_lot::Mutex;
use rustix::fs::{Access, access};

use super::folders::DataFolders;

/// Number of failed tests in a row that make a fault, and of passed ones that end it.
const REPEATS: u32 = 3;
/// Least time between two tests that count.
const REPEAT_INTERVAL: Duration = Duration::from_secs(2);
/// Least time between the tests of a disk that has passed its last one.
const TEST_INTERVAL: Duration = Duration::from_secs(25);

/// Health of the disks in use.
#[derive(Debug, Default)]
pub(crate) struct DiskMonitor {
    /// Locked during a check, which blocks for as long as a disk stalls.
    state: Mutex<MonitorState>,
    /// Disks whose last test has failed, each with `true` once that has happened repeatedly.
    findings: Mutex<Vec<(DiskFault, bool)>>,
}

#[derive(Debug, Default)]
struct MonitorState {
    /// Disks by their mount points.
    disks: BTreeMap<PathBuf, WatchedDisk>,
    /// Mount point of each folder in use, which is remembered when the disk vanishes.
    mount_points: BTreeMap<PathBuf, PathBuf>,
    /// The node's folder, held open to notice its deletion.
    node_folder: Option<File>,
}

#[derive(Debug)]
struct WatchedDisk {
    /// State of the mount when it was first seen.
    mount: MountEntry,
    /// Number of reads after the last test, and the time of that test.
    read_count: Option<u64>,
    tested_at: Option<Instant>,
    /// Reason and time of the first failure, until the disk works again.
    failure: Option<(String, Wall)>,
    /// Rises with each failed test up to [`REPEATS`], and falls with each passed one.
    score: u32,
    has_failed: bool,
}

/// Folders on one disk.
#[derive(Debug, Default)]
struct DiskUse {
    folders: Vec<PathBuf>,
    agents: BTreeSet<Name>,
    has_node_folder: bool,
    has_snapshots: bool,
    /// `true` if the node or a running agent needs the disk. A person may unplug any other.
    is_needed: bool,
    has_failing_snapshots: bool,
}

impl DiskMonitor {
    /// Interval of [`Self::check`].
    pub(crate) const INTERVAL: Duration = Duration::from_secs(4);

    /// Returns the disks that have failed. Does not block.
    pub(crate) fn faults(&self) -> Vec<DiskFault> {
        let findings = self.findings.lock();
        findings
            .iter()
            .filter(|(_, is_sure)| *is_sure)
            .map(|(fault, _)| fault.clone())
            .collect()
    }

    /// Returns `true` if a disk that an agent needs has failed its last test.
    pub(crate) fn suspects_disk_of(&self, name: &Name) -> bool {
        self.findings.lock().iter().any(|(fault, _)| fault.affects(name))
    }

    /// Looks at each disk in use, and tests those that give a reason. Blocks.
    pub(crate) fn check(&self, folders: &DataFolders) {
        let mut state = self.state.lock();
        let table = MountTable::read();
        let uses = state.uses(folders, &table);
        state.disks.retain(|point, _| uses.contains_key(point));

        let node_folder = folders.node_folder();
        let is_deleted = state.is_deleted(node_folder);
        let mut findings = Vec::new();
        for (point, usage) in uses {
            let Some(disk) = state.disks.get_mut(&point) else {
                continue;
            };
            if usage.has_node_folder && is_deleted {
                let reason = format!("Covey's folder {} was deleted", node_folder.display());
                disk.count(Err(reason), folders.now());
            } else if usage.is_needed || disk.failure.is_some() {
                disk.examine(&usage, &table, folders.now());
            }

            if let Some((reason, since)) = disk.failure.clone() {
                let DiskUse { agents, has_node_folder, has_snapshots, .. } = usage;
                let name = format!("{} ({})", point.display(), disk.mount.source);
                let fault =
                    DiskFault { disk: name, reason, since, has_node_folder, has_snapshots, agents };
                findings.push((fault, disk.has_failed));
            }
        }
        *self.findings.lock() = findings;
    }
}

impl MonitorState {
    /// Groups the folders in use by their disks, and begins to watch new disks.
    fn uses(&mut self, folders: &DataFolders, table: &MountTable) -> BTreeMap<PathBuf, DiskUse> {
        let mut uses = BTreeMap::new();

        if let Some(usage) = self.add(folders.node_folder(), table, &mut uses) {
            (usage.has_node_folder, usage.has_snapshots, usage.is_needed) = (true, true, true);
        }
        if let Some(usage) = self.add(&folders.content().folder(), table, &mut uses) {
            usage.has_snapshots = true;
        }

        for (name, catalog) in folders.catalogs() {
            let Some(folder) = &catalog.folder else { continue };
            for path in folders.written_paths(&name) {
                if let Some(usage) = self.add(&path, table, &mut uses) {
                    usage.agents.insert(name.clone());
                    usage.is_needed |= folder.is_open();
                    usage.has_failing_snapshots |= folder.is_open() && folder.is_behind;
                }
            }
        }

        self.mount_points
            .retain(|folder, point| uses.get(point).is_some_and(|it| it.folders.contains(folder)));
        uses
    }

    /// Adds `folder` to the use of its disk, and returns that.
    fn add<'a>(
        &mut self,
        folder: &Path,
        table: &MountTable,
        uses: &'a mut BTreeMap<PathBuf, DiskUse>,
    ) -> Option<&'a mut DiskUse> {
        // A folder whose disk has vanished seems to be on the disk above. It really is there only if
        // a person has put it there, and snapshots work again.
        let former = self.mount_points.get(folder).filter(|point| !table.has(point));
        let point = if let Some(point) = former {
            point.clone()
        } else {
            let real_path = folder.canonicalize().unwrap_or_else(|_| folder.to_owned());
            let mount = table.containing(&real_path)?;
            let disk = self
                .disks
                .entry(mount.point.clone())
                .or_insert_with(|| WatchedDisk::new(mount));
            if disk.mount.device != mount.device {
                *disk = WatchedDisk::new(mount);
            }
            mount.point.clone()
        };

        self.mount_points.insert(folder.to_owned(), point.clone());
        let usage = uses.entry(point).or_default();
        usage.folders.push(folder.to_owned());
        Some(usage)
    }

    fn is_deleted(&mut self, node_folder: &Path) -> bool {
        if self.node_folder.is_none() {
            self.node_folder = File::open(node_folder).ok();
        }
        let metadata = self.node_folder.as_ref().and_then(|folder| folder.metadata().ok());
        metadata.is_some_and(|metadata| metadata.nlink() == 0)
    }
}

impl DiskUse {
    /// Chooses a folder on the disk at `point` that the node may write to, or else at least read.
    ///
    /// The folder of a database usually belongs to another user. A test there would be refused
    /// before it reaches the disk, so the folders above it are candidates too.
    fn folder_to_test(&self, point: &Path) -> PathBuf {
        let real_paths: Vec<_> = self
            .folders
            .iter()
            .filter_map(|folder| folder.canonicalize().ok())
            .collect();
        let candidates: Vec<_> = real_paths
            .iter()
            .flat_map(|path| path.ancestors())
            .filter(|path| path.starts_with(point) && path.is_dir())
            .collect();

        let first_with =
            |rights| candidates.iter().copied().find(|path| access(*path, rights).is_ok());
        first_with(Access::WRITE_OK | Access::EXEC_OK)
            .or_else(|| first_with(Access::READ_OK))
            .unwrap_or(point)
            .to_owned()
    }
}

impl WatchedDisk {
    fn new(mount: &MountEntry) -> Self {
        Self {
            mount: mount.clone(),
            read_count: disk_test::read_count(&mount.device),
            tested_at: None,
            failure: None,
            score: 0,
            has_failed: false,
        }
    }

    /// Tests the disk if there is a reason, and counts the result.
    fn examine(&mut self, usage: &DiskUse, table: &MountTable, now: Wall) {
        let point = self.mount.point.clone();
        let Some(mount) = table.containing(&point).filter(|mount| mount.point == point) else {
            let is_missed = usage.has_failing_snapshots
                || usage.has_node_folder
                || usage.folders.iter().any(|folder| !folder.exists());
            return self.count(
                if is_missed {
                    Err("it is gone".to_owned())
                } else {
                    Ok(())
                },
                now,
            );
        };

        // A mount that has always been read-only is meant to be so, unless it holds the snapshots.
        // After errors the kernel protects only the file system, which outlasts a restart of the node.
        self.mount.is_read_only &= mount.is_read_only;
        self.mount.is_device_read_only &=
            mount.is_device_read_only && mount.is_read_only && !usage.has_snapshots;
        if (mount.is_read_only && !self.mount.is_read_only)
            || (mount.is_device_read_only && !self.mount.is_device_read_only)
        {
            return self.count(Err("it has turned read-only".to_owned()), now);
        }

        let read_count = disk_test::read_count(&mount.device);
        let is_due = self.tested_at.is_none_or(|time| time.elapsed() >= TEST_INTERVAL);
        let has_reason = self.failure.is_some()
            || disk_test::is_shut_down(&point)
            || (read_count.is_none() && self.read_count.is_some())
            || (is_due && (usage.has_failing_snapshots || read_count != self.read_count));
        if !has_reason {
            return;
        }

        let folder = &usage.folder_to_test(&point);
        let result = if mount.is_read_only {
            disk_test::sync(folder)
        } else {
            disk_test::write_and_read(folder)
        };
        self.read_count = disk_test::read_count(&mount.device);
        if let Err(error) = &result
            && self.failure.is_none()
        {
            tracing::warn!(folder = %folder.display(), %error, "disk test failed");
        }
        self.count(result.map_err(|_| "it answers with errors".to_owned()), now);
    }

    /// Counts the result of a test.
    fn count(&mut self, result: Result<(), String>, now: Wall) {
        let is_repetition = self.tested_at.is_some_and(|time| time.elapsed() < REPEAT_INTERVAL);
        if is_repetition && self.failure.is_some() {
            return;
        }
        self.tested_at = Some(Instant::now());

        let disk = self.mount.point.display();
        match result {
            Ok(()) if self.has_failed => self.score -= 1,
            Ok(()) => self.score = 0,
            Err(reason) => {
                self.score = REPEATS.min(self.score + 1);
                if self.score == REPEATS && !self.has_failed {
                    tracing::warn!(%disk, %reason, "disk has failed");
                    self.has_failed = true;
                }
                self.failure.get_or_insert((reason, now));
            }
        }

        if self.score == 0 {
            if self.has_failed {
                tracing::info!(%disk, "disk works again");
            }
            (self.failure, self.has_failed) = (None, false);
        }
    }
}
