//! Performs requests for files outside of the node's folder, in the node or in its proxy.
//!
//! This code may run as `root` while other programs change the same folders. One of them could swap
//! a folder for a symbolic link, to make us read or write somewhere else. So we open paths one
//! component at a time, and refuse all links (invariant O6 in the crate docs).
//!
//! A *place* (`OutsidePlace`) is a user's folder or file that counts as part of an agent's data
//! folder; its `key` is its path in snapshots. An *entry* is a name in an open folder.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{self, ErrorKind},
    os::{fd::AsFd, unix::fs::MetadataExt as _},
    path::{Component, Path},
    sync::Arc,
};

use cap_std::fs::{Dir, Metadata};
use rustix::{
    fs::{Mode, OFlags},
    io::Errno,
};

use super::{OutsidePlace, OutsideRequest, PlaceOperation, change, probe};
use crate::{
    PathKind,
    disk::{self, EntryLocation, FileId, FolderHandle, Stat, StatKind},
    file_proxy::Response,
    open_entry::OpenEntry,
    path::{Bytes, TreePath},
    walk::{self, DiskEntry},
};

/// Flags for every `openat`. Without `NONBLOCK`, we would hang if a file was swapped for a pipe.
const SAFE_FLAGS: OFlags = OFlags::NOFOLLOW.union(OFlags::NONBLOCK).union(OFlags::CLOEXEC);

/// Place that is open, and was checked to be the same folder or file as when it was probed.
pub(super) struct OpenPlace<'a> {
    pub(super) place: &'a OutsidePlace,
    /// The folder itself, or the folder that contains a single file.
    folder: File,
}

/// Performs a request, and returns the response with the file that it opened, if any. `root` is the
/// node's file descriptor for `/`.
pub(crate) fn perform(
    root: &File,
    request: OutsideRequest,
) -> io::Result<(Response, Option<File>)> {
    match request {
        OutsideRequest::InPlace(place, operation) => {
            OpenPlace::open(root, &place)?.perform(root, operation)
        }
        OutsideRequest::Probe { path, max_files } => {
            let probe = probe::probe(root, &path, max_files)?;
            Ok((Response::Probed(probe), None))
        }
        OutsideRequest::OpenToRead(path) => {
            let opened = entry_below(root, &path).and_then(|entry| disk::open_file(&entry));
            Ok((Response::Done, unless_vanished(opened)?))
        }
        OutsideRequest::OpenToWrite(path) => {
            let file = change::open_or_create(&entry_below(root, &path)?)?;
            Ok((Response::Done, Some(file)))
        }
        OutsideRequest::CreateFolder(path) => {
            change::create_folders(root, &path)?;
            Ok((Response::Done, Some(descend(root, &path)?)))
        }
        OutsideRequest::Draft(path, step) => step.perform(root, &path),
    }
}

/// Opens a place. Returns its folder, or the folder that contains a single file, and its own entry.
#[cfg(target_os = "linux")]
pub(crate) fn open_place(
    root: &File,
    place: &OutsidePlace,
) -> io::Result<(FolderHandle, EntryLocation)> {
    let opened = OpenPlace::open(root, place)?;
    let entry = opened.entry(&place.key)?;
    Ok((FolderHandle::from_file(opened.folder, place.path()), entry))
}

impl<'a> OpenPlace<'a> {
    /// Opens a place. Errors lose their kind, because `NotFound` would tell a scan that a file was
    /// deleted, when in fact the whole place is unavailable.
    fn open(root: &File, place: &'a OutsidePlace) -> io::Result<Self> {
        Self::open_unless_replaced(root, place)
            .map_err(|error| io::Error::other(format!("{}: {error}", place.path().display())))
    }

    /// Opens a place, and checks that it is still the folder or file that was probed.
    fn open_unless_replaced(root: &File, place: &'a OutsidePlace) -> io::Result<Self> {
        let path = place.path();
        let is_folder = place.probe.kind == PathKind::Folder;
        let folder = if is_folder { path } else { path.parent().unwrap_or(path) };
        let open_place = Self { place, folder: descend(root, folder)? };
        let stat = open_place.entry(&place.key)?.stat()?;

        let is_same = match (stat.id(), place.probe.id) {
            // Editors save a file by replacing it, so only its device has to stay the same.
            (Some(now), Some(before)) if stat.kind == StatKind::File => now.device == before.device,
            (Some(now), Some(before)) => is_folder && now == before,
            _ => false,
        };
        if !is_same {
            return Err(io::Error::other("it was replaced"));
        }

        Ok(open_place)
    }

