//! Agents of services: the ports at which they reach each other, and the order of their start.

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
    ports::{ServicePort, port_of},
    service::{ComposeService, ServiceDependency},
};
use crate::{
    import::plan::{ImportNoteKind, ImportNotes, ImportedAgent, http_address},
    spec::SERVER_START_MS,
};

/// First port number that programs may use without the rights of root.
const FIRST_FREE_PORT: u16 = 1_024;

/// Turns services into agents.
pub(super) fn agents(
    mut services: Vec<ComposeService>,
    notes: &mut ImportNotes,
) -> Vec<ImportedAgent> {
    share_ports(&mut services);
    let mut owners = BTreeMap::new();
    for service in &mut services {
        set_ports(service, &mut owners, notes);
        set_health(service, notes);
    }
    set_hosts(&mut services, notes);
    services.retain_mut(|service| {
        service.spec.runtime = Runtime::Container(mem::take(&mut service.container));
        let checked = service.spec.check();
        if let Err(error) = &checked {
            notes.add(ImportNoteKind::LeftOut, Some(&service.name), error.to_string());
        }
        checked.is_ok()
    });
    let depends_on = services.iter().flat_map(|service| &service.depends_on);
    let ending: BTreeSet<String> =
        depends_on.filter(|needs| needs.ends).map(|needs| needs.on.clone()).collect();
    let name = |service: &ComposeService| (service.name.clone(), service.spec.name.clone());
    let servers = services.iter().filter(|service| !service.spec.ports.is_empty()).map(name);
    let servers: BTreeMap<String, Name> = servers.collect();
    let names: BTreeMap<String, Name> = services.iter().map(name).collect();
    let agent = |service: ComposeService| {
        let ComposeService { name, mut spec, depends_on, taken_over, .. } = service;
        let mut after = Vec::new();
        for ServiceDependency { on, loss, ends } in depends_on {
            // A program without a port may end after its work, and would then never run again.
            if let Some(server) = servers.get(&on).filter(|_| !ends) {
                spec.depends_on.push(Dependency { on: server.clone(), loss });
            } else if let Some(other) = names.get(&on) {
                after.push(other.clone());
            } else {
                let note = format!("depends_on: {on} is left out");
                notes.add(ImportNoteKind::NotTakenOver, Some(&name), note);
            }
        }
        let ends_first = ending.contains(&name);
        ImportedAgent { service: name, spec, after, ends_first, taken_over }
    };
    services.into_iter().map(agent).collect()
}

/// Marks the ports that other services use, and adds those that the file does not state.
fn share_ports(services: &mut [ComposeService]) {
    let mut uses: BTreeSet<(usize, Option<u16>)> = BTreeSet::new();
    for (target, service) in services.iter().enumerate() {
        for client in &*services {
            if client.depends_on.iter().any(|needs| needs.on == service.name) {
                uses.insert((target, None));
            }
            for text in texts(&client.container) {
                let found = service.hosts.iter().flat_map(|host| ports_of(host, text));
                uses.extend(found.map(|port| (target, port)));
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
                ports.extend(port_of(&container.image).map(ServicePort::shared));
            }
            None => ports.iter_mut().for_each(|port| port.is_shared = true),
        }
    }
}

/// Adds the ports of a service to its specification. `owners` are the services with a TCP port, by
/// its number, which is unique in the cluster.
fn set_ports(
    service: &mut ComposeService,
    owners: &mut BTreeMap<u16, String>,
    notes: &mut ImportNotes,
) {
    let name = &service.name;
    let spec = &mut service.spec;
    let mut note = |kind, text| notes.add(kind, Some(name), text);
    let requested = service.health.as_ref().and_then(|health| health.request.as_ref());
    let mut ports = mem::take(&mut service.ports);
    for port in &mut ports {
        port.speaks_http |= requested.is_some_and(|(number, _)| *number == port.number);
    }
    // The program gets the first port as `PORT`.
    ports.sort_by_key(|port| !port.speaks_http);
    for ServicePort { number, published, speaks_http, is_shared } in ports {
        let has_web = spec.ports.iter().any(|port| port.speaks == PortProtocol::Http);
        let is_free = number >= FIRST_FREE_PORT;
        let is_web = speaks_http && !has_web && !(is_shared && is_free);
        if !is_web && !is_free {
            let text = format!("port {number}: TCP ports of agents begin at {FIRST_FREE_PORT}");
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
        let (port, speaks) = if is_web {
            ("web".to_owned(), PortProtocol::Http)
        } else {
            owners.insert(number, name.clone());
            (format!("tcp-{number}"), PortProtocol::Tcp)
        };
        let number = Some(number);
        spec.ports.push(Port { name: port, speaks, number, ..Port::default() });
        spec.limits.start_ms = SERVER_START_MS;
    }
}

/// Applies the health check of a service to the port that it requests, or else to the first one.
fn set_health(service: &mut ComposeService, notes: &mut ImportNotes) {
    let Some(health) = &service.health else { return };
    let spec = &mut service.spec;
    spec.limits.start_ms = spec.limits.start_ms.max(health.start_ms);
    let (number, path) = health.request.clone().unzip();
    let is_requested =
        |port: &&mut Port| port.speaks == PortProtocol::Http && port.number == number;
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

/// Gives the containers the names of all services, as Compose does, and notes addresses that lead
/// to no port.
fn set_hosts(services: &mut [ComposeService], notes: &mut ImportNotes) {
    let mut targets: Vec<(String, Vec<u16>, Option<Name>)> = Vec::new();
    for ComposeService { hosts, spec, .. } in &*services {
        let ports: Vec<u16> = spec.ports.iter().filter_map(Port::tcp_number).collect();
        let serves_http = spec.ports.iter().any(|port| port.speaks == PortProtocol::Http);
        let web = serves_http.then(|| spec.name.clone());
        targets.extend(hosts.iter().map(|host| (host.clone(), ports.clone(), web.clone())));
    }
    let names = targets.iter().filter(|(_, ports, _)| !ports.is_empty());
    let names = names.map(|(host, ..)| host.clone());
    let addresses = targets.iter().filter_map(|(.., web)| web.as_ref());
    let names: BTreeSet<String> =
        names.chain(addresses.map(|agent| format!("{agent}.localhost"))).collect();
    for ComposeService { name, container, .. } in services {
        for text in texts(container) {
            for (host, ports, web) in &targets {
                let is_reached = |port: Option<u16>| {
                    port.map_or(!ports.is_empty(), |port| ports.contains(&port))
                };
                if ports_of(host, text).into_iter().all(is_reached) {
                    continue;
                }
                let place = text.0;
                let note = match web {
                    Some(agent) => {
                        format!("{place}: use {} in place of {host}", http_address(agent))
                    }
                    None => format!("{place} names {host}, which has no TCP port for agents"),
                };
                notes.add(ImportNoteKind::ToDo, Some(name.as_str()), note);
            }
        }
        container.hosts = names.iter().cloned().collect();
    }
}

/// Iterates over the texts of a container that may contain addresses, each with its variable or the
/// word `command`.
fn texts(container: &Container) -> impl Iterator<Item = (&str, &str)> {
    let env = container.env.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let words = container.entrypoint.iter().chain(&container.command);
    env.chain(words.map(|word| ("command", word.as_str())))
}
