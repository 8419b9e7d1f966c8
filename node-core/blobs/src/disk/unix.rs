//! File operations on Unix: owners, modes, times, links and extended attributes.
//!
//! Most functions take an `EntryLocation`, which is a name in a folder that is already open. A
//! program therefore cannot redirect them to other files by replacing a subfolder with a symbolic
//! link (invariant O4 in the crate docs).

use std::{
    fs::File,
    io::{self, ErrorKind},
    os::unix::fs::{FileExt as _, lchown},
    path::Path,
};

use cap_std::fs::{FileTypeExt as _, Metadata, MetadataExt as _, Permissions, PermissionsExt as _};
use rustix::{
    fs::{AtFlags, Mode, OFlags, Timespec, Timestamps, UTIME_OMIT, XattrFlags},
    io::Errno,
};

use super::{EntryLocation, FileId, Inode, StatKind};
use crate::{
    page::{Attributes, FileOwner},
    path::{Bytes, system_name},
};

/// Nanoseconds per second.
const NANOS_PER_SECOND: i64 = 1_000_000_000;
/// Linux's size limit in bytes, both for an extended attribute and for the list of attribute names.
const MAX_ATTRIBUTE_LEN: usize = 64 << 10;
/// Name of the `SELinux` label. It is not stored, because the policy of each computer assigns it.
const SELINUX_LABEL: &[u8] = b"security.selinux";

/// Returns the access rights of a file.
pub(super) fn mode(metadata: &Metadata) -> u32 {
    metadata.mode() & 0o7777
}

/// Returns the time of the last modification in nanoseconds since 1970.
pub(super) fn modified(metadata: &Metadata) -> i64 {
    metadata
        .mtime()
        .saturating_mul(NANOS_PER_SECOND)
        .saturating_add(metadata.mtime_nsec())
}

/// Returns a file's id, change time (`ctime`), number of hard links and owner.
pub(super) fn inode(metadata: &Metadata) -> Option<Inode> {
    Some(Inode {
        id: FileId { device: metadata.dev(), number: metadata.ino() },
        changed: metadata
            .ctime()
            .saturating_mul(NANOS_PER_SECOND)
            .saturating_add(metadata.ctime_nsec()),
        links: metadata.nlink(),
        owner: FileOwner { user: metadata.uid(), group: metadata.gid() },
    })
}

/// Returns `true` if the disk or the file system reports damage.
pub(crate) fn is_media_error(error: &io::Error) -> bool {
    matches!(Errno::from_io_error(error), Some(Errno::IO | Errno::BADMSG))
}

/// Returns `true` if a socket is at this location.
pub(crate) fn is_socket(location: &EntryLocation) -> bool {
    location
        .parent
        .symlink_metadata(&location.name)
        .is_ok_and(|file| file.file_type().is_socket())
}

/// Opens a regular file for reading. Fails with `NotFound` if it was replaced with a link, a pipe
/// or a folder.
pub(crate) fn open_file(location: &EntryLocation) -> io::Result<File> {
    // Without `NONBLOCK`, opening a pipe would wait for a writer.
    let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let file = match rustix::fs::openat(&*location.parent, &location.name, flags, Mode::empty()) {
        Err(Errno::LOOP | Errno::NXIO) => return Err(ErrorKind::NotFound.into()),
        result => File::from(result?),
    };

    if file.metadata()?.is_file() {
        Ok(file)
    } else {
        Err(ErrorKind::NotFound.into())
    }
}

/// Fills `bytes` from `offset` in a file.
pub(crate) fn read_at(file: &File, bytes: &mut [u8], offset: u64) -> io::Result<()> {
    file.read_exact_at(bytes, offset)
}

/// Creates a symbolic link.
pub(crate) fn link(target: &Bytes, location: &EntryLocation) -> io::Result<()> {
    location
        .parent
        .symlink_contents(system_name(&target.0), &location.name)
        .map_err(|error| location.detect_collision(error))
}

