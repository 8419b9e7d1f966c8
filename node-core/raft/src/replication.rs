//! Sends the commit index to a follower.
//!
//! The next entry carries the commit index as well. Under load, a separate message would be a third
//! of the cost of a write, so the message waits a moment for that entry. Otherwise the message
//! leaves at once, so that readers on the follower do not wait longer.

use std::{sync::Arc, time::Duration};

use openraft::raft::AppendEntriesRequest;
use parking_lot::{Mutex, MutexGuard};
use tokio::time::{Instant, sleep_until};

use super::{
    calls::RaftCalls,
    types::{LogId, RaftId, RaftNode, Types},
};

/// Time after a commit in which the next entry is expected to carry the commit index.
const COMMIT_PIGGYBACK_DELAY: Duration = Duration::from_millis(1);

type AppendRequest = AppendEntriesRequest<Types>;

/// Sends the commit index to one follower.
#[derive(Debug)]
pub(super) struct ReplicationStream {
    calls: Arc<RaftCalls>,
    target: (RaftNode, RaftId),
    /// Commit index that was sent, or is scheduled.
    sent_commit: Option<LogId>,
    /// Time of the last message without an entry.
    last_message: Option<Instant>,
    /// Set if an entry soon followed the last message.
    follows: bool,
    waiting: AppendWaiter,
}

/// Message that waits for an entry to replace it.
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
        let waiting = AppendWaiter::default();
        Self {
            calls,
            target: (node, id),
            sent_commit: None,
            last_message: None,
            follows: false,
            waiting,
        }
    }

    /// Returns `true` if `commit` is later than the commit index of the follower.
    pub(super) fn is_newer_commit(&self, commit: Option<LogId>) -> bool {
        commit > self.sent_commit
    }

    /// Drops the waiting message, since an entry carries the commit index.
    pub(super) fn entry_follows(&mut self) {
        self.follows = self.last_message.is_some_and(|at| at.elapsed() < COMMIT_PIGGYBACK_DELAY);
        self.waiting.lock().next = None;
    }

    /// Records the commit index of an acknowledged request.
    pub(super) fn answered(&mut self, commit: Option<LogId>) {
        self.sent_commit = commit;
    }

    /// Sends the commit index, at once or after a moment.
    pub(super) fn send_commit(&mut self, append: AppendRequest) {
        let now = Instant::now();
        (self.sent_commit, self.last_message) = (append.leader_commit, Some(now));
        if !self.follows {
            self.calls.send_one_way(self.target.0.node(), self.target.1, append);
            return;
        }
        let minded = {
            let mut late = self.waiting.lock();
            late.next = Some((now + COMMIT_PIGGYBACK_DELAY, append));
            std::mem::replace(&mut late.is_scheduled, true)
        };
        if !minded {
            let calls = Arc::clone(&self.calls);
            let (peer, id) = self.target;
            let waiting = self.waiting.clone();
            self.calls.tasks.spawn(async move {
                if let Some(append) = waiting.wait_until_deadline().await {
                    calls.send_one_way(peer.node(), id, append);
                }
            });
        }
    }
}

impl AppendWaiter {
    /// Returns the message after its deadline; `None` if an entry replaced it.
    async fn wait_until_deadline(&self) -> Option<AppendRequest> {
        loop {
            let until = {
                let mut late = self.lock();
                let until = late.next.as_ref().map(|(until, _)| *until);
                let Some(until) = until.filter(|until| *until > Instant::now()) else {
                    late.is_scheduled = false;
                    return late.next.take().map(|(_, append)| append);
                };
                until
            };
            sleep_until(until).await;
        }
    }

    fn lock(&self) -> MutexGuard<'_, DelayedAppend> {
        self.0.lock()
    }
}
