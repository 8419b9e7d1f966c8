//! Subscriptions of the panel's pages to the topics of the node.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError, atomic::AtomicU64},
};

use covey_node::control::Watching;

/// Subscriptions of the panel, with the labels of their windows; they end with the page that made
/// them.
#[derive(Debug, Default)]
pub(crate) struct Subscriptions {
    /// Id of the latest subscription.
    pub(crate) last_id: AtomicU64,
    /// Open subscriptions by id, each with the label of its window.
    open: Mutex<BTreeMap<u64, (String, Watching)>>,
}

impl Subscriptions {
    /// Ends the subscriptions of a window whose page is gone.
    pub(crate) fn end(&self, window: &str) {
        self.lock().retain(|_, (owner, _)| owner != window);
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, (String, Watching)>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
