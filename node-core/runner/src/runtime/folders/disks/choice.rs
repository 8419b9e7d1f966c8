//! A person's choice of the disk for snapshots: its checks, and the loss of a disk.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use covey_blobs::StoreLocation;
use covey_os::{entropy, folder, mount_table::MountTable, volume};
use covey_types::Name;

use super::{AGENTS, DiskRecord, Observation, is_mounted};
use crate::runtime::folders::{DataFolders, owner_of};

/// Local file systems of Linux that keep owners, modes and links, and survive a power loss.
const SUITABLE_KINDS: [&str; 7] = ["bcachefs", "btrfs", "ext3", "ext4", "f2fs", "xfs", "zfs"];

impl DataFolders {
    /// Chooses `folder` for the snapshots, or else the node's own folder. The upkeep moves them.
    /// With `is_lost`, gives up all that is on missing disks.
    ///
    /// # Errors
    ///
    /// The folder is unsuitable, or the disk of the store is missing. The text is for people.
    pub(crate) fn choose_disk(&self, folder: Option<&Path>, is_lost: bool) -> io::Result<()> {
        let folder = folder.map(real_folder).transpose()?;
        if let Some(folder) = &folder {
            self.recognize_disks(folder)?;
        }

        let absence = self.content.check_disk().err();
        if is_lost {
            self.check_none_runs_without_disk()?;
        } else if let Some(error) = &absence {
            return Err(io::Error::other(format!("{error}, or declare it lost")));
        }

        let target = self.prepare_target(folder.as_deref())?;
        let choose = |record: &mut DiskRecord| {
            record.known.extend(target.clone());
            record.chosen.clone_from(&target);
        };
        if absence.is_some() {
            let _moving = self.disks.moving.lock();
            // The target is erased, and may have become the store since the check above.
            if self.content.check_disk().is_ok() {
                return Err(io::Error::other("the disk for snapshots is no longer missing"));
            }
            self.content
                .start_empty(&self.disks.location(target.as_deref()), || {
                    self.disks.update(|record| {
                        if record.store.as_deref().is_none_or(is_mounted) {
                            return Err(io::Error::other("the missing disk has just appeared"));
                        }
                        choose(record);
                        record.store.clone_from(&target);
                        Ok(())
                    })
                })?;
        } else {
            self.disks.update(|record| {
                choose(record);
                Ok(())
            })?;
        }

        *self.disks.observation.lock() = Observation::default();
        if is_lost { self.forget_lost_disks() } else { Ok(()) }
    }

    /// Checks that `folder` lies in none of the `shared` paths, each of which an agent can access.
    /// A folder that has a disk already passes, so that a disk is found again at any path.
    pub(crate) fn check_unshared(
        &self,
        folder: &Path,
        shared: &[(Name, PathBuf)],
    ) -> io::Result<()> {
        let folder = real_folder(folder)?;
        let is_here =
            |disk: &PathBuf| disk.file_name().is_some_and(|it| is_mounted(&folder.join(it)));
        if self.disks.folders().iter().any(is_here) {
            return Ok(());
        }

        for (name, path) in shared {
            // A mount of the whole computer would rule out every folder.
            if let Ok(path) = real_folder(path)
                && path.parent().is_some()
                && folder.starts_with(&path)
            {
                return Err(io::Error::other(format!(
                    "{name} has access to {}, and could reach the data of all other agents. \
                     Choose a folder beside that one, or give {name} a narrower folder",
                    path.display()
                )));
            }
        }
        Ok(())
    }

    /// Returns the mount point and the free bytes of the suitable disk with the most room, if it
    /// has more than the disk of the store.
    pub(crate) fn roomier_disk(&self) -> Option<(PathBuf, u64)> {
        let table = MountTable::read();
        let store = self.content.folder().canonicalize().ok()?;
        let own_source = &table.containing(&store)?.source;
        let (own_free, _) = volume::usable_room(&store)?;

        table
            .below(Path::new("/"))
            .filter_map(|point| table.containing(point))
            .filter(|mount| {
                SUITABLE_KINDS.contains(&mount.kind.as_str())
                    && (mount.is_whole_disk() || mount.kind == "btrfs")
                    && mount.source != *own_source
                    && !mount.point.starts_with("/boot")
            })
            .filter_map(|mount| Some((mount.point.clone(), volume::usable_room(&mount.point)?.0)))
            .filter(|(_, free)| *free > own_free)
            .max_by_key(|(_, free)| *free)
    }

