//! Loading of the catalogs at the start of the node.
//!
//! A catalog lists the snapshots of one agent, whose files are in the content store. The store also
//! knows which agent owns them. A damaged catalog can therefore be rebuilt, and an agent whose
//! directory is missing, as on a disk that is not mounted, is not mistaken for a new agent.

use std::{collections::BTreeMap, fs, io, path::Path, sync::Arc};

use covey_types::{
    ContentId, Name,
    agent::{Capture, Catalog, SnapshotCause},
};

use super::{
    CATALOG, DataFolders, OWNER_PREFIX, SnapshotContext, files_of, journal::JOURNAL, owner_of,
};

/// Reads the intact catalogs in `root`, the folder of all agents' data, without a node and without
/// a write. They lack the snapshots that are only in their journals. Blocks.
#[must_use]
pub fn stored_catalogs(root: &Path) -> BTreeMap<Name, Catalog> {
    let read = |entry: fs::DirEntry| {
        let name = Name::new(&entry.file_name().to_str()?.replace('+', "/")).ok()?;
        let text = fs::read(entry.path().join(CATALOG)).ok()?;
        Some((name, serde_json::from_slice(&text).ok()?))
    };
    fs::read_dir(root)
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(read)
        .collect()
}

impl DataFolders {
    /// Reads all catalogs. A data folder that no catalog lists has an unknown history, and the next
    /// instance adopts it.
    pub(super) fn load_catalogs(&self) {
        if let Ok(entries) = fs::read_dir(&self.root) {
            for entry in entries.flatten() {
                // Directory names have a `+` for each `/` in the agent's name.
                let text = entry.file_name().to_string_lossy().replace('+', "/");
                if let Ok(name) = Name::new(&text)
                    && let Err(error) = self.load_catalog(&name)
                {
                    tracing::warn!(agent = %name, %error, "cannot replay the journal");
                    self.missing.lock().insert(name);
                }
            }
        }

        // An agent that owns snapshots in the store, but was not found above, lacks its directory.
        let owners = self.content.owners_on_disk();
        let mut missing = self.missing.lock();
        for owner in &owners {
            if let Some(text) = owner.strip_prefix(OWNER_PREFIX)
                && let Ok(name) = Name::new(text)
                && !self.agents.lock().contains_key(&name)
            {
                tracing::warn!(agent = %name, "directory of a data folder is missing");
                missing.insert(name);
            }
        }
    }

    /// Loads the agent's catalog if its directory was missing earlier and has appeared since.
    /// Returns `true` in that case, and `false` if the directory was not missing.
    ///
    /// # Errors
    ///
    /// The directory is still missing. Carrying on would start the agent with an empty folder, or
    /// let the store delete its snapshots. Or the journal still cannot be replayed.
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

        // The advice below would be harmful for a disk that is merely not mounted.
        self.content.check_disk()?;
        self.load_catalog(name).map_err(|error| {
            io::Error::other(format!(
                "its latest snapshots cannot be loaded ({error}): check the disk and its free \
                 space. To continue without them, delete {}",
                path.join(JOURNAL).display()
            ))
        })?;
        tracing::info!(agent = %name, "directory of a data folder has appeared");
        Ok(missing.remove(name))
    }

    /// Returns `true` if the data folder of an agent is on the disk.
    ///
    /// # Errors
    ///
    /// The answer is unknown, for example because the folder links to a disk that is not mounted.
    pub(super) fn folder_exists(&self, name: &Name) -> io::Result<bool> {
        self.check_disk(name)?;
        let path = self.path(name);
        if path.try_exists()? {
            return Ok(true);
        }

        let Ok(target) = path.read_link() else { return Ok(false) };
        Err(io::Error::other(format!(
            "{} is missing: mount its disk. If it is lost, delete the link {}",
            target.display(),
            path.display()
        )))
    }

    /// Reads the catalog of an agent, and corrects it for a folder or snapshots that have gone.
    /// If the replay of the journal fails, the catalog is out of date, and must not be written.
    fn load_catalog(&self, name: &Name) -> io::Result<()> {
        let Some(mut catalog) = self.read_catalog(name)? else {
            return Ok(());
        };
        let replay = self.replay_journal(name, &mut catalog);

        // A stack with grants keeps data in the user's own folders. That data is still there when
        // the node's folder is missing, and `repair_places` restores the rest.
        let is_gone = matches!(self.folder_exists(name), Ok(false)) && !self.has_grants(name);
        if is_gone {
            catalog.folder = None;
        }
        catalog.after_restart();

        if !catalog.snapshots.is_empty() && self.content.lacks_owner(&owner_of(name)) {
            tracing::warn!(agent = %name, "content store has lost all snapshots");
            catalog.lose_snapshots();
            // The folder of a state is empty, and its snapshot would supersede every copy.
            if catalog.holds_state {
                catalog.folder = None;
            }
            *self.agent_entry(name).writing.lock() = None;
        }

        *self.agent_entry(name).catalog.write() = Arc::new(catalog);
        replay
    }

    /// Reads an agent's catalog. If the file is damaged or lost, rebuilds it from the snapshots in
    /// the store. Returns `None` if there is neither a file nor a snapshot, and fails if
    /// that is unknown.
    fn read_catalog(&self, name: &Name) -> io::Result<Option<Catalog>> {
        let text = fs::read(self.agent_path(name).join(CATALOG));
        let error = match text.and_then(|text| Ok(serde_json::from_slice(&text)?)) {
            Ok(catalog) => return Ok(Some(catalog)),
            Err(error) => error,
        };

        self.content.check_disk()?;
        let captures = self.stored_captures(name).unwrap_or_default();
        if error.kind() == io::ErrorKind::NotFound && captures.is_empty() {
            return Ok(None);
        }

        tracing::error!(agent = %name, %error, "catalog of a data folder is damaged");
        Ok(Some(Catalog::recovered(self.node, &captures)))
    }

    /// Describes the trees that the store keeps for an agent, oldest first.
    fn stored_captures(&self, name: &Name) -> Option<Vec<Capture>> {
        let trees = self.content.owners().ok()?.remove(&owner_of(name))?;
        Some(
            trees
                .into_iter()
                .filter_map(|tree| self.stored_capture(tree))
                .collect(),
        )
    }

    /// Describes a stored tree, dated by its newest file; `None` if it is unreadable or empty.
    fn stored_capture(&self, tree: ContentId) -> Option<Capture> {
        let files = files_of(self.content.summary(tree).ok()?);
        let context = SnapshotContext::without_instance(SnapshotCause::Stopped);
        let mut capture = self.capture(files, context).ok()?;
        if let Ok(Some(modified)) = self.content.last_modified(tree) {
            capture.taken = modified;
        }

        if files.count > 0 { Some(capture) } else { None }
    }
}
