//! Stops the containers of Compose when Covey adopts their project, and restores them on failure.
//!
//! The old containers must not run next to Covey's, because both use the same data. Each therefore
//! loses its restart policy, is stopped and renamed, and gets a *fence*: a process limit so high
//! that the container cannot start. All of this can be undone from an `OldContainer` record.

use std::{io, time::Duration};

use covey_types::agent::{ComposeContainer, Project, ProjectService, ServiceHook};
use futures::future::join_all;
use hyper::Method;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{ComposeEngine, description::field};
use crate::runtime::container::engine::{EngineError, NODE_LABEL, no_response};

/// Suffix for the name of an old container, which frees the original name for Covey's container.
pub(crate) const RENAMED_SUFFIX: &str = "-being-adopted";
/// Amount that is added to an old container's process limit. Linux refuses limits above 2^22, so
/// the container cannot start. Docker offers no other way to block a start without recreating it.
pub(super) const PIDS_FENCE: i64 = 1 << 40;
/// Time for the `post_start` hooks of a restored container: as long as a stack has for its start.
const POST_START_TIMEOUT: Duration = Duration::from_mins(5);

/// Container of Compose, with all that is needed to bring it back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OldContainer {
    pub(super) id: String,
    pub(super) name: String,
    /// Name of the restart policy, and its maximum number of attempts.
    restart: (String, u32),
    was_running: bool,
    /// Position in the order of the start; containers of one stage stop together.
    stage: Option<usize>,
    pub(super) stop_grace: Duration,
    /// Hooks of the service. Compose runs them, not the engine, so Covey does in Compose's place.
    #[serde(default)]
    post_start: Vec<ServiceHook>,
    #[serde(default)]
    pre_stop: Vec<ServiceHook>,
}

impl OldContainer {
    /// Returns the records of `containers`, in the order in which `project` starts its services.
    #[must_use]
    pub fn list(containers: &[ComposeContainer], project: &Project) -> Vec<Self> {
        let stages = project.stages();

        let mut records = Vec::new();
        for container in containers {
            let service = project.services.get(&container.service);
            records.push(Self {
                id: container.id.clone(),
                name: container.name.clone(),
                restart: container.restart.clone(),
                was_running: container.is_active(),
                stage: stages
                    .iter()
                    .position(|stage| stage.contains(&container.service.as_str())),
                stop_grace: service.unwrap_or(&ProjectService::default()).stop_grace(),
                post_start: service.map(|it| it.post_start.clone()).unwrap_or_default(),
                pre_stop: service.map(|it| it.pre_stop.clone()).unwrap_or_default(),
            });
        }

        records.sort_by_key(|record| record.stage);
        records
    }
}

impl ComposeEngine {
    /// Stops containers so that neither a boot nor Compose restarts them, and frees their names.
    ///
    /// # Errors
    ///
    /// The engine refuses a step; [`Self::bring_back`] undoes the earlier ones.
    pub async fn make_way(&self, containers: &[OldContainer]) -> io::Result<()> {
        for container in containers {
            let max_attempts = 0;
            self.set_restart(container, "no", max_attempts)
                .await
                .map_err(io::Error::other)?;
        }

        // The reverse order of the start stops each service before the services that it needs.
        for stage in containers.chunk_by(|a, b| a.stage == b.stage).rev() {
            let stops: Vec<_> = stage.iter().map(|old| self.stop_and_rename(old)).collect();
            for result in join_all(stops).await {
                result.map_err(io::Error::other)?;
            }
        }

        Ok(())
    }

    /// Restores the names and restart policies of containers, and starts those that were running.
    /// Returns a message for each container that the engine refuses to restore. These are not
    /// errors, because a retry would not help.
    ///
    /// # Errors
    ///
    /// The engine does not answer.
    pub async fn bring_back(&self, containers: &[OldContainer]) -> io::Result<Vec<String>> {
        let mut refusals = Vec::new();
        for container in containers {
            match self.restore(container).await {
                Ok(()) => {}
                Err(error @ EngineError::NoResponse(_)) => return Err(io::Error::other(error)),
                Err(error) => refusals.push(format!("{}: {error}", container.name)),
            }
        }

        Ok(refusals)
    }

