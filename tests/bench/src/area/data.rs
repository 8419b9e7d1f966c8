//! Snapshots of data folders, with default options: their cost for the program, the network and a move.
//!
//! Figures:
//!
//! - `pause`: time for which a snapshot suspends a program that keeps changing 1 % of 1,024 files,
//!   a gibibyte in total. `pause_one_file` is the same for a single file.
//! - `age`: greatest age of the newest snapshot on another node, and thus the most work that a kill
//!   can lose.
//! - `first_copy`: time until 20,000 new files are synced on a second node, relative to `restic
//!   backup`.
//! - `small_change`: all traffic of the nodes from the change of one line among 50,000 files until
//!   a second node has the change.
//! - `move_gap`: time between two instances of a program with these files. `move_gap_one_file` is
//!   the same with one changed page in a file of 2 GiB.

pub(super) mod agent;
pub(super) mod large_database;
pub(super) mod sync;

use std::{
    fs::{self, File},
    io::{self, ErrorKind, Read as _},
    path::Path,
    process::Stdio,
    time::{Duration, Instant},
};

use tokio::process::Command;

use self::agent::DataAgent;
use super::{NO_PEERS, RUNS, cluster};
use crate::{
    error::BenchError,
    figure::{Report, ratios},
    machine::{float, loopback_bytes, ms, shared_now},
    node::Node,
    site::Site,
};

const NODES: [&str; 3] = ["one", "two", "three"];
const MANY_FILES_SCRIPT: &str = "
for file in $(seq 1024); do head -c 1M /dev/urandom > $file; done
while sleep 0.1; do for file in $(seq 10); do head -c 1M /dev/urandom > $file; done; done
";
const ONE_FILE_SCRIPT: &str = "
head -c 1G /dev/urandom > file
while sleep 0.1; do dd if=/dev/urandom of=file bs=1M count=10 conv=notrunc status=none; done
";
pub(super) const IDLE_SCRIPT: &str = "sleep 3600 & wait";
/// Minimum size of a snapshot of the whole folder, in bytes: a gibibyte less one file, which the
/// program may be rewriting.
const MIN_SNAPSHOT_BYTES: u64 = (1 << 30) - (1 << 20);
/// Size of a small file, in bytes.
const SMALL_FILE_BYTES: u64 = 2_000;
/// Numbers of small files for the first copy, and for changes.
const NEW_FILES: u64 = 20_000;
const MANY_FILES: u64 = 50_000;
/// Size of the file that moves, in bytes.
const LARGE_FILE_BYTES: u64 = 2 << 30;

pub(super) async fn measure(
    report: &mut Report,
    private: bool,
    peers: Option<&Path>,
) -> Result<(), BenchError> {
    measure_first_copy(report, peers.is_some()).await?;
    measure_many_files(report, private).await?;
    let (pauses, ages) = measure_snapshots(MANY_FILES_SCRIPT).await?;
    report.median("pause", "ms", &pauses);
    report.median("age", "s", &ages);
    measure_large_file(report).await?;
    report.median("pause_one_file", "ms", &measure_snapshots(ONE_FILE_SCRIPT).await?.0);
    Ok(())
}

/// Runs `script` as an agent, and observes the snapshots that follow the first complete snapshot.
///
/// Returns the pause of each snapshot in milliseconds, and the age in seconds that the previous
/// snapshot had reached when the new one was on a second node.
async fn measure_snapshots(script: &str) -> Result<(Vec<f64>, Vec<f64>), BenchError> {
    let site = Site::new()?;
    let nodes = cluster(&site, &NODES).await?;
    let agent = DataAgent::start(&site, &nodes, "changing", script).await?;
    let mut previous_snapshot = agent.snapshot_after(Duration::ZERO, MIN_SNAPSHOT_BYTES).await?;
    let mut pauses = Vec::new();
    let mut ages = Vec::new();
    for _ in 0..RUNS {
        let snapshot = agent
            .snapshot_after(previous_snapshot.taken_at, MIN_SNAPSHOT_BYTES)
            .await?;
        pauses.push(ms(snapshot.pause));
        ages.push(shared_now().saturating_sub(previous_snapshot.taken_at).as_secs_f64());
        previous_snapshot = snapshot;
    }
    Ok((pauses, ages))
}

async fn measure_first_copy(report: &mut Report, peers: bool) -> Result<(), BenchError> {
    let site = Site::new()?;
    let nodes = cluster(&site, &NODES).await?;
    let mut covey_times = Vec::new();
    let mut restic_times = Vec::new();
    for run in 0..=RUNS {
        let files = site.path().join(format!("files-{run}"));
        write_small_files(&files, NEW_FILES).map_err(BenchError::io("write files"))?;
        let restic_time = if peers { time_restic_backup(&files).await? } else { None };
        restic_times.extend(restic_time.filter(|_| run > 0));
        let time = copy_once(&site, &nodes, &files).await?;
        covey_times.extend((run > 0).then_some(time));
    }
    if restic_times.is_empty() {
        report.absent("first_copy", NO_PEERS);
    }
    report.median("first_copy_time", "ms", &covey_times);
    report.median("restic_time", "ms", &restic_times);
    report.median("first_copy", "ratio", &ratios(&covey_times, &restic_times));
    Ok(())
}

