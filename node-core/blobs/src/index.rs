//! In-memory index of the stored objects, with their sizes, last uses and reference counts.
//!
//! An object is either a chunk of a file, or a *page*: a node of the Merkle tree that describes a
//! folder. An *inner* page refers to further objects. A tree is *kept* (protected from eviction)
//! while an owner lists it, and so is every object that it refers to. The store asks the index
//! which objects it may evict, and which objects kept trees lack. The index is rebuilt from the
//! disk after a start.
//!
//! `last_use` and `before` are not times, but values of a counter that the store increments
//! whenever it uses an object.
//!
//! The references of a page are counted once, however many kept trees share the page. The cost of
//! keeping or releasing a tree is thus proportional to its difference from the other kept trees.

mod changes;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::Path,
    time::SystemTime,
};

use covey_types::{ContentId, content::ObjectId};

use crate::page::{Reference, ReferenceKind};

/// Length of a shard's name. Objects are spread over subfolders (*shards*), which are named after
/// the first two hex digits of the hash.
pub(crate) const SHARD_LEN: usize = 2;

/// In-memory index of the objects on the disk.
#[derive(Debug, Default)]
pub(crate) struct Index {
    /// `false` until the disk was read.
    pub(crate) is_loaded: bool,
    objects: BTreeMap<ObjectId, StoredObject>,
    /// Objects that kept trees refer to but that are missing here, with their reference counts.
    absent: BTreeMap<ObjectId, u32>,
    /// Inner pages of kept trees.
    pages: BTreeMap<ObjectId, KeptPage>,
    /// Objects of the class [`Class::Data`] without a reference.
    garbage: BTreeSet<ObjectId>,
    /// Size of all objects, in bytes.
    size: u64,
    /// Size of the objects without a reference, in bytes.
    unkept_size: u64,
    /// Kept trees by owner.
    pub(crate) owners: BTreeMap<String, Vec<ContentId>>,
    /// Further trees of an owner, which its journal has pinned since the last checkpoint.
    pub(crate) journaled: BTreeMap<String, Vec<ContentId>>,
}

/// Eviction policy for an object that is not kept. If an object is used with several classes, the
/// one that is declared last wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Class {
    /// Downloaded, or found on the disk at startup. Treated like `Cached`, because an interrupted
    /// transfer may still need the object.
    Unknown,
    /// Part of a data folder. Deleted as soon as it is unreferenced, because data rarely returns to
    /// an earlier state.
    Data,
    /// Part of other files, such as those of jobs. Stays until its space is needed.
    Cached,
}

#[derive(Clone, Copy, Debug)]
struct StoredObject {
    size: u64,
    /// Value of the store's use counter at the last use of the object; orders objects for eviction.
    last_use: u64,
    /// Number of references from owners and from pages of kept trees.
    references: u32,
    class: Class,
    /// `true` if the bytes are known to match the hash.
    is_verified: bool,
    /// `true` if the object is known to survive a power failure.
    is_synced: bool,
}

/// Inner page that belongs to a kept tree.
#[derive(Debug, Default)]
struct KeptPage {
    /// Number of references that use the object as a page. This can be less than the object's own
    /// count, because a file's chunk may happen to have the same bytes, and so the same id.
    references: u32,
    /// Objects that the page refers to; `None` until the page could be read.
    children: Option<Box<[Reference]>>,
    /// `true` if all objects below the page are synced, which a pin alone does not ensure.
    is_durable: bool,
}

/// File of an object that was found at startup. Files sort by their time first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ObjectFile {
    modified: SystemTime,
    id: ObjectId,
    size: u64,
}

/// Number of references to one object that `freed_by` has pretended to release so far.
#[derive(Default)]
struct ReleasedReferences {
    as_object: u32,
    as_page: u32,
}

impl Index {
    /// Initial value of the use counter. The objects found at startup are numbered from 0, oldest
    /// file first, so that they all count as older than any use in this run.
    pub(crate) const FIRST_USE: u64 = 1 << 32;

