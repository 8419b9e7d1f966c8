//! Series of one node: the last fifteen minutes by the second, and a summary of each minute.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use covey_state::settings::{MetricRule, MetricRules};
use covey_types::alert::{AlertRule, Subject};
use serde::{Deserialize, Serialize};

use super::{
    Histogram, Metric, MetricKind, NodeMinute, Point, SubjectMinute,
    minute::{merged, quantile},
};

/// Measurements of a subject in one second.
#[derive(Clone, Debug, PartialEq)]
pub struct Sample {
    pub subject: Subject,
    /// Measured values; failed measurements are omitted.
    pub values: Vec<(Metric, f32)>,
    /// Response times since the last sample, in nanoseconds.
    pub latency: Option<Histogram>,
}

/// Query for series.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeriesQuery {
    /// First second, since the Unix epoch.
    pub from: u64,
    /// Length of a point in seconds; a query for minutes starts at a full minute.
    pub step: u32,
    /// Number of points.
    pub count: u32,
    pub metrics: Vec<Metric>,
    /// `true` to add every custom metric that the subject reported itself.
    pub own: bool,
}

/// Result of a query for one subject: a point per metric and step, `None` without measurements.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SubjectSeries {
    pub subject: Subject,
    /// Series in the requested order, followed by additional ones of [`SeriesQuery::own`].
    pub series: Vec<(Metric, Vec<Option<Point>>)>,
}

/// Series of a node in memory.
#[derive(Clone, Debug, Default)]
pub struct Recorder {
    series: BTreeMap<Subject, RecordedSeries>,
    /// Last recorded second.
    last: Option<u64>,
}

#[derive(Clone, Debug, Default)]
struct RecordedSeries {
    values: BTreeMap<Metric, LiveSeries>,
    /// Response times by period of ten seconds, keyed by its first second.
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
    /// Largest backward step of the clock that the recorder waits out. After a larger one, all
    /// series restart.
    const MAX_PAUSE_SECONDS: u64 = 30;
    /// Length of the period of one latency histogram, in seconds.
    pub const LATENCY_SECONDS: u64 = 10;

    /// Records the measurements of a second, and returns the summary of a completed minute.
    ///
    /// A second may not follow the last, if two measurements fall into it or the clock was set back.
    /// Its values are then skipped. Its response times count for the last second, since no later
    /// sample repeats them.
    pub fn record(&mut self, second: u64, samples: Vec<Sample>) -> Option<NodeMinute> {
        if let Some(last) = self.last.filter(|last| second <= *last) {
            // The clock was set back too far to wait for it, so the series restart.
            if last - second > Self::MAX_PAUSE_SECONDS {
                *self = Self::default();
            } else {
                for Sample { subject, latency, .. } in samples {
                    if let Some(latency) = latency {
                        self.series.entry(subject).or_default().record_latency(last, &latency);
                    }
                }
                return None;
            }
        }
        let previous_second =
            self.last.replace(second).filter(|last| minute_of(*last) < minute_of(second));
        let completed_minute = previous_second.map(|last| self.summarise_minute(minute_of(last)));
        for sample in samples {
            let series = self.series.entry(sample.subject).or_default();
            for (metric, value) in sample.values {
                series.values.entry(metric).or_default().push(second, value);
            }
            if let Some(latency) = sample.latency {
                series.record_latency(second, &latency);
            }
        }
        let oldest = second.saturating_sub(Self::LIVE_SECONDS - 1);
        self.series.retain(|_, series| series.drop_before(oldest));
        completed_minute
    }

    /// Iterates over the subjects with series.
    pub fn subjects(&self) -> impl Iterator<Item = &Subject> {
        self.series.keys()
    }

    /// Iterates over the metrics of a subject that have series, except for quantiles.
    pub fn metrics(&self, subject: &Subject) -> impl Iterator<Item = Metric> {
        self.series.get(subject).into_iter().flat_map(|series| series.values.keys().copied())
    }

