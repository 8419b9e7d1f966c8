//! Formats of the database: the tables of the oldest readable one, and a migration step for each
//! later one.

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
const OLDEST: i64 = 6;
const TABLES: &str = include_str!("../migrations/0006_tables.sql");

/// Migration steps: step `n` leads from format `OLDEST + n` to the next.
///
/// An earlier version refuses a data folder because of the database, which is opened first. An
/// incompatible change of another file in the folder is therefore a step, too, if only `SELECT 1`.
pub(super) const STEPS: &[&str] = &[];

/// Format that this version writes.
#[expect(clippy::cast_possible_wrap, reason = "a handful of steps")]
pub(super) const FORMAT: i64 = OLDEST + STEPS.len() as i64;

/// Returns an error if the format `found` is not readable; 0 is an empty database.
pub(super) fn check(path: &Path, found: i64) -> Result<(), StoreError> {
    if found == 0 || (OLDEST..=FORMAT).contains(&found) {
        return Ok(());
    }
    Err(StoreError::Format { path: path.to_owned(), found, known: FORMAT })
}

/// Migrates the database behind `connection` to [`FORMAT`].
pub(super) async fn migrate(
    connection: &mut SqliteConnection,
    path: &Path,
) -> Result<(), StoreError> {
    let migrated = apply_migrations(connection, path, STEPS).await;
    migrated.map_err(|source| StoreError::at(path, source))
}

/// Applies the missing steps, each atomically. A database that is not empty is backed up first.
pub(super) async fn apply_migrations(
    connection: &mut SqliteConnection,
    path: &Path,
    steps: &[&'static str],
) -> Result<(), sql::Error> {
    let found = format(connection).await?;
    let all = (OLDEST..).zip(once(&TABLES).chain(steps));
    let missing: Vec<_> = all.filter(|(format, _)| *format > found).collect();
    if found > 0 && !missing.is_empty() {
        keep_copy(connection, &copy_of(path, found)).await?;
    }
    for (format, step) in missing {
        let mut transaction = connection.begin().await?;
        sql::raw_sql(*step).execute(&mut *transaction).await?;
        let mark = AssertSqlSafe(format!("PRAGMA user_version = {format}"));
        sql::raw_sql(mark).execute(&mut *transaction).await?;
        transaction.commit().await?;
    }
    Ok(())
}

/// Path of the backup of a database in an earlier format, which an earlier version can open.
pub(super) fn copy_of(path: &Path, format: i64) -> PathBuf {
    path.with_extension(format!("format-{format}.db"))
}

async fn keep_copy(connection: &mut SqliteConnection, copy: &Path) -> Result<(), sql::Error> {
    // A backup from before a crash may be incomplete.
    match std::fs::remove_file(copy) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error.into()),
        Ok(()) | Err(_) => {}
    }
    let copy = copy.to_string_lossy().into_owned();
    sql::query("VACUUM INTO ?").bind(copy).execute(connection).await?;
    Ok(())
}

/// Returns the format of the database; 0 is an empty one.
pub(super) async fn format(connection: &mut SqliteConnection) -> Result<i64, sql::Error> {
    sql::query_scalar("PRAGMA user_version").fetch_one(connection).await
}
