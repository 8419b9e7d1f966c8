//! Trees of files that are never on a disk, and only grow at their end.
//!
//! The state of an agent is such a tree. A new version costs the appended bytes and the last chunk,
//! however long the files are, and needs no scan.

use std::{
    io::{self, Read as _},
    path::Path,
};

use covey_types::{ContentId, Name};

use crate::{
    Attributes, Bytes, ContentError, ContentStore, StoredFolder,
    builder::TreeBuilder,
    file::{MAX_INLINE, first_chunk},
    index::Class,
    page::{Entry, EntryKind, FileContent, Part},
    path::TreePath,
    tree::OnDamage,
};

/// Stored file to which bytes can be appended. Only a kept or pinned tree protects its chunks.
#[derive(Clone, Debug)]
pub struct GrowingFile {
    /// Chunks that no later byte can change.
    closed: Vec<Part>,
    /// Bytes after these chunks.
    tail: Vec<u8>,
    content: FileContent,
}

impl GrowingFile {
    /// Length in bytes up to which a file needs no object of its own.
    pub const INLINE_LEN: usize = MAX_INLINE;
}

impl Default for GrowingFile {
    fn default() -> Self {
        let content = FileContent::Inline(Bytes(Vec::new()));
        Self { closed: Vec::new(), tail: Vec::new(), content }
    }
}

impl ContentStore {
    /// Returns `file` with `bytes` at its end. The caller holds a [guard](Self::guard).
    ///
    /// # Errors
    ///
    /// [`ContentError::is_full`], and I/O errors.
    pub fn grow(&self, file: GrowingFile, bytes: &[u8]) -> Result<GrowingFile, ContentError> {
        let GrowingFile { mut closed, mut tail, .. } = file;
        tail.extend_from_slice(bytes);
        if closed.is_empty() && tail.len() <= MAX_INLINE {
            let content = FileContent::Inline(Bytes(tail.clone()));
            return Ok(GrowingFile { closed, tail, content });
        }

        let mut rest = tail.as_slice();
        let last = loop {
            let (chunk, after) = rest.split_at(first_chunk(rest).len());
            let part = Part { id: self.put(chunk, Class::Data)?, length: chunk.len() as u64 };
            if after.is_empty() {
                break part;
            }
            closed.push(part);
            rest = after;
        };

        let content = self.put_parts([closed.as_slice(), &[last]].concat(), Class::Data)?;
        Ok(GrowingFile { closed, tail: rest.to_vec(), content })
    }

    /// Stores the tree of an agent's data with these files, whose names must be in order. Empty
    /// files are left out.
    ///
    /// # Errors
    ///
    /// [`ContentError::is_full`], [`ContentError::Path`], and I/O errors.
    pub fn put_growing(
        &self,
        agent: &Name,
        files: &[(&str, &GrowingFile)],
    ) -> Result<StoredFolder, ContentError> {
        let private = |mode| Attributes { mode, ..Attributes::default() };
        let mut builder = TreeBuilder::new(self, Class::Data);

        for (name, file) in files.iter().filter(|(_, file)| !file.tail.is_empty()) {
            let path = TreePath::from_path(Path::new(name))?;
            let kind = EntryKind::File { content: file.content.clone(), same_as: None };
            builder.push(Entry { path, attributes: private(0o600), kind }, None)?;
        }

        let (folder, _) = builder.finish(Some(agent.clone()), Some(private(0o700)))?;
        Ok(folder)
    }

    /// Returns the bytes of a file in a tree; `None` if the tree has no such file.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a part is not here or damaged, and I/O errors.
    pub fn read_file(&self, tree: ContentId, name: &str) -> Result<Option<Vec<u8>>, ContentError> {
        let path = TreePath::from_path(Path::new(name))?;
        let mut found = None;

        let visit = self.visit(tree, &path, OnDamage::Fail, |entry| {
            if let Some(content) = entry.content().filter(|_| entry.path == path) {
                let bytes = found.insert(Vec::new());
                self.file(content)?.read_to_end(bytes).map_err(unwrap_cause)?;
            }
            Ok(())
        });
        match visit {
            Ok(_) | Err(ContentError::NoFile { .. }) => Ok(found),
            Err(error) => Err(self.attribute_to_damage(tree, error)),
        }
    }
}

/// Recovers the error of the store that a reader has wrapped.
fn unwrap_cause(error: io::Error) -> ContentError {
    error.downcast().unwrap_or_else(ContentError::Io)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn appended_file_reads_back_and_stores_only_its_end_again() {
        let folder = tempfile::tempdir().unwrap();
        let store = ContentStore::open(folder.path().join("store"), 1 << 30).unwrap();
        let agent = Name::new("a").unwrap();
        let _guard = store.guard();
        let mut bytes = vec![0; 3 << 20];
        blake3::Hasher::new().finalize_xof().fill(&mut bytes);

        let mut file = GrowingFile::default();
        for piece in bytes.chunks(100_000) {
            file = store.grow(file, piece).unwrap();
        }
        let before = store.put_growing(&agent, &[("log", &file)]).unwrap().content;
        let file = store.grow(file, b"end").unwrap();
        let after = store.put_growing(&agent, &[("log", &file)]).unwrap().content;

        bytes.extend(b"end");
        assert!(store.read_file(after, "log").unwrap() == Some(bytes));
        assert_eq!(store.read_file(after, "other").unwrap(), None);
        let delta = store.delta(&store.pin(before).unwrap(), &store.pin(after).unwrap());
        assert!(delta.unwrap().unwrap().size() < 300_000);
    }
}
