//! Owners of trees: durable lists of the trees that the store keeps.
//!
//! A tree is a stored folder, such as a snapshot. To protect trees from eviction, a part of the
//! node *keeps* them under a name such as `data/db`, their *owner* (unrelated to Unix file owners).
//! Each owner has one file with its name and its trees. After a start, the index rebuilds its
//! reference counts from these files.
//!
//! An owner's file is written only after all objects of its trees are synced, so that it never
//! names data that a power failure has lost (invariant O5 in the crate docs).

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    io::{self, ErrorKind},
    path::PathBuf,
    thread,
};

use covey_os::{folder, volume};
use covey_types::{ContentId, content::ObjectId, wire};

use crate::{
    ContentError, ContentStore, disk,
    index::{Class, Index},
    page::{Page, Reference},
    store::{hash, remove},
};

/// Name of the folder with a file for each owner of trees.
pub(crate) const OWNERS_FOLDER: &str = "owners";
/// Number of threads that sync files at the same time, so that the file system groups the syncs.
const SYNC_THREADS: usize = 16;

/// Protection of one tree from eviction, until this value is dropped or the node stops. Unlike a
/// guard, it lets the store delete everything else, and so may last for hours. Dropping it may
/// block.
#[derive(Debug)]
pub struct TreePin {
    store: ContentStore,
    pub(crate) id: ContentId,
}

impl Drop for TreePin {
    fn drop(&mut self) {
        let mut index = self.store.lock_index();
        // This use gives a reader that has chosen the tree the time to protect it.
        index.touch(&self.id.into(), self.store.next_use(), Class::Unknown);
        index.release(&[self.id]);
    }
}

impl ContentStore {
    /// Pins a tree that is kept or complete. The cost follows its difference from the kept trees.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] for any other tree, and I/O errors.
    pub fn pin(&self, id: ContentId) -> Result<TreePin, ContentError> {
        let _guard = self.guard();
        // The use protects the tree if its last owner releases it meanwhile.
        self.index()?.touch(&id.into(), self.next_use(), Class::Unknown);
        let is_kept = self.index()?.unchecked_references(&id.into()).is_some();
        if !is_kept {
            self.complete_root(id)?;
        }

        Ok(self.pin_unchecked(id)?)
    }

    /// Pins a tree whose objects are verified or missing.
    pub(crate) fn pin_unchecked(&self, id: ContentId) -> io::Result<TreePin> {
        self.retain(&mut *self.index()?, &[id]);
        Ok(TreePin { store: self.clone(), id })
    }

    /// Protects `trees` from eviction on behalf of `owner`, and replaces the owner's previous list.
    ///
    /// On return, the trees and the list survive a power failure. Objects that already belong to a
    /// kept tree are not read or synced again.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a tree without an owner or a pin is incomplete, and I/O errors.
    /// The previous list then stays in effect.
    pub fn keep(&self, owner: &str, trees: &[ContentId]) -> Result<(), ContentError> {
        let _owner_lock = self.0.owner_change.lock();
        let _guard = self.guard();

        let owners = self.owners()?;
        if owners.get(owner).is_some_and(|kept_trees| kept_trees == trees) {
            return Ok(());
        }

        let kept_trees: BTreeSet<ContentId> = owners.into_values().flatten().collect();
        let mut new_trees = trees.to_vec();
        let index = self.index()?;
        new_trees.retain(|id| {
            !kept_trees.contains(id) && index.unchecked_references(&ObjectId::from(*id)).is_none()
        });
        drop(index);
        for id in &new_trees {
            self.complete_root(*id)?;
        }

        self.retain(&mut *self.index()?, trees);
        let result = self.make_durable(owner, trees, &new_trees);

        let mut index = self.index()?;
        // Releases the previous list after a success, and undoes the `retain` above after a
        // failure.
        let released_trees = match result {
            Ok(()) => index
                .owners
                .insert(owner.to_owned(), trees.to_vec())
                .unwrap_or_default(),
            Err(_) => trees.to_vec(),
        };
        index.release(&released_trees);

        result
    }

