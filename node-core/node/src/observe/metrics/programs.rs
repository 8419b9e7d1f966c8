//! Names of the busy programs that are neither agents nor jobs, from `/proc` on Linux.
//!
//! The process table is read only while such programs cause load. Arguments are never read.

use std::{collections::BTreeMap, fs, iter, process, time::Instant};

use super::gather::to_f32;

/// Load in percent of one CPU from which its cause is searched, and from which a program is named.
const MIN_PERCENT: f32 = 25.0;
/// Seconds between two readings, each of which opens a file per process: half a slice.
const INTERVAL_S: u64 = 5;
/// Maximum number of names per reading.
const MAX_PROGRAMS: usize = 3;
/// Maximum number of ancestors that are checked. Reused process ids can form a cycle.
const MAX_DEPTH: usize = 64;

type ProcessStats = BTreeMap<u32, ProcessStat>;

/// Measures other programs.
#[derive(Debug, Default)]
pub(super) struct ProgramMeter {
    /// Previous reading; `None` while the machine is quiet.
    baseline: Option<(Instant, ProcessStats)>,
    was_busy: bool,
}

/// Mean load of the processes of one name.
#[derive(Debug)]
pub(super) struct ProgramLoad {
    pub(super) name: String,
    /// Percent of one CPU.
    pub(super) percent: f32,
    /// Length of the span, which ends now.
    pub(super) seconds: u64,
}

#[derive(Debug)]
struct ProcessStat {
    name: String,
    parent: u32,
    group: u32,
    /// CPU time in hundredths of a second.
    ticks: u64,
}

impl ProgramMeter {
    /// Returns the busiest programs if `second` ends an interval. `other_percent` is the load that
    /// agents and jobs do not explain, in percent of one CPU.
    pub(super) fn measure(&mut self, second: u64, other_percent: f32) -> Vec<ProgramLoad> {
        let is_busy = other_percent >= MIN_PERCENT;
        let stays_busy = std::mem::replace(&mut self.was_busy, is_busy) && is_busy;
        let Some((since, before)) =
            self.baseline.take_if(|_| (second + 1).is_multiple_of(INTERVAL_S))
        else {
            if stays_busy && self.baseline.is_none() {
                self.baseline = Some((Instant::now(), read_processes()));
            }
            return Vec::new();
        };

        let now = Instant::now();
        let span = now - since;
        let seconds = span.as_secs() + u64::from(span.subsec_millis() >= 500);
        let processes = read_processes();
        let ticks = ticks_by_name(&before, &processes, process::id(), is_in_container);
        self.baseline = is_busy.then_some((now, processes));

        let load = |(name, ticks)| ProgramLoad {
            name,
            percent: to_f32(ticks) / span.as_secs_f32(),
            seconds,
        };
        let mut loads: Vec<_> =
            ticks.into_iter().map(load).filter(|load| load.percent >= MIN_PERCENT).collect();
        loads.sort_by(|left, right| right.percent.total_cmp(&left.percent));
        loads.truncate(MAX_PROGRAMS);
        loads
    }
}

/// Sums the CPU time between two readings by name. Processes that the process `node` started, and
/// those in containers, are left out, since they may count for an agent already.
fn ticks_by_name(
    before: &ProcessStats,
    after: &ProcessStats,
    node: u32,
    is_in_container: impl Fn(u32) -> bool,
) -> BTreeMap<String, u64> {
    let descends_from_node = |id: u32| {
        let ancestors = iter::successors(Some(id), |id| Some(after.get(id)?.parent));
        ancestors.skip(1).take(MAX_DEPTH).any(|ancestor| ancestor == node)
    };

    let mut sums = BTreeMap::new();
    for (id, stat) in after {
        let ticks = stat.ticks.saturating_sub(before.get(id).map_or(0, |old| old.ticks));
        if ticks > 0
            && !descends_from_node(*id)
            && !descends_from_node(stat.group)
            && !is_in_container(*id)
        {
            *sums.entry(stat.name.clone()).or_default() += ticks;
        }
    }
    sums
}

fn is_in_container(id: u32) -> bool {
    let groups = fs::read_to_string(format!("/proc/{id}/cgroup")).unwrap_or_default();
    ["/docker-", "/docker/", "/libpod"].iter().any(|part| groups.contains(part))
}

fn read_processes() -> ProcessStats {
    let read = |entry: fs::DirEntry| {
        let id = entry.file_name().to_str()?.parse().ok()?;
        Some((id, parse_stat(&fs::read_to_string(entry.path().join("stat")).ok()?)?))
    };
    fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(read).collect()
}

/// Parses the fields 2, 4, 5, 14 and 15 of `proc_pid_stat(5)`.
fn parse_stat(stat: &str) -> Option<ProcessStat> {
    let (name, fields) = stat.split_once('(')?.1.rsplit_once(')')?;
    let mut fields = fields.split_ascii_whitespace();
    let parent = fields.nth(1)?.parse().ok()?;
    let group = fields.next()?.parse().ok()?;
    let user: u64 = fields.nth(8)?.parse().ok()?;
    let ticks = user.saturating_add(fields.next()?.parse().ok()?);

    // Threads of the kernel carry a number after a slash.
    let name = name.split('/').next()?.replace(char::is_control, "");
    Some(ProcessStat { name, parent, group, ticks })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_programs_add_up_by_name_without_agents_and_containers() {
        let reading = |ticks: u64| {
            let processes = [
                (10, "covey", 1, 10),
                (11, "agent", 10, 11),
                (12, "orphan", 1, 11),
                (20, "Web (Content)", 1, 20),
                (21, "Web (Content)", 20, 20),
                (30, "postgres", 1, 30),
            ];
            ProcessStats::from(processes.map(|(id, name, parent, group)| {
                let stat =
                    format!("{id} ({name}) S {parent} {group} 1 0 -1 0 0 0 0 0 {ticks} 5 9 9");
                (id, parse_stat(&stat).unwrap())
            }))
        };

        let sums = ticks_by_name(&reading(100), &reading(130), 10, |id| id == 30);

        assert_eq!(
            Vec::from_iter(sums),
            [("Web (Content)".to_owned(), 60), ("covey".to_owned(), 30)]
        );
    }
}
