//! Storage of metrics, and the collection task.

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

use covey_core::{
    monitor::{
        AlertEvaluator, Histogram, Metric, NodeMinute, Point, Recorder, SeriesQuery, SubjectMinute,
        SubjectSeries,
    },
    records::Breach,
};
use covey_host::Sampler;
use covey_os::{clock, task::propagate_panic};
use covey_state::settings::Values;
use covey_types::{
    Epoch, Instant, Name, NodeId, Now, ShortName, Wall, alert::Subject, node_summary::MachineLoad,
};
use parking_lot::Mutex;
use tokio::{
    sync::watch,
    task::spawn_blocking,
    time::{MissedTickBehavior, interval},
};

use super::{
    MetricQuery, MetricResponse, MetricValue, SeriesSubjects,
    clocks::{self, ClockQuery},
    gather::{CollectedMetrics, MetricsCollector},
    history::MetricHistory,
    notify::notify,
    prometheus,
    reported::{ReportedMetrics, TooManyMetrics},
};
use crate::{
    base::{Base, ticks::Ticks},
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
    /// Median offset of the other clocks in milliseconds, or [`UNKNOWN`].
    clock_offset: AtomicI64,
    /// Median time of the other clocks at the last comparison, and the moment.
    compared: Mutex<Option<(Wall, std::time::Instant)>>,
    metrics: Mutex<MetricsState>,
    /// Zero of the monotonic clock by which alert rules are evaluated.
    started: std::time::Instant,
}

#[derive(Debug)]
struct MetricsState {
    recorder: Recorder,
    reported: ReportedMetrics,
    judge: AlertEvaluator,
    load: Option<MachineLoad>,
    breaches: Vec<Breach>,
    /// Response times since the start of the node.
    latency: BTreeMap<Name, Histogram>,
    /// Latest agent counters, for Prometheus.
    counted: Vec<covey_host::AgentMeasure>,
}

const UNKNOWN: i64 = i64::MIN;
/// Collection interval.
const INTERVAL: Duration = Duration::from_secs(1);
/// Interval between two comparisons of clocks.
const CLOCK_INTERVAL: Duration = Duration::from_secs(10);

impl Monitor {
    /// Creates a monitor that stores minutes in `folder`.
    pub(crate) fn new(me: NodeId, folder: PathBuf) -> Self {
        let kept = MetricsState {
            recorder: Recorder::default(),
            reported: ReportedMetrics::default(),
            judge: AlertEvaluator::new(me),
            load: None,
            breaches: Vec::new(),
            latency: BTreeMap::new(),
            counted: Vec::new(),
        };
        Self(Arc::new(MonitorInner {
            me,
            history: MetricHistory::new(folder),
            clock_offset: AtomicI64::new(UNKNOWN),
            compared: Mutex::default(),
            metrics: Mutex::new(kept),
            started: std::time::Instant::now(),
        }))
    }

    /// Returns the latest load, without the message rate; `None` before the first collection.
    pub(crate) fn load(&self) -> Option<MachineLoad> {
        self.0.metrics.lock().load
    }

    /// Returns the current threshold breaches.
    pub(crate) fn breaches(&self) -> Vec<Breach> {
        self.0.metrics.lock().breaches.clone()
    }

