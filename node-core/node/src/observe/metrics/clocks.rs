//! Clock offset between this node and the other nodes.
//!
//! Measured as in Cristian, *Probabilistic Clock Synchronization*, 1989: we assume that the peer
//! read its clock halfway through the round trip. We take the median over the peers, so that with
//! three or more nodes, only the node whose clock is wrong reports an offset.

use std::time::{Duration, Instant};

use covey_os::clock;
use covey_types::{NodeId, Wall, certificate::Role};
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
    const ROLE: Role = Role::Observer;
    /// Slower responses are too imprecise.
    const TIMEOUT: Duration = Duration::from_secs(3);
    type Response = Wall;
}

/// Returns the median offset of the other clocks in milliseconds; positive if they are ahead, and
/// `None` without a response.
///
/// Only a few peers are queried, starting at index `rotation`. The caller increments it each time,
/// so that all peers get a turn.
pub(super) async fn offset(rpc: &NodeRpc, rotation: usize) -> Option<i64> {
    let peers = rpc.peers();
    let count = peers.len().min(MAX_PARALLEL_QUERIES);
    let queries = peers
        .iter()
        .cycle()
        .skip(rotation)
        .take(count)
        .map(|peer| measure_offset(rpc, *peer));

    let mut offsets: Vec<i64> = join_all(queries).await.into_iter().flatten().collect();
    median(&mut offsets)
}

async fn measure_offset(rpc: &NodeRpc, peer: NodeId) -> Option<i64> {
    let started_at = Instant::now();
    let sent_at = clock::wall();
    let peer_time = rpc.query(peer, &ClockQuery).await?;
    Some(offset_of(peer_time, sent_at, started_at.elapsed()))
}

/// Returns by how many milliseconds the clock of a peer is ahead, assuming that the peer read its
/// clock halfway through the round trip.
fn offset_of(peer_time: Wall, sent_at: Wall, round_trip: Duration) -> i64 {
    let one_way_ms = i64::try_from(round_trip.as_millis() / 2).unwrap_or(i64::MAX);
    let difference_ms = peer_time.0.cast_signed().saturating_sub(sent_at.0.cast_signed());
    difference_ms.saturating_sub(one_way_ms)
}

/// Returns the median. With two middle values we cannot tell which clock is wrong, so we choose the
/// one that is closer to ours.
fn median(offsets: &mut [i64]) -> Option<i64> {
    offsets.sort_unstable();

    let upper = offsets.get(offsets.len() / 2).copied()?;
    if offsets.len() % 2 == 1 {
        return Some(upper);
    }

    let lower = offsets.get(offsets.len() / 2 - 1).copied()?;
    Some(if lower.unsigned_abs() < upper.unsigned_abs() {
        lower
    } else {
        upper
    })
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
        let round_trip = Duration::from_millis(40);

        assert_eq!(offset_of(Wall(5_020), Wall(5_000), round_trip), 0);
        assert_eq!(offset_of(Wall(2_020), Wall(5_000), round_trip), -3_000);
    }

    #[test]
    fn one_wrong_clock_among_three_peers_is_not_blamed_locally() {
        assert_eq!(median(&mut [1, 90_000, -2]), Some(1));
        assert_eq!(median(&mut [90_000, 3]), Some(3));
        assert_eq!(median(&mut [i64::MIN, 3]), Some(3));
        assert_eq!(median(&mut []), None);
    }
}
