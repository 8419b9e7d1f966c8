//! Notifications, and the state of their delivery to each receiver.
//!
//! A receiver is an address to which the cluster reports its problems. Messages are not queued.
//! Instead, the node computes the next message that each receiver lacks. The shell, which does the
//! I/O, attempts the delivery and reports the outcome. Failed attempts are repeated with
//! exponential back-off.

use std::{collections::BTreeMap, time::Duration};

use covey_cluster_logic::settings::AlertTarget;
use covey_types::time::{Instant, Now, Wall};

use super::{ProblemKey, ProblemView, key::short_hash};
use crate::records::{QuestionReceipt, ReceiverId};

/// Message that a receiver lacks at this moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notification {
    pub target: AlertTarget,
    /// Number of completed attempts for this receiver. The shell makes only one attempt per number,
    /// so the next message is not sent before the node has handled the outcome of this one.
    pub sequence: u64,
    pub content: NotificationContent,
}

/// Content of a [`Notification`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NotificationContent {
    /// A problem is open. `episode` counts how often this problem has occurred.
    Problem { key: ProblemKey, episode: u64, problem: Box<ProblemView> },
    /// A problem has ended. `text` says how, and `detail` what was lost and what happens next.
    Ending { key: ProblemKey, episode: u64, text: String, detail: String },
    /// A question waits for a person. Once it is delivered, `receipts` becomes the list of
    /// questions that the receiver has been sent.
    Question { id: u64, receipts: Vec<QuestionReceipt> },
    /// Deliveries have failed since this time, and the messages are no longer current.
    Missed { since: Wall },
}

/// Outcome of an attempt to deliver a notification.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeliveryOutcome {
    pub notification: Notification,
    /// Reason for the failure, without credentials; `None` if the receiver accepted the message.
    pub error: Option<String>,
}

/// Attempts of this node, by receiver.
#[derive(Debug, Default)]
pub(crate) struct Deliveries {
    /// Number of completed attempts, successful or not.
    sequences: BTreeMap<ReceiverId, u64>,
    failures: BTreeMap<ReceiverId, DeliveryFailure>,
}

/// Failed attempts since the last success.
#[derive(Debug)]
pub(crate) struct DeliveryFailure {
    /// Time of the first failure.
    pub(crate) since: Wall,
    pub(crate) attempts: u32,
    /// Error of the latest attempt.
    pub(crate) reason: String,
    pub(crate) retry_at: Instant,
}

impl From<&AlertTarget> for ReceiverId {
    fn from(target: &AlertTarget) -> Self {
        Self(short_hash(&target.to_string()))
    }
}

impl Deliveries {
    /// Longest pause between attempts, and so the longest delay after a receiver is back.
    const MAX_PAUSE: Duration = Duration::from_mins(1);

    pub(crate) fn sequence(&self, target: &AlertTarget) -> u64 {
        self.sequences
            .get(&ReceiverId::from(target))
            .copied()
            .unwrap_or_default()
    }

    pub(crate) fn failure(&self, target: &AlertTarget) -> Option<&DeliveryFailure> {
        self.failures.get(&ReceiverId::from(target))
    }

    /// Records the outcome of an attempt. The pause after a failure doubles from one second.
    pub(crate) fn record(&mut self, now: Now, receiver: ReceiverId, error: Option<String>) {
        *self.sequences.entry(receiver).or_default() += 1;

        // A success ends the series of failures.
        let earlier = self.failures.remove(&receiver);
        let Some(reason) = error else { return };

        let attempts = earlier.as_ref().map_or(0, |earlier| earlier.attempts);
        let pause = Duration::from_secs(2_u64.saturating_pow(attempts)).min(Self::MAX_PAUSE);
        let failure = DeliveryFailure {
            since: earlier.map_or(now.wall, |earlier| earlier.since),
            attempts: attempts.saturating_add(1),
            reason,
            retry_at: now.at + pause,
        };
        self.failures.insert(receiver, failure);
    }

    /// Forgets the failures of all receivers but `targets`.
    pub(crate) fn retain(&mut self, targets: &[AlertTarget]) {
        self.failures
            .retain(|id, _| targets.iter().any(|target| ReceiverId::from(target) == *id));
    }
}
