//! Reads a folder that programs may be changing, possibly on another computer.
//!
//! This file has the reader's side and the messages; `LiveFolder` answers them on the computer with
//! the files. Every request states its position, so it can be repeated on a new connection.

mod folder;

use std::{
    fmt,
    io::{self, ErrorKind},
    iter,
    path::Path,
    sync::Arc,
    vec,
};

use covey_types::wire;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

pub use self::folder::{LiveExclusions, LiveFolder};
use super::{
    StreamEntry, StreamFile, StreamKind, file_in_blocks,
    read_ahead::{BatchSource, REQUEST_SIZE, ReadAhead, SMALL_FILE_SIZE},
    whole_file,
};
use crate::{
    page::Attributes,
    path::{Bytes, PathCheck, TreePath, system_name},
};

/// Maximum listed size in bytes of a busy file that is read into memory, to learn its size.
const MAX_EARLY_SIZE: u64 = 16 << 20;
/// Number of bytes by which a small file may have grown, and still be read with its neighbours.
const MAX_GROWTH: u64 = 256 << 10;
/// Maximum number of paths in each list of a report.
const MAX_REPORTED_PATHS: usize = 100;

/// Connection to a [`LiveFolder`].
pub trait LiveConnection: fmt::Debug + Send + Sync {
    /// Returns the result of [`LiveFolder::answer`]. May block.
    ///
    /// # Errors
    ///
    /// The computer with the folder does not answer.
    fn call(&self, request: Vec<u8>) -> io::Result<Vec<u8>>;
}

/// Reader of a [`LiveFolder`]; cheap to clone.
#[derive(Clone, Debug)]
pub struct LiveReader {
    connection: Arc<dyn LiveConnection>,
    report: Arc<Mutex<LiveReport>>,
}

/// First paths that the stream of a live folder lacks, each with the reason.
#[derive(Clone, Debug, Default)]
pub struct LiveReport {
    /// Paths that could not be listed.
    pub unreadable: Vec<String>,
    /// Paths that are left out on purpose.
    pub excluded: Vec<String>,
}

#[derive(Debug, Serialize, Deserialize)]
enum LiveRequest {
    /// Lists the entries that follow a position; with `None`, the first entries.
    List {
        after: Option<TreePath>,
    },
    Read(Vec<FileRange>),
}

#[derive(Debug, Serialize, Deserialize)]
enum LiveResponse {
    Listed {
        items: Vec<ListedItem>,
        /// Position for the next request; `None` at the end.
        position: Option<TreePath>,
    },
    Read(Vec<RangeContent>),
    /// The folder as a whole is not available.
    Failed(String),
}

#[derive(Debug, Serialize, Deserialize)]
enum ListedItem {
    Entry { path: TreePath, attributes: Attributes, kind: ListedKind },
    Unreadable(String),
    Excluded(String),
}

#[derive(Debug, Serialize, Deserialize)]
enum ListedKind {
    Folder,
    Link(Bytes),
    File(ListedFile),
}

#[derive(Debug, Serialize, Deserialize)]
struct ListedFile {
    size: u64,
    inode: Option<u64>,
    fingerprint: Bytes,
    /// `true` if the file has changed lately, and so may well change again.
    is_busy: bool,
    link_id: Option<Bytes>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct FileRange {
    path: TreePath,
    /// Inode that the file must have, so that the ranges of two files are never joined.
    inode: Option<u64>,
    offset: u64,
    length: u64,
}

#[derive(Debug, Serialize, Deserialize)]
enum RangeContent {
    /// Bytes of the range, which are fewer at the end of the file.
    Bytes(Bytes),
    Vanished,
    Unreadable(String),
}

/// Listing in progress.
struct LiveWalk {
    reader: LiveReader,
    next_request: Option<LiveRequest>,
    entries: vec::IntoIter<PendingEntry>,
    check: PathCheck,
}

/// Listed entry that the stream has not returned yet.
struct PendingEntry {
    entry: StreamEntry,
    /// `true` for a file that is in use. Its size is known only once it has been read.
    is_read_early: bool,
}

impl LiveReader {
    /// Creates a reader, without a request.
    #[must_use]
    pub fn new(connection: Arc<dyn LiveConnection>) -> Self {
        Self { connection, report: Arc::default() }
    }

