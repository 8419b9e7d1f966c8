//! Counters of one instance: calls, latencies, and resource usage.
//!
//! An *instance* is one run of an agent. The host counts each call when it completes, and the
//! runtime reports CPU time and memory periodically. `Host::measure` reads the values for the
//! node's metrics.

use std::{
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU32, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use bytes::Bytes;
use covey_node_logic::metrics::{Histogram, bucket_of};
use covey_types::{DurationExt as _, agent::is_callers_mistake};
use parking_lot::Mutex;

use super::{call::LocalCallError, method_counters::MethodMeter, wait_meter::WaitMeter};

/// Counters of one instance. Counting a call takes two or three atomic additions, and holds one
/// lock for a few nanoseconds.
#[derive(Debug)]
pub(super) struct InstanceMeter {
    succeeded: AtomicU64,
    failed: AtomicU64,
    /// Total latency in nanoseconds since the last [`Self::take_latency`].
    latency_sum_ns: AtomicU64,
    /// Responses per bucket since the last [`Self::take_latency`]; allocated by the first response.
    buckets: OnceLock<Box<[AtomicU32]>>,
    cpu: Mutex<Option<CpuReading>>,
    /// Resident memory in KiB; `UNKNOWN` if not measured.
    memory_kib: AtomicU64,
    pub(super) methods: MethodMeter,
    pub(super) waits: WaitMeter,
}

/// CPU time of an instance at one moment. Readings are up to several seconds apart, so the rate
/// needs their times.
#[derive(Clone, Copy, Debug)]
struct CpuReading {
    at: Instant,
    /// CPU time that the instance has used so far.
    total: Duration,
    /// Microseconds of CPU time per second since the previous reading.
    us_per_s: Option<u64>,
}

impl CpuReading {
    /// Shortest time over which a rate is computed: about one second, the metrics' resolution.
    const MIN_SPAN: Duration = Duration::from_millis(900);
    /// Age at which a rate is discarded. Even a stack has missed several readings by then.
    const MAX_AGE: Duration = Duration::from_secs(30);

    /// Returns the next reading with its rate, or this reading if too little time has passed.
    fn followed_by(self, at: Instant, total: Duration) -> Self {
        let span = at - self.at;
        if span < Self::MIN_SPAN {
            return self;
        }

        // Nanoseconds per millisecond equal microseconds per second.
        let us_per_s = total.saturating_sub(self.total).as_nanos() / span.as_millis();
        Self { at, total, us_per_s: us_per_s.try_into().ok() }
    }
}

/// Marks a value that was not measured.
const UNKNOWN: u64 = u64::MAX;

impl InstanceMeter {
    pub(super) fn new() -> Self {
        Self {
            succeeded: AtomicU64::new(0),
            failed: AtomicU64::new(0),
            latency_sum_ns: AtomicU64::new(0),
            buckets: OnceLock::new(),
            cpu: Mutex::default(),
            memory_kib: AtomicU64::new(UNKNOWN),
            methods: MethodMeter::default(),
            waits: WaitMeter::default(),
        }
    }

    /// Counts the result of a call that was delivered to the instance or found its mailbox full.
    pub(super) fn count(
        &self,
        method: &Arc<str>,
        latency: Duration,
        result: &Result<Bytes, LocalCallError>,
    ) {
        let is_failed = match result {
            Ok(_) => false,
            Err(LocalCallError::Agent { code, .. }) => !is_callers_mistake(*code),
            Err(LocalCallError::Busy | LocalCallError::Crashed | LocalCallError::TimedOut) => true,
            // These errors say nothing about how well this instance works, so they are not counted.
            Err(
                LocalCallError::Unknown
                | LocalCallError::StaleEpoch
                | LocalCallError::Stopping
                | LocalCallError::KeyReused
                | LocalCallError::Unfinished
                | LocalCallError::TooBig { .. }
                | LocalCallError::NotJson,
            ) => return,
        };

        let is_answered = matches!(result, Ok(_) | Err(LocalCallError::Agent { .. }));
        if is_answered {
            self.record_latency(latency);
        }

        let counter = if is_failed { &self.failed } else { &self.succeeded };
        counter.fetch_add(1, Ordering::Relaxed);

        // Only a limited number of methods is tracked, so unknown names must not take up the room.
        let is_unknown_method = matches!(
            result,
            Err(LocalCallError::Agent { code: LocalCallError::METHOD_NOT_FOUND, .. })
        );
        if !is_unknown_method {
            let response_latency = if is_answered { Some(latency) } else { None };
            self.methods.count(method, response_latency, is_failed);
        }
    }

    fn record_latency(&self, latency: Duration) {
        let ns = latency.saturating_nanos();
        self.latency_sum_ns.fetch_add(ns, Ordering::Relaxed);

        let buckets = self
            .buckets
            .get_or_init(|| (0..Histogram::BUCKETS).map(|_| AtomicU32::new(0)).collect());
        if let Some(bucket) = buckets.get(usize::from(bucket_of(ns))) {
            bucket.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Returns the number of all calls, and of failed ones: answered with an error, timed out, or
    /// unanswered.
    pub(super) fn counts(&self) -> (u64, u64) {
        let failed = self.failed.load(Ordering::Relaxed);
        (self.succeeded.load(Ordering::Relaxed).saturating_add(failed), failed)
    }

    /// Returns the latencies since the last call of this method; `None` without responses.
    pub(super) fn take_latency(&self) -> Option<Histogram> {
        let buckets = self.buckets.get()?;
        let sum = self.latency_sum_ns.swap(0, Ordering::Relaxed);

        let mut histogram = Histogram::default();
        for (bucket, count) in (0..).zip(buckets.iter()) {
            if count.load(Ordering::Relaxed) > 0 {
                histogram.add(bucket, count.swap(0, Ordering::Relaxed).into());
            }
        }
        histogram.add_sum(sum);

        if histogram.is_empty() { None } else { Some(histogram) }
    }

    /// Records the resource usage of the instance's processes.
    pub(super) fn set_usage(&self, cpu: Option<Duration>, memory_kib: u64) {
        if let Some(total) = cpu {
            let mut reading = self.cpu.lock();
            let at = Instant::now();
            *reading = Some(match *reading {
                Some(last) => last.followed_by(at, total),
                None => CpuReading { at, total, us_per_s: None },
            });
        }

        self.memory_kib.store(memory_kib, Ordering::Relaxed);
    }

    /// Returns the microseconds of CPU time per second; `None` without a recent reading.
    pub(super) fn cpu_us_per_s(&self) -> Option<u64> {
        match *self.cpu.lock() {
            Some(reading) if reading.at.elapsed() < CpuReading::MAX_AGE => reading.us_per_s,
            _ => None,
        }
    }

    pub(super) fn memory_kib(&self) -> Option<u64> {
        match self.memory_kib.load(Ordering::Relaxed) {
            UNKNOWN => None,
            kib => Some(kib),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_time_of_five_seconds_makes_no_peak() {
        let first = CpuReading { at: Instant::now(), total: Duration::ZERO, us_per_s: None };

        let next = first.followed_by(first.at + Duration::from_secs(5), Duration::from_secs(1));

        assert_eq!(next.us_per_s, Some(200_000));
    }

    #[test]
    fn latency_is_read_once_and_accumulates() {
        let meter = InstanceMeter::new();
        for ms in 1..=100 {
            meter.count(&"get".into(), Duration::from_millis(ms), &Ok(Bytes::new()));
        }

        let histogram = meter.take_latency().unwrap();

        assert_eq!((histogram.count(), histogram.sum()), (100, 5_050_000_000));
        assert!(histogram.quantile(5_000).unwrap().abs_diff(50_000_000) <= 500_000);
        assert_eq!(meter.take_latency(), None);
    }

    #[test]
    fn calls_are_counted_by_outcome() {
        let meter = InstanceMeter::new();
        let count = |method: &str, result: Result<Bytes, LocalCallError>| {
            meter.count(&method.into(), Duration::from_micros(3), &result);
        };
        let error = |code| Err(LocalCallError::agent(code, "no".to_owned()));
        count("get", Ok(Bytes::new()));
        count("get", error(1));
        count("add", Err(LocalCallError::TimedOut));
        count("typo", error(LocalCallError::METHOD_NOT_FOUND));
        count("get", Err(LocalCallError::Unknown));

        assert_eq!(
            meter.counts(),
            (4, 2),
            "an error of the caller does not count as a failure of the agent"
        );
        assert_eq!((meter.cpu_us_per_s(), meter.memory_kib()), (None, None), "not measured");
        let methods = meter.methods.all();
        let counts = methods.iter().map(|measure| {
            (&*measure.method, measure.calls, measure.failed, measure.latency.count())
        });
        assert_eq!(counts.collect::<Vec<_>>(), [("add", 1, 1, 0), ("get", 2, 1, 2)]);
    }
}
