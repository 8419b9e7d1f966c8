//! CPU time and memory of jobs, summed by name.
//!
//! A job is one run of a command, in a process group of its own. The system reports the total CPU
//! time of a group, so the meter remembers how much of it earlier measurements have reported.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_types::Name;
use parking_lot::Mutex;

use super::usage;
use crate::job::JobMeasure;

/// Measures the process groups of jobs.
#[derive(Debug, Default)]
pub(crate) struct JobMeter(Mutex<JobUsage>);

#[derive(Debug, Default)]
struct JobUsage {
    /// Running jobs by process group.
    running: BTreeMap<i32, RunningJob>,
    /// Usage since the previous measurement.
    pending: BTreeMap<Name, JobMeasure>,
}

#[derive(Debug)]
struct RunningJob {
    name: Name,
    /// CPU time that has already been added to a measurement.
    counted_cpu: Duration,
}

impl RunningJob {
    fn new(name: Name) -> Self {
        Self { name, counted_cpu: Duration::ZERO }
    }
}

/// Job that is measured until this value is dropped.
#[derive(Debug)]
pub(crate) struct MeteredJob<'a> {
    meter: &'a JobMeter,
    group: i32,
}

impl JobMeter {
    /// Starts measuring the process group `group`.
    pub(crate) fn watch(&self, group: i32, name: Name) -> MeteredJob<'_> {
        self.0.lock().running.insert(group, RunningJob::new(name));
        MeteredJob { meter: self, group }
    }

    /// Returns the usage since the previous call. Blocks to read the process table while jobs run.
    pub(crate) fn measure(&self) -> BTreeMap<Name, JobMeasure> {
        // The lock is not held while the process table is read, which takes time.
        let groups: BTreeSet<i32> = self.0.lock().running.keys().copied().collect();
        let usages = if groups.is_empty() {
            BTreeMap::new()
        } else {
            usage::group_usage(&groups).unwrap_or_default()
        };

        let mut jobs = self.0.lock();
        for (group, usage) in usages {
            jobs.count(group, usage.cpu, Some(usage.kib));
        }

        std::mem::take(&mut jobs.pending)
    }
}

impl JobUsage {
    /// Adds a sample to the next measurement: the CPU time that the group has used since its
    /// previous sample, and its memory. Either may be unknown.
    fn count(&mut self, group: i32, total_cpu: Option<Duration>, kib: Option<u64>) {
        let Some(job) = self.running.get_mut(&group) else {
            return;
        };
        let measure = self.pending.entry(job.name.clone()).or_default();

        if let Some(total) = total_cpu {
            *measure.cpu.get_or_insert_default() += total.saturating_sub(job.counted_cpu);
            job.counted_cpu = total.max(job.counted_cpu);
        }
        if let Some(kib) = kib {
            *measure.memory_kib.get_or_insert_default() += kib;
        }
    }
}

impl Drop for MeteredJob<'_> {
    /// Counts the job's final CPU time, which can still be read until the process is reaped.
    /// Otherwise we would miss jobs that start and end between two measurements.
    fn drop(&mut self) {
        let total_cpu = cpu_of_process(self.group);
        let mut jobs = self.meter.0.lock();
        let no_memory = None;
        jobs.count(self.group, total_cpu, no_memory);
        jobs.running.remove(&self.group);
    }
}

#[cfg(target_os = "linux")]
fn cpu_of_process(process: i32) -> Option<Duration> {
    let stat = std::fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
    crate::machine_load::proc::cpu_in_stat(&stat)
}

#[cfg(windows)]
fn cpu_of_process(process: i32) -> Option<Duration> {
    super::process::tree::ProcessTree::of(process)?.cpu()
}

#[cfg(not(any(target_os = "linux", windows)))]
fn cpu_of_process(_: i32) -> Option<Duration> {
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jobs_of_one_name_add_up_and_cpu_time_counts_once() {
        let name: Name = "film".parse().unwrap();
        let mut jobs = JobUsage::default();
        jobs.running
            .extend([1, 2].map(|group| (group, RunningJob::new(name.clone()))));
        let seconds = |count: u64| Some(Duration::from_secs(count));

        jobs.count(1, seconds(2), Some(100));
        jobs.count(2, seconds(1), Some(50));
        jobs.count(1, seconds(3), None);

        assert_eq!(jobs.pending[&name], JobMeasure { cpu: seconds(4), memory_kib: Some(150) });
    }
}
