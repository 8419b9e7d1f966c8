//! Published ports of services.
//!
//! An entry of `ports` becomes a *binding*, which the container engine opens on the computer that
//! runs the stack. Where possible it also becomes a port of the agent, which the *gateway* serves
//! on other computers, so that clients still reach the stack after it has moved.
//! [`AgentSpec::port_scope`] says on which.

use std::ops::RangeInclusive;

use covey_types::agent::{
    AgentSpec, BindingProtocol, Port, PortBinding, PortProtocol, PortReach, ProjectService,
    PublishedPort, ServiceNetwork,
};

use super::{service::ServiceReader, unsupported_keys, values::text};
use crate::{
    extension::{Extension, overlay},
    yaml::Yaml,
};

impl ServiceReader<'_> {
    /// Reads `ports`. The engine publishes all of them, and the gateway serves those that it can.
    /// The first HTTP port on the gateway becomes reachable under the stack's name.
    pub(super) fn ports(
        &mut self,
        name: &str,
        service: &mut ProjectService,
        value: &Yaml,
    ) -> Result<(), String> {
        // The stack's addresses must not lead to a service that has ended.
        let is_setup_step = self.is_awaited_until_completed(name);

        let mut served = Vec::new();
        for entry in value.items_of("ports") {
            let mut binding = binding(PortEntry::read(entry)?)?;
            if service.network == ServiceNetwork::Host {
                // On the host's network nothing is mapped: the service listens on its own port.
                binding.number = Some(binding.target);
            } else if !service.network.publishes_ports() {
                let reason =
                    "a service without a network of its own can't publish ports, as in Compose";
                self.note_unsupported(name, "ports", reason);
                break;
            } else if !service.bindings.contains(&binding) {
                service.bindings.push(binding);
            }

            // Several bindings may have the same numbers, for example for IPv4 and IPv6.
            let numbers = (binding.number, binding.target);
            if !is_setup_step && self.suits_gateway(service, binding) && !served.contains(&numbers)
            {
                let port = self.gateway_port(service, binding, entry)?;
                let target = Some(binding.target);
                service.ports.push(PublishedPort { name: port.name.clone(), target });
                self.parts.ports.push(port);
                served.push(numbers);
            } else if entry.get(Extension::KEY).is_some() {
                return Err(format!("x-covey: {binding} is open only on the stack's own computer"));
            }
        }

        Ok(())
    }

    /// Returns `true` if another service starts only after the service `name` has exited.
    fn is_awaited_until_completed(&self, name: &str) -> bool {
        self.root
            .pairs_of("services")
            .iter()
            .filter_map(|(_, other)| other.get("depends_on")?.get(name)?.text_of("condition"))
            .any(|condition| condition == "service_completed_successfully")
    }

    /// Whether the gateway may serve a binding (for a range, its first port).
    ///
    /// The gateway must not expose a port that the file keeps restricted, either by binding it to a
    /// specific address or by putting the service only in networks that the computer can't reach.
    fn suits_gateway(&self, service: &ProjectService, binding: PortBinding) -> bool {
        let endpoints = service.endpoints();
        let is_reachable =
            endpoints.is_empty() || endpoints.iter().any(|(key, _)| self.is_routed(key));

        // Services that do not run at the same time may publish the same number.
        let is_taken = binding.number.is_some()
            && self
                .parts
                .ports
                .iter()
                .any(|port| port.published.or(port.number) == binding.number);

        binding.protocol == BindingProtocol::Tcp
            && binding.is_on_loopback()
            && !is_taken
            && self.parts.ports.len() < AgentSpec::MAX_PORTS
            && is_reachable
    }

    /// Whether the computer has a route into the network `key`.
    fn is_routed(&self, key: &str) -> bool {
        // A network with default settings has no entry.
        let Some(network) = self.parts.project.networks.get(key) else {
            return true;
        };

        network.external || (!network.internal && !network.belongs_to_computer())
    }

    /// Whether the port of an entry speaks HTTP. This is guessed from its number `target`, unless
    /// the entry states a protocol, or the file marks another port as HTTP.
    fn speaks_http(&self, entry: &Yaml, target: u16) -> bool {
        if let Some(protocol) = entry.get("app_protocol") {
            return protocol.text() == Some("http");
        }

        let has_marked_port = self
            .root
            .pairs_of("services")
            .iter()
            .flat_map(|(_, service)| service.items_of("ports"))
            .any(|port| port.text_of("app_protocol") == Some("http"));
        !has_marked_port && Port::is_common_for_http(target)
    }

    /// Returns the agent's port for a binding, with any overrides from the entry's `x-covey`.
    fn gateway_port(
        &self,
        service: &ProjectService,
        binding: PortBinding,
        entry: &Yaml,
    ) -> Result<Port, String> {
        let PortBinding { address, number: published, target, .. } = binding;
        let is_local = address.is_some_and(|ip| ip.is_loopback());
        let reach = if is_local { PortReach::Cluster } else { PortReach::Lan };

        // Only the first HTTP port of a stack is served as HTTP. All others are plain TCP.
        let ports = &self.parts.ports;
        let mut port = if self.speaks_http(entry, target) && Port::first_http(ports).is_none() {
            Port { published, reach, ..Port::default() }
        } else {
            let mut name = format!("tcp-{}", published.unwrap_or(target));
            if ports.iter().any(|port| port.name == name) {
                name = format!("{name}-{}", ports.len());
            }
            Port { name, protocol: PortProtocol::Tcp, number: published, reach, ..Port::default() }
        };

        if service.network == ServiceNetwork::Host {
            // The engine ignores the entry, and no computer forwards the number. The port exists
            // so that an admin can choose it for the stack's name under the domain.
            port.number = Some(target);
            port.published = None;
        }

        match entry.get(Extension::KEY) {
            Some(fields) => overlay(&port, &fields.to_json()),
            None => Ok(port),
        }
    }
}

