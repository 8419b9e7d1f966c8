//! Tells the traces of an interrupted update from files that other programs have written since.

use std::io::Read as _;

use covey_types::ContentId;

use super::{PlaceUpdate, entries::EntryCursor};
use crate::{
    ContentError, ContentStore,
    builder::TreeBuilder,
    index::Class,
    page::{Attributes, Entry, EntryKind, FileContent},
    path::{Bytes, PathCheck, TreePath},
};

impl PlaceUpdate<'_> {
    /// Returns a tree of the files that this update would lose: those that stem neither from the
    /// target, nor from the tree `abandoned`, which was being written. `None` if there are none.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn foreign_files(&self, abandoned: ContentId) -> Result<Option<ContentId>, ContentError> {
        let top = TreePath::default();
        let mut abandoned = EntryCursor::around(self.store, abandoned, &top)?;
        let mut tree = TreeBuilder::new(self.store, Class::Data);
        let mut check = PathCheck::default();

        self.store.visit_differences(
            [self.present, self.target],
            &top,
            |path, present, target| {
                let is_written = self.places.iter().any(|place| place.may_write(path));
                let Some(present) = present.filter(|_| is_written) else { return Ok(()) };
                if self.stems_from(present, [target, abandoned.take(path)?.as_ref()]) {
                    return Ok(());
                }

                let attributes = Attributes { mode: 0o600, ..Attributes::default() };
                let folders = check.missing_folders(path).into_iter().map(Entry::folder);
                for entry in folders.chain([Entry { attributes, ..present.clone() }]) {
                    check.admit(&entry.path, entry.kind == EntryKind::Folder)?;
                    tree.push(entry, None)?;
                }
                Ok(())
            },
        )?;

        let (stored, _) = tree.finish(self.store.root(self.present)?.agent, None)?;
        Ok((stored.files > 0).then_some(stored.content))
    }

    fn stems_from(&self, entry: &Entry, sources: [Option<&Entry>; 2]) -> bool {
        let contents = sources.map(|source| source.and_then(Entry::content));
        let is_torn = |content| {
            contents.iter().any(Option::is_some)
                && self.is_mixture(content, contents).unwrap_or(false)
        };

        entry.kind == EntryKind::Folder
            || sources.iter().flatten().any(|source| source.kind == entry.kind)
            || entry.content().is_some_and(is_torn)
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
