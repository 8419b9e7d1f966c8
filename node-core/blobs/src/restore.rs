//! Writes stored files into a folder.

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

/// Entry that was written.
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
    /// [`ContentError::Missing`] if a part of the tree is not here, or was damaged and is deleted. I/O
    /// errors, also if a file or link exists.
    pub fn restore(&self, id: ContentId, folder: &Path) -> Result<(), ContentError> {
        let _guard = self.guard();
        let root = self.complete_root(id)?;
        self.write_tree(id, folder, OnDamage::Fail)
            .map_err(|error| self.attribute_to_damage(id, error))?;
        let Some(attributes) = root.folder else { return Ok(()) };
        Ok(set_attributes(&FolderHandle::open(folder)?.root(), &attributes)?)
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

    /// Creates a file. After an error, no new file is left behind.
    pub(crate) fn create_file(
        &self,
        content: &FileContent,
        place: &Place,
    ) -> Result<(), ContentError> {
        let file = place.create_file()?;
        self.write_file(content, &file, &place.path).inspect_err(|_| drop(place.remove_file()))
    }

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
            // `visit` has checked that the path leads through no symbolic link (O4).
            let path = folder.join(entry.path.to_path());
            self.write_entry(&entry, &handle, &mut written_entries).map_err(|error| error.at(&path))
        });
        // Sets the final modes and times of the folders or, after an error, removes the written
        // entries as far as possible. Inner entries come first, because the final mode of a folder
        // may forbid changes in it.
        for (path, WrittenEntry { kind, mode, modified }) in written_entries.into_iter().rev() {
            let place = || handle.place(&path);
            match (&result, kind == StatKind::Folder) {
                (Ok(_), true) => disk::set_mode_and_time(&place()?, mode, modified)?,
                (Ok(_), false) => {}
                (Err(_), true) => drop(place().and_then(|place| place.remove_folder())),
                (Err(_), false) => drop(place().and_then(|place| place.remove_file())),
            }
        }
        result
    }

    fn write_entry(
        &self,
        entry: &Entry,
        folder: &FolderHandle,
        written_entries: &mut BTreeMap<TreePath, WrittenEntry>,
    ) -> Result<(), ContentError> {
        let place = folder.place(&entry.path)?;
        let is_file =
            |first| written_entries.get(first).is_some_and(|first| first.kind == StatKind::File);
        let kind = match &entry.kind {
            EntryKind::Folder => make_folder(&place).map(|()| StatKind::Folder)?,
            EntryKind::Link { target } => disk::link(target, &place).map(|()| StatKind::Link)?,
            EntryKind::File { same_as: Some(first), .. } if is_file(first) => {
                place.create_hard_link(&folder.place(first)?).map(|()| StatKind::File)?
            }
            EntryKind::File { content, .. } => {
                self.create_file(content, &place).map(|()| StatKind::File)?
            }
        };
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

fn make_folder(place: &Place) -> io::Result<()> {
    match place.create_folder() {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            if place.stat()?.kind == StatKind::Folder { Ok(()) } else { Err(error) }
        }
        result => result,
    }
}