    /// Runs hooks of a container that was running. A failure is no reason to leave a stack half
    /// switched, so it is only logged, and without its cause, which may quote a secret.
    async fn run_hooks(&self, container: &OldContainer, hooks: &[ServiceHook], limit: Duration) {
        if container.was_running && self.0.run_hooks(&container.id, hooks, limit).await.is_err() {
            tracing::warn!(container = %container.name, "a hook of the compose file failed");
        }
    }

    async fn stop_and_rename(&self, container: &OldContainer) -> Result<(), EngineError> {
        self.run_hooks(container, &container.pre_stop, container.stop_grace)
            .await;
        self.0.stop(&container.id, container.stop_grace).await?;
        self.set_fence(container, PIDS_FENCE).await?;
        self.set_name(container, &format!("{}{RENAMED_SUFFIX}", container.name))
            .await
    }

    async fn restore(&self, container: &OldContainer) -> Result<(), EngineError> {
        let (policy, attempts) = &container.restart;
        let no_fence = 0;
        self.set_fence(container, no_fence).await?;
        self.free_name(&container.name).await?;
        self.set_name(container, &container.name).await?;
        self.set_restart(container, policy, *attempts).await?;

        if container.was_running {
            // If the node crashed during the adoption, the engine may still be stopping the
            // container, and would ignore a start. Stopping it again waits for that to finish.
            self.0.stop(&container.id, container.stop_grace).await?;
            self.0.start(&container.id).await?;
            self.run_hooks(container, &container.post_start, POST_START_TIMEOUT)
                .await;
        }
        Ok(())
    }

    /// Makes `name` available again. One of Covey's stopped containers may still have it, for
    /// example after a reboot, and is then renamed.
    async fn free_name(&self, name: &str) -> Result<(), EngineError> {
        let Some(found) = self.0.find_container(name).await? else {
            return Ok(());
        };
        if found.label(NODE_LABEL).is_none() || found.is_running() {
            return Ok(());
        }

        match self.0.rename_ended(&found.id).await {
            Ok(()) | Err(EngineError::Missing(_)) => Ok(()),
            // The engine refuses while it is removing the container. This kind of error makes the
            // caller try again.
            Err(error) => Err(no_response(error)),
        }
    }

    /// Sets the process limit of a container to its own limit plus `fence`.
    async fn set_fence(&self, container: &OldContainer, fence: i64) -> Result<(), EngineError> {
        // Podman 4 lacks this request.
        if self.0.podman_version().await?.is_some() {
            return Ok(());
        }

        let path = format!("/containers/{}", container.id);
        let description: Value = self.0.get(&format!("{path}/json")).await?;
        let current_limit = field::<i64>(&description, "/HostConfig/PidsLimit").max(0);

        // The remainder drops a fence that is set already, so that this step can be repeated.
        let limit = current_limit % PIDS_FENCE + fence;
        if limit != current_limit {
            let body = json!({ "PidsLimit": limit });
            self.0.change(&format!("{path}/update"), &body).await?;
        }
        Ok(())
    }

    async fn set_name(&self, container: &OldContainer, name: &str) -> Result<(), EngineError> {
        let path = format!("/containers/{}", container.id);
        let description: Value = self.0.get(&format!("{path}/json")).await?;

        let current_name: String = field(&description, "/Name");
        if current_name.trim_start_matches('/') != name {
            self.0
                .call(Method::POST, &format!("{path}/rename?name={name}"), None)
                .await?;
        }
        Ok(())
    }

    /// Sets the restart policy of a container, unless it never had one.
    async fn set_restart(
        &self,
        container: &OldContainer,
        policy: &str,
        attempts: u32,
    ) -> Result<(), EngineError> {
        let (original_policy, _) = &container.restart;
        if original_policy.is_empty() || original_policy == "no" {
            return Ok(());
        }

        let body = json!({ "RestartPolicy": { "Name": policy, "MaximumRetryCount": attempts } });
        let path = format!("/containers/{}/update", container.id);
        match self.0.change(&path, &body).await {
            // Podman 4 lacks this request. If a boot then starts the old container, Covey does not
            // start its own.
            Ok(()) | Err(EngineError::Missing(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }
}
