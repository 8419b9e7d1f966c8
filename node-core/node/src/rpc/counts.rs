//! Counts of the calls that are made on this node, by caller and called agent.
//!
//! Such a pair is an *edge* of the call graph, which `observe::calls` merges from all nodes. Only
//! the calling node counts. It sees each call once, however many routes the call tries, and it also
//! sees the calls that reach no agent.

use std::{collections::BTreeMap, time::Duration};

use covey_runner::RecentSums;
use covey_types::{DurationExt as _, Name};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::{AgentCallError, CallOrigin, MAX_BODY_LEN, RpcCall};

/// Maximum number of edges: ten for each of 200 agents on one node.
const MAX_EDGES: usize = 2_048;
/// Maximum length of the text of an error, in bytes: about one line.
const MAX_ERROR_LEN: usize = 160;
/// Seconds over which rates are averaged, so that a call every few seconds gives a steady rate.
const RATE_SECONDS: usize = 10;

// All edges must fit into one response. The numbers of an edge take less than 160 bytes.
const _: () = assert!(MAX_EDGES * (2 * Name::MAX_LEN + MAX_ERROR_LEN + 160) < MAX_BODY_LEN);

/// Caller and called agent.
pub(crate) type EdgeKey = (CallOrigin, Name);

/// Counters of all edges. A call takes the lock once as it begins, and once as it ends.
#[derive(Debug)]
pub(crate) struct CallCounter {
    started_at: Instant,
    table: Mutex<EdgeTable>,
}

#[derive(Debug, Default)]
struct EdgeTable {
    edges: BTreeMap<EdgeKey, EdgeCounter>,
    /// Id of the latest call.
    last_id: u64,
    /// Calls of the edges that were evicted.
    unlisted_calls: u64,
}

#[derive(Debug, Default)]
struct EdgeCounter {
    calls: u64,
    errors: u64,
    timeouts: u64,
    /// Starts of the calls in progress by id, and thus the oldest first.
    pending: BTreeMap<u64, Instant>,
    /// Latest seconds in which calls ended, the newest first.
    seconds: [SecondCounts; RATE_SECONDS],
    latency: RecentSums<LatencySums>,
    last_ended_at: Option<Instant>,
    last_error: Option<(Instant, String)>,
}

#[derive(Clone, Copy, Debug, Default)]
struct SecondCounts {
    /// Seconds since the start of the counter.
    second: u64,
    calls: u64,
    errors: u64,
}

/// Response times of several calls.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LatencySums {
    pub(crate) count: u64,
    pub(crate) total_us: u64,
    pub(crate) max_us: u64,
}

impl LatencySums {
    pub(crate) fn add(&mut self, other: Self) {
        self.count = self.count.saturating_add(other.count);
        self.total_us = self.total_us.saturating_add(other.total_us);
        self.max_us = self.max_us.max(other.max_us);
    }
}

/// Counts of one node. Times are ages, so they do not depend on the node's wall clock.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct NodeCallCounts {
    /// Time since the node began to count.
    pub(crate) age_ms: u64,
    pub(crate) edges: Vec<(EdgeKey, EdgeCounts)>,
    /// Calls of the edges that were evicted.
    pub(crate) unlisted_calls: u64,
}

/// Counts of one edge on one node.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct EdgeCounts {
    pub(crate) calls: u64,
    pub(crate) errors: u64,
    pub(crate) timeouts: u64,
    /// Current rate, in calls per 1,000 seconds.
    pub(crate) calls_per_ks: u32,
    pub(crate) errors_per_ks: u32,
    pub(crate) latency: LatencySums,
    pub(crate) pending: u64,
    pub(crate) oldest_pending_ms: Option<u64>,
    /// Time since the last call ended.
    pub(crate) idle_ms: Option<u64>,
    /// Age in milliseconds, and text.
    pub(crate) last_error: Option<(u64, String)>,
}

/// Call in progress. It is counted when it is dropped, with the last outcome that was set.
#[derive(Debug)]
pub(crate) struct CountedCall<'a> {
    counter: &'a CallCounter,
    edge: EdgeKey,
    id: u64,
    /// `false` if the duration says nothing about the agent: for a notification, and for a call
    /// that never reached it.
    has_latency: bool,
    outcome: CountedOutcome,
}

#[derive(Debug)]
enum CountedOutcome {
    /// The caller has stopped waiting, for example by closing its connection.
    Abandoned,
    Skipped,
    Succeeded,
    Failed(String),
    TimedOut(String),
}

impl CallCounter {
    pub(super) fn new() -> Self {
        Self { started_at: Instant::now(), table: Mutex::default() }
    }

    /// Registers a call as pending.
    pub(crate) fn begin(&self, origin: CallOrigin, call: &RpcCall) -> CountedCall<'_> {
        let edge = (origin, call.name.clone());
        let now = Instant::now();

