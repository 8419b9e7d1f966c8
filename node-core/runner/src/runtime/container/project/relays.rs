//! Numbers of a project's ports on this computer, and the ports that the node relays.
//!
//! For a [relayed port](RelayedPort), the engine publishes only a *private* number on loopback, and
//! the node listens at the number in the specification. The record of a stack has the private
//! numbers, so an instance that attaches to the containers finds them again.

use std::{collections::BTreeMap, io, net::IpAddr};

use covey_os::task::Task;
use covey_types::agent::{AgentSpec, Port, Project, RelayedPort, Runtime, ServiceNetwork};
use serde_json::Value;

use crate::{
    node_api::PortRelay,
    runtime::{
        container::engine::{Engine, EngineError},
        lifecycle::ProgramStartError,
        ports::{self, AssignedPort},
        resources::{RunContext, RuntimeResources},
        stack_table::StackRecord,
    },
};

/// Relayed port with its private number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct AssignedRelay<'a> {
    pub(super) port: RelayedPort<'a>,
    pub(super) private: u16,
}

/// Returns the key of a private number in the record of a service. No port has such a name.
pub(super) fn record_key(port: RelayedPort<'_>) -> String {
    format!("{}:{}", port.service, port.target)
}

/// Returns the numbers at which the containers of `record` publish ports, by name or key.
pub(super) fn kept_numbers(record: &StackRecord) -> BTreeMap<String, u16> {
    record
        .services
        .values()
        .flat_map(|service| service.ports.clone())
        .collect()
}

/// Chooses a number on this computer for each port of the agent, and for each relayed port. Ports
/// in `kept` keep their numbers.
pub(super) async fn assign<'a>(
    spec: &'a AgentSpec,
    project: &Project,
    kept: &BTreeMap<String, u16>,
) -> Result<(Vec<AssignedPort>, Vec<AssignedRelay<'a>>), ProgramStartError> {
    let mut probes = spec.ports.clone();
    for port in spec.relayed_ports() {
        probes.push(Port { name: record_key(port), ..Port::default() });
    }

    // `publish_project` checks that the requested numbers are free, which fails for a number that a
    // kept container holds. Such a port requests no number, and gets its old one back below.
    for probe in probes.iter_mut().filter(|probe| kept.contains_key(&probe.name)) {
        probe.number = None;
    }

    let mut ports = ports::publish_project(&probes, project).await?;
    let mut numbers = kept.clone();
    for (assigned, probe) in ports.iter_mut().zip(probes) {
        assigned.local.number = *numbers.entry(probe.name).or_insert(assigned.local.number);
    }
    ports.truncate(spec.ports.len());

    // The gateway and the health checks use the private numbers, so no response is held twice.
    let relays = with_numbers(spec, &numbers);
    for (assigned, port) in ports.iter_mut().zip(&spec.ports) {
        let number = project.bound_number(port).or(port.number);
        let Some((service, target)) = project.target_of(&port.name) else {
            continue;
        };

        let relay = relays.iter().find(|relay| {
            relay.port.service == service
                && Some(relay.port.number) == number
                && target.is_none_or(|target| target == relay.port.target)
        });
        if let Some(relay) = relay {
            assigned.relay(relay.port, relay.private);
        }
    }

    Ok((ports, relays))
}

/// Returns the relayed ports of `spec` that have a private number in `numbers`.
fn with_numbers<'a>(
    spec: &'a AgentSpec,
    numbers: &BTreeMap<String, u16>,
) -> Vec<AssignedRelay<'a>> {
    spec.relayed_ports()
        .into_iter()
        .filter_map(|port| Some(AssignedRelay { port, private: *numbers.get(&record_key(port))? }))
        .collect()
}

