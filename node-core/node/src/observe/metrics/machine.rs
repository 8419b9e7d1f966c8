//! The task that collects metrics, and their current values.
//!
//! Once a second, the node measures its machine and its agents, stores the samples and evaluates
//! the alert rules. A second task compares the local clock with the clocks of other members. The
//! rest of the node reads the results through `Monitor`; other members ask for them over RPC.

use std::{
    collections::{BTreeMap, BTreeSet},
    future::ready,
    io,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicI64, Ordering},
    },
    time::Duration,
};

use covey_cluster_logic::settings::Values;
use covey_node_logic::{
    metrics::{AlertEvaluator, Histogram, Metric, MetricSource, Point, Recorder},
    records::Breach,
};
use covey_os::{
    clock,
    task::{propagate_panic, spawn_blocking},
    timer::Alarm,
};
use covey_runner::Sampler;
use covey_types::{
    Epoch, Instant, Name, NodeId, Now, ShortName, Wall,
    alert::Subject,
    node_summary::{MachineLoad, SensorReadings},
};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::{
    MetricQuery, MetricResponse, MetricStore, MetricValue, MirrorQuery,
    clocks::{self, ClockQuery},
    containers::ContainerLoads,
    copies,
    disks::UsedDisks,
    gather::{CollectedMetrics, MetricsCollector, cpu_percent},
    programs::ProgramMeter,
    prometheus,
    reported::{ReportedMetrics, TooManyMetrics},
    traffic::{add_traffic, prometheus_counters},
};
use crate::{
    base::{
        Base,
        ticks::{MIN_WAIT_MS, Ticks, next_second},
    },
    observe::traffic::TrafficTable,
    rpc::NodeRpc,
    settings::NodeSettings,
};

/// Metrics of this node; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Monitor(Arc<MonitorInner>);

#[derive(Debug)]
struct MonitorInner {
    me: NodeId,
    store: MetricStore,
    traffic: TrafficTable,
    disks: UsedDisks,
    containers: ContainerLoads,
    programs: Mutex<ProgramMeter>,
    /// Median offset of the other clocks in milliseconds, or [`UNKNOWN`].
    clock_offset: AtomicI64,
    /// Median time of the other clocks at the last comparison, and the instant of that comparison.
    last_comparison: Mutex<Option<(Wall, std::time::Instant)>>,
    metrics: Mutex<MetricsState>,
    /// Zero of the monotonic clock by which alert rules are evaluated.
    started: std::time::Instant,
}

#[derive(Debug)]
struct MetricsState {
    reported: ReportedMetrics,
    evaluator: AlertEvaluator,
    /// Latest load of the machine; `None` before the first collection.
    load: Option<(MachineLoad, SensorReadings)>,
    /// Alert rules whose thresholds were breached at the latest evaluation.
    breaches: Vec<Breach>,
    /// Response times since the start of the node.
    latency: BTreeMap<Name, Histogram>,
    /// Latest agent counters, for Prometheus.
    agent_counters: Vec<covey_runner::AgentMeasure>,
}

/// Value of `clock_offset` while no offset is known.
const UNKNOWN: i64 = i64::MIN;
/// We sample in the middle of each second, so that jitter does not push a sample into a
/// neighbouring second.
const SAMPLE_OFFSET_MS: u64 = 500;
/// Interval between two comparisons of clocks.
const CLOCK_INTERVAL: Duration = Duration::from_secs(10);

impl Monitor {
    /// Creates a monitor that keeps its history in `folder`.
    fn new(me: NodeId, cpus: u16, folder: PathBuf) -> Self {
        let state = MetricsState {
            reported: ReportedMetrics::default(),
            evaluator: AlertEvaluator::new(me),
            load: None,
            breaches: Vec::new(),
            latency: BTreeMap::new(),
            agent_counters: Vec::new(),
        };

        Self(Arc::new(MonitorInner {
            me,
            store: MetricStore::new(me, cpus, folder),
            disks: UsedDisks::default(),
            containers: ContainerLoads::new(cpus),
            programs: Mutex::default(),
            traffic: TrafficTable::new(me),
            clock_offset: AtomicI64::new(UNKNOWN),
            last_comparison: Mutex::default(),
            metrics: Mutex::new(state),
            started: std::time::Instant::now(),
        }))
    }

