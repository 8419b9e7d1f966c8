//! Prepares the engine for a *release*, which hands a stack back to Docker Compose.
//!
//! The next `docker compose up` must find the same images and the same data. Named volumes only
//! need Compose's labels. Anonymous volumes need a *placeholder*: a container that never runs, and
//! from which Compose takes the volumes over when it recreates the service.

use std::{collections::BTreeMap, io};

use covey_types::agent::{Mount, Project};
use hyper::Method;
use serde_json::json;

use super::ComposeEngine;
use crate::runtime::container::project::image_volumes::unmounted_paths;

/// Label of a placeholder, with the name of its project.
pub(crate) const PLACEHOLDER_LABEL: &str = "covey.released";
/// Label of a volume that a release has created for an anonymous volume.
pub(super) const ANONYMOUS_LABEL: &str = "covey.anonymous";
/// Entry point of a placeholder. No such program exists, so `docker compose start` fails with an
/// error that quotes this path, which tells the user what to do instead.
const PLACEHOLDER_PROGRAM: &str = "/released-by-covey/use-docker-compose-up";

impl ComposeEngine {
    /// Returns a copy of the project that also lists the anonymous volumes that its images declare.
    /// Each anonymous volume gets a name under which it can be created in the engine.
    ///
    /// # Errors
    ///
    /// The engine lacks an image.
    pub async fn with_all_volumes(&self, original: &Project) -> io::Result<Project> {
        let mut project = original.clone();
        for (name, service) in &mut project.services {
            let found = self
                .0
                .find_image(&service.pinned_image())
                .await
                .map_err(io::Error::other)?;
            let Some(image) = found else {
                return Err(io::Error::other(format!("the image {} is missing", service.image)));
            };
            let route = format!("/images/{}/json", image.id);
            let description = self.0.get(&route).await.map_err(io::Error::other)?;

            for path in unmounted_paths(&description, service) {
                service
                    .volumes
                    .push(format!("{}:{path}", Mount::anonymous_name(name, &path)));
            }
        }

        let prefix = original.compose_name.as_deref().unwrap_or_default();
        for source in anonymous_sources(&project) {
            let name = format!("{prefix}_{source}");
            let record = project.mounts.entry(source).or_default();
            record.volume.get_or_insert(name);
        }

        Ok(project)
    }

    /// Creates the empty volume that Compose expects for a `source` of a project.
    ///
    /// # Errors
    ///
    /// The engine refuses the volume.
    pub async fn create_volume(&self, project: &Project, source: &str) -> io::Result<()> {
        let is_anonymous = anonymous_sources(project).iter().any(|name| name == source);
        let labels = if is_anonymous {
            json!({ ANONYMOUS_LABEL: source })
        } else {
            json!({
                Project::COMPOSE_LABEL: project.compose_name,
                "com.docker.compose.volume": source,
            })
        };

        let volume = json!({ "Name": project.engine_source(source), "Labels": labels });
        self.0
            .call(Method::POST, "/volumes/create", Some(&volume))
            .await
            .map_err(io::Error::other)?;
        Ok(())
    }

    /// Creates a plain network as `docker network create` does, unless it exists.
    ///
    /// # Errors
    ///
    /// The engine refuses the network.
    pub async fn create_network(&self, name: &str) -> io::Result<()> {
        let networks: Vec<serde_json::Value> =
            self.0.get("/networks").await.map_err(io::Error::other)?;
        if networks
            .iter()
            .any(|network| network.get("Name").is_some_and(|it| it == name))
        {
            return Ok(());
        }

        let request = json!({ "Name": name });
        self.0
            .change("/networks/create", &request)
            .await
            .map_err(io::Error::other)
    }

    /// Deletes a volume with its files, if it exists.
    ///
    /// # Errors
    ///
    /// A container uses the volume.
    pub async fn remove_volume(&self, name: &str) -> io::Result<()> {
        self.delete(&format!("/volumes/{name}")).await
    }

    /// Points the tags of a project to its pinned images, and leaves a placeholder for each service
    /// with anonymous volumes: Compose finds those only in a container that it recreates.
    ///
    /// # Errors
    ///
    /// The engine lacks an image, or a container has the name of a placeholder.
    pub async fn hand_over(&self, project: &Project) -> io::Result<()> {
        for (name, service) in &project.services {
            self.0
                .hand_over_image(&service.pinned_image())
                .await
                .map_err(io::Error::other)?;

            let mut binds = Vec::new();
            for Mount { source, target, .. } in anonymous_mounts(project, name) {
                binds.push(format!("{}:{target}", project.engine_source(source)));
            }
            if binds.is_empty() {
                continue;
            }

            let body = json!({
                "Image": service.image,
                "Entrypoint": [PLACEHOLDER_PROGRAM],
                "Labels": placeholder_labels(project, name),
                "HostConfig": { "Binds": binds, "NetworkMode": "none" },
            });
            // The prefix matters only for a project without a Compose name.
            let no_prefix = "";
            let container = project.container_name(no_prefix, name);
            self.0.create(&container, &body).await.map_err(io::Error::other)?;
        }

        Ok(())
    }

    /// Removes the placeholders of a project, but not their volumes.
    ///
    /// # Errors
    ///
    /// The engine does not answer.
    pub async fn remove_placeholders(&self, project: &str) -> io::Result<()> {
        for entry in self.container_entries().await? {
            if entry.label(PLACEHOLDER_LABEL) == Some(project) {
                self.delete(&format!("/containers/{}", entry.id)).await?;
            }
        }

        Ok(())
    }
}

/// Returns the names that `project` has for the anonymous volumes of all its services.
fn anonymous_sources(project: &Project) -> Vec<String> {
    project
        .services
        .keys()
        .flat_map(|service| anonymous_mounts(project, service))
        .map(|mount| mount.source.to_owned())
        .collect()
}

/// Returns the mounts of the anonymous volumes of one service.
fn anonymous_mounts<'a>(project: &'a Project, service: &str) -> Vec<Mount<'a>> {
    let Some(definition) = project.services.get(service) else {
        return Vec::new();
    };

    definition
        .volumes
        .iter()
        .map(|text| Mount::parse(text))
        .filter(|mount| mount.source == Mount::anonymous_name(service, mount.target))
        .collect()
}

fn placeholder_labels(project: &Project, service: &str) -> BTreeMap<String, String> {
    let mut labels = project.compose_labels(service);
    labels.insert(PLACEHOLDER_LABEL.to_owned(), project.compose_name.clone().unwrap_or_default());
    // No file has this hash, so Compose recreates the container.
    labels.insert("com.docker.compose.config-hash".to_owned(), "released".to_owned());
    // Compose 1 crashes on a container without a version.
    labels.insert("com.docker.compose.version".to_owned(), "2.0.0".to_owned());
    labels
}