/// Returns the extended attributes of a file or folder as (name, value) pairs, sorted by name.
pub(crate) fn extended_attributes(path: &Path) -> io::Result<Vec<(Bytes, Bytes)>> {
    // Most files have no attributes, and need none of the large buffers below.
    if matches!(rustix::fs::llistxattr_query(path), Ok(0) | Err(Errno::NOTSUP)) {
        return Ok(Vec::new());
    }

    let mut names = vec![0_u8; MAX_ATTRIBUTE_LEN];
    let mut buffer = vec![0_u8; MAX_ATTRIBUTE_LEN];
    let length = rustix::fs::llistxattr(path, &mut names[..])?;
    names.truncate(length);

    let mut attributes = Vec::new();
    for name in names.split(|byte| *byte == 0) {
        if name.is_empty() || name == SELINUX_LABEL {
            continue;
        }

        let length = match rustix::fs::lgetxattr(path, name, &mut buffer[..]) {
            // The attribute was removed after the names were listed.
            Err(Errno::NODATA) => continue,
            length => length?,
        };
        let value = buffer.get(..length).unwrap_or_default();
        attributes.push((Bytes(name.to_vec()), Bytes(value.to_vec())));
    }

    attributes.sort_unstable();
    Ok(attributes)
}

/// Sets the owner and the extended attributes, where they differ. Changing the owner works only if
/// the node runs as `root`.
///
/// Both steps may alter the file's mode, so call [`set_mode_and_time`] afterwards.
pub(crate) fn set_owner_and_extended(
    location: &EntryLocation,
    attributes: &Attributes,
) -> io::Result<()> {
    use ErrorKind::{InvalidInput, PermissionDenied};

    let stat = location.stat()?;

    // The owner comes first, because changing it clears the capabilities of a file, which are an
    // extended attribute.
    if let Some(owner) = attributes.owner
        && stat.inode.is_some_and(|inode| inode.owner != owner)
    {
        match change_owner(location, owner) {
            // The node is not `root`, or the ids do not exist in its user namespace.
            Err(error) if matches!(error.kind(), InvalidInput | PermissionDenied) => {}
            result => result?,
        }
    }

    if stat.kind == StatKind::Link {
        Ok(())
    } else {
        set_extended(location, &attributes.extended)
    }
}

/// Gives a file, folder or link to `owner`.
pub(crate) fn change_owner(location: &EntryLocation, owner: FileOwner) -> io::Result<()> {
    lchown(location.pinned_path(), Some(owner.user), Some(owner.group))
}

/// Replaces the extended attributes with `desired`. If any differ, the mode is left at `0o700`.
fn set_extended(location: &EntryLocation, desired: &[(Bytes, Bytes)]) -> io::Result<()> {
    let path = location.pinned_path();
    let path = path.as_path();
    let current = extended_attributes(path)?;
    if current == desired {
        return Ok(());
    }

    // Setting user attributes needs write access.
    location
        .parent
        .set_permissions(&location.name, Permissions::from_mode(0o700))?;

    for (name, _) in &current {
        let is_desired = desired.iter().any(|(desired_name, _)| desired_name == name);
        if !is_desired {
            tolerate_refusal(name, rustix::fs::lremovexattr(path, &*name.0))?;
        }
    }

    // Setting the access control list (`system.*`) may take our write access away again. Going
    // through the sorted names backwards sets the `user.*` attributes before that happens.
    for (name, value) in desired.iter().rev() {
        let result = rustix::fs::lsetxattr(path, &*name.0, &value.0, XattrFlags::empty());
        tolerate_refusal(name, result)?;
    }

    Ok(())
}

/// Turns the error for an unsupported or forbidden attribute into a warning.
fn tolerate_refusal(name: &Bytes, result: Result<(), Errno>) -> Result<(), Errno> {
    match result {
        Err(error @ (Errno::NOTSUP | Errno::PERM | Errno::ACCESS | Errno::INVAL)) => {
            let name = String::from_utf8_lossy(&name.0);
            tracing::warn!(%name, %error, "extended attribute of a file cannot be set");
            Ok(())
        }
        result => result,
    }
}

/// Sets the mode and the modification time of a file or folder, where they differ. If `modified` is
/// `None`, the time is left alone.
pub(crate) fn set_mode_and_time(
    location: &EntryLocation,
    mode: u32,
    modified: Option<i64>,
) -> io::Result<()> {
    let stat = location.stat()?;
    if stat.mode != mode {
        location
            .parent
            .set_permissions(&location.name, Permissions::from_mode(mode & 0o7777))?;
    }

    if let Some(time) = modified
        && time != stat.modified
    {
        let last_modification = Timespec {
            tv_sec: time.div_euclid(NANOS_PER_SECOND),
            tv_nsec: time.rem_euclid(NANOS_PER_SECOND),
        };
        let last_access = Timespec { tv_sec: 0, tv_nsec: UTIME_OMIT };
        let times = Timestamps { last_access, last_modification };
        rustix::fs::utimensat(
            &*location.parent,
            &location.name,
            &times,
            AtFlags::SYMLINK_NOFOLLOW,
        )?;
    }

    Ok(())
}
