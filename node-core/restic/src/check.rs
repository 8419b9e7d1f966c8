//! Checking and healing a repository.

use rustic_core::{Id, repofile::SnapshotFile};

use crate::{
    Progress, Repository, Snapshot,
    error::Result,
    files::Fetched,
    lock::LockMode,
    session::Session,
    storage::FileKind,
    survey::{Integrity, Survey},
};

/// The share of the packs that a check reads. Any `of` successive indexes cover all packs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CheckPart {
    pub index: u64,
    pub of: u64,
}

/// Findings of a check.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CheckReport {
    /// Files that this check found altered or missing.
    pub damaged_files: Vec<String>,
    /// Paths for [`crate::RepositoryError::Unreadable`]. Only a person deletes these files, because
    /// they may be another program's, or become readable again.
    pub unreadable_files: Vec<String>,
    /// Snapshots that cannot be restored in full, through this or earlier damage.
    pub affected: Vec<Snapshot>,
    pub read_bytes: u64,
}

impl CheckReport {
    /// Returns `true` if the check found nothing wrong.
    pub fn is_sound(&self) -> bool {
        self.damaged_files.is_empty()
            && self.unreadable_files.is_empty()
            && self.affected.is_empty()
    }
}

impl Repository {
    /// Checks all snapshots, index files, directories and pack sizes, and reads a part of the packs.
    ///
    /// Damaged files are replaced by what is intact in them. The next backup stores lost data again
    /// if it still exists, which also repairs the earlier snapshots that contain it.
    ///
    /// # Errors
    ///
    /// Returns an error if the check cannot be completed. Damage is not an error.
    pub fn check(&self, host: &str, part: CheckPart, progress: &Progress) -> Result<CheckReport> {
        let session = Session::begin(self, host, LockMode::Shared, progress)?;
        let mut report = CheckReport::default();
        session.heal()?;

        let parts = part.of.max(1);
        let mut packs: Vec<_> = session.blobs.backend.view.lock().packs.keys().copied().collect();
        packs.retain(|id| u64::from(id.as_u32()) % parts == part.index % parts);
        for id in packs {
            let Some(bytes) = session.verify_pack(id)? else {
                // The repair must outlast an interruption of the remaining hours.
                session.commit()?;
                continue;
            };
            report.read_bytes += bytes;
            progress.add_bytes(bytes);
        }

        // A damaged directory may have an intact copy, which is found only after healing.
        let mut survey = Survey::new(&session.blobs, progress);
        for snapshot in &session.snapshots.snapshots {
            survey.visit(snapshot.tree)?;
        }
        session.heal()?;
        survey.retain_intact_trees();

        for snapshot in &session.snapshots.snapshots {
            if survey.visit(snapshot.tree)? != Integrity::Intact {
                report.affected.push(snapshot.clone());
            }
        }
        session.commit()?;

        let mut list = session.snapshots.clone();
        for name in &session.snapshots.damaged {
            let id: Id = name.parse()?;
            if self.is_snapshot_destroyed(id)? {
                session.lock.remove(FileKind::Snapshot, id)?;
                session.blobs.report_damage(FileKind::Snapshot, id);
                list.damaged.retain(|other| other != name);
            }
        }

        report.unreadable_files = session.blobs.unreadable_files(&list);
        report.damaged_files = session.damaged_files();
        Ok(report)
    }

    /// Returns `true` if a snapshot file is still altered, on a target that otherwise works. No
    /// program can use such a file, and it would stop pruning and `restic restore latest` for ever.
    fn is_snapshot_destroyed(&self, id: Id) -> Result<bool> {
        let fetched = self.if_readable(|| self.files.fetch(FileKind::Snapshot, id))?;
        let Some(Fetched::Altered(bytes)) = fetched else {
            return Ok(false);
        };
        self.ensure_present()?;

        // The damage may have hit only the name.
        Ok(self.files.cipher.decode::<SnapshotFile>(&bytes).is_none())
    }
}
