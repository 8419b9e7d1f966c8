//! The agent's journal, in which the snapshots of a running program become durable, on its node and
//! on the standby. *Commits* are those of synchronous replication.
//!
//! Each record of the journal has the whole catalog. The catalog's own file is the *checkpoint*,
//! and [`DataFolders::update`] brings it up to date.

use std::{io, sync::Arc};

use covey_blobs::{ContentStore, Journal};
use covey_types::{
    Name,
    agent::{Catalog, DataSnapshot, Primary, SnapshotFiles},
    wire,
};

use super::{DataFolders, SnapshotContext, owner_of, snapshot_trees};

/// Name of the journal, in the directory of its agent.
pub(super) const JOURNAL: &str = "journal";

/// Journal of an agent's catalog.
#[derive(Debug)]
pub(super) struct CatalogJournal {
    pub(super) file: Journal,
    /// Catalog of the last checkpoint; `None` unless the journal has a later one.
    pub(super) checkpoint: Option<Arc<Catalog>>,
}

impl DataFolders {
    /// Returns the store that has the files of the snapshots.
    pub(crate) fn content(&self) -> &ContentStore {
        &self.content
    }

    /// Records the files of the open folder as a commit.
    pub(crate) fn record_commit(
        &self,
        name: &Name,
        files: SnapshotFiles,
        context: SnapshotContext,
    ) -> io::Result<()> {
        // A commit counts as work in a conflict, but the first round may precede every client.
        if context.is_incidental || self.has_only_new_modes(name, files) {
            return self.record(name, files, context);
        }

        let capture = self.capture(files, context)?;
        self.update_journal(name, |catalog| {
            // The search for links takes time for each file, so it is left to the checkpoint.
            let links = catalog.folder_snapshot().map(|parent| parent.outward_links.clone());
            let is_changed = !catalog.is_unchanged(&files);

            self.assess_losses(catalog, &capture);
            catalog.commit(&capture);
            if is_changed && let Some(snapshot) = catalog.snapshots.last_mut() {
                snapshot.outward_links = links.unwrap_or_default();
            }
            Ok(())
        })
    }

    /// Adds a commit of another node. Returns `false` if the store lacks some of its files.
    ///
    /// # Errors
    ///
    /// The disk fails, or `primary` is superseded or lost. The latter check is atomic with the
    /// write of a primary to the catalog, so no commit is added after that write.
    pub(crate) fn add_commit(
        &self,
        name: &Name,
        primary: &Primary,
        snapshot: &DataSnapshot,
    ) -> io::Result<bool> {
        check_sender(&self.catalog(name), primary)?;
        for tree in snapshot.trees() {
            if !self.content.missing(tree).map_err(io::Error::other)?.is_empty() {
                return Ok(false);
            }
        }

        self.update_journal(name, |catalog| {
            check_sender(catalog, primary)?;
            catalog.add(snapshot.clone());
            Ok(())
        })?;
        Ok(true)
    }

    /// Changes the catalog durably like [`Self::update`], but usually with a single sync.
    pub(super) fn update_journal(
        &self,
        name: &Name,
        change: impl FnOnce(&mut Catalog) -> io::Result<()>,
    ) -> io::Result<()> {
        self.load_if_missing(name)?;
        let agent_entry = self.agent_entry(name);
        let mut writing = agent_entry.writing.lock();
        let journal = writing.get_or_insert_with(|| self.new_journal(name));

        let old_catalog = Arc::clone(&agent_entry.catalog.read());
        let mut catalog = Catalog::clone(&old_catalog);
        change(&mut catalog)?;
        if catalog == *old_catalog {
            return Ok(());
        }
        catalog.revision += 1;

        let checkpoint = journal.checkpoint.clone().unwrap_or(old_catalog);
        let kept_trees = snapshot_trees(&checkpoint);
        let mut trees = snapshot_trees(&catalog);
        trees.retain(|tree| !kept_trees.contains(tree));

        // The first snapshot needs a checkpoint, which creates the directory and the store's owner.
        if !kept_trees.is_empty() {
            match journal.file.append(catalog.revision, wire::encode(&catalog), &trees) {
                Ok(true) => {
                    journal.checkpoint = Some(checkpoint);
                    *agent_entry.catalog.write() = Arc::new(catalog);
                    return Ok(());
                }
                Ok(false) => {}
                // A checkpoint may still succeed, and frees the space of the journal.
                Err(error) => tracing::debug!(agent = %name, %error, "cannot append to a journal"),
            }
        }
        self.write_checkpoint(name, journal, catalog).map(drop)
    }

    /// Replaces the `catalog` of the checkpoint with the last one in the journal, if that is later.
    pub(super) fn replay_journal(&self, name: &Name, catalog: &mut Catalog) -> io::Result<()> {
        let mut journal = self.new_journal(name);
        let Some(state) = journal.file.recover(catalog.revision).map_err(io::Error::other)? else {
            return Ok(());
        };

        let latest = wire::decode(&state).map_err(io::Error::other)?;
        journal.checkpoint = Some(Arc::new(std::mem::replace(catalog, latest)));
        *self.agent_entry(name).writing.lock() = Some(journal);
        Ok(())
    }

    pub(super) fn new_journal(&self, name: &Name) -> CatalogJournal {
        let file =
            Journal::new(self.content.clone(), owner_of(name), self.agent_path(name).join(JOURNAL));
        CatalogJournal { file, checkpoint: None }
    }
}

fn check_sender(catalog: &Catalog, primary: &Primary) -> io::Result<()> {
    if catalog.accepts_commits_of(primary) {
        Ok(())
    } else {
        Err(io::Error::other("another computer may have taken over the agent"))
    }
}

#[cfg(test)]
mod tests {
    use covey_os::clock;
    use covey_types::{
        NodeId,
        agent::{DataSetId, DataStart, SnapshotCause},
    };

    use super::*;

    #[test]
    fn commit_of_incidental_changes_is_no_work() {
        let home = tempfile::tempdir().unwrap();
        let store = ContentStore::open(home.path().join("store"), 1 << 30).unwrap();
        let root = home.path().join("data");
        let folders =
            DataFolders::new(NodeId([1; 32]), clock::wall, &root, store, None, |_| Ok(()));
        let name = Name::new("db").unwrap();
        folders
            .open(&name, &DataStart::empty(DataSetId(1)), &[], None)
            .unwrap();
        let running = SnapshotContext::without_instance(SnapshotCause::Running);

        for (file, is_incidental) in [("lock", true), ("row", false)] {
            std::fs::write(folders.path(&name).join(file), file).unwrap();
            let context = SnapshotContext { is_incidental, ..running };
            folders
                .record_commit(&name, folders.scan(&name).unwrap(), context)
                .unwrap();

            let worked = folders.catalog(&name).folder_snapshot().unwrap().precedence.worked;
            assert_eq!(worked.is_none(), is_incidental);
        }
    }
}
