//! Snapshots of data folders, with default options: their cost for the program, the network and a move.
//!
//! `pause` is the time for which the program stands still while it changes a hundredth of 1,024 files with
//! a gibibyte, and `pause_one_file` the same for a single file. `age` is the greatest age of the newest
//! snapshot on another node: a kill at that moment would lose as much.
//!
//! `first_copy` compares the time until 20,000 new files are synced on a second node with `restic backup`.
//! `small_change` counts all traffic of the nodes from a changed line among 50,000 files until a second node
//! has it. `move_gap` is the time between two instances of a program with these files, and
//! `move_gap_one_file` the same with a changed page in a file of 2 GiB.

mod agent;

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
const FILES: &str = "
for file in $(seq 1024); do head -c 1M /dev/urandom > $file; done
while sleep 0.1; do for file in $(seq 10); do head -c 1M /dev/urandom > $file; done; done
";
const ONE_FILE: &str = "
head -c 1G /dev/urandom > file
while sleep 0.1; do dd if=/dev/urandom of=file bs=1M count=10 conv=notrunc status=none; done
";
const IDLE: &str = "sleep 3600 & wait";
/// Least size of a snapshot of the whole folder: the program may have begun to write one of the files again.
const SIZE: u64 = (1 << 30) - (1 << 20);
/// Size of a small file, in bytes.
const SMALL: u64 = 2_000;
/// Numbers of small files for the first copy, and for changes.
const NEW_FILES: u64 = 20_000;
const MANY_FILES: u64 = 50_000;
/// Size of the file that moves, in bytes.
const LARGE: u64 = 2 << 30;

pub(super) async fn measure(
    report: &mut Report,
    private: bool,
    peers: Option<&Path>,
) -> Result<(), BenchError> {
    first_copy(report, peers.is_some()).await?;
    many_files(report, private).await?;
    let (pauses, ages) = changing(FILES).await?;
    report.median("pause", "ms", &pauses);
    report.median("age", "s", &ages);
    large_file(report).await?;
    report.median("pause_one_file", "ms", &changing(ONE_FILE).await?.0);
    Ok(())
}

/// Waits for a snapshot of the whole folder of `script`, and for further ones. Returns the pauses for these
/// in milliseconds, and the ages in seconds that their predecessors had reached.
async fn changing(script: &str) -> Result<(Vec<f64>, Vec<f64>), BenchError> {
    let site = Site::new()?;
    let nodes = cluster(&site, &NODES).await?;
    let agent = DataAgent::start(&site, &nodes, "changing", script).await?;
    let mut last = agent.snapshot_after(Duration::ZERO, SIZE).await?;
    let mut pauses = Vec::new();
    let mut ages = Vec::new();
    for _ in 0..RUNS {
        let next = agent.snapshot_after(last.taken, SIZE).await?;
        pauses.push(ms(next.pause));
        ages.push(shared_now().saturating_sub(last.taken).as_secs_f64());
        last = next;
    }
    Ok((pauses, ages))
}

async fn first_copy(report: &mut Report, peers: bool) -> Result<(), BenchError> {
    let site = Site::new()?;
    let nodes = cluster(&site, &NODES).await?;
    let mut ours = Vec::new();
    let mut theirs = Vec::new();
    for run in 0..=RUNS {
        let files = site.path().join(format!("files-{run}"));
        write_small_files(&files, NEW_FILES).map_err(BenchError::io("write files"))?;
        let peer = if peers { restic(&files).await? } else { None };
        theirs.extend(peer.filter(|_| run > 0));
        let time = copy_once(&site, &nodes, &files).await?;
        ours.extend((run > 0).then_some(time));
    }
    if theirs.is_empty() {
        report.absent("first_copy", NO_PEERS);
    }
    report.median("first_copy_time", "ms", &ours);
    report.median("restic_time", "ms", &theirs);
    report.median("first_copy", "ratio", &ratios(&ours, &theirs));
    Ok(())
}

