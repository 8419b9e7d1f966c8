//! Series of one node: the last fifteen minutes by the second, and a record of each slice.
//!
//! The node passes its samples to the recorder about once a second. Whenever a *slice* of ten
//! seconds is complete, the recorder returns its summary for the history on disk. If the sampling
//! has *stalled*, the counts of the late sample are spread over the missed seconds, so that they do
//! not look like a spike.

use std::{
    collections::{BTreeMap, VecDeque},
    ops::Range,
};

use covey_cluster_logic::settings::MetricRules;
use covey_types::{NodeId, alert::AlertRule};

use super::{
    AlertReading, Histogram, Metric, MetricKind, MetricRecord, MetricSource, MetricUnit, Point,
    SourceSummary,
};

/// Measurements of a source in one second.
#[derive(Clone, Debug, PartialEq)]
pub struct Sample {
    pub source: MetricSource,
    /// Measured values; failed measurements are omitted. The value of a [rate](Metric::is_rate) is
    /// the count since the previous sample, so that an early or late sample changes no total.
    pub values: Vec<(Metric, f32)>,
    /// Response times since the last sample, in nanoseconds.
    pub latency: Option<Histogram>,
}

/// Series of a node in memory.
#[derive(Clone, Debug)]
pub struct Recorder {
    cpus: u16,
    series: BTreeMap<MetricSource, RecordedSeries>,
    /// First recorded second.
    first: u64,
    /// Last recorded second.
    last: Option<u64>,
}

/// Series of one source.
#[derive(Clone, Debug, Default)]
struct RecordedSeries {
    values: BTreeMap<Metric, LiveSeries>,
    /// Response times by slice, keyed by its first second.
    latency: VecDeque<(u64, Histogram)>,
}

/// One value per second; NaN for a missing value, at half the size of an `Option`.
#[derive(Clone, Debug, Default)]
struct LiveSeries {
    /// Second of the first value, since the Unix epoch.
    first: u64,
    values: VecDeque<f32>,
}

impl Recorder {
    /// Number of seconds retained: fifteen minutes.
    pub const LIVE_SECONDS: u64 = 900;
    /// Length of a slice, the shortest span that is stored, in seconds.
    pub const SLICE_SECONDS: u64 = 10;
    /// Longest stall over which counts are spread, in seconds. Its slices must fit into memory.
    pub const MAX_STALL_SECONDS: u64 = 600;
    /// How much further than the monotonic clock the wall clock may have advanced between two
    /// samples, in seconds. Anything more means that the machine slept or its clock was set, and
    /// counts are not spread over that time.
    const MAX_PAUSE_SECONDS: u64 = 30;
    /// Seconds over which a current rate is averaged, because most single seconds have no event.
    const RATE_SECONDS: u64 = 5;
    /// Seconds of response times in the latest value of a percentile.
    const PERCENTILE_SECONDS: u64 = 60;

    /// Creates the recorder of a machine with `cpus` logical CPUs.
    #[must_use]
    pub fn new(cpus: u16) -> Self {
        Self { cpus, series: BTreeMap::new(), first: 0, last: None }
    }

    /// Records the measurements of a second, and returns the records of the completed slices.
    ///
    /// A second that is measured twice keeps its first values, and the counts of both samples. If
    /// the clock was set back, the series restart. `elapsed_s` is the time since the previous
    /// samples on the monotonic clock, which tells a stall from a step of the wall clock.
    pub fn record(
        &mut self,
        second: u64,
        elapsed_s: u64,
        samples: Vec<Sample>,
    ) -> Vec<MetricRecord> {
        let mut completed = Vec::new();
        if self.last.is_some_and(|last| second < last) {
            completed.extend(self.finish());
        }
        if self.last.is_none() {
            self.first = second;
        }

        // The samples cover the seconds from `began` on. If that is long after the previous
        // samples, the old slice ends as it is, and the time in between stays unmeasured.
        let previous = self.last.unwrap_or(second);
        let began = (second + 1).saturating_sub(elapsed_s.clamp(1, Self::MAX_STALL_SECONDS));
        let is_continuous = began <= previous + Self::MAX_PAUSE_SECONDS;
        if !is_continuous {
            completed.extend(self.open_slice(|_| true));
        }
        self.last = Some(second);

        let counted_from = if is_continuous { second.min(previous + 1) } else { began };
        for sample in samples {
            self.record_sample(sample, counted_from, second);
        }

        // After a stall, several slices may have become complete at once.
        let mut slice = self.slice_of(if is_continuous { previous } else { began });
        while slice.end <= second {
            completed.push(self.summarise(slice.clone(), |_| true));
            slice = self.slice_of(slice.end);
        }

        let oldest = self.oldest();
        self.series.retain(|_, series| series.drop_before(oldest));
        completed
    }

