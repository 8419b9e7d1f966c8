//! What may have changed in a watched folder since its last scan, and since its last flush.

use std::{
    collections::{BTreeMap, BTreeSet},
    io, mem,
    sync::Arc,
    time::Instant,
};

use covey_types::ContentId;
use rustix::fs::inotify::ReadFlags;

use super::{
    inspector::{Listed, WatchScope},
    queue::{EventQueue, FileEvent},
};
use crate::{
    ContentError,
    disk::{FileId, MAX_SINGLE_SYNCS},
    path::TreePath,
    record::FolderRecord,
    scan::merge::is_within,
    walk::{
        DiskEntry, Exclusions, Fingerprint,
        partial::{Depth, Targets},
    },
};

/// Events that add a name to a folder, or remove one.
const NAME_EVENTS: ReadFlags = ReadFlags::CREATE
    .union(ReadFlags::DELETE)
    .union(ReadFlags::MOVED_FROM)
    .union(ReadFlags::MOVED_TO);

/// State of a folder that is watched.
#[derive(Debug)]
pub(super) struct Changes {
    pub(super) scope: WatchScope,
    exclusions: Exclusions,
    pub(super) queue: EventQueue,
    /// Tree of the last finished scan.
    pub(super) content: Option<ContentId>,
    /// Record of that scan.
    pub(super) record: Arc<FolderRecord>,
    /// Paths with a change since the latest listing began. The root stands for a full scan.
    pub(super) pending: Targets,
    /// Earlier changes. They stay until a scan finishes, because a scan may fail or be dropped.
    pub(super) taken: Targets,
    /// Entries whose fingerprints every scan checks.
    pub(super) suspects: BTreeMap<TreePath, Suspect>,
    /// Files with hard links, all of whose paths are suspects.
    pub(super) linked: BTreeSet<FileId>,
    /// Paths with a change since the last flush; `None` if they are unknown or many.
    pub(super) unflushed: Option<BTreeSet<TreePath>>,
    /// Counter that grows whenever a file may have been renamed.
    pub(super) renames: u64,
    /// Events during a listing. They are applied again once its new watches are recorded.
    replay: Option<BTreeSet<FileEvent>>,
    /// Number of unchanged suspects that the last pruning had to keep.
    pub(super) unpruned: usize,
    pub(super) last_full_scan: Instant,
}

/// Entry that may change without an event.
#[derive(Debug, Default)]
pub(super) struct Suspect {
    /// State at the latest listing, with the ordinary fingerprint.
    pub(super) listed: Option<DiskEntry>,
    /// Fingerprint with which a flush has synced the file.
    pub(super) flushed: Option<Fingerprint>,
    /// `true` if the latest write raised an event.
    pub(super) reports_writes: bool,
    /// `true` if there was any event since the latest pruning began.
    pub(super) has_event: bool,
}

impl Changes {
    /// Begins with everything unknown.
    pub(super) fn new(scope: WatchScope, queue: EventQueue) -> Result<Self, ContentError> {
        Ok(Self {
            exclusions: Exclusions::parse(&scope.exclude)?,
            scope,
            queue,
            content: None,
            record: Arc::default(),
            pending: Targets::from([(TreePath::default(), Depth::Subtree)]),
            taken: Targets::new(),
            suspects: BTreeMap::new(),
            linked: BTreeSet::new(),
            unflushed: None,
            renames: 0,
            replay: None,
            unpruned: 0,
            last_full_scan: Instant::now(),
        })
    }

    /// Makes the next listing a full one.
    pub(super) fn suspect_everything(&mut self) {
        self.pending.insert(TreePath::default(), Depth::Subtree);
        self.unflushed = None;
        self.renames += 1;
    }

    /// Returns `true` if there may be a folder without a watch.
    pub(super) fn has_unlisted_folder(&self) -> bool {
        self.pending
            .values()
            .chain(self.taken.values())
            .any(|depth| *depth == Depth::Subtree)
    }

    /// Returns `true` if a scan or a flush has synced the file in this state.
    pub(super) fn is_synced(&self, file: &DiskEntry) -> bool {
        self.record.is_current(file)
            || self
                .suspects
                .get(&file.path)
                .is_some_and(|suspect| suspect.flushed == file.fingerprint)
    }

    /// Applies all queued events.
    pub(super) fn drain(&mut self) {
        let (events, is_complete) = self.queue.read();
        if !is_complete {
            self.suspect_everything();
        }

        self.apply(&events);
        if let Some(replay) = &mut self.replay {
            replay.extend(events);
        }
    }

