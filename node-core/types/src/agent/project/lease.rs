//! Time for which the containers of a stack run without their node.
//!
//! Containers keep running when their node crashes or restarts. If another computer could take the
//! stack over, they must stop before it does. The node therefore holds a lease, and a *watchdog*, a
//! process that outlives the node, stops the containers when the lease expires.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::agent::{AgentSpec, Runtime};

/// What happens to a stack's containers if their node exits or hangs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum StackLease {
    /// The containers keep running, because no other computer could take over.
    #[default]
    Unlimited,
    /// The watchdog stops the containers before another computer may take over.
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
    /// Additional time for an announced restart. With default settings, the containers then run for
    /// a minute without their node, which matches the minute of changes that a takeover may lose.
    const RESTART_TIME: Duration = Duration::from_secs(40);
    /// Shortest wait before a takeover. It leaves ten seconds until the containers are stopped,
    /// which is enough for a crashed node to be restarted.
    const MIN_WAIT: Duration = Duration::from_secs(15);
    /// Longest time that is reserved for stopping the containers. This is Compose's default.
    const STOP_TIME: Duration = Duration::from_secs(10);
    /// Wait before a takeover with synchronous replication: little more than seeing a loss takes.
    const SYNCHRONOUS_WAIT: Duration = Duration::from_secs(10);
    /// Part of that wait that is reserved for stopping the containers.
    const SYNCHRONOUS_STOP_TIME: Duration = Duration::from_secs(4);
    /// Margin between the kill and the takeover. The kill takes time, and the node may have renewed
    /// the lease shortly after the last heartbeat that the others saw.
    const KILL_TIME: Duration = Duration::from_secs(2);

    /// Returns the time by which this lease is longer than a limited one.
    #[must_use]
    pub fn extension(self) -> Duration {
        if self == Self::Extended {
            Self::RESTART_TIME
        } else {
            Duration::ZERO
        }
    }

    /// Returns when the stack is stopped, killed and taken over.
    ///
    /// An unlimited lease gets the same times as a limited one, because the node may have switched
    /// to a limited lease just before it went silent.
    #[must_use]
    pub fn times(self, spec: &AgentSpec) -> LeaseTimes {
        let folder = spec.data.clone().unwrap_or_default();
        let (wait, stop_time) = if folder.synchronous {
            (Self::SYNCHRONOUS_WAIT, Self::SYNCHRONOUS_STOP_TIME)
        } else {
            let wait = folder.takeover_wait().max(Self::MIN_WAIT);
            (wait, Self::STOP_TIME.min(wait / 3))
        };
        let takeover = wait.saturating_add(self.extension());

        LeaseTimes {
            stop: takeover.saturating_sub(stop_time),
            kill: takeover.saturating_sub(Self::KILL_TIME),
            takeover,
        }
    }
}

impl AgentSpec {
    /// Returns `true` for a stack, whose containers keep running while their node restarts.
    ///
    /// A single container ends with its node, like a program. So does a stack that may run only
    /// while a majority of the cluster is reachable, because without the node nothing checks that.
    #[must_use]
    pub fn outlives_node(&self) -> bool {
        matches!(&self.runtime, Runtime::Project(project) if !project.standalone)
            && self.class.permits_duplicates()
    }
}
