//! Disk writes and CPU time of one computer, apart from all others on the machine.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io, iter,
    os::unix::fs::MetadataExt as _,
    path::Path,
    time::Duration,
};

use rustix::fs::{major, minor, syncfs};

use crate::Computer;

/// Unit of the statistics of a block device, whatever its real sectors are.
const SECTOR_BYTES: u64 = 512;
/// Unit of the times in `/proc`, which is the same on all common architectures.
const TICK_MS: u64 = 10;

/// Counters of a computer. Only the difference of two readings has a meaning.
#[derive(Clone, Copy, Debug)]
pub struct Usage {
    /// Bytes written to the block device, with the journal and metadata of the file system.
    pub written_bytes: u64,
    /// Requests to the block device to flush its cache.
    pub flushes: u64,
    /// CPU time of Covey, the engine and the containers, without the threads of the kernel.
    pub cpu: Duration,
    /// Part of `cpu` for the node, its children and its address helper.
    pub node_cpu: Duration,
}

impl Computer {
    /// Syncs the disk of a computer of [`with_own_disks`](crate::Household::with_own_disks), and
    /// reads the counters. The CPU time of the node or the engine restarts with its process.
    ///
    /// # Panics
    ///
    /// If the disk has no statistics.
    #[must_use]
    pub fn usage(&self) -> Usage {
        let (written_bytes, flushes) = read_disk(&self.node.data())
            .unwrap_or_else(|error| panic!("{} has no disk statistics: {error}", self.node.name()));

        let processes = read_processes();
        let node = self.node.is_running().then(|| self.node.pid());
        let node_cpu =
            tree_cpu(&processes, node) + tree_cpu(&processes, self.node.address_helper.pid());
        let cpu = node_cpu + tree_cpu(&processes, self.engine.pid());

        Usage { written_bytes, flushes, cpu, node_cpu }
    }
}

/// Syncs the file system of `folder`, and returns the written bytes and the flushes of its device.
fn read_disk(folder: &Path) -> io::Result<(u64, u64)> {
    let folder = File::open(folder)?;
    syncfs(&folder)?;

    let device = folder.metadata()?.dev();
    let path = format!("/sys/dev/block/{}:{}/stat", major(device), minor(device));
    let stat = fs::read_to_string(path)?;

    // The fields are those of `Documentation/block/stat.rst` in Linux.
    match (number_at(&stat, 6), number_at(&stat, 15)) {
        (Some(sectors), Some(flushes)) => Ok((sectors * SECTOR_BYTES, flushes)),
        _ => Err(io::ErrorKind::InvalidData.into()),
    }
}

struct Process {
    parent: u64,
    /// CPU time of the process, and of the ended children that it has waited for.
    ticks: u64,
}

/// Returns the CPU time of the process `root` and its descendants, ended ones included. The engine
/// has a PID namespace, so even the orphans among its descendants stay in its tree.
fn tree_cpu(processes: &BTreeMap<u64, Process>, root: Option<u32>) -> Duration {
    let Some(root) = root.map(u64::from) else {
        return Duration::ZERO;
    };

    let mut ticks = 0;
    for (pid, process) in processes {
        let mut ancestors = iter::successors(Some(*pid), |pid| Some(processes.get(pid)?.parent));
        if ancestors.any(|ancestor| ancestor == root) {
            ticks += process.ticks;
        }
    }
    Duration::from_millis(ticks * TICK_MS)
}

fn read_processes() -> BTreeMap<u64, Process> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| read_process(&entry)).collect()
}

/// Reads the fields 4 and 14 to 17 of `proc_pid_stat(5)`; `None` if `entry` is no process.
fn read_process(entry: &fs::DirEntry) -> Option<(u64, Process)> {
    let pid = entry.file_name().to_str()?.parse().ok()?;
    let stat = fs::read_to_string(entry.path().join("stat")).ok()?;

    // The second field may contain spaces.
    let (_, from_third) = stat.rsplit_once(')')?;
    let field = |number: usize| number_at(from_third, number - 3);
    let ticks = field(14)? + field(15)? + field(16)? + field(17)?;

    Some((pid, Process { parent: field(4)?, ticks }))
}

fn number_at(line: &str, index: usize) -> Option<u64> {
    line.split_whitespace().nth(index)?.parse().ok()
}
