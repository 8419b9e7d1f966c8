//! Rehearsal of [`Store::open`](crate::Store::open), which changes no file of the store.
//!
//! The database is read in place where SQLite can do so without creating files, because it may have
//! a gigabyte. Only a migration, or the recovery from a crash, needs a copy.

use std::path::Path;

use covey_node_logic::node::StoredState;
use covey_types::NodeId;

use super::{
    error::StoreError,
    integrity,
    load::load,
    open::{base_options, check_content},
    recovery_file::RecoveryFileWriter,
    schema,
    sql::{self, ConnectOptions as _, Connection as _, SqliteConnection},
    upgrade,
};

/// Database for [`rehearse_open`].
#[derive(Clone, Copy, Debug)]
pub struct Rehearsal<'a> {
    /// Path of the database.
    pub path: &'a Path,
    /// Id of the node that owns the database.
    pub own_id: NodeId,
    /// `true` if a node has the database open.
    pub is_in_use: bool,
    /// Empty folder for copies, which the caller deletes.
    pub scratch: &'a Path,
}

/// Returns the data with which the node would start, after all migrations; `None` if it would
/// create a database.
///
/// # Errors
///
/// Those of [`Store::open`](crate::Store::open).
pub async fn rehearse_open(rehearsal: Rehearsal<'_>) -> Result<Option<StoredState>, StoreError> {
    rehearse_with(rehearsal, schema::STEPS).await
}

/// Rehearses the opening by a version with the migrations `steps`.
pub(super) async fn rehearse_with(
    rehearsal: Rehearsal<'_>,
    steps: &[&'static str],
) -> Result<Option<StoredState>, StoreError> {
    let mut result = read(rehearsal, steps).await;

    // A fault of the content concerns the original, even if it was found in a copy.
    if let Err(StoreError::Damaged { path, .. } | StoreError::Format { path, .. }) = &mut result {
        *path = rehearsal.path.with_file_name(upgrade::name_of(path));
    }
    result
}

async fn read(
    Rehearsal { path, own_id, is_in_use, scratch }: Rehearsal<'_>,
    steps: &[&'static str],
) -> Result<Option<StoredState>, StoreError> {
    let copy = scratch.join(upgrade::name_of(path));
    let copy_error = |source| StoreError::from_sql(&copy, source);

    let [_, log, journal, _] = upgrade::files_of(path);
    let is_unsettled = log.exists() || journal.exists() || upgrade::is_pending(path);
    let needs_recovery = is_unsettled && !is_in_use;
    let (source, options) = if needs_recovery {
        upgrade::copy_undone(path, scratch).map_err(|error| copy_error(error.into()))?;
        (copy.as_path(), base_options(&copy))
    } else {
        (path, base_options(path).read_only(true).immutable(!is_in_use))
    };

    // The recovery file comes first, because a running node could otherwise move it ahead of what
    // is read from the database.
    let mut recovery_file = RecoveryFileWriter::find(source, own_id)?;
    if !source.exists() {
        return Ok(None);
    }

    let sql_error = |error| StoreError::from_sql(source, error);
    let mut connection = options.connect().await.map_err(sql_error)?;
    let format = check_content(&mut connection, source, &recovery_file).await?;
    if format == 0 {
        return Ok(None);
    }

    if schema::needs_migration(format, steps) {
        upgrade::check_room(path)?;
        if !needs_recovery {
            connection = continue_in_copy(connection, &copy).await.map_err(copy_error)?;
        }
        schema::migrate(&mut connection, steps).await.map_err(copy_error)?;
    }

    integrity::check_all_but_events(&mut connection, source).await?;
    let stored = load(&mut connection, source).await?;
    recovery_file.verify_and_adopt(source, &stored)?;
    connection.close().await.map_err(sql_error)?;
    Ok(Some(stored))
}

/// Copies a consistent state of a database to `copy`, and returns a connection to the copy.
async fn continue_in_copy(
    mut connection: SqliteConnection,
    copy: &Path,
) -> Result<SqliteConnection, sql::Error> {
    sql::query("VACUUM INTO ?")
        .bind(copy.to_string_lossy().into_owned())
        .execute(&mut connection)
        .await?;
    connection.close().await?;

    base_options(copy).connect().await
}
