//! Message queue of an agent, with priorities and limited concurrency.

use std::{cmp::Reverse, collections::BTreeMap};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Position of a message in its queue: by priority, then by age.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct MessageRank(Reverse<TaskPriority>, u64);

/// Queue of messages for an agent, limited to the agent's concurrency.
///
/// Messages wait here until the agent has a free slot. If the agent exits, it has therefore seen
/// only the messages in progress, and the queued ones can safely go to its next instance.
#[derive(Debug)]
pub struct MessageQueue<T> {
    /// Maximum of `in_progress`.
    concurrency: u32,
    /// Number of messages that the agent has begun, and not answered yet.
    in_progress: u32,
    /// Number of messages pushed so far; orders the messages of equal priority.
    push_count: u64,
    waiting: BTreeMap<MessageRank, QueuedMessage<T>>,
}

#[derive(Debug)]
struct QueuedMessage<T> {
    message: T,
    expects_response: bool,
}

impl<T> MessageQueue<T> {
    /// Creates an empty queue with a concurrency limit.
    #[must_use]
    pub fn new(concurrency: u32) -> Self {
        Self { concurrency, in_progress: 0, push_count: 0, waiting: BTreeMap::new() }
    }

    /// Returns the concurrency limit.
    #[must_use]
    pub fn concurrency(&self) -> u32 {
        self.concurrency
    }

    /// Changes the concurrency limit for the messages that have not begun.
    pub fn set_concurrency(&mut self, concurrency: u32) {
        self.concurrency = concurrency;
    }

    /// Adds a message behind those of equal priority, and returns its rank for [`Self::withdraw`].
    ///
    /// The message counts towards the concurrency limit only if `expects_response` is `true`.
    /// Without a response, we would never learn when its slot is free again.
    pub fn push(
        &mut self,
        priority: TaskPriority,
        expects_response: bool,
        message: T,
    ) -> MessageRank {
        self.push_count += 1;
        let rank = MessageRank(Reverse(priority), self.push_count);
        self.waiting.insert(rank, QueuedMessage { message, expects_response });
        rank
    }

    /// Removes the next message for delivery, and takes a slot for it if it expects a response.
    /// Returns `None` if the queue is empty, or if that message has to wait for a slot.
    pub fn begin(&mut self) -> Option<T> {
        let (_, next) = self.waiting.first_key_value()?;
        if next.expects_response && !self.take_slot() {
            return None;
        }

        self.waiting.pop_first().map(|(_, next)| next.message)
    }

    /// Takes a slot for a request that goes ahead of the queue. Returns `false` if none is free.
    pub fn take_slot(&mut self) -> bool {
        let is_free = self.in_progress < self.concurrency;
        self.in_progress += u32::from(is_free);
        is_free
    }

    /// Frees the slot of an answered message.
    pub fn finish(&mut self) {
        self.in_progress = self.in_progress.saturating_sub(1);
    }

    /// Removes a queued message; returns `None` if the agent has begun the message.
    pub fn withdraw(&mut self, rank: MessageRank) -> Option<T> {
        self.waiting.remove(&rank).map(|entry| entry.message)
    }

    /// Removes all queued messages, in order.
    pub fn drain(&mut self) -> impl Iterator<Item = T> + use<T> {
        std::mem::take(&mut self.waiting)
            .into_values()
            .map(|entry| entry.message)
    }
}

/// Priority of a waiting task. Later variants are more urgent. The Raft log encodes variants by
/// their position.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, TS,
)]
#[serde(rename_all = "snake_case")]
pub enum TaskPriority {
    /// Below normal.
    Low,
    /// Default.
    #[default]
    Normal,
    /// Above normal.
    High,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn next_message_is_the_most_urgent_once_a_slot_is_free() {
        let mut queue = MessageQueue::new(1);
        for (priority, message) in [
            (TaskPriority::Normal, "first"),
            (TaskPriority::Low, "low"),
            (TaskPriority::Normal, "second"),
            (TaskPriority::High, "high"),
        ] {
            queue.push(priority, true, message);
        }

        let mut order = Vec::new();
        while let Some(message) = queue.begin() {
            assert_eq!(queue.begin(), None, "one at a time");
            order.push(message);
            queue.finish();
        }

        assert_eq!(order, ["high", "first", "second", "low"]);
    }

    #[test]
    fn notification_keeps_its_queue_position_and_takes_no_slot() {
        let mut queue = MessageQueue::new(1);
        for (expects_response, message) in [(true, 1), (false, 2), (true, 3), (false, 4)] {
            queue.push(TaskPriority::Normal, expects_response, message);
        }

        assert_eq!([queue.begin(), queue.begin(), queue.begin()], [Some(1), Some(2), None]);
        queue.finish();
        assert_eq!([queue.begin(), queue.begin()], [Some(3), Some(4)]);
    }

    #[test]
    fn only_a_message_that_waits_can_be_withdrawn() {
        let mut queue = MessageQueue::new(1);
        let [begun_rank, waiting_rank] =
            [1, 2].map(|message| queue.push(TaskPriority::Normal, true, message));
        queue.begin();

        assert_eq!((queue.withdraw(begun_rank), queue.withdraw(waiting_rank)), (None, Some(2)));
        queue.finish();
        assert_eq!(queue.begin(), None);
    }
}
