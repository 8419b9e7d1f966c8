//! Identity of a problem, and the shared values that are stored under it.

use covey_types::{
    alert::{AlertRule, Subject},
    ids::NodeId,
};

use crate::{
    gossip::GossipState,
    records::{Alert, Dismissal, ProblemReceipt, ReceiverId, SharedKey, SharedValue},
};

/// Identifies a problem across nodes, and while its sentence changes.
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
        let value = gossip.shared().get(&SharedKey::Alert(self.rule, self.subject.clone()))?;
        if let SharedValue::Alert(alert) = value { Some(alert) } else { None }
    }

    pub(crate) fn active_alert<'a>(&self, gossip: &'a GossipState) -> Option<&'a Alert> {
        self.alert(gossip).filter(|alert| alert.is_active())
    }

    pub(crate) fn dismissal<'a>(&self, gossip: &'a GossipState) -> Option<&'a Dismissal> {
        let value = gossip.shared().get(&SharedKey::Dismissal(self.rule, self.subject.clone()))?;
        if let SharedValue::Dismissal(dismissal) = value { Some(dismissal) } else { None }
    }

    pub(crate) fn receipt(&self, gossip: &GossipState, of: ReceiverId) -> Option<ProblemReceipt> {
        let key = SharedKey::ProblemReceipt(of, self.rule, self.subject.clone());
        let value = gossip.shared().get(&key)?;
        if let SharedValue::ProblemReceipt(receipt) = value { Some(*receipt) } else { None }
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

/// Iterates over alerts and dismissals, whose keys sort right before those of node names.
fn entries(gossip: &GossipState) -> impl Iterator<Item = (&SharedKey, &SharedValue)> {
    let lowest = NodeId([0; 32]);
    let first = SharedKey::Alert(AlertRule::NodeLost, Subject::Node(lowest));
    gossip.shared().range(first..=SharedKey::NodeName(lowest))
}

/// Returns a hash of `text` that is the same on every node.
pub(super) fn short_hash(text: &str) -> u64 {
    let hash = blake3::hash(text.as_bytes());
    hash.as_bytes().first_chunk().copied().map_or(0, u64::from_le_bytes)
}
