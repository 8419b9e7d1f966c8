//! Reads and writes the archives of former clusters.
//!
//! A node writes an archive before it leaves its cluster for another one, so that a person can look
//! at the old state or replay it later. Each archive is one JSON file in a private folder, named
//! after the time at which the node left.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use covey_cluster_logic::{
    cluster_state::ClusterState,
    coordination::{BarrierView, CounterView, DecisionView, LockView, VariableView},
    settings::SettingChange,
};
use covey_node_logic::outbox::ExportedState;
use covey_os::{folder, volume};
use covey_types::Wall;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// State of a node before it joined another cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Archive {
    /// Time at which the node left the cluster, by its own clock. Also the id of the archive.
    pub left: Wall,
    /// State that is not replicated through Raft, such as agents and CRDT counters.
    pub state: ExportedState,
    /// State of the Raft group; `None` if the store was unreadable.
    pub group: Option<ArchivedGroup>,
}

/// State of a Raft group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ArchivedGroup {
    /// Number of applied changes.
    pub revision: u64,
    /// Settings of the cluster and of single nodes.
    pub settings: Vec<SettingChange>,
    /// Held locks, elections, semaphores and exclusive agents.
    pub locks: Vec<LockView>,
    /// Barriers in recent use.
    pub barriers: Vec<BarrierView>,
    pub counters: Vec<CounterView>,
    /// Variables with their retained previous values.
    pub variables: Vec<VariableView>,
    pub decisions: Vec<DecisionView>,
}

/// Summary of an archive.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ArchiveRow {
    /// Id of the archive: the time at which the node left the cluster, in milliseconds since 1970.
    pub id: Wall,
    pub cluster_name: String,
    /// Number of other members of the cluster that the node left.
    pub others: u32,
    pub path: String,
}

/// Error of reading an archive.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    /// No archive has this id.
    #[error("there is no archive {id}")]
    Missing { id: u64 },
    /// The archive or its folder cannot be read.
    #[error("{} cannot be read", path.display())]
    Io { path: PathBuf, source: io::Error },
    /// The file is not a valid archive.
    #[error("{} is no archive", path.display())]
    Malformed { path: PathBuf, source: serde_json::Error },
}

/// Archives of this node; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Archives {
    folder: PathBuf,
}

impl From<&ClusterState> for ArchivedGroup {
    fn from(cluster_state: &ClusterState) -> Self {
        let state = cluster_state.coordination();
        let settings =
            cluster_state
                .settings()
                .values()
                .map(|(target, key, setting)| SettingChange {
                    key: key.clone(),
                    target,
                    value: Some(setting.value.clone()),
                });

        Self {
            revision: cluster_state.revision(),
            settings: settings.collect(),
            locks: state
                .locks()
                .map(|(lock, lock_state)| LockView::new(lock, lock_state))
                .collect(),
            barriers: state
                .barriers()
                .map(|(name, barrier)| BarrierView::new(name, barrier))
                .collect(),
            counters: state
                .counters()
                .map(|(name, counter)| CounterView::new(name, *counter))
                .collect(),
            variables: state
                .variables()
                .map(|(name, variable)| VariableView::new(name, variable))
                .collect(),
            decisions: state
                .decisions()
                .map(|(name, decision)| DecisionView::new(name, decision))
                .collect(),
        }
    }
}

impl ArchivedGroup {
    /// Returns `true` if the group holds no state.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.settings.is_empty()
            && self.locks.is_empty()
            && self.barriers.is_empty()
            && self.counters.is_empty()
            && self.variables.is_empty()
            && self.decisions.is_empty()
    }
}

impl Archives {
    pub(crate) fn new(folder: PathBuf) -> Self {
        Self { folder }
    }

    /// Writes an archive; the file is durable on return.
    pub(crate) fn write(&self, archive: &Archive) -> io::Result<PathBuf> {
        folder::create_private(&self.folder)?;

        let path = self.path_of(archive.left);
        let text = serde_json::to_vec_pretty(archive)?;
        volume::replace(&path, &text)?;

        Ok(path)
    }

    /// Lists all archives, latest first; unreadable archives are skipped and logged.
    ///
    /// # Errors
    ///
    /// [`ArchiveError::Io`] for the folder.
    pub(crate) fn list(&self) -> Result<Vec<ArchiveRow>, ArchiveError> {
        let to_io_error = |source| ArchiveError::Io { path: self.folder.clone(), source };
        let entries = match fs::read_dir(&self.folder) {
            // The folder is created with the first archive.
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries.map_err(to_io_error)?,
        };

        let mut rows = Vec::new();
        for entry in entries {
            let path = entry.map_err(to_io_error)?.path();
            if path.extension().is_none_or(|extension| extension != "json") {
                continue;
            }

            match read(&path) {
                Ok(archive) => rows.push(ArchiveRow {
                    id: archive.left,
                    cluster_name: archive.state.cluster_name,
                    others: archive.state.others,
                    path: path.display().to_string(),
                }),
                Err(error) => tracing::warn!(%error, "skipping an unreadable archive"),
            }
        }

        rows.sort_by_key(|row| std::cmp::Reverse(row.id));
        Ok(rows)
    }

    /// Reads an archive.
    pub(crate) fn read(&self, id: Wall) -> Result<Archive, ArchiveError> {
        let path = self.path_of(id);
        if !path.exists() {
            return Err(ArchiveError::Missing { id: id.0 });
        }

        read(&path)
    }

    fn path_of(&self, id: Wall) -> PathBuf {
        self.folder.join(format!("{}.json", id.0))
    }
}

fn read(path: &Path) -> Result<Archive, ArchiveError> {
    let text =
        fs::read(path).map_err(|source| ArchiveError::Io { path: path.to_owned(), source })?;
    serde_json::from_slice(&text)
        .map_err(|source| ArchiveError::Malformed { path: path.to_owned(), source })
}
