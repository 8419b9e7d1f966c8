//! Changes that a person makes to the data folder of a stopped agent.

use std::io;

use covey_os::writers;
use covey_types::{Name, agent::SnapshotCause};

use super::{DataFolders, SnapshotContext};

impl DataFolders {
    /// Snapshots the changes that a person has made to a closed folder. Returns `false` if the
    /// folder is open.
    pub(crate) fn snapshot_closed(&self, name: &Name) -> io::Result<bool> {
        let agent_entry = self.agent_entry(name);
        let mut folder = agent_entry.folder.lock();
        let catalog = self.catalog(name);
        let Some(state) = &catalog.folder else { return Ok(true) };
        if folder.has_instance || state.is_open() {
            return Ok(false);
        }

        let context = SnapshotContext::without_instance(SnapshotCause::Stopped);
        self.snapshot(name, &mut folder, context).map(|()| true)
    }

    /// Returns `true` if a closed folder may differ from its snapshot, and no program writes to it.
    pub(crate) fn needs_closed_snapshot(&self, name: &Name) -> bool {
        let agent_entry = self.agent_entry(name);
        let mut folder = agent_entry.folder.lock();
        let catalog = self.catalog(name);
        let Some(state) = catalog.folder.as_ref().filter(|state| !state.is_open()) else {
            return false;
        };

        // An absent disk or container engine is no sign of a change.
        let path = self.path(name);
        let is_absent = || {
            self.proxy_for(name).is_err()
                || self.places(name).is_err()
                || !(path.is_dir() || self.has_grants(name))
        };
        if folder.has_instance || is_absent() {
            return false;
        }

        let files = self.scan_folder(name, &mut folder);
        let is_saved = !state.is_behind && files.is_ok_and(|files| catalog.is_unchanged(&files));
        !is_saved && writers::check_none_in(&path).is_ok() && self.check_places_unused(name).is_ok()
    }
}
