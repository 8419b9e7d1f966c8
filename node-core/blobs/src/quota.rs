//! Space of the store: the quota, the reserve of the volume, and the deletion of unused objects.
//!
//! Two limits apply to new content. The *quota* limits the size of all objects, and the *reserve*
//! is the free space that must remain on the volume. To stay within both, the store evicts objects.
//! It spares those that are *kept* (an owner has asked for their tree to stay) or *guarded* (a
//! running operation has used them); this is invariant O3 in the crate docs. Objects that are not
//! kept form the *cache*.
//!
//! Parameters named `before` are not times, but values of a counter that the store increments
//! whenever it uses an object.

use std::{collections::BTreeMap, path::Path, sync::atomic::Ordering};

use covey_os::volume;
use covey_types::ContentId;

use crate::{
    ContentError, ContentStore, index::Index, page::FileContent, path::TreePath, tree::OnDamage,
};

/// Smallest reserve in bytes. The node's database, Raft store and logs need this space.
const MIN_RESERVE: u64 = 8 * volume::MIN_FREE_BYTES;
/// Capacity in bytes that is assumed where the system reports none.
const UNKNOWN_CAPACITY: u64 = 20 << 30;
/// Minimum number of bytes that an eviction frees, capped at a 64th of the quota. Evictions should
/// be rare, because each sorts all objects.
const EVICTION_STEP: u64 = 64 << 20;
/// Value for `before` that spares no object for having been used recently.
const NO_CUTOFF: u64 = u64::MAX;

/// Free space and capacity of a volume, in bytes.
#[derive(Clone, Copy, Debug)]
struct VolumeSpace {
    free: u64,
    capacity: u64,
}

impl VolumeSpace {
    /// Measures the volume that contains `folder`. If that fails, free space counts as unlimited.
    fn measure(folder: &Path) -> Self {
        let (free, capacity) = volume::usable_room(folder).unwrap_or((u64::MAX, UNKNOWN_CAPACITY));
        Self { free, capacity }
    }

    /// Returns the bytes that must stay free, at least `MIN_RESERVE`.
    fn reserve(self) -> u64 {
        volume::reserve(self.capacity).max(MIN_RESERVE)
    }

    /// Returns how many bytes must be freed to write `size` bytes without touching the reserve.
    fn shortfall(self, size: u64) -> u64 {
        self.reserve().saturating_add(size).saturating_sub(self.free)
    }
}

/// Fails if the volume of `folder` has less free space than its reserve.
pub(crate) fn check_reserve(folder: &Path) -> Result<(), ContentError> {
    let space = VolumeSpace::measure(folder);
    if space.shortfall(0) > 0 {
        Err(ContentError::Reserve { reserve: space.reserve() })
    } else {
        Ok(())
    }
}

impl ContentStore {
    /// Sets the quota as [`open`](Self::open) does, and evicts content above it.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn set_quota(&self, quota: u64) -> Result<(), ContentError> {
        let previous = self.0.quota.swap(quota, Ordering::Relaxed);
        if previous == quota {
            return Ok(());
        }

