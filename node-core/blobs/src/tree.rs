//! Reads trees: their summaries, their missing objects, and their entries in order.
//!
//! A tree is the stored form of a folder. It consists of pages: a root, levels of branches, and
//! leaves that list the files in the order of their paths. Any page or chunk may be missing here,
//! because it is not downloaded yet or because the disk has damaged it. A tree is *kept* while it
//! has an owner, which protects its objects from eviction.

use std::{collections::BTreeSet, fmt, path::PathBuf};

use covey_types::{ContentId, Name, content::ObjectId};

use crate::{
    ContentError, ContentStore,
    index::Class,
    page::{Child, Entry, EntryKind, Page, Reference, ReferenceKind, Root},
    path::{PathCheck, TreePath},
};

/// Summary of a stored folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoredFolder {
    pub content: ContentId,
    /// Hash of the names, kinds, bytes and link targets. Times, owners and other attributes do not
    /// count.
    pub digest: ContentId,
    /// Size of all files, in bytes.
    pub size: u64,
    /// Number of files and links.
    pub files: u64,
}

/// Files that a damaged tree no longer has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeftOut {
    /// File with a damaged part.
    File(PathBuf),
    /// Files of a lost page, whose names are unknown. They lie between `first`, inclusive, and
    /// `next`, exclusive, in the order of paths. `next` is `None` at the end of the tree.
    Range { first: PathBuf, next: Option<PathBuf> },
}

impl fmt::Display for LeftOut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => write!(f, "{}", path.display()),
            Self::Range { first, next: None } => {
                write!(f, "{} and all files after it", first.display())
            }
            Self::Range { first, next: Some(next) } => {
                write!(f, "{} and all files between it and {}", first.display(), next.display())
            }
        }
    }
}

/// Treatment of the damaged parts of a tree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OnDamage {
    Fail,
    LeaveOut,
}

impl ContentStore {
    /// Returns the summary of a tree, which its root contains.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if the root is not here, [`ContentError::Corrupt`] if the object
    /// is not a root, and I/O errors.
    pub fn summary(&self, content: ContentId) -> Result<StoredFolder, ContentError> {
        let Root { digest, size, files, .. } = self.root(content)?;
        Ok(StoredFolder { content, digest, size, files })
    }

    /// Returns the agent's name if `object` is the root page of an agent's data folder.
    #[must_use]
    pub fn agent_of(object: &[u8]) -> Option<Name> {
        let Page::Root(root) = Page::decode(object)? else {
            return None;
        };
        root.agent
    }

    /// Returns a tree with the files of `id`, marked as the data folder of `agent`.
    ///
    /// Only members with access to the agent's data get such a tree, and its chunks are freed when
    /// its last owner releases it.
    ///
    /// # Errors
    ///
    /// See [`summary`](Self::summary), and [`ContentError::is_full`].
    pub fn put_as_data(&self, agent: &Name, id: ContentId) -> Result<StoredFolder, ContentError> {
        self.put_root(Root { agent: Some(agent.clone()), ..self.root(id)? }, Class::Data)
    }

    /// Returns the objects of a tree that are missing here. Objects below a missing page are not
    /// known yet, and are not listed. Parts that the tree shares with kept trees are not read.
    ///
    /// # Errors
    ///
    /// [`ContentError::Corrupt`] if an object that should be a page is not one, and I/O errors.
    pub fn missing(&self, id: ContentId) -> Result<Vec<ObjectId>, ContentError> {
        self.missing_in(id, |_| true)
    }

    /// Returns the missing pages of a tree, like [`missing`](Self::missing) without the chunks. The
    /// pages suffice to list and to compare trees.
    ///
    /// # Errors
    ///
    /// See [`missing`](Self::missing).
    pub fn missing_pages(&self, id: ContentId) -> Result<Vec<ObjectId>, ContentError> {
        self.missing_in(id, |reference| reference.kind != ReferenceKind::Chunk)
    }

    /// Returns the missing objects of the tree `id` that `is_wanted` selects.
    fn missing_in(
        &self,
        id: ContentId,
        is_wanted: fn(&Reference) -> bool,
    ) -> Result<Vec<ObjectId>, ContentError> {
        // The search marks the objects that it finds with an eviction policy. Ordinary files stay
        // cached. For a data folder, `Unknown` leaves each object's policy as it is.
        let class = match self.root(id) {
            Ok(root) if root.agent.is_some() => Class::Unknown,
            Ok(_) => Class::Cached,
            Err(ContentError::Missing(_)) => return Ok(vec![id.into()]),
            Err(error) => return Err(error),
        };

        self.missing_below(vec![Reference::root(id)], class, is_wanted)
    }

