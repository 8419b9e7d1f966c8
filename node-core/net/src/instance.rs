//! Identity of a node's process, which distinguishes two machines that run with the same node key.

use std::time::{Duration, Instant};

/// Process instance of a node.
#[derive(Clone, Copy, Debug)]
pub(super) struct ProcessInstance {
    /// Random number that identifies the process.
    pub(super) number: u64,
    pub(super) started: Instant,
}

impl ProcessInstance {
    pub(super) fn uptime(&self) -> Duration {
        self.started.elapsed()
    }
}
