//! Operations on the data of agents that need no running instance.
//!
//! The node's state machine decides what happens to an agent's data folder, and these methods carry
//! it out. They use these terms:
//!
//! - An agent's *catalog* lists its snapshots on this node, and the state of its data folder.
//! - A folder is *open* from the start of a run until the snapshot after the run's end. After that
//!   snapshot it is *closed*: the agent has made no changes that could still be lost.
//! - The *primary* of a folder is the node that used it last.
//! - A *replacement* exchanges the folder's files, as a restore does. The new files are first
//!   *staged*, which means written to the disk without touching the files in use.
//! - A *place* is a bind mount or a volume in which a stack keeps data outside the node's folder.

use std::{io, sync::Arc};

use covey_os::timer;
use covey_types::{
    ContentId, Epoch, Name,
    agent::{
        Catalog, DataOperation, DataOutcome, DataSetId, DataStart, FolderState, Replacement,
        ReplacementStage, ReplacementStep,
    },
    disk_fault::DiskFault,
};
use tokio::sync::oneshot;
use tracing::Instrument as _;

use super::Host;
use crate::{
    node_api::FetchError,
    runtime::{container::places::recreate_volume, disks::DiskMonitor, table::InstanceLookup},
    span::agent_span,
};

impl Host {
    /// Returns the catalogs of all agents with data on this node.
    #[must_use]
    pub fn catalogs(&self) -> Vec<(Name, Arc<Catalog>)> {
        self.inner.programs.folders.catalogs()
    }

    /// Returns the catalog of an agent, which is empty if this node has nothing of it.
    #[must_use]
    pub fn catalog(&self, name: &Name) -> Arc<Catalog> {
        self.inner.programs.folders.catalog(name)
    }

    /// Watches the disks in use for [`Self::disk_faults`]. Never ends.
    pub async fn watch_disks(&self) {
        loop {
            self.inner.check_disks().await;
            timer::pause(DiskMonitor::INTERVAL).await;
        }
    }

    /// Returns the disks in use that have failed. Only Linux tests them.
    #[must_use]
    pub fn disk_faults(&self) -> Vec<DiskFault> {
        self.inner.disks.faults()
    }

    /// Records that a client has reached an instance. If its data later conflicts with another
    /// version, it counts as having been in use.
    pub fn mark_served(&self, name: &Name, epoch: Epoch) {
        if let InstanceLookup::Found(agent) = self.table.find(name, epoch)
            && let Some(folder) = &agent.folder
        {
            folder.mark_served();
        }
    }

    /// Performs an operation on the data of an agent, and emits
    /// [`HostEvent::Data`](crate::HostEvent::Data).
    pub async fn operate_on_data(&self, name: Name, operation: DataOperation) {
        let span = agent_span(&name);
        self.perform(name, operation).instrument(span).await;
    }

    async fn perform(&self, name: Name, operation: DataOperation) {
        let title = title_of(&operation);
        let host = &self.inner;
        let agent = name.clone();

        // Operations with an outcome of their own report it and return. The others report `Done`.
        let result = match operation {
            DataOperation::Fetch { snapshot, sources, is_standby } => {
                let reception = self.commits.reception(&name);
                return host
                    .fetch(&name, &snapshot, &sources, is_standby, &reception.fetching)
                    .await;
            }
            DataOperation::SetCommitPolicy(policy) => return self.set_commit_policy(&name, policy),
            DataOperation::Close(primary) => {
                let outcome = match self.close_folder(&name, primary).await {
                    Ok(outcome) => outcome,
                    Err(error) => DataOutcome::SnapshotFailed(error.to_string()),
                };
                return host.report_data(&name, outcome).await;
            }
            DataOperation::Replace(replacement, step) => {
                let id = replacement.id;
                let result = match step {
                    ReplacementStep::Prepare => self.prepare_replacement(agent, *replacement).await,
                    ReplacementStep::Apply(base) => {
                        self.apply_replacement(agent, base, replacement).await
                    }
                };

                let failure = result.err().map(|error| error.to_string());
                if let Some(error) = &failure {
                    tracing::warn!(operation = title, %error, "data operation failed");
                }
                return host
                    .report_data(&name, DataOutcome::ReplacementStep { id, failure })
                    .await;
            }
            DataOperation::AbandonReplacement(id) => {
                host.on_disk(move |folders| {
                    // The catalog is updated even if the staged files cannot be removed.
                    let unstaged = folders.unstage(&agent);
                    folders.update(&agent, |catalog| catalog.abandon_replacement(id))?;
                    unstaged
                })
                .await
            }
            DataOperation::RecordPrimary(primary) => {
                host.update_catalog(agent, |catalog| catalog.record_primary(primary))
                    .await
            }
            DataOperation::RecordCopies(copies) => {
                host.update_catalog(agent, |catalog| catalog.copies = copies).await
            }
            DataOperation::RecordSynchronousStandby(standby) => {
                host.update_catalog(agent, move |catalog| catalog.synchronous_standby = standby)
                    .await
            }
            DataOperation::Confirm(confirmation) => {
                host.update_catalog(agent, move |catalog| catalog.confirm(confirmation))
                    .await
            }
            DataOperation::Forget(ids) => {
                host.update_catalog(agent, move |catalog| catalog.forget(&ids)).await
            }
            DataOperation::ReleaseEdits(version) => {
                host.update_catalog(agent, move |catalog| catalog.release_edits(&version))
                    .await
            }
            DataOperation::EndTrial(update) => {
                host.update_catalog(agent, move |catalog| catalog.end_trial(update))
                    .await
            }
            DataOperation::Retire(version) => {
                host.on_disk(move |folders| folders.retire(&agent, &version)).await
            }
            DataOperation::ImportState { set, state } => {
                host.on_disk(move |folders| folders.import_state(&agent, set, &state))
                    .await
            }
            DataOperation::EndStandby => host.on_disk(move |folders| folders.unstage(&agent)).await,
        };

        if let Err(error) = result {
            tracing::warn!(operation = title, %error, "data operation failed; retrying");
        }
        host.report_data(&name, DataOutcome::Done).await;
    }

