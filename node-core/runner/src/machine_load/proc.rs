//! Metrics from `/proc` on Linux (proc(5)).

use std::{fs, time::Duration};

/// Clock tick of CPU times in `/proc`: `USER_HZ` is 100 on every supported machine.
const TICK: Duration = Duration::from_millis(10);
/// Sector size in `/proc/diskstats`, independent of the disk.
const SECTOR_BYTES: u64 = 512;

/// Returns the CPU time of a process and of the children that it waited for.
pub(crate) fn cpu_in_stat(stat: &str) -> Option<Duration> {
    let (_, fields) = stat.rsplit_once(')')?;
    // utime, stime, cutime and cstime are fields 14 to 17. Fields 1 and 2 were split off above.
    let fields = fields.split_whitespace().skip(11).take(4);
    let ticks: Vec<u32> = fields.map_while(|field| field.parse().ok()).collect();
    (ticks.len() == 4)
        .then(|| TICK * ticks.iter().fold(0, |total, count| count.saturating_add(total)))
}

/// Returns the resident KiB of a process.
pub(crate) fn resident_in_status(status: &str) -> u64 {
    kib_in(status, "VmRSS:").unwrap_or(0)
}

/// Returns the KiB in the line that begins with `field`.
pub(crate) fn kib_in(text: &str, field: &str) -> Option<u64> {
    text.lines().find_map(|line| line.strip_prefix(field)?.split_whitespace().next()?.parse().ok())
}

/// Returns the CPU time and resident KiB of this process.
pub(super) fn own_usage() -> Option<(Duration, u64)> {
    let cpu = cpu_in_stat(&fs::read_to_string("/proc/self/stat").ok()?)?;
    Some((cpu, resident_in_status(&fs::read_to_string("/proc/self/status").ok()?)))
}

/// Returns the bytes read from and written to disks since the machine booted.
pub(super) fn disks() -> Option<(u64, u64)> {
    let whole_disks: Vec<String> = fs::read_dir("/sys/block")
        .ok()?
        .flatten()
        .filter_map(|entry| entry.file_name().into_string().ok())
        .collect();
    disks_in(&fs::read_to_string("/proc/diskstats").ok()?, |name| {
        // Virtual devices are backed by other disks and would count twice.
        let virtual_prefixes = ["loop", "ram", "zram", "dm-", "md"];
        whole_disks.iter().any(|disk| disk == name)
            && !virtual_prefixes.iter().any(|kind| name.starts_with(kind))
    })
}

/// Sums the bytes read and written over the disks in `/proc/diskstats` that `is_counted` selects.
fn disks_in(text: &str, is_counted: impl Fn(&str) -> bool) -> Option<(u64, u64)> {
    let disk = |line: &str| -> Option<(u64, u64)> {
        let mut fields = line.split_whitespace().skip(2);
        is_counted(fields.next()?).then_some(())?;
        let sectors_read: u64 = fields.nth(2)?.parse().ok()?;
        let sectors_written: u64 = fields.nth(3)?.parse().ok()?;
        Some((
            sectors_read.saturating_mul(SECTOR_BYTES),
            sectors_written.saturating_mul(SECTOR_BYTES),
        ))
    };
    text.lines().filter_map(disk).reduce(sum)
}

/// Returns the bytes received and sent since the machine booted, without loopback.
pub(super) fn network() -> Option<(u64, u64)> {
    network_in(&fs::read_to_string("/proc/net/dev").ok()?)
}

/// Sums the bytes received and sent over the interfaces in `/proc/net/dev`, without loopback.
fn network_in(text: &str) -> Option<(u64, u64)> {
    let interface = |line: &str| -> Option<(u64, u64)> {
        let (name, counts) = line.split_once(':')?;
        (name.trim() != "lo").then_some(())?;
        let mut counts = counts.split_whitespace();
        Some((counts.next()?.parse().ok()?, counts.nth(7)?.parse().ok()?))
    };
    text.lines().filter_map(interface).reduce(sum)
}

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
