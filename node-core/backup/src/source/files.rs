//! Brings files of a backup back: into the content store, or to a new folder or file.

use std::{
    collections::BTreeSet,
    io::{self, ErrorKind, Read},
    iter,
    path::{Path, PathBuf},
    sync::Arc,
};

use covey_blobs::{
    ContentStore, Draft, DraftTarget, OutsideFiles, StoredFolder, StreamEntry, StreamFile,
    StreamKind,
};
use covey_node::NodeHandle;
use covey_restic::{Entry, EntryKind, FileReader, Progress, Reader, RepositoryError, Snapshot};
use covey_types::Name;

use super::{entry::attributes, on_thread};

/// Size in bytes of which the size of a database file is a multiple.
const DATABASE_PAGE_SIZE: u64 = 512;
/// Number of hexadecimal digits that identify a draft.
const DRAFT_ID_LEN: usize = 8;

/// Folder or file of a restic snapshot.
#[derive(Clone)]
pub(crate) struct BackupFiles {
    reader: Reader,
    snapshot: Snapshot,
    path: PathBuf,
    progress: Progress,
    filter: Arc<dyn Fn(&Path) -> bool + Send + Sync>,
}

/// Relative paths that a download has left out.
#[derive(Debug, Default)]
pub(crate) struct SkippedFiles {
    pub(crate) damaged: Vec<PathBuf>,
    /// Names and links that the disk cannot store.
    pub(crate) unsupported: Vec<PathBuf>,
}

/// Reader that counts its bytes, and stops when the operation is cancelled.
struct ProgressReader {
    file: FileReader,
    progress: Progress,
}

impl BackupFiles {
    /// Selects everything at and below `path`.
    pub(crate) fn new(
        reader: Reader,
        snapshot: Snapshot,
        path: PathBuf,
        progress: Progress,
    ) -> Self {
        Self { reader, snapshot, path, progress, filter: Arc::new(|_| true) }
    }

    /// Selects the entries whose relative paths `filter` accepts, which must include their parents.
    pub(crate) fn filtered(self, filter: impl Fn(&Path) -> bool + Send + Sync + 'static) -> Self {
        Self { filter: Arc::new(filter), ..self }
    }

    /// Returns the size of the files in bytes.
    pub(crate) async fn size(&self) -> io::Result<u64> {
        let files = self.clone();
        on_thread(move || files.sum(file_size)).await
    }

    /// Estimates the bytes that the files take on a disk.
    pub(crate) async fn room(&self) -> io::Result<u64> {
        let files = self.clone();
        on_thread(move || files.needed_room()).await
    }

    /// Stores the folder as the data of `agent`, or with `None` as the files of a program. The
    /// caller must hold a guard of the store until the tree is kept.
    pub(crate) async fn store(
        &self,
        node: &NodeHandle,
        agent: Option<Name>,
    ) -> io::Result<StoredFolder> {
        let files = self.clone();
        let store = node.content().store().clone();
        on_thread(move || files.put(&store, agent)).await
    }

    /// Stores a tree with placeholders for the files, without downloading them. It suffices to find
    /// the files of a database, which are recognized by their names and by whole pages.
    pub(crate) async fn store_names(
        &self,
        node: &NodeHandle,
        agent: Name,
    ) -> io::Result<StoredFolder> {
        let files = self.clone();
        let store = node.content().store().clone();

        on_thread(move || {
            let entries = files.entries()?.map(|entry| {
                let mut entry = files.stream_entry(entry?);
                if let StreamKind::File(file) = &mut entry.kind {
                    let size = u64::from(!file.size.is_multiple_of(DATABASE_PAGE_SIZE));
                    file.open = Box::new(move || Ok(Box::new(io::repeat(0).take(size))));
                }
                Ok(entry)
            });
            store.put_stream(Some(agent), entries).map_err(io::Error::other)
        })
        .await
    }

