//! Moves the store to another disk while it is in use.

use std::{
    collections::BTreeSet,
    fs,
    io::{self, ErrorKind},
    mem,
    path::{Path, PathBuf},
};

use covey_os::folder;
use covey_types::content::ObjectId;

use crate::{
    ContentError, ContentStore, StoreLocation, disk,
    index::{Index, SHARD_LEN},
    owners::OWNERS_FOLDER,
    quota::check_reserve,
    store::{DRAFT, object_path, remove},
};

/// Number of objects that a move copies between two syncs: about 64 MiB.
const BATCH_LEN: usize = 1_024;
/// Maximum number of passes of a move, after which writers have to wait for the rest.
const MAX_PASSES: usize = 10;

impl StoreLocation {
    /// Deletes the objects and owners at a location that no store uses. An error of `proceed`, which
    /// is called before each shard, ends the deletion.
    ///
    /// # Errors
    ///
    /// I/O errors. Another call deletes the rest.
    pub fn clear(&self, proceed: impl Fn() -> io::Result<()>) -> io::Result<()> {
        self.check()?;
        folder::remove(&self.folder.join(OWNERS_FOLDER))?;
        for shard in self.shards()? {
            proceed()?;
            folder::remove(&shard)?;
        }
        remove(&self.folder.join(DRAFT))
    }

    fn shards(&self) -> io::Result<Vec<PathBuf>> {
        let entries = match fs::read_dir(&self.folder) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries?,
        };

        let mut shards = Vec::new();
        for entry in entries {
            let entry = entry?;
            if entry.file_name().len() == SHARD_LEN && entry.file_type()?.is_dir() {
                shards.push(entry.path());
            }
        }
        Ok(shards)
    }
}

impl ContentStore {
    /// Returns the present folder of the store. Does not access the disk.
    #[must_use]
    pub fn folder(&self) -> PathBuf {
        self.0.location.read().folder.clone()
    }

    /// Checks that the disk of the store is mounted.
    ///
    /// # Errors
    ///
    /// See [`StoreLocation::check`].
    pub fn check_disk(&self) -> io::Result<()> {
        let location = self.0.location.read().clone();
        location.check()
    }

    /// Sets the location before the first use of the store, or after its disk has got another path.
    pub fn set_location(&self, location: StoreLocation) {
        *self.0.location.write() = location;
    }

    /// Copies the store to `target`, and continues there. The former folder stays as it is.
    ///
    /// Other operations continue, except during the last step. `proceed` gets the copied and the
    /// total bytes, and may end the move with an error. `commit` has to record the new location
    /// durably, and must not use the store. It is called once the copy is complete and synced.
    ///
    /// # Errors
    ///
    /// [`ContentError::is_full`], and I/O errors. Another call reuses the copied objects.
    pub fn move_to(
        &self,
        target: &StoreLocation,
        mut proceed: impl FnMut(u64, u64) -> io::Result<()>,
        commit: impl FnOnce() -> io::Result<()>,
    ) -> Result<(), ContentError> {
        let mut copied = Vec::new();
        let mut copied_bytes = 0;
        // Objects that were unreadable once may be readable again.
        let mut pending = self.index()?.absent();

        for _ in 0..MAX_PASSES {
            pending.extend(uncopied(&*self.index()?, &copied));
            for batch in pending.chunks(BATCH_LEN) {
                let total_bytes = self.index()?.size();
                proceed(total_bytes.min(copied_bytes), total_bytes)?;
                check_reserve(&target.folder)?;
                copied_bytes += copy_objects(batch, target, &mut copied, |id| self.read_moved(id))?;
            }

            copied.sort_unstable();
            if mem::take(&mut pending).len() <= BATCH_LEN {
                break;
            }
        }

        let owner_lock = self.0.owner_change.lock();
        let index = self.index()?;
        let rest = uncopied(&index, &copied);
        copy_objects(&rest, target, &mut copied, |id| Ok(self.read(id)?))?;
        copy_owners(&self.folder(), &target.folder)?;
        self.check_disk()?;
        target.check()?;

        commit()?;
        self.set_location(target.clone());
        drop(index);
        drop(owner_lock);

        Ok(self.delete_unindexed(target)?)
    }

    /// Gives up a store whose disk is lost, and continues at `target` without objects and owners.
    /// `commit` is as in [`move_to`](Self::move_to).
    ///
    /// # Errors
    ///
    /// `target` is the present location, and I/O errors. The location is unchanged.
    pub fn start_empty(
        &self,
        target: &StoreLocation,
        commit: impl FnOnce() -> io::Result<()>,
    ) -> io::Result<()> {
        if target.folder == self.folder() {
            return Err(io::Error::other("the snapshots are on that disk already"));
        }
        target.clear(|| Ok(()))?;
        disk::sync_paths(&target.folder, &[])?;

        let _owner_lock = self.0.owner_change.lock();
        let mut index = self.lock_index();
        commit()?;
        self.set_location(target.clone());

        // The index stays, because pins still count their references in it.
        for trees in mem::take(&mut index.owners).into_values() {
            index.release(&trees);
        }
        let ids: Vec<ObjectId> = index.ids().collect();
        for id in &ids {
            index.remove(id);
            self.0.buffer.lock().remove(id);
        }
        index.journaled.clear();
        drop(index);

        self.0.records.lock().clear();
        Ok(())
    }

