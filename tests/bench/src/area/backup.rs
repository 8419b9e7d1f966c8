//! Backups of one node to a folder.
//!
//! Figures:
//!
//! - `first`: time from the set-up until 1 GiB in 20,000 files is backed up and read back, relative
//!   to `restic backup` into a new repository.
//! - `unchanged`: the same for the next run, in which no file has changed.
//! - `peak_rss`: greatest memory of the node above its rest, during a first backup of 5 GiB.
//!   `rss_after` is the part that remains afterwards.

use std::{
    fs, io,
    path::Path,
    time::{Duration, Instant},
};

use serde_json::{Value, json};
use tokio::time::sleep;

use super::{
    NO_PEERS, RUNS, cluster,
    data::{IDLE_SCRIPT, agent::DataAgent, time_restic, time_restic_backup, write_random},
};
use crate::{
    error::BenchError,
    figure::{Report, ratios},
    machine::{ms, peak_mib, reset_peak, resident_mib},
    node::Node,
    site::Site,
    wait::until,
};

const GIB: u64 = 1 << 30;
const FILES: u64 = 20_000;
const FILES_PER_FOLDER: u64 = 100;
const BACKUP_TIMEOUT: Duration = Duration::from_secs(180);
const CHECK_INTERVAL: Duration = Duration::from_millis(20);

pub(super) async fn measure(report: &mut Report, peers: bool) -> Result<(), BenchError> {
    let site = Site::new()?;
    let mut nodes = cluster(&site, &["one"]).await?;
    let files = site.path().join("small");
    add_agent(&site, &nodes, &files, FILES, GIB).await?;
    for node in &nodes {
        measure_times(report, node, &files, peers).await?;
    }

    add_agent(&site, &nodes, &site.path().join("large"), 64, 4 * GIB).await?;
    for node in &mut nodes {
        measure_memory(report, node, &site.path().join("backup")).await?;
    }
    Ok(())
}

async fn measure_times(
    report: &mut Report,
    node: &Node,
    files: &Path,
    peers: bool,
) -> Result<(), BenchError> {
    let (mut first, mut unchanged) = (Vec::new(), Vec::new());
    let (mut restic_first, mut restic_unchanged) = (Vec::new(), Vec::new());

    // Writing the files has warmed the caches, so every run counts.
    for _ in 0..RUNS {
        let repository = files.with_extension("covey");
        first.push(time_first_backup(node, &repository).await?);
        unchanged.push(time_backup(node, "backup.now", &json!({})).await?);
        node.ask("backup.off", &json!({})).await?;
        remove(&repository)?;

        if peers && let Some(time) = time_restic_backup(files).await? {
            restic_first.push(time);
            restic_unchanged.extend(time_restic(files, &["backup", "."]).await?);
            remove(&files.with_extension("restic"))?;
        }
    }

    if restic_first.is_empty() {
        report.absent("first", NO_PEERS);
        report.absent("unchanged", NO_PEERS);
    }
    report.median("first_time", "ms", &first);
    report.median("restic_first_time", "ms", &restic_first);
    report.median("first", "ratio", &ratios(&first, &restic_first));
    report.median("unchanged_time", "ms", &unchanged);
    report.median("restic_unchanged_time", "ms", &restic_unchanged);
    report.median("unchanged", "ratio", &ratios(&unchanged, &restic_unchanged));
    Ok(())
}

async fn measure_memory(
    report: &mut Report,
    node: &mut Node,
    repository: &Path,
) -> Result<(), BenchError> {
    // Memory that the allocator has kept from earlier runs would count as rest.
    node.kill()?;
    node.start().await?;
    let pid = node.pid()?;
    let rest = resident_mib(pid)?;
    reset_peak(pid)?;

    time_first_backup(node, repository).await?;
    report.median("peak_rss", "MiB", &[peak_mib(pid)? - rest]);
    report.median("rss_after", "MiB", &[resident_mib(pid)? - rest]);
    Ok(())
}

async fn time_first_backup(node: &Node, repository: &Path) -> Result<f64, BenchError> {
    time_backup(node, "backup.setup", &json!({ "target": { "repository": repository } })).await
}

/// Returns the milliseconds from a command until the backup that it starts is complete.
async fn time_backup(node: &Node, command: &str, arguments: &Value) -> Result<f64, BenchError> {
    let started_at = Instant::now();
    node.ask(command, arguments).await?;
    let status = until("the backup ends", BACKUP_TIMEOUT, async || {
        sleep(CHECK_INTERVAL).await;
        let status = node
            .ask("backup.status", &json!({}))
            .await
            .map_err(|error| error.to_string())?;
        if status.get("progress").is_none_or(Value::is_null) {
            Ok(status)
        } else {
            Err(status.to_string())
        }
    })
    .await?;

    if status.pointer("/last_run/outcome").and_then(Value::as_str) != Some("complete") {
        return Err(BenchError::Refused {
            command: command.to_owned(),
            answer: status.to_string(),
        });
    }
    Ok(ms(started_at.elapsed()))
}

/// Writes `count` files of `bytes` in total into `files`, and adds a stopped agent with a snapshot
/// of them.
async fn add_agent(
    site: &Site,
    nodes: &[Node],
    files: &Path,
    count: u64,
    bytes: u64,
) -> Result<(), BenchError> {
    let links = files.with_extension("links");
    write_files(files, &links, count, bytes.div_ceil(count))
        .map_err(BenchError::io("write files"))?;

    let name = files.file_name().unwrap_or_default().to_string_lossy();
    let agent = DataAgent::start(site, nodes, &name, IDLE_SCRIPT).await?;
    agent.receive(&links)?;
    agent.stop().await?;
    agent.await_local_snapshot(bytes).await?;

    // Neither measured program is to pay for these writes.
    let synced = tokio::process::Command::new("sync")
        .arg("-f")
        .arg(files)
        .status()
        .await;
    synced.map(drop).map_err(BenchError::io("sync files"))
}

/// Writes files for restic, and hard links to them for the agent.
fn write_files(files: &Path, links: &Path, count: u64, size: u64) -> io::Result<()> {
    for number in 0..count {
        let folder = (number / FILES_PER_FOLDER).to_string();
        fs::create_dir_all(files.join(&folder))?;
        fs::create_dir_all(links.join(&folder))?;

        let path = Path::new(&folder).join(number.to_string());
        write_random(&files.join(&path), size)?;
        fs::hard_link(files.join(&path), links.join(&path))?;
    }
    Ok(())
}

fn remove(repository: &Path) -> Result<(), BenchError> {
    fs::remove_dir_all(repository).map_err(BenchError::io("remove a repository"))
}
