//! Names of the busy programs that are neither agents, jobs nor containers, from `/proc` on Linux.
//!
//! These names tell a user what else keeps a computer busy. Reading the process table is costly, so
//! it is read only while such programs cause load. Their arguments are never read.

use std::{collections::BTreeMap, fs, iter, process, time::Instant};

use super::gather::to_f32;

/// Threshold in percent of one CPU. We search only while the unexplained load is at least this
/// high, and report only programs that use at least this much.
const MIN_PERCENT: f32 = 25.0;
/// Seconds between two readings of the process table, each of which opens a file per process. This
/// gives two readings for each stored record of ten seconds.
const INTERVAL_S: u64 = 5;
/// Maximum number of names per reading.
const MAX_PROGRAMS: usize = 3;
/// Maximum number of ancestors that are checked. Reused process ids can form a cycle.
const MAX_DEPTH: usize = 64;

/// Processes by id.
type ProcessStats = BTreeMap<u32, ProcessStat>;

/// Finds busy programs by comparing two readings of the process table.
#[derive(Debug, Default)]
pub(super) struct ProgramMeter {
    /// Previous reading; `None` while the machine is quiet.
    baseline: Option<(Instant, ProcessStats)>,
    /// Whether the load reached `MIN_PERCENT` in the previous second.
    was_busy: bool,
}

/// Mean load of the processes of one name.
#[derive(Debug)]
pub(super) struct ProgramLoad {
    pub(super) name: String,
    /// Percent of one CPU.
    pub(super) percent: f32,
    /// Number of seconds, up to now, over which the load was averaged.
    pub(super) seconds: u64,
}

#[derive(Debug)]
struct ProcessStat {
    name: String,
    /// Id of the parent process.
    parent: u32,
    /// Id of the process group, which is also the id of the group's leader.
    group: u32,
    /// CPU time in hundredths of a second.
    ticks: u64,
}

impl ProgramMeter {
    /// Called every second. Returns the busiest programs at the end of each interval, and an empty
    /// list otherwise. `other_percent` is the load that agents, jobs and containers do not explain,
    /// in percent of one CPU.
    pub(super) fn measure(&mut self, second: u64, other_percent: f32) -> Vec<ProgramLoad> {
        let is_busy = other_percent >= MIN_PERCENT;
        let stays_busy = self.was_busy && is_busy;
        self.was_busy = is_busy;

        let ends_interval = (second + 1).is_multiple_of(INTERVAL_S);
        let baseline = if ends_interval { self.baseline.take() } else { None };
        let Some((since, before)) = baseline else {
            // Take the first reading once the load has lasted two seconds; a brief spike is not
            // worth it.
            if stays_busy && self.baseline.is_none() {
                self.baseline = Some((Instant::now(), read_processes()));
            }
            return Vec::new();
        };

        let now = Instant::now();
        let span = now - since;
        let rounded_seconds = span.as_secs() + u64::from(span.subsec_millis() >= 500);

        let processes = read_processes();
        let ticks = ticks_by_name(&before, &processes, process::id(), is_in_container);
        if is_busy {
            self.baseline = Some((now, processes));
        }

        let mut loads = Vec::new();
        for (name, ticks) in ticks {
            // A tick is a hundredth of a second, so ticks per second are a percentage.
            let percent = to_f32(ticks) / span.as_secs_f32();
            if percent >= MIN_PERCENT {
                loads.push(ProgramLoad { name, percent, seconds: rounded_seconds });
            }
        }

        loads.sort_by(|left, right| right.percent.total_cmp(&left.percent));
        loads.truncate(MAX_PROGRAMS);
        loads
    }
}

/// Sums the CPU time between two readings by program name. `node` is our own process id. Our
/// descendants and processes in containers are left out, because they are counted already.
fn ticks_by_name(
    before: &ProcessStats,
    after: &ProcessStats,
    node: u32,
    is_in_container: impl Fn(u32) -> bool,
) -> BTreeMap<String, u64> {
    let mut sums = BTreeMap::new();
    for (id, stat) in after {
        let ticks = stat.ticks.saturating_sub(before.get(id).map_or(0, |old| old.ticks));
        if ticks == 0 {
            continue;
        }

        // An orphan gets a new parent but keeps its process group, so check the group's leader too.
        let is_started_by_node =
            descends_from(after, *id, node) || descends_from(after, stat.group, node);
        if !is_started_by_node && !is_in_container(*id) {
            *sums.entry(stat.name.clone()).or_default() += ticks;
        }
    }

    sums
}

/// Returns `true` if the process `ancestor` started the process `id`, directly or indirectly.
fn descends_from(processes: &ProcessStats, id: u32, ancestor: u32) -> bool {
    iter::successors(Some(id), |id| Some(processes.get(id)?.parent))
        .skip(1)
        .take(MAX_DEPTH)
        .any(|parent| parent == ancestor)
}

fn is_in_container(id: u32) -> bool {
    let groups = fs::read_to_string(format!("/proc/{id}/cgroup")).unwrap_or_default();
    // Under a parent group of the user's choice, Docker names a group by the container's id alone.
    let is_id = |name: &str| name.len() == 64 && name.bytes().all(|byte| byte.is_ascii_hexdigit());
    groups.split(['/', '\n']).any(is_id)
        || ["/docker-", "/libpod"].iter().any(|part| groups.contains(part))
}

/// Reads the process table, which is empty on a system without `/proc`.
fn read_processes() -> ProcessStats {
    let Ok(entries) = fs::read_dir("/proc") else {
        return ProcessStats::new();
    };
    entries.flatten().filter_map(|entry| read_process(&entry)).collect()
}

/// Reads an entry of `/proc`; `None` if it is not a process, or if the process has just exited.
fn read_process(entry: &fs::DirEntry) -> Option<(u32, ProcessStat)> {
    let id = entry.file_name().to_str()?.parse().ok()?;
    let stat = fs::read_to_string(entry.path().join("stat")).ok()?;
    Some((id, parse_stat(&stat)?))
}

/// Parses the fields 2, 4, 5, 14 and 15 of `proc_pid_stat(5)`.
fn parse_stat(stat: &str) -> Option<ProcessStat> {
    // The name may contain parentheses itself, so it ends at the last one.
    let (_id, rest) = stat.split_once('(')?;
    let (name, fields) = rest.rsplit_once(')')?;

    let mut fields = fields.split_ascii_whitespace();
    let parent = fields.nth(1)?.parse().ok()?;
    let group = fields.next()?.parse().ok()?;
    let user_ticks: u64 = fields.nth(8)?.parse().ok()?;
    let system_ticks: u64 = fields.next()?.parse().ok()?;
    let ticks = user_ticks.saturating_add(system_ticks);

    // Group kernel threads such as `kworker/0:1` under the name before the slash.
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
