//! Answers the requests for a live folder, on the computer that has it.
//!
//! The folder is opened as a read-only *place*, so no link is followed, and each operation fails
//! once the folder or its disk has been replaced. Unlike a snapshot, the listing enters other disks
//! that are mounted inside, because the containers see their files too.
//!
//! The data folder of an agent is listed as its snapshots would have it: with its own places at
//! their paths, but without the disks that are mounted in those, and without excluded files.

use std::{
    collections::VecDeque,
    fs::File,
    io::{self, ErrorKind, Read as _, Seek as _, SeekFrom},
    iter,
    path::{Path, PathBuf},
};

use cap_std::fs::Metadata;
use covey_os::{clock, mount_table::MountTable};
use covey_types::{Wall, wire};

use super::{
    FileRange, ListedFile, ListedItem, ListedKind, LiveRequest, LiveResponse, RangeContent, changed,
};
use crate::{
    OutsideFiles, OutsidePlace, PathProbe,
    disk::{FileId, Stat, StatKind},
    file_proxy::{Response, outside::PlaceOperation},
    page::Attributes,
    path::{Bytes, TreePath},
    stream::read_ahead::{REQUEST_SIZE, SMALL_FILE_SIZE},
    walk::{DiskEntry, Exclusions},
};

/// Path of the place in its tree, which must not be empty. Messages have paths relative to it.
const KEY: &str = "live";
/// Maximum number of entries in one response.
const MAX_LISTED_ENTRIES: usize = 256;
/// Size of the listed files at which a response ends, in bytes. Later files could change while
/// these are uploaded.
const MAX_LISTED_SIZE: u64 = 16 << 20;
/// Time after its last change for which a large file counts as busy, in milliseconds.
const BUSY_TIME_MS: u64 = 10 * 60 * 1_000;
/// The same for a small file. It covers a job that runs every night at the time of the backup.
const SMALL_BUSY_TIME_MS: u64 = 26 * 60 * 60 * 1_000;
/// Maximum number of large files that stay open between requests.
const MAX_OPEN_FILES: usize = 64;
/// File systems that show the state of the kernel, or a second view of a container's files.
const VIRTUAL_FILE_SYSTEMS: [&str; 6] =
    ["devtmpfs", "fuse.fuse-overlayfs", "nsfs", "overlay", "proc", "sysfs"];

/// Folders that a [`LiveFolder`] leaves out. They are recognized under any path.
#[derive(Debug)]
pub struct LiveExclusions<'a> {
    /// Folder with the identity of the node.
    pub node_folder: &'a Path,
    /// Relative path of a file that only the folder of the backup has.
    pub backup_marker: &'a Path,
}

/// Folder or file of this computer that a [`LiveReader`](super::LiveReader) reads.
#[derive(Debug)]
pub struct LiveFolder {
    files: OutsideFiles,
    place: OutsidePlace,
    /// Places of a data folder, with keys below that of `place`.
    inner_places: Vec<OutsidePlace>,
    /// Patterns of the files that a data folder leaves out.
    exclude: Exclusions,
    node_folder: Option<FileId>,
    backup_marker: TreePath,
    /// File systems that were mounted when the folder was opened.
    mounts: MountTable,
    /// Mount points inside the folder whose disks were not mounted then.
    missing_disks: Vec<PathBuf>,
    /// Paths that remain to be listed, the next path last.
    pending: Vec<TreePath>,
    /// Last path that was listed.
    position: Option<TreePath>,
    /// Large files that are being read or soon will be, so that they may be replaced meanwhile.
    open_files: VecDeque<(TreePath, File)>,
}

impl LiveFolder {
    /// Opens the probed folder or file. The caller must check that its disk is mounted.
    ///
    /// # Errors
    ///
    /// The path lies in the node's own folder, and I/O errors.
    pub fn open(
        files: OutsideFiles,
        probe: PathProbe,
        exclusions: &LiveExclusions<'_>,
    ) -> io::Result<Self> {
        if probe.path.starts_with(exclusions.node_folder.canonicalize()?) {
            return Err(io::Error::other(
                "it is part of Covey's own folder; leave it out of the backup",
            ));
        }

        Self::open_data(files, probe, Vec::new(), &[], exclusions)
    }

