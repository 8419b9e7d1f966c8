//! Need for new grants, and the end of those that no start takes in.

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

use super::{DiskIdentity, PlaceGrant, data_sources};
use crate::runtime::folders::DataFolders;

/// Reason why a data mount needs a new grant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GrantNeed {
    /// It has no grant, or none for writing.
    Access,
    /// Its data lies in the node's own folder, and would move into the place.
    Fill,
    /// Its place is on another disk than the granted one, or has moved with the engine.
    Disk,
}

impl DataFolders {
    /// Returns the sources of `project` for which [`Self::grant`] would permit more than now, apart
    /// from new volumes. `volumes` has the folders of the engine's volumes.
    pub(crate) fn grant_needs(
        &self,
        name: &Name,
        project: &Project,
        volumes: &BTreeMap<String, PathBuf>,
    ) -> io::Result<BTreeMap<String, GrantNeed>> {
        let record = self.place_record(name)?;

        let mut needs = BTreeMap::new();
        for source in project.mount_sources() {
            let key = project.data_path(project.data_root_of(source).0);
            let Some((key, path)) = key.zip(project.data_path(source)) else { continue };
            let suffices = |grant: PlaceGrant| !project.writes_to(source) || grant.permits(&path);
            let is_moved = |grant: &PlaceGrant| {
                volumes.get(source).is_some_and(|folder| self.has_left(grant, folder))
                    || self.is_on_other_disk(grant)
            };

            let need = if source.starts_with('/') && !record.grant_of(&key).is_some_and(suffices) {
                let has_copy = self.has_own_copy(name, &record, &key);
                Some(if has_copy { GrantNeed::Fill } else { GrantNeed::Access })
            } else {
                record.active.get(&key).is_some_and(is_moved).then_some(GrantNeed::Disk)
            };
            needs.extend(need.map(|need| (source.to_owned(), need)));
        }
        Ok(needs)
    }

    /// Returns the agents with offered grants.
    pub(crate) fn agents_with_offers(&self) -> Vec<Name> {
        let folders = fs::read_dir(&self.root).into_iter().flatten().flatten();
        let names =
            folders.filter_map(|it| Name::new(&it.file_name().to_str()?.replace('+', "/")).ok());
        names
            .filter(|name| self.place_record(name).is_ok_and(|it| !it.offered.is_empty()))
            .collect()
    }

    /// Ties the offered grants to the data set of a stack, and withdraws all that its `project` in
    /// effect does not use.
    pub(crate) fn narrow_offers(
        &self,
        name: &Name,
        set: DataSetId,
        project: &Project,
    ) -> io::Result<()> {
        let sources = data_sources(project);
        let mut needs_precopy = true;
        self.update_places(name, |record| {
            record.drop_offers_unless_for(set);
            let count = record.offered.len();
            record.offered.retain(|key, grant| {
                let Some(source) = sources.get(key) else { return false };
                let permitted = source.writable.iter().filter(|path| grant.permits(path));
                grant.permitted = permitted.cloned().collect();
                grant.writable.clone_from(&grant.permitted);
                project.home == Some(self.node)
            });

            needs_precopy = count > 0 && count == record.offered.len();
            record.offered_set = (!record.offered.is_empty()).then_some(set);
        })?;

        if needs_precopy { Ok(()) } else { self.free_precopy(name) }
    }

    fn is_on_other_disk(&self, grant: &PlaceGrant) -> bool {
        let Ok(probe) = self.reach(|files| files.probe(&grant.path, 0)) else { return false };
        let disk = DiskIdentity::of(&probe, &MountTable::read());
        grant.disk.check_mounted(&disk, &grant.path).is_ok()
            && grant.disk.check(&disk, &grant.path).is_err()
    }

    /// Returns `true` if the `folder` of a volume is no longer the granted one.
    fn has_left(&self, grant: &PlaceGrant, folder: &Path) -> bool {
        self.reach(|files| files.probe(folder, 0)).is_ok_and(|probe| probe.path != grant.path)
    }
}