    /// Finds the entry on the disk for a path in the snapshot. Fails if it is outside the place.
    pub(super) fn entry(&self, path: &TreePath) -> io::Result<EntryLocation> {
        if !path.is_valid() {
            return Err(io::Error::other(path.to_error()));
        }

        let name = match (path.strip_prefix(&self.place.key), self.place.probe.kind) {
            (Some(rest), PathKind::Folder) => rest.to_path(),
            (Some(rest), PathKind::File) if rest.is_root() => {
                self.place.path().file_name().unwrap_or_default().into()
            }
            _ => return Err(io::Error::other(path.to_error())),
        };

        let entry = entry_below(&self.folder, &name)?;
        let parent_stat = Stat::from_metadata(&entry.parent.dir_metadata()?);
        if self.place.is_on_other_device(&parent_stat) {
            return Err(ErrorKind::CrossesDevices.into());
        }

        Ok(EntryLocation { path: self.place.on_disk(path), ..entry })
    }

    /// Refuses an entry on a disk that was mounted inside the place after we listed the mounts.
    /// Linux before 5.8 reports no mount ids, so the check always passes there.
    #[cfg(target_os = "linux")]
    pub(super) fn check_same_mount(&self, entry: &EntryLocation) -> io::Result<()> {
        // An entry that does not exist yet will be created on the mount of its parent.
        let parent = entry.parent.as_fd();
        let itself = Path::new(".");
        let mount = mount_id(parent, &entry.name).or_else(|| mount_id(parent, itself));

        let is_folder = self.place.probe.kind == PathKind::Folder;
        if is_folder && mount != mount_id(&self.folder, itself) {
            return Err(io::Error::other("another disk was mounted there meanwhile"));
        }

        Ok(())
    }

    fn perform(
        &self,
        root: &File,
        operation: PlaceOperation,
    ) -> io::Result<(Response, Option<File>)> {
        match operation {
            PlaceOperation::Walk { exclude } => {
                let files = self
                    .walk(&exclude)?
                    .into_iter()
                    .map(|entry| (entry.path, entry.stat, entry.same_as))
                    .collect();
                Ok((Response::Listed { folder: None, files }, None))
            }
            PlaceOperation::Open(path, kind) => {
                let result = self.entry(&path).and_then(|entry| OpenEntry::at(&entry, kind));
                match unless_vanished(result)? {
                    Some(entry) => Ok(Response::opened(entry)),
                    // A scan must not conclude that the whole place was deleted.
                    None if path == self.place.key => Err(io::Error::other("it is being replaced")),
                    None => Ok((Response::Vanished, None)),
                }
            }
            PlaceOperation::CheckUnused => {
                self.check_unused(root)?;
                Ok((Response::Done, None))
            }
            PlaceOperation::Sync => {
                #[cfg(target_os = "linux")]
                rustix::fs::syncfs(&self.folder)?;
                #[cfg(not(target_os = "linux"))]
                rustix::fs::sync();

                self.folder.sync_all()?;
                Ok((Response::Done, None))
            }
            PlaceOperation::Change(path, entry_change) => {
                Ok((Response::Done, change::apply(self, &path, entry_change)?))
            }
            PlaceOperation::Describe(path) => {
                Ok((unless_vanished(self.describe(&path))?.unwrap_or(Response::Vanished), None))
            }
            PlaceOperation::List(path) => {
                Ok((unless_vanished(self.list(&path))?.unwrap_or(Response::Vanished), None))
            }
        }
    }

    fn describe(&self, path: &TreePath) -> io::Result<Response> {
        let entry = self.entry(path)?;
        let stat = entry.stat()?;
        if stat.kind == StatKind::Link {
            let target = Bytes(entry.read_link()?.into_os_string().into_encoded_bytes());
            return Ok(Response::Described { stat, extended: Vec::new(), target: Some(target) });
        }

        let extended = disk::extended_attributes(&entry.pinned_path())?;
        Ok(Response::Described { stat, extended, target: None })
    }

    fn list(&self, path: &TreePath) -> io::Result<Response> {
        let entry = self.entry(path)?;
        let folder = open_name(&*entry.parent, &entry.name, OFlags::DIRECTORY)?;

        let mut paths = Vec::new();
        for file in Dir::from_std_file(folder).entries()? {
            paths.push(path.join(&file?.file_name()));
        }

        paths.sort_unstable();
        // A file that is replaced meanwhile may be listed twice.
        paths.dedup();
        Ok(Response::Paths(paths))
    }