    /// Reads the names and sizes of all objects.
    pub(crate) fn load(folder: &Path) -> io::Result<Self> {
        let mut files = Vec::new();
        for shard in fs::read_dir(folder)? {
            let shard = shard?;
            if shard.file_name().len() != SHARD_LEN || !shard.file_type()?.is_dir() {
                continue;
            }

            for file in fs::read_dir(shard.path())? {
                let file = file?;
                let name = file.file_name();
                if let Some(id) = name.to_str().and_then(|name| name.parse::<ObjectId>().ok()) {
                    let metadata = file.metadata()?;
                    files.push(ObjectFile {
                        modified: metadata.modified()?,
                        id,
                        size: metadata.len(),
                    });
                }
            }
        }

        files.sort_unstable();
        let mut index = Self { is_loaded: true, ..Self::default() };
        for (last_use, file) in (0..).zip(files) {
            index.add(file.id, file.size, last_use, Class::Unknown);
        }

        // A power failure may have damaged objects that were not synced.
        index.mark_all_unverified();

        Ok(index)
    }

    /// Returns the size of all objects, in bytes.
    pub(crate) fn size(&self) -> u64 {
        self.size
    }

    /// Returns the size of the objects that no owner keeps, in bytes.
    pub(crate) fn unkept_size(&self) -> u64 {
        self.unkept_size
    }

    /// Returns `true` if an object is here.
    pub(crate) fn has(&self, id: &ObjectId) -> bool {
        self.objects.contains_key(id)
    }

    /// Returns `true` if a kept tree lacks this object.
    pub(crate) fn is_needed_but_missing(&self, id: &ObjectId) -> bool {
        self.absent.contains_key(id)
    }

    /// Iterates over the objects that are here.
    pub(crate) fn ids(&self) -> impl Iterator<Item = ObjectId> {
        self.objects.keys().copied()
    }

    /// Returns the objects that kept trees lack.
    pub(crate) fn absent(&self) -> Vec<ObjectId> {
        self.absent.keys().copied().collect()
    }

    /// Returns the objects of kept trees that are here.
    pub(crate) fn kept(&self) -> Vec<ObjectId> {
        self.objects
            .iter()
            .filter(|(_, object)| object.references > 0)
            .map(|(id, _)| *id)
            .collect()
    }

    /// Adds an object that was written.
    pub(crate) fn add(&mut self, id: ObjectId, size: u64, last_use: u64, class: Class) {
        // Removing an earlier copy moves its references to `absent`. The new copy takes them over
        // from there, just as if the object had been missing.
        self.remove(&id);
        let references = self.absent.remove(&id).unwrap_or(0);

        let object =
            StoredObject { size, last_use, references, class, is_verified: true, is_synced: false };
        self.insert(id, object);
    }

    /// Removes an object that was deleted, or cannot be read.
    pub(crate) fn remove(&mut self, id: &ObjectId) {
        let Some(object) = self.objects.remove(id) else { return };

        self.size -= object.size;
        if object.references > 0 {
            self.absent.insert(*id, object.references);
        } else {
            self.unkept_size -= object.size;
            self.garbage.remove(id);
        }
    }

    fn insert(&mut self, id: ObjectId, object: StoredObject) {
        self.size += object.size;
        self.unkept_size += object.unkept_size();
        if object.is_garbage() {
            self.garbage.insert(id);
        }

        self.objects.insert(id, object);
    }

    /// Applies `change` to an object, and updates the totals. Returns the changed object; `None` if
    /// it is not here.
    fn change(
        &mut self,
        id: &ObjectId,
        change: impl FnOnce(&mut StoredObject),
    ) -> Option<StoredObject> {
        let object = self.objects.get_mut(id)?;
        let before = *object;
        change(object);

        self.unkept_size = self.unkept_size + object.unkept_size() - before.unkept_size();
        if object.is_garbage() && !before.is_garbage() {
            self.garbage.insert(*id);
        } else if before.is_garbage() && !object.is_garbage() {
            self.garbage.remove(id);
        }

        Some(*object)
    }