    /// Opens the probed data folder of an agent with its `places`, and without the files that match
    /// a pattern in `exclude`.
    ///
    /// # Errors
    ///
    /// A pattern is invalid, a place has no folder to appear in, and I/O errors.
    pub fn open_data(
        files: OutsideFiles,
        probe: PathProbe,
        mut places: Vec<OutsidePlace>,
        exclude: &[String],
        exclusions: &LiveExclusions<'_>,
    ) -> io::Result<Self> {
        let root = TreePath::from_bytes(KEY.as_bytes());
        for place in &mut places {
            place.writable.clear();
            place.key = root.concat(&place.key);
            for point in &mut place.inner_mounts {
                *point = root.concat(point);
            }
        }

        let node_folder = exclusions.node_folder.canonicalize()?;
        let mounts = MountTable::read();
        let folder = Self {
            files,
            inner_places: places,
            exclude: Exclusions::parse(exclude).map_err(io::Error::other)?,
            node_folder: Stat::at(&node_folder)?.id(),
            backup_marker: TreePath::from_path(exclusions.backup_marker)
                .map_err(io::Error::other)?,
            missing_disks: mounts.missing_below(&probe.path),
            mounts,
            place: OutsidePlace::new(KEY, probe, &[], &[]).map_err(io::Error::other)?,
            pending: Vec::new(),
            position: None,
            open_files: VecDeque::new(),
        };

        // The listing would never reach such a place, and nothing would report that.
        for place in &folder.inner_places {
            if folder.kind_of(&place.key.parent()) != Some(StatKind::Folder) {
                let path = place.path().display();
                return Err(io::Error::other(format!(
                    "the data folder lacks its entry for {path}"
                )));
            }
        }
        Ok(folder)
    }

    /// Answers a request of a reader. Blocks.
    ///
    /// # Errors
    ///
    /// The request is malformed. Failures of the disk are part of the response.
    pub fn answer(&mut self, request: &[u8]) -> io::Result<Vec<u8>> {
        let result = match wire::from_bytes(request).map_err(io::Error::other)? {
            LiveRequest::List { after } => self.list(after.as_ref()),
            LiveRequest::Read(ranges) => {
                Ok(LiveResponse::Read(ranges.iter().map(|range| self.content(range)).collect()))
            }
        };

        // The files of a lost disk would seem to have been deleted one by one.
        let response = self.check_available().and(result).unwrap_or_else(|error| {
            LiveResponse::Failed(format!(
                "{} can't be read ({error}); check that its disk is connected and mounted",
                self.place.path().display()
            ))
        });
        wire::to_bytes(&response).map_err(io::Error::other)
    }

    fn check_available(&self) -> io::Result<()> {
        for place in iter::once(&self.place).chain(&self.inner_places) {
            self.operate(PlaceOperation::Describe, &place.key)?;
        }

        let mut current = None;
        for point in self.mounts.below(self.place.path()) {
            let is_disk = !point.ancestors().any(|folder| self.is_virtual(folder));
            if is_disk && !current.get_or_insert_with(MountTable::read).has(point) {
                return Err(io::Error::other(format!("{} was unmounted", point.display())));
            }
        }

        Ok(())
    }

    fn list(&mut self, after: Option<&TreePath>) -> io::Result<LiveResponse> {
        if after.is_none() || after != self.position.as_ref() {
            self.pending = vec![self.place.key.clone()];
        }

        let mut items = Vec::new();
        let mut size = 0_u64;
        while items.len() < MAX_LISTED_ENTRIES
            && size < MAX_LISTED_SIZE
            && let Some(path) = self.pending.pop()
        {
            // A listing that resumes enters only the folders that lead to its position.
            let is_sent = after.is_some_and(|after| path <= *after);
            if is_sent && !after.is_some_and(|after| path.contains(after)) {
                continue;
            }

            match self.visit(&path, is_sent) {
                Ok(Some(ListedItem::Excluded(reason))) if path == self.place.key => {
                    return Ok(LiveResponse::Failed(format!(
                        "{reason} can't be backed up; leave it out of the backup"
                    )));
                }
                Ok(Some(item)) if !is_sent => {
                    if let ListedItem::Entry { kind: ListedKind::File(file), .. } = &item {
                        size = size.saturating_add(file.size);
                    }
                    items.push(item);
                }
                Ok(_) => {}
                Err(error) if path == self.place.key => return Err(error),
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                Err(error) => {
                    let on_disk = self.place_of(&path).on_disk(&path);
                    items.push(ListedItem::Unreadable(format!("{}: {error}", on_disk.display())));
                }
            }
            self.position = Some(path);
        }

        let position = self.position.clone().filter(|_| !self.pending.is_empty());
        Ok(LiveResponse::Listed { items, position })
    }