    /// Continues with each missing disk that is now mounted at `folder`.
    fn recognize_disks(&self, folder: &Path) -> io::Result<()> {
        for former in self.disks.folders() {
            let Some(name) = former.file_name() else { continue };
            let found = folder.join(name);
            if is_mounted(&former) || !is_mounted(&found) {
                continue;
            }

            let _moving = self.disks.moving.lock();
            self.disks.update(|record| {
                let DiskRecord { store, chosen, agents, known } = record;
                for disk in store.iter_mut().chain(chosen.iter_mut()).chain(agents.values_mut()) {
                    if *disk == former {
                        disk.clone_from(&found);
                    }
                }
                known.remove(&former);
                known.insert(found.clone());
                Ok(())
            })?;
            self.content
                .set_location(self.disks.location(self.disks.store().as_deref()));
        }
        Ok(())
    }

    /// Checks a choice, and returns its disk, which it creates if necessary.
    fn prepare_target(&self, folder: Option<&Path>) -> io::Result<Option<PathBuf>> {
        let DiskRecord { store, chosen, known, .. } = self.disks.record();
        let existing = known
            .into_iter()
            .find(|disk| disk.parent() == folder && is_mounted(disk));

        if let (Some(folder), None) = (folder, &existing) {
            self.check_suitable(folder)?;
            self.check_fit(folder)?;
            return create_disk(folder).map(Some);
        }

        if existing != store && existing != chosen {
            self.check_fit(self.disks.location(existing.as_deref()).folder())?;
        }
        Ok(existing)
    }

    fn check_fit(&self, folder: &Path) -> io::Result<()> {
        // A lost store needs no room.
        if self.content.check_disk().is_err() {
            return Ok(());
        }

        match self.content.fit_into(folder).map_err(io::Error::other)? {
            0 => Ok(()),
            lacking => Err(io::Error::other(format!(
                "the snapshots need {} MiB more than they may use there. Free some space, or raise \
                 the setting `content.quota`",
                lacking.div_ceil(1 << 20)
            ))),
        }
    }

    fn check_suitable(&self, folder: &Path) -> io::Result<()> {
        let refuse = |reason: String| -> io::Result<()> { Err(io::Error::other(reason)) };
        let table = MountTable::read();
        if let Some(point) = table.missing_above(folder) {
            return refuse(format!("the disk at {} is not mounted", point.display()));
        }

        let own_folder = self.root.parent().unwrap_or(&self.root).canonicalize()?;
        let kind_of = |path: &Path| table.containing(path).map(|mount| mount.kind.clone());
        if let Some(kind) = kind_of(folder)
            && !SUITABLE_KINDS.contains(&kind.as_str())
            && kind_of(&own_folder).as_ref() != Some(&kind)
        {
            return refuse(format!(
                "its file system is {kind}. Snapshots need a local one such as ext4, XFS, Btrfs or ZFS"
            ));
        }

        let is_covey_folder = |path: &&Path| {
            *path == own_folder.as_path() || is_mounted(path) || path.join("covey.db").is_file()
        };
        if let Some(outer) = folder.ancestors().find(is_covey_folder) {
            return refuse(format!("it lies in {}, a folder of Covey", outer.display()));
        }

        let owner = self
            .agent_names()
            .into_iter()
            .find(|name| self.has_place_around(name, folder));
        match owner {
            Some(name) => refuse(format!("it lies in the data of {name}, which has snapshots")),
            None => Ok(()),
        }
    }

