//! Identity of a problem, and the shared values that are stored under it.
//!
//! A problem is computed anew on each request. What must be remembered about it is replicated
//! under its key: the alert, a user's dismissal, and a receipt for each receiver of notifications.

use covey_types::{
    alert::{AlertRule, Subject},
    ids::NodeId,
};

use crate::{
    gossip::GossipState,
    records::{Alert, Dismissal, ProblemReceipt, ReceiverId, SharedKey, SharedValue},
};

/// Identifies a problem. The key is the same on all nodes, and stays when the wording changes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ProblemKey {
    pub rule: AlertRule,
    pub subject: Subject,
}

/// Command of a user for an open problem.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProblemCommand {
    /// Dismisses the problem until it ends.
    Dismiss,
    /// Also dismisses its recurrences.
    DismissAlways,
    /// Takes back a dismissal.
    Restore,
}

impl ProblemKey {
    pub(crate) fn alert<'a>(&self, gossip: &'a GossipState) -> Option<&'a Alert> {
        let key = SharedKey::Alert(self.rule, self.subject.clone());
        match gossip.shared().get(&key)? {
            SharedValue::Alert(alert) => Some(alert),
            _ => None,
        }
    }

    pub(crate) fn active_alert<'a>(&self, gossip: &'a GossipState) -> Option<&'a Alert> {
        self.alert(gossip).filter(|alert| alert.is_active())
    }

    pub(crate) fn dismissal<'a>(&self, gossip: &'a GossipState) -> Option<&'a Dismissal> {
        let key = SharedKey::Dismissal(self.rule, self.subject.clone());
        match gossip.shared().get(&key)? {
            SharedValue::Dismissal(dismissal) => Some(dismissal),
            _ => None,
        }
    }

    /// Returns the record of the latest notification about this problem that `receiver` accepted.
    pub(crate) fn receipt(
        &self,
        gossip: &GossipState,
        receiver: ReceiverId,
    ) -> Option<ProblemReceipt> {
        let key = SharedKey::ProblemReceipt(receiver, self.rule, self.subject.clone());
        match gossip.shared().get(&key)? {
            SharedValue::ProblemReceipt(receipt) => Some(*receipt),
            _ => None,
        }
    }
}

/// Iterates over all alerts.
pub(crate) fn alerts(gossip: &GossipState) -> impl Iterator<Item = (ProblemKey, &Alert)> {
    entries(gossip).filter_map(|entry| {
        let (SharedKey::Alert(rule, subject), SharedValue::Alert(alert)) = entry else {
            return None;
        };
        Some((ProblemKey { rule: *rule, subject: subject.clone() }, &**alert))
    })
}

/// Iterates over all dismissals.
pub(crate) fn dismissals(gossip: &GossipState) -> impl Iterator<Item = (ProblemKey, &Dismissal)> {
    entries(gossip).filter_map(|entry| {
        let (SharedKey::Dismissal(rule, subject), SharedValue::Dismissal(dismissal)) = entry else {
            return None;
        };
        Some((ProblemKey { rule: *rule, subject: subject.clone() }, &**dismissal))
    })
}

/// Iterates over the range of shared values that contains all alerts and dismissals.
fn entries(gossip: &GossipState) -> impl Iterator<Item = (&SharedKey, &SharedValue)> {
    // Keys sort by their variant: `Alert`, then `Dismissal`, then `NodeName`. The range runs from
    // the smallest possible `Alert` key to the smallest possible `NodeName` key.
    let lowest = NodeId([0; 32]);
    let first = SharedKey::Alert(AlertRule::NodeLost, Subject::Node(lowest));
    gossip.shared().range(first..=SharedKey::NodeName(lowest))
}

/// Returns a hash of `text` that is the same on every node.
pub(super) fn short_hash(text: &str) -> u64 {
    let hash = blake3::hash(text.as_bytes());
    hash.as_bytes().first_chunk().copied().map_or(0, u64::from_le_bytes)
}
