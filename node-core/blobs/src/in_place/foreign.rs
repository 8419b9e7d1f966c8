//! Tells the traces of an interrupted update from files that other programs have written since.
//!
//! An update that stops halfway leaves files of both of its trees, and perhaps partly written
//! files. All of these can be overwritten without loss. Any other difference is *foreign*: another
//! program has made it, and neither tree contains it.

use std::io::{self, Read};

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
        let top = TreePath::default();
        let trees = [self.present, self.target];
        let mut other_entries = EntryCursor::around(self.store, other, &top)?;
        let mut is_found = false;

        self.store.visit_differences(trees, &top, |path, present, target| {
            if !is_found && self.places.iter().any(|place| place.may_write(path)) {
                let other_entry = other_entries.take(path)?;
                is_found = !self.stems_from(present, target, other_entry.as_ref());
            }
            Ok(())
        })?;

        Ok(is_found)
    }

    /// Returns `true` if an interrupted write between the entries `first` and `second` could have
    /// left `present` behind. `None` stands for a path without an entry.
    fn stems_from(
        &self,
        present: Option<&Entry>,
        first: Option<&Entry>,
        second: Option<&Entry>,
    ) -> bool {
        // An update touches only the paths in which its trees differ. It may delete such an entry
        // before it creates the replacement.
        let is_written = first != second;
        let Some(present) = present else { return is_written };

        // The kind includes the bytes of a file and the target of a link.
        let equals_a_source =
            [first, second].iter().flatten().any(|source| source.kind == present.kind);
        if present.kind == EntryKind::Folder || equals_a_source {
            return true;
        }

        // A file may differ from its source only in its hard links.
        let Some(content) = present.content() else { return false };
        let first_content = first.and_then(Entry::content);
        let second_content = second.and_then(Entry::content);
        if first_content == Some(content) || second_content == Some(content) {
            return true;
        }

        // Otherwise it must be partly written. A file that cannot be compared counts as foreign.
        let has_source_file = first_content.is_some() || second_content.is_some();
        is_written
            && has_source_file
            && self.is_mixture(content, first_content, second_content).unwrap_or(false)
    }

    /// Returns `true` if each byte of a file is zero, or equals the byte at the same offset in
    /// `first` or `second`. A power cut during a write leaves such a file.
    fn is_mixture(
        &self,
        content: &FileContent,
        first: Option<&FileContent>,
        second: Option<&FileContent>,
    ) -> Result<bool, ContentError> {
        let empty = FileContent::Inline(Bytes::default());
        let mut reader = self.store.file(content)?;
        let mut first_reader = self.store.file(first.unwrap_or(&empty))?;
        let mut second_reader = self.store.file(second.unwrap_or(&empty))?;

        loop {
            let block = read_block(&mut reader)?;
            let first_block = read_block(&mut first_reader)?;
            let second_block = read_block(&mut second_reader)?;
            if block.is_empty() {
                return Ok(true);
            }
            if block == first_block || block == second_block {
                continue;
            }

            for (index, byte) in block.iter().enumerate() {
                let is_explained = *byte == 0
                    || first_block.get(index) == Some(byte)
                    || second_block.get(index) == Some(byte);
                if !is_explained {
                    return Ok(false);
                }
            }
        }
    }
}

/// Reads the next block of a file; the block is empty at the end of the file.
fn read_block(reader: impl Read) -> io::Result<Vec<u8>> {
    let mut block = Vec::new();
    reader.take(ContentStore::MAX_OBJECT_LEN as u64).read_to_end(&mut block)?;
    Ok(block)
}
