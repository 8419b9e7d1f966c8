//! Estimates how much space a snapshot would add to the store, without storing anything.
//!
//! Changed files are cut into chunks as in a real scan, and the chunks that the store lacks are
//! added up. The result is an estimate, because the overhead of pages is not counted.

use std::{collections::BTreeSet, io};

use covey_types::ContentId;

use super::Scan;
use crate::{
    ContentError, ContentStore, ScanSource,
    disk::StatKind,
    file::{MAX_INLINE, cut_into_chunks},
    index::Class,
    open_entry::{OpenEntry, Source},
    record_cache::RecordReader,
    store::hash,
};

impl ContentStore {
    /// Returns how many bytes [`scan_data`](Self::scan_data) would add to the store. `last` is the
    /// previous snapshot. Stops reading once the count exceeds `limit`.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn unstored_size(
        &self,
        source: ScanSource<'_>,
        last: Option<ContentId>,
        limit: u64,
    ) -> Result<u64, ContentError> {
        let agent = None;
        let source = ScanSource { watch: None, ..source };
        let scan = Scan::list_source(self, source, agent, last)?;
        let mut reader = RecordReader::new(self, &scan.previous_record);
        let mut new_chunks = BTreeSet::new();
        let mut size = 0;

        for file in scan
            .disk_entries
            .iter()
            .filter(|file| file.stat.kind == StatKind::File)
        {
            let previous = reader.entry(file)?;

            // A small file has no chunks to look up, so it counts in full if its time has changed.
            if file.stat.size <= MAX_INLINE as u64 {
                let time = previous.and_then(|previous| previous.entry.attributes.modified);
                if time != Some(file.stat.modified) {
                    size += file.stat.size;
                }
                continue;
            }

            if let Some(previous) = previous
                && previous.is_current
                && self.has_all(previous.entry.references(), Class::Data)?
            {
                continue;
            }

            let Some(OpenEntry { source: Source::File(handle), .. }) = scan.open(file)? else {
                continue;
            };
            for chunk in cut_into_chunks(handle) {
                let bytes = chunk.map_err(io::Error::from)?.data;
                let id = hash(&bytes);
                if !self.contains(&id, Class::Data)? && new_chunks.insert(id) {
                    size += bytes.len() as u64;
                }
                if size > limit {
                    return Ok(size);
                }
            }
        }

        Ok(size)
    }
}