    /// Takes the value of a metric that an agent reports itself; the newest one of a second counts.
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
        let kept = self.0.metrics.lock();
        let latest = latest(&kept.recorder);
        prometheus::text(self.0.me, &latest, &kept.counted, &kept.latency)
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
            MetricQuery::Series(which, read) => monitor.series(&which, &read),
        });
        response.await.map_err(io::Error::other)?
    }

    fn series(&self, which: &SeriesSubjects, read: &SeriesQuery) -> io::Result<MetricResponse> {
        // Steps of whole minutes are always read from the minute files.
        let live = !u64::from(read.step).is_multiple_of(SubjectMinute::SECONDS);
        let each = u64::from(read.count).saturating_mul(read.metrics.len() as u64);
        let here = self.subjects(&self.0.metrics.lock().recorder, which, &[]).len();
        if let Some(refusal) = refusal(each, here) {
            return Ok(refusal);
        }
        let minutes = if live {
            Vec::new()
        } else {
            let from = read.from / SubjectMinute::SECONDS;
            let to = read.until().div_ceil(SubjectMinute::SECONDS);
            self.0.history.read(from, to, |subject| self.is_of(which, subject))?
        };
        let kept = self.0.metrics.lock();
        let subjects = self.subjects(&kept.recorder, which, &minutes);
        if let Some(refusal) = refusal(each, subjects.len()) {
            return Ok(refusal);
        }
        let of = |subject: &Subject| -> Option<SubjectSeries> {
            if live {
                kept.recorder.read(subject, read)
            } else {
                read.from_minutes(subject, &minutes)
            }
        };
        let found: Vec<SubjectSeries> = subjects.iter().filter_map(of).collect();
        // Metrics that agents report themselves are known only now.
        let series = found.iter().map(|of| of.series.len()).sum();
        Ok(refusal(read.count.into(), series).unwrap_or(MetricResponse::Series(found)))
    }

    fn is_of(&self, which: &SeriesSubjects, subject: &Subject) -> bool {
        match which {
            SeriesSubjects::Node => subject.node() == Some(self.0.me),
            SeriesSubjects::Agent(name) => subject.agent() == Some(name),
            SeriesSubjects::Agents => subject.agent().is_some(),
        }
    }

    fn subjects(
        &self,
        recorder: &Recorder,
        which: &SeriesSubjects,
        minutes: &[NodeMinute],
    ) -> Vec<Subject> {
        match which {
            SeriesSubjects::Node => vec![Subject::Node(self.0.me)],
            SeriesSubjects::Agent(name) => vec![Subject::Agent(name.clone())],
            SeriesSubjects::Agents => {
                let kept = minutes.iter().flat_map(|minute| &minute.of).map(|of| &of.subject);
                let all: BTreeSet<&Subject> = recorder.subjects().chain(kept).collect();
                let agents = all.into_iter().filter(|subject| subject.agent().is_some());
                agents.cloned().collect()
            }
        }
    }

    /// Stores and evaluates the metrics of one second.
    fn store(&self, gathered: CollectedMetrics, now: Now, values: &Values) {
        let CollectedMetrics { load, mut samples, mut vitals, agents } = gathered;
        let mut kept = self.0.metrics.lock();
        let at = std::time::Instant::now();
        kept.reported.forget(at);
        // The samples of agents come first, in the order of their counters.
        for (sample, agent) in samples.iter_mut().zip(&agents) {
            sample.values.extend(kept.reported.values(&agent.name, agent.epoch, at));
        }
        let over = kept.recorder.record(now.wall.0 / 1_000, samples);
        vitals.readings = kept.recorder.readings(&values.alert_rules);
        kept.load = Some(load);
        kept.breaches = kept.judge.judge(now, &vitals, values);
        for agent in &agents {
            if let Some(latency) = &agent.latency {
                kept.latency.entry(agent.name.clone()).or_default().merge(latency);
            }
        }
        let here: BTreeSet<&Name> = agents.iter().map(|agent| &agent.name).collect();
        kept.latency.retain(|name, _| here.contains(name));
        kept.counted = agents;
        drop(kept);
        if let Some(minute) = over
            && let Err(error) = self.0.history.append(&minute)
        {
            tracing::warn!(%error, "a minute of measures is not kept");
        }
    }

    /// Returns the median offset of the other clocks in milliseconds, if known.
    pub(crate) fn clock_offset(&self) -> Option<i64> {
        Some(self.0.clock_offset.load(Ordering::Relaxed)).filter(|offset| *offset != UNKNOWN)
    }

    /// Returns the median time of the other clocks, if known. Unlike the offset, it stays right when
    /// this clock is set.
    pub(crate) fn time_of_others(&self) -> Option<Wall> {
        self.0.compared.lock().map(|(wall, at)| wall + at.elapsed())
    }

    #[cfg(test)]
    pub(super) fn record(&self, second: u64, samples: Vec<covey_core::monitor::Sample>) {
        let over = self.0.metrics.lock().recorder.record(second, samples);
        over.map(|minute| self.0.history.append(&minute)).transpose().unwrap();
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
    let queried = monitor.clone();
    rpc.register(move |_, query: MetricQuery| {
        let monitor = queried.clone();
        async move { monitor.answer(query).await.ok() }
    });
    rpc.register(|_, ClockQuery| ready(Some(clock::wall())));
    let collector = MetricsCollector::new(base.id, sampler, data_dir, base.host.clone());
    let collector = Arc::new(Mutex::new(collector));
    let collected = monitor.clone();
    let values = settings.changes();
    base.supervise("metrics", move |_| {
        collect(collected.clone(), Arc::clone(&collector), values.clone())
    });
    let compared = monitor.clone();
    let rpc = rpc.clone();
    base.supervise("clock comparison", move |base| {
        compare_clocks(base, compared.clone(), rpc.clone())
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
            let gathered = collector.lock().gather(monitor.clock_offset(), &values.monitor_exclude);
            let now =
                Now { at: Instant::default() + monitor.0.started.elapsed(), wall: clock::wall() };
            let agents = gathered.agents.len();
            monitor.store(gathered, now, &values);
            tracing::trace!(agents, took_us = started.elapsed().as_micros(), "measured");
        };
        propagate_panic(spawn_blocking(measure).await);
    }
}

