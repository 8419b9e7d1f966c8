//! All metrics that a node has: its recorder, its history, and copies of other histories.
//!
//! The recorder keeps the latest minutes in memory, second by second. Every ten seconds it
//! completes a *slice*, a summary that is appended to the history on disk. A query combines both,
//! so that it also sees the measurements that have not been written yet.
//!
//! Each append rewrites a whole page, here and in each copy. An idle computer therefore writes its
//! slices in batches, to spare SD cards.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    io,
    path::PathBuf,
};

use covey_node_logic::metrics::{
    Histogram, Metric, MetricKind, MetricRecord, MetricSource, Point, Recorder, Sample, narrow,
};
use covey_types::{NodeId, wire};
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};

use super::{
    MetricResponse, SeriesQuery, SeriesSources, copies::HistoryCopies, history::MetricHistory,
};
use crate::rpc::MAX_BODY_LEN;

/// Maximum number of slices that wait while the disk refuses writes: fifteen minutes. Older slices
/// are dropped.
const MAX_UNWRITTEN: usize = 90;
/// Slices that an idle computer writes at once, and may lose in a power failure: 90 seconds.
const IDLE_BATCH: usize = 9;
/// Mean CPU load of a slice, in percent, below which the computer may count as idle.
const IDLE_CPU_PERCENT: f64 = 25.0;
/// Seconds after a request to an agent in which the computer does not count as idle.
const BUSY_SECONDS: u64 = 300;
/// Bytes of records after which a response ends.
const PAGE_LEN: usize = MAX_BODY_LEN / 2;
/// A `Load` query includes this many workloads (agents, containers, jobs and programs) with the
/// most CPU time, and as many with the most memory.
const TOP_WORKLOADS: usize = 32;
/// Maximum number of workloads in the response to a `Load` query, with the sum of the rest.
pub(crate) const MAX_WORKLOADS: usize = 2 * TOP_WORKLOADS + 1;

/// Metrics in memory and on disk. All methods may block.
#[derive(Debug)]
pub(crate) struct MetricStore {
    me: NodeId,
    recent: Mutex<RecentMetrics>,
    /// Held while slices are appended to the history.
    writing: Mutex<()>,
    pub(super) history: MetricHistory,
    pub(super) copies: HistoryCopies,
}

#[derive(Debug)]
struct RecentMetrics {
    recorder: Recorder,
    /// Complete slices that are not on disk yet, oldest first.
    unwritten: VecDeque<MetricRecord>,
    /// Start of the latest slice with a request to an agent.
    requested_at: Option<u64>,
    /// Whether the latest write has failed.
    is_failing: bool,
}

/// Workloads of a `Load` query.
#[derive(Debug, Default)]
struct WorkloadRanking {
    /// Workloads that are returned one by one.
    top: BTreeSet<MetricSource>,
    /// Workloads that are returned as a sum.
    rest: BTreeSet<MetricSource>,
}

impl RecentMetrics {
    /// Queues complete slices. Returns `true` if the queue should be written now.
    fn enqueue(&mut self, slices: Vec<MetricRecord>) -> bool {
        let mut is_due = false;
        for slice in slices {
            if slice.sources.values().any(|source| !source.latency.is_empty()) {
                self.requested_at = Some(slice.at);
            }
            is_due |= !self.is_idle(&slice) || self.unwritten.len() + 1 >= IDLE_BATCH;
            self.unwritten.push_back(slice);
        }

        let excess = self.unwritten.len().saturating_sub(MAX_UNWRITTEN);
        self.unwritten.drain(..excess);
        is_due
    }

    fn is_idle(&self, slice: &MetricRecord) -> bool {
        let cpu = slice.point(&MetricSource::Node, Metric::Cpu);
        cpu.is_some_and(|cpu| cpu.sum < IDLE_CPU_PERCENT * f64::from(cpu.seconds))
            && self
                .requested_at
                .is_none_or(|at| at.abs_diff(slice.at) >= BUSY_SECONDS)
    }
}

impl MetricStore {
    /// Opens the store of the node `me`, whose machine has `cpus` logical CPUs.
    pub(crate) fn new(me: NodeId, cpus: u16, folder: PathBuf) -> Self {
        let recent = RecentMetrics {
            recorder: Recorder::new(cpus),
            unwritten: VecDeque::new(),
            requested_at: None,
            is_failing: false,
        };
        Self {
            me,
            recent: Mutex::new(recent),
            writing: Mutex::default(),
            copies: HistoryCopies(folder.join("copies")),
            history: MetricHistory::new(folder),
        }
    }

