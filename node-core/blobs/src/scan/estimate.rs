//! Measures the room that a scan needs, without storing anything.

use std::{collections::BTreeSet, io};

use covey_types::ContentId;
use fastcdc::v2020::StreamCDC;

use super::Scan;
use crate::{
    ContentError, ContentStore, ScanSource,
    disk::StatKind,
    file::{CHUNK_SIZE, MAX_INLINE},
    index::Class,
    open_entry::{OpenEntry, Source},
    record_cache::RecordReader,
    store::hash,
};

impl ContentStore {
    /// Returns the bytes of files that [`scan_data`](Self::scan_data) would add to
    /// the store. Stops reading once they exceed `limit`.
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
        let scan = Scan::of(self, source, None, last)?;
        let mut reader = RecordReader::new(self, &scan.previous_record);
        let (min, average, max) = CHUNK_SIZE;
        let mut new_chunks = BTreeSet::new();
        let mut size = 0;
        for file in scan.disk_entries.iter().filter(|file| file.stat.kind == StatKind::File) {
            let previous = reader.entry(file)?;
            if file.stat.size <= MAX_INLINE as u64 {
                let time = previous.and_then(|previous| previous.entry.attributes.modified);
                size += if time == Some(file.stat.modified) { 0 } else { file.stat.size };
                continue;
            }
            if let Some(previous) = previous.filter(|previous| previous.is_current)
                && self.has_all(previous.entry.references(), Class::Data)?
            {
                continue;
            }

            let Some(OpenEntry { source: Source::File(source), .. }) = scan.open(file)? else {
                continue;
            };
            for chunk in StreamCDC::new(source, min, average, max) {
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
