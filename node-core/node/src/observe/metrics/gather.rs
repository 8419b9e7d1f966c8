//! Collection of metrics from the counters of the host.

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
    folder: PathBuf,
    host: Host,
    previous: Option<PreviousCounters>,
}

/// Previous counters.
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
    pub(super) samples: Vec<Sample>,
    /// Samples of jobs, which have the metrics of agents.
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

    /// Collects the metrics. Agents in `excluded` get no samples of their own, and count only toward the
    /// node. Blocks for some milliseconds to read system files.
    pub(super) fn gather(
        &mut self,
        second: u64,
        clock_offset: Option<i64>,
        excluded: &Names,
    ) -> CollectedMetrics {
        let machine = self.sampler.sample(&self.folder);
        // Response times are read in the last second of each slice.
        let instances = self.host.measure((second + 1).is_multiple_of(Recorder::SLICE_SECONDS));
        let agents = oldest_of_each_name(instances);
        let jobs = self.host.measure_jobs();
        let now = Instant::now();
        let previous = self.previous.take();
        let span = previous.as_ref().map(|previous| now - previous.at);
        // The bytes of a stall that is too long to be spread would make a peak.
        let short_span = span.filter(|span| span.as_secs() < Recorder::MAX_STALL_SECONDS);
        let baseline = previous.as_ref().zip(short_span);

        let mut samples: Vec<Sample> = Vec::with_capacity(agents.len() + 1);
        let mut totals = AgentTotals::default();
        for agent in &agents {
            let old = previous.as_ref().and_then(|previous| previous.agents.get(&agent.name));
            let sample = totals.sample(agent, old.filter(|old| old.epoch == agent.epoch));
            samples.extend((!excluded.has(&agent.name)).then_some(sample));
        }
        let mut values =
            machine_metrics(&machine, baseline.map(|(previous, span)| (&previous.machine, span)));
        values.push((Metric::Agents, to_f32(agents.len() as u64)));
        values.extend([(Metric::Messages, totals.messages), (Metric::Errors, totals.errors)]);
        let offset = clock_offset.map(millis);
        values.extend(offset.map(|offset| (Metric::ClockOffset, offset)));
        let value_of = |target_metric: Metric| {
            values.iter().find(|(metric, _)| *metric == target_metric).map(|(_, value)| *value)
        };
        let vitals = Vitals {
            cpu: value_of(Metric::Cpu),
            memory: value_of(Metric::MemoryShare),
            disk: value_of(Metric::DiskShare),
            clock_offset: offset,
            agents: agents
                .iter()
                .filter(|agent| !excluded.has(&agent.name))
                .map(vitals_of)
                .collect(),
            readings: Vec::new(),
        };
        let load = machine.load;
        let network = value_of(Metric::NetworkIn).zip(value_of(Metric::NetworkOut)).zip(span);
        let network =
            network.map(|((received, sent), span)| (received + sent) / span.as_secs_f32());
        let sensors = sensor_readings(&machine, network);

        let jobs: Vec<Sample> =
            jobs.into_iter().filter_map(|(name, job)| Some(job_sample(name, job, span?))).collect();
        let other_percent = machine.busy - cpu_percent(&samples) - cpu_percent(&jobs);
        let latency = (!totals.latency.is_empty()).then_some(totals.latency);
        samples.push(Sample { source: MetricSource::Node, values, latency });
        let counters = agents.iter().map(|agent| (agent.name.clone(), agent.clone()));
        self.previous = Some(PreviousCounters { at: now, machine, agents: counters.collect() });
        let agents = agents.into_iter().filter(|agent| !excluded.has(&agent.name)).collect();
        let elapsed_s = span.unwrap_or_default().as_secs();
        CollectedMetrics { elapsed_s, load, sensors, samples, jobs, other_percent, vitals, agents }
    }
}

