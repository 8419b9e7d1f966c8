//! Finds the projects that Docker Compose runs, and hands them to Covey and back.
//!
//! An *adoption* turns a project of Docker Compose into a stack of Covey: `listing` and
//! `description` read its containers, `switch` stops them, and `parking` keeps copies of them. A
//! *release* is the way back.
//!
//! Every step that changes something can be repeated, because a node repeats it after a power loss.
//!
//! # Not here
//!
//! The order of the steps, and their journal: `covey_node`.

mod description;
mod listing;
mod parking;
mod release;
mod switch;

use std::{io, path::Path};

use covey_types::{Wall, agent::ExitReason};

pub use self::{listing::ComposeProject, switch::OldContainer};
pub(super) use self::{parking::PARKED_LABEL, release::PLACEHOLDER_LABEL, switch::RENAMED_SUFFIX};
use super::engine::Engine;

/// Label with the name of a container's service.
pub(super) const SERVICE_LABEL: &str = "com.docker.compose.service";
/// Label that is `True` for a container of `docker compose run`.
pub(super) const ONE_OFF_LABEL: &str = "com.docker.compose.oneoff";

/// Client of the container engine, for the projects of Compose.
#[derive(Clone, Debug)]
pub struct ComposeEngine(Engine);

impl ComposeEngine {
    /// Connects to the engine of this computer.
    ///
    /// # Errors
    ///
    /// There is no engine, or the node may not use it. The message has the remedy.
    pub async fn find() -> io::Result<Self> {
        match Engine::find().await {
            Ok(engine) => Ok(Self(engine)),
            Err(error) => {
                // The prefix is meant for the start of an agent, and does not fit here.
                let text = ExitReason::from(error).to_string();
                Err(io::Error::other(text.trim_start_matches("cannot run: ")))
            }
        }
    }

    /// Returns the path of the engine's socket.
    #[must_use]
    pub fn socket(&self) -> &Path {
        &self.0.socket
    }

    /// Returns the time at which a container last started; `None` if the engine does not tell.
    pub async fn start_time(&self, container: &str) -> Option<Wall> {
        let Ok(Some(found)) = self.0.find_container(container).await else {
            return None;
        };
        let started_ms = found.started_ns()? / 1_000_000;
        u64::try_from(started_ms).ok().map(Wall)
    }

    /// Waits until a container starts or is removed, at most for some seconds.
    pub async fn next_event(&self) {
        self.0.next_container_event().await;
    }
}
