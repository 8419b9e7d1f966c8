//! Steps that write a `Draft`, in the node or in its file proxy.
//!
//! Each step is confined to one open folder. Only the writer may enter a draft, so no other program
//! can swap an entry in it for a link.

use std::{
    fs::File,
    io::{self, ErrorKind},
    path::Path,
};

use covey_os::{folder, volume};
use serde::{Deserialize, Serialize};

use crate::{
    disk::{self, EntryLocation, FolderHandle, StatKind},
    file_proxy::Response,
    page::Attributes,
    path::{Bytes, TreePath},
    walk::list_folder,
};

/// Name in a draft of the folder or file that becomes the target.
pub(crate) const CONTENT: &str = "files";
/// Minimum size in bytes of a file that a later attempt keeps. Each costs a sync of its own.
pub(crate) const RESUMED_FILE_SIZE: u64 = 512 << 10;
/// Folder that a freshly formatted disk has.
const LOST_AND_FOUND: &str = "lost+found";
/// Mode of the draft, and of its folders while they are filled.
const PRIVATE: u32 = 0o700;
/// Number of characters of the target's name in that of its draft, which must fit into 255 bytes.
const MAX_NAME_CHARS: usize = 48;

/// Step in an open folder, to which its paths are relative.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum DraftStep {
    /// Opens a folder that has no entry except `draft`. Anything else at `name` gives no file.
    OpenEmpty {
        name: TreePath,
        draft: TreePath,
    },
    /// Opens a draft. A missing one is created if the disk has `size` free bytes.
    OpenDraft {
        name: TreePath,
        size: u64,
    },
    CreateFolder(TreePath),
    CreateLink(TreePath, Bytes),
    /// Opens a new file, unless there is one with this size and the time `complete_at`.
    CreateFile {
        path: TreePath,
        size: u64,
        complete_at: Option<i64>,
    },
    RemoveFile(TreePath),
    SetAttributes(TreePath, Attributes),
    /// Ends a draft by renaming its content.
    Rename {
        draft: TreePath,
        target: TreePath,
    },
    /// Ends a draft by moving its entries to the open folder, which gets the attributes.
    MoveUp {
        draft: TreePath,
        attributes: Option<Attributes>,
    },
    CreateHardLink {
        path: TreePath,
        source: TreePath,
    },
    /// Deletes the drafts beside and in `target`, except those with the name `keep`.
    RemoveDrafts {
        target: TreePath,
        keep: Option<TreePath>,
    },
}

impl DraftStep {
    /// Performs the step in the open folder `base`, and returns the file that it opened, if any.
    pub(crate) fn perform(self, base: &File, path: &Path) -> io::Result<(Response, Option<File>)> {
        let base = FolderHandle::from_file(base.try_clone()?, path);
        let mut opened = None;

        match self {
            Self::OpenEmpty { name, draft } => {
                let Some(stat) = base.find(&name)? else {
                    return Ok((Response::Vanished, None));
                };
                if stat.kind == StatKind::Folder && is_empty(&base, &name, &draft)? {
                    opened = Some(open_folder(&base.location(&name)?)?);
                }
            }
            Self::OpenDraft { name, size } => opened = Some(open_draft(&base, &name, size)?),
            Self::CreateFolder(path) => {
                create_private(&base, &path)?;
                remove_small_files(&base, &path)?;
            }
            Self::CreateLink(path, target) => {
                remove_file(&base, &path)?;
                disk::link(&target, &base.location(&path)?)?;
            }
            Self::CreateFile { path, size, complete_at } => {
                let is_complete = base
                    .find(&path)?
                    .is_some_and(|stat| stat.size == size && Some(stat.modified) == complete_at);
                if !is_complete {
                    remove_file(&base, &path)?;
                    opened = Some(base.location(&path)?.create_file()?);
                }
            }
            Self::CreateHardLink { path, source } => {
                remove_file(&base, &path)?;
                base.location(&path)?.create_hard_link(&base.location(&source)?)?;
            }
            Self::RemoveDrafts { target, keep } => {
                let prefix = draft_prefix(&target.to_path());
                if base.find(&target)?.is_some_and(|stat| stat.kind == StatKind::Folder) {
                    remove_drafts(&base, &target, &prefix, keep.as_ref())?;
                }
                remove_drafts(&base, &TreePath::default(), &prefix, keep.as_ref())?;
            }
            Self::RemoveFile(path) => remove_file(&base, &path)?,
            Self::SetAttributes(path, attributes) => {
                set_attributes(&base.location(&path)?, &attributes)?;
            }
            Self::Rename { draft, target } => {
                sync(&base)?;
                move_entry(&base, &draft.join(CONTENT.as_ref()), &target)?;
                base.location(&draft)?.remove_folder()?;
                sync(&base)?;
            }
            Self::MoveUp { draft, attributes } => {
                sync(&base)?;
                move_up(&base, &draft)?;
                if let Some(attributes) = attributes {
                    set_attributes(&base.root(), &attributes)?;
                }
                sync(&base)?;
            }
        }

        Ok((Response::Done, opened))
    }
}

/// Returns the error for a target that is in use.
pub(crate) fn occupied() -> io::Error {
    let text = "it exists already, and Covey doesn't overwrite files; move it away, or choose another path";
    io::Error::new(ErrorKind::AlreadyExists, text)
}

/// Returns the name of a draft for `target`, up to its id.
pub(crate) fn draft_prefix(target: &Path) -> String {
    let name = target.file_name().unwrap_or_default().to_string_lossy();
    let stem: String = name.chars().take(MAX_NAME_CHARS).collect();
    format!("{stem}.incomplete-")
}

