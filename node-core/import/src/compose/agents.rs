//! Converts compose services into agents: assigns the ports at which they reach each other, and
//! determines their start order.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
};

use covey_types::{
    Name,
    agent::{Container, Dependency, HealthCheck, Port, PortProtocol, Runtime},
};

use super::{
    hosts::ports_of,
    ports::{ServicePort, default_port},
    service::{ComposeService, ServiceDependency},
};
use crate::plan::{ImportNoteKind, ImportNotes, ImportedAgent, SERVER_START_MS, http_address};

/// First port number that programs may use without the rights of root.
const FIRST_UNPRIVILEGED_PORT: u16 = 1_024;

/// Turns services into agents.
pub(super) fn from_services(
    mut services: Vec<ComposeService>,
    notes: &mut ImportNotes,
) -> Vec<ImportedAgent> {
    share_ports(&mut services);
    let mut port_owners = BTreeMap::new();
    for service in &mut services {
        set_ports(service, &mut port_owners, notes);
        set_health(service, notes);
    }
    set_hosts(&mut services, notes);
    services.retain_mut(|service| {
        service.spec.runtime = Runtime::Container(mem::take(&mut service.container));
        let result = service.spec.check();
        if let Err(error) = &result {
            notes.add(ImportNoteKind::LeftOut, Some(&service.name), error.to_string());
        }
        result.is_ok()
    });
    let depends_on = services.iter().flat_map(|service| &service.depends_on);
    let one_shot_services: BTreeSet<String> = depends_on
        .filter(|dependency| dependency.awaits_completion)
        .map(|dependency| dependency.on.clone())
        .collect();
    let name_pair = |service: &ComposeService| (service.name.clone(), service.spec.name.clone());
    let servers = services.iter().filter(|service| !service.spec.ports.is_empty()).map(name_pair);
    let servers: BTreeMap<String, Name> = servers.collect();
    let names: BTreeMap<String, Name> = services.iter().map(name_pair).collect();
    let to_agent = |service: ComposeService| {
        let ComposeService { name, mut spec, depends_on, taken_over, .. } = service;
        let mut after = Vec::new();
        for ServiceDependency { on, loss, awaits_completion } in depends_on {
            // Only a service with a port becomes a dependency. One without a port may exit after
            // its work, and would then never count as running again, so it only determines the
            // start order.
            if let Some(server) = servers.get(&on).filter(|_| !awaits_completion) {
                spec.depends_on.push(Dependency { on: server.clone(), loss });
            } else if let Some(agent_name) = names.get(&on) {
                after.push(agent_name.clone());
            } else {
                let note = format!("depends_on: {on} is left out");
                notes.add(ImportNoteKind::NotTakenOver, Some(&name), note);
            }
        }
        let ends_first = one_shot_services.contains(&name);
        ImportedAgent { after, ends_first, taken_over, ..ImportedAgent::new(name, spec) }
    };
    services.into_iter().map(to_agent).collect()
}

/// Marks the ports that other services use as shared, and adds used ports that the file does not
/// declare.
fn share_ports(services: &mut [ComposeService]) {
    // Index of the used service, and the port; `None` if the client names no port.
    let mut uses: BTreeSet<(usize, Option<u16>)> = BTreeSet::new();
    for (target, service) in services.iter().enumerate() {
        for client in &*services {
            if client.depends_on.iter().any(|dependency| dependency.on == service.name) {
                uses.insert((target, None));
            }
            for text in address_texts(&client.container) {
                let used_ports = service.hosts.iter().flat_map(|host| ports_of(host, text));
                uses.extend(used_ports.map(|port| (target, port)));
            }
        }
    }
    for (target, port) in uses {
        let Some(ComposeService { ports, container, .. }) = services.get_mut(target) else {
            continue;
        };
        match port {
            Some(number) => match ports.iter_mut().find(|port| port.number == number) {
                Some(port) => port.is_shared = true,
                None => ports.push(ServicePort::shared(number)),
            },
            None if ports.is_empty() => {
                ports.extend(default_port(&container.image).map(ServicePort::shared));
            }
            None => ports.iter_mut().for_each(|port| port.is_shared = true),
        }
    }
}

