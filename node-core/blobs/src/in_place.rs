//! Restores the places of a data folder, by writing only the differences between two trees.
//!
//! A *place* is a folder or file elsewhere on the computer that counts as part of an agent's data
//! folder, such as the source of a bind mount. Its `key` is its path in snapshots.
//!
//! A restore changes the files of a place directly. The caller first scans them into the *present*
//! tree, and we compare that with the *target* tree. Obsolete entries are deleted first, then new
//! and changed entries are written. A file that the scan did not save is never deleted or
//! overwritten, because nothing could bring it back (invariant O6 in the crate docs).

mod entries;
mod foreign;
#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io::{self, Write as _},
    sync::LazyLock,
};

use covey_os::volume;
use covey_types::{ContentId, content::ObjectId};

use crate::{
    ContentError, ContentStore, OutsideFiles, OutsidePlace, PathKind,
    file_proxy::outside::{EntryChange, PlaceOperation, SavedState},
    page::{Attributes, Entry, EntryKind, FileContent},
    path::TreePath,
    store::hash,
    tree::OnDamage,
    walk::Exclusions,
};

/// Usual size of a block of a file system, in bytes.
const BLOCK_SIZE: u64 = 4 << 10;
/// Id of a full-size chunk of zeros. Such a chunk is written as a hole, and takes no disk space.
static ZERO_CHUNK: LazyLock<ObjectId> =
    LazyLock::new(|| hash(&vec![0; ContentStore::MAX_OBJECT_LEN]));

/// Restore of the tree `target` into `places`. No program may use the places meanwhile. A place
/// that `target` does not contain is left alone.
#[derive(Clone, Copy, Debug)]
pub struct PlaceUpdate<'a> {
    pub store: &'a ContentStore,
    pub files: &'a OutsideFiles,
    pub places: &'a [OutsidePlace],
    /// Tree of the latest scan. A file is deleted or overwritten only if it is in this tree, and
    /// has not changed since.
    pub present: ContentId,
    /// Tree that the places should match afterwards.
    pub target: ContentId,
    /// Origin of `target`.
    pub origin: TreeOrigin,
    /// Glob patterns that were excluded from `target`. Matching files are not deleted, although
    /// `target` lacks them.
    pub exclude: &'a [String],
}

/// Source of a tree, which decides whether we trust it to create privileged programs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TreeOrigin {
    /// This node has read the tree from the same places.
    OwnScan,
    /// Another member may have made the tree, so it may not add a setuid or setgid bit to a file.
    Snapshot,
}

/// Update of one place.
struct PlaceWriter<'a> {
    update: &'a PlaceUpdate<'a>,
    place: &'a OutsidePlace,
    /// Called before each step; an error stops the update.
    proceed: &'a dyn Fn() -> io::Result<()>,
}