    /// Returns the last recorded second, since the Unix epoch.
    #[must_use]
    pub fn last(&self) -> Option<u64> {
        self.last
    }

    /// Returns the value of a metric in the last recorded second, if measured.
    #[must_use]
    pub fn latest(&self, subject: &Subject, metric: Metric) -> Option<f32> {
        self.series.get(subject)?.values.get(&metric)?.value_at(self.last?)
    }

    /// Returns the current value for each user-defined rule and each subject that the rule covers.
    /// Percentiles are those of the last minute.
    #[must_use]
    pub fn readings(&self, rules: &MetricRules) -> Vec<(AlertRule, Subject, Option<f32>)> {
        let readings_of_rule = |rule: &MetricRule| {
            let name = AlertRule::Own(rule.name);
            let metric = rule.metric()?;
            let subjects = self.subjects().filter(|subject| rule.covers(subject));
            let reading =
                |subject: &Subject| (name, subject.clone(), self.reading(subject, metric));
            Some(subjects.map(reading).collect::<Vec<_>>())
        };
        rules.iter().filter_map(readings_of_rule).flatten().collect()
    }

    fn reading(&self, subject: &Subject, metric: Metric) -> Option<f32> {
        let MetricKind::Quantile(parts) = metric.kind() else {
            return self.latest(subject, metric);
        };
        let until = self.last? + 1;
        let from = until.saturating_sub(SubjectMinute::SECONDS);
        let latency = self.series.get(subject)?.latency(from, until)?;
        quantile(&latency, parts).map(|point| point.last)
    }

    /// Reads from the last fifteen minutes.
    #[must_use]
    pub fn read(&self, subject: &Subject, query: &SeriesQuery) -> Option<SubjectSeries> {
        let recorded_series = self.series.get(subject)?;
        let intervals = || spans(query);
        let metrics = query.selected_metrics(recorded_series.values.keys().copied()).into_iter();
        let series = metrics.map(|metric| {
            let point = |(from, to): (u64, u64)| match metric.kind() {
                MetricKind::Value => recorded_series.values.get(&metric)?.point(from, to),
                MetricKind::Quantile(parts) => quantile(&recorded_series.latency(from, to)?, parts),
            };
            (metric, intervals().map(point).collect())
        });
        Some(SubjectSeries { subject: subject.clone(), series: series.collect() })
    }

    /// Summarises the minute that is not complete yet; `None` before the first sample.
    #[must_use]
    pub fn current_minute(&self) -> Option<NodeMinute> {
        Some(self.summarise_minute(minute_of(self.last?)))
    }

    /// Summarises each subject over the seconds `from..to`, counted from the Unix epoch.
    #[must_use]
    pub fn summarise(&self, from: u64, to: u64) -> Vec<SubjectMinute> {
        let subjects = self.series.iter().filter_map(|(subject, series)| {
            let points = series.values.iter();
            let points = points.filter_map(|(metric, live)| Some((*metric, live.point(from, to)?)));
            let points: Vec<_> = points.collect();
            let latency = series.latency(from, to);
            let seconds = series.values.values().map(|live| live.measured(from, to).count()).max();
            let seconds = u32::try_from(seconds.unwrap_or(0)).unwrap_or(u32::MAX);
            (!points.is_empty() || latency.is_some())
                .then(|| SubjectMinute::new(subject.clone(), points, latency).with_seconds(seconds))
        });
        subjects.collect()
    }

    /// Summarises the minute `at`, counted from the Unix epoch.
    fn summarise_minute(&self, at: u64) -> NodeMinute {
        let from = at * SubjectMinute::SECONDS;
        NodeMinute { at, subjects: self.summarise(from, from + SubjectMinute::SECONDS) }
    }
}

