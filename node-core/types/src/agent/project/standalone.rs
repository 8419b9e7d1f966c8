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
            // Docker has addresses for only about 30 networks, so single containers share the
            // default network instead of getting one each.
            network: ServiceNetwork::Bridge,
            // Each exit ends the instance, and so counts towards the restart limit of the agent.
            restart: RestartPolicy::Temporary,
            // The image's own health check would fail if the user has changed the command or port.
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

    /// Mutable version of [`Self::standalone_service`].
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
        self.standalone_service()
            .is_some_and(|service| !service.bindings.is_empty())
    }
}

impl Project {
    /// Returns `true` for a single container without volumes, which has no data to keep.
    #[must_use]
    pub fn is_disposable(&self) -> bool {
        self.standalone && self.services.values().all(|service| service.volumes.is_empty())
    }
}

impl AgentSpec {
    /// Adds a port to a program or a single container. `port.number` is where the program listens.
    pub fn add_port(&mut self, mut port: Port) {
        if let Some(service) = self.runtime.standalone_service_mut() {
            // For HTTP, the given number applies only inside the container. Clearing `port.number`
            // lets the node pick a free port on the computer. A TCP port has the same number
            // everywhere, so it needs no separate target.
            let target = if port.protocol.is_http() {
                port.number.take()
            } else {
                None
            };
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