/// Makes the node listen at the relayed ports, until the returned tasks are dropped. The networks
/// of `record` must exist.
pub(super) async fn open(
    programs: &RuntimeResources,
    context: RunContext<'_>,
    engine: &Engine,
    record: &StackRecord,
    relays: &[AssignedRelay<'_>],
) -> io::Result<Vec<Task>> {
    if relays.is_empty() {
        return Ok(Vec::new());
    }

    let mut ports = Vec::new();
    for &AssignedRelay { port, private } in relays {
        let mut address = port.address;
        if address.is_none() {
            address = default_address(engine, record, port.service)
                .await
                .map_err(io::Error::other)?;
        }
        ports.push(PortRelay { address, number: port.number, private });
    }
    programs
        .agent_api
        .relay_ports(context.instance.identity(), ports)
        .await
}

/// Returns the address at which the engine would publish a port of `service` that names none;
/// `None`: all addresses.
async fn default_address(
    engine: &Engine,
    record: &StackRecord,
    service: &str,
) -> Result<Option<IpAddr>, EngineError> {
    let Runtime::Project(project) = &record.spec.runtime else {
        return Ok(None);
    };
    let Some(service) = project.services.get(service) else {
        return Ok(None);
    };

    let mut networks = Vec::new();
    if service.network == ServiceNetwork::Bridge {
        networks.push("bridge".to_owned());
    }
    for (key, _) in service.endpoints() {
        networks.push(project.network_name(&record.prefix, key));
    }

    let mut address = None;
    for network in networks {
        let path = format!("/networks/{network}");
        match engine.get::<Value>(&path).await {
            Ok(description) => address = address.or(binding_address(&description)),
            // Podman may know its default network under another name only.
            Err(EngineError::Missing(_)) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(address)
}

/// Reads the default address from the description of a network. Docker also reports the settings
/// `ip` and `default-network-opts` of `daemon.json` there.
pub(super) fn binding_address(network: &Value) -> Option<IpAddr> {
    let option = network.pointer("/Options/com.docker.network.bridge.host_binding_ipv4")?;
    let address: IpAddr = option.as_str()?.parse().ok()?;
    (address.is_ipv6() || !address.is_unspecified()).then_some(address)
}

/// Like [`open`], for the containers that an earlier instance has left running. They keep serving
/// while an update pulls its images.
pub(super) async fn open_kept(
    programs: &RuntimeResources,
    context: RunContext<'_>,
    engine: &Engine,
    record: &StackRecord,
) -> Vec<Task> {
    let relays = with_numbers(&record.spec, &kept_numbers(record));
    // The start reports the error later, if the new version still has that port.
    open(programs, context, engine, record, &relays)
        .await
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use covey_types::{
        Name,
        agent::{DataFolder, PortProtocol},
    };
    use serde_json::json;

    use super::*;

    #[test]
    fn network_may_restrict_ports_to_one_address() {
        let address_for = |option: &str| {
            let options = json!({ "com.docker.network.bridge.host_binding_ipv4": option });
            binding_address(&json!({ "Options": options }))
        };

        assert_eq!(address_for("127.0.0.1"), Some(IpAddr::from([127, 0, 0, 1])));
        assert_eq!(address_for("0.0.0.0"), None);
        assert_eq!(binding_address(&json!({ "Options": null })), None);
    }

    #[tokio::test]
    async fn relayed_port_has_one_private_number_that_outlasts_the_instance() {
        let app = json!({
            "ports": [{ "name": "web", "target": 7_777 }],
            "bindings": [{ "number": 81, "target": 7_777 }, { "number": 82, "target": 7_777 }],
        });
        let project: Project =
            serde_json::from_value(json!({ "services": { "app": app } })).unwrap();
        let port = Port { protocol: PortProtocol::Tcp, number: Some(81), ..Port::default() };
        let mut spec = project.clone().into_spec(Name::new("shop").unwrap(), vec![port]);
        spec.data = Some(DataFolder { synchronous: true, ..DataFolder::default() });

        let (ports, relays) = assign(&spec, &project, &BTreeMap::new()).await.unwrap();
        let private = ports[0].local.number;
        let kept = [("web".to_owned(), private), (record_key(relays[0].port), private)].into();
        let after_restart = assign(&spec, &project, &kept).await.unwrap();

        assert_ne!(private, 81);
        assert_eq!((ports[0].relayed_from, ports[0].own_number()), (Some(81), 7_777));
        assert_eq!([relays[0].private, relays[1].private], [private; 2]);
        assert_eq!(after_restart, (ports, relays));
    }
}
