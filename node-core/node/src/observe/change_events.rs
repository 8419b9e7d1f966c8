//! Forwards the changes committed by the Raft group to the node, which stores them as events.
//!
//! Each start forwards all changes that the Raft group retains; the node skips known ones.

use std::{sync::Arc, time::Duration};

use covey_node_logic::Input;
use covey_raft::{ConsensusHandle, RaftGroup};
use tokio::{sync::mpsc, time::sleep};

use crate::base::Base;

/// Delay for batching changes: one commit of the store per change would slow the Raft group down.
const BATCH_DELAY: Duration = Duration::from_millis(50);
/// Batch size that ends the delay early: the Raft group retains only a thousand changes.
const BATCH_SIZE: u64 = 250;

/// Starts the forwarding.
pub(crate) fn start(base: &Base) {
    base.supervise("change events", |base| follow(base.consensus, base.inputs));
}

/// Runs until the node or the consensus task ends.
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
    let Some(group) = group else { return std::future::pending().await };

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

        tokio::select! {
            () = sleep(BATCH_DELAY) => {}
            _batch_full = head.wait_for(|current_head| *current_head >= seen_head + BATCH_SIZE) => {}
        }
    }
}