impl SeriesQuery {
    /// Reads from stored summaries, which are in order. A summary counts for the step in which it
    /// begins.
    #[must_use]
    pub fn from_minutes(&self, subject: &Subject, minutes: &[NodeMinute]) -> Option<SubjectSeries> {
        let summaries = minutes.iter().filter_map(|minute| {
            let summary = minute.subjects.iter().find(|summary| summary.subject == *subject)?;
            Some((minute.at * SubjectMinute::SECONDS, summary))
        });
        let summaries: Vec<(u64, &SubjectMinute)> = summaries.collect();
        if summaries.is_empty() {
            return None;
        }
        let metrics = self
            .selected_metrics(summaries.iter().flat_map(|(_, summary)| summary.metrics()))
            .into_iter();
        let series = metrics.map(|metric| {
            let point = |(from, to): (u64, u64)| {
                let first = summaries.partition_point(|(at, _)| *at < from);
                let in_span = summaries.iter().skip(first).take_while(|(at, _)| *at < to);
                match metric.kind() {
                    MetricKind::Value => Point::combine_weighted(
                        in_span.filter_map(|(_, summary)| summary.weighted_point(metric)),
                    ),
                    MetricKind::Quantile(parts) => quantile(
                        &merged(in_span.filter_map(|(_, summary)| summary.latency.as_ref()))?,
                        parts,
                    ),
                }
            };
            (metric, spans(self).map(point).collect())
        });
        Some(SubjectSeries { subject: subject.clone(), series: series.collect() })
    }

    /// Returns the metrics to read: the requested ones, followed by the custom ones among
    /// `available` if `custom_metrics` is set.
    fn selected_metrics(&self, available: impl Iterator<Item = Metric>) -> Vec<Metric> {
        let is_added = |metric: &Metric| {
            self.own && matches!(metric, Metric::Own(_)) && !self.metrics.contains(metric)
        };
        let custom_metrics: BTreeSet<Metric> = available.filter(is_added).collect();
        self.metrics.iter().copied().chain(custom_metrics).collect()
    }

    /// Returns the end of the query, exclusive.
    #[must_use]
    pub fn until(&self) -> u64 {
        self.from.saturating_add(u64::from(self.step) * u64::from(self.count))
    }
}

impl RecordedSeries {
    fn record_latency(&mut self, second: u64, latency: &Histogram) {
        let period = second - second % Recorder::LATENCY_SECONDS;
        match self.latency.back_mut() {
            Some((period_start, histogram)) if *period_start == period => histogram.merge(latency),
            Some(_) | None => self.latency.push_back((period, latency.clone())),
        }
    }

    fn latency(&self, from: u64, to: u64) -> Option<Histogram> {
        let periods = self.latency.iter().filter(|(at, _)| (from..to).contains(at));
        merged(periods.map(|(_, histogram)| histogram))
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

        if gap < Recorder::LIVE_SECONDS {
            self.values.extend((next..second).map(|_| f32::NAN));
        } else {
            self.values.clear();
            self.first = second;
        }
        self.values.push_back(value);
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

    /// Iterates over the measured values of the seconds `from..to`.
    fn measured(&self, from: u64, to: u64) -> impl Iterator<Item = f32> {
        let end = self.first + self.values.len() as u64;
        (from.max(self.first)..to.min(end)).filter_map(move |second| self.value_at(second))
    }

    fn point(&self, from: u64, to: u64) -> Option<Point> {
        Point::combine(self.measured(from, to).map(Point::of))
    }
}

/// Returns the first second and the exclusive end of each point of a query.
fn spans(query: &SeriesQuery) -> impl Iterator<Item = (u64, u64)> {
    let from = query.from;
    let step = u64::from(query.step.max(1));
    (0..u64::from(query.count)).map(move |index| {
        let begin = from.saturating_add(index * step);
        (begin, begin.saturating_add(step))
    })
}

fn minute_of(second: u64) -> u64 {
    second / SubjectMinute::SECONDS
}
