//! Storage of metrics, and the collection task.

use std::{
    collections::{BTreeMap, BTreeSet},
    future::ready,
    io,
    ops::Range,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicI64, Ordering},
    },
    time::Duration,
};

use covey_core::{
    monitor::{
        AlertEvaluator, Histogram, Metric, NodeMinute, Point, Recorder, Sample, SeriesQuery,
        SubjectMinute, SubjectSeries,
    },
    records::Breach,
};
use covey_host::Sampler;
use covey_os::{clock, task::propagate_panic};
use covey_state::settings::Values;
use covey_types::{
    Epoch, Instant, Name, NodeId, Now, ShortName, Wall,
    alert::Subject,
    node_summary::{MachineLoad, SensorReadings},
};
use parking_lot::Mutex;
use tokio::{
    sync::watch,
    task::spawn_blocking,
    time::{MissedTickBehavior, interval},
};

use super::{
    MetricQuery, MetricResponse, MetricValue, SeriesSubjects, Workload, WorkloadKind,
    clocks::{self, ClockQuery},
    gather::{CollectedMetrics, MetricsCollector},
    history::{MAX_LEN, MetricHistory},
    notify::notify,
    prometheus,
    reported::{ReportedMetrics, TooManyMetrics},
    traffic::{add_traffic, prometheus_counters},
    usage::UsageTotals,
};
use crate::{
    base::{Base, ticks::Ticks},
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
    history: MetricHistory,
    traffic: TrafficTable,
    /// History of jobs. It is separate, because a job may have the name of an agent.
    job_history: MetricHistory,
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
    recorder: Recorder,
    job_recorder: Recorder,
    reported: ReportedMetrics,
    evaluator: AlertEvaluator,
    load: Option<(MachineLoad, SensorReadings)>,
    breaches: Vec<Breach>,
    /// Response times since the start of the node.
    latency: BTreeMap<Name, Histogram>,
    /// Latest agent counters, for Prometheus.
    agent_counters: Vec<covey_host::AgentMeasure>,
}

/// Value of `clock_offset` while no offset is known.
const UNKNOWN: i64 = i64::MIN;
/// Collection interval.
const INTERVAL: Duration = Duration::from_secs(1);
/// Interval between two comparisons of clocks.
const CLOCK_INTERVAL: Duration = Duration::from_secs(10);

