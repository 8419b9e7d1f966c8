//! Keeps stopped copies of the containers that Covey has replaced when it adopted their project.
//!
//! Compose finds containers by their labels, which cannot change. Even under another name, an old
//! container would be started by `docker compose up` next to Covey's container, and be deleted by
//! `down`. So each container is *parked*: replaced by a copy in another project, with the same
//! settings, volumes and written files. The copies are removed after a week.

use std::{collections::BTreeMap, io, time::Duration};

use covey_os::clock;
use covey_types::agent::{ComposeMount, Project};
use hyper::Method;
use serde_json::{Map, Value, json};
use tokio::time::timeout;

use super::{
    ComposeEngine, OldContainer, PLACEHOLDER_LABEL,
    description::{field, mounts},
    switch::PIDS_FENCE,
};
use crate::runtime::container::engine::{EngineError, no_response, read};

/// Label of a parked container. Its value is the image with the written files, or empty.
pub(crate) const PARKED_LABEL: &str = "covey.parked";
/// Suffix for the names of a parked container and of its project.
const PARKED_SUFFIX: &str = "-before-covey";
/// Time for which parked containers are kept.
const RETENTION: Duration = Duration::from_hours(7 * 24);
/// Timeout for saving the written files of a container: some gigabytes on an SD card.
const COMMIT_TIMEOUT: Duration = Duration::from_hours(1);

impl ComposeEngine {
    /// Replaces containers by their parked copies.
    ///
    /// # Errors
    ///
    /// The engine refuses a step. No container is removed before all have their copies.
    pub async fn park(&self, containers: &[OldContainer]) -> io::Result<()> {
        for container in containers {
            self.create_parked_copy(container, containers)
                .await
                .map_err(io::Error::other)?;
        }

        for container in containers.iter().rev() {
            // The container was stopped before, but with Podman, Compose or a reboot may have
            // started it again.
            let _reported_by_the_removal = self.0.stop(&container.id, container.stop_grace).await;
            self.delete(&format!("/containers/{}", container.id)).await?;
        }

        Ok(())
    }

    /// Removes the parked containers that are older than a week and do not run, but no volume.
    ///
    /// # Errors
    ///
    /// The engine refuses a removal.
    pub async fn remove_expired(&self) -> io::Result<()> {
        let now_s = clock::wall().0 / 1_000;
        let cutoff_s = now_s.saturating_sub(RETENTION.as_secs());

        // A failure does not keep the other containers from being removed. The first is returned.
        let mut result = Ok(());
        for entry in self.container_entries().await? {
            let Some(image) = entry.label(PARKED_LABEL) else {
                continue;
            };
            if entry.created > cutoff_s || entry.is_active() {
                continue;
            }

            tracing::debug!(container = %entry.id, "removing an expired parked container");
            result = result.and(self.delete(&format!("/containers/{}", entry.id)).await);
            if !image.is_empty() {
                result = result.and(self.delete(&format!("/images/{image}?noprune=true")).await);
            }
        }

        result
    }

    /// Deletes an object of the engine, if it exists. The engine refuses one that is in use.
    pub(super) async fn delete(&self, path: &str) -> io::Result<()> {
        match self.0.call(Method::DELETE, path, None).await {
            Ok(_) | Err(EngineError::Missing(_)) => Ok(()),
            Err(error) => Err(io::Error::other(error)),
        }
    }

