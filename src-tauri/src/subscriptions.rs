//! Subscriptions of the panel's pages to the topics of the node.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use crate::client::Watching;

/// Subscriptions of the panel. Each ends with the page that made it.
#[derive(Debug, Default)]
pub(crate) struct Subscriptions {
    /// Open subscriptions by id.
    open: Mutex<BTreeMap<u64, PageSubscription>>,
}

/// Subscription of one page to one topic; it ends when dropped.
#[derive(Debug)]
pub(crate) struct PageSubscription {
    /// Label of the window that shows the page.
    pub(crate) window: String,
    pub(crate) watching: Watching,
}

impl Subscriptions {
    /// Ends the subscriptions of a window whose page is gone.
    pub(crate) fn end(&self, window: &str) {
        self.lock().retain(|_, subscription| subscription.window != window);
    }

    /// Locks the table of open subscriptions.
    pub(crate) fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, PageSubscription>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
