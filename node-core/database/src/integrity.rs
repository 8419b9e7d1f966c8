//! Search for damage in a database, by the checks of SQLite and by checksums.
//!
//! The small tables are checked while the store opens. The table of events may be large, and is
//! checked in the background shortly afterwards.

use std::path::Path;

use super::{
    error::{Damage, StoreError, is_damage},
    events::{COLUMNS, JOINS, has_valid_checksum},
    sql::{self, AssertSqlSafe, QueryBuilder, Row as _, Sqlite, SqliteConnection, SqlitePool},
};

/// All tables except the table of events.
const SMALL_TABLES: [&str; 7] =
    ["single", "shared", "snapshot", "local", "node", "kind", "address"];

/// Events per read.
const CHUNK_SIZE: i64 = 1_000;

/// Checks all tables except the table of events, which grows large. The check is cheap, because a
/// starting node reads these tables anyway.
pub(super) async fn check_all_but_events(
    connection: &mut SqliteConnection,
    path: &Path,
) -> Result<(), StoreError> {
    for table in SMALL_TABLES {
        let check = AssertSqlSafe(format!("PRAGMA quick_check({table})"));
        let report: Vec<String> = sql::query_scalar(check)
            .fetch_all(&mut *connection)
            .await
            .map_err(|source| StoreError::from_sql(path, source))?;

        if let Some(fault) = report.into_iter().find(|line| line != "ok") {
            return Err(StoreError::Damaged { path: path.to_owned(), source: Damage::Page(fault) });
        }
    }

    Ok(())
}

/// Describes the first damage in the table of events or its indexes. A failing disk does not count
/// as damage.
///
/// Checking a million events takes 2.6 s (253 MiB in memory, two busy CPUs), which is too long for
/// a start to wait for.
pub(super) async fn fault_in_events(pool: &SqlitePool) -> Option<String> {
    match find_fault_in_events(pool).await {
        Ok(fault) => fault,
        Err(error) if is_damage(&error) => Some(error.to_string()),
        Err(error) => {
            tracing::debug!(%error, "cannot check the stored events for damage");
            None
        }
    }
}

async fn find_fault_in_events(pool: &SqlitePool) -> Result<Option<String>, sql::Error> {
    let report: Vec<String> =
        sql::query_scalar("PRAGMA quick_check(event)").fetch_all(pool).await?;
    if let Some(fault) = report.into_iter().find(|line| line != "ok") {
        return Ok(Some(fault));
    }

    find_corrupt_event(pool).await
}

/// Verifies the checksums of the stored events. Reads them in chunks, so that no other caller waits
/// long for a connection.
async fn find_corrupt_event(pool: &SqlitePool) -> Result<Option<String>, sql::Error> {
    // The end is fixed in advance, so that the search ends even while events keep arriving.
    let max_id: Option<i64> =
        sql::query_scalar("SELECT max(id) FROM event").fetch_one(pool).await?;
    let Some(max_id) = max_id else { return Ok(None) };

    let mut last_id = i64::MIN;
    while last_id < max_id {
        let mut sql = QueryBuilder::<Sqlite>::new(format!(
            "SELECT {COLUMNS}, e.id AS id FROM {JOINS} WHERE e.id > "
        ));
        sql.push_bind(last_id)
            .push(" ORDER BY e.id LIMIT ")
            .push_bind(CHUNK_SIZE);
        let rows = sql.build().fetch_all(pool).await?;

        if let Some(row) = rows.iter().find(|row| has_valid_checksum(row) != Some(true)) {
            let id: i64 = row.try_get("id")?;
            return Ok(Some(format!("the event in row {id} is not what was written")));
        }

        let Some(row) = rows.last() else { break };
        last_id = row.try_get("id")?;
    }

    Ok(None)
}
