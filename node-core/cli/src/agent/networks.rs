//! Table of the container names, networks and published ports of a stack.

use covey_types::agent::{Project, ProjectService, Runtime, ServiceNetwork};

use crate::out::table;

/// Placeholder for the prefix of container and network names, which compose stacks do not use.
const NO_PREFIX: &str = "";

/// Returns one row for each service; `None` for an agent that is not a compose stack.
pub(super) fn network_table(runtime: &Runtime) -> Option<String> {
    let Runtime::Project(project @ Project { compose_name: Some(_), .. }) = runtime else {
        return None;
    };

    let mut rows = Vec::new();
    for (name, service) in &project.services {
        let bindings: Vec<String> = service.bindings.iter().map(ToString::to_string).collect();
        let ports = if bindings.is_empty() {
            "-".to_owned()
        } else {
            bindings.join(", ")
        };
        rows.push(vec![project.container_name(NO_PREFIX, name), networks(project, service), ports]);
    }

    Some(table(&["CONTAINER", "NETWORKS", "PORTS"], &rows))
}

/// Lists the networks of a service, or its network mode in the notation of Compose.
fn networks(project: &Project, service: &ProjectService) -> String {
    match &service.network {
        ServiceNetwork::Project => service
            .endpoints()
            .into_iter()
            .map(|(key, _)| project.network_name(NO_PREFIX, key))
            .collect::<Vec<_>>()
            .join(", "),
        ServiceNetwork::Bridge => "bridge".to_owned(),
        ServiceNetwork::Host => "host".to_owned(),
        ServiceNetwork::None => "none".to_owned(),
        ServiceNetwork::Service(name) => format!("service:{name}"),
        ServiceNetwork::Container(name) => format!("container:{name}"),
    }
}
