//! Groups of requests that prefer distinct computers.

use std::{collections::BTreeMap, sync::Arc};

use covey_types::NodeId;
use parking_lot::Mutex;

/// Number of the requests of a group that each computer got; clones share the numbers.
///
/// The key `None` stands for this node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Spread(Arc<Mutex<BTreeMap<Option<NodeId>, u32>>>);

impl Spread {
    /// Returns the number of requests that a computer got.
    pub(super) fn requests_to(&self, node: Option<NodeId>) -> u32 {
        self.0.lock().get(&node).copied().unwrap_or_default()
    }

    /// Counts a request to a computer.
    pub(super) fn count(&self, node: Option<NodeId>) {
        let mut counts = self.0.lock();
        let count = counts.entry(node).or_default();
        *count = count.saturating_add(1);
    }
}
