//! Brings the Raft clock of a returning member up to date.
//!
//! The Raft clock is the monotonic time of the leader, and members learn it only from log entries.
//! If a member was switched off and no entry has been written since, its Raft clock is behind. It
//! would show too much time left, and would act late on deadlines. So whenever a peer comes online
//! while a deadline is pending, we write a no-op entry, which tells everyone the leader's time.

use std::{collections::BTreeSet, time::Duration};

use covey_cluster_logic::{
    cluster_state::{ClusterState, StatePart},
    questions::QuestionCommand,
};
use covey_raft::{PROPOSE_TIMEOUT, ProposeError};
use tokio::time::sleep;

use crate::base::{Base, stewardship::Stewardship};

/// Pause before an attempt is repeated, for example for lack of a majority.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// Expires a question that doesn't exist. The state machine refuses that, but the log entry is
/// written all the same, and carries the leader's time.
const NO_OP: QuestionCommand = QuestionCommand::Expire { question: u64::MAX };

/// Starts the task.
pub(crate) fn start(base: &Base) {
    base.supervise("Raft clock sync", |base| follow(base.stewardship(StatePart::Questions)));
}

/// Synchronises the clock whenever a peer appears, until the node stops.
async fn follow(mut stewardship: Stewardship) {
    let mut known_peers = BTreeSet::new();
    let mut is_due = false;
    loop {
        let peers = stewardship.live_peers();
        let has_new_peer = !peers.is_subset(&known_peers);
        if has_new_peer {
            is_due = true;
        }
        known_peers = peers;

        if is_due && synchronize(&stewardship).await {
            is_due = false;
        }

        tokio::select! {
            is_running = stewardship.changed() => if !is_running { return },
            () = sleep(RETRY_INTERVAL), if is_due => {}
        }
    }
}

/// Writes an entry if a deadline is pending. Returns `false` if the attempt must be repeated.
async fn synchronize(stewardship: &Stewardship) -> bool {
    let Some(group) = stewardship.group() else { return false };
    let Ok((is_needed, _revision)) = group.read_linearizable(PROPOSE_TIMEOUT, has_deadline).await
    else {
        return false;
    };
    if !is_needed {
        return true;
    }

    let idempotency_key = None;
    let outcome = stewardship.propose(NO_OP, idempotency_key).await;

    // `Refused` is the expected outcome. `Forbidden` means that this node is an observer, which may
    // not propose. Retrying won't help then, but the members that see it return write the entry.
    matches!(outcome, Ok(_) | Err(ProposeError::Refused(_) | ProposeError::Forbidden))
}

/// Returns `true` if anything in `state` waits for a time on the Raft clock.
fn has_deadline(state: &ClusterState) -> bool {
    // At time 0, every deadline of the market still lies ahead, so `next` is set if there is any.
    state.market_state().due(0).next.is_some()
        || state.questions().iter_open().next().is_some()
        || state.sessions().iter_running().next().is_some()
        || state.tasks().open_count() > 0
}

#[cfg(test)]
mod tests {
    use covey_cluster_logic::cluster_state::ProposalEntry;
    use covey_types::{NodeId, Wall};

    use super::*;

    #[test]
    fn entry_advances_the_clock_and_leaves_no_deadline() {
        let mut state = ClusterState::default();
        let mut entry = ProposalEntry::new(NodeId([1; 32]), Wall(1), NO_OP);
        entry.set_clock(100);

        state.apply(entry).unwrap_err();

        assert_eq!(state.clock(), 100);
        assert!(!has_deadline(&state));
    }
}
