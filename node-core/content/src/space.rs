//! Space of the store: the quota, the reserve of the volume, and the deletion of unused objects.

use std::{path::Path, sync::atomic::Ordering};

use covey_os::volume;

use crate::{ContentError, ContentStore, index::Index};

/// Minimum free space in bytes that content leaves to the database, the Raft store and the logs.
const MIN_RESERVE: u64 = 8 * volume::ROOM;
/// Capacity in bytes that is assumed where the system reports none.
const UNKNOWN_CAPACITY: u64 = 20 << 30;
/// Minimum number of bytes that an eviction frees, capped at a 64th of the quota. Evictions should
/// be rare, because each sorts all objects.
const EVICTION_STEP: u64 = 64 << 20;

/// Room of a volume, in bytes.
#[derive(Clone, Copy, Debug)]
struct Room {
    free: u64,
    capacity: u64,
}

impl Room {
    fn of(folder: &Path) -> Self {
        let (free, capacity) = volume::usable_room(folder).unwrap_or((u64::MAX, UNKNOWN_CAPACITY));
        Self { free, capacity }
    }

    /// Returns the space that stays free: the last tenth.
    fn reserve(self) -> u64 {
        (self.capacity / 10).max(MIN_RESERVE)
    }

    /// Returns the bytes that are lacking for `size` more beside the reserve.
    fn lack(self, size: u64) -> u64 {
        (self.reserve() + size).saturating_sub(self.free)
    }
}

impl ContentStore {
    /// Sets the quota as [`open`](Self::open) does, and evicts content above it.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn set_quota(&self, quota: u64) -> Result<(), ContentError> {
        if self.0.quota.swap(quota, Ordering::Relaxed) == quota { Ok(()) } else { self.shrink() }
    }

    /// Returns the quota in bytes.
    #[must_use]
    pub fn quota(&self) -> u64 {
        self.quota_in(Room::of(&self.0.folder))
    }

    /// Deletes the objects of data folders that no owner keeps, and that no guard protects. Other
    /// objects without an owner stay as a cache.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn collect(&self) -> Result<(), ContentError> {
        self.collect_before(u64::MAX)
    }

    /// Collects objects that were not used since the previous call. Evicts content above the quota, and
    /// while the volume is almost full. What is kept or in use remains: a later call deletes it once it is
    /// free.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn trim(&self) -> Result<(), ContentError> {
        self.collect_before(self.0.last_trim.swap(self.next_use(), Ordering::Relaxed))?;
        self.shrink()
    }

    /// Evicts content that was not used since the previous call, until the content without an owner fits
    /// into a fifth of the quota. A quota that was set is all for the cache as well.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn trim_cache(&self) -> Result<(), ContentError> {
        let before = self.0.last_cache_trim.swap(self.next_use(), Ordering::Relaxed);
        let mut index = self.index()?;
        let excess = index.unkept_size().saturating_sub(self.quota() / 5);
        if excess > 0 && self.0.quota.load(Ordering::Relaxed) == 0 {
            self.evict(&mut index, excess, before)?;
        }
        Ok(())
    }

    /// Makes room for an object of `size` bytes, within the quota and on the volume.
    pub(crate) fn make_room(&self, index: &mut Index, size: u64) -> Result<(), ContentError> {
        let room = Room::of(&self.0.folder);
        let quota = self.quota_in(room);
        let needed = index.size() + size;
        let above_quota = needed.saturating_sub(quota);
        let excess = above_quota.max(room.lack(size));
        if excess == 0 {
            return Ok(());
        }
        let freed = self.evict(index, excess.max(EVICTION_STEP.min(quota / 64)), u64::MAX)?;
        if freed < above_quota {
            Err(ContentError::NoSpace { needed: needed - freed, quota })
        } else if freed < excess {
            Err(ContentError::Reserve { reserve: room.reserve() })
        } else {
            Ok(())
        }
    }

    /// Returns `true` if a lost object of `size` bytes may return without regard to the quota and the last
    /// tenth: it takes no room that its tree has not had.
    pub(crate) fn has_room_for_repair(&self, size: u64) -> bool {
        Room::of(&self.0.folder).free >= MIN_RESERVE + size
    }

    /// Makes room for `size` more bytes in a file outside of the store.
    pub(crate) fn make_room_at(&self, path: &Path, size: u64) -> Result<(), ContentError> {
        let lack = Room::of(path).lack(size);
        if lack == 0 {
            return Ok(());
        }
        let step = EVICTION_STEP.min(self.quota() / 64);
        self.evict(&mut *self.index()?, lack.max(step), u64::MAX)?;
        let room = Room::of(path);
        if room.lack(size) > 0 {
            Err(ContentError::Reserve { reserve: room.reserve() })
        } else {
            Ok(())
        }
    }

    /// Returns the quota. By default, the other half of the volume is for the folders themselves.
    fn quota_in(&self, room: Room) -> u64 {
        match self.0.quota.load(Ordering::Relaxed) {
            0 => room.capacity / 2,
            quota => quota,
        }
    }

    fn shrink(&self) -> Result<(), ContentError> {
        let made = self.make_room(&mut *self.index()?, 0);
        made.or_else(|error| if error.is_full() { Ok(()) } else { Err(error) })
    }

    fn collect_before(&self, before: u64) -> Result<(), ContentError> {
        let garbage = self.index()?.garbage();
        for id in garbage {
            // A program may be paused for a scan that waits for the lock.
            let mut index = self.index()?;
            if index.unused_size(&id, before.min(self.first_guarded_use())).is_some() {
                self.delete(&mut index, &id)?;
            }
        }
        Ok(())
    }

    /// Deletes objects that are neither kept, nor guarded, nor used since `before`, until `excess` bytes
    /// are free or none is left. Returns the number of bytes that were freed.
    fn evict(&self, index: &mut Index, excess: u64, before: u64) -> Result<u64, ContentError> {
        let size = index.size();
        for id in index.evictable(before.min(self.first_guarded_use())) {
            if size - index.size() >= excess {
                break;
            }
            self.delete(index, &id)?;
        }
        Ok(size - index.size())
    }
}