/// Compares this clock with those of other members, until the node stops.
async fn compare_clocks(base: Base, monitor: Monitor, rpc: NodeRpc) {
    let mut ticks = Ticks::new(CLOCK_INTERVAL, &base.inputs);
    let mut turn = 0_usize;
    while ticks.next().await {
        let wall = clock::wall();
        let at = std::time::Instant::now();
        let offset = clocks::offset(&rpc, turn).await;
        monitor.0.clock_offset.store(offset.unwrap_or(UNKNOWN), Ordering::Relaxed);
        *monitor.0.compared.lock() =
            offset.map(|offset| (Wall(wall.0.saturating_add_signed(offset)), at));
        turn += 1;
    }
}

/// Returns an error response if the query exceeds the maximum number of points.
fn refusal(each: u64, count: usize) -> Option<MetricResponse> {
    let points = each.saturating_mul(count as u64);
    (points > MetricResponse::MAX_POINTS)
        .then_some(MetricResponse::TooMuch { points, max: MetricResponse::MAX_POINTS })
}

fn latest(recorder: &Recorder) -> Vec<(Subject, Vec<(Metric, f32)>)> {
    let of = |subject: &Subject| {
        let values = recorder.metrics(subject);
        let values = values
            .filter_map(|metric| Some((metric, recorder.latest(subject, metric)?)))
            .collect::<Vec<_>>();
        (!values.is_empty()).then(|| (subject.clone(), values))
    };
    recorder.subjects().filter_map(of).collect()
}

/// Returns the averages of the last `seconds`, with the change since as many seconds before, of all
/// metrics with a current value.
fn averages(recorder: &Recorder, seconds: u32) -> Vec<(Subject, Vec<MetricValue>)> {
    let Some(last) = recorder.last() else { return Vec::new() };
    let from = (last + 1).saturating_sub(2 * u64::from(seconds));
    let of = |subject: &Subject| {
        let current = |metric: &Metric| recorder.latest(subject, *metric).is_some();
        let metrics = recorder.metrics(subject).filter(current).collect();
        let read = SeriesQuery { from, step: seconds, count: 2, metrics, own: false };
        let average = |(metric, points): (Metric, Vec<Option<Point>>)| {
            let &[before, now] = points.as_slice() else { return None };
            // Crashes are counted since the start of the node.
            let value = |point: Point| {
                if metric == Metric::AgentRestarts { point.last } else { point.mean }
            };
            let now = now.map(value)?;
            let change = before.map(|before| now - value(before));
            Some(MetricValue { metric, value: now, change })
        };
        let values: Vec<_> =
            recorder.read(subject, &read)?.series.into_iter().filter_map(average).collect();
        (!values.is_empty()).then(|| (subject.clone(), values))
    };
    recorder.subjects().filter_map(of).collect()
}
