//! Whether Covey starts by itself on a computer. Until it runs, the computer's stacks stay off.
//!
//! The node knows nothing about the services of operating systems. The program that runs it does,
//! and supplies an [`AutostartEntry`].

use std::{
    fmt::Debug,
    sync::{Arc, OnceLock},
    time::Duration,
};

use covey_os::task::spawn_blocking;
use covey_types::certificate::Role;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::rpc::{NodeRpc, PeerQuery};

/// Way in which Covey starts on a computer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum AutostartState {
    /// Covey starts with the computer.
    Boot,
    /// Covey starts when its user logs in.
    Login,
    /// The user's systemd starts Covey, but itself runs only while the user is logged in.
    NeedsLinger,
    /// Covey does not start by itself, and `node.enable_autostart` can change that.
    Off,
    /// Covey runs in the app, whose switch for the start at login is off.
    OffInApp,
    /// The service of the package `covey-headless` is disabled.
    OffInPackage,
    /// Covey has found no entry of its own, and cannot create one. Something else may start it.
    Unknown,
    /// Covey uses the system's Docker, and lacks the system unit that stops it before Docker.
    NeedsSetup,
}

/// Entry with which the operating system starts this node. Both methods may block.
pub trait AutostartEntry: Debug + Send + Sync {
    /// Reads the state from the operating system.
    fn state(&self) -> AutostartState;

    /// Creates the entry, without starting a second node. Called only in the state
    /// [`AutostartState::Off`].
    ///
    /// # Errors
    ///
    /// Returns the reason for which the system refused.
    fn enable(&self) -> Result<(), String>;
}

/// Place for the entry of this node; empty until the program has supplied it.
pub(crate) type AutostartSlot = Arc<OnceLock<Box<dyn AutostartEntry>>>;

/// Query for the way in which Covey starts on a member.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct AutostartQuery;

impl PeerQuery for AutostartQuery {
    const NAME: &'static str = "autostart";
    const ROLE: Role = Role::Observer;
    const TIMEOUT: Duration = Duration::from_secs(3);
    type Response = AutostartState;
}

/// Answers the queries of members.
pub(crate) fn start(rpc: &NodeRpc) -> AutostartSlot {
    let slot = AutostartSlot::default();

    let shared = Arc::clone(&slot);
    rpc.register(move |_, AutostartQuery| {
        let slot = Arc::clone(&shared);
        let read = move || slot.get().map_or(AutostartState::Unknown, |entry| entry.state());
        async move { spawn_blocking(read).await.ok() }
    });

    slot
}

#[cfg(test)]
mod tests {
    #[test]
    fn autostart_query_keeps_its_encoding() {
        crate::rpc::check_corpus::<super::AutostartQuery>();
    }
}