    /// Returns the paths that a scan has to list now.
    pub(super) fn begin_listing(&mut self) -> Targets {
        self.drain();
        self.replay.get_or_insert_default();
        for (path, depth) in mem::take(&mut self.pending) {
            add_target(&mut self.taken, path, depth);
        }

        let root = TreePath::default();
        if self.taken.contains_key(&root) {
            let tops = self.scope.keys().cloned().chain([root]);
            return tops.map(|path| (path, Depth::Subtree)).collect();
        }

        let mut targets = self.taken.clone();
        for path in self.suspects.keys().chain(self.scope.keys()) {
            add_target(&mut targets, path.clone(), Depth::Entry);
        }

        // Whether an excluded journal belongs to the tree depends on its database.
        if !self.scope.exclude.is_empty() {
            let journals = self.taken.keys().flat_map(TreePath::journals);
            for journal in
                journals.filter(|path| self.exclusions.covers(path) && has_short_name(path))
            {
                add_target(&mut targets, journal, Depth::Entry);
            }
        }

        // The folder of such a path has left the tree. If it returns, it is listed as a whole.
        targets.retain(|path, _| self.queue.is_watched(&path.parent()));
        self.suspects.retain(|path, _| targets.contains_key(path));
        targets
    }

    /// Records the result of a listing, which has everything at and below the `replaced` paths.
    pub(super) fn end_listing(
        &mut self,
        listed: &mut Listed,
        replaced: &BTreeSet<TreePath>,
    ) -> io::Result<()> {
        self.queue.replace(replaced, mem::take(&mut listed.watches))?;
        self.suspects
            .retain(|path, _| !is_within(replaced, path) || listed.find(path).is_some());

        let linked = listed.entries.iter().filter(|entry| entry.stat.has_hard_links());
        self.linked = linked.filter_map(|entry| entry.stat.id()).collect();

        let subtrees: BTreeSet<TreePath> = replaced
            .iter()
            .filter(|path| self.taken.get(*path) == Some(&Depth::Subtree))
            .cloned()
            .collect();
        for entry in &listed.entries {
            // A new folder was filled before it had a watch.
            if is_within(&subtrees, &entry.path) {
                self.add_unflushed(&entry.path);
            }

            let suspect = self.suspects.entry(entry.path.clone()).or_default();
            let before = suspect.listed.replace(entry.clone());
            if before.is_some_and(|before| before.fingerprint != entry.fingerprint)
                && !self.taken.contains_key(&entry.path)
            {
                suspect.reports_writes = false;
            }
        }

        let replay = self.replay.take().unwrap_or_default();
        self.apply(&replay);
        Ok(())
    }

    /// Applies events. Neither their order nor a repetition matters.
    fn apply(&mut self, events: &BTreeSet<FileEvent>) {
        for event in events {
            for path in self.queue.paths_of(event) {
                self.apply_at(path, event);
            }
        }
    }

    fn apply_at(&mut self, path: TreePath, event: &FileEvent) {
        // Even an excluded name changes the time of its folder.
        if event.has(NAME_EVENTS) {
            self.add_change(path.parent(), Depth::Entry);
        }
        if self.is_excluded(&path) {
            return;
        }

        if event.has(ReadFlags::MOVED_FROM) {
            self.renames += 1;
        }
        if !event.has(ReadFlags::ISDIR) && !path.is_root() {
            let suspect = self.suspects.entry(path.clone()).or_default();
            suspect.has_event = true;
            suspect.reports_writes |= event.has(ReadFlags::MODIFY);
        }

        // `IGNORED` means that the kernel has removed the watch.
        if event.has(ReadFlags::IGNORED) || (event.has(ReadFlags::ISDIR) && event.has(NAME_EVENTS))
        {
            self.add_change(path, Depth::Subtree);
        } else if !event.has(ReadFlags::OPEN | ReadFlags::CLOSE_WRITE) {
            self.add_change(path, Depth::Entry);
        }
    }

    /// Returns `true` if `path` cannot be in the tree, not even as a place or as a journal.
    fn is_excluded(&self, path: &TreePath) -> bool {
        !self.scope.exclude.is_empty()
            && self.exclusions.covers(path)
            && path
                .database()
                .is_none_or(|database| self.exclusions.covers(&database))
            && self.scope.keys().all(|key| key != path)
    }

    fn add_change(&mut self, path: TreePath, depth: Depth) {
        self.add_unflushed(&path);

        // The root has no entry; every scan reads its attributes.
        if !path.is_root() || depth == Depth::Subtree {
            add_target(&mut self.pending, path, depth);
        }
    }

    fn add_unflushed(&mut self, path: &TreePath) {
        let Some(paths) = &mut self.unflushed else { return };

        paths.insert(path.clone());
        if paths.len() > MAX_SINGLE_SYNCS {
            self.unflushed = None;
        }
    }
}

/// Adds a target, without reducing the depth of an existing one.
fn add_target(targets: &mut Targets, path: TreePath, depth: Depth) {
    let existing = targets.entry(path).or_insert(depth);
    if depth == Depth::Subtree {
        *existing = depth;
    }
}

/// Returns `true` if the last name of `path` is within `NAME_MAX`, so that it can be looked up.
fn has_short_name(path: &TreePath) -> bool {
    path.to_path().file_name().is_some_and(|name| name.len() <= 255)
}