/// Moves `files` into the folder of a new agent. Returns the milliseconds until a second node has them.
async fn copy_once(site: &Site, nodes: &[Node], files: &Path) -> Result<f64, BenchError> {
    let name = files.file_name().unwrap_or_default().to_string_lossy();
    let agent = DataAgent::start(site, nodes, &name, IDLE_SCRIPT).await?;
    let started_at = Instant::now();
    agent.receive(files)?;
    // A stop takes a snapshot at once, without waiting for the snapshot interval.
    agent.stop().await?;
    agent
        .snapshot_after(Duration::ZERO, NEW_FILES * SMALL_FILE_BYTES)
        .await?;
    Ok(ms(started_at.elapsed()))
}

async fn measure_many_files(report: &mut Report, private: bool) -> Result<(), BenchError> {
    let site = Site::new()?;
    let nodes = cluster(&site, &NODES).await?;
    let files = site.path().join("files");
    write_small_files(&files, MANY_FILES).map_err(BenchError::io("write files"))?;
    let agent = DataAgent::start(&site, &nodes, "many", IDLE_SCRIPT).await?;
    agent.receive(&files)?;
    let size = MANY_FILES * SMALL_FILE_BYTES;
    agent.snapshot_after(Duration::ZERO, size).await?;
    let mut traffic_samples = Vec::new();
    let mut gaps = Vec::new();
    for run in 0..=RUNS {
        let file = format!("files/{}", MANY_FILES / (run as u64 + 2));
        let bytes_before = loopback_bytes()?;
        agent.await_quietly(agent.change(&file, 80)?).await?;
        let kilobytes = float(loopback_bytes()?.saturating_sub(bytes_before)) / 1_000.0;
        traffic_samples.extend((run > 0).then_some(kilobytes));
        let gap = agent.move_after_change(&file, 80).await?;
        gaps.extend((run > 0).then_some(ms(gap)));
    }
    if private {
        report.median("small_change", "kB", &traffic_samples);
    } else {
        report.absent("small_change", "counting bytes requires a network namespace");
    }
    report.median("move_gap", "ms", &gaps);
    Ok(())
}

async fn measure_large_file(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let nodes = cluster(&site, &NODES).await?;
    let file = site.path().join("file");
    write_random(&file, LARGE_FILE_BYTES).map_err(BenchError::io("write a file"))?;
    let agent = DataAgent::start(&site, &nodes, "large", IDLE_SCRIPT).await?;
    agent.receive(&file)?;
    agent.snapshot_after(Duration::ZERO, LARGE_FILE_BYTES).await?;
    let mut gaps = Vec::new();
    for run in 0..=RUNS {
        let gap = agent.move_after_change("file", 4_096).await?;
        gaps.extend((run > 0).then_some(ms(gap)));
    }
    report.median("move_gap_one_file", "ms", &gaps);
    Ok(())
}

/// Returns the milliseconds of a backup of `files` into a new repository; `None` if restic is not installed.
pub(super) async fn time_restic_backup(files: &Path) -> Result<Option<f64>, BenchError> {
    time_restic(files, &["init"]).await?;
    time_restic(files, &["backup", "."]).await
}

/// Returns the milliseconds of a restic command in the folder `files`; `None` if restic is not installed.
pub(super) async fn time_restic(
    files: &Path,
    arguments: &[&str],
) -> Result<Option<f64>, BenchError> {
    let mut command = Command::new("restic");
    command
        .args(["--quiet", "--no-cache", "--repo"])
        .arg(files.with_extension("restic"));
    command
        .args(arguments)
        .current_dir(files)
        .env("RESTIC_PASSWORD", "bench");

    let started_at = Instant::now();
    let output = match command.stdin(Stdio::null()).kill_on_drop(true).output().await {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        output => output.map_err(BenchError::io("run restic"))?,
    };
    if !output.status.success() {
        let answer = String::from_utf8_lossy(&output.stderr).into_owned();
        return Err(BenchError::Refused { command: "restic".to_owned(), answer });
    }
    Ok(Some(ms(started_at.elapsed())))
}

/// Writes a new folder with small files, and syncs them to disk, so that neither measured program
/// pays for the writes.
fn write_small_files(folder: &Path, count: u64) -> io::Result<()> {
    fs::create_dir(folder)?;
    (0..count)
        .try_for_each(|number| write_random(&folder.join(number.to_string()), SMALL_FILE_BYTES))?;
    std::process::Command::new("sync")
        .arg("-f")
        .arg(folder)
        .status()
        .map(drop)
}

pub(super) fn write_random(path: &Path, size: u64) -> io::Result<()> {
    io::copy(&mut File::open("/dev/urandom")?.take(size), &mut File::create(path)?).map(drop)
}
