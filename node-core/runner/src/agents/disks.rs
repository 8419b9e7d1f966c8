//! Choice of the disk on which this computer keeps its snapshots.

use std::{io, path::PathBuf, sync::Arc, time::Duration};

use covey_os::timer;
use covey_types::{Name, agent::DataOutcome};
use tokio::sync::oneshot;

use super::Host;
use crate::runtime::folders::SnapshotDisk;

/// Interval of the check that the chosen disks are mounted.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Delay after a failed move, whose next attempt reads all copied files again.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

impl Host {
    /// Returns the place of the snapshots. Does not access a disk.
    #[must_use]
    pub fn snapshot_disk(&self) -> SnapshotDisk {
        self.inner.programs.folders.disks.status()
    }

    /// Returns the folders that this node has on chosen disks. Does not access a disk.
    #[must_use]
    pub fn snapshot_folders(&self) -> Vec<PathBuf> {
        self.inner.programs.folders.disks.folders()
    }

    /// Returns the mount point and the free bytes of a disk that has more room for snapshots.
    pub async fn roomier_disk(&self) -> Option<(PathBuf, u64)> {
        self.inner.on_disk(|folders| Ok(folders.roomier_disk())).await.ok()?
    }

    /// Checks that snapshots in `folder` would lie in none of the `shared` paths of agents.
    ///
    /// # Errors
    ///
    /// An agent has access to the folder, or the folder is missing. The text is for people.
    pub async fn check_unshared(
        &self,
        folder: PathBuf,
        shared: Vec<(Name, PathBuf)>,
    ) -> io::Result<()> {
        self.inner
            .on_disk(move |folders| folders.check_unshared(&folder, &shared))
            .await
    }

    /// Chooses `folder` for the snapshots, or else the node's own folder, and returns before they
    /// have moved. With `is_lost`, gives up the snapshots and data folders on missing disks, and
    /// emits [`HostEvent::Data`](crate::HostEvent::Data).
    ///
    /// # Errors
    ///
    /// The folder is unsuitable, or the present disk is missing.
    pub async fn choose_snapshot_disk(
        &self,
        folder: Option<PathBuf>,
        is_lost: bool,
    ) -> io::Result<()> {
        // The node has to learn of changed catalogs even if the caller is gone.
        let host = self.clone();
        let (sender, result) = oneshot::channel();
        self.inner.tasks.spawn(async move {
            let choice = host.inner.on_disk(move |folders| {
                let result = folders.choose_disk(folder.as_deref(), is_lost);
                folders.observe_disks();
                folders.disks.choices.notify_one();
                result
            });
            let result = choice.await;

            if is_lost {
                for (name, _) in host.catalogs() {
                    host.inner.report_data(&name, DataOutcome::Done).await;
                }
            }
            let _caller_gone = sender.send(result);
        });

        result.await.map_err(io::Error::other)?
    }

    /// Moves the snapshots after each choice, and watches their disk. Never returns. Dropping the
    /// future interrupts a move, which the next call continues.
    pub async fn tend_snapshot_disk(&self) {
        let disks = &self.inner.programs.folders.disks;
        let alive = Arc::new(());

        loop {
            let alive = Arc::downgrade(&alive);
            let proceed = move || match alive.upgrade() {
                Some(_) => Ok(()),
                None => Err(io::Error::other("the node stops")),
            };
            let result = self.inner.on_disk(move |folders| folders.tend_disks(&proceed)).await;
            if let Err(error) = result {
                tracing::warn!(%error, "former place of the snapshots is not emptied");
            }

            let interval = match disks.status().failure {
                Some(error) => {
                    tracing::warn!(%error, "cannot move the snapshots; retrying");
                    RETRY_INTERVAL
                }
                None => CHECK_INTERVAL,
            };
            let has_disks = !disks.folders().is_empty();
            tokio::select! {
                () = disks.choices.notified() => {}
                _ = timer::pause(interval), if has_disks => {}
            }
        }
    }
}
