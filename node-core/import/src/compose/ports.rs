//! Published ports of services.

use std::ops::RangeInclusive;

use covey_types::agent::{
    Port, PortProtocol, PortReach, ProjectService, PublishedPort, ServiceNetwork, UdpPort,
};

use super::{service::ServiceReader, values::text};
use crate::{
    extension::{Extension, overlay},
    yaml::Yaml,
};

/// Ports in a container that speak HTTP unless the file states otherwise: those of common web
/// servers, and of Immich, Ghost, n8n, Jellyfin, Home Assistant and Ollama.
const HTTP_PORTS: [RangeInclusive<u16>; 12] = [
    80..=80,
    2283..=2283,
    2368..=2368,
    3000..=3001,
    4000..=4000,
    5000..=5001,
    5678..=5678,
    8000..=8099,
    8123..=8123,
    8888..=8888,
    9090..=9093,
    11434..=11434,
];
/// First port number that programs may use without the rights of root.
const FIRST_UNPRIVILEGED_PORT: u16 = 1_024;
/// Maximum number of ports of an agent.
const MAX_PORTS: usize = 16;
/// Maximum number of UDP ports of a service; the engine starts a process for each.
const MAX_UDP_PORTS: usize = 1_024;

/// Port that Compose publishes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct PortMapping {
    /// Number in the container.
    target: u16,
    /// Number on the computer; `None` for any free one.
    published: Option<u16>,
    is_udp: bool,
    reach: PortReach,
}

impl ServiceReader<'_> {
    /// Reads `ports`. The first port of the project that speaks HTTP gets its name as an address.
    pub(super) fn ports(
        &mut self,
        name: &str,
        service: &mut ProjectService,
        value: &Yaml,
    ) -> Result<(), String> {
        // A file may publish a port once for IPv4, and once for IPv6.
        let mut known = Vec::new();
        for entry in value.items_of("ports") {
            for mapping in self.mappings(name, entry)? {
                if known.contains(&mapping) {
                    continue;
                }
                if let Some(reason) = self.obstacle(service, mapping) {
                    self.note_unsupported(name, "ports", reason);
                    break;
                }
                known.push(mapping);
                let PortMapping { target, published, is_udp, reach } = mapping;
                if let Some(number) = published.filter(|number| *number < FIRST_UNPRIVILEGED_PORT) {
                    let note =
                        format!("port {number} opens only where Covey may use ports below 1024");
                    self.note_changed(name, &note);
                }
                if is_udp {
                    self.note_changed(name, "ports for UDP open only on the computer that runs it");
                    let number = published.unwrap_or(target);
                    service.udp_ports.push(UdpPort { number, target, reach });
                } else {
                    let port = self.tcp_port(service, mapping, entry)?;
                    service
                        .ports
                        .push(PublishedPort { name: port.name.clone(), target: Some(target) });
                    self.parts.ports.push(port);
                }
            }
        }
        Ok(())
    }

    /// Returns the reason why a service cannot have a further port.
    fn obstacle(&self, service: &ProjectService, mapping: PortMapping) -> Option<&'static str> {
        let is_on_host = service.network == ServiceNetwork::Host && !mapping.is_udp;
        if service.network != ServiceNetwork::Project && !is_on_host {
            Some("a service outside the network of the project publishes none, as in Compose")
        } else if mapping.is_udp {
            let is_full = service.udp_ports.len() >= MAX_UDP_PORTS;
            is_full.then_some("those after the first 1024 for UDP are left out")
        } else {
            let is_full = self.parts.ports.len() >= MAX_PORTS;
            is_full.then_some("those after the first 16 of the project are left out")
        }
    }

    /// Returns the port of the agent for a mapping, with the fields that `x-covey` states.
    fn tcp_port(
        &self,
        service: &ProjectService,
        PortMapping { target, published, reach, .. }: PortMapping,
        entry: &Yaml,
    ) -> Result<Port, String> {
        let ports = &self.parts.ports;
        let is_usual = HTTP_PORTS.iter().any(|range| range.contains(&target));
        let is_stated = |port: &Yaml| port.text_of("app_protocol") == Some("http");
        let mut services = self.root.pairs_of("services").iter();
        let has_stated =
            services.any(|(_, service)| service.items_of("ports").iter().any(is_stated));
        let is_guessed = is_usual && !has_stated && entry.get("app_protocol").is_none();
        let mut port = if (is_stated(entry) || is_guessed) && Port::first_http(ports).is_none() {
            Port { published, reach, ..Port::default() }
        } else {
            let mut name = format!("tcp-{}", published.unwrap_or(target));
            if ports.iter().any(|port| port.name == name) {
                name = format!("{name}-{}", ports.len());
            }
            Port { name, protocol: PortProtocol::Tcp, number: published, reach, ..Port::default() }
        };
        if service.network == ServiceNetwork::Host {
            // The service itself holds the number on all addresses of its computer.
            port =
                Port { number: Some(target), published: None, reach: PortReach::Cluster, ..port };
        }
        match entry.get(Extension::KEY) {
            Some(fields) => overlay(&port, &fields.to_json()),
            None => Ok(port),
        }
    }

    /// Reads an entry of `ports`; a range has several mappings.
    fn mappings(&mut self, name: &str, entry: &Yaml) -> Result<Vec<PortMapping>, String> {
        let [address, published, targets, protocol] = match entry.text_of("target") {
            Some(target) => {
                let field = |key: &str| entry.text_of(key).unwrap_or_default();
                [field("host_ip"), field("published"), target, field("protocol")]
            }
            None => split_short_form(text(entry)?),
        };
        let reach = match address.trim_matches(['[', ']']) {
            "" | "0.0.0.0" | "::" => PortReach::Lan,
            address if address == "::1" || address.starts_with("127.") => PortReach::Cluster,
            address => {
                let note = format!(
                    "ports at {address} open to the computers of the cluster; without the address, \
                     to the local network"
                );
                self.note_changed(name, &note);
                PortReach::Cluster
            }
        };
        let is_udp = protocol.eq_ignore_ascii_case("udp");
        if !is_udp && !protocol.is_empty() && !protocol.eq_ignore_ascii_case("tcp") {
            self.note_unsupported(name, &format!("ports for {protocol}"), "ports speak TCP or UDP");
            return Ok(Vec::new());
        }
        // Given a range for one port, Compose publishes any free number of it; take the first.
        let numbers = Some(published).filter(|text| !matches!(*text, "" | "0")).map(parse_range);
        let mut numbers = numbers.transpose()?.into_iter().flatten();
        let mapping = |target| PortMapping { target, published: numbers.next(), is_udp, reach };
        Ok(parse_range(targets)?.map(mapping).collect())
    }
}

/// Splits `[[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL]`; absent parts are empty.
fn split_short_form(text: &str) -> [&str; 4] {
    let (rest, protocol) = text.split_once('/').unwrap_or((text, ""));
    let (rest, target) = rest.rsplit_once(':').unwrap_or(("", rest));
    let (address, published) = rest.rsplit_once(':').unwrap_or(("", rest));
    [address, published, target, protocol]
}

fn parse_range(text: &str) -> Result<RangeInclusive<u16>, String> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let numbers = first.parse::<u16>().ok().zip(last.parse::<u16>().ok());
    let range = numbers.map(|(first, last)| first..=last).filter(|range| !range.is_empty());
    range.ok_or_else(|| format!("{text:?} is no port such as 8080:80"))
}
