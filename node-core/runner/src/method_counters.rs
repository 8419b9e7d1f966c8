//! Counters of the calls to one instance of an agent, by method.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_node_logic::metrics::Histogram;
use covey_types::DurationExt as _;
use parking_lot::Mutex;

/// Calls of one method since the start of the instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MethodMeasure {
    pub method: Arc<str>,
    /// Calls, failures included.
    pub calls: u64,
    /// Failed calls: answered with an error, timed out, or unanswered.
    pub failed: u64,
    /// Latencies of the responses.
    pub latency: Histogram,
}

/// Counters by method.
#[derive(Debug, Default)]
pub(super) struct MethodMeter(Mutex<BTreeMap<Arc<str>, MethodMeasure>>);

impl MethodMeter {
    /// Maximum number of methods. A program has a few dozen, but callers may send arbitrary names.
    const CAPACITY: usize = 64;

    /// Counts a call. `latency` is `None` if the call got no response.
    pub(super) fn count(&self, method: &Arc<str>, latency: Option<Duration>, is_failed: bool) {
        let mut methods = self.0.lock();
        if methods.len() >= Self::CAPACITY && !methods.contains_key(method) {
            return;
        }

        let counts = methods.entry(Arc::clone(method)).or_insert_with(|| MethodMeasure {
            method: Arc::clone(method),
            calls: 0,
            failed: 0,
            latency: Histogram::default(),
        });

        counts.calls += 1;
        if is_failed {
            counts.failed += 1;
        }
        if let Some(duration) = latency {
            counts.latency.record(duration.saturating_nanos());
        }
    }

    /// Returns the calls of each method.
    pub(super) fn all(&self) -> Vec<MethodMeasure> {
        self.0.lock().values().cloned().collect()
    }
}
