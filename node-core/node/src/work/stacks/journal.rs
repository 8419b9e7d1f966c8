//! Durable record of the unfinished adoptions and releases, with one file for each stack.

use std::{fs, io, path::PathBuf};

use covey_os::{folder, volume};
use covey_runner::OldContainer;
use covey_types::Name;
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;

/// Work that remains for a stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum JournalEntry {
    /// The data is being copied; the containers of Compose are untouched.
    Copy,
    /// The containers may have stopped, and the agent may exist.
    Switch(Vec<OldContainer>),
    /// The stack runs under Covey, and the containers have to be parked.
    Park(Vec<OldContainer>),
    /// The adoption has failed for `reason`, and the containers have to come back.
    Undo { containers: Vec<OldContainer>, reason: String },
    /// The stack may have stopped, and `project` may have placeholders and `new_volumes`.
    Release { project: String, new_volumes: Vec<String>, was_running: bool },
}

/// Folder with the entries.
#[derive(Clone, Debug)]
pub(super) struct Journal(PathBuf);

impl Journal {
    pub(super) fn new(folder: PathBuf) -> Self {
        Self(folder)
    }

    /// Returns the stacks with an entry.
    pub(super) async fn names(&self) -> Vec<Name> {
        let path = self.0.clone();
        let name = |file: fs::DirEntry| {
            Name::new(&file.file_name().to_str()?.strip_suffix(".json")?.replace('+', "/")).ok()
        };
        let list =
            move || fs::read_dir(path).into_iter().flatten().flatten().filter_map(name).collect();
        spawn_blocking(list).await.unwrap_or_default()
    }

    pub(super) async fn read(&self, name: &Name) -> io::Result<Option<JournalEntry>> {
        match tokio::fs::read(self.path(name)).await {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            bytes => Ok(Some(serde_json::from_slice(&bytes?)?)),
        }
    }

    pub(super) async fn write(&self, name: &Name, entry: &JournalEntry) -> io::Result<()> {
        let (parent, path, bytes) = (self.0.clone(), self.path(name), serde_json::to_vec(entry)?);
        let write = move || {
            folder::create_private(&parent)?;
            parent.parent().map_or(Ok(()), folder::sync)?;
            volume::replace_private(&path, &bytes)
        };
        spawn_blocking(write).await?
    }

    pub(super) async fn remove(&self, name: &Name) -> io::Result<()> {
        let (parent, path) = (self.0.clone(), self.path(name));
        spawn_blocking(move || fs::remove_file(path).and_then(|()| folder::sync(&parent))).await?
    }

    fn path(&self, name: &Name) -> PathBuf {
        self.0.join(format!("{}.json", name.as_str().replace('/', "+")))
    }
}