    /// Returns the stream of the folder.
    ///
    /// Reading a file fails with `NotFound` if it has vanished, and with `InvalidData` if only that
    /// file is unreadable. Any other error concerns the whole folder.
    pub fn entries(&self) -> impl Iterator<Item = io::Result<StreamEntry>> + Send + use<> {
        let mut walk = LiveWalk {
            reader: self.clone(),
            next_request: Some(LiveRequest::List { after: None }),
            entries: Vec::new().into_iter(),
            check: PathCheck::in_transit(),
        };
        iter::from_fn(move || walk.next_entry().transpose())
    }

    /// Reads one small file. Blocks.
    ///
    /// # Errors
    ///
    /// As for a file of [`Self::entries`].
    pub fn read_file(&self, path: &Path) -> io::Result<Vec<u8>> {
        let path = TreePath::from_path(path).map_err(io::Error::other)?;
        self.read_whole(&FileRange { path, inode: None, offset: 0, length: 0 })
    }

    /// Returns the paths that the stream has left out so far.
    #[must_use]
    pub fn report(&self) -> LiveReport {
        self.report.lock().clone()
    }

    /// Sends a request. Errors lose their kind, so that none passes for a vanished file.
    fn call(&self, request: &LiveRequest) -> io::Result<LiveResponse> {
        let request = wire::to_bytes(request).map_err(io::Error::other)?;
        let response = self.connection.call(request).map_err(io::Error::other)?;

        match wire::from_bytes(&response).map_err(io::Error::other)? {
            LiveResponse::Failed(reason) => Err(io::Error::other(reason)),
            response => Ok(response),
        }
    }

    fn file(
        &self,
        path: TreePath,
        listed: ListedFile,
        group: &Arc<Mutex<ReadAhead<Self>>>,
    ) -> StreamFile {
        let ListedFile { size, inode, fingerprint: Bytes(fingerprint), is_busy, link_id } = listed;
        let link_id = link_id.map(|id| id.0);
        let mut range = FileRange { path, inode, offset: 0, length: size };
        let reader = self.clone();

        if size > SMALL_FILE_SIZE {
            let open = if is_busy && size <= MAX_EARLY_SIZE {
                whole_file(move || reader.read_whole(&range))
            } else {
                file_in_blocks(move || reader.next_block(&mut range))
            };
            return StreamFile { size, fingerprint, link_id, open };
        }

        // Small files are usually rewritten as a whole, so a part of one would be useless.
        let length = size + MAX_GROWTH;
        let index = group
            .lock()
            .add(FileRange { inode: None, length, ..range.clone() }, size);
        let group = Arc::clone(group);
        let open = whole_file(move || {
            let bytes = group.lock().read(index)?;
            let read = bytes.len() as u64;
            if read == size || (is_busy && read < length) {
                Ok(bytes)
            } else if is_busy {
                reader.read_whole(&range)
            } else {
                Err(changed())
            }
        });

        StreamFile { size, fingerprint, link_id, open }
    }

    /// Reads the file that is now at the listed path, up to its present end.
    fn read_whole(&self, listed: &FileRange) -> io::Result<Vec<u8>> {
        let mut range = FileRange { inode: None, length: REQUEST_SIZE, ..listed.clone() };
        let mut bytes = Vec::new();

        while range.offset < 4 * MAX_EARLY_SIZE {
            bytes.extend(self.read_files(&[&range])?.pop().ok_or_else(unexpected_response)??);
            range.offset += REQUEST_SIZE;
            range.inode = listed.inode;
            if range.offset > bytes.len() as u64 {
                return Ok(bytes);
            }
        }
        Err(changed())
    }

    /// Reads the beginning of the range `unread`, and removes it from that range.
    fn next_block(&self, unread: &mut FileRange) -> io::Result<Vec<u8>> {
        let length = unread.length.min(REQUEST_SIZE);
        if length == 0 {
            return Ok(Vec::new());
        }

        let range = FileRange { length, ..unread.clone() };
        let bytes = self.read_files(&[&range])?.pop().ok_or_else(unexpected_response)??;
        if bytes.len() as u64 != length {
            return Err(changed());
        }

        unread.offset += length;
        unread.length -= length;
        Ok(bytes)
    }
}

impl BatchSource for LiveReader {
    type File = FileRange;