    /// Returns `true` if `objects` and everything below them are here, and marks them as used.
    pub(crate) fn has_all(
        &self,
        objects: Vec<Reference>,
        class: Class,
    ) -> Result<bool, ContentError> {
        Ok(self.missing_below(objects, class, |_| true)?.is_empty())
    }

    /// Searches `pending` and everything below it for missing objects. Objects that are found are
    /// marked as used with `class`.
    fn missing_below(
        &self,
        mut pending: Vec<Reference>,
        class: Class,
        is_wanted: fn(&Reference) -> bool,
    ) -> Result<Vec<ObjectId>, ContentError> {
        let mut visited = BTreeSet::new();
        let mut missing = BTreeSet::new();

        while let Some(reference) = pending.pop() {
            if !is_wanted(&reference) {
                continue;
            }

            // Only inner pages refer to further objects. Each of them is searched once.
            let Reference { id, kind } = reference;
            let is_inner = kind == ReferenceKind::Inner;
            if is_inner && !visited.insert(id) {
                continue;
            }
            if !self.contains(&id, class)? {
                missing.insert(id);
                continue;
            }
            if !is_inner {
                continue;
            }

            // The index knows the children of a kept page, which saves reading it from the disk.
            let kept_children = self.index()?.unchecked_references(&id);
            if let Some(references) = kept_children {
                pending.extend(references);
            } else if let Some(page) = self.page(&id)? {
                pending.extend(page.references());
            } else {
                missing.insert(id);
            }
        }

        Ok(missing.into_iter().collect())
    }

    /// Returns the root of a tree; fails if any object of the tree is missing here.
    pub(crate) fn complete_root(&self, id: ContentId) -> Result<Root, ContentError> {
        if self.missing(id)?.is_empty() {
            self.root(id)
        } else {
            Err(ContentError::Missing(id))
        }
    }

    /// Returns [`ContentError::Missing`] if the tree now lacks an object, which is then the likely
    /// cause of `error`. Otherwise returns `error`.
    pub(crate) fn attribute_to_damage(&self, id: ContentId, error: ContentError) -> ContentError {
        let is_damaged = self.missing(id).is_ok_and(|missing| !missing.is_empty());
        if is_damaged { ContentError::Missing(id) } else { error }
    }

    /// Returns the root of a tree.
    pub(crate) fn root(&self, id: ContentId) -> Result<Root, ContentError> {
        let page = self.page(&id.into())?.ok_or(ContentError::Missing(id))?;
        let Page::Root(root) = page else {
            return Err(ContentError::Corrupt(id.into()));
        };
        Ok(root)
    }

    /// Returns a page; `None` if it is missing here.
    pub(crate) fn page(&self, id: &ObjectId) -> Result<Option<Page>, ContentError> {
        let Some(bytes) = self.object(id)? else { return Ok(None) };
        let page = Page::decode(&bytes).ok_or(ContentError::Corrupt(*id))?;
        Ok(Some(page))
    }

    /// Returns the leaves of a tree in order. A missing branch is returned instead of its leaves,
    /// so that callers treat it like one missing leaf.
    pub(crate) fn leaves(&self, root: &Root) -> Result<Vec<Child>, ContentError> {
        self.leaves_at(root, &TreePath::default())
    }

    /// Like [`leaves`](Self::leaves), but also leaves the branches outside `scope` unread.
    fn leaves_at(&self, root: &Root, scope: &TreePath) -> Result<Vec<Child>, ContentError> {
        let mut level = root.children.clone();
        let mut branches = BTreeSet::new();

        for _ in 0..root.depth {
            level = self.next_level(level, scope, &mut branches)?;
        }

        Ok(level)
    }

    /// Returns the [`leaves`](Self::leaves) that only `old` has, and those that only `new` has.
    ///
    /// A branch that both trees have is not read, so the cost follows the size of the change
    /// rather than that of the trees. Each commit of synchronous replication pays it.
    pub(crate) fn unshared_leaves(
        &self,
        old: &Root,
        new: &Root,
    ) -> Result<(Vec<Child>, Vec<Child>), ContentError> {
        let (mut old_level, mut new_level) = (old.children.clone(), new.children.clone());
        let (mut old_branches, mut new_branches) = (BTreeSet::new(), BTreeSet::new());
        let everything = TreePath::default();
        remove_shared(&mut old_level, &mut new_level);

        // Only pages of the same height can be equal, so the deeper tree descends alone at first.
        for height in (1..=old.depth.max(new.depth)).rev() {
            if height <= old.depth {
                old_level = self.next_level(old_level, &everything, &mut old_branches)?;
            }
            if height <= new.depth {
                new_level = self.next_level(new_level, &everything, &mut new_branches)?;
            }
            remove_shared(&mut old_level, &mut new_level);
        }

        Ok((old_level, new_level))
    }

