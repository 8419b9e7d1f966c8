//! Containers that Compose has created, as their engine describes them.
//!
//! Covey reads these descriptions before it adopts a running Compose project as a stack.

use std::collections::{BTreeMap, BTreeSet};

/// Container of a project that Compose runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ComposeContainer {
    pub id: String,
    pub name: String,
    pub service: String,
    pub state: ComposeState,
    pub labels: BTreeMap<String, String>,
    /// Name of the image at the creation of the container.
    pub image: String,
    /// Id of the image, to which that name may no longer refer.
    pub image_id: String,
    pub command: Vec<String>,
    /// Environment variables, including those of the image.
    pub env: BTreeMap<String, String>,
    /// Environment variables of the image.
    pub image_env: BTreeMap<String, String>,
    pub mounts: Vec<ComposeMount>,
    /// Ports with a fixed number on the computer, such as `8080:80/tcp`.
    pub ports: BTreeSet<String>,
    pub networks: BTreeSet<String>,
    /// Restart policy of the engine, with its maximum number of attempts.
    pub restart: (String, u32),
    /// Running containers of other projects that use the network interfaces of this one.
    pub network_users: Vec<String>,
}

/// State of a [`ComposeContainer`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ComposeState {
    /// The container runs, or is paused.
    #[default]
    Running,
    /// The container fails its health check, or waits for its restart.
    Failing,
    /// The container has ended, or has never started.
    Stopped,
    /// Covey left this container behind when it handed the stack back to Compose. It exists only to
    /// refer to the volumes.
    Placeholder,
}

/// Volume or bind mount of a [`ComposeContainer`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ComposeMount {
    /// Name of a volume, or absolute path on the computer.
    pub source: String,
    /// Folder on the computer that backs the volume, if the volume was created with `o: bind`.
    pub device: Option<String>,
    pub target: String,
    pub is_writable: bool,
    /// `true` for a volume to which the compose file gives no name.
    pub is_anonymous: bool,
}

impl ComposeContainer {
    /// Returns `true` if the container runs, or is about to run again.
    #[must_use]
    pub fn is_active(&self) -> bool {
        matches!(self.state, ComposeState::Running | ComposeState::Failing)
    }
}
