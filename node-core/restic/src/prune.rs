//! Removing snapshots, and freeing the space that only they used.

use std::{
    collections::BTreeSet,
    sync::{Weak, atomic::Ordering},
};

use rustic_core::{
    Id,
    jiff::{SignedDuration, Timestamp},
    repofile::IndexPack,
};

use crate::{
    Progress, Repository, Retention, Snapshot, SnapshotList,
    blobs::Blobs,
    error::{RepositoryError, Result},
    lock::LockMode,
    session::Session,
    storage::FileKind,
    survey::{Integrity, Survey},
    sweep::{Sweep, ignore_full},
};

/// Time for which the packs of an unfinished backup are kept, so that it can resume.
const RESUME_PERIOD: SignedDuration = SignedDuration::from_hours(60 * 24);
/// Number of such packs that a full target gives up in one run, besides a tenth of them.
const RELEASED_PACKS: usize = 64;

/// Chooses the ids of the snapshots to remove. Damaged snapshots are presented as partial.
type Selection<'a> = &'a dyn Fn(&[Snapshot]) -> BTreeSet<String>;

/// Outcome of pruning.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PruneReport {
    pub removed_snapshots: usize,
    pub freed_bytes: u64,
    /// Size of the packs that remain.
    pub stored_bytes: u64,
    /// Files that were found altered or missing. A check names the affected snapshots.
    pub damaged_files: Vec<String>,
}

impl Repository {
    /// Removes the expired snapshots of `writer`, and data that no snapshot uses.
    ///
    /// # Errors
    ///
    /// Returns an error if the target fails or another program holds a lock. Every remaining
    /// snapshot is then as complete as before.
    pub fn prune(
        &self,
        host: &str,
        writer: &str,
        retention: &Retention,
        progress: &Progress,
    ) -> Result<PruneReport> {
        self.remove_snapshots(host, &|snapshots| retention.expired(snapshots, writer), progress)
    }

    /// Removes all snapshots that `writer` has made of an agent, and returns their number.
    ///
    /// # Errors
    ///
    /// Returns an error if the target fails or another program holds a lock.
    pub fn forget(
        &self,
        host: &str,
        writer: &str,
        agent: &str,
        progress: &Progress,
    ) -> Result<usize> {
        let report = self.remove_snapshots(
            host,
            &|snapshots| ids_of_agent(snapshots, writer, agent),
            progress,
        )?;
        Ok(report.removed_snapshots)
    }

    fn remove_snapshots(
        &self,
        host: &str,
        select: Selection<'_>,
        progress: &Progress,
    ) -> Result<PruneReport> {
        let mut report = PruneReport::default();
        let session = match Session::begin(self, host, LockMode::Exclusive, progress) {
            Err(error) if error.is_full() => {
                report.removed_snapshots = self.make_room_for_lock(select, progress)?;
                Session::begin(self, host, LockMode::Exclusive, progress)?
            }
            session => session?,
        };
        ensure_readable(&session.blobs, &session.snapshots)?;
        let bytes_before = session.blobs.backend.pack_bytes();
        ignore_full(session.heal())?;

        // A snapshot that the listing or a read has missed would lose its data.
        let list = &session.snapshots;
        let known = list.snapshots.len() + list.foreign_trees.len();
        if self.files.list(FileKind::Snapshot)?.len() != known {
            return Err(RepositoryError::Unreliable);
        }

        let mut survey = Survey::new(&session.blobs, progress);
        let expired = choose(list, select, &mut survey)?;
        let reserved_packs = reserved_packs(&session, &survey)?;
        drop(survey);
        for snapshot in &expired {
            session.lock.remove(FileKind::Snapshot, snapshot.id.parse()?)?;
        }

        let kept = list.snapshots.iter().filter(|snapshot| !expired.contains(snapshot));
        let kept_trees = kept
            .map(|snapshot| snapshot.tree)
            .chain(list.foreign_trees.clone())
            .collect();
        Sweep { session: &session, kept_trees, reserved_packs }.run()?;
        self.files.ran_full.store(false, Ordering::Relaxed);

        report.removed_snapshots += expired.len();
        report.stored_bytes = session.blobs.backend.pack_bytes();
        report.freed_bytes = bytes_before.saturating_sub(report.stored_bytes);
        report.damaged_files = session.damaged_files();
        Ok(report)
    }

