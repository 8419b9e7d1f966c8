//! One backup or check, from opening the repository to the report of its outcome.

use std::{collections::BTreeSet, sync::Arc};

use covey_node::NodeHandle;
use covey_node_logic::{
    Node,
    node::BackupCommand,
    records::{AgentBackup, BackupReport, BackupWork, VerifiedBackup},
};
use covey_os::task::spawn_blocking;
use covey_restic::{
    CheckPart, CheckReport, Labels, PruneReport, Repository, RepositoryError, Retention, Writer,
    storage::{Patience, Storage, StorageError},
};
use covey_types::{
    Name, Wall,
    backup::{BackupOptions, BackupOutcome, BackupRetention, BackupStep},
};
use tokio::sync::watch;

use super::{
    BackupError, access,
    activity::{Activity, ActivityClaim},
    blocking,
    contents::{self, ContentsError, SavedSnapshot},
    own_backup::{OwnBackup, REPLACED_DISK_ADVICE, random_id},
    spare_files,
};

/// Number of weekly checks that together read all data. A larger part would keep a slow connection
/// busy into the day.
const CHECK_PARTS: u64 = 26;
/// Maximum length of a recorded error in characters, because every member stores it.
const MAX_ERROR_CHARS: usize = 1_000;
/// Maximum number of omissions that are recorded for an agent, for the same reason.
const MAX_LEFT_OUT: usize = 20;

/// Work on an open repository.
struct BackupRun<'a> {
    node: &'a NodeHandle,
    activity: &'a Activity,
    repository: Repository,
    /// Name of this computer, for snapshots and locks.
    host: String,
    options: BackupOptions,
}

/// Does `work`, and records its outcome.
pub(super) async fn run(node: NodeHandle, own: OwnBackup, work: BackupWork, claim: ActivityClaim) {
    let _awake = node.workload().keep_awake();

    let report = match connect_and_run(&node, &own, work, &claim.activity).await {
        Ok(report) => report,
        Err(_) if claim.activity.progress.is_cancelled() => {
            BackupReport::new(BackupOutcome::Cancelled, None)
        }
        Err(error) => {
            let lacks_folder =
                own.config.folder_hash.is_some() && access::find_folder(&node).await == Ok(None);
            let error = describe_failure(error, &own.config.address);
            BackupReport {
                lacks_folder,
                ..BackupReport::new(BackupOutcome::Failed, sentences(&[error]))
            }
        }
    };

    tracing::info!(?work, outcome = ?report.outcome, error = report.error, "backup work ended");
    record(&node, BackupCommand::End(report)).await;
    drop(claim);
}

/// Shares a report about the work. A failure does not end the work, because a backup is most urgent
/// when the disk of the node is full or failing.
pub(super) async fn record(node: &NodeHandle, command: BackupCommand) {
    if let Err(error) = access::execute(node, command).await {
        tracing::warn!(%error, "state of the backup was not stored");
    }
}

async fn connect_and_run(
    node: &NodeHandle,
    own: &OwnBackup,
    work: BackupWork,
    activity: &Activity,
) -> Result<BackupReport, BackupError> {
    let host = access::computer_name(node, node.id()).await?;
    let options = node.read(Node::backup_options).await?.ok_or(BackupError::Off)?;
    let target = watch::Sender::new(own.access.target.clone());
    let cancelled = Arc::clone(&activity.cancelled);
    let storage = access::open_target(node, target, Patience::Background, cancelled).await?;

    let (repository, repaired_files) = open_or_repair(node, own, &storage).await?;
    let repository = repository.with_lock_owner(&node.id().to_string());
    let run = BackupRun { node, activity, repository, host, options };
    match work {
        BackupWork::Backup => run.back_up(repaired_files).await,
        BackupWork::Check { all } => run.check(all, repaired_files).await,
    }
}

/// Opens the repository, and returns it with the files that had to be repaired for that.
async fn open_or_repair(
    node: &NodeHandle,
    own: &OwnBackup,
    storage: &Arc<dyn Storage>,
) -> Result<(Repository, Vec<String>), BackupError> {
    let error = match own.open(Arc::clone(storage)).await {
        Err(BackupError::Repository(
            error @ (RepositoryError::DamagedSetup(_) | RepositoryError::WrongPassword),
        )) => error,
        result => return Ok((result?, Vec::new())),
    };

    let spares = node.read(Node::backup_spare_files).await?.unwrap_or_default();
    let damaged_storage = Arc::clone(storage);
    let repaired = blocking(move || spare_files::repair(&*damaged_storage, spares)).await?;
    if repaired.is_empty() {
        return Err(error.into());
    }
    Ok((own.open(Arc::clone(storage)).await?, repaired))
}

