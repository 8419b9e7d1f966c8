//! Move of the content store to the chosen disk, and removal of what it leaves behind.
//!
//! Each step follows from the record alone, so the next call completes an interrupted one.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
};

use covey_blobs::StoreLocation;
use covey_os::volume;
use covey_types::Name;

use super::{AGENTS, CACHES, DiskRecord, is_mounted};
use crate::runtime::folders::{DataFolders, STAGED, crash_point, directory_name};

impl DataFolders {
    /// Does all work that the latest choice needs. An error of `proceed` interrupts it.
    pub(crate) fn tend_disks(&self, proceed: &dyn Fn() -> io::Result<()>) -> io::Result<()> {
        self.observe_disks();
        let _moving = self.disks.moving.lock();
        // Without its present store, the node deletes no other copy.
        if self.content.check_disk().is_err() {
            return Ok(());
        }

        let DiskRecord { store, chosen, .. } = self.disks.record();
        if chosen != store {
            let result = self.move_store(chosen.as_deref(), proceed);
            if self.disks.record().chosen == chosen {
                self.disks.observation.lock().failure = result.err().map(|it| it.to_string());
            }
            self.observe_disks();
        }

        self.tidy_disks(proceed)
    }

    /// Notes the missing disks, and the free space.
    pub(crate) fn observe_disks(&self) {
        let DiskRecord { store, agents, .. } = self.disks.record();
        let room = store.as_deref().and_then(volume::usable_room);
        let used: BTreeSet<PathBuf> = store.into_iter().chain(agents.into_values()).collect();
        let missing = used.into_iter().filter(|disk| !is_mounted(disk)).collect();

        let mut observation = self.disks.observation.lock();
        observation.missing = missing;
        observation.free_bytes = room.map(|(free, _)| free);
    }

    fn move_store(
        &self,
        target: Option<&Path>,
        proceed: &dyn Fn() -> io::Result<()>,
    ) -> io::Result<()> {
        let check_choice = |record: &DiskRecord| {
            if record.chosen.as_deref() == target {
                Ok(())
            } else {
                Err(io::Error::other("another disk was chosen"))
            }
        };
        let report = |copied_bytes: u64, total_bytes: u64| -> io::Result<()> {
            crash_point();
            let mut observation = self.disks.observation.lock();
            observation.percent = copied_bytes.saturating_mul(100) / total_bytes.max(1);
            if copied_bytes > 0 {
                observation.failure = None;
            }
            drop(observation);

            proceed()?;
            check_choice(&self.disks.record())
        };
        let commit = || {
            self.disks.update(|record| {
                check_choice(record)?;
                record.store = target.map(Path::to_owned);
                Ok(())
            })
        };

        let location = self.disks.location(target);
        self.content
            .move_to(&location, report, commit)
            .map_err(io::Error::other)?;
        tracing::info!("moved the snapshots to another disk");
        Ok(())
    }

    /// Deletes the former stores, lets the staged files follow, and removes unused disks.
    fn tidy_disks(&self, proceed: &dyn Fn() -> io::Result<()>) -> io::Result<()> {
        self.content.check_disk()?;
        let DiskRecord { store, chosen, mut known, .. } = self.disks.record();
        known.retain(|disk| is_mounted(disk));
        let step = || {
            crash_point();
            proceed()
        };

        // A former disk may be read-only, which must not keep the agents on it.
        let mut clearing = Ok(());
        for disk in known.iter().map(|disk| Some(disk.as_path())).chain([None]) {
            if disk != store.as_deref() && disk != chosen.as_deref() {
                clearing = clearing.and(self.disks.location(disk).clear(step));
            }
        }

        for name in self.agent_names() {
            proceed()?;
            if let Err(error) = self.follow_store(&name, store.as_deref()) {
                tracing::debug!(agent = %name, %error, "staged files do not follow the store");
            }
        }

        for disk in &known {
            self.remove_disk_if_unused(disk)?;
        }
        clearing
    }

    /// Moves an agent without a data folder to `disk`, and stages its files again there.
    fn follow_store(&self, name: &Name, disk: Option<&Path>) -> io::Result<()> {
        let former = self.disks.of_agent(name);
        if former.as_deref() == disk
            || self.missing.lock().contains(name)
            || !self.is_vacant(name)?
        {
            return Ok(());
        }

        let agent_entry = self.agent_entry(name);
        let _staging = agent_entry.staging.lock();
        let was_staged = self.files_parent(name).join(STAGED).is_dir();
        if !was_staged && former.is_none() {
            return Ok(());
        }
        self.settle(name, disk)?;

        let catalog = self.catalog(name);
        let files = catalog.tips().last().map(|tip| tip.files);
        match files {
            Some(files) if was_staged => self.stage_with_room(name, files.content, files.size),
            _ => Ok(()),
        }
    }

    /// Forgets a disk that nothing uses, and deletes its folder if that is empty.
    fn remove_disk_if_unused(&self, disk: &Path) -> io::Result<()> {
        // A store that has yet to be deleted keeps its disk in the record.
        let store = StoreLocation::below(disk);
        if self.disks.record().uses(disk)
            || fs::read_dir(store.folder()).is_ok_and(|mut entries| entries.next().is_some())
        {
            return Ok(());
        }

        // So do the caches that `settle` could not delete.
        let root = disk.join(AGENTS);
        for name in self.agent_names() {
            for cache in CACHES {
                self.remove(&root.join(directory_name(&name)).join(cache))?;
            }
        }

        self.disks.update(|record| {
            if record.uses(disk) {
                return Err(io::Error::other("the disk is in use again"));
            }
            record.known.remove(disk);
            Ok(())
        })?;

        if let Some(proxy) = &self.proxy {
            proxy.stop(&root);
        }
        for entry in fs::read_dir(&root)? {
            // The only file is the socket of the proxy.
            let path = entry?.path();
            if path.is_dir() {
                fs::remove_dir(path)?;
            } else {
                fs::remove_file(path)?;
            }
        }

        fs::remove_dir(root)?;
        fs::remove_dir(store.folder())?;
        fs::remove_file(disk.join(StoreLocation::MARKER))?;
        fs::remove_dir(disk)
    }
}
