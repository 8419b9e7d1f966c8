//! Resolves and measures paths below an open root folder.
//!
//! A probe tells the node what is at a path of the computer: its real location, its owner, its disk
//! and its size. Only this step follows links. Later operations use the resolved path, and refuse
//! any link in it (invariant O6 in the crate docs).

use std::{
    fs::File,
    io::{self, ErrorKind},
    os::unix::fs::MetadataExt as _,
    path::{Component, Path, PathBuf},
};

use rustix::io::Errno;

use super::{
    PathProbe,
    access::{descend, entry_below, unless_vanished},
};
use crate::{
    PathKind,
    disk::{FolderHandle, StatKind},
    path::TreePath,
    walk,
};

/// Maximum number of links in one path, as in Linux.
const MAX_LINKS: usize = 40;

/// Describes `path`, and counts up to `max_files` entries below it.
pub(super) fn probe(root: &File, path: &Path, max_files: u64) -> io::Result<PathProbe> {
    let mut links = Vec::new();
    let path = resolve(root, path, &mut links)?;
    let nearest = open_nearest_folder(root, &path)?;
    let stat = unless_vanished(entry_below(root, &path).and_then(|entry| entry.stat()))?;
    let volume = rustix::fs::fstatvfs(&nearest)?;

    let folder_owner = nearest.metadata()?.uid();
    let owner = match stat.and_then(|stat| stat.inode) {
        Some(inode) => inode.owner.user,
        None => folder_owner,
    };

    let mut probe = PathProbe {
        path,
        links,
        owner,
        is_complete: true,
        file_system: volume.f_fsid,
        free_bytes: volume.f_bavail.saturating_mul(volume.f_frsize),
        id: stat.and_then(|stat| stat.id()),
        ..PathProbe::default()
    };

    let Some(stat) = stat else { return Ok(probe) };
    match stat.kind {
        StatKind::File => {
            probe.kind = PathKind::File;
            probe.size = stat.size;
            probe.files = 1;
        }
        StatKind::Link | StatKind::Special => probe.kind = PathKind::Special,
        StatKind::Folder => {
            probe.kind = PathKind::Folder;
            count(&FolderHandle::from_file(nearest, &probe.path), max_files, &mut probe)?;
        }
    }

    Ok(probe)
}

/// Opens `path` if it is a folder, or else the nearest existing folder above it. This also mounts
/// the disk, if the system does that on demand.
fn open_nearest_folder(root: &File, path: &Path) -> io::Result<File> {
    for ancestor in path.ancestors() {
        if let Some(folder) = unless_vanished(descend(root, ancestor))? {
            return Ok(folder);
        }
    }

    Err(ErrorKind::NotFound.into())
}

/// Resolves all symbolic links in an absolute path, which need not exist. Adds each link's path and
/// its owner's user id to `links`.
///
/// We cannot leave this to the system. The file proxy runs in a container, where an absolute link
/// would lead into the container's file system instead of the computer's.
fn resolve(root: &File, path: &Path, links: &mut Vec<(PathBuf, u32)>) -> io::Result<PathBuf> {
    if !path.is_absolute() {
        return Err(io::Error::other(format!("{} is no absolute path", path.display())));
    }

    let mut pending = path.to_owned();
    'links: for _ in 0..MAX_LINKS {
        let mut resolved = PathBuf::new();
        let mut parts = pending.components();
        while let Some(part) = parts.next() {
            if part == Component::ParentDir {
                resolved.pop();
                continue;
            }

            let next = resolved.join(part);
            if let Some(entry) = unless_vanished(entry_below(root, &next))?
                && let Some(stat) = unless_vanished(entry.stat())?
                && stat.kind == StatKind::Link
            {
                if let Some(inode) = stat.inode {
                    links.push((next, inode.owner.user));
                }

                // Starts over with the link replaced by its target, which may contain more links.
                pending = resolved.join(entry.read_link()?).join(parts.as_path());
                continue 'links;
            }
            resolved = next;
        }

        return Ok(resolved);
    }

    Err(Errno::LOOP.into())
}

/// Adds the number and size of the entries below `folder` to `probe`, without entering other
/// devices.
fn count(folder: &FolderHandle, max_files: u64, probe: &mut PathProbe) -> io::Result<()> {
    let device = probe.id.map(|id| id.device);
    let mut pending = vec![TreePath::default()];

    while probe.files < max_files
        && let Some(next) = pending.pop()
    {
        let Some(entries) = unless_vanished(walk::list_folder(folder, &next))? else {
            continue;
        };

        for (path, stat) in entries {
            probe.files += 1;
            if stat.kind == StatKind::File {
                probe.size = probe.size.saturating_add(stat.size);
            } else if stat.kind == StatKind::Folder && stat.id().map(|id| id.device) == device {
                pending.push(path);
            }
        }
    }

    probe.is_complete = pending.is_empty();
    Ok(())
}