        let mut table = self.table.lock();
        if table.edges.len() >= MAX_EDGES && !table.edges.contains_key(&edge) {
            table.evict();
        }
        table.last_id += 1;
        let id = table.last_id;
        table.edges.entry(edge.clone()).or_default().pending.insert(id, now);

        let outcome = CountedOutcome::Abandoned;
        CountedCall { counter: self, edge, id, has_latency: call.expects_response, outcome }
    }

    /// Deletes the edges from and to removed agents, so that a new agent of the same name starts at
    /// zero.
    pub(crate) fn forget(&self, is_removed: impl Fn(&Name) -> bool) {
        self.table.lock().edges.retain(|(origin, callee), _| {
            !is_removed(callee) && !origin.agent().is_some_and(&is_removed)
        });
    }

    /// Returns the counts of all edges.
    pub(crate) fn read(&self) -> NodeCallCounts {
        let table = self.table.lock();
        let now = Instant::now();
        let age = now - self.started_at;

        let mut edges = Vec::new();
        for (key, edge) in &table.edges {
            // An edge whose calls were all skipped has nothing to show.
            if edge.calls > 0 || !edge.pending.is_empty() {
                edges.push((key.clone(), edge.read(now, age)));
            }
        }

        NodeCallCounts {
            age_ms: age.saturating_millis(),
            edges,
            unlisted_calls: table.unlisted_calls,
        }
    }
}

impl EdgeTable {
    /// Evicts the edges that have been idle longest. It takes a quarter of them at once, so that a
    /// client that calls ever new names rarely causes a sort.
    fn evict(&mut self) {
        let mut by_last_use: Vec<_> = self
            .edges
            .iter()
            .map(|(key, edge)| (!edge.pending.is_empty(), edge.last_ended_at, key.clone()))
            .collect();
        by_last_use.sort_unstable();

        for (_, _, key) in by_last_use.iter().take(MAX_EDGES / 4) {
            if let Some(edge) = self.edges.remove(key) {
                self.unlisted_calls += edge.calls + edge.pending.len() as u64;
            }
        }
    }
}

impl EdgeCounter {
    /// Counts a call that ended at `now`, in the given `second` of the counter.
    fn count(&mut self, now: Instant, second: u64, error: Option<&str>) {
        if self.seconds[0].second < second {
            self.seconds.rotate_right(1);
            self.seconds[0] = SecondCounts { second, calls: 0, errors: 0 };
        }

        self.calls += 1;
        self.seconds[0].calls += 1;
        self.last_ended_at = Some(now);

        if let Some(error) = error {
            let (text, _) = error.split_at(error.floor_char_boundary(MAX_ERROR_LEN));
            self.errors += 1;
            self.seconds[0].errors += 1;
            self.last_error = Some((now, text.to_owned()));
        }
    }

    /// Returns the counts at `now`, when the counter has the given `age`.
    fn read(&self, now: Instant, age: Duration) -> EdgeCounts {
        // The window consists of whole seconds, and of the part of this second that has passed.
        let whole_seconds = RATE_SECONDS as u64 - 1;
        let window_ms = whole_seconds * 1_000 + u64::from(age.subsec_millis());
        let (mut calls, mut errors) = (0, 0);
        for counts in self.seconds {
            if counts.second + whole_seconds >= age.as_secs() {
                calls += counts.calls;
                errors += counts.errors;
            }
        }

        let mut latency = LatencySums::default();
        for period in self.latency.periods() {
            latency.add(*period);
        }

        let per_ks = |count: u64| u32::try_from(count * 1_000_000 / window_ms).unwrap_or(u32::MAX);
        let age_ms = |then: Instant| (now - then).saturating_millis();
        EdgeCounts {
            calls: self.calls,
            errors: self.errors,
            timeouts: self.timeouts,
            calls_per_ks: per_ks(calls),
            errors_per_ks: per_ks(errors),
            latency,
            pending: self.pending.len() as u64,
            oldest_pending_ms: self.pending.values().next().copied().map(age_ms),
            idle_ms: self.last_ended_at.map(age_ms),
            last_error: self.last_error.clone().map(|(at, text)| (age_ms(at), text)),
        }
    }
}