    /// Removes the chosen snapshot files from a target that is too full for a lock file, and returns
    /// their number. This is safe without a lock, because no data depends on a snapshot file.
    fn make_room_for_lock(&self, select: Selection<'_>, progress: &Progress) -> Result<usize> {
        self.files.storage.remove_leftovers()?;
        let list = self.snapshots()?;
        let blobs = Blobs::load(self, Weak::new())?;
        ensure_readable(&blobs, &list)?;
        let expired = choose(&list, select, &mut Survey::new(&blobs, progress))?;
        for snapshot in &expired {
            self.files.storage.remove(FileKind::Snapshot, &snapshot.id)?;
        }
        Ok(expired.len())
    }
}

/// Fails if the content of a file is unknown, because any data may belong to it.
fn ensure_readable(blobs: &Blobs, list: &SnapshotList) -> Result<()> {
    let paths = blobs.unreadable_files(list);
    if !paths.is_empty() {
        return Err(RepositoryError::Unreadable(paths));
    }
    Ok(())
}

fn ids_of_agent(snapshots: &[Snapshot], writer: &str, agent: &str) -> BTreeSet<String> {
    snapshots
        .iter()
        .filter(|snapshot| snapshot.labels.writer == writer)
        .filter(|snapshot| snapshot.labels.agent.as_deref() == Some(agent))
        .map(|snapshot| snapshot.id.clone())
        .collect()
}

/// Visits all snapshots, and returns those to remove. Snapshots of the cluster come first, so that
/// an interruption leaves no run that lacks an agent.
fn choose<'a>(
    list: &'a SnapshotList,
    select: Selection<'_>,
    survey: &mut Survey<'_>,
) -> Result<Vec<&'a Snapshot>> {
    let mut rated = list.snapshots.clone();
    for snapshot in &mut rated {
        snapshot.labels.complete &= survey.visit(snapshot.tree)? == Integrity::Intact;
    }
    for tree in &list.foreign_trees {
        survey.visit(*tree)?;
    }

    // Damage only ever keeps more, because a misread snapshot may be the last complete one.
    let ids = &select(&rated) & &select(&list.snapshots);
    let mut chosen: Vec<_> = list
        .snapshots
        .iter()
        .filter(|snapshot| ids.contains(&snapshot.id))
        .collect();
    chosen.sort_by_key(|snapshot| snapshot.labels.agent.is_some());
    Ok(chosen)
}

/// Returns the packs that no snapshot refers to but that are kept: those of an unfinished backup,
/// and those that may belong to a directory that cannot be read.
fn reserved_packs(session: &Session, survey: &Survey<'_>) -> Result<BTreeSet<Id>> {
    let is_unsure = survey.has_lost_tree();
    let mut packs = Vec::new();
    session.blobs.for_each_pack(|pack| {
        let is_used = pack.blobs.iter().any(|blob| survey.uses((blob.tpe, *blob.id)));
        if !is_used && (is_unsure || is_recent(&pack)) {
            packs.push(*pack.id);
        }
    })?;

    // A full target gives up only a part, because the rest may have taken weeks to upload, and is
    // needed as soon as the user has made room.
    if session.repository.files.ran_full.load(Ordering::Relaxed) && !is_unsure {
        packs.truncate((packs.len() * 9 / 10).saturating_sub(RELEASED_PACKS));
    }
    Ok(packs.into_iter().collect())
}

/// Returns `true` if a backup may still resume with `pack`. A wrong clock only costs an upload.
fn is_recent(pack: &IndexPack) -> bool {
    // An adopted pack has no time until pruning rewrites its index file.
    pack.time
        .is_none_or(|time| time.duration_until(Timestamp::now()).abs() < RESUME_PERIOD)
}