    /// Returns the latest load, without the message rate, and the sensor readings; `None` before
    /// the first collection.
    pub(crate) fn load(&self) -> Option<(MachineLoad, SensorReadings)> {
        self.0.metrics.lock().load.clone()
    }

    /// Returns the recent traffic of all services.
    pub(crate) fn traffic(&self) -> &TrafficTable {
        &self.0.traffic
    }

    /// Returns the current threshold breaches.
    pub(crate) fn breaches(&self) -> Vec<Breach> {
        self.0.metrics.lock().breaches.clone()
    }

    /// Records the value of a metric that an agent reports itself. Of several values within one
    /// second, the newest counts.
    pub(crate) fn report(
        &self,
        agent: &Name,
        epoch: Epoch,
        name: ShortName,
        value: f32,
    ) -> Result<(), TooManyMetrics> {
        self.0
            .metrics
            .lock()
            .reported
            .report(agent, epoch, name, value, std::time::Instant::now())
    }

    /// Returns the metrics of this node in the text format of Prometheus.
    pub(crate) fn prometheus(&self) -> String {
        let latest = latest(self.0.me, &self.0.store.recorder());
        let state = self.0.metrics.lock();
        prometheus::text(self.0.me, &latest, &state.agent_counters, &state.latency)
            + &prometheus_counters(&self.0.traffic.totals())
    }

    /// Writes the last seconds to the history. Blocks.
    pub(crate) fn close(&self) {
        self.0.store.close();
    }

    /// Answers a query. Blocks to read files.
    fn answer(&self, query: MetricQuery) -> io::Result<MetricResponse> {
        let MonitorInner { me, store, .. } = &*self.0;
        Ok(match query {
            MetricQuery::Latest => MetricResponse::Latest(latest(*me, &store.recorder())),
            MetricQuery::Averages(seconds) => {
                MetricResponse::Averages(averages(*me, &store.recorder(), seconds))
            }
            MetricQuery::Series(query) => store.read(&query)?,
            MetricQuery::CopyEnd(node) => MetricResponse::CopyEnd(store.copies.of(node).end()),
            MetricQuery::Containers => MetricResponse::Containers(self.0.containers.list()),
        })
    }

    /// Stores and evaluates the metrics of one second.
    fn store(&self, collected: CollectedMetrics, now: Now, values: &Values) {
        let CollectedMetrics {
            elapsed_s,
            load,
            sensors,
            mut samples,
            jobs,
            other_percent,
            mut vitals,
            agents,
        } = collected;

        // Add the custom metrics that the agents have reported themselves.
        let mut state = self.0.metrics.lock();
        let at = std::time::Instant::now();
        state.reported.remove_expired(at);
        // `samples` begins with one sample for each of `agents`, in the same order.
        for (sample, agent) in samples.iter_mut().zip(&agents) {
            sample
                .values
                .extend(state.reported.values(&agent.name, agent.epoch, at));
        }
        drop(state);

        let containers = self.0.containers.samples();
        let other_percent = other_percent - cpu_percent(&containers);

        let second = now.wall.0 / 1_000;
        samples.extend(jobs.into_iter().chain(containers).chain(self.0.disks.samples()));
        self.0.store.record_elapsed(second, elapsed_s, samples);

        // Also record which other programs keep the machine busy.
        for program in self.0.programs.lock().measure(second, other_percent) {
            let source = MetricSource::Program(program.name);
            self.0.store.recorder().record_mean(
                source,
                Metric::AgentCpu,
                program.percent,
                program.seconds,
            );
        }

        // Evaluate the alert rules, some of which need values that were just recorded.
        vitals
            .readings
            .extend(self.0.store.recorder().readings(self.0.me, &values.alert_rules));

        let mut state = self.0.metrics.lock();
        state.load = Some((load, sensors));
        state.breaches = state.evaluator.judge(now, &vitals, values);

        // Update the running totals for Prometheus.
        for agent in &agents {
            if let Some(latency) = &agent.latency {
                state.latency.entry(agent.name.clone()).or_default().merge(latency);
            }
        }

        let running_agents: BTreeSet<&Name> = agents.iter().map(|agent| &agent.name).collect();
        state.latency.retain(|name, _| running_agents.contains(name));
        state.agent_counters = agents;
    }

