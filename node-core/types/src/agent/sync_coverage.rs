//! Reach of synchronous replication for one agent.
//!
//! The promise covers what a program has written to its data folder before it answers an HTTP
//! request that passes through its node. The option is refused if HTTP clients have another way in,
//! or if other options contradict it. All else that the promise leaves out is listed for people.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::agent::{
    AgentSpec, DataFolder, PartitionClass, Port, PortBinding, PortProtocol, Project, Runtime,
    ServiceNetwork, SpecError, SystemPath,
};

/// Limits of synchronous replication for an agent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SyncCoverage {
    /// Reason why the option cannot be switched on, with the remedy.
    pub refusal: Option<String>,
    /// Ways in and locations whose latest writes can still be lost, such as "TCP port 5432".
    pub uncovered: Vec<String>,
}

impl AgentSpec {
    /// Returns `true` if the agent has synchronous replication, as each one with a state does.
    #[must_use]
    pub fn is_synchronous(&self) -> bool {
        self.stored_data().is_some_and(|data| data.synchronous)
    }

    /// Returns the limits that synchronous replication has, or would have, for the agent.
    #[must_use]
    pub fn sync_coverage(&self) -> SyncCoverage {
        let mut uncovered = match &self.runtime {
            Runtime::Project(project) => self.uncovered_ports(project),
            _ => {
                let tcp_ports = self.ports.iter().filter(|port| !port.protocol.is_http());
                let own_port = "requests straight to the program's own port".to_owned();
                tcp_ports.map(describe_tcp_port).chain([own_port]).collect()
            }
        };

        uncovered.push("messages over WebSockets".to_owned());
        if self.reads_input() || self.ports.iter().any(|port| port.protocol == PortProtocol::Mcp) {
            uncovered.push("calls of its methods and tools through Covey".to_owned());
        }
        uncovered.extend(self.unprotected_places().iter().map(ToString::to_string));

        let mut seen = BTreeSet::new();
        uncovered.retain(|phrase| seen.insert(phrase.clone()));
        SyncCoverage { refusal: self.sync_refusal(), uncovered }
    }

    /// Rejects synchronous replication where it could not keep its promise.
    pub(super) fn check_synchronous(&self) -> Result<(), SpecError> {
        if self.data.as_ref().is_some_and(|data| data.synchronous)
            && let Some(reason) = self.sync_refusal()
        {
            return Err(SpecError::Synchronous { reason });
        }

        Ok(())
    }

    fn sync_refusal(&self) -> Option<String> {
        if let Runtime::Project(project) = &self.runtime
            && let Some(bypass) = self.bypass(project)
        {
            return Some(format!(
                "synchronous replication needs all requests to pass through Covey, but {bypass}"
            ));
        }

        let has_http =
            Port::first_http(&self.ports).is_some() || !self.relayable_ports().is_empty();
        let reason = match &self.data {
            None => "needs a data folder: give the agent one",
            Some(_) if !has_http => {
                "needs an HTTP port, because it works by holding HTTP responses back: add the port \
                 of the web application"
            }
            Some(data) if data.unattended => {
                "rules out data.unattended, which continues from older snapshots: use only one"
            }
            Some(data) if data.takeover_after_s != DataFolder::default().takeover_after_s => {
                "takes over as early as is safe: remove data.takeover_after_s"
            }
            Some(_) if self.class == PartitionClass::AnyPartition => {
                "rules out the class any_partition, which runs two copies: choose another class"
            }
            Some(_) => return None,
        };
        Some(format!("synchronous replication {reason}"))
    }

    /// Describes a way by which HTTP clients reach a service without the node, and the remedy.
    fn bypass(&self, project: &Project) -> Option<String> {
        let relayed = self.relayable_ports();
        // A proxy within the stack reads labels from the engine, and is itself behind the node.
        let may_have_own_proxy = project
            .service_mounts()
            .any(|mount| SystemPath::of(mount.source) == Some(SystemPath::Engine));

        for (name, service) in &project.services {
            let outside_network = match &service.network {
                ServiceNetwork::Host => Some("the computer's network".to_owned()),
                ServiceNetwork::Container(other) => Some(format!("the network of {other}")),
                _ => service.endpoints().into_iter().find_map(|(key, _)| {
                    let network = project.networks.get(key)?;
                    let is_outside = network.external || network.belongs_to_computer();
                    is_outside.then(|| format!("the network {key}"))
                }),
            };
            if let Some(network) = outside_network {
                return Some(format!(
                    "clients reach {name} directly over {network}: take it out of that network, \
                     and publish its port"
                ));
            }

            let has_route = service.labels.iter().any(|(label, value)| {
                (label.starts_with("traefik.") || label.starts_with("caddy")) && value != "false"
            });
            if has_route && !may_have_own_proxy {
                return Some(format!(
                    "the labels of {name} lead a proxy directly to it: remove them, and point the \
                     proxy at a published port"
                ));
            }

            for &binding in &service.bindings {
                let is_relayed = relayed.iter().any(|port| port.replaces(name, binding));
                if !is_relayed && self.leads_to_http(name, binding) {
                    return Some(format!(
                        "only the container engine can open the port {binding} of {name}: publish \
                         it at one fixed number"
                    ));
                }
            }
        }

        None
    }

