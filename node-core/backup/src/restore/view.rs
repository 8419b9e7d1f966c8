//! Contents of a backup, and the plan and progress of a restore, as people see them.

use covey_import::ImportAccess;
use covey_types::{Name, Wall};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Backup that this node has opened for reading.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct OpenedBackup {
    /// Argument `backup` of the other commands. It lasts until the node restarts.
    pub backup: String,
    /// Location of the repository, without credentials.
    pub location: String,
    /// Runs, the newest first. The first one is the default.
    pub runs: Vec<StoredRun>,
}

/// Run of a backup, as the repository has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct StoredRun {
    pub id: String,
    /// Identity of the cluster that wrote the run. A restored cluster has a new one.
    pub writer: String,
    pub time: Wall,
    /// `false` if the run was interrupted, or could not save everything.
    pub is_complete: bool,
    /// `true` if a check by this cluster has found that some of its files cannot be restored.
    pub is_damaged: bool,
}

/// Backup of one agent or replica: its last good one, as of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct StoredAgent {
    pub name: Name,
    /// Id of the restic snapshot; `None` if the backup has no files of the agent.
    pub snapshot: Option<String>,
    /// Time of the data.
    pub time: Wall,
    /// Size of all files, in bytes.
    pub size: u64,
    /// `true` if the agent had been removed by the time of the run.
    pub is_removed: bool,
    /// Sentence that says why this backup is damaged, older than the run, partial or missing.
    pub warning: Option<String>,
}

/// Changes that a restore would make.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct RestorePlan {
    /// Argument of `backup.restore`, which carries out exactly this plan.
    pub id: String,
    pub run: StoredRun,
    /// Agents, in the order of their creation.
    pub agents: Vec<PlannedRestore>,
    /// Sentences about the secrets, schedules and settings.
    pub notes: Vec<String>,
    /// Number of bytes to restore.
    pub size: u64,
}

/// Part of a [`RestorePlan`] for one agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct PlannedRestore {
    pub name: Name,
    pub action: RestoreAction,
    /// Time of the data.
    pub time: Wall,
    /// Size of all files, in bytes.
    pub size: u64,
    /// `true` if the agent ran at the time of the backup, and so starts with the confirmation.
    pub was_running: bool,
    /// Folders, files and volumes outside Covey's own folder.
    pub paths: Vec<RestoredPath>,
    /// Lines of "Gets access to".
    pub access: Vec<ImportAccess>,
    /// Sentences about what is older, missing or different from before.
    pub notes: Vec<String>,
}

/// Treatment of an agent by a restore.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum RestoreAction {
    Create,
    /// The cluster has an agent of this name, which stays as it is.
    Skip,
    /// The agent cannot be restored. The reason says what to do.
    Blocked {
        reason: String,
    },
}

/// Destination of a folder, a file or a volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct RestoredPath {
    /// Path or name on the former computer.
    pub from: String,
    /// Path or name on this computer. It equals `from` if that is free.
    pub to: String,
}

/// State of the restores on this computer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct RestoreStatus {
    /// Running transfer, or the last one since the node started.
    pub transfer: Option<RestoreTransfer>,
    /// Restore that waits for `backup.confirm` or `backup.discard`.
    pub pending: Option<PendingRestore>,
}

/// Progress of `backup.get`, `backup.put` or `backup.restore`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct RestoreTransfer {
    /// Number that the command has returned.
    pub id: u32,
    /// Agent whose files are being read.
    pub agent: Option<Name>,
    pub done_bytes: u64,
    pub total_bytes: u64,
    pub is_finished: bool,
    /// One sentence for each part that has failed. A finished transfer without any has succeeded.
    pub errors: Vec<String>,
}

/// Restored agents that are stopped until a person confirms.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct PendingRestore {
    /// Time of the backup.
    pub time: Wall,
    /// Agents that the restore has created.
    pub agents: Vec<Name>,
    /// Agents that were blocked, have failed or were interrupted. Another restore adds them.
    pub missing: Vec<Name>,
    /// `true` if the confirmation also brings back the schedules, the settings and the backup.
    pub is_whole_cluster: bool,
}

/// Result of confirming or discarding a restore.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct RestoreOutcome {
    /// Agents that were started, or removed.
    pub agents: Vec<Name>,
    /// Sentences about what is left for the person to do.
    pub notes: Vec<String>,
}
