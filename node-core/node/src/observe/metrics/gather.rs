//! Turns the counters of the machine, its agents and its jobs into metrics, once a second.
//!
//! Many counters only grow, so the collector keeps their previous values and reports the increase.
//! The result has *samples*, which are stored, and *vitals*, the figures that alert rules check. A
//! metric that the system does not provide is left out instead of being reported as zero.

use std::{
    collections::BTreeMap,
    path::PathBuf,
    time::{Duration, Instant},
};

use covey_cluster_logic::settings::Names;
use covey_node_logic::metrics::{
    AgentVitals, Histogram, Metric, MetricSource, Recorder, Sample, Vitals,
};
use covey_runner::{AgentMeasure, Host, JobMeasure, MachineMeasure, Sampler};
use covey_types::{
    DurationExt as _, Name,
    node_summary::{GpuReading, MachineLoad, SensorReadings},
};

/// Collects metrics, and keeps the previous counters for rates.
#[derive(Debug)]
pub(super) struct MetricsCollector {
    sampler: Sampler,
    /// Folder whose volume is measured.
    folder: PathBuf,
    host: Host,
    previous: Option<PreviousCounters>,
}

/// Counters at the previous collection.
#[derive(Debug)]
struct PreviousCounters {
    at: Instant,
    machine: MachineMeasure,
    agents: BTreeMap<Name, AgentMeasure>,
}

/// Metrics of one second.
#[derive(Debug)]
pub(super) struct CollectedMetrics {
    /// Seconds since the previous collection, on the monotonic clock.
    pub(super) elapsed_s: u64,
    pub(super) load: MachineLoad,
    pub(super) sensors: SensorReadings,
    /// One sample for each entry of `agents`, in the same order, followed by the node's sample.
    pub(super) samples: Vec<Sample>,
    /// Samples of jobs. They use the same metrics as agents, such as `AgentCpu`.
    pub(super) jobs: Vec<Sample>,
    /// CPU usage of everything but agents and jobs, in percent of one CPU.
    pub(super) other_percent: f32,
    pub(super) vitals: Vitals,
    pub(super) agents: Vec<AgentMeasure>,
}

impl MetricsCollector {
    pub(super) fn new(sampler: Sampler, folder: PathBuf, host: Host) -> Self {
        Self { sampler, folder, host, previous: None }
    }

    /// Collects the metrics. Agents in `excluded` get no samples of their own, and count only
    /// toward the node. Blocks for some milliseconds to read system files.
    pub(super) fn gather(
        &mut self,
        second: u64,
        clock_offset: Option<i64>,
        excluded: &Names,
    ) -> CollectedMetrics {
        let machine = self.sampler.sample(&self.folder);
        // Reading the response times resets them, so we read them only at the end of each slice,
        // the ten-second unit in which metrics are stored.
        let is_end_of_slice = (second + 1).is_multiple_of(Recorder::SLICE_SECONDS);
        let mut agents = oldest_of_each_name(self.host.measure(is_end_of_slice));
        let job_measures = self.host.measure_jobs();

        let now = Instant::now();
        let previous = self.previous.take();
        let span = previous.as_ref().map(|previous| now - previous.at);

        let mut samples: Vec<Sample> = Vec::with_capacity(agents.len() + 1);
        let mut totals = AgentTotals::default();
        for agent in &agents {
            let old = previous.as_ref().and_then(|previous| previous.of_instance(agent));
            let sample = totals.sample(agent, old);
            if !excluded.has(&agent.name) {
                samples.push(sample);
            }
        }

        let mut jobs = Vec::new();
        if let Some(span) = span {
            for (name, job) in job_measures {
                jobs.push(job_sample(name, job, span));
            }
        }
        let other_percent = machine.busy - cpu_percent(&samples) - cpu_percent(&jobs);

        // After a short stall, the recorder spreads the growth of a counter over the missed
        // seconds. After a long stall it cannot, and the growth would show as one huge peak, so
        // leave it out.
        let mut values = machine_metrics(&machine);
        if let Some(previous) = &previous
            && let Some(span) = span
            && span.as_secs() < Recorder::MAX_STALL_SECONDS
        {
            values.extend(machine_activity(&machine, &previous.machine, span));
        }

        values.push((Metric::Agents, to_f32(agents.len() as u64)));
        values.push((Metric::Messages, totals.messages));
        values.push((Metric::Errors, totals.errors));
        if let Some(offset) = clock_offset {
            values.push((Metric::ClockOffset, signed_to_f32(offset)));
        }

        let load = machine.load;
        let job_share = cpu_percent(&jobs) / to_f32(machine.cpus.max(1) as u64);
        let network = span.and_then(|span| network_rate(&values, span));
        let sensors = sensor_readings(&machine, &self.host, network);

        // The counters of excluded agents are kept too, because the next totals need them.
        let counters = agents
            .iter()
            .map(|agent| (agent.name.clone(), agent.clone()))
            .collect();
        self.previous = Some(PreviousCounters { at: now, machine, agents: counters });
        agents.retain(|agent| !excluded.has(&agent.name));

        let vitals = node_vitals(&values, job_share, &agents);
        let latency = if totals.latency.is_empty() {
            None
        } else {
            Some(totals.latency)
        };
        samples.push(Sample { source: MetricSource::Node, values, latency });

        let elapsed_s = span.unwrap_or_default().as_secs();
        CollectedMetrics { elapsed_s, load, sensors, samples, jobs, other_percent, vitals, agents }
    }
}