    /// Stores a sample taken at `second`, and spreads its counts back to the second `counted_from`.
    fn record_sample(&mut self, sample: Sample, counted_from: u64, second: u64) {
        let slice_start = self.slice_of(second).start;
        let series = self.series.entry(sample.source).or_default();

        for (metric, value) in sample.values {
            let live = series.values.entry(metric).or_default();
            if metric.is_rate() {
                live.spread(counted_from..second + 1, value);
            } else {
                live.push(second, value);
            }
        }

        if let Some(latency) = sample.latency {
            series.record_latency(slice_start, &latency);
        }
    }

    /// Records `mean` for each of the last `seconds`, but no further back than the current slice.
    pub fn record_mean(&mut self, source: MetricSource, metric: Metric, mean: f32, seconds: u64) {
        let Some(last) = self.last else { return };
        let from = self.slice_of(last).start.max((last + 1).saturating_sub(seconds));

        let live = self
            .series
            .entry(source)
            .or_default()
            .values
            .entry(metric)
            .or_default();
        for second in from..=last {
            live.push(second, mean);
        }
    }

    /// Empties the recorder, and returns the record of the unfinished slice.
    pub fn finish(&mut self) -> Option<MetricRecord> {
        let record = self.open_slice(|_| true);
        *self = Self::new(self.cpus);
        record
    }

    /// Returns the seconds that are in memory, starting at a slice boundary; `None` without
    /// samples.
    #[must_use]
    pub fn span(&self) -> Option<Range<u64>> {
        let last = self.last?;
        Some(self.oldest()..last + 1)
    }

    /// Iterates over the sources with series.
    pub fn sources(&self) -> impl Iterator<Item = &MetricSource> {
        self.series.keys()
    }

    /// Iterates over the metrics of a source that have series, except for quantiles.
    pub fn metrics(&self, source: &MetricSource) -> impl Iterator<Item = Metric> {
        self.series
            .get(source)
            .into_iter()
            .flat_map(|series| series.values.keys().copied())
    }

    /// Returns the current value of a metric; `None` unless it was measured in the last second.
    /// Percentiles cover the last minute.
    #[must_use]
    pub fn latest(&self, source: &MetricSource, metric: Metric) -> Option<f32> {
        let series = self.series.get(source)?;
        let last = self.last?;
        let recent = |seconds: u64| (last + 1).saturating_sub(seconds)..last + 1;

        if metric.kind() != MetricKind::Value {
            let summary = series.summarise(&recent(Self::PERCENTILE_SECONDS));
            return summary.point(metric).map(Point::mean);
        }

        let live = series.values.get(&metric)?;
        let value = live.value_at(last)?;
        if metric.unit() == MetricUnit::PerSecond {
            return live.point(&recent(Self::RATE_SECONDS)).map(Point::mean);
        }
        Some(value)
    }

    /// Returns the current value for each user-defined rule and each subject that the rule covers
    /// on the node `me`.
    #[must_use]
    pub fn readings(&self, me: NodeId, rules: &MetricRules) -> Vec<AlertReading> {
        let mut readings = Vec::new();
        for rule in rules.iter() {
            let Some(metric) = rule.metric() else { continue };

            for source in self.sources() {
                if let Some(subject) = source.subject(me)
                    && rule.covers(&subject)
                {
                    readings.push(AlertReading {
                        rule: AlertRule::Own(rule.name),
                        subject,
                        value: self.latest(source, metric),
                    });
                }
            }
        }

        readings
    }

    /// Summarises the slice that is not complete yet; `None` before the first sample.
    #[must_use]
    pub fn open_slice(&self, is_selected: impl Fn(&MetricSource) -> bool) -> Option<MetricRecord> {
        let slice = self.slice_of(self.last?);
        Some(self.summarise(slice, is_selected))
    }