    fn check_none_runs_without_disk(&self) -> io::Result<()> {
        for name in self.disks.record().agents.into_keys() {
            if self.check_disk(&name).is_err() && self.agent_entry(&name).folder.lock().has_instance
            {
                return Err(io::Error::other(format!(
                    "{name} still runs with files on the missing disk. Stop it first"
                )));
            }
        }
        Ok(())
    }

    /// Removes the lost snapshots and data folders from the catalogs, and then their disks from the
    /// record. After a crash, a start drops the snapshots, and the disks are still reported.
    fn forget_lost_disks(&self) -> io::Result<()> {
        let mut names = self.agent_names();
        names.extend(self.missing.lock().iter().cloned());
        for name in names {
            // An agent whose own directory is missing stays as it is.
            if self.load_if_missing(&name).is_ok() {
                self.forget_lost_files(&name)?;
            }
        }

        self.disks.update(|record| {
            let before = record.clone();
            record.known.retain(|disk| before.uses(disk) || is_mounted(disk));
            Ok(())
        })
    }

    fn forget_lost_files(&self, name: &Name) -> io::Result<()> {
        let agent_entry = self.agent_entry(name);
        let mut folder = agent_entry.folder.lock();
        let _staging = agent_entry.staging.lock();

        if self.catalog(name).revision > 0 && self.content.lacks_owner(&owner_of(name)) {
            folder.scanned = None;
            *agent_entry.writing.lock() = None;
            *agent_entry.watch.lock() = None;
            self.update(name, |catalog| {
                catalog.lose_snapshots();
                catalog.trial = None;
                catalog.replacement.take_if(|stage| stage.prepared_tree().is_some());
                // The loading may have dropped the snapshots already, without a new revision.
                catalog.revision += 1;
            })?;
        }

        if self.check_disk(name).is_ok() {
            return Ok(());
        }
        folder.scanned = None;
        self.update(name, |catalog| {
            catalog.folder = None;
            catalog.stashed.clear();
        })?;
        self.disks.update(|record| {
            record.agents.remove(name);
            Ok(())
        })
    }
}

/// Resolves the links in the path of an existing folder. A disk stands for the folder around it.
fn real_folder(folder: &Path) -> io::Result<PathBuf> {
    if !fs::metadata(folder)?.is_dir() {
        return Err(io::Error::other("it is not a folder"));
    }

    // Programs and container engines don't understand the canonical paths of Windows.
    let mut folder = if cfg!(unix) {
        folder.canonicalize()?
    } else {
        folder.to_owned()
    };
    if is_mounted(&folder) {
        folder.pop();
    }
    Ok(folder)
}

/// Creates a disk in `parent`, durably.
fn create_disk(parent: &Path) -> io::Result<PathBuf> {
    let id = u64::from_le_bytes(entropy::bytes().map_err(io::Error::other)?);
    let disk = parent.join(format!("covey-{id:016x}"));

    fs::create_dir(&disk).map_err(|error| {
        if error.kind() != io::ErrorKind::PermissionDenied {
            return error;
        }
        io::Error::other(
            "Covey may not write there. Create a folder on that disk that belongs to Covey's user, \
             and choose that folder",
        )
    })?;

    if let Err(error) = furnish_disk(&disk).and_then(|()| folder::sync(parent)) {
        let _ = fs::remove_dir_all(&disk);
        return Err(error);
    }
    Ok(disk)
}

fn furnish_disk(disk: &Path) -> io::Result<()> {
    let unsuitable = |error: io::Error| {
        io::Error::other(format!(
            "its file system, like FAT, lacks access rights or links: {error}"
        ))
    };

    folder::make_private(disk).map_err(unsuitable)?;
    folder::create_private(&disk.join(AGENTS))?;
    folder::create_private(StoreLocation::below(disk).folder())?;

    let marker = disk.join(StoreLocation::MARKER);
    volume::replace(&marker, b"Covey keeps snapshots and data here. Do not change these files.\n")?;

    // Only Linux names its file systems, so the others are tried out.
    let link = disk.join("link");
    fs::hard_link(&marker, &link).map_err(unsuitable)?;
    fs::remove_file(link)
}