    /// Describes the ways into a project at which responses do not wait.
    fn uncovered_ports(&self, project: &Project) -> Vec<String> {
        let relayed = self.relayable_ports();
        let mut phrases = Vec::new();

        for (name, service) in &project.services {
            for &binding in &service.bindings {
                if !relayed.iter().any(|port| port.replaces(name, binding)) {
                    phrases.push(describe_binding(binding));
                }
            }
        }
        for port in &self.ports {
            let is_relayed = relayed.iter().any(|other| Some(other.number) == port.number);
            if !port.protocol.is_http() && !is_relayed && project.bound_number(port).is_none() {
                phrases.push(describe_tcp_port(port));
            }
        }

        // The protocol of a relayed port is only a guess.
        let numbers: BTreeSet<u16> = relayed.iter().map(|port| port.number).collect();
        for number in numbers {
            phrases.push(format!("anything but plain HTTP at port {number}"));
        }

        // A network gets a name so that other stacks can join it.
        for name in project.networks.values().filter_map(|network| network.name.as_ref()) {
            phrases.push(format!("requests of other stacks over the network {name}"));
        }

        phrases
    }
}

fn describe_tcp_port(port: &Port) -> String {
    match port.number {
        Some(number) => format!("TCP port {number}"),
        None => format!("the TCP port named {}", port.name),
    }
}

fn describe_binding(binding: PortBinding) -> String {
    let protocol = binding.protocol.to_string().to_ascii_uppercase();
    let first = binding.number.unwrap_or(binding.target);

    match binding.further {
        0 => format!("{protocol} port {first}"),
        further => format!("{protocol} ports {first} to {}", first.saturating_add(further)),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{agent::Program, ids::Name};

    #[test]
    fn options_that_contradict_the_promise_are_refused() {
        let with_data = |data| AgentSpec { data: Some(data), ..program() };

        assert_eq!(program().check(), Ok(()));
        for (spec, cause) in [
            (AgentSpec { ports: Vec::new(), ..program() }, "HTTP port"),
            (AgentSpec { class: PartitionClass::AnyPartition, ..program() }, "any_partition"),
            (with_data(DataFolder { unattended: true, ..folder() }), "unattended"),
            (with_data(DataFolder { takeover_after_s: 5, ..folder() }), "takeover_after_s"),
        ] {
            let message = spec.check().unwrap_err().to_string();

            assert!(message.contains(cause), "{message}");
        }
    }

    #[test]
    fn unknown_ports_are_relayed_and_other_protocols_are_listed() {
        let spec = stack(&json!({ "bindings": [
            { "number": 7_000, "target": 7_777 },
            { "number": 7_000, "target": 7_777, "protocol": "udp" },
            { "number": 15_432, "target": 5_432 },
            { "number": 30_000, "target": 30_000, "further": 99 },
        ] }));

        let numbers: Vec<u16> = spec.relayed_ports().iter().map(|port| port.number).collect();
        let coverage = spec.sync_coverage();

        assert_eq!((numbers, coverage.refusal), (vec![7_000], None));
        assert_eq!(
            coverage.uncovered.join("; "),
            "UDP port 7000; TCP port 15432; TCP ports 30000 to 30099; \
             anything but plain HTTP at port 7000; messages over WebSockets"
        );
        assert!(
            AgentSpec { data: Some(DataFolder::default()), ..spec }
                .relayed_ports()
                .is_empty()
        );
    }

    #[test]
    fn stack_that_clients_reach_without_the_node_is_refused() {
        let link = json!([{ "name": "web", "target": 80 }]);

        for (service, cause) in [
            (json!({ "network": "host" }), "the computer's network"),
            (json!({ "networks": { "proxy": {} } }), "the network proxy"),
            (json!({ "labels": { "traefik.enable": "true" } }), "labels"),
            (json!({ "ports": link, "bindings": [{ "target": 80 }] }), "fixed number"),
        ] {
            let spec = AgentSpec { ports: vec![Port::default()], ..stack(&service) };

            let refusal = spec.sync_coverage().refusal.unwrap();

            assert!(refusal.contains(cause), "{refusal}");
        }
    }

    fn folder() -> DataFolder {
        DataFolder { synchronous: true, ..DataFolder::default() }
    }

    fn program() -> AgentSpec {
        let program = Program { command: vec!["serve".to_owned()], ..Program::default() };
        let spec = AgentSpec::new(Name::new("notes").unwrap(), Runtime::Program(program));
        AgentSpec { ports: vec![Port::default()], data: Some(folder()), ..spec }
    }

    fn stack(service: &Value) -> AgentSpec {
        let networks = json!({ "proxy": { "external": true } });
        let project = json!({ "services": { "app": service }, "networks": networks });
        let project: Project = serde_json::from_value(project).unwrap();
        let spec = project.into_spec(Name::new("shop").unwrap(), Vec::new());
        AgentSpec { data: Some(folder()), ..spec }
    }
}
