//! Waits for an instance that does not answer yet: at its start, and in the trial of an update.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{excerpt::Excerpt, time::Wall};

/// Progress of a starting instance, as the runner reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StartProgress {
    /// Reason why the instance is not ready, such as "nothing listens at port 80 of web".
    pub reason: String,
    /// Time until the start fails.
    pub left: Duration,
    /// Time until the awaited service counts as unhealthy, which fails an update.
    pub check_left: Option<Duration>,
    pub access: ClientAccess,
}

/// Chance that clients have used an instance before it was ready, in ascending order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClientAccess {
    /// All ports that clients can reach have been closed since the start.
    Closed,
    /// The node cannot tell.
    Unknown,
    /// A service that clients can reach is ready.
    Open,
}

/// Wait for an instance, as its host publishes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgentWait {
    pub reason: Excerpt,
    pub since: Wall,
    /// Time at which `plan` is carried out; `None` if that depends on a person or on the data.
    pub until: Option<Wall>,
    pub plan: WaitPlan,
    /// `true` if the start timeout must not end the instance.
    pub is_held: bool,
    /// `true` if only a probe fails, so that a person may keep the new version.
    pub is_probe: bool,
}

/// End of an [`AgentWait`] whose reason persists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WaitPlan {
    /// The start fails, and the restart rule applies.
    FailStart,
    /// The update fails.
    GoBack,
    /// The update fails once the data stops changing, because a migration may be running.
    AwaitWrites,
    /// A person decides, because going back would undo what clients may have saved.
    AskAboutData,
    /// A person decides, because the host has not seen the previous version answer.
    AskAboutProbe,
}

/// Decision of a person about an update that waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum UpdateDecision {
    /// Fails the update now.
    Back,
    /// Gives the new version another half hour.
    Wait,
    /// Keeps the new version, whatever its probes show.
    Keep,
}
