//! Data sets that hold the state of an agent.
//!
//! Their snapshots are built in the content store, and their folder stays empty. A second copy in
//! files would cost a second sync for each commit, and could be older than the journal.

use std::{fs, io};

use covey_blobs::{ContentError, ContentStore, JournalDamage, StoredFolder};
use covey_types::{
    Name,
    agent::{AgentState, Capture, DataOutcome, DataSetId, DataStart, SnapshotCause, SnapshotFiles},
};

use super::{DataFolders, FileOwners, FolderRequest, SnapshotContext, files_of, owner_of};
use crate::runtime::state::{SavedState, StateFiles, StateStore};

impl DataFolders {
    /// Like [`Self::open`], and loads the snapshot into `state`.
    pub(crate) fn open_state(
        &self,
        name: &Name,
        start: &DataStart,
        state: &SavedState,
    ) -> io::Result<DataOutcome> {
        self.check_journal(name, start)?;

        let request =
            FolderRequest { holds_state: true, ..FolderRequest::new(start, &[], FileOwners::Node) };
        let outcome = self.open_as(name, request, None)?;

        self.load_state(name, state).inspect_err(|_| self.detach(name))?;
        Ok(outcome)
    }

    /// Refuses to continue from what a damaged journal has left, until a person has accepted that.
    /// A data folder would still have its files, but a state has nothing else.
    fn check_journal(&self, name: &Name, start: &DataStart) -> io::Result<()> {
        let catalog = self.catalog(name);
        let has_crashed = catalog
            .folder
            .as_ref()
            .is_some_and(|it| it.has_crashed || it.is_open());
        if !has_crashed || !catalog.has_folder_for(start) {
            return Ok(());
        }

        for journal in self.content.damaged_journals() {
            if journal.owner == owner_of(name) && journal.damage == JournalDamage::LostRecords {
                return Err(io::Error::other(format!(
                    "the disk has damaged the latest changes to its state. To continue without \
                     them, delete {}",
                    journal.copy.display()
                )));
            }
        }
        Ok(())
    }

    fn load_state(&self, name: &Name, state: &SavedState) -> io::Result<()> {
        // A start from another node's snapshot has unpacked its files.
        for entry in fs::read_dir(self.path(name))? {
            let path = entry?.path();
            if path.is_dir() {
                self.remove(&path)?;
            } else {
                fs::remove_file(path)?;
            }
        }

        match self.state_files(name) {
            Some(files) => state.load(&self.content, files.content),
            // Even an empty data set needs a snapshot, or no standby is chosen for it.
            None => {
                self.commit_state(name, 0, &mut || StateFiles::default().put(&self.content, name))
            }
        }
    }

    /// Returns what a scan of the folder stands for if it holds a state.
    pub(super) fn state_files(&self, name: &Name) -> Option<SnapshotFiles> {
        let catalog = self.catalog(name);
        let snapshot = catalog.folder_snapshot().filter(|_| catalog.holds_state)?;
        Some(snapshot.files)
    }

    /// Makes a whole state the first snapshot of a data set, unless that has one.
    pub(crate) fn import_state(
        &self,
        name: &Name,
        set: DataSetId,
        state: &AgentState,
    ) -> io::Result<()> {
        if self.catalog(name).snapshots.iter().any(|own| own.version.set == set) {
            return Ok(());
        }

        let _guard = self.guard();
        let tree = StateFiles::new(&self.content, &state.0, &[])
            .and_then(|files| files.put(&self.content, name))
            .map_err(io::Error::other)?;
        self.begin_set(name, set, tree.content)
    }
}

impl StateStore for DataFolders {
    fn content(&self) -> &ContentStore {
        &self.content
    }

    fn commit_state(
        &self,
        name: &Name,
        len: usize,
        put: &mut dyn FnMut() -> Result<StoredFolder, ContentError>,
    ) -> io::Result<()> {
        let needed = |_limit| Ok(len as u64);
        let (_guard, tree) = loop {
            let guard = self.guard();
            match put() {
                Ok(tree) => break (guard, tree),
                Err(error) if !error.is_full() => return Err(io::Error::other(error)),
                Err(error) => {
                    drop(guard);
                    if !self.shed_history(needed).map_err(io::Error::other)? {
                        return Err(io::Error::other(error));
                    }
                }
            }
        };

        // JSON is the same on every system, so the snapshot names none.
        let context = SnapshotContext::without_instance(SnapshotCause::Running);
        let capture = Capture { os: None, ..self.capture(files_of(tree), context)? };
        self.update_journal(name, |catalog| {
            if !catalog.folder.as_ref().is_some_and(|folder| folder.is_open()) {
                return Err(io::Error::other("the agent's data is closed"));
            }
            catalog.commit(&capture);
            Ok(())
        })
    }
}
