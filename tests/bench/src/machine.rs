//! Load of the machine, memory and CPU time of a process, and shared clock.

use std::{
    fs,
    time::{Duration, SystemTime},
};

use crate::error::BenchError;

/// Load average and number of CPUs.
pub(crate) fn load() -> String {
    let load = fs::read_to_string("/proc/loadavg");
    let averages = load.map(|load| load.split(' ').take(3).collect::<Vec<_>>().join(" "));
    let cpus = std::thread::available_parallelism().map_or(0, std::num::NonZero::get);
    averages.map_or_else(|_| "not known".to_owned(), |load| format!("{load} on {cpus} CPUs"))
}

/// Resident memory of a process, in MiB.
pub(crate) fn resident_mib(pid: u32) -> Result<f64, BenchError> {
    memory_mib(pid, "VmRSS:")
}

/// Greatest resident memory of a process since the last [`reset_peak`], in MiB.
pub(crate) fn peak_mib(pid: u32) -> Result<f64, BenchError> {
    memory_mib(pid, "VmHWM:")
}

/// Sets the greatest resident memory of a process to the current one.
pub(crate) fn reset_peak(pid: u32) -> Result<(), BenchError> {
    let result = fs::write(format!("/proc/{pid}/clear_refs"), "5");
    result.map_err(BenchError::io("reset the memory peak of a node"))
}

fn memory_mib(pid: u32, field: &str) -> Result<f64, BenchError> {
    let status = fs::read_to_string(format!("/proc/{pid}/status"));
    let status = status.map_err(BenchError::io("read the memory of a node"))?;
    let line = status.lines().find_map(|line| line.strip_prefix(field));
    let kib: Option<u32> =
        line.and_then(|line| line.trim().strip_suffix("kB")?.trim().parse().ok());
    kib.map(|kib| f64::from(kib) / 1_024.0)
        .ok_or(BenchError::Ended { node: format!("process {pid}") })
}

/// Amount that a process has read so far, from the disk or its cache, in MiB.
pub(crate) fn read_mib(pid: u32) -> Result<f64, BenchError> {
    let counters = fs::read_to_string(format!("/proc/{pid}/io"));
    let counters = counters.map_err(BenchError::io("read the I/O counters of a node"))?;
    let line = counters.lines().find_map(|line| line.strip_prefix("rchar: "));
    line.and_then(|bytes| bytes.parse::<f64>().ok())
        .map(|bytes| bytes / 1_048_576.0)
        .ok_or(BenchError::Ended { node: format!("process {pid}") })
}

/// CPU time that a process has used, in the kernel too, without that of its children.
pub(crate) fn cpu_time(pid: u32) -> Result<Duration, BenchError> {
    /// Unit of the times in `/proc`, which is the same on all common architectures.
    const TICK: Duration = Duration::from_millis(10);
    const USER_TIME: usize = 14;
    const SYSTEM_TIME: usize = 15;

    match (stat_field(pid, USER_TIME), stat_field(pid, SYSTEM_TIME)) {
        (Some(user), Some(system)) => Ok(TICK * (user + system)),
        _ => Err(BenchError::Ended { node: format!("process {pid}") }),
    }
}

/// Ids of the children of a process.
pub(crate) fn child_processes(parent: u32) -> Result<Vec<u32>, BenchError> {
    const PARENT_ID: usize = 4;

    let entries = fs::read_dir("/proc").map_err(BenchError::io("list the processes"))?;
    let ids = entries
        .flatten()
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    Ok(ids
        .filter(|pid| stat_field(*pid, PARENT_ID) == Some(parent))
        .collect())
}

/// Field of `/proc/PID/stat`, by its number in proc(5). The second field may contain spaces.
fn stat_field(pid: u32, number: usize) -> Option<u32> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let (_, from_third) = stat.rsplit_once(')')?;
    from_third.split_whitespace().nth(number - 3)?.parse().ok()
}

/// Bytes transmitted over loopback, headers included.
pub(crate) fn loopback_bytes() -> Result<u64, BenchError> {
    let table = fs::read_to_string("/proc/thread-self/net/dev");
    let table = table.map_err(BenchError::io("read the loopback byte count"))?;
    let line = table.lines().find_map(|line| line.trim().strip_prefix("lo:"));
    let bytes = line.and_then(|line| line.split_whitespace().next()?.parse().ok());
    bytes.ok_or_else(|| BenchError::Io {
        what: "read the loopback byte count",
        source: std::io::ErrorKind::InvalidData.into(),
    })
}

/// Time on a clock that all processes of the machine share.
pub(crate) fn shared_now() -> Duration {
    SystemTime::now()
        .duration_since(SystemTime::UNIX_EPOCH)
        .unwrap_or_default()
}

/// Converts a duration to milliseconds.
pub(crate) fn ms(time: Duration) -> f64 {
    time.as_secs_f64() * 1_000.0
}

/// Converts a count to a float; all counts here are far below 2³².
pub(crate) fn float(count: impl TryInto<u32>) -> f64 {
    count.try_into().map_or(f64::INFINITY, f64::from)
}
