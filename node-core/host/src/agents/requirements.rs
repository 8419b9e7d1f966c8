//! Checks of the requirements of agents on this computer.

use covey_types::agent::{AgentSpec, Project, Requirement, Runtime};

use crate::requirement_check::RequirementCheck;

/// Checks a requirement on this computer. Starts no program, and pulls no image.
pub async fn check_requirement(requirement: &Requirement) -> RequirementCheck {
    crate::runtime::preflight::check(requirement).await
}

/// Describes a container on this computer that writes to the files of an agent, with the remedy;
/// `None` if there is none, or no engine answers.
pub async fn other_writer(spec: &AgentSpec) -> Option<String> {
    crate::runtime::container::writers::other_writer(spec).await
}

/// Describes a mounted folder on this computer whose files a service would no longer find after an
/// update from `old` to `new`, with the remedy; `None` if there is none.
pub async fn abandoned_folder(old: &AgentSpec, new: &Project) -> Option<String> {
    let Runtime::Project(old) = &old.runtime else {
        return None;
    };
    crate::runtime::container::bind_mounts::abandoned_folder(old, new).await
}
