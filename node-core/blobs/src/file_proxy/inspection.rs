//! Operations of a folder watch that need access to the files, in the node or in its proxy.
//!
//! Adding an inotify watch needs the right to read the folder, but reading its events needs none.
//! So the node keeps the event queue, and lends it to the proxy.

use std::{
    collections::BTreeSet,
    fs::File,
    io::{self, ErrorKind},
    os::fd::AsRawFd as _,
    path::PathBuf,
};

use rustix::{
    fs::{
        Mode, OFlags,
        inotify::{self, WatchFlags},
    },
    io::Errno,
};
use serde::{Deserialize, Serialize};

use super::{ProxySession, Request, Response, outside::open_place, proxy_error};
use crate::{
    ContentError, OutsidePlace, PathKind,
    disk::{EntryLocation, FileId, FolderHandle, Stat, StatKind},
    path::TreePath,
    walk::{
        has_vanished,
        partial::{Targets, walk_targets},
    },
};

/// File systems that only this kernel changes, and that update a file's times at the first write to
/// a clean mapped page: ext4, XFS, Btrfs and F2FS. The numbers are those of `statfs(2)`.
const RELIABLE_FILE_SYSTEMS: [i128; 4] = [0xef53, 0x5846_5342, 0x9123_683e, 0xf2f5_2010];
/// `FS_CASEFOLD_FL`. In such a folder, an event may spell a name differently from the listing.
const CASE_INSENSITIVE: u32 = 0x4000_0000;
/// Events of a watch: all except those of reading.
const EVENTS: WatchFlags = WatchFlags::ALL_EVENTS
    .difference(WatchFlags::ACCESS)
    .difference(WatchFlags::CLOSE_NOWRITE)
    .union(WatchFlags::EXCL_UNLINK);

/// Operation on a data folder, or on one of its places. Paths are those of the tree.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Inspection {
    /// Lists the targets, and always the place itself. If `max_watches` is set, it also watches the
    /// folders that it enters, or a place that is a single file.
    List { exclude: Vec<String>, targets: Targets, max_watches: Option<usize> },
    /// Makes these files and folders durable, if they exist.
    Sync(Vec<TreePath>),
    /// Finds the files that any process has open for writing.
    FindWriters,
}

/// Result of an [`Inspection`].
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Findings {
    /// Device and inode of the data folder as the inspecting process sees it.
    pub(crate) folder: Option<FileId>,
    /// The `path`, `stat` and `same_as` fields of each `DiskEntry`.
    pub(crate) files: Vec<(TreePath, Stat, Option<TreePath>)>,
    /// Watched paths, with their watch descriptors.
    pub(crate) watches: Vec<(TreePath, i32)>,
    /// Inode numbers of the files that are open for writing; `None` if they are unknown.
    pub(crate) written: Option<BTreeSet<u64>>,
}

impl Inspection {
    /// Inspects `place`, or else `data_folder`. `root` is the node's open `/`, and `queue` the
    /// inotify instance that gets the watches.
    pub(crate) fn perform(
        self,
        root: &File,
        data_folder: &FolderHandle,
        place: Option<&OutsidePlace>,
        queue: Option<&File>,
    ) -> Result<Findings, ContentError> {
        let opened = place.map(|place| open_place(root, place)).transpose()?;
        let folder = opened.as_ref().map_or(data_folder, |(folder, _)| folder);
        let place_entry = opened.as_ref().map(|(_, entry)| entry);
        let is_single_file = place.is_some_and(|place| place.probe.kind != PathKind::Folder);
        let single_file = place_entry.filter(|_| is_single_file);
        let key = place.map(|place| place.key.clone()).unwrap_or_default();
        let mut findings =
            Findings { folder: data_folder.root().stat()?.id(), ..Findings::default() };

        match self {
            Self::List { exclude, targets, max_watches } => {
                let mut watch = |path: TreePath, location: &EntryLocation| -> io::Result<()> {
                    let Some(max_watches) = max_watches else { return Ok(()) };
                    if findings.watches.len() >= max_watches {
                        return Err(io::Error::other("it has too many folders to watch"));
                    }

                    let queue = queue.ok_or(ErrorKind::InvalidInput)?;
                    findings.watches.push((path, add_watch(queue, location)?));
                    Ok(())
                };

                let entries = if let Some(file) = single_file {
                    watch(key.clone(), file)?;
                    Vec::new()
                } else {
                    walk_targets(folder, place, &exclude, &targets, watch)?
                };

                if let Some(entry) = place_entry {
                    findings.files.push((key, entry.stat()?, None));
                }
                let files = entries
                    .into_iter()
                    .map(|entry| (entry.path, entry.stat, entry.same_as));
                findings.files.extend(files);
            }
            Self::Sync(paths) => {
                // The path of a single file then resolves to its folder, which has changed too if
                // the file was replaced.
                if let Some(file) = single_file {
                    open(file)?.sync_all()?;
                }
                for path in paths {
                    let path = path.strip_prefix(&key).ok_or_else(|| path.to_error())?;
                    sync(folder, &path)?;
                }
            }
            Self::FindWriters => {
                findings.written = covey_os::writers::written_inodes(&path_of(root).join("proc"));
            }
        }

        Ok(findings)
    }
}

