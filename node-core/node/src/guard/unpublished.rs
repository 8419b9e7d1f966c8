//! State changes of circuit breakers that are not yet published as events.

use std::collections::VecDeque;

use covey_state::guard::BreakerChange;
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
    turns: Mutex<VecDeque<(Name, BreakerTransition)>>,
    added: Notify,
}

impl UnpublishedChanges {
    /// Maximum number of pending changes, equal to the node's event limit per minute. Further ones
    /// are dropped.
    const CAPACITY: usize = 1_000;

    fn note(&self, name: &Name, change: BreakerTransition) {
        let mut turns = self.turns.lock();
        if turns.len() < Self::CAPACITY {
            turns.push_back((name.clone(), change));
            self.added.notify_one();
        }
    }

    fn take(&self) -> Vec<(Name, BreakerTransition)> {
        self.turns.lock().drain(..).collect()
    }
}

impl Guard {
    /// Queues an event for a state change caused by calls of this node.
    pub(crate) fn queue_breaker_event(&self, name: &Name, change: BreakerChange) {
        let turn = match change {
            BreakerChange::Opened { .. } => BreakerTransition::Opened,
            BreakerChange::Probing { .. } => BreakerTransition::HalfOpen,
            BreakerChange::Closed => BreakerTransition::Closed,
        };
        self.0.unpublished.note(name, turn);
    }

    /// Queues an event for a manual reset of the circuit breaker.
    pub(crate) fn queue_reset_event(&self, name: &Name) {
        self.0.unpublished.note(name, BreakerTransition::Reset);
    }

    /// Waits for pending changes and returns their events.
    pub(crate) async fn pending_events(&self) -> Vec<(Name, EventKind)> {
        loop {
            let turns = self.0.unpublished.take();
            if !turns.is_empty() {
                let kind = |(name, to): (Name, BreakerTransition)| {
                    (name.clone(), EventKind::BreakerChanged { name, to })
                };
                return turns.into_iter().map(kind).collect();
            }
            self.0.unpublished.added.notified().await;
        }
    }
}
