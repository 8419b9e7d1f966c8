//! Files of a folder that cannot be stored for lack of room.

use std::{collections::BTreeSet, io::Read as _};

use covey_types::ContentId;

use super::Scan;
use crate::{
    ContentError, ContentStore, OutsideFiles, ScanSource,
    disk::{FolderHandle, StatKind},
    file_proxy::outside::{EntryChange, PlaceOperation, SavedState},
    open_entry::{OpenEntry, Source},
    path::TreePath,
    tree::OnDamage,
    walk::DiskEntry,
};

impl Scan {
    /// Lists all entries of `source`, without reading them.
    pub(crate) fn list_all(
        store: &ContentStore,
        source: ScanSource<'_>,
    ) -> Result<Self, ContentError> {
        let source = ScanSource { watch: None, fingerprint_file: None, ..source };
        let (agent, last) = (None, None);
        Self::list_source(store, source, agent, last)
    }

    /// Returns the listed entries.
    pub(crate) fn entries(&self) -> &[DiskEntry] {
        &self.disk_entries
    }

    /// Reads up to `length` first bytes of a listed file; none if it has vanished.
    pub(crate) fn beginning(
        &self,
        file: &DiskEntry,
        length: usize,
    ) -> Result<Vec<u8>, ContentError> {
        let mut bytes = Vec::new();
        if let Some(OpenEntry { source: Source::File(handle), .. }) = self.open(file)? {
            handle.take(length as u64).read_to_end(&mut bytes)?;
        }
        Ok(bytes)
    }
}

impl ContentStore {
    /// Deletes the files of `source` that are new or have changed since the tree
    /// `saved`, so that the rest can be stored without further room. Returns their number.
    ///
    /// This is the one exception to invariant O6, and needs the consent of a person. Excluded
    /// files and read-only mounts stay.
    ///
    /// # Errors
    ///
    /// See [`ContentError`]. Some files may be deleted.
    pub fn delete_unsaved(
        &self,
        source: ScanSource<'_>,
        saved: ContentId,
    ) -> Result<u64, ContentError> {
        let _guard = self.guard();
        let mut unchanged = BTreeSet::new();
        self.visit(saved, &TreePath::default(), OnDamage::Fail, |entry| {
            unchanged.insert((entry.size(), entry.attributes.modified, entry.path));
            Ok(())
        })?;

        let files = OutsideFiles::new(source.proxy)?;
        let folder = FolderHandle::open(source.folder)?;
        let mut count = 0;
        for DiskEntry { path, stat, .. } in Scan::list_all(self, source)?.disk_entries {
            let (size, modified) = (stat.size, Some(stat.modified));
            if stat.kind != StatKind::File || unchanged.contains(&(size, modified, path.clone())) {
                continue;
            }

            match source.places.iter().find(|place| place.key.contains(&path)) {
                None => folder.location(&path)?.remove_file()?,
                // A place that is a single file must exist, and is rarely large.
                Some(place) if place.key == path => continue,
                Some(place) if !place.writable.iter().any(|part| part.contains(&path)) => continue,
                Some(place) => {
                    let removal = EntryChange::Remove(SavedState::File { size, modified });
                    files.operate(place, PlaceOperation::Change(path, removal))?;
                }
            }
            count += 1;
        }
        Ok(count)
    }
}
