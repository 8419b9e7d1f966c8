//! Checks whether another program has changed a user's folder since a restore was interrupted.
//!
//! A restore that stops halfway leaves a mix of old files, new files and perhaps partly written
//! files. Both versions are in the store, so we can safely overwrite all of these to finish or undo
//! the restore. Any other difference is *foreign*: another program made it afterwards, and
//! overwriting it would lose data.

use std::io::{self, Read};

use covey_types::ContentId;

use super::{PlaceUpdate, entries::EntryCursor};
use crate::{
    ContentError, ContentStore,
    page::{Entry, EntryKind, FileContent},
    path::{Bytes, TreePath},
};

impl PlaceUpdate<'_> {
    /// Returns `true` if this update would overwrite a change that another program has made.
    ///
    /// The interrupted restore was going from `other` to `self.target`, or the other way round.
    /// `self.present` is a scan of what is on the disk now.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn has_foreign_changes(&self, other: ContentId) -> Result<bool, ContentError> {
        let top = TreePath::default();
        let trees = [self.present, self.target];
        let mut other_entries = EntryCursor::around(self.store, other, &top)?;
        let mut is_found = false;

        self.store.visit_differences(trees, &top, |path, on_disk, target| {
            if !is_found && self.places.iter().any(|place| place.may_write(path)) {
                let other_entry = other_entries.take(path)?;
                is_found = !self.is_left_by_restore(on_disk, target, other_entry.as_ref());
            }
            Ok(())
        })?;

        Ok(is_found)
    }

    /// Returns `true` if an interrupted restore between the versions `first` and `second` could
    /// have left `on_disk` behind. `None` means that there is no entry at the path.
    fn is_left_by_restore(
        &self,
        on_disk: Option<&Entry>,
        first: Option<&Entry>,
        second: Option<&Entry>,
    ) -> bool {
        // A restore may delete an entry before it creates the replacement. That explains a missing
        // entry, but only if the versions differ, because it touches no other paths.
        let is_written = first != second;
        let Some(on_disk) = on_disk else { return is_written };

        // Comparing `kind` also compares a file's bytes and a link's target.
        let equals_a_version = [first, second]
            .iter()
            .flatten()
            .any(|version| version.kind == on_disk.kind);
        if on_disk.kind == EntryKind::Folder || equals_a_version {
            return true;
        }

        // `kind` also records hard links, but a file with the right bytes is good enough.
        let Some(content) = on_disk.content() else { return false };
        let first_content = first.and_then(Entry::content);
        let second_content = second.and_then(Entry::content);
        if first_content == Some(content) || second_content == Some(content) {
            return true;
        }

        // Otherwise it must be partly written. A file that cannot be compared counts as foreign.
        let has_source_file = first_content.is_some() || second_content.is_some();
        is_written
            && has_source_file
            && self
                .is_mixture(content, first_content, second_content)
                .unwrap_or(false)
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
    reader
        .take(ContentStore::MAX_OBJECT_LEN as u64)
        .read_to_end(&mut block)?;
    Ok(block)
}
