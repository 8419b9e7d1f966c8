//! Sends the commit index to a follower.
//!
//! The next entry carries the commit index as well. Under load, a separate message would make up a
//! third of the cost of a write, so the message is delayed briefly in case such an entry follows.
//! Without load, the message is sent at once, so that readers on the follower are not delayed.

use std::{sync::Arc, time::Duration};

use openraft::raft::AppendEntriesRequest;
use parking_lot::{Mutex, MutexGuard};
use tokio::time::{Instant, sleep_until};

use super::{
    peer_client::RaftCalls,
    types::{LogId, RaftId, RaftNode, Types},
};

/// Time after a commit in which the next entry is expected to carry the commit index.
const COMMIT_PIGGYBACK_DELAY: Duration = Duration::from_millis(1);

type AppendRequest = AppendEntriesRequest<Types>;

/// Sends the commit index to one follower.
#[derive(Debug)]
pub(super) struct ReplicationStream {
    calls: Arc<RaftCalls>,
    /// Node of the follower.
    peer: RaftNode,
    /// Raft id of the follower.
    target: RaftId,
    /// Commit index that was sent, or is scheduled.
    sent_commit: Option<LogId>,
    /// When `send_commit` was last called.
    last_commit_at: Option<Instant>,
    /// Set if the latest entries followed right after a commit. Writes are then arriving back to
    /// back, so the next commit message is worth delaying.
    is_under_load: bool,
    delayed_commit: DelayedCommit,
}

/// Delayed commit message, which is dropped if an entry is sent first.
#[derive(Clone, Debug, Default)]
struct DelayedCommit(Arc<Mutex<DelayedCommitState>>);

#[derive(Debug, Default)]
struct DelayedCommitState {
    /// Deadline and content of the message.
    next: Option<(Instant, AppendRequest)>,
    /// Set while a task waits for the deadline.
    is_scheduled: bool,
}

impl ReplicationStream {
    pub(super) fn new(calls: Arc<RaftCalls>, node: RaftNode, id: RaftId) -> Self {
        Self {
            calls,
            peer: node,
            target: id,
            sent_commit: None,
            last_commit_at: None,
            is_under_load: false,
            delayed_commit: DelayedCommit::default(),
        }
    }

    /// Returns `true` if `commit` is later than the last commit index sent to the follower.
    pub(super) fn is_newer_commit(&self, commit: Option<LogId>) -> bool {
        commit > self.sent_commit
    }

    /// Records that entries are being sent. Drops the delayed message, since the entries carry the
    /// commit index.
    pub(super) fn on_entries(&mut self) {
        self.is_under_load = self
            .last_commit_at
            .is_some_and(|at| at.elapsed() < COMMIT_PIGGYBACK_DELAY);
        self.delayed_commit.lock().next = None;
    }

    /// Records the commit index of an acknowledged request.
    pub(super) fn on_acknowledged(&mut self, commit: Option<LogId>) {
        self.sent_commit = commit;
    }

    /// Sends the commit index: at once, or under load after `COMMIT_PIGGYBACK_DELAY`.
    pub(super) fn send_commit(&mut self, append: AppendRequest) {
        let now = Instant::now();
        self.sent_commit = append.leader_commit;
        self.last_commit_at = Some(now);

        if !self.is_under_load {
            self.calls.send_one_way(self.peer.node(), self.target, append);
            return;
        }

        let was_scheduled = {
            let mut delayed = self.delayed_commit.lock();
            delayed.next = Some((now + COMMIT_PIGGYBACK_DELAY, append));
            std::mem::replace(&mut delayed.is_scheduled, true)
        };
        if was_scheduled {
            // The task that already waits will find the new message.
            return;
        }

        let calls = Arc::clone(&self.calls);
        let node = self.peer.node();
        let target = self.target;
        let delayed_commit = self.delayed_commit.clone();
        self.calls.tasks.spawn(async move {
            if let Some(append) = delayed_commit.take_when_due().await {
                calls.send_one_way(node, target, append);
            }
        });
    }
}

impl DelayedCommit {
    /// Waits for the deadline and takes the message. Returns `None` if the message was dropped
    /// meanwhile, because an entry carried the commit index.
    async fn take_when_due(&self) -> Option<AppendRequest> {
        // A newer message may move the deadline while this task sleeps.
        loop {
            let deadline = {
                let mut delayed = self.lock();
                match &delayed.next {
                    Some((deadline, _)) if *deadline > Instant::now() => *deadline,
                    _ => {
                        delayed.is_scheduled = false;
                        return delayed.next.take().map(|(_, append)| append);
                    }
                }
            };

            sleep_until(deadline).await;
        }
    }

    fn lock(&self) -> MutexGuard<'_, DelayedCommitState> {
        self.0.lock()
    }
}