    fn read_files(&self, files: &[&FileRange]) -> io::Result<Vec<io::Result<Vec<u8>>>> {
        let request = LiveRequest::Read(files.iter().copied().cloned().collect());
        let LiveResponse::Read(contents) = self.call(&request)? else {
            return Err(unexpected_response());
        };

        Ok(contents
            .into_iter()
            .map(|content| match content {
                RangeContent::Bytes(bytes) => Ok(bytes.0),
                RangeContent::Vanished => Err(ErrorKind::NotFound.into()),
                RangeContent::Unreadable(cause) => {
                    Err(io::Error::new(ErrorKind::InvalidData, cause))
                }
            })
            .collect())
    }
}

impl LiveWalk {
    fn next_entry(&mut self) -> io::Result<Option<StreamEntry>> {
        while self.entries.as_slice().is_empty()
            && let Some(request) = self.next_request.take()
        {
            self.list(&request)?;
        }

        let Some(PendingEntry { mut entry, is_read_early }) = self.entries.next() else {
            return Ok(None);
        };
        entry.kind = match entry.kind {
            StreamKind::File(file) if is_read_early => StreamKind::File(read_now(file)),
            kind => kind,
        };
        Ok(Some(entry))
    }

    fn list(&mut self, request: &LiveRequest) -> io::Result<()> {
        let LiveResponse::Listed { items, position } = self.reader.call(request)? else {
            return Err(unexpected_response());
        };

        let group = ReadAhead::new(self.reader.clone());
        let mut report = self.reader.report.lock();
        let mut entries = Vec::new();
        for item in items {
            match item {
                ListedItem::Unreadable(text) => report.unreadable.push(text),
                ListedItem::Excluded(text) => report.excluded.push(text),
                ListedItem::Entry { path, attributes, kind } => {
                    if let Err(cause) = path.check_expressible() {
                        report.unreadable.push(cause);
                        continue;
                    }
                    if !path.is_root() {
                        let is_folder = matches!(kind, ListedKind::Folder);
                        self.check.admit(&path, is_folder).map_err(io::Error::other)?;
                    }

                    let mut is_read_early = false;
                    let kind = match kind {
                        ListedKind::Folder => StreamKind::Folder,
                        ListedKind::Link(target) => {
                            StreamKind::Link { target: system_name(&target.0) }
                        }
                        ListedKind::File(file) => {
                            is_read_early = file.is_busy && file.size <= MAX_EARLY_SIZE;
                            StreamKind::File(self.reader.file(path.clone(), file, &group))
                        }
                    };
                    let entry = StreamEntry { path: path.to_path(), attributes, kind };
                    entries.push(PendingEntry { entry, is_read_early });
                }
            }
        }
        report.unreadable.truncate(MAX_REPORTED_PATHS);
        report.excluded.truncate(MAX_REPORTED_PATHS);

        self.entries = entries.into_iter();
        self.next_request = position.map(|path| LiveRequest::List { after: Some(path) });
        Ok(())
    }
}

/// Reads a file into memory, and corrects its size. An error is returned when the file is opened.
fn read_now(file: StreamFile) -> StreamFile {
    let mut bytes = Vec::new();
    let result = (file.open)().and_then(|mut reader| reader.read_to_end(&mut bytes));

    StreamFile {
        size: result.as_ref().map_or(file.size, |size| *size as u64),
        fingerprint: file.fingerprint,
        link_id: file.link_id,
        open: whole_file(|| result.map(|_| bytes)),
    }
}

fn changed() -> io::Error {
    io::Error::new(ErrorKind::InvalidData, "a program rewrote it during the backup")
}

fn unexpected_response() -> io::Error {
    io::Error::other("the computer with the files sent an unexpected answer; update Covey there")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_keep_their_encoding() {
        check_corpus::<LiveRequest>("live_request");
        check_corpus::<LiveResponse>("live_response");
    }

    fn check_corpus<T: Serialize + Deserialize<'static> + fmt::Debug>(name: &str) {
        covey_simulator::corpus::check(
            name,
            |from| T::deserialize(from),
            |message| wire::to_bytes(message).unwrap(),
            |bytes| wire::from_bytes(bytes).ok(),
        );
    }
}
