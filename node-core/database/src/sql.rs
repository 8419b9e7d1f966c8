//! SQLite client: the parts of sqlx that the store uses.

pub(super) use sqlx::{
    AssertSqlSafe, ConnectOptions, Connection, Error, QueryBuilder, Row, SqlSafeStr, query,
    query_as, query_scalar, raw_sql,
    sqlite::{
        Sqlite, SqliteAutoVacuum, SqliteConnectOptions, SqliteConnection, SqliteJournalMode,
        SqlitePool, SqlitePoolOptions, SqliteRow, SqliteSynchronous,
    },
};
