//! Operations on data folders that run on a blocking thread, or fetch files from other nodes.
//!
//! The methods of `DataFolders` block, so async code calls them through `on_disk`. It then reports
//! the agent's *catalog*, the list of its snapshots on this node, to the node's state machine. To
//! *stage* a snapshot is to write its files beside the data folder, so that a start is quick.

use std::{io, sync::Arc};

use covey_os::task::spawn_blocking;
use covey_types::{
    ContentId, Name, NodeId,
    agent::{Catalog, DataOutcome, DataReport, DataSnapshot, PrimaryState, SnapshotFiles},
};
use tokio::sync::Mutex;

use crate::{
    event::HostEvent,
    node_api::FetchError,
    runtime::{folders::DataFolders, host_state::HostInner},
    span::agent_span,
};

impl HostInner {
    /// Returns `false` if the catalog says that another node may continue with the agent's data.
    pub(crate) fn is_primary(&self, name: &Name) -> bool {
        self.programs
            .folders
            .catalog(name)
            .primary
            .as_ref()
            .is_none_or(|primary| {
                primary.node == self.node && !matches!(primary.state, PrimaryState::Lost(_))
            })
    }

    /// Reports an agent's catalog to the node. If old snapshots of any agent were deleted to free
    /// space since the last report, the node is told about those first.
    pub(crate) async fn report_data(&self, name: &Name, outcome: DataOutcome) {
        if let DataOutcome::SnapshotFailed(error) = &outcome {
            // Snapshots of stopped agents are taken outside of any span.
            agent_span(name).in_scope(|| tracing::warn!(%error, "cannot take a snapshot"));
        }

        for (agent, count) in self.programs.folders.take_shed_counts() {
            self.emit_report(agent, DataOutcome::HistoryShed(count)).await;
        }
        self.emit_report(name.clone(), outcome).await;
    }

    async fn emit_report(&self, name: Name, outcome: DataOutcome) {
        let report = DataReport { catalog: self.programs.folders.catalog(&name), outcome };
        self.emit(HostEvent::Data { name, report }).await;
    }

    /// Fetches the files of a snapshot, and adds it to the catalog. While the store is full,
    /// deletes old snapshots if that helps, and retries.
    pub(crate) async fn store_snapshot(
        &self,
        name: &Name,
        snapshot: &DataSnapshot,
        sources: &[NodeId],
    ) -> Result<(), FetchError> {
        // Nothing else protects the fetched files from eviction until the catalog names them.
        let _guard = self.programs.folders.guard();

        let trees: Vec<_> = snapshot.trees().collect();
        for tree in trees {
            self.fetch_tree(name, tree, snapshot.files.size, sources).await?;
        }

        let name = name.clone();
        let snapshot = snapshot.clone();
        self.on_disk(move |folders| folders.add(&name, snapshot))
            .await
            .map_err(|error| FetchError::Store(error.to_string()))
    }

    /// Fetches one of a snapshot's file trees, and deletes old snapshots if it does not fit. `size`
    /// is the size of the snapshot in bytes.
    pub(crate) async fn fetch_tree(
        &self,
        name: &Name,
        tree: ContentId,
        size: u64,
        sources: &[NodeId],
    ) -> Result<(), FetchError> {
        loop {
            let result = self.programs.agent_api.fetch(tree, sources.to_vec()).await;
            if !matches!(result, Err(FetchError::Full(_))) {
                return result;
            }

            let agent = name.clone();
            let has_made_room = self
                .on_disk(move |folders| {
                    folders.shed_for_fetch(&agent, tree, size).map_err(io::Error::other)
                })
                .await
                .map_err(|error| FetchError::Store(error.to_string()))?;
            if !has_made_room {
                return result;
            }
        }
    }

    /// Stages the files of a stored snapshot. A failure is only logged, because it merely slows
    /// down the next start.
    pub(crate) async fn stage(&self, name: &Name, files: SnapshotFiles) {
        let agent = name.clone();
        if let Err(error) = self.on_disk(move |folders| folders.stage(&agent, files)).await {
            tracing::warn!(agent = %name, %error, "cannot stage the files of a snapshot");
        }
    }

    /// Runs an operation on the data folders on a blocking thread.
    pub(crate) async fn on_disk<T: Send + 'static>(
        &self,
        operation: impl FnOnce(&DataFolders) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let folders = Arc::clone(&self.programs.folders);
        let span = tracing::Span::current();
        spawn_blocking(move || {
            let _entered = span.enter();
            operation(&folders)
        })
        .await
        .map_err(io::Error::other)?
    }

    /// Fetches a snapshot and reports the outcome. The standby, the node on which the agent would
    /// continue after a failure, also stages the files.
    pub(crate) async fn fetch(
        &self,
        name: &Name,
        snapshot: &DataSnapshot,
        sources: &[NodeId],
        is_standby: bool,
        fetch_lock: &Mutex<()>,
    ) {
        // A commit of synchronous replication may need the same files. Side by side, the two
        // fetches would each transfer all of them.
        let fetching = if is_standby {
            Some(fetch_lock.lock().await)
        } else {
            None
        };
        let result = self.store_snapshot(name, snapshot, sources).await;
        drop(fetching);
        if let Err(error) = &result {
            tracing::warn!(%error, "cannot copy a snapshot to this computer");
        }

        let outcome = match result {
            Ok(()) => DataOutcome::Fetched,
            Err(FetchError::Unavailable(_)) => DataOutcome::Unavailable,
            Err(error) => DataOutcome::Refused(error.to_string()),
        };

        if is_standby && outcome == DataOutcome::Fetched {
            // Reports the new catalog before the staging, so that the snapshot already counts as
            // replicated. The outcome, which allows the next fetch, is reported afterwards.
            self.report_data(name, DataOutcome::Done).await;

            let (agent, files) = (name.clone(), snapshot.files);
            let staging = self.on_disk(move |folders| folders.stage_if_behind(&agent, files));
            if let Err(error) = staging.await {
                tracing::warn!(%error, "cannot stage the files of a snapshot");
            }
        }

        self.report_data(name, outcome).await;
    }

    /// Looks at the disks in use, and tests those that give a reason.
    pub(crate) async fn check_disks(self: &Arc<Self>) {
        let host = Arc::clone(self);
        // This fails only while the runtime shuts down.
        let _ = spawn_blocking(move || host.disks.check(&host.programs.folders)).await;
    }

    /// Changes the catalog of an agent durably.
    pub(crate) async fn update_catalog(
        &self,
        name: Name,
        change: impl FnOnce(&mut Catalog) + Send + 'static,
    ) -> io::Result<()> {
        self.on_disk(move |folders| folders.update(&name, change).map(drop))
            .await
    }
}
