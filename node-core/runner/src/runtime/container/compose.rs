//! Projects that Compose runs in the engine, and the steps that hand them to Covey and back.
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

use std::io;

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
        Engine::find().await.map(Self).map_err(|error| {
            let text = ExitReason::from(error).to_string();
            io::Error::other(text.trim_start_matches("cannot run: "))
        })
    }

    /// Returns the time at which a container last started; `None` if the engine does not tell.
    pub async fn start_time(&self, container: &str) -> Option<Wall> {
        let started_ns = self.0.find_container(container).await.ok()??.started_ns()?;
        u64::try_from(started_ns / 1_000_000).ok().map(Wall)
    }

    /// Waits until a container starts or is removed, at most for some seconds.
    pub async fn next_event(&self) {
        self.0.next_container_event().await;
    }
}
