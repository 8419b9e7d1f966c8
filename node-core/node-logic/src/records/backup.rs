//! Shared values of the cluster's backup. Only admins write them.

use std::collections::BTreeSet;

use covey_types::{
    ContentId, NodeId, Wall,
    agent::DataSetId,
    backup::{BackupOptions, BackupOutcome, BackupResult},
};
use serde::{Deserialize, Serialize};

/// Repository of the cluster, without its password and credentials.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupConfig {
    /// Id of the repository. Any other repository at the address is refused.
    pub repository: String,
    /// Random identity of this cluster in the repository.
    pub writer: String,
    /// Address in restic's notation.
    pub address: String,
    /// Hash of the file `config`, by which an admin recognizes the repository's folder without the
    /// password; `None` unless the target is a folder.
    pub folder_hash: Option<ContentId>,
    /// Random number that identifies the password and the credentials.
    pub version: u64,
    /// Admin that has tested the target.
    pub node: NodeId,
    /// Time of that test.
    pub tested: Wall,
    /// Weaknesses of the target, as sentences.
    pub warnings: Vec<String>,
}

/// Copies of the files without which the repository cannot be opened. Only admins can read them,
/// because a key file allows guessing the password.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpareFiles {
    pub config: Vec<u8>,
    /// Name and content of each key file.
    pub keys: Vec<(String, Vec<u8>)>,
}

/// Switch and options of the backup. They are apart from [`BackupConfig`], so that a change of them
/// cannot undo a concurrent change of the password.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupPlan {
    pub is_on: bool,
    pub options: BackupOptions,
}

/// Work that an admin does in the background.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BackupWork {
    /// Backup of all agents and of the cluster, followed by the removal of old backups.
    Backup,
    /// Search for damage in `all` data, or in the part whose turn it is.
    Check { all: bool },
}

/// Work that has begun.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunningBackup {
    pub work: BackupWork,
    pub node: NodeId,
    pub started: Wall,
}

/// Report of an admin about work that has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupReport {
    pub outcome: BackupOutcome,
    pub error: Option<String>,
    /// `true` if the work failed because the repository's folder is missing.
    pub lacks_folder: bool,
    /// Size of the repository, if it was measured.
    pub stored_bytes: Option<u64>,
    /// Description of damage that this work was the first to find.
    pub new_damage: Option<String>,
    /// Ids of the snapshots that cannot be restored in full.
    pub damaged_snapshots: BTreeSet<String>,
    /// Ids of those of them that still exist.
    pub affected_snapshots: BTreeSet<String>,
}

impl BackupReport {
    /// Creates a report without details.
    #[must_use]
    pub fn new(outcome: BackupOutcome, error: Option<String>) -> Self {
        let damaged_snapshots = BTreeSet::new();
        Self {
            outcome,
            error,
            lacks_folder: false,
            stored_bytes: None,
            new_damage: None,
            damaged_snapshots,
            affected_snapshots: BTreeSet::new(),
        }
    }

    /// Returns the report of work whose computer has stopped.
    #[must_use]
    pub fn interrupted() -> Self {
        let error = "Covey or its computer stopped during the work, for example in a power cut.";
        Self::new(BackupOutcome::Interrupted, Some(error.to_owned()))
    }
}

/// Results of the backups and checks of one writer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupHistory {
    /// [`BackupConfig::writer`].
    pub writer: String,
    /// [`BackupConfig::version`] at the start of the latest backup.
    pub version: u64,
    /// Number of backups and checks that have begun.
    pub starts: u64,
    pub running: Option<RunningBackup>,
    /// Latest backup that has ended.
    pub last_run: Option<BackupResult>,
    /// Latest backup that was complete or partial.
    pub last_saved: Option<BackupResult>,
    /// Start of the latest complete backup.
    pub last_complete: Option<Wall>,
    /// Failures since then.
    pub failure: Option<BackupFailure>,
    /// Latest check that has ended.
    pub last_check: Option<BackupResult>,
    /// Number of checks that ran to their end, which selects the next part.
    pub checks: u64,
    /// Start of the latest such check, or else of the first backup that saved data.
    pub checked: Option<Wall>,
    /// Work that found damage, until a later check finds none.
    pub damage: Option<BackupResult>,
    /// `true` if no backup has begun since a check found new damage.
    pub needs_repair: bool,
    /// `true` if a backup has saved data since the latest check began.
    pub is_saved_since_check: bool,
    /// Size of the repository.
    pub stored_bytes: Option<u64>,
    /// Short ids of the snapshots that were found damaged, until a later check finds them intact.
    #[serde(default)]
    pub damaged_snapshots: BTreeSet<String>,
}