    /// Reads an object for a move. An unreadable object fails one move, and counts as missing in
    /// the next. A loose cable thus cannot empty the store, and a bad sector cannot hold it forever.
    fn read_moved(&self, id: &ObjectId) -> Result<Option<Vec<u8>>, ContentError> {
        let result = self.read(id);
        if let Ok(Some(bytes)) = result {
            return Ok(Some(bytes));
        }

        let was_indexed = self.index()?.has(id);
        let bytes = self.read_verified(id)?;
        match result {
            Err(error) if was_indexed && bytes.is_none() => Err(error.into()),
            _ => Ok(bytes),
        }
    }

    /// Deletes the copies of objects that were deleted during a move.
    fn delete_unindexed(&self, location: &StoreLocation) -> io::Result<()> {
        for shard in location.shards()? {
            for file in fs::read_dir(shard)?.flatten() {
                let Ok(id) = file.file_name().to_string_lossy().parse::<ObjectId>() else {
                    continue;
                };

                let index = self.index()?;
                if !index.has(&id) && !index.is_needed_but_missing(&id) {
                    remove(&file.path())?;
                }
            }
        }
        Ok(())
    }
}

/// Returns the objects that are not in the sorted list `copied`.
fn uncopied(index: &Index, copied: &[ObjectId]) -> Vec<ObjectId> {
    index.ids().filter(|id| copied.binary_search(id).is_err()).collect()
}

/// Copies objects durably, and adds them to `copied`. Returns their size in bytes.
fn copy_objects(
    ids: &[ObjectId],
    target: &StoreLocation,
    copied: &mut Vec<ObjectId>,
    read: impl Fn(&ObjectId) -> Result<Option<Vec<u8>>, ContentError>,
) -> Result<u64, ContentError> {
    target.check()?;
    let mut paths = Vec::new();
    let mut shards = BTreeSet::new();
    let mut size = 0;

    for id in ids {
        let Some(bytes) = read(id)? else { continue };
        let path = object_path(&target.folder, id);

        // Only the shard is created, so that nothing is ever written to a bare mount point.
        if let Some(shard) = path.parent()
            && shards.insert(shard.to_owned())
            && !shard.is_dir()
        {
            fs::create_dir(shard)?;
        }

        // The copy of an earlier attempt may be torn, or exist only in the cache.
        disk::drop_cache(&path);
        if !fs::read(&path).is_ok_and(|earlier| earlier == bytes) {
            fs::write(&path, &bytes)?;
        }

        size += bytes.len() as u64;
        copied.push(*id);
        paths.push(path);
    }

    paths.extend(shards);
    disk::sync_paths(&target.folder, &paths)?;
    Ok(size)
}

/// Replaces the lists of owners in the folder `to` durably.
fn copy_owners(from: &Path, to: &Path) -> io::Result<()> {
    let owners = to.join(OWNERS_FOLDER);
    folder::remove(&owners)?;
    fs::create_dir(&owners)?;

    let mut paths = Vec::new();
    let source = from.join(OWNERS_FOLDER);
    if source.try_exists()? {
        for file in fs::read_dir(source)? {
            let file = file?;
            let path = owners.join(file.file_name());
            fs::write(&path, fs::read(file.path())?)?;
            paths.push(path);
        }
    }

    paths.push(owners);
    disk::sync_paths(to, &paths)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tree_that_is_kept_during_a_move_arrives() {
        let root = tempfile::tempdir().unwrap();
        let (store, target) = store_and_target(root.path());
        let first = store.put_bytes("first", b"before").unwrap();
        store.keep("first", &[first]).unwrap();
        let mut late = None;

        let write = |_: u64, _: u64| -> io::Result<()> {
            let id = store.put_bytes("late", b"meanwhile").unwrap();
            store.keep("late", &[id]).unwrap();
            late = Some(id);
            Ok(())
        };
        store.move_to(&target, write, || Ok(())).unwrap();

        let reopened = ContentStore::open(store.folder(), 0).unwrap();
        assert_eq!(store.folder(), target.folder);
        assert_eq!(reopened.owners().unwrap()["late"], [late.unwrap()]);
        assert!(reopened.lost_objects().unwrap().is_empty());
    }

    #[test]
    fn store_without_its_disk_fails_and_forgets_nothing() {
        let root = tempfile::tempdir().unwrap();
        let (store, target) = store_and_target(root.path());
        store.set_location(target);
        let id = store.put_bytes("first", b"before").unwrap();
        store.keep("first", &[id]).unwrap();
        let [disk, away] = ["disk", "away"].map(|name| root.path().join(name));

        fs::rename(&disk, &away).unwrap();

        assert!(store.object(&id.into()).is_err() && store.put_bytes("a", b"b").is_err());
        assert!(!store.lacks_owner("first") && !disk.exists());
        fs::rename(&away, &disk).unwrap();
        assert!(store.verify(id).unwrap().is_empty());
    }

    #[test]
    fn empty_start_never_erases_the_present_store() {
        let root = tempfile::tempdir().unwrap();
        let (store, target) = store_and_target(root.path());
        store.set_location(target.clone());
        let id = store.put_bytes("first", b"before").unwrap();
        store.keep("first", &[id]).unwrap();

        assert!(store.start_empty(&target, || Ok(())).is_err());

        assert!(!store.lacks_owner("first") && store.verify(id).unwrap().is_empty());
    }

    fn store_and_target(root: &Path) -> (ContentStore, StoreLocation) {
        let target = StoreLocation::below(&root.join("disk"));
        fs::create_dir_all(&target.folder).unwrap();
        fs::write(target.marker.as_ref().unwrap(), "").unwrap();
        (ContentStore::open(root.join("store"), 0).unwrap(), target)
    }
}
