//! Snapshots and files of programs, as sources of a backup.

use std::{
    io::{self, ErrorKind},
    iter,
    path::Path,
    sync::Arc,
};

use covey_blobs::{ContentStore, ObjectId, ObjectSource, StreamKind, StreamedTree};
use covey_node::{NodeHandle, blob_transfer::PinnedTree};
use covey_os::task::spawn_blocking;
use covey_types::ContentId;

use super::{Entries, SourceCall, SourceQueue, entry, on_thread};

/// Maximum size of a file that is read into memory, in bytes.
const MAX_READ_SIZE: u64 = 1 << 20;

/// Tree that its providers keep for as long as this value or one of its entries exists.
#[derive(Clone, Debug)]
pub(crate) struct SourceTree(StreamedTree);

/// Objects of this node, which the calling thread reads itself, or else of other members.
#[derive(Debug)]
struct TreeObjects {
    store: ContentStore,
    is_local: bool,
    members: SourceQueue<Vec<ObjectId>, Vec<Vec<u8>>>,
}

impl ObjectSource for TreeObjects {
    fn objects(&self, ids: &[ObjectId]) -> io::Result<Vec<Vec<u8>>> {
        if self.members.0.is_closed() {
            return Err(io::Error::other("Covey is stopping"));
        }

        let mut found = Vec::with_capacity(ids.len());
        let mut missing = Vec::new();
        for id in ids {
            let object = self.store.object(id).ok().flatten();
            if object.is_none() {
                missing.push(*id);
            }
            found.push(object);
        }

        let fetched = if missing.is_empty() {
            Vec::new()
        } else {
            self.members.ask(missing)?
        };
        let mut fetched = fetched.into_iter();
        Ok(found
            .into_iter()
            .filter_map(|object| object.or_else(|| fetched.next()))
            .collect())
    }

    fn is_local(&self) -> bool {
        self.is_local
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
        let mut tree = PinnedTree::new(node.content().clone(), id, members).await;

        let (queue, mut calls) = SourceQueue::new();
        let store = node.content().store().clone();
        let objects = TreeObjects { store, is_local: tree.is_local(), members: queue };
        node.tasks().spawn(async move {
            while let Some(SourceCall { request, reply }) = calls.recv().await {
                let _ = reply.send(tree.objects(request).await);
            }
            let _ = spawn_blocking(move || drop(tree)).await;
        });

        on_thread(move || StreamedTree::open(Arc::new(objects), id))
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
