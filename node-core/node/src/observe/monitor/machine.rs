//! Storage of metrics, and the collection task.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    path::PathBuf,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicI64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use covey_core::{
    Node,
    monitor::{
        AlertEvaluator, Histogram, Metric, NodeMinute, Point, Recorder, SeriesQuery, SubjectMinute,
        SubjectSeries,
    },
    node::NodeView,
    records::Breach,
};
use covey_host::{Host, Sampler};
use covey_os::clock;
use covey_state::settings::Values;
use covey_types::{
    Epoch, Instant, Name, NodeId, Now, ShortName, Wall, alert::Subject, node_summary::MachineLoad,
};
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::{
    runtime::Handle,
    sync::watch,
    task::spawn_blocking,
    time::{MissedTickBehavior, interval},
};

use super::{
    MemberLink, MetricAnswer, MetricQuestion, MetricValue, SeriesSubjects, clocks,
    gather::{CollectedMetrics, MetricsCollector},
    history::MetricHistory,
    prometheus, question,
    reported::{ReportedMetrics, TooManyMetrics},
};
use crate::{
    base::{logging::newest_lines, requests::RequestQueue},
    observe::{inspect, traces::Traces},
    rpc::{NodeRpc, PeerQueries},
    serve::models::Models,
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
    traces: Traces,
    models: Models,
    /// Reads the links of the node.
    requests: OnceLock<RequestQueue>,
    /// Set by [`run`].
    host: OnceLock<Host>,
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
/// Number of collections between two clock queries.
const CLOCK_TURN: usize = 10;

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
            traces: Traces::new(),
            models: Models::default(),
            requests: OnceLock::new(),
            host: OnceLock::new(),
        }))
    }

    /// Sets the queue by which the links of the node are read; only the first call counts.
    pub(crate) fn set_requests(&self, requests: RequestQueue) {
        drop(self.0.requests.set(requests));
    }

    /// Returns the traces that this node measures.
    pub(crate) fn traces(&self) -> &Traces {
        &self.0.traces
    }

    /// Returns the models that this node knows, and its requests to them.
    pub(crate) fn models(&self) -> &Models {
        &self.0.models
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
        agent: (&Name, Epoch),
        metric: (ShortName, f32),
    ) -> Result<(), TooManyMetrics> {
        self.0.metrics.lock().reported.report(agent, metric, std::time::Instant::now())
    }

    /// Returns the metrics of this node in the text format of Prometheus.
    pub(crate) fn prometheus(&self) -> String {
        let kept = self.0.metrics.lock();
        let latest = latest(&kept.recorder);
        let text = prometheus::text(self.0.me, &latest, &kept.counted, &kept.latency);
        text + &prometheus::models(&self.models().report().uses)
    }

    /// Answers a query. Files are read on a blocking thread.
    pub(crate) async fn answer(&self, question: MetricQuestion) -> io::Result<MetricAnswer> {
        let monitor = self.clone();
        let links =
            if question == MetricQuestion::Links { self.links().await? } else { Vec::new() };
        let found = spawn_blocking(move || match question {
            MetricQuestion::Clock => Ok(MetricAnswer::Clock(clock::wall())),
            MetricQuestion::Links => Ok(MetricAnswer::Links(links)),
            MetricQuestion::Models => Ok(MetricAnswer::Models(monitor.models().report())),
            MetricQuestion::Latest => {
                Ok(MetricAnswer::Latest(latest(&monitor.0.metrics.lock().recorder)))
            }
            MetricQuestion::Averages(seconds) => {
                Ok(MetricAnswer::Averages(averages(&monitor.0.metrics.lock().recorder, seconds)))
            }
            MetricQuestion::Series(which, read) => monitor.series(&which, &read),
            MetricQuestion::Traces => Ok(MetricAnswer::Traces {
                clock_us: clock::wall_micros(),
                traces: monitor.traces().newest(),
            }),
            MetricQuestion::Spans(trace) => Ok(MetricAnswer::Spans {
                clock_us: clock::wall_micros(),
                spans: monitor.traces().spans(trace),
            }),
            MetricQuestion::Log { lines, search } => {
                Ok(MetricAnswer::Log(newest_lines(lines, &search)))
            }
            MetricQuestion::Methods(name) => {
                let methods = monitor.0.host.get().map(|host| inspect::methods(host, &name));
                Ok(MetricAnswer::Methods(methods.unwrap_or_default()))
            }
            MetricQuestion::State(name) => {
                let state = |host: &Host| Handle::current().block_on(inspect::state(host, &name));
                Ok(MetricAnswer::State(monitor.0.host.get().and_then(state)))
            }
        });
        found.await.map_err(io::Error::other)?
    }

    async fn links(&self) -> io::Result<Vec<MemberLink>> {
        let requests = self.0.requests.get().ok_or(io::ErrorKind::NotConnected)?;
        let views = requests.view_now().await.map_err(io::Error::other)?;
        let link = |view: &NodeView| {
            let traffic = views.traffic.iter().find(|row| row.id == view.id);
            MemberLink {
                node: view.id,
                state: view.state,
                link: view.link,
                sent_per_s: traffic.map_or(0, |row| row.sent_per_s),
                received_per_s: traffic.map_or(0, |row| row.received_per_s),
            }
        };
        Ok(views.nodes.iter().filter(|view| !view.this).map(link).collect())
    }

    fn series(&self, which: &SeriesSubjects, read: &SeriesQuery) -> io::Result<MetricAnswer> {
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
            let (from, to) =
                (read.from / SubjectMinute::SECONDS, read.until().div_ceil(SubjectMinute::SECONDS));
            self.0.history.read((from, to), |subject| self.is_of(which, subject))?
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
        Ok(refusal(read.count.into(), series).unwrap_or(MetricAnswer::Series(found)))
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
    fn store(&self, gathered: CollectedMetrics, (now, values): (Now, &Values)) {
        let CollectedMetrics { load, mut samples, mut vitals, agents } = gathered;
        let (mut kept, at) = (self.0.metrics.lock(), std::time::Instant::now());
        kept.reported.forget(at);
        // The samples of agents come first, in the order of their counters.
        for (sample, agent) in samples.iter_mut().zip(&agents) {
            sample.values.extend(kept.reported.values((&agent.name, agent.epoch), at));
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

impl PeerQueries for Monitor {
    fn answer(&self, from: NodeId, asked: Bytes) -> BoxFuture<'_, Option<Bytes>> {
        Box::pin(async move {
            let question: MetricQuestion = question::decode(&asked)?;
            let is_permitted = move |node: &Node| question::is_operator(node, from);
            if question.is_for_operators()
                && !self.0.requests.get()?.read(is_permitted).await.ok()?
            {
                return None;
            }
            let answer = Self::answer(self, question).await.ok()?;
            question::encode(&answer).map(Bytes::from)
        })
    }
}

/// Collects metrics every second until the task is aborted.
pub(crate) async fn run(
    monitor: Monitor,
    sampler: Sampler,
    (host, rpc, folder): (Host, NodeRpc, PathBuf),
    values: watch::Receiver<Arc<Values>>,
) {
    let began = std::time::Instant::now();
    let _set_before = monitor.0.host.set(host.clone());
    let mut gatherer = MetricsCollector::new(monitor.0.me, sampler, folder, host);
    let mut ticks = interval(INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut turn = 0_usize;
    loop {
        ticks.tick().await;
        if turn.is_multiple_of(CLOCK_TURN) {
            drop(tokio::spawn(compare_clocks(monitor.clone(), rpc.clone(), turn)));
        }
        turn += 1;
        let values = Arc::clone(&values.borrow());
        let of = monitor.clone();
        let measure = move || {
            let started = std::time::Instant::now();
            let gathered = gatherer.gather(of.clock_offset(), &values.monitor_exclude);
            let now = Now { at: Instant::default() + began.elapsed(), wall: clock::wall() };
            let agents = gathered.agents.len();
            of.store(gathered, (now, &values));
            tracing::trace!(agents, took_us = started.elapsed().as_micros(), "measured");
            gatherer
        };
        match spawn_blocking(measure).await {
            Ok(returned) => gatherer = returned,
            Err(error) => return tracing::warn!(%error, "nothing is measured any more"),
        }
    }
}

async fn compare_clocks(monitor: Monitor, rpc: NodeRpc, turn: usize) {
    let (wall, at) = (clock::wall(), std::time::Instant::now());
    let offset = clocks::offset(&rpc, turn).await;
    monitor.0.clock_offset.store(offset.unwrap_or(UNKNOWN), Ordering::Relaxed);
    *monitor.0.compared.lock() =
        offset.map(|offset| (Wall(wall.0.saturating_add_signed(offset)), at));
}

/// Returns an error response if the query exceeds the maximum number of points.
fn refusal(each: u64, count: usize) -> Option<MetricAnswer> {
    let points = each.saturating_mul(count as u64);
    (points > MetricAnswer::MAX_POINTS)
        .then_some(MetricAnswer::TooMuch { points, max: MetricAnswer::MAX_POINTS })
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