impl PreviousCounters {
    /// Returns the previous counters of `agent`, unless they belong to another instance of it.
    fn of_instance(&self, agent: &AgentMeasure) -> Option<&AgentMeasure> {
        self.agents.get(&agent.name).filter(|old| old.epoch == agent.epoch)
    }
}

/// Selects the figures that the alert rules check. Jobs are meant to use the CPUs fully, so their
/// `job_share` of all CPUs does not count.
fn node_vitals(values: &[(Metric, f32)], job_share: f32, agents: &[AgentMeasure]) -> Vitals {
    Vitals {
        cpu: value_of(values, Metric::Cpu).map(|percent| percent - job_share),
        memory: value_of(values, Metric::MemoryShare),
        disk: value_of(values, Metric::DiskShare),
        clock_offset: value_of(values, Metric::ClockOffset),
        agents: agents.iter().map(vitals_of).collect(),
        readings: Vec::new(),
    }
}

/// Returns the traffic of both directions together, in bytes per second.
fn network_rate(values: &[(Metric, f32)], span: Duration) -> Option<f32> {
    let received = value_of(values, Metric::NetworkIn)?;
    let sent = value_of(values, Metric::NetworkOut)?;
    Some((received + sent) / span.as_secs_f32())
}

fn value_of(values: &[(Metric, f32)], wanted: Metric) -> Option<f32> {
    values
        .iter()
        .find(|(metric, _)| *metric == wanted)
        .map(|(_, value)| *value)
}

/// Sums the CPU usage of agents, jobs or containers.
pub(super) fn cpu_percent(samples: &[Sample]) -> f32 {
    samples
        .iter()
        .filter_map(|sample| value_of(&sample.values, Metric::AgentCpu))
        .sum()
}

/// Keeps one instance of each agent. During an update, a new instance runs beside the old one.
fn oldest_of_each_name(mut instances: Vec<AgentMeasure>) -> Vec<AgentMeasure> {
    instances.sort_by(|left, right| (&left.name, left.epoch).cmp(&(&right.name, right.epoch)));
    instances.dedup_by(|later, earlier| later.name == earlier.name);
    instances
}

/// Sums over all agents.
#[derive(Debug, Default)]
struct AgentTotals {
    messages: f32,
    errors: f32,
    latency: Histogram,
}

impl AgentTotals {
    /// Returns the sample of an agent, and adds the agent to the totals. `old` has the previous
    /// counters of the same instance.
    fn sample(&mut self, agent: &AgentMeasure, old: Option<&AgentMeasure>) -> Sample {
        let mut values = vec![(Metric::AgentRestarts, to_f32(agent.crashes))];
        if agent.accepts_calls {
            let (queued, _capacity) = agent.mailbox;
            values.push((Metric::AgentMailbox, to_f32(queued.into())));
        }
        if let Some(kib) = agent.memory_kib {
            values.push((Metric::AgentMemory, to_f32(kib.saturating_mul(1_024))));
        }
        if let Some(us_per_s) = agent.cpu_us_per_s {
            // 10,000 microseconds per second are one percent of a CPU.
            values.push((Metric::AgentCpu, to_f32(us_per_s) / 10_000.0));
        }

        // The counters of a new instance start at zero.
        let messages = increase(agent.calls, old.map_or(0, |old| old.calls));
        let errors = increase(agent.failed, old.map_or(0, |old| old.failed));
        if agent.accepts_calls {
            values.extend([(Metric::AgentMessages, messages), (Metric::AgentErrors, errors)]);
        }

        self.messages += messages;
        self.errors += errors;
        if let Some(latency) = &agent.latency {
            self.latency.merge(latency);
        }

        let source = MetricSource::Agent(agent.name.clone());
        Sample { source, values, latency: agent.latency.clone() }
    }
}

/// Returns the metrics of the machine that need no previous measurement.
fn machine_metrics(machine: &MachineMeasure) -> Vec<(Metric, f32)> {
    let (used, total) = machine.memory;
    let mut values = vec![(Metric::Memory, to_f32(used))];
    if let Some(share) = percent(used, total) {
        values.push((Metric::MemoryShare, share));
    }

    if let Some((free, capacity)) = machine.volume {
        values.push((Metric::DiskFree, to_f32(free)));
        if let Some(share) = percent(capacity.saturating_sub(free), capacity) {
            values.push((Metric::DiskShare, share));
        }
    }

    if let Some((_, kib)) = machine.own_usage {
        values.push((Metric::ProcessMemory, to_f32(kib.saturating_mul(1_024))));
    }
    if let Some(degrees) = machine.temperature_c {
        values.push((Metric::CpuTemperature, to_f32(degrees.into())));
    }

    values.extend(gpu_metrics(&machine.gpus));
    values
}

