//! Hands a data folder from one instance of a stack to the next, while its containers keep running.
//!
//! This happens after a restart of the node, and in an update. The containers keep writing, so only
//! the agent's catalog (the record of its folder and snapshots) changes, and never a file. The
//! catalog shows the folder as *open*, which means in use, the whole time.

use std::{collections::BTreeSet, io};

use covey_types::{
    ContentId, Name,
    agent::{DataStart, FolderState},
};

use super::DataFolders;

impl DataFolders {
    /// Takes over an open folder, and touches none of its files.
    ///
    /// If `start` is for an update, the catalog does not record that yet. `begin_trial` does so
    /// later, after it has taken the snapshot to roll back to.
    ///
    /// # Errors
    ///
    /// The folder is not open, or `start` needs other files than the folder has.
    pub(crate) fn attach(&self, name: &Name, start: &DataStart) -> io::Result<()> {
        let agent_entry = self.agent_entry(name);
        let mut folder = agent_entry.folder.lock();

        let is_open = self.catalog(name).folder.as_ref().is_some_and(FolderState::is_open);
        if !is_open || start.undoes_trial || !self.has_folder_for(name, start) {
            return Err(io::Error::other("its containers have to stop first"));
        }

        // An error, as on a full disk, does no harm: the stored catalog marks the folder as open.
        let _ = self.update(name, |catalog| {
            // `open` would begin the update's trial, so the previous value is put back.
            let trial = catalog.trial;
            catalog.open(self.node, &DataStart { before_update: None, ..start.clone() });
            catalog.trial = trial;
        });

        folder.has_instance = true;
        Ok(())
    }

    /// Leaves the folder open after the end of its instance.
    pub(crate) fn detach(&self, name: &Name) {
        self.agent_entry(name).folder.lock().has_instance = false;
    }

    /// Returns those of `paths` that differ between two scans, or all of them if that is unknown.
    pub(crate) fn changed_paths(
        &self,
        before: Option<ContentId>,
        after: ContentId,
        paths: BTreeSet<String>,
    ) -> BTreeSet<String> {
        let Some(before) = before else { return paths };
        self.content.changed_paths(before, after, &paths).unwrap_or(paths)
    }
}
