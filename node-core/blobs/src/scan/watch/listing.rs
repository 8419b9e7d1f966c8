//! First half of a scan with a watch: lists what may have changed, and selects the files to read.

use std::{
    collections::{BTreeMap, BTreeSet},
    io, mem,
    sync::{
        Arc,
        mpsc::{RecvTimeoutError, sync_channel},
    },
    thread,
    time::{Duration, Instant},
};

use parking_lot::Mutex;

use super::{
    FolderWatch,
    changes::Changes,
    inspector::{Inspector, Listed},
    queue::EventQueue,
};
use crate::{
    ContentError,
    disk::{FileId, StatKind},
    index::Class,
    page::Reference,
    path::TreePath,
    record::FolderRecord,
    scan::{Scan, ScanSource, merge::is_within, source::ScannedPlaces},
    walk::{
        DiskEntry,
        partial::{Depth, Targets},
    },
};

/// Number of suspects that cost too little to be worth pruning.
pub(super) const FEW_SUSPECTS: usize = 64;
/// Number of entries from which a folder has priority for an inotify instance.
const LARGE_FOLDER_ENTRIES: u64 = 1_000;
/// Full scans are an hour apart for each this many entries, and at most a day.
const ENTRIES_PER_HOUR: u64 = 100_000;
/// Minimum size in bytes for an early fingerprint. Reading a smaller file costs less than syncing
/// it.
const EARLY_FINGERPRINT_SIZE: u64 = 1 << 20;
/// Interval at which events are read during a walk, whose own opens would overflow the queue.
const DRAIN_INTERVAL: Duration = Duration::from_millis(10);

/// Part of a scan that concerns its watch.
#[derive(Debug)]
pub(crate) struct WatchedScan {
    pub(super) watch: FolderWatch,
    pub(super) changes: Arc<Mutex<Changes>>,
    pub(super) inspector: Inspector,
    /// See [`Self::take_replaced`].
    replaced: Option<BTreeSet<TreePath>>,
    /// `true` if the scan may do slow work.
    is_maintenance: bool,
    /// Number of entries whose metadata the listing has read.
    pub(super) listed_count: usize,
}

impl WatchedScan {
    /// Fills in the entries of `scan`. Returns `None` if `source` has no watch, or cannot
    /// be watched; the caller then lists all files, and meets any error itself.
    pub(crate) fn list(scan: &mut Scan, source: ScanSource<'_>) -> Option<Self> {
        let watch = source.watch?;
        let mut state = watch.0.state.lock();
        state.is_instant = false;
        if state.failure.is_some_and(|(time, wait)| time.elapsed() < wait) {
            return None;
        }
        drop(state);

        let result = Self::open(watch, scan, source).and_then(|mut watched| {
            scan.places = ScannedPlaces::new(source)?;
            watched.prepare(scan)?;
            watched.select_entries(scan)?;
            Ok(watched)
        });

        let folder = source.folder.display();
        match &result {
            Ok(watched) => {
                tracing::trace!(%folder, entries = watched.listed_count, "listed a watched folder");
                watch.0.state.lock().failure = None;
            }
            Err(error) => {
                tracing::debug!(%folder, %error, "data folder is not watched, and scanned in full");
                watch.give_up();
            }
        }
        result.ok()
    }

    /// Returns the paths at and below which the previous tree is void; `None` if all files were
    /// listed. None of the paths contains another.
    pub(crate) fn take_replaced(&mut self) -> Option<BTreeSet<TreePath>> {
        self.replaced.take()
    }

    /// Reads the queued events, so that the scan's own opens do not overflow the queue.
    pub(crate) fn drain(&self) {
        self.changes.lock().drain();
    }

    /// Continues with the changes that `watch` knows, or begins anew if the scope is another.
    fn open(
        watch: &FolderWatch,
        scan: &Scan,
        source: ScanSource<'_>,
    ) -> Result<Self, ContentError> {
        // Mounting raises no event. The mounts in a place are a part of the scope.
        covey_os::mount::check_none_in(scan.folder.path())?;
        let inspector = Inspector::new(source)?;
        let scope = &inspector.scope;
        if scope
            .keys()
            .any(|key| scope.keys().filter(|other| key.contains(other)).count() > 1)
        {
            return Err(io::Error::other("one of its places hides another").into());
        }

        let mut state = watch.0.state.lock();
        let existing = state.changes.take().filter(|changes| changes.lock().scope == *scope);
        let changes = match existing {
            Some(changes) => changes,
            None => {
                let is_large = entry_count(&scan.previous_record) >= LARGE_FOLDER_ENTRIES;
                let queue = EventQueue::new(state.is_urgent || is_large)?;
                Arc::new(Mutex::new(Changes::new(scope.clone(), queue)?))
            }
        };
        state.changes = Some(Arc::clone(&changes));

        let is_maintenance = mem::take(&mut state.is_maintenance_due);
        Ok(Self {
            watch: watch.clone(),
            changes,
            inspector,
            replaced: None,
            is_maintenance,
            listed_count: 0,
        })
    }