impl BackupRun<'_> {
    async fn back_up(&self, mut damaged_files: Vec<String>) -> Result<BackupReport, BackupError> {
        let mut gaps = match self.save(&mut damaged_files).await {
            Ok(gaps) => gaps,
            Err(full @ BackupError::Repository(RepositoryError::Storage(StorageError::Full))) => {
                // Without pruning, a shorter retention could never make room for the next attempt.
                if let Err(error) = self.prune().await {
                    tracing::warn!(%error, "full repository was not pruned");
                }
                return Err(full);
            }
            Err(error) => return Err(error),
        };

        let mut stored_bytes = None;
        let mut new_damage = None;
        match self.prune().await {
            Ok(pruned) => {
                stored_bytes = Some(pruned.stored_bytes);
                damaged_files.extend(pruned.damaged_files);
            }
            // A retry helps only if an unreadable file is one of the latest snapshots.
            Err(BackupError::Repository(error @ RepositoryError::Unreadable(_))) => {
                if !self.missing_snapshots().await?.is_empty() {
                    gaps.push("the latest backup of an agent can't be read".to_owned());
                }
                new_damage = sentences(&[error.to_string()]);
            }
            // The data is saved, and the next run removes the old backups.
            Err(BackupError::Repository(RepositoryError::Locked { .. })) => {}
            Err(_) if self.activity.progress.is_cancelled() => {}
            Err(error) => gaps.push(format!("old backups could not be removed: {error}")),
        }

        let outcome = if gaps.is_empty() {
            BackupOutcome::Complete
        } else {
            BackupOutcome::Partial
        };
        let mut report = BackupReport {
            stored_bytes,
            new_damage,
            ..BackupReport::new(outcome, sentences(&gaps))
        };
        if !damaged_files.is_empty() {
            // The check only adds the affected snapshots, so the damage is reported without it too.
            let findings = self.find_damage(CHECK_PARTS).await.unwrap_or_default();

            // This run may have built on the damaged data. Its retry stores that data again.
            let started = self.activity.view().started;
            if findings
                .affected
                .iter()
                .any(|snapshot| snapshot.labels.time_ms == started.0)
            {
                gaps.push("a part of this backup is damaged in the storage".to_owned());
                report.outcome = BackupOutcome::Partial;
                report.error = sentences(&gaps);
            }
            add_damage(&mut report, &CheckReport { damaged_files, ..findings });
        }
        Ok(report)
    }

    /// Writes the snapshots under a lock of the repository, and returns what they lack.
    async fn save(&self, damaged_files: &mut Vec<String>) -> Result<Vec<String>, BackupError> {
        let repository = self.repository.clone();
        let host = self.host.clone();
        let progress = self.activity.progress.clone();
        let writer = Arc::new(blocking(move || repository.writer(&host, &progress)).await?);

        let result = self.save_snapshots(&writer).await;
        damaged_files.extend(writer.damaged_files());

        // Releasing the lock blocks.
        let _ = spawn_blocking(move || drop(writer)).await;
        result
    }

    async fn save_snapshots(&self, writer: &Arc<Writer>) -> Result<Vec<String>, BackupError> {
        let started = self.activity.view().started;
        let labels = Labels {
            writer: self.activity.writer.clone(),
            run: random_id()?,
            sequence: writer.next_sequence(),
            agent: None,
            data_set: String::new(),
            complete: true,
            live: false,
            time_ms: started.0,
            data_time_ms: started.0,
        };

        let names = self.agents_by_size().await?;
        let mut gaps = Vec::new();
        for (done, name) in names.iter().enumerate() {
            self.activity.begin_agent(name, done, names.len());
            if let Some(gap) = self.save_agent(writer, labels.clone(), name).await? {
                gaps.push(format!("agent {name}: {gap}"));
            }
        }

        self.activity.begin_step(BackupStep::Cluster);
        match contents::back_up_cluster(self.node, writer, labels).await {
            Ok(saved) => gaps.extend(saved.gaps),
            Err(error) => {
                gaps.push(format!("settings and secrets: {}", self.gap_or_failure(error)?));
            }
        }
        Ok(gaps)
    }

    /// Returns the agents to back up, small ones first, so that a photo library that takes days or
    /// fills the target does not keep a password manager waiting.
    async fn agents_by_size(&self) -> Result<Vec<Name>, BackupError> {
        let mut names = contents::instances(self.node).await?;
        let options = self.options.clone();

        let sorted = self.node.read(move |node| {
            names.sort_by_cached_key(|name| {
                let has_live_mounts = node
                    .spec(name)
                    .is_some_and(|spec| !options.mounts_of(&spec.name).is_empty());
                (
                    has_live_mounts,
                    node.agent(name).and_then(|agent| agent.data).map(|data| data.size),
                )
            });
            names
        });
        Ok(sorted.await?)
    }

    /// Backs up one agent, and records the result. Returns what its backup lacks.
    async fn save_agent(
        &self,
        writer: &Arc<Writer>,
        labels: Labels,
        name: &Name,
    ) -> Result<Option<String>, BackupError> {
        let agent = name.clone();
        let desired = self
            .node
            .read(move |node| node.spec(&agent).cloned().zip(node.data_set(&agent)));
        let Some((spec, set)) = desired.await? else {
            return Ok(None);
        };

        let live = self.options.mounts_of(&spec.name);
        let repository = self.repository.id().to_owned();
        let mut backup = AgentBackup { repository, set, verified: None, error: None };
        match contents::back_up_agent(self.node, writer, labels, name, &live).await {
            Ok(saved) if saved.gaps.is_empty() => backup.verified = Some(verified(saved)),
            Ok(saved) => backup.error = sentences(&saved.gaps),
            Err(ContentsError::Removed) => return Ok(None),
            Err(error) => backup.error = sentences(&[self.gap_or_failure(error)?]),
        }

        let gap = backup.error.clone();
        if let Some(error) = &gap {
            covey_runner::agent_span(name)
                .in_scope(|| tracing::warn!(%error, "backup is incomplete"));
        }

        record(self.node, BackupCommand::RecordAgent { name: name.clone(), backup }).await;
        Ok(gap)
    }

    /// Returns the text of an error that affects one snapshot, and fails if it affects all.
    fn gap_or_failure(&self, error: ContentsError) -> Result<String, BackupError> {
        match error {
            _ if self.activity.progress.is_cancelled() => Err(RepositoryError::Cancelled.into()),
            ContentsError::Repository(
                error @ (RepositoryError::Storage(_) | RepositoryError::LockLost),
            ) => Err(error.into()),
            ContentsError::Repository(RepositoryError::Source { reason }) => {
                Ok(contents::unreadable_gap(&self.host, &[reason]))
            }
            error => Ok(error.to_string()),
        }
    }

    /// Removes old backups.
    async fn prune(&self) -> Result<PruneReport, BackupError> {
        self.activity.begin_step(BackupStep::Pruning);

        // The retention is read again, because a person may have raised it during the backup.
        let options = self.node.read(Node::backup_options).await?.ok_or(BackupError::Off)?;
        let BackupRetention { daily, weekly, monthly } = options.retention;
        let retention = Retention { daily, weekly, monthly };

        let repository = self.repository.clone();
        let host = self.host.clone();
        let writer = self.activity.writer.clone();
        let progress = self.activity.progress.clone();
        blocking(move || repository.prune(&host, &writer, &retention, &progress)).await
    }

    async fn check(
        &self,
        all: bool,
        repaired_files: Vec<String>,
    ) -> Result<BackupReport, BackupError> {
        let mut findings = self.find_damage(if all { 1 } else { CHECK_PARTS }).await?;
        findings.damaged_files.extend(self.missing_snapshots().await?);
        findings.damaged_files.extend(repaired_files);
        if findings.is_sound() {
            return Ok(BackupReport::new(BackupOutcome::Complete, None));
        }

        let mut report = BackupReport::new(BackupOutcome::Damaged, describe_damage(&findings));
        add_damage(&mut report, &findings);
        Ok(report)
    }

    /// Checks the structure of the repository, and the next of `parts` parts of its data.
    async fn find_damage(&self, parts: u64) -> Result<CheckReport, BackupError> {
        self.activity.begin_step(BackupStep::Checking);
        let part =
            CheckPart { index: self.node.read(Node::backup_history).await?.checks, of: parts };

        let repository = self.repository.clone();
        let host = self.host.clone();
        let progress = self.activity.progress.clone();
        blocking(move || repository.check(&host, part, &progress)).await
    }

    /// Returns the ids of the agents' latest backups that are gone. The repository itself keeps no
    /// trace of a deleted snapshot.
    async fn missing_snapshots(&self) -> Result<BTreeSet<String>, BackupError> {
        let names = contents::instances(self.node).await?;
        let recorded = self.node.read(move |node| {
            let backups = names
                .iter()
                .filter_map(|name| node.agent_backup(name)?.verified.as_ref());
            BTreeSet::from_iter(backups.map(|backup| backup.snapshot.clone()))
        });
        let mut missing = recorded.await?;

        let repository = self.repository.clone();
        for snapshot in blocking(move || repository.snapshots()).await?.snapshots {
            missing.remove(&snapshot.id);
        }
        Ok(missing)
    }
}

