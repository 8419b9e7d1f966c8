//! Files on their way into a backup, and back out of it.
//!
//! [`SourceTree`] reads a snapshot or the files of a program, and [`LiveMount`] a mount without
//! snapshots, or a data folder whose snapshots fail. Both stream from the members that have the
//! files, and store nothing on this node.
//! [`BackupFiles`] brings files back. `covey_blobs` does the work on trees and disks.

mod entry;
mod files;
mod live;
mod live_server;
#[cfg(test)]
#[cfg(unix)]
mod tests;
mod tree;

use std::io;

use covey_os::task::spawn_blocking;
use covey_restic::SourceEntry;
use tokio::sync::{mpsc, oneshot};

pub(crate) use self::{
    entry::join_parts,
    files::BackupFiles,
    live::LiveMount,
    live_server::{start, volume_folder},
    tree::SourceTree,
};

/// Entries in the order of a restic snapshot. Iterating and reading block, so neither may happen in
/// an asynchronous task.
pub(crate) type Entries = Box<dyn Iterator<Item = io::Result<SourceEntry>> + Send>;

/// Queue from the threads of a backup to the task that owns its tunnels. The task ends with the
/// queue, and a thread waits while the queue is full.
#[derive(Debug)]
struct SourceQueue<Q, R>(mpsc::Sender<SourceCall<Q, R>>);

#[derive(Debug)]
struct SourceCall<Q, R> {
    request: Q,
    reply: oneshot::Sender<io::Result<R>>,
}

impl<Q, R> SourceQueue<Q, R> {
    fn new() -> (Self, mpsc::Receiver<SourceCall<Q, R>>) {
        let (sender, receiver) = mpsc::channel(1);
        (Self(sender), receiver)
    }

    /// Blocks until the task has answered.
    fn ask(&self, request: Q) -> io::Result<R> {
        let (reply, response) = oneshot::channel();
        // A failure drops `reply`, which is reported below.
        let _ = self.0.blocking_send(SourceCall { request, reply });
        response
            .blocking_recv()
            .map_err(|_| io::Error::other("Covey is stopping"))?
    }
}

/// Runs `work` on a thread that may block.
async fn on_thread<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    spawn_blocking(work).await.map_err(io::Error::other)?
}
