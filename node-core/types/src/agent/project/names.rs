//! Names and labels by which the engine, Compose and scripts know the containers of a project.
//!
//! A stack from a compose file gets the names and labels that Compose would give it, so that
//! existing commands and scripts keep working. A service that Covey has *adopted* from Compose
//! keeps the name and the labels of its original container.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::Project;
use crate::agent::{AgentSpec, Runtime};

/// Labels that we keep from an adopted container, because only Compose can compute them. With them,
/// `docker compose up` leaves the container alone for as long as the file is unchanged.
const KEPT_LABELS: [&str; 6] = [
    "com.docker.compose.config-hash",
    "com.docker.compose.depends_on",
    "com.docker.compose.project.config_files",
    "com.docker.compose.project.environment_file",
    "com.docker.compose.project.working_dir",
    "com.docker.compose.version",
];

/// Name and labels of the container that ran a service before Covey adopted it from Compose.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AdoptedContainer {
    /// Name in the engine. It may differ from the name that we would choose, because Compose 1 and
    /// podman-compose join the parts with `_` instead of `-`.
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
        let Some(project) = &self.compose_name else {
            return format!("{prefix}-{service}");
        };

        if let Some(settings) = self.services.get(service) {
            if let Some(name) = &settings.container_name {
                return name.clone();
            }
            if let Some(adopted) = &settings.adopted {
                return adopted.name.clone();
            }
        }

        format!("{project}-{service}-1")
    }

    /// Returns the labels by which Compose finds the container of a service.
    #[must_use]
    pub fn compose_labels(&self, service: &str) -> BTreeMap<String, String> {
        let Some(project) = &self.compose_name else {
            return BTreeMap::new();
        };

        let defaults = [
            (Self::COMPOSE_LABEL, project.as_str()),
            ("com.docker.compose.service", service),
            ("com.docker.compose.container-number", "1"),
            ("com.docker.compose.oneoff", "False"),
            // Compose ignores a container without this label, so we set a placeholder value.
            ("com.docker.compose.config-hash", "covey"),
        ];
        let mut labels = BTreeMap::new();
        for (label, value) in defaults {
            labels.insert(label.to_owned(), value.to_owned());
        }

        if let Some(settings) = self.services.get(service)
            && let Some(adopted) = &settings.adopted
        {
            for (label, value) in &adopted.labels {
                if KEPT_LABELS.contains(&label.as_str()) {
                    labels.insert(label.clone(), value.clone());
                }
            }
        }

        labels
    }
}

impl AgentSpec {
    /// Returns the agent's project if it has a `compose_name`, and so follows Compose's conventions
    /// for names, networks and ports.
    #[must_use]
    pub fn compose_project(&self) -> Option<&Project> {
        match &self.runtime {
            Runtime::Project(project) if project.compose_name.is_some() => Some(project),
            _ => None,
        }
    }

    /// Carries each service's adopted name and labels over from the `previous` version, unless its
    /// `container_name` has changed.
    pub fn inherit_containers(&mut self, previous: &Self) {
        let Runtime::Project(project) = &mut self.runtime else {
            return;
        };
        let Some(old_project) = previous.compose_project() else {
            return;
        };

        for (name, service) in &mut project.services {
            if let Some(old) = old_project.services.get(name)
                && service.adopted.is_none()
                && service.container_name == old.container_name
            {
                service.adopted.clone_from(&old.adopted);
            }
        }
    }
}