    /// Summarises the selected sources over a span of seconds since the Unix epoch.
    #[must_use]
    pub fn summarise(
        &self,
        span: Range<u64>,
        is_selected: impl Fn(&MetricSource) -> bool,
    ) -> MetricRecord {
        let sources = self
            .series
            .iter()
            .filter(|(source, _)| is_selected(source))
            .map(|(source, series)| (source.clone(), series.summarise(&span)))
            .filter(|(_, summary)| !summary.is_empty())
            .collect();

        MetricRecord { at: span.start, cpus: self.cpus, sources }
    }

    /// Returns the slice of a second. The first slice starts with the first sample.
    fn slice_of(&self, second: u64) -> Range<u64> {
        let start = second - second % Self::SLICE_SECONDS;
        start.max(self.first)..start + Self::SLICE_SECONDS
    }

    /// Returns the first second that stays in memory, which is always the start of a slice.
    fn oldest(&self) -> u64 {
        let cutoff = self.last.unwrap_or(0).saturating_sub(Self::LIVE_SECONDS);
        self.slice_of(cutoff).start
    }
}

impl RecordedSeries {
    /// Adds response times to the slice that starts at the second `slice`.
    fn record_latency(&mut self, slice: u64, latency: &Histogram) {
        match self.latency.back_mut() {
            Some((start, histogram)) if *start == slice => histogram.merge(latency),
            _ => self.latency.push_back((slice, latency.clone())),
        }
    }

    fn summarise(&self, span: &Range<u64>) -> SourceSummary {
        let mut latency = Histogram::default();
        for (_, histogram) in self.latency.iter().filter(|(at, _)| span.contains(at)) {
            latency.merge(histogram);
        }

        let mut points = BTreeMap::new();
        for (metric, live) in &self.values {
            if let Some(point) = live.point(span) {
                points.insert(*metric, point);
            }
        }

        SourceSummary { points, latency }
    }

    /// Drops data before `oldest`; returns `false` if no data is left.
    fn drop_before(&mut self, oldest: u64) -> bool {
        while self.latency.front().is_some_and(|(at, _)| *at < oldest) {
            self.latency.pop_front();
        }
        self.values.retain(|_, live| live.drop_before(oldest));
        !self.values.is_empty() || !self.latency.is_empty()
    }
}

impl LiveSeries {
    /// Appends the value of a second, unless that second has a value already.
    fn push(&mut self, second: u64, value: f32) {
        if self.values.is_empty() {
            self.first = second;
        }

        let next = self.first + self.values.len() as u64;
        let Some(gap) = second.checked_sub(next) else { return };

        // Skipped seconds are marked as missing. After a long gap, the series starts again.
        if gap < Recorder::LIVE_SECONDS {
            self.values.extend((next..second).map(|_| f32::NAN));
        } else {
            self.values.clear();
            self.first = second;
        }
        self.values.push_back(value);
    }

    /// Distributes a count evenly over the seconds of `span`, in whole numbers: 10 over three
    /// seconds becomes 3, 3 and 4.
    fn spread(&mut self, span: Range<u64>, mut count: f32) {
        for second in span.clone() {
            let seconds_left = u16::try_from(span.end - second).unwrap_or(u16::MAX);
            let part = (count / f32::from(seconds_left)).floor();
            count -= part;

            // Pushing zero only makes sure that the second has an entry; an existing count is kept.
            self.push(second, 0.0);
            if let Some(value) = self.values.back_mut() {
                *value += part;
            }
        }
    }

    /// Drops the values before `oldest`; returns `false` if none is left.
    fn drop_before(&mut self, oldest: u64) -> bool {
        while self.first < oldest && self.values.pop_front().is_some() {
            self.first += 1;
        }
        !self.values.is_empty()
    }

    fn value_at(&self, second: u64) -> Option<f32> {
        let index = usize::try_from(second.checked_sub(self.first)?).ok()?;
        self.values.get(index).copied().filter(|value| !value.is_nan())
    }

    /// Summarises the values within `span`; `None` if there are none.
    fn point(&self, span: &Range<u64>) -> Option<Point> {
        let start = span.start.max(self.first);
        let end = span.end.min(self.first + self.values.len() as u64);

        (start..end)
            .filter_map(|second| {
                let value = self.value_at(second)?;
                Some(Point::of(value).after(second - span.start))
            })
            .reduce(Point::merge)
    }
}
