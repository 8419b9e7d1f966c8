//! Writing snapshots.

use std::{
    fmt, io,
    path::PathBuf,
    sync::{Arc, atomic::Ordering},
};

use parking_lot::Mutex;
use rustic_core::{BackupOptions, FileType, TreeId, repofile::SnapshotFile};

use crate::{
    Labels, Omission, Progress, Repository, Snapshot, SourceEntry,
    error::{RepositoryError, Result},
    files::hash,
    lock::LockMode,
    session::Session,
    source::{Entries, Source},
    storage::FileKind,
    survey::{Integrity, Survey},
};

/// A snapshot whose data is stored and read back, but which is not yet visible.
#[derive(Debug)]
pub struct StagedSnapshot {
    pub labels: Labels,
    /// Live files that could not be read. With any of them, the snapshot is partial.
    pub omitted: Vec<Omission>,
    file: SnapshotFile,
}

/// Writes the snapshots of one run, under a shared lock.
pub struct Writer {
    session: Session,
    host: String,
    /// Admits one snapshot at a time.
    staging: Mutex<()>,
}

impl fmt::Debug for Writer {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Writer({})", self.session.repository.id())
    }
}

impl Repository {
    /// Locks the repository for a run, and takes over what an interrupted run has uploaded.
    ///
    /// # Errors
    ///
    /// Returns an error if the target fails, or another program holds an exclusive lock.
    pub fn writer(&self, host: &str, progress: &Progress) -> Result<Writer> {
        self.files.storage.remove_leftovers()?;
        let session = Session::begin(self, host, LockMode::Shared, progress)?;
        session.heal()?;
        session.commit()?;
        Ok(Writer { session, host: host.to_owned(), staging: Mutex::default() })
    }
}

impl Writer {
    /// Returns a sequence number above those of all earlier runs, of any writer.
    pub fn next_sequence(&self) -> u64 {
        let newest = self.session.snapshots.snapshots.last();
        newest.map_or(1, |snapshot| snapshot.labels.sequence.saturating_add(1))
    }

    /// Returns the name of the computer that writes.
    #[must_use]
    pub fn host(&self) -> &str {
        &self.host
    }

    /// Returns the snapshots from before this run, the oldest run first.
    pub fn earlier_snapshots(&self) -> &[Snapshot] {
        &self.session.snapshots.snapshots
    }

    /// Returns the name of a file in `keys`, by which a source can recognize the repository's folder.
    ///
    /// # Errors
    ///
    /// Returns an error if the target fails.
    pub fn key_file(&self) -> Result<String> {
        let mut keys = self.session.repository.files.storage.list(FileKind::Key)?;
        let key = keys
            .pop()
            .ok_or_else(|| RepositoryError::Damaged { what: "its key".to_owned() })?;
        Ok(key.name)
    }

    /// Returns the damaged files that were found so far. A check names the affected snapshots.
    pub fn damaged_files(&self) -> Vec<String> {
        self.session.damaged_files()
    }

    /// Stores and reads back the data of a snapshot. The paths of `entries` must ascend strictly.
    ///
    /// # Errors
    ///
    /// Returns an error if an entry or the target fails. The writer stays usable, and the data that
    /// was uploaded is not uploaded again.
    pub fn stage(
        &self,
        labels: Labels,
        entries: impl Iterator<Item = io::Result<SourceEntry>> + Send + 'static,
    ) -> Result<StagedSnapshot> {
        self.stage_boxed(labels, Box::new(entries))
    }

