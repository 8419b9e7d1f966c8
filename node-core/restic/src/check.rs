//! Checking and healing a repository.

use crate::{
    Progress, Repository, Snapshot,
    error::Result,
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
    /// Snapshots that cannot be restored in full, through this or earlier damage.
    pub affected: Vec<Snapshot>,
    pub read_bytes: u64,
}

impl CheckReport {
    /// Returns `true` if the check found nothing wrong.
    pub fn is_sound(&self) -> bool {
        self.damaged_files.is_empty() && self.affected.is_empty()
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

        // Nothing can be read from such a file, and it makes `restic restore latest` fail.
        for id in session.snapshots.damaged_ids() {
            session.lock.remove(FileKind::Snapshot, id)?;
        }
        report.damaged_files = session.damaged_files();
        Ok(report)
    }
}
