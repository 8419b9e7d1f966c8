//! Table of the container names, networks and published ports of a stack.

use covey_types::agent::{Project, ProjectService, Runtime, ServiceNetwork};

use crate::out::table;

/// Returns one row for each service; `None` for an agent that is no compose stack.
pub(super) fn network_table(runtime: &Runtime) -> Option<String> {
    let Runtime::Project(project @ Project { compose_name: Some(_), .. }) = runtime else {
        return None;
    };

    let row = |(name, service): (&String, &ProjectService)| {
        let ports: Vec<String> = service.bindings.iter().map(ToString::to_string).collect();
        let ports = if ports.is_empty() { "-".to_owned() } else { ports.join(", ") };
        vec![project.container_name("", name), networks(project, service), ports]
    };
    let rows: Vec<_> = project.services.iter().map(row).collect();
    Some(table(&["CONTAINER", "NETWORKS", "PORTS"], &rows))
}

fn networks(project: &Project, service: &ProjectService) -> String {
    match &service.network {
        ServiceNetwork::Project => {
            let keys = service.endpoints().into_iter().map(|(key, _)| key);
            keys.map(|key| project.network_name("", key)).collect::<Vec<_>>().join(", ")
        }
        ServiceNetwork::Bridge => "bridge".to_owned(),
        ServiceNetwork::Host => "host".to_owned(),
        ServiceNetwork::None => "none".to_owned(),
        ServiceNetwork::Service(name) => format!("service:{name}"),
        ServiceNetwork::Container(name) => format!("container:{name}"),
    }
}