    /// Records the use of an object, and returns whether it is verified; `None` if it is not here.
    pub(crate) fn touch(&mut self, id: &ObjectId, last_use: u64, class: Class) -> Option<bool> {
        let touched = self.change(id, |object| {
            object.last_use = object.last_use.max(last_use);
            object.class = object.class.max(class);
        })?;

        Some(touched.is_verified)
    }

    /// Records that the bytes of an object match its hash.
    pub(crate) fn mark_verified(&mut self, id: &ObjectId) {
        self.change(id, |object| object.is_verified = true);
    }

    /// Marks all objects as unverified, so that each is compared with its hash at its next use.
    pub(crate) fn mark_all_unverified(&mut self) {
        for object in self.objects.values_mut() {
            object.is_verified = false;
        }
    }

    /// Adds one reference to each object in `pending`, and recursively to the children of pages
    /// that become kept.
    ///
    /// `read` returns the references of a page, or `None` if the page is unreadable.
    pub(crate) fn retain(
        &mut self,
        mut pending: Vec<Reference>,
        class: Class,
        read: impl Fn(&ObjectId) -> Option<Vec<Reference>>,
    ) {
        while let Some(Reference { id, kind }) = pending.pop() {
            let retained = self.change(&id, |object| {
                object.references += 1;
                object.class = object.class.max(class);
            });
            if retained.is_none() {
                *self.absent.entry(id).or_default() += 1;
            }

            if kind == ReferenceKind::Inner {
                self.pages.entry(id).or_default().references += 1;
                pending.extend(self.expand(&id, &read));
            }
        }
    }

    /// Reads the children of a kept page, and returns them for the caller to count. Returns nothing
    /// if they are counted already, or if the page is not kept or not readable.
    pub(crate) fn expand(
        &mut self,
        id: &ObjectId,
        read: impl Fn(&ObjectId) -> Option<Vec<Reference>>,
    ) -> Vec<Reference> {
        if !self.has(id) {
            return Vec::new();
        }
        let Some(page) = self.pages.get_mut(id) else {
            return Vec::new();
        };
        if page.children.is_some() {
            return Vec::new();
        }

        let Some(children) = read(id) else {
            // An unreadable page counts as missing from now on.
            self.remove(id);
            return Vec::new();
        };

        page.children = Some(children.as_slice().into());
        children
    }

    /// Removes one reference from each of `trees`, and recursively from the children of pages that
    /// are no longer kept.
    ///
    /// An operation marks a kept page as used without visiting its children. So we pass the page's
    /// last use down here; otherwise the children could be evicted while the operation needs them.
    pub(crate) fn release(&mut self, trees: &[ContentId]) {
        // Each reference is paired with its parent's last use. A root has no parent, and gets 0.
        let mut pending: Vec<_> = trees.iter().map(|id| (Reference::root(*id), 0)).collect();

        while let Some((Reference { id, kind }, parent_use)) = pending.pop() {
            let released = self.change(&id, |object| {
                object.references -= 1;
                object.last_use = object.last_use.max(parent_use);
            });
            let last_use = released.map_or(parent_use, |object| object.last_use);

            if let Some(references) = self.absent.get_mut(&id) {
                *references -= 1;
                if *references == 0 {
                    self.absent.remove(&id);
                }
            }

            if kind != ReferenceKind::Inner {
                continue;
            }
            let Some(page) = self.pages.get_mut(&id) else { continue };
            page.references -= 1;

            // The children of a page were counted once, so they go with its last reference.
            if page.references == 0
                && let Some(unkept) = self.pages.remove(&id)
                && let Some(children) = unkept.children
            {
                pending.extend(children.iter().map(|child| (*child, last_use)));
            }
        }
    }