    /// Writes the files to `target` as the user of the node. See [`DraftTarget`].
    pub(crate) async fn download(&self, target: &Path) -> io::Result<SkippedFiles> {
        let owners = None;
        let result = self.write_on_thread(target, owners).await;

        if result.is_err() && self.progress.is_cancelled() {
            let path = target.to_owned();
            on_thread(move || Draft::discard(&path, None)).await?;
        }
        result
    }

    /// Deletes what an unfinished [`Self::restore_mount`] has written for `target`.
    pub(crate) async fn discard_drafts(node: &NodeHandle, target: &Path) -> io::Result<()> {
        let path = node.host().probe_path(target, 0).await?.path;
        let owners = node.host().outside_files().await?;
        on_thread(move || Draft::discard(&path, Some(&owners))).await
    }

    /// Writes all files to `target` with their owners. The path must be free of links.
    pub(crate) async fn restore_mount(&self, node: &NodeHandle, target: &Path) -> io::Result<()> {
        let owners = node.host().outside_files().await?;
        self.write_on_thread(target, Some(owners)).await.map(drop)
    }

    pub(super) fn put(
        &self,
        store: &ContentStore,
        agent: Option<Name>,
    ) -> io::Result<StoredFolder> {
        let needed = self.needed_room()?;
        let room = store.room_for(agent.as_ref()).map_err(io::Error::other)?;
        if needed > room {
            return Err(io::Error::other(format!(
                "the files need {} MiB, but this computer has only {} MiB left for snapshots; free some disk space, or raise the setting `content.quota`",
                needed.div_ceil(1 << 20),
                room >> 20
            )));
        }

        let entries = self.entries()?.map(|entry| Ok(self.stream_entry(entry?)));
        store.put_stream(agent, entries).map_err(io::Error::other)
    }

    async fn write_on_thread(
        &self,
        target: &Path,
        owners: Option<OutsideFiles>,
    ) -> io::Result<SkippedFiles> {
        let files = self.clone();
        let path = target.to_owned();
        on_thread(move || files.write(&path, owners.as_ref()))
            .await
            .map_err(|error| at(target, &error))
    }

    fn write(&self, path: &Path, owners: Option<&OutsideFiles>) -> io::Result<SkippedFiles> {
        let is_folder = self.top()?.kind == EntryKind::Directory;
        let size = self.needed_room()?;

        // The size tells apart the selections of different filters.
        let origin = format!("{} {size} {}", self.snapshot.id, self.path.display());
        let id: String = blake3::hash(origin.as_bytes())
            .to_hex()
            .chars()
            .take(DRAFT_ID_LEN)
            .collect();
        let mut draft = Draft::begin(&DraftTarget { path, is_folder, id: &id, size, owners })?;

        // A download saves what it can, but a stack must not start on a part of its files.
        let may_skip = is_folder && owners.is_none();
        let mut skipped = SkippedFiles::default();
        for entry in self.entries()? {
            if let Err(error) = &entry
                && may_skip
                && let Some(folder) = self.damaged_path(error)
            {
                skipped.damaged.push(folder);
                continue;
            }

            let entry = entry?;
            let bytes_after = self.progress.bytes().saturating_add(file_size(&entry));
            let entry = self.stream_entry(entry);
            let path = entry.path.clone();
            if skipped
                .unsupported
                .last()
                .is_some_and(|folder| path.starts_with(folder))
            {
                continue;
            }

            match draft.add(entry) {
                Ok(()) => {}
                Err(error) if may_skip && self.damaged_path(&error).is_some() => {
                    skipped.damaged.push(path);
                }
                Err(error) if may_skip && is_unsupported(&error) => skipped.unsupported.push(path),
                Err(error) => return Err(at(&path, &error)),
            }
            // A file that an earlier attempt has written is not read, but counts too.
            self.progress
                .add_bytes(bytes_after.saturating_sub(self.progress.bytes()));
        }

        draft.finish()?;
        Ok(skipped)
    }

