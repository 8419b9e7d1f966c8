//! Counts the files of a tree whose contents a later state of its folder has lost.
//!
//! Ordinary work loses little: a renamed file still exists, a log keeps its beginning, and a
//! database moves its rows from file to file. Encryption, conversion and deletion lose a lot.
//!
//! A comparison protects neither tree from eviction: a full store may have to delete the older one
//! right afterwards.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::Read as _,
};

use covey_types::{ContentId, Wall, agent::LostFiles};

use crate::{
    ContentError, ContentStore, ScanSource,
    page::{Entry, FileContent},
    path::TreePath,
    scan::Scan,
    tree::OnDamage,
};

/// Files that mark the folder of a database or a cache, each with the number of its first bytes
/// that never change. Such a folder loses no files while its mark is intact.
const MARKS: [(&str, usize); 12] = [
    ("PG_VERSION", 1),
    // MariaDB, MySQL, MongoDB and Redis.
    ("aria_log_control", 4),
    ("auto.cnf", 4),
    ("WiredTiger", 4),
    ("appendonly.aof.manifest", 4),
    // LevelDB and RocksDB, Prometheus, VictoriaMetrics, Elasticsearch and Lucene.
    ("CURRENT", 4),
    ("queries.active", 1),
    ("flock.lock", 1),
    ("node.lock", 1),
    ("write.lock", 1),
    // Git.
    ("HEAD", 4),
    ("CACHEDIR.TAG", 4),
];
/// Number of first bytes that an edit in place is taken to leave alone.
const HEADER_LEN: usize = 64;
const SQLITE_HEADER: &[u8] = b"SQLite format 3\0";

impl ContentStore {
    /// Returns the files of the tree `before` whose contents the tree `after` lacks. Files that were
    /// modified after `since` do not count. Reads only leaves that differ.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a page is not here, and I/O errors.
    pub fn lost_files(
        &self,
        before: ContentId,
        after: ContentId,
        since: Option<Wall>,
    ) -> Result<LostFiles, ContentError> {
        let store = self.observer();
        let files = store.compare_leaves(before, after, Entry::clone)?;

        let mut lost = Vec::new();
        for old in files.old.values().filter(|old| counts(old, since)) {
            let new = files.new.get(&old.path).and_then(Entry::content);
            match old.content().zip(new) {
                Some((old, new)) if store.continues(old, new)? => {}
                _ => lost.push(old),
            }
        }

        if !lost.is_empty() {
            let present: BTreeSet<_> = files.new.values().map(content_digest).collect();
            lost.retain(|old| !present.contains(&content_digest(old)));
        }

        total_outside_databases(lost, |mark, length| {
            let Some(old) = store.beginning_at(before, mark, length)? else {
                return Ok(false);
            };
            Ok(store.beginning_at(after, mark, length)? == Some(old))
        })
    }