/// Adds the ports of a service to its specification.
///
/// `owners` maps each TCP port number that is already assigned to its service, because a number
/// must be unique in the cluster.
fn set_ports(
    service: &mut ComposeService,
    owners: &mut BTreeMap<u16, String>,
    notes: &mut ImportNotes,
) {
    let name = &service.name;
    let spec = &mut service.spec;
    let mut note = |kind, text| notes.add(kind, Some(name), text);
    let health_request = service.health.as_ref().and_then(|health| health.request.as_ref());
    let mut ports = mem::take(&mut service.ports);
    for port in &mut ports {
        port.speaks_http |= health_request.is_some_and(|(number, _)| *number == port.number);
    }
    // Put HTTP ports first, because the program gets the first port as `PORT`.
    ports.sort_by_key(|port| !port.speaks_http);
    for ServicePort { number, published, speaks_http, is_shared } in ports {
        let has_web = spec.ports.iter().any(|port| port.protocol == PortProtocol::Http);
        let is_unprivileged = number >= FIRST_UNPRIVILEGED_PORT;
        // An agent has at most one HTTP port. A port that other services connect to stays a TCP
        // port, unless its number is privileged.
        let is_web = speaks_http && !has_web && !(is_shared && is_unprivileged);
        if !is_web && !is_unprivileged {
            let text =
                format!("port {number}: TCP ports of agents begin at {FIRST_UNPRIVILEGED_PORT}");
            note(ImportNoteKind::NotTakenOver, text);
            continue;
        }
        if !is_web && let Some(owner) = owners.get(&number) {
            let text = format!("port {number}: it belongs to {owner}; use a different one");
            note(ImportNoteKind::NotTakenOver, text);
            continue;
        }
        let address = if is_web { http_address(&spec.name) } else { format!("localhost:{number}") };
        if let Some(published) = published.filter(|published| is_web || *published != number) {
            let text = format!("localhost:{published} is now {address}");
            note(ImportNoteKind::Changed, text);
        }
        let (port, protocol) = if is_web {
            ("web".to_owned(), PortProtocol::Http)
        } else {
            owners.insert(number, name.clone());
            (format!("tcp-{number}"), PortProtocol::Tcp)
        };
        let number = Some(number);
        spec.ports.push(Port { name: port, protocol, number, ..Port::default() });
        spec.limits.start_ms = SERVER_START_MS;
    }
}

/// Applies the health check of a service to the HTTP port that the check requests, or else to the
/// first port.
fn set_health(service: &mut ComposeService, notes: &mut ImportNotes) {
    let Some(health) = &service.health else { return };
    let spec = &mut service.spec;
    spec.limits.start_ms = spec.limits.start_ms.max(health.start_ms);
    let (number, path) = health.request.clone().unzip();
    let is_requested =
        |port: &&mut Port| port.protocol == PortProtocol::Http && port.number == number;
    if let Some(port) = spec.ports.iter_mut().find(is_requested) {
        port.health = HealthCheck { path, ..health.check.clone() };
        return;
    }
    let (kind, text) = match spec.ports.first_mut() {
        Some(port) => {
            port.health = health.check.clone();
            (ImportNoteKind::Changed, "the check is a connection to the port")
        }
        None => (ImportNoteKind::NotTakenOver, "only ports are checked"),
    };
    notes.add(kind, Some(&service.name), format!("healthcheck `{}`: {text}", health.test));
}

/// Gives each container the host names of all services, as Compose does, and adds a note for each
/// address that leads to no port.
fn set_hosts(services: &mut [ComposeService], notes: &mut ImportNotes) {
    // For each host name: the TCP ports behind it, and its agent if that serves HTTP.
    let mut targets: Vec<(String, Vec<u16>, Option<Name>)> = Vec::new();
    for ComposeService { hosts, spec, .. } in &*services {
        let ports: Vec<u16> = spec.ports.iter().filter_map(Port::tcp_number).collect();
        let serves_http = spec.ports.iter().any(|port| port.protocol == PortProtocol::Http);
        let http_agent = serves_http.then(|| spec.name.clone());
        targets.extend(hosts.iter().map(|host| (host.clone(), ports.clone(), http_agent.clone())));
    }
    let names = targets.iter().filter(|(_, ports, _)| !ports.is_empty());
    let names = names.map(|(host, ..)| host.clone());
    let addresses = targets.iter().filter_map(|(.., http_agent)| http_agent.as_ref());
    let names: BTreeSet<String> =
        names.chain(addresses.map(|agent| format!("{agent}.localhost"))).collect();
    for ComposeService { name, container, .. } in services {
        for text in address_texts(container) {
            for (host, ports, http_agent) in &targets {
                let is_reachable = |port: Option<u16>| {
                    port.map_or(!ports.is_empty(), |port| ports.contains(&port))
                };
                if ports_of(host, text).into_iter().all(is_reachable) {
                    continue;
                }
                let location = text.0;
                let note = match http_agent {
                    Some(agent) => {
                        format!("{location}: use {} in place of {host}", http_address(agent))
                    }
                    None => format!("{location} names {host}, which has no TCP port for agents"),
                };
                notes.add(ImportNoteKind::ToDo, Some(name.as_str()), note);
            }
        }
        container.hosts = names.iter().cloned().collect();
    }
}

/// Iterates over the texts of a container that may contain addresses, as `(location, text)`. The
/// location is the name of the environment variable, or the word `command`.
fn address_texts(container: &Container) -> impl Iterator<Item = (&str, &str)> {
    let env = container.env.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let words = container.entrypoint.iter().chain(&container.command);
    env.chain(words.map(|word| ("command", word.as_str())))
}