    /// Adds up the files, and counts each group of hard links once.
    fn needed_room(&self) -> io::Result<u64> {
        let mut linked = BTreeSet::new();
        self.sum(|entry| {
            let is_first = entry.link_id.clone().is_none_or(|id| linked.insert(id));
            if is_first { entry.distinct_size() } else { 0 }
        })
    }

    fn sum(&self, mut size: impl FnMut(&Entry) -> u64) -> io::Result<u64> {
        self.entries()?.try_fold(0, |sum, entry| match entry {
            Err(error) if self.damaged_path(&error).is_some() => Ok(sum),
            entry => Ok(size(&entry?).saturating_add(sum)),
        })
    }

    /// Returns the relative path of a file or folder, if the error is that its backup is damaged.
    fn damaged_path(&self, error: &io::Error) -> Option<PathBuf> {
        let RepositoryError::Damaged { what } = error.get_ref()?.downcast_ref()? else {
            return None;
        };

        let path = Path::new(what.trim_start_matches('/'));
        Some(path.trim_prefix(&self.path).to_owned())
    }

    fn top(&self) -> io::Result<Entry> {
        self.reader
            .entry(&self.snapshot, &self.path)
            .map_err(io::Error::other)
    }

    /// Returns the selected entries, beginning with the folder or file itself.
    fn entries(&self) -> io::Result<impl Iterator<Item = io::Result<Entry>>> {
        let top = self.top()?;
        let walk = (top.kind == EntryKind::Directory)
            .then(|| self.reader.walk(&self.snapshot, &self.path))
            .transpose()
            .map_err(io::Error::other)?;

        let below = walk.into_iter().flatten().filter(|entry| match entry {
            Ok(entry) => (self.filter)(self.relative_path(entry)),
            Err(_) => true,
        });
        Ok(iter::once(Ok(top)).chain(below).map(|entry| {
            check_cancelled(&self.progress)?;
            entry.map_err(io::Error::other)
        }))
    }

    fn relative_path<'a>(&self, entry: &'a Entry) -> &'a Path {
        entry.path.strip_prefix(&self.path).unwrap_or(&entry.path)
    }

    fn stream_entry(&self, entry: Entry) -> StreamEntry {
        let path = self.relative_path(&entry).to_owned();
        let kind = match entry.kind {
            EntryKind::Directory => StreamKind::Folder,
            EntryKind::Symlink { target } => StreamKind::Link { target },
            EntryKind::File { size } => {
                let reader = ProgressReader {
                    file: self.reader.open(&entry),
                    progress: self.progress.clone(),
                };
                StreamKind::File(StreamFile {
                    size,
                    fingerprint: Vec::new(),
                    link_id: entry.link_id,
                    open: Box::new(|| Ok(Box::new(reader))),
                })
            }
        };

        StreamEntry { path, attributes: attributes(entry.metadata), kind }
    }
}

impl Read for ProgressReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        check_cancelled(&self.progress)?;

        let count = self.file.read(buffer)?;
        self.progress.add_bytes(count as u64);
        Ok(count)
    }
}

fn check_cancelled(progress: &Progress) -> io::Result<()> {
    if progress.is_cancelled() {
        Err(io::Error::other(RepositoryError::Cancelled))
    } else {
        Ok(())
    }
}

fn is_unsupported(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::InvalidFilename | ErrorKind::Unsupported)
}

fn file_size(entry: &Entry) -> u64 {
    if let EntryKind::File { size } = entry.kind {
        size
    } else {
        0
    }
}

/// Adds a path to an error, unless the path is empty.
fn at(path: &Path, error: &io::Error) -> io::Error {
    let separator = if path.as_os_str().is_empty() { "" } else { ": " };
    io::Error::new(error.kind(), format!("{}{separator}{error}", path.display()))
}