    /// Returns the median offset of the other clocks in milliseconds, if known.
    pub(crate) fn clock_offset(&self) -> Option<i64> {
        let offset = self.0.clock_offset.load(Ordering::Relaxed);
        if offset == UNKNOWN { None } else { Some(offset) }
    }

    /// Returns the median time of the other clocks, if known. Unlike the offset, this time stays
    /// correct if the local clock is changed.
    pub(crate) fn time_of_others(&self) -> Option<Wall> {
        self.0.last_comparison.lock().map(|(wall, at)| wall + at.elapsed())
    }
}

/// Starts the tasks that collect metrics, copy the histories of other members, measure disks and
/// containers, and compare clocks. Also registers the handlers for the members' queries. The
/// history is stored under `data_dir`.
pub(crate) fn start(
    base: &Base,
    rpc: &NodeRpc,
    settings: &NodeSettings,
    data_dir: PathBuf,
    sampler: Sampler,
    cpus: u16,
) -> Monitor {
    let monitor = Monitor::new(base.id, cpus, data_dir.join("measures"));

    let query_monitor = monitor.clone();
    rpc.register(move |_, query: MetricQuery| {
        let monitor = query_monitor.clone();
        async move { spawn_blocking(move || monitor.answer(query)).await.ok()?.ok() }
    });

    let history = monitor.0.store.history.clone();
    rpc.register(move |_, query: MirrorQuery| {
        let history = history.clone();
        async move { spawn_blocking(move || history.mirror_update(&query)).await.ok()?.ok() }
    });

    monitor.traffic().accept_reports(rpc);
    rpc.register(|_, ClockQuery| ready(Some(clock::wall())));

    let state = (rpc.clone(), monitor.0.store.copies.clone());
    base.supervise_with("metric copies", state, |base, (rpc, folder)| {
        copies::keep(base, rpc, folder)
    });

    let state = (monitor.0.disks.clone(), data_dir.clone());
    base.supervise_with("disk space", state, |base, (disks, data_dir)| disks.watch(base, data_dir));

    let containers = monitor.0.containers.clone();
    base.supervise_with("container load", containers, |base, containers| containers.watch(base));

    let collector = MetricsCollector::new(sampler, data_dir, base.host.clone());
    let collector = Arc::new(Mutex::new(collector));
    let collector_monitor = monitor.clone();
    let values = settings.changes();
    base.supervise("metrics", move |_| {
        collect(collector_monitor.clone(), Arc::clone(&collector), values.clone())
    });

    let clock_monitor = monitor.clone();
    let rpc = rpc.clone();
    base.supervise("clock comparison", move |base| {
        compare_clocks(base, clock_monitor.clone(), rpc.clone())
    });

    monitor
}

/// Collects metrics every second until the task is aborted.
async fn collect(
    monitor: Monitor,
    collector: Arc<Mutex<MetricsCollector>>,
    values: watch::Receiver<Arc<Values>>,
) {
    let mut alarm = Alarm::default();
    loop {
        let values = Arc::clone(&values.borrow());
        let monitor = monitor.clone();
        let collector = Arc::clone(&collector);
        let collection = spawn_blocking(move || {
            collect_once(&monitor, &collector, &values);
            std::time::Instant::now()
        });

        // Awaiting the collection only after the sleep saves this thread a wake-up.
        next_second(&mut alarm, SAMPLE_OFFSET_MS).await;
        let ended_at = propagate_panic(collection.await);

        // CPU usage can't be measured right after a collection that ended late.
        if ended_at.is_none_or(|at| at.elapsed() < Duration::from_millis(MIN_WAIT_MS)) {
            next_second(&mut alarm, SAMPLE_OFFSET_MS).await;
        }
    }
}

