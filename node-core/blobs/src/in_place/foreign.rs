//! Tells the traces of an interrupted update from files that other programs have written since.

use std::io::Read as _;

use covey_types::ContentId;

use super::{PlaceUpdate, entries::EntryCursor};
use crate::{
    ContentError, ContentStore,
    page::{Entry, EntryKind, FileContent},
    path::{Bytes, TreePath},
};

impl PlaceUpdate<'_> {
    /// Returns `true` if this update would undo a change that no interrupted write between the
    /// target and the tree `other` explains.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn has_foreign_changes(&self, other: ContentId) -> Result<bool, ContentError> {
        let (top, trees) = (TreePath::default(), [self.present, self.target]);
        let mut other = EntryCursor::around(self.store, other, &top)?;
        let mut is_found = false;

        self.store.visit_differences(trees, &top, |path, present, target| {
            if !is_found && self.places.iter().any(|place| place.may_write(path)) {
                is_found = !self.stems_from(present, [target, other.take(path)?.as_ref()]);
            }
            Ok(())
        })?;
        Ok(is_found)
    }

    fn stems_from(&self, entry: Option<&Entry>, sources: [Option<&Entry>; 2]) -> bool {
        let is_written = sources.first() != sources.last();
        let Some(entry) = entry else { return is_written };

        let contents = sources.map(|source| source.and_then(Entry::content));
        let is_known = |content| {
            contents.contains(&Some(content))
                || is_written
                    && contents.iter().any(Option::is_some)
                    && self.is_mixture(content, contents).unwrap_or(false)
        };

        entry.kind == EntryKind::Folder
            || sources.iter().flatten().any(|source| source.kind == entry.kind)
            || entry.content().is_some_and(is_known)
    }

    /// Returns `true` if each byte of a file is zero, or that of a source at the same offset. A
    /// power cut during a write leaves such a file.
    fn is_mixture(
        &self,
        content: &FileContent,
        [first, second]: [Option<&FileContent>; 2],
    ) -> Result<bool, ContentError> {
        let empty = FileContent::Inline(Bytes::default());
        let open = |content: Option<&FileContent>| self.store.file(content.unwrap_or(&empty));
        let mut readers = [open(Some(content))?, open(first)?, open(second)?];

        loop {
            let mut blocks = [const { Vec::new() }; 3];
            for (reader, block) in readers.iter_mut().zip(&mut blocks) {
                reader.take(ContentStore::MAX_OBJECT_LEN as u64).read_to_end(block)?;
            }

            let [own, first, second] = &blocks;
            let is_known = |(index, byte): (usize, &u8)| {
                [Some(&0), first.get(index), second.get(index)].contains(&Some(byte))
            };
            if own.is_empty() {
                return Ok(true);
            }
            if own != first && own != second && !own.iter().enumerate().all(is_known) {
                return Ok(false);
            }
        }
    }
}
