//! Operations on data folders that run on a blocking thread, or fetch files from other nodes.

use std::{io, sync::Arc};

use covey_types::{
    Name,
    agent::{Catalog, DataOutcome, DataReport, DataSnapshot, SnapshotFiles},
};

use crate::{
    event::HostEvent,
    node_api::FetchError,
    runtime::{folders::DataFolders, host_state::HostInner},
};

impl HostInner {
    /// Reports the catalog of an agent to the node, and any history that was deleted for room.
    pub(crate) async fn report_data(&self, name: &Name, outcome: DataOutcome) {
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
        sources: &[covey_types::NodeId],
    ) -> Result<(), FetchError> {
        let size = snapshot.files.size;
        let to_fetch_error = |error: io::Error| FetchError::Store(error.to_string());
        let _guard = self.programs.folders.guard();
        let trees: Vec<_> = snapshot.trees().collect();
        for content in trees {
            loop {
                let result = self.programs.agent_api.fetch(content, sources.to_vec()).await;
                let agent = name.clone();
                let shed = move |folders: &DataFolders| {
                    folders.shed_for_fetch(&agent, content, size).map_err(io::Error::other)
                };
                if !matches!(result, Err(FetchError::Full(_)))
                    || !self.on_disk(shed).await.map_err(to_fetch_error)?
                {
                    break result?;
                }
            }
        }
        let name = name.clone();
        let snapshot = snapshot.clone();
        self.on_disk(move |folders| folders.add(&name, snapshot)).await.map_err(to_fetch_error)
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
        tokio::task::spawn_blocking(move || operation(&folders)).await.map_err(io::Error::other)?
    }

    /// Fetches a snapshot and reports the outcome. A standby node also stages its files.
    pub(crate) async fn fetch(
        &self,
        name: &Name,
        snapshot: &DataSnapshot,
        sources: &[covey_types::NodeId],
        is_standby: bool,
    ) {
        let outcome = match self.store_snapshot(name, snapshot, sources).await {
            Ok(()) => DataOutcome::Fetched,
            Err(FetchError::Unavailable(_)) => DataOutcome::Unavailable,
            Err(error) => DataOutcome::Refused(error.to_string()),
        };
        if is_standby && outcome == DataOutcome::Fetched {
            // Reports the new catalog before the staging, so that the snapshot already counts as
            // replicated. The outcome, which allows the next fetch, is reported afterwards.
            self.report_data(name, DataOutcome::Done).await;
            self.stage(name, snapshot.files).await;
        }
        self.report_data(name, outcome).await;
    }

    pub(crate) async fn update_catalog(
        &self,
        name: Name,
        change: impl FnOnce(&mut Catalog) + Send + 'static,
    ) -> io::Result<()> {
        self.on_disk(move |folders| folders.update(&name, change).map(drop)).await
    }
}
