//! Backups of a cluster to a restic repository: their options, results and views.
//!
//! Every member may read these values. The password and the credentials are in [`target`].

pub mod target;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    Name, NodeId, Wall,
    agent::{AgentSpec, MountClass, Runtime},
};

/// Choices of the user about the nightly backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct BackupOptions {
    /// Time of day, as `HH:MM`.
    pub time: String,
    /// Name of the time zone in the IANA database.
    pub zone: String,
    pub retention: BackupRetention,
    /// Mounts without snapshots that are backed up too. They are read while their agent runs.
    pub mounts: BTreeSet<BackupMount>,
}

impl BackupOptions {
    /// Returns the default options for a time zone.
    #[must_use]
    pub fn new(zone: String) -> Self {
        let retention = BackupRetention::default();
        Self { time: "03:00".to_owned(), zone, retention, mounts: BTreeSet::new() }
    }

    /// Returns the sources of the chosen mounts of `agent`.
    #[must_use]
    pub fn mounts_of(&self, agent: &Name) -> BTreeSet<String> {
        let mounts = self.mounts.iter().filter(|mount| mount.agent == *agent);
        mounts.map(|mount| mount.source.clone()).collect()
    }
}

/// Numbers of days, weeks and months of which the last backup is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct BackupRetention {
    pub daily: u32,
    pub weekly: u32,
    pub monthly: u32,
}

impl Default for BackupRetention {
    fn default() -> Self {
        Self { daily: 7, weekly: 4, monthly: 12 }
    }
}

/// Mount of an agent that no snapshot includes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
pub struct BackupMount {
    /// Name of the agent's specification.
    pub agent: Name,
    /// Absolute path, or name of a volume.
    pub source: String,
}

impl AgentSpec {
    /// Returns `true` if the agent consists of more than its specification, and therefore has
    /// backups of its own.
    #[must_use]
    pub fn has_files(&self) -> bool {
        match &self.runtime {
            Runtime::Project(_) => true,
            Runtime::Program(program) if program.tree.is_some() => true,
            _ => self.keeps_state() || !self.host_locations().is_empty(),
        }
    }

    /// Returns the sources of the mounts that a backup includes only if they are chosen.
    #[must_use]
    pub fn backup_mount_choices(&self) -> BTreeSet<String> {
        let Runtime::Project(project) = &self.runtime else {
            return BTreeSet::new();
        };

        let mut sources = project.mount_sources();
        sources.retain(|source| {
            matches!(project.mount_class(source), MountClass::StaysHere | MountClass::NetworkShare)
        });
        sources.into_iter().map(str::to_owned).collect()
    }
}

/// State of the cluster's backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct BackupView {
    /// Address of the repository, without credentials; `None` while backups are off.
    pub repository: Option<String>,
    /// Address that was used until backups were turned off. Covey can still open it.
    pub former_repository: Option<String>,
    /// Name of the computer on which the repository was found last, if it is a folder.
    pub computer: Option<String>,
    /// Options in effect; the defaults before the first set-up.
    pub options: BackupOptions,
    /// Sentences that state what is backed up and what is left out.
    pub summary: String,
    /// `true` if every agent has a recent, complete backup, and no damage is known. Mounts that
    /// were not chosen do not count.
    pub is_healthy: bool,
    /// Backup or check that is running.
    pub progress: Option<BackupProgress>,
    /// Latest backup that has ended.
    pub last_run: Option<BackupResult>,
    /// Latest check that has ended.
    pub last_check: Option<BackupResult>,
    /// Start of the latest complete backup.
    pub last_complete: Option<Wall>,
    /// Time of the next backup or retry.
    pub next_run: Option<Wall>,
    /// Size of the repository, in bytes.
    pub stored_bytes: Option<u64>,
    /// Agents with files. The others need only their specification, which every backup includes.
    pub agents: Vec<AgentBackupView>,
    /// Mounts that can be chosen in [`BackupOptions::mounts`], including the chosen ones.
    pub mount_choices: Vec<BackupMount>,
    /// Weaknesses of the set-up, as sentences.
    pub warnings: Vec<String>,
}

/// State of the backup of one agent or replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AgentBackupView {
    pub name: Name,
    /// Time of the data in its latest complete, verified backup; `None` without one.
    pub taken: Option<Wall>,
    /// Size of its files in that backup, in bytes.
    pub bytes: Option<u64>,
    /// Reason why the latest backup of the agent failed or is partial.
    pub error: Option<String>,
    /// Folders, volumes and files of the agent that backups leave out, as phrases.
    pub left_out: Vec<String>,
}

/// Progress of a backup or a check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct BackupProgress {
    /// Admin that does the work.
    pub node: NodeId,
    pub started: Wall,
    pub step: BackupStep,
    /// Agent that is being backed up.
    pub agent: Option<Name>,
    pub agents_done: u32,
    pub agents_total: u32,
    /// Files handled so far, including unchanged ones.
    pub files: u64,
    /// Bytes handled so far, including those of unchanged files.
    pub bytes: u64,
    /// Bytes written to the target so far.
    pub uploaded_bytes: u64,
    /// Lock of another program that holds up the step, as a phrase with the longest wait.
    #[serde(default)]
    pub awaited_lock: Option<String>,
}

impl BackupProgress {
    /// Returns the progress of work that has just begun.
    #[must_use]
    pub fn new(node: NodeId, started: Wall) -> Self {
        Self {
            node,
            started,
            step: BackupStep::Connecting,
            agent: None,
            agents_done: 0,
            agents_total: 0,
            files: 0,
            bytes: 0,
            uploaded_bytes: 0,
            awaited_lock: None,
        }
    }
}

/// Step of a backup or a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum BackupStep {
    /// Opening the repository.
    Connecting,
    /// Saving the agents, one after the other.
    Agents,
    /// Saving the settings, schedules and secrets.
    Cluster,
    /// Removing old backups.
    Pruning,
    /// Reading stored data to find damage.
    Checking,
}

/// Backup or check that has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct BackupResult {
    /// Admin that did the work.
    pub node: NodeId,
    pub started: Wall,
    pub ended: Wall,
    pub outcome: BackupOutcome,
    /// Cause and remedy; `None` if the work is complete or was cancelled.
    pub error: Option<String>,
}

/// Outcome of a backup or a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum BackupOutcome {
    /// Every part was saved and read back, or the check found no damage.
    Complete,
    /// Some agents or files are missing or out of date, or old backups could not be removed.
    Partial,
    /// The target could not be used.
    Failed,
    /// Covey or its computer stopped during the work.
    Interrupted,
    /// A person cancelled the work.
    Cancelled,
    /// The check found damage.
    Damaged,
}
