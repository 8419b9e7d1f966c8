//! Single containers, as projects of one service.
//!
//! Such a *standalone* project is run by the same code as a stack, but is treated like a program:
//! the restart rule and the health checks of the agent apply, instead of those of the service.

use super::{Project, ProjectService, PublishedPort, ServiceCheck, ServiceNetwork};
use crate::{
    agent::{AgentSpec, Port, RestartPolicy, Runtime},
    secret::SecretName,
};

/// Name of the service of a single container.
const SERVICE_NAME: &str = "main";

impl Runtime {
    /// Returns the project that runs `service` as a single container.
    #[must_use]
    pub fn standalone(service: ProjectService) -> Self {
        let service = ProjectService {
            // Docker has addresses for only about 30 networks.
            network: ServiceNetwork::Bridge,
            // Each exit ends the instance, and so counts towards the restart limit of the agent.
            restart: RestartPolicy::Temporary,
            // The check of the image would fail with another command or port.
            health: ServiceCheck { test: vec!["NONE".to_owned()], ..ServiceCheck::default() },
            ..service
        };

        Self::Project(Project {
            services: [(SERVICE_NAME.to_owned(), service)].into(),
            standalone: true,
            ..Project::default()
        })
    }

    /// Returns the service of a single container; `None` for all other runtimes.
    #[must_use]
    pub fn standalone_service(&self) -> Option<&ProjectService> {
        match self {
            Self::Project(project) if project.standalone => project.services.values().next(),
            _ => None,
        }
    }

    /// Returns the service of a single container for a change; `None` for all other runtimes.
    pub fn standalone_service_mut(&mut self) -> Option<&mut ProjectService> {
        match self {
            Self::Project(project) if project.standalone => project.services.values_mut().next(),
            _ => None,
        }
    }

    /// Returns `true` for a single container with ports that the engine publishes. Clients reach
    /// these ports without passing the node.
    #[must_use]
    pub fn has_standalone_bindings(&self) -> bool {
        self.standalone_service().is_some_and(|service| !service.bindings.is_empty())
    }
}

impl Project {
    /// Returns `true` for a single container without volumes.
    #[must_use]
    pub fn is_disposable(&self) -> bool {
        self.standalone && self.services.values().all(|service| service.volumes.is_empty())
    }
}

impl AgentSpec {
    /// Adds a port at whose `number` a program or a single container listens.
    pub fn add_port(&mut self, mut port: Port) {
        if let Some(service) = self.runtime.standalone_service_mut() {
            // An HTTP port gets a free number on the computer, whereas a TCP port has the same
            // number everywhere.
            let target = if port.protocol.is_http() { port.number.take() } else { None };
            service.ports.push(PublishedPort { name: port.name.clone(), target });
        }
        self.ports.push(port);
    }

    /// Gives a secret to a program or a single container, unless it has that secret.
    pub fn add_secret(&mut self, secret: &SecretName) {
        if self.secrets.contains(secret) {
            return;
        }

        if let Some(service) = self.runtime.standalone_service_mut() {
            service.secrets.push(secret.clone());
        }
        self.secrets.push(secret.clone());
    }
}