    /// Describes an entry, and queues the contents of a folder. Returns `None` for a socket, pipe
    /// or device, which holds no data, and for a file that an earlier connection has listed.
    fn visit(&mut self, path: &TreePath, is_sent: bool) -> io::Result<Option<ListedItem>> {
        let Response::Described { stat, extended, target } =
            self.operate(PlaceOperation::Describe, path)?
        else {
            return Err(ErrorKind::NotFound.into());
        };

        let kind = match stat.kind {
            StatKind::Special => return Ok(None),
            StatKind::Link => ListedKind::Link(target.unwrap_or_default()),
            StatKind::File if is_sent => return Ok(None),
            StatKind::File => ListedKind::File(self.list_file(path, stat)),
            StatKind::Folder => {
                let on_disk = self.place_of(path).on_disk(path);
                if let Some(reason) = self.exclusion(path, &stat) {
                    return Ok(Some(ListedItem::Excluded(format!(
                        "{} ({reason})",
                        on_disk.display()
                    ))));
                }

                let paths = self.children(path)?;
                // The listing may have mounted the disk on demand.
                if self.missing_disks.contains(&on_disk) && !MountTable::read().has(&on_disk) {
                    return Err(io::Error::other("its disk is not mounted"));
                }

                self.pending.extend(paths.into_iter().rev());
                ListedKind::Folder
            }
        };

        let owner = stat.inode.map(|inode| inode.owner);
        let attributes =
            Attributes { mode: stat.mode, modified: Some(stat.modified), owner, extended };
        let path = path.strip_prefix(&self.place.key).unwrap_or_default();
        Ok(Some(ListedItem::Entry { path, attributes, kind }))
    }

    /// Returns the paths of the entries in a folder, in order.
    fn children(&self, folder: &TreePath) -> io::Result<Vec<TreePath>> {
        let Response::Paths(mut paths) = self.operate(PlaceOperation::List, folder)? else {
            return Err(ErrorKind::NotFound.into());
        };

        let keys = self.inner_places.iter().map(|place| &place.key);
        paths.extend(keys.filter(|key| key.parent() == *folder).cloned());
        paths.sort_unstable();
        paths.dedup();
        paths.retain(|path| !self.is_left_out(path));
        Ok(paths)
    }

    /// Returns `true` for a path of a data folder that its snapshots would lack too.
    fn is_left_out(&self, path: &TreePath) -> bool {
        if self.inner_places.iter().any(|place| path.contains(&place.key)) {
            return false;
        }
        if self.place_of(path).mount_at(path).is_some() {
            return true;
        }

        let is_excluded = |path: &TreePath| {
            self.exclude
                .covers(&path.strip_prefix(&self.place.key).unwrap_or_default())
        };
        // A journal holds committed rows of its database.
        is_excluded(path)
            && !path.database().is_some_and(|database| {
                !is_excluded(&database) && self.kind_of(&database) == Some(StatKind::File)
            })
    }

    fn kind_of(&self, path: &TreePath) -> Option<StatKind> {
        match self.operate(PlaceOperation::Describe, path) {
            Ok(Response::Described { stat, .. }) => Some(stat.kind),
            _ => None,
        }
    }

    fn list_file(&mut self, path: &TreePath, stat: Stat) -> ListedFile {
        // The fingerprint has no path, so that hard links share it.
        let same_as = None;
        let file = DiskEntry::new(TreePath::default(), stat, same_as);
        let inode = stat.id().map(|id| id.number);
        let now = clock::wall();

        let mut is_busy = !file.is_older_than(Wall(now.0.saturating_sub(SMALL_BUSY_TIME_MS)));
        if is_busy && stat.size > SMALL_FILE_SIZE {
            is_busy = !file.is_older_than(Wall(now.0.saturating_sub(BUSY_TIME_MS)));

            let path = path.strip_prefix(&self.place.key).unwrap_or_default();
            let range = FileRange { path, inode, offset: 0, length: 0 };
            if let Ok(opened) = self.open_file(&range) {
                self.keep_open(range.path, opened);
            }
        }

        // A second write may get the same file time as a very recent one, and so the same
        // fingerprint. The present time then keeps the fingerprint from ever matching.
        let unsettled_at = if file.is_older_than(now) { None } else { Some(now) };

        ListedFile {
            size: stat.size,
            inode,
            fingerprint: Bytes(wire::encode(&(file.fingerprint, unsettled_at))),
            is_busy,
            link_id: stat.has_hard_links().then(|| Bytes(wire::encode(&stat.id()))),
        }
    }

