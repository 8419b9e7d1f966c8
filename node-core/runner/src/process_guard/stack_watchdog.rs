//! Watchdog of stacks: a process that outlives its node, for as long as a lease lasts.
//!
//! The containers of a stack keep running when their node ends, but must stop before another
//! computer takes the stack over. The *lease* of a stack is the time until which it may run here.
//!
//! The node writes one [`Renewal`] a second to the watchdog's input, as a line of JSON. If the node
//! ends or hangs, the watchdog resumes any containers that were paused for a snapshot, and stops
//! each stack at the end of its lease.
//!
//! A restarted node starts a new watchdog while the old one may still be enforcing the old leases.
//! Once the node has decided on new leases, the new watchdog takes a shared lock on the stacks'
//! folder, and holds it while the node lives. The old watchdog exits when it sees that lock.

#[cfg(unix)]
pub(super) mod process;

use std::{path::PathBuf, time::Duration};

use serde::{Deserialize, Serialize};

/// Sign of life of a node, with all its stacks. Times count from the boot of the computer.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Renewal {
    /// Time of this renewal.
    pub(crate) at: Duration,
    /// `true` if these leases replace the leases that earlier node processes have set.
    pub(crate) is_decided: bool,
    pub(crate) stacks: Vec<WatchedStack>,
}

/// Containers of one stack.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct WatchedStack {
    /// Socket of the engine.
    pub(crate) socket: PathBuf,
    /// Ids of the containers.
    pub(crate) containers: Vec<String>,
    /// File to which the watchdog writes its reason when it stops the containers.
    pub(crate) marker: PathBuf,
    /// The end of the lease, and the grace period that the containers then get to stop. `None` if
    /// no other computer can take the stack over, so that it may keep running.
    pub(crate) stop: Option<(Duration, Duration)>,
}
