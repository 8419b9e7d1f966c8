//! Names and labels by which the engine, Compose and scripts know the containers of a project.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::Project;
use crate::agent::{AgentSpec, Runtime};

/// Labels that only Compose can compute. With them, `docker compose up` leaves a container alone
/// for as long as the file is unchanged.
const KEPT_LABELS: [&str; 6] = [
    "com.docker.compose.config-hash",
    "com.docker.compose.depends_on",
    "com.docker.compose.project.config_files",
    "com.docker.compose.project.environment_file",
    "com.docker.compose.project.working_dir",
    "com.docker.compose.version",
];

/// Container that ran a service under Compose, and whose identity the service keeps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AdoptedContainer {
    /// Name in the engine. Compose 1 and podman-compose join its parts by `_`.
    pub name: String,
    /// Labels by which Compose recognizes the container as up to date.
    pub labels: BTreeMap<String, String>,
}

impl AdoptedContainer {
    /// Returns the identity of the container with this name and these labels.
    #[must_use]
    pub fn new(name: &str, labels: &BTreeMap<String, String>) -> Self {
        let mut labels = labels.clone();
        labels.retain(|label, _| KEPT_LABELS.contains(&label.as_str()));
        Self { name: name.trim_start_matches('/').to_owned(), labels }
    }
}

impl Project {
    /// Label with the name of a project in Compose.
    pub const COMPOSE_LABEL: &str = "com.docker.compose.project";

    /// Returns the name of the container of a service. It begins with `prefix` only in a project
    /// without a [`compose_name`](Self::compose_name).
    #[must_use]
    pub fn container_name(&self, prefix: &str, service: &str) -> String {
        let Some(project) = &self.compose_name else { return format!("{prefix}-{service}") };

        let given_name = self.services.get(service).and_then(|service| {
            let adopted_name = service.adopted.as_ref().map(|adopted| &adopted.name);
            service.container_name.as_ref().or(adopted_name)
        });
        given_name.cloned().unwrap_or_else(|| format!("{project}-{service}-1"))
    }

    /// Returns the labels by which Compose finds the container of a service.
    #[must_use]
    pub fn compose_labels(&self, service: &str) -> BTreeMap<String, String> {
        let Some(project) = &self.compose_name else { return BTreeMap::new() };

        let labels = [
            (Self::COMPOSE_LABEL, project.as_str()),
            ("com.docker.compose.service", service),
            ("com.docker.compose.container-number", "1"),
            ("com.docker.compose.oneoff", "False"),
            // Compose overlooks a container without this label.
            ("com.docker.compose.config-hash", "covey"),
        ];
        let labels = labels.into_iter().map(|(label, value)| (label.to_owned(), value.to_owned()));
        let adopted = self.services.get(service).and_then(|service| service.adopted.as_ref());
        let kept = adopted.map(|adopted| AdoptedContainer::new(&adopted.name, &adopted.labels));
        labels.chain(kept.into_iter().flat_map(|kept| kept.labels)).collect()
    }
}

impl AgentSpec {
    /// Returns the project of an agent that has the names, networks and ports of Compose.
    #[must_use]
    pub fn compose_project(&self) -> Option<&Project> {
        let Runtime::Project(project) = &self.runtime else { return None };
        project.compose_name.is_some().then_some(project)
    }

    /// Gives the services the identities that they adopted in the `previous` version, unless their
    /// `container_name` has changed.
    pub fn inherit_containers(&mut self, previous: &Self) {
        let (Runtime::Project(project), Some(old)) =
            (&mut self.runtime, previous.compose_project())
        else {
            return;
        };

        for (name, service) in &mut project.services {
            if let Some(old) = old.services.get(name)
                && service.adopted.is_none()
                && service.container_name == old.container_name
            {
                service.adopted.clone_from(&old.adopted);
            }
        }
    }
}
