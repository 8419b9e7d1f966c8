//! Explains which service a starting project waits for, and whether clients can reach it meanwhile.

use std::time::Duration;

use covey_types::agent::{
    Project, ProjectService, ServiceNetwork, ServicePhase,
    wait::{ClientAccess, StartProgress},
};
use tokio::time::Instant;

use super::{ProjectContainers, is_ready};

/// Progress of a service towards its readiness.
#[derive(Debug, Default)]
pub(crate) struct Readiness {
    /// Description of the ports that have not answered in this run.
    pub(crate) silence: Option<String>,
    /// Time from which a health check that has never passed makes the service unhealthy.
    pub(crate) unhealthy_at: Option<Instant>,
    /// `true` once a port may have been open, in any run.
    pub(crate) may_listen: bool,
}

impl ProjectContainers {
    /// Records the progress of a service.
    pub(crate) fn update_readiness(&self, service: &str, change: impl FnOnce(&mut Readiness)) {
        change(self.readiness.lock().entry(service.to_owned()).or_default());
    }

    /// Returns the service that holds up the start, and the reason; `None` if all are ready.
    pub(crate) fn awaited_service(&self) -> Option<(String, String)> {
        // A service that merely waits for another service is blamed last.
        let (name, status) = self
            .statuses()
            .into_iter()
            .filter(|(_, status)| !is_ready(status))
            .min_by_key(|(_, status)| {
                (status.phase == ServicePhase::Waiting, status.fault.is_none())
            })?;

        let silence = self.readiness.lock().get(&name).and_then(|it| it.silence.clone());
        let reason = match (status.fault, silence) {
            (Some(fault), _) => format!("the service {name} is not ready: {fault}"),
            (None, Some(silence)) => silence,
            (None, None) if status.phase == ServicePhase::Waiting => {
                format!("the service {name} has not started yet")
            }
            (None, None) => format!("the service {name} is starting"),
        };
        Some((name, reason))
    }

    /// Describes a start whose timeout ends after `left`; `None` if all services are ready.
    pub(crate) fn start_progress(&self, left: Duration) -> Option<StartProgress> {
        let (name, reason) = self.awaited_service()?;
        let unhealthy_at = self.readiness.lock().get(&name).and_then(|it| it.unhealthy_at);
        let check_left = unhealthy_at.map(|at| at.saturating_duration_since(Instant::now()));

        Some(StartProgress { reason, left, check_left, access: self.access() })
    }

    fn access(&self) -> ClientAccess {
        let record = self.record();
        let Some(project) = record.project() else {
            return ClientAccess::Unknown;
        };
        let statuses = self.statuses();
        let readiness = self.readiness.lock();

        let mut highest = None;
        for (name, service) in &project.services {
            let is_unwatched = has_unwatched_entry(project, service);
            if service.ports.is_empty() && !is_unwatched {
                continue;
            }

            let access = if statuses.get(name).is_some_and(|it| it.phase == ServicePhase::Running) {
                ClientAccess::Open
            } else if is_unwatched || readiness.get(name).is_some_and(|it| it.may_listen) {
                ClientAccess::Unknown
            } else {
                ClientAccess::Closed
            };
            highest = highest.max(Some(access));
        }

        // A project without any port fetches its own work.
        highest.unwrap_or(ClientAccess::Unknown)
    }
}

/// Returns `true` if clients can reach a service other than by the ports that the node checks.
fn has_unwatched_entry(project: &Project, service: &ProjectService) -> bool {
    let has_shared_network = service.endpoints().iter().any(|(key, _)| {
        project.networks.get(*key).is_some_and(|network| {
            network.external || network.name.is_some() || network.driver.is_some()
        })
    });
    let bound_ports: usize = service
        .bindings
        .iter()
        .map(|binding| usize::from(binding.further) + 1)
        .sum();

    has_shared_network
        || bound_ports > service.ports.len()
        || !matches!(service.network, ServiceNetwork::Project | ServiceNetwork::None)
}
