//! Limits of the messages that wait for an agent, or that it is handling.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;

/// Messages of one instance; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Backlog(Arc<BacklogInner>);

#[derive(Debug)]
struct BacklogInner {
    /// The agent's `limits.mailbox`.
    max_messages: u32,
    counts: Mutex<BacklogCounts>,
    /// Notified at the end of the last message.
    emptied: Notify,
}

#[derive(Debug, Default)]
struct BacklogCounts {
    messages: u32,
    notices: u32,
    bytes: usize,
}

/// Limit against which a message counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SlotKind {
    /// A call until its answer, or a notice until it is written to the program.
    Message,
    /// A notice until the program has acknowledged it. These have a limit of their own, so that a
    /// subscriber that is behind still gets calls.
    Notice,
}

/// Place of a message in a backlog; released on drop.
#[derive(Debug)]
pub(crate) struct MailboxSlot {
    backlog: Backlog,
    kind: SlotKind,
    len: usize,
}

impl Backlog {
    /// Maximum number of unacknowledged notices: a burst of some minutes.
    pub(crate) const MAX_NOTICES: u32 = 50_000;
    /// Maximum size of all parameters in bytes: 64 messages of the largest size.
    const MAX_LEN: usize = 64 << 20;

    pub(crate) fn new(max_messages: u32) -> Self {
        let counts = Mutex::default();
        Self(Arc::new(BacklogInner { max_messages, counts, emptied: Notify::new() }))
    }

    /// Reserves a slot for a message of `len` bytes; `None` if the backlog is full.
    pub(crate) fn reserve(&self, kind: SlotKind, len: usize) -> Option<MailboxSlot> {
        let mut counts = self.0.counts.lock();
        let has_room = match kind {
            SlotKind::Message => counts.messages < self.0.max_messages,
            SlotKind::Notice => counts.notices < Self::MAX_NOTICES,
        };
        if !has_room || counts.bytes + len > Self::MAX_LEN {
            return None;
        }

        *counts.of(kind) += 1;
        counts.bytes += len;
        Some(MailboxSlot { backlog: self.clone(), kind, len })
    }

    /// Returns the number of messages, and the limit that applies to them.
    pub(crate) fn fill(&self) -> (u32, u32) {
        let counts = self.0.counts.lock();
        let notice_limit = if counts.notices > 0 { Self::MAX_NOTICES } else { 0 };
        (counts.messages + counts.notices, self.0.max_messages + notice_limit)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.fill().0 == 0
    }

    /// Waits until no message is left.
    pub(crate) async fn emptied(&self) {
        loop {
            // Subscribing before the check ensures that the end of the last message is not missed.
            let emptied = self.0.emptied.notified();
            if self.is_empty() {
                return;
            }
            emptied.await;
        }
    }
}

impl BacklogCounts {
    fn of(&mut self, kind: SlotKind) -> &mut u32 {
        match kind {
            SlotKind::Message => &mut self.messages,
            SlotKind::Notice => &mut self.notices,
        }
    }
}

impl Drop for MailboxSlot {
    fn drop(&mut self) {
        let mut counts = self.backlog.0.counts.lock();
        *counts.of(self.kind) -= 1;
        counts.bytes -= self.len;
        if counts.messages + counts.notices == 0 {
            self.backlog.0.emptied.notify_waiters();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backlog_is_limited_in_bytes() {
        let backlog = Backlog::new(1_024);
        let reserve = || backlog.reserve(SlotKind::Notice, 1 << 20);

        let mut slots: Vec<_> = (0..100).filter_map(|_| reserve()).collect();

        assert_eq!(slots.len(), 64);
        slots.pop();
        assert!(reserve().is_some());
    }
}