    pub(super) fn recorder(&self) -> MappedMutexGuard<'_, Recorder> {
        MutexGuard::map(self.recent.lock(), |recent| &mut recent.recorder)
    }

    /// Records the samples taken at the Unix time `second`. Their counts cover the last `elapsed_s`
    /// seconds, which is more than one after a stall.
    pub(super) fn record_elapsed(&self, second: u64, elapsed_s: u64, samples: Vec<Sample>) {
        self.write(|recent| {
            let slices = recent.recorder.record(second, elapsed_s, samples);
            recent.enqueue(slices)
        });
    }

    /// Records samples whose counts took one second.
    #[cfg(test)]
    pub(crate) fn record(&self, second: u64, samples: Vec<Sample>) {
        self.record_elapsed(second, 1, samples);
    }

    /// Writes all slices, even the unfinished one. Called when the node stops.
    pub(crate) fn close(&self) {
        self.write(|recent| {
            recent.unwritten.extend(recent.recorder.finish());
            true
        });
    }

    /// Runs `update`, and writes the queued slices if it returns `true`.
    fn write(&self, update: impl FnOnce(&mut RecentMetrics) -> bool) {
        let _writing = self.writing.lock();
        let mut recent = self.recent.lock();
        if !update(&mut recent) {
            return;
        }

        while let Some(slice) = recent.unwritten.front().cloned() {
            // The lock is released during the write, so that a slow disk does not block readers.
            let appended = MutexGuard::unlocked(&mut recent, || self.history.append(&slice));
            let was_failing = std::mem::replace(&mut recent.is_failing, appended.is_err());
            if let Err(error) = appended {
                if !was_failing {
                    tracing::warn!(%error, "cannot store metrics");
                }
                return;
            }
            recent.unwritten.pop_front();
        }
    }

    /// Reads one record for each step with measurements, as many as fit into a response.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub(crate) fn read(&self, query: &SeriesQuery) -> io::Result<MetricResponse> {
        let WorkloadRanking { top, rest } = if query.sources == SeriesSources::Load {
            self.rank_workloads(query)?
        } else {
            WorkloadRanking::default()
        };
        let is_selected = |source: &MetricSource| {
            query.sources.has(source) || top.contains(source) || rest.contains(source)
        };
        let points_per_source = u64::from(query.window.count) * query.metrics.len().max(1) as u64;

        // Once the query exceeds `MAX_POINTS`, we stop collecting but keep counting, so that the
        // refusal can say how large it is.
        let mut sources = BTreeSet::new();
        let mut points = 0;
        let mut steps = BTreeMap::new();
        self.visit(query, is_selected, |mut record| {
            sum_up(&mut record, &rest);
            sources.extend(record.sources.keys().cloned());
            points = points_per_source.saturating_mul(sources.len() as u64);
            if points <= MetricResponse::MAX_POINTS {
                let start = query.window.start_of_step(record.at);
                steps
                    .entry(start)
                    .or_insert_with(|| MetricRecord::new(start))
                    .add(&record);
            }
        })?;
        if points > MetricResponse::MAX_POINTS {
            return Ok(MetricResponse::TooMuch { points, max: MetricResponse::MAX_POINTS });
        }

        page(steps, query.page_from)
    }

    /// Finds the workloads that used the most CPU time or memory in the window.
    fn rank_workloads(&self, query: &SeriesQuery) -> io::Result<WorkloadRanking> {
        // The workloads are all sources that a `Load` query does not select anyway.
        let mut whole = MetricRecord::new(query.window.from);
        self.visit(query, |source| !query.sources.has(source), |record| whole.add(&record))?;

        let mut top = BTreeSet::new();
        for metric in [Metric::AgentCpu, Metric::AgentMemory] {
            let mut usages: Vec<_> = whole
                .sources
                .keys()
                .filter_map(|source| Some((whole.point(source, metric)?.sum, source)))
                .collect();
            usages.sort_by(|(left, _), (right, _)| right.total_cmp(left));
            top.extend(
                usages
                    .into_iter()
                    .take(TOP_WORKLOADS)
                    .map(|(_, source)| source.clone()),
            );
        }

        // Programs are named only while they are busy, so a sum of them would mean nothing.
        let rest = whole
            .sources
            .into_keys()
            .filter(|source| !top.contains(source) && !matches!(source, MetricSource::Program(_)))
            .collect();
        Ok(WorkloadRanking { top, rest })
    }

    /// Calls `visit` with the records in the query's window, from memory and from disk. A
    /// measurement that is in both places is passed only once.
    fn visit(
        &self,
        query: &SeriesQuery,
        is_selected: impl Fn(&MetricSource) -> bool,
        mut visit: impl FnMut(MetricRecord),
    ) -> io::Result<()> {
        let span = query.window.span();
        let mut visit_selected = |mut record: MetricRecord| {
            retain_requested(&mut record, query, &is_selected);
            if span.contains(&record.at) && !record.sources.is_empty() {
                visit(record);
            }
        };

        if query.node != self.me {
            return self.copies.of(query.node).visit(&span, visit_selected);
        }

        let recent = self.recent.lock();
        let step = u64::from(query.window.step.max(1));

        // A step such as 3 s cannot be built from ten-second slices. Use the single seconds in
        // memory as far back as they reach, and the disk only for the time before.
        if !step.is_multiple_of(Recorder::SLICE_SECONDS)
            && let Some(live) = recent.recorder.span()
        {
            let mut from = span.start.max(live.start);
            while from < span.end.min(live.end) {
                let until = query.window.start_of_step(from) + step;
                visit_selected(recent.recorder.summarise(from..until, &is_selected));
                from = until;
            }

            drop(recent);
            return self.history.visit(&(span.start..live.start), visit_selected);
        }

        let mut slices = recent.unwritten.clone();
        slices.extend(recent.recorder.open_slice(&is_selected));
        drop(recent);

        // These slices may reach the disk while it is read, and must not be visited twice.
        let in_memory: BTreeSet<u64> = slices.iter().map(|slice| slice.at).collect();
        for slice in slices {
            visit_selected(slice);
        }

        self.history.visit(&span, |record| {
            if !in_memory.contains(&record.at) {
                visit_selected(record);
            }
        })
    }
}