impl ProxySession {
    /// Gives the proxy the inotify instance for the inspections of this connection.
    pub(crate) fn lend_queue(&self, queue: &File) -> io::Result<()> {
        self.exchange(&Request::LendQueue, Some(queue)).map(drop)
    }

    /// Does the same as [`Inspection::perform`], with the rights of the proxy.
    pub(crate) fn inspect(
        &self,
        root: &File,
        place: Option<&OutsidePlace>,
        inspection: Inspection,
    ) -> io::Result<Findings> {
        let request = Request::Inspect(place.cloned().map(Box::new), inspection);
        let (Response::Inspected(findings), _) = self.exchange(&request, Some(root))? else {
            return Err(proxy_error("it sent no list of files"));
        };
        Ok(findings)
    }
}

/// Returns `true` if events and file times together show every change of this file or folder.
pub(crate) fn is_watchable(file: &File) -> io::Result<bool> {
    // The width and the sign of the field depend on the architecture.
    let file_system = i128::from(rustix::fs::fstatfs(file)?.f_type) & 0xffff_ffff;
    let ignores_case =
        rustix::fs::ioctl_getflags(file).is_ok_and(|flags| flags.bits() & CASE_INSENSITIVE != 0);

    Ok(RELIABLE_FILE_SYSTEMS.contains(&file_system) && !ignores_case)
}

/// Watches a folder or a file, and returns the watch descriptor. An inode that is watched already
/// keeps its descriptor.
fn add_watch(queue: &File, location: &EntryLocation) -> io::Result<i32> {
    let file = open(location)?;
    if !is_watchable(&file)? {
        return Err(io::Error::other("its file system does not report every change"));
    }

    // Without `MASK_ADD`, the kernel clears the mask of an existing watch briefly, and may drop
    // an event. The error loses its kind, because `NotFound` here means that `/proc` is missing.
    inotify::add_watch(queue, path_of(&file), EVENTS | WatchFlags::MASK_ADD)
        .map_err(io::Error::other)
}

/// Syncs a file or a folder. Other entries become durable with their folder.
fn sync(folder: &FolderHandle, path: &TreePath) -> io::Result<()> {
    if !matches!(folder.find(path)?, Some(Stat { kind: StatKind::File | StatKind::Folder, .. })) {
        return Ok(());
    }

    match folder.location(path).and_then(|location| open(&location)) {
        Err(error) if has_vanished(&error) => Ok(()),
        file => file?.sync_all(),
    }
}

/// Opens a file or a folder for reading. A link or a socket counts as a missing entry.
fn open(location: &EntryLocation) -> io::Result<File> {
    let flags = OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
    match rustix::fs::openat(&*location.parent, &location.name, flags, Mode::empty()) {
        Err(Errno::LOOP | Errno::NXIO) => Err(ErrorKind::NotFound.into()),
        result => Ok(result?.into()),
    }
}

/// Returns a path that leads to `file` for as long as it is open.
fn path_of(file: &File) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}
