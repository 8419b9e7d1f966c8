//! Published ports of services.

use std::ops::RangeInclusive;

use covey_types::agent::{
    BindingProtocol, Port, PortBinding, PortProtocol, PortReach, ProjectService, PublishedPort,
    ServiceNetwork,
};

use super::{service::ServiceReader, unsupported_keys, values::text};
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
/// Maximum number of ports of an agent.
const MAX_PORTS: usize = 16;

impl ServiceReader<'_> {
    /// Reads `ports`. The engine publishes all of them, and the gateway serves those that it can.
    /// The first of these that speaks HTTP gets the name of the stack as an address.
    pub(super) fn ports(
        &mut self,
        name: &str,
        service: &mut ProjectService,
        value: &Yaml,
    ) -> Result<(), String> {
        let mut served = Vec::new();
        for entry in value.items_of("ports") {
            let mut binding = binding(entry)?;
            if service.network == ServiceNetwork::Host {
                binding.number = Some(binding.target);
            } else if !service.network.publishes_ports() {
                let reason = "a service without a network of its own publishes none, as in Compose";
                self.note_unsupported(name, "ports", reason);
                break;
            } else if !service.bindings.contains(&binding) {
                service.bindings.push(binding);
            }

            let ports = (binding.number, binding.target);
            if self.suits_gateway(service, binding) && !served.contains(&ports) {
                let port = self.tcp_port(service, binding, entry)?;
                let target = Some(binding.target);
                service.ports.push(PublishedPort { name: port.name.clone(), target });
                self.parts.ports.push(port);
                served.push(ports);
            } else if entry.get(Extension::KEY).is_some() {
                return Err(format!("x-covey: {binding} is open only on the stack's own computer"));
            }
        }
        Ok(())
    }

    /// Returns `true` if the gateway may serve the first port of a binding. It must not open a port
    /// that the file restricts to an address, or to networks without a route to the computer.
    fn suits_gateway(&self, service: &ProjectService, binding: PortBinding) -> bool {
        let is_routed = |key: &str| {
            let network = self.parts.project.networks.get(key);
            network.is_none_or(|it| it.external || !it.internal && !it.belongs_to_computer())
        };
        let endpoints = service.endpoints();

        binding.protocol == BindingProtocol::Tcp
            && binding.is_on_loopback()
            && self.parts.ports.len() < MAX_PORTS
            && (endpoints.is_empty() || endpoints.iter().any(|(key, _)| is_routed(key)))
    }

    /// Returns the port of the agent for a binding, with the fields that `x-covey` states.
    fn tcp_port(
        &self,
        service: &ProjectService,
        PortBinding { address, number: published, target, .. }: PortBinding,
        entry: &Yaml,
    ) -> Result<Port, String> {
        let is_local = address.is_some_and(|ip| ip.is_loopback());
        let reach = if is_local { PortReach::Cluster } else { PortReach::Lan };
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
}

/// Reads an entry of `ports`.
fn binding(entry: &Yaml) -> Result<PortBinding, String> {
    const KEYS: [&str; 7] =
        ["app_protocol", "host_ip", "mode", "name", "protocol", "published", "target"];

    let mut stated_keys = entry.pairs().iter().map(|(key, _)| key.as_str());
    if let Some(key) = stated_keys.find(|key| !KEYS.contains(key) && !key.starts_with("x-")) {
        return Err(unsupported_keys::refusal(key));
    }
    let [address, published, targets, protocol] = match entry.text_of("target") {
        Some(target) => {
            let field = |key: &str| entry.text_of(key).unwrap_or_default();
            [field("host_ip"), field("published"), target, field("protocol")]
        }
        None => split_short_form(text(entry)?),
    };

    let address = match address.trim_matches(['[', ']']) {
        "" => None,
        text => Some(text.parse().map_err(|_| format!("{text:?} is no IP address"))?),
    };
    let protocol = match protocol.to_ascii_lowercase().as_str() {
        "" | "tcp" => BindingProtocol::Tcp,
        "udp" => BindingProtocol::Udp,
        "sctp" => BindingProtocol::Sctp,
        _ => return Err(format!("{protocol:?} is no protocol such as tcp or udp")),
    };

    // Given a range for one port, Compose publishes any free number of it; take the first.
    let numbers = Some(published).filter(|text| !matches!(*text, "" | "0")).map(parse_range);
    let (numbers, range) = (numbers.transpose()?, parse_range(targets)?);
    if range.len() > 1 && numbers.as_ref().is_some_and(|numbers| numbers.len() != range.len()) {
        return Err(format!("the ranges {published} and {targets} differ in length"));
    }
    let (number, (target, last)) = (numbers.map(|it| *it.start()), range.into_inner());
    Ok(PortBinding { address, number, target, further: last - target, protocol })
}

/// Splits `[[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL]`; absent parts are empty.
fn split_short_form(text: &str) -> [&str; 4] {
    let (rest, protocol) = text.split_once('/').unwrap_or((text, ""));
    let (rest, target) = rest.rsplit_once(':').unwrap_or(("", rest));
    let (address, published) = rest.rsplit_once(':').unwrap_or(("", rest));
    [address, published, target, protocol]
}

/// Parses a number, or a range such as `8000-8010`.
pub(super) fn parse_range(text: &str) -> Result<RangeInclusive<u16>, String> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let numbers = first.parse::<u16>().ok().zip(last.parse::<u16>().ok());
    let range = numbers.map(|(first, last)| first..=last).filter(|range| !range.is_empty());
    range.ok_or_else(|| format!("{text:?} is no port such as 8080:80"))
}