/// Replaces the sources `rest` of a record by their sum. Their peaks may lie in different seconds,
/// so the sum has only a mean.
fn sum_up(record: &mut MetricRecord, rest: &BTreeSet<MetricSource>) {
    let mut totals = BTreeMap::<Metric, (f64, u32)>::new();
    for (_, summary) in record.sources.extract_if(.., |source, _| rest.contains(source)) {
        for (metric, point) in summary.points {
            let (sum, seconds) = totals.entry(metric).or_default();
            *sum += point.sum;
            *seconds = point.seconds.max(*seconds);
        }
    }

    let source = MetricSource::Rest(u32::try_from(rest.len()).unwrap_or(u32::MAX));
    for (metric, (sum, seconds)) in totals {
        let mean = narrow(sum / f64::from(seconds.max(1)));
        let point = Point { sum, seconds, ..Point::of(mean) };
        record
            .sources
            .entry(source.clone())
            .or_default()
            .points
            .insert(metric, point);
    }
}

/// Returns the steps from the second `from` on that fit into one response.
fn page(steps: BTreeMap<u64, MetricRecord>, from: u64) -> io::Result<MetricResponse> {
    let mut records = Vec::new();
    let mut len = 0;
    for record in steps.into_values().filter(|record| record.at >= from) {
        len += wire::to_bytes(&record).map_err(io::Error::other)?.len();
        // A page takes at least one record, or the reader would never advance.
        if len > PAGE_LEN && !records.is_empty() {
            return Ok(MetricResponse::Series { records, next: Some(record.at) });
        }
        records.push(record);
    }

    Ok(MetricResponse::Series { records, next: None })
}

/// Removes the sources and metrics that a query does not ask for.
fn retain_requested(
    record: &mut MetricRecord,
    query: &SeriesQuery,
    is_selected: impl Fn(&MetricSource) -> bool,
) {
    let has_percentiles = query.metrics.iter().any(|metric| metric.kind() != MetricKind::Value);
    record.sources.retain(|source, summary| {
        if !is_selected(source) {
            return false;
        }

        summary.points.retain(|metric, _| {
            let is_custom = matches!(metric, Metric::Own(_));
            query.metrics.contains(metric) || (query.own && is_custom)
        });
        if !has_percentiles {
            summary.latency = Histogram::default();
        }

        !summary.is_empty()
    });
}
