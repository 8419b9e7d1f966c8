//! Snapshots and files of programs, as sources of a backup.

use std::{
    io::{self, ErrorKind},
    iter,
    path::Path,
    sync::Arc,
};

use covey_blobs::{ObjectId, ObjectSource, StreamKind, StreamedTree};
use covey_types::ContentId;
use tokio::task::spawn_blocking;

use super::{Entries, SourceCall, SourceQueue, entry, on_thread};
use crate::{NodeHandle, blob_transfer::PinnedTree};

/// Maximum size of a file that is read into memory, in bytes.
const MAX_READ_SIZE: u64 = 1 << 20;

/// Tree that its holders keep for as long as this value or one of its entries exists.
#[derive(Clone, Debug)]
pub(crate) struct SourceTree(StreamedTree);

impl ObjectSource for SourceQueue<Vec<ObjectId>, Vec<Vec<u8>>> {
    fn objects(&self, ids: &[ObjectId]) -> io::Result<Vec<Vec<u8>>> {
        self.ask(ids.to_vec())
    }
}

impl SourceTree {
    /// Finds a tree on the members that are online.
    pub(crate) async fn open(node: &NodeHandle, id: ContentId) -> io::Result<Self> {
        let members = node
            .read(|node| {
                node.members()
                    .filter(|(_, _, state)| state.is_present())
                    .map(|(id, ..)| id)
                    .collect()
            })
            .await
            .map_err(io::Error::other)?;
        let mut tree = PinnedTree::new(node.parts.content.clone(), id, members).await;

        let (queue, mut calls) = SourceQueue::new();
        node.parts.tasks.spawn(async move {
            while let Some(SourceCall { request, reply }) = calls.recv().await {
                let _ = reply.send(tree.objects(request).await);
            }
            let _ = spawn_blocking(move || drop(tree)).await;
        });

        on_thread(move || StreamedTree::open(Arc::new(queue), id))
            .await
            .map(Self)
    }

    /// Returns the entries at and below `path`, which appears at `prefix` in the backup.
    pub(crate) fn entries(&self, path: &Path, prefix: &Path) -> Entries {
        let live = false;
        match self.0.entries(path) {
            Ok(stream) => entry::below(prefix, stream, live),
            Err(error) => Box::new(iter::once(Err(error))),
        }
    }

    /// Returns `true` if the tree has a file, folder or link at `path`.
    pub(crate) async fn contains(&self, path: &Path) -> io::Result<bool> {
        let mut stream = self.0.entries(path)?;
        on_thread(move || Ok(stream.next().transpose()?.is_some())).await
    }

    /// Reads a small file; `None` unless a regular file is at `path`.
    pub(crate) async fn read(&self, path: &Path) -> io::Result<Option<Vec<u8>>> {
        let mut stream = self.0.entries(path)?;

        on_thread(move || {
            let kind = stream.next().transpose()?.map(|entry| entry.kind);
            let Some(StreamKind::File(file)) = kind else {
                return Ok(None);
            };
            if file.size > MAX_READ_SIZE {
                return Err(ErrorKind::FileTooLarge.into());
            }

            let mut bytes = Vec::new();
            (file.open)()?.read_to_end(&mut bytes)?;
            Ok(Some(bytes))
        })
        .await
    }
}
