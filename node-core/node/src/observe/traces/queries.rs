//! Queries for the traces that a node has measured.
//!
//! The spans of one trace are spread over several nodes, whose clocks differ. Each response carries
//! the clock of its sender, so that the asking node can put all spans on its own timeline.

use std::{future::ready, time::Duration};

use covey_os::clock;
use covey_types::{certificate::Role, ids::TraceId};
use serde::{Deserialize, Serialize};

use super::{TraceSpan, TraceSummary, Traces};
use crate::rpc::{NodeRpc, PeerQuery, RoundTrip};

/// Timeout of both queries; short, because a node answers them from memory.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Query for the newest traces.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct TracesQuery;

/// Query for the spans of a trace.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct SpansQuery {
    pub(crate) trace: TraceId,
}

/// Traces or spans of a node.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct TraceResponse<T> {
    /// Wall clock of the node, in microseconds.
    clock_us: u64,
    pub(crate) items: Vec<T>,
}

impl PeerQuery for TracesQuery {
    const NAME: &'static str = "traces";
    const ROLE: Role = Role::Observer;
    const TIMEOUT: Duration = TIMEOUT;
    type Response = TraceResponse<TraceSummary>;

    fn correct_times(response: &mut Self::Response, round_trip: RoundTrip) {
        response.correct(round_trip, |trace| &mut trace.start_us);
    }
}

impl PeerQuery for SpansQuery {
    const NAME: &'static str = "spans";
    const ROLE: Role = Role::Observer;
    const TIMEOUT: Duration = TIMEOUT;
    type Response = TraceResponse<TraceSpan>;

    fn correct_times(response: &mut Self::Response, round_trip: RoundTrip) {
        response.correct(round_trip, |span| &mut span.start_us);
    }
}

impl<T> TraceResponse<T> {
    fn new(items: Vec<T>) -> Self {
        Self { clock_us: clock::wall_micros(), items }
    }

    /// Converts the start times of the items from the responding node's clock to this node's clock.
    fn correct(&mut self, round_trip: RoundTrip, start_of: fn(&mut T) -> &mut u64) {
        let offset = offset_us(self.clock_us, round_trip.sent_us, round_trip.elapsed);
        for start_us in self.items.iter_mut().map(start_of) {
            *start_us = start_us.saturating_add_signed(offset.saturating_neg());
        }
    }
}

/// Answers the queries from `traces`.
pub(super) fn register(rpc: &NodeRpc, traces: &Traces) {
    let list_traces = traces.clone();
    rpc.register(move |_, TracesQuery| ready(Some(TraceResponse::new(list_traces.newest()))));

    let traces = traces.clone();
    rpc.register(move |_, SpansQuery { trace }| {
        ready(Some(TraceResponse::new(traces.spans(trace))))
    });
}

/// Returns by how many microseconds a peer's clock is ahead of ours. Returns zero if the difference
/// is small enough to be just network delay.
fn offset_us(peer_us: u64, sent_us: u64, round_trip: Duration) -> i64 {
    // The peer is assumed to have read its clock halfway through the round trip.
    let half = i64::try_from(round_trip.as_micros() / 2).unwrap_or(i64::MAX);
    let offset = peer_us
        .cast_signed()
        .saturating_sub(sent_us.cast_signed())
        .saturating_sub(half);
    if offset.saturating_abs() > half { offset } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn difference_that_the_round_trip_explains_is_no_offset() {
        let round_trip = Duration::from_micros(40);

        assert_eq!(offset_us(5_039, 5_000, round_trip), 0);
        assert_eq!(offset_us(2_020, 5_000, round_trip), -3_000);
    }

    #[test]
    fn traces_query_keeps_its_encoding() {
        crate::rpc::check_corpus::<TracesQuery>();
    }

    #[test]
    fn spans_query_keeps_its_encoding() {
        crate::rpc::check_corpus::<SpansQuery>();
    }
}