    /// Estimates [`lost_files`](Self::lost_files) for a folder that cannot be stored. A file counts
    /// as lost if none with its size and time is left, and the one at its path begins differently.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn lost_files_on_disk(
        &self,
        before: ContentId,
        source: ScanSource<'_>,
        since: Option<Wall>,
    ) -> Result<LostFiles, ContentError> {
        let store = self.observer();
        let scan = Scan::list_all(&store, source)?;
        let states: BTreeSet<_> = scan
            .entries()
            .iter()
            .map(|file| (file.stat.size, Some(file.stat.modified)))
            .collect();
        let on_disk: BTreeMap<_, _> = scan.entries().iter().map(|it| (&it.path, it)).collect();

        let mut changed = Vec::new();
        store.visit(before, &TreePath::default(), OnDamage::Fail, |old| {
            if counts(&old, since) && !states.contains(&(old.size(), old.attributes.modified)) {
                changed.push(old);
            }
            Ok(())
        })?;

        let mut lost = Vec::new();
        for old in &changed {
            if let Some((content, file)) = old.content().zip(on_disk.get(&old.path)) {
                let old_header = store.beginning(content, HEADER_LEN)?;
                let new_header = scan.beginning(file, HEADER_LEN)?;
                if new_header.starts_with(&old_header) || are_databases(&old_header, &new_header) {
                    continue;
                }
            }
            lost.push(old);
        }

        total_outside_databases(lost, |mark, _| Ok(on_disk.contains_key(mark)))
    }

    /// Returns `true` if `new` is the result of appending to `old`, or of editing it in place.
    fn continues(&self, old: &FileContent, new: &FileContent) -> Result<bool, ContentError> {
        let parts = match (old, new) {
            (FileContent::Parts(old), FileContent::Parts(new)) => Some((&old.parts, &new.parts)),
            _ => None,
        };
        if old == new || parts.is_some_and(|(old, new)| old.first() == new.first()) {
            return Ok(true);
        }

        let length = Self::MAX_OBJECT_LEN;
        let (old_start, new_start) = (self.beginning(old, length)?, self.beginning(new, length)?);
        if are_databases(&old_start, &new_start) || new_start.starts_with(&old_start) {
            return Ok(true);
        }

        let keeps_header = old_start.get(..HEADER_LEN) == new_start.get(..HEADER_LEN);
        Ok(keeps_header
            && parts.is_some_and(|(old_parts, new_parts)| {
                old.size() == new.size() || old_parts.iter().any(|part| new_parts.contains(part))
            }))
    }

    /// Reads up to `length` first bytes of a file.
    fn beginning(&self, content: &FileContent, length: usize) -> Result<Vec<u8>, ContentError> {
        let mut bytes = Vec::new();
        self.file(content)?.take(length as u64).read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    /// Reads up to `length` first bytes of the file at `path`; `None` if there is no such file.
    fn beginning_at(
        &self,
        tree: ContentId,
        path: &TreePath,
        length: usize,
    ) -> Result<Option<Vec<u8>>, ContentError> {
        let mut content = None;
        let visit = self.visit(tree, path, OnDamage::Fail, |entry| {
            if entry.path == *path {
                content = entry.content().cloned();
            }
            Ok(())
        });

        match visit {
            Ok(_) | Err(ContentError::NoFile { .. }) => {}
            Err(error) => return Err(error),
        }
        content.map(|content| self.beginning(&content, length)).transpose()
    }
}

/// Returns `true` for a file whose loss would matter: not an empty one, nor the journal of a database.
fn counts(entry: &Entry, since: Option<Wall>) -> bool {
    let modified_ms = entry.attributes.modified.unwrap_or(0) / 1_000_000;
    let is_churn = since.is_some_and(|since| i128::from(modified_ms) > i128::from(since.0));
    entry.size() > 0 && entry.path.database().is_none() && !is_churn
}

/// Returns `true` if two files begin like SQLite databases, whose headers change with each write.
fn are_databases(old_start: &[u8], new_start: &[u8]) -> bool {
    old_start.starts_with(SQLITE_HEADER) && new_start.starts_with(SQLITE_HEADER)
}

/// Returns a hash of the contents of an entry, whatever its path.
fn content_digest(entry: &Entry) -> [u8; 32] {
    Entry { path: TreePath::default(), ..entry.clone() }.digest()
}

/// Adds up `files`, except those below a folder with a mark that `is_intact` accepts.
fn total_outside_databases<'a>(
    files: impl IntoIterator<Item = &'a Entry>,
    is_intact: impl Fn(&TreePath, usize) -> Result<bool, ContentError>,
) -> Result<LostFiles, ContentError> {
    let mut known = BTreeMap::new();
    let mut total = LostFiles::default();
    for file in files {
        if !is_in_database(&file.path.parent(), &is_intact, &mut known)? {
            total.count += 1;
            total.size += file.size();
        }
    }
    Ok(total)
}

/// Looks for a mark in `folder` and above it. `known` has the folders that were examined.
fn is_in_database(
    folder: &TreePath,
    is_intact: &impl Fn(&TreePath, usize) -> Result<bool, ContentError>,
    known: &mut BTreeMap<TreePath, bool>,
) -> Result<bool, ContentError> {
    if let Some(result) = known.get(folder) {
        return Ok(*result);
    }

    let mut result = !folder.is_root() && is_in_database(&folder.parent(), is_intact, known)?;
    for (name, length) in MARKS {
        result = result || is_intact(&folder.join(name.as_ref()), length)?;
    }

    known.insert(folder.clone(), result);
    Ok(result)
}
