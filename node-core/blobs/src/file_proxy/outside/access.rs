//! Performs requests for outside files. Paths are opened name by name, and no name may be a link (O6).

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
    disk::{self, FileId, FolderHandle, Place, Stat, StatKind},
    file_proxy::Response,
    open_entry::OpenEntry,
    path::TreePath,
    walk::{self, DiskEntry},
};

/// Flags of each opening. A pipe in place of a file must not block.
const SAFE_FLAGS: OFlags = OFlags::NOFOLLOW.union(OFlags::NONBLOCK).union(OFlags::CLOEXEC);

/// Place whose identity was checked.
pub(super) struct OpenPlace<'a> {
    pub(super) place: &'a OutsidePlace,
    /// The folder itself, or the folder that contains a single file.
    folder: File,
}

/// Performs a request below the open `root` of the computer.
pub(crate) fn perform(
    root: &File,
    request: OutsideRequest,
) -> io::Result<(Response, Option<File>)> {
    let file = match request {
        OutsideRequest::InPlace(place, operation) => {
            return OpenPlace::open(root, &place)?.perform(root, operation);
        }
        OutsideRequest::Probe { path, max_files } => {
            return Ok((Response::Probed(probe::probe(root, &path, max_files)?), None));
        }
        OutsideRequest::OpenToRead(path) => {
            let entry = entry_below(root, &path);
            unless_vanished(entry.and_then(|entry| disk::open_file(&entry)))?
        }
        OutsideRequest::OpenToWrite(path) => {
            Some(change::open_or_create(&entry_below(root, &path)?)?)
        }
        OutsideRequest::CreateFolder(path) => change::create_folders(root, &path).map(|()| None)?,
    };
    Ok((Response::Done, file))
}

impl<'a> OpenPlace<'a> {
    /// Opens a place. No error has the kind `NotFound`, which a scan takes for a deleted file.
    fn open(root: &File, place: &'a OutsidePlace) -> io::Result<Self> {
        let path = place.path();
        let is_folder = place.probe.kind == PathKind::Folder;
        let open = || {
            let folder = if is_folder { path } else { path.parent().unwrap_or(path) };
            let open_place = Self { place, folder: descend(root, folder)? };
            let stat = open_place.entry(&place.key)?.stat()?;

            // Editors replace a file by another one.
            let is_same = stat.id().zip(place.probe.id).is_some_and(|(now, before)| {
                now == before && is_folder
                    || now.device == before.device && stat.kind == StatKind::File
            });
            if is_same { Ok(open_place) } else { Err(io::Error::other("it was replaced")) }
        };
        open().map_err(|error| io::Error::other(format!("{}: {error}", path.display())))
    }

    /// Returns the entry at a path of the tree.
    pub(super) fn entry(&self, path: &TreePath) -> io::Result<Place> {
        let rest = path.strip_prefix(&self.place.key).filter(|_| path.is_valid());
        let name = match (rest, self.place.probe.kind) {
            (Some(rest), PathKind::Folder) => rest.to_path(),
            (Some(rest), PathKind::File) if rest.is_root() => {
                self.place.path().file_name().unwrap_or_default().into()
            }
            _ => return Err(io::Error::other(path.to_error())),
        };

        let entry = entry_below(&self.folder, &name)?;
        if self.place.is_on_other_device(&Stat::from_metadata(&entry.parent.dir_metadata()?)) {
            return Err(ErrorKind::CrossesDevices.into());
        }
        Ok(Place { path: self.place.on_disk(path), ..entry })
    }

