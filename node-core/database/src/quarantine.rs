//! Quarantines a database that is damaged, or that a newer Covey wrote. The node must not be
//! running.
//!
//! A *quarantine* moves the files aside, so that the next start creates an empty database, which
//! the other members refill. The recovery file stays, and keeps the node a member of its cluster.
//! The commands `covey node store quarantine` and `covey node store refill` call this module.

use std::{
    collections::BTreeMap,
    fs,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

use covey_node_logic::records::{SharedKey, SharedValue};
use covey_types::{Incarnation, NodeId, Wall};

use super::{
    error::{Damage, StoreError},
    load::load,
    open::{base_options, check_existing},
    recovery_file::{FoundRecoveryFile, RecoveryFile, RecoveryFileWriter, unsupported_format},
    schema,
    sql::{self, SqliteConnection, SqlitePool},
    statistics,
    upgrade::with_suffix,
};

/// Separates the name of a database from the time of its quarantine.
const QUARANTINE_INFIX: &str = "-damaged-";
/// Quarantined databases that are kept for inspection.
const MAX_QUARANTINED: usize = 2;
/// Files that SQLite keeps beside a database.
const COMPANION_SUFFIXES: [&str; 2] = ["-wal", "-shm"];

/// Quarantined database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuarantinedDatabase {
    /// New path; `None` if there was no file left.
    pub path: Option<PathBuf>,
    /// Set if the node will still know its cluster. Otherwise the node starts a new one.
    pub knows_cluster: bool,
    /// Set if other members are known, which hold the shared data.
    pub has_other_members: bool,
}

