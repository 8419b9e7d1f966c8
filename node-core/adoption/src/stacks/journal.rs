//! Durable record of the unfinished adoptions and releases, with one file for each stack.
//!
//! Moving a stack from Compose to Covey (an adoption) or back (a release) takes several steps. An
//! entry is written before the steps that it covers, so that `recovery` can complete or undo them
//! after a power loss.

use std::{fs, io, path::PathBuf};

use covey_node_logic::procedures::JournalEntry;
use covey_os::{folder, task::spawn_blocking, volume};
use covey_runner::OldContainer;
use covey_types::Name;

/// Folder with the entries.
#[derive(Clone, Debug)]
pub(super) struct Journal {
    folder: PathBuf,
}

impl Journal {
    pub(super) fn new(folder: PathBuf) -> Self {
        Self { folder }
    }

    /// Returns the stacks with an entry.
    pub(super) async fn names(&self) -> Vec<Name> {
        let path = self.folder.clone();
        spawn_blocking(move || {
            // The folder does not exist until the first entry is written.
            let Ok(files) = fs::read_dir(path) else {
                return Vec::new();
            };
            files.flatten().filter_map(|file| stack_name(&file)).collect()
        })
        .await
        .unwrap_or_default()
    }

    /// Returns the entry of a stack, if it has one.
    pub(super) async fn read(&self, name: &Name) -> io::Result<Option<JournalEntry<OldContainer>>> {
        match tokio::fs::read(self.path(name)).await {
            Ok(bytes) => Ok(Some(serde_json::from_slice(&bytes)?)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Replaces the entry of a stack durably.
    pub(super) async fn write(
        &self,
        name: &Name,
        entry: &JournalEntry<OldContainer>,
    ) -> io::Result<()> {
        let journal_folder = self.folder.clone();
        let path = self.path(name);
        let bytes = serde_json::to_vec(entry)?;

        spawn_blocking(move || {
            folder::create_private(&journal_folder)?;
            // A new folder survives a power loss only once its parent is synced.
            if let Some(parent) = journal_folder.parent() {
                folder::sync(parent)?;
            }

            volume::replace_private(&path, &bytes)
        })
        .await?
    }

    /// Removes the entry of a stack durably.
    pub(super) async fn remove(&self, name: &Name) -> io::Result<()> {
        let journal_folder = self.folder.clone();
        let path = self.path(name);

        spawn_blocking(move || {
            fs::remove_file(path)?;
            folder::sync(&journal_folder)
        })
        .await?
    }

    fn path(&self, name: &Name) -> PathBuf {
        // The name of a stack may contain slashes, but the name of a file may not.
        self.folder.join(format!("{}.json", name.as_str().replace('/', "+")))
    }
}

/// Returns the stack whose entry is in `file`; the inverse of `Journal::path`.
fn stack_name(file: &fs::DirEntry) -> Option<Name> {
    let file_name = file.file_name();
    let stem = file_name.to_str()?.strip_suffix(".json")?;
    Name::new(&stem.replace('+', "/")).ok()
}
