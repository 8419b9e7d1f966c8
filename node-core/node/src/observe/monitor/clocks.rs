//! Clock offset between this node and the other nodes.
//!
//! Measured as in Cristian, *Probabilistic Clock Synchronization*, 1989: the remote clock is read
//! at half the round-trip time. The result is the median, so among three or more clocks a single
//! wrong one affects only its own node.

use std::time::{Duration, Instant};

use covey_os::clock;
use covey_types::{NodeId, Wall};
use futures::future::join_all;
use serde::{Deserialize, Serialize};

use crate::rpc::{NodeRpc, PeerQuery};

/// Number of nodes queried in parallel.
const MAX_PARALLEL_QUERIES: usize = 8;

/// Query for the wall clock of a node.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct ClockQuery;

impl PeerQuery for ClockQuery {
    const NAME: &'static str = "clock";
    /// Slower responses are too imprecise.
    const TIMEOUT: Duration = Duration::from_secs(3);
    type Response = Wall;
}

/// Returns the median offset of the other clocks in milliseconds; positive if they are ahead, and
/// `None` without a response.
pub(super) async fn offset(rpc: &NodeRpc, turn: usize) -> Option<i64> {
    let peers = rpc.peers();
    let some = peers.iter().cycle().skip(turn).take(MAX_PARALLEL_QUERIES.min(peers.len()));
    let asked = some.map(|peer| measure_offset(rpc, *peer));
    let mut offsets: Vec<i64> = join_all(asked).await.into_iter().flatten().collect();
    median(&mut offsets)
}

async fn measure_offset(rpc: &NodeRpc, peer: NodeId) -> Option<i64> {
    let began = Instant::now();
    let wall = clock::wall();
    let theirs = rpc.query(peer, &ClockQuery).await?;
    Some(offset_of(theirs, wall, began.elapsed()))
}

fn offset_of(theirs: Wall, began: Wall, took: Duration) -> i64 {
    let half = i64::try_from(took.as_millis() / 2).unwrap_or(i64::MAX);
    theirs.0.cast_signed().saturating_sub(began.0.cast_signed()).saturating_sub(half)
}

/// Returns the median. Of two middle values, the one nearer zero is chosen, since either may be
/// wrong.
fn median(offsets: &mut [i64]) -> Option<i64> {
    offsets.sort_unstable();
    let upper = offsets.get(offsets.len() / 2).copied()?;
    if offsets.len() % 2 == 1 {
        return Some(upper);
    }
    let lower = offsets.get(offsets.len() / 2 - 1).copied()?;
    Some(if lower.abs() < upper.abs() { lower } else { upper })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clock_query_keeps_its_encoding() {
        crate::rpc::check_corpus::<ClockQuery>();
    }

    #[test]
    fn clock_is_compared_with_half_the_round_trip() {
        let took = Duration::from_millis(40);

        assert_eq!(offset_of(Wall(5_020), Wall(5_000), took), 0);
        assert_eq!(offset_of(Wall(2_020), Wall(5_000), took), -3_000);
    }

    #[test]
    fn one_wrong_clock_among_three_peers_is_not_blamed_locally() {
        assert_eq!(median(&mut [1, 90_000, -2]), Some(1));
        assert_eq!(median(&mut [90_000, 3]), Some(3));
        assert_eq!(median(&mut []), None);
    }
}