/// Error of a quarantine.
#[derive(Debug, thiserror::Error)]
pub enum QuarantineDatabaseError {
    /// The database is not damaged. Nothing changed.
    #[error("the database is not damaged")]
    NotDamaged,
    /// No later version has written the database. Nothing changed.
    #[error("the database has no later format than this version reads: start the node")]
    NotLater,
    /// No member is known that could refill the database. Nothing changed.
    #[error("no other member is known that has the data: restore a backup of the data folder")]
    NoMembers,
    /// See the cause. Nothing changed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The operating system denied the operation; try again.
    #[error("the database cannot be moved")]
    Io(#[from] io::Error),
}

/// Renames the damaged database of node `own_id` at `path`, so that the next start creates an empty
/// one.
///
/// Also deletes the oldest quarantined databases.
///
/// A node numbers its starts (*incarnations*) and its events, and must never repeat a number. The
/// recovery file normally knows where to continue. If it is lost too, the numbers continue at `now`
/// in milliseconds and microseconds respectively. That exceeds all earlier numbers, because no node
/// starts every millisecond or records a million events per second.
///
/// # Errors
///
/// See [`QuarantineDatabaseError`].
pub async fn quarantine_database(
    path: &Path,
    own_id: NodeId,
    now: Wall,
) -> Result<QuarantinedDatabase, QuarantineDatabaseError> {
    match check_for_damage(path, own_id).await {
        Ok(()) => return Err(QuarantineDatabaseError::NotDamaged),
        Err(StoreError::Damaged { .. }) => {}
        Err(error) => return Err(error.into()),
    }

    let recovery_path = RecoveryFile::path_for(path);
    let recovery = match RecoveryFile::read(&recovery_path)? {
        FoundRecoveryFile::Intact(recovery) => *recovery,
        FoundRecoveryFile::OtherFormat(format_version) => {
            return Err(unsupported_format(recovery_path, format_version).into());
        }
        FoundRecoveryFile::Missing | FoundRecoveryFile::Damaged => RecoveryFile {
            incarnation: Incarnation(now.0),
            reserved_seq: now.0.saturating_mul(1_000),
            ..RecoveryFile::default()
        },
    };
    let knows_cluster = recovery.profile.is_some();
    let has_other_members = has_other_members(&recovery, own_id);

    #[cfg(windows)]
    wait_until_closed(path).await;

    // Record the quarantine before moving the database. Otherwise, after a crash in between, the
    // node would find its database missing without explanation, and refuse to start.
    RecoveryFile { is_quarantined: true, ..recovery }.write(&recovery_path)?;
    let quarantine_path = with_suffix(path, &format!("{QUARANTINE_INFIX}{:016}", now.0));
    let was_moved = rename(path, &quarantine_path)?;
    for companion in COMPANION_SUFFIXES {
        rename(&with_suffix(path, companion), &with_suffix(&quarantine_path, companion))?;
    }
    delete_oldest(path, &quarantine_path)?;

    Ok(QuarantinedDatabase {
        path: if was_moved { Some(quarantine_path) } else { None },
        knows_cluster,
        has_other_members,
    })
}

/// Moves the database at `path`, which a later version wrote, and the folder of the Raft stores
/// into the new folder `target`. The next start creates empty stores, which the members refill.
///
/// # Errors
///
/// See [`QuarantineDatabaseError`].
pub async fn quarantine_later_stores(
    path: &Path,
    raft_folder: &Path,
    own_id: NodeId,
    target: &Path,
) -> Result<(), QuarantineDatabaseError> {
    let recovery_file = RecoveryFileWriter::find(path, own_id)?;
    match check_existing(path, &recovery_file).await {
        Err(StoreError::Format { found, known, .. }) if found > known => {}
        Err(error) => return Err(error.into()),
        Ok(_) => return Err(QuarantineDatabaseError::NotLater),
    }

    let recovery_path = RecoveryFile::path_for(path);
    let FoundRecoveryFile::Intact(recovery) = RecoveryFile::read(&recovery_path)? else {
        return Err(QuarantineDatabaseError::NoMembers);
    };
    if !has_other_members(&recovery, own_id) {
        return Err(QuarantineDatabaseError::NoMembers);
    }

    #[cfg(windows)]
    wait_until_closed(path).await;

    fs::create_dir(target)?;
    // The database goes last, so that an interrupted command can be repeated.
    move_into(raft_folder, target)?;
    RecoveryFile { is_quarantined: true, ..*recovery }.write(&recovery_path)?;
    move_into(path, target)?;
    for companion in COMPANION_SUFFIXES {
        move_into(&with_suffix(path, companion), target)?;
    }

    Ok(())
}

/// Waits up to five seconds until nobody has the database open, because Windows cannot move an open
/// file. The connections that checked it close in the background after they are dropped.
#[cfg(windows)]
async fn wait_until_closed(path: &Path) {
    use std::{os::windows::fs::OpenOptionsExt as _, time::Duration};

    for _ in 0..500 {
        // Share mode 0 asks for exclusive access, which fails while another handle is open.
        if !path.exists() || fs::File::options().read(true).share_mode(0).open(path).is_ok() {
            return;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Returns `true` if the recovery file names a member other than `own_id`.
fn has_other_members(recovery: &RecoveryFile, own_id: NodeId) -> bool {
    // Several writers may have written one key. After sorting, the latest write wins in the map.
    let mut writes: Vec<_> = recovery.members.values().collect();
    writes.sort_by_key(|write| write.stamp);
    let latest_values: BTreeMap<&SharedKey, &SharedValue> =
        writes.into_iter().map(|write| (&write.key, &write.value)).collect();

    latest_values.into_iter().any(|(key, value)| {
        matches!(key, SharedKey::Member(node) if *node != own_id) && *value != SharedValue::Deleted
    })
}

/// Reads the whole database, and fails if any part of it is damaged.
async fn check_for_damage(path: &Path, own_id: NodeId) -> Result<(), StoreError> {
    let mut recovery_file = RecoveryFileWriter::find(path, own_id)?;
    if !path.exists() {
        return Ok(());
    }
    check_existing(path, &recovery_file).await?;

    let sql_error = |source| StoreError::from_sql(path, source);
    let pool = SqlitePool::connect_lazy_with(base_options(path).read_only(true));
    let mut connection = pool.acquire().await.map_err(sql_error)?;

    if let Some(fault) = fault_in_pages(&mut connection).await.map_err(sql_error)? {
        return Err(damaged_page(path, fault));
    }
    // The remaining checks need the tables of the current format.
    if schema::format(&mut connection).await.map_err(sql_error)? < schema::FORMAT {
        return Ok(());
    }

    let stored_state = load(&mut connection, path).await?;
    recovery_file.verify_and_adopt(path, &stored_state)?;
    drop(connection);

    let check = statistics::check(&pool)
        .await
        .map_err(|error| damaged_page(path, error.to_string()))?;
    pool.close().await;

    match check.faults.into_iter().next() {
        Some(fault) => Err(damaged_page(path, fault)),
        None => Ok(()),
    }
}

fn damaged_page(path: &Path, fault: String) -> StoreError {
    StoreError::Damaged { path: path.to_owned(), source: Damage::Page(fault) }
}

/// Returns the first fault that SQLite's own check finds.
async fn fault_in_pages(connection: &mut SqliteConnection) -> Result<Option<String>, sql::Error> {
    let report: Vec<String> = sql::query_scalar("PRAGMA quick_check").fetch_all(connection).await?;
    Ok(report.into_iter().find(|line| line != "ok"))
}

/// Renames a file; returns `false` if there was none.
fn rename(from: &Path, to: &Path) -> io::Result<bool> {
    match fs::rename(from, to) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

/// Moves a file or folder into `folder`, if it exists.
fn move_into(path: &Path, folder: &Path) -> io::Result<()> {
    rename(path, &folder.join(path.file_name().unwrap_or_default()))?;
    Ok(())
}

/// Deletes all quarantined copies of the database at `path` but the newest `MAX_QUARANTINED`.
/// `latest` counts as the newest, even if the clock was set back.
fn delete_oldest(path: &Path, latest: &Path) -> io::Result<()> {
    let folder = path.parent().unwrap_or(Path::new("."));
    let prefix = with_suffix(Path::new(path.file_name().unwrap_or_default()), QUARANTINE_INFIX);
    let prefix = prefix.to_string_lossy();

    let mut quarantined_paths = Vec::new();
    for entry in fs::read_dir(folder)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        let is_companion = COMPANION_SUFFIXES.iter().any(|suffix| name.ends_with(suffix));
        if name.starts_with(&*prefix) && !is_companion {
            quarantined_paths.push(folder.join(name));
        }
    }

    // The names end with the zero-padded time of the quarantine, so they sort by age.
    quarantined_paths.sort_by_key(|path| (path.file_name() == latest.file_name(), path.clone()));
    for old_path in quarantined_paths.iter().rev().skip(MAX_QUARANTINED) {
        fs::remove_file(old_path)?;
        tracing::debug!(path = %old_path.display(), "deleted an old quarantined database");

        for suffix in COMPANION_SUFFIXES {
            if let Err(error) = fs::remove_file(with_suffix(old_path, suffix))
                && error.kind() != ErrorKind::NotFound
            {
                return Err(error);
            }
        }
    }

    // Syncing the folder also makes the caller's renames durable.
    #[cfg(unix)]
    fs::File::open(folder)?.sync_all()?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latest_quarantine_is_kept_after_the_clock_was_set_back() {
        let folder = tempfile::tempdir().unwrap();
        let paths = [1, 2, 3].map(|time| folder.path().join(format!("db-damaged-{time}")));
        for path in &paths {
            fs::write(path, "").unwrap();
        }

        delete_oldest(&folder.path().join("db"), &paths[0]).unwrap();

        assert_eq!(paths.map(|path| path.exists()), [true, false, true]);
    }
}
