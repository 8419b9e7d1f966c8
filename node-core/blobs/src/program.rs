//! Converts the files of an agent's program between their two forms.
//!
//! A small program is embedded in the agent's specification as a list of files. Any other program
//! is a tree (a stored folder) in the content store. This module combines files from several
//! sources into one tree, and turns a tree back into a list if it is small and simple enough.

use std::{
    collections::BTreeMap,
    io::{self, Read as _, Write},
    path::Path,
};

use covey_types::{
    ContentId,
    agent::{AgentSpec, SpecFile},
};
use tar::{Archive, Builder, Header};

use crate::{
    ContentError, ContentStore,
    builder::TreeBuilder,
    index::Class,
    page::{Entry, EntryKind},
    path::TreePath,
};

/// Maximum number of files in a specification, chosen so that it fits into a 2 MiB JSON request.
const MAX_SPEC_FILES: u64 = 1_000;

/// Appends the files of a specification to a tar archive.
///
/// # Errors
///
/// A path is invalid, or the archive cannot be written.
pub fn append_files(archive: &mut Builder<impl Write>, files: &[SpecFile]) -> io::Result<()> {
    for SpecFile { path, contents, executable } in files {
        let mut header = Header::new_gnu();
        header.set_size(contents.len() as u64);
        header.set_mode(if *executable { 0o755 } else { 0o644 });
        archive.append_data(&mut header, path, &contents[..])?;
    }

    Ok(())
}

impl ContentStore {
    /// Returns a copy of the tree `base` with `files` added. They replace files at the same paths.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn add_files(
        &self,
        base: Option<ContentId>,
        files: &[SpecFile],
    ) -> Result<ContentId, ContentError> {
        let _guard = self.guard();

        let mut archive = Builder::new(Vec::new());
        append_files(&mut archive, files)?;
        let source = self.put_archive(archive.into_inner()?.as_slice())?;

        let additions = self.entries_at(source, &TreePath::default())?;
        self.overlay(base, additions.into_values())
    }

    /// Returns a copy of the tree `base` with the local file or folder `path` added as `name`. If
    /// `name` is empty, the folder's contents are added at the top level.
    ///
    /// # Errors
    ///
    /// See [`ContentError`]; [`ContentError::Path`] also for a name with a `/`, and for a file
    /// without a name.
    pub fn add_path(
        &self,
        base: ContentId,
        path: &Path,
        name: &str,
    ) -> Result<ContentId, ContentError> {
        let _guard = self.guard();
        let is_folder = path.is_dir();
        let source = self.put_tree(path)?;

        let top = TreePath::from_path(Path::new(name))?;
        let is_nested = !top.parent().is_root();
        let is_unnamed_file = top.is_root() && !is_folder;
        if is_nested || is_unnamed_file {
            return Err(top.to_error());
        }

        let mut entries = Vec::new();
        if is_folder && !top.is_root() {
            entries.push(Entry::folder(top.clone()));
        }
        for mut entry in self.entries_at(source, &TreePath::default())?.into_values() {
            entry.path = if is_folder {
                TreePath::from_path(&Path::new(name).join(entry.path.to_path()))?
            } else {
                top.clone()
            };
            entries.push(entry);
        }

        self.overlay(Some(base), entries)
    }

    /// Returns the files of a tree for a specification; `None` if they are too large, or if the
    /// tree has a link, an empty folder or a name that is not UTF-8.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a part of the tree is not here, and I/O errors.
    pub fn spec_files(&self, id: ContentId) -> Result<Option<Vec<SpecFile>>, ContentError> {
        let summary = self.summary(id)?;
        if summary.size > AgentSpec::MAX_FILES_SIZE as u64 || summary.files > MAX_SPEC_FILES {
            return Ok(None);
        }

        let mut bytes = Vec::new();
        self.write_archive(id, &mut bytes)?;
        let mut archive = Archive::new(bytes.as_slice());

        let mut folders = Vec::new();
        let mut files = Vec::new();
        for member in archive.entries()? {
            let mut member = member?;
            let path = member.path()?.into_owned();
            let kind = member.header().entry_type();
            if kind.is_dir() {
                folders.push(path);
                continue;
            }
            if !kind.is_file() {
                return Ok(None);
            }
            let Some(path) = path.to_str() else { return Ok(None) };

            let executable = member.header().mode()? & 0o111 != 0;
            let mut contents = Vec::new();
            member.read_to_end(&mut contents)?;
            files.push(SpecFile { path: path.to_owned(), contents: contents.into(), executable });
        }

        // A specification's size limit includes the paths. And because it lists only files, it
        // cannot express an empty folder.
        let size: usize = files.iter().map(|file| file.contents.len() + file.path.len()).sum();
        let has_empty_folder = folders
            .iter()
            .any(|folder| !files.iter().any(|file| Path::new(&file.path).starts_with(folder)));
        if size > AgentSpec::MAX_FILES_SIZE || has_empty_folder {
            return Ok(None);
        }

        Ok(Some(files))
    }

    /// Returns a copy of the tree `base` with `additions`, in which each folder must come before
    /// its files. Hard links become separate files.
    fn overlay(
        &self,
        base: Option<ContentId>,
        additions: impl IntoIterator<Item = Entry>,
    ) -> Result<ContentId, ContentError> {
        let mut entries = match base {
            Some(base) => self.entries_at(base, &TreePath::default())?,
            None => BTreeMap::new(),
        };

        for entry in additions {
            // A file that replaces a folder also replaces everything in that folder.
            let was_folder = entries
                .get(&entry.path)
                .is_some_and(|old| old.kind == EntryKind::Folder);
            if was_folder && entry.kind != EntryKind::Folder {
                entries.retain(|path, _| !entry.path.contains(path));
            }
            entries.insert(entry.path.clone(), entry);
        }

        let mut tree = TreeBuilder::new(self, Class::Cached);
        for mut entry in entries.into_values() {
            if let EntryKind::File { same_as, .. } = &mut entry.kind {
                *same_as = None;
            }
            let fingerprint = None;
            tree.push(entry, fingerprint)?;
        }

        // Only data folders record an agent and their own attributes.
        let (agent, folder_attributes) = (None, None);
        let (stored, _leaves) = tree.finish(agent, folder_attributes)?;
        Ok(stored.content)
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn later_files_replace_earlier_ones_and_only_small_trees_fit() {
        let folder = tempfile::tempdir().unwrap();
        let store = ContentStore::open(folder.path().join("store"), 1 << 30).unwrap();
        let site = folder.path().join("site");
        fs::create_dir(&site).unwrap();
        fs::write(site.join("a"), "new").unwrap();
        let large = folder.path().join("large");
        fs::write(&large, vec![7; AgentSpec::MAX_FILES_SIZE + 1]).unwrap();
        let file = |path: &str, text: &str, executable| SpecFile {
            path: path.to_owned(),
            contents: text.as_bytes().into(),
            executable,
        };

        let id = store
            .add_files(None, &[file("a", "old", false), file("run", "", true)])
            .unwrap();
        let id = store.add_path(id, &site, "").unwrap();
        let id = store.add_path(id, &site, "site").unwrap();
        let large_id = store.add_path(id, &large, "large").unwrap();

        let files = [file("a", "new", false), file("run", "", true), file("site/a", "new", false)];
        assert_eq!(store.spec_files(id).unwrap().unwrap(), files);
        assert_eq!(store.spec_files(large_id).unwrap(), None);
        assert_eq!(store.summary(large_id).unwrap().files, 4);
        assert!(store.add_path(id, &large, "../large").is_err());
    }
}
