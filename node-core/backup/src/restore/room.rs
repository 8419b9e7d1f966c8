//! Warns in a plan about agents that may not fit on this computer.
//!
//! The sizes are upper limits, because equal files are stored once, and an earlier attempt may have
//! written a part. So the plan refuses nothing; each step checks its room again before it writes.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    path::{Path, PathBuf},
};

use covey_blobs::ContentStore;
use covey_node::NodeHandle;
use covey_os::{mount_table::MountTable, volume};

use super::{
    destinations::{Destination, is_volume},
    plan::PreparedRestore,
    refused,
    view::PlannedRestore,
};
use crate::{BackupError, blocking};

/// Usual place of volumes. The engine tells the real one only for a volume that exists.
const ENGINE_FOLDER: &str = "/var/lib/docker";

/// Space that the agents of a plan take, one after the other, in bytes.
struct RoomBudget {
    table: MountTable,
    data_dir: PathBuf,
    snapshot_room: u64,
    snapshot_size: u64,
    /// Size by mount point.
    disk_sizes: BTreeMap<PathBuf, u64>,
    /// Paths that are counted already, because stacks may share them.
    counted: BTreeSet<String>,
}

/// Adds a note to each agent for which the earlier ones leave too little room.
pub(super) async fn warn(node: &NodeHandle, plan: &mut PreparedRestore) -> Result<(), BackupError> {
    let snapshot_room = node.content().run(ContentStore::room).await.map_err(refused)?;
    let data_dir = node.host().snapshot_disk().folder;
    let destinations = plan.destinations.all.clone();
    let mut rows = mem::take(&mut plan.view.agents);

    plan.view.agents = blocking(move || {
        let mut budget = RoomBudget::new(data_dir, snapshot_room);
        for row in rows.iter_mut().filter(|row| row.size > 0) {
            budget.add_agent(row, &destinations);
        }
        Ok::<_, BackupError>(rows)
    })
    .await?;
    Ok(())
}

impl RoomBudget {
    fn new(data_dir: PathBuf, snapshot_room: u64) -> Self {
        Self {
            table: MountTable::read(),
            data_dir,
            snapshot_room,
            snapshot_size: 0,
            disk_sizes: BTreeMap::new(),
            counted: BTreeSet::new(),
        }
    }

    fn add_agent(&mut self, row: &mut PlannedRestore, all: &[Destination]) {
        let mut places = Vec::new();
        let mut stored = row.size;
        let mut in_binds = 0;
        for mount in all.iter().filter(|it| it.agent == row.name) {
            if mount.is_data() {
                in_binds += mount.size;
            } else if !mount.is_present {
                stored = stored.saturating_sub(mount.size);
            }

            if !mount.is_present && self.counted.insert(mount.to.clone()) {
                let path = if is_volume(&mount.to) {
                    ENGINE_FOLDER
                } else {
                    mount.to.as_str()
                };
                places.push((PathBuf::from(path), mount.room));
            }
        }

        // Covey's folder has the snapshot, and the working files that are in no bind mount.
        places.push((self.data_dir.clone(), stored + stored.saturating_sub(in_binds)));
        row.notes.extend(self.add_snapshot(stored));
        row.notes.extend(self.add_files(&places));
    }

    fn add_snapshot(&mut self, size: u64) -> Option<String> {
        self.snapshot_size += size;
        if size == 0 || self.snapshot_size <= self.snapshot_room {
            return None;
        }

        Some(format!(
            "It may not fit: with it, snapshots need up to {} MiB, and {} MiB are left for them. \
             First raise \"Space for snapshots\" in Settings (`content.quota`), or make room on \
             the disk of {}.",
            self.snapshot_size.div_ceil(1 << 20),
            self.snapshot_room >> 20,
            self.data_dir.display()
        ))
    }

    fn add_files(&mut self, places: &[(PathBuf, u64)]) -> Vec<String> {
        let mut warnings = BTreeMap::new();
        for (path, size) in places.iter().filter(|(_, size)| *size > 0) {
            let Some(disk) = self.disk_of(path) else { continue };
            let needed = self.disk_sizes.entry(disk.clone()).or_default();
            *needed += size;

            if let Some((free, _)) = volume::usable_room(&disk)
                && free < *needed
            {
                let warning = format!(
                    "It may not fit: with it, the restore needs up to {} MiB on the disk at {}, \
                     and {} MiB are free. First make room, or restore mounted folders to another \
                     disk (`--into`).",
                    needed.div_ceil(1 << 20),
                    disk.display(),
                    free >> 20
                );
                warnings.insert(disk, warning);
            }
        }
        warnings.into_values().collect()
    }

    /// Returns the mount point of a path that may not exist yet, or lead through a link.
    fn disk_of(&self, path: &Path) -> Option<PathBuf> {
        let real = path.ancestors().find_map(|it| it.canonicalize().ok())?;
        Some(self.table.containing(&real)?.point.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshots_that_fit_only_one_by_one_get_a_warning() {
        let mut budget = RoomBudget::new(PathBuf::new(), 3 << 20);

        assert_eq!(budget.add_snapshot(2 << 20), None);
        assert!(
            budget
                .add_snapshot(2 << 20)
                .unwrap()
                .contains("up to 4 MiB, and 3 MiB")
        );
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn small_disk_gets_one_warning() {
        let folder = tempfile::tempdir().unwrap();
        let places = ["photos", "films"].map(|name| (folder.path().join(name), 1_u64 << 60));

        assert_eq!(RoomBudget::new(PathBuf::new(), 0).add_files(&places).len(), 1);
    }
}