impl CountedCall<'_> {
    /// Leaves the call out of the totals, unless it is finished or failed later.
    pub(crate) fn skip(&mut self) {
        self.outcome = CountedOutcome::Skipped;
    }

    /// Counts the call as failed, whatever the agent answered.
    pub(crate) fn fail(mut self, reason: &str) {
        self.outcome = CountedOutcome::Failed(reason.to_owned());
    }

    /// Counts the call, which has failed if there is an `error`.
    pub(crate) fn finish(mut self, error: Option<&AgentCallError>) {
        self.has_latency &= error.is_none_or(AgentCallError::may_have_run);
        self.outcome = match error {
            None => CountedOutcome::Succeeded,
            Some(
                error @ (AgentCallError::TimedOut { .. } | AgentCallError::Unreachable { .. }),
            ) => CountedOutcome::TimedOut(error.to_string()),
            // The error's own text has the id of the node, which means nothing to people.
            Some(AgentCallError::Lost { .. }) => {
                CountedOutcome::Failed("the connection was lost before the answer came".to_owned())
            }
            Some(error) => CountedOutcome::Failed(error.public_text()),
        };
    }
}

impl Drop for CountedCall<'_> {
    fn drop(&mut self) {
        let now = Instant::now();
        let mut table = self.counter.table.lock();

        // The edge may have been evicted or forgotten during the call.
        let Some(edge) = table.edges.get_mut(&self.edge) else {
            return;
        };
        let Some(began_at) = edge.pending.remove(&self.id) else {
            return;
        };

        let error = match &self.outcome {
            CountedOutcome::Skipped => return,
            CountedOutcome::Succeeded => None,
            CountedOutcome::Abandoned => Some("the caller stopped waiting"),
            CountedOutcome::Failed(text) => Some(text.as_str()),
            CountedOutcome::TimedOut(text) => {
                edge.timeouts += 1;
                Some(text.as_str())
            }
        };
        edge.count(now, (now - self.counter.started_at).as_secs(), error);

        if self.has_latency {
            let us = (now - began_at).saturating_micros();
            edge.latency
                .at(now)
                .add(LatencySums { count: 1, total_us: us, max_us: us });
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use covey_types::NodeId;
    use tokio::time::advance;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[tokio::test(start_paused = true)]
    async fn hanging_call_is_pending_until_it_times_out_or_is_abandoned() {
        let counter = CallCounter::new();
        let first = begin(&counter, "prices");
        advance(3 * SECOND).await;
        let second = begin(&counter, "prices");
        begin(&counter, "prices").skip();

        let edge = first_edge(&counter);
        assert_eq!((edge.calls, edge.pending, edge.oldest_pending_ms), (0, 2, Some(3_000)));

        let node = NodeId([1; 32]);
        first.finish(Some(&AgentCallError::TimedOut { name: name("prices"), node }));
        drop(second);

        let edge = first_edge(&counter);
        assert_eq!((edge.calls, edge.errors, edge.timeouts, edge.pending), (2, 2, 1, 0));
        assert_eq!(edge.latency.max_us, 3_000_000);
    }

    #[tokio::test(start_paused = true)]
    async fn idle_edge_loses_its_rate_and_keeps_its_latency_until_the_next_call() {
        let counter = CallCounter::new();
        for _ in 0..20 {
            let call = begin(&counter, "prices");
            advance(SECOND / 2).await;
            call.finish(None);
            advance(SECOND / 2).await;
        }
        assert_eq!(first_edge(&counter).calls_per_ks, 1_000);

        advance(600 * SECOND).await;
        let edge = first_edge(&counter);
        assert_eq!((edge.calls, edge.calls_per_ks, edge.latency.max_us), (20, 0, 500_000));

        begin(&counter, "prices").finish(None);
        assert_eq!(first_edge(&counter).latency, LatencySums { count: 1, total_us: 0, max_us: 0 });
    }

    #[test]
    fn full_table_evicts_idle_edges_and_reports_their_calls() {
        let counter = CallCounter::new();
        let _hanging = begin(&counter, "a");
        for number in 0..2 * MAX_EDGES {
            begin(&counter, &format!("typo-{number}")).finish(None);
        }

        let counts = counter.read();
        let listed_calls: u64 = counts.edges.iter().map(|(_, edge)| edge.calls).sum();
        assert!(counts.edges.len() <= MAX_EDGES);
        assert_eq!(listed_calls + counts.unlisted_calls, 2 * MAX_EDGES as u64);
        assert_eq!(first_edge(&counter).pending, 1);
    }

    #[test]
    fn late_response_does_not_bring_back_a_removed_agent() {
        for removed in ["shop", "prices"] {
            let counter = CallCounter::new();
            let call = begin(&counter, "prices");

            counter.forget(|name| name.as_str() == removed);
            call.finish(None);

            assert!(counter.read().edges.is_empty());
        }
    }

    fn begin<'a>(counter: &'a CallCounter, callee: &str) -> CountedCall<'a> {
        let call = RpcCall::new(name(callee), "get", Bytes::new(), SECOND);
        counter.begin(CallOrigin::Agent(name("shop")), &call)
    }

    fn first_edge(counter: &CallCounter) -> EdgeCounts {
        counter.read().edges.remove(0).1
    }

    fn name(text: &str) -> Name {
        Name::new(text).unwrap()
    }
}
