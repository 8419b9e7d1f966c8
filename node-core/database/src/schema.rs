//! Formats of the database, and migrations between them.
//!
//! The *format* is a version number, kept in SQLite's `user_version`. A new database gets the
//! tables of the oldest readable format, and then passes through the same migration steps as an
//! existing database.

use std::{
    io::ErrorKind,
    iter::once,
    path::{Path, PathBuf},
};

use super::{
    error::StoreError,
    sql::{self, AssertSqlSafe, Connection as _, SqliteConnection},
};

/// Oldest readable format.
pub(super) const OLDEST_FORMAT: i64 = 12;
/// Statements that create the tables of `OLDEST_FORMAT`.
const TABLES: &str = include_str!("../migrations/0012_tables.sql");

/// Migration steps: step `n` leads from format `OLDEST_FORMAT + n` to the next.
///
/// This format also guards the rest of the data folder: a node opens the database first, and an
/// older Covey stops when it finds a newer format. So if you change any other file in the folder
/// incompatibly, add a step here too, even if it is only `SELECT 1`.
///
/// In that case, also raise the format of the recovery file. Otherwise a user could get around the
/// guard with `covey node store refill`, which replaces only the database and the Raft stores, and
/// the older Covey would go on to read the changed file.
pub(super) const STEPS: &[&str] = &[];

/// Format that this version writes.
#[expect(clippy::cast_possible_wrap, reason = "a handful of steps")]
pub(super) const FORMAT: i64 = OLDEST_FORMAT + STEPS.len() as i64;

/// Returns an error if the format `found` is not readable; 0 is an empty database.
pub(super) fn check(path: &Path, found: i64) -> Result<(), StoreError> {
    if found == 0 || (OLDEST_FORMAT..=FORMAT).contains(&found) {
        return Ok(());
    }

    Err(StoreError::Format { path: path.to_owned(), found, known: FORMAT })
}

/// Migrates the database behind `connection` to [`FORMAT`].
pub(super) async fn migrate(
    connection: &mut SqliteConnection,
    path: &Path,
) -> Result<(), StoreError> {
    apply_migrations(connection, path, STEPS)
        .await
        .map_err(|source| StoreError::from_sql(path, source))
}

/// Applies the missing steps, each atomically. A database that is not empty is backed up first.
pub(super) async fn apply_migrations(
    connection: &mut SqliteConnection,
    path: &Path,
    steps: &[&'static str],
) -> Result<(), sql::Error> {
    let current_format = format(connection).await?;

    // Each step is paired with the format it leads to. Creating the tables is the first step.
    let all_steps = once(&TABLES).chain(steps);
    let missing_steps: Vec<_> = (OLDEST_FORMAT..)
        .zip(all_steps)
        .filter(|(format, _)| *format > current_format)
        .collect();

    if current_format > 0 && !missing_steps.is_empty() {
        tracing::info!(from = current_format, "migrating the database to a later format");
        write_backup(connection, &copy_of(path, current_format)).await?;
    }

    for (format, step) in missing_steps {
        let mut transaction = connection.begin().await?;
        sql::raw_sql(*step).execute(&mut *transaction).await?;
        let set_version = AssertSqlSafe(format!("PRAGMA user_version = {format}"));
        sql::raw_sql(set_version).execute(&mut *transaction).await?;
        transaction.commit().await?;
    }

    Ok(())
}

/// Path of the backup of a database in an earlier format, which an earlier version can open.
pub(super) fn copy_of(path: &Path, format: i64) -> PathBuf {
    path.with_extension(format!("format-{format}.db"))
}

async fn write_backup(
    connection: &mut SqliteConnection,
    backup_path: &Path,
) -> Result<(), sql::Error> {
    // A backup from before a crash may be incomplete.
    if let Err(error) = std::fs::remove_file(backup_path)
        && error.kind() != ErrorKind::NotFound
    {
        return Err(error.into());
    }

    let backup_path = backup_path.to_string_lossy().into_owned();
    sql::query("VACUUM INTO ?")
        .bind(backup_path)
        .execute(connection)
        .await?;
    Ok(())
}

/// Returns the format of the database; 0 is an empty one.
pub(super) async fn format(connection: &mut SqliteConnection) -> Result<i64, sql::Error> {
    sql::query_scalar("PRAGMA user_version").fetch_one(connection).await
}
