//! The standby's side: stores the commits that a primary pushes, and keeps their files staged.

use std::{
    io,
    pin::pin,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use covey_blobs::Delta;
use covey_types::{
    DurationExt as _, Name, NodeId,
    agent::{DataOutcome, DataSnapshot, Primary, SnapshotFiles},
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWrite},
    sync::watch,
    time::{Instant, sleep, timeout},
};

use super::{
    barrier::CommitTable,
    message::{self, PROGRESS_INTERVAL, Push, Reply},
};
use crate::{node_api::CommitTunnel, runtime::host_state::HostInner};

/// Time for which the sender's permission is not checked again, to spare the node's event loop.
const PERMISSION_TIMEOUT: Duration = Duration::from_secs(1);
/// Least time between two updates of the staged files: the default interval of snapshots.
const STAGING_INTERVAL: Duration = Duration::from_secs(5);
/// Bytes that a slow SD card writes in a [`PROGRESS_INTERVAL`]. A sync shows no progress, so it is
/// taken to advance at this rate.
const SLOW_DISK_BYTES: u64 = 2 << 20;
/// Most bytes that are taken to wait for a sync: a minute of a slow disk.
const MAX_UNSYNCED_BYTES: u64 = 60 * SLOW_DISK_BYTES;

/// Stores the commits that the member `from` sends, until the tunnel fails or is closed.
pub(crate) async fn serve(
    host: &HostInner,
    table: &CommitTable,
    name: &Name,
    from: NodeId,
    tunnel: Box<dyn CommitTunnel>,
) -> io::Result<()> {
    let (newest, changes) = watch::channel(None);
    let mut standby = Standby { host, table, name, from, permitted_at: None, newest };

    tokio::select! {
        result = standby.receive(tunnel) => result,
        () = stage_newest(host, name, changes) => Ok(()),
    }
}

struct Standby<'a> {
    host: &'a HostInner,
    table: &'a CommitTable,
    name: &'a Name,
    from: NodeId,
    permitted_at: Option<Instant>,
    /// Files of the last stored commit.
    newest: watch::Sender<Option<SnapshotFiles>>,
}

impl Standby<'_> {
    async fn receive(&mut self, tunnel: Box<dyn CommitTunnel>) -> io::Result<()> {
        let (mut reader, mut writer) = tokio::io::split(tunnel);
        let content = self.host.programs.folders.content().clone();
        let reception = self.table.reception(self.name);

        loop {
            let length = reader.read_u32().await?;
            self.check_permission().await?;

            let has_read = AtomicBool::new(false);
            let on_read = || has_read.store(true, Ordering::Relaxed);
            let reading = message::read_body::<Push>(&mut reader, length, on_read);
            let has_progressed = || has_read.swap(false, Ordering::Relaxed);
            let push = with_progress(&mut writer, reading, has_progressed).await?;

            let mut backlog = Backlog::new(content.written_bytes());
            let has_progressed = || {
                let is_fetching = reception.fetching.try_lock().is_err();
                backlog.advance(content.written_bytes(), is_fetching)
            };
            let storing = Box::pin(self.store(push));
            let reply = match with_progress(&mut writer, storing, has_progressed).await {
                Ok(()) => Reply::Stored,
                Err(error) => {
                    tracing::warn!(%error, "cannot store a commit as the standby");
                    Reply::Refused(error.to_string())
                }
            };
            message::write(&mut writer, &reply).await?;
        }
    }

    async fn check_permission(&mut self) -> io::Result<()> {
        if self
            .permitted_at
            .is_some_and(|time| time.elapsed() < PERMISSION_TIMEOUT)
        {
            return Ok(());
        }

        if !self
            .host
            .programs
            .agent_api
            .may_replicate(self.name.clone(), self.from)
            .await
        {
            return Err(io::ErrorKind::PermissionDenied.into());
        }
        self.permitted_at = Some(Instant::now());
        Ok(())
    }

    /// Makes a commit durable, and reports it to the node.
    async fn store(&self, push: Push) -> io::Result<()> {
        let Push { primary, snapshot, objects } = push;
        if primary.node != self.from || primary.set != snapshot.version.set {
            return Err(io::Error::other("the sender does not hold the data"));
        }

        // A primary repeats a slow commit through another tunnel, which must not repeat the work.
        let reception = self.table.reception(self.name);
        let _storing = reception.storing.lock().await;
        let _guard = self.host.programs.folders.guard();
        let start = Instant::now();

        let was_complete = self.add(&primary, &snapshot, objects).await?;
        if !was_complete {
            let trees: Vec<_> = snapshot.trees().collect();
            for tree in trees {
                let _fetching = reception.fetching.lock().await;
                self.host
                    .fetch_tree(self.name, tree, snapshot.files.size, &[self.from])
                    .await
                    .map_err(io::Error::other)?;
            }
            if !self.add(&primary, &snapshot, Delta::default()).await? {
                return Err(io::Error::other("the standby's disk has damaged the files"));
            }
        }

        self.host.report_data(self.name, DataOutcome::Committed).await;
        self.newest.send_replace(Some(snapshot.files));

        let store_us = start.elapsed().saturating_micros();
        tracing::debug!(agent = %self.name, was_complete, store_us, "commit stored");
        Ok(())
    }

    /// Stores `objects`, and then the snapshot. Returns `false` if it needs further objects.
    async fn add(
        &self,
        primary: &Primary,
        snapshot: &DataSnapshot,
        objects: Delta,
    ) -> io::Result<bool> {
        let (name, primary, snapshot) = (self.name.clone(), primary.clone(), snapshot.clone());
        self.host
            .on_disk(move |folders| match folders.content().put_delta(&objects) {
                // A full store leaves the snapshot incomplete, and the fetch then makes room.
                Err(error) if !error.is_full() => Err(io::Error::other(error)),
                _ => folders.add_commit(&name, &primary, &snapshot),
            })
            .await
    }
}

