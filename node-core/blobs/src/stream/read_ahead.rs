//! Reads neighbouring small files in one request, because a round trip for each would be slow.
//!
//! A first backup opens every file, and a later one only a few. So the first request of a group
//! asks for one file, and each further request asks for more of the files that follow.

use std::{collections::BTreeMap, io, sync::Arc};

use parking_lot::Mutex;

/// Maximum size of a small file, in bytes.
pub(super) const SMALL_FILE_SIZE: u64 = 1 << 20;
/// Number of bytes at which a request is full.
pub(super) const REQUEST_SIZE: u64 = 4 << 20;
/// Factor by which the number of files grows with each request.
const GROWTH: usize = 8;
/// Number of files by which parallel readers may lag behind. Earlier files were skipped.
const MAX_LAG: usize = 8;

/// Source of whole files.
pub(super) trait BatchSource {
    /// Address of a file.
    type File;

    /// Returns the bytes or the error of each file, in order.
    fn read_files(&self, files: &[&Self::File]) -> io::Result<Vec<io::Result<Vec<u8>>>>;
}

/// Group of small files that are likely to be read in order.
pub(super) struct ReadAhead<S: BatchSource> {
    source: S,
    /// Address and size of each file.
    files: Vec<(S::File, u64)>,
    /// Files that have arrived, by their index in `files`.
    ready: BTreeMap<usize, io::Result<Vec<u8>>>,
    /// Maximum number of files in the next request.
    window: usize,
}

impl<S: BatchSource> ReadAhead<S> {
    pub(super) fn new(source: S) -> Arc<Mutex<Self>> {
        Arc::new(Mutex::new(Self { source, files: Vec::new(), ready: BTreeMap::new(), window: 1 }))
    }

    /// Adds a file, and returns its index.
    pub(super) fn add(&mut self, file: S::File, size: u64) -> usize {
        self.files.push((file, size));
        self.files.len() - 1
    }

    /// Returns the bytes of the file at `index`.
    pub(super) fn read(&mut self, index: usize) -> io::Result<Vec<u8>> {
        if !self.ready.contains_key(&index) {
            self.request_from(index)?;
        }

        self.ready
            .remove(&index)
            .unwrap_or_else(|| Err(io::Error::other("a requested file was not sent")))
    }

    fn request_from(&mut self, first: usize) -> io::Result<()> {
        self.ready.retain(|index, _| index + MAX_LAG >= first);

        let mut batch = Vec::new();
        let mut total = 0;
        for (index, (file, size)) in self.files.iter().enumerate().skip(first).take(self.window) {
            if total >= REQUEST_SIZE || self.ready.contains_key(&index) {
                break;
            }
            batch.push(file);
            total += size;
        }

        self.ready.extend((first..).zip(self.source.read_files(&batch)?));
        self.window = self.window.saturating_mul(GROWTH);
        Ok(())
    }
}
