//! Resolves and measures paths below an open root folder.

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
    // Opening a folder mounts its disk, if the system does that on demand.
    let nearest =
        path.ancestors().find_map(|path| unless_vanished(descend(root, path)).transpose());
    let nearest = nearest.ok_or(ErrorKind::NotFound)??;
    let stat = unless_vanished(entry_below(root, &path).and_then(|entry| entry.stat()))?;
    let volume = rustix::fs::fstatvfs(&nearest)?;

    let mut probe = PathProbe {
        path,
        links,
        owner: stat.and_then(|it| it.inode).map_or(nearest.metadata()?.uid(), |it| it.owner.user),
        is_complete: true,
        file_system: volume.f_fsid,
        free_bytes: volume.f_bavail.saturating_mul(volume.f_frsize),
        id: stat.and_then(|stat| stat.id()),
        ..PathProbe::default()
    };
    let Some(stat) = stat else { return Ok(probe) };
    match stat.kind {
        StatKind::File => (probe.kind, probe.size, probe.files) = (PathKind::File, stat.size, 1),
        StatKind::Link | StatKind::Special => probe.kind = PathKind::Special,
        StatKind::Folder => {
            probe.kind = PathKind::Folder;
            count(&FolderHandle::from_file(nearest, &probe.path), max_files, &mut probe)?;
        }
    }
    Ok(probe)
}

/// Returns an absolute path without links, which may not exist, and adds the links to `links`. The
/// system would resolve absolute links in the container of the proxy.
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
                links.extend(stat.inode.map(|inode| (next, inode.owner.user)));
                pending = resolved.join(entry.read_link()?).join(parts.as_path());
                continue 'links;
            }
            resolved = next;
        }
        return Ok(resolved);
    }
    Err(Errno::LOOP.into())
}

/// Adds the entries of a folder on its own device to `probe`.
fn count(folder: &FolderHandle, max_files: u64, probe: &mut PathProbe) -> io::Result<()> {
    let device = probe.id.map(|id| id.device);
    let mut pending = vec![TreePath::default()];
    while probe.files < max_files
        && let Some(next) = pending.pop()
    {
        for (path, stat) in unless_vanished(walk::list_folder(folder, &next))?.unwrap_or_default() {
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
