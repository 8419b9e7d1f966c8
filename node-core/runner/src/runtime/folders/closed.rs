//! Changes that a person makes to the data folder of a stopped agent.
//!
//! A folder is *open* while an instance uses it, and *closed* once the instance has stopped and its
//! last snapshot is taken. The user can still change the files afterwards, for example to fix a
//! configuration. These changes need a snapshot too, or the agent would lack them on another node.

use std::io;

use covey_os::writers;
use covey_types::Name;

use super::DataFolders;

impl DataFolders {
    /// Snapshots the changes that a person has made to a closed folder. Returns `false` if the
    /// folder is open.
    pub(crate) fn snapshot_closed(&self, name: &Name) -> io::Result<bool> {
        let agent_entry = self.agent_entry(name);
        let mut folder = agent_entry.folder.lock();

        let catalog = self.catalog(name);
        // Without a folder, there is nothing to save.
        let Some(state) = &catalog.folder else { return Ok(true) };
        if folder.has_instance || state.is_open() {
            return Ok(false);
        }

        self.snapshot_stopped(name, &mut folder)?;
        Ok(true)
    }

    /// Returns `true` if a closed folder may differ from its snapshot, and nothing writes to it.
    pub(crate) fn needs_closed_snapshot(&self, name: &Name) -> bool {
        let agent_entry = self.agent_entry(name);
        let mut folder = agent_entry.folder.lock();

        let catalog = self.catalog(name);
        let Some(state) = &catalog.folder else { return false };
        if folder.has_instance || state.is_open() {
            return false;
        }

        // If a disk is not mounted or the container engine is down, the scan below fails, which
        // would look like a change. So first check that all parts of the folder can be read.
        let path = self.path(name);
        let is_reachable = self.proxy_for(name).is_ok()
            && self.places(name).is_ok()
            && (path.is_dir() || self.has_grants(name));
        if !is_reachable {
            return false;
        }

        // `is_behind` means that the latest attempt at a snapshot failed.
        let files = self.scan_folder(name, &mut folder);
        let is_saved = !state.is_behind && files.is_ok_and(|files| catalog.is_unchanged(&files));
        if is_saved {
            return false;
        }

        // Wait until other programs have finished writing, both to the folder itself and to its
        // places (the parts that lie elsewhere on this computer).
        writers::check_none_in(&path).is_ok() && self.check_places_unused(name).is_ok()
    }
}