        self.shrink()
    }

    /// Returns the quota in bytes.
    #[must_use]
    pub fn quota(&self) -> u64 {
        self.quota_in(VolumeSpace::measure(&self.folder()))
    }

    /// Deletes the objects of data folders that no owner keeps, and that no guard protects. Other
    /// objects without an owner stay as a cache.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn collect(&self) -> Result<(), ContentError> {
        self.collect_before(NO_CUTOFF)
    }

    /// Deletes unreferenced objects of data folders that were not used since the previous call.
    /// Then evicts content while the store exceeds its quota or the volume is almost full.
    ///
    /// Content that is kept or in use remains until a later call.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn trim(&self) -> Result<(), ContentError> {
        let previous_trim = self.0.last_trim.swap(self.next_use(), Ordering::Relaxed);
        self.collect_before(previous_trim)?;
        self.shrink()
    }

    /// Shrinks the cache to a fifth of the quota, but spares content that was used since the
    /// previous call.
    ///
    /// Does nothing if the quota was set explicitly; the cache may then fill all of it.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn trim_cache(&self) -> Result<(), ContentError> {
        let before = self.0.last_cache_trim.swap(self.next_use(), Ordering::Relaxed);
        let mut index = self.index()?;

        let excess = index.unkept_size().saturating_sub(self.quota() / 5);
        let has_default_quota = self.0.quota.load(Ordering::Relaxed) == 0;
        if excess > 0 && has_default_quota {
            self.evict(&mut index, excess, before)?;
        }

        Ok(())
    }

    /// Returns how many more bytes fit into the quota and on the volume, if the cache is evicted.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn room(&self) -> Result<u64, ContentError> {
        let space = VolumeSpace::measure(&self.folder());
        let index = self.index()?;
        let cache = index.unkept_size();

        let in_quota = self
            .quota_in(space)
            .saturating_add(cache)
            .saturating_sub(index.size());
        let on_volume = space.free.saturating_add(cache).saturating_sub(space.reserve());
        Ok(in_quota.min(on_volume))
    }

    /// Returns the bytes that must be freed before `size` further bytes fit into the quota and on
    /// the volume.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn deficit(&self, size: u64) -> Result<u64, ContentError> {
        let space = VolumeSpace::measure(&self.folder());
        let needed_bytes = self.index()?.size().saturating_add(size);
        let above_quota = needed_bytes.saturating_sub(self.quota_in(space));
        Ok(above_quota.max(space.shortfall(size)))
    }

    /// Predicts how many bytes releasing trees would free. Each of `steps` is a list of trees, and
    /// gets one number, which assumes that the earlier steps were released too.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn freed_by(&self, steps: &[Vec<ContentId>]) -> Result<Vec<u64>, ContentError> {
        Ok(self.index()?.freed_by(steps, self.first_guarded_use()))
    }

    /// Returns the size of the chunks of a tree that are missing here, in bytes; `None` while one
    /// of its pages is missing.
    ///
    /// # Errors
    ///
    /// See [`missing`](Self::missing).
    pub fn missing_size(&self, id: ContentId) -> Result<Option<u64>, ContentError> {
        if !self.missing_pages(id)?.is_empty() {
            return Ok(None);
        }

        // Lengths are collected by id, so that a chunk that occurs several times counts once.
        // Each missing chunk starts at 0, and the visit fills in its length from the file lists.
        let mut lengths: BTreeMap<_, u64> =
            self.missing(id)?.into_iter().map(|id| (id, 0)).collect();
        self.visit(id, &TreePath::default(), OnDamage::Fail, |entry| {
            if let Some(FileContent::Parts(list)) = entry.content() {
                for chunk in self.chunks(list)? {
                    lengths.entry(chunk.id).and_modify(|length| *length = chunk.length);
                }
            }
            Ok(())
        })?;

        Ok(Some(lengths.into_values().fold(0, u64::saturating_add)))
    }

    /// Prepares a move to the volume of `folder`, and evicts as much of the cache as that needs.
    /// Returns the bytes that are lacking within the quota or on the volume; 0 if the store fits.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn fit_into(&self, folder: &Path) -> Result<u64, ContentError> {
        let space = VolumeSpace::measure(folder);
        let room = self.quota_in(space).min(space.free.saturating_sub(space.reserve()));

        let mut index = self.index()?;
        let excess = index.size().saturating_sub(room);
        let lacking = excess.saturating_sub(index.unkept_size());
        if excess > 0 && lacking == 0 {
            self.evict(&mut index, excess, NO_CUTOFF)?;
        }
        Ok(lacking)
    }

    /// Makes room for an object of `size` bytes, within the quota and on the volume.
    pub(crate) fn make_room(&self, index: &mut Index, size: u64) -> Result<(), ContentError> {
        let space = VolumeSpace::measure(&self.folder());
        let quota = self.quota_in(space);
        let needed_bytes = index.size() + size;
        let above_quota = needed_bytes.saturating_sub(quota);
        let excess = above_quota.max(space.shortfall(size));
        if excess == 0 {
            return Ok(());
        }

        let step = EVICTION_STEP.min(quota / 64);
        let freed_bytes = self.evict(index, excess.max(step), NO_CUTOFF)?;
        if freed_bytes < above_quota {
            Err(ContentError::NoSpace { quota })
        } else if freed_bytes < excess {
            Err(ContentError::Reserve { reserve: space.reserve() })
        } else {
            Ok(())
        }
    }

    /// Returns `true` if the volume has space to restore a lost object of `size` bytes. A repair
    /// ignores the quota and needs only `MIN_RESERVE`, because the object took this space before.
    pub(crate) fn has_room_for_repair(&self, size: u64) -> bool {
        VolumeSpace::measure(&self.folder()).free >= MIN_RESERVE + size
    }

    /// Makes room for `size` more bytes in a file outside of the store.
    pub(crate) fn make_room_at(&self, path: &Path, size: u64) -> Result<(), ContentError> {
        let shortfall = VolumeSpace::measure(path).shortfall(size);
        if shortfall == 0 {
            return Ok(());
        }

        let step = EVICTION_STEP.min(self.quota() / 64);
        self.evict(&mut *self.index()?, shortfall.max(step), NO_CUTOFF)?;

        // The file may be on another volume than the store, where the eviction has not helped.
        let space = VolumeSpace::measure(path);
        if space.shortfall(size) > 0 {
            Err(ContentError::Reserve { reserve: space.reserve() })
        } else {
            Ok(())
        }
    }

    /// Returns the quota in bytes. The default is half of the volume, which leaves the other half
    /// to the data folders themselves.
    fn quota_in(&self, space: VolumeSpace) -> u64 {
        match self.0.quota.load(Ordering::Relaxed) {
            0 => space.capacity / 2,
            quota => quota,
        }
    }

    /// Evicts content until the store is within both limits, or nothing more can be evicted.
    fn shrink(&self) -> Result<(), ContentError> {
        let new_bytes = 0;
        let result = self.make_room(&mut *self.index()?, new_bytes);
        match result {
            // The remaining content is kept or in use.
            Err(error) if error.is_full() => Ok(()),
            result => result,
        }
    }

    /// Deletes the unreferenced objects of data folders that were not used since `before`.
    fn collect_before(&self, before: u64) -> Result<(), ContentError> {
        let garbage = self.index()?.garbage();
        for id in garbage {
            // Locks the index for one object at a time, because a scan may be waiting for the lock
            // while its program is paused.
            let mut index = self.index()?;
            let cutoff = before.min(self.first_guarded_use());
            if index.unused_size(&id, cutoff).is_some() {
                self.delete(&mut index, &id)?;
            }
        }

        Ok(())
    }

    /// Deletes objects that are neither kept, nor guarded, nor used since `before`, until `excess`
    /// bytes are free or none is left. Returns the number of bytes that were freed.
    fn evict(&self, index: &mut Index, excess: u64, before: u64) -> Result<u64, ContentError> {
        let initial_size = index.size();
        let cutoff = before.min(self.first_guarded_use());

        for id in index.evictable(cutoff) {
            if initial_size - index.size() >= excess {
                break;
            }
            self.delete(index, &id)?;
        }

        let freed_bytes = initial_size - index.size();
        if freed_bytes > 0 {
            tracing::debug!(freed_bytes, "unused content is evicted");
        }
        Ok(freed_bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_disk_with_a_twentieth_free_has_room() {
        let shortfall = |capacity: u64| VolumeSpace { free: capacity / 20, capacity }.shortfall(1);

        assert_eq!(shortfall(4 << 40), 0);
        assert!(shortfall(32 << 30) > 0);
    }
}
