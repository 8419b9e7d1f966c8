//! Cost of snapshots for a SQLite database of 1 GiB that gets one small row each second.
//!
//! One node runs the program. The figures depend on whether `TMPDIR` has reflinks.
//!
//! - `large_paused`: share of the time for which the program is paused, if it closes the database
//!   after each row. Each row then changes the large file.
//! - `large_read`: bytes that the node reads per snapshot, including those of its own files.
//! - `large_interval`: time between two snapshots.
//! - `large_wal_paused`, `large_wal_read`, `large_wal_interval`: the same if the program keeps the
//!   database open, so that only its log changes.

use std::time::Duration;

use tokio::time::sleep;

use super::agent::DataAgent;
use crate::{
    error::BenchError,
    figure::Report,
    machine::{float, read_mib},
    node::{Node, NodeNetwork},
    site::{Discovery, Site},
};

/// Script of the agent. It builds the database in the folder `SITE`, where no snapshot reads it.
const SCRIPT: &str = r#"exec python3 -c '
import os, sqlite3, time
db = sqlite3.connect("SITE/db", isolation_level=None)
db.executescript("pragma journal_mode = off; pragma synchronous = off; create table t (b)")
for _ in range(1024):
    db.execute("insert into t values (?)", [os.urandom(1 << 20)])
db.executescript("pragma synchronous = full; pragma journal_mode = wal")
db.close()
os.rename("SITE/db", "db")

db = sqlite3.connect("db")
for _ in range(3600):
    db.executescript("insert into t values (1)")
    AFTER_ROW
    time.sleep(1)
'"#;
const DATABASE_BYTES: u64 = 1 << 30;
/// Time for which the node's store stays empty. The node begins its weekly verification 15 s after
/// its start, and would read an earlier snapshot at 4 MiB/s throughout the measurement.
const VERIFICATION_WAIT: Duration = Duration::from_secs(20);
/// Time after the first snapshot in which a new file may be read again.
const WARM_UP: Duration = Duration::from_secs(12);
/// Least duration of a measurement, which ends with a snapshot.
const MIN_SPAN: Duration = Duration::from_secs(45);

pub(crate) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let names = ["large_wal_paused", "large_wal_read", "large_wal_interval"];
    measure_program(report, names, "pass").await?;

    let names = ["large_paused", "large_read", "large_interval"];
    measure_program(report, names, r#"db.close(); db = sqlite3.connect("db")"#).await
}

/// Measures a program that runs the Python statement `after_row` after each row.
async fn measure_program(
    report: &mut Report,
    [paused_name, read_name, interval_name]: [&'static str; 3],
    after_row: &str,
) -> Result<(), BenchError> {
    let site = Site::new()?;
    let mut node = Node::new(&site, "one", Discovery::Disabled, NodeNetwork::Here)?;
    node.start().await?;
    sleep(VERIFICATION_WAIT).await;

    let pid = node.pid()?;
    let nodes = [node];
    let script = SCRIPT
        .replace("AFTER_ROW", after_row)
        .replace("SITE", &site.path().to_string_lossy());
    let agent = DataAgent::start(&site, &nodes, "database", &script).await?;

    let (first, _) = agent.local_snapshot_after(Duration::ZERO, DATABASE_BYTES).await?;
    let (start, mut pause) = agent.local_snapshot_after(first + WARM_UP, DATABASE_BYTES).await?;
    let mib_before = read_mib(pid)?;

    // A pause belongs to the interval that follows it, because it decides the length of that one.
    let mut end = start;
    let mut paused = Duration::ZERO;
    let mut count = 0_u32;
    while end < start + MIN_SPAN {
        paused += pause;
        count += 1;
        (end, pause) = agent.local_snapshot_after(end, DATABASE_BYTES).await?;
    }

    let span = end.saturating_sub(start);
    report.median(paused_name, "%", &[100.0 * paused.div_duration_f64(span)]);
    report.median(read_name, "MiB", &[(read_mib(pid)? - mib_before) / float(count)]);
    report.median(interval_name, "s", &[(span / count).as_secs_f64()]);
    Ok(())
}
