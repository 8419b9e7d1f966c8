//! Quarantine of a damaged database, while no node uses it.

use std::{
    fs,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

use covey_core::records::{SharedKey, SharedValue};
use covey_types::{Incarnation, NodeId, Wall};

use super::{
    error::{Damage, StoreError},
    load::load,
    open::{check_existing, common},
    recovery_file::{FoundRecoveryFile, RecoveryFile, RecoveryFileWriter, other_format},
    schema,
    sql::{self, SqliteConnection, SqlitePool},
    statistics,
};

/// Separates the name of a database from the time of its quarantine.
const MARK: &str = "-damaged-";
/// Quarantined databases that are kept for inspection.
const MAX_QUARANTINED: usize = 2;
/// Files that SQLite keeps beside a database.
const COMPANIONS: [&str; 2] = ["-wal", "-shm"];

/// Quarantined database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuarantinedDatabase {
    /// New path; `None` if there was no file left.
    pub path: Option<PathBuf>,
    /// Set if the node will still know its cluster. Otherwise the node starts a new one.
    pub knows_cluster: bool,
    /// Set if other members are known, which hold the shared data.
    pub others_fill: bool,
}

/// Error of a quarantine.
#[derive(Debug, thiserror::Error)]
pub enum QuarantineDatabaseError {
    /// The database is not damaged. Nothing changed.
    #[error("the database is not damaged")]
    Whole,
    /// See the cause. Nothing changed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The operating system denied the operation; try again.
    #[error("the database cannot be moved")]
    Io(#[from] io::Error),
}

/// Renames the damaged database of node `me` at `path`, so that the next start creates an empty
/// one.
///
/// Deletes the oldest quarantined databases. `now` replaces the numbers that were lost with the
/// recovery file: no node starts every millisecond, or records a million events per second.
///
/// # Errors
///
/// See [`QuarantineDatabaseError`].
pub async fn quarantine_database(
    path: &Path,
    me: NodeId,
    now: Wall,
) -> Result<QuarantinedDatabase, QuarantineDatabaseError> {
    match examine(path, me).await {
        Ok(()) => return Err(QuarantineDatabaseError::Whole),
        Err(StoreError::Damaged { .. }) => {}
        Err(error) => return Err(error.into()),
    }
    let file = RecoveryFile::path_for(path);
    let kept = match RecoveryFile::read(&file)? {
        FoundRecoveryFile::Whole(kept) => *kept,
        FoundRecoveryFile::Other(found) => return Err(other_format(file, found).into()),
        FoundRecoveryFile::Nothing | FoundRecoveryFile::Damaged => RecoveryFile {
            incarnation: Incarnation(now.0),
            events: now.0.saturating_mul(1_000),
            ..RecoveryFile::default()
        },
    };
    let knows_cluster = kept.profile.is_some();
    let others_fill = kept.members.iter().any(|(key, (_, value))| {
        matches!(key, SharedKey::Member(node) if *node != me) && *value != SharedValue::Deleted
    });
    // The recovery file is marked first, because a missing database is refused without that mark.
    RecoveryFile { aside: true, ..kept }.write(&file)?;
    let quarantine_path = named(path, &format!("{MARK}{:016}", now.0));
    let moved = rename(path, &quarantine_path)?;
    for companion in COMPANIONS {
        rename(&named(path, companion), &named(&quarantine_path, companion))?;
    }
    forget_oldest(path)?;
    Ok(QuarantinedDatabase { path: moved.then_some(quarantine_path), knows_cluster, others_fill })
}

/// Reads the whole database.
async fn examine(path: &Path, me: NodeId) -> Result<(), StoreError> {
    let mut recovery_file = RecoveryFileWriter::find(path, me)?;
    if !path.exists() {
        return Ok(());
    }
    check_existing(path, &recovery_file).await?;
    let fail = |source| StoreError::at(path, source);
    let damaged = |source| Err(StoreError::Damaged { path: path.to_owned(), source });
    let pool = SqlitePool::connect_lazy_with(common(path).read_only(true));
    let mut connection = pool.acquire().await.map_err(fail)?;
    if let Some(fault) = fault_in_pages(&mut connection).await.map_err(fail)? {
        return damaged(Damage::Page(fault));
    }
    if schema::format(&mut connection).await.map_err(fail)? < schema::FORMAT {
        return Ok(());
    }
    let loaded = load(&mut connection, path).await?;
    recovery_file.compare(path, &loaded)?;
    drop(connection);
    let check = match statistics::check(&pool).await {
        Ok(check) => check,
        Err(error) => return damaged(Damage::Page(error.to_string())),
    };
    pool.close().await;
    check.faults.into_iter().next().map_or(Ok(()), |fault| damaged(Damage::Page(fault)))
}

async fn fault_in_pages(from: &mut SqliteConnection) -> Result<Option<String>, sql::Error> {
    let report: Vec<String> = sql::query_scalar("PRAGMA quick_check").fetch_all(from).await?;
    Ok(report.into_iter().find(|line| line != "ok"))
}

fn named(path: &Path, end: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(end);
    PathBuf::from(name)
}

/// Renames a file; returns `false` if there was none.
fn rename(from: &Path, to: &Path) -> io::Result<bool> {
    match fs::rename(from, to) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

fn forget_oldest(path: &Path) -> io::Result<()> {
    let folder = path.parent().unwrap_or(Path::new("."));
    let prefix = named(Path::new(path.file_name().unwrap_or_default()), MARK);
    let prefix = prefix.to_string_lossy();
    let mut before = Vec::new();
    for entry in fs::read_dir(folder)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        let is_companion = COMPANIONS.iter().any(|end| name.ends_with(end));
        if name.starts_with(&*prefix) && !is_companion {
            before.push(folder.join(name));
        }
    }
    before.sort();
    for oldest in before.iter().rev().skip(MAX_QUARANTINED) {
        fs::remove_file(oldest)?;
        for companion in COMPANIONS.map(|end| named(oldest, end)) {
            match fs::remove_file(companion) {
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
                Ok(()) | Err(_) => {}
            }
        }
    }
    #[cfg(unix)]
    fs::File::open(folder)?.sync_all()?;
    Ok(())
}
