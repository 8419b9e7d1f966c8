//! Changes single entries of a place: a user's folder or file that counts as part of a data folder.
//!
//! These are the steps that restore a snapshot directly into the user's folder. They must never
//! destroy data that no snapshot has (invariant O6 in the crate docs). So an entry is deleted or
//! overwritten only if it is unchanged since the last scan, and an unknown entry that is in the way
//! is renamed.
//!
//! Contents and attributes are changed through file descriptors, so we never follow a link that
//! another program swaps in.

use std::{
    fs::{File, Permissions},
    io::{self, ErrorKind},
    os::unix::fs::{PermissionsExt as _, fchown},
    path::Path,
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

use rustix::fs::{Mode, OFlags, XattrFlags};

use super::{
    EntryChange, SavedState,
    access::{OpenPlace, descend, entry_below, open_name, stat_of, unless_vanished},
};
use crate::{
    disk::{self, EntryLocation, Stat, StatKind},
    page::Attributes,
    path::{Bytes, TreePath},
};

/// Highest `N` that is tried when an entry is renamed to `<name>.before-restore-<N>`.
const MAX_ASIDE_NAMES: u32 = 100;

/// Applies a change. For `Patch` and `CreateFile`, returns the open file for the caller to write.
pub(super) fn apply(
    open: &OpenPlace<'_>,
    path: &TreePath,
    change: EntryChange,
) -> io::Result<Option<File>> {
    if !open.place.may_write(path) {
        return Err(io::Error::other("Covey may not write there"));
    }

    // The place's own folder or file (at `key`) may be modified, but never deleted or replaced. A
    // restore tries that only if it could not patch the file, so the error gives those causes.
    let keeps_inode = matches!(
        change,
        EntryChange::Patch(_) | EntryChange::SetAttributes(_) | EntryChange::SetFolderAttributes(_)
    );
    if *path == open.place.key && !keeps_inode {
        return Err(io::Error::other("it is write-protected, or has a second hard link"));
    }

    let entry = open.entry(path)?;
    #[cfg(target_os = "linux")]
    open.check_same_mount(&entry)?;

    match change {
        EntryChange::Patch(saved) => return open_to_patch(&entry, saved),
        EntryChange::CreateFile => {
            rename_if_exists(&entry)?;
            return Ok(Some(create(&entry)?));
        }
        EntryChange::Remove(saved) => remove(&entry, saved)?,
        EntryChange::CreateFolder => {
            if !entry.stat().is_ok_and(|stat| stat.kind == StatKind::Folder) {
                rename_if_exists(&entry)?;
                rustix::fs::mkdirat(&*entry.parent, &entry.name, Mode::RWXU)?;
            }
        }
        EntryChange::CreateLink(target) => {
            rename_if_exists(&entry)?;
            disk::link(&target, &entry)?;
        }
        EntryChange::CreateHardLink(source) => {
            let source = open.entry(&source)?;
            if source.stat()?.kind != StatKind::File {
                return Err(io::Error::other("the source of its hard link is no file"));
            }
            rename_if_exists(&entry)?;
            entry.create_hard_link(&source)?;
        }
        EntryChange::SetAttributes(attributes) => {
            set_attributes(&entry, &attributes, OFlags::RDONLY)?;
        }
        EntryChange::SetFolderAttributes(attributes) => {
            set_attributes(&entry, &attributes, OFlags::DIRECTORY)?;
        }
    }

    Ok(None)
}

/// Opens a regular file for writing. A missing file is created with its folder's owner, and only
/// that user may access it.
pub(super) fn open_or_create(entry: &EntryLocation) -> io::Result<File> {
    if let Some(stat) = unless_vanished(entry.stat())? {
        if stat.kind != StatKind::File {
            return Err(io::Error::other("it is a link, or no regular file"));
        }

        let file = open_name(&*entry.parent, &entry.name, OFlags::WRONLY)?;
        if stat_of(&file)?.inode.is_some_and(|inode| inode.links > 1) {
            return Err(io::Error::other("it has another hard link, which would change too"));
        }
        return Ok(file);
    }

    let file = create(entry)?;
    let owner = Stat::from_metadata(&entry.parent.dir_metadata()?)
        .inode
        .map(|inode| inode.owner);
    let user = owner.map(|owner| owner.user);
    let group = owner.map(|owner| owner.group);
    ignore_unsupported(fchown(&file, user, group))?;

    Ok(file)
}

/// Creates a folder and its parents durably, as a container engine does for a bind mount.
pub(super) fn create_folders(root: &File, path: &Path) -> io::Result<()> {
    if let Some(parent) = path.parent()
        && unless_vanished(descend(root, path))?.is_none()
    {
        create_folders(root, parent)?;
        entry_below(root, path)?.create_folder()?;
        descend(root, parent)?.sync_all()?;
    }

    Ok(())
}

fn create(entry: &EntryLocation) -> io::Result<File> {
    open_name(&*entry.parent, &entry.name, OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL)
}

/// Deletes an entry that is still in its saved state.
fn remove(entry: &EntryLocation, saved: SavedState) -> io::Result<()> {
    let Some(stat) = unless_vanished(entry.stat())? else {
        return Ok(());
    };
    check_saved(&stat, saved)?;

    let result = if saved == SavedState::Folder {
        entry.remove_folder()
    } else {
        entry.remove_file()
    };
    match result {
        // The folder still has files that must stay, such as excluded ones.
        Err(error) if error.kind() == ErrorKind::DirectoryNotEmpty => Ok(()),
        result => result,
    }
}

/// Opens a file to overwrite parts of it; `None` if the file has to be replaced instead.
fn open_to_patch(entry: &EntryLocation, saved: SavedState) -> io::Result<Option<File>> {
    use ErrorKind::{ExecutableFileBusy, PermissionDenied};

    check_saved(&entry.stat()?, saved)?;
    let file = match open_name(&*entry.parent, &entry.name, OFlags::WRONLY) {
        Err(error) if matches!(error.kind(), PermissionDenied | ExecutableFileBusy) => {
            return Ok(None);
        }
        result => result?,
    };

    // The file may have been replaced between the first check and the opening.
    let stat = stat_of(&file)?;
    check_saved(&stat, saved)?;

    // Writing would also change the file's other hard links, which may lie outside the place.
    if stat.has_hard_links() {
        return Ok(None);
    }

    // The new content must not run with the privileges of the old program.
    if stat.mode & Attributes::SET_ID_BITS != 0 {
        file.set_permissions(Permissions::from_mode(stat.mode & !Attributes::SET_ID_BITS))?;
    }

    Ok(Some(file))
}

/// Fails if an entry has changed since it was saved, because that change would be lost.
fn check_saved(stat: &Stat, saved: SavedState) -> io::Result<()> {
    let state = match stat.kind {
        StatKind::Folder => Some(SavedState::Folder),
        StatKind::Link => Some(SavedState::Link),
        StatKind::File => Some(SavedState::File { size: stat.size, modified: Some(stat.modified) }),
        StatKind::Special => None,
    };

    if state == Some(saved) {
        Ok(())
    } else {
        Err(io::Error::other("another program is changing it"))
    }
}

/// Renames whatever is at `entry`, so that a new entry can be created there.
///
/// The restore has already removed the saved entries that it replaces. Anything still in the way is
/// therefore in no snapshot, and deleting it would lose it for good.
fn rename_if_exists(entry: &EntryLocation) -> io::Result<()> {
    if unless_vanished(entry.stat())?.is_none() {
        return Ok(());
    }

    for number in 1..=MAX_ASIDE_NAMES {
        let name = entry.name.with_added_extension(format!("before-restore-{number}"));
        let aside =
            EntryLocation { parent: Arc::clone(&entry.parent), name, path: entry.path.clone() };
        if unless_vanished(aside.stat())?.is_none() {
            return entry.rename(&aside);
        }
    }

    Err(ErrorKind::AlreadyExists.into())
}

/// Sets the attributes of an entry, which is opened with `flags`. A link only gets its owner.
fn set_attributes(entry: &EntryLocation, attributes: &Attributes, flags: OFlags) -> io::Result<()> {
    if entry.stat()?.kind == StatKind::Link {
        if let Some(owner) = attributes.owner {
            ignore_unsupported(disk::change_owner(entry, owner))?;
        }
        return Ok(());
    }

    let file = open_name(&*entry.parent, &entry.name, flags)?;
    let stat = stat_of(&file)?;
    if stat.kind == StatKind::Special || stat.has_hard_links() {
        return Err(io::Error::other("another program is changing it"));
    }

    // The owner comes first, because changing it clears the setuid and setgid bits.
    let current_owner = stat.inode.map(|inode| inode.owner);
    if let Some(owner) = attributes.owner
        && Some(owner) != current_owner
    {
        ignore_unsupported(fchown(&file, Some(owner.user), Some(owner.group)))?;
    }

    let current_extended = disk::extended_attributes(&entry.pinned_path())?;
    set_extended(&file, &current_extended, &attributes.extended)?;
    ignore_unsupported(file.set_permissions(Permissions::from_mode(attributes.mode & 0o7777)))?;

    if let Some(modified) = attributes.modified
        && let Ok(nanos) = u64::try_from(modified)
    {
        ignore_unsupported(file.set_modified(UNIX_EPOCH + Duration::from_nanos(nanos)))?;
    }

    Ok(())
}

/// Sets the extended attributes, except those that confer privileges, such as file capabilities.
fn set_extended(
    file: &File,
    current: &[(Bytes, Bytes)],
    desired: &[(Bytes, Bytes)],
) -> io::Result<()> {
    // Removing capabilities needs a special right. But any `chown` clears them too, even this one,
    // which changes neither the user nor the group.
    if has_capabilities(current) && !has_capabilities(desired) {
        fchown(file, None, None)?;
    }

    for attribute in current {
        let (Bytes(name), _) = attribute;
        if !Attributes::is_privileged(name) && !desired.contains(attribute) {
            let result = rustix::fs::fremovexattr(file, name.as_slice());
            ignore_unsupported(result.map_err(io::Error::from))?;
        }
    }

    for attribute in desired {
        let (Bytes(name), Bytes(value)) = attribute;
        if !Attributes::is_privileged(name) && !current.contains(attribute) {
            let result = rustix::fs::fsetxattr(file, name.as_slice(), value, XattrFlags::empty());
            ignore_unsupported(result.map_err(io::Error::from))?;
        }
    }

    Ok(())
}

fn has_capabilities(attributes: &[(Bytes, Bytes)]) -> bool {
    attributes.iter().any(|(name, _)| name.0 == Attributes::CAPABILITY)
}

/// Ignores the error for an attribute that the file system (such as exFAT) or the user namespace
/// does not support.
fn ignore_unsupported(result: io::Result<()>) -> io::Result<()> {
    use ErrorKind::{InvalidInput, PermissionDenied, Unsupported};

    match result {
        Err(error) if matches!(error.kind(), InvalidInput | PermissionDenied | Unsupported) => {
            Ok(())
        }
        result => result,
    }
}
