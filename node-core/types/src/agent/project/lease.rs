//! Time for which the containers of a stack run without their node.
//!
//! Containers keep running when their node crashes or restarts. If another computer could take the
//! stack over, they must stop before it does. The node therefore holds a lease, and a *watchdog*, a
//! process that outlives the node, stops the containers when the lease expires.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::agent::{AgentSpec, Runtime};

/// Promise of a node about the containers of a stack, for the case that the node ends or hangs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum StackLease {
    /// The containers keep running, because no other computer could take over.
    #[default]
    Unlimited,
    /// The watchdog stops the containers before the takeover wait has passed.
    Limited,
    /// Like [`Self::Limited`], with more time because the node has announced its restart.
    Extended,
}

/// Times of a limited [`StackLease`], counted from the last sign of life of the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaseTimes {
    /// Time at which the watchdog asks the containers to stop.
    pub stop: Duration,
    /// Time at which the engine kills them.
    pub kill: Duration,
    /// Time from which another computer may start the stack.
    pub takeover: Duration,
}

impl StackLease {
    /// Additional time for an announced restart. The default lease then lasts a minute, which is
    /// the default limit of the changes that a takeover may lose.
    const RESTART_TIME: Duration = Duration::from_secs(40);
    /// Shortest takeover wait. Its lease of ten seconds covers the restart of a crashed service.
    const MIN_WAIT: Duration = Duration::from_secs(15);
    /// Longest time for the stop: the default of Compose.
    const STOP_TIME: Duration = Duration::from_secs(10);
    /// Time for the kill, and for a renewal that follows the last heartbeat.
    const KILL_TIME: Duration = Duration::from_secs(2);

    /// Returns the time by which this lease is longer than a limited one.
    #[must_use]
    pub fn extension(self) -> Duration {
        if self == Self::Extended { Self::RESTART_TIME } else { Duration::ZERO }
    }

    /// Returns the times of a stack. An unlimited lease gets the same times as a limited lease,
    /// because the node may have limited it at the last moment.
    #[must_use]
    pub fn times(self, spec: &AgentSpec) -> LeaseTimes {
        let wait_s = spec.data.clone().unwrap_or_default().takeover_after_s;
        let wait = Duration::from_secs(wait_s).max(Self::MIN_WAIT);
        let takeover = wait.saturating_add(self.extension());

        LeaseTimes {
            stop: takeover.saturating_sub(Self::STOP_TIME.min(wait / 3)),
            kill: takeover.saturating_sub(Self::KILL_TIME),
            takeover,
        }
    }
}

impl AgentSpec {
    /// Returns `true` for a stack, whose containers keep running while their node restarts.
    ///
    /// A single container ends with its node, like a program. So does a stack that may run only
    /// with a majority, because only a node can tell whether there is one.
    #[must_use]
    pub fn outlives_node(&self) -> bool {
        matches!(&self.runtime, Runtime::Project(project) if !project.standalone)
            && self.class.permits_duplicates()
    }
}
