//! Search for damage in a database, by the checks of SQLite and by checksums.

use std::path::Path;

use super::{
    error::{Damage, StoreError, is_damage},
    events::{COLUMNS, JOINS, has_valid_checksum},
    sql::{self, AssertSqlSafe, QueryBuilder, Row as _, Sqlite, SqliteConnection, SqlitePool},
};

/// All tables except the table of events.
const SMALL: [&str; 7] = ["single", "shared", "snapshot", "local", "node", "kind", "address"];

/// Events per read.
const CHUNK_SIZE: i64 = 1_000;

/// Checks all tables except the table of events, which grows large; the start reads them anyway.
pub(super) async fn check_all_but_events(
    from: &mut SqliteConnection,
    path: &Path,
) -> Result<(), StoreError> {
    for table in SMALL {
        let check = AssertSqlSafe(format!("PRAGMA quick_check({table})"));
        let report: Vec<String> = sql::query_scalar(check)
            .fetch_all(&mut *from)
            .await
            .map_err(|source| StoreError::at(path, source))?;
        if let Some(fault) = report.into_iter().find(|line| line != "ok") {
            let path = path.to_owned();
            let source = Damage::Page(fault);
            return Err(StoreError::Damaged { path, source });
        }
    }
    Ok(())
}

/// Describes the first damage in the table of events or its indexes. A failing disk does not count
/// as damage. A million events take 2.6 s (253 MiB in memory, two busy CPUs), which is too long for
/// every start.
pub(super) async fn fault_in_events(from: &SqlitePool) -> Option<String> {
    match find_fault_in_events(from).await {
        Ok(fault) => fault,
        Err(error) => is_damage(&error).then(|| error.to_string()),
    }
}

async fn find_fault_in_events(from: &SqlitePool) -> Result<Option<String>, sql::Error> {
    let report: Vec<String> =
        sql::query_scalar("PRAGMA quick_check(event)").fetch_all(from).await?;
    let fault = report.into_iter().find(|line| line != "ok");
    Ok(if fault.is_some() { fault } else { find_corrupt_event(from).await? })
}

/// Reads the current events in pieces, so that no caller waits long for a connection.
async fn find_corrupt_event(from: &SqlitePool) -> Result<Option<String>, sql::Error> {
    let end: Option<i64> = sql::query_scalar("SELECT max(id) FROM event").fetch_one(from).await?;
    let mut last = i64::MIN;
    while end.is_some_and(|end| last < end) {
        let mut sql = QueryBuilder::<Sqlite>::new(format!(
            "SELECT {COLUMNS}, e.id AS id FROM {JOINS} WHERE e.id > "
        ));
        sql.push_bind(last).push(" ORDER BY e.id LIMIT ").push_bind(CHUNK_SIZE);
        let rows = sql.build().fetch_all(from).await?;
        if let Some(row) = rows.iter().find(|row| has_valid_checksum(row) != Some(true)) {
            let id: i64 = row.try_get("id")?;
            return Ok(Some(format!("the event in row {id} is not what was written")));
        }
        let Some(row) = rows.last() else { break };
        last = row.try_get("id")?;
    }
    Ok(None)
}
