//! Discovery of the projects of Compose, by the labels of containers and volumes.
//!
//! The engine has no list of projects; Compose only labels each object with its project's name.
//! Two other kinds of containers may have that label, and are left out here: Covey's own, and the
//! stopped copies that Covey keeps of the containers that it has replaced (see `parking`).

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
};

use covey_types::{
    Name,
    agent::{ComposeContainer, Project},
};
use serde::Deserialize;
use serde_json::Value;

use super::{ComposeEngine, ONE_OFF_LABEL, parking::PARKED_LABEL};
use crate::runtime::container::engine::NODE_LABEL;

/// Project of which the engine has containers or volumes.
#[derive(Clone, Debug, Default)]
pub struct ComposeProject {
    /// Labels of the newest container; empty after `docker compose down`.
    pub labels: BTreeMap<String, String>,
    /// Number of containers, stopped ones included.
    pub containers: u32,
    /// Number of containers that run.
    pub running: u32,
}

/// Entry of the engine's list of containers.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(super) struct ContainerEntry {
    pub(super) id: String,
    /// Time of the creation, in seconds since the Unix epoch.
    pub(super) created: u64,
    names: Vec<String>,
    state: String,
    labels: Option<BTreeMap<String, String>>,
    host_config: Value,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct VolumeList {
    volumes: Option<Vec<VolumeEntry>>,
}

/// Entry of the engine's list of volumes.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(super) struct VolumeEntry {
    pub(super) name: String,
    pub(super) options: Option<BTreeMap<String, String>>,
    labels: Option<BTreeMap<String, String>>,
}

impl ComposeEngine {
    /// Returns the projects by name. The volumes of adopted stacks count too.
    ///
    /// # Errors
    ///
    /// The engine does not answer.
    pub async fn projects(&self) -> io::Result<BTreeMap<String, ComposeProject>> {
        let mut projects = BTreeMap::<String, ComposeProject>::new();
        for entry in self.container_entries().await? {
            let Some(name) = entry.project() else { continue };

            let project = projects.entry(name.to_owned()).or_default();
            project.containers += 1;
            if entry.is_active() {
                project.running += 1;
            }
            // The entries come oldest first, so the labels of the newest container remain.
            project.labels = entry.labels.unwrap_or_default();
        }

        // After `docker compose down`, only the volumes of a project are left. Such a project gets
        // an empty entry, so that it is still listed.
        for volume in self.volume_entries().await? {
            if let Some(name) = volume.label(Project::COMPOSE_LABEL) {
                projects.entry(name.to_owned()).or_default();
            }
        }

        Ok(projects)
    }

    /// Returns the containers of a project's services, oldest first.
    ///
    /// # Errors
    ///
    /// The engine does not answer.
    pub async fn containers(&self, project: &str) -> io::Result<Vec<ComposeContainer>> {
        let (own, others): (Vec<_>, Vec<_>) = self
            .container_entries()
            .await?
            .into_iter()
            .partition(|entry| entry.project() == Some(project));
        let volumes = self.volume_entries().await?;

        let mut containers = Vec::new();
        for entry in own {
            let mut container =
                self.describe(&entry.id, &volumes).await.map_err(io::Error::other)?;
            for other in &others {
                if other.uses_network_of(&container) {
                    container.network_users.push(other.name().to_owned());
                }
            }
            containers.push(container);
        }

        Ok(containers)
    }

    /// Returns the containers that Covey has created for stacks, by the name of their agent.
    ///
    /// # Errors
    ///
    /// The engine does not answer.
    pub async fn own_containers(&self) -> io::Result<BTreeMap<Name, Vec<ComposeContainer>>> {
        let volumes = self.volume_entries().await?;

        let mut stacks = BTreeMap::<Name, Vec<_>>::new();
        for entry in self.container_entries().await? {
            let agent = entry.label("covey.agent").and_then(|name| Name::new(name).ok());
            if let (Some(agent), Some(_)) = (agent, entry.label(Project::COMPOSE_LABEL)) {
                let container = self.describe(&entry.id, &volumes).await;
                stacks
                    .entry(agent)
                    .or_default()
                    .push(container.map_err(io::Error::other)?);
            }
        }

        Ok(stacks)
    }

    /// Counts the containers that Covey has created for an agent, as `(running, total)`.
    ///
    /// # Errors
    ///
    /// The engine does not answer.
    pub async fn count_own(&self, agent: &Name) -> io::Result<(usize, usize)> {
        let mut entries = self.container_entries().await?;
        entries.retain(|entry| entry.label("covey.agent") == Some(agent.as_str()));

        let running = entries.iter().filter(|entry| entry.is_active()).count();
        Ok((running, entries.len()))
    }

    /// Returns the names of all volumes.
    ///
    /// # Errors
    ///
    /// The engine does not answer.
    pub async fn volumes(&self) -> io::Result<BTreeSet<String>> {
        Ok(self
            .volume_entries()
            .await?
            .into_iter()
            .map(|volume| volume.name)
            .collect())
    }

    /// Returns all containers, oldest first.
    pub(super) async fn container_entries(&self) -> io::Result<Vec<ContainerEntry>> {
        let mut entries: Vec<ContainerEntry> =
            self.0.containers(None).await.map_err(io::Error::other)?;
        entries.sort_by(|a, b| (a.created, &a.id).cmp(&(b.created, &b.id)));
        Ok(entries)
    }

    async fn volume_entries(&self) -> io::Result<Vec<VolumeEntry>> {
        let list: VolumeList = self.0.get("/volumes").await.map_err(io::Error::other)?;
        Ok(list.volumes.unwrap_or_default())
    }
}

impl ContainerEntry {
    pub(super) fn label(&self, name: &str) -> Option<&str> {
        self.labels.as_ref()?.get(name).map(String::as_str)
    }

    pub(super) fn is_active(&self) -> bool {
        ["running", "paused", "restarting"].contains(&self.state.as_str())
    }

    /// Returns the project's name, if Compose has created this container for one of its services.
    fn project(&self) -> Option<&str> {
        let is_of_covey = self.label(NODE_LABEL).is_some() || self.label(PARKED_LABEL).is_some();
        let is_one_off = self.label(ONE_OFF_LABEL) == Some("True");
        if is_of_covey || is_one_off {
            return None;
        }

        self.label(Project::COMPOSE_LABEL)
    }

    fn name(&self) -> &str {
        self.names.first().map_or("", |name| name.trim_start_matches('/'))
    }

    /// Returns `true` if this container would lose its network if `container` were replaced.
    fn uses_network_of(&self, container: &ComposeContainer) -> bool {
        // Covey recreates its own containers when their network changes.
        if !self.is_active() || self.label(NODE_LABEL).is_some() {
            return false;
        }

        let mode = self
            .host_config
            .get("NetworkMode")
            .and_then(Value::as_str)
            .unwrap_or_default();
        let Some(owner) = mode.strip_prefix("container:") else {
            return false;
        };
        owner == container.id || owner == container.name
    }
}

impl VolumeEntry {
    pub(super) fn label(&self, name: &str) -> Option<&str> {
        self.labels.as_ref()?.get(name).map(String::as_str)
    }
}