    fn stage_boxed(&self, mut labels: Labels, entries: Entries) -> Result<StagedSnapshot> {
        let session = &self.session;
        let _staging = self.staging.lock();

        let mut survey = Survey::new(&session.blobs, &session.progress);
        let parents = self.find_parents(&labels, &mut survey)?;
        survey.retain_intact_trees();
        if session.has_suspects() {
            survey = Survey::new(&session.blobs, &session.progress);
            session.heal()?;
        }

        session.commit()?;

        let source =
            Source::new(entries, Arc::clone(&session.blobs.backend), session.progress.clone());
        let file = archive(session, &source, parents)?;
        let omitted = source.finish(&file.summary.clone().unwrap_or_default())?;
        if survey.visit(file.tree)? != Integrity::Intact {
            session.heal()?;
            session.commit()?;
            return Err(RepositoryError::Damaged { what: "data of an earlier run".to_owned() });
        }

        labels.complete &= omitted.is_empty();
        Ok(StagedSnapshot { labels, omitted, file })
    }

    /// Returns the trees against which unchanged files are recognised: the newest of the series, and
    /// the newest complete one.
    fn find_parents(&self, labels: &Labels, survey: &mut Survey<'_>) -> Result<Vec<TreeId>> {
        let mut parents = Vec::new();
        for snapshot in self.session.snapshots.snapshots.iter().rev() {
            let earlier = &snapshot.labels;
            let is_related = earlier.writer == labels.writer && earlier.series() == labels.series();
            let is_wanted = is_related && (parents.is_empty() || earlier.complete);

            // The archiver does not store a tree that equals its parent's, even if that is lost.
            if is_wanted && survey.visit(snapshot.tree)? != Integrity::LostTree {
                parents.push(snapshot.tree);
                if earlier.complete {
                    break;
                }
            }
        }
        Ok(parents)
    }

    /// Makes a snapshot visible that this writer has staged.
    ///
    /// # Errors
    ///
    /// Returns an error if the target fails or the lock was lost.
    pub fn publish(&self, staged: StagedSnapshot) -> Result<Snapshot> {
        let StagedSnapshot { mut labels, omitted, file } = staged;
        labels.complete &= omitted.is_empty();
        let mut file = SnapshotFile {
            hostname: self.host.clone(),
            program_version: concat!("covey ", env!("CARGO_PKG_VERSION")).to_owned(),
            tree: file.tree,
            summary: file.summary,
            ..SnapshotFile::default()
        };
        labels.write_to(&mut file);

        let files = &self.session.repository.files;
        let bytes = files.cipher.encode(&file)?;
        let id = hash(&bytes);
        self.session.lock.write(FileKind::Snapshot, id, &bytes)?;

        // The computer may have slept during the write, while another program pruned the data.
        let confirmed = self.session.lock.confirm();
        if confirmed == Err(RepositoryError::LockLost) {
            files.remove(FileKind::Snapshot, id)?;
        }
        confirmed.map(|()| Snapshot::new(id, labels, file))
    }
}

/// Runs the archiver of `rustic_core`, and returns the snapshot file without publishing it.
fn archive(session: &Session, source: &Source, parents: Vec<TreeId>) -> Result<SnapshotFile> {
    let backend = &session.blobs.backend;
    let mut options = BackupOptions::default();
    options.parent_opts.force = parents.is_empty();
    // The option is inverted in `rustic_core` 0.13: only `true` compares the inode numbers,
    // which carry the fingerprints.
    options.parent_opts.ignore_inode = true;
    for tree in parents {
        let parent = session
            .repository
            .files
            .cipher
            .encode(&SnapshotFile { tree, ..SnapshotFile::default() })?;
        let id = backend.insert(FileType::Snapshot, parent);
        options.parent_opts.parents.push(id.to_hex().to_string());
    }

    let paths = [PathBuf::from("/")];
    let indexed = session.blobs.indexed()?;
    let index_files = backend.ids(FileType::Index);
    backend.stores_index.store(true, Ordering::Relaxed);
    let file = backend.run(|| indexed.archive(&options, source, SnapshotFile::default(), &paths));
    backend.stores_index.store(false, Ordering::Relaxed);

    backend.clear_snapshots();
    if backend.ids(FileType::Index) != index_files {
        session.blobs.unload_index();
    }
    file
}
