//! Access to *leftovers*: files that the node has set aside instead of deleting them.
//!
//! A leftover is either the former working folder of an agent or a job, or a *stash*, which holds
//! the files of a data folder that snapshots exclude. A person can list, fetch and delete both.

use std::{io, sync::Arc};

use covey_types::{ContentId, Name, agent::DataOutcome};

use super::Host;
use crate::leftovers::{Leftover, LeftoverOrigin, Leftovers};

impl Host {
    /// Returns the store in which former working folders are set aside.
    #[must_use]
    pub fn leftovers(&self) -> &Leftovers {
        &self.inner.programs.leftovers
    }

    /// Lists the leftovers of the origins that `is_wanted` selects. Blocks.
    #[must_use]
    pub fn list_leftovers(&self, is_wanted: impl Fn(&LeftoverOrigin) -> bool) -> Vec<Leftover> {
        let mut leftovers = self.leftovers().list();
        leftovers.retain(|leftover| is_wanted(&leftover.origin));

        for (name, _) in self.catalogs() {
            if is_wanted(&LeftoverOrigin::Agent(name.clone())) {
                leftovers.extend(self.inner.programs.folders.stashes(&name));
            }
        }
        leftovers
    }

    /// Moves the files that an agent's snapshots exclude into a stash. They stay there until the
    /// agent next starts on this node. Blocks.
    ///
    /// # Errors
    ///
    /// The agent runs on this node, or the files cannot be moved.
    pub fn stash_excluded(&self, name: &Name) -> io::Result<()> {
        self.inner.programs.folders.stash_excluded(name)
    }

    /// Copies a listed leftover to the cache of the content store. Blocks.
    ///
    /// # Errors
    ///
    /// The files cannot be read, or the store is full.
    pub fn store_leftover(&self, leftover: &Leftover) -> io::Result<ContentId> {
        self.inner.programs.folders.store_leftover(leftover)
    }

    /// Deletes a listed leftover. Blocks.
    ///
    /// # Errors
    ///
    /// I/O errors; a part may be deleted.
    pub fn remove_leftover(&self, leftover: &Leftover) -> io::Result<()> {
        let Some(name) = leftover.stash_owner().cloned() else {
            return self.leftovers().remove(&leftover.path);
        };
        self.inner.programs.folders.remove_stash(&name, &leftover.path)?;

        // A stash belongs to the agent's data, so the node is told about the change.
        let host = Arc::clone(&self.inner);
        self.inner
            .tasks
            .spawn(async move { host.report_data(&name, DataOutcome::Done).await });
        Ok(())
    }
}
