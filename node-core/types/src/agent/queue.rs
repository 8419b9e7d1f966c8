//! Message queue of an agent, with priorities and limited concurrency.

use std::{cmp::Reverse, collections::BTreeMap};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Position of a message in its queue: by priority, then by age.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct MessageRank(Reverse<TaskPriority>, u64);

/// Queue of messages for an agent, limited to the agent's concurrency.
///
/// A message that the agent has not begun is unhandled: when the agent ends, only messages in
/// progress count as attempts, and queued messages can go to the next instance.
#[derive(Debug)]
pub struct MessageQueue<T> {
    concurrency: u32,
    handled: u32,
    pushed: u64,
    waiting: BTreeMap<MessageRank, QueuedMessage<T>>,
}

#[derive(Debug)]
struct QueuedMessage<T> {
    message: T,
    answered: bool,
}

impl<T> MessageQueue<T> {
    /// Creates an empty queue with a concurrency limit.
    #[must_use]
    pub fn new(concurrency: u32) -> Self {
        Self { concurrency, handled: 0, pushed: 0, waiting: BTreeMap::new() }
    }

    /// Adds a message behind those of equal priority. A message without a response (`answered` is
    /// `false`) has no visible end, so the concurrency limit does not apply to it.
    pub fn push(&mut self, priority: TaskPriority, answered: bool, message: T) -> MessageRank {
        self.pushed += 1;
        let rank = MessageRank(Reverse(priority), self.pushed);
        self.waiting.insert(rank, QueuedMessage { message, answered });
        rank
    }

    /// Begins the next message; returns `None` if the queue is empty or the concurrency limit is
    /// reached.
    pub fn begin(&mut self) -> Option<T> {
        let next = self.waiting.first_entry()?;
        if next.get().answered {
            if self.handled >= self.concurrency {
                return None;
            }
            self.handled += 1;
        }
        Some(next.remove().message)
    }

    /// Frees the slot of an answered message.
    pub fn finish(&mut self) {
        self.handled = self.handled.saturating_sub(1);
    }

    /// Removes a queued message; returns `None` if the agent has begun the message.
    pub fn withdraw(&mut self, rank: MessageRank) -> Option<T> {
        self.waiting.remove(&rank).map(|waiting| waiting.message)
    }

    /// Removes all queued messages, in order.
    pub fn drain(&mut self) -> impl Iterator<Item = T> + use<T> {
        std::mem::take(&mut self.waiting).into_values().map(|waiting| waiting.message)
    }
}

/// Priority of a waiting task. Later variants are more urgent; the log encodes their position.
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

        let mut begun = Vec::new();
        while let Some(message) = queue.begin() {
            assert_eq!(queue.begin(), None, "one at a time");
            begun.push(message);
            queue.finish();
        }

        assert_eq!(begun, ["high", "first", "second", "low"]);
    }

    #[test]
    fn notice_keeps_its_queue_position_and_takes_no_slot() {
        let mut queue = MessageQueue::new(1);
        for (answered, message) in [(true, 1), (false, 2), (true, 3), (false, 4)] {
            queue.push(TaskPriority::Normal, answered, message);
        }

        assert_eq!([queue.begin(), queue.begin(), queue.begin()], [Some(1), Some(2), None]);
        queue.finish();
        assert_eq!([queue.begin(), queue.begin()], [Some(3), Some(4)]);
    }

    #[test]
    fn only_a_message_that_waits_can_be_withdrawn() {
        let mut queue = MessageQueue::new(1);
        let [begun, waits] = [1, 2].map(|message| queue.push(TaskPriority::Normal, true, message));
        queue.begin();

        assert_eq!((queue.withdraw(begun), queue.withdraw(waits)), (None, Some(2)));
        queue.finish();
        assert_eq!(queue.begin(), None);
    }
}
