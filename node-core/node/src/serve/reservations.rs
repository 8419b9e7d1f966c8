//! Reservations that are in force, as this node knows them.

use covey_os::clock;
use covey_raft::ConsensusHandle;
use covey_state::economics::reservation::ActiveReservation;

/// Returns the reservations that are in force by the clock of this node.
///
/// The local replica is read, so no request waits for the Raft group, and a reservation begins and
/// ends without a majority.
pub(crate) fn active_reservations(consensus: &ConsensusHandle) -> Vec<ActiveReservation> {
    let Some(group) = consensus.group() else { return Vec::new() };
    group.read_local(|state| state.economics().reservations().active(clock::wall())).0
}
