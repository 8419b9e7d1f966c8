//! Access to a data folder and its places as one tree, directly or through the file proxy.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    io,
};

use crate::{
    ContentError, OutsidePlace, PathKind,
    disk::{FileId, FolderHandle, StatKind},
    file_proxy::{
        ProxySession,
        inspection::{Findings, Inspection},
    },
    path::TreePath,
    scan::ScanSource,
    walk::{
        DiskEntry,
        partial::{Depth, Targets},
    },
};

/// Everything that decides which files belong to the tree. Events are valid for one scope.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct WatchScope {
    folder: Option<FileId>,
    pub(super) exclude: Vec<String>,
    places: Vec<PlaceScope>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct PlaceScope {
    key: TreePath,
    /// `None` for a single file, which may be replaced, and which every scan looks up again.
    folder: Option<FileId>,
    inner_mounts: Vec<TreePath>,
}

/// Open data folder with its places.
#[derive(Debug)]
pub(super) struct Inspector {
    pub(super) scope: WatchScope,
    /// Open `/`.
    root: File,
    folder: FolderHandle,
    places: Vec<OutsidePlace>,
    proxy: Option<ProxySession>,
}

/// Entries that were found at some targets.
#[derive(Debug, Default)]
pub(super) struct Listed {
    /// Files, folders and links in the order of their paths.
    pub(super) entries: Vec<DiskEntry>,
    /// Watched paths, with their watch descriptors.
    pub(super) watches: Vec<(TreePath, i32)>,
}

impl WatchScope {
    /// Returns the paths of the places in the tree.
    pub(super) fn keys(&self) -> impl Iterator<Item = &TreePath> {
        self.places.iter().map(|place| &place.key)
    }

    /// Returns `true` if a place lies below `path`.
    pub(super) fn has_place_below(&self, path: &TreePath) -> bool {
        self.keys().any(|key| key != path && path.contains(key))
    }
}

impl Listed {
    pub(super) fn find(&self, path: &TreePath) -> Option<&DiskEntry> {
        let index = self.entries.binary_search_by(|entry| entry.path.cmp(path)).ok()?;
        self.entries.get(index)
    }
}

impl Inspector {
    pub(super) fn new(source: ScanSource<'_>) -> io::Result<Self> {
        let folder = FolderHandle::open(&fs::canonicalize(source.folder)?)?;
        let proxy = source.proxy.map(|proxy| proxy.session(folder.path())).transpose()?;

        let places = source.places.iter().map(|place| PlaceScope {
            key: place.key.clone(),
            folder: place.probe.id.filter(|_| place.probe.kind == PathKind::Folder),
            inner_mounts: place.inner_mounts.clone(),
        });
        let scope = WatchScope {
            folder: folder.root().stat()?.id(),
            exclude: source.exclude.to_vec(),
            places: places.collect(),
        };

        Ok(Self { scope, root: File::open("/")?, folder, places: source.places.to_vec(), proxy })
    }

    /// Returns the entries at `paths`, and those of the places themselves.
    pub(super) fn stat(&self, paths: Vec<TreePath>) -> Result<Vec<DiskEntry>, ContentError> {
        let targets = paths.into_iter().map(|path| (path, Depth::Entry)).collect();
        Ok(self.list(&targets, None)?.entries)
    }

    /// Lists `targets`, and the places themselves. `watching` is the inotify instance that gets a
    /// watch for each entered folder, and the maximum number of these.
    pub(super) fn list(
        &self,
        targets: &Targets,
        watching: Option<(&File, usize)>,
    ) -> Result<Listed, ContentError> {
        let (queue, max_watches) = watching.unzip();
        if let (Some(proxy), Some(queue)) = (&self.proxy, queue) {
            proxy.lend_queue(queue)?;
        }

        let mut listed = Listed::default();
        for place in self.parts() {
            let own_targets = targets.iter().filter(|(path, _)| self.is_in(place, path));
            let inspection = Inspection::List {
                exclude: self.scope.exclude.clone(),
                targets: own_targets.map(|(path, depth)| (path.clone(), *depth)).collect(),
                max_watches: max_watches.map(|max| max.saturating_sub(listed.watches.len())),
            };
            let Findings { files, watches, .. } = self.inspect(place, inspection, queue)?;

            for (path, stat, same_as) in files {
                if stat.kind != StatKind::Special && self.is_in(place, &path) {
                    listed.entries.push(DiskEntry::new(path, stat, same_as));
                }
            }
            listed
                .watches
                .extend(watches.into_iter().filter(|(path, _)| self.is_in(place, path)));
        }

        listed.entries.sort_by(|a, b| a.path.cmp(&b.path));
        Ok(listed)
    }

    /// Makes the files and folders at `paths` durable.
    pub(super) fn sync(&self, paths: &BTreeSet<TreePath>) -> Result<(), ContentError> {
        for place in self.parts() {
            let own: Vec<_> =
                paths.iter().filter(|path| self.is_in(place, path)).cloned().collect();
            if !own.is_empty() {
                self.inspect(place, Inspection::Sync(own), None)?;
            }
        }
        Ok(())
    }

    /// Returns the inode numbers of the files that are open for writing; `None` if unknown.
    pub(super) fn written_inodes(&self) -> Result<Option<BTreeSet<u64>>, ContentError> {
        Ok(self.inspect(None, Inspection::FindWriters, None)?.written)
    }

    /// Returns each place, and `None` for the data folder itself.
    fn parts(&self) -> impl Iterator<Item = Option<&OutsidePlace>> {
        self.places.iter().map(Some).chain([None])
    }

    /// Returns `true` if `path` belongs to this one of the [parts](Self::parts).
    fn is_in(&self, place: Option<&OutsidePlace>, path: &TreePath) -> bool {
        self.scope.keys().find(|key| key.contains(path)) == place.map(|place| &place.key)
    }

    fn inspect(
        &self,
        place: Option<&OutsidePlace>,
        inspection: Inspection,
        queue: Option<&File>,
    ) -> Result<Findings, ContentError> {
        let findings = match &self.proxy {
            Some(proxy) => proxy.inspect(&self.root, place, inspection)?,
            None => inspection.perform(&self.root, &self.folder, place, queue)?,
        };

        if findings.folder != self.scope.folder {
            return Err(io::Error::other("the data folder was replaced").into());
        }
        Ok(findings)
    }
}
