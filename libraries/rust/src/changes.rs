//! Changes to the state that wait for the next line to Covey.
//!
//! Covey holds a line back until the changes on it and before it are saved, so nothing here waits
//! for that. Travelling with the next line puts a call's last change and its answer into one commit.

use std::{collections::VecDeque, sync::Mutex, time::Duration};

use tokio::{sync::Notify, time::sleep};

use crate::{error::Result, locked};

const MAX_LINE_BYTES: usize = 64 << 20;
/// Room for the punctuation of a line, and for the members of `covey/changed`.
const FRAME_BYTES: usize = 128;
/// A change that no line has taken gets its own after one to two intervals.
const FLUSH_INTERVAL: Duration = Duration::from_millis(10);

/// Members of the notification that carries nothing but changes.
pub(crate) const CHANGED: &str = r#""method":"covey/changed""#;

/// A state of any type, as the server sees it.
pub(crate) trait Kept: Sync {
    fn changes(&self) -> &Changes;

    /// Forgets Covey's copy. In a test, an earlier instance may have used the same state.
    fn reset(&self);

    /// Begins to save changes, unless a restore has done so.
    fn begin(&self) -> Result<()>;
}

tokio::task_local! {
    /// Number of the call or notice that this task is handling.
    pub(crate) static CALL: Option<u64>;
}

#[derive(Debug, Default)]
pub(crate) struct Changes {
    queue: Mutex<Queue>,
    recorded: Notify,
}

#[derive(Debug, Default)]
struct Queue {
    /// Entries of the member `changes`, as JSON text.
    entries: VecDeque<String>,
    /// Number of entries that were sent.
    sent: usize,
}

impl Changes {
    /// Adds the patch of an update, if it has one. The caller holds the state's mutex, so the patch
    /// precedes every line that could show the change.
    pub(crate) fn record(&self, patch: Option<String>) {
        let Some(patch) = patch else { return };
        let entry = match CALL.try_with(|call| *call) {
            Ok(Some(call)) => format!(r#"{{"call":{call},"patch":{patch}}}"#),
            _ => format!(r#"{{"patch":{patch}}}"#),
        };

        locked(&self.queue).entries.push_back(entry);
        self.recorded.notify_one();
    }

    pub(crate) fn clear(&self) {
        locked(&self.queue).entries.clear();
    }

    pub(crate) fn is_empty(&self) -> bool {
        locked(&self.queue).entries.is_empty()
    }

    /// Gives `send` a line with `members` and all changes, and returns `true`. If they don't fit
    /// into one line, it gets only the oldest changes, and the caller must try again.
    ///
    /// `send` runs under the mutex, which keeps the changes of concurrent lines in order.
    pub(crate) fn attach(&self, members: &str, send: impl FnOnce(&str)) -> bool {
        let mut queue = locked(&self.queue);
        if queue.entries.is_empty() {
            send(members);
            return true;
        }

        let mut taken = Vec::new();
        let mut bytes = FRAME_BYTES;
        while let Some(entry) = queue.entries.pop_front() {
            if !taken.is_empty() && bytes + entry.len() > MAX_LINE_BYTES {
                queue.entries.push_front(entry);
                break;
            }
            bytes += entry.len() + 1;
            taken.push(entry);
        }
        queue.sent += taken.len();

        let fits = queue.entries.is_empty() && bytes + members.len() <= MAX_LINE_BYTES;
        let members = if fits { members } else { CHANGED };
        send(&format!(r#"{members},"changes":[{}]"#, taken.join(",")));
        fits
    }

    /// Returns once a change has waited for a whole interval.
    pub(crate) async fn overdue(&self) {
        loop {
            self.recorded.notified().await;
            let oldest = self.oldest();
            sleep(FLUSH_INTERVAL).await;

            if oldest.is_some() && self.oldest() == oldest {
                return;
            }
        }
    }

    /// Returns the number of the oldest change that waits.
    fn oldest(&self) -> Option<usize> {
        let queue = locked(&self.queue);
        queue.entries.front().map(|_| queue.sent)
    }
}