    /// Replaces each branch of `level` with its children, unless it is missing or outside `scope`.
    /// Adds the replaced ones to `branches`.
    fn next_level(
        &self,
        level: Vec<Child>,
        scope: &TreePath,
        branches: &mut BTreeSet<ObjectId>,
    ) -> Result<Vec<Child>, ContentError> {
        let mut next_level = Vec::new();
        let mut level = level.into_iter().peekable();
        while let Some(child) = level.next() {
            if is_outside(&child, level.peek(), scope) {
                next_level.push(child);
                continue;
            }

            let Some(Page::Branch(children)) = self.page(&child.id)? else {
                next_level.push(child);
                continue;
            };

            // A valid tree never has the same branch twice, because paths are unique. A crafted
            // one could repeat branches on every level, like a zip bomb, and fill the memory.
            if !branches.insert(child.id) {
                return Err(ContentError::Corrupt(child.id));
            }
            next_level.extend(children);
        }

        Ok(next_level)
    }

    /// Returns the entries of a leaf; `None` if it is missing here.
    pub(crate) fn entries(&self, leaf: &Child) -> Result<Option<Vec<Entry>>, ContentError> {
        let Some(Page::Leaf(entries)) = self.page(&leaf.id)? else {
            return Ok(None);
        };
        Ok(Some(entries))
    }

    /// Passes the entries at and below the path `scope` to `visitor`, in order. Returns the files
    /// that were left out as damaged.
    ///
    /// Fails on a path that could lead out of the folder, so that `visitor` can safely write the
    /// entries to the disk (invariant O4 in the crate docs).
    pub(crate) fn visit(
        &self,
        id: ContentId,
        scope: &TreePath,
        on_damage: OnDamage,
        mut visitor: impl FnMut(Entry) -> Result<(), ContentError>,
    ) -> Result<Vec<LeftOut>, ContentError> {
        let leaves = self.leaves_at(&self.root(id)?, scope)?;
        let mut check = PathCheck::default();
        let mut left_out = Vec::new();
        // Whether entries were skipped, because they are outside the scope or in a lost leaf.
        let mut has_gaps = !scope.is_root();
        let mut is_found = scope.is_root();

        for (index, leaf) in leaves.iter().enumerate() {
            let next = leaves.get(index + 1);
            if is_outside(leaf, next, scope) {
                continue;
            }

            let Some(entries) = self.entries(leaf)? else {
                if on_damage == OnDamage::Fail {
                    return Err(ContentError::Missing(id));
                }

                left_out.push(LeftOut::Range {
                    first: leaf.first.to_path(),
                    next: next.map(|next| next.first.to_path()),
                });
                has_gaps = true;
                // The lost leaf may have contained `scope`.
                is_found = true;
                continue;
            };

            for stored_entry in entries {
                if !scope.contains(&stored_entry.path) {
                    continue;
                }
                is_found = true;

                // `check` rejects an entry unless it has seen the parent folder. If we have skipped
                // that folder's entry, we make up a placeholder for it.
                let parents = if has_gaps {
                    check.missing_folders(&stored_entry.path)
                } else {
                    vec![]
                };

                for entry in parents.into_iter().map(Entry::folder).chain([stored_entry]) {
                    check.admit(&entry.path, entry.kind == EntryKind::Folder)?;

                    let is_left_out = on_damage == OnDamage::LeaveOut
                        && !self.damaged_below(entry.references())?.is_empty();
                    if is_left_out {
                        left_out.push(LeftOut::File(entry.path.to_path()));
                    } else if scope.contains(&entry.path) {
                        visitor(entry)?;
                    }
                }
            }
        }

        if !is_found {
            return Err(ContentError::NoFile { path: scope.to_path().display().to_string() });
        }
        Ok(left_out)
    }
}

/// Returns `true` if a page has no entry at or below `scope`. A page covers the paths from its own
/// first path up to that of the `next` page.
fn is_outside(page: &Child, next: Option<&Child>, scope: &TreePath) -> bool {
    let is_before = next.is_some_and(|next| next.first <= *scope);
    let is_after = page.first > *scope && !scope.contains(&page.first);
    !scope.is_root() && (is_before || is_after)
}

/// Removes the pages that are in both lists.
fn remove_shared(old: &mut Vec<Child>, new: &mut Vec<Child>) {
    let old_ids: BTreeSet<ObjectId> = old.iter().map(|page| page.id).collect();
    let new_ids: BTreeSet<ObjectId> = new.iter().map(|page| page.id).collect();

    old.retain(|page| !new_ids.contains(&page.id));
    new.retain(|page| !old_ids.contains(&page.id));
}