    /// Returns `true` if `owner` has no list, and the disk is mounted. Does not load the index.
    #[must_use]
    pub fn lacks_owner(&self, owner: &str) -> bool {
        matches!(self.owner_path(owner).try_exists(), Ok(false)) && self.check_disk().is_ok()
    }

    /// Returns the owners with a readable list of at least one tree. Does not load the index.
    #[must_use]
    pub fn owners_on_disk(&self) -> Vec<String> {
        let Ok(files) = fs::read_dir(self.folder().join(OWNERS_FOLDER)) else {
            return Vec::new();
        };

        let mut owners = Vec::new();
        for file in files.flatten() {
            // Only the temporary files of unfinished writes have an extension.
            let path = file.path();
            if path.extension().is_none()
                && let Ok(bytes) = fs::read(&path)
                && let Ok((owner, trees)) = wire::decode::<(String, Vec<ContentId>)>(&bytes)
                && !trees.is_empty()
            {
                owners.push(owner);
            }
        }

        owners
    }

    /// Deletes the list that `owner` has passed to [`keep`](Self::keep), so that it no longer
    /// protects its trees from eviction.
    ///
    /// # Errors
    ///
    /// I/O errors; the trees remain.
    pub fn release(&self, owner: &str) -> Result<(), ContentError> {
        let _owner_lock = self.0.owner_change.lock();
        if !self.index()?.owners.contains_key(owner) {
            return Ok(());
        }

        remove(&self.owner_path(owner))?;
        // Makes the removal durable. If a power failure brought the list back, it would name
        // deleted objects.
        disk::sync_paths(&self.folder().join(OWNERS_FOLDER), &[])?;

        let mut index = self.index()?;
        let released_trees = index.owners.remove(owner).unwrap_or_default();
        index.release(&released_trees);

        Ok(())
    }