/// Sums the CPU usage of agents or jobs.
fn cpu_percent(samples: &[Sample]) -> f32 {
    let values = samples.iter().flat_map(|sample| &sample.values);
    values.filter(|(metric, _)| *metric == Metric::AgentCpu).map(|(_, value)| value).sum()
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
    /// Returns the sample of an agent, given the previous counters of the same instance.
    fn sample(&mut self, agent: &AgentMeasure, old: Option<&AgentMeasure>) -> Sample {
        let mut values = vec![(Metric::AgentRestarts, to_f32(agent.crashes))];
        if agent.accepts_calls {
            values.push((Metric::AgentMailbox, to_f32(agent.mailbox.0.into())));
        }
        if let Some(kib) = agent.memory_kib {
            values.push((Metric::AgentMemory, to_f32(kib.saturating_mul(1_024))));
        }
        values.extend(agent.cpu_us_per_s.map(|us| (Metric::AgentCpu, to_f32(us) / 10_000.0)));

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

fn machine_metrics(
    machine: &MachineMeasure,
    baseline: Option<(&MachineMeasure, Duration)>,
) -> Vec<(Metric, f32)> {
    let (used, total) = machine.memory;
    let mut values = vec![(Metric::Memory, to_f32(used))];
    values.extend(percent(used, total).map(|share| (Metric::MemoryShare, share)));
    if let Some((free, total)) = machine.volume {
        values.push((Metric::DiskFree, to_f32(free)));
        let used_share = percent(total.saturating_sub(free), total);
        values.extend(used_share.map(|share| (Metric::DiskShare, share)));
    }
    if let Some((_, kib)) = machine.own_usage {
        values.push((Metric::ProcessMemory, to_f32(kib.saturating_mul(1_024))));
    }
    values.extend(
        machine.temperature_c.map(|degrees| (Metric::CpuTemperature, to_f32(degrees.into()))),
    );
    values.extend(gpu_metrics(&machine.gpus));
    let Some((previous, span)) = baseline else { return values };
    // CPU usage needs a previous sample.
    values.push((Metric::Cpu, machine.busy / to_f32(machine.cpus.max(1) as u64)));
    if let Some(((new, _), (old, _))) = machine.own_usage.zip(previous.own_usage) {
        let new = new.as_millis();
        let old = old.as_millis();
        let ms = u64::try_from(new.saturating_sub(old)).unwrap_or(0);
        values.push((Metric::ProcessCpu, cpu_share(ms, span)));
    }
    let pairs = [
        (machine.disks.zip(previous.disks), [Metric::DiskRead, Metric::DiskWrite]),
        (machine.network.zip(previous.network), [Metric::NetworkIn, Metric::NetworkOut]),
    ];
    for (counters, [first, second]) in pairs {
        if let Some((new, old)) = counters {
            values.push((first, increase(new.0, old.0)));
            values.push((second, increase(new.1, old.1)));
        }
    }
    values
}

/// Returns the highest load and temperature of the GPUs, and the used share of their memory.
fn gpu_metrics(gpus: &[GpuReading]) -> Vec<(Metric, f32)> {
    let highest = |value_of: fn(&GpuReading) -> Option<u32>| {
        gpus.iter().filter_map(value_of).max().map(|value| to_f32(value.into()))
    };
    let memories = gpus.iter().filter_map(|gpu| gpu.used_mib.zip(gpu.memory_mib));
    let (used, total) = memories.fold((0_u64, 0_u64), |sums, (used, total)| {
        (sums.0 + u64::from(used), sums.1 + u64::from(total))
    });
    let values = [
        (Metric::GpuLoad, highest(|gpu| gpu.percent)),
        (Metric::GpuMemoryShare, percent(used, total)),
        (Metric::GpuTemperature, highest(|gpu| gpu.temperature_c)),
    ];
    values.into_iter().filter_map(|(metric, value)| Some((metric, value?))).collect()
}

/// Returns the readings that the node publishes; `network` is in bytes per second.
fn sensor_readings(machine: &MachineMeasure, network: Option<f32>) -> SensorReadings {
    let mib = |bytes: u64| u32::try_from(bytes >> 20).unwrap_or(u32::MAX);
    let volume = machine.volume.filter(|(_, total)| *total > 0);
    SensorReadings {
        temperature_c: machine.temperature_c,
        disk_mib: volume.map(|(_, total)| mib(total)),
        disk_used_mib: volume.map(|(free, total)| mib(total.saturating_sub(free))),
        network_bytes_per_s: network.map(whole),
        gpus: machine.gpus.clone(),
    }
}

/// Returns the sample of the jobs of one name, whose usage was measured over `span`.
fn job_sample(name: Name, job: JobMeasure, span: Duration) -> Sample {
    let cpu = job.cpu.map(|cpu| (Metric::AgentCpu, cpu_share(cpu.saturating_millis(), span)));
    let memory = job.memory_kib.map(|kib| (Metric::AgentMemory, to_f32(kib.saturating_mul(1_024))));
    let values = cpu.into_iter().chain(memory).collect();
    Sample { source: MetricSource::Job(name), values, latency: None }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a rate is not negative, and far below the limit"
)]
fn whole(rate: f32) -> u64 {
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

/// Returns the CPU time of a span in percent of one CPU.
fn cpu_share(cpu_ms: u64, span: Duration) -> f32 {
    to_f32(cpu_ms) / span.as_secs_f32().max(0.001) / 10.0
}

pub(super) fn percent(part: u64, total: u64) -> Option<f32> {
    (total > 0).then(|| to_f32(part) / to_f32(total) * 100.0)
}

#[expect(clippy::cast_precision_loss, reason = "samples are stored with seven significant digits")]
pub(super) fn to_f32(value: u64) -> f32 {
    value as f32
}

#[expect(clippy::cast_precision_loss, reason = "samples are stored with seven significant digits")]
fn millis(value: i64) -> f32 {
    value as f32
}