/// Series of backups that failed, were interrupted or are partial.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupFailure {
    pub latest: BackupResult,
    pub count: u32,
    /// Members that were offline. Their return is a reason to try again.
    pub absent: Vec<NodeId>,
    /// [`BackupReport::lacks_folder`].
    pub lacks_folder: bool,
}

impl BackupHistory {
    /// Length of a short id, as restic shows it.
    const SHORT_ID_LEN: usize = 8;
    /// Maximum number of recorded damaged snapshots, because every member stores them: all backups
    /// of 80 agents, in 18 KB.
    const MAX_DAMAGED: usize = 2_000;

    /// Returns `true` if the snapshot with this id was found damaged.
    #[must_use]
    pub fn is_damaged(&self, snapshot: &str) -> bool {
        snapshot
            .get(..Self::SHORT_ID_LEN)
            .is_some_and(|id| self.damaged_snapshots.contains(id))
    }

    /// Records the start of work with the configuration of `version`.
    pub fn begin(&mut self, running: RunningBackup, version: u64) {
        self.starts = self.starts.wrapping_add(1);
        self.running = Some(running);
        if running.work == BackupWork::Backup {
            self.version = version;
            self.needs_repair = false;
        } else {
            self.is_saved_since_check = false;
        }
    }

    /// Records the end of the running work.
    pub fn end(&mut self, ended: Wall, report: BackupReport, absent: Vec<NodeId>) {
        let Some(RunningBackup { work, node, started }) = self.running.take() else {
            return;
        };
        self.record_damaged(work, &report);

        let BackupReport { outcome, error, lacks_folder, stored_bytes, new_damage, .. } = report;
        let result = BackupResult { node, started, ended, outcome, error };
        if new_damage.is_some() {
            self.damage = Some(BackupResult { error: new_damage, ..result });
            self.needs_repair = work != BackupWork::Backup;
        }
        if work != BackupWork::Backup {
            return self.end_check(result);
        }

        if matches!(outcome, BackupOutcome::Complete | BackupOutcome::Partial) {
            self.last_saved = Some(result.clone());
            self.checked.get_or_insert(started);
            self.is_saved_since_check = true;
        }

        if outcome == BackupOutcome::Complete {
            self.last_complete = Some(started);
            self.failure = None;
        } else if outcome != BackupOutcome::Cancelled {
            // Another kind of failure has another cause, so its retries start afresh.
            let same_kind = self
                .failure
                .take()
                .filter(|failure| failure.latest.outcome == outcome);
            let count = same_kind.map_or(1, |failure| failure.count.saturating_add(1));
            self.failure =
                Some(BackupFailure { latest: result.clone(), count, absent, lacks_folder });
        }

        self.stored_bytes = stored_bytes.or(self.stored_bytes);
        self.last_run = Some(result);
    }

    fn record_damaged(&mut self, work: BackupWork, report: &BackupReport) {
        // Only a check that runs to its end has visited every snapshot.
        if work != BackupWork::Backup
            && matches!(report.outcome, BackupOutcome::Complete | BackupOutcome::Damaged)
        {
            self.damaged_snapshots.clear();
        }

        let room = Self::MAX_DAMAGED.saturating_sub(self.damaged_snapshots.len());
        let ids = report.affected_snapshots.iter().take(room);
        self.damaged_snapshots
            .extend(ids.filter_map(|id| id.get(..Self::SHORT_ID_LEN)).map(str::to_owned));
    }

    fn end_check(&mut self, result: BackupResult) {
        let is_damaged = result.outcome == BackupOutcome::Damaged;
        if is_damaged || result.outcome == BackupOutcome::Complete {
            self.checks = self.checks.wrapping_add(1);
            self.checked = Some(result.started);

            // Known damage keeps its time, so that a dismissed problem does not return each week.
            let ended = self.damage.as_ref().map_or(result.ended, |known| known.ended);
            self.damage = is_damaged.then(|| BackupResult { ended, ..result.clone() });
        }

        self.last_check = Some(result);
    }
}

/// Result of the backups of one agent or replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentBackup {
    /// [`BackupConfig::repository`].
    pub repository: String,
    /// Data set of the agent. The backup of an earlier agent of the same name protects nothing.
    pub set: DataSetId,
    /// Latest complete backup.
    pub verified: Option<VerifiedBackup>,
    /// Reason why the latest attempt failed or is partial.
    pub error: Option<String>,
}

/// Complete backup of an agent, which has been read back.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VerifiedBackup {
    /// Id of the snapshot in the repository.
    pub snapshot: String,
    /// Time of its data.
    pub taken: Wall,
    pub bytes: u64,
    /// Sources of the mounts that it includes.
    pub mounts: BTreeSet<String>,
    /// Files that it is not meant to include, as phrases.
    pub left_out: Vec<String>,
}