    /// Returns the kept trees of each owner.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn owners(&self) -> Result<BTreeMap<String, Vec<ContentId>>, ContentError> {
        Ok(self.index()?.owners.clone())
    }

    /// Syncs the volume of the store. [`keep`](Self::keep) does not need this.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn sync(&self) -> Result<(), ContentError> {
        Ok(disk::sync_volume(&self.folder())?)
    }

    /// Reads the owners, and counts the references of their trees.
    pub(crate) fn load_owners(&self, index: &mut Index) -> io::Result<()> {
        let files = match fs::read_dir(self.folder().join(OWNERS_FOLDER)) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            files => files?,
        };

        for file in files {
            let path = file?.path();
            // Skips the temporary files of unfinished writes, which have an extension.
            if path.extension().is_some() {
                continue;
            }

            match wire::decode::<(String, Vec<ContentId>)>(&fs::read(&path)?) {
                Ok((owner, trees)) => {
                    // The objects were synced before the list was written, so no power failure can
                    // have damaged them.
                    self.retain(index, &trees);
                    let synced = index.unsynced(&trees);
                    index.mark_synced(&synced);
                    for id in &synced.objects {
                        index.mark_verified(id);
                    }
                    index.owners.insert(owner, trees);
                }
                Err(error) => {
                    let path = path.display();
                    tracing::warn!(%path, %error, "list of kept content is damaged, and ignored");
                }
            }
        }

        Ok(())
    }

    /// Reads the references of a page; `None` if it is unreadable.
    pub(crate) fn references(&self, id: &ObjectId) -> Option<Vec<Reference>> {
        let Ok(Some(bytes)) = self.read(id) else { return None };
        Some(Page::decode(&bytes).map(|page| page.references()).unwrap_or_default())
    }

    /// Counts a reference to each tree.
    fn retain(&self, index: &mut Index, trees: &[ContentId]) {
        for tree in trees {
            // The root page tells us the eviction policy (`Class`). If the tree is kept already,
            // its objects have their policy, so we skip that read; `Unknown` changes nothing.
            let root_id = ObjectId::from(*tree);
            let is_new = index.unchecked_references(&root_id).is_none();
            let class = if is_new && self.is_data_root(&root_id) {
                Class::Data
            } else {
                Class::Unknown
            };

            let root = vec![Reference::root(*tree)];
            index.retain(root, class, |id| self.references(id));
        }
    }

    /// Returns `true` if an object is readable, and is the root of an agent's data folder.
    fn is_data_root(&self, id: &ObjectId) -> bool {
        let Ok(Some(bytes)) = self.read(id) else { return false };
        Self::agent_of(&bytes).is_some()
    }

    /// Syncs the objects of `trees`, and only then writes the owner's list of them.
    fn make_durable(
        &self,
        owner: &str,
        trees: &[ContentId],
        new_trees: &[ContentId],
    ) -> Result<(), ContentError> {
        let unsynced = self.index()?.unsynced(trees);
        self.sync_objects(&unsynced.objects)?;
        self.index()?.mark_synced(&unsynced);

        // An object may have turned out to be damaged since the new trees were checked.
        let damaged = self.index()?.damaged(new_trees).pop();
        if let Some(id) = damaged {
            return Err(ContentError::Missing(id));
        }

        Ok(self.write_owner(owner, trees)?)
    }

    /// Makes objects durable. If that fails, they all count as missing.
    fn sync_objects(&self, objects: &BTreeSet<ObjectId>) -> Result<(), ContentError> {
        if objects.is_empty() {
            return Ok(());
        }

        self.write_buffered(objects)?;

        // The name of a file is durable only once its folder is synced too.
        let mut paths: Vec<PathBuf> = objects.iter().map(|id| self.path(id)).collect();
        let shards: BTreeSet<PathBuf> = paths
            .iter()
            .filter_map(|path| Some(path.parent()?.to_owned()))
            .collect();
        paths.extend(shards);

        // Many paths are normally synced with their whole volume. After a journal's commits, that
        // would also write all the objects that they have superseded.
        let has_much_garbage = self.index()?.garbage_count() > paths.len().max(SYNC_THREADS);
        let result = if has_much_garbage && paths.len() <= SYNC_THREADS * disk::MAX_SINGLE_SYNCS {
            self.sync_concurrently(&paths)
        } else {
            disk::sync_paths(&self.folder(), &paths)
        };

        // Retrying is not safe: the system reports a failed write only once, so a second sync would
        // succeed although the bytes never reached the disk.
        if result.is_err() {
            let mut index = self.index()?;
            for id in objects {
                index.remove(id);
            }
        }

        Ok(result?)
    }

    /// Syncs each of `paths`, of which there is at least one.
    fn sync_concurrently(&self, paths: &[PathBuf]) -> io::Result<()> {
        let folder = &self.folder();
        thread::scope(|scope| {
            let mut threads = Vec::new();
            for share in paths.chunks(paths.len().div_ceil(SYNC_THREADS)) {
                let sync = move || disk::sync_paths(folder, share);
                match thread::Builder::new().spawn_scoped(scope, sync) {
                    Ok(thread) => threads.push(thread),
                    Err(_) => sync()?,
                }
            }

            threads.into_iter().try_for_each(|thread| {
                thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
            })
        })
    }

    fn write_owner(&self, owner: &str, trees: &[ContentId]) -> io::Result<()> {
        let owners = self.folder().join(OWNERS_FOLDER);
        if !owners.is_dir() {
            folder::create_private(&owners)?;

            // This is the first owner, so the store's own folder may never have been synced.
            let own_folder = self.folder();
            let parent = own_folder.parent().filter(|parent| parent.is_dir());
            disk::sync_paths(&own_folder, parent.map(PathBuf::from).as_slice())?;
        }

        volume::replace(&self.owner_path(owner), &wire::encode(&(owner, trees)))
    }

    /// Returns the path of an owner's list. The file name is a hash, because the names of owners
    /// contain characters that file names do not allow.
    fn owner_path(&self, owner: &str) -> PathBuf {
        self.folder()
            .join(OWNERS_FOLDER)
            .join(hash(owner.as_bytes()).to_string())
    }
}
