//! Writes stored files into a folder.
//!
//! A restore creates every file of a tree, and never overwrites a file. If it fails, it removes
//! what it has written. Changing a folder that already has an earlier version of the files is the
//! job of the module `update`.

use std::{
    collections::BTreeMap,
    io::{self, ErrorKind},
    path::Path,
};

use covey_os::folder;
use covey_types::ContentId;

use crate::{
    ContentError, ContentStore, LeftOut,
    disk::{self, EntryLocation, FolderHandle, StatKind},
    page::{Attributes, Entry, EntryKind, FileContent},
    path::TreePath,
    tree::OnDamage,
};

/// Entry that was written, and may still need its final attributes or have to be removed again.
#[derive(Debug)]
struct WrittenEntry {
    kind: StatKind,
    mode: u32,
    modified: Option<i64>,
}

impl ContentStore {
    /// Writes the files of a tree into `folder`, which may contain other files. Nothing is synced.
    ///
    /// After an error, the files that were written are deleted. Only a node that runs as `root`
    /// restores the owners of files.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a part of the tree is not here, or was damaged and is deleted.
    /// I/O errors, also if a file or link exists.
    pub fn restore(&self, id: ContentId, folder: &Path) -> Result<(), ContentError> {
        let _guard = self.guard();
        let root = self.complete_root(id)?;
        self.write_tree(id, folder, OnDamage::Fail)
            .map_err(|error| self.attribute_to_damage(id, error))?;

        if let Some(attributes) = root.folder {
            set_attributes(&FolderHandle::open(folder)?.root(), &attributes)?;
        }
        Ok(())
    }

    /// Writes every intact file of a tree into `folder`, as [`restore`](Self::restore) does.
    /// Returns the files that were left out as damaged.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if the root is not here. I/O errors, also if a file or link
    /// exists.
    pub fn salvage(&self, id: ContentId, folder: &Path) -> Result<Vec<LeftOut>, ContentError> {
        let _guard = self.guard();
        self.write_tree(id, folder, OnDamage::LeaveOut)
    }

    /// Creates a file at `location`, a name in an open folder. After an error, no new file remains.
    pub(crate) fn create_file(
        &self,
        content: &FileContent,
        location: &EntryLocation,
    ) -> Result<(), ContentError> {
        let file = location.create_file()?;

        let result = self.write_file(content, &file, &location.path);
        if result.is_err() {
            // The caller needs the error of the write, even if the removal fails too.
            let _ = location.remove_file();
        }

        result
    }

    /// Writes the entries of a tree into `folder`, and returns the files that were left out.
    fn write_tree(
        &self,
        id: ContentId,
        folder: &Path,
        on_damage: OnDamage,
    ) -> Result<Vec<LeftOut>, ContentError> {
        folder::create_private(folder)?;
        let handle = FolderHandle::open(folder)?;

        let mut written_entries = BTreeMap::new();
        let result = self.visit(id, &TreePath::default(), on_damage, |entry| {
            // `visit` has checked that the path leads through no symbolic link, so the entry cannot
            // end up outside the folder (invariant O4 in the crate docs).
            let path = folder.join(entry.path.to_path());
            self.write_entry(&entry, &handle, &mut written_entries)
                .map_err(|error| error.at(&path))
        });
        if result.is_err() {
            remove_written(&handle, &written_entries);
            return result;
        }

        // Folders get their final modes and times last. Inner folders come first, because the final
        // mode of a folder may forbid changes in it.
        for (path, entry) in written_entries.iter().rev() {
            if entry.kind == StatKind::Folder {
                disk::set_mode_and_time(&handle.location(path)?, entry.mode, entry.modified)?;
            }
        }

        result
    }

    /// Creates one file, folder or link, and adds it to `written_entries`.
    fn write_entry(
        &self,
        entry: &Entry,
        folder: &FolderHandle,
        written_entries: &mut BTreeMap<TreePath, WrittenEntry>,
    ) -> Result<(), ContentError> {
        let location = folder.location(&entry.path)?;
        let kind = match &entry.kind {
            EntryKind::Folder => {
                make_folder(&location)?;
                StatKind::Folder
            }
            EntryKind::Link { target } => {
                disk::link(target, &location)?;
                StatKind::Link
            }
            EntryKind::File { content, same_as } => {
                // A hard link may lead only to a regular file that this restore has written.
                if let Some(first) = same_as
                    && let Some(written) = written_entries.get(first)
                    && written.kind == StatKind::File
                {
                    location.create_hard_link(&folder.location(first)?)?;
                } else {
                    self.create_file(content, &location)?;
                }
                StatKind::File
            }
        };

        // The entry is recorded at once, so that it is removed if its attributes cannot be set.
        let Attributes { mode, modified, .. } = entry.attributes;
        written_entries.insert(entry.path.clone(), WrittenEntry { kind, mode, modified });

        disk::set_owner_and_extended(&location, &entry.attributes)?;
        match kind {
            StatKind::File => disk::set_mode_and_time(&location, mode, modified)?,
            // The folder stays writable until its files are written.
            StatKind::Folder if mode & 0o700 != 0o700 => {
                disk::set_mode_and_time(&location, 0o700, None)?;
            }
            StatKind::Folder | StatKind::Link | StatKind::Special => {}
        }

        Ok(())
    }
}

/// Sets all attributes of a file or folder.
pub(crate) fn set_attributes(location: &EntryLocation, attributes: &Attributes) -> io::Result<()> {
    disk::set_owner_and_extended(location, attributes)?;
    disk::set_mode_and_time(location, attributes.mode, attributes.modified)
}

/// Removes the entries of a failed restore as far as possible, each folder after its files.
fn remove_written(folder: &FolderHandle, written_entries: &BTreeMap<TreePath, WrittenEntry>) {
    for (path, entry) in written_entries.iter().rev() {
        let Ok(location) = folder.location(path) else { continue };

        // Errors are expected: a folder may have existed before, and contain other files.
        let _ = if entry.kind == StatKind::Folder {
            location.remove_folder()
        } else {
            location.remove_file()
        };
    }
}

/// Creates a folder, unless it exists. Fails if a file or link has its name.
fn make_folder(location: &EntryLocation) -> io::Result<()> {
    match location.create_folder() {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            if location.stat()?.kind == StatKind::Folder {
                Ok(())
            } else {
                Err(error)
            }
        }
        result => result,
    }
}