    /// Refuses an entry on a file system that was mounted after the place was located. Linux before
    /// 5.8 reports no mount ids.
    #[cfg(target_os = "linux")]
    pub(super) fn check_same_mount(&self, entry: &Place) -> io::Result<()> {
        use rustix::fs::{AtFlags, StatxFlags, statx};

        let mount_of = |folder, name: &Path| {
            let flags = AtFlags::SYMLINK_NOFOLLOW | AtFlags::NO_AUTOMOUNT;
            statx(folder, name, flags, StatxFlags::MNT_ID).ok().map(|stat| stat.stx_mnt_id)
        };
        let (parent, itself) = (entry.parent.as_fd(), Path::new("."));
        let mount = mount_of(parent, &entry.name).or_else(|| mount_of(parent, itself));

        let is_folder = self.place.probe.kind == PathKind::Folder;
        if is_folder && mount != mount_of(self.folder.as_fd(), itself) {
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
                let entries = self.walk(&exclude)?.into_iter();
                let files = entries.map(|entry| (entry.path, entry.stat, entry.same_as)).collect();
                Ok((Response::Listed { folder: None, files }, None))
            }
            PlaceOperation::Open(path, kind) => {
                let result = self.entry(&path).and_then(|entry| OpenEntry::at(&entry, kind));
                match unless_vanished(result)? {
                    Some(entry) => Ok(Response::opened(entry)),
                    None if path == self.place.key => Err(io::Error::other("it is being replaced")),
                    None => Ok((Response::Vanished, None)),
                }
            }
            PlaceOperation::CheckUnused => self.check_unused(root).map(|()| (Response::Done, None)),
            PlaceOperation::Sync => {
                #[cfg(target_os = "linux")]
                rustix::fs::syncfs(&self.folder)?;
                #[cfg(not(target_os = "linux"))]
                rustix::fs::sync();
                self.folder.sync_all().map(|()| (Response::Done, None))
            }
            PlaceOperation::Change(path, entry_change) => {
                Ok((Response::Done, change::apply(self, &path, entry_change)?))
            }
        }
    }

    /// Lists the place, beginning with itself.
    fn walk(&self, exclude: &[String]) -> io::Result<Vec<DiskEntry>> {
        let key = &self.place.key;
        let mut entries = vec![DiskEntry::new(key.clone(), self.entry(key)?.stat()?, None)];

        if self.place.probe.kind == PathKind::Folder {
            let handle = FolderHandle::from_file(self.folder.try_clone()?, self.place.path());
            let inner = walk::walk_place(&handle, self.place, exclude);
            entries.extend(inner.map_err(io::Error::other)?);
        }
        Ok(entries)
    }

    /// Searches the open files of all processes. A link in `fd` has the mode of the open file.
    fn check_unused(&self, root: &File) -> io::Result<()> {
        let mut files = self.walk(&[])?;
        files.retain(|file| file.stat.kind == StatKind::File && self.place.may_write(&file.path));
        let ids: BTreeSet<FileId> = files.iter().filter_map(|file| file.stat.id()).collect();
        // Names are compared first, because the files of a dead network share block.
        let names: BTreeSet<_> = files
            .iter()
            .filter_map(|file| Some(self.place.on_disk(&file.path).file_name()?.to_owned()))
            .collect();

        let processes = entry_below(root, Path::new("/proc"))?;
        for process in fs::read_dir(processes.pinned_path()).into_iter().flatten().flatten() {
            for link in fs::read_dir(process.path().join("fd")).into_iter().flatten().flatten() {
                if let Ok(target) = link.path().read_link()
                    && let Some(name) = target.file_name().filter(|name| names.contains(*name))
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

/// Opens one name in a folder. A link counts as a missing entry.
pub(super) fn open_name(folder: impl AsFd, name: &Path, flags: OFlags) -> io::Result<File> {
    match rustix::fs::openat(folder, name, flags | SAFE_FLAGS, Mode::RUSR | Mode::WUSR) {
        Err(Errno::LOOP) => Err(ErrorKind::NotFound.into()),
        result => Ok(result?.into()),
    }
}

/// Opens the folder `path` below `start`.
pub(super) fn descend(start: &File, path: &Path) -> io::Result<File> {
    path.components().try_fold(start.try_clone()?, |folder, part| match part {
        Component::Normal(name) => open_name(&folder, name.as_ref(), OFlags::DIRECTORY),
        Component::RootDir | Component::CurDir => Ok(folder),
        Component::ParentDir | Component::Prefix(_) => Err(ErrorKind::InvalidInput.into()),
    })
}

/// Returns the entry `path` below `start`; an empty path stands for `start` itself.
pub(super) fn entry_below(start: &File, path: &Path) -> io::Result<Place> {
    let (parent, name) = path.parent().zip(path.file_name()).unwrap_or((path, ".".as_ref()));
    let parent = Arc::new(Dir::from_std_file(descend(start, parent)?));
    Ok(Place { parent, name: name.into(), path: path.to_owned() })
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
