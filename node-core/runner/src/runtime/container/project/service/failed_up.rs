//! Recovery of a service after a `docker compose up` that has failed halfway.
//!
//! A person may run `docker compose up` on a stack that Covey manages. Compose then replaces a
//! container, and waits for the services that it depends on to be healthy. But Covey turns the
//! engine's health check off for services that write data, so Compose gives up. The new container
//! has never started, so it has no files to lose, and can be removed.

use std::time::Duration;

use covey_types::agent::{ExitReason, LogStream, Project, ProjectService, ServiceCondition};
use hyper::Method;
use tokio::time::sleep;

use super::RunningService;
use crate::runtime::{
    container::{inspection::Inspection, project::volumes},
    stack_table::StackRecord,
};

/// Time for Compose to replace its other containers, and to start those that it can.
const COMPOSE_TIME: Duration = Duration::from_secs(30);

impl RunningService<'_> {
    /// Removes a replacement of this service that Compose cannot start.
    ///
    /// # Errors
    ///
    /// Once no container of Compose is left, returns an exit reason. This ends the project, so that
    /// its next start creates the missing container.
    pub(super) async fn undo_failed_up(&self) -> Result<(), ExitReason> {
        if self.stuck_replacement().await.is_none() {
            return Ok(());
        }

        sleep(COMPOSE_TIME).await;
        let Some(stuck) = self.stuck_replacement().await else {
            return Ok(());
        };

        // Without `force`, the engine keeps a container that has started meanwhile.
        let engine = &self.container.engine;
        if engine
            .call(Method::DELETE, &format!("/containers/{}", stuck.id), None)
            .await
            .is_err()
        {
            return Ok(());
        }

        let error = format!("`docker compose up` replaced {}, and did not start it", self.name);
        self.log.write(LogStream::Host, error.clone());

        let spec = self.project.context.spec;
        let may_start = volumes::check_writers(engine, spec, self.project.programs.node)
            .await
            .is_ok();
        if may_start {
            Err(ExitReason::NotStarted { error })
        } else {
            Ok(())
        }
    }

    /// Returns the container that Compose has created in place of this service, but cannot start.
    async fn stuck_replacement(&self) -> Option<Inspection> {
        let project = self.project.project;
        let record = self.containers().record();
        if !waits_for_healthy_writer(project, &record) {
            return None;
        }

        let name = project.container_name(&record.prefix, self.name);
        let Ok(Some(found)) = self.container.engine.find_container(&name).await else {
            return None;
        };

        let is_replacement =
            found.label(Project::COMPOSE_LABEL)? == project.compose_name.as_ref()?;
        if is_replacement && found.started_ns().is_none() {
            Some(found)
        } else {
            None
        }
    }
}

/// Returns `true` if some service waits for another to be healthy, and that other service is active
/// and writes data. This is the case in which Compose gives up.
fn waits_for_healthy_writer(project: &Project, record: &StackRecord) -> bool {
    project
        .services
        .values()
        .flat_map(ProjectService::prerequisites)
        .filter(|(_, condition)| *condition == ServiceCondition::Healthy)
        .filter_map(|(name, _)| record.services.get(name))
        .any(|entry| entry.halt.is_none() && !entry.data_paths.is_empty())
}