impl Monitor {
    /// Creates a monitor that stores minutes in `folder`.
    pub(crate) fn new(me: NodeId, folder: PathBuf) -> Self {
        let state = MetricsState {
            recorder: Recorder::default(),
            job_recorder: Recorder::default(),
            reported: ReportedMetrics::default(),
            evaluator: AlertEvaluator::new(me),
            load: None,
            breaches: Vec::new(),
            latency: BTreeMap::new(),
            agent_counters: Vec::new(),
        };
        Self(Arc::new(MonitorInner {
            me,
            job_history: MetricHistory::new(folder.join("jobs")).with_max_len(MAX_LEN / 8),
            history: MetricHistory::new(folder),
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
        self.0.metrics.lock().reported.report(agent, epoch, name, value, std::time::Instant::now())
    }

    /// Returns the metrics of this node in the text format of Prometheus.
    pub(crate) fn prometheus(&self) -> String {
        let state = self.0.metrics.lock();
        let latest = latest(&state.recorder);
        prometheus::text(self.0.me, &latest, &state.agent_counters, &state.latency)
            + &prometheus_counters(&self.0.traffic.totals())
    }

    /// Answers a query. Files are read on a blocking thread.
    pub(super) async fn answer(&self, query: MetricQuery) -> io::Result<MetricResponse> {
        let monitor = self.clone();
        let response = spawn_blocking(move || match query {
            MetricQuery::Latest => {
                Ok(MetricResponse::Latest(latest(&monitor.0.metrics.lock().recorder)))
            }
            MetricQuery::Averages(seconds) => {
                Ok(MetricResponse::Averages(averages(&monitor.0.metrics.lock().recorder, seconds)))
            }
            MetricQuery::Series(selection, series_query) => {
                monitor.series(&selection, &series_query)
            }
            MetricQuery::Workloads(range) => {
                monitor.workloads(&range).map(MetricResponse::Workloads)
            }
        });
        response.await.map_err(io::Error::other)?
    }

    fn series(
        &self,
        selection: &SeriesSubjects,
        query: &SeriesQuery,
    ) -> io::Result<MetricResponse> {
        let points_per_subject = u64::from(query.count).saturating_mul(query.metrics.len() as u64);
        let live_subject_count =
            self.subjects(&self.0.metrics.lock().recorder, selection, &[]).len();
        if let Some(error) = size_error(points_per_subject, live_subject_count) {
            return Ok(error);
        }
        let subject_series: Vec<SubjectSeries> = if let Some(range) = minute_range(query) {
            let is_selected = |subject: &Subject| self.is_selected(selection, subject);
            let mut minutes = self.0.history.read(range.start, range.end, is_selected)?;
            let state = self.0.metrics.lock();
            minutes.extend(
                state.recorder.current_minute().filter(|minute| range.contains(&minute.at)),
            );
            let subjects = self.subjects(&state.recorder, selection, &minutes);
            drop(state);
            if let Some(error) = size_error(points_per_subject, subjects.len()) {
                return Ok(error);
            }
            minutes.sort_by_key(|minute| minute.at);
            subjects.iter().filter_map(|subject| query.from_minutes(subject, &minutes)).collect()
        } else {
            let state = self.0.metrics.lock();
            let subjects = self.subjects(&state.recorder, selection, &[]);
            subjects.iter().filter_map(|subject| state.recorder.read(subject, query)).collect()
        };
        // The limit is checked again, because the number of metrics that agents report themselves
        // is known only now.
        let series_count = subject_series.iter().map(|entry| entry.series.len()).sum();
        Ok(size_error(query.count.into(), series_count)
            .unwrap_or(MetricResponse::Series(subject_series)))
    }

    /// Ranks the agents and jobs by their usage in the range of `query`.
    fn workloads(&self, query: &SeriesQuery) -> io::Result<Vec<Workload>> {
        let mut totals = UsageTotals::default();
        let minutes = minute_range(query);
        if let Some(range) = &minutes {
            let histories =
                [(WorkloadKind::Agent, &self.0.history), (WorkloadKind::Job, &self.0.job_history)];
            for (kind, history) in histories {
                history
                    .visit(range.start, range.end, |minute| totals.add(kind, &minute.subjects))?;
            }
        }
        let state = self.0.metrics.lock();
        for (kind, recorder) in
            [(WorkloadKind::Agent, &state.recorder), (WorkloadKind::Job, &state.job_recorder)]
        {
            if let Some(range) = &minutes {
                let current = recorder.current_minute().filter(|minute| range.contains(&minute.at));
                totals.add(kind, &current.map(|minute| minute.subjects).unwrap_or_default());
            } else {
                totals.add(kind, &recorder.summarise(query.from, query.until()));
            }
        }
        Ok(totals.ranking())
    }

    fn is_selected(&self, selection: &SeriesSubjects, subject: &Subject) -> bool {
        match selection {
            SeriesSubjects::Node => subject.node() == Some(self.0.me),
            SeriesSubjects::Agent(name) => subject.agent() == Some(name),
            SeriesSubjects::Agents => subject.agent().is_some(),
        }
    }

    fn subjects(
        &self,
        recorder: &Recorder,
        selection: &SeriesSubjects,
        minutes: &[NodeMinute],
    ) -> Vec<Subject> {
        match selection {
            SeriesSubjects::Node => vec![Subject::Node(self.0.me)],
            SeriesSubjects::Agent(name) => vec![Subject::Agent(name.clone())],
            SeriesSubjects::Agents => {
                let stored_subjects =
                    minutes.iter().flat_map(|minute| &minute.subjects).map(|entry| &entry.subject);
                let all_subjects: BTreeSet<&Subject> =
                    recorder.subjects().chain(stored_subjects).collect();
                let agents = all_subjects.into_iter().filter(|subject| subject.agent().is_some());
                agents.cloned().collect()
            }
        }
    }

    /// Stores and evaluates the metrics of one second.
    fn store(&self, collected: CollectedMetrics, now: Now, values: &Values) {
        let CollectedMetrics { load, sensors, mut samples, jobs, mut vitals, agents } = collected;
        self.record_jobs(now.wall.0 / 1_000, jobs);
        let mut state = self.0.metrics.lock();
        let at = std::time::Instant::now();
        state.reported.remove_expired(at);
        // The samples of agents come first, in the order of their counters.
        for (sample, agent) in samples.iter_mut().zip(&agents) {
            sample.values.extend(state.reported.values(&agent.name, agent.epoch, at));
        }
        let completed_minute = state.recorder.record(now.wall.0 / 1_000, samples);
        vitals.readings.extend(state.recorder.readings(&values.alert_rules));
        state.load = Some((load, sensors));
        state.breaches = state.evaluator.judge(now, &vitals, values);
        for agent in &agents {
            if let Some(latency) = &agent.latency {
                state.latency.entry(agent.name.clone()).or_default().merge(latency);
            }
        }
        let running_agents: BTreeSet<&Name> = agents.iter().map(|agent| &agent.name).collect();
        state.latency.retain(|name, _| running_agents.contains(name));
        state.agent_counters = agents;
        drop(state);
        if let Some(minute) = completed_minute
            && let Err(error) = self.0.history.append(&minute)
        {
            tracing::warn!(%error, "cannot store a minute of metrics");
        }
    }

    /// Stores the samples of the jobs of one second.
    pub(super) fn record_jobs(&self, second: u64, samples: Vec<Sample>) {
        let completed_minute = self.0.metrics.lock().job_recorder.record(second, samples);
        if let Some(minute) = completed_minute.filter(|minute| !minute.subjects.is_empty())
            && let Err(error) = self.0.job_history.append(&minute)
        {
            tracing::warn!(%error, "cannot store a minute of job metrics");
        }
    }

    /// Returns the median offset of the other clocks in milliseconds, if known.
    pub(crate) fn clock_offset(&self) -> Option<i64> {
        Some(self.0.clock_offset.load(Ordering::Relaxed)).filter(|offset| *offset != UNKNOWN)
    }

    /// Returns the median time of the other clocks, if known. Unlike the offset, this time stays
    /// correct if the local clock is changed.
    pub(crate) fn time_of_others(&self) -> Option<Wall> {
        self.0.last_comparison.lock().map(|(wall, at)| wall + at.elapsed())
    }

    #[cfg(test)]
    pub(super) fn record(&self, second: u64, samples: Vec<Sample>) {
        let completed_minute = self.0.metrics.lock().recorder.record(second, samples);
        completed_minute.map(|minute| self.0.history.append(&minute)).transpose().unwrap();
    }
}

/// Starts the collection of metrics in the data folder `data_dir`, the comparison of clocks and the
/// notifications, and answers the queries of members.
pub(crate) fn start(
    base: &Base,
    rpc: &NodeRpc,
    settings: &NodeSettings,
    data_dir: PathBuf,
    sampler: Sampler,
) -> Monitor {
    let monitor = Monitor::new(base.id, data_dir.join("measures"));
    let query_monitor = monitor.clone();
    rpc.register(move |_, query: MetricQuery| {
        let monitor = query_monitor.clone();
        async move { monitor.answer(query).await.ok() }
    });
    monitor.traffic().accept_reports(rpc);
    rpc.register(|_, ClockQuery| ready(Some(clock::wall())));
    let collector = MetricsCollector::new(base.id, sampler, data_dir, base.host.clone());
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
    base.supervise_with("alert notifications", settings.changes(), |base, values| {
        notify(base.requests, base.inputs, values)
    });
    monitor
}

/// Collects metrics every second until the task is aborted.
async fn collect(
    monitor: Monitor,
    collector: Arc<Mutex<MetricsCollector>>,
    values: watch::Receiver<Arc<Values>>,
) {
    let mut ticks = interval(INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let values = Arc::clone(&values.borrow());
        let monitor = monitor.clone();
        let collector = Arc::clone(&collector);
        let measure = move || {
            let started = std::time::Instant::now();
            let mut collected =
                collector.lock().gather(monitor.clock_offset(), &values.monitor_exclude);
            add_traffic(&mut collected, monitor.traffic(), &values.monitor_exclude);
            let now =
                Now { at: Instant::default() + monitor.0.started.elapsed(), wall: clock::wall() };
            let agents = collected.agents.len();
            monitor.store(collected, now, &values);
            tracing::trace!(agents, took_us = started.elapsed().as_micros(), "measured");
        };
        propagate_panic(spawn_blocking(measure).await);
    }
}

/// Compares this clock with those of other members, until the node stops.
async fn compare_clocks(base: Base, monitor: Monitor, rpc: NodeRpc) {
    let mut ticks = Ticks::new(CLOCK_INTERVAL, &base.inputs);
    let mut rotation = 0_usize;
    while ticks.next().await {
        let wall = clock::wall();
        let at = std::time::Instant::now();
        let offset = clocks::offset(&rpc, rotation).await;
        monitor.0.clock_offset.store(offset.unwrap_or(UNKNOWN), Ordering::Relaxed);
        *monitor.0.last_comparison.lock() =
            offset.map(|offset| (Wall(wall.0.saturating_add_signed(offset)), at));
        rotation += 1;
    }
}

/// Returns the range of minutes of a query whose steps are whole minutes, and which is therefore
/// answered from the files; `None` for a query that is answered from memory.
fn minute_range(query: &SeriesQuery) -> Option<Range<u64>> {
    let from = query.from / SubjectMinute::SECONDS;
    let to = query.until().div_ceil(SubjectMinute::SECONDS);
    u64::from(query.step).is_multiple_of(SubjectMinute::SECONDS).then_some(from..to)
}

/// Returns an error response if `count` series of `points_each` points exceed the maximum number of
/// points.
fn size_error(points_each: u64, count: usize) -> Option<MetricResponse> {
    let points = points_each.saturating_mul(count as u64);
    (points > MetricResponse::MAX_POINTS)
        .then_some(MetricResponse::TooMuch { points, max: MetricResponse::MAX_POINTS })
}

fn latest(recorder: &Recorder) -> Vec<(Subject, Vec<(Metric, f32)>)> {
    let latest_of = |subject: &Subject| {
        let values = recorder.metrics(subject);
        let values = values
            .filter_map(|metric| Some((metric, recorder.latest(subject, metric)?)))
            .collect::<Vec<_>>();
        (!values.is_empty()).then(|| (subject.clone(), values))
    };
    recorder.subjects().filter_map(latest_of).collect()
}

/// Returns the average over the last `seconds` of each metric that has a current value, and its
/// change from the average over the `seconds` before.
fn averages(recorder: &Recorder, seconds: u32) -> Vec<(Subject, Vec<MetricValue>)> {
    let Some(last) = recorder.last() else { return Vec::new() };
    let from = (last + 1).saturating_sub(2 * u64::from(seconds));
    let averages_of = |subject: &Subject| {
        let has_current_value = |metric: &Metric| recorder.latest(subject, *metric).is_some();
        let metrics = recorder.metrics(subject).filter(has_current_value).collect();
        let query = SeriesQuery { from, step: seconds, count: 2, metrics, own: false };
        let average = |(metric, points): (Metric, Vec<Option<Point>>)| {
            let &[earlier, recent] = points.as_slice() else { return None };
            // The restart count is cumulative since the start of the node, so its last value
            // replaces the mean.
            let value = |point: Point| {
                if metric == Metric::AgentRestarts { point.last } else { point.mean }
            };
            let recent = recent.map(value)?;
            let change = earlier.map(|earlier| recent - value(earlier));
            Some(MetricValue { metric, value: recent, change })
        };
        let values: Vec<_> =
            recorder.read(subject, &query)?.series.into_iter().filter_map(average).collect();
        (!values.is_empty()).then(|| (subject.clone(), values))
    };
    recorder.subjects().filter_map(averages_of).collect()
}
