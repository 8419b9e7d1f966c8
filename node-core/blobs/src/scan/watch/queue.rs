//! Inotify instance of one data folder, and the paths of its watches.
//!
//! The kernel limits instances and watches per user, and other programs need them too. All queues
//! of this process together stay within a share of each limit.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io,
    mem::MaybeUninit,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use rustix::{
    fs::inotify::{self, CreateFlags, ReadFlags},
    io::Errno,
};

use crate::path::{TreePath, system_name};

/// This process takes a quarter of each limit.
const SHARE_DIVISOR: usize = 4;
/// Maximum number of events of one read, so that a busy program cannot keep it from ending. More
/// count as an overflow.
const MAX_EVENTS: usize = 1 << 18;

/// Number of queues in this process.
static INSTANCES: AtomicUsize = AtomicUsize::new(0);
/// Number of paths that they watch.
static WATCHES: AtomicUsize = AtomicUsize::new(0);

/// Inotify instance.
#[derive(Debug)]
pub(super) struct EventQueue {
    pub(super) file: Arc<File>,
    /// Limit for [`WATCHES`].
    max_watches: usize,
    descriptors: BTreeMap<TreePath, i32>,
    /// Reverse of `descriptors`. A folder has several paths if places overlap on the disk.
    paths: BTreeMap<i32, Vec<TreePath>>,
}

/// Event of the kernel.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FileEvent {
    descriptor: i32,
    /// Name in the watched folder; `None` for the watched folder or file itself.
    name: Option<PathBuf>,
    mask: u32,
}

impl FileEvent {
    /// Returns `true` if the event has any of `flags`.
    pub(super) fn has(&self, flags: ReadFlags) -> bool {
        self.mask & flags.bits() != 0
    }
}

impl EventQueue {
    /// Creates a queue without watches. Half of the instances are reserved for folders that have
    /// priority.
    pub(super) fn new(has_priority: bool) -> io::Result<Self> {
        let max_instances = share_of("max_user_instances")? / if has_priority { 1 } else { 2 };
        let queue = Self {
            max_watches: share_of("max_user_watches")?,
            file: Arc::new(inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK)?.into()),
            descriptors: BTreeMap::new(),
            paths: BTreeMap::new(),
        };

        if INSTANCES.fetch_add(1, Ordering::Relaxed) >= max_instances {
            return Err(io::Error::other("too many data folders are watched"));
        }
        Ok(queue)
    }

    /// Returns how many watches this queue may have in total.
    pub(super) fn allowance(&self) -> usize {
        (self.max_watches + self.descriptors.len()).saturating_sub(WATCHES.load(Ordering::Relaxed))
    }

    pub(super) fn is_watched(&self, path: &TreePath) -> bool {
        self.descriptors.contains_key(path)
    }

    /// Returns the paths in the tree that an event is about; none if its watch is not recorded.
    pub(super) fn paths_of(&self, event: &FileEvent) -> Vec<TreePath> {
        let watched = self.paths.get(&event.descriptor).into_iter().flatten();
        watched
            .map(|path| match &event.name {
                Some(name) => path.join(name.as_os_str()),
                None => path.clone(),
            })
            .collect()
    }

    /// Empties the queue. Returns its distinct events, and `true` if none was lost.
    pub(super) fn read(&self) -> (BTreeSet<FileEvent>, bool) {
        let mut buffer = [MaybeUninit::uninit(); 4_096];
        let mut reader = inotify::Reader::new(&*self.file, &mut buffer);
        let mut events = BTreeSet::new();
        let mut is_complete = true;

        for _ in 0..MAX_EVENTS {
            let event = match reader.next() {
                Ok(event) => event,
                Err(Errno::INTR) => continue,
                Err(error) => return (events, is_complete && error == Errno::AGAIN),
            };

            let flags = event.events();
            if flags.contains(ReadFlags::QUEUE_OVERFLOW) {
                tracing::debug!("event queue overflowed, so the data folder is scanned in full");
                is_complete = false;
            } else if flags.contains(ReadFlags::UNMOUNT) {
                is_complete = false;
            } else if !flags.contains(ReadFlags::OPEN | ReadFlags::ISDIR) {
                let name = event.file_name().map(|name| system_name(name.to_bytes()));
                events.insert(FileEvent { descriptor: event.wd(), name, mask: flags.bits() });
            }
        }

        (events, false)
    }

    /// Records the `added` watches, and removes all others at or below the `replaced` paths. Fails
    /// if the queue has grown beyond its allowance.
    pub(super) fn replace(
        &mut self,
        replaced: &BTreeSet<TreePath>,
        added: Vec<(TreePath, i32)>,
    ) -> io::Result<()> {
        let count_before = self.descriptors.len();
        let mut outdated: Vec<TreePath> = added.iter().map(|(path, _)| path.clone()).collect();
        for subtree in replaced {
            let following = self.descriptors.range::<TreePath, _>(subtree..).map(|(path, _)| path);
            outdated.extend(following.take_while(|path| subtree.contains(path)).cloned());
        }

        let mut released = Vec::new();
        for path in outdated {
            if let Some(descriptor) = self.descriptors.remove(&path) {
                self.paths
                    .entry(descriptor)
                    .or_default()
                    .retain(|other| *other != path);
                released.push(descriptor);
            }
        }
        for (path, descriptor) in added {
            self.paths.entry(descriptor).or_default().push(path.clone());
            self.descriptors.insert(path, descriptor);
        }

        // A renamed folder has kept its descriptor, under its new path.
        for descriptor in released {
            if self.paths.get(&descriptor).is_some_and(Vec::is_empty) {
                self.paths.remove(&descriptor);
                // The kernel has already removed the watch of a deleted folder.
                let _ = inotify::remove_watch(&*self.file, descriptor);
            }
        }

        let count = self.descriptors.len();
        WATCHES.fetch_add(count.saturating_sub(count_before), Ordering::Relaxed);
        WATCHES.fetch_sub(count_before.saturating_sub(count), Ordering::Relaxed);
        if count > count_before && count > self.allowance() {
            return Err(io::Error::other("it has too many folders to watch"));
        }
        Ok(())
    }
}

impl Drop for EventQueue {
    fn drop(&mut self) {
        INSTANCES.fetch_sub(1, Ordering::Relaxed);
        WATCHES.fetch_sub(self.descriptors.len(), Ordering::Relaxed);
    }
}

/// Returns this process's share of a limit of the kernel.
fn share_of(limit: &str) -> io::Result<usize> {
    let text = fs::read_to_string(format!("/proc/sys/fs/inotify/{limit}"))?;
    Ok(text.trim().parse::<usize>().map_err(io::Error::other)? / SHARE_DIVISOR)
}
