//! First data folder of a program that has run without one.
//!
//! When a program without a data folder ends, the files that it wrote are set aside as a
//! *leftover*. If its agent then gets a data folder, that folder begins as the latest leftover, so
//! that the program finds its files again.

use std::{fs, io};

use covey_os::folder;
use covey_types::{Name, Wall, agent::DataSetId};

use super::{DataFolders, STAGED};
use crate::leftovers::{LeftoverOrigin, Leftovers};

impl DataFolders {
    /// Turns the agent's latest leftover into its data folder. Does nothing if the leftover is
    /// older than `since`, or if the agent already has a data folder.
    pub(crate) fn adopt_leftover(
        &self,
        name: &Name,
        leftovers: &Leftovers,
        since: Wall,
        set: DataSetId,
    ) -> io::Result<()> {
        // Each new agent gets a new data set id. A folder with another id was left by a removed
        // agent of the same name, and has to make way.
        if let Some(former) = &self.catalog(name).folder
            && former.version.set != set
        {
            self.retire(name, &former.version)?;
        }

        let agent_entry = self.agent_entry(name);
        let _folder = agent_entry.folder.lock();
        let _staging = agent_entry.staging.lock();
        let own_folder = None;
        self.settle(name, own_folder)?;
        let agent_path = self.files_parent(name);
        let path = self.path(name);

        let origin = LeftoverOrigin::Agent(name.clone());
        let latest = leftovers
            .list()
            .into_iter()
            .rfind(|leftover| leftover.origin == origin);
        let Some(leftover) = latest else { return Ok(()) };
        if leftover.at < since || path.try_exists()? {
            return Ok(());
        }

        // Forget any folder that the catalog still lists, so that the leftover's files are not
        // mistaken for that folder's version.
        self.update(name, |catalog| catalog.folder = None)?;
        folder::create_private(&agent_path)?;
        match fs::rename(&leftover.path, &path) {
            // A leftover on another disk is copied through the store, and then renamed into place.
            Err(error) if error.kind() == io::ErrorKind::CrossesDevices => {
                let _guard = self.guard();
                let tree = self.store_leftover(&leftover)?;
                self.write_staged(name, Some(tree))?;
                fs::rename(agent_path.join(STAGED), &path)?;
            }
            result => result?,
        }
        folder::sync(&agent_path)?;

        tracing::info!(agent = %name, "leftover files became the data folder");
        leftovers.remove(&leftover.path)
    }
}