fn remove_drafts(
    base: &FolderHandle,
    parent: &TreePath,
    prefix: &str,
    keep: Option<&TreePath>,
) -> io::Result<()> {
    for (path, stat) in list_folder(base, parent)? {
        let name = path.strip_prefix(parent).unwrap_or_default();
        let id = name.as_bytes().strip_prefix(prefix.as_bytes());
        let is_draft = id.is_some_and(|id| id.iter().all(u8::is_ascii_hexdigit))
            && stat.kind == StatKind::Folder
            && stat.inode.map(|inode| inode.owner.user) == folder::own_user()
            && is_empty(base, &path, &TreePath::from_bytes(CONTENT.as_bytes()))?;

        if is_draft && keep != Some(&name) {
            let location = base.location(&path)?;
            location.parent.remove_dir_all(&location.name)?;
        }
    }
    Ok(())
}

fn is_empty(base: &FolderHandle, folder: &TreePath, draft: &TreePath) -> io::Result<bool> {
    for entry in base.list(folder)? {
        let name = entry?.file_name();
        if name != LOST_AND_FOUND && name != draft.to_path() {
            return Ok(false);
        }
    }
    Ok(true)
}

fn open_draft(base: &FolderHandle, name: &TreePath, size: u64) -> io::Result<File> {
    let location = base.location(name)?;

    if let Some(stat) = base.find(name)? {
        // Another user could have prepared the folder, to read or to plant files.
        let is_own = stat.inode.map(|inode| inode.owner.user) == folder::own_user();
        if stat.kind != StatKind::Folder || !is_own {
            let path = location.path.display();
            return Err(io::Error::other(format!(
                "{path} is in the way; delete it, and try again"
            )));
        }
    } else if let Some((free, _)) = volume::usable_room(&base.root().pinned_path())
        && free < size.saturating_add(volume::MIN_FREE_BYTES)
    {
        return Err(io::Error::other(format!(
            "the files need {} MiB, but the disk has only {} MiB free; make room, or choose another disk",
            size.div_ceil(1 << 20),
            free.saturating_sub(volume::MIN_FREE_BYTES) >> 20
        )));
    }

    create_private(base, name)?;
    open_folder(&location)
}

fn open_folder(location: &EntryLocation) -> io::Result<File> {
    Ok(location.parent.open_dir(&location.name)?.into_std_file())
}

fn create_private(base: &FolderHandle, path: &TreePath) -> io::Result<()> {
    let location = base.location(path)?;
    match location.create_folder() {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
        result => result?,
    }
    set_mode_and_time(&location, PRIVATE, None)
}

/// Removes the links and small files of an earlier attempt, which a power failure may have damaged.
fn remove_small_files(base: &FolderHandle, folder: &TreePath) -> io::Result<()> {
    for (path, stat) in list_folder(base, folder)? {
        if stat.kind != StatKind::Folder && stat.size < RESUMED_FILE_SIZE {
            base.location(&path)?.remove_file()?;
        }
    }
    Ok(())
}

/// Removes what an earlier attempt has left at `path`. Fails if the file there has another name
/// that the file system cannot tell apart, because that file is part of the same stream.
fn remove_file(base: &FolderHandle, path: &TreePath) -> io::Result<()> {
    if base.find(path)?.is_none() {
        return Ok(());
    }

    let location = base.location(path)?;
    match location.detect_collision(ErrorKind::AlreadyExists.into()) {
        error if error.kind() == ErrorKind::AlreadyExists => location.remove_file(),
        collision => Err(collision),
    }
}

fn set_attributes(location: &EntryLocation, attributes: &Attributes) -> io::Result<()> {
    disk::set_owner_and_extended(location, attributes)?;
    if location.stat()?.kind == StatKind::Link {
        return Ok(());
    }
    set_mode_and_time(location, attributes.mode, attributes.modified)
}

/// Sets a mode and a time, unless the file system refuses them, as exFAT may.
fn set_mode_and_time(location: &EntryLocation, mode: u32, modified: Option<i64>) -> io::Result<()> {
    use ErrorKind::{PermissionDenied, Unsupported};

    match disk::set_mode_and_time(location, mode, modified) {
        Err(error) if matches!(error.kind(), PermissionDenied | Unsupported) => Ok(()),
        result => result,
    }
}

fn move_up(base: &FolderHandle, draft: &TreePath) -> io::Result<()> {
    let content = draft.join(CONTENT.as_ref());
    set_mode_and_time(&base.location(&content)?, PRIVATE, None)?;
    if !is_empty(base, &TreePath::default(), draft)? {
        return Err(occupied());
    }

    for (path, _) in list_folder(base, &content)? {
        let name = path.strip_prefix(&content).unwrap_or_default();
        if name.as_bytes() == LOST_AND_FOUND.as_bytes() {
            // The backup of a whole disk has this folder too. Only an empty one is removed.
            let _ = base.location(&name)?.remove_folder();
        }
        move_entry(base, &path, &name)?;
    }

    base.location(&content)?.remove_folder()?;
    base.location(draft)?.remove_folder()
}

/// Renames an entry, unless its new name is taken.
fn move_entry(base: &FolderHandle, from: &TreePath, to: &TreePath) -> io::Result<()> {
    if base.find(to)?.is_some() {
        return Err(occupied());
    }

    let (from, to) = (base.location(from)?, base.location(to)?);
    let stat = from.stat()?;
    match from.rename(&to) {
        // Only `root` may move a write-protected folder to another parent.
        Err(error)
            if error.kind() == ErrorKind::PermissionDenied && stat.kind == StatKind::Folder =>
        {
            set_mode_and_time(&from, PRIVATE, None)?;
            from.rename(&to)?;
            set_mode_and_time(&to, stat.mode, None)
        }
        result => result,
    }
}

fn sync(base: &FolderHandle) -> io::Result<()> {
    disk::sync_volume(&base.root().pinned_path())
}
