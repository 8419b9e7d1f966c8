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
    /// Time of the last message without an entry.
    last_message: Option<Instant>,
    /// Set if the last message without an entry was soon followed by an entry, which indicates
    /// load.
    is_under_load: bool,
    waiter: AppendWaiter,
}

/// Delayed commit message, which is dropped if an entry is sent first.
#[derive(Clone, Debug, Default)]
struct AppendWaiter(Arc<Mutex<DelayedAppend>>);

#[derive(Debug, Default)]
struct DelayedAppend {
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
            last_message: None,
            is_under_load: false,
            waiter: AppendWaiter::default(),
        }
    }

    /// Returns `true` if `commit` is later than the commit index of the follower.
    pub(super) fn is_newer_commit(&self, commit: Option<LogId>) -> bool {
        commit > self.sent_commit
    }

    /// Records that entries are being sent. Drops the delayed message, since the entries carry the
    /// commit index.
    pub(super) fn on_entries(&mut self) {
        self.is_under_load =
            self.last_message.is_some_and(|at| at.elapsed() < COMMIT_PIGGYBACK_DELAY);
        self.waiter.lock().next = None;
    }

    /// Records the commit index of an acknowledged request.
    pub(super) fn on_acknowledged(&mut self, commit: Option<LogId>) {
        self.sent_commit = commit;
    }

    /// Sends the commit index: at once, or under load after `COMMIT_PIGGYBACK_DELAY`.
    pub(super) fn send_commit(&mut self, append: AppendRequest) {
        let now = Instant::now();
        self.sent_commit = append.leader_commit;
        self.last_message = Some(now);

        if !self.is_under_load {
            self.calls.send_one_way(self.peer.node(), self.target, append);
            return;
        }

        let was_scheduled = {
            let mut delayed = self.waiter.lock();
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
        let waiter = self.waiter.clone();
        self.calls.tasks.spawn(async move {
            if let Some(append) = waiter.wait_until_deadline().await {
                calls.send_one_way(node, target, append);
            }
        });
    }
}

impl AppendWaiter {
    /// Returns the message after its deadline; `None` if an entry replaced it.
    async fn wait_until_deadline(&self) -> Option<AppendRequest> {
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

    fn lock(&self) -> MutexGuard<'_, DelayedAppend> {
        self.0.lock()
    }
}
