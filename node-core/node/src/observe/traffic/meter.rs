//! Counters of the requests that enter the cluster by this node.
//!
//! The gateway times each request with a `PendingCount`, and counts its response in the meter of
//! the agent. Once a second, the counts are taken from all meters and become a traffic report.

use std::{
    borrow::Cow,
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU32, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use covey_node_logic::metrics::{Histogram, bucket_of};
use covey_types::{DurationExt as _, Name};
use parking_lot::Mutex;

use super::TrafficEntry;

/// Maximum number of meters. Each takes 9.5 kB, and a client could create any number of them by
/// requesting made-up agent names.
const MAX_METERS: usize = 4_096;
/// Status of a request whose client gave up waiting: Gateway Timeout.
const TIMED_OUT: u16 = 504;
/// Shortest wait that counts as a timeout. A client that leaves sooner has changed its mind.
const MIN_TIMEOUT: Duration = Duration::from_secs(2);

/// Counters of one agent since the last report.
///
/// Each connection to the agent holds a reference to the meter, so counting a request needs no lock
/// or lookup, only three atomic additions.
#[derive(Debug)]
pub(crate) struct TrafficMeter {
    /// Responses by class, from 2xx to 5xx.
    responses: [AtomicU64; 4],
    latency_sum_ns: AtomicU64,
    /// Responses by bucket of a [`Histogram`].
    buckets: Box<[AtomicU32]>,
}

/// Meters of the agents with traffic; cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct TrafficMeters(Arc<Mutex<BTreeMap<Name, Arc<TrafficMeter>>>>);

/// A request in progress. If it is dropped before it is finished, the client has disconnected, and
/// the request counts as failed if the client had to wait.
#[derive(Debug)]
pub struct PendingCount<'a> {
    meters: &'a TrafficMeters,
    /// Agent that the request counts for; `None` if there is no such agent, or after the count.
    agent: Option<Cow<'a, Name>>,
    started_at: Instant,
}

impl Default for TrafficMeter {
    fn default() -> Self {
        Self {
            responses: Default::default(),
            latency_sum_ns: AtomicU64::new(0),
            buckets: (0..Histogram::BUCKETS).map(|_| AtomicU32::new(0)).collect(),
        }
    }
}

impl TrafficMeter {
    /// Counts a response. An upgrade (101) counts as a success.
    pub(super) fn count(&self, status: u16, latency: Duration) {
        let ns = latency.saturating_nanos();
        self.latency_sum_ns.fetch_add(ns, Ordering::Relaxed);
        if let Some(bucket) = self.buckets.get(usize::from(bucket_of(ns))) {
            bucket.fetch_add(1, Ordering::Relaxed);
        }

        let [successes, redirects, client_errors, server_errors] = &self.responses;
        let class = match status {
            0..=299 => successes,
            300..=399 => redirects,
            400..=499 => client_errors,
            _ => server_errors,
        };
        // Pairs with the `Acquire` in `take`: if `take` sees this response, it also sees its
        // latency.
        class.fetch_add(1, Ordering::Release);
    }

    /// Returns and resets the counts; `None` without responses.
    fn take(&self) -> Option<TrafficEntry> {
        let responses = self
            .responses
            .each_ref()
            .map(|count| count.swap(0, Ordering::Acquire));
        if responses == [0; 4] {
            return None;
        }

        let mut entry = TrafficEntry::default();
        entry.counts.responses = responses;
        entry.latency_sum_ns = self.latency_sum_ns.swap(0, Ordering::Relaxed);
        for (bucket, count) in (0..).zip(&self.buckets) {
            if count.load(Ordering::Relaxed) > 0 {
                entry.latency.push((bucket, count.swap(0, Ordering::Relaxed)));
            }
        }

        Some(entry)
    }
}

impl TrafficMeters {
    /// Returns an agent's meter, and creates it if necessary. Once there are `MAX_METERS`, a new
    /// agent gets a throwaway meter that is never read.
    pub(crate) fn meter(&self, agent: &Name) -> Arc<TrafficMeter> {
        let mut meters = self.0.lock();
        if meters.len() >= MAX_METERS && !meters.contains_key(agent) {
            return Arc::default();
        }

        Arc::clone(meters.entry(agent.clone()).or_default())
    }

    /// Starts to time a request; `agent` is `None` while the agent is not chosen.
    pub fn begin<'a>(&'a self, agent: Option<&'a Name>) -> PendingCount<'a> {
        PendingCount { meters: self, agent: agent.map(Cow::Borrowed), started_at: Instant::now() }
    }

    /// Returns and resets the counts of all agents, and drops the meters that are not in use.
    pub(crate) fn take(&self) -> BTreeMap<Name, TrafficEntry> {
        let mut meters = Vec::new();
        self.0.lock().retain(|agent, meter| {
            // If only the map holds a meter, no connection uses it. Remove it, but read it one last
            // time.
            let is_shared = Arc::strong_count(meter) > 1;
            meters.push((agent.clone(), Arc::clone(meter)));
            is_shared
        });

        meters
            .into_iter()
            .filter_map(|(agent, meter)| Some((agent, meter.take()?)))
            .collect()
    }
}

impl PendingCount<'_> {
    /// Changes the agent that the request counts for; `None` leaves the request uncounted.
    pub fn assign(&mut self, agent: Option<Name>) {
        self.agent = agent.map(Cow::Owned);
    }

    /// Like `finish`, but saves the lookup for a caller that holds the agent's meter already.
    pub(crate) fn finish_in(&mut self, meter: &TrafficMeter, status: u16) {
        if self.agent.take().is_some() {
            meter.count(status, self.started_at.elapsed());
        }
    }

    /// Counts the response, unless the request is counted already.
    pub fn finish(&mut self, status: u16) {
        if let Some(agent) = self.agent.take() {
            self.meters.meter(&agent).count(status, self.started_at.elapsed());
        }
    }
}

impl Drop for PendingCount<'_> {
    fn drop(&mut self) {
        if self.agent.is_some() && self.started_at.elapsed() >= MIN_TIMEOUT {
            self.finish(TIMED_OUT);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn client_that_gives_up_counts_as_a_failure_of_the_agent() {
        let (meters, name) = (TrafficMeters::default(), Name::new("web").unwrap());
        let mut count = meters.begin(Some(&name));
        count.started_at -= MIN_TIMEOUT;

        drop(count);

        assert_eq!(meters.take()[&name].counts.responses, [0, 0, 0, 1]);
    }
}