impl PlaceUpdate<'_> {
    /// Checks that the target is complete, suits the places, and fits on their disks.
    ///
    /// # Errors
    ///
    /// See [`ContentError`]. Nothing is written.
    pub fn check(&self) -> Result<(), ContentError> {
        let _guard = self.store.guard();
        self.store.complete_root(self.target)?;

        // Places on the same disk share its free space.
        let mut growth_by_device = BTreeMap::<_, u64>::new();
        for place in self.places_to_write()? {
            let device = place.probe.id.map(|id| id.device);
            let growth = growth_by_device.entry(device).or_default();
            *growth = growth.saturating_add(self.growth(place)?);

            let needed = growth.saturating_add(volume::MIN_FREE_BYTES);
            if *growth > 0 && needed > place.probe.free_bytes {
                return Err(refusal(format!(
                    "the disk of {} is too full: free {} MiB there",
                    place.path().display(),
                    (needed - place.probe.free_bytes).div_ceil(1 << 20)
                )));
            }
        }

        Ok(())
    }

    /// Syncs the places before the update, so that a power cut can only damage the files that the
    /// update itself writes.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn sync(&self) -> Result<(), ContentError> {
        for place in self.places_to_write()? {
            self.files.operate(place, PlaceOperation::Sync)?;
        }
        Ok(())
    }

    /// Writes the differences durably. Calls `proceed` before each step, and stops at its error.
    ///
    /// # Errors
    ///
    /// See [`ContentError`]. The places are then partly changed, and need a new scan.
    pub fn write(&self, proceed: &dyn Fn() -> io::Result<()>) -> Result<(), ContentError> {
        let _guard = self.store.guard();

        for place in self.places_to_write()? {
            let writer = PlaceWriter { update: self, place, proceed };
            writer
                .remove_obsolete()
                .and_then(|()| writer.write_changed())
                .map_err(|error| self.store.attribute_to_damage(self.target, error))?;

            proceed()?;
            self.files.operate(place, PlaceOperation::Sync)?;
        }

        Ok(())
    }

    /// Returns the places that are writable, and are contained in the target. Fails if the kinds do
    /// not match, for example if a place is a folder and the target has a file there.
    fn places_to_write(&self) -> Result<Vec<&OutsidePlace>, ContentError> {
        let mut places = Vec::new();
        for place in self.places {
            let parent_kind = self.kind_in_target(&place.key.parent())?;
            let own_kind = self.kind_in_target(&place.key)?;

            match (parent_kind, own_kind) {
                // A place that the target lacks stays as it is.
                (PathKind::Missing | PathKind::Folder, PathKind::Missing) => {}
                (PathKind::Folder, _) if !place.is_writable() => {}
                (PathKind::Folder, kind) if kind == place.probe.kind => places.push(place),
                _ => {
                    return Err(refusal(format!(
                        "the snapshot has a link or another kind of file in place of {}",
                        place.path().display()
                    )));
                }
            }
        }

        Ok(places)
    }

    /// Returns the kind of the target's entry at `path`.
    fn kind_in_target(&self, path: &TreePath) -> Result<PathKind, ContentError> {
        let Some(entry) = self.store.entry_at(self.target, path)? else {
            return Ok(PathKind::Missing);
        };

        Ok(match entry.kind {
            EntryKind::Folder => PathKind::Folder,
            EntryKind::File { .. } => PathKind::File,
            EntryKind::Link { .. } => PathKind::Special,
        })
    }

    /// Returns the peak of extra disk space, in bytes, that updating `place` needs.
    fn growth(&self, place: &OutsidePlace) -> Result<u64, ContentError> {
        let mut added = 0_u64;
        let mut freed = 0_u64;

        self.store.visit_differences(
            [self.present, self.target],
            &place.key,
            |path, old, new| {
                if let Some(point) = place.mount_at(path)
                    && new.is_some_and(|new| new.size() > 0)
                {
                    return Err(refusal(format!(
                        "the snapshot has files in {}, where another disk is mounted; unmount it \
                     first",
                        place.on_disk(point).display()
                    )));
                }

                if place.may_write(path) {
                    let old_size = self.size_on_disk(old)?;
                    let new_size = self.size_on_disk(new)?;
                    added = added.saturating_add(new_size.saturating_sub(old_size));

                    // Deletions happen before all writes, so we can count on their space. We cannot
                    // count on a shrinking file, which may be written after the growing ones.
                    if new.is_none() {
                        freed = freed.saturating_add(old_size);
                    }
                }
                Ok(())
            },
        )?;

        Ok(added.saturating_sub(freed))
    }

    /// Estimates the bytes that an entry takes on a disk.
    fn size_on_disk(&self, entry: Option<&Entry>) -> Result<u64, ContentError> {
        match entry.map(|entry| &entry.kind) {
            // A further hard link (`same_as`) shares the blocks of the first.
            None | Some(EntryKind::File { same_as: Some(_), .. }) => Ok(0),
            Some(EntryKind::File { content: FileContent::Parts(list), .. }) => {
                let mut size = BLOCK_SIZE;
                for chunk in self.store.chunks(list)? {
                    if chunk.id != *ZERO_CHUNK {
                        size = size.saturating_add(chunk.length);
                    }
                }
                Ok(size)
            }
            Some(_) => Ok(BLOCK_SIZE),
        }
    }
}

