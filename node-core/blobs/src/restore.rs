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
    disk::{self, FolderHandle, Place, StatKind},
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
    /// [`ContentError::Missing`] if the root is not here. I/O errors, also if a file or link exists.
    pub fn salvage(&self, id: ContentId, folder: &Path) -> Result<Vec<LeftOut>, ContentError> {
        let _guard = self.guard();
        self.write_tree(id, folder, OnDamage::LeaveOut)
    }

    /// Creates a file at `place`, a name in an open folder. After an error, no new file remains.
    pub(crate) fn create_file(
        &self,
        content: &FileContent,
        place: &Place,
    ) -> Result<(), ContentError> {
        let file = place.create_file()?;

        let result = self.write_file(content, &file, &place.path);
        if result.is_err() {
            // The caller needs the error of the write, even if the removal fails too.
            let _ = place.remove_file();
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
                disk::set_mode_and_time(&handle.place(path)?, entry.mode, entry.modified)?;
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
        let place = folder.place(&entry.path)?;
        let kind = match &entry.kind {
            EntryKind::Folder => {
                make_folder(&place)?;
                StatKind::Folder
            }
            EntryKind::Link { target } => {
                disk::link(target, &place)?;
                StatKind::Link
            }
            EntryKind::File { content, same_as } => {
                // A hard link may lead only to a regular file that this restore has written.
                if let Some(first) = same_as
                    && let Some(written) = written_entries.get(first)
                    && written.kind == StatKind::File
                {
                    place.create_hard_link(&folder.place(first)?)?;
                } else {
                    self.create_file(content, &place)?;
                }
                StatKind::File
            }
        };

        // The entry is recorded at once, so that it is removed if its attributes cannot be set.
        let Attributes { mode, modified, .. } = entry.attributes;
        written_entries.insert(entry.path.clone(), WrittenEntry { kind, mode, modified });

        disk::set_owner_and_extended(&place, &entry.attributes)?;
        match kind {
            StatKind::File => disk::set_mode_and_time(&place, mode, modified)?,
            // The folder stays writable until its files are written.
            StatKind::Folder if mode & 0o700 != 0o700 => {
                disk::set_mode_and_time(&place, 0o700, None)?;
            }
            StatKind::Folder | StatKind::Link | StatKind::Special => {}
        }

        Ok(())
    }
}

/// Sets all attributes of a file or folder.
pub(crate) fn set_attributes(place: &Place, attributes: &Attributes) -> io::Result<()> {
    disk::set_owner_and_extended(place, attributes)?;
    disk::set_mode_and_time(place, attributes.mode, attributes.modified)
}

/// Removes the entries of a failed restore as far as possible, each folder after its files.
fn remove_written(folder: &FolderHandle, written_entries: &BTreeMap<TreePath, WrittenEntry>) {
    for (path, entry) in written_entries.iter().rev() {
        let Ok(place) = folder.place(path) else { continue };

        // Errors are expected: a folder may have existed before, and contain other files.
        let _ = if entry.kind == StatKind::Folder {
            place.remove_folder()
        } else {
            place.remove_file()
        };
    }
}

/// Creates a folder, unless it exists. Fails if a file or link has its name.
fn make_folder(place: &Place) -> io::Result<()> {
    match place.create_folder() {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            if place.stat()?.kind == StatKind::Folder {
                Ok(())
            } else {
                Err(error)
            }
        }
        result => result,
    }
}
