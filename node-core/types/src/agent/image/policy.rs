//! Handling of the new images of a project.
//!
//! When a registry has a newer image under the tag of a service, Covey can show a notice or install
//! the image. It installs automatically only if a rollback could restore all data, or if a person
//! has accepted the exceptions.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::agent::{AgentSpec, Runtime, UnprotectedLocation};

/// Reaction to a new image under the tag of a service.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum UpdateMode {
    /// No registry is asked.
    Off,
    /// A notice names the new images.
    #[default]
    Notify,
    /// New images are installed at night.
    Automatic,
}

/// The user's choice of what happens when a project has new images.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(default)]
pub struct UpdatePolicy {
    pub mode: UpdateMode,
    /// Paths, volumes, excluded files and other stacks that an automatic update may change,
    /// although no rollback restores them.
    pub without_rollback: Vec<String>,
}

impl UnprotectedLocation {
    /// Returns the path, name or pattern, as in [`UpdatePolicy::without_rollback`].
    #[must_use]
    pub fn name(&self) -> &str {
        match self {
            Self::Path(name)
            | Self::Volume(name)
            | Self::Excluded(name)
            | Self::Link(name)
            | Self::Stack(name) => name,
        }
    }
}

impl AgentSpec {
    /// Returns the reaction to new images; `Off` for an agent without images.
    #[must_use]
    pub fn update_mode(&self) -> UpdateMode {
        let Runtime::Project(project) = &self.runtime else {
            return UpdateMode::Off;
        };
        project.updates.as_ref().map(|policy| policy.mode).unwrap_or_default()
    }

    /// Returns those of `places`, which a rollback cannot restore, that rule out an automatic
    /// update, because the user has not accepted that risk.
    #[must_use]
    pub fn update_obstacles(
        &self,
        mut places: Vec<UnprotectedLocation>,
    ) -> Vec<UnprotectedLocation> {
        let Runtime::Project(project) = &self.runtime else {
            return Vec::new();
        };

        if let Some(policy) = &project.updates {
            places.retain(|place| policy.without_rollback.iter().all(|name| name != place.name()));
        }
        places
    }
}
