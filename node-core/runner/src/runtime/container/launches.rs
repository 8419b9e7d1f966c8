//! Waits for the commands that an engine is launching in a container, such as a `docker exec`.
//!
//! The node pauses containers for a snapshot, and must not do so in the middle of a launch.
//! Docker 20.10 would wait for the frozen command, and could no longer resume the container.

use std::{collections::BTreeSet, time::Duration};

use serde::Deserialize;
use tokio::time::{Instant, sleep};

use super::{
    RETRY_INTERVAL,
    engine::{Engine, EngineError},
};

/// Longest wait for a moment without a launch.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Interval between two checks of a launch.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The commands of a container, from its description.
#[derive(Debug, Deserialize)]
struct ExecList {
    #[serde(rename = "ExecIDs")]
    ids: Option<BTreeSet<String>>,
}

/// Part of the description of a command.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct ExecState {
    running: bool,
    /// Zero until the launch is complete.
    pid: i64,
}

impl Engine {
    /// Waits until no command is being launched in a container. `checked_ids` collects the commands
    /// that were waited for, so that later calls skip them.
    ///
    /// Another client can begin a launch at any time, so the pause must follow at once.
    pub(super) async fn await_launches(
        &self,
        container: &str,
        checked_ids: &mut BTreeSet<String>,
    ) -> Result<(), EngineError> {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let list: ExecList = self.get(&format!("/containers/{container}/json")).await?;
            let ids = list.ids.unwrap_or_default();
            if ids.is_subset(checked_ids) {
                return Ok(());
            }

            // A client creates a command with one request and starts it with another, which may
            // never come. A command that has not started by this time is no longer waited for.
            let start_by = Instant::now() + RETRY_INTERVAL;
            for id in ids.difference(checked_ids) {
                while Instant::now() < deadline && self.is_launching(id, start_by).await? {
                    sleep(POLL_INTERVAL).await;
                }
            }

            if Instant::now() >= deadline {
                return Err(EngineError::Reported("commands keep starting in it".to_owned()));
            }
            *checked_ids = ids;
        }
    }

    /// Returns `true` if the command `id` has no process yet, but is expected to get one.
    async fn is_launching(&self, id: &str, start_by: Instant) -> Result<bool, EngineError> {
        match self.get::<ExecState>(&format!("/exec/{id}/json")).await {
            Ok(state) => {
                let is_expected = state.running || Instant::now() < start_by;
                Ok(state.pid == 0 && is_expected)
            }
            Err(EngineError::Missing(_) | EngineError::Reported(_)) => Ok(false),
            Err(error @ EngineError::NoResponse(_)) => Err(error),
        }
    }
}