/// Returns the use of the CPUs, the disks and the network in the `span` since `previous`.
fn machine_activity(
    machine: &MachineMeasure,
    previous: &MachineMeasure,
    span: Duration,
) -> Vec<(Metric, f32)> {
    let mut values = vec![(Metric::Cpu, machine.busy / to_f32(machine.cpus.max(1) as u64))];

    if let Some((cpu_time, _)) = machine.own_usage
        && let Some((old_cpu_time, _)) = previous.own_usage
    {
        let cpu_ms = cpu_time.as_millis().saturating_sub(old_cpu_time.as_millis());
        values.push((Metric::ProcessCpu, cpu_share(u64::try_from(cpu_ms).unwrap_or(0), span)));
    }

    if let Some((read, written)) = machine.disks
        && let Some((old_read, old_written)) = previous.disks
    {
        values.push((Metric::DiskRead, increase(read, old_read)));
        values.push((Metric::DiskWrite, increase(written, old_written)));
    }

    if let Some((received, sent)) = machine.network
        && let Some((old_received, old_sent)) = previous.network
    {
        values.push((Metric::NetworkIn, increase(received, old_received)));
        values.push((Metric::NetworkOut, increase(sent, old_sent)));
    }

    values
}

/// Returns the highest load and temperature of the GPUs, and the used share of their memory.
fn gpu_metrics(gpus: &[GpuReading]) -> Vec<(Metric, f32)> {
    let mut used_mib = 0;
    let mut total_mib = 0;
    for gpu in gpus {
        if let (Some(used), Some(total)) = (gpu.used_mib, gpu.memory_mib) {
            used_mib += u64::from(used);
            total_mib += u64::from(total);
        }
    }

    let mut values = Vec::new();
    if let Some(load) = gpus.iter().filter_map(|gpu| gpu.percent).max() {
        values.push((Metric::GpuLoad, to_f32(load.into())));
    }
    if let Some(share) = percent(used_mib, total_mib) {
        values.push((Metric::GpuMemoryShare, share));
    }
    if let Some(degrees) = gpus.iter().filter_map(|gpu| gpu.temperature_c).max() {
        values.push((Metric::GpuTemperature, to_f32(degrees.into())));
    }
    values
}

/// Returns the readings that this node shares with the members; `network` is in bytes per second.
fn sensor_readings(machine: &MachineMeasure, host: &Host, network: Option<f32>) -> SensorReadings {
    let volume = machine.volume.filter(|(_, total)| *total > 0);
    SensorReadings {
        temperature_c: machine.temperature_c,
        disk_mib: volume.map(|(_, total)| mib(total)),
        disk_used_mib: volume.map(|(free, total)| mib(total.saturating_sub(free))),
        network_bytes_per_s: network.map(truncate_to_u64),
        gpus: machine.gpus.clone(),
        snapshot_free_mib: host.snapshot_disk().free_bytes.map(mib),
    }
}

fn mib(bytes: u64) -> u32 {
    u32::try_from(bytes >> 20).unwrap_or(u32::MAX)
}

/// Returns one sample for all jobs with this name. `job` is their combined usage during `span`.
fn job_sample(name: Name, job: JobMeasure, span: Duration) -> Sample {
    let mut values = Vec::new();
    if let Some(cpu) = job.cpu {
        values.push((Metric::AgentCpu, cpu_share(cpu.saturating_millis(), span)));
    }
    if let Some(kib) = job.memory_kib {
        values.push((Metric::AgentMemory, to_f32(kib.saturating_mul(1_024))));
    }

    Sample { source: MetricSource::Job(name), values, latency: None }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a rate is not negative, and far below the limit"
)]
fn truncate_to_u64(rate: f32) -> u64 {
    rate as u64
}

fn vitals_of(agent: &AgentMeasure) -> AgentVitals {
    AgentVitals {
        name: agent.name.clone(),
        mailbox: agent.mailbox,
        calls: (agent.calls, agent.failed),
        crashes: agent.crashes,
    }
}

/// Returns the increase of a counter; zero after a reset.
fn increase(count_now: u64, count_before: u64) -> f32 {
    to_f32(count_now.saturating_sub(count_before))
}

/// Converts `cpu_ms` of CPU time, used within `span`, to percent of one CPU.
fn cpu_share(cpu_ms: u64, span: Duration) -> f32 {
    to_f32(cpu_ms) / span.as_secs_f32().max(0.001) / 10.0
}

pub(super) fn percent(part: u64, total: u64) -> Option<f32> {
    if total == 0 {
        return None;
    }

    Some(to_f32(part) / to_f32(total) * 100.0)
}

#[expect(clippy::cast_precision_loss, reason = "samples are stored with seven significant digits")]
pub(super) fn to_f32(value: u64) -> f32 {
    value as f32
}

#[expect(clippy::cast_precision_loss, reason = "samples are stored with seven significant digits")]
fn signed_to_f32(value: i64) -> f32 {
    value as f32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_time_of_jobs_raises_no_alert() {
        assert_eq!(node_vitals(&[(Metric::Cpu, 100.0)], 90.0, &[]).cpu, Some(10.0));
    }
}
