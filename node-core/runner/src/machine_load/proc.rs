//! Metrics from `/proc` on Linux (proc(5)).
//!
//! This covers the CPU time and the memory of processes, and the traffic of disks and network
//! interfaces. The parsers take the text of a file, so that they work for any process and in tests.

use std::{fs, time::Duration};

/// Clock tick of CPU times in `/proc`: `USER_HZ` is 100 on every supported machine.
const TICK: Duration = Duration::from_millis(10);
/// Sector size in `/proc/diskstats`, independent of the disk.
const SECTOR_BYTES: u64 = 512;
/// Name prefixes of virtual block devices. Their traffic either reaches no disk, or is counted
/// already for the disks behind them.
const VIRTUAL_DISK_PREFIXES: [&str; 5] = ["loop", "ram", "zram", "dm-", "md"];

/// Returns the CPU time of a process and of the children that it waited for.
pub(crate) fn cpu_in_stat(stat: &str) -> Option<Duration> {
    // Field 2 is the program's name in parentheses, which may contain spaces and parentheses.
    let (_, after_name) = stat.rsplit_once(')')?;

    // utime, stime, cutime and cstime are fields 14 to 17.
    let mut fields = after_name.split_whitespace().skip(11);
    let mut total_ticks: u32 = 0;
    for _ in 14..=17 {
        let ticks: u32 = fields.next()?.parse().ok()?;
        total_ticks = total_ticks.saturating_add(ticks);
    }

    Some(TICK * total_ticks)
}

/// Returns the resident KiB of a process.
pub(crate) fn resident_in_status(status: &str) -> u64 {
    kib_in(status, "VmRSS:").unwrap_or(0)
}

/// Returns the KiB in the line that begins with `field`.
pub(crate) fn kib_in(text: &str, field: &str) -> Option<u64> {
    text.lines().find_map(|line| {
        let number = line.strip_prefix(field)?.split_whitespace().next()?;
        number.parse().ok()
    })
}

/// Returns the CPU time and resident KiB of this process.
pub(super) fn own_usage() -> Option<(Duration, u64)> {
    let stat = fs::read_to_string("/proc/self/stat").ok()?;
    let status = fs::read_to_string("/proc/self/status").ok()?;
    Some((cpu_in_stat(&stat)?, resident_in_status(&status)))
}

/// Returns the bytes read from and written to disks since the machine booted.
pub(super) fn disks() -> Option<(u64, u64)> {
    // `/proc/diskstats` lists partitions too, but `/sys/block` has only whole disks.
    let whole_disks: Vec<String> = fs::read_dir("/sys/block")
        .ok()?
        .flatten()
        .filter_map(|entry| entry.file_name().into_string().ok())
        .collect();

    let stats = fs::read_to_string("/proc/diskstats").ok()?;
    disks_in(&stats, |name| {
        let is_whole_disk = whole_disks.iter().any(|disk| disk == name);
        let is_virtual = VIRTUAL_DISK_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
        is_whole_disk && !is_virtual
    })
}

/// Sums the bytes read and written over the disks in `/proc/diskstats` that `is_counted` selects.
fn disks_in(text: &str, is_counted: impl Fn(&str) -> bool) -> Option<(u64, u64)> {
    text.lines()
        .filter_map(|line| parse_disk(line, &is_counted))
        .reduce(sum)
}

/// Returns the bytes read and written from one line of `/proc/diskstats`.
fn parse_disk(line: &str, is_counted: impl Fn(&str) -> bool) -> Option<(u64, u64)> {
    let fields: Vec<&str> = line.split_whitespace().collect();
    let name = *fields.get(2)?;
    if !is_counted(name) {
        return None;
    }

    let sectors_read: u64 = fields.get(5)?.parse().ok()?;
    let sectors_written: u64 = fields.get(9)?.parse().ok()?;
    Some((sectors_read.saturating_mul(SECTOR_BYTES), sectors_written.saturating_mul(SECTOR_BYTES)))
}

/// Returns the bytes received and sent since the machine booted, without loopback.
pub(super) fn network() -> Option<(u64, u64)> {
    network_in(&fs::read_to_string("/proc/net/dev").ok()?)
}

/// Sums the bytes received and sent over the interfaces in `/proc/net/dev`, without loopback.
fn network_in(text: &str) -> Option<(u64, u64)> {
    text.lines().filter_map(parse_interface).reduce(sum)
}

/// Returns the bytes received and sent from one line of `/proc/net/dev`; `None` for loopback.
fn parse_interface(line: &str) -> Option<(u64, u64)> {
    let (name, counters) = line.split_once(':')?;
    if name.trim() == "lo" {
        return None;
    }

    // Each direction has eight counters, of which the first counts bytes.
    let mut fields = counters.split_whitespace();
    let received = fields.next()?.parse().ok()?;
    let sent = fields.nth(7)?.parse().ok()?;
    Some((received, sent))
}

/// Adds two pairs of counters.
fn sum(a: (u64, u64), b: (u64, u64)) -> (u64, u64) {
    (a.0.saturating_add(b.0), a.1.saturating_add(b.1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_of_a_process_and_its_children_add_up() {
        let stat = "42 (a (b) c) S 1 42 42 0 -1 4194560 10 20 0 0 100 50 7 3 20 0 1 0 9";

        assert_eq!(cpu_in_stat(stat), Some(Duration::from_millis(1_600)));
        assert_eq!(cpu_in_stat("42 (a) S 1"), None);
    }

    #[test]
    fn sectors_of_selected_disks_are_converted_to_bytes() {
        let text = "   8 0 sda 10 0 4 0 20 0 6 0 0 0 0\n   8 1 sda1 9 0 3 0 19 0 5 0 0 0 0\n";

        assert_eq!(disks_in(text, |name| name == "sda"), Some((2_048, 3_072)));
        assert_eq!(disks_in(text, |_| false), None, "a missing disk is not reported as zero");
    }

    #[test]
    fn network_totals_exclude_loopback() {
        let text = "Inter-| Receive\n face |bytes\n    lo: 99 1 0 0 0 0 0 0 99 1 0 0 0 0 0 0\n  \
                    eth0: 100 1 0 0 0 0 0 0 200 2 0 0 0 0 0 0\n";

        assert_eq!(network_in(text), Some((100, 200)));
    }

    #[test]
    fn this_process_uses_memory() {
        let (_, kib) = own_usage().unwrap();

        assert!(kib > 0);
    }
}
