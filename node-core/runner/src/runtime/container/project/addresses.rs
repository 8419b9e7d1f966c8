//! Restarts the services that may still use the former IP address of a replaced container.
//!
//! nginx, for one, looks up a name only at its start. Containers that an update replaces together
//! often swap their addresses, and Docker lets a client choose an address only in a network with a
//! configured subnet.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::agent::{LogStream, Project, ServiceAction, ServiceCondition};
use serde_json::Value;

use super::{ProjectContainers, RunningProject};

/// IP addresses by service; `None` if they are unknown.
pub(super) type ServiceAddresses = BTreeMap<String, Option<BTreeSet<String>>>;

/// Returns the addresses that the `kept` services know for the services that are replaced.
pub(super) async fn of_replaced(
    containers: &ProjectContainers,
    project: &Project,
    kept: &BTreeSet<String>,
) -> ServiceAddresses {
    let record = containers.record();
    let mut former = ServiceAddresses::new();

    for name in project.services.keys() {
        if kept.is_empty() || kept.contains(name) || !record.services.contains_key(name) {
            continue;
        }

        // After an update that never got ready, the others may know an even earlier address.
        let addresses = if record.has_started {
            read(containers, name).await
        } else {
            None
        };
        former.insert(name.clone(), addresses);
    }

    former
}

impl RunningProject<'_> {
    /// Waits for the replaced services, and restarts the clients of those whose address changed.
    pub(super) async fn restart_stale_clients(&self) {
        let mut moved = BTreeSet::new();
        for (name, former) in &self.former_addresses {
            self.containers.until(name, ServiceCondition::Healthy).await;

            // A set-up step that has finished has no address.
            let current = read(self.containers, name).await;
            if current != *former && current.is_some_and(|addresses| !addresses.is_empty()) {
                moved.insert(name.as_str());
            }
        }

        let statuses = self.containers.statuses();
        for name in self.project.stages().concat() {
            let runs = statuses.get(name).is_some_and(|status| status.phase.is_active());
            if !runs || !self.kept.contains(name) {
                continue;
            }
            let Some(server) = moved.iter().find(|it| may_call(self.project, name, it)) else {
                continue;
            };

            let log = self.log_of(name);
            log.write(
                LogStream::Host,
                format!("restarting, because {server} has a new IP address"),
            );
            if let Err(error) = self.containers.act(name, ServiceAction::Restart).await {
                log.write(LogStream::Host, error);
            }
        }
    }
}

/// Returns `true` if the service `client` may connect to the service `server`. Many proxies do not
/// declare that, so a service that publishes a web server's port counts too.
fn may_call(project: &Project, client: &str, server: &str) -> bool {
    project.services.get(client).is_some_and(|service| {
        let mut targets = service.bindings.iter().map(|binding| binding.target);
        service.depends_on.contains_key(server)
            || targets.any(|port| matches!(port, 80 | 443 | 8080 | 8443))
    })
}

/// Returns the addresses of a service in all its networks; `None` if the engine does not tell.
async fn read(containers: &ProjectContainers, service: &str) -> Option<BTreeSet<String>> {
    let path = format!("/containers/{}/json", containers.container(service).name);
    let description: Value = containers.engine.get(&path).await.ok()?;
    let networks = description.pointer("/NetworkSettings/Networks")?.as_object()?;

    let addresses = networks
        .values()
        .flat_map(|network| [network.get("IPAddress"), network.get("GlobalIPv6Address")])
        .filter_map(|address| address?.as_str())
        .filter(|address| !address.is_empty());
    Some(addresses.map(str::to_owned).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn dependants_and_proxies_are_clients_but_a_database_is_not() {
        let project = json!({ "services": {
            "api": { "image": "api" },
            "worker": { "image": "worker", "depends_on": { "api": "started" } },
            "proxy": { "image": "nginx", "bindings": [{ "target": 80 }] },
            "db": { "image": "db", "bindings": [{ "target": 5432 }] },
        } });
        let project: Project = serde_json::from_value(project).unwrap();

        let calls = ["worker", "proxy", "db"].map(|name| may_call(&project, name, "api"));

        assert_eq!(calls, [true, true, false]);
    }
}
