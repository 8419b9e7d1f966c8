//! Groups of requests to models that prefer distinct computers.
//!
//! The requests of a group share one `Spread`. For each of them, the extension prefers the computer
//! that has received the fewest requests of the group so far.

use std::{collections::BTreeMap, sync::Arc};

use covey_types::{Name, NodeId};
use parking_lot::Mutex;

/// Group of requests; clones belong to the same group.
#[derive(Clone, Debug, Default)]
pub struct Spread {
    /// Number of requests that each computer got. The key `None` stands for this node.
    counts: Arc<Mutex<BTreeMap<Option<NodeId>, u32>>>,
    /// Only server that may get the requests; `None` if any server may.
    server: Option<Name>,
}

impl Spread {
    /// Creates a group whose requests go to one server, or fail.
    pub fn confined_to(server: Name) -> Self {
        Self { server: Some(server), ..Self::default() }
    }

    /// Returns `true` if a server may get the requests of this group.
    pub fn admits(&self, server: &Name) -> bool {
        self.server.as_ref().is_none_or(|only| only == server)
    }

    /// Returns the number of requests that a computer got.
    pub fn requests_to(&self, node: Option<NodeId>) -> u32 {
        self.counts.lock().get(&node).copied().unwrap_or_default()
    }

    /// Counts a request to a computer.
    pub fn count(&self, node: Option<NodeId>) {
        let mut counts = self.counts.lock();
        let count = counts.entry(node).or_default();
        *count = count.saturating_add(1);
    }
}
