//! Forwards the changes committed by the Raft group to the node, which stores them as events.
//!
//! We don't persist how far we got. After a restart we forward all changes that the Raft group
//! still retains, and the node skips those that it has stored already.

use std::{sync::Arc, time::Duration};

use covey_node_logic::Input;
use covey_raft::{ConsensusHandle, RaftGroup};
use tokio::{sync::mpsc, time::sleep};

use crate::base::Base;

/// Time for which changes are collected into a batch. A database commit for every single change
/// would slow the Raft group down.
const BATCH_DELAY: Duration = Duration::from_millis(50);
/// Number of changes at which a batch is forwarded early. The Raft group retains only the latest
/// thousand, so waiting longer could lose some.
const BATCH_SIZE: u64 = 250;

/// Starts the forwarding.
pub(crate) fn start(base: &Base) {
    base.supervise("change events", |base| follow(base.consensus, base.inputs));
}

/// Forwards from the current Raft group, and starts over whenever that group is replaced. Runs
/// until the node or the consensus task ends.
async fn follow(consensus: ConsensusHandle, inputs: mpsc::Sender<Input>) {
    let mut group_changes = consensus.subscribe();
    loop {
        group_changes.mark_unchanged();
        let group = consensus.group();
        tokio::select! {
            () = forward(group, &inputs) => {}
            () = inputs.closed() => return,
            changed = group_changes.changed() => if changed.is_err() { return },
        }
    }
}

/// Forwards the changes of one Raft group until the group closes.
async fn forward(group: Option<Arc<RaftGroup>>, inputs: &mpsc::Sender<Input>) {
    // Without a group, wait until `follow` cancels this future.
    let Some(group) = group else {
        return std::future::pending().await;
    };

    // `head` is the sequence number of the newest committed change.
    let mut head = group.subscribe_changes();
    let mut forwarded_seq = 0;

    loop {
        let seen_head = *head.borrow_and_update();
        let events = group.changes_after(forwarded_seq);
        if let Some(newest) = events.last() {
            forwarded_seq = newest.seq;
            let events = events.into_iter().map(Arc::new).collect();
            if inputs.send(Input::Committed(events)).await.is_err() {
                return;
            }
        }

        if head.wait_for(|current_head| *current_head > seen_head).await.is_err() {
            // The group is closed; `follow` continues with the next one.
            return std::future::pending().await;
        }

        // There is a new change. Give others a moment to join its batch.
        tokio::select! {
            () = sleep(BATCH_DELAY) => {}
            _batch_full = head.wait_for(|current| *current >= seen_head + BATCH_SIZE) => {}
        }
    }
}
