//! Catalogs at the start of the node, and the snapshots of a damaged or missing one.

use std::{fs, io, sync::Arc};

use covey_types::{
    Name,
    agent::{Capture, Catalog, SnapshotCause},
};

use super::{CATALOG, DataFolders, OWNER_PREFIX, SnapshotContext, files_of, owner_of};

impl DataFolders {
    /// Reads all catalogs. A data folder that none lists has an unknown lineage, and the next
    /// instance adopts it.
    pub(super) fn load_catalogs(&self) {
        for entry in fs::read_dir(&self.root).into_iter().flatten().flatten() {
            if let Ok(name) = Name::new(&entry.file_name().to_string_lossy().replace('+', "/")) {
                self.load_catalog(&name);
            }
        }

        let owners = self.content.owners_on_disk();
        let names =
            owners.iter().filter_map(|owner| Name::new(owner.strip_prefix(OWNER_PREFIX)?).ok());
        self.missing.lock().extend(names.filter(|name| !self.agents.lock().contains_key(name)));
    }

    /// Reads the catalog of an agent whose directory was missing, and then returns `true`.
    ///
    /// # Errors
    ///
    /// The directory is still missing. The agent must not start empty, nor release its snapshots.
    pub(super) fn load_if_missing(&self, name: &Name) -> io::Result<bool> {
        let mut missing = self.missing.lock();
        if !missing.contains(name) {
            return Ok(false);
        }

        let path = self.agent_path(name);
        if !path.is_dir() {
            return Err(io::Error::other(format!(
                "{} is missing: mount its disk. If it is lost, create that folder, and restore a \
                 snapshot",
                path.display()
            )));
        }
        self.load_catalog(name);
        Ok(missing.remove(name))
    }

    /// Returns `true` if the data folder of an agent is on the disk.
    ///
    /// # Errors
    ///
    /// That is unknown, as for a link to a disk that is not mounted.
    pub(super) fn folder_exists(&self, name: &Name) -> io::Result<bool> {
        let path = self.path(name);
        match (path.try_exists()?, path.read_link()) {
            (false, Ok(target)) => Err(io::Error::other(format!(
                "{} is missing: mount its disk. If it is lost, delete the link {}",
                target.display(),
                path.display()
            ))),
            (exists, _) => Ok(exists),
        }
    }

    fn load_catalog(&self, name: &Name) {
        let Some(mut catalog) = self.read_catalog(name) else { return };

        // Places keep their version, and `repair_places` restores the rest of their folder.
        let is_gone = matches!(self.folder_exists(name), Ok(false)) && !self.has_grants(name);
        catalog.folder.take_if(|_| is_gone);
        catalog.after_restart();
        if !catalog.snapshots.is_empty() && self.content.lacks_owner(&owner_of(name)) {
            tracing::warn!(agent = %name, "content store has lost all snapshots");
            catalog.lose_snapshots();
        }
        *self.agent_entry(name).catalog.write() = Arc::new(catalog);
    }

    /// Reads the catalog of an agent, or recovers its snapshots; `None` if there are none.
    fn read_catalog(&self, name: &Name) -> Option<Catalog> {
        let text = fs::read(self.agent_path(name).join(CATALOG));
        let error = match text.and_then(|text| Ok(serde_json::from_slice(&text)?)) {
            Ok(catalog) => return Some(catalog),
            Err(error) => error,
        };

        let captures = self.stored_captures(name).unwrap_or_default();
        if error.kind() == io::ErrorKind::NotFound && captures.is_empty() {
            return None;
        }
        tracing::error!(agent = %name, %error, "catalog of a data folder is damaged");
        Some(Catalog::recovered(self.node, &captures))
    }

    /// Returns the readable trees with files that the store keeps for an agent, oldest first. Each is
    /// dated by its newest file.
    fn stored_captures(&self, name: &Name) -> Option<Vec<Capture>> {
        let trees = self.content.owners().ok()?.remove(&owner_of(name))?;
        let capture = |tree| {
            let files = files_of(self.content.summary(tree).ok()?);
            let context = SnapshotContext::without_instance(SnapshotCause::Stopped);
            let capture = self.capture(files, context).ok()?;
            let taken = self.content.last_modified(tree).ok().flatten().unwrap_or(capture.taken);
            (files.count > 0).then_some(Capture { taken, ..capture })
        };
        Some(trees.into_iter().filter_map(capture).collect())
    }
}
