//! Formats of the database, and migrations between them.
//!
//! The *format* is a version number, kept in SQLite's `user_version`. A new database gets the
//! tables of the oldest readable format, and then passes through the same migration steps as an
//! existing database.

use std::{iter::once, path::Path};

use super::{
    error::StoreError,
    sql::{self, AssertSqlSafe, Connection as _, SqliteConnection},
};

/// Format of the first release. It never rises, because every version reads the data of all releases.
pub(super) const OLDEST_FORMAT: i64 = 13;
/// Statements that create the tables of `OLDEST_FORMAT`.
const TABLES: &str = include_str!("../migrations/0013_tables.sql");

/// Migration steps: step `n` leads from format `OLDEST_FORMAT + n` to the next.
///
/// This format also guards the rest of the data folder: a node opens the database first, and an
/// older Covey stops when it finds a newer format. So if older versions must not read some other
/// file in the folder, add a step here too, even if it is only `SELECT 1`.
///
/// A released step never changes. "Formats" in `docs/internals/storage.md` has the other rules.
pub(super) const STEPS: &[&str] = &[
    // The state of agents is in data sets. Format 13 would start them from the table `snapshot`.
    "SELECT 1",
];

/// Format that this version writes.
#[expect(clippy::cast_possible_wrap, reason = "a handful of steps")]
pub const FORMAT: i64 = OLDEST_FORMAT + STEPS.len() as i64;

/// Returns an error if the format `found` is not readable; 0 is an empty database.
pub(super) fn check(path: &Path, found: i64) -> Result<(), StoreError> {
    if found == 0 || (OLDEST_FORMAT..=FORMAT).contains(&found) {
        return Ok(());
    }

    Err(StoreError::Format { path: path.to_owned(), found, known: FORMAT })
}

/// Returns `true` if a database in the format `found` has content, and lacks some of `steps`.
pub(super) fn needs_migration(found: i64, steps: &[&str]) -> bool {
    usize::try_from(found - OLDEST_FORMAT).is_ok_and(|applied| applied < steps.len())
}

/// Applies those of `steps` that the database lacks, each atomically.
pub(super) async fn migrate(
    connection: &mut SqliteConnection,
    steps: &[&'static str],
) -> Result<(), sql::Error> {
    let current_format = format(connection).await?;

    // Each step is paired with the format it leads to. Creating the tables is the first step.
    let all_steps = once(&TABLES).chain(steps);
    let missing_steps: Vec<_> = (OLDEST_FORMAT..)
        .zip(all_steps)
        .filter(|(format, _)| *format > current_format)
        .collect();

    for (format, step) in missing_steps {
        let mut transaction = connection.begin().await?;
        sql::raw_sql(*step).execute(&mut *transaction).await?;
        let set_version = AssertSqlSafe(format!("PRAGMA user_version = {format}"));
        sql::raw_sql(set_version).execute(&mut *transaction).await?;
        transaction.commit().await?;
    }

    Ok(())
}

/// Returns the format of the database; 0 is an empty one.
pub(super) async fn format(connection: &mut SqliteConnection) -> Result<i64, sql::Error> {
    sql::query_scalar("PRAGMA user_version").fetch_one(connection).await
}
