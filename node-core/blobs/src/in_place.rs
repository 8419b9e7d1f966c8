//! Changes the places of a data folder from one tree to another, by writing only their differences.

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
/// Chunk of which long ranges of zeros consist. It becomes a hole.
static ZERO_CHUNK: LazyLock<ObjectId> =
    LazyLock::new(|| hash(&vec![0; ContentStore::MAX_OBJECT_LEN]));

/// Change of places that no program uses. Places that `target` lacks stay as they are.
#[derive(Clone, Copy, Debug)]
pub struct PlaceUpdate<'a> {
    pub store: &'a ContentStore,
    pub files: &'a OutsideFiles,
    pub places: &'a [OutsidePlace],
    /// Tree of the latest scan. Only files that it has, and that are unchanged since, are deleted or
    /// overwritten.
    pub present: ContentId,
    pub target: ContentId,
    pub origin: TreeOrigin,
    /// Patterns of files that `target` lacks because it leaves them out.
    pub exclude: &'a [String],
}

/// Trust in a tree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TreeOrigin {
    /// This node has read the tree from the same places.
    OwnScan,
    /// Another member may have made the tree, so it gives no file a setuid or setgid bit.
    Snapshot,
}

/// Update of one place.
struct PlaceWriter<'a> {
    update: &'a PlaceUpdate<'a>,
    place: &'a OutsidePlace,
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

        let mut growth_by_device = BTreeMap::<_, u64>::new();
        for place in self.written_places()? {
            let growth = growth_by_device.entry(place.probe.id.map(|id| id.device)).or_default();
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

    /// Makes the present files durable, so that a power cut alters only those that are written.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn sync(&self) -> Result<(), ContentError> {
        for place in self.written_places()? {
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
        for place in self.written_places()? {
            let writer = PlaceWriter { update: self, place, proceed };
            let result = writer.remove_obsolete().and_then(|()| writer.write_changed());
            result.map_err(|error| self.store.attribute_to_damage(self.target, error))?;

            proceed()?;
            self.files.operate(place, PlaceOperation::Sync)?;
        }
        Ok(())
    }

    /// Returns the writable places that the target has; fails if it has one as another kind of entry.
    fn written_places(&self) -> Result<Vec<&OutsidePlace>, ContentError> {
        let mut places = Vec::new();
        for place in self.places {
            let kind_at = |path: &TreePath| {
                let entry = self.store.entry_at(self.target, path)?;
                Ok::<_, ContentError>(entry.map_or(PathKind::Missing, |entry| match entry.kind {
                    EntryKind::Folder => PathKind::Folder,
                    EntryKind::File { .. } => PathKind::File,
                    EntryKind::Link { .. } => PathKind::Special,
                }))
            };

            match (kind_at(&place.key.parent())?, kind_at(&place.key)?) {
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

    /// Returns the most bytes by which a place grows during the update.
    fn growth(&self, place: &OutsidePlace) -> Result<u64, ContentError> {
        let (mut added, mut freed) = (0_u64, 0_u64);
        self.store.visit_differences([self.present, self.target], &place.key, |path, old, new| {
            if let Some(point) = place.mount_at(path)
                && new.is_some_and(|new| new.size() > 0)
            {
                return Err(refusal(format!(
                    "the snapshot has files in {}, where another disk is mounted; unmount it first",
                    place.on_disk(point).display()
                )));
            }

            if place.may_write(path) {
                let (old_size, new_size) = (self.allocated(old)?, self.allocated(new)?);
                added = added.saturating_add(new_size.saturating_sub(old_size));
                freed = freed.saturating_add(if new.is_none() { old_size } else { 0 });
            }
            Ok(())
        })?;
        Ok(added.saturating_sub(freed))
    }

    /// Estimates the bytes that an entry takes on a disk.
    fn allocated(&self, entry: Option<&Entry>) -> Result<u64, ContentError> {
        match entry.map(|entry| &entry.kind) {
            None | Some(EntryKind::File { same_as: Some(_), .. }) => Ok(0),
            Some(EntryKind::File { content: FileContent::Parts(list), .. }) => {
                let chunks = self.store.chunks(list)?.into_iter().filter(|it| it.id != *ZERO_CHUNK);
                Ok(chunks.map(|chunk| chunk.length).fold(BLOCK_SIZE, u64::saturating_add))
            }
            Some(_) => Ok(BLOCK_SIZE),
        }
    }
}

impl PlaceWriter<'_> {
    /// Deletes the entries that the target lacks or replaces. This comes first, to make room.
    fn remove_obsolete(&self) -> Result<(), ContentError> {
        let exclusions = Exclusions::parse(self.update.exclude)?;
        // A stale journal would corrupt its restored database.
        let is_left_out = |path: &TreePath| {
            exclusions.covers(path) && path.database().is_none_or(|it| exclusions.covers(&it))
        };

        let mut obsolete = Vec::new();
        self.visit(|path, old, new| {
            if let Some(old) = old
                && !new.map_or_else(|| is_left_out(path), |new| self.keeps_inode(old, new))
            {
                obsolete.push((path.clone(), SavedState::of(old)));
            }
            Ok(())
        })?;

        for (path, saved) in obsolete.into_iter().rev() {
            self.change(&path, EntryChange::Remove(saved))?;
        }
        Ok(())
    }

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
                        // The source must be in the tree. A link to an excluded file would put
                        // that file into the next snapshot.
                        let PlaceUpdate { store, target, .. } = *self.update;
                        store.visit(target, source, OnDamage::Fail, |_| Ok(()))?;

                        let link = EntryChange::CreateHardLink(source.clone());
                        return self.change(path, link).map(drop);
                    }
                    self.write_file(path, kept, content)?;
                }
            }
            self.change(path, EntryChange::SetAttributes(self.permitted(old, new))).map(drop)
        })?;

        // Inner folders come first, because the final mode of a folder may forbid changes in it.
        for (path, attributes) in folders.into_iter().rev() {
            self.change(&path, EntryChange::SetFolderAttributes(attributes))?;
        }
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
            self.change(path, EntryChange::Remove(SavedState::of(old)))?;
        }

        let file = self.change(path, EntryChange::CreateFile)?.ok_or_else(|| path.to_error())?;
        self.write_content(&file, None, content).map_err(with_path)
    }

    fn write_content(
        &self,
        mut file: &File,
        old: Option<&FileContent>,
        content: &FileContent,
    ) -> Result<(), ContentError> {
        let store = self.update.store;
        match content {
            _ if old == Some(content) => return Ok(()),
            FileContent::Inline(bytes) => file.write_all(&bytes.0)?,
            FileContent::Parts(list) => {
                let mut chunks = store.chunks(list)?;
                if let Some(FileContent::Parts(old)) = old {
                    let present: BTreeSet<_> = store.chunks(old)?.into_iter().collect();
                    chunks.retain(|chunk| !present.contains(chunk));
                }
                store.write_chunks(&chunks, file, None)?;
            }
        }

        (self.proceed)()?;
        Ok(file.set_len(content.size())?)
    }

    /// Returns the attributes of a file, with only those privileges that the same program has now.
    fn permitted(&self, old: Option<&Entry>, new: &Entry) -> Attributes {
        let mut attributes = new.attributes.clone();
        if self.update.origin == TreeOrigin::Snapshot {
            let same = old.filter(|old| {
                // A wider mode or ACL would let other users run or change the program.
                old.content() == new.content()
                    && old.attributes.owner == attributes.owner
                    && old.attributes.mode == attributes.mode
                    && old.attributes.extended == attributes.extended
            });
            if same.is_none() {
                attributes.mode &= !Attributes::SET_ID_BITS;
                attributes.extended.retain(|(name, _)| name.0 != Attributes::CAPABILITY);
            }
        }
        attributes
    }

    fn keeps_inode(&self, old: &Entry, new: &Entry) -> bool {
        old.kind == EntryKind::Folder && new.kind == EntryKind::Folder
            || old.content().is_some() && new.content().is_some() && self.link_source(new).is_none()
    }

    /// Returns the earlier, writable path in the same place of which `entry` is a hard link.
    fn link_source<'e>(&self, entry: &'e Entry) -> Option<&'e TreePath> {
        let EntryKind::File { same_as: Some(source), .. } = &entry.kind else { return None };
        (*source < entry.path && self.place.may_write(source)).then_some(source)
    }

    /// Visits the differences that may be written.
    fn visit(
        &self,
        mut visitor: impl FnMut(&TreePath, Option<&Entry>, Option<&Entry>) -> Result<(), ContentError>,
    ) -> Result<(), ContentError> {
        let PlaceUpdate { store, present, target, .. } = *self.update;
        store.visit_differences([present, target], &self.place.key, |path, old, new| {
            if self.place.may_write(path) { visitor(path, old, new) } else { Ok(()) }
        })
    }

    fn change(&self, path: &TreePath, change: EntryChange) -> Result<Option<File>, ContentError> {
        (self.proceed)()?;

        let operation = PlaceOperation::Change(path.clone(), change);
        match self.update.files.operate(self.place, operation) {
            Ok((_, file)) => Ok(file),
            Err(error) => Err(ContentError::from(error).at(&self.place.on_disk(path))),
        }
    }
}

fn refusal(text: String) -> ContentError {
    io::Error::other(text).into()
}
