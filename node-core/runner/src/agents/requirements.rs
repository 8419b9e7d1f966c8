//! Checks whether this computer has the programs, folders and images that an agent requires.

use covey_types::agent::{AgentSpec, Project, Requirement, Runtime};

use super::Host;
use crate::{
    requirement_check::{RequirementCheck, StartOccasion},
    runtime::{
        container::{bind_mounts, project::network::preparation},
        preflight,
    },
};

impl Host {
    /// Returns why the containers of `spec` could not start on this computer, with the remedy;
    /// `None` if no cause is known. Changes nothing, and may be called while the agent runs.
    pub async fn find_obstacle(&self, spec: &AgentSpec, occasion: StartOccasion) -> Option<String> {
        preflight::find_obstacle(&self.inner.programs, spec, occasion).await
    }

    /// Creates the networks that the stack `spec` would need for a takeover. A failure is only
    /// logged, because [`Self::find_obstacle`] names its cause.
    pub async fn prepare_networks(&self, spec: &AgentSpec) {
        let Some(project) = spec.compose_project().filter(|it| it.check(spec).is_ok()) else {
            return;
        };

        let node = self.inner.programs.node;
        if let Err(error) = preparation::prepare(&project.part_on(node), node).await {
            tracing::debug!(agent = %spec.name, %error, "could not prepare the networks");
        }
    }
}

/// Checks a requirement on this computer. Starts no program, and pulls no image.
pub async fn check_requirement(requirement: &Requirement) -> RequirementCheck {
    preflight::check(requirement).await
}

/// Returns the names of the running containers that Covey does not manage; none without an engine.
pub async fn foreign_containers() -> Vec<String> {
    crate::runtime::container::published_ports::foreign_containers()
        .await
        .unwrap_or_default()
}

/// Returns the folder of the engine's images, containers and volumes; `None` without an engine.
pub async fn engine_folder() -> Option<String> {
    crate::runtime::container::storage_folder().await
}

/// Describes files on this computer that a service would no longer find after an
/// update from `old` to `new`, with the remedy; `None` if there is none.
pub async fn abandoned_folder(old: &AgentSpec, new: &Project) -> Option<String> {
    let instances: Vec<_> = old.instances().collect();
    let Runtime::Project(old_project) = &old.runtime else {
        return None;
    };

    if let Some(description) = bind_mounts::abandoned_folder(old_project, new).await {
        return Some(description);
    }
    bind_mounts::covered_files(&instances, old_project, new).await
}