    fn keep_open(&mut self, path: TreePath, file: File) {
        self.open_files.push_front((path, file));
        self.open_files.truncate(MAX_OPEN_FILES);
    }

    /// Returns the reason for which a folder is left out, if there is one.
    fn exclusion(&self, folder: &TreePath, stat: &Stat) -> Option<&'static str> {
        if stat.id() == self.node_folder {
            return Some("Covey's own folder");
        }
        let on_disk = self.place_of(folder).on_disk(folder);
        if on_disk.join(crate::StoreLocation::MARKER).is_file() {
            return Some("Covey's own folder");
        }
        if self.is_virtual(&on_disk) {
            return Some("part of the system");
        }

        self.kind_of(&folder.concat(&self.backup_marker))
            .map(|_| "the backup itself")
    }

    /// Returns `true` for the mount point of a virtual file system inside the folder.
    fn is_virtual(&self, folder: &Path) -> bool {
        !self.place.path().starts_with(folder)
            && self.mounts.containing(folder).is_some_and(|mount| {
                mount.point == folder && VIRTUAL_FILE_SYSTEMS.contains(&mount.kind.as_str())
            })
    }

    fn content(&mut self, range: &FileRange) -> RangeContent {
        match self.read(range) {
            Ok(bytes) => RangeContent::Bytes(Bytes(bytes)),
            Err(error) if error.kind() == ErrorKind::NotFound => RangeContent::Vanished,
            Err(error) => RangeContent::Unreadable(error.to_string()),
        }
    }

    fn read(&mut self, range: &FileRange) -> io::Result<Vec<u8>> {
        let index = self.open_files.iter().position(|(path, _)| *path == range.path);
        let mut file = match index.and_then(|index| self.open_files.remove(index)) {
            Some((_, file)) => file,
            None => self.open_file(range)?,
        };

        let mut bytes = Vec::new();
        file.seek(SeekFrom::Start(range.offset))?;
        (&file).take(range.length.min(REQUEST_SIZE)).read_to_end(&mut bytes)?;

        if bytes.len() as u64 == REQUEST_SIZE {
            self.keep_open(range.path.clone(), file);
        }
        Ok(bytes)
    }

    fn open_file(&self, range: &FileRange) -> io::Result<File> {
        // A reader may ask for a path that was never listed, such as that of the node's key.
        let mut path = self.place.key.clone();
        for name in &range.path.to_path() {
            if let Response::Described { stat, .. } =
                self.operate(PlaceOperation::Describe, &path)?
                && stat.id() == self.node_folder
            {
                return Err(ErrorKind::PermissionDenied.into());
            }
            path = path.join(name);
        }

        if self.is_left_out(&path) {
            return Err(ErrorKind::PermissionDenied.into());
        }

        let place = self.place_of(&path);
        let (_, file) = self
            .files
            .operate(place, PlaceOperation::Open(path, StatKind::File))?;
        let file = file.ok_or(ErrorKind::NotFound)?;

        let stat = Stat::from_metadata(&Metadata::from_just_metadata(file.metadata()?));
        if range.inode.is_some() && range.inode != stat.id().map(|id| id.number) {
            return Err(changed());
        }
        Ok(file)
    }

    /// Returns the innermost place that has `path`.
    fn place_of(&self, path: &TreePath) -> &OutsidePlace {
        self.inner_places
            .iter()
            .filter(|place| place.key.contains(path))
            .max_by_key(|place| place.key.as_bytes().len())
            .unwrap_or(&self.place)
    }

    fn operate(
        &self,
        operation: fn(TreePath) -> PlaceOperation,
        path: &TreePath,
    ) -> io::Result<Response> {
        let (response, _) = self.files.operate(self.place_of(path), operation(path.clone()))?;
        Ok(response)
    }
}
