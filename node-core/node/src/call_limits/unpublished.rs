//! State changes of circuit breakers that are not yet published as events.
//!
//! A call that changes a breaker does not wait for the event to be stored. It only queues the
//! change here, and the task in `breaker_events` passes it on to the event loop.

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
    /// Wakes the publishing task.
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
        self.inner.unpublished.push(name, transition);
    }

    /// Queues an event for a manual reset of the circuit breaker.
    pub(crate) fn queue_reset_event(&self, name: &Name) {
        self.inner.unpublished.push(name, BreakerTransition::Reset);
    }

    /// Waits until changes are queued, then drains the queue and returns them as events.
    pub(crate) async fn pending_events(&self) -> Vec<(Name, EventKind)> {
        let mut transitions = self.inner.unpublished.take();
        while transitions.is_empty() {
            self.inner.unpublished.added.notified().await;
            transitions = self.inner.unpublished.take();
        }

        transitions
            .into_iter()
            .map(|(name, to)| (name.clone(), EventKind::BreakerChanged { name, to }))
            .collect()
    }
}