/// Parses a port in the notation of `docker run -p`, such as `127.0.0.1:5353:53/udp`.
///
/// # Errors
///
/// A message that names the invalid part.
pub fn parse_binding(text: &str) -> Result<PortBinding, String> {
    binding(PortEntry::from_short_form(text))
}

/// Parses the parts of an entry of `ports`.
fn binding(entry: PortEntry<'_>) -> Result<PortBinding, String> {
    let PortEntry { address, published, targets, protocol } = entry;

    let address = match address.trim_matches(['[', ']']) {
        "" => None,
        text => Some(text.parse().map_err(|_| format!("{text:?} is not an IP address"))?),
    };
    let protocol = match protocol.to_ascii_lowercase().as_str() {
        "" | "tcp" => BindingProtocol::Tcp,
        "udp" => BindingProtocol::Udp,
        "sctp" => BindingProtocol::Sctp,
        _ => return Err(format!("{protocol:?} is not a protocol such as tcp or udp")),
    };

    let published_range = match published {
        // The engine chooses free numbers.
        "" | "0" => None,
        _ => Some(parse_range(published)?),
    };
    let target_range = parse_range(targets)?;
    if let Some(published_range) = &published_range
        && target_range.len() > 1
        && published_range.len() != target_range.len()
    {
        return Err(format!("the ranges {published} and {targets} differ in length"));
    }

    // For `8000-8010:80`, Compose publishes any free port in the range. We take the first.
    let number = published_range.map(|range| *range.start());
    let (target, last) = target_range.into_inner();
    Ok(PortBinding { address, number, target, further: last - target, protocol })
}

/// The unparsed parts of an entry of `ports`; absent parts are empty.
#[derive(Clone, Copy)]
struct PortEntry<'a> {
    address: &'a str,
    /// Number or range on the computer.
    published: &'a str,
    /// Number or range in the container.
    targets: &'a str,
    protocol: &'a str,
}

impl<'a> PortEntry<'a> {
    /// Reads an entry in its long form, which is a mapping, or in its short form.
    fn read(entry: &'a Yaml) -> Result<Self, String> {
        const KEYS: [&str; 7] =
            ["app_protocol", "host_ip", "mode", "name", "protocol", "published", "target"];

        for (key, _) in entry.pairs() {
            if !KEYS.contains(&key.as_str()) && !key.starts_with("x-") {
                return Err(unsupported_keys::refusal(key));
            }
        }

        let Some(targets) = entry.text_of("target") else {
            return Ok(Self::from_short_form(text(entry)?));
        };
        Ok(Self {
            address: entry.text_of("host_ip").unwrap_or_default(),
            published: entry.text_of("published").unwrap_or_default(),
            targets,
            protocol: entry.text_of("protocol").unwrap_or_default(),
        })
    }

    /// Splits `[[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL]`.
    fn from_short_form(text: &'a str) -> Self {
        // Split from the right, because an IPv6 address contains colons itself.
        let (rest, protocol) = text.split_once('/').unwrap_or((text, ""));
        let (rest, targets) = rest.rsplit_once(':').unwrap_or(("", rest));
        let (address, published) = rest.rsplit_once(':').unwrap_or(("", rest));

        Self { address, published, targets, protocol }
    }
}

/// Parses a number, or a range such as `8000-8010`.
pub(super) fn parse_range(text: &str) -> Result<RangeInclusive<u16>, String> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));

    match (first.parse::<u16>(), last.parse::<u16>()) {
        (Ok(first), Ok(last)) if first <= last => Ok(first..=last),
        _ => Err(format!("{text:?} is not a port such as 8080:80")),
    }
}
