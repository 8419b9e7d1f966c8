//! State changes of circuit breakers that are not yet published as events.

use std::collections::VecDeque;

use covey_cluster_logic::call_limits::BreakerChange;
use covey_types::{
    Name,
    event::{BreakerTransition, EventKind},
};
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::Guard;

/// Unpublished state changes of circuit breakers, oldest first.
#[derive(Debug, Default)]
pub(super) struct UnpublishedChanges {
    transitions: Mutex<VecDeque<(Name, BreakerTransition)>>,
    added: Notify,
}

impl UnpublishedChanges {
    /// Maximum number of pending changes, equal to the node's event limit per minute. Further ones
    /// are dropped.
    const CAPACITY: usize = 1_000;

    fn push(&self, name: &Name, change: BreakerTransition) {
        let mut transitions = self.transitions.lock();
        if transitions.len() < Self::CAPACITY {
            transitions.push_back((name.clone(), change));
            self.added.notify_one();
        }
    }

    fn take(&self) -> Vec<(Name, BreakerTransition)> {
        self.transitions.lock().drain(..).collect()
    }
}

impl Guard {
    /// Queues an event for a state change caused by calls of this node.
    pub(crate) fn queue_breaker_event(&self, name: &Name, change: BreakerChange) {
        let transition = match change {
            BreakerChange::Opened { .. } => BreakerTransition::Opened,
            BreakerChange::Probing { .. } => BreakerTransition::HalfOpen,
            BreakerChange::Closed => BreakerTransition::Closed,
        };
        self.0.unpublished.push(name, transition);
    }

    /// Queues an event for a manual reset of the circuit breaker.
    pub(crate) fn queue_reset_event(&self, name: &Name) {
        self.0.unpublished.push(name, BreakerTransition::Reset);
    }

    /// Waits for pending changes and returns their events.
    pub(crate) async fn pending_events(&self) -> Vec<(Name, EventKind)> {
        loop {
            let transitions = self.0.unpublished.take();
            if !transitions.is_empty() {
                let to_event = |(name, to): (Name, BreakerTransition)| {
                    (name.clone(), EventKind::BreakerChanged { name, to })
                };
                return transitions.into_iter().map(to_event).collect();
            }
            self.0.unpublished.added.notified().await;
        }
    }
}