/// Measures the machine, its agents and their traffic, and stores the samples. Blocks.
fn collect_once(monitor: &Monitor, collector: &Mutex<MetricsCollector>, values: &Values) {
    let started = std::time::Instant::now();
    let excluded = &values.monitor_exclude;
    let mut collected =
        collector
            .lock()
            .gather(clock::wall().0 / 1_000, monitor.clock_offset(), excluded);
    add_traffic(&mut collected, monitor.traffic(), excluded);

    // The time is read last, since the collection itself may stall.
    let now = Now { at: Instant::default() + monitor.0.started.elapsed(), wall: clock::wall() };
    let agents = collected.agents.len();
    monitor.store(collected, now, values);

    tracing::trace!(agents, took_us = started.elapsed().as_micros(), "measured");
}

/// Compares this clock with those of other members, until the node stops.
async fn compare_clocks(base: Base, monitor: Monitor, rpc: NodeRpc) {
    let mut ticks = Ticks::new(CLOCK_INTERVAL, &base.inputs);
    let mut rotation = 0_usize;
    while ticks.next().await {
        let wall = clock::wall();
        let at = std::time::Instant::now();
        let offset = clocks::offset(&rpc, rotation).await;

        monitor
            .0
            .clock_offset
            .store(offset.unwrap_or(UNKNOWN), Ordering::Relaxed);
        *monitor.0.last_comparison.lock() =
            offset.map(|offset| (Wall(wall.0.saturating_add_signed(offset)), at));

        rotation += 1;
    }
}

/// Returns the current metrics of the node and of each agent that has any.
fn latest(me: NodeId, recorder: &Recorder) -> Vec<(Subject, Vec<(Metric, f32)>)> {
    let mut subjects = Vec::new();
    for source in recorder.sources() {
        let Some(subject) = source.subject(me) else { continue };

        let mut values = Vec::new();
        for metric in recorder.metrics(source) {
            if let Some(value) = recorder.latest(source, metric) {
                values.push((metric, value));
            }
        }

        if !values.is_empty() {
            subjects.push((subject, values));
        }
    }

    subjects
}

/// Averages each metric that has a current value over the last `seconds`. The result also shows the
/// trend: the difference from the average over the preceding period of the same length.
pub(super) fn averages(
    me: NodeId,
    recorder: &Recorder,
    seconds: u32,
) -> Vec<(Subject, Vec<MetricValue>)> {
    let Some(span) = recorder.span() else { return Vec::new() };

    let seconds = u64::from(seconds);
    let all_sources = |_: &MetricSource| true;
    let recent = recorder.summarise(span.end.saturating_sub(seconds)..span.end, all_sources);
    let earlier = recorder.summarise(recent.at.saturating_sub(seconds)..recent.at, all_sources);

    let mut subjects = Vec::new();
    for source in recorder.sources() {
        let Some(subject) = source.subject(me) else { continue };

        let mut values = Vec::new();
        for metric in recorder.metrics(source) {
            if recorder.latest(source, metric).is_none() {
                continue;
            }
            let Some(point) = recent.point(source, metric) else {
                continue;
            };

            let value = average(metric, point);
            let change = earlier.point(source, metric).map(|old| value - average(metric, old));
            values.push(MetricValue { metric, value, change });
        }

        if !values.is_empty() {
            subjects.push((subject, values));
        }
    }

    subjects
}

/// Returns the value that represents `metric` over the time that `point` covers.
fn average(metric: Metric, point: Point) -> f32 {
    // The restart count is cumulative since the start of the node, so its mean says nothing.
    if metric == Metric::AgentRestarts {
        point.max
    } else {
        point.mean()
    }
}