/// Estimate of what the disk still has to write for one commit.
///
/// The store counts the writes of all agents. They pass for progress only in the first interval,
/// and during a fetch, which has its own timeouts. Otherwise they would hide a stall for ever.
struct Backlog {
    /// Counter of the store at the end of the last interval.
    written_bytes: u64,
    unsynced_bytes: u64,
    /// `true` if the commit was adding objects at that time.
    was_writing: bool,
}

impl Backlog {
    fn new(written_bytes: u64) -> Self {
        Self { written_bytes, unsynced_bytes: 0, was_writing: true }
    }

    /// Ends a [`PROGRESS_INTERVAL`]. Returns `true` if the commit is taken to have progressed.
    fn advance(&mut self, written_bytes: u64, is_fetching: bool) -> bool {
        self.unsynced_bytes = self.unsynced_bytes.saturating_sub(SLOW_DISK_BYTES);
        if self.was_writing || is_fetching {
            let added = written_bytes - self.written_bytes;
            self.unsynced_bytes = MAX_UNSYNCED_BYTES.min(self.unsynced_bytes + added);
        }

        self.written_bytes = written_bytes;
        self.was_writing = is_fetching;
        self.unsynced_bytes > 0
    }
}

/// Completes `work`, and tells the primary of each interval in which it has progressed.
async fn with_progress<T>(
    writer: &mut (impl AsyncWrite + Unpin),
    work: impl Future<Output = T>,
    mut has_progressed: impl FnMut() -> bool,
) -> T {
    let mut work = pin!(work);
    loop {
        if let Ok(result) = timeout(PROGRESS_INTERVAL, &mut work).await {
            return result;
        }

        // The work outlasts its tunnel, because the node must learn of each change to the catalog.
        if has_progressed() {
            let _ = message::write(writer, &Reply::Working).await;
        }
    }
}

/// Stages the newest commit, for at most a tenth of the time. No commit waits for that.
async fn stage_newest(
    host: &HostInner,
    name: &Name,
    mut newest: watch::Receiver<Option<SnapshotFiles>>,
) {
    while newest.changed().await.is_ok() {
        let Some(files) = *newest.borrow_and_update() else {
            continue;
        };

        let start = Instant::now();
        let agent = name.clone();
        let staging = host.on_disk(move |folders| {
            let _pin = folders.content().pin(files.content).map_err(io::Error::other)?;
            folders.stage_if_behind(&agent, files)
        });
        if let Err(error) = staging.await {
            tracing::debug!(agent = %name, %error, "cannot stage the files of a commit");
        }

        sleep(STAGING_INTERVAL.max(start.elapsed() * 9)).await;
    }
}

#[cfg(test)]
mod tests {
    use super::Backlog;

    #[test]
    fn steady_writes_to_the_store_are_progress_only_during_a_fetch() {
        for (is_fetching, expected) in [(false, 1), (true, 100)] {
            let mut backlog = Backlog::new(0);

            let reports = (1..=100_u64).filter(|second| backlog.advance(*second, is_fetching));

            assert_eq!(reports.count(), expected);
        }
    }
}