fn verified(saved: SavedSnapshot) -> VerifiedBackup {
    let SavedSnapshot { snapshot, mounts, left_out, .. } = saved;
    let taken = Wall(snapshot.labels.data_time_ms);
    let left_out = left_out
        .iter()
        .take(MAX_LEFT_OUT)
        .map(|text| {
            text.trim_start_matches("Not in the backup: ")
                .trim_end_matches('.')
                .to_owned()
        })
        .collect();
    VerifiedBackup { snapshot: snapshot.id, taken, bytes: snapshot.bytes, mounts, left_out }
}

/// Words an error for a repository that has worked before, so no person has mistyped anything.
fn describe_failure(error: BackupError, address: &str) -> String {
    match error {
        BackupError::Repository(RepositoryError::NoRepository) => {
            format!("{}. {REPLACED_DISK_ADVICE}", StorageError::Vanished(address.to_owned()))
        }
        BackupError::Repository(RepositoryError::WrongPassword) => format!(
            "the password no longer opens the backup at {address}. Check that the right disk is \
             connected. If you changed the password with restic, enter the new one in the backup's \
             settings"
        ),
        error => error.to_string(),
    }
}

fn add_damage(report: &mut BackupReport, findings: &CheckReport) {
    if !findings.damaged_files.is_empty() {
        report.new_damage = describe_damage(findings);
    }

    // A missing snapshot is listed among the files, under its id.
    let affected = findings.affected.iter().map(|snapshot| &snapshot.id);
    report.affected_snapshots = affected.clone().cloned().collect();
    report.damaged_snapshots = affected.chain(&findings.damaged_files).cloned().collect();
}