    /// Bases `scan` on the watch's last tree, and decides whether a full scan is due.
    fn prepare(&self, scan: &mut Scan) -> Result<(), ContentError> {
        let changes = self.changes.lock();
        let Some(content) = changes.content else { return Ok(()) };
        scan.previous_record = Arc::clone(&changes.record);
        let hours = (entry_count(&changes.record) / ENTRIES_PER_HOUR).clamp(1, 24);
        let is_due = changes.last_full_scan.elapsed() >= Duration::from_hours(hours);
        drop(changes);

        // This also protects the tree from eviction. It visits only pages that no owner keeps.
        let is_complete = scan.store.has_all(vec![Reference::root(content)], Class::Data)?;
        if !is_complete || (self.is_maintenance && is_due) {
            self.changes.lock().suspect_everything();
        } else if self.is_maintenance {
            self.prune(FEW_SUSPECTS)?;
        }

        Ok(())
    }

    /// Lists the changed paths and the suspects, and gives `scan` the entries that it needs.
    fn select_entries(&mut self, scan: &mut Scan) -> Result<(), ContentError> {
        let targets = self.changes.lock().begin_listing();
        let is_full = targets.contains_key(&TreePath::default());
        let mut listed = self.list_targets(&targets)?;
        self.listed_count += listed.entries.len();

        let mut changes = self.changes.lock();
        let replaced = replaced_paths(&changes, &targets, &listed);
        let needs_full_scan = has_unlisted_link(&listed, &changes.linked)
            || replaced.iter().any(|path| changes.scope.has_place_below(path));
        changes.end_listing(&mut listed, &replaced)?;

        if is_full {
            changes.last_full_scan = Instant::now();
            for parent in changes.scope.keys().map(TreePath::parent) {
                if listed
                    .find(&parent)
                    .is_none_or(|entry| entry.stat.kind != StatKind::Folder)
                {
                    return Err(parent.to_error());
                }
            }
        } else if needs_full_scan {
            changes.suspect_everything();
            drop(changes);
            return self.select_entries(scan);
        }

        for mut entry in listed.entries {
            // A full scan may follow lost events, so it trusts no early fingerprint.
            if !is_full && let Some(early) = self.early_entry(&changes, scan, &entry) {
                entry = early;
            }

            // A write sets the times when it begins, and raises the event when it ends.
            if entry.stat.kind == StatKind::File
                && changes.taken.contains_key(&entry.path)
                && scan.previous_record.is_current(&entry)
            {
                entry.fingerprint = None;
            }

            if is_within(&replaced, &entry.path) || !scan.previous_record.is_current(&entry) {
                scan.disk_entries.push(entry);
            }
        }

        self.replaced = (!is_full).then_some(replaced);
        Ok(())
    }

    /// Returns `entry` with an early fingerprint, if that spares later scans from reading it.
    ///
    /// A file may mix writes with events and slow asynchronous ones without. Maintenance therefore
    /// reads it once more, and gives it the ordinary fingerprint.
    fn early_entry(&self, changes: &Changes, scan: &Scan, entry: &DiskEntry) -> Option<DiskEntry> {
        if entry.file_size() < EARLY_FINGERPRINT_SIZE
            || entry.stat.has_hard_links()
            || !changes.suspects.get(&entry.path)?.reports_writes
        {
            return None;
        }

        let early = entry.with_early_fingerprint()?;
        let is_kept = !self.is_maintenance && scan.previous_record.is_current(&early);
        (is_kept || !entry.is_older_than(scan.started)).then_some(early)
    }

    /// Lists `targets`, and watches each folder before it is listed.
    fn list_targets(&self, targets: &Targets) -> Result<Listed, ContentError> {
        let changes = self.changes.lock();
        let (queue, allowance) = (Arc::clone(&changes.queue.file), changes.queue.allowance());
        drop(changes);

        let watching = Some((&*queue, allowance));
        if targets.values().all(|depth| *depth == Depth::Entry) {
            return self.inspector.list(targets, watching);
        }

        thread::scope(|scope| {
            // Dropping the sender ends the thread.
            let (_walking, ended) = sync_channel::<()>(0);
            scope.spawn(move || {
                while ended.recv_timeout(DRAIN_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                    self.drain();
                }
            });
            self.inspector.list(targets, watching)
        })
    }
}

/// Returns the outermost targets that are gone, were listed as a whole, or are folders no more.
fn replaced_paths(changes: &Changes, targets: &Targets, listed: &Listed) -> BTreeSet<TreePath> {
    let mut replaced = BTreeSet::new();
    for (path, depth) in targets {
        // A place that is a single file has a watch too, but has never been a folder.
        let was_folder =
            changes.queue.is_watched(path) && changes.scope.keys().all(|key| key != path);
        let stays = *depth == Depth::Entry
            && listed
                .find(path)
                .is_some_and(|entry| entry.stat.kind == StatKind::Folder || !was_folder);
        if !stays && !is_within(&replaced, path) {
            replaced.insert(path.clone());
        }
    }
    replaced
}

/// Returns `true` if a file that is not among the `known` ones has more hard links than were
/// listed. Linking raises no event for the older path, so only a full scan can find that.
fn has_unlisted_link(listed: &Listed, known: &BTreeSet<FileId>) -> bool {
    let mut unlisted = BTreeMap::new();
    for entry in listed.entries.iter().filter(|entry| entry.stat.has_hard_links()) {
        if let Some(inode) = entry.stat.inode
            && !known.contains(&inode.id)
        {
            let links: &mut u64 = unlisted.entry(inode.id).or_insert(inode.links);
            *links = links.saturating_sub(1);
        }
    }
    unlisted.values().any(|links| *links > 0)
}

fn entry_count(record: &FolderRecord) -> u64 {
    record.leaves.iter().map(|leaf| leaf.fingerprints.len() as u64).sum()
}