    /// Snapshots the folder of an agent, if this node has one, whether or not the agent runs. Emits
    /// [`HostEvent::Data`](crate::HostEvent::Data).
    ///
    /// # Errors
    ///
    /// The folder may have changes that are in no snapshot.
    pub async fn snapshot_now(&self, name: &Name) -> io::Result<()> {
        if self.catalog(name).folder.is_none() {
            return Ok(());
        }

        // A snapshot pauses the program. If the caller cancelled it halfway, the program could stay
        // paused, so the snapshot runs in a task of its own.
        let host = self.clone();
        let name = name.clone();
        let (sender, result) = oneshot::channel();
        self.inner.tasks.spawn(async move {
            let _caller_gone = sender.send(host.snapshot_folder(&name).await);
        });

        result.await.map_err(io::Error::other)?
    }

    /// Snapshots the databases that `client` uses in other stacks, if it is about to try a new
    /// version. A person can then undo what that version does to them.
    pub(super) async fn snapshot_databases(&self, client: &Name) -> io::Result<()> {
        let host = &self.inner;

        for (name, update) in host.programs.agent_api.databases_to_snapshot(client.clone()).await {
            let catalog = self.catalog(&name);
            if catalog.folder.is_none() || catalog.has_snapshot_before(&update) {
                continue;
            }

            self.snapshot_now(&name)
                .await
                .map_err(|error| io::Error::other(format!("its database in {name}: {error}")))?;
            host.update_catalog(name.clone(), move |catalog| catalog.label_before(update))
                .await?;
            host.report_data(&name, DataOutcome::Done).await;
        }

        Ok(())
    }

    /// Snapshots each stopped agent's folder if a person has changed files in it. Emits
    /// [`HostEvent::Data`](crate::HostEvent::Data) for each of them.
    pub async fn snapshot_changed_folders(&self) {
        for (name, catalog) in self.catalogs() {
            if catalog.folder.as_ref().is_none_or(FolderState::is_open) {
                continue;
            }

            let agent = name.clone();
            let snapshot = self.inner.on_disk(move |folders| {
                let _eviction_guard = folders.guard();
                Ok(folders.needs_closed_snapshot(&agent) && folders.snapshot_closed(&agent)?)
            });
            let outcome = match snapshot.await {
                // The folder is unchanged, or is in use again, so there is nothing to report.
                Ok(false) => continue,
                Ok(true) => DataOutcome::Verified,
                Err(error) => DataOutcome::SnapshotFailed(error.to_string()),
            };
            self.inner.report_data(&name, outcome).await;
        }
    }

    /// Snapshots a closed folder directly, and an open folder through its running instance.
    async fn snapshot_folder(&self, name: &Name) -> io::Result<()> {
        let host = &self.inner;
        let agent = name.clone();
        let is_closed = host.on_disk(move |folders| folders.snapshot_closed(&agent)).await?;
        if is_closed {
            host.report_data(name, DataOutcome::Done).await;
            return Ok(());
        }

        // If the folder is open but has no instance, the last run ended without its final snapshot.
        let not_closed = || io::Error::other("the snapshot after its last run is missing");
        let agent = self.table.latest(name).ok_or_else(not_closed)?;
        let folder = agent.folder.as_ref().ok_or_else(not_closed)?;
        folder.snapshot_and_report(host, &agent.instance).await
    }