fn describe_damage(findings: &CheckReport) -> Option<String> {
    let advice = if findings.damaged_files.is_empty() {
        "earlier damage has destroyed files that Covey can't upload again. This lasts until the \
         affected backups expire"
    } else {
        "files in the backup's storage were damaged or missing, so its disk may be failing. Covey \
         uploads your current data again. After that, click \"Check…\" on the Backup page, or run \
         `covey backup check`"
    };
    let mut parts = Vec::new();
    if !findings.unreadable_files.is_empty() {
        parts.push(RepositoryError::Unreadable(findings.unreadable_files.clone()).to_string());
    }
    if !findings.damaged_files.is_empty() || !findings.affected.is_empty() {
        parts.push(advice.to_owned());
    }

    let agents = findings
        .affected
        .iter()
        .map(|snapshot| snapshot.labels.agent.as_deref());
    let names: BTreeSet<&str> = agents.map(|agent| agent.unwrap_or("the settings")).collect();
    if !names.is_empty() {
        parts.push(format!(
            "some backups of {} can't be restored in full",
            Vec::from_iter(names).join(", ")
        ));
    }
    sentences(&parts)
}

/// Joins texts as sentences, up to [`MAX_ERROR_CHARS`]; `None` if there are none.
fn sentences(parts: &[String]) -> Option<String> {
    let mut sentences = Vec::new();
    for part in parts {
        let mut letters = part.trim_end_matches('.').chars();
        let first = letters.next().unwrap_or(' ');
        sentences.push(format!("{}{}.", first.to_uppercase(), letters.as_str()));
    }

    let mut text = sentences.join(" ");
    if let Some((end, _)) = text.char_indices().nth(MAX_ERROR_CHARS) {
        text.replace_range(end.., "…");
    }
    (!text.is_empty()).then_some(text)
}