    /// Simulates calling [`release`](Self::release) with each of `steps` in turn, and returns how
    /// many bytes each step would make evictable. Objects used since `before` do not count.
    pub(crate) fn freed_by(&self, steps: &[Vec<ContentId>], before: u64) -> Vec<u64> {
        // The counts carry over between steps, because an object that several steps share is freed
        // only by the last of them.
        let mut released = BTreeMap::<ObjectId, ReleasedReferences>::new();
        let mut sizes = Vec::new();

        for trees in steps {
            let mut size = 0;
            let mut pending: Vec<_> = trees.iter().copied().map(Reference::root).collect();

            while let Some(Reference { id, kind }) = pending.pop() {
                let Some(object) = self.objects.get(&id) else { continue };
                if object.last_use >= before {
                    continue;
                }

                let counts = released.entry(id).or_default();
                counts.as_object += 1;
                if counts.as_object == object.references {
                    size += object.size;
                }

                if kind == ReferenceKind::Inner
                    && let Some(page) = self.pages.get(&id)
                {
                    counts.as_page += 1;
                    if counts.as_page == page.references
                        && let Some(children) = &page.children
                    {
                        pending.extend_from_slice(children);
                    }
                }
            }

            sizes.push(size);
        }

        sizes
    }

    /// Returns the children of a kept page that a search for missing objects still has to check.
    /// If no kept tree lacks anything, the list is empty, so the search skips the whole subtree.
    ///
    /// Returns `None` if the page is not kept, or could not be read yet.
    pub(crate) fn unchecked_references(&self, id: &ObjectId) -> Option<Vec<Reference>> {
        let children = self.pages.get(id)?.children.as_ref()?;
        Some(if self.absent.is_empty() {
            Vec::new()
        } else {
            children.to_vec()
        })
    }

    /// Returns the kept `trees` that lack an object.
    pub(crate) fn damaged(&self, trees: &[ContentId]) -> Vec<ContentId> {
        if self.absent.is_empty() {
            return Vec::new();
        }

        // Maps children to their parents. The walk below visits only missing objects and inner
        // pages, so all other children are left out.
        let mut parents = BTreeMap::<ObjectId, Vec<ObjectId>>::new();
        for (id, page) in &self.pages {
            let Some(children) = &page.children else { continue };
            for child in children {
                if child.kind == ReferenceKind::Inner || self.is_needed_but_missing(&child.id) {
                    parents.entry(child.id).or_default().push(*id);
                }
            }
        }

        // Walks from the missing objects up to the roots.
        let mut pending = self.absent();
        let mut damaged = BTreeSet::new();
        while let Some(id) = pending.pop() {
            damaged.insert(id);
            pending.extend(parents.remove(&id).unwrap_or_default());
        }

        trees
            .iter()
            .copied()
            .filter(|id| damaged.contains(&ObjectId::from(*id)))
            .collect()
    }

    /// Returns the objects of data folders that are not kept.
    pub(crate) fn garbage(&self) -> Vec<ObjectId> {
        self.garbage.iter().copied().collect()
    }

    /// Returns the size of an object that is not kept, and has had no use since `before`.
    pub(crate) fn unused_size(&self, id: &ObjectId, before: u64) -> Option<u64> {
        self.objects
            .get(id)
            .filter(|object| object.is_unused(before))
            .map(|object| object.size)
    }

    /// Returns the objects that are not kept, and have had no use since `before`: garbage first,
    /// then the least recently used.
    pub(crate) fn evictable(&self, before: u64) -> Vec<ObjectId> {
        if self.unkept_size == 0 {
            return Vec::new();
        }

        let mut candidates: Vec<_> = self
            .objects
            .iter()
            .filter(|(_, object)| object.is_unused(before))
            .collect();
        candidates
            .sort_unstable_by_key(|&(id, object)| (!object.is_garbage(), object.last_use, id));

        candidates.into_iter().map(|(id, _)| *id).collect()
    }
}

impl StoredObject {
    /// Returns the size of the object unless it is kept, in which case it returns 0.
    fn unkept_size(&self) -> u64 {
        if self.references == 0 { self.size } else { 0 }
    }

    fn is_garbage(&self) -> bool {
        self.references == 0 && self.class == Class::Data
    }

    fn is_unused(&self, before: u64) -> bool {
        self.references == 0 && self.last_use < before
    }
}