    /// Makes the stored tree `content` the first snapshot of a new data set. Emits
    /// [`HostEvent::Data`](crate::HostEvent::Data).
    ///
    /// # Errors
    ///
    /// The tree is incomplete, the store is full, or an agent of this name still runs on this node.
    pub async fn begin_data_set(
        &self,
        name: &Name,
        set: DataSetId,
        content: ContentId,
    ) -> io::Result<()> {
        let agent = name.clone();
        self.inner
            .on_disk(move |folders| folders.begin_set(&agent, set, content))
            .await?;
        self.inner.report_data(name, DataOutcome::Done).await;
        Ok(())
    }

    /// Fetches and stages the new files of a replacement, while the agent may still run.
    async fn prepare_replacement(&self, name: Name, replacement: Replacement) -> io::Result<()> {
        let Replacement { id, content, sources, .. } = replacement.clone();
        let host = &self.inner;
        // Keeps the store from evicting the fetched files before the catalog refers to them.
        let _eviction_guard = host.programs.folders.guard();

        let agent = name.clone();
        host.on_disk(move |folders| folders.check_replaceable(&agent)).await?;

        // Verifying marks damaged objects as missing, so that the fetch replaces them.
        let agent = name.clone();
        host.on_disk(move |folders| folders.verify(&agent, content)).await?;
        let result = host.programs.agent_api.fetch(content, sources).await;
        if matches!(result, Err(FetchError::Unavailable(_))) {
            return Err(io::Error::other("the new files are damaged, or on no reachable computer"));
        }
        result.map_err(|error| io::Error::other(error.to_string()))?;

        self.recover_deleted_places(&name).await?;

        // Staging now only shortens the agent's downtime, so the replacement survives a failure.
        let agent = name.clone();
        let staging = host.on_disk(move |folders| folders.stage_replacement(&agent, &replacement));
        if let Err(error) = staging.await {
            tracing::debug!(%error, "new files are staged only after the stop");
        }

        let stage = ReplacementStage::Prepared { id, content };
        host.update_catalog(name, move |catalog| catalog.replacement = Some(stage))
            .await
    }

    /// Recreates the bind mounts and volumes that a person has deleted. The old files are
    /// snapshotted before a replacement, and that snapshot would fail while a place is missing.
    async fn recover_deleted_places(&self, name: &Name) -> io::Result<()> {
        let agent = name.clone();
        let deleted = self
            .inner
            .on_disk(move |folders| folders.recover_deleted(&agent))
            .await?;
        for grant in &deleted {
            recreate_volume(grant).await?;
        }

        // The missing places may have prevented the snapshot after the last run, so take it now.
        if !deleted.is_empty()
            && let Some(folder) = self.catalog(name).folder.clone()
            && folder.is_open()
        {
            let outcome = self.close_folder(name, folder.primary).await?;
            self.inner.report_data(name, outcome).await;
        }
        Ok(())
    }

    /// Makes the prepared files the agent's data, in place of the data that `base` describes.
    async fn apply_replacement(
        &self,
        name: Name,
        base: Box<DataStart>,
        replacement: Box<Replacement>,
    ) -> io::Result<()> {
        self.stop_retained(&name).await;
        let _eviction_guard = self.inner.programs.folders.guard();

        // Fetch the snapshot that is being replaced, so that this node has the old data as well as
        // the new. This may fail, because damage to that snapshot can be why it is replaced.
        if let Some(parent) = &base.snapshot
            && let Err(error) = self.inner.store_snapshot(&name, parent, &base.sources).await
        {
            tracing::info!(%error, "cannot fetch the replaced snapshot; it stays on its nodes only");
        }

        self.inner
            .on_disk(move |folders| folders.apply_replacement(&name, &base, &replacement))
            .await
    }
}

/// Names an operation for the log.
fn title_of(operation: &DataOperation) -> &'static str {
    match operation {
        DataOperation::Fetch { .. } => "copy a snapshot",
        DataOperation::RecordPrimary(_) => "record which computer used the data last",
        DataOperation::RecordCopies(_) => "record the copies on other computers",
        DataOperation::RecordSynchronousStandby(_) => "record the standby",
        DataOperation::Confirm(_) => "record whether another computer may have taken over",
        DataOperation::Close(_) => "take the final snapshot",
        DataOperation::Retire(_) => "delete the unused data folder",
        DataOperation::ReleaseEdits(_) => "allow overwriting the edited folder",
        DataOperation::EndStandby => "delete the files kept for a takeover",
        DataOperation::Forget(_) => "delete snapshots",
        DataOperation::EndTrial(_) => "record the end of an update",
        DataOperation::Replace(_, ReplacementStep::Prepare) => "prepare a restore or an import",
        DataOperation::Replace(_, ReplacementStep::Apply(_)) => "apply a restore or an import",
        DataOperation::AbandonReplacement(_) => "cancel a restore or an import",
        DataOperation::SetCommitPolicy(_) => "set the policy for commits",
        DataOperation::ImportState { .. } => "convert a stored state",
    }
}