    /// Lists the place, beginning with itself.
    fn walk(&self, exclude: &[String]) -> io::Result<Vec<DiskEntry>> {
        let key = &self.place.key;
        let same_as = None;
        let mut entries = vec![DiskEntry::new(key.clone(), self.entry(key)?.stat()?, same_as)];

        if self.place.probe.kind == PathKind::Folder {
            let handle = FolderHandle::from_file(self.folder.try_clone()?, self.place.path());
            let inner = walk::walk_place(&handle, self.place, exclude).map_err(io::Error::other)?;
            entries.extend(inner);
        }

        Ok(entries)
    }

    /// Fails if `/proc` shows that a process is writing to a file that a restore may overwrite.
    fn check_unused(&self, root: &File) -> io::Result<()> {
        let mut files = self.walk(&[])?;
        files.retain(|file| file.stat.kind == StatKind::File && self.place.may_write(&file.path));
        let ids: BTreeSet<FileId> = files.iter().filter_map(|file| file.stat.id()).collect();

        // Names are compared before ids, because reading the id of a file on a dead network share
        // would block.
        let names: BTreeSet<_> = files
            .iter()
            .filter_map(|file| Some(self.place.on_disk(&file.path).file_name()?.to_owned()))
            .collect();

        // Processes that have ended or may not be inspected are skipped, as is a missing `/proc`.
        let proc_folder = entry_below(root, Path::new("/proc"))?;
        let Ok(processes) = fs::read_dir(proc_folder.pinned_path()) else {
            return Ok(());
        };
        for process in processes.flatten() {
            let Ok(links) = fs::read_dir(process.path().join("fd")) else {
                continue;
            };

            // Each open file has a link in `fd`, whose mode shows how the file was opened.
            for link in links.flatten() {
                if let Ok(target) = link.path().read_link()
                    && let Some(name) = target.file_name()
                    && names.contains(name)
                    && link.metadata().is_ok_and(|link| !link.permissions().readonly())
                    && let Ok(file) = fs::metadata(link.path())
                    && ids.contains(&FileId { device: file.dev(), number: file.ino() })
                {
                    let program = fs::read_to_string(process.path().join("comm"));
                    return Err(io::Error::other(format!(
                        "{} (process {}) is writing to {} in {}; let it finish, or close it",
                        program.unwrap_or_default().trim(),
                        process.file_name().display(),
                        name.display(),
                        self.place.path().display(),
                    )));
                }
            }
        }

        Ok(())
    }
}

/// Returns the mount id of the entry `name` in `folder`; `None` if it cannot be examined.
#[cfg(target_os = "linux")]
fn mount_id(folder: impl AsFd, name: &Path) -> Option<u64> {
    use rustix::fs::{AtFlags, StatxFlags, statx};

    let flags = AtFlags::SYMLINK_NOFOLLOW | AtFlags::NO_AUTOMOUNT;
    let stat = statx(folder, name, flags, StatxFlags::MNT_ID).ok()?;
    Some(stat.stx_mnt_id)
}

/// Opens one name in a folder. A link counts as a missing entry.
pub(super) fn open_name(folder: impl AsFd, name: &Path, flags: OFlags) -> io::Result<File> {
    match rustix::fs::openat(folder, name, flags | SAFE_FLAGS, Mode::RUSR | Mode::WUSR) {
        Err(Errno::LOOP) => Err(ErrorKind::NotFound.into()),
        result => Ok(result?.into()),
    }
}

/// Opens the folder `path` below `start` one component at a time, refusing links and `..`.
pub(super) fn descend(start: &File, path: &Path) -> io::Result<File> {
    let mut folder = start.try_clone()?;
    for part in path.components() {
        match part {
            Component::Normal(name) => {
                folder = open_name(&folder, name.as_ref(), OFlags::DIRECTORY)?;
            }
            Component::RootDir | Component::CurDir => {}
            Component::ParentDir | Component::Prefix(_) => {
                return Err(ErrorKind::InvalidInput.into());
            }
        }
    }

    Ok(folder)
}

/// Returns the entry `path` below `start`; an empty path stands for `start` itself.
pub(super) fn entry_below(start: &File, path: &Path) -> io::Result<EntryLocation> {
    let (parent_path, name) = match (path.parent(), path.file_name()) {
        (Some(parent), Some(name)) => (parent, Path::new(name)),
        _ => (path, Path::new(".")),
    };

    let parent = Arc::new(Dir::from_std_file(descend(start, parent_path)?));
    Ok(EntryLocation { parent, name: name.into(), path: path.to_owned() })
}

pub(super) fn stat_of(file: &File) -> io::Result<Stat> {
    Ok(Stat::from_metadata(&Metadata::from_just_metadata(file.metadata()?)))
}

/// Converts the error for a missing entry to `None`.
pub(super) fn unless_vanished<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if walk::has_vanished(&error) => Ok(None),
        result => result.map(Some),
    }
}