    /// Creates the parked copy of `old`, which is one of the containers `all`.
    async fn create_parked_copy(
        &self,
        old: &OldContainer,
        all: &[OldContainer],
    ) -> Result<(), EngineError> {
        let name = parked_name(old);
        let description: Value = match self.0.get(&format!("/containers/{}/json", old.id)).await {
            // An earlier attempt may have removed the container already.
            Err(EngineError::Missing(_)) => return Ok(()),
            result => result?,
        };

        // A placeholder (see `release`) has never run, so there is nothing to keep. And if a
        // container has the copy's name, an earlier attempt has made the copy already.
        let mut labels: BTreeMap<String, String> = field(&description, "/Config/Labels");
        if labels.contains_key(PLACEHOLDER_LABEL) || self.0.state(&name).await.is_ok() {
            return Ok(());
        }

        let saved_image = self.save_written_files(&old.id).await?;
        labels.insert(PARKED_LABEL.to_owned(), saved_image.clone().unwrap_or_default());
        for label in [Project::COMPOSE_LABEL, "io.podman.compose.project"] {
            if let Some(project) = labels.get_mut(label) {
                project.push_str(PARKED_SUFFIX);
            }
        }
        let image = saved_image.unwrap_or_else(|| field(&description, "/Image"));

        // The engine's list of volumes would only add details that are not used here.
        let mut binds = Vec::new();
        for ComposeMount { source, target, is_writable, .. } in mounts(&description, &[]) {
            let access = if is_writable { "rw" } else { "ro" };
            binds.push(format!("{source}:{target}:{access}"));
        }

        let essentials = json!({
            "Image": image,
            "Labels": labels,
            "Entrypoint": description.pointer("/Config/Entrypoint"),
            "Cmd": description.pointer("/Config/Cmd"),
            "Env": description.pointer("/Config/Env"),
            "User": description.pointer("/Config/User"),
            "HostConfig": { "Binds": binds },
        });

        // Try a copy with all settings first. An engine may refuse settings that it has reported
        // itself; the copy then gets only the essentials, because its files matter most.
        if let Err(error) = self.0.create(&name, &full_copy(&description, &essentials, all)).await {
            tracing::warn!(container = %name, %error, "parked without its ports and networks");
            self.0.create(&name, &essentials).await?;
        }

        Ok(())
    }

    /// Makes an image of a container, and returns its id; `None` if it has written no file.
    async fn save_written_files(&self, id: &str) -> Result<Option<String>, EngineError> {
        if self.0.written_paths(id).await.is_ok_and(|paths| paths.is_empty()) {
            return Ok(None);
        }

        let path = format!("/commit?container={id}&pause=false");
        let config = json!({});
        let commit = async {
            let response = self.0.request(Method::POST, &path, Some(&config)).await?;
            read(response).await
        };
        let body = timeout(COMMIT_TIMEOUT, commit).await.map_err(no_response)??;

        let image: Value = serde_json::from_slice(&body).map_err(no_response)?;
        Ok(Some(field(&image, "/Id")))
    }
}

/// Returns the name of the copy. The id distinguishes it from the copy of an earlier adoption.
fn parked_name(container: &OldContainer) -> String {
    format!("{}{PARKED_SUFFIX}-{:.6}", container.name, container.id)
}

/// Returns the request for a container like the described one, in its first network and without a
/// restart policy. The fields of `essentials` take precedence.
fn full_copy(description: &Value, essentials: &Value, all: &[OldContainer]) -> Value {
    // The empty JSON pointer selects all of `essentials`.
    let mut body: Map<String, Value> = field(description, "/Config");
    body.extend(field::<Map<String, Value>>(essentials, ""));

    let mut host: Map<String, Value> = field(description, "/HostConfig");
    for key in ["Links", "Mounts", "RestartPolicy", "VolumesFrom"] {
        host.remove(key);
    }
    // Podman reports the limits under names that it refuses.
    host.remove("Ulimits");

    // `switch` has added `PIDS_FENCE` to the process limit to keep the old container from starting.
    // The copy gets the original limit.
    let pids = field::<i64>(description, "/HostConfig/PidsLimit") % PIDS_FENCE;
    host.insert("PidsLimit".to_owned(), pids.into());
    host.extend(field::<Map<String, Value>>(essentials, "/HostConfig"));

    // If the container shared the network of another one, the copies do the same.
    let network: String = field(description, "/HostConfig/NetworkMode");
    if let Some(owner) = all.iter().find(|owner| network == format!("container:{}", owner.id)) {
        host.insert("NetworkMode".to_owned(), format!("container:{}", parked_name(owner)).into());
        body.remove("ExposedPorts");
        body.remove("Hostname");
    }

    let aliases = description.pointer(&format!("/NetworkSettings/Networks/{network}/Aliases"));
    if let Some(aliases) = aliases {
        let endpoints = json!({ "EndpointsConfig": { network: { "Aliases": aliases } } });
        body.insert("NetworkingConfig".to_owned(), endpoints);
    }

    body.insert("HostConfig".to_owned(), host.into());
    body.into()
}