/// Moves `files` into the folder of a new agent. Returns the milliseconds until a second node has them.
async fn copy_once(site: &Site, nodes: &[Node], files: &Path) -> Result<f64, BenchError> {
    let name = files.file_name().unwrap_or_default().to_string_lossy();
    let agent = DataAgent::start(site, nodes, &name, IDLE).await?;
    let begun = Instant::now();
    agent.receive(files)?;
    // The snapshot at a stop waits for no interval.
    agent.stop().await?;
    agent.snapshot_after(Duration::ZERO, NEW_FILES * SMALL).await?;
    Ok(ms(begun.elapsed()))
}

async fn many_files(report: &mut Report, private: bool) -> Result<(), BenchError> {
    let site = Site::new()?;
    let nodes = cluster(&site, &NODES).await?;
    let files = site.path().join("files");
    write_small_files(&files, MANY_FILES).map_err(BenchError::io("write files"))?;
    let agent = DataAgent::start(&site, &nodes, "many", IDLE).await?;
    agent.receive(&files)?;
    let size = MANY_FILES * SMALL;
    agent.snapshot_after(Duration::ZERO, size).await?;
    let mut sent = Vec::new();
    let mut gaps = Vec::new();
    for run in 0..=RUNS {
        let file = format!("files/{}", MANY_FILES / (run as u64 + 2));
        let before = loopback_bytes()?;
        agent.await_quietly(agent.change(&file, 80)?).await?;
        let kilobytes = float(loopback_bytes()?.saturating_sub(before)) / 1_000.0;
        sent.extend((run > 0).then_some(kilobytes));
        let gap = agent.move_after_change(&file, 80).await?;
        gaps.extend((run > 0).then_some(ms(gap)));
    }
    if private {
        report.median("small_change", "kB", &sent);
    } else {
        report.absent("small_change", "counting bytes takes a network namespace");
    }
    report.median("move_gap", "ms", &gaps);
    Ok(())
}

async fn large_file(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let nodes = cluster(&site, &NODES).await?;
    let file = site.path().join("file");
    write_random(&file, LARGE).map_err(BenchError::io("write a file"))?;
    let agent = DataAgent::start(&site, &nodes, "large", IDLE).await?;
    agent.receive(&file)?;
    agent.snapshot_after(Duration::ZERO, LARGE).await?;
    let mut gaps = Vec::new();
    for run in 0..=RUNS {
        let gap = agent.move_after_change("file", 4_096).await?;
        gaps.extend((run > 0).then_some(ms(gap)));
    }
    report.median("move_gap_one_file", "ms", &gaps);
    Ok(())
}

/// Returns the milliseconds of a backup of `files` into a new repository; `None` if restic is not installed.
async fn restic(files: &Path) -> Result<Option<f64>, BenchError> {
    let run = async |arguments: &[&str]| {
        let mut command = Command::new("restic");
        command.args(["--quiet", "--no-cache", "--repo"]).arg(files.with_extension("restic"));
        command.args(arguments).current_dir(files).env("RESTIC_PASSWORD", "bench");
        command.stdin(Stdio::null()).kill_on_drop(true).output().await
    };
    let mut begun = Instant::now();
    for arguments in [&["init"][..], &["backup", "."]] {
        begun = Instant::now();
        let output = match run(arguments).await {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            output => output.map_err(BenchError::io("run restic"))?,
        };
        if !output.status.success() {
            let answer = String::from_utf8_lossy(&output.stderr).into_owned();
            return Err(BenchError::Refused { command: "restic".to_owned(), answer });
        }
    }
    Ok(Some(ms(begun.elapsed())))
}

/// Writes a new folder with small files, and syncs them: neither program pays for that.
fn write_small_files(folder: &Path, count: u64) -> io::Result<()> {
    fs::create_dir(folder)?;
    (0..count).try_for_each(|number| write_random(&folder.join(number.to_string()), SMALL))?;
    std::process::Command::new("sync").arg("-f").arg(folder).status().map(drop)
}

fn write_random(path: &Path, size: u64) -> io::Result<()> {
    io::copy(&mut File::open("/dev/urandom")?.take(size), &mut File::create(path)?).map(drop)
}
