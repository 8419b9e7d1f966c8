//! Return of a service after a `docker compose up` that has failed halfway.
//!
//! Compose replaces a container, and then gives up because a service that writes data has no health
//! check in the engine. The replacement never starts, so it has no files to lose.

use std::time::Duration;

use covey_types::agent::{ExitReason, LogStream, Project, ProjectService, ServiceCondition};
use hyper::Method;
use tokio::time::sleep;

use super::RunningService;
use crate::runtime::container::{inspection::Inspection, project::volumes};

/// Time for Compose to replace its other containers, and to start those that it can.
const COMPOSE_TIME: Duration = Duration::from_secs(30);

impl RunningService<'_> {
    /// Removes a replacement of this service that Compose cannot start.
    ///
    /// # Errors
    ///
    /// Returns the reason to start the project again, once no container of Compose is left.
    pub(super) async fn undo_failed_up(&self) -> Result<(), ExitReason> {
        if self.stuck_replacement().await.is_none() {
            return Ok(());
        }
        sleep(COMPOSE_TIME).await;
        let Some(stuck) = self.stuck_replacement().await else { return Ok(()) };

        // Without `force`, the engine keeps a container that has started meanwhile.
        let engine = &self.container.engine;
        if engine.call(Method::DELETE, &format!("/containers/{}", stuck.id), None).await.is_err() {
            return Ok(());
        }
        let error = format!("`docker compose up` replaced {}, and did not start it", self.name);
        self.log.write(LogStream::Host, error.clone());

        let (spec, node) = (self.project.context.spec, self.project.programs.node);
        let may_start = volumes::check_writers(engine, spec, node).await.is_ok();
        if may_start { Err(ExitReason::NotStarted { error }) } else { Ok(()) }
    }

    async fn stuck_replacement(&self) -> Option<Inspection> {
        let (project, record) = (self.project.project, self.containers().record());
        project.services.values().flat_map(ProjectService::prerequisites).find(
            |(name, condition)| {
                let entry = record.services.get(*name);
                *condition == ServiceCondition::Healthy
                    && entry.is_some_and(|it| it.halt.is_none() && !it.data_paths.is_empty())
            },
        )?;

        let name = project.container_name(&record.prefix, self.name);
        let found = self.container.engine.find_container(&name).await.ok()??;
        let is_replacement =
            found.label(Project::COMPOSE_LABEL)? == project.compose_name.as_ref()?;
        (is_replacement && found.started_ns().is_none()).then_some(found)
    }
}
