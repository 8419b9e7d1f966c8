//! Finds the mounts that need a new grant, and withdraws offered grants that stay unused.
//!
//! A *grant* allows the node to use a folder, file or volume of the user as a *place* for the data
//! of a stack. Before a compose file is applied, the user is shown which grants it needs. A new
//! grant is only *offered* until a start uses it. Offers are cut back to what the stack really
//! mounts, so that no unused permission stays behind.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

use covey_os::mount_table::MountTable;
use covey_types::{
    Name,
    agent::{DataSetId, Project},
};

use super::{COUNT_NO_FILES, DiskIdentity, PlaceGrant, data_sources};
use crate::runtime::folders::DataFolders;

/// Reason why a data mount needs a new grant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GrantNeed {
    /// The mount has no grant, or no grant for writing.
    Access,
    /// Its data lies in the node's own folder, and would move into the place.
    Fill,
    /// Its place is on another disk than the granted one, or has moved with the engine.
    Disk,
}

impl DataFolders {
    /// Returns the mount sources of `project` that need a new grant, each with the reason. New
    /// volumes are not listed. `volumes` maps each of the engine's volumes to its folder.
    pub(crate) fn grant_needs(
        &self,
        name: &Name,
        project: &Project,
        volumes: &BTreeMap<String, PathBuf>,
    ) -> io::Result<BTreeMap<String, GrantNeed>> {
        let record = self.place_record(name)?;

        let mut needs = BTreeMap::new();
        for source in project.mount_sources() {
            // Nested mounts share the grant of the outermost one. `key` and `path` say where that
            // outermost mount and this mount lie within the data folder.
            let (root, _) = project.data_root_of(source);
            let (Some(key), Some(path)) = (project.data_path(root), project.data_path(source))
            else {
                continue;
            };

            let is_bind_mount = source.starts_with('/');
            let has_access = record
                .grant_of(&key)
                .is_some_and(|grant| !project.writes_to(source) || grant.permits(&path));

            if is_bind_mount && !has_access {
                let has_copy = self.has_own_copy(name, &record, &key);
                let need = if has_copy { GrantNeed::Fill } else { GrantNeed::Access };
                needs.insert(source.to_owned(), need);
            } else if let Some(grant) = record.active.get(&key) {
                let has_moved = volumes
                    .get(source)
                    .is_some_and(|folder| self.has_volume_moved(grant, folder));
                if has_moved || self.is_on_other_disk(grant) {
                    needs.insert(source.to_owned(), GrantNeed::Disk);
                }
            }
        }

        Ok(needs)
    }

    /// Returns the agents with offered grants.
    pub(crate) fn agents_with_offers(&self) -> Vec<Name> {
        let Ok(entries) = fs::read_dir(&self.root) else {
            return Vec::new();
        };

        let mut names = Vec::new();
        for entry in entries.flatten() {
            if let Some(directory) = entry.file_name().to_str()
                && let Ok(name) = Name::new(&directory.replace('+', "/"))
                && let Ok(record) = self.place_record(&name)
                && !record.offered.is_empty()
            {
                names.push(name);
            }
        }
        names
    }

    /// Withdraws all offered grants and write permissions that `project` does not use. The
    /// remaining offers are tied to `set`, so that a later stack of this name cannot use them.
    pub(crate) fn narrow_offers(
        &self,
        name: &Name,
        set: DataSetId,
        project: &Project,
    ) -> io::Result<()> {
        let sources = data_sources(project);
        // A stack uses places only on its home, the computer that its paths refer to.
        let is_home = project.home == Some(self.node);

        let mut needs_precopy = true;
        self.update_places(name, |record| {
            record.drop_offers_unless_for(set);
            let former_count = record.offered.len();

            record.offered.retain(|key, grant| {
                let Some(source) = sources.get(key) else { return false };
                grant.permitted = source
                    .writable
                    .iter()
                    .filter(|path| grant.permits(path))
                    .cloned()
                    .collect();
                grant.writable.clone_from(&grant.permitted);
                is_home
            });

            // The files of all offers were stored in advance as one tree, the *pre-copy*. If any
            // offer is withdrawn, we have to drop that tree as a whole.
            needs_precopy = former_count > 0 && former_count == record.offered.len();
            record.offered_set = if record.offered.is_empty() { None } else { Some(set) };
        })?;

        if needs_precopy { Ok(()) } else { self.free_precopy(name) }
    }

    /// Returns `true` if a disk is mounted at the place, but not the disk that was granted.
    fn is_on_other_disk(&self, grant: &PlaceGrant) -> bool {
        let Ok(probe) = self.with_proxy_fallback(|files| files.probe(&grant.path, COUNT_NO_FILES))
        else {
            return false;
        };
        let disk = DiskIdentity::of(&probe, &MountTable::read());

        let is_mounted = grant.disk.check_mounted(&disk, &grant.path).is_ok();
        is_mounted && grant.disk.check(&disk, &grant.path).is_err()
    }

    /// Returns `true` if the `folder` of a volume is no longer the granted one.
    fn has_volume_moved(&self, grant: &PlaceGrant, folder: &Path) -> bool {
        self.with_proxy_fallback(|files| files.probe(folder, COUNT_NO_FILES))
            .is_ok_and(|probe| probe.path != grant.path)
    }
}