impl PlaceWriter<'_> {
    /// Deletes the entries that the target lacks or replaces. This comes first, to make room.
    fn remove_obsolete(&self) -> Result<(), ContentError> {
        let exclusions = Exclusions::parse(self.update.exclude)?;

        let mut obsolete = Vec::new();
        self.visit(|path, old, new| {
            let Some(old) = old else { return Ok(()) };

            let stays = match new {
                Some(new) => self.keeps_inode(old, new),
                None => is_left_out(path, &exclusions),
            };
            if !stays {
                obsolete.push((path.clone(), SavedState::of(old)));
            }
            Ok(())
        })?;

        // In reverse order, a folder is deleted after its files.
        for (path, saved) in obsolete.into_iter().rev() {
            self.change(&path, EntryChange::Remove(saved))?;
        }

        Ok(())
    }

    /// Creates or updates every entry in which the target differs.
    fn write_changed(&self) -> Result<(), ContentError> {
        let mut folders = Vec::new();
        self.visit(|path, old, new| {
            let Some(new) = new else { return Ok(()) };
            let kept = old.filter(|old| self.keeps_inode(old, new));

            match &new.kind {
                EntryKind::Folder => {
                    if kept.is_none() {
                        self.change(path, EntryChange::CreateFolder)?;
                    }
                    folders.push((path.clone(), new.attributes.clone()));
                    return Ok(());
                }
                EntryKind::Link { target } => {
                    self.change(path, EntryChange::CreateLink(target.clone()))?;
                }
                EntryKind::File { content, .. } => {
                    if let Some(source) = self.link_source(new) {
                        return self.write_hard_link(path, source);
                    }
                    self.write_file(path, kept, content)?;
                }
            }

            self.change(path, EntryChange::SetAttributes(self.permitted_attributes(old, new)))?;
            Ok(())
        })?;

        // Inner folders come first, because the final mode of a folder may forbid changes in it.
        for (path, attributes) in folders.into_iter().rev() {
            self.change(&path, EntryChange::SetFolderAttributes(attributes))?;
        }

        Ok(())
    }

    /// Creates a hard link to `source` at `path`.
    fn write_hard_link(&self, path: &TreePath, source: &TreePath) -> Result<(), ContentError> {
        // This visit only checks that the target contains `source`. Otherwise a crafted snapshot
        // could link to an excluded file, and so leak that file into the next snapshot.
        self.update
            .store
            .visit(self.update.target, source, OnDamage::Fail, |_| Ok(()))?;

        self.change(path, EntryChange::CreateHardLink(source.clone()))?;
        Ok(())
    }

    /// Patches the file `old`, or else creates one.
    fn write_file(
        &self,
        path: &TreePath,
        old: Option<&Entry>,
        content: &FileContent,
    ) -> Result<(), ContentError> {
        let with_path = |error: ContentError| error.at(&self.place.on_disk(path));

        if let Some(old) = old {
            if let Some(file) = self.change(path, EntryChange::Patch(SavedState::of(old)))? {
                return self.write_content(&file, old.content(), content).map_err(with_path);
            }

            // The file is write-protected, running, or has other hard links, so it is replaced.
            self.change(path, EntryChange::Remove(SavedState::of(old)))?;
        }

        let file = self
            .change(path, EntryChange::CreateFile)?
            .ok_or_else(|| path.to_error())?;
        self.write_content(&file, None, content).map_err(with_path)
    }

    /// Changes the bytes of `file` from `old` to `content`, and skips the chunks that are the same.
    fn write_content(
        &self,
        mut file: &File,
        old: Option<&FileContent>,
        content: &FileContent,
    ) -> Result<(), ContentError> {
        if old == Some(content) {
            return Ok(());
        }

        let store = self.update.store;
        match content {
            FileContent::Inline(bytes) => file.write_all(&bytes.0)?,
            FileContent::Parts(list) => {
                let mut chunks = store.chunks(list)?;
                if let Some(FileContent::Parts(old)) = old {
                    let on_disk: BTreeSet<_> = store.chunks(old)?.into_iter().collect();
                    chunks.retain(|chunk| !on_disk.contains(chunk));
                }

                // Checking the free space is the job of `PlaceUpdate::check`.
                let check_space_at = None;
                store.write_chunks(&chunks, file, check_space_at)?;
            }
        }

        (self.proceed)()?;
        Ok(file.set_len(content.size())?)
    }

    /// Returns the attributes of `new`, without any privileges that a snapshot may not grant.
    ///
    /// Another member could otherwise plant a setuid program on this computer. So a file keeps its
    /// setuid and setgid bits and its capabilities only if the same program is already on the disk.
    fn permitted_attributes(&self, old: Option<&Entry>, new: &Entry) -> Attributes {
        let mut attributes = new.attributes.clone();
        if self.update.origin == TreeOrigin::OwnScan {
            return attributes;
        }

        // A wider mode or ACL would let other users run or change the program.
        let is_same_program = old.is_some_and(|old| {
            old.content() == new.content()
                && old.attributes.owner == attributes.owner
                && old.attributes.mode == attributes.mode
                && old.attributes.extended == attributes.extended
        });
        if !is_same_program {
            attributes.mode &= !Attributes::SET_ID_BITS;
            attributes
                .extended
                .retain(|(name, _)| name.0 != Attributes::CAPABILITY);
        }

        attributes
    }

    /// Returns `true` if `old` can be turned into `new` without deleting it.
    fn keeps_inode(&self, old: &Entry, new: &Entry) -> bool {
        match (&old.kind, &new.kind) {
            (EntryKind::Folder, EntryKind::Folder) => true,
            (EntryKind::File { .. }, EntryKind::File { .. }) => self.link_source(new).is_none(),
            _ => false,
        }
    }

    /// Returns the path to which `entry` should be hard-linked; `None` if it becomes a file of its
    /// own. The source must be a writable path of this place, and sort first so that it exists.
    fn link_source<'e>(&self, entry: &'e Entry) -> Option<&'e TreePath> {
        let EntryKind::File { same_as: Some(source), .. } = &entry.kind else {
            return None;
        };
        if *source < entry.path && self.place.may_write(source) {
            Some(source)
        } else {
            None
        }
    }

    /// Calls `visitor` with the old and the new entry at each writable path where the trees differ.
    fn visit(
        &self,
        mut visitor: impl FnMut(&TreePath, Option<&Entry>, Option<&Entry>) -> Result<(), ContentError>,
    ) -> Result<(), ContentError> {
        let PlaceUpdate { store, present, target, .. } = *self.update;
        store.visit_differences([present, target], &self.place.key, |path, old, new| {
            if self.place.may_write(path) {
                visitor(path, old, new)
            } else {
                Ok(())
            }
        })
    }

    /// Performs one step on the disk, and returns the file that it opened, if any.
    fn change(&self, path: &TreePath, change: EntryChange) -> Result<Option<File>, ContentError> {
        (self.proceed)()?;

        let operation = PlaceOperation::Change(path.clone(), change);
        match self.update.files.operate(self.place, operation) {
            Ok((_, file)) => Ok(file),
            Err(error) => Err(ContentError::from(error).at(&self.place.on_disk(path))),
        }
    }
}

/// Returns `true` if the target lacks `path` only because it is excluded, so that the file stays.
///
/// The exception is an excluded journal, such as `app.db-wal`, whose database is restored. The old
/// journal would corrupt that database, so it has to be deleted.
fn is_left_out(path: &TreePath, exclusions: &Exclusions) -> bool {
    exclusions.covers(path) && path.database().is_none_or(|database| exclusions.covers(&database))
}

fn refusal(text: String) -> ContentError {
    io::Error::other(text).into()
}
