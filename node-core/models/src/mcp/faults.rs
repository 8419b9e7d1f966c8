//! Injection of a panic into the follower of an MCP server, for tests.

use std::sync::atomic::{AtomicBool, Ordering};

use covey_types::Name;
use tokio::sync::Notify;

/// Agent whose first follower panics.
pub(crate) const AGENT: &str = "panicking-tools";
/// Notified when a later follower of that agent starts.
pub(crate) static RESTARTED: Notify = Notify::const_new();

/// Marks the start of a follower.
pub(super) fn on_start(agent: &Name) {
    static HAS_PANICKED: AtomicBool = AtomicBool::new(false);

    if agent.as_str() == AGENT {
        let has_panicked = HAS_PANICKED.swap(true, Ordering::Relaxed);
        assert!(has_panicked, "planted");
        RESTARTED.notify_one();
    }
}
